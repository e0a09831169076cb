"""Writes models.tar.xz, a tree of tiny models as the real libraries save them.

Install requirements.txt, and run this file with HF_HUB_OFFLINE=1. It downloads nothing.
fb83f7a.csv has the manifest roots of these files, so write it again too; see test_import_tree.py.
"""

import os
import tarfile
import tempfile
from pathlib import Path

import diffusers
import lightgbm
import numpy as np
import peft
import sentence_transformers
import torch
import transformers
import xgboost
from sentence_transformers.sentence_transformer import modules

WORDS = ("[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", "yes", "no")


def bert() -> transformers.BertForSequenceClassification:
    config = transformers.BertConfig(
        vocab_size=len(WORDS),
        hidden_size=4,
        num_hidden_layers=1,
        num_attention_heads=1,
        intermediate_size=4,
        max_position_embeddings=8,
    )
    return transformers.BertForSequenceClassification(config)


def write_peft() -> None:
    config = peft.LoraConfig(r=1, target_modules=["query"], task_type="SEQ_CLS")
    model = peft.get_peft_model(bert(), config)
    model.save_pretrained("models/adapter")
    arguments = transformers.TrainingArguments(
        "models/trained", max_steps=2, save_steps=2, report_to=[], use_cpu=True
    )
    samples = [{"input_ids": [2, 5, 3], "labels": 1}]
    trainer = transformers.Trainer(model, arguments, train_dataset=samples)
    trainer.train()
    trainer.save_model()
    model.add_adapter("german", config)
    model.save_pretrained("models/languages")
    bert().save_pretrained("models/sharded", max_shard_size=600)


def write_sentence_transformers() -> None:
    bert().bert.save_pretrained("bert")
    vocabulary = {word: number for number, word in enumerate(WORDS)}
    transformers.BertTokenizer(vocab=vocabulary).save_pretrained("bert")
    encoder = [modules.Transformer("bert"), modules.Pooling(4), modules.Dense(4, 2)]
    router = modules.Router.for_query_document(encoder, encoder)
    for name, parts in (("embedder", encoder), ("router", [router])):
        model = sentence_transformers.SentenceTransformer(modules=parts)
        model.save(f"models/{name}", create_model_card=False)


def write_diffusers() -> None:
    unet = diffusers.UNet2DModel(
        block_out_channels=(2,),
        down_block_types=("DownBlock2D",),
        up_block_types=("UpBlock2D",),
        layers_per_block=1,
        norm_num_groups=1,
        attention_head_dim=2,
    )
    diffusers.DDPMPipeline(unet, diffusers.DDPMScheduler()).save_pretrained("models/pipeline")
    for folder, name in (
        ("sketch", None),
        ("sketch/checkpoint-500", None),
        ("styles", "ink.safetensors"),
        ("styles", "oil.safetensors"),
    ):
        layers = {"to_q.lora_A.weight": torch.rand(1, 2), "to_q.lora_B.weight": torch.rand(2, 1)}
        diffusers.StableDiffusionPipeline.save_lora_weights(
            f"models/{folder}", layers, weight_name=name
        )


def write_boosters() -> None:
    data = np.random.default_rng(1).random((50, 2))
    boosted = xgboost.train({"max_depth": 1}, xgboost.DMatrix(data, data[:, 0]), 1)
    leafwise = lightgbm.train({"verbose": -1}, lightgbm.Dataset(data, data[:, 0]), 1)
    for booster, name in (
        (boosted, "xgboost/1/model.json"),
        (boosted, "xgboost/2/churn.ubj"),
        (leafwise, "lightgbm/1/model.txt"),
    ):
        path = Path("models", name)
        path.parent.mkdir(parents=True)
        booster.save_model(path)


def main() -> None:
    target = Path(__file__).resolve().with_name("models.tar.xz")
    transformers.set_seed(1)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        write_peft()
        write_sentence_transformers()
        write_diffusers()
        write_boosters()
        with tarfile.open(target, "w:xz") as archive:
            archive.add("models", ".")


if __name__ == "__main__":
    main()
