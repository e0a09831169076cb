"""What a program sees: events become verified receipts, and only approved folders are given out."""

import asyncio
import io
import queue
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import pytest
from support import good, model, until

import tally_ledger
from tally_ledger import _folder, _tally, aio, errors
from tally_ledger._signers import Signers
from tally_ledger._tally import ffi, lib


def test_every_error_has_a_type_and_most_say_what_to_do():
    codes = {getattr(lib, name) for name in dir(lib) if name.startswith("TALLY_E_")}
    assert codes == set(errors.BY_CODE)
    assert str(errors.RevokedError("no")) == f"no: {errors.RevokedError.remedy}"


def test_the_module_brings_its_libraries_along():
    """Only the wheel contains libcurl too."""
    dynamic = good("readelf", "--dynamic", _tally.__file__).out
    needed = set(re.findall(r"\(NEEDED\).*\[([a-z]+)", dynamic))
    assert {"libc"} <= needed <= {"libc", "ld", "libcurl"}


def test_a_receipt_is_verified_without_a_node(ledger, tmp_path):
    receipt = ledger.record(model("first"))
    assert (receipt.subject, receipt.actor, receipt.allowed) == (
        "model/first",
        "principal/author",
        True,
    )
    assert receipt.record["event"]["event"]["model_created"]["name"] == "first"
    receipt.save(tmp_path / "proof")
    assert tally_ledger.verify(tmp_path / "proof") == receipt
    good("tally", "verify", f"--proof={tmp_path / 'proof'}")
    with pytest.raises(errors.MalformedError):
        tally_ledger.verify(b"no receipt")


def test_a_denial_names_rule_and_remedy(ledger):
    ledger.record(model("twice"))
    with pytest.raises(tally_ledger.DeniedError, match="model/twice is already") as denied:
        ledger.record(model("twice"))
    assert denied.value.rules == ("subject_exists",)
    assert not denied.value.receipt.allowed
    with pytest.raises(tally_ledger.DeniedError):
        ledger.verify(denied.value.receipt)


def test_a_draft_is_one_event_however_often_it_is_recorded(ledger):
    draft = ledger.draft("model create", model="sent-twice", owner="author", risk_tier="low")
    first = ledger.record(draft)
    again = ledger.record(draft, record_denial=False)  # perhaps under a later checkpoint
    assert (again.index, again.event_hash) == (first.index, first.event_hash)


def test_an_event_with_a_credential_is_not_signed(ledger):
    draft = ledger.draft("model create", model="leaky", owner="author", risk_tier="low")
    draft["model_created"]["name"] = "hf_" + "q7Wd" * 9
    with pytest.raises(errors.InvalidError, match="Hugging Face token"):
        ledger.record(draft)


@pytest.mark.parametrize("zero", [0, 0.0])
def test_an_option_of_zero_is_passed_on(ledger, zero):
    with pytest.raises(errors.TallyError, match="no-such"):
        ledger.draft("model create", model="m", owner="author", risk_tier="low", no_such=zero)


def test_a_seed_of_zero_is_accepted(ledger, adapter):
    settings = adapter.folder / "adapter_config.json"
    options = {"base": "tiny-llama", "method": "lora", "hyper_parameters": settings}
    assert ledger.command("run start", run="scorer/zero", seed=0, **options).allowed


@pytest.mark.parametrize("nothing", [None, False, (), {}])
def test_an_empty_option_is_omitted(ledger, nothing):
    ledger.draft("model create", model="m", owner="author", risk_tier="low", no_such=nothing)


@pytest.mark.parametrize(
    "sources", [{"merges": ["scorer/1"]}, {"quantises": "scorer/1"}, {"converts": "scorer/1"}]
)
def test_a_version_names_its_sources(ledger, adapter, tmp_path, sources):
    [name] = sources
    (tmp_path / "weights.bin").write_text(name)
    ledger.record(model(name))
    receipt = ledger.register(tmp_path, model=name, version="1", base="base/tiny-llama", **sources)
    refs = {ref["rel"]: ref["event_hash"] for ref in receipt.record["event"]["event"]["refs"]}
    assert refs["REL_MERGES"] == adapter.receipt.record["event"]["event_hash"]


@pytest.mark.usefixtures("adapter")  # for its base
def test_a_version_names_further_authors(ledger, tmp_path):
    (tmp_path / "weights.bin").write_text("coauthored")
    ledger.record(model("coauthored"))
    version = {"model": "coauthored", "version": "1", "base": "base/tiny-llama"}
    with pytest.raises(errors.InvalidError):
        ledger.register(tmp_path, authors="", **version)
    receipt = ledger.register(tmp_path, authors=["approver", "admin"], **version)
    payload = receipt.record["event"]["event"]["version_registered"]
    assert payload["authors"] == ["principal/admin", "principal/approver"]


