"""Short histories in which a report or a list of approvers could claim more than the ledger decided (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable

from generator import TESTS
from history import DAY, FORGERS, START, Artifact, Policy
from pinned import A1, A2, Script
from pinned_adverse import WEIGHTS, deploy, monitor, reject
from pinned_forgeries import LAX, STRICT, declare, publish, wait
from properties_ledger import Trial
from properties_reports import mirrored, reports, time_text
from properties_surfaces import milliseconds
from properties_votes import compare_approvers
from session import Failure


def require(found: object, expected: object) -> None:
    if found != expected:
        raise Failure("pinned", f"found {found}, but expected {expected}")


def check_reports(script: Script) -> Trial:
    """Check the property at the end of the history, and leave its ledger open for further reports."""
    script.session.finish()
    trial = Trial(script.session, "Reports", len(script.session.trace) - 1)
    reports(trial)
    return trial


def old_results(trial: Trial, time: int, option: str = "") -> list[tuple[str, str, int]]:
    rows = mirrored(trial, f"overdue --at={time_text(START + time)} {option}".strip())
    return [(row["subject"], row["limit"], milliseconds(row["due"]) - START) for row in rows if row["limit"]]


def approve_tested(script: Script, version: str = A1) -> int:
    result = script.do("evaluate", version, ("gus",), word="passed", test=TESTS[0])
    script.approve(version, result)
    return result


def only_counted_votes_approve(script: Script) -> None:
    """The rejecter's vote has lapsed, and the promotion does not list another one."""
    script.set_up()
    reject(script, "val")
    request = script.do("request", A1, environment="production")
    people = ("val", "vic", "viv")
    votes = tuple(script.do("approve", A1, (each,), target=request, environment="production") for each in people)
    script.administer("principal suspend", "principal/val")
    promotion = script.do("promote", A1, target=request, listed=votes[:2], environment="production")
    stored = tuple(each.step.by[0] for each in script.session.model.stored_votes[promotion])
    if script.session.model.level < 7:
        require(stored, people)
        script.generator.upgrade(7)
        script.expect(WEIGHTS, "")
    else:
        require(stored, ("vic",))
        script.expect(WEIGHTS, "", "rejected")


def a_lapsed_vote_that_no_clause_needs(script: Script) -> None:
    script.set_up()
    script.approve(A1, environment="qa")
    script.session.finish()
    trial = Trial(script.session, "Votes", len(script.session.trace) - 1)
    [vote] = trial.earlier("approve")
    compare_approvers(trial, {vote.id: vote}, vote, ("principal suspend",))
    require(script.session.coverage["Votes approvers"], 1)


def the_policy_limits_the_age(script: Script) -> None:
    """The policy allows 120 days, which is more than the default of --max-age."""
    script.set_up()
    approve_tested(script)
    deploy(script, WEIGHTS, "endpoint/web")
    wait(script, 121)
    script.expect(WEIGHTS, "", "stale_evaluation")
    trial, limit = check_reports(script), 120 * DAY
    require(old_results(trial, limit), [])
    require(old_results(trial, limit, "--max-age=90d"), [(A1, "max-age", 90 * DAY)])
    for option in ("", "--max-age=90d", "--max-age=365d"):
        require(old_results(trial, limit + 1, option), [(A1, "policy", limit)])


def a_new_policy_makes_a_batch_model_overdue(script: Script) -> None:
    """A2 has never served, and A1 serves no longer."""
    script.set_up()
    script.do("register", A2, word="adapter", artifact=Artifact("batch"), names=("base/b1",))
    approve_tested(script)
    approve_tested(script, A2)
    deploy(script, WEIGHTS, "endpoint/web")
    script.do("deploy retire", "endpoint/web", ("ops",), root=WEIGHTS.root)
    publish(script, Policy(max_age=(5 * DAY,) * 3), "root1")
    wait(script, 6)
    require(old_results(check_reports(script), 6 * DAY), [(A2, "policy", 5 * DAY)])


def a_breach_at_another_endpoint(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    for endpoint in ("endpoint/web", "endpoint/batch"):
        deploy(script, WEIGHTS, endpoint)
    monitor(script, "endpoint/web", WEIGHTS.root, "breach", 1)
    script.expect(WEIGHTS, "", "monitoring_breach")
    check_reports(script)


def a_compromised_result_affects_its_approval(script: Script) -> None:
    script.set_up()
    result = approve_tested(script)
    deploy(script, WEIGHTS, "endpoint/web")
    script.do("evaluate", A1, word="passed", test=TESTS[1])
    declare(script, result, "gus")
    script.expect(WEIGHTS, "evidence_retracted")
    check_reports(script)


def an_old_approval_under_a_forged_policy(script: Script) -> None:
    """The honest policy denies the approval, or gives it a lifetime."""
    script.set_up()
    since = publish(script, LAX)
    script.approve(A1)
    script.generator.upgrade(7)
    declare(script, since)
    wait(script, 6)
    script.expect(WEIGHTS, "key_compromised" if script.session.history.policy == STRICT else "approval_expired")
    check_reports(script)


def a_clearing_pass_loses_its_data(script: Script) -> None:
    """The test data of the pass that cleared a failure are withdrawn from a later date."""
    script.set_up()
    script.do("dataset register", "dataset/tests", artifact=Artifact("tests"))
    for outcome in ("failed", "passed"):
        script.do("evaluate", A1, ("gus",), word=outcome, test=TESTS[0], tested_on=("dataset/tests",))
    script.do("dataset withdraw", "dataset/tests", time=START + 5 * DAY)


def a_failure_returns_without_a_record(script: Script) -> None:
    a_clearing_pass_loses_its_data(script)
    trial = check_reports(script)
    for days, tests in ((4, ""), (5, "failed")):
        [row] = mirrored(trial, f"derived --base=b1 --at={time_text(START + days * DAY)}")
        require(row["tests"], tests)


def a_forged_reinstatement(script: Script) -> None:
    script.set_up()
    suspension = script.do("principal suspend", "principal/viv", ("root1", "root2"))
    declare(script, script.do("principal reinstate", "principal/viv", (FORGERS[0], "root2"), target=suspension))
    rows = mirrored(check_reports(script), "access")
    require([row["until"] for row in rows if row["what"] == "suspension"], [""])


PINNED_CLAIMS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    *((level, Policy(), only_counted_votes_approve) for level in (6, 7)),
    *((level, Policy(max_age=(120 * DAY,) * 3), the_policy_limits_the_age) for level in (4, 7)),
    (7, Policy(), a_lapsed_vote_that_no_clause_needs),
    (7, Policy(), a_new_policy_makes_a_batch_model_overdue),
    (7, Policy(), a_breach_at_another_endpoint),
    (7, Policy(), a_compromised_result_affects_its_approval),
    *((6, each, an_old_approval_under_a_forged_policy) for each in (STRICT, Policy(valid_for=(5 * DAY,) * 3))),
    (7, Policy(), a_clearing_pass_loses_its_data),
    (7, Policy(), a_failure_returns_without_a_record),
    (7, Policy(), a_forged_reinstatement),
]
