"""llama_merge.py ADAPTER DIR: merge an adapter of llama_train.py into its base with PEFT, and save the whole model."""

import sys

import peft
import transformers

from llama_model import MODEL

adapter, merged = sys.argv[1:]
base = transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype="bfloat16")
peft.PeftModel.from_pretrained(base, adapter).merge_and_unload().save_pretrained(merged)
transformers.AutoTokenizer.from_pretrained(MODEL).save_pretrained(merged)
