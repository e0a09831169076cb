# Three members and the server on Kubernetes: docs/operations/kubernetes.md. Each node creates its key on its
# own volume and waits for the genesis. Set the image and the storage; the other settings can stay as they are.
# The chart in charts/tally creates the same objects by default, and tests/kubernetes/test_ledger_chart.py compares them.
apiVersion: v1
kind: Namespace
metadata:
  name: tally
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
# pod.nodes.tally is the name of a node, from before it is ready: they elect a leader to become it.
apiVersion: v1
kind: Service
metadata: {name: nodes, namespace: tally}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: tally}
  ports:
    - {name: peers, port: 7400}
    - {name: clients, port: 7500}
    - {name: watch, port: 7600}
---
# One address for clients, tls+tcp://ledger.tally:7500. It leads only to nodes that are ready.
apiVersion: v1
kind: Service
metadata: {name: ledger, namespace: tally}
spec:
  selector: {app: tally}
  ports:
    - {name: clients, port: 7500}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: nodes, namespace: tally}
data:
  node-0.yaml: |
    data: /var/lib/tally/node-0
    init: {genesis: /genesis/ledger.genesis, key: /var/lib/tally/node-0.key}
    listen: {peers: "tls+tcp://0.0.0.0:7400", clients: "tls+tcp://0.0.0.0:7500"}
    advertise: tls+tcp://node-0.nodes.tally:7500
    watch: 0.0.0.0:7600
    peers: []
  node-1.yaml: |
    data: /var/lib/tally/node-1
    init: {genesis: /genesis/ledger.genesis, key: /var/lib/tally/node-1.key}
    listen: {peers: "tls+tcp://0.0.0.0:7400", clients: "tls+tcp://0.0.0.0:7500"}
    advertise: tls+tcp://node-1.nodes.tally:7500
    watch: 0.0.0.0:7600
    peers: []
  node-2.yaml: |
    data: /var/lib/tally/node-2
    init: {genesis: /genesis/ledger.genesis, key: /var/lib/tally/node-2.key}
    listen: {peers: "tls+tcp://0.0.0.0:7400", clients: "tls+tcp://0.0.0.0:7500"}
    advertise: tls+tcp://node-2.nodes.tally:7500
    watch: 0.0.0.0:7600
    peers: []
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: node, namespace: tally}
spec:
  serviceName: nodes
  replicas: 3
  selector: {matchLabels: {app: tally}}
  podManagementPolicy: Parallel # none is ready alone
  minReadySeconds: 2 # before an update stops the next node (Kubernetes 1.34 and later)
  template:
    metadata: {labels: {app: tally}}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        # Each mount would let the group read the node's secret key; then the node refuses it.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Each node needs a machine of its own. Remove this only for a trial on one machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {labelSelector: {matchLabels: {app: tally}}, topologyKey: kubernetes.io/hostname}
      initContainers:
        # A volume that was lost gives a new key, which is no member's: the node waits, and speaks for nobody.
        - name: init
          image: &image tally
          env: &env
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          command: [sh, -c]
          args:
            - |
              [ ! -e "$NODE/node.key" ] || exit 0
              [ -e "$NODE.key" ] || tallyd keygen --name="$NODE" --out="$NODE.key"
              until [ -e "$NODE/node.key" ]; do
                sleep 5
                tallyd init --config="/etc/tally/$NODE.yaml"
              done
          workingDir: /var/lib/tally
          securityContext: &rights
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - &data {name: data, mountPath: /var/lib/tally}
            - &config {name: config, mountPath: /etc/tally}
            - {name: genesis, mountPath: /genesis}
      containers:
        - name: tallyd
          image: *image
          env: *env
          args: [run, --config=/etc/tally/$(NODE).yaml]
          ports:
            - {name: peers, containerPort: 7400}
            - {name: clients, containerPort: 7500}
            - {name: watch, containerPort: 7600}
          # Nothing listens while a node applies its log again: it has an hour for that.
          startupProbe: {httpGet: {path: /livez, port: watch}, periodSeconds: 2, failureThreshold: 1800}
          livenessProbe: {httpGet: {path: /livez, port: watch}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: watch}, periodSeconds: 5, timeoutSeconds: 5}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 4Gi}
          securityContext: *rights
          volumeMounts:
            - *data
            - *config
            - {name: tls, mountPath: /etc/tally-tls}
      volumes:
        - {name: config, configMap: {name: nodes}}
        - {name: genesis, configMap: {name: genesis, optional: true}}
        # Certificates of your own, for the section `tls` of the configuration; from feature level 3 on there need be none.
        - {name: tls, secret: {secretName: tls, optional: true, defaultMode: 0440}}
  # Never copy a volume, and read docs/operations/backup-and-recovery.md before restoring one from a snapshot.
  # The volumes remain when the StatefulSet is deleted.
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod] # or ReadWriteOnce, where the storage does not know it
        resources: {requests: {storage: 20Gi}}
