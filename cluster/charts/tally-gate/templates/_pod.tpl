{{/*
The gate and the watcher, for a cluster without MutatingAdmissionPolicy. Copy this file into the templates of your own
chart. docs/reference/kubernetes.md ("Without the mutating policy") shows its use.

Both templates take a map with the values image, cluster, maxAge, readerSecret and tileServers of the release tally-gate,
and with:
  environment   the value of the namespace's label
  model, base   each a map of volume, subPath and copyFrom, as in the Pod's annotations and mounts; base is optional
  anyBase       optional: true if the annotation tally/any-base lists the model's volume
  shared        optional: true if the model or the base can change while the Pod runs, which only mode=warn admits
  more          optional: a list with a map of the four values above for each further volume in the annotation tally/volume
  resources     optional
  digests       optional: true if the gates are to use the value digests of that release
  kubeVersion   optional: .Capabilities.KubeVersion.Version
  metricsPort   optional: the port for the first watcher's metrics, such as 7780
*/}}
{{- define "tally-gate.containers" -}}
{{- if and (hasKey . "followNamespace") (not .followNamespace) }}
{{- fail "followNamespace cannot be false, because gates always follow the mode of their namespace; remove the value" }}
{{- end }}
{{- $common := list "tally" "check" (print "--environment=" .environment) (print "--cluster=" .cluster) }}
{{- $common = append $common "--trust=/tally/trust/ledger.trust" }}
{{- $mounts := list (dict "name" "tally-state" "mountPath" "/tally/state") }}
{{- if .readerSecret }}
{{- $common = append $common "--cert=/tally/reader/reader.pem" }}
{{- $mounts = append $mounts (dict "name" "tally-reader" "mountPath" "/tally/reader" "readOnly" true) }}
{{- end }}
{{- $common = concat $common (list "--cache=/tally/state/cache" (print "--max-age=" (.maxAge | default "1h"))) }}
{{- $mounts = append $mounts (dict "name" "tally-trust" "mountPath" "/tally/trust" "readOnly" true) }}
{{- $common = concat $common (list "--gate" "--enforcement=enforce" "--enforcement-file=/tally/trust/enforcement") }}
{{- $env := list }}
{{- with .tileServers }}
{{- $env = append $env (dict "name" "TALLY_TILE_SERVERS" "value" (join "," .)) }}
{{- end }}
{{- $watchers := list }}
{{- range $position, $inputs := prepend (.more | default list) (pick . "model" "base" "anyBase" "shared") }}
{{- $suffix := ternary "" (print "-" (add1 $position)) (eq $position 0) }}
{{- $check := $common }}
{{- if and $inputs.anyBase (not $inputs.base) }}
{{- $check = append $check "--any-base" }}
{{- end }}
{{- $command := concat $check (list (print "--save-roots=/tally/state/roots" $suffix) "--report-roots=/dev/termination-log") }}
{{- $gateMounts := $mounts }}
{{- $sourceMounts := list }}
{{- $copies := list }}
{{- $followed := list }}
{{- $watcherMounts := $mounts }}
{{- range $role := list "model" "base" }}
{{- with get $inputs $role }}
{{- $isBase := eq $role "base" }}
{{- $path := print "/tally/" $role }}
{{- $source := print "/tally/source/" $role }}
{{- $mount := dict "name" .volume "mountPath" $path "subPath" (.subPath | default "") "readOnly" (not .copyFrom) }}
{{- $gateMounts = append $gateMounts $mount }}
{{- $command = append $command (print (ternary "--base=" "" $isBase) (ternary $path $source (not .copyFrom))) }}
{{- if $inputs.shared }}
{{- $followed = append $followed (print (ternary "--base=" "" $isBase) $path) }}
{{- $watcherMounts = append $watcherMounts (merge (dict "readOnly" true) $mount) }}
{{- end }}
{{- with .copyFrom }}
{{- $parts := splitList "/" . }}
{{- $mount := dict "name" (first $parts) "mountPath" $source "subPath" (rest $parts | join "/") "readOnly" true }}
{{- $sourceMounts = append $sourceMounts $mount }}
{{- $copies = append $copies (print (ternary "--copy-base=" "--copy=" $isBase) $path) }}
{{- end }}
{{- end }}
{{- end }}
{{- $watchers = append $watchers (dict "suffix" $suffix "check" $check "followed" $followed "mounts" $watcherMounts) }}
{{- if $position }}{{ "\n" }}{{ end -}}
- name: tally-gate{{ $suffix }}
  command: {{ concat $command $copies | toJson }}
  {{- if $.digests }}
  env: {{ prepend $env (dict "name" "TALLY_DIGESTS" "value" "/tally/trust") | toJson }}
  {{- else if $env }}
  env: {{ toJson $env }}
  {{- end }}
  volumeMounts: {{ concat $gateMounts $sourceMounts | toJson }}
  {{- include "tally-gate.shared" $ | nindent 2 }}
{{- end }}
{{- range $position, $watcher := $watchers }}
{{- $suffix := $watcher.suffix }}
{{- $question := append $watcher.check (print "--roots=/tally/state/roots" $suffix) }}
- name: tally-watcher{{ $suffix }}
  {{- $command := concat $question (list "--watch") $watcher.followed }}
  {{- with $.metricsPort }}
  {{- $command = append $command (print "--monitoring=0.0.0.0:" (add . $position)) }}
  ports: [{name: tally-metrics{{ $suffix }}, containerPort: {{ add . $position }}}]
  {{- end }}
  command: {{ toJson $command }}
  {{- with $env }}
  env: {{ toJson . }}
  {{- end }}
  restartPolicy: Always
  {{- if semverCompare ">=1.36.0-0" ($.kubeVersion | default "1.34.0") }}
  restartPolicyRules: [{action: RestartAllContainers, exitCodes: {operator: In, values: [20, 21, 22, 23, 27, 28, 29, 30]}}]
  {{- end }}
  {{- $probe := dict "command" (append $question "--timeout=5s") | toJson }}
  startupProbe: {exec: {{ $probe }}, periodSeconds: 1, timeoutSeconds: 15, failureThreshold: 60}
  readinessProbe: {exec: {{ $probe }}, periodSeconds: 10, timeoutSeconds: 15, failureThreshold: 6}
  volumeMounts: {{ toJson $watcher.mounts }}
  {{- include "tally-gate.shared" $ | nindent 2 }}
{{- end }}
{{- end }}

{{- define "tally-gate.shared" -}}
image: {{ quote .image }}
resources: {{ .resources | default dict | toJson }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  runAsNonRoot: true
  runAsUser: 7400
  runAsGroup: 0
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "tally-gate.volumes" -}}
- {name: tally-state, emptyDir: {}}
- {name: tally-trust, configMap: {name: tally-trust}}
{{- with .readerSecret }}
- {name: tally-reader, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
{{- end }}
{{- end }}
