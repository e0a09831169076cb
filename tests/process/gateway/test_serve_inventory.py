#!/usr/bin/env python3
"""Goal: a selection that the server remembers ends with the facts on which it rests.

Method: ask a real server the same filters just before and after each deadline, and before and after a record.
The notifier and the console must agree with the inventory about overdue monitoring and data classes.
"""

import json
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from support import SOURCE, check, until

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger
from demo_ledger.ledger import policy

ROLES = {"admin": "admin", "admin2": "admin", "author": "author", "officer": "approver", "deployer": "deployer"}
EXPIRY = "  - {id: 9900, require: expiry, events: [stage.transitioned], clauses: [{valid_for: 100d}]}\n"


def deploy(ledger):
    ledger.record("admin admin2", "policy publish", policy="demo", file=ledger.write("policy.yaml", policy() + EXPIRY))
    ledger.record("admin admin2", "environment register", environment="production", kind="production")
    ledger.record("admin", "endpoint register", endpoint="north", environment="production", kind="online")
    ledger.record("author", "base register", ledger.write("base/x", "base").parent, base="small", licence="mit")
    for name in "other", "scorer":
        ledger.record("author", "model create", model=name, owner="author", risk_tier="low")
    ledger.run(SOURCE + "/cluster/sample-adapter", ledger.folder / "adapter")
    data = ledger.write("loans.csv", "1,2")
    ledger.record("author", "dataset register", data, dataset="loans", licence="cc-by-4.0", data_class="personal")
    ledger.record("author", "register", "adapter", model="scorer", version="1", base="small", trained_on="loans")
    suite = {"category": "quality", "suite": "holdout", "tests": ledger.write("tests", "tests")}
    ledger.record("tester", "evaluate", version="scorer/1", result="passed", report=ledger.write("r", "r"), **suite)
    ledger.record("author", "request", version="scorer/1", environment="production")
    ledger.record("officer", "approve", version="scorer/1")
    ledger.record("deployer", "promote", version="scorer/1", environment="production")
    ledger.record("deployer", "deploy start", endpoint="north", version="scorer/1")
    ledger.record("deployer", "deploy activate", endpoint="north", root="adapter")


def ask(url, query):
    """Asks twice, so that the second answer comes from a remembered selection."""
    pages = []
    for _ in range(2):
        with urllib.request.urlopen(f"{url}v1/inventory?{query}", timeout=60) as response:
            page = json.load(response)
        pages.append((page["items"], page["total"]))
    check(pages[0] == pages[1], f"the second answer to {query} differs")
    return pages[0][0]


def listed(url, query):
    return [item["model"].removeprefix("model/") for item in ask(url, query)]


def deadlines_end_a_selection(url):
    use = ask(url, "name=scorer")[0]["uses"][0]
    end, since = datetime.fromisoformat(use["valid_until"]), datetime.fromisoformat(use["since"])
    notice = min(timedelta(days=45), (end - datetime.fromisoformat(use["approved"])) / 4)
    for query, change, before, after in (
        ("attention=true", end - notice, [], ["scorer"]),
        ("attention=true&max_age=7d", since + timedelta(days=7, milliseconds=1), [], ["scorer"]),
        ("serving=refused", end, [], ["scorer"]),
        ("limit=1", end, ["other"], ["scorer"]),
    ):
        for milliseconds in -2, -1, 0, 1, -3:
            at = (change + timedelta(milliseconds=milliseconds)).isoformat(timespec="milliseconds")
            found = listed(url, f"{query}&at={at}")
            check(found == (before if milliseconds < 0 else after), f"{query} at {at}: {found}")
        check(listed(url, query) == before, f"{query} now")


def a_record_ends_a_selection(url, ledger):
    check((listed(url, "incidents=open"), listed(url, "incidents=none")) == ([], ["other", "scorer"]), "no incident")
    ledger.record("officer", "incident open", incident="slow", severity="low", kind="outage", about="model/other")
    check((listed(url, "incidents=open"), listed(url, "incidents=none")) == (["other"], ["scorer"]), "an incident")


def classes_have_their_own_selections(url: str) -> None:
    check((listed(url, "data_class=personal"), listed(url, "data_class=public")) == (["scorer"], []), "the classes")
    with urllib.request.urlopen(url + "v1/datasets/loans", timeout=60) as response:
        check(json.load(response)["data_class"] == "personal", "the class of the data set")


