"""Plays one history on the reference model and on the driver, and compares the two."""

from __future__ import annotations

import json
import subprocess
from collections import Counter
from collections.abc import Callable
from copy import copy
from functools import lru_cache, partial
from random import Random
from typing import NamedTuple

import caps
import events
from history import (
    CLASSES,
    ENDPOINTS,
    ENVIRONMENTS,
    EXIT_STATUS,
    NEWEST_LEVEL,
    PEOPLE,
    UNSPECIFIED,
    Answer,
    History,
    Policy,
    Question,
    Step,
)
from identities import ANY, asked_digests, folder_of
from legacy import AllLevels
from lineage import Subject
from metamorphic import Observation, violation
from result_lists import RESULTS

Handler = Callable[[str], None]
CHANGE_CLASSES = ("dataset register", "register", "run complete", "classify", "retract", "key revoke")


class Failure(Exception):
    """A disagreement. Shrinking keeps its kind the same."""

    def __init__(self, kind: str, text: str, question: Question | None = None) -> None:
        super().__init__(f"{kind}: {text}")
        self.kind, self.question = kind, question
        self.step = 0  # after which it was noticed, if that is known


class Played(NamedTuple):
    """A step as the driver received it, so that a property can play it again."""

    step: Step
    request: str  # "" for the passing of time
    moment: int  # the step that decides which keys people have
    time: int
    level: int
    policy: Policy  # in force
    answers: dict[Question, Answer]  # of the implementation to the watched questions, after the step


class Driver:
    """The process of driver.c. Requests are queued, and sent when a reply is needed."""

    def __init__(self, path: str, environment: dict[str, str] | None = None) -> None:
        self.path, self.environment = path, environment
        self.queue: list[tuple[str, Handler | None]] = []
        self.constants: dict[object, str] = {}
        self.start()
        reply = self.call("caps")
        self.has_small_caps, self.caps = reply.startswith("small"), caps.parse(reply)

    def start(self) -> None:
        pipe = subprocess.PIPE
        self.process = subprocess.Popen([self.path], stdin=pipe, stdout=pipe, text=True, env=self.environment)

    def close(self) -> int:
        self.process.communicate()
        return self.process.returncode

    def send(self, request: str, handler: Handler | None = None) -> None:
        self.queue.append((request, handler))

    def exchange(self, requests: list[str]) -> list[str]:
        """Send these requests, and return their replies."""
        assert self.process.stdin and self.process.stdout
        try:
            self.process.stdin.write("".join(request + "\n" for request in requests) + "flush\n")
            self.process.stdin.flush()
            replies = [self.process.stdout.readline() for _ in requests]
        except BrokenPipeError:
            replies = [""]
        if "" in replies:
            status = self.process.wait()
            self.start()
            raise Failure("crash", f"the driver ended with status {status}")
        return [reply[:-1] for reply in replies]

    def flush(self) -> str:
        """Send the queued requests, run their handlers, and return the last reply."""
        queue, self.queue = self.queue, []
        replies = self.exchange([request for request, _ in queue])
        for (_, handler), reply in zip(queue, replies):
            if handler:
                handler(reply)
        return replies[-1] if replies else ""

    def call(self, request: str) -> str:
        self.send(request)
        return self.flush()

    def compile(self, policy: Policy) -> list[str]:
        """Return the compiled policy and its digest, both in hexadecimal."""
        if policy not in self.constants:
            self.constants[policy] = self.call("policy " + events.policy_text(policy))
        return self.constants[policy].split()


@lru_cache(maxsize=4096)
def words_of(question: Question) -> str:
    root, environment, model, version, base_root, strict, hosted = question
    base, weights = events.digest(base_root), "".join(asked_digests(root)) if hosted else ""
    return " ".join((events.digest(root), environment, model, version, base, "strict" * strict, weights))


@lru_cache(maxsize=4096)
def parse_answer(reply: str) -> Answer:
    reason, version, status, valid_until, warnings, inputs = reply.split(" ")[:6]
    if int(status) != EXIT_STATUS.get(reason):
        raise Failure("exit status", f"the reason '{reason}' has the exit status {status}")
    if reason:
        return Answer(reason, version)
    sets = (frozenset(filter(None, words.split(","))) for words in (warnings, inputs))
    return Answer(reason, version, int(valid_until), *sets)


def describe(answer: Answer) -> str:
    if answer.reason:
        return f"no ({answer.reason}) as {answer.version or 'no version'}"
    warnings, inputs = sorted(answer.warnings), sorted(answer.inputs)
    return f"yes as {answer.version} until {answer.valid_until}, warnings {warnings}, inputs {inputs}"


