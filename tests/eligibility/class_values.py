"""The reference model: the class of a data set or a version ("Data classes" in docs/spec/eligibility.md)."""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import NamedTuple

from history import PERSONAL, UNKNOWN
from lineage import Subject
from state import Record, State


class Value(NamedTuple):
    highest: int = UNKNOWN  # of the stated classes
    is_incomplete: bool = False  # some data have no class

    @property
    def data_class(self) -> int:
        return UNKNOWN if self.is_incomplete and self.highest != PERSONAL else self.highest


def join(values: Iterable[Value]) -> Value:
    every = [Value(), *values]
    return Value(max(each.highest for each in every), any(each.is_incomplete for each in every))


def content(data: Subject) -> frozenset[str]:
    return data.contains | data.files


def overlapped(data: Subject) -> set[str]:
    """Return the weights of the data sets that it names with --shares-files-with."""
    return {digest for each in data.shares for digest in each.own} - content(data)


class Valuation:
    """The classes of one subject and its inputs. The `doubted` corrections count as signed by compromised keys."""

    def __init__(self, state: State, subject: Subject, doubted: Container[Record] = ()) -> None:
        self.state, self.subject, self.doubted = state, subject, doubted
        self.data_sets = [each for each in state.lineage.subjects.values() if each.kind == "dataset" and each.counts]
        self.values = dict.fromkeys([*reversed(state.lineage.attested_inputs(subject)), subject], Value())
        previous = None
        while previous != self.values:  # claims about the same weights can form a cycle
            previous = self.values.copy()
            for each in self.values:
                self.values[each] = self.of_data(each) if each.kind == "dataset" else self.of_inputs(each)

    def result(self) -> Value:
        reached = [self.subject]
        for user in reached:
            if self.state.level > 7 and (user.is_version or user.kind == "run"):
                reached += [each for each in self.inputs(user) if each.is_version and each not in reached]
        return join([self.values[self.subject], Value(UNKNOWN, not all(map(self.declares_data, reached)))])

    def declares_data(self, subject: Subject) -> bool:
        """The data behind a base count only for prompts on that base, and attributed data for attributed sources."""
        declared = (self.subject, *self.state.lineage.declared(self.subject))
        reached = [subject]
        for user in reached:
            with_bases = not user.is_version or (user.is_application and not user.has_source)
            inputs = [each for each in self.inputs(user) if with_bases or each.kind != "base"]
            reached += [each for each in inputs if each not in reached]
        return any(each.kind == "dataset" and (each in declared or subject not in declared) for each in reached)

    # ---- What is stated ----

    def corrections(self, data: Subject) -> list[Record]:
        return [each for each in self.state.all("classify") if each.subject is data]

    def in_force(self, data: Subject) -> list[Record]:
        """Return the newest trusted correction, if there is one, and the later ones."""
        corrections = self.corrections(data)
        trusted = [each for each in corrections if self.state.trusted(each) and each not in self.doubted]
        return corrections[corrections.index(trusted[-1]) :] if trusted else []

    def stated(self, data: Subject) -> int:
        records = self.in_force(data) or [self.state.records[data.index], *self.corrections(data)]
        return max(each.step.data_class for each in records)

    def twins(self, data: Subject) -> list[Subject]:
        return [data, *(each for each in self.data_sets if each.own & data.own)]

    def own(self, data: Subject) -> Value:
        twins = self.twins(data)
        is_known = any(self.in_force(each) or self.state.records[each.index].step.data_class for each in twins)
        return Value(max(map(self.stated, twins)), not is_known)

    # ---- What is inherited ----

    def inputs(self, subject: Subject) -> list[Subject]:
        lineage = self.state.lineage
        inputs = list(lineage.parents(subject))
        for claim in lineage.claims(subject.contains) if subject.kind != "dataset" else ():
            if lineage.made(claim, subject.contains) and claim.index < self.subject.index:
                inputs += lineage.stated_for(subject, claim)
        return [each for each in inputs if each in self.values]

    def of_inputs(self, subject: Subject) -> Value:
        return join(self.values[each] for each in self.inputs(subject))

    def of_file(self, data: Subject, digest: str) -> Value:
        owners = [self.stated(each) for each in self.data_sets if digest in each.own - data.own]
        first = [each for each in self.data_sets if digest in each.listed and self.stated(each)][:1]
        listers = [self.own(each).highest for each in first if each.index < data.index and not each.own & data.own]
        return Value(max(owners + listers, default=UNKNOWN))

    def inherited(self, data: Subject) -> Value:
        sources = [each for each in data.named if each.kind == "dataset"]
        added = content(data).difference(*map(content, sources))
        shared = overlapped(data).difference(*map(content, sources), *map(overlapped, sources))
        named = (Value(self.stated(each)) for each in self.data_sets if each.own & shared)
        return join([self.of_inputs(data), *named, *(self.of_file(data, each) for each in added)])

    def of_data(self, data: Subject) -> Value:
        inherited = self.inherited(data)
        covers = [min(each.covered for each in records) for records in map(self.in_force, self.twins(data)) if records]
        if covers:
            inherited = Value(inherited.highest) if inherited.highest > max(covers) else Value()
        return join([self.own(data), inherited])
