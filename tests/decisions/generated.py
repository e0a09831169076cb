"""Plays the generators of tests/eligibility at any feature level, and asks questions after each step."""

from __future__ import annotations

import json
from random import Random

import events
from generator import Generator
from generator_checks import CheckGenerator
from generator_classes import ClassGenerator, ServiceClassGenerator
from generator_evidence import EvidenceGenerator
from generator_registrations import ADMINS
from generator_services import ServiceGenerator
from history import ENDPOINTS, ROLES_FOR, Policy, Question, Step
from session import Driver, Session, words_of

ACTIONS = 26
GENERATORS = {
    "general": Generator,
    "evidence": EvidenceGenerator,
    "services": ServiceGenerator,
    "classes": ClassGenerator,
    "service_classes": ServiceClassGenerator,
    "checks": CheckGenerator,
}


class Survey(Session):
    """A session that predicts nothing. The reference model only follows the ledger, to guide the generator."""

    def __init__(self, driver: Driver, level: int, policy: Policy, random: Random) -> None:
        super().__init__(driver, level, policy)
        self.random = random
        if level < 3:
            self.publish_first_policy(driver.compile(policy)[0])

    def publish_first_policy(self, compiled: str) -> None:
        """Move the policy from the genesis, which cannot contain one below level 3, to the first event."""
        self.driver.queue.clear()
        self.driver.send(self.opening.replace(compiled, ""))
        step = Step(0, "policy publish", ADMINS, "policy/generated")
        event = events.event(step, self.model, {"version": 1, "policy": compiled})
        decision = self.driver.call(f"event 0 {','.join(ADMINS)} {json.dumps(event)}")
        assert decision == "allowed", decision

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def play(self, step: Step) -> bool:
        model, driver = self.model, self.driver
        if not model.is_possible(step):
            return False
        self.history.steps.append(step)
        if step.command == "wait":
            model.advance(step.time)
            driver.send(f"clock {model.now}")
        else:
            request = self.encode(step)
            self.ask_before(step, request)
            if driver.call("event " + request) != "allowed":
                return False
            model.apply(step)
        if step.command == "promote":
            root = model.lineage.subjects[step.subject].root
            self.watched[Question(root, step.environment, version=step.subject)] = None
        if self.watched or step.command == "register":
            self.ask_after(step)
        return True

    def ask_before(self, step: Step, request: str) -> None:
        """Ask for dry runs of the step's event."""
        if step.command == "cluster upgrade":
            self.driver.send("checkpoint")
            self.driver.send("preview")
        if step.command == "promote":
            self.driver.send("open-requests")
        if self.watched and self.chance(0.2):
            for verb in ("dry", "effects", "remarks"):
                self.driver.send(f"{verb} {request}")
        # Levels 1 and 2 differ only in what the root keys may sign.
        if ROLES_FOR.get(step.command) == ("admin",) and self.chance(0.3):
            event = json.loads(request.split(" ", 2)[2]) | {"actor": ""}
            self.driver.send(f"try {step.id} ROOT {json.dumps(event)}")

    def ask_after(self, step: Step) -> None:
        level, send = self.model.level, self.driver.send
        for question in self.watched:
            send(("answer " if level >= 4 else "check ") + words_of(question))
        question = self.random_question(self.random)
        if level < 4:
            question = question._replace(base_root="", strict=False)
        if at_endpoint := self.chance(0.3):
            question = question._replace(environment=self.random.choice(list(ENDPOINTS)))
        send("check " + words_of(question))
        if level >= (5 if at_endpoint else 3) and self.chance(0.1):
            send("proof " + words_of(question))
        if self.chance(0.5 if step.command.startswith(("deploy", "observe", "alias")) else 0.05):
            send("status")

    def finish(self) -> None:
        send = self.driver.send
        for verb in ("checkpoint", "status", "open-requests", "notices"):
            send(verb)
        for question in self.watched:
            send("replay " + words_of(question))
            if self.model.level >= 4:
                send("lineage " + question.version)
        self.driver.flush()


def play(kind: str, first_level: int, last_level: int, seed: str, driver: Driver) -> None:
    generator, random = GENERATORS[kind], Random(seed)
    session = Survey(driver, first_level, generator.draw_policy(random, first_level), Random("questions " + seed))
    generator(session, random).generate(ACTIONS, list(range(first_level + 1, last_level + 1)))
    session.finish()
