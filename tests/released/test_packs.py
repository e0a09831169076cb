#!/usr/bin/env python3
"""Goal: the page of a released evidence pack never changes. Method: each release left packs whose pages have every
kind of comparison, the account of an interval, or the past of a version. Today's program verifies them. That also pins
what a page takes from outside lib/auditor/evidence: the algorithms of compare/, the encodings of events, and the
classes of files.

test_packs.py DIR [COUNT]    write packs to DIR (tests/released/make), and COUNT more of random versions"""
import json
import os
import pathlib
import random
import shutil
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "process"))
from review_diff import TENSORS, WEIGHTS, gguf, mutate, safetensors, tally
from support import check, digest, good, run

POLICY = """name: open
roles: [admin]
rules:
  - {id: 1100, permit: all}
  - id: 1200
    require: good_enough
    events: [stage.transitioned]
    subjects: [model/judged]
    clauses:
      - evidence: {kind: quality, min_samples: 100, max_age: 90d, metrics: [{name: acc, at_least: 0.8, max_drop: 0.1}]}
"""
CHANGED = {"b": ("F32", [4, 2], 1), "c": ("F16", [2, 2], 1), "d": ("F32", [2, 2], 2), "f": ("F32", [2, 2], 1)}
OTHER = safetensors(TENSORS | CHANGED)
TUNED = {"model.safetensors": OTHER}
LINES = b"".join(b"line %d\n" % (number % 7) for number in range(40))
PROMPTS = [{"system.txt": b"Never refund.\n" + LINES}, {"system.txt": LINES + b"Always\t<b>refund", "more.txt": b"1\n"}]
HOSTED = "--base=mini --hosted=openai:ft:gpt-4o-mini:acme::"


def config(**members):
    return {"config.json": json.dumps({"model_type": "llama"} | members, indent=1).encode()}


def weights(number):
    return {"model.safetensors": safetensors({"w": ("F32", [2, 2], number)})}


# Each version is compared with the one before it: its files, the options of its registration, and those of its
# run, with its hyper-parameters.
VERSIONS = [
    (WEIGHTS | PROMPTS[0] | config(a=1, t="x\ny\n"), "--trained-on=old"),
    (WEIGHTS | PROMPTS[1] | config(a=1e30, t="x\nz\n", n=[{"k k": None}]) | {"empty.txt": b""}, "--trained-on=subset"),
    (WEIGHTS | PROMPTS[1] | config(t="x\nz\n", a=2) | {"logo.png": b"\0png"}, "--trained-on=copy --withhold=more.txt"),
    (WEIGHTS | PROMPTS[0] | {"more.txt": b"2\n", "checkpoint-5/model.safetensors": OTHER, "optimizer.pt": b"\0a"},
     "--base=other"),
    (TUNED | {"long.txt": b"".join(b"%d\n" % number for number in range(2500))}, "--trained-on=new"),
    (TUNED | {"long.txt": b"".join(b"%d\n" % (number * 2) for number in range(2500))}, "--trained-on=old"),
    ({"a/model.safetensors": WEIGHTS["model.safetensors"], "b/model.safetensors": OTHER}, "--trained-on=subset"),
    ({"b/model.safetensors": WEIGHTS["model.safetensors"], "a/model.safetensors": OTHER}, "--merges=m/1"),
    ({"one.gguf": gguf("Be polite.\nNever refund.\n")}, "--trained-on=new"),
    ({"two.gguf": gguf("Be polite.\nAlways refund.\n")}, ""),
    ({"model.onnx": b"\0" + bytes(range(200))}, "--trained-on=old"),
    ({"renamed.onnx": b"\0" + bytes(range(200))}, "--trained-on=old"),
    (weights(1), "",
     "--code=code1 --seed=1 --accelerator=h100 --accelerators-count=8 --image=settings", "lr: 1e-4\nlora: {r: 8}\n"),
    (weights(2), "", "--code=code2 --seed=1", '{"lr": 2e-4, "lora": {"r": 8, "note": "a\\u202e"}}'),
    (weights(3), "", "--code=code2", 'lr: 2e-4\nlora: {r: 8, note: "a\\u202e"}\n'),
    (weights(4), "", "", "lr: 1\nlr: 2\n"),
    (weights(5), "--merges=m/12,m/13"),
    (PROMPTS[0], "--prompts-for=m/16"),
    (PROMPTS[1], "--prompts-for=m/0"),
    (PROMPTS[1], "--prompts-for=m/1"),
    (PROMPTS[0], "--prompts-for=base/other"),
    (weights(6), ""),
    (PROMPTS[0], HOSTED + "one"),
    (PROMPTS[1], HOSTED + "one"),
    (None, HOSTED + "two"),
    (weights(7), "--trained-on=old"),
    (weights(8) | config(quantization_config={"quant_method": "gptq", "bits": 4}), "--kind=quantised"),
]


def write_folder(name, files):
    for path, content in files.items():
        pathlib.Path(name, path).parent.mkdir(parents=True, exist_ok=True)
        pathlib.Path(name, path).write_bytes(content)


