#!/usr/bin/env python3
"""Goal: `tally verify`, its WebAssembly module and the console's modules give every verdict of the conformance suite,
and the suite can tell a wrong verifier from a right one. lib/python/tests/test_conformance.py does the same for the
Python package.

test_suite.py cases|tally|module|console"""

import json
import re
import shutil
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "process"))
from runner.console_modules import RUNNER, modules
from runner.verifier_page import SCRIPTS, built
from support import SOURCE, check, good, run

from generator.case import reasons

CASES = {path.parent.name: json.loads(path.read_text()) for path in HERE.glob("cases/*/case.json")}


def passes(kinds, *verifier):
    printed = good(sys.executable, HERE / "run", *verifier, timeout=600).out
    print(printed, end="")
    for kind in kinds:
        count = sum(case["kind"] == kind for case in CASES.values())
        check(f"{kind}: {count} passed" in printed, f"not every case of the kind {kind} was run")


def ignored_names() -> None:
    """Each name in the specification's table has an example of its column's type, which the verifiers ignore."""
    page = Path(SOURCE, "docs/reference/model-folders.md").read_text(encoding="utf-8")
    rows = page.partition("| Source | Folders | Files |\n")[2].partition("\n\n")[0].splitlines()
    check(rows, "the specification has no table of ignored names")
    model = HERE / "cases/receipt-ignored-top/model"
    for row in rows:
        for cell, has_type in zip(row.split("|")[2:], (Path.is_dir, Path.is_file)):
            for name in set(re.findall("`(.+?)`", cell)) - {".git", "*:Zone.Identifier"}:
                check(any(map(has_type, model.glob(name))), f"{model} has no example of {name}")


def cases():
    ignored_names()
    rejected = {name for name, case in CASES.items() if case["expected"]["verdict"] == "rejected"}
    check(2 * len(rejected) >= len(CASES) > 0, f"only {len(rejected)} of {len(CASES)} cases are rejected")
    for name in rejected:
        check(CASES[name]["control"] in CASES.keys() - rejected, f"{name} is not derived from an accepted case")
    used = {case["expected"]["reason"] for case in CASES.values()}
    check(used == reasons().keys(), f"the cases and the reference differ in the reasons {used ^ reasons().keys()}")
    for name, case in CASES.items():
        row = reasons()[case["expected"]["reason"]]
        check(row.items() <= case["expected"].items(), f"{name} contradicts the reference")

    for answer in "yes", "rejected", "unsupported":
        check(
            run(sys.executable, HERE / "run", "sed", f's/.*/{{"verdict": "{answer}"}}/').status == 1,
            f"a verifier passes whose every answer is '{answer}'",
        )
    check(run(sys.executable, HERE / "run", "true").status == 1, "a verifier passes that prints nothing")


def tally():
    passes(["receipt", "status", "pack", "fork"], sys.executable, HERE / "adapters/command.py")


def module():
    code = built("tally-verify.wasm")
    with tempfile.TemporaryDirectory(prefix="tally-conformance-") as folder:
        shutil.copytree(SCRIPTS, folder, dirs_exist_ok=True)
        Path(folder, "package.json").write_text('{"type": "module"}')
        node = "node", "--require", RUNNER / "webcrypto.cjs"
        passes(["receipt", "status", "pack", "fork"], *node, HERE / "adapters/module.mjs", folder, code)


def console():
    if shutil.which("node") is None:
        print("skipped: there is no Node.js")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="tally-conformance-") as folder:
        passes(
            ["receipt"],
            "node",
            "--require",
            RUNNER / "webcrypto.cjs",
            HERE / "adapters/console.mjs",
            modules(Path(folder)),
            Path(SOURCE, "proto"),
        )


{"cases": cases, "tally": tally, "module": module, "console": console}[sys.argv[1]]()
