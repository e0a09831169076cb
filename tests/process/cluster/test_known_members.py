#!/usr/bin/env python3
"""Goal: under fail-open, replacing the nodes that a gate names does not let a revoked model run, and removed members
do not turn an outage into a failure. Method: each gate names only n1, keeps the first trust file, and is a new process.
"""

import json
import shutil
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import SOURCE, check, until

ROLES = "admin+author+approver+deployer+evaluator"
BOTH = "--key=alice --with=bob"
REVOKED = 21
COMMANDS = ("tally exec {} adapter -- true", "tally check --gate {} adapter")


def start(machines: Machines, number: int) -> None:
    if number > 1:
        machines.type("n1", f"scp ledger.genesis 10.0.{number - 1}.1:")
    machines.type(f"n{number}", f"tallyd run --config=n{number}.yaml" + (f" --member={number}" if number > 3 else ""))


def begin(machines: Machines) -> None:
    for number in range(1, 6):
        machines.type(f"n{number}", f"tallyd setup --name=n{number} --site=s{number} --address=10.0.{number - 1}.1")
    machines.type("n1", "tally setup --open-reading --name=acme --policy=small "
                        f"--people=alice:{ROLES},bob:{ROLES} LINE1 LINE2 LINE3")
    for number in (1, 2, 3):
        start(machines, number)
    for command in (
        f"cp ledger.trust first.trust && {SOURCE}/cluster/sample-adapter adapter && mkdir base && echo w >base/weights",
        f"tally environment register --environment=production --kind=production {BOTH}",
        "tally base register --key=alice --base=tinyllama-1.1b base",
        "tally model create --model=scorer --key=alice --owner=alice --risk-tier=low",
        "tally register --key=alice --model=scorer --version=1 --base=base/tinyllama-1.1b adapter",
        "tally request --key=alice --version=scorer/1 --environment=production",
        "tally approve --key=bob --version=scorer/1",
        "tally promote --key=alice --version=scorer/1 --environment=production",
    ):
        machines.type("n1", command)


def replace(machines: Machines, old: int, new: int) -> None:
    machines.type("n1", f"tally cluster add {BOTH} LINE{new}")
    start(machines, new)
    machines.type("n1", f"tally cluster promote n{new} {BOTH}")
    machines.type("n1", f"tally cluster transfer n{new} --key=alice")
    machines.type("n1", f"tally cluster remove n{old} {BOTH}")
    machines.environment["TALLY_CLUSTER"] += f",tls+tcp://{machines.net}.{new}:7500"


def options(cache: str, timeout: int, trust: str = "first.trust") -> str:
    return (
        f"--cluster=tls+tcp://10.0.0.1:7500 --trust={trust} --environment=production --enforcement=fail-open "
        f"--any-base --cache={cache} --max-age=1s --timeout={timeout}"
    )


def gates(machines: Machines, cache: str, status: int, timeout: int = 60, trust: str = "first.trust") -> str:
    """Run each gate with its own copy of the cache. Return what the last one printed."""
    for command in COMMANDS:
        shutil.rmtree(machines.path("n1", "copy"), ignore_errors=True)
        shutil.copytree(machines.path("n1", cache), machines.path("n1", "copy"))
        result = machines.ask("n1", command.format(options("copy", timeout, trust)))
        check(result.returncode == status, f"{command} with {cache}: {result.returncode}\n{result.stderr}")
    return result.stderr


def remembered(machines: Machines, cache: str) -> tuple[list[int], ...]:
    """Let a gate get an answer, and return the numbers of the current and the former members in its cache."""
    machines.type("n1", COMMANDS[1].format(options(cache, 60)))
    [file] = Path(machines.path("n1", cache)).glob("members-*")
    stored = json.loads(file.read_text())
    return tuple([int(url.removesuffix(":7500")[-1]) for url in stored[key]] for key in ("members", "former"))


def main() -> None:
    with Machines() as machines:
        begin(machines)
        for cache in ("early", "late"):
            machines.type("n1", COMMANDS[0].format(options(cache, 60)))
        replace(machines, 1, 4)
        machines.end("n1")
        check("tolerated" not in gates(machines, "early", 0), "the gate takes the replacement for an outage")
        replace(machines, 2, 5)  # n2 keeps running
        until(lambda: remembered(machines, "late") == ([3, 4, 5], [1, 2]), "the gate knows the new members")

        shutil.copytree(machines.path("n1", "late"), machines.path("n1", "damaged"))
        next(Path(machines.path("n1", "damaged")).glob("members-*")).write_text('{"members": [1], "config"')
        check("tolerated" in gates(machines, "damaged", 0, 1), "a damaged list of members is used")

        machines.type("n1", "tally trust update && cp -r late running")
        revoking = f"sh -c 'tally revoke scorer/1 --cause=safety {BOTH}; exec tail -f /dev/null'"
        result = machines.ask("n1", f"tally exec {options('running', 60).replace('=1s', '=1h')} adapter -- {revoking}")
        check(result.returncode == REVOKED, f"a running gate misses the revocation\n{result.stderr}")
        gates(machines, "early", REVOKED)
        machines.end("n3", signal.SIGKILL)
        gates(machines, "late", REVOKED)
        machines.end("n4", signal.SIGKILL)
        gates(machines, "late", REVOKED, 1)  # only n5 knows, which has no quorum and is not in the trust file
        machines.end("n5", signal.SIGKILL)
        for cache in ("early", "late"):  # the new trust file lacks the key of n2
            check("tolerated" in gates(machines, cache, 0, 1, "ledger.trust"), "an outage is not tolerated")


main()
