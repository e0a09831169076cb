"""`tally import` with folder trees and lists, on real nodes. test_mlflow.py has a registry."""

import contextlib
import csv
import json
import random
import shutil
import sys
import uuid
from pathlib import Path
from types import SimpleNamespace

import pytest
from support import good, run

import tally_ledger
from tally_ledger._import import names, sources, table
from tally_ledger._import.plan import Plan
from tally_ledger._import.record import Recorder
from tally_ledger._locations import Fetched, public
from tally_ledger.importer import main

FILL = ("--owner=author", "--risk-tier=low")


def read(path):
    with path.open(encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def write(path, rows, encoding="utf-8", **dialect):
    with path.open("w", encoding=encoding, newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]), **dialect)
        writer.writeheader()
        writer.writerows(rows)


@pytest.fixture
def site(cluster, adapter, tmp_path, capsys, monkeypatch):
    """A tree, in which `add` creates adapters, and a command that returns the plan's rows."""
    tree, plan, team = tmp_path / "tree", tmp_path / "plan.csv", f"t{uuid.uuid4().hex[:6]}x"
    monkeypatch.chdir(tmp_path)

    def add(path, base="tiny-llama"):
        folder = shutil.copytree(adapter.folder, tree / path)
        config = json.loads((folder / "adapter_config.json").read_text())
        config["base_model_name_or_path"] = base
        (folder / "adapter_config.json").write_text(json.dumps(config))
        (folder / "README.md").write_text(ascii(path))
        return folder

    def command(*options, status=0):
        capsys.readouterr()
        assert main([*options, f"--key={cluster.key('author')}", "--json", str(plan)]) == status
        out = capsys.readouterr().out
        return {row["version"]: row for row in json.loads(out)["rows"]} if out else {}

    def edit(version, /, **cells):
        write(plan, [row | cells if row["version"] == version else row for row in read(plan)])

    source = f"--from={tree}"
    return SimpleNamespace(
        tree=tree, plan=plan, team=team, source=source, add=add, run=command, edit=edit
    )


def statuses(rows):
    return [row["status"] for row in rows.values()]


def test_nothing_is_recorded_until_every_model_has_an_owner_and_a_tier(site, ledger):
    a, b = f"{site.team}-a", f"{site.team}-b"
    for path in (f"{a}/v1", f"{a}/v2", f"{b}/v1"):
        site.add(path)
    before = ledger.status().records
    rows = site.run(site.source, "--apply", status=1)
    assert {row["note"] for row in rows.values()} == {"enter the owner; enter the risk tier"}
    site.edit(f"{a}/v2", owner="author", risk_tier=" High")
    site.edit(f"{b}/v1", owner="nobody", risk_tier="low")
    assert statuses(site.run("--apply", status=1)) == ["new", "new", "incomplete"]
    assert ledger.status().records == before
    site.edit(f"{b}/v1", owner="", risk_tier="")
    assert set(statuses(site.run("--apply", *FILL))) == {"recorded"}
    tiers = [ledger._history(f"model/{one}")[0]["model_created"]["risk_tier"] for one in (a, b)]
    assert tiers == ["RISK_TIER_HIGH", "RISK_TIER_LOW"]
    assert sorted(path.name for path in Path().iterdir()) == ["plan.csv", "tree"]


def test_a_model_of_the_same_name_lends_neither_its_tier_nor_its_versions(site):
    site.add("scorer/1")
    site.add("scorer/v9")
    rows = site.run(site.source, "--apply", status=1)
    assert "other files under this name" in rows["scorer/1"]["note"]
    assert "already has the model scorer" in rows["scorer/v9"]["note"]


def test_untidy_names_become_valid_and_unique(site):
    for path in ("Crédit Scorer/V 2", "credit-scorer/v2", "may/1", "=cmd()/1", "模型", "base/1"):
        site.add(path)
    rows = site.run(site.source)
    assert {"credit-scorer/v2", "credit-scorer-2/v-2", "model/may/version/1", "cmd/1"} < set(rows)
    assert all(names.subject_of(version).startswith("model/") for version in rows)
    assert "'=cmd()" in [row["name"] for row in read(site.plan)]


