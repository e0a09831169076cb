#!/usr/bin/env python3
"""Goal: Porcupine rejects nodes whose followers answer without a read index, and accepts the real ones.

Method: test the model on hand-written histories, and then run the same chaos workload on both builds.
The mutated node is linked from the objects of the build that contains $TALLY_BIN_DIR (default:
build/chaos), which must be a build of this source tree. It needs root and Go.
"""

import argparse
import json
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parent.parent
sys.dont_write_bytecode = True
sys.path[:0] = [str(HERE.parent / "process"), str(HERE.parent / "mutation")]

from locate import SourceIndex
from mutants import Mutant
from runner import programs

from peer_cache import go_module, skip

MUTANT = SOURCE / "tests/mutation/mutants/follower_reads_without_read_index.mutant"
NODE = "tallyd_faults"
WORKLOAD = ("--only=partition_one_way", "--repeat=8", "--seed=1")
SKIPPED = 77


def link_mutant(build: Path, folder: Path) -> None:
    """Write the mutated node to `folder`. Its object precedes the archives, and so replaces their member."""
    ((path, text),) = Mutant(MUTANT).mutate(SOURCE, SourceIndex(SOURCE)).items()
    original, copy, compiled = SOURCE / path, folder / "mutant.c", folder / "mutant.o"
    copy.write_text(text, encoding="utf-8")
    database = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    words = shlex.split(next(entry["command"] for entry in database if entry["file"] == str(original)))
    words[words.index("-o") + 1] = str(compiled)
    words[words.index(str(original))] = str(copy)
    subprocess.run([*words, "-iquote", original.parent], cwd=build, check=True)
    commands = subprocess.check_output(["ninja", "-t", "commands", NODE], cwd=build, text=True)
    words = [word for word in shlex.split(commands.splitlines()[-1]) if word not in (":", "&&")]
    at = words.index("-o")
    words[at : at + 2] = [str(compiled), "-o", str(folder / NODE)]
    subprocess.run(words, cwd=build, check=True)


def chaos(name: str, folder: Path) -> tuple[int, str]:
    """Run the workload with the programs in `folder`. Return its exit status and Porcupine's verdict."""
    done = subprocess.run([SOURCE / "tests/process/chaos", *WORKLOAD, "--json"], stdout=subprocess.PIPE, text=True,
                          env=os.environ | {"TALLY_BIN_DIR": str(folder)}, check=False)
    if done.returncode == SKIPPED:
        skip(done.stdout.strip())
    last = done.stdout.strip().rpartition("\n")[2]
    if not last.startswith("{"):
        sys.exit(f"FAILED: the run with {name} did not reach its end:\n{done.stdout}")
    facts = json.loads(last)
    print(f"{name}: {facts['wrong answers']} wrong answers; Porcupine: {facts['porcupine']}", flush=True)
    return done.returncode, facts["porcupine"]


def main() -> None:
    """Exit with 0 if Porcupine tells the builds apart."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    go_module(HERE / "porcupine_judge")
    subprocess.run(["go", "test", "."], cwd=HERE / "porcupine_judge", check=True)
    programs.build()
    real = Path(os.environ["TALLY_BIN_DIR"]).resolve()
    with tempfile.TemporaryDirectory(prefix="tally-mutant-") as name:
        mutated = Path(name)
        link_mutant(real.parent, mutated)
        for program in real.iterdir():
            if program.name != NODE:
                (mutated / program.name).symlink_to(program)
        if not chaos("the mutant", mutated)[1].startswith("not linearizable"):
            sys.exit("FAILED: Porcupine did not reject the mutant")
    status, verdict = chaos("the real build", real)
    if status != 0 or not verdict.startswith("linearizable"):
        sys.exit("FAILED: the real build did not pass")


if __name__ == "__main__":
    main()
