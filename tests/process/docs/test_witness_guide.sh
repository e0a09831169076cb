#!/usr/bin/env bash
# Goal: the commands of docs/guides/witness.md print what the page shows. Method: that of the story.
set -eu
here=$(dirname "$0")
exec "$here/../test_story.py" "$here/../../../docs/guides/witness.md"
