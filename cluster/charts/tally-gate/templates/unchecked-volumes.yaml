{{- $name := printf "%s-volumes" .Release.Name }}
{{- $ignored := list "datadog-auto-instrumentation" "datadog-auto-instrumentation-etc" }}
{{- $ignored = concat $ignored (.Values.ignoredVolumes | default list) }}
{{- $pod := include "tally-gate.podOrTemplate" . }}
# A volume that is filled as a model's volume is, but that no annotation names, may hold weights that no gate checks. It
# may also hold anything else, so this only warns unless the namespace has the label tally/unchecked-volumes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ $name }}}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {{- include "tally-gate.namespaces" . | nindent 6 }}
    # No person sees the warning for a Pod that a controller creates, so its workload gets one too.
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
      {{- include "tally-gate.workloadRules" . | nindent 6 }}
  matchConditions: [{name: gated, expression: "'tally/volume' in {{ $pod }}.?metadata.?annotations.orValue({})"}]
  variables:
    {{- include "tally-gate.variables" (dict "Values" .Values "Capabilities" .Capabilities "Pod" $pod) | nindent 4 }}
    # Kubernetes mounts the last four kinds read-only, whatever the mount says.
    - name: candidates
      expression: >-
        variables.volumes.filter(v, !(v.name in variables.checked) && !(v.name in {{ toJson $ignored }}) &&
          !has(v.configMap) && !has(v.secret) && !has(v.projected) && !has(v.downwardAPI))
    - name: unchecked
      expression: >-
        variables.candidates.filter(v, (variables.sidecars + variables.pod.containers).exists(reader,
          reader.?volumeMounts.orValue([]).exists(m, m.name == v.name) &&
          (has(v.image) || variables.others.exists(writer, writer.name != reader.name &&
            writer.?volumeMounts.orValue([]).exists(m, m.name == v.name && !m.?readOnly.orValue(false))))))
          .map(v, string(v.name))
  validations:
    - expression: size(variables.unchecked) == 0
      messageExpression: >-
        'an init container or an image fills these volumes, and no gate checks them: ' + variables.unchecked.join(', ') +
        '; add each one that holds a model to the annotation tally/volume, after a comma, and any other to the value ' +
        '"ignoredVolumes" of the Helm release {{ .Release.Name }}'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ $name }}-warn}
spec:
  policyName: {{ $name }}
  validationActions: [Warn, Audit]
---
# Every value but "warn" denies, so that a mistyped one does not admit the Pod.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ $name }}-deny}
spec:
  policyName: {{ $name }}
  validationActions: {{ include "tally-gate.actions" . }}
  matchResources:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
    namespaceSelector:
      matchExpressions:
        - {key: tally/unchecked-volumes, operator: Exists}
        - {key: tally/unchecked-volumes, operator: NotIn, values: [warn]}
