#!/usr/bin/env bash
# Goal: cluster/demo succeeds, and ends as README.md shows. test_path.py runs the README's other commands.
set -euo pipefail
# The demo rebuilds build/release. If other tests are running its programs, a new commit must not link them again.
[ ! "${TALLY_BIN_DIR:-}" -ef "$TALLY_SOURCE_DIR/build/release/bin" ] || export TALLY_KEEP_BUILD_ID=1
cd "$TALLY_SOURCE_DIR"
for wrong in /missing README.md; do
    message=$(cluster/demo "$wrong" 2>&1) && exit 1
    [[ $message == "cluster/demo: '$wrong' is not a directory;"* ]]
done
cluster/demo </dev/null 2>&1 | awk '{ print; last = $0 } END { exit last != "Done." }'
