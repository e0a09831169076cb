#!/usr/bin/env python3
"""A chaos run accepts a storage failure in a node's log only if a fault that it injected there explains it."""

import errno
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.chaos_logs import flip_marker, sync_marker, violations


def line(event):
    return f"2026-01-31T12:00:00.123Z error n3 {event}\n"


FLIP, OTHER_FLIP = flip_marker("db/000067.sst"), flip_marker("db/000068.sst")
EIO, FULL, HEALED = sync_marker(errno.EIO), sync_marker(errno.ENOSPC), sync_marker(0)
STARTED = line("started origin=example.org/ledger member=3")
DAMAGED = line('database_damaged why="the node found damage during its previous run"')
REBUILT = line('database_rebuilt aside="n3.data/db.damaged-1" blocks=9')
MISMATCH = 'why="cannot write derived data: Corruption: block checksum mismatch in n3.data/db/000067.sst offset 160836"'
NO_SYNC = 'why="cannot write derived data: IO error: While fdatasync: n3.data/db/000070.log: Input/output error"'


def cases():
    """Yield what a case shows, a log, and the lines of it that are violations."""
    for event in "apply_failed", "checkpoint_failed", "write_failed", "witness_failed":
        corrupt, io = line(f"{event} error=E_CORRUPT {MISMATCH}"), line(f"{event} error=E_IO {NO_SYNC}")
        defect = line(f"{event} error=E_INVALID {MISMATCH}")
        yield "damage is found several starts later", [FLIP, STARTED, OTHER_FLIP, STARTED, corrupt], []
        yield "the failure precedes the flip", [corrupt, FLIP], [corrupt]
        yield "another file was flipped", [OTHER_FLIP, corrupt], [corrupt]
        yield "a new database reuses file names", [FLIP, corrupt, DAMAGED, REBUILT, corrupt], [corrupt]
        yield "a flip explains no other error", [FLIP, io, defect], [io, defect]
        yield "a failed sync explains no other error", [EIO, corrupt, defect], [corrupt, defect]
        yield "a node restarts while syncs fail", [FULL, io, STARTED, io], []
        yield "a failed sync is reported late", [EIO, HEALED, io], []
        yield "a node has restarted on a healthy disk", [EIO, HEALED, STARTED, io], [io]
        yield "no sync has failed", [HEALED, io], [io]
    yield "a crash or a failed sync must not damage the database", [EIO, STARTED, DAMAGED], [DAMAGED]
    yield "a rebuild is interrupted", [FLIP, DAMAGED, DAMAGED, REBUILT], []
    yield "a flip explains one rebuild", [FLIP, DAMAGED, REBUILT, DAMAGED], [DAMAGED]
    for path in "ballast", "journal", "db.map", "db/LOG", "db/OPTIONS-000065":
        yield f"a flip in {path} needs no rebuild", [flip_marker(path), DAMAGED], [DAMAGED]
    for path in "db/000073.log", "db/MANIFEST-000074", "db/CURRENT", "db/IDENTITY":
        yield f"a flip in {path} may need a rebuild", [flip_marker(path), DAMAGED], []
    repaired = line("blocks_mended from=3 to=4")
    yield "blocks need repair only after a flip", [repaired, FLIP, repaired], [repaired]
    tree = line('apply_failed error=E_BUSY why="the state tree file n3.data/db.map is damaged and will be rebuilt"')
    for path in "db.map", "db.map.new":
        yield f"a flip in {path} explains one new state tree", [flip_marker(path), STARTED, tree, tree], [tree]
    yield "a flip in the database does not damage the state tree", [FLIP, tree], [tree]
    for never in line(f"halted error=E_CORRUPT {MISMATCH}"), line("log_lost a=1 b=2"), "==7==ERROR: AddressSanitizer\n":
        yield "no fault explains a contradiction or a defect", [FLIP, EIO, never], [never]


failures = [f"{what}: found {found}, not {expected}"
            for what, log, expected in cases() if (found := list(violations(log))) != expected]
sys.exit("\n".join(failures) or 0)
