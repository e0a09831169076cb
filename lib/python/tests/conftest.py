"""Real nodes, by tests/process/support.py."""

import contextlib
import os
import shutil
import sys
import uuid
from pathlib import Path
from typing import NamedTuple

import pytest
from support import SOURCE, Cluster, good

import tally_ledger

POLICY = """
name: one_vote
roles: [admin, approver, auditor, author, deployer, evaluator]
environments: [production, staging]
rules:
  - id: 1100
    permit: anybody
  - id: 1101
    require: another_approves
    events: [stage.transitioned]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author, requester]}
"""


def pytest_terminal_summary(terminalreporter):
    """Name each skipped test in the form that tests/run reports."""
    for report in terminalreporter.stats.get("skipped", []):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        terminalreporter.write_line(f"skipped: {report.nodeid}: {reason}")


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    policy = tmp_path_factory.mktemp("policy") / "policy.yaml"
    policy.write_text(POLICY)
    with Cluster(stolen_keys=1, options=[f"--policy={policy}"]) as running:
        os.environ.update(
            {name: running.env[name] for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST")}
        )
        yield running


@pytest.fixture(autouse=True)
def no_verdict_is_taken_for_none(monkeypatch):
    """A no is false, so the package must test for a missing verdict with `is None`."""
    places = set()
    for kind in (
        tally_ledger.Answer,
        tally_ledger.DryRun,
        tally_ledger.Receipt,
        tally_ledger.Watch,
    ):

        def truth(self, original=kind.__bool__):
            caller = sys._getframe(1)
            module = caller.f_globals["__name__"]
            if module.startswith("tally_ledger.") and caller.f_code.co_name != "__bool__":
                places.add((module, caller.f_lineno))
            return original(self)

        monkeypatch.setattr(kind, "__bool__", truth)
    yield
    assert not places


@pytest.fixture
def ledger(cluster):
    with tally_ledger.connect(key=cluster.key("author")) as connected:
        yield connected


@pytest.fixture
def service(cluster, tmp_path):
    """The name and key file of a new service, for which author is responsible."""
    name, key = f"ci-{uuid.uuid4().hex[:8]}", tmp_path / "service.key"
    good("tally", "keygen", f"--name={name}", f"--out={key}")
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        admin.command("principal register", principal=name, kind="service")
        admin.command("key enrol", principal=name, public_key=f"{key}.pub")
        admin.command("principal update", principal=name, responsible="author")
    return name, key


@pytest.fixture(scope="session")
def other_trust(tmp_path_factory):
    """The trust file of another ledger than that of the nodes."""
    folder = tmp_path_factory.mktemp("other") / "ledger"
    good(Path(SOURCE, "cluster/local"), "make", f"--dir={folder}", "--nodes=1")
    return str(folder / "ledger.trust")


class Adapter(NamedTuple):
    folder: Path
    receipt: tally_ledger.Receipt


@pytest.fixture(scope="session")
def adapter(cluster, tmp_path_factory):
    """One that got from its base to production, by persons with one role each."""
    folder = tmp_path_factory.mktemp("story")
    good(Path(SOURCE, "cluster/sample-adapter"), folder / "adapter")
    (folder / "base").mkdir()
    (folder / "base/weights").write_text("w")
    (folder / "suite").write_text("is it good?")
    people = ("admin", "author", "evaluator", "approver", "deployer")
    with contextlib.ExitStack() as stack:
        admin, author, evaluator, approver, deployer = (
            stack.enter_context(tally_ledger.connect(key=cluster.key(who))) for who in people
        )
        for name in ("production", "staging"):
            admin.command("environment register", environment=name, kind=name)
        author.command("base register", folder / "base", base="tiny-llama")
        author.command("model create", model="scorer", owner="author", risk_tier="low")
        receipt = author.register(
            folder / "adapter", model="scorer", version="1", base="base/tiny-llama"
        )
        evaluator.evaluate(
            "scorer/1",
            category="quality",
            suite="first",
            tests=folder / "suite",
            result="passed",
            metrics={"accuracy": 0.9},
        )
        author.request("scorer/1", environment="production")
        approver.command("approve", version="scorer/1", environment="production")
        deployer.command("promote", version="scorer/1", environment="production")
    return Adapter(folder / "adapter", receipt)


@pytest.fixture
def named_base(adapter, tmp_path_factory, monkeypatch):
    """The base that the adapters of these tests name, in a new working directory."""
    monkeypatch.chdir(tmp_path_factory.mktemp("server"))
    return shutil.copytree(adapter.folder.parent / "base", Path.cwd() / "TinyLlama-1.1B")
