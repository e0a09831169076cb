"""The search of a folder tree: which rows it proposes, and that it accounts for every file.

real_models/fb83f7a.csv is the plan that release fb83f7a wrote and applied for models.tar.xz,
unpacked in TREE/released, with --from=TREE --owner=ada --risk-tier=low --base=base/llama.
"""

import csv
import json
import os
import random
import shutil
import uuid
from collections import Counter
from pathlib import Path

import pytest
from support import SOURCE, good, run

import tally_ledger
from tally_ledger._import import choice
from tally_ledger._import.plan import Row
from tally_ledger._import.tree import Search
from tally_ledger.errors import InvalidError
from tally_ledger.importer import main

REAL = Path(__file__).with_name("real_models")
FILL = ("--owner=author", "--risk-tier=low", "--base=base/tiny-llama")
TEXTS = {"modules.json": '[{"path": "0_Part"}]', "model_index.json": '{"unet": ["a", "b"]}'}


def put(top, names):
    for name in names.split():
        path = top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(TEXTS.get(path.name, json.dumps({"at": str(path)})))


def cells(plan):
    with plan.open(encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


class Site:
    """A tree whose models are in the folder `top`. Rows are keyed by their paths below it."""

    def __init__(self, folder, key, capsys):
        self.tree, self.plan = folder / "tree", folder / "plan.csv"
        self.top = self.tree / f"t{uuid.uuid4().hex[:6]}x"
        self.options, self.capsys = [*FILL, f"--key={key}", str(self.plan)], capsys

    def unpack(self, *names):
        self.top.mkdir(parents=True)
        members = [f"./{name}" for name in names]
        good(shutil.which("tar"), "-xf", REAL / "models.tar.xz", "-C", self.top, *members)

    def run(self, *options, search=True, status=0):
        self.capsys.readouterr()
        source = [f"--from={self.tree}"] if search else []
        code = main([*source, *self.options, *options, "--json"])
        said = self.capsys.readouterr()
        assert code == status, said
        answer = json.loads(said.out)
        self.rows = {os.path.relpath(row["source"], self.top): row for row in answer["rows"]}
        self.skipped = {
            os.path.relpath(path, self.top): group["reason"]
            for group in answer["skipped"]
            for path in group["paths"]
        }
        return {path: row["status"] for path, row in self.rows.items()}

    def printed(self):
        assert main([f"--from={self.tree}", *self.options]) == 0
        return self.capsys.readouterr().out

    def edit(self, path, **new):
        source = str(self.top / path)
        rows = [row | new if row["source"] == source else row for row in cells(self.plan)]
        with self.plan.open("w", encoding="utf-8", newline="") as file:
            writer = csv.DictWriter(file, list(rows[0]))
            writer.writeheader()
            writer.writerows(rows)

    def has_root_of(self, path):
        return self.rows[path]["manifest_root"] == tally_ledger.manifest_root(self.top / path)


@pytest.fixture
def site(cluster, tmp_path, capsys, monkeypatch, request):
    request.getfixturevalue("adapter")  # it registers the base
    monkeypatch.chdir(tmp_path)
    return Site(tmp_path, cluster.key("author"), capsys)


# ---- every file is accounted for ----

FILES = (
    "adapter_config.json config.json modules.json model_index.json MLmodel model.bin a.pkl b.pkl "
    "a.gguf b.gguf w-1-of-2.bin w-2-of-2.bin optimizer.pt model.rds notes.txt README.md .env "
    ".DS_Store .gitattributes model.tar.gz config.pbtxt"
)
FOLDERS = "a b 1 v1 v2 0_Part unet vae onnx checkpoint-5 .git .old __pycache__ models--a--b blobs"


def grow(folder, generator, depth):
    folder.mkdir(exist_ok=True)
    put(folder, " ".join(generator.sample(FILES.split(), generator.choice([0, 0, 1, 2, 4]))))
    if generator.random() < 0.1 and not (folder / "latest").is_symlink():
        (folder / "latest").symlink_to(generator.choice([".", "..", "v1", "absent"]))
    for name in generator.sample(FOLDERS.split(), generator.randint(depth // 2, depth)):
        grow(folder / name, generator, depth - 1)


def below(path):
    if path.is_symlink() or not path.is_dir():
        return [path]
    return [file for inner in path.iterdir() for file in below(inner)]


def registered(path, take):
    """Return the files of a row, as the manifest of its registration has them."""
    if path.is_file():
        return [path]
    with choice.taken(path, take) as folder:
        files = [file.relative_to(folder) for file in below(folder)]
    ignored = {".git", "__pycache__", ".DS_Store"}
    return [
        path / file
        for file in files
        if not ignored & set(file.parts) and file != Path(".gitattributes")
    ]


@pytest.mark.parametrize("seed", range(int(os.environ.get("TALLY_TREES", "40"))))
def test_every_file_is_in_one_row_or_one_skipped_group(tmp_path, seed):
    generator, top, rows = random.Random(seed), tmp_path / "tree", {}
    for _ in range(3):  # the tree grows, and a person edits the plan
        grow(top, generator, 3)
        search = Search(top, rows)
        assert {*search.kept, *search.split} == set(rows)
        assert not set(search.new) & set(search.kept)
        rows = search.kept | {path: Row("m/1", take=take) for path, take in search.new.items()}
        counts = Counter(file for path, row in rows.items() for file in registered(path, row.take))
        for group in search.skipped.values():
            files = [file for path in group.paths for file in below(Path(path))]
            assert group.files == len(files)
            assert group.bytes == sum(file.stat().st_size for file in files if file.is_file())
            counts.update(files)
        assert counts == Counter(below(top))
        for path in search.new:
            if rows[path].take == "?":
                rows[path].take = generator.choice(["?", "all", "top", "each"])


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ("m/modules.json m/0_Part/config.json m/0_Part/model.bin m/2_Dense/model.bin", "m"),
        ("m/config.json m/onnx/model.onnx", "m"),
        ("m/model.onnx m/model.onnx_data m/pytorch_model.bin m/scaler.pkl", "m"),
        ("m/a.Q4.gguf m/a.Q8.gguf", "m/a.Q4.gguf m/a.Q8.gguf"),
        ("m/a.gguf m/mmproj-a.gguf", "m"),
        ("m/checkpoint-1/model.bin m/final/model.bin", "m/checkpoint-1 m/final"),
        ("m/model_v1.pkl m/model_v2.pkl", "m?"),
        ("m/unet/model.bin m/text_encoder/model.bin", "m?"),
        ("m/notes.txt m/1/model.rds m/2/model.rds", "m/1? m/2?"),
        ("m/meta.json m/ner/model data/x.npy docs/README.md", "data? m?"),
        ("m/churn.pkl m/fraud.tar.gz", "m?"),
        ("m/churn.pkl m/fraud/output/model.tar.gz", "m?"),
        ("m/MLmodel m/model.pkl m/code/source.zip", "m"),
        ("m/config.pbtxt m/labels.txt m/1/model.onnx m/2/model.onnx", "m"),
        ("m/configs/h100.pbtxt m/labels.txt m/1/model.savedmodel/saved_model.pb", "m"),
        ("a/config.pbtxt a/1/model.py e/config.pbtxt e/1/.keep", "a? e?"),
        ("churn.pkl m/model.engine", "churn.pkl? m"),
        ("models--a/blobs/b.bin models--a/snapshots/1/model.bin", "models--a/snapshots/1"),
    ],
)
def test_rows_and_questions(tmp_path, files, expected):
    put(tmp_path, files)
    found = [
        str(path.relative_to(tmp_path)) + ("?" if choice.question(path, divisible=True) else "")
        for path in Search(tmp_path, {}).new
    ]
    assert found == expected.split()


def test_an_archive_beside_weights_is_noted_and_can_be_divided(tmp_path):
    put(tmp_path, "m/config.json m/model.bin m/model.tar.gz s/a.pkl s/b.zip s/c/model.tar.gz")
    assert "archives (model.tar.gz)" in choice.caution(tmp_path / "m", "")
    top = tmp_path / "s"
    assert set(Search(top, {top: Row("s/1", take="each")}).new) == set(below(top))


def test_what_cannot_be_read_is_listed_and_a_link_is_followed_once(tmp_path):
    top = tmp_path / "tree"
    put(tmp_path, f"disk/m/model.bin tree/{'d/' * 110}model.bin tree/\udcff/model.bin")
    for name, target in (("a", "../disk/m"), ("b", "../disk"), ("up", ".."), ("lost", "absent")):
        (top / name).symlink_to(target)
    os.mkfifo(top / "pipe.bin")
    search = Search(top, {})
    assert list(search.new) == [top / "a"]
    skipped = {Path(path).name for group in search.skipped.values() for path in group.paths}
    assert skipped == {"d", "\udcff", "m", "up", "lost", "pipe.bin"}


def test_skipped_files_are_printed_even_if_no_model_is_found(site, capsys):
    put(site.top, ".old/model.bin")
    assert main([f"--from={site.tree}", *site.options]) == 7
    size = (site.top / ".old/model.bin").stat().st_size
    assert f"(1 file, {size} bytes)\n    {site.top}/.old" in capsys.readouterr().err


# ---- what the libraries write ----


def test_a_row_is_what_the_library_loads(site):
    site.unpack()
    plain = "adapter embedder lightgbm/1 pipeline router sharded xgboost/1 xgboost/2"
    whole = [*plain.split(), "sketch", "trained"]
    asking = {"languages": "undecided", "styles": "undecided"}
    assert site.run() == dict.fromkeys(whole, "new") | asking
    assert not any(site.rows[path]["note"] for path in plain.split())
    assert "checkpoint-500" in site.rows["sketch"]["note"]
    assert "ink.safetensors, oil.safetensors" in site.rows["styles"]["note"]
    assert site.run("--apply", search=False) == dict.fromkeys(whole, "recorded") | asking
    assert all(map(site.has_root_of, whole))


def test_an_import_names_authors(site):
    site.unpack("adapter")
    assert site.run("--apply", "--authors=deployer") == {"adapter": "recorded"}
    shown = good("tally", "show", site.rows["adapter"]["version"], "--json").out
    assert "principal/deployer" in shown


def test_a_person_divides_folders(site):
    site.unpack("languages", "styles", "trained")
    site.run()
    site.edit("languages", take="each")
    site.edit("styles", take="Each", risk_tier="high")
    site.edit("trained", take="top")
    assert list(site.run("--apply", search=False).values()) == ["undecided"] * 2 + ["recorded"]
    files = ["styles/ink.safetensors", "styles/oil.safetensors"]
    expected = dict.fromkeys(["languages", "languages/german", "trained", *files], "recorded")
    assert site.run("--apply") == site.run() == expected
    assert site.rows[files[0]]["risk_tier"] == "high"
    assert list(site.skipped) == ["trained/checkpoint-2"]
    shutil.rmtree(site.top / "trained/checkpoint-2")
    shutil.rmtree(site.top / "languages/german")
    assert all(map(site.has_root_of, ["languages", "trained", *files]))


def test_unknown_files_are_recorded_only_after_an_answer(site):
    put(site.top, "r/model.rds data/a.csv cut/model.rds cut/x.incomplete")
    assert set(site.run("--apply", "--owner=").values()) == {"undecided"}
    site.edit("r", take="yes")
    assert site.run()["r"] == "incomplete"
    site.edit("r", take="all")
    site.edit("cut", take="all")
    site.edit("data", version="")
    assert site.run("--apply", status=1) == {"r": "recorded", "data": "left out", "cut": "failed"}
    put(site.top, "data/later/model.bin")
    assert site.run(status=1)["data/later"] == "new"


def test_an_archive_is_judged_by_its_unpacked_files(site):
    site.unpack("adapter")
    put(site.top, "job/README.md data/a.csv")
    root = tally_ledger.manifest_root(site.top / "adapter")
    for name, form in (("adapter", "zip"), ("data", "gztar")):
        shutil.make_archive(site.top / "job" / name, form, site.top / name)
        shutil.rmtree(site.top / name)
    assert site.run("--apply") == {"job/adapter.zip": "recorded", "job/data.tar.gz": "undecided"}
    assert site.rows["job/adapter.zip"]["manifest_root"] == root


@pytest.mark.parametrize("take", ["top", "each"])
def test_a_recorded_row_is_not_divided(site, take):
    put(site.top, "m/model.bin m/checkpoint-1/model.bin")
    site.run("--apply")
    site.edit("m", take=take)
    assert site.run() == {"m": "recorded"}
    assert site.has_root_of("m")
    assert "is ignored" in site.rows["m"]["note"]
    assert not site.skipped


@pytest.mark.parametrize("take", ["all", ""])
def test_a_widened_row_names_the_column_take(site, take):
    put(site.top, "m/model.bin m/checkpoint-1/model.bin")
    site.run()
    site.edit("m", take="top")
    site.run("--apply")
    site.edit("m", take=take)
    assert site.run(status=1) == {"m": "changed"}
    assert "enter top in the column take" in site.rows["m"]["note"]
    site.edit("m", take="top")
    assert site.run() == {"m": "recorded"}


def test_a_refused_folder_gets_the_remedy_that_helps(tmp_path):
    top = tmp_path / ("long" * 60)  # so that the library's message ends before its remedy
    put(top, "text/notes.txt")
    with pytest.raises(InvalidError, match="enter all in the column take"):
        choice.register_options(top / "text", "base/tiny-llama", "")
    assert choice.register_options(top / "text", "base/tiny-llama", "all")["any_files"]
    good(Path(SOURCE, "cluster/sample-adapter"), top / "adapter")
    with pytest.raises(InvalidError, match=r"the base none is for whole models.*enter the base$"):
        choice.register_options(top / "adapter", "none", "")
    put(top, "adapter/adapter_model.safetensors.incomplete")
    with pytest.raises(InvalidError) as incomplete:
        choice.register_options(top / "adapter", "base/tiny-llama", "")
    assert "column take" not in str(incomplete.value)


def test_what_is_added_to_a_left_out_row_is_proposed_or_printed(site):
    put(site.top, "misc/x.dat flat/x.dat packed/x.dat m/v1/model.bin c/config.json c/model.bin")
    for path in site.run():
        site.edit(path, version="")
    put(site.top, "misc/new/model.bin flat/model.bin packed/a/b.zip m/v2/model.bin c/de/model.bin")
    out = site.printed()
    for text in f"{site.top}/m/v2", "it holds a model", "models (b.zip)", "models (de)":
        assert text in out
    statuses = site.run()
    assert (statuses["misc/new"], statuses["m/v2"]) == ("new", "left out")


def test_unrecognised_files_in_a_left_out_folder_are_listed(site):
    put(site.top, "misc/x.dat")
    site.run()
    site.edit("misc", version="")
    put(site.top, "misc/new.rds misc/later/model.rds")
    assert site.run() == {"misc": "left out"}
    assert set(site.skipped) == {"misc/x.dat", "misc/new.rds", "misc/later"}
    assert "leaves out" in site.skipped["misc/new.rds"]


TRITON = "m/config.pbtxt m/labels.txt m/1/model.bin m/2/model.bin"


def test_a_triton_model_includes_its_configuration_and_labels(site):
    put(site.top, TRITON)
    assert site.run("--apply") == {"m": "recorded"}
    assert site.has_root_of("m")
    assert not site.skipped
    (site.top / "m/labels.txt").write_text("dog\ncat\n")
    assert site.run(status=1) == {"m": "changed"}


def test_a_triton_version_alone_keeps_its_root_and_gets_a_warning(site):
    put(site.top, "m/1/model.bin m/2/model.bin")
    site.run()
    site.edit("m/2", version="")
    site.run("--apply")
    put(site.top, "m/config.pbtxt m/labels.txt m/3/model.bin")
    site.edit("m/2", version="triton-alone/2")
    assert site.run("--apply") == {"m/1": "recorded", "m/2": "undecided"}
    assert site.has_root_of("m/1")
    assert all("Triton" in row["note"] for row in site.rows.values())
    assert "whole folder" in site.skipped["m/3"]
    assert "Recorded without Triton's configuration" in site.printed()
    site.edit("m/2", source=str(site.top / "m"))
    assert site.run("--apply") == {"m/1": "recorded", "m": "recorded"}


def test_dividing_a_row_keeps_or_reports_its_edits(site):
    put(site.top, "m/config.json m/model.bin m/de/model.bin s/a.pkl s/b.pkl")
    for path in site.run():
        site.edit(path, take="each", version=f"our-{path}/7", environment="staging")
    assert set(site.run()) == {"m", "m/de", "s/a.pkl", "s/b.pkl"}
    assert {row["environment"] for row in site.rows.values()} == {"staging"}
    assert site.rows["m"]["version"] == "our-m/7"
    assert "our-s/7 is ignored" in site.rows["s/a.pkl"]["note"]


def test_the_report_explains_its_names_and_counts(site):
    put(site.top, "要約/model.bin m/model/model.bin")
    (site.top / ".x").write_text("x")
    site.run()
    site.edit("要約", environment="staging")
    put(site.top, "m/v2/model.bin")
    before, _, live = site.printed().partition("Live in the source without an approval")
    assert "(1 file, 1 byte)" in before
    assert f"already has a model {site.top.name}-m;" in before
    assert "要約" in live


def test_overlapping_rows_are_noted(site):
    put(site.top, "m/1/model.bin m/2/model.bin")
    site.run()
    site.edit("m/2", source=str(site.top / "m"))
    site.run()
    assert all("shares files with" in row["note"] for row in site.rows.values())


# ---- the plan and `tally register` agree ----


def test_the_plan_accepts_what_register_accepts(site, cluster):
    put(site.top, "cbm/m.cbm pmml/m.pmml skops/m.skops engine/m.engine h5/m.h5 npz/m.npz")
    put(site.top, "cut/m.safetensors shard/m-1-of-2.bin bare/adapter_config.json")
    (site.top / "h5/m.h5").write_bytes(bytes(5 << 20))  # the check does not hash so large a file
    planned = site.run(status=1)
    assert {path for path in planned if planned[path] != "new"} == {"cut", "shard", "bare"}
    register = "register", "scorer/trial", "--base=tiny-llama", f"--key={cluster.key('author')}"
    for path, status in planned.items():
        accepted = run("tally", *register, "--dry-run", site.top / path).status == 0
        assert accepted == (status == "new"), path
    applied = site.run("--apply", status=1)
    assert all((applied[path] == "recorded") == (planned[path] == "new") for path in planned)


def test_the_plan_checks_the_kind_and_the_base(site):
    site.unpack("adapter")
    put(site.top, "small/model.bin small/quantize_config.json tuned/model.bin .b/m-1-of-2.bin")
    planned = site.run("--base=none", status=1)
    assert planned == {"adapter": "failed", "small": "new", "tuned": "new"}
    site.edit("tuned", base=str(site.top / ".b"))
    assert site.run(status=1) == planned | {".b": "failed", "tuned": "failed"}
    assert site.run("--apply", status=1)["small"] == "recorded"


# ---- an earlier release ----


def test_the_rows_of_a_released_plan_keep_their_names_files_and_roots(site, ledger):
    site.top = site.tree / "released"
    site.unpack()
    plan = (REAL / "fb83f7a.csv").read_bytes().replace(b"TREE", bytes(site.tree))
    site.plan.write_bytes(plan.replace(b'"ada"', b'"author"').replace(b"/llama", b"/tiny-llama"))
    old = [row for row in cells(site.plan) if row["status"] == "recorded"]
    for row in old:
        model, version = row["version"].split("/")
        ledger.command("model create", model=model, owner="author", risk_tier="low")
        ledger.register(row["source"], model=model, version=version, base=row["base"])
    statuses = site.run("--apply")
    for row in old:
        path = os.path.relpath(row["source"], site.top)
        assert statuses.pop(path) == "recorded"
        assert all(site.rows[path][key] == row[key] for key in ("version", "name", "manifest_root"))
    assert statuses == {
        "lightgbm/1": "recorded",
        "xgboost/1": "recorded",
        "xgboost/2": "recorded",
        "sketch/pytorch_lora_weights.safetensors": "undecided",
    }
    assert "whose parts have rows" in site.skipped["router/modules.json"]
