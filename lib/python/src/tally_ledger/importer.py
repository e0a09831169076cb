"""The command `tally import`, which brings existing models into a ledger.

The package installs it as `tally-import`.
"""

from __future__ import annotations

import argparse
import dataclasses
import json
import logging
import os
import shlex
import signal
import sys
import time
from collections import Counter, defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, NoReturn, TextIO

from ._calls import context_for, saved
from ._command import run_process
from ._import import drift, sources
from ._import.plan import COLUMNS, Plan
from ._import.record import Recorder
from ._import.review import TIERS, Review
from ._ledger import connect
from ._notes import routine_log
from ._version import __version__
from .errors import InvalidError, NotFoundError, SystemRefusedError, TallyError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ._import.plan import Found, Row
    from ._import.tree import Skipped

_USAGE, _INTERRUPTED = 64, 130  # exit statuses
_ACCESS = ("ca", "trust", "documents", "cert", "cert_key")  # options for connect()
_REPORT_S = 2  # between two reports of progress
_SKIPPED_PATHS = 20  # the paths that are named for each group of skipped files
_EXAMPLES = 3  # the rows that are named for a problem that many share


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(_USAGE, f"{self.prog}: {message}\n")


def _pairs(text: str) -> dict[str, str]:
    pairs = [pair.strip().partition("=")[::2] for pair in text.split(",")]
    if not all(name and environment for name, environment in pairs):
        raise argparse.ArgumentTypeError("it must have the form NAME=ENVIRONMENT[,...]")
    return dict(pairs)


def _parser() -> argparse.ArgumentParser:
    """`tally import` passes on its options, so cmd_import.c must list all but --version."""
    parser = _Parser(
        prog="tally import",
        description="Import existing models. `tally help import` describes the options.",
        allow_abbrev=False,
    )
    add = parser.add_argument
    add("plan", metavar="PLAN", type=Path)
    add("--from", dest="source", type=os.path.expanduser)
    add("--apply", action="store_true")
    add("--risk-tier", choices=TIERS)
    add("--excel", action="store_true")
    add("--live", type=_pairs, default={}, metavar="NAME=ENVIRONMENT[,...]")
    for name in ("owner", "authors", "withhold", "cluster"):
        add("--" + name)
    for name in ("base", "key", *_ACCESS):
        add("--" + name.replace("_", "-"), type=os.path.expanduser)
    add("--json", action="store_true")
    add("--version", action="version", version=f"tally-import {__version__}")
    return parser


def _inert(text: str) -> str:
    """Escape what a terminal would not show as text."""
    shown = "".join(one if one.isprintable() else ascii(one)[1:-1] for one in text)
    encoding = sys.stdout.encoding or "utf-8"
    return shown.encode(encoding, "backslashreplace").decode(encoding)


def _say(text: str) -> None:
    print(_inert(text), file=sys.stderr, flush=True)


class _Progress(logging.Handler):
    """Reports long steps, and collects the notes of the library with the rows that they concern."""

    def __init__(self) -> None:
        super().__init__()
        self.notes: dict[tuple[Row, str], None] = {}  # in order, without repetitions
        self._row: Row | None = None

    def emit(self, record: logging.LogRecord) -> None:
        if self._row is None:
            _say(f"note: {record.getMessage()}")
        else:
            self.notes[self._row, record.getMessage()] = None

    def steps(self, what: str, rows: Sequence[Row]) -> Iterator[Row]:
        """Yield the rows, and report the progress of a step that has a name."""
        due = time.monotonic() + _REPORT_S
        for done, row in enumerate(rows):
            if what and time.monotonic() > due:
                _say(f"{what}: {done} of {len(rows)}")
                due = time.monotonic() + _REPORT_S
            self._row = row
            yield row
        self._row = None


def _title(row: Row) -> str:
    title = f"row {row.number} ({row.version or row.source})"
    return f"{title}: {row.name}" if row.model and row.name not in ("", row.model) else title


