"""A LoRA training job for test_trainer.py: `trainer_job.py KEY RUN BASE [STEP]`.

The job resumes from the last checkpoint in ./out. With STEP, it receives SIGTERM after that step.
"""

import os
import signal
import sys
from pathlib import Path

from peft import LoraConfig, get_peft_model
from transformers import AutoModelForCausalLM, Trainer, TrainerCallback, TrainingArguments
from transformers.trainer_utils import get_last_checkpoint

import tally_ledger
from tally_ledger.transformers import Run

key, name, base, *last_step = sys.argv[1:]


class Preempt(TrainerCallback):
    def on_step_end(self, _args, state, _control, **_):
        if [str(state.global_step)] == last_step:
            os.kill(os.getpid(), signal.SIGTERM)


model = get_peft_model(
    AutoModelForCausalLM.from_pretrained("distilbert/distilgpt2"),
    LoraConfig(r=4, target_modules=["c_attn", "c_fc"], fan_in_fan_out=True, task_type="CAUSAL_LM"),
)
tokens = [
    [int(word) for word in line.split()] for line in Path("../tokens.txt").read_text().splitlines()
]
data = [{"input_ids": row, "labels": row} for row in tokens]
args = TrainingArguments(
    "out", max_steps=6, save_steps=2, per_device_train_batch_size=1, use_cpu=True, report_to=[]
)
with (
    tally_ledger.connect(key=key) as ledger,
    Run(ledger, f"scorer/{name}", base=base, method="lora", trained_on=["tokens"]) as run,
):
    trainer = Trainer(model, args, train_dataset=data, callbacks=[run, Preempt()])
    trainer.train(resume_from_checkpoint=get_last_checkpoint("out"))
    trainer.save_model("adapter")
    run.complete("adapter")
