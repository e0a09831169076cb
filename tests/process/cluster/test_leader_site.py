#!/usr/bin/env python3
"""Goal: `tally setup --leader-site` makes that site lead, although the nodes get no file but the genesis.

Method: each node has a folder of its own. The node at the leader site starts after the others have elected a leader, so
it cannot lead by chance. So does a later member at that site."""

import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until

SETUP = "tally setup --open-reading --name=acme --policy=none --people=alice:admin"
SITES = "berlin", "paris", "oslo", "oslo"
INVALID, UNSIGNED, CONFLICT = 1, 25, 13


def refuses(machines, options, status, text, folder="n8"):
    done = machines.ask(folder, f"{SETUP} {options}")
    check(done.returncode == status and text in done.stdout + done.stderr, f"{options}: {done}")


def bad_options(machines):
    machines.type("n5", f"tallyd setup --name=n5 --site={'x' * 53} --address=10.0.4.1")
    refuses(machines, "--leader-site=rome LINE1 LINE3 LINE4", INVALID, "site 'rome'; choose one of berlin, oslo\n")
    refuses(machines, "--leader-site=n1 LINE1", INVALID, "no node is at the site 'n1'")
    refuses(machines, f"--leader-site={'x' * 53} LINE5", INVALID, "more than 52 characters")
    refuses(machines, "--leader-site=berlin --feature-level=5 LINE1", INVALID, "requires feature level 6")
    check(not list(Path(machines.path("n8")).iterdir()), "a refused command has left files")


def signed_elsewhere(machines):
    """The holder of a root key sees the site, and the second run cannot change it."""
    machines.type("n9", "tally keygen --name=holder --out=holder")
    draft = "--root-keys=holder.pub --root-threshold=1 LINE1 LINE2 LINE3"
    refuses(machines, f"--leader-site=oslo {draft}", UNSIGNED, "ledger.draft", "n9")
    check("preferably at oslo" in machines.type("n9", "tally genesis sign --key=holder ledger.draft"), "no site")
    for other in "--leader-site=paris", "":
        refuses(machines, f"{other} {draft}", CONFLICT, "other options", "n9")
    made = json.loads(machines.type("n9", f"{SETUP} --json --leader-site=oslo {draft}"))
    check(made["leader_site"] == "oslo", str(made))


def start(machines, name, options=""):
    if name != "n1":
        machines.type("n1", f"cp ledger.genesis ../{name}")
    machines.type(name, f"tallyd run --config={name}.yaml {options}")


def leader(machines):
    done = machines.ask("n1", "tally cluster status --timeout=1s --json")
    status = json.loads(done.stdout or "{}")
    nodes = status.get("nodes", []) + status.get("other_nodes", [])
    return next((node["name"] for node in nodes if node.get("role") == "leader"), None)


def main():
    with Machines() as machines:
        for number, site in enumerate(SITES, 1):
            machines.type(f"n{number}", f"tallyd setup --name=n{number} --site={site} --address=10.0.{number - 1}.1")
        bad_options(machines)
        signed_elsewhere(machines)
        said = machines.type("n1", f"{SETUP} --leader-site=oslo --verbose LINE1 LINE2 LINE3")
        check("preferably at oslo" in said, "no site")
        for name in "n1", "n2":
            start(machines, name)
        until(lambda: leader(machines), "another site leads")
        start(machines, "n3")
        until(lambda: leader(machines) == "n3", "the leader site leads")

        # If the site overrode n3's own setting, n3 and n4 would have the same priority, and n3 could keep leading.
        machines.end("n3")
        machines.type("n3", "echo 'leader_priority: 60' >>n3.yaml")
        until(lambda: leader(machines), "another site leads again")
        start(machines, "n3")
        machines.type("n1", "tally cluster add LINE4 --key=alice")
        start(machines, "n4", "--member=4")
        until(lambda: leader(machines) == "n3", "n3 leads by its own priority")
        machines.type("n1", "tally cluster promote n4 --key=alice")
        until(lambda: leader(machines) == "n4", "a later member at the leader site leads")


main()
