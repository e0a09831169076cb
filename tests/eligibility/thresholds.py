"""The reference model: limits on metrics ("Thresholds" in docs/reference/policy-language.md)."""

from __future__ import annotations

from collections.abc import Iterable
from fractions import Fraction

from history import Clause, Limit, Metric

RELATIVE = ("max_drop", "max_rise")


def values(limit: Limit, metrics: Iterable[Metric]) -> list[Fraction]:
    """Return the values that a limit is about. The list is empty if the metric is lacking."""
    named = [each for each in metrics if each.name == limit.name]
    if limit.kind != "max_gap":
        return [Fraction(each.value) for each in named if each.group == limit.group]
    grouped = [each for each in named if each.group]
    return [Fraction(each.value) for each in grouped] if len({each.group for each in grouped}) > 1 else []


def is_missed(limit: Limit, found: list[Fraction], baseline: list[Fraction]) -> bool:
    """Does a value miss the limit? A relative limit without a baseline is not missed."""
    bound = Fraction(limit.value)
    if limit.kind == "at_least":
        return any(each < bound for each in found)
    if limit.kind == "at_most":
        return any(each > bound for each in found)
    if limit.kind == "max_gap":
        return any(one - other > bound for one in found for other in found)
    sign = 1 if limit.kind == "max_rise" else -1
    return any(sign * (new - old) > bound for new in found for old in baseline)


def misses_absolute(limits: Iterable[Limit], metrics: tuple[Metric, ...]) -> bool:
    return any(is_missed(each, values(each, metrics), []) for each in limits)


def lacks(limits: Iterable[Limit], metrics: tuple[Metric, ...]) -> bool:
    return not all(values(each, metrics) for each in limits)


def has_absolute(clause: Clause) -> bool:
    return any(each.kind not in RELATIVE for each in clause.limits)


def is_as_tight(one: Limit, other: Limit) -> bool:
    sign = -1 if one.kind == "at_least" else 1
    return one[:3] == other[:3] and sign * Fraction(one.value) <= sign * Fraction(other.value)


def is_as_strict(one: Clause, other: Clause) -> bool:
    """Is a clause at least as strict as the other one?"""
    demands = ("", "not_training", "declared")
    return (
        (one.category, one.suite, one.by, one.exclude_author)
        == (other.category, other.suite, other.by, other.exclude_author)
        and one.min_samples >= other.min_samples
        and one.suites >= other.suites
        and demands.index(one.test_data) >= demands.index(other.test_data)
        and (not other.max_age or 0 < one.max_age <= other.max_age)
        and all(any(is_as_tight(mine, each) for mine in one.limits) for each in other.limits)
    )
