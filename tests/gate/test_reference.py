#!/usr/bin/env python3
"""The Python reference describes the class that the package exports, even if a private one has its name."""

import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/dev"))

import reference


def described(public: str) -> list[str]:
    """Return the texts for a package with this source in `_m`, and a class of the same name before and after it."""
    with tempfile.TemporaryDirectory() as folder:
        for name in ("_a", "_z"):
            Path(folder, f"{name}.py").write_text('class Result:\n    """Private."""\n')
        Path(folder, "_m.py").write_text(public)
        Path(folder, "__init__.py").write_text("from ._m import Result\n")
        with mock.patch.multiple(reference, PACKAGE=Path(folder), SIGNATURE_ALIASES=()):
            return [entry.text for entry in reference.py_exported()]


class ReferenceTest(unittest.TestCase):
    def test_the_exported_class_is_described(self) -> None:
        self.assertEqual(described('class Result:\n    """Public."""\n'), ["Public."])

    def test_a_private_class_does_not_supply_a_missing_docstring(self) -> None:
        with self.assertRaises(reference.SourceError):
            described("class Result:\n    pass\n")


if __name__ == "__main__":
    unittest.main()
