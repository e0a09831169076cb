"""Serves the exports of tests/support/program/signed_logs.c, and builds add-checkpoint requests for them."""

import base64
import contextlib
import hashlib
import http.server
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from support import BIN, good


def split(count: int) -> int:
    return 1 << (count - 1).bit_length() - 1


def tree_root(leaves: list[bytes]) -> bytes:
    if len(leaves) == 1:
        return leaves[0]
    k = split(len(leaves))
    return hashlib.sha256(b"\1" + tree_root(leaves[:k]) + tree_root(leaves[k:])).digest()


def consistency(old: int, leaves: list[bytes], *, whole: bool) -> list[bytes]:
    """Return SUBPROOF of RFC 6962, section 2.1.2."""
    if old == len(leaves):
        return [] if whole else [tree_root(leaves)]
    k = split(len(leaves))
    if old <= k:
        return [*consistency(old, leaves[:k], whole=whole), tree_root(leaves[k:])]
    return [*consistency(old - k, leaves[k:], whole=False), tree_root(leaves[:k])]


def add_checkpoint(export: Path, old: int, note: bytes) -> bytes:
    """Return a request for `note`, with the proof from `old` to the end of the export."""
    tiles = b"".join(p.read_bytes() for p in sorted((export / "tile/0").rglob("*")) if p.is_file())
    leaves = [tiles[i : i + 32] for i in range(0, len(tiles), 32)]
    proof = consistency(old, leaves, whole=True) if 0 < old < len(leaves) else []
    lines = [b"old %d" % old, *map(base64.b64encode, proof), b"", note]
    return b"\n".join(lines)


class Logs:
    """The exports in a folder, by name."""

    def __init__(self, folder: Path) -> None:
        """Write the exports into a folder that exists."""
        good(Path(BIN, "signed_logs"), folder)
        self.folder, self.trust = folder, folder / "trust"

    def note(self, name: str) -> bytes:
        """Return the members' note."""
        return (self.folder / name / "checkpoint").read_bytes()

    def size(self, name: str) -> int:
        """Return the number of records."""
        return int(self.note(name).split(b"\n")[1])

    def request(self, name: str, old: int = 0, note: bytes = b"") -> bytes:
        """Return an add-checkpoint request with a valid proof, and by default with the export's note."""
        return add_checkpoint(self.folder / name, old, note or self.note(name))


class StaticLog(http.server.ThreadingHTTPServer):
    """Serves the export `name`. `change` may alter the body of a path, or return None for status 404."""

    def __init__(self, logs: Logs, name: str) -> None:
        """Listen on a free loopback port."""
        super().__init__(("127.0.0.1", 0), _Handler)
        self.logs, self.name = logs, name
        self.change: Callable[[str, bytes], bytes | None] = lambda _, body: body
        self.option = f"--from-log=http://127.0.0.1:{self.server_port}"

    def handle_error(self, *_: object) -> None:
        """Ignore clients that were killed."""


class _Handler(http.server.BaseHTTPRequestHandler):
    server: StaticLog

    def do_GET(self) -> None:
        file = self.server.logs.folder / self.server.name / self.path.replace("latest", "checkpoint").lstrip("/")
        body = self.server.change(self.path, file.read_bytes()) if file.is_file() else None
        self.send_response(404 if body is None else 200)
        self.send_header("Content-Length", str(len(body or b"")))
        self.end_headers()
        self.wfile.write(body or b"")

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def static_log(logs: Logs, name: str) -> Iterator[StaticLog]:
    """Run a server whose `name` and `change` a test may replace at any time."""
    with StaticLog(logs, name) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
