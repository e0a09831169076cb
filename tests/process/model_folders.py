"""Folders of many kinds, each with the options of its registration and what that must record."""

import io
import json
import pickle
import zipfile
from dataclasses import dataclass, field
from pathlib import Path

from review_diff import Files, gguf, safetensors

INVALID, MALFORMED = 1, 2


@dataclass(frozen=True)
class Folder:
    files: Files
    kind: str = "adapter"
    pickle: bool = False
    options: dict[str, str | bool] = field(default_factory=dict)
    status: int = 0  # of a registration

    def write(self, path: Path) -> None:
        for name, content in self.files.items():
            (path / name).parent.mkdir(parents=True, exist_ok=True)
            (path / name).write_bytes(content)


def text(**members: object) -> bytes:
    return json.dumps(members).encode()


def tensors(*names: str, **metadata: str) -> bytes:
    return safetensors({name: ("F32", [2, 2], 1) for name in names}, **metadata)


def lora_with(dtype: str, a: int, b: int) -> Files:
    """An adapter whose two matrices each repeat a byte."""
    matrices = {"q.lora_A.weight": (dtype, [2, 2], a), "q.lora_B.weight": (dtype, [2, 2], b)}
    return LORA | {"adapter_model.safetensors": safetensors(matrices)}


def torch_file(data: bytes) -> bytes:
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as file:
        file.writestr(zipfile.ZipInfo("archive/data.pkl"), data)
    return archive.getvalue()


def below(folder: str, files: Files) -> Files:
    return {f"{folder}/{name}": content for name, content in files.items()}


PICKLE = pickle.dumps({"coef": [1.5]}, protocol=4)
SETTINGS = torch_file(b"\x80\x02ctransformers.training_args\nTrainingArguments\n)\x81.")
TOKEN = "hf_" + "kQzXwRtYbNmLpVcJhGfDsAeUiOoPlMnBvC"
LORA = {
    # The digits of this alpha do not fit a JavaScript number.
    "adapter_config.json": text(peft_type="LORA", r=2, lora_alpha=45.254833995939045, target_modules=["v", "q"]),
    "adapter_model.safetensors": tensors("q.lora_A.weight", "q.lora_B.weight"),
}
WHOLE = {"config.json": text(model_type="llama"), "model.safetensors": tensors("embed")}
INDEX = {
    "model.safetensors.index.json": text(weight_map={"a": "model-1.safetensors", "b": "model-2.safetensors"}),
    "model-1.safetensors": tensors("a"),
}
PROMPT = {"prompts/system.txt": b"Be brief.\n"}
MLX = {"adapters.safetensors": tensors("w")}

FOLDERS = {
    "lora": Folder(LORA),
    "texts": Folder(
        LORA | PROMPT | {"README.md": b"# Card\n", "a b/é.txt": "é\n".encode("utf-16"), "0.txt": b"", "Z.png": b"\0"}
    ),
    "long-texts": Folder(LORA | {f"{n}.txt": b"%d, \n" % n * 60_000 for n in range(7)}),  # over 2 MiB in a request
    "withheld": Folder(LORA | PROMPT, options={"withhold": "prompts/*"}),
    "credentials": Folder(LORA | {"README.md": TOKEN.encode(), "extra.safetensors": tensors("x", token=TOKEN)}),
    "leftovers": Folder(LORA | {".DS_Store": b"x", ".cache/huggingface/x.pkl": PICKLE}),
    "subfolder": Folder(below("default", LORA)),
    "checkpoint": Folder(LORA | {"checkpoint-1/optimizer.pt": torch_file(PICKLE)}, pickle=True),
    "harmless-settings": Folder(LORA | {"training_args.bin": SETTINGS}),
    "renamed-pickle": Folder(LORA | {"notes.dat": PICKLE}, pickle=True),
    "sklearn": Folder({"model.pkl": PICKLE}, "full", pickle=True),
    "mlx-full": Folder(MLX | {"adapter_config.json": text(fine_tune_type="full", lora_parameters={"rank": 2})}, "full"),
    "whole": Folder(WHOLE, "full"),
    # The adapter has weights of its own, because only a client that reads the folder names a carried version.
    "whole-with-adapter": Folder(
        WHOLE | below("speech", LORA | {"adapter_model.safetensors": tensors("speech.lora_A.weight")}), "full"
    ),
    "shards": Folder(INDEX | {"model-2.safetensors": tensors("b")}, "full"),
    "quantised": Folder(WHOLE | {"config.json": text(model_type="llama", quantization={"bits": 4})}, "quantised"),
    "mergekit": Folder(WHOLE | {"mergekit_config.yml": b"merge_method: linear\n"}, "merge"),
    # It has weights of its own, because a later copy of them would be given its source.
    "merged": Folder(
        WHOLE | PROMPT | {"model.safetensors": tensors("merged")}, "merge", options={"merges": "scorer/lora.command"}
    ),
    "gguf": Folder({"tiny.gguf": gguf("{{ messages }}")}, "full"),
    "onnx": Folder({"model.onnx": b"\x6a\x12\x0a\x08location\x12\x06w.data", "w.data": b"\0\1" * 64}, "full"),
    "chosen-kind": Folder(WHOLE | LORA, "distilled", options={"kind": "distilled"}),
    "any-files": Folder(PROMPT, options={"any-files": True}),
    "prompts": Folder(PROMPT | {"cache.dat": PICKLE}, pickle=True, options={"prompts-for": "scorer/lora.command"}),
    "hosted": Folder(PROMPT | {"cache.dat": PICKLE}, "full", pickle=True, options={"hosted": "openai:gpt-4-0613"}),
    "untrained": Folder(lora_with("F32", 1, 0)),
    "not-a-number": Folder(lora_with("F32", 1, 0xFF), status=MALFORMED),
    "not-finite-below": Folder(below("peft", lora_with("F16", 0x7C, 1)), status=MALFORMED),
    "no-weights": Folder(PROMPT, status=INVALID),
    "missing-shard": Folder(INDEX, status=INVALID),
    "two-kinds": Folder(WHOLE | LORA, status=INVALID),
    "wrong-kind": Folder(WHOLE, options={"kind": "adapter"}, status=INVALID),
    "truncated": Folder(LORA | {"adapter_model.safetensors": tensors("q")[:-1]}, status=MALFORMED),
}
