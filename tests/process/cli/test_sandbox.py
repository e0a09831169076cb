#!/usr/bin/env python3
"""Tests `tally sandbox start` and `tally sandbox stop` with real nodes.

A new user must reach a yes, a revocation and a no in at most ten commands. A failed start must
leave nothing behind, and `stop` must touch nothing but its own node and directory.
"""

import contextlib
import ipaddress
import json
import os
import shlex
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, Result, check, good, run, until

TALLY, TALLYD = Path(BIN, "tally"), Path(BIN, "tallyd")
INVALID, NOT_FOUND, TIMEOUT, IO, CONFLICT, DENIED, REVOKED = 1, 7, 10, 11, 13, 16, 21


def expect(result: Result, status: int, text: str) -> None:
    check(
        result.status == status and text in result.text,
        f"expected status {status} and {text!r}, got {result.status}:\n{result.text}",
    )


def processes_in(folder: Path) -> list[int]:
    """Return the ids of the processes whose working directory is or was inside `folder`."""
    found = []
    for link in Path("/proc").glob("[0-9]*/cwd"):
        with contextlib.suppress(OSError):
            if link.readlink().is_relative_to(folder):
                found.append(int(link.parent.name))
    return found


def check_clean(home: Path) -> None:
    check(not list((home / "tmp").iterdir()), "a sandbox directory was left behind")
    until(lambda: not processes_in(home), "every process of the sandbox exits")


def start(*options: str) -> tuple[Path, int]:
    facts = good(TALLY, "sandbox", "start", "--json", *options).json()
    return Path(facts["directory"]), facts["pid"]


def stop(directory: Path) -> Result:
    return run(TALLY, "sandbox", "stop", f"--dir={directory}")


def install(home: Path, node_action: str | None = None) -> Path:
    """Copy tally to bin/. With `node_action`, add a tallyd that runs it instead of a node."""
    (home / "bin").mkdir()
    shutil.copy(TALLY, home / "bin")
    if node_action is not None:
        script = home / "bin/tallyd"
        real = shlex.quote(str(TALLYD))
        script.write_text(f'#!/bin/sh\n[ "$1" = run ] || exec {real} "$@"\n{node_action}\n')
        script.chmod(0o755)
    return home / "bin/tally"


def first_steps(home: Path) -> None:
    """The examples of the help text work as printed, in one shell."""
    page = good(TALLY, "help", "sandbox", "start").out
    commands = [line.strip() for line in page.split("Examples:\n")[1].split("\n\n")[0].split("\n")]
    check(len(commands) <= 10, f"{len(commands)} commands")
    script = "".join(f'{command}\necho "status $?"\n' for command in commands)
    # The settings of another ledger must affect neither the start nor the later commands.
    other = [f"{name}={home}/other" for name in ("TALLY_CLUSTER", "TALLY_TRUST", "TALLY_CA")]
    result = good("env", *other, "sh", "-c", script, cwd=home)
    lines = [line.split() for line in result.out.splitlines() if line]
    statuses = [int(words[1]) for words in lines if words[0] == "status"]
    check(statuses == [0] * (len(commands) - 2) + [REVOKED, 0], result.text)
    check([words[0] for words in lines if words[0] in {"yes", "no"}] == ["yes", "no"], result.text)
    check(commands[1] in result.err, f"the next command is not suggested:\n{result.err}")


def console(_home: Path) -> None:
    """With --serve, the console shows a document of a later command, and `stop` ends the server."""
    facts = good(TALLY, "sandbox", "start", "--serve", "--json").json()
    directory = Path(facts["directory"])
    check(facts["console"].startswith("http://localhost:"), facts["console"])
    (directory / "adapter/README.md").write_text("A model card for the sandbox.\n")
    ledger = f"--cluster={facts['cluster']}", f"--trust={facts['trust']}", "--documents=documents"
    good(TALLY, *facts["next"].split()[1:], *ledger, cwd=directory)
    stored = [path for path in (directory / "documents").rglob("*") if path.is_file()]
    (digest,) = (path.name for path in stored if b"A model card for the sandbox." in path.read_bytes())
    for path, text in ("", "<html"), (f"v1/documents/{digest}", "A model card for the sandbox."):
        expect(run("curl", "--silent", "--noproxy", "*", facts["console"] + path), 0, text)
    grant = "role", "grant", "carol", "--role=auditor", "--key=alice", "--with=bob.pub", "--json"
    waiting = run(TALLY, *grant, *ledger, cwd=directory).json()
    good(TALLY, "sign", waiting["event_hash"], "--key=bob", *ledger, cwd=directory)
    expect(stop(directory), 0, "stopped")


def contents(_home: Path) -> None:
    """The JSON describes the sandbox, the policy is enforced, and the samples are valid."""
    facts = good(TALLY, "sandbox", "start", "--json").json()
    directory = Path(facts["directory"])
    host = facts["cluster"].removeprefix("tls+tcp://").split(":")[0]
    check(ipaddress.ip_address(host).is_loopback, host)
    check(directory.stat().st_mode & 0o077 == 0, "other users can enter the directory")
    check(all(Path(person["key"]).is_file() for person in facts["people"]), "a key is missing")

    def tally(line: str) -> Result:
        ledger = f"--cluster={facts['cluster']}", f"--trust={facts['trust']}"
        return run(TALLY, *line.split(), *ledger, cwd=directory)

    expect(tally("check --environment=production adapter"), 23, "no")
    expect(tally(facts["next"].removeprefix("tally ")), 0, "allowed")
    expect(tally("request --key=alice --version=scorer/1 --environment=production"), 0, "allowed")
    expect(tally("approve --key=alice --version=scorer/1"), DENIED, "")
    expect(tally("promote --key=carol --version=scorer/1 --environment=production"), DENIED, "")
    for name in ("base/model.safetensors", "adapter/adapter_model.safetensors"):
        data = (directory / name).read_bytes()
        (size,) = struct.unpack_from("<Q", data)
        header = json.loads(data[8 : 8 + size])
        del header["__metadata__"]
        end = 0
        for tensor in header.values():
            rows, columns = tensor["shape"]
            check(tensor["data_offsets"] == [end, end + 4 * rows * columns], f"{name}: {tensor}")
            end += 4 * rows * columns
        check(size % 8 == 0 and len(data) == 8 + size + end, f"{name} has the wrong size")
    expect(stop(directory), 0, "removed")


