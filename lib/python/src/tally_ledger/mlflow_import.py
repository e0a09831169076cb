"""A command that prepares an existing MLflow registry for the registry store.

Run `python -m tally_ledger.mlflow_import --help`. It links the versions that `tally import` has
recorded, and records the other versions and the aliases. It changes no alias, stage or READY status
in MLflow. It may run while MLflow runs, and a second run continues an interrupted one.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, Any

from mlflow.exceptions import MlflowException
from mlflow.store.model_registry.dbmodels.models import SqlModelVersion
from sqlalchemy import make_url, select
from sqlalchemy.exc import SQLAlchemyError

from ._command import run_process
from ._folder import manifest_root
from ._mlflow.events import DEFAULT_TIER, NO_BASE, named_authors, named_base, version_options
from ._mlflow.files import BACKEND, DESTINATION
from ._mlflow.gate import PROMPT_SOURCES, Unavailable
from ._mlflow.names import stages
from ._mlflow.outbox import NOT_DELETED, Outbox, is_recorded
from ._mlflow.tags import TIER_TAG
from ._search import registration, retractions
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._ledger import Ledger

Item = tuple[str, str, int, str]  # the kind, the model, the version, and an alias or a stage


class _Import(Outbox):
    def __init__(self, store_uri: str, tier: str | None, authors: str | None) -> None:
        super().__init__(store_uri)
        self._authors = named_authors(authors)
        self._stated = {TIER_TAG: tier} if tier else {}

    def _tags(self, version: Any) -> dict[str, str]:
        return self._stated | super()._tags(version)

    def _starters(self, ledger: Ledger, person: str | None) -> set[str]:
        return self._authors | super()._starters(ledger, person)

    def retraction(self, ledger: Ledger, item: Item) -> int:
        """Return the index of the record that retracted an item's version, or 0."""
        _, name, number, _ = item
        subject = f"model/{self._model_name(ledger, name)}/version/{number}"
        return retractions(ledger, subject).get(subject, 0)

    def untiered(self, ledger: Ledger, items: Sequence[Item]) -> list[str]:
        """List the models that would be created with the default tier."""
        first = {name: number for kind, name, number, _ in reversed(items) if kind == "version"}
        return [
            name
            for name, number in sorted(first.items())
            if TIER_TAG not in self._tags(self._version(name, number))
            and not registration(ledger, f"model/{self._model_name(ledger, name)}")
        ]

    def items(self, models: Sequence[str]) -> list[Item]:
        """List the versions, and then the aliases and stages, which depend on them."""
        for name in models:
            self._model(name)  # it must exist
        columns = (SqlModelVersion.name, SqlModelVersion.version, SqlModelVersion.current_stage)
        found = select(*columns).where(NOT_DELETED, SqlModelVersion.source.not_in(PROMPT_SOURCES))
        if models:
            found = found.where(SqlModelVersion.name.in_(models))
        with self._sessions() as session:
            rows = sorted(tuple(row) for row in session.execute(found))
        items: list[Item] = [("version", name, number, "") for name, number, _ in rows]
        for name in sorted({row[0] for row in rows}):
            aliases = sorted(self._model(name).aliases.items())
            items += [("alias", name, int(number), alias) for alias, number in aliases]
        return items + [("stage", name, number, at) for name, number, at in rows if at in stages()]

    def run(self, ledger: Ledger, item: Item, user: str | None) -> tuple[str, str]:
        """Import one item, and return the outcome and a detail."""
        kind, name, number, label = item
        if kind == "version":
            self._begin_again(name, number, user)
            changes = self._registrations(name, number)
            for change in changes:
                self._finish(change)
            return "recorded" if changes else "unchanged", ""
        if kind == "stage":
            self._demand(self._version(name, number), stages()[label])
            return "unchanged", ""
        # An alias bypasses the outbox, which could undo a user's concurrent change in MLflow.
        event = self._draft_change(ledger, "alias set", name, number, label)
        if not event or label not in self._version(name, number).aliases:
            return "unchanged", ""
        ledger.record(event, record_denial=False)
        return "recorded", ""

    def plan(self, ledger: Ledger, item: Item) -> tuple[str, str]:
        """Check one item without writing anything."""
        kind, name, number, _ = item
        version = self._version(name, number)
        if kind != "version":
            return "planned", "the import will ask the ledger"
        if is_recorded(version):
            return "unchanged", ""
        with self._files.folder(self.get_model_version_download_uri(name, number)) as folder:
            base = named_base(ledger, self._model_name(ledger, name), number, self._tags(version))
            options = version_options(folder, base)
            if options["base"] == NO_BASE:  # a draft needs the placeholder, which may be missing
                manifest_root(folder)
            else:
                ledger.draft(
                    "register",
                    folder,
                    model="dry-run",
                    version=str(number),
                    dry_run=True,
                    **options,
                )
        return "planned", f"on {options['base']}"


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m tally_ledger.mlflow_import",
        description="Record the versions and aliases of an MLflow registry in the ledger. Set the "
        "same TALLY_* variables as for the server. Run the command again to continue or retry.",
        epilog="Exit status: 0 if no item failed, 1 if an item failed, 2 if the import stopped.",
    )
    add = parser.add_argument
    add("--registry-store-uri", required=True, metavar="URI", help="as for `mlflow server`")
    for name, text in (
        ("--backend-store-uri", "as for the server (default: the registry)"),
        ("--artifacts-destination", "as for the server, if it proxies artifacts"),
    ):
        add(name, metavar="URI", type=os.path.expanduser, help=text)
    add("--user", help="act on behalf of this user in TALLY_USERS, if there is no delegation")
    add("--model", action="append", default=[], help="import only this model; may be repeated")
    tiers = ("low", "medium", "high")
    add("--risk-tier", choices=tiers, help=f"the tier of new models without the tag {TIER_TAG}")
    add("--authors", metavar="PRINCIPAL[,...]", help="further authors of every new version")
    add("--dry-run", action="store_true", help="check the files and bases, and write nothing")
    add("--json", action="store_true", help="print one JSON object for each item")
    return parser


