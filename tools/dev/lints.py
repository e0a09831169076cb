#!/usr/bin/env python3
"""Rules that need no compiler: words, tests, sizes, error codes, links, guarantees, log fields, folders, machine paths.

Prints each fault as file:line; exit status 1 if there is one. Looks at every file that git tracks or would."""
import functools
import pathlib
import re
import subprocess
import sys

from layers import PROGRAM

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
TOP = {"CMakeLists.txt", "README.md", "cluster", "docs", "lib", "node", "proto", "tests", "tools"}
FILE_LINES_MAX, FUNCTION_LINES_MAX, LINE_MAX = 1000, 70, 96
PROSE_MAX = 120  # columns of a page, but for tables and blocks of code, which cannot always be wrapped

LATER = re.compile(r"\b(TO" r"DO|FIX" r"ME|XX" r"X|HA" r"CK)\b")
MACHINE = re.compile(r"(?<![\w.])/(work|root|home)/\w")
SLEEP = re.compile(r"\b(sleep|usleep|nanosleep|thrd_sleep|nng_msleep)\s*\(")
SOCKET = re.compile(r"\bnng_\w+0_open(_raw)?\s*\(")
ZONED = re.compile(r"\b((gmtime|localtime|ctime)(_r)?|timegm|mktime|(utc)?fromtimestamp|ASN1_TIME_(set|adj)"
                   r"|X509_(gmtime_adj|time_adj(_ex)?|cmp_(current_)?time))\(")
JANSSON_TEXT = re.compile(r"\bjson_(load\w*|dump[sf]|dumpfd|dump_file)\s*\(")
WRAP = re.compile(r"--wrap[=,]\w")
COMMENTED = re.compile(r"^\s*(//|/?\*).*\b(ck_assert\w*|ASSERT)\s*\(.*\)\s*;")
EMPTY_TEST = re.compile(r"START_TEST\((\w+)\)\s*\{\s*\}")
ERROR = re.compile(r"X\((\w+),\s*(\d+),")
LOG_EVENT = re.compile(r'(?:\[RAFT_NOTE_\w+\] =|node_log\([^,]+,|hand_over\(node,|\*ret_why =)\s+"(\w+)"')
SCOPED = re.compile(r"\bSCOPED\(|\bjson_auto_t\b|\bgnu::cleanup\b|__attribute__\(\(cleanup\b")
PAGE = re.compile(r"\bdocs/[\w/-]+\.md\b")
LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
EDITION = r"(?:[\w.]|->)*(?:\bedition|\bPACK_EDITION)\b(?!->|\.)"
COMPARISON = r"\s(?:[<>]=?|[=!]=)\s"
EDITION_TEST = re.compile(rf"{EDITION}{COMPARISON}|{COMPARISON}{EDITION}|switch \({EDITION}\)|[=!]= &page_edition_\d")
# Numbers are compared only in this header, and to tell that an edition could not be read or is too new.
EDITION_HEADER = "lib/auditor/evidence/pack/edition.h"
EDITION_AS_SUBJECT = re.compile(r"edition (?:[=!]= PACK_EDITION_UNKNOWN|> PACK_EDITION)\b")

faults = []


def fault(path, line, text):
    faults.append(f"{path}:{line}: {text}" if line else f"{path}: {text}")


def files():
    listed = subprocess.run(["git", "-C", ROOT, "ls-files", "-co", "--exclude-standard"], check=True,
                            capture_output=True, text=True).stdout.splitlines()
    return [pathlib.PurePosixPath(name) for name in sorted(set(listed)) if (ROOT / name).is_file()]


def text_of(path):
    try:
        return (ROOT / path).read_text()
    except UnicodeDecodeError:
        return None


