"""The renderer of one page: its HTML, and its text for the search.

The manual is CommonMark with tables. MkDocs' own parser nests lists and code blocks differently, so markdown-it parses
the pages instead. Code is highlighted and diagrams are drawn here, so that reading a page needs no script.
"""

# mypy: disable-error-code="import-not-found, import-untyped"

import subprocess
from dataclasses import dataclass
from pathlib import Path

from markdown_it import MarkdownIt
from markdown_it.token import Token
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

from manual import Manual, ManualError, Page, anchor_of


@dataclass
class Section:
    level: int
    title: str
    anchor: str
    text: str = ""


def highlighted(code: str, language: str, _attributes: str) -> str:
    try:
        return str(highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True)))
    except ClassNotFound:
        return ""  # markdown-it then escapes the code


def code_styles() -> str:
    """Return the style sheet for highlighted code."""
    sheet = ""
    for scheme, style in ("light", "xcode"), ("dark", "github-dark"):
        rules = "\n".join(HtmlFormatter(style=style).get_token_style_defs("pre"))
        sheet += f"@media (prefers-color-scheme: {scheme}) {{\n{rules}\n}}\n"
    return sheet


def diagram(page: Page, token: Token, tools: Path) -> str:
    """Draw a Mermaid block. Node.js resolves the imports of an evaluated script from its working directory."""
    script = Path(__file__).with_name("diagram.mjs").read_text()
    line = token.map[0] + 1
    command = ["node", "--input-type=module", "--eval", script, f"diagram-{line}"]
    done = subprocess.run(command, cwd=tools, input=token.content, capture_output=True, encoding="utf-8", check=False)
    if done.returncode != 0:
        raise ManualError(f"{page.source}:{line}: Mermaid cannot draw this flowchart: {done.stderr}")
    return f'<figure class="diagram">{done.stdout}</figure>\n'


def text_of(token: Token) -> str:
    if token.children:
        return "".join(map(text_of, token.children))
    if token.type in ("softbreak", "hardbreak", "html_inline", "html_block"):
        return " "
    return str(token.content)


def sections_of(tokens: list[Token]) -> list[Section]:
    """Divide a page at its headings, and give each heading a unique anchor."""
    sections: list[Section] = []
    seen: list[str] = []
    for previous, token in zip(tokens, tokens[1:]):
        if previous.type == "heading_open":
            title = text_of(token)
            name = anchor_of(title)
            anchor = f"{name}-{seen.count(name)}" if name in seen else name
            seen.append(name)
            previous.attrSet("id", anchor)
            sections.append(Section(int(previous.tag[1]), title, anchor))
        elif sections and token.content:
            sections[-1].text += text_of(token) + " "
    return sections


def render(manual: Manual, page: Page, tools: Path) -> tuple[str, list[Section]]:
    """Return a page's HTML and sections, or raise ManualError. `tools` contains node_modules."""
    parser = MarkdownIt("commonmark", {"highlight": highlighted}).enable("table")
    tokens = parser.parse(page.markdown)
    for token in tokens:
        if token.type == "fence" and token.info == "mermaid":
            token.type, token.content = "html_block", diagram(page, token, tools)
        for child in token.children or ():
            for attribute in child.attrs.keys() & {"href", "src"}:
                child.attrSet(attribute, manual.link(page, child.attrs[attribute]))
    sections = sections_of(tokens)
    if not sections:
        raise ManualError(f"{page.source}: the page has no heading; begin it with '# TITLE'")
    return parser.renderer.render(tokens, parser.options, {}), sections
