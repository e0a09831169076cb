"""The reference model, part 2: what the allowed steps of a history have recorded."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import NamedTuple

import caps
from history import DAY, ENDPOINTS, ENVIRONMENTS, PEOPLE, ROLES_FOR, START, Clause, Limit, Policy, Step, Test, in_scope
from lineage import Lineage, Subject

Roles = dict[str, frozenset[tuple[str, str]]]  # each person's pairs of role and scope


def holds(roles: Roles, person: str, wanted: tuple[str, ...], subject: str) -> bool:
    return any(role in wanted and in_scope(scope, subject) for role, scope in roles[person])


def has_quorum(roles: Roles, policy: Policy, step: Step, subject: str) -> bool:
    """Do enough signers have a role with which to record this event against this subject?"""
    guarded = step.command == "quarantine" and policy.guarded and in_scope(policy.guarded, subject)
    needed = 2 if guarded or step.command in ("revoke", "dataset release") else 1
    if step.command == "release":
        needed = policy.releasers
    return sum(holds(roles, each, ROLES_FOR[step.command], subject) for each in step.by) >= needed


@dataclass(eq=False)
class Record:
    """An allowed step, with the circumstances in which it was recorded."""

    step: Step
    time: int
    roles: Roles
    policy: Policy
    weights: frozenset[str]  # those that it is about
    root: str
    level: int
    subject: Subject | None
    parties: frozenset[str]  # the actor, and the giver of the delegation that it used
    endings: list[Record] = field(default_factory=list)  # the later steps that name it
    chain: list[Record] = field(default_factory=list)  # other records in its authorisation chain
    containers: tuple[Subject, ...] = ()  # the training data that had every file of a source of its test data
    clears: bool = False  # a result that clears earlier failures
    place: str = "listed"  # of a result; otherwise "archived" or "dropped"
    covered: int = 0  # of the correction of a class: the highest class that the data set inherited then
    emergency: Record | None = None  # the opening of the emergency that a quarantine or a rollback used
    replaced: Record | None = None  # the earlier quarantine whose place this one has taken

    def binds_in(self, environment: str) -> bool:
        return not self.emergency or self.level < 6 or self.emergency.step.environment == environment

    def covers(self, subject: Subject) -> bool:
        return self.has_authority(subject.name)

    def has_authority(self, scope: str) -> bool:
        """Does the authority of this record cover a subject, or everything below it?"""
        if self.emergency or has_quorum(self.roles, self.policy, self.step, scope):
            return True
        return self.replaced is not None and self.replaced.has_authority(scope)

    def since(self) -> int:
        """Return the step since which a finding has stood."""
        return self.replaced.since() if self.replaced else self.step.id


Baselines = dict[tuple[Clause, Limit, Test | None], list[Fraction]]


class Approval(NamedTuple):
    record: Record
    tier: int
    met: Policy  # what it had to meet
    valid_until: int  # 0: it does not expire
    withdrawn: int = 0  # the step that withdrew it
    kept: tuple[Clause, ...] = ()  # the clauses of the policy and of the recipe
    relied: tuple[tuple[Record, Clause | None], ...] = ()  # what it depends on, and the clause that counted it
    baselines: Baselines = {}
    listed: tuple[Record, ...] = ()  # the results that its request listed, or that its recipe needed


class Served(NamedTuple):
    """One artifact at an endpoint or behind an alias."""

    place: str  # an endpoint, or the model of an alias
    environment: str
    how: str  # "live", "rollout", "observed" or "alias"
    root: str
    version: str
    since: Record
    replica: str = ""  # of an observation


FINDINGS = {
    "revoke": "revocation",
    "quarantine": "quarantine",
    "base quarantine": "quarantine",
    "dataset quarantine": "quarantine",
    "dataset withdraw": "withdrawal",
}


def finding_of(step: Step) -> str:
    """Return the kind of finding that a step records, or "" if it records none."""
    return {"revoked": "revocation", "failed": "failure"}.get(step.word, FINDINGS.get(step.command, ""))


class State:
    def __init__(self, level: int, policy: Policy) -> None:
        self.level, self.policy, self.now = level, policy, START
        self.roles: Roles = {person: frozenset((role, "") for role in roles) for person, roles in PEOPLE.items()}
        self.expiries: dict[tuple[str, str, str], int] = {}  # of the role that a person has with a scope
        self.past_roles: list[tuple[int, Roles]] = []  # the roles after each loss of one, and the newest step
        self.pending: Step | None = None  # a policy that is not in force yet
        self.pending_cancels = False  # it replaced a pending policy with the one in force
        self.by_recipe = False  # the promotion that is being decided is automatic, at level 6
        self.published = 0  # the step that published the policy in force
        self.code: dict[int, Subject] = {}  # by the step of its registration
        self.compromised: dict[str, int] = {}  # the first step that each key may not have signed
        self.lineage = Lineage()
        self.set_level(level)
        self.records: dict[int, Record] = {}
        self.findings: list[Record] = []
        self.rollbacks: list[Record] = []  # those that stop, and that no later one has replaced
        self.tiers: dict[str, int] = {}  # of the models
        self.ended: set[str] = set()  # archived models, retired versions, closed incidents
        self.approvals: dict[tuple[str, str], Approval] = {}  # in the order of the first approval
        self.stored_votes: dict[int, list[Record]] = {}  # of each promotion of a request
        self.serving: list[Served] = []
        self.turnovers: list[tuple[int, str, set[str]]] = []  # at level 6: a time, an endpoint, its roots until then
        self.ever_deployed: set[str] = set()  # the endpoints at which a deployment was started
        self.service: list[Served] = []  # all that was ever serving, except failed rollouts
        self._by_command: dict[str, list[Record]] = {}
        self.reached: Counter[str] = Counter()

    def set_level(self, level: int) -> None:
        self.level = self.lineage.level = level
        self.lineage.forget()

    def reach(self, condition: str, outcome: bool) -> bool:
        """Count an outcome of a condition for the run's coverage, and return it."""
        self.reached[f"{'true' if outcome else 'false'} {condition}"] += 1
        return outcome

    def all(self, command: str) -> list[Record]:
        return self._by_command.get(command, [])

    def at(self, place: str, how: str, root: str = "") -> list[Served]:
        return [each for each in self.serving if each.place == place and each.how == how and root in ("", each.root)]

    def observations(self, endpoint: str, replica: str) -> list[Served]:
        return [each for each in self.at(endpoint, "observed") if each.replica == replica]

    def roots_at(self, endpoint: str, time: int = 0) -> set[str]:
        """Return what an endpoint served in a millisecond; 0 stands for the present."""
        states = [(until, roots) for until, place, roots in self.turnovers if place == endpoint and 0 < time <= until]
        present = {each.root for each in self.serving if each.place == endpoint}
        last = next((roots for until, roots in states if until > time), present)
        late = (each for each in self.all("observe") if each.level > 5 and 0 < each.step.time <= time <= each.time)
        observed = {each.root for each in late if each.step.subject == endpoint and each.step.word != "stopped"}
        return last.union(observed, *(roots for until, roots in states if until == time))

    def advance(self, time: int) -> None:
        """Let time pass, so that roles expire and a pending policy comes into force."""
        self.now = max(self.now, time)
        for (person, role, scope), expiry in list(self.expiries.items()):
            if expiry <= self.now:
                self.remove_role(person, role, scope)
        if self.pending and self.pending.policy and self.pending.time <= self.now:
            if not self.pending_cancels:
                self.policy, self.published = self.pending.policy, self.pending.id
            self.pending = None

    def remove_role(self, person: str, role: str, scope: str) -> None:
        self.expiries.pop((person, role, scope), None)
        self.roles = self.roles | {person: self.roles[person] - {(role, scope)}}
        self.past_roles.append((max(self.records), self.roles))

    def change_role(self, step: Step) -> None:
        person, role, scope = key = step.subject.removeprefix("principal/"), step.word, step.other
        if step.command == "role revoke":
            self.remove_role(*key)
            return
        self.roles = self.roles | {person: self.roles[person] | {(role, scope)}}
        self.expiries.pop(key, None)
        if step.time:
            self.expiries[key] = step.time

    def has_held(self, person: str, wanted: tuple[str, ...], subject: str, since: int) -> bool:
        """Has the person had one of these roles, with one scope, without interruption since a step?"""
        past = (roles[person] for step, roles in self.past_roles if step >= since)
        return holds({person: self.roles[person].intersection(*past)}, person, wanted, subject)

    def rotations(self, person: str, before: int) -> int:
        """Return how often a person's key was rotated before a step."""
        return sum(each.step.by[0] == person and each.step.id < before for each in self.all("key rotate"))

    def is_signed_safely(self, record: Record) -> bool:
        index = record.step.id
        return all(index < self.compromised.get(person, index + 1) for person in record.step.by)

    def has_lost_key(self, vote: Record) -> bool:
        """Is the key that signed a vote compromised since before it, or revoked other than by a rotation?"""
        person = vote.step.by[0]
        is_rotated = any(each.step.by[0] == person and each.step.id > vote.step.id for each in self.all("key rotate"))
        return person in self.compromised and not (is_rotated and self.is_signed_safely(vote))

    def trusted(self, record: Record) -> bool:
        """Are the record and its authorisation chain free of signatures by compromised keys?"""
        return not self.compromised or (self.is_signed_safely(record) and all(map(self.trusted, record.chain)))

    def corrections(self, subject: str) -> list[Record]:
        return [each for each in self.all("correct") if each.step.subject == subject]

    def corrected(self, registered: str, corrections: list[tuple[Record, str]]) -> list[str]:
        """Return the values that apply: a correction by a compromised key replaces nothing."""
        values = [registered]
        for record, value in corrections:
            values = [value] if self.trusted(record) else [*values, value]
        return values

    def is_production(self, environment: str, before: int = 0) -> bool:
        """Is the environment of the kind production, by all corrections or by those before a step?"""
        if not self.all("correct"):
            return ENVIRONMENTS[environment] == "production"
        corrections = (each for each in self.corrections("environment/" + environment) if not 0 < before < each.step.id)
        return "production" in self.corrected(
            ENVIRONMENTS[environment], [(each, each.step.word) for each in corrections]
        )

    def grace(self, withdrawal: Record) -> int:
        return min(each.keep_withdrawn or 30 * DAY for each in (withdrawal.policy, self.policy))

    def new_subject(self, step: Step, givers: tuple[str, ...] = ()) -> Subject:
        """Return the subject that a registration or the start of a run would create."""
        subjects = self.lineage.subjects
        kind = step.word if step.command == "register" else step.command.split()[0]
        run = subjects.get(step.other)
        named = tuple(subjects[name] for name in step.names) + (run.named if run else ())
        parties = frozenset(step.by[:1]).union(run.parties if run else ())
        subject = Subject(step.subject, kind, step.id, parties, named, licence=step.licence)
        subject.givers = frozenset(givers).union(run.givers if run else ())
        subject.named_authors = frozenset(step.authors).union(run.named_authors if run else ())
        subject.shares = tuple(subjects[name] for name in step.shares)
        subject.run, subject.level, subject.is_old = run, self.level, self.level < 5
        code = self.code[step.code] if step.code and not subject.is_old else None
        named_code = [code, self.names_of(code)[0]] if code else []
        subject.code = (*named_code, *(run.code if run else ()))
        if step.artifact and kind != "code":
            self.lineage.weigh(subject, step.artifact)
        return subject

    def names_of(self, code: Subject) -> list[Subject]:
        """Return every registration of the same code, starting with the first."""
        artifact = self.records[code.index].step.artifact
        return [each for each in self.code.values() if self.records[each.index].step.artifact == artifact]

    def record(self, step: Step, delegation: Record | None) -> Record:
        """Enter an allowed step. Approvals and deployments are left to the caller."""
        command, subjects = step.command, self.lineage.subjects
        givers = delegation.step.by[:1] if delegation else ()
        if command in ("base register", "dataset register", "run start", "register"):
            self.lineage.add(self.new_subject(step, givers))
        elif command == "code register":
            self.code[step.id] = self.new_subject(step, givers)
        elif command == "run complete":
            self.lineage.complete(subjects[step.subject], step.root, step.id)
            if self.level > 7:
                subjects[step.subject].named_authors |= {step.by[0], *givers}
        elif command in ("model create", "model update"):
            self.tiers[step.subject] = step.tier
        elif command in ("model archive", "retire", "revoke", "incident close", "recipe withdraw"):
            self.ended.add(step.subject)
        elif command in ("role grant", "role revoke"):
            self.change_role(step)
        elif command == "key revoke":
            person = step.subject.removeprefix("principal/")
            known = self.compromised.get(person, step.target) if self.level > 5 else step.target
            self.compromised[person] = min(known, step.target)
        elif command == "cluster upgrade":
            self.set_level(step.level)
        elif step.policy:
            self.pending_cancels = self.pending is not None and step.policy == self.policy
            self.pending = step
            self.advance(self.now)

        subject = subjects.get(step.other if command == "incident open" else step.subject)
        root = subject.root if subject else step.root
        weights = subject.own if subject else self.lineage.weights_of(root)
        if command == "incident open" and step.other in ENDPOINTS:
            weights = weights.union(*map(self.lineage.weights_of, self.roots_at(step.other, step.time)))
        if command == "assess":
            step = replace(step, word="passed", test=Test("risk_assessment", "", ""))
        parties = frozenset((step.by[0], *givers))
        record = Record(step, self.now, self.roles, self.policy, weights, root, self.level, subject, parties)
        self.records[step.id] = record
        record.chain, record.clears = [delegation] if delegation else [], step.word == "passed"
        self._by_command.setdefault(command, []).append(record)
        if finding_of(step):
            self.findings.append(record)
        if step.target and command != "key revoke":
            self.records[step.target].endings.append(record)
        return record

    def serve(self, record: Record, how: str, root: str, version: str = "", is_service: bool = True) -> None:
        place, replica = record.step.subject, record.step.replica
        served = Served(place, ENDPOINTS.get(place, record.step.environment), how, root, version, record, replica)
        if how != "alias":  # it takes the place of an equal item
            self.serving = [each for each in self.serving if each._replace(since=record) != served]
        self.serving.append(served)
        self.service += [served] * is_service

    def displace_observation(self, endpoint: str) -> None:
        """Make the observations of an endpoint fit, after one was added."""
        displaced = "displaced-replicas"
        others = [each for each in self.at(endpoint, "observed") if each.replica != displaced]
        if caps.is_reached("OBSERVATIONS_MAX", len(others) - 1):
            self.remove(endpoint, "observed", others[0].root, displaced)
            self.serving[self.serving.index(others[0])] = others[0]._replace(replica=displaced)
        if len(marks := self.observations(endpoint, displaced)) > caps.value("OBSERVATIONS_MAX"):
            self.serving.remove(marks[0])

    def remove(self, place: str, how: str, root: str = "", replica: str = "") -> None:
        for each in self.at(place, how, root):
            if each.replica == replica:
                self.serving.remove(each)
