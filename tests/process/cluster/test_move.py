#!/usr/bin/env python3
"""Goal: a member stays reachable when its address changes. Method: n2 moves by command, and n1 must dial it without a
restart. Then n2 moves again, and only n1's `peers` has the address, which the new member n3 must learn from n1."""
import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until


def line(machines: Machines, number: int) -> str:
    return machines.type("n1", f"tallyd setup --name=n{number} --site=s --address=10.0.{number - 1}.1").strip()


def start(machines: Machines, name: str, options: str = "") -> None:
    machines.type(name, f"tallyd run --config=../n1/{name}.yaml {options}")


def restart(machines: Machines, name: str, edit: str) -> None:
    machines.end(name)
    machines.type("n1", f"sed -i '{edit}' {name}.yaml")
    start(machines, name)


def reaches_n2(machines: Machines, url: str) -> bool | None:
    """None if the node does not answer."""
    done = machines.ask("n1", f"tally cluster status --json --timeout=1 --cluster={url}")
    if not done.stdout:
        return None
    members = json.loads(done.stdout)["nodes"][0]["members"]
    return any(member["name"] == "n2" and member["reachable"] for member in members)


def main() -> None:
    with Machines() as machines:
        lines = f"{line(machines, 1)} {line(machines, 2)}"
        machines.type("n1", f"tally setup --open-reading --name=acme --policy=none --people=alice:admin {lines}")
        start(machines, "n1")
        start(machines, "n2")
        machines.environment["TALLY_CLUSTER"] = machines.here("tls+tcp://10.0.0.1:7500,tls+tcp://10.0.1.1:7500")
        move = "tally cluster move n2 --address=10.0.5.1 --key=alice --json --timeout=100"
        check("costs the quorum" in machines.ask("n1", move + " --dry-run").stderr, "a dry run does not warn")
        moved = json.loads(machines.type("n1", move + " --no-wait"))
        check(not moved["already"] and moved["costs_quorum"], moved)
        until(lambda: reaches_n2(machines, "tls+tcp://10.0.0.1:7500") is False, "n1 dials the new address")
        restart(machines, "n2", "s/10.0.1.1:/10.0.5.1:/")
        machines.environment["TALLY_CLUSTER"] = machines.here("tls+tcp://10.0.0.1:7500,tls+tcp://10.0.5.1:7500")
        until(lambda: '"already":true' in machines.ask("n1", move).stdout.replace(" ", ""), "the move takes effect")

        restart(machines, "n2", "s/10.0.5.1:/10.0.6.1:/")
        entry = '{name: n2, peer: "tls+tcp://10.0.6.1:7400", client: "tls+tcp://10.0.6.1:7500"}'
        restart(machines, "n1", f"s|^peers: .*|peers: [{entry}]|")
        machines.environment["TALLY_CLUSTER"] = machines.here("tls+tcp://10.0.0.1:7500,tls+tcp://10.0.6.1:7500")
        machines.type("n1", f"tally cluster add {line(machines, 3)} --key=alice --timeout=100")
        start(machines, "n3", "--member=3")
        machines.environment["TALLY_CA"] = machines.path("n1", "new.trust")
        machines.type("n1", "tally trust update --ca=ledger.trust --out=new.trust")
        until(lambda: reaches_n2(machines, "tls+tcp://10.0.2.1:7500"), "n3 reaches n2")


main()
