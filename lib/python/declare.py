"""Write the C source of tally_ledger._tally, from what a compiler sees in the public headers.

declare.py COMPILER INCLUDE_DIR TARGET
"""

import re
import subprocess
import sys
from pathlib import Path

from cffi import FFI

# What libtally calls back, whose types are checked when it is given to a function.
MORE = """
extern "Python" {
    void on_progress(void *context, uint64_t done, uint64_t total);
    void on_note(void *context, const char *text);
    void on_routine_note(void *context, const char *text);
    void on_done(void *context, const struct tally_recorded *recorded);
    void on_left_over(void *context, const struct tally_recorded *recorded);
    enum tally_err on_sign(void *context, const uint8_t *message, size_t size,
                           uint8_t ret_signature[64], struct tally_diag *diag);
}
"""
# A Python that was built for an old glibc lacks os.memfd_create().
MEMFD = """
#define MFD_CLOEXEC ...
int memfd_create(const char *name, unsigned int flags);
"""


def declarations(compiler: str, include: Path, source: str) -> str:
    """The preprocessed lines of the headers below `include`, without those of others."""
    command = [compiler, "-E", "-I", str(include), "-D__attribute__(x)=", "-"]
    seen = subprocess.run(command, input=source, capture_output=True, text=True, check=True).stdout
    lines, wanted = [], False
    for line in seen.splitlines():
        if marker := re.match(r'# \d+ "(.*?)"', line):
            wanted = marker[1].startswith(str(include))
        elif wanted:
            lines.append(line)
    return "\n".join(lines)


def main() -> None:
    compiler, include, target = sys.argv[1], Path(sys.argv[2]), sys.argv[3]
    headers = sorted(path.name for path in (include / "tally").glob("*.h"))
    source = "".join(f"#include <tally/{name}>\n" for name in headers)
    ffi = FFI()
    ffi.cdef(declarations(compiler, include, source) + MORE + MEMFD)
    ffi.set_source("tally_ledger._tally", source + "#include <sys/mman.h>\n")
    ffi.emit_c_code(target)


main()
