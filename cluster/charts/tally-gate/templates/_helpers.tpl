{{/* The namespaces that the Pod policies cover. A label on the last two could keep the cluster from recovering. */}}
{{- define "tally-gate.namespaces" -}}
matchExpressions:
  - {key: tally/environment, operator: Exists}
  - {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, {{ .Release.Namespace | quote }}]}
{{- end }}

{{- define "tally-gate.actions" -}}
{{ eq .Values.mode "warn" | ternary "[Warn, Audit]" "[Deny]" }}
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
The CEL variables of both Pod policies. They end with the containers and volumes that a Pod must have, which one policy
adds and the other compares. They spell out the API server's defaults, because the comparison sees those. _pod.tpl writes
the same in YAML. The values of a CEL map must have one type, hence dyn().
*/}}
{{- define "tally-gate.variables" -}}
{{- $reader := .Values.readerSecret }}
- {name: pod, expression: dyn(object.spec)}
- {name: notes, expression: "object.metadata.?annotations.orValue({})"}
- {name: inits, expression: "variables.pod.?initContainers.orValue([])"}
- {name: volumes, expression: "variables.pod.?volumes.orValue([])"}
- {name: environment, expression: "namespaceObject.metadata.labels['tally/environment']"}
- {name: serverMounts, expression: "variables.pod.containers.map(c, c.?volumeMounts.orValue([]))"}
# The model, and the base if there is one. `source` is a volume's name, which a folder in it may follow.
- name: inputs
  expression: >-
    [['model', 'tally/volume', 'tally/copy-from'], ['base', 'tally/base', 'tally/base-copy-from']]
      .filter(i, i[1] in variables.notes)
      .map(i, {
        'role': i[0],
        'volume': string(variables.notes[i[1]]),
        'subPath': string(variables.serverMounts.map(list, list.filter(m, m.name == variables.notes[i[1]]))
          .filter(list, size(list) > 0)[?0][?0].?subPath.orValue('')),
        'source': string(variables.notes[?i[2]].orValue(''))})
- {name: copied, expression: "variables.inputs.filter(i, i.source != '')"}
- name: common
  expression: >-
    ['tally', 'check', '--environment=' + variables.environment, '--cluster={{ .Values.cluster }}',
     '--trust=/tally/trust/ledger.trust', {{ if $reader }}'--cert=/tally/reader/reader.pem', {{ end }}
     '--cache=/tally/state/cache', '--max-age={{ .Values.maxAge }}']
- name: mounts
  expression: >-
    [{'name': dyn('tally-state'), 'mountPath': dyn('/tally/state')},
     {{- if $reader }}
     {'name': dyn('tally-reader'), 'mountPath': dyn('/tally/reader'), 'readOnly': dyn(true)},
     {{- end }}
     {'name': dyn('tally-trust'), 'mountPath': dyn('/tally/trust'), 'readOnly': dyn(true)}]
- name: inputMounts
  expression: >-
    variables.inputs.map(i,
      {'name': dyn(i.volume), 'mountPath': dyn('/tally/' + i.role),
       ?'subPath': optional.ofNonZeroValue(dyn(i.subPath)), ?'readOnly': optional.ofNonZeroValue(dyn(i.source == ''))}) +
    variables.copied.map(i,
      {'name': dyn(i.source.split('/')[0]), 'mountPath': dyn('/tally/source/' + i.role), 'readOnly': dyn(true),
       ?'subPath': optional.ofNonZeroValue(dyn(i.source.split('/', 2)[?1].orValue('')))})
- name: inputArguments
  expression: >-
    variables.inputs.map(i, (i.role == 'base' ? '--base=' : '') + (i.source == '' ? '/tally/' : '/tally/source/') + i.role) +
    variables.copied.map(i, (i.role == 'base' ? '--copy-base=' : '--copy=') + '/tally/' + i.role)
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
- name: gate
  expression: >-
    {'name': dyn('tally-gate'), 'image': dyn('{{ .Values.image }}'), 'resources': dyn(variables.resources),
     'command': dyn(variables.common + ['--save-roots=/tally/state/roots', '--report-roots=/dev/termination-log'] +
       variables.inputArguments),
     'volumeMounts': dyn(variables.mounts + variables.inputMounts), 'securityContext': dyn(variables.rights),
     'terminationMessagePath': dyn('/dev/termination-log'), 'terminationMessagePolicy': dyn('FallbackToLogsOnError')}
- {name: probe, expression: "{'command': variables.common + ['--roots=/tally/state/roots', '--timeout=5s']}"}
# The startup probe runs again after each restart of the watcher. The readiness probe covers a restart of the kubelet,
# which can skip a pending startup probe.
- name: watcher
  expression: >-
    {'name': dyn('tally-watcher'), 'image': dyn('{{ .Values.image }}'), 'resources': dyn(variables.resources),
     'command': dyn(variables.common + ['--roots=/tally/state/roots', '--watch']), 'restartPolicy': dyn('Always'),
     {{- if semverCompare ">=1.36.0-0" .Capabilities.KubeVersion.Version }}
     'restartPolicyRules': dyn([{'action': dyn('RestartAllContainers'),
       'exitCodes': dyn({'operator': dyn('In'), 'values': dyn([20, 21, 22, 23, 27, 28, 29, 30])})}]),
     {{- end }}
     'readinessProbe': dyn({'exec': dyn(variables.probe),
       'periodSeconds': dyn(10), 'timeoutSeconds': dyn(15), 'successThreshold': dyn(1), 'failureThreshold': dyn(6)}),
     'startupProbe': dyn({'exec': dyn(variables.probe),
       'periodSeconds': dyn(1), 'timeoutSeconds': dyn(15), 'successThreshold': dyn(1), 'failureThreshold': dyn(60)}),
     'volumeMounts': dyn(variables.mounts), 'securityContext': dyn(variables.rights),
     'terminationMessagePath': dyn('/dev/termination-log'), 'terminationMessagePolicy': dyn('FallbackToLogsOnError')}
- name: ownVolumes
  expression: >-
    [{'name': dyn('tally-state'), 'emptyDir': dyn({})},
     {{- if $reader }}
     {'name': dyn('tally-reader'), 'secret': dyn({'secretName': dyn('{{ $reader }}'), 'defaultMode': dyn(288)})},
     {{- end }}
     {'name': dyn('tally-trust'), 'configMap': dyn({'name': dyn('tally-trust'), 'defaultMode': dyn(420)})}]
{{- end }}
