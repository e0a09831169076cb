#!/usr/bin/env bash
# Goal: the commands of docs/guides/gateway.md print what the page shows. Method: that of the story.
set -eu
if ! command -v jq >/dev/null || ! curl --help all | grep -e '--json' >/dev/null; then
    echo "skipped: the guide needs jq, and curl 7.82 or later"
    exit 77
fi
here=$(dirname "$0")
no_proxy='*' exec "$here/../test_story.py" "$here/../../../docs/guides/gateway.md"
