"""Receipts are never replaced, errors never show a secret, and a trust file may be a pipe."""

import os
import traceback
from pathlib import Path

import pytest
from support import model

import tally_ledger
from tally_ledger import errors

SEED = "7a" * 32
SECRET = f"tally-key v1\nkind user\nname a\nseed {SEED}\n"


def test_a_receipt_is_not_replaced(ledger, tmp_path):
    first, second = ledger.record(model("saved")), ledger.record(model("not-saved"))
    first.save(tmp_path / "proof")
    first.save(tmp_path / "proof")
    with pytest.raises(errors.ConflictError):
        second.save(tmp_path / "proof")
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [first.data]


@pytest.mark.parametrize(
    "use",
    [
        lambda: tally_ledger.verify(SECRET),
        lambda: tally_ledger.verify(b"", trust=SECRET),
        lambda: tally_ledger.manifest_root(SECRET),
        lambda: tally_ledger.connect("tcp://127.0.0.1:1", key=SECRET),
    ],
)
def test_a_secret_in_place_of_a_path_is_not_shown(use):
    with pytest.raises(errors.InvalidError) as refused:
        use()
    assert "7a7a" not in "".join(traceback.format_exception(refused.value))


def test_a_trust_file_from_a_pipe_serves_twice(ledger):
    receipt = ledger.record(model("piped"))
    reader, writer = os.pipe()
    os.write(writer, Path(os.environ["TALLY_TRUST"]).read_bytes())
    os.close(writer)
    for _ in range(2):
        assert tally_ledger.verify(receipt, trust=f"/dev/fd/{reader}") == receipt
    os.close(reader)