---
# Upgrades of machines take one node after the other.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: nodes, namespace: tally}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: tally}}
---
# Only members reach the port of members.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: nodes, namespace: tally}
spec:
  podSelector: {matchLabels: {app: tally}}
  ingress:
    - from: [{podSelector: {matchLabels: {app: tally}}}]
      ports: [{port: 7400}]
    - ports: [{port: 7500}, {port: 7600}]
---
# Choose a storage class that does not fail together with the nodes' volumes.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: snapshot, namespace: tally}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 20Gi}}
---
# Updates the snapshot every hour. The alert TallySnapshotOld refers to this name.
apiVersion: batch/v1
kind: CronJob
metadata: {name: tally-snapshot, namespace: tally}
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3300 # the next run resumes an interrupted one
      template:
        metadata: {labels: {app: tally-snapshot}}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 7400
            runAsGroup: 7400
            fsGroup: 7400
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          # The server's volume can be mounted on one machine at a time.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - {labelSelector: {matchLabels: {app: tally-server}}, topologyKey: kubernetes.io/hostname}
          containers:
            - name: snapshot
              image: tally
              command: [tally, snapshot, save]
              # The server's configuration names the nodes, the trust file and the reader certificate.
              args: [--server-config=/etc/tally-server/server.yaml, --strict, /snapshot/ledger]
              resources:
                requests: {cpu: 100m, memory: 256Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: snapshot, mountPath: /snapshot}
                - {name: tmp, mountPath: /tmp}
                - {name: config, mountPath: /etc/tally-server}
                - {name: state, mountPath: /var/lib/tally-server, readOnly: true}
          volumes:
            - {name: snapshot, persistentVolumeClaim: {claimName: snapshot}}
            - {name: tmp, emptyDir: {}}
            - {name: config, secret: {secretName: server, defaultMode: 0440}}
            - {name: state, persistentVolumeClaim: {claimName: server}}
---
# The documents on this volume exist nowhere else, except in the snapshot.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: server, namespace: tally}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 20Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: server, namespace: tally}
spec:
  selector: {app: tally-server}
  # There is no other replica, and a server that is not ready may still be able to record a revocation.
  publishNotReadyAddresses: true
  ports:
    - {name: https, port: 443}
---
# The console, the API, documents, tiles and notifications. The pod waits for the Secret with the folder that
# `tally setup --server` wrote. It listens on the port of that URL.
apiVersion: apps/v1
kind: Deployment
metadata: {name: server, namespace: tally}
spec:
  replicas: 1
  strategy: {type: Recreate} # one process at a time can use the volume
  selector: {matchLabels: {app: tally-server}}
  template:
    metadata: {labels: {app: tally-server}}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "443"}]
      containers:
        - name: server
          image: tally
          command: [tally, serve, --config=/etc/tally-server/server.yaml, "--monitoring=0.0.0.0:7790"]
          ports:
            - {name: https, containerPort: 443}
            - {name: monitoring, containerPort: 7790}
          readinessProbe: {httpGet: {path: /readyz, port: monitoring}, periodSeconds: 5, timeoutSeconds: 5}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/tally-server}
            - {name: state, mountPath: /var/lib/tally-server}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, secret: {secretName: server, defaultMode: 0440}}
        - {name: state, persistentVolumeClaim: {claimName: server}}
        - {name: tmp, emptyDir: {}}
