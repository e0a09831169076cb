#!/usr/bin/env python3
"""contents.py RELEASE_DIR

Goal: the checksums and the SBOM cover every file, and the SBOM is valid and names the libraries of each program.
Method: CycloneDX's own library validates the SBOM. The expected libraries are listed here, independently of the build.
"""

import hashlib
import json
import sys
from fnmatch import fnmatch
from pathlib import Path

from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator

CLIENT = "libevent* libjansson-dev libnng-dev libmbedtls-dev libprotobuf-c-dev libsodium-dev libssl-dev"
PROGRAM = f"{CLIENT} libpopt-dev libsqlite3-dev libyaml-dev libzstd-dev zlib1g-dev *llhttp*"
TALLY = f"{PROGRAM} libcjose-dev *expat* markdown-it linkify-it tweetnacl libjs-cryptojs"
EXPECTED = {
    "tally_*.deb/usr/bin/tally *.whl/*/tally": f"{TALLY} libc.so.6 libcurl.so.4 libgit2.so.1.5 libgit2.so.1.9",
    "tallyd_*.deb *.whl/*/tallyd": f"{PROGRAM} librocksdb-dev libsnappy-dev libstdc++-*-dev libgcc-*-dev",
    "*-static-*/tally": f"{TALLY} libc6-dev",
    "*-static-*/tally.o": TALLY,
    "*.whl/*.so": f"{CLIENT} libcurl.so.4",
    "tally_ledger-*.whl": "cffi",
    "libtally0_*.deb": "libnng.so.1 libssl.so.3 libcurl.so.4",
    "*/tally-signer-pkcs11": "libp11-kit.so.0",
    "tally-verify.html */tally-verify.html": "jansson libsodium libyaml protobuf-c zlib wasi-libc libclang-rt-*",
    "*-manual.tar.gz tally_*.deb": "minisearch",
}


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

    names = {item["bom-ref"]: item["name"] for item in sbom["components"]}
    uses = {item["ref"]: [names[used] for used in item["dependsOn"]] for item in sbom["dependencies"]}
    for patterns, libraries in EXPECTED.items():
        for pattern in patterns.split():
            files = [file for file in uses if fnmatch(file, pattern)]
            assert len(files) == 1, f"{pattern} matches {files}"
            for library in libraries.split():
                assert any(fnmatch(name, library) for name in uses[files[0]]), f"{files[0]} lacks {library}"
    print(f"ok  the SBOM is valid, and has {len(described)} files and {len(names) - len(described)} libraries")


main(Path(sys.argv[1]))
