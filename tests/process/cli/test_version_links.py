#!/usr/bin/env python3
"""Tests that a version keeps its links to its sources and its training run through ordinary steps: a conversion, a
model card, an import into Ollama. One node runs the policy `small`."""

import json
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import adapter, gguf, ollama, tensors, whole
from support import SOURCE, Cluster, Result, at_terminal, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"


def by(person: str, line: str, says: str = "", fails: bool = False) -> Result:
    result = run("tally", *line.split(), f"--key=keys/{person}", "--ack=committed")
    check((result.status != 0) == fails and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def model(name: str) -> None:
    by("ada", f"model create --model={name} --owner=ada --risk-tier=low")


def promote(version: str) -> None:
    by("ada", f"request {version} --environment=production")
    by("bo", f"approve {version}")
    by("ada", f"promote {version} --environment=production")


def may_run(version: str, *artifact: str) -> bool:
    subject = "model/{}/version/{}".format(*version.split("/"))
    result = run("tally", "check", "--environment=production", f"--version={subject}", *artifact)
    check(result.status == 0 or result.out.startswith("no "), result.text)
    return result.status == 0


def recorded(version: str) -> tuple[dict[str, str], set[str]]:
    """Return the payload of a registration, and the subjects that it refers to apart from its base."""
    lines = good("tally", "log", "--json").out.splitlines()
    records = [json.loads(line) for line in lines]
    events = {r["event"]["event_hash"]: r["event"]["event"] for r in records if "event" in r}
    subject = "model/{}/version/{}".format(*version.split("/"))
    event = [e for e in events.values() if e["subject"] == subject and "version_registered" in e][-1]
    named = {events[ref["event_hash"]]["subject"] for ref in event["refs"] if ref["rel"] != "REL_BASE"}
    return event["version_registered"], {n.replace("model/", "").replace("version/", "") for n in named}


def set_up() -> None:
    whole("llama")
    gguf("llama.gguf", "quantised")
    by("ada", "environment register --environment=production --kind=production --with=keys/bo")
    by("ada", "base register --base=llama llama")
    by("ada", "base register --base=llama-q8 llama.gguf")
    for name in "loans", "chats", "open":
        Path(f"{name}.csv").write_text(name)
        by("ada", f"dataset register --dataset={name} {name}.csv" + " --data-class=public" * (name == "open"))


def a_conversion_takes_the_rest_from_its_source() -> None:
    model("c")
    adapter("c1")
    whole("c-merged")
    gguf("c-lora.gguf", "adapter")
    gguf("c-f32.gguf", "full")
    gguf("c-q8.gguf", "quantised")
    ollama("c", model="c-q8.gguf")
    ollama("c-lora", model="llama.gguf", adapter="c-lora.gguf")
    Path("c-onnx").mkdir()
    Path("c-onnx/model.onnx").write_bytes(b"\x08\x08\x3a\x00")
    by("ada", "register c/1 --base=llama --trained-on=loans c1")
    forms = (
        ("c/lora", "c/1", "--base=llama-q8 c-lora.gguf", "ADAPTER", "llama-q8"),
        ("c/lora-ollama", "c/lora", "ollama:c-lora", "ADAPTER", "llama-q8"),
        ("c/merged", "c/1", "c-merged", "MERGE", "llama"),
        ("c/onnx", "c/merged", "c-onnx", "MERGE", "llama"),
        ("c/f32", "c/merged", "c-f32.gguf", "MERGE", "llama"),
        ("c/q8", "c/f32", "c-q8.gguf", "QUANTISED", "llama"),
        ("c/ollama", "c/q8", "ollama:c", "QUANTISED", "llama"),
    )
    for version, source, rest, kind, base in forms:
        said = by("ada", f"register {version} --converts={source} {rest}").text
        payload, named = recorded(version)
        check("warning" not in said, said)
        check((payload["kind"], payload["base_model"]) == (f"VERSION_KIND_{kind}", f"base/{base}"), str(payload))
        check(named == {source}, str(named))
        promote(version)
        check(may_run(version, rest.split()[-1]), version)
    by("ada", "register c/q8 --once --converts=c/f32 c-q8.gguf", "nothing was recorded")
    for options in "--converts=c/1,c/f32", "--converts=c/1 --merges=c/f32", "--converts=c/1 --quantises=c/f32":
        by("ada", f"register c/x {options} c-q8.gguf", "the only source", fails=True)
    by("ada", "register c/x --converts=c/none c-q8.gguf", "is not registered", fails=True)
    by("bo", "revoke c/1 --cause=safety --with=keys/cem")
    for version, _, rest, *_ in forms:
        check(not may_run(version, rest.split()[-1]), version)


def train(name: str, folder: str, inputs: str = "--base=llama --trained-on=loans") -> None:
    adapter(folder)
    by("ada", f"run start --run={name} {inputs} --method=lora --hyper-parameters={folder}/adapter_config.json")
    by("ada", f"run complete --run={name} --output-root={folder} --flop=1e15")


def register(line: str, named: set[str], says: str = "", warns: bool = False) -> None:
    """Register a version, and check its references. The same command with --once must find it."""
    said = by("ada", f"register {line}", says).text
    check(recorded(line.split()[0])[1] == named and ("warning" in said) == warns, f"{line}\n{said}")
    by("ada", f"register --once {line}", "nothing was recorded")


def asked(line: str, answer: str) -> Result:
    return at_terminal("tally", "register", *line.split(), "--key=keys/ada", "--ack=committed", answer=answer)


def review_warns(version: str) -> str:
    by("ada", f"request {version} --environment=production")
    (request,) = good("tally", "pending", version, "--json").json()["requests"]
    text = "".join(warning["text"] for warning in request["warnings"] if warning["type"] == "unnamed_input")
    check(not text or " ".join(text.split()[:8]) in " ".join(good("tally", "pending", version).out.split()), text)
    return text


def added_files_keep_the_inputs_of_the_run() -> None:
    model("r")
    cards = ["README.md"], ["README.md", "LICENSE", "loss.png", "scores.json"], [f"{n}.md" for n in range(12)]
    for number, (files, option) in enumerate((files, option) for files in cards for option in (True, False)):
        train(f"r/r{number}", f"r{number}", "--base=llama --trained-on=chats")
        for file in files:
            Path(f"r{number}", file).write_text("{}")
        line = f"r/{number} --base=llama r{number}" + f" --run=r{number}" * option
        register(line, {"dataset/chats"}, "the run's inputs")
    promote("r/1")

    train("r/exact", "r-exact", "--base=model/r/version/0 --trained-on=open")
    register("r/exact --base=llama r-exact", {"dataset/open", "r/0"}, "the output of model/r/run/exact")
    check("run" not in recorded("r/exact")[0], "no recipe can approve the version")
    register("r/named --base=llama --run=exact r-exact", set())
    Path("r-exact/adapter_config.json").write_text('{"peft_type": "LORA"}')
    register("r/edited --base=llama --run=exact r-exact", {"dataset/open", "r/0"}, "the run's inputs")

    by("ada", "dataset quarantine --dataset=chats --cause=privacy")
    check(not may_run("r/1", "r1"), "the quarantine reaches the version")


def the_file_list_of_a_run_proves_edited_folders() -> None:
    model("e")
    for name, option in ("named", "--run=named"), ("unnamed", ""), ("other", "--run=other"):
        adapter(name)
        Path(name, "README.md").write_text("The template of PEFT")
        start = f"run start e/{name} --base=llama --trained-on=loans --method=lora --hyper-parameters=loans.csv"
        by("ada", start)
        good("tally", "run", "complete", f"e/{name}", f"--output-root={name}", "--flop=1e15", "--key=keys/ada")
        Path(name, "README.md").write_text("The author's card")
        if name != "other":
            register(f"e/{name} --base=llama {option} {name}", {"dataset/loans"}, "the run's inputs")
    Path("other/adapter_model.safetensors").write_bytes(tensors("lora_A.weight", "trained again"))
    by("ada", "register e/other --base=llama --run=other other", "inputs: --trained-on=loans", fails=True)


def an_unproven_run_is_never_recorded() -> None:
    model("u")
    train("u/r1", "u1")
    for saved in Path(os.environ["XDG_DATA_HOME"], "tally/outputs").iterdir():
        saved.unlink()  # as on another machine
    adapter("u-other")
    Path("u1/adapter_config.json").write_text('{"peft_type": "LORA"}')
    for folder in "u1", "u-other":
        by("ada", f"register u/1 --base=llama --run=r1 {folder}", "inputs: --trained-on=loans", fails=True)
    check(asked("u/1 --base=llama --run=r1 u1", "no").status != 0, "rule 83 stays")
    register("u/other --base=llama u-other", set(), "--trained-on=loans", warns=True)
    check("model/u/run/r1" in review_warns("u/other"), "the review shows the gap")
    check(asked("u/1 --base=llama --run=r1 u1", "yes").status == 0 and recorded("u/1")[1] == {"dataset/loans"}, "yes")
    by("ada", "register u/1 --once --base=llama --run=r1 u1", "nothing was recorded")

    train("u/r2", "u2", "--base=llama-q8 --trained-on=loans")
    Path("u2/README.md").write_text("# Card")
    by("ada", "register u/2 --base=llama --run=r2 u2", "--base=base/llama-q8 --trained-on=loans", fails=True)


def an_import_keeps_its_sources() -> None:
    for name, data in ("i", "loans"), ("j", "open"):
        model(name)
        adapter(f"{name}1")
        gguf(f"{name}.gguf", "quantised")
        ollama(name, model=f"{name}.gguf")
        register(f"{name}/1 --base=llama --trained-on={data} {name}1", {f"dataset/{data}"})
        register(f"{name}/q --converts={name}/1 {name}.gguf", {f"{name}/1"})
        promote(f"{name}/q")
        register(f"{name}/ollama --base=llama ollama:{name}", {f"{name}/1"}, f"those of model/{name}/version/q")
        promote(f"{name}/ollama")
    model("k")
    register("k/i --base=llama ollama:i", {"i/1"}, "the same sources", warns=True)  # of stops for model/i
    # The link would turn the unknown class of the copy into `public`.
    register("k/j --base=llama ollama:j", set(), "--converts=j/q", warns=True)


def a_link_changes_no_other_version() -> None:
    """The weights are approved without the run's data, as release 0.6.0 recorded a folder with a model card."""
    model("o")
    adapter("o1")
    shutil.copytree("o1", "o-card")
    Path("o-card/README.md").write_text("# Card")
    register("o/1 --base=llama o-card", set())
    promote("o/1")
    by("ada", "dataset register --dataset=late o1/adapter_config.json")
    by("ada", "run start --run=o/r1 --base=llama --trained-on=late --method=lora --hyper-parameters=loans.csv")
    by("ada", "run complete --run=o/r1 --output-root=o1 --flop=1e15")
    by("ada", "register o/1 --once --base=llama o-card", "nothing was recorded")
    shutil.copytree("o-card", "o-edited")
    Path("o-edited/README.md").write_text("# A better card")
    register("o/2 --base=llama o-edited", set(), "--trained-on=late", warns=True)
    by("ada", "dataset quarantine --dataset=late --cause=privacy")
    check(may_run("o/1", "o-card"), "the approved version has gained no input")


def a_retracted_claim_stays_retracted() -> None:
    model("t")
    train("t/r1", "t1")
    register("t/1 --base=llama --run=r1 t1", set())
    by("bo", "retract --subject=model/t/version/1 --file=loans.csv --with=keys/cem")
    Path("t1/README.md").write_text("# Card")
    register("t/2 --base=llama t1", set())


def a_likely_conversion_needs_a_person() -> None:
    model("l")
    for name in "1", "2":
        adapter(f"l{name}")
        register(f"l/{name} --base=llama --trained-on=loans l{name}", {"dataset/loans"})
        gguf(f"l{name}.gguf", "adapter")
    check(not review_warns("l/2"), "a second adapter is no conversion")
    register("l/1-gguf --base=llama-q8 l1.gguf", set(), "--converts=l/1", warns=True)
    check("model/l/version/1" in review_warns("l/1-gguf"), "the review shows the gap")
    register("l/1-source --base=llama-q8 --converts=l/1 l1.gguf", {"l/1"})
    check("unnamed_input" not in good("tally", "pending", "l/1-gguf", "--json").out, "the remedy closes the gap")

    declined = asked("l/gguf --base=llama-q8 l2.gguf", "no")
    check(declined.status != 0 and "nothing was signed" in declined.out, declined.out)
    check(asked("l/gguf --base=llama-q8 l2.gguf", "yes").status == 0 and recorded("l/gguf")[1] == {"l/2"}, "yes")
    by("ada", "register l/gguf --once --base=llama-q8 l2.gguf", "nothing was recorded")

    model("g")  # it is only ever registered as GGUF
    for name in "1", "2":
        gguf(f"g{name}.gguf", "adapter")
        register(f"g/{name} --base=llama-q8 g{name}.gguf", set())


def a_whole_model_has_a_likely_source() -> None:
    model("w")
    for name in "2", "3":
        adapter(f"w{name}")
        whole(f"w{name}-merged")
        register(f"w/{name} --base=llama --trained-on=loans w{name}", {"dataset/loans"})
    register("w/3-merged --base=llama w3-merged", set(), "--converts=w/3", warns=True)
    check("model/w/version/3" in review_warns("w/3-merged"), "the review shows the gap")
    check(asked("w/2-merged --base=llama w2-merged", "yes").status == 0 and recorded("w/2-merged")[1] == {"w/2"}, "yes")
    by("ada", "register w/2-merged --once --base=llama w2-merged", "nothing was recorded")
    gguf("w2.gguf", "quantised")
    said = by("ada", "register w/2-gguf --base=llama w2.gguf", "new version with --converts=w/2-merged").text
    check("--quantises" not in said, said)

    adapter("w4")
    whole("w5")
    register("w/4 --base=llama --trained-on=loans w4", {"dataset/loans"})
    register("w/5 --base=llama --trained-on=loans w5", {"dataset/loans"})  # trained in full


def carrier(folder: str, **carried: str) -> None:
    adapter(folder)
    for subfolder, source in carried.items():
        shutil.copytree(source, Path(folder, subfolder.replace("_", "-")))


def a_carried_version_is_an_input() -> None:
    model("dpo")
    for name in "a", "b":
        adapter(f"k{name}")
        register(f"dpo/{name} --base=llama k{name}", set())
        promote(f"dpo/{name}")
    carriers = {
        "ref": ({"ref": "ka"}, {"dpo/a"}),
        "sibling": ({"start": "ka"}, {"dpo/a"}),
        "checkpoint": ({"checkpoint_5": "ka"}, {"dpo/a"}),
        "both": ({"one": "ka", "two": "kb"}, {"dpo/a", "dpo/b"}),
    }
    for name, (carried, inputs) in carriers.items():
        carrier(f"k{name}", **carried)
        register(f"dpo/{name} --base=llama k{name}", inputs, "a subfolder holds the weights of model/dpo/version/a")
    shutil.copytree("kref", "ktop", ignore=shutil.ignore_patterns("ref"))
    carrier("knext", ref="ktop")
    register("dpo/next --base=llama knext", {"dpo/ref"})
    carrier("kdpo", ref="ka")
    by("ada", "run start --run=dpo/dpo --base=llama --method=lora --hyper-parameters=ka/adapter_config.json")
    by("ada", "run complete --run=dpo/dpo --output-root=kdpo --flop=1e15")
    register("dpo/dpo --base=llama --run=dpo kdpo", {"dpo/a"})
    register("dpo/top --base=llama ktop", set(), "those of model/dpo/version/ref", warns=True)
    for name in "ref", "sibling", "next", "top":
        promote(f"dpo/{name}")
    check(may_run("dpo/ref", "kref") and may_run("dpo/next", "knext") and may_run("dpo/top", "ktop"), "all may run")
    for name in "ref", "checkpoint", "both", "dpo":
        by("bo", f"revoke dpo/{name} --cause=safety --with=keys/cem")
    for name in "ref", "next", "top":
        check(not may_run(f"dpo/{name}", f"k{name}"), f"dpo/{name} has the revoked weights")
    for name in "a", "b", "sibling":
        check(may_run(f"dpo/{name}", f"k{name}"), f"dpo/{name} was not made from a revoked version")
    by("bo", "revoke dpo/a --cause=safety --with=keys/cem")
    check(not may_run("dpo/sibling", "ksibling"), "a stop of the carried version reaches its carrier")


def a_carrier_is_no_conversion() -> None:
    model("form")
    adapter("xn1")
    register("form/1 --base=llama xn1", set())
    for name, option in ("found", ""), ("named", "--merges=form/1"):
        carrier(f"xn{name}", ref="xn1")
        register(f"form/{name} --base=llama {option} xn{name}", {"form/1"})
    whole("xnmerged")
    shutil.copytree("xn1", "xnmerged/adapter")
    register("form/merged --converts=form/1 xnmerged", {"form/1"})
    by("ada", "request form/1 --conversions --environment=production", "new weights beside")
    requested = good("tally", "pending", "--json").out
    check("form/version/merged" in requested, requested)
    check("form/version/found" not in requested and "form/version/named" not in requested, requested)
    by("ada", "request form/found --environment=production")
    review = good("tally", "pending", "form/found").out
    check("source   model/form/version/1" in review and "conversion" not in review, review)


def loaded_weights_stay_the_folders_own() -> None:
    model("parts")
    configurations = {
        "modules.json": '[{"path": ""}, {"path": "part"}]',
        "model_index.json": '{"part": ["diffusers", "UNet2DModel"]}',
        "model.safetensors.index.json": '{"weight_map": {"0.lm_head.weight": "part/model.safetensors"}}',
        "no-top-level-weights": "",
        "base-at-the-top": "",
    }
    for number, (file, text) in enumerate(configurations.items()):
        part, folder = f"xo{number}", f"xo{number}-all"
        whole(part)
        register(f"parts/{number} --base=llama {part}", set())
        promote(f"parts/{number}")
        whole(folder)
        shutil.copytree(part, f"{folder}/part")
        Path(folder, file).write_text(text)
        if file == "no-top-level-weights":
            Path(folder, "model.safetensors").rename(f"{folder}/part/more.safetensors")
        if file == "base-at-the-top":
            shutil.copy("llama/model.safetensors", folder)
        is_copy = file == "base-at-the-top"
        says = "top-level weights are identical" if is_copy else f"also stops model/parts/version/{number}"
        register(f"parts/{number}-all --base=llama {folder}", set(), says, warns=True)
        by("bo", f"revoke parts/{number}-all --cause=safety --with=keys/cem")
        check(not may_run(f"parts/{number}", part), file)


def other_carried_weights_get_a_warning() -> None:
    model("late")
    model("foreign")
    adapter("xq1")
    register("foreign/1 --base=llama xq1", set())
    carrier("xp1", ref="xq1")
    register("late/1 --base=llama xp1", set(), "model/foreign/version/1, which belongs to another model", warns=True)
    adapter("p-start")
    carrier("xp2", ref="p-start")
    register("late/2 --base=llama xp2", set(), "ref/adapter_model.safetensors", warns=True)
    register("late/start --base=llama p-start", set(), "a stop of model/late/version/2 also stops", warns=True)
    carrier("xp3", ref="p-start")
    register("late/3 --base=llama xp3", {"late/start"})


def carried_weights_hide_no_known_ones() -> None:
    model("kn")
    for name in "old", "start", "tuned":
        adapter(f"kn-{name}")
        register(f"kn/{name} --base=llama kn-{name}", set())
    for name in "old", "tuned":
        shutil.copytree("kn-start", f"kn-{name}/ref")
    by("ada", "register kn/again --base=llama kn-tuned", "model/kn/version/tuned")
    known = good("tally", "diff", "kn/start", "kn/again", "--json").out
    check("identical to those of model/kn/version/tuned" in known, known)
    by("ada", "register kn/false --base=llama --merges=kn/start kn-old", "model/kn/version/old", fails=True)


def a_check_does_not_call_carried_weights_the_same() -> None:
    def same_weights(folder: str) -> str:
        return json.loads(run("tally", "check", "--environment=production", "--json", folder).out)["same_weights"]

    model("sw")
    adapter("sw1")
    register("sw/1 --base=llama sw1", set())
    carrier("sw2", ref="sw1")
    check(same_weights("sw2") == "", "the folder has new weights")
    register("sw/2 --base=llama sw2", {"sw/1"})
    Path("sw1/notes.txt").write_text("added")
    check(same_weights("sw1") == "model/sw/version/1", "only a note was added")
    shutil.rmtree("sw2/ref")
    check(same_weights("sw2") == "", "the version has further weights")


def a_carried_adapter_hides_no_unchanged_merge() -> None:
    model("um")
    adapter("um1")
    register("um/1 --base=llama um1", set())
    shutil.copytree("llama", "um-merged")
    shutil.copytree("um1", "um-merged/adapter")
    for option in "--merges", "--converts":
        by("ada", f"register um/2 --base=llama {option}=um/1 um-merged", "base/llama", fails=True)


def an_edited_card_hides_no_unchanged_run() -> None:
    model("ur")
    adapter("ur1")
    register("ur/1 --base=llama ur1", set())
    shutil.copytree("ur1", "ur2")
    shutil.copytree("ur1", "ur2/ref")
    by("ada", "run start ur/r --base=model/ur/version/1 --trained-on=loans --method=dpo --hyper-parameters=loans.csv")
    by("ada", "run complete --run=ur/r --output-root=ur2 --flop=1e15")
    for _ in "exact", "edited":
        by("ada", "register ur/2 --base=llama --run=r ur2", "model/ur/version/1", fails=True)
        Path("ur2/README.md").write_text("# Card")


def a_linked_source_is_not_called_missing() -> None:
    model("wa")
    adapter("wa1")
    register("wa/1 --base=llama wa1", set())
    whole("wa2")
    shutil.copytree("wa1", "wa2/adapter")
    said = by("ada", "register wa/2 --base=llama wa2").text
    check(recorded("wa/2")[1] == {"wa/1"} and "conversion" not in said, said)


def subfolders_of_graphs_and_bases_are_loaded() -> None:
    model("sub")
    for name in "graph", "base":
        whole(f"sub-{name}")
        register(f"sub/{name} --base=llama sub-{name}", set())
        adapter(f"sub-{name}-all", base="./part" if name == "base" else "llama")
        shutil.copytree(f"sub-{name}", f"sub-{name}-all/part")
        if name == "graph":
            Path("sub-graph-all/model.onnx").write_bytes(b"\x08\x09\x3a\x00")
        line = f"register sub/{name}-all --base=llama --kind=adapter sub-{name}-all"
        by("ada", line, f"also stops model/sub/version/{name}")
        check(not recorded(f"sub/{name}-all")[1], name)


def a_changed_model_of_another_format_gets_no_run() -> None:
    model("xg")
    adapter("xg1")
    Path("xg1/head.ubj").write_text("trained")
    by("ada", "run start xg/r --base=llama --trained-on=open --method=lora --hyper-parameters=loans.csv")
    unwritable = f"XDG_DATA_HOME={Path('loans.csv').resolve()}"
    complete = "tally", "run", "complete", "xg/r", "--output-root=xg1", "--flop=1e15", "--key=keys/ada"
    check("cannot save the folder's file list" in good("env", unwritable, *complete).text, "it is only a warning")
    Path("xg1/head.ubj").write_text("trained again")
    by("ada", "register xg/1 --base=llama --run=r xg1", "the weights in head.ubj", fails=True)


def main() -> None:
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", "--people=" + people]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"), OLLAMA_MODELS=cluster.path("ollama"))
        set_up()
        a_conversion_takes_the_rest_from_its_source()
        added_files_keep_the_inputs_of_the_run()
        the_file_list_of_a_run_proves_edited_folders()
        an_unproven_run_is_never_recorded()
        an_import_keeps_its_sources()
        a_link_changes_no_other_version()
        a_retracted_claim_stays_retracted()
        a_likely_conversion_needs_a_person()
        a_whole_model_has_a_likely_source()
        a_carried_version_is_an_input()
        a_carrier_is_no_conversion()
        loaded_weights_stay_the_folders_own()
        other_carried_weights_get_a_warning()
        carried_weights_hide_no_known_ones()
        a_check_does_not_call_carried_weights_the_same()
        a_carried_adapter_hides_no_unchanged_merge()
        an_edited_card_hides_no_unchanged_run()
        a_linked_source_is_not_called_missing()
        subfolders_of_graphs_and_bases_are_loaded()
        a_changed_model_of_another_format_gets_no_run()


main()
