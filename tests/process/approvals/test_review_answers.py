#!/usr/bin/env python3
"""Goal: a review counts the runs of each suite correctly, and begins with the answer.

Method: a sidecar records seeded runs at a real node. The counts and marks of the pages and of `tally pending` at a
terminal are compared with a plain scan of those runs. One version has so many runs that its pages are abridged.
"""

import json
import os
import random
import re
import secrets
import sys
import tempfile
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.http_api import Client, serve, token
from runner.tile_server import free_address
from support import SOURCE, Cluster, at_terminal, check, digest, good

ROLES = "admin+approver+author+deployer+evaluator"
RULE = """
  - {id: 3000, require: accurate, events: [stage.transitioned], environments: [production],
     clauses: [{evidence: {kind: quality, suite: nightly, metrics: [{name: auc, at_least: 0.8}]}}]}
"""
LANES, SCREEN = 32, 24
SIZES = {"long": {"nightly": 700, "smoke": 330}, "short": {"nightly": 40, "smoke": 4}}


def by(people, line):
    first, *others = (Path("keys", name) for name in people.split("+"))
    return good("tally", *line.split(), f"--key={first}", *(f"--with={key}" for key in others), "--ack=committed").out


def on_screen(line):
    """Return the lines that a command prints to a terminal of 80 columns."""
    result = at_terminal("tally", *line.split(), size=(SCREEN, 80), stderr=None)
    check(result.status == 0, line)
    return result.out.splitlines()


def first_screen(lines):
    rows = [line[at : at + 80] for line in lines for at in range(0, len(line) or 1, 80)]
    return "".join(rows[:SCREEN])


def generate(draw, suite, count):
    """Return runs as (suite, result, auc). Only the suite with a limit has values, and its last run passes."""
    runs = []
    for _ in range(count - 2):
        result = draw.choices(["passed", "failed", "inconclusive"], [95, 3, 2])[0]
        value = draw.choices(["0.91", "0.8", "0.79", None], [80, 16, 2, 2])[0]
        runs.append((suite, result, value if suite == "nightly" else None))
    return [(suite, "failed", None), *runs, (suite, "passed", "0.9" if suite == "nightly" else None)]


def misses_in(runs):
    return sum(result == "failed" or (value is not None and float(value) < 0.8) for _, result, value in runs)


def is_recorded(client, options):
    """A pass is denied as late if the failure of another lane overtakes it."""
    path, event_id = "/v1/commands/evaluate", uuid.UUID(f"{int(time.time() * 1000):012x}70008000{secrets.token_hex(6)}")
    client.send("POST", path, {"event_id": str(event_id), "skip_effects": True, "options": options})
    response = client.receive("POST", path)
    rules = [rule["name"] for rule in response.json().get("failed_rules", [])]
    check(response.status == 200 or rules == ["late_event"], f"{options}: {response!r:.900}")
    return response.status == 200


def record(client, model, runs):
    for suite, result, value in runs:
        options = {"version": f"{model}/1", "category": "quality", "suite": suite, "tests": digest("tests")}
        options |= {"result": result} | ({"metrics": f"auc={value}"} if value else {})
        while not is_recorded(client, options):
            pass


def set_up():
    """Return the runs of each suite of each model."""
    draw = random.Random(int(os.environ.get("TALLY_SEED", "110")))
    history = {
        model: {suite: generate(draw, suite, count) for suite, count in sizes.items()} for model, sizes in SIZES.items()
    }
    by("ada+bo", "environment register --environment=production --kind=production")
    by("ada", f"base register --base=tinyllama {digest('base')}")
    for seed, model in enumerate(history):
        good(f"{SOURCE}/cluster/sample-adapter", model, seed)
        by("ada", f"model create --model={model} --owner=ada --risk-tier=low")
        by("ada", f"register {model}/1 --base=tinyllama {model}")
    bearer = token("nightly", "full")
    with serve("--tokens=tokens", "--key=keys/cem", "--state=state") as address, ThreadPoolExecutor(LANES) as pool:
        clients = [Client(address, bearer) for _ in range(LANES)]
        for model, suites in history.items():
            middle = [run for runs in suites.values() for run in runs[1:-1]]
            draw.shuffle(middle)
            record(clients[0], model, [runs[0] for runs in suites.values()])
            list(pool.map(record, clients, [model] * LANES, [middle[lane::LANES] for lane in range(LANES)]))
            record(clients[0], model, [runs[-1] for runs in suites.values()])
            by("ada", f"request {model}/1 --environment=production")
    return history


