"""Finds and describes the first difference between a transcript and that of the last release, or its digest."""

from __future__ import annotations

import base64
import hashlib
import os
from collections import Counter
from itertools import zip_longest
from typing import NamedTuple

from builds import RELEASE
from transcripts import FAILURE, REQUEST, Step, Transcript

WIDTH = 400  # of a value in a message
NOTHING = "(nothing)"
DECISION_CHANGED = f"a decision changed: the same input gives another record, state or answer than in {RELEASE}"
INPUT_CHANGED = f"the generator's input changed; record the digests again with {RELEASE}: tests/decisions/run --record"


class Difference(Exception):
    """A history differs, or cannot be played."""


def count_kinds(step: Step) -> Counter[str]:
    return Counter(line.partition(" ")[0] for line in step)


def excerpt(line: str, position: int = 0) -> str:
    """Shorten a line to its beginning and the part around `position`."""
    if position > WIDTH * 3 // 4:
        line = f"{line[: WIDTH // 4]} ... {line[position - WIDTH // 4 :]}"
    return line if len(line) <= WIDTH else line[:WIDTH] + " ..."


def last_request(lines: Step, verb: str = "") -> str:
    found = (line.removeprefix(REQUEST) for line in reversed(lines) if line.startswith(REQUEST + verb))
    return excerpt(next(found, ""))


def require_played(step: Step, number: int, build: str) -> None:
    if step and step[-1].startswith(FAILURE):
        raise Difference(f"step {number}: {build} cannot play it: {step[-1]}\n  request: {last_request(step)}")


def compare(release: Transcript, checkout: Transcript) -> Counter[str]:
    """Return the number of equal lines of each kind, or raise the first Difference."""
    counts, event = Counter[str](), NOTHING
    for number, (old_step, new_step) in enumerate(zip_longest(release, checkout, fillvalue=[]), 1):
        require_played(old_step, number, RELEASE)
        for index, (old, new) in enumerate(zip_longest(old_step, new_step, fillvalue=NOTHING)):
            if old != new:
                position = len(os.path.commonprefix([old, new]))
                is_input = old.startswith(REQUEST) and new.startswith(REQUEST)
                raise Difference(
                    f"step {number}: the {'input' if is_input else 'output'} differs\n"
                    f"  previous event: {event}\n"
                    f"  request:        {last_request(old_step[: index + 1])}\n"
                    f"  release:        {excerpt(old, position)}\n"
                    f"  checkout:       {excerpt(new, position)}"
                )
        event = last_request(old_step, "event") or event
        counts.update(count_kinds(old_step))
    return counts


class Digest(NamedTuple):
    """The SHA-256 decides whether two transcripts are equal. The checksums only locate a difference."""

    sha256: str
    checksums: str  # for each step, two characters for all input so far and two for the whole transcript so far

    def of_step(self, number: int) -> str:
        return self.checksums[4 * number - 4 : 4 * number]


def digest_of(steps: list[Step]) -> Digest:
    inputs, whole, checksums = hashlib.sha256(), hashlib.sha256(), b""
    for step in steps:
        inputs.update("".join(line + "\n" for line in step if line.startswith(REQUEST)).encode())
        whole.update("".join(line + "\n" for line in step).encode())
        checksums += base64.b32encode(inputs.digest())[:2] + base64.b32encode(whole.digest())[:2]
    return Digest(whole.hexdigest(), checksums.decode().lower())


def compare_with_digest(recorded: Digest, steps: list[Step]) -> Counter[str]:
    """Like compare(). A generator reacts to decisions, so only the first step that differs shows the cause."""
    digest = digest_of(steps)
    if digest.sha256 == recorded.sha256:
        return count_kinds([line for step in steps for line in step])
    for number, step in enumerate([*steps, []], 1):
        old, new = recorded.of_step(number), digest.of_step(number)
        if old != new:
            require_played(step, number, "the checkout")
            cause = DECISION_CHANGED if old[:2] == new[:2] else INPUT_CHANGED
            raise Difference(f"step {number}: {cause}\n  last request of the step: {last_request(step) or NOTHING}")
    raise Difference(f"step {len(steps)}: {DECISION_CHANGED}")
