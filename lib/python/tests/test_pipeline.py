"""A service with its own key ships many adapters by a recipe.

TALLY_ADAPTERS sets the number of adapters; docs/reference/performance.md gives the command.
"""

import itertools
import json
import os
import random
import re
import struct
import time

import pytest
from support import Cluster, good

import tally_ledger

ADAPTERS = int(os.environ.get("TALLY_ADAPTERS", "4"))
PEOPLE = "--people=admin:admin admin2:admin author:author evaluator:evaluator approver:approver"
RECIPE = """
models: [customer-*]
environment: production
service: trainer
expires: 30d
bases: [tiny]
code: [trainer-1]
named_data: {names: ["{model}", "{model}.*"], registered_by: [trainer]}
suites:
  - category: quality
    suite: holdout
    tests: holdout.jsonl
    metrics: [{name: accuracy, at_least: 0.8}]
"""


@pytest.fixture(autouse=True)
def _own_cluster(monkeypatch):
    """Hide the session's cluster, which an earlier test may have put into the environment."""
    for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST"):
        monkeypatch.delenv(name, raising=False)


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def write_adapter(folder, seed):
    """Write a LoRA adapter of rank 4 with random weights."""
    write(folder / "adapter_config.json", json.dumps({"peft_type": "LORA", "r": 4}))
    shapes = {"q.lora_A.weight": [4, 16], "q.lora_B.weight": [16, 4]}
    header = json.dumps(
        {
            name: {"dtype": "F32", "shape": shape, "data_offsets": [256 * n, 256 * (n + 1)]}
            for n, (name, shape) in enumerate(shapes.items())
        },
        separators=(",", ":"),
    ).encode()
    header += b" " * (-len(header) % 8)
    draw = random.Random(seed)
    tensors = struct.pack("<128f", *(draw.gauss(0, 1) for _ in range(128)))
    (folder / "adapter_model.safetensors").write_bytes(
        struct.pack("<Q", len(header)) + header + tensors
    )
    return folder


def prepare(cluster, folder):
    """Everything that people do, once. The person "author" is responsible for the service."""

    def do(who, line, *more):
        first, *others = who.split("+")
        keys = [f"--key={cluster.key(first)}", *(f"--with={cluster.key(k)}" for k in others)]
        result = cluster.tally(*line.split(), *more, *keys, "--ack=committed", cwd=folder)
        assert result.status == 0, result.err

    admins = "admin+admin2"
    good("tally", "keygen", "--name=trainer", f"--out={cluster.key('trainer')}")
    do(admins, "environment register --environment=production --kind=production")
    do(admins, "principal register --principal=trainer --kind=service")
    do(admins, "principal update --principal=trainer --responsible=author")
    do(admins, "key enrol --principal=trainer", f"--public-key={cluster.key('trainer')}.pub")
    for role in ("author", "evaluator", "deployer"):
        do(admins, f"role grant --principal=trainer --role={role}")
    do(admins, "role grant --principal=evaluator --role=approver")
    do(admins, "policy publish --policy=pipeline")
    do("admin", "endpoint register --endpoint=lora --environment=production --kind=online")
    do(
        "author",
        "delegation grant --principal=trainer --expires=30d",
        "--scope=model/customer-*,dataset,endpoint/lora",
        "--events=train,evaluate,release,deploy",
    )
    write(folder / "base/weights", "a small base model")
    write(folder / "code/train.py", "print('training')")
    write(folder / "holdout.jsonl", '{"question": "2 + 2", "answer": "4"}')
    write(folder / "config.yaml", "rank: 4")
    write(folder / "recipe.yaml", RECIPE)
    do("author", "base register --base=tiny base")
    do("author", "code register --code=trainer-1 code")
    do("author", "recipe propose --recipe=customers --file=recipe.yaml")
    do("approver", "recipe approve --recipe=customers")
    do("evaluator", "recipe approve --recipe=customers")


def ship(ledger, folder, number, accuracy):
    name = f"customer-{number}"
    run, version = f"{name}/r1", f"{name}/1"
    data = write(folder / name / "data/tickets.jsonl", json.dumps({"customer": number})).parent
    ledger.command("model create", model=name, owner="author", risk_tier="low")
    ledger.command("dataset register", data, dataset=name)
    ledger.command(
        "run start",
        run=run,
        base="tiny",
        code="trainer-1",
        trained_on=[name],
        method="lora",
        hyper_parameters=folder / "config.yaml",
        authors=["author"],
    )
    adapter = write_adapter(folder / name / "adapter", number)
    ledger.command("run complete", run=run, output_root=adapter, flop="1e6")
    ledger.register(adapter, model=name, version="1", base="base/tiny", run="r1")
    report = write(folder / name / "results.json", json.dumps({"accuracy": accuracy}))
    tests = folder / "holdout.jsonl"
    ledger.evaluate(version, category="quality", suite="holdout", tests=tests, report=report)
    ledger.command("promote", version=version, environment="production", recipe="customers")
    ledger.add_version(version, endpoint="lora", root=adapter)


def connect_trainer(cluster):
    return tally_ledger.connect(
        cluster.env["TALLY_CLUSTER"],
        ca=cluster.env["TALLY_CA"],
        trust=cluster.env["TALLY_TRUST"],
        key=cluster.key("trainer"),
    )


