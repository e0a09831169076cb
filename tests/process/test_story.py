#!/usr/bin/env python3
"""Goal: a page says what is so. Method: one shell runs the commands of the page in order; their exit statuses and what they
print are compared with what the page shows.

test_story.py [PAGE [FOLDER]]     docs/story.md, in an empty folder with the links "cluster" and "tools"; or what is named
  --without=PROGRAM               leave out the commands that run this program"""
import argparse
import glob
import os
import random
import re
import signal
import subprocess
import tempfile
import time

from support import SOURCE, check

END = "the end of a command"
# A step fails when anything in it does, such as one round of a loop.
BEGIN = "set -Eo pipefail; trap 'status=$?' ERR\n"
STEP = "status=0\n{ %s\n} </dev/null\nprintf '\\n%s: %%d\\n' $status\n"


class Step:
    """A command, the lines that the page shows below it, and the exit status that it has there."""

    def __init__(self, line, command):
        self.line, self.command, self.shown, self.status = line, command, [], 0


def saving(page, start):
    """The step that saves the Python block whose first line is page[start]."""
    end = page.index("```", start)
    name = page[start].removeprefix("# ")
    check(any(line.split()[:3] == ["$", "python3", name] for line in page[end:]),
          "line %d: no command runs this Python example" % start)
    return Step(start, "cat >%s <<'END'\n%s\nEND" % (name, "\n".join(page[start:end])))


def steps_of(page):
    """In blocks of "```console": "$ " begins a command, two spaces continue it, "[16]" is an exit status.
    A block of "```python" begins with "# NAME.py" and is saved as that file, which a later command must run."""
    steps, inside = [], False
    for number, line in enumerate(page, 1):
        status = re.fullmatch(r"\[(\d+)\]", line)
        if line.startswith("```"):
            inside = line == "```console"
            if line == "```python":
                steps.append(saving(page, number))
        elif inside and line.startswith("$ "):
            steps.append(Step(number, line[2:]))
        elif inside and line.startswith("  ") and not steps[-1].shown:
            steps[-1].command += "\n" + line[2:]
        elif inside and status:
            steps[-1].status = int(status[1])
        elif inside:
            steps[-1].shown.append(line)
    return steps


def fits(shown, printed):
    """"..." stands for something, and on a line of its own for any number of lines."""
    lines = [r"(.*\n)*" if line == "..." else re.escape(line).replace(r"\.\.\.", ".+") + r"\n" for line in shown]
    return re.fullmatch("".join(lines), printed) is not None


def run(shell, step):
    shell.stdin.write(STEP % (step.command, END))
    shell.stdin.flush()
    printed = ""
    for line in shell.stdout:
        ended = re.fullmatch(END + r": (\d+)\n", line)
        if ended:
            return printed.removesuffix("\n"), int(ended[1])
        printed += line
    return printed, None


def tell(path, folder, without):
    """Run the page; what it started ends with it. Others use 127.0.0.1, too: here it is a random address."""
    with open(path, encoding="utf-8") as page:
        text = page.read().replace("127.0.0.1", "127.%d.%d.1" % (random.randint(20, 219), random.randint(2, 251)))
    steps = [step for step in steps_of(text.splitlines()) if step.command.split()[0] != without]
    check(steps, "%s has no commands" % path)
    shell = subprocess.Popen(["bash"], cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             text=True, start_new_session=True)
    try:
        shell.stdin.write(BEGIN)
        for step in steps:
            begun = time.monotonic()
            printed, status = run(shell, step)
            print("$ %s\n%s(%.1f s)" % (step.command, printed, time.monotonic() - begun), flush=True)
            where = "%s:%d: " % (path, step.line)
            check(status == step.status, where + "exit status %s, the page says %d" % (status, step.status))
            check(not step.shown or fits(step.shown, printed), where + "the page shows\n" + "\n".join(step.shown))
    finally:
        os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()
        # A sandbox's node has its own session, so it survives the shell of a page that failed.
        for sandbox in glob.glob(os.path.join(os.environ["TMPDIR"], "tally-sandbox.*")):
            subprocess.run(["tally", "sandbox", "stop", "--dir=" + sandbox], check=False)
    return len(steps)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("page", nargs="?", default=os.path.join(SOURCE, "docs/story.md"))
    parser.add_argument("folder", nargs="?")
    parser.add_argument("--without")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tally-story-", ignore_cleanup_errors=True) as folder:
        os.environ["TMPDIR"] = folder
        for name in "cluster", "tools":
            os.symlink(os.path.join(SOURCE, name), os.path.join(folder, name))
        count = tell(options.page, options.folder or folder, options.without)
        print("%s: %d commands do what it says" % (options.page, count))


main()
