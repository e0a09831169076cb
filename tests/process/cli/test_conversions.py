#!/usr/bin/env python3
"""Goal: --conversions handles a version with exactly its conversions, each as its own decision, and a stop names
exactly the forms that it leaves running. Method: models in several formats in a sandbox."""

import json
import os
import re
import shutil
import struct
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import finite, gguf, ollama
from support import BIN, at_terminal, check, good, run

TALLY = Path(BIN, "tally")
INVALID, NOT_FOUND, CONFLICT, DENIED, SIGNERS, USAGE = 1, 7, 13, 16, 25, 64
PRODUCTION = "--environment=production"


def tally(line, *more, status=0, says=""):
    result = run(TALLY, *line.split(), *more)
    check(
        result.status == status and says in result.text,
        f"{line}: expected status {status} and {says!r}, got {result.status}:\n{result.text}",
    )
    return result


def size():
    return sum('"actor"' in line for line in tally("log --json").out.splitlines())


def files(name, form):
    """Writes a folder whose weights depend on `name`, as an adapter, a whole model or an adapter without settings."""
    folder = Path("folders", name)
    folder.mkdir(parents=True)
    tensor = "lm_head.weight" if form == "whole" else "q.lora_A.weight"
    header = json.dumps({tensor: {"dtype": "F32", "shape": [4, 4], "data_offsets": [0, 64]}}).encode().ljust(128)
    weights = struct.pack("<Q", len(header)) + header + finite(name, 64)
    (folder / ("model.safetensors" if form == "whole" else "adapter_model.safetensors")).write_bytes(weights)
    if form == "whole":
        (folder / "config.json").write_text('{"model_type": "llama"}')
    if form == "adapter":
        shutil.copy("adapter/adapter_config.json", folder)
    return folder


def add(version, options="", form="whole"):
    model = version.split("/")[0]
    tally(f"model create --model={model} --key=alice --owner=alice --risk-tier=low --once")
    base = "" if "--base" in options else "--base=tiny-llama"
    tally(f"register {version} --key=alice {base} {options}", files(version, form))


def short(subject):
    return subject.removeprefix("model/").replace("/version/", "/")


def listed(line, *more, status=0):
    result = tally(f"{line} --conversions --json", *more, status=status).json()
    return result | {"states": {short(row["version"]): row["state"] for row in result["rows"]}}


def approve_all(version):
    """Includes the rows whose review warns of the change of format since the last approval."""
    asked = listed(f"request {version} --key=alice {PRODUCTION}")
    line = f"approve {version} --key=bob --include={','.join(asked['states'])}"
    listed(f"{line} --confirm={listed(line, status=SIGNERS)['confirm']}")
    listed(f"promote {version} --key=carol {PRODUCTION}")


def runs(version):
    answers = tally(f"list {version.split('/')[0]} --json {PRODUCTION}").json()["versions"]
    return any(short(each["version"]) == version and each["environments"]["production"]["may_run"] for each in answers)


def what_counts():
    """Returns the forms of a/1, which it registers among other versions that are built from them."""
    for name in "mail", "chat":
        Path(name).mkdir()
        Path(name, "rows.csv").write_text(name)
        tally(f"dataset register --key=alice --dataset={name} {name}")
    add("a/1", "--trained-on=mail", "adapter")
    add("a/2", "", "adapter")
    add("a/merged", "--merges=a/1")
    add("a/gguf", "--merges=a/merged --trained-on=mail")
    add("a/small", "--quantises=a/gguf")
    add("a/tiny", "--quantises=a/gguf")
    add("a/both", "--merges=a/1,a/2")
    add("a/both-small", "--quantises=a/both")
    add("a/further", "--merges=a/1 --trained-on=chat")
    add("a/student", "--merges=a/merged --kind=distilled")
    add("theirs/1", "--quantises=a/merged")
    add("a/mistake", "--merges=a/1")
    tally("retract --key=bob --with=carol --subject=model/a/version/mistake --file=policy.yaml")
    forms = ["a/1", "a/merged", "a/gguf", "a/small", "a/tiny"]
    before = size()
    tried = tally(f"request a/1 --key=alice {PRODUCTION} --conversions --dry-run --json")
    rows = tried.json()["rows"]
    check([short(row["version"]) for row in rows] == forms and size() == before, tried.text)
    check([short(row.get("converts", "")) for row in rows] == ["", "a/1", "a/merged", "a/gguf", "a/gguf"], rows)
    for version, why in ("both", "it merges several"), ("further", "it was trained"), ("student", "it is distilled"):
        check(f"a/{version} is not listed as a conversion, because {why}" in tried.err, tried.err)
    below = listed(f"request a/gguf --key=alice {PRODUCTION} --dry-run")
    check(list(below["states"]) == forms[2:], below)
    return forms


