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
          !variables.names.all(name, variables.volumes.exists(v, v.name == name)) ? [] : [
            JSONPatch{op: 'add', path: '/spec/initContainers', value:
              variables.others +
              variables.own.map(own, variables.inits.filter(c, c.name == own.name)[?0].orValue(dyn(own)))},
            JSONPatch{op: 'add', path: '/spec/volumes', value:
              variables.volumes.filter(v, !variables.ownVolumes.exists(own, own.name == v.name)) + variables.ownVolumes}]
    # These variables take precedence over those of envFrom and of the image. A plugin of 0.6.0 ignores them.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          variables.trusting.filter(c, variables.isListed).map(c, JSONPatch{op: 'add',
            path: '/spec/containers/' + string(variables.pod.containers.map(o, string(o.name)).indexOf(string(c.name))) + '/env',
            value: c.?env.orValue([]) + (variables.modeEnv + variables.tileEnv).filter(wanted,
              !c.?env.orValue([]).exists(e, e.name == wanted.name))})
---
apiVersion: {{ $version }}
kind: MutatingAdmissionPolicyBinding
metadata: {name: {{ $.Release.Name }}}
spec: {policyName: {{ $.Release.Name }}}
{{- end }}
