"""Histories at the caps of the lists in candidate_lists.py, and endpoints from before feature level 7."""

from __future__ import annotations

from collections.abc import Callable

import caps
from generator_evidence import HOLDOUT
from history import DAY, START, UNSPECIFIED, Artifact, Policy, Question
from identities import ANY, GPT
from pinned import A1, B1, FILES, JOB, Script, delegate, train_by_recipe
from pinned_adverse import deploy
from pinned_combinations import AT_LEAST, host, prompt, recipe_approves_prompts
from session import Failure

SAME_FILES = Question(FILES.root, "production")
ANY_PROMPT = Question(f"{ANY}@{GPT}", "production", hosted=True)
WEB = "endpoint/web"


def expect_version(script: Script, question: Question, version: str, *warnings: str) -> None:
    script.expect(question, "", *warnings)
    if (answer := script.session.model.answer(question)).version != version:
        raise Failure("pinned", f"the model answers {answer}", question)


def expect_at(script: Script, endpoint: str, question: Question, reason: str, *warnings: str) -> None:
    session, step = script.session, script.session.history.steps[-1]
    answer = session.ask_at(step, endpoint, question)
    if (answer.reason, answer.warnings) != (reason, frozenset(warnings)):
        raise Failure("pinned", f"the model answers {answer}", question)
    session.ask("proof", step, question._replace(environment=endpoint), answer)


# ---- One artifact ----


def register_again(script: Script, count: int = 3) -> list[str]:
    """Register and approve the files of A1 as further versions."""
    versions = [script.generator.fresh("model/a/version/again") for _ in range(count)]
    for version in versions:
        script.register(version)
        script.approve(version)
    return versions


