#!/usr/bin/env python3
"""Goal: an Ollama model runs as prompts only on its source's weights, and a stop of either identity wins.

Method: the commands of a sandbox, on a store that the test writes. Ollama itself is not needed.
"""

import contextlib
import hashlib
import json
import os
import shutil
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from runner.lossy_relay import run_through
from runner.mock_node import CHECK, Message, Question, Silence, decode, forward
from runner.release import register_root
from support import check, run

INVALID, TIMEOUT, NOT_APPROVED, REVOKED, UNKNOWN = 1, 10, 20, 21, 23
WHERE = "--environment=production"
ASK = f"{WHERE} --base=ollama:smol"
CACHE = "--cache=cache --max-age=1h"
FAIL_OPEN = "--gate --enforcement=fail-open --cache=cache --max-age=1ms"


def tally(line: str, status: int | None = 0, says: str = "") -> None:
    """A status of None stands for any failure."""
    if "--cluster=" in line:  # a simulated outage, in which a gate would reach the members that it knows
        for members in Path().glob("*/members-*"):
            members.unlink()
    result = run("tally", *line.split())
    fits = result.status != 0 if status is None else result.status == status
    check(fits and says in result.text, f"{line}: {result.status}: {result.text}")


def gguf(seed: int, label: bytes = b"a") -> bytes:
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 1) + struct.pack("<Q1sIQ1s", 1, b"k", 8, 1, label)
    return (head + struct.pack("<Q1sIQIQ", 1, b"w", 1, 8, 0, 0)).ljust(96, b"\0") + bytes(range(seed, seed + 32))


def create(name: str, **layers: bytes) -> None:
    files, listed = {}, []
    for kind, data in {"model": gguf(1), "system": f"You are {name}.".encode(), **layers}.items():
        digest = hashlib.sha256(data).hexdigest()
        files[f"blobs/sha256-{digest}"] = data
        listed.append({"mediaType": f"application/vnd.ollama.image.{kind}", "digest": f"sha256:{digest}"})
    files[f"manifests/registry.ollama.ai/library/{name}/latest"] = json.dumps({"layers": listed}).encode()
    for path, data in files.items():
        Path("store", path).parent.mkdir(parents=True, exist_ok=True)
        Path("store", path).write_bytes(data)


def approve(version: str, how: str, says: str = "") -> None:
    tally(f"register --key=alice scorer/{version} {how}", says=says)
    promote(version)


def promote(version: str) -> None:
    tally(f"request --key=alice --version=scorer/{version} {WHERE}")
    tally(f"approve --key=bob --version=scorer/{version}")
    tally(f"promote --key=carol --version=scorer/{version} {WHERE}")


@contextlib.contextmanager
def watch_ends(arguments: str, status: int) -> Iterator[None]:
    with subprocess.Popen(["tally", "check", "--watch", *arguments.split()], stdout=subprocess.PIPE) as watch:
        try:
            check(watch.stdout and watch.stdout.readline().startswith(b"yes"), "the watch did not begin with a yes")
            yield
            check(watch.wait(60) == status, f"{arguments}: the watch ended with {watch.returncode}")
        finally:
            watch.kill()


def the_layers_are_recognised(outage: str) -> None:
    create("smol")
    tally("base register --key=alice --base=smol --licence=MIT ollama:smol")
    shutil.rmtree("documents")
    for name in ("hr", "sales"):
        create(name)
        approve(name, f"--prompts-for=smol --out={name}.tlog-proof ollama:{name}", "only the other layers")
    tally("documents add --documents=again ollama:hr --verbose", says="texts")
    tally(f"check {ASK} {CACHE} --strict --copy=hr --copy-base=smol --out=hr.status ollama:hr", says="version/hr")
    tally(f"exec {WHERE} --base=smol --copy=served hr -- test -f served/model.gguf")
    tally(f"verify hr.status {ASK} ollama:hr", says="other identity")
    tally("verify hr.tlog-proof ollama:hr", None, "tally check --base")
    tally(f"check {WHERE} ollama:hr", UNKNOWN, "--prompts-for")
    tally(f"check {ASK} {CACHE} ollama:sales")
    tally(f"check {ASK} {CACHE} {outage} ollama:sales", says="cached")
    tally(f"check {ASK} {FAIL_OPEN} {outage} --save-roots=roots ollama:sales", says="tolerated")
    tally(f"check {WHERE} --roots=roots", says="version/sales")
    tally(f"check {ASK} {CACHE} ollama:smol", UNKNOWN)
    tally(f"check {ASK} {FAIL_OPEN} {outage} ollama:smol", UNKNOWN)


