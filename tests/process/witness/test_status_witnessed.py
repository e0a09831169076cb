#!/usr/bin/env python3
"""Goal: under a trust file that requires an outside witness, a yes needs both the leader and a fresh, witnessed proof.

Method: three nodes whose clock the test sets, a tile server, and a witness that the test can stop. A second tile server
returns whatever the test chooses.
"""

import concurrent.futures
import itertools
import os
import struct
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.http_api import Client, serve, token
from runner.mock_node import Question, Refusal, ask, mock_node
from runner.status_world import Cosigner, stand_in
from runner.tile_server import free_address, tile_server
from runner.witness import witness_init, witness_run
from support import SOURCE, Cluster, check, digest, good, run, until

POLICY = """
name: open
roles: [admin, approver, auditor, author, deployer, evaluator]
environments: [production, staging]
rules:
  - id: 1100
    permit: anybody
"""
PROOF, TIMEOUT, QUORUM, STALE, NOT_APPROVED, REVOKED, BLOCKED, ABSENT = 3, 10, 14, 17, 20, 21, 22, 23
BRIEF = "--timeout=1"  # for a check that waits until its deadline
CACHE = "--cache=cache --max-age=1h"


def record(who, command):
    return good("tally", *command.split(), f"--key=keys/{who}", "--trust=members.trust")


def approve(name):
    Path(name).mkdir()
    Path(name, "weights").write_text(name, encoding="ascii")
    record("author", f"register --model=scorer --version={name} --base=base/tiny --any-files {name}")
    record("author", f"request --version=scorer/{name} --environment=production")
    record("deployer", f"promote --version=scorer/{name} --environment=production")


def expect(status, words, text=""):
    """Run a check. An overloaded machine may miss a brief deadline, so such a check is repeated unless it says yes."""
    where = [] if "--en" in words else ["--environment=production"]
    brief, seconds = BRIEF in words, itertools.count(1)

    def attempt():
        timeout = f"--timeout={next(seconds) if brief else 100}"
        result = run("tally", "check", *where, *words.replace(BRIEF, "").split(), timeout)
        matches = result.status == status and text in result.text
        check(matches or (brief and result.status != 0), f"{words}: exit {result.status}: {result.text}")
        return result if matches else print(f"repeating {words}: {result.text}")

    return until(attempt, f"exit {status} of {words}")


def together(function, *calls):
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        for done in [pool.submit(function, *arguments) for arguments in calls]:
            done.result()


def verify(status, words, text=""):
    result = run("tally", "verify", "--environment=production", *words.split())
    check(result.status == status and text in result.text, f"{words}: exit {result.status}: {result.text}")


def set_clock(seconds):
    with Path(os.environ["TALLY_FAULT_FILE"]).open("r+b") as file:
        file.write(struct.pack("qqq", 0, seconds * 1000, 0))


def query(name, environment="production"):
    answer = run("tally", "check", "--trust=members.trust", "--environment=production", "--json", name).json()
    return f"status?environment={environment}&root={answer['manifest_root']}"


def settle(log):
    """Wait until everything that the nodes have is witnessed."""
    log.wait(len(good("tally", "log", "--json").out.splitlines()))


def test_idle_ledger(log, witness):
    """The newest record is two minutes old, so a request for /status starts a checkpoint."""
    check(log.get(query("one")).status == 503, "there is a proof without a witness")
    witness.up = True
    settle(log)
    size = log.size()
    set_clock(0)
    path = query("one")
    until(lambda: log.get(path).status == 200 and log.size() > size, "an idle ledger gets a new checkpoint")


def test_bad_queries(log):
    path, root = query("one"), digest("nothing")
    bad = ["status", f"status?root={root}", f"status?environment=&root={root}", path[:-1], path + "0"]
    bad += [f"{path}&{more}" for more in ("strict=1", f"root={root}", "model=scorer", "model=model/a/b")]
    bad += [f"{path}&version={name}" for name in ("model/a", "model/a/version/", "model/a/version/" + "1" * 300)]
    bad += [f"{path}&endpoint=endpoint/a", *(f"status?root={root}&endpoint={name}" for name in ("a", "endpoint/a/b"))]
    for one in bad:
        check(log.get(one).status == 400, f"{one} is not refused")
    check(log.get(path, "POST").status in {404, 405}, "POST is accepted")
    check(log.get(path).headers["Cache-Control"] == "no-store", "a proof may be cached")
    together(lambda: check(log.get(path).status in {200, 503}, "a burst gets another status"), *[()] * 200)


def test_under_load(cluster):
    """A second tile server has the auditor's witness, which replays the log before it cosigns."""
    log_address, address = free_address(), free_address()
    Path("real.trust").write_bytes(Path("members.trust").read_bytes())
    line = witness_init("witness", "members.trust")
    urls = (f"--url=http://{address}", f"--log-url=http://{log_address}")
    good("tally", "trust", "witness", "--trust=real.trust", f"--add={line}", *urls)
    with (
        tile_server("real-log", "--trust=real.trust", address=log_address),
        witness_run("witness", f"--from-log=http://{log_address}", address=address),
        cluster.steady(2),
    ):
        approve("two")
        together(expect, *((0, f"--trust=real.trust --out=load{i} two") for i in range(4)))
    for i in range(4):
        verify(0, f"--trust=real.trust --max-age=10m load{i} two", "1 outside witness")