@caps.small
def older_approval_lasts_longer(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    script.administer("policy publish", "policy/generated", policy=Policy(valid_for=(DAY, 0, 0)))
    register_again(script)
    script.do("wait", "", (), time=START + 2 * DAY)
    expect_version(script, SAME_FILES, A1, "stricter_policy")


@caps.small
def listed_versions_are_retired(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    versions = register_again(script)
    script.expect(SAME_FILES._replace(version=A1), "")
    for version in versions:
        script.do("retire", version, word="replaced")
    expect_version(script, SAME_FILES, A1)
    script.do("withdraw", A1, environment="production", target=script.approve(A1))
    script.expect(SAME_FILES, "not_approved")


@caps.small
def listed_approvals_are_compromised(script: Script) -> None:
    script.set_up()
    promotion = script.approve(A1)
    register_again(script)
    script.administer("key revoke", "principal/vic", target=promotion)
    expect_version(script, SAME_FILES, A1)


@caps.small
def unlisted_version_is_stopped_and_spared(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    register_again(script)
    quarantine = script.do("quarantine", A1)
    script.expect(SAME_FILES, "quarantined")
    script.do("set aside", A1, ("gus", "val"), word="for", other=A1, target=quarantine)
    expect_version(script, SAME_FILES, A1)


@caps.small
def other_models_and_bases_stay_listed(script: Script) -> None:
    script.set_up()
    script.register(B1)
    script.approve(B1)
    script.do("base register", "base/other", artifact=Artifact("other"))
    script.do("register", "model/a/version/other", word="adapter", artifact=FILES, names=("base/other",))
    script.approve("model/a/version/other")
    register_again(script)
    expect_version(script, SAME_FILES._replace(model="model/b"), B1)
    expect_version(script, SAME_FILES._replace(base_root="other"), "model/a/version/other")


# ---- Any prompt ----


def release_prompt(script: Script, model: str) -> Question:
    folder = script.generator.fresh("prompt")
    question = host(script, f"model/{model}/version/{folder}", folder)
    script.approve(question.version)
    return question


@caps.small
def busy_team_displaces_no_other(script: Script) -> None:
    script.set_up()
    first, second = (release_prompt(script, "b") for _ in range(2))
    for _ in range(4):
        script.do("retire", release_prompt(script, "a").version, word="replaced")
    expect_version(script, ANY_PROMPT, second.version)
    script.do("quarantine", second.version)
    expect_version(script, ANY_PROMPT._replace(model="model/b"), first.version, "stopped_application")
    expect_version(script, ANY_PROMPT._replace(version=first.version, strict=True), first.version)


@caps.small
def restored_prompt_is_stopped(script: Script) -> None:
    """A prompt that left the lists returns when it goes live, and later approvals do not hide its stop."""
    script.set_up()
    old, *_ = [release_prompt(script, "a") for _ in range(4)]
    deploy(script, old, WEB)
    for _ in range(4):
        release_prompt(script, "a")
    expect_at(script, WEB, ANY_PROMPT._replace(strict=True), "")
    script.do("quarantine", old.version)
    expect_at(script, WEB, ANY_PROMPT, UNSPECIFIED)
    for model in ("", "model/a"):
        script.expect(ANY_PROMPT._replace(model=model), "", "stopped_application")


def strict_check_chooses_an_older_prompt(script: Script) -> None:
    """The proof is made without `strict`, and must have the results of both versions."""
    script.set_up()
    _, older, newer = (release_prompt(script, "a") for _ in range(3))
    script.do("incident open", "incident/i1", ("ops",), other=newer.version)
    expect_version(script, ANY_PROMPT, newer.version, "incident")
    expect_version(script, ANY_PROMPT._replace(strict=True), older.version)


# ---- Siblings ----


@caps.small
def finding_of_an_old_sibling_counts_again(script: Script) -> None:
    script.set_up()
    delegate(script)
    result = train_by_recipe(script, AT_LEAST)
    passes = {}
    for number in range(5):
        prompt(script, version := f"model/a/version/old{number}", f"old{number}")
        script.do("evaluate", version, JOB, word="failed", test=HOLDOUT)
        passes[version] = script.do("evaluate", version, ("gus",), **result | {"word": "passed"})
    assert recipe_approves_prompts(script, "p1")
    oldest = min(passes)
    script.do("evaluate retract", oldest, ("gus",), target=passes[oldest])
    assert not recipe_approves_prompts(script, "p2")
    again = script.do("evaluate", oldest, ("gus",), **result | {"word": "passed"})
    assert recipe_approves_prompts(script, "p3")
    script.administer("key revoke", "principal/gus", target=again)
    assert not recipe_approves_prompts(script, "p4")


# ---- Endpoints ----


def endpoints_from_before_the_upgrade(script: Script) -> None:
    """The warning is the same before and after an event converts the endpoint's entry."""
    script.set_up()
    script.approve(A1)
    deploy(script, SAME_FILES._replace(version=A1), WEB)
    script.do("deploy retire", WEB, ("ops",), root=FILES.root)
    script.do("observe", "endpoint/batch", ("ops",), root=FILES.root)
    while script.session.model.level < 7:
        script.generator.upgrade(script.session.model.level + 1)
    for command, endpoint in (("deploy retire", "endpoint/batch"), ("observe", WEB), ("observe", "endpoint/batch")):
        expect_at(script, WEB, SAME_FILES, "", "not_deployed")
        expect_at(script, "endpoint/batch", SAME_FILES, "")
        script.do(command, endpoint, ("ops",), root=FILES.root)


def retired_observation_before_the_upgrade(script: Script) -> None:
    """The state cannot tell it from a deployment, so the preview announces a warning."""
    script.set_up()
    script.approve(A1)
    for command in ("observe", "deploy retire", "observe"):
        script.do(command, WEB, ("ops",), root=FILES.root)
    expect_at(script, WEB, SAME_FILES, "")
    script.generator.upgrade(7)
    expect_at(script, WEB, SAME_FILES, "", "not_deployed")


PINNED_LISTS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (7, Policy(), older_approval_lasts_longer),
    (7, Policy(), listed_versions_are_retired),
    (7, Policy(), listed_approvals_are_compromised),
    (7, Policy(), unlisted_version_is_stopped_and_spared),
    (7, Policy(), other_models_and_bases_stay_listed),
    (7, Policy(), busy_team_displaces_no_other),
    (7, Policy(), restored_prompt_is_stopped),
    (7, Policy(), strict_check_chooses_an_older_prompt),
    (7, Policy(services=True, recipe_votes=1), finding_of_an_old_sibling_counts_again),
    (4, Policy(), endpoints_from_before_the_upgrade),
    (6, Policy(), endpoints_from_before_the_upgrade),
    (7, Policy(), endpoints_from_before_the_upgrade),
    (6, Policy(), retired_observation_before_the_upgrade),
]
