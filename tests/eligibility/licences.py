"""The reference model: "Licences" in docs/reference/policy-language.md."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial

from lineage import Subject
from state import State


def accepts(listed: tuple[str, ...], licence: str) -> bool:
    """Does a list in lower case accept this text? Generated expressions are well formed."""

    def is_listed(identifier: str) -> bool:
        return identifier == "<yes>" or identifier in listed or identifier.removesuffix("+") in listed

    def term(text: str) -> bool:
        identifier, _, exception = text.partition(" with ")
        return is_listed(identifier) and (not exception or exception in listed)

    def flat(text: str) -> bool:
        return any(all(map(term, choice.split(" and "))) for choice in text.split(" or "))

    text = licence.lower()
    while "(" in text:
        text = re.sub(r"\(([^()]*)\)", lambda inner: "<yes>" if flat(inner[1]) else "<no>", text)
    return licence.lower() in listed or flat(text)


def stated_at(state: State, subject: Subject) -> int:
    """Return the step since which a registration states a licence, or 0."""
    return (
        subject.index if subject.licence else min((each.step.id for each in state.corrections(subject.name)), default=0)
    )


def stated(state: State, subject: Subject) -> list[str]:
    return state.corrected(subject.licence, [(each, each.step.licence) for each in state.corrections(subject.name)])


def first_licensed(state: State, digest: str) -> Subject | None:
    holders = (each for each in state.lineage.subjects.values() if digest in each.own or digest in each.files)
    licensed = (each for each in holders if each.counts and stated_at(state, each))
    return min(licensed, key=partial(stated_at, state), default=None)


def statements(state: State, version: Subject) -> Iterator[tuple[Subject, str, Subject | None]]:
    """Yield each input of a version or a run, its kind, and a registration whose licence applies, or None."""
    for subject in (version, *state.lineage.attested_inputs(version)):
        is_mistaken = subject.hosted and not subject.counts  # a base that an identifier still implies
        if stated_at(state, subject) and not is_mistaken:
            yield subject, subject.kind, subject
        for digest in subject.contains.union(subject.files, *(each.own for each in subject.shares)):
            first = first_licensed(state, digest)
            if is_mistaken and not first:
                continue
            if not subject.is_version and digest in subject.own:
                yield subject, subject.kind, first
            elif first and stated_at(state, first) < subject.index and (not subject.is_version or first.kind == "base"):
                yield subject, "base" if subject.is_version else subject.kind, first


def licences(state: State, version: Subject) -> Iterator[tuple[str, str, str]]:
    """Yield the name and the kind of each input with each licence that applies to it, or with "" for none."""
    for subject, kind, stating in statements(state, version):
        yield from ((subject.name, kind, each) for each in (stated(state, stating) if stating else [""]))


def are_accepted(state: State, version: Subject, bases: tuple[str, ...], data: tuple[str, ...]) -> bool:
    lists = {"base": bases, "dataset": data}
    return all(accepts(lists[kind], each) for _, kind, each in licences(state, version) if lists[kind])
