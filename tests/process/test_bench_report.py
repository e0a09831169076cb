#!/usr/bin/env python3
"""Goal: `tally bench` says what it could not measure.

Method: send too few requests for a proof, while one node is down."""

from support import Cluster, check

with Cluster() as cluster:
    stopped = cluster.env["TALLY_CLUSTER"].split(",")[0]
    cluster.local("kill", "--node=n1")
    result = cluster.tally("bench", "--key=" + cluster.key("author"), "--seconds=1", "--rate=2")
    check(result.status == 0, result.text)
    check(f"{stopped} does not respond" in result.text, result.text)
    check("not measured" in result.out and "p50 0.00" not in result.out, result.text)
