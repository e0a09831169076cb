"""A tlog-witness for tests, whose answers a test can replace. The openssl command signs for it."""

import base64
import contextlib
import hashlib
import http.server
import re
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol
from urllib.parse import urlsplit

SIZE_TYPE = {"Content-Type": "text/x.tlog.size"}


@dataclass
class Request:
    """A parsed add-checkpoint request."""

    old: int
    proof: list[bytes]
    note: bytes
    text: bytes
    size: int
    root: bytes


@dataclass
class Answer:
    """A response. Status 0 stalls for ever."""

    status: int
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    chunked: bool = False


def parse(body: bytes) -> Request:
    """Parse the body of a request."""
    head, text, _ = body.split(b"\n\n")
    old, *proof = head.split(b"\n")
    _, size, root = text.split(b"\n")
    hashes = [base64.b64decode(line) for line in proof]
    note = body[len(head) + 2 :]
    old_size = int(old.removeprefix(b"old "))
    return Request(old_size, hashes, note, text + b"\n", int(size), base64.b64decode(root))


def consistent(old_root: bytes, request: Request) -> bool:
    """Verify the consistency proof (RFC 9162, section 2.1.4.2)."""
    if request.old in (0, request.size):
        return not request.proof and (request.old == 0 or old_root == request.root)
    proof = ([old_root] if request.old.bit_count() == 1 else []) + request.proof
    left, right = request.old - 1, request.size - 1
    while left & 1:
        left, right = left >> 1, right >> 1
    first = second = proof[0]
    for node in proof[1:]:
        if left & 1 or left == right:
            first, second = (hashlib.sha256(b"\1" + node + h).digest() for h in (first, second))
            while left and not left & 1:
                left, right = left >> 1, right >> 1
        else:
            second = hashlib.sha256(b"\1" + second + node).digest()
        left, right = left >> 1, right >> 1
    return (first, second, right) == (old_root, request.root, 0)


def _openssl(*words: str | Path) -> bytes:
    return subprocess.run(["openssl", *words], capture_output=True, check=True).stdout


class MockWitness:
    """A witness on a free loopback port, until the process ends. Assign to `answer` to change its behaviour."""

    def __init__(self, folder: str | Path, name: str, *, tls: bool = False) -> None:
        """Create a key in `folder`, and start to listen. With `tls`, also create NAME.crt."""
        self.name, self.key = name, Path(folder, name + ".pem")
        _openssl("genpkey", "-algorithm", "ed25519", "-out", self.key)
        public = b"\4" + _openssl("pkey", "-in", self.key, "-pubout", "-outform", "DER")[-32:]
        self.id = hashlib.sha256(name.encode() + b"\n" + public).digest()[:4]
        self.vkey = f"{name}+{self.id.hex()}+{base64.b64encode(public).decode()}"
        self.size, self.root = 0, b""
        self.requests: list[Request] = []
        self.answer: Callable[[MockWitness, Request], Answer] = MockWitness.honest
        self.lock = threading.Lock()
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _handler(self))
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}/w"
        if tls:
            context, certificate = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), self.key.with_suffix(".crt")
            names = ("-subj", "/CN=witness", "-addext", "subjectAltName=IP:127.0.0.1")
            _openssl("req", "-x509", "-key", self.key, *names, "-out", certificate)
            context.load_cert_chain(certificate, self.key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def cosign(self, text: bytes, offset_s: int = 0) -> bytes:
        """Return a cosignature line, dated `offset_s` from now."""
        now, message = int(time.time()) + offset_s, self.key.with_suffix(".message")
        message.write_bytes(b"cosignature/v1\ntime %d\n" % now + text)
        signature = _openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.key, "-in", message)
        blob = base64.b64encode(self.id + now.to_bytes(8, "big") + signature).decode()
        return f"\N{EM DASH} {self.name} {blob}\n".encode()

    def honest(self, request: Request) -> Answer:
        """Answer as the specification requires."""
        if request.old != self.size:
            return Answer(409, b"%d\n" % self.size, SIZE_TYPE)
        if not consistent(self.root, request):
            return Answer(422)
        self.size, self.root = request.size, request.root
        return Answer(200, self.cosign(request.text))


def _handler(witness: MockWitness) -> type[http.server.BaseHTTPRequestHandler]:
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self) -> None:
            request = parse(self.rfile.read(int(self.headers["Content-Length"])))
            with witness.lock:
                witness.requests.append(request)
                known = urlsplit(self.path).path == "/w/add-checkpoint"
                answer = witness.answer(witness, request) if known else Answer(404)
            self.close_connection = True
            if answer.status == 0:
                threading.Event().wait()
                return
            body, framing = answer.body, {"Content-Length": str(len(answer.body))}
            if answer.chunked:
                chunks = [body[at : at + 50] for at in range(0, len(body), 50)] + [b""]
                body = b"".join(b"%x\r\n%s\r\n" % (len(chunk), chunk) for chunk in chunks)
                framing = {"Transfer-Encoding": "chunked"}
            with contextlib.suppress(ConnectionError):
                self.send_response_only(answer.status)
                for name, value in (answer.headers | framing).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

    return Handler


class Witness(Protocol):
    """What a trust file says of a witness."""

    name: str
    vkey: str
    url: str


def trust_text(
    members: str, required: Iterable[Witness], optional: Iterable[Witness] = (), log_url: str = ""
) -> str:
    """Add witnesses to the text of a members-only trust file."""
    needed = list(required)
    quorum = re.findall(r"^quorum (\S+)$", members, re.MULTILINE)[0]
    lines = [
        f"{line} {log_url}".rstrip() if line.startswith("log ") else line
        for line in members.splitlines()
        if not line.startswith("quorum ")
    ]
    lines += [f"witness {one.name} {one.vkey} {one.url}" for one in [*needed, *optional]]
    lines += [" ".join(["group both all", quorum, *(one.name for one in needed)]), "quorum both"]
    return "\n".join(lines) + "\n"
