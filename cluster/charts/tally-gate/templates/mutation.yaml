{{- with $version := include "tally-gate.mutationVersion" . }}
apiVersion: {{ $version }}
kind: MutatingAdmissionPolicy
metadata: {name: {{ $.Release.Name }}}
spec:
  # A storage webhook may add the volume and a downloader later. The policy is then invoked again, provided that the test
  # for the volume is in the expression and not in matchConditions. Containers that exist are only moved to the end,
  # because other admission plugins may have set their limits or their pull policy.
  reinvocationPolicy: IfNeeded
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {{- include "tally-gate.namespaces" $ | nindent 6 }}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  variables:
    {{- include "tally-gate.variables" $ | nindent 4 }}
    {{- include "tally-gate.pluginVariables" $ | nindent 4 }}
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !{{ include "tally-gate.getsGates" $ }} ? [] : [
            JSONPatch{op: 'add', path: '/spec/initContainers', value: {{ include "tally-gate.mutatedInits" $ }}},
            JSONPatch{op: 'add', path: '/spec/volumes', value: {{ include "tally-gate.mutatedVolumes" $ }}}]
    # These variables take precedence over those of envFrom and of the image.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          {{ include "tally-gate.getEnv" $ }}.map(c, JSONPatch{op: 'add',
            path: '/spec/containers/' + string(variables.pod.containers.map(o, string(o.name)).indexOf(string(c.name))) + '/env',
            value: {{ include "tally-gate.mutatedEnv" $ }}})
---
apiVersion: {{ $version }}
kind: MutatingAdmissionPolicyBinding
metadata: {name: {{ $.Release.Name }}}
spec: {policyName: {{ $.Release.Name }}}
{{- end }}
