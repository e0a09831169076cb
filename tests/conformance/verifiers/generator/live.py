"""A running ledger of one node, whose status proofs become cases. Its files are in the current directory."""

import contextlib
import os
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import history
from generator import paper
from generator.case import Case, read_folder
from generator.status import CENTURY
from support import SOURCE, check, good, run

PEOPLE = "admin admin2 admin3 admin4 author owner steward evaluator approver approver2 reviewer reviewer2 deployer"
# The suite's reason for each reason of `tally check`.
REASONS = {
    "": "approved",
    "unknown": "absent",
    "revoked": "revoked",
    "quarantined": "blocked",
    "input_revoked": "blocked",
    "input_quarantined": "blocked",
    "rolled_back": "blocked",
    "data_quarantined": "data-blocked",
    "data_withdrawn": "data-blocked",
    "evaluation_failed": "failed",
    "evidence_retracted": "failed",
    "retired": "not-approved",
    "not_approved": "not-approved",
    "model_archived": "not-approved",
    "key_compromised": "compromised",
    "warning": "strict",
}
Question = Mapping[str, str | bool]
PRODUCTION: Question = {"environment": "production"}


def local(*words: str) -> None:
    good(Path(SOURCE, "cluster/local"), *words, f"--dir={Path('cluster').resolve()}")


def tally(*words: str) -> list[str]:
    """Return a command line that runs `tally` with the cluster's variables."""
    return ["bash", "-c", '. cluster/env && exec tally "$@"', "tally", *words]


class Ledger(history.Recorder):
    """Records events, and proves answers. The caller states each expected answer; none is taken from the ledger."""

    def __init__(self) -> None:
        super().__init__(lambda words: good(*tally(*words)), lambda person: f"cluster/keys/{person}")
        self.level = 6

    def upgrade(self) -> None:
        self.by("admin+admin2", "cluster upgrade")
        self.level += 1

    def publish(self, admins: str, policy: str) -> int:
        """Put a policy in force, and return the index of its record."""
        Path("policy.yaml").write_text(policy, encoding="utf-8")
        key, other = map(self.key, admins.split("+"))
        options = "--policy=default", "--file=policy.yaml", f"--key={key}", f"--with={other}"
        return int(good(*tally("policy", "publish", "--json", *options)).json()["index"])

    def answer(
        self, name: str, reason: str, description: str, model: str | None = "", question: Question = PRODUCTION
    ) -> Case:
        """`reason` is that of `tally check`. The model folder is `name`, unless `model` is another name or None."""
        folders = [] if model is None else [model or name]
        options = [f"--{key}" if value is True else f"--{key}={value}" for key, value in question.items()]
        proof = Path(name + ".status")
        local("wait")
        result = run(*tally("check", f"--out={proof}", *options, *folders))
        check(proof.exists(), f"the ledger gave no proof for {name}:\n{result.text}")
        return Case(
            f"status-{self.level}-{name}",
            REASONS[reason],
            description,
            Path("cluster/ledger.trust").read_text(encoding="utf-8"),
            paper.Proof.read(proof),
            read_folder(Path(folders[0])) if folders else None,
            {**question, **CENTURY},
            answer={"reason": reason, "warnings": []},
        )

    def warning(
        self, name: str, warning: str, description: str, model: str | None = "", question: Question = PRODUCTION
    ) -> Case:
        """Ask strictly, so that a verifier which misses the warning gives a wrong verdict."""
        case = self.answer(name, "warning", description, model, {**question, "strict": True})
        return replace(case, answer={"reason": "warning", "warnings": [warning]})


@contextlib.contextmanager
def started(policy: str) -> Iterator[Ledger]:
    """Start a ledger at level 6. Every later child process has a clock that is set to before the cases' `now`."""
    clock = Path("clock.so").resolve()
    good("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", clock, Path(SOURCE, "tests/support/program/fault_io.c"))
    os.environ.update(LD_PRELOAD=str(clock), TALLY_FAULT_CLOCK=str(paper.TIME_MS // 1000 - int(time.time())))
    file = Path("policy.yaml").resolve()
    file.write_text(policy, encoding="utf-8")
    people = " ".join(f"{name}:{name.rstrip('234')}" for name in PEOPLE.split())
    try:
        local("start", "--nodes=1", "--name=acme", "--feature-level=6", f"--people={people}", f"--policy={file}")
        yield Ledger()
    finally:
        local("stop")
