{{/* The namespaces that the Pod policies cover. A label on the last two could keep the cluster from recovering. */}}
{{- define "tally-gate.namespaces" -}}
matchExpressions:
  - {key: tally/environment, operator: Exists}
  - {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, {{ .Release.Namespace | quote }}]}
{{- end }}

{{- define "tally-gate.actions" -}}
{{ eq .Values.mode "warn" | ternary "[Warn, Audit]" "[Deny]" }}
{{- end }}

{{/*
A CEL condition for a list of two expressions: can the first mount path be at or below the second? A node accepts
relative paths, repeated slashes and dots. A path with ".." can be anywhere.
*/}}
{{- define "tally-gate.mayBeInside" -}}
{{- $folder := "%s.split('/').filter(part, !(part in ['', '.'])).map(part, part + '/').join('')" -}}
('..' in ({{ join " + '/' + " . }}).split('/') || {{ printf $folder (first .) }}.startsWith({{ printf $folder (last .) }}))
{{- end }}

{{/*
A CEL condition for a list of two commands: are they the same, apart from the options for modes and metrics? A gate
without some of these is never more tolerant than its namespace.
*/}}
{{- define "tally-gate.sameCommand" -}}
{{- $required := "%s.filter(a, !(a in variables.modeArguments || a.startsWith('--monitoring=')))" -}}
({{ printf $required (first .) }} == {{ printf $required (last .) }} && {{ first . }}[1] == 'check')
{{- end }}

{{/* A CEL condition: is the volume of the input `i` out of the reach of other Pods and of the node's programs? */}}
{{- define "tally-gate.isPrivate" -}}
variables.volumes.exists(v, v.name == i.volume && (has(v.emptyDir) || (i.source == '' && v.?image.?reference.orValue('').contains('@sha256:'))))
{{- end }}

