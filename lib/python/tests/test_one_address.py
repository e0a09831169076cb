"""The package works with only the server's address and the trust file."""

import hashlib
import os

import pytest
from runner.one_address import Front, served, write_adapter
from support import until

import tally_ledger
from tally_ledger import errors
from tally_ledger._enforcement import Enforcement


@pytest.fixture(scope="module")
def server():
    with served() as running:
        yield running


@pytest.fixture(autouse=True)
def job(server, monkeypatch):
    for name in list(os.environ):
        if name not in server.plain:
            monkeypatch.delenv(name)
    for name, value in server.client.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("TALLY_GATEWAY", server.url)
    monkeypatch.setenv("TALLY_TOKEN", server.job["TALLY_TOKEN"])
    monkeypatch.chdir(server.folder)


def test_a_job_registers_checks_and_stores_documents(server, tmp_path, monkeypatch):
    monkeypatch.delenv("TALLY_GATEWAY")
    note = tmp_path / "note"
    note.write_text("the minutes")
    digest = hashlib.sha256(note.read_bytes()).hexdigest()
    with tally_ledger.connect(server.url, key="alice", outbox=tmp_path / "outbox") as ledger:
        assert ledger.check("adapter", environment="production").verified
        folder = write_adapter(tmp_path / "next", 2)
        assert ledger.register(folder, model="scorer", version="2", base="tiny")
        ledger.command("annotate", subject="model/scorer", kind="minutes", file=note)
    with tally_ledger.connect(server.url, key=()) as ledger:
        assert ledger.document(digest) == note.read_bytes()


def test_the_address_of_a_trust_file_gets_no_token(monkeypatch):
    monkeypatch.delenv("TALLY_GATEWAY")
    with tally_ledger.connect() as ledger, pytest.raises(errors.AccessError):
        ledger.check("adapter", environment="production")
    with tally_ledger.connect(cert="alice.pem") as ledger:
        assert ledger.check("adapter", environment="production").verified


def test_a_refusal_that_no_certificate_overcomes_does_not_suggest_one(server, monkeypatch):
    def refusal(url):
        with tally_ledger.connect(url) as ledger, pytest.raises(errors.AccessError) as raised:
            ledger.check("adapter", environment="production")
        return str(raised.value)

    with Front(server) as front:
        front.statuses, front.refusal_headers = [404], [("Tally-Server", "1")]
        assert "TALLY_CERT" not in refusal(front.url)
    assert "connect(cert=FILE)" in refusal(server.node)
    monkeypatch.delenv("TALLY_LOG_CA")
    assert "TALLY_CERT" not in refusal(server.url)


def test_a_refused_token_is_read_again(server, tmp_path, monkeypatch):
    file = tmp_path / "token"
    file.touch(0o600)
    file.write_text("expired")
    monkeypatch.delenv("TALLY_TOKEN")
    monkeypatch.setenv("TALLY_TOKEN_FILE", str(file))
    with Front(server) as front, tally_ledger.connect(front.url) as ledger:
        front.alter = lambda body: file.write_text(server.gate["TALLY_TOKEN"]) and body
        assert ledger.check("adapter", environment="production").verified
        assert front.credentials[0] == "Bearer expired"


def test_the_trust_file_is_required(monkeypatch):
    monkeypatch.delenv("TALLY_TRUST")
    with pytest.raises(errors.InvalidError, match="trust file"):
        tally_ledger.connect()


def test_a_gate_refuses_fail_open(tmp_path, monkeypatch):
    monkeypatch.setenv("TALLY_ENFORCEMENT", "fail-open")
    with pytest.raises(errors.InvalidError, match="fail-open needs the nodes"):
        Enforcement(str(tmp_path), 60)


@pytest.mark.parametrize(("down", "number"), [("server", 11), ("node", 12)])
def test_an_outbox_outlasts_an_outage(server, tmp_path, down, number):
    own = {"key": "alice", "outbox": tmp_path / "outbox"}
    model, version = {"model": "scorer", "base": "tiny"}, f"scorer/{number}"
    report = tmp_path / "report"
    report.write_text(f"written while the {down} was down")
    with tally_ledger.connect(**own) as ledger:
        ledger.register(write_adapter(tmp_path / "a", number + 10), version=f"{number}a", **model)
    command = " ".join(server.processes[down].args)
    server.stop(down)
    try:
        with tally_ledger.connect(**own, timeout=1) as ledger:
            folder = write_adapter(tmp_path / "b", number)
            ledger.post(ledger.draft("register", folder, version=str(number), **model))
            test = {"category": "quality", "suite": "s", "tests": report, "report": report}
            ledger.post(ledger.draft("evaluate", version=version, result="passed", **test))
            ledger.post(ledger.draft("quarantine", version=version, cause="safety"))
    finally:
        server.start(down, command, {})
    until(lambda: server.run("tally log --fresh --timeout=3", server.job).status == 0, "it is up")
    outcomes = []
    with tally_ledger.connect(**own, left_over=outcomes.append) as ledger:
        until(lambda: not ledger.waiting().events, "the outbox is sent")
    assert [one.result().subject for one in outcomes] == [f"model/scorer/version/{number}"] * 3
    with tally_ledger.connect(key="alice") as ledger:
        content = report.read_bytes()
        assert ledger.document(hashlib.sha256(content).hexdigest()) == content