def test_questions():
    expect(0, "--version=scorer/one --out=version")
    verify(0, "--version=scorer/one version one")
    expect(0, "--model=scorer --strict --out=model --copy=copied one")
    verify(0, "model copied")
    expect(NOT_APPROVED, "--environment=staging one")
    expect(ABSENT, f"--root={digest('nothing')} --out=absent")
    record("deployer", "endpoint register --endpoint=scoring --environment=production --kind=online")
    expect(0, "--endpoint=scoring --out=endpoint one")
    verify(0, "endpoint one")


def test_endpoint_proof(log, witness):
    settle(log)
    path = query("one").replace("environment=production", "endpoint=endpoint/scoring")
    proof = until(lambda: (reply := log.get(path)).status == 200 and reply.body, "a proof for the endpoint")
    Path("scoring.status").write_bytes(proof)
    good("tally", "verify", "--endpoint=scoring", "scoring.status", "one")
    verify(0, "scoring.status one")
    check(log.get(path.replace("scoring", "later")).status == 503, "an endpoint that is not registered yet")
    strict = "--endpoint=scoring --strict --cache=strict --max-age=1h two"
    expect(0, strict)
    record("deployer", "deploy start --endpoint=scoring --version=scorer/one")
    down = witness.require("members.trust", Path("down.trust"), f"http://{free_address()}")
    # The cache rightly answers if an overloaded node misses the deadline, so the check is repeated.
    words = "tally", "check", f"--trust={down}", BRIEF, *strict.split()
    until(lambda: run(*words).status == TIMEOUT, "the node's warning removes the cached yes")
    expect(30, "--endpoint=scoring --strict --out=mismatch two")  # it waits for the tile server
    check(run("tally", "verify", "--endpoint=scoring", "--strict", "mismatch", "two").status == 30, "a strict yes")


def test_node_without_proof(cluster):
    """Only the tile server shows that the ledger can prove an endpoint."""

    def mode(question):
        if Question.PROOF in question:
            raise Refusal(world.TOO_LARGE)
        return ask(cluster.urls[0], question)

    world.write_trust_files("whole.trust")
    with mock_node(cluster.urls[0], mode) as url:
        words = f"--cluster={url}", "--trust=lenient", "--endpoint=scoring", "one"
        world.expect(world.VERIFIED, *words, before=("env", "-u", "TALLY_CA"))