def test_a_person_signs_for_what_another_one_does(cluster):
    keys = [cluster.key("author"), (cluster.key("approver"), "responsibility")]
    with tally_ledger.connect(key=keys) as ledger:
        assert ledger.signers == ("author", "approver")
        receipt = ledger.record(model("for-another") | {"on_behalf_of": "principal/approver"})
    assert (receipt.actor, receipt.on_behalf_of) == ("principal/author", "principal/approver")
    signers = receipt.record["event"]["event"]["required_signers"]
    meanings = {signer["meaning"] for signer in signers}
    assert meanings == {"MEANING_AUTHOR", "MEANING_RESPONSIBILITY"}


def test_a_receipt_replaces_no_key_or_trust_file(ledger, cluster, tmp_path):
    receipt = ledger.command("model create", model="keykept", owner="author", risk_tier="low")
    files = (Path(cluster.key("author")), Path(cluster.env["TALLY_TRUST"]))
    for kept in (b"tally-key v2\nkind user\n", *(file.read_bytes() for file in files)):
        (tmp_path / "kept").write_bytes(kept)
        with pytest.raises(errors.ConflictError):
            receipt.save(tmp_path / "kept")
        assert (tmp_path / "kept").read_bytes() == kept


def test_many_threads_share_one_ledger(ledger):
    with ThreadPoolExecutor(32) as pool:
        receipts = list(pool.map(lambda n: ledger.record(model(f"thread-{n}")), range(64)))
    assert len({receipt.index for receipt in receipts}) == 64
    posted = [ledger.post(model(f"posted-{n}")) for n in range(64)]
    assert [one.result(60).event_hash for one in posted] == [one.event_hash for one in posted]
    until(lambda: ledger.waiting().events == 0, "nothing waits any more")


def test_an_outbox_outlives_the_process_and_the_ledger(cluster, tmp_path):
    """The first program finds nobody: at its port nothing listens."""
    key, outbox, left_over = cluster.key("author"), tmp_path / "outbox", queue.Queue()
    with socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))
        away = f"tls+tcp://127.0.0.1:{nobody.getsockname()[1]}"
        with tally_ledger.connect(away, key=key, outbox=outbox) as ledger:
            posted = ledger.post(model("kept"))
            assert ledger.waiting().events == 1
    with pytest.raises(errors.DeadlineError):
        posted.result(0)
    with tally_ledger.connect(key=key, outbox=outbox, left_over=left_over.put):
        receipt = left_over.get(timeout=60).result()
    assert (receipt.subject, receipt.event_hash) == ("model/kept", posted.event_hash)


def test_a_command_is_drafted_and_posted(ledger):
    event = ledger.draft("model create", model="drafted", owner="author", risk_tier="low")
    assert event["model_created"]["name"] == "drafted"
    assert ledger.post(event).result(60).index == ledger.record(event).index  # the same, once


def test_the_log_is_followed(ledger):
    first = ledger.record(model("followed"))
    records = ledger.follow(first.index, subject="model/followed")
    assert next(records)["event"]["event_hash"] == first.event_hash
    assert list(ledger.follow(first.index + 1, subject="model/followed", wait=False)) == []
    assert ledger.status().records > first.index


def test_asyncio_waits_for_many_at_once(cluster):
    async def main():
        async with aio.connect(key=cluster.key("author")) as ledger:
            events = [model(f"async-{n}") for n in range(64)]
            receipts = await asyncio.gather(*map(ledger.record, events))
            async for record in ledger.follow(subject="model/async-63"):
                assert record["index"] == receipts[-1].index
                break

    asyncio.run(main())


@pytest.mark.usefixtures("named_base")
def test_only_approved_folders_are_given_out(adapter, ledger, tmp_path):
    folder = shutil.copytree(adapter.folder, tmp_path / "adapter")
    assert ledger.approved(folder, environment="production", model="scorer") == folder
    proof = ledger.check(folder, environment="production", proof=True).proof
    proven = tally_ledger.check_proof(proof, folder, environment="production")
    assert proven.approved
    with pytest.raises(errors.StaleError, match="the status proof is dated"):
        tally_ledger.check_proof(proof, folder, environment="production", max_age=timedelta())
    with pytest.raises(errors.MismatchError):
        tally_ledger.check_proof(proof, folder, environment="staging")
    copy = ledger.approved(folder, environment="production", copy=tmp_path / "copy")
    assert tally_ledger.manifest_root(copy) == adapter.receipt.manifest_root
    assert ledger.verify(adapter.receipt, folder).subject == "model/scorer/version/1"
    with pytest.raises(errors.NotApprovedError, match="not approved"):
        ledger.approved(folder, environment="staging")
    (folder / "adapter_config.json").write_text("{}")
    with pytest.raises(tally_ledger.RefusedError, match="never registered"):
        ledger.approved(folder, environment="production")
    with pytest.raises(errors.MismatchError):
        ledger.verify(adapter.receipt, folder)


