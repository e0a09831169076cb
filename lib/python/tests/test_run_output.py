"""A folder keeps the inputs of its run after an edit, however the run was completed."""

import shutil
import subprocess
import uuid
from pathlib import Path

import pytest
from support import SOURCE, good, run

import tally_ledger
from tally_ledger.errors import DeniedError

WEIGHTS = "adapter_model.safetensors"


class Job:
    """A started run with its own data, and a folder with new weights, as TRL leaves it."""

    def __init__(self, cluster, ledger, tmp_path):
        self.ledger, self.key = ledger, cluster.key("author")
        self.name, self.folder = f"r{uuid.uuid4().hex[:8]}", tmp_path / "it's out"
        good(Path(SOURCE, "cluster/sample-adapter"), self.folder)
        self.train()
        (self.folder / "README.md").write_text("# Template")
        (tmp_path / "data.csv").write_text(f"id\n{self.name}\n")
        data = ledger.command(
            "dataset register", tmp_path / "data.csv", dataset=self.name, licence="mit"
        )
        self.data = data.record["event"]["event_hash"]
        self.run = {"run": f"scorer/{self.name}"}
        self.end = {**self.run, "output_root": self.folder, "flop": "1e9"}
        start = {"base": "tiny-llama", "method": "lora", "hyper_parameters": {"rank": 8}}
        ledger.command("run start", trained_on=self.name, **self.run, **start)

    def train(self):
        path = self.folder / WEIGHTS
        path.write_bytes(path.read_bytes()[:-8] + uuid.uuid4().hex[:8].encode())

    def save_checkpoints(self):
        for step in range(1, 6):
            checkpoint = self.folder / f"checkpoint-{step}"
            checkpoint.mkdir()
            self.train()
            for name in (WEIGHTS, "adapter_config.json"):
                shutil.copy(self.folder / name, checkpoint)

    def complete(self, **more):
        self.ledger.command("run complete", **self.end, **more)

    def edit(self):
        (self.folder / "README.md").write_text("# Scores loan applications")

    def tally(self, *words):
        return run("tally", *words, f"--key={self.key}", cwd=self.folder.parent)

    def by_command(self, *more):
        options = "--base=tiny-llama", f"--run={self.name}", *more
        return self.tally("register", f"scorer/{self.name}", *options, self.folder)

    def register(self):
        return self.ledger.register(
            self.folder, model="scorer", version=self.name, base="base/tiny-llama", run=self.name
        )

    def has_data(self):
        [record] = self.ledger.follow(subject=f"model/scorer/version/{self.name}", wait=False)
        refs = record["event"]["event"]["refs"]
        return {"rel": "REL_TRAINED_ON", "event_hash": self.data} in refs


@pytest.fixture
def job(adapter, cluster, ledger, tmp_path):  # noqa: ARG001
    return Job(cluster, ledger, tmp_path)


def complete_by_outbox(job):
    with tally_ledger.connect(key=job.key, outbox=job.folder.parent / "outbox") as ledger:
        ledger.post(ledger.draft("run complete", **job.end)).result()


def complete_by_command(job):
    words = f"--output-root={job.folder}", "--flop=1e9", "--out=another-name"
    assert job.tally("run", "complete", job.run["run"], *words).status == 0


@pytest.mark.parametrize(
    "complete",
    [Job.complete, lambda job: job.complete(once=True), complete_by_outbox, complete_by_command],
)
def test_an_edited_card_keeps_the_inputs(job, complete):
    complete(job)
    job.edit()
    (job.folder / "tokenizer.json").write_text("{}")
    (job.folder / "training_args.bin").write_text("arguments")
    job.register()
    assert job.has_data()


@pytest.mark.parametrize("name", [WEIGHTS, "vocab_head.safetensors"])
def test_other_weights_get_no_run(job, name):
    job.save_checkpoints()
    job.complete()
    before = (job.folder / WEIGHTS).read_bytes()
    job.train()
    (job.folder / WEIGHTS).rename(job.folder / name)
    if name != WEIGHTS:
        (job.folder / WEIGHTS).write_bytes(before)
    assert f"the weights in {name} are not in the recorded output" in job.by_command().text
    with pytest.raises(DeniedError):
        job.register()


def test_another_machine_is_told_what_to_copy(job, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "first"))
    job.complete()
    job.edit()
    [saved] = (tmp_path / "first/tally/outputs").iterdir()
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "second"))
    target = tmp_path / "second/tally/outputs" / saved.name
    denied = job.by_command("--dry-run")
    assert denied.status != 0
    assert str(target) in denied.text
    assert f"--trained-on={job.name}" in denied.text
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(saved, target)
    assert job.by_command().status == 0
    assert job.has_data()


def test_checkpoints_are_moved_as_printed(job, tmp_path, monkeypatch):
    job.save_checkpoints()
    job.complete()
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "second"))
    command = job.by_command("--dry-run").text.split("to move the checkpoints: ")[1]
    subprocess.run(["/bin/sh", "-c", command.splitlines()[0]], check=True)
    assert not list(job.folder.glob("checkpoint-*"))
    assert len(list(tmp_path.glob("*-checkpoints.*/checkpoint-*"))) == 5
    job.edit()
    done = job.by_command()
    assert (done.status, "checkpoint" in done.err.replace(str(tmp_path), "")) == (0, False)
    assert job.has_data()


def test_weights_may_be_saved_after_the_run(job):
    job.save_checkpoints()
    (job.folder / WEIGHTS).unlink()
    job.complete()
    shutil.copy(job.folder / "checkpoint-5" / WEIGHTS, job.folder)
    job.register()
    assert job.has_data()


def test_a_review_counts_the_files_of_checkpoints(job, cluster):
    job.save_checkpoints()
    job.complete()
    job.register()
    job.ledger.request(f"scorer/{job.name}", environment="production")
    review = good("tally", "pending", f"scorer/{job.name}", f"--key={cluster.key('approver')}").out
    assert "10 files of training checkpoints differ" in review
    assert "checkpoint-3/adapter_config.json" not in review
