"""An MLflow model registry store that records versions and aliases in a ledger.

Select it with a registry URI that starts with `tally+sqlite` or `tally+postgresql`. It extends
MLflow's SQL store and submits each change to the ledger first.

The store writes each change to an outbox table in MLflow's database, and saves the event there
before sending it. Once the event is recorded, one transaction applies MLflow's change and deletes
the row. If a process dies, another one finds the row and sends the same event, which the ledger
records only once. The outbox is a table and not a file because an MLflow server has several worker
processes.

MLflow assigns version numbers, so a new version is first created with the status
PENDING_REGISTRATION, and MLflow's clients wait until it is READY. Aliases and deletions take effect
only after the ledger has allowed them.
"""

from __future__ import annotations

import contextlib
import hashlib
import inspect
import json
import logging
import os
import re
import tempfile
import threading
import time
import urllib.parse
from pathlib import Path
from typing import TYPE_CHECKING, Any

import mlflow
from mlflow.environment_variables import MLFLOW_ENABLE_WORKSPACES
from mlflow.exceptions import MlflowException
from mlflow.protos.databricks_pb2 import PERMISSION_DENIED, TEMPORARILY_UNAVAILABLE
from mlflow.store.artifact.artifact_repository_registry import get_artifact_repository
from mlflow.store.artifact.local_artifact_repo import LocalArtifactRepository
from mlflow.store.model_registry.dbmodels.models import SqlModelVersion, SqlModelVersionTag
from mlflow.store.model_registry.sqlalchemy_store import SqlAlchemyStore
from mlflow.utils.workspace_utils import DEFAULT_WORKSPACE_NAME
from sqlalchemy import (
    BigInteger,
    Column,
    Integer,
    MetaData,
    String,
    Table,
    Text,
    delete,
    func,
    insert,
    select,
    update,
)
from sqlalchemy.schema import CreateTable

