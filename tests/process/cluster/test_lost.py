#!/usr/bin/env python3
"""Goal: the procedures in docs/operations/backup-and-recovery.md work as described. Method: the
commands of the page, typed by machines.py, after a disk was lost, then a majority, then everything.
The recovered cluster then gains a member and is recovered a second time. Former members halt,
whether they restart or keep running."""
import json
import os
import re
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines, commands
from support import SOURCE, check, until

ROLES = "admin+author+approver+deployer+evaluator"
BOTH = "--key=alice --with=bob"
CACHED = "tally check --trust=first.trust --cache=cache --max-age=1h --environment=production v1"
REVOKED, LOST = 21, 31


def type_all(machines: Machines, heading: str, page: str = "backup-and-recovery.md") -> None:
    for name, command in commands("docs/operations/" + page, heading):
        people = "--people=alice:%s,bob:%s" % (ROLES, ROLES)
        machines.type(name, re.sub(r"--people=\S+", people, command))


def lose(machines: Machines, name: str) -> None:
    """The node and its disk."""
    machines.end(name, signal.SIGKILL)
    machines.type(name, "rm -r %s.data" % name)


def approve(machines: Machines) -> None:
    """Version 1 may run. Version 2 was approved too, and is revoked."""
    machines.type("n1", "tally environment register --environment=production --kind=production " + BOTH)
    machines.type("n1", "mkdir base && echo weights >base/weights && tally base register --key=alice --base=tinyllama-1.1b base")
    machines.type("n1", "tally model create --key=alice --model=scorer --owner=alice --risk-tier=low")
    for version in (1, 2):
        for command in (
            os.path.join(SOURCE, "cluster/sample-adapter") + " v{0} {0}",
            "tally register --key=alice --model=scorer --version={0} --base=base/tinyllama-1.1b --out=receipt-{0} v{0}",
            "tally request --key=alice --version=scorer/{0} --environment=production",
            "tally approve --key=bob --version=scorer/{0}",
            "tally promote --key=alice --version=scorer/{0} --environment=production",
        ):
            machines.type("n1", command.format(version))
    machines.type("n1", "tally revoke --version=scorer/2 --cause=safety " + BOTH)


def check_answers(machines: Machines) -> None:
    """The gate keeps the first day's trust file."""
    for version, expected in ((1, 0), (2, REVOKED)):
        done = machines.ask("n1", "tally check --trust=first.trust --environment=production v%d" % version)
        check(done.returncode == expected, "version %d: exit %d\n%s" % (version, done.returncode, done.stderr))


def check_warning(machines: Machines, expected: bool) -> None:
    for command in ("tally status", "tally cluster status"):
        done = machines.ask("n9", command + " --json")
        check(("unacknowledged_recovery" in json.loads(done.stdout)) == expected, done.stdout)
        check(("tally cluster acknowledge" in done.stderr) == expected, done.stderr)


def lose_everything(machines: Machines) -> None:
    type_all(machines, "Create a ledger on three machines", "setup-by-hand.md")
    machines.type("n1", "cp ledger.trust first.trust")
    approve(machines)
    type_all(machines, "Save snapshots")

    lose(machines, "n3")
    type_all(machines, "Replace a lost member")
    status = machines.type("n1", "tally cluster status")
    check("n4 " in status and "3 of 3 voters are available" in status, status)
    check_answers(machines)

    lose(machines, "n4")
    lose(machines, "n2")
    until(lambda: machines.ask("n1", "tally cluster status --timeout=1").returncode == 14, "no events are taken")
    machines.type("n9", "tally snapshot save acme-snapshot")
    machines.type("n9", "tally export server-log")  # test_recover_copies.py has a real server
    lose(machines, "n1")
    machines.type("n9", "cp ../n1/alice ../n1/bob ../n1/root ../n1/ledger.trust .")


def recover(machines: Machines) -> None:
    type_all(machines, "Recover the ledger")
    check_answers(machines)
    check_warning(machines, True)
    type_all(machines, "Acknowledge the loss")
    check_warning(machines, False)
    index = json.loads(machines.type("n1", "tally verify --json receipt-1"))["index"]
    machines.type("n9", "tally prove --index=%d --out=again && tally verify --trust=recovered/ledger.trust again" % index)
    machines.type("n1", "tally trust update && tally verify receipt-1 && tally verify ../n9/again")
    machines.type("n9", "tally report changes && tally report pack --version=scorer/1 --out=pack && tally verify pack")


def join_and_rebuild(machines: Machines) -> None:
    machines.type("n8", "tallyd setup --name=n8 --site=rome --address=10.0.7.1")
    added = json.loads(machines.type("n9", "tally cluster add --json %s LINE8" % BOTH))
    machines.type("n9", "scp recovered/ledger.genesis 10.0.7.1:")
    machines.type("n8", "tallyd run --config=n8.yaml --member=%d" % added["id"])
    machines.type("n9", "tally cluster promote n8 " + BOTH)

    machines.end("n7")
    check("recovered the ledger" in machines.type("n7", "tallyd check --data=n7.data"), "tallyd check omits the recovery")
    machines.type("n7", "rm -r n7.data/db ledger.genesis")
    machines.type("n7", "tallyd run --config=n7.yaml")
    until(lambda: "4 of 4 voters" in machines.ask("n9", "tally cluster status").stdout, "n7 has rebuilt its database")


def record_lost_tail(machines: Machines) -> None:
    """After the snapshot come an event and a membership change. A cache and a trust file see both."""
    machines.type("n1", "tally model create --key=alice --model=late --owner=alice --risk-tier=low --out=lost")
    machines.type("n1", "tally cluster remove n8 " + BOTH)
    machines.type("n1", "tally trust update && " + CACHED)
    machines.type("n1", "tally export with-tail")


