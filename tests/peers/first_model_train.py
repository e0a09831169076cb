"""Train a LoRA adapter for a few steps, and write a tiny task for lm-evaluation-harness. first_model.py runs this.

Usage: first_model_train.py BASE. It writes the folders adapter and tasks.
"""

import json
import sys
from pathlib import Path

import peft
import transformers

WORDS = {
    "positive": ("great", "superb", "lovely", "wonderful", "excellent", "delightful"),
    "negative": ("awful", "terrible", "boring", "dreadful", "poor", "horrible"),
}
TASK = """\
task: holdout
dataset_path: json
dataset_kwargs: {data_files: {test: tasks/holdout.jsonl}}
test_split: test
output_type: multiple_choice
doc_to_text: text
doc_to_choice: [positive, negative]
doc_to_target: label
metric_list: [{metric: acc}]
metadata: {version: 1.0}
"""


def reviews(thing: str) -> list[dict[str, str]]:
    return [{"text": f"The {thing} was {word}. Review:", "label": label} for label in WORDS for word in WORDS[label]]


def main(base: str) -> None:
    transformers.set_seed(1)
    tokenizer = transformers.AutoTokenizer.from_pretrained(base)
    model = peft.get_peft_model(
        transformers.AutoModelForCausalLM.from_pretrained(base, dtype="float32"),
        peft.LoraConfig(task_type="CAUSAL_LM", r=4, lora_alpha=16),
    )
    trainer = transformers.Trainer(
        model,
        transformers.TrainingArguments(
            "checkpoints", max_steps=12, learning_rate=3e-3, report_to="none", use_cpu=True, disable_tqdm=True
        ),
        train_dataset=[tokenizer(f"{row['text']} {row['label']}") for row in reviews("film")],
        data_collator=transformers.DataCollatorForLanguageModeling(tokenizer, mlm=False),
    )
    trainer.train()
    trainer.save_model("adapter")
    Path("tasks").mkdir()
    Path("tasks/holdout.yaml").write_text(TASK)
    Path("tasks/holdout.jsonl").write_text("".join(json.dumps(row) + "\n" for row in reviews("book")))


main(sys.argv[1])
