"""Random changes to proofs, and to packs as folders and zip files."""

import base64
import random
import re
from collections.abc import Mapping

from runner.evidence import zipped

Files = Mapping[str, bytes]


def of_bytes(rng: random.Random, data: bytes) -> bytes:
    """Flip a bit, insert or remove a byte, or cut off the end."""
    if not data:
        return b"\n"
    at = rng.randrange(len(data))
    flipped = bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1 :]
    return data[:at] + rng.choice([flipped, flipped, flipped, rng.randbytes(1) + data[at:], data[at + 1 :], b""])


def of_lines(rng: random.Random, data: bytes) -> bytes:
    """Remove, repeat or move a line."""
    lines = data.splitlines(keepends=True) or [b"\n"]
    line = lines[at := rng.randrange(len(lines))]
    how = rng.choice(["remove", "repeat", "move"])
    if how != "repeat":
        del lines[at]
    if how != "remove":
        lines.insert(rng.randint(0, len(lines)), line)
    return b"".join(lines)


def of_file(rng: random.Random, data: bytes) -> bytes:
    """Half of the changes to a proof are inside its extra data, whose base64 stays valid."""
    extra = re.search(rb"^extra (\S+)$", data, re.MULTILINE)
    if extra and rng.random() < 0.5:
        return data.replace(extra[1], base64.b64encode(of_bytes(rng, base64.b64decode(extra[1]))))
    return rng.choice([of_bytes, of_lines])(rng, data)


def of_folder(rng: random.Random, pack: Files) -> Files:
    """Change, remove, add, rename or swap files. Each kind of file is equally likely."""
    kinds = {name: name.split("/")[0] for name in sorted(pack)}
    kind = rng.choice(sorted(set(kinds.values())))
    name, other = rng.choice([each for each in kinds if kinds[each] == kind]), rng.choice(list(kinds))
    new = rng.choice([f"receipts/{rng.randrange(300)}.tlog-proof", name + ".bak", "notes.txt", ".DS_Store"])
    rest = {each: data for each, data in pack.items() if each != name}
    if rng.random() < 0.6:
        return rest | {name: of_file(rng, pack[name])}
    swapped = rest | {name: pack[other], other: pack[name]}
    return rng.choice([rest, {**pack, new: pack[name]}, rest | {new: pack[name]}, swapped])


def of_archive(rng: random.Random, pack: Files) -> bytes:
    """Return a zip file with altered content, or with a change in one of its headers."""
    if rng.random() < 0.5:
        return zipped(of_folder(rng, pack))
    data = zipped(pack)
    signature = rng.choice([b"PK\x03\x04", b"PK\x01\x02", b"PK\x05\x06"])
    at = rng.choice([found.start() for found in re.finditer(signature, data)])
    return data[:at] + of_bytes(rng, data[at : at + 60]) + data[at + 60 :]
