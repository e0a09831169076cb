"""The reference model: which results of one suite stay in their list ("Results" in docs/spec/rules.md)."""

from __future__ import annotations

from dataclasses import dataclass, field

import caps
from history import Clause, Limit, model_of
from state import Record
from thresholds import RELATIVE, is_missed, misses_absolute, values


def series_of(result: Record) -> tuple[str, ...]:
    assert result.step.test
    return (*result.step.test[:2], result.step.by[0], model_of(result.step.subject))


def is_failure(result: Record) -> bool:
    return result.step.word == "failed"


def rank(result: Record) -> int:
    """Return 2 for a pass, 1 for another `passed` or `measured` result, and 0 for the rest."""
    return 2 if result.clears and result.level > 5 else int(result.step.word in ("passed", "measured"))


def retraction(result: Record) -> int:
    """Return the step that retracted or overrode the result, or 0."""
    return max((each.step.id for each in result.endings), default=0)


def retractor(result: Record) -> str:
    named = [each.step.by[0] for each in result.endings if each.step.command.endswith("retract") and each.level > 4]
    return named[-1] if named else ""


def may_miss(limit: Limit, result: Record) -> bool:
    found = values(limit, result.step.metrics)
    return rank(result) > 0 and bool(found) and (limit.kind in RELATIVE or is_missed(limit, found, []))


def is_no_better(other: Record, result: Record, limit: Limit, level: int = 9) -> bool:
    """Is the other result at least as bad for the limit? For `max_gap`, any miss is as bad as another."""
    if limit.kind == "max_gap":
        return may_miss(limit, other)
    kind = {"at_least": "max_drop", "at_most": "max_rise"}.get(limit.kind, limit.kind)
    found, compared = values(limit, result.step.metrics), values(limit, other.step.metrics)
    if level > 8:  # only the worst of several values counts
        compared = sorted(compared, reverse=kind == "max_rise")[:1]
    return not is_missed(limit._replace(kind=kind, value="0"), found, compared)


