"""Training runs, as the Trainer of transformers tells them; without that package, as it would."""

import json
import shutil
import sys
import types
from types import SimpleNamespace

import numpy as np
import pytest
from support import good

try:
    import transformers  # noqa: F401
except ImportError:
    stand_in = types.ModuleType("transformers")
    stand_in.TrainerCallback = object
    sys.modules["transformers"] = stand_in

import tally_ledger
from tally_ledger._loaded import check_base
from tally_ledger.errors import InvalidError, MismatchError, NotFoundError
from tally_ledger.transformers import Run


@pytest.fixture
def start(tmp_path):
    """What the Trainer calls when it begins."""
    settings = '{"learning_rate": 0.1}'
    args = SimpleNamespace(output_dir=tmp_path / "out", seed=42, to_json_string=lambda: settings)
    state = SimpleNamespace(is_world_process_zero=True, total_flos=1.2e18)
    return lambda run: run.on_train_begin(args, state, None, model=None)


def test_a_run_is_on_record_from_start_to_end(adapter, ledger, start):
    with Run(ledger, "scorer/good", base="tiny-llama", method="lora") as run:
        start(run)
        receipt = run.complete(adapter.folder)
    assert receipt.type == "run.completed"
    effort = receipt.record["event"]["event"]["run_completed"]["effort"]
    assert effort["compute_flop"] == {"value": 12, "exponent": 17}


def test_a_model_card_is_written_after_the_run(adapter, ledger, start, tmp_path):
    folder = shutil.copytree(adapter.folder, tmp_path / "trained")
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-8] + b"new card")
    (folder / "README.md").write_text("# Template")
    (tmp_path / "cards.csv").write_text("id\ncard\n")
    data = ledger.command("dataset register", tmp_path / "cards.csv", dataset="cards")
    with Run(ledger, "scorer/card", base="tiny-llama", method="lora", trained_on="cards") as run:
        start(run)
        run.complete(folder)
    (folder / "README.md").write_text("# Scores loan applications")
    receipt = ledger.register(
        folder, model="scorer", version="card", base="base/tiny-llama", run="card"
    )
    reference = {"rel": "REL_TRAINED_ON", "event_hash": data.record["event"]["event_hash"]}
    assert reference in receipt.record["event"]["event"]["refs"]


def test_a_delegated_service_records_a_run_alone(adapter, ledger, service, start):
    name, key = service
    terms = {"scope": "model/scorer", "events": "train", "expires": "1d"}
    ledger.command("delegation grant", principal=name, **terms)
    with (
        tally_ledger.connect(key=key) as job,
        Run(job, "scorer/unattended", base="tiny-llama", method="lora") as run,
    ):
        start(run)
        receipt = run.complete(adapter.folder)
    assert (receipt.type, receipt.actor) == ("run.completed", f"principal/{name}")
    assert len(receipt.record["event"]["signers"]) == 1


@pytest.mark.usefixtures("adapter")
def test_a_run_that_breaks_is_on_record_too(ledger, start):
    for name, error in (("crashed", RuntimeError), ("cancelled", KeyboardInterrupt)):
        with (
            pytest.raises(error),
            Run(ledger, f"scorer/{name}", base="tiny-llama", method="lora") as run,
        ):
            start(run)
            raise error
        last = list(ledger.follow(subject=f"model/scorer/run/{name}", wait=False))[-1]
        assert last["event"]["type"] == "run.failed"
        assert name.upper() in str(last["event"]["event"]["run_failed"])


def test_other_processes_of_a_run_record_nothing(ledger, adapter, tmp_path):
    args = SimpleNamespace(output_dir=tmp_path)
    with Run(ledger, "scorer/other", base="tiny-llama", method="lora") as run:
        run.on_train_begin(args, SimpleNamespace(is_world_process_zero=False), None)
        assert run.complete(adapter.folder) is None
    assert list(ledger.follow(subject="model/scorer/run/other", wait=False)) == []


class Job:
    """One process of a job: it begins like a Trainer, and stores its state in checkpoints."""

    def __init__(self, run, folder, checkpoint=None, model=None, **settings):
        fresh = {"is_world_process_zero": True, "total_flos": 0, "stateful_callbacks": {}}
        self.state = SimpleNamespace(**(json.loads(checkpoint) if checkpoint else fresh))
        text = json.dumps({"logging_dir": f"runs/{id(self)}", **settings})
        args = SimpleNamespace(output_dir=folder, seed=0, to_json_string=lambda: text)
        run.on_train_begin(args, self.state, None, model=model)

    def train(self, flop):
        self.state.total_flos += flop
        return json.dumps(vars(self.state))


