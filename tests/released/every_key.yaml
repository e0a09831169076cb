# Every key that a node's configuration has; tests/released/make puts this beside the ledger of a release.
data: n1.data
init: {genesis: ledger.genesis, key: n1.key}
listen: {peers: tls+tcp://127.0.0.1:7400, clients: tls+tcp://127.0.0.1:7500}
advertise: tls+tcp://127.0.0.2:7500
peers:
  - {name: n2, peer: tls+tcp://127.0.0.3:7400, client: tls+tcp://127.0.0.3:7500}
  - {name: n4, id: 4, key: n1.key.pub, peer: tls+tcp://127.0.0.4:7400, client: tls+tcp://127.0.0.4:7500}
tls:
  peers: {cert: n1.tls.crt, key: n1.tls.key, ca: members.crt}
  clients: {cert: n1.tls.crt, key: n1.tls.key}
profile: wan
future_ms: 6000
log: warning
watch: 127.0.0.1:7600
leader_priority: 60
memory_mib: 1024
rate_limits:
  default: {events_per_second: 50, burst: 500}
  principals:
    - {name: importer, events_per_second: 5000, burst: 20000}
readers:
  - {ca: readers.ca, crl: readers.crl, names: [alice@example.com], access: full}
  - {ca: members.crt, access: gate}
