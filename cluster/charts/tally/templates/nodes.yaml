{{- $nodes := .Values.nodes }}
{{- range $key, $_ := pick $nodes.settings "data" "init" "listen" "advertise" "watch" "peers" }}
{{- fail (printf "the chart sets the key %s of the nodes' configuration, so remove it from nodes.settings" $key) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: nodes}
data:
  {{- range until (int $nodes.replicas) }}
  node-{{ . }}.yaml: |
    data: /var/lib/tally/node-{{ . }}
    init: {genesis: /genesis/ledger.genesis, key: /var/lib/tally/node-{{ . }}.key}
    listen: {peers: "tls+tcp://0.0.0.0:7400", clients: "tls+tcp://0.0.0.0:7500"}
    advertise: tls+tcp://node-{{ . }}.nodes.{{ $.Release.Namespace }}:7500
    watch: 0.0.0.0:7600
    peers: []
    {{- with $nodes.settings }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: node}
spec:
  serviceName: nodes
  replicas: {{ $nodes.replicas }}
  selector: {matchLabels: {app: tally}}
  podManagementPolicy: Parallel # no node is ready alone
  minReadySeconds: 2 # before an update stops the next node (Kubernetes 1.34 and later)
  template:
    metadata:
      labels: {app: tally}
      {{- with $nodes.settings }}
      # A node reads its configuration only when it starts.
      annotations: {tally/settings-checksum: {{ toJson . | sha256sum | quote }}}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 60
      {{- include "tally.pod" . | nindent 6 }}
      {{- if $nodes.antiAffinity }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {labelSelector: {matchLabels: {app: tally}}, topologyKey: kubernetes.io/hostname}
      {{- end }}
      initContainers:
        # A node creates its key on its own volume, and waits until it is a member. An empty volume gives a new key.
        - name: init
          image: {{ include "tally.image" . }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- if $nodes.passphraseSecret }}
            - {name: TALLY_PASSPHRASE_FILE, value: /etc/tally-passphrase/passphrase}
            {{- end }}
          command: [sh, -c]
          args:
            - |
              [ ! -e "$NODE/node.key" ] || exit 0
              [ -e "$NODE.key" ] || tallyd keygen --name="$NODE" --out="$NODE.key"
              {{- if $nodes.passphraseSecret }} --passphrase || exit{{ end }}
              until [ -e "$NODE/node.key" ]; do
                sleep 5
                tallyd init --config="/etc/tally/$NODE.yaml"
              done
          workingDir: /var/lib/tally
          securityContext: {{ include "tally.rights" . }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tally}
            - {name: config, mountPath: /etc/tally}
            {{- if $nodes.passphraseSecret }}
            - {name: passphrase, mountPath: /etc/tally-passphrase, readOnly: true}
            {{- end }}
            - {name: genesis, mountPath: /genesis}
      containers:
        - name: tallyd
          image: {{ include "tally.image" . }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- if $nodes.passphraseSecret }}
            - {name: TALLY_PASSPHRASE_FILE, value: /etc/tally-passphrase/passphrase}
            {{- end }}
          args: [run, --config=/etc/tally/$(NODE).yaml]
          ports:
            - {name: peers, containerPort: 7400}
            - {name: clients, containerPort: 7500}
            - {name: watch, containerPort: 7600}
          # Nothing listens while a node applies its log again, which may take an hour.
          startupProbe: {httpGet: {path: /livez, port: watch}, periodSeconds: 2, failureThreshold: 1800}
          livenessProbe: {httpGet: {path: /livez, port: watch}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: watch}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {{ toJson $nodes.resources }}
          securityContext: {{ include "tally.rights" . }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tally}
            - {name: config, mountPath: /etc/tally}
            {{- if $nodes.passphraseSecret }}
            - {name: passphrase, mountPath: /etc/tally-passphrase, readOnly: true}
            {{- end }}
            - {name: tls, mountPath: /etc/tally-tls}
      volumes:
        - {name: config, configMap: {name: nodes}}
        - {name: genesis, configMap: {name: genesis, optional: true}}
        # Your own certificates, for the key `tls` in nodes.settings.
        - {name: tls, secret: {secretName: tls, optional: true, defaultMode: 0440}}
        {{- if $nodes.passphraseSecret }}
        - name: passphrase
          secret:
            secretName: {{ quote $nodes.passphraseSecret }}
            items: [{key: passphrase, path: passphrase}]
            defaultMode: 0440
        {{- end }}
  # The claims remain when the StatefulSet shrinks or is deleted.
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        {{- include "tally.claim" $nodes.storage | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: nodes}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: tally}}
