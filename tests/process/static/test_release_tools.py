#!/usr/bin/env python3
"""Goal: the SBOM follows the real links and rejects unknown code, and a comparison of releases misses no difference.

Method: the tools get small folders with this build's programs. tests/release/run checks a whole release.
"""

import json
import os
import platform
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, SOURCE, check, good, run

sys.dont_write_bytecode = True
sys.path.insert(0, f"{SOURCE}/tools/dev")
from libraries import Library, debian_library
from licences import GLIBC_GRANT, licence_fields

OPTIONS = ["--version=1", "--commit=abc", "--time=2026-01-01T00:00:00Z", f"--build={Path(BIN).parent}"]
SBOM = [f"{SOURCE}/tools/dev/sbom.py", *OPTIONS]


def check_libraries() -> None:
    """The programs are stripped and renamed, and one is in an archive."""
    Path("release").mkdir()
    good("strip", "-o", "release/client", f"{BIN}/tally")
    good("strip", "-o", "node", f"{BIN}/tallyd")
    Path("release/tally-verify.html").write_text("A page of the manual has the name of the verifier.")
    good("tar", "-czf", "release/node.tgz", "node")
    good("tar", "-cf", "release/sources.tar", "-C", "/bin", "true")  # its code would be an error in another archive
    sbom = json.loads(good(*SBOM, "release", timeout=600).out)
    libraries = [item for item in sbom["components"] if item["type"] == "library"]
    names = {item["bom-ref"]: f"{item['properties'][0]['value']} {item['name']}" for item in libraries}
    uses = {item["ref"]: set(map(names.get, item["dependsOn"])) for item in sbom["dependencies"]}
    client, node = uses["client"], uses["node.tgz/node"]
    only_client = {"embedded libssl-dev", "embedded markdown-it", "embedded linkify-it", "embedded node-tweetnacl"}
    check(only_client | {"loaded libgit2.so.1.9", "shared libc.so.6"} <= client, f"tally has {client}")
    check(len(client & {"embedded curl", "shared libcurl.so.4"}) == 1, f"tally has {client}")
    check("shared libssl.so.3" in node and not only_client & node, f"tallyd has {node}")
    check(any("llhttp" in name for name in client & node), "llhttp is missing")
    check(uses["node.tgz"] == node, "an archive lacks the libraries of its member")

    systems = [item["name"] for item in sbom["components"] if item["type"] == "operating-system"]
    check(systems == [platform.freedesktop_os_release()["ID"]], f"the systems are {systems}")
    with_openssl = {item["ref"] for item in sbom["dependencies"] if "=openssl" in str(item["dependsOn"])}
    check(with_openssl == {"client"}, f"the documented search for OpenSSL finds {with_openssl}")
    by_name = {item["name"]: item for item in libraries}
    zlib = {item["name"]: item["value"] for item in by_name["zlib1g-dev"]["properties"]}
    check(zlib["aquasecurity:trivy:SrcName"] == "zlib", f"zlib has the properties {zlib}")
    check(zlib["aquasecurity:trivy:SrcVersion"].startswith("1:"), f"zlib's version lacks its epoch: {zlib}")
    for name, licence in {"zlib1g-dev": "Zlib", "markdown-it": "MIT"}.items():
        check(by_name[name]["licenses"] == [{"license": {"id": licence}}], f"{name} is {by_name[name]}")
        check(by_name[name]["supplier"]["name"].lower() == systems[0], f"{name} is {by_name[name]}")


def check_source_versions() -> None:
    for version, upstream in {"1:2-3": "a", "1:2-3+b1": "a%401:2-3"}.items():
        purl = debian_library("liba-dev", version, "amd64", "a", "1:2-3", Path("copyright")).purl
        check(purl.endswith(f"&upstream={upstream}"), f"the version {version} has the package URL {purl}")


def check_licences() -> None:
    def fields(text: str, name: str = "liba-dev") -> dict:
        Path("copyright").write_text(text)
        return licence_fields(Library(name, "1", "", notice="copyright"))

    entries = {
        "expat": {"license": {"id": "MIT"}},
        "BSD-3-clause or GPL-2": {"expression": "BSD-3-Clause OR GPL-2.0-only"},
        "BSD-variant": {"license": {"name": "BSD-variant"}},
        "MIT or Artistic": {"license": {"name": "MIT or Artistic"}},
        "GPL-2+ with OpenSSL exception": {"license": {"name": "GPL-2+ with OpenSSL exception"}},
    }
    for stated, entry in entries.items():
        found = fields(f"Format: 1.0\n\nFiles: *\nLicense: {stated}\n Text\n\nFiles: debian/*\nLicense: GPL-3+\n")
        check(found == {"licenses": [entry]}, f"{stated} gives {found}")

    stanzas = {"*": "Expat", "a.c": "MIT", "debian/a\n b.c": "ISC", "c.c": "MIT or GPL-2"}
    found = fields("Format: 1.0\n" + "".join(f"\nFiles: {key}\nLicense: {value}\n" for key, value in stanzas.items()))
    others = [{"license": {"id": "ISC"}}, {"license": {"name": "MIT or GPL-2"}}]
    check(found == {"licenses": [entries["expat"]], "evidence": {"licenses": others}}, f"the stanzas give {found}")

    check(fields(GLIBC_GRANT, "libc6-dev") == {"licenses": [{"license": {"id": "LGPL-2.1-or-later"}}]}, "glibc")
    check(fields(GLIBC_GRANT) == {}, "another package gets glibc's licence")
    check(fields("Files: *\nLicense: MIT\n", "libc6-dev") == {}, "a licence is guessed from free text")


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
    check_source_versions()
    check_licences()
    check_unknown_code()
    check_comparison()
