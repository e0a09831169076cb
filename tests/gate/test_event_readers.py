#!/usr/bin/env python3
"""The lint reports each file that names an event type without permission, and each permission that is not needed."""

import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tools/dev"))

from event_readers import LIST, faults_in  # noqa: E402

C_FILE, SCRIPT = "tools/tally/a.c", "tools/console/a.js"

# Each case has a file, its text, the list, and for a fault a part of its message.
REPORTED = [
    (C_FILE, "/* one\n * two */\nf(EVENT_KEY_REVOKED);", "", f"{C_FILE}:3: it names the event type key_revoked"),
    (C_FILE, 'strcmp(type, "base_model.registered");', "", "base_model_registered"),
    (C_FILE, 'f("http://a", EVENT_KEY_REVOKED);', "", "key_revoked"),
    (SCRIPT, "row.type === 'incident.opened'", "", "incident_scope.h"),
    (SCRIPT, "every({ type: `${OTHERS},alias.set` })", "", "alias_set"),
    (SCRIPT, "chosen === 'alias_set'", "", "alias_set"),
    (C_FILE, "EVENT_DEPLOYMENT_RETIRED", f"{C_FILE}: A reason.", "service_periods.h"),
    (C_FILE, "EVENT_KEY_REVOKED", f"{C_FILE} [incident]: A reason.", "does not need [incident]"),
    (C_FILE, "EVENT_KEY_REVOKED", f"{C_FILE}: A reason.\n{C_FILE}: Another.", "listed twice"),
    (C_FILE, "int a;", f"{C_FILE}: A reason.", "remove the entry"),
    (C_FILE, "int a;", "tools/tally/gone.c: A reason.", "remove the entry"),
    (C_FILE, "int a;", f"{C_FILE}: ", "write 'PATH: reason'"),
]
ALLOWED = [
    (C_FILE, "EVENT_KEY_REVOKED", f"# A comment.\n\n{C_FILE}: A reason."),
    (SCRIPT, "'incident.closed,deployment.retired'", f"{SCRIPT} [deployment incident]: A reason."),
    (C_FILE, "/* EVENT_KEY_REVOKED */ f(EVENT_TYPES_COUNT, EVENT_LEDGER_GENESIS);", ""),
    (SCRIPT, "show(incident.opened); // not 'incident.closed'", ""),
    ("lib/ledger/views/a.c", "EVENT_DEPLOYMENT_RETIRED", ""),
]


def lint(path: str, source: str, listed: str) -> list[str]:
    """Check a tree that has one source file and the real event types."""
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        (root / "proto").symlink_to(ROOT / "proto")
        for name, text in (path, source), (LIST, listed):
            (root / name).parent.mkdir(parents=True)
            (root / name).write_text(text, encoding="utf-8")
        return faults_in(root)


class EventReadersTest(unittest.TestCase):
    def test_reported(self) -> None:
        for path, source, listed, message in REPORTED:
            with self.subTest(source=source, listed=listed):
                [fault] = lint(path, source, listed)
                self.assertIn(message, fault)

    def test_allowed(self) -> None:
        for path, source, listed in ALLOWED:
            with self.subTest(source=source):
                self.assertEqual(lint(path, source, listed), [])


if __name__ == "__main__":
    unittest.main()
