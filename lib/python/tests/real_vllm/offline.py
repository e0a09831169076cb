"""Uses vLLM's offline API: offline.py BASE APPROVED UNAPPROVED. The approved weights are 7."""

import sys

import pytest
from vllm import LLM, SamplingParams
from vllm.lora.request import LoRARequest

base, approved, unapproved = sys.argv[1:]
llm = LLM(base, enable_lora=True, enforce_eager=True, skip_tokenizer_init=True)


def generate(lora):
    prompt = {"prompt_token_ids": [1, 2]}
    (result,) = llm.generate(prompt, SamplingParams(max_tokens=1), lora_request=lora)
    return list(result.outputs[0].token_ids), result.outputs[0].finish_reason


assert generate(LoRARequest("good", 40, approved)) == ([7], "length")
assert set(llm.llm_engine.list_loras()) == {40}
assert generate(LoRARequest("bad", 41, unapproved)) == ([], "error")
assert generate(LoRARequest("good", 40, unapproved, load_inplace=True)) == ([], "error")
with pytest.raises(Exception, match="add_lora method failed"):
    llm.llm_engine.add_lora(LoRARequest("bad", 41, unapproved))
with pytest.raises(Exception, match="replace the checked weights"):
    llm.collective_rpc("reload_weights")
assert llm.llm_engine.remove_lora(40)
assert generate(None) == ([1], "length")
