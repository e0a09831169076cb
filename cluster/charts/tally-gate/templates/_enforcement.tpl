{{/*
The enforcement file, for a list of the chart's values and a namespace's. The chart's temporary mode is for emergencies,
so it leaves a namespace in "report" alone: "fail-open" would stop models there. Of two temporary modes, the one
with the later end counts, so that an expired one masks nothing.
*/}}
{{- define "tally-gate.enforcementFile" -}}
{{- $chart := first . }}
{{- $own := last . }}
{{- $mode := $own.enforcement | default $chart.enforcement | default "enforce" }}
{{- println $mode }}
{{- $temporary := "" }}
{{- $latest := 0 }}
{{- range list $own.temporaryEnforcement (ternary "" $chart.temporaryEnforcement (eq $mode "report")) | compact }}
{{- $end := splitList " " . | last | mustToDate "2006-01-02T15:04:05Z07:00" | unixEpoch | int64 }}
{{- if gt $end $latest }}
{{- $temporary = . }}
{{- $latest = $end }}
{{- end }}
{{- end }}
{{- with $temporary }}
{{- println . }}
{{- end }}
{{- end }}

{{/*
CEL variables that follow "tally-gate.variables". `trusting` has the Pod's own containers that see the ConfigMap
tally-trust at its usual place, such as one with the vLLM plugin or `tally exec`. `modeEnv` makes them follow the namespace.
*/}}
{{- define "tally-gate.pluginVariables" -}}
- name: trusting
  expression: >-
    variables.pod.containers.filter(c, c.?volumeMounts.orValue([]).exists(m, m.name == 'tally-trust') &&
      dyn(c.volumeMounts.filter(m, {{ include "tally-gate.mayBeInside" (list "m.mountPath" "'/tally/trust'") }})) ==
        dyn(variables.mounts.filter(m, m.name == 'tally-trust')))
- name: modeEnv
  expression: >-
    [{'name': 'TALLY_ENFORCEMENT', 'value': 'enforce'},
     {'name': 'TALLY_ENFORCEMENT_FILE', 'value': '/tally/trust/enforcement'}]
- name: lackingModeEnv
  expression: >-
    variables.trusting.filter(c, !variables.modeEnv.all(wanted, c.?env.orValue([]).exists(e, e.name == wanted.name)))
{{- end }}
