"""Histories with stated answers for the table of adverse records in docs/concepts.md."""

from __future__ import annotations

from collections.abc import Callable

from history import DAY, START, Artifact, Limit, Policy, Question
from identities import prompts
from pinned import A1, A2, B1, FILES, REVIEWERS, Script
from session import Failure

APP, WEIGHTS = "model/b/version/app", Question("files", "production", version=A1)
TRAINED = Question("trained", "production")


def application(script: Script, name: str = APP, folder: str = "p1", approved: bool = True) -> Question:
    artifact = prompts(folder, FILES.root)
    script.do("register", name, word="adapter", artifact=artifact, names=("base/b1", A1))
    if approved:
        script.approve(name)
    return Question(artifact.root, "production", version=name)


def train_further(script: Script) -> None:
    script.do("register", A2, word="adapter", artifact=Artifact("trained", frozenset(["more"])), names=("base/b1", A1))
    script.approve(A2)


def deploy(script: Script, question: Question, endpoint: str, environment: str = "production") -> None:
    transition = script.session.model.approvals[question.version, environment].record.step.id
    script.do("deploy start", endpoint, ("ops",), other=question.version, target=transition)
    script.do("deploy activate", endpoint, ("ops",), root=question.root)


def monitor(script: Script, endpoint: str, root: str, outcome: str, days_ago: int) -> None:
    end = START - days_ago * DAY
    script.do("monitor", endpoint, ("ops",), root=root, other="safety", word=outcome, since=end - DAY, time=end)


def reject(script: Script, rejecter: str) -> None:
    request = script.do("request", A1, environment="production")
    script.do("reject", A1, (rejecter,), environment="production", target=request)


def breach_reaches_applications(script: Script) -> None:
    """New prompts keep a breach, until a report about what serves at its endpoint."""
    script.set_up()
    script.approve(A1)
    deploy(script, WEIGHTS, "endpoint/web")
    monitor(script, "endpoint/web", "files", "breach", 5)
    app = application(script)
    train_further(script)
    script.expect(app, "", "monitoring_breach")
    script.expect(TRAINED, "")
    monitor(script, "endpoint/web", app.root, "within", 4)  # it does not serve there yet
    deploy(script, app, "endpoint/web")
    deploy(script, WEIGHTS, "endpoint/batch")
    monitor(script, "endpoint/batch", "files", "within", 3)  # an application still serves at web
    script.expect(WEIGHTS, "", "monitoring_breach")
    monitor(script, "endpoint/web", app.root, "within", 2)
    script.expect(WEIGHTS, "")
    other = application(script, "model/b/version/other", "p2")
    monitor(script, "endpoint/web", app.root, "breach", 1)
    for question in (WEIGHTS, other):
        script.expect(question, "")


def breach_at_a_retired_endpoint(script: Script) -> None:
    """From level 6 on, a later report ends it where the weights serve at least as near to production."""
    script.set_up()
    script.approve(A1)
    script.do("promote", A1, environment="qa")
    deploy(script, WEIGHTS, "endpoint/qa", "qa")
    deploy(script, WEIGHTS, "endpoint/web")
    monitor(script, "endpoint/web", "files", "breach", 5)
    script.do("deploy retire", "endpoint/web", ("ops",), root="files")
    monitor(script, "endpoint/qa", "files", "within", 4)
    monitor(script, "endpoint/batch", "files", "within", 4)
    deploy(script, WEIGHTS, "endpoint/batch")
    monitor(script, "endpoint/batch", "files", "within", 6)
    script.expect(WEIGHTS, "", "monitoring_breach")
    monitor(script, "endpoint/batch", "files", "within", 3)
    script.expect(WEIGHTS, "", *["monitoring_breach"] * (script.session.model.level < 6))


