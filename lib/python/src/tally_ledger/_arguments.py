"""Converts the arguments of a call to the options of its command.

The typed methods, `Ledger.command()` and `Ledger.draft()` all pass through `prepared()`, so they
take the same values.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any

from ._artifacts import digest_options, keep_path
from ._folder import manifest_root
from ._hosted import hosted_root
from ._locations import localised
from ._reports import as_file
from ._runs import producer
from ._settings import settings_file
from .errors import InvalidError

if TYPE_CHECKING:
    import os
    from collections.abc import Iterator, Mapping

    from ._ledger import Ledger

    Folder = str | os.PathLike[str] | None

#: The option that the typed method of a command takes as its first argument.
SUBJECTS = {"evaluate": "version", "monitor": "endpoint", "request": "version"}


@contextlib.contextmanager
def prepared(
    ledger: Ledger, name: str, first: Folder, arguments: Mapping[str, Any], *, queues: bool = False
) -> Iterator[tuple[Folder, dict[str, Any]]]:
    """Yield the command's folder and options. Their temporary files last until the block ends.

    If the event `queues` in an outbox, an outage causes no error and no long wait.
    """
    options = dict(arguments)
    if name in SUBJECTS and first is not None:
        if options.get(SUBJECTS[name]) is not None:
            raise InvalidError(f"the {SUBJECTS[name]} is given twice", "omit one of the arguments")
        options[SUBJECTS[name]], first = first, None
    if name == "register":
        options = _of_registration(options)
    with contextlib.ExitStack() as stack:
        for key, convert in ("report", as_file), ("hyper_parameters", settings_file):
            options[key] = stack.enter_context(convert(options.get(key)))
        folder, options = stack.enter_context(localised(name, first, options))
        options["base"] = keep_path(options.get("base"))
        if name == "register" and options.get("run") and (not queues or ledger._responds()):
            options["run"] = _attempt(ledger, folder, options)
        yield keep_path(folder), options


def _of_registration(options: dict[str, Any]) -> dict[str, Any]:
    digests = [options.pop(key, None) for key in ("root", "weights", "behaviour")]
    options |= digest_options(digests[0], digests[1], digests[2], options.pop("pickle", False))
    for key in "merges", "authors":
        if options.get(key) != "":  # "" is refused
            options[key] = options.get(key) or None
    return options


def _attempt(ledger: Ledger, folder: Folder, options: Mapping[str, Any]) -> str:
    """Return the attempt of the run that has produced the version's files."""

    def output() -> str:
        files = (options.get("root") or "").lower() if folder is None else manifest_root(folder)
        return files if options.get("hosted") is None else hosted_root(options["hosted"], files)

    return producer(ledger._history, str(options.get("model") or ""), str(options["run"]), output)
