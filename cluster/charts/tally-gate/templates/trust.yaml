{{- range $value := list "image" "cluster" "trust" "namespaces" }}
{{- if not (get $.Values $value) }}{{ fail (printf "set the value %s; values.yaml describes it" $value) }}{{ end }}
{{- end }}
{{- range $image := list .Values.image .Values.previousImage | compact }}
{{- if not (regexMatch "^[A-Za-z0-9:/._-]+@sha256:[0-9a-f]{64}$" $image) }}
{{- fail (printf "name the image %s as NAME@sha256:DIGEST, because a tag can be given to another image" $image) }}
{{- end }}
{{- end }}
{{- range $url := splitList "," .Values.cluster }}
{{- if not (hasPrefix "tls+tcp://" $url) }}
{{- fail (printf "the value cluster has %s; give the nodes' client URLs as tls+tcp://HOST:PORT" $url) }}
{{- end }}
{{- end }}
{{- range $name := list "kube-system" .Release.Namespace }}
{{- if hasKey $.Values.namespaces $name }}
{{- fail (printf "remove %s from the value namespaces; its Pods must be able to start while the ledger is down" $name) }}
{{- end }}
{{- end }}
{{- $names := keys .Values.namespaces | sortAlpha | concat (list .Release.Namespace) }}
{{- range $name := $names }}
apiVersion: v1
kind: ConfigMap
metadata: {name: tally-trust, namespace: {{ $name | quote }}}
data:
  ledger.trust: {{ $.Values.trust | quote }}
  {{- range $file, $text := $.Values.digests }}
  {{ $file }}: {{ quote $text }}
  {{- end }}
---
{{- end }}
# Only someone who could remove the policies may write a trust file. A comparison with the chart's value would not work,
# because Helm updates the ConfigMaps before the policy. Without its ConfigMap, a Pod does not start.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ .Release.Name }}-trust}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson $names }}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}]
  # resourceNames would not match the creation of an object whose request has no name.
  matchConditions: [{name: trust, expression: "object.metadata.name == 'tally-trust'"}]
  validations:
    - expression: >-
        authorizer.group('admissionregistration.k8s.io').resource('validatingadmissionpolicies')
          .name('{{ .Release.Name }}').check('update').allowed()
      message: only an upgrade of the Helm release {{ .Release.Name }} may change the trust file
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ .Release.Name }}-trust}
spec:
  policyName: {{ .Release.Name }}-trust
  validationActions: [Deny]
