#!/usr/bin/env python3
"""Checks that no code decides by the wording of a sentence, except in the files that read stored sentences.

It reports a search, such as strstr(), `in` or a regular expression, if it looks for a phrase or if it looks into a
value whose name says that it is a sentence, such as `why`. Comparing two sentences with each other is not a search.
wording_searches.txt has the exceptions and describes its format. The lint knows only names and literals, so
process/test_scrambled covers what it cannot see. It prints each fault as file:line, and exits with status 1 if there is
one."""

import ast
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

LIST = "tools/dev/wording_searches.txt"
FOLDERS = ("lib", "node", "tools")
LEFT_OUT = re.compile(r"^tools/(dev/|packaging/|site/|verifier/assemble)|/(tests|tallytest|node_modules)/|_test\.go$")
SUFFIXES = {".c", ".h", ".go", ".js", ".py"}
# The files that may search the sentences of stored data, such as signed fields.
HOMES = {
    "lib/formats/event/signed_phrases.c",
    "lib/python/src/tally_ledger/_wording.py",
    "tools/console/wording.js",
}

# An expression that ends in the name of a sentence, and is no macro. `text` alone can be any string.
NAMES = "why|message|remark|warning|lacks|note|stuck|lost|trouble|detail|remedy|diag|demand|concern"
SENTENCE = re.compile(
    rf"""(?: (?:\b|_)(?:{NAMES}) (?:s(?:\.items)?\[[^]]*\])? (?:(?:\.|->)text)? (?-i:(?<![A-Z]))
          | \.Error\(\) | \bstr\((?:error|e|exception|refusal)\)
        )['"\])]*$""",
    re.IGNORECASE | re.VERBOSE,
)
# A word that continues a sentence, as in "not approved" or " (record ". A keyword such as "seed " is no phrase.
PHRASE = re.compile(r" \(?[a-z]{2}")


@dataclass(frozen=True)
class Search:
    line: int
    code: str


# ---- C, Go and JavaScript ----

STRING = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`[^`]*`"""
# A slash begins a regular expression only where an operand can begin.
REGEX = r"(?<=[(,=:\[!&|?>\s])/(?![/*\s=])(?:\\.|\[(?:\\.|[^]\\\n])*\]|[^/\\\n\[])+/"
COMMENT = r"/\*.*?\*/|//[^\n]*"
TOKENS = {
    suffix: re.compile(rf"(?P<comment>{COMMENT})|{literal}", re.DOTALL)
    for suffix, literal in {".c": STRING, ".h": STRING, ".go": STRING, ".js": f"{STRING}|{REGEX}"}.items()
}
C_CALLS = (
    r"(?P<search>\b(?:str(?:case)?str|memmem|strn(?:case)?cmp|sscanf|regexec|fnmatch|text_begins|text_ends|bytes_contain))\("
    r"|\b(?:str(?:case)?cmp|text_same)\("
)
CALLS = {
    ".c": re.compile(C_CALLS),
    ".h": re.compile(C_CALLS),
    ".go": re.compile(
        r"(?P<search>\b(?:strings|bytes)\.(?:Contains|HasPrefix|HasSuffix|(?:Last)?Index|Cut(?:Prefix|Suffix)?)"
        r"|\bregexp\.(?:Must)?Compile|\.(?:Match|Find\w*)String\w*)\("
    ),
    ".js": re.compile(
        r"(?P<search>\.(?:includes|startsWith|endsWith|(?:lastI|i)ndexOf|match(?:All)?|search|test|exec)|\bRegExp)\("
    ),
}
# A name for a literal: a macro, or a constant of any of the three languages.
CONSTANT = re.compile(r"(?:#define +(\w+)[\s\\]+|\b(?:const\b[^=;\n(]*?\b)(\w+)(?:\[\])? =\s*)(?=[\"'`/])")
RECEIVER = re.compile(r"""(?:[\w$.?]|\[[^][]*\]|\([^()]*\)|/_*/[a-z]*)+$""")


class Source:
    """A file without its comments. In `masked`, underscores fill each literal, so its brackets do not count."""

    def __init__(self, text: str, suffix: str) -> None:
        tokens = TOKENS[suffix]
        self.code = tokens.sub(lambda found: re.sub(".", " ", found[0]) if found["comment"] else found[0], text)
        self.literals = {found.start(): found[0] for found in tokens.finditer(self.code)}
        self.masked = tokens.sub(lambda found: found[0][0] + re.sub(".", "_", found[0][1:-1]) + found[0][-1], self.code)

    def phrase_names(self, macros_only: bool = False) -> set[str]:
        """Return the names of the constants that are phrases."""
        return {
            found[1] or found[2]
            for found in CONSTANT.finditer(self.masked)
            if (found[1] or not macros_only) and PHRASE.search(self.literals.get(found.end(), ""))
        }

    def arguments(self, start: int) -> list[range]:
        """Return the positions of the arguments that begin at `start`, after the opening parenthesis."""
        found, depth = [], 0
        for at in range(start, len(self.masked)):
            character = self.masked[at]
            if depth == 0 and character in ",)":
                found.append(range(start, at))
                start = at + 1
            depth += (character in "([{") - (character in ")]}")
            if depth < 0:
                break
        return found

    def text(self, span: range) -> str:
        return self.code[span.start : span.stop].strip()

    def is_phrase(self, span: range, names: set[str]) -> bool:
        if names.intersection(re.findall(r"\w+", self.masked[span.start : span.stop])):
            return True
        return any(PHRASE.search(self.literals[at]) for at in span if at in self.literals)


