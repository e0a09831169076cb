"""Evidence packs that the releases wrote. The faults are made in the smallest one."""

import io
import zipfile
from collections.abc import Iterator

from generator.case import Case, Folder, read_folder, released
from generator.paper import RECORD, Proof, flip

PAGE, GUIDE = "evidence.html", "how-to-verify.txt"


def zipped(pack: Folder, method: int = zipfile.ZIP_STORED) -> bytes:
    """Return the only zip file that is valid for the pack, unless `method` compresses it."""
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for name in sorted(pack, key=lambda each: (each != PAGE, each != GUIDE, "/" in each, each)):
            entry = zipfile.ZipInfo(name)
            entry.create_system, entry.create_version, entry.extract_version = 0, 10, 10
            archive.writestr(entry, pack[name], method)
            entry.external_attr = 0
    return file.getvalue()


def without(pack: Folder, name: str) -> Folder:
    return {each: data for each, data in pack.items() if each != name}


def in_production(version: str, reason: str = "") -> list[dict[str, str | bool]]:
    return [{"version": version, "environment": "production", "may_run": not reason, "reason": reason}]


def cases() -> Iterator[Case]:
    first, second, third = released("03c9530"), released("8c4dfcb"), released("d97317c", "packs")
    for edition, reason, description, trust, folder, verdicts in (
        (
            1,
            "intact",
            "The pack has edition 1, which states no verdict.",
            first / "ledger.trust",
            first / "evidence",
            [],
        ),
        (
            2,
            "may-not-run",
            "The pack has edition 2, and its yes ended in January 2025.",
            second / "ledger.trust",
            second / "evidence",
            in_production("model/scorer/version/2", "verdict_expired"),
        ),
        (
            3,
            "intact",
            "The pack has edition 3, and its version may run.",
            third / "trust",
            third / "m-24",
            in_production("model/m/version/24"),
        ),
    ):
        pack = read_folder(folder)
        case = Case(f"pack-{edition}-folder", reason, description, trust.read_text(), pack, verdicts=verdicts)
        archive = case.but(f"pack-{edition}-zip", reason, description, proof=zipped(pack))
        yield case
        yield archive

    yield archive.but(
        "pack-zip-compressed",
        "zip",
        "The entries of the zip file are compressed.",
        proof=zipped(pack, zipfile.ZIP_DEFLATED),
    )
    yield case.but(
        "pack-page-changed",
        "page",
        "The page names another approver.",
        proof={**pack, PAGE: pack[PAGE].replace(b"carol", b"carla")},
    )
    yield case.but(
        "pack-status-missing",
        "file-missing",
        "The status proof was removed.",
        proof=without(pack, "status/m@24@production.tlog-proof"),
    )
    receipt, document = "receipts/213.tlog-proof", min(name for name in pack if name.endswith(".txt"))
    changed = Proof.read(folder / receipt).changed(RECORD, flip)
    for name, reason, description, files in (
        ("receipt-changed", "inclusion", "One bit of a record is changed.", {**pack, receipt: str(changed).encode()}),
        ("receipt-missing", "file-missing", "A receipt was removed.", without(pack, receipt)),
        ("document-changed", "document", "One bit of a document is changed.", {**pack, document: flip(pack[document])}),
    ):
        yield archive.but("pack-" + name, reason, description, proof=zipped(files))
