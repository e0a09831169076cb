#!/usr/bin/env python3
"""Goal: the console's modules, which check receipts in browsers, find what `tally` finds. Method: both are given the receipts of a
release, whole and with one bit changed at many places, and a folder with leftovers; Node.js runs the modules. Their Ed25519 is
tried with signatures that libraries disagree about: those of tests/unit/crypto/test_sign.c.

test_verifier.py [BYTES]: how many bytes of each kind of receipt are changed"""
import collections
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from runner import client_data, ed25519_vectors
from runner.console_modules import KINDS, by_modules, compare, modules
from support import BIN, SOURCE, check, good


def chains(folder: pathlib.Path, console: pathlib.Path) -> None:
    """Both verifiers reach the same members, root keys and verdict after good and damaged chains."""
    path = folder / "chains"
    good(os.path.join(BIN, "chain_vectors"), path, os.environ.get("TALLY_CHAIN_SEEDS", "12"))
    rows = [line.split(" ", 2) for line in path.read_text(encoding="ascii").splitlines()]
    found = by_modules("chains.mjs", console, pathlib.Path(SOURCE, "proto"), lines=[" ".join(row[:2]) for row in rows])
    for number, (row, said) in enumerate(zip(rows, found, strict=True), 1):
        status, state = row[2].split(" ", 1)
        check(said == f"{KINDS[int(status)]} {state}", f"vector {number}: the console says {said}, tally {row[2]}")
    kinds = {said.split()[0] for said in found}
    check(kinds >= {"OK", "QUORUM", "SIGNATURE", "LOST"}, f"the vectors give only {kinds}")
    print(f"{len(rows)} chains: {sum(said.startswith('OK') for said in found)} accepted")


def signatures(console: pathlib.Path) -> None:
    """The verdicts do not depend on whether the platform's Ed25519 exists, or on what it accepts."""
    rows = ed25519_vectors.read()
    lines = [f"{row.key} {row.signature}" for row in rows]
    for platform in "real", "missing", "strict", "lax":
        for row, said in zip(rows, by_modules("signatures.mjs", console, platform, lines=lines), strict=True):
            check(said == json.dumps(row.valid), f"{row.name}: {said}, where the platform's Ed25519 is {platform}")


def p256_signatures(console: pathlib.Path) -> None:
    path = os.environ.get("TALLY_P256_VECTORS") or os.path.join(SOURCE, "tests/unit/crypto/p256_vectors.txt")
    rows = [line.split(" ", 4) for line in pathlib.Path(path).read_text(encoding="ascii").splitlines() if line[0] != "#"]
    check(len(rows) >= 20, "the P-256 vectors")
    for row, said in zip(rows, by_modules("p256.mjs", console, lines=[" ".join(row[1:4]) for row in rows]), strict=True):
        check(said == row[0], "%s: the console says %s" % (row[4], said))


def passkey_signatures(console: pathlib.Path) -> None:
    path = pathlib.Path(SOURCE, "tests/unit/crypto/passkey_vectors.json")
    vectors = json.loads(path.read_text(encoding="utf-8"))
    check(len(vectors["signatures"]) >= 40 and len(vectors["origins"]) >= 20, "the passkey vectors")
    for row, said in zip(vectors["signatures"] + vectors["origins"], by_modules("passkeys.mjs", console, path), strict=True):
        check(said == json.dumps(row["valid"]), "%r: the console says %s" % (row.get("name") or row["origin"], said))


