#!/usr/bin/env python3
"""Goal: no decision, exit status, recorded event or field depends on the wording of a sentence.

Method: one history is played against the real programs and against those of the target `scrambled`, which replace their
sentences (tests/support/scramble). The two transcripts may differ only in texts that contain a scrambled sentence.
"""

import bisect
import json
import re
import shutil
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.wording_history import Sandbox, steps
from support import BIN, check, until

SCRAMBLED = re.compile(r"[~_][b-t]{20}[~_]")  # a notification replaces the tildes, which are markup
# What differs between any two ledgers.
ACCIDENTS = re.compile(
    r"""\b[0-9a-f]{8,}\b                                       # hashes and ids
      | \d{4}-\d\d-\d\d([ T][\d:.]+Z?)? | \b(\d+[dhms])+\b     # times and durations
      | \bd-\d{8}t\d+                                          # the default names of deployments
      | 127\.[\d.:]+ | \S*/tally-wording-\w+                   # addresses and folders
      | (?<=record\ )\d+ | (?<=--event=)\d+ | (?<=--index=)\d+ # the indexes of records""",
    re.VERBOSE,
)
RECORD_KEY = re.compile(r"(.*_)?(index|record|recorded)")
# Of these values, only the presence is compared.
VARYING_KEY = re.compile(
    r".*_(ms|s)|size|records|published|salt|signature|proof|receipt|vkey|id|incarnation|trust_fingerprint"
)
ORDERED_BY_HASH = {"refs", "required_signers", "signed_by", "signers"}
NOTIFIER = """\
state: notifier
targets: [{name: file, start: beginning, command: [%s, -c, "cat >>messages"]}]
"""
# A sentence must have been scrambled under each of these keys; "errors" stands for standard error.
SENTENCE_KEYS = {"why", "warning", "text", "lacks", "remarks", "detail", "errors"}
REASONS = """unknown revoked quarantined input_revoked input_quarantined data_quarantined data_withdrawn
evaluation_failed retired not_approved approval_expired key_compromised evidence_retracted model_archived other_base
warning"""


def comparable(value: Any, indexes: list[int], key: str = "") -> Any:
    """Remove the accidents of one ledger. A record's index becomes its position among the events."""
    if isinstance(value, dict):
        return {name: comparable(member, indexes, name) for name, member in value.items()}
    if isinstance(value, list):
        items = [comparable(item, indexes, key) for item in value]
        return sorted(items, key=str) if key in ORDERED_BY_HASH else items
    if isinstance(value, str) and key in ORDERED_BY_HASH:
        value = " ".join(sorted(value.split()))
    if VARYING_KEY.fullmatch(key) and not (key == "id" and isinstance(value, int)):  # a rule's id is a number
        return key.startswith("age_") or bool(value)  # an age can be 0
    if RECORD_KEY.fullmatch(key) and type(value) is int:
        return bisect.bisect(indexes, value)
    return ACCIDENTS.sub("#", value) if isinstance(value, str) else value


def notifications(sandbox: Sandbox) -> list[Any]:
    """Return the messages about the whole history, which ends with the incident `last`."""
    file = sandbox.folder / "messages"
    file.touch()
    (sandbox.folder / "notify.yaml").write_text(NOTIFIER % shutil.which("sh"))
    sandbox.spawn("notify --config=notify.yaml")
    until(lambda: re.search("incident/last.*\n", file.read_text()), "the last notification")
    messages = [json.loads(line) for line in file.read_text().partition("incident/last")[0].splitlines()[:-1]]
    return [message for message in messages if message["type"] != "deadline"]  # the clock decides when these come


def transcript(programs: Path) -> dict[str, Any]:
    """Play the history, and return all that was printed and recorded."""
    with Sandbox(programs) as sandbox:
        sandbox.start()
        said: dict[str, Any] = {}
        for number, step in enumerate(steps(), 1):
            result = sandbox.play(step)
            check(result.status == step.status, f"{programs}: {step.line}: status {result.status}\n{result.text}")
            output = result.json() if result.out.startswith(("{", "[")) else None
            said[f"step {number} ({step.line})"] = {"output": output, "errors": result.err.splitlines()}
        said["notifications"] = notifications(sandbox)
        said["events"] = sandbox.events()
        return comparable(said, [event["index"] for event in said["events"]])


def leaves(value: Any, path: tuple[str | int, ...] = ()) -> Iterator[tuple[tuple[str | int, ...], Any]]:
    """Yield each value that has no parts, with the keys and positions that lead to it."""
    if not isinstance(value, dict | list) or not value:
        yield path, value
        return
    for key, part in value.items() if isinstance(value, dict) else enumerate(value):
        yield from leaves(part, (*path, key))


def key_of(path: tuple[str | int, ...]) -> str:
    return [part for part in path if isinstance(part, str)][-1]


def main() -> None:
    with ThreadPoolExecutor() as pool:
        transcripts = pool.map(transcript, (Path(BIN), Path(BIN).resolve().parent / "scrambled/bin"))
        plain, scrambled = (dict(leaves(each)) for each in transcripts)
    reworded = {path for path, value in scrambled.items() if isinstance(value, str) and SCRAMBLED.search(value)}
    differences = [
        f"{path}\n    plain:     {plain.get(path, '(absent)')}\n    scrambled: {scrambled.get(path, '(absent)')}"
        for path in plain | scrambled
        if plain.get(path, ()) != scrambled.get(path, ())
        and not (path in reworded and path[0] != "events" and " " in str(plain.get(path)))
    ]
    check(not differences, f"{len(differences)} values depend on wording:\n" + "\n".join(differences[:60]))

    unscrambled = SENTENCE_KEYS - {key_of(path) for path in reworded}
    check(not unscrambled, f"no sentence was scrambled under the keys {unscrambled}")
    answers = [path for path in scrambled if path[1:] == ("output", "why") and "check " in str(path[0])]
    check(answers and reworded.issuperset(answers), "the sentence of a check was not scrambled")
    check(any(path[0] == "notifications" for path in reworded), "no notification has a scrambled sentence")
    missing = set(REASONS.split()) - {value for path, value in plain.items() if key_of(path) == "reason"}
    check(not missing, f"the history has no answer with the reasons {missing}")


main()
