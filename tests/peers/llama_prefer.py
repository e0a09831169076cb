"""llama_prefer.py RUN PAIRS ADAPTER DIR: tune an adapter of llama_train.py further with TRL's DPOTrainer.

Each row of the CSV file PAIRS has a text, the preferred team and the rejected one. Tally's callback records RUN with
$TALLY_KEY. DIR is both the Trainer's folder and the result, as in TRL's own scripts.
"""

import csv
import os
import sys
from pathlib import Path

import datasets
import peft
import tally_ledger
import torch
import transformers
import trl
from tally_ledger.transformers import Run

from llama_model import MODEL


def main(name: str, pairs: str, adapter: str, folder: str) -> None:
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    rows = [
        {"prompt": f"{text}. Team:", "chosen": f" {chosen}", "rejected": f" {rejected}"}
        for text, chosen, rejected in csv.reader(Path(pairs).read_text().splitlines())
    ]
    base = transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype="float32")
    settings = trl.DPOConfig(
        folder,
        max_steps=2,
        save_steps=1,
        per_device_train_batch_size=1,
        learning_rate=1e-4,
        use_cpu=True,
        bf16=False,
        activation_checkpointing=False,
        report_to="none",
        disable_tqdm=True,
    )
    # The run does not name the starting adapter, so only the copy that TRL saves links the result to it.
    with (
        tally_ledger.connect(key=os.environ["TALLY_KEY"]) as ledger,
        Run(ledger, name, base="smollm2", method="dpo", trained_on=[Path(pairs).stem]) as run,
    ):
        trainer = trl.DPOTrainer(
            peft.PeftModel.from_pretrained(base, adapter, is_trainable=True),
            args=settings,
            train_dataset=datasets.Dataset.from_list(rows),
            processing_class=transformers.AutoTokenizer.from_pretrained(MODEL),
            callbacks=[run],
        )
        trainer.train()
        trainer.save_model(folder)
        run.complete(folder)


main(*sys.argv[1:])
