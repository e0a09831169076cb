"""The licences of an embedded library, as fields of a CycloneDX component.

The section "The SBOM" of docs/reference/installation.md states the rules.
"""

import re
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

from libraries import Library

SAME_IN_SPDX = "Apache-2.0 BSD-2-Clause BSD-3-Clause CC-BY-3.0 CC-BY-4.0 CC-BY-SA-4.0 CC0-1.0 ISC MIT Unlicense Zlib"
SPDX = {name.lower(): name for name in SAME_IN_SPDX.split()} | {
    "apache-2-llvm-exceptions": "Apache-2.0 WITH LLVM-exception",
    "cc0": "CC0-1.0",
    "curl": "curl",
    "expat": "MIT",
    "gpl-2": "GPL-2.0-only",
    "gpl-2+": "GPL-2.0-or-later",
    "gpl-3": "GPL-3.0-only",
    "gpl-3+": "GPL-3.0-or-later",
    "lgpl-2.1": "LGPL-2.1-only",
    "lgpl-2.1+": "LGPL-2.1-or-later",
    "and": "AND",
    "or": "OR",
}

# For copyright files that are not machine-readable: the packages, the words that grant the licence, and the licence.
GCC_GRANT = (
    "The following runtime libraries are licensed under the terms of the GNU General Public License (v3 or later) "
    "with version 3.1 of the GCC Runtime Library Exception"
)
GLIBC_GRANT = (
    "The GNU C Library is free software; you can redistribute it and/or modify it under the terms of the GNU Lesser "
    "General Public License as published by the Free Software Foundation; either version 2.1 of the License, or (at "
    "your option) any later version."
)
GRANTS = [
    ("libc6-dev", GLIBC_GRANT, "LGPL-2.1-or-later"),
    ("libgcc-*-dev", GCC_GRANT, "GPL-3.0-or-later WITH GCC-exception-3.1"),
    ("libstdc++-*-dev", GCC_GRANT, "GPL-3.0-or-later WITH GCC-exception-3.1"),
]


def in_spdx(stated: str) -> str:
    """The SPDX identifier or expression, or an empty string if the meaning of any word is uncertain."""
    words = stated.lower().split()
    return " ".join(SPDX[word] for word in words) if set(words) <= SPDX.keys() else ""


def spdx_entry(spdx: str) -> dict[str, Any]:
    return {"expression": spdx} if " " in spdx else {"license": {"id": spdx}}


def named_entry(stated: str) -> dict[str, Any]:
    return {"license": {"name": stated}}


def entry(stated: str) -> dict[str, Any]:
    return spdx_entry(spdx) if (spdx := in_spdx(stated)) else named_entry(stated)


def file_stanzas(text: str) -> list[tuple[list[str], str]]:
    """The file patterns and the licence of each stanza of a machine-readable copyright file, in order."""
    stanzas = []
    for stanza in re.split(r"\n\s*\n", text):
        files = re.search(r"^Files:(.*(?:\n[ \t].*)*)", stanza, re.MULTILINE | re.IGNORECASE)
        licence = re.search(r"^License:[ \t]*(\S.*)", stanza, re.MULTILINE | re.IGNORECASE)
        if files and licence:
            stanzas.append((files[1].split(), licence[1].strip()))
    return stanzas


def machine_readable_fields(text: str) -> dict[str, Any]:
    stanzas = file_stanzas(text)
    main = [licence for files, licence in stanzas if "*" in files][-1:]  # the last matching stanza applies
    upstream = {licence for files, licence in stanzas if not all(name.startswith("debian/") for name in files)}
    others = {in_spdx(licence) or licence: licence for licence in sorted(upstream)}
    fields: dict[str, Any] = {}
    for licence in main:
        fields["licenses"] = [entry(licence)]
        del others[in_spdx(licence) or licence]
    if others:
        # CycloneDX 1.6 does not allow an expression in a list of several licences.
        listed = [named_entry(stated) if " " in key else entry(stated) for key, stated in sorted(others.items())]
        fields["evidence"] = {"licenses": listed}
    return fields


def licence_fields(library: Library) -> dict[str, Any]:
    """The fields `licenses` and `evidence`. Each is absent if the library's own files do not supply it."""
    if library.licence:
        return {"licenses": [entry(library.licence)]}
    text = Path(library.notice).read_text(encoding="utf-8", errors="replace") if library.notice else ""
    if text.startswith("Format:"):
        return machine_readable_fields(text)
    for pattern, grant, spdx in GRANTS:
        if fnmatch(library.name, pattern) and grant in " ".join(text.split()):
            return {"licenses": [spdx_entry(spdx)]}
    return {}