def other_weights_are_refused() -> None:
    tally(f"endpoint register --key=alice --endpoint=north {WHERE} --kind=online")
    tally("deploy start --key=carol --endpoint=north --version=scorer/hr")
    for layers in ({"model": gguf(2)}, {"model": gguf(1, b"b")}, {"draft": gguf(2)}):
        create("other", system=b"You are hr.", **layers)
        tally("register --key=alice scorer/x --prompts-for=smol ollama:other", INVALID, "weight layers")
        tally(f"check {ASK} ollama:other", UNKNOWN, "other weights")
        tally(f"check {WHERE} --base=ollama:other ollama:other", UNKNOWN)
    tally("deploy activate --key=carol --endpoint=north --root=ollama:other", None)
    tally("deploy activate --key=carol --endpoint=north --root=ollama:hr")
    tally("observe --method=files --key=carol --endpoint=north --root=ollama:hr")
    tally("check --endpoint=north --strict --base=ollama:smol ollama:hr")


def a_source_can_be_a_file_or_a_version() -> None:
    Path("tiny.gguf").write_bytes(gguf(3))
    tally("base register --key=alice --base=file --licence=MIT tiny.gguf")
    create("small", model=gguf(3))
    approve("small", "--prompts-for=file ollama:small")
    tally(f"check {WHERE} --base=tiny.gguf ollama:small")
    create("pair", model=gguf(4), draft=gguf(5))
    tally("register --key=alice scorer/pair --base=smol ollama:pair")
    create("fast", model=gguf(4), draft=gguf(5))
    approve("fast", "--prompts-for=scorer/pair ollama:fast")
    tally(f"check {WHERE} --base=ollama:pair ollama:fast")
    create("fast", model=gguf(5), draft=gguf(4))
    tally(f"check {WHERE} --base=ollama:pair ollama:fast", UNKNOWN)
    tally("register --key=alice scorer/x --prompts-for=scorer/pair ollama:fast", INVALID, "weight layers")


def a_stop_of_either_identity_wins(outage: str) -> None:
    for name, stop, status in (
        ("a", "revoke --key=bob --with=carol --cause=safety --version=scorer/a", REVOKED),
        ("b", f"withdraw --key=bob --approval {WHERE} --version=scorer/whole-b", NOT_APPROVED),
    ):
        create(name)
        approve(f"whole-{name}", f"--base=smol ollama:{name}", "--prompts-for=base/smol")
        approve(name, f"--prompts-for=smol ollama:{name}")
        spared = f"--version=scorer/{'whole-a' if name == 'a' else 'b'}"
        model = f"{ASK} {spared} ollama:{name}"
        tally(f"check {model} --save-roots=roots")
        with watch_ends(f"{model} {CACHE} --copy={name}", status), watch_ends(f"{WHERE} --roots=roots", status):
            tally(stop)
        tally(f"check {model} {CACHE} {outage}", None)
        tally(f"check {model} {FAIL_OPEN} {outage}", status)
        tally(f"check {ASK} {CACHE} ollama:{name}", status)
        tally(f"check {ASK} {CACHE} {outage} ollama:{name}", status)
        tally(f"check {WHERE} --roots=roots", status)
        tally(f"check {ASK} ollama:sales")
    with watch_ends(f"{ASK} ollama:hr", REVOKED):
        tally("revoke --key=bob --with=carol --cause=safety --version=scorer/hr")
    tally(f"check {ASK} ollama:sales")


def the_cached_proof_of_a_withdrawal_is_a_stop(outage: str) -> None:
    """The process may have ended after it stored that proof, and before it stored anything else."""
    create("e")
    approve("e", "--prompts-for=smol ollama:e")
    tally(f"check {ASK} {CACHE} ollama:e")
    shutil.copytree("cache", "interrupted")
    approve("whole-e", "--base=smol ollama:e")
    tally(f"withdraw --key=bob --approval {WHERE} --version=scorer/whole-e")
    tally(f"check {ASK} {CACHE} ollama:e", NOT_APPROVED)
    (slot,) = (path.name for path in Path("cache").glob(f"{root_of('e')}-*"))
    shutil.rmtree(f"interrupted/{slot}")
    shutil.copytree(f"cache/{slot}", f"interrupted/{slot}")
    fail_open = FAIL_OPEN.replace("=cache", "=interrupted")
    tally(f"check {ASK} {fail_open} {outage} ollama:e", NOT_APPROVED)


