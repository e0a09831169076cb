#!/usr/bin/env python3
"""Tests encrypted keys of nodes and witnesses, and an encrypted root key, from setup to a recovery.

Each use of a passphrase costs about a second, so the steps share one ledger."""

import contextlib
import ctypes
import ctypes.util
import os
import random
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import check, good, run, until

INVALID, CONFLICT, USAGE = 1, 13, 64
NET = f"127.{random.randrange(1, 255)}.{random.randrange(1, 255)}"
SECRET = 'a: "secret" #1/passphrase'  # YAML must quote it
OPTION, VARIABLE = f"--passphrase-file={SECRET}", ("env", f"TALLY_PASSPHRASE_FILE={SECRET}")
SEALED = b"tally-log-key v2\n"
ADMIN = ("--key=admin", "--timeout=100")


def mount_secret(version: str) -> None:
    """Lays the file out as Kubernetes does, which moves it at each update."""
    volume = Path(SECRET).parent
    if volume.exists():
        (volume / "..data").resolve().rename(volume / version)
        (volume / "..data").unlink()
    else:
        (volume / version).mkdir(parents=True)
        (volume / version / "passphrase").write_text("correct horse\n")
        (volume / version / "passphrase").chmod(0o440 if os.geteuid() == 0 else 0o400)
        Path(SECRET).symlink_to("..data/passphrase")
    (volume / "..data").symlink_to(version)


def refused(status: int, words: str, *command: str) -> None:
    result = run(*command)
    check(result.status == status and words in result.err, f"{command}: {result.status} {result.text}")
    check("horse" not in result.text, f"{command} shows the passphrase")


def encrypted(path: str) -> bool:
    text = Path(path).read_text()
    return "\nencrypted-seed " in text and "\nseed " not in text


def encrypt_cheaply(key: Path, plain: str) -> None:
    """Follows docs/spec/formats.md, with the lowest cost that it allows."""
    sodium, u64 = ctypes.CDLL(ctypes.util.find_library("sodium")), ctypes.c_uint64
    head, seed = plain.replace("tally-key v1", "tally-key v2").split("seed ")
    salt, nonce = os.urandom(16), os.urandom(24)
    head += f"argon2id-passes 1\nargon2id-kib 8\nsalt {salt.hex()}\nnonce {nonce.hex()}\n"
    cipher, box = ctypes.create_string_buffer(32), ctypes.create_string_buffer(48)
    sodium.sodium_init()
    sodium.crypto_pwhash(cipher, u64(32), b"correct horse", u64(13), salt, u64(1), u64(8192), 2)
    sodium.crypto_aead_xchacha20poly1305_ietf_encrypt(
        box, None, bytes.fromhex(seed), u64(32), head.encode(), u64(len(head)), None, nonce, cipher
    )
    key.chmod(0o600)
    key.write_text(f"{head}encrypted-seed {box.raw.hex()}\n")


def setup(number: int, *options: str) -> tuple[str, ...]:
    return ("tallyd", "setup", f"--name=n{number}", f"--address={NET}.{number}", *options)


@contextlib.contextmanager
def running(name: str, ready: str, *command: str) -> Iterator[Path]:
    log = Path(name + ".log")
    with log.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as process:
        try:
            until(lambda: ready in log.read_text() or process.poll() is not None, f"{name} starts")
            check(process.poll() is None, log.read_text())
            yield log
        finally:
            process.terminate()


def node(name: str, *options: str) -> contextlib.AbstractContextManager[Path]:
    return running(name, "log_key_held", "tallyd", "run", f"--config={name}.yaml", *options)


def creation() -> None:
    refused(INVALID, "cannot read the passphrase: absent", *setup(1, "--passphrase-file=absent"))
    refused(USAGE, "TALLY_PASSPHRASE_FILE", *setup(1, "--passphrase"))
    refused(USAGE, "--passphrase-file", *setup(1, "--passphrase-file="))
    check(not list(Path().glob("n1*")), "a failed setup left files")
    good(*VARIABLE, "tallyd", "keygen", "--name=n9", "--out=n9.key")
    check(not encrypted("n9.key"), "the variable alone encrypted a key")
    refused(CONFLICT, "is not encrypted", *setup(9, OPTION))
    good(*setup(9))
    refused(CONFLICT, "is not encrypted", *setup(9, OPTION))

    line = good(*setup(1, OPTION)).out.strip()
    check(encrypted("n1.key"), "setup wrote a plain key")
    check("\npassphrase_file: " in good("tallyd", "config", "--config=n1.yaml").out, "the path is not shown")
    good("tally", "setup", "--open-reading", "--name=acme", "--policy=none", "--people=admin:admin", line)
    os.environ.update(TALLY_TRUST="ledger.trust", TALLY_CLUSTER=f"tls+tcp://{NET}.1:7500")
    mount_secret("..2")


def membership() -> None:
    """The second node joins with an encrypted key, and its removal causes a new log key."""
    line = good(*VARIABLE, *setup(2, "--passphrase")).out.strip()
    check("passphrase_file" not in Path("n2.yaml").read_text(), "the variable's path was kept")
    with node("n1") as log:
        good("tally", "cluster", "add", line, *ADMIN)
        with node("n2", OPTION):
            good("tally", "cluster", "remove", "n2", "--new-log-key", *ADMIN)
        good("tally", "trust", "update", "--timeout=100")
        good("tally", "snapshot", "save", "snapshot")
        check("key_not_encrypted" not in log.read_text(), log.read_text())
    for name in ("n1", "n2"):
        check(encrypted(f"{name}.data/node.key") and not Path(f"{name}.key").exists(), f"{name}: a plain key")
        check(Path(f"{name}.data/log.key").read_bytes().startswith(SEALED), f"{name}: a plain log key")


