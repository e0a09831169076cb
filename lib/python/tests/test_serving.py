"""The gate of a model server, with real nodes and a clock that the tests set."""

import contextlib
import os
import shutil
import socket
from dataclasses import replace
from pathlib import Path

import pytest
from runner.mock_node import Question, ask, encode, mock_node, without
from support import until
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401
from test_gate import revoke_version, root_only_copy

import tally_ledger
from tally_ledger import _gate, _scratch, _serving, errors
from tally_ledger._serving import Gate, Moment, Settings, verify_copy

pytestmark = pytest.mark.usefixtures("adapter")
LONG = Settings("production", stop_within=3600)


@pytest.fixture
def gates(monkeypatch):
    monkeypatch.setattr(_serving, "TIMEOUT_S", 60)
    with contextlib.ExitStack() as stack:
        yield lambda *arguments: stack.enter_context(contextlib.closing(Gate(*arguments)))


def later(monkeypatch, steady=0, wall=0):
    now = Moment.now()
    monkeypatch.setattr(Moment, "now", lambda *_: Moment(now.steady + steady, now.wall + wall))


@contextlib.contextmanager
def outage(gate):
    if gate.settings.cache:  # the gate would reach the members that it knows
        for members in Path(gate.settings.cache).glob("members-*"):
            members.unlink()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url, before = f"tls+tcp://127.0.0.1:{silent.getsockname()[1]}", gate._ledger
        with tally_ledger.connect(cluster=url, timeout=0.05) as gate._ledger:
            yield
        gate._ledger = before


def test_the_checked_files_are_the_loaded_files(gates, adapter, tmp_path):
    gate, folder = gates(LONG), shutil.copytree(adapter.folder, tmp_path / "adapter")
    copy = gate.admit(str(folder))
    assert gate.admit(str(adapter.folder)) is copy
    (folder / "adapter_config.json").write_text("{}")
    with pytest.raises(errors.AbsentError):
        gate.admit(str(folder))
    verify_copy(copy.path)
    with pytest.raises(errors.InvalidError, match="not checked"):
        verify_copy(str(adapter.folder))
    with pytest.raises(errors.InvalidError, match="not an adapter"):
        gate.admit(str(tmp_path))
    Path(copy.path, "added").write_text("x")
    with pytest.raises(errors.MismatchError):
        verify_copy(copy.path)
    gate.close()
    assert not Path(copy.path).exists()


def test_a_refusal_and_an_outage_end_the_lease(gates, people, tmp_path, monkeypatch):  # noqa: F811
    gate = gates(LONG)
    copy = gate.admit(str(approved_version(people, "leased", tmp_path)))
    with outage(gate):
        gate.renew()
        assert copy.refusal() is None
        for clock in ("steady", "wall"):
            with monkeypatch.context() as patch:
                later(patch, **{clock: 3600})
                gate.renew()
                assert "expired" in copy.refusal()
    yes = copy.lease
    people.approver.withdraw_approval("leased/1", **PRODUCTION)
    gate.renew()
    gate._update(copy, yes)  # a slow response
    assert "leased" in copy.refusal()


def test_the_cache_bridges_an_outage_up_to_its_maximum_age(gates, adapter, tmp_path, monkeypatch):
    base = str(adapter.folder.parent / "base")
    gate = gates(replace(LONG, cache=str(tmp_path), max_age=1800), _serving.candidates_of(base))
    model, copy = gate.admit_model(base, as_base=True), gate.admit(str(adapter.folder))
    first = {model.lease, copy.lease}
    with outage(gate):
        gate.renew()
        assert not first & {model.lease, copy.lease}
        assert model.refusal() is None
        assert gate.admit(str(adapter.folder)).refusal() is None
        later(monkeypatch, steady=1800)
        assert "expired" in copy.refusal()


def new_base(people, name, parent):  # noqa: F811
    base = parent / name
    base.mkdir()
    (base / "weights").write_text(name)
    people.author.command("base register", base, base=name)
    return str(base)


def revoke(cluster, name):
    with tally_ledger.connect(key=[cluster.key("admin"), cluster.key("approver")]) as two:
        two.command("base status", base=name, status="revoked")


