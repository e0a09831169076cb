"""Reads and writes CSV files as spreadsheets save them."""

from __future__ import annotations

import codecs
import contextlib
import csv
import io
import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..errors import InvalidError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

# A spreadsheet evaluates a cell that begins with one of =+-@ or their full-width forms. If it
# expects another delimiter than the file has, a cell can also begin after a semicolon, a tab or a
# line break.
_FORMULA = re.compile(r"""(^|[;\t\n])(?=[ "]*[-=+@'\uff1d\uff0b\uff0d\uff20])""")
_GUARD = re.compile(r"""(^|[;\t\n])'(?=[ "]*[-=+@'\uff1d\uff0b\uff0d\uff20])""")
_MONTHS = (
    "january february march april may june july august september october november december "
    "januar februar mrz mai juni juli oktober dezember"
)
_VALUE_WORDS = {"e", "t", "z", "am", "pm", "true", "false", "wahr", "falsch"} | {
    month[:length] for month in _MONTHS.split() for length in (3, 4, None)
}


def is_converted(text: str) -> bool:
    """Tell whether a spreadsheet might read a text as a formula, a number or a date."""
    words = re.findall(r"[^\W\d_]+", text.lower())
    return bool(text) and (bool(_FORMULA.match(text)) or _VALUE_WORDS.issuperset(words))


def guarded(text: str) -> str:
    """Add the apostrophes with which a spreadsheet keeps a text as it is."""
    safe = _FORMULA.sub(r"\1'", text)
    return f"'{safe}" if is_converted(text) and not _FORMULA.match(text) else safe


def unguarded(cell: str) -> str:
    """Undo `guarded()`. The spreadsheet may already have removed the first apostrophe."""
    text = _GUARD.sub(r"\1", cell)
    return text[1:] if text.startswith("'") and not _GUARD.match(cell) else text


def column(heading: str) -> str:
    """Return the name of a column, whatever the letter case and the spacing of its heading."""
    return re.sub(r"[\s_-]+", "_", heading.strip().lower())


@dataclass
class Table:
    """The headings of a file, and its rows with their numbers as a spreadsheet shows them."""

    headings: list[str]
    rows: list[tuple[int, list[str]]] = field(default_factory=list)
    delimiter: str = ","
    for_excel: bool = False  # UTF-16 with tabs, which Excel splits in every locale

    def encode(self) -> bytes:
        """Return the file. Excel needs the byte order mark to recognise the encoding."""
        out = io.StringIO()
        delimiter = "\t" if self.for_excel else self.delimiter
        writer = csv.writer(out, delimiter=delimiter, quoting=csv.QUOTE_ALL)
        writer.writerows([self.headings, *(cells for _, cells in self.rows)])
        encoding = "utf-16-le" if self.for_excel else "utf-8"
        return f"\ufeff{out.getvalue()}".encode(encoding, "backslashreplace")


def _decode(name: str, data: bytes) -> str:
    if data.startswith((b"PK\3\4", b"\xd0\xcf\x11\xe0")):
        raise InvalidError(f"{name} is a workbook", "save it in the format CSV")
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    with contextlib.suppress(UnicodeDecodeError):
        text = data.decode("utf-16" if is_utf16 else "utf-8-sig")
        if "\0" not in text:  # UTF-32, and UTF-16 without a mark, can decode to a text with NULs
            return text
    raise InvalidError(
        f"{name} is not UTF-8 text", "save it as UTF-8 (in Excel, as the file type 'CSV UTF-8')"
    )


def _rows(text: str, delimiter: str) -> Iterator[tuple[int, list[str]]]:
    lines = io.StringIO(text, newline="")
    rows = enumerate(csv.reader(lines, delimiter=delimiter, skipinitialspace=True), 1)
    return ((number, cells) for number, cells in rows if "".join(cells).strip())


def parse(name: str, data: bytes, keys: Collection[str]) -> Table:
    """Parse a file. Its header is the first row that has one of the columns `keys`."""
    text = re.sub(r'^"?sep=.?"?\s*?[\r\n]+', "", _decode(name, data))
    try:
        for delimiter in ",;\t|":
            rows = _rows(text, delimiter)
            for _, headings in rows:
                if any(column(heading) in keys for heading in headings):
                    table = _table(name, headings, list(rows), delimiter)
                    table.for_excel = delimiter == "\t" and data.startswith(codecs.BOM_UTF16_LE)
                    return table
    except csv.Error as error:
        raise InvalidError(f"{name} is not a CSV file: {error}") from None
    raise InvalidError(f"{name} has no header row with the column {' or '.join(keys)}")


def _table(
    name: str, headings: list[str], rows: list[tuple[int, list[str]]], delimiter: str
) -> Table:
    columns = [column(heading) for heading in headings]
    if twice := next((one for one in columns if one and columns.count(one) > 1), None):
        raise InvalidError(f"{name} has the column {twice} twice", "remove or rename one")
    width = max(len(cells) for _, cells in [(0, headings), *rows])
    for _, cells in [(0, headings), *rows]:
        cells += [""] * (width - len(cells))
    return Table(headings, [row for row in rows if row[1] != headings], delimiter)
