"""A second ledger on which a property plays a changed history.

It reads the reference model only for what a client would look up in order to encode an event: the manifest
root and the registration of a subject, and the current key of a person.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Iterable
from typing import Any

import commands
import events
from history import ENVIRONMENTS, Answer, Artifact, Metric, Question, Step
from lineage import Subject
from session import Failure, Played, Session, parse_answer, words_of

LEVEL = 6  # from which the properties hold
FIRST_ADDED = 2000  # the number of the first step that a property adds

NAMES = (("auc", ""), ("eval/loss", ""), ("rate", ""), ("rate", "sex=f"), ("rate", "sex=m"))
# These metrics meet every limit that the generator sets, and those miss every one.
BEST = tuple(Metric(*name, value) for name, value in zip(NAMES, ("1", "-1", "0.9", "0.4", "0.4")))
WORST = tuple(Metric(*name, value) for name, value in zip(NAMES, ("-2", "30", "0", "0", "0.9")))


class Violation(Failure):
    """A property does not hold. Shrinking checks only this property, at the same step."""

    def __init__(self, name: str, step: int, kind: str, text: str) -> None:
        super().__init__(f"{name}: {kind}", text)
        self.name, self.step = name, step


class Trial:
    """One check of one property, at one step of a history that has been played."""

    def __init__(self, session: Session, name: str, position: int) -> None:
        self.session, self.driver, self.name = session, session.driver, name
        self.at = session.trace[position]
        self.before = [each for each in session.trace[:position] if each.step.id not in session.denied]
        self.after = session.trace[position + 1 :]
        self.state = copy.copy(session.model)
        self.state.lineage = copy.copy(self.state.lineage)
        self.subjects = self.state.lineage.subjects = dict(self.state.lineage.subjects)
        self.notes: list[str] = []  # what the property changed
        self.added = FIRST_ADDED

    def violation(self, kind: str, text: str) -> Violation:
        self.session.failed_at = self.at.step.id
        return Violation(self.name, self.at.step.id, kind, "\n  ".join(("", *self.notes, text)))

    def count(self, what: str) -> None:
        self.session.coverage[f"{self.name} {what}"] += 1

    def earlier(self, *wanted: str) -> list[Step]:
        return [each.step for each in self.before if each.step.command in wanted]

    def kinds(self, environment: str) -> set[str]:
        """Return the kinds that the environment has had."""
        corrections = (each.word for each in self.earlier("correct") if each.subject == "environment/" + environment)
        return {ENVIRONMENTS[environment], *corrections}

    def is_production(self, environment: str) -> bool:
        """Has the environment always been of the kind production?"""
        return self.kinds(environment) == {"production"}

    def share_weights(self, one: str, other: str) -> bool:
        return bool(digests_of(self.registration(one)) & digests_of(self.registration(other)))

    def registration(self, version: str) -> Step:
        return next(each for each in self.earlier("register") if each.subject == version)

    def new_step(self, command: str, by: tuple[str, ...], subject: str, **fields: Any) -> Step:
        self.added += 1
        artifact: Artifact | None = fields.get("artifact")
        if artifact:
            self.subjects[subject] = Subject(subject, fields["word"], self.added, frozenset(), root=artifact.root)
        return Step(self.added, command, by, subject, **fields)

    def encode(self, step: Step, like: Played) -> Played:
        """Encode a step with the time, the policy and the keys that another one had."""
        self.state.now = like.time
        fields = events.payload(step, self.state, self.driver.compile(like.policy)[1])
        if step.command == "key revoke":
            key = self.session.key_of(step.subject.removeprefix("principal/"), step.target)
            fields["key_id"] = self.driver.call("key " + key)
        keys = ",".join(self.session.key_of(person, like.moment) for person in step.by)
        event = json.dumps(events.event(step, self.state, fields))
        return like._replace(step=step, request=f"{step.id} {keys} {event}")

    def open(self, history: Iterable[Played], signed: bool = False) -> None:
        """Start a new ledger with these steps."""
        self.driver.send(self.session.opening)
        if signed:
            self.driver.send("sign")
        for each in history:
            self.driver.send(line_of(each))

    def decide(self, verb: str, step: Step, like: Played) -> str:
        """Record a new step with `event`, or try it with `dry`. Return the decision."""
        decision = self.driver.call(f"{verb} {self.encode(step, like).request}")
        if verb == "event" and decision == "allowed":
            self.notes.append(commands.command(step, False))
        return decision

    def answer(self, question: Question, surface: str = "answer") -> Answer:
        return parse_answer(self.driver.call(f"{surface} {words_of(question)}"))


def digests_of(step: Step) -> set[str]:
    """Return the manifest root and the weight digests that a registration or the end of a run states."""
    artifact = step.artifact or Artifact(step.root)
    return {artifact.root, *artifact.primary, *artifact.secondary} - {""}


def line_of(played: Played) -> str:
    return f"clock {played.time}" if played.step.command == "wait" else "event " + played.request


def following(played: Played) -> Played:
    """Return the circumstances of a step that is added after this one."""
    return played._replace(moment=played.moment + 1)
