"""Short histories about named authors (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable

from generator import TESTS
from history import Artifact, Policy, Question
from pinned import A2, B1, Script
from pinned_retractions import deny, retract

TRAINED = Artifact("trained", frozenset(["trained weights"]))
QUESTION = Question(TRAINED.root, "production")


def register(script: Script, *authors: str, run: str = "") -> None:
    script.do("register", A2, word="adapter", artifact=TRAINED, names=("base/b1",), authors=authors, other=run)


def named_and_completing_people_cannot_vote(script: Script) -> None:
    run = "model/a/run/r"
    script.set_up()
    script.administer("role grant", "principal/viv", word="author")
    script.do("run start", run, names=("base/b1",), authors=("val",))
    script.do("run complete", run, ("viv",), root=TRAINED.root)
    register(script, run=run)
    script.do("register", B1, word="quantised", artifact=Artifact("small"), names=("base/b1", A2))
    for version in (A2, B1):
        request = script.do("request", version, environment="production")
        for person in ("val", "viv"):
            deny(script, "vote_void", "approve", version, (person,), environment="production", target=request)
        script.do("approve", version, ("vic",), environment="production", target=request)


def failure_of_a_named_author_stays(script: Script) -> None:
    script.set_up()
    register(script, "gus")
    script.approve(A2)
    script.do("evaluate", A2, ("gus",), word="failed", test=TESTS[0])
    script.do("evaluate", A2, word="passed", test=TESTS[0])
    script.expect(QUESTION, "evaluation_failed")
    script.do("evaluate", A2, ("gus",), word="passed", test=TESTS[0])
    script.expect(QUESTION, "")


def named_authors_can_retract(script: Script) -> None:
    script.set_up()
    register(script, "gus", "val")
    retract(script, A2, ("gus", "val"))


PINNED_AUTHORS: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (8, Policy(independent=True), named_and_completing_people_cannot_vote),
    (8, Policy(), failure_of_a_named_author_stays),
    (8, Policy(), named_authors_can_retract),
]
