"""The tests of a review's inputs, training, history and model card, and of the diff in an evidence
pack. test_review.py runs them in its sandbox."""

import hashlib
import html
import json
import re
import shutil
from collections.abc import Callable
from pathlib import Path

from review_diff import Json, safetensors, tally
from support import BIN, check, run

PEFT_CARD = """---
library_name: peft
---
# Model Card for Model ID
<!-- A comment of
the template. -->
## Model Details
- **Developed by:** [More Information Needed]
### Model Sources [optional]
- **Paper [optional]:** [More Information Needed]
### Direct Use
[More Information Needed]
### Framework versions
- PEFT 0.21.2
"""
TRAINER_CARD = """# out
This model is a fine-tuned version of [b](https://example.org/b) on an unknown dataset.
It achieves the following results on the evaluation set:
- Loss: 1.5
## Model description
More information needed
## Intended uses & limitations
More information needed
## Training and evaluation data
More information needed
"""


def has(text: str, *parts: str) -> None:
    for part in parts:
        check(part in text, f"no {part!r} in\n{text}")


def folder(name: str, value: int, files: dict[str, str] | None = None) -> str:
    path = Path("facts", name)
    path.mkdir(parents=True)
    (path / "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], value)}))
    for file, text in (files or {}).items():
        (path / file).write_text(text)
    return str(path)


def register(version: str, path: str, options: str = "") -> None:
    kind = "" if "--merges" in options or "--kind" in options else "--kind=full"
    tally(f"register --key=alice --model=facts --version={version} --base=tiny-llama {kind}",
          *options.split(), path)  # fmt: skip


def compare(old: str, new: str, *options: str) -> tuple[Json, str]:
    line = f"diff facts/{old} facts/{new}"
    return json.loads(tally(line, "--json", *options)), tally(line, *options)


def review(version: str) -> tuple[Json, str]:
    line = f"pending --version=facts/{version}"
    return json.loads(tally(line, "--json"))["requests"][0], tally(line)


def ask(version: str) -> None:
    tally(f"request --key=alice --version=facts/{version} --environment=production")


def train(who: str, name: str, settings: str, output: str, options: str) -> None:
    Path("settings").write_text(settings)
    tally(f"run start --key={who} --run=facts/{name} --base=tiny-llama --trained-on=old",
          "--method=full", "--hyper-parameters=settings", *options.split())  # fmt: skip
    tally(f"run complete --key={who} --run=facts/{name} --output-root={output} --flop=1e9")


def set_up() -> None:
    tally("model create --key=alice --model=facts --owner=alice --risk-tier=low")
    tally("endpoint register --key=alice --endpoint=facts --environment=production --kind=online")
    for role in ("author", "evaluator"):
        tally(f"role grant --key=alice --with=bob --principal=carol --role={role}")
    for name in ("old", "new", "subset", "code1", "code2"):
        Path(name).mkdir()
        Path(name, "rows.txt").write_text(f"the content of {name}\n")
    for line in ("old old", "new new", "copy old", "subset --derived-from=old subset"):
        tally(f"dataset register --key=alice --dataset={line}")
    for name in ("code1", "code2"):
        tally(f"code register --key=alice --code={name} {name}")


def training() -> None:
    lines = "".join(f"line {n}\n" for n in range(20))
    first = folder("1", 11, {"prompt.txt": f"Never refund.\n{lines}The end.\n"})
    second = folder("2", 12, {"prompt.txt": f"Always <b>\u202erefund.\n{lines}Goodbye.\n"})
    train("alice", "r1", "lr: 1e-4\nlora: {r: 8}\nsame: [1]\n", first, "--code=code1 --seed=1")
    register("1", first, "--run=r1")
    settings = '{"lr": 2e-4, "lora": {"r": 8, "note": "a\\u202e"}, "same": [1]}'
    train("alice", "r2", settings, second, "--code=code2 --seed=1")
    register("2", second, "--run=r2")
    train("alice", "again", settings, second, "--code=code2 --seed=1")
    train("carol", "other-code", settings, second, "--code=code1 --seed=1")
    diff, text = compare("1", "2")
    parts = {part["what"]: part for part in diff["training"]["parts"]}
    check(parts["hyper_parameters"]["keys"] == [{"key": "lr", "from": "1e-4", "to": "2e-4"},
          {"key": "lora.note", "to": '"a\\u202E"'}], parts)  # fmt: skip
    check(parts["image"]["state"] == "unknown" and diff["training"]["reproduced"] == [], diff)
    has(text, "code: code/code1 (root ", "lr: 1e-4 -> 2e-4", "the same: method, seed",
        "missing to repeat the run: the image, the accelerator", "the same are recorded")  # fmt: skip
    has(compare("1", "2", "--documents=empty")[1], "run/r2 is missing, so no keys are compared",
        "the file of hyper-parameters (missing)")  # fmt: skip
    train("carol", "repeat", settings, second, "--code=code2 --seed=1")
    has(compare("1", "2")[1], "who is not an author, recorded model/facts/run/repeat")
    third = folder("3", 13)
    train("alice", "r3", "lr: 1\nlr: 2\n", third, "")
    register("3", third, "--run=r3")
    has(compare("1", "3")[1], "unique keys, so no keys are compared", "seed: 1 -> (not recorded)")
    japanese = folder("ja", 99)
    train("alice", "ja", json.dumps({"prompt": "必ず返金する\u200b", "long": "あ" * 400}), japanese, "")
    register("ja", japanese, "--run=ja")
    has(compare("1", "ja")[1], '-> "必ず返金する\\u200B"', "あ" * 299 + " (shortened")


def inputs() -> None:
    """An input is called removed only if the records exclude every way to inherit it."""
    cases = (
        ("--merges=facts/1", "kept", "dataset/old; inherited from model/facts/version/1"),
        ("--trained-on=subset", "kept", "because dataset/subset is derived from it"),
        ("--trained-on=new", "removed", "no longer trained on dataset/old"),
        ("", "unknown", "the version names no data set"),
        ("--kind=merge --trained-on=new", "unknown", "does not name what it is made from"),
        ("--trained-on=copy", "unknown", "dataset/copy has content in common with it"),
    )
    for number, (options, change, words) in enumerate(cases):
        register(f"i{number}", folder(f"i{number}", 20 + number), options)
        diff, text = compare("1", f"i{number}")
        [item] = [item for item in diff["inputs"]["items"] if item["subject"] == "dataset/old"]
        check(item["change"] == change and ("no longer" in text) == (change == "removed"), text)
        has(text, words, "names no training run")
    register("whole", folder("whole", 29), "--trained-on=old")
    has(compare("i1", "whole")[1], "does not name dataset/subset, but may still depend on it")
    register("twin", folder("twin", 11), "--trained-on=new")
    has(compare("1", "twin")[1], "still depends on dataset/old; inherited, because another record")


def history() -> None:
    def evaluate(version: str, result: str, value: str, *more: str) -> str:
        line = f"evaluate --key=carol --json --version=facts/{version} --category=quality --suite=s"
        out = tally(line, "--tests=new", f"--result={result}", f"--metrics=acc={value}", *more)
        return str(json.loads(out)["event_hash"])

    register("h0", folder("h0", 30))
    ask("h0")
    tally("reject --key=bob --version=facts/h0 --cause=quality")
    evaluate("h0", "passed", "0.71", "--measured-model=some/other")
    register("h", folder("h", 30, {"prompt.txt": "Be brief.\n"}))
    ask("h")
    tally("withdraw --key=alice --version=facts/h --environment=production")
    ask("h")
    check("passed_after_misses" not in review("h")[1], "a warning without a miss")
    failure = evaluate("h", "failed", "0.613")
    tally("evaluate retract --key=carol --version=facts/h --cause=mistake", f"--event={failure}")
    evaluate("h", "passed", "0.9")
    row, text = review("h")
    [suite] = row["facts"]["runs"]
    check([run["metrics"]["acc"] for run in suite["runs"]] == ["0.71", "0.613", "0.9"], suite)
    check("passed_after_misses" in [warning["type"] for warning in row["warnings"]], row)
    has(text, "quality s: 3 runs, 1 miss", "retracted by ", "measured model: some/other",
        "model/facts/version/h0, with the same weights: rejected for production",
        "a request was withdrawn for production")  # fmt: skip


def cards() -> None:
    filled = PEFT_CARD.replace("Use\n[More", "Use\nNot for loans.\n[More")
    for number, card in enumerate((PEFT_CARD, TRAINER_CARD, filled, PEFT_CARD + "## Unsafe\n")):
        register(f"c{number}", folder(f"c{number}", 40 + number, {"README.md": card}))
        ask(f"c{number}")
        row, text = review(f"c{number}")
        check(row["model_card"].get("template", False) == (number < 2), card)
        check(("is a template with unfilled sections" in text) == (number < 2), text)


def release(version: str, live: bool = True) -> None:
    ask(version)
    tally(f"approve --key=bob --version=facts/{version}")
    tally(f"promote --key=carol --version=facts/{version} --environment=production")
    if live:
        tally(f"deploy start --key=carol --endpoint=facts --version=facts/{version}")
        tally(f"deploy activate --key=carol --endpoint=facts --root=facts/{version}")


def changes_in_pack(version: str, *options: str) -> str:
    """Writes and verifies a pack, and returns the text of its section about the changes."""
    shutil.rmtree("pack", ignore_errors=True)
    tally(f"report pack --version=facts/{version} --out=pack", *options)
    tally("verify pack")
    page = Path("pack/evidence.html").read_text()
    section = page.split("<section id=changes>")[1].split("</section>")[0]
    check("\u202e" not in section and "Always <b>" not in section, section)
    return html.unescape(re.sub("<[^>]*>", "", section.replace("</i>", " ")))


def forged_diffs() -> None:
    """No change to the diff file verifies, even if the page is changed to match it."""
    file, page = Path("pack/diff.json"), Path("pack/evidence.html")
    honest, shown = file.read_text(), page.read_text()
    [(key, hunks)] = json.loads(honest).items()
    forgeries = (
        honest.replace("Goodbye.", "Farewell"),
        json.dumps({key: hunks[:1]}),  # it hides the second change
        json.dumps({key: hunks, key[::-1]: hunks}),
        "{}",
    )
    for forged in forgeries:
        digests = [hashlib.sha256(text.encode()).hexdigest() for text in (honest, forged)]
        file.write_text(forged)
        for text in shown, shown.replace(*digests).replace("Goodbye.", "Farewell"):
            page.write_text(text)
            result = run(Path(BIN, "tally"), "verify", "pack")
            check(result.status != 0 and "diff.json: the file was changed" in result.text, forged)
    page.write_text(shown)
    file.write_text(honest + "\n")
    check(run(Path(BIN, "tally"), "verify", "pack").status != 0, "the page does not bind the file")
    file.unlink()
    has(run(Path(BIN, "tally"), "verify", "pack").text, "diff.json: the file is missing")
    file.write_text(honest)


def packs(erase: Callable[[str, str], None]) -> None:
    release("1")
    release("3", live=False)
    release("2")
    tally("deploy retire --key=carol --endpoint=facts")
    release("i0", live=False)
    text = changes_in_pack("2")
    has(text, "the artifact of model/facts/version/1 was live at endpoint/facts",
        "1 - Never refund.", "1 + Always <b>[U+202E]refund.", "22 + Goodbye.", "lr: 1e-4 → 2e-4")  # fmt: skip
    check("line 10" not in text, text)
    forged_diffs()
    for path in Path("pack/documents").glob("*.txt"):
        if "Never refund." in path.read_text():
            path.write_text(path.read_text().replace("Never", "Often"))
    check(run(Path(BIN, "tally"), "verify", "pack").status != 0, "an altered text was accepted")
    check(changes_in_pack("2", "--state=mirror") == text, "a mirror gives another comparison")
    has(changes_in_pack("i0"), "model/facts/version/2 was the last other version")
    has(changes_in_pack("1"), "everything is listed as new", "1 + Never refund.")
    text = changes_in_pack("2", "--without=personal")
    check("is not in this pack" in text and "refund" not in text, text)
    check(not Path("pack/diff.json").exists(), "the diff file has texts that the pack omits")
    erase("model/facts/version/1", compare("1", "2")[0]["from"]["event"])
    text = changes_in_pack("2")
    check("version/1 was erased" in text and "Never" not in text, text)


def run_all(erase: Callable[[str, str], None]) -> None:
    set_up()
    training()
    inputs()
    history()
    cards()
    packs(erase)
