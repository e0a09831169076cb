"""Facts arrive as fields. These tests read no text, so they also run with scrambled sentences."""
# ruff: noqa: F811

import pickle
import re
import socket
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from support import BIN
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401

import tally_ledger
from tally_ledger import AnswerWarning, Cause, errors

pytestmark = pytest.mark.usefixtures("adapter")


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
