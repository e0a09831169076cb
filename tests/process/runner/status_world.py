"""Stand-ins for tests of witnessed status proofs: a witness, and a tile server that lies."""

import contextlib
import http.server
import threading
from collections.abc import Callable, Iterator
from http import HTTPStatus
from pathlib import Path

from runner.mock_witness import Answer, MockWitness, trust_text


@contextlib.contextmanager
def stand_in(reply: Callable[[], tuple[int, bytes]], headers: dict[str, str] | None = None) -> Iterator[str]:
    """Answer every GET with the status and body that `reply` returns. Yield the URL."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, body = reply()
            with contextlib.suppress(ConnectionError):
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(body)))
                for name, value in (headers or {}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Cosigner(MockWitness):
    """The witness "auditor", which is down until `up` is set."""

    def __init__(self, folder: Path) -> None:
        """Create the key in `folder`, and start to listen."""
        super().__init__(folder, "auditor")
        self.up = False
        self.answer = lambda _, request: (
            self.honest(request) if self.up else Answer(HTTPStatus.SERVICE_UNAVAILABLE)
        )

    def line(self, proof: bytes, age_s: int = 0) -> bytes:
        """Cosign the checkpoint of a proof, as if it were `age_s` ago."""
        with self.lock:
            return self.cosign(proof.split(b"\n\n")[1] + b"\n", -age_s)

    def without(self, proof: bytes) -> bytes:
        """Remove this witness's cosignature from a proof."""
        mark = f" {self.name} ".encode()
        return b"".join(line for line in proof.splitlines(keepends=True) if mark not in line)

    def require(self, members: str | Path, trust: Path, log_url: str) -> Path:
        """Write a copy of the trust file `members` that requires this witness."""
        text = trust_text(Path(members).read_text(encoding="utf-8"), [self], log_url=log_url)
        trust.write_text(text, encoding="utf-8")
        return trust
