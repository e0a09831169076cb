"""The reference model: "Forged policies" in docs/spec/rules.md.

Only the keys of history.FORGERS are stolen from admins. The generator's policies differ in no permissions but
promotions and releases, so only those are tried again.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple

from history import FORGERS, Policy, Step
from lineage import Subject
from result_lists import ResultLists
from state import Approval, Record, has_quorum
from thresholds import is_as_strict


class Outcome(NamedTuple):
    """What a record would have had under another policy that allows it."""

    chain: list[Record]
    approval: Approval | None = None


class Forgeries(ResultLists):
    def __init__(self, level: int, policy: Policy) -> None:
        super().__init__(level, policy)
        self.first_policy = policy
        self.replaced: set[int] = set()  # the publications that never come into force
        self.rules_since: dict[int, int] = {}  # for each cancellation, the step that published its rules
        self.outcomes: dict[int, dict[Policy, Outcome | None]] = {}  # by step; None: the policy would deny it
        self.decided_by: dict[int, int] = {}  # for each step, the one that published the rules in force
        self.void: set[int] = set()
        self.is_retrial = False
        self.fixed_tier: int | None = None

    def trusted(self, record: Record) -> bool:
        return record.step.id not in self.void and super().trusted(record)

    def honest_publications(self) -> list[Step]:
        return [each.step for each in self.all("policy publish") if self.trusted(each)]

    def honest_policy(self, record: Record) -> Policy:
        """Return the policy that would have decided a record if no forged policy had been published."""
        earlier = [each for each in self.honest_publications() if each.id < record.step.id]
        in_force = [each for each in earlier if each.id not in self.replaced or each is earlier[-1]]
        due = (each.policy for each in reversed(in_force) if each.policy and each.time <= record.time)
        return next(due, self.first_policy)

    # ---- The same step under other policies ----

    @contextmanager
    def under(self, policy: Policy) -> Iterator[None]:
        actual, self.policy, self.is_retrial = self.policy, policy, True
        yield
        self.policy, self.is_retrial = actual, False

    def is_current(self, request: Record) -> bool:
        return self.is_retrial or super().is_current(request)

    def retry_release(self, step: Step, policy: Policy) -> Outcome | None:
        stop = self.records[step.target]
        scopes = {each.step.other for each in self.all("role grant")}
        scopes |= {"", step.subject, *(each.policy.guarded for each in self.all("quarantine"))}
        honest = {each for each in scopes if has_quorum(self.roles, policy, step, each)}
        actual = {each for each in scopes if has_quorum(self.roles, self.policy, step, each)}
        needed = {each for each in scopes if stop.has_authority(each)}
        return Outcome([]) if honest >= actual or honest >= needed else None

    def retry_promotion(self, step: Step, policy: Policy) -> Outcome | None:
        version = self.lineage.subjects[step.subject]
        draft = Record(step, self.now, self.roles, policy, version.own, version.root, 7, version, frozenset())
        outcome = None
        with self.under(policy), self.view(step):
            if self.allows_promote(step):
                self.note_circumstances(step)
                self.records[step.id] = draft
                approval = self.approval(draft)
                outcome = Outcome(draft.chain, approval)
                del self.records[step.id], self.circumstances[step.id]
                self.by_recipe = False
        return outcome

    # ---- Declarations ----

    def tighten(self, record: Record, other: Approval) -> None:
        key = record.step.subject, record.step.environment
        own = self.approvals[key]
        if own.record is not record:
            return
        further = [
            clause
            for clause in other.kept
            if not any(is_as_strict(met, clause._replace(max_age=0)) for met in own.kept if met.digest == clause.digest)
        ]
        self.approvals[key] = own._replace(
            valid_until=min(filter(None, (own.valid_until, other.valid_until)), default=0),
            kept=(*own.kept, *further),
            relied=(*own.relied, *(each for each in other.relied if each[1] in further)),
            baselines=own.baselines | {each: found for each, found in other.baselines.items() if each[0] in further},
        )

    def undo_records(self) -> None:
        for step, outcomes in self.outcomes.items():
            record = self.records[step]
            if step in self.void or (honest := self.honest_policy(record)) == record.policy:
                continue
            outcome = outcomes[honest]
            stands = outcome is not None and all(map(self.trusted, outcome.chain))
            if not self.reach(f"the honest policy allows '{record.step.command}'", stands):
                self.void.add(step)
            elif outcome and outcome.approval:
                self.tighten(record, outcome.approval)

    def fall_back(self) -> None:
        honest = self.honest_publications()
        restores = any(each.id in self.replaced for each in honest[-1:])
        if self.reach("a replaced policy is restored", restores):
            self.replaced.remove(honest[-1].id)
        self.policy, self.published = self.first_policy, 0
        for each in honest:
            if each.policy and each.id not in self.replaced and each.time <= self.now:
                self.policy, self.published = each.policy, self.rules_since.get(each.id, each.id)
        if restores:
            self.pending = honest[-1] if honest[-1].time > self.now else None
        if self.pending in honest and self.pending:
            self.pending_cancels = self.pending.id in self.rules_since and self.pending.policy == self.policy
        elif self.pending:  # a forged policy stays pending, but will change nothing
            self.pending, self.pending_cancels = replace(self.pending, policy=self.policy), True

    def apply(self, step: Step) -> None:
        self.decided_by[step.id] = self.published
        publications = [each.step for each in self.all("policy publish")]
        may_be_forged = any(each.by[0] in FORGERS for each in publications)
        if may_be_forged and self.level > 6 and step.command in ("promote", "release"):
            retry = self.retry_promotion if step.command == "promote" else self.retry_release
            others = {self.first_policy, *(each.policy for each in publications if each.policy)} - {self.policy}
            self.outcomes[step.id] = {each: retry(step, each) for each in others}
        if step.policy and self.pending:
            self.replaced.add(self.pending.id)
            if step.policy == self.policy:
                self.rules_since[step.id] = self.published
        retests = self.retests(step) if self.level > 7 else []
        super().apply(step)
        if retests:
            self.records[step.id].chain += retests
        if may_be_forged and step.command == "key revoke":
            self.undo_records()
            self.fall_back()
            self.turn_retractions(step)

    # ---- Approvals from below level 7 ----

    def tier(self, version: Subject) -> int:
        return super().tier(version) if self.fixed_tier is None else self.fixed_tier

    def is_under_forged_policy(self, record: Record) -> bool:
        publication = self.records.get(self.decided_by[record.step.id])
        return publication is not None and not self.trusted(publication)

    @contextmanager
    def honest_terms(self, version: Subject, environment: str) -> Iterator[bool]:
        """Give an old approval the lifetime of its honest policy, and yield whether that policy allows it."""
        key = version.name, environment
        approval = self.approvals.get(key)
        is_old = approval and not approval.withdrawn and approval.record.level < 7 <= self.level
        if not (approval and is_old and self.compromised and self.is_under_forged_policy(approval.record)):
            yield True
            return
        honest, self.fixed_tier = self.honest_policy(approval.record), approval.tier
        with self.under(honest._replace(valid_for=(0, 0, 0))), self.located(version, environment):
            with self.deciding(approval.record.step, approval.record.level):
                stands = approval.record.level == 6 and self.would_be_approved(version, environment)
        self.fixed_tier = None
        if stands and self.is_production(environment) and honest.valid_for[approval.tier]:
            end = approval.record.time + honest.valid_for[approval.tier]
            self.approvals[key] = approval._replace(valid_until=min(end, approval.valid_until or end))
        yield stands
        self.approvals[key] = approval

    def judge(self, version: Subject, environment: str) -> tuple[set[str], set[str], int]:
        with self.honest_terms(version, environment) as stands:
            reasons, warnings, end = super().judge(version, environment)
        return reasons if stands else reasons | {"key_compromised"}, warnings, end

    def policy_warnings(self, version: Subject, environment: str) -> Iterator[str]:
        with self.honest_terms(version, environment):
            return iter(list(super().policy_warnings(version, environment)))
