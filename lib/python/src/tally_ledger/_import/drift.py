"""Finds where a reviewed plan and the ledger disagree in ways that an import does not change."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .plan import Row
    from .review import Review


def note_ignored_cells(review: Review) -> None:
    """Report the cells without an effect. The review itself compares owners and tiers."""
    for row in review.plan.rows:
        if row.status in ("left out", "retracted"):
            continue
        if row.is_base:
            _of_base(review, row)
        elif row.model:
            _of_version(review, row)


def _of_base(review: Review, row: Row) -> None:
    for column in ("owner", "risk_tier", "base"):
        if getattr(row, column):
            row.ignore(f"the column {column} is ignored in the row of a base")
    if row.subject in review.known.bases:
        _compare_licence(review, row, row.subject)


def _of_version(review: Review, row: Row) -> None:
    stated = review.bases.subject(row.base)
    recorded = review.known.model(row.model).bases.get(row.subject)
    if row.base and recorded and stated != recorded:
        row.ignore(
            f"the base {row.base} is ignored, because the version is registered on {recorded}; "
            "if that is wrong, see `tally help retract`"
        )
    base = recorded or stated
    of_base = review.bases.row(base)
    if base in review.known.bases:
        _compare_licence(review, row, base)
    elif row.licence and not (of_base and of_base.licence == row.licence):
        row.ignore("the licence is ignored in the row of a version; enter it in that of the base")


def _compare_licence(review: Review, row: Row, base: str) -> None:
    recorded = review.known.bases[base].licence
    if row.licence and row.licence.lower() != recorded.lower():
        row.ignore(
            f"the licence {row.licence} is ignored, because {base} is registered with "
            f"{recorded or 'no licence'}; only `tally correct` changes that"
        )


def _without_row(review: Review) -> dict[str, str]:
    """Return the approved versions of the plan's models that have no row, with reasons."""
    known, planned = review.known, {row.subject for row in review.plan.rows}
    former = filter(None, map(known.version_with, review.former_roots))
    found = {}
    for model in sorted({*review.plan.models(), *(subject.split("/")[1] for subject in former)}):
        for subject in known.model(model).roots:
            if subject not in planned and (approved := known.approvals(model).get(subject)):
                places = ", ".join(sorted(approved))
                found[subject] = f"it is approved for {places}, but the plan has no row for it"
    return found


def not_live(review: Review) -> dict[Row | str, str]:
    """Return the rows that are approved where the source does not have them live, with reasons.

    The key of a version that has no row is its subject.
    """
    found: dict[Row | str, str] = {}
    rows = [row for row in review.plan.rows if row.model and review.is_confirmed(row)]
    for row in review.steps("listing approvals", rows):
        approved = review.known.approvals(row.model).get(row.subject, set())
        if row.status == "missing":
            why = "its files are missing from the source"
        elif row.status == "changed":
            why = "its row now stands for other files"
        elif row.unlisted:
            why = "this list does not have it"
        elif row.live and not row.places:
            why = f"it is live only as {row.live}, for which no environment is given"
        else:
            approved, why = approved - row.places, "the plan does not show it as live there"
        if approved:
            found[row] = f"it is approved for {', '.join(sorted(approved))}, but {why}"
            if row.status == "recorded":
                row.remark(found[row])
    found.update(_without_row(review).items())
    return found