@pytest.mark.parametrize("cached", [False, True])
def test_a_revoked_base_stops_without_an_adapter(gates, people, cluster, tmp_path, cached):  # noqa: F811
    name = f"alone-{cached}".lower()
    base = new_base(people, name, tmp_path)
    settings = replace(LONG, cache=str(tmp_path / "cache"), max_age=1800) if cached else LONG
    gate = gates(settings, _serving.candidates_of(base))
    model = gate.admit_model(base, as_base=True)
    assert model.refusal() is None
    people.author.command("base register", base, base=f"{name}-mirror")
    revoke(cluster, f"{name}-mirror")
    gate.renew()
    assert "is revoked" in model.refusal()
    restarted = gates(settings, _serving.candidates_of(base))
    offline = outage(restarted) if cached else contextlib.nullcontext()
    with offline:
        assert "mirror" in restarted.admit_model(base, as_base=True).refusal()


@pytest.fixture
def repeating_node(cluster):
    """The URLs of a node that repeats its first answer to each question, and of an honest one."""
    url, answers = cluster.urls[0], {}

    def repeat(question):
        return answers.setdefault(encode(question), ask(url, question))

    with mock_node(url, repeat) as repeating, mock_node(url, None) as honest:
        yield repeating, honest


def test_one_node_cannot_hide_a_no(gates, people, cluster, tmp_path, repeating_node, monkeypatch):  # noqa: F811
    base = new_base(people, "hidden", tmp_path)
    with monkeypatch.context() as patch:
        patch.delenv("TALLY_CA")  # the mocks have no TLS
        patch.setenv("TALLY_CLUSTER", ",".join(repeating_node))
        gate = gates(LONG, _serving.candidates_of(base))
    model = gate.admit_model(base, as_base=True)
    assert model.refusal() is None
    revoke(cluster, "hidden")
    for _ in range(3):
        gate.renew()
        assert "is revoked" in (model.refusal() or "")


def test_an_old_yes_does_not_undo_the_no_of_a_watch(gates, people, tmp_path, monkeypatch):  # noqa: F811
    gate = gates(LONG)
    monkeypatch.setattr(gate, "renew", lambda: None)
    gate.watch()
    copy = gate.admit(str(approved_version(people, "replayed", tmp_path)))
    old = gate._answer(copy.candidates[0], gate._new_gate(), is_model=False)
    people.approver.withdraw_approval("replayed/1", **PRODUCTION)
    until(copy.refusal, "the watch reports the no")
    monkeypatch.setattr(gate, "_answer", lambda *_, **__: old)
    gate._watching = False
    Gate.renew(gate)
    assert copy.refusal() is not None
    later(monkeypatch, steady=_serving.REPLAY_S)  # a recovered ledger can have fewer records
    Gate.renew(gate)
    assert copy.refusal() is None


def test_below_level_4_an_adapter_reveals_a_revoked_base(
    gates,
    people,  # noqa: F811
    cluster,
    tmp_path,
    monkeypatch,
):
    base = new_base(people, "poisoned", tmp_path)
    gate = gates(LONG, _serving.candidates_of(base))
    model, ask = gate.admit_model(base, as_base=True), gate._answer
    # This is all that such a ledger says about a base.
    unknown = ask(model.candidates[0], gate._new_gate(), is_model=True)
    gate._answer = lambda *what, is_model: unknown if is_model else ask(*what, is_model=False)
    monkeypatch.setattr(_serving, "ask_about_weights", lambda *_: [])
    copy = gate.admit(str(approved_version(people, "victim", tmp_path, "base/poisoned")))
    assert model.refusal() is None
    revoke(cluster, "poisoned")
    gate.renew()
    assert "revoked" in copy.refusal()
    assert "revoked" in model.refusal()


def test_a_watch_stops_one_adapter_without_polling(gates, people, tmp_path, monkeypatch):  # noqa: F811
    gate = gates(LONG)
    monkeypatch.setattr(gate, "renew", lambda: None)
    monkeypatch.setattr(_serving, "WATCHES_MAX", 2)
    gate.watch()
    ended, kept, polled = (
        gate.admit(str(approved_version(people, name, tmp_path)))
        for name in ("pushed", "unaffected", "surplus")
    )
    assert polled.lease.watch is None
    people.approver.withdraw_approval("pushed/1", **PRODUCTION)
    assert "pushed" in until(ended.refusal, "the watch reports the no")
    assert kept.refusal() is None
    people.author.request("pushed/1", **PRODUCTION)
    promote(people, "pushed/1")
    Gate.renew(gate)
    assert ended.refusal() is None
    assert ended.lease.watch is not None
    gate.close()
    assert kept.refusal() is not None


