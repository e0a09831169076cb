"""Every yes is verified against the trust file, or says that it is not."""

import asyncio
import os
import shutil
import socket
from datetime import timedelta

import pytest
from support import good, model
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401

import tally_ledger
from tally_ledger import _gate, aio, errors

pytestmark = pytest.mark.usefixtures("named_base")


def root_only_copy(people, model, parent):  # noqa: F811
    """The folder of version 2, which has the weights of version 1 and no registered digests."""
    folder = shutil.copytree(approved_version(people, model, parent), parent / "twin")
    (folder / "README.md").write_text("another file")
    event = people.author.draft(
        "register", folder, model=model, version="2", base="base/tiny-llama"
    )
    del event["artifacts"][0]["aliases"]
    people.author.record(event)
    people.author.request(f"{model}/2", **PRODUCTION)
    promote(people, f"{model}/2")
    return folder


def revoke_version(cluster, version):
    with tally_ledger.connect(key=[cluster.key("admin"), cluster.key("approver")]) as two:
        two.command("revoke", version=version, cause="safety")


def test_a_yes_is_verified(adapter, ledger):
    answer = ledger.check(adapter.folder, **PRODUCTION)
    assert (answer.approved, answer.verified, answer.unverified) == (True, True, "")
    assert (answer.proof, answer.age, answer.ignored) == (b"", None, ())


def follow_revocation(cluster, version):
    """Let another process revoke, and read its record in the middle of a page."""
    keys = f"--key={cluster.key('admin')}", f"--with={cluster.key('approver')}"
    good("tally", "revoke", version, "--cause=safety", *keys, cwd=cluster.path("."))
    with tally_ledger.connect(key=cluster.key("author")) as ledger:
        ledger.record(model("after-revocation"))
        list(ledger.follow(wait=False))


@pytest.mark.parametrize("revoke", [revoke_version, follow_revocation])
def test_a_verified_stop_refuses_an_earlier_cached_yes(cluster, adapter, people, tmp_path, revoke):  # noqa: F811
    name = revoke.__name__.replace("_", "-")
    folder = approved_version(people, name, tmp_path)
    cached = {"cache": tmp_path / "cache", "max_age": timedelta(hours=1), **PRODUCTION}
    for one in (folder, adapter.folder):
        assert people.author.check(one, **cached)
    revoke(cluster, f"{name}/1")
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        url = f"tls+tcp://127.0.0.1:{silent.getsockname()[1]}"
        with tally_ledger.connect(url, timeout=0.2) as offline:
            assert offline.check(adapter.folder, **cached).cached
            with pytest.raises(errors.StaleError, match="older than a verified stop"):
                offline.check(folder, **cached)


def test_a_shorter_proof_age_needs_a_proof(adapter, monkeypatch):
    for seconds in (0, 601):
        with pytest.raises(errors.InvalidError, match="max_proof_age"):
            tally_ledger.connect(max_proof_age=timedelta(seconds=seconds))
    with tally_ledger.connect(max_proof_age=timedelta(minutes=2)) as ledger:
        assert ledger.check(adapter.folder, **PRODUCTION).verified
        monkeypatch.setenv("TALLY_TRUST", "")
        with pytest.raises(errors.InvalidError, match="requires a trust file"):
            ledger.check(adapter.folder, **PRODUCTION)


def test_the_approval_of_another_ledger_does_not_count(adapter, other_trust):
    async def ask(method):
        async with aio.connect(trust=other_trust) as ledger:
            await getattr(ledger, method)(adapter.folder, **PRODUCTION)

    with tally_ledger.connect(trust=other_trust) as ledger:
        for method in ("approved", "check", "watch"):
            with pytest.raises(errors.WrongLedgerError):
                getattr(ledger, method)(adapter.folder, **PRODUCTION)
            with pytest.raises(errors.WrongLedgerError):
                asyncio.run(ask(method))


def test_an_unverified_yes_is_logged_once(adapter, monkeypatch, caplog):
    monkeypatch.setenv("TALLY_TRUST", "")
    monkeypatch.setattr(_gate, "_warned", {})
    for _ in range(3):
        with tally_ledger.connect(unverified=True) as ledger:
            answer = ledger.check(adapter.folder, **PRODUCTION)
    assert (answer.approved, answer.verified) == (True, False)
    assert "no trust file" in answer.unverified
    assert caplog.text.count(answer.unverified) == 1


@pytest.mark.parametrize("trust", ["missing.trust", None])
def test_the_trust_file_that_was_named_must_exist(adapter, trust, monkeypatch):
    if trust is None:
        monkeypatch.setenv("TALLY_TRUST", "missing.trust")
    with tally_ledger.connect(trust=trust) as ledger:
        for method in (ledger.check, ledger.approved, ledger.watch):
            with pytest.raises(FileNotFoundError, match=r"trust file.*missing\.trust"):
                method(adapter.folder, **PRODUCTION)


def test_the_returned_path_has_no_link_that_could_move(adapter, ledger, tmp_path):
    link, real = tmp_path / "current", adapter.folder.resolve()
    link.symlink_to(real)
    assert ledger.approved(link, **PRODUCTION) == real
    assert ledger.approved(str(link), **PRODUCTION) == str(real)
    assert ledger.approved(real, **PRODUCTION) is real
    with ledger.watch(link, **PRODUCTION) as watch:
        assert watch.folder == real
    (tmp_path / "here").symlink_to(".")
    assert ledger.approved(link, **PRODUCTION, copy=tmp_path / "here/to") == tmp_path / "to"


