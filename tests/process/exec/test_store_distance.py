#!/usr/bin/env python3
"""Goal: `tally exec --store` needs few round trips to start and to remove a model, and misses no answer by that.

Method: a relay counts the round trips to a real node, and a proxy plays nodes that fail. The gate asks
about each name in the store, so most names are links to one approved model.
"""

import os
import shutil
import struct
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.mock_node import CHECK, CODE, FRESH, Message, Question, decode, forward, responder
from runner.release import approve, ledger, record, revoke
from runner.round_trips import Relay
from runner.store_gate import bytes_read, gate, serves, starts
from support import check, good, until

STORE = "--environment=live --store=store"
BUSY, ACCESS = 9, 32  # error codes
MODELS, TRIES = 64, 3
START_MAX, REMOVAL_MAX = MODELS // 8 + 15, 4  # round trips; the first is 40 for 200 models
BASE_SIZE = 32 << 20


def fill_store(count: int, *others: str, common: str = "common") -> list[str]:
    """Make a store with `count` names for one model, and new approved models. Return all names."""
    for folder in "store", "copy":
        shutil.rmtree(folder, ignore_errors=True)
    Path("store").mkdir()
    for name in others:
        approve(name)
    links = {f"m{number:03}": common for number in range(count)} | {name: name for name in others}
    for name, target in links.items():
        Path("store", name).symlink_to(f"../{target}")
    return list(links)


def removed(name: str) -> None:
    until(lambda: not Path("copy", name).exists(), f"{name} is removed")


def round_trips_are_few(url: str) -> None:
    """A busy machine or a periodic confirmation can only raise a count, so the lowest of three decides."""
    names = fill_store(MODELS - TRIES, *(f"z{number}" for number in range(TRIES)))
    counts = []
    with Relay(round_trip_ms=40) as relay:
        # A gate that has one URL reconnects from time to time.
        options = f"{STORE} --cluster={relay.add_node(url)},{relay.add_node(url)}"
        for last in names[-TRIES:]:
            relay.reset()
            with gate(options):
                serves(*names)
                start = relay.counts.round_trips
                revoke(last)
                relay.reset()
                removed(last)
                counts.append((start, relay.counts.round_trips))
            names.remove(last)
            if min(each[0] for each in counts) <= START_MAX and min(each[1] for each in counts) <= REMOVAL_MAX:
                print("round trips of the start and the removal:", counts)
                return
    check(False, f"the start and the removal took {counts} round trips; the limits are {START_MAX}, {REMOVAL_MAX}")


@contextmanager
def gate_behind(respond: Callable[[Message], Message]) -> Iterator[None]:
    with responder(respond) as url, mock.patch.dict(os.environ, TALLY_CA=""):
        with gate(f"{STORE} --cluster={url}"):
            yield


def a_round_is_interrupted(url: str, count: int) -> None:
    """The node answers only part of a round. It confirms nothing, so only the listener can find a no."""
    first, *later = "a-first", "b-later", "z-later"
    names = fill_store(count, first, *later)
    roots = [bytes.fromhex(good("tally", "adapter", "root", "--json", name).json()["manifest_root"]) for name in later]
    confirms, unanswered = True, []

    def respond(request: Message) -> Message:
        if decode(request.get(CHECK, b"")).get(Question.ROOT) in unanswered or (FRESH in request and not confirms):
            return {CODE: BUSY}
        return forward(url, request)

    with gate_behind(respond):
        serves(*names)
        confirms, unanswered = False, roots
        for name in *later, first:
            revoke(name)
        removed(first)
        unanswered = []
        serves(*names[:count])


def further_connections_are_refused(url: str) -> None:
    names = fill_store(24)
    checkers = []

    def respond(request: Message) -> Message:
        if CHECK in request and FRESH in request:
            if (connection := threading.current_thread()) not in checkers:
                checkers.append(connection)
            if connection in checkers[1:4]:
                return {CODE: ACCESS}
        return forward(url, request)

    with gate_behind(respond):
        serves(*names)
        check(len(checkers) > 1, "the gate tried no further connection")
        check(len(starts()) == 1 and "left out" not in Path("log").read_text(), "a refused connection left a model out")


def a_shared_base_is_hashed_once() -> None:
    """The first name has a no, so the checks that need the base's weights begin together."""
    head = b"GGUF" + struct.pack("<IQQ", 3, 1, 0) + struct.pack("<Q1sIQIQ", 1, b"w", 1, BASE_SIZE // 4, 0, 0)
    Path("base.gguf").write_bytes(head.ljust(64 + BASE_SIZE, b"\0"))
    record("author", "base register --base=large base.gguf")
    approve("on-large", "large")
    names = fill_store(32, common="on-large")
    Path("store/a-unknown").mkdir()
    Path("store/a-unknown/weights").write_text("unknown")
    with Relay(round_trip_ms=100) as relay:
        url = relay.add_node(os.environ["TALLY_CLUSTER"])
        with gate(f"{STORE} --cluster={url} --strict --base=./base.gguf --copy-base=base-copy") as process:
            serves(*names)
            times = bytes_read(process) / BASE_SIZE
    check(times < 3.5, f"the base was read {times:.1f} times, instead of for its root, its copy and its digests")


with ledger(1) as nodes:
    approve("common")
    round_trips_are_few(nodes.urls[0])
    a_round_is_interrupted(nodes.urls[0], 260)  # more than fit into one round trip
    further_connections_are_refused(nodes.urls[0])
    a_shared_base_is_hashed_once()
