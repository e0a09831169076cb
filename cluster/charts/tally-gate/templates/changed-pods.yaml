# What may change in a Pod. It is compared with its former self and not with the chart's values, so that an upgrade of
# the chart does not block changes such as the removal of a finalizer.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ .Release.Name }}-changes}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {{- include "tally-gate.namespaces" . | nindent 6 }}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods, pods/ephemeralcontainers]}
  variables:
    - {name: notes, expression: "object.metadata.?annotations.orValue({})"}
    - name: checked
      expression: >-
        ['tally/volume', 'tally/base'].map(k, variables.notes[?k].orValue('')).join(',').split(',').map(v, v.trim())
    - {name: own, expression: "'^tally-(gate|watcher)(-[2-8])?$'"}
    # Such a container can write its checked copy, and so can a debug container that shares its processes.
    - name: execs
      expression: >-
        object.spec.containers.filter(c, !('tally/volume' in variables.notes) && {{ include "tally-gate.runsExec" . }} &&
          c.?volumeMounts.orValue([]).exists(m, m.name == 'tally-trust'))
    - name: debuggers
      expression: >-
        object.spec.?ephemeralContainers.orValue([]).filter(c,
          !oldObject.spec.?ephemeralContainers.orValue([]).exists(old, old.name == c.name))
  validations:
    - expression: >-
        ['tally/volume', 'tally/copy-from', 'tally/base', 'tally/base-copy-from', 'tally/any-base'].all(k,
          variables.notes[?k].orValue('') == oldObject.metadata.?annotations[?k].orValue(''))
      message: the annotations that name the model's volumes cannot change; create a new Pod
    - expression: >-
        object.spec.?initContainers.orValue([]).all(c, !c.name.matches(variables.own) ||
          oldObject.spec.initContainers.exists(old, old.name == c.name && old.image == c.image))
      message: the image of the gate and the watcher cannot change; create a new Pod
    - expression: >-
        variables.debuggers.all(c, !c.?targetContainerName.orValue('').matches(variables.own) &&
          c.?volumeMounts.orValue([]).all(m,
            m.name != 'tally-state' && (!(m.name in variables.checked) || m.?readOnly.orValue(false))))
      message: >-
        a debug container may mount the model only with readOnly, and may neither mount tally-state nor target the watcher
    - expression: >-
        variables.debuggers.all(debugger, variables.execs.all(c, debugger.?targetContainerName.orValue('') != c.name &&
          debugger.?volumeMounts.orValue([]).all(m, m.?readOnly.orValue(false) || c.volumeMounts.all(own, own.name != m.name))))
      message: >-
        a debug container could change the copy of tally exec; omit --target, and mount the volumes of that container only
        with readOnly
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ .Release.Name }}-changes}
spec:
  policyName: {{ .Release.Name }}-changes
  validationActions: {{ include "tally-gate.actions" . }}
