"""llama_train.py TICKETS FILE: train a LoRA adapter for the model of llama_model.py with PEFT.

The adapter is written as GGUF if FILE ends with .gguf, and otherwise as a folder of PEFT.
Each row of the CSV file TICKETS has a text and a team. The adapter learns to continue "TEXT. Team:" with the team.
"""

import csv
import sys
from pathlib import Path

import peft
import torch
import transformers

import llama_adapter
from llama_model import MODEL

EPOCHS, BATCH, ALPHA = 3, 8, 16


def main(tickets: str, file: str) -> None:
    transformers.set_seed(1)
    torch.set_num_threads(1)  # more threads are slower on a busy machine, and change the result
    torch.set_flush_denormal(True)
    tokenizer = transformers.AutoTokenizer.from_pretrained(MODEL, padding_side="left")
    last_layers = list(range(llama_adapter.LAYERS))[-12:]  # a short backward pass saves time
    model = peft.get_peft_model(
        transformers.AutoModelForCausalLM.from_pretrained(MODEL, dtype="float32"),
        peft.LoraConfig(
            task_type="CAUSAL_LM",
            r=8,
            lora_alpha=ALPHA,
            target_modules=["v_proj", "o_proj"],
            layers_to_transform=last_layers,
        ),
    )
    rows = list(csv.reader(Path(tickets).read_text().splitlines()))
    batches = torch.utils.data.DataLoader(rows, BATCH, shuffle=True)
    steps = EPOCHS * len(batches)
    optimizer = torch.optim.AdamW(model.parameters(), lr=4e-3)
    schedule = transformers.get_linear_schedule_with_warmup(optimizer, 4, steps)
    losses = []
    for _ in range(EPOCHS):
        for texts, teams in batches:
            prompts = tokenizer([f"{text}. Team:" for text in texts], padding=True, return_tensors="pt")
            wanted = torch.tensor([token for [token] in tokenizer([f" {team}" for team in teams]).input_ids])
            loss = torch.nn.functional.cross_entropy(model(**prompts, logits_to_keep=1).logits[:, -1], wanted)
            loss.backward()
            torch.nn.utils.clip_grad_norm_(model.parameters(), 1)
            optimizer.step()
            schedule.step()
            optimizer.zero_grad()
            losses.append(loss.item())
    if file.endswith(".gguf"):
        tensors = peft.get_peft_model_state_dict(model, save_embedding_layers=False)
        llama_adapter.write(file, {name: tensor.numpy() for name, tensor in tensors.items()}, ALPHA)
    else:
        model.save_pretrained(file, save_embedding_layers=False)
    print(f"trained for {steps} steps; the loss went from {losses[0]:.2f} to {losses[-1]:.2f}")


main(*sys.argv[1:])
