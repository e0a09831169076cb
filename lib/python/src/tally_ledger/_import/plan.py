"""The rows of a plan, and their file."""

from __future__ import annotations

import shlex
from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .._files import replace_file
from ..errors import ConflictError, InvalidError, NotFoundError
from . import names, naming
from .table import Table, column, guarded, parse, unguarded

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    ModelKey = str | naming.Parts  # a model in its source: its stated name, or else its family

EDITED = ("version", "owner", "risk_tier", "base", "environment", "licence")
COLUMNS = (*EDITED, "status", "note", "name", "live", "source", "manifest_root", "take")
STATUSES = (
    "new",
    "incomplete",
    "undecided",
    "left out",
    "failed",
    "recorded",
    "changed",
    "missing",
    "retracted",
)


@dataclass(eq=False)
class Row:
    """A version or a base. docs/guides/import.md describes the columns."""

    version: str = ""
    owner: str = ""
    risk_tier: str = ""
    base: str = ""
    environment: str = ""
    licence: str = ""
    status: str = ""
    note: str = ""
    name: str = ""
    live: str = ""
    source: str = ""
    manifest_root: str = ""  # of the source's files, when they were planned or found to be recorded
    take: str = ""  # one of choice.CHOICES
    number: int = 0  # as a spreadsheet shows it
    others: dict[int, str] = field(default_factory=dict)  # people's own cells, by position
    ignored: list[str] = field(default_factory=list)  # why edits have no effect, in this run
    naming_note: str = ""  # why the row did not get the expected name, in the run that adds it
    unlisted: bool = False  # it was live in a list, but the list of this run lacks it

    @property
    def subject(self) -> str:
        return names.subject_of(self.version)

    @property
    def is_base(self) -> bool:
        return self.subject.startswith("base/")

    @property
    def model(self) -> str:
        """The name of the model in the ledger, or "" unless the row is a valid version."""
        return self.subject.split("/")[1] if self.subject.startswith("model/") else ""

    @property
    def places(self) -> set[str]:
        """The environments in which the version is live."""
        mapped = {word.partition("=")[2] for word in self.live.split()} - {""}
        return set(self.environment.split()) or mapped

    @property
    def was_recorded(self) -> bool:
        """Whether the latest review found the row's registration."""
        return self.status in ("recorded", "changed", "missing", "retracted")

    def cell(self, name: str) -> str:
        """Return the text of a column. The note includes the ignored edits."""
        if name == "note":
            return "; ".join(filter(None, [self.note, *self.ignored]))
        return str(getattr(self, name))

    def ignore(self, why: str) -> None:
        """Report an edit that has no effect."""
        self.ignored.append(why)

    def remark(self, text: str, status: str | None = None) -> None:
        self.note = f"{self.note}; {text}" if self.note else text
        self.status = status or self.status


@dataclass
class Found:
    """A version in a source: its row, and the valid names that the source proposes for it."""

    row: Row
    model: str
    version: str
    family: naming.Parts = ()  # if the names come from the location
    former: str = ""  # the name that earlier releases proposed for the model

    @property
    def key(self) -> ModelKey:
        return self.family or self.row.name


