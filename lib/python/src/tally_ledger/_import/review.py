"""Completes a plan, and compares it with the sources and the ledger. It records nothing."""

from __future__ import annotations

import contextlib
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from .._folder import manifest_root
from .._gate import Gate
from .._locations import Fetched
from .._present import Question
from ..errors import AccessError, NotFoundError, TallyError, UnknownKeyError, WrongLedgerError
from . import choice, names, sources
from .bases import Bases
from .known import Known
from .plan import STATUSES

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from .._ledger import Ledger
    from .plan import Plan, Row

    # Yields the rows, and shows the progress of the step that the text names, if any.
    Steps = Callable[[str, Sequence[Row]], Iterator[Row]]

TIERS = ("low", "medium", "high")
_SOME_BASE = "base/unresolved"  # the check of a version's files is the same for every real base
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


def _top_root(folder: Path) -> str:
    """Return the root of a folder without its subfolders, or "" if it has none."""
    with contextlib.suppress(TallyError), choice.taken(folder, choice.TOP) as top:
        return manifest_root(top)
    return ""


class Review:
    """Sets the status and the note of every row."""

    def __init__(self, plan: Plan, ledger: Ledger, steps: Steps) -> None:
        self.plan, self.ledger, self.steps = plan, ledger, steps
        self.known = Known(ledger)
        self.bases = Bases(plan, self.known)
        self.former_roots: set[str] = set()  # of recorded rows that were renamed since the last run
        self.partial: list[Row] = []  # recorded rows that omit their Triton model's configuration
        self._adapters: set[Row] = set()  # among the new rows whose files were read

    def location(self, row: Row) -> str:
        return sources.absolute(row.source, self.plan.path.parent)

    @contextlib.contextmanager
    def files(self, row: Row, registered: str = "") -> Iterator[Fetched]:
        """Provide the files that a row stands for. `registered` is their root, if it is known."""
        with (
            sources.files(self.location(row), registered) as found,
            choice.taken(found.folder, row.take) as folder,
        ):
            yield Fetched(folder, found.origin)

    def having(self, *statuses: str) -> list[Row]:
        return [row for row in self.plan.rows if row.status in statuses]

    def run(self, new: Collection[Row], given: Mapping[str, str], *, compare: bool) -> None:
        """Review the plan.

        Args:
            new: The rows that this run has added.
            given: The values for empty cells, by column.
            compare: Read the files of recorded versions again.
        """
        suspect = set(self.having("changed", "missing", "failed"))
        for row in self.plan.rows:
            self._begin(row)
            if not self.is_confirmed(row) or (compare and row.model):
                suspect.add(row)
        self._check_triton()
        unread = [row for row in self.having("new") if row.model and row.source]
        for row in self.steps("reading new versions", unread):
            with attempt(row, "failed"):
                self._read(row, given.get("base", ""))
        self.bases.add_rows(new)
        for row in self.having(""):
            self._begin(row)
        doubtful = [row for row in self.having("recorded") if row.source and row in suspect]
        for row in self.steps("comparing files", doubtful):
            with attempt(row, "failed"):
                self._compare(row)
        self._check_rows()
        self._check_bases()
        self._warn()
        self._warn_of_overlaps()
        if compare:
            self._warn_of_left_out()
        for model, rows in self.plan.models().items():
            for column in ("owner", "risk_tier"):
                self._check_model(model, rows, column, given.get(column, ""))

    def undo_late_choices(self) -> None:
        """Clear `top` in the rows that are recorded whole, before a search acts on it."""
        for row in self.plan.rows:
            if row.take != choice.TOP or not self.is_confirmed(row):
                continue
            with contextlib.suppress(TallyError, OSError), self.files(row) as found:
                if manifest_root(found.folder) != row.manifest_root == self.whole_root(row):
                    row.take = ""
                    row.ignore("top in the column take is ignored; the whole folder is recorded")

    def whole_root(self, row: Row) -> str:
        """Return the root of a row's source with its subfolders, or "" if it has none."""
        with contextlib.suppress(TallyError), sources.files(self.location(row)) as found:
            return manifest_root(found.folder)
        return ""

    def is_confirmed(self, row: Row) -> bool:
        """Tell whether a row's files were the registered ones when they were last accepted."""
        return bool(row.subject) and self.known.root(row.subject) == row.manifest_root != ""

    def _begin(self, row: Row) -> None:
        keeps_name = self.is_confirmed(row) or self.known.retraction(row.subject)
        if row.was_recorded and not keeps_name:
            self.former_roots.add(row.manifest_root)
        if row.status in ("changed", "missing", "retracted") and not keeps_name:
            row.manifest_root = ""  # it has a new name, for other files
        if row.status and row.status not in STATUSES:
            row.ignore(f"the status {row.status} is ignored; clear the version to skip a row")
        row.status, row.note = "new", row.naming_note
        row.owner = row.owner.lower().removeprefix("principal/")
        row.risk_tier = row.risk_tier.lower()
        row.environment = " ".join(row.environment.lower().replace(",", " ").split())
        if not row.version:
            row.status, row.environment = "left out", ""
        elif not row.subject:
            why = f"the version must be MODEL/VERSION or base/NAME, where {names.RULE}"
            row.remark(why, "incomplete")
        elif self.known.root(row.subject):
            row.status = "recorded"
            if row.take not in ("", choice.ASK, choice.ALL, choice.TOP):
                row.ignore(f"{row.take} in the column take is ignored, because the row is recorded")
        elif index := self.known.retraction(row.subject):
            row.remark(
                f"its registration was retracted in record {index}, and the name cannot be used "
                "again; to register the files, correct the row and enter a new name",
                "retracted",
            )
        elif row.take not in choice.CHOICES:
            row.remark(f"the column take must be all, top or each, not {row.take}", "incomplete")

    def _check_triton(self) -> None:
        """Note the rows that omit files with which Triton serves them, and hold back new ones."""
        for row in self.having("new", "recorded"):
            if not row.model or not row.source or sources.is_url(row.source):
                continue
            path = Path(self.location(row))
            if not (model := choice.triton_model_above(path)):
                continue
            why = "it omits Triton's configuration and labels, so a check misses a change of them"
            if row.status == "recorded":
                row.remark(f"{why}; add a row with the source {model}, and check that folder")
                self.partial.append(row)
            elif row.take == choice.ALL:
                row.remark(why)
            else:
                how = f"enter {model} as the source, or all in the column take"
                row.remark(f"{why}; {how}", "undecided")
                row.manifest_root = ""  # the answer may change the files

    def _read(self, row: Row, default_base: str) -> None:
        """Check a new version, and find its base and root. Only its base is worth a download."""
        location = self.location(row)
        sources.check(location)
        if row.take == choice.EACH:
            row.remark(choice.pending_split(Path(location)), "undecided")
        elif sources.is_url(location) and row.base and row.take != choice.ASK:
            return
        elif location.startswith(sources.MLFLOW):  # its versions are not meant to change
            row.base = row.base or sources.sampled_hint(location) or default_base
        else:
            with sources.files(location) as found:
                self._read_files(row, found.folder, default_base)

    def _read_files(self, row: Row, source: Path, default_base: str) -> None:
        with choice.taken(source, row.take) as folder:
            base = row.base or sources.hint(folder) or default_base
            if (folder / "adapter_config.json").exists():
                self._adapters.add(row)
            if not sources.is_url(row.source):  # a refused download is read again in the next run
                row.manifest_root = row.manifest_root if row.base else ""
                row.base = base
            if row.take == choice.ASK:
                if why := choice.question(source, divisible=source == Path(self.location(row))):
                    row.remark(why, "undecided")
                    return
                row.take = ""
            if base:
                choice.register_options(folder, self.bases.subject(base) or _SOME_BASE, row.take)
            if not row.base or not row.manifest_root:
                row.base, row.manifest_root = base, manifest_root(folder)
        if note := choice.caution(source, row.take):
            row.remark(note)

    def _check_bases(self) -> None:
        """Check the files of the new local bases. The versions of a refused one fail with it."""
        local = [
            row for row in self.having("new") if row.is_base and not sources.is_url(row.source)
        ]
        for row in self.steps("reading new bases", local):
            with attempt(row, "failed"), self.files(row) as found:
                choice.check_files(found.folder)
        for row in self.having("new"):
            if row.model and (base := self.bases.row(row.base)) and base.status == "failed":
                row.remark(f"the row of its base {base.version} has failed", "failed")

    def _warn_of_left_out(self) -> None:
        for row in self.plan.rows:
            if row.version or row.note or not row.source or sources.is_url(row.source):
                continue
            row.note = choice.overlooked(Path(self.location(row)), row.take)

    def _warn_of_overlaps(self) -> None:
        """Note the new rows whose source contains that of another row, or lies inside it."""
        local = (row for row in self.plan.rows if row.source and not sources.is_url(row.source))
        rows = {Path(self.location(row)): row for row in local if row.status != "left out"}
        others: dict[Row, Row] = {}
        for path, inner in rows.items():
            for above in path.parents:
                outer = rows.get(above)
                if outer and (
                    outer.take != choice.TOP or (above == path.parent and path.is_file())
                ):
                    others[inner], others[outer] = outer, inner
        for row, other in others.items():
            if not row.was_recorded:
                row.remark(f"it shares files with {other.version}")

    def _compare(self, row: Row) -> None:
        registered = self.known.root(row.subject)
        try:
            with self.files(row, registered) as found:
                root = manifest_root(found.folder)
                has_same_top = root != registered and _top_root(found.folder) == registered
        except NotFoundError as error:
            row.remark(error.why, "missing")
            return
        if root == registered:
            row.manifest_root = root
        elif row.manifest_root == registered and has_same_top:
            row.remark(
                "the registered files are unchanged, but the row now includes subfolders; enter "
                "top in the column take, or a new version name to record them too",
                "changed",
            )
        elif row.manifest_root == registered:
            row.remark(
                "the files are no longer the registered ones; restore them, or enter a new "
                "version name",
                "changed",
            )
        else:
            why = "the ledger has other files under this name; choose another"
            row.remark(why + (", or clear the source" if row.is_base else ""), "incomplete")

    def _check_rows(self) -> None:
        count = Counter(row.subject for row in self.plan.rows)
        pending = [row for row in self.having("new") if row.model]
        needed = {self.bases.row(row.base) for row in pending}
        for row in self.having("new"):
            if row.is_base and row not in needed:
                row.remark("no new version has this base", "left out")
            elif not row.source:
                row.remark(self._lacks_source(row), "incomplete")
            elif row in self._adapters and not row.base:
                row.remark("enter the base on which this adapter was trained", "incomplete")
            elif row.model and not row.base:
                row.remark("enter the base, or none if it was trained from scratch", "incomplete")
            elif row.model and not self.bases.subject(row.base):
                why = f"the row of its base {row.base} has no valid version"
                row.remark(f"{why}; enter one there, or another base here", "incomplete")
            elif row.model and self.known.retraction(base := self.bases.subject(row.base)):
                row.remark(f"its base {base} was retracted; enter another base", "incomplete")
            elif row.is_base:
                with attempt(row, "incomplete"):
                    sources.check(self.location(row))
        for row in self.plan.rows:
            if row.model and count[row.subject] > 1:
                row.remark("another row has the same version name", "incomplete")

    def _warn(self) -> None:
        """Note what does not prevent recording, but is probably a mistake."""
        first = {row.manifest_root: row for row in reversed(self.plan.rows) if row.model}
        for row in self.having("new", "incomplete"):
            if row.manifest_root and (same := first.get(row.manifest_root, row)) is not row:
                row.remark(f"it has the same files as {same.version}")
            elif row.model and not self.known.root(row.subject):
                self._warn_of_copy(row)
            elif row.is_base and self.known.retraction(
                first_name := row.subject.rpartition("-")[0]
            ):
                row.remark(f"{first_name} was retracted, so check that this row corrects it")
            for name in self.unknown_environments(row):
                row.remark(f"no environment {name} is registered")
        for model, rows in self.plan.models().items():
            if self.known.model(model).owner and not any(map(self.is_confirmed, rows)):
                for row in rows:
                    if row.status == "new":
                        row.remark(f"it joins the existing model {model}; rename it if unrelated")

    def _warn_of_copy(self, row: Row) -> None:
        if other := self.known.version_with(row.manifest_root):
            if self.known.retraction(other):
                row.remark(f"it has the same files as {other}, which was retracted")
            else:
                row.remark(f"its files are already registered as {other}, which keeps that name")

    def unknown_environments(self, row: Row) -> list[str]:
        return [name for name in row.environment.split() if name not in self.known.environments]

    def _lacks_source(self, row: Row) -> str:
        if row.model:
            return "enter the source"
        example = next(iter(self.known.bases), None)
        other = f", or a registered base such as {example} as the version" if example else ""
        return f"enter the location of the base {row.name} as the source{other}"

    def _check_model(self, model: str, rows: Sequence[Row], column: str, given: str) -> None:
        """Give the new versions of a model the one owner or tier that somebody has stated."""
        label, recorded = column.replace("_", " "), getattr(self.known.model(model), column)
        pending = {
            row for row in rows if row.status != "retracted" and not self.known.root(row.subject)
        }
        stated = {getattr(row, column) for row in pending} - {""}
        # A model that merely has the same name does not decide; one that this plan imported does.
        if not stated and any(map(self.is_confirmed, rows)):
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
                    row.ignore(
                        f"the {label} {getattr(row, column)} is ignored, because {has}; only "
                        "`tally model update` changes it"
                    )
            elif not problem:
                setattr(row, column, value)
            elif row.status != "undecided":
                row.remark(problem, "incomplete")

    def unapproved(self) -> dict[Row, str]:
        """Return the rows that are live in the source without an approval, with the reasons."""
        gate, found = Gate(self.ledger._trust), {}
        live = [row for row in self.plan.rows if row.live or row.environment]
        for row in self.steps("checking approvals", live):
            places = row.places
            if self.known.retraction(row.subject):
                found[row] = "its registration was retracted"
            elif not row.subject or not self.known.root(row.subject):
                found[row] = "it is not recorded"
            elif row.status in ("changed", "incomplete") or (
                row.source and not self.is_confirmed(row)
            ):
                found[row] = "its files are not known to be the registered ones"
            elif not places:
                found[row] = f"no environment is given for {row.live}; pass --live"
            elif reasons := [why for at in sorted(places) if (why := self._no(gate, row, at))]:
                found[row] = "; ".join(reasons)
                row.remark(found[row])
        return found

    def _no(self, gate: Gate, row: Row, environment: str) -> str:
        """Return why a version may not run in an environment, or "" if it may."""
        if environment not in self.known.environments:
            return f"no environment {environment} is registered"
        question = Question(strict=False, environment=environment, version=row.subject)
        try:
            answer = self.ledger._answer(gate, question.about(None)).answer
        except NotFoundError as error:
            return error.why
        if answer.reason == "not_approved":
            return f"it is not approved for {environment}"
        return "" if answer.approved else answer.why
