#!/usr/bin/env python3
"""Goal: browsers follow recoveries and replacements, and still raise the alarm after a fork or a rollback. Method:
Node.js runs the console's modules as several browsers, which visit a ledger of one node at different times. Chromium,
if it is installed, shows the notice of a recovery.

test_console_changes.py [PICTURE]: keep a picture of that notice"""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.console_modules import by_modules, modules
from runner.histories import Histories
from runner.tile_server import free_address
from runner.watchers import POLICY, Ledger
from support import SOURCE, Cluster, check, good, model, run, until

ADDRESS = free_address()
URL = f"http://{ADDRESS}/"


def visit(name, **options):
    return json.loads(by_modules("visit.mjs", Path("console").resolve(), URL, name + ".json", json.dumps(options))[0])


def passes(name, **options):
    """Return the number of lost records in each notice."""
    found = visit(name, **options)
    check("notices" in found, f"{name}: {found}")
    return [notice["lost"] for notice in found["notices"]]


def refuses(name, kind, text="", **options):
    found = visit(name, **options)
    check(found.get("error") == kind and text in found["message"], f"{name}: {found}")


def edit_seen(name, copy, change):
    storage = json.loads(Path(name + ".json").read_text())
    storage["tally.seen"] = json.dumps(change(json.loads(storage["tally.seen"])))
    Path(copy + ".json").write_text(json.dumps(storage))


def newest_answer():
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(URL + "api/growth", timeout=60) as response:
        return response.read().decode()


def rollback_and_fork(histories, trust):
    histories.copy()
    histories.grow()
    size = histories.grow().size
    passes("witness-of-a-fork")
    histories.run_copy()
    if histories.export().size < size:
        refuses("witness-of-a-fork", "SPLIT_VIEW")
    while histories.grow().size < size:
        pass
    refuses("witness-of-a-fork", "SPLIT_VIEW")
    claim = trust + "# tally-recovery until 1 4000000000000\n"
    refuses("witness-of-a-fork", "SPLIT_VIEW", "did not sign", answers={"api/trust": claim})
    # A visit to another ledger does not erase what the browser saw of this one.
    origin = json.loads(json.loads(Path("witness-of-a-fork.json").read_text())["tally.seen"])["origin"]
    edit_seen("witness-of-a-fork", "two-ledgers", lambda seen: seen | {"origin": "other"})
    passes("two-ledgers")
    check("tally.seen other" in json.loads(Path("two-ledgers.json").read_text()), "the other ledger is forgotten")
    kept = json.loads(Path("witness-of-a-fork.json").read_text())["tally.seen"]
    Path("returned.json").write_text(json.dumps({f"tally.seen {origin}": kept, "tally.seen": '{"origin": "other"}'}))
    refuses("returned", "SPLIT_VIEW")


def rotate_root(cluster):
    good("tally", "keygen", "--name=root2", "--out=root2")
    keys = "--keys=root2.pub", "--threshold=1", "--with=root2", "--key=" + cluster.key("root")
    good("tally", "root", "rotate", "--ledger=demo", *keys)
    for ending in "", ".pub":
        os.replace("root2" + ending, cluster.key("root") + ending)


def recover(histories, snapshot):
    histories.recover(snapshot)
    good("tally", "cluster", "acknowledge", "--ledger=demo", "--key=" + histories.cluster.key("admin"))


def recovery(histories, trust, browser):
    """The root key is rotated, and records are lost. The console keeps its first trust file."""
    passes("early")
    rotate_root(histories.cluster)
    snapshot = histories.grow()
    for _ in range(4):
        lost = histories.grow().size - snapshot.size
    passes("late")
    passes("own-file", trust=trust)
    old_answer = newest_answer()
    for name in "updated", "away":
        shutil.copy("late.json", name + ".json")
    edit_seen("late", "released", lambda seen: {name: seen[name] for name in ("origin", "size", "root", "since")})
    edit_seen("late", "other-roots", lambda seen: seen | {"roots": [{"threshold": 1, "ids": ["00" * 32]}]})
    if browser:
        browser.load(URL)
        browser.wait("document.getElementById('use-local')")
        browser.click("#use-local")
        browser.wait("localStorage['tally.seen']")

    recover(histories, snapshot)
    updated = histories.recovered_trust.read_text()
    check(passes("early") == [0], "a browser that saw no lost record is not told so")
    for name in "late", "own-file", "released", "updated":
        found = passes(name, answers={"api/trust": updated} if name == "updated" else {})
        check(len(found) == 1 and found[0] >= lost, f"{name}: {found}, but at least {lost} records were lost")
    without_history = re.sub(r"(?m)^# tally-(former|recovery) .*\n", "", updated)
    for i, answers in enumerate(({}, {"api/fresh-log": ""}, {"api/trust": without_history})):
        found = visit(f"new-{i}", answers=answers)
        check(len(found["recoveries"]) == 1, f"a complete history does not state the recovery once: {found}")
    check(len(passes("late")) == 1, "the notice disappears or is repeated")
    refuses("other-roots", "SPLIT_VIEW", "did not sign")
    check(len(passes("other-roots", trust=updated)) == 1, "a trust file that the reader chose does not count")
    # The lost members cannot return, and the recovery accounts for no later loss.
    refuses("late", "SPLIT_VIEW", answers={"api/growth": old_answer})
    edit_seen("late", "forked", lambda seen: seen | {"root": "00" * 32})
    refuses("forked", "SPLIT_VIEW")
    return snapshot


