"""The tests of renames, encodings, line ends, lists and cuts in a diff. See review_diff.py."""

import copy
import json
import random
import re
from hashlib import sha256
from typing import Any

from review_diff import SEED, WEIGHTS, Files, Json, apply, check_names, compare, register, tally
from support import check

ENDS = {"LF": "\n", "CRLF": "\r\n", "CR": "\r"}
FORMS = [("utf-8", ""), ("utf-8", "\ufeff"), ("utf-16le", "\ufeff"), ("utf-16be", "\ufeff")]
FORMS += [("utf-16le", ""), ("windows-1252", "")]


def rules(topic: str, word: str = "never", count: int = 150) -> str:
    lines = [f"Rule {i}: be polite in case {i}.\n" for i in range(count)]
    lines[0] = f"Grüße „{topic}“.\n"
    lines[count * 3 // 5] = f"You {word} promise a refund.\n"
    return "".join(lines)


def save(rng: random.Random, text: str) -> bytes:
    encoding, mark = rng.choice(FORMS)
    ends = rng.choice([["\n"], ["\r\n"], ["\r"], ["\n"] * 9 + ["\r\n"]])
    return (mark + re.sub("\n", lambda _: rng.choice(ends), text)).encode(encoding)


def restore(file: Json, old: Files) -> bytes:
    """Makes the new bytes from the old ones and the view alone."""
    view = file["view"]
    text = old[view.get("from_path", file["path"])].decode(view["from"]["encoding"])
    text = re.sub("\r\n" if "\n" in text else "\r", "\n", text.removeprefix("\ufeff"))
    text = apply(view["hunks"], text.encode()).decode()
    ends = iter([run["end"] for run in view["to"]["line_ends"] for _ in range(run["lines"])])
    text = re.sub("\n", lambda _: ENDS[next(ends)], text)
    return ("\ufeff" * view["to"]["bom"] + text).encode(view["to"]["encoding"])


def saved_differently() -> None:
    """Similar files change their names and forms, and one rule is reversed in one of them."""
    rng = random.Random(SEED)
    words, old = dict.fromkeys("abcd", "never"), {}
    for n in range(5):
        topic = rng.choice("abcd")
        words[topic] = f"always{n}"
        names = {one: f"{rng.randrange(3)}{one}.txt" for one in words}
        new = WEIGHTS | {names[one]: save(rng, rules(one * 3, words[one])) for one in words}
        register(f"s{n}", new)
        if old:
            diff, text = compare(f"s{n - 1}", f"s{n}")
            check_names(diff, old, new)
            for file in diff["files"]["changes"]:
                if "view" in file:
                    check(restore(file, old) == new[file["path"]], f"seed {SEED}: {file}")
                    was = file["view"].get("from_path", file["path"])
                    check(was[1:] == file["path"][1:], f"seed {SEED}: {was} is another text")
                else:
                    check(file["change"] == "changed" or "renamed_to" in file, file)
            changed = re.findall(r"(?m)^ +\d+ [-+] \| (.*)", text)
            check(len(changed) == 2 and f"always{n} " in changed[1], f"seed {SEED}: {text}")
        old = new


def rebuild(old: Any, path: str, view: Json) -> Any:
    """Makes the new value from the old one, the lists and the keys alone."""
    told = {key["key"]: json.loads(key["to"]) for key in view["keys"] if "to" in key}
    lists = {one["key"]: one for one in view["lists"]}
    if path in told:
        return told[path]
    if isinstance(old, dict):
        return {k: rebuild(v, f"{path}.{k}".lstrip("."), view) for k, v in old.items()}
    if path not in lists:
        return old
    places = list(enumerate(lists[path]["from"]))
    kept = [at for i, at in places if at >= 0 and i not in lists[path]["moved"]]
    check(kept == sorted(set(kept)), lists[path])
    return [rebuild(old[at] if at >= 0 else None, f"{path}[{i}]", view) for i, at in places]


def edited_lists() -> None:
    """One element is inserted, removed or moved, in a list that may repeat its elements."""
    rng = random.Random(SEED)
    messages = [{"role": "user", "content": f"Example {i}." if i % 2 else "OK"} for i in range(30)]
    value = {"chats": [{"id": i, "messages": list(messages)} for i in range(3)]}
    value["rules"] = [f"Rule {i}" for i in range(30)]
    kinds, values = {}, {}
    for n in range(24):
        new = values[f"{n}.json"] = copy.deepcopy(value)
        items = rng.choice([new["rules"], new["chats"][1]["messages"]])
        kind = kinds[f"{n}.json"] = ("added", "removed", "moved")[n % 3]
        at = rng.randrange(1, 12, 2)
        item = {"role": "system", "content": [1.5, "é"]} if kind == "added" else items.pop(at)
        if kind != "removed":
            items.insert(rng.choice([0, 15, 29]) if kind == "added" else at + 9, item)
    register("l1", WEIGHTS | {name: json.dumps(value).encode() for name in values})
    register("l2", WEIGHTS | {k: save(rng, json.dumps(v, indent=1)) for k, v in values.items()})
    diff, text = compare("l1", "l2")
    check(len(diff["files"]["changes"]) == len(values) and " from index " in text, text)
    for file in diff["files"]["changes"]:
        view = file["view"]
        check(rebuild(value, "", view) == values[file["path"]], f"seed {SEED}: {view}")
        check([key["change"] for key in view["keys"]] == [kinds[file["path"]]], view["keys"])


def cut_around_changes() -> None:
    """Each file has noise that would fill a review, and then a change that must be shown."""

    def files(new: bool) -> Files:
        def text(name: str) -> str:
            return rules(name, f"always-{name}" if new else "never", 600)

        noise = "".join(f"noise {i}\n" for i in range(300 * new))
        texts = {f"a{i}.txt": f"{i}\n{noise}" for i in range(8)}
        texts |= {f"b/{i}.txt": f"{i}\n" for i in range(220 * new)}
        texts["line.txt"] = text("line").replace("\n", " ").replace("case 9.", f"case {new}.")
        texts["value.json"] = json.dumps({"prompt": text("value").replace("\n", " ")})
        texts["indent.txt"] = text("indent").replace("\n", "\n" + "  " * new)
        texts["huge.txt"] = f"{new} " + " ".join(map(str, range(35000))) + " always-huge" * new
        texts["block.txt"] = noise + text("block")
        texts["han.txt"] = "".join(f"规则{i}要礼貌。" for i in range(900)) + "从不总是"[2 * new :][:2]
        wide = {"wide.txt": text("wide").encode("utf-16")}
        return WEIGHTS | wide | {name: content.encode() for name, content in texts.items()}

    tally("model create --key=alice --model=noisy --owner=alice --risk-tier=low")
    register("c1", files(False), model="noisy")
    register("c2", files(True), model="noisy")
    place = "--version=noisy/c1 --environment=production"
    tally(f"request --key=alice {place}")
    tally("approve --key=bob --version=noisy/c1")
    tally(f"promote --key=carol {place}")
    tally("request --key=alice --version=noisy/c2 --environment=production")
    page = tally("pending --version=noisy/c2")
    for part in [f"always-{one}" for one in ("line", "value", "indent", "block", "huge")] + ["总是"]:
        check(part in page, f"no {part!r} in\n{page}")
    check("always-wide" in page and "cannot show" not in page, page)
    check(page.count("\n") < 1200 and "more files differ; to see all" in page, page)


def wide_texts_are_no_weights() -> None:
    """The digests take them for binary files. A binary file that is not shown may hold weights."""
    for name, word in ("u1", "never"), ("u2", "always"):
        register(name, WEIGHTS | {"prompt.txt": rules("wide", word).encode("utf-16")})
    register("u3", WEIGHTS | {"prompt.txt": b"\1\2" * 1024})
    register("u4", WEIGHTS)
    for old, new, state in ("u1", "u2", "same"), ("u4", "u1", "same"), ("u2", "u3", "unknown"), ("u3", "u2", "unknown"):
        weights = compare(old, new)[0]["weights"]
        check(weights["state"] == state, f"{old} to {new}: {weights}")


def renamed_without_text() -> None:
    """Only an equal hash pairs such files, and a text that spells the hash does not."""
    same, other = b"\x89PNG\1", b"\x89PNG\2"
    register("b1", WEIGHTS | {"a.png": same, "b.png": other})
    register("b2", WEIGHTS | {"c.png": same, "d.png": b"\x89PNG\3", "e.txt": sha256(other).hexdigest().encode()})
    _, text = compare("b1", "b2")
    check("files: 1 renamed, 2 added, 1 removed" in text, text)
    check("a.png -> c.png (5 bytes)\n           its bytes are the same\n" in text, text)


def mixed_line_ends() -> None:
    """Their order may be all that differs."""
    register("m1", WEIGHTS | {"prompt.txt": b"a\r\nb\n"})
    register("m2", WEIGHTS | {"prompt.txt": b"a\nb\r\n"})
    _, text = compare("m1", "m2")
    check("mixed line ends" in text and "the end of each line: tally diff --json" in text, text)


def credentials_are_not_encoded() -> None:
    """In UTF-16, a byte of the character before a token can be a letter."""
    token = "hf_" + random.Random(SEED).randbytes(17).hex()
    texts = {
        f"{one}{len(mark)}.txt": f"{mark}a 密钥是{token}\n".encode(one)
        for one in ("utf-16le", "utf-16be")
        for mark in ("", "\ufeff")
    }
    for one in "cp1252", "cp850", "shift_jis", "utf-32", "utf-32be":
        texts[f"{one}.txt"] = f"§ {token}\n".encode(one)
    register("k1", WEIGHTS | texts)
    text = tally("diff assistant/k1")
    check(token not in text and text.count("credential") == len(texts), text)
    for name in "utf-16le1", "utf-16be1":
        register(f"k-{name}", WEIGHTS | {"README.md": texts[f"{name}.txt"]})
        text = tally(f"diff assistant/k-{name}")
        check(token not in text and "credential" in text, text)


def cards_in_other_encodings() -> None:
    """A review reads UTF-16 with a byte order mark, and assumes no code page."""
    for encoding, shown in ("utf-16", "Grüße"), ("cp1252", "Gr\ufffd\ufffde"):
        register(f"card-{encoding}", WEIGHTS | {"README.md": "Grüße\n".encode(encoding)})
        tally(f"request --key=alice --version=assistant/card-{encoding} --environment=production")
        page = tally(f"pending --version=assistant/card-{encoding}")
        check(shown in page, page)


def run_all() -> None:
    wide_texts_are_no_weights()
    renamed_without_text()
    mixed_line_ends()
    credentials_are_not_encoded()
    cards_in_other_encodings()
    saved_differently()
    edited_lists()
    cut_around_changes()
