"""Replicas that record the same event, and stops that are repeated."""

import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support import Cluster, good

import tally_ledger
from tally_ledger.errors import ConflictError


def test_eight_replicas_share_one_record(cluster: Cluster, tmp_path: Path) -> None:
    name, file = f"code-{uuid.uuid4().hex[:8]}", tmp_path / "train.py"
    file.write_text(name)

    def register(_replica: int) -> int:
        with tally_ledger.connect(key=cluster.key("author")) as ledger:
            return ledger.command("code register", tmp_path, code=name, once=True).index

    with ThreadPoolExecutor(8) as pool:
        assert len(set(pool.map(register, range(8)))) == 1
    file.write_text("other code")
    with pytest.raises(ConflictError, match="other files"):
        register(0)
    records = good("tally", "log", "--fresh", "--json", f"--subject=code/{name}").out
    assert len(records.splitlines()) == 1


def test_a_repeated_stop_fails_after_it_was_undone(
    cluster: Cluster, service: tuple[str, Path]
) -> None:
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        stop = admin.draft("principal suspend", principal=service[0], cause="misuse")
        assert admin.record(stop).index == admin.record(stop).index
        admin.command("principal reinstate", principal=service[0])
        with pytest.raises(ConflictError, match="may have been undone"):
            admin.record(stop)
