#!/usr/bin/env python3
"""Goal: a repeated job asks nobody again and undoes no rollback, and a job can wait for the decision on its request.

Method: commands, C programs and callers of a sidecar repeat each step, four at a time, on a real node.
"""

import json
import os
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, token
from support import SOURCE, Cluster, check, digest, good, run, until

POLICY = """
name: repeats
roles: [admin, approver, auditor, author, deployer, evaluator]
rules:
  - {id: 1100, permit: anybody}
  - id: 1101
    require: another_approves
    events: [stage.transitioned]
    clauses: [{approvals: {role: [approver], count: 2, exclude: [author]}}]
"""
PEOPLE = "admin:admin author:author+approver+deployer bob:approver carol:approver"
Options = dict[str, str]
Way = Callable[[str, Options], int]


def tally(line: str, who: str = "author", status: int = 0) -> Any:
    result = run("tally", *line.split(), f"--key=keys/{who}")
    check(result.status == status, f"{line}: status {result.status}\n{result.out}{result.err}")
    return result


def events() -> list[int]:
    """Return the records of all events, including the denied ones."""
    records = map(json.loads, good("tally", "log", "--fresh", "--json").out.splitlines())
    return [record["index"] for record in records if "event" in record]


def records_nothing(line: str, status: int = 0) -> Any:
    before = events()
    result = tally(line, status=status)
    check(events() == before, f"{line} has made a record")
    return result


def by_command(name: str, options: Options) -> int:
    flags = " ".join(f"--{key}={value}" for key, value in options.items())
    once = "" if name == "deploy rollback" else "--once"
    return int(tally(f"{name} {once} {flags} --json").json()["index"])


def run_c(name: str, options: Options) -> Any:
    where = (os.environ["TALLY_CLUSTER"], os.environ["TALLY_CA"], "keys/author", os.environ["TALLY_TRUST"])
    return run("record_command", *where, name, "", *map("=".join, options.items()), "once=")


def by_c(name: str, options: Options) -> int:
    result = run_c(name, options)
    check(result.out.startswith("record "), result.out + result.err)
    return int(result.out.split()[1])


class Sidecar:
    def __init__(self, cluster: Cluster) -> None:
        self.address = f"{urllib.parse.urlsplit(cluster.urls[0]).hostname}:7800"
        self.secret = token("ci", "full")
        options = f"--listen={self.address} --tokens=tokens --key=keys/author --state=state --documents=store"
        self.process = subprocess.Popen(["tally", "gateway", *options.split()], stdout=subprocess.PIPE)
        check(self.process.stdout and self.process.stdout.readline(), "the gateway did not start")

    def ask(self, path: str, body: Any = None, status: int = 200) -> Any:
        return Client(self.address, self.secret).ask(path, body, status).json()

    def once(self, name: str, options: Options) -> int:
        return int(self.ask("/v1/commands/" + name.replace(" ", "-"), {"options": {**options, "once": True}})["index"])


def race(ways: list[Way], name: str, options: Options) -> int:
    """Run a step four times at once, and then again in each way. Return its only record."""
    before = events()
    with ThreadPoolExecutor(4) as pool:
        indexes = set(pool.map(lambda n: ways[n % len(ways)](name, options), range(4)))
        indexes |= set(pool.map(lambda way: way(name, options), ways))
    check(len(indexes) == 1 and events() == [*before, *indexes], f"{name}: {indexes}, {events()[len(before) :]}")
    return indexes.pop()


def register(number: int) -> Options:
    good(Path(SOURCE, "cluster/sample-adapter"), f"v{number}")
    weights = Path(f"v{number}/adapter_model.safetensors")
    weights.write_bytes(weights.read_bytes()[:-4] + b"%04d" % number)
    tally(f"register m/{number} --base=b v{number}")
    return {"version": f"m/{number}", "environment": "production"}


def request(number: int, more: str = "") -> str:
    return f"request m/{number} --environment=production --once {more}"


def vote(number: int) -> None:
    for who in ("bob", "carol"):
        tally(f"approve m/{number} --environment=production", who)


