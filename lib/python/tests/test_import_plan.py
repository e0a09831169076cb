"""The names that `tally import` proposes, what a later run reports, and pipes."""

# ruff: noqa: F811

import json
import os
import random
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from test_import import FILL, read, site, statuses  # noqa: F401

import tally_ledger
from tally_ledger._import import names, sources
from tally_ledger._import.plan import Plan, Row
from tally_ledger.importer import main

IMPORTER = [sys.executable, "-m", "tally_ledger.importer"]


def retract(cluster, subject):
    with tally_ledger.connect(key=[cluster.key("admin"), cluster.key("approver")]) as both:
        both.command("retract", subject=subject, file=__file__)


def merged(plan, locations):
    listing = plan.path.with_name("list.csv")
    listing.write_text("\n".join(["location", *locations]))
    return [row.version for row in plan.merge(sources.find(str(listing), {}, plan.rows))]


@pytest.mark.parametrize(
    "expected",
    [
        {"s/scorer/v1/model": "scorer/v1", "s/scorer/v2": "scorer/v2", "s/desk/model": "desk/1"},
        {"s3://b/churn/2024-03/output/model.tar.gz": "churn/2024-03", "s/llama-3.1": "llama-3.1/1"},
        {"s/2024-churn": "2024-churn/1", "s/best-ranker.gguf": "best-ranker/1"},
        {"jobs/17/model": "jobs-17/1", "jobs/18/model": "jobs-18/1"},
        {"models/v1-churn": "models-v1-churn/1", "models/v2-fraud": "models-v2-fraud/1"},
        {"models/v1.2-rc1": "models/v1.2-rc1", "m/epoch=3-step=90.ckpt": "m/epoch-3-step-90"},
        {"team/v1-churn": "team-v1-churn/1", "team/v2-fraud": "team-v2-fraud/1"},
        {"eu/scorer": "eu-scorer/1", "us/scorer": "us-scorer/1"},
        {"hf://acme/ranker@refs/pr/3": "ranker/pr-3", "hf://acme/ranker": "ranker/1"},
        {"oci://r.test:5000/acme/scorer:v4": "scorer/v4", "s/--force": "force/1"},
        {"hub/models--acme--ranker/snapshots/" + "a" * 40: "ranker/" + "a" * 12},
    ],
)
def test_names_come_from_locations(tmp_path, expected):
    assert merged(Plan(tmp_path / "plan.csv"), expected) == list(expected.values())


def test_exactly_the_versions_of_one_model_share_its_name(tmp_path):
    generator = random.Random(1)
    words = ["scorer", "Scorer", "-a", "模型-a", "评分-a", "модель", "7b-chat", "b" * 70]
    for _ in range(50):
        plan, model_of = Plan(tmp_path / "plan.csv"), {}
        for run in range(3):
            for number in range(8):
                model = "/".join(generator.choices(words, k=generator.randint(1, 2)))
                end = generator.choice(["", "/model", "/output/model.tar.gz", ".gguf"])
                model_of[f"s3://bucket/{model}/v{run}{number}{end}"] = model
            merged(plan, generator.sample(list(model_of), 8))
        pairs = {(model_of[row.source], row.model) for row in plan.rows}
        assert len(pairs) == len(dict(pairs)) == len({name for _, name in pairs})
        assert all(names.is_valid(name) and name[0] != "-" for _, name in pairs)
    assert names.tidy("模型-a") != names.tidy("评分-a")


def test_the_rows_of_an_earlier_release_keep_their_names_and_models(tmp_path):
    plan = Plan(tmp_path / "plan.csv")
    plan.rows = [Row(version="ours/1-fix", name="scorer", source="/s/scorer/1-fix")]
    assert merged(plan, ["/s/scorer/1-fix", "/s/scorer/2"]) == ["ours/2"]
    assert (plan.rows[0].version, plan.rows[0].name) == ("ours/1-fix", "scorer")


def test_an_approval_is_listed_when_its_version_is_no_longer_live(site, cluster):
    version = f"{site.team}/v1"
    folder = site.add(version)

    def not_live(line):
        Path("list.csv").write_text(f"location,environment\n{line}\n")
        return site.run("--from=list.csv", "--apply", *FILL)[version]["not_live"]

    assert not_live(f"{folder},") is None
    for who, step in (("author", "request"), ("approver", "approve"), ("deployer", "promote")):
        with tally_ledger.connect(key=cluster.key(who)) as ledger:
            ledger.command(step, version=version, environment="staging")
    assert not_live(f"{folder},staging") is None
    for line in "", f"{folder},production", f"{folder},":
        assert "approved for staging" in not_live(line)
    shutil.rmtree(folder)
    assert "missing" in not_live(f"{folder},staging")


