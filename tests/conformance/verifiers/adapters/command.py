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

# The exit statuses for a valid proof that is not a yes.
NO = {"receipt": {16}, "status": {20, 21, 22, 23, 27, 28, 29, 30}, "pack": set(), "fork": {5, 31}}
# The part of a message that identifies each reason.
MESSAGES = {
    "not-an-event": r"it is for an internal record",
    "trust-syntax": r"malformed data: trust file: line",
    "proof-syntax": r"malformed data: proof file: line",
    "encoding": r"message has an invalid field",
    "zip": r"is not a zip file as the console writes it",
    "inclusion": r"the inclusion proof fails",
    "state": r"do not match the root of the ledger's state tree",
    "no-conflict": r"the second tree contains the first",
    "fork-consistency": r"no fork is proven: the consistency proof",
    "fork-quorum": r"a note lacks the members' signatures",
    "fork-divergence": r"does not show where the histories diverge",
    "checkpoint-signature": r"cosignature by witness \S+ is invalid",
    "log-signature": r"no log key in the trust file signed",
    "signers": r"public keys, and requires",
    "key-id": r"does not match its key id",
    "event-signature": r"of the event: (verification failed|the passkey did not sign)",
    "passkey-challenge": r"answers a different challenge",
    "passkey-origin": r"was not made at the origin",
    "passkey-frame": r"does not rule out a frame",
    "passkey-user": r"did not verify the user",
    "split-view": r"two different trees",
    "file-missing": r"the file is missing",
    "quorum": r"too few cosignatures: no quorum: only",
    "not-witnessed": r"not yet witnessed",
    "former-members": r"satisfy only a former membership",
    "link-quorum": r"cannot follow the change .*: too few keys",
    "recovery-signers": r"the ledger.recovered event must .* be signed",
    "rotation-signers": r"the root.rotated event must .* be signed",
    "other-artifact": r"the recorded manifest root is|the record refers to no files",
    "other-question": r"was made for a different artifact",
    "page": r"does not match the records",
    "document": r"the document or its salt was changed",
    "trust-expired": r"the trust file expired",
    "too-old": r"exceeds the maximum age",
    "yes-expired": r"the 'yes' in this status proof has expired",
    "other-ledger": r"the checkpoint belongs to a log other than",
    "event-of-other-ledger": r"the event was made for the ledger",
    "level": r"requires feature level",
    "lost": r"the recovery kept only",
}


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
        return {"verdict": "no" if status else "yes", "status": status}
    reason = next((reason for reason, pattern in MESSAGES.items() if re.search(pattern, done.stderr)), None)
    return {"verdict": "rejected", "status": status, "reason": reason, "message": done.stderr}


for line in sys.stdin:
    print(json.dumps(answer(sys.argv[1:] or ["tally"], Path(line.rstrip("\n")))))