class Session:
    """One history. To repeat a `failure`, its question goes to every surface after its step."""

    def __init__(self, driver: Driver, level: int, policy: Policy, failure: Failure | None = None) -> None:
        self.driver, self.failure = driver, failure
        self.history = History(level, policy, [])
        self.model = AllLevels(level, policy)
        self.coverage: Counter[str] = self.model.reached
        caps.use(driver.caps, self.coverage)
        self.denied: set[int] = set()
        self.watched: dict[Question, None] = {}  # these questions are asked after every step
        self.observed: dict[Question, Observation] = {}  # the implementation's latest answers
        self.failed_at = 0
        people = " ".join(f"{name}:{','.join(roles)}" for name, roles in PEOPLE.items())
        driver.queue.clear()
        self.trace: list[Played] = []
        self.opening = f"open {level} {driver.compile(policy)[0]} {people}"
        driver.send(self.opening)

    def fail(self, step: Step, kind: str, text: str, question: Question | None = None) -> None:
        self.failed_at = step.id
        failure = Failure(kind, text, question)
        failure.step = 0 if kind.startswith("metamorphic") else step.id  # those compare the answers of two steps
        raise failure

    def encode(self, step: Step) -> str:
        driver, model = self.driver, self.model
        policy_digest = driver.compile(model.policy)[1]
        fields = events.payload(step, model, policy_digest)
        if step.policy:
            published = (each.step.policy for each in reversed(model.all("policy publish")))
            newest = next(published, None) or self.history.policy
            fields["version"] = len(model.all("policy publish")) + 2
            fields |= {"previous_digest": driver.compile(newest)[1], "policy": driver.compile(step.policy)[0]}
        elif step.command == "key revoke":
            fields["key_id"] = driver.call("key " + self.key_of(step.subject.removeprefix("principal/"), step.target))
        elif step.command == "key rotate":
            fields["old_key_id"] = driver.call("key " + self.key_of(step.by[0], step.id))
            fields["public_key"] = driver.call("public " + self.key_of(step.by[0], step.id, 1))
        elif step.command == "cluster upgrade":
            support = [{"member": 1, "signature": driver.call(f"support {step.level}")}]
            fields = {"feature_level": step.level, "support": support}
        keys = ",".join(self.key_of(person, step.id) for person in step.by)
        return f"{step.id} {keys} {json.dumps(events.event(step, model, fields))}"

    def key_of(self, person: str, step: int, ahead: int = 0) -> str:
        """Return the driver's name for the key that a person has at a step, or for a later one."""
        rotations = self.model.rotations(person, step) + ahead
        return f"{person}.{rotations}" if rotations else person

    def expect_decision(self, verb: str, step: Step, request: str, allowed: bool) -> None:
        def compare(reply: str) -> None:
            if (reply == "allowed") != allowed:
                verdict = "allows" if allowed else "denies"
                text = f"the model {verdict} step {step.id}, but the ledger's decision is: {reply}"
                self.fail(step, f"{verb}: the model {verdict} {step.command}", text)

        self.driver.send(f"{verb} {request}", compare)

    def keep(self, step: Step, request: str) -> str:
        model = self.model
        self.trace.append(Played(step, request, step.id, model.now, model.level, model.policy, {}))
        return request

    def play(self, step: Step) -> bool:
        """Play one step, queue the checks that follow it, and return whether it was allowed."""
        model = self.model
        if not model.is_possible(step):
            return False
        self.history.steps.append(step)
        if step.command == "wait":
            model.advance(step.time)
            self.driver.send(f"clock {model.now}")
            self.keep(step, "")
        else:
            if step.command == "cluster upgrade":
                self.check_status(step, preview=True)
                if step.level < 7:  # these upgrades may change any answer
                    self.observed = {}
            allowed, request = model.allows(step), self.keep(step, self.encode(step))
            if allowed is None:
                allowed = self.driver.call("event " + request) == "allowed"
                self.coverage["decision left to the ledger"] += model.level >= 4
            else:
                self.expect_decision("event", step, request, allowed)
            self.coverage[f"{'allowed' if allowed else 'denied'} {step.command}"] += 1
            if not allowed:
                self.denied.add(step.id)
                return False
            model.apply(step)
            if step.command in RESULTS and model.level > 6:
                self.check_results(step)
            if model.has_classes and step.command in CHANGE_CLASSES:
                self.check_classes(step)
        if step.command == "promote":
            root = model.lineage.subjects[step.subject].root
            question = Question(root, step.environment, version=step.subject)
            self.watched[question] = None
            if step.id in model.stored_votes:
                self.check_approvers(step, question)
        if model.level >= 4 and (self.watched or step.command == "register"):
            self.check(step)
        return True

    def check_approvers(self, step: Step, question: Question) -> None:
        """Compare the approvers in the answer for a new approval."""
        votes = filter(self.model.trusted, self.model.stored_votes[step.id])
        expected = ["principal/" + each.step.by[0] for each in votes]

        def compare(reply: str) -> None:
            if reply.split() != expected:
                self.fail(step, "approvers: other people", f"{reply.split()}, but the model has {expected}")

        self.driver.send("approvers " + words_of(question), compare)

    def check_results(self, step: Step) -> None:
        """Compare the list to which the step has added a result."""
        expected = [each.step.id for each in self.model.listed(self.model.lineage.subjects[step.subject])]

        def compare(reply: str) -> None:
            if (listed := sorted(map(int, reply.split()))) != expected:
                self.fail(step, "results: another list", f"{listed}, but the model has {expected}")

        self.driver.send("results " + step.subject, compare)

    def check_classes(self, step: Step) -> None:
        """Compare the highest stated class and the resulting class of every data set and version."""

        def compare(name: str, expected: str, reply: str) -> None:
            if reply != expected:
                self.fail(step, "class: another class", f"{name} has {reply}, but {expected} in the model")

        for name, each in self.model.lineage.subjects.items():
            if each.counts and (each.is_version or each.kind == "dataset"):
                value = self.model.class_value(each)
                word = CLASSES[value.data_class]
                self.coverage["class " + word] += 1
                self.driver.send("class " + name, partial(compare, name, f"{value.highest} {word}"))

    def expect_answer(self, surface: str, step: Step, question: Question, expected: Answer) -> Handler:
        def compare(reply: str) -> None:
            got = parse_answer(reply)
            if got != expected and not (got.reason and expected.reason == UNSPECIFIED):
                kind = f"{surface}: {expected.reason or 'yes'} in the model, {got.reason or 'yes'} here"
                kind += "".join(
                    f", {each}"
                    for each in sorted(got.warnings ^ expected.warnings)
                    if not got.reason and not expected.reason
                )
                text = f"\n  model:          {describe(expected)}\n  implementation: {describe(got)}"
                self.fail(step, kind, text, question)

        return compare

    def ask(self, surface: str, step: Step, question: Question, expected: Answer) -> None:
        self.coverage["surface " + surface] += 1
        compare = self.expect_answer(surface, step, question, expected)
        self.driver.send(f"{surface} {words_of(question)}", compare)

    def count(self, answer: Answer) -> Answer:
        self.coverage["reason " + (answer.reason or "yes")] += 1
        for each in answer.warnings:
            self.coverage["warning " + each] += 1
        return answer

    def random_question(self, random: Random) -> Question:
        subjects = list(self.model.lineage.subjects.values())
        if self.watched and random.random() < 0.7:
            root, environment, _, name, *_ = random.choice(list(self.watched))
            subject = self.model.lineage.subjects[name]
        else:
            subject, environment = random.choice(subjects), random.choice(list(ENVIRONMENTS))
            root = subject.root or "unregistered"
        model = random.choice(("", "", subject.model, random.choice(subjects).model))
        version = subject.name if subject.is_version and random.random() < 0.15 else ""
        base = random.choice(subject.named or subjects).root if random.random() < 0.2 else ""
        model = model if model.startswith("model/") and not version else ""
        question = Question(root, environment, model, version, base, random.random() < 0.2)
        return self.by_identifier(question, subject, random)

    def by_identifier(self, question: Question, subject: Subject | None, random: Random) -> Question:
        """Mostly turn a question about a hosted model into one about its identifier, with some or any prompt."""
        if not (subject and subject.hosted) or random.random() < 0.2:
            return question
        folder = random.choice((ANY, ANY, ANY, folder_of(subject.root), folder_of(subject.root), "p2"))
        self.coverage["surface any prompt" if folder == ANY else "surface hosted"] += 1
        return question._replace(root=f"{folder}@{subject.hosted}", hosted=True)

    def watch(self, step: Step, question: Question) -> None:
        """Ask a watched question. Compare the answer with the model and with the previous one."""
        model = self.model
        compare = self.expect_answer("answer", step, question, self.count(model.answer(question)))
        now, roles, observed, answers = model.now, model.roles, self.observed, self.trace[-1].answers
        ancestors = tuple(each.name for each in model.lineage.ancestors(model.lineage.subjects[question.version]))

        def observe(reply: str) -> None:
            compare(reply)
            seen = Observation(parse_answer(reply), now, int(reply.rpartition(" ")[2]), ancestors)
            if broken := violation(self.history, step, roles, question, seen, observed):
                self.fail(step, "metamorphic: " + broken, describe(seen.answer), question)
            observed[question], answers[question] = seen, seen.answer

        self.driver.send("answer " + words_of(question), observe)

    def check_status(self, step: Step, preview: bool = False) -> None:
        """Compare the listing. Its `preview` has the answers after an upgrade to the newest level."""
        model = self.model
        if preview:
            model = copy(model)
            model.lineage = copy(model.lineage)
            model.set_level(NEWEST_LEVEL)
        expected = {}
        for each, question in model.status():
            root = events.digest(each.root)
            item = " ".join((each.place, each.how, each.environment, each.version, root, each.replica))
            with model.asking_at("" if each.how == "alias" else each.place):
                answer = model.answer(question)
            if preview and each.how == "observed" and each.place not in model.ever_deployed:
                answer = model.answer_at(each.place, question)  # the upgrade can add `not_deployed`
            expected[item] = self.expect_answer("status", step, question, answer)

        def compare(reply: str) -> None:
            items = [item.split("|") for item in reply.split(";")[:-1]]
            listed = sorted(item for item, _ in items)
            if listed != sorted(expected):
                self.fail(step, "status: other items", f"{listed}, but the model has {sorted(expected)}")
            for item, answer in items:
                expected[item](answer)

        self.coverage["surface status"] += 1
        self.driver.send("preview" if preview else "status", compare)

    def ask_at(self, step: Step, endpoint: str, question: Question) -> Answer:
        expected = self.count(self.model.answer_at(endpoint, question._replace(environment=ENDPOINTS[endpoint])))
        self.ask("check", step, question._replace(environment=endpoint), expected)
        return expected

    def check_endpoint(self, step: Step, random: Random) -> None:
        """Ask at an endpoint about an artifact that is serving there, and about any other."""
        model = self.model
        asked = [(random.choice(list(ENDPOINTS)), self.random_question(random))]
        if items := [each for each in model.serving if each.how != "alias"]:
            item = random.choice(items)
            question = Question(item.root, item.environment, strict=random.random() < 0.3)
            asked.append((item.place, self.by_identifier(question, model.lineage.first.get(item.root), random)))
        for endpoint, question in asked:
            expected = self.ask_at(step, endpoint, question)
            if model.level >= 5 and random.random() < 0.2:
                self.ask("proof", step, question._replace(environment=endpoint), expected)

    def check_deployment(self, step: Step, random: Random) -> None:
        """Ask whether an approved version could be deployed, without recording anything."""
        (version, environment), approval = random.choice(list(self.model.approvals.items()))
        endpoint = next(name for name in ENDPOINTS if ENDPOINTS[name] == environment)
        target = approval.record.step.id
        start = Step(0, "deploy start", ("ops",), endpoint, other=version, target=target)
        self.coverage["surface dry run"] += 1
        self.expect_decision("dry", start, self.encode(start), bool(self.model.allows(start)))

    def check(self, step: Step) -> None:
        """Queue the checks after one step. The expensive surfaces are sampled."""
        if self.failure and self.failure.step not in (0, step.id):
            return
        random = Random(step.id + len(self.model.lineage.subjects) * 1000 + len(self.model.records) * 100_000)

        def sometimes(probability: float) -> bool:
            return self.failure is not None or random.random() < probability

        for question in self.watched:
            self.watch(step, question)
        question = (self.failure and self.failure.question) or self.random_question(random)
        if question.environment in ENVIRONMENTS and question.version in ("", *self.model.lineage.subjects):
            expected = self.count(self.model.answer(question))
            self.ask("check", step, question, expected)
            if sometimes(0.3 if step.command == "wait" else 0.06):
                self.ask("proof", step, question, expected)
        elif question.environment in ENDPOINTS and question.version in ("", *self.model.lineage.subjects):
            self.ask_at(step, question.environment, question)
        if sometimes(0.5 if step.command.startswith(("deploy", "observe", "alias")) else 0.05):
            self.check_status(step)
            self.check_endpoint(step, random)
        if self.watched and sometimes(0.15):
            self.check_deployment(step, random)

    def finish(self) -> None:
        """Check the end of the history, and wait for all replies."""
        if self.history.steps and self.model.level >= 4:
            last = self.history.steps[-1]
            self.check_status(last)
            for question in self.watched:
                self.ask("replay", last, question, self.model.answer(question))
        self.driver.flush()
