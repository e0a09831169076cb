#!/usr/bin/env python3
"""Tests that a version which cannot be a working fine-tune is refused, or else that its author and its approver are
told, and that healthy versions cause no alarm. One node runs the policy `small`."""

import itertools
import json
import os
import shutil
import struct
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import gguf
from support import SOURCE, Cluster, Result, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"
MALFORMED = 2
# The size of a number, and the bits of 1, of the largest finite number, and of some that are not finite.
TYPES = {
    "F64": (8, 0x3FF << 52, (0x7FF << 52) - 1, [0x7FF << 52, 0xFFF8 << 48]),
    "F32": (4, 0x3F800000, 0x7F7FFFFF, [0xFF800000, 0x7FC00000]),
    "F16": (2, 0x3C00, 0x7BFF, [0x7C00, 0xFE00]),
    "BF16": (2, 0x3F80, 0x7F7F, [0x7F80, 0xFFC1]),
    "F8_E5M2": (1, 0x3C, 0x7B, [0x7C, 0xFE]),
    "F8_E4M3": (1, 0x38, 0x7E, [0x7F, 0xFF]),
    "F8_E4M3FNUZ": (1, 0x40, 0x7F, [0x80]),
    "F8_E5M2FNUZ": (1, 0x40, 0x7F, [0x80]),
    "F8_E8M0": (1, 0x7F, 0xFE, [0xFF]),
}
NAN, ZERO, ONE = [0x7FC00000], [0] * 9, [0x3F800000] * 9
A, B = "q.lora_A.weight", "q.lora_B.weight"
ADAPTER, MODEL = "adapter_model.safetensors", "model.safetensors"
SHARDS = "adapter_model-00001-of-00002.safetensors", "adapter_model-00002-of-00002.safetensors"
serials = itertools.count(1)


def trained():
    """Numbers of the type F32 that no other tensor has."""
    return [0x3D000000 + next(serials)] * 9


def safetensors(tensors, dtype="F32"):
    header, data = {}, b""
    for name, numbers in tensors.items():
        values = b"".join(number.to_bytes(TYPES[dtype][0], "little") for number in numbers)
        header[name] = {"dtype": dtype, "shape": [len(numbers)], "data_offsets": [len(data), len(data + values)]}
        data += values
    text = json.dumps(header).encode()
    return struct.pack("<Q", len(text)) + text + data


def lora(b=None, **others):
    return safetensors({A: trained(), B: b or trained(), **others})


def folder(files):
    path = Path(f"v{next(serials)}")
    for name, content in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(content)
    return str(path)


def by(person: str, line: str) -> Result:
    return good("tally", *line.split(), f"--key=keys/{person}", "--ack=committed")


def unwrapped(result: Result) -> str:
    return " ".join(word for word in result.text.split() if word != ":")


def attempt(files, *options):
    name = folder(files)
    return run("tally", "register", f"m/{name}", "--base=llama", name, "--key=keys/ada", *options)


def refused(files, words):
    result = attempt(files, "--any-files")
    check(result.status == MALFORMED and words in result.text, f"{list(files)}: {result.text}")


def review(files, options="--base=llama"):
    """Return what the author is told, the name of the version, and its request."""
    name = folder(files)
    said = by("ada", f"register m/{name} {options} {name}").text
    by("ada", f"request m/{name} --environment=production")
    (request,) = good("tally", "pending", f"m/{name}", "--json").json()["requests"]
    return said, f"m/{name}", request


def warned(files, kind, words, options="--base=llama"):
    said, version, request = review(files, options)
    check(any("warning" in line and words in line for line in said.splitlines()), f"{list(files)}: {said}")
    check([words in each["text"] for each in request["warnings"] if each["type"] == kind] == [True], str(request))
    for shown in good("tally", "pending", version), by("bo", f"approve {version} --dry-run"):
        check(words in unwrapped(shown), shown.text)
    return version


def healthy(files, options="--base=llama"):
    said, version, request = review(files, options)
    check("will be told" not in said or "saved modules" in said, f"{list(files)}: {said}")
    check(not {"known_weights", "idle_adapter"} & {each["type"] for each in request["warnings"]}, str(request))
    return version


def values_that_are_not_finite_are_refused():
    for dtype, (_, one, largest, wild) in TYPES.items():
        result = attempt({ADAPTER: safetensors({A: [0, largest] * 9, B: [one, largest, 0]}, dtype)}, "--dry-run")
        check(result.status == 0 and "will be told" not in result.text, f"{dtype}: {result.text}")
        for number, (before, after) in zip(wild, [(3, 8), (8, 0)], strict=False):
            tensors = {A: [one], B: [one] * before + [number] + [one] * after}
            refused({ADAPTER: safetensors(tensors, dtype)}, f"'{B}' has values that are not finite")
    refused({ADAPTER: lora(ONE * 10_000 + NAN)}, "not finite")
    refused({SHARDS[0]: lora(), SHARDS[1]: safetensors({"score.weight": NAN})}, "score.weight")
    refused({"peft/" + ADAPTER: lora(NAN)}, "peft/")
    refused({"checkpoint-5/" + ADAPTER: lora(NAN)}, "checkpoint-5/")
    refused({"style.safetensors": lora(NAN)}, "not finite")
    refused({ADAPTER: lora([0, 1 << 31])}, "rounded")
    described = run("tally", "adapter", "root", "--describe=version", folder({ADAPTER: lora(NAN)}))
    check(described.status == MALFORMED and not described.out, described.text)
    healthy({ADAPTER: lora(**{"h.attn.mask": [0xFF800000]}), "checkpoint-9/" + ADAPTER: lora(NAN)})


