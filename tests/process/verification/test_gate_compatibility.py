#!/usr/bin/env python3
"""Goal: an honest yes that cannot be verified is marked as such, unless the trust file or an option forbids it.

Method: ledgers at the feature levels 2 to 4, a client whose clock is wrong, and missing cosigners.
"""

import concurrent.futures
import functools
import multiprocessing
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.gate_world import (
    CHAT,
    LEVEL,
    NOT_FOUND,
    PRODUCTION,
    PROOF,
    QUORUM,
    REVOKED,
    STALE,
    TIMEOUT,
    UNVERIFIED,
    VERIFIED,
    WRONG_LEDGER,
    Outcome,
    expect,
    together,
)
from runner.mock_node import Answer, Message, ask, encode, mock_node
from runner.release import record, revoke
from runner.status_world import Cosigner
from runner.tile_server import free_address, tile_server
from support import SOURCE, Cluster, check, digest, good, until

CACHE = "--cache=cache", "--max-age=1h"
NO_TLS = "env", "-u", "TALLY_CA"  # for a mock node
BASE = "--base=" + digest("tiny")


def unverifiable(status: int, *words: str, before: tuple[str, ...] = ()) -> None:
    """Only a lenient gate that keeps no proof says yes. With the status 10, a check waits until its deadline."""
    brief = ["--timeout=2"] if status == TIMEOUT else []
    gates: list[tuple[Outcome, list[str]]] = [
        (UNVERIFIED, ["--trust=lenient"]),
        (status, ["--trust=requiring", *brief]),
        (status, ["--trust=lenient", "--out=refused", *brief]),
        (status, ["--trust=lenient", "--cache=refused", "--max-age=1h", *brief]),
    ]
    together(functools.partial(expect, outcome, *more, *words, "good", before=before) for outcome, more in gates)
    check(not Path("refused").exists(), f"{words} kept an unverified proof")


def no_is_final(*words: str, before: tuple[str, ...] = ()) -> None:
    """Every gate reports the revocation."""
    gates = ["--trust=lenient"], ["--trust=requiring"], ["--out=no"], CACHE
    together(functools.partial(expect, REVOKED, *more, *words, "revoked", before=before) for more in gates)


def endpoint_is_unproven() -> None:
    """Below level 5, --out accepts the node's lookups, and a cache does not."""
    expect(UNVERIFIED, "--trust=lenient", CHAT, "good")
    expect(UNVERIFIED, "--trust=lenient", CHAT, "--out=endpoint", "good")
    expect(LEVEL, "--trust=lenient", CHAT, *CACHE, "good")
    expect(LEVEL, "--trust=requiring", CHAT, "good")
    no_is_final(CHAT)


def test_level_2(_: Cluster, others: Path) -> None:
    """There are no proofs, but the node must still belong to the trust file's ledger."""
    unverifiable(LEVEL, PRODUCTION)
    expect(UNVERIFIED, "--trust=lenient", CHAT, "--strict", BASE, "good")
    no_is_final(PRODUCTION)
    question = {"environment": "production", "version": "assistant/good"}
    for trust, outcome in ("lenient", UNVERIFIED), ("requiring", LEVEL), (others / "2-lenient", PROOF):
        reply = world.gateway_check(question, f"--trust={trust}")
        check(reply.outcome == outcome, reply.text)
    for trust, outcome in ("2-lenient", WRONG_LEDGER), ("2-requiring", LEVEL), ("newest-lenient", PROOF):
        expect(outcome, f"--trust={others / trust}", PRODUCTION, "good")


def test_level_3(_: Cluster, __: Path) -> None:
    """The node adds the inputs and warnings that a proof lacks."""
    unverifiable(LEVEL, PRODUCTION, "--strict")
    unverifiable(LEVEL, PRODUCTION, BASE)
    endpoint_is_unproven()
    record("author", "base status --base=tiny --status=deprecated")
    record("author", "deprecate --version=assistant/good --cause=age")
    answer = expect(VERIFIED, PRODUCTION, "good").answer
    check([one["subject"] for one in (answer["base"], *answer["inputs"])] == ["base/tiny"] * 2, str(answer))
    told = expect(UNVERIFIED, PRODUCTION, "--unverified", "good", before=("env", "-u", "TALLY_TRUST")).answer
    check(told["warnings"] and answer["warnings"] == told["warnings"], f"{answer} differs from {told}")


