"""Three new nodes of etcd, or of Tally, on this machine, and the same load for both."""
import contextlib
import pathlib
import random
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from support import BIN, Cluster, good

ETCD = pathlib.Path(BIN).parent / "etcd"
EVENT_SIZE = 1024

Mode = tuple[int, int]  # clients, events in each request
Figures = dict[str, Any]  # as `tally bench --json` has them


@contextlib.contextmanager
def etcd_cluster(tls: bool = False, peer_tls: bool = False) -> Iterator[list[str]]:
    """Its URLs for clients. With `tls`, each node also has an https URL. With `peer_tls`, the nodes use TLS with each other."""
    scheme = "https" if peer_tls else "http"
    net = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}"
    nodes, urls = [], []
    with tempfile.TemporaryDirectory(prefix="etcd-") as folder:
        try:
            for n in (1, 2, 3):
                peer, client = f"{scheme}://{net}.{n}:2380", f"http://{net}.{n}:2379"
                # Without a port of its own for HTTP, etcd serves gRPC over TLS through a slower server.
                options = ["--auto-tls", f"--listen-client-http-urls=http://{net}.{n}:2382"] if tls else []
                options += ["--peer-auto-tls"] if peer_tls else []
                client += f",https://{net}.{n}:2381" if tls else ""
                urls += client.split(",")
                nodes.append(subprocess.Popen([
                    ETCD / "server", f"--name=n{n}", f"--data-dir={folder}/n{n}", "--log-level=error", *options,
                    f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                    f"--listen-client-urls={client}", f"--advertise-client-urls={client}", f"--quota-backend-bytes={8 << 30}",
                    "--initial-cluster=" + ",".join(f"n{i}={scheme}://{net}.{i}:2380" for i in (1, 2, 3))]))
            yield urls
        finally:
            for node in nodes:
                node.kill()  # its data goes, too
                node.wait()


def load_etcd(urls: list[str], mode: Mode, seconds: int) -> Figures:
    return dict(good(ETCD / "etcdload", seconds, *mode, *urls, timeout=seconds + 120).json())


def load_tally(cluster: Cluster, mode: Mode, seconds: int, *options: str, size: int = EVENT_SIZE) -> Figures:
    return dict(cluster.tally("bench", "--key=" + cluster.key("author"), f"--clients={mode[0]}", f"--batch={mode[1]}",
                              f"--size={size}", f"--duration={seconds}", "--json", *options,
                              timeout=seconds + 120).json())