def check_lines(path, text):
    """What is wrong with single lines."""
    in_tests = path.parts[0] == "tests" and path.suffix in {".c", ".h"}
    may_be_in_library = path.parts[0] == "lib" and path.suffix == ".c" and not re.match(PROGRAM, str(path))
    for number, line in enumerate(text.splitlines(), 1):
        if LATER.search(line):
            fault(path, number, "do it now, or write it down in docs/ as what is not there")
        if MACHINE.search(line):
            fault(path, number, "a path of one machine")
        for page in PAGE.findall(line):
            if not (ROOT / page).exists() and path.parts[:2] != ("tests", "gate"):
                fault(path, number, f"{page}: no such page")
        if in_tests and SLEEP.search(line):
            fault(path, number, "a sleep in a test: wait for the condition instead")
        if not in_tests and SOCKET.search(line):
            fault(path, number, "NNG's sockets have no limits: lib/wire makes connections")
        if "tests" not in path.parts and path.suffix in {".c", ".h", ".py"} and ZONED.search(line):
            fault(path, number, "it depends on the time zone: use base/text/moment.h, x509/validity.h or a timedelta")
        if may_be_in_library and JANSSON_TEXT.search(line):
            fault(path, number, "Jansson ignores some failed allocations here: use base/text/json_tree.h")
        if path.parts[0] not in {"tests", "docs"} and WRAP.search(line):
            fault(path, number, "only a test may replace a symbol through the linker")
        if in_tests and COMMENTED.search(line):
            fault(path, number, "an assertion that is commented out")
        if path.suffix in {".c", ".h"} and len(line) > LINE_MAX:
            fault(path, number, f"{len(line)} columns, {LINE_MAX} at most")


def check_shape(path, text):
    """Sizes of a C file and of its functions; tests that test nothing."""
    lines = text.splitlines()
    if len(lines) > FILE_LINES_MAX:
        fault(path, 0, f"{len(lines)} lines, {FILE_LINES_MAX} at most: split it by subject")
    start = None
    for number, line in enumerate(lines, 1):
        if line == "{":
            start = number
        elif line == "}" and start is not None:
            if number - start - 1 > FUNCTION_LINES_MAX:
                fault(path, start, f"a function of {number - start - 1} lines, {FUNCTION_LINES_MAX} at most")
            start = None
    for found in EMPTY_TEST.finditer(text):
        fault(path, text.count("\n", 0, found.start()) + 1, f"test {found[1]} is empty")


def check_editions(path, text):
    """Code asks for a difference between the editions of a pack by its name."""
    if path.parts[0] == "tests" or str(path) == EDITION_HEADER or "edition" not in text.lower():
        return
    code = EDITION_AS_SUBJECT.sub("", text)
    for found in EDITION_TEST.finditer(code):
        fault(path, code.count("\n", 0, found.start()) + 1,
              "a comparison of editions: name the difference in edition_table.h, and ask edition_has()")


def check_scoped(path: pathlib.PurePosixPath, text: str) -> None:
    """Code that a trap can leave has no scoped variable but an arena, because longjmp() runs no clean-up.

    That code is the rules, the ledger, and each file that passes a function to a trap."""
    is_trapped = path.is_relative_to("lib/governance") or path.is_relative_to("lib/ledger") or "trap_run(" in text
    if path.parts[0] == "tests" or not is_trapped:
        return
    for found in SCOPED.finditer(text):
        fault(path, text.count("\n", 0, found.start()) + 1, "a trap would skip this clean-up: use SCOPED_ARENA")


def check_errors():
    """Each error has a value and a name of its own."""
    path = pathlib.PurePosixPath("lib/include/tally/err.h")
    rows = ERROR.findall(text_of(path))
    if len(rows) < 10:
        fault(path, 0, f"only {len(rows)} rows found in TALLY_ERR_TABLE; mend tools/dev/lints.py")
    for column, what in ((0, "name"), (1, "value")):
        seen = set()
        for row in rows:
            if row[column] in seen:
                fault(path, 0, f"{what} {row[column]} is used twice")
            seen.add(row[column])
    for name, value in rows:
        if int(value) >= 64:
            fault(path, 0, f"{name}: exit statuses from 64 on have another meaning")


def check_guarantees() -> None:
    """Each guarantee names its conditions, and the specification names tests of it that exist."""
    path = pathlib.PurePosixPath("docs/guarantees.md")
    guarantees = re.findall(r"^### (\d+)\. (.*?)(?=^#)", text_of(path), re.M | re.S)
    if not guarantees:
        fault(path, 0, "no heading of the form '### 1. Name' states a guarantee")
    table = pathlib.PurePosixPath("docs/spec/guarantee-tests.md")
    rows = dict(re.findall(r"^\| (\d+) \|(.*)", text_of(table), re.M))
    for number, text in guarantees:
        tests = re.findall(r"`([^`]+)`", rows.get(number, ""))
        if "**Conditions.**" not in text or not tests:
            fault(path, 0, f"guarantee {number} must name its conditions, and have its tests in {table}")
        for test in tests:
            if not (ROOT / test).is_file():
                fault(table, 0, f"guarantee {number} names the test {test}, which does not exist")


