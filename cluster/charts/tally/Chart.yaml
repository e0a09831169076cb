apiVersion: v2
name: tally
description: Runs the nodes of a Tally ledger, its server and its backup job.
type: application
# Helm needs copies of the version in CMakeLists.txt. A test compares them.
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
