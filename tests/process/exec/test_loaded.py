#!/usr/bin/env python3
"""Goal: a gate's yes needs a proof, a checked base and the checked files.

Method: one real node. A gate needs some seconds to judge changed files, so those cases run at the same time.
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import adapter, gguf, whole
from runner.release import approve, ledger, promote, record, revoke
from support import check, good, run, until

LIVE = "--environment=live"
PROOF, NOT_FOUND, MISMATCH, NOT_APPROVED, REVOKED, ABSENT = 3, 7, 15, 20, 21, 23
SERVER = ("sh", "-c", 'echo "started on $TALLY_CHECKED_DIR with $TALLY_CHECKED_BASE_DIR" >&2; exec tail -f /dev/null')
PRINT_BASE = ("--", "printenv", "TALLY_CHECKED_BASE_DIR")


class Gate:
    def __init__(self, name: str, process: subprocess.Popen) -> None:
        self.log, self.process = Path(f"{name}.log"), process

    def prints(self, text: str, times: int = 1) -> None:
        until(lambda: self.log.read_text().count(text) >= times or self.process.poll() is not None, text)
        check(self.log.read_text().count(text) >= times, f"'{text}' is missing:\n{self.log.read_text()}")

    def ends(self, status: int) -> None:
        until(lambda: self.process.poll() is not None, f"{self.process.args} ends")
        check(self.process.returncode == status, f"status {self.process.returncode}:\n{self.log.read_text()}")


@contextlib.contextmanager
def gate(name: str, *words: str) -> Iterator[Gate]:
    with (
        Path(f"{name}.log").open("w") as log,
        subprocess.Popen(["tally", *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process,
    ):
        try:
            yield Gate(name, process)
        finally:
            process.kill()


@contextlib.contextmanager
def serving(name: str, source: str, *options: str) -> Iterator[Gate]:
    """Serve a new copy of `source` from the folder `name`."""
    shutil.copytree(source, name)
    with gate(name, "exec", LIVE, *options, name, "--", *SERVER) as started:
        started.prints("started on")
        yield started


def deploy(source: str, to: str) -> None:
    shutil.copytree(source, to, dirs_exist_ok=True)


def relink(link: str, target: str) -> None:
    Path(f"{link}.new").symlink_to(target)
    Path(f"{link}.new").replace(link)


def model(name: str, base: str | None = None) -> None:
    """Approve a whole model, or an adapter whose configuration names `base`."""
    if base is None:
        whole(name)
    else:
        adapter(name, base)
    approve(name, "llama")


def snapshot(repository: str, commit: str, source: str) -> Path:
    """Download a revision into the Hub's cache, and make it the newest."""
    top = Path("hub", "models--acme--" + repository)
    shutil.copytree(source, top / "snapshots" / (commit * 40))
    (top / "refs").mkdir(exist_ok=True)
    (top / "refs/main").write_text(commit * 40)
    return (top / "snapshots" / (commit * 40)).resolve()


def expect(status: int, *words: str, says: str = "") -> str:
    result = run("tally", *words)
    check(result.status == status and says in result.text, f"{words}: status {result.status}\n{result.text}")
    return result.out


def gates(*words: str) -> list[tuple[str, ...]]:
    """Return the forms of a gate that end by themselves after a yes."""
    shutil.rmtree("copy", ignore_errors=True)
    forms = [("check", LIVE, option, *words) for option in ("--copy=copy", "--gate", "--save-roots=roots")]
    return [*forms, ("exec", LIVE, *words, "--", "true")]


# ---- at the start ----


def a_yes_needs_a_proof() -> None:
    with mock.patch.dict(os.environ, TALLY_CA=os.environ["TALLY_TRUST"], TALLY_TRUST=""):
        for words in (("check", LIVE, "one"), ("check", "--watch", LIVE, "one"), *gates("one")):
            check(not expect(PROOF, *words, says="--unverified") and not Path("copy/config.json").exists(), words)
        for words in (("check", LIVE, "--unverified", "one"), *gates("--unverified", "one")):
            expect(0, *words, says="unverified")
        expect(REVOKED, "check", LIVE, "revoked")
        expect(0, "exec", LIVE, "--enforcement=report", "one", "--", "true", says="without a yes: a yes needs a proof")


