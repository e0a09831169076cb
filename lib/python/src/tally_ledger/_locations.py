"""Makes the files at a location available in a local folder, and records where they came from.

The folder of a download holds only the artifact's files, under their own names, so that its
manifest root does not depend on the kind of location.
"""

from __future__ import annotations

import contextlib
import logging
import os
import re
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, unquote

from . import _scratch
from ._archives import archive_at
from ._files import without_secret
from ._folder import Progress
from ._locations_download import Download, library, needs
from ._locations_oci import pull
from .errors import InvalidError, MismatchError, NotFoundError, SystemRefusedError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ._options import Option

log = logging.getLogger("tally_ledger")
# A version has no field for its source. RFC 2017 defines this media type for content at a URL.
EXTERNAL = 'message/external-body; access-type=URL; URL="'
_CLIENTS = {  # the module and the extra of each scheme that needs more than fsspec
    "hf": ("huggingface_hub", "huggingface"),
    "oci": ("oras", "oci"),
    "s3": ("s3fs", "s3"),
    "s3a": ("s3fs", "s3"),
}
_URL = re.compile(r"([a-z0-9]+::)*[a-z][a-z0-9+]+://", re.IGNORECASE)
_HUB = re.compile(
    r"hf://(?!spaces/|buckets/)(models/|(?P<data>datasets/))?(?P<repository>[\w.-]+(/[\w.-]+)?)"
    r"(@(?P<revision>refs/(pr|convert)/[\w.-]+|[^/@]+))?(/(?P<inside>.*?))?/*"
)
_CREDENTIALS = re.compile(
    r"(?<=s3://)[^/:?]*:[^?]*@"  # a key and its secret, which may contain slashes
    r"|(?<=://)[^/:?\[]*:(?!\d+[/?]|:)[^@]*@([^/?]*@)?"  # the same, but no host and port
    r"|(?<=://)(?<!hf://)(?<!abfs://)(?<!abfss://)[^/?]*@"  # a user, but no model or container
    r"|\?.*"
)
_QUERY = re.compile(r"(://[^\s?]*)\?[^\s'\"]*")


@dataclass(frozen=True)
class Fetched:
    """The files of a location.

    Attributes:
        folder: A local folder, or the file that a path names.
        origin: The location with its commit or digest, and without credentials.
        model: The files of a ModelKit's model, if the kit also has other files.
    """

    folder: Path
    origin: str
    model: Path | None = None


def is_remote(location: object) -> bool:
    """Tell whether a location is a URL. A `Path` never is."""
    return isinstance(location, str) and bool(_URL.match(location))


def public(location: str) -> str:
    """Return a location without the user, the password and the query that a URL may have."""
    return _CREDENTIALS.sub("", location) if is_remote(location) else location


def demand_client(location: str) -> Any:
    """Import the client library of a URL, or raise an error that names its extra."""
    return library(*_CLIENTS.get(location.partition("://")[0], ("fsspec", "fsspec")))


@contextlib.contextmanager
def fetched(location: str, progress: Callable[[int, int], None] | None = None) -> Iterator[Fetched]:
    """Provide the files of a location, and remove them on exit if they were downloaded.

    `progress` receives the bytes that have arrived and their total. By default, a terminal shows
    them. Every failure is a `TallyError`.
    """
    scheme = without_secret(location).partition("://")[0] if is_remote(location) else ""
    if scheme in ("", "file"):
        path = Path(unquote(re.sub("^file://(localhost)?", "", location)) if scheme else location)
        if not location or not os.path.exists(path):  # noqa: PTH110
            raise NotFoundError(f"{location!r} does not exist")
        yield Fetched(path, str(path.absolute()))
        return
    with contextlib.ExitStack() as stack:
        line = Progress()
        with _reading(location), line:
            download = Download(stack.enter_context(_scratch.download()), progress or line.show)
            origin = {"hf": _from_hub, "oci": pull}.get(scheme, _from_bucket)(location, download)
            if not any(download.folder.iterdir()):
                raise NotFoundError("it contains no files")
        yield Fetched(download.folder, origin, download.model)


@contextlib.contextmanager
def _reading(location: str) -> Iterator[None]:
    """Name the location in every error, and keep credentials out of it."""
    shown = public(location)
    try:
        yield
    except TallyError as error:
        raise type(error)(f"cannot fetch {shown}: {error.why}", error.remedy) from None
    except Exception as error:  # each client has its own exceptions
        status = getattr(getattr(error, "response", None), "status_code", None)
        absent = isinstance(error, FileNotFoundError) or status == 404
        cause = type(error).__name__
        if shown == location:  # or else the client's message may repeat a part of a password
            cause += ": " + _QUERY.sub(r"\1", " ".join(str(error).split()))
        raise (NotFoundError if absent else SystemRefusedError)(
            f"cannot fetch {shown}: {cause}",
            "check the location, and the address and credentials that its client is set up with",
        ) from None


# ---- buckets ----