from ._calls import background, setting
from ._ledger import connect
from ._present import subject
from .errors import (
    DeniedError,
    InvalidError,
    NotFoundError,
    QuorumError,
    SplitViewError,
    StaleError,
    TallyError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from sqlalchemy import Row
    from sqlalchemy.orm import Session

    from ._ledger import Ledger

TESTED = "3.18"
TIMEOUT_S = 10  # of one call to the ledger
PATIENCE_S = 20  # how long a request waits for a version to be hashed and recorded
LEASE_MS = 120_000  # how long other workers leave a change alone
AGAIN_MS = 2_000
ATTEMPTS = 5  # when others change the model at the same time
DOUBTS = (QuorumError, SplitViewError, StaleError)  # the event may have been recorded
log = logging.getLogger(__name__)

TABLES = MetaData()
MODELS = Table(
    "tally_models",
    TABLES,
    Column("subject", String(64), primary_key=True),  # its permanent name in the ledger
    Column("name", String(256), unique=True),  # in MLflow; NULL: it was deleted
)
CHANGES = Table(
    "tally_changes",
    TABLES,
    Column("id", Integer, primary_key=True),
    Column("command", String(16), nullable=False),  # the `tally` command to record
    Column("name", String(256), nullable=False),
    Column("version", Integer),
    Column("alias", String(256)),
    Column("person", String(256)),  # user of MLflow
    Column("event", Text),  # NULL: it was not made yet
    Column("due_ms", BigInteger, nullable=False),
    sqlite_autoincrement=True,  # ids are never reused
)


class Undone(MlflowException):  # type: ignore[misc]
    """Raised to roll back a transaction."""


class Store(SqlAlchemyStore):  # type: ignore[misc]
    """MLflow's SQL store, with each change to versions and aliases decided by the ledger.

    MLflow creates the store from the registry URI. The environment variables TALLY_KEY,
    TALLY_CLUSTER and TALLY_TRUST must be set.
    """

    def __init__(self, store_uri: str) -> None:
        if MLFLOW_ENABLE_WORKSPACES.get():
            raise MlflowException("tally: models in workspaces are not supported")
        for name in ("TALLY_KEY", "TALLY_CLUSTER", "TALLY_TRUST"):
            if not setting(name):
                raise MlflowException(f"tally: {name} is not set; see docs/guides/python.md")
        environments()
        super().__init__(store_uri.removeprefix("tally+"))
        self._sessions: Any = getattr(self, "ManagedSessionMaker", None)
        if not self._sessions or "read_only" not in inspect.signature(self._sessions).parameters:
            raise MlflowException(
                f"tally: MLflow {mlflow.__version__} stores its registry differently from "
                f"MLflow {TESTED}, with which tally-ledger was tested; install that version"
            )
        self.ManagedSessionMaker = self._session
        self._thread = threading.local()
        with self.engine.begin() as connection:
            for table in TABLES.sorted_tables:
                connection.execute(CreateTable(table, if_not_exists=True))
        threading.Thread(target=self._finish_all, name="tally-mlflow", daemon=True).start()

    # ---- what MLflow calls ----

    def create_model_version(self, name: str, *args: Any, **kwargs: Any) -> Any:
        if self._is_prompt(name):
            return super().create_model_version(name, *args, **kwargs)
        with self._together(last=lambda session: self._begin(session, name)):
            created = super().create_model_version(name, *args, **kwargs)
        self._register(name, int(created.version))
        return self.get_model_version(name, created.version)

    def set_model_version_tag(self, name: str, version: Any, tag: Any) -> None:
        """Set a tag. Setting `tally.base` also registers a version that is not yet recorded."""
        super().set_model_version_tag(name, version, tag)
        if tag.key != "tally.base" or self._is_prompt(name):
            return
        if "tally.record" in self.get_model_version(name, version).tags:
            return
        if not self._pending(CHANGES.c.name == name, CHANGES.c.version == int(version)):
            with self._sessions(read_only=False) as session:
                self._begin(session, name, int(version))
        self._register(name, int(version))

    def set_registered_model_alias(self, name: str, alias: str, version: Any) -> None:
        model = self.get_registered_model(name)
        if model._is_prompt():
            super().set_registered_model_alias(name, alias, version)
        elif str(model.aliases.get(alias)) != str(version):
            self._change("alias set", name, alias=alias, version=version)

    def delete_registered_model_alias(self, name: str, alias: str) -> None:
        model = self.get_registered_model(name)
        if model._is_prompt():
            super().delete_registered_model_alias(name, alias)
        elif alias in model.aliases:
            self._change("alias remove", name, alias=alias)

    def delete_model_version(self, name: str, version: Any) -> None:
        if self._is_prompt(name):
            super().delete_model_version(name, version)
            return
        for alias in self.get_model_version(name, version).aliases:
            self.delete_registered_model_alias(name, alias)
        self._change("retire", name, version=version)

    def delete_registered_model(self, name: str) -> None:
        if self._is_prompt(name):
            super().delete_registered_model(name)
            return
        here = (SqlModelVersion.name == name, SqlModelVersion.current_stage != "Deleted_Internal")
        with self.ManagedSessionMaker() as session:
            versions = session.scalars(select(SqlModelVersion.version).where(*here)).all()
        for version in versions:
            self.delete_model_version(name, version)
        self._change("model archive", name)

    def rename_registered_model(self, name: str, new_name: str) -> Any:
        def rename(session: Session) -> None:
            for table in (MODELS, CHANGES):
                session.execute(update(table).where(table.c.name == name).values(name=new_name))

        with self._together(last=rename):
            return super().rename_registered_model(name, new_name)

    def _is_prompt(self, name: str) -> bool:
        return bool(self.get_registered_model(name)._is_prompt())

    # ---- transactions ----

    @contextlib.contextmanager
    def _session(self, read_only: bool = True) -> Iterator[Session]:
        first, last = (None, None) if read_only else getattr(self._thread, "also", (None, None))
        with self._sessions(read_only=read_only) as session:
            if first:
                first(session)
            yield session
            if last:
                session.flush()
                last(session)

    @contextlib.contextmanager
    def _together(
        self,
        *,
        first: Callable[[Session], None] | None = None,
        last: Callable[[Session], None] | None = None,
    ) -> Iterator[None]:
        """Run `first` and `last` inside each write transaction that MLflow opens in the block."""
        self._thread.also = (first, last)
        try:
            yield
        finally:
            self._thread.also = (None, None)

    def _write(self, statement: Any) -> int:
        with self._sessions(read_only=False) as session:
            return int(session.execute(statement).rowcount)

    def _pending(self, *conditions: Any) -> list[Row[Any]]:
        with self._sessions() as session:
            found = select(CHANGES).where(*conditions).order_by(CHANGES.c.id)
            return list(session.execute(found).all())

    # ---- a change ----

    def _begin(self, session: Session, name: str, version: int | None = None) -> None:
        """Add an outbox row that registers a version, by default the model's newest."""
        of_model = SqlModelVersion.name == name
        if version is None:
            version = session.scalar(select(func.max(SqlModelVersion.version)).where(of_model))
        if session.scalar(select(MODELS.c.subject).where(MODELS.c.name == name)) is None:
            taken = set(session.scalars(select(MODELS.c.subject)))
            names = (segment(name, again) for again in range(1, len(taken) + 2))
            free = next(one for one in names if one not in taken)
            session.execute(insert(MODELS).values(subject=free, name=name))
        session.execute(
            update(SqlModelVersion)
            .where(of_model, SqlModelVersion.version == version)
            .values(status="PENDING_REGISTRATION", status_message="waiting for the ledger")
        )
        session.execute(
            insert(CHANGES).values(
                command="register", name=name, version=version, person=caller(), due_ms=lease()
            )
        )

    def _register(self, name: str, version: int) -> None:
        """Register a version, waiting up to PATIENCE_S. Its status then shows the outcome."""
        try:
            for change in self._pending(CHANGES.c.name == name, CHANGES.c.version == version):
                background(self._finish, change).result(PATIENCE_S)
        except Exception as problem:  # it is tried again, unless it was refused
            log.warning(
                "%s/%s is not registered yet: %s",
                name,
                version,
                str(problem) or "the registration is still in progress",
            )

    def _change(self, command: str, name: str, **about: Any) -> None:
        """Record a change in the ledger, and then apply it in MLflow."""
        if "version" in about:
            about["version"] = int(about["version"])
        about = {"command": command, "name": name, "version": None, "alias": None} | about
        about["person"] = caller()

        def undo(_session: Session) -> None:
            raise Undone("")

        with contextlib.suppress(Undone), self._together(last=undo):  # would MLflow do it at all?
            self._make(**about)
        same = [CHANGES.c[key] == value for key, value in about.items()]
        if not self._pending(*same):  # otherwise this is a retry after a lost response
            self._write(insert(CHANGES).values(due_ms=lease(), **about))
        last = max((change.id for change in self._pending(*same)), default=0)
        for change in self._pending(CHANGES.c.name == name, CHANGES.c.id <= last):
            if change.id == last:
                self._finish(change)
            elif change.command != "register" or change.version == about["version"]:
                with contextlib.suppress(Refused):
                    self._finish(change)

    def _finish(self, change: Row[Any]) -> None:
        """Complete a pending change, from whichever step it has reached."""
        try:
            with self._ledger(change.person) as ledger:
                index = self._record(ledger, change)
        except (TallyError, OSError) as error:
            if getattr(error, "retry", False) or isinstance(error, DOUBTS):
                self._tell(change, "PENDING_REGISTRATION", error)
                due = update(CHANGES).values(due_ms=now_ms() + AGAIN_MS)
                self._write(due.where(CHANGES.c.id == change.id))
                why = f"the ledger has not confirmed the change, which will be retried: {error}"
                raise MlflowException(why, TEMPORARILY_UNAVAILABLE) from error
            self._tell(change, "FAILED_REGISTRATION", error)
            self._write(delete(CHANGES).where(CHANGES.c.id == change.id))
            raise Refused(f"refused by the ledger: {error}", PERMISSION_DENIED) from error

        def end(session: Session) -> None:
            if not session.execute(delete(CHANGES).where(CHANGES.c.id == change.id)).rowcount:
                raise Undone("")  # another worker has completed the change
            if change.command == "model archive":
                of_model = MODELS.c.name == change.name
                session.execute(update(MODELS).where(of_model).values(name=None))

        with contextlib.suppress(Undone), self._together(first=end):
            self._make(change.command, change.name, change.version, change.alias, index=index)

    def _make(
        self,
        command: str,
        name: str,
        version: int | None,
        alias: str | None,
        person: str | None = None,  # noqa: ARG002
        index: int | None = None,
    ) -> None:
        """Apply a change to MLflow's own tables."""
        if command == "alias set":
            super().set_registered_model_alias(name, alias, version)
        elif command == "alias remove":
            super().delete_registered_model_alias(name, alias)
        elif command == "retire":
            super().delete_model_version(name, version)
        elif command == "model archive":
            super().delete_registered_model(name)
        else:
            with self.ManagedSessionMaker(read_only=False) as session:
                self._status(session, name, version, "READY", None)
                tag = {"name": name, "version": version, "key": "tally.record", "value": str(index)}
                session.merge(SqlModelVersionTag(workspace=DEFAULT_WORKSPACE_NAME, **tag))

    def _tell(self, change: Row[Any], status: str, error: Exception) -> None:
        if change.command == "register":
            with self._sessions(read_only=False) as session:
                self._status(session, change.name, change.version, status, str(error)[:500])

    @staticmethod
    def _status(
        session: Session, name: str, version: int | None, status: str, message: str | None
    ) -> None:
        of_version = (SqlModelVersion.name == name, SqlModelVersion.version == version)
        values = {"status": status, "status_message": message}
        session.execute(update(SqlModelVersion).where(*of_version).values(**values))

    def _finish_all(self) -> None:
        """Keep retrying the changes that a dead process or an unreachable ledger left pending."""
        while True:
            try:
                for change in self._pending(CHANGES.c.due_ms <= now_ms()):
                    mine = (CHANGES.c.id == change.id, CHANGES.c.due_ms == change.due_ms)
                    if self._write(update(CHANGES).where(*mine).values(due_ms=lease())):
                        self._finish(change)
            except Exception as problem:
                log.warning("cannot complete a pending change: %s", problem)
            time.sleep(AGAIN_MS / 1000)

    # ---- the ledger ----

    @staticmethod
    def _ledger(person: str | None) -> Ledger:
        """Connect with the server's key, and with the key of the user for whom it acts."""
        keys: list[Any] = [setting("TALLY_KEY")]
        if person:
            file = Path(setting("TALLY_USERS") or "", person)
            if not setting("TALLY_USERS") or file.name != person or not file.is_file():
                raise InvalidError(
                    f"the MLflow server has no key to act on behalf of {person}",
                    f"run `tally keygen --name={person} --out={person}` in the folder "
                    "TALLY_USERS, and enrol the key with `tally key enrol`",
                )
            keys.append((file, "responsibility"))
        return connect(key=keys, timeout=TIMEOUT_S)

    def _record(self, ledger: Ledger, change: Row[Any]) -> int | None:
        """Record a change and return its index, or None if there is nothing to record."""
        event = json.loads(change.event) if change.event else None
        for _ in range(ATTEMPTS):
            event = event or self._keep(change, self._draft(ledger, change))
            if not event:
                return None
            try:
                return ledger.record(event, record_denial=False).index
            except DeniedError as denial:
                if denial.rules == ("subject_absent",) and change.command == "model archive":
                    return None
                if denial.rules != ("head_mismatch",):
                    raise
                # Another client has changed the model, so the event must be built again.
                stale = (CHANGES.c.id == change.id, CHANGES.c.event == json.dumps(event))
                self._write(update(CHANGES).where(*stale).values(event=None))
                event = None
        raise InvalidError("other clients kept changing the model concurrently", "try again")

    def _keep(self, change: Row[Any], event: dict[str, Any] | None) -> dict[str, Any] | None:
        """Save the event before it is sent. Return the first one saved, or None without a row."""
        if event is None:
            return None
        row = CHANGES.c.id == change.id
        values = {"event": json.dumps(event)}
        self._write(update(CHANGES).where(row, CHANGES.c.event.is_(None)).values(**values))
        kept = self._pending(row)
        return json.loads(kept[0].event) if kept else None

    def _draft(self, ledger: Ledger, change: Row[Any]) -> dict[str, Any] | None:
        with self._sessions() as session:
            found = select(MODELS.c.subject).where(MODELS.c.name == change.name)
            model = session.scalar(found)
        if change.command == "register":
            return self._draft_version(ledger, change, model)
        version = f"{model}/{change.version}"
        options: dict[str, Any] = {
            "alias set": {"model": model, "version": version},
            "alias remove": {"model": model},
            "retire": {"version": version, "cause": "age"},
            "model archive": {"model": model, "cause": "unused"},
        }[change.command]
        if change.alias:
            options["alias"] = segment(change.alias)
            options["environment"] = environments().get(change.alias)
        try:
            if model is None:
                raise NotFoundError("the model is not registered in the ledger")
            event = ledger.draft(change.command, **options)
        except NotFoundError as error:
            if change.command != "alias set":
                return None
            raise NotFoundError(
                error.why, "set the version's tag tally.base to register the version"
            ) from error
        alias = event.get("alias_set") or event.get("alias_removed")
        if alias and alias.get("old_root") == alias.get("new_root"):
            return None  # in the ledger, the alias already has this artifact, or none
        return behalf(ledger, event)

    def _draft_version(self, ledger: Ledger, change: Row[Any], model: str) -> dict[str, Any]:
        version = self.get_model_version(change.name, change.version)
        tags = self.get_registered_model(change.name).tags | version.tags
        signers = ledger.signers
        created = ledger.draft(
            "model create",
            model=model,
            name=change.name,
            owner=signers[-1],
            risk_tier=tags.get("tally.risk-tier", "low"),
        )
        try:
            ledger.record(behalf(ledger, created), record_denial=False)
        except DeniedError as denial:
            if denial.rules != ("subject_exists",):
                raise
        options = {
            "model": model,
            "version": str(change.version),
            "base": subject("base", tags.get("tally.base")),
        }
        with self._files(change.name, change.version) as folder:
            try:
                return behalf(ledger, ledger.draft("register", folder, **options))
            except (InvalidError, NotFoundError) as error:
                how = (
                    "in MLflow, name the base model in the version's or the model's tag tally.base"
                )
                raise InvalidError(error.why, how) from error

    @contextlib.contextmanager
    def _files(self, name: str, version: int) -> Iterator[str]:
        """Yield a version's folder, or a temporary copy if its files are not local."""
        uri, path = self.get_model_version_download_uri(name, version), ""
        parts = urllib.parse.urlparse(uri)
        if parts.scheme == "mlflow-artifacts":  # the server reads its own store without HTTP
            uri, path = os.environ["_MLFLOW_SERVER_ARTIFACT_DESTINATION"], parts.path.lstrip("/")
        repository = get_artifact_repository(uri)
        if isinstance(repository, LocalArtifactRepository):
            yield repository.download_artifacts(path)
        else:
            with tempfile.TemporaryDirectory() as folder:
                yield repository.download_artifacts(path, folder)


class Refused(MlflowException):  # type: ignore[misc]
    """The ledger refused the change permanently."""


def behalf(ledger: Ledger, event: dict[str, Any]) -> dict[str, Any]:
    signers = ledger.signers
    return event | ({"on_behalf_of": f"principal/{signers[1]}"} if len(signers) > 1 else {})


def caller() -> str | None:
    """The user whom MLflow's server has authenticated."""
    try:
        from flask import g, has_app_context
    except ImportError:  # a program without a server
        return None
    return getattr(g, "mlflow_authenticated_user", None) if has_app_context() else None


def environments() -> dict[str, str]:
    """Parse TALLY_ALIASES, which maps aliases to environments: champion=production,..."""
    found = {}
    for pair in (setting("TALLY_ALIASES") or "").split(","):
        alias, _, environment = (part.strip() for part in pair.partition("="))
        if alias and environment:
            found[alias] = environment
        elif pair.strip():  # ignoring it would leave an alias unchecked
            raise MlflowException(
                f"tally: TALLY_ALIASES must have the form ALIAS=ENVIRONMENT,... but has {pair!r}"
            )
    return found


def segment(name: str, again: int = 1) -> str:
    """Convert a name to one that the ledger accepts, adding a hash if it has to be changed."""
    tail = f"-{again}" if again > 1 else ""
    if not re.fullmatch(r"[a-z0-9._-]{1,60}", name) or name in (".", ".."):
        readable = re.sub(r"[^a-z0-9._-]+", "-", name.lower())[:48]
        name = f"{readable}-{hashlib.sha256(name.encode()).hexdigest()[:8]}"
    return name + tail


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def lease() -> int:
    return now_ms() + LEASE_MS
