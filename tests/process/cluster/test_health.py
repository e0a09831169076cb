#!/usr/bin/env python3
"""Goal: `tally cluster status` and `watch` say whether events are taken, as it is, and what to do. Method: nodes of a cluster are
killed and come back; the watch is looked at on a terminal, which it leaves as it was, and through a pipe."""
import json
import os
import pty
import subprocess
import sys
import termios
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, until


def status(cluster: Cluster, exit_status: int, text: str, todo: str) -> None:
    def is_so() -> bool:
        done = cluster.tally("cluster", "status", "--timeout=2")
        return done.status == exit_status and done.out.startswith("events     " + text) and todo in done.out

    until(is_so, "'%s', status %d" % (text, exit_status))


def on_terminal(cluster: Cluster) -> None:
    """The picture comes, and q ends it."""
    mine, theirs = pty.openpty()
    before = termios.tcgetattr(theirs)
    watch = subprocess.Popen(["tally", "cluster", "watch", "--cluster=" + cluster.env["TALLY_CLUSTER"],
                              "--ca=" + cluster.env["TALLY_CA"]], stdin=theirs, stdout=theirs, stderr=theirs)
    shown = b""
    while b"press q to quit" not in shown:
        shown += os.read(mine, 65536)
    check(b"accepted: n" in shown and b"\033[H" in shown, "the picture: %r" % shown)
    os.write(mine, b"q")
    while b"\033[?25h" not in shown:
        shown += os.read(mine, 65536)
    check(watch.wait(timeout=60) == 0, "q ends with another status than 0")
    check(termios.tcgetattr(theirs) == before, "the terminal is not as it was")
    os.close(mine)
    os.close(theirs)


def main() -> None:
    with Cluster() as cluster:
        on_terminal(cluster)
        watch = subprocess.Popen(["tally", "cluster", "watch", "--json", "--cluster=" + cluster.env["TALLY_CLUSTER"],
                                  "--ca=" + cluster.env["TALLY_CA"]], stdout=subprocess.PIPE, text=True)
        assert watch.stdout is not None
        try:
            check(json.loads(watch.stdout.readline())["takes_events"], "events are taken at first")
            status(cluster, 0, "accepted: ", "")
            cluster.local("kill", "--node=n3")
            status(cluster, 0, "accepted: ", "do         start n3\n")
            cluster.local("kill", "--node=n2")
            status(cluster, 14, "not accepted: 1 of 3 voters is available, but a quorum needs 2", "do         start n2, n3\n")
            said = json.loads(watch.stdout.readline())
            while said["do"] != "start n2, n3":
                said = json.loads(watch.stdout.readline())
            check(not said["takes_events"], "the watch: %s" % said)
            cluster.local("kill", "--node=n1")
            status(cluster, 10, "probably not accepted: no node responds", "start the nodes")
            for name in "n1", "n2", "n3":
                cluster.local("restart", "--node=" + name)
            status(cluster, 0, "accepted: ", "")
            while not said["takes_events"]:
                said = json.loads(watch.stdout.readline())
        finally:
            watch.terminate()
            check(watch.wait(timeout=60) == 0, "SIGTERM ends the watch with another status than 0")


main()