def test_bases_are_found_and_registered_first(site, ledger, monkeypatch):
    monkeypatch.setattr(sources, "demand_client", lambda _: None)
    base = site.tree / "bases" / site.team
    base.mkdir(parents=True)
    (base / "config.json").write_text("{}")
    (base / "pytorch_model.bin").write_text(site.team)
    site.add(f"{site.team}/v1", f"/old/disk/{site.team}")
    site.add(f"{site.team}/v2", f"acme/{site.team}-7b")
    site.add(f"{site.team}/v3", "/gone/base")
    rows = site.run(site.source, *FILL)
    assert [row["source"] for row in rows.values()][:3] == [
        str(base),
        f"hf://acme/{site.team}-7b@main",
        "",
    ]
    assert statuses(rows) == ["new", "new", "incomplete", "new", "new", "new"]
    site.edit(f"{site.team}/v2", version="")
    site.edit("base/base", version="base/tiny-llama")
    rows = site.run(site.source, "--apply")
    assert statuses(rows) == [
        "recorded",
        "left out",
        "recorded",
        "recorded",
        "left out",
        "recorded",
    ]
    [event] = ledger._history(f"model/{site.team}/version/v1")
    assert event["version_registered"]["base_model"] == f"base/{site.team}"


def test_a_later_run_keeps_edits_and_lists_what_is_unapproved_or_changed(site, cluster):
    first, second = site.add("Old Name/v1"), site.add("Old Name/v2")
    (site.tree / "Old Name/latest").symlink_to("v2")
    site.run(site.source)
    for version in ("v1", "v2"):
        site.edit(f"old-name/{version}", version=f"{site.team}/{version}", environment="staging")
    write(site.plan, [row | {"Ticket": "A-1"} for row in read(site.plan)])
    rows = site.run("--apply", *FILL)
    assert {row["unapproved"] for row in rows.values()} == {"it is not approved for staging"}
    for who, step in (("author", "request"), ("approver", "approve"), ("deployer", "promote")):
        with tally_ledger.connect(key=cluster.key(who)) as ledger:
            ledger.command(step, version=f"{site.team}/v1", environment="staging")
    assert site.run()[f"{site.team}/v1"]["unapproved"] is None

    (first / "README.md").write_text("edited")
    shutil.rmtree(second)
    site.add("Old Name/v3")
    rows = site.run(site.source, "--apply", status=1)
    assert statuses(rows) == ["changed", "missing", "recorded"]
    assert rows[f"{site.team}/v1"]["unapproved"]
    assert rows[f"{site.team}/v3"]["risk_tier"] == "low"
    assert [row["Ticket"] for row in read(site.plan)] == ["A-1", "A-1", ""]
    assert statuses(site.run(status=1))[0] == "changed"


def test_an_interrupted_import_continues_and_a_bad_folder_fails_alone(site, ledger, monkeypatch):
    folders = [site.add(f"{site.team}/v{number}") for number in range(3)]
    (folders[1] / "adapter_model.safetensors").write_bytes(b"cut")
    record = Recorder._record

    def interrupted(self, event):
        record(self, event)
        if "version_registered" in event:
            raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(Recorder, "_record", interrupted)
        site.run(site.source, "--apply", *FILL, status=130)
    assert statuses(site.run("--apply", status=1)) == ["recorded", "failed", "recorded"]
    assert len(list(ledger.follow(subject=f"model/{site.team}", wait=False))) == 3


def test_the_program_imports_a_list(site, cluster):
    folder = site.add("anywhere")
    Path("list.csv").write_text(
        f"Location;Model;Version;Owner;Risk tier\r\ntree/anywhere;{site.team} B;7;author;Low\r\n"
    )
    key = f"--key={cluster.key('author')}"
    assert "1 recorded" in good("tally", "import", "--from=list.csv", "--apply", key, site.plan).out
    [row] = read(site.plan)
    assert row["version"] == f"{site.team}-b/7"
    assert row["manifest_root"] == tally_ledger.manifest_root(folder)
    refusal = run("tally", "import", "--from=mlflow:http://me:secret@127.0.0.1:1", site.plan)
    assert (refusal.status, "secret" in refusal.err) == (1, False)


@pytest.mark.parametrize("documents", [[], ["--documents=~/papers"]])
def test_a_tilde_means_the_home_folder(site, tmp_path, monkeypatch, documents):
    site.add(f"{site.team}/1")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("TALLY_DOCUMENTS", "~/other" if documents else "~/papers")
    site.run("--from=~/tree", "--owner=author", "--risk-tier=low", "--apply", *documents)
    assert (tmp_path / "papers").is_dir()
    assert not Path("~").exists()


def test_a_plan_that_was_edited_meanwhile_is_not_overwritten(site):
    site.add("one")
    site.run(site.source)
    plan = Plan(site.plan)
    site.edit("one/1", owner="author")
    with pytest.raises(tally_ledger.errors.ConflictError):
        plan.save()


def cells(path):
    return [(row.version, row.name, row.source, row.base) for row in Plan(path).rows]


