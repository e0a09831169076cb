"""llama_adapter.py FILE...: write random LoRA adapters for the model of llama_model.py, as GGUF.

They are too weak to change what the model knows. llama_train.py uses `write` for trained adapters.
"""

import sys
from typing import Any

import gguf
import numpy as np

LAYERS, WIDTH = 30, 576


def write(file: str, tensors: dict[str, Any], alpha: float) -> None:
    """Write arrays that have PEFT's names. q_proj and k_proj are unsupported, because llama.cpp reorders their rows."""
    writer = gguf.GGUFWriter(file, "llama")
    writer.add_type(gguf.GGUFType.ADAPTER)
    writer.add_string(gguf.Keys.Adapter.TYPE, "lora")
    writer.add_float32(gguf.Keys.Adapter.LORA_ALPHA, alpha)
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, LAYERS)
    for name, tensor in tensors.items():
        module, half, _ = name.removeprefix("base_model.model.").rsplit(".", 2)
        assert not module.endswith(("q_proj", "k_proj")), name
        writer.add_tensor(f"{names.get_name(module)}.weight.{half.lower()}", tensor)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def main() -> None:
    random = np.random.default_rng()
    for file in sys.argv[1:]:
        tensors = {
            f"model.layers.{layer}.self_attn.o_proj.{half}.weight": random.normal(0, 0.01, shape).astype(np.float32)
            for layer in range(LAYERS)
            for half, shape in (("lora_A", (4, WIDTH)), ("lora_B", (WIDTH, 4)))
        }
        write(file, tensors, alpha=4)


if __name__ == "__main__":
    main()
