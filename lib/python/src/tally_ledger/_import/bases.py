"""Gives each base that the versions of a plan name a row of its own."""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING

from .._folder import base_folder
from .._locations import is_remote
from .._mlflow.events import NO_BASE
from ..errors import TallyError
from . import names
from .plan import Row
from .sources import absolute

if TYPE_CHECKING:
    from collections.abc import Collection

    from .known import Known
    from .plan import Plan

_HUB_ID = re.compile(r"\w[\w.-]*/\w[\w.-]*(@[^\s/]+)?", re.ASCII)
_SNAPSHOT = re.compile(r"models--([^/]+?)--([^/]+)/snapshots/([0-9a-f]{40})/?$")


def hub_name(text: str) -> tuple[str, str]:
    """Split a hub id or the path of a cached snapshot into a name and a revision, if it has one."""
    if cached := _SNAPSHOT.search(text):
        return f"{cached[1]}/{cached[2]}", cached[3]
    if not text.startswith("hf://") and not _HUB_ID.fullmatch(text):
        return text, ""
    name, _, revision = re.sub("^hf://(models/)?", "", text).partition("@")
    return name, revision


class Bases:
    """Resolves the column `base`, which holds a registered base or the `name` of a base's row."""

    def __init__(self, plan: Plan, known: Known) -> None:
        self._plan, self._known = plan, known
        # A base's row keeps its name if somebody clears or misspells its version.
        self._rows = {row.name: row for row in plan.rows if row.name and not row.subject}
        self._rows |= {row.subject: row for row in plan.rows if row.is_base}
        self._rows |= {row.name: row for row in plan.rows if row.is_base and row.name}

    def row(self, cell: str) -> Row | None:
        return self._rows.get(cell) or self._rows.get(f"base/{cell}")

    def subject(self, cell: str) -> str:
        """Return the subject of a base, or "" if it has no valid row and was never registered."""
        if (row := self.row(cell)) and row.subject:
            return row.subject
        subject = "base/" + cell.removeprefix("base/")
        if subject.lower() == NO_BASE:
            return NO_BASE
        return subject if subject in self._known.bases or self._known.retraction(subject) else ""

    def add_rows(self, new: Collection[Row]) -> None:
        """Add the missing rows. A `new` row that turns out to be a base is replaced."""
        added = []
        for user in list(self._plan.rows):
            if not user.model or not user.base or self.row(user.base) or self.subject(user.base):
                continue
            if user.status == "retracted":
                continue
            row = self._propose(user)
            self._rows[row.name] = self._rows[row.subject] = row
            added.append(row)
        folders = {row.source for row in added}
        replaced = {row for row in new if row.source in folders and not (row.base or row.live)}
        self._plan.rows = added + [row for row in self._plan.rows if row not in replaced]

    def _propose(self, user: Row) -> Row:
        row = Row(name=user.base)
        name, revision = hub_name(row.name)
        row.source = self._folder(user)
        same = [
            subject
            for subject, base in self._known.bases.items()
            if base.name.lower() == name.lower() and revision in ("", "main", base.revision)
        ]
        if len(same) == 1 and not row.source:
            row.version = same[0]
            return row
        short = names.tidy(name.rstrip("/").rpartition("/")[2])
        subjects = (*self._rows, *self._known.bases, *self._known.retracted_bases)
        taken = {subject.removeprefix("base/") for subject in subjects}
        row.version = "base/" + names.unique(short, taken | {"none"})
        if is_remote(row.name):
            row.source = row.name
        elif not row.source and not same:  # among several of that name, a person must choose
            row.source = self._namesake(name) or _on_hub(name, revision)
        return row

    def _folder(self, user: Row) -> str:
        """Find a path beside the plan, or above the version, where the training probably ran."""
        above = Path(user.source).parents if user.source.startswith("/") else ()
        for folder in (self._plan.path.parent, *above):
            path = absolute(user.base, folder)
            if path != user.source and os.path.exists(path):  # noqa: PTH110
                return path
        return ""

    def _namesake(self, name: str) -> str:
        """Return the only local folder in the plan that has the base's name."""
        last = "/" + name.rstrip("/").rpartition("/")[2].lower()
        local = (row.source for row in self._plan.rows if row.source.startswith("/"))
        found = {source for source in local if source.lower().endswith(last)}
        adapters = {row.source for row in self._plan.rows if row.base == name}
        return found.pop() if len(found) == 1 and not found & adapters else ""


def _on_hub(name: str, revision: str) -> str:
    """Return the snapshot in the local cache, or else the location on the hub."""
    hub_id = f"{name}@{revision or 'main'}"
    if not _HUB_ID.fullmatch(hub_id) or name.startswith("base/"):
        return ""
    with contextlib.suppress(TallyError):
        if (cached := os.fspath(base_folder(hub_id))) != hub_id:
            return cached
    return f"hf://{hub_id}"
