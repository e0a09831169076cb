"""connect() without a key signs with TALLY_KEY, and opens that file only to sign."""

import asyncio
import shutil

import pytest

import tally_ledger
from tally_ledger import aio
from tally_ledger.errors import InvalidError, NotFoundError, TallyError


def model(name):
    return {"model": name, "owner": "author", "risk_tier": "low"}


def test_the_variable_signs_unless_a_key_is_given(cluster, monkeypatch):
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    with tally_ledger.connect() as ledger:
        assert ledger.command("model create", **model("key-1")).actor == "principal/author"
    with tally_ledger.connect() as ledger:
        assert ledger.draft("model create", **model("key-2"))["subject"] == "model/key-2"
    with tally_ledger.connect(key=cluster.key("admin")) as ledger:
        assert ledger.signers == ("admin",)
    with tally_ledger.connect(key=()) as ledger, pytest.raises(InvalidError, match="no signing"):
        ledger.command("model create", **model("key-2"))

    async def create():
        async with aio.connect() as ledger:
            return await ledger.command("model create", **model("key-3"))

    assert asyncio.run(create()).actor == "principal/author"


def test_a_reader_never_opens_the_key(cluster, adapter, monkeypatch, tmp_path):
    monkeypatch.setenv("TALLY_KEY", str(tmp_path / "key"))
    with tally_ledger.connect() as ledger:
        assert ledger.check(adapter.folder, environment="production").approved
        assert ledger.models()
        with pytest.raises(NotFoundError, match="TALLY_KEY"):
            ledger.command("model create", **model("key-4"))
        shutil.copy(cluster.key("author"), tmp_path / "key")
        assert ledger.command("model create", **model("key-4")).actor == "principal/author"


def test_the_working_directory_may_change(cluster, monkeypatch, tmp_path):
    for name in "author", "admin":
        (tmp_path / name).mkdir()
        shutil.copy(cluster.key(name), tmp_path / name / "key")
    monkeypatch.setenv("TALLY_KEY", "key")
    monkeypatch.chdir(tmp_path / "author")
    with tally_ledger.connect() as ledger:
        monkeypatch.chdir(tmp_path / "admin")
        assert ledger.signers == ("author",)


@pytest.mark.usefixtures("cluster")
def test_a_seed_in_the_variable_is_not_repeated(monkeypatch):
    monkeypatch.setenv("TALLY_KEY", "5e" * 32)
    with tally_ledger.connect() as ledger, pytest.raises(TallyError) as raised:
        _ = ledger.signers
    assert "5e" * 8 not in str(raised.value)
