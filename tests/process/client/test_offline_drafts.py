#!/usr/bin/env python3
"""Goal: the C library queues a registration, a result and a quarantine during an outage, and loses none of them silently.

Method: one process for each draft posts it without callbacks while the node is unreachable. `tally outbox` sends them later.
"""

import json
import os
import socket
import subprocess
import sys
import tempfile
import urllib.parse
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, Result, check, digest, good, run

POLICY = """
name: open
roles: [admin, approver, auditor, author, deployer, evaluator]
rules:
  - {id: 1100, permit: anybody}
"""
INVALID, TIMEOUT, DENIED = 1, 10, 16


def tally(line: str) -> Result:
    return good("tally", *line.split(), "--key=keys/author")


def adapter(name: str) -> str:
    good(Path(SOURCE, "cluster/sample-adapter"), name)
    weights = Path(name, "adapter_model.safetensors")
    weights.write_bytes(weights.read_bytes()[:-4] + name.encode().ljust(4)[:4])
    return name


def post(outbox: str, command: str, folder: str, options: str, *, down: bool = True) -> Result:
    node = urllib.parse.urlsplit(os.environ["TALLY_CLUSTER"])
    with socket.socket() as closed:
        closed.bind((node.hostname, 0))
        outage = ["OUTAGE=1", f"TALLY_CLUSTER={node.scheme}://{node.hostname}:{closed.getsockname()[1]}"] if down else []
        return run("env", *outage, "offline_draft", "keys/author", outbox, command, folder, *options.split())


def queue(outbox: str, command: str, folder: str, options: str, *, down: bool = True) -> dict:
    posted = post(outbox, command, folder, options, down=down)
    check(posted.status == 0, posted.text)
    return posted.json()


def send(outbox: str) -> Result:
    return run("tally", "outbox", "--send", outbox)


def listed(outbox: str) -> dict:
    return good("tally", "outbox", outbox, "--json").json()


def is_quarantined(version: str) -> bool:
    records = good("tally", "log", "--fresh", "--json", f"--subject=model/m/version/{version}").out.splitlines()
    return any("version_quarantined" in record and "VERDICT_ALLOW" in record for record in records)


def events_wait_for_the_ledger() -> None:
    first = queue("a", "register", adapter("v1"), "model=m version=1 base=b", down=False)
    check("drafted_offline" not in first, "a draft is offline although the ledger answers")
    Path("report.txt").write_text("the result")
    Path("blocked").write_text("")
    queue("a", "register", adapter("v2"), "model=m version=2 base=b")
    result = queue("a", "evaluate", "", f"version=m/2 category=quality suite=s tests={digest('t')} result=failed "
                                        "report=report.txt documents=blocked/store")
    queue("a", "quarantine", "", "version=m/2 cause=safety")
    Path("result.json").write_text(json.dumps(result))
    appended = run("tally", "append", "result.json", "--ack=committed", "--key=keys/author")
    check(appended.status != 0 and "drafted_offline" in appended.err, appended.text)

    sent = send("a")
    check(sent.status == TIMEOUT and "documents still wait" in sent.err and is_quarantined("2"), sent.text)
    check(str(result["claimed_time_ms"]) in good("tally", "log", "--json", "--subject=model/m/version/2").out, "the result has a new time")
    Path("blocked").unlink()
    sent = send("a")
    check(sent.status == 0 and listed("a")["documents"] == 0 and not listed("a")["denied"], sent.text)
    check([path.read_text() for path in Path("blocked").rglob(digest("the result"))] == ["the result"], "the report was not uploaded")


def a_link_holds_a_registration_back_with_its_stop(base: str) -> None:
    missing = post("b", "register", adapter("v4"), "model=m version=4 base=b")
    check(missing.out.startswith("temporary") and "registration hash of base/b" in missing.out, missing.text)
    tally("register m/3 --base=b --converts=m/1 v4")
    queue("b", "register", "v4", f"model=m version=4 base=b base/b={base}")
    queue("b", "quarantine", "", "version=m/4 cause=safety")
    queue("b", "register", adapter("v5"), "model=m version=5 base=b")
    sent = send("b")
    check(sent.status == INVALID and "link to model/m/version/3" in sent.err and "nothing was stopped" in sent.err, sent.text)
    versions = good("tally", "list", "m").out
    check("m/5 " in versions and "m/4 " not in versions, versions)
    check(sorted(report["is_stop"] for report in listed("b")["denied"]) == [False, True], "the reports are not kept")
    check(send("b.refused").status == INVALID and listed("b.refused")["events"] == 2, "a second attempt skipped the search")

    tally("register m/4 --base=b v4")
    check(send("b.refused").status == DENIED and is_quarantined("4"), "the stop was lost")
    [report] = listed("b")["denied"]
    check(report["type"] == "version.registered" and "subject_exists" in report["why"], str(report))
    check("not acknowledged" in post("b", "quarantine", "", "version=m/4 cause=safety", down=False).err, "a new process is not warned")
    good("tally", "outbox", "b", f"--acknowledge={report['event_hash']}")
    check(report not in listed("b")["denied"], "the report stays")


def a_stop_does_not_wait_for_a_search_that_fails(base: str) -> None:
    draft = queue("c", "register", adapter("v6"), f"model=m version=6 base=b base/b={base}")
    draft["drafted_offline"]["files"][0]["sha256"] = "damaged"
    stop = tally("quarantine m/5 --cause=safety --draft").json()
    words = ["recorder", os.environ["TALLY_CLUSTER"], os.environ["TALLY_CA"], "keys/author", os.environ["TALLY_TRUST"], "d", "1", "-", "e", "post"]
    told = subprocess.run(words, input=f"{json.dumps(draft)}\n{json.dumps(stop)}\n", capture_output=True, text=True, timeout=60, check=True).stdout
    check("a stop waited behind it" in told and is_quarantined("5") and listed("d.refused")["events"] == 1, told)


def an_unreachable_document_server_is_temporary() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        failed = post("e", "evaluate", "", f"version=m/1 category=quality suite=s tests={digest('t')} result=passed report=report.txt "
                                           f"documents=http://127.0.0.1:{closed.getsockname()[1]}", down=False)
    check(failed.out.startswith("temporary") and "cannot reach" in failed.out, failed.text)


def main(cluster: Cluster) -> None:
    os.chdir(cluster.dir)
    os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("store"))
    good("tally", "environment", "register", "--environment=production", "--kind=production", "--key=keys/admin")
    base = tally(f"base register --base=b {digest('base')} --json").json()["event_hash"]
    tally("model create --model=m --owner=author --risk-tier=low")
    events_wait_for_the_ledger()
    a_link_holds_a_registration_back_with_its_stop(base)
    a_stop_does_not_wait_for_a_search_that_fails(base)
    an_unreachable_document_server_is_temporary()


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(nodes=1, options=["--policy=" + policy.name]) as running:
            main(running)
