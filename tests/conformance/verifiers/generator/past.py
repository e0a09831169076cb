"""Evidence packs of edition 7, whose pages state the past of their version.

tests/released/test_packs.py made them. Version 2 replaced version 1, which was then retired. Version 2 was later
quarantined, and its only replica stopped at once."""

from collections.abc import Iterator

from generator.case import Case, Folder, read_folder, released
from generator.packs import PAGE, in_production, without, zipped


def everywhere(number: int, reason: str) -> list[dict[str, str | bool]]:
    """Return the same no for both environments of the ledger."""
    (verdict,) = in_production(f"model/past/version/{number}", reason)
    return [verdict | {"environment": "field"}, verdict]


def reworded(pack: Folder, old: bytes, new: bytes) -> bytes:
    """Return the zip file of the pack with another text in its page."""
    assert old in pack[PAGE], old
    return zipped({**pack, PAGE: pack[PAGE].replace(old, new)})


def cases() -> Iterator[Case]:
    folder = released("2e90fe5", "packs")
    pack = read_folder(folder / "past-replaced")
    replaced = Case(
        "pack-7-replaced",
        "may-not-run",
        "The pack has edition 7, and its version had an ordinary end.",
        (folder / "trust").read_text(),
        zipped(pack),
        verdicts=everywhere(1, "retired"),
    )
    yield replaced
    yield replaced.but(
        "pack-7-status-missing",
        "file-missing",
        "The status proof that shows the retirement was removed.",
        proof=zipped(without(pack, "status/past@1@production.tlog-proof")),
    )
    pack = read_folder(folder / "past-stopped")
    stopped = replaced.but(
        "pack-7-stopped",
        "may-not-run",
        "The pack has edition 7, and its version's replica stopped when the quarantine began.",
        proof=zipped(pack),
        verdicts=everywhere(2, "quarantined"),
    )
    yield stopped
    yield stopped.but(
        "pack-7-control-denied",
        "page",
        "The replica stopped in time, but the page says that the control failed.",
        proof=reworded(pack, b"control worked", b"control failed"),
    )
    pack = read_folder(folder / "m-24")
    approved = replaced.but(
        "pack-7-approved",
        "intact",
        "The pack has edition 7, and its version may run.",
        proof=zipped(pack),
        verdicts=in_production("model/m/version/24"),
    )
    yield approved
    yield approved.but(
        "pack-7-promoter-changed",
        "page",
        "The page names another person as the promoter.",
        proof=reworded(pack, b"carol", b"carla"),
    )
