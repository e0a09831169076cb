#!/usr/bin/env python3
"""Goal: the checked copy of `tally exec --store` has exactly the models that may run, whatever happens around it.

Method: a server that lists the copy stands in for a real one. tests/peers has the tests with Ollama and llama-server.
"""

import contextlib
import hashlib
import http.client
import json
import random
import shutil
import signal
import struct
import sys
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger, record, revoke
from runner.store_gate import bytes_read, gate, logs, serves, serving, starts
from support import Cluster, check, good, run, until

LIVE = "--environment=live"
STORE = f"{LIVE} --store=store"
CACHE = "--cache=cache --timeout=2"
LARGE = 4 << 20
LIBRARY = "manifests/registry.ollama.ai/library"


def make(name: str) -> None:
    """Write a model beside the store, and copy it there."""
    Path(name, "empty").mkdir(parents=True)
    Path(name, "model.gguf").write_bytes(gguf(name))
    Path(name, "shared.txt").write_text("x" * (LARGE if name in ("a", "b") else 1))
    shutil.copytree(name, f"store/{name}")


def gguf(name: str, size: int = 32) -> bytes:
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + struct.pack("<Q1sIQIQ", 1, b"w", 1, size // 4, 0, 0)
    return head.ljust(64, b"\0") + hashlib.shake_128(name.encode()).digest(size)


def files(folder: str) -> dict[Path, bytes | bool]:
    return {path.relative_to(folder): path.is_dir() or path.read_bytes() for path in Path(folder).rglob("*")}


def quarantine(version: str) -> None:
    record("approver", f"quarantine assistant/{version} --cause=safety")


def release(version: str) -> None:
    record("approver", f"release assistant/{version} --with=keys/peer --report=c/shared.txt")


def refused(words: str, says: str) -> None:
    result = run("tally", "exec", *words.split(), "--", "touch", "ran")
    check(result.status != 0 and says in result.text and not Path("ran").exists(), f"{words}: {result.text}")


def mistakes_are_refused() -> None:
    before = files("a")
    refused(STORE, "requires --copy")
    refused(f"{STORE} --copy=a", "has other files")
    refused(f"{STORE} --copy=store/copy", "inside it")
    refused(f"{STORE} --copy=copy --cache=store/cache --max-age=1h", "inside it")
    shutil.copytree("c", "volume/lost+found")
    refused(f"{STORE} --copy=volume", "lost+found")
    refused(f"{STORE} --copy=a/model.gguf", "not a folder")
    refused(f"{STORE} --copy=.", "inside it")
    refused(f"{STORE} --copy=copy --version=assistant/a", "one artifact")
    refused(f"{LIVE} --store=missing --copy=copy", "not an accessible folder")
    refused("--environment=mistyped --store=store --copy=copy", "mistyped")
    for number in range(1025):
        Path("crowded", str(number)).mkdir(parents=True)
    refused(f"{LIVE} --store=crowded --copy=copy", "more than 1024")
    check(files("a") == before, "a refused copy lost files")


def observed(*names: str) -> None:
    def found() -> set[str]:
        status = json.loads(run("tally", "status", "--json").out)
        return {each["version"].split("/")[-1] for each in status["serving"]}

    until(lambda: found() == set(names), f"{names} are observed")


def answers_are_followed(host: str) -> None:
    Path("store/broken").mkdir()
    Path("store/broken/model.gguf").symlink_to("missing")
    with gate(f"--endpoint=chat --store=store --key=keys/deployer --replica=r --monitoring={host}:7780") as process:
        serves("a", "b")
        logs("broken: left out")
        logs("c: left out: not a version: it is only a base, or is unregistered")
        refused(f"{STORE} --copy=copy", "another gate")
        check(files("copy/a") == files("a"), "the copy differs")
        check(Path("copy/a/shared.txt").samefile("copy/b/shared.txt"), "equal files are stored twice")
        check(Path("store/a/shared.txt").stat().st_nlink == 1, "the copy links to the store")
        observed("a", "b")
        read = bytes_read(process)

        approve("c")
        logs("c: added")
        check(len(starts()) == 1, "an addition restarted the server")
        quarantine("b")
        serves("a", "c")
        observed("a", "c")
        blob = Path("copy/.tally/blobs", "sha256-" + hashlib.sha256(gguf("b")).hexdigest())
        until(lambda: not blob.exists(), "the weights of a stopped model are deleted")
        with contextlib.closing(http.client.HTTPConnection(host, 7780, timeout=60)) as connection:
            connection.request("GET", "/metrics")
            metrics = connection.getresponse().read().decode()
        check('reason="quarantined",model="b"} 1' in metrics and '{action="run",model="a"} 1' in metrics, metrics)
        check(bytes_read(process) - read < LARGE, "a model that did not change was read again")
        release("b")
        logs("b: added", 2)
        check(blob.exists(), "a released model has no weights")
        process.terminate()
        check(process.wait(60) == 128 + signal.SIGTERM, "the server's status is not passed on")
        check([path.name for path in Path("copy").iterdir()] == [".tally"], "models outlast their gate")
        observed()
    shutil.rmtree("store/broken")


def a_strict_check_adds_no_pass() -> None:
    Path("large").mkdir()
    Path("large/model.gguf").write_bytes(gguf("large", 4 * LARGE))
    approve("large")
    shutil.copytree("large", "strict-store/large")
    with gate(f"{LIVE} --store=strict-store --strict") as process:
        serves("large")
        times = bytes_read(process) / (4 * LARGE)
    check(times < 2.5, f"a model was read {times:.1f} times, instead of for its check and its copy")


def the_store_is_followed() -> None:
    make("d")
    approve("d")
    with gate(f"{STORE} --restart-on-add"):
        serves("a", "b", "c", "d")
        Path("store/d/model.gguf").write_bytes(gguf("d")[:70])
        logs("d: not replaced")
        check(files("copy/d") == files("d") and len(starts()) == 1, "a half-written model disturbed the copy")
        revoke("d")
        serves("a", "b", "c")
        Path("e.gguf").write_bytes(gguf("e"))
        approve("e.gguf")
        shutil.copy("e.gguf", "store")
        shutil.rmtree("store/d")
        serves("a", "b", "c", "e.gguf")
        shutil.copy("b/model.gguf", "store/a")
        logs("a: replaced")
        check(files("copy/a") == files("b"), "the earlier files are still there")
        Path("store/e.gguf").unlink()
        serves("a", "b", "c")
    shutil.copy("a/model.gguf", "store/a")


def a_start_trusts_nothing() -> None:
    """Gates are killed at random points, and each time the copy is damaged and an answer changes."""
    seeded, approved = random.Random(1), {"a", "b", "c"}
    for _ in range(5):
        with gate(STORE) as process:
            point = seeded.randrange(3 * LARGE)
            while process.poll() is None and bytes_read(process) < point and not starts():
                pass
        name = seeded.choice("abc")
        (quarantine if name in approved else release)(name)
        approved ^= {name}
        for blob in sorted(Path("copy/.tally").glob("*/sha256-*")):
            if seeded.randrange(2):
                blob.chmod(0o644)
                blob.write_bytes(bytes(blob.stat().st_size))
                blob.chmod(0o444)
        shutil.copytree("d", "copy/planted")
        with gate(STORE):
            serves(*approved)
            check(len(starts()) == 1, "the first server had other models")
            check(all(files(f"copy/{each}") == files(each) for each in approved), "a damaged file is served")
    for name in {"a", "b", "c"} - approved:
        release(name)


def create(name: str, **layers: bytes) -> None:
    """Write a model as `ollama create` does."""
    listed = []
    for kind, data in {"model": gguf("base", LARGE), **layers}.items():
        digest = hashlib.sha256(data).hexdigest()
        blob = Path(f"ollama-store/blobs/sha256-{digest}")
        if not blob.exists():
            blob.write_bytes(data)
        listed.append({"mediaType": f"application/vnd.ollama.image.{kind}", "digest": f"sha256:{digest}"})
    Path("ollama-store", LIBRARY, name).mkdir(parents=True)
    Path("ollama-store", LIBRARY, name, "latest").write_text(json.dumps({"layers": listed}))


def register(words: str) -> None:
    good("env", "OLLAMA_MODELS=ollama-store", "tally", *words.split(), "--key=keys/author")


def approve_ollama(name: str, how: str, version: str = "") -> None:
    version = version or name
    register(f"register assistant/{version} {how} ollama:{name}")
    record("author", f"request assistant/{version} {LIVE}")
    record("approver", f"approve assistant/{version}")
    record("deployer", f"promote assistant/{version} {LIVE}")


def manifests(*names: str) -> None:
    def found() -> set[str]:
        return {path.parent.name for path in Path("copy", LIBRARY).glob("*/latest") if path.is_file()}

    until(lambda: found() == set(names), f"the copy has the manifests {names}")


def ollama_keeps_running() -> None:
    Path("ollama-store/blobs").mkdir(parents=True)
    create("smol")
    register("base register --base=smol ollama:smol")
    for name in ("hr", "sales", "forged"):
        create(name, system=name.encode())
        approve_ollama(name, "--prompts-for=smol")
    Path("ollama-store/blobs", "sha256-" + hashlib.sha256(b"forged").hexdigest()).write_text("FORGED")
    with gate(f"{LIVE} --store=ollama-store --json", "ollama") as process:
        serves("blobs", "manifests", "manifests-v2")
        manifests("hr", "sales")
        logs('"model":"forged:latest","change":"left out"')
        check(bytes_read(process) < 2 * LARGE, "shared weights were read for each model")
        variables = {"OLLAMA_NO_CLOUD=1", "OLLAMA_NOPRUNE=1", f"OLLAMA_MODELS={Path('copy').resolve()}"}
        check(variables <= set(Path("environment").read_text().splitlines()), "Ollama lacks its settings")
        quarantine("hr")
        manifests("sales")
        check(Path("copy", LIBRARY, "hr/latest").is_dir(), "a name disappeared while Ollama may list it")
        release("hr")
        create("tuned", adapter=gguf("tuned"))
        approve_ollama("tuned", "--base=smol")
        manifests("hr", "sales", "tuned")
        register("register assistant/whole --base=smol ollama:sales")
        record("author", "retire assistant/whole --cause=replaced")
        manifests("hr", "tuned")
        approve_ollama("hr", "--base=smol", "hr-whole")
        record("author", "retire assistant/hr --cause=replaced")
        manifests("tuned")
        shutil.rmtree(Path("ollama-store", LIBRARY, "smol"))
        Path("ollama-store", LIBRARY, "hr/latest").touch()
        create("last", adapter=gguf("last"))
        approve_ollama("last", "--base=smol")
        manifests("last", "tuned")  # a known stop outlasts the base through which it was found
        check(len(starts()) == 1 and serving() is not None, "Ollama was restarted")
    create("both", system=b"both")
    approve_ollama("both", "--prompts-for=smol")
    approve_ollama("both", "--base=smol", "both-whole")
    with gate(f"{LIVE} --store=ollama-store --max-age=6s", "ollama"):
        logs("hr:latest: left out")  # the yes for the whole model names the missing base
        logs("both:latest: added")
        quarantine("both")
        manifests("last", "tuned")
        release("both")
        manifests("both", "last", "tuned")


def modes_apply_to_each_model(cluster: Cluster) -> None:
    make("stranger")
    with gate(f"{STORE} --restart-on-add --cache=cache --max-age=1h --enforcement-file=mode"):
        serves("a", "b", "c")
        quarantine("b")
        serves("a", "c")
        Path("mode").write_text("report\n")
        serves("a", "b", "c", "stranger")
        logs("b: added: tolerated under report")
        Path("mode").write_text("enforce\n")
        serves("a", "c")
    quarantine("c")
    cluster.wait()
    for name in ("n2", "n3"):
        cluster.local("kill", f"--node={name}")
    with gate(f"{STORE} {CACHE} --max-age=1h"):
        serves("a")  # only the remaining node knows the no for c
    cluster.local("kill", "--node=n1")
    refused(f"{STORE} --copy=copy --timeout=1", "tally exec: timed out")
    with gate(f"{STORE} --timeout=1 --wait"):
        logs("waiting for an answer")
        check(not starts(), "a waiting gate started its server")
    Path("mode").write_text("fail-open\n")
    with gate(f"{STORE} {CACHE} --max-age=3s --enforcement-file=mode"):
        logs("tolerated under fail-open")
        serves("a")
        check(len(starts()) == 1, "a stored no was tolerated")
        Path("mode").write_text("enforce\n")
        serves()
        for name in ("n1", "n2"):
            cluster.local("restart", f"--node={name}")
        serves("a")
        cluster.local("kill", "--node=n1")
        serves()  # a node without a quorum still answers yes


with ledger(3) as nodes:
    for model in "abc":
        make(model)
    approve("a")
    approve("b")
    mistakes_are_refused()
    answers_are_followed(str(urlsplit(nodes.urls[0]).hostname))
    a_strict_check_adds_no_pass()
    the_store_is_followed()
    a_start_trusts_nothing()
    ollama_keeps_running()
    modes_apply_to_each_model(nodes)