def an_adapter_needs_a_base() -> None:
    model("orphan", "acme/absent")
    gguf("lora.gguf", "adapter")
    approve("lora.gguf", "llama")
    for folder in ("orphan", "lora.gguf"):
        expect(0, "check", LIVE, folder)
        for words in (("check", "--watch", LIVE, folder), *gates(folder)):
            expect(NOT_FOUND, *words, says="--base=DIR")
        for words in gates("--any-base", folder) + gates("--base=llama", folder):
            expect(0, *words)
    report = ("--enforcement=report", "orphan")
    expect(0, "exec", LIVE, *report, "--", "true", says="without a yes: the adapter's base model 'acme/absent'")
    expect(0, "check", LIVE, "--gate", "--save-roots=roots", *report)
    check(Path("roots").read_text() == "tolerated\n", "roots without a base could give a yes")
    Path("acme/absent").mkdir(parents=True)
    expect(NOT_FOUND, "exec", LIVE, "orphan", "--", "true", says="cannot be read")
    expect(0, "exec", LIVE, "--copy=reported", *report, "--", "true", says="without a yes")
    Path("acme/absent").rmdir()
    Path("prompts").mkdir()
    Path("prompts/system.txt").write_text("Be brief.")
    record("author", "register assistant/prompts --prompts-for=assistant/orphan prompts")
    promote("prompts")
    expect(NOT_FOUND, "exec", LIVE, "--base=orphan", "prompts", "--", "true", says="whole model")
    expect(0, "exec", LIVE, "--base=orphan", "--any-base", "prompts", "--", "true")
    revoke("orphan")
    expect(REVOKED, "exec", LIVE, "orphan", "--", "true")


def the_named_base_is_checked() -> None:
    shutil.copytree("llama", "local")
    model("on-folder", "local")
    model("on-hub", "acme/llama")
    for name, path in (("on-folder", Path("local").resolve()), ("on-hub", snapshot("llama", "a", "llama"))):
        check(expect(0, "exec", LIVE, name, *PRINT_BASE, says=f"{path}, which the adapter names") == f"{path}\n", name)
        answer = json.loads(expect(0, "check", LIVE, "--json", f"--copy={name}-a", f"--copy-base={name}-b", name))
        check(answer["named_base"] == str(path) and Path(f"{name}-b/model.safetensors").exists(), answer)
        deploy("llama2", path)
        for words in gates(name):
            expect(NOT_APPROVED, *words, says=str(path))
        expect(0, "exec", LIVE, "--base=llama", name, *PRINT_BASE)


# ---- while it runs ----


def revoked_files_end_every_gate() -> None:
    with serving("a", "one") as server, gate("a-watch", "check", "--watch", LIVE, "a") as watch:
        watch.prints("yes")
        deploy("revoked", "a")
        server.ends(REVOKED)
        watch.ends(REVOKED)
        watch.prints("the files of a have changed")


def a_copy_is_followed_in_place_of_its_source() -> None:
    with serving("b", "one", "--copy=b-copy") as server:
        deploy("revoked", "b")
        Path("b-copy/extra.bin").write_text("added")
        server.ends(ABSENT)


def harmless_changes_stop_nothing() -> None:
    """The second gate shows that the time for a verdict has passed."""
    with serving("c", "one") as server, serving("c-clock", "one") as clock:
        deploy("one", "c")
        Path("c/.DS_Store").write_text("ignored")
        for times, source in enumerate(("two", "one"), 1):
            deploy(source, "c-clock")
            clock.prints("have changed", times)
        check(server.process.poll() is None and "changed" not in server.log.read_text(), server.log.read_text())


def both_versions_count_after_an_approved_replacement() -> None:
    model("earlier")
    model("later")
    with serving("d", "earlier") as server, gate("d-watch", "check", "--watch", LIVE, "d") as watch:
        watch.prints("yes")
        deploy("later", "d")
        for one in (server, watch):
            one.prints("approved as model/assistant/version/later")
        check(server.log.read_text().count("started on") == 1, "an approved replacement has restarted the server")
        revoke("earlier")
        watch.ends(REVOKED)
        server.prints("started on", 2)
        revoke("later")
        server.ends(REVOKED)


def a_waiting_gate_notices_the_repair() -> None:
    with serving("e", "one", "--wait") as server:
        deploy("revoked", "e")
        server.prints("waiting until")
        deploy("two", "e")
        server.prints("started on", 2)


def report_only_reports() -> None:
    with serving("f", "one", "--enforcement-file=f-mode", "--enforcement=report") as server:
        deploy("revoked", "f")
        server.prints("tolerated under report")
        Path("f-mode").write_text("enforce\n")
        server.ends(REVOKED)


