"""Reads mutant files, applies them to the source, and checks that they compile.

A mutant file has a description, the tests that must fail, and one or more hunks. A hunk begins
with a line "@@" and is written as in a unified diff, but names no file and no line number:
locate.py finds its code.
"""

import json
import os
import re
import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from locate import LocateError, SourceIndex, Token, tokenise

SCENARIOS = "test_raft_scenarios"  # runs the `Directed` tests that name no program
# The code of a hunk is written on one line.
PREAMBLE = '#pragma GCC diagnostic ignored "-Wmisleading-indentation"\n'


class MutantError(Exception):
    """The mutant file is incomplete, or does not apply to the source."""


def side(hunk: str, sign: str) -> list[Token]:
    """The tokens of a hunk before ("-") or after ("+") the mutation."""
    return tokenise("\n".join(line[1:] for line in hunk.splitlines() if line[:1] in (" ", sign)))


class Mutant:
    def __init__(self, path: Path) -> None:
        self.name = path.stem
        self.head, *self.hunks = re.split(r"(?m)^@@\n", path.read_text(encoding="utf-8"))
        self.caught_by = self.field("Caught by")
        self.directed: dict[str, list[str]] = {}  # the tests that must fail, by their program
        for test in self.field("Directed"):
            program, _, name = test.rpartition("/")
            self.directed.setdefault(program or SCENARIOS, []).append(name)

    def field(self, name: str) -> list[str]:
        found = re.search(rf"(?m)^{name}: (.*)$", self.head)
        return [part.strip() for part in found[1].split(",")] if found else []

    def mutate(self, root: Path, index: SourceIndex) -> dict[str, str]:
        """The mutated text of each file that changes, by its path relative to `root`."""
        if not re.sub(r"(?m)^(Caught by|Directed):.*$", "", self.head).strip():
            raise MutantError("it does not describe the bug")
        if not self.caught_by or not self.hunks:
            raise MutantError("it needs a line `Caught by:` and a hunk")
        edits = []
        for hunk in self.hunks:
            try:
                match = index.locate(side(hunk, "-"))
            except LocateError as error:
                raise MutantError(str(error)) from error
            words = [match.renamed.get(token.text, token.text) for token in side(hunk, "+")]
            code = " ".join(f"\n{word}\n" if word.startswith("#") else word for word in words)
            edits.append((match.tokens[0].start, match.tokens[-1].end, match.path, code))
        files = {path: (root / path).read_text(encoding="utf-8") for _, _, path, _ in edits}
        for start, end, path, code in sorted(edits, reverse=True):
            files[path] = files[path][:start] + code + files[path][end:]
        return {path: PREAMBLE + text for path, text in files.items()}


def read_commands(build: Path) -> dict[str, dict[str, str]]:
    """The entries of the build's compilation database, by the path of their source file."""
    database = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    return {entry["file"]: entry for entry in database}


def compile_file(entry: dict[str, str], text: str, target: Path) -> str:
    """Compile `text` in place of the entry's source file. Returns the errors, or ""."""
    original = Path(entry["file"])
    copy = target.with_name(original.name)
    copy.write_text(text, encoding="utf-8")
    words = shlex.split(entry["command"])
    words[words.index("-o") + 1] = str(target)
    words[words.index(str(original))] = str(copy)
    words += ["-iquote", str(original.parent), "-O0", "-fno-sanitize=all"]
    done = subprocess.run(
        words, cwd=entry["directory"], capture_output=True, text=True, check=False
    )
    return "" if done.returncode == 0 else f"it does not compile:\n{done.stderr}"


def check_all(mutants: list[Mutant], root: Path, build: Path | None) -> int:
    """Apply each mutant, and compile its files with their commands from `build`, if any. Returns the exit status."""
    commands = read_commands(build) if build else {}
    index = SourceIndex(root)

    def check(mutant: Mutant, files: dict[str, str]) -> str:
        if build is None:
            return ""
        scratch = build / "mutation" / mutant.name  # the same in each run, for ccache
        scratch.mkdir(parents=True, exist_ok=True)
        for path, text in files.items():
            if errors := compile_file(commands[str(root / path)], text, scratch / "object"):
                return f"{mutant.name}: {errors}"
        return ""

    faults, jobs = [], []
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for mutant in mutants:
            try:
                jobs.append(pool.submit(check, mutant, mutant.mutate(root, index)))
            except MutantError as error:
                faults.append(f"{mutant.name}: {error}")
        faults += [fault for job in jobs if (fault := job.result())]
    for fault in faults:
        print(fault)
    print(f"mutation: {len(mutants) - len(faults)} of {len(mutants)} mutants apply{' and compile' if build else ''}")
    return 1 if faults or not mutants else 0
