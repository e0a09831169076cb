#!/usr/bin/env python3
"""Measures how many of the formats that gitleaks knows the credential check finds.

Usage: gitleaks_formats.py GITLEAKS_TOML. The file is config/gitleaks.toml of gitleaks' source.

Tokens are generated from each rule's regular expression. A token stands in a sentence, unless its rule needs the
provider's name before it; then it is the value of PROVIDER_api_token. A format counts as found if
95% of its tokens are.
"""

import base64
import ctypes
import html
import json
import random
import re
import string
import subprocess
import sys
import tempfile
import tomllib
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from re import _parser
from typing import Any

LIB = Path(__file__).resolve().parents[2] / "lib"
TOKENS = 40
PRINTABLE = string.ascii_letters + string.digits + string.punctuation + " "
CATEGORIES = {"DIGIT": r"\d", "WORD": r"\w", "SPACE": r"\s", "NOT_SPACE": r"\S"}
ENCODINGS: dict[str, Callable[[str], bytes]] = {
    "plain": str.encode,
    "JSON in JSON": lambda text: json.dumps(json.dumps(text).replace("/", r"\/")).encode(),
    "notebook": lambda text: json.dumps({"source": text.splitlines(keepends=True)}, indent=1).encode(),
    "UTF-16": lambda text: text.encode("utf-16"),
    "URL": lambda text: b"https://a.example/?q=" + urllib.parse.quote(text, safe="").encode(),
    "HTML": lambda text: html.escape(text).encode(),
    "base64": lambda text: base64.encodebytes(text.encode()),
    "hexadecimal": lambda text: text.encode().hex().encode(),
}
choice = random.Random(1)


def alphabet(items: Any) -> str:
    """Returns the printable characters of a parsed character class."""
    found = set()
    for kind, value in items:
        if kind.name == "LITERAL":
            found.add(chr(value))
        elif kind.name == "RANGE":
            found.update(map(chr, range(value[0], value[1] + 1)))
        elif kind.name == "CATEGORY":
            found.update(re.findall(CATEGORIES[value.name.removeprefix("CATEGORY_")], PRINTABLE))
    return "".join(sorted(set(PRINTABLE) - found if items[0][0].name == "NEGATE" else found))


def generate(pattern: Any, groups: dict[int, str]) -> str:
    """Returns a text that matches a parsed expression, and stores the texts of its groups."""
    text = ""
    for kind, value in pattern:
        if kind.name == "LITERAL":
            text += chr(value)
        elif kind.name == "ANY":
            text += "."
        elif kind.name == "IN":
            text += choice.choice(alphabet(value))
        elif kind.name == "BRANCH":
            text += generate(choice.choice(value[1]), groups)
        elif kind.name == "SUBPATTERN":
            groups[value[0]] = generate(value[3], groups)
            text += groups[value[0]]
        elif kind.name.endswith("_REPEAT"):
            low, high, item = value
            count = low if kind.name == "MIN_REPEAT" else (low + min(high, low + 40)) // 2
            if item[0][0].name == "ANY" and low == 0:
                text += " "
            elif item[0][0].name in ("ANY", "NOT_LITERAL"):
                text += "".join(choice.choices(string.ascii_letters + string.digits, k=count))
            elif len(item) == 1 and item[0][0].name == "IN":
                text += "".join(choice.choices(alphabet(item[0][1]), k=count))
            else:
                text += "".join(generate(item, groups) for _ in range(count))
    return text


def samples(rule: dict[str, Any]) -> list[str]:
    expression = rule["regex"].replace("(?i)", "").replace(r"\z", "$").replace("[:alnum:]", "a-zA-Z0-9")
    pattern, texts = _parser.parse(expression), []
    for _ in range(TOKENS):
        groups: dict[int, str] = {}
        text = generate(pattern, groups)
        secret = groups.get(rule.get("secretGroup", 1))
        if "|=>|" in expression and secret:
            texts.append(f'{rule["id"].split("-")[0]}_api_token = "{secret}"\n')
        else:
            texts.append(f"The job ran with {text} and passed.\n")
    return texts


def load_check() -> Callable[[bytes], bool]:
    sources = [*LIB.glob("base/text/leak*.c"), LIB / "base/text/text.c"]
    with tempfile.TemporaryDirectory() as folder:
        options = ["-O2", "-shared", "-fPIC", "-D_GNU_SOURCE", f"-I{LIB}", f"-I{LIB}/include"]
        subprocess.run(["cc", *options, *sources, "-o", f"{folder}/leak.so"], check=True)
        find = ctypes.CDLL(f"{folder}/leak.so").leak_find

    class Bytes(ctypes.Structure):
        _fields_ = (("data", ctypes.c_char_p), ("size", ctypes.c_size_t))

    find.restype = ctypes.c_bool
    leak = ctypes.create_string_buffer(64)
    return lambda data: find(Bytes(data, len(data)), leak)


def main() -> None:
    finds = load_check()
    rules = tomllib.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))["rules"]
    formats = {rule["id"]: samples(rule) for rule in rules if "regex" in rule}
    for encoding, encode in ENCODINGS.items():
        shares = {name: sum(finds(encode(text)) for text in texts) / TOKENS for name, texts in formats.items()}
        missed = [f"{name} ({share:.0%})" for name, share in shares.items() if share < 0.95]
        print(f"{encoding}: {len(formats) - len(missed)} of {len(formats)} formats")
        if encoding == "plain":
            print("  missed:", ", ".join(missed))


if __name__ == "__main__":
    main()
