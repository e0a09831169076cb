"""What a registry needs: calls without the files, a follower that ends, and a quiet log."""

import asyncio
import logging
import pickle
import re
import shutil
import threading
import typing
from datetime import timedelta
from pathlib import Path

import pytest
from support import SOURCE, good
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401

import tally_ledger
from tally_ledger import _pages, aio, check_proof, errors, manifest_root
from tally_ledger._calls import background

pytestmark = pytest.mark.usefixtures("adapter")
NEXT_VERSION = {"model": "scorer", "version": "next", "base": "tiny-llama"}


@pytest.mark.parametrize("form", ["version", "root"])
def test_a_check_needs_no_files(cluster, people, ledger, tmp_path, form):  # noqa: F811
    version = f"by-{form}/1"
    folder = approved_version(people, f"by-{form}", tmp_path)
    root = manifest_root(folder)
    shutil.rmtree(folder)
    question = {form: version if form == "version" else root.upper(), **PRODUCTION}
    yes = ledger.check(proof=True, **question)
    assert (yes.approved, yes.verified, yes.manifest_root) == (True, True, root)
    assert check_proof(yes.proof, **question | {"root": root}).approved
    with pytest.raises(errors.MismatchError):
        check_proof(yes.proof, **question | {"root": "ab" * 32})
    assert not ledger.check(root=root, version="scorer/1", **PRODUCTION)
    assert not ledger.check(root="ab" * 32, version=version, **PRODUCTION)
    assert ledger.check(base="ab" * 32, **question).reason == "other_base"
    with ledger.watch(**question) as watch:
        assert watch.folder == ""
        with tally_ledger.connect(key=[cluster.key("admin"), cluster.key("approver")]) as two:
            two.command("revoke", version=version, cause="safety")
        with pytest.raises(errors.RevokedError):
            watch.wait(60)
    assert ledger.check(**question).reason == "revoked"


def test_a_check_spells_a_version_as_a_registration_does(ledger):
    for model in "scorer", "model/scorer":
        answer = ledger.check(model=model, version="1", **PRODUCTION)
        assert answer.version == "model/scorer/version/1"


def test_a_cache_needs_the_root(ledger, adapter, tmp_path):
    cached = {"cache": tmp_path, "max_age": timedelta(hours=1), **PRODUCTION}
    assert ledger.check(root=manifest_root(adapter.folder), **cached).verified
    with pytest.raises(errors.InvalidError, match="root"):
        ledger.check(version="scorer/1", **cached)


def test_a_missing_folder_is_never_a_name(ledger, adapter):
    question = {"version": "scorer/1", **PRODUCTION}
    proof = ledger.check(proof=True, **question).proof
    for folder in None, "", "scorer/1", manifest_root(adapter.folder):
        for method in ledger.check, ledger.approved, ledger.watch:
            with pytest.raises((errors.InvalidError, errors.NotFoundError)):
                method(folder, **question)
        with pytest.raises((errors.InvalidError, errors.NotFoundError)):
            check_proof(proof, folder, **question)


