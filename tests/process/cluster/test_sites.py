#!/usr/bin/env python3
"""Setup, the status, the membership commands and the metrics say which losses of a site the ledger survives.
A node says when its priority for leading has no effect."""

import json
import re
import sys
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until

GO, STOP, UNKNOWN = "continue", "stop", "unknown"


def prepare(machines, number, site):
    option = f"--site={site}" if site else ""
    machines.type(f"n{number}", f"tallyd setup --name=n{number} {option} --address=10.0.{number - 1}.1")
    with Path(machines.path(f"n{number}", f"n{number}.yaml")).open("a", encoding="utf-8") as file:
        file.write(f"watch: {machines.net}.{number}:7600\n")


def start(machines, number, options=""):
    if number > 1:
        machines.type("n1", f"cp ledger.genesis ../n{number}")
    machines.type(f"n{number}", f"tallyd run --config=n{number}.yaml {options}")


def losses(machines, command, folder="n1"):
    sites = json.loads(machines.type(folder, f"tally {command} --json"))["sites"]
    return {loss["site"]: (loss["events"], loss["proofs"]) for loss in sites["losses"]}


def expect(machines, command, wanted):
    found = losses(machines, command)
    check(found == wanted, f"{command}: {found}")


def survived(machines):
    """Return the series of the running nodes that have the value 1."""
    pages = ""
    for name in machines.nodes:
        with urllib.request.urlopen(f"http://{machines.net}.{name[1:]}:7600/metrics", timeout=30) as page:
            pages += page.read().decode()
    return set(re.findall(r'^tally_node_site_loss_survived\{site="(.*)",service="(.*)"\} 1$', pages, re.MULTILINE))


def connected(machines):
    """Return whether each running node reaches all others. A prediction uses the view of whichever node responds."""
    status = json.loads(machines.type("n1", "tally cluster status --timeout=1s --json"))
    nodes = status["nodes"] + status["other_nodes"]
    reached = [{member["name"] for member in node.get("members", ()) if member["reachable"]} for node in nodes]
    return reached.count(set(machines.nodes)) == len(machines.nodes)


def settles(machines, wanted):
    until(lambda: connected(machines), "the nodes are connected")
    until(lambda: losses(machines, "cluster status --timeout=1s") == wanted, f"the status is {wanted}")
    series = {(site, "events") for site, (events, _) in wanted.items() if events == GO}
    series |= {(site, "proofs") for site, (_, proofs) in wanted.items() if proofs == GO}
    until(lambda: survived(machines) == series, f"the metric is 1 for {series}")


def warns_of_an_ignored_priority(level, priority, warnings):
    with Machines() as machines:
        prepare(machines, 1, "berlin")
        with Path(machines.path("n1", "n1.yaml")).open("a", encoding="utf-8") as file:
            file.write(f"leader_priority: {priority}\n")
        machines.type("n1", "tally setup --open-reading --name=acme --policy=none "
                            f"--people=alice:admin --feature-level={level} LINE1")
        start(machines, 1)
        machines.type("n1", "tally cluster status")
        log = Path(machines.path("n1", "log")).read_text(encoding="utf-8")
        check(log.count("priority_ignored") == warnings, log)


def main():
    for level, priority, warnings in (5, 100, 1), (5, 0, 1), (5, 50, 0), (6, 100, 0):
        warns_of_an_ignored_priority(level, priority, warnings)
    setup = "setup --open-reading --name=acme --policy=none --people=alice:admin"
    with Machines() as machines:
        for number, site in enumerate(("berlin", "berlin", "paris", "oslo", None, None), 1):
            prepare(machines, number, site)
        check(machines.ask("n7", "tallyd setup --name=n7 --site=Berlin --address=10.0.6.1").returncode != 0, "Berlin")
        found = losses(machines, f"{setup} LINE1 LINE5 LINE6", "n8")
        check(found == {"berlin": (UNKNOWN, UNKNOWN), None: (UNKNOWN, UNKNOWN)}, f"without sites: {found}")
        text = machines.type("n9", f"tally {setup} LINE1 LINE2 LINE3")
        check("if berlin is lost (2 voters): events stop, proofs stop" in text, text)

        machines.type("n1", f"tally {setup} --stolen-keys=1 LINE1 LINE3 LINE4")
        for number in (1, 3, 4):
            start(machines, number)
        three = dict.fromkeys(("berlin", "paris", "oslo"), (GO, STOP))
        settles(machines, three)
        expect(machines, "cluster add LINE2 --key=alice", three)
        start(machines, 2, "--member=4")
        settles(machines, three)
        four = {"berlin": (STOP, STOP), "paris": (GO, GO), "oslo": (GO, GO)}
        expect(machines, "cluster promote n2 --key=alice --dry-run", four)
        expect(machines, "cluster promote n2 --key=alice", four)
        settles(machines, four)
        text = machines.type("n1", "tally cluster remove n4 --key=alice --dry-run")
        check("if paris is lost (1 voter): events continue, proofs stop" in text and "oslo is" not in text, text)

        without_oslo = {"berlin": (STOP, STOP), "paris": (STOP, STOP), "oslo": (GO, GO)}
        expect(machines, "cluster move n4 --address=10.0.7.1 --key=alice --dry-run", without_oslo)
        machines.end("n4")
        settles(machines, without_oslo)
        expect(machines, "cluster promote n2 --key=alice", without_oslo)


main()
