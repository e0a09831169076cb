#!/usr/bin/env python3
"""cluster/local can be run again after a mistake, and leaves an existing cluster as it is."""
import os
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, check, good, run


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        make = [os.path.join(SOURCE, "cluster/local"), "make", "--dir=" + folder, "--nodes=1", "--policy=small"]
        check(run(*make, "--people=alice:membr bob:admin").status != 0, "an unknown role was accepted")
        good(*make, "--people=alice:admin bob:admin")
        config = Path(folder, "n1.yaml").read_text()
        again = run(*make, "--people=alice:admin bob:admin")
        check(again.status == 13 and "already has a cluster" in again.text, again.text)
        check(Path(folder, "n1.yaml").read_text() == config, "the configuration was changed")


main()
