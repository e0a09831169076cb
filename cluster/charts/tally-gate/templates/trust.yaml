{{- range $value := list "image" "cluster" "trust" "namespaces" }}
{{- if not (get $.Values $value) }}{{ fail (printf "set the value %s; values.yaml describes it" $value) }}{{ end }}
{{- end }}
{{- range $image := list .Values.image .Values.previousImage | compact }}
{{- if not (regexMatch "^[A-Za-z0-9:/._-]+@sha256:[0-9a-f]{64}$" $image) }}
{{- fail (printf "name the image %s as NAME@sha256:DIGEST, because a tag can be given to another image" $image) }}
{{- end }}
{{- end }}
{{- range $url := splitList "," .Values.cluster }}
{{- if not (hasPrefix "tls+tcp://" $url) }}
{{- fail (printf "the value cluster has %s; give the nodes' client URLs as tls+tcp://HOST:PORT" $url) }}
{{- end }}
{{- end }}
{{- range $name := list "kube-system" .Release.Namespace }}
{{- if hasKey $.Values.namespaces $name }}
{{- fail (printf "remove %s from the value namespaces; its Pods must be able to start while the ledger is down" $name) }}
{{- end }}
{{- end }}
{{- $names := keys .Values.namespaces | sortAlpha | concat (list .Release.Namespace) }}
{{- range $name := $names }}
apiVersion: v1
kind: ConfigMap
metadata: {name: tally-trust, namespace: {{ $name | quote }}}
data:
  ledger.trust: {{ $.Values.trust | quote }}
  {{- if hasKey $.Values.namespaces $name }}
  enforcement: {{ include "tally-gate.enforcementFile" (list $.Values (get $.Values.namespaces $name)) | quote }}
  {{- end }}
  {{- range $file, $text := $.Values.digests }}
  {{ $file }}: {{ quote $text }}
  {{- end }}
---
{{- end }}
# Only someone who could remove the policies may write a trust file or an enforcement file. A comparison with the chart's
# value would not work, because Helm updates the ConfigMaps before the policy. Without its ConfigMap, a Pod does not start.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: {{ .Release.Name }}-trust}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}]
  # resourceNames would not match the creation of an object whose request has no name.
  matchConditions: [{name: trust, expression: "object.metadata.name == 'tally-trust'"}]
  variables:
    # A namespace that has left the list can still have Pods that follow its enforcement file.
    - name: isProtected
      expression: >-
        request.namespace in {{ toJson $names }} ||
        ('tally/environment' in namespaceObject.metadata.?labels.orValue({}) &&
         ('enforcement' in object.?data.orValue({}) || 'enforcement' in object.?binaryData.orValue({})))
    - name: lines
      expression: >-
        object.?data[?'enforcement'].orValue('enforce').split('\n').map(line, line.split('#')[0].trim())
          .filter(line, line != '').map(line, line.split(' until ', 2))
  validations:
    - expression: >-
        !variables.isProtected ||
        authorizer.group('admissionregistration.k8s.io').resource('validatingadmissionpolicies')
          .name('{{ .Release.Name }}').check('update').allowed()
      message: >-
        only an administrator of the Helm release {{ .Release.Name }} may change the trust file or the enforcement mode
    # Gates take an invalid file for "enforce", so a typing error would stop the models that they tolerate.
    - expression: >-
        !variables.isProtected || (variables.lines.map(line, size(line)) in [[1], [2], [1, 2], [2, 1]] &&
          variables.lines.all(line, line[0] in ['enforce', 'fail-open', 'report'] && (size(line) == 1 ||
            (line[1].matches('^2[0-9-]{9}T[0-9:]{8}(Z|[+-][01][0-9]:[0-5][0-9])$') &&
             !format.datetime().validate(line[1]).hasValue()))))
      message: >-
        the key enforcement needs a line MODE, a line "MODE until TIME", or one of each; MODE is enforce, fail-open or
        report, and TIME has the form 2030-01-31T18:00:00Z
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: {{ .Release.Name }}-trust}
spec:
  policyName: {{ .Release.Name }}-trust
  validationActions: [Deny]
