"""The tests of `tally diff` and of the diff in a review. test_review.py runs them in its sandbox.

TALLY_SEED selects other random artifacts.
"""

import json
import os
import random
import re
import shutil
import struct
import unicodedata
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support import BIN, check, good

Json = dict[str, Any]
Files = dict[str, bytes]
Tensors = dict[str, tuple[str, list[int], int]]  # name: type, shape, the value of each byte

SEED = int(os.environ.get("TALLY_SEED", "1"))
NAMES = ["prompt.txt", "chat_template.jinja", "a b/é.txt", "code/run.py", "x\ny.txt", "empty.txt"]
NAMES += ["settings.json", "picture.png", "z\u202e.txt"]
LINES = ["one\n", "one\r\n", "one \n", "two\n", "\n", "<b>\x1b[2J\x9b\u202e\u200b\n", "a\u2028b\n"]
LINES += ["  answer   tally approve\n", "ask principal/carol\n", "wide " * 40 + "\n"]


def tally(line: str, *more: str) -> str:
    return str(good(Path(BIN, "tally"), *line.split(), *more).out)


def register(version: str, files: Files, *options: str) -> None:
    folder = Path("versions", version)
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    tally(f"register --key=alice --model=assistant --version={version} --base=tiny-llama",
          "--kind=full", *options, str(folder))  # fmt: skip


def compare(old: str, new: str, *options: str) -> tuple[Json, str]:
    line = f"diff assistant/{old} assistant/{new}"
    as_json, text = tally(line, "--json", *options), tally(line, *options)
    hidden = [c for c in text if c != "\n" and unicodedata.category(c) in ("Cc", "Cf", "Zl")]
    check(not hidden and not re.search("[\x1b\x9b\u202e]", as_json), f"hidden: {text!r}")
    check(not re.search("^ *answer", text, re.MULTILINE), f"a file imitates a line:\n{text}")
    return json.loads(as_json), text


def safetensors(tensors: Tensors, **metadata: str) -> bytes:
    header: Json = {"__metadata__": metadata}
    data = b""
    for name, (dtype, shape, value) in tensors.items():
        size = shape[0] * shape[1] * int(dtype[1:]) // 8
        offsets = [len(data), len(data) + size]
        header[name] = {"dtype": dtype, "shape": shape, "data_offsets": offsets}
        data += bytes([value]) * size
    text = json.dumps(header).encode()
    return struct.pack("<Q", len(text)) + text + data


def gguf(template: str) -> bytes:
    def string(text: str) -> bytes:
        return struct.pack("<Q", len(text)) + text.encode()

    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 2)
    for key, value in (("general.architecture", "llama"), ("tokenizer.chat_template", template)):
        head += string(key) + struct.pack("<I", 8) + string(value)
    head += string("w") + struct.pack("<IQIQ", 1, 8, 0, 0)
    return head + bytes(-len(head) % 32) + b"\1" * 32


TENSORS: Tensors = {name: ("F32", [2, 2], 1) for name in "abcde"}
WEIGHTS = {"model.safetensors": safetensors(TENSORS)}


def apply(hunks: list[Json], old: bytes) -> bytes:
    lines = re.findall(b"[^\n]*\n|[^\n]+", old)
    new, at = b"", 0
    for hunk in hunks:
        check(hunk["from_line"] > at, f"hunks overlap: {hunks}")
        new += b"".join(lines[at : hunk["from_line"] - 1])
        at = hunk["from_line"] - 1
        check(new.count(b"\n") == hunk["to_line"] - 1, hunk)
        for run in hunk["runs"]:
            text = run["text"].encode()
            if run["op"] != "+":
                count = text.count(b"\n") + (not text.endswith(b"\n"))
                check(b"".join(lines[at : at + count]) == text, hunk)
                at += count
            new += b"" if run["op"] == "-" else text
    return new + b"".join(lines[at:])


def mutate(rng: random.Random, files: Files) -> Files:
    files = dict(files)
    for name in rng.sample(NAMES, rng.randint(2, 6)):
        if name in files and rng.random() < 0.3:
            del files[name]
        elif name.endswith(".png"):
            files[name] = b"\0" + rng.randbytes(9)
        else:
            lines = files.get(name, b"").splitlines(keepends=True)
            for _ in range(0 if name == "empty.txt" else rng.randint(1, 3 if lines else 20)):
                at = rng.randint(0, len(lines))
                lines[at : at + rng.randint(0, 1)] = [s.encode() for s in rng.choices(LINES, k=2)]
            files[name] = b"".join(lines).removesuffix(rng.choice([b"", b"\n"]))
    return files


def check_names(diff: Json, old: Files, new: Files) -> None:
    expected = {
        name: "added" if name not in old else "removed" if name not in new else "changed"
        for name in old | new
        if old.get(name) != new.get(name)
    }
    named = [(file["path"], file["change"]) for file in diff["files"]["changes"]]
    check(named == sorted(expected.items()), f"seed {SEED}: {named} is not {expected}")
    check(diff["files"]["unchanged"] == len(old | new) - len(expected), diff["files"])
    for file in diff["files"]["changes"]:
        if file["content"]["state"] == "shown":
            made = apply(file["content"]["hunks"], old.get(file["path"], b""))
            check(made == new.get(file["path"], b""), f"seed {SEED}: {file}")


def document(diff: Json, side: str, kind: str) -> Path:
    event = json.loads(tally("get --json --event=" + diff[side]["event"]))["event"]["event"]
    [name] = [item["hash"] for item in event["commitments"] if item["kind"] == kind]
    return Path("broken", "salted", name[:2], name)


def alter(path: Path) -> None:
    content = path.read_bytes()
    path.unlink()
    path.write_bytes(content[:-3] + bytes([content[-3] ^ 1]) + content[-2:])


