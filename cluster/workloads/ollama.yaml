# Ollama with the approved models of its store, under the chart tally-gate. docs/guides/kubernetes.md explains it.
# Set the image, which is ollama/ollama with a static tally, and the models, the environment and TALLY_CLUSTER.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ollama-store}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 50Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ollama}
spec:
  selector: {matchLabels: {app: ollama}}
  strategy: {type: Recreate}  # only one node at a time can mount the claim
  template:
    metadata: {labels: {app: ollama}}
    spec:
      initContainers:
        # A pull needs a server that can write the store. This one listens only inside the Pod, and ends with the pull.
        - name: download
          image: registry.example/ollama-tally:1
          command: [sh, -ec]
          args:
            - |
              ollama serve &
              until ollama list >/dev/null 2>&1; do kill -0 $!; sleep 1; done
              for model in smollm2:135m; do ollama show "$model" >/dev/null 2>&1 || ollama pull "$model"; done
          env:
            - {name: OLLAMA_HOST, value: "127.0.0.1:11435"}
            - {name: OLLAMA_MODELS, value: /store}
          volumeMounts: [{name: store, mountPath: /store}]
      containers:
        - name: server
          image: registry.example/ollama-tally:1
          command: [tally, exec, --environment=production, --store=/store, --copy=/checked/store, --]
          args: [ollama, serve]
          env:
            - {name: TALLY_CLUSTER, value: "tls+tcp://ledger.tally:7500"}  # exactly the chart's value `cluster`
            - {name: TALLY_TRUST, value: /tally/trust/ledger.trust}
            - {name: TALLY_ENFORCEMENT, value: enforce}
            - {name: TALLY_ENFORCEMENT_FILE, value: /tally/trust/enforcement}
            - {name: TALLY_DIGESTS, value: /tally/trust}
            - {name: TALLY_CACHE, value: /tally/state/cache}
            - {name: TALLY_MAX_AGE, value: 1h}  # at most the chart's value `maxAge`
            - {name: OLLAMA_HOST, value: "0.0.0.0:11434"}
          ports: [{name: http, containerPort: 11434}]
          readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 2}
          volumeMounts:
            - {name: store, mountPath: /store, readOnly: true}
            - {name: home, mountPath: /root/.ollama}
            - {name: checked, mountPath: /checked}
            - {name: tally-state, mountPath: /tally/state}
            - {name: tally-trust, mountPath: /tally/trust, readOnly: true}
      volumes:
        - {name: store, persistentVolumeClaim: {claimName: ollama-store}}
        - {name: home, emptyDir: {}}
        - {name: checked, emptyDir: {}}
        - {name: tally-state, emptyDir: {}}
        - {name: tally-trust, configMap: {name: tally-trust}}
