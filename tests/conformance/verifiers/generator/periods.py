"""Evidence packs of edition 5, whose pages say how far their service periods are proven.

In their ledger, version 2 replaces version 1 and is rolled back, and version 1 is later retired. The packs `no-end` and
`gap` lack the retirement and the replacement, and have the pages that match their other files."""

import tarfile
from collections.abc import Iterator
from pathlib import Path

from generator.case import Case, Folder, read_folder
from generator.packs import PAGE, in_production, zipped

FIRST, SECOND = "model/a/version/1", "model/a/version/2"


def claim(pack: Folder) -> bytes:
    """Return the line of the page that says how far the periods are proven."""
    (line,) = (line for line in pack[PAGE].splitlines() if b"Proven complete" in line)
    return line


def cases() -> Iterator[Case]:
    folder = Path("periods")
    with tarfile.open(Path(__file__).with_name("periods.tar.xz")) as tar:
        tar.extractall(folder)
    honest = read_folder(folder / "version")
    case = Case(
        "pack-5-version",
        "may-not-run",
        "The pack has edition 5, and proves all service periods at its endpoint.",
        (folder / "trust").read_text(),
        zipped(honest),
        verdicts=[
            *in_production(FIRST),
            {"version": FIRST, "environment": "staging", "may_run": False, "reason": "not_approved"},
        ],
    )
    yield case
    yield case.but(
        "pack-5-environment",
        "intact",
        "The pack has edition 5, and shows the service periods of an environment.",
        proof=zipped(read_folder(folder / "environment")),
        verdicts=in_production(FIRST) + in_production(SECOND),
    )
    for name, omitted in ("no-end", "the newest deployment"), ("gap", "an earlier deployment"):
        pack = read_folder(folder / name)
        admitted = case.but(
            f"pack-5-{name}",
            "may-not-run",
            f"The pack lacks {omitted}, and its page marks periods as unproven.",
            proof=zipped(pack),
        )
        yield admitted
        yield admitted.but(
            f"pack-5-{name}-called-proven",
            "page",
            f"The pack lacks {omitted}, but its page calls all periods proven.",
            proof=zipped({**pack, PAGE: pack[PAGE].replace(claim(pack), claim(honest))}),
        )