class Plan:
    """The rows of a file, which need not exist yet."""

    def __init__(self, path: Path, *, for_excel: bool = False) -> None:
        if path.is_dir():
            how = f"run tally import --from={shlex.quote(str(path))} plan.csv"
            raise InvalidError(f"{path} is a folder, but the plan is a CSV file", how)
        if str(path) in ("-", "/dev/stdin", "/dev/stdout") or (
            path.exists() and not path.is_file()
        ):
            raise InvalidError(
                f"the plan {path} is not a regular file, so it cannot be updated",
                "name a file; --from=- reads a list from a pipe, and --json prints the rows",
            )
        if path.suffix.lower() in (".numbers", ".ods", ".xls", ".xlsx"):
            raise InvalidError(f"{path} names a workbook", "give the plan the suffix .csv")
        if not path.parent.is_dir():
            raise NotFoundError(f"the folder of {path} does not exist", "create it first")
        self.path = path
        self.rows: list[Row] = []
        self._data = self._read()
        self._table = parse(str(path), self._data, ["source"]) if self._data else Table([*COLUMNS])
        self._table.for_excel |= for_excel
        present = [column(heading) for heading in self._table.headings]
        if "version" not in present or "status" not in present:
            raise InvalidError(
                f"{path} is not a plan, because it lacks the column version or status",
                "to import a list of locations, pass it as --from, and name a new file as the plan",
            )
        for number, cells in self._table.rows:
            row = Row(number=number)
            for position, (name, cell) in enumerate(zip(present, cells, strict=True)):
                if name in COLUMNS:
                    setattr(row, name, unguarded(cell.strip()))
                else:
                    row.others[position] = cell
            row.take = row.take.lower()
            self.rows.append(row)
        self._table.headings += [name for name in COLUMNS if name not in present]

    def _read(self) -> bytes:
        return self.path.read_bytes() if self.path.exists() else b""

    def save(self) -> None:
        """Write the file, unless somebody else has changed it since it was read."""
        columns = list(enumerate(map(column, self._table.headings)))
        self._table.rows = []
        for number, row in enumerate(self.rows, 2):
            row.number = number
            cells = [
                guarded(row.cell(name)) if name in COLUMNS else row.others.get(position, "")
                for position, name in columns
            ]
            self._table.rows.append((number, cells))
        if self._read() != self._data:
            raise ConflictError(
                f"{self.path} was edited during the import, and was left as it is",
                "run the command again",
            )
        data = self._table.encode()
        if data != self._data:
            replace_file(self.path.resolve(), data)
        self._data = data

    def models(self) -> dict[str, list[Row]]:
        """Return the rows of the versions, by model."""
        grouped = defaultdict(list)
        for row in self.rows:
            if model := row.model:
                grouped[model].append(row)
        return grouped

    def merge(self, found: Sequence[Found]) -> list[Row]:
        """Add the versions that have no row yet, and return their rows.

        An existing row keeps what people have entered. Its environment follows the source only if
        the source has changed where the version is live.
        """
        by_source = defaultdict(list)
        for row in sorted(self.rows, key=lambda row: row.is_base):
            by_source[row.source].append(row)
        model_of: dict[ModelKey, str] = {}
        kept: set[ModelKey] = set()
        new = []
        for one in found:
            if not by_source[one.row.source]:
                new.append(one)
                continue
            row = by_source[one.row.source].pop(0)
            if row.is_base:
                continue
            _update(row, one)
            if row.version:
                kept.add(one.key)
            if row.model:
                model_of[one.key] = row.model
        left_out: set[ModelKey] = set()
        for row in self.rows:  # the source may have deleted all earlier versions of a model
            keys: list[ModelKey] = [row.name, *naming.families(row.source, row.name)]
            for key in keys:
                if row.model:
                    model_of.setdefault(key, row.model)
                elif not row.version and key not in kept:
                    left_out.add(key)
        # A model inside a folder that was left out is not a further version of that folder.
        folders = tuple(
            row.source.rstrip("/") + "/" for row in self.rows if row.source and not row.version
        )
        wanted = []
        for one in new:
            one.row.version = ""
            if one.key not in left_out or (one.family and one.row.source.startswith(folders)):
                wanted.append(one)
            else:
                one.row.naming_note = (
                    "it is new, but its model was left out; enter a version to record it"
                )
        self._name(wanted, model_of)
        self.rows += [one.row for one in new]
        return [one.row for one in new]

    def _name(self, new: Sequence[Found], model_of: dict[ModelKey, str]) -> None:
        versions = {
            model: {row.subject.rpartition("/")[2] for row in rows}
            for model, rows in self.models().items()
        }
        # A name that is already valid takes precedence over one that was converted to it.
        for one in sorted(new, key=lambda one: one.model != one.row.name):
            if one.key not in model_of:
                model_of[one.key] = names.unique(one.model, versions)
                if one.family and one.model in versions:
                    one.row.naming_note = (
                        f"the plan already has a model {one.model}; if this is a version of it, "
                        "rename the row"
                    )
            model = model_of[one.key]
            taken = versions.setdefault(model, set())
            version = names.unique(one.version, taken)
            taken.add(version)
            one.row.version = names.spell(model, version)


def _update(row: Row, found: Found) -> None:
    """Give an existing row what its source now states."""
    if row.live != found.row.live:
        row.live, row.environment = found.row.live, found.row.environment
    if not found.family or not row.name:
        row.name = found.row.name
    if row.subject and found.row.subject not in ("", row.subject):
        row.ignore(
            f"the source's name {found.row.version} is ignored, because the plan has another"
        )
    for name in ("owner", "risk_tier", "base", "licence"):
        ours, theirs = getattr(row, name), getattr(found.row, name)
        if not ours:
            setattr(row, name, theirs)
        elif theirs and row.version and _bare(ours) != _bare(theirs):
            label = name.replace("_", " ")
            row.ignore(f"the source's {label} {theirs} is ignored, because the plan has {ours}")


def _bare(cell: str) -> str:
    return cell.lower().removeprefix("principal/").removeprefix("base/")
