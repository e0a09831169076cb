"""Drafts that are posted while the ledger is down."""

import json
import socket
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

import pytest
from support import Cluster, digest, until

import tally_ledger
from tally_ledger.errors import DeadlineError, DeniedError, InvalidError, SystemRefusedError

pytestmark = pytest.mark.usefixtures("adapter")


@pytest.fixture
def nowhere(cluster: Cluster) -> Iterator[str]:
    """The URL of a node that is down."""
    node = urllib.parse.urlsplit(cluster.urls[0])
    with socket.socket() as closed:
        closed.bind((node.hostname, 0))
        yield f"{node.scheme}://{node.hostname}:{closed.getsockname()[1]}"


def test_an_outage_delays_a_version_with_its_result_and_its_stop(
    cluster: Cluster, nowhere: str, tmp_path: Path
) -> None:
    own = {"key": cluster.key("author"), "outbox": tmp_path / "outbox"}
    model = {"model": "offline", "base": "tiny-llama"}
    with tally_ledger.connect(**own) as ledger:
        ledger.command("model create", model="offline", owner="author", risk_tier="low")
        ledger.register(**model, version="1", root=digest("offline 1"))
    report = tmp_path / "results.json"
    harness = {"results": {"qa": {"acc,none": 0.5}}, "configs": {"qa": {"task": "qa"}}}
    measured = {"model_name": "a/b", "config": {"model": "hf", "model_args": "pretrained=a/b"}}
    report.write_text(json.dumps(harness | {"versions": {"qa": 1}} | measured))
    with tally_ledger.connect(nowhere, **own, timeout=0.3) as ledger:
        with pytest.raises(DeadlineError):
            ledger.register(**model, version="2", root=digest("offline 2"))
        with pytest.raises(DeadlineError):
            ledger.draft("revoke", version="offline/1", cause="safety")
        assert ledger.waiting().events == 0
        ledger.post(ledger.draft("register", **model, version="2", root=digest("offline 2")))
        result = ledger.draft("evaluate", version="offline/2", category="quality", report=report)
        assert "drafted offline" in result["evaluation_recorded"]["measured_model"]
        ledger.post(result)
        ledger.post(ledger.draft("quarantine", version="offline/2", cause="safety"))
    outcomes = []
    with tally_ledger.connect(**own, left_over=outcomes.append) as ledger:
        until(lambda: len(outcomes) == 3, "the outbox is sent")
        assert [outcome.result().subject for outcome in outcomes] == ["model/offline/version/2"] * 3
        assert ledger.denials() == []
    with tally_ledger.connect(key=own["key"]) as ledger:
        assert ledger.document(digest(report.read_text())) == report.read_bytes()
        with pytest.raises(InvalidError, match="only an outbox"):
            ledger.record(result)


def test_a_draft_does_not_wait_for_the_whole_timeout(
    cluster: Cluster, nowhere: str, tmp_path: Path
) -> None:
    own = {"key": cluster.key("author"), "outbox": tmp_path / "outbox"}
    result = {"category": "quality", "report": {"suite": "s", "tests": "t", "metrics": {"a": 1}}}
    with tally_ledger.connect(**own) as ledger:
        ledger.draft("evaluate", "scorer/1", **result)
    with tally_ledger.connect(nowhere, **own, timeout=3600) as ledger:
        ledger.post(ledger.draft("evaluate", "scorer/1", **result))
        assert ledger.waiting().events == 1


def test_a_copy_without_the_authors_of_its_weights_is_held_back(
    cluster: Cluster, nowhere: str, tmp_path: Path
) -> None:
    own = {"key": cluster.key("author"), "outbox": tmp_path / "outbox"}
    files = {"model": "copied", "base": "tiny-llama", "root": digest("copied")}
    with tally_ledger.connect(**own) as ledger:
        ledger.command("model create", model="copied", owner="author", risk_tier="low")
        ledger.register(**files, version="1", authors=["deployer"])
    with tally_ledger.connect(nowhere, **own, timeout=0.3) as ledger:
        ledger.post(ledger.draft("register", **files, version="2"))
    with tally_ledger.connect(**own) as ledger:
        until(lambda: not ledger.waiting().events, "the outbox is sent")
        [denial] = ledger.denials()
        assert "the authors of its weights (deployer)" in denial["why"]
        again = ledger.register(**files, version="2").record["event"]["event"]
        assert again["version_registered"]["authors"] == ["principal/deployer"]


def test_a_denial_is_kept_until_it_is_seen(
    cluster: Cluster, nowhere: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    own = {"key": cluster.key("author"), "outbox": tmp_path / "outbox"}
    with tally_ledger.connect(nowhere, **own, timeout=0.3) as ledger:
        with pytest.raises(DeadlineError, match="manifest root of model/scorer/version/none"):
            ledger.draft("quarantine", version="scorer/none", cause="safety")
        ledger.remember("model/scorer/version/none", root=digest("stale"))
        stop = ledger.draft("quarantine", version="scorer/none", cause="safety")
        ledger.post(stop)
    with tally_ledger.connect(**own) as ledger:
        until(lambda: not ledger.waiting().events, "the outbox is sent")
    assert "about model/scorer/version/none" in caplog.text
    with tally_ledger.connect(**own) as ledger:
        assert "not acknowledged" in caplog.text
        [denial] = ledger.denials()
        assert denial["is_stop"]
        assert ledger.acknowledge(denial["event_hash"])
        assert isinstance(ledger.post(stop).exception(), DeniedError)
        with pytest.raises(DeniedError):
            ledger.record(stop)
        assert ledger.denials() == []


def test_an_unreachable_log_is_temporary(cluster: Cluster) -> None:
    with tally_ledger.connect(key=cluster.key("author")) as ledger:
        receipt = ledger.command("model create", model="unread", owner="author", risk_tier="low")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(SystemRefusedError) as raised:
            tally_ledger.refresh(receipt, log=f"http://127.0.0.1:{closed.getsockname()[1]}")
    assert raised.value.retry


def test_an_unreachable_document_server_is_temporary(cluster: Cluster) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        with (
            tally_ledger.connect(key=cluster.key("author"), documents=url) as ledger,
            pytest.raises(SystemRefusedError) as raised,
        ):
            ledger.document(digest("any"))
    assert raised.value.retry
