#!/usr/bin/env python3
"""Goal: the console's search and `tally log --actor` find exactly what a plain scan of the log finds, and `tally list`
gives true totals at a terminal. Method: a seeded history, followed by more records than one request may examine."""

import json
import os
import random
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.tile_server import free_address
from support import SOURCE, Cluster, at_terminal, check, digest, good, model, oversized, run, until

ADDRESS = free_address()
URL = f"http://{ADDRESS}/"
SEED = int(os.environ.get("SEED", "1"))
PEOPLE = ["ada", "adam", "bo", "author"]
SHOWN = {"principal/bo": "Örjan Example", "principal/ada": "Ada Example", "principal/adam": "İlker Νίκος"}
MODELS = ["scorer", "scorer-eu", "monthly"]
FILLER = 4200  # records; a search for a word examines 4,000 in one request
DENIED = 16
INTRODUCING = (".registered", "model.created", "incident.opened")

draw = random.Random(SEED)
cosigners = {}  # of each record that has one


def record(line, *more, who="ada", cosigner=None):
    """Record an event, which the ledger may deny."""
    words = [*line.split(), *more, f"--key=keys/{who}", *([f"--with=keys/{cosigner}"] if cosigner else [])]
    done = run("tally", *words, "--ack=committed", "--record-denial", "--json")
    check(done.status in (0, DENIED), f"{words}: {done.text}")
    if cosigner:
        cosigners[done.json()["index"]] = f"principal/{cosigner}"


def register(version, who="ada"):
    Path("m/model.onnx").write_text(version)
    record(f"register {version} --base=scorer --kind=full --any-files m", who=who)


def generate(cluster):
    Path("m").mkdir()
    record("environment register --environment=production --kind=production", cosigner="bo")
    record(f"base register --base=scorer {digest('base')}")
    record("principal register --principal=adelheid --kind=human", cosigner="adam")
    for principal, name in SHOWN.items():
        record(f"principal name --principal={principal}", f"--name={name}")
    for name in MODELS:
        record(f"model create --model={name} --owner=ada --risk-tier=low", f"--name=Über {name.title()}")
    for version in "scorer/spring", "scorer/spring-2", "monthly/6", "monthly/60":
        register(version)
    for n in range(40):
        who, other = draw.sample(PEOPLE[:3], 2)
        kind = draw.randrange(5)
        if kind == 0:
            record(f"dataset register --dataset=spring-{draw.randrange(6)} {digest(str(n))}", who=who)
        elif kind == 1:
            record(
                f"endpoint register --endpoint=north-{n} --environment=production --kind=online",
                who=who,
                cosigner=other,
            )
        elif kind == 2:
            record(
                f"incident open --incident=2026-{n} --severity=low --kind=discrimination --about=model/monthly", who=who
            )
        else:
            register(f"{draw.choice(MODELS)}/{100 + n}", who)
    check(
        cluster.append("bo", oversized(model("scorer")), "--record-denial").status == DENIED, "no record is truncated"
    )
    with cluster.steady(64) as answers:
        until(lambda: answers.read_bytes().count(b"\n") > FILLER, "the log is long")
    cluster.wait()


def ask(route, **query):
    with urllib.request.urlopen(f"{URL}api/{route}?{urllib.parse.urlencode(query)}") as response:
        return json.load(response)


def pages(route, key, **query):
    """Yield the items of each page."""
    while query.get("to") != 0:
        page = ask(route, **query)
        query["to"] = page["next"]
        yield page[key]


def event_of(item):
    return item.get("event", {}).get("event", {})


def is_denied(item):
    return "event" in item and item["event"]["decision"]["verdict"] != "VERDICT_ALLOW"


def matches(line, item, query):
    """The definition of a search."""
    event, text = event_of(item), query.get("text", "").lower()
    version = '"model/{}/version/{}"'.format(*text.replace(" ", "/").partition("/")[::2])
    person = "principal/" + query.get("person", "")
    return (
        (text in line.lower() or version in line)
        and ("person" not in query or person in (event.get("actor"), cosigners.get(item["index"])))
        and ("subject" not in query or (event.get("subject", "") + "/").startswith(query["subject"] + "/"))
        and ("type" not in query or item.get("event", {}).get("type") == query["type"])
        and {None: True, "events": bool(event), "denied": is_denied(item)}[query.get("only")]
    )


