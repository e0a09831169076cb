#!/usr/bin/env python3
"""assemble.py BUILD_DIR: write tally-verify.html from page/, the module and the licences of its libraries.
The licences are also written to NOTICES, which accompanies the module alone.

Browsers do not load modules from file://, so the modules that each program imports are joined into one script. They
share its scope, and a name that two of them declare is a syntax error."""

import base64
import hashlib
import html
import re
import sys
from pathlib import Path
from string import Template

PAGE = Path(__file__).resolve().parent / "page"
IMPORT = re.compile(r"^import \{[^}]*\} from '\./(\w+\.js)';\n", re.MULTILINE)
LIBRARIES = ["jansson/LICENSE", "libsodium/LICENSE", "libyaml/License", "protobuf-c/LICENSE", "zlib/LICENSE"]
# wasi-libc and the compiler's runtime come as binaries, and a system may be installed without their documentation.
RUNTIME = (
    "wasi-libc, with parts of musl, cloudlibc and dlmalloc, and LLVM's compiler-rt are under the Apache License 2.0\n"
    "with LLVM exceptions, the MIT and BSD licences, and CC0. Debian's packages wasi-libc and libclang-rt-dev-wasm32\n"
    "have their notices.\n"
)


def program(name: str, joined: set[str]) -> str:
    """The module's text, after that of every module that it needs and that is not in `joined` yet."""
    if name in joined:
        return ""
    joined.add(name)
    text = (PAGE / name).read_text(encoding="utf-8")
    before = "".join(program(imported, joined) for imported in IMPORT.findall(text))
    return before + re.sub(r"^export ", "", IMPORT.sub("", text), flags=re.MULTILINE)


def script(name: str) -> str:
    text = f"\n'use strict';\n{program(name, set())}"
    if re.search(r"</script|<!--", text, re.IGNORECASE):
        sys.exit(f"{name} or one of its imports contains text that would end its script element")
    return text


def permission(text: str) -> str:
    """The words with which a content security policy permits this script."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def version() -> str:
    project = (PAGE.parents[2] / "CMakeLists.txt").read_text(encoding="utf-8")
    return project.partition("project(tally VERSION ")[2].split()[0]


def main(build: Path) -> None:
    page, relay = script("page.js"), script("relay.js")
    licences = (build / "sources" / name for name in LIBRARIES)
    notices = [f"{path.parent.name}\n\n{path.read_text(encoding='utf-8')}" for path in licences]
    all_notices = "\n\n".join([*notices, RUNTIME])
    (build / "NOTICES").write_bytes(all_notices.encode())
    text = Template((PAGE / "index.html").read_text(encoding="utf-8")).substitute(
        hashes=f"{permission(page)} {permission(relay)}",
        style=(PAGE / "style.css").read_text(encoding="utf-8"),
        version=version(),
        licences=html.escape(all_notices),
        module=base64.b64encode((build / "tally-verify.wasm").read_bytes()).decode(),
        worker=script("worker.js"),
        relay=relay,
        script=page,
    )
    (build / "tally-verify.html").write_bytes(text.encode())


if __name__ == "__main__":
    main(Path(sys.argv[1]))
