"""Commands store their documents, which can be read back and erased."""

import hashlib
import os
import secrets
import shutil

import pytest
from support import good, model

import tally_ledger
from tally_ledger import errors


@pytest.fixture
def note(tmp_path):
    path = tmp_path / "note"
    path.write_text(f"minutes in {tmp_path}")
    return path


def digest(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


def test_a_document_is_stored_read_and_erased(ledger, note):
    subject = "model/documented"
    ledger.record(model("documented"))
    ledger.command("annotate", subject=subject, kind="minutes", file=note)
    assert ledger.document(digest(note)) == note.read_bytes()
    ledger.command("erase request", subject=subject, ground="no-purpose", due="1d")
    ledger.command("erase execute", subject=subject, method="destroyed")
    with pytest.raises(errors.NotFoundError):
        ledger.document(digest(note))


def test_damage_is_detected(cluster, note, tmp_path):
    with tally_ledger.connect(key=cluster.key("author"), documents=tmp_path / "store") as ledger:
        ledger.draft("annotate", subject="model/any", kind="minutes", file=note)
        [stored] = tmp_path.glob("store/sha256/*/*")
        stored.write_text("other")
        with pytest.raises(errors.CorruptError):
            ledger.document(digest(note))


@pytest.mark.parametrize("record_denial", [False, True])
def test_a_refused_event_leaves_nothing(ledger, note, tmp_path, record_denial):
    options = {"hold": "h", "order": note, "documents": tmp_path / "store"}
    ledger.draft("hold release", dry_run=True, **options)
    with pytest.raises(errors.DeniedError):
        ledger.command("hold release", record_denial=record_denial, **options)
    assert not (tmp_path / "store").exists()


@pytest.mark.parametrize("option", ["trust", "ca"])
def test_another_store_than_the_approvers_is_reported(cluster, note, option, caplog, monkeypatch):
    """With `ca` alone, the documents go to the private store."""
    url = f"http://127.{20 + secrets.randbelow(200)}.{secrets.randbelow(250)}.1:7700/"
    trust = shutil.copy(os.environ["TALLY_TRUST"], note.parent)
    good("tally", "trust", "documents", f"--trust={trust}", url)
    monkeypatch.delenv("TALLY_TRUST")
    options = {option: trust, "documents": note.parent / "store" if option == "trust" else None}
    with tally_ledger.connect(key=cluster.key("author"), **options) as ledger:
        ledger.draft("annotate", subject="model/any", kind="minutes", file=note, commit=note)
    assert caplog.text.count(f"approvers read documents from {url}") == 1
