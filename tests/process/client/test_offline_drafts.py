#!/usr/bin/env python3
"""Goal: the C library queues a registration, a result and a quarantine during an outage, and loses none of them
silently.

Method: one process for each draft posts it without callbacks while the node is unreachable. `tally outbox` sends them
later.
"""

import json
import os
import shutil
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
  - id: 1101
    require: accuracy
    events: [stage.transitioned]
    clauses:
      - evidence: {kind: quality, suite: limited, metrics: [{name: acc, at_least: 0.8}]}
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
        outage = (
            ["OUTAGE=1", f"TALLY_CLUSTER={node.scheme}://{node.hostname}:{closed.getsockname()[1]}"] if down else []
        )
        return run("env", *outage, "offline_draft", "keys/author", outbox, command, folder, *options.split())


def queue(outbox: str, command: str, folder: str, options: str, *, down: bool = True) -> dict:
    posted = post(outbox, command, folder, options, down=down)
    check(posted.status == 0, posted.text)
    return posted.json()


def post_drafts(outbox: str, *drafts: dict) -> str:
    words = [
        "recorder",
        os.environ["TALLY_CLUSTER"],
        os.environ["TALLY_CA"],
        "keys/author",
        os.environ["TALLY_TRUST"],
        outbox,
        "1",
        "-",
        "e",
        "post",
    ]
    lines = "".join(f"{json.dumps(draft)}\n" for draft in drafts)
    return subprocess.run(words, input=lines, capture_output=True, text=True, timeout=60, check=True).stdout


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
    result = queue(
        "a",
        "evaluate",
        "",
        f"version=m/2 category=quality suite=s tests={digest('t')} result=failed "
        "report=report.txt documents=blocked/store",
    )
    queue("a", "quarantine", "", "version=m/2 cause=safety")
    Path("result.json").write_text(json.dumps(result))
    appended = run("tally", "append", "result.json", "--ack=committed", "--key=keys/author")
    check(appended.status != 0 and "drafted_offline" in appended.err, appended.text)

    sent = send("a")
    check(sent.status == TIMEOUT and "documents still wait" in sent.err and is_quarantined("2"), sent.text)
    check(
        str(result["claimed_time_ms"]) in good("tally", "log", "--json", "--subject=model/m/version/2").out,
        "the result has a new time",
    )
    Path("blocked").unlink()
    sent = send("a")
    check(sent.status == 0 and listed("a")["documents"] == 0 and not listed("a")["denied"], sent.text)
    check(
        [path.read_text() for path in Path("blocked").rglob(digest("the result"))] == ["the result"],
        "the report was not uploaded",
    )


def a_link_holds_a_registration_back_with_its_stop(base: str) -> None:
    missing = post("b", "register", adapter("v4"), "model=m version=4 base=b")
    check(missing.out.startswith("temporary") and "registration hash of base/b" in missing.out, missing.text)
    tally("register m/3 --base=b --converts=m/1 v4")
    queue("b", "register", "v4", f"model=m version=4 base=b base/b={base}")
    queue("b", "quarantine", "", "version=m/4 cause=safety")
    queue("b", "register", adapter("v5"), "model=m version=5 base=b")
    sent = send("b")
    check(
        sent.status == INVALID and "link to model/m/version/3" in sent.err and "nothing was stopped" in sent.err,
        sent.text,
    )
    versions = good("tally", "list", "m").out
    check("m/5 " in versions and "m/4 " not in versions, versions)
    check(sorted(report["is_stop"] for report in listed("b")["denied"]) == [False, True], "the reports are not kept")
    check(
        send("b.refused").status == INVALID and listed("b.refused")["events"] == 2,
        "a second attempt skipped the search",
    )

    tally("register m/4 --base=b v4")
    check(send("b.refused").status == DENIED and is_quarantined("4"), "the stop was lost")
    [report] = listed("b")["denied"]
    check(report["type"] == "version.registered" and "subject_exists" in report["why"], str(report))
    check(
        "not acknowledged" in post("b", "quarantine", "", "version=m/4 cause=safety", down=False).err,
        "a new process is not warned",
    )
    good("tally", "outbox", "b", f"--acknowledge={report['event_hash']}")
    check(report not in listed("b")["denied"], "the report stays")