def searches_in_source(source: Source, suffix: str, macros: set[str]) -> Iterator[Search]:
    names = macros | source.phrase_names()
    for call in CALLS[suffix].finditer(source.masked):
        start, operands = call.start(), source.arguments(call.end())
        if call[0].startswith(".") and (receiver := RECEIVER.search(source.masked, max(start - 200, 0), start)):
            operands.insert(0, range(receiver.start(), start))
            start = receiver.start()
        has_sentence = any(SENTENCE.search(source.text(each).rstrip("?")) for each in operands)
        has_phrase = any(source.is_phrase(each, names) for each in operands)
        # A comparison of whole strings needs both, because a name such as "key show" can have several words.
        if (has_sentence or has_phrase) if call["search"] else (has_sentence and has_phrase):
            code = source.text(range(start, operands[-1].stop + 1))
            yield Search(source.code.count("\n", 0, call.start()) + 1, " ".join(code.split()))


# ---- Python ----

METHODS = {"startswith", "endswith", "find", "rfind", "index", "partition", "rpartition"}
METHODS |= {"compile", "search", "match", "fullmatch", "findall", "finditer"}


def literal_texts(node: ast.expr) -> list[str]:
    """Return the literal parts of a string, or of a tuple of strings."""
    if isinstance(node, ast.JoinedStr | ast.Tuple):
        parts = node.values if isinstance(node, ast.JoinedStr) else node.elts
        return [text for part in parts for text in literal_texts(part)]
    return [node.value] if isinstance(node, ast.Constant) and isinstance(node.value, str) else []


def searches_in_python(text: str) -> Iterator[Search]:
    tree = ast.parse(text)
    names = {
        ast.unparse(node.targets[0])
        for node in tree.body
        if isinstance(node, ast.Assign) and any(map(PHRASE.search, literal_texts(node.value)))
    }
    for node in ast.walk(tree):
        if isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.In | ast.NotIn):
            sought, searched = [node.left], node.comparators[:1]
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in METHODS:
            sought, searched = node.args[:1], [node.func.value, *node.args]
        else:
            continue
        is_phrase = any(ast.unparse(each) in names or any(map(PHRASE.search, literal_texts(each))) for each in sought)
        if is_phrase or any(not literal_texts(each) and SENTENCE.search(ast.unparse(each)) for each in searched):
            yield Search(node.lineno, ast.unparse(node))


# ---- the tree ----

ENTRY = re.compile(r"(?P<path>[^\s:]+)(?: `(?P<part>[^`]+)`)?: +\S.*")


@dataclass(frozen=True)
class Entry:
    """An exception for the searches below `path` whose code contains `part`."""

    line: int
    path: str
    part: str

    def covers(self, path: str, search: Search) -> bool:
        is_below = self.path.endswith("/") and path.startswith(self.path)
        return (is_below or path == self.path) and self.part in search.code


def searches_in_tree(root: Path) -> Iterator[tuple[str, Search]]:
    """Find the searches outside HOMES, each with the path of its file."""
    found = (path for folder in FOLDERS for path in (root / folder).rglob("*") if path.suffix in SUFFIXES)
    paths = sorted(path.relative_to(root).as_posix() for path in found if path.is_file())
    texts = {path: (root / path).read_text(encoding="utf-8") for path in paths if not LEFT_OUT.search(path)}
    macros = {name for path in texts if path.endswith(".h") for name in Source(texts[path], ".h").phrase_names(True)}
    for path, text in texts.items():
        suffix = Path(path).suffix
        if path in HOMES:
            continue
        if suffix == ".py":
            searches = searches_in_python(text)
        else:
            searches = searches_in_source(Source(text, suffix), suffix, macros if suffix in {".c", ".h"} else set())
        yield from ((path, search) for search in searches)


def faults_in(root: Path) -> list[str]:
    """Check the source tree at this root."""
    entries, faults, used = [], [], set()
    for number, line in enumerate((root / LIST).read_text(encoding="utf-8").splitlines(), 1):
        if found := ENTRY.fullmatch(line):
            entries.append(Entry(number, found["path"], found["part"] or ""))
        elif line and not line.startswith("#"):
            faults.append(f"{LIST}:{number}: write 'PATH: reason' or 'PATH `CODE`: reason'")
    for path, search in searches_in_tree(root):
        covering = {entry for entry in entries if entry.covers(path, search)}
        used |= covering
        if not covering:
            faults.append(f"{path}:{search.line}: {search.code} searches for wording; read a field instead")
    unused = [entry for entry in entries if entry not in used]
    return faults + [f"{LIST}:{entry.line}: no search needs this entry; remove it" for entry in unused]


def main() -> int:
    faults = faults_in(Path(__file__).resolve().parents[2])
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
