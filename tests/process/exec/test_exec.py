#!/usr/bin/env python3
"""`tally exec` and `tally check --watch` end with the first no, and with an outage that lasts.

test_supervisor.py covers the handling of processes and signals in detail.
"""

import contextlib
import fcntl
import itertools
import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.process_tree import Family, children, unshare
from runner.release import approve, ledger, record, revoke
from support import Cluster, check, good, run, until

LIVE, CHAT = "--environment=live", "--endpoint=chat"
INVALID, NOT_FOUND, TIMEOUT, CONFLICT, REVOKED, ABSENT, WARNING, USAGE = 1, 7, 10, 13, 21, 23, 30, 64
FAMILY_STATUS = 7
NUMBERS = itertools.count()
STACK = contextlib.ExitStack()


class Tally:
    """A `tally` in the background, whose output goes to files."""

    def __init__(self, *words: str, before: Sequence[str] = (), stderr: int | None = None) -> None:
        """Start it. It is killed when STACK closes."""
        self.out, self.err = (Path(f"{next(NUMBERS)}.log") for _ in range(2))
        with self.out.open("w") as out, self.err.open("w") as err:
            self.process = subprocess.Popen(
                [*before, "tally", *words], stdin=subprocess.DEVNULL, stdout=out, stderr=stderr or err
            )
        STACK.enter_context(self.process)
        STACK.callback(self.process.kill)

    def prints(self, text: str) -> None:
        """Wait for a text in either stream."""
        until(lambda: text in self.text() or self.process.poll() is not None, f"'{text}' is printed")
        check(text in self.text(), f"'{text}' is missing:\n{self.text()}")

    def text(self) -> str:
        """Return both streams."""
        return self.out.read_text() + self.err.read_text()

    def ends(self, status: int) -> None:
        """Wait for this exit status."""
        until(lambda: self.process.poll() is not None, f"{self.process.args} ends")
        check(self.process.returncode == status, f"status {self.process.returncode}, not {status}:\n{self.text()}")


class Server(Tally):
    """A family of processes under `tally exec`."""

    def __init__(self, *words: str, roles: Sequence[str] = (), **options: Any) -> None:
        """Start it, and wait for the family."""
        self.family = Family(Path(f"family-{next(NUMBERS)}").absolute(), *roles)
        super().__init__("exec", *words, "--", *self.family.words, **options)
        until(lambda: self.family.ready() or self.process.poll() is not None, "the server starts")
        check(self.family.ready(), f"the server did not start:\n{self.text()}")

    def ends(self, status: int) -> None:
        """Also check that the family ended first, and that standard output was left to it."""
        super().ends(status)
        check(self.family.gone() and not self.out.read_text(), f"{self.family.events()}\n{self.text()}")


@contextlib.contextmanager
def full_pipe() -> Iterator[tuple[int, Any]]:
    """Yield the writing end of a pipe that nobody reads, and a function that fills it."""
    reader, writer = os.pipe()

    def fill() -> None:
        other = os.open(f"/proc/self/fd/{writer}", os.O_WRONLY | os.O_NONBLOCK)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(other, b"x")
        os.close(other)

    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
    yield writer, fill
    os.close(reader)
    os.close(writer)