def a_stop_does_not_wait_for_a_search_that_fails(base: str) -> None:
    draft = queue("c", "register", adapter("v6"), f"model=m version=6 base=b base/b={base}")
    draft["drafted_offline"]["files"][0]["sha256"] = "damaged"
    stop = tally("quarantine m/5 --cause=safety --draft").json()
    told = post_drafts("d", draft, stop)
    check("a stop waited behind it" in told and is_quarantined("5") and listed("d.refused")["events"] == 1, told)


def harness_report(name: str, model: str, score: float) -> str:
    Path(name).write_text(
        json.dumps(
            {
                "results": {"qa": {"acc,none": score}},
                "configs": {"qa": {"task": "qa"}},
                "versions": {"qa": 1},
                "model_name": "a/b",
                "config": {"model": "hf", "model_args": f"pretrained=a/b,peft={model}"},
            }
        )
    )
    return name


def a_pass_is_checked_before_it_is_sent() -> None:
    """The folder `moved` has the weights of m/1, and is gone when the outbox is sent."""
    Path("holdout").mkdir()
    Path("holdout/questions").write_text("questions")
    tally("dataset register --dataset=holdout --licence=mit --data-class=internal holdout")
    tally(f"register m/7 --base=b {adapter('v7')}")
    shutil.copytree("v1", "moved")
    own = "version=m/7 category=quality"
    held_tests = f"tests={digest('questions')}"
    queue("f", "evaluate", "", f"{own} suite=online tests={digest('t')} result=passed", down=False)
    for options in (
        f"suite=held-data {held_tests} result=passed",
        f"suite=held-name report={harness_report('name.json', 'runs/m-v1', 0.9)}",
        f"suite=held-weights report={harness_report('weights.json', 'moved', 0.9)}",
        f"suite=own report={harness_report('own.json', 'v7', 0.9)}",
        f"suite=failed {held_tests} report=name.json result=failed",
        f"suite=limited {held_tests} report={harness_report('low.json', 'runs/m-v1', 0.1)}",
    ):
        queue("f", "evaluate", "", f"{own} {options}")
    shutil.rmtree("moved")
    for outbox in ("f", "f.refused"):
        sent = send(outbox)
        log = good("tally", "log", "--fresh", "--json", "--subject=model/m/version/7").out
        check(sent.status == INVALID and "held-" not in log, sent.text + log)
        check(all(f'"{suite}"' in log for suite in ("own", "failed", "limited")), sent.text + log)
        reasons = [report["why"] for report in listed("f")["denied"]]
        check(
            len(reasons) == 3
            and all(
                any(text in why for why in reasons)
                for text in ("dataset/holdout", "the name of version 1", "the weights of version 1")
            ),
            str(reasons),
        )


def a_pass_that_was_sent_is_not_held_back() -> None:
    """The copy is the outbox of a process that ended before it had the receipt."""
    queue("f", "evaluate", "", f"version=m/7 category=quality suite=early tests={digest('later')} result=passed")
    shutil.copy("f", "copy")
    check(send("f").status == 0, "the pass was not sent")
    Path("holdout/questions").write_text("later")
    tally("dataset register --dataset=later --licence=mit holdout")
    sent = send("copy")
    check(sent.status == 0 and not listed("copy")["denied"], sent.text)


def a_pass_that_cannot_be_checked_is_held_back() -> None:
    draft = queue("f", "evaluate", "", "version=m/7 category=quality suite=unchecked report=own.json")
    draft["drafted_offline"]["model"]["weights"] = ["damaged"]
    told = post_drafts("h", draft)
    check("the pass was held back" in told and listed("h.refused")["events"] == 1, told)


def a_pass_on_training_files_is_held_back() -> None:
    Path("chats").mkdir()
    for number in range(100):
        Path(f"chats/{number}").write_text(f"chat {number}")
    tally("dataset register --dataset=chats chats")
    tally(f"register m/chatty --base=b --trained-on=chats {adapter('chatty')}")
    unlisted = max(range(100), key=lambda number: digest(f"chat {number}"))
    for folder, text in ("seen", f"chat {unlisted}"), ("unseen", "other"):
        Path(folder).mkdir()
        Path(folder, "test").write_text(text)
    own = "version=m/chatty category=quality suite=chats result=passed"
    queue("k", "evaluate", "", f"{own} tests=unseen", down=False)
    for tests in "seen", "seen/test", "unseen", "unseen/test":
        queue("k", "evaluate", "", f"{own} tests={tests}")
    send("k")
    reasons = [report["why"] for report in listed("k")["denied"]]
    check(len(reasons) == 2 and all("a file of dataset/chats" in why for why in reasons), str(reasons))


