#!/usr/bin/env python3
"""Goal: a node that halted once does not start again until a person has removed the file that says why.

Method: one node, stopped; `halted` is put into its data directory as a halting node does (test_halt.c). `tallyd run`
must end with status 5 and name file and remedy, `tallyd check` must report it; with the file gone both are content
and every record is there. The node writes the file itself if its safety file holds another root than its database."""
import hashlib
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, model, run


def change_signed_root(path, fewer):
    """Rewrites each copy in a safety file (docs/internals/storage.md), as newer than those in the journal."""
    data = bytearray(path.read_bytes())
    for at in range(0, len(data), 4096):
        copy = memoryview(data)[at:]
        copy[4] += 1
        copy[120] = max(copy[120] - fewer, 1)
        copy[121:153] = b"x" * 32
        copy[153:185] = hashlib.sha256(b"tally/witness/v1\0" + copy[:153]).digest()
    path.write_bytes(data)


def own_cosignature_conflicts(cluster):
    cluster.local("stop", "--node=n1")
    evidence = Path(cluster.path("n1.data", "halted"))
    for fewer in 0, 1:
        change_signed_root(evidence.with_name("witness"), fewer)
        started = run("tallyd", "run", "--config=" + cluster.path("n1.yaml"))
        check(started.status == 5 and " halted " in started.err, started.err)
        check(evidence.exists() and "78" * 32 in evidence.read_text("ascii"), "no evidence: " + started.err)
        evidence.unlink()


def main():
    with Cluster(nodes=1) as cluster:
        check(cluster.append("author", model("m")).status == 0, "append")
        cluster.local("stop", "--node=n1")
        data = cluster.path("n1.data")
        evidence = os.path.join(data, "halted")
        with open(evidence, "w", encoding="ascii") as file:
            file.write("why=two blocks\n")
        started = run("tallyd", "run", "--config=" + cluster.path("n1.yaml"))
        check(started.status == 5, "run: status %d" % started.status)
        check("n1.data/halted" in started.err and "When a node halts" in started.err, started.err)
        checked = run("tallyd", "check", "--data=" + data, "--json")
        check(checked.status == 5, "check: status %d" % checked.status)
        check(json.loads(checked.out)["halted"] is True, checked.out)
        os.unlink(evidence)
        checked = run("tallyd", "check", "--data=" + data, "--json")
        check(checked.status == 0 and json.loads(checked.out)["halted"] is False, checked.text)
        cluster.local("restart", "--node=n1")
        cluster.wait()
        check(len(list(cluster.records(cluster.urls[0]))) > 1, "the record is lost")
        own_cosignature_conflicts(cluster)
        print("halted: refused, reported, and forgiven by hand")


main()
