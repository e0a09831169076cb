#!/usr/bin/env python3
"""Goal: the auditor's witness cosigns only what it has audited, and stops only for what the members signed.

Method: a static server has exports that all members signed, honestly or not, and may damage them on the way.
"""

import json
import os
import re
import shutil
import ssl
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.signed_logs import Logs, static_log
from runner.tile_server import free_address
from runner.witness import witness_init, witness_run
from support import check, good, run, until

WATCH = "--watch=" + ",".join(f"model/watched-{n}" for n in range(1, 5))
NEVER = "--interval=1d"  # only a request causes a poll


def expect(witness, body, status, text=b""):
    response = witness.submit(body)
    check(response.status == status and text in response.body, f"not {status}: {response.status} {response.body}")
    return response


def watched(witness):
    return [alert["data"]["record"]["subject"][-1] for alert in witness.alerts("watched")]


def new(logs, name):
    witness_init(logs.folder / ("witness-" + name), logs.trust)
    return logs.folder / ("witness-" + name)


def test_answers(logs):
    """Each request also has the faults that come later in the order of answers."""
    folder, one, two = new(logs, "answers"), logs.size("1"), logs.size("2")
    unsigned = re.sub(rb"(?m)^\S+ \S+/node-[12] .*\n", b"", logs.note("1"))
    without_log = re.sub(rb"(?m)^\S+ \S+/[0-9a-f]{32} .*\n", b"", logs.note("1"))
    check(logs.note("1") not in (unsigned, without_log), "the lines were not removed")
    with static_log(logs, "1") as log, witness_run(folder, log.option, NEVER, "--wait=50ms") as witness:
        witness.audited(one)
        check(witness.copy.get("checkpoint").status == 503, "a checkpoint before any cosignature")
        check(witness.get("add-checkpoint").status == 405, "GET is allowed")
        expect(witness, b"old 0\n", 400)
        expect(witness, b"old 0\n\nno note\n", 400)
        expect(witness, b"old 1\n" + (b"A" * 43 + b"=\n") * 64 + b"\n" + logs.note("1"), 400)
        expect(witness, logs.request("2", 999, b"x" + logs.note("2")), 404)
        late = expect(witness, logs.request("2", 999, logs.note("2").replace(b"/node-", b"/other-")), 503)
        check(late.headers["Retry-After"], "503 without Retry-After")
        expect(witness, logs.request("1", 999, unsigned), 403)
        expect(witness, logs.request("1", 999, without_log), 403)
        expect(witness, logs.request("1", 999), 400, b"old size")
        other = expect(witness, logs.request("1", 5), 409)
        check((other.headers["Content-Type"], other.body) == ("text/x.tlog.size", b"0\n"), f"409: {other}")
        expect(witness, logs.request("1", 5).replace(b"old 5", b"old 0"), 422)
        line = expect(witness, logs.request("1"), 200).body
        check(witness.copy.get("checkpoint").body == logs.note("1") + line, "the copy lacks the cosigned note")
        check(run("tally", "witness", "run", log.option, folder).status == 9, "the folder is not locked")
    with static_log(logs, "2") as log, witness_run(folder, log.option, NEVER, "--wait=60s") as witness:
        expect(witness, logs.request("2"), 409, b"%d\n" % one)
        expect(witness, logs.request("2", one - 1).replace(b"old %d" % (one - 1), b"old %d" % one), 422)
        expect(witness, logs.request("2", one), 200)
        check(f"auditing from record {one}" in witness.said(), "the restart audited from the genesis")
        expect(witness, logs.request("1", one), 409, b"%d\n" % two)
        expect(witness, logs.request("2", two), 200)
        log.name = "3"
        expect(witness, logs.request("3", two), 200)
        check(witness.metric("tally_witness_lag_records") == 0 and not witness.alerts(), "lag or alerts")
        # The cosignature verifies, and the copy is a whole log.
        strict = logs.folder / "strict.trust"
        good(
            "tally", "trust", "witness", f"--trust={logs.trust}", "--add=" + witness.status()["line"], f"--out={strict}"
        )
        for source in witness.copy.url, folder / "log":
            audited = good("tally", "audit", f"--from-log={source}", f"--trust={strict}", "--verbose")
            check("satisfy the trust file" in audited.out, audited.text)
    (folder / "cosigned").unlink()
    lost = run("tally", "witness", "run", log.option, folder)
    check(lost.status == 6 and "new key" in lost.err, f"lost state: {lost.text}")