def a_misspelled_metric_is_held_back() -> None:
    test = f"version=m/7 category=quality suite=limited tests={digest('t')}"
    queue("i", "evaluate", "", f"{test} metrics=acc=0.95", down=False)
    for metrics in ("ACC=0.1", "ACC=0.9", "acc_score=0.9", "acc=0.9", "acc_score=0.2 result=failed"):
        queue("i", "evaluate", "", f"{test} metrics={metrics}")
    send("i")
    reasons = [report["why"] for report in listed("i")["denied"]]
    check(len(reasons) == 3 and all("the policy limits 'acc'" in why for why in reasons), str(reasons))
    check(sum("misses a limit" in why for why in reasons) == 1, str(reasons))


def an_old_report_is_held_back() -> None:
    test = f"version=m/7 category=quality suite=retried tests={digest('t')}"
    Path("monday.txt").write_text("all is well")
    old, failure = f"{test} result=passed report=monday.txt", f"{test} result=failed"
    for options in old, failure, old, f"{old} ran-again=":
        queue("l", "evaluate", "", options, down=Path("l").exists())
    sent = send("l")
    reasons = [report["why"] for report in listed("l")["denied"]]
    check(len(reasons) == 1 and "has the same report" in reasons[0], sent.text)


def other_versions_are_compared_before_a_registration_is_sent() -> None:
    tally(f"register m/start --base=b {adapter('start')}")
    tally(f"register m/later --base=b {adapter('later')}")
    queue("j", "register", adapter("next"), "model=m version=next base=b merges=m/later", down=False)
    shutil.copytree("start", Path(adapter("tuned"), "ref"))
    shutil.copytree("later", Path(adapter("named"), "ref"))
    queue("j", "register", "tuned", "model=m version=tuned base=b")
    queue("j", "register", "start", "model=m version=false base=b merges=m/later")
    queue("j", "register", "named", "model=m version=named base=b merges=m/later")
    send("j")
    reasons = [report["why"] for report in listed("j")["denied"]]
    wanted = "link to model/m/version/start", "model/m/version/later did not make them"
    check(len(reasons) == 2 and all(any(text in why for why in reasons) for text in wanted), str(reasons))
    tally("register m/tuned --base=b tuned")
    tally("register m/false --base=b start")
    check(send("j.refused").status == DENIED, "a version that was registered again is still held back")


def waiting_documents_have_a_limit() -> None:
    queue("g", "evaluate", "", f"version=m/1 category=quality suite=s tests={digest('t')} result=passed", down=False)
    Path("file").write_text("")

    def result(number: int, verdict: str) -> Result:
        Path("large.txt").write_text(str(number) * 60_000)
        return post(
            "g",
            "evaluate",
            "",
            f"version=m/1 category=quality suite=large{number} tests={digest('t')} result={verdict} "
            "report=large.txt documents=file/store outbox_max=100000",
        )

    check(result(1, "passed").status == 0 and result(1, "passed").status == 0, "the first document is refused")
    refused = result(2, "passed")
    check(refused.out.startswith("temporary") and "documents" in refused.out, refused.text)
    check(all(result(number, "failed").status == 0 for number in (3, 4, 5)), "a stop is refused")
    check(listed("g")["documents"] == 3, "stops do not get exactly as much space again")


def an_unreachable_document_server_is_temporary() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        failed = post(
            "e",
            "evaluate",
            "",
            f"version=m/1 category=quality suite=s tests={digest('t')} result=passed report=report.txt "
            f"documents=http://127.0.0.1:{closed.getsockname()[1]}",
            down=False,
        )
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
    a_pass_is_checked_before_it_is_sent()
    a_pass_that_was_sent_is_not_held_back()
    a_pass_that_cannot_be_checked_is_held_back()
    a_pass_on_training_files_is_held_back()
    a_misspelled_metric_is_held_back()
    an_old_report_is_held_back()
    other_versions_are_compared_before_a_registration_is_sent()
    waiting_documents_have_a_limit()
    an_unreachable_document_server_is_temporary()


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(nodes=1, options=["--policy=" + policy.name]) as running:
            main(running)
