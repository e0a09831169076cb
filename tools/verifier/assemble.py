#!/usr/bin/env python3
"""assemble.py BUILD_DIR: write tally-verify.html from page/, the modules and the licences of their libraries.
The licences are also written to NOTICES, which accompanies tally-verify.wasm alone.

Browsers do not load modules from file://, so the modules that each program imports are joined into one script. They
share its scope, and a name that two of them declare is a syntax error."""

import base64
import hashlib
import html
import re
import sys
from pathlib import Path
from string import Template

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "dev"))
from libraries import embedded

PAGE = Path(__file__).resolve().parent / "page"
IMPORT = re.compile(r"^import \{[^}]*\} from '\./(\w+\.js)';\n", re.MULTILINE)
# Debian's copyright files only refer to the texts of these licences.
COMMON_LICENCES = [Path("/usr/share/common-licenses", name) for name in ("Apache-2.0", "CC0-1.0")]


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


def notices(build: Path) -> str:
    """The name, version and copyright file of each library in the module, and the licences to which those refer."""
    if not embedded(build, "tally-audit.wasm") <= embedded(build, "tally-verify.wasm"):
        sys.exit("tools/verifier/assemble.py: tally-audit.wasm has a library that the notices and the SBOM would omit")
    files = {f"{item.name} {item.version}": Path(item.notice) for item in sorted(embedded(build, "tally-verify.wasm"))}
    files |= {str(path): path for path in COMMON_LICENCES}
    for path in files.values():
        if not path.is_file():
            sys.exit(f"tools/verifier/assemble.py: {path} is missing; reinstall its package with its documentation")
    return "\n".join(f"==== {title} ====\n\n{path.read_text(encoding='utf-8')}" for title, path in files.items())


def main(build: Path) -> None:
    page, relay = script("page.js"), script("relay.js")
    early_drop = script("../../console/early-drop.js")
    all_notices = notices(build)
    (build / "NOTICES").write_bytes(all_notices.encode())
    text = Template((PAGE / "index.html").read_text(encoding="utf-8")).substitute(
        hashes=f"{permission(early_drop)} {permission(page)} {permission(relay)}",
        style=(PAGE / "style.css").read_text(encoding="utf-8"),
        version=version(),
        licences=html.escape(all_notices),
        module=base64.b64encode((build / "tally-verify.wasm").read_bytes()).decode(),
        worker=script("worker.js"),
        audit_module=base64.b64encode((build / "tally-audit.wasm").read_bytes()).decode(),
        audit_worker=script("audit_worker.js"),
        early_drop=early_drop,
        relay=relay,
        script=page,
    )
    (build / "tally-verify.html").write_bytes(text.encode())


if __name__ == "__main__":
    main(Path(sys.argv[1]))
