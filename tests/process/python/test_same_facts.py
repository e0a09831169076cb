#!/usr/bin/env python3
"""test_same_facts.py [WAY...]

Goal: every way of registering records the same facts about the same files, and refuses the same folders. If a request
lacks the facts, the caller and the approver are told so.
Method: each way registers the folders of model_folders.py on one node. Its events and stored documents are compared
with those of the command."""

import json
import os
import secrets
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
sys.path.append(str(Path(__file__).resolve().parents[2] / "peers"))
from gateway_examples import facts, gateway, prepare
from model_folders import FOLDERS, TOKEN
from peer_cache import use_go
from python_environments import BUILD, PACKAGE, TESTS, install, tools
from support import SOURCE, Cluster, Result, check, good, run

Json = dict[str, Any]
Statuses = dict[str, int]  # by the name of the folder
KEY = "keys/author"
UPLOADS = "--upload-quota=100"  # lib/go uploads the documents that are too large for a batch
WITHOUT_WEIGHTS = {"hosted", "prompts-for"}
PYTHON = """
import json, sys, tally_ledger
with tally_ledger.connect(key=sys.argv[1]) as ledger:
    for folder, options in json.load(sys.stdin):
        try:
            ledger.register(folder, **{name.replace("-", "_"): value for name, value in options.items()})
            print(0)
        except tally_ledger.TallyError as error:
            print(error.code)
"""


def options_of(name: str, way: str) -> Json:
    own = FOLDERS[name].options
    return {"model": "scorer", "version": f"{name}.{way}"} | ({} if "prompts-for" in own else {"base": "tiny"}) | own


def flags(options: Json) -> list[str]:
    return [f"--{name}" if value is True else f"--{name}={value}" for name, value in options.items()]


def describe(name: str) -> Result:
    own = FOLDERS[name].options
    options = {"describe": "prompts"} if WITHOUT_WEIGHTS & set(own) else {"describe": "version", **own}
    return run("tally", "adapter", "root", *flags(options), name)


def new_id() -> str:
    return f"{time.time_ns() // 1_000_000:012x}70008{secrets.token_hex(8)[1:]}"


def post(options: Json, artifact: Json, status: int = 200, command: str = "register", event_id: str = "") -> Json:
    request = urllib.request.Request(
        f"{os.environ['TALLY_GATEWAY']}/v1/commands/{command}",
        json.dumps({"event_id": event_id or new_id(), "options": options, "artifact": artifact}).encode(),
        {"Content-Type": "application/json", "Authorization": "Bearer " + os.environ["TALLY_TOKEN"]},
    )
    try:
        response = urllib.request.urlopen(request, timeout=120)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        body: Json = json.load(response)
    check(response.status == status, f"{options}: status {response.status}: {body}")
    return body


def drive(program: list[str | Path], requests: Json) -> Statuses:
    """Run a program that reads a list of requests, and prints the status of each."""
    text = json.dumps(list(requests.values()))
    done = subprocess.run([*program, KEY], input=text, text=True, capture_output=True, check=False)
    check(done.returncode == 0, done.stderr)
    return dict(zip(requests, map(int, done.stdout.split()), strict=True))


def by_command() -> Statuses:
    command = "tally", "register", "--key=" + KEY
    return {name: run(*command, *flags(options_of(name, "command")), name).status for name in FOLDERS}


def by_c() -> Statuses:
    program = "record_command", os.environ["TALLY_CLUSTER"], os.environ["TALLY_CA"], KEY, os.environ["TALLY_TRUST"]
    statuses = {}
    for name in FOLDERS:
        words = [f"{key}={'' if value is True else value}" for key, value in options_of(name, "c").items()]
        statuses[name] = run(*program, "register", name, *words).status
    return statuses


def by_http() -> Statuses:
    statuses = {}
    for name in FOLDERS:
        described = describe(name)
        statuses[name] = described.status
        if described.status == 0:
            post(options_of(name, "http"), described.json()["artifact"])
    return statuses


def by_python() -> Statuses:
    programs = tools(TESTS / "requirements.txt")
    archive = "cmake.define.TALLY_ARCHIVE=" + os.environ.get("TALLY_ARCHIVE", "")
    install(programs, PACKAGE, BUILD / "python/same_facts", archive)
    return drive([programs / "python", "-c", PYTHON], {name: [name, options_of(name, "python")] for name in FOLDERS})


