"""Adds a version to an endpoint, which takes several events."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ._dry_run import DryRun
from .errors import InvalidError

if TYPE_CHECKING:
    import os

    from ._ledger import Ledger
    from ._options import Option
    from ._receipt import Receipt


def add(
    ledger: Ledger,
    version: str,
    endpoint: str,
    root: str | os.PathLike[str] | None,
    hosted: str | None,
    more: dict[str, Option],
) -> Receipt | DryRun:
    if root is None and hosted is None:
        raise InvalidError("no artifact was given", "pass root, or hosted=PROVIDER:ID")
    started = ledger._command("deploy start", endpoint=endpoint, version=version, **more)
    if isinstance(started, DryRun):
        return replace(started, effects=replace(started.effects, complete=False))
    skip = more.get("skip_effects")
    return ledger._command(
        "deploy activate",
        endpoint=endpoint,
        root=root,
        hosted=hosted,
        add=True,
        skip_effects=skip,
    )
