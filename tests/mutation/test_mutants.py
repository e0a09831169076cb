#!/usr/bin/env python3
"""A mutant still applies after its code is moved, reformatted, commented or renamed, and is
refused when its code is gone or ambiguous."""

import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True

from locate import SourceIndex, tokenise
from mutants import PREAMBLE, Mutant, MutantError

MUTANT = """The limit is off by one.
Caught by: test_queue

@@
-    if (queue->count >= limit)
+    if (queue->count > limit)
         return fail(diag, "no room");
"""
CODE = 'int push(void) { if (queue->count >= limit) return fail(diag, "no room"); return 0; }'


def words(code):
    return [token.text for token in tokenise(code)]


def mutate(files):
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        for name, text in {**files, "a.mutant": MUTANT}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        return Mutant(root / "a.mutant").mutate(root, SourceIndex(root))


class MutantTest(unittest.TestCase):
    def test_applies_after_edits_that_keep_the_meaning(self):
        for code in (
            CODE,
            "int other;\n\n" + CODE.replace(" ", "\n    ", 6),
            CODE.replace("return fail", "/* It's full. */ return fail"),
            CODE.replace("queue", "backlog").replace("limit", "capacity"),
            CODE.replace('"no room"', '"the queue "\n    "is full"'),
        ):
            with self.subTest(code):
                [(path, mutated)] = mutate({"node/moved/here.c": code}).items()
                self.assertEqual(path, "node/moved/here.c")
                self.assertEqual(words(mutated), words(PREAMBLE + code.replace(">=", ">")))

    def test_prefers_the_place_with_the_fewest_renames(self):
        files = {"lib/a.c": CODE.replace("queue", "stack"), "lib/b.c": CODE}
        self.assertEqual(list(mutate(files)), ["lib/b.c"])

    def test_refuses_code_that_changed(self):
        unrelated = 'if (node->term >= seen) return reject(why, "stale");'
        for code in CODE.replace(">=", "=="), unrelated:
            with self.subTest(code), self.assertRaisesRegex(MutantError, "no C file contains"):
                mutate({"lib/a.c": code})

    def test_refuses_code_that_occurs_twice(self):
        with self.assertRaisesRegex(MutantError, "more than once"):
            mutate({"lib/a.c": CODE, "lib/b.c": CODE})


if __name__ == "__main__":
    unittest.main()
