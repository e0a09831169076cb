"""`tally console`, as long as a test needs it."""
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import IO

from support import check


@contextmanager
def console(address: str, url: str, *options: str, log: IO[str] | None = None) -> Iterator[None]:
    """It listens at the address, and says that people find it at the URL."""
    process = subprocess.Popen(["tally", "console", "--listen=" + address, *options], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=log, text=True)
    try:
        assert process.stdout is not None
        check(process.stdout.readline() == url + "\n", "the console does not say where it is")
        yield
        check(process.poll() is None, "the console has ended")
    finally:
        process.terminate()
        process.wait()
