#!/usr/bin/env python3
"""Each linter of the gate accepts a good file and reports the fault in a bad one."""

import subprocess
import tempfile
import unittest
from pathlib import Path

LINT = Path(__file__).resolve().parents[2] / "tools/dev/lint_scripts.py"
OLDER = "export function twice(number) {\n  return 2 * number;\n}\n"  # has no types
GOOD = {
    "good.py": "def twice(number: int) -> int:\n    return 2 * number\n",
    "good": '#!/bin/sh\necho "$1"\n',
    "good.js": "import { twice } from './older.js';\n\ndocument.title = String(twice(2));\n",
}
BAD = {
    "unused.py": ("import os\n", "F401"),
    "untyped": ("#!/usr/bin/env python3\ndef twice(number):\n    return 2 * number\n", "no-untyped-def"),
    "unquoted.sh": ("#!/bin/sh\nls $1\n", "SC2086"),
    "bad.js": ("const unused = 1;\ndocument.title = 2;\n", "no-unused-vars", "TS2322"),
}


def lint(files):
    with tempfile.TemporaryDirectory() as folder:
        for name, text in {**files, "older.js": OLDER}.items():
            Path(folder, name).write_text(text)
        return subprocess.run([LINT, *files], cwd=folder, capture_output=True, text=True, check=False)


class LintScriptsTest(unittest.TestCase):
    def test_good_files_pass(self):
        done = lint(GOOD)
        self.assertEqual((done.returncode, done.stdout), (0, "3 scripts checked\n"), done.stderr)

    def test_each_fault_is_reported(self):
        done = lint({name: case[0] for name, case in BAD.items()})
        self.assertEqual(done.returncode, 1)
        for _, *codes in BAD.values():
            for code in codes:
                self.assertIn(code, done.stdout)


if __name__ == "__main__":
    unittest.main()
