apiVersion: v2
name: tally-gate
description: Makes Tally's check mandatory for the Pods of labelled namespaces, and stops them when an approval ends.
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.34.0-0"
