apiVersion: v2
name: tally
description: Runs the nodes of a Tally ledger, its server and its backup job.
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.29.0-0"
