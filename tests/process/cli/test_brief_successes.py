#!/usr/bin/env python3
"""Goal: an operator's command reports a success in a few lines, --verbose has the rest, and its next step runs.

Method: each row runs twice in a sandbox, without and with --verbose. `{n}` keeps the files of the two runs apart.
"""

import contextlib
import os
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import check, good


class Row(NamedTuple):
    line: str
    lines_max: int
    sentence: str
    detail: str  # which only --verbose prints


ROWS = [
    Row("keygen dave{n} --out=dave{n}", 2, "Created the secret key", "key id"),
    Row("export 'the log {n}'", 2, "Exported", "root "),
    Row("export with{n} --with-documents --trust=./ledger.trust", 2, "and the documents", "copied"),
    Row("snapshot save snapshot{n} --strict", 2, "without a server's state", "a quorum confirmed"),
    Row("snapshot drill snapshot{n}", 2, "The drill passed", "intact"),
    Row("documents add live-adapter", 1, "Stored", "in record"),
    Row("documents restore with{n}", 1, "Copied 0 documents", "missing"),
    Row("documents upload", 1, "Uploaded 0 documents", "from "),
    Row("trust update --out=new{n}.trust", 1, "which trusts", "voter "),
    Row("trust require --trust=new{n}.trust", 2, "requires verified answers", "answers "),
    Row("reader init --authority=readers{n}", 2, "Created the readers' authority", "readers.crl"),
    Row("reader issue gate{n} --access=gate --authority=readers{n}", 2, "Issued", "serial"),
    Row("enforcement report --enforcement-file=mode{n}", 3, "run every model", "file  "),
    # A sandbox has no token file, no accounts file and open reading, and each warning has a remedy.
    Row("principal offboard leaver{n} --with=bob", 2 + 3 * 2, "Revoked: 1 key, 1 role.", "tally root rotate"),
]


def shell(line: str) -> str:
    return good("bash", "-c", line).text


def try_row(row: Row) -> None:
    brief = shell(f"tally {row.line.format(n=1)}")
    check(len(brief.splitlines()) <= row.lines_max and row.sentence in brief and row.detail not in brief, brief)
    verbose = shell(f"tally {row.line.format(n=2)} --verbose")
    check(row.sentence in verbose and row.detail in verbose, verbose)
    for line in brief.splitlines():
        if line.startswith("Next: "):
            shell(line.removeprefix("Next: ").replace("NAME", "next"))


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="tally-brief-") as home, contextlib.ExitStack() as stack:
        started = good("tally", "sandbox", "start", f"--dir={home}/sandbox")
        stack.callback(good, "tally", "sandbox", "stop", f"--dir={home}/sandbox")
        stack.enter_context(contextlib.chdir(f"{home}/sandbox"))
        check(len(started.err.splitlines()) == len(["started", "people", "next"]), started.err)
        settings = shell(f"{started.out} env | grep ^TALLY_")
        os.environ.update(line.split("=", 1) for line in settings.splitlines())
        for name in "leaver1", "leaver2":
            shell(f"tally keygen {name} --out={name}")
            shell(f"tally principal onboard {name} --public-key={name}.pub --roles=author --with=bob")
        for row in ROWS:
            try_row(row)


main()
