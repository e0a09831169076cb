{{- $agents := .Values.agents | default dict }}
{{- $prefixes := concat (list "AWS_" "AZURE_" "DD_" "NEW_RELIC_" "OTEL_") ($agents.env | default list) }}
{{- $folders := concat (list "/var/run/secrets" "/var/run/datadog") ($agents.mounts | default list) }}
# What a new Pod must have. No rule depends on the enforcement mode, which can change while the Pod runs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ .Release.Name }}}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {{- include "tally-gate.namespaces" . | nindent 6 }}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  variables:
    {{- include "tally-gate.variables" . | nindent 4 }}
    {{- include "tally-gate.pluginVariables" . | nindent 4 }}
    - {name: gated, expression: "'tally/volume' in variables.notes"}
    - name: downloaders
      expression: >-
        variables.others.filter(c, c.?volumeMounts.orValue([]).exists(m, m.name in variables.checked)).map(c, c.name)
    - name: isInOrder
      expression: >-
        variables.inits.map(c, c.name).filter(name, name in variables.downloaders || name in variables.ownNames) ==
          variables.downloaders + variables.ownNames
    - name: hasOwnVolumes
      expression: >-
        variables.ownVolumes.all(own, variables.volumes.all(v, v.name != own.name || dyn(v) == dyn(own)))
    - name: hasPlugin
      expression: >-
        variables.hasOwnVolumes && variables.trusting.exists(c,
          (c.?command.orValue([]) + c.?args.orValue([])).filter(a, a.matches('^--worker.extension.cls')) ==
            ['--worker-extension-cls=tally_ledger.vllm.Required'] &&
          [['TALLY_ENVIRONMENT', variables.environment], ['TALLY_CLUSTER', '{{ .Values.cluster }}'],
           ['TALLY_TRUST', '/tally/trust/ledger.trust'], ['TALLY_REQUIRE_APPROVED_MODEL', '1']].all(wanted,
            c.?env.orValue([]).filter(e, e.name == wanted[0]).map(e, e.?value.orValue('')) == [wanted[1]]))
    {{- include "tally-gate.execVariables" (list . $folders) | nindent 4 }}
    # The fields in which the gates and the watchers differ from the required ones. Older API servers drop
    # restartPolicyRules. Other admission plugins add variables and mounts to every container. These must not reach
    # anything that the check reads. A mount inside another one could, because the outer volume can have a symbolic link.
    - name: differences
      expression: >-
        variables.own.map(own, variables.inits.filter(c, c.name == own.name).map(c,
          (own.filter(k, !(k in c) && !(k in ['resources', 'restartPolicyRules', 'env', 'ports'])) +
           c.filter(k, !(
             k in ['resources', 'resizePolicy', 'imagePullPolicy', 'ports'] || (k in own && c[k] == own[k]) ||
             (k == 'command' && {{ include "tally-gate.sameCommand" (list "c.command" "own.command") }}) ||
             (k in ['startupProbe', 'readinessProbe'] && k in own && own[k].all(field, field in c[k]) &&
               c[k].all(field, field == 'exec' || (field in own[k] && c[k][field] == own[k][field])) &&
               {{ include "tally-gate.sameCommand" (list "c[k].exec.command" "own[k].exec.command") }}) ||
             (k == 'image' && c.image == '{{ .Values.previousImage | default .Values.image }}') ||
             (k == 'env' && c.env.all(e, (e.name == 'TALLY_DIGESTS' && e.?value.orValue('') == '/tally/trust') ||
               (e.name == 'TALLY_TILE_SERVERS' &&
                 e.?value.orValue('').split(',').all(url, url in {{ .Values.tileServers | default list | toJson }})) ||
               e.name.matches('^({{ join "|" $prefixes }})') &&
               !e.name.matches('^(TALLY_|LD_|GLIBC_|GCONV_|OPENSSL_|SSL_|PATH$|HOME$|XDG_DATA_HOME$)'))) ||
             (k == 'volumeMounts' &&
               own.volumeMounts == c.volumeMounts.filter(m, m.name in variables.checked ||
                 !m.mountPath.matches('^({{ join "|" $folders }})(/[a-z][a-z0-9._-]*)*$')) &&
               c.volumeMounts.all(m, c.volumeMounts.all(outer, !m.mountPath.startsWith(outer.mountPath + '/')))))))
            .map(k, own.name + '.' + k).join(', ')).join(', '))
          .filter(text, text != '')
  validations:
    - expression: variables.isListed
      messageExpression: >-
        'the namespace ' + request.namespace + ' has the label tally/environment, but no trust file; add it to the value
        "namespaces" of the Helm release {{ .Release.Name }}'
    - expression: variables.gated || variables.hasPlugin || variables.isExempt || size(variables.execs) > 0
      message: >-
        models in this namespace must be checked; name the model's volume in the Pod's annotation tally/volume, begin
        the model server's command with [tally, exec], use Tally's vLLM plugin, or use an exempt service account
    {{- include "tally-gate.execRules" (list . $folders) | nindent 4 }}
    - expression: >-
        variables.isExempt || (variables.others + variables.pod.containers).all(c, c.?env.orValue([]).all(e,
          variables.modeEnv.all(wanted, e.name != wanted.name || e.?value.orValue('') == wanted.value) &&
          (e.name != 'TALLY_ENFORCEMENT_FILE' || variables.trusting.exists(other, other.name == c.name))))
      message: >-
        a Pod may not choose its enforcement mode; TALLY_ENFORCEMENT can only be enforce, and TALLY_ENFORCEMENT_FILE only
        /tally/trust/enforcement, in an ordinary container that mounts all of tally-trust at /tally/trust with readOnly
    # A policy cannot see what envFrom sets, but env takes precedence over it.
    - expression: >-
        variables.isExempt || variables.lackingModeEnv.all(c, c.?envFrom.orValue([]).all(source,
          !'TALLY_ENFORCEMENT_FILE'.startsWith(source.?prefix.orValue(''))))
      message: >-
        envFrom could choose the enforcement mode of a container that mounts tally-trust; set TALLY_ENFORCEMENT=enforce and
        TALLY_ENFORCEMENT_FILE=/tally/trust/enforcement in its env
    - expression: size(variables.names) == size(variables.positions)
      message: the annotation tally/volume names more than 8 volumes; use several Pods, or Tally's vLLM plugin
    - expression: >-
        size(variables.sources) in [0, size(variables.names)] &&
        [variables.bases, variables.baseSources].all(list, size(list) in [0, 1, size(variables.names)])
      message: >-
        the annotations tally/copy-from, tally/base and tally/base-copy-from need an entry, which may be empty, for each
        volume in tally/volume; the last two may instead have one entry for all
    - expression: >-
        !variables.gated || variables.inputs.all(i,
          variables.serverMounts.exists(list, list.exists(m, m.name == i.volume)))
      message: a container must mount each volume that the annotations tally/volume and tally/base name
    - expression: "!variables.gated || variables.anyBase.all(name, name in variables.names)"
      message: the annotation tally/any-base must list volumes of the annotation tally/volume, separated by commas
    - expression: >-
        !variables.gated || variables.inputs.all(i, {{ include "tally-gate.isPrivate" . }})
      message: >-
        others could change the model after its check, so it must be in an emptyDir or in an image volume that is named
        by digest; otherwise let the server mount an emptyDir, and name the source in the annotation tally/copy-from or
        tally/base-copy-from, or remove the annotations and start the server with tally exec --copy
    - expression: "!variables.gated || variables.isInOrder"
      messageExpression: >-
        'the init containers ' + variables.ownNames.map(name, string(name)).join(', ') + ' must follow, in this order, ' +
        'all others that mount a model or a base; if the cluster does not add them, include the template ' +
        'tally-gate.containers'
    - expression: "!variables.gated || variables.hasOwnVolumes"
      message: the volumes tally-state, tally-trust and tally-reader must be those of the template tally-gate.volumes
    - expression: >-
        !variables.gated || (variables.others + variables.pod.containers).all(c,
          c.?volumeMounts.orValue([]).all(m, m.name != 'tally-state'))
      message: only the gate and the watcher may mount the volume tally-state
    - expression: >-
        !variables.gated || variables.sidecars.all(c, !(c.name in variables.downloaders))
      message: >-
        a sidecar starts before the gate and outlives it, so it may not mount the model or the base; download in an init
        container that ends
    - expression: >-
        !variables.gated || variables.inputs.all(i, variables.serverMounts.all(list, list.all(m, m.name != i.volume ||
          (m.?readOnly.orValue(false) && !has(m.subPathExpr) && m.?subPath.orValue('') == i.subPath))))
      message: >-
        containers must mount the model and the base with readOnly, and all with the same subPath; if the server downloads
        its model, move the download to an init container, and for Ollama use tally exec --store in place of the annotation
    - expression: >-
        !variables.gated || variables.copied.all(i,
          variables.serverMounts.all(list, list.all(m, m.name != i.source.split('/')[0])))
      message: containers must mount the checked copy, and not the volume from which it was made
    - expression: >-
        !variables.gated || variables.pod.containers.all(c, c.?volumeMounts.orValue([]).all(m,
          variables.inputs.all(i, m.name != i.volume) || c.volumeMounts.all(other,
            other == m || !{{ include "tally-gate.mayBeInside" (list "other.mountPath" "m.mountPath") }})))
      message: >-
        a mount inside the folder of the model or the base would add files that were not checked; mount it elsewhere,
        and write all mount paths without ".."
    # The required watcher depends on the mounts, so their rules come first.
    - expression: "!variables.gated || size(variables.differences) == 0"
      messageExpression: >-
        'these fields differ from those that the Helm release {{ .Release.Name }} requires: ' +
        variables.differences.join(', ') + (
          size(variables.shared) > 0 && variables.differences.exists(text, text.startsWith('tally-watcher')) ?
          '; the watcher must follow files that can change, so give the template tally-gate.containers "shared: true"' :
          variables.differences.exists(text, text.matches('[.](env|volumeMounts)')) ?
          '; if an agent adds variables or mounts to every container, list them in the value "agents"' : '')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ .Release.Name }}}
spec:
  policyName: {{ .Release.Name }}
  validationActions: {{ include "tally-gate.actions" . }}
