#!/usr/bin/env python3
"""Tests that a version keeps its links to its sources and its training run through ordinary steps: a conversion, a
model card, an import into Ollama. One node runs the policy `small`."""

import hashlib
import json
import os
import struct
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from support import SOURCE, Cluster, Result, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"


def by(person: str, line: str, says: str = "", fails: bool = False) -> Result:
    result = run("tally", *line.split(), f"--key=keys/{person}", "--ack=committed")
    check((result.status != 0) == fails and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def tensors(name: str, seed: str) -> bytes:
    values = hashlib.sha256(seed.encode()).digest()[:4]
    return safetensors({f"{i}.{name}": ("F32", [2, 2], value) for i, value in enumerate(values)})


def adapter(folder: str) -> None:
    Path(folder).mkdir()
    Path(folder, "adapter_config.json").write_text('{"peft_type": "LORA", "r": 8, "base_model_name_or_path": "llama"}')
    Path(folder, "adapter_model.safetensors").write_bytes(tensors("lora_A.weight", folder))


def whole(folder: str) -> None:
    Path(folder).mkdir()
    Path(folder, "config.json").write_text('{"model_type": "llama"}')
    Path(folder, "model.safetensors").write_bytes(tensors("lm_head.weight", folder))


def gguf(file: str, kind: str) -> None:
    def string(text: str) -> bytes:
        return struct.pack("<Q", len(text)) + text.encode()

    second, tensor, form, size = {
        "adapter": (string("general.type") + struct.pack("<I", 8) + string("adapter"), "q.weight.lora_a", 0, 128),
        "full": (string("general.file_type") + struct.pack("<II", 4, 0), "token_embd.weight", 0, 128),
        "quantised": (string("general.file_type") + struct.pack("<II", 4, 7), "token_embd.weight", 8, 34),
    }[kind]
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 2) + string("general.architecture") + struct.pack("<I", 8)
    head += string("llama") + second + string(tensor) + struct.pack("<IQIQ", 1, 32, form, 0)
    Path(file).write_bytes(head + bytes(-len(head) % 32) + hashlib.shake_128(file.encode()).digest(size))


def ollama(name: str, **layers: str) -> None:
    """Write what `ollama create` leaves in its store. Each layer is given as a file."""

    def blob(kind: str, data: bytes) -> dict[str, object]:
        digest = hashlib.sha256(data).hexdigest()
        Path(f"ollama/blobs/sha256-{digest}").write_bytes(data)
        return {"mediaType": f"application/vnd.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    folder = Path("ollama/manifests/registry.ollama.ai/library", name)
    folder.mkdir(parents=True)
    Path("ollama/blobs").mkdir(exist_ok=True)
    manifest = {
        "schemaVersion": 2,
        "mediaType": "application/vnd.docker.distribution.manifest.v2+json",
        "config": blob("docker.container.image.v1+json", b'{"model_format":"gguf"}'),
        "layers": [blob(f"ollama.image.{kind}", Path(file).read_bytes()) for kind, file in layers.items()],
    }
    (folder / "latest").write_text(json.dumps(manifest))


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
        check((payload["kind"], payload["base_model"], named) == (f"VERSION_KIND_{kind}", f"base/{base}", {source}), said)
        promote(version)
        check(may_run(version, rest.split()[-1]), version)
    by("ada", "register c/q8 --once --converts=c/f32 c-q8.gguf", "nothing was recorded")
    for options in "--converts=c/1,c/f32", "--converts=c/1 --merges=c/f32", "--converts=c/1 --quantises=c/f32":
        by("ada", f"register c/x {options} c-q8.gguf", "the only source", fails=True)
    by("ada", "register c/x --converts=c/none c-q8.gguf", "is not registered", fails=True)
    by("bo", "revoke c/1 --cause=safety --with=keys/cem")
    for version, _, rest, *_ in forms:
        check(not may_run(version, rest.split()[-1]), version)


def main() -> None:
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", "--people=" + people]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"), OLLAMA_MODELS=cluster.path("ollama"))
        set_up()
        a_conversion_takes_the_rest_from_its_source()


main()