def test_a_name_is_never_a_folder(ledger, adapter, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "ab" * 32, "scorer/absent":
        shutil.copytree(adapter.folder, name)
    assert not ledger.check(root="ab" * 32, **PRODUCTION)
    with pytest.raises(errors.NotFoundError):
        ledger.check(version="scorer/absent", **PRODUCTION)
    for root in None, "", adapter.folder, str(adapter.folder):
        with pytest.raises(errors.InvalidError):
            ledger.check(root=root, version="scorer/1", **PRODUCTION)
    with pytest.raises(errors.InvalidError, match="both"):
        ledger.check(adapter.folder, root="ab" * 32, **PRODUCTION)


def test_a_registration_needs_no_files(ledger, tmp_path):
    good(Path(SOURCE, "cluster/sample-adapter"), folder := tmp_path / "adapter")
    (folder / "prompt.txt").write_text("Registered by its root.")
    facts = good("tally", "adapter", "root", "--json", folder).json()
    names = {"model": "rooted", "version": "1", "base": "tiny-llama"}
    digests = {key: facts[key] for key in ("weights", "behaviour")} | {
        "root": facts["manifest_root"]
    }
    ledger.command("model create", model="rooted", owner="author", risk_tier="low")
    [expected] = ledger.draft("register", folder, dry_run=True, **names)["artifacts"]
    receipt = ledger.register(**digests, **names, pickle=True, source="s3://models/1")
    again = ledger.register(**digests, **names, pickle=True, source="s3://models/1", once=True)
    assert ledger.verify(receipt, folder).index == again.index
    with pytest.raises(errors.ConflictError, match="another value of 'pickle'"):
        ledger.register(**digests, **names, source="s3://models/1", once=True)
    [event] = ledger._history("model/rooted/version/1")
    assert event["version_registered"]["pickle"]
    found, wanted = (
        {(alias["kind"], alias["digest"]) for alias in artifact["aliases"]}
        for artifact in (event["artifacts"][0], expected)
    )
    assert {kind for kind, _ in found - wanted} == {"uninspected"}
    assert {kind for kind, _ in wanted - found} == {"files", "weights"}  # they need a file list
    assert ledger.check(folder, **PRODUCTION).version == "model/rooted/version/1"


def test_a_registration_by_root_still_reads_the_folder_of_its_base(ledger, adapter, monkeypatch):
    parent = adapter.folder.parent
    monkeypatch.chdir(parent.parent)
    names = NEXT_VERSION | {"base": f"{parent.name}/base"}  # it has the form of a hub id
    event = ledger.draft("register", root="ab" * 32, **names)
    assert event["version_registered"]["base_model"] == "base/tiny-llama"


def test_a_registration_refuses_unclear_artifacts(ledger, adapter):
    root = "ab" * 32
    with pytest.raises(errors.NotFoundError):
        ledger.register(root, **NEXT_VERSION)
    for given in {"root": root}, {"pickle": True}:
        with pytest.raises(errors.InvalidError, match="root"):
            ledger.register(adapter.folder, **given, **NEXT_VERSION)
    for name, value in (
        ("root", str(adapter.folder)),
        ("root", "00" * 32),
        ("behaviour", root),
        ("pickle", "no"),
        ("weights", [root]),
        ("weights", {"secondary": [root]}),
        ("weights", {"primary": [root, root]}),
        ("weights", {"primary": [f"{n + 1:064x}" for n in range(65)]}),
    ):
        with pytest.raises(errors.InvalidError, match=name):
            ledger.register(**{"root": root, name: value}, **NEXT_VERSION)


def test_a_missing_path_object_is_never_a_name(ledger, tmp_path, adapter, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(errors.InvalidError, match="path"):
        ledger.draft("register", adapter.folder, **NEXT_VERSION | {"base": Path("./tiny-llama")})
    with pytest.raises(errors.NotFoundError):
        ledger.draft("base register", Path("ab" * 32), base="absent")


@pytest.mark.parametrize("awaited", [False, True])
def test_close_ends_a_follower_whose_node_is_silent(ledger, monkeypatch, awaited):
    asked, released = threading.Event(), threading.Event()

    def silence(*_):
        asked.set()
        released.wait()

    async def collect():
        return [record async for record in aio.Ledger(ledger).follow()]

    monkeypatch.setattr(_pages, "ask", silence)
    follower = background(asyncio.run, collect()) if awaited else background(list, ledger.follow())
    assert asked.wait(60)
    ledger.close()
    assert follower.result(60) == []
    released.set()


def test_close_loses_no_record(ledger):
    cursor = tally_ledger.Cursor()
    waiting, finite = ledger.follow(cursor), ledger.follow(wait=False)
    assert next(waiting) == next(finite)
    ledger.close()
    assert list(waiting) == []
    assert cursor.next == next(finite)["index"] == 1
    with pytest.raises(errors.InvalidError, match="closed"):
        next(ledger.follow(cursor))


def test_the_type_lists_exactly_the_commands(ledger):
    listed, known = set(typing.get_args(tally_ledger.Command)), set()
    shown = re.findall(r"^  (\w+(?: [\w-]+)*)", good("tally", "help", "--all").out, re.MULTILINE)
    assert "deploy start" in shown
    for name in {*shown, *listed}:
        with pytest.raises(errors.InvalidError) as refusal:
            ledger.draft(name, unheard_of=True)
        if "no such option" in str(refusal.value):
            known.add(name)
    assert listed == known


def test_only_notes_that_need_attention_are_warnings(ledger, tmp_path, caplog):
    caplog.set_level(logging.INFO, "tally_ledger")
    good(Path(SOURCE, "cluster/sample-adapter"), folder := tmp_path / "adapter", "731")
    (folder / "prompt.txt").write_text("Be brief.")
    (folder / ".DS_Store").write_text("x")
    (folder / "tokenizer.json").write_text("{}")
    ledger.register(folder, dry_run=True, **NEXT_VERSION)
    assert {record.levelname for record in caplog.records} == {"INFO"}
    (folder / "the report is x.pkl").write_bytes(pickle.dumps([1]))
    ledger.register(folder, dry_run=True, **NEXT_VERSION)
    assert [one.levelname for one in caplog.records if "run code" in one.message] == ["WARNING"]
