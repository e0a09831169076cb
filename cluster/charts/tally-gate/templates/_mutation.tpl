{{/*
What the mutating policy does, as CEL expressions over "tally-gate.variables" and "tally-gate.pluginVariables".
mutation.yaml applies them to a Pod, and workloads.yaml predicts their result for a workload's template.
*/}}

{{/* Whether the Pod gets gates, and its init containers and volumes if it does. */}}
{{- define "tally-gate.getsGates" -}}
variables.names.all(name, variables.volumes.exists(v, v.name == name))
{{- end }}

{{- define "tally-gate.mutatedInits" -}}
variables.others + variables.own.map(own, variables.inits.filter(c, c.name == own.name)[?0].orValue(dyn(own)))
{{- end }}

{{- define "tally-gate.mutatedVolumes" -}}
variables.volumes.filter(v, !variables.ownVolumes.exists(own, own.name == v.name)) + variables.ownVolumes
{{- end }}

{{/* The containers that get environment variables, and the resulting env of such a container `c`. */}}
{{- define "tally-gate.getEnv" -}}
variables.trusting.filter(c, variables.isListed)
{{- end }}

{{- define "tally-gate.mutatedEnv" -}}
c.?env.orValue([]) + (variables.modeEnv + variables.tileEnv + [{'name': 'TALLY_DIGESTS', 'value': '/tally/trust'}].filter(digests, !('tally/volume' in variables.notes) && !variables.isExempt && {{ include "tally-gate.runsExec" . }})).filter(wanted, !c.?env.orValue([]).exists(e, e.name == wanted.name))
{{- end }}
