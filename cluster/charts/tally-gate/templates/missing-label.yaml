# A Pod that asks for the gate must not run without it unnoticed. This only warns, so that removing the label remains a
# way to turn the check off.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ .Release.Name }}-label}
spec:
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector: {matchExpressions: [{key: tally/environment, operator: DoesNotExist}]}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
      {{- include "tally-gate.workloadRules" . | nindent 6 }}
  validations:
    - expression: >-
        !('tally/volume' in {{ include "tally-gate.podOrTemplate" . }}.?metadata.?annotations.orValue({}))
      message: the model of this Pod is not checked, because its namespace lacks the label tally/environment
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ .Release.Name }}-label}
spec:
  policyName: {{ .Release.Name }}-label
  validationActions: [Warn, Audit]
