{{- define "tally.image" -}}
{{ required "set the value image; values.yaml describes it" .Values.image | quote }}
{{- end }}

{{/* The settings of every Pod. They end inside securityContext, so that the server can add to it. */}}
{{- define "tally.pod" -}}
automountServiceAccountToken: false
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 7400
  runAsGroup: 7400
  fsGroup: 7400
  # Otherwise each mount would let the group read a node's secret key, and the node would refuse the key.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "tally.rights" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* The specification of a volume claim, from a value `storage`. */}}
{{- define "tally.claim" -}}
accessModes: [{{ .accessMode | default "ReadWriteOnce" }}]
resources: {requests: {storage: {{ .size }}}}
{{- with .class }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