@dataclass
class Suite:
    """The listed results of one kind and suite, and what is known about them."""

    results: list[Record]  # the oldest first
    valid: set[Record]
    of_leavers: set[Record]
    reusing: set[Record]
    setups: dict[Record, object]  # what a repetition must have in common with each
    roles: dict[Record, set[str]]
    clauses: list[Clause]  # of the policy and of the approvals
    in_production: bool
    level: int
    relied: set[Record] = field(default_factory=set)
    needed: set[Record] = field(default_factory=set)  # by approvals
    requests: list[Record] = field(default_factory=list)  # that are open
    leaving: dict[Record, str] = field(default_factory=dict)  # "archived" or "dropped"

    def newer(self, result: Record) -> list[Record]:
        return self.results[self.results.index(result) + 1 :]

    def older(self, result: Record) -> list[Record]:
        return self.results[: self.results.index(result)]

    def repeats(self, other: Record, result: Record) -> bool:
        if other not in self.valid or (series_of(other), other.step.test) != (series_of(result), result.step.test):
            return False
        if is_failure(result):
            return is_failure(other) or rank(other) == 2
        if rank(result) == 0:
            return not is_failure(other)
        samples, wanted = other.step.samples, result.step.samples
        return (
            rank(other) >= rank(result)
            and self.setups[other] == self.setups[result]
            and self.roles[other] >= self.roles[result]
            and (other not in self.reusing or result in self.reusing)
            and 2 * samples >= wanted
            and not any(samples < each.min_samples <= wanted for each in self.clauses)
        )

    def is_repeated(self, result: Record) -> bool:
        return any(self.repeats(each, result) for each in self.newer(result))

    def is_listed(self, result: Record) -> bool:
        return any(result.step.id in each.step.listed for each in self.requests)

    def is_needed(self, result: Record) -> bool:
        if result in self.needed or self.is_listed(result) or (result in self.relied and retraction(result)):
            return True
        if is_failure(result):
            return bool(self.requests) and not any(map(is_failure, self.newer(result)))
        for ground in (each for each in self.older(result) if each in self.relied or each.level < 5):
            same = (each for each in self.newer(ground) if retractor(each) == retractor(result))
            if retractor(result) and next(each for each in same if not is_failure(each)) is result:
                return True
        models = {model_of(each.step.subject) for each in self.older(result) if not is_failure(each)}
        is_oldest = model_of(result.step.subject) not in models
        return any(is_oldest or retraction(result) > each.step.id for each in self.requests)

    def misses(self, result: Record) -> bool:
        return rank(result) > 0 and any(misses_absolute(each.limits, result.step.metrics) for each in self.clauses)

    def reviewed_before(self, result: Record) -> int:
        steps = [each.step.id for each in self.older(result) if self.is_listed(each)]
        for request in self.requests:
            steps += {each.step.by[0]: each.step.id for each in request.endings}.values()
        return max((each for each in steps if each < result.step.id), default=0)

    def open_limits(self, result: Record) -> list[Limit]:
        """Return the limits that the result may miss. Below level 9, a promotion must be still to judge it."""
        if self.level < 9 and self.in_production and not self.reviewed_before(result):
            return []
        return [limit for each in self.clauses for limit in each.limits if may_miss(limit, result)]

    def is_doubtful(self, result: Record) -> bool:
        return self.misses(result) or bool(self.open_limits(result))

    def is_worst(self, result: Record) -> bool:
        def is_as_bad(other: Record, limit: Limit) -> bool:
            if self.level < 9 and limit.kind not in RELATIVE:
                return may_miss(limit, other)
            return is_no_better(other, result, limit, self.level)

        since = self.reviewed_before(result)
        others = [each for each in self.results if each is not result and each not in self.leaving]
        others = [each for each in others if each.step.id > since and self.repeats(each, result)]
        return not all(any(is_as_bad(each, limit) for each in others) for limit in self.open_limits(result))

    def stands(self, result: Record) -> bool:
        """A miss still counts if somebody other than its recorder retracted it."""
        return result in self.valid or retractor(result) not in ("", result.step.by[0])

    def is_worst_archived(self, result: Record) -> bool:
        """The results are those of one series in an archive. Of equal misses, the newest is the worst."""

        def is_worse(other: Record, limit: Limit) -> bool:
            if other not in self.valid or not may_miss(limit, other) or not is_no_better(other, result, limit):
                return False
            return other.step.id > result.step.id or not is_no_better(result, other, limit)

        limits = self.open_limits(result) if self.level > 8 and self.stands(result) else []
        return any(not any(is_worse(each, limit) for each in self.results) for limit in limits)

    def followers(self, result: Record) -> list[Record]:
        """Return the newer results of the series, or of the model if the recorder has left."""
        if result in self.of_leavers:
            return [each for each in self.newer(result) if model_of(each.step.subject) == model_of(result.step.subject)]
        return [each for each in self.newer(result) if series_of(each) == series_of(result)]

    def as_good(self, result: Record) -> list[Record]:
        return [each for each in self.followers(result) if each in self.valid and rank(each) >= rank(result)]

    def is_newest_miss(self, result: Record) -> bool:
        candidates = [result, *(each for each in self.followers(result) if each in self.valid)]
        misses = [each for each in candidates if self.misses(each) and not self.is_repeated(each)]
        return self.stands(result) and misses == [result]

    def fate(self, result: Record) -> str:
        if result.level < 6 or self.is_needed(result):
            return ""
        recent = caps.value("RESULTS_RECENT_MAX")
        own = [each for each in self.newer(result) if series_of(each) == series_of(result)]
        is_succeeded = sum(each not in own for each in self.as_good(result)) >= recent
        later = sum(each in self.valid or result not in self.valid for each in own)
        if not caps.is_reached("RESULTS_RECENT_MAX", later) and not is_succeeded:
            return ""
        if self.is_repeated(result) and not self.is_worst(result):
            return "dropped"
        different = sum(each in own and not self.is_repeated(each) for each in self.as_good(result))
        is_outdated = result not in self.valid or is_succeeded or different >= recent
        return "archived" if is_outdated and not self.is_newest_miss(result) else ""

    def decide(self) -> None:
        for result in reversed(self.results):
            if fate := self.fate(result):
                self.leaving[result] = fate
        for result in self.results:
            if self.leaving.get(result) == "archived" and result in self.valid:
                is_last = all(each.step.test != result.step.test for each in self.as_good(result))
                kept = (each for each in self.older(result) if each not in self.leaving)
                # Below level 6, only a result with metrics has a stored test digest.
                known = (one for one in kept if one.level > 5 or one.step.metrics or one.step.command != "evaluate")
                if is_last and any(each.step.test == result.step.test for each in known):
                    del self.leaving[result]