{{/* The API version of MutatingAdmissionPolicy, or nothing if the chart does not mutate. */}}
{{- define "tally-gate.mutationVersion" -}}
{{- if not .Values.mutate -}}
{{- else if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" -}}
admissionregistration.k8s.io/v1
{{- else if .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy" -}}
admissionregistration.k8s.io/v1beta1
{{- end -}}
{{- end }}

{{/*
The CEL variables of the policies for new Pods. They end with the containers and volumes that a Pod must have, which one
policy adds and another compares. They spell out the API server's defaults, because the comparison sees those. _pod.tpl
writes the same in YAML. The values of a CEL map must have one type, hence dyn(). The optional `Pod` is an
expression that replaces `object`, such as the template of a workload.
*/}}
{{- define "tally-gate.variables" -}}
{{- $reader := .Values.readerSecret }}
{{- $pod := .Pod | default "object" }}
{{- $exempt := dict }}
{{- range $name, $settings := .Values.namespaces }}
{{- $_ := set $exempt $name ($settings.exempt | default list) }}
{{- end }}
- {name: pod, expression: "dyn({{ $pod }}.spec)"}
- {name: exempt, expression: {{ printf "dyn(%s)" (toJson $exempt) | quote }}}
- {name: isListed, expression: request.namespace in variables.exempt}
- name: isExempt
  expression: variables.pod.?serviceAccountName.orValue('default') in variables.exempt[?request.namespace].orValue([])
- {name: notes, expression: "{{ $pod }}.metadata.?annotations.orValue({})"}
- {name: inits, expression: "variables.pod.?initContainers.orValue([])"}
- {name: volumes, expression: "variables.pod.?volumes.orValue([])"}
- {name: environment, expression: "namespaceObject.metadata.labels['tally/environment']"}
- {name: serverMounts, expression: "variables.pod.containers.map(c, c.?volumeMounts.orValue([]))"}
- {name: names, expression: "string(variables.notes[?'tally/volume'].orValue('')).split(',').map(entry, entry.trim())"}
# The entries of the other annotations. With one model, a comma belongs to the name of a folder.
{{- range $name, $key := dict "sources" "tally/copy-from" "bases" "tally/base" "baseSources" "tally/base-copy-from" }}
- name: {{ $name }}
  expression: >-
    !('{{ $key }}' in variables.notes) ? [] : size(variables.names) == 1 ? [string(variables.notes['{{ $key }}'])] :
      string(variables.notes['{{ $key }}']).split(',').map(entry, entry.trim())
{{- end }}
- name: anyBase
  expression: >-
    string(variables.notes[?'tally/any-base'].orValue('')).split(',').map(entry, entry.trim()).filter(entry, entry != '')
# Each model has a gate, a watcher and a file of roots, whose names end with the model's suffix.
- {name: positions, expression: "[0, 1, 2, 3, 4, 5, 6, 7].filter(n, n < size(variables.names))"}
- {name: suffixes, expression: "variables.positions.map(n, n == 0 ? '' : '-' + string(n + 1))"}
# The models, and then their bases. `source` is a volume's name, which a folder in it may follow.
- name: inputs
  expression: >-
    (variables.positions.map(n,
       ['model', variables.suffixes[n], variables.names[n], variables.sources[?n].orValue('')]) +
     variables.positions.filter(n, size(variables.bases) == 1 || variables.bases[?n].orValue('') != '').map(n,
       ['base', variables.suffixes[n], variables.bases[size(variables.bases) == 1 ? 0 : n],
        variables.baseSources[?(size(variables.baseSources) == 1 ? 0 : n)].orValue('')]))
      .map(i, {
        'role': string(i[0]),
        'suffix': string(i[1]),
        'volume': string(i[2]),
        'subPath': string(variables.serverMounts.map(list, list.filter(m, m.name == i[2]))
          .filter(list, size(list) > 0)[?0][?0].?subPath.orValue('')),
        'source': string(i[3])})
- {name: checked, expression: "variables.inputs.map(i, i.volume)"}
- {name: copied, expression: "variables.inputs.filter(i, i.source != '')"}
# A base that the Pod names is always checked.
- name: waivers
  expression: >-
    variables.positions.map(n, ['--any-base'].filter(option, variables.names[n] in variables.anyBase &&
      !variables.inputs.exists(i, i.role == 'base' && i.suffix == variables.suffixes[n])))
# The inputs that can change after their check. Only mode=warn admits such a Pod.
- name: lasting
  expression: "variables.pod.containers + variables.inits.filter(c, c.?restartPolicy.orValue('') == 'Always')"
- name: shared
  expression: >-
    variables.inputs.filter(i, !{{ include "tally-gate.isPrivate" . }} ||
      variables.lasting.exists(c, c.?volumeMounts.orValue([]).exists(m, m.name == i.volume && !m.?readOnly.orValue(false))))
# For each watcher, the inputs whose files it follows: none, or the model and its base.
- name: followed
  expression: >-
    variables.suffixes.map(s, variables.inputs.filter(i, i.suffix == s && variables.shared.exists(other, other.suffix == s)))
# In a namespace that is not listed, the ConfigMap tally-trust is not the chart's.
- name: modeArguments
  expression: "['--gate', '--enforcement=enforce', '--enforcement-file=/tally/trust/enforcement'].filter(a, variables.isListed)"
# For each watcher, a list of at most one port. On the node's network, two Pods cannot both have the default one.
- name: ports
  expression: >-
    variables.positions.map(n,
      [string(variables.notes[?'tally/metrics-port'].orValue(
         variables.pod.?hostNetwork.orValue(false) ? '' : '{{ (.Values.monitoring).port | default 7780 }}'))]
      .filter(text, {{ (.Values.monitoring).enabled | default false }} && variables.isListed &&
        text.matches('^[0-9]{4,5}$') && int(text) >= 1024 && int(text) <= 65528).map(text, int(text) + n))
- name: tileEnv
  expression: >-
    [{'name': 'TALLY_TILE_SERVERS', 'value': '{{ join "," .Values.tileServers }}'}].filter(e, e.value != '')
- name: common
  expression: >-
    ['tally', 'check', '--environment=' + variables.environment, '--cluster={{ .Values.cluster }}',
     '--trust=/tally/trust/ledger.trust', {{ if $reader }}'--cert=/tally/reader/reader.pem', {{ end }}
     '--cache=/tally/state/cache', '--max-age={{ .Values.maxAge }}'] + variables.modeArguments
- name: mounts
  expression: >-
    [{'name': dyn('tally-state'), 'mountPath': dyn('/tally/state')},
     {{- if $reader }}
     {'name': dyn('tally-reader'), 'mountPath': dyn('/tally/reader'), 'readOnly': dyn(true)},
     {{- end }}
     {'name': dyn('tally-trust'), 'mountPath': dyn('/tally/trust'), 'readOnly': dyn(true)}]
- name: inputMounts
  expression: >-
    variables.suffixes.map(s,
      variables.inputs.filter(i, i.suffix == s).map(i,
        {'name': dyn(i.volume), 'mountPath': dyn('/tally/' + i.role),
         ?'subPath': optional.ofNonZeroValue(dyn(i.subPath)), ?'readOnly': optional.ofNonZeroValue(dyn(i.source == ''))}) +
      variables.copied.filter(i, i.suffix == s).map(i,
        {'name': dyn(i.source.split('/')[0]), 'mountPath': dyn('/tally/source/' + i.role), 'readOnly': dyn(true),
         ?'subPath': optional.ofNonZeroValue(dyn(i.source.split('/', 2)[?1].orValue('')))}))
- name: inputArguments
  expression: >-
    variables.suffixes.map(s,
      ['--save-roots=/tally/state/roots' + s, '--report-roots=/dev/termination-log'] +
      variables.inputs.filter(i, i.suffix == s).map(i,
        (i.role == 'base' ? '--base=' : '') + (i.source == '' ? '/tally/' : '/tally/source/') + i.role) +
      variables.copied.filter(i, i.suffix == s).map(i, (i.role == 'base' ? '--copy-base=' : '--copy=') + '/tally/' + i.role))
# In a Pod without fsGroup, the reader's Secret belongs to the group 0.
- name: rights
  expression: >-
    {'runAsNonRoot': dyn(true), 'runAsUser': dyn(7400), 'runAsGroup': dyn(0),
     'allowPrivilegeEscalation': dyn(false), 'readOnlyRootFilesystem': dyn(true),
     'capabilities': dyn({'drop': ['ALL']}), 'seccompProfile': dyn({'type': 'RuntimeDefault'})}
- name: resources
  expression: >-
    { {{- range $kind, $amounts := .Values.resources }}'{{ $kind }}': {
    {{- range $name, $amount := $amounts }}'{{ $name }}': '{{ $amount }}', {{ end }}}, {{ end -}} }
- name: gates
  expression: >-
    variables.positions.map(n,
    {'name': dyn('tally-gate' + variables.suffixes[n]), 'image': dyn('{{ .Values.image }}'),
     'resources': dyn(variables.resources), 'command': dyn(variables.common + variables.waivers[n] + variables.inputArguments[n]),
     {{- if .Values.digests }}
     'env': dyn([{'name': 'TALLY_DIGESTS', 'value': '/tally/trust'}] + variables.tileEnv),
     {{- else }}
     ?'env': optional.ofNonZeroValue(dyn(variables.tileEnv)),
     {{- end }}
     'volumeMounts': dyn(variables.mounts + variables.inputMounts[n]), 'securityContext': dyn(variables.rights),
     'terminationMessagePath': dyn('/dev/termination-log'), 'terminationMessagePolicy': dyn('FallbackToLogsOnError')})
- name: questions
  expression: >-
    variables.positions.map(n, variables.common + variables.waivers[n] + ['--roots=/tally/state/roots' + variables.suffixes[n]])
- {name: probes, expression: "variables.questions.map(question, {'command': question + ['--timeout=5s']})"}
# The startup probe runs again after each restart of the watcher. The readiness probe covers a restart of the kubelet,
# which can skip a pending startup probe.
- name: watchers
  expression: >-
    variables.positions.map(n,
    {'name': dyn('tally-watcher' + variables.suffixes[n]), 'image': dyn('{{ .Values.image }}'),
     'resources': dyn(variables.resources),
     'command': dyn(variables.questions[n] + ['--watch'] +
       variables.followed[n].map(i, (i.role == 'base' ? '--base=' : '') + '/tally/' + i.role) +
       variables.ports[n].map(p, '--monitoring=0.0.0.0:' + string(p))),
     ?'ports': optional.ofNonZeroValue(dyn(variables.ports[n].map(p,
       {'name': dyn('tally-metrics' + variables.suffixes[n]), 'containerPort': dyn(p)}))),
     ?'env': optional.ofNonZeroValue(dyn(variables.tileEnv)), 'restartPolicy': dyn('Always'),
     {{- if semverCompare ">=1.36.0-0" .Capabilities.KubeVersion.Version }}
     'restartPolicyRules': dyn([{'action': dyn('RestartAllContainers'),
       'exitCodes': dyn({'operator': dyn('In'), 'values': dyn([20, 21, 22, 23, 27, 28, 29, 30])})}]),
     {{- end }}
     'readinessProbe': dyn({'exec': dyn(variables.probes[n]),
       'periodSeconds': dyn(10), 'timeoutSeconds': dyn(15), 'successThreshold': dyn(1), 'failureThreshold': dyn(6)}),
     'startupProbe': dyn({'exec': dyn(variables.probes[n]),
       'periodSeconds': dyn(1), 'timeoutSeconds': dyn(15), 'successThreshold': dyn(1), 'failureThreshold': dyn(60)}),
     'volumeMounts': dyn(variables.mounts + variables.followed[n].map(i,
       {'name': dyn(i.volume), 'mountPath': dyn('/tally/' + i.role), 'readOnly': dyn(true),
        ?'subPath': optional.ofNonZeroValue(dyn(i.subPath))})),
     'securityContext': dyn(variables.rights),
     'terminationMessagePath': dyn('/dev/termination-log'), 'terminationMessagePolicy': dyn('FallbackToLogsOnError')})
# The watchers follow all gates, so that their startup probes confirm each yes after the slowest gate has ended.
- {name: own, expression: variables.gates + variables.watchers}
- {name: ownNames, expression: "variables.own.map(own, own.name)"}
- {name: others, expression: "variables.inits.filter(c, !(c.name in variables.ownNames))"}
# Other values of restartPolicy only decide whether an init container runs again after a failure.
- {name: sidecars, expression: "variables.others.filter(c, !(c.?restartPolicy.orValue('Never') in ['Never', 'OnFailure']))"}
- name: ownVolumes
  expression: >-
    [{'name': dyn('tally-state'), 'emptyDir': dyn({})},
     {{- if $reader }}
     {'name': dyn('tally-reader'), 'secret': dyn({'secretName': dyn('{{ $reader }}'), 'defaultMode': dyn(288)})},
     {{- end }}
     {'name': dyn('tally-trust'), 'configMap': dyn({'name': dyn('tally-trust'), 'defaultMode': dyn(420)})}]
{{- end }}
