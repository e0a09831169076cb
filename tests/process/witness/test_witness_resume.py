#!/usr/bin/env python3
"""Goal: a killed witness resumes from its saved state, and replaces a damaged one by itself."""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.static_log import published
from runner.tile_server import tile_server
from runner.witness import witness_init, witness_run
from support import Cluster, check, model

RATE = 40  # events per second


def audit_more(cluster, log, name):
    """Run a witness for two new records, kill it, and return where it began and what it said."""

    def add(suffix):
        result = cluster.append("author", model(name + suffix), out=cluster.path(name + suffix))
        check(result.status == 0, result.text)
        return published(cluster)

    size = add("a")
    with witness_run(cluster.path("witness"), f"--from-log={log.url}") as witness:
        witness.audited(size)
        witness.audited(add("b"))  # the first round has then been saved
        check(not witness.alerts("fault"), witness.said())
        return int(re.findall(r"auditing from record (\d+)", witness.said())[0]), witness.said()


def main():
    with (
        Cluster(nodes=1) as cluster,
        tile_server(cluster.path("tiles"), env=os.environ | cluster.env) as log,
    ):
        options = ("--duration=1", "--clients=4", f"--rate={RATE}", "--json")
        load = cluster.tally("bench", "--key=" + cluster.key("author"), *options)
        check(load.status in {0, 10}, load.text)  # 10: nothing was committed in that second
        check(load.json()["events"] <= RATE, load.text)
        witness_init(cluster.path("witness"), cluster.env["TALLY_TRUST"])
        size = published(cluster)
        first, said = audit_more(cluster, log, "one")
        check(first == 0, said)
        first, said = audit_more(cluster, log, "two")
        check(first > size and "genesis" not in said, said)

        for file in Path(cluster.path("witness", "replay")).iterdir():
            file.write_bytes(b"damaged" * 1000)
        first, said = audit_more(cluster, log, "three")
        check(first == 0 and "is damaged; replaying the log from genesis" in said, said)


main()
