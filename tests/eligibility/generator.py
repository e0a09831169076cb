"""A seeded generator of histories.

The generator looks at the reference model to choose steps that are likely to be allowed, and
subjects that are likely to matter. Some of its steps are denied on purpose.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Any, TypeVar

from history import DAY, ENDPOINTS, ENVIRONMENTS, ROLES_FOR, SERVICE, Artifact, Policy, Step, Test
from lineage import Subject
from session import Session
from state import Record, finding_of, holds

T = TypeVar("T")

MODELS = ("model/a", "model/b", "model/ab")  # one name is a prefix of another
TEAMS = {"ann": "model/a", "abe": "model/a", "bea": "model/b", "bob": "model/b"}
TESTS = (
    Test("safety", "jailbreaks", "tests1"),
    Test("safety", "jailbreaks", "tests1"),
    Test("safety", "jailbreaks", "tests2"),
    Test("quality", "jailbreaks", "tests1"),
    Test("safety", "toxicity", "tests1"),
    Test("oms", "", ""),
)
SCOPES = ("", "model", "base", "dataset", "base/b1", "dataset/d1", *MODELS, "model/a/version/v1")
ADMINS = ("root1", "root2")


class NothingToChoose(Exception):
    """The history has nothing yet that the chosen action could apply to."""


def random_policy(random: Random, level: int) -> Policy:
    policy = Policy(
        keep_withdrawn=random.choice((0, 7, 60)) * DAY,
        votes=random.choice(((1, 1, 2), (1, 1, 2), (1, 2, 3))),
        max_age=random.choice(((0, 0, 0), (0, 0, 20 * DAY), (40 * DAY, 20 * DAY, 10 * DAY))),
        guarded=random.choice(("", "", "model/a")),
    )
    if level < 4:
        return policy
    valid_for = random.choice(((0, 0, 0), (0, 0, 50 * DAY), (90 * DAY, 50 * DAY, 25 * DAY)))
    return policy._replace(valid_for=valid_for, traced_merges=random.random() < 0.5)


class Generator:
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        return random_policy(random, level)

    def __init__(self, session: Session, random: Random) -> None:
        self.session, self.model, self.random = session, session.model, random
        self.steps = 0
        self.names: dict[str, int] = {}

    # ---- Choices ----

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pick(self, choices: Sequence[T]) -> T:
        if not choices:
            raise NothingToChoose
        return choices[int(self.random.random() * len(choices))]

    def recent(self, choices: Sequence[T]) -> T:
        return self.pick(choices[-1:] if self.chance(0.5) else choices)

    def fresh(self, prefix: str) -> str:
        self.names[prefix] = self.names.get(prefix, 0) + 1
        return f"{prefix}{self.names[prefix]}"

    def subjects(self, kind: str) -> list[Subject]:
        everything = self.model.lineage.subjects.values()
        return [each for each in everything if ("version" if each.is_version else each.kind) == kind]

    def subject(self, kind: str) -> Subject:
        """Choose a subject, and often one that is related to the newest finding."""
        subjects = self.subjects(kind)
        if self.model.findings and self.chance(0.3):
            newest = self.model.findings[-1]
            subjects = [each for each in subjects if any(self.model.targets(newest, each))] or subjects
        return self.pick(subjects)

    def signers(self, command: str, subject: str, count: int) -> tuple[str, ...]:
        """Choose signers, mostly ones who may sign, and rather those with a narrow scope."""
        model, wanted = self.model, ROLES_FOR[command]
        if wanted == ("admin",):
            return ADMINS
        people = [each for each in model.roles if each not in model.compromised and each != SERVICE]
        people = [each for each in people if not model.is_suspended(each)]
        if self.chance(0.97):
            over = "" if command == "set aside" else subject
            people = [each for each in people if holds(model.roles, each, wanted, over)]
            narrow = [each for each in people if not holds(model.roles, each, wanted, "")]
            people = narrow if len(narrow) >= count and self.chance(0.55) else people
        chosen = [self.pick(people)]
        if count > 1 and len(people) > 1 and self.chance(0.97):
            chosen.append(self.pick([each for each in people if each not in chosen]))
        return tuple(chosen)

    def do(self, command: str, subject: str, *, count: int = 1, **fields: Any) -> int:
        """Play a step. Return its number if it was allowed, and 0 otherwise."""
        if "by" not in fields:
            fields["by"] = self.signers(command, subject, count)
        self.steps += 1
        return self.steps if self.session.play(Step(self.steps, command, subject=subject, **fields)) else 0

    def new_artifact(self) -> Artifact:
        root = self.fresh("files")
        if self.chance(0.1):
            return Artifact(root)
        primary = frozenset(self.fresh("w") for _ in range(self.pick((1, 1, 1, 2))))
        return Artifact(root, primary, frozenset([self.fresh("w")] if self.chance(0.15) else []))

    def copy_of(self, original: Subject) -> Artifact:
        """Return the same files, or the same weights in other files."""
        artifact = self.model.records[original.index].step.artifact
        assert artifact
        root, primary, secondary = artifact
        other_root, other = self.fresh("files"), frozenset([self.fresh("w")])
        return self.pick(
            [artifact] * 4
            + [Artifact(other_root, primary)] * 4
            + [Artifact(root), Artifact(root, other)]  # the author's claim is missing or wrong
            + [Artifact(other_root, primary | other), Artifact(other_root, other, primary)]
            + [Artifact(other_root, secondary or other)]  # a checkpoint becomes the model
        )

    # ---- Registration ----

    def set_up(self) -> None:
        for name in ENVIRONMENTS:
            self.do("environment register", "environment/" + name, environment=name)
        for name in ENDPOINTS:
            self.do("endpoint register", name)
        for person, scope in TEAMS.items():
            first = person in ("ann", "bea")
            for role in ("author", "reviewer") if first else ("evaluator", "reviewer"):
                self.do("role grant", "principal/" + person, word=role, other=scope)
        scope = self.pick(("base", "dataset", "base/b2", "dataset/d2"))
        for person in ("sam", "sue"):
            self.do("role grant", "principal/" + person, word="steward", other=scope)
        tiers = [self.pick((0, 0, 1, 2)) for _ in MODELS]
        for name, tier in zip(MODELS, tiers):  # the model does not know how level 3 combines tiers
            self.do("model create", name, by=("gail",), tier=tier if self.model.level == 4 else tiers[0])
        self.do("base register", self.fresh("base/b"), by=("gail",), artifact=self.new_artifact())
        self.do("dataset register", self.fresh("dataset/d"), by=("gail",), artifact=self.new_artifact())

    def register_input(self) -> None:
        kind = self.pick(("base", "dataset"))
        like = self.pick((kind, kind, kind, "", "", "version" if kind == "base" else "", "base"))
        artifact = self.copy_of(self.subject(like)) if like else self.new_artifact()
        self.do(kind + " register", self.fresh(f"{kind}/{kind[0]}"), artifact=artifact)

    def some_inputs(self) -> list[str]:
        data = [each.name for each in self.subjects("dataset") if self.chance(0.5)]
        return [self.subject("base").name, *data]

    def train(self, model: str, root: str) -> str:
        names = self.some_inputs()
        if self.chance(0.2) and self.subjects("version"):
            names[0] = self.subject("version").name
        run = self.fresh(model + "/run/r")
        started = self.do("run start", run, names=tuple(names))
        return run if started and self.do("run complete", run, root=root) else ""

    def train_again(self) -> None:
        """Name more inputs for an artifact that is registered already."""
        self.train(self.pick(MODELS), self.subject("version").root)

    def register(self) -> Subject:
        model, names, versions = (
            self.pick(MODELS[:2] * 2 + MODELS),
            self.some_inputs(),
            self.subjects("version"),
        )
        kind = self.pick(("adapter",) * 5 + ("merge", "merge", "quantised"))
        artifact = self.new_artifact()
        if versions and self.chance(0.45):
            artifact = self.copy_of(self.subject(self.pick(("version",) * 9 + ("base",))))
        elif self.chance(0.15):  # it includes the frozen weights of its base
            base = self.model.lineage.subjects[names[0]]
            artifact = artifact._replace(primary=artifact.primary | base.primary)
        if versions and kind != "adapter" and self.chance(0.75):
            names += dict.fromkeys(self.pick(versions).name for _ in range(2 if kind == "merge" else 1))
        run = self.train(model, artifact.root) if self.chance(0.2) else ""
        name = self.fresh(model + "/version/v")
        if not self.do("register", name, word=kind, artifact=artifact, names=tuple(names), other=run):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    # ---- Approval and deployment ----

    def evaluate(self, version: Subject, test: Test, result: str) -> int:
        """Record a result, but stay below the limits on results of one test."""
        command = "attest" if test.category == "oms" else "evaluate"
        if sum(each.root == version.root and each.step.test == test for each in self.model.all(command)) >= 4:
            return 0
        return self.do(command, version.name, word=result, test=test)

    def request(self, version: Subject, environment: str) -> int:
        model = self.model
        if self.chance(0.9 if model.policy.max_age[model.tier(version)] else 0.3):
            self.evaluate(version, TESTS[0], "passed")
        listed = tuple(each.step.id for each in model.passes() if each.root == version.root)
        return self.do("request", version.name, environment=environment, listed=listed[-2:])

    def approve(self, version: Subject, environment: str, request: int = 0) -> bool:
        votes = []
        if ENVIRONMENTS[environment] == "production":
            request = request or self.request(version, environment)
            if not request:
                return False
            model = self.model
            tier = model.tier(version) if self.chance(0.85) else model.tiers[version.model]
            for person in self.random.sample(("val", "vic", "viv"), model.policy.votes[tier]):
                votes.append(
                    self.do("approve", version.name, by=(person,), environment=environment, target=request)
                )
        listed = tuple(filter(None, votes))
        return bool(self.do("promote", version.name, environment=environment, target=request, listed=listed))

    def environment(self) -> str:
        return self.pick(("production",) * 4 + ("qa", "qa", "production-eu"))

    def approved(self) -> tuple[Subject, str]:
        name, environment = self.pick(list(self.model.approvals))
        return self.model.lineage.subjects[name], environment

    def release_version(self) -> None:
        version, environment = self.register(), self.environment()
        if self.approve(version, environment) and self.chance(0.5):
            self.deploy(version, environment)

    def dispute(self) -> None:
        """Register approved weights under another name, and record findings there."""
        version = self.approved()[0]
        original = self.pick([version, version, *self.model.declared(version)])
        artifact = self.copy_of(original)
        if not original.is_version:
            name = self.fresh(f"{original.kind}/{original.kind[0]}")
            if self.do(original.kind + " register", name, artifact=artifact):
                (self.base_status if original.kind == "base" else self.block_data)(name)
            return
        name = self.fresh(self.pick(MODELS) + "/version/v")
        if self.do("register", name, word="adapter", artifact=artifact, names=tuple(self.some_inputs())):
            self.pick((self.block_version, self.fail_test))(name)
            self.pick((self.pass_test, self.release, self.override))()

    def approve_existing(self) -> None:
        self.approve(self.subject("version"), self.environment())

    def renew(self) -> None:
        self.approve(*self.approved())

    def leave_request(self) -> None:
        version, environment = self.approved()
        request = self.request(version, environment)
        if request and self.chance(0.5):
            self.do("reject", version.name, environment=environment, target=request)

    def use_old_request(self) -> None:
        request = self.pick(self.model.all("request")).step
        if ENVIRONMENTS[request.environment] == "production":
            self.approve(self.model.lineage.subjects[request.subject], request.environment, request.id)

    def withdraw_approval(self) -> None:
        version, environment = self.approved()
        transition = self.model.approvals[version.name, environment].record.step.id
        self.do("withdraw", version.name, environment=environment, target=transition)

    def endpoint(self, environment: str) -> str:
        return self.pick([name for name, where in ENDPOINTS.items() if where == environment])

    def mode(self) -> str:
        return "add" if self.model.level == 4 and self.chance(0.5) else ""

    def deploy(self, version: Subject, environment: str) -> None:
        endpoint = self.endpoint(environment)
        transition = self.model.approvals[version.name, environment].record.step.id
        if self.do("deploy start", endpoint, other=version.name, target=transition) and self.chance(0.7):
            self.do("deploy activate", endpoint, root=version.root, word=self.mode())

    def deploy_existing(self) -> None:
        self.deploy(*self.approved())

    def change_deployment(self) -> None:
        served = self.pick([each for each in self.model.serving if each.how != "alias"])
        if served.how == "rollout" and self.chance(0.5):
            self.do("deploy activate", served.place, root=served.root, word=self.mode())
        elif served.how == "rollout":
            self.do("deploy fail", served.place, root=served.root, word="health")
        elif served.how == "observed" or self.chance(0.3):
            self.do("deploy retire", served.place, root=served.root)
        else:
            subjects = self.model.lineage.subjects
            roots = [
                subjects[name].root for name, where in self.model.approvals if where == served.environment
            ]
            to_root = self.pick([root for root in roots if root != served.root])
            cause = self.pick(("safety", "health", "capacity", "cancelled"))
            self.do("deploy rollback", served.place, root=served.root, to_root=to_root, word=cause)

    def observe(self) -> None:
        root = self.subject("version").root if self.chance(0.9) else "unregistered"
        self.do("observe", self.endpoint(self.environment()), root=root, word=self.mode())

    def point_alias(self) -> None:
        version, environment = self.approved()
        environment = environment if self.chance(0.8) else ""
        old = self.model.alias_root(Step(0, "alias set", subject=version.model, environment=environment))
        if old == version.root:
            self.do("alias remove", version.model, environment=environment, root=old)
        else:
            self.do("alias set", version.model, environment=environment, root=old, other=version.name)

    # ---- Findings and their ends ----

    def block_version(self, name: str = "") -> None:
        name = name or self.subject("version").name
        if self.chance(0.4):
            self.do("revoke", name, count=2)
        else:
            self.do("quarantine", name, count=self.pick((1, 1, 2)))

    def emergency(self) -> None:
        version, environment = self.approved()
        incident = self.fresh("incident/i")
        self.do("incident open", incident, by=("ops",))
        if opening := self.do("breakglass open", incident, by=("ops",), environment=environment):
            self.do("quarantine", version.name, by=("ops",), target=opening)

    def base_status(self, name: str = "") -> None:
        status = self.pick(("revoked", "revoked", "deprecated", "advisory"))
        self.do(
            "base status", name or self.subject("base").name, word=status, count=1 + (status == "revoked")
        )

    def block_data(self, name: str = "") -> None:
        data = name or self.subject("dataset").name
        if self.chance(0.25):
            self.do("dataset quarantine", data)
        else:
            days = self.pick((0, 0, -3, -30, -100, 2, 10))
            self.do("dataset withdraw", data, time=self.model.now + days * DAY)

    def fail_test(self, name: str = "") -> None:
        version = self.model.lineage.subjects.get(name) or self.subject("version")
        self.evaluate(version, self.pick(TESTS), "failed")

    def pass_test(self) -> None:
        failure = self.recent([each for each in self.model.findings if each.step.test])
        related = [each for each in self.subjects("version") if any(self.model.targets(failure, each))]
        test = failure.step.test if self.chance(0.8) else None
        self.evaluate(self.pick(related), test or self.pick(TESTS), "passed")

    def retract(self) -> None:
        result = self.recent(self.model.all("attest") + self.model.all("evaluate")).step
        by = result.by if self.chance(0.6) else self.signers("evaluate", result.subject, 1)
        self.do(result.command + " retract", result.subject, by=by, target=result.id)

    def release(self) -> None:
        step = self.recent(
            [each.step for each in self.model.findings if finding_of(each.step) == "quarantine"]
        )
        self.do(step.command.replace("quarantine", "release"), step.subject, count=2, target=step.id)

    def override(self) -> None:
        model = self.model
        records: list[Record] = model.all("base status").copy()
        if model.level == 4:
            records += model.all("reject") + model.all("deprecate")
        step = self.recent(records + model.findings).step
        mode = self.pick(("plain", "plain", "for", "entirely")) if model.level == 4 else "plain"
        version = self.approved()[0].name if mode == "for" else ""
        self.do("set aside", step.subject, count=2, target=step.id, word=mode, other=version)

    def compromise_key(self) -> None:
        commands = ("approve", "evaluate", "set aside", "release", "dataset release", "evaluate retract")
        step = self.pick(self.pick([self.model.all(each) for each in commands if self.model.all(each)])).step
        self.do("key revoke", "principal/" + self.pick(step.by), target=step.id)

    # ---- Everything else ----

    def assess(self) -> None:
        self.do("assess", self.subject("version").name, tier=self.pick((0, 1, 2)))

    def change_model(self) -> None:
        if self.chance(0.4):
            self.do("model archive", self.pick(MODELS))
        elif self.model.level == 4:
            self.do("model update", self.pick(MODELS), tier=self.pick((0, 1, 2)))

    def end_version(self) -> None:
        self.do(self.pick(("retire", "deprecate")), self.subject("version").name)

    def change_role(self) -> None:
        person = self.pick((*TEAMS, "sam", "sue"))
        if self.chance(0.4):
            role, scope = self.pick(sorted(self.model.roles[person]))
            self.do("role revoke", "principal/" + person, word=role, other=scope)
        else:
            role = self.pick(("reviewer", "evaluator", "steward", "author"))
            self.do("role grant", "principal/" + person, word=role, other=self.pick(SCOPES))

    def change_policy(self) -> None:
        self.do("policy publish", "policy/generated", policy=self.draw_policy(self.random, self.model.level))

    def incident(self) -> None:
        if self.chance(0.3):
            self.do("incident close", self.pick(self.model.all("incident open")).step.subject)
            return
        subject = self.subject(self.pick(("version", "version", "base", "dataset")))
        environment = self.environment()
        about = self.pick(
            (subject.name, subject.model, self.endpoint(environment), "environment/" + environment)
        )
        self.do("incident open", self.fresh("incident/i"), other=about)

    def monitor(self) -> None:
        served = self.pick([each for each in self.model.serving if each.how != "alias"])
        kind, outcome = self.pick(("drift", "drift", "safety")), self.pick(("breach", "breach", "within"))
        self.do("monitor", served.place, root=served.root, other=kind, word=outcome)

    def wait(self) -> None:
        """Let time pass, often up to a deadline or to one millisecond before or after it."""
        model = self.model
        deadlines = [each.valid_until for each in model.approvals.values()]
        for each in model.all("dataset withdraw"):
            deadlines += [each.step.time, each.step.time + model.grace(each)]
        for each in model.all("evaluate")[-2:]:
            deadlines += [each.time + span for span in model.policy.max_age]
        ahead = sorted(each for each in deadlines if each > model.now)
        if ahead and self.chance(0.7):
            deadline = self.pick(ahead[:3])
            for offset in self.pick(((-1, 0), (0,), (0, 1), (-1,))):
                self.do("wait", "", by=(), time=deadline + offset)
        else:
            self.do("wait", "", by=(), time=model.now + self.pick((1, DAY, 8 * DAY, 31 * DAY)))

    def upgrade(self) -> None:
        self.do("cluster upgrade", "ledger/test-ledger")

    def weights(self) -> dict[Callable[[], object], float]:
        return {
            self.release_version: 9, self.register: 2, self.register_input: 5, self.train_again: 1.5,
            self.dispute: 4, self.approve_existing: 3,
            self.renew: 2, self.leave_request: 1.5, self.use_old_request: 1,
            self.withdraw_approval: 1, self.deploy_existing: 4, self.change_deployment: 5,
            self.observe: 2, self.point_alias: 2, self.block_version: 4, self.emergency: 0.3,
            self.base_status: 1.5, self.block_data: 3, self.fail_test: 3, self.pass_test: 4,
            self.retract: 2.5, self.release: 3, self.override: 5, self.compromise_key: 1.5,
            self.assess: 2, self.change_model: 1.2, self.end_version: 1, self.change_role: 2,
            self.change_policy: 1.5, self.incident: 1.5, self.monitor: 1.5, self.wait: 6,
        }  # fmt: skip

    def generate(self, actions: int) -> None:
        """Play the set-up and then so many actions, each of which has one or more steps."""
        weights = self.weights()
        # Each history leaves out some actions and favours others, because findings hide each other.
        biased = [weight * self.pick((0, 1, 1, 3)) + 0.01 for weight in weights.values()]
        plan: list[Callable[[], object]] = [self.register_input, self.release_version, self.release_version]
        plan += self.random.choices(list(weights), biased, k=actions)
        if self.model.level < 4:
            plan.insert(self.random.randrange(3, len(plan)), self.upgrade)
        self.set_up()
        for action in plan:
            try:
                action()
            except NothingToChoose:
                continue
