"""Completes a plan, and compares it with the sources and the ledger. It records nothing."""

from __future__ import annotations

import contextlib
from collections import Counter
from typing import TYPE_CHECKING

from .._folder import manifest_root
from .._gate import Gate
from .._present import Question
from ..errors import AccessError, NotFoundError, TallyError, UnknownKeyError, WrongLedgerError
from . import names, sources
from .bases import Bases
from .known import Known

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from .._ledger import Ledger
    from .plan import Plan, Row

    # Yields the rows, and shows the progress of the step that the text names.
    Steps = Callable[[str, Sequence[Row]], Iterator[Row]]

TIERS = ("low", "medium", "high")
FATAL = (AccessError, UnknownKeyError, WrongLedgerError)


@contextlib.contextmanager
def attempt(row: Row, status: str) -> Iterator[None]:
    """Note a failure in the row and give it the status, unless every other row would fail too."""
    try:
        yield
    except (TallyError, OSError) as error:
        if getattr(error, "retry", False) or isinstance(error, FATAL):
            raise
        row.remark(str(error), status)


class Review:
    """Sets the status and the note of every row."""

    def __init__(self, plan: Plan, ledger: Ledger, steps: Steps) -> None:
        self.plan, self.ledger, self.steps = plan, ledger, steps
        self.known = Known(ledger)
        self.bases = Bases(plan, self.known)

    def location(self, row: Row) -> str:
        return sources.absolute(row.source, self.plan.path.parent)

    def having(self, *statuses: str) -> list[Row]:
        return [row for row in self.plan.rows if row.status in statuses]

    def run(self, new: Collection[Row], given: Mapping[str, str], *, compare: bool) -> None:
        """Review the plan.

        Args:
            new: The rows that this run has added.
            given: The values for empty cells, by column.
            compare: Read the files of recorded versions again.
        """
        for row in self.plan.rows:
            self._begin(row)
        baseless = [row for row in self.having("new") if row.model and row.source and not row.base]
        for row in self.steps("finding bases", baseless):
            with attempt(row, "new"):
                row.base = sources.base_hint(self.location(row)) or given.get("base", "")
        self.bases.add_rows(new)
        for row in self.having(""):
            self._begin(row)
        doubtful = [
            row
            for row in self.having("recorded")
            if row.source
            and ((compare and row.model) or row.manifest_root != self.known.root(row.subject))
        ]
        for row in self.steps("comparing files", doubtful):
            with attempt(row, "failed"):
                self._compare(row)
        self._check_rows()
        for model, rows in self.plan.models().items():
            for column in ("owner", "risk_tier"):
                self._check_model(model, rows, column, given.get(column, ""))

    def _begin(self, row: Row) -> None:
        row.status, row.note = "new", ""
        row.owner, row.risk_tier = row.owner.removeprefix("principal/"), row.risk_tier.lower()
        if not row.version:
            row.status, row.environment = "left out", ""
        elif not row.subject:
            row.remark(f"the version must be MODEL/VERSION, where {names.RULE}", "incomplete")
        elif self.known.root(row.subject):
            row.status = "recorded"

    def _compare(self, row: Row) -> None:
        registered = self.known.root(row.subject)
        try:
            with sources.files(self.location(row)) as found:
                root = manifest_root(found.folder)
        except NotFoundError as error:
            row.remark(error.why, "missing")
            return
        if root == registered:
            row.manifest_root = root
        elif row.manifest_root == registered:
            row.remark(
                "the files are no longer the registered ones; restore them, or enter a new "
                "version name",
                "changed",
            )
        else:
            row.remark("the ledger has other files under this name; choose another", "incomplete")

    def _check_rows(self) -> None:
        count = Counter(row.subject for row in self.plan.rows)
        pending = [row for row in self.having("new") if row.model]
        needed = {self.bases.row(row.base) for row in pending}
        for row in self.having("new"):
            if row.is_base and row not in needed:
                row.remark("no new version has this base", "left out")
            elif not row.source:
                row.remark(self._lacks_source(row), "incomplete")
            elif row.model and not row.base:
                row.remark("enter the base, or none if it was trained from scratch", "incomplete")
        for row in self.plan.rows:
            if row.model and count[row.subject] > 1:
                row.remark("another row has the same version name", "incomplete")

    def _lacks_source(self, row: Row) -> str:
        if row.model:
            return "enter the source"
        example = next(iter(self.known.bases), None)
        other = f", or a registered base such as {example} as the version" if example else ""
        return f"enter the location of the base {row.name} as the source{other}"

    def _check_model(self, model: str, rows: Sequence[Row], column: str, given: str) -> None:
        """Give the new versions of a model the one owner or tier that somebody has stated."""
        label, recorded = column.replace("_", " "), getattr(self.known.model(model), column)
        pending = {row for row in rows if not self.known.root(row.subject)}
        stated = {getattr(row, column) for row in pending} - {""}
        # A model that merely has the same name does not decide; one that this plan imported does.
        if not stated and any(row.manifest_root for row in rows if row not in pending):
            stated = {recorded}
        stated = (stated or {getattr(row, column) for row in rows} - {""} or {given}) - {""}
        value, problem = min(stated, default=""), ""
        has = f"the ledger already has the model {model}, with the {label} {recorded}"
        if len(stated) > 1:
            problem = f"the rows of {model} differ in the {label}: {', '.join(sorted(stated))}"
        elif recorded and value != recorded:
            problem = f"{has}; enter that, or another model name"
        elif not value:
            problem = f"enter the {label}"
        elif column == "risk_tier" and value not in TIERS:
            problem = f"the risk tier must be low, medium or high, not {value}"
        elif column == "owner" and not names.is_valid(value):
            problem = f"the owner must be the name of a principal, not {value}"
        for row in rows:
            if row not in pending:
                if getattr(row, column) not in ("", recorded):
                    row.remark(f"{has}; only `tally model update` changes it")
            elif problem:
                row.remark(problem, "incomplete")
            else:
                setattr(row, column, value)

    def unapproved(self) -> dict[Row, str]:
        """Return the rows that are live in the source without an approval, with the reasons."""
        gate, found = Gate(self.ledger._trust), {}
        live = [row for row in self.plan.rows if row.live or row.environment]
        for row in self.steps("checking approvals", live):
            places = {word.partition("=")[2] for word in row.live.split()} - {""}
            places = set(row.environment.split()) or places
            if not row.subject or not self.known.root(row.subject):
                found[row] = "it is not recorded"
            elif row.status in ("changed", "incomplete"):
                found[row] = "its files are not known to be the registered ones"
            elif not places:
                found[row] = f"no environment is given for {row.live}; pass --live"
            elif reasons := [why for at in sorted(places) if (why := self._no(gate, row, at))]:
                found[row] = "; ".join(reasons)
                row.remark(found[row])
        return found

    def _no(self, gate: Gate, row: Row, environment: str) -> str:
        """Return why a version may not run in an environment, or "" if it may."""
        if not names.is_valid(environment):
            return f"{environment} is not the name of an environment"
        question = Question(strict=False, environment=environment, version=row.subject)
        try:
            answer = self.ledger._answer(gate, question.about(None)).answer
        except NotFoundError as error:
            return error.why
        if answer.reason == "not_approved":
            return f"it is not approved for {environment}"
        return "" if answer.approved else answer.why
