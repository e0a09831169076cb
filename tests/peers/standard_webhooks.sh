#!/usr/bin/env bash
# Runs the notifier's test, and verifies its webhooks with the reference library of Standard Webhooks.
set -euo pipefail
packages=$(mktemp -d)
trap 'rm -rf "$packages"' EXIT
python3 -m pip install --quiet --disable-pip-version-check --target="$packages" standardwebhooks==1.4.2
PYTHONPATH=$packages "$(dirname "$0")/../process/notify/test_notify.py" --reference
