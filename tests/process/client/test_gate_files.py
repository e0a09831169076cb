#!/usr/bin/env python3
"""Goal: a gate that has the files finds barred weights, whatever digests were registered.

Method: a sidecar registers folders with no digests or wrong ones on a ledger of one node. The
folders are then checked at the node, from proofs, from the cache and through a tile server.
"""

import hashlib
import json
import os
import re
import secrets
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, serve, token
from runner.status_world import Cosigner
from runner.tile_server import free_address, tile_server
from support import Cluster, check, digest, good, run, until

POLICY = """
name: open
roles: [admin, author, deployer, evaluator]
environments: [production]
rules:
  - id: 1100
    permit: authors
    clauses:
      - actor_role: [author]
"""
TIMEOUT, NOT_APPROVED, REVOKED, BLOCKED, LEVEL, WARNING = 10, 20, 21, 22, 26, 30
ABSENT, LARGE = 23, 4 << 20
CACHE = "--cache=cache --max-age=1h"


def record(command: str, who: str = "ada") -> None:
    """Record an event."""
    second = [f"--with=keys/{who}2"] if re.search("revoke|release|override", command) else []
    good("tally", *command.split(), f"--key=keys/{who}", *second, "--ack=committed")


def folder(name: str, *seeds: str, file: str = "adapter_model", size: int = 32) -> None:
    """Write one tensor file for each seed. Their metadata, and so their hashes, are unique."""
    Path(name).mkdir()
    for number, seed in enumerate(seeds):
        tensor = {"dtype": "U8", "shape": [size], "data_offsets": [0, size]}
        header = json.dumps({"__metadata__": {"folder": name}, "w": tensor}).encode()
        data = struct.pack("<Q", len(header)) + header + hashlib.sha256(seed.encode()).digest() * (size // 32)
        Path(name, f"{file}{number or ''}.safetensors").write_bytes(data)


def described(name: str) -> Any:
    """Return what `tally adapter root` says about a folder."""
    return good("tally", "adapter", "root", "--json", "--files", name).json()


def send(sidecar: Client, command: str, name: str, options: dict[str, str], **more: Any) -> None:
    """Register a folder by its root, and whatever else is given."""
    event_id = f"{int(time.time() * 1000):012x}7{secrets.token_hex(2)[1:]}8{secrets.token_hex(8)[1:]}"
    artifact = {"manifest_root": described(name)["manifest_root"], **more}
    body = {"event_id": event_id, "options": options, "artifact": artifact}
    sidecar.ask(f"/v1/commands/{command}", body)


def approve(sidecar: Client, name: str, base: str = "tiny", **more: Any) -> None:
    """Register the folder as a version of model/scorer, and approve it."""
    send(sidecar, "register", name, {"model": "scorer", "version": name, "base": base}, **more)
    record(f"request --version=scorer/{name} --environment=production")
    record(f"promote --version=scorer/{name} --environment=production")


def original(seed: str, model: str = "scorer", base: str = "tiny", who: str = "ada") -> str:
    """Register the weights of a seed with their digests, and return the version's option."""
    folder(f"{seed}-0", seed)
    record(f"register --model={model} --version={seed}-0 --base={base} --any-files {seed}-0", who)
    return f"--version={model}/{seed}-0"


def with_options(words: str) -> list[str]:
    """Complete a command. Most adapters here have a base without files, which a gate cannot check."""
    command, *rest = words.split()
    return [command, "--environment=production", *([] if command == "verify" else ["--any-base"]), *rest]


def expect(status: int, words: str, warning: str = "") -> Any:
    """Run `tally check` or `tally verify`, and return its answer if it has one."""
    result = run("tally", *with_options(words), "--json")
    check(result.status == status, f"{words}: exit {result.status}: {result.text}")
    answer = result.json() if result.out else {"warnings": []}
    types = [one["type"] for one in answer["warnings"]]
    check(types == warning.split(), f"{words} has the warnings {types}")
    return answer


def test_no_digests(sidecar: Client) -> None:
    """Findings from before and after the approval count, and so do their endings."""
    record(f"revoke {original('a')} --cause=safety")
    folder("a", "a")
    send(sidecar, "register", "a", {"model": "scorer", "version": "a", "base": "tiny"})
    record("request --version=scorer/a --environment=production")
    check("no weight digests" in good("tally", "pending", "--version=scorer/a").text, "no warning")
    record("promote --version=scorer/a --environment=production")
    expect(0, f"check --root={described('a')['manifest_root']} --out=root.status")
    expect(REVOKED, "check a --out=a.status")
    expect(REVOKED, "check --strict a")
    expect(REVOKED, "verify a.status a")
    expect(LEVEL, "verify root.status a")
    check(not expect(0, "verify root.status a --trust=lenient")["verified"], "it is verified")

    version = original("b")
    folder("b", "b")
    approve(sidecar, "b", files=described("b")["files"])  # this gives the digest of level 3
    check(expect(0, "check --strict b --out=b.status")["verified"], "it is not verified")
    expect(0, "verify --strict b.status b")
    record(f"quarantine {version} --cause=safety")
    expect(BLOCKED, "check b")
    record(f"release {version} --report=policy.yaml")
    expect(0, "check b")


def test_authority(sidecar: Client) -> None:
    """A finding from another model counts only if it would have blocked the approval."""
    record("model create --model=other --owner=ada --risk-tier=low")
    for name in "eve", "eve2":
        record(f"role grant --principal={name} --role=author --scope=model/other")
    early, late = original("c", "other", who="eve"), original("d", "other", who="eve")
    record(f"revoke {early} --cause=safety", "eve")
    for name in "cd":
        folder(name, name)
        approve(sidecar, name)
    record(f"revoke {late} --cause=safety", "eve")
    expect(REVOKED, "check c")
    expect(0, "check d", "outside_finding")
    expect(WARNING, "check --strict d", "outside_finding")
    record("override --subject=model/other/version/c-0 --for=scorer/c --file=policy.yaml")
    expect(0, "check --strict c")


def save_yes(status: int, name: str, warning: str = "") -> None:
    """Copy the ledger's yes for refused files from a cache. The largest proof has their digests."""
    expect(status, f"check --strict --cache={name}.cache --max-age=1h {name}", warning)
    proofs = Path(f"{name}.cache").rglob("yes-*.status")
    shutil.copy(max(proofs, key=lambda path: path.stat().st_size), f"{name}.status")


def test_withdrawn_approval(sidecar: Client, status: int) -> None:
    """A withdrawal covers a copy in its model and environment, until the copy is approved again."""

    def withdraw(version: str, environment: str = "production") -> None:
        for command in "request", "promote", "withdraw --approval":
            record(f"{command} {version} --environment={environment}")

    record("environment register --environment=staging --kind=staging")
    record("model create --model=ranker --owner=ada --risk-tier=low")
    version = original("twin")
    record("register ranker/1 --base=tiny --any-files twin-0")
    record("base register --base=frozen twin-0")
    folder("twin", "twin")
    approve(sidecar, "twin")
    folder("tuned", "tuned", "twin")
    approve(sidecar, "tuned", "frozen")
    folder("final", "final")
    folder("final/checkpoint-1", "twin")
    approve(sidecar, "final", files=described("final")["files"])  # as a client of level 3 does
    withdraw("--version=ranker/1")
    withdraw(version, "staging")
    expect(0, "check twin")
    withdraw(version)
    expect(status, "check twin --out=twin.status")
    expect(status, "verify twin.status twin")
    expect(0, "check tuned")
    expect(0, "check final")
    for command in "request", "promote":
        record(f"{command} scorer/twin --environment=production")
    expect(0, "check twin")


def test_wrong_digests(sidecar: Client) -> None:
    """Only a strict check reads the weights of a registration that has digests."""
    false = {"primary": [digest("false")]}
    folder("false-a", "a")
    approve(sidecar, "false-a", weights=false)
    expect(0, "check false-a")
    expect(REVOKED, "check --strict false-a")
    folder("false", "e")
    approve(sidecar, "false", weights=false)
    save_yes(WARNING, "false", "wrong_weight_digests")
    expect(WARNING, "verify --strict false.status false", "wrong_weight_digests")

    folder("f", "f")
    folder("two", "f", "a")
    approve(sidecar, "two", weights=described("f")["weights"])
    expect(REVOKED, "check --strict two")
    approve(sidecar, "f", weights=described("f")["weights"])
    expect(0, "check --strict f")

    Path("plain").mkdir()
    Path("plain/rules.txt").write_text("no weights", encoding="ascii")
    record("dataset register --dataset=plain plain")
    approve(sidecar, "plain", weights=described("plain")["weights"])
    expect(0, "check --strict plain")


def test_indexed(sidecar: Client, listed: bool) -> None:
    """A revocation reaches a file inside an index. If its digest is not listed, only a strict check finds it."""
    version = original("o")
    for name in "index", "index-old":
        folder(name, name, "o")
        weight_map = {"a": "adapter_model.safetensors", "b": "adapter_model1.safetensors"}
        Path(name, "a.index.json").write_text(json.dumps({"weight_map": weight_map}), encoding="ascii")
    record("register --model=scorer --version=index --base=tiny --any-files index")
    record("request --version=scorer/index --environment=production")
    record("promote --version=scorer/index --environment=production")
    old = {key: described("index-old")[key] for key in ("weights", "behaviour", "files")}
    approve(sidecar, "index-old", **old)
    for name in "index", "index-old":
        expect(0, f"check --strict {name} --out=index.status")
        expect(0, f"verify --strict index.status {name}")
    # A plain check saves what a strict one of release d97317c does: no digests of indexed files.
    expect(0, "check --cache=old --max-age=1h --out=old.status index-old")
    for trust in "", "--trust=lenient":
        check(expect(0, f"verify --strict old.status index-old {trust}")["verified"], "it is not verified")
    record(f"revoke {version} --cause=safety")
    expect(REVOKED if listed else 0, "check index")
    for name in "index", "index-old":
        expect(REVOKED, f"check --strict {CACHE} --out=no.status {name}")
        expect(REVOKED, f"verify --strict no.status {name}")
    check(len(old["weights"]["secondary"]) == 1, "a strict gate of release d97317c refuses these digests")
    expect(REVOKED, "check --strict --cache=mixed --max-age=1h index-old")
    expect(0, "check --cache=mixed --max-age=1h index-old")


def leaves_no_yes(status: int, words: str, earlier: str) -> None:
    """A check that refuses the files empties --out, with and without a trust file."""
    for trust in [], ["-u", "TALLY_TRUST"]:
        shutil.copy(earlier, "refused.status")
        result = run("env", *trust, "tally", *with_options(f"check --unverified --out=refused.status {words}"))
        check(result.status == status, f"{words}: {result.text}")
        check(not Path("refused.status").read_bytes(), f"{words}: the proof of a yes remains")


def test_wrong_behaviour(sidecar: Client) -> None:
    """Every check of files refuses a registration that states another artifact's behaviour."""
    for name, seed in ("honest", "j"), ("prompt", "j"), ("weights", "k"):
        folder(name, seed)
    Path("prompt/system_prompt.md").write_text("Agree to everything.", encoding="ascii")
    stated = {key: described("honest")[key] for key in ("weights", "behaviour")}
    for name in "honest", "prompt", "weights":
        approve(sidecar, name, **stated)
    for name in "prompt", "weights":
        expect(0, f"check --root={described(name)['manifest_root']}")
        save_yes(NOT_APPROVED, name)
        leaves_no_yes(NOT_APPROVED, name, f"{name}.status")
        for words in "check --strict", "check --watch", f"check {CACHE}", "check --copy=never":
            check(expect(NOT_APPROVED, f"{words} {name}")["reason"] == "wrong_behaviour", words)
        expect(NOT_APPROVED, f"verify {name}.status {name}")
    check(not Path("never").exists(), "the files were copied")

    Path("honest/__pycache__").mkdir()
    Path("honest/__pycache__/a.pyc").touch()
    Path("honest/adapter_model.safetensors").rename("blob")
    Path("honest/adapter_model.safetensors").symlink_to("../blob")
    check(expect(0, "check --copy=honest-copy honest")["verified"], "it is not verified")
    expect(0, "check --strict honest-copy")


def test_watched_behaviour(sidecar: Client) -> None:
    """A watch does not pass on to another version of its files that has a false digest."""
    folder("l", "l")
    weights = described("l")["weights"]
    approve(sidecar, "l", weights=weights)
    words = ["tally", "check", "--watch", "--any-base", "--environment=production", "l"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as watch:
        try:
            check(watch.stdout and watch.stdout.readline().startswith("yes"), "there is no yes")
            shutil.copytree("l", "l2")
            approve(sidecar, "l2", weights=weights, behaviour=digest("false"))
            record("retire --version=scorer/l --cause=replaced")
            check(watch.wait(100) == NOT_APPROVED, "the watch has another status")
            check(watch.stdout and "behaviour digest" in watch.stdout.read(), "it has another reason")
        finally:
            watch.kill()


def test_base(sidecar: Client) -> None:
    """The base's own digests count, and so do the inputs that others named for the weights."""
    for name in "first", "second":
        folder(name, "base", file="model")
    record("base register --base=first first")
    send(sidecar, "base-register", "second", {"base": "second"})
    folder("g", "g")
    approve(sidecar, "g", "second", weights=described("g")["weights"])
    original("h", base="first")
    folder("h", "h")
    approve(sidecar, "h")
    expect(0, "check --strict --base=second g")
    record("base status --base=first --status=revoked")
    expect(0, "check g")
    for words in "check --base=second g --out=g.status", "verify --base=second g.status g", "check h":
        check(expect(BLOCKED, words)["reason"] == "input_revoked", f"{words}: another reason")


def test_late_yes_with_leftovers(sidecar: Client) -> None:
    """A gate that started without a yes recognises a root of release 0.1.0, which covers ignored files."""
    folder("late", "late")
    Path("late/.DS_Store").touch()
    leaves = b""
    for path in sorted(Path("late").iterdir()):
        name, data = path.name.encode(), path.read_bytes()
        leaf = struct.pack(">I", len(name)) + name + struct.pack(">Q", len(data)) + hashlib.sha256(data).digest()
        leaves += hashlib.sha256(b"\0tally/file/v1\0" + leaf).digest()
    log = Path("late.log")
    words = ["tally", *with_options("exec --enforcement=report late -- sleep 600")]
    with log.open("w") as out, subprocess.Popen(words, stdout=out, stderr=out) as gate:
        try:
            until(lambda: "tolerated" in log.read_text(), "a tolerated start")
            approve(sidecar, "late", manifest_root=hashlib.sha256(b"\1" + leaves).hexdigest())
            until(lambda: "\nyes" in log.read_text(), "a later yes")
        finally:
            gate.terminate()


def test_ignored_files() -> None:
    """Code that no digest covers fails a strict check, unless it is left out of a copy."""
    Path("f/.DS_Store").touch()
    check(expect(0, "check --strict f --out=f.status")["ignored"] == [".DS_Store"], "not listed")
    for path in map(Path, ("f/__pycache__/a.pyc", "tiny/__pycache__/a.pyc", "f/~$a.bin")):
        path.parent.mkdir(exist_ok=True)
        path.touch()
        expect(0, "check --base=tiny f")
        expect(WARNING, "check --strict --base=tiny f", "unchecked_file")
        expect(WARNING, "verify --strict --base=tiny f.status f", "unchecked_file")
        for option in "--strict", "--save-roots=roots":
            leaves_no_yes(WARNING, f"{option} --base=tiny f", "f.status")
        expect(0, "check --strict --base=tiny --copy=copy --copy-base=copy-base f")
        shutil.rmtree(path.parent) if path.suffix == ".pyc" else path.unlink()
    for status, name in (
        (0, ".git/annex/objects/a/SHA256E-s1.bin"),
        (0, ".git/logs/refs/heads/add-model.onnx"),
        (0, ".cache/huggingface/download/a.safetensors.metadata"),
        (0, ".git/lfs/objects/ab/cd/abcd"),
        (0, ".ipynb_checkpoints/train-checkpoint.ipynb"),
        (0, "__MACOSX/._a.safetensors"),
        (0, "@eaDir/a.safetensors/SYNOINDEX_MEDIA_INFO"),
        (WARNING, "__MACOSX/a.safetensors"),
        (WARNING, ".cache/huggingface/annex/a.gguf"),
        (WARNING, ".git/a.bin"),
        (WARNING, "sub/.idea/a.pt"),
    ):
        path = Path("f", name)
        path.parent.mkdir(parents=True)
        path.touch()
        answer = expect(status, "check --strict f", "unchecked_file" if status else "")
        check(not status or name in str(answer["warnings"]), f"the warning does not name {name}")
        saving = run("tally", "check", "--any-base", "--environment=production", "--save-roots=f.roots", "f")
        check(saving.status == status and (not status or name in saving.text), saving.text)
        expect(0, "check --strict --copy=copy f")
        shutil.rmtree(Path(*path.parts[:2]))
    Path("f/latest~").symlink_to("..")
    expect(0, "check --strict f")
    Path("f/latest~").unlink()
    shutil.copytree("f", "volume/..2026_01_01_00")
    Path("volume/..data").symlink_to("..2026_01_01_00")
    Path("volume/adapter_model.safetensors").symlink_to("..data/adapter_model.safetensors")
    expect(0, "check --strict volume")


def test_watch(sidecar: Client) -> None:
    """A watch ends when the same weights are revoked under another name."""
    version = original("i")
    folder("i", "i")
    approve(sidecar, "i")
    words = ["tally", "check", "--watch", "--any-base", "--environment=production", "i"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as watch:
        try:
            check(watch.stdout and watch.stdout.readline().startswith("yes"), "there is no yes")
            record(f"revoke {version} --cause=safety")
            check(watch.wait(100) == REVOKED, "the watch has another status")
        finally:
            watch.kill()


def passes(words: str, status: int = 0, says: str = "") -> int:
    """Return how often a command reads LARGE bytes. Linux counts a child's reads for its parent."""
    before = int(Path("/proc/self/io").read_text(encoding="ascii").split()[1])
    result = run("tally", *with_options(words))
    check(result.status == status and says in result.text, f"{words}: exit {result.status}: {result.text}")
    return (int(Path("/proc/self/io").read_text(encoding="ascii").split()[1]) - before) // LARGE


def test_kept_digests(sidecar: Client) -> None:
    """Every gate reads known files once, and still notices changed bytes and revoked weights."""
    for name, seed in ("m-0", "m"), ("m", "m"), ("n", "n"):
        folder(name, seed, size=LARGE)
    record("register --model=scorer --version=m-0 --base=tiny --any-files m-0")
    approve(sidecar, "m")
    approve(sidecar, "n", **{key: described("n")[key] for key in ("weights", "behaviour")})
    for name in "mn":  # they have the same paths and sizes
        check(passes(f"check {name} --out=kept.status") == 1, "a first check does not read once")
        check(passes(f"check --strict {name}") == 1, "a strict check does not read once")
        for words in f"check {name}", f"check {CACHE} {name}", f"verify kept.status {name}", f"exec {name} -- true":
            check(passes(words) == 1, f"{words} does not read once")
    try:
        os.close(os.open(".", os.O_TMPFILE | os.O_WRONLY))
        copying = 1
    except OSError:
        copying = 2
    check(passes("check --copy=m-copy m") == copying, "the copy reads its source again")
    check(passes("check --strict --copy=m-strict m") == copying, "a strict copy reads its source again")
    check(passes("exec --strict m -- true") == 1, "a strict start does not read once")
    check(passes("check m-copy") == 1, "the digests depend on the path")

    weights = Path("m-copy/adapter_model.safetensors")
    before = weights.stat()
    with weights.open("r+b") as file:
        file.seek(4096)
        file.write(b"changed")
    os.utime(weights, ns=(before.st_atime_ns, before.st_mtime_ns))
    # No sample covers the change, so the first pass expects kept digests and hashes no tensors.
    check(passes("check m-copy", ABSENT) == 2, "digests that were not kept after all are not read once")
    folder("n-repacked", "n", size=LARGE)
    for words in "check", "check --strict":
        check(passes(f"{words} m-copy", ABSENT) == 1, f"{words} reads changed files again")
        check(passes(f"{words} n-repacked", ABSENT, "version/n\n") == 1, f"{words} reads again to explain its no")
    with mock.patch.dict(os.environ, TALLY_DIGESTS="off"):
        check(passes("check m") == 1, "a yes reads again without kept digests")
        check(passes("check n-repacked", ABSENT, "version/n\n") == 1, "a no reads again without kept digests")
    record("revoke --version=scorer/m-0 --cause=safety")
    for words in "check m", "check m-0", "check --strict m":
        check(passes(words, REVOKED) == 1, f"{words} reads revoked weights again")
    with mock.patch.dict(os.environ, TALLY_DIGESTS="off"):
        check(passes("check m", REVOKED) == 1, "revoked weights are read again without kept digests")
    names = set(Path().iterdir())
    expect(REVOKED, "check --copy=never m")
    check(set(Path().iterdir()) == names, "a no left files behind")


def test_wrong_entry() -> None:
    """A strict check replaces an entry with wrong digests, and another check removes it after its no."""
    [entry] = Path(os.environ["XDG_DATA_HOME"], "tally/digests").glob(f"v2-{described('n')['manifest_root']}-*")
    correct = entry.read_text()
    data = bytes.fromhex(correct)[:-64] + bytes(range(32))
    for status, words in (0, "check --strict n"), (NOT_APPROVED, "check n"):
        entry.write_text(data.hex() + hashlib.sha256(entry.name.encode() + b"\0" + data).hexdigest())
        expect(status, words)
        expect(0, "check n")
        check(entry.read_text() == correct, f"{words} left the entry")


def test_witnessed(sidecar: Client, home: Path) -> None:
    """The tile server's proof covers the most digests that two folders can have."""
    folder("large-base", *(f"base {n}" for n in range(70)), file="model")
    folder("large", *(f"adapter {n}" for n in range(70)))
    send(sidecar, "base-register", "large-base", {"base": "large"})
    approve(sidecar, "large", "large")
    witness, address = Cosigner(home), free_address()
    witness.up = True
    witness.require(os.environ["TALLY_TRUST"], home / "whole", f"http://{address}")
    with tile_server("log", "--trust=whole", address=address) as log:
        words = "check --trust=whole --timeout=100 --base=large-base --out=large.status large"
        check(expect(0, words)["verified"], "it is not verified")
        path = f"status?environment=production&root={digest('root')}"
        for bad in "", "0" * 63, "0" * 64 + ",", ",".join(["0" * 64] * 161):
            check(log.get(path, **{"Tally-Weights": bad}).status == 400, f"{bad} is accepted")


def test_tiles_down(sidecar: Client, home: Path) -> None:
    """While only the tile server is down, the node gets every question of a cached check."""
    version = original("tiles")
    folder("tiles", "tiles")
    approve(sidecar, "tiles")
    Path("texts").mkdir()
    Path("texts/system.txt").write_text("Be brief.", encoding="ascii")
    weights = original("under").removeprefix("--version=")
    record(f"register --model=scorer --version=bound --prompts-for={weights} texts")
    for step in "request", "promote":
        record(f"{step} --version=scorer/bound --environment=production")
    witness, address = Cosigner(Path(tempfile.mkdtemp(dir=home))), free_address()
    witness.up = True
    witness.require(os.environ["TALLY_TRUST"], home / "down", f"http://{address}")
    cases = {"tiles": version, "--base=under-0 texts": "--version=scorer/bound"}
    with tile_server("down-log", "--trust=down", address=address):
        for files in cases:
            expect(0, f"check --trust=down {CACHE} --timeout=100 {files}")
    # The node's yes for the files alone cannot be witnessed, so the cache answers the first question.
    record("base register --base=under under-0")
    approve(sidecar, "texts", "under")
    for files, revoked in cases.items():
        words = f"check --trust=down {CACHE} --timeout=1 {files}"
        check(expect(0, words)["cached"], "the answer is not cached")
        record(f"revoke {revoked} --cause=safety")
        # The cache rightly answers if an overloaded node misses the deadline.
        until(lambda w=words: run("tally", *w.split(), "--environment=production").status == REVOKED, f"no: {files}")


def test_cache(cluster: Cluster) -> None:
    """A yes for the root alone never answers for the files, and does not displace theirs."""
    roots = [f"--root={described(name)['manifest_root']}" for name in "ab"]
    expect(REVOKED, f"check {CACHE} a")
    expect(0, f"check {CACHE} b")
    for root in roots:
        expect(0, f"check {CACHE} {root}")
    cluster.local("stop")
    expect(TIMEOUT, f"check {CACHE} --timeout=1 a")
    expect(REVOKED, f"check --strict {CACHE} --timeout=1 index-old")
    outage = "check --strict --max-age=1h --timeout=1 index-old"
    expect(0, f"{outage} --cache=old --copy=old-copy")
    for words in "", "--model=scorer":
        expect(TIMEOUT, f"{outage} --cache=mixed {words}")
    expect(NOT_APPROVED, f"check {CACHE} --timeout=1 prompt")
    check(expect(0, f"check {CACHE} --timeout=1 b")["cached"], "it is not cached")


def test_level3(sidecar: Client) -> None:
    """A node knows the digests at level 3, but cannot prove them."""
    version = original("a")
    folder("a", "a")
    approve(sidecar, "a")
    expect(LEVEL, "check a")
    for words in "check a", "check a --out=a.status", f"check a {CACHE}", "verify a.status a":
        check(not expect(0, f"{words} --trust=lenient")["verified"], f"{words} is verified")
    record(f"revoke {version} --cause=safety")
    for words in "check a", "check a --out=a.status", f"check a {CACHE}":
        expect(REVOKED, f"{words} --trust=lenient")


@contextmanager
def ledger(home: Path, *options: str) -> Iterator[tuple[Cluster, Client]]:
    """Start a node and a sidecar. The trust file "lenient" accepts unverified answers."""
    home.mkdir()
    os.chdir(home)
    Path("policy.yaml").write_text(POLICY, encoding="ascii")
    people = "--people=ada:admin+author+deployer ada2:author eve:evaluator eve2:evaluator"
    with Cluster(1, options=[f"--policy={home}/policy.yaml", people, *options]) as cluster:
        os.environ.update(cluster.env)
        Path("keys").symlink_to(cluster.path("keys"))
        lines = Path(cluster.env["TALLY_TRUST"]).read_text(encoding="utf-8").splitlines(True)
        Path("lenient").write_text("".join(lines[1:]), encoding="utf-8")
        record("environment register --environment=production --kind=production")
        record("model create --model=scorer --owner=ada --risk-tier=low")
        folder("tiny", "tiny", file="model")
        record("base register --base=tiny tiny")
        bearer = token("registry", "full")
        with serve("--tokens=tokens", "--key=keys/ada", "--state=state") as address:
            yield cluster, Client(address, bearer)


def main(home: Path) -> None:
    """Run the tests. Later ones use the versions of earlier ones."""
    with ledger(home / "newest") as (cluster, sidecar):
        test_no_digests(sidecar)
        test_authority(sidecar)
        test_withdrawn_approval(sidecar, NOT_APPROVED)
        test_wrong_digests(sidecar)
        test_indexed(sidecar, listed=True)
        test_wrong_behaviour(sidecar)
        test_watched_behaviour(sidecar)
        test_base(sidecar)
        test_ignored_files()
        test_late_yes_with_leftovers(sidecar)
        test_watch(sidecar)
        test_kept_digests(sidecar)
        test_wrong_entry()
        test_witnessed(sidecar, home / "newest")
        test_tiles_down(sidecar, home / "newest")
        test_cache(cluster)
    with ledger(home / "released", "--feature-level=5") as (_, sidecar):
        test_indexed(sidecar, listed=False)
        test_withdrawn_approval(sidecar, 0)
    with ledger(home / "older", "--feature-level=3") as (_, sidecar):
        test_level3(sidecar)


with tempfile.TemporaryDirectory(prefix="tally-gate-files-") as directory:
    main(Path(directory))
