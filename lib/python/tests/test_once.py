"""Replicas that record the same event, and stops that are repeated."""

import socket
import urllib.parse
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from support import Cluster, digest, good, until

import tally_ledger
from tally_ledger.errors import ConflictError, DeniedError, InvalidError, NotApprovedError


def test_eight_replicas_share_one_record(cluster: Cluster, tmp_path: Path) -> None:
    name, file = f"code-{uuid.uuid4().hex[:8]}", tmp_path / "train.py"
    file.write_text(name)

    def register(_replica: int) -> int:
        with tally_ledger.connect(key=cluster.key("author")) as ledger:
            return ledger.command("code register", tmp_path, code=name, once=True).index

    with ThreadPoolExecutor(8) as pool:
        assert len(set(pool.map(register, range(8)))) == 1
    file.write_text("other code")
    with pytest.raises(ConflictError, match="other files"):
        register(0)
    records = good("tally", "log", "--fresh", "--json", f"--subject=code/{name}").out
    assert len(records.splitlines()) == 1


def test_a_repeated_stop_fails_after_it_was_undone(
    cluster: Cluster, service: tuple[str, Path]
) -> None:
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        stop = admin.draft("principal suspend", principal=service[0], cause="misuse")
        assert admin.record(stop).index == admin.record(stop).index
        admin.command("principal reinstate", principal=service[0])
        with pytest.raises(ConflictError, match="may have been undone"):
            admin.record(stop)


@pytest.mark.usefixtures("adapter")
def test_a_repeated_removal_fails_after_the_alias_was_set_again(
    ledger: tally_ledger.Ledger,
) -> None:
    alias = {"model": "scorer", "alias": "returning"}
    ledger.command("alias set", version="scorer/1", **alias)
    removal = ledger.draft("alias remove", **alias)
    assert ledger.record(removal).index == ledger.record(removal).index
    ledger.command("alias set", version="scorer/1", **alias)
    with pytest.raises(ConflictError, match="may have been undone"):
        ledger.record(removal)
    ledger.command("alias remove", **alias)


@pytest.mark.usefixtures("adapter")
def test_a_late_pass_is_reported_and_not_recorded_again(
    cluster: Cluster, ledger: tally_ledger.Ledger, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    ledger.command("model create", model="late", owner="author", risk_tier="low")
    ledger.register(model="late", version="1", base="tiny-llama", root=digest("late"))
    test = {"version": "late/1", "category": "quality", "suite": "s", "tests": digest("t")}
    queued, posted = (ledger.draft("evaluate", result="passed", **test) for _ in range(2))
    key, outbox = cluster.key("author"), tmp_path / "outbox"
    node = urllib.parse.urlsplit(cluster.urls[0])
    with socket.socket() as closed:
        closed.bind((node.hostname, 0))
        away = f"{node.scheme}://{node.hostname}:{closed.getsockname()[1]}"
        with tally_ledger.connect(away, key=key, outbox=outbox) as job:
            job.post(queued)
    failure = ledger.command("evaluate", result="failed", **test)
    late = ledger.record(posted, dry_run=True).late
    assert late is not None
    assert late.restriction_index == failure.index
    assert late.claimed_time is not None
    assert round(late.claimed_time.timestamp() * 1000) == int(posted["claimed_time_ms"])
    assert late.claimed_time < late.restriction_time
    assert ledger.command("evaluate", result="passed", dry_run=True, **test).late is None

    with tally_ledger.connect(key=key, outbox=outbox) as job:
        until(lambda: job.waiting().events == 0, "the outbox is empty")
        assert caplog.text.count("denied as late") == 1
        with pytest.raises(InvalidError, match="denied as late"):
            job.command("evaluate", result="passed", once=True, **test)
        with pytest.raises(DeniedError, match="late_event"):
            job.post(posted).result()
    assert caplog.text.count("denied as late") == 2


@pytest.mark.usefixtures("adapter")
def test_a_job_with_a_request_and_a_rollback_can_be_repeated(
    cluster: Cluster, ledger: tally_ledger.Ledger
) -> None:
    def four(step: Callable[[], Any]) -> int:
        """Return the only record of a step that runs four times at once, and then again."""
        with ThreadPoolExecutor(4) as pool:
            (index,) = {*pool.map(lambda _: step().index, range(4)), step().index}
        return int(index)

    def request(version: str) -> int:
        root, where = digest(version), {"environment": "production", "once": True}
        names = {"model": "again", "version": version[-1], "base": "tiny-llama"}
        four(lambda: ledger.register(root=root, once=True, **names))
        return four(lambda: ledger.request(version, **where))

    def release(version: str, approver: tally_ledger.Ledger) -> None:
        index = request(version)
        assert ledger.wait_for_decision(index, timeout=0).state == "open"
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(ledger.wait_for_decision, index, timeout=60)
            approver.command("approve", version=version)
            assert waiting.result().state == "ready"
        four(lambda: ledger.command("promote", version=version, once=True))
        assert request(version) == index
        assert ledger.wait_for_decision(index, timeout=60)
        ledger.command("deploy start", endpoint="again", version=version, deployment=version[-1])
        ledger.command("deploy activate", endpoint="again", root=digest(version))

    ledger.command("model create", model="again", owner="author", risk_tier="low")
    ledger.command("endpoint register", endpoint="again", environment="production", kind="online")
    with tally_ledger.connect(key=cluster.key("approver")) as approver:
        release("again/1", approver)
        release("again/2", approver)
        rejected = request("again/3")
        rejection = approver.command("reject", version="again/3", cause="safety")
    decision = ledger.wait_for_decision(rejected, timeout=60)
    assert (bool(decision), decision.state, decision.index) == (False, "rejected", rejection.index)
    with pytest.raises(NotApprovedError, match="rejected"):
        request("again/3")
    four(
        lambda: ledger.command("deploy rollback", endpoint="again", from_="again/2", cause="safety")
    )
    log = good("tally", "log", "--fresh", "--json", "--subject=endpoint/again").out
    assert len(log.splitlines()) == 6
