"""A trust file that requires an outside witness."""

import os
import uuid

import pytest
from runner.mock_witness import MockWitness
from runner.tile_server import free_address, tile_server
from support import good, model

import tally_ledger
from tally_ledger.errors import QuorumError


def event():
    return model(uuid.uuid4().hex)


def test_receipts_wait_for_the_witness_but_recording_does_not(cluster, tmp_path):
    witness, address, trust = MockWitness(tmp_path, "auditor"), free_address(), tmp_path / "trust"
    options = f"--add={witness.vkey}", f"--url={witness.url}", f"--log-url=http://{address}"
    good("tally", "trust", "witness", f"--out={trust}", *options)
    key, saved = cluster.key("author"), tmp_path / "early.tlog-proof"

    for wait in (0, 0.3):
        with tally_ledger.connect(key=key, trust=trust, witness_wait=wait) as hurried:
            early = hurried.record(event())
        assert early.allowed
        assert not early.witnessed
    early.save(saved)
    tally_ledger.verify(saved)
    with pytest.raises(QuorumError, match="not yet witnessed"):
        tally_ledger.verify(saved, trust=trust)

    outbox = tmp_path / "outbox"
    with tally_ledger.connect(key=key, trust=trust, timeout=300, outbox=outbox) as patient:
        posted = [patient.post(event()) for _ in range(20)]
        assert not any(one.done() for one in posted)
        with tile_server(
            tmp_path / "log", address=address, env={**os.environ, "TALLY_TRUST": str(trust)}
        ):
            for receipt in [one.result(200) for one in posted]:
                assert receipt.witnessed
                assert "auditor" in tally_ledger.verify(receipt, trust=trust).cosigners
            assert tally_ledger.refresh(saved, trust=trust, wait=100).witnessed
    assert tally_ledger.verify(saved, trust=trust).index == early.index
