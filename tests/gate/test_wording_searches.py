#!/usr/bin/env python3
"""The lint reports each search for wording in four languages, and each exception that is not needed."""

import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tools/dev"))

from wording_searches import HOMES, LIST, faults_in  # noqa: E402

C_FILE, HEADER, GO, SCRIPT, PYTHON = "lib/a.c", "lib/a.h", "lib/go/a.go", "tools/console/a.js", "lib/python/src/a.py"

SEARCHES = [
    (C_FILE, 'strstr(text, " was withdrawn (record ")'),
    (C_FILE, 'text_begins(f(a, ")"),\n "no finding against")'),
    (C_FILE, "strstr(answer->check.why, suite)"),
    (C_FILE, "strstr(diag->text, OUT_HEX(id))"),
    (C_FILE, 'text_begins(facts->notes.items[i], "warning: ")'),
    (C_FILE, 'static const char start[] = "no connection to "; strncmp(text, start, 17)'),
    (C_FILE, "strstr(text, SHARED_PHRASE)"),
    (C_FILE, 'strcmp(demand->lacks, "no result")'),
    (GO, "strings.Contains(expected.Why, word)"),
    (GO, 'strings.HasPrefix(err.Error(), "accept")'),
    (GO, 'const fails = "as a failure"\nstrings.Index(text, fails)'),
    (GO, "regexp.MustCompile(`\\d+ of \\d+`)"),
    (SCRIPT, "row.why?.includes(subject)"),
    (SCRIPT, "text.startsWith(`about ${subject} and `)"),
    (SCRIPT, "found = /^\\d+ approvals?/.test(text)"),
    (SCRIPT, "const CHANGE =\n  /^the event changes/;\nCHANGE.exec(text)"),
    (SCRIPT, "pattern.test(warnings[0].text)"),
    (PYTHON, "'is not registered' in text"),
    (PYTHON, "name not in error.why"),
    (PYTHON, "code in str(error)"),
    (PYTHON, "note.startswith('warning:')"),
    (PYTHON, "re.search(f'{url} answered 40', text)"),
    (PYTHON, "ENDS = ('x', 'can run code')\ntext.endswith(ENDS)"),
]
OTHER_CODE = [
    (C_FILE, 'text_begins(subject, "model/"); strstr(text, "seed "); text_same(command->name, "key show");'),
    (C_FILE, 'strcmp(a->why, b->why); /* strstr(why, "a phrase") */ puts("strstr(why, a)");'),
    (C_FILE, "text_begins(text, ERASE_NOTE)"),
    (GO, 'strings.HasPrefix(subject, "dataset/") // strings.Contains(a.Why, "b")'),
    (SCRIPT, "each.warnings.includes('incident'); why.replace(/the event/, 'it'); a / b / c.test(d)"),
    (PYTHON, "'why' in answer and path.endswith('.json') and kind in ('a b', 'c')"),
    ("lib/go/a_test.go", 'strings.Contains(a.Why, "a phrase")'),
    ("lib/python/tests/a.py", "'a phrase' in error.why"),
]


def lint(path: str, source: str, listed: str = "") -> list[str]:
    """Check a tree that has one source file, and a header with a phrase."""
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        for name, text in (path, source), (HEADER, '#define SHARED_PHRASE "a phrase"'), (LIST, listed):
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text, encoding="utf-8")
        return faults_in(root)


class WordingSearchesTest(unittest.TestCase):
    def test_a_search_is_reported_outside_the_files_for_stored_data(self) -> None:
        for path, source in SEARCHES:
            with self.subTest(source=source):
                [fault] = lint(path, source)
                self.assertIn("read a field", fault)
                for home in HOMES:
                    if Path(home).suffix == Path(path).suffix:
                        self.assertEqual(lint(home, source), [])

    def test_other_code_is_allowed(self) -> None:
        for path, source in OTHER_CODE:
            with self.subTest(source=source):
                self.assertEqual(lint(path, source), [])

    def test_an_exception_covers_only_what_it_names(self) -> None:
        source = '/* one\n * two */\nstrstr(error, "lock file");\nstrstr(error, "was withdrawn");'
        self.assertEqual(lint(C_FILE, source, f"# A comment.\n\n{C_FILE}: A reason."), [])
        self.assertEqual(lint(C_FILE, source, "lib/: A reason."), [])
        [fault] = lint(C_FILE, source, f"{C_FILE} `lock file`: A reason.")
        self.assertIn(f'{C_FILE}:4: strstr(error, "was withdrawn")', fault)

    def test_an_exception_needs_a_reason_and_a_search(self) -> None:
        for listed, message in (f"{C_FILE}: ", "write 'PATH: reason'"), (f"{C_FILE}: A reason.", "remove it"):
            [fault] = lint(C_FILE, "int a;", listed)
            self.assertIn(message, fault)


if __name__ == "__main__":
    unittest.main()
