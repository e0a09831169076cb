"""Followers of a ledger that is recovered or forked, and of a node that gives false pages."""

import asyncio
import contextlib
import copy
import dataclasses
from pathlib import Path

import pytest
from runner.histories import Histories
from runner.mock_node import CODE, decode, encode, forward, responder
from runner.status_world import Cosigner
from support import Cluster, model

import tally_ledger
from tally_ledger import _pages, aio
from tally_ledger._tally import lib
from tally_ledger.errors import (
    DeadlineError,
    DeniedError,
    LostError,
    ProofError,
    SplitViewError,
    TallyError,
)


def test_a_follower_returns_to_the_recovery(caplog):
    with Cluster(nodes=1) as cluster:
        histories = Histories(cluster)
        snapshot, lost = histories.grow(), histories.grow()
        with tally_ledger.connect(
            cluster=cluster.env["TALLY_CLUSTER"], trust=histories.trust, ca=histories.trust
        ) as ledger:
            cursor, running = tally_ledger.Cursor(), ledger.follow(lost.size - 1)
            assert len(list(ledger.follow(cursor, wait=False))) == cursor.next == lost.size
            assert next(running)["index"] == lost.size - 1
            histories.recover(snapshot)
            while histories.grow().size <= lost.size:
                pass
            assert next(running)["index"] == snapshot.size
            assert "was recovered" in caplog.text
            with pytest.raises(LostError):
                next(ledger.follow(cursor))
            assert next(ledger.follow(cursor))["index"] == snapshot.size


LOG, PROVE, PAGE = 3, 4, 6  # fields of Request and Response
RECORDS, NEXT, SIZE = 1, 2, 3  # of LogResponse
TO, TYPE = 2, 4  # of LogRequest
SUBJECT = "model/followed"


class World:
    """A ledger of one node, whose followed model has records that are not consecutive."""

    def __init__(self, cluster):
        self.url, self.trust = cluster.env["TALLY_CLUSTER"], cluster.env["TALLY_TRUST"]
        with self.connect(key=cluster.key("author")) as ledger:
            for number in range(4):
                denied = model("followed") | {"claimed_time_ms": number + 1}
                with contextlib.suppress(DeniedError):
                    ledger.record(denied, record_denial=True)
                ledger.record(model(f"followed-{number}"))
            self.log = list(ledger.follow(wait=False))

    def connect(self, **options):
        defaults = {"cluster": self.url, "trust": self.trust, "ca": self.trust}
        return tally_ledger.connect(**defaults | options)

    def records(self):
        """Return the encoded records from the beginning of the log."""
        return decode(forward(self.url, {LOG: encode({5: 1000})})[PAGE])[RECORDS]


@pytest.fixture(scope="module")
def world():
    with Cluster(nodes=1) as cluster:
        yield World(cluster)


@pytest.fixture(autouse=True)
def no_settings(monkeypatch):
    for name in ("TALLY_CA", "TALLY_TRUST"):
        monkeypatch.delenv(name, raising=False)


@contextlib.contextmanager
def relayed(url, trust, change, *, recoveries=False):
    """Yield a Ledger behind a relay, which passes each page of the log through `change`."""

    def respond(request):
        response = forward(url, request)
        if LOG in request and (TYPE in decode(request[LOG])) == recoveries:
            page = decode(response[PAGE])
            records = page.get(RECORDS, [])
            page[RECORDS] = records if isinstance(records, list) else [records]
            change(page)
            response[PAGE] = encode(page)
        return response

    with responder(respond) as relay, tally_ledger.connect(cluster=relay, trust=trust) as ledger:
        yield ledger


def altered(record):
    """Return a well-formed record with another time."""
    fields = decode(record)
    return encode(fields | {2: fields[2] + 1})


LIES = {
    "alter": lambda records, at: [*records[:at], altered(records[at]), *records[at + 1 :]],
    "drop": lambda records, at: records[:at] + records[at + 1 :],
    "repeat": lambda records, at: records[: at + 1] + records[at:],
    "replace": lambda records, at: [*records[:at], records[at - 1], *records[at + 1 :]],
    "rotate": lambda records, at: records[at or 1 :] + records[: at or 1],
}


@pytest.mark.parametrize("adjusts_next", [False, True])
@pytest.mark.parametrize("lie", LIES)
def test_no_false_page_is_yielded(world, lie, adjusts_next):
    start, end = len(world.log) - 3, len(world.log)
    # A page that only ends early is a delay.
    for at in range(end - start - (lie == "drop" and adjusts_next)):

        def change(page, at=at):
            page[RECORDS] = LIES[lie](page[RECORDS][: end - start], at)
            page[NEXT] = start + len(page[RECORDS]) if adjusts_next else end

        cursor = tally_ledger.Cursor(start)
        with relayed(world.url, world.trust, change) as ledger, pytest.raises(ProofError):
            next(ledger.follow(cursor))
        assert cursor == tally_ledger.Cursor(start)


