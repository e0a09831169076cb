#!/usr/bin/env python3
"""Goal: the auditor's witness needs no action when the members or the log key change, and reports each change.

Method: a tile server submits to a witness that the trust file requires. The only node is replaced by another, with a
new log key, so no key in the witness's trust file remains. The witness runs throughout, and is then restarted.
"""

import contextlib
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.tile_server import free_address, tile_server
from runner.witness import witness_init, witness_run
from support import Cluster, check, good, model, run, until

POLICY = """name: own
roles: [admin]
rules:
  - {id: 2110, permit: admins_administer, events: [policy.published], clauses: [{actor_role: [admin]}]}
"""


def admin(cluster, *words, key="admin"):
    done = cluster.tally(*words, "--key=" + cluster.key(key), "--ack=committed")
    check(done.status == 0, f"{words}: {done.text}")


@contextlib.contextmanager
def second_node(cluster):
    """Run n2 as a learner."""
    first = cluster.urls[0].split("//")[1].split(":")[0]
    host = first[:-1] + "2"
    key, config = cluster.path("n2.key"), Path(cluster.path("n2.yaml"))
    good("tallyd", "keygen", "--name=n2", "--out=" + key)
    urls = [f"--peer-url=tls+tcp://{host}:7400", f"--client-url=tls+tcp://{host}:7500"]
    admin(cluster, "cluster", "add", f"--node={key}.pub", "--site=site-2", *urls)
    config.write_text(
        Path(cluster.path("n1.yaml")).read_text().replace(first + ":", host + ":").replace("n1.d", "n2.d")
    )
    good("tallyd", "init", "--genesis=" + cluster.path("ledger.genesis"), "--key=" + key, "--member=2",
         "--data=" + cluster.path("n2.data"))  # fmt: skip
    cluster.env["TALLY_CLUSTER"] += f",tls+tcp://{host}:7500"
    with (
        Path(cluster.path("n2.log")).open("wb") as log,
        subprocess.Popen(["tallyd", "run", f"--config={config}"], stdout=log, stderr=log) as node,
    ):
        try:
            yield
        finally:
            node.kill()


def witnessed(cluster, tiles, witness, name):
    """Record an event, and return the first note that covers it and has the witness's cosignature."""
    check(cluster.append("author", model(name)).status == 0, "cannot append")

    def index():
        return [
            a["data"]["index"] for a in witness.alerts("watched") if a["data"]["record"]["subject"] == "model/" + name
        ]

    tiles.wait(until(index, f"the witness reports {name}")[0] + 1)
    note = tiles.get("checkpoint").body.decode()
    check(" audit.test/witness " in note, note)
    return note


def update_with_witness_quorum(cluster, trust, url):
    """A file whose quorum is the witness can be updated, although none of its other keys is still in use."""
    export, own = cluster.path("export"), Path(cluster.path("own.trust"))
    good("tally", "export", "--cluster=" + url, "--trust=" + trust, export)
    lines = [line for line in Path(trust).read_text().splitlines() if not line.startswith(("group ", "quorum "))]
    [name] = [line.split()[1] for line in lines if " audit.test/witness+" in line]
    own.write_text("\n".join([*lines, "quorum none\n"]).replace("# tally config", "# config"))  # follows no link
    done = run("tally", "trust", "update", "--from-log=" + export, f"--trust={own}")
    check(done.status == 14, f"a witness outside the quorum replaces the log key: {done.text}")
    for kept in (lines, [line for line in lines if not line.startswith("witness n1 ")]):
        own.write_text("\n".join([*kept, f"quorum {name}\n"]))
        good("tally", "trust", "update", "--from-log=" + export, f"--trust={own}")
        good("tally", "audit", "--from-log=" + export, f"--trust={own}")


def main():
    with Cluster(nodes=1) as cluster, second_node(cluster):
        folder, trust, address, log = (
            cluster.path("witness"),
            cluster.path("open.trust"),
            free_address(),
            free_address(),
        )
        line = witness_init(folder, cluster.env["TALLY_TRUST"])
        good("tally", "trust", "witness", "--trust=" + cluster.env["TALLY_TRUST"], "--add=" + line,
             "--url=http://" + address, "--out=" + trust)  # fmt: skip
        nodes = ["--cluster=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"], "--trust=" + trust]
        options = ["--from-log=http://" + log, "--watch=model/", "--alerts-from=1"]
        with contextlib.ExitStack() as stack:
            witness = stack.enter_context(witness_run(folder, *options, address=address))
            tiles = stack.enter_context(tile_server(cluster.path("tiles"), *nodes, address=log))
            check("/n1 " in witnessed(cluster, tiles, witness, "first"), "n1 did not sign")
            admin(cluster, "cluster", "promote", "n2")
            admin(cluster, "cluster", "remove", "n1", "--new-log-key")
            cluster.env["TALLY_CLUSTER"] = cluster.env["TALLY_CLUSTER"].split(",")[1]
            check("/n1 " not in witnessed(cluster, tiles, witness, "second"), "n1 still signs")
            configs = [alert["data"] for alert in witness.alerts("config")]
            check(configs[-1]["members"] == [{"name": "n2", "voter": True}], f"{configs}")
            check(configs[-1]["log_key"] not in (configs[0]["log_key"], "0" * 64), f"the log key is old: {configs}")
            witness.process.kill()
            witness.process.wait()

            witness = stack.enter_context(witness_run(folder, *options, address=address))
            witnessed(cluster, tiles, witness, "third")
            good("tally", "audit", "--from-log=" + witness.copy.url, "--trust=" + trust)
            update_with_witness_quorum(cluster, trust, witness.copy.url)
            admin(cluster, "root", "rotate", "--ledger=demo", "--keys=" + cluster.key("auditor.pub"), "--threshold=1",
                  "--with=" + cluster.key("auditor"), key="root")  # fmt: skip
            witness.alert("root_keys")
            Path(cluster.path("own.yaml")).write_text(POLICY)
            admin(cluster, "policy", "publish", "--policy=own", "--file=" + cluster.path("own.yaml"))
            witness.alert("policy")


main()