def overdue_monitoring_is_notified_once(url: str, ledger: Ledger) -> None:
    """Each run of the notifier follows a report on an old period, which moves the due time."""
    subjects = {"all": ["endpoint", "model"], "endpoint": ["endpoint/north"], "model": ["model/scorer"]}
    files = [ledger.write(name + ".out", "") for name in subjects]
    targets = [
        {"name": name, "types": ["deadline"], "subjects": wanted, "command": [shutil.which("tee"), "-a", name + ".out"]}
        for name, wanted in subjects.items()
    ]
    settings = {"state": "notify", "monitoring_max_age": "7d", "targets": targets}
    config = ledger.write("notify.yaml", json.dumps(settings))
    command = ["tally", "notify", f"--config={config}", f"--trust={ledger.trust}"]
    dues: list[str] = []
    for end in "-200d", "-100d":
        report = {"endpoint": "north", "root": "adapter", "kind": "quality", "outcome": "within", "report": "r"}
        ledger.record("deployer", "monitor", "--from=-300d", to=end, **report)
        ledger.publish()
        dues.append(ask(url, "name=scorer&attention=true&max_age=7d")[0]["uses"][0]["monitoring_due"])
        with subprocess.Popen(command, cwd=ledger.folder, env=ledger.env, stdout=subprocess.DEVNULL) as process:
            try:
                until(lambda: all(dues[-1] in file.read_text() for file in files), "the messages")
            finally:
                process.terminate()
    for file in files:
        # A stop can repeat the delivery of a message, but with the same text.
        found = [json.loads(line)["data"] for line in dict.fromkeys(file.read_text().splitlines())]
        expected = [("monitoring", "model/scorer/version/1", due) for due in dues]
        check([(data["what"], data["version"], data["due"]) for data in found] == expected, f"{file}: {found}")


def a_renewal_moves_no_due_time(ledger: Ledger) -> None:
    """The artifact is only observed, so its age counts from its first observation."""
    ledger.record("admin", "endpoint register", endpoint="south", environment="production", kind="online")
    seen = {"endpoint": "south", "root": "adapter", "method": "files", "replica": "one", "gate_mode": "enforce"}
    for _ in range(3):
        ledger.record("deployer", "observe", "--add", **seen)
    ledger.publish()
    command = ["tally", "log", "--json", "--subject=endpoint/south", "--type=deployment.observed"]
    records = subprocess.check_output(command, env=ledger.env, text=True).splitlines()
    file = ledger.write("south.out", "")
    target = {"name": "south", "types": ["deadline"], "subjects": ["endpoint/south"]}
    target["command"] = [shutil.which("tee"), "-a", file.name]
    settings = {"state": "south", "monitoring_max_age": "1s", "targets": [target]}
    config = ledger.write("south.yaml", json.dumps(settings))
    command = ["tally", "notify", f"--config={config}", f"--trust={ledger.trust}"]
    with subprocess.Popen(command, cwd=ledger.folder, env=ledger.env, stdout=subprocess.DEVNULL) as process:
        try:
            until(lambda: file.read_text().endswith("\n"), "the message")
        finally:
            process.terminate()
    found = json.loads(file.read_text().splitlines()[0])["data"]
    check(len(records) == 3 and found["index"] == json.loads(records[0])["index"], str(found))


def the_console_shows_both(url: str) -> None:
    pages = {
        "inventory/data_class=personal": ("1 model matches", "Monitoring overdue", "Data class: personal"),
        "review/scorer/1/production": ("The data class of this version is personal", "Class: personal"),
        "subject/dataset%2Floans": ("Stated data class", "Personal"),
    }
    with Browser() as browser:
        browser.load(url)
        browser.click("#use-local")
        for page, texts in pages.items():
            browser.ask(f"location.hash = '#/{page}'")
            browser.shows(*texts, within="main")


def main():
    with tempfile.TemporaryDirectory(prefix="tally-inventory.") as folder:
        ledger = Ledger(Path(folder))
        try:
            ledger.start(ROLES | {"tester": "evaluator"})
            deploy(ledger)
            with ledger.console() as url:
                deadlines_end_a_selection(url)
                a_record_ends_a_selection(url, ledger)
                classes_have_their_own_selections(url)
                overdue_monitoring_is_notified_once(url, ledger)
                if has_chromium():
                    the_console_shows_both(url)
            a_renewal_moves_no_due_time(ledger)
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