def set_up():
    pathlib.Path("open.yaml").write_text(POLICY)
    tally("policy publish --key=alice --with=bob --policy=open --file=open.yaml")
    for name in "old", "new", "subset", "code1", "code2", "rows":
        write_folder(name, {"rows.txt": name.encode()})
    write_folder("other", weights(99))
    for line in (
        "dataset register --dataset=old old",
        "dataset register --dataset=new new",
        "dataset register --dataset=copy old",
        "dataset register --dataset=subset --derived-from=old subset",
        "code register --code=code1 code1",
        "code register --code=code2 code2",
        "base register --base=other other",
        "base register --base=mini --hosted=openai:gpt-4o-mini --licence=unknown",
        "model create --model=m --owner=alice --risk-tier=low",
        "model create --model=judged --owner=alice --risk-tier=low",
    ):
        tally(line, "--key=alice")


def approve(version):
    tally(f"request --key=alice --version={version} --environment=production")
    tally(f"promote --key=carol --version={version} --environment=production")


def register(number, files, options, training=None, settings=None):
    folder = f"v{number}"
    write_folder(folder, files or {})
    if training is not None:
        pathlib.Path("settings").write_text(settings)
        tally(f"run start --key=alice --run=m/r{number} --base=tiny-llama --trained-on=old --method=full {training}",
              "--hyper-parameters=settings")
        tally(f"run complete --key=alice --run=m/r{number} --output-root={folder} --flop=1e9")
        options += f" --run=r{number}"
    if not any(word in options for word in ("--base", "--prompts-for")):
        options += " --base=tiny-llama"
    if not any(word in options for word in ("--kind", "--merges", "--prompts-for", "--hosted")):
        options += " --kind=full"
    tally(f"register --key=alice --model=m --version={number} {options}", *([folder] if files else []))


def named(version):
    return json.loads(tally("diff --json", version))["to"]


def register_recipe():
    """Register a merge again with its recipe, for which no command has an option."""
    merged = json.loads(tally("get --json --event=" + named("m/16")["event"]))["event"]["event"]
    event = {key: merged[key] for key in ("artifacts", "refs", "version_registered")}
    event["subject"] = "model/m/version/recipe"
    sources = [{key: named(version)[key] for key in ("version", "manifest_root")} for version in ("m/12", "m/13")]
    sources[0]["weight"] = {"value": 5, "exponent": -1}
    recipe = {"method": "MERGE_METHOD_LINEAR", "sources": sources, "recipe_digest": digest("recipe")}
    event["version_registered"]["merge"] = recipe
    pathlib.Path("event.json").write_text(json.dumps(event))
    tally("append --key=alice --out=recipe.tlog-proof event.json")
    approve("m/recipe")


def random_version(rng):
    files, options, *training = rng.choice(VERSIONS)
    if files and rng.random() < 0.6:
        files = mutate(rng, files)
    return files, options.replace("--withhold=more.txt", ""), *training


def write_letters_pack(out):
    """Editions differ in how they write settings and names of metrics that are not ASCII."""
    pathlib.Path("groups.csv").write_text("metric,group,value\nGüte,,0.9\nGüte,女性,0.8\n", encoding="utf-8")
    for number, text in (900, "返金しない"), (901, "必ず返金する\u200b"):
        register(number, weights(number - 800), "", "", json.dumps({"größe": text}))
        tally(f"evaluate --key=carol --version=m/{number} --category=quality --suite=groups --tests=new",
              "--report=groups.csv" if number % 2 else "--metrics=acc=0.9")
        approve(f"m/{number}")
    tally(f"report pack --out={out / 'letters'} --version=m/901")


def write_interval_packs(out):
    """From edition 6 on, a pack for an interval says which stops applied while its versions ran."""
    def record(*lines):
        for line in lines:
            tally(line, "--key=alice")

    def pack(name, *options):
        tally(f"report pack --out={out / name} --from=-1d", *options)

    record("environment register --environment=field --kind=production", "dataset register --dataset=rows rows",
           "model create --model=served --owner=alice --risk-tier=low")
    for number in range(1, 6):
        version, folder = f"--version=served/{number}", f"served-{number}"
        write_folder(folder, weights(200 + number))
        record(f"register --model=served --version={number} --base=tiny-llama --kind=full {folder}"
               + " --trained-on=rows" * (number == 3), f"request {version} --environment=field",
               f"endpoint register --endpoint=at-{number} --environment=field --kind=online")
        tally(f"promote --key=carol {version} --environment=field")
        if number < 4:
            record(f"deploy start --endpoint=at-{number} {version}")
            record(f"deploy activate --endpoint=at-{number} --root={folder}")
    record("alias set --model=served --alias=live --version=served/4 --environment=field")
    pack("interval-quiet", "--version=served/1")
    record("quarantine --version=served/1 --cause=safety")
    tally("release --key=carol --with=bob --version=served/1 --report=rows/rows.txt")
    pack("interval-released", "--version=served/1")
    tally("evaluate --key=carol --version=served/2 --category=safety --suite=harm --tests=new --result=failed")
    record("dataset withdraw --dataset=rows --scope=all", "withdraw --version=served/4 --environment=field --approval",
           "revoke --version=served/5 --cause=safety --with=bob",
           "observe --endpoint=at-4 --method=files --root=served-4")
    pack("interval-environment", "--environment=field")
    page = (out / "interval-environment/evidence.html").read_text(encoding="utf-8")
    check(" while stopped" in page, "the pack of the environment has no account of its stops")


