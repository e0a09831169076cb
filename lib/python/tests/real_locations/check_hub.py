"""A small model on the Hugging Face Hub. `tests/process/python/test_python.py hub` runs it."""

import os
import re

import pytest

from tally_ledger import errors, manifest_root
from tally_ledger._locations import fetched

MODEL = "timm/resnet18.a1_in1k"
NESTED = "sentence-transformers/all-MiniLM-L6-v2"


@pytest.fixture(scope="module", autouse=True)
def hub(tmp_path_factory):
    """The client, which reads its settings when it is imported."""
    for switch in "TELEMETRY", "UPDATE_CHECK", "IMPLICIT_TOKEN":
        os.environ[f"HF_HUB_DISABLE_{switch}"] = "1"
    os.environ["HF_HUB_CACHE"] = str(tmp_path_factory.mktemp("hub"))
    import huggingface_hub

    try:
        huggingface_hub.model_info(MODEL, timeout=30)
    except Exception as error:
        pytest.skip(f"the Hub does not serve {MODEL} ({type(error).__name__})")
    return huggingface_hub


def test_a_repository_has_the_root_of_its_snapshot(ledger, hub):
    ledger.command("base register", f"hf://{MODEL}@main", base="resnet")
    assert not hub.scan_cache_dir().size_on_disk
    event = next(ledger.follow(subject="base/resnet"))["event"]["event"]
    snapshot = hub.snapshot_download(MODEL)
    commit = snapshot.rpartition("/")[2]
    assert event["artifacts"][0]["manifest_root"] == manifest_root(snapshot)
    assert event["base_model_registered"] == {
        "name": MODEL,
        "source": f"hf://{MODEL}@{commit}",
        "revision": commit,
    }


@pytest.mark.parametrize("inside", ["1_Pooling", "1_Pooling/config.json"])
def test_a_part_of_a_repository_is_a_folder(inside):
    with fetched(f"hf://models/{NESTED}/{inside}") as files:
        assert [path.name for path in files.folder.iterdir()] == ["config.json"]
        assert re.fullmatch(f"hf://{NESTED}@[0-9a-f]{{40}}/{inside}", files.origin)
        with fetched(files.origin) as again:
            assert manifest_root(again.folder) == manifest_root(files.folder)


def test_the_start_of_a_name_matches_nothing():
    with pytest.raises(errors.NotFoundError, match="no files"), fetched(f"hf://{NESTED}/1_Pool"):
        pass
