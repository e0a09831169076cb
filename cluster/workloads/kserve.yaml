# A KServe predictor under the chart tally-gate. docs/guides/kubernetes.md explains it. Set the image, which is
# kserve/huggingfaceserver with a static tally, and STORAGE_URI, the environment and TALLY_CLUSTER.
apiVersion: serving.kserve.io/v1beta1
kind: InferenceService
metadata: {name: qwen3}
spec:
  predictor:
    containers:
      # KServe mounts the files of STORAGE_URI at /mnt/models, in the container of this name.
      - name: kserve-container
        image: registry.example/huggingfaceserver-tally:1
        command: [tally, exec, --environment=production, --copy=/checked/model, /mnt/models, --]
        args: [python, -m, huggingfaceserver, --model_name=qwen3, --model_dir=/checked/model]
        env:
          - {name: STORAGE_URI, value: "hf://Qwen/Qwen3-0.6B"}
          - {name: TALLY_CLUSTER, value: "tls+tcp://ledger.tally:7500"}  # exactly the chart's value `cluster`
          - {name: TALLY_TRUST, value: /tally/trust/ledger.trust}
          - {name: TALLY_ENFORCEMENT, value: enforce}
          - {name: TALLY_ENFORCEMENT_FILE, value: /tally/trust/enforcement}
          - {name: TALLY_DIGESTS, value: /tally/trust}
          - {name: TALLY_CACHE, value: /tally/state/cache}
          - {name: TALLY_MAX_AGE, value: 1h}  # at most the chart's value `maxAge`
        ports: [{containerPort: 8080, protocol: TCP}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
        resources:
          requests: {cpu: "1", memory: 8Gi}
          limits: {cpu: "4", memory: 8Gi, nvidia.com/gpu: 1}
        volumeMounts:
          - {name: checked, mountPath: /checked}
          - {name: tally-state, mountPath: /tally/state}
          - {name: tally-trust, mountPath: /tally/trust, readOnly: true}
    volumes:
      - {name: checked, emptyDir: {}}
      - {name: tally-state, emptyDir: {}}
      - {name: tally-trust, configMap: {name: tally-trust}}
