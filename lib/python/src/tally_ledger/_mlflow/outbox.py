"""An outbox that records each change in the ledger, and then applies it in MLflow.

The store writes each change to an outbox table in MLflow's database, and saves the event there
before sending it. Once the event is recorded, one transaction applies MLflow's change and deletes
the row. If a process dies, another one finds the row and sends the same event, which the ledger
records only once. The outbox is a table and not a file because an MLflow server has several worker
processes.
"""

from __future__ import annotations

import contextlib
import inspect
import json
import logging
import threading
import time
import urllib.parse
from pathlib import Path
from typing import TYPE_CHECKING, Any

import mlflow
from mlflow.environment_variables import MLFLOW_ENABLE_WORKSPACES
from mlflow.exceptions import MlflowException
from mlflow.store.artifact.utils.models import _parse_model_uri
from mlflow.store.model_registry.dbmodels.models import SqlModelVersion, SqlModelVersionTag
from mlflow.store.model_registry.sqlalchemy_store import SqlAlchemyStore
from mlflow.utils.workspace_utils import DEFAULT_WORKSPACE_NAME
from sqlalchemy import delete, func, insert, select, update
from sqlalchemy.schema import CreateTable

from .._address import default_address
from .._calls import saved, setting
from .._effects import refusals
from .._ledger import connect
from .._recording import Attempts
from .._search import registration as creation
from .._signers import SharedKey, is_job_key
from ..errors import (
    ConflictError,
    DeniedError,
    InvalidError,
    NotFoundError,
    QuorumError,
    SplitViewError,
    StaleError,
    TallyError,
)
from .events import authors_of, behalf, draft_version, recorded_as, root_of, user_as_author
from .files import Files
from .gate import HOW_TO_REGISTER, Gate, IneligibleError, Refused, Unavailable, only_ban
from .memory import Memory
from .names import environments, model_segment, segment, stages
from .tables import CHANGES, MODELS, TABLES
from .tags import AUTHORS_TAG, ERROR_TAG, RECORD_TAG

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from sqlalchemy import Row
    from sqlalchemy.orm import Session

    from .._command_types import Command
    from .._ledger import Ledger
    from .._receipt import Receipt

TESTED = "3.18"
LEASE_MS = 120_000  # how long other workers leave a change alone
AGAIN_MS = 2_000
DOUBTS = (QuorumError, SplitViewError, StaleError)  # the event may have been recorded
REGISTRATIONS = ("register", "import")  # an import registers a version that is already READY
NOT_DELETED = SqlModelVersion.current_stage != "Deleted_Internal"
log = logging.getLogger("tally_ledger.mlflow")


class Undone(MlflowException):  # type: ignore[misc]
    """Raised to roll back a transaction."""


