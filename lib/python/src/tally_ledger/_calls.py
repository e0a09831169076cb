"""Helpers that call libtally, turn its errors into exceptions and keep waits interruptible."""

from __future__ import annotations

import functools
import logging
import os
import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from ._files import without_secret
from ._seeds import hides_seeds
from ._tally import ffi, lib
from .errors import BY_CODE, DeadlineError, ForkedError, SystemRefusedError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable

P = ParamSpec("P")
T = TypeVar("T")


def error(code: int, why: str = "") -> TallyError:
    return BY_CODE.get(code, TallyError)(why or text(lib.tally_err_text(code)))


class UnreachableError(DeadlineError, SystemRefusedError):
    """A server does not answer. Like every error of a document store, it is a system error."""

    remedy = ""


def call(function: Any, *arguments: Any, warns: bool = False) -> None:
    """Call a C function whose last parameter is a tally_diag, and raise its error, if any.

    If it `warns`, log the text that it leaves there when it succeeds.
    """
    diag = ffi.new("struct tally_diag *")
    code = function(*arguments, diag)
    if code != lib.TALLY_OK:
        raise error(code, text(diag.text))
    if warns and text(diag.text):
        logging.getLogger("tally_ledger").warning("%s", text(diag.text))


def ask(then: Callable[[Any], T], function: Any, client: Any, *arguments: Any) -> T:
    result = ffi.new(ffi.typeof(function).args[-2])
    call(function, client, *arguments, result)
    try:
        return then(result[0])
    finally:
        lib.tally_client_result_free(result[0])


def text(chars: Any) -> str:
    return str(ffi.string(chars).decode(errors="replace"))


def chars(value: str | os.PathLike[str] | None, keep: list[Any]) -> Any:
    """Return a C string that lives as long as `keep`, or NULL for None."""
    if value is None:
        return ffi.NULL
    keep.append(ffi.new("char[]", os.fsencode(without_secret(value))))
    return keep[-1]


def setting(name: str) -> str | None:
    """Read an environment variable as `tally` does, without line ends or surrounding quotes."""
    value = os.environ.get(name, "").rstrip("\r\n")
    if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'":
        value = value[1:-1]
    paths = "CA", "CACHE", "CERT", "CERT_KEY", "DOCUMENTS", "ENFORCEMENT_FILE", "KEY", "TRUST"
    if name.removeprefix("TALLY_") in paths:
        value = os.path.expanduser(value)  # noqa: PTH111
    return value or None


def saved(name: str, context: str | None = None) -> str | None:
    """Read a setting from the environment, or else from a context; see tally/settings.h."""
    keep: list[Any] = []
    value = ffi.new("const char **")
    call(lib.tally_setting, chars(context, keep), chars(name, keep), value)
    return setting(name) or (os.fsdecode(ffi.string(value[0])) if value[0] else None)


def saved_trust(context: str | None = None) -> str | None:
    """Return a context's trust file, or None if TALLY_TRUST is set, which each call reads again."""
    return None if setting("TALLY_TRUST") else saved("TALLY_TRUST", context)


def context_for(*ledger: object) -> str | None:
    """Select the context of a caller. `ledger` has its address and its trust file, if any."""
    return saved("TALLY_CONTEXT", "none" if any(ledger) and not setting("TALLY_CONTEXT") else None)


def digest(data: Any) -> str:
    """Format 32 bytes as hexadecimal digits."""
    return bytes(ffi.buffer(data, 32)).hex()


def background(function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> Future[T]:
    """Run the function in a new daemon thread."""
    future: Future[T] = Future()

    def work() -> None:
        if not future.set_running_or_notify_cancel():
            return
        try:
            future.set_result(function(*args, **kwargs))
        except BaseException as problem:
            future.set_exception(problem)

    threading.Thread(target=work, name="tally", daemon=True).start()
    return future


def waits(function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a blocking function so that Ctrl-C interrupts the wait while C code runs.

    It also applies `hides_seeds`.
    """
    function = hides_seeds(function)

    @functools.wraps(function)
    def wrapped(*args: P.args, **kwargs: P.kwargs) -> T:
        if threading.current_thread() is threading.main_thread():
            return background(function, *args, **kwargs).result()
        return function(*args, **kwargs)

    return wrapped


class _Network:
    """The process that owns the connection threads, which do not survive a fork."""

    process = 0
    lock = threading.Lock()


os.register_at_fork(after_in_child=lambda: setattr(_Network, "lock", threading.Lock()))


def enter_network() -> None:
    with _Network.lock:
        if _Network.process == 0:
            _Network.process = os.getpid()
    if _Network.process != os.getpid():
        raise ForkedError(
            "cannot use a ledger in a process that was forked after its parent used one"
        )


def closing(close: Any) -> Callable[[Any], None]:
    """Wrap a close function so that a forked child, in which it would hang, skips it."""

    def closed(handle: Any) -> None:
        if _Network.process == os.getpid():
            close(handle)

    return closed
