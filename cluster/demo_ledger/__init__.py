"""A temporary ledger with the invented history of a lender's models, for demos, screenshots and tests.

With this package's parent folder on sys.path, and `tally` and `tallyd` on PATH:

    with demo_ledger() as ledger, ledger.console() as url:
        ledger.record("risk-officer", "approve", version="credit-scorer/5", environment="production")
        print(url, ledger.tally("status"))

history.py describes the ledger's content.
"""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import history
from .ledger import DemoError, Ledger

__all__ = ["DemoError", "Ledger", "demo_ledger"]


@contextmanager
def demo_ledger() -> Iterator[Ledger]:
    """Start a node and record the history. On exit, stop the node and remove all files."""
    with tempfile.TemporaryDirectory(prefix="tally-console-demo.") as folder:
        ledger = Ledger(Path(folder))
        try:
            ledger.start({name: role for name, (role, _) in history.PEOPLE.items()})
            history.record_all(ledger)
            yield ledger
        finally:
            ledger.stop()