def test_a_service_ships_adapters_by_a_recipe(tmp_path, capsys, caplog):
    weak = ADAPTERS // 2
    with Cluster(options=[PEOPLE]) as cluster:
        prepare(cluster, tmp_path)
        with connect_trainer(cluster) as ledger:
            assert ledger.signers == ("trainer",)
            began = time.monotonic()
            for number in range(ADAPTERS):
                if number != weak:
                    ship(ledger, tmp_path, number, 0.8 + number % 20 / 100)
                    continue
                with pytest.raises(tally_ledger.DeniedError, match=r"accuracy is 0\.79") as denial:
                    ship(ledger, tmp_path, number, 0.79)
                assert denial.value.rules == ("recipe_results",)
                assert denial.value.receipt is not None
            seconds = time.monotonic() - began

            unnamed = write_adapter(tmp_path / "unnamed", ADAPTERS)
            with pytest.raises(tally_ledger.DeniedError, match="add --authors=PRINCIPAL"):
                ledger.register(unnamed, model="customer-0", version="2", base="base/tiny")

            assert "per cent" not in caplog.text
            test = {"category": "quality", "suite": "holdout", "tests": tmp_path / "holdout.jsonl"}
            ledger.evaluate("customer-0/1", **test, metrics={"accuracy": 40.2}, dry_run=True)
            assert "40.2 looks like per cent" in caplog.text

            for number in range(ADAPTERS):
                adapter = tmp_path / f"customer-{number}/adapter"
                answer = ledger.check(adapter, environment="production", proof=True)
                assert answer.approved == answer.automatic == (number != weak)
            assert answer.recipe == "recipe/customers"
            assert answer.approvers == ("principal/approver", "principal/evaluator")
            assert not answer.warnings

            shown = cluster.tally("recipe", "show", "--recipe=customers", "--json")
            again = write(tmp_path / "recipe.json", shown.out)
            draft = ledger.draft("recipe propose", recipe="copy", file=again)
            assert draft["recipe_proposed"] == shown.json()["terms"]

        status = cluster.tally("status", "--json")
        assert status.status == 0, status.out + status.err
        assert len(status.json()["live"]) == ADAPTERS - 1
        cluster.wait()
        trust, ca = f"--trust={cluster.env['TALLY_TRUST']}", f"--ca={cluster.env['TALLY_CA']}"
        audit = good("tally", "audit", "--json", trust, ca, f"--from-log={cluster.urls[0]}")
        assert audit.json()["denied"] == 1
        assert audit.json()["events"] > 9 * (ADAPTERS - 1)

        subject, out = "--version=model/customer-0/version/1", f"--out={tmp_path / 'pack'}"
        good("tally", "report", "pack", subject, out, trust, ca, f"--from-log={cluster.urls[0]}")
        page = "".join(path.read_text() for path in (tmp_path / "pack").glob("*.html"))
        text = re.sub(r"<[^>]*>", "", page)
        assert "the automatic approval of" in text
        assert "It was approved automatically" in text
        assert re.search(r"evaluator approved (recipe/)?customers", text)
    with capsys.disabled():
        print(f"\n{ADAPTERS} adapters in {seconds:.1f} s")


def job(ledger, folder, month):
    """Yield the receipt of each step of the guide's pipeline."""
    name, version = "customer-7", f"customer-7/{month}"
    run, dataset = f"{name}/r{month}", f"{name}.{month}"
    data = write(folder / f"chats-{month}.jsonl", f"chats of month {month}")
    adapter = write_adapter(folder / f"adapter-{month}", month)
    write(adapter / "README.md", "A model card gets a new salt in each attempt.")
    report = write(folder / "results.json", json.dumps({"accuracy": 0.9}))
    inputs = {"base": "tiny", "code": "trainer-1", "trained_on": [dataset], "method": "lora"}
    tests = {"suite": "holdout", "tests": folder / "holdout.jsonl"}

    def once(command, *arguments, **options):
        return ledger.command(command, *arguments, once=True, **options)

    yield once("model create", model=name, owner="author", risk_tier="low")
    yield once("dataset register", data, dataset=dataset)
    yield once(
        "run start", run=run, hyper_parameters=folder / "config.yaml", authors=["author"], **inputs
    )
    yield once("run complete", run=run, output_root=adapter, flop="1e6")
    yield ledger.register(
        adapter, model=name, version=str(month), base="base/tiny", run=f"r{month}", once=True
    )
    yield ledger.evaluate(version, category="quality", report=report, once=True, **tests)
    yield once("promote", version=version, environment="production", recipe="customers")


def test_a_job_can_be_repeated_after_any_step(tmp_path):
    with Cluster(options=[PEOPLE]) as cluster:
        prepare(cluster, tmp_path)
        with connect_trainer(cluster) as ledger:
            indexes = []
            for steps in range(1, 8):
                again = [each.index for each in itertools.islice(job(ledger, tmp_path, 1), steps)]
                assert again[:-1] == indexes
                indexes = again
            assert len(list(job(ledger, tmp_path, 2))) == 7
            assert [ledger.verify(each).index for each in job(ledger, tmp_path, 1)] == indexes
            assert len(list(ledger.follow(subject="model/customer-7", wait=False))) == 11
            assert ledger.check(tmp_path / "adapter-2", environment="production").approved

            other = write(tmp_path / "other.jsonl", "other chats")
            with pytest.raises(tally_ledger.DeniedError, match="subject_exists"):
                ledger.command("dataset register", other, dataset="customer-7.1", once=True)
            with pytest.raises(tally_ledger.errors.InvalidError, match="once"):
                ledger.draft("dataset register", other, dataset="customer-7.3", once=True)