def test_records(log):
    line, item = draw.choice([entry for entry in log[1:60] if "event" in entry[1]])
    short = next(item["index"] for _, item in log if event_of(item).get("actor") == "principal/author") + 5
    start = draw.randrange(len(line) - 20)
    texts = ["scorer/spring", "monthly/6", "Monthly 6", "über", "SCORER-EU", "principal/ad", "no/such", digest("base")]
    texts += [item["event"]["event_hash"], item["leaf_hash"], item["leaf_hash"][:12], line[start : start + 20]]
    queries = [{"text": text} for text in texts] + [{"person": who} for who in [*PEOPLE[:3], "adelheid", "nobody"]]
    queries += [{"only": "denied"}, {"only": "events", "to": 30}, {"text": "_", "to": 30}]
    for _ in range(8):
        choices = {"text": draw.choice(texts[:6]), "person": draw.choice(PEOPLE[:3]), "type": "version.registered"}
        choices["subject"] = draw.choice(["model/scorer", "model/monthly", "endpoint"])
        queries.append(dict(draw.sample(sorted(choices.items()), 2)))
    for query in queries[1:]:
        if draw.randrange(5) > 0:  # reading the filler for every query would be slow
            query.setdefault("to", short)
    for query in queries:
        found = [one for page in pages("search", "records", limit=draw.choice([7, 50]), **query) for one in page]
        expected = [item for line, item in log[: query.get("to")] if matches(line, item, query)]
        check([one["record"] for one in found] == expected[::-1], f"seed {SEED}: {query} finds other records")
        for one in found if "person" in query else []:
            is_actor = event_of(one["record"])["actor"] == "principal/" + query["person"]
            check(one.get("cosigned", False) != is_actor, f"seed {SEED}: {query} mistakes who acted in {one}")
    first = ask("search", text="spring")
    check(first["records"] == [] and first["next"] > 0, "one request examines the whole log")
    for query in {"text": "x" * 513}, {"only": "x"}, {"type": "x"}, {"subject": "//"}, {"person": "A B"}, {"limit": 0}:
        try:
            check(False, f"{query} has the answer {ask('search', **query)}")
        except urllib.error.HTTPError as error:
            check(error.code == 400, f"{query}: {error.code}")


def test_names(log):
    names = {f"principal/{who}": [] for who in PEOPLE}
    for _, item in log:
        kind = item.get("event", {}).get("type", "")
        if kind.endswith(INTRODUCING) and not is_denied(item):
            names[event_of(item)["subject"]] = [event_of(item)[kind.replace(".", "_")].get("name", "")]

    def short(subject):
        return subject.split("/", 1)[1].replace("/version/", "/")

    texts = [
        "scorer",
        "scorer/spring",
        "monthly/6",
        "rer/spr",
        "ada",
        "ÖRJAN example",
        "example",
        "über m",
        "2026-",
        "zzz",
    ]
    for text in texts + [short(subject) for subject in draw.sample(sorted(names), 5)] + ["base/scorer"]:
        found = [
            one
            for more in ({}, {"versions": 1})
            for page in pages("search-names", "names", text=text, **more)
            for one in page
        ]
        spellings = {
            subject: [one.lower() for one in (subject, short(subject), SHOWN.get(subject, ""))] for subject in names
        }
        exact = {subject for subject in names if text.lower() in spellings[subject]}
        partial = {
            subject
            for subject in names
            if any(text.lower() in one.lower() for one in spellings[subject] + names[subject])
        }
        check(sorted(one["subject"] for one in found) == sorted(partial), f"seed {SEED}: '{text}' finds other names")
        check(
            [one["exact"] for one in found] == [i < len(exact) for i in range(len(found))],
            f"'{text}': exact names are not first",
        )
        check({one["subject"] for one in found[: len(exact)]} == exact, f"seed {SEED}: '{text}' has other exact names")


