{{/*
The rules for a Pod whose only gate is `tally exec`. docs/reference/kubernetes.md ("tally exec as the gate") lists them.
They are an allow-list: a policy can judge only literal words, so each option has one spelling and no "$(VARIABLE)".
*/}}

{{/* A CEL condition: does the container `c` run `tally exec`? An image's entry point is invisible to a policy. */}}
{{- define "tally-gate.runsExec" -}}
(c.?command[?0].orValue('').matches('^(/.*/|/)?tally$') && (c.command + c.?args.orValue([]))[?1].orValue('') == 'exec')
{{- end }}

{{/* A CEL expression for a path in the form "a/b/", so that startsWith() tells whether one path is inside another. */}}
{{- define "tally-gate.folder" -}}
{{ . }}.split('/').filter(part, !(part in ['', '.'])).map(part, part + '/').join('')
{{- end }}

{{/* The absolute paths, in that form, that occur in a list of texts. The path of a URL with a host is not one. */}}
{{- define "tally-gate.pathsIn" -}}
{{ . }}.map(text, string(text)).join(' ').findAll('([a-z0-9]+://[^/])?[A-Za-z0-9/._@+-]+').filter(path, path.startsWith('/')).map(path, {{ include "tally-gate.folder" "path" }})
{{- end }}

{{/* The values that the gate `e` gives to the options whose names match a regular expression. */}}
{{- define "tally-gate.optionValues" -}}
e.own.filter(word, word.matches('^--({{ . }})=')).map(word, string(word).split('=', 2)[1])
{{- end }}

{{/* The seconds of a duration such as 1h30m, or of a plain number. */}}
{{- define "tally-gate.seconds" -}}
(string({{ . }}) + 's').findAll('[0-9]+[dhms]').map(term, int(term.substring(0, size(term) - 1)) * {'d': 86400, 'h': 3600, 'm': 60, 's': 1}[term.substring(size(term) - 1)]).sum()
{{- end }}

{{/* A CEL condition, for the folders in which agents mount their volumes: can the mount `m` have an unchecked model? */}}
{{- define "tally-gate.isUnchecked" -}}
(m.name in variables.sourceVolumes || (m.name in variables.foreignVolumes && !m.mountPath.matches('^({{ join "|" . }})(/[a-z][a-z0-9._-]*)*$')))
{{- end }}

{{/*
CEL variables for new-pods.yaml, for a list of the chart's context and the agents' folders. `execs` is empty if the Pod
has another gate, or needs none.
*/}}
{{- define "tally-gate.execVariables" -}}
{{- $values := (first .).Values }}
{{- $path := "(/[.]?[A-Za-z0-9_@+-][A-Za-z0-9._@+-]*)+/?" }}
{{- $duration := "(([0-9]{1,6}[dhms]){1,4}|[0-9]{1,9})" }}
{{- $ignored := concat (list "datadog-auto-instrumentation" "datadog-auto-instrumentation-etc") ($values.ignoredVolumes | default list) -}}
# `own` has the words between "exec" and "--", and `server` those that follow.
- name: execLines
  expression: >-
    variables.pod.containers.filter(c,
      !variables.gated && !variables.hasPlugin && !variables.isExempt && {{ include "tally-gate.runsExec" . }})
      .map(c, {'c': dyn(c), 'words': dyn(c.command + c.?args.orValue([]))})
      .map(e, {'c': e.c, 'words': e.words, 'end': dyn((e.words + ['--']).transformList(n, word, word == '--', n)[0])})
      .map(e, {'c': e.c, 'own': dyn(e.words.transformList(n, word, n > 1 && n < e.end, word)),
        'server': dyn(e.words.transformList(n, word, n > e.end, word))})
- name: execs
  expression: >-
    variables.execLines.map(e, {'c': e.c, 'own': e.own, 'server': e.server,
      'env': dyn(e.c.?env.orValue([]).map(v, {'name': string(v.name), 'value': string(v.?value.orValue(''))})),
      'mounts': dyn(e.c.?volumeMounts.orValue([]).map(m,
        {'m': dyn(m), 'folder': dyn({{ include "tally-gate.folder" "m.mountPath" }})})),
      'copies': dyn({{ include "tally-gate.pathsIn" (include "tally-gate.optionValues" "copy|copy-base") }}),
      'sources': dyn({{ include "tally-gate.pathsIn" (printf "(%s + e.own.filter(word, word.startsWith('/')))" (include "tally-gate.optionValues" "store|base")) }}),
      'servesOllamaStore': dyn(e.own.exists(word, word.startsWith('--store=')) &&
        e.server[?0].orValue('').matches('^(.*/)?ollama$'))})