@pytest.mark.parametrize(("encoding", "delimiter"), [("utf-8", ";"), ("utf-16", "\t")])
def test_a_plan_is_read_as_spreadsheets_save_it(site, encoding, delimiter):
    site.add('Größe; "neu"/v1')
    site.run(site.source)
    expected = cells(site.plan)
    rows = [{key.title(): row[key] for key in reversed(row)} for row in read(site.plan)]
    write(site.plan, [*rows, {}], encoding, delimiter=delimiter)
    assert cells(site.plan) == expected


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16-le", "utf-16-be", "utf-32", "utf-32-be"])
def test_a_plan_in_another_encoding_is_refused(tmp_path, encoding):
    plan = tmp_path / "plan.csv"
    plan.write_text("version,name,source\nm/1,Größe,m\n", encoding)
    with pytest.raises(tally_ledger.errors.InvalidError, match=r"plan\.csv is not UTF-8"):
        Plan(plan)


def test_a_plan_for_excel_keeps_its_form(site):
    site.add("Größe/1.10")
    site.run(site.source)
    expected = cells(site.plan)
    for options in (["--excel"], []):
        assert main([site.source, *options, str(site.plan)]) == 0
        assert site.plan.read_bytes().decode("utf-16-le").startswith('\ufeff"')
        assert '"\t"' in site.plan.read_text("utf-16")
        assert cells(site.plan) == expected


@pytest.mark.skipif(not shutil.which("soffice"), reason="LibreOffice is not installed")
def test_a_plan_survives_libreoffice(site, tmp_path):
    for name in ("=1+1", "007", "1e5", "2024-03-01", "May", "TRUE", "a;=1+1", "Größe", "-1", "'a"):
        site.add(f"{name}/1.10")
    site.run(site.source)
    profile = f"-env:UserInstallation=file://{tmp_path}/profile"
    # The options select UTF-8, and the conversion of dates and formulas even in quoted cells.
    options = "44,34,76,1,,1033,false,true,false,false,false,0,true"
    saving = "csv:Text - txt - csv (StarCalc):59,34,76"
    words = ("--headless", f"--infilter=CSV:{options}", "--convert-to", saving, "--outdir", "saved")
    good(shutil.which("soffice"), profile, *words, site.plan)
    assert cells(tmp_path / "saved/plan.csv") == cells(site.plan)


def test_any_text_is_guarded_and_restored():
    generator = random.Random(1)
    signs = "=+-@\uff1d\uff0b\uff0d\uff20"
    for _ in range(5000):
        text = "".join(generator.choices(signs + "';\t\n\" a1", k=generator.randrange(7)))
        cell = table.guarded(text)
        assert table.unguarded(cell) == text
        assert not any(part.lstrip(' "').startswith(tuple(signs)) for part in cell.split(";"))


def test_files_that_change_after_the_plan_are_not_recorded_with_its_base(site, ledger):
    version = f"{site.team}/v1"
    folder = site.add(version)
    site.run(site.source, *FILL)
    shutil.rmtree(folder)
    site.add(version, "/gone/other")
    assert "changed since" in site.run("--apply", status=1)[version]["note"]
    assert site.run("--apply", status=1)[version]["base"] == "/gone/other"
    assert not ledger._history(f"model/{site.team}")


def test_a_changed_version_is_recorded_under_a_new_name(site):
    folder = site.add(f"{site.team}/v1")
    site.run(site.source, "--apply", *FILL)
    (folder / "README.md").write_text("edited")
    site.run(site.source, status=1)
    site.edit(f"{site.team}/v1", version=f"{site.team}/v2")
    assert statuses(site.run("--apply", *FILL)) == ["recorded"]


def test_the_plan_shows_absent_files_copies_and_unknown_environments(site):
    shutil.copytree(site.add("planned/v1"), site.tree / "planned/v2")
    site.add("planned/v3")
    rows = site.run(site.source, "--owner=Author", "--risk-tier=low")
    assert rows["planned/v2"]["note"] == "it has the same files as planned/v1"
    site.edit("planned/v1", environment="Staging, prod")
    site.edit("planned/v3", source="tree/??")
    rows = site.run(status=1)
    assert statuses(rows) == ["new", "new", "failed"]
    assert "CSV UTF-8" in rows["planned/v3"]["note"]
    row = rows["planned/v1"]
    assert (row["environment"], row["note"]) == (
        "staging prod",
        "no environment prod is registered",
    )


@pytest.mark.parametrize("cell", ["", "no-prefix"])
def test_a_base_that_is_left_out_or_misspelt_is_not_proposed_again(site, cell):
    site.add(f"{site.team}/v1", f"acme/{site.team}")
    site.run(site.source, *FILL)
    site.edit(f"base/{site.team}", version=cell)
    rows = site.run()
    assert list(rows) == [cell, f"{site.team}/v1"]
    assert rows[f"{site.team}/v1"]["status"] == "incomplete"


