# The lab has no Pod network, so this policy gives every Pod the node's. Charts and examples then run unchanged. A
# namespace that enforces a Pod Security level is left alone, so that a dry run there judges the Pod as it was written.
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: lab-host-network}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector:
      matchExpressions: [{key: pod-security.kubernetes.io/enforce, operator: DoesNotExist}]
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  mutations:
    - patchType: JSONPatch
      jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/spec/hostNetwork', value: true}]"}
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: lab-host-network}
spec: {policyName: lab-host-network}