def deprecation_and_retirement(script: Script) -> None:
    """They warn copies and applications, deny nothing, and spare what was trained further."""
    script.set_up()
    script.register(B1, "dataset/d1")
    script.approve(B1)
    copy = Question(FILES.root, "production", version=B1)
    script.do("deprecate", A1)
    retirement = script.do("retire", A1)
    app = application(script)
    train_further(script)
    is_new = script.session.model.level > 5
    for question in (copy, app):
        script.expect(question, "", *["deprecated", "weights_retired"] * is_new)
    script.expect(TRAINED, "")
    if is_new:
        script.do("set aside", A1, REVIEWERS, word="plain", target=retirement)
        script.expect(app, "", "deprecated")


def replacement_and_archiving(script: Script) -> None:
    script.set_up()
    app = application(script)
    script.do("retire", A1, word="replaced")
    script.expect(app, "")
    script.do("model archive", "model/a")
    script.expect(app, "", "model_archived")


def withdrawal_of_the_weights(script: Script) -> None:
    """It warns applications in that environment, until either is approved again."""
    script.set_up()
    app = application(script)
    script.do("promote", APP, environment="qa")
    for renewed in (A1, APP):
        script.do("withdraw", A1, ("vic",), environment="production", target=script.approve(A1))
        script.expect(app, "", "approval_withdrawn")
        script.expect(app._replace(environment="qa"), "")
        script.approve(renewed)
        script.expect(app, "")


def rollback_from_the_weights(script: Script) -> None:
    """An application cannot lose the warning while its approved weights have it."""
    script.set_up()
    script.approve(A1)
    train_further(script)
    deploy(script, WEIGHTS, "endpoint/web")
    script.do("deploy rollback", "endpoint/web", ("ops",), root="files", to_root="trained", word="safety")
    app = application(script)
    script.expect(app, "", "rolled_back")
    script.approve(A1)
    script.expect(app, "")


def rejection_and_its_rejecter(script: Script) -> None:
    """Only the rejecter's vote for the same behaviour ends a rejection, and only while its key is trusted."""
    script.set_up()
    reject(script, "vic")
    app = application(script)
    script.expect(app, "", "rejected")
    script.approve(A1)
    vote = script.session.model.all("approve")[-1].step.id
    request = script.do("request", A1, environment="production")
    other = script.do("approve", A1, ("val",), environment="production", target=request)
    script.do("promote", A1, environment="production", target=request, listed=(other,))
    for question in (WEIGHTS, app):
        script.expect(question, "")
    script.administer("key revoke", "principal/vic", target=vote)
    script.expect(WEIGHTS, "", "rejected")


def rejection_by_two_people(script: Script) -> None:
    script.set_up()
    reject(script, "val")
    reject(script, "vic")
    script.approve(A1)
    script.expect(WEIGHTS, "", "rejected")


def raised_tier_applies_in_service(script: Script) -> None:
    """From level 6 on, an assessment of the weights selects the rules for deploying and monitoring an application."""
    script.set_up()
    script.approve(A1)
    app, model = application(script), script.session.model
    transition = model.approvals[APP, "production"].record.step.id
    deploy(script, WEIGHTS, "endpoint/web")
    deploy(script, app, "endpoint/web")
    script.do("deploy start", "endpoint/batch", ("ops",), other=APP, target=transition)
    script.do("assess", A1, tier=2)
    script.do("monitor", "endpoint/web", ("ops",), root=app.root, other="drift", word="measured")
    script.expect(app, "", *["monitoring_breach"] * (model.level > 5), "stricter_tier")
    attempt = script.generator.do
    allowed = (
        attempt("deploy activate", "endpoint/batch", by=("ops",), root=app.root),
        attempt("monitor", "endpoint/web", by=("ops",), root=app.root, other="quality", word="within"),
        attempt("deploy start", "endpoint/web", by=("ops",), other=APP, target=transition),
        attempt("alias set", "model/b", by=("gail",), other=APP, environment="production"),
    )
    if any(bool(each) != (model.level < 6) for each in allowed):
        raise Failure("pinned", f"the steps with a raised tier gave {allowed}")
    # A raised tier denies no stop.
    script.do("monitor", "endpoint/web", ("ops",), root=app.root, other="quality", word="breach")
    script.do("deploy rollback", "endpoint/web", ("ops",), root=app.root, to_root="files", word="capacity")


