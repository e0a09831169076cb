"""Run witnesses that others wrote, each at a pinned version and on a loopback address.

As configured here, none of them opens a connection. omniwitness would listen on all addresses by
default, and its versions before June 2026 poll public logs, so read its flags before changing it.
"""

import base64
import contextlib
import hashlib
import json
import os
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from runner.tile_server import free_address
from support import check, good, until

from peer_cache import go_program, python_packages

TORCHWOOD = "filippo.io/torchwood/cmd/{}@v0.11.0"
OMNIWITNESS = "github.com/transparency-dev/witness/cmd/{}@v0.0.0-20261210140624-beb422d5c80e"
AICS = ("aics-witness==0.1.0", "aics-tlog==0.2.1")


@dataclass
class Running:
    """A witness, with what a trust file says of it."""

    name: str
    vkey: str
    url: str
    pid: int = 0


def install() -> None:
    """Fill the cache, or exit with status 77."""
    for name in ("litewitness", "witnessctl"):
        go_program(TORCHWOOD.format(name))
    for name in ("omniwitness", "generate_keys"):
        go_program(OMNIWITNESS.format(name))
    python_packages(*AICS)


def isolate() -> None:
    """Restart this script in a network namespace with only loopback, if the system allows it."""
    if [name for _, name in socket.if_nameindex()] == ["lo"]:
        return
    words = ["unshare", "--net", "--map-root-user", "sh", "-c", 'ip link set lo up && "$@"', "sh"]
    with contextlib.suppress(FileNotFoundError):
        if subprocess.run([*words, "true"], capture_output=True, check=False).returncode == 0:
            sys.exit(subprocess.call([*words, sys.executable, *sys.argv]))
    print("no network namespace is available; the witnesses use loopback addresses", flush=True)


def _accepts(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


@contextlib.contextmanager
def _daemon(folder: Path, ready: Callable[[], bool], *words: str | Path) -> Iterator[int]:
    log = folder / (Path(words[0]).name + ".log")
    with (
        log.open("wb") as out,
        subprocess.Popen(words, cwd=folder, stdout=out, stderr=out) as process,
    ):
        try:
            until(lambda: process.poll() is not None or ready(), f"{words[0]} listens")
            check(process.poll() is None, f"{words[0]} ended")
            yield process.pid
        except BaseException:
            print(f"{log.name}:\n{log.read_text(errors='replace')[-1500:]}")
            raise
        finally:
            process.kill()


@contextlib.contextmanager
def litewitness(folder: Path, log_key: str) -> Iterator[Running]:
    """Run torchwood's witness, whose key is in an SSH agent of its own."""
    name, address, agent = "lite.test/w", free_address(), folder / "agent"
    origin, control = log_key.split("+", maxsplit=1)[0], go_program(TORCHWOOD.format("witnessctl"))
    good("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "lite.key", cwd=folder)
    fingerprint = good("ssh-keygen", "-l", "-f", "lite.key", cwd=folder).out.split()[1]
    public = b"\4" + base64.b64decode((folder / "lite.key.pub").read_text().split()[1])[-32:]
    key_id = hashlib.sha256(name.encode() + b"\n" + public).hexdigest()[:8]
    vkey = f"{name}+{key_id}+{base64.b64encode(public).decode()}"
    good(control, "add-log", "-db=lite.db", f"-origin={origin}", cwd=folder)
    good(control, "add-key", "-db=lite.db", f"-origin={origin}", f"-key={log_key}", cwd=folder)
    words = [f"-name={name}", f"-ssh-agent={agent}", f"-key={fingerprint}", f"-listen={address}"]
    program = go_program(TORCHWOOD.format("litewitness"))
    add = ["env", f"SSH_AUTH_SOCK={agent}", "ssh-add", os.fspath(folder / "lite.key")]

    def has_key() -> bool:
        return subprocess.run(add, capture_output=True, check=False).returncode == 0

    with (
        _daemon(folder, has_key, "ssh-agent", "-D", "-a", agent),
        _daemon(folder, lambda: _accepts(address), program, "-db=lite.db", *words) as pid,
    ):
        yield Running("litewitness", vkey, f"http://{address}", pid)


@contextlib.contextmanager
def omniwitness(folder: Path, log_key: str) -> Iterator[Running]:
    """Run the witness of transparency.dev."""
    address, generate = free_address(), go_program(OMNIWITNESS.format("generate_keys"))
    good(generate, "-origin=omni.test/w", "-out_priv=omni.key", "-out_pub=omni.pub", cwd=folder)
    logs = {"Logs": [{"Origin": log_key.split("+", maxsplit=1)[0], "PublicKey": log_key}]}
    (folder / "logs.yaml").write_text(json.dumps(logs))
    words = [f"-listen={address}", "-metrics_listen=", "-db_file=omni.db"]
    words += ["-private_key_path=omni.key", "-additional_logs=logs.yaml"]
    program = go_program(OMNIWITNESS.format("omniwitness"))
    with _daemon(folder, lambda: _accepts(address), program, *words) as pid:
        yield Running("omniwitness", (folder / "omni.pub").read_text(), f"http://{address}", pid)


@contextlib.contextmanager
def aics_witness(folder: Path, log_key: str) -> Iterator[Running]:
    """Run the witness of the Python package aics-witness."""
    address, program = free_address(), python_packages(*AICS) / "aics-witness"
    config, origin = "--config=aics.json", log_key.split("+", maxsplit=1)[0]
    made = good(program, "init", config, "--name=aics.test/w", f"--listen={address}", cwd=folder)
    good(program, "add-log", config, f"--origin={origin}", f"--vkey={log_key}", cwd=folder)
    with _daemon(folder, lambda: _accepts(address), program, "serve", config) as pid:
        yield Running("aics-witness", made.out.strip(), f"http://{address}", pid)


STOCK = (litewitness, omniwitness, aics_witness)
