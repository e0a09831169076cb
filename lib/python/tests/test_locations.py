"""Locations, without their clients. The tests in real_locations use real ones."""

import asyncio
import gzip
import hashlib
import io
import itertools
import json
import sys
import tarfile
import uuid

import pytest
from support import good

from tally_ledger import _locations, _locations_oci, aio, errors, manifest_root
from tally_ledger._import.bases import hub_name
from tally_ledger._locations import fetched, public

FILES = {"config.json": b"{}", "empty": b"", "onnx/model bytes.bin": b"weights"}
FILE, PACKED = "application/vnd.oci.image.layer.v1.tar", "application/vnd.cncf.model.weight.v1"
TITLE, UNPACK = _locations_oci.TITLE, _locations_oci.UNPACK
ARTIFACT = "oci://registry.test/models/scorer"


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def tar(files, prefix=""):
    """A value is a file's content, or the type and the target of a link."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, value in files.items():
            member, data = tarfile.TarInfo(prefix + name), b""
            if isinstance(value, bytes):
                member.size, data = len(value), value
            else:
                member.type, member.linkname = value
            archive.addfile(member, io.BytesIO(data))
    return out.getvalue()


def plain(files, prefix=""):
    return [(FILE, {TITLE: prefix + name}, data) for name, data in files.items()]


def directory(files, name="out"):
    return [(FILE + "+gzip", {TITLE: name, UNPACK: "true"}, gzip.compress(tar(files, name + "/")))]


@pytest.fixture(autouse=True)
def scratch(tmp_path, monkeypatch):
    """No download may remain, and nothing may be written beside it."""
    (folder := tmp_path / "scratch").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(folder))
    yield folder
    assert not list(folder.iterdir())


@pytest.fixture
def push(monkeypatch):
    """Replace the registry with a dictionary, which the function fills and returns."""
    stored = {}

    def pull(location, download):
        reference = location.removeprefix(ARTIFACT)[1:]
        found = _locations_oci.unpack(lambda what: io.BytesIO(stored[what]), reference, download)
        return f"{ARTIFACT}@{found}"

    def store(layers):
        described = [
            {"mediaType": kind, "annotations": notes, "digest": digest(data), "size": len(data)}
            for kind, notes, data in layers
        ]
        stored.update({f"blobs/{digest(data)}": data for _, _, data in layers})
        manifest = stored["manifests/1"] = json.dumps({"layers": described}).encode()
        stored[f"manifests/{digest(manifest)}"] = manifest
        return stored

    monkeypatch.setattr(_locations, "pull", pull)
    return store


def contents(folder):
    return {str(p.relative_to(folder)): p.read_bytes() for p in folder.rglob("*") if p.is_file()}


@pytest.mark.parametrize(
    "layers",
    [
        plain(FILES),
        plain(FILES, "./work/out/"),
        directory(FILES),
        directory(FILES, "."),
        [(PACKED + ".raw", {"org.cncf.model.filepath": n}, d) for n, d in FILES.items()],
        [(PACKED + ".tar", {TITLE: n}, tar({n: d})) for n, d in FILES.items()],
        [("application/vnd.kitops.modelkit.model.v1.tar", None, tar(FILES, "model/"))],
    ],
)
def test_every_packaging_gives_the_same_files(push, layers):
    stored, reports = push(layers), []
    with fetched(ARTIFACT + ":1", lambda *report: reports.append(report)) as files:
        assert contents(files.folder) == FILES
        assert files.origin == f"{ARTIFACT}@{digest(stored['manifests/1'])}"
    assert reports == sorted(reports)
    assert reports[-1] == (sum(len(data) for _, _, data in layers),) * 2


@pytest.mark.parametrize("files", [{"only/file": b"1"}, {"model.tar": tar(FILES)}])
def test_a_pushed_directory_keeps_its_only_entry(push, files):
    push(directory(files))
    with fetched(ARTIFACT + ":1") as found:
        assert contents(found.folder) == files


def test_a_link_counts_as_its_file(push):
    links = {"a/soft": (tarfile.SYMTYPE, "../hard"), "hard": (tarfile.LNKTYPE, "out/file")}
    push(directory({"file": b"1", **links}))
    with fetched(ARTIFACT + ":1") as files:
        assert contents(files.folder) == dict.fromkeys(["file", *links], b"1")


@pytest.mark.parametrize(
    ("layers", "says"),
    [
        *((plain({name: b"1"}), "plain relative") for name in ("../../x", "a//b", "a\\b", "a\0")),
        (directory({"../../../x": b"1"}), "plain relative"),
        (plain({"a": b"1"}) + plain({"a": b"2"}), "conflicts"),
        (plain({"a": b"1", "a/b": b"2"}), "conflicts"),
        (plain({"a/b": b"1", "a": b"2"}), "conflicts"),
        (directory({"a": (tarfile.SYMTYPE, "../../blobs/1")}), "not a file of the artifact"),
        (directory({"a": (tarfile.SYMTYPE, "a")}), "not a file of the artifact"),
        (directory({"d/f": b"", "a": (tarfile.SYMTYPE, "d")}), "not a file of the artifact"),
        (directory({"a": (tarfile.FIFOTYPE, "")}), "not a regular file"),
        ([(FILE + "+gzip", None, gzip.compress(tar(FILES)))], "container image"),
        ([("text/plain", None, b"1")], "no file name"),
        ([], "no files"),
    ],
)
def test_what_is_not_a_folder_of_files_is_refused(push, layers, says):
    push(layers)
    with pytest.raises(errors.TallyError, match=f"{ARTIFACT}.*{says}"), fetched(ARTIFACT + ":1"):
        pass


def test_an_absolute_name_is_refused(push, scratch):
    push(plain({str(scratch / "x"): b"1"}))
    with pytest.raises(errors.MalformedError, match="plain relative"), fetched(ARTIFACT + ":1"):
        pass


@pytest.mark.parametrize("kind", ["blobs", "manifests"])
@pytest.mark.parametrize("layers", [plain({"a": b"1"}), [(PACKED + ".tar", None, tar(FILES))]])
def test_a_pinned_artifact_cannot_be_replaced(push, layers, kind):
    stored = push(layers)
    pinned = f"{ARTIFACT}@{digest(stored['manifests/1'])}"
    stored.update({name: data[:-1] + b"!" for name, data in stored.items() if kind in name})
    with pytest.raises(errors.MismatchError), fetched(pinned):
        pass


def test_the_markers_of_directories_are_not_files():
    sizes = {"b/v": 0, "b/v/": 0, "b/v/d": 0, "b/v/e/": 0, "b/v/f_$folder$": 0}
    sizes |= {"b/v/d/file": 1, "b/v/empty": 0}

    class Store:
        def invalidate_cache(self):
            pass

        def info(self, _):
            return {"type": "file", "size": 0}

        def find(self, _, **__):
            return {name: {"name": name, "size": size} for name, size in sizes.items()}

    assert list(_locations._objects(Store(), "b/v")) == ["d/file", "empty"]


@pytest.mark.parametrize(
    ("location", "shown"),
    [
        ("s3://KEY:se/c?r@et@bucket/a", "s3://bucket/a"),
        ("s3://KEY:12/34@bucket/a", "s3://bucket/a"),
        ("https://token@host.test/m.gguf?signature=a@b", "https://host.test/m.gguf"),
        ("zip://m::sftp://me:secret@host.test:22/a.zip", "zip://m::sftp://host.test:22/a.zip"),
        ("oci://me:secret@host.test:5000/a@sha256:1", "oci://host.test:5000/a@sha256:1"),
        ("oci://host.test:5000/a@sha256:1", None),
        ("hf://gpt2@main", None),
        ("abfss://container@account.test/a", None),
        ("s3://bucket/a:b@c", None),
        ("/models/what?/a:b@c", None),
    ],
)
def test_credentials_are_removed(location, shown):
    assert public(location) == (shown or location)


@pytest.mark.parametrize("scheme", ["s3", "https", "oci"])
def test_no_part_of_a_query_remains(scheme):
    users = "", "token@", "me:secret@", "me:se/c?r@et@"
    places = "host.test", "host.test:9000", "host.test/a", "host.test:9000/a"
    for user, place in itertools.product(users, places):
        for query in map("".join, itertools.product("@:/?q", repeat=4)):
            assert public(f"{scheme}://{user}{place}?{query}") == f"{scheme}://{place}"


@pytest.mark.parametrize(
    ("location", "module", "extra"),
    [
        ("s3://bucket/a", "fsspec", "s3"),
        ("gs://bucket/a", "fsspec", "fsspec"),
        ("hf://acme/a@main", "huggingface_hub", "huggingface"),
        (ARTIFACT, "oras.auth", "oci"),
    ],
)
def test_a_missing_client_names_its_extra(monkeypatch, location, module, extra):
    monkeypatch.setitem(sys.modules, module, None)
    with pytest.raises(errors.InvalidError, match=rf"tally-ledger\[{extra}\]"), fetched(location):
        pass


@pytest.mark.parametrize("prefix", ["", "models/"])
@pytest.mark.parametrize("name", ["gpt2", "acme/a", "acme/models", "models-inc/a"])
def test_a_hub_location_may_name_its_type(prefix, name):
    source = f"hf://{prefix}{name}@12ab"
    with _locations.localised("base register", None, {"source": source}) as (_, options):
        assert (options["name"], options["revision"]) == hub_name(source) == (name, "12ab")


@pytest.mark.parametrize("kind", ["spaces", "buckets"])
def test_another_type_is_not_taken_for_an_organisation(kind):
    with pytest.raises(errors.InvalidError, match="of a model"), fetched(f"hf://{kind}/acme/a"):
        pass


@pytest.mark.parametrize(
    ("host", "saved"),
    [
        ("docker.io", "https://index.docker.io/v1/"),
        ("docker.io", "docker.io"),
        ("registry-1.docker.io", "https://index.docker.io/v1/"),
        ("registry.test", "https://registry.test"),
    ],
)
def test_a_saved_login_is_found_only_for_its_registry(host, saved):
    for section in ("auths", "credHelpers"):
        config = {"auths": {}, "credHelpers": {}, section: {f"{saved}access-token": "", saved: ""}}
        assert _locations_oci.login_name(host, config) == saved
        for other in (f"{host}.test", f"{host}:5000", f"not-{host}"):
            assert _locations_oci.login_name(other, config) == other


def test_a_path_is_used_in_place(tmp_path):
    (folder := tmp_path / "a b").mkdir()
    for location in str(folder), folder.as_uri():
        with fetched(location) as files:
            assert (files.folder, files.origin) == (folder, str(folder))
    with pytest.raises(errors.NotFoundError), fetched(str(folder / "absent")):
        pass


def source_of(event):
    if "base_model_registered" in event:
        return event["base_model_registered"]["source"]
    media_type = event["artifacts"][0].get("media_type", "")
    return media_type.removeprefix('message/external-body; access-type=URL; URL="')[:-1]


def test_registrations_record_their_source(ledger, adapter, push):
    def recorded(subject):
        return next(ledger.follow(subject=subject, wait=False))["event"]["event"]

    stored = push(
        directory(contents(adapter.folder) | {"README.md": b"A card.", ".DS_Store": b"1"})
    )
    origin, name = f"{ARTIFACT}@{digest(stored['manifests/1'])}", uuid.uuid4().hex[:8]
    ledger.command("model create", model=name, owner="author", risk_tier="low")
    options = {"model": name, "base": "base/tiny-llama", "once": True}
    first = ledger.register(ARTIFACT + ":1", version="1", **options)
    event = recorded(f"model/{name}/version/1")
    assert source_of(event) == origin
    assert f"  from     {origin}," in good("tally", "show", event["subject"]).out
    card = next(one["hash"] for one in event["commitments"] if one["kind"] == "model_card")
    assert ledger.document(card) == b"A card."
    with fetched(origin) as files:
        assert event["artifacts"][0]["manifest_root"] == manifest_root(files.folder)
        assert ledger.register(files.folder, version="1", **options).index == first.index
        ledger.register(files.folder, version="2", source='sftp://me:pw@h.test/"a"', **options)
    assert source_of(recorded(f"model/{name}/version/2")) == "sftp://h.test/%22a%22"
    assert source_of(recorded("model/scorer/version/1")) == ""

    async def register_base():
        await aio.Ledger(ledger).command("base register", origin, base=name)

    asyncio.run(register_base())
    assert source_of(recorded(f"base/{name}")) == origin
    draft = ledger.draft("base register", adapter.folder, base="b", source="hf://acme/b@12ab")
    assert draft["base_model_registered"] == {
        "name": "acme/b",
        "source": "hf://acme/b@12ab",
        "revision": "12ab",
    }
