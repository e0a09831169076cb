"""Runs `tally exec --store` in the current folder, with a server that only lists the checked copy."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support import check, until

SERVER = """#!/bin/sh
touch "$TALLY_CHECKED_DIR/intruder" 2>/dev/null
env >environment
echo $$ $(ls "$TALLY_CHECKED_DIR") >>starts
exec tail -f /dev/null
"""


@contextlib.contextmanager
def gate(words: str, command: str = "server", script: str = SERVER) -> Iterator[subprocess.Popen]:
    """Run a gate with the copy `copy` and the log `log`. It ends by SIGKILL, as in a crash."""
    program, *arguments = command.split()
    Path("starts").write_text("")
    Path(program).write_text(script)
    Path(program).chmod(0o755)
    line = ["tally", "exec", "--copy=copy", *words.split(), "--", f"./{program}", *arguments]
    with Path("log").open("w") as log, subprocess.Popen(line, stdin=subprocess.DEVNULL, stderr=log) as process:
        try:
            yield process
        except BaseException:
            print(Path("log").read_text())
            raise
        finally:
            keepers = Path(f"/proc/{process.pid}/task/{process.pid}/children")
            children = keepers.read_text().split() if process.poll() is None else []
            process.kill()
    until(lambda: not any(map(runs, children)), "the keeper ends with its gate")
    check(serving() is None, "a server has outlived its gate")


def runs(pid: str) -> bool:
    """Tell whether a process exists and is not a zombie."""
    try:
        return "State:\tZ" not in Path("/proc", pid, "status").read_text()
    except OSError:
        return False


def starts() -> list[list[str]]:
    """Return the process id of each server, and the names that it found."""
    return [line.split() for line in Path("starts").read_text().splitlines()]


def serving() -> set[str] | None:
    """Return the names that the running server found at its start."""
    return next((set(names) for pid, *names in starts() if runs(pid)), None)


def serves(*names: str) -> None:
    """Wait for a server that has started with exactly these names."""
    until(lambda: serving() == set(names), f"a server runs with {names}")


def logs(text: str, times: int = 1) -> None:
    """Wait for lines in the gate's log."""
    until(lambda: Path("log").read_text().count(text) >= times, f"the gate logs '{text}' {times} times")


def bytes_read(process: subprocess.Popen) -> int:
    """Return how many bytes the gate has read so far."""
    return int(Path(f"/proc/{process.pid}/io").read_text().split()[1])