def test_foreign_lines(logs):
    """Anyone may submit, and a false line by another witness's key would invalidate the served note."""
    false = "\u2014 other.example ".encode() + b"A" * 102 + b"==\n"
    with static_log(logs, "2") as log, witness_run(new(logs, "foreign"), log.option, "--wait=60s") as witness:
        for name, old in ("1", 0), ("2", logs.size("1")):
            line = expect(witness, logs.request(name, old, logs.note(name) + false), 200).body
            check(witness.copy.get("checkpoint").body == logs.note(name) + line, "an unverified line is served")


def test_parallel_requests(logs):
    """Of the requests with the same old size, one succeeds, and the others learn its size."""
    with static_log(logs, "4") as log, witness_run(new(logs, "race"), log.option, "--wait=60s") as witness:
        old, names = 0, ["1", "2", "3", "4"]
        while names:
            with ThreadPoolExecutor(16) as pool:
                answers = list(pool.map(witness.submit, [logs.request(name, old) for name in names * 4]))
            winners = [name for name, answer in zip(names * 4, answers, strict=True) if answer.status == 200]
            check(len(winners) == 1, f"{winners} were cosigned from size {old}")
            old = logs.size(winners[0])
            check(all(a.body == b"%d\n" % old for a in answers if a.status != 200), f"{answers}")
            check(witness.copy.size() == old, "another size is served")
            names = [name for name in names if logs.size(name) > old]


def test_stops(logs, name, kind, error=""):
    """The witness refuses the export `name`, and afterwards also the honest log."""
    folder, two = new(logs, name), logs.size("2")
    with static_log(logs, "2") as log:
        with witness_run(folder, log.option, WATCH, "--wait=60s") as witness:
            expect(witness, logs.request("2"), 200)
            log.name = name
            alert = witness.alert(kind)
            check(not error or (alert["data"]["index"], alert["data"]["error"]) == (two, error), f"{alert}")
            check(name != "decision" or "should be 'deny: " in alert["data"]["cause"], f"{alert}")
            for refused in name, "2", "3":
                expect(witness, logs.request(refused, two), 503, b"stopped signing")
            check(watched(witness) == ["1", "2"], f"an alert about an unverified record: {watched(witness)}")
            check(witness.copy.size() == two and witness.metric("tally_witness_stopped") == 1, "not stopped")
        log.name = name if kind == "level" else "3"
        with witness_run(folder, log.option) as witness:
            until(lambda: alert["text"] in witness.said(), "the witness says why it stopped")
            expect(witness, logs.request("2", two), 503, alert["text"][:30].encode())
            check(witness.status()["signs"] == (kind == "level"), "only a level allows a newer program to sign")


def test_alerts_before_a_fault(logs, name, kind):
    """One step of the audit has both the watched records and the fault."""
    with static_log(logs, name) as log, witness_run(new(logs, "before-" + name), log.option, WATCH) as witness:
        witness.alert(kind)
        check(watched(witness) == ["1", "2"], f"the alerts before the fault in {name}: {watched(witness)}")


def test_submitted_fork(logs):
    folder = new(logs, "submitted")
    with static_log(logs, "3") as log, witness_run(folder, log.option) as witness:
        witness.audited(logs.size("3"))
        expect(witness, logs.request("fork", 0, logs.note("fork").replace(b"/node-", b"/other-")), 403)
        expect(witness, logs.request("1"), 200)
        expect(witness, logs.request("fork"), 422, b"another root")
        expect(witness, logs.request("3", logs.size("1")), 503, b"stopped signing")
        witness.alert("fork")
        check(not witness.status()["signs"], "the fork is not stored")


def test_unresolved_conflict(logs):
    """The log lacks the tiles that would prove the fork, so there is no alert. Monitoring must show the stop."""
    folder, probes = new(logs, "unresolved"), free_address()
    with static_log(logs, "2") as log:
        with witness_run(folder, log.option, "--wait=60s") as witness:
            expect(witness, logs.request("2"), 200)
        (folder / "conflict").write_bytes(logs.note("long-fork"))
        with witness_run(folder, log.option, f"--monitoring={probes}") as witness:
            expect(witness, logs.request("2", logs.size("2")), 503, b"stopped signing")
            check(witness.metric("tally_witness_stopped") == 1, "the metric hides the stop")
            witness.url = f"http://{probes}/"
            check(witness.get("readyz").status == 503 and not witness.alerts("fork"), "ready, or resolved")


