#!/usr/bin/env python3
"""Goal: `tally exec --store` serves the stores of Ollama 0.24 and 0.40, also while models change under their names.

Method: runner/ollama_stand_in.py takes the steps of Ollama 0.40, and reports which files it has loaded for a name.
"""

import contextlib
import hashlib
import http.client
import json
import os
import shutil
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import ollama_stand_in as ollama
from runner.release import ledger, promote, record, revoke
from runner.store_gate import gate, logs
from runner.tile_server import free_address
from support import Cluster, check, good, run, until

Layers = list[tuple[str, bytes]]
LIVE = "--environment=live"
STORE = Path("store")
ADDRESS = free_address()


def weights(seed: str) -> Layers:
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + struct.pack("<Q1sIQIQ", 1, b"w", 1, 8, 0, 0)
    return [("model", head.ljust(64, b"\0") + hashlib.shake_128(seed.encode()).digest(32))]


def create(name: str, layers: Layers) -> None:
    """Create or replace a model, and delete the blobs that no name needs any more, as Ollama does."""
    ollama.put_name(STORE, name, ollama.put_layers(STORE, layers))
    manifests = [path.resolve() for path in ollama.names(STORE).values()]
    needed = "".join(path.name + path.read_text() for path in manifests)
    for blob in (STORE / "blobs").iterdir():
        if blob.name.removeprefix("sha256-") not in needed:
            blob.unlink()


def approve(name: str, version: str, how: str = "--base=tiny") -> None:
    record("author", f"register assistant/{version} {how} ollama:{name}")
    promote(version)


def get(name: str) -> tuple[int, list[str]]:
    with contextlib.closing(http.client.HTTPConnection(ADDRESS, timeout=60)) as connection:
        try:
            connection.request("GET", f"/{name}")
            response = connection.getresponse()
            return response.status, json.loads(response.read())
        except ConnectionError:
            return 0, []


def digests(layers: Layers) -> list[str]:
    return [hashlib.sha256(data).hexdigest() for _, data in layers]


def has(**models: Layers) -> None:
    """Require that exactly these models are served now, with exactly these files."""
    check(get("") == (200, sorted(models)), f"Ollama lists {get('')}, and not {sorted(models)}")
    for name, layers in models.items():
        check(get(name) == (200, digests(layers)), f"{name} has other files: {get(name)}")


def gets(name: str, layers: Layers | None) -> None:
    """Wait until a name has these files, or is gone."""
    if layers is None:
        until(lambda: name not in get("")[1], f"{name} disappears")
    else:
        until(lambda: get(name) == (200, digests(layers)), f"{name} has the expected files")


@contextlib.contextmanager
def serving(options: str = "") -> Iterator[subprocess.Popen[bytes]]:
    with gate(f"{LIVE} --store={STORE} {options}", "ollama", Path(ollama.__file__).read_text()) as process:
        until(lambda: get("")[0] != 0, "Ollama starts")
        yield process


def start_afresh() -> None:
    for folder in (STORE, Path("copy")):
        shutil.rmtree(folder, ignore_errors=True)


def every_layout_is_served() -> None:
    create("new", weights("new"))
    ollama.put_old_name(STORE, "old", ollama.put_layers(STORE, weights("old")))
    ollama.pull_list(STORE, "pulled", ollama.put_layers(STORE, weights("pulled")))
    for name in ("new", "old", "pulled"):
        approve(name, name)
        good("tally", "check", LIVE, f"ollama:{name}")
    with serving():
        has(new=weights("new"), old=weights("old"), pulled=weights("pulled"))
        check("warning" not in Path("log").read_text(), "the gate warns about a store that it understands")
        ollama.put_name(STORE, "split", ollama.put_layers(STORE, weights("first") + weights("second")))
        approve("split", "split")
        logs("split:latest: added")
        logs("split:latest: warning: its weights are split")
        check(get("split")[0] == 500 and ".ollama-split" in get("split")[1][0], f"{get('split')}")
    shutil.rmtree(STORE / "manifests-v2")  # as after a downgrade
    good("tally", "check", LIVE, "ollama:pulled")


def unknown_formats_are_reported() -> None:
    manifest = ollama.put_layers(STORE, weights("new"))
    with serving():
        logs("has blobs, but no names")
        Path(STORE, "manifests-v3").mkdir()
        logs("does not understand " + str(Path(STORE, "manifests-v3").resolve()))
        Path(STORE, "manifests-v3").rmdir()
        Path(STORE, ollama.NEW, "deeper/latest/llamacpp").mkdir(parents=True)
        logs("deeper:latest: left out")
        Path(STORE, "manifests-v2/index.db").touch()
        logs("does not understand " + str(Path(STORE, "manifests-v2/index.db").resolve()))
        ollama.put_name(STORE, "future", {"schemaVersion": 3, "mediaType": "application/x-future", "parts": []})
        logs("does not understand the format of its manifest")
        # Ollama would follow this list in the copy, to other layers than those that were checked.
        inner = ollama.put_blob(STORE, ollama.LIST, json.dumps(manifest | {"mediaType": ollama.LIST}).encode())
        ollama.put_name(STORE, "nested", {"mediaType": ollama.LIST, "manifests": [inner]})
        logs("nested:latest: left out")
        has()
    check("does not understand" in run("tally", "check", LIVE, "ollama:future").text, "the check gives no cause")


