#!/usr/bin/env python3
"""Goal: no client that keeps a position in the log misses a record of a recovered ledger.

Method: a single node is recovered twice from one snapshot, while a gateway, followers, watching
gates and a witness keep running with the first trust file.
"""

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.histories import Histories, History
from runner.http_api import serve, token
from runner.watchers import POLICY, Ledger
from support import SOURCE, Cluster, check, good, run, until

INVALID, STALE, WRONG_LEDGER, REVOKED, LOST = 1, 17, 19, 21, 31
IDLE = ("sh", "-c", "echo; exec sleep 600")


@contextlib.contextmanager
def running(name: str, *words: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run a program whose output goes to the files NAME.out and NAME.err."""
    with (
        Path(f"{name}.out").open("wb") as out,
        Path(f"{name}.err").open("wb") as err,
        subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True) as process,
    ):
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)


def said(name: str) -> str:
    return Path(name).read_text(encoding="utf-8")


def page(query: str, route: str = "records") -> Any:
    url = f"{os.environ['TALLY_GATEWAY']}/v1/{route}?{query}"
    return good("curl", "-sS", "--oauth2-bearer", os.environ["TALLY_TOKEN"], url).json()


def have_the_log() -> None:
    """Wait until each follower that lets a repeated index replace its tail has the node's log."""

    def times(records: Iterable[Any]) -> list[int]:
        found: list[int] = []
        for record in records:
            found[record["index"] :] = [record["time_ms"]]
        return found

    def kept(name: str) -> list[int]:
        return times(map(json.loads, said(f"{name}.out").split("\n")[:-1]))

    until(lambda: kept("log") == kept("curl") == times(page("limit=500")["records"]), "the followers have the log", 120)


def returns(query: str, index: int) -> Any:
    found = page(query)
    check(found.get("lost_from") == found["records"][0]["index"] == index, f"{query}: {found}")
    check("lost_from" not in page(f"cursor={found['cursor']}"), "the new cursor is lost too")
    return found


def positions_are_moved_back(histories: Histories, kept: int, early: Any, late: Any) -> None:
    returns(f"from={late['next']}&wait=25", kept)
    returns(f"cursor={late['cursor']}&wait=25", kept)
    check(run("tally", "log", f"--from={late['next']}").status == LOST, "an index beyond the log")
    check("lost_from" not in page(f"cursor={early['cursor']}"), "a cursor before the loss")
    while histories.grow().size <= late["next"]:
        pass
    returns(f"cursor={late['cursor']}", kept)
    check(page(f"cursor={late['cursor']}&subject=model/none")["lost_from"] == kept, "a filter hides the loss")
    check(page(f"from={late['next']}")["first_recovery"] == kept, "an index gets no hint")
    check(f"--from={kept}" in good("tally", "log", f"--from={late['next']}").err, "--from gets no hint")
    check(page(f"cursor=1-{2**62}-1")["code"] == STALE, "a node that lacks the cursor's recovery")
    for cursor in ("1", "1-0-0-", "1-0-1", "1--1-1", f"{2**64}-0-0", "1-0-0&from=1"):
        check(page(f"cursor={cursor}")["code"] == INVALID, cursor)


def is_no_failed_audit(status: int, *options: str) -> None:
    result = run("tally", "report", "denied", "--state=audited", *options)
    check(result.status == status and "failed the audit" not in result.text, result.text)


def the_whole_ledger_id_is_compared(histories: Histories, snapshot: History) -> None:
    ledger_id = histories.cluster.status()["ledger_id"]
    other = ledger_id[:-1] + ("1" if ledger_id.endswith("0") else "0")
    Path("other.trust").write_text(said(histories.trust).replace(ledger_id, other), encoding="utf-8")
    result = run("tally", "audit", "--state=other", "--trust=other.trust", f"--from-log={snapshot.path}")
    check(result.status == WRONG_LEDGER and not Path("other/checkpoint").exists(), result.text)


@contextlib.contextmanager
def witness_accepts(net: str) -> Iterator[None]:
    """The tile server reaches the witness before the witness has seen the recovery."""
    log, url = f"{net}.9:7900", f"{net}.9:7901"
    line = good("tally", "witness", "init", "--name=audit.example/w", "w").out.strip()
    good("cp", os.environ["TALLY_TRUST"], "w.trust")
    good("tally", "trust", "witness", "--trust=w.trust", f"--add={line}", f"--url=http://{url}", f"--log-url=http://{log}")
    tiles = ("tally", "tiles", f"--listen={log}", "--interval=1s", "--trust=w.trust")
    witness = ("tally", "witness", "run", f"--from-log=http://{log}", f"--listen={url}", "w")
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(running("witness", *witness))
        with running("tiles", *tiles, "tiles"):
            until(Path("tiles/checkpoint").exists, "a witnessed checkpoint")
        yield
        stack.enter_context(running("tiles", *tiles, "new-tiles"))
        status = ("tally", "witness", "status", "--json", "w")
        stopped = until(lambda: run(*status).json().get("stopped"), "the witness stops")
        good("tally", "witness", "accept", f"--recovery={stopped['data']['id']}", "w")
        first.terminate()
        first.wait()
        stack.enter_context(running("witness", *witness))
        until(Path("new-tiles/checkpoint").exists, "the recovered log is witnessed", 120)
        check("key in the trust file's" not in said("tiles.err"), said("tiles.err"))


def follow_through_recoveries(cluster: Cluster, stack: contextlib.ExitStack) -> None:
    ledger, histories = Ledger(cluster), Histories(cluster)
    ledger.approve("low/1")
    artifact = "files/low/1"
    snapshot, early = histories.grow(), page("limit=2")
    people = [page("limit=1", "people")["next"]]
    the_whole_ledger_id_is_compared(histories, snapshot)
    stack.enter_context(running("log", "tally", "log", "--follow", "--json"))
    stack.enter_context(running("curl", f"{SOURCE}/docs/examples/curl/follow.sh", "cursor"))
    for _ in range(6):
        histories.grow()
    good("tally", "audit", "--state=audited")
    is_no_failed_audit(STALE, f"--from-log={snapshot.path}")
    gates = [
        stack.enter_context(running("watch", "tally", "check", "--watch", "--environment=production", artifact)),
        stack.enter_context(running("exec", "tally", "exec", "--environment=production", artifact, "--", *IDLE)),
    ]
    until(lambda: said("watch.out") and said("exec.out"), "the gates say yes")
    have_the_log()
    late = page("limit=500")
    people.append(page("limit=1", "people")["next"])
    with witness_accepts(cluster.env["TALLY_NET"].removesuffix(".0/24")):
        histories.recover(snapshot)
        ledger.revoke("low/1")
    check([gate.wait(120) for gate in gates] == [REVOKED, REVOKED], said("watch.err") + said("exec.err"))
    is_no_failed_audit(LOST)
    positions_are_moved_back(histories, snapshot.size, early, late)
    until(lambda: "items" in page(f"cursor={people[0]}", "people"), "a list continues whose records were kept")
    check(page(f"cursor={people[1]}", "people").get("code") == LOST, "a list continues whose records were lost")
    have_the_log()
    check("was recovered" in said("log.err") and "was recovered" in said("curl.err"), "the loss is not reported")

    late = page("limit=500")
    histories.recover(snapshot)
    returns(f"cursor={late['cursor']}", snapshot.size)
    have_the_log()


def main() -> None:
    with contextlib.ExitStack() as stack:
        policy = Path(stack.enter_context(tempfile.TemporaryDirectory()), "policy.yaml")
        policy.write_text(POLICY, encoding="utf-8")
        cluster = stack.enter_context(Cluster(nodes=1, options=[f"--policy={policy}"]))
        os.chdir(cluster.dir)
        os.environ.update(TALLY_CLUSTER=cluster.env["TALLY_CLUSTER"], TALLY_TOKEN=token("follower", "full"))
        os.environ.update(TALLY_TRUST=cluster.env["TALLY_TRUST"], TALLY_CA=cluster.env["TALLY_TRUST"])
        os.environ["TALLY_GATEWAY"] = "http://" + stack.enter_context(serve("--tokens=tokens"))
        follow_through_recoveries(cluster, stack)


main()
