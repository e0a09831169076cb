"""Builds and runs tests/peers/porcupine_judge, which checks an exported history with Porcupine."""

import contextlib
import io
import subprocess
import sys
from pathlib import Path

PEERS = Path(__file__).resolve().parents[2] / "peers"
sys.path.append(str(PEERS))

from peer_cache import go_module


class Porcupine:
    """The program, or the reason why this machine cannot build it."""

    def __init__(self) -> None:
        """Build the program. This may need the Go module proxy, so do it before entering a namespace."""
        self.program: Path | None = None
        with contextlib.redirect_stdout(io.StringIO()) as said, contextlib.suppress(SystemExit):
            self.program = go_module(PEERS / "porcupine_judge")
        self.skipped = " ".join(said.getvalue().split())

    def judge(self, history: Path) -> tuple[bool, str]:
        """Return whether the run must fail, and the verdict. A timeout makes it fail."""
        if self.program is None:
            return False, self.skipped
        words = [self.program, history, history.with_name("porcupine.html")]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        return done.returncode != 0, (done.stdout + done.stderr).strip() or f"exit {done.returncode}"