def the_earlier_version_outlasts_restarts() -> None:
    create("chat", weights("1"))
    approve("chat", "1")
    with serving() as process:
        create("chat", weights("2"))
        logs("chat:latest: not replaced")
        has(chat=weights("1"))
        process.terminate()
        process.wait(60)
    for waiting in ("2", "3"):  # the second arrives while no gate runs, after a crash
        create("chat", weights(waiting))
        with serving("--strict"):
            has(chat=weights("1"))
            logs("chat:latest: added: model/assistant/version/1")
            logs("chat:latest: not replaced")
            logs("with 1 of 1 models")
    with serving():
        approve("chat", "3")
        gets("chat", weights("3"))
        until(lambda: not list(Path("copy").rglob(f"*{digests(weights('1'))[0]}")), "the earlier files are deleted")
    create("chat", weights("4"))
    with serving():
        has(chat=weights("3"))
        create("chat", weights("3"))  # a rollback
        logs("chat:latest: replaced")
        has(chat=weights("3"))


def the_earlier_version_ends() -> None:
    """Each name loses its earlier version in another way, while a gate runs or between two gates."""
    names = ("revoked", "revoked_later", "removed", "removed_later", "altered", "redirected")
    for name in names:
        create(name, weights(name))
        approve(name, name)
    with serving():
        for name in names:
            create(name, weights(f"{name} 2"))
        logs("not replaced", len(names))
        revoke("revoked")
        shutil.rmtree(STORE / ollama.NEW / "removed")
        gets("revoked", None)
        gets("removed", None)
        create("removed", weights("removed 2"))
        logs("removed:latest: left out")
    revoke("revoked_later")
    shutil.rmtree(STORE / ollama.NEW / "removed_later")
    blob = Path("copy/blobs", "sha256-" + digests(weights("altered"))[0])
    blob.chmod(0o644)
    blob.write_bytes(weights("altered 2")[0][1])
    blob.chmod(0o444)
    saved = Path("copy/.tally/served", "sha256-" + hashlib.sha256(b"redirected:latest").hexdigest())
    saved.chmod(0o644)
    saved.write_text(json.dumps({"manifest": ollama.names(STORE)["redirected"].read_text()}))
    with serving():
        has()
        logs("altered:latest: warning: its earlier version is lost")
        until(lambda: not list(Path("copy/blobs").iterdir()), "the blobs are deleted")
    create("removed_later", weights("removed_later 2"))
    with serving():
        has()


def the_earlier_version_outlasts_a_passing_no() -> None:
    """The copy has the only files of it, so neither a quarantine nor a mistaken start may delete them."""
    create("held", weights("held"))
    approve("held", "held")
    with serving():
        create("held", weights("held 2"))
        logs("held:latest: not replaced")
        record("approver", "quarantine assistant/held --cause=safety")
        gets("held", None)
        record("approver", "release assistant/held --report=ollama --with=keys/peer")
        gets("held", weights("held"))
        record("approver", "quarantine assistant/held --cause=safety")
    with serving():
        has()
    record("approver", "release assistant/held --report=ollama --with=keys/peer")
    with serving():
        has(held=weights("held"))
        record("approver", "quarantine assistant/held --cause=safety")
        gets("held", None)
        revoke("held")
        until(lambda: not list(Path("copy/blobs").iterdir()), "the blobs are deleted")


def prompts_that_were_first_tolerated() -> None:
    """A rollout begins with `report`, so a model is copied before the ledger knows it."""
    terse = [*weights("early"), ("system", b"Be terse.")]
    create("early", weights("early"))
    create("terse", terse)
    with serving("--enforcement=report"):
        record("author", "base register --base=early ollama:early")
        approve("terse", "terse", "--prompts-for=base/early")
        logs("terse:latest: kept: model/assistant/version/terse")
    create("early", weights("early 2"))
    create("terse", [*weights("early 2"), terse[-1]])
    with serving():
        has(terse=terse)


def prompts_outlast_their_base() -> None:
    base = [*weights("base"), ("template", b"{{ .Prompt }}")]
    polite, brief = [*base, ("system", b"Be polite.")], [*base, ("system", b"Be brief.")]
    create("smol", base)
    record("author", "base register --base=smol ollama:smol")
    for name, layers in {"polite": polite, "brief": brief}.items():
        create(name, layers)
        approve(name, name, "--prompts-for=base/smol")
    with serving():
        has(polite=polite, brief=brief)
    create("smol", weights("base 2"))
    create("polite", [*weights("base 2"), polite[-1]])
    with serving("--strict"):
        has(polite=polite, brief=brief)
    with serving():
        has(polite=polite, brief=brief)
        record("author", "base status --base=smol --status=revoked --with=keys/approver")
        gets("polite", None)
        gets("brief", None)


def the_earlier_version_returns(cluster: Cluster) -> None:
    create("chat", weights("5"))
    approve("chat", "5")
    Path("mode").write_text("enforce\n")
    with serving("--max-age=3s --timeout=2 --enforcement-file=mode"):
        create("chat", weights("6"))
        logs("chat:latest: not replaced")
        Path("mode").write_text("report\n")
        gets("chat", weights("6"))
        Path("mode").write_text("enforce\n")
        gets("chat", weights("5"))
        cluster.local("kill", "--node=n1")
        gets("chat", None)
        cluster.local("restart", "--node=n1")
        gets("chat", weights("5"))
    with serving("--cache=cache --max-age=1h"):
        has(chat=weights("5"))
    cluster.local("kill", "--node=n1")
    with serving("--cache=cache --max-age=1h --timeout=1"):
        has(chat=weights("5"))


with ledger(1) as nodes:
    os.environ.update(OLLAMA_MODELS=str(STORE), OLLAMA_HOST=ADDRESS)
    for scenario in (
        every_layout_is_served,
        unknown_formats_are_reported,
        the_earlier_version_outlasts_restarts,
        the_earlier_version_ends,
        the_earlier_version_outlasts_a_passing_no,
        prompts_that_were_first_tolerated,
        prompts_outlast_their_base,
    ):
        scenario()
        start_afresh()
    the_earlier_version_returns(nodes)
