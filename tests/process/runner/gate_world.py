"""The ways to ask a gate, and their outcomes, for tests of verified answers."""

import concurrent.futures
import contextlib
import hashlib
import json
import os
import struct
import tempfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from runner.http_api import Client, serve
from runner.release import PEOPLE, record
from support import SOURCE, Cluster, check, digest, good, run

# An outcome is one of these two kinds of yes, or an exit status.
VERIFIED, UNVERIFIED = "a verified yes", "an unverified yes"
MALFORMED, PROOF, SIGNATURE, BUSY, TIMEOUT, QUORUM, MISMATCH, STALE, WRONG_LEDGER = 2, 3, 4, 9, 10, 14, 15, 17, 19
NOT_FOUND, REVOKED, TOO_LARGE, LEVEL = 7, 21, 24, 26
Outcome = str | int

REQUIREMENT = "# tally-require verified-answers\n"
PRODUCTION, CHAT = "--environment=production", "--endpoint=chat"


@dataclass
class Reply:
    """What a gate said."""

    outcome: Outcome
    answer: dict[str, Any]  # empty after an error
    text: str


def outcome_of(answer: dict[str, Any]) -> Outcome:
    """Return the outcome of an answer in JSON."""
    check(answer["verified"] != bool(answer["unverified"]), f"an answer is verified, or says why not: {answer}")
    return answer["status"] or (VERIFIED if answer["verified"] else UNVERIFIED)


def tally_check(*words: str, before: Iterable[str] = ()) -> Reply:
    """Run `tally check`, by default with a timeout that a loaded machine meets."""
    patient = [] if any(word.startswith("--timeout") for word in words) else ["--timeout=100"]
    result = run(*before, "tally", "check", "--json", *patient, *words)
    answer = result.json() if result.out else {}
    check(result.status == answer.get("status", result.status or None), f"{words}: exit {result.status}: {result.text}")
    return Reply(result.status or outcome_of(answer), answer, result.text)


def expect(outcome: Outcome, *words: str, before: Iterable[str] = ()) -> Reply:
    """Run `tally check`, and require an outcome."""
    reply = tally_check(*words, before=before)
    check(reply.outcome == outcome, f"{words}: {reply.outcome} instead of {outcome}: {reply.text}")
    return reply


def gateway_check(question: dict[str, Any], *options: str) -> Reply:
    """Start a gateway, and send one check. An error of the gate is its exit status."""
    with serve("--anonymous=gate", *options) as address:
        client = Client(address)
        client.send("POST", "/v1/check", question)
        response = client.receive("POST", "/v1/check")
    body = response.json()
    outcome = outcome_of(body["answer"]) if "answer" in body else body["code"]
    check((response.status < 400) == isinstance(outcome, str), f"HTTP status {response.status} with {body}")
    check(body.get("verified") == body.get("answer", {}).get("verified"), f"{body} contradicts itself")
    return Reply(outcome, body.get("answer", {}), response.body.decode())


def together(calls: Iterable[Callable[[], None]], threads: int = 16) -> None:
    """Make calls that mostly wait. All of them run, even if one fails."""
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        for done in [pool.submit(call) for call in calls]:
            done.result()


def write_trust_files(trust: str, prefix: str = "") -> None:
    """Copy a trust file to "requiring", which requires verified answers, and to "lenient"."""
    text = Path(trust).read_text(encoding="utf-8").replace(REQUIREMENT, "")
    Path(prefix + "lenient").write_text(text, encoding="utf-8")
    Path(prefix + "requiring").write_text(REQUIREMENT + text, encoding="utf-8")


def folder(name: str, seed: str = "") -> None:
    """Write a whole model. Folders with the same seed have the same weights, but different roots."""
    tensor = {"dtype": "U8", "shape": [32], "data_offsets": [0, 32]}
    header = json.dumps({"__metadata__": {"folder": name}, "w": tensor}).encode()
    data = struct.pack("<Q", len(header)) + header + hashlib.sha256((seed or name).encode()).digest()
    Path(name).mkdir()
    Path(name, "model.safetensors").write_bytes(data)


def root(name: str) -> str:
    """Return the manifest root of a folder."""
    return str(good("tally", "adapter", "root", "--json", name).json()["manifest_root"])


def promote(version: str, environment: str = "production") -> None:
    """Approve a registered version."""
    record("author", f"request --version={version} --environment={environment}")
    record("approver", f"approve --version={version}")
    record("deployer", f"promote --version={version} --environment={environment}")


def approve(name: str, environment: str = "production") -> None:
    """Write a folder, and approve it as that version of the model "assistant"."""
    folder(name)
    record("author", f"register --model=assistant --version={name} --base=tiny --any-files {name}")
    promote(f"assistant/{name}", environment)


@contextlib.contextmanager
def fake_clock() -> Iterator[Callable[[int], dict[str, str]]]:
    """Yield a function from seconds to the variables that put a program's wall clock that far ahead."""
    with tempfile.TemporaryDirectory(prefix="tally-clock-") as home:
        source = f"{SOURCE}/tests/support/program/fault_io.c"
        good("gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", f"{home}/clock.so", source)
        options = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        preload = {"LD_PRELOAD": f"{home}/clock.so", "ASAN_OPTIONS": options}
        yield lambda seconds: {**preload, "TALLY_FAULT_CLOCK": str(seconds)}


@contextlib.contextmanager
def ledger(nodes: int = 1, level: int = 0) -> Iterator[Cluster]:
    """Start a ledger with the endpoint "chat" in "production" and the version "good", and enter its folder."""
    options = ["--policy=small", "--people=" + PEOPLE.replace("admin:admin", "admin:admin+deployer")]
    options += [f"--feature-level={level}"] if level else []
    os.environ["PATH"] = os.pathsep.join(os.path.abspath(one) for one in os.get_exec_path())
    with Cluster(nodes, options=options) as cluster, contextlib.chdir(cluster.dir):
        os.environ.update(cluster.env)
        write_trust_files(cluster.env["TALLY_TRUST"])
        if level == 2:  # its genesis has no policy
            record("admin", "policy publish --policy=small --with=keys/second")
        record("admin", "environment register --environment=production --kind=production --with=keys/second")
        record("admin", "endpoint register --endpoint=chat --environment=production --kind=online")
        record("author", "base register --base=tiny " + digest("tiny"))
        record("author", "model create --model=assistant --owner=author --risk-tier=low")
        approve("good")
        yield cluster
