"""Short histories about rollbacks for safety or fairness (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import caps
from history import ENDPOINTS, START, Artifact, Policy, Question
from pinned import A1, A2, B1, REVIEWERS, Script
from pinned_adverse import application
from pinned_forgeries import wait
from pinned_results import PRODUCTION, deny
from pinned_stops import OPS, WEB
from session import Failure

BATCH = "endpoint/batch"
HARMFUL = Question("files", "production", version=A1)


def begin(script: Script) -> None:
    """Approve A1 and A2, whose files are `earlier`, and let A1 serve at both endpoints of production."""
    script.set_up()
    script.do("register", A2, word="adapter", artifact=Artifact("earlier"), names=("base/b1",))
    script.administer("role grant", "principal/sue", word="deployer", other=WEB)
    for version in (A2, A1):
        script.approve(version)
    for endpoint in (WEB, BATCH):
        deploy(script, endpoint)


def start(script: Script, version: str = A1) -> dict[str, Any]:
    return {"other": version, "target": script.session.model.approvals[version, "production"].record.step.id}


def deploy(script: Script, endpoint: str, version: str = A1) -> None:
    script.do("deploy start", endpoint, OPS, **start(script, version))
    script.do("deploy activate", endpoint, OPS, root=script.session.model.lineage.subjects[version].root)


def roll_back(script: Script, by: str = "ops", cause: str = "safety", **fields: Any) -> int:
    return script.do("deploy rollback", WEB, (by,), word=cause, **{"root": "files", "to_root": "earlier"} | fields)


def expect_at(script: Script, endpoint: str, reason: str) -> None:
    session = script.session
    step, question = session.history.steps[-1], Question("files", ENDPOINTS[endpoint])
    if (answer := session.ask_at(step, endpoint, question)).reason != reason:
        raise Failure("pinned", f"the model answers {answer} at {endpoint}", question)
    session.ask("proof", step, question._replace(environment=endpoint), answer)


def a_global_deployer_stops_the_environment(script: Script) -> None:
    begin(script)
    script.approve(A1, environment="production-eu")
    roll_back(script)
    script.expect(HARMFUL, "rolled_back")
    expect_at(script, BATCH, "rolled_back")
    script.expect(HARMFUL._replace(environment="production-eu"), "", "rolled_back")
    script.expect(Question("earlier", "production"), "")
    deny(script, "deploy start", BATCH, OPS, **start(script))
    deny(script, "alias set", "model/a", other=A1, **PRODUCTION)
    deny(script, "deploy rollback", WEB, OPS, root="earlier", to_root="files", word="health")
    script.approve(A1)
    script.expect(HARMFUL, "")
    deploy(script, WEB)


def a_local_deployer_stops_one_endpoint(script: Script) -> None:
    """Roles for all present endpoints do not cover future ones."""
    begin(script)
    script.administer("role grant", "principal/sue", word="deployer", other=BATCH)
    script.do("deploy start", WEB, OPS, **start(script))
    roll_back(script, "sue", "fairness")
    expect_at(script, WEB, "rolled_back")
    expect_at(script, BATCH, "")
    script.expect(HARMFUL, "", "rolled_back")
    deny(script, "deploy activate", WEB, OPS, root="files")
    deny(script, "deploy rollback", WEB, OPS, root="earlier", to_root="files", word="health")
    deploy(script, BATCH)


def a_responder_stops_the_environment(script: Script) -> None:
    begin(script)
    script.administer("role grant", "principal/sue", word="deployer", other="incident")
    script.do("incident open", "incident/i1", ("sue",))
    opening = script.do("breakglass open", "incident/i1", ("sue",), word="roll_back", **PRODUCTION)
    roll_back(script, "sue", target=opening)
    script.expect(HARMFUL, "rolled_back")


def other_rollbacks_only_warn(script: Script) -> None:
    """They have another cause, or are from before the upgrade."""
    begin(script)
    is_old = script.session.model.level < 9
    rollback = roll_back(script, cause="safety" if is_old else "health")
    if is_old:
        script.generator.upgrade(9)
    deny(script, "set aside", WEB, REVIEWERS, word="plain", target=rollback)
    script.expect(HARMFUL, "", "rolled_back")
    deploy(script, WEB)


def a_rollback_stops_copies_but_not_what_it_restores(script: Script) -> None:
    begin(script)
    weights = frozenset(["shared"])
    behaviours = {"harmful": "one", "restored": "one", "copy": "one", "other": "two"}
    for root, behaviour in behaviours.items():
        name, files = "model/b/version/" + root, Artifact(root, weights, behaviour=behaviour)
        script.do("register", name, word="adapter", artifact=files, names=("base/b1",))
        script.approve(name)
    deploy(script, WEB, "model/b/version/harmful")
    roll_back(script, root="harmful", to_root="restored")
    for root in ("harmful", "copy"):
        script.expect(Question(root, "production"), "rolled_back")
    for root in ("restored", "other"):
        script.expect(Question(root, "production"), "", "rolled_back")


def an_application_only_gets_a_warning(script: Script) -> None:
    begin(script)
    prompts = application(script)
    roll_back(script)
    script.expect(prompts, "", "rolled_back")


def earlier_consent_does_not_end_a_rollback(script: Script) -> None:
    """The request is for a copy under another model."""
    begin(script)
    script.register(B1)
    request = script.do("request", B1, **PRODUCTION)
    vote = script.do("approve", B1, ("vic",), target=request, **PRODUCTION)
    roll_back(script, "sue")
    deny(script, "promote", B1, target=request, listed=(vote,), **PRODUCTION)
    script.approve(B1)


def a_late_promotion_does_not_end_a_rollback(script: Script) -> None:
    """Staging needs no request."""
    begin(script)
    script.do("promote", A2, environment="qa")
    script.do("deploy start", "endpoint/qa", OPS, other=A1, target=script.do("promote", A1, environment="qa"))
    script.do("deploy activate", "endpoint/qa", OPS, root="files")
    wait(script, 1)
    script.do("deploy rollback", "endpoint/qa", OPS, root="files", to_root="earlier", word="safety")
    deny(script, "promote", A1, environment="qa", drafted=START + 1)
    script.expect(HARMFUL._replace(environment="qa"), "rolled_back")
    script.do("promote", A1, environment="qa")
    script.expect(HARMFUL._replace(environment="qa"), "")


def an_override_ends_a_rollback(script: Script) -> None:
    begin(script)
    script.register(B1)
    script.approve(B1)
    rollback, copy = roll_back(script), HARMFUL._replace(version=B1)
    deny(script, "set aside", WEB, word="plain", target=rollback)
    script.do("set aside", WEB, REVIEWERS, word="for", other=B1, target=rollback)
    script.expect(copy, "")
    script.expect(HARMFUL, "rolled_back")
    forged = script.do("set aside", WEB, ("gail", "val"), word="plain", target=rollback)
    script.expect(HARMFUL, "")
    script.administer("key revoke", "principal/val", target=forged)
    script.expect(HARMFUL, "rolled_back")


def a_narrower_rollback_leaves_the_wider_one(script: Script) -> None:
    """Only A1 is approved again, so the first rollback still stops its copy."""
    begin(script)
    script.register(B1)
    script.approve(B1)
    script.administer("role grant", "principal/sue", word="deployer")
    roll_back(script, "sue")
    script.administer("role revoke", "principal/sue", word="deployer")
    script.approve(A1)
    deploy(script, WEB)
    roll_back(script, "sue")
    script.expect(HARMFUL, "", "rolled_back")
    script.expect(HARMFUL._replace(version=B1), "rolled_back")


def an_override_leaves_another_rollback(script: Script) -> None:
    """The last rollback repeats only the one before it. The copy is never approved again."""
    begin(script)
    script.register(B1)
    script.approve(B1)
    script.administer("role grant", "principal/sue", word="deployer")
    rollbacks = []
    for person, cause in (("sue", "safety"), ("ops", "fairness"), ("ops", "safety"), ("ops", "safety")):
        rollbacks.append(roll_back(script, person, cause))
        script.approve(A1)
        deploy(script, WEB)
    deny(script, "set aside", WEB, REVIEWERS, word="plain", target=rollbacks.pop(2))
    for each in reversed(rollbacks):
        script.expect(HARMFUL._replace(version=B1), "rolled_back")
        script.do("set aside", WEB, REVIEWERS, word="plain", target=each)
    script.expect(HARMFUL._replace(version=B1), "")


@caps.small
def a_rollback_outlasts_many_findings(script: Script) -> None:
    """Summaries take the place of the older findings."""
    begin(script)
    request = script.do("request", A1, **PRODUCTION)
    roll_back(script, "sue")
    for _ in range(6):
        script.do("release", A1, REVIEWERS, target=script.do("quarantine", A1))
    expect_at(script, WEB, "rolled_back")
    script.expect(HARMFUL, "", "rolled_back")
    deny(script, "approve", A1, ("vic",), target=request, **PRODUCTION)


PINNED_ROLLBACKS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (9, Policy(), a_global_deployer_stops_the_environment),
    (9, Policy(), a_local_deployer_stops_one_endpoint),
    (9, Policy(), a_responder_stops_the_environment),
    *((level, Policy(), other_rollbacks_only_warn) for level in (8, 9)),
    (9, Policy(), a_rollback_stops_copies_but_not_what_it_restores),
    (9, Policy(), an_application_only_gets_a_warning),
    (9, Policy(), earlier_consent_does_not_end_a_rollback),
    (9, Policy(), a_late_promotion_does_not_end_a_rollback),
    (9, Policy(), an_override_ends_a_rollback),
    (9, Policy(), a_narrower_rollback_leaves_the_wider_one),
    (9, Policy(), an_override_leaves_another_rollback),
    (9, Policy(), a_rollback_outlasts_many_findings),
]