def one_sitting(forms):
    tally("approve a/1 --key=bob --conversions", status=NOT_FOUND, says="no request is open")
    asked = tally(f"request a/1 --key=alice {PRODUCTION} --conversions", says="a conversion of a/gguf")
    check(f"tally approve a/1 --conversions {PRODUCTION}" in asked.out, asked.out)
    before = size()
    check(set(listed(f"request a/1 --key=alice {PRODUCTION}")["states"].values()) == {"unchanged"}, "a repetition")
    shown = listed("approve a/1 --key=bob", status=SIGNERS)
    check(shown["states"] == dict.fromkeys(forms, "ready") and size() == before, shown)

    def convert_again():
        add("a/late", "--quantises=a/gguf")
        tally(f"request a/late --key=alice {PRODUCTION}")
        tally(f"approve a/1 --key=bob --conversions --confirm={shown['confirm']}", status=CONFLICT)

    voted = at_terminal(TALLY, "approve", "a/1", "--key=bob", "--conversions", answer="yes", meanwhile=convert_again)
    check(voted.status == 0 and "a/late" not in voted.out, voted.out)
    add("a/unasked", "--quantises=a/gguf")
    promoted = listed(f"promote a/1 --key=carol {PRODUCTION}", status=DENIED)
    expected = dict.fromkeys(forms, "recorded") | {"a/late": "denied", "a/unasked": "left out"}
    check(promoted["states"] == expected and promoted["rows"][-1]["why"] == "no request is open", promoted)
    check(runs("a/tiny") and not runs("a/late") and not runs("a/both"), "a vote was inherited")

    approve_all("a/1")
    before = size()
    for line in "request a/1 --key=alice", "approve a/1 --key=bob", "promote a/1 --key=carol":
        check(set(listed(f"{line} {PRODUCTION}")["states"].values()) == {"unchanged"}, line)
    check(size() == before and runs("a/late") and runs("a/unasked"), "a repetition recorded something")


def stopped_forms():
    tally("quarantine a/late --key=bob --cause=safety")
    tally("retire a/unasked --key=alice --cause=age")
    tally(f"withdraw a/tiny --key=bob --approval {PRODUCTION}")
    before = size()
    for line in "request a/1 --key=alice", "approve a/1 --key=bob", "promote a/1 --key=carol":
        rows = {short(row["version"]): row for row in listed(f"{line} {PRODUCTION}", status=DENIED)["rows"]}
        for version, why in ("a/late", "quarantine"), ("a/unasked", "retired"), ("a/tiny", ""):
            check(rows[version]["state"] == "left out" and why in rows[version]["why"], rows[version])
    check(size() == before, "a stopped form got an event")
    again = listed(f"request a/1 --key=alice {PRODUCTION} --include=a/tiny", status=DENIED)
    check(again["states"]["a/tiny"] == "recorded", again)


def bad_input():
    tally("environment register --key=alice --with=bob --environment=trial --kind=staging")
    tally("request a/small --key=alice --environment=trial")
    tally("approve a/1 --key=bob --conversions", status=INVALID, says="choose one with --environment")
    tally(f"request a/9 --key=alice --conversions {PRODUCTION}", status=NOT_FOUND, says="is not registered")
    tally(f"request --key=alice --conversions {PRODUCTION}", status=USAGE, says="--version")
    tally("request a/1 --key=alice --conversions --environment=,", status=INVALID, says="one environment")
    tally(f"request a/1 --key=alice --conversions {PRODUCTION} --include=1", status=INVALID, says="be MODEL/VERSION")
    tally("approve --key=bob --conversions --list=rows.csv", status=USAGE, says="--list cannot be used")


def release(name, template):
    """Registers an adapter, a merged model with this template, a GGUF file, and its import without a named source."""
    add(f"r/{name}", "", "adapter")
    merged = files(f"r/{name}-merged", "whole")
    (merged / "chat_template.jinja").write_text(template)
    tally(f"register r/{name}-merged --key=alice --converts=r/{name}", merged)
    gguf(f"r{name}.gguf", "quantised")
    tally(f"register r/{name}-q8 --key=alice --converts=r/{name}-merged r{name}.gguf")
    ollama(f"r{name}", model=f"r{name}.gguf")
    tally(f"register r/{name}-ollama --key=alice --base=tiny-llama ollama:r{name}", says="the same sources")
    return [f"r/{name}{form}" for form in ("", "-merged", "-q8", "-ollama")]


