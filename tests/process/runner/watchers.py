"""A ledger with approved artifacts, and the program that watches them (tests/support/program/watchers.c)."""

import contextlib
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from support import BIN, Cluster, check, good, until

POLICY = """
name: open
roles: [admin, approver, auditor, author, deployer, evaluator]
environments: [production]
rules:
  - id: 1100
    permit: anybody
  - id: 1200
    require: brief_approvals
    events: [stage.transitioned]
    tiers: [high]
    clauses:
      - valid_for: 4s
"""


@dataclass
class Event:
    """One line that the program printed."""

    time_ms: int
    number: int
    kind: str
    text: str


class Watchers:
    """A running program."""

    def __init__(self, process: subprocess.Popen[bytes], output: Path) -> None:
        """Describe a process whose standard output goes to the file `output`."""
        self.process, self.output = process, output

    def events(self, *kinds: str) -> list[Event]:
        """Return the events of these kinds so far."""
        lines = [line.split(" ", 3) for line in self.output.read_text(encoding="utf-8").split("\n")[:-1]]
        return [Event(int(time), int(number), kind, text) for time, number, kind, text in lines if kind in kinds]

    def opened(self, count: int = 1) -> bool:
        """Wait until `count` watches are open. Return False if the program ends before that."""
        until(lambda: self.process.poll() is not None or len(self.events("open")) == count, "the watches open", 600)
        return len(self.events("open")) == count

    def noted(self, text: str) -> None:
        """Wait for a note while the watch goes on."""
        until(lambda: self.events("no", "error") or any(text in one.text for one in self.events("note")), text)
        check(not self.events("no", "error"), f"it ended before the note '{text}': {self.events('no', 'error')}")

    def ends(self) -> list[Event]:
        """Wait until all watches have ended, and return how."""
        check(self.process.wait(timeout=120) == 0, f"exit {self.process.returncode}")
        return self.events("no", "error")


class Ledger:
    """A cluster with the models `low`, whose approvals last, and `high`, whose approvals soon expire."""

    def __init__(self, cluster: Cluster) -> None:
        """Register the environment, the models and the base `tiny`."""
        self.cluster = cluster
        self.variables = [f"{name}={value}" for name, value in cluster.env.items() if name.startswith("TALLY_")]
        self.record("admin", "environment register --environment=production --kind=production")
        for tier in "low", "high":
            self.record("author", f"model create --model={tier} --owner=author --risk-tier={tier}")
        self.add_base("tiny")

    def record(self, who: str, command: str, *more: str) -> None:
        """Record an event, and return once it is committed."""
        good("env", *self.variables, "tally", *command.split(), *more, "--key=" + self.cluster.key(who),
             "--ack=committed", cwd=self.cluster.dir)

    def folder(self, name: str) -> str:
        """Create an artifact that differs from all others."""
        Path(self.cluster.dir, "files", name).mkdir(parents=True)
        Path(self.cluster.dir, "files", name, "weights").write_text(name, encoding="ascii")
        return self.cluster.path("files", name)

    def add_base(self, name: str) -> None:
        """Register a base model."""
        self.record("author", f"base register --base={name}", self.folder(name))

    def promote(self, version: str) -> None:
        """Approve MODEL/VERSION for production, or renew its approval."""
        self.record("author", f"request --version={version} --environment=production")
        self.record("deployer", f"promote --version={version} --environment=production")

    def approve(self, version: str, base: str = "tiny") -> str:
        """Register and approve MODEL/VERSION, and return its manifest root."""
        model, name = version.split("/")
        folder = self.folder(version)
        root = good("tally", "adapter", "root", folder).out.split()[1]
        self.record("author", f"register --model={model} --version={name} --base=base/{base} --any-files", folder)
        self.promote(version)
        return str(root)

    def revoke(self, version: str) -> None:
        """Revoke MODEL/VERSION."""
        self.record("approver", f"revoke --version={version} --cause=safety --with=keys/admin")

    def leader(self) -> str:
        """Return the name of the leader."""
        return str(until(lambda: (self.cluster.status() or {}).get("leader"), "there is a leader"))

    @contextlib.contextmanager
    def watch(self, roots: Sequence[str], max_age_ms: int = 600_000, cache: str = "",
              **variables: str) -> Iterator[Watchers]:
        """Start a watch for each root, with `variables` in addition to the cluster's environment."""
        words = ["env", *self.variables, *(f"{name}={value}" for name, value in variables.items()),
                 str(Path(BIN, "watchers")), str(max_age_ms), cache, *roots]
        with tempfile.NamedTemporaryFile(dir=self.cluster.dir) as output, \
                subprocess.Popen(words, stdin=subprocess.PIPE, stdout=output) as process:
            try:
                yield Watchers(process, Path(output.name))
            finally:
                process.kill()


@contextlib.contextmanager
def open_ledger(nodes: int = 3) -> Iterator[Ledger]:
    """Start a cluster under POLICY."""
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(nodes, options=["--policy=" + policy.name]) as cluster:
            yield Ledger(cluster)
