"""Reader certificates, against a node that restricts access."""

from pathlib import Path

import pytest
from support import SOURCE, Cluster, good, model

import tally_ledger
from tally_ledger import errors


def test_a_certificate_decides_what_a_ledger_object_may_do(tmp_path, monkeypatch):
    good(Path(SOURCE, "cluster/sample-adapter"), tmp_path / "adapter")
    with Cluster(nodes=1) as node:
        authority = f"--authority={node.path('readers')}"
        said = good("tally", "reader", "init", authority, "--verbose").out
        rules = said.rpartition("needs:\n")[2]
        full, gate = tmp_path / "full.pem", tmp_path / "gate.pem"
        for file in (full, gate):
            good(
                "tally",
                "reader",
                "issue",
                "ci",
                f"--access={file.stem}",
                f"--out={file}",
                authority,
            )
        with Path(node.path("n1.yaml")).open("a") as config:
            config.write(rules.replace(" readers.c", " readers/readers.c"))
        node.local("kill", "--node=n1")
        node.local("restart", "--node=n1")
        for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST"):
            monkeypatch.setenv(name, node.env[name])

        with tally_ledger.connect(key=node.key("author"), cert=full) as ledger:
            first = ledger.record(model("first"))
            assert first.allowed
            assert first.record in list(ledger.follow(wait=False))
        with (
            tally_ledger.connect() as ledger,
            pytest.raises(errors.AccessError, match="TALLY_CERT"),
        ):
            ledger.check(tmp_path / "adapter", environment="production")
        with monkeypatch.context() as untrusting:  # a node must then name the ledger
            untrusting.delenv("TALLY_TRUST")
            with (
                tally_ledger.connect() as ledger,
                pytest.raises(errors.AccessError, match=r"connect\(cert=FILE\)"),
            ):
                ledger.document("0" * 64)
        monkeypatch.setenv("TALLY_CERT", str(gate))
        with tally_ledger.connect(key=node.key("author")) as ledger:
            with pytest.raises(errors.AccessError, match="'gate'"):
                ledger.record(model("second"))
            full.replace(gate)  # the open connections still have the old certificate
            assert ledger.record(model("second")).allowed
