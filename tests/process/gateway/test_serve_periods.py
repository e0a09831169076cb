#!/usr/bin/env python3
"""Goal: the API lists the same service periods as the report, with every filter and page size.

Method: a real server and one history, in which two versions have the same artifact and a rollback restores it.
Aliases, observations and a quarantine follow, and each report is then also read at a terminal.
"""

import json
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, SOURCE, at_terminal, check

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger
from demo_ledger.ledger import policy

Period = dict[str, Any]
ROLES = {"admin": "admin", "admin2": "admin", "author": "author", "officer": "approver", "deployer": "deployer"}
FOLDERS = {"m/1": "first", "m/2": "second", "twin/1": "first"}


def register(ledger: Ledger) -> None:
    ledger.record("admin admin2", "policy publish", policy="demo", file=ledger.write("policy.yaml", policy()))
    for name in "production", "staging":
        ledger.record("admin admin2", "environment register", environment=name, kind=name)
    for name in "north", "south":
        ledger.record("admin", "endpoint register", endpoint=name, environment="production", kind="online")
    ledger.record("author", "base register", ledger.write("base/x", "base").parent, base="small", licence="mit")
    for name in "m", "twin":
        ledger.record("author", "model create", model=name, owner="author", risk_tier="low")
    for folder in "first", "second":
        ledger.run(SOURCE + "/cluster/sample-adapter", ledger.folder / folder)
        ledger.write(f"{folder}/README.md", folder)
    suite = {"category": "quality", "suite": "holdout", "tests": ledger.write("tests", "tests")}
    for version, folder in FOLDERS.items():
        model, name = version.split("/")
        ledger.record("author", "register", folder, model=model, version=name, base="small")
        report = ledger.write("report", version)
        ledger.record("tester", "evaluate", version=version, result="passed", report=report, **suite)
        ledger.record("author", "request", version=version, environment="production")
        ledger.record("officer", "approve", version=version)
        ledger.record("deployer", "promote", version=version, environment="production")


def deploy(ledger: Ledger) -> None:
    for version, endpoint in ("twin/1", "south"), ("m/1", "north"), ("m/2", "north"):
        ledger.record("deployer", "deploy start", endpoint=endpoint, version=version)
        ledger.record("deployer", "deploy activate", endpoint=endpoint, root=FOLDERS[version])
    ledger.record("deployer", "deploy rollback", endpoint="north", cause="health")
    ledger.record("deployer", "deploy retire", endpoint="north")
    ledger.publish()


def listed(url: str, query: str) -> list[Period]:
    """Returns the items of all pages, oldest first."""
    items: list[Period] = []
    cursor = ""
    while True:
        with urllib.request.urlopen(f"{url}v1/service-periods?{query}{cursor}", timeout=60) as response:
            page = json.load(response)
        items += page["items"]
        if page["next"] is None:
            return items[::-1]
        cursor = f"&cursor={page['next']}"


def status_of(url: str, query: str) -> int:
    try:
        listed(url, query)
    except urllib.error.HTTPError as error:
        return error.code
    return 200


def periods_say_why_they_ended(periods: list[Period]) -> None:
    found = [(period["version"], period["began"], period["why"]) for period in periods]
    expected = [
        ("model/twin/version/1", "activated", None),
        ("model/m/version/1", "activated", "replaced by m/2"),
        ("model/m/version/2", "activated", "rolled back to m/1 with the cause health"),
        ("model/m/version/1", "restored", "taken out of service"),
    ]
    check(found == expected, found)


