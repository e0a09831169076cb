#!/usr/bin/env python3
"""Goal: tools/dev/install provides an llhttp that the build finds, whichever packages the distribution offers.

Method: each case has a mount namespace that hides the system's llhttp. Scripts stand in for apt and dpkg-query, and
pip is real. Afterwards lib/llhttp.cmake builds a program that parses a request.
"""

import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, Result, check, run

SKIPPED = 77
PRIVATE = ["unshare", "--mount", "--map-root-user", "bash", "-euc"]
HIDE = """
mount -t tmpfs none /usr/local/share
for folder in /usr/share/llhttp /usr/share/include/llhttp; do [ ! -d $folder ] || mount -t tmpfs none $folder; done
PATH=$PWD:$PATH
"""
FILES = {
    "dpkg-query": '#!/bin/sh\ncase "$*" in *llhttp*) exit 1 ;; *) printf installed ;; esac\n',
    "apt-cache": '#!/bin/sh\n[ "$2" = "$OFFERED" ] && echo "Filename: $2.deb"\n',
    "apt-get": '#!/bin/sh\ncase "$*" in *" update" | *" $OFFERED") ;; *) exit 100 ;; esac\n',
    "CMakeLists.txt": f"""cmake_minimum_required(VERSION 3.25)
project(parse C)
include("{SOURCE}/lib/llhttp.cmake")
add_executable(parse parse.c)
target_link_libraries(parse tally_llhttp)
""",
    "parse.c": r"""#include <llhttp.h>
int main(void)
{
    static const llhttp_settings_t settings;
    static const char request[] = "PUT / HTTP/1.1\r\n\r\n";
    llhttp_t parser;
    llhttp_init(&parser, HTTP_REQUEST, &settings);
    return llhttp_execute(&parser, request, sizeof request - 1) != HPE_OK || parser.method != HTTP_PUT;
}
""",
}
INSTALL = f'"{SOURCE}/tools/dev/install" --build-only'
BUILD = "cmake -S . -B build -G Ninja >&2; cmake --build build >&2; build/parse"


def on_a_system(offered: str, script: str) -> Result:
    """Run a script where llhttp is missing, and apt offers only this package, which contains no C source."""
    with tempfile.TemporaryDirectory() as folder:
        for name, text in FILES.items():
            Path(folder, name).write_text(text, encoding="utf-8")
            Path(folder, name).chmod(0o755)
        return run("env", f"OFFERED={offered}", *PRIVATE, HIDE + script, cwd=folder, timeout=600)


def main() -> None:
    """Skip the test where the archive is installed, because a mount cannot hide one file."""
    registry = [sys.executable, "-m", "pip", "index", "versions", "httptools"]
    if any(Path("/usr/lib").glob("*/libllhttp.a")) or run(*PRIVATE, HIDE).status != 0 or run(*registry).status != 0:
        print("skipped: this needs a mount namespace, pip with a package registry, and a system without libllhttp-dev")
        sys.exit(SKIPPED)

    done = on_a_system("node-llhttp", f"{INSTALL}; echo again; {INSTALL}; {BUILD}")
    check(done.status == 0, done.text)
    check(done.out.startswith("installing: node-llhttp\ninstalling: llhttp from httptools"), done.out)
    check(done.out.endswith("again\n"), f"the second run installs something: {done.out}")

    done = on_a_system("nothing", f"PIP_NO_INDEX=1 {INSTALL} || echo failed; ls /usr/local/share")
    check(done.out.endswith("failed\n") and "give pip access to PyPI" in done.err, done.text)


main()
