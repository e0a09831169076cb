#!/usr/bin/env python3
"""Goal: five voters that tolerate one compromised key survive the replacement of a dead one. Method: the operator's
commands; every receipt is verified against a trust file."""
import json
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until


def line(machines: Machines, number: int) -> str:
    return machines.type("n1", f"tallyd setup --name=n{number} --site=s --address=10.0.{number - 1}.1").strip()


def start(machines: Machines, number: int, options: str = "") -> None:
    machines.type(f"n{number}", f"tallyd run --config=../n1/n{number}.yaml {options}")


def change(machines: Machines, words: str, needed: int, failures: int) -> None:
    receipts = json.loads(machines.type("n1", f"tally cluster {words} --key=alice --json --timeout=100"))["receipts"]
    found = (receipts["cosignatures_needed"], receipts["failures_tolerated"])
    check(found == (needed, failures), f"{words}: {receipts}")


def cosigners(machines: Machines, name: str) -> set[str]:
    """The members that cosigned a node's proof of the newest Config that it has a proof of."""
    proofs = pathlib.Path(machines.path("n1", name + ".data", "configs")).glob("*.tlog-proof")
    newest = max(proofs, key=lambda path: int(path.stem))
    return set(re.findall(r"/(n\d) ", newest.read_text(encoding="utf-8")))


def main() -> None:
    with Machines() as machines:
        lines = " ".join(line(machines, number) for number in range(1, 6))
        machines.type("n1", "tally setup --open-reading --name=acme --policy=none "
                            "--people=alice:admin+author --stolen-keys=1 "
                      + lines)
        for number in range(1, 5):  # n5 is dead from the start
            start(machines, number)
        status = json.loads(machines.type("n1", "tally cluster status --json --timeout=20 --cluster=tls+tcp://10.0.0.1:7500"))
        check(status["receipts"]["compromised_keys_tolerated"] == 1, f"status: {status}")
        change(machines, "add " + line(machines, 6), 4, 1)
        start(machines, 6, "--member=6")
        change(machines, "remove n5", 3, 1)
        until(lambda: cosigners(machines, "n1") == {"n1", "n2", "n3", "n4"}, "a proof of the removal by all who are up")
        change(machines, "promote n6", 4, 1)
        machines.type("n1", "tally trust update")
        until(lambda: "log_key_held" in pathlib.Path(machines.path("n6", "log")).read_text("utf-8"), "n6 has the key")
        machines.end("n2")
        machines.type("n1", "tally model create --key=alice --model=first --owner=alice --risk-tier=low --timeout=100")
        machines.type("n1", "tally snapshot save snapshot")
        machines.type("n1", "tally snapshot drill snapshot")  # its single node tolerates no compromised key


main()
