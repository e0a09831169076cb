"""Records the new rows of a plan that has been reviewed."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .._folder import manifest_root
from .._locations import public
from .._mlflow.events import (
    NO_BASE,
    NO_BASE_ROOT,
    base_of,
    create_placeholder,
    root_of,
)
from ..errors import ConflictError, DeniedError, InvalidError, MismatchError
from . import choice, sources
from .bases import hub_name
from .known import Base
from .plan import Row
from .review import attempt

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .review import Review

TEXT_MAX = 1024  # bytes in a text of an event


class Recorder:
    """Records bases, models and versions. The ledger alone holds the progress."""

    def __init__(self, review: Review, withhold: str | None, authors: str | None) -> None:
        self._review, self._withhold, self._authors = review, withhold, authors
        self._ledger, self._known = review.ledger, review.known

    def rehearse(self) -> None:
        """Mark the rows whose model the ledger would not create, such as for an unknown owner."""
        grouped = self._review.plan.models()
        first = {row.model: row for row in reversed(self._review.having("new")) if row.model}
        absent = [row for row in first.values() if not self._known.model(row.model).owner]
        for row in self._review.steps("checking models", absent):
            outcome = Row()  # it concerns every row of the model, unlike the row's earlier notes
            with attempt(outcome, "incomplete"):
                self._rehearse_model(row)
            if outcome.status:
                for other in grouped[row.model]:
                    other.remark(outcome.note, outcome.status)

    def _rehearse_model(self, row: Row) -> None:
        expected = self._ledger._dry_run(self._model_event(row))
        if "owner_absent" in expected.rules:
            raise InvalidError(f"the owner {row.owner} is not a registered principal")
        if any(rule.startswith("policy_") for rule in expected.rules):
            raise InvalidError(
                "the policy does not allow this key to create the model",
                "pass an author's key as --key; `tally model create --dry-run` names the rule",
            )
        if not expected.allowed:
            why = f"the ledger would not create the model ({', '.join(expected.rules)})"
            raise InvalidError(why, expected.why)

    def run(self) -> Iterator[Row]:
        """Yield each new row when it has been recorded or has failed."""
        rows = sorted(self._review.having("new"), key=lambda row: not row.is_base)
        for row in self._review.steps("", rows):
            with attempt(row, "failed"):
                row.manifest_root = self._base(row) if row.is_base else self._version(row)
                row.status = "recorded"
            yield row

    def _record(self, event: dict[str, Any]) -> None:
        """Record an event, unless another import has just recorded the same facts."""
        try:
            self._ledger.record(event, record_denial=False, skip_effects=True)
        except DeniedError as denial:
            if "subject_exists" not in denial.rules:
                raise
            if _facts(event) not in map(_facts, self._ledger._history(event["subject"])[:1]):
                raise ConflictError(
                    f"somebody has just recorded a different {event['subject']}",
                    "run the command again to see the difference",
                ) from None

    def _model_event(self, row: Row) -> dict[str, Any]:
        return self._ledger.draft(
            "model create",
            model=row.model,
            name=_text(row.name),
            owner=row.owner,
            risk_tier=row.risk_tier,
        )

    def _base(self, row: Row) -> str:
        bases = self._known.bases
        with self._review.files(row) as found:
            root = manifest_root(found.folder)
            if same := next((subject for subject in bases if bases[subject].root == root), None):
                row.version = same
                row.remark("these files were already registered under this name")
                return root
            name, revision = hub_name(found.origin)
            if found.origin.startswith("hf://"):  # the name and the revision follow from the source
                name = revision = ""
            elif not revision:
                name = hub_name(public(row.name))[0]
            event = self._ledger.draft(
                "base register",
                found.folder,
                base=row.subject,
                name=_text(name),
                source=found.origin if sources.is_url(row.source) else None,
                revision=_text(revision),
                licence=row.licence or None,
                withhold=self._withhold,
            )
        self._record(event)
        bases[row.subject] = Base(root_of(event), licence=row.licence)
        return root_of(event)

    def _is_as_planned(self, row: Row, root: str) -> bool:
        if row.manifest_root in ("", root):
            return True
        # A person may have chosen the top of a folder after the whole folder was planned.
        return row.take == choice.TOP and self._review.whole_root(row) == row.manifest_root

    def _version(self, row: Row) -> str:
        base, model = self._review.bases.subject(row.base), self._known.model(row.model)
        of_base = self._review.bases.row(base)
        if base == NO_BASE and base not in self._known.bases:
            create_placeholder(self._ledger)
            self._known.bases[base] = Base(NO_BASE_ROOT)
        if base not in self._known.bases or (of_base and of_base.status != "recorded"):
            raise InvalidError(f"its base {base} has not been recorded")
        with self._review.files(row) as found:
            event = self._ledger.draft(
                "register",
                found.folder,
                model=row.model,
                version=row.subject.rpartition("/")[2],
                source=found.origin if sources.is_url(row.source) else None,
                withhold=self._withhold,
                authors=self._authors,
                **choice.register_options(found.folder, base, row.take),
            )
        if not self._is_as_planned(row, root_of(event)):
            row.base = row.manifest_root = ""
            raise MismatchError(
                "its files have changed since they were planned",
                "run the command without --apply, and check its base",
            )
        if not model.owner:  # only now, so that an invalid version leaves no model behind
            self._record(self._model_event(row))
            model.owner, model.risk_tier = row.owner, row.risk_tier
        self._record(event)
        model.roots[row.subject] = root_of(event)
        return root_of(event)


def _facts(event: dict[str, Any]) -> tuple[str, ...]:
    """Return what a plan states about a model, a version or a base."""
    if model := event.get("model_created"):
        return model["owner"], model["risk_tier"]
    return root_of(event), base_of(event) if "version_registered" in event else ""


def _text(text: str) -> str | None:
    """Return a text in the form that an event accepts, or None if it is empty."""
    printable = "".join(letter if letter.isprintable() else " " for letter in text)
    return printable.encode()[:TEXT_MAX].decode(errors="ignore").strip() or None
