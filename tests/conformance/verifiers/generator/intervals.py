"""Evidence packs of edition 6, whose pages begin with the stops that applied while their versions ran.

tests/released/test_packs.py made them. Version 1 was quarantined and released while it was deployed, and each of the
other versions has a stop that is still open."""

from collections.abc import Iterator

from generator.case import Case, read_folder, released
from generator.packs import PAGE, zipped

STOPPED = b'<p class="answer stopped">1 version ran while a stop applied.</p>'
NOT_STOPPED = (
    b'<p class="answer">This pack shows nothing that ran while a stop applied, '
    b"but it cannot prove that nothing did.</p>"
)


def verdict(number: int, reason: str = "", environment: str = "field") -> dict[str, str | bool]:
    version = f"model/served/version/{number}"
    return {"version": version, "environment": environment, "may_run": not reason, "reason": reason}


def cases() -> Iterator[Case]:
    folder = released("55b3a78", "packs")
    pack = read_folder(folder / "interval-released")
    case = Case(
        "pack-6-version",
        "may-not-run",
        "The pack has edition 6, and its version ran during a quarantine that has ended.",
        (folder / "trust").read_text(),
        zipped(pack),
        verdicts=[verdict(1), verdict(1, "not_approved", "production")],
    )
    yield case
    yield case.but(
        "pack-6-stop-concealed",
        "page",
        "The version ran during a quarantine, but the page says that the pack shows no such service.",
        proof=zipped({**pack, PAGE: pack[PAGE].replace(STOPPED, NOT_STOPPED)}),
    )
    reasons = "", "evaluation_failed", "verdict_expired", "not_approved", "revoked"
    yield case.but(
        "pack-6-environment",
        "may-not-run",
        "The pack has edition 6, and shows five kinds of stops, an alias and an observation.",
        proof=zipped(read_folder(folder / "interval-environment")),
        verdicts=[verdict(number, reason) for number, reason in enumerate(reasons, 1)],
    )
