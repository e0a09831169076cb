#!/usr/bin/env python3
"""contents.py RELEASE_DIR

Goal: the checksums and the SBOM cover every file, and the SBOM is valid and names the libraries of each program.
Each embedded library has a licence and a supplier, and none is Mbed TLS.
Method: CycloneDX's own library validates the SBOM. The expected libraries are listed here, independently of the build.
"""

import hashlib
import json
import sys
from fnmatch import fnmatch
from pathlib import Path

from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator

CLIENT = "curl libevent* libjansson-dev nng libprotobuf-c-dev libsodium-dev libssl-dev libutf8proc-dev"
PROGRAM = f"{CLIENT} libpopt-dev libsqlite3-dev libyaml-dev libzstd-dev zlib1g-dev *llhttp*"
TALLY = f"{PROGRAM} libcjose-dev *expat* markdown-it linkify-it tweetnacl libjs-cryptojs"
MODULE = "jansson libsodium libyaml protobuf-c utf8proc zlib wasi-libc libclang-rt-*"
EXPECTED = {
    "tally_*.deb/usr/bin/tally *.whl/*/tally": f"{TALLY} libc.so.6 libgit2.so.1.5 libgit2.so.1.9",
    "tallyd_*.deb *.whl/*/tallyd": f"{PROGRAM} librocksdb-dev libsnappy-dev libstdc++-*-dev libgcc-*-dev",
    "*-static-*/tally": f"{TALLY} libc6-dev",
    "*-static-*/tally.o": TALLY,
    "*.whl/*.so": CLIENT,
    "tally_ledger-*.whl": "cffi",
    "libtally0_*.deb": "libnng.so.1 libssl.so.3 libcurl.so.4 libutf8proc-dev",
    "*/tally-signer-pkcs11": "libp11-kit.so.0 libutf8proc-dev",
    "tally-verify.html */tally-verify.html": MODULE,
    "*-manual.tar.gz tally_*.deb": "minisearch",
}


def check_embedded(components: list[dict], build_packages: list[str]) -> None:
    for item in components:
        if {"name": "tally:linkage", "value": "embedded"} not in item.get("properties", []):
            continue
        name, purl = item["name"], item["purl"]
        assert "mbed" not in purl, f"a file embeds Mbed TLS: {purl}"
        assert item.get("licenses"), f"{name} has no licence; see tools/dev/licences.py"
        assert item["supplier"]["name"], f"{name} has no supplier"
        if purl.startswith("pkg:deb/") and "arch=source" not in purl:
            assert f"{name}={item['version']}" in build_packages, f"build-packages.txt lacks {name}={item['version']}"


def main(release: Path) -> None:
    digests = {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in release.iterdir()}
    listed = {name: digest for digest, name in map(str.split, (release / "SHA256SUMS").read_text().splitlines())}
    assert listed == {name: digests[name] for name in digests.keys() - {"SHA256SUMS", "SHA256SUMS.asc"}}

    [path] = release.glob("*.cdx.json")
    error = JsonStrictValidator(SchemaVersion.V1_6).validate_str(path.read_text())
    assert error is None, error
    sbom = json.loads(path.read_text())
    described = {item["name"]: item["hashes"][0]["content"] for item in sbom["components"] if item["type"] == "file"}
    assert described == {name: listed[name] for name in listed.keys() - {path.name, "build-packages.txt"}}
    [sources] = [item for item in sbom["components"] if fnmatch(item["name"], "tally-*-library-sources.tar")]
    assert not sources["components"], f"{sources['name']} has been unpacked"
    systems = [(item["name"], item["version"]) for item in sbom["components"] if item["type"] == "operating-system"]
    assert systems == [("debian", "12")], f"the SBOM names the systems {systems}"
    check_embedded(sbom["components"], (release / "build-packages.txt").read_text().splitlines())

    names = {item["bom-ref"]: item["name"] for item in sbom["components"]}
    uses = {item["ref"]: [names[used] for used in item["dependsOn"]] for item in sbom["dependencies"]}
    for patterns, libraries in EXPECTED.items():
        for pattern in patterns.split():
            files = [file for file in uses if fnmatch(file, pattern)]
            assert len(files) == 1, f"{pattern} matches {files}"
            for library in libraries.split():
                assert any(fnmatch(name, library) for name in uses[files[0]]), f"{files[0]} lacks {library}"
    count = sum(item["type"] == "library" for item in sbom["components"])
    print(f"ok  the SBOM is valid, and has {len(described)} files and {count} libraries")


main(Path(sys.argv[1]))
