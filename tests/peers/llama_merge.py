"""llama_merge.py ADAPTER DIR: merge an adapter of llama_train.py into its base with PEFT, and save the whole model.

With --no-adapter as ADAPTER, it saves the unchanged base, as a faulty merge does.
"""

import sys

import peft
import transformers

from llama_model import MODEL

adapter, merged = sys.argv[1:]
model = transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype="bfloat16")
if adapter != "--no-adapter":
    model = peft.PeftModel.from_pretrained(model, adapter).merge_and_unload()
model.save_pretrained(merged)
transformers.AutoTokenizer.from_pretrained(MODEL).save_pretrained(merged)
