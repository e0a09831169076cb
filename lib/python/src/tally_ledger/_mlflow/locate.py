"""Finds and downloads the files that MLflow serves for a version."""

from __future__ import annotations

import contextlib
import posixpath
import tempfile
import urllib.parse
from typing import TYPE_CHECKING, Any

import mlflow
from mlflow.exceptions import MlflowException
from mlflow.store.artifact.artifact_repository_registry import get_artifact_repository
from mlflow.store.artifact.local_artifact_repo import LocalArtifactRepository
from mlflow.store.artifact.runs_artifact_repo import RunsArtifactRepository
from mlflow.utils.uri import append_to_uri_path

from .. import _scratch
from ..errors import InvalidError, TallyError

if TYPE_CHECKING:
    from collections.abc import Iterator


def locate(
    uri: str, tracking: str | None = None, destination: str | None = None
) -> tuple[Any, str]:
    """Return the artifact repository of a download URI, and a path in it.

    `tracking` is the URI of the store that has the runs. A server passes its own artifact store as
    `destination`, to read it without HTTP.
    """
    if RunsArtifactRepository.is_runs_uri(uri):
        return _locate_in_run(uri, tracking, destination)
    parts = urllib.parse.urlparse(uri)
    if parts.scheme == "mlflow-artifacts" and destination:
        return get_artifact_repository(destination), parts.path.strip("/")
    return get_artifact_repository(uri), ""


def _locate_in_run(uri: str, tracking: str | None, destination: str | None) -> tuple[Any, str]:
    """A runs:/ URI names artifacts of the run, or a model that the run has logged."""
    client = mlflow.MlflowClient(tracking)
    run_id, path = RunsArtifactRepository.parse_runs_uri(uri)
    run = client.get_run(run_id).info
    name, _, rest = (path or "").partition("/")
    in_run = locate(append_to_uri_path(run.artifact_uri, path or ""), tracking, destination)
    try:
        logged = name and client.search_logged_models(
            [run.experiment_id], f"name = {name!r} AND source_run_id = {run_id!r}"
        )
    except MlflowException as error:
        if error.error_code != "ENDPOINT_NOT_FOUND":
            raise
        return in_run  # MLflow 2 has no logged models
    if not logged:
        return in_run
    if len(logged) > 1 or in_run[0].list_artifacts(in_run[1]):  # MLflow would mix them
        raise InvalidError(
            f"{uri} is ambiguous, because the run has several models or folders named {name}",
            "create the version from the logged model's URI, models:/MODEL_ID",
        )
    repository, top = locate(logged[0].artifact_location, tracking, destination)
    return repository, posixpath.join(top, rest).rstrip("/")


@contextlib.contextmanager
def downloaded(uri: str, repository: Any, path: str) -> Iterator[str]:
    """Yield the folder that `locate()` found, or a temporary copy if its files are not local."""
    with contextlib.ExitStack() as stack:
        with reading(uri):
            local = isinstance(repository, LocalArtifactRepository)
            copy = None if local else tempfile.mkdtemp(dir=stack.enter_context(_scratch.download()))
            folder = repository.download_artifacts(path, copy)
        yield folder


@contextlib.contextmanager
def reading(uri: str) -> Iterator[None]:
    """Convert every failure in the block to a TallyError."""
    try:
        yield
    except TallyError:
        raise
    except Exception as error:  # each kind of artifact store has its own exceptions
        raise InvalidError(
            f"cannot read the files at {uri}: {error}",
            "check that they exist, and that the MLflow server may read them",
        ) from error
