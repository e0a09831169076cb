"""The types by which a type checker knows the commands that record an event."""

# `**options` cannot exclude `dry_run`, so the overloads overlap. The first match applies.
# mypy: disable-error-code="overload-overlap"

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Literal, Protocol, cast, overload

if TYPE_CHECKING:
    import os
    from collections.abc import Awaitable, Callable

    from ._dry_run import DryRun
    from ._options import Option
    from ._receipt import Receipt
    from ._reports import Report

#: The name of a command for `Ledger.command()` and `Ledger.draft()`. It is an ordinary string at
#: run time. Annotate a variable with this type, so that a type checker accepts it as a name.
Command = Literal[
    "alias remove",
    "alias set",
    "anchor",
    "annotate",
    "answer",
    "approve",
    "ask",
    "assess",
    "base register",
    "base status",
    "breakglass close",
    "breakglass open",
    "breakglass review",
    "change request",
    "cluster acknowledge",
    "code register",
    "correct",
    "dataset quarantine",
    "dataset register",
    "dataset release",
    "dataset withdraw",
    "delegation grant",
    "delegation revoke",
    "deploy activate",
    "deploy fail",
    "deploy retire",
    "deploy rollback",
    "deploy start",
    "deprecate",
    "endpoint register",
    "environment register",
    "erase execute",
    "erase request",
    "evaluate",
    "evaluate retract",
    "export record",
    "hold place",
    "hold release",
    "incident close",
    "incident open",
    "incident update",
    "key enrol",
    "key revoke",
    "key rotate",
    "model archive",
    "model create",
    "model update",
    "monitor",
    "observe",
    "organisation register",
    "override",
    "policy publish",
    "principal name",
    "principal register",
    "principal reinstate",
    "principal suspend",
    "principal update",
    "promote",
    "quarantine",
    "recipe approve",
    "recipe propose",
    "recipe withdraw",
    "register",
    "reject",
    "release",
    "request",
    "retention set",
    "retire",
    "retract",
    "revoke",
    "role grant",
    "role revoke",
    "root rotate",
    "run complete",
    "run fail",
    "run start",
    "withdraw",
]


class Commanding(Protocol):
    """The type of Ledger.command(). Unlike Recording, it also checks the name in a dry run."""

    @overload
    def __call__(
        self, name: Command, /, *args: Any, dry_run: Literal[True], **options: Any
    ) -> DryRun: ...
    @overload
    def __call__(
        self, name: Command, /, *args: Any, dry_run: Literal[False], **options: Any
    ) -> Receipt: ...
    @overload
    def __call__(
        self, name: Command, /, *args: Any, dry_run: bool, **options: Any
    ) -> Receipt | DryRun: ...
    @overload
    def __call__(
        self,
        name: Command,
        folder: str | os.PathLike[str] | None = None,
        /,
        **options: Option | Report,
    ) -> Receipt: ...


class AwaitedCommanding(Protocol):
    """The same for asyncio."""

    @overload
    def __call__(
        self, name: Command, /, *args: Any, dry_run: Literal[True], **options: Any
    ) -> Awaitable[DryRun]: ...
    @overload
    def __call__(
        self, name: Command, /, *args: Any, dry_run: Literal[False], **options: Any
    ) -> Awaitable[Receipt]: ...
    @overload
    def __call__(
        self, name: Command, /, *args: Any, dry_run: bool, **options: Any
    ) -> Awaitable[Receipt | DryRun]: ...
    @overload
    def __call__(
        self,
        name: Command,
        folder: str | os.PathLike[str] | None = None,
        /,
        **options: Option | Report,
    ) -> Awaitable[Receipt]: ...


def commands(method: Callable[..., Receipt | DryRun]) -> Commanding:
    return cast("Commanding", method)
