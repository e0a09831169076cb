"""The asyncio interface to a ledger.

`aio.connect()` accepts the arguments of `tally_ledger.connect()` and returns an `aio.Ledger`. It is
not awaited. A call that lacks its `await` raises `TypeError` in a condition.

Example:
    async with tally_ledger.aio.connect(key="author") as ledger:
        receipt = await ledger.record({...})
"""

from __future__ import annotations

import asyncio
import functools
import math
import time
from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar, cast

from . import _ledger, _numbers, _watch
from ._calls import background
from ._pages import Cursor, Pages

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Generator

    from typing_extensions import Self

    from ._command_types import AwaitedCommanding, Commanding
    from ._dry_run import AwaitedRecording, Recording
    from ._present import Answer

P = ParamSpec("P")
T = TypeVar("T")
NOT_AWAITED = "the call has no result yet, so it is neither true nor false: add `await`"


class _Pending(asyncio.Future[T]):
    """A future that follows another one, and that no condition can take for a yes."""

    def __init__(self, source: asyncio.Future[T]) -> None:
        super().__init__(loop=source.get_loop())
        source.add_done_callback(self._settle)
        self.add_done_callback(lambda _: source.cancel())

    def __bool__(self) -> bool:
        raise TypeError(NOT_AWAITED)

    def __await__(self) -> Generator[Any, None, T]:
        return self._wait().__await__()

    async def _wait(self) -> T:
        """Wait indirectly, because asyncio tests the truth of the future that a task awaits."""
        try:
            if not self.done():
                await asyncio.wait([self])
        finally:
            if not self.done():
                self.cancel()
        return self.result()

    def _settle(self, source: asyncio.Future[T]) -> None:
        if source.cancelled() or self.done():
            self.cancel()
        elif (problem := source.exception()) is not None:
            self.set_exception(problem)
        else:
            self.set_result(source.result())


class _Unstarted(Coroutine[Any, Any, T]):
    """The same for a coroutine, which `asyncio.create_task()` needs."""

    def __init__(self, source: Coroutine[Any, Any, T]) -> None:
        self._source = source

    def __bool__(self) -> bool:
        raise TypeError(NOT_AWAITED)

    def __await__(self) -> Generator[Any, None, T]:
        return self._source.__await__()

    def send(self, value: Any) -> Any:
        return self._source.send(value)

    def throw(self, *problem: Any) -> Any:
        return self._source.throw(*problem)

    def close(self) -> None:
        self._source.close()


def _awaited(
    method: Callable[Concatenate[_ledger.Ledger, P], T],
) -> Callable[Concatenate[Ledger, P], Awaitable[T]]:
    def start(self: Ledger, /, *args: P.args, **kwargs: P.kwargs) -> Awaitable[T]:
        return _Pending(asyncio.wrap_future(background(method, self.blocking, *args, **kwargs)))

    functools.update_wrapper(start, method)
    return start


def _awaited_recording(method: Recording[P]) -> AwaitedRecording[P]:
    return cast("AwaitedRecording[P]", _awaited(cast("Any", method)))


def _awaited_command(method: Commanding) -> AwaitedCommanding:
    return cast("AwaitedCommanding", _awaited(cast("Any", method)))


class Watch:
    """A `tally_ledger.Watch` whose `wait()` is awaited. `aio.Ledger.watch()` creates it.

    As an asynchronous context manager, it closes itself on exit. An `on_stop` function runs in a
    thread, and not in the event loop. In a condition, it is the same as `blocking`.

    Attributes:
        blocking: The underlying `tally_ledger.Watch`.
        folder: The folder to load.
        base: The folder of the base model to load, or None.

    Example:
        async with await ledger.watch("adapter", environment="production") as watch:
            await watch.wait()
    """

    def __init__(self, blocking: _watch.Watch) -> None:
        self.blocking, self.folder, self.base = blocking, blocking.folder, blocking.base

    def __bool__(self) -> bool:
        return bool(self.blocking)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Stop watching."""
        await asyncio.wrap_future(background(self.blocking.close))

    def wait(self, timeout: float | None = None) -> Coroutine[Any, Any, Answer]:
        """Work like `tally_ledger.Watch.wait()`. A cancelled wait loses no refusal."""
        return _Unstarted(self._wait(timeout))

    async def _wait(self, timeout: float | None) -> Answer:
        deadline = math.inf if timeout is None else time.monotonic() + _numbers.seconds(timeout)
        while True:  # the thread of a cancelled wait ends within a second
            left = min(1.0, deadline - time.monotonic())
            answer = await asyncio.wrap_future(background(self.blocking.wait, left))
            if time.monotonic() >= deadline:
                return answer


def _watches(
    method: Callable[Concatenate[_ledger.Ledger, P], _watch.Watch],
) -> Callable[Concatenate[_ledger.Ledger, P], Watch]:
    def watch(ledger: _ledger.Ledger, /, *args: P.args, **kwargs: P.kwargs) -> Watch:
        return Watch(method(ledger, *args, **kwargs))

    functools.update_wrapper(watch, method)
    return watch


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
    record = _awaited_recording(_ledger.Ledger.record)
    register = _awaited_recording(_ledger.Ledger.register)
    evaluate = _awaited_recording(_ledger.Ledger.evaluate)
    monitor = _awaited_recording(_ledger.Ledger.monitor)
    request = _awaited_recording(_ledger.Ledger.request)
    renew = _awaited_recording(_ledger.Ledger.renew)
    withdraw_approval = _awaited_recording(_ledger.Ledger.withdraw_approval)
    add_version = _awaited_recording(_ledger.Ledger.add_version)
    remove_version = _awaited_recording(_ledger.Ledger.remove_version)
    command = _awaited_command(_ledger.Ledger.command)
    draft = _awaited(_ledger.Ledger.draft)
    document = _awaited(_ledger.Ledger.document)
    delegations = _awaited(_ledger.Ledger.delegations)
    wait_for_decision = _awaited(_ledger.Ledger.wait_for_decision)
    conversions = _awaited(_ledger.Ledger.conversions)
    models = _awaited(_ledger.Ledger.models)
    versions = _awaited(_ledger.Ledger.versions)
    stopped = _awaited(_ledger.Ledger.stopped)
    metrics = _awaited(_ledger.Ledger.metrics)
    status = _awaited(_ledger.Ledger.status)
    verify = _awaited(_ledger.Ledger.verify)
    approved = _awaited(_ledger.Ledger.approved)
    watch = _awaited(_watches(_ledger.Ledger.watch))

    async def follow(
        self, start: int | Cursor = 0, *, subject: str = "", wait: bool = True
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
