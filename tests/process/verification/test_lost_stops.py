#!/usr/bin/env python3
"""Goal: a stop that a gate has seen outlasts a recovery that lost it, and no other no does.

Method: each version has another history of stops around one snapshot. The ledger is recovered from that snapshot, and
then twice more. Checks with a cache, a supervisor and a gateway outlive the recoveries.
"""

import contextlib
import glob
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.gate_world import PRODUCTION, REVOKED, VERIFIED, Outcome, Reply
from runner.histories import Histories, History
from runner.http_api import Client, serve
from runner.release import record
from support import Cluster, check, digest, good, run, until

NOT_APPROVED, BLOCKED, WITHDRAWN, FAILED = 20, 22, 27, 28
MAX_AGE = "--max-age=1h"
CACHE = "--cache=cache", MAX_AGE
TWO = "--with=keys/peer"
RELEASE = f"--report=review {TWO}"
TEST = "--category=quality --suite=s --tests=report --report=report --result="

# For each version: its status, and who stops and ends it with which command.
STOPS = {
    "quarantined": (BLOCKED, "approver quarantine {} --cause=safety", f"approver release {{}} {RELEASE}"),
    "failed": (FAILED, f"author evaluate {{}} {TEST}failed", f"author evaluate {{}} {TEST}passed --ran-again"),
    "withdrawn": (NOT_APPROVED, f"approver withdraw {{}} --approval {PRODUCTION}", ""),
    "trained": (
        WITHDRAWN,
        "author dataset quarantine data --cause=privacy",
        "author dataset release data --report=review --with=keys/approver,keys/peer",
    ),
}
FINAL = {
    "revoked": (REVOKED, f"approver revoke {{}} --cause=safety {TWO}"),
    "retired": (NOT_APPROVED, "author retire {} --cause=age"),
    "derived": (BLOCKED, "author base status other --status=revoked --with=keys/approver,keys/peer"),
}
REVIEWS = itertools.count()
LICENCE = "peer quarantine {} --cause=licence"
QUARANTINE, END_QUARANTINE = STOPS["quarantined"][1:]
REVOKE_BASE = "author base status %s --status=revoked --with=keys/approver,keys/peer"
OVERRIDE_BASE = f"approver override --subject=base/%s --file=review {TWO}"
FAIL, PASS = STOPS["failed"][1:]
# For each stop that a kept quarantine hides: its status, and its command.
HIDDEN = {f"hidden-{name}": STOPS[name][:2] for name in ("failed", "withdrawn")} | {"hidden-retired": FINAL["retired"]}


def do(command: str, name: str) -> None:
    Path("review").write_text(f"review {next(REVIEWS)}")  # each release needs a report of its own
    record(*command.format(f"assistant/{name}").split(" ", 1))


def end(name: str) -> None:
    if STOPS[name][2]:
        do(STOPS[name][2], name)
    else:
        world.promote(f"assistant/{name}")


def kind_of(answer: dict) -> str:
    return (answer.get("cause") or {}).get("kind", "")


def expect(outcome: Outcome, name: str, cache: str = "cache") -> Reply:
    reply = world.expect(outcome, PRODUCTION, f"--cache={cache}", MAX_AGE, name)
    check(kind_of(reply.answer) != "lost_stop", f"{name} is not lost: {reply.text}")
    return reply


def expect_lost(outcome: Outcome, name: str, *words: str, cache: str = "cache") -> str:
    answer = world.expect(outcome, PRODUCTION, f"--cache={cache}", MAX_AGE, *words, name).answer
    check(kind_of(answer) == "lost_stop" and answer["cause"]["record"] is None, answer)
    return str(answer["why"])


def recover(histories: Histories, snapshot: History) -> None:
    histories.recover(snapshot)
    shutil.copy(histories.recovered_trust, histories.trust + ".new")
    os.replace(histories.trust + ".new", histories.trust)


