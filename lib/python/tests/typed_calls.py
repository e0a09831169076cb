"""Calls for mypy --strict, which fails if a line that is marked as an error is accepted."""

from typing_extensions import assert_type

from tally_ledger import Command, DryRun, Ledger, Receipt, aio


def blocking(ledger: Ledger, name: Command, dry_run: bool) -> None:
    assert_type(ledger.command("approve", version="m/1"), Receipt)
    assert_type(ledger.command(name, "folder", dry_run=True), DryRun)
    assert_type(ledger.command(name, dry_run=dry_run), Receipt | DryRun)
    ledger.command("aprove")  # type: ignore[call-overload]
    ledger.command("aprove", dry_run=True)  # type: ignore[call-overload]
    ledger.draft("aprove")  # type: ignore[arg-type]


async def awaited(ledger: aio.Ledger) -> None:
    assert_type(await ledger.command("approve", version="m/1"), Receipt)
    assert_type(await ledger.command("approve", dry_run=True), DryRun)
    await ledger.command("aprove")  # type: ignore[call-overload]
    await ledger.command("aprove", dry_run=True)  # type: ignore[call-overload]
    await ledger.draft("aprove")  # type: ignore[arg-type]
