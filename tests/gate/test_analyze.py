#!/usr/bin/env python3
"""Goal: the analysis leaves out a file only if none of its inputs has changed since the given commit.

Method: in a small repository every C file has a finding, so the output names the files that were analysed."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FINDING = "int same(int n)\n{\n    return n == n;\n}\n"
FILES = {
    "lib/alone.c": FINDING,
    "lib/user.c": '#include "outer.h"\n' + FINDING,
    "lib/outer.h": '#include "inner.h"\n',
    "lib/inner.h": "",
    "proto/event.proto": "",
    ".gitignore": "cache\n",
}
COPIED = ("tools/dev/analyze.py", ".clang-format", ".clang-tidy", "tests/.clang-tidy")


class Selection(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        for name, text in FILES.items():
            self.append(name, text)
        for name in COPIED:
            self.append(name, "")
            shutil.copy(ROOT / name, self.top / name)
        sources = [f"{self.top}/lib/{name}.c" for name in ("alone", "user", "new")]
        database = [{"directory": str(self.top), "file": path, "command": f"cc -c {path}"} for path in sources]
        self.append("compile_commands.json", json.dumps(database))
        for line in "init -q", "add .", "-c user.name=t -c user.email=t@tally.example commit --no-gpg-sign -qm all":
            subprocess.run(["git", *line.split()], cwd=self.top, check=True)

    def append(self, name, text):
        (self.top / name).parent.mkdir(parents=True, exist_ok=True)
        with (self.top / name).open("a") as file:
            file.write(text)

    def analysed(self, *commit):
        words = [self.top / "tools/dev/analyze.py", self.top, *commit]
        environment = os.environ | {"XDG_CACHE_HOME": str(self.top / "cache")}
        done = subprocess.run(words, env=environment, capture_output=True, text=True, check=False)
        names = set(re.findall(r"lib/(\w+)\.c:.*redundant-expression", done.stdout))
        self.assertEqual(done.returncode, 1 if names else 0, done.stdout + done.stderr)
        return names

    def test_changed_files(self):
        self.assertEqual(self.analysed("HEAD"), set())
        self.append("lib/new.c", FINDING)
        self.assertEqual(self.analysed("HEAD"), {"new"})
        self.append("lib/inner.h", "int other(void);\n")
        self.assertEqual(self.analysed("HEAD"), {"new", "user"})

    def test_changed_settings(self):
        self.append(".clang-tidy", "# a change\n")
        self.assertEqual(self.analysed("HEAD"), {"alone", "user"})

    def test_changed_schema(self):
        self.append("proto/event.proto", "// a change\n")
        self.assertEqual(self.analysed("HEAD"), {"alone", "user"})

    def test_without_a_known_commit(self):
        self.assertEqual(self.analysed(), {"alone", "user"})
        self.assertEqual(self.analysed("0123456789ab"), {"alone", "user"})


unittest.main()
