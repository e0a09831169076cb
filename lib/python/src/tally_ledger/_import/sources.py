"""Finds the versions in a folder tree or a list of locations, and fetches their files."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .. import _scratch
from .._archives import archive_at, is_archive, unpack
from .._folder import manifest_root
from .._locations import Fetched, demand_client, fetched, is_remote, public
from .._locations_download import Download, needs
from .._mlflow.events import STANDALONE, flavours_of
from ..errors import InvalidError, NotFoundError
from . import naming
from .names import spell, tidy
from .plan import EDITED, Found, Row
from .table import column, parse, unguarded
from .tree import Search

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from types import ModuleType

    from .plan import Plan
    from .tree import Skipped

log = logging.getLogger("tally_ledger")
MLFLOW = "mlflow:"
HINT_FILES = ("adapter_config.json", "MLmodel", "config.json", "README.md")
HINT_SIZE = 1 << 20  # the most that is read of each
_LOCATION_COLUMNS = ("location", "source", "path", "uri", "url")


def _registry() -> ModuleType:
    # MLflow reads these when it is imported. Its own defaults retry for minutes.
    os.environ.setdefault("MLFLOW_DISABLE_TELEMETRY", "true")
    os.environ.setdefault("MLFLOW_ENABLE_ARTIFACTS_PROGRESS_BAR", "false")
    os.environ.setdefault("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "2")
    with needs("mlflow"):
        from . import registry
    return registry


def find(source: str, live: Mapping[str, str], rows: list[Row]) -> list[Found]:
    """List the versions of a registry or a list. `rows` are those that the plan already has."""
    if source.startswith(MLFLOW):
        return list(_registry().find(without_credentials(source).rstrip("/"), live, rows))
    if is_remote(source):
        raise InvalidError(
            "--from is a URL",
            "write mlflow:URI for an MLflow registry, or put other locations into a CSV file",
        )
    found = _in_list(source)
    listed = {one.row.source for one in found}
    for row in rows:  # a plan may have several lists, so such a row keeps its environment
        if row.live and not row.source.startswith(MLFLOW):
            row.unlisted = row.source not in listed
    return found


def without_credentials(location: str) -> str:
    """Return a location that a plan may contain, and refuse any other."""
    url = location.removeprefix(MLFLOW)
    if public(url) != url:
        raise InvalidError(
            "a location contains credentials or a query, which the plan would disclose",
            "pass credentials in the environment, for example as MLFLOW_TRACKING_PASSWORD",
        )
    return location


def is_url(location: str) -> bool:
    return location.startswith(MLFLOW) or is_remote(location)


def absolute(location: str, folder: Path) -> str:
    """Resolve a location in a file that is in `folder`."""
    if is_url(location):
        return location
    return os.path.normpath(folder.absolute() / os.path.expanduser(location))  # noqa: PTH111


@contextlib.contextmanager
def files(location: str, registered: str = "") -> Iterator[Fetched]:
    """Provide the files that a server loads from an absolute location.

    An archive or a ModelKit stays whole if it then has the manifest root `registered`.
    """
    if location.startswith(MLFLOW):  # MLflow serves its files as they are
        with _registry().fetched(location) as found:
            yield found
        return
    with fetched(location) as found:
        served = found.model or found.folder
        archive = archive_at(served)
        if not archive and not found.model:
            yield found
        elif registered and found.folder.is_dir() and manifest_root(found.folder) == registered:
            log.warning(
                "the whole archive or ModelKit is registered, so the unpacked model fails the "
                "check; add a row with a new version name to register that too"
            )
            yield found
        elif archive:
            with _scratch.download() as scratch:
                download = Download(scratch, lambda *_: None)
                folder = unpack(archive, download)
                if folder != download.folder and not registered:
                    inside = folder.relative_to(download.folder)
                    log.warning("a check needs the folder %s of the unpacked archive", inside)
                yield Fetched(folder, found.origin)
        else:
            if not registered:
                log.warning("a check needs only the model of this ModelKit, not the whole kit")
            yield Fetched(served, found.origin)


def check(location: str) -> None:
    """Raise the errors of an absolute location that are evident without a download."""
    if location.startswith(MLFLOW):
        _registry()
    elif is_remote(location):
        if not location.startswith("file:"):
            demand_client(location)
    elif not os.path.exists(location):  # noqa: PTH110
        how = "if a spreadsheet has replaced letters with ?, restore them and save it as CSV UTF-8"
        raise NotFoundError(f"{location} does not exist", how if "?" in location else "")


def sampled_hint(location: str) -> str:
    """Return what a version of MLflow calls its base, without downloading its weights."""
    with _registry().sampled(location, HINT_FILES) as folder:
        return hint(folder)


# ---- what the files say ----


def _text(path: Path) -> str:
    try:
        with path.open("rb") as file:
            return file.read(HINT_SIZE).decode("utf-8-sig", "replace")
    except OSError:
        return ""


def _setting(path: Path, *keys: str) -> str:
    """Return the first of these settings that a JSON file has as a text."""
    try:
        settings: dict[str, Any] = dict(json.loads(_text(path)))
    except (ValueError, TypeError, RecursionError):
        return ""
    values = (settings.get(key) for key in keys)
    return next((value.strip() for value in values if value and isinstance(value, str)), "")


def hint(folder: Path) -> str:
    """Return what the files of a version call their base, or ""."""
    top = folder / "adapter_config.json"
    whole = (folder / "config.json").exists()  # an adapter below a whole model is a checkpoint
    for config in [top, *([] if whole else sorted(folder.glob("*/adapter_config.json")))]:
        if base := _setting(config, "base_model_name_or_path", "model", "model_name"):
            revision = _setting(config, "revision")
            return f"{base}@{revision}" if revision else base
    if flavours_of(folder) & STANDALONE:
        return "none"
    card = re.match(r"---\s.*?^---", _text(folder / "README.md"), re.DOTALL | re.MULTILINE)
    named = card and re.search(r"""^base_model:\s*(?:- +)?["']?([^\s"'\[]+)""", card[0], re.M)
    base = named[1] if named else _setting(folder / "config.json", "_name_or_path")
    return "" if base == "." or Path(base).name == folder.name else base  # it names itself


# ---- a folder tree ----


def in_tree(top: Path, path: Path) -> Found:
    """Propose the row of a folder or a file in a tree."""
    reading = naming.read(str(path))
    row = Row(name=naming.name_below(top, reading), source=str(path))
    return Found(row, tidy(row.name), tidy(reading.version), reading.family)


def is_tree(source: str) -> bool:
    return source != "-" and not is_url(source) and Path(source).is_dir()


def _inherit(part: Row, whole: Row, proposed_base: str) -> None:
    """Give a part of a divided row the cells of that row."""
    part.owner, part.risk_tier, part.licence = whole.owner, whole.risk_tier, whole.licence
    part.environment, part.others = whole.environment, dict(whole.others)
    own_base = hint(Path(part.source))
    if not own_base:
        part.base = whole.base
    elif whole.base not in ("", own_base, proposed_base):
        part.ignore(f"the base {whole.base} is ignored, because this part's files name {own_base}")


def search(source: str, plan: Plan) -> tuple[list[Found], list[Skipped]]:
    """List the versions and the skipped files of a tree, and remove the rows that are split."""
    top = Path(source).resolve()
    local = [row for row in plan.rows if row.source and not is_url(row.source)]
    result = Search(top, {Path(absolute(row.source, plan.path.parent)): row for row in local})
    found = []
    for path, row in result.kept.items():
        found.append(in_tree(top, path))
        found[-1].row.source = row.source  # as the plan spells it
    replaced = set(result.split.values())
    for path, take in result.new.items():
        found.append(in_tree(top, path))
        row = found[-1].row
        row.take = take
        if whole := result.split.get(path):  # the row stays, for the model at the folder's top
            row.source, whole.take, whole.manifest_root = whole.source, take, ""
            replaced.remove(whole)
        elif above := next((one for one in path.parents if one in result.split), None):
            whole, proposed = result.split[above], in_tree(top, above)
            _inherit(row, whole, hint(above))
            if above not in result.new and whole.version != spell(proposed.model, proposed.version):
                row.ignore(f"the name {whole.version} is ignored, because its row was divided")
    plan.rows = [row for row in plan.rows if row not in replaced]
    return found, list(result.skipped.values())


# ---- a list of locations ----


def _read_list(source: str) -> tuple[bytes, Path]:
    """Return the content of a list, and the folder at which its relative paths start."""
    path = Path(source)
    if source in ("-", "/dev/stdin"):
        return sys.stdin.buffer.read() if sys.stdin else b"", Path()
    if not path.exists():
        raise NotFoundError(f"{source} does not exist")
    if is_archive(path.name):
        raise InvalidError(f"{source} is an archive", "pass its folder, or a list that names it")
    has_folder = path.is_file() and not source.startswith(("/dev/fd/", "/proc/self/fd/"))
    return path.read_bytes(), path.resolve().parent if has_folder else Path()


def _in_list(source: str) -> list[Found]:
    data, folder = _read_list(source)
    title = "standard input" if source == "-" else source
    table = parse(title, data, _LOCATION_COLUMNS)
    columns = [column(heading) for heading in table.headings]
    key = next(one for one in _LOCATION_COLUMNS if one in columns)
    listed = []
    for number, cells in table.rows:
        given = {name: unguarded(cell.strip()) for name, cell in zip(columns, cells, strict=True)}
        if not given[key]:
            raise InvalidError(f"row {number} of {title} has no {key}")
        row = Row(source=absolute(without_credentials(given[key]), folder))
        for name in EDITED[1:]:
            setattr(row, name, given.get(name, ""))
        if row.base.startswith(("./", "../")):
            row.base = absolute(row.base, folder)
        short = re.sub("^model/([^/]+)/version/", r"\1/", given.get("version", ""))
        model, _, version = short.rpartition("/")
        row.name, row.live = given.get("model") or model, row.environment
        if row.name and version:
            row.version = spell(tidy(row.name), tidy(version))
        listed.append((row, version, naming.read(row.source)))
    proposed = naming.distinct_names(reading for row, _, reading in listed if not row.name)
    found = []
    for row, version, reading in listed:
        family = () if row.name else reading.family
        row.name = row.name or proposed[reading.parts]
        found.append(Found(row, tidy(row.name), tidy(version or reading.version), family))
    return found
