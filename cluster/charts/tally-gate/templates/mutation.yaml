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
  variables: {{- include "tally-gate.variables" $ | nindent 4 }}
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.names.all(name, variables.volumes.exists(v, v.name == name)) ? [] : [
            JSONPatch{op: 'add', path: '/spec/initContainers', value:
              variables.others +
              variables.own.map(own, variables.inits.filter(c, c.name == own.name)[?0].orValue(dyn(own)))},
            JSONPatch{op: 'add', path: '/spec/volumes', value:
              variables.volumes.filter(v, !variables.ownVolumes.exists(own, own.name == v.name)) + variables.ownVolumes}]
---
apiVersion: {{ $version }}
kind: MutatingAdmissionPolicyBinding
metadata: {name: {{ $.Release.Name }}}
spec: {policyName: {{ $.Release.Name }}}
{{- end }}