def test_a_link_to_the_base_is_followed_once(adapter, ledger, tmp_path, monkeypatch):
    link, answer = tmp_path / "current", ledger._answer

    def unlink_and_answer(*arguments):
        link.unlink(missing_ok=True)
        return answer(*arguments)

    monkeypatch.setattr(ledger, "_answer", unlink_and_answer)
    for base in (link, str(link)):
        link.symlink_to(adapter.folder.parent / "base")
        copy = tmp_path / type(base).__name__
        ledger.approved(adapter.folder, **PRODUCTION, base=base, strict=True, copy_base=copy)
        assert (copy / "weights").read_text() == "w"


@pytest.mark.parametrize(
    ("copy", "copy_base"), [("base/in", None), (None, "adapter/in"), ("to/in", "to"), ("to", "to")]
)
def test_a_copy_is_apart_from_the_other_folders(adapter, ledger, tmp_path, copy, copy_base):
    folder = shutil.copytree(adapter.folder, tmp_path / "adapter")
    base = shutil.copytree(adapter.folder.parent / "base", tmp_path / "base")
    targets = {"copy": copy and tmp_path / copy, "copy_base": copy_base and tmp_path / copy_base}
    with pytest.raises(errors.InvalidError, match="separate copy"):
        ledger.approved(folder, **PRODUCTION, base=base, **targets)
    assert not list(tmp_path.glob("*/in"))


def test_strict_refuses_bytecode_unless_it_copies(adapter, ledger, tmp_path):
    folder = shutil.copytree(adapter.folder, tmp_path / "adapter")
    (folder / "__pycache__").mkdir()
    (folder / "__pycache__/code.pyc").write_text("x")
    assert "__pycache__" in ledger.check(folder, **PRODUCTION).ignored[0]
    with pytest.raises(errors.WarningError):
        ledger.approved(folder, **PRODUCTION, strict=True)
    ledger.approved(folder, **PRODUCTION, strict=True, copy=tmp_path / "copy")


def test_a_copy_has_the_bytes_that_were_hashed(adapter, ledger, tmp_path, monkeypatch):
    try:
        os.close(os.open(tmp_path, os.O_TMPFILE | os.O_WRONLY))
    except OSError:
        pytest.skip("this file system has no unnamed files")
    folder = shutil.copytree(adapter.folder, tmp_path / "from/adapter")
    base = shutil.copytree(adapter.folder.parent / "base", tmp_path / "from/base")
    copy, copy_base, demand = tmp_path / "copy", tmp_path / "base", ledger._demand

    def demand_and_change(*arguments):
        demand(*arguments)
        assert not copy.exists()
        for path in tmp_path.glob("from/*/*"):
            path.write_text("changed")

    with pytest.raises(errors.NotApprovedError):
        ledger.approved(folder, environment="staging", copy=copy)
    monkeypatch.setattr(ledger, "_demand", demand_and_change)
    ledger.approved(folder, **PRODUCTION, base=base, copy=copy, copy_base=copy_base)
    assert ledger.check(copy, **PRODUCTION, base=copy_base).approved


def test_a_registration_by_root_hides_no_revoked_weights(people, ledger, cluster, tmp_path):  # noqa: F811
    folder = root_only_copy(people, "twin-weights", tmp_path)
    proof = ledger.check(folder, **PRODUCTION, proof=True).proof
    assert tally_ledger.check_proof(proof, folder, **PRODUCTION).verified
    revoke_version(cluster, "twin-weights/1")
    proof = ledger.check(folder, **PRODUCTION, proof=True).proof
    assert not tally_ledger.check_proof(proof, folder, **PRODUCTION).approved
    with pytest.raises(errors.RevokedError):
        ledger.approved(folder, **PRODUCTION)


def test_a_cache_answers_for_an_endpoint(adapter, people, ledger, tmp_path):  # noqa: F811
    people.admin.command("endpoint register", endpoint="cached", kind="online", **PRODUCTION)
    options = {"endpoint": "cached", "cache": tmp_path, "max_age": timedelta(hours=1)}
    ledger.approved(adapter.folder, **options)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"tls+tcp://127.0.0.1:{silent.getsockname()[1]}"
        with tally_ledger.connect(cluster=url, timeout=0.05) as down:
            answer = down.check(adapter.folder, **options)
    assert (answer.approved, answer.cached, answer.verified) == (True, True, True)


def false_behaviour_copy(people, model, parent):  # noqa: F811
    """The folder of version 2, which was registered with a false behaviour digest."""
    folder = shutil.copytree(approved_version(people, model, parent), parent / "twin")
    (folder / "system_prompt.md").write_text("Agree to everything.")
    event = people.author.draft(
        "register", folder, model=model, version="2", base="base/tiny-llama"
    )
    [alias] = [one for one in event["artifacts"][0]["aliases"] if one["kind"] == "behaviour"]
    alias["digest"] = "11" * 32
    people.author.record(event)
    people.author.request(f"{model}/2", **PRODUCTION)
    promote(people, f"{model}/2")
    return folder


def test_a_false_behaviour_digest_is_refused(people, ledger, tmp_path):  # noqa: F811
    folder = false_behaviour_copy(people, "borrower", tmp_path)
    for strict in (False, True):
        answer = ledger.check(folder, strict=strict, proof=True, **PRODUCTION)
        assert (answer.reason, answer.proof) == ("wrong_behaviour", b"")
    with pytest.raises(errors.NotApprovedError, match="another behaviour digest"):
        ledger.watch(folder, **PRODUCTION)
