"""Runs the console's JavaScript modules in Node.js, and compares their verdicts on receipts with those of `tally`."""

import os
import pathlib
import random
import shutil
import subprocess
from collections.abc import Iterable

from support import BIN, SOURCE, check, fail, run

KINDS = {0: "OK", 1: "OK", 16: "OK", 2: "MALFORMED", 3: "PROOF", 4: "SIGNATURE", 5: "SPLIT_VIEW", 14: "QUORUM",
         19: "WRONG_LEDGER", 31: "LOST"}
BUILD = pathlib.Path(os.environ.get("TALLY_BUILD_DIR") or pathlib.Path(BIN).parent)
RUNNER = pathlib.Path(SOURCE, "tests/process/runner")


def modules(folder: pathlib.Path) -> pathlib.Path:
    """The console's folder with the libraries that the build has bundled, in a form that Node.js takes for modules."""
    copy = folder / "console"
    shutil.copytree(pathlib.Path(SOURCE, "tools/console"), copy)
    shutil.copytree(BUILD / "console/packaged", copy / "packaged", dirs_exist_ok=True)
    (copy / "package.json").write_text('{"type": "module"}')
    return copy


def by_modules(script: str, *arguments: object, lines: Iterable[str] = ()) -> list[str]:
    """What the modules say of each line."""
    command = ["node", "--require", RUNNER / "webcrypto.cjs", RUNNER / script, *map(str, arguments)]
    done = subprocess.run(command, input="".join(line + "\n" for line in lines),
                          stdout=subprocess.PIPE, text=True, check=False)
    check(done.returncode == 0, f"{script}: exit {done.returncode}")
    return done.stdout.splitlines()


def by_tally(trust: pathlib.Path, receipt: pathlib.Path) -> str:
    return KINDS.get(run("tally", "verify", f"--trust={trust}", f"--proof={receipt}").status, "another status")


def compare(folder: pathlib.Path, console: pathlib.Path, trust: pathlib.Path, receipts: list[pathlib.Path],
            places: int) -> int:
    """Each receipt as it is, and then with one bit changed at so many places."""
    cases = [(receipt, -1) for receipt in receipts]
    for receipt in receipts:
        size = receipt.stat().st_size
        cases += [(receipt, place) for place in random.sample(range(size), min(places, size))]
    said = by_modules("verify.mjs", console, pathlib.Path(SOURCE, "proto"), trust,
                      lines=[f"{receipt} {place if place >= 0 else ''}" for receipt, place in cases])
    for (receipt, place), found in zip(cases, said, strict=True):
        changed = bytearray(receipt.read_bytes())
        if place >= 0:
            changed[place] ^= 1
        path = folder / "changed.tlog-proof"
        path.write_bytes(changed)
        wanted = by_tally(trust, path)
        if found != wanted:
            fail(f"{receipt.name}, byte {place}: the console says {found}, tally {wanted}")
    return len(cases)
