#!/usr/bin/env python3
"""Goal: in a folder of models, the approved files outlast restarts while their successor waits, but only with a yes.

Method: a server that lists the copy stands in for a real one. Gates end by SIGKILL, unless a test ends one itself.
"""

import hashlib
import json
import os
import shutil
import struct
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger, record, revoke
from runner.store_gate import gate, logs, serves, starts
from support import check, until

STORE = "--environment=live --store=store"


def gguf(seed: str) -> bytes:
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + struct.pack("<Q1sIQIQ", 1, b"w", 1, 8, 0, 0)
    return head.ljust(64, b"\0") + hashlib.shake_128(seed.encode()).digest(32)


def put(name: str, version: str) -> None:
    """Write a version beside the store, and replace a model of the store with it."""
    if not Path(version).exists():
        Path(version, "empty/inner").mkdir(parents=True)
        Path(version, "tools").mkdir()
        Path(version, "tools/run").write_text("#!/bin/sh\n")
        Path(version, "tools/run").chmod(0o755)
        Path(version, "model.gguf").write_bytes(gguf(version))
    shutil.copytree(version, f"store/{name}", dirs_exist_ok=True)


def contents(folder: str) -> dict[Path, tuple[bytes | bool, bool]]:
    return {
        path.relative_to(folder): (path.is_dir() or path.read_bytes(), os.access(path, os.X_OK))
        for path in Path(folder).rglob("*")
    }


def has(name: str, version: str) -> None:
    check(contents(f"copy/{name}") == contents(version), f"{name} does not have the files of {version}")


def blobs(version: str) -> list[Path]:
    return list(Path("copy/.tally").glob(f"*/sha256-{hashlib.sha256(gguf(version)).hexdigest()}"))


def the_earlier_version_outlasts_restarts() -> None:
    put("chat", "1")
    approve("1")
    for path in Path("one.gguf"), Path("store/one.gguf"):
        path.write_bytes(gguf("one"))
    approve("one.gguf")
    with gate(STORE) as process:
        serves("chat", "one.gguf")
        put("chat", "2")
        logs("chat: not replaced")
        process.terminate()
        process.wait(60)
    Path("store/one.gguf").write_bytes(gguf("half written")[:70])
    with gate(f"{STORE} --strict"):
        serves("chat", "one.gguf")
        has("chat", "1")
        check(Path("copy/one.gguf").read_bytes() == gguf("one"), "the single file is another")
        logs("not replaced", 2)
    Path("store/one.gguf").unlink()
    with gate(f"{STORE} --restart-on-add"):
        serves("chat")
        has("chat", "1")
        check(len(starts()) == 1, "the first server lacked the earlier version")
        record("approver", "quarantine assistant/1 --cause=safety")
        serves()
        record("approver", "release assistant/1 --with=keys/peer --report=server")
        serves("chat")
        approve("2")
        logs("chat: replaced")
        has("chat", "2")
        until(lambda: not blobs("1"), "the earlier files are deleted")


def the_earlier_version_needs_its_files_and_a_yes() -> None:
    names = ("revoked", "altered", "escaping")
    for name in names:
        put(name, name)
        approve(name)
    with gate(STORE):
        serves("chat", *names)
    for name in names:
        put(name, "unapproved")
    revoke("revoked")
    blobs("altered")[0].chmod(0o644)
    blobs("altered")[0].write_bytes(gguf("unapproved"))
    blobs("altered")[0].chmod(0o444)
    note = Path("copy/.tally/served", "sha256-" + hashlib.sha256(b"escaping").hexdigest())
    note.chmod(0o644)
    note.write_text(json.dumps(json.loads(note.read_text()) | {"folders": ["../../../../../outside"]}))
    with gate(STORE):
        serves("chat")
        logs("its earlier version is lost", 2)
        check(not Path("outside").exists(), "a note led out of the copy")
        until(lambda: not any(map(blobs, names)), "their files are deleted")


with ledger(1):
    the_earlier_version_outlasts_restarts()
    the_earlier_version_needs_its_files_and_a_yes()
