"""Facts arrive as fields. These tests read no text, so they also run with scrambled sentences."""
# ruff: noqa: F811

import pickle
import re
import shutil
import socket
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from conftest import POLICY
from support import BIN, Cluster
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401

import tally_ledger
from tally_ledger import AnswerWarning, Cause, DryRun, errors

THRESHOLD = """
  - id: 1102
    require: accuracy
    events: [stage.transitioned]
    clauses:
      - evidence: {kind: quality, metrics: [{name: accuracy, at_least: 0.85}]}
"""
pytestmark = pytest.mark.usefixtures("named_base")


def refusal(call, *arguments, **options) -> errors.RefusedError:
    with pytest.raises(errors.RefusedError) as refused:
        call(*arguments, **options)
    return refused.value


def test_only_the_scrambled_build_scrambles(adapter, ledger):
    why = ledger.check(adapter.folder, **PRODUCTION).why
    assert bool(re.search("~[b-t]{20}~", why)) == (Path(BIN).parent.name == "scrambled")


def test_a_withdrawn_approval_differs_from_a_missing_one(people, ledger, tmp_path):
    folder, version = approved_version(people, "caused", tmp_path), "model/caused/version/1"
    assert ledger.check(folder, **PRODUCTION).cause is None
    never = refusal(ledger.approved, folder, environment="staging")
    assert (never.answer.reason, never.cause) == (
        "not_approved",
        Cause("never_approved", None, version),
    )

    cache = {**PRODUCTION, "cache": tmp_path / "cache", "max_age": timedelta(hours=1)}
    with ledger.watch(folder, **PRODUCTION) as watch:
        stop = people.approver.withdraw_approval("caused/1", **PRODUCTION)
        withdrawn = Cause("approval_withdrawn", stop.index, version)
        assert refusal(watch.wait, 60).cause == withdrawn
    refused = refusal(ledger.approved, folder, **cache)
    assert (refused.answer.reason, refused.answer.verified) == ("not_approved", True)
    assert refused.cause == refused.answer.cause == withdrawn
    assert pickle.loads(pickle.dumps(refused)).cause == withdrawn
    assert tally_ledger.check_proof(refused.answer.proof, folder, **PRODUCTION).cause == withdrawn
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"tls+tcp://127.0.0.1:{silent.getsockname()[1]}"
        with tally_ledger.connect(url, timeout=0.05) as down:
            cached = refusal(down.approved, folder, **cache)
    assert (cached.answer.cached, cached.cause) == (True, withdrawn)


def test_a_failure_names_its_record_and_suite(people, cluster, ledger, tmp_path):
    folder = approved_version(people, "failing", tmp_path)
    tests = folder / "adapter_config.json"
    with tally_ledger.connect(key=cluster.key("evaluator")) as evaluator:
        failure = evaluator.evaluate(
            "failing/1", category="safety", suite="harm", tests=tests, result="failed"
        )
    refused = refusal(ledger.approved, folder, **PRODUCTION)
    assert refused.cause == Cause(
        refused.answer.reason, failure.index, "model/failing/version/1", suite="harm"
    )


def test_a_warning_has_facts_and_keeps_its_equality(people, ledger, tmp_path):
    folder = approved_version(people, "worrying", tmp_path)
    opened = people.deployer.command(
        "incident open", incident="worry", severity="serious", kind="harm", about="model/worrying"
    )
    answer = ledger.check(folder, **PRODUCTION)
    [warning] = answer.warnings
    assert (warning.subject, warning.deadline) == ("incident/worry", None)
    assert {warning} == {AnswerWarning("incident", warning.text, opened.index)}
    strict = refusal(ledger.approved, folder, **PRODUCTION, strict=True)
    assert strict.cause == Cause("warning", opened.index, "incident/worry")
    assert replace(strict.answer, cause=None) == strict.answer


def test_a_remark_names_what_the_event_changes(people, ledger, tmp_path):
    copy = shutil.copytree(approved_version(people, "reclaimed", tmp_path), tmp_path / "copy")
    (copy / "README.md").write_text("Another card.")
    (tmp_path / "rows.csv").write_text("reclaimed")
    ledger.command("dataset register", tmp_path / "rows.csv", dataset="reclaimed")
    names = {"model": "reclaimed", "version": "2", "base": "base/tiny-llama"}
    expected = ledger.register(copy, trained_on=["reclaimed"], dry_run=True, **names)
    assert tuple(remark.text for remark in expected.remark_facts) == expected.remarks
    facts = [(remark.kind, remark.subject) for remark in expected.remark_facts]
    assert ("claim_change", "model/reclaimed/version/1") in facts
    assert expected == DryRun(True, (), (), False, expected.why, expected.effects, expected.remarks)


def test_once_repeats_a_miss_only_after_it_was_retracted(adapter, tmp_path, monkeypatch):
    (policy := tmp_path / "policy.yaml").write_text(POLICY + THRESHOLD)
    with Cluster(nodes=1, options=[f"--policy={policy}"]) as node:
        for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST"):
            monkeypatch.setenv(name, node.env[name])
        with tally_ledger.connect(key=node.key("author")) as ledger:
            ledger.command("base register", adapter.folder.parent / "base", base="tiny-llama")
            ledger.command("model create", model="m", owner="author", risk_tier="low")
            ledger.register(adapter.folder, model="m", version="1", base="base/tiny-llama")

            def evaluate(accuracy: float, **options: bool):
                suite = {"category": "quality", "suite": "holdout", "tests": policy}
                return ledger.evaluate("m/1", metrics={"accuracy": accuracy}, **suite, **options)

            assert evaluate(0.9, dry_run=True).miss == "none"
            missed = evaluate(0.8, dry_run=True)
            assert (missed.miss, missed.miss_of_approval) == ("failure", False)
            failure = evaluate(0.8, once=True)
            assert evaluate(0.8, once=True).index == failure.index
            ledger.command("evaluate retract", version="m/1", suite="holdout", cause="mistake")
            assert evaluate(0.8, once=True).index > failure.index


@pytest.mark.parametrize("content", [None, "cut off"])
def test_a_first_event_can_stop_while_the_trust_file_is_unusable(
    cluster, people, tmp_path, content
):
    model, trust = f"untrusted-{content is None}".lower(), tmp_path / "trust"
    folder = approved_version(people, model, tmp_path)
    trust.write_bytes(Path(cluster.env["TALLY_TRUST"]).read_bytes())
    with tally_ledger.connect(key=cluster.key("approver"), trust=trust) as stopper:
        trust.unlink()
        if content is not None:
            trust.write_text(content)
        stop = stopper.withdraw_approval(f"{model}/1", **PRODUCTION)
    assert people.author.check(folder, **PRODUCTION).cause.record == stop.index
