"""Starts `tally witness`, and submits checkpoints to it."""

import contextlib
import http.client
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from runner.http_api import Response
from runner.tile_server import Log, free_address
from support import BIN, check, good, until


def witness_init(folder: str | Path, trust: str | Path, name: str = "audit.test/witness") -> str:
    """Create a witness, and return its line for `tally trust witness --add`."""
    return str(good("tally", "witness", "init", f"--name={name}", f"--trust={trust}", folder).out).strip()


class Witness(Log):
    """A running `tally witness run`. `url` takes submissions, and `copy` reads its copy."""

    def __init__(self, folder: Path, process: subprocess.Popen[bytes], output: Path) -> None:
        """Describe a process that writes to the files `out` and `err` in the folder `output`."""
        super().__init__("")
        self.folder, self.process, self.output = folder, process, output
        self.copy = Log("")

    def lines(self) -> list[dict[str, Any]]:
        """Return the complete JSON lines that the process has printed."""
        return [json.loads(line) for line in (self.output / "out").read_bytes().split(b"\n")[:-1]]

    def alerts(self, kind: str = "") -> list[dict[str, Any]]:
        """Return the alerts that this process has printed, by default of all types."""
        return [line for line in self.lines()[1:] if kind in ("", line["type"])]

    def alert(self, kind: str) -> dict[str, Any]:
        """Wait for the first alert of a type."""
        until(lambda: self.alerts(kind), f"the witness sends the alert {kind}")
        return self.alerts(kind)[0]

    def said(self) -> str:
        """Return what the process has written to standard error."""
        return (self.output / "err").read_text(encoding="utf-8")

    def status(self) -> dict[str, Any]:
        """Return the result of `tally witness status`."""
        return dict(good("tally", "witness", "status", "--json", self.folder).json())

    def audited(self, size: int) -> None:
        """Wait until the witness has audited `size` records."""
        until(lambda: self.metric("tally_witness_audited_records") >= size, f"{size} records are audited")

    def submit(self, body: bytes) -> Response:
        """Send an add-checkpoint request, without a token."""
        parts = urlsplit(self.url)
        connection = (
            http.client.HTTPSConnection(parts.netloc, timeout=60, context=self.tls)
            if parts.scheme == "https"
            else http.client.HTTPConnection(parts.netloc, timeout=60)
        )
        with contextlib.closing(connection):
            connection.request("POST", parts.path + "add-checkpoint", body)
            reply = connection.getresponse()
            return Response(reply.status, reply.headers, reply.read())


@contextlib.contextmanager
def witness_run(
    folder: str | Path, *options: str, address: str = "", env: Mapping[str, str] | None = None, kill_at: int = 0
) -> Iterator[Witness]:
    """Run a witness, by default with a short interval. It is listening when it is yielded.

    With `kill_at`, it is killed at that sync. Its `url` is empty if that was before it listened.
    """
    program = Path(BIN, "tally_killed" if kill_at else "tally")
    env = {**(env or os.environ), "TALLY_KILL_AT_SYNC": str(kill_at)}
    words = [str(program), "witness", "run", "--json", f"--listen={address or free_address()}", *options]
    if not any(option.startswith("--interval") for option in options):
        words.append("--interval=100ms")
    with (
        tempfile.TemporaryDirectory(prefix="tally-witness-") as output,
        Path(output, "out").open("wb") as out,
        Path(output, "err").open("wb") as err,
        subprocess.Popen([*words, folder], stdin=subprocess.DEVNULL, stdout=out, stderr=err, env=env) as process,
    ):
        witness = Witness(Path(folder), process, Path(output))
        try:
            until(lambda: witness.lines() or process.poll() is not None, "the witness listens")
            check(witness.lines() or kill_at, f"{words} did not start")
            for line in witness.lines()[:1]:
                witness.url, witness.copy.url = line["url"], line["copy_url"]
            yield witness
        except BaseException:
            print(f"tally witness said:\n{witness.said()}")
            raise
        finally:
            process.kill()
