"""Small models in the formats through which an adapter passes. The weights of each depend on its name."""

import hashlib
import json
import struct
from pathlib import Path

from review_diff import safetensors


def finite(seed: str, size: int) -> bytes:
    """Bytes that depend on the seed, and form no NaN or infinity of the type F32."""
    return bytes(byte & 0xFE for byte in hashlib.shake_128(seed.encode()).digest(size))


def tensors(name: str, seed: str) -> bytes:
    values = finite(seed, 4)
    return safetensors({f"{i}.{name}": ("F32", [2, 2], value) for i, value in enumerate(values)})


def adapter(folder: str, base: str = "llama") -> None:
    Path(folder).mkdir()
    config = {"peft_type": "LORA", "base_model_name_or_path": base}
    Path(folder, "adapter_config.json").write_text(json.dumps(config))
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
