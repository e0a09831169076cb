# vLLM with a model from the Hugging Face Hub, under the chart tally-gate. docs/guides/kubernetes.md explains it.
# Set the image, which is vllm/vllm-openai with a static tally, and the model, the environment and TALLY_CLUSTER.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: vllm-downloads}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 50Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: vllm}
spec:
  selector: {matchLabels: {app: vllm}}
  strategy: {type: Recreate}  # only one node at a time can mount the claim
  template:
    metadata: {labels: {app: vllm}}
    spec:
      enableServiceLinks: false  # a Service named vllm would set VLLM_PORT, which vLLM reads
      initContainers:
        # Replace main with the approved commit, and use a new folder for each one: a download removes no older files.
        - name: download
          image: registry.example/vllm-tally:1
          command: [hf, download, Qwen/Qwen3-0.6B, --revision=main, --local-dir=/downloads/qwen3]
          env:
            - name: HF_TOKEN
              valueFrom: {secretKeyRef: {name: hf-token, key: token, optional: true}}
          volumeMounts: [{name: downloads, mountPath: /downloads}]
      containers:
        - name: server
          image: registry.example/vllm-tally:1
          command: [tally, exec, --environment=production, --copy=/checked/model, /downloads/qwen3, --]
          args: [vllm, serve, /checked/model, --served-model-name=qwen3]
          env:
            - {name: TALLY_CLUSTER, value: "tls+tcp://ledger.tally:7500"}  # exactly the chart's value `cluster`
            - {name: TALLY_TRUST, value: /tally/trust/ledger.trust}
            - {name: TALLY_ENFORCEMENT, value: enforce}
            - {name: TALLY_ENFORCEMENT_FILE, value: /tally/trust/enforcement}
            - {name: TALLY_DIGESTS, value: /tally/trust}
            - {name: TALLY_CACHE, value: /tally/state/cache}
            - {name: TALLY_MAX_AGE, value: 1h}  # at most the chart's value `maxAge`
            - {name: HF_HUB_OFFLINE, value: "1"}
          ports: [{name: http, containerPort: 8000}]
          readinessProbe: {httpGet: {path: /health, port: http}, periodSeconds: 2}
          resources: {limits: {nvidia.com/gpu: 1}}
          volumeMounts:
            - {name: downloads, mountPath: /downloads, readOnly: true}
            - {name: shm, mountPath: /dev/shm}
            - {name: checked, mountPath: /checked}
            - {name: tally-state, mountPath: /tally/state}
            - {name: tally-trust, mountPath: /tally/trust, readOnly: true}
      volumes:
        - {name: downloads, persistentVolumeClaim: {claimName: vllm-downloads}}
        - {name: shm, emptyDir: {medium: Memory, sizeLimit: 2Gi}}
        - {name: checked, emptyDir: {}}
        - {name: tally-state, emptyDir: {}}
        - {name: tally-trust, configMap: {name: tally-trust}}
