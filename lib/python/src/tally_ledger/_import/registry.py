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
from mlflow.prompt.constants import _PROMPT_SOURCE_PLACEHOLDERS

from .._locations import Fetched
from .._mlflow.locate import downloaded, locate, reading
from .._mlflow.names import environments, model_segment, segment, stages
from .._mlflow.tags import BASE_TAG, TIER_TAG
from ..errors import InvalidError, NotFoundError, SystemRefusedError
from .plan import Found, Row
from .sources import MLFLOW, log, without_credentials

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping

PAGE = 1000


class RegistryError(SystemRefusedError):
    """The registry does not answer, so every other version would fail too."""

    retry = True


@functools.lru_cache(maxsize=1)
def _client(registry: str) -> Any:
    uri = without_credentials(registry).removeprefix(MLFLOW)
    if not uri:
        raise InvalidError("mlflow: lacks the registry's URI", "write mlflow:https://HOST")
    # MLflow resolves the URIs of artifacts with these global settings.
    mlflow.set_tracking_uri(uri.replace("databricks-uc", "databricks", 1))
    mlflow.set_registry_uri(uri)
    return mlflow.MlflowClient()


@contextlib.contextmanager
def _asking(registry: str) -> Iterator[Any]:
    try:
        yield _client(registry)
    except MlflowException as error:
        if error.error_code == "RESOURCE_DOES_NOT_EXIST":
            raise NotFoundError(error.message) from error
        if error.error_code == "PERMISSION_DENIED":
            raise InvalidError(f"{registry} denies access: {error.message}") from error
        raise RegistryError(f"cannot read {registry}: {error.message}") from error


def _pages(search: Callable[..., Any]) -> Iterator[Any]:
    token = None
    while True:
        page = search(max_results=PAGE, page_token=token)
        yield from page
        if not (token := page.token):
            return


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
    with _asking(registry) as client:
        models = {model.name: model for model in _pages(client.search_registered_models)}
        versions = [one for one in _pages(client.search_model_versions) if one.name in models]
    versions.sort(key=lambda one: (one.name, int(one.version)))
    latest = {one.name: one for one in versions}
    listed = set()
    for version in versions:
        if version.source in _PROMPT_SOURCE_PLACEHOLDERS:
            continue
        model, number = models[version.name], str(version.version)
        if version.status != "READY":  # its files may be incomplete
            log.warning("%s/%s is not listed, because it is %s", model.name, number, version.status)
            continue
        labels = sorted(alias for alias, to in model.aliases.items() if str(to) == number)
        if version.current_stage in ("Staging", "Production"):
            labels.append(version.current_stage)
        if "latest" in governed and latest[model.name] is version:
            labels.append("latest")
        tags = model.tags | version.tags
        row = Row(name=model.name, source=f"{registry}#{model.name}/{number}")
        row.base = tags.get(BASE_TAG, "")
        row.risk_tier = tags.get(TIER_TAG, "")
        row.live = " ".join(f"{one}={governed[one]}" if one in governed else one for one in labels)
        row.environment = " ".join(sorted({governed[one] for one in labels if one in governed}))
        listed.add(row.source)
        yield Found(row, model_segment(model.name), number, former=segment(model.name))
    for row in ours:
        if row.live and row.source not in listed:
            row.live = row.environment = ""


def _locate(location: str) -> tuple[Any, str]:
    registry, _, version = location.partition("#")
    name, _, number = version.rpartition("/")
    with _asking(registry) as client:
        uri = client.get_model_version_download_uri(name, number)
    with reading(location):
        # Only the repository of a models:/ URI obtains the credentials of a managed registry.
        managed = registry.startswith((f"{MLFLOW}databricks", f"{MLFLOW}uc:"))
        return locate(f"models:/{version}" if managed else uri)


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