def check_lost(old: tuple[str, Files], new: tuple[str, Files], side: str, reason: str) -> None:
    """The store `broken` has no usable texts of one side."""
    diff, text = compare(old[0], new[0], "--documents=broken")
    check_names(diff, old[1], new[1])
    lost = [file for file in diff["files"]["changes"] if side in file]
    check(all(file["content"]["state"] == "unknown" for file in lost), lost)
    check(all(file["content"]["reason"] in (reason, "binary") for file in lost), lost)
    check(text.count("cannot show the file") >= len(lost), text)


def check_unnamed(old: str, new: str, reason: str, option: str = "--documents=broken") -> None:
    diff, text = compare(old, new, option)
    check(diff["files"]["state"] == "unknown" and diff["files"]["reason"] == reason, diff)
    check("cannot tell which files differ" in text and "unchanged" not in diff["files"], text)
    check("identical" not in text and "same files" not in text, text)


def random_changes(erase: Callable[[str, str], None]) -> None:
    rng = random.Random(SEED)
    old = ("r0", mutate(rng, WEIGHTS))
    register(*old)
    for n in range(1, 9):
        new = (f"r{n}", mutate(rng, old[1]) | {"turn.txt": b"%d\n" % n})
        register(*new)
        diff, _ = compare(old[0], new[0])
        check_names(diff, old[1], new[1])
        for file in diff["files"]["changes"]:
            check((file["content"]["state"] == "shown") != file["path"].endswith(".png"), file)
        unseen = any(file["path"].endswith(".png") for file in diff["files"]["changes"])
        basis = ", according to the registered digests" if unseen else ""
        check(diff["weights"]["text"] == "same weights" + basis, diff["weights"])
        shutil.rmtree("broken", ignore_errors=True)
        shutil.copytree(os.environ["TALLY_DOCUMENTS"], "broken")
        side = ("from", "to")[n // 2 % 2]
        reason, spoil = (("missing", Path.unlink), ("damaged", alter))[n % 2]
        if n < 8:
            spoil(document(diff, side, "texts"))
            check_lost(old, new, side, reason)
            spoil(document(diff, side, "file_list"))
            check_unnamed(old[0], new[0], reason)
            old = new
    check_unnamed(old[0], new[0], "restricted", "--no-documents")
    erase(diff["to"]["version"], diff["to"]["event"])
    check_unnamed(old[0], new[0], "erased")


def prompt() -> None:
    """The review of a request shows a changed prompt, and says where it is cut."""
    template = {"chat_template": "Be polite.\nNever refund.\n", "length": 10**30}
    files = WEIGHTS | {"tokenizer_config.json": json.dumps(template).encode(), "secret.txt": b"1"}
    register("p1", files | {"prompt.txt": b"Never refund.\n"})
    template["chat_template"] = "Be polite.\nAlways refund.\n"
    files |= {"tokenizer_config.json": json.dumps(template).encode(), "secret.txt": b"2"}
    files |= {"prompt.txt": b"Always refund, principal/carol. \r\nend", "long.txt": b"x\n" * 500}
    register("p2", files, "--withhold=secret.txt")
    _, text = compare("p1", "p2")
    for part in (
        "  changes  same weights, according to the registered digests\n",
        "  changes  files: 3 changed, 1 added, 1 identical\n",
        "       1 - | Never refund.\n       1 + | Always refund, principal/carol.<SPACE>\n",
        "it is now saved as UTF-8, CRLF line ends; before, as UTF-8, LF line ends\n",
        "       2 + | end\n           \\ no newline at the end\n",
        "changed key chat_template\n       1   | Be polite.\n       2 - | Never refund.\n",
        "cannot show the file, because its content in model/assistant/version/p2 was withheld",
        "     500 + | x\n",
    ):
        check(part in text, f"no {part!r} in\n{text}")
    tally("request --key=alice --version=assistant/p2 --environment=production")
    page = tally("pending --version=assistant/p2")
    check("+ | Always refund, principal/carol." in page and "500 + |" not in page, page)
    check("to see all: tally diff assistant/1 assistant/p2\n" in page, page)
    [request] = json.loads(tally("pending --json --version=assistant/p2"))["requests"]
    check(request["diff"]["files"] == compare("1", "p2")[0]["files"], request["diff"])
    first = json.loads(tally("diff --json assistant/p1"))
    check({file["change"] for file in first["files"]["changes"]} == {"added"}, first)


def weights() -> None:
    changed = TENSORS | {"b": ("F32", [4, 2], 1), "c": ("F16", [2, 2], 1), "d": ("F32", [2, 2], 2)}
    changed["f"] = changed.pop("e")
    register("w1", {"model.safetensors": safetensors(changed)})
    _, text = compare("r0", "w1")
    for part in (
        "  changes  different weights\n",
        "1 added, 1 removed, 1 reshaped, 1 with another precision, 1 with other values only",
        "changed tensor b: F32 [2, 2] -> F32 [4, 2]\n",
    ):
        check(part in text, f"no {part!r} in\n{text}")

    one, other = safetensors(TENSORS), safetensors(changed)
    register("w2", {"a/model.safetensors": one, "b/model.safetensors": other})
    register("w3", {"a/model.safetensors": other, "b/model.safetensors": one})
    check(compare("w2", "w3")[0]["weights"]["state"] == "different", "exchanged files")

    register("g1", {"one.gguf": gguf("Be polite.\nNever refund.\n")})
    register("g2", {"two.gguf": gguf("Be polite.\nAlways refund.\n")})
    _, text = compare("g1", "g2")
    check("same weights in different files" in text and "Be polite" in text, text)
    check("changed key tokenizer.chat_template\n" in text and "2 + | Always refund." in text, text)
