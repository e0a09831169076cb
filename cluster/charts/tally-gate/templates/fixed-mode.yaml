{{- $name := printf "%s-enforcement" .Release.Name }}
# Warns about a Pod that may not follow the enforcement mode of its namespace. Such a Pod is admitted, because it is
# never more tolerant than its namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ $name }}}
spec:
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector: {{- include "tally-gate.namespaces" . | nindent 6 }}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  variables:
    {{- include "tally-gate.variables" . | nindent 4 }}
    {{- include "tally-gate.pluginVariables" . | nindent 4 }}
  validations:
    - expression: >-
        variables.inits.all(c, !(c.name in variables.ownNames) ||
          [c.?command, c.?startupProbe.?exec.?command, c.?readinessProbe.?exec.?command].all(command,
            !command.hasValue() || variables.modeArguments.all(a, a in command.value())))
      message: >-
        the gate of this Pod always enforces, whatever the mode of its namespace; copy the current _pod.tpl
    - expression: variables.isExempt || size(variables.lackingModeEnv) == 0
      message: >-
        a container that mounts tally-trust may not follow the mode of its namespace; set TALLY_ENFORCEMENT=enforce and
        TALLY_ENFORCEMENT_FILE=/tally/trust/enforcement in its env
    - expression: >-
        variables.isExempt || variables.trusting.map(c, c.?env.orValue([]).map(e, e.name)).all(names,
          !('TALLY_REQUIRE_APPROVED_MODEL' in names) || 'TALLY_CACHE' in names)
      message: >-
        without a cache, the vLLM plugin blocks in an outage even under fail-open; set TALLY_CACHE and TALLY_MAX_AGE in
        its env
    - expression: >-
        variables.isExempt || variables.trusting.all(c, !{{ include "tally-gate.runsExec" . }} ||
          c.?env.orValue([]).exists(e, e.name == 'TALLY_CACHE') ||
          (c.command + c.?args.orValue([])).exists(word, word.matches('^--cache(=|$)')))
      message: >-
        without a cache, tally exec blocks in an outage even under fail-open; set TALLY_CACHE and TALLY_MAX_AGE in its env
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ $name }}}
spec:
  policyName: {{ $name }}
  validationActions: [Warn, Audit]
