{{/*
The resource rules for the kinds of Kubernetes that create Pods from a template. The wildcard keeps the controller manager
from checking a policy's types once for each kind, which is slow and finds nothing in an object that is read with dyn().
*/}}
{{- define "tally-gate.workloadRules" -}}
- {apiGroups: [""], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [replicationcontrollers]}
- {apiGroups: [apps], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [deployments, replicasets, statefulsets, daemonsets]}
- {apiGroups: [batch], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [jobs, cronjobs]}
{{- end }}

{{/* A CEL expression for the Pod template of such a workload, or for the object itself if it is a Pod. */}}
{{- define "tally-gate.podOrTemplate" -}}
dyn(object).spec.?jobTemplate.orValue(dyn(object)).spec.?template.orValue(dyn(object))
{{- end }}

{{/* A CEL expression for a list of two maps: the first, with the entries of the second added or replaced. */}}
{{- define "tally-gate.merged" -}}
dyn([dyn({{ first . }}), dyn({{ last . }})].transformMapEntry(position, part,
  position == 1 ? part : part.transformMap(key, value, !(key in {{ last . }}), value)))
{{- end }}

{{/*
The spec of the first policy in a template, for a list of the chart's context and the template's file name. The policy
reads `variables.subject` in place of the request's object, so the caller must define that variable first.
*/}}
{{- define "tally-gate.policyOf" -}}
{{- $text := include (print (first .).Template.BasePath "/" (last .)) (first .) | splitList "\n---" | first }}
{{- (regexReplaceAll `\bobject([.)])` $text "variables.subject${1}" | fromYaml).spec | toYaml }}
{{- end }}

{{/*
CEL variables that end with `subject`, the Pod that a workload's controller and the mutating policy would make of the
workload's template. The mutating policy's own variables get the prefix "written_", because they describe the Pod before
the mutation. No policy can predict what a webhook adds.
*/}}
{{- define "tally-gate.predictedPod" -}}
- {name: template, expression: {{ include "tally-gate.podOrTemplate" . | quote }}}
- name: claims
  expression: >-
    dyn(object).spec.?volumeClaimTemplates.orValue([]).map(claim, claim.metadata.?name.orValue(''))
- name: withClaims
  expression: >-
    {'volumes': variables.template.spec.?volumes.orValue([]).filter(v, !(v.name in variables.claims)) +
      variables.claims.map(name, dyn({'name': dyn(name), 'persistentVolumeClaim': dyn({'claimName': name})}))}
- name: written_subject
  expression: >-
    dyn({'metadata': variables.template.?metadata.orValue({}),
      'spec': {{ include "tally-gate.merged" (list "variables.template.spec" "variables.withClaims") | indent 6 | trim }}})
{{- if include "tally-gate.mutationVersion" . }}
{{- range (include "tally-gate.policyOf" (list . "mutation.yaml") | fromYaml).variables }}
- {name: written_{{ .name }}, expression: {{ .expression | replace "variables." "variables.written_" | toJson }}}
{{- end }}
{{- include "tally-gate.mutatedFields" . | replace "variables." "variables.written_" | nindent 0 }}
- name: subject
  expression: >-
    dyn({'metadata': variables.written_subject.metadata,
      'spec': {{ include "tally-gate.merged" (list "variables.written_pod" "variables.mutatedFields") | indent 6 | trim }}})
{{- else }}
- {name: subject, expression: variables.written_subject}
{{- end }}
{{- end }}

{{- define "tally-gate.mutatedFields" -}}
{{- $env := printf "{'env': %s}" (include "tally-gate.mutatedEnv" .) -}}
- name: mutatedFields
  expression: >-
    {'initContainers': {{ include "tally-gate.getsGates" . }} ?
       dyn({{ include "tally-gate.mutatedInits" . }}) : dyn(variables.inits),
     'volumes': {{ include "tally-gate.getsGates" . }} ?
       dyn({{ include "tally-gate.mutatedVolumes" . }}) : dyn(variables.volumes),
     'containers': dyn(variables.pod.containers.map(c, !{{ include "tally-gate.getEnv" . }}.exists(o, o.name == c.name) ? c :
       {{ include "tally-gate.merged" (list "c" $env) | indent 7 | trim }}))}
{{- end }}

{{/* A policy that only warns, and its binding, for a list of a name and a spec. */}}
{{- define "tally-gate.warningPolicy" -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ first . }}}
spec: {{- last . | toYaml | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ first . }}}
spec:
  policyName: {{ first . }}
  validationActions: [Warn, Audit]
{{- end }}