def lora(ledger, name, **more):
    return Run(ledger, f"scorer/{name}", base="tiny-llama", method="lora", **more)


def flop(receipt):
    number = receipt.record["event"]["event"]["run_completed"]["effort"]["compute_flop"]
    return number["value"] * 10 ** number.get("exponent", 0)


def test_a_killed_job_continues_its_run(adapter, ledger, tmp_path):
    Job(lora(ledger, "killed"), tmp_path)  # killed before its first checkpoint
    checkpoint = Job(lora(ledger, "killed"), tmp_path).train(30)
    with lora(ledger, "killed") as run:
        Job(run, tmp_path, checkpoint).train(70)
        receipt = run.complete(adapter.folder)
    assert (receipt.subject, flop(receipt)) == ("model/scorer/run/killed", 100)


def test_compute_of_an_ended_attempt_is_not_counted_again(adapter, ledger, tmp_path):
    with pytest.raises(SystemExit), lora(ledger, "ended") as run:
        checkpoint = Job(run, tmp_path).train(30)
        sys.exit(143)  # as a handler of SIGTERM does
    checkpoint = Job(lora(ledger, "ended"), tmp_path, checkpoint).train(20)  # then killed
    with lora(ledger, "ended") as run:
        Job(run, tmp_path, checkpoint).train(50)
        receipt = run.complete(adapter.folder)
    assert (run.name, flop(receipt)) == ("scorer/ended.attempt-2", 70)


def test_other_settings_are_another_attempt(adapter, ledger, tmp_path):
    checkpoint = Job(lora(ledger, "tuned"), tmp_path, learning_rate=1).train(30)
    with lora(ledger, "tuned") as run:
        Job(run, tmp_path, checkpoint, learning_rate=2).train(70)
        assert flop(run.complete(adapter.folder)) == 100  # the open run has counted nothing
    assert run.name == "scorer/tuned.attempt-2"


def stored_settings(ledger, run):
    [start, *_] = ledger.follow(subject=f"model/scorer/run/{run}", wait=False)
    digest = start["event"]["event"]["run_started"]["hyper_parameters_digest"]
    return json.loads(ledger.document(digest))


@pytest.mark.usefixtures("adapter")
def test_the_settings_are_stored_without_credentials(cluster, tmp_path, caplog):
    given = {"lr": 0.1, "hub_token": "hunter2", "push_to_hub_token": "<PUSH_TO_HUB_TOKEN>"}
    given |= {"eos_token": "</s>", "hub": {"api_key": "hunter2"}, "token": None}
    names = "wandb_token", "aws_session_token", "apiKey", "api-key", "db_passwd", "private_key"
    given |= dict.fromkeys(names, "hunter2") | {"use_token": True, "max_tokens": "512"}
    (tmp_path / "store").mkdir()
    with tally_ledger.connect(key=cluster.key("author"), documents=tmp_path / "store") as ledger:
        Job(lora(ledger, "stored", check_base=False), tmp_path, **given)
        assert not caplog.records
        wanted = given | {"hub_token": "<HUB_TOKEN>", "hub": {"api_key": "<API_KEY>"}}
        wanted |= {name: f"<{name.upper()}>" for name in names}
        assert stored_settings(ledger, "stored") == wanted
        assert json.loads((tmp_path / "hyper-parameters.json").read_text()) == wanted
        Job(lora(ledger, "withheld"), tmp_path, hub_url="https://alice:Xk29fjq0Lm@hub.acme.org/m")
        assert "withheld" in caplog.text
        with pytest.raises(NotFoundError):
            stored_settings(ledger, "withheld")


@pytest.mark.usefixtures("adapter")
def test_a_broken_store_does_not_prevent_training(cluster, tmp_path, caplog):
    store, copy = tmp_path / "store", tmp_path / "hyper-parameters.json"
    store.write_text("not a folder")
    with tally_ledger.connect(key=cluster.key("author"), documents=store) as ledger:
        Job(lora(ledger, "unstored"), tmp_path, lr=2)
        assert f"tally documents add {copy}" in caplog.text
        store.unlink()
        store.mkdir()
        good("tally", "documents", "add", copy, f"--documents={store}")
        assert stored_settings(ledger, "unstored") == {"lr": 2}


