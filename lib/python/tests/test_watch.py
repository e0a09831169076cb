"""A watch ends at the first no, and is safe with threads, signals, forks and the end of Python."""

import asyncio
import gc
import queue
import socket
import subprocess
import sys
import weakref
from datetime import timedelta
from pathlib import Path

import pytest
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401

import tally_ledger
from tally_ledger import aio, errors

pytestmark = pytest.mark.usefixtures("named_base")
PROGRAM = """
import os, signal, sys, threading, tally_ledger
from tally_ledger import errors

def watch(**more):
    return tally_ledger.connect().watch(sys.argv[1], environment="production", **more)

def raises(kind, function):
    try:
        function()
    except kind:
        return
    os._exit(3)

def wait_for_signal(number):
    threading.Timer(0.05, os.kill, [os.getpid(), number]).start()
    first.wait()

first, left_open = watch(), watch(on_stop=lambda _: os._exit(4))
signal.signal(signal.SIGINT, signal.default_int_handler)
raises(KeyboardInterrupt, lambda: wait_for_signal(signal.SIGINT))
if os.fork() == 0:
    assert first.wait(0).approved
    raises(errors.ForkedError, watch)
    first.close()
    sys.exit(0)
assert os.wait()[1] == 0
assert first.wait(0).approved
signal.signal(signal.SIGTERM, lambda *_: first.close())
raises(errors.InvalidError, lambda: wait_for_signal(signal.SIGTERM))
"""


def test_a_no_reaches_every_kind_of_waiter(people, ledger, tmp_path):  # noqa: F811
    folder, stops = approved_version(people, "watched", tmp_path), queue.Queue()
    ledger.watch(folder, **PRODUCTION, on_stop=stops.put)
    gc.collect()

    async def follow():
        async with aio.connect() as other, await other.watch(folder, **PRODUCTION) as watch:
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(watch.wait(), 0.01)
            assert (await watch.wait(0)).approved
            people.approver.withdraw_approval("watched/1", **PRODUCTION)
            await watch.wait()

    with ledger.watch(folder, **PRODUCTION, copy=tmp_path / "copy") as watch:
        assert watch.folder == tmp_path / "copy"
        assert watch.wait(0.01).verified
        with pytest.raises(errors.NotApprovedError):
            asyncio.run(follow())
        for timeout in (None, 0):
            with pytest.raises(errors.NotApprovedError) as refused:
                watch.wait(timeout)
            assert refused.value.answer.reason == "not_approved"
    assert isinstance(stops.get(timeout=60), errors.NotApprovedError)
    with pytest.raises(errors.NotApprovedError):
        ledger.watch(folder, **PRODUCTION)


def test_an_outage_ends_a_watch_at_its_maximum_age(adapter, ledger, tmp_path):
    options = {**PRODUCTION, "cache": tmp_path, "max_age": timedelta(hours=1)}
    ledger.approved(adapter.folder, **options)
    for members in tmp_path.glob("members-*"):  # the watch would reach the members that it knows
        members.unlink()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"tls+tcp://127.0.0.1:{silent.getsockname()[1]}"
        with tally_ledger.connect(cluster=url, timeout=0.05) as down:
            with down.watch(adapter.folder, **options) as watch:
                answer = watch.wait(0)
            assert answer.cached
            options["max_age"] = answer.age + timedelta(seconds=1)
            with pytest.raises(errors.DeadlineError):
                down.watch(adapter.folder, **options).wait()


def test_a_watch_needs_valid_arguments(adapter, ledger, tmp_path):
    for wrong in ({"max_age": timedelta(0)}, {"cache": tmp_path}, {"endpoint": "also"}):
        with pytest.raises(errors.InvalidError):
            ledger.watch(adapter.folder, **PRODUCTION, **wrong)
    with tally_ledger.connect(trust=tmp_path / "missing") as other, pytest.raises(OSError):
        other.watch(adapter.folder, **PRODUCTION)


def test_a_dropped_watch_is_closed(adapter, ledger):
    handle = weakref.ref(ledger.watch(adapter.folder, **PRODUCTION)._handle)
    gc.collect()
    assert handle() is None


def test_signals_a_fork_and_the_exit(adapter):
    subprocess.run([sys.executable, "-c", PROGRAM, adapter.folder], check=True, timeout=120)


@pytest.mark.parametrize(
    "story", ["no", "death", "close", "loader", "suspension", "helpers", "descriptors"]
)
def test_a_forked_process_inherits_the_watch(story, adapter, people, cluster, tmp_path):  # noqa: F811
    folder = approved_version(people, "forked", tmp_path) if story == "no" else adapter.folder
    program = Path(__file__).with_name("forking_server.py")
    words = [sys.executable, "-Wignore", program, story, folder, cluster.key("approver")]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
    assert (done.stdout, done.stderr) == ("passed\n", "")


def test_a_fault_and_an_exit_in_on_stop_are_not_silent(adapter, ledger, caplog):
    with ledger.watch(adapter.folder, **PRODUCTION, on_stop=sys.exit) as watch:
        watch._next = sys.exit
        watch._stopper.join(60)
    assert "does not end the process" in caplog.text
    assert "the watch has failed" in caplog.text
