"""A generator of histories in which a service works with delegations and recipes."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from generator import TESTS, random_policy
from generator_evidence import HOLDOUT, LIMITS, EvidenceGenerator, random_clause, random_limits, random_minimum
from generator_registrations import ADMINS, MODELS, NothingToChoose
from history import DAY, SERVICE, Policy, Recipe
from identities import prompts
from lineage import Subject
from session import Session

PRINCIPAL = "principal/" + SERVICE
APPROVERS = ("val", "vic", "viv")
DELEGATED = (
    "dataset register", "run start", "run complete", "register", "evaluate", "attest", "request", "promote",
    "alias set", "deploy start", "deploy activate", "deploy rollback", "monitor",
)  # fmt: skip
SCOPES = (("dataset", "endpoint", "model"),) * 6 + (("dataset/*", "endpoint/web", "model/a*"), ("endpoint", "model/a"))


class ServiceGenerator(EvidenceGenerator):
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        return random_policy(random, level)._replace(
            services=True,
            votes=(1, 1, 2),
            independent=random.random() < 0.5,
            recipe_votes=random.choice((0, 1, 1, 1, 1, 1, 2, 2, 2)),
            quality=(random_clause(random),) if random.random() < 0.2 else (),
        )

    def __init__(self, session: Session, random: Random) -> None:
        super().__init__(session, random)
        self.share = 0.0  # the probability that the service takes a step that can be delegated

    def signers(self, command: str, subject: str, count: int) -> tuple[str, ...]:
        if command in DELEGATED and self.chance(self.share):
            return (SERVICE,)
        return super().signers(command, subject, count)

    def set_up(self) -> None:
        super().set_up()
        self.change_responsible()
        self.propose()
        self.share = 0.3

    # ---- Delegations ----

    def change_responsible(self) -> None:
        person = self.pick(("gail", "gail", "val", "vic", "vera", "vera"))
        if person == "vera":
            self.do("role grant", "principal/vera", word="approver", time=self.role_expiry())
        self.do("principal update", PRINCIPAL, other=person)
        if self.share:
            self.use_service()
        self.delegate()

    def delegate(self) -> None:
        giver = self.model.responsible() if self.chance(0.95) else "viv"
        omitted = self.pick(DELEGATED[3:]) if self.chance(0.15) else ""
        commands = tuple(each for each in DELEGATED if each != omitted) + ("evaluate retract",) * self.chance(0.03)
        fields: dict[str, Any] = {"scopes": self.pick(SCOPES), "commands": commands, "time": self.expiry()}
        if len(self.model.all("delegation grant")) < 16:
            self.do("delegation grant", PRINCIPAL, by=(giver,), **fields)

    def expiry(self) -> int:
        return self.model.now + self.pick((5 * DAY, 40 * DAY, 366 * DAY, 366 * DAY) * 10 + (0, 366 * DAY + 1))

    def use_service(self) -> None:
        self.do("dataset register", self.fresh("dataset/d"), by=(SERVICE,), artifact=self.new_artifact())

    def end_delegation(self) -> None:
        step = self.recent(self.model.all("delegation grant")).step
        if step.by[0] == "vera":
            self.change_approver()
        elif self.chance(0.4):
            self.do("delegation revoke", PRINCIPAL, by=self.pick((step.by, ADMINS[:1], ("viv",))), target=step.id)
        elif self.chance(0.5):
            self.do("key revoke", "principal/" + step.by[0], target=step.id + self.pick((0, 1)))
        else:
            self.do("wait", "", by=(), time=step.time - 1)
            self.use_service()
            self.do("wait", "", by=(), time=step.time)
        self.use_service()
        (self.change_responsible if step.by[0] in self.model.compromised else self.delegate)()

    def suspend(self) -> None:
        subject = "principal/" + self.pick((self.model.responsible() or SERVICE,) * 2 + APPROVERS + (SERVICE,))
        if suspension := self.do("principal suspend", subject):
            self.use_service()
            if self.chance(0.85):
                self.do("principal reinstate", subject, target=suspension)

    # ---- Recipes ----

    def propose(self) -> None:
        names = self.pick(((), ("job*",), ("job*",)))
        recipe = Recipe(
            models=self.pick(("a*", "a*", "a")),
            environment="production",
            tier=self.pick((0, 1, 2, 2, 2, 2)),
            bases=(self.subjects("base")[0].root,),
            code="trainer",
            data=(self.subjects("dataset")[0].root,),
            names=names,
            test=HOLDOUT,
            limits=random_limits(self.random) if self.chance(0.4) else LIMITS[0][:1] + LIMITS[2],
            min_samples=random_minimum(self.random, self.model.level),
        )
        name = self.fresh("recipe/r")
        if proposal := self.do("recipe propose", name, recipe=recipe, time=self.expiry()):
            for person in self.random.sample(APPROVERS, self.pick((1, 2, 3, 3, 3, 3, 3))):
                self.do("recipe approve", name, by=(person,), target=proposal)

    def change_recipe(self) -> None:
        """End the newest recipe or one of its approvals, try to use it, and propose another."""
        step = self.pick(self.model.all("recipe propose")[-1:]).step
        if self.chance(0.45):
            self.do("recipe withdraw", step.subject, target=step.id)
        elif self.chance(0.4):
            vote = self.recent(self.model.all("recipe approve")).step
            self.do("key revoke", "principal/" + vote.by[0], target=vote.id + self.pick((0, 0, 1)))
        else:
            self.do("wait", "", by=(), time=step.time - self.pick((0, 0, 1)))
            self.delegate()
        self.run_pipeline()
        self.propose()

    def make_version(self) -> Subject:
        """Train and register a version as a recipe demands, with an occasional deviation."""
        model = self.pick(MODELS if self.chance(0.15) else MODELS[:1])
        base = self.subject("base") if self.chance(0.1) else self.subjects("base")[0]
        data = (self.subject("dataset") if self.chance(0.1) else self.subjects("dataset")[0]).name
        if self.chance(0.2):
            content = self.copy_of(self.subject("dataset")) if self.chance(0.4) else self.new_artifact()
            name = self.fresh("dataset/job")
            data = name if self.do("dataset register", name, artifact=content) else data
        elif self.chance(0.2):
            data = self.register_export("dataset/job") or data
        artifact = self.new_artifact()
        if self.chance(0.1):
            frozen = artifact._replace(primary=artifact.primary | base.primary)
            artifact = frozen if self.chance(0.5) else self.copy_of(self.subject("version"))
        elif self.model.level > 5 and base in self.carriers() and self.chance(self.prompted / 2):
            artifact = prompts(self.fresh("tuned") if self.chance(0.8) else "p1", base.root)
        code = self.model.all("code register")[self.chance(0.04)].step.id if self.chance(0.97) else 0
        run, name = self.fresh(model + "/run/r"), self.fresh(model + "/version/v")
        names = tuple(self.some_inputs()) if self.chance(0.05) else (base.name,)
        fields: dict[str, Any] = {"word": "adapter", "uninspected": self.model.level > 8 and self.chance(0.08)}
        if not (
            self.do("run start", run, names=(base.name, data), code=code)
            and self.do("run complete", run, root=artifact.root)
            and self.do("register", name, artifact=artifact, names=(base.name, *names[1:]), other=run, **fields)
        ):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    def promote_automatically(self, version: Subject) -> None:
        recipe = self.pick(self.model.all("recipe propose")[-1:]).step.subject
        environment = "production" if self.chance(0.95) else self.environment()
        if self.do("promote", version.name, environment=environment, other=recipe) and self.chance(0.4):
            self.deploy(version, environment)

    def run_pipeline(self) -> None:
        obstacles = (
            self.model.ends_of(each) | self.model.lapses_of(each) for each in self.model.all("delegation grant")
        )
        if all(any(each.values()) for each in obstacles):
            self.change_responsible()
        usual, self.share = self.share, 0.99
        try:
            version = self.make_version()
            if self.model.policy.max_age[self.model.tier(version)]:
                self.evaluate(version, TESTS[0], "passed")
            for _ in range(self.pick((1, 1, 1, 2))):
                self.measure(version, 0.04)
            self.promote_automatically(version)
        finally:
            self.share = usual
        if version.is_application and self.chance(0.4):  # which leaves its successors to people
            name, step = self.fresh(MODELS[1] + "/version/v"), self.model.records[version.index].step
            files, inputs = step.artifact, step.names
            copy = self.chance(0.5) and self.do("register", name, word="adapter", artifact=files, names=inputs)
            self.pick((self.block_version, self.fail_test))(name if copy else version.name)

    def renew_automatically(self) -> None:
        """Promote a version again, after something that may leave the decision to people."""
        approval = self.recent([each.record.step for each in self.model.approvals.values() if each.record.step.other])
        name, where = approval.subject, approval.environment
        match self.pick(("withdraw", "reject", "deprecate", "incident", "renew", "other")):
            case "withdraw":
                self.do("withdraw", name, environment=where, target=approval.id)
            case "reject" if request := self.do("request", name, environment=where):
                self.do("reject", name, environment=where, target=request)
            case "deprecate":
                self.do("deprecate", name)
            case "incident":
                self.do("incident open", self.fresh("incident/i"), other=self.pick((name, "base/b1")))
            case "renew":
                self.approve(self.model.lineage.subjects[name], where)
            case _:
                self.pick((self.monitor, self.train_again, self.change_deployment, self.base_status))()
        self.do("promote", name, by=(SERVICE,), environment=where, other=approval.other)

    def measure_other_tests(self) -> None:
        automatic = [name for (name, _), each in self.model.approvals.items() if each.record.step.other]
        version = self.model.lineage.subjects[self.recent(automatic)]
        for faults in self.pick(((0.8,), (0.8, 0))):
            self.measure(version, faults, HOLDOUT._replace(digest="tests2"))

    def opening(self) -> list[Callable[[], object]]:
        return [self.register_input, self.run_pipeline, self.release_version]

    def weights(self) -> dict[Callable[[], object], float]:
        return {action: weight / 2 for action, weight in super().weights().items()} | {
            self.run_pipeline: 14, self.change_recipe: 5, self.renew_automatically: 6, self.delegate: 1,
            self.end_delegation: 3, self.suspend: 2, self.change_responsible: 1, self.compromise_key: 1.5,
            self.measure_other_tests: 3,
        }  # fmt: skip
