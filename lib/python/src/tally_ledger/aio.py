"""The asyncio interface to a ledger.

`aio.connect()` accepts the arguments of `tally_ledger.connect()` and returns an `aio.Ledger`. It is
not awaited.

Example:
    async with tally_ledger.aio.connect(key="author") as ledger:
        receipt = await ledger.record({...})
"""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar

from . import _ledger
from ._calls import background
from ._pages import Pages

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from typing_extensions import Self

P = ParamSpec("P")
T = TypeVar("T")


def _awaited(
    method: Callable[Concatenate[_ledger.Ledger, P], T],
) -> Callable[Concatenate[Ledger, P], Awaitable[T]]:
    def start(self: Ledger, /, *args: P.args, **kwargs: P.kwargs) -> Awaitable[T]:
        return asyncio.wrap_future(background(method, self.blocking, *args, **kwargs))

    functools.update_wrapper(start, method)
    return start


class Ledger:
    """A `tally_ledger.Ledger` whose methods return awaitables. Each call runs in a thread.

    As an asynchronous context manager, it closes itself on exit.

    Attributes:
        blocking: The underlying `tally_ledger.Ledger`, which also has `post()` and `waiting()`.
    """

    def __init__(self, blocking: _ledger.Ledger) -> None:
        self.blocking = blocking

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    close = _awaited(_ledger.Ledger.close)
    check = _awaited(_ledger.Ledger.check)
    record = _awaited(_ledger.Ledger.record)
    register = _awaited(_ledger.Ledger.register)
    evaluate = _awaited(_ledger.Ledger.evaluate)
    monitor = _awaited(_ledger.Ledger.monitor)
    request = _awaited(_ledger.Ledger.request)
    renew = _awaited(_ledger.Ledger.renew)
    withdraw_approval = _awaited(_ledger.Ledger.withdraw_approval)
    add_version = _awaited(_ledger.Ledger.add_version)
    remove_version = _awaited(_ledger.Ledger.remove_version)
    command = _awaited(_ledger.Ledger.command)
    draft = _awaited(_ledger.Ledger.draft)
    document = _awaited(_ledger.Ledger.document)
    delegations = _awaited(_ledger.Ledger.delegations)
    metrics = _awaited(_ledger.Ledger.metrics)
    status = _awaited(_ledger.Ledger.status)
    verify = _awaited(_ledger.Ledger.verify)
    approved = _awaited(_ledger.Ledger.approved)

    async def follow(
        self, start: int = 0, *, subject: str = "", wait: bool = True
    ) -> AsyncIterator[dict[str, Any]]:
        """Yield records as `tally_ledger.Ledger.follow()` does, for use with `async for`."""
        pages = Pages(self.blocking, start, subject, wait=wait)
        while (page := await asyncio.wrap_future(background(pages.read))) is not None:
            for record in page:
                yield record


def _connects(function: Callable[P, _ledger.Ledger]) -> Callable[P, Ledger]:
    @functools.wraps(function)
    def connect(*args: P.args, **kwargs: P.kwargs) -> Ledger:
        return Ledger(function(*args, **kwargs))

    return connect


connect = _connects(_ledger.connect)