def quoting(home: Path) -> None:
    """Shell syntax in the directory's name stays literal, and a removed cwd is harmless."""
    name = 'tmp/-it\'s "a" $(touch x) `touch x` \\ *\n;b'
    script = """eval "$(tally sandbox start --dir="$1")" && printf '%s|' "$PWD" "$TALLY_SANDBOX" &&
        tally cluster status >&2 && tally sandbox stop >&2 &&
        eval "$(tally sandbox start)" && tally sandbox stop >&2"""
    result = good("sh", "-c", script, "sh", name, cwd=home)
    check(result.out == f"{home / name}|" * 2, result.text)
    check(not (home / "x").exists(), "the shell ran a part of the name")


def finding_tallyd(home: Path) -> None:
    tally = install(home)
    missing = run("env", f"PATH={home}", tally, "sandbox", "start")
    expect(missing, NOT_FOUND, "cannot find the node program tallyd")
    check(run("sh", "-c", missing.out).status != 0, "eval succeeds after a failed start")
    check_clean(home)
    on_path = good("env", f"PATH={home}::{BIN}", tally, "sandbox", "start", "--json")
    expect(stop(on_path.json()["directory"]), 0, "removed")
    (home / "sbin").mkdir()
    (home / "sbin/tallyd").symlink_to(TALLYD.resolve())
    in_sbin = good("env", f"PATH={home}", tally, "sandbox", "start", "--json")
    expect(stop(in_sbin.json()["directory"]), 0, "removed")


def node_exits(home: Path) -> None:
    result = run(install(home, "echo the disk is broken; exit 1"), "sandbox", "start")
    expect(result, IO, "the node exited")
    expect(result, IO, "the disk is broken")


def node_hangs(home: Path) -> None:
    result = run(install(home, "kill -STOP $$"), "sandbox", "start", "--timeout=1")
    expect(result, TIMEOUT, "not ready")


def interrupted(home: Path) -> None:
    result = run(install(home, "kill -TERM $PPID; kill -STOP $$"), "sandbox", "start")
    expect(result, -signal.SIGTERM, "interrupted")


def output_fails(_home: Path) -> None:
    expect(run("sh", "-c", "tally sandbox start >/dev/full"), IO, "cannot write")


def other_directories(home: Path) -> None:
    """Neither command changes a directory that `start` did not create."""
    mine = home / "mine"
    mine.mkdir()
    (mine / "file").touch()
    expect(run(TALLY, "sandbox", "start", f"--dir={mine}"), CONFLICT, "already exists")
    expect(run(TALLY, "sandbox", "start", f"--dir={home}/no/parent"), IO, "cannot create")
    expect(stop(mine), INVALID, "nothing was stopped or removed")
    expect(run(TALLY, "sandbox", "stop"), 64, "TALLY_SANDBOX")
    directory, pid = start()
    shutil.copy(directory / ".tally-sandbox", mine)
    expect(stop(mine), INVALID, "nothing was stopped or removed")
    check(processes_in(directory) == [pid], "the node is not running")
    (directory / "link").symlink_to(mine)
    os.kill(pid, signal.SIGSTOP)
    expect(stop(directory), 0, "removed")
    check((mine / "file").exists(), "a file outside the sandbox was removed")
    expect(stop(directory), NOT_FOUND, "cannot open")


def reused_process_id(_home: Path) -> None:
    """After the node died, `stop` removes the directory and spares the new owner of the id."""
    (first, first_pid), (second, second_pid) = start(), start()
    os.kill(first_pid, signal.SIGKILL)
    until(lambda: not processes_in(first), "the first node exits")
    (first / "node/n1.pid").write_text(f"{second_pid}\n")
    expect(stop(first), 0, "removed")
    check(processes_in(second) == [second_pid], "the node of another sandbox was stopped")
    os.kill(second_pid, signal.SIGKILL)
    until(lambda: not processes_in(second), "the second node exits")
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=second) as bystander:
        (second / "node/n1.pid").write_text(f"{bystander.pid}\n")
        expect(stop(second), 0, "removed")
        check(bystander.poll() is None, "another process was stopped")


def main() -> None:
    for name in ("TALLY_CLUSTER", "TALLY_TRUST", "TALLY_CA", "TALLY_SANDBOX"):
        os.environ.pop(name, None)
    for test in (
        first_steps,
        contents,
        console,
        quoting,
        finding_tallyd,
        node_exits,
        node_hangs,
        interrupted,
        output_fails,
        other_directories,
        reused_process_id,
    ):
        print(test.__name__, flush=True)
        with tempfile.TemporaryDirectory(prefix="tally-test-") as folder:
            home = Path(folder).resolve()
            (home / "tmp").mkdir()
            os.environ["TMPDIR"] = str(home / "tmp")
            try:
                test(home)
                check_clean(home)
            finally:
                for directory in (home / "tmp").iterdir():
                    stop(directory)


if __name__ == "__main__":
    main()
