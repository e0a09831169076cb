#!/usr/bin/env python3
"""Goal: nodes and clients need no certificate file: the ledger names the nodes' keys for TLS. Method: three nodes
without such a file and a client with the trust file alone; then, at the address of one of them, a node with another key,
whom nobody hears: both sides say why. Then n3 is away while both others are replaced: it finds those who are there by the
proofs that each Config has, and believes no key before."""
import glob
import json
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, model, run, until

LEVEL = ["--feature-level=3"]


def log_of(cluster, name):
    with open(cluster.path(name + ".log"), encoding="utf-8") as file:
        return file.read()


def refuse_another_key(cluster):
    """n3 of another ledger with the same names and addresses."""
    net = re.search(r"//([0-9.]+)\.1:", cluster.urls[0]).group(1)
    other = Cluster(options=LEVEL)
    try:
        other.local("make", "--net=" + net, *LEVEL)
        cluster.local("kill", "--node=n3")
        other.local("restart", "--node=n3")
        # Who dials looks first; a node tells one of its connections in ten seconds.
        why = re.compile("its certificate /CN=n[123] has the key|it rejected our certificate")
        until(lambda: re.search(why, log_of(other, "n3")), "n3 says why")
        until(lambda: re.search("tls_failed .*" + net + ".3 port 7400: its certificate /CN=n3 has the key|tls_failed .*it rejected",
                                log_of(cluster, "n1")), "n1 says why")
        status = run("tally", "cluster", "status", "--cluster=" + cluster.urls[2], "--ca=" + cluster.env["TALLY_TRUST"], "--timeout=2")
        check("has the key" in status.text, "a client does not say why it refuses n3: " + status.text)
        refused = run("tally", "cluster", "status", "--cluster=" + cluster.urls[0], "--ca=" + other.path("ledger.trust"), "--timeout=2")
        check("has the key" in refused.text, "a client of another ledger: " + refused.text)
    finally:
        other.__exit__()
    cluster.local("restart", "--node=n3")
    cluster.wait()


class Newcomer:
    """A node that joins, at a host of its own."""

    def __init__(self, cluster, number):
        self.cluster, self.name = cluster, "n%d" % number
        net = re.search(r"//([0-9.]+)\.1:", cluster.urls[0]).group(1)
        self.url = "tls+tcp://%s.%d:7500" % (net, number)
        config = "--config=" + cluster.path(self.name + ".yaml")
        change(cluster, "add", good("tallyd", "setup", "--name=" + self.name, "--site=oslo", "--address=%s.%d" % (net, number), config).out.strip())
        good("tallyd", "init", config, "--member=%d" % number)
        cluster.local("restart", "--node=" + self.name)
        cluster.env["TALLY_CLUSTER"] += "," + self.url
        change(cluster, "promote", self.name)


def change(cluster, *words):
    good("tally", "cluster", *words, "--key=" + cluster.key("admin"), "--cluster=" + cluster.env["TALLY_CLUSTER"],
         "--ack=committed", "--timeout=60")


def return_to_others(cluster):
    """n3 knows n1 and n2 only; its configuration gets the address of n5, and nobody's key."""
    cluster.local("kill", "--node=n3")
    for number, old in ((4, "n1"), (5, "n2")):
        newcomer = Newcomer(cluster, number)
        # From a node whose key the file has. Too few whom it knows sign by now: the nodes' proofs lead on from them.
        good("tally", "trust", "update", "--from-log=" + cluster.env["TALLY_CLUSTER"])
        change(cluster, "remove", old, *(["--new-log-key"] if number == 5 else []))
        until(lambda: os.path.exists(cluster.path(newcomer.name + ".data", "configs", "%d.tlog-proof" % (5 if number == 4 else 9))),
              newcomer.name + " has a proof of the last Config")
        cluster.local("kill", "--node=" + old)
    newest = newcomer.url
    with open(cluster.path("n3.yaml"), encoding="utf-8") as file:
        text = file.read().replace("peers: []", "peers: [{name: n5, peer: %s, client: %s}]" % (newest.replace(":7500", ":7400"), newest))
    with open(cluster.path("n3.yaml"), "w", encoding="utf-8") as file:
        file.write(text)
    records = len(cluster.records(newest))
    cluster.local("restart", "--node=n3")
    until(lambda: "configs_followed version=9 from=2" in log_of(cluster, "n3"), "n3 follows the members")
    until(lambda: len(cluster.records(cluster.urls[2])) >= records, "n3 has what it missed")
    return newest


def log_keys(trust):
    with open(trust, encoding="utf-8") as file:
        return re.findall(r"^log (\S+)$", file.read(), re.MULTILINE)


def one_log_key(cluster, urls):
    """Whoever gives a receipt, the one log key of the ledger has signed it."""
    def update():
        run("tally", "trust", "update", "--from-log=" + urls[0])
        return len(log_keys(os.environ["TALLY_TRUST"])) == 1

    until(update, "the trust file has one log key")
    for number, url in enumerate(urls):
        proof = cluster.path("proof-%d" % number)
        until(lambda: run("tally", "prove", "--index=0", "--out=" + proof, "--cluster=" + url).status == 0, "a receipt of " + url)
        os.remove(proof)
    return log_keys(os.environ["TALLY_TRUST"])[0]


def main():
    with Cluster(options=LEVEL) as cluster:
        check(not glob.glob(cluster.path("*.crt")) and "tls:" not in open(cluster.path("n1.yaml"), encoding="utf-8").read(),
              "there are certificate files")
        for name in ("TALLY_CA", "TALLY_CLUSTER"):
            os.environ.pop(name, None)
        os.environ["TALLY_TRUST"] = cluster.env["TALLY_TRUST"]  # all that clients are given, beside an address
        event, another = cluster.path("event.json"), cluster.path("another.json")
        for path, name in ((event, "m"), (another, "c")):
            with open(path, "w", encoding="utf-8") as file:
                json.dump(model(name), file)
        good("tally", "append", "--cluster=" + cluster.env["TALLY_CLUSTER"], "--key=" + cluster.key("author"),
             "--out=" + cluster.path("proof"), event)
        good("tally", "verify", "--proof=" + cluster.path("proof"))
        trust = cluster.env["TALLY_TRUST"]
        good("record_event", cluster.env["TALLY_CLUSTER"], trust, cluster.key("author"), trust, "", another)
        first = one_log_key(cluster, cluster.urls)
        refuse_another_key(cluster)
        try:
            newest = return_to_others(cluster)
            check(one_log_key(cluster, [newest, cluster.urls[2]]) != first, "the log key is the one of before")
        finally:
            for name in ("n4", "n5"):
                if os.path.exists(cluster.path(name + ".pid")):
                    cluster.local("kill", "--node=" + name)
        print("three nodes, a client and a program on libtally without a certificate file; another key is refused; who was away "
              "finds the others")


main()
