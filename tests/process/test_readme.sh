#!/usr/bin/env bash
# Goal: whoever types what README.md says, the demo first, sees what it shows. Method: that of the story.
# The Python example needs the installed package, so lib/python/tests/test_pages.py runs it.
set -eu
exec "$(dirname "$0")/test_story.py" --without=python3 "$TALLY_SOURCE_DIR/README.md" "$TALLY_SOURCE_DIR"
