"""Continues a ledger of one node in several ways, and exports the results."""

import secrets
import shutil
from dataclasses import dataclass
from pathlib import Path

from runner.signed_logs import add_checkpoint
from support import Cluster, check, good, model


@dataclass(frozen=True)
class History:
    """An export directory."""

    path: Path

    @property
    def note(self) -> bytes:
        """Return the signed checkpoint."""
        return (self.path / "checkpoint").read_bytes()

    @property
    def size(self) -> int:
        """Return the number of records."""
        return int(self.note.split(b"\n")[1])

    def request(self, old: int = 0) -> bytes:
        """Return an add-checkpoint request with a valid proof."""
        return add_checkpoint(self.path, old, self.note)


class Histories:
    """Copies, rolls back and recovers the only node of a cluster."""

    def __init__(self, cluster: Cluster) -> None:
        """Take over a running cluster."""
        self.cluster, self.trust = cluster, cluster.env["TALLY_TRUST"]
        self.data = Path(cluster.path("n1.data"))
        self.recovered_trust = Path(self.trust)

    def export(self) -> History:
        """Export the node's log to a new directory."""
        path = self.cluster.path("export-" + secrets.token_hex(4))
        result = self.cluster.tally("export", f"--trust={self.trust}", path)
        check(result.status == 0, result.text)
        return History(Path(path))

    def grow(self) -> History:
        """Record one event, and export the log."""
        name = "m" + secrets.token_hex(4)
        result = self.cluster.append("author", model(name), out=self.cluster.path(name))
        check(result.status == 0, result.text)
        return self.export()

    def _start(self) -> None:
        self.cluster.local("restart", "--node=n1")
        self.cluster.wait()

    def copy(self) -> None:
        """Copy the node's data directory, which an operator must never do."""
        self.cluster.local("kill", "--node=n1")
        good("cp", "-a", "--sparse=always", self.data, self.cluster.path("copy"))
        self._start()

    def run_copy(self) -> None:
        """Continue from the copy instead."""
        self.cluster.local("kill", "--node=n1")
        shutil.rmtree(self.data)
        Path(self.cluster.path("copy")).rename(self.data)
        self._start()

    def recover(self, snapshot: History) -> None:
        """Lose the node, and recover the ledger on a new one with the same address."""
        cluster = self.cluster
        cluster.local("kill", "--node=n1")
        shutil.rmtree(self.data)
        for name in ("n1.yaml", "n1.key.pub", "ledger.genesis"):
            Path(cluster.path(name)).unlink()
        address = cluster.env["TALLY_NET"].replace(".0/24", ".1")
        setup = good("tallyd", "setup", "--name=n1", "--site=new", f"--address={address}", cwd=cluster.dir)
        out = Path(cluster.path("recovered-" + secrets.token_hex(4)))
        options = (f"--snapshot={snapshot.path}", f"--trust={self.trust}", f"--out={out}")
        good("tally", "cluster", "recover", *options, f"--key={cluster.key('root')}", setup.out.strip())
        shutil.copy(out / "ledger.genesis", cluster.dir)
        self.recovered_trust = out / "ledger.trust"
        self._start()
