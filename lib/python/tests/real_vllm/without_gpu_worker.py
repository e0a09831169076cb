"""The worker of the platform in without_gpu.py."""

import time
from unittest.mock import Mock

import torch
from vllm.lora.model_manager import LRUCacheLoRAModelManager
from vllm.lora.worker_manager import LRUCacheWorkerLoRAManager
from vllm.v1.outputs import ModelRunnerOutput
from vllm.v1.worker.worker_base import CompilationTimes, WorkerBase


class Slots(LRUCacheLoRAModelManager):
    """Keeps one loaded adapter, so that every change of adapter is an eviction."""

    capacity = 1
    model = moe_ep_load_spec = unsupported_lora_modules = None
    supported_lora_modules = ("q_proj",)
    activate_adapter = warn_disabled_embedding_modules = Mock()
    _validate_moe_lora_format = _validate_classification_head_lora = Mock()

    def __init__(self):
        self.loaded, self.packed_modules_mapping = {}, {}

    def __len__(self):
        return len(self.loaded)

    def list_adapters(self):
        return self.loaded

    def get_adapter(self, adapter_id):
        return self.loaded.get(adapter_id)

    def add_adapter(self, lora):
        self.loaded[lora.id] = lora
        return True

    def remove_adapter(self, adapter_id):
        return self.loaded.pop(adapter_id, None) is not None

    def remove_oldest_adapter(self):
        self.loaded.clear()


class Worker(WorkerBase):
    def init_device(self):
        self.adapters = {}  # by request

    def load_model(self):
        self.manager = LRUCacheWorkerLoRAManager(self.vllm_config, torch.device("cpu"), {})
        self.manager._adapter_manager = Slots()

    def get_kv_cache_layer_configs(self):
        return {}

    def get_supported_kv_cache_layouts(self):
        return ["LBNHC"]

    def initialize_from_config(self, _config):
        pass

    def compile_or_warm_up_model(self):
        return CompilationTimes(0.0, 0.0)

    def get_supported_tasks(self):
        return ("generate",)

    def add_lora(self, lora_request):
        return self.manager.add_adapter(lora_request)

    def remove_lora(self, lora_id):
        return self.manager.remove_adapter(lora_id)

    def list_loras(self):
        return self.manager.list_adapters()

    def token(self, lora):
        if lora is None:
            return 1
        self.manager.add_adapter(lora)
        (weights,) = self.manager._adapter_manager.get_adapter(lora.lora_int_id).loras.values()
        return int(weights.lora_a[0, 0])

    def execute_model(self, scheduled):
        self.adapters.update({new.req_id: new.lora_request for new in scheduled.scheduled_new_reqs})
        ids = list(scheduled.num_scheduled_tokens)
        time.sleep(0.01)  # stands for the forward pass, so that a long response stays in progress
        self.output = ModelRunnerOutput(
            req_ids=ids,
            sampled_token_ids=[[self.token(self.adapters[name])] for name in ids],
        )
        return None if ids else self.output

    def sample_tokens(self, _grammar):
        return self.output