class Outbox(SqlAlchemyStore):  # type: ignore[misc]
    """MLflow's SQL store with an outbox. It overrides no method of MLflow's interface."""

    def __init__(self, store_uri: str) -> None:
        if MLFLOW_ENABLE_WORKSPACES.get():
            raise MlflowException("tally: models in workspaces are not supported")
        for name in ("TALLY_KEY", "TALLY_CLUSTER", "TALLY_TRUST"):
            if not (default_address() if name == "TALLY_CLUSTER" else saved(name)):
                raise MlflowException(f"tally: {name} is not set; see docs/guides/mlflow.md")
        environments()
        stages()
        super().__init__(store_uri.removeprefix("tally+"))
        self._sessions: Any = getattr(self, "ManagedSessionMaker", None)
        if not self._sessions or "read_only" not in inspect.signature(self._sessions).parameters:
            raise MlflowException(
                f"tally: MLflow {mlflow.__version__} stores its registry differently from "
                f"MLflow {TESTED}, with which tally-ledger was tested; install that version"
            )
        self.ManagedSessionMaker = self._session
        self._thread = threading.local()
        self._files = Files(self._sessions, self.db_uri)
        self._memory = Memory(self._sessions, self.db_uri)
        self._gate = Gate(self._files, self._memory)

    def _create_tables(self) -> None:
        with self.engine.begin() as connection:
            for table in TABLES.sorted_tables:
                connection.execute(CreateTable(table, if_not_exists=True))

    # ---- what MLflow has stored ----

    def _version(self, name: str, version: Any) -> Any:
        return super().get_model_version(name, version)

    def _model(self, name: str) -> Any:
        return super().get_registered_model(name)

    def _tags(self, version: Any) -> dict[str, str]:
        """Return the tags of a version, and those that it inherits from its model."""
        return dict(self._model(version.name).tags | version.tags)

    def _numbers(self, name: str, *conditions: Any) -> list[int]:
        """Return the numbers of a model's versions, in ascending order."""
        found = select(SqlModelVersion.version).order_by(SqlModelVersion.version)
        found = found.where(SqlModelVersion.name == name, NOT_DELETED, *conditions)
        with self._sessions() as session:
            return list(session.scalars(found))

    def _next_number(self, name: str) -> int:
        """Return the number of a model's next version. Deleted versions keep their numbers."""
        highest = select(func.max(SqlModelVersion.version)).where(SqlModelVersion.name == name)
        with self._sessions() as session:
            return int(session.scalar(highest) or 0) + 1

    def _subject(self, name: str) -> str | None:
        """Return the model's name in the ledger, if it has one."""
        with self._sessions() as session:
            found: str | None = session.scalar(
                select(MODELS.c.subject).where(MODELS.c.name == name)
            )
        return found

    def _model_name(self, ledger: Ledger, name: str) -> str:
        """Return the name that a model has or will get in the ledger.

        An earlier release may have imported the model under a name that begins with a hyphen.
        """
        ours, former = self._subject(name) or model_segment(name), segment(name)
        if ours == former or ours != model_segment(name) or creation(ledger, f"model/{ours}"):
            return ours
        with self._sessions() as session:
            taken = session.scalar(select(MODELS.c.subject).where(MODELS.c.subject == former))
        return former if not taken and creation(ledger, f"model/{former}") else ours

    def _demand(self, version: Any, environment: str | None, *, again: bool = False) -> None:
        uri = self.get_model_version_download_uri(version.name, version.version)
        self._gate.demand(version, self._subject(version.name), uri, environment, again=again)

    def _original(self, source: str) -> Any:
        """Return the version of which a source is a copy, or None."""
        if urllib.parse.urlparse(source).scheme != "models":
            return None
        named = _parse_model_uri(source)
        return None if named.version is None else self._version(named.name, named.version)

    def _refuse_banned_original(self, source: str) -> None:
        """Raise BannedError if the source is a version that is revoked or in quarantine."""
        if original := self._original(source):
            name, number = original.name, original.version
            subject = f"{self._subject(name)}/{number}" if is_recorded(original) else None
            root = self._files.last_root(self.get_model_version_download_uri(name, number))
            self._gate.refuse_banned(f"cannot copy version {number} of {name}", subject, root)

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

    def _begin(
        self, session: Session, name: str, person: str | None, version: int | None = None
    ) -> None:
        """Add an outbox row that registers a version, by default the one that was just created."""
        of_model = SqlModelVersion.name == name
        is_new = version is None
        if version is None:
            version = session.scalar(select(func.max(SqlModelVersion.version)).where(of_model))
        if session.scalar(select(MODELS.c.subject).where(MODELS.c.name == name)) is None:
            taken = set(session.scalars(select(MODELS.c.subject)))
            names = (model_segment(name, again) for again in range(1, len(taken) + 2))
            free = next(one for one in names if one not in taken)
            session.execute(insert(MODELS).values(subject=free, name=name))
        of_version = (of_model, SqlModelVersion.version == version)
        status = session.scalar(select(SqlModelVersion.status).where(*of_version))
        command = "register" if is_new or status != "READY" else "import"
        if command == "register":
            self._status(session, name, version, "PENDING_REGISTRATION", "waiting for the ledger")
        about = {"command": command, "name": name, "version": version, "person": person}
        session.execute(insert(CHANGES).values(due_ms=lease(), **about))

    def _registrations(self, name: str, version: int) -> list[Row[Any]]:
        return self._pending(*registration(name, version))

    def _begin_again(self, name: str, version: int, person: str | None) -> None:
        """Add an outbox row for an existing version, unless it is recorded or has one."""
        if not self._registrations(name, version) and not is_recorded(self._version(name, version)):
            with self._sessions(read_only=False) as session:
                self._begin(session, name, person, version)

    def _cancel(self, name: str, version: int) -> None:
        """Cancel a version's registration, unless its event may have been sent."""
        for change in self._pending(*registration(name, version), CHANGES.c.event.is_(None)):
            why = "the registration was cancelled"
            self._tell(change, "FAILED_REGISTRATION", why, CHANGES.c.event.is_(None))

    def _change(self, command: str, name: str, person: str | None, **about: Any) -> None:
        """Record a change in the ledger, and then apply it in MLflow."""
        if "version" in about:
            about["version"] = int(about["version"])
        about = {"command": command, "name": name, "version": None, "alias": None} | about
        about["person"] = person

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
            elif change.command not in REGISTRATIONS or change.version == about["version"]:
                self._finish_late(change)

    def _finish(self, change: Row[Any]) -> None:
        """Complete a pending change, from whichever step it has reached."""
        try:
            with self._ledger(change.person) as ledger:
                index = self._record(ledger, change)
        except (TallyError, OSError) as error:
            if getattr(error, "retry", False) or isinstance(error, DOUBTS):
                self._tell(change, "PENDING_REGISTRATION", error)
                why = f"the ledger has not confirmed the change, which will be retried: {error}"
                raise Unavailable(why) from error
            self._tell(change, "FAILED_REGISTRATION", only_ban(error))
            raise Refused(only_ban(error)) from error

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
                self._tag(session, name, version, RECORD_TAG, str(index))
                self._tag(session, name, version, ERROR_TAG, None)

    def _tell(self, change: Row[Any], status: str, why: object, *conditions: Any) -> None:
        """Show why a change is pending or has failed. A failure also ends the change."""
        row = (CHANGES.c.id == change.id, *conditions)
        failed = status == "FAILED_REGISTRATION"
        claim = delete(CHANGES) if failed else update(CHANGES).values(due_ms=now_ms() + AGAIN_MS)
        with self._sessions(read_only=False) as session:
            if not session.execute(claim.where(*row)).rowcount:
                return  # another worker has completed the change
            if change.command == "register":
                unready = SqlModelVersion.status != "READY"
                self._status(session, change.name, change.version, status, str(why)[:500], unready)
            elif change.command == "import":
                self._tag(session, change.name, change.version, ERROR_TAG, str(why))

    @staticmethod
    def _status(
        session: Session, name: str, version: int | None, status: str, why: str | None, *only: Any
    ) -> None:
        of_version = (SqlModelVersion.name == name, SqlModelVersion.version == version, *only)
        values = {"status": status, "status_message": why}
        session.execute(update(SqlModelVersion).where(*of_version).values(**values))

    @staticmethod
    def _tag(session: Session, name: str, version: int | None, key: str, value: str | None) -> None:
        """Set a version's tag, or delete it if the value is None."""
        tag = {"workspace": DEFAULT_WORKSPACE_NAME, "name": name, "version": version, "key": key}
        if value is None:
            session.execute(delete(SqlModelVersionTag).filter_by(**tag))
        else:
            session.merge(SqlModelVersionTag(value=value, **tag))

    def _finish_late(self, change: Row[Any]) -> None:
        """Finish a change whose request has ended, so that no caller learns of a refusal."""
        try:
            self._finish(change)
        except Refused as refusal:
            why = f"the pending change '{change.command}' was refused: {refusal}"
            log.warning("model %s, version %s: %s", change.name, change.version, why)
            # _tell() has shown the refusal of a registration.
            if change.version is not None and change.command not in REGISTRATIONS:
                with self._sessions(read_only=False) as session:
                    self._tag(session, change.name, change.version, ERROR_TAG, why)

    def _finish_all(self) -> None:
        """Keep retrying the changes that a dead process or an unreachable ledger left pending."""
        while True:
            try:
                for change in self._pending(CHANGES.c.due_ms <= now_ms()):
                    mine = (CHANGES.c.id == change.id, CHANGES.c.due_ms == change.due_ms)
                    if self._write(update(CHANGES).where(*mine).values(due_ms=lease())):
                        self._finish_late(change)
            except Exception as problem:
                log.warning("cannot complete a pending change: %s", problem)
            time.sleep(AGAIN_MS / 1000)

    # ---- the ledger ----

    def _ledger(self, person: str | None) -> Ledger:
        """Connect with the server's key and, unless it has a delegation, with the user's key."""
        keys: list[Any] = [SharedKey(saved("TALLY_KEY"))]
        # A delegated event does not name the user, so the operator must opt in.
        if person and (setting("TALLY_DELEGATED") or "").lower() not in ("1", "true"):
            file = Path(setting("TALLY_USERS") or "", person)
            if not setting("TALLY_USERS") or file.name != person or not file.is_file():
                raise InvalidError(
                    f"the MLflow server has no key to act on behalf of {person}",
                    "give the server a delegation with `tally delegation grant` and set "
                    "TALLY_DELEGATED=true; or "
                    f"run `tally keygen --name={person} --out={person}` in the folder "
                    "TALLY_USERS, and enrol the key with `tally key enrol`",
                )
            keys.append((SharedKey(file), "responsibility"))
        return connect(key=keys, timeout=self._timeout_s())

    def _timeout_s(self) -> float:
        return 30

    def _record(self, ledger: Ledger, change: Row[Any]) -> int | None:
        """Record a change and return its index, or None if there is nothing to record."""
        event = json.loads(change.event) if change.event else None
        attempts = Attempts(self._timeout_s())
        while True:
            event = event or self._keep(change, self._draft(ledger, change))
            if not event:
                return None
            try:
                return _reported(change, ledger.record(event, record_denial=False))
            except ConflictError:
                # Another process has sent the saved event, which then named its own job document.
                if not is_job_key(saved("TALLY_KEY")):
                    raise
            except DeniedError as denial:
                ended = {"subject_absent", "subject_ended"}.issuperset(denial.rules)
                if ended and change.command in ("retire", "model archive"):
                    return None
                if "subject_exists" in denial.rules and change.command in REGISTRATIONS:
                    return recorded_as(ledger, event, self._next_number(change.name))
                is_unnamed = change.command in REGISTRATIONS and not authors_of(event)
                if is_unnamed and "policy_rule" in denial.rules:
                    how = f"in MLflow, the version's tag {AUTHORS_TAG} names its authors"
                    raise DeniedError(denial.why, how, denial.rules, denial.receipt) from None
                if denial.rules != ("head_mismatch",):
                    raise
                if not attempts.go_on(denial):
                    why = "other clients kept changing the model concurrently"
                    raise InvalidError(why, "try again") from denial
            # Another client has changed the model, so the event must be built again.
            stale = (CHANGES.c.id == change.id, CHANGES.c.event == json.dumps(event))
            self._write(update(CHANGES).where(*stale).values(event=None))
            event = None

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
        if change.command in REGISTRATIONS:
            event = self._draft_version(ledger, change.name, change.version, change.person)
            if change.command == "register":  # the ledger would record it, and it would be READY
                title = f"version {change.version} of {change.name}"
                self._gate.refuse_banned(title, None, root_of(event))
            return event
        return self._draft_change(ledger, change.command, change.name, change.version, change.alias)

    def _draft_change(
        self, ledger: Ledger, command: Command, name: str, number: int | None, alias: str | None
    ) -> dict[str, Any] | None:
        model = self._subject(name)
        version = f"{model}/{number}"
        options_of: dict[str, dict[str, Any]] = {
            "alias set": {"model": model, "version": version},
            "alias remove": {"model": model},
            "retire": {"version": version, "cause": "age"},
            "model archive": {"model": model, "cause": "unused"},
        }
        options = options_of[command]
        if alias:
            options |= {"alias": segment(alias), "environment": environments().get(alias)}
        if command == "retire" and not is_recorded(self._version(name, number)):
            return None  # a version of that name in the ledger would be someone else's
        refusal = None
        try:
            if command == "alias set":
                self._demand(self._version(name, number), options["environment"], again=True)
        except IneligibleError as error:  # the ledger decides about the event, and records a denial
            if self._version(name, number).status != "READY":
                raise  # a version of that name in the ledger would be someone else's
            refusal = error
        try:
            if model is None:
                raise NotFoundError("the model is not registered in the ledger")
            event = ledger.draft(command, **options)
        except NotFoundError as error:
            if command != "alias set":
                return None
            why = f"version {number} of {name} is not registered in the ledger"
            raise NotFoundError(why, HOW_TO_REGISTER) from error
        moved = event.get("alias_set") or event.get("alias_removed")
        if moved and moved.get("old_root") == moved.get("new_root"):
            if refusal:
                raise refusal
            return None  # in the ledger, the alias already has this artifact, or none
        return behalf(ledger, event)

    def _starters(self, ledger: Ledger, person: str | None) -> set[str]:
        """Return the principals whom a new version names in addition to those of its tag."""
        return user_as_author(ledger, person)

    def _draft_version(
        self, ledger: Ledger, name: str, number: int, person: str | None
    ) -> dict[str, Any]:
        version = self._version(name, number)
        tags = self._tags(version)
        uri = self.get_model_version_download_uri(name, number)
        listing = self._files.listing(uri)
        if (model := self._model_name(ledger, name)) != self._subject(name):
            self._write(update(MODELS).where(MODELS.c.name == name).values(subject=model))
        starters = self._starters(ledger, person)
        with self._files.folder(uri) as folder:
            event = draft_version(ledger, folder, model, version, tags, starters)
        self._files.remember(uri, listing, root_of(event))
        return event


def _reported(change: Row[Any], receipt: Receipt) -> int:
    """Log the answers that a change has turned to no, and return the index of its record."""
    what = f"{change.command} of {change.name}" + (f"/{change.version}" if change.version else "")
    by = f" by {change.person}" if change.person else ""
    for refusal in refusals(receipt.effects):
        log.warning("after MLflow's %s%s (record %d), %s", what, by, receipt.index, refusal)
    if not receipt.effects.complete:
        log.info("the effects of MLflow's %s%s are not fully known", what, by)
    return receipt.index


def registration(name: str, version: int) -> tuple[Any, ...]:
    """Return the conditions that select the outbox rows that register a version."""
    return (
        CHANGES.c.name == name,
        CHANGES.c.version == version,
        CHANGES.c.command.in_(REGISTRATIONS),
    )


def is_recorded(version: Any) -> bool:
    return bool(version.status == "READY" and RECORD_TAG in version.tags)


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def lease() -> int:
    return now_ms() + LEASE_MS