# The option, the variable and the value of each setting that the chart decides.
- name: execSettings
  expression: >-
    [['--cluster=', 'TALLY_CLUSTER', '{{ $values.cluster }}'], ['--trust=', 'TALLY_TRUST', '/tally/trust/ledger.trust'],
     ['--enforcement=', 'TALLY_ENFORCEMENT', 'enforce'],
     ['--enforcement-file=', 'TALLY_ENFORCEMENT_FILE', '/tally/trust/enforcement']]
# An endpoint selects its own environment, which only the ledger knows. The chart's values therefore state it.
- name: execTargets
  expression: >-
    ['--environment=' + variables.environment] +
      dyn({{ $values.endpoints | default dict | toJson }})[?variables.environment].orValue([]).map(name, '--endpoint=' + string(name))
- name: refusedWords
  expression: >-
    variables.execs.map(e, e.own.filter(word, !(
      word in variables.execTargets || variables.execSettings.exists(s, word == s[0] + s[2]) ||
      word.matches('^--(strict|any-base|wait|restart-on-add|quiet|verbose|json)$') ||
      word.matches('^(--(copy|store|base|copy-base|cache|cert|cert-key)=)?{{ $path }}$') ||
      (word.matches('^--key={{ $path }}$') && e.own.exists(other, other.startsWith('--endpoint='))) ||
      word.matches('^(ollama:|--(model|version|monitoring)=)[][A-Za-z0-9:/._+-]+$') ||
      word.matches('^--(max-age|grace)={{ $duration }}$'))).map(word, string(word)).join(' ')).filter(text, text != '')
- name: refusedVariables
  expression: >-
    variables.execs.map(e, e.env.filter(v, !(
      !v.name.matches('^(TALLY_|LD_|GLIBC_|GCONV_|OPENSSL_|SSL_|PATH$)') ||
      variables.execSettings.exists(s, v.name == s[1] && v.value == s[2]) ||
      (v.name == 'TALLY_ENVIRONMENT' && v.value == variables.environment) ||
      (v.name == 'TALLY_DIGESTS' && v.value in ['off', '/tally/trust']) ||
      (v.name in ['TALLY_CACHE', 'TALLY_CERT', 'TALLY_CERT_KEY'] && v.value.matches('^{{ $path }}$')) ||
      (v.name == 'TALLY_MAX_AGE' && v.value.matches('^{{ $duration }}$')) ||
      (v.name == 'TALLY_TILE_SERVERS' && v.value.split(',').all(url, url in {{ $values.tileServers | default list | toJson }}))))
      .map(v, string(v.name)).join(', ')).filter(text, text != '')
# The volumes from which a gate copies, and all others that can bring files into the Pod.
- name: sourceVolumes
  expression: >-
    variables.volumes.filter(v, variables.execs.exists(e, e.mounts.exists(one, one.m.name == v.name &&
      e.sources.exists(source, source.startsWith(one.folder) || one.folder.startsWith(source))))).map(v, v.name)
- name: foreignVolumes
  expression: >-
    variables.volumes.filter(v, !(v.name in {{ toJson $ignored }}) &&
      !has(v.configMap) && !has(v.secret) && !has(v.projected) && !has(v.downwardAPI) &&
      (!has(v.emptyDir) || variables.others.exists(c, !variables.sidecars.exists(sidecar, sidecar.name == c.name) &&
        c.?volumeMounts.orValue([]).exists(m, m.name == v.name && !m.?readOnly.orValue(false))))).map(v, v.name)
# The variables that the model server's command may use. KServe points STORAGE_URI at its download, the gate replaces
# OLLAMA_MODELS, and the others usually name caches.
- name: serverValues
  expression: >-
    variables.execs.map(e, e.env.filter(v, e.server.exists(word, word.contains(v.name)) ||
      !(v.name.matches('^(TALLY_.*|STORAGE_URI|HOME|HF_HOME|XDG_CACHE_HOME|VLLM_CACHE_ROOT)$') ||
        (v.name == 'OLLAMA_MODELS' && e.servesOllamaStore))).map(v, v.value))
- name: execUses
  expression: >-
    variables.execs.transformList(n, e, {'e': dyn(e),
      'byServer': dyn({{ include "tally-gate.pathsIn" "(e.server + [e.c.?workingDir.orValue('')] + variables.serverValues[n])" }}),
      'byHooks': dyn({{ include "tally-gate.pathsIn" "[e.c.?lifecycle.?preStop, e.c.?startupProbe, e.c.?readinessProbe, e.c.?livenessProbe].map(hook, hook.?exec.?command.orValue([]).map(word, string(word)).join(' '))" }}),
      'unchecked': dyn(e.sources + e.mounts.map(one, one.m).filter(m, {{ include "tally-gate.isUnchecked" (last .) }})
        .map(m, {{ include "tally-gate.folder" "m.mountPath" }}))})
