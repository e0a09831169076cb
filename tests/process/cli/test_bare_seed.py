#!/usr/bin/env python3
"""Goal: no error repeats a bare seed, unless the option expects a hash.

Method: a seed is the value of each distinct option and argument in the command reference, on a
real node. With the argument `all`, each option is tried in every command that has it.
"""

import hashlib
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, run

SEED = hashlib.sha256(b"a seed").hexdigest()
HASH = re.compile(r"HASH|HEX|ROOT|SHA256")
ROW = re.compile(r"^\| `(--[a-z-]+=)([^`]+)`( \(required\))?", re.MULTILINE)
SERVERS = ("bench", "cluster watch", "console", "sandbox start", "sandbox stop", "tiles")


def command_lines(values: dict[str, str], *, every: bool) -> Iterator[list[str]]:
    """Yield command lines that have the required options, and the seed in one place."""
    seen = set()
    introduction, *sections = good("tally", "help", "--markdown").out.split("\n### tally ")
    common = {option: form for option, form, _ in ROW.findall(introduction)}
    for section in sections:
        name = section.partition("\n")[0]
        if name in SERVERS:
            continue
        usage = section.partition(f"usage: tally {name}")[2].partition("```")[0]
        named = section.partition("(#common-options):")[2].partition("\n\n")[0]
        options = ROW.findall(section) + [
            (option + "=", common[option + "="], required)
            for option, required in re.findall(r"`(--[a-z-]+)`(\s\(required\))?", named)
            if option + "=" in common
        ]
        # A leading word before the options replaces one of them.
        usage = re.sub(r"^ \[?[A-Z/]+\]?(?=\s+(\[?-|\[common))", "", usage)
        arguments = [word for word in usage.split() if re.match(r"\[?[A-Z]", word) and word != "MODEL/VERSION"]
        words = {
            option: option + values.get(option, values.get(form, "x"))
            for option, form, required in options
            if required
        } | dict.fromkeys(arguments, ".")
        places = [(option, form, option + SEED) for option, form, _ in options]
        for place, form, word in places + [(one, one, SEED) for one in arguments]:
            if not HASH.search(form) and (every or (place, form) not in seen):
                seen.add((place, form))
                yield ["tally", *name.split(), *(words | {place: word}).values()]


def main() -> None:
    """Run every command line, and report all that repeat the seed."""
    with Cluster(nodes=1) as cluster:
        os.environ.update(cluster.env)
        values = {
            "--cluster=": cluster.env["TALLY_CLUSTER"],
            "--from-log=": cluster.env["TALLY_CLUSTER"],
            "--trust=": cluster.env["TALLY_TRUST"],
            "--key=": cluster.key("author"),
            "MODEL/VERSION": "m/1",
            "N": "1",
        }
        lines = list(command_lines(values, every=sys.argv[1:] == ["all"]))
        check(len(lines) > 150, f"the reference has only {len(lines)} options")
        lines += [["tally", SEED], ["tally", "version", SEED], ["tallyd", SEED]]
        lines += [["tallyd", "init", f"--config={SEED}"], ["tallyd", f"--member={SEED}"]]
        lines += [["tally", "cluster", "status", f"--cluster={SEED}"]]
        shown = []
        for number, words in enumerate(lines):
            folder = cluster.path(f"run{number}")
            os.mkdir(folder)
            result = run(*words, cwd=folder, timeout=30)
            recorded = "receipt in" in result.out  # a valid name is reported as it was recorded
            if SEED[:9] in (result.text if result.status and not recorded else result.err):
                shown.append(f"{' '.join(words[:3])}: {result.text}")
        check(not shown, f"{len(shown)} of {len(lines)} repeat the seed:\n" + "".join(shown))
        result = run("tally", "get", f"--event={SEED}-")
        check(SEED in result.text, f"a hash stays whole: {result.text}")


main()
