"""A family of processes for a supervisor to stop, and the means to observe it.

Run as a program, `process_tree.py FOLDER ROLE...` is the family. Its first process forks one
child for each ROLE. Each process appends "NAME ready" to FOLDER/events, and later a line for each
signal that it handles. All hold a lock on FOLDER/alive, which shows in any PID namespace whether
one is left. SIGTERM ends a process unless its role includes `stubborn`; `first:ROLE` gives the
first process a role. Each ends by itself once FOLDER is removed.
"""

import fcntl
import os
import select
import signal
import subprocess
import sys
from pathlib import Path
from typing import NoReturn

HANDLED = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGUSR1, signal.SIGRTMIN + 3)


class Family:
    """The test's view of a family in `folder`."""

    def __init__(self, folder: Path, *roles: str) -> None:
        """Create the folder. `words` is the command that starts the family."""
        folder.mkdir()
        self.folder = folder
        self.words = [sys.executable, "-IS", __file__, str(folder), *roles]
        self.names = ["first", *(role for role in roles if not role.startswith("first:"))]
        for name in ("events", "alive"):
            (folder / name).touch()

    def events(self) -> list[str]:
        """Return the lines that the processes have written."""
        return (self.folder / "events").read_text().splitlines()

    def ready(self) -> bool:
        """Tell whether every process has started."""
        return {f"{name} ready" for name in self.names} <= set(self.events())

    def gone(self) -> bool:
        """Tell whether every process has ended."""
        with (self.folder / "alive").open() as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return False
            return True


def children(pid: int) -> list[int]:
    """Return the children of a process's main thread."""
    return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def has_ended(pid: int | str) -> bool:
    """Return whether a process has exited, even if its parent has not yet waited for it."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True


def unshare(*options: str) -> list[str] | None:
    """Return the words that run a command in new namespaces, or None if that is not permitted."""
    words = ["unshare", "--map-root-user", *options]
    try:
        subprocess.run([*words, "true"], capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        sys.stdout.write(f"skipped: this system does not permit {' '.join(words)}\n")
        return None
    return words


def _live(folder: Path, name: str, role: str) -> NoReturn:
    def write(text: str) -> None:
        with (folder / "events").open("a") as file:
            file.write(f"{name} {text}\n")

    if "session" in role:
        os.setsid()
    if "orphan" in role and os.fork() != 0:
        os._exit(0)
    write("ready")
    if "stopped" in role:
        os.kill(os.getpid(), signal.SIGSTOP)
    while folder.exists():
        info = signal.sigtimedwait(HANDLED, 1)
        if info is None or info.si_signo not in HANDLED:
            continue
        write(str(info.si_signo))
        if info.si_signo == signal.SIGTERM and "late" in role and os.fork() == 0:
            _live(folder, "newborn", "session")
        while "forking" in role and folder.exists():
            if os.fork() != 0:
                os._exit(0)
            os.setsid()
            select.select([], [], [], 0.005)
        if info.si_signo == signal.SIGTERM and "stubborn" not in role:
            break
    os._exit(7)


def _main() -> None:
    folder, own = Path(sys.argv[1]), ""
    signal.pthread_sigmask(signal.SIG_BLOCK, HANDLED)
    fcntl.flock(os.open(folder / "alive", os.O_RDONLY), fcntl.LOCK_SH)
    for role in sys.argv[2:]:
        if role.startswith("first:"):
            own = role
        elif os.fork() == 0:
            _live(folder, role, role)
    _live(folder, "first", own)


if __name__ == "__main__":
    _main()
