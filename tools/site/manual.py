"""The layout of the manual's site: its pages, its navigation, and the target of each link.

A *source* is a path in the repository, and an *address* is a path in the site. The command reference becomes one page
for each command. A file outside the manual becomes a page under source/ when a link names it, so that no link needs
a copy of the repository. This module uses only the standard library.
"""

import posixpath
import re
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import unquote, urlsplit

CONTENTS = "docs/README.md"
COMMANDS = "docs/reference/cli.md"
COPIED_SUFFIXES = (".json", ".png", ".svg")

# The form of `nav` in mkdocs.yml: each entry is an address, or a title with its entries.
Navigation = list["str | dict[str, Navigation]"]


class ManualError(Exception):
    """A fault in the Markdown, which its author must correct."""


@dataclass(frozen=True)
class Page:
    source: str  # links are relative to this path
    address: str
    markdown: str


def anchor_of(heading: str) -> str:
    """Return the anchor that GitHub gives a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def address_of(source: str) -> str:
    if source == "README.md":
        return "index.html"
    if source == CONTENTS:
        return "contents.html"
    path = source.removeprefix("docs/") if source.startswith("docs/") else f"source/{source}"
    return path if path.endswith(COPIED_SUFFIXES) else path.removesuffix(".md") + ".html"


class Manual:
    """The pages of one source tree. link() adds to `pages` and `copies`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.pages: dict[str, Page] = {}  # by address
        self.copies: dict[str, Path] = {}  # files that the site contains unchanged, by address
        self.commands: dict[str, str] = {}  # the address for each command's anchor in the command reference
        self.command_groups: dict[str, Navigation] = {}
        self.fragments: list[tuple[Page, str, str]] = []  # each link to a heading: its page, address and anchor
        for path in [root / "README.md", *sorted(root.glob("docs/**/*.md"))]:
            self.add(path.relative_to(root).as_posix())

    def add(self, source: str) -> str:
        """Include a file or a folder's listing in the site, and return its address."""
        address = address_of(source)
        if source.endswith(COPIED_SUFFIXES):
            self.copies[address] = self.root / source
        elif address not in self.pages:
            self.pages[address] = Page(source, address, self.markdown_of(source))
        return address

    def markdown_of(self, source: str) -> str:
        path = self.root / source
        if path.is_dir():
            names = "".join(f"- `{child.name}`\n" for child in sorted(path.iterdir()))
            return f"# `{source}`\n\nThis folder of Tally's source contains:\n\n{names}"
        text = path.read_text(encoding="utf-8")
        if source == COMMANDS:
            return self.split_commands(text)
        if path.suffix == ".md":
            return text
        fence = "```" + max(re.findall("`+", text), default="")
        language = "c" if path.suffix == ".h" else path.suffix[1:]
        return f"# `{source}`\n\n{fence}{language}\n{text.rstrip()}\n{fence}\n"

    def split_commands(self, text: str) -> str:
        """Make a page of each command's section, and return the rest of the command reference."""
        rest = group = ""
        for section in re.split(r"(?m)^(?=## |### tally )", text):
            heading = section.partition("\n")[0].lstrip("# ")
            if section.startswith("### "):
                address = f"commands/{anchor_of(heading)}.html"
                self.pages[address] = Page(COMMANDS, address, section.removeprefix("##"))
                self.commands[anchor_of(heading)] = address
                self.command_groups.setdefault(group, []).append(address)
            else:
                group = heading
                rest += section
        return rest

    def link(self, page: Page, target: str) -> str:
        """Translate a link of the Markdown into a relative link of the site."""
        url = urlsplit(target)
        if url.scheme:
            return target
        source, anchor = page.source, unquote(url.fragment)
        if url.path:
            source = posixpath.normpath(posixpath.join(posixpath.dirname(source), unquote(url.path)))
        if source.startswith(("..", "/")) or not (self.root / source).exists():
            raise ManualError(f"{page.source}: the link '{target}' names no file of the repository")
        address = self.add(source)
        if source == COMMANDS and anchor in self.commands:
            address, anchor = self.commands[anchor], ""
        relative = posixpath.relpath(address, posixpath.dirname(page.address) or ".")
        if not anchor:
            return relative
        self.fragments.append((page, address, anchor))
        return f"{relative}#{anchor}"

    def check_fragments(self, anchors: dict[str, set[str]]) -> None:
        """Require that every link so far names one of the anchors at its address."""
        for page, address, anchor in self.fragments:
            if anchor not in anchors.get(address, ()):
                raise ManualError(f"{page.source}: a link names the heading '#{anchor}', which {address} does not have")

    def navigation(self) -> Navigation:
        """Follow the sections of the table of contents. A page belongs to the last section that lists it."""
        sections: Navigation = []
        placed = {"index.html", address_of(COMMANDS)}
        for section in reversed(self.pages[address_of(CONTENTS)].markdown.split("\n## ")[1:]):
            entries: Navigation = []
            for target in re.findall(r"\]\(([\w./-]+\.md)\)", section):
                address = address_of(posixpath.normpath(f"docs/{target}"))
                if address not in placed:
                    placed.add(address)
                    entries.append(address)
            sections.insert(0, {section.partition("\n")[0]: entries})
        groups: Navigation = [{title: entries} for title, entries in self.command_groups.items()]
        return ["index.html", address_of(CONTENTS), *sections, {"Commands": [address_of(COMMANDS), *groups]}]