@pytest.mark.usefixtures("adapter")
def test_arguments_may_be_numbers_of_numpy(ledger, tmp_path):
    given = {"lr": np.float32(0.1), "epochs": np.int64(3)}
    args = SimpleNamespace(output_dir=tmp_path, seed=np.int64(7), to_dict=lambda: given)
    args.to_json_string = lambda: json.dumps(given)
    state = SimpleNamespace(is_world_process_zero=True, total_flos=np.float32(0))
    lora(ledger, "swept").on_train_begin(args, state, None)
    assert stored_settings(ledger, "swept") == {"lr": 0.1, "epochs": 3}


def test_a_cell_can_run_again_and_its_output_be_registered(adapter, ledger, tmp_path):
    output = shutil.copytree(adapter.folder, tmp_path / "output")
    run = lora(ledger, "cell")
    for text in ("first", "second"):
        with run:
            Job(run, tmp_path).train(10)
            Job(run, tmp_path).train(5)  # train() is called twice
            (output / "README.md").write_text(text)
            assert flop(run.complete(output)) == 15
    receipt = ledger.register(output, model="scorer", version="cell", base="tiny-llama", run="cell")
    assert receipt.record["event"]["event"]["version_registered"]["run"] == "cell.attempt-2"


def test_a_checkpoint_cannot_shed_its_data(adapter, ledger, tmp_path):
    ledger.command("dataset register", adapter.receipt.event_hash, dataset="shed")
    checkpoint = Job(lora(ledger, "shed", trained_on=["shed"]), tmp_path).train(1)
    with pytest.raises(InvalidError, match="does not name"):
        Job(lora(ledger, "shed"), tmp_path, checkpoint)


def test_the_loaded_model_is_described_and_compared(adapter, ledger, tmp_path):
    base = shutil.copytree(adapter.folder.parent / "base", tmp_path / "base")
    peft = SimpleNamespace(to_dict=lambda: {"r": 4, "target_modules": {"v", "q"}})
    config = SimpleNamespace(_name_or_path=str(base))
    model = SimpleNamespace(config=config, peft_config={"default": peft})
    Job(lora(ledger, "loaded"), tmp_path, model=model)
    settings = json.loads((tmp_path / "hyper-parameters.json").read_text())
    assert settings == {"peft_config": {"default": {"r": 4, "target_modules": ["q", "v"]}}}
    (base / "README.md").write_text("the same weights")
    Job(lora(ledger, "loaded"), tmp_path, model=model)
    (base / "weights").write_text("other weights")
    with pytest.raises(MismatchError, match="names the base tiny-llama"):
        Job(lora(ledger, "mistaken"), tmp_path, model=model)
    assert list(ledger.follow(subject="model/scorer/run/mistaken", wait=False)) == []
    Job(lora(ledger, "mistaken", check_base=False), tmp_path, model=model)


@pytest.mark.parametrize("has_primary", [True, False])
def test_a_checkpoint_of_the_base_is_not_the_base(ledger, tmp_path, has_primary):
    name = f"swapped-{has_primary:d}"
    final, early = tmp_path / "model.safetensors", tmp_path / "checkpoint-1/model.safetensors"
    early.parent.mkdir()
    header = json.dumps({name: {"dtype": "U8", "shape": [1], "data_offsets": [0, 1]}}).encode()
    start = len(header).to_bytes(8, "little") + header
    final.write_bytes(start + b"f")
    early.write_bytes(start + b"e")
    event = ledger.draft("base register", tmp_path, base=name)
    if not has_primary:  # as an older release registers it
        [artifact] = event["artifacts"]
        artifact["aliases"] = [one for one in artifact["aliases"] if one["kind"] == "weights"]
    ledger.record(event)
    model = SimpleNamespace(config=SimpleNamespace(_name_or_path=str(tmp_path)))
    (tmp_path / "README.md").write_text("the same weights")
    check_base(ledger, name, model)
    final.write_bytes(start + b"e")
    if has_primary:  # the older digest cannot show a swap
        early.write_bytes(start + b"f")
    with pytest.raises(MismatchError):
        check_base(ledger, name, model)


