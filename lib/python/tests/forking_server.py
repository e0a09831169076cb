"""A model server that forks after it has started a watch: forking_server.py STORY FOLDER KEY.

Each story prints "passed" once, and nothing else.
"""

import logging
import multiprocessing.util  # first, so that its exit handler runs after that of the package
import os
import queue
import signal
import subprocess
import sys
import traceback
from collections.abc import Callable

import tally_ledger
from tally_ledger import errors

logging.disable(logging.WARNING)
story, folder, key = sys.argv[1:]
stops: queue.SimpleQueue[tuple[int, Exception]] = queue.SimpleQueue()
ledger = tally_ledger.connect(key=key)
polled = ledger.watch(folder, environment="production")  # the parent never looks at it
called = ledger.watch(
    folder, environment="production", on_stop=lambda end: stops.put((os.getpid(), end))
)


def fork(work: Callable[[], object]) -> int:
    if child := os.fork():
        return child
    try:
        work()
    except BaseException:
        traceback.print_exc()
    os._exit(0)


def passed() -> None:
    os.write(1, b"passed\n")


def expect(kind: type[Exception], words: str) -> None:
    process, end = stops.get(timeout=60)
    assert process == os.getpid()
    assert isinstance(end, kind), end
    assert words in str(end), end
    try:
        polled.wait(60)
    except kind as error:
        assert not isinstance(error, errors.RefusedError) or error.answer.reason == "not_approved"
    assert not polled
    assert not called
    assert stops.empty()


def no() -> None:
    ready, announce = os.pipe()

    def worker(generations: int) -> None:
        assert polled
        assert called.wait(0).approved
        if generations:
            fork(lambda: worker(generations - 1))
        os.write(announce, b".")
        if generations != 1:  # the end of a process in between stops nothing
            expect(errors.NotApprovedError, "forked")

    workers = [fork(lambda: worker(0)), fork(lambda: worker(2))]
    for _ in range(4):
        os.read(ready, 1)
    ledger.withdraw_approval("forked/1", environment="production")
    for child in workers:
        os.waitpid(child, 0)
    expect(errors.NotApprovedError, "forked")
    fork(lambda: (expect(errors.NotApprovedError, "forked"), passed()))  # a replacement


def death() -> None:
    fork(lambda: expect(errors.ForkedError, "started it has ended"))
    fork(lambda: (expect(errors.ForkedError, "started it has ended"), passed()))
    os.kill(os.getpid(), signal.SIGKILL)


def close() -> None:
    fork(lambda: (expect(errors.ForkedError, "closed it"), passed()))
    polled.close()
    called.close()
    os.wait()
    assert stops.empty()


def loader() -> None:
    def work() -> None:
        called._stopper.join(60)
        assert stops.empty()
        try:
            called.wait(0)
        except errors.ForkedError:
            passed()

    child = multiprocessing.get_context("fork").Process(target=work)
    child.start()
    called.close()
    child.join()


def suspension() -> None:
    def worker() -> None:
        os.kill(parent, signal.SIGSTOP)
        try:
            polled._relay._silence_s = called._relay._silence_s = 0.2
            expect(errors.DeadlineError, "suspended")
        finally:
            os.kill(parent, signal.SIGCONT)
        passed()

    parent = os.getpid()
    os.waitpid(fork(worker), 0)


def descriptors() -> None:
    fork(lambda: (os.closerange(3, 1024), expect(errors.ForkedError, "pipe"), passed()))
    os.wait()
    assert called


def helpers() -> None:
    def outlast() -> None:
        assert called.wait(0.5).approved  # while the parent exits
        passed()

    subprocess.run(["true"], check=True, preexec_fn=os.getpid)
    assert called._relay is None
    context = multiprocessing.get_context("fork")
    with context.Pool(2) as pool:
        assert pool.map(abs, [-1, -2]) == [1, 2]
    os.waitpid(fork(called.close), 0)
    assert called
    assert stops.empty()
    context.Process(target=outlast).start()


globals()[story]()
