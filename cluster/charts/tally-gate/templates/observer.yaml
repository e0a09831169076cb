{{- $name := printf "%s-observer" .Release.Name }}
{{- $observer := .Values.observer }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}}
{{- range $namespace, $settings := .Values.namespaces }}
{{- if and $settings.endpoint (not $observer.keySecret) }}
{{- fail (printf "the namespace %s has an endpoint, so set the value observer.keySecret" $namespace) }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ $name }}, namespace: {{ $namespace | quote }}}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, delete]}
  - {apiGroups: [""], resources: [namespaces], verbs: [get]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [tally-trust], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ $name }}, namespace: {{ $namespace | quote }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }}}]
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: {{ $name }}}
spec:
  schedule: {{ $observer.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0 # the next run tries again
      activeDeadlineSeconds: 600
      template:
        spec:
          serviceAccountName: {{ $name }}
          restartPolicy: Never
          imagePullSecrets: {{ toJson $observer.imagePullSecrets }}
          nodeSelector: {{ toJson $observer.nodeSelector }}
          tolerations: {{ toJson $observer.tolerations }}
          securityContext:
            runAsNonRoot: true
            runAsUser: 7400
            runAsGroup: 7400
            fsGroup: 7400
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: observer
              image: {{ required "set the value observer.image; values.yaml describes it" $observer.image | quote }}
              command:
                - tally-observer
                - {{ printf "--replica=%s" $observer.replica | quote }}
                {{- if $observer.keySecret }}
                - --key=/tally/key/observer.key
                {{- end }}
                - --follow-modes # without it, an observer of 0.8.0 would delete tolerated Pods
                {{- if $observer.observeTolerated }}
                - --observe-tolerated
                {{- end }}
                {{- range $namespace, $settings := .Values.namespaces }}
                - {{ list $namespace $settings.endpoint | compact | join "=" | quote }}
                {{- end }}
              env:
                - {name: TALLY_CLUSTER, value: {{ .Values.cluster | quote }}}
                - {name: TALLY_TRUST, value: /tally/trust/ledger.trust}
                {{- with .Values.tileServers }}
                - {name: TALLY_TILE_SERVERS, value: {{ join "," . | quote }}}
                {{- end }}
                {{- if .Values.readerSecret }}
                - {name: TALLY_CERT, value: /tally/reader/reader.pem}
                {{- end }}
              workingDir: /tmp
              terminationMessagePolicy: FallbackToLogsOnError
              resources: {{ toJson $observer.resources }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
                - {name: trust, mountPath: /tally/trust}
                {{- if $observer.keySecret }}
                - {name: key, mountPath: /tally/key}
                {{- end }}
                {{- if .Values.readerSecret }}
                - {name: reader, mountPath: /tally/reader}
                {{- end }}
          volumes:
            - {name: tmp, emptyDir: {}}
            - {name: trust, configMap: {name: tally-trust}}
            {{- with $observer.keySecret }}
            - {name: key, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
            {{- end }}
            {{- with .Values.readerSecret }}
            - {name: reader, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
            {{- end }}
