"""Generates the client data of WebAuthn assertions, valid and nearly valid, for comparisons of its parsers."""

import random

CHALLENGE, ORIGIN = b"Ab-_" * 10 + b"xyz", b"https://tally.example"
START = b'{"type":"webauthn.get","challenge":"' + CHALLENGE + b'","origin":"' + ORIGIN + b'"'
NAMES = [b"type", b"challenge", b"origin", b"crossOrigin", b"topOrigin", b"", b"a", b"__proto__", b"0", b"tokenBinding"]
ATOMS = b'true false null 0 -0 1e999 1.5E-3 01 1. NaN "" "false" "\\\\" "\\"" "{:["'.split()
PIECES = [
    *b'\\u0000 \\ud800 \\udc00 \\ud83d\\ude00 \\uD83D \\u00e9 \\x \\/ \\ " , : { } [ ] //'.split(),
    *b"\0 \x7f \x80 \xc0\xaf \xc3\xa9 \xed\xa0\x80 \xef\xbb\xbf \xef\xbf\xbf \xe2\x80\xa8 \xc2\xa0".split(),
    *[b"\xf0\x9f\x98\x80", b"\xf4\x90\x80\x80", b" ", b"\t", b"\n", b"\r", b"\x0b", b"\x0c"],
]


def level_4_accepts(data: bytes) -> bool:
    """The rule of the released programs, for CHALLENGE and ORIGIN."""
    return data.startswith((START + b"}", START + b',"crossOrigin":false'))


def string(rng: random.Random, text: bytes) -> bytes:
    if rng.random() < 0.2:
        text = b"".join(b"\\u%04x" % byte if rng.random() < 0.1 else bytes([byte]) for byte in text)
    return b'"' + (text.replace(b"/", b"\\/") if rng.random() < 0.2 else text) + b'"'


def members_text(rng: random.Random, members: list[tuple[bytes, bytes]]) -> bytes:
    space = rng.choice([b"", b"", b"", b" ", b"\r\n\t"])
    return b"{" + b",".join(space + string(rng, name) + space + b":" + value for name, value in members) + space + b"}"


def any_value(rng: random.Random, depth: int = 0) -> bytes:
    kind, count = rng.randrange(6 if depth < 3 else 3), rng.randrange(4)
    if kind < 2:
        return rng.choice(ATOMS)
    if kind == 2:
        return b'"' + b"".join(rng.choices(PIECES, k=count)) + b'"'
    if kind == 3:
        return b"[" + b",".join(any_value(rng, depth + 1) for _ in range(count)) + b"]"
    if kind == 4:
        return members_text(rng, [(rng.choice(NAMES), any_value(rng, depth + 1)) for _ in range(count)])
    levels = rng.randrange(60, 66)
    return b"[" * levels + b"]" * levels


def generate(rng: random.Random) -> bytes:
    members = [(name, string(rng, text)) for name, text in zip(NAMES, (b"webauthn.get", CHALLENGE, ORIGIN))]
    members += [(b"crossOrigin", b"false")] * rng.randrange(2)
    members += [(rng.choice(NAMES), any_value(rng)) for _ in range(rng.randrange(3))]
    if rng.random() < 0.3:
        rng.shuffle(members)
    if rng.random() < 0.1:
        members.pop(rng.randrange(len(members)))
    data = members_text(rng, members)
    for _ in range(rng.choice([0, 0, 1, 2])):
        at = rng.choice([0, len(data), rng.randrange(len(data)), rng.randrange(len(data))])
        data = data[:at] + rng.choice(PIECES) + data[at + rng.randrange(2) :]
    return data[:512]