def test_terminal(history):
    """The first screen has the counts, every warning and the scores. A pipe and --full have every line."""
    listed = "\n".join(on_screen("pending"))
    check(listed.startswith("pending    2 requests: 2 with warnings or stops"), listed)
    for model, suites in history.items():
        lines = on_screen(f"pending {model}/1")
        screen, piped = first_screen(lines), good("tally", "pending", f"{model}/1").out
        [request] = good("tally", "pending", f"{model}/1", "--json").json()["requests"]
        entry = listed.split(f"request    {model}/1")[1].split("\nrequest")[0]
        for warning in request["warnings"]:
            check(warning["type"] in screen and warning["type"] in entry, f"{warning}\n{screen}\n{entry}")
        for suite, runs in suites.items():
            counts = f"quality {suite}: {len(runs)} runs, {misses_in(runs)} miss"
            check(counts in screen, f"{counts}\n{screen}")
            check(counts in piped or f"quality {suite}: at least " in piped, piped)
        check("needs 1 more approval" in screen and "at least 0.8: met" in screen, screen)

        text = "\n".join(lines)
        check("lora_A" not in text and '": null' not in text and "3 settings that are null" in text, text)
        check('"lora_alpha": 32' in text and "--verbose" in text, text)
        check(piped.index("at least 0.8: met") < piped.index('"revision": null'), piped)
        full = on_screen(f"pending {model}/1 --full")
        check(sum(line.startswith("  run ") for line in full) == piped.count("\n  run ") > 0, full)


def check_page(browser, suites):
    browser.shows("Quality suite nightly", within="#other-results")
    shown = browser.ask("""[...document.querySelectorAll('#other-results .suite')].map((one) => ({
        heading: one.querySelector('h3').innerText,
        marks: one.querySelectorAll('.chart .breach').length,
        limits: one.querySelectorAll('.chart > svg > .limit-line').length}))""")
    check(len(shown) == len(suites), shown)
    for suite, runs in suites.items():
        [one] = [one for one in shown if f"suite {suite}:" in one["heading"]]
        counts = re.search(r": (\d+) runs, (\d+) failed", one["heading"])
        check(counts and tuple(map(int, counts.groups())) == (len(runs), misses_in(runs)), f"{one}, {misses_in(runs)}")
        check((one["marks"], one["limits"]) == (misses_in(runs), int(suite == "nightly")), one)


def test_pages(history):
    """Both pages count and mark every run, and the table behind the chart has them all."""
    address = free_address()
    with Browser() as browser, console(address, f"http://{address}/"):
        browser.load(f"http://{address}/#/review/long/1/production")
        browser.click("#use-local")
        browser.ask("location.hash = '#/review/fed/1/production'")
        browser.shows("tickets", "is in quarantine", within="#review-answer")
        for model, suites in history.items():
            browser.ask(f"location.hash = '#/review/{model}/1/production'")
            browser.shows(f"{model} 1 for production", within="h1")
            browser.shows("abridged" if model == "long" else "complete", within="#review-status")
            browser.shows("needs 1 more vote", "Thresholds: 1 met.", within="#review-answer")
            check_page(browser, suites)
            browser.ask(f"location.hash = '#/model/{model}/version/1'")
            browser.shows(f"{len(suites['nightly'])} runs", within="#tests")
            browser.shows("evaluated version 1 for quality", within="#history")
            check_page(browser, suites)
        browser.click(".suite > .fold:last-child > summary")
        browser.shows("Showing 20 of 40.", within=".suite > .fold:last-child")
        browser.click(".suite > .fold:last-child .stepwise button")
        browser.wait("document.querySelectorAll('.suite > .fold:last-child tbody tr').length === 40")

        def endless(body):
            """Return pages that never end, and that have no runs before the first one's."""
            page = json.loads(body)
            first.append(page["next"])
            return json.dumps({"records": page["records"] if len(first) == 1 else [], "next": first[0]}).encode()

        first = []
        with browser.spoilt("type=evaluation.recorded&limit=200", endless):
            browser.ask("location.hash = '#/review/long/1/production'")
            browser.shows("nightly: the newest ", "selected older runs", within="#other-results")


def test_stops():
    """The first screen, and the entry in a list, name what stops a version or its input."""
    by("ada", f"dataset register --dataset=tickets {digest('tickets')}")
    for seed, (model, inputs) in enumerate({"own": "", "fed": "--trained-on=tickets"}.items(), start=10):
        good(f"{SOURCE}/cluster/sample-adapter", model, seed)
        by("ada", f"model create --model={model} --owner=ada --risk-tier=low")
        by("ada", f"register {model}/1 --base=tinyllama {inputs} {model}")
        by("ada", f"request {model}/1 --environment=production")
    check("; no stop, " in first_screen(on_screen("pending own/1")), "a version without a finding has a stop")
    by("bo", "quarantine own/1 --cause=safety")
    by("bo", "dataset quarantine --dataset=tickets --cause=safety")
    listed = "\n".join(on_screen("pending"))
    check(listed.startswith("pending    4 requests: 4 with warnings or stops"), listed)
    for model in "own", "fed":
        page = "\n".join(on_screen(f"pending {model}/1")).split("\ndetails")[0]
        check("; stopped, " in page and "\n  tier     low" in page, page)
        for text in page, listed.split(f"request    {model}/1")[1].split("\nrequest")[0]:
            check(len(re.findall(r"\n  stop .* in quarantine", text)) == 1, text)


def main():
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(Path(SOURCE, "tools/policies/small.yaml").read_text() + RULE)
        policy.flush()
        with Cluster(nodes=1, options=[f"--policy={policy.name}", f"--people={people}"]) as cluster:
            os.chdir(cluster.dir)
            Path("documents").mkdir()
            os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
            history = set_up()
            test_terminal(history)
            test_stops()
            if has_chromium():
                cluster.wait()
                test_pages(history)


main()