def a_link_and_its_first_target_count() -> None:
    for name in ("g1", "g2"):
        shutil.copytree("one", f"{name}-blue")
        relink(name, f"{name}-blue")
    with (
        gate("g1", "exec", LIVE, "--wait", "g1", "--", *SERVER) as first,
        gate("g2", "exec", LIVE, "g2", "--", *SERVER) as second,
    ):
        first.prints("started on")
        second.prints("started on")
        relink("g1", "revoked")
        relink("g2", "two")
        second.prints("version/two")
        deploy("revoked", "g2-blue")
        second.prints("stopping")
        first.prints("waiting until", 2)
        check(first.log.read_text().count("started on") == 1, "the server has restarted behind a link to revoked files")
        relink("g1", "two")
        first.prints(f"started on {Path('two').resolve()}")


def a_waiting_gate_finds_the_base_again() -> None:
    model("k1", "k-base")
    model("k2", "llama2")
    shutil.copytree("k1", "k")
    with gate("k", "exec", LIVE, "--wait", "k", "--", *SERVER) as server:
        server.prints("waiting until")
        shutil.copytree("llama", "k-base")
        server.prints(f" with {Path('k-base').resolve()}")
        deploy("k2", "k")
        server.prints(f"{Path('llama2').resolve()}, which the adapter names")
        check(server.log.read_text().count("started on") == 1, "an adapter runs on a base that it does not name")


def a_replaced_base_ends_the_gate() -> None:
    shutil.copytree("llama", "h-base")
    snapshot("moving", "a", "llama")
    model("h1", "h-base")
    model("h2", "acme/moving")
    snapshot("hidden", "a", "llama")
    model("h3", "acme/hidden")
    with serving("h-folder", "h1") as on_folder, serving("h-hub", "h2") as on_hub, serving("h-hidden", "h3") as hidden:
        deploy("llama2", "acme/hidden")
        deploy("llama2", "h-base")
        snapshot("moving", "b", "llama2")
        on_folder.ends(NOT_APPROVED)
        on_hub.ends(NOT_APPROVED)
        hidden.ends(NOT_APPROVED)


def a_new_adapter_needs_the_checked_base() -> None:
    model("i1", "llama")
    model("i2", "llama")
    model("i3", "llama2")
    with serving("i", "i1") as server, serving("i-whole", "one") as without_base:
        shutil.rmtree("i-whole")
        deploy("i1", "i-whole")
        deploy("i2", "i")
        server.prints("approved as model/assistant/version/i2")
        deploy("i3", "i")
        server.ends(MISMATCH)
        without_base.ends(MISMATCH)


def saved_roots_follow_their_folders() -> None:
    shutil.copytree("llama", "j-base")
    model("j", "j-base")
    shutil.copytree("one", "j-early")
    for folder in ("j", "j-early"):
        good("tally", "check", LIVE, f"--save-roots={folder}.roots", folder)
    deploy("revoked", "j-early")
    watch = ("check", "--watch", LIVE)
    expect(NOT_FOUND, *watch, "--roots=j.roots", "mistyped", says="cannot follow")
    with (
        gate("j", *watch, "--roots=j.roots", "j") as late,
        gate("j-early", *watch, "--roots=j-early.roots", "j-early") as early,
    ):
        late.prints("yes")
        deploy("llama2", "j-base")
        early.ends(REVOKED)
        late.ends(NOT_APPROVED)
    expect(MISMATCH, "check", LIVE, "--roots=j.roots", says="have changed")


def passes(case: Callable[[], None]) -> None:
    case()
    print("ok:", case.__name__, flush=True)


with ledger(nodes=1):
    os.environ["HF_HUB_CACHE"] = str(Path("hub").absolute())
    for base_name in ("llama", "llama2"):
        whole(base_name)
        record("author", f"base register --base={base_name} {base_name}")
    for version in ("one", "two", "revoked"):
        model(version)
    revoke("revoked")
    for one_case in (a_yes_needs_a_proof, an_adapter_needs_a_base, the_named_base_is_checked):
        passes(one_case)
    running = (
        revoked_files_end_every_gate,
        a_copy_is_followed_in_place_of_its_source,
        harmless_changes_stop_nothing,
        both_versions_count_after_an_approved_replacement,
        a_waiting_gate_notices_the_repair,
        report_only_reports,
        a_link_and_its_first_target_count,
        a_waiting_gate_finds_the_base_again,
        a_replaced_base_ends_the_gate,
        a_new_adapter_needs_the_checked_base,
        saved_roots_follow_their_folders,
    )
    with ThreadPoolExecutor(len(running)) as pool:
        list(pool.map(passes, running))