@pytest.mark.parametrize("renamed", ["{}/v2", "{}-b/v1", ""])
def test_an_approval_is_listed_after_its_row_is_renamed(site, cluster, capsys, renamed):
    version = f"{site.team}/v1"
    folder, subject = site.add(version), names.subject_of(version)
    site.run(site.source, "--apply", *FILL)
    for who, step in (("author", "request"), ("approver", "approve"), ("deployer", "promote")):
        with tally_ledger.connect(key=cluster.key(who)) as ledger:
            ledger.command(step, version=version, environment="staging")
    (folder / "README.md").write_text("edited")
    site.run(site.source, status=1)
    site.edit(version, version=renamed.format(site.team))
    assert main([str(site.plan)]) == 0
    assert f"staging, but the plan has no row for it\n    {subject}" in capsys.readouterr().out
    if renamed == "{}/v2":
        site.run("--apply")
        assert main(["--json", str(site.plan)]) == 0
        assert list(json.loads(capsys.readouterr().out)["approved_without_row"]) == [subject]


def test_an_adapter_is_asked_for_a_real_base(site):
    version = f"{site.team}/v1"
    site.add(version, None)
    assert "none" not in site.run(site.source, *FILL)[version]["note"]
    note = site.run("--base=none", status=1)[version]["note"]
    assert "enter the base" in note
    assert "--kind" not in note


def test_every_ignored_edit_is_reported(site, capsys):
    version = f"{site.team}/v1"
    site.add(version)
    row = site.run(site.source, "--apply", *FILL)[version]
    edits = {"owner": "admin", "risk_tier": "high", "base": "none", "licence": "MIT", "status": "x"}
    for column, value in edits.items():
        site.edit(version, **{column: value})
        assert main([str(site.plan)]) == 0
        assert f"{value} is ignored" in capsys.readouterr().out
        site.edit(version, **{column: row[column]})
    assert site.run()[version]["ignored"] == []
    Path("list.csv").write_text(f"location,risk_tier\n{row['source']},high\n")
    assert "high is ignored" in site.run("--from=list.csv")[version]["ignored"][0]
    site.edit(version, version=f"{site.team}/v2")
    note = site.run()[f"{site.team}/v2"]["note"]
    assert f"already registered as model/{site.team}/version/v1" in note


def test_a_retracted_row_is_reported_and_recorded_only_under_a_new_name(site, cluster, ledger):
    first, second, base = f"{site.team}/v1", f"{site.team}/v2", f"base/{site.team}"
    Path(site.team).mkdir()
    Path(site.team, "weights").write_text(site.team)
    folder = site.add(first, f"./{site.team}")
    (folder / "adapter_model.safetensors").write_bytes(
        (folder / "adapter_model.safetensors").read_bytes()[:-8] + site.team.encode()
    )
    site.run(site.source, "--apply", *FILL)
    site.edit(first, environment="staging")
    retract(cluster, names.subject_of(first))
    retract(cluster, base)
    for options in (), (site.source, "--apply"):
        rows = site.run(*options)
        assert statuses(rows) == ["retracted", "retracted"]
        assert rows[first]["unapproved"] == "its registration was retracted"
    site.edit(first, version=second)
    assert f"{base} was retracted" in site.run("--apply", status=1)[second]["note"]
    assert not ledger._history(names.subject_of(second))
    site.edit(base, version=f"{base}-b")
    assert statuses(site.run("--apply")) == ["recorded", "recorded"]
    site.plan.unlink()
    assert statuses(site.run(site.source, "--apply")) == ["retracted"]
    site.add(f"{site.team}/v3", f"./{site.team}")
    assert f"{base} was retracted" in site.run(site.source)[f"{base}-2"]["note"]


@pytest.mark.parametrize("name", ["-", "/dev/fd/0"])
def test_a_list_comes_from_a_pipe_and_a_closed_pipe_ends_the_command(site, name):
    folder = site.add("piped")
    reader, writer = os.pipe()
    os.close(reader)
    words, rows = [*IMPORTER, f"--from={name}", site.plan], b"location\ntree/piped\n"
    done = subprocess.run(words, input=rows, stdout=writer, stderr=subprocess.PIPE, check=False)
    os.close(writer)
    assert (done.returncode, done.stderr) == (-signal.SIGPIPE, b"")
    assert [row["source"] for row in read(site.plan)] == [str(folder)]
    assert main([site.source, "-"]) == 1


@pytest.mark.parametrize("redirection", [">/dev/full", ">&-"])
def test_lost_output_is_an_error(site, redirection):
    site.add("lost")
    words = ["sh", "-c", f'"$@" {redirection}', "sh", *IMPORTER, site.source, site.plan]
    done = subprocess.run(words, capture_output=True, check=False)
    assert (done.returncode, len(done.stderr.splitlines())) == (11, 1)
