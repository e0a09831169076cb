#!/usr/bin/env python3
"""Keep retired words out of the docs, out of messages, and out of the comments of C headers.

Each word once stood for something that has a standard term. A released name that contains one is
allowed in `code quotes`, or where it is joined with _ or - as in an identifier or an option.
Prints each use as file:line with the term to write; the exit status is 1 if there is one.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

ROOT = Path(__file__).resolve().parents[2]
RETIRED = {
    r"slips?": "precondition failure",
    r"anew": "again",
    r"mend(s|ed|ing)?": "repair",
    r"thie(f|ves)": "attacker",
    r"thefts?": "key compromise",
    r"stolen": "compromised",
    r"in doubt": "signed by a compromised key",
    r"believ(e|es|ed|ing)": "trust",
    r"houses?": "owning subject",
    r"at home": "asserted by the owner",
    r"standing": "eligibility",
    r"officers": "policy administrators",
    r"(sets?|setting) (\w+ )?aside": "override, or rename",
    r"proofs? of the present": "status proof",
    r"the map": "the state tree",
    r"(node's|its|their) word": "unverified response",
    r"there and back": "round trip",
    r"kill list": "mutation tests",
    r"askers?": "candidate, or request worker",
    r"shelf": "batch cache",
    r"parcels?": "batch",
    r"piles?": "buffer",
    r"weather": "fault injection",
    r"speaks? for": "is valid for",
    r"these bytes": "this artifact",
}
GENERATED = "tests/conformance/verifiers/cases/"  # it has the pages of released packs
# A released value that programs compare as a whole string.
FROZEN_VALUE = "rests on what a stolen key signed"
EXEMPT = ("tests/", "tools/dev/", "lib/auditor/evidence/page/legacy/page_edition1.c")

PATTERNS = {
    re.compile(r"(?<![\w./-])" + word.replace(" ", r"[\s*]+") + r"(?![\w-]|\.\w)", re.IGNORECASE): term
    for word, term in RETIRED.items()
}
STRING = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
C_TEXT = re.compile(rf"/\*.*?\*/|{STRING}", re.DOTALL)
SCRIPT_TEXT = {
    ".js": re.compile(rf"//[^\n]*|/\*.*?\*/|{STRING}|`(?:\\.|[^`\\])*`", re.DOTALL),
    ".py": re.compile(rf'#[^\n]*|""".*?"""|{STRING}', re.DOTALL),
}
QUOTED_CODE = re.compile(r"`[^`\n]+`|\]\([^)]*\)|\$?\{[^}]*\}|" + FROZEN_VALUE)


def prose_of(path: PurePosixPath, text: str) -> Iterator[tuple[int, str]]:
    """The parts of a file that readers see, each with its offset."""
    if path.suffix in (".md", ".html"):
        yield 0, text
    elif str(path).startswith(EXEMPT):
        return
    elif path.suffix in (".c", ".h", *SCRIPT_TEXT):
        for found in SCRIPT_TEXT.get(path.suffix, C_TEXT).finditer(text):
            if found[0][0] in "/#":
                if path.suffix == ".h":
                    yield found.start(), found[0]
            elif " " in found[0]:  # one word is a key, not a message
                yield found.start() + 1, found[0][1:-1]


def faults_in(path: PurePosixPath, text: str) -> Iterator[str]:
    for offset, prose in prose_of(path, text):
        plain = QUOTED_CODE.sub(lambda found: "`" * len(found[0]), prose)
        for pattern, term in PATTERNS.items():
            for found in pattern.finditer(plain):
                line = text.count("\n", 0, offset + found.start()) + 1
                word = " ".join(found[0].replace("*", " ").split())
                yield f"{path}:{line}: '{word}' is retired; write '{term}'"


def main() -> int:
    names = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, text=True)
    listed = [name for name in names.splitlines() if not name.startswith(GENERATED)]
    paths = [PurePosixPath(name) for name in listed if (ROOT / name).is_file()]
    faults = [fault for path in paths for fault in faults_in(path, (ROOT / path).read_text(errors="replace"))]
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