def later_sittings():
    forms = release(1, "Be polite.")
    rows = listed(f"request r/1-q8 --key=alice {PRODUCTION} --dry-run")["rows"]
    check([short(row["version"]) for row in rows] == forms[2:] and short(rows[1]["converts"]) == "r/1-q8", rows)
    approve_all("r/1")
    gguf("base.gguf", "quantised")
    gguf("lora.gguf", "adapter")
    ollama("lora", model="base.gguf", adapter="lora.gguf")
    tally("base register --key=alice --base=tiny-q8 base.gguf")
    tally("register r/lora --key=alice --base=tiny-q8 --converts=r/1 lora.gguf")
    tally("register r/lora-ollama --key=alice --base=tiny-q8 ollama:lora", says="the same sources")
    below = listed(f"request r/lora --key=alice {PRODUCTION} --dry-run")
    check(list(below["states"]) == ["r/lora", "r/lora-ollama"], below)

    def left_out(name, template):
        release(name, template)
        listed(f"request r/{name} --key=alice {PRODUCTION}")
        rows = listed(f"approve r/{name} --key=bob", status=SIGNERS)["rows"]
        return {short(row["version"]): row["warnings"] for row in rows if row["state"] != "ready"}

    warned = left_out(2, "Be polite.")
    check(warned == {}, warned)
    warned = left_out(3, "Be rude.")
    check(warned == {"r/3-merged": ["chat_template.jinja is changed, which may change the prompts"]}, warned)
    tally(f"withdraw r/1-merged --key=bob --approval {PRODUCTION}")
    check(list(left_out(4, "Be polite.")) == ["r/4-merged"], "a form that may not run hides a change")


def left_running(line, *more):
    """Makes a stop, and returns the forms that it names. Its dry run must forecast the same ones."""
    tried = tally(f"{line} --dry-run", *more)
    forecast, told = (tally(f"{line} --json {how}", *more).json()["forms"] for how in ("--dry-run", ""))
    facts = [[item | {"text": ""} for item in forms["items"]] for forms in (forecast, told)]
    check(told["complete"] and facts[0] == facts[1], (forecast, told))
    check(tried.err.count("to stop it, run: ") == len(told["items"]), tried.err)
    return {short(item["subject"]): item for item in told["items"]}


def relations(items):
    return {name: item["relation"] for name, item in items.items()}


def declared_forms():
    """Whichever form is stopped, and in whichever way, the commands that it names stop all the others."""
    ways = {
        "withdraw": (f"--key=bob --approval {PRODUCTION}", {"gguf": "conversion"}),
        "retire": ("--key=alice --cause=age", {"gguf": "conversion"}),
        "quarantine": ("--key=bob --cause=safety", {}),
        "revoke": ("--key=bob --with=carol --cause=safety", {}),
    }
    for verb, (options, below) in ways.items():
        add(f"{verb}/1", "", "adapter")
        add(f"{verb}/2", "", "adapter")
        add(f"{verb}/merged", f"--merges={verb}/1")
        add(f"{verb}/gguf", f"--quantises={verb}/merged")
        add(f"{verb}/onnx", f"--merges={verb}/1")
        for first in 1, 2:
            approve_all(f"{verb}/{first}")
        add(f"{verb}/unapproved", f"--merges={verb}/1")
        items = left_running(f"{verb} {verb}/merged {options}")
        expected = {"1": "source", "onnx": "sibling"} | below
        check(relations(items) == {f"{verb}/{name}": word for name, word in expected.items()}, items)
        for item in reversed(items.values()):
            signers = [option for option in options.split() if option.startswith(("--key", "--with"))]
            last = tally(item["command"].removeprefix("tally "), *signers)
        check("to stop it" not in last.text and runs(f"{verb}/2"), last.text)
        check(not any(runs(f"{verb}/{name}") for name in ("1", "merged", "gguf", "onnx")), verb)


def other_forms():
    add("b/1", "", "adapter")
    add("c/1", "--merges=b/1")
    shutil.copytree("folders/b/1", "card")
    Path("card/README.md").write_text("A model card.")
    tally("register b/card --key=alice --base=tiny-llama card")
    for version in "b/1", "c/1":
        approve_all(version)
    check(runs("b/card"), "a copy is no form")
    check(relations(left_running(f"withdraw b/1 --key=bob --approval {PRODUCTION}")) == {"c/1": "conversion"}, "b/1")
    tally(f"request b/1 --key=alice {PRODUCTION}")
    check(left_running("withdraw b/1 --key=alice") == {}, "the withdrawal of a request names forms")


