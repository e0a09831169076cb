#!/usr/bin/env python3
"""Goal: a node that finds damage while it runs is whole again. Damaged blocks come from the other members, whoever
of them has other damaged ones; damaged data that is derived from the blocks is made anew: the node starts itself again,
and even when that is slow its other threads must not meet a closed descriptor, which NNG answers with a panic.
Method: tallyd_faults whose execv takes longer than a silent connection is kept; a bit in the middle of a table flips,
and the scrub finds it: the first one after a start, one that SIGUSR1 asks for, and one that a read asks for."""
import glob
import os
import re
import signal
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import support
from support import Cluster, check, until

RECORDS = 600  # some tables have many parts then, also on a slow machine
EXEC_MS = 6000  # peers redial after 4 s of silence


def log_of(cluster, name="n2"):
    with open(cluster.path(name + ".log"), encoding="utf-8", errors="replace") as file:
        return file.read()


def restart(cluster, exec_ms=0):
    cluster.local("kill", "--node=n2")
    os.environ["TALLY_FAULT_EXEC"] = str(exec_ms)
    cluster.local("restart", "--node=n2")
    del os.environ["TALLY_FAULT_EXEC"]


def family_of(path):
    """What a table has the keys of: its properties say so."""
    with open(path, "rb") as file:
        found = re.search(rb"name(default|blocks|records|nodes|state|index|meta)", file.read())
    return found[1].decode() if found else None


def spoil(cluster, family, name="n2", part=0.5):
    """Flip a bit of the largest table of a family, so far into it."""
    tables = [path for path in glob.glob(cluster.path(name + ".data", "db", "*.sst")) if family_of(path) == family]
    path = max(tables, key=os.path.getsize)
    with open(path, "r+b") as file:
        at = int(os.path.getsize(path) * part)
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 0x10]))


def story(cluster):
    while len(cluster.records(cluster.urls[0])) < RECORDS:
        result = cluster.tally("bench", "--key=" + cluster.key("author"), "--clients=2", "--batch=64", "--size=1024", "--duration=1")
        check(result.status == 0, "bench: " + result.text)
        cluster.wait()
    make_tables(cluster)
    cluster.local("kill", "--node=n2")
    spoil(cluster, "index")  # a start reads none of it
    restart(cluster, EXEC_MS)
    until(lambda: "database_rebuilt" in log_of(cluster), "n2 is rebuilt")
    cluster.wait()
    check("scrub_found_damage" in log_of(cluster), "the damage was found at the start, not while n2 ran")
    records = cluster.ledger()
    print("damage found by the first scrub: n2 started itself anew, %d records" % len(records))


def scrubbed(cluster):
    """When n2 has last read everything, as it says itself; 0: not since its start."""
    found = [n for n in (cluster.status() or {"nodes": []})["nodes"] if n.get("name") == "n2"]
    return found[0]["scrubbed_ms"] if found else 0


def make_tables(cluster):
    """What n2 wrote since its start becomes tables."""
    cluster.local("kill", "--node=n2")
    restart(cluster)
    cluster.wait()


def scrub_now(cluster):
    with open(cluster.path("n2.pid"), encoding="utf-8") as file:
        os.kill(int(file.read()), signal.SIGUSR1)


def story_of_read(cluster):
    """A client's read meets damaged blocks: an error for it, or what is right when they were mended in time."""
    make_tables(cluster)
    until(lambda: scrubbed(cluster), "n2 has read everything since its start")
    spoil(cluster, "blocks")
    result = cluster.tally("log", "--json", urls=cluster.urls[1])
    check(result.status in (0, 6), "a read of damaged data: exit %d" % result.status)
    until(lambda: "blocks_mended" in log_of(cluster), "n2 has the blocks from others")
    records, read = cluster.ledger(), result.out.splitlines()
    check(result.status == 6 or read == records[:len(read)] != [], "a reader got other records than there are")
    print("damage that a read met: exit %d for the reader, and mended, %d records" % (result.status, len(records)))


def story_of_signal(cluster):
    make_tables(cluster)
    before = until(lambda: scrubbed(cluster), "n2 has read everything since its start")
    scrub_now(cluster)
    until(lambda: scrubbed(cluster) > before, "n2 reads everything again when it is told to")
    spoil(cluster, "records")
    scrub_now(cluster)
    until(lambda: log_of(cluster).count("scrub_found_damage") == 2, "the damage to a running node's file is found")
    result = cluster.append("author", support.model("meanwhile"))
    check(result.status == 0, "append beside the repair: " + result.text)
    until(lambda: log_of(cluster).count("database_rebuilt") == 2, "n2 is rebuilt again")
    cluster.wait()
    until(lambda: scrubbed(cluster) > before, "n2 has read its new database")
    log = log_of(cluster)
    check("halted" not in log and log.count("scrub_found_damage") == 2, "n2 is not well after its repair")
    records = cluster.ledger()
    print("damage to a running node's file: found when told to look, repaired, %d records" % len(records))


def story_of_blocks(cluster):
    """Each node cannot read some blocks, and none the same: nobody starts anew, and nobody forgets any."""
    names = ("n1", "n2", "n3")

    def said(event):
        return [log_of(cluster, name).count(event) for name in names]

    mended, rebuilt = said("blocks_mended"), said("database_rebuilt")
    for spoiled in (False, True):  # after the first start all blocks are in tables
        # In n2 the one in the middle was mended before: the old copy is not read any more.
        for name, part in zip(names, (0.2, 0.8, 0.5)):
            cluster.local("kill", "--node=" + name)
            if spoiled:
                spoil(cluster, "blocks", name, part)
        for name in names:
            cluster.local("restart", "--node=" + name)
        cluster.wait()
    until(lambda: all(now > before for now, before in zip(said("blocks_mended"), mended)), "all have their blocks again")
    result = cluster.append("author", support.model("after-all"))
    check(result.status == 0, "append: " + result.text)
    check(said("database_rebuilt") == rebuilt, "a node was rebuilt")
    records = cluster.ledger()
    for name in names:
        cluster.local("kill", "--node=" + name)
        result = support.run("tallyd", "check", "--data=" + cluster.path(name + ".data"))
        check(result.status == 0, name + ": tallyd check: " + result.text)
    print("other blocks damaged on each of three nodes: all mended, %d records" % len(records))


def main():
    with tempfile.TemporaryDirectory() as folder:
        os.symlink(os.path.join(support.BIN, "tallyd_faults"), os.path.join(folder, "tallyd"))
        os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
        with Cluster() as cluster:
            story(cluster)
            story_of_signal(cluster)
            story_of_read(cluster)
            story_of_blocks(cluster)


main()
