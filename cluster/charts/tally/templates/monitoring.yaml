{{- if .Values.monitoring.enabled }}
{{- $labels := toJson .Values.monitoring.labels }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: tally, labels: {{ $labels }}}
spec:
  {{- .Files.Get "alerts.yaml" | required "the chart's alerts.yaml is missing; it is a link to cluster/alerts.yaml" | nindent 2 }}
{{- range list (dict "app" "tally" "port" "watch" "job" "tally") (dict "app" "tally-server" "port" "monitoring" "job" "server") }}
---
# The rules select a scrape job by the beginning of its name.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: {{ .app }}, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {app: {{ .app }}}}
  podMetricsEndpoints:
    - port: {{ .port }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ .job }}-{{ $.Release.Namespace }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}