def test_actor(log):
    for who in [*PEOPLE, *PEOPLE[:3]]:
        choices = {
            "subject": "model",
            "type": "version.registered",
            "from": draw.randrange(40),
            "to": 50,
            "limit": draw.choice([1, 3, 600]),
        }
        options = dict(draw.sample(sorted(choices.items()), draw.randrange(4)))
        selection = {key: options[key] for key in ("subject", "type") if key in options}
        expected = [
            line
            for line, item in log[options.get("from") : options.get("to")]
            if event_of(item).get("actor") == f"principal/{who}" and matches(line, item, selection)
        ][: options.get("limit")]
        words = [
            "tally",
            "log",
            f"--actor={draw.choice(['', 'principal/'])}{who}",
            *(f"--{key}={value}" for key, value in options.items()),
        ]
        check(good(*words, "--json").out.splitlines() == expected, f"seed {SEED}: {words} lists other records")
        listed = [int(line.split()[0]) for line in good(*words).out.splitlines()]
        check(listed == [json.loads(line)["index"] for line in expected], f"seed {SEED}: {words} prints other records")
    unknown = run("tally", "log", "--actor=nobody")
    check(unknown.status == 7 and "principal/nobody is not registered" in unknown.err, unknown.text)
    check(run("tally", "log", "--actor=A B").status == 1, "an invalid name is accepted")
    check(
        run("tally", "log", "--actor=ada", "--complete", "--subject=model/scorer").status == 1,
        "a selection is complete",
    )
    words = ["tally", "log", "--actor=bo", "--follow", "--limit=1", f"--from={len(log)}"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as follower:
        try:
            for who in "ada", "bo":
                record(f"dataset register --dataset=of-{who} {digest(who)}", who=who)
            check("dataset/of-bo" in follower.communicate(timeout=60)[0], "--follow lists another actor")
        finally:
            follower.kill()


def on_screen(*words):
    """Return the lines of a command whose output is a terminal, without their alignment."""
    return [" ".join(line.split()) for line in at_terminal("tally", *words).out.splitlines()]


def test_lists():
    """The row of a version that must stop would be the last in a pipe."""
    for n in range(21):
        record(f"model create --model=a{n} --owner=ada --risk-tier=low")
    Path("m/model.onnx").write_text("scorer/spring")
    record("endpoint register --endpoint=south --environment=production --kind=online")
    record("observe --endpoint=south --method=files --root=m")
    piped = good("tally", "list").out.splitlines()
    count = len(piped) - 1
    lines = on_screen("list")
    check(lines[:2] == [f"total {count} models", "1 with a serving version that must stop"], lines)
    rows = [line for line in lines if " active " in line]
    check(len(rows) == 20 and rows[0].startswith("scorer ") and f"not shown {count - 20} models" in lines, lines)
    check({" ".join(row.split()) for row in piped} <= set(on_screen("list", "--all")), "--all omits a row")
    lines = on_screen("list", "scorer")
    check(lines[1] == "1 serving that must stop" and lines[6].startswith("scorer/spring "), lines)
    check("later records may match" in on_screen("log", "--limit=2")[-1], "a selection does not say so")


def test_pages(browser, log):
    def search(text, *shown, within="main"):
        browser.load(f"{URL}#/search/{urllib.parse.quote(text, safe='')}")
        browser.shows(*shown, within=within)

    browser.load(URL)
    browser.click("#use-local")
    browser.wait("localStorage.getItem('tally.trust')")
    search("scorer/spring", "Exact match", "scorer spring-2", "Version registered")
    browser.wait("document.querySelector('#names tbody tr:first-child .mark.proven')")
    check(
        browser.ask("document.querySelector('#names tbody a').textContent") == "scorer spring",
        "the exact name is not first",
    )
    search("Örjan Example", "What Örjan Example (bo) did", "Data set registered")
    search("İLKER ΝΊΚΟΣ", "Exact match", "What İlker Νίκος (adam) did")
    item = next(item for _, item in log if item.get("event", {}).get("type") == "model.created")
    search(str(item["index"]), f"Record {item['index']}", "Model created")
    search(item["event"]["event_hash"], f"Record {item['index']}", "Model created")
    check("Not registered" not in browser.ask("document.body.innerText"), "an event's hash is taken for an artifact's")
    search(digest("nothing"), "Not registered")
    search("99999999", "No record matches.")
    search("no/such", "No name matches.", "No record matches.")
    browser.load(f"{URL}#/subject/principal%2Fbo")
    browser.shows("Show earlier records", within="#actions")
    browser.load(f"{URL}#/ledger/all/person=bo/text=environment.registered")
    browser.shows("Environment registered", "Cosigned by this person")
    with browser.spoilt("api/search-names", lambda body: body.replace(b"principal/ada", b"principal/bo")):
        search("scorer/spring", "verification failed")


def main():
    people = " ".join(f"{name}:admin+approver+author+deployer+evaluator" for name in PEOPLE)
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", f"--people={people}"]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        generate(cluster)
        log = [(line, json.loads(line)) for line in cluster.ledger()]
        with console(ADDRESS, URL, "--documents=documents"):
            test_records(log)
            test_names(log)
            test_actor(log)
            test_lists()
            if has_chromium():
                with Browser() as browser:
                    test_pages(browser, log)


main()
