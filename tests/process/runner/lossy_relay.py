"""Runs a command against a relay on loopback, which loses messages, kills the command or imitates an outage."""

import contextlib
import enum
import os
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable

from runner.mock_node import CHECK, CODE, FRESH, Message, Silence, decode, encode, frame, receive, responder
from support import Result

APPEND, NOT_LEADER = 1, 8  # a field of Request, and a code of Response
Respond = Callable[[Message], Message]


class Node:
    """A lasting connection to the test's only node, with a reader certificate. Threads may share it."""

    def __init__(self, certificate: str) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(certificate)
        host, port = os.environ["TALLY_CLUSTER"].partition("//")[2].split(":")
        self.socket = context.wrap_socket(socket.create_connection((host, int(port)), timeout=100))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(b"\0SP\0\0\x30\0\0")
        self.file, self.lock = self.socket.makefile("rb"), threading.Lock()
        self.file.read(8)

    def ask(self, request: Message) -> Message:
        """Return the Response to a Request."""
        with self.lock:
            self.socket.sendall(frame(b"\x80\0\0\1", encode(request)))
            return decode(receive(self.file)[1])

    def close(self) -> None:
        """Close the connection."""
        self.file.close()
        self.socket.close()


class Fault(enum.Enum):
    """What happens to a command. Its decisive request is its append or its check."""

    NONE = "no fault"
    SLOW = "the first reply is lost"
    OUTAGE = "every connection is closed"
    REQUEST_LOST = "the decisive request and all later ones are lost"
    REPLY_LOST = "the reply to the decisive request and all later ones are lost"
    KILLED_BEFORE = "it is killed before the decisive request arrives"
    KILLED_AFTER = "it is killed after the decisive request was served"


def start(urls: list[str], line: str) -> subprocess.Popen[str]:
    """Start `tally` with relays as its nodes."""
    words, variables = ["tally", *line.split()], os.environ | {"TALLY_CLUSTER": ",".join(urls), "TALLY_CA": ""}
    return subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=variables)


def finish(process: subprocess.Popen[str]) -> Result:
    """Wait for the end of a command."""
    out, err = process.communicate()
    return Result(process.returncode, out, err)


def run_through(nodes: list[Respond], line: str, fault: Fault = Fault.NONE) -> Result:
    """Run `tally` with one relay for each of `nodes`. No request reaches a node after the function has returned."""
    decisive = CHECK if line.startswith("check") else APPEND
    lock, requests, cut = threading.Lock(), 0, False

    def relay(node: Respond, request: Message) -> Message:
        nonlocal requests, cut
        with lock:
            requests += 1
            if fault is Fault.OUTAGE:
                raise ConnectionResetError
            if cut or (fault is Fault.SLOW and requests == 1):
                raise Silence
            if decisive not in request or fault in (Fault.NONE, Fault.SLOW):
                return node(request)
            cut = True
            if fault in (Fault.REPLY_LOST, Fault.KILLED_AFTER):
                node(request)
            if fault in (Fault.KILLED_BEFORE, Fault.KILLED_AFTER):
                process.kill()
            raise Silence

    with contextlib.ExitStack() as stack:
        urls = [stack.enter_context(responder(lambda request, node=node: relay(node, request))) for node in nodes]
        with lock:
            process = start(urls, line)
        result = finish(process)
        with lock:
            cut = True
    return result


def without_quorum(own_state: Message) -> Respond:
    """Return a node that knows no leader, and gives this Response to a check that need not be linearizable."""
    return lambda request: own_state if CHECK in request and FRESH not in request else {CODE: NOT_LEADER}
