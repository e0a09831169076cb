"""A vLLM platform and worker that replace the kernels, which need a GPU.

The worker uses vLLM's adapter cache and loader. Every token that it generates is the value of the
loaded adapter's weights, or 1 without an adapter, so a response shows which files were loaded.
"""

from vllm.platforms.interface import Platform, PlatformEnum


def platform():
    return "without_gpu.WithoutGpu"


class WithoutGpu(Platform):
    _enum = PlatformEnum.OOT
    device_name = device_type = "cpu"

    @classmethod
    def check_and_update_config(cls, vllm_config):
        vllm_config.parallel_config.worker_cls = "without_gpu_worker.Worker"
        vllm_config.cache_config.enable_prefix_caching = False  # the worker has no KV cache

    @classmethod
    def is_pin_memory_available(cls):
        return False

    @classmethod
    def update_block_size_for_backend(cls, _vllm_config):
        pass

    @classmethod
    def import_kernels(cls):
        pass