def undeclared_forms():
    for base in "big-7b", "big-7b.q4_k_m", "big-70b", "other-name":
        tally(f"base register --key=alice --base={base}", files(base, "whole"))
    add("d/1", "--base=big-7b --trained-on=chat", "adapter")
    add("d/2026-q3", "--base=big-70b", "adapter")
    add("d/2026-q4", "--base=big-70b", "adapter")
    add("d/1-gguf", "--base=other-name", "bare")
    add("e/1", "--base=big-70b", "adapter")
    add("e/2", "--base=big-70b", "bare")
    for version in "d/1", "d/2026-q3", "d/2026-q4", "d/1-gguf", "e/1", "e/2":
        approve_all(version)
    check(left_running("quarantine d/2026-q3 --key=bob --cause=safety") == {}, "a quarter is no format")
    check(relations(left_running("quarantine e/1 --key=bob --cause=safety")) == {"e/2": "likely"}, "by format")
    items = left_running("dataset withdraw --key=alice --dataset=chat --scope=part")
    check(relations(items) == {"d/1-gguf": "likely"}, items)
    items = left_running("base status --key=alice --with=bob --base=big-7b --status=revoked")
    tally("log base/big-7b", says=": allowed; status: revoked")
    check(relations(items) == dict.fromkeys(["d/1-gguf", "base/big-7b.q4_k_m", "base/other-name"], "likely"), items)
    told = tally(items["base/big-7b.q4_k_m"]["command"].removeprefix("tally "), "--key=alice", "--with=bob")
    check("to stop it" not in told.text, "a revoked base is named")
    tally("revoke d/1 --key=bob --with=carol --cause=safety", says="revoke d/1-gguf --cause=safety --with=")


def weights_of_a_base():
    """A finding against a version with its base's weights stops the other versions on that base, live or not."""
    gguf("shared.gguf", "full")
    tally("base register --key=alice --base=shared shared.gguf")
    add("f/1", "--base=shared", "adapter")
    add("f/1-onnx", "--base=shared", "adapter")
    add("f/1-mlx", "", "adapter")
    tally("register f/1-gguf --key=alice --base=shared shared.gguf")
    for version in "f/1", "f/1-onnx", "f/1-mlx":
        approve_all(version)
    tally(f"endpoint register f-eu --key=alice --with=bob --kind=online {PRODUCTION}")
    tally("deploy start f/1-onnx --key=carol --endpoint=f-eu")
    tally("deploy activate f-eu --key=carol --root=folders/f/1-onnx")
    items = left_running("quarantine f/1-gguf --key=bob --cause=safety")
    check(relations(items) == {"f/1-mlx": "likely"} and not runs("f/1") and not runs("f/1-onnx"), items)


def pending_groups():
    """Each group has exactly the forms of one version in one environment, and its command votes for them."""
    for version, source in ("1", ""), ("2", ""), ("1-a", "1"), ("2-a", "2"), ("1-b", "1-a"), ("3", ""), ("2-b", "2-a"):
        add(f"g/{version}", source and f"--converts=g/{source}", "whole" if source else "adapter")
        if version != "2":
            tally(f"request g/{version} --key=alice {PRODUCTION}")
    tally("environment register staging --kind=staging --key=alice --with=bob")
    tally("request g/1-a --key=alice --environment=staging")
    listing = f"pending --key=bob {PRODUCTION}"
    expected = ["g/1 --conversions", "g/1", "g/1-a", "g/1-b", "g/2-a --conversions", "g/2-a", "g/2-b", "g/3"]
    piped = tally(listing).out
    listed = re.findall(r"tally (?:approve|pending) (g/\S+(?: --conversions)?)", piped)
    check(listed == expected, piped)
    check("--conversions" not in tally(f"{listing} --json").out, "JSON has a group")
    everything = tally("pending --key=bob").out
    check(everything.count("the next 3 requests are for forms of g/1\n") == 1, "environments are mixed")
    shown = at_terminal(TALLY, *listing.split()).text
    for command in re.findall(r"tally (approve g/.*)", piped):
        check(command in shown, shown)
        asked = tally(command, status=SIGNERS)
        tally(command, re.findall(r"--confirm=\w+", asked.text)[0])
    left = tally(listing).out
    check(re.findall(r"model/g/version/(\S+) for", left) == ["3"], left)
    for command in re.findall(r"tally (promote g/\S+ --conversions.*)", tally(f"pending --key=carol {PRODUCTION}").out):
        tally(command)
    tally(f"check --version=g/2-b {PRODUCTION}")


def main():
    with tempfile.TemporaryDirectory() as home:
        facts = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/s").json()
        try:
            os.chdir(facts["directory"])
            os.environ.update(
                TALLY_CLUSTER=facts["cluster"],
                TALLY_TRUST=facts["trust"],
                OLLAMA_MODELS=f"{facts['directory']}/ollama",
                TALLY_CA=facts["trust"],
                TALLY_DOCUMENTS=f"{home}/s/documents",
            )
            one_sitting(what_counts())
            stopped_forms()
            bad_input()
            later_sittings()
            declared_forms()
            other_forms()
            undeclared_forms()
            weights_of_a_base()
            pending_groups()
        finally:
            good(TALLY, "sandbox", "stop", f"--dir={home}/s")


main()
