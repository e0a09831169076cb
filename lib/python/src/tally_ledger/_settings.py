"""Writes the settings of a training run as the file that `tally run start` stores."""

from __future__ import annotations

import contextlib
import json
import re
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ._numbers import jsonable

FILE_NAME = "hyper-parameters.json"
# A tokeniser's settings, such as eos_token, are no credentials.
_CREDENTIAL = re.compile(
    r"(?!(.*_)?(bos|eos|eot|pad|unk|sep|cls|mask|start|end|stop|image)_token$)"
    r".*(token|(api|access|secret|private|account)[_-]?key|passw(or)?d|passphrase|secret)",
    re.IGNORECASE,
)


def settings_text(settings: Mapping[str, Any]) -> bytes:
    """Return the settings as JSON without credentials. Equal settings give the same text."""
    return json.dumps(
        _masked(jsonable(settings)), indent=2, sort_keys=True, default=_other
    ).encode()


def _masked(value: Any, name: object = "") -> Any:
    """Replace each credential with the placeholder that Transformers uses."""
    if isinstance(value, dict):
        return {key: _masked(item, key) for key, item in value.items()}
    if isinstance(value, list):
        return [_masked(item, name) for item in value]
    if value and isinstance(value, str) and _CREDENTIAL.fullmatch(str(name)):
        return f"<{str(name).upper()}>"
    return value


def _other(value: object) -> object:
    """Convert a value that JSON lacks. The order of a set differs between processes."""
    return jsonable(sorted(value, key=str)) if isinstance(value, set | frozenset) else str(value)


@contextlib.contextmanager
def settings_file(settings: Any) -> Iterator[Any]:
    """Yield a temporary file for a mapping, and any other value as it is."""
    if not isinstance(settings, Mapping):
        yield settings
        return
    with tempfile.TemporaryDirectory(prefix="tally-") as folder:
        path = Path(folder, FILE_NAME)
        path.write_bytes(settings_text(settings))
        yield path