def by_go() -> Statuses:
    use_go()
    program, source = Path("register_folders").resolve(), Path(SOURCE, "tests/support/program/register_folders.go")
    good("go", "build", "-o", program, source, cwd=Path(SOURCE, "lib/go"), timeout=900)
    kinds = ["", "adapter", "full", "merge", "quantised", "distilled"]
    requests = {
        name: {
            "Version": f"scorer/{name}.go",
            "Dir": name,
            "Base": "tiny",
            "Kind": kinds.index(str(folder.options.get("kind", ""))),
            "AnyFiles": "any-files" in folder.options,
            "Merges": str(folder.options.get("merges", "")).split(),
            "Withhold": str(folder.options.get("withhold", "")).split(),
        }
        for name, folder in FOLDERS.items()
        if not WITHOUT_WEIGHTS & set(folder.options)  # lib/go has no such options
    }
    return drive([program], requests)


WAYS = {"c": by_c, "http": by_http, "python": by_python, "go": by_go}


def compare(way: str, statuses: Statuses) -> None:
    recorded = facts()
    for name, status in statuses.items():
        folder, subject = FOLDERS[name], f"model/scorer/version/{name}."
        check(status == folder.status, f"{way} gives the status {status} for {name}")
        own, wanted = recorded.get(subject + way), recorded.get(subject + "command")
        check(own == wanted, f"{name}: {way} records\n{own}\nand the command\n{wanted}")
        if status == 0:
            payload = recorded[subject + way]["version_registered"]
            check(payload["kind"] == "VERSION_KIND_" + folder.kind.upper(), f"{name}: {payload}")
            check(payload.get("pickle", False) == folder.pickle, f"{name}: {payload}")
    print(f"{way}: {len(statuses)} folders")


def test_bases() -> None:
    for name in "texts", "shards", "sklearn", "onnx":
        options = {"name": name, "licence": "mit"}
        good("tally", "base", "register", "--key=" + KEY, f"--base={name}.command", *flags(options), name)
        artifact = good("tally", "adapter", "root", "--describe=base", name).json()["artifact"]
        post({"base": f"{name}.http", **options}, artifact, command="base-register")
        recorded = facts()
        check(recorded[f"base/{name}.http"] == recorded[f"base/{name}.command"], f"the base {name} differs")


def test_missing_inspection() -> None:
    artifact = describe("sklearn").json()["artifact"]
    for way, members in ("root", ["manifest_root"]), ("list", ["files", "weights"]), ("all", list(artifact)):
        notes = str(post(options_of("sklearn", way), {key: artifact[key] for key in members}).get("notes"))
        shown = good("tally", "show", f"scorer/sklearn.{way}").out
        check(("no 'inspection'" in notes) == ("were inspected" in shown) == (way != "all"), notes + shown)
    good("tally", "report", "pack", "--version=scorer/sklearn.root", "--out=root-pack")
    check("whose files are not listed" in Path("root-pack/evidence.html").read_text(), "the pack counts no files")
    payload = facts()["model/scorer/version/sklearn.list"]["version_registered"]
    check(payload["kind"] == "VERSION_KIND_FULL" and payload["pickle"], f"the names were not used: {payload}")
    for name in "renamed-pickle", "harmless-settings":
        check(good("tally", "adapter", "root", "--json", name).json()["pickle"] == FOLDERS[name].pickle, name)


def test_wrong_inspection() -> None:
    artifact, options = describe("texts").json()["artifact"], options_of("texts", "wrong")

    def changed(**members: object) -> Json:
        return {**artifact, "inspection": artifact["inspection"] | members}

    for more, sent, words in (
        ({"withhold": "README.md"}, artifact, "--withhold"),
        ({"kind": "full"}, artifact, "contradicts the files"),
        ({}, changed(describes="base"), "--describe=version"),
        ({}, changed(config="[]"), "JSON object"),
        ({}, changed(config='{"colour": 1}'), "colour"),
        ({}, changed(documents=artifact["inspection"]["documents"][:1] * 2), "twice"),
        ({}, {key: value for key, value in artifact.items() if key != "pickle"}, "'pickle'"),
    ):
        detail = post(options | more, sent, 400)["detail"]
        check(words in detail, detail)
    event_id = new_id()
    post(options, artifact, event_id=event_id)
    post(options, changed(documents=[]), 409, event_id=event_id)


def main() -> None:
    with (
        Cluster(nodes=1) as cluster,
        gateway(cluster, "--key=" + cluster.key("author"), "--state=" + cluster.path("state"), UPLOADS) as url,
    ):
        os.environ["TALLY_GATEWAY"] = url
        os.chdir(cluster.dir)
        prepare(cluster)
        for name, folder in FOLDERS.items():
            folder.write(Path(name))
        compare("command", by_command())
        check(describe("shards").json()["artifact"]["inspection"]["indexed_weights"], "no digest depends on the level")
        test_missing_inspection()
        test_wrong_inspection()
        test_bases()
        for way in sys.argv[1:] or WAYS:
            compare(way, WAYS[way]())
        check(run("grep", "-r", TOKEN, os.environ["TALLY_DOCUMENTS"]).status == 1, "a credential was stored")


main()
