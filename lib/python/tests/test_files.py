"""Receipts are never replaced, errors never show a secret, and a trust file may be a pipe."""

import hashlib
import os
import traceback
from pathlib import Path

import pytest
from support import model

import tally_ledger
from tally_ledger import errors
from tally_ledger._seeds import hides_seeds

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


BARE = hashlib.sha256(b"a seed").hexdigest()


@pytest.mark.parametrize("seed", [BARE, f"{BARE.upper()}\n"])
def test_a_bare_seed_is_shortened(seed, adapter, ledger, monkeypatch):
    folder, receipt = adapter

    def from_variable():
        monkeypatch.setenv("TALLY_TRUST", seed)
        tally_ledger.verify(receipt)

    for use in (
        lambda: tally_ledger.verify(seed),
        lambda: tally_ledger.verify(Path(seed)),
        lambda: tally_ledger.verify(receipt, seed),
        lambda: tally_ledger.verify(receipt, trust=seed),
        lambda: tally_ledger.check_proof(seed, folder, environment="production"),
        lambda: tally_ledger.manifest_root(seed),
        lambda: tally_ledger.connect(key=seed),
        lambda: tally_ledger.connect(seed).status(),
        lambda: tally_ledger.connect(ca=seed).status(),
        lambda: tally_ledger.connect(trust=seed).verify(receipt),
        lambda: receipt.save(f"{seed}/proof"),
        lambda: ledger.approved(folder, environment=seed),
        lambda: ledger.approved(folder, endpoint=seed),
        lambda: ledger.approved(folder, environment="production", model=seed),
        lambda: ledger.request(seed, environment="production"),
        lambda: ledger.request(f"scorer/{seed}", environment="production"),
        lambda: ledger.register(folder, model="scorer", version="9", base=seed),
        lambda: ledger.command(seed),
        from_variable,
    ):
        with pytest.raises((errors.TallyError, OSError)) as refused:
            use()
        shown = [*traceback.format_exception(refused.value), getattr(refused.value, "why", "")]
        assert BARE[:9] not in "".join(shown).lower()


def test_hashes_stay_whole():
    given, recorded = "ab" * 32, "cd" * 32

    @hides_seeds
    def fail(name, root):
        raise errors.MismatchError(f"{name} has {root}, not {recorded}")

    with pytest.raises(errors.MismatchError) as refused:
        fail(BARE, root=given)
    assert refused.value.why == f"{BARE[:8]}... has {given}, not {recorded}"


def test_a_trust_file_from_a_pipe_serves_twice(ledger):
    receipt = ledger.record(model("piped"))
    reader, writer = os.pipe()
    os.write(writer, Path(os.environ["TALLY_TRUST"]).read_bytes())
    os.close(writer)
    for _ in range(2):
        assert tally_ledger.verify(receipt, trust=f"/dev/fd/{reader}") == receipt
    os.close(reader)