def filters_select_periods(url: str, periods: list[Period]) -> None:
    rollback = periods[3]["from"]
    for query, positions in {
        "environment=production": [0, 1, 2, 3],
        "environment=staging": [],
        "model=m": [1, 2, 3],
        "model=twin": [0],
        "version=m/1": [1, 3],
        "endpoint=south": [0],
        f"to={rollback}": [0, 1, 2],
        f"from={rollback}": [0, 3],
        f"from={periods[2]['from']}&endpoint=north": [2, 3],
        "from=+1d": [0],
        "to=2000-01-01": [],
    }.items():
        for limit in 1, 100:
            found = listed(url, f"{query}&limit={limit}")
            check(found == [periods[position] for position in positions], f"{query}: {found}")
    for query in "model=none", "version=m/9", "endpoint=none", "environment=none":
        check(status_of(url, query) == 404, query)
    for query in "from=soon", "from=-1d&to=-2d", "model=twin&version=m/1":
        check(status_of(url, query) == 400, query)


def the_report_agrees(ledger: Ledger, periods: list[Period]) -> None:
    rows = json.loads(ledger.tally("report live", "--periods", "--json", from_log=ledger.env["TALLY_CLUSTER"]))["rows"]
    for row, period in zip(rows, periods, strict=True):
        keys = period.keys() - {"began", "version_inferred"}
        expected = {key: "" if period[key] is None else period[key] for key in keys}
        check({key: row[key] for key in keys} == expected, (row, period))


def a_node_alone_admits_an_inference(ledger: Ledger) -> None:
    shown = json.loads(ledger.tally("show", "m/1", "--json"))["service_periods"]
    check([period["version_inferred"] for period in shown] == [True, False], shown)


def the_log_names_the_versions(ledger: Ledger, periods: list[Period]) -> None:
    late = f"--from={periods[2]['from_index']}"
    for options in ["--subject=endpoint/north"], ["--subject=endpoint/north", late], ["--type=deployment.activated"]:
        text = ledger.tally("log", *options)
        check("allowed; m/2 went live and replaced m/1" in text, text)
    text = ledger.tally("log", type="deployment.rolled_back")
    check("m/2 was taken out of service with the cause health, and the artifact of m/1 was restored" in text, text)


def serve_without_deployments(ledger: Ledger) -> None:
    for version in "m/1", "m/2":
        ledger.record("deployer", "alias set", model="m", alias="best", version=version, environment="production")
    for replica in "one", "two":
        ledger.record("deployer", "observe", endpoint="north", root="second", method="files", replica=replica)
    ledger.record("officer", "quarantine", version="m/2", cause="safety")
    ledger.publish()


def get(url: str) -> Any:
    with urllib.request.urlopen(url, timeout=60) as response:
        return json.load(response)


def undeployed(url: str, query: str) -> list[Period]:
    """Returns the periods of aliases and observations, oldest first. Each is read in a page of its own."""
    items: list[Period] = []
    before = ""
    while True:
        page = get(f"{url}v1/service-periods?{query}&limit=1{before}")
        items += page["undeployed_periods"]
        if page["undeployed_next"] is None:
            return items[::-1]
        before = f"&undeployed_before={page['undeployed_next']}"


def undeployed_periods_are_a_list_of_their_own(url: str, ledger: Ledger, deployed: list[Period]) -> None:
    now = listed(url, "limit=1")
    check(now[0]["not_observed_ms"] > deployed[0]["not_observed_ms"], "a live period lasts until the newest record")
    now[0]["not_observed_ms"] = deployed[0]["not_observed_ms"]
    check(now == deployed, "the released list has changed")
    periods = undeployed(url, "environment=production")
    found = [(each["undeployed"], each["version"][-1], each["ended"], each["replicas"]) for each in periods]
    check(found == [("alias", "1", "moved", None), ("alias", "2", None, None), ("observed", "2", None, 2)], found)
    for query, positions in {
        "environment=staging": [],
        "model=m": [0, 1, 2],
        "model=twin": [],
        "version=m/2": [1, 2],
        "endpoint=north": [2],
        f"to={periods[1]['from']}": [0],
        f"from={periods[1]['from']}": [1, 2],
    }.items():
        check(undeployed(url, query) == [periods[position] for position in positions], query)
    report = json.loads(ledger.tally("report live", "--periods", "--json", from_log=ledger.env["TALLY_CLUSTER"]))
    for row, period in zip(report["undeployed_periods"], periods, strict=True):
        check({key: row[key] for key in period} == {key: value or "" for key, value in period.items()}, (row, period))


