"""The reference model: "Licences of inputs" in docs/reference/eligibility.md, and the `licences` clause."""

from __future__ import annotations

import re
from collections.abc import Iterator

from lineage import Lineage, Subject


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


def first_licensed(lineage: Lineage, digest: str) -> Subject | None:
    return next((each for each in lineage.subjects.values() if each.licence and digest in each.own), None)


def licences(lineage: Lineage, version: Subject) -> Iterator[tuple[str, str]]:
    """Yield the kind of input and the licence, or "" for none, of everything that applies to a version or a run."""
    for subject in (version, *lineage.attested_inputs(version)):
        if subject.licence:
            yield subject.kind, subject.licence
        for digest in subject.contains:
            first = first_licensed(lineage, digest)
            if not subject.is_version and digest in subject.own:
                yield subject.kind, first.licence if first else ""
            elif first and first.index < subject.index and (not subject.is_version or first.kind == "base"):
                yield "base" if subject.is_version else subject.kind, first.licence


def are_accepted(lineage: Lineage, version: Subject, bases: tuple[str, ...], data: tuple[str, ...]) -> bool:
    lists = {"base": bases, "dataset": data}
    return all(accepts(lists[kind], licence) for kind, licence in licences(lineage, version) if lists[kind])