def check_lost_tail(machines: Machines) -> None:
    """The recovered ledger has fewer records than the lost one, but its no replaces the cached yes."""
    machines.type("n1", "tally revoke --version=scorer/1 --cause=safety " + BOTH)
    for options in ("", " --timeout=1 --cluster=tls+tcp://10.0.0.1:7500"):
        done = machines.ask("n1", CACHED + options)
        check(done.returncode == REVOKED, "the cached gate: exit %d\n%s" % (done.returncode, done.stderr))
    machines.type("n1", "tally trust update && tally verify receipt-1 && tally verify ../n9/again")
    machines.type("n1", "tally trust --old=first.trust --out=new.trust")
    for trust in ("ledger.trust", "new.trust", "../n9/second/ledger.trust"):
        machines.type("n1", "tally verify receipt-1 --trust=" + trust)
        done = machines.ask("n1", "tally verify lost --trust=" + trust)
        check(done.returncode == LOST, "a lost receipt with %s: exit %d\n%s" % (trust, done.returncode, done.stderr))
    done = machines.ask("n1", "tally export with-tail")
    check(done.returncode == LOST, "a lost export: exit %d\n%s" % (done.returncode, done.stderr))


def check_documents(machines: Machines, recoveries: list[dict]) -> None:
    """Whatever claims to be complete states every recovery, acknowledged or not."""
    trust = " --trust=second/ledger.trust"
    for command in (
        "audit",
        "export twice",
        "report live",
        "report changes --csv",
        "report access --state=audited",
        "report denied --from-log=twice",
        "report pack --environment=production --out=recovered-pack",
        "verify recovered-pack",
        "log --complete --subject=environment/production",
    ):
        done = machines.ask("n9", "tally " + command + trust)
        text = done.stdout + done.stderr
        stated = all(one["time"] in text and f"see record {one['record']}" in text for one in recoveries)
        check(done.returncode == 0 and stated, f"{command}: exit {done.returncode}\n{text}")
    check(json.loads(machines.type("n9", "tally report live --json" + trust))["covers"]["recoveries"] == recoveries, "JSON")
    page = machines.type("n9", "cat recovered-pack/evidence.html")
    check(page.count("Records may have been lost") == 2 * len(recoveries), "the page omits a recovery")
    check_statement(machines, recoveries, trust)


def check_statement(machines: Machines, recoveries: list[dict], trust: str) -> None:
    """A statement lists every recovery, and its heading warns of those that can have lost records of its period."""
    command = "tally report statement --from-log=twice" + trust
    text = " ".join(machines.type("n9", command).split())
    check("records of this period may have been lost" in text.partition("1. Summary")[0], text)
    check(all(f"see record {one['record']}" in text for one in recoveries), text)
    for options, concerned in (("", [True, True]), (f" --to={recoveries[0]['time']} --state=audited", [True, False])):
        found = json.loads(machines.type("n9", command + " --json" + options))["recoveries"]
        check([one["concerns_period"] for one in found] == concerned, found)


def recover_again(machines: Machines) -> None:
    """The new node takes the name and address of n5, where the former members n6 and n7 find it."""
    machines.type("n9", "tally snapshot save acme-snapshot")
    record_lost_tail(machines)
    for name in ("n5", "n6", "n7", "n8"):
        machines.end(name, signal.SIGKILL)
    machines.type("n5", "rm -r n5.*")
    machines.type("n5", "tallyd setup --name=n5 --site=berlin --address=10.0.4.1")
    machines.type("n9", "tally cluster recover --snapshot=acme-snapshot --key=root --out=second LINE5")
    machines.type("n9", "scp second/ledger.genesis 10.0.4.1:")
    for name in ("n5", "n6", "n7"):
        machines.type(name, "tallyd run --config=%s.yaml" % name)
    machines.type("n9", "tally cluster status")
    check_answers(machines)
    check_warning(machines, True)
    check_lost_tail(machines)
    recoveries = json.loads(machines.type("n9", "tally audit --json"))["recoveries"]
    for _ in range(2):
        saved = json.loads(machines.type("n9", "tally audit --json --state=audited"))
        check(saved["recoveries"] == recoveries, saved)
    machines.type("n9", "tally export twice --trust=second/ledger.trust && parity twice second/ledger.trust 3")
    check([one["acknowledged"] for one in recoveries] == [True, False], recoveries)
    check_documents(machines, recoveries)
    check_halted(machines, "n6", "n7")


def check_halted(machines: Machines, *names: str) -> None:
    for name in names:
        check(machines.nodes[name].wait(timeout=120) != 0, "%s did not halt" % name)
        machines.type(name, "grep -q 'recovered this ledger' %s.data/halted" % name)


def recover_beside_a_majority(machines: Machines) -> None:
    """n1 and n2 keep running, with their sessions to n3, while a recovered node takes its address."""
    type_all(machines, "Create a ledger on three machines", "setup-by-hand.md")
    machines.type("n1", "tally snapshot save snapshot")
    machines.end("n3", signal.SIGKILL)
    machines.type("n3", "rm -r n3.*")
    machines.type("n3", "tallyd setup --name=n3 --site=berlin --address=10.0.2.1")
    machines.type("n1", "tally cluster recover --snapshot=snapshot --key=root --out=recovered LINE3")
    machines.type("n1", "scp recovered/ledger.genesis 10.0.2.1:")
    machines.type("n3", "tallyd run --config=n3.yaml")
    machines.type("n1", "tally cluster status")
    check_halted(machines, "n1", "n2")


def main() -> None:
    with Machines() as machines:
        recover_beside_a_majority(machines)
    with Machines() as machines:
        lose_everything(machines)
        recover(machines)
        join_and_rebuild(machines)
        recover_again(machines)


main()