def root_of(name: str) -> str:
    return str(run("tally", "adapter", "root", "--json", f"ollama:{name}").json()["manifest_root"])


def the_registered_base_gives_the_other_identity(outage: str) -> None:
    create("c")
    create("tuned", system=b"You are c.", adapter=gguf(6))
    approve("whole-c", "--base=smol ollama:c")
    approve("tuned", "--base=smol ollama:tuned")
    approve("c", "--prompts-for=smol ollama:c")
    tally(f"check {WHERE} {CACHE} --out=c.status --save-roots=roots ollama:c")
    tally(f"check {WHERE} {CACHE} {outage} ollama:c", says="cached")
    tally(f"verify c.status {WHERE} ollama:c", says="other identity")
    with watch_ends(f"{WHERE} {CACHE} ollama:c", REVOKED):
        tally("revoke --key=bob --with=carol --cause=safety --version=scorer/c")
    for words in ("--roots=roots", "--base=base/smol ollama:c", f"{CACHE} ollama:c", f"{FAIL_OPEN} {outage} ollama:c"):
        tally(f"check {WHERE} {words}", REVOKED)
    tally(f"check {WHERE} ollama:tuned")  # the same prompts on other weights
    tally(f"check {WHERE} --cache=old --max-age=1h --root={root_of('c')}")
    tally(f"check {WHERE} --cache=old --max-age=1h {outage} ollama:c", TIMEOUT)
    shutil.rmtree(f"old/answers-{root_of('c')}")  # release 0.6.0 wrote none
    tally(f"exec {WHERE} --cache=old --max-age=1h {outage} --copy=c ollama:c -- true", says="cached")


def half_a_check_gives_no_cached_yes(outage: str) -> None:
    """The prompts of `a` are revoked, and the node fails before it says so."""
    whole = bytes.fromhex(root_of("a"))

    def respond(request: Message) -> Message:
        if decode(request.get(CHECK, b"")).get(Question.ROOT, whole) != whole:
            raise Silence
        return forward(os.environ["TALLY_CLUSTER"], request)

    line = f"check {ASK} --cache=half --max-age=1h ollama:a"
    check(run_through([respond], f"{line} --timeout=2").status == TIMEOUT, "half a check gave an answer")
    tally(f"{line} {outage}", TIMEOUT)


def a_stop_can_need_weight_digests() -> None:
    for name in ("d", "d-base", "d-twin"):
        create(name, model=gguf(7))
    tally("base register --key=alice --base=d --licence=MIT ollama:d-base")
    approve("d", "--prompts-for=d ollama:d")
    register_root("alice", "model/scorer/version/whole-d", "smol", root_of("d"))
    promote("whole-d")
    approve("d-twin", "--base=smol ollama:d-twin")
    tally(f"check {WHERE} --base=ollama:d-base ollama:d")
    tally(f"withdraw --key=bob --approval {WHERE} --version=scorer/d-twin")
    tally(f"check {WHERE} ollama:d", NOT_APPROVED, "not registered")
    tally(f"check {WHERE} --base=ollama:d-base ollama:d", NOT_APPROVED, "not registered")


def main() -> None:
    with sandbox(), socket.socket() as absent:
        os.environ["OLLAMA_MODELS"] = str(Path("store").absolute())
        absent.bind(("127.0.0.1", 0))
        outage = f"--cluster=tls+tcp://127.0.0.1:{absent.getsockname()[1]} --timeout=1"
        the_layers_are_recognised(outage)
        other_weights_are_refused()
        a_source_can_be_a_file_or_a_version()
        a_stop_of_either_identity_wins(outage)
        the_cached_proof_of_a_withdrawal_is_a_stop(outage)
        the_registered_base_gives_the_other_identity(outage)
        half_a_check_gives_no_cached_yes(outage)
        a_stop_can_need_weight_digests()


main()