def an_idle_adapter_is_reported():
    def idle(files):
        warned(files, "idle_adapter", "changes nothing")

    for dtype, (_, one, largest, _) in TYPES.items():
        for tensors in {A: [largest], B: ZERO}, {"k.ia3_l": [one] * 9}:
            result = attempt({ADAPTER: safetensors(tensors, dtype)}, "--dry-run")
            can_be_idle = dtype != "F8_E8M0" or B not in tensors  # that type has no zero
            check(("changes nothing" in result.text) == can_be_idle, f"{dtype}: {result.text}")
    idle({ADAPTER: lora(ZERO)})
    idle({ADAPTER: lora(ZERO), "trained/" + ADAPTER: lora()})
    idle({ADAPTER: safetensors({"q.lora_A.default.weight": trained(), "q.lora_B.default.weight": ZERO})})
    idle({"peft/" + ADAPTER: lora(ZERO)})
    idle({SHARDS[0]: safetensors({A: trained()}), SHARDS[1]: safetensors({B: ZERO})})
    idle({ADAPTER: lora(ZERO, **{"q.lora_magnitude_vector": trained()})})
    idle({ADAPTER: lora(**{"q.lora_E": ZERO})})
    embedding = {"e.lora_embedding_A": ZERO, "e.lora_embedding_B": trained(), "e.base_layer.weight": trained()}
    idle({ADAPTER: lora(ZERO, **embedding)})
    idle({"adapters.safetensors": safetensors({"q.lora_a": trained(), "q.lora_b": ZERO})})
    gguf("adapter.gguf", "adapter")
    idle({"a.gguf": Path("adapter.gguf").read_bytes()[:-128] + bytes(128)})

    healthy({ADAPTER: lora(ZERO, **{"v.lora_A.weight": trained(), "v.lora_B.weight": trained()})})
    healthy({SHARDS[0]: lora(ZERO), SHARDS[1]: safetensors({"v.lora_B.weight": trained()})})
    healthy({ADAPTER: lora(ZERO, **embedding | {"e.lora_embedding_A": trained()})})
    healthy({ADAPTER: lora(ZERO, **{"q.lora_B.bias": trained()})})
    healthy({ADAPTER: lora(**{"q.lora_B.bias": ZERO})})
    healthy({ADAPTER: lora(ZERO, **{"q.base_layer.bias": trained()})})
    healthy({ADAPTER: safetensors({"k.ia3_l": ZERO})})
    healthy({ADAPTER: lora(), "ref/" + ADAPTER: lora(ZERO), "checkpoint-0/" + ADAPTER: lora(ZERO)})
    head_only = healthy({ADAPTER: lora(ZERO, **{"score.weight": trained()})})
    page = unwrapped(good("tally", "pending", head_only))
    check("only its saved modules, such as score.weight" in page, page)


def an_unmerged_adapter_is_reported(base, config):
    def whole():
        return config | {MODEL: safetensors({"a.weight": trained()})}

    def unmerged(files, holder="base/llama", options="--base=llama"):
        return warned(files, "known_weights", f"top-level weights are identical to those of {holder};", options)

    llama = config | {MODEL: safetensors(base)}
    export = unmerged(llama | {"lora/" + ADAPTER: lora()})
    check("new weights" not in good("tally", "pending", export).out, "the base is called new")
    shards = {f"model-0000{n}-of-00002.safetensors": safetensors({name: base[name]}) for n, name in enumerate(base, 1)}
    unmerged(config | shards | {"lora/" + ADAPTER: lora()})
    unmerged(llama | {"merged/" + MODEL: whole()[MODEL]})
    unmerged(llama | {ADAPTER: lora()}, options="--base=llama --kind=full")
    tuned = whole()
    earlier = healthy(tuned).replace("m/", "model/m/version/")
    unmerged(tuned | {"lora/" + ADAPTER: lora()}, earlier)
    pickled = config | {"pytorch_model.bin": b"\x80\x04K\x01."}
    by("ada", f"base register --base=pickled {folder(pickled)}")
    unmerged(pickled | {"lora/" + ADAPTER: lora()}, "base/pickled", "--base=pickled")

    healthy(whole() | {"lora/" + ADAPTER: lora()})
    healthy(whole() | {"original/" + MODEL: llama[MODEL]})
    healthy(llama | {ADAPTER: lora()}, "--base=llama --kind=adapter")
    healthy(llama | {"modules.json": b'[{"path": "2_Dense"}]', "2_Dense/" + MODEL: whole()[MODEL]})

    shutil.rmtree("documents")
    Path("documents").mkdir()
    page = unwrapped(good("tally", "pending", export))
    check("holds the unchanged weights of base/llama" in page, f"without the documents: {page}")


def main():
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", "--people=" + people]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir(exist_ok=True)
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        base, config = {"a.weight": trained(), "b.weight": trained()}, {"config.json": b'{"model_type": "llama"}'}
        by("ada", "environment register --environment=production --kind=production --with=keys/bo")
        by("ada", f"base register --base=llama {folder(config | {MODEL: safetensors(base)})}")
        by("ada", "model create --model=m --owner=ada --risk-tier=low")
        values_that_are_not_finite_are_refused()
        an_idle_adapter_is_reported()
        an_unmerged_adapter_is_reported(base, config)


main()
