"""Starts two tile servers and three outside witnesses for a cluster of three nodes."""

import contextlib
import os
import signal
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from runner.tile_server import TileServer, free_address, tile_server
from runner.witness import Witness, witness_init, witness_run
from support import Cluster, good, until


@dataclass
class Sites:
    """Site i, counted from 0, has the node n(i+1) and witnesses[i]. Sites 0 and 1 also have servers[i]."""

    cluster: Cluster
    servers: list[TileServer]
    witnesses: list[Witness]
    trust: str  # requires two of the witnesses, and names servers[0]

    @property
    def env(self) -> dict[str, str]:
        """Return the variables of a gate that uses both servers."""
        return {**self.cluster.env, "TALLY_TRUST": self.trust, "TALLY_TILE_SERVERS": self.servers[1].url}

    def settle(self) -> None:
        """Wait until both servers have a witnessed checkpoint of everything that is recorded now."""
        size = len(self.cluster.records(self.cluster.env["TALLY_CLUSTER"]))
        for server in self.servers:
            server.wait(size)

    @contextlib.contextmanager
    def lost(self, site: int) -> Iterator[None]:
        """Suspend every process of a site, so that requests to it get no reply."""
        parts: list[TileServer | Witness] = [self.witnesses[site], *self.servers[site : site + 1]]
        self.cluster.local("pause", f"--node=n{site + 1}")
        for part in parts:
            part.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            for part in parts:
                part.process.send_signal(signal.SIGCONT)
            self.cluster.local("resume", f"--node=n{site + 1}")


@contextlib.contextmanager
def witnessed_sites(cluster: Cluster, interval: str = "300ms") -> Iterator[Sites]:
    """Run the servers, which poll the nodes at `interval`, and the witnesses. Both servers have a checkpoint."""
    members, trust = cluster.env["TALLY_TRUST"], cluster.path("witnessed.trust")
    logs = [free_address() for _ in range(2)]
    follow = "--from-log=" + ",".join(f"http://{address}" for address in logs)
    Path(trust).write_bytes(Path(members).read_bytes())
    with contextlib.ExitStack() as stack:
        witnesses = []
        for number in range(3):
            folder = cluster.path(f"witness{number}")
            line = witness_init(folder, members, f"audit{number}.test/witness")
            witnesses.append(stack.enter_context(witness_run(folder, follow, "--interval=1s")))
            good("tally", "trust", "witness", f"--trust={trust}", f"--add={line}", f"--url={witnesses[-1].url}",
                 f"--log-url=http://{logs[0]}", f"--need={min(number + 1, 2)}")  # fmt: skip
        options, env = (f"--trust={trust}", f"--interval={interval}"), {**os.environ, **cluster.env}
        servers = [
            stack.enter_context(tile_server(cluster.path(f"tiles{number}"), *options, address=address, env=env))
            for number, address in enumerate(logs)
        ]
        until(lambda: all(server.size() for server in servers), "both tile servers have a witnessed checkpoint")
        yield Sites(cluster, servers, witnesses, trust)