@pytest.mark.parametrize("lie", ["alter", "repeat", "replace", "rotate", "foreign", "replay"])
def test_no_false_record_passes_a_filter(world, lie):
    with world.connect() as ledger:
        matching = [record["index"] for record in ledger.follow(subject=SUBJECT, wait=False)]
    assert len(matching) == 4
    everything = world.records()
    other = next(one["index"] for one in world.log if f"{SUBJECT}-3" in str(one))
    lies = LIES | {
        "foreign": lambda records, _: [*records, everything[other]],
        "replay": lambda records, _: [everything[matching[0]], *records],
    }
    for at in (0, 2):

        def change(page, at=at):
            page[RECORDS] = lies[lie](page[RECORDS], at)

        with relayed(world.url, world.trust, change) as ledger, pytest.raises(ProofError):
            next(ledger.follow(matching[1], subject=SUBJECT))


def test_records_without_a_checkpoint_do_not_delay_earlier_ones(world):
    with world.connect() as ledger:
        size = ledger.status().records

    def respond(request):
        if PROVE in request and decode(request[PROVE]).get(1, 0) >= size:
            return {CODE: lib.TALLY_E_QUORUM}
        response = forward(world.url, request)
        if LOG in request and TYPE not in decode(request[LOG]):
            page = decode(response[PAGE]) | {SIZE: size + 1}
            if TO not in decode(request[LOG]):
                page |= {RECORDS: [*page.get(RECORDS, []), b"not cosigned"], NEXT: size + 1}
            response[PAGE] = encode(page)
        return response

    cursor = tally_ledger.Cursor()
    with (
        responder(respond) as relay,
        world.connect(cluster=relay, ca=None) as ledger,
        pytest.raises(DeadlineError, match="cosigned"),
    ):
        list(ledger.follow(cursor, wait=False))
    assert cursor.next == size


def test_asyncio_verifies_too(world):
    async def first(ledger):
        return await anext(aio.Ledger(ledger).follow())

    def change(page):
        page[RECORDS] = LIES["alter"](page[RECORDS], 3)

    with relayed(world.url, world.trust, change) as ledger, pytest.raises(ProofError):
        asyncio.run(first(ledger))


@pytest.mark.parametrize("size", [1, 3, 8])
def test_pages_of_any_size_and_start_are_proven(world, monkeypatch, size):
    monkeypatch.setattr(_pages, "PAGE", size)
    with world.connect() as ledger:
        for start in range(size):
            expected = world.log[start:]
            assert list(ledger.follow(start, wait=False))[: len(expected)] == expected


def test_a_cursor_keeps_its_three_fields(world):
    cursor = tally_ledger.Cursor()
    with world.connect() as ledger:
        next(ledger.follow(cursor))
        assert dataclasses.astuple(cursor) == tuple(vars(cursor).values()) == (1, 0, 0)
        for stored in (tally_ledger.Cursor(1, 0, 0), copy.deepcopy(cursor)):
            assert next(ledger.follow(stored)) == world.log[1]


def test_without_a_trust_file_the_records_come_with_a_warning(world, caplog):
    with world.connect(trust=None) as ledger:
        assert next(ledger.follow()) == world.log[0]
    assert "unverified" in caplog.text


def test_the_trust_file_decides(world, other_trust, tmp_path):
    witnessed = Cosigner(tmp_path).require(world.trust, tmp_path / "w.trust", "http://127.0.0.1:1")
    with world.connect(trust=witnessed) as ledger:  # the witness has cosigned nothing
        assert next(ledger.follow(wait=False)) == world.log[0]
    with world.connect(trust=other_trust) as ledger, pytest.raises(TallyError):
        next(ledger.follow())


def test_an_expired_trust_file_still_verifies_with_a_warning(world, tmp_path, caplog):
    expired = tmp_path / "expired.trust"
    text = Path(world.trust).read_text()
    expired.write_text(text.replace("# tally config", "# tally expires 1000\n# tally config", 1))
    with world.connect(trust=expired) as ledger:
        assert next(ledger.follow()) == world.log[0]
    assert "expired" in caplog.text

    def change(page):
        page[RECORDS] = LIES["alter"](page[RECORDS], 3)

    with relayed(world.url, expired, change) as ledger, pytest.raises(ProofError):
        next(ledger.follow())


def test_a_fork_and_an_invented_recovery_are_refused():
    with Cluster(nodes=1) as cluster:
        histories, url = Histories(cluster), cluster.env["TALLY_CLUSTER"]
        trust = histories.trust
        snapshot = histories.grow()
        histories.copy()
        histories.grow()
        with tally_ledger.connect(cluster=url, trust=trust, ca=trust) as ledger:
            cursor = tally_ledger.Cursor()
            size = len(list(ledger.follow(cursor, wait=False)))
            histories.run_copy()
            while histories.grow().size <= size:
                pass
            with pytest.raises(SplitViewError):
                next(ledger.follow(cursor))
        histories.recover(snapshot)

        def earlier(page):
            page[RECORDS] = [encode(decode(record) | {1: 1}) for record in page[RECORDS]]

        with relayed(url, trust, earlier, recoveries=True) as ledger, pytest.raises(ProofError):
            next(ledger.follow(cursor))
        assert cursor.next == size