def test_damaged_downloads(logs):
    """Nothing that the members did not sign stops the witness or enters its copy."""
    one = logs.size("1")
    fork = (logs.folder / "long-fork/tile/entries/001.p" / str(logs.size("3") % 256)).read_bytes()
    changes = [
        lambda path, body: body[:-1] if "entries" in path else body,
        lambda path, body: body[:-9] + b"x" + body[-8:] if "entries/000" in path else body,
        lambda path, body: fork if "entries/001" in path else body,
        lambda path, body: bytes(len(body)) if "tile/0" in path else body,
        lambda path, body: None if "tile" in path else body,
        lambda path, body: body if "tile" in path else logs.note("fork").replace(b"/node-", b"/other-"),
        lambda path, body: body if "tile" in path else body[:60],
    ]

    def attempt(number):
        with (
            static_log(logs, "1") as log,
            witness_run(new(logs, f"damage-{number}"), log.option, "--wait=60s") as witness,
        ):
            expect(witness, logs.request("1"), 200)
            log.change, log.name = changes[number], "3"
            until(lambda: "cannot follow the log" in witness.said(), f"damage {number} is noticed")
            check(witness.copy.size("latest") == one, f"damage {number} was copied")
            check(witness.copy.get("tile/entries/000").status == 404, "an unverified bundle is served")
            log.change = lambda _, body: body
            expect(witness, logs.request("3", one), 200)
            check(
                witness.copy.get("tile/entries/000").body == (logs.folder / "3/tile/entries/000").read_bytes(), "copy"
            )

    with ThreadPoolExecutor(len(changes)) as pool:
        list(pool.map(attempt, range(len(changes))))


def test_damaged_copy(logs):
    """Damage on the witness's own disk is no fault of the log."""
    folder = new(logs, "disk")
    with static_log(logs, "2") as log:
        with witness_run(folder, log.option, "--wait=60s") as witness:
            expect(witness, logs.request("2"), 200)
        bundle = folder / "log/tile/entries/000"
        bundle.write_bytes(bundle.read_bytes()[:-9] + b"damaged!!")
        shutil.rmtree(folder / "replay")
        log.name = "3"
        with witness_run(folder, log.option, "--wait=60s") as witness:
            expect(witness, logs.request("3", logs.size("2")), 200)
            kept = [path.read_bytes()[-9:] for path in (folder / "log/evidence").iterdir()]
            check(kept == [b"damaged!!"] and not witness.alerts("fault"), "the copy was not repaired")
            shutil.rmtree(folder / "log/tile/0")
            until((folder / "log/tile/0/000").exists, "the running witness restores its tiles")
        shutil.rmtree(folder / "log")
        log.name = "long-fork"
        with witness_run(folder, log.option) as witness:
            witness.alert("fork")


def test_alerts(logs):
    with static_log(logs, "4") as log, witness_run(new(logs, "alerts"), log.option, WATCH) as witness:
        until(lambda: len(watched(witness)) == 4, "all watched events are reported")
        records = [alert["data"]["record"] for alert in witness.alerts("watched")]
        check([r["decision"] for r in records] == ["allowed", "allowed", "denied", "allowed"], f"{records}")
        check(
            witness.alerts("void") and witness.alerts("upgrade") and len(witness.alerts("future")) == 1,
            f"{witness.alerts()}",
        )
    key, first = records[2]["signed_by"].split(":")[1], f"--alerts-from={logs.size('1')}"
    for name, watch, found in ("key", key, ["3"]), ("actor", "principal/author", ["2", "4"]):
        with (
            static_log(logs, "4") as log,
            witness_run(new(logs, name), log.option, "--watch=" + watch, first) as witness,
        ):
            witness.alert("future")
            until(lambda: watched(witness) == found, f"{watch} matches {found}")  # noqa: B023
    for option in "--watch=nothing here", "--exec=true", "--interval=0s":
        refused = run("tally", "witness", "run", log.option, option, logs.folder / "witness-key")
        check(refused.status == 1 and option.split("=")[0] in refused.err, f"{option}: {refused.text}")


