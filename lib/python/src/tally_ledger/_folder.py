"""Computes the manifest root of a folder."""

from __future__ import annotations

import os
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Generic, TextIO, TypeVar, cast

from ._calls import call, chars, digest, text, waits
from ._files import without_secret
from ._notes import routine_log
from ._tally import ffi, lib
from .errors import InvalidError, MismatchError, NotFoundError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import TracebackType

QUIET_S, EVERY_S = 0.3, 0.1
PATH_SIZE = 4096
DIFFERENCES_SIZE = 1024  # TALLY_DIFFERENCES_SIZE
HOW_TO_NAME_BASE = (
    "pass base=FOLDER for the model that you load the adapter on, or any_base=True to leave that "
    "model unchecked"
)
Folder = TypeVar("Folder", bound=str | os.PathLike[str])


class Progress:
    """A progress line that appears on a terminal while a large folder is hashed."""

    def __init__(self) -> None:
        self.to: TextIO | None = sys.stderr if sys.stderr and sys.stderr.isatty() else None
        self.started = time.monotonic()
        self.shown = 0.0

    def __enter__(self) -> Any:
        self.handle = ffi.new_handle(self)
        return self.handle

    def __exit__(
        self,
        kind: type[BaseException] | None,
        value: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if self.to and self.shown:
            self.to.write("\r\033[K")
            self.to.flush()

    def show(self, done: int, total: int) -> None:
        now = time.monotonic()
        if not self.to or now - self.started < QUIET_S or now - self.shown < EVERY_S:
            return
        self.shown = now
        rate = done / (now - self.started)
        left = (total - done) / rate if rate else 0
        part = 100 * done // total if total else 100
        self.to.write(
            f"\r{part:3} % of {total / 1e6:.0f} MB, {rate / 1e6:.0f} MB/s, {left:.0f} s left\033[K"
        )
        self.to.flush()


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_progress(context: Any, done: int, total: int) -> None:
    ffi.from_handle(context).show(done, total)


class Resolved(Generic[Folder]):
    """A path whose symbolic links are resolved once, so that moving one has no effect.

    Attributes:
        path: What to check. It is the given object, unless that has symbolic links.
    """

    def __init__(self, given: Folder) -> None:
        name = without_secret(given or "")
        self._given, self._name = given, name
        self._real = self._source = os.path.realpath(name)
        if name.lower().endswith(".gguf") and Path(name).is_file():
            last = Path(name).name
            if Path(self._real).name != last:  # the name of a single file is part of its root
                self._source = str(Path(name).parent.resolve() / last)
        self.path = self._like_given(self._source)

    def _like_given(self, path: str) -> Folder:
        name = self._name
        if not name or name.startswith("ollama:") or path == os.path.abspath(name):  # noqa: PTH100
            return self._given
        return cast("Folder", path if isinstance(self._given, str) else Path(path))

    def to_load(self) -> Folder:
        """Return the path for a loader. Call it after the check."""
        # Loaders recognise the format by the name, which a blob of the Hugging Face cache lacks.
        if self._source == self._real or not self._real.lower().endswith(".gguf"):
            return self.path
        if os.path.realpath(self._source) != self._real:
            raise MismatchError(f"{self._source} was moved during the check", "check it again")
        return self._like_given(self._real)


class Manifest:
    """The files of a folder at the time that they were hashed, and their manifest root."""

    def __init__(
        self,
        folder: str | os.PathLike[str],
        read: Any,
        *,
        for_gate: bool = False,
        stage: Any = ffi.NULL,
    ) -> None:
        manifest = ffi.new("struct tally_manifest *")
        key = ffi.new("struct tally_hash *")
        inputs, results = [chars(folder, [])], [manifest]
        if read is lib.tally_gate_read_staged:
            inputs.append(stage)
            results.append(key if for_gate else ffi.NULL)
        elif read is lib.tally_gate_read_strict:
            inputs.append(stage)
        with Progress() as context:
            call(read, *inputs, lib.on_progress, context, *results)
        self.behaviour = bytes(key.bytes)  # zeros if it was not computed
        self._manifest = ffi.gc(manifest, lib.tally_manifest_free)
        self._folder = folder
        self.left_out = manifest.ignored_count
        self.root = digest(manifest.root.bytes)

    def ignored(self) -> tuple[str, ...]:
        return tuple(text(self._manifest.ignored[n]) for n in range(self.left_out))

    def weight_keys(self) -> list[str]:
        """Return the keys of the weights, if the manifest was read for a gate."""
        keys = ffi.new("struct tally_hash[]", lib.TALLY_WEIGHT_KEYS_MAX)
        return [digest(keys[n].bytes) for n in range(lib.tally_weight_keys(self._manifest, keys))]

    def same_weights(self, client: Any, environment: str) -> tuple[str, str]:
        """Return a version with these weights and the files that differ from it, or "" for each."""
        keep: list[Any] = []
        same = ffi.new("struct tally_same_weights *")
        place, folder = chars(environment, keep), chars(self._folder, keep)
        call(lib.tally_client_same_weights, client, place, folder, self._manifest, same)
        return text(same.version), text(same.differences)

    def differences(self, client: Any, subject: str) -> str:
        """Return the files in which the folder differs from a registered base or version."""
        keep: list[Any] = []
        found = ffi.new("char[]", DIFFERENCES_SIZE)
        name, folder = chars(subject, keep), chars(self._folder, keep)
        call(lib.tally_client_differences, client, name, folder, self._manifest, found)
        return text(found)

    def check_apart(
        self, to: str | os.PathLike[str], copy: str | os.PathLike[str] | None = None
    ) -> None:
        """Raise an error unless `to` is separate from these files, or from their `copy`."""
        keep: list[Any] = []
        folder = chars(self._folder if copy is None else copy, keep)
        call(lib.tally_manifest_check_apart, self._manifest, folder, chars(to, keep))

    def copy(self, to: str | os.PathLike[str], stage: Any = ffi.NULL) -> None:
        """Copy exactly the files that were hashed, or fail if one has changed and is not staged."""
        keep: list[Any] = []
        with Progress() as context:
            call(
                lib.tally_stage_copy,
                stage,
                self._manifest,
                chars(self._folder, keep),
                chars(to, keep),
                lib.on_progress,
                context,
            )
        for path in self.ignored():
            routine_log.info("%s was not copied, because it is not part of the artifact", path)


@dataclass
class Files:
    """What a question knows about an artifact or a base: its root, and perhaps its files."""

    root: str
    manifest: Manifest | None = None
    copied: bool = False  # the caller loads a copy
    directory: str | None = None  # where the files are now, if not where they were hashed
    weights: bytes = b""  # the digests that a gate computed, so that it need not read them again
    behaviour: bytes = bytes(32)  # their behaviour key, or zeros if it is not known

    @classmethod
    def of(cls, manifest: Manifest, *, copied: bool = False) -> Files:
        return cls(manifest.root, manifest, copied, behaviour=manifest.behaviour)

    def folder(self) -> str | os.PathLike[str] | None:
        """Return where the files are, or None if only their root is known."""
        return (self.directory or self.manifest._folder) if self.manifest else None

    def fill(self, to: Any, keep: list[Any]) -> None:
        """Set a struct tally_gate_files."""
        if self.manifest is not None:
            to.directory = chars(self.folder(), keep)
            to.manifest, to.copied = self.manifest._manifest, self.copied


def manifests(
    folder: str | os.PathLike[str],
    *,
    for_gate: bool = False,
    strict: bool = False,
    stage: Any = ffi.NULL,
) -> Iterator[Manifest]:
    """Yield the folder's manifest, then one that includes files left by other programs, if any.

    Roots that the first release of Tally recorded include such files, so a lookup tries both.
    With `for_gate`, the same pass computes the behaviour key that a gate needs of an artifact.
    With `strict`, it instead computes the weight digests for a strict question.
    """
    read = lib.tally_gate_read_strict if strict else lib.tally_gate_read_staged
    manifest = Manifest(folder, read, for_gate=for_gate, stage=stage)
    yield manifest
    if manifest.left_out:
        yield Manifest(folder, lib.tally_manifest_read)


def base_folder(base: str | os.PathLike[str]) -> str | os.PathLike[str]:
    """Return the cached snapshot if `base` is a hub id and not a path, or else `base`."""
    if not isinstance(base, str) or base.startswith("ollama:") or os.path.lexists(base):
        return base
    path = ffi.new("char[]", PATH_SIZE)
    try:
        call(lib.tally_hub_find, chars(base, []), path, PATH_SIZE)
    except InvalidError:
        return base
    return os.fsdecode(ffi.string(path))


def named_base(artifact: Files) -> str | None:
    """Work like `find_base()`, for files that are hashed already."""
    keep: list[Any] = []
    files, path = ffi.new("struct tally_gate_files *"), ffi.new("char[]", PATH_SIZE)
    artifact.fill(files, keep)
    try:
        call(lib.tally_gate_find_base, files, path, PATH_SIZE)
    except NotFoundError as problem:
        raise NotFoundError(problem.why, HOW_TO_NAME_BASE) from None
    return os.fsdecode(ffi.string(path)) or None


def is_adapter(files: Files) -> bool:
    try:
        return files.manifest is not None and named_base(files) is not None
    except NotFoundError:
        return True


@waits
def find_base(folder: str | os.PathLike[str]) -> str | None:
    """Return the folder of the base model that an adapter's configuration names.

    That is a path, or a snapshot in the Hugging Face cache. The result is None for an artifact that
    needs no base. Pass it both to `Ledger.approved()` and to your loader, which could otherwise
    download another revision.

    Raises:
        NotFoundError: The adapter names no base that exists on this machine.
    """
    base = named_base(Files.of(next(manifests(folder))))
    return base and Resolved(base).path


def data_manifests(path: str | os.PathLike[str]) -> Iterator[Manifest]:
    """Work like `manifests()`, but also accept one file, as a data set may be."""
    if Path(without_secret(path)).is_file():
        return iter([Manifest(path, lib.tally_manifest_read_file)])
    return manifests(path)


@waits
def manifest_root(folder: str | os.PathLike[str]) -> str:
    """Return the manifest root of a folder: 64 hexadecimal digits that identify its files.

    As in `tally register`, files that other programs leave behind, such as `.DS_Store`, are
    ignored. One file has the root of a folder that contains only that file.
    """
    return next(data_manifests(folder)).root
