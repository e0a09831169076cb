"""The list of stopped versions, which Python reads from the server."""

import subprocess

import pytest
from runner.tile_server import free_address
from support import BIN
from test_eligibility import approved_version, people  # noqa: F401

import tally_ledger
from tally_ledger.errors import NotFoundError, SystemRefusedError, TallyError

pytestmark = pytest.mark.usefixtures("adapter")


@pytest.fixture
def server(cluster):
    address = free_address()
    command = [f"{BIN}/tally", "gateway", f"--listen={address}", "--anonymous=full"]
    with subprocess.Popen(command, env=cluster.env, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline()
            yield f"http://{address}", process
        finally:
            process.terminate()


def test_a_stop_is_listed_and_a_failure_is_no_empty_list(people, server, tmp_path):  # noqa: F811
    url, process = server
    approved_version(people, "reached", tmp_path)
    with tally_ledger.connect(documents=url) as ledger:
        assert ledger.stopped("reached")["items"] == []
        receipt = people.approver.command("quarantine", version="reached/1", cause="safety")
        stopped = ledger.stopped("reached")
        [item] = stopped["items"]
        assert stopped["size"] > receipt.index
        assert item["version"] == "model/reached/version/1"
        assert [(stop["environment"], stop["cause"]["record"]) for stop in item["stops"]] == [
            (None, receipt.index),
            ("production", receipt.index),
        ]
        assert item in ledger.stopped()["items"]
        with tally_ledger.connect(url) as relayed:
            assert relayed.stopped("reached")["items"] == [item]
        with pytest.raises(NotFoundError, match="model/reachde is not registered"):
            ledger.stopped("reachde")
        with (
            tally_ledger.connect(documents=f"{url}/no/such/route") as misdirected,
            pytest.raises(SystemRefusedError),
        ):
            misdirected.stopped("reached")
        process.terminate()
        process.wait()
        with pytest.raises(TallyError) as raised:
            ledger.stopped("reached")
        assert raised.value.retry
    with pytest.raises(NotFoundError):
        people.author.stopped()
