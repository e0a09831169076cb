"""Contexts in Python and C: the cases that Go shares, and a closed ledger that a key opens."""

import hashlib
import json
import os
import secrets
import subprocess
from pathlib import Path

import pytest
from support import SOURCE, good, run, until

import tally_ledger
from tally_ledger._calls import call, saved
from tally_ledger._tally import ffi, lib
from tally_ledger.errors import AccessError, InvalidError

CASES = json.loads(Path(SOURCE, "tests/conformance/contexts.json").read_text())
NAMES = ("CLUSTER", "TRUST", "KEY", "LOG_CA", "CERT", "CERT_KEY", "CA", "RECEIPTS")
PASSPHRASE = "a passphrase that its owner remembers"


def forget_settings(monkeypatch):
    for name in list(os.environ):
        if name.startswith(("TALLY_", "XDG_")) and name != "TALLY_ASSERTIONS":
            monkeypatch.delenv(name)


@pytest.mark.parametrize("case", CASES, ids=[case["name"] for case in CASES])
def test_the_shared_cases(case, tmp_path, monkeypatch):
    def placed(text):
        return text.replace("$ROOT", str(tmp_path))

    forget_settings(monkeypatch)
    monkeypatch.delenv("HOME", raising=False)
    monkeypatch.chdir(tmp_path)
    for name, file in case["files"].items():
        for folder in reversed(Path(name).parents):
            folder.mkdir(0o700, exist_ok=True)
        Path(name).write_bytes(placed(file["text"]).encode())
        Path(name).chmod(int(file["mode"], 8))
    for name, mode in case.get("folders", {}).items():
        Path(name).mkdir(parents=True, exist_ok=True)
        Path(name).chmod(int(mode, 8))
    for name, value in case["env"].items():
        monkeypatch.setenv(name, placed(value))
    if case.get("error"):
        with pytest.raises(InvalidError):
            saved("TALLY_KEY")
        return
    found = {f"TALLY_{name}": saved(f"TALLY_{name}") for name in NAMES}
    expected = {name: placed(value) for name, value in case["settings"].items()}
    assert {name: value for name, value in found.items() if value} == expected


@pytest.fixture(scope="module")
def closed(tmp_path_factory):
    """A closed ledger with a private certificate. Bob has joined, and Carol's key is encrypted."""
    folder = tmp_path_factory.mktemp("closed")
    host = f"127.{20 + secrets.randbelow(200)}.{secrets.randbelow(250)}.1"
    with pytest.MonkeyPatch.context() as patch:
        forget_settings(patch)
        patch.chdir(folder)
        patch.setenv("XDG_CONFIG_HOME", str(folder / "config"))
        Path("typed").touch(0o600)
        Path("typed").write_text(PASSPHRASE)
        keygen = "tally keygen carol --out=carol --passphrase"
        good("env", "TALLY_PASSPHRASE_FILE=typed", *keygen.split())
        request = "openssl req -x509 -newkey ed25519 -nodes -keyout https.key -out https.crt"
        good(*request.split(), "-subj", "/CN=tally", "-addext", f"subjectAltName=IP:{host}")
        line = good("tallyd", "setup", "--name=n1", f"--address={host}").out.strip()
        people = "--people=alice:admin,bob:admin+author,carol.pub:author"
        server = f"--server=https://{host}:7700/ --tls-cert=https.crt --tls-key=https.key"
        good("tally", "setup", "--name=acme", "--policy=small", people, *server.split(), line)
        programs = "tallyd run --config=n1.yaml", "tally serve --config=server/server.yaml"
        processes = [subprocess.Popen(one.split(), stderr=subprocess.DEVNULL) for one in programs]
        try:
            link = until(lambda: run("tally", "invite").out.strip(), "the server answers")
            good("tally", "join", link, "--key=bob", "--context=bob")
            good("tally", "context", "bob")
        except BaseException:
            for process in processes:
                process.kill()
            raise
    yield folder, f"https://{host}:7700"
    for process in processes:
        process.kill()
        process.wait()


@pytest.fixture
def joined(closed, tmp_path, monkeypatch):
    forget_settings(monkeypatch)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(closed[0] / "config"))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.setenv("no_proxy", "*")
    return closed


def create(ledger, owner):
    name = f"m{secrets.token_hex(4)}"
    return ledger.command("model create", model=name, owner=owner, risk_tier="low")


@pytest.mark.usefixtures("joined")
def test_a_context_is_enough(tmp_path):
    (note := tmp_path / "note").write_text("The minutes.")
    with tally_ledger.connect() as ledger:
        receipt = create(ledger, "bob")
        assert tally_ledger.verify(receipt).subject == receipt.subject
        ledger.command("annotate", subject=receipt.subject, kind="note", file=note)
        assert ledger.document(hashlib.sha256(b"The minutes.").hexdigest()) == b"The minutes."


@pytest.mark.usefixtures("joined")
def test_a_switch_leaves_an_open_ledger_alone(monkeypatch):
    with tally_ledger.connect() as ledger:
        monkeypatch.setenv("TALLY_CONTEXT", "acme")
        with tally_ledger.connect() as other:
            assert other.signers == ("alice",)
        assert ledger.signers == ("bob",)
        create(ledger, "bob")


def test_a_named_ledger_borrows_no_key(joined):
    folder, url = joined
    with tally_ledger.connect() as own:
        own.models()
    for address in (url, None):
        with tally_ledger.connect(address, trust=folder / "ledger.trust") as ledger:
            assert ledger.signers == ()
            with pytest.raises(AccessError):
                ledger.models()


def test_an_encrypted_key_reads_with_its_passphrase(joined):
    key = joined[0] / "carol"
    with tally_ledger.connect(key=tally_ledger.EncryptedKey(key, PASSPHRASE)) as ledger:
        create(ledger, "carol")


def test_c_uses_the_context_only_without_urls(joined):
    def read_status(options):
        client, status = ffi.new("struct tally_client **"), ffi.new("struct tally_status_result **")
        call(lib.tally_client_open, options, client)
        try:
            call(lib.tally_client_status, client[0], status)
            lib.tally_client_result_free(status[0])
        finally:
            lib.tally_client_close(client[0])

    read_status(ffi.NULL)
    url = ffi.new("char[]", joined[1].encode())
    with pytest.raises(AccessError):
        read_status(ffi.new("struct tally_client_options *", {"urls": url}))
