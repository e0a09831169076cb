"""The lists of the last release's interfaces, and their comparison with the same lists of this build.

A build may add to an interface. It may drop only what the file `removed.txt` beside the lists names, in lines of the
form "LIST: FAULT", and docs/changelog.md must tell users about each of them."""

import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
CALLS = "tally ", "tallyd ", "call "  # how the lines of commands, functions and routes begin


def last_release() -> Path:
    """Return the only folder that has lists."""
    (path,) = HERE.glob("*/commands.txt")
    return path.parent


def write(path: Path, lines: set[str]) -> None:
    path.write_text("\n".join(sorted(lines)) + "\n", encoding="utf-8")


def spellings(words: Iterable[str]) -> set[str]:
    """Return the words without their brackets, and each name by itself in a word such as "--version=|--subject="."""
    return {one for word in words for one in re.split(r"\|(?=--)", word.strip("[]"))}


def faults(released: list[str], today: set[str]) -> Iterator[str]:
    """Yield what a released list says and today's does not.

    A command, function or route may get options, and may do without one that it needed."""
    now = dict(line.split(":", 1) for line in today if line.startswith(CALLS))
    for line in released:
        command, _, rest = line.partition(":")
        if command in now:
            then, words = rest.split(), now[command].split()
            needed = spellings(word for word in then if word[0] != "[")
            yield from (f"{command} {word}" for word in spellings(then) - spellings(words))
            yield from (
                f"{command} without {word}" for word in words if word[0] != "[" and not spellings([word]) & needed
            )
        elif line not in today:
            yield command if line.startswith(CALLS) else line


def removals(name: str) -> set[str]:
    path = last_release() / "removed.txt"
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {line.removeprefix(name + ": ") for line in lines if line.startswith(name + ": ")}


def compare(name: str, today: set[str]) -> None:
    """Exit unless this build lacks exactly the removed parts of the list `name`."""
    release = last_release()
    released = (release / name).read_text(encoding="utf-8").splitlines()
    gone, removed = set(faults(released, today)), removals(name)
    failures = [f"released in {release.name}, and gone or changed: {name}: {each}" for each in sorted(gone - removed)]
    failures += [f"in removed.txt, but not gone: {name}: {each}" for each in sorted(removed - gone)]
    if failures:
        sys.exit("\n".join("FAILED: " + each for each in failures))
    print(f"the {len(released)} lines of {release.name}/{name} still hold, with {len(removed)} removals")
