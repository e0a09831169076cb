#!/usr/bin/env python3
"""Goal: SIGHUP and SIGUSR2 end no node; SIGTERM ends a node soon and with status 0, even when one of its threads never
ends; what it acknowledged is there afterwards. Method: tallyd_faults that cannot close its ports; the same node started
again as usual."""
import contextlib
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import support
from runner.http_api import sandbox
from support import Cluster, check, model


def stopped_while_it_hangs(cluster):
    """The log of a node that got SIGTERM, and its exit status."""
    with open(cluster.path("stop.log"), "w+", encoding="utf-8") as log:
        node = subprocess.Popen(["tallyd", "run", "--config=" + cluster.path("n1.yaml")], stdin=subprocess.DEVNULL,
                                stdout=log, stderr=log, env=dict(os.environ, TALLY_FAULT_CLOSE="hang"))
        cluster.wait_alone()
        result = cluster.append("author", model("before"), "--json")
        check(result.status == 0, "append: " + result.text)
        for ignored in signal.SIGHUP, signal.SIGUSR2:
            node.send_signal(ignored)
        again = cluster.append("author", model("after"), "--json")
        check(again.status == 0, "append after SIGHUP and SIGUSR2: " + again.text)
        node.send_signal(signal.SIGTERM)
        try:
            status = node.wait(30)
        except subprocess.TimeoutExpired:
            node.kill()
            node.wait()
            status = None
        log.seek(0)
        return log.read(), status, result.json()["index"]


class Lone(Cluster):
    def wait_alone(self):
        support.until(lambda: (self.status() or {}).get("leader"), "the node leads")


def database_threads_block_signals():
    """The first start creates the database, whose threads must block the signals too."""
    with sandbox() as pid:
        for task in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                status = dict(line.split(":", 1) for line in (task / "status").read_text().splitlines())
                blocked = int(status["SigBlk"], 16) >> signal.SIGHUP - 1 & 1
                check(blocked or "rocksdb" not in status["Name"], f"SIGHUP can end the node in{status['Name']}")


def main():
    with tempfile.TemporaryDirectory() as folder:
        os.symlink(os.path.join(support.BIN, "tallyd_faults"), os.path.join(folder, "tallyd"))
        os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
        with Lone(nodes=1) as cluster:
            cluster.local("stop")
            log, status, index = stopped_while_it_hangs(cluster)
            check(status == 0, "it ended with status %s:\n%s" % (status, log))
            for word in "signal_ignored signal=SIGHUP", "signal_ignored signal=SIGUSR2", "stopping signal=SIGTERM":
                check(word in log, "no word of a signal: %s\n%s" % (word, log))
            check("stop_cut_short" in log, "it does not say that it did not wait:\n" + log)
            cluster.local("restart", "--node=n1")
            cluster.wait()
            check("model/before" in cluster.records(cluster.urls[0])[index], "record %d is lost" % index)
            print("a node whose threads go on ends all the same; nothing is lost")
    database_threads_block_signals()


main()
