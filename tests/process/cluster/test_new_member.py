#!/usr/bin/env python3
"""A new node starts as the packaged unit starts it, without --member, but never as a voter that has lost its disk.
Files that the node may not use get that diagnosis, and are neither called damaged nor changed."""

import os
import re
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until

NOT_FOUND, IO = 7, 11
BOTH = "--key=alice --with=bob"
# Without these capabilities, modes apply to root too.
PLAIN = "setpriv --bounding-set=-dac_override,-dac_read_search " if os.geteuid() == 0 else ""


def prepare(machines: Machines, number: int) -> str:
    command = f"tallyd setup --name=n{number} --site=s{number} --address=10.0.{number - 1}.1 --restrict-reading"
    return str(machines.type("n1", command).strip())


def start(machines: Machines, number: int) -> None:
    machines.type(f"n{number}", f"tallyd run --config=../n1/n{number}.yaml")


def refused(machines: Machines, command: str, status: int, says: str) -> None:
    done = machines.ask("n1", command)
    check(done.returncode == status and says in done.stderr, f"{command}: exit {done.returncode}\n{done.stderr}")
    check(not re.search("remove|delete|damaged|new or empty", done.stderr), done.stderr)


def replace(machines: Machines) -> None:
    """The ledger is restricted, n3 is dead, and the id of n4 is 5."""
    lines = " ".join(prepare(machines, number) for number in (1, 2, 3))
    machines.type(
        "n1", f"tally setup --name=acme --policy=none --restrict-reading --people=alice:admin,bob:admin {lines}"
    )
    machines.type("n1", "cp readers/readers.ca readers/readers.crl .")
    for number in (1, 2):
        start(machines, number)
    machines.type("n1", "tally cluster status")
    machines.type("n1", f"tally cluster add {BOTH} {prepare(machines, 5)} && tally cluster remove n5 {BOTH}")
    refused(machines, "tallyd run --config=n5.yaml", NOT_FOUND, "tally cluster add")
    machines.type("n1", f"tally cluster add {BOTH} {prepare(machines, 4)} && cp n4.key kept.key")
    start(machines, 4)
    machines.type("n1", f"tally cluster promote n4 {BOTH} --timeout=60 && tally cluster remove n3 {BOTH}")
    # With n3 dead, the proof of its removal needs the cosignature of n4.
    until(Path(machines.path("n1", "n1.data/configs/6.tlog-proof")).exists, "the proof of the removal")
    machines.end("n4", signal.SIGKILL)


def deny_each_file(machines: Machines) -> None:
    data = Path(machines.path("n1", "n4.data"))
    before = sorted(data.rglob("*"))
    tables = [path for path in before if path.suffix in (".sst", ".log") or path.name == "CURRENT"]
    for path in (data, data / "node.key", data / "witness", data / "journal", data / "db", *tables):
        mode = path.stat().st_mode
        path.chmod(0)
        for words in ("run --config=n4.yaml", "check --data=n4.data", "recover --data=n4.data --accept-loss"):
            refused(machines, f"{PLAIN}tallyd {words}", IO, "its owner is user")
        path.chmod(mode)
    check(sorted(data.rglob("*")) == before, "a refused command changed the data directory")
    machines.type("n1", "mkdir -m 500 n5.data")
    refused(machines, f"{PLAIN}tallyd run --config=n5.yaml", IO, "its owner is user")


def lose_the_disk(machines: Machines) -> None:
    machines.type("n1", "rm -r n4.data")
    refused(machines, "tallyd run --config=n4.yaml", NOT_FOUND, "new member")
    machines.type("n1", "cp kept.key n4.key")
    refused(machines, "tallyd run --config=n4.yaml", NOT_FOUND, "already a voter")
    machines.end("n2")
    refused(machines, "tallyd run --config=n4.yaml", NOT_FOUND, "no majority")
    check(not Path(machines.path("n1", "n4.data")).exists(), "a refused node has a data directory")


def main() -> None:
    with Machines() as machines:
        replace(machines)
        deny_each_file(machines)
        lose_the_disk(machines)


main()
