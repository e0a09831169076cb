"""Starts `tally tiles`, and reads from a log's HTTP API."""

import contextlib
import http.client
import secrets
import ssl
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from runner.http_api import Response
from support import BIN, check, until


def free_address() -> str:
    """Return ADDRESS:PORT on a random loopback address."""
    return "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7900"


@dataclass
class Log:
    """A reader of the log at `url`, which ends in a slash."""

    url: str
    token: str = ""
    tls: ssl.SSLContext | None = None

    def get(self, path: str, method: str = "GET", **headers: str) -> Response:
        """Send one request for a path such as "tile/0/000", on a new connection."""
        parts = urlsplit(self.url)
        connection = (
            http.client.HTTPSConnection(parts.netloc, timeout=60, context=self.tls)
            if parts.scheme == "https"
            else http.client.HTTPConnection(parts.netloc, timeout=60)
        )
        bearer = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        with contextlib.closing(connection):
            connection.request(method, parts.path + path, headers={**bearer, **headers})
            reply = connection.getresponse()
            return Response(reply.status, reply.headers, reply.read())

    def size(self, note: str = "checkpoint") -> int:
        """Return the tree size of "checkpoint" or "latest", or 0 if there is none yet."""
        response = self.get(note)
        return int(response.body.split(b"\n")[1]) if response.status == http.HTTPStatus.OK else 0

    def wait(self, size: int = 1, note: str = "checkpoint") -> None:
        """Wait until a note covers `size` records."""
        until(lambda: self.size(note) >= size, f"{self.url}{note} covers {size} records")

    def metric(self, name: str) -> float:
        """Return the value of a sample, whose name includes any labels."""
        lines = self.get("metrics").body.decode().splitlines()
        return float(dict(line.rsplit(" ", 1) for line in lines)[name])


class TileServer(Log):
    """A running `tally tiles`."""

    def __init__(self, url: str, process: subprocess.Popen[bytes], errors: Path) -> None:
        """Describe a process whose standard error goes to the file `errors`."""
        super().__init__(url)
        self.process, self.errors = process, errors

    def said(self) -> str:
        """Return what the server has written to standard error."""
        return self.errors.read_text(encoding="utf-8")


@contextlib.contextmanager
def tile_server(
    folder: str | Path, *options: str, address: str = "", env: Mapping[str, str] | None = None
) -> Iterator[TileServer]:
    """Run a tile server, by default with a short interval, $TALLY_CLUSTER and $TALLY_TRUST.

    It is listening when it is yielded, but may have no note yet: call wait().
    """
    words = [str(Path(BIN, "tally")), "tiles", f"--listen={address or free_address()}", *options]
    if not any(option.startswith("--interval") for option in options):
        words.append("--interval=100ms")
    with (
        tempfile.NamedTemporaryFile(prefix="tally-tiles-") as errors,
        subprocess.Popen(
            [*words, folder],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            env=env,
        ) as process,
    ):
        url = process.stdout.readline().decode().strip() if process.stdout else ""
        server = TileServer(url, process, Path(errors.name))
        try:
            check(url, f"{words} did not start: {server.said()}")
            yield server
        except BaseException:
            print(f"tally tiles said:\n{server.said()}")
            raise
        finally:
            process.kill()
