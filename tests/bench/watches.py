"""Measures how soon watchers learn of a revocation, and what they cost the ledger."""
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

from runner.watchers import Ledger, Watchers
from support import check

from loads import load_tally
from measures import SINGLES, say

PROCESSES = 10  # that share the watches
SETTLE_S = 8  # after which every watch has had a whole turn


@dataclass
class Delays:
    """The milliseconds until each watcher had its no, in ascending order."""
    acknowledged: list[float]  # from the end of the command that revoked
    sent: list[float]  # from its start


@contextlib.contextmanager
def watching(ledger: Ledger, roots: list[str]) -> Iterator[list[Watchers]]:
    with contextlib.ExitStack() as stack:
        programs = []
        for share in filter(None, (roots[i::PROCESSES] for i in range(PROCESSES))):
            programs.append(stack.enter_context(ledger.watch(share)))
            check(programs[-1].opened(len(share)), "the watches did not open")
        time.sleep(SETTLE_S)
        yield programs


def check_running(programs: list[Watchers]) -> None:
    ends = [end for program in programs for end in program.events("no", "error")]
    check(not ends, f"{len(ends)} watches ended too early: {ends[:1]}")


def delays(ledger: Ledger, programs: list[Watchers], revoke: Callable[[], None], kill: str) -> Delays:
    """`kill` is "", or says whether the leader is killed right "before" or right "after" the command that revokes."""
    leader = ledger.leader()
    process = int(pathlib.Path(ledger.cluster.path(leader + ".pid")).read_text(encoding="ascii"))
    check_running(programs)
    sent_ms = 1000 * time.monotonic()
    if kill == "before":
        os.kill(process, signal.SIGKILL)
    revoke()
    acknowledged_ms = 1000 * time.monotonic()
    if kill == "after":
        os.kill(process, signal.SIGKILL)
    ends = [end for program in programs for end in program.ends()]
    check(all(end.kind == "no" for end in ends), f"a watch failed: {[end for end in ends if end.kind != 'no'][:1]}")
    if kill:
        ledger.cluster.local("kill", "--node=" + leader)  # waits until the process has released its database
        ledger.cluster.local("restart", "--node=" + leader)
        ledger.cluster.wait()
    times = sorted(end.time_ms for end in ends)
    return Delays([max(0, at - acknowledged_ms) for at in times], [at - sent_ms for at in times])


def one_artifact(ledger: Ledger, count: int, name: str, kill: str) -> Delays:
    say(f"watching one artifact: {name}")
    with watching(ledger, [ledger.approve("low/" + name)] * count) as programs:
        return delays(ledger, programs, partial(ledger.revoke, "low/" + name), kill)


def approve_many(ledger: Ledger, count: int, base: str) -> list[str]:
    """Artifacts that are built on one new base, whose revocation ends all of their approvals."""
    say(f"approving {count} artifacts")
    ledger.add_base(base)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda number: ledger.approve(f"low/{base}-{number}", base), range(count)))


def many_artifacts(ledger: Ledger, roots: list[str], base: str, kill: str) -> Delays:
    say(f"watching {len(roots)} artifacts")
    revoke = partial(ledger.record, "approver", f"base status --base={base} --status=revoked --with=keys/admin")
    with watching(ledger, roots) as programs:
        return delays(ledger, programs, revoke, kill)


def idle_records(ledger: Ledger, roots: list[str], seconds: int) -> int:
    """The records that an idle ledger adds in this time."""
    def records() -> int:
        return int(max(node["records"] for node in ledger.cluster.status()["nodes"]))

    say(f"watching an idle ledger for {seconds} s")
    with watching(ledger, roots) as programs:
        before = records()
        time.sleep(seconds)
        check_running(programs)
        return records() - before


def append_ratio(ledger: Ledger, roots: list[str], seconds: int) -> float:
    """The rate of appends with the watchers, divided by that without them."""
    def rate() -> float:
        return float(load_tally(ledger.cluster, SINGLES, seconds)["events_per_second"])

    say("appending without and with watchers")
    alone = rate()
    with watching(ledger, roots) as programs:
        watched = rate()
        check_running(programs)
    return watched / alone