- name: uncheckedPaths
  expression: >-
    variables.execUses.map(u,
      u.byServer.filter(path, '..' in path.split('/') || u.unchecked.exists(folder, path.startsWith(folder)))
        .map(path, '/' + string(path)).join(', ')).filter(text, text != '')
{{- end }}

{{/* The validations. They take the same list. */}}
{{- define "tally-gate.execRules" -}}
{{- $maxAge := (first .).Values.maxAge -}}
- expression: size(variables.refusedWords) == 0
  messageExpression: >-
    'as the gate of a Pod, tally exec may not have these arguments: ' + variables.refusedWords.join(' ') +
    '; use only the options that docs/reference/kubernetes.md lists, each as one word --NAME=VALUE, with absolute ' +
    'paths, without $(VARIABLE), and with the values of the namespace and the chart' +
    (variables.refusedWords.exists(text, text.matches('--(endpoint|key)=')) ? '; --key needs --endpoint, which must be ' +
      'in the value "endpoints.' + variables.environment + '" of the Helm release {{ (first .).Release.Name }}' : '')
- expression: size(variables.refusedVariables) == 0
  messageExpression: >-
    'these variables could change the answer of tally exec: ' + variables.refusedVariables.join(', ') +
    '; remove them, or give them the literal values in docs/reference/kubernetes.md; to set one for the model server ' +
    'only, write "-- env NAME=VALUE COMMAND"'
- expression: >-
    variables.execs.all(e, e.c.?envFrom.orValue([]).map(source, source.?prefix.orValue('')).all(prefix,
      ['TALLY_', 'LD_', 'GLIBC_', 'GCONV_', 'OPENSSL_', 'SSL_', 'PATH'].all(name,
        !name.startsWith(prefix) && !prefix.startsWith(name))))
  message: envFrom could change the answer of tally exec; list each variable in env, with valueFrom, or give envFrom a prefix such as HF_
# A setting that the Pod omits would come from the image, and kept digests from the home folder, which may be shared.
- expression: >-
    variables.execs.all(e, e.own.exists_one(word, word in variables.execTargets) &&
      e.env.exists(v, v.name == 'TALLY_DIGESTS') &&
      variables.execSettings.all(s, (s[0] + s[2]) in e.own || e.env.exists(v, v.name == s[1])))
  messageExpression: >-
    'tally exec needs the option --environment=' + variables.environment + ' or else --endpoint, and in env ' +
    variables.execSettings.map(s, s[1] + '=' + s[2]).join(', ') + ' and TALLY_DIGESTS=/tally/trust'
- expression: >-
    variables.execs.all(e,
      [{{ include "tally-gate.optionValues" "max-age" }} + e.env.filter(v, v.name == 'TALLY_MAX_AGE').map(v, string(v.value))]
        .all(ages, (size(ages) == 0 ? ['10m'] : ages).all(age, {{ include "tally-gate.seconds" "age" }} <=
          {{ include "tally-gate.seconds" (squote $maxAge) }})) &&
      {{ include "tally-gate.optionValues" "grace" }}.all(grace, {{ include "tally-gate.seconds" "grace" }} <= 600))
  message: tally exec would stop the model too late; set TALLY_MAX_AGE or --max-age to at most {{ $maxAge }}, and --grace to at most 10m
- expression: >-
    variables.execs.all(e, variables.hasOwnVolumes && variables.trusting.exists(c, c.name == e.c.name))
  message: >-
    tally exec needs the chart's trust file and enforcement file; mount all of the ConfigMap tally-trust at /tally/trust,
    with readOnly and the volume name tally-trust, and write the volumes as the template tally-gate.volumes does
# The outer one of two nested volumes can have a symbolic link that moves the inner mount to any place.
- expression: >-
    variables.execs.all(e, e.c.?terminationMessagePath.orValue('/dev/termination-log') == '/dev/termination-log' &&
      [e.c.command[0]].all(program, !('..' in program.split('/')) && !program.contains('$') && e.mounts.all(one,
        !('..' in one.folder.split('/')) &&
        !one.folder.matches('^(|etc/|usr/|usr/local/|(usr/(local/)?)?lib[^/]*/.*|etc/ld[.]so.*|proc/.*|(.*/)?s?bin/.*)$') &&
        !(program.startsWith('/') && {{ include "tally-gate.folder" "program" }}.startsWith(one.folder)) &&
        e.mounts.exists_one(outer, one.folder.startsWith(outer.folder)))))
  message: >-
    a mount could replace the program tally, its libraries or its files; put tally into the image, mount nothing over
    it, in a folder of programs or libraries, or inside another mount, write paths without "..", and omit
    terminationMessagePath
