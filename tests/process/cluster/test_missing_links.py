#!/usr/bin/env python3
"""Goal: a client with the first trust file does not fail because the node that it reached lacks the proof of a Config,
and that node fetches the proof. Method: the log key is replaced, and then n1 loses proofs, or cannot store any."""
import itertools
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from balancer import Balancer
from runner.release import approve, ledger, record
from support import Cluster, check, good, run, until

SIGNATURE = 4  # lib/include/tally/err.h
NUMBERS = itertools.count()


def restart(cluster: Cluster) -> None:
    cluster.local("restart", "--node=n1")
    record("author", f"model create --model=m{next(NUMBERS)} --owner=author --risk-tier=low")
    until(lambda: cluster.tally("prove", "--index=0", "--out=any", "--trust=current", urls=cluster.urls[0]).status == 0,
          "n1 proves")


def clients_ask_other_nodes(cluster: Cluster, urls: str, name: str) -> None:
    first = ["--trust=first", "--ca=" + cluster.env["TALLY_CA"]]
    good("tally", "audit", "--from-log=" + urls, *first)
    good("tally", "prove", "--index=0", "--out=" + name, "--cluster=" + urls, *first)
    good("tally", "verify", "--trust=first", name)
    answer = good("tally", "check", "--json", "--environment=live", "--cluster=" + urls, *first, "model").json()
    check(answer["verified"], "the yes is not verified")
    # The current file needs no links, but the export must have them for those who hold an older one.
    good("tally", "export", "--trust=current", "--cluster=" + urls, name + "-log")
    good("tally", "audit", "--trust=first", f"--from-log={name}-log")


def main() -> None:
    with ledger(nodes=3) as cluster:
        approve("model")
        shutil.copy("ledger.trust", "first")
        record("admin", "cluster remove n3 --new-log-key --with=keys/second")
        cluster.local("kill", "--node=n3")
        both = ",".join(cluster.urls[:2])
        good("tally", "trust", "update", "--trust=first", "--out=current", "--from-log=" + both)
        proofs = [Path(f"n1.data/configs/{version}.tlog-proof") for version in (2, 3)]

        for lost in (proofs[:1], proofs):
            until(lambda: all(proof.exists() for proof in proofs), "n1 has all proofs", 30)
            cluster.local("kill", "--node=n1")
            for proof in lost:
                proof.unlink()
            restart(cluster)
        until(lambda: all(proof.exists() for proof in proofs), "n1 has all proofs", 30)
        good("tally", "audit", "--trust=first", "--from-log=" + cluster.urls[0])

        cluster.local("kill", "--node=n1")
        shutil.rmtree("n1.data/configs")
        Path("n1.data/configs").touch()
        restart(cluster)
        clients_ask_other_nodes(cluster, both, "listed")
        n1, n2 = (url.removeprefix("tls+tcp://").split(":")[0] for url in cluster.urls[:2])
        balancer = Balancer(n1 + "00", 7500, [n1, n1, n1, n2])
        clients_ask_other_nodes(cluster, f"tls+tcp://{n1}00:7500", "balanced")
        balancer.close()

        # No node can prove the change to this file, so the commands must not wait for their timeout.
        Path("outdated").write_text(Path("first").read_text().replace("# tally config", "# config"))
        for words in (["audit", "--from-log=" + both], ["prove", "--index=0", "--out=never", "--cluster=" + both]):
            done = run("tally", *words, "--trust=outdated", "--timeout=600")
            check(done.status == SIGNATURE, f"{words[0]}: exit {done.status}: {done.text}")


main()
