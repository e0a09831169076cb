#!/usr/bin/env python3
"""Goal: a ledger of one node that lost its witness file is not lost, and nobody forgets a node's promises by accident.
Method: the file is removed, or all of it overwritten; the node refuses to start until a person accepts the loss."""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import support
from support import Cluster, check, model

WITNESS_SIZE = 16384


def recover(data, *options):
    return support.run("tallyd", "recover", "--data=" + data, *options)


def main():
    with Cluster(nodes=1) as cluster:
        data, witness = cluster.path("n1.data"), cluster.path("n1.data", "witness")
        for subject, damage in (("before-one", None), ("before-two", bytes(WITNESS_SIZE))):
            result = cluster.append("author", model(subject))
            check(result.status == 0, "append: " + result.text)
            result = recover(data, "--accept-loss")
            check(result.status == 9, "a node that runs: %d %s" % (result.status, result.text))
            cluster.local("kill", "--node=n1")
            result = recover(data, "--accept-loss")
            check(result.status == 1 and "nothing to recover" in result.text, "a whole file: %d %s" % (result.status, result.text))
            os.unlink(witness)
            if damage is not None:
                with open(witness, "wb") as file:
                    file.write(damage)
            result = support.run("tallyd", "run", "--config=" + cluster.path("n1.yaml"))
            check(result.status == 6 and "tallyd recover" in result.text, "a start: %d %s" % (result.status, result.text))
            result = recover(data)
            check(result.status == 64, "without accepting the loss: %d" % result.status)
            result = recover(data, "--accept-loss")
            check(result.status == 0 and "ledger/demo" in result.text, "%d %s" % (result.status, result.text))
            check(os.stat(witness).st_mode & 0o777 == 0o600 and os.path.exists(witness + ".damaged") == (damage is not None),
                  "the files are not as they should be")
            cluster.local("restart", "--node=n1")
            cluster.wait()
        result = cluster.append("author", model("after"))
        check(result.status == 0, "append afterwards: " + result.text)
        cluster.local("kill", "--node=n1")
        result = support.run("tallyd", "check", "--data=" + data)
        check(result.status == 0, "tallyd check: " + result.text)
        print("a lost and a spoiled witness file: refused, and made anew when a person accepts the loss")


def after_a_power_cut(lost: str) -> None:
    """The newest blocks are in the journal alone, and one more thing goes wrong."""
    with Cluster(nodes=1) as cluster:
        data = pathlib.Path(cluster.path("n1.data"))
        log = max(data.glob("db/*.log"))
        synced = log.stat().st_size
        for number in range(8):
            check(cluster.append("author", model(f"m{number}")).status == 0, "append")
        cluster.wait()
        records = cluster.ledger()
        cluster.local("kill", "--node=n1")
        if lost == "page":  # later ones reached the disk
            with log.open("r+b") as file:
                file.seek(synced + 100)
                file.write(bytes(1024))
            result = support.run("tallyd", "check", f"--data={data}", "--json")
            check(result.json()["good"], "tallyd check takes a power cut for damage: " + result.text)
        else:
            os.truncate(log, synced)
            (data / lost).unlink()
            result = recover(str(data), "--accept-loss")
            check(result.status == 0, result.text)
        if lost == "journal":
            check(f"signed up to {len(records)} records" in result.out, "what was signed is forgotten: " + result.text)
            check("disaster recovery" in result.text, "the loss of signed records is not reported: " + result.text)
            appends_nothing(cluster)
            return
        cluster.local("restart", "--node=n1")
        cluster.wait()
        check(cluster.ledger()[:len(records)] == records, f"records are gone with the {lost}")
        events = pathlib.Path(cluster.path("n1.log")).read_text(encoding="utf-8")
        check("database_damaged" not in events, "a power cut causes a rebuild:\n" + events)
        if lost == "page":
            check(" wal_tail_dropped " in events, "the torn log is not reported:\n" + events)
            a_synced_page_is_lost(cluster, data)


def appends_nothing(cluster: Cluster) -> None:
    """New records would take the numbers of the signed ones."""
    cluster.local("restart", "--node=n1")
    support.until(lambda: " log_cut_short " in pathlib.Path(cluster.path("n1.log")).read_text(encoding="utf-8"),
                  "the node knows that its log is short")
    result = cluster.append("author", model("fork"), "--timeout=2")
    check(result.status != 0, "the node starts a second history: " + result.text)


def a_synced_page_is_lost(cluster: Cluster, data: pathlib.Path) -> None:
    """The same hole is damage once more blocks follow it than the journal holds."""
    log = max(data.glob("db/*.log"))
    start = log.stat().st_size
    for number in range(34):
        check(cluster.append("author", model(f"later{number}")).status == 0, "append")
    cluster.local("kill", "--node=n1")
    result = support.run("tallyd", "check", f"--data={data}")
    check(result.status == 0, "the torn log was not removed: " + result.text)
    with log.open("r+b") as file:
        file.seek(start + 100)
        file.write(bytes(1024))
    result = support.run("tallyd", "check", f"--data={data}", "--json")
    check(not result.json()["good"], "tallyd check misses the damage: " + result.text)
    cluster.local("restart", "--node=n1")
    support.until(lambda: " database_damaged " in pathlib.Path(cluster.path("n1.log")).read_text(encoding="utf-8"),
                  "the node reports the damage")


main()
for what in "witness", "journal", "page":
    after_a_power_cut(what)
