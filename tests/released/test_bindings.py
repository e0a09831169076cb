#!/usr/bin/env python3
"""Goal: programs that use a release's Go module, or host its WebAssembly module, keep working.

Method: as in test_lists.py, the list that is made from this checkout must have every line of the last release's list.

test_bindings.py go [DIR]      the exported names of lib/go, with their types
test_bindings.py wasm [DIR]    the interface of the WebAssembly module that is committed in lib/go
test_bindings.py wasm-built    the interface of the module that cluster/verifier has built from the sources

With DIR, the script writes the list there (tests/released/make)."""

import os
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "process"))
from runner.verifier_page import built
from support import SOURCE, good

import promises
import wasm_names

GO_MODULE = Path(SOURCE, "lib/go")


def require(program: str) -> None:
    if shutil.which(program) is None:
        print(f"skipped: {program} is not installed")
        sys.exit(77)


def go() -> set[str]:
    require("go")
    # These are the settings of tests/peers/peer_cache.py, so that the tests share Go's build cache.
    os.environ.update(CGO_ENABLED="0", GOFLAGS="-trimpath -buildvcs=false", GOTOOLCHAIN="local")
    names = good("go", "run", "go_names.go", GO_MODULE, cwd=HERE, timeout=600).out.splitlines()
    return {*names, *(line for line in (GO_MODULE / "go.mod").read_text().splitlines() if line.startswith("module "))}


def wasm(module: Path) -> set[str]:
    require("node")
    return set(wasm_names.names(module))


def main() -> None:
    match sys.argv[1:2]:
        case ["go"]:
            name, today = "go.txt", go()
        case ["wasm"]:
            name, today = "wasm.txt", wasm(GO_MODULE / "internal/verifier/tally-verify.wasm")
        case ["wasm-built"]:
            name, today = "wasm.txt", wasm(built("tally-verify.wasm"))
        case _:
            sys.exit(__doc__)
    if sys.argv[2:]:
        promises.write(Path(sys.argv[2], name), today)
    else:
        promises.compare(name, today)


if __name__ == "__main__":
    main()