@contextlib.contextmanager
def supervisor(name: str, *words: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run a model server that adds a line to NAME.starts, and yield after its start."""
    command = ["tally", "exec", PRODUCTION, *words, name, "--", "sh", "-c", f"echo >>{name}.starts; exec sleep 600"]
    with Path(f"{name}.log").open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            until(Path(f"{name}.starts").exists, f"{name} starts")
            yield process
        finally:
            process.terminate()


def starts(name: str) -> int:
    return len(Path(f"{name}.starts").read_text())


def await_log(name: str, text: str) -> None:
    until(lambda: text in Path(f"{name}.log").read_text(), f"the gate of {name} logs '{text}'")


def knows_stop_since_recovery(cache: str) -> bool:
    """Return whether a gate has verified a stop of a recovered ledger. It first forgets the one that this repeats."""
    for file in Path(cache).glob("stops/*/*"):
        with contextlib.suppress(FileNotFoundError, json.JSONDecodeError):  # the gate is replacing the file
            stop = json.loads(file.read_text())
            if stop["proven"] and stop["since_ms"] > 0:
                return True
    return False


def delete_advised(why: str) -> None:
    files = glob.glob(re.findall(r"delete (\S+)", why)[0])
    check(files, "the advice names no file")
    for file in files:
        os.unlink(file)


def ask_gateway(address: str, name: str) -> tuple[Outcome, str]:
    client = Client(address)
    client.send("POST", "/v1/check", {"environment": "production", "version": f"assistant/{name}"})
    body = client.receive("POST", "/v1/check").json()
    if "answer" not in body:
        return body["code"], ""
    return world.outcome_of(body["answer"]), kind_of(body["answer"])


def approve_all() -> None:
    Path("report").write_text("a report")
    record("author", "base register --base=other " + digest("other"))
    record("author", "dataset register data " + digest("data"))
    inputs = {"derived": "--base=other", "sibling": "--base=other", "trained": "--base=tiny --trained-on=data"}
    for name in "repeated", "outranked":
        record("author", f"base register --base={name} {digest(name)}")
        inputs[name] = f"--base={name}"
    for name in (
        *STOPS,
        *FINAL,
        "sibling",
        "kept",
        "ended",
        "late",
        "again",
        "old",
        "older",
        "both",
        "wide",
        "twice",
        "live",
        "watched",
        "waiting",
        *HIDDEN,
        "buried",
        "passed",
        "outranked",
        "repeated",
        "copied",
    ):
        world.folder(name)
        record("author", f"register assistant/{name} {inputs.get(name, '--base=tiny')} --any-files {name}")
        if name != "late":
            world.promote(f"assistant/{name}")


def make_old(cache: Path) -> None:
    """Remove what release 0.8.0 does not write."""
    shutil.rmtree(cache / "stops", ignore_errors=True)
    for file in cache.glob("answers-*/*"):
        file.write_text(
            json.dumps({key: value for key, value in json.loads(file.read_text()).items() if key != "stop_stored"})
        )


def stop_before_the_loss() -> None:
    for name, (status, stop, *_) in (STOPS | FINAL).items():
        do(stop, name)
        expect(status, name)
    expect(BLOCKED, "kept")
    expect(NOT_APPROVED, "late")
    record("deployer", "deploy rollback --endpoint=chat --cause=safety")
    expect(BLOCKED, "live")
    for name in "ended", "again", "twice":
        do(QUARANTINE, name)
        expect(BLOCKED, name)
    do(END_QUARANTINE, "ended")
    expect(VERIFIED, "ended")
    record("deployer", "deploy rollback --endpoint=side --cause=safety")
    expect(BLOCKED, "wide")
    for command in LICENCE, QUARANTINE:
        do(command, "both")
    expect(BLOCKED, "both")
    for name in "old", "older":
        do(QUARANTINE, name)
        expect(BLOCKED, name, cache="old-cache")
    make_old(Path("old-cache"))
    # The watch ends at a no without a proof, and nothing asks again.
    with supervisor("watched", *CACHE) as process:
        do(QUARANTINE, "watched")
        check(process.wait(timeout=60) == BLOCKED, "the watch did not end")


def hide_stops_before_the_loss() -> None:
    """Each of these versions already has a stop that the recovery keeps."""
    for name, (_, stop) in HIDDEN.items():
        do(stop, name)
        expect(BLOCKED, name)
    do(QUARANTINE, "buried")
    for suite in range(8):  # newer findings move the quarantine out of the proof's main entries
        do(FAIL.replace("--suite=s", f"--suite=s{suite}"), "buried")
    expect(BLOCKED, "buried")
    do(QUARANTINE, "passed")
    expect(BLOCKED, "passed")
    do(END_QUARANTINE, "passed")
    expect(FAILED, "passed")
    do(REVOKE_BASE % "repeated", "")
    expect(BLOCKED, "repeated")
    record("author", "quarantine base/outranked --cause=safety")
    expect(BLOCKED, "outranked")
    record("deployer", "quarantine rival/copy --cause=safety")  # it only blocks new approvals of "copied"
    world.expect(BLOCKED, "--environment=trial", *CACHE, "copied")


def a_hidden_stop_is_kept() -> None:
    for name, (status, stop) in HIDDEN.items():
        do(END_QUARANTINE, name)
        expect_lost(status, name)
        do(stop, name)
        expect(status, name)


def an_older_finding_is_kept() -> None:
    do(END_QUARANTINE, "buried")
    for suite, command in itertools.product(range(8), (FAIL, PASS)):
        do(command.replace("--suite=s", f"--suite=s{suite}"), "buried")
    check("quarantined for safety" in expect_lost(BLOCKED, "buried"), "the message does not name the cause")


def a_stop_that_ended_behind_another_is_forgotten() -> None:
    do(PASS, "passed")
    expect(VERIFIED, "passed")


def a_replaced_revocation_is_not_lost() -> None:
    do(OVERRIDE_BASE % "repeated", "")
    expect(VERIFIED, "repeated")


def a_revocation_is_no_substitute() -> None:
    do(REVOKE_BASE % "outranked", "")
    expect(BLOCKED, "outranked")
    do(OVERRIDE_BASE % "outranked", "")
    expect_lost(BLOCKED, "outranked")


def a_stop_that_was_not_binding_stops_nothing() -> None:
    expect(VERIFIED, "copied")


def only_lost_stops_remain() -> None:
    check("unacknowledged_recovery" in expect(VERIFIED, "good").text, "the recovery is not reported")
    check("revoked for safety" in expect_lost(REVOKED, "revoked", "--strict"), "the message does not name the cause")
    record("admin", "cluster acknowledge --ledger=demo")
    for name, (status, *_) in (STOPS | FINAL).items():
        expect_lost(status, name)
    for name in "sibling", "watched", "live":
        expect_lost(BLOCKED, name)
    expect_lost(BLOCKED, "old", cache="old-cache")
    expect(VERIFIED, "ended")
    do(END_QUARANTINE, "kept")
    expect(VERIFIED, "kept")
    world.promote("assistant/late")
    expect(VERIFIED, "late")
    for mode, status in ("fail-open", REVOKED), ("report", 0):
        result = run("tally", "exec", PRODUCTION, *CACHE, f"--enforcement={mode}", "revoked", "--", "true")
        check(result.status == status and "a recovery lost" in result.text, f"{mode}: {result.text}")


def the_ledger_counts_again() -> None:
    for name, (status, stop, _) in STOPS.items():
        do(stop, name)
        expect(status, name)
        end(name)
        expect(VERIFIED, name)
    do(QUARANTINE, "old")
    expect(BLOCKED, "old", cache="old-cache")
    do(END_QUARANTINE, "old")
    for _ in range(2):
        expect(VERIFIED, "old", cache="old-cache")
    world.promote("assistant/live")
    expect(VERIFIED, "live")
    do(FINAL["derived"][1], "derived")
    expect(BLOCKED, "sibling")


def another_stop_is_no_substitute() -> None:
    do(QUARANTINE, "revoked")
    expect(BLOCKED, "revoked")
    do(END_QUARANTINE, "revoked")
    expect_lost(REVOKED, "revoked")
    for command in STOPS["failed"][1:]:  # the gate sees neither the failure nor the pass
        do(command, "watched")
    expect_lost(BLOCKED, "watched")
    do(END_QUARANTINE, "twice")  # only the first of its two quarantines was kept
    expect_lost(BLOCKED, "twice")
    do(QUARANTINE, "twice")
    expect(BLOCKED, "twice")
    do(END_QUARANTINE, "twice")
    expect(VERIFIED, "twice")


def another_cause_is_no_substitute() -> None:
    do(LICENCE, "both")
    expect(BLOCKED, "both")
    do(END_QUARANTINE, "both")
    check("quarantined for safety" in expect_lost(BLOCKED, "both"), "the message does not name the cause")
    do(QUARANTINE, "both")
    expect(BLOCKED, "both")
    do(END_QUARANTINE, "both")
    expect(VERIFIED, "both")


def a_smaller_reach_is_no_substitute() -> None:
    record("peer", "deploy rollback --endpoint=side --cause=safety")
    world.expect(BLOCKED, "--endpoint=side", *CACHE, "wide")
    expect_lost(BLOCKED, "wide")


def the_operator_clears_one_old_stop() -> None:
    """The stops of an old cache have no record that tells them apart."""
    delete_advised(expect_lost(BLOCKED, "older", cache="old-cache"))
    expect(VERIFIED, "older", cache="old-cache")
    expect_lost(BLOCKED, "old", cache="old-cache")


def the_operator_clears_one_stop() -> None:
    delete_advised(expect_lost(NOT_APPROVED, "retired"))
    expect(VERIFIED, "retired")
    expect_lost(REVOKED, "revoked")


def further_recoveries(histories: Histories, first: History) -> None:
    """The second keeps more records than the ledger first had, and the third drops the other two."""
    do(QUARANTINE, "again")
    expect(BLOCKED, "again")
    recover(histories, histories.export())
    expect_lost(REVOKED, "revoked")
    do(END_QUARANTINE, "again")
    expect(VERIFIED, "again")
    do(QUARANTINE, "good")
    expect(BLOCKED, "good")
    recover(histories, first)
    expect_lost(BLOCKED, "good")
    expect_lost(REVOKED, "revoked")
    expect(VERIFIED, "again")


def an_outage_changes_nothing(cluster: Cluster) -> None:
    cluster.local("kill", "--node=n1")
    result = run("tally", "exec", PRODUCTION, *CACHE, "--enforcement=fail-open", "--timeout=1", "revoked", "--", "true")
    check(result.status == REVOKED, result.text)


def main(cluster: Cluster) -> None:
    histories = Histories(cluster)
    approve_all()
    do(QUARANTINE, "kept")
    for name in "twice", "buried", *HIDDEN:
        do(LICENCE, name)
    do(FAIL, "passed")
    do(REVOKE_BASE % "repeated", "")
    record("admin", "environment register --environment=trial --kind=staging --with=keys/second")
    world.folder("copy", seed="copied")
    record("author", "model create --model=rival --owner=author --risk-tier=low")
    record("author", "register rival/copy --base=tiny --any-files copy")
    record("admin", "role grant --principal=deployer --role=approver --scope=model/rival --with=keys/second")
    record("admin", "endpoint register --endpoint=side --environment=production --kind=online")
    record("admin", "role grant --principal=peer --role=deployer --scope=endpoint/side --with=keys/second")
    for endpoint, name in ("chat", "good"), ("chat", "live"), ("side", "good"), ("side", "wide"):
        do(f"deployer deploy start {{}} --endpoint={endpoint}", name)
        record("deployer", f"deploy activate {endpoint} --root={name}")
    good("tally", "check", PRODUCTION, "good")  # waits for the checkpoint
    snapshot = histories.export()
    with supervisor("waiting", "--wait", "--cache=waiting-cache", MAX_AGE), serve("--anonymous=gate") as gateway:
        stop_before_the_loss()
        hide_stops_before_the_loss()
        do(QUARANTINE, "waiting")
        await_log("waiting", "quarantine")
        check(ask_gateway(gateway, "waiting") == (BLOCKED, "quarantined"), "the gateway misses the stop")
        recover(histories, snapshot)
        only_lost_stops_remain()
        await_log("waiting", "a recovery lost")
        until(lambda: ask_gateway(gateway, "waiting") == (BLOCKED, "lost_stop"), "the gateway keeps the stop")
        check(starts("waiting") == 1, "the supervisor has started a stopped model")
        do(QUARANTINE, "waiting")
        until(lambda: ask_gateway(gateway, "waiting") == (BLOCKED, "quarantined"), "the gateway sees the new stop")
        until(lambda: knows_stop_since_recovery("waiting-cache"), "the supervisor sees the new stop")
        do(END_QUARANTINE, "waiting")
        until(lambda: starts("waiting") > 1, "the supervisor follows the ledger again")
        check(ask_gateway(gateway, "waiting") == (VERIFIED, ""), "the gateway does not follow the ledger again")
    the_operator_clears_one_old_stop()
    the_ledger_counts_again()
    another_stop_is_no_substitute()
    another_cause_is_no_substitute()
    a_smaller_reach_is_no_substitute()
    a_hidden_stop_is_kept()
    an_older_finding_is_kept()
    a_stop_that_ended_behind_another_is_forgotten()
    a_replaced_revocation_is_not_lost()
    a_revocation_is_no_substitute()
    a_stop_that_was_not_binding_stops_nothing()
    the_operator_clears_one_stop()
    further_recoveries(histories, snapshot)
    an_outage_changes_nothing(cluster)


with world.ledger() as started:
    main(started)