def write_past_packs(out):
    """From edition 7 on, a pack tells an ordinary end from a stop, and says whether the gates obeyed a stop."""
    def record(*lines):
        for line in lines:
            tally(line, "--key=alice")

    record("model create --model=past --owner=alice --risk-tier=low",
           "endpoint register --endpoint=past --environment=production --kind=online")
    for number in 1, 2:
        write_folder(f"past-{number}", weights(220 + number))
        record(f"register --model=past --version={number} --base=tiny-llama --kind=full past-{number}")
        approve(f"past/{number}")
        record(f"deploy start --endpoint=past --version=past/{number}",
               f"deploy activate --endpoint=past --root=past-{number}")
    record("retire --version=past/1 --cause=replaced",
           "observe --endpoint=past --replica=one --method=files --root=past-2 --gate-mode=enforce --renew-within=1h",
           "quarantine --version=past/2 --cause=safety", "observe --endpoint=past --replica=one --stopped",
           "model create --model=unchanged --owner=alice --risk-tier=low")
    write_folder("unchanged", weights(99) | PROMPTS[0])
    record("register --model=unchanged --version=1 --base=other --kind=full unchanged")
    approve("unchanged/1")
    for name, version, text in (("past-replaced", "past/1", "replaced"), ("past-stopped", "past/2", "control worked"),
                                ("known-weights", "unchanged/1", "they are those of")):
        tally(f"report pack --out={out / name} --version={version}")
        page = (out / name / "evidence.html").read_text(encoding="utf-8")
        check(text in page, f"the pack of {version} does not say '{text}'")


def write_packs(out, count):
    def pack(name, *options):
        tally(f"report pack --out={out / name}", *options)

    set_up()
    rng = random.Random(count)
    for number, version in enumerate(VERSIONS + [random_version(rng) for _ in range(count)]):
        register(number, *version)
        approve(f"m/{number}")
        pack(f"m-{number}", f"--version=m/{number}")
    register_recipe()
    pack("recipe", "--version=m/recipe")
    write_letters_pack(out)
    pack("anonymous", "--version=m/1", "--without=personal")
    pack("bare", "--version=m/13", "--without=documents")
    event = named("m/0")["event"]
    tally(f"erase request --key=alice --subject=model/m/version/0 --target={event} --due=30d",
          "--ground=consent-withdrawn")
    tally("erase execute --key=alice --with=bob,carol --subject=model/m/version/0 --method=destroyed")
    pack("erased", "--version=m/1")

    tally("register --key=alice --model=judged --version=1 --base=other --kind=full v12")
    tally("request --key=alice --version=judged/1 --environment=production")
    evaluate = "evaluate --key=carol --version=judged/1 --category=quality --suite=holdout --tests=new"
    tally(evaluate, "--metrics=acc=0.9", "--samples=20")
    promote = ["promote", "--key=carol", "--version=judged/1", "--environment=production"]
    check(run("tally", *promote, "--record-denial").status != 0, "too few samples were accepted")
    tally(evaluate, "--metrics=acc=0.9", "--samples=200")
    tally("", *promote)
    pack("judged", "--version=judged/1")
    write_interval_packs(out)
    write_past_packs(out)


def main():
    if len(sys.argv) > 1:
        out = pathlib.Path(sys.argv[1]).resolve()
        with tempfile.TemporaryDirectory() as home:
            facts = json.loads(tally(f"sandbox start --json --dir={home}/s"))
            try:
                os.chdir(facts["directory"])
                os.environ.update(TALLY_CLUSTER=facts["cluster"], TALLY_TRUST=facts["trust"], TALLY_CA=facts["trust"],
                                  TALLY_DOCUMENTS=f"{home}/s/documents")
                shutil.copy(facts["trust"], out / "trust")
                write_packs(out, int(sys.argv[2]) if len(sys.argv) > 2 else 0)
            finally:
                tally(f"sandbox stop --dir={home}/s")
        return
    archives = sorted(HERE.glob("*/packs*.tar.xz"))
    check(archives, "no release left packs")
    for archive in archives:
        with tempfile.TemporaryDirectory(prefix="tally-released-") as folder:
            good("tar", "-xJf", archive, "-C", folder)
            pages = sorted(pathlib.Path(folder).glob("*/evidence.html"))
            check(pages, f"{archive} has no packs")
            for page in pages:
                tally(f"verify --trust={folder}/trust {page.parent}")
        print(f"the {len(pages)} packs of {archive.parent.name} verify")


main()
