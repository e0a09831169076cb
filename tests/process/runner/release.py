"""A ledger on which versions of one model are approved and revoked, for tests of model servers."""

import contextlib
import json
import os
from collections.abc import Iterator
from pathlib import Path

from support import Cluster, digest, good

PEOPLE = "author:author admin:admin second:admin approver:approver peer:approver deployer:deployer"


def record(who: str, words: str) -> None:
    """Record an event with the key of `who`."""
    good("tally", *words.split(), f"--key=keys/{who}", "--ack=committed", "--timeout=100")


@contextlib.contextmanager
def ledger(nodes: int, *options: str) -> Iterator[Cluster]:
    """Start a ledger with the environment `live` and its endpoint `chat`, and enter its folder."""
    with Cluster(nodes=nodes, options=["--policy=small", f"--people={PEOPLE}", *options]) as cluster:
        os.environ.update(cluster.env)
        os.environ["PATH"] = os.pathsep.join(os.path.abspath(folder) for folder in os.get_exec_path())
        with contextlib.chdir(cluster.dir):
            record("admin", "environment register --environment=live --kind=production --with=keys/second")
            record("admin", "endpoint register --endpoint=chat --environment=live --kind=online")
            record("author", "base register --base=tiny " + digest("tiny"))
            record("author", "model create --model=assistant --owner=author --risk-tier=low")
            yield cluster


def register_root(key: str, subject: str, base: str, root: str) -> None:
    """Register a version by its manifest root, without weight digests."""
    first = json.loads(good("tally", "log", "--json", f"--subject=base/{base}").out.splitlines()[0])
    event = {
        "subject": subject,
        "artifacts": [{"role": "adapter", "manifest_root": root, "size": 1, "file_count": 1}],
        "refs": [{"rel": "REL_BASE", "event_hash": first["event"]["event_hash"]}],
        "version_registered": {"kind": "VERSION_KIND_ADAPTER", "base_model": f"base/{base}"},
    }
    Path("event.json").write_text(json.dumps(event))
    good("tally", "append", f"--key={key}", f"--out={root}.tlog-proof", "event.json")


def approve(version: str, base: str = "tiny") -> None:
    """Approve the folder with this name as that version. A missing folder is created."""
    if not Path(version).exists():
        Path(version).mkdir()
        Path(version, "weights").write_text(version)
    record("author", f"register --model=assistant --version={version} --base={base} --any-files {version}")
    promote(version)


def promote(version: str) -> None:
    """Approve a registered version."""
    record("author", f"request --version=assistant/{version} --environment=live")
    record("approver", f"approve --version=assistant/{version}")
    record("deployer", f"promote --version=assistant/{version} --environment=live")


def revoke(version: str) -> None:
    """Revoke a version."""
    record("approver", f"revoke --version=assistant/{version} --cause=safety --with=keys/peer")
