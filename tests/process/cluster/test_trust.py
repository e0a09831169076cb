#!/usr/bin/env python3
"""Goal: a trust file follows new root keys, and no fork of its ledger, though that is signed by the very keys that it knows.
Method: the only node of a ledger begins anew from genesis, with the key that it had, and writes another history."""
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, model, run, until


def main():
    with Cluster(nodes=1) as cluster:
        trust = cluster.env["TALLY_TRUST"]
        log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"]]

        def update(expect, what):
            done = run("tally", "trust", "update", "--trust=" + trust, "--timeout=2", *log)
            check(done.status == expect, "%s: exit %d: %s" % (what, done.status, done.text))
            with open(trust, encoding="utf-8") as file:
                return file.read()

        before = update(0, "a log of today")
        good("tally", "keygen", "--name=root2", "--out=" + cluster.path("root2"))
        rotated = cluster.tally("root", "rotate", "--ledger=demo", "--keys=" + cluster.path("root2.pub"), "--threshold=1",
                                "--key=" + cluster.key("root"), "--with=" + cluster.path("root2"), "--ack=committed")
        check(rotated.status == 0, "root rotate: " + rotated.text)
        for number in range(8):
            check(cluster.append("author", model("m%d" % number)).status == 0, "an append fails")
        cluster.wait()
        after = update(0, "new root keys")
        roots = [re.search(r"# tally root 1 (\w+)", text).group(1) for text in (before, after)]
        check(roots[0] != roots[1], "the file has the old root key")
        seen = int(re.search(r"# tally checkpoint (\d+)", after).group(1))

        cluster.local("kill", "--node=n1")
        shutil.move(cluster.path("n1.data"), cluster.path("before"))
        good("tallyd", "init", "--genesis=" + cluster.path("ledger.genesis"), "--key=" + cluster.path("before", "node.key"),
             "--data=" + cluster.path("n1.data"))
        cluster.local("restart", "--node=n1")
        until(lambda: cluster.append("author", model("a")).status == 0, "the node records again")
        check(len(cluster.records(cluster.urls[0])) < seen, "the new history is short")
        update(17, "a ledger that lost records")
        while len(cluster.records(cluster.urls[0])) <= seen:
            cluster.append("author", model("b%d" % len(cluster.records(cluster.urls[0]))))
        cluster.wait()
        check(update(5, "a fork") == after, "the file changed")
        print("a fork of %d records, signed by the keys that the file knows, is refused" % seen)


main()
