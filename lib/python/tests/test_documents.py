"""Commands store their documents, which can be read back and erased."""

import hashlib

import pytest
from support import model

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
