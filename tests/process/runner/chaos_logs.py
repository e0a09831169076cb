"""Finds the lines of a node's log that no injected fault explains.

A chaos run marks flipped bits and failing syncs in the log, which therefore has faults and their effects in order.
"""

import re
from collections.abc import Iterable, Iterator

# Signed contradictions, forgeries, lost blocks and defects are violations under every fault.
NEVER = re.compile(r" (halted|second_leader|two_blocks_one_place|root_divergent|block_refused|void_recorded|"
                   r"cosignature_refused|blocks_malformed|log_lost)\b|Sanitizer|Assertion")
STORE_FAILED = re.compile(r" (apply|checkpoint|write|witness)_failed\b")
DAMAGE_FOUND = re.compile(r" (database_damaged|blocks_mended|blocks_damaged)\b")
DATABASE_FILE = re.compile(r"db/(?!LOG|OPTIONS)")  # a node never reads RocksDB's diagnostic log or saved options
STATE_TREE_FILES = {"db.map", "db.map.new"}
FLIP = "chaos: flipped a bit of "
SYNC = "chaos: syncs now give errno "


def flip_marker(path: str) -> str:
    """The line that records a flipped bit. The path is relative to the data directory."""
    return f"{FLIP}{path}\n"


def sync_marker(error: int) -> str:
    """The line that records the errno of all further syncs, or 0 if they succeed."""
    return f"{SYNC}{error}\n"


def violations(log: Iterable[str]) -> Iterator[str]:
    """Yield the lines of one node's log that must fail the run."""
    flipped: set[str] = set()  # since the last rebuild, after which RocksDB reuses file names
    syncs_fail = False
    sync_failed = False  # since the last start, because RocksDB reports a failed flush at a later write
    for line in log:
        if NEVER.search(line):
            yield line
        elif line.startswith(FLIP):
            flipped.add(line.removeprefix(FLIP).strip())
        elif line.startswith(SYNC):
            syncs_fail = line != sync_marker(0)
            sync_failed |= syncs_fail
        elif " apply_failed error=E_BUSY " in line and "/db.map " in line and flipped & STATE_TREE_FILES:
            flipped -= STATE_TREE_FILES  # the node deletes them and restarts
        elif STORE_FAILED.search(line):
            by_flip = " error=E_CORRUPT " in line and any(f"/{path}" in line for path in flipped)
            by_sync = " error=E_IO " in line and sync_failed
            if not by_flip and not by_sync:
                yield line
        elif DAMAGE_FOUND.search(line) and not any(map(DATABASE_FILE.match, flipped)):
            yield line
        elif " database_rebuilt " in line:
            flipped.clear()
        elif " started origin=" in line:
            sync_failed = syncs_fail
