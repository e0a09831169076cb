{{- $server := .Values.server }}
# The documents on this volume exist nowhere else, except in the snapshot.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: server
  annotations: {helm.sh/resource-policy: keep}
spec:
  {{- include "tally.claim" $server.storage | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: {name: server}
spec:
  type: {{ $server.serviceType }}
  selector: {app: tally-server}
  # There is no other replica, and a server that is not ready may still be able to record a revocation.
  publishNotReadyAddresses: true
  ports:
    - {name: https, port: {{ $server.port }}}
---
# The Pod waits for the Secret `server`, which holds the folder that `tally setup --server` wrote.
apiVersion: apps/v1
kind: Deployment
metadata: {name: server}
spec:
  replicas: 1
  strategy: {type: Recreate} # one process at a time can use the volume
  selector: {matchLabels: {app: tally-server}}
  template:
    metadata: {labels: {app: tally-server}}
    spec:
      {{- include "tally.pod" . | nindent 6 }}
        {{- if lt (int $server.port) 1024 }}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: {{ quote $server.port }}}]
        {{- end }}
      containers:
        - name: server
          image: {{ include "tally.image" . }}
          command: [tally, serve, --config=/etc/tally-server/server.yaml, "--monitoring=0.0.0.0:7790"]
          ports:
            - {name: https, containerPort: {{ $server.port }}}
            - {name: monitoring, containerPort: 7790}
          readinessProbe: {httpGet: {path: /readyz, port: monitoring}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {{ toJson $server.resources }}
          securityContext: {{ include "tally.rights" . }}
          volumeMounts:
            - {name: config, mountPath: /etc/tally-server}
            - {name: state, mountPath: /var/lib/tally-server}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, secret: {secretName: server, defaultMode: 0440}}
        - {name: state, persistentVolumeClaim: {claimName: server}}
        - {name: tmp, emptyDir: {}}