@pytest.mark.parametrize(("tier", "status"), [("low", "recorded"), ("high", "failed")])
def test_another_import_may_record_the_same_things_first(site, cluster, monkeypatch, tier, status):
    site.add(f"{site.team}/v1")
    run_alone = Recorder.run

    def overtaken(self):
        key = f"--key={cluster.key('author')}"
        good("tally", "import", site.source, "--apply", key, *FILL, "other.csv")
        return run_alone(self)

    monkeypatch.setattr(Recorder, "run", overtaken)
    options = site.source, "--apply", "--owner=author", f"--risk-tier={tier}"
    assert statuses(site.run(*options, status=int(status == "failed"))) == [status]


def test_the_approval_of_a_namesake_does_not_count_for_unread_files(site):
    Path("list.csv").write_text("location,version,environment\nabsent,scorer/1,production\n")
    assert "not known" in site.run("--from=list.csv")["scorer/1"]["unapproved"]


def test_a_base_is_recorded_without_credentials_and_with_its_subfolder(site, ledger, monkeypatch):
    bases = {"s3://bucket/a?token=1": "s3://bucket/a", "hf://acme/all@1/b": "acme/all/b"}

    @contextlib.contextmanager
    def files(location, _registered=""):
        folder = Path(location)
        if location in bases:
            folder = Path(uuid.uuid4().hex)
            folder.mkdir()
            (folder / "weights").write_text(folder.name)
        yield Fetched(folder, public(location))

    monkeypatch.setattr(sources, "files", files)
    monkeypatch.setattr(sources, "demand_client", lambda _: None)
    for number, base in enumerate(bases):
        site.add(f"{site.team}/v{number}", base)
    rows = site.run(site.source, "--apply", *FILL)
    events = [ledger._history(one)[0] for one in rows if one.startswith("base/")]
    assert [event["base_model_registered"]["name"] for event in events] == list(bases.values())


def test_a_folder_or_a_workbook_is_not_a_plan(site, capsys):
    site.add("one")
    assert main(["tree"]) == 1
    assert "tally import --from=tree plan.csv" in capsys.readouterr().err
    assert main([site.source, "plan.xlsx"]) == 1
    assert not Path("plan.xlsx").exists()
    assert main([site.source, "absent/plan.csv"]) == 7
    assert "the folder of absent/plan.csv does not exist" in capsys.readouterr().err


def test_a_refused_model_adds_to_the_notes_of_each_row(site, monkeypatch):
    first, second = f"{site.team}/v1", f"{site.team}/v2"
    site.add(first), site.add(second)
    site.run(site.source, "--owner=nobody", "--risk-tier=low")
    site.edit(first, environment="prod")
    why = "the owner nobody is not a registered principal"
    rows = site.run("--apply", status=1)
    assert rows[first]["note"] == f"no environment prod is registered; {why}"
    assert rows[second]["note"] == why
    denied = tally_ledger.DryRun(False, (2200,), ("policy_rule",), False, "", None)
    monkeypatch.setattr(tally_ledger.Ledger, "_dry_run", lambda *_: denied)
    assert "an author's key" in site.run("--apply", status=1)[second]["note"]


def test_a_failed_row_is_the_next_step(site, cluster, capsys):
    (site.add(f"{site.team}/v1") / "adapter_model.safetensors").write_bytes(b"truncated")
    assert main([site.source, "--apply", f"--key={cluster.key('author')}", *FILL, "plan.csv"]) == 1
    assert "Next: repair each failed row" in capsys.readouterr().out


def test_a_missing_client_is_reported_before_anything_is_recorded(site, ledger, monkeypatch):
    monkeypatch.setitem(sys.modules, "huggingface_hub", None)
    site.add(f"{site.team}/v1")
    site.add(f"{site.team}/v2", f"acme/{site.team}")
    rows = site.run(site.source, "--apply", *FILL, status=1)
    assert "tally-ledger[huggingface]" in rows[f"base/{site.team}"]["note"]
    assert not ledger._history(f"model/{site.team}")


def test_a_list_fills_the_empty_cells_of_a_plan(site):
    site.add("listed")
    Path("list.csv").write_text("location\ntree/listed\n")
    site.run("--from=list.csv", "--risk-tier=high")
    Path("list.csv").write_text("location,owner,risk_tier\ntree/listed,author,low\n")
    row = site.run("--from=list.csv")["listed/1"]
    assert (row["owner"], row["risk_tier"]) == ("author", "high")


@pytest.mark.parametrize("cell", ["listed/7", "model/listed/version/7"])
def test_a_list_accepts_both_forms_of_a_version(site, cell):
    Path("list.csv").write_text(f"location,version\nabsent,{cell}\n")
    assert list(site.run("--from=list.csv")) == ["listed/7"]
