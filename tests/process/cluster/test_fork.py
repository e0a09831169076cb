#!/usr/bin/env python3
"""Goal: a ledger that is continued twice yields a fork proof, and a recovery is told apart.

Method: the data directory of a single node is copied, and both copies record events. The ledger
is then recovered from a snapshot. `tally export` and witnesses are shown the resulting histories.
"""

import base64
import contextlib
import itertools
import secrets
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.histories import Histories, History
from runner.static_log import grow, static_log
from runner.witness import witness_init, witness_run
from support import Cluster, check, good, model, oversized, run, until

INVALID, NOT_PROVEN, FORK, DENIED, LOST = 1, 3, 5, 16, 31
NEVER = 10**9  # as `kill_at`: the witness does not really sync, which keeps the test quick


def verify(proof, trust, status):
    result = run("tally", "verify", f"--trust={trust}", "--json", proof)
    check(result.status == status, f"verify {proof}: exit {result.status}\n{result.text}")
    return result.json() if result.out else None


def check_fork(histories, proof, *pair):
    found = verify(proof, histories.trust, FORK)
    sizes = [found["first"]["size"], found["second"]["size"]]
    check(found["verdict"] == "fork" and sizes == sorted(h.size for h in pair), found)
    members = [key["name"] for key in found["signed_both"] if key["kind"] == "member"]
    check(members == [found["origin"] + "/n1"], found)


def export_over(histories, saved, status, *options):
    """Export again into a copy of `saved`, and return the copy."""
    folder = Path(histories.cluster.path("again-" + secrets.token_hex(4)))
    shutil.copytree(saved.path, folder)
    options = options or (f"--cluster={histories.cluster.urls[0]}", f"--trust={histories.trust}")
    result = run("tally", "export", f"--ca={histories.trust}", *options, folder)
    check(result.status == status, f"export: exit {result.status}\n{result.text}")
    check(History(folder).note == saved.note, "the checkpoint was replaced")
    return folder


def export_writes_the_proof(histories, first, second):
    for saved in first:
        proof = export_over(histories, saved, FORK) / "fork.tally-fork"
        check_fork(histories, proof, saved, second)
    text = run("tally", "verify", f"--trust={histories.trust}", proof).text
    check("signed both" in text and "/n1+" in text and "a fork is proven" in text, text)
    with static_log(second.path) as log:  # over HTTP, and without a trust file
        folder = export_over(histories, first[0], FORK, f"--cluster={log.url}")
    check_fork(histories, folder / "fork.tally-fork", first[0], second)

    # The same lines prove nothing about two notes of one history.
    lines = (folder / "fork.tally-fork").read_bytes().split(b"\n")
    lines[2] = b"second " + base64.b64encode(first[1].note)
    proof.write_bytes(b"\n".join(lines))
    verify(proof, histories.trust, NOT_PROVEN)


def export_reports_the_recovery(histories, kept, lost):
    proof = export_over(histories, lost, LOST) / "recovery.tally-fork"
    for trust in (histories.trust, histories.recovered_trust):
        found = verify(proof, trust, LOST)
        dropped = {"first": kept.size, "count": lost.size - kept.size}
        check(found["verdict"] == "recovery" and found["recovery"]["dropped"] == dropped, found)
    text = run("tally", "verify", f"--trust={trust}", proof).text
    check(f"records {kept.size} to {lost.size - 1}" in text and "no fork" in text, text)
    proof.write_bytes(proof.read_bytes().split(b"divergence ")[0])
    verify(proof, histories.recovered_trust, NOT_PROVEN)


def audit_reports_the_recovery(histories, lost, recovered):
    audit = "tally", "audit", f"--trust={histories.trust}", f"--state={recovered.path}-state"
    good(*audit, f"--from-log={lost.path}")
    result = run(*audit, f"--from-log={recovered.path}")
    check(result.status == LOST, f"audit: exit {result.status}\n{result.text}")


