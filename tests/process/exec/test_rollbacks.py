#!/usr/bin/env python3
"""Goal: from feature level 9 on, a rollback for safety ends the gates that its signers have authority over.

Method: one real node that begins at level 8, a deployer for all endpoints, and one for a single endpoint.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger, promote, record
from runner.store_gate import gate, serving
from support import check, good, run, until

BLOCKED, DENIED = 22, 16


def deploy(endpoint: str, *versions: str) -> None:
    for version in versions:
        record("deployer", f"deploy start --endpoint={endpoint} --version=assistant/{version}")
        record("deployer", f"deploy activate --endpoint={endpoint} --root={version}")


def roll_back(who: str, version: str, cause: str = "safety"):
    words = f"deploy rollback --endpoint=chat --from=assistant/{version} --cause={cause} --key=keys/{who}"
    return good("tally", *words.split())


def answers(place: str, version: str, reason: str, *warnings: str) -> None:
    found = run("tally", "check", "--json", place, version).json()
    types = [warning["type"] for warning in found["warnings"] if warning["type"] != "not_deployed"]
    check((found["reason"] or "", types) == (reason, list(warnings)), f"{version} with {place}: {found}")


def an_earlier_rollback_keeps_its_effect() -> None:
    deploy("chat", "good", "early")
    said = roll_back("deployer", "early").text
    check("tally quarantine" in said, f"the rollback does not say that it stops nothing:\n{said}")
    preview = good("tally", "cluster", "upgrade", "--dry-run", "--json").json()
    check(preview["changes"] == [] and preview["may_quarantine_bases"] == ["principal/author"], str(preview))
    record("admin", "cluster upgrade --with=keys/second")
    answers("--endpoint=chat", "early", "", "rolled_back")


def a_global_deployer_stops_the_environment() -> None:
    deploy("chat", "unsafe")
    deploy("batch", "unsafe")
    record("author", "request --version=assistant/unsafe --environment=live")
    record("approver", "approve --version=assistant/unsafe")
    with gate("--endpoint=batch --grace=1s unsafe") as process:
        until(serving, "the model is served")
        said = roll_back("deployer", "unsafe").text
        until(lambda: process.poll() is not None, "the gate of the other endpoint ends")
        check(process.returncode == BLOCKED, f"the gate ended with {process.returncode}")
    check("endpoint/batch" in said, f"the rollback does not name the other endpoint:\n{said}")
    check("everywhere in live" in said and "not its conversions" in said, f"the rollback omits its reach:\n{said}")
    answers("--environment=live", "unsafe", "rolled_back")
    answers("--endpoint=chat", "good", "")
    for words in "deploy start --endpoint=chat", "promote --environment=live":  # the votes are older
        result = run("tally", *words.split(), "--version=assistant/unsafe", "--key=keys/deployer")
        check(result.status == DENIED, result.text)
    promote("unsafe")
    answers("--environment=live", "unsafe", "")


def a_scoped_deployer_stops_one_endpoint() -> None:
    record("admin", "role grant --principal=author --role=deployer --scope=endpoint/chat --with=keys/second")
    deploy("chat", "unfair")
    deploy("batch", "unfair")
    said = roll_back("author", "unfair", "fairness").text
    check("only in checks for endpoint/chat" in said, said)
    answers("--endpoint=batch", "unfair", "", "rolled_back")
    answers("--environment=live", "unfair", "", "rolled_back")
    answers("--endpoint=chat", "unfair", "rolled_back")
    index = run("tally", "check", "--json", "--endpoint=chat", "unfair").json()["cause"]["record"]
    record("approver", f"override --subject=endpoint/chat --event={index} --file=unfair/weights --with=keys/peer")
    answers("--endpoint=chat", "unfair", "")


def another_cause_only_warns() -> None:
    deploy("chat", "slow")
    roll_back("deployer", "slow", "quality")
    answers("--endpoint=chat", "slow", "", "rolled_back")


with ledger(1, "--feature-level=8"):
    record("admin", "endpoint register --endpoint=batch --environment=live --kind=batch")
    for name in "good", "early", "unsafe", "unfair", "slow":
        approve(name)
    an_earlier_rollback_keeps_its_effect()
    a_global_deployer_stops_the_environment()
    a_scoped_deployer_stops_one_endpoint()
    another_cause_only_warns()
