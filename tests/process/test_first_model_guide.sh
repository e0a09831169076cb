#!/usr/bin/env bash
# Goal: the commands of docs/guides/first-model.md print what the page shows. Method: that of the story, in a folder
# that also has the page's YAML block, which the reader saves as threshold.yaml. It uses the page's samples;
# tests/peers/first_model.py uses a real adapter and the real harness.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
page=$here/../../docs/guides/first-model.md
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
ln -s "$here/../../cluster" "$here/../../tools" "$folder"
awk '/^```/ { inside = /yaml$/; next } inside' "$page" >"$folder/threshold.yaml"
"$here/test_story.py" --without=lm-eval "$page" "$folder"
[ "$(sed -n '/^## 5/,/^## 7/p' "$page" | grep -c '^\$ tally')" -le 8 ]