@pytest.mark.parametrize("end", [errors.DeadlineError, errors.AccessError])
@pytest.mark.parametrize("cached", [False, True])
def test_only_a_cache_outlasts_a_watch_and_only_in_an_outage(
    gates, adapter, tmp_path, monkeypatch, cached, end
):
    gate = gates(replace(LONG, cache=str(tmp_path), max_age=1800) if cached else LONG)
    monkeypatch.setattr(gate, "renew", lambda: None)
    gate.watch()
    copy = gate.admit(str(adapter.folder))
    copy.lease.watch._end = end("no node has confirmed the yes")
    assert (copy.refusal() is None) == (cached and end is errors.DeadlineError)
    later(monkeypatch, steady=1800)
    assert copy.refusal() is not None


@pytest.fixture
def proofless_node(cluster, monkeypatch):
    url = cluster.urls[0]
    with mock_node(url, lambda question: ask(url, without(question, Question.PROOF))) as mock:
        monkeypatch.delenv("TALLY_CA")
        monkeypatch.setenv("TALLY_CLUSTER", mock)
        yield


@pytest.mark.usefixtures("proofless_node")
def test_an_unknown_base_needs_a_verified_answer(gates, adapter, tmp_path, monkeypatch, caplog):
    base = str(adapter.folder.parent / "base")
    monkeypatch.setattr(_gate, "_warned", {})
    monkeypatch.setattr(_gate, "PAUSES_S", (0,))

    def refusal():
        return gates(LONG, _serving.candidates_of(base)).admit_model(base, as_base=True).refusal()

    assert "must be verified" in refusal()
    older = tmp_path / "older.trust"
    older.write_text(Path(os.environ["TALLY_TRUST"]).read_text().partition("verified-answers\n")[2])
    monkeypatch.setenv("TALLY_TRUST", str(older))
    assert refusal() is None
    assert "answer is unverified" in caplog.text


def test_a_refusal_of_access_ends_a_polled_lease(gates, adapter, monkeypatch):
    gate = gates(LONG)
    served = gate.admit(str(adapter.folder))

    def refuse(*_):
        raise errors.AccessError("the certificate is revoked")

    with monkeypatch.context() as patch:
        patch.setattr(_gate.Gate, "ask", refuse)
        served.loaded = False
        gate.renew()
    assert "the certificate is revoked" in served.refusal()
    gate.renew()
    assert served.refusal() is None


def test_weights_without_registered_digests_are_read_once(gates, people, cluster, tmp_path):  # noqa: F811
    folder = root_only_copy(people, "served-twin", tmp_path)
    gate = gates(LONG)
    gate.watch()
    copy = gate.admit(str(folder))
    shutil.rmtree(folder)
    assert copy.candidates[0].weights
    revoke_version(cluster, "served-twin/1")
    assert "revoked" in until(copy.refusal, "the revocation of the same weights")
    gate.renew()
    assert "revoked" in copy.refusal()


def test_only_the_copies_of_a_killed_server_are_deleted(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    (live, lock), (killed, released) = (_scratch.new_folder(_serving.COPIES) for _ in range(2))
    os.close(released)
    os.close(_scratch.new_folder(_serving.COPIES)[1])
    assert (Path(live).exists(), Path(killed).exists()) == (True, False)
    os.close(lock)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("TALLY_STOP_WITHIN", "0"),
        ("TALLY_STOP_WITHIN", "inf"),
        ("TALLY_STOP_WITHIN", "soon"),
        ("TALLY_CACHE", "cache"),
        ("TALLY_MAX_AGE", "12h"),
        ("TALLY_REQUIRE_APPROVED_MODEL", "yes"),
    ],
)
def test_an_invalid_setting_is_an_error(name, value, monkeypatch):
    monkeypatch.setenv(name, value)
    with pytest.raises(errors.InvalidError, match=name):
        Settings.read("production")