def notice(browser):
    browser.look(1200, 700)
    browser.load(URL + "?again")
    browser.shows("This ledger was recovered.", "were lost")
    browser.click("#marks")
    browser.shows("your first visit after the recovery")
    check(not browser.ask("document.getElementById('failure').textContent"), "a recovery raises the alarm")
    if len(sys.argv) > 1:
        browser.picture(sys.argv[1])
    browser.click("#recovery button")
    browser.load(URL)
    browser.click("#marks")
    browser.shows("No record that existed at the start of a visit")
    check(not browser.ask("document.getElementById('recovery').textContent"), "the notice cannot be dismissed")


def review_page(cluster, browser):
    Ledger(cluster).approve("low/1")
    browser.load(URL + "?review#/review/low/1/production")
    browser.shows("complete", "Records may have been lost in the recovery", within="#review-status")


def replacement(cluster, stack):
    """The only node is replaced. Its last checkpoint is genuine, but no longer speaks for the present."""
    admin = "--key=" + cluster.key("admin")
    passes("before-replacement")
    old_answer = newest_answer()
    shutil.copy("before-replacement.json", "remembers.json")
    address = cluster.env["TALLY_NET"].replace(".0/24", ".2")
    line = good("tallyd", "setup", "--name=n2", "--site=other", f"--address={address}").out.strip()
    member = re.search(r"--member=\d+", good("tally", "cluster", "add", admin, line).text)[0]
    with open("n2.log", "w", encoding="utf-8") as log:
        words = ["tallyd", "run", "--config=n2.yaml", member]
        node = stack.enter_context(subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log))
    stack.callback(node.kill)
    good("tally", "cluster", "promote", "n2", admin, "--timeout=60")
    good("tally", "cluster", "remove", "n1", admin, "--timeout=60")
    cluster.local("kill", "--node=n1")
    until(lambda: "notices" in visit("remembers"), "the console reaches the new node")
    check(passes("before-replacement") == [], "a replacement is reported as a recovery")
    storage = json.loads(Path("remembers.json").read_text())
    del storage["tally.seen"]
    Path("remembers.json").write_text(json.dumps(storage))
    refuses("remembers", "STALE", "former members", answers={"api/growth": old_answer})


def main():
    if shutil.which("node") is None:
        print("skipped: there is no Node.js")
        sys.exit(77)
    with contextlib.ExitStack() as stack:
        policy = Path(stack.enter_context(tempfile.TemporaryDirectory()), "policy.yaml")
        policy.write_text(POLICY, encoding="utf-8")
        cluster = stack.enter_context(Cluster(nodes=1, options=[f"--policy={policy}"]))
        os.environ.update(cluster.env)
        os.environ["TALLY_CLUSTER"] += "," + cluster.urls[0].replace(".1:", ".2:")
        os.chdir(cluster.dir)
        modules(Path(cluster.dir))
        check(cluster.append("author", model("first")).status == 0, "append")
        histories = Histories(cluster)
        trust = Path(histories.trust).read_text()
        stack.enter_context(console(ADDRESS, URL))
        browser = stack.enter_context(Browser()) if has_chromium() else None
        rollback_and_fork(histories, trust)
        snapshot = recovery(histories, trust, browser)
        if browser:
            notice(browser)
            review_page(cluster, browser)
        # A second recovery from the same snapshot abandons the first.
        recover(histories, snapshot)
        check(len(passes("late")) == 2, "the second recovery is not reported")
        replacement(cluster, stack)
        check(len(passes("away")) == 1, "a browser that was away is not told of the recovery")
        good("tally", "prove", "--index=0", "--out=genesis.tlog-proof")
        check(run("tally", "verify", "genesis.tlog-proof").status == 0, "tally refuses the receipt")
        folders = Path("console").resolve(), Path(SOURCE, "proto")
        offline = by_modules("verify.mjs", *folders, histories.trust, lines=["genesis.tlog-proof"])
        check(offline == ["OK"], f"the offline verifier says {offline}")


main()
