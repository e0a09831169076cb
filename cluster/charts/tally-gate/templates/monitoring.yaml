{{- if (.Values.monitoring).podMonitor }}
{{- if not .Values.monitoring.enabled }}
{{- fail "monitoring.podMonitor would find no metrics; also set the value monitoring.enabled" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: {{ .Release.Name }}-watchers, labels: {{ .Values.monitoring.labels | default dict | toJson }}}
spec:
  namespaceSelector: {matchNames: {{ keys .Values.namespaces | sortAlpha | toJson }}}
  selector: {}
  podMetricsEndpoints:
    {{- range $suffix := list "" "-2" "-3" "-4" "-5" "-6" "-7" "-8" }}
    - port: tally-metrics{{ $suffix }}
      relabelings:
        # The alert rules take a job whose name begins with "tally" for a ledger's nodes.
        - {action: replace, targetLabel: job, sourceLabels: [__meta_kubernetes_namespace], replacement: gate-$1}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name], replacement: "${1}/tally-watcher{{ $suffix }}"}
        - {action: labeldrop, regex: endpoint} # tally_gate_info has its own
    {{- end }}
{{- end }}
