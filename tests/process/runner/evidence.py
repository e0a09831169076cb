"""A sandbox with approved versions, for the tests of what an auditor is given."""

import contextlib
import json
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from review_diff import safetensors, tally
from support import SOURCE, run

sys.path.append(SOURCE + "/tests/conformance/verifiers")
from generator.case import read_folder, write
from generator.packs import zipped

TRUST = "ledger.trust"
MARKUP = "<img src=x onerror=alert(1)>"


def record(line: str, *more: str) -> None:
    tally(line, "--key=alice", *more)


@contextlib.contextmanager
def ledger() -> Iterator[None]:
    """Run a ledger that permits everything and has the model m, and copy its trust file and two keys to this folder."""
    with tempfile.TemporaryDirectory(prefix="tally-evidence-") as home:
        facts = json.loads(tally(f"sandbox start --json --dir={home}/s"))
        variables = {
            "TALLY_CLUSTER": facts["cluster"],
            "TALLY_TRUST": facts["trust"],
            "TALLY_CA": facts["trust"],
            "TALLY_DOCUMENTS": f"{home}/s/documents",
        }
        os.environ.update(variables)
        try:
            shutil.copy(facts["trust"], TRUST)
            for person in "alice", "bob":
                shutil.copy(f"{home}/s/{person}", person)
            Path("open.yaml").write_text("name: open\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n")
            record("policy publish --with=bob --policy=open --file=open.yaml")
            record("model create --model=m --owner=alice --risk-tier=low")
            yield
        finally:
            tally(f"sandbox stop --dir={home}/s")
            for name in variables:
                del os.environ[name]


def release(version: str, options: str) -> None:
    """Register a version of the model m, and approve it for production."""
    record(f"register --model=m --version={version} {options}")
    record(f"request --version=m/{version} --environment=production")
    record(f"promote --version=m/{version} --environment=production")


def archive(pack: str) -> None:
    """Write a pack's zip file beside it."""
    Path(pack + ".zip").write_bytes(zipped(read_folder(Path(pack))))


def write_evidence() -> None:
    """Fill the current folder with models, packs, status proofs and a receipt.

    Version 2 replaces version 1, and the application `app` consists of prompts for it. The version `twin` has the
    files of version 2, and version 3 is revoked. The folder `other` is not registered."""
    for number, name in enumerate(["other", "v1", "v2", "v3"]):
        write(Path(name), {"model.safetensors": safetensors({"w": ("F32", [2, 2], number)})})
    write(Path("prompts"), {"system.txt": MARKUP.encode()})
    with ledger():
        for version in "1", "2", "3":
            release(version, f"--base=tiny-llama --kind=full v{version}")
            if version == "2":
                release("app", "--prompts-for=m/2 prompts")
                for name in "2", "app":
                    tally(f"report pack --version=m/{name} --out=pack-{name}")
                tally("check --environment=production --out=yes.status v2")
        record("revoke --with=bob --version=m/3 --cause=safety --out=revocation.tlog-proof")
        tally("report pack --version=m/3 --out=pack-3")
        tally("report pack --environment=production --out=pack-production")
        run("tally", "check", "--environment=production", "--out=no.status", "v3")
        release("twin", "--base=tiny-llama --kind=full v2")
        tally("check --environment=production --version=m/twin --out=twin.status v2")
    for pack in "pack-2", "pack-app", "pack-3", "pack-production":
        archive(pack)
