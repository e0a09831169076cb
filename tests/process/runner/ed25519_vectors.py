"""The signatures of "tally" on which Ed25519 libraries disagree. test_sign.c holds them, and tests libsodium."""

import json
import re
from pathlib import Path
from typing import NamedTuple

from support import SOURCE, check


class Vector(NamedTuple):
    name: str
    key: str
    signature: str
    valid: bool


def read():
    text = Path(SOURCE, "tests/unit/crypto/test_sign.c").read_text(encoding="utf-8")
    for name, value in re.findall(r'#define (\w+) +("[0-9a-f]{64}")', text):
        text = re.sub(rf"\b{name},", value + ",", text)
    rows = re.findall(r'\{"([^"]+)",\s*"(\w+)",\s*"(\w+)",\s*"(\w+)",\s*TALLY_(\w+)\}', text)
    check(len(rows) >= 17, "test_sign.c has too few vectors")
    return [Vector(name, key, r + s, verdict == "OK") for name, key, r, s, verdict in rows]


def check_in(browser):
    """Check the verdicts of the console that the browser shows. Return their number."""
    rows = read()
    browser.wait("globalThis.tallyModules")
    verdicts = browser.ask(f"""(async () => {{
        const {{ encode, unhex }} = tallyModules['verify/bytes.js'];
        const {{ verify }} = tallyModules['verify/ed25519.js'];
        return Promise.all({json.dumps(rows)}.map(
            ([, key, signature]) => verify(unhex(key, 32), encode('tally'), unhex(signature, 64))));
    }})()""")
    wrong = [row.name for row, verdict in zip(rows, verdicts, strict=True) if verdict is not row.valid]
    check(not wrong, f"the browser and libsodium disagree on: {wrong}")
    return len(rows)
