{{/*
"true" if the gates get the options for enforcement modes. An image of 0.6.0 refuses these options, and a digest does not
tell the version, so one of the values that need them must be set. With --reuse-values, all of these can be missing.
*/}}
{{- define "tally-gate.hasModes" -}}
{{- $set := list (.Values.monitoring).enabled }}
{{- range append (values .Values.namespaces) .Values }}
{{- $set = concat $set (list .enforcement .temporaryEnforcement) }}
{{- end }}
{{- if compact $set }}true{{ end }}
{{- end }}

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

{{/* A policy cannot see what envFrom sets, but env takes precedence over it. */}}
{{- define "tally-gate.envFromRule" -}}
expression: >-
  variables.isExempt || variables.lackingModeEnv.all(c, c.?envFrom.orValue([]).all(source,
    !'TALLY_ENFORCEMENT_FILE'.startsWith(source.?prefix.orValue(''))))
message: >-
  envFrom could choose the enforcement mode of a container that mounts tally-trust; set TALLY_ENFORCEMENT=enforce and
  TALLY_ENFORCEMENT_FILE=/tally/trust/enforcement in its env
{{- end }}
