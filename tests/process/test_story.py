#!/usr/bin/env python3
"""Goal: the commands of a page do what it shows. Method: one shell runs them in order; see runner/pages.py.

test_story.py [--without=PROGRAM] [PAGE [FOLDER]]

The default is docs/story.md, in an empty folder with the links "cluster" and "tools". --without omits the commands that
run one program.
"""

import argparse
import secrets
import shlex
from pathlib import Path

from runner.pages import local_shell, steps_of
from support import SOURCE, check


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("page", nargs="?", default=Path(SOURCE, "docs/story.md"))
    parser.add_argument("folder", nargs="?")
    parser.add_argument("--without")
    options = parser.parse_args()
    steps = [step for step in steps_of(options.page) if step.program != options.without]
    check(steps, f"{options.page} has no commands")
    address = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}.1"  # other tests may use 127.0.0.1
    with local_shell(options.folder) as shell:
        if not options.folder:
            shell.type(shlex.join(["ln", "-s", f"{SOURCE}/cluster", f"{SOURCE}/tools", "."]))
        for step in steps:
            step.command = step.command.replace("127.0.0.1", address)
            step.shown = [line.replace("127.0.0.1", address) for line in step.shown]
            shell.follow(step)
    print(f"{options.page}: {len(steps)} commands do what it says")


main()
