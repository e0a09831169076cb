"""The reference model, part 4: which steps are allowed, and what they change.

This follows "Events that depend on eligibility" in docs/spec/eligibility.md, docs/spec/rules.md, and the
generator's policy (history.Policy).
"""

from __future__ import annotations

import caps
from approvals import BLOCKED, Approvals
from evidence import is_about
from history import DAY, ENDPOINTS, RETEST, ROLES_FOR, SERVICE, Question, Step, in_scope, model_of
from lineage import Subject
from state import Record, Served, finding_of, has_quorum, holds

REMOVALS = ("deploy retire", "deploy fail", "deploy rollback", "alias remove")


def needs_level_5(step: Step) -> bool:
    if step.command == "dataset register":
        return bool(step.names or step.shares)
    if step.replica or step.word == "stopped" or (step.artifact and (step.artifact.hosted or step.artifact.prompts)):
        return True
    clauses = (*(step.policy.quality if step.policy else ()), *filter(None, [step.recipe]))
    if step.samples or any(each.min_samples for each in clauses):
        return True
    for_data = step.command == "set aside" and step.other.startswith("dataset/")
    return for_data or step.command == "correct" or step.word == "fairness"


class Rules(Approvals):
    def is_possible(self, step: Step) -> bool:
        """Does everything exist that the step names? Shrinking removes steps that others need."""
        command, subjects = step.command, self.lineage.subjects
        if any(each not in self.records for each in (step.target, step.code, step.overtaken, *step.listed) if each):
            return False
        if self.level < 4 and (step.word == "add" or command in ("withdraw", "close")):
            return False
        if self.level < 5 and needs_level_5(step):
            return False
        if self.level < 8 and step.authors:
            return False
        if self.level < 9 and command in ("base quarantine", "base release"):
            return False
        if self.level < 6 and command == "dataset register" and any("dataset/" not in each for each in step.names):
            return False
        if command in ("incident close", "breakglass open"):
            return any(each.step.subject == step.subject for each in self.all("incident open"))
        if command == "deploy rollback" and self.level < 4:  # the model does not know its choice
            return len(self.candidates(Question(step.to_root, ENDPOINTS[step.subject]))) == 1
        if step.replica or step.word == "stopped":
            return self.changes_observations(step)
        if command == "cluster upgrade":
            return self.level + 1 == step.level
        names = [*step.names, *step.shares, *step.tested_on]
        if command not in ("base register", "dataset register", "run start", "register"):
            names.append(step.subject)
        if command != "role grant" and command != "role revoke":
            names.append(step.other)
        if command != "model create" and step.subject.startswith("model/"):
            if model_of(step.subject) not in self.tiers:
                return False
        return all(
            name in subjects or name in self.tiers or command == "model create"
            for name in names
            if name.startswith(("model/", "base/", "dataset/"))
        )

    def allows(self, step: Step) -> bool | None:
        """Predict the decision. None means that the documentation leaves it to other rules."""
        if self.level < 4:
            return None
        if any(person in self.compromised or self.is_suspended(person) for person in step.by):
            return False
        if step.overtaken and not self.reach("an overtaken event stands", self.level > 8 and step.command in REMOVALS):
            return False
        if step.by[0] == SERVICE and not self.delegation_for(step):
            return False
        if step.command == "delegation revoke":  # the policy is not evaluated
            return self.allows_delegation_revoke(step)
        if step.command.startswith(("delegation", "recipe")) and not self.policy.services:
            return False
        if step.command == "breakglass open":
            return None  # the limits of emergencies decide
        if self.emergency_for(step):
            return self.allows_quarantine(step) if step.command == "quarantine" else bool(self.rollback_version(step))
        if not holds(self.roles, step.by[0], ROLES_FOR[step.command], step.subject):
            return False
        if not has_quorum(self.roles, self.policy, step, step.subject):
            return False
        rule = getattr(self, "allows_" + step.command.replace(" ", "_"), None)
        decision: bool | None = rule(step) if rule else True
        return decision

    # ---- Registration ----

    def allows_role_revoke(self, step: Step) -> bool:
        return (step.word, step.other) in self.roles[step.subject.removeprefix("principal/")]

    def allows_key_revoke(self, step: Step) -> bool:
        """A key that is already rotated or revoked can only be reported as compromised earlier than was known."""
        person = step.subject.removeprefix("principal/")
        earlier = (each.step for each in self.all("key revoke") if each.step.subject == step.subject)
        revoked = {self.rotations(person, each.target) for each in earlier}
        key = self.rotations(person, step.target)
        is_valid = key == self.rotations(person, step.id) and key not in revoked
        return step.target < (step.id if is_valid else self.compromised.get(person, step.id))

    def allows_policy_publish(self, step: Step) -> bool:
        return (self.pending is None or self.level > 6) and step.time <= self.now + 30 * DAY

    def is_live(self, step: Step) -> bool:
        return step.subject not in self.ended

    allows_model_update = allows_model_archive = allows_retire = allows_deprecate = is_live
    allows_incident_close = is_live

    def has_too_many_inputs(self, subject: Subject) -> bool:
        inputs = set(self.lineage.attested_inputs(subject))
        return self.level > 6 and caps.is_reached("PROVENANCE_INPUTS_MAX", len(inputs) - 1)

    def allows_dataset_register(self, step: Step) -> bool:
        return not self.has_too_many_inputs(self.new_subject(step))

    def may_build(self, subject: Subject) -> bool:
        if self.has_too_many_inputs(subject):
            return False
        return subject.model not in self.ended and ("deprecated", True) not in self.base_statuses(subject)

    def allows_run_start(self, step: Step) -> bool:
        run = self.new_subject(step)
        return self.may_build(run) and not self.obstacles(run) - {"evaluation_failed"} and self.is_licensed(run)

    def allows_register(self, step: Step) -> bool:
        version = self.new_subject(step)
        if step.other and self.lineage.subjects[step.other].root != version.root:
            return False
        return self.may_build(version) and not any(
            (each.reason == "input_revoked" and each.binding)
            or (each.reason in ("revoked", "quarantined") and model_of(each.finding.step.subject) == version.model)
            for each in self.concerns(version)
        )

    # ---- Findings ----

    def holding(self, subject: str, kind: str) -> list[Record]:
        found = (each for each in self.findings if each.step.subject == subject)
        return [each for each in found if finding_of(each.step) == kind and not self.has_ended(each)]

    def repeats(self, step: Step, earlier: Record) -> bool:
        """Does an earlier stop of the same subject and kind make this step needless?"""
        if self.level < 6:
            return True
        if self.level > 8:
            return False
        if any(each.step.command == "set aside" and each.step.other for each in earlier.endings):
            return False
        scopes = {scope for roles in self.roles.values() for _, scope in roles}
        return bool(earlier.emergency) or all(
            has_quorum(earlier.roles, earlier.policy, earlier.step, scope)
            for scope in scopes | {"", self.policy.guarded, earlier.policy.guarded}
            if self.emergency_for(step) or has_quorum(self.roles, self.policy, step, scope)
        )

    def allows_quarantine(self, step: Step) -> bool:
        opening = self.emergency_for(step)
        environment = opening.step.environment if opening else ""
        earlier = self.holding(step.subject, "quarantine")
        return not any(each.binds_in(environment) and self.repeats(step, each) for each in earlier)

    def replace_stop(self, new: Record) -> None:
        """Let a quarantine or a revocation replace the one that it repeats ("Further stops" in eligibility.md)."""

        def series(record: Record) -> tuple[str, ...]:
            environment = record.emergency.step.environment if record.emergency else ""
            step = record.step
            return finding_of(step), step.subject, step.by[0], step.cause, step.word, environment

        for old in [each for each in self.findings if each is not new and series(each) == series(new)]:
            if self.reach(f"a {finding_of(new.step)} replaces another", old.level > 8 and not old.endings):
                self.findings.remove(old)
                new.replaced = old

    def emergency_for(self, step: Step) -> Record | None:
        """Return the opening of the emergency that a step uses. It has two uses and lasts a day."""
        opening = self.records.get(step.target) if step.command in ("quarantine", "deploy rollback") else None
        if not opening or opening.step.by[0] != step.by[0] or self.now >= opening.time + DAY:
            return None
        uses = (each for each in opening.endings if each.step.by[0] == step.by[0])
        if sum(each.level > 5 or bool(each.emergency) for each in uses) >= 2:
            return None
        if step.command == "deploy rollback":
            is_here = opening.step.environment == ENDPOINTS[step.subject]
            return opening if is_here and not self.has_lapsed(opening) else None
        return opening if self.emergency_covers(opening, self.lineage.subjects[step.subject]) else None

    def has_lapsed(self, opening: Record) -> bool:
        holder = opening.step.by[0]
        has_role = self.has_held(holder, ("deployer",), opening.step.subject, opening.step.id)
        return not self.reach("holder has kept the role", has_role and not self.is_suspended(holder, opening.step.id))

    def emergency_covers(self, opening: Record, version: Subject) -> bool:
        if self.has_lapsed(opening):
            return False
        environment = opening.step.environment
        approval = self.approvals.get((version.name, environment))
        is_named = approval or self.lineage.first[version.root] is version  # by an observation of its artifact
        serves = any(
            each.version == version.name or (each.how == "observed" and each.root == version.root and is_named)
            for each in self.serving
            if each.environment == environment
        )
        return self.reach("emergency covers the version", serves or bool(approval and not approval.withdrawn))

    def is_partly_released(self, record: Record) -> bool:
        """Might a release have had less authority than its quarantine? Then it is still open."""
        releases = (each for each in record.endings if each.step.command.endswith("release"))
        return any(not has_quorum(each.roles, each.policy, each.step, "") for each in releases)

    def retests(self, step: Step) -> list[Record]:
        """Return the pass because of which the policy allows a release, if there is one."""
        if step.command != "release" or not self.policy.tested_releases:
            return []
        version = self.lineage.subjects[step.subject]
        if not self.meets(RETEST, version, "production", ()):
            return []
        results = (each for each in self.results(version) if is_about(RETEST, each.step))
        return [each for each in results if self.reading(RETEST, each, version, "production", ()) == "counts"][-1:]

    def allows_release(self, step: Step) -> bool | None:
        if step.command == "release" and self.policy.tested_releases and not self.retests(step):
            return False
        if self.is_partly_released(self.records[step.target]):
            return None
        return self.records[step.target] in self.holding(step.subject, "quarantine")

    def allows_revoke(self, step: Step) -> bool:
        return not any(self.repeats(step, each) for each in self.holding(step.subject, "revocation"))

    allows_dataset_quarantine, allows_dataset_release = allows_quarantine, allows_release

    def allows_base_release(self, step: Step) -> bool | None:
        """The policy asks only for a steward, and the ledger for a second person with any role over the base."""
        people = [each for each in step.by if any(in_scope(scope, step.subject) for _, scope in self.roles[each])]
        return self.reach("two people release a base", len(people) > 1) and self.allows_release(step)

    def allows_base_status(self, step: Step) -> bool:
        if step.word != "revoked":
            return not self.holding(step.subject, "revocation")
        return self.allows_revoke(step) and len(step.by) > 1

    def allows_evaluate_retract(self, step: Step) -> bool | None:
        result = self.records[step.target]
        if result.step.word == "failed" and result.step.by[0] != step.by[0]:
            return False
        return None if result.endings else True

    allows_attest_retract = allows_evaluate_retract

    def allows_correct(self, step: Step) -> bool:
        return sum(holds(self.roles, person, ("reviewer",), "") for person in step.by) >= 2

    def allows_set_aside(self, step: Step) -> bool | None:
        if not self.allows_correct(step):
            return False
        record = self.records[step.target]
        if self.is_partly_released(record):
            return None
        current = [*self.findings, *self.statuses(), *self.rollbacks]
        current += [*self.newest(self.all("reject")), *self.newest(self.all("deprecate")), *self.retirements()]
        version = self.lineage.subjects.get(step.other)
        repeats = step.word in self.overrides(record, version)
        return record in current and not self.has_ended(record) and not repeats

    # ---- Deployments ----

    def has_refused_base(self, version: Subject, environment: str) -> bool:
        examined = self.policy.current_bases and self.is_production(environment)
        with self.located(version, environment):
            is_deprecated = ("deprecated", True) in self.base_statuses(version)
        return examined and self.reach("deployed base is deprecated", is_deprecated)

    def serving_tier(self, version: Subject) -> int:
        return self.tier(version)

    def refuses_tier(self, tier: int, environment: str) -> bool:
        return self.policy.serves_by_tier and self.is_production(environment) and tier == 2

    def monitored_tier(self, step: Step) -> int | None:
        """Return the lowest of the version's tiers at which the report is a breach, or else the highest."""
        live = [self.lineage.subjects[each.version] for each in self.at(step.subject, "live", step.root)]
        if not self.policy.serves_by_tier or len(live) != 1:
            return None
        own = self.tiers[live[0].model]
        raised = max(own, self.serving_tier(live[0]))
        return next((tier for tier in range(own, raised) if self.outcome(step, tier) == "breach"), raised)

    def allows_monitor(self, step: Step) -> bool:
        tier = self.monitored_tier(step)
        return not self.refuses_tier(2 if tier is None else tier, ENDPOINTS[step.subject])

    def may_deploy(self, name: str, environment: str, returns: bool = False) -> bool:
        """An alias `returns` to an artifact that has served in the environment."""
        version = self.lineage.subjects[name]
        if self.refuses_tier(self.serving_tier(version), environment):
            return False
        if not returns and self.has_refused_base(version, environment):
            return False
        return version.model not in self.ended and not self.judge(version, environment)[0]

    def allows_deploy_start(self, step: Step) -> bool:
        environment = ENDPOINTS[step.subject]
        current = self.approvals[step.other, environment].record.step.id == step.target
        with self.asking_at(step.subject):
            return current and not self.at(step.subject, "rollout") and self.may_deploy(step.other, environment)

    def allows_deploy_activate(self, step: Step) -> bool:
        rollouts = self.at(step.subject, "rollout", step.root)
        with self.asking_at(step.subject):
            return any(self.may_deploy(each.version, each.environment) for each in rollouts)

    def allows_deploy_fail(self, step: Step) -> bool:
        return bool(self.at(step.subject, "rollout", step.root))

    def allows_deploy_retire(self, step: Step) -> bool:
        return any(not each.replica for how in ("live", "observed") for each in self.at(step.subject, how, step.root))

    def changes_observations(self, step: Step) -> bool:
        """The ledger does not record the report of a replica, or a stop, that would change nothing."""
        roots = [each.root for each in self.observations(step.subject, step.replica)]
        if step.word == "stopped":
            return any(step.root in ("", each) for each in roots)
        return step.root not in roots if step.word == "add" else roots != [step.root]

    def rollback_version(self, step: Step) -> Subject | None:
        environment, live = ENDPOINTS[step.subject], self.at(step.subject, "live", step.root)
        if not live:
            return None
        ignored = {"evaluation_failed", "evidence_retracted", "retired", "approval_expired"}
        if self.first_served(step.to_root, environment):
            ignored |= {"data_withdrawn", "data_quarantined"}
        candidates = self.candidates(Question(step.to_root, environment))
        with self.asking_at(step.subject):
            eligible = [each for each in candidates if self.judge(each, environment)[0] <= ignored]
        replaced = model_of(live[-1].version)
        return min(eligible if self.level >= 4 else candidates, key=lambda each: each.model != replaced, default=None)

    def allows_deploy_rollback(self, step: Step) -> bool:
        version = self.rollback_version(step)
        return version is not None and not self.refuses_tier(self.tiers[version.model], ENDPOINTS[step.subject])

    def alias_root(self, step: Step) -> str:
        aliases = self.at(step.subject, "alias")
        return next((each.root for each in aliases if each.environment == step.environment), "")

    def allows_alias_remove(self, step: Step) -> bool:
        return self.alias_root(step) == step.root

    def allows_alias_set(self, step: Step) -> bool:
        if self.alias_root(step) != step.root or {step.subject, step.other} & self.ended:
            return False
        if step.environment:
            served = self.first_served(self.lineage.subjects[step.other].root, step.environment)
            return self.may_deploy(step.other, step.environment, served is not None)
        concerns = self.concerns(self.lineage.subjects[step.other])
        return not any(each.binding and each.finding.binds_in("") and each.reason in BLOCKED for each in concerns)

    # ---- What an allowed step changes ----

    def apply(self, step: Step) -> None:
        if step.command == "request" and (request := self.repeated_request(step)):
            self.records[step.id] = request
            return
        emergency = self.emergency_for(step)
        record = self.record(step, self.delegation_for(step))
        record.emergency = emergency
        if step.command == "promote":
            self.approvals[step.subject, step.environment] = self.approval(record)
        elif step.command == "evaluate":
            self.judge_evaluation(record)
        elif step.command == "monitor":
            self.judge_report(record)
        elif step.command == "withdraw":
            self.withdraw(record)
        elif finding_of(step) in ("quarantine", "revocation"):
            self.replace_stop(record)
        elif step.command.startswith("alias"):
            for each in self.at(step.subject, "alias"):
                if each.environment == step.environment:
                    self.serving.remove(each)
            if step.other:
                self.serve(record, "alias", self.lineage.subjects[step.other].root, step.other)
        elif step.command.startswith(("deploy", "observe")):
            self.change_endpoint(record)
        self.update_lists(record)

    def change_endpoint(self, record: Record) -> None:
        step, endpoint = record.step, record.step.subject
        if self.level > 5:
            self.turnovers.append((self.now, endpoint, self.roots_at(endpoint)))
        if step.command == "observe":
            if step.word != "add":
                self.remove(endpoint, "observed", step.root if step.word == "stopped" else "", step.replica)
            if step.word != "stopped":
                refused = step.replica and self.answer_at(endpoint, Question(step.root, ENDPOINTS[endpoint])).reason
                self.serve(record, "observed", step.root, is_service=not refused)
            if self.level >= 7:
                self.displace_observation(endpoint)
        elif step.command == "deploy start":
            self.ever_deployed.add(endpoint)
            self.serve(record, "rollout", self.lineage.subjects[step.other].root, step.other)
        elif step.command in ("deploy activate", "deploy fail"):
            (rollout,) = self.at(endpoint, "rollout")
            self.serving.remove(rollout)
            if step.command == "deploy fail":
                self.forget_rollouts(rollout)
                return
            if step.word != "add":
                self.remove(endpoint, "live")
                self.remove(endpoint, "observed")
            self.serve(record, "live", step.root, rollout.version)
        else:
            version = self.rollback_version(step) if step.command == "deploy rollback" else None
            was_only = [each.root for each in self.at(endpoint, "live")] == [step.root]
            for each in self.at(endpoint, "live", step.root)[-1:]:
                self.serving.remove(each)
            self.remove(endpoint, "observed", "" if was_only else step.root)
            if version:
                self.serve(record, "live", version.root, version.name)
                self.add_rollback(record)

    def forget_rollouts(self, failed: Served) -> None:
        """A failed rollout is no service, unless the artifact has begun to serve in another way."""
        same = [each for each in self.service if (each.root, each.environment) == (failed.root, failed.environment)]
        if all(each.how == "rollout" and each not in self.serving for each in same):
            self.service = [each for each in self.service if each not in same]
