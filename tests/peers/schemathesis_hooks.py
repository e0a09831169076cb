"""Hooks that let Schemathesis reach the code that builds events.

A random command name or event id is refused at once, so valid cases get real ones.
"""

import importlib
import json
import re
import secrets
import time
from pathlib import Path
from typing import Any

DESCRIPTION = Path(__file__).resolve().parents[2] / "docs/reference/openapi.json"
COMMANDS = {
    re.sub(r"(?<=.)([A-Z])", r"-\1", name.removesuffix("Options")).lower(): schema
    for name, schema in json.loads(DESCRIPTION.read_bytes())["components"]["schemas"].items()
    if name.endswith("Options") and name != "Options"
}


def before_call(_context: Any, case: Any, _options: Any) -> None:
    """Name a command that accepts the generated options."""
    if not case.meta.generation.mode.is_positive or not isinstance(case.body, dict):
        return
    given = set(case.body.get("options", ()))
    names = [
        name
        for name, schema in COMMANDS.items()
        if set(schema.get("required", ())) <= given <= set(schema["properties"])
    ]
    if not given or not names:
        return
    name = secrets.choice(names)
    if "command" in case.body:
        case.body.update(command=name, actor="alice")
    else:
        case.path_parameters["name"] = name
    now_ms = time.time_ns() // 1_000_000
    case.body["event_id"] = f"{now_ms:012x}70008{secrets.token_hex(8)[1:]}"


importlib.import_module("schemathesis").hook(before_call)
