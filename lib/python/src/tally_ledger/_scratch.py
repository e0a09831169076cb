"""Temporary folders that a later process deletes if their owner was killed."""

import contextlib
import fcntl
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path


def new_folder(prefix: str) -> tuple[str, int]:
    """Delete the folders of killed processes, and return a new one and its lock's descriptor."""
    name = f"lock-{os.uname().nodename}"  # a shared file system may not share locks between hosts
    for folder in Path(tempfile.gettempdir()).glob(prefix + "*"):
        with contextlib.suppress(OSError):
            if folder.lstat().st_uid == os.getuid():
                with (folder / name).open("r+b") as old:
                    fcntl.flock(old, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    shutil.rmtree(folder)
    new = tempfile.mkdtemp(prefix=prefix)
    lock, path = tempfile.mkstemp(dir=new)
    with contextlib.suppress(OSError):  # without a lock file, no other process deletes the folder
        fcntl.flock(lock, fcntl.LOCK_EX)
        Path(path).rename(Path(new, name))
    return new, lock


def remove(folder: str, lock: int, owner: int) -> None:
    """Release a folder that the process `owner` created."""
    if os.getpid() == owner:  # a forked worker must leave its parent's files
        shutil.rmtree(folder, ignore_errors=True)
    os.close(lock)


@contextlib.contextmanager
def download() -> Iterator[Path]:
    """Provide a folder for a download. It contains a lock, so the files belong in a subfolder."""
    folder, lock = new_folder("tally-download-")
    owner = os.getpid()
    try:
        yield Path(folder)
    finally:
        remove(folder, lock, owner)