def client_data_forms(console: pathlib.Path) -> None:
    """Both verifiers find the same members in generated client data, and the prefix is the released one."""
    rng = random.Random(os.environ.get("TALLY_CLIENT_DATA_SEED", "1"))
    inputs = [client_data.generate(rng) for _ in range(int(os.environ.get("TALLY_CLIENT_DATA_COUNT", "10000")))]
    lines = [data.hex() for data in inputs]
    by_c = subprocess.run([os.path.join(BIN, "client_data_forms")], input="".join(line + "\n" for line in lines),
                          stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    wanted = f"{client_data.CHALLENGE.hex()}:{client_data.ORIGIN.hex()}"
    kinds: collections.Counter[tuple[bool, bool]] = collections.Counter()
    for data, ours, said in zip(inputs, by_c, by_modules("client_data.mjs", console, lines=lines), strict=True):
        prefix, strict = ours.split()
        check(said == ours, f"{data!r}: the console says {said}, tally {ours}")
        check((prefix == wanted) == client_data.level_4_accepts(data), f"{data!r}: level 4 has changed")
        check("-" in (prefix, strict) or prefix == strict, f"{data!r}: the two forms have different members")
        kinds[prefix == wanted, strict == wanted] += 1
    check(len(kinds) == 4, f"the inputs give only {kinds}")
    print(f"{len(inputs)} client data, by (valid at level 4, valid at level 5): {dict(kinds)}")


def folders(folder: pathlib.Path, console: pathlib.Path) -> None:
    """A folder with all that other programs leave beside a model, and names that are almost like these."""
    table = pathlib.Path(SOURCE, "lib/artifact/leftovers.c").read_text(encoding="utf-8")
    rows = re.findall(r'\{"([^"]+)", (FOLDER|FILES|LOCK|TOP)\}', table)
    check(len(rows) > 30, "the rows of leftovers.c")
    model = folder / "model"
    for pattern, place in rows:
        name = pattern.replace("*", "ab").replace("?", "c")
        names = [name, "capitals/" + name.upper(), "sub/" + name, "x" + name, name + "x"]
        for path in [each + "/file" for each in names] if place == "FOLDER" else names:
            file = model / path
            if any(part.exists() and not part.is_dir() for part in file.parents) or file.exists():
                continue  # .git is in two rows
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(path)
    for path in "a.lock", "b/A.txt", "b/a-.txt", "b.txt", "\u00e9/\U0001f600":
        (model / path).parent.mkdir(exist_ok=True)
        (model / path).write_text(path * 40)
    wanted = [good("tally", "adapter", "root", *option, model).out.split()[1] for option in ([], ["--with-leftovers"])]
    check(by_modules("manifest.mjs", console, model) == wanted, "the console finds other manifest roots than tally")


def main() -> None:
    if shutil.which("node") is None:
        print("skipped: there is no Node.js")
        sys.exit(77)
    places = int(sys.argv[1]) if len(sys.argv) > 1 else 20
    with tempfile.TemporaryDirectory(prefix="tally-verifier-") as name:
        folder = pathlib.Path(name)
        console = modules(folder)
        signatures(console)
        p256_signatures(console)
        passkey_signatures(console)
        client_data_forms(console)
        folders(folder, console)
        chains(folder, console)
        check(by_modules("growth.mjs", console) == ["210"], "proofs that trees extend each other")
        released = folder / "released"
        released.mkdir()
        good("tar", "-xf", pathlib.Path(SOURCE, "tests/released/c1f8f20/ledger.tar.xz"), "-C", released, "--exclude=*.data")
        receipts = sorted(released.glob("*.tlog-proof"))
        check(len(receipts) > 5, "receipts of the release")
        count = compare(folder, console, released / "ledger.trust", receipts, 0)
        count += compare(folder, console, released / "ledger.trust", random.sample(receipts, 5), places)
        required, plain = folder / "required.trust", (released / "ledger.trust").read_text()
        for line in ("# tally-require verified-answers # why\n", "# tally-require speed\n", "# taly verified-answers\n",
                     "# tally-req"):
            required.write_text(plain + line)
            count += compare(folder, console, required, receipts[:1], 0)
        open_end = folder / "open-end.trust"
        open_end.write_bytes((released / "ledger.trust").read_bytes().rstrip())
        count += compare(folder, console, open_end, receipts[:2], 0)
        shared = pathlib.Path(os.environ.get("TALLY_SHARED", ""), "released/c1f8f20.tar.xz")
        if shared.exists():
            whole = folder / "shared"
            whole.mkdir()
            good("tar", "-xf", shared, "-C", whole, "--exclude=*.data")
            count += compare(folder, console, whole / "ledger.trust", sorted(whole.glob("*.tlog-proof")), 0)
        else:
            print("skipped: the receipts of released/%s, because TALLY_SHARED names no folder with it" % shared.name)
        print("%d files: the console's modules say what tally says" % count)


if __name__ == "__main__":
    main()
