"""The list of all pinned histories, each with its first feature level and its policy."""

from pinned import PINNED
from pinned_adverse import PINNED_ADVERSE
from pinned_authors import PINNED_AUTHORS
from pinned_checks import PINNED_CHECKS
from pinned_claims import PINNED_CLAIMS
from pinned_classes import PINNED_CLASSES, PINNED_CLASSES_AT_LEVEL_8
from pinned_combinations import PINNED_COMBINATIONS
from pinned_findings import PINNED_FINDINGS
from pinned_forgeries import PINNED_FORGERIES, PINNED_TESTED_RELEASES
from pinned_late import PINNED_LATE
from pinned_lineage import PINNED_LINEAGE
from pinned_lists import PINNED_LISTS
from pinned_results import PINNED_RESULTS
from pinned_retractions import PINNED_RETRACTIONS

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
]
ALL_PINNED = [
    *RELEASED_PINNED,
    *PINNED_CLASSES_AT_LEVEL_8,
    *PINNED_LATE,
    *PINNED_AUTHORS,
    *PINNED_CHECKS,
    *PINNED_TESTED_RELEASES,
]
