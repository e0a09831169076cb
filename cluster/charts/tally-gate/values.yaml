# docs/reference/kubernetes.md describes these values.

# The image of the gate and the watcher, as NAME@sha256:DIGEST.
image: ""
# During an upgrade, the former image, for workloads whose templates still name it.
previousImage: ""

# The nodes' client addresses, separated by commas.
cluster: ""
# The text of the trust file: --set-file trust=ledger.trust.
trust: ""
# Kept digests, with which a gate hashes its model once and not twice: the name and the text of each file that a check
# has written to $TALLY_DIGESTS. They are trusted like the trust file.
digests: {}
# If the ledger restricts reading, the name of a Secret in each namespace with the file reader.pem.
readerSecret: ""
# How long a Pod stays ready while no node confirms the yes.
maxAge: 1h
# The URLs of further tile servers, if the trust file requires outside witnesses.
tileServers: []

# What a gate does without a yes: "enforce", "fail-open" or "report". Running Pods follow a change. Empty means "enforce".
enforcement: ""
# The emergency switch, such as "fail-open until 2030-01-31T18:00:00Z". A namespace in "report" ignores it.
temporaryEnforcement: ""

# "deny" refuses a Pod that breaks the rules. "warn" admits it with a warning, for a rollout.
mode: deny
# Whether to add the gate and the watcher to Pods, where the cluster has MutatingAdmissionPolicy.
mutate: true
# The resources of each gate and each watcher.
resources:
  requests: {cpu: 10m, memory: 32Mi}

# The names of volumes that hold no model, although an init container or an image fills them.
ignoredVolumes: []
# What an agent's webhook may add to the gate and the watcher, besides the defaults that the reference lists.
agents:
  # Prefixes of the names of environment variables, such as INSTANA_.
  env: []
  # Folders below /var/run, /opt or /mnt, at or below which volumes may be mounted.
  mounts: []

# Each namespace that has, or will get, the label tally/environment.
#   serving:
#     endpoint: serving      # where the observer records what runs; omit it to record nothing
#     exempt: [monitoring]   # service accounts whose Pods need no gate
#     enforcement: report    # replaces the value above; so does temporaryEnforcement, unless it ends earlier
namespaces: {}
# For each environment, the endpoints at which a Pod's "tally exec" may record what it runs. An endpoint's environment in
# the ledger decides the answer, so list only endpoints that were registered with that environment.
#   production: [chat]
endpoints: {}

monitoring:
  # Whether watchers serve metrics.
  enabled: false
  # The port for a Pod's first model. Each further model takes the next one.
  port: 7780
  # Whether to create a scrape job for the Prometheus Operator, and the labels by which your Prometheus selects it.
  podMonitor: false
  labels: {}

observer:
  # The target "observer" of the Containerfile.
  image: ""
  # The name of a Secret in the release's namespace with the file observer.key. Only endpoints need it.
  keySecret: ""
  # The observer's name at its endpoints. Clusters that share an endpoint need different names.
  replica: kubernetes
  # Whether to record also the models that run without a yes. An observed version becomes a baseline.
  observeTolerated: false
  schedule: "* * * * *"
  imagePullSecrets: []
  nodeSelector: {}
  tolerations: []
  resources:
    requests: {cpu: 50m, memory: 64Mi}
