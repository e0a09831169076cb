"""Sends requests of the client protocol to a server's POST /v1/rpc, without the client library."""

import contextlib
import http.client
import ssl
import struct
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlsplit

from runner.http_api import Response
from runner.mock_node import Message, decode, encode
from support import check

# The numbers of fields in proto/rpc.proto.
APPEND, GET, LOG, PROVE, STATUS, KEY, SUBJECT, TRANSFER = range(1, 9)  # Request
CHECK, LIVE, APPROVALS, ASK, CONFIGS, SERVING, EFFECTS, VALIDITY = range(10, 18)
LEADER_URL, APPENDED, LOGGED, STATED, MEMBER_URLS, REFUSED_EVENT, ERROR_CAUSE = 3, 4, 6, 8, 31, 32, 34  # Response


def frames(*requests: Message | bytes) -> bytes:
    """Return the body of a POST."""
    encoded = [one if isinstance(one, bytes) else encode(one) for one in requests]
    return b"".join(struct.pack(">I", len(one)) + one for one in encoded)


def part(message: Message, number: int) -> Message:
    """Decode a message inside another."""
    value = message.get(number)
    check(isinstance(value, bytes), f"no field {number} in {message}")
    return decode(value if isinstance(value, bytes) else b"")


@dataclass
class Caller:
    """The holder of a credential for the server at `url`. `ca` is a PEM file, and `source` its own address."""

    url: str
    token: str = ""
    ca: str = ""
    source: str = ""

    def http(self, path: str, body: bytes | None = None, kind: str = "octet-stream") -> Response:
        """Send a GET, or a POST if there is a body, on a new connection."""
        address = urlsplit(self.url).netloc
        connection = (
            http.client.HTTPSConnection(address, timeout=60, context=ssl.create_default_context(cafile=self.ca))
            if self.ca
            else http.client.HTTPConnection(address, timeout=60, source_address=(self.source, 0))
        )
        headers = {"Content-Type": f"application/{kind}"}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        with contextlib.closing(connection):
            connection.request("GET" if body is None else "POST", path, body, headers)
            reply = connection.getresponse()
            return Response(reply.status, reply.headers, reply.read())

    def post(self, *requests: Message | bytes) -> Response:
        """Send requests, and return the HTTP response."""
        return self.http("/v1/rpc", frames(*requests))

    def ask_all(self, *requests: Message | bytes) -> list[Message]:
        """Return the Response to each request. The POST must succeed."""
        reply = self.post(*requests)
        check(reply.status == http.HTTPStatus.OK, reply)
        responses, at = [], 0
        while at < len(reply.body):
            end = at + 4 + int.from_bytes(reply.body[at : at + 4], "big")
            responses.append(decode(reply.body[at + 4 : end]))
            at = end
        check(len(responses) == len(requests), responses)
        return responses

    def ask(self, request: Message | bytes) -> Message:
        """Return the Response to one request."""
        return self.ask_all(request)[0]


@contextlib.contextmanager
def server(*words: str) -> Iterator[str]:
    """Run `tally serve` or `tally gateway` until the block ends, and yield its URL."""
    with subprocess.Popen(["tally", *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        try:
            url = process.stdout.readline().decode().strip() if process.stdout else ""
            check(url, f"{words} did not start")
            yield url
        finally:
            process.kill()