def starts() -> None:
    """Only a yes starts the command, which then gets its words and decides the status."""
    Path("unknown").mkdir()
    Path("unknown/weights").write_text("unknown")
    touch = ("--", "touch", "started")
    for status, *words in (
        (ABSENT, LIVE, "unknown", *touch),
        (USAGE, LIVE, "kept"),
        (USAGE, LIVE, "kept", "--"),
        (USAGE, LIVE, "kept", "touch", "started"),
        (INVALID, "kept", *touch),
        (INVALID, LIVE, "--key=keys/deployer", "kept", *touch),
        (INVALID, CHAT, "--replica=a", "kept", *touch),
        (INVALID, CHAT, "--key=keys/deployer", "--replica=A B", "kept", *touch),
        (NOT_FOUND, CHAT, "--key=keys/nobody", "kept", *touch),
        (127, LIVE, "kept", "--", "no-such-program"),
        (126, LIVE, "kept", "--", "./kept"),
        (3, LIVE, "kept", "--", "sh", "-c", "exit 3"),
    ):
        result = run("tally", "exec", *words)
        check(result.status == status and not result.out, f"{words}: {result.status}\n{result.text}")
        check(not Path("started").exists(), f"{words} started the command")
    words = ["--help", "", " a ", "--", *map(str, range(300))]
    script = 'printf "%s\\n" "$TALLY_CHECKED_DIR" "$@"; ls /proc/self/fd'
    result = good("tally", "exec", LIVE, "--copy=copy", "--json", "kept", "--", "sh", "-c", script, "sh", *words)
    check(result.out.splitlines() == [str(Path("copy").absolute()), *words, *"0123"], result.out)
    check(Path("copy/weights").exists(), "there is no copy")


def links() -> None:
    """The server is given no link that could move, and no copy that overlaps another folder."""
    show = ("--", "sh", "-c", 'echo "$TALLY_CHECKED_DIR"; echo "$TALLY_CHECKED_BASE_DIR"')
    Path("base").mkdir()
    Path("base/weights").write_text("base")
    record("author", "base register --base=files base")
    approve("linked", "files")
    for link, target in (("current", "linked"), ("current-base", "base"), ("here", ".")):
        Path(link).symlink_to(target)
    for served, *words in (
        (("linked", "base"), "current"),
        (("linked", "base"), "here/current/"),
        (("new", "new-base"), "--copy=here/new", "--copy-base=here/new-base/", "current"),
    ):
        result = good("tally", "exec", LIVE, "--base=current-base", *words, *show)
        check(result.out.splitlines() == [str(Path(name).resolve()) for name in served], result.text)
    Path("outer").mkdir()
    Path("one.gguf").symlink_to("outer/one.gguf")
    Path("outer/one.gguf").write_bytes(b"GGUF\3" + bytes(19))
    approve("one.gguf")
    for target, served in (("one.gguf", "outer/one.gguf"), ("two.gguf", "outer/two.gguf"), ("blob", "one.gguf")):
        Path("one.gguf").resolve().rename(f"outer/{target}")
        Path("one.gguf").unlink()
        Path("one.gguf").symlink_to(f"outer/{target}")
        result = good("tally", "exec", LIVE, "here/one.gguf", *show)
        check(result.out.split() == [str(Path.cwd() / served)], result.text)
    Path("outer/blob").unlink()
    for status, *words in (
        (INVALID, "--copy=current-base/in"),
        (INVALID, "--copy-base=current/in"),
        (INVALID, "--copy-base=both", "--copy=both"),
        (INVALID, "--copy-base=both", "--copy=both/in"),
        (CONFLICT, "--copy-base=outer/base", "--copy=outer"),
    ):
        result = run("tally", "exec", LIVE, "--base=base", *words, "linked", *show)
        check(result.status == status and "separate copy" in result.err and not result.out, f"{words}: {result.text}")
    check(not list(Path().glob("*/in")), "a copy was written into another folder")


