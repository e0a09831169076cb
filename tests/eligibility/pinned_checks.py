"""Short histories about checks of data sets (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from history import Artifact, Policy, Question
from pinned import A1, B1, Script
from pinned_classes import D1, add_version, deny_promotion, vote
from pinned_lineage import add_data
from pinned_retractions import TWO, deny

CHECKED = Policy(checks_data=True)


def check(script: Script, data: str, result: str, by: str = "gus", name: str = "dbt") -> int:
    return script.do("check", data, (by,), word=result, other=name)


def refuse(script: Script, version: str) -> None:
    deny_promotion(script, version, vote(script, version))


def expect(script: Script, root: str, reason: str) -> None:
    script.expect(Question(root, "production"), reason)


def set_up(script: Script) -> None:
    """Let sam record checks, although the clause does not accept them."""
    script.set_up()
    script.administer("role grant", "principal/sam", word="evaluator")


def every_data_set_needs_a_stewards_pass(script: Script) -> None:
    set_up(script)
    version = add_version(script, "both", D1, more := add_data(script, "more"))
    check(script, D1, "passes")
    refuse(script, version)
    check(script, more, "skips")
    check(script, more, "passes", "sam")
    script.administer("role grant", "principal/sam", word="steward", other="model")
    refuse(script, version)
    script.administer("role grant", "principal/sam", word="steward", other=more)
    script.approve(version)


def failure_blocks_until_the_same_check_passes(script: Script) -> None:
    set_up(script)
    check(script, D1, "passes")
    script.approve(A1)
    check(script, D1, "fails", "gail")
    expect(script, "files", "")
    for result, by, name in (("skips", "gail", "dbt"), ("passes", "gail", "gx"), ("passes", "sam", "dbt")):
        check(script, D1, result, by, name)
        refuse(script, A1)
    script.do("check retract", D1, ("gus",), target=check(script, D1, "passes"))
    refuse(script, A1)
    check(script, D1, "passes")
    script.approve(A1)


def only_its_recorder_or_an_override_ends_a_failure(script: Script) -> None:
    set_up(script)
    check(script, D1, "passes")
    first, second = check(script, D1, "fails", "sam"), check(script, D1, "fails", "sam")
    deny(script, "failure_not_yours", "check retract", D1, ("gus",), target=second)
    script.do("check retract", D1, ("sam",), target=second)
    refuse(script, A1)
    override = script.do("set aside", D1, TWO[::-1], word="plain", target=first)
    script.approve(A1)
    script.administer("key revoke", "principal/" + TWO[1], target=override)
    expect(script, "files", "key_compromised")


def conversion_and_copy_keep_their_data(script: Script) -> None:
    set_up(script)
    refuse(script, small := add_version(script, "small", A1, kind="quantised"))
    script.register(B1)
    refuse(script, B1)
    check(script, D1, "passes")
    script.approve(small)


def sources_of_data_and_of_bases_need_no_check(script: Script) -> None:
    set_up(script)
    edition = add_data(script, "feb", names=(add_data(script, "jan"),))
    script.do("base register", "base/b2", artifact=Artifact("exported", frozenset(["weights"])))
    check(script, edition, "passes")
    version = "model/a/version/next"
    script.do("register", version, word="adapter", artifact=Artifact("next"), names=("base/b2", edition))
    script.approve(version)


def approval_depends_on_its_checks(script: Script) -> None:
    """It also depends on those behind an approved source, but not on that source's voters."""
    set_up(script)
    passed = check(script, D1, "passes")
    fields: dict[str, Any] = {"environment": "production", "target": script.do("request", A1, environment="production")}
    first_vote = script.do("approve", A1, ("viv",), **fields)
    script.do("promote", A1, listed=(first_vote,), **fields)
    script.approve(add_version(script, "next", A1))
    script.administer("key revoke", "principal/viv", target=first_vote)
    expect(script, "next", "")
    script.administer("key revoke", "principal/gus", target=passed)
    expect(script, "next", "key_compromised")
    refuse(script, A1)


def approved_source_stands_for_its_data(script: Script) -> None:
    """Adding the clause warns no approval. A promotion that needs one of those depends on it."""
    set_up(script)
    fields: dict[str, Any] = {"environment": "production", "target": script.do("request", A1, environment="production")}
    first_vote = script.do("approve", A1, ("viv",), **fields)
    script.do("promote", A1, listed=(first_vote,), **fields)
    script.generator.upgrade(8)
    script.administer("policy publish", "policy/generated", policy=CHECKED)
    expect(script, "files", "")
    check(script, today := add_data(script, "today"), "passes")
    script.approve(version := add_version(script, "next", A1, today))
    script.administer("key revoke", "principal/viv", target=first_vote)
    expect(script, "next", "key_compromised")
    refuse(script, version)


PINNED_CHECKS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (8, CHECKED, every_data_set_needs_a_stewards_pass),
    (8, CHECKED, failure_blocks_until_the_same_check_passes),
    (8, CHECKED, only_its_recorder_or_an_override_ends_a_failure),
    (8, CHECKED, conversion_and_copy_keep_their_data),
    (8, CHECKED, sources_of_data_and_of_bases_need_no_check),
    (8, CHECKED, approval_depends_on_its_checks),
    (7, Policy(), approved_source_stands_for_its_data),
]
