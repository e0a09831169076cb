{{- /*
This policy tells cluster/list-workloads whether a running Pod has a gate. That program submits the Pod as a PodTemplate
in a dry run, so that nothing adds what the Pod lacks. The rules are those for new Pods, without the exemptions. The first
validation always fails: its message tells whether the Pod is exempt, and proves that the policy is in force.
*/}}
{{- $spec := include "tally-gate.policyOf" (list . "new-pods.yaml") | fromYaml }}
{{- $rule := dict "apiGroups" (list "") "apiVersions" (list "v1") "operations" (list "CREATE") "resources" (list "podtemplates") }}
{{- $_ := set $spec.matchConstraints "resourceRules" (list $rule) }}
{{- $_ = set $spec.matchConstraints "objectSelector" (dict "matchLabels" (dict "tally/question" "running-pod")) }}
{{- $variables := list (dict "name" "subject" "expression" "dyn(object.template)") }}
{{- range $spec.variables }}
{{- if eq .name "isExempt" }}
{{- $variables = concat $variables (list (dict "name" "hasExemptAccount" "expression" .expression) (dict "name" .name "expression" "false")) }}
{{- else }}
{{- $variables = append $variables . }}
{{- end }}
{{- end }}
{{- $_ = set $spec "variables" $variables }}
{{- $answer := dict "expression" "false" "messageExpression" "variables.hasExemptAccount ? 'exempt=true' : 'exempt=false'" }}
{{- $_ = set $spec "validations" (prepend $spec.validations $answer) }}
{{ include "tally-gate.warningPolicy" (list (print .Release.Name "-running") $spec) }}
