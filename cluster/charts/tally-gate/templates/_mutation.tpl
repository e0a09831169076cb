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

{{/* A list with the variable that `tally exec` would set, if the container `c` mounts exactly one checked base. */}}
{{- define "tally-gate.baseEnv" -}}
[c.?volumeMounts.orValue([]).filter(m, variables.inputs.exists(i, i.role == 'base' && i.volume == m.name))].filter(found, size(found) == 1 && {{ include "tally-gate.getsGates" . }}).map(found, {'name': 'TALLY_CHECKED_BASE_DIR', 'value': string(found[0].mountPath)})
{{- end }}

{{/* The containers that get environment variables, and the resulting env of such a container `c`. */}}
{{- define "tally-gate.getEnv" -}}
variables.pod.containers.filter(c, variables.isListed && (variables.trusting.exists(o, o.name == c.name) || size({{ include "tally-gate.baseEnv" . }}) > 0))
{{- end }}

{{- define "tally-gate.mutatedEnv" -}}
c.?env.orValue([]) + ((variables.modeEnv + variables.tileEnv + [{'name': 'TALLY_DIGESTS', 'value': '/tally/trust'}].filter(digests, !('tally/volume' in variables.notes) && !variables.isExempt && {{ include "tally-gate.runsExec" . }})).filter(e, variables.trusting.exists(o, o.name == c.name)) + {{ include "tally-gate.baseEnv" . }}).filter(wanted, !c.?env.orValue([]).exists(e, e.name == wanted.name))
{{- end }}
