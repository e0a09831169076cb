#!/usr/bin/env python3
"""Find each exit and each assertion that depends on an allocation from an arena, which may have a size limit.

The compiler refuses an arena's own functions inside ALLOCATED() and allocated(). This check adds what C's types cannot
express: any other function that takes an arena, a result that is first stored in a variable, and ASSERT(). It follows
a value through one assignment within one function. It also refuses assertions on malloc(), and casts to a region.

Prints each fault as file:line; the exit status is 1 if there is one."""
import pathlib
import re
import sys
from collections.abc import Iterator

COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'""", re.S)
TAKES_ARENA = re.compile(r"\b(\w+)\([^(){};]*\bstruct arena \*\w")
ARENA_MACROS = {"ARENA_APPEND", "MAP_PUT"}
HEAP_FUNCTIONS = {"malloc", "calloc", "realloc", "reallocarray", "strdup", "strndup", "asprintf", "ARRAY_RESERVE",
                  "arena_open", "buffer_new", "buffer_copy"}
CALL = re.compile(r"\b(\w+)\(")
EXIT = re.compile(r"\b(ALLOCATED|allocated|ASSERT)\(")
# A condition that holds only after a success. Its group is the variable.
SUCCESS = re.compile(r"([\w.>*\[\]-]+?)(?:\.data)?(?: != NULL| == TALLY_OK| != TALLY_E_NO_MEMORY)?")
FORBIDDEN = re.compile(r"\(struct region \*\)|\b(alloc_stop|pointer_or_stop|alloc_on_failure)\((?!void)")
REMEDY = "return the error, or use a region"


def code_of(path: pathlib.Path) -> str:
    """Return the file without comments and literals, but with all its line breaks."""
    return COMMENT_OR_LITERAL.sub(lambda found: "\n" * found[0].count("\n"), path.read_text())


def expression_at(code: str, start: int, ends: str) -> str:
    """Return the code from `start` to the first of the characters `ends` that is outside brackets."""
    depth = 0
    for at in range(start, len(code)):
        if depth == 0 and code[at] in ends:
            return code[start:at]
        depth += (code[at] in "({") - (code[at] in ")}")
    return code[start:]


def sources_of(condition: str, before: str) -> Iterator[str]:
    """Yield the condition, and the last value that the code before it gave to each variable that it tests."""
    yield condition
    for part in condition.split("&&"):
        tested = SUCCESS.fullmatch(" ".join(part.split()))
        if tested is None:
            continue
        assignments = list(re.finditer(rf"(?<![\w.>]){re.escape(tested[1])} =\s", before))
        if assignments:
            yield expression_at(before, assignments[-1].end(), ",;)}")


def faults_in(code: str, arena_functions: set[str]) -> Iterator[tuple[int, str]]:
    """Yield the offset and the description of each fault."""
    for found in FORBIDDEN.finditer(code):
        yield found.start(), f"only lib/program may write '{found[0]}'"
    for check in EXIT.finditer(code):
        before = code[code.rfind("\n{\n", 0, check.start()) + 1:check.start()]
        for source in sources_of(expression_at(code, check.end(), ")"), before):
            for call in CALL.finditer(source):
                if check[1] == "ASSERT":
                    is_fault = call[1] in arena_functions or call[1] in HEAP_FUNCTIONS
                else:
                    arguments = expression_at(source, call.end(), ")")
                    is_fault = call[1] in arena_functions and "region_arena(" not in arguments
                if is_fault:
                    yield check.start(), f"{check[1]}() ends the process if {call[1]}() fails; {REMEDY}"


def check_tree(root: pathlib.Path) -> Iterator[str]:
    """Yield a line for each fault in the product's sources."""
    sources = {path.relative_to(root): code_of(path)
               for top in ("lib", "node", "tools") for path in sorted((root / top).rglob("*.[ch]"))}
    declared = {name for path, code in sources.items() if path.suffix == ".h" for name in TAKES_ARENA.findall(code)}
    for path, code in sources.items():
        if path.is_relative_to("lib/program"):
            continue
        for offset, text in faults_in(code, ARENA_MACROS | declared | set(TAKES_ARENA.findall(code))):
            line = code.count("\n", 0, offset) + 1
            yield f"{path}:{line}: {text}"


def main() -> int:
    faults = list(check_tree(pathlib.Path(__file__).resolve().parents[2]))
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