def test_silent_log(logs):
    folder = new(logs, "silent")
    with static_log(logs, "1") as log, witness_run(folder, log.option, "--alert-after=200ms", "--wait=10ms") as witness:
        witness.audited(logs.size("1"))
        expect(witness, logs.request("2"), 503)
        until(lambda: logs.note("2").decode() in [a["data"]["note"] for a in witness.alerts("unproven")], "unproven")
        until(lambda: logs.note("2") in [p.read_bytes() for p in folder.glob("unproven/[0-9]*")], "the note is kept")
        check(witness.metric("tally_witness_lag_records") == logs.size("2") - logs.size("1"), "the lag")
        log.change = lambda *_: None
        witness.alert("unreachable")
        expect(witness, logs.request("3"), 503)  # so that `unreachable` is not the last alert before the restart
        until(lambda: logs.note("3").decode() in [a["data"]["note"] for a in witness.alerts("unproven")], "unproven")
        expect(witness, logs.request("1"), 200)
    with static_log(logs, "2") as log, witness_run(folder, log.option) as witness:
        witness.alert("reachable")
        until(lambda: logs.note("2").decode() in [a["data"]["note"] for a in witness.alerts("proven")], "proven")


def test_tls_and_token(logs):
    token, certificate, key = logs.folder / "token", logs.folder / "tls.crt", logs.folder / "tls.key"
    token.write_text("0123456789abcdef\n")
    address = free_address()
    good("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=witness", "-out", certificate,
         "-keyout", key, "-addext", "subjectAltName=IP:" + address.split(":")[0])  # fmt: skip
    options = [f"--token-file={token}", f"--tls-cert={certificate}", f"--tls-key={key}", "--wait=60s"]
    with static_log(logs, "1") as log, witness_run(new(logs, "tls"), log.option, *options, address=address) as witness:
        witness.tls = witness.copy.tls = ssl.create_default_context(cafile=certificate)
        expect(witness, logs.request("1"), 200)
        tile = f"tile/entries/000.p/{logs.size('1')}"
        check({witness.copy.get(tile).status, witness.get("metrics").status} == {401}, "served without the token")
        witness.copy.token = token.read_text().strip()
        check(witness.copy.get(tile).headers["Cache-Control"].startswith("private"), "a shared cache may store it")
        good("openssl", "genpkey", "-algorithm", "RSA", "-out", key)  # not the certificate's type
        done = run("tally", "witness", "run", new(logs, "rsa"), log.option, f"--listen={free_address()}", *options[:3])
        check(done.status == 1 and "not match the certificate" in done.text, done.text)


def test_init(logs):
    folder = logs.folder / "witness-init"
    words = ["tally", "witness", "init", f"--trust={logs.trust}", folder]
    check(run(*words, "--name=a b").status == 1 and not folder.exists(), "a name with a space")
    made = json.loads(good(*words, "--name=a.example", "--json").out)
    check(made["line"].startswith("witness a.example a.example+") and made["cosigned"] == 0, f"{made}")
    check((folder / "key").stat().st_mode & 0o777 == 0o600, "others can read the key")
    check(run(*words, "--name=a.example").status == 13, "the key was replaced")
    check(run("tally", "witness", "status", logs.folder).status == 7, "any folder is a witness")
    lax = logs.folder / "lax.trust"
    lax.write_text(re.sub(r"(?m)^quorum .*", "quorum none", logs.trust.read_text()))
    check(run("tally", "witness", "init", "--name=a", f"--trust={lax}", logs.folder / "lax").status == 1, "no quorum")


def main():
    os.environ.pop("TALLY_TRUST", None)
    # Each witness syncs its whole file system when it starts, which takes seconds on a busy disk.
    with tempfile.TemporaryDirectory(dir="/dev/shm" if os.access("/dev/shm", os.W_OK) else None) as folder:
        logs = Logs(Path(folder))
        test_init(logs)
        test_answers(logs)
        test_foreign_lines(logs)
        test_parallel_requests(logs)
        test_stops(logs, "decision", "fault", "E_MISMATCH")
        test_stops(logs, "signature", "fault", "E_SIGNATURE")
        test_stops(logs, "level", "level", "E_LEVEL")
        test_stops(logs, "fork", "fork")
        test_stops(logs, "long-fork", "fork")
        for name, kind in ("decision", "fault"), ("signature", "fault"), ("level", "level"):
            test_alerts_before_a_fault(logs, name, kind)
        test_submitted_fork(logs)
        test_unresolved_conflict(logs)
        test_damaged_downloads(logs)
        test_damaged_copy(logs)
        test_alerts(logs)
        test_silent_log(logs)
        test_tls_and_token(logs)


main()
