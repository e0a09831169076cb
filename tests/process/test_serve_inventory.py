#!/usr/bin/env python3
"""Goal: a selection that the server remembers ends with the facts on which it rests.

Method: ask a real server the same filters just before and after each deadline, and before and after a record.
"""

import json
import sys
import tempfile
import urllib.request
from datetime import datetime, timedelta
from pathlib import Path

from support import SOURCE, check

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
    ledger.record("author", "register", "adapter", model="scorer", version="1", base="small")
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
    for query, change, before, after in (
        ("attention=true", end - timedelta(days=45), [], ["scorer"]),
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


def main():
    with tempfile.TemporaryDirectory(prefix="tally-inventory.") as folder:
        ledger = Ledger(Path(folder))
        try:
            ledger.start(ROLES | {"tester": "evaluator"})
            deploy(ledger)
            with ledger.console() as url:
                deadlines_end_a_selection(url)
                a_record_ends_a_selection(url, ledger)
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
