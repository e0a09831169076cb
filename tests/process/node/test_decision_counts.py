#!/usr/bin/env python3
"""Goal: a node decides the event of an everyday command no more often than it must.

Method: the node of a sandbox is tallyd_faults, which counts how often it gathers the facts of an event. A dry run needs
a trial and one decision, and an append needs a trial and the application.
"""

import os
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import BIN, check, run

DENIED = 16
DRY_RUN, APPEND = 2, 2
VERSION, PRODUCTION = "scorer/1", "--environment=production"
# A number that is added counts other events. The node tries a promotion for each row of a version's requests that
# the command reads, and for the remarks on a request or a vote.
COMMANDS = [
    (f"register {VERSION} --base=tiny-llama adapter --key=alice", 0, DRY_RUN + APPEND),
    (f"request {VERSION} {PRODUCTION} --key=alice", 0, DRY_RUN + APPEND + 2),
    (f"promote {VERSION} --key=carol --dry-run", DENIED, DRY_RUN + 7),
    (f"approve {VERSION} --key=bob", 0, DRY_RUN + APPEND + 4),
    (f"promote {VERSION} --key=carol --dry-run", 0, DRY_RUN + 5),
    (f"promote {VERSION} --key=carol", 0, DRY_RUN + APPEND + 5),
    (f"quarantine {VERSION} --cause=safety --key=bob", 0, DRY_RUN + APPEND),
]


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        counter = Path(folder, "count")
        shutil.copy(Path(BIN, "tally"), folder)  # a sandbox starts the tallyd that is beside it
        Path(folder, "tallyd").symlink_to(Path(BIN, "tallyd_faults"))
        os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
        os.environ.update(TALLY_FAULT_RULES="counted:gather:model/scorer/version/", TALLY_FAULT_COUNT=str(counter))
        wrong = []
        with sandbox():
            for line, status, expected in COMMANDS:
                counter.write_bytes(b"")
                result = run("tally", *line.split())
                check(result.status == status, f"tally {line}: {result.text}")
                count = counter.stat().st_size
                print(f"{count:3} decisions: tally {line}")
                if count != expected:
                    wrong.append(f"tally {line} took {count} decisions instead of {expected}")
        check(not wrong, "\n".join(wrong))


if __name__ == "__main__":
    main()
