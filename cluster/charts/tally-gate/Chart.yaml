apiVersion: v2
name: tally-gate
description: Makes Tally's check mandatory for the Pods of labelled namespaces, and stops them when an approval ends.
type: application
# Helm needs copies of the version in CMakeLists.txt. A test compares them.
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.34.0-0"
