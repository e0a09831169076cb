"""The folder that receives a download, and the optional client libraries that fill it."""

from __future__ import annotations

import contextlib
import importlib
import shutil
from typing import TYPE_CHECKING, Any

from .errors import InvalidError, MalformedError, SystemRefusedError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path


@contextlib.contextmanager
def needs(extra: str) -> Iterator[None]:
    """Turn a failed import into an error that names the package's extra."""
    try:
        yield
    except ImportError as missing:
        remedy = f"run pip install 'tally-ledger[{extra}]'"
        if extra == "fsspec":
            remedy += ", and install the package of the URL's protocol"
        raise InvalidError(f"a client library is missing ({missing})", remedy) from None


def library(module: str, extra: str) -> Any:
    """Import a module that an extra installs."""
    with needs(extra):
        return importlib.import_module(module)


class Download:
    """Places files whose names a server chose, and reports progress.

    Attributes:
        folder: The folder of the files. It contains no symbolic links.
        staging: A path on the same file system, for a client's own temporary files.
        model: The files of the model, if the artifact says that it also has other files.
        done: The number of bytes that have arrived.
    """

    def __init__(self, scratch: Path, progress: Callable[[int, int], None]) -> None:
        self.folder, self.staging = scratch / "files", scratch / "staging"
        self.folder.mkdir()
        self.model: Path | None = None
        self.done = self._total = 0
        self._progress = progress

    def expect(self, total: int) -> None:
        """Announce the size of the whole download."""
        self.demand_space(total)
        self._total = total

    def demand_space(self, size: int) -> None:
        """Raise an error unless the disk has room for `size` more bytes."""
        if size > (free := shutil.disk_usage(self.folder).free):
            raise SystemRefusedError(
                f"the files need {size / 1e6:.0f} MB, but {self.folder.parent.parent} has only "
                f"{free / 1e6:.0f} MB free",
                "set TMPDIR to a folder on a larger disk",
            )

    def reach(self, done: int) -> None:
        """Report the number of bytes that have arrived so far."""
        self.done = done
        self._progress(done, max(done, self._total))

    def place(self, name: str) -> Path:
        """Return the path for a new file, and create its folders."""
        if "\0" in name or "\\" in name or not {"", ".", ".."}.isdisjoint(name.split("/")):
            raise MalformedError(
                f"the file name {name!r} is not a plain relative path", "rename it at the source"
            )
        path = self.folder / name
        with contextlib.suppress(FileExistsError, NotADirectoryError):
            path.parent.mkdir(parents=True, exist_ok=True)
        if path.exists() or not path.parent.is_dir():
            raise MalformedError(
                f"the file name {name!r} conflicts with another one", "rename it at the source"
            )
        return path
