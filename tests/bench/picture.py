"""Pairs of bars as SVG: throughput at the left, latency at the right."""
import dataclasses

WIDTH, LEFT, COLUMN, BAR, ROW = 800, 170, 320, 230, 38
COLORS = ("#b8b8b8", "#1f6f8b")

Pair = tuple[float, float]


@dataclasses.dataclass
class Panel:
    title: str
    sides: tuple[str, str]
    rows: dict[str, tuple[Pair, Pair]]  # by their labels: events a second, milliseconds


def text(x: float, y: int, words: str, weight: str = "normal") -> str:
    return f'<text x="{x:.0f}" y="{y}" font-weight="{weight}">{words}</text>'


def bar(x: int, y: int, width: float, color: str, words: str) -> str:
    return f'<rect x="{x}" y="{y}" width="{max(width, 1):.0f}" height="14" fill="{color}"/>' + text(x + width + 6, y + 12, words)


def draw_panel(panel: Panel, top: int) -> list[str]:
    """The bars of a column have one measure."""
    lines = [text(10, top + 12, panel.title, "bold")]
    lines += [bar(LEFT + COLUMN + 150 * side, top, 14, COLORS[side], panel.sides[side]) for side in (0, 1)]
    lines += [text(10, top + 66 + ROW * place, label) for place, label in enumerate(panel.rows)]
    for column, title in enumerate(("Events per second", "Commit latency in ms, p50")):
        x, longest = LEFT + COLUMN * column, max(max(row[column]) for row in panel.rows.values())
        lines.append(text(x, top + 38, title))
        for place, row in enumerate(panel.rows.values()):
            for side, value in enumerate(row[column]):
                lines.append(bar(x, top + 46 + ROW * place + 16 * side, BAR * value / longest, COLORS[side], f"{value:,.{column}f}"))
    return lines


def draw(panels: list[Panel]) -> str:
    lines, top = [], 12
    for panel in panels:
        lines += draw_panel(panel, top)
        top += 62 + ROW * len(panel.rows)
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {top}" font-family="sans-serif" font-size="13">',
                      "<title>Throughput and latency of Tally</title>", '<rect width="100%" height="100%" fill="white"/>',
                      *lines, "</svg>", ""])