def export_admits_missing_evidence(histories, lost, recovered):
    """Without the membership proofs, export reports the conflict but claims no fork."""

    def once(handler, body):
        again = handler.path.startswith("/chain/") and log.requests.count(handler.path) > 1
        handler.reply(*((503,) if again else (200, body)))

    folder = Path(histories.cluster.path("without-links"))
    shutil.copytree(lost.path, folder)
    with static_log(recovered.path) as log:
        log.reset(once)
        result = run("tally", "export", f"--cluster={log.url}", f"--trust={histories.trust}", folder)
    check(result.status == FORK and "cannot tell a fork from a recovery" in result.text, result.text)
    check(not list(folder.glob("*.tally-fork")), "a proof was written")


def expect(witness, request, status):
    answer = witness.submit(request)
    check(answer.status == status, f"status {answer.status}, not {status}: {answer.body}")


def start(folder, log, *options, kill_at=NEVER):
    options = options or ("--wait=60s",)
    return witness_run(folder, f"--from-log={log.url}", "--interval=20ms", *options, kill_at=kill_at)


@contextlib.contextmanager
def cosigned(histories, history, *options):
    """Run a new witness that has cosigned `history`, and the log that it polls."""
    folder = Path(histories.cluster.path("witness-" + secrets.token_hex(4)))
    witness_init(folder, histories.trust)
    with static_log(history.path) as log, start(folder, log, *options) as witness:
        witness.audited(history.size)
        expect(witness, history.request(), 200)
        yield witness, log


def accept(folder, recovery, status):
    result = run("tally", "witness", "accept", f"--recovery={recovery}", folder)
    check(result.status == status, f"accept: exit {result.status}\n{result.text}")


def check_stopped(histories, witness, ours, theirs):
    alert = witness.alert("fork")
    check_fork(histories, witness.folder / alert["data"]["proof"], ours, theirs)
    check(alert["data"]["signed_both"], alert)
    expect(witness, ours.request(ours.size), 503)


def witness_proves_forks(histories, first, second):
    ours, larger = first[1], second[2]
    for theirs in second[:3]:  # smaller, equal and larger
        with cosigned(histories, ours) as (witness, log):
            log.folder = theirs.path
            check_stopped(histories, witness, ours, theirs)
        with cosigned(histories, ours) as (witness, log):
            # A stale `old` would give 409 if the roots were compared later.
            expect(witness, theirs.request(ours.size if theirs is larger else 0), 503 if theirs is larger else 422)
            check_stopped(histories, witness, ours, theirs)

    # Neither a restart, nor a crash after the proof was stored, nor the operator undoes that.
    (witness.folder / "stopped").unlink()
    with static_log(first[2].path) as log, start(witness.folder, log) as again:
        expect(again, first[2].request(ours.size), 503)
        accept(again.folder, again.status()["stopped"]["id"], INVALID)


def witness_keeps_unproven_notes(histories, first, second):
    ours = first[0]
    with cosigned(histories, ours, "--wait=10ms", "--alert-after=50ms") as (witness, log):
        # Honest notes with the other history's proofs are no evidence.
        for honest, false, status in (ours, second[1], 422), (first[1], second[1], 503):
            expect(witness, false.request(ours.size).replace(false.note, honest.note), status)
        expect(witness, second[2].request(), 503)
        until(lambda: second[2].note.decode() in [a["data"]["note"] for a in witness.alerts("unproven")], "unproven")
        expect(witness, ours.request(ours.size), 200)
    with static_log(first[2].path) as log, start(witness.folder, log) as witness:
        check_stopped(histories, witness, first[2], second[2])


def resume_despite_kills(folder, log, recovered):
    """Kill copies of the witness at each sync before it listens, and start them again."""
    for number in itertools.count(1):
        copy = folder.with_name(f"{folder.name}-{number}")
        shutil.copytree(folder, copy)
        with start(copy, log, kill_at=number) as witness:
            if witness.url:
                check(number > 10, "the witness was hardly ever killed")
                return
        with start(copy, log) as witness:
            expect(witness, recovered.request(), 200)
        kept = [(path / "log/checkpoint").read_bytes() for path in copy.glob("recoveries/*")]
        check(kept == [(folder / "log/latest").read_bytes()], f"sync {number}: the dropped records are gone")


