#!/usr/bin/env python3
"""Goal: gates that keep the first day's trust file get every answer while all members are replaced and leaders
are killed, and one updated file verifies receipts of every age. Method: gates check in a loop through a
round-robin balancer, and verify each status proof offline."""
import concurrent.futures
import os
import signal
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from balancer import Balancer
from machines import Machines
from support import SOURCE, check

ROLES = "admin+author+approver+deployer+evaluator"
PEOPLE = f"alice:{ROLES},bob:{ROLES}"
LOW_RISK = "--key=alice --owner=alice --risk-tier=low"
BOTH = "--key=alice --with=bob"
ASK = "--trust=../n1/first.trust --environment=production ../n1/adapter"
GATES = {"plain": f"tally check {ASK}", "offline": f"tally check --out=status {ASK} && tally verify status {ASK}"}


def approve(machines: Machines) -> None:
    for command in (
        os.path.join(SOURCE, "cluster/sample-adapter") + " adapter && mkdir base && echo weights >base/weights",
        "tally environment register --environment=production --kind=production " + BOTH,
        "tally base register --key=alice --base=tinyllama-1.1b base",
        "tally model create --model=scorer " + LOW_RISK,
        "tally register --key=alice --model=scorer --version=1 --base=base/tinyllama-1.1b --out=receipt-0 adapter",
        "tally request --key=alice --version=scorer/1 --environment=production",
        "tally approve --key=bob --version=scorer/1",
        "tally promote --key=alice --version=scorer/1 --environment=production",
    ):
        machines.type("n1", command)


def set_up(machines: Machines, number: int) -> None:
    machines.type(f"n{number}", f"tallyd setup --name=n{number} --site=s{number} --address=10.0.{number - 1}.1")


def start(machines: Machines, balancer: Balancer, number: int) -> None:
    if number > 1:
        machines.type("n1", f"scp ledger.genesis 10.0.{number - 1}.1:")
    member = f" --member={number}" if number > 3 else ""
    machines.type(f"n{number}", f"tallyd run --config=n{number}.yaml{member}")
    balancer.servers.append(f"{machines.net}.{number}")


def replace(machines: Machines, balancer: Balancer, old: int) -> None:
    """The old member leads when it is killed. The administrators use the first day's trust file too."""
    new = old + 3
    set_up(machines, new)
    machines.type("n1", f"tally cluster add {BOTH} LINE{new}")
    start(machines, balancer, new)
    machines.type("n1", f"tally cluster promote n{new} {BOTH}")
    machines.type("n1", f"tally cluster transfer n{old} --key=alice")
    machines.end(f"n{old}", signal.SIGKILL)
    machines.type("n1", f"tally cluster remove n{old} {BOTH}" + (" --new-log-key" if old == 2 else ""))
    machines.type("n1", f"tally model create --model=m{old} {LOW_RISK} --out=receipt-{old}")


def gate(machines: Machines, name: str, done: threading.Event) -> int:
    """Check until the replacements are done, and once more. Return the number of checks."""
    count, last = 0, False
    while not last:
        last = done.is_set()
        result = machines.ask(name, GATES[name])
        check(result.returncode == 0, f"the gate '{name}' failed with exit {result.returncode}: {result.stderr}")
        count += 1
    return count


def verify_every_age(machines: Machines) -> None:
    for command in (
        "tally trust update && grep former ledger.trust >history",
        "tally trust update && grep former ledger.trust | cmp - history",
        "tally trust --old=first.trust --out=new.trust",
        "tally audit --trust=first.trust",
        "tally report pack --trust=first.trust --version=scorer/1 --out=pack",
        "tally export --trust=first.trust exported",
        "tally audit --trust=first.trust --from-log=exported",
    ):
        machines.type("n1", command)
    for trust in ("first.trust", "ledger.trust", "new.trust"):
        machines.type("n1", f"for proof in receipt-? pack; do tally verify --trust={trust} $proof || exit; done")


def main() -> None:
    with Machines() as machines, concurrent.futures.ThreadPoolExecutor() as pool:
        balancer, done = Balancer(machines.net + ".100", 7500, []), threading.Event()
        for number in (1, 2, 3):
            set_up(machines, number)
        machines.type("n1", "tally setup --open-reading --name=acme --policy=small "
                            f"--people={PEOPLE} LINE1 LINE2 LINE3")
        machines.type("n1", "cp ledger.trust first.trust")
        machines.environment["TALLY_CLUSTER"] = f"tls+tcp://{machines.net}.100:7500"
        for number in (1, 2, 3):
            start(machines, balancer, number)
        approve(machines)

        gates = {name: pool.submit(gate, machines, name, done) for name in GATES}
        try:
            for old in (1, 2, 3):
                replace(machines, balancer, old)
        finally:
            done.set()
        print({name: checks.result() for name, checks in gates.items()})
        verify_every_age(machines)
        balancer.close()


main()
