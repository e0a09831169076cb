#!/usr/bin/env python3
"""Goal: only yes, no and warnings have colour, and only at a terminal; the help's front page follows the tutorial.

Method: commands in a sandbox, at a terminal and in a pipe.
"""

import json
import os
import re
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, at_terminal, check, good, run

CHECK = ["tally", "check", "--environment=production", "adapter"]
WARNS = ["tally", "request", "assistant/2", "--expires=3m", "--dry-run"]
COLOURED = re.compile(r"\x1b\[3\dm(yes|no|warning)\x1b\[m")


def front_page() -> None:
    tutorial = Path(SOURCE, "docs/tutorial.md").read_text(encoding="utf-8")
    page = good("tally", "--help").out.partition("More commands")[0]
    commands = re.findall(r"^  (\S+(?: \S+)?)  ", page, re.MULTILINE)
    check("check" in commands, f"the front page was not understood:\n{page}")
    for command in commands:
        check(re.search(rf"^\$ .*tally {command}\b", tutorial, re.MULTILINE), f"the tutorial does not run {command}")


def coloured_words(*command: str, **variables: str) -> set[str]:
    """Run a command at a terminal, on which nothing but these words may have an escape sequence."""
    shown = at_terminal(*command, env=os.environ | {"TERM": "xterm", "NO_COLOR": ""} | variables).out
    check("\x1b" not in COLOURED.sub("", shown).replace("\x1b[K", ""), f"{command} shows {shown!r}")
    return set(COLOURED.findall(shown))


def has_colour(word: str, command: list[str]) -> None:
    check(word in coloured_words(*command), f"{word} has no colour")
    check(not coloured_words(*command, NO_COLOR="1"), "NO_COLOR is ignored")
    check(not coloured_words(*command, TERM="dumb"), "a dumb terminal gets colour")
    check(coloured_words(*command, "--json") <= {"warning"}, "JSON has colour")
    piped = run("env", "-u", "NO_COLOR", "TERM=xterm", *command).text
    check(word in piped and "\x1b" not in piped, f"a pipe gets {piped!r}")


def colours() -> None:
    good("tally", "register", "assistant/2", "--base=tiny-llama", "adapter")
    has_colour("no", CHECK)
    has_colour("warning", WARNS)
    good("tally", "evaluate", "assistant/2", "--category=quality", "--report=sample-results/adapter.json")
    good("tally", "request", "assistant/2", "--reason=\x1b[32myes\x1b[m \x1b[2J")
    check("yes" not in coloured_words("tally", "pending", "assistant/2", "--key=bob"), "a reason sets a colour")
    check(not coloured_words("tally", "\x1b[32myes\x1b[m"), "an error repeats an escape sequence")
    good("tally", "approve", "assistant/2", "--key=bob")
    good("tally", "promote", "assistant/2", "--key=carol")
    has_colour("yes", CHECK)


def main() -> None:
    front_page()
    with tempfile.TemporaryDirectory() as home:
        dump = "import json, os; print(json.dumps(dict(os.environ)))"
        script = f'eval "$(tally sandbox start --dir="$0/box")" && python3 -c "{dump}"'
        os.environ.update(json.loads(good("sh", "-c", script, home).out))
        try:
            os.chdir(os.environ["TALLY_SANDBOX"])
            colours()
        finally:
            os.chdir(home)
            good("tally", "sandbox", "stop")


main()