def _import(options: argparse.Namespace) -> Counter[str]:
    database = options.registry_store_uri.removeprefix("tally+")
    url = make_url(database)
    if url.get_backend_name() == "sqlite" and not Path(url.database or "").is_file():
        raise InvalidError(f"the registry {url.database} does not exist", "check its URI")
    os.environ[BACKEND] = options.backend_store_uri or database
    if options.artifacts_destination:
        os.environ[DESTINATION] = options.artifacts_destination
    registry = _Import(database, options.risk_tier, options.authors)
    if not options.dry_run:
        registry._create_tables()
    items = registry.items(options.model)
    counts: Counter[str] = Counter()
    with registry._ledger(options.user) as ledger:
        for name in registry.untiered(ledger, items):
            print(
                f"warning: nobody has stated the risk tier of {name}, so it gets the tier "
                f"{DEFAULT_TIER}; pass --risk-tier, set its tag {TIER_TAG}, or use `tally import`",
                file=sys.stderr,
            )
        for done, item in enumerate(items, 1):
            try:
                if index := registry.retraction(ledger, item):
                    outcome = "retracted" if item[0] == "version" else "failed"
                    detail = f"record {index} retracted the version of this name; create a new one"
                elif options.dry_run:
                    outcome, detail = registry.plan(ledger, item)
                else:
                    outcome, detail = registry.run(ledger, item, options.user)
            except (TallyError, MlflowException) as error:
                if isinstance(error, Unavailable) or getattr(error, "retry", False):
                    raise  # every other item would wait for the ledger, too
                outcome, detail = "failed", str(error)
            counts[outcome] += 1
            kind, name, number, label = item
            row: dict[str, Any] = {"kind": kind, "model": name, "version": number, "name": label}
            row |= {"outcome": outcome, "detail": detail, "done": done, "total": len(items)}
            title = f"{name}/{number}" + (f" {kind} {label}" if label else "")
            line = f"[{done}/{len(items)}] {title}: {outcome}" + (f": {detail}" if detail else "")
            print(json.dumps(row) if options.json else line, flush=True)
    return counts


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command with these arguments, or those of the process, and return its exit status."""
    if arguments is None:
        return run_process("the import stopped", lambda: main(sys.argv[1:]))
    options = _parser().parse_args(arguments)
    try:
        counts = _import(options)
    except (TallyError, MlflowException, SQLAlchemyError, KeyboardInterrupt) as error:
        why = str(error) or "interrupted"
        print(f"the import stopped: {why}; run it again to continue", file=sys.stderr)
        return 2
    summary = ", ".join(f"{count} {outcome}" for outcome, count in sorted(counts.items()))
    print(summary or "the registry has no model versions", file=sys.stderr)
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
