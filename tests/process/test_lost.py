#!/usr/bin/env python3
"""Goal: the procedures in docs/operations/backup-and-recovery.md work as described. Method: the
commands of the page, typed by machines.py, after a disk was lost, then a majority, then everything."""
import signal

from machines import Machines, commands
from support import check, until


def type_all(machines: Machines, heading: str, page: str = "backup-and-recovery.md") -> None:
    for name, command in commands("docs/operations/" + page, heading):
        machines.type(name, command)


def lose(machines: Machines, name: str) -> None:
    """The node and its disk."""
    machines.end(name, signal.SIGKILL)
    machines.type(name, "rm -r %s.data" % name)


def main() -> None:
    with Machines() as machines:
        type_all(machines, "Create a ledger on three machines", "setup.md")
        machines.type("n1", "tally model create --key=alice --model=first --owner=alice --risk-tier=low")
        type_all(machines, "Save snapshots")

        lose(machines, "n3")
        type_all(machines, "Replace a lost member")
        status = machines.type("n1", "tally cluster status")
        check("n4 " in status and "3 of 3 voters are available" in status, status)

        lose(machines, "n4")
        lose(machines, "n2")
        until(lambda: machines.ask("n1", "tally cluster status --timeout=1").returncode == 14, "no events are taken")
        machines.type("n9", "tally snapshot save acme-snapshot")
        lose(machines, "n1")

        # What people have kept: their keys, the trust files, the snapshot.
        machines.type("n5", "cp -r ../n1/alice* ../n1/bob* ../n9/acme-snapshot . && cp ../n1/ledger.trust old.trust && "
                            "cp ../n1/ledger.trust.* older.trust")
        type_all(machines, "Start a new ledger")
        machines.type("n5", "tally snapshot status acme-snapshot --trust=old.trust")
        machines.type("n5", "tally verify --trust=older.trust --proof=../n1/model-first.model.created.tlog-proof")
        kept = machines.type("n5", "sha256sum acme-snapshot/checkpoint").split()[0]
        check(kept in machines.type("n5", "tally log --subject=ledger/acme-2 --json"), "the new ledger does not name the old one")


main()