def test_lying_tile_server(log, witness):
    expect(0, "two")
    honest, other = log.get(query("one")).body, log.get(query("two")).body
    bare, (head, tail) = witness.without(honest), honest.split(b"\nindex ")
    invalid = "the tile server sent an invalid"
    release_0_8 = {
        "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    }

    def ask_liar(status, body, outcome, text, options="", members="members.trust", headers=None):
        with stand_in(lambda: (status, body), headers) as url:
            trust = witness.require(members, Path(url.rpartition(":")[2] + ".trust"), url)
            expect(outcome, f"--trust={trust} {BRIEF} {options} one", text)

    expect(0, f"{CACHE} one")
    record("author", "model create --model=newer --owner=author --risk-tier=low")
    good("tally", "trust", "update", "--trust=members.trust", "--out=updated.trust")
    together(
        ask_liar,
        (200, honest, 0, ""),
        (200, honest, QUORUM, "older than the trust file", "", "updated.trust"),
        (200, other, PROOF, invalid),
        (200, log.get(query("one", "staging")).body, PROOF, "different artifact"),
        (200, head + b"\nindex 1" + tail, PROOF, invalid),
        (200, bare + witness.line(b"\n\nanother checkpoint"), PROOF, invalid),
        (200, b"yes", PROOF, invalid),
        (200, bare, QUORUM, "auditor"),
        (200, bare + witness.line(bare, 11 * 60), STALE, "witness 'auditor' exceeds the maximum age"),
        (302, honest, TIMEOUT, "tally tiles"),
        (502, b"", TIMEOUT, "a proxy cannot reach"),
        (504, b"", 0, "cached", CACHE),
        (503, b"", TIMEOUT, "is not Tally's"),
        (503, b"", QUORUM, "not ready", "", "members.trust", release_0_8),
        (404, b"", QUORUM, "no cosigned checkpoint", "", "members.trust", release_0_8),
        (503, b"", 0, "cached", CACHE),
        (404, b"", 0, "cached", CACHE),
        (302, honest, 0, "cached", CACHE),
    )

    # A record that was dated in the future looks fresh later on, but its cosignature does not.
    Path("old").write_bytes(bare + witness.line(bare, 3600))
    verify(STALE, "--max-age=30m old one", "witness 'auditor' exceeds")
    verify(0, "--max-age=2h old one")
    verify(0, "--max-age=30m --trust=members.trust old one")
    Path("ahead").write_bytes(bare + witness.line(bare, -3600))
    verify(STALE, "ahead one", "witness 'auditor' is dated in the future")
    Path("bare").write_bytes(bare)
    verify(QUORUM, "bare one")
    for cached in Path("cache").glob("*/*.status"):
        cached.write_bytes(bare + witness.line(bare, 2 * 3600))
    expect(TIMEOUT, f"{CACHE} {BRIEF} --cluster=tls+tcp://{free_address()} one", "witness 'auditor' exceeds")


def test_witness_down(log, witness):
    offline = f"{CACHE} {BRIEF} --cluster=tls+tcp://{free_address()}"
    for name in ("one", "two"):
        expect(0, f"{CACHE} --out={name}.status {name}")
    settle(log)
    witness.up = False
    approve("three")
    record("approver", "revoke --version=scorer/one --cause=safety --with=keys/admin")
    record("approver", "quarantine --version=scorer/two --cause=safety")
    Path("stale").write_bytes(log.get(query("one")).body)
    verify(0, "stale one")

    expect(REVOKED, "one")
    expect(REVOKED, "--out=one.status one", "only the members")
    verify(QUORUM, "one.status one")
    expect(REVOKED, f"{CACHE} one")
    expect(0, "--trust=members.trust three")

    # The witnessed yes is older than the cached no, so it must not replace it.
    expect(BLOCKED, f"{CACHE} two")
    record("approver", "release --version=scorer/two --report=policy.yaml --with=keys/admin")
    together(
        expect,
        (QUORUM, f"{CACHE} {BRIEF} two", "older than a cached no"),
        (REVOKED, f"{offline} one", "cached"),
        (QUORUM, f"{BRIEF} --copy=never three", "auditor"),
    )
    check(not Path("never").exists(), "files were copied without a yes")
    expect(BLOCKED, f"{offline} two", "cached")

    bearer = token("gate", "gate")
    with serve("--tokens=tokens", "--timeout=1") as address:
        client = Client(address, bearer)

        def status_of(name, proof):
            client.send("POST", "/v1/check", {"environment": "production", "version": f"scorer/{name}", "proof": proof})
            status = client.receive("POST", "/v1/check").status
            return None if status == 504 else status

        for name, proof, status in (("one", True, 422), ("three", False, 503), ("two", True, 200)):
            check(until(lambda n=name, p=proof: status_of(n, p), "the gateway answers") == status, f"gateway: {name}")

    witness.up = True
    together(expect, (0, "three"), (0, f"{CACHE} two"))
    expect(0, f"{offline} two", "cached")
    settle(log)
    until(lambda: "only the members" not in expect(REVOKED, "--out=one.status one").text, "a witnessed no")
    verify(REVOKED, "one.status one")


def test_future_records(log):
    set_clock(3600)
    log.wait(record("author", "model create --model=later --owner=author --risk-tier=low --json").json()["index"] + 1)
    expect(STALE, f"{BRIEF} three", "dated in the future")


def start(cluster, home):
    os.environ.update(cluster.env)
    Path("keys").symlink_to(cluster.path("keys"))
    Path("members.trust").write_bytes(Path(cluster.env["TALLY_TRUST"]).read_bytes())
    for name in ("production", "staging"):
        record("admin", f"environment register --environment={name} --kind={name}")
    record("author", "model create --model=scorer --owner=author --risk-tier=low")
    Path("base").mkdir()
    Path("base/weights").write_text("base", encoding="ascii")
    record("author", "base register --base=tiny base")
    approve("one")
    os.environ["TALLY_TRUST"] = str(home / "whole.trust")


def main(home):
    os.chdir(home)
    Path("clock").touch()
    Path("policy.yaml").write_text(POLICY, encoding="ascii")
    good("gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", "clock.so", f"{SOURCE}/tests/support/program/fault_io.c")
    os.environ.update(LD_PRELOAD=str(home / "clock.so"), TALLY_FAULT_FILE=str(home / "clock"))
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    set_clock(-120)
    witness, address = Cosigner(home), free_address()
    with Cluster(options=[f"--policy={home}/policy.yaml"]) as cluster:
        del os.environ["LD_PRELOAD"]  # only the genesis and the nodes have the test's clock
        start(cluster, home)
        witness.require("members.trust", home / "whole.trust", f"http://{address}")
        with tile_server("log", address=address) as log:
            test_idle_ledger(log, witness)
            test_bad_queries(log)
            test_under_load(cluster)
            test_questions()
            test_endpoint_proof(log, witness)
            test_node_without_proof(cluster)
            test_lying_tile_server(log, witness)
        with tile_server("log", address=address) as log:
            test_witness_down(log, witness)
            check("genesis" not in log.said(), "the replay did not resume")
            check("complete" in good("tally", "log", "--subject=model/scorer", "--complete").text, "no history")
            test_future_records(log)


with tempfile.TemporaryDirectory(prefix="tally-status-") as folder:
    main(Path(folder))
