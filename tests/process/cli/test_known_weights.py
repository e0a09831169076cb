#!/usr/bin/env python3
"""Tests that weights which are registered already never pass for a fine-tune: a lineage that the hashes disprove is
refused, and otherwise the author and the approver are told. One node runs the policy `small`."""

import json
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import adapter, gguf, ollama, whole
from review_diff import safetensors
from support import SOURCE, Cluster, Result, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"
TENSORS = {"a.weight": ("F32", [2, 2], 1), "b.weight": ("F32", [2, 2], 2)}


def by(person: str, line: str) -> Result:
    return good("tally", *line.split(), f"--key=keys/{person}", "--ack=committed")


def refused(line: str, holder: str, claimed: str) -> None:
    for option in "--dry-run", "--ack=committed":
        result = run("tally", "register", *line.split(), option, "--key=keys/ada")
        words = f"identical to those of {holder},", f"{claimed} did not make them", "repeat the training"
        check(result.status == 1 and all(each in result.text for each in words), f"{line}\n{result.text}")


def told(line: str, holder: str) -> None:
    for options in "--dry-run", "--json":
        said = by("ada", f"register {line} {options}").text
        check(f"of {holder}" in said and "warning" in said, f"{line} {options}\n{said}")
    reviewed(line.split()[0], holder)


def reviewed(version: str, holder: str, warns: bool = True) -> None:
    by("ada", f"request {version} --environment=production")
    (request,) = good("tally", "pending", version, "--json").json()["requests"]
    warnings = [each["text"] for each in request["warnings"] if each["type"] == "known_weights"]
    check([holder in text for text in warnings] == [True] * warns, f"{version}: {warnings}")
    page = " ".join(good("tally", "pending", version).out.split())
    check(f"those of {holder}" in page and "new weights" not in page, page)
    vote = by("bo", f"approve {version} --dry-run").text
    check(("known_weights" in vote) == warns, vote)


def copy(source: str, folder: str) -> None:
    shutil.copytree(source, folder)
    Path(folder, "generation_config.json").write_text(json.dumps({"name": folder}))


def set_up() -> None:
    whole("llama")
    Path("llama/model.safetensors").write_bytes(safetensors(TENSORS))
    gguf("llama.gguf", "quantised")
    Path("loans.csv").write_text("loans")
    by("ada", "environment register --environment=production --kind=production --with=keys/bo")
    by("ada", "base register --base=llama llama")
    by("ada", "base register --base=llama-q8 llama.gguf")
    by("ada", "dataset register --dataset=loans loans.csv")
    for name in "m", "other":
        by("ada", f"model create --model={name} --owner=ada --risk-tier=low")
    for name in "1", "2":
        adapter(f"m{name}")
        by("ada", f"register m/{name} --base=llama m{name}")
    whole("merged")
    by("ada", "register m/1-merged --converts=m/1 merged")


def a_disproved_lineage_is_refused() -> None:
    copy("llama", "unchanged")
    copy("llama", "shards")
    Path("shards/model.safetensors").unlink()
    for number, name in enumerate(TENSORS, 1):
        Path(f"shards/model-0000{number}-of-00002.safetensors").write_bytes(safetensors({name: TENSORS[name]}))
    for rest in "--converts=m/1 unchanged", "--merges=m/1,m/2 shards", "--converts=m/1 --base=llama-q8 llama":
        refused(f"m/x {rest}", "base/llama", "")
    refused("m/x --quantises=m/1-merged llama.gguf", "base/llama-q8", "model/m/version/1-merged")
    refused("m/x --base=llama --trained-on=loans unchanged", "base/llama", "dataset/loans")
    refused("m/x --converts=m/2 m1", "model/m/version/1", "model/m/version/2")
    refused("m/x --converts=m/1-merged m1", "model/m/version/1", "model/m/version/1-merged")
    refused("m/x --converts=m/2 merged", "model/m/version/1-merged", "model/m/version/2")
    copy("m1", "idle")
    by("ada", "run start m/r --base=model/m/version/1 --trained-on=loans --method=lora --hyper-parameters=loans.csv")
    by("ada", "run complete m/r --output-root=idle --flop=1e15")
    refused("m/x --base=llama --run=r idle", "model/m/version/1", "model/m/run/r")


def other_copies_are_told() -> None:
    told("m/untuned --base=llama unchanged", "base/llama")
    gguf("untuned.gguf", "quantised")
    told("m/untuned-q8 --converts=m/untuned untuned.gguf", "base/llama")
    told("other/1 --base=llama m2", "model/m/version/2")
    copy("m2", "again")
    told("m/3 --base=llama --trained-on=loans again", "model/m/version/2")
    difference = " ".join(good("tally", "diff", "m/1", "m/3").out.split())
    check("those of model/m/version/2" in difference, difference)


def imports_and_corrections_are_accepted() -> None:
    gguf("q8.gguf", "quantised")
    ollama("m", model="q8.gguf")
    by("ada", "register m/q8 --converts=m/1-merged q8.gguf")
    check("identical" not in by("ada", "register m/ollama --converts=m/q8 ollama:m").text, "an import")
    reviewed("m/ollama", "model/m/version/q8", warns=False)
    gguf("early.gguf", "quantised")
    adapter("late")
    by("ada", "register other/early --base=llama early.gguf")
    by("ada", "register other/late --base=llama late")
    by("ada", "register other/corrected --converts=other/late early.gguf")


def a_pack_names_the_base() -> None:
    by("bo", "approve m/untuned")
    by("ada", "promote m/untuned")
    good("tally", "report", "pack", "--version=m/untuned", "--out=pack")
    page = "".join(file.read_text(encoding="utf-8") for file in Path("pack").glob("*.html"))
    check("new weights" not in page and "are those of base/llama" in page, "the pack hides the copy")


def main() -> None:
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", "--people=" + people]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"), OLLAMA_MODELS=cluster.path("ollama"))
        set_up()
        a_disproved_lineage_is_refused()
        other_copies_are_told()
        imports_and_corrections_are_accepted()
        a_pack_names_the_base()


main()
