"""Finds the versions in a folder tree or a list of locations, and fetches their files."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .._folder import manifest_root
from .._locations import Fetched, demand_client, fetched, is_remote, public
from .._locations_download import needs
from .._mlflow.events import STANDALONE, flavours_of
from ..errors import InvalidError, NotFoundError
from .names import natural, tidy
from .plan import EDITED, Found, Row
from .table import column, parse, unguarded

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from types import ModuleType

log = logging.getLogger("tally_ledger")
MLFLOW = "mlflow:"
HINT_FILES = ("adapter_config.json", "MLmodel", "config.json", "README.md")
HINT_SIZE = 1 << 20  # the most that is read of each
_MARKERS = {"adapter_config.json", "MLmodel", "model_index.json", "saved_model.pb"}
_WEIGHTS = re.compile(
    r"\.(safetensors|gguf|bin|pt|pth|ckpt|onnx|pkl|pickle|joblib|skops|h5|keras|tflite|ubj|cbm"
    r"|npz|msgpack|nemo|pmml)$"
)
_PART_OF_GGUF = re.compile(r"-\d{5}-of-\d{5}|mmproj")
_WRAPPER = re.compile(r"adapter|artifacts?|lora|model|output|peft|weights", re.IGNORECASE)
_VERSION = re.compile(
    r"(v|ver|version|r|rev|release|run|exp|checkpoint|ckpt|epoch|step)?[ ._-]*\d"
    r"|(final|latest|best|current|old|new|prod|production|staging)(\b|_)",
    re.IGNORECASE,
)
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
    """List the versions of a source. `rows` are those that the plan already has."""
    if source.startswith(MLFLOW):
        return list(_registry().find(without_credentials(source).rstrip("/"), live, rows))
    if is_remote(source):
        raise InvalidError(
            "--from is a URL",
            "write mlflow:URI for an MLflow registry, or put other locations into a CSV file",
        )
    path = Path(source).resolve()
    if not path.exists():
        raise NotFoundError(f"{source} does not exist")
    return _in_tree(path) if path.is_dir() else _in_list(path)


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
def files(location: str) -> Iterator[Fetched]:
    """Provide all files of an absolute location."""
    with (_registry().fetched if location.startswith(MLFLOW) else fetched)(location) as found:
        yield found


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


def inspect(location: str) -> tuple[str, str]:
    """Return what the files at a location call their base, and their manifest root.

    Either may be "". The versions of MLflow are not meant to change, so they are only sampled.
    """
    if location.startswith(MLFLOW):
        with _registry().sampled(location, HINT_FILES) as folder:
            return _hint(folder), ""
    with files(location) as found:
        return _hint(found.folder), manifest_root(found.folder)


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


def _hint(folder: Path) -> str:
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


def _models_below(folder: Path, seen: set[Path]) -> list[Path]:
    """Return the folders and GGUF files that hold one model each."""
    if folder.resolve() in seen:
        return []
    seen.add(folder.resolve())
    if not os.access(folder, os.R_OK | os.X_OK):
        log.warning("%s was not searched, because you may not read it", folder)
        return []
    entries = [path for path in folder.iterdir() if not path.name.startswith((".", "__"))]
    entries.sort(key=lambda path: (path.is_symlink(), natural(path.name)))
    present = {path.name for path in entries}
    weights = [path for path in entries if _WEIGHTS.search(path.name) and not path.is_dir()]
    if present & _MARKERS or (weights and "config.json" in present):
        return [folder]
    below = []
    for path in entries:
        # A link within the tree, such as `latest`, is only another name of a version.
        if path.is_dir() and not (path.is_symlink() and seen & set(path.resolve().parents)):
            below += _models_below(path, seen)
    alone = [one for one in weights if one.suffix == ".gguf"]
    if any(_PART_OF_GGUF.search(one.name) for one in alone):
        alone = []
    if weights and not below and (len(alone) < len(weights) or len(alone) == 1):
        return [folder]
    for path in weights:
        if path not in alone:
            log.warning("%s is not listed, because its folder also holds other models", path)
    return alone + below


def _in_tree(top: Path) -> list[Found]:
    found = []
    for path in _models_below(top, set()):
        parts = list(path.relative_to(top).parts or [top.name])
        parts[-1] = parts[-1].removesuffix(".gguf")
        while len(parts) > 1 and _WRAPPER.fullmatch(parts[-1]):
            parts.pop()
        version = parts.pop() if _VERSION.match(parts[-1]) and len(parts) > 1 else "1"
        name = "/".join(parts)
        found.append(Found(Row(name=name, source=str(path)), tidy(name), tidy(version)))
    return found


# ---- a list of locations ----


def _in_list(path: Path) -> list[Found]:
    table = parse(str(path), path.read_bytes(), _LOCATION_COLUMNS)
    columns = [column(heading) for heading in table.headings]
    key = next(one for one in _LOCATION_COLUMNS if one in columns)
    found = []
    for number, cells in table.rows:
        given = {name: unguarded(cell.strip()) for name, cell in zip(columns, cells, strict=True)}
        if not given[key]:
            raise InvalidError(f"row {number} of {path} has no {key}")
        row = Row(source=absolute(without_credentials(given[key]), path.parent))
        for name in EDITED[1:]:
            setattr(row, name, given.get(name, ""))
        if row.base.startswith(("./", "../")):
            row.base = absolute(row.base, path.parent)
        short = re.sub("^model/([^/]+)/version/", r"\1/", given.get("version", ""))
        model, _, version = short.rpartition("/")
        last = re.split("[@:]", row.source.rstrip("/").rpartition("/")[2])[0]
        row.name, row.live = given.get("model") or model or last, row.environment
        found.append(Found(row, tidy(row.name), tidy(version or "1")))
    return found
