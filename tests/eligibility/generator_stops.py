"""A generator of histories with further stops, overtaken removals, stopping rollbacks and quarantines of bases.

It begins at feature level 8 or higher. tests/decisions does not play it, because the last release lacks its steps.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from generator import TESTS, Generator
from generator_registrations import NothingToChoose
from history import ENDPOINTS
from lineage import Subject

CAUSES = ("safety", "safety", "safety", "licence")


class StopGenerator(Generator):
    def set_up(self) -> None:
        super().set_up()
        self.do("role grant", "principal/sue", word="deployer", other="endpoint/web")
        self.do("role grant", "principal/sam", word="deployer", other="incident")
        self.do("role grant", "principal/bob", word="deployer", other=self.pick(("endpoint", "endpoint/batch")))

    # ---- Further stops ----

    def stop_repeatedly(self) -> None:
        """Quarantine one subject several times, mostly by one actor, and end some of these quarantines."""
        version = self.approved()[0]
        subject = self.pick((version, version, *self.model.declared(version)))
        prefix = "" if subject.is_version else subject.kind + " "
        actor, quarantines = self.signers(prefix + "quarantine", subject.name, 1)[0], []
        for _ in range(self.pick((2, 3, 4))):
            signers = self.signers(prefix + "quarantine", subject.name, self.pick((1, 2)))
            by = tuple(dict.fromkeys((actor, *signers[1:]))) if self.chance(0.8) else signers
            quarantines.append(self.do(prefix + "quarantine", subject.name, by=by, cause=self.pick(CAUSES)))
            if self.chance(0.2):
                self.pick((self.release, self.override, self.change_role))()
        for each in filter(None, quarantines):
            if self.chance(0.8):
                self.do(prefix + "release", subject.name, count=2, target=each)

    def pass_between_quarantines(self) -> None:
        """Try to clear a failure on test data that are in quarantine, which is then repeated."""
        version, data = self.approved()[0], self.register_edition(self.subject("dataset"))
        test = TESTS[0]._replace(digest=data.root)
        self.evaluate(version, test, "failed")
        for is_pass in self.random.sample((True, False, False), 3):
            if is_pass:
                self.do("evaluate", version.name, word="passed", test=test, tested_on=(data.name,))
            else:
                self.do("dataset quarantine", data.name, by=("gus",))

    def revoke_repeatedly(self) -> None:
        """Revoke a version or its base several times, mostly with one actor, and override some of these revocations."""
        version = self.approved()[0]
        of_version = "revoke", version.name, ("safety", "safety", "age")
        of_base = "base status", version.named[0].name, ("revoked",)
        command, name, words = self.pick((of_version, of_base))
        first = self.signers(command, name, 2)
        signers = [first if self.chance(0.7) else self.signers(command, name, 2) for _ in range(3)]
        for each in filter(None, [self.do(command, name, by=by, word=self.pick(words)) for by in signers]):
            if self.chance(0.7):
                self.do("set aside", name, count=2, target=each, word="plain")

    def suspend_twice(self) -> None:
        subject = "principal/" + self.pick(("vic", "viv", "gus"))
        for each in filter(None, [self.do("principal suspend", subject) for _ in range(2)]):
            self.do("principal reinstate", subject, target=each)

    def quarantine_base(self) -> None:
        base = self.pick((self.approved()[0].named[0], self.subject("base"))).name
        if not (quarantine := self.do("base quarantine", base)):
            return
        if self.chance(0.4):
            self.pick((lambda: self.base_status(base), self.release_version, self.deploy_existing))()
        steward = self.signers("base release", base, 1)
        for second in self.random.sample(((), ("ann",), ("vic",), ("ops",)), 2):
            self.do("base release", base, by=steward + second, target=quarantine)

    # ---- Overtaken events ----

    def do(self, command: str, subject: str, *, count: int = 1, **fields: Any) -> int:
        if command.startswith(("deploy", "alias")) and self.chance(0.06 if "start" in command else 0.2):
            changes = [each.step for each in self.model.records.values() if each.step.subject == subject]
            changes = [each for each in changes if each.command.startswith(("deploy", "alias"))]
            fields["overtaken"] = self.pick(changes[:-1]).id if len(changes) > 1 else 0
        return super().do(command, subject, count=count, **fields)

    # ---- Rollbacks ----

    def make_live(self, version: Subject, endpoint: str) -> bool:
        approval = self.model.approvals.get((version.name, ENDPOINTS[endpoint]))
        if approval is None:
            return False
        self.do("deploy start", endpoint, other=version.name, target=approval.record.step.id)
        return bool(self.do("deploy activate", endpoint, root=version.root))

    def runnable(self) -> tuple[Subject, str]:
        """Choose an approved version that may run, or else approve a new one."""
        model = self.model
        approved = [(model.lineage.subjects[name], where) for name, where in model.approvals]
        if running := [each for each in approved if not model.judge(*each)[0]]:
            return self.pick(running)
        version, environment = self.register(), self.environment()
        self.approve(version, environment)
        return version, environment

    def rollback_signers(self, endpoint: str) -> dict[str, Any]:
        """Mostly choose a deployer, and otherwise a responder who has no role over any endpoint."""
        if self.chance(0.8):
            return {"by": self.signers("deploy rollback", endpoint, 1)}
        incident, where = self.fresh("incident/i"), self.pick((ENDPOINTS[endpoint],) * 4 + (self.environment(),))
        self.do("incident open", incident, by=("sam",))
        opening = self.do("breakglass open", incident, by=("sam",), environment=where, word="roll_back")
        return {"by": ("sam",), "target": opening}

    def roll_back(self) -> None:
        """Roll back a version that can have copies, open requests and a second endpoint, and try to return to it."""
        earlier, environment = self.runnable()
        version = self.pick((self.register, lambda: self.runnable()[0], lambda: self.twin_of(earlier)))()
        endpoint = self.endpoint(environment)
        if version.root == earlier.root or not self.approve(version, environment):
            raise NothingToChoose
        if self.chance(0.4):
            self.approve(self.twin_of(version), self.pick((environment, environment, self.environment())))
        if self.chance(0.4):
            self.make_live(version, self.endpoint(environment))
        for _ in range(self.pick((1, 1, 2))):
            if not self.make_live(version, endpoint):
                return
            request, drafted = self.chance(0.4) and self.request(version, environment), self.model.now
            self.do("wait", "", by=(), time=drafted + 1)
            cause, signers = self.pick(("safety", "safety", "fairness", "health")), self.rollback_signers(endpoint)
            self.do("deploy rollback", endpoint, root=version.root, to_root=earlier.root, word=cause, **signers)
            if request:
                self.approve(version, environment, request)
            if self.chance(0.3):
                self.do("promote", version.name, environment=environment, drafted=drafted)
            self.pick((self.override_rollback, lambda: self.approve(version, environment), self.observe, self.wait))()

    def override_rollback(self) -> None:
        step = self.recent(self.model.all("deploy rollback")).step
        mode = self.pick(("plain", "plain", "for", "entirely"))
        same = [each.name for each in self.subjects("version") if each.root == step.root]
        self.do("set aside", step.subject, count=2, target=step.id, word=mode, other=self.pick(same) * (mode == "for"))

    def opening(self) -> list[Callable[[], object]]:
        return [*super().opening(), self.roll_back]

    def weights(self) -> dict[Callable[[], object], float]:
        return {action: weight / 2 for action, weight in super().weights().items()} | {
            self.roll_back: 14, self.override_rollback: 2, self.stop_repeatedly: 6, self.quarantine_base: 3,
            self.pass_between_quarantines: 2, self.revoke_repeatedly: 2, self.suspend_twice: 1,
            self.change_deployment: 5, self.point_alias: 4, self.emergency: 1.5,
        }  # fmt: skip
