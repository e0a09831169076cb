#!/usr/bin/env python3
"""Goal: every key that a printer or a console page reads is in the schema. A reader of a misspelt or renamed key
gets an empty value and no error, so an approver would silently miss a fact.

Method: the keys are extracted from the sources, and are compared with the OpenAPI description. Other tests compare
real responses with that description. A printer is held to the schemas of its own command."""

import json
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, check, good

CONSOLE = Path(SOURCE, "tools/console")
# The schema of a command's JSON, and the files that print it as text.
PRINTERS = {
    "Diff": "lib/auditor/diff/*print*.c tools/tally/**/cmd_diff.c",
    "Effects": "lib/auditor/status/effects.c",
}
# The console's own queries have no schema, so their keys must be strings in the files that build them.
BUILDERS = """tools/server/console/*.c tools/server/sign_in/sign_in.c lib/auditor/cluster/*.c lib/auditor/explain/*.c
    lib/auditor/status/deadlines.c lib/client/read/catalog_json.c lib/auditor/report/report_access.c
    lib/auditor/report/report_print.c lib/auditor/report/statement/statement_json.c
    lib/auditor/report/approvals/rows.c"""
# These files read decoded protocol buffers, or the tokens of the Markdown parser.
OTHER_DATA = ("verify/", "ui/markdown.js")
# Properties of the browser's objects and of the OpenAPI description, and the end of an event type in a template.
NOT_KEYS = """aborted children clipboard credentials del hostname ins iterator ok pathname port raw response span
    style validity paths rolled_back"""

ARGUMENT = r'(?:[^(),"]|\((?:[^()]|\([^()]*\))*\))+'
C_READ = re.compile(rf'\b(?:out_(?:\w+_in|text_or_null|is)|json_object_get)\({ARGUMENT},\s*"(\w+)"')
NOT_CODE = re.compile(r"""//.*|/\*(?s:.*?)\*/|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*\"""")
PATTERN = re.compile(r"(?:\b(?:const|let) |\((?=\{[^{}]*\}\) (?:=>|\{)))\{([^{}]*)\}")


def files(patterns):
    for pattern in patterns.split():
        found = list(Path(SOURCE).glob(pattern))
        check(found, f"no file matches {pattern}")
        yield from found


def members(value, schemas, seen):
    """Yield the names of all properties in a schema and in those that it refers to."""
    if isinstance(value, dict):
        yield from value.get("properties", ())
        name = str(value.get("$ref")).rpartition("/")[2]
        if name in schemas and name not in seen:
            seen.add(name)
            yield from members(schemas[name], schemas, seen)
    for part in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from members(part, schemas, seen)


def printers_read_their_schema(schemas):
    for name, patterns in PRINTERS.items():
        known = set(members(schemas[name], schemas, set()))
        read = {(key, path.name) for path in files(patterns) for key in C_READ.findall(path.read_text("utf-8"))}
        unknown = sorted(pair for pair in read if pair[0] not in known)
        check(read and not unknown, f"the schema {name} lacks these keys: {unknown}")


def keys_read(code):
    """The properties that a script reads and does not call, with a dot or by destructuring."""
    yield from re.findall(r"(?<=[\w)\]?])\.([a-z][a-z0-9_]*)\b(?!\()", code)
    for pattern in PATTERN.findall(code):
        yield from re.findall(r"(?:^|,)\s*([a-z][a-z0-9_]*)\b", pattern)


def keys_defined(code):
    """The keys of a script's own objects."""
    yield from re.findall(r"(?<=[{,])\s*(\w+)\s*(?=[:,}(=])", PATTERN.sub("", code))
    yield from re.findall(r"\.(\w+) (?:\?\?|\|\|)?= ", code)


def pages_read_the_schemas(schemas):
    scripts = {
        path.relative_to(CONSOLE).as_posix(): NOT_CODE.sub(" ", path.read_text("utf-8"))
        for path in CONSOLE.rglob("*.js")
        if "packaged" not in path.parts
    }
    responses = [schema for schema in schemas.values() if "x-tally-command" not in schema]
    known = {*members(responses, schemas, set()), *NOT_KEYS.split()}
    known |= {key for path in files(BUILDERS) for key in re.findall(r'"(\w+)\\?"', path.read_text("utf-8"))}
    known |= {key for code in scripts.values() for key in keys_defined(code)}
    read = {(key, name) for name, code in scripts.items() if not name.startswith(OTHER_DATA) for key in keys_read(code)}
    unknown = sorted(pair for pair in read if pair[0] not in known)
    check(("may_run", "pages/serving.js") in read, "the keys of the pages were not found")
    check(not unknown, f"no schema has these keys, and no page defines them: {unknown}")


def main():
    schemas = json.loads(good("tally", "gateway", "--openapi").out)["components"]["schemas"]
    printers_read_their_schema(schemas)
    pages_read_the_schemas(schemas)


if __name__ == "__main__":
    main()