def the_impact_counts_stops(url: str) -> None:
    """All versions have the same weights, so the quarantine also stops twin/1. m/1 does not serve."""
    page = get(url + "v1/impact?subject=base/small&limit=1")
    check(page["stops"] == [{"reason": "quarantined", "versions": 2, "models": 2}], page["stops"])
    check(page["relations"]["input"] == page["total"] == len(FOLDERS), page["relations"])
    page = get(url + "v1/impact?subject=base/small&only=refused")
    check([item["model"] for item in page["items"]] == ["model/twin", "model/m"] and page["total"] == 2, page)


def on_screen(ledger: Ledger, words: list[str]) -> str:
    return at_terminal(BIN + "/tally", *words, stderr=None, cwd=ledger.folder, env=ledger.env).out


def a_terminal_gets_the_answer_first(ledger: Ledger) -> None:
    """The answer counts the rows that a pipe gets, and those rows follow it unchanged."""
    texts = {
        "live --periods": [
            "said no: 3 of 7",
            "quarantined: 3 rows, concerning 2 models",
            "2 alias, 1 observed",
            "Z until the end of the log",
        ],
        "live": ["may not run: 3 of 3", "quarantined: 3 rows"],
        "derived --base=small": [
            "versions that used it: 3",
            "serve but may not run: 2 of 3",
            "quarantined: 2 rows, concerning 2 models",
            "not serving: 1 row",
        ],
        "overdue --max-age=1s": [],
        "bundle m/2": ["1 version.quarantined"],
        "access": [],
        "inventory": [
            "that need attention: 2 of",
            "refused: 2 rows, concerning 2 models",
            "2 serving what may not run",
        ],
        "denied": ["denied events: 0"],
    }
    for kind, expected in texts.items():
        words = ["report", *kind.split(), "--from-log=" + ledger.env["TALLY_CLUSTER"]]
        shown, piped = on_screen(ledger, words), ledger.tally(" ".join(words))
        check(shown.startswith("answer ") and "answer  " not in piped, shown)
        check(all(text in shown for text in expected), shown)
        if not kind.startswith("overdue"):  # its rows depend on the clock
            rows, _, footer = ("\n" + piped).rpartition("\nrows ")
            check(rows in shown and shown.split("\n")[0].split()[-1] == footer.split()[0], f"{shown}\n{piped}")
    shown = on_screen(ledger, ["report", "changes", "--model=twin", "--from-log=" + ledger.env["TALLY_CLUSTER"]])
    check(shown.startswith("RECORD ") and "\nanswer     allowed events: 12\n" in shown, shown)  # it follows a table
    shown, piped = on_screen(ledger, ["show", "m/2"]), ledger.tally("show m/2")
    check(shown.index("\nno ") < shown.index("\n  artifact "), shown)
    check(piped.index("\nno ") > piped.index("\n  artifact "), piped)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="tally-periods.") as folder:
        ledger = Ledger(Path(folder))
        try:
            ledger.start(ROLES | {"tester": "evaluator"})
            register(ledger)
            deploy(ledger)
            with ledger.console() as url:
                periods = listed(url, "limit=100")
                periods_say_why_they_ended(periods)
                filters_select_periods(url, periods)
            the_report_agrees(ledger, periods)
            a_node_alone_admits_an_inference(ledger)
            the_log_names_the_versions(ledger, periods)
            serve_without_deployments(ledger)
            with ledger.console() as url:
                undeployed_periods_are_a_list_of_their_own(url, ledger, periods)
                the_impact_counts_stops(url)
            a_terminal_gets_the_answer_first(ledger)
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
