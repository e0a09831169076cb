#!/usr/bin/env python3
"""Goal: one flipped bit or one deleted file anywhere in the data directory of a stopped node is found and
repaired from the other members, or does not matter; never a wrong record, never a lost one. `tallyd check` finds
the same while the node is stopped.

Method: a cluster of three; n2 is stopped, one file of its directory is changed (every kind of file: a bit in its
middle, and deleted), the others go on, n2 starts and must catch up to the same ledger. What
cannot be repaired (its key, its witness) must be refused with a remedy, and works again when put back.
--only=KIND runs one kind of file, and its first and last byte as well, --only=all so all kinds;
--random=N [--seed=S] flips N bits at random places instead."""
import os
import random
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, model, run, until

# RocksDB never reads these again, or makes them anew; ballast holds space.
HARMLESS = ("LOG", "LOCK", "IDENTITY", "OPTIONS", "genesis", "ballast")
PLACES = ("first", "middle", "last", "deleted")
REPAIRS = ("database_damaged", "blocks_mended", "blocks_restored", "log_cut_short", "witness_repaired")
count = 0


def kind_of(path):
    name = os.path.basename(path)
    if name.endswith(".sst"):
        return "table"
    if name.endswith(".log"):
        return "wal"
    return re.split(r"[-.]", name)[0]


def files_of(data):
    """One file of each kind: the largest, so that there is something in it."""
    found = {}
    for folder, _, names in os.walk(data):
        if "db.damaged" in folder:
            continue
        for name in names:
            path = os.path.join(folder, name)
            kind = kind_of(path)
            if kind not in found or os.path.getsize(path) > os.path.getsize(found[kind]):
                found[kind] = path
    return found


def flip(path, place):
    """`place` is one of PLACES, or "bit B at P %"."""
    size = os.path.getsize(path)
    if place.startswith("bit"):
        bit, part = map(float, re.findall(r"[0-9.]+", place))
        at = int(size * part / 100)
    else:
        bit, at = 4, {"first": 0, "middle": size // 2, "last": size - 1}[place]
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << int(bit)]))


def damage(path, place):
    if place == "deleted":
        os.unlink(path)
    elif os.path.getsize(path) == 0:
        return False
    else:
        flip(path, place)
    return True


def append(cluster):
    global count
    count += 1
    result = cluster.append("author", model("d%d" % count))
    check(result.status == 0, "append: " + result.text)


def log_of(cluster, start=0):
    with open(cluster.path("n2.log"), encoding="utf-8", errors="replace") as file:
        file.seek(start)
        return file.read()


def back(cluster):
    """n2 runs, follows, and has every record."""
    return all(n.get("records") for n in (cluster.status() or {"nodes": [{}]})["nodes"])


def refused(cluster, kind, place, path, saved):
    """The node must say what is wrong and what to do; with the file as it was it starts."""
    before = os.path.getsize(cluster.path("n2.log"))
    cluster.local("restart", "--node=n2")
    until(lambda: "tallyd:" in log_of(cluster, before), "n2 says why it does not start (%s, %s)" % (kind, place))
    shutil.copy2(saved, path)
    cluster.local("restart", "--node=n2")


def looked_at(data):
    """What `tallyd check` says of a stopped node: (all is well, how)."""
    result = run("tallyd", "check", "--data=" + data, "--json")
    found = result.json()
    check(found["good"] == (result.status == 0), "tallyd check contradicts itself: " + result.text)
    return found["good"] and not found["lost_to"] and not found["witness_copies_damaged"], result.text


def one(cluster, kind, place):
    for _ in range(3):
        append(cluster)  # so that the newest blocks stand in the write-ahead log alone
    cluster.wait()
    cluster.local("kill", "--node=n2")
    data = cluster.path("n2.data")
    path = files_of(data).get(kind)
    if path is None:
        cluster.local("restart", "--node=n2")
        return None
    saved = cluster.path("saved")
    shutil.copy2(path, saved)
    well, text = looked_at(data)
    check(well, "tallyd check finds damage where none is: " + text)
    for _ in range(3):
        append(cluster)
    if not damage(path, place):
        cluster.local("restart", "--node=n2")
        return None
    well, text = looked_at(data)
    before = os.path.getsize(cluster.path("n2.log"))
    if kind == "node" or (kind in ("witness", "journal") and place == "deleted"):  # it is written twice: one copy is enough
        refused(cluster, kind, place, path, saved)
        verdict = "refused, with a remedy"
    else:
        cluster.local("restart", "--node=n2")
        verdict = "repaired"
    what = "%s of %s" % (place, os.path.basename(path))
    until(lambda: back(cluster), "n2 is back after " + what)
    until(lambda: "scrubbed" in log_of(cluster, before), "n2 has read everything after " + what)
    cluster.wait()
    log = log_of(cluster, before)
    if verdict == "repaired":
        if not any(word in log for word in REPAIRS):
            verdict = "made no difference"
    check(well == (verdict == "made no difference" and kind != "genesis"),
          "tallyd check after %s, which %s:\n%s" % (what, verdict, text))
    for name in os.listdir(data):  # what was set aside was looked at
        if name.startswith("db.damaged"):
            shutil.rmtree(os.path.join(data, name))
    return verdict


def drawn(kinds, number, seed):
    """So many (kind, place) at random."""
    draw = random.Random(seed)
    return [(draw.choice(kinds), "bit %d at %.3f %%" % (draw.randrange(8), draw.uniform(0, 100))) for _ in range(number)]


def main():
    options = dict(word.removeprefix("--").split("=", 1) for word in sys.argv[1:])
    with Cluster() as cluster:
        for _ in range(5):
            append(cluster)
        cluster.local("kill", "--node=n2")  # what it wrote becomes a table when it starts again
        cluster.local("restart", "--node=n2")
        until(lambda: back(cluster), "n2 is back")
        kinds = sorted(files_of(cluster.path("n2.data")))
        check({"table", "wal", "CURRENT", "MANIFEST", "witness", "node"} <= set(kinds), "kinds: %s" % kinds)
        if options.get("only", "all") != "all":
            kinds = [options["only"]]
        if "random" in options:
            damages = drawn(kinds, int(options["random"]), options.get("seed", "1"))
        elif "only" in options:
            damages = [(kind, place) for kind in kinds for place in PLACES]
        else:  # a write-ahead log that ends early is an error of its own
            damages = [("wal", "last")] + [(kind, place) for kind in kinds
                                           for place in (("deleted",) if kind in HARMLESS else ("middle", "deleted"))]
        verdicts = {}
        for kind, place in damages:
            verdict = one(cluster, kind, place)
            if verdict is None:
                continue
            print("%-10s %-8s %s" % (kind, place, verdict), flush=True)
            verdicts[kind, place] = verdict
        ledger = cluster.ledger()
        check(sum("model_created" in line for line in ledger) == count, "an acknowledged event is lost")
        print("%d kinds of damage: nothing lost, one ledger" % len(verdicts))


main()
