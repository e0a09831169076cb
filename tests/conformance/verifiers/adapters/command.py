#!/usr/bin/env python3
"""usage: run adapters/command.py [COMMAND...]

The adapter for `tally verify`. COMMAND replaces `tally`, and must have the same arguments, output and exit statuses.
The reason for a rejection is taken from the message, so a case fails if it is rejected for another reason."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

# The exit statuses for a valid proof that is not a yes, and the part of a message that identifies each reason.
TALLY = json.loads(Path(__file__).with_name("tally.json").read_text(encoding="utf-8"))
NO, MESSAGES = TALLY["no"], TALLY["messages"]


def arguments(folder: Path, case: dict[str, Any]) -> list[str]:
    question = [
        f"--{name}" if value is True else f"--{name}={value}" for name, value in case.get("question", {}).items()
    ]
    files = [str(folder / case[member]) for member in ("proof", "model") if member in case]
    return ["verify", "--json", f"--trust={folder / case['trust']}", *question, *files]


def answer(command: list[str], folder: Path) -> dict[str, Any]:
    case = json.loads((folder / "case.json").read_text(encoding="utf-8"))
    done = subprocess.run(
        [*command, *arguments(folder, case)],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    status = done.returncode
    if status == 0 and case["kind"] == "pack":
        members = "version", "environment", "may_run", "reason"
        verdicts = [{name: each[name] for name in members} for each in json.loads(done.stdout)["verdicts"]]
        return {
            "verdict": "yes" if all(each["may_run"] for each in verdicts) else "no",
            "status": 0,
            "verdicts": verdicts,
        }
    if status == 0 or status in NO[case["kind"]]:
        result: dict[str, Any] = {"verdict": "no" if status else "yes", "status": status}
        if case["kind"] == "status":
            found = json.loads(done.stdout)
            warnings = sorted({each["type"] for each in found["warnings"]})
            result["answer"] = {"reason": found["reason"], "warnings": warnings}
        return result
    reason = next((reason for reason, pattern in MESSAGES.items() if re.search(pattern, done.stderr)), None)
    return {"verdict": "rejected", "status": status, "reason": reason, "message": done.stderr}


for line in sys.stdin:
    print(json.dumps(answer(sys.argv[1:] or ["tally"], Path(line.rstrip("\n")))))
