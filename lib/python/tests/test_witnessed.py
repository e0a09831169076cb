"""Checks under a trust file that requires an outside witness."""

from datetime import timedelta

import pytest
from runner.status_world import Cosigner
from runner.tile_server import free_address, tile_server

import tally_ledger
from tally_ledger.errors import DeadlineError, QuorumError, StaleError


def test_a_yes_needs_a_recent_outside_cosignature(cluster, adapter, tmp_path):
    witness, address = Cosigner(tmp_path), free_address()
    members = cluster.env["TALLY_TRUST"]
    trust = witness.require(members, tmp_path / "whole.trust", f"http://{address}")
    with tile_server(tmp_path / "log", f"--trust={trust}", address=address):
        with (
            tally_ledger.connect(trust=trust, timeout=1) as ledger,
            pytest.raises((QuorumError, DeadlineError)),
        ):
            ledger.approved(adapter.folder, environment="production")
        witness.up = True
        with tally_ledger.connect(trust=trust, timeout=100) as ledger:
            assert not ledger.check(adapter.folder, environment="staging").approved
            proof = ledger.check(adapter.folder, environment="production", proof=True).proof

    asked = {"environment": "production", "trust": trust, "max_age": timedelta(minutes=30)}
    assert tally_ledger.check_proof(proof, adapter.folder, **asked).approved
    old = witness.without(proof) + witness.line(proof, 3600)
    with pytest.raises(StaleError, match="witness 'auditor'"):
        tally_ledger.check_proof(old, adapter.folder, **asked)
