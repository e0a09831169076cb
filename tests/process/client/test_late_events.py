#!/usr/bin/env python3
"""Goal: an event that waited in a client lifts no restriction that was drafted after it, and no client drafts it again.

Method: drafts, pending files and outboxes hold passes and promotions while a real node records a stop.
"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.round_trips import Relay
from support import SOURCE, Cluster, Result, check, digest, good, model, run

POLICY = """
name: late
roles: [admin, approver, auditor, author, deployer, evaluator]
rules:
  - {id: 1100, permit: anybody}
  - id: 1200
    require: accuracy
    events: [stage.transitioned]
    clauses: [{evidence: {kind: quality, suite: s, metrics: [{name: auc, at_least: 0.8}]}}]
"""
DENIED = 16


def attempt(line: str, who: str = "author") -> Result:
    return run("tally", *line.split(), f"--key=keys/{who}")


def tally(line: str, who: str = "author") -> Result:
    return good("tally", *line.split(), f"--key=keys/{who}")


class Version:
    """An approved version with weights of its own."""

    def __init__(self, name: str) -> None:
        self.name = f"m/{name}"
        self.promotion = f"promote {self.name} --environment=production"
        good(Path(SOURCE, "cluster/sample-adapter"), name)
        weights = Path(name, "adapter_model.safetensors")
        weights.write_bytes(weights.read_bytes()[:-4] + name.encode()[:4])
        tally(f"register {self.name} --base=b {name}", "auditor")  # its author could not clear another's failure
        tally(self.result("0.81"))
        tally(self.promotion, "deployer")

    def result(self, auc: str) -> str:
        return f"evaluate --version={self.name} --category=quality --suite=s --tests={digest('t')} --metrics=auc={auc}"

    def draft(self, auc: str) -> str:
        return json.dumps(tally(self.result(auc) + " --draft").json())

    def expect(self, reason: str) -> None:
        answer = run("tally", "check", f"--version={self.name}", "--environment=production", "--json")
        found = "yes" if answer.status == 0 else answer.json()["reason"]
        check(found == reason, f"{self.name}: expected {reason}: {answer.text}")


def recorder(urls: str, outbox: str) -> list[str]:
    where = (urls, os.environ["TALLY_CA"], "keys/author", os.environ["TALLY_TRUST"])
    return ["recorder", *where, outbox, "1", "-", "e", "post"]


def run_service(outbox: str, *events: str) -> str:
    words = recorder(os.environ["TALLY_CLUSTER"], outbox)
    return subprocess.run(words, input="".join(f"{event}\n" for event in events), stdout=subprocess.PIPE, text=True,
                          timeout=120, check=False).stdout


@contextlib.contextmanager
def outage(outbox: str, *events: str) -> Iterator[None]:
    """Queue the events in a service that reaches no node, and that holds its outbox until the block ends."""
    node = urllib.parse.urlsplit(os.environ["TALLY_CLUSTER"])
    with socket.socket() as closed:
        closed.bind((node.hostname, 0))
        words = recorder(f"{node.scheme}://{node.hostname}:{closed.getsockname()[1]}", outbox)
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as service:
            try:
                for event in events:
                    print(event, file=service.stdin, flush=True)
                    check(service.stdout.readline().startswith("taken"), "the outbox did not take an event")
                yield
            finally:
                service.kill()


def append_late(draft: str, who: str = "author") -> None:
    Path("late.json").write_text(draft)
    sent = attempt("append late.json --ack=committed", who)
    check(sent.status == DENIED and "late_event" in sent.text, sent.text)


def once_is_refused(line: str, who: str = "author") -> None:
    command = attempt(line + " --once", who)
    check(command.status == 1 and "denied as late" in command.err and "omit --once" in command.err, command.text)


def a_queued_pass_clears_no_later_failure() -> None:
    version = Version("queued")
    with outage("queued.outbox", version.draft("0.9"), json.dumps(model("behind"))):
        failure = tally(version.result("0.5") + " --json", "evaluator").json()
    sent = run("tally", "outbox", "--send", "queued.outbox")
    check(sent.status == DENIED and "denied as late" in sent.err and "no events are queued" in sent.out, sent.text)
    check(f"in record {failure['index']}" in sent.err, f"the restriction is not named: {sent.err}")
    good("tally", "get", "--subject=model/behind")
    version.expect("evaluation_failed")

    once_is_refused(version.result("0.9"))
    options = [option.removeprefix("--") for option in version.result("0.9").split()[1:]]
    where = (os.environ["TALLY_CLUSTER"], os.environ["TALLY_CA"], "keys/author", os.environ["TALLY_TRUST"])
    library = run("record_command", *where, "evaluate", "", *options, "once=")
    check("denied as late" in library.out, library.text)
    version.expect("evaluation_failed")
    tally(version.result("0.91") + " --once")
    version.expect("yes")


def sending_goes_on_while_it_makes_progress() -> None:
    """Each offline draft is sent alone, so together they take much longer than the timeout."""
    events = [json.dumps(model(f"slow{number}") | {"drafted_offline": {}}) for number in range(40)]
    with outage("slow.outbox", *events):
        pass
    with Relay(round_trip_ms=80) as relay:
        slow = relay.add_node(os.environ["TALLY_CLUSTER"])
        sent = run("tally", "outbox", "--send", "slow.outbox", f"--cluster={slow}", "--timeout=3s")
    check(sent.status == 0 and "40 events were recorded" in sent.out, sent.text)


def a_late_pass_replaces_no_retracted_one() -> None:
    version = Version("retracted")
    draft = version.draft("0.9")
    tally(f"evaluate retract {version.name} --suite=s --cause=method")
    append_late(draft)
    once_is_refused(version.result("0.9"))
    version.expect("evidence_retracted")
    tally(version.result("0.9"))
    version.expect("yes")
    check("unchanged" in tally(version.result("0.9") + " --once").out, "--once did not find the allowed result")


def a_stop_that_overtakes_an_outbox_lasts() -> None:
    version = Version("overtaken")
    with outage("locked.outbox", version.draft("0.9")):
        said = run_service("locked.outbox", version.draft("0.5"))
        check("recorded e-0" in said, f"the stop was not sent from memory: {said}")
    said = run_service("locked.outbox")
    check("left failed denied as late" in said, said)
    version.expect("evaluation_failed")


def a_failure_and_its_repeated_pass_wait_together() -> None:
    version = Version("together")
    with outage("together.outbox", version.draft("0.5"), version.draft("0.9")):
        pass
    check(run_service("together.outbox").count("left recorded") == 2, "one of the job's results was denied")
    version.expect("yes")


def a_pending_file_keeps_its_time() -> None:
    version = Version("pending")
    line = version.result("0.9") + " --out=pending.tlog-proof --with=keys/admin"
    attempt(line + ".pub")
    check(Path("pending.tlog-proof.pending").exists(), "the event does not wait for its second signer")
    tally(version.result("0.5"), "evaluator")
    resumed = attempt(line)
    check(resumed.status == DENIED and "late_event" in resumed.text, resumed.text)
    version.expect("evaluation_failed")


def a_large_late_result_is_never_repeated() -> None:
    version = Version("large")
    more = "".join(f",a_metric_with_a_long_name_{number}=1" for number in range(128 - 1))
    draft = version.draft("0.9" + more)
    tally(version.result("0.5"), "evaluator")
    append_late(draft)
    once_is_refused(version.result("0.9" + more))
    version.expect("evaluation_failed")
    tally(version.result("0.91" + more) + " --once")
    version.expect("yes")
    tally(version.result("0.4"), "evaluator")
    once_is_refused(version.result("0.9" + more))
    version.expect("evaluation_failed")


def an_overtaken_revocation_is_recorded() -> None:
    version = Version("revoked")
    line = f"revoke {version.name} --cause=age --out=revocation.tlog-proof --with=keys/admin"
    attempt(line + ".pub", "approver")
    check(Path("revocation.tlog-proof.pending").exists(), "the event does not wait for its second signer")
    tally(f"quarantine {version.name} --cause=security", "evaluator")
    tally(line, "approver")
    version.expect("revoked")


def a_late_promotion_is_not_repeated() -> None:
    version = Version("withdrawn")
    draft = tally(version.promotion + " --draft", "admin").json()
    withdrawal = f"withdraw {version.name} --environment=production --approval --with=keys/admin"
    tally(withdrawal, "approver")
    append_late(json.dumps(draft), "admin")
    once_is_refused(version.promotion, "admin")
    version.expect("not_approved")


def a_late_result_that_is_now_a_failure_is_recorded() -> None:
    version = Version("stricter")
    draft = version.draft("0.85")
    tally(version.result("0.5"), "evaluator")
    append_late(draft)
    tally(version.result("0.95"))
    Path("stricter.yaml").write_text(POLICY.replace("0.8", "0.9"))
    tally("policy publish --policy=late --file=stricter.yaml --delay=0s --with=keys/approver", "admin")
    tally(version.promotion, "deployer")
    tally(version.result("0.85") + " --once")
    version.expect("evaluation_failed")


def main(cluster: Cluster) -> None:
    os.chdir(cluster.dir)
    os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("store"))
    Path("store").mkdir()
    tally("environment register --environment=production --kind=production", "admin")
    tally(f"base register --base=b {digest('base')}")
    tally("model create --model=m --owner=author --risk-tier=low")
    a_queued_pass_clears_no_later_failure()
    sending_goes_on_while_it_makes_progress()
    a_late_pass_replaces_no_retracted_one()
    a_stop_that_overtakes_an_outbox_lasts()
    a_failure_and_its_repeated_pass_wait_together()
    a_pending_file_keeps_its_time()
    a_large_late_result_is_never_repeated()
    an_overtaken_revocation_is_recorded()
    a_late_promotion_is_not_repeated()
    a_late_result_that_is_now_a_failure_is_recorded()


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(nodes=1, options=["--policy=" + policy.name]) as running:
            main(running)
