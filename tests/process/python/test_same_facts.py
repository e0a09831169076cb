#!/usr/bin/env python3
"""test_same_facts.py [WAY...]

Goal: every way of registering records the same facts about the same files, gives the same warnings, and refuses the
same folders. If a request lacks the facts, the caller and the approver are told so.
Method: each way registers the folders of model_folders.py on one node, and makes some mistakes with models of its own.
Its events, stored documents and notes are compared with those of the command."""

import json
import os
import re
import secrets
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
sys.path.append(str(Path(__file__).resolve().parents[2] / "peers"))
from gateway_examples import facts, gateway, prepare
from model_folders import FOLDERS, LORA, TOKEN, WHOLE, Folder, tensors, text
from peer_cache import use_go_module
from python_environments import BUILD, PACKAGE, TESTS, install, tools
from support import SOURCE, Cluster, Result, check, good, run

Json = dict[str, Any]
Requests = dict[str, Json]  # the options, by the name of the folder
KEY = "keys/author"
UPLOADS = "--upload-quota=100"  # lib/go uploads the documents that are too large for a batch
WITHOUT_WEIGHTS = {"hosted", "prompts-for"}
PYTHON = """
import json, logging, sys, tally_ledger
notes, handler = [], logging.Handler()
handler.emit = lambda record: notes.append(record.getMessage())
logging.basicConfig(level=logging.INFO, handlers=[handler])
with tally_ledger.connect(key=sys.argv[1]) as ledger:
    for folder, options in json.load(sys.stdin):
        notes.clear()
        try:
            ledger.register(folder, **{name.replace("-", "_"): value for name, value in options.items()})
            print(json.dumps([0, notes]))
        except tally_ledger.TallyError as error:
            print(json.dumps([error.code, notes]))
"""


class Outcome(NamedTuple):
    status: int
    notes: list[str]


Outcomes = dict[str, Outcome]  # by the name of the folder


def options_of(name: str, way: str) -> Json:
    own = FOLDERS[name].options
    return {"model": "scorer", "version": f"{name}.{way}"} | ({} if "prompts-for" in own else {"base": "tiny"}) | own


def flags(options: Json) -> list[str]:
    return [f"--{name}" if value is True else f"--{name}={value}" for name, value in options.items()]


def describe(name: str) -> Result:
    own = FOLDERS[name].options if name in FOLDERS else {}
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


def drive(program: list[str | Path], requests: Json) -> Outcomes:
    """Run a program that reads a list of requests, and prints a line with the status and the notes of each."""
    given = json.dumps(list(requests.values()))
    done = subprocess.run([*program, KEY], input=given, text=True, capture_output=True, check=False)
    check(done.returncode == 0, done.stderr)
    return dict(zip(requests, (Outcome(*json.loads(line)) for line in done.stdout.splitlines()), strict=True))


def outcome_of(result: Result) -> Outcome:
    return Outcome(result.status, [re.sub(r"^tally[a-z ]*: ", "", line) for line in result.err.splitlines()])


def by_command(requests: Requests) -> Outcomes:
    command = "tally", "register", "--verbose", "--key=" + KEY
    return {name: outcome_of(run(*command, *flags(options), name)) for name, options in requests.items()}


def by_c(requests: Requests) -> Outcomes:
    program = "record_command", os.environ["TALLY_CLUSTER"], os.environ["TALLY_CA"], KEY, os.environ["TALLY_TRUST"]
    outcomes = {}
    for name, options in requests.items():
        words = [f"{key}={'' if value is True else value}" for key, value in options.items()]
        outcomes[name] = outcome_of(run(*program, "register", name, *words))
    return outcomes


def by_http(requests: Requests) -> Outcomes:
    outcomes = {}
    for name, options in requests.items():
        described = describe(name)
        outcomes[name] = outcome_of(described)
        if described.status == 0:
            outcomes[name].notes.extend(post(options, described.json()["artifact"])["notes"])
    return outcomes


def by_python(requests: Requests) -> Outcomes:
    programs = tools(TESTS / "requirements.txt")
    archive = "cmake.define.TALLY_ARCHIVE=" + os.environ.get("TALLY_ARCHIVE", "")
    install(programs, PACKAGE, BUILD / "python/same_facts", archive)
    return drive([programs / "python", "-c", PYTHON], {name: [name, options] for name, options in requests.items()})


def by_go(requests: Requests) -> Outcomes:
    use_go_module(Path(SOURCE, "lib/go"))
    program, source = Path("register_folders").resolve(), Path(SOURCE, "tests/support/program/register_folders.go")
    good("go", "build", "-o", program, source, cwd=Path(SOURCE, "lib/go"), timeout=900)
    kinds = ["", "adapter", "full", "merge", "quantised", "distilled"]
    registrations = {
        name: {
            "Version": f"{options['model']}/{options['version']}",
            "Dir": name,
            "Base": options.get("base"),
            "Kind": kinds.index(options.get("kind", "")),
            "AnyFiles": "any-files" in options,
            "Merges": options.get("merges", "").split(),
            "Withhold": options.get("withhold", "").split(),
        }
        for name, options in requests.items()
        if not WITHOUT_WEIGHTS & set(options)  # lib/go has no such options
    }
    return drive([program], registrations)


