#!/usr/bin/env python3
"""The lint finds retired words where readers see them, and leaves released names alone."""

import sys
import unittest
from pathlib import Path, PurePosixPath

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/dev"))

from retired_words import faults_in

REPORTED = [
    ("docs/a.md", "The node starts\nanew.", 2),
    ("docs/a.md", "A proof of the\npresent", 1),
    ("lib/a.c", 'int a;\nfail("the key was stolen");', 2),
    ("lib/a.h", "/* A cache, made\n * anew. */", 2),
    ("lib/python/src/a.py", 'raise Error(f"{name} is in doubt")', 1),
    ("tools/console/a.js", "show(`${name} approved these bytes`);", 1),
]
ALLOWED = [
    ("docs/a.md", "`tally set aside`, --stolen-keys, blocks_mended, an amendment, a compiler"),
    ("lib/a.c", 'int slip; /* anew */ put("stolen", slip);'),
    ("tools/console/a.js", "show(`the key ${stolen} is revoked`);"),
]


class RetiredWordsTest(unittest.TestCase):
    def test_reported(self):
        for name, text, line in REPORTED:
            with self.subTest(text):
                [fault] = faults_in(PurePosixPath(name), text)
                self.assertTrue(fault.startswith(f"{name}:{line}: "), fault)

    def test_allowed(self):
        for name, text in ALLOWED:
            with self.subTest(text):
                self.assertEqual(list(faults_in(PurePosixPath(name), text)), [])


if __name__ == "__main__":
    unittest.main()