def _from_bucket(location: str, download: Download) -> str:
    demand_client(location)
    fsspec = library("fsspec", "fsspec")
    with needs("fsspec"):  # fsspec's error names the protocol's package
        store, top = fsspec.core.url_to_fs(location, skip_instance_cache=True)
    files = _objects(store, top)
    download.expect(sum(entry["size"] or 0 for entry in files.values()))
    places = {name: download.place(name) for name in files}
    for name, entry in files.items():
        before = download.done
        hooks = {"report": lambda _, value, before=before: download.reach(before + value)}
        store.get_file(entry["name"], str(places[name]), callback=fsspec.Callback(hooks=hooks))
        download.reach(before + places[name].stat().st_size)
    # A bucket has no revision, so a writer could leave the download with files of two versions.
    cut = any(files[name]["size"] not in (None, places[name].stat().st_size) for name in files)
    if cut or _objects(store, top) != files:
        raise MismatchError("its files changed during the download", "try again")
    return public(location)


def _objects(store: Any, top: str) -> dict[str, dict[str, Any]]:
    """List the files at a path by their relative names, without the markers of directories."""
    store.invalidate_cache()
    found = store.info(top)
    if found.get("mimetype") == "text/html":
        raise InvalidError("it is a web page", "give the URL of a file, a bucket or a repository")
    if found["type"] == "file" and found["size"] != 0:
        return {PurePosixPath(top.partition("?")[0]).name: _facts(found) | {"name": top}}
    prefix = top.rstrip("/") + "/" if top else ""
    listed = store.find(top, detail=True)
    folders = {str(parent) for path in listed for parent in PurePosixPath(path).parents}
    return {
        path.removeprefix(prefix): _facts(entry)
        for path, entry in sorted(listed.items())
        if entry["size"] != 0
        or not (path in folders or path == top or path.endswith(("/", "_$folder$")))
    }


def _facts(entry: dict[str, Any]) -> dict[str, Any]:
    """Keep the attributes that a write changes, under the names that the common stores use."""
    names = ("name", "size", "ETag", "etag", "generation", "mtime")
    return {name: entry.get(name) for name in names}


# ---- the Hugging Face Hub ----


def _from_hub(location: str, download: Download) -> str:
    if not (parts := _HUB.fullmatch(location)):
        raise InvalidError(
            "it is not a valid location of a model or a data set",
            "write hf://[datasets/]ORG/NAME@REVISION[/FOLDER]",
        )
    hub = demand_client(location)
    repository, inside = parts["repository"], parts["inside"] or ""
    api, at = hub.HfApi(), {"repo_type": "dataset" if parts["data"] else "model"}
    at["revision"] = api.repo_info(
        repository, revision=unquote(parts["revision"] or "main"), **at
    ).sha
    sizes = {
        entry.path: entry.size
        for entry in api.list_repo_tree(repository, recursive=True, **at)
        if hasattr(entry, "size") and (not inside or f"{entry.path}/".startswith(f"{inside}/"))
    }
    prefix = inside[: inside.rfind("/") + 1] if inside in sizes else f"{inside}/".lstrip("/")
    places = {path: download.place(path.removeprefix(prefix)) for path in sizes}
    download.expect(sum(sizes.values()))
    for path, size in sizes.items():
        # With local_dir, the client keeps no second copy in its cache.
        to = hub.hf_hub_download(repository, path, local_dir=download.staging, **at)
        Path(to).rename(places[path])
        download.reach(download.done + size)
    return f"hf://{parts['data'] or ''}{repository}@{at['revision']}/{inside}".rstrip("/")


# ---- the record ----


@contextlib.contextmanager
def localised(
    command: str, folder: str | os.PathLike[str] | None, options: Mapping[str, Option]
) -> Iterator[tuple[str | os.PathLike[str] | None, dict[str, Option]]]:
    """Provide a command's folder locally, with the options that record where it came from."""
    given = dict(options)
    with contextlib.ExitStack() as stack:
        if is_remote(folder):
            files = stack.enter_context(fetched(str(folder)))
            folder = files.folder
            if command in ("register", "base register") and (files.model or archive_at(folder)):
                log.warning(
                    "%s is taken as a whole, so the unpacked model will not match it; "
                    "`tally import` registers the unpacked model",
                    files.origin,
                )
            if command.endswith("register"):
                given["source"] = given.get("source") or files.origin
        if command.endswith("register") and isinstance(source := given.get("source"), str):
            given["source"] = source = public(source)
            if command != "register" and (parts := _HUB.fullmatch(source)):
                name = "/".join(filter(None, parts.group("repository", "inside")))
                given["name"] = given.get("name") or name
                given["revision"] = given.get("revision") or parts["revision"]
        yield folder, given


def set_source(event: dict[str, Any], source: str) -> None:
    """Record in a version's registration where its files came from."""
    escaped = re.sub(r'["\\\x00-\x1f\x7f]', lambda found: quote(found[0]), source)
    event["artifacts"][0]["media_type"] = f'{EXTERNAL}{escaped}"'
