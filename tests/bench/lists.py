"""The requests that `tests/bench/server --lists` measures, on a ledger of lifecycles.py."""

from demo_ledger import Ledger

from filling import FIRST

# Each of these filters matches few items, so that the server must examine all of them.
INVENTORY_FILTERS = "serving=refused incidents=open attention=true tier=medium name=nothing owner=admin"
INPUTS = ("base/finance-lm-1b", "dataset/loans-2025")  # of every version
LISTS = """models models?owner=admin versions versions?author=admin versions?name=nothing bases datasets endpoints
    endpoints?name=nothing requests requests?requester=admin people"""


def open_incident(ledger: Ledger) -> None:
    """Without an open incident, the inventory's filters would not read any lineage."""
    about = f"model/m{FIRST}/version/{FIRST}"
    ledger.record("author", "incident open", incident="bench", severity="low", kind="harm", about=about)


def queries(past: str) -> list[str]:
    """The paths below /v1. `past` is a time in the middle of the log."""
    dated = [
        "inventory?limit=100",
        *(f"inventory?{each}" for each in INVENTORY_FILTERS.split()),
        *(f"impact?subject={each}" for each in INPUTS),
    ]
    return [
        *(query + moment for query in dated for moment in ("", f"&at={past}")),
        *LISTS.split(),
    ]
