"""A web server for a copy of a log, with replies that a test can replace."""

import contextlib
import http.server
import ssl
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from runner.tile_server import free_address
from support import Cluster, check


def published(cluster: Cluster) -> int:
    """Return the size of the newest checkpoint."""
    return int(max(node.get("published", 0) for node in cluster.status()["nodes"]))


def grow(cluster: Cluster, size: int, batch: int) -> None:
    """Append small events until the published log has at least `size` records."""
    options = (f"--key={cluster.key('author')}", "--duration=1", "--size=300", f"--batch={batch}")
    cluster.wait()
    while published(cluster) < size:
        done = cluster.tally("bench", *options)
        check(done.status in {0, 10}, done.text)  # 10: nothing was committed in that second
        cluster.wait()


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves one connection."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: StaticLog

    def log_message(self, *_: Any) -> None:
        """Print nothing."""

    def reply(self, status: int, body: bytes = b"", **headers: str) -> None:
        """Send a response. Without headers, it has the true Content-Length."""
        self.send_response(status)
        for name, value in (headers or {"Content_Length": str(len(body))}).items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        """Serve a file, through the server's `answer`."""
        self.server.requests.append(self.path)
        self.server.tokens.add(self.headers["Authorization"])
        self.server.peers.add(self.client_address)
        file = self.server.folder / self.path.lstrip("/")
        if file.is_file():
            self.server.answer(self, file.read_bytes())
        elif self.server.fallback:
            self.reply(307, Location=self.server.fallback + self.path[1:], Content_Length="0")
        else:
            self.reply(404, b"<html>" + b" " * 20000)


def plainly(handler: Handler, body: bytes) -> None:
    """Send a file unchanged."""
    handler.reply(200, body)


class StaticLog(http.server.ThreadingHTTPServer):
    """The server, and what it has seen since reset()."""

    request_queue_size = 128
    fallback = ""  # the URL, with a final slash, to which missing files are redirected

    def __init__(self, folder: Path, host: str, tls: ssl.SSLContext | None) -> None:
        """Listen on a free port of a loopback address."""
        super().__init__((host, 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(
                self.socket, server_side=True, do_handshake_on_connect=False
            )
        self.folder = folder
        self.url = f"{'https' if tls else 'http'}://{host}:{self.server_address[1]}"
        self.reset()

    def reset(self, answer: Callable[[Handler, bytes], None] = plainly) -> None:
        """Forget the requests, and send existing files with `answer` from now on."""
        self.answer = answer
        self.requests: list[str] = []
        self.tokens: set[str | None] = set()
        self.peers: set[tuple[str, int]] = set()

    def handle_error(self, *_: Any) -> None:
        """Ignore clients that disconnect or refuse the certificate."""


@contextlib.contextmanager
def static_log(
    folder: Path, host: str = "", tls: ssl.SSLContext | None = None
) -> Iterator[StaticLog]:
    """Serve the files in `folder`."""
    with StaticLog(folder, host or free_address().split(":")[0], tls) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
