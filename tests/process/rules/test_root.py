#!/usr/bin/env python3
"""Goal: a ledger that began at feature level 1 goes up when all its nodes know level 2; then its root keys bring it back
after the only admin has lost his key, and make way for others. Method: a cluster of three that begins at level 1, the
commands that people would use, and an audit of all of it."""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good


def main():
    with Cluster(options=["--feature-level=1"]) as cluster:
        ledger = "demo"

        def say(*words, expect=0, **options):
            result = cluster.tally(*words, "--ack=committed", **options)
            check(result.status == expect, "%s: exit %d\n%s" % (" ".join(words[:2]), result.status, result.text))
            return result

        def root(*words, keys=("root",), expect=0):
            others = ["--with=" + ",".join(map(cluster.key, keys[1:]))] if len(keys) > 1 else []
            return say(*words, "--as-root", "--key=" + cluster.key(keys[0]), *others, expect=expect)

        for name in ("eve", "r1", "r2", "r3"):
            good("tally", "keygen", "--name=" + name, "--out=" + cluster.key(name))

        root("principal", "register", "--principal=eve", "--kind=human", expect=25)
        upgrade = ["cluster", "upgrade", "--key=" + cluster.key("admin")]
        lonely = say(*upgrade, urls=cluster.urls[0], expect=26)
        check("n2 has not confirmed" in lonely.err and "n3 has not confirmed" in lonely.err, lonely.err)
        check("feature level 2" in say(*upgrade).out, "upgrade")
        while "newest" not in say(*upgrade).out:
            pass
        check(cluster.status()["nodes"][0]["feature_level"] >= 2, "status")

        # The admin's key is lost, and nobody else is an admin.
        root("principal", "register", "--principal=eve", "--kind=human")
        root("key", "enrol", "--principal=eve", "--public-key=" + cluster.key("eve.pub"))
        root("role", "grant", "--principal=eve", "--role=admin")
        root("key", "revoke", "--principal=admin", "--public-key=" + cluster.key("admin.pub"))
        say("principal", "suspend", "--principal=deployer", "--cause=investigation", "--key=" + cluster.key("eve"))
        root("model", "create", "--model=m", "--owner=author", "--risk-tier=low", expect=64)

        keys = ",".join(cluster.key(name + ".pub") for name in ("r1", "r2", "r3"))
        rotate = ["root", "rotate", "--ledger=" + ledger, "--keys=" + keys, "--threshold=2"]
        denied = say(*rotate, "--key=" + cluster.key("root"), "--with=" + cluster.key("r1"), expect=16)
        check("root_signers" in denied.text, denied.text)
        say(*rotate, "--key=" + cluster.key("root"), "--with=%s,%s" % (cluster.key("r1"), cluster.key("r3")))
        root("role", "grant", "--principal=eve", "--role=approver", expect=25)
        root("role", "grant", "--principal=eve", "--role=approver", keys=("r2",), expect=25)
        root("role", "grant", "--principal=eve", "--role=approver", keys=("r2", "r3"))

        cluster.wait()
        log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"],
               "--trust=" + cluster.env["TALLY_TRUST"]]
        good("tally", "audit", *log)
        access = good("tally", "report", "access", *log).out
        check(access.count("  root key  ") == 4, access)
        print("upgraded, lost, brought back, rotated, and audited")


main()