def new_grant_restores_no_emergency(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.do("incident open", "incident/i1", ("ops",))
    opening = script.do("breakglass open", "incident/i1", ("ops",), environment="production")
    for command in ("role revoke", "role grant"):
        script.administer(command, "principal/ops", word="deployer")
    script.generator.do("quarantine", A1, by=("ops",), target=opening)
    script.expect(WEIGHTS, "")


def emergency_covers_only_its_environment(script: Script) -> None:
    script.set_up()
    script.do("incident open", "incident/i1", ("ops",))
    opening = script.do("breakglass open", "incident/i1", ("ops",), environment="production")
    script.generator.do("quarantine", A1, by=("ops",), target=opening)
    script.approve(A1)
    script.expect(WEIGHTS, "")


def stop_again(script: Script, command: str, reason: str, *warnings: str) -> None:
    """From level 6 on, a stop that reaches further is recorded, but only once."""
    script.expect(WEIGHTS, "", *warnings)
    allowed = [bool(script.generator.do(command, B1, by=REVIEWERS)) for _ in range(2)]
    if allowed != [script.session.model.level > 5, False]:
        raise Failure("pinned", f"two further steps '{command}' gave {allowed}")
    if allowed[0]:
        script.expect(WEIGHTS, reason)


def wider_stop(script: Script, command: str = "quarantine", reason: str = "quarantined") -> None:
    script.set_up()
    script.approve(A1)
    script.register(B1, "dataset/d1")
    for person in ("bea", "bob"):
        script.administer("role grant", "principal/" + person, word="reviewer", other="model/b")
    script.do(command, B1, ("bea", "bob"))
    stop_again(script, command, reason, "outside_finding")


def wider_revocation(script: Script) -> None:
    wider_stop(script, "revoke", "revoked")


def stop_after_an_exemption(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.register(B1, "dataset/d1")
    script.do("set aside", B1, REVIEWERS, target=script.do("quarantine", B1), word="for", other=A1)
    stop_again(script, "quarantine", "quarantined")


def incident_after_a_late_observation(script: Script) -> None:
    """An observation counts from its stated time, whether or not the endpoint has the artifact when it is recorded."""
    script.set_up()
    script.approve(A1)
    for days in (2, 4):
        observed = START - days * DAY
        script.do("observe", "endpoint/web", ("ops",), root=FILES.root, time=observed)
        for offset in (-1, 0, 1):
            incident = f"incident/i{observed + offset}"
            script.do("incident open", incident, ("ops",), other="endpoint/web", time=observed + offset)
            script.expect(Question(FILES.root, "production"), "", *["incident"] * (offset >= 0))
            script.do("incident close", incident, ("ops",))


BY_TIER = Policy(serves_by_tier=True, drift=(Limit("psi", "", "at_most", "0.2"),))
PINNED_ADVERSE: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (6, Policy(), breach_reaches_applications),
    (5, Policy(), breach_at_a_retired_endpoint),
    (6, Policy(), breach_at_a_retired_endpoint),
    (5, Policy(), deprecation_and_retirement),
    (6, Policy(current_bases=True), deprecation_and_retirement),
    (6, Policy(), replacement_and_archiving),
    (6, Policy(), withdrawal_of_the_weights),
    (6, Policy(), rollback_from_the_weights),
    (6, Policy(), rejection_and_its_rejecter),
    (6, Policy(), rejection_by_two_people),
    (6, Policy(), new_grant_restores_no_emergency),
    (7, Policy(), emergency_covers_only_its_environment),
    *((level, Policy(), each) for level in (5, 6) for each in (wider_stop, wider_revocation, stop_after_an_exemption)),
    (6, Policy(), incident_after_a_late_observation),
    (5, BY_TIER, raised_tier_applies_in_service),
    (6, BY_TIER, raised_tier_applies_in_service),
]
