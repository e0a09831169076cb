"""The column `take`, in which a person chooses the files of a row's source that are the version.

The review and the recorder both call `register_options()`, so a row that passes the review has
passed the checks of `tally register`.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any

from .. import _scratch
from .._calls import call, chars
from .._mlflow.events import version_options
from .._tally import lib
from ..errors import InvalidError
from . import layout
from .scan import Entry

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

ASK = "?"  # the search has proposed the row; the review clears the cell unless it has a question
ALL = "all"  # every file, even if none is recognised as weights
TOP = "top"  # the same, without the subfolders
EACH = "each"  # the next search replaces the row with one for each model in the folder
CHOICES = ("", ASK, ALL, TOP, EACH)


def _needs_folder(source: Entry) -> bool:
    return source.is_file and not source.name.lower().endswith(".gguf")


@contextlib.contextmanager
def taken(path: Path, take: str) -> Iterator[Path]:
    """Provide the chosen files of a local source as `tally register` accepts them."""
    source = Entry(path.absolute())
    if _needs_folder(source):
        files = [source]
    elif take == TOP and source.entries:
        files = [one for one in source.entries if not (one.is_folder or one.is_folder_link)]
    else:
        yield path
        return
    with _scratch.download() as scratch:
        folder = scratch / source.name
        folder.mkdir()
        for file in files:
            (folder / file.name).symlink_to(file.path)
        yield folder


def question(path: Path, *, divisible: bool) -> str:
    """Return what a person must decide about a source, or "" if it is evidently one model.

    A source is `divisible` unless its files are temporary, as those of an archive are.
    """
    source = Entry(path)
    places = source.folders if layout.is_triton(source) else [source]
    if not any(map(layout.holds_model, places)):
        return (
            "no file is recognised as weights; if this is a model, enter all in the column take, "
            "and otherwise clear the version"
        )
    if _needs_folder(source):
        return (
            "this file is beside other models; if it needs no other file, enter all in the column "
            "take, and otherwise enter top there, and its folder as the source"
        )
    if why := layout.ambiguity(source):
        apart = "enter each for separate rows" if divisible else "unpack it for separate rows"
        return f"{why}; enter all in the column take for one version, or {apart}"
    return ""


def overlooked(path: Path, take: str) -> str:
    """Return what a folder that was left out has that a person may want to record, or ""."""
    source = Entry(path)
    if take == TOP or not source.is_folder or layout.is_collection(source):
        return ""
    if why := layout.ambiguity(source):
        return f"{why}; to record them, enter a version, and each in the column take"
    if take == ASK and layout.is_model(source):
        return "it holds a model; enter a version to record it"
    return ""


def triton_model_above(path: Path) -> Path | None:
    """Return the folder of the Triton model of which a path is only a version, or a part of one."""
    for inner in (path, path.parent):
        if layout.is_triton_version(inner.name) and layout.is_triton(Entry(inner.parent)):
            return inner.parent
    return None


def pending_split(path: Path) -> str:
    """Return the note of a row that has the answer `each`, but has not been replaced."""
    if Entry(path).is_folder:
        return "to divide this row, run the command with the folder tree as --from"
    return "only a local folder can be divided; enter all in the column take, or clear the version"


def caution(path: Path, take: str) -> str:
    """Return what may keep a server's copy of a source from matching the version, or ""."""
    source = Entry(path)
    if _needs_folder(source):
        return "a check needs this file, or a link to it, in a folder of its own"
    if take == TOP:
        return "a check needs these files without the subfolders" if source.folders else ""
    if take == ALL:
        return ""
    if why := layout.ambiguity(source):
        return f"{why}, which become one version"
    if not (surplus := layout.surplus(source)):
        return ""
    note = f"the version includes {surplus}, and a copy without them fails the check"
    if source.folders and not layout.components(source):
        return f"{note}; enter top in the column take to leave out all subfolders"
    return note


def check_files(folder: Path) -> None:
    """Raise the error with which any registration would refuse incomplete or damaged files."""
    call(lib.tally_model_check_files, chars(folder, []))


def _accepted(folder: Path, options: dict[str, Any]) -> dict[str, Any]:
    keep: list[Any] = []
    kind, any_files = chars(options.get("kind"), keep), options.get("any_files", False)
    call(lib.tally_model_check_version, chars(folder, keep), kind, any_files)
    return options


def register_options(folder: Path, base: str, take: str) -> dict[str, Any]:
    """Return the options with which `tally register` accepts a folder, or raise its error."""
    options = version_options(folder, base)
    if take in (ALL, TOP) and not options.get("any_files"):
        check_files(folder)  # the person has said that it is a model, but not that it is complete
        options["any_files"] = True
    try:
        return _accepted(folder, options)
    except InvalidError as refusal:
        if "kind" in options:  # a whole model may also be a quantised one
            with contextlib.suppress(InvalidError):
                return _accepted(folder, options | {"kind": "quantised"})
        raise _for_plan(refusal, folder, options) from None


def _for_plan(refusal: InvalidError, folder: Path, options: dict[str, Any]) -> InvalidError:
    """Add the change to the plan that helps, which is found by trying the check with it."""
    if "kind" in options and _succeeds(_accepted, folder, options | {"kind": None}):
        return InvalidError(
            "the base none is for whole models, but the files indicate an adapter; enter the base"
        )
    if _succeeds(check_files, folder) and _succeeds(_accepted, folder, {"any_files": True}):
        return InvalidError(
            f"{refusal} (with `tally register`, under the name in the plan); if the files are "
            "one model, enter all in the column take"
        )
    return refusal


def _succeeds(check: Callable[..., object], *arguments: object) -> bool:
    try:
        check(*arguments)
    except InvalidError:
        return False
    return True
