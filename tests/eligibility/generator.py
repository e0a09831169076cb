"""A seeded generator of histories.

The generator looks at the reference model to choose steps that are likely to be allowed, and
subjects that are likely to matter. Some of its steps are denied on purpose.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from random import Random

from generator_applications import ApplicationRegistrations
from generator_registrations import ADMINS, MODELS, TEAMS, NothingToChoose
from history import DAY, ENDPOINTS, FORGERS, Policy, Step, Test
from lineage import Subject
from state import Record, finding_of

TESTS = (
    Test("safety", "jailbreaks", "tests1"),
    Test("safety", "jailbreaks", "tests1"),
    Test("safety", "jailbreaks", "tests2"),
    Test("quality", "jailbreaks", "tests1"),
    Test("safety", "toxicity", "tests1"),
    Test("oms", "", ""),
)
SCOPES = ("", "model", "base", "dataset", "base/b1", "dataset/d1", *MODELS, "model/a/version/v1")


def random_policy(random: Random, level: int) -> Policy:
    policy = Policy(
        keep_withdrawn=random.choice((0, 7, 60)) * DAY,
        votes=random.choice(((1, 1, 2), (1, 1, 2), (1, 2, 3))),
        max_age=random.choice(((0, 0, 0), (0, 0, 20 * DAY), (40 * DAY, 20 * DAY, 10 * DAY))),
        guarded=random.choice(("", "", "model/a")),
        current_bases=random.random() < 0.5,
    )
    if level < 3:
        return policy._replace(keep_withdrawn=0)
    if level < 4:
        return policy
    valid_for = random.choice(((0, 0, 0), (0, 0, 50 * DAY), (90 * DAY, 50 * DAY, 25 * DAY)))
    return policy._replace(
        valid_for=valid_for, traced_merges=random.random() < 0.5, serves_by_tier=random.random() < 0.2
    )


class Generator(ApplicationRegistrations):
    @staticmethod
    def draw_policy(random: Random, level: int) -> Policy:
        return random_policy(random, level)

    # ---- Approval and deployment ----

    def evaluate(self, version: Subject, test: Test, result: str) -> int:
        """Record a result, but stay below the limits on results of one test."""
        command = "attest" if test.category == "oms" else "evaluate"
        if sum(each.step.test == test for each in self.model.recorded(version, command)) >= 4:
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
        if self.model.is_production(environment):
            request = request or self.request(version, environment)
            if request and self.chance(0.1):  # a repetition, or a replacement if something happens in between
                self.pick((self.wait, self.change_policy, lambda: self.late_result(version)))()
                request = self.pick((request, self.request(version, environment)))
            if not request:
                return False
            model = self.model
            tier = model.tier(version) if self.chance(0.85) else model.tiers[version.model]
            people = ("val", "vic", "viv") + ("vera",) * 3 * bool(model.roles["vera"])
            for person in list(dict.fromkeys(self.random.sample(people, len(people))))[: model.policy.votes[tier]]:
                votes.append(self.do("approve", version.name, by=(person,), environment=environment, target=request))
            if self.chance(0.5 if "vera" in people else 0.12):  # something happens between the votes and the promotion
                self.pick(
                    (self.wait, self.change_approver, self.rotate_key, self.retract, lambda: self.late_result(version))
                )()
        listed = tuple(filter(None, votes))
        if listed and self.model.level > 5 and self.chance(0.08):
            self.interrupt_voter(self.model.records[self.pick(listed)].step)
        if self.do("promote", version.name, environment=environment, target=request, listed=listed):
            return True
        return self.model.level > 5 and self.replace_lapsed_votes(self.session.history.steps[-1])

    def interrupt_voter(self, vote: Step) -> None:
        """A suspension ends the vote, and the reinstatement does not restore it."""
        voter = "principal/" + vote.by[0]
        if suspension := self.do("principal suspend", voter):
            self.do("principal reinstate", voter, target=suspension)

    def replace_lapsed_votes(self, denied: Step) -> bool:
        """If a promotion has lost a vote, let the other approvers vote. Mostly list the lost vote again."""
        if denied.command != "promote":
            return False
        voted = {self.model.records[each].step.by[0]: each for each in denied.listed}
        counting = self.model.voters(denied)
        if counting == voted.keys():
            return False
        do = partial(self.do, subject=denied.subject, environment=denied.environment, target=denied.target)
        votes = [vote for person, vote in voted.items() if person in counting or self.chance(0.7)]
        votes += [do("approve", by=(person,)) for person in ("val", "vic", "viv") if person not in voted]
        return bool(do("promote", listed=tuple(filter(None, votes))))

    def late_result(self, version: Subject) -> None:
        self.evaluate(version, TESTS[0], self.pick(("passed", "passed", "inconclusive", "failed")))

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

    def release_twin(self) -> None:
        """Request or approve a copy of an approved version, and decide about one of the two."""
        version, environment = self.approved()
        twin = self.twin_of(version)
        (self.approve if self.chance(0.6) else self.request)(twin, environment)
        self.pick((self.withdraw_approval, self.reject, lambda one, _: self.fail_test(one.name)))(
            self.pick((version, twin)), environment
        )
        if self.chance(0.5):
            self.use_old_request()

    def release_neighbour(self) -> None:
        """Approve another application beside an approved one, and record something against one of the two."""
        version, environment = self.approved()
        if not (version.hosted or version.runs_on):
            return
        other = self.register_prompts(version.runs_on) if version.runs_on else self.register_hosted(version.hosted)
        if self.approve(other, environment) and self.chance(0.5):
            self.deploy(other, environment)
        self.pick((self.block_version, self.fail_test))(self.pick((version, other)).name)

    def release_series(self) -> None:
        """Release the same files, or other prompts of a hosted model, often enough to fill a list with a small cap."""
        version, environment = self.approved()
        for _ in range(3):
            if version.hosted and self.chance(0.6):
                self.approve(self.register_hosted(version.hosted), environment)
            else:
                name, first = self.fresh(version.model + "/version/v"), self.model.records[version.index].step
                self.approve(self.add_version(name, first.word, self.artifact_of(version), first.names), environment)

    def quantise(self) -> None:
        source, name = self.subject("version"), self.fresh(self.pick(MODELS) + "/version/v")
        copy = self.add_version(name, "quantised", self.new_artifact(), (source.named[0].name, source.name))
        self.approve(copy, self.environment())

    def approve_existing(self) -> None:
        self.approve(self.subject("version"), self.environment())

    def renew(self) -> None:
        self.approve(*self.approved())

    def reject(self, version: Subject, environment: str) -> None:
        if request := self.request(version, environment):
            self.do("reject", version.name, environment=environment, target=request)

    def leave_request(self) -> None:
        self.pick((self.request, self.reject, self.close))(*self.approved())

    def close(self, version: Subject, environment: str) -> None:
        if request := self.request(version, environment):
            by = self.signers(self.pick(("close", "approve", "request")), version.name, 1)
            self.do("close", version.name, by=by, environment=environment, target=request)
            self.pick((self.use_old_request, lambda: self.approve(version, environment)))()

    def use_old_request(self) -> None:
        request = self.recent(self.model.all("request")).step
        if self.model.is_production(request.environment):
            self.approve(self.model.lineage.subjects[request.subject], request.environment, request.id)

    def withdraw_approval(self, version: Subject, environment: str) -> None:
        if approval := self.model.approvals.get((version.name, environment)):
            by = self.signers(self.pick(("withdraw", "approve", "approve")), version.name, 1)
            self.do("withdraw", version.name, by=by, environment=environment, target=approval.record.step.id)

    def withdraw_any_approval(self) -> None:
        version, environment = self.approved()
        if version.runs_on and version.runs_on.is_version and self.chance(0.7):
            version = version.runs_on
            self.approve(version, environment)
        self.withdraw_approval(version, environment)

    def endpoint(self, environment: str) -> str:
        return self.pick([name for name, where in ENDPOINTS.items() if where == environment])

    def mode(self) -> str:
        return "add" if self.model.level > 3 and self.chance(0.5) else ""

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
            roots = [subjects[name].root for name, where in self.model.approvals if where == served.environment]
            to_root = self.pick([root for root in roots if root != served.root])
            cause = self.pick(("safety", "health", "fairness", "capacity", "cancelled"))
            self.do("deploy rollback", served.place, root=served.root, to_root=to_root, word=cause)

    def observe(self) -> None:
        root = self.subject("version").root if self.chance(0.9) else "unregistered"
        time = self.model.now + self.pick((0, 0, 1, -1, -9 * DAY))
        self.do("observe", self.endpoint(self.environment()), root=root, word=self.mode(), time=time)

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
        where = self.pick((environment, environment, self.environment()))
        if opening := self.do("breakglass open", incident, by=("ops",), environment=where):
            if self.chance(0.2):
                for command in ("role revoke", "role grant"):
                    self.do(command, "principal/ops", word="deployer")
            if self.chance(0.5):
                self.approve(version, self.environment())
            self.do("quarantine", version.name, by=("ops",), target=opening)
            if self.chance(0.3):
                self.block_version(version.name)

    def base_status(self, name: str = "") -> None:
        status = self.pick(("revoked", "revoked", "deprecated", "advisory"))
        self.do("base status", name or self.subject("base").name, word=status, count=1 + (status == "revoked"))

    def deprecate_base(self) -> None:
        version, environment = self.approved()
        self.do("base status", version.named[0].name, word="deprecated")
        self.pick((self.point_alias, lambda: self.deploy(version, environment)))()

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

    def fail_often(self) -> None:
        """Fail several new tests on an approved version, a source or a copy, and pass most of them afterwards."""
        version = self.approved()[0]
        related = [version, *(each for each in self.model.declared(version) if each.is_version)]
        failed = self.twin_of(version) if self.chance(0.3) else self.pick(related)
        share = self.pick((0, 0.7, 1, 1))
        for _ in range(3):
            test = TESTS[0]._replace(digest=self.fresh("edition"))
            if self.evaluate(failed, test, "failed") and self.chance(share):
                self.evaluate(self.pick((failed, version)), test, "passed")
        self.pick((self.retract, self.compromise_key, self.override, self.renew, self.train_again))()

    def retract(self) -> None:
        result = self.recent(self.model.all("attest") + self.model.all("evaluate")).step
        by = result.by if self.chance(0.6) else self.signers("evaluate", result.subject, 1)
        self.do(result.command + " retract", result.subject, by=by, target=result.id)

    def release(self) -> None:
        step = self.recent([each.step for each in self.model.findings if finding_of(each.step) == "quarantine"])
        self.do(step.command.replace("quarantine", "release"), step.subject, count=2, target=step.id)

    def override(self) -> None:
        model = self.model
        records: list[Record] = model.all("base status").copy()
        if model.level > 3:
            records += model.all("reject") + model.all("deprecate") + model.retirements()
        step = self.recent(records + model.findings).step
        mode = self.pick(("plain", "plain", "for", "entirely")) if model.level > 3 else "plain"
        version = self.approved()[0].name if mode == "for" else ""
        if version and step.command.startswith("dataset") and self.chance(0.6):
            version = self.recent(self.subjects("dataset")).name
        self.do("set aside", step.subject, count=2, target=step.id, word=mode, other=version)

    def compromise_key(self) -> None:
        commands = ("approve", "evaluate", "set aside", "release", "dataset release", "evaluate retract", "correct")
        step = self.pick(self.pick([self.model.all(each) for each in commands if self.model.all(each)])).step
        signer = self.pick([each for each in step.by if each not in (*ADMINS, *FORGERS)])
        self.do("key revoke", "principal/" + signer, target=step.id)

    def stop_and_release(self) -> None:
        name = self.approved()[0].name
        if quarantine := self.do("quarantine", name):
            self.do("release", name, count=self.pick((1, 2)), target=quarantine)

    def forge_policy(self) -> None:
        """Work under one or two policies of an attacker, and then declare the key compromised."""
        model, forged = self.model, []
        forger = self.pick([each for each in FORGERS if each not in model.compromised])
        if self.chance(0.3):
            self.change_policy()
        for _ in range(self.pick((1, 1, 2))):
            lax = model.policy._replace(votes=(1, 1, 1), max_age=(0, 0, 0), valid_for=(0, 0, 0), quality=())
            policy = self.pick((lax, self.draw_policy(self.random, model.level)))._replace(releasers=self.pick((1, 2)))
            start = model.now + DAY if model.level > 6 and self.chance(0.15) else 0
            forged.append(self.do("policy publish", "policy/generated", by=(forger,), policy=policy, time=start))
            for action in self.random.sample((self.release_version, self.renew, self.stop_and_release, self.wait), 3):
                with suppress(NothingToChoose):
                    action()
        if self.chance(0.2):
            self.change_policy()
        self.do("key revoke", "principal/" + forger, target=self.pick(list(filter(None, forged))))

    # ---- Mistaken registrations ----

    def retract_registration(self, subject: Subject | None = None) -> int:
        subject = subject or self.recent(self.subjects(self.pick(("version", "version", "base", "dataset"))))
        return self.do("retract", subject.name, count=2, target=subject.index)

    def register_again(self, original: Subject) -> Subject:
        """Register the same content with other claims."""
        artifact = self.copy_of(original)
        if original.is_version and self.chance(0.8):
            model = self.pick((original.model, original.model, *MODELS))
            run = self.train(model, artifact.root) if self.chance(0.2) else ""
            name = self.fresh(model + "/version/v")
            return self.add_version(name, "adapter", artifact, self.some_inputs(), other=run)
        kind = "dataset" if original.kind == "dataset" else "base"
        sources = (self.subject(kind).name,) if kind == "dataset" and self.chance(0.6) else ()
        if not self.do(kind + " register", name := self.fresh(f"{kind}/{kind[0]}"), artifact=artifact, names=sources):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    def mistake(self) -> None:
        """Register some content twice, retract one of the two, and stop what that one named."""
        if self.model.level < 7:
            return
        first = self.pick(
            (lambda: self.approved()[0], self.register, lambda: self.register_edition(self.subject("dataset")))
        )()
        second = self.register_again(first)
        is_approved = any(name == first.name for name, _ in self.model.approvals)
        wrong, right = (second, first) if is_approved else (first, second)

        def stop_input() -> None:
            named = self.pick(wrong.named)
            {"base": self.base_status, "dataset": self.block_data}.get(named.kind, self.block_version)(named.name)

        if self.chance(0.25):
            stop_input()
            if self.chance(0.5):
                self.override()
        retraction = self.retract_registration(wrong)
        if self.chance(0.4):
            right = self.register_again(wrong)
        if not right.is_version:
            inputs = (right.name,) if right.kind == "base" else (self.subject("base").name, right.name)
            right = self.add_version(self.fresh("model/a/version/v"), "adapter", self.new_artifact(), inputs)
        self.approve(right, self.environment())
        if self.chance(0.4):
            stop_input()
        if retraction and self.chance(0.25):
            self.do("key revoke", "principal/" + self.model.records[retraction].step.by[1], target=retraction)

    # ---- Everything else ----

    def assess(self) -> None:
        self.do("assess", self.subject("version").name, tier=self.pick((0, 1, 2)))

    def change_model(self) -> None:
        if self.chance(0.4):
            self.do("model archive", self.pick(MODELS))
        elif self.model.level > 3:
            self.do("model update", self.pick(MODELS), tier=self.pick((0, 1, 2)))

    def correct(self) -> None:
        subject = "environment/" + self.pick(("qa", "production-eu"))
        registration = next(
            each.step.id for each in self.model.all("environment register") if each.step.subject == subject
        )
        self.do("correct", subject, count=2, word=self.pick(("production", "staging")), target=registration)

    def train_on_export(self) -> None:
        """Approve a version that was trained on a related data set, and record a finding against some data."""
        if data := self.register_export():
            name, inputs = self.fresh(self.pick(MODELS) + "/version/v"), (self.subject("base").name, data)
            self.approve(self.add_version(name, "adapter", self.new_artifact(), inputs), self.environment())
            self.pick((self.block_data, self.register_export, self.incident))()

    def clean_data(self) -> None:
        """Withdraw data, exempt a cleaned edition, and train on the edition after that."""
        data = self.subject("dataset")
        withdrawal = self.do("dataset withdraw", data.name, time=self.model.now)
        cleaned = self.register_edition(data)
        if withdrawal:
            self.do("set aside", data.name, count=2, target=withdrawal, word="for", other=cleaned.name)
        inputs = (self.subject("base").name, self.register_edition(cleaned, self.pick((None, data))).name)
        name = self.fresh(self.pick(MODELS) + "/version/v")
        self.approve(self.add_version(name, "adapter", self.new_artifact(), inputs), self.environment())

    def stop_test_data(self) -> None:
        """Evaluate on an edition, then stop and release data that may be related to it."""
        version, source = self.approved()[0], self.subject("dataset")
        edition = self.register_edition(source, self.pick((None, self.subject("dataset"))))
        test = TESTS[0]._replace(digest=edition.root)
        self.do("evaluate", version.name, word="passed", test=test, tested_on=(edition.name,))
        for _ in range(self.pick((1, 2, 3))):
            data = self.pick((source, edition))
            if self.chance(0.4):
                data = self.register_edition(self.subject("dataset"), data)
            if self.do("dataset quarantine", data.name) and self.chance(0.7):
                self.release()

    def end_version(self) -> None:
        command, cause = self.pick((("retire", ""), ("retire", ""), ("retire", "replaced"), *[("deprecate", "")] * 2))
        self.do(command, self.subject("version").name, word=cause)

    def change_role(self) -> None:
        person = self.pick((*TEAMS, "sam", "sue"))
        if self.chance(0.4):
            role, scope = self.pick(sorted(self.model.roles[person]))
            self.do("role revoke", "principal/" + person, word=role, other=scope)
        else:
            role = self.pick(("reviewer", "evaluator", "steward", "author"))
            self.do("role grant", "principal/" + person, word=role, other=self.pick(SCOPES), time=self.role_expiry())

    def role_expiry(self) -> int:
        return self.pick((0, self.model.now + DAY, self.model.now + 9 * DAY))

    def change_approver(self) -> None:
        expiry = self.model.expiries.get(("vera", "approver", ""))
        if expiry and self.model.level > 5 and self.chance(0.5):
            self.do("wait", "", by=(), time=expiry)
            self.do("role grant", "principal/vera", word="approver", other="model")
            return
        for role, scope in sorted(self.model.roles["vera"]):
            self.do("role revoke", "principal/vera", word=role, other=scope)
        if self.chance(0.8):
            self.do("role grant", "principal/vera", word="approver", time=self.role_expiry())

    def rotate_key(self) -> None:
        person = self.pick(("gail", "gus", "val", "vic"))
        if self.model.rotations(person, self.steps + 1) < 2:
            self.do("key rotate", "principal/" + person, by=(person,))

    def change_policy(self) -> None:
        start = self.model.now + self.pick((1, 2 * DAY, 12 * DAY)) if self.chance(0.4) else 0
        policy = self.draw_policy(self.random, self.model.level)
        may_replace = self.model.level > 6
        if may_replace and self.model.pending and self.chance(0.4):
            policy = self.model.policy  # a cancellation
        self.do("policy publish", "policy/generated", policy=policy, time=start)
        if may_replace and start and self.chance(0.5):
            self.change_policy()

    def incident(self) -> None:
        if self.chance(0.3):
            self.do("incident close", self.pick(self.model.all("incident open")).step.subject)
            return
        subject = self.subject(self.pick(("version", "version", "version", "base", "dataset")))
        environment = self.environment()
        origins = [each.name for each in (subject.run, *self.model.code.values()) if each]
        about = self.pick(
            (subject.name, subject.model, self.pick(origins), self.endpoint(environment), "environment/" + environment)
        )
        self.do("incident open", self.fresh("incident/i"), other=about)

    def past_incident(self) -> None:
        """Open an incident about an endpoint, at or near the time of a deployment."""
        start = self.pick(self.model.all("deploy start"))
        self.pick((self.change_deployment, self.deploy_existing, self.observe))()
        occurred = self.pick((start.time, self.model.now)) + self.pick((-1, 0, 1))
        self.do("incident open", self.fresh("incident/i"), other=start.step.subject, time=occurred)

    def incident_about_origin(self) -> None:
        origins = list(self.model.origins(self.approved()[0]))
        self.do("incident open", self.fresh("incident/i"), other=self.pick(origins))

    def monitor(self) -> None:
        served = self.pick([each for each in self.model.serving if each.how != "alias"])
        for outcome in self.pick((("breach",), ("within",), ("breach", "within"), ("breach", "breach", "within"))):
            kind = self.pick(("drift",) * 4 + ("safety",))
            self.do("monitor", served.place, root=served.root, other=kind, word=outcome, **self.period())

    def period(self) -> dict[str, int]:
        """Return a monitored period, which can be earlier than the previous one or overlap it."""
        end = self.model.now - self.pick((0, 0, 0, 1, DAY, DAY, 2 * DAY, -300_000, -300_001))
        return {"since": end - self.pick((1, DAY, DAY, 3 * DAY)), "time": end}

    def wait(self) -> None:
        """Let time pass, often up to a deadline or to one millisecond before or after it."""
        model = self.model
        deadlines = [each.valid_until for each in model.approvals.values()]
        deadlines += [*model.expiries.values(), model.pending.time if model.pending else 0]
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

    def upgrade(self, level: int) -> None:
        self.do("cluster upgrade", "ledger/test-ledger", level=level)

    def opening(self) -> list[Callable[[], object]]:
        return [self.register_input, self.release_version, self.release_version]

    def weights(self) -> dict[Callable[[], object], float]:
        return {
            self.release_version: 9, self.register: 2, self.register_input: 5, self.train_again: 1.5,
            self.dispute: 4, self.approve_existing: 3,
            self.renew: 2, self.leave_request: 1.5, self.use_old_request: 1,
            self.withdraw_any_approval: 1, self.deploy_existing: 4, self.change_deployment: 5,
            self.observe: 2, self.point_alias: 2, self.block_version: 4, self.emergency: 0.8,
            self.base_status: 1.5, self.block_data: 3, self.fail_test: 3, self.pass_test: 4,
            self.retract: 2.5, self.release: 3, self.override: 5, self.compromise_key: 1.5,
            self.assess: 2, self.change_model: 1.2, self.end_version: 1, self.change_role: 2,
            self.change_policy: 1.5, self.incident: 1.5, self.monitor: 1.5, self.wait: 6,
            self.release_twin: 3, self.quantise: 2, self.change_approver: 1, self.rotate_key: 1,
            self.register_export: 1.5, self.train_on_export: 2, self.correct: 0.8, self.deprecate_base: 0.5,
            self.incident_about_origin: 0.7, self.observe_replica: 3, self.release_neighbour: 3, self.past_incident: 1,
            self.lose_replicas: 3 if self.session.driver.has_small_caps else 0,
            self.release_series: 6 if self.session.driver.has_small_caps else 0,
            self.clean_data: 1, self.stop_test_data: 1,
            self.fail_often: 2, self.mistake: 3, self.retract_registration: 2,
            self.forge_policy: 2,
        }  # fmt: skip

    def generate(self, actions: int, upgrades: list[int]) -> None:
        """Play the set-up and so many actions, each of which has one or more steps, with upgrades to these levels."""
        weights = self.weights()
        # Each history leaves out some actions and favours others, because findings hide each other.
        biased = [weight * self.pick((0, 1, 1, 3)) + 0.01 for weight in weights.values()]
        plan = self.opening() + self.random.choices(list(weights), biased, k=actions)
        for position, level in zip(sorted(self.random.sample(range(3, len(plan)), len(upgrades))), upgrades):
            plan.insert(position, partial(self.upgrade, level))
        self.set_up()
        for action in plan:
            try:
                action()
            except NothingToChoose:
                continue