def test_one_shared_file_does_not_make_the_base(ledger, tmp_path):
    def check(name, **files):
        folder = tmp_path / name
        folder.mkdir(parents=True, exist_ok=True)
        for stem, weights in files.items():
            (folder / f"{stem}.onnx").write_text(f"shared-file {weights}")
        if name == "base":
            ledger.command("base register", folder, base="parts", revision="ab" * 20)
        config = SimpleNamespace(_name_or_path=str(folder))
        check_base(ledger, "parts", SimpleNamespace(config=config))

    files = {"model": 1, "vision": 2, "audio": 3}
    check("base", **files)
    check("partial", model=1)
    check("snapshots/" + "ab" * 20, **files, downloaded_later=4)
    with pytest.raises(MismatchError):
        check("tuned", **files | {"model": 4})
    with pytest.raises(MismatchError):
        check("snapshots/" + "cd" * 20, **files, preferred=4)


SELECTIONS = {
    "config": "other.safetensors",
    "config-state": "optimizer.safetensors",
    "index": "checkpoint-1/model.safetensors",
    "index-dot": "./a.safetensors",
}


@pytest.mark.parametrize("selector", SELECTIONS)
def test_the_selected_weights_must_be_the_base(ledger, tmp_path, selector):
    def write(path, data):
        header = json.dumps({selector: {"dtype": "U8", "shape": [1], "data_offsets": [0, 1]}})
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(len(header).to_bytes(8, "little") + header.encode() + data)

    base, copy, name = tmp_path / "base", tmp_path / "copy", f"selected-{selector}"
    write(base / "model.safetensors", b"a")
    ledger.command("base register", base, base=name)
    config = SimpleNamespace(_name_or_path=str(copy))
    selected = SELECTIONS[selector]
    if selector.startswith("config"):
        config.transformers_weights = selected
        write(copy / "model.safetensors", b"a")
    else:
        write(copy / "unused.safetensors", b"a")
        index = {"weight_map": {selector: selected}}
        (copy / "model.safetensors.index.json").write_text(json.dumps(index))
    write(copy / selected, b"a")
    check_base(ledger, name, SimpleNamespace(config=config))
    write(copy / selected, b"b")
    with pytest.raises(MismatchError):
        check_base(ledger, name, SimpleNamespace(config=config))


SHARDS = "model-00001-of-00002.safetensors model-00002-of-00002.safetensors"


@pytest.mark.parametrize(
    ("main", "registered", "present"),
    [
        ("pytorch_model.bin", "tf_model.h5 flax_model.msgpack", "tf_model.h5"),
        ("model.safetensors", "pytorch_model.bin", "pytorch_model.bin onnx/model.onnx"),
        (SHARDS, "tf_model.h5", "tf_model.h5 original/consolidated.00.pth"),
        (SHARDS, "tf_model.h5", "tf_model.h5 consolidated.safetensors"),
    ],
)
def test_other_formats_may_differ_from_the_base(ledger, tmp_path, main, registered, present):
    name = f"formats-{tmp_path.name[-1]}"

    def write(folder, files, data=b"a"):
        for file in files.split():
            tensor = {name + file: {"dtype": "U8", "shape": [1], "data_offsets": [0, 1]}}
            content = json.dumps(tensor).encode()
            if file.endswith(".safetensors"):
                content = len(content).to_bytes(8, "little") + content
            (folder / file).parent.mkdir(parents=True, exist_ok=True)
            (folder / file).write_bytes(content + data)
        if main == SHARDS:
            index = {"weight_map": {name + file: file for file in main.split()}}
            (folder / "model.safetensors.index.json").write_text(json.dumps(index))
        return folder

    ledger.command("base register", write(tmp_path / "base", f"{main} {registered}"), base=name)
    copy = write(tmp_path / "copy", f"{main} {present}")
    model = SimpleNamespace(config=SimpleNamespace(_name_or_path=str(copy)))
    check_base(ledger, name, model)
    for changed in (main.split()[-1], "model.safetensors", "adapter_model.bin"):
        write(copy, changed, b"b")
        with pytest.raises(MismatchError):
            check_base(ledger, name, model)
        (copy / changed).unlink()
        write(copy, main)
