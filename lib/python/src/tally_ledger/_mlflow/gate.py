"""Decides whether an alias, a stage or `latest` may resolve to a version.

A name that belongs to an environment resolves only if the ledger approves the version there and
the version's files are the registered ones. Any other name resolves unless the ledger has stopped
the version, for example by a revocation. Without an answer from the ledger, nothing resolves.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from mlflow.exceptions import MlflowException
from mlflow.prompt.constants import _PROMPT_SOURCE_PLACEHOLDERS
from mlflow.protos.databricks_pb2 import PERMISSION_DENIED, TEMPORARILY_UNAVAILABLE

from .._calls import setting
from .._ledger import connect
from .._present import Question
from ..errors import (
    AbsentError,
    MismatchError,
    NotApprovedError,
    NotFoundError,
    RefusedError,
    TallyError,
)
from .names import environments, stages

if TYPE_CHECKING:
    from .._ledger import Ledger
    from .._present import Answer
    from .files import Files

PROMPT_SOURCES = _PROMPT_SOURCE_PLACEHOLDERS
TIMEOUT_S = 5  # of one question
PAUSE_S = 2  # after a failure, questions fail at once, so that a search does not wait for each
UNAPPROVED = ("not_approved", "approval_expired", "unknown")  # reasons that stop no version
HOW_TO_REGISTER = "set its tag tally.base, or run `python -m tally_ledger.mlflow_import`"


class Refused(MlflowException):  # type: ignore[misc]
    """The ledger refused the request."""

    def __init__(self, why: object) -> None:
        super().__init__(f"refused by the ledger: {why}", PERMISSION_DENIED)


class Unavailable(MlflowException):  # type: ignore[misc]
    """The ledger has not answered."""

    def __init__(self, why: str) -> None:
        super().__init__(why, TEMPORARILY_UNAVAILABLE)


class IneligibleError(RefusedError):
    """The ledger's answer about a version is no."""


class NoAnswerError(TallyError):
    """A recent question to the ledger failed."""

    retry = True


class Gate:
    """Asks the ledger about versions. It caches no answers. Thread-safe."""

    def __init__(self, files: Files) -> None:
        self._files = files
        self._ledger: Ledger = connect(trust=setting("TALLY_TRUST"), timeout=TIMEOUT_S)
        self._failure = (0.0, "")  # the end of the pause, and the cause

    def demand(
        self, version: Any, model: str | None, uri: str, environment: str | None, *, again: bool
    ) -> None:
        """Raise a TallyError unless a name of the environment, if any, may point to the version.

        `model` is the model's name in the ledger, and `uri` the version's download URI. With
        `again`, the files are hashed whatever the environment and the cache.
        """
        if version.source in PROMPT_SOURCES:  # it has no files; unlike a tag, a source is fixed
            return
        title = f"version {version.version} of {version.name}"
        if version.status != "READY":
            raise NotApprovedError(f"{title} has the status {version.status}", HOW_TO_REGISTER)
        subject = model and f"{model}/{version.version}"
        # Only an approval makes the ledger ignore findings that are not binding.
        approving = {*environments().values(), *stages().values()} or {"production"}
        places = [environment] if environment else sorted(approving)
        answer = self._best(places, subject, None) if subject else None
        registered = answer and answer.manifest_root
        if not registered and environment:
            raise NotApprovedError(f"{title} is not registered in the ledger", HOW_TO_REGISTER)
        if not registered and (root := self._files.last_root(uri)):  # its import was refused
            answer = self._best(places, None, root)
        refusal = None
        if answer and not answer.approved and (environment or _stops(answer)):
            refusal = IneligibleError(f"{title}: {_why(answer)}")
        if registered and (again or (environment and not refusal)):
            root = self._files.root(uri, again=again)
            if root != registered:
                raise MismatchError(
                    f"the files of {title} differ from those that were registered (manifest root "
                    f"{root[:16]} instead of {registered[:16]})",
                    "restore the files, or create a new version",
                )
        if refusal:
            raise refusal

    def _best(self, places: list[str], version: str | None, root: str | None) -> Answer | None:
        """Return a yes from any environment, or else the last no. None: it is not registered."""
        answer = None
        for place in places:
            answer = self._ask(place, version, root)
            if answer is None or answer.approved:
                break
        return answer

    def _ask(self, environment: str, version: str | None, root: str | None) -> Answer | None:
        until, cause = self._failure
        if time.monotonic() < until:
            raise NoAnswerError(cause)
        question = Question(strict=False, environment=environment, version=version)
        if root:
            question.struct.check.manifest_root = question._root(root)
        try:
            return self._ledger._answer(None, question.struct)
        except NotFoundError:
            return None
        except TallyError as error:
            if error.retry:
                self._failure = (time.monotonic() + PAUSE_S, str(error))
            raise


def _stops(answer: Answer) -> bool:
    if answer.reason == "unspecified":  # an older node gives only a code
        return answer.code not in (NotApprovedError.code, AbsentError.code)
    return answer.reason not in UNAPPROVED


def _why(answer: Answer) -> str:
    if answer.reason != "not_approved":
        return f"{answer.why} ({answer.reason})"
    return (
        f"it is not approved for the environment {answer.environment} (not_approved); get an "
        "approval with 'tally request', 'tally approve' and 'tally promote'"
    )
