"""The list of all pinned histories, each with its first feature level and its policy."""

from pinned import PINNED
from pinned_adverse import PINNED_ADVERSE
from pinned_authors import PINNED_AUTHORS
from pinned_checks import PINNED_CHECKS
from pinned_claims import PINNED_CLAIMS
from pinned_classes import PINNED_CLASSES
from pinned_combinations import PINNED_COMBINATIONS
from pinned_findings import PINNED_FINDINGS
from pinned_forgeries import PINNED_FORGERIES
from pinned_late import PINNED_LATE
from pinned_lineage import PINNED_LINEAGE
from pinned_lists import PINNED_LISTS
from pinned_misses import PINNED_MISSES
from pinned_results import PINNED_RESULTS
from pinned_retractions import PINNED_RETRACTIONS
from pinned_rollbacks import PINNED_ROLLBACKS
from pinned_stops import PINNED_STOPS

# The last release can play these, so tests/decisions compares them. They end at its feature level or below.
RELEASED_PINNED = [
    *PINNED,
    *PINNED_ADVERSE,
    *PINNED_COMBINATIONS,
    *PINNED_RESULTS,
    *PINNED_FINDINGS,
    *PINNED_LISTS,
    *PINNED_LINEAGE,
    *PINNED_RETRACTIONS,
    *PINNED_FORGERIES,
    *PINNED_CLAIMS,
    *PINNED_CLASSES,
    *PINNED_LATE,
    *PINNED_AUTHORS,
    *PINNED_CHECKS,
]
ALL_PINNED = [
    *RELEASED_PINNED,
    *PINNED_STOPS,
    *PINNED_ROLLBACKS,
    *PINNED_MISSES,
]