def test_a_key_service_signs(cluster):
    """The service is the library itself here, behind a function."""
    file = Signers([cluster.key("author")])
    signer = file.array[0]

    def sign(message):
        signature = ffi.new("uint8_t[64]")
        assert signer.sign(signer.context, message, len(message), signature, ffi.NULL) == 0
        return bytes(signature)

    key = tally_ledger.Signer("author", bytes(ffi.buffer(signer.public_key, 32)), sign)
    with tally_ledger.connect(key=key) as ledger:
        assert ledger.record(model("by-service")).actor == "principal/author"

    def away(_message):
        raise ConnectionError("the key service is away")

    key = tally_ledger.Signer("author", key.public_key, away)
    with (
        tally_ledger.connect(key=key, timeout=2) as ledger,
        pytest.raises(errors.DeadlineError, match="the key service is away"),
    ):
        ledger.record(model("by-nobody"))


def test_a_p256_key_in_a_key_service(cluster, tmp_path):
    """The openssl program stands for a service that returns PEM keys and DER signatures."""

    def openssl(*words, given=b""):
        done = subprocess.run(["openssl", *words], input=given, capture_output=True, check=True)
        return done.stdout

    secret = tmp_path / "key.pem"
    secret.write_bytes(openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout"))
    public = openssl("pkey", "-in", secret, "-pubout")
    point = openssl("pkey", "-pubin", "-outform", "DER", given=public)[-65:]
    enrolled = {"subject": "principal/author", "key_enrolled": {"public_key": "01" + point.hex()}}
    with tally_ledger.connect(key=[cluster.key("admin"), cluster.key("author")]) as admin:
        admin.record(enrolled)
    for form, given in ("pem", public), ("point", point):
        key = tally_ledger.Signer(
            "author", given, lambda message: openssl("sha256", "-sign", secret, given=message)
        )
        with tally_ledger.connect(key=key) as ledger:
            assert all(ledger.record(model(f"p256-{form}-{i}")).allowed for i in range(4))


@pytest.mark.usefixtures("cluster")
def test_what_is_missing_is_said(monkeypatch):
    with pytest.raises(errors.InvalidError, match="tally keygen"):
        tally_ledger.connect().record(model("unsigned"))
    monkeypatch.delenv("TALLY_CLUSTER")
    with pytest.raises(errors.InvalidError, match="TALLY_CLUSTER"):
        tally_ledger.connect()


def test_variables_are_read_as_tally_does(cluster, monkeypatch):
    """Secrets end with a line feed, and container tools leave quotes."""
    monkeypatch.setenv("TALLY_CLUSTER", cluster.env["TALLY_CLUSTER"].replace(",", "; ") + "\n")
    monkeypatch.setenv("TALLY_TRUST", cluster.env["TALLY_TRUST"] + "\r\n")
    monkeypatch.setenv("TALLY_CA", f'"{cluster.env["TALLY_CA"]}"')
    with tally_ledger.connect(key=cluster.key("author"), timeout=20) as ledger:
        assert ledger.record(model("variables")).allowed


def in_child(ledger, name, answers):
    try:
        answers.put(ledger.record(model(name)).subject)
    except tally_ledger.errors.ForkedError as error:
        answers.put(str(error))


def test_a_child_gets_an_error_or_a_connection_of_its_own(cluster):
    """Never a hang. In a process apart, which has not used a ledger yet."""
    program = f"""
import multiprocessing, sys
sys.path[:0] = {sys.path!r}
import tally_ledger
from test_ledger import in_child, model
fork = multiprocessing.get_context("fork")
answers = fork.Queue()
def child(name):
    process = fork.Process(target=in_child, args=(ledger, name, answers))
    process.start()
    print(answers.get(timeout=30))
    process.join(30)
    assert process.exitcode == 0
ledger = tally_ledger.connect(key={cluster.key("author")!r})
child("before")
ledger.record(model("parent"))
child("after")
ledger.close()
"""
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=100
    )
    assert result.returncode == 0, result.stderr
    first, second = result.stdout.splitlines()
    assert first == "model/before"
    assert "forked" in second


@pytest.mark.usefixtures("cluster")
def test_ctrl_c_ends_a_wait():
    program = """
import signal, tally_ledger
signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job ignores it
for record in tally_ledger.connect().follow():
    print(record["index"], flush=True)
"""
    with subprocess.Popen(
        [sys.executable, "-c", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        for line in process.stdout:
            if int(line) >= 2:
                break
        process.send_signal(signal.SIGINT)
        started = time.monotonic()
        assert "KeyboardInterrupt" in process.communicate(timeout=60)[1]
    assert time.monotonic() - started < 10


def test_a_person_sees_how_far_a_large_folder_is(tmp_path, monkeypatch):
    class Terminal(io.StringIO):
        def isatty(self):
            return True

    (tmp_path / "weights").write_bytes(bytes(2_000_000))
    monkeypatch.setattr(_folder, "QUIET_S", 0)
    monkeypatch.setattr(sys, "stderr", Terminal())
    assert len(tally_ledger.manifest_root(tmp_path)) == 64
    assert "% of 2 MB" in sys.stderr.getvalue()
    assert sys.stderr.getvalue().endswith("\r\033[K")