def an_approved_request_is_not_renewed(sidecar: Sidecar) -> None:
    ways: list[Way] = [by_command, by_c, sidecar.once]
    for number, way in enumerate(ways, 1):
        options = register(number)
        index = race([way], "request", options)
        tally(f"evaluate m/{number} --category=quality --suite=s --tests={digest('t')} --result=passed")
        check(way("request", options) == index, "a further result has reopened the request")
        vote(number)
        check(sidecar.ask(f"/v1/decisions/{index}")["state"] == "ready", "the votes were not counted")
        race([way], "promote", options)
        check({other("request", options) for other in ways} == {index}, "an approved version is before the approvers")
    check(records_nothing(request(1, "--wait=1h --json")).json()["decision"]["state"] == "approved", "not approved")
    sidecar.ask("/v1/decisions/1", status=404)


def a_refusal_stands(sidecar: Sidecar) -> None:
    options = register(4)
    tally(request(4))
    tally("reject m/4 --cause=safety", "bob")
    check("principal/bob rejected" in records_nothing(request(4), 20).err, "the rejection is not named")
    said = records_nothing(request(4, "--wait=1h --json"), 20).json()
    check(said["decision"]["state"] == "rejected", said)
    check("rejected" in (result := run_c("request", options)).out + result.err, result.out)
    sidecar.ask("/v1/commands/request", {"options": {**options, "once": True}}, 409)
    register(11)
    Path("list.csv").write_text("version\nm/4\nm/11\n")
    before = len(events())
    run("tally", "request", "--list=list.csv", "--environment=production", "--once", "--key=keys/author")
    check(len(events()) == before + 1, "a list has reopened the request, or has left out its other row")
    records_nothing(request(11))

    tally("request m/4 --environment=production")  # without the option, it asks again
    tally("approve m/4", "bob")
    tally("withdraw m/4", "bob")  # only a vote
    records_nothing(request(4))
    tally("withdraw m/4")
    records_nothing(request(4), 17)
    said = tally("request m/4 --environment=staging --once --json").json()
    check("recorded" not in said, "the environment is ignored")

    tally("request m/4 --environment=production")
    vote(4)
    tally("promote m/4 --environment=production")
    tally("withdraw m/4 --approval --environment=production", "bob")
    records_nothing(request(4), 17)


def an_expired_request_is_made_again() -> None:
    register(5)
    first = tally(request(5, "--expires=2s --json")).json()["index"]
    until(lambda: tally(request(5, "--json")).json()["index"] > first, "a new request")


