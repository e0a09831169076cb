# Each node has the name POD.nodes.NAMESPACE before it is ready, because it becomes ready only after an election.
apiVersion: v1
kind: Service
metadata: {name: nodes}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: tally}
  ports:
    - {name: peers, port: 7400}
    - {name: clients, port: 7500}
    - {name: watch, port: 7600}
---
# This address leads clients to the nodes that are ready.
apiVersion: v1
kind: Service
metadata: {name: ledger}
spec:
  selector: {app: tally}
  ports:
    - {name: clients, port: 7500}
---
# Only nodes may reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: nodes}
spec:
  podSelector: {matchLabels: {app: tally}}
  ingress:
    - from: [{podSelector: {matchLabels: {app: tally}}}]
      ports: [{port: 7400}]
    - ports: [{port: 7500}, {port: 7600}]
