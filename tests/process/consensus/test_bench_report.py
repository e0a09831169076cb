#!/usr/bin/env python3
"""Goal: `tally bench` says what it could not measure.

Method: send too few requests for a proof, while one node is down. Restart a node during a run."""

import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, until


def records(cluster):
    return max(node.get("records", 0) for node in cluster.status()["nodes"])


def restart_during_run(cluster):
    before = records(cluster)
    command = ["tally", "bench", "--key=" + cluster.key("author"), "--duration=8", "--rate=50"]
    with subprocess.Popen(command, env=os.environ | cluster.env, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as load:
        until(lambda: records(cluster) > before + 10, "the load has begun")
        load.send_signal(signal.SIGSTOP)  # The run must not end before the node is back.
        try:
            cluster.local("kill", "--node=n2")
            cluster.local("restart", "--node=n2")
            cluster.wait()
        finally:
            load.send_signal(signal.SIGCONT)
        text = load.communicate()[0]
    check(f"{cluster.urls[1]} restarted" in text and "per event byte" not in text, text)


with Cluster() as cluster:
    result = cluster.tally("bench", "--key=" + cluster.key("author"), "--duration=1", "--rate=2")
    check(result.status == 0 and "disk writes are not measured" not in result.text, result.text)
    restart_during_run(cluster)

    stopped = cluster.env["TALLY_CLUSTER"].split(",")[0]
    cluster.local("kill", "--node=n1")
    result = cluster.tally("bench", "--key=" + cluster.key("author"), "--duration=1", "--rate=2")
    check(result.status == 0, result.text)
    check(f"{stopped} does not respond" in result.text, result.text)
    check("not measured" in result.out and "p50 0.00" not in result.out, result.text)
