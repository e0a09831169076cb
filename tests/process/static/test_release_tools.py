#!/usr/bin/env python3
"""Goal: the SBOM follows the real links and rejects unknown code, and a comparison of releases misses no difference.

Method: the tools get small folders with this build's programs. tests/release/run checks a whole release.
"""

import json
import os
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, SOURCE, check, good, run

OPTIONS = ["--version=1", "--commit=abc", "--time=2026-01-01T00:00:00Z", f"--build={Path(BIN).parent}"]
SBOM = [f"{SOURCE}/tools/dev/sbom.py", *OPTIONS]


def check_libraries() -> None:
    """The programs are stripped and renamed, and one is in an archive."""
    Path("release").mkdir()
    good("strip", "-o", "release/client", f"{BIN}/tally")
    good("strip", "-o", "node", f"{BIN}/tallyd")
    Path("release/tally-verify.html").write_text("A page of the manual has the name of the verifier.")
    good("tar", "-czf", "release/node.tgz", "node")
    sbom = json.loads(good(*SBOM, "release", timeout=600).out)
    libraries = [item for item in sbom["components"] if item["type"] == "library"]
    names = {item["bom-ref"]: f"{item['properties'][0]['value']} {item['name']}" for item in libraries}
    uses = {item["ref"]: set(map(names.get, item["dependsOn"])) for item in sbom["dependencies"]}
    client, node = uses["client"], uses["node.tgz/node"]
    only_client = {"embedded libssl-dev", "embedded markdown-it", "embedded linkify-it", "embedded node-tweetnacl"}
    check(only_client | {"loaded libcurl.so.4", "shared libc.so.6"} <= client, f"tally has {client}")
    check("shared libssl.so.3" in node and not only_client & node, f"tallyd has {node}")
    check(any("llhttp" in name for name in client & node), "llhttp is missing")
    check(uses["node.tgz"] == node, "an archive lacks the libraries of its member")


def check_unknown_code() -> None:
    files = {"program": Path("/bin/true").read_bytes(), "module": b"\0asm", "a.js": b"f()", "a.html": b"AGFzbQEA"}
    for name, code in files.items():
        Path(name).mkdir()
        Path(name, name).write_bytes(code)
        result = run(*SBOM, name, timeout=600)
        check(result.status == 1 and f"code in {name};" in result.err, f"{name}: {result.err}")


def check_comparison() -> None:
    Path("first").mkdir()
    for name in ("package", "SHA256SUMS", "build-packages.txt"):
        Path("first", name).write_text("same\n")
    for name, status in {"package": 1, "extra": 1, "SHA256SUMS": 1, "SHA256SUMS.asc": 0}.items():
        second = shutil.copytree("first", f"other {name}")
        Path(second, name).write_text("different\n")
        result = run(f"{SOURCE}/cluster/reproduce", "first", second)
        check(result.status == status, f"another {name} gives the status {result.status}")


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    check_libraries()
    check_unknown_code()
    check_comparison()
