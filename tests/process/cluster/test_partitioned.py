#!/usr/bin/env python3
"""Goal: no command presents the old log of a partitioned node as the present, and misplaced settings name their remedy.

Method: n1 is restarted with wrong addresses for its peers, and the other two record an event. Each command then asks
n1 alone, and must fail or say that its answer is unconfirmed. With all three addresses, it must show the event.
"""

import http.client
import os
import pathlib
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import Cluster, Result, check, model, run, until

TIMEOUT, IO, NOT_FOUND = 10, 11, 7  # include/tally/err.h
REPORTS = ("live", "overdue", "changes", "denied", "access", "compromised", "compute", "breakglass", "exports", "times")
UNCONFIRMED = [
    *(f"report {kind}" for kind in REPORTS),
    "report live --state={folder}/state",
    "audit",
    "export {folder}/export",
    "documents check --documents={folder}",
    "get --subject=model/before",
]
REFUSED = ["status", "pending", "log --fresh", "get --fresh --subject=model/before", "delegation list", "recipe list"]


def ask(cluster: Cluster, command: str, urls: str, timeout: int) -> Result:
    words = command.format(folder=cluster.dir).split()
    settings = [f"TALLY_CLUSTER={urls}", *(f"{name}={cluster.env[name]}" for name in ("TALLY_CA", "TALLY_TRUST"))]
    return run("env", *settings, "tally", *words, f"--timeout={timeout}")


def partition(cluster: Cluster) -> None:
    net = cluster.env["TALLY_NET"].removesuffix(".0/24")
    path = pathlib.Path(cluster.path("n1.yaml"))
    cluster.local("kill", "--node=n1")
    text = re.sub(r":7400\b", ":7401", path.read_text(encoding="utf-8"))
    peers = [f"{{name: n{n}, peer: 'tls+tcp://{net}.{n}:7401', client: '{cluster.urls[0]}'}}" for n in (2, 3, 9)]
    text = re.sub(r"(?m)^peers:.*\n(  .*\n)*", "", text) + f"peers: [{', '.join(peers)}]\n"
    limits = [f"{{name: {name}, events_per_second: 9}}" for name in ("author", "auhtor")]
    path.write_text(text + f"rate_limits: {{principals: [{', '.join(limits)}]}}\n", encoding="utf-8")
    cluster.local("restart", "--node=n1")
    until(lambda: ask(cluster, "get --index=0", cluster.urls[0], 5).status == 0, "n1 answers")
    log = pathlib.Path(cluster.path("n1.log"))
    until(lambda: "name=n9" in log.read_text(encoding="utf-8"), "n1 reports the unknown member")
    names = re.findall(r"unknown_name setting=\w+ name=(\w+)", log.read_text(encoding="utf-8"))
    check(names == ["auhtor", "n9"], names)


def alone(cluster: Cluster, command: str) -> None:
    def answer(options: str) -> Result:
        return until(lambda: (done := ask(cluster, command + options, cluster.urls[0], 2)).out and done, command)

    if command in REFUSED:
        done = ask(cluster, command, cluster.urls[0], 1)
        check(done.status == TIMEOUT and not done.out, f"{command}: exit {done.status}\n{done.text}")
        return
    done = answer(" --json")
    status = NOT_FOUND if command.startswith("documents") else 0  # read_only_folder() leaves one unstored
    check(done.status == status and "unconfirmed" in done.err and done.json()["unconfirmed"], f"{command}: {done.text}")
    check(not done.json().get("covers", {}).get("complete"), f"{command} claims to be complete")


def served(cluster: Cluster) -> None:
    """The API has no unconfirmed answers. The console borrows its clients."""
    host = cluster.env["TALLY_NET"].removesuffix(".0/24") + ".9"
    words = [f"--listen={host}:7800", f"--cluster={cluster.urls[0]}", f"--trust={cluster.env['TALLY_TRUST']}"]

    def status(path: str) -> int | None:
        connection = http.client.HTTPConnection(host, 7800, timeout=60)
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        except ConnectionRefusedError:
            return None
        finally:
            connection.close()

    with subprocess.Popen(["tally", "gateway", "--anonymous=full", "--timeout=1", *words]) as server:
        try:
            for path in ("/v1/status", "/v1/pending", "/v1/records", "/v1/ledger"):
                found = until(lambda path=path: status(path), path)
                check(found in {503, 504}, f"{path}: status {found}")
        finally:
            server.terminate()


def read_only_folder(cluster: Cluster) -> None:
    """Nothing is recorded if its receipt cannot be saved, and each message names a remedy."""
    folder = pathlib.Path(cluster.path("read-only"))
    folder.mkdir(0o555)
    prefix = ["setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"] if os.geteuid() == 0 else []
    prefix += ["env", "-u", "XDG_DATA_HOME", "-u", "TALLY_DOCUMENTS", f"HOME={folder}"]
    prefix += [f"{name}={cluster.env[name]}" for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST")]
    create = f"model create --key={cluster.key('author')} --model=never --owner=author --risk-tier=low"
    for command, remedy in (
        (create, "--ack=committed"),
        ("export copy", "writable"),
        ("audit --state=state", "writable"),
        ("prove --index=1 --out=proof", "writable"),
        ("keygen --name=new --out=new", "writable"),
    ):
        done = run(*prefix, "tally", *command.split(), cwd=folder)
        check(done.status == IO and remedy in done.err, f"{command}: exit {done.status}\n{done.text}")
    check(cluster.tally("get", "--subject=model/never").status == NOT_FOUND, "an event was recorded")
    create += " --ack=committed --commit=" + cluster.env["TALLY_TRUST"]
    done = run(*prefix, "tally", *create.split(), cwd=folder)
    check("set TALLY_DOCUMENTS" in done.err, "a document was not stored, without a remedy: " + done.text)


def main() -> None:
    with Cluster() as cluster:
        check(cluster.append("author", model("before")).status == 0, "the first event")
        cluster.wait()
        read_only_folder(cluster)
        partition(cluster)
        check(cluster.append("author", model("after"), urls=",".join(cluster.urls[1:])).status == 0, "the second event")
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda command: alone(cluster, command), UNCONFIRMED + REFUSED))
        served(cluster)
        for command in ("log", "get --index=9999", "prove --index=9999 --out={folder}/absent", "report changes --csv"):
            check("unconfirmed" in ask(cluster, command, cluster.urls[0], 6).err, command)
        for command in ("log", "get --subject=model/after", "report changes"):
            done = until(
                lambda words=command: "unconfirmed" not in (done := ask(cluster, words, ",".join(cluster.urls), 60)).err
                and done,
                "a quorum confirms " + command,
            )
            check("model/after" in done.out, f"{command}: {done.text}")


main()
