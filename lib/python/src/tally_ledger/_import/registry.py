"""Reads an MLflow registry through its client. A version is at mlflow:URI#NAME/NUMBER."""

from __future__ import annotations

import contextlib
import functools
import posixpath
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

import mlflow
from mlflow.exceptions import MlflowException

from .._locations import Fetched
from .._mlflow.locate import downloaded, locate, reading
from .._mlflow.names import environments, model_segment, segment, stages
from .._mlflow.tags import BASE_TAG, TIER_TAG
from ..errors import InvalidError
from .plan import Found, Row
from .registry_search import MANAGED, asking, search, tracking_uri
from .sources import MLFLOW, log, without_credentials

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping


@functools.lru_cache(maxsize=1)
def _client(registry: str) -> Any:
    uri = without_credentials(registry).removeprefix(MLFLOW)
    if not uri:
        raise InvalidError("mlflow: lacks the registry's URI", "write mlflow:https://HOST")
    if int(mlflow.__version__.partition(".")[0]) < 3:
        raise InvalidError(
            f"MLflow {mlflow.__version__} is installed, but the importer needs the client of "
            "MLflow 3, which also reads older servers",
            "run pip install 'tally-ledger[mlflow]' in a separate virtual environment",
        )
    with asking(registry):
        # MLflow resolves the URIs of artifacts with these global settings.
        mlflow.set_tracking_uri(tracking_uri(uri))
        mlflow.set_registry_uri(uri)
        return mlflow.MlflowClient()


def _environments(live: Mapping[str, str], rows: Collection[Row]) -> dict[str, str]:
    """Map aliases and stages as `live` does, or else an earlier run, or else the store."""
    pairs = (word.partition("=") for row in rows for word in row.live.split())
    earlier = {name: environment for name, _, environment in pairs if environment}
    try:
        return environments() | stages() | earlier | dict(live)
    except MlflowException as error:
        raise InvalidError(error.message) from None


def find(registry: str, live: Mapping[str, str], rows: Collection[Row]) -> Iterator[Found]:
    """Yield the versions, under the names that the registry store gives them."""
    ours = [row for row in rows if row.source.startswith(MLFLOW)]
    if other := {row.source.partition("#")[0] for row in ours} - {registry}:
        raise InvalidError(
            f"the plan has versions from {min(other)}",
            "use one plan for each registry, or replace the address in the column source",
        )
    governed = _environments(live, ours)
    models, listed = search(registry, _client(registry)), set()
    for name, versions in models.items():
        if versions and "latest" in governed:
            versions[-1].labels.append("latest")
        for version in versions or ():
            number, labels = str(version.number), version.labels
            if version.status != "READY":  # its files may be incomplete
                log.warning("%s/%s is not listed, because it is %s", name, number, version.status)
                continue
            row = Row(name=name, source=f"{registry}#{name}/{number}")
            row.base = version.tags.get(BASE_TAG, "")
            row.risk_tier = version.tags.get(TIER_TAG, "")
            words = (f"{one}={governed[one]}" if one in governed else one for one in labels)
            row.live = " ".join(words)
            row.environment = " ".join(sorted({governed[one] for one in labels if one in governed}))
            listed.add(row.source)
            yield Found(row, model_segment(name), number, former=segment(name))
    unread = {f"{registry}#{name}" for name, versions in models.items() if versions is None}
    for row in ours:
        if row.live and row.source not in listed and row.source.rpartition("/")[0] not in unread:
            row.live = row.environment = ""


def _locate(location: str) -> tuple[Any, str]:
    registry, _, version = location.partition("#")
    name, _, number = version.rpartition("/")
    with asking(registry):
        uri = _client(registry).get_model_version_download_uri(name, number)
    with reading(location):
        # Only the repository of a models:/ URI obtains the credentials of a managed registry.
        return locate(f"models:/{version}" if registry.startswith(MANAGED) else uri)


@contextlib.contextmanager
def fetched(location: str) -> Iterator[Fetched]:
    """Provide the files of a version."""
    with downloaded(location, *_locate(location)) as folder:
        yield Fetched(Path(folder), location)


@contextlib.contextmanager
def sampled(location: str, wanted: Collection[str]) -> Iterator[Path]:
    """Provide a folder with only the files of these names, from the top and from peft/."""
    repository, top = _locate(location)
    with tempfile.TemporaryDirectory() as folder:
        with reading(location):
            paths = [entry.path for entry in repository.list_artifacts(top)]
            if (peft := posixpath.join(top, "peft")) in paths:
                paths += [entry.path for entry in repository.list_artifacts(peft)]
            paths = [path for path in paths if posixpath.basename(path) in wanted]
            adapter = [path for path in paths if path.endswith("adapter_config.json")]
            for path in adapter or paths:
                repository.download_artifacts(path, folder)
        yield Path(folder, top)