def stops() -> None:
    """One revocation ends every watcher of that version, and no other."""
    approve("revoked")
    other = Server(LIVE, "kept")
    servers = [
        Server(LIVE, "revoked", roles=("orphan-session", "stopped")),
        Server(CHAT, "--grace=1", "--cache=cache", "--max-age=1h", "revoked", roles=("stubborn-session",)),
    ]
    pid_1 = unshare("--pid", "--kill-child", "--mount-proc")
    if pid_1:
        servers.append(Server(LIVE, "revoked", roles=("orphan-session",), before=pid_1))
        unchecked = Tally("check", "--watch", LIVE, "kept", before=pid_1)
        unchecked.prints("yes")
        os.kill(children(unchecked.process.pid)[0], signal.SIGTERM)
        unchecked.ends(128 + signal.SIGTERM)
    watcher = Tally("check", "--watch", "--json", "--max-age=1h", "--out=proof", LIVE, "revoked")
    watcher.prints("\n")
    good("tally", "verify", LIVE, "proof", "revoked")
    with full_pipe() as (writer, fill):
        servers.append(Server(LIVE, "--quiet", "revoked", stderr=writer))
        fill()
        revoke("revoked")
        for server in servers:
            server.ends(REVOKED)
            check(f"first {signal.SIGTERM:d}" in server.family.events(), "there was no SIGTERM")
    servers[0].prints("this artifact is revoked")
    watcher.ends(REVOKED)
    answers = [json.loads(line)["approved"] for line in watcher.out.read_text().splitlines()]
    check(answers == [True, False], watcher.text())
    check(run("tally", "verify", LIVE, "proof", "revoked").status != 0, "the proof of the yes is left")
    other.process.terminate()
    other.ends(FAMILY_STATUS)


def signals() -> None:
    """A signal is no yes, and a killed `tally exec` leaves nothing."""
    watcher, server = Tally("check", "--watch", LIVE, "kept"), Server(LIVE, "kept", roles=("stubborn-session",))
    watcher.prints("yes")
    watcher.process.terminate()
    watcher.ends(-signal.SIGTERM)
    server.process.kill()
    until(server.family.gone, "the server ends with tally exec")


def endings() -> None:
    """Only a command that leaves a daemon gets a note, and only death by SIGINT is passed on as a signal."""
    for script, status, noted in (
        ("setsid sleep 600 &", 0, True),
        ("sleep 600 & exit 3", 3, True),
        ("true & wait", 0, False),
        ("kill -INT $$", -signal.SIGINT, False),
        ("exit 130", 130, False),
        ("kill -TERM $$", 128 + signal.SIGTERM, False),
    ):
        command = Tally("exec", LIVE, "--quiet", "kept", "--", "sh", "-c", script)
        command.ends(status)
        check(("in the foreground" in command.text()) == noted, f"{script}: {command.text()}")
    interrupted = Tally("exec", LIVE, "kept", "--", "sh", "-c", "echo running; exec sleep 600")
    interrupted.prints("running")
    interrupted.process.send_signal(signal.SIGINT)
    interrupted.ends(-signal.SIGINT)


def mismatches() -> None:
    """A strict check refuses what is not deployed at its endpoint, but a running watch only reports it."""
    place = "--endpoint=deployed"

    def deploy(version: str) -> None:
        record("deployer", f"deploy start {place} --version=assistant/{version}")
        record("deployer", f"deploy activate {place} --root={version}")

    record("admin", f"endpoint register {place} {LIVE} --kind=online")
    approve("next")
    cache = ("--cache=mismatches", "--max-age=1h")
    good("tally", "check", place, "--strict", "next")  # nothing was ever deployed there
    deploy("kept")
    server = Server(place, "--strict", "--max-age=9s", "kept")
    good("tally", "check", place, "--strict", *cache, "--model=assistant", "kept")
    deploy("next")
    untrusting = {name: value for name, value in os.environ.items() if name != "TALLY_TRUST"}
    for command, *words in (
        ("check", *cache, "--out=mismatch", "kept"),
        ("check", *cache, "--cluster=tls+tcp://127.0.0.1:1", "--timeout=1", "--model=assistant", "kept"),
        ("check", "--version=assistant/kept"),
        ("verify", "mismatch", "kept"),
    ):
        for strict, status in ((["--strict"], WARNING), ([], 0)):
            result = run("tally", command, place, "--json", *strict, *words)
            check(result.status == status and "not_deployed" in result.out, f"{words} {strict}: {result.text}")
    unverified = subprocess.run(["tally", "check", place, "--strict", "--quiet", "kept"], env=untrusting, check=False)
    check(unverified.returncode == WARNING, "a check without a trust file accepts a mismatch")
    check(run("tally", "exec", place, "--strict", "kept", "--", "true").status == WARNING, "a mismatch is started")
    good("tally", "check", place, "--strict", "next")
    server.prints("has no deployment of this artifact")
    server.process.terminate()
    server.ends(FAMILY_STATUS)


