#!/usr/bin/env python3
"""Goal: a test that skips something never passes, a skip never hides a failure, and a daemon's time is counted."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
RUN_TEST = Path(os.environ.get("TALLY_BIN_DIR") or TESTS.parent / "build/release/bin", "run_test")
STATUSES = {
    "true": 0,
    "exit 3": 3,
    "kill -KILL $$": 137,
    "exec >&- 2>&-; exit 3": 3,
    "echo 'nothing was skipped: good'": 0,
    "echo 'skipped: no tool'": 77,
    "echo 'skipped: no tool'; exit 77": 77,
    "echo 'skipped: no tool'; exit 3": 3,
    "printf skip; printf 'ped: no line end' >&2": 77,
    "head -c 300000 /dev/zero; echo; echo 'skipped: after a long line'": 77,
    "exit 77": 1,
}


class RunTest(unittest.TestCase):
    def setUp(self):
        self.build = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.report = self.build / "tests/reports/unit.test_sample"
        self.report.parent.mkdir(parents=True)

    def shell(self, script):
        words = [RUN_TEST, self.report, "0", "sh", "-c", script, sys.executable]
        return subprocess.run(words, capture_output=True, text=True, check=False)

    def test_statuses(self):
        for script, status in STATUSES.items():
            with self.subTest(script):
                self.assertEqual(self.shell(script).returncode, status)

    def test_output_is_complete(self):
        self.assertEqual(self.shell("seq 50000").stdout.split(), [str(n) for n in range(1, 50001)])

    def test_summary_has_the_reason(self):
        self.shell("echo 'skipped: there is no tool'")
        summary = subprocess.check_output([TESTS / "summary", self.build], text=True)
        self.assertRegex(summary, r"unit/test_sample\s+there is no tool")

    def test_daemon_is_counted(self):
        work = "import time\nwhile time.process_time() < 0.3: pass"
        self.shell(f"""daemon=$("$0" -c '{work}' & echo $!); while kill -0 "$daemon"; do :; done""")
        self.assertGreaterEqual(float(self.report.read_text().split()[1]), 0.3)

    def test_vectors_are_skipped_without_their_files(self):
        for setting in "-u TALLY_SHARED", f"TALLY_SHARED='{self.build}'":
            self.assertEqual(self.shell(f"env {setting} '{RUN_TEST.with_name('test_rfc6962')}'").returncode, 77)


unittest.main()
