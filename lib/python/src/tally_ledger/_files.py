"""Reads the files that a caller names, which may be pipes, and writes receipts."""

from __future__ import annotations

import contextlib
import os
import stat
import threading
from pathlib import Path

from ._seeds import hides_seeds
from ._tally import ffi, lib
from .errors import _SECRET, ConflictError, InvalidError

_RECEIPT = b"c2sp.org/tlog-proof@v1"
_pipes: dict[tuple[int, int], int] = {}  # from a pipe's device and inode to a copy of its content
_pipes_lock = threading.Lock()


def without_secret(value: str | os.PathLike[str]) -> str:
    """Return a path or a name as a string, unless it is the text of a secret key."""
    found = os.fsdecode(value)
    if _SECRET.search(found):
        raise InvalidError(
            "an argument or a variable contains the text of a secret key",
            "pass the path of the key's file, or of a pipe",
        )
    return found


def _file_in_memory(data: bytes) -> int:
    """Return the descriptor of a file with the data, which may be a secret key."""
    descriptor: int = lib.memfd_create(b"tally-pipe", lib.MFD_CLOEXEC)
    if descriptor < 0:
        raise OSError(ffi.errno, os.strerror(ffi.errno))
    with os.fdopen(descriptor, "wb", closefd=False) as copy:
        copy.write(data)
    return descriptor


def rereadable(path: str | os.PathLike[str] | None) -> str | None:
    """Return a path that can be read repeatedly: the same one, or that of a copy of a pipe."""
    if path is None:
        return None
    name = without_secret(path)
    try:
        status = Path(name).stat()
    except OSError:
        return name  # the reader reports the error
    if not stat.S_ISFIFO(status.st_mode):
        return name
    pipe = (status.st_dev, status.st_ino)
    with _pipes_lock:
        if pipe not in _pipes:
            _pipes[pipe] = _file_in_memory(Path(name).read_bytes())
        return f"/proc/self/fd/{_pipes[pipe]}"


def read(path: str | os.PathLike[str]) -> bytes:
    return Path(rereadable(path) or path).read_bytes()


def _create(path: Path, data: bytes) -> None:
    """Create a file that must not exist, atomically if the file system has hard links."""
    temporary = path.with_name(f".tally-{os.urandom(8).hex()}~")
    try:
        temporary.write_bytes(data)
        os.link(temporary, path)
    except FileExistsError:
        raise
    except OSError:
        with path.open("xb") as file:
            file.write(data)
    finally:
        with contextlib.suppress(OSError):
            temporary.unlink()


def _record(receipt: bytes) -> list[bytes]:
    """Return the lines that identify a receipt's record, whatever its checkpoint."""
    return [line.rstrip() for line in receipt.splitlines()[1:3]]


@hides_seeds
def replace_file(to: str | os.PathLike[str], data: bytes) -> None:
    """Replace the contents of a file, so that a reader sees either the old or the new ones."""
    path = Path(to)
    temporary = path.with_name(f".{path.name}.{os.urandom(8).hex()}")
    try:
        _create(temporary, data)
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


@hides_seeds
def save_receipt(to: str | os.PathLike[str], data: bytes) -> None:
    path = Path(without_secret(to))
    try:
        _create(path, data)
    except FileExistsError:
        there = path.read_bytes() if path.is_file() else b""
        if _RECEIPT not in there[:64]:
            text = there.decode("latin-1")
            if _SECRET.search(text) or "tally-key v2" in text or "# tally ledger " in text:
                raise ConflictError(
                    f"{path} holds a key or a trust file, which is never overwritten",
                    "choose another path",
                ) from None
            path.write_bytes(data)
        elif _record(there) != _record(data):
            raise ConflictError(
                f"{path} holds the receipt of another record, and a receipt is never overwritten",
                "choose another path",
            ) from None
