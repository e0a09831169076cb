"""The model's files: safetensors and JSON, with the names that PEFT uses for an adapter."""

import json
import struct
from pathlib import Path

from .classifier import FEATURES, RANK, TEAMS, Classifier, Matrix

W, A, B = "router.weight", "base_model.model.router.lora_A.weight", "base_model.model.router.lora_B.weight"


def write_tensors(path: Path, tensors: dict[str, Matrix]) -> None:
    header, data = {}, b""
    for name, rows in tensors.items():
        start = len(data)
        data += b"".join(struct.pack(f"<{len(row)}f", *row) for row in rows)
        header[name] = {"dtype": "F32", "shape": [len(rows), len(rows[0])], "data_offsets": [start, len(data)]}
    text = json.dumps(header, separators=(",", ":")).encode()
    text += b" " * (-len(text) % 8)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(struct.pack("<Q", len(text)) + text + data)


def read_tensor(path: Path, name: str) -> Matrix:
    with path.open("rb") as file:
        tensor = json.loads(file.read(int.from_bytes(file.read(8), "little")))[name]
        start, end = tensor["data_offsets"]
        return [list(row) for row in struct.iter_unpack(f"<{tensor['shape'][1]}f", file.read()[start:end])]


def save_base(model: Classifier, folder: Path) -> None:
    write_tensors(folder / "model.safetensors", {W: model.w})
    config = {"model_type": "router", "vocab_size": FEATURES, "id2label": dict(enumerate(TEAMS))}
    (folder / "config.json").write_text(json.dumps(config, indent=2))


def save_adapter(model: Classifier, folder: Path) -> None:
    write_tensors(folder / "adapter_model.safetensors", {A: model.a, B: model.b})
    config = {
        "peft_type": "LORA",
        "base_model_name_or_path": "router",
        "target_modules": ["router"],
        "r": RANK,
        "lora_alpha": RANK,
    }
    (folder / "adapter_config.json").write_text(json.dumps(config, indent=2))


def load(base: Path, adapter: Path | None = None) -> Classifier:
    model = Classifier(read_tensor(base / "model.safetensors", W))
    if adapter:
        model.a, model.b = (read_tensor(adapter / "adapter_model.safetensors", name) for name in (A, B))
    return model
