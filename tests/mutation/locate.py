"""Finds a fragment of C code in the source tree, whichever file it is in.

Fragments are compared token by token, so layout and comments do not matter. Keywords, numbers
and operators must be equal. Identifiers and string literals may differ, which lets a fragment
survive a rename or a reworded message, provided that at least half of them are unchanged.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

SOURCE_FOLDERS = ("lib", "node", "tools")
STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(
    r"(?P<comment>/\*.*?\*/|//[^\n]*)"
    rf"|(?P<name>{STRING}(?:\s*{STRING})*|[A-Za-z_]\w*)"
    r"|^#(?:\\\n|[^\n])*|'(?:\\.|[^'\\])+'|\d[\w.]*"
    r"|->|\+\+|--|&&|\|\||\.\.\.|(?:<<|>>|[-+*/%&|^!=<>])=?|\S",
    re.DOTALL | re.MULTILINE,
)
KEYWORD = re.compile(
    "break|case|const|continue|default|do|else|enum|false|for|goto|if|NULL|return|sizeof|static"
    "|struct|switch|true|void|while"
)


class LocateError(Exception):
    """The fragment occurs nowhere, or in more than one place."""


@dataclass(frozen=True)
class Token:
    text: str
    start: int  # offsets in the text that was tokenised
    end: int
    is_name: bool  # an identifier, or adjacent string literals


def tokenise(code: str) -> list[Token]:
    return [
        Token(found[0], *found.span(), bool(found["name"]) and not KEYWORD.fullmatch(found[0]))
        for found in TOKEN.finditer(code)
        if not found["comment"]
    ]


@dataclass(frozen=True)
class Match:
    path: str  # relative to the root of the tree
    tokens: list[Token]  # the file's tokens that correspond to those of the fragment
    renamed: dict[str, str]  # from a name in the fragment to the different name in the file


class SourceIndex:
    """The tokens of every C file of the product."""

    def __init__(self, root: Path) -> None:
        self.symbols: dict[str, str] = {}
        self.files: dict[str, tuple[list[Token], str]] = {}
        for folder in SOURCE_FOLDERS:
            for path in sorted((root / folder).rglob("*.c")):
                tokens = tokenise(path.read_text(encoding="utf-8"))
                self.files[path.relative_to(root).as_posix()] = tokens, self.shape(tokens)

    def shape(self, tokens: list[Token]) -> str:
        """One character for each token, the same for all names, so that str.find can search."""
        keys = ("" if token.is_name else token.text for token in tokens)
        return "".join(self.symbols.setdefault(key, chr(len(self.symbols))) for key in keys)

    def candidates(self, fragment: list[Token]) -> Iterator[Match]:
        """Every place that has the fragment's shape and at least half of its names."""
        wanted = self.shape(fragment)
        names = {token.text for token in fragment if token.is_name}
        for path, (tokens, shape) in self.files.items():
            at = shape.find(wanted)
            while at >= 0:
                found = tokens[at : at + len(fragment)]
                pairs = zip(fragment, found, strict=True)
                renamed = {old.text: new.text for old, new in pairs if old.text != new.text}
                if 2 * len(renamed) <= len(names):
                    yield Match(path, found, renamed)
                at = shape.find(wanted, at + 1)

    def locate(self, fragment: list[Token]) -> Match:
        """The one candidate with the fewest renamed names."""
        matches = sorted(self.candidates(fragment), key=lambda match: len(match.renamed))
        if not matches:
            raise LocateError("no C file contains its code; update it to the current code")
        best = [match for match in matches if len(match.renamed) == len(matches[0].renamed)]
        if len(best) > 1:
            paths = ", ".join(match.path for match in best)
            raise LocateError(f"its code occurs more than once ({paths}); add context lines")
        return best[0]
