#!/usr/bin/env python3
"""Goal: replicas that record the same event get one record and leave no denial, and a repetition hides no undone stop.

Method: commands, C programs and callers of a sidecar race on real nodes.
"""

import base64
import json
import os
import subprocess
import sys
import tempfile
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, token
from support import SOURCE, Cluster, check, digest, good, run

POLICY = """
name: once
roles: [admin, approver, auditor, author, deployer, evaluator]
rules:
  - {id: 1100, permit: anybody}
  - id: 1200
    require: accuracy
    events: [stage.transitioned]
    clauses: [{evidence: {kind: quality, metrics: [{name: auc, at_least: 0.8}]}}]
  - id: 1201
    require: no_worse
    events: [stage.transitioned]
    subjects: [model/n]
    clauses: [{evidence: {kind: quality, metrics: [{name: f1, max_drop: 0.01}]}}]
  - id: 1202
    require: stable
    events: [monitoring.reported]
    clauses: [{monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}}]
"""
Options = dict[str, str]


def tally(line: str, who: str = "author") -> Any:
    return good("tally", *line.split(), f"--key=keys/{who}", "--json").json()


def events() -> list[int]:
    records = map(json.loads, good("tally", "log", "--fresh", "--json").out.splitlines())
    return [record["index"] for record in records if "event" in record]


def run_c(name: str, options: Options, folder: str) -> Any:
    where = (os.environ["TALLY_CLUSTER"], os.environ["TALLY_CA"], "keys/author", os.environ["TALLY_TRUST"])
    return run("record_command", *where, name, folder, *map("=".join, options.items()), "once=")


def by_c(name: str, options: Options, folder: str) -> int:
    result = run_c(name, options, folder)
    check(result.out.startswith("record "), result.out)
    return int(result.out.split()[1])


def by_command(name: str, options: Options, folder: str) -> int:
    flags = " ".join(f"--{key}={value}" for key, value in options.items())
    result = tally(f"{name} --once {flags} {folder}")
    check(name == "evaluate" or (result["checked"] and Path(result["receipt"]).exists()), result)
    return int(result["index"])


class Sidecar:
    def __init__(self, cluster: Cluster) -> None:
        self.address = f"{urllib.parse.urlsplit(cluster.urls[0]).hostname}:7800"
        self.secret = token("ci", "full")
        options = f"--listen={self.address} --tokens=tokens --key=keys/author --state=state --documents=store"
        options += " --upload-quota=100"
        self.process = subprocess.Popen(["tally", "gateway", *options.split()], stdout=subprocess.PIPE)
        check(self.process.stdout.readline(), "the gateway did not start")

    def ask(self, path: str, body: Any, status: int = 200) -> Any:
        return Client(self.address, self.secret).ask(path, body, status).json()

    def request(self, options: Options, folder: str) -> dict[str, Any]:
        body: dict[str, Any] = {"options": {**options, "once": True}}
        if folder:
            files = [
                {"path": path.name, "size": path.stat().st_size, "sha256": self.upload(path)}
                for path in Path(folder).iterdir()
            ]
            body["artifact"] = {"files": files}
        return body

    def upload(self, path: Path) -> str:
        return str(self.ask("/v1/documents", path.read_bytes())["hash"])

    def once(self, name: str, options: Options, folder: str) -> int:
        result = self.ask("/v1/commands/" + name.replace(" ", "-"), self.request(options, folder))
        check(f"index {result['index']}\n" in result["receipt"], result)
        return int(result["index"])


def race(ways: list[Any], name: str, options: Options, folder: str = "") -> int:
    before = events()
    with ThreadPoolExecutor(8) as pool:
        indexes = set(pool.map(lambda n: ways[n % len(ways)](name, options, folder), range(8)))
        indexes |= set(pool.map(lambda way: way(name, options, folder), ways))
    check(len(indexes) == 1 and events() == [*before, *indexes], f"{name}: {indexes}, {events()[len(before) :]}")
    return indexes.pop()


def version(name: object) -> Options:
    return {"model": "m", "version": str(name), "base": "b"}


def replicas_share_one_record(sidecar: Sidecar) -> None:
    ways = [by_command, by_c, sidecar.once]
    race(ways, "model create", {"model": "m", "owner": "author", "risk-tier": "low"})
    race(ways, "dataset register", {"dataset": "d"}, "data")
    for number, way in enumerate(ways, 1):
        race([way], "register", version(number), "adapter")
    check(not list(Path().rglob("*.pending")), "an attempt has left its file")
    receipts = sorted(Path().rglob("*.tlog-proof"))
    by_command("register", version(1), "adapter")
    check(sorted(Path().rglob("*.tlog-proof")) == receipts, "a repetition has added a receipt")
    for _ in range(2):
        by_command("register", {**version(1), "out": "named.tlog-proof"}, "adapter")

    test = {"version": "m/1", "category": "quality", "suite": "s", "tests": digest("t"), "report": digest("r")}
    for _ in range(2):  # each retracted failure has used an id
        index = race(ways, "evaluate", {**test, "result": "failed"})
        tally(f"evaluate retract --version=m/1 --event={index} --cause=mistake")


