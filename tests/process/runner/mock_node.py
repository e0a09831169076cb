"""A node for tests of gates: a proxy on loopback that changes the checks or dry runs which a real node answers."""

import contextlib
import socket
import socketserver
import ssl
import struct
import threading
from collections.abc import Callable, Iterator
from typing import BinaryIO

# A decoded message has the last value of each field, and a list for a field that occurs several times.
Value = int | bytes
Message = dict[int, Value | list[Value]]

# The numbers of fields in proto/rpc.proto.
CHECK, FRESH, ASK, EFFECTS = 10, 9, 13, 16  # Request
CODE, TEXT, PROVEN, CHECKED, CHAIN, PIPELINE_MAX = 1, 2, 7, 12, 30, 33  # Response
ERROR_CAUSE, RELEASE, ASKED, EFFECTS_FOUND = 34, 35, 15, 18
MISS = 7  # AskResponse
MOCK_RELEASE = 999_000_000
MORE = 2  # ProveResponse


class Question:
    """The fields of CheckRequest."""

    ROOT, ENVIRONMENT, ENDPOINT, MODEL, VERSION, PROOF, BASE, STRICT, WEIGHTS, WAIT_MS = range(1, 11)
    EARLIER_SIZE_MIN, LARGE_PROOF, KNOWN_CONFIG = 12, 13, 14


class Answer:
    """The fields of CheckResponse."""

    STATUS, WHY, ENVIRONMENT, ROOT, VERSION, INDEX, TIME_MS, POLICY, APPROVERS, SIZE = range(1, 11)
    WARNING, PROOF, AS_OF_MS, REASON, VALID_UNTIL_MS, MODEL, BASE, INPUTS, WARNINGS = range(11, 20)
    RECIPE, CONTENTS, CAUSE, WARNING_CAUSES = 21, 25, 29, 30


def varint(number: int) -> bytes:
    """Encode an integer."""
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(message: Message) -> bytes:
    """Encode a protobuf message."""
    data = b""
    for number, values in sorted(message.items()):
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                data += varint(number << 3) + varint(value)
            else:
                data += varint(number << 3 | 2) + varint(len(value)) + value
    return data


def decode(data: bytes) -> Message:
    """Decode a protobuf message, but not the messages inside it."""
    fields: dict[int, list[Value]] = {}
    rest = iter(data)

    def number() -> int:
        byte = next(rest)
        return byte if byte < 128 else byte & 127 | number() << 7

    with contextlib.suppress(StopIteration):
        while True:
            tag, value = number(), number()
            fields.setdefault(tag >> 3, []).append(bytes([next(rest) for _ in range(value)]) if tag & 7 else value)
    return {key: values[0] if len(values) == 1 else values for key, values in fields.items()}


def without(message: Message, *numbers: int) -> Message:
    """Return a copy that lacks these fields."""
    return {number: value for number, value in message.items() if number not in numbers}


def as_too_old(response: Message) -> Message:
    """Return a Response without the fields by which a client tells release 0.8.0 from 0.7.0."""
    newer = {CHECKED: (Answer.CAUSE, Answer.WARNING_CAUSES), ASKED: (MISS,), EFFECTS_FOUND: (MISS,)}
    bodies = {body: encode(without(decode(response[body]), *newer[body])) for body in newer if body in response}
    return without(response, PIPELINE_MAX, ERROR_CAUSE) | bodies | {RELEASE: 0}


def receive(file: BinaryIO) -> tuple[bytes, bytes]:
    """Read a request number and its message."""
    head = file.read(12)
    if len(head) < 12:
        raise ConnectionResetError
    return head[8:], file.read(struct.unpack(">Q", head[:8])[0] - 4)


def frame(number: bytes, message: bytes) -> bytes:
    """Prefix a message with its size and request number."""
    return struct.pack(">Q", len(message) + 4) + number + message


def forward(url: str, request: Message) -> Message:
    """Send a Request to a node of a test cluster, and return its Response."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    host, port = url.partition("//")[2].split(":")
    with socket.create_connection((host, int(port)), timeout=100) as plain:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with context.wrap_socket(plain) as tls, tls.makefile("rb") as file:
            tls.sendall(b"\0SP\0\0\x30\0\0" + frame(b"\x80\0\0\1", encode(request)))
            file.read(8)
            return decode(receive(file)[1])


class Refusal(Exception):  # noqa: N818
    """Raised by a mode to respond with an error code."""

    def __init__(self, code: int) -> None:
        """Keep the code, which is one of enum tally_err."""
        self.code = code


class Silence(Exception):  # noqa: N818
    """Raised by a mode to leave a request without a response."""


def ask(url: str, question: Message) -> Message:
    """Return a real node's CheckResponse, or raise its Refusal."""
    response = forward(url, {CHECK: encode(question), FRESH: 1})
    if CODE in response:
        raise Refusal(response[CODE])
    return decode(response[CHECKED])


Mode = Callable[[Message], Message]  # from a CheckRequest to a CheckResponse


def mock_node(
    url: str, mode: Mode | None, dry_run: Callable[[Message], Message] | None = None
) -> contextlib.AbstractContextManager[str]:
    """Answer checks by `mode` if there is one, and forward other requests to `url`. Yield the mock's URL.

    If there is a `dry_run`, it maps the Request of each dry run to its Response.
    """

    def respond(request: Message) -> Message:
        if dry_run is not None and (ASK in request or EFFECTS in request):
            return dry_run(request)
        if mode is None or CHECK not in request:
            return forward(url, request)
        try:
            return {CHECKED: encode(mode(decode(request[CHECK])))}
        except Refusal as refusal:
            return {CODE: refusal.code, TEXT: b"refused by the mock node"}

    return responder(respond)


@contextlib.contextmanager
def responder(respond: Callable[[Message], Message]) -> Iterator[str]:
    """Map each Request to its Response with `respond`, which need not state a release. Yield the mock's URL."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError):
                self.wfile.write(b"\0SP\0\0\x31\0\0")
                self.rfile.read(8)
                while True:
                    number, request = receive(self.rfile)
                    with contextlib.suppress(Silence):
                        self.wfile.write(frame(number, encode({RELEASE: MOCK_RELEASE} | respond(decode(request)))))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"tcp://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