def _list(heading: str, notes: Iterable[tuple[Row | str, str]], *, brief: bool = False) -> None:
    """Print rows or subjects by their note. With `brief`, only the first few of each are named."""
    grouped = defaultdict(list)
    for row, note in notes:
        grouped[note].append(row if isinstance(row, str) else _title(row))
    if grouped:
        print(f"\n{heading}:")
    for note, titles in grouped.items():
        shown = titles[:_EXAMPLES] if brief else titles
        more = [f"and {len(titles) - len(shown)} more"] if len(shown) < len(titles) else []
        print(_inert(f"  {note}"), *(_inert(f"    {one}") for one in shown + more), sep="\n")


def _size(count: int) -> str:
    for unit, size in (("TB", 1e12), ("GB", 1e9), ("MB", 1e6), ("kB", 1e3)):
        if count >= size:
            return f"{count / size:.1f} {unit}"
    return "1 byte" if count == 1 else f"{count} bytes"


def _skipped_lines(groups: Sequence[Skipped]) -> Iterator[str]:
    if groups:
        yield "Skipped files, which belong to no row:"
    for group in groups:
        files = "1 file" if group.files == 1 else f"{group.files} files"
        yield f"  {group.reason} ({files}, {_size(group.bytes)})"
        yield from (f"    {path}" for path in group.paths[:_SKIPPED_PATHS])
        if len(group.paths) > _SKIPPED_PATHS:
            yield f"    and {len(group.paths) - _SKIPPED_PATHS} more, which --json lists"


def _list_skipped(groups: Sequence[Skipped], to: TextIO) -> None:
    for line in _skipped_lines(groups):
        print(_inert(line), file=to)


def _report(
    review: Review,
    unapproved: dict[Row, str],
    not_live: dict[Row | str, str],
    notes: list[tuple[Row, str]],
) -> None:
    plan = shlex.quote(str(review.plan.path))
    _list(
        "Notes", notes + [(row, row.note) for row in review.having("new") if row.note], brief=True
    )
    bases = (row for row in review.having("new") if row.is_base)
    _list("Bases to register first", ((row, f"from {row.source}") for row in bases))
    unread = (row for row in review.having("new") if not row.manifest_root)
    remote = (row for row in unread if sources.is_url(row.source))
    later = "--apply downloads and checks the files, and may refuse them"
    _list("Not checked yet", ((row, later) for row in remote), brief=True)
    _list("Incomplete", ((row, row.note) for row in review.having("incomplete")), brief=True)
    for status in ("undecided", "failed", "changed", "missing", "retracted"):
        _list(status.capitalize(), ((row, row.note) for row in review.having(status)))
    _list("Recorded without Triton's configuration", ((row, row.note) for row in review.partial))
    cleared = (row for row in review.plan.rows if not row.version)
    _list("Left out", ((row, row.note) for row in cleared if row.note))
    _list("Ignored edits", ((row, why) for row in review.plan.rows for why in row.ignored))
    _list("Approved, but no longer live in the source", not_live.items())
    _list("Live in the source without an approval", unapproved.items())
    counts = Counter(row.status for row in review.plan.rows)
    summary = ", ".join(f"{count} {status}" for status, count in sorted(counts.items()))
    print("\n" + _inert(f"{plan}: {summary}; {len(unapproved)} live without an approval"))
    if counts["incomplete"]:
        step = f"complete {plan}; --owner, --risk-tier and --base fill all empty cells"
    elif counts["new"]:
        step = f"review {plan}, and run: tally import --apply {plan}"
    elif counts["failed"]:
        step = f"repair each failed row or clear its version; then run: tally import --apply {plan}"
    elif counts["undecided"]:
        step = f"answer each undecided row of {plan} in the column take, or clear its version"
    elif any(map(review.unknown_environments, unapproved)):
        step = f"correct the column environment of {plan}, or see: tally help environment register"
    elif any(row.status == "recorded" and row.environment for row in unapproved):
        step = f"tally request --list={plan}"
    else:
        return
    print(_inert(f"Next: {step}"))


