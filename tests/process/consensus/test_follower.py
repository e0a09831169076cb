#!/usr/bin/env python3
"""Goal: a client that knows only one follower appends, gets receipts and status proofs, and transfers leadership.
Method: the metrics show that followers served the requests and did not redirect them. The metrics lag and an election
can interfere, so each step is repeated until they confirm it."""

import http.client
import re
import secrets
import sys
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, model, until


def total(cluster: Cluster, series: str) -> int:
    """The sum of a counter over all nodes."""
    found = 0
    for number in 1, 2, 3:
        host = f"{cluster.env['TALLY_NET'].removesuffix('.0/24')}.{number}"
        connection = http.client.HTTPConnection(host, 7600, timeout=60)
        connection.request("GET", "/metrics")
        found += int(re.findall(rf"(?m)^{series} (\d+)$", connection.getresponse().read().decode())[0])
        connection.close()
    return found


def follower(cluster: Cluster) -> tuple[str, str]:
    """The name and the URL of a node that is not the leader."""
    leader = until(lambda: (cluster.status() or {}).get("leader"), "there is a leader")
    return ("n2", cluster.urls[1]) if leader == "n1" else ("n1", cluster.urls[0])


def append(cluster: Cluster, url: str) -> None:
    name = "m" + secrets.token_hex(4)
    out = cluster.path(name + ".proof")
    result = cluster.append("author", model(name), out=out, urls=url)
    check(result.status == 0, result.text)
    good("tally", "verify", "--trust=" + cluster.env["TALLY_TRUST"], out)


def prove(cluster: Cluster, url: str) -> None:
    """The status proof must contain a model that was created just before."""
    name = "m" + secrets.token_hex(4)
    result = cluster.append("author", model(name), urls=url)
    check(result.status == 0, result.text)
    options = ["--subject=model/" + name, "--complete", "--trust=" + cluster.env["TALLY_TRUST"]]
    result = cluster.tally("log", *options, urls=url)
    check(result.status == 0 and "model.created" in result.out, result.text)


def served(cluster: Cluster, step: Callable[[Cluster, str], None], series: str) -> None:
    before = total(cluster, series)

    def counted() -> bool:
        step(cluster, follower(cluster)[1])
        return total(cluster, series) > before

    until(counted, series + " grows")


def main() -> None:
    with Cluster() as cluster:
        served(cluster, append, "tally_server_appends_forwarded_total")
        served(cluster, prove, "tally_server_follower_reads_total")
        name, url = follower(cluster)
        result = cluster.tally("cluster", "transfer", name, "--key=" + cluster.key("admin"), urls=url)
        check(result.status == 0, result.text)


main()
