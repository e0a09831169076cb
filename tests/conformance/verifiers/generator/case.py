"""A case, and the files that the releases left for cases."""

import functools
import json
import tarfile
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from generator.paper import Proof
from support import SOURCE

NOW = "2026-01-01T00:00:00Z"
REFERENCE = Path(SOURCE, "tests/conformance/verifiers/README.md")
Folder = Mapping[str, bytes]


@functools.cache
def reasons() -> dict[str, dict[str, str | int]]:
    """Return the verdict and the exit status of each reason, from the table in the reference."""
    table = REFERENCE.read_text(encoding="utf-8").partition("\n## Reasons\n")[2].partition("\n## ")[0]
    rows = [line.split(" | ") for line in table.splitlines() if line.startswith("| `")]
    return {row[0].strip("| `"): {"verdict": row[1], "status": int(row[2])} for row in rows}


@functools.cache
def released(commit: str, archive: str = "ledger") -> Path:
    """Unpack an archive of tests/released into the current directory."""
    folder = Path(f"{commit}-{archive}")
    with tarfile.open(Path(SOURCE, "tests/released", commit, archive + ".tar.xz")) as tar:
        tar.extractall(folder)
    return folder


def read_folder(folder: Path) -> Folder:
    files = sorted(path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def write(path: Path, content: Proof | str | bytes | Folder) -> None:
    if isinstance(content, Mapping):
        for name, data in content.items():
            write(path / name, data)
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else str(content).encode())


@dataclass(frozen=True)
class Case:
    """The first word of `name` is the kind. `reason` determines the expected verdict and exit status."""

    name: str
    reason: str
    description: str
    trust: str
    proof: Proof | str | bytes | Folder
    model: Folder | None = None
    question: Mapping[str, str | bool] = field(default_factory=dict)
    verdicts: list[dict[str, str | bool]] | None = None
    answer: Mapping[str, str | list[str]] | None = None
    control: str | None = None

    def but(self, name: str, reason: str, description: str, **changes: Any) -> Case:
        """Return a case that differs from this one in `changes`. If it is rejected, this one is its control."""
        if reasons()[reason]["verdict"] == "rejected":
            changes |= {"control": self.name, "verdicts": None, "answer": None}
        return replace(self, name=name, reason=reason, description=description, **changes)

    def write(self, folder: Path) -> None:
        kind = self.name.partition("-")[0]
        pack = "pack" if isinstance(self.proof, Mapping) else "pack.zip"
        proof = {"receipt": "receipt.tlog-proof", "status": "proof.status", "fork": "fork.tally-fork", "pack": pack}
        members: dict[str, object] = {"description": self.description, "kind": kind}
        inputs = (
            ("trust", "ledger.trust", self.trust),
            ("proof", proof[kind], self.proof),
            ("model", "model", self.model),
        )
        for member, file, content in inputs:
            if content is not None:
                members[member] = file
                write(folder / file, content)
        expected = reasons()[self.reason] | {"reason": self.reason}
        if self.verdicts is not None:
            expected |= {"verdicts": self.verdicts}
        if self.answer is not None:
            expected |= {"answer": self.answer}
        members |= {"question": self.question, "now": NOW, "control": self.control, "expected": expected}
        write(
            folder / "case.json", json.dumps({key: value for key, value in members.items() if value}, indent=2) + "\n"
        )


def write_missing(cases: Iterable[Case]) -> None:
    """Write each case that the suite does not have yet, and print its name."""
    for case in cases:
        folder = REFERENCE.with_name("cases") / case.name
        if not folder.exists():
            case.write(folder)
            print(case.name)