def bad_passphrases() -> None:
    start = ("tallyd", "run", "--config=n2.yaml")
    for command in (start, setup(2), ("tallyd", "check", "--data=n2.data")):
        refused(INVALID, "the key is encrypted", *command)
    for name, text, mode in (("wrong", "wrong horse", 0o600), ("empty", "", 0o600), ("open", "correct horse", 0o644)):
        Path(name).write_text(text)
        Path(name).chmod(mode)
    os.mkfifo("stuck")
    causes = {
        "wrong": "the passphrase in wrong is wrong",
        "empty": "the first line",
        "open": "mode 644",
        "absent": "No such file",
        ".": "not a regular file",
        "stuck": "no writer closed the pipe",
    }
    with open("stuck", "r+b", buffering=0):
        for name, cause in causes.items():
            refused(INVALID, cause, *VARIABLE, "tallyd", "run", "--config=n1.yaml", f"--passphrase-file={name}")
    key = Path("n2.data/node.key")
    key.write_text(key.read_text().replace("name n2", "name n3"))
    refused(INVALID, "altered", *start, OPTION)


def access(path: Path) -> tuple[object, ...]:
    status = path.stat()
    return status.st_uid, status.st_gid, status.st_mode, [os.getxattr(path, name) for name in os.listxattr(path)]


def conversion() -> None:
    key, log_key = Path("n1.data/node.key"), Path("n1.data/log.key")
    key.chmod(0o400)
    if os.geteuid() == 0:
        os.chown(log_key, 7400, 7401)
        # The list with which systemd lets a service's user read a credential.
        entries = ((1, 4, -1), (2, 4, 7400), (4, 0, -1), (16, 4, -1), (32, 0, -1))
        acl = b"\2\0\0\0" + b"".join(struct.pack("<HHi", *e) for e in entries)
        with contextlib.suppress(OSError):
            os.setxattr(key, "system.posix_acl_access", acl)
    before = access(key), access(log_key)
    good(*VARIABLE, "tally", "key", "passphrase", key, "--remove")
    plain = log_key.read_bytes()
    check(key.read_text().startswith("tally-key v1\nkind node\n") and len(plain) == 32, "not the released formats")
    text = key.read_text()
    seed = text.split()[-1]
    Path("link").symlink_to(key)
    with node("n1") as log:
        check("key_not_encrypted" in log.read_text(), "no warning about an unused passphrase")
        good("tally", "key", "passphrase", "link", f"--new-passphrase-file={SECRET}")
        check(before == (access(key), access(log_key)), "the conversion changed who has access")
        check(log_key.read_bytes().startswith(SEALED), "the conversion left a plain log key")
        # The node, which started with a plain key, must now seal its next log key.
        good("tally", "cluster", "add", good(*setup(9)).out.strip(), *ADMIN)
        good("tally", "cluster", "remove", "n9", "--new-log-key", *ADMIN)
    check(log_key.read_bytes().startswith(SEALED), "the running node wrote a plain log key")
    with node("n1"):  # no other member could supply the log key
        pass
    encrypt_cheaply(key, text)
    log_key.write_bytes(plain)  # as after an interrupted conversion
    with running("n1", "started", "tallyd", "run", "--config=n1.yaml"):
        pass
    for path in Path().rglob("*"):
        content = path.read_bytes() if path.is_file() and path.name != "ballast" else b""
        check(not any(s in content for s in (plain, seed.encode(), bytes.fromhex(seed))), f"{path} has a plain key")


def maintenance() -> None:
    Path("n1.data/witness").unlink()
    good("tallyd", "recover", "--data=n1.data", "--accept-loss", OPTION)
    good("tallyd", "check", "--data=n1.data", OPTION)


def witness() -> None:
    good("tally", "witness", "init", "--name=audit.example/w", "w")
    encrypt_cheaply(Path("w/key"), Path("w/key").read_text())
    good("tally", "witness", "status", "w")
    start = ("tally", "witness", "run", "w", "--json", f"--listen={NET}.5:7901", f"--from-log=http://{NET}.5:7900")
    refused(INVALID, "the key is encrypted", *start)
    with running("w", f"{NET}.5:7901", *VARIABLE, *start):
        pass


def recovery() -> None:
    """An encrypted root key recovers the ledger on a node whose passphrase comes from a pipe."""
    good("tally", "key", "passphrase", "root", f"--new-passphrase-file={SECRET}")
    piped = ("sh", "-c", 'echo correct horse | "$@" --passphrase-file=/dev/stdin', "-")
    line = good(*piped, *setup(3)).out.strip()
    check("passphrase_file" not in Path("n3.yaml").read_text(), "the pipe's path was kept")
    good(*VARIABLE, "tally", "cluster", "recover", "--snapshot=snapshot", "--key=root", line)
    good(*piped, "tallyd", "init", "--genesis=recovered/ledger.genesis", "--key=n3.key", "--data=n3.data")
    with running("n3", "log_key_held", *VARIABLE, "tallyd", "run", "--config=n3.yaml"):
        check(encrypted("n3.data/node.key"), "the recovered node has a plain key")


def main() -> None:
    os.environ.pop("TALLY_PASSPHRASE_FILE", None)
    with tempfile.TemporaryDirectory(prefix="tally-test-") as folder:
        os.chdir(folder)
        mount_secret("..1")
        for step in (creation, membership, bad_passphrases, conversion, maintenance, witness, recovery):
            step()


main()