def test_level_4(cluster: Cluster, _: Path) -> None:
    """Only the lookups for an endpoint are not proven. A node cannot replace the warning of a witnessed proof."""
    expect(VERIFIED, PRODUCTION, "--strict", BASE, "good")
    endpoint_is_unproven()
    record("author", "deprecate --version=assistant/good --cause=age")
    proven = expect(VERIFIED, PRODUCTION, "good").answer
    witness, address = Cosigner(Path.cwd()), free_address()
    witness.up = True
    witness.require("requiring", Path("witnessed"), f"http://{address}")

    def replace(changes: Message, question: Message) -> Message:
        return {**ask(cluster.urls[0], question), **changes}

    with tile_server("log", "--trust=witnessed", address=address):
        words = "--trust=witnessed", PRODUCTION, "good"
        until(lambda: expect(VERIFIED, *words, "--out=proof").answer["warnings"], "the witness sees the warning")
        for changes in {Answer.WARNING: b"harmless"}, {Answer.WARNINGS: encode({1: b"deprecated", 2: b"harmless"})}:
            with mock_node(cluster.urls[0], functools.partial(replace, changes)) as url:
                answer = expect(VERIFIED, f"--cluster={url}", *words, before=NO_TLS).answer
            check(all(answer[key] == proven[key] for key in ("warning", "warnings")), str(answer))


def test_newest(cluster: Cluster, others: Path) -> None:
    """Other ledgers' trust files, missing trust files, wrong clocks, and cosigners that are down."""
    for trust in "2-lenient", "newest-lenient", "newest-requiring":
        for artifact in "good", "revoked":
            expect(WRONG_LEDGER, f"--trust={others / trust}", PRODUCTION, artifact)
    for words in [], ["--out=proof"], CACHE, ["--watch"], ["--strict"]:
        said = expect(NOT_FOUND, "--trust=missing", *words, PRODUCTION, "good").text
        check("the trust file 'missing' does not exist" in said, said)

    with world.fake_clock() as ahead:
        for minutes in -20, 20, -2, 2:
            command = "env", *(f"{key}={value}" for key, value in ahead(60 * minutes).items())
            if abs(minutes) < 5:
                expect(VERIFIED, PRODUCTION, "good", before=command)
            else:
                unverifiable(STALE, PRODUCTION, before=command)
                no_is_final(PRODUCTION, before=command)

    for name in "lenient", "requiring":
        text = Path(name).read_text(encoding="utf-8")
        Path("majority-" + name).write_text(text, encoding="utf-8")
        Path(name).write_text(text.replace("group members 2", "group members 3"), encoding="utf-8")
    until(lambda: world.tally_check("--trust=requiring", PRODUCTION, "good").outcome == VERIFIED, "all three cosign")
    cluster.local("kill", "--node=n3")
    record("author", "model create --model=later --owner=author --risk-tier=low")
    expect(VERIFIED, "--trust=majority-requiring", PRODUCTION, "good")
    unverifiable(QUORUM, PRODUCTION)
    no_is_final(PRODUCTION)


def test_no_publication(cluster: Cluster, _: Path) -> None:
    """A ledger that needs all three cosignatures still commits and answers with two nodes."""
    address = cluster.env["TALLY_NET"].replace(".0/24", ".9")
    learner = good("tallyd", "setup", "--name=n9", "--site=paris", f"--address={address}").out.strip()
    Path("all").write_text("group all 3 n1 n2 n3\nquorum all\n", encoding="ascii")
    good("tally", "cluster", "add", "--policy=all", "--key=keys/admin", "--with=keys/second", "--timeout=100", learner)
    with mock_node(cluster.urls[0], functools.partial(ask, cluster.urls[0])) as url:  # it omits the chain
        unverifiable(STALE, f"--cluster={url}", PRODUCTION, before=NO_TLS)
    expect(VERIFIED, CHAT, *CACHE, "revoked")
    expect(VERIFIED, CHAT, "--out=no", "revoked")
    cluster.local("kill", "--node=n3")
    revoke("revoked")
    together([lambda: unverifiable(TIMEOUT, PRODUCTION), lambda: no_is_final(CHAT)])
    check(not Path("no").read_bytes() and not list(Path("cache").glob("*/yes-*")), "a yes remains")


def run(test: Callable[[Cluster, Path], None], others: Path, nodes: int, level: int) -> None:
    """Run a test on a new ledger."""
    with world.ledger(nodes, level) as cluster:
        world.approve("revoked")
        if test is not test_no_publication:
            revoke("revoked")
        test(cluster, others)


def main(others: Path) -> None:
    """Create the trust files of two other ledgers. Each test needs its own directory and environment."""
    for name, options in ("2", ["--feature-level=2"]), ("newest", []):
        good(f"{SOURCE}/cluster/local", "make", f"--dir={others / name}", "--nodes=1", *options)
        world.write_trust_files(str(others / name / "ledger.trust"), f"{others / name}-")
    tests = {test_no_publication: (3, 0), test_newest: (3, 0)}
    tests |= {test_level_2: (1, 2), test_level_3: (1, 3), test_level_4: (1, 4)}
    with concurrent.futures.ProcessPoolExecutor(len(tests), multiprocessing.get_context("fork")) as pool:
        for done in [pool.submit(run, test, others, *ledger) for test, ledger in tests.items()]:
            done.result()


with tempfile.TemporaryDirectory(prefix="tally-others-") as folder:
    main(Path(folder))
