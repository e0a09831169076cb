#!/usr/bin/env python3
"""Tests that pipeline.yaml is small.yaml plus its rules for the low tier. Takes their folder."""

import difflib
import re
import sys
from pathlib import Path

ID_OFFSET = 1000  # rule 2110 of small.yaml is rule 3110 of pipeline.yaml
LOW_TIER_RULES = range(3350, 3400)
NARROWED_RULE = 3310  # it leaves the low tier to those rules
NARROWING = "    tiers: [medium, high]"


def sections(path, offset):
    """Return the lines of each rule by id, without comments. Key 0 has the lines before them."""
    found, rule = {0: []}, 0
    for written in path.read_text(encoding="utf-8").splitlines():
        line = written.partition("#")[0].rstrip()
        if start := re.fullmatch(r"  - id: (\d+)", line):
            rule = int(start[1]) + offset
            found[rule] = [f"  - id: {rule}"]
        elif line and not line.startswith("name:"):
            found[rule].append(line)
    return found


def main():
    folder = Path(sys.argv[1])
    small = sections(folder / "small.yaml", ID_OFFSET)
    pipeline = sections(folder / "pipeline.yaml", 0)
    pipeline[NARROWED_RULE].remove(NARROWING)
    expected = [line for lines in small.values() for line in lines]
    shared = [line for rule in pipeline if rule not in LOW_TIER_RULES for line in pipeline[rule]]
    if shared != expected:
        lines = difflib.unified_diff(expected, shared, "small.yaml", "pipeline.yaml", lineterm="")
        sys.exit("\n".join(["the shared rules differ; change both policies:", *lines]))


if __name__ == "__main__":
    main()
