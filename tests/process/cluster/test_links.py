#!/usr/bin/env python3
"""The status, the membership commands and the metrics know every link, also from a client that reaches one node.
A link is broken by giving a node an address for its peer at which nothing listens."""

import json
import re
import sys
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until

GO, STOP, UNKNOWN = "continue", "stop", "unknown"


def start(machines, number, cannot_dial=()):
    name = f"n{number}"
    if name in machines.nodes:
        machines.end(name)
    peers = [
        {"name": f"n{n}", "peer": f"tls+tcp://{machines.net}.{n}:7401", "client": f"tls+tcp://{machines.net}.{n}:7500"}
        for n in cannot_dial
    ]
    path = Path(machines.path(name, f"{name}.yaml"))
    text = re.sub(r"(?m)^peers: .*$", "peers: " + json.dumps(peers), path.read_text(encoding="utf-8"))
    path.write_text(text, encoding="utf-8")
    machines.type(name, f"tallyd run --config={name}.yaml")


def set_up(machines, sites, listening=(1,)):
    """Only some nodes listen on the client address that the ledger records, so no command can ask the others."""
    for number, site in enumerate(sites, 1):
        name = f"n{number}"
        machines.type(name, f"tallyd setup --name={name} --site={site} --address=10.0.{number - 1}.1")
        path = Path(machines.path(name, f"{name}.yaml"))
        text = path.read_text(encoding="utf-8").replace(":7500", ":7500" if number in listening else ":7501")
        text += f"watch: {machines.net}.{number}:7600\nleader_priority: {100 if number == 1 else 50}\n"
        path.write_text(text, encoding="utf-8")
    lines = " ".join(f"LINE{number}" for number in range(1, len(sites) + 1))
    machines.type("n1", f"tally setup --open-reading --name=acme --policy=none --people=alice:admin {lines}")
    for number in range(2, len(sites) + 1):
        machines.type("n1", f"cp ledger.genesis ../n{number}")
    machines.environment["TALLY_CLUSTER"] = f"tls+tcp://{machines.net}.1:7500"


def events(answer):
    return {loss["site"]: loss["events"] for loss in answer["sites"]["losses"]}


def status(machines, down, wanted):
    """Wait until exactly the links in `down` are down, all others are measured, and the prediction is `wanted`."""

    def is_so():
        answer = json.loads(machines.ask("n1", "tally cluster status --timeout=1s --json").stdout or "null")
        if not answer or not answer["takes_events"]:
            return None
        missing = {"-".join(link["members"]) for link in answer["links"] if link["state"] == "down"}
        measured = all(link["round_trip_us"] for link in answer["links"] if link["state"] != "down")
        return answer if missing == down and measured and events(answer) == wanted else None

    return until(is_so, f"the links {down} are down, and the prediction is {wanted}")


def metrics(machines):
    with urllib.request.urlopen(f"http://{machines.net}.1:7600/metrics", timeout=30) as page:
        return page.read().decode()


def three_sites():
    with Machines() as machines:
        set_up(machines, "abc")
        start(machines, 1)
        start(machines, 2, [3])
        start(machines, 3)
        at_risk = {"a": STOP, "b": GO, "c": GO}
        machines.type("n1", "tally cluster transfer n1 --key=alice")
        answer = status(machines, {"n2-n3"}, at_risk)
        check(not any(node["reachable"] for node in answer["other_nodes"]), "the followers responded")
        check(answer["failures_tolerated"] == 0 and answer["unknown"] == "", answer)
        one_way = "the link between n2 and n3 is down: n2 cannot connect to n3, although n3 connects to n2"

        def report():
            text = machines.ask("n1", "tally cluster status --timeout=1s").stdout
            return text if one_way in text else None

        text = until(report, "n3 has connected to n2")
        for line in (
            "3 of 3 voters are available, but the failure of n1 can stop the ledger",
            "repair the link between n2 and n3",
        ):
            check(line in text, text)
        check(re.search(r"(?m)^n2 +\d+\.\d +- +down$", text), text)
        page = metrics(machines)
        check("tally_node_failure_tolerated 0\n" in page and 'site="a",service="events"} 0\n' in page, page)
        check('tally_network_member_round_trip_seconds{member="n3"} ' in page, page)
        moved = machines.ask("n1", "tally cluster move n1 --address=10.0.7.1 --key=alice --dry-run")
        check("this move costs the quorum" in moved.stderr, moved)
        check("if b is lost (1 voter): events stop" in moved.stdout, moved)

        start(machines, 2)
        check(status(machines, set(), dict.fromkeys("abc", GO))["failures_tolerated"] == 1, "no failure is tolerated")
        until(lambda: "tally_node_failure_tolerated 1\n" in metrics(machines), "the metric recovers")


def a_client_at_a_node_without_the_leader():
    """The link between the leader n1 and n3 is down. The client lists only n3, and may also reach the others."""
    for others_respond in False, True:
        with Machines() as machines:
            set_up(machines, "abc", listening={1, 2, 3} if others_respond else {3})
            start(machines, 1, [3])
            start(machines, 2)
            on_n1 = f"--cluster=tls+tcp://{machines.net}.1:{7500 if others_respond else 7501}"
            machines.type("n1", f"tally cluster transfer n1 --key=alice {on_n1}")
            start(machines, 3, [1])
            machines.environment["TALLY_CLUSTER"] = f"tls+tcp://{machines.net}.3:7500"

            def answer_with_remedy(machines=machines):
                result = machines.ask("n1", "tally cluster status --timeout=1s --json")
                answer = json.loads(result.stdout or "null")
                if answer and "repair the link between n1 and n3" in answer["do"]:
                    return result.returncode, answer
                return None

            code, answer = until(answer_with_remedy, "the status names the missing link as the remedy")
            check(code == 14 and "profile: wan" not in answer["do"], answer)
            if others_respond:
                check("n1 is the leader, but" in answer["why"], answer)
            else:
                check(answer["why"].startswith("unknown: ") and "accept events" in answer["unknown"], answer)


def five_voters_at_three_sites():
    """Without site a, only n3 reaches a majority, and it cannot win if n4 or n5 has a newer log."""
    with Machines() as machines:
        set_up(machines, "aabcc")
        for number in range(1, 6):
            start(machines, number, {4: [5], 5: [4]}.get(number, ()))
        machines.type("n1", "tally cluster transfer n1 --key=alice")
        answer = status(machines, {"n4-n5"}, {"a": UNKNOWN, "b": GO, "c": GO})
        check(answer["failures_tolerated"] == 1, answer)
        check([link["why"] for link in answer["links"] if link["why"]] == ["neither reaches the other"], answer)


three_sites()
a_client_at_a_node_without_the_leader()
five_voters_at_three_sites()
