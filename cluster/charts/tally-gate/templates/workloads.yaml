{{- /*
No person sees the warning or the denial for a Pod that a controller creates. These policies therefore apply the rules for
new Pods to each workload's template. They never deny, because a webhook may complete the Pod, and because a workload
that breaks a rule must remain free to scale down. The ReplicaSets of a Deployment would only repeat its warnings.
*/}}
{{- $isCopy := "request.resource.resource == 'replicasets' && has(object.metadata.ownerReferences)" }}
{{- range $suffix, $file := dict "workloads" "new-pods.yaml" "workloads-enforcement" "fixed-mode.yaml" }}
{{- $spec := include "tally-gate.policyOf" (list $ $file) | fromYaml }}
{{- $_ := set $spec.matchConstraints "resourceRules" (include "tally-gate.workloadRules" $ | fromYamlArray) }}
{{- $_ = set $spec "matchConditions" (list (dict "name" "original" "expression" (printf "!(%s)" $isCopy))) }}
{{- $_ = set $spec "variables" (concat (include "tally-gate.predictedPod" $ | fromYamlArray) $spec.variables) }}
---
{{ include "tally-gate.warningPolicy" (list (print $.Release.Name "-" $suffix) $spec) }}
{{- end }}