WAYS = {"c": by_c, "http": by_http, "python": by_python, "go": by_go}
MISTAKES = {  # words of the command's warning
    "wrong-base": "looks like a different model",
    "taken": "has the weights of model/other",
    "1-merged": "a conversion of model/own",
    "unmerged": "top-level weights are identical",
}


def prepare_mistakes(way: str) -> Requests:
    """Give the way its own models and weights, so that its warnings do not depend on the other ways."""

    def write(name: str, files: dict[str, bytes], weights: str = "adapter_model.safetensors") -> str:
        Folder(files | {weights: tensors(f"{name}.{way:_<8}")}).write(Path(f"{name}@{way}"))
        return f"{name}@{way}"

    for model, folder in (f"own.{way}", write("source", LORA)), (f"other.{way}", write("taken", LORA)):
        good("tally", "model", "create", "--key=" + KEY, model, "--owner=author", "--risk-tier=low")
        good("tally", "register", "--key=" + KEY, "--model=" + model, "--version=1", "--base=tiny", folder)
    config = text(peft_type="LORA", r=2, base_model_name_or_path="meta-llama/Llama-3.1-8B")
    write("wrong-base", {"adapter_config.json": config})
    write("1-merged", WHOLE, "model.safetensors")
    export = write("unmerged", WHOLE, "model.safetensors")
    good("tally", "base", "register", "--key=" + KEY, f"--base=whole.{way}", export)
    Folder({"lora/adapter_model.safetensors": tensors(f"lora.{way:_<8}")}).write(Path(export))
    requests = {f"{name}@{way}": {"model": f"own.{way}", "version": name, "base": "tiny"} for name in MISTAKES}
    requests[export]["base"] = f"whole.{way}"
    return requests


def register_all(way: str) -> Outcomes:
    requests = {name: options_of(name, way) for name in FOLDERS} | prepare_mistakes(way)
    return {name.partition("@")[0]: outcome for name, outcome in WAYS.get(way, by_command)(requests).items()}


def comparable(way: str, notes: list[str]) -> set[str]:
    """The notes without the way's name, and with options as the HTTP API writes them. Those that name other versions of
    `scorer` depend on how many ways have run, and the advice on checkpoints needs the folder's path."""
    notes = [note for note in notes if not re.search("in checkpoint-N folders|to move the checkpoints", note)]
    notes = [re.sub(r"with \S+( = )?(scorer/|MODEL/VERSION).*", "with a source", note) for note in notes]
    texts = (re.sub(rf"[.@]{way}\b", "", note) for note in notes if "scorer/" not in note)
    return {re.sub(r"--([a-z-]+)(=?)", lambda m: f"'{m[1]}'{m[2] and ' = '}", note) for note in texts}


def compare_warnings(way: str, outcomes: Outcomes, of_command: Outcomes) -> None:
    differences = [
        f"{name}: only {way} says {own - wanted}, and only the command {wanted - own}"
        for name, outcome in outcomes.items()
        for own, wanted in [(comparable(way, outcome.notes), comparable("command", of_command[name].notes))]
        if outcome.status == 0 and own != wanted
    ]
    check(not differences, "\n".join(differences))
    for name, words in MISTAKES.items():
        check(words in str(outcomes[name].notes), f"{name}: {way} gives {outcomes[name]}")


def compare(way: str, outcomes: Outcomes) -> None:
    recorded = facts()
    for name in outcomes.keys() & FOLDERS:
        folder, subject, status = FOLDERS[name], f"model/scorer/version/{name}.", outcomes[name].status
        check(status == folder.status, f"{way} gives the status {status} for {name}")
        own, wanted = recorded.get(subject + way), recorded.get(subject + "command")
        check(own == wanted, f"{name}: {way} records\n{own}\nand the command\n{wanted}")
        if status == 0:
            payload = recorded[subject + way]["version_registered"]
            check(payload["kind"] == "VERSION_KIND_" + folder.kind.upper(), f"{name}: {payload}")
            check(payload.get("pickle", False) == folder.pickle, f"{name}: {payload}")
    print(f"{way}: {len(outcomes)} folders")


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
        of_command = register_all("command")
        compare("command", of_command)
        check(describe("shards").json()["artifact"]["inspection"]["indexed_weights"], "no digest depends on the level")
        test_missing_inspection()
        test_wrong_inspection()
        for way in sys.argv[1:] or WAYS:
            outcomes = register_all(way)
            compare(way, outcomes)
            compare_warnings(way, outcomes, of_command)
        test_bases()  # last, because a base with the same weights adds warnings
        check(run("grep", "-r", TOKEN, os.environ["TALLY_DOCUMENTS"]).status == 1, "a credential was stored")


main()
