#!/usr/bin/env python3
"""test_power_cut.py [CUTS]. Goal: when all members lose power at once, nothing that was acknowledged is gone, and no member lacks what
it promised. Method: as root, each data directory on a file system of its own, which is shut down under load with what is not synced."""
import os
import pathlib
import signal
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from disks import Disks, NotAble, isolate_mounts
from support import Cluster, check, good, until

NAMES = ["n1", "n2", "n3"]
SKIPPED = 77


def load_and_kill(cluster: Cluster, clients: int, events: int) -> int:
    """Returns how many events were acknowledged."""
    pids = [int(pathlib.Path(cluster.path(name + ".pid")).read_text(encoding="ascii")) for name in NAMES]
    with cluster.steady(clients) as answers:
        until(lambda: answers.read_bytes().count(b"\n") >= events, "events are acknowledged")
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)  # all at once
        for name in NAMES:
            cluster.local("kill", "--node=" + name)
    return answers.read_bytes().count(b"\n")


def start(cluster: Cluster) -> None:
    for name in NAMES:
        cluster.local("restart", "--node=" + name)
    cluster.wait()


def logs(cluster: Cluster) -> str:
    return "".join(pathlib.Path(cluster.path(name + ".log")).read_text(encoding="utf-8") for name in NAMES)


def story(cluster: Cluster, disks: Disks, cuts: int) -> None:
    cluster.local("stop")
    for name in NAMES:
        os.unlink(cluster.path(name + ".data", "ballast"))  # made again sooner than copied
        disks.take(name, cluster.path(name + ".data"))
        good("sync", "--file-system", disks.path(name))
    start(cluster)
    recorded = cut = 0
    while cut < cuts or " blocks_restored " not in logs(cluster):  # a cut right after a sync of the log takes nothing
        cut += 1
        check(cut < cuts + 10, "no power cut takes blocks")
        acknowledged = recorded + load_and_kill(cluster, 4 ** (cut % 3), 40 + 7 * cut)
        for name in NAMES:
            disks.cut_power(name)
        start(cluster)
        recorded = sum("annotation_added" in record for record in cluster.ledger())
        check(recorded >= acknowledged, f"{acknowledged} events were acknowledged, {recorded} are there")
    for word in "log_cut_short", "log_lost", "database_damaged":
        check(word not in logs(cluster), "a member says " + word)
    print(f"{cut} power cuts, {recorded} events, none lost; {logs(cluster).count(' blocks_restored ')} starts needed the journal")


def main() -> None:
    try:
        isolate_mounts()
        with Disks(NAMES) as disks, Cluster() as cluster:
            story(cluster, disks, int(sys.argv[1]) if sys.argv[1:] else 3)
    except NotAble as error:
        print(f"skipped: no file system can be mounted here: {error}")
        sys.exit(SKIPPED)


main()
