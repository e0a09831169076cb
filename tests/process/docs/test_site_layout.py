#!/usr/bin/env python3
"""Goal: the site's layout loses no text, page or link of the manual. tests/release/site checks the built site."""

import re
import subprocess
import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tools/site"))
from manual import COMMANDS, Manual, ManualError, Navigation


def addresses(navigation: Navigation) -> list[str]:
    found = []
    for entry in navigation:
        found += [entry] if isinstance(entry, str) else addresses(*entry.values())
    return found


class Layout(unittest.TestCase):
    def setUp(self) -> None:
        self.manual = Manual(ROOT)

    def test_each_command_has_a_page_and_no_word_is_lost(self) -> None:
        whole = (ROOT / COMMANDS).read_text()
        parts = [page.markdown for page in self.manual.pages.values() if page.source == COMMANDS]
        self.assertEqual(len(parts), whole.count("\nusage: tally ") + 1)
        self.assertEqual(Counter(re.findall(r"\w+", "".join(parts))), Counter(re.findall(r"\w+", whole)))

    def test_the_navigation_lists_each_page_once(self) -> None:
        decisions = "internals/decisions/"  # they have their own list
        pages = [address for address in self.manual.pages if not address.startswith(decisions)]
        self.assertCountEqual(addresses(self.manual.navigation()), [*pages, decisions + "README.html"])

    def test_links_follow_their_targets(self) -> None:
        for address, target, expected in [
            ("index.html", "docs/README.md#for-operators", "contents.html#for-operators"),
            ("contents.html", "../README.md", "index.html"),
            ("guides/check.html", "../reference/cli.md#tally-check", "../commands/tally-check.html"),
            ("commands/tally-check.html", "#tally-key-show", "tally-key-show.html"),
            ("commands/tally-check.html", "#common-options", "../reference/cli.html#common-options"),
            ("guides/console.html", "console.png", "console.png"),
            ("index.html", "proto/rpc.proto", "source/proto/rpc.proto.html"),
            ("index.html", "https://example.org/a.md", "https://example.org/a.md"),
        ]:
            self.assertEqual(self.manual.link(self.manual.pages[address], target), expected)
        self.assertIn("guides/console.png", self.manual.copies)
        self.assertIn((ROOT / "proto/rpc.proto").read_text(), self.manual.pages["source/proto/rpc.proto.html"].markdown)

    def test_broken_links_are_refused(self) -> None:
        page = self.manual.pages["index.html"]
        for target in "missing.md", "..", "/":
            self.assertRaisesRegex(ManualError, "names no file", self.manual.link, page, target)
        self.manual.link(page, "#there")
        self.manual.check_fragments({"index.html": {"there"}})
        self.assertRaisesRegex(ManualError, "#there", self.manual.check_fragments, {"index.html": {"other"}})

    def test_a_folder_with_other_files_is_not_replaced(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "index.html").write_text("mine")
            done = subprocess.run([ROOT / "cluster/site", folder], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("name a new folder", done.stderr)
            self.assertEqual(Path(folder, "index.html").read_text(), "mine")


if __name__ == "__main__":
    unittest.main()
