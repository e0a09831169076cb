"""Lists the versions in each kind of registry that MLflow's client can read.

Each version that a search returns is listed, is a prompt, or is covered by a warning.
"""

from __future__ import annotations

import contextlib
import functools
import re
from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ..errors import InvalidError, NotFoundError, SystemRefusedError, TallyError
from .sources import MLFLOW, log

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

PAGE = 1000
OPEN_CATALOG, DATABRICKS_CATALOG = f"{MLFLOW}uc:", f"{MLFLOW}databricks-uc"
MANAGED = (OPEN_CATALOG, f"{MLFLOW}databricks")
_PROMPT_SOURCES = ("prompt-template", "dummy-source")


class RegistryError(SystemRefusedError):
    """The registry does not answer, so every other version would fail too."""

    retry = True


@dataclass
class Version:
    number: int
    status: str
    labels: list[str] = field(default_factory=list)  # its aliases, and then a live stage
    tags: dict[str, str] = field(default_factory=dict)  # its own, and those of its model


@contextlib.contextmanager
def asking(registry: str) -> Iterator[None]:
    """Convert every failure of the client to a TallyError."""
    try:
        yield
    except TallyError:
        raise
    except Exception as error:  # the libraries that the client uses have their own exceptions
        code = getattr(error, "error_code", None)
        if code in ("RESOURCE_DOES_NOT_EXIST", "NOT_FOUND"):
            raise NotFoundError(str(error)) from error
        if code == "PERMISSION_DENIED":
            raise InvalidError(f"{registry} denies access: {error}") from error
        raise RegistryError(
            f"cannot read {registry}: {error}",
            "check the address, and the credentials that MLflow's client is set up with",
        ) from error


def tracking_uri(uri: str) -> str:
    """Return the tracking URI on the same host as a registry's URI."""
    return re.sub(r"^databricks-uc(?=$|:)", "databricks", uri.removeprefix("uc:"))


def search(registry: str, client: Any) -> dict[str, list[Version] | None]:
    """Return the sorted versions of each model, or None for a model that cannot be read."""
    read: Callable[[str], list[Version]]
    with asking(registry):
        models = {model.name: model for model in _pages(client.search_registered_models)}
        if registry.startswith((OPEN_CATALOG, DATABRICKS_CATALOG)):
            names, read = sorted(models), functools.partial(_in_catalog, registry, client)
        else:
            versions = _versions_by_model(registry, client)
            names, read = sorted(versions), functools.partial(_in_server, client, models, versions)
    found: dict[str, list[Version] | None] = {}
    for name in names:
        found[name] = None
        try:
            with asking(registry):
                found[name] = sorted(read(name), key=lambda version: version.number)
        except (InvalidError, NotFoundError) as error:
            log.warning("the versions of %s are not listed: %s", name, error)
    return found


def _pages(method: Callable[..., Any], **options: Any) -> Iterator[Any]:
    token = None
    while True:
        page = method(max_results=PAGE, page_token=token, **options)
        yield from page
        if not (token := page.token):
            return


def _versions_by_model(registry: str, client: Any) -> dict[str, dict[str, Any]]:
    # In the default order, an update moves a version to a page that was already read.
    order = None if registry.startswith(MANAGED) else ["name", "version_number"]
    versions: dict[str, dict[str, Any]] = defaultdict(dict)
    for one in _pages(client.search_model_versions, order_by=order):
        if one.source not in _PROMPT_SOURCES:
            versions[one.name][one.version] = one
    return versions


def _in_server(
    client: Any, models: dict[str, Any], versions: dict[str, dict[str, Any]], name: str
) -> list[Version]:
    """The client filters models by a tag, so its search finds none on a server without prompts."""
    model = models.get(name) or client.get_registered_model(name)
    return [_describe(model, one) for one in versions[name].values()]


def _in_catalog(registry: str, client: Any, name: str) -> list[Version]:
    """Unity Catalog searches one model at a time, and its results lack aliases and tags."""
    if "'" in name:
        raise InvalidError("MLflow cannot search for a name with an apostrophe", "rename the model")
    versions = _pages(client.search_model_versions, filter_string=f"name='{name}'")
    if registry.startswith(OPEN_CATALOG):  # it has neither
        return [Version(int(one.version), one.status) for one in versions]
    model = client.get_registered_model(name)
    return [_describe(model, client.get_model_version(name, one.version)) for one in versions]


def _describe(model: Any, version: Any) -> Version:
    number = int(version.version)
    labels = sorted(alias for alias, to in model.aliases.items() if int(to) == number)
    if version.current_stage in ("Staging", "Production"):
        labels.append(version.current_stage)
    return Version(number, version.status, labels, model.tags | version.tags)