def witness_waits_for_acceptance(histories, kept, lost, recovered):
    with cosigned(histories, lost) as (witness, log):
        log.folder = recovered.path
        found, folder = witness.alert("recovery")["data"], witness.folder
        dropped = found["dropped"]
        check((dropped["first"], dropped["count"]) == (kept.size, lost.size - kept.size), found)
        check([event["event"] for event in dropped["events"]] == ["model.created"] * 2 + ["(cut)"], found)
        check(verify(folder / found["proof"], histories.trust, LOST)["recovery"]["id"] == found["id"], found)
        accept(folder, secrets.token_hex(32), INVALID)
    with static_log(recovered.path) as log:
        with start(folder, log) as witness:
            expect(witness, recovered.request(), 503)
            accept(folder, found["id"], 0)
        resume_despite_kills(folder, log, recovered)
        # The accepted recovery binds the witness: the dropped history does not come back.
        log.folder = lost.path
        with start(folder, log, "--wait=10ms") as witness:
            until(lambda: "cannot follow the log" in witness.said(), "the witness has polled")
            expect(witness, lost.request(), 503)
            log.folder = recovered.path
            witness.audited(recovered.size)
            expect(witness, recovered.request(), 200)
            check(witness.alert("recovered")["data"]["index"] == kept.size, "the new records cause no alerts")
    archive = (folder / found["proof"]).with_name("log")
    good("tally", "audit", f"--from-log={archive}", f"--trust={histories.trust}")
    check(History(archive).size == lost.size, "the dropped records are not kept")


def witness_judges_recoveries(histories, kept, other, recovered):
    with cosigned(histories, kept) as (witness, log):  # it had none of the dropped records
        log.folder = recovered.path
        found = witness.alert("recovery")["data"]
        check(found["dropped"]["count"] == 0, found)
        expect(witness, recovered.request(kept.size), 503)
        accept(witness.folder, found["id"], 0)
    with static_log(recovered.path) as log, start(witness.folder, log) as witness:
        expect(witness, recovered.request(kept.size), 200)

    # The recovery does not explain why the other history differs, whichever came first.
    for ours, theirs in (other, recovered), (recovered, other):
        with cosigned(histories, ours) as (witness, log):
            log.folder = theirs.path
            found = verify(witness.folder / witness.alert("fork")["data"]["proof"], histories.trust, FORK)
            check(found["divergence"] < kept.size, found)


def witness_tells_the_acknowledgement(histories, recovered):
    cluster = histories.cluster
    with cosigned(histories, recovered) as (witness, log):
        options = ("--ledger=demo", "--key=" + cluster.key("admin"), "--ack=committed")
        result = cluster.tally("cluster", "acknowledge", *options)
        check(result.status == 0, result.text)
        log.folder = histories.export().path
        alert = witness.alert("acknowledged")
        check(alert["text"].startswith("Recovery acknowledged: "), alert)
        check(alert["data"]["index"] >= recovered.size, alert)
        check(alert["data"]["record"]["event"] == "recovery.acknowledged", alert)


def main():
    with Cluster(nodes=1) as cluster:
        histories = Histories(cluster)
        histories.copy()
        first = [histories.grow() for _ in range(3)]
        histories.run_copy()
        second = [histories.grow(), histories.grow()]
        export_writes_the_proof(histories, first, second[1])
        second.append(histories.grow())
        denial = cluster.append("author", oversized(model("large")), "--record-denial", out=cluster.path("large"))
        check(denial.status == DENIED, denial.text)
        second.append(histories.export())
        check([h.size for h in first] == [h.size for h in second[:3]], "the histories grew at different rates")
        witness_proves_forks(histories, first, second)
        witness_keeps_unproven_notes(histories, first, second)

        histories.recover(second[0])
        recovered = histories.export()
        while recovered.size < second[3].size:  # a shorter log without proofs would only be out of date
            recovered = histories.grow()
        export_reports_the_recovery(histories, second[0], second[3])
        audit_reports_the_recovery(histories, second[3], recovered)
        export_admits_missing_evidence(histories, second[3], recovered)
        witness_waits_for_acceptance(histories, second[0], second[3], recovered)
        witness_judges_recoveries(histories, second[0], first[2], recovered)
        witness_tells_the_acknowledgement(histories, recovered)

        grow(cluster, 600, 100)  # nodes serve no tiles, so export must hash whole pages
        verify(export_over(histories, first[2], FORK) / "fork.tally-fork", histories.trust, FORK)


main()