class Waiter:
    """A command that waits for its request."""

    def __init__(self, number: int) -> None:
        register(number)
        line = request(number, "--wait=10m --json --timeout=2 --key=keys/author").split()
        self.process = subprocess.Popen(["tally", *line], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.says("0 of 2")

    def says(self, text: str) -> None:
        check(any(text in line for line in self.process.stderr or ()), f"the command ended before it said '{text}'")

    def ends(self, status: int, state: str) -> None:
        out, err = self.process.communicate(timeout=60)
        check(self.process.returncode == status and json.loads(out)["decision"]["state"] == state, out + err)


def a_job_waits(cluster: Cluster) -> None:
    waiter = Waiter(6)
    run("tally", "approve", "m/6", "--key=keys/author", "--record-denial")  # it does not count
    tally("approve m/6", "bob")
    waiter.says("1 of 2")
    cluster.local("kill", "--node=n1")
    waiter.says("waiting: ")
    cluster.local("restart", "--node=n1")
    tally("approve m/6", "carol")
    waiter.ends(0, "ready")

    for number, line, status, state in (
        (7, "reject m/7 --cause=safety", 20, "rejected"),
        (8, "withdraw m/8", 17, "withdrawn"),
        (9, "quarantine m/9 --cause=safety", 22, "stopped"),
        (10, "revoke m/10 --cause=safety --with=keys/carol", 21, "stopped"),
    ):
        waiter = Waiter(number)
        tally(line, "bob")
        waiter.ends(status, state)
    records_nothing(request(9))
    records_nothing(request(10), 21)
    said = records_nothing(request(5, "--wait=1s --json"), 10).json()
    check(said["decision"]["state"] == "open", said)


def deploy(endpoint: str, *numbers: int) -> None:
    if run("tally", "get", f"--subject=endpoint/{endpoint}").status != 0:
        tally(f"endpoint register {endpoint} --environment=production --kind=online", "admin")
    for number in numbers:
        tally(f"deploy start {endpoint} --version=m/{number} --deployment=d{len(events())}")
        tally(f"deploy activate {endpoint} --root=v{number}")


def check_live(endpoint: str, number: int) -> None:
    said = run("tally", "status").out
    lines = [line for line in said.splitlines() if line.split()[:2] == ["yes", endpoint]]
    check(len(lines) == 1 and f" m/{number} " in lines[0], said)


def a_rollback_is_not_undone() -> None:
    """After a rollback for safety or fairness, the ledger itself would refuse the version."""
    deploy("two", 1, 2)
    tally("deploy rollback two --cause=health")
    check("--from=m/1" in records_nothing("deploy rollback two --cause=health", 1).err, "no remedy")
    for line in ("--cause=quality", "--cause=health --from=m/1"):
        said = records_nothing(f"deploy rollback two {line}", 7).err
        check("--to=" in said and "deploy retire" in said, said)
    records_nothing("deploy rollback two --cause=health --to=m/1")
    check_live("two", 1)
    tally("deploy rollback two --cause=quality --to=m/2")
    check_live("two", 2)
    records_nothing("deploy rollback two --cause=health --from=m/3", 7)

    deploy("three", 1, 2, 3)
    tally("deploy rollback three --cause=health")
    records_nothing("deploy rollback three --cause=health", 1)
    records_nothing("deploy rollback three --cause=health --from=m/3 --to=m/1", 7)
    check_live("three", 2)
    tally("deploy rollback three --cause=health --from=m/2")
    records_nothing("deploy rollback three --cause=health --from=m/3")
    check_live("three", 1)

    deploy("three", 3, 2)  # a repeated job has deployed the faulty version again
    tally("deploy rollback three --cause=quality")
    check_live("three", 1)

    deploy("often", 1, 2)
    said = tally("deploy rollback often --cause=health").err
    check("were searched" not in said, said)
    for _ in range(16):  # these rollbacks to m/2 hide the one from it
        deploy("often", 3)
        tally("deploy rollback often --cause=quality --to=m/2")
    deploy("often", 3)
    said = tally("deploy rollback often --cause=health").err
    check("may have been rolled back at endpoint/often" in said, said)


def concurrent_rollbacks_share_a_record(sidecar: Sidecar) -> None:
    deploy("race", 1, 2)
    for way in (by_command, by_c, sidecar.once):
        deploy("race", 3)  # an earlier rollback must not pass for the one that is needed now
        race([way], "deploy rollback", {"endpoint": "race", "from": "m/3", "cause": "health"})
        check_live("race", 2)
    deploy("race", 3)
    line = ("tally", "deploy", "rollback", "race", "--cause=health", "--key=keys/author")
    with ThreadPoolExecutor(4) as pool:
        check(0 in set(pool.map(lambda _: run(*line).status, range(4))), "no rollback was recorded")
    check_live("race", 2)


def main(cluster: Cluster) -> None:
    os.chdir(cluster.dir)
    os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("store"))
    Path("store").mkdir()
    for name in ("production", "staging"):
        tally(f"environment register {name} --kind={name}", "admin")
    tally(f"base register b {digest('base')}")
    tally("model create m --owner=author --risk-tier=low")
    sidecar = Sidecar(cluster)
    try:
        an_approved_request_is_not_renewed(sidecar)
        a_refusal_stands(sidecar)
        a_rollback_is_not_undone()
        concurrent_rollbacks_share_a_record(sidecar)
    finally:
        sidecar.process.kill()
        sidecar.process.communicate()
    an_expired_request_is_made_again()
    a_job_waits(cluster)


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(nodes=1, options=["--policy=" + policy.name, "--people=" + PEOPLE]) as running:
            main(running)