- expression: >-
    variables.execs.all(e, e.own.exists(word, word.startsWith('--copy=')) &&
      (!e.own.exists(word, word.startsWith('--base=')) || e.own.exists(word, word.startsWith('--copy-base='))) &&
      e.copies.all(copy, e.mounts.exists(one, copy.startsWith(one.folder) && !one.m.?readOnly.orValue(false) &&
        variables.volumes.exists(v, v.name == one.m.name && has(v.emptyDir)))))
  message: >-
    others could change the model after its check; give tally exec --copy=FOLDER, and with --base also
    --copy-base=FOLDER, in a writable emptyDir, and let the model server load that copy
- expression: >-
    variables.execs.all(e, e.mounts.filter(one, e.copies.exists(copy, copy.startsWith(one.folder))).all(one,
      (variables.inits + variables.pod.containers).map(c,
        size(c.?volumeMounts.orValue([]).filter(m, m.name == one.m.name))).sum() == 1))
  message: >-
    a second mount could change the copy after its check, or serve it after a no; give the copy of tally exec an
    emptyDir that is mounted only once, and download into another volume
- expression: >-
    size(variables.execs) == 0 || !(variables.pod.?shareProcessNamespace.orValue(false) || variables.pod.?hostPID.orValue(false))
  message: other containers could change the copy of tally exec through /proc; remove shareProcessNamespace and hostPID
- expression: >-
    variables.execs.all(e,
      {{ include "tally-gate.pathsIn" (printf "(%s + e.env.filter(v, v.name == 'TALLY_CACHE').map(v, string(v.value)))" (include "tally-gate.optionValues" "cache")) }}
        .all(cache, e.copies.all(copy, !cache.startsWith(copy))))
  message: the cache of tally exec would add files to the checked copy; give it another folder
- expression: >-
    variables.execUses.all(u, !u.e.c.?lifecycle.?postStart.?exec.hasValue() &&
      u.byHooks.all(path, (u.e.copies + u.unchecked).all(folder, !path.startsWith(folder))))
  message: >-
    hooks and probes run outside tally exec, and could change the copy after its check; replace a postStart command with
    an init container, and name neither the copy nor its source in a probe or in preStop
- expression: size(variables.uncheckedPaths) == 0
  messageExpression: >-
    'the model server could load these paths, which tally exec does not keep checked: ' +
    variables.uncheckedPaths.join(', ') + '; name the folder of --copy or --copy-base instead, or add a volume that ' +
    'holds no model to the value "ignoredVolumes" of the Helm release {{ (first .).Release.Name }}'
- expression: >-
    variables.execUses.all(u, u.e.servesOllamaStore || u.e.server.exists(word, word.contains('TALLY_CHECKED_DIR')) ||
      {{ include "tally-gate.pathsIn" (include "tally-gate.optionValues" "copy" | printf "u.%s") }}.all(copy,
        u.byServer.exists(path, path.startsWith(copy))))
  message: >-
    the model server would not load the checked copy; after "--", name the folder of --copy in place of a Hub id or
    another folder, or for Ollama use --store and run "ollama serve"
- expression: >-
    variables.execs.all(e, e.own.exists(word, word.startsWith('--store=')) ||
      !e.server.map(word, string(word)).join(' ').matches('(^|[ /])ollama +(serve|start)'))
  message: Ollama would pull unchecked models into the copy; give tally exec its store with --store, which makes the copy read-only
# With a Hub id in one of these places, the common servers download a model even if another option names the copy.
{{- $place := `(vllm +serve| --model([-_](id|path))?| --tokenizer| --hf-repo| -hf| --lora-modules[ =][^ =]+)[ =]+[\\x22\\x27]?` }}
- expression: >-
    variables.execs.all(e, [e.server.map(word, string(word)).join(' ')].all(line, !line.matches('{{ $place }}[A-Za-z0-9]') &&
      line.findAll('{{ $place }}[$][({]?[A-Za-z0-9_]+').map(use, use.find('[A-Za-z0-9_]+$')).all(name,
        e.env.all(v, v.name != name || v.value.matches('^([/-]|[$])')))))
  message: >-
    the model server would download unchecked files; replace each Hub id or relative path in its command, and in the
    variables that the command uses, with the absolute path of the copy, and download in an init container
- expression: >-
    size(variables.execs) == 0 || (variables.sidecars + variables.pod.containers).all(c,
      variables.execs.exists(e, e.c.name == c.name) ||
      !c.?volumeMounts.orValue([]).exists(m, {{ include "tally-gate.isUnchecked" (last .) }}))
  message: >-
    a container without tally exec could serve unchecked files from its volumes; run it under tally exec, download in an
    init container or a Job, or add a volume that holds no model to the value "ignoredVolumes"
{{- end }}
