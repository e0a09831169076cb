"""A parser for the commands of the manual's pages, and a shell that compares their results with what a page shows.

In a `console` block, "$ " or "NAME$ " begins a command, two spaces continue it, and "[16]" is its exit status. Other
lines are its output. A `python` block begins with "# NAME.py", and is saved as that file. A `yaml` block that begins
with "# Append to FILE" is appended to that file, at the prompt of the preceding command. The HASH of
"tally sign HASH" is the one that the shell's last command printed, or else that of another shell. The words LINK and
LINE are messages between people too: the last link of `tally invite`, and the last line of `tally join`.
"""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from support import check

END = "the end of a command"
# A step fails when anything in it does, such as one round of a loop.
BEGIN = "set -Eo pipefail; trap 'status=$?' ERR\n"
STEP = "status=0\n{ %s\n} </dev/null\nprintf '\\n%s: %%d\\n' $status\n"
APPEND = "# Append to "
MESSAGES = {"LINK": ("tally invite", r"\S+/join/[0-9a-f]{64}"), "LINE": ("tally join", r"[\w.-]+\+[0-9a-f]{8}\+\S+")}
MESSAGES["tally sign HASH"] = ("tally principal onboard", r"tally sign [0-9a-f]{64}")
sent: dict[str, str] = {}


@dataclass
class Step:
    """A command, with the output and the exit status that the page shows."""

    command: str
    where: str = "the test"
    heading: str = ""
    prompt: str = ""
    shown: list[str] = field(default_factory=list)
    status: int = 0

    @property
    def program(self) -> str:
        return self.command.split()[0]


def writing(redirection: str, lines: list[str]) -> str:
    """Return the command that writes the lines up to the end of their block."""
    return "\n".join([f"cat {redirection} <<'END'", *lines[: lines.index("```")], "END"])


def steps_of(path: str | Path) -> list[Step]:
    """Return the steps of a page."""
    lines = Path(path).read_text(encoding="utf-8").splitlines()
    steps: list[Step] = []
    inside, heading = False, ""
    for number, line in enumerate(lines, 1):
        where, rest = f"{path}:{number}", lines[number:]
        if line == "```python":
            name = rest[0].removeprefix("# ")
            check(any(later.split()[:3] == ["$", "python3", name] for later in rest), f"{where}: no command runs this")
            steps.append(Step(writing(f">{name}", rest), where, heading))
        elif line == "```yaml" and rest[0].startswith(APPEND):
            steps.append(Step(writing(">>" + rest[0].removeprefix(APPEND), rest), where, heading, steps[-1].prompt))
        elif line.startswith("```"):
            inside = line == "```console"
        elif not inside:
            heading = line[3:] if line.startswith("## ") else heading
        elif typed := re.fullmatch(r"(\w*)\$ (.*)", line):
            steps.append(Step(typed[2], where, heading, typed[1]))
        elif line.startswith("  ") and not steps[-1].shown:
            steps[-1].command += "\n" + line[2:]
        elif status := re.fullmatch(r"\[(\d+)\]", line):
            steps[-1].status = int(status[1])
        else:
            steps[-1].shown.append(line)
    return steps


def for_sandbox(steps: list[Step]) -> list[Step]:
    """Change the guides' steps as guides/register.md tells a reader who has a sandbox, and so everyone's keys."""
    changed = []
    for step in steps:
        command = re.sub(r"(--with=\w+)\.pub", r"\1", step.command)
        if (command, step.status) == ("wait $!", 22):  # no quarantine precedes a revocation that has both signatures
            changed.append(replace(step, status=21))
        elif not command.startswith(("scp ", "tally sign ")):
            waits = "--with=" in command and step.status == 25
            changed.append(replace(step, command=command, status=0 if waits else step.status))
    return changed


def fits(shown: list[str], printed: str) -> bool:
    """Compare output. "..." stands for some text, and on a line of its own for any number of lines."""
    lines = [r"(.*\n)*" if line == "..." else re.escape(line).replace(r"\.\.\.", ".+") + r"\n" for line in shown]
    return re.fullmatch("".join(lines), printed) is not None


class Shell:
    """A bash that keeps its variables and its background jobs from one step to the next."""

    def __init__(self, *words: str) -> None:
        self.process = subprocess.Popen(
            words,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        self.process.stdin.write(BEGIN)
        self.printed = ""

    def follow(self, step: Step) -> str:
        """Run a step, which must do what the page shows, and return its output."""
        print(f"{step.prompt}$ {step.command}", flush=True)
        begun, printed, status = time.monotonic(), "", None
        suggested = re.search(r"tally sign [0-9a-f]{64}", self.printed)
        command = step.command.replace("tally sign HASH", suggested[0]) if suggested else step.command
        for word, message in sent.items():
            command = re.sub(rf"\b{word}\b", message, command)
        self.process.stdin.write(STEP % (command, END))
        self.process.stdin.flush()
        for line in self.process.stdout:
            if ended := re.fullmatch(END + r": (\d+)\n", line):
                printed, status = printed.removesuffix("\n"), int(ended[1])
                break
            printed += line
        print(f"{printed}({time.monotonic() - begun:.1f} s)", flush=True)
        check(status == step.status, f"{step.where}: exit status {status} instead of {step.status}")
        check(not step.shown or fits(step.shown, printed), "\n".join([f"{step.where}: the page shows", *step.shown]))
        self.printed = printed
        for word, (sender, pattern) in MESSAGES.items():
            if command.startswith(sender) and (found := re.search(pattern, printed)):
                sent[word] = found[0]
        return printed

    def type(self, command: str, status: int = 0) -> str:
        """Run a command that is on no page, and return its output."""
        return self.follow(Step(command, status=status))


@contextlib.contextmanager
def local_shell(folder: str | None = None) -> Iterator[Shell]:
    """Yield a shell in a folder, by default an empty one. Its jobs and its sandboxes end with it."""
    with tempfile.TemporaryDirectory(prefix="tally-story-", ignore_cleanup_errors=True) as temporary:
        shell = Shell("env", f"--chdir={folder or temporary}", f"TMPDIR={temporary}", "bash")
        try:
            yield shell
        finally:
            os.killpg(shell.process.pid, signal.SIGKILL)
            shell.process.wait()
            # A sandbox's node has its own session, so it survives the shell.
            for sandbox in Path(temporary).glob("tally-sandbox.*"):
                subprocess.run(["tally", "sandbox", "stop", f"--dir={sandbox}"], check=False)
