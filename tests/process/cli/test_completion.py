#!/usr/bin/env python3
"""Goal: bash, zsh and fish complete commands, options, values, topics and paths.

Method: each real shell runs at a terminal with the printed script. A line with tabs is typed, and a stand-in for
`tally` saves the words that the shell then runs.
"""

import os
import pty
import select
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import check, good, read_terminal

LINES = {
    "quaran\tm/1": "quarantine m/1",
    "principal onb\tbob": "principal onboard bob",
    "evaluate retr\t": "evaluate retract",
    "evaluate \tm/1": "evaluate m/1",
    "revoke m/1 --cau\tsaf\t--verb\t": "revoke m/1 --cause=safety --verbose",
    "revoke m/1 --cause priv\t": "revoke m/1 --cause privacy",
    "breakglass open i --actions=roll-back,quar\t": "breakglass open i --actions=roll-back,quarantine",
    "revoke m/1 --ack=com\t": "revoke m/1 --ack=committed",
    "release m/1 --report=rev\t": "release m/1 --report=review.pdf",
    "release m/1 --comment=rev\t": "release m/1 --comment=rev",
    "verify rev\t": "verify review.pdf",
    "help exit-\t": "help exit-codes",
    "help report appr\t": "help report approvals",
    "completion z\t": "completion zsh",
}
SHELLS = {
    "bash": (["--norc", "-i"], 'eval "$(tally completion bash)"'),
    "zsh": (["-f", "-i"], 'autoload compinit; compinit -uD; eval "$(tally completion zsh)"'),
    "fish": (["--no-config", "-i"], "tally completion fish | source"),
}
STAND_IN = """#!/bin/sh
case "$1 $2" in "__complete "* | "completion $SHELL_NAME") [ "$1" = completion ] && [ -e ../loaded ] || {{
    : >../loaded; exec {tally} "$@"; }} ;; esac
echo "$@" >>../ran
"""
PATIENCE_S = 60


def type_lines(command: list[str], lines: list[str], folder: Path, environment: dict[str, str]) -> bytes:
    """Type each line once the previous one has run, and return what the terminal showed."""
    pid, ours = pty.fork()
    if pid == 0:
        os.chdir(folder)
        os.execvpe(command[0], command, environment)
    shown = b""
    with open(ours, "r+b", buffering=0) as terminal:
        for number, line in enumerate(lines):
            terminal.write(f"{line}; printf 'done%s\\n' {number}\r".encode())
            while f"done{number}\r\n".encode() not in shown:
                check(select.select([terminal], [], [], PATIENCE_S)[0], f"{line!r} hangs: {shown[-500:]!r}")
                shown += read_terminal(terminal)
    os.waitpid(pid, 0)  # the shell ends with its terminal
    return shown


def completes(shell: str, home: Path) -> None:
    options, load = SHELLS[shell]
    for name in "bin", "work":
        (home / name).mkdir()
    (home / "work/review.pdf").touch()
    (home / "bin/tally").write_text(STAND_IN.format(tally=shutil.which("tally")))
    (home / "bin/tally").chmod(0o755)
    environment = {"HOME": str(home), "PATH": f"{home}/bin:{os.environ['PATH']}", "TERM": "vt100", "SHELL_NAME": shell}
    shown = type_lines([shell, *options], [load, *(f"tally {line}" for line in LINES)], home / "work", environment)
    ran = (home / "ran").read_text().splitlines()
    check(ran == list(LINES.values()), f"{shell} ran {ran}\n{shown[-1000:]!r}")


def main() -> None:
    check("__complete" not in good("tally", "help", "--markdown").out, "the hidden command is listed")
    for shell in SHELLS:
        if shutil.which(shell) is None:
            print(f"skipped {shell}, which is not installed")
            continue
        with tempfile.TemporaryDirectory() as home:
            completes(shell, Path(home))


main()