def differences_are_conflicts(sidecar: Sidecar) -> None:
    tally("retract --subject=model/m/version/3 --file=data/rows.csv --with=keys/admin", "approver")
    tally("register m/4 --base=b adapter", "approver")
    before = events()
    for options, folder, says in (
        (version(1), "other", "other files"),
        ({**version(1), "trained-on": "d"}, "adapter", "other inputs"),
        (version(3), "adapter", "retracted"),
        (version(4), "adapter", "another actor"),
    ):
        problem = sidecar.ask("/v1/commands/register", sidecar.request(options, folder), 409)
        said = run_c("register", options, folder).out
        check(says in problem["detail"] and says in said and "E_CONFLICT" in said, (problem, said))
    check(events() == before, "a conflict was recorded")


def another_file_is_kept() -> None:
    line = "register m/1 --base=b --once adapter --out="
    Path("notes").write_text("my notes")
    refused = run("tally", *(line + "notes").split(), "--key=keys/author")
    check(refused.status == 1 and Path("notes").read_text() == "my notes", "--once replaced another file")
    for _ in range(2):
        tally(line + "receipt")


def a_draft_names_the_record(sidecar: Sidecar) -> None:
    key = base64.b64decode(Path("keys/author.pub").read_text().strip().split("+", 2)[2])[1:].hex()
    signer = {"actor": "author", "signers": [{"public_key": key}]}
    request = sidecar.request(version(5), "adapter") | signer
    check("recorded" not in sidecar.ask("/v1/drafts/register", request), "a new version was found")
    index = by_c("register", version(5), "adapter")
    draft = sidecar.ask("/v1/drafts/register", request)
    check(draft["recorded"] == index and draft["salts"] == [], draft)


def an_undone_stop_is_a_conflict(sidecar: Sidecar) -> None:
    stop = {"event_id": "019b7a3e-5c00-7d41-8a55-0c6f2b9e1d37", "options": {"version": "m/1", "cause": "safety"}}
    first, second = (sidecar.ask("/v1/commands/quarantine", stop) for _ in range(2))
    check(first["index"] == second["index"], second)
    tally("release --version=m/1 --with=keys/admin --report=data/rows.csv", "approver")
    problem = sidecar.ask("/v1/commands/quarantine", stop, 409)
    check("may have been undone" in problem["detail"], problem)


def a_cleared_miss_is_a_conflict(sidecar: Sidecar) -> None:
    def measure(number: int, auc: str, status: int = 200) -> Any:
        options = {"version": "m/6", "category": "quality", "suite": "holdout", "tests": digest("t")}
        options |= {"report": digest(f"report {number}"), "result": "measured", "metrics": f"auc={auc}"}
        body = {"event_id": f"019b7a3e-5c00-7d41-8a55-{number:012}", "options": options}
        return sidecar.ask("/v1/commands/evaluate", body, status).get("index")

    def retract(index: int) -> None:
        tally(f"evaluate retract --version=m/6 --event={index} --cause=mistake")

    tally("register m/6 --base=b other", "approver")
    miss = measure(1, "0.5")
    check(measure(1, "0.5") == miss, "a failure that is in force was not repeated")
    retract(miss)
    measure(1, "0.5", 409)
    measure(2, "0.6")
    passed = measure(3, "0.9")
    measure(2, "0.6", 409)
    check(measure(3, "0.9") == passed, "a pass was not repeated")
    retract(passed)
    check(measure(3, "0.9") == passed, "a retracted pass was taken for a stop")


def a_replaced_miss_is_not_skipped(sidecar: Sidecar) -> None:
    """The ledger judges a relative limit only at a promotion, so none of these results is a failure."""
    tally("model create --model=n --owner=author --risk-tier=low")
    tally("register n/1 --base=b third")
    test = {"version": "n/1", "category": "quality", "tests": digest("t"), "result": "measured"}
    for number, way in enumerate((by_command, by_c, sidecar.once)):
        worse, better = ({**test, "suite": f"s{number}", "metrics": f"f1={f1}"} for f1 in ("0.8", "0.9"))
        first, passed, again = (way("evaluate", options, "") for options in (worse, better, worse))
        check(first < passed < again == way("evaluate", worse, ""), f"{way}: the newest miss was skipped")
        check(way("evaluate", better, "") == passed, f"{way}: a repeated pass has replaced a miss")
    line = f"evaluate n/1 --once --key=keys/author --category=quality --tests={digest('t')} --suite=t --metrics=f1="

    def is_refused(f1: str) -> bool:
        result = run("tally", *(line + f1).split())
        return result.status == 1 and "omit --once" in result.err

    indexes = [good("tally", *(line + f1).split(), "--json").json()["index"] for f1 in ("0.8", "0.9", "0.7")]
    check(is_refused("0.8"), "a result that can be a miss, or can replace one, was not refused")
    tally(f"evaluate retract n/1 --event={indexes[2]} --cause=mistake")
    check(is_refused("0.7"), "a retracted result that can be a miss was not refused")

    body = {"event_id": "019b7a3e-5c00-7d41-8a55-000000000100", "options": {**test, "suite": "u", "metrics": "f1=0.8"}}
    sidecar.ask("/v1/commands/evaluate", body)
    by_command("evaluate", {**test, "suite": "u", "metrics": "f1=0.9"}, "")
    sidecar.ask("/v1/commands/evaluate", body, 409)