def _report_json(
    review: Review,
    unapproved: dict[Row, str],
    not_live: dict[Row | str, str],
    notes: list[tuple[Row, str]],
    skipped: list[Skipped],
) -> None:
    for row, note in notes:
        _say(f"note: {_title(row)}: {note}")
    rows = [
        {"row": row.number}
        | {name: row.cell(name) for name in COLUMNS}
        | {"unapproved": unapproved.get(row), "not_live": not_live.get(row)}
        | {"ignored": row.ignored}
        for row in review.plan.rows
    ]
    counts = Counter(row.status for row in review.plan.rows)
    answer = {"plan": str(review.plan.path), "counts": counts, "rows": rows}
    answer["approved_without_row"] = {
        subject: why for subject, why in not_live.items() if isinstance(subject, str)
    }
    print(json.dumps(answer | {"skipped": list(map(dataclasses.asdict, skipped))}, indent=2))


def _apply(review: Review, withhold: str | None, authors: str | None) -> None:
    recorder = Recorder(review, withhold, authors)
    recorder.rehearse()
    if review.having("incomplete"):
        _say("nothing was recorded, because the plan is incomplete")
        return
    total = len(review.having("new"))
    for done, row in enumerate(recorder.run(), 1):
        _say(f"[{done}/{total}] {row.version}: {row.status}")


def _find(options: argparse.Namespace, plan: Plan) -> tuple[list[Found], list[Skipped]]:
    if not options.source:
        return [], []
    if sources.is_tree(options.source):
        return sources.search(options.source, plan)
    return sources.find(options.source, options.live, plan.rows), []


def _import(options: argparse.Namespace, progress: _Progress) -> int:
    plan = Plan(options.plan, for_excel=options.excel)
    if not plan.rows and not options.source:
        raise NotFoundError(f"{plan.path} is missing or has no rows", "create it with --from")
    context = context_for(options.cluster, options.trust)
    key = (options.key or saved("TALLY_KEY", context)) if options.apply else ()
    if key is None:
        raise InvalidError("--apply needs a key", "pass --key, or set TALLY_KEY")
    given = {name: getattr(options, name) or "" for name in ("owner", "risk_tier", "base")}
    given["owner"] = given["owner"].lower().removeprefix("principal/")
    if given["base"].startswith(("./", "../")):
        given["base"] = sources.absolute(given["base"], Path())
    access = {name: getattr(options, name) for name in _ACCESS}
    with connect(options.cluster, key=key, **access) as ledger:
        review = Review(plan, ledger, progress.steps)
        if options.source:
            review.undo_late_choices()
        found, skipped = _find(options, plan)
        if not found and not plan.rows:
            _list_skipped(skipped, sys.stderr)
            raise NotFoundError(f"no models were found in {options.source}")
        for one in found:
            if one.former and review.known.model(one.former).owner:
                one.model = one.former
        review.run(set(plan.merge(found)), given, compare=bool(options.source))
        plan.save()  # so that a repeated run uses the same names
        try:
            if options.apply:
                _apply(review, options.withhold, options.authors)
            unapproved, not_live = review.unapproved(), drift.not_live(review)
            drift.note_ignored_cells(review)
        finally:
            plan.save()
    notes = [(row, note) for row, note in progress.notes if row.status != "failed"]
    _list_skipped(skipped, sys.stderr if options.json else sys.stdout)
    if options.json:
        _report_json(review, unapproved, not_live, notes, skipped)
    else:
        _report(review, unapproved, not_live, notes)
    refused = options.apply and review.having("incomplete")
    return 1 if refused or review.having("failed", "changed") else 0


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command with these arguments, or those of the process, and return its exit status."""
    if arguments is None:
        # SIGTERM removes the downloads and saves the plan, as Ctrl-C does.
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        return run_process("tally import", lambda: main(sys.argv[1:]))
    options = _parser().parse_args(arguments)
    progress, log = _Progress(), logging.getLogger("tally_ledger")
    log.addHandler(progress)
    level = routine_log.level
    routine_log.setLevel(logging.INFO)  # the report lists routine notes too
    try:
        return _import(options, progress)
    except KeyboardInterrupt:
        _say("tally import: interrupted; run the command again to continue")
        return _INTERRUPTED
    except TallyError as error:
        _say(f"tally import: {error}")
        return max(1, error.code)
    except BrokenPipeError:
        raise
    except OSError as error:
        _say(f"tally import: {error}")
        return SystemRefusedError.code
    finally:
        routine_log.setLevel(level)
        log.removeHandler(progress)


if __name__ == "__main__":
    sys.exit(main())