def check_architecture() -> None:
    """Where the architecture page says "`name()` in FILE.c", that file defines the function."""
    path = pathlib.PurePosixPath("docs/internals/architecture.md")
    for function, source in re.findall(r"`(\w+)\(\)`\s+in\s+([\w/]+\.c)\b", text_of(path)):
        code = (ROOT / source).read_text() if (ROOT / source).is_file() else ""
        if not re.search(rf"^\w.*\b{function}\(", code, re.M):
            fault(path, 0, f"{source} does not define {function}(); update the page")


def check_test_folders(listed: list[pathlib.PurePosixPath]) -> None:
    """The table in tests/README.md has one row for each folder of tests, and no other."""
    path = pathlib.PurePosixPath("tests/README.md")
    rows = re.findall(r"^\| `([^`]+)` \|", text_of(path), re.M)
    folders = {file.parts[1] for file in listed if file.parts[0] == "tests" and len(file.parts) > 2}
    for name in sorted(folders | set(rows)):
        if name not in folders:
            fault(path, 0, f"tests/{name} does not exist; remove its row")
        elif rows.count(name) != 1:
            fault(path, 0, f"tests/{name} has {rows.count(name)} rows; say in one row what the folder is for")


def check_log_fields() -> None:
    """Each log event of node/raft and node/core has named fields, and the reference lists the same names."""
    table = pathlib.PurePosixPath("node/run/monitor/log_fields.c")
    page = pathlib.PurePosixPath("docs/reference/log-events.md")
    rows = re.findall(r'\{"(\w+)", (\.a[^}]*)', text_of(table))
    named = {event: re.findall(r'"(\w+)"', fields) for event, fields in rows}
    sources = [*ROOT.glob("node/raft/*.c"), *ROOT.glob("node/core/*.c")]
    reported = {event for source in sources for event in LOG_EVENT.findall(source.read_text())}
    documented = {}
    for events, fields in re.findall(r"^\| (`[^(|]+) \(([^)]*)\) \|", text_of(page), re.M):
        documented.update(dict.fromkeys(re.findall(r"`(\w+)`", events), re.findall(r"`(\w+)`", fields)))
    for event in sorted(reported | named.keys()):
        if event not in named:
            fault(table, 0, f"the log event {event} has no row")
        elif event not in reported:
            fault(table, 0, f"nothing reports the log event {event}; remove its row, or update tools/dev/lints.py")
        elif documented.get(event) != named[event]:
            fault(page, 0, f"the log event {event} must be listed with the fields ({', '.join(named[event])})")


@functools.cache
def anchors(text):
    """The anchors that a page's headings give."""
    headings = re.findall(r"^#+ +(.*)$", text, re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def check_links(path, text):
    for number, line in enumerate(text.splitlines(), 1):
        for target in LINK.findall(re.sub(r"`[^`]*`", "", line)):
            if re.match(r"[a-z]+:", target):
                continue
            name, _, anchor = target.partition("#")
            page = (ROOT / path).parent / name if name else ROOT / path
            if not page.exists():
                fault(path, number, f"{target}: no such file")
            elif anchor and page.suffix == ".md" and anchor not in anchors(page.read_text()):
                fault(path, number, f"{target}: no such heading")


def check_prose(path, text):
    in_block = False
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith("```"):
            in_block = not in_block
        elif len(line) > PROSE_MAX and not in_block and not line.startswith(("|", "    ")):
            fault(path, number, f"{len(line)} columns, {PROSE_MAX} at most")


def main():
    listed = files()
    for name in sorted({path.parts[0] for path in listed}):
        if not name.startswith(".") and name not in TOP:
            fault(name, 0, "does not belong to the top level, which is fixed")
    for path in listed:
        text = text_of(path)
        if text is None or "corpus" in path.parts or path.is_relative_to("tests/conformance/verifiers/cases"):
            continue
        check_lines(path, text)
        if path.suffix in {".c", ".h"}:
            check_shape(path, text)
            check_scoped(path, text)
        if path.suffix in {".c", ".h", ".js"}:
            check_editions(path, text)
        if path.suffix == ".md":
            check_links(path, text)
            check_prose(path, text)
    check_errors()
    check_guarantees()
    check_architecture()
    check_test_folders(listed)
    check_log_fields()
    print("\n".join(faults), end="\n" if faults else "")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