def an_ended_breach_is_a_conflict(sidecar: Sidecar) -> None:
    def report(number: int, endpoint: str, psi: str, status: int = 200, root: str = "a", name: str = "psi") -> Any:
        options = {"endpoint": endpoint, "kind": "drift", "root": digest(root), "report": digest(f"r{number}")}
        options |= {"from": f"2020-01-{number:02}", "to": f"2020-02-{number:02}", "metrics": f"{name}={psi}"}
        body = {"event_id": f"019b7a3e-5c00-7d41-8a56-{number:012}", "options": options}
        return sidecar.ask("/v1/commands/monitor", body, status).get("index")

    tally("environment register --environment=live --kind=production", "admin")
    for endpoint in ("east", "west"):
        tally(f"endpoint register --endpoint={endpoint} --environment=live --kind=online", "admin")
    breach = report(1, "east", "0.5")
    report(2, "west", "0.1", root="b")
    check(report(1, "east", "0.5") == breach, "a breach that is open was not repeated")
    healthy = report(3, "east", "0.1")
    report(1, "east", "0.5", 409)
    report(4, "east", "0.6")
    check(report(3, "east", "0.1") == healthy, "a good report was taken for a stop")
    report(5, "west", "0.1")
    report(4, "east", "0.6", 409)
    for name in "PSI", "psi_score":  # a healthy report must not become a breach by its spelling
        report(6, "west", "0.1", 400, name=name)
    report(6, "west", "0.5", name="PSI")


def a_misspelled_metric_is_judged(sidecar: Sidecar) -> None:
    test = {"version": "n/1", "category": "quality", "suite": "spelled", "tests": digest("t")}

    def miss(status: int = 200, **options: str) -> Any:
        body = {"event_id": "019b7a3e-5c00-7d41-8a57-000000000001", "options": test | options}
        answer = sidecar.ask("/v1/dry-runs/commands/evaluate", body, status)
        return answer.get("expected", {}).get("miss")

    def table(rows: str) -> str:
        return str(sidecar.ask("/v1/documents", f"metric,value\n{rows}".encode())["hash"])

    check(miss(metrics="AUC=0.5") == "failure", "a typed value was not judged")
    check(miss(metrics="AUC=0.5", result="passed") == "failure", "a value beside a typed pass was not judged")
    check(miss(report=table("AUC,0.5\n")) == "failure", "a value of a file was not judged")
    miss(report=table("AUC,0.5\nloss,nan\n"))
    miss(400, report=table("AUC,0.9\nloss,nan\n"))
    check(miss(metrics="AUC=0.9") != "failure", "a good value is a failure")
    miss(400, metrics="auc_score=0.9")
    miss(400, report=table("auc_score,0.9\n"))
    check(miss(metrics="AUC=0.5,f1_score=0.9") == "failure", "a similar name held up a failure")
    miss(metrics="auc_score=0.5", result="failed")


def main(cluster: Cluster) -> None:
    os.chdir(cluster.dir)
    os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("store"))
    for folder in ("store", "data"):
        Path(folder).mkdir()
    Path("data/rows.csv").write_text("a,b\n1,2\n")
    for folder in ("adapter", "other", "third"):
        good(Path(SOURCE, "cluster/sample-adapter"), folder)
        Path(folder, "README.md").write_text(f"The model card of {folder}.\n")
    weights = Path("third/adapter_model.safetensors")
    weights.write_bytes(weights.read_bytes()[:-4] + b"othr")
    tally(f"base register --base=b {digest('base')}")
    sidecar = Sidecar(cluster)
    try:
        replicas_share_one_record(sidecar)
        another_file_is_kept()
        differences_are_conflicts(sidecar)
        a_draft_names_the_record(sidecar)
        an_undone_stop_is_a_conflict(sidecar)
        a_cleared_miss_is_a_conflict(sidecar)
        a_replaced_miss_is_not_skipped(sidecar)
        an_ended_breach_is_a_conflict(sidecar)
        a_misspelled_metric_is_judged(sidecar)
    finally:
        sidecar.process.kill()
        sidecar.process.communicate()


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(options=["--policy=" + policy.name]) as running:
            main(running)