def replicas() -> set[str]:
    """Return the replicas that the ledger has observed."""
    rows = json.loads(run("tally", "status", "--json", LIVE).out)["serving"]
    return {row["replica"] for row in rows if row.get("replica")}


def records() -> None:
    """Each replica records its own start and stop, and a key that cannot record stops no server."""
    good("tally", "keygen", "--name=server", "--out=keys/server")
    for words in ("principal register --kind=service", "key enrol --public-key=keys/server.pub"):
        record("admin", words + " --principal=server --with=keys/second")
    record("admin", "role grant --principal=server --role=deployer --with=keys/second")
    record("admin", "principal update --principal=server --responsible=deployer")
    good("tally", "keygen", "--name=stranger", "--out=keys/stranger")
    for key in ("server", "stranger"):
        refused = Server(CHAT, f"--key=keys/{key}", "--replica=refused", "kept")
        refused.prints("delegation for deployment.observed")
        refused.process.terminate()
        refused.ends(FAMILY_STATUS)
    record("deployer", "delegation grant --principal=server --scope=endpoint --events=monitor --expires=1d")
    first, second = (Server(CHAT, "--key=keys/server", f"--replica={name}", "kept") for name in ("first", "second"))
    first.prints("recorded the start")
    second.prints("recorded the start")
    check(replicas() == {"first", "second"}, str(replicas()))
    for server, left in ((first, {"second"}), (second, set())):
        server.process.terminate()
        server.ends(FAMILY_STATUS)
        until(lambda left=left: replicas() == left, "the stop is recorded")


def successors() -> None:
    """In a rolling update under one name, the server that stops does not hide the other."""
    for artifact in ("kept", "next"):
        servers = []
        for served in ("kept", artifact):
            servers.append(Server(CHAT, "--key=keys/server", "--replica=shared", served))
            servers[-1].prints("recorded the start")
        for server, left in zip(servers, ({"shared"}, set()), strict=True):
            server.process.terminate()
            server.ends(FAMILY_STATUS)
            check(replicas() == left, f"{artifact}: {replicas()}")


def outage(cluster: Cluster) -> None:
    """Silent nodes end a watch after --max-age, and an observation delays neither start nor stop."""
    patient = Server(LIVE, "kept")
    server = Server(CHAT, "--max-age=8s", "--key=keys/server", "--replica=last", "kept")
    watcher = Tally("check", "--watch", "--max-age=8s", "--out=proof", LIVE, "kept")
    server.prints("recorded the start")
    watcher.prints("yes")
    cached = (CHAT, "--cache=cache", "--max-age=1h", "kept")
    good("tally", "check", *cached)
    cluster.local("pause", "--node=n1")
    late = Server("--timeout=2", "--key=keys/server", "--replica=late", *cached)
    late.prints("cannot record the start")
    server.ends(TIMEOUT)
    server.prints("--stopped")
    watcher.ends(TIMEOUT)
    check(not Path("proof").read_bytes(), "the proof of the yes is left")
    cluster.local("resume", "--node=n1")
    late.prints("recorded the start")
    check(patient.process.poll() is None, patient.text())
    revoke("kept")
    patient.ends(REVOKED)
    late.ends(REVOKED)
    until(lambda: "late" not in replicas(), "the stop after a no is recorded")


with ledger(nodes=1) as running, STACK:
    approve("kept")
    for case in (starts, links, stops, signals, endings, mismatches, records, successors):
        case()
        print("ok:", case.__name__, flush=True)
    outage(running)
    print("ok: outage")
