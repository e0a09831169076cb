"""The package gives the verdicts of the conformance suite."""

import sys
from pathlib import Path

from support import SOURCE, good

SUITE = Path(SOURCE, "tests/conformance/verifiers")


def test_the_package_passes_the_conformance_suite():
    printed = good(sys.executable, SUITE / "run", sys.executable, SUITE / "adapters/package.py").out
    assert f"receipt: {len(list(SUITE.glob('cases/receipt-*')))} passed" in printed
    assert "status: 0 passed" not in printed
