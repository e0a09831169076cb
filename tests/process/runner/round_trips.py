"""A TCP relay that delays its connections, and counts the round trips that a client makes one after another.

Every chunk of a response gets a depth: one more than the greatest depth that the client had received, on any
connection, when it last sent something on this one. Opening a connection adds one. The greatest depth is the count, so
requests that are in progress together count once, and the result hardly depends on the machine's load.

The relay does not decrypt anything. It cannot see what the nodes say to each other, or TCP's slow start.
"""
import contextlib
import dataclasses
import queue
import socket
import threading
import time
from collections.abc import Callable
from typing import Self

Address = tuple[str, int]

# The most round trips that a command may take, with its handshakes and its documents.
LIMITS = {"check": 4, "register": 21, "pending": 20, "approve": 22, "promote": 22, "show": 14, "status": 11, "list": 10}


@dataclasses.dataclass
class Counts:
    round_trips: int = 0
    connections: int = 0
    sends: int = 0  # chunks from the client


def start(function: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Connection:
    """One relayed connection. Each direction has a thread that reads, and one that writes after the delay."""

    def __init__(self, relay: Relay, client: socket.socket, server: socket.socket) -> None:
        self.relay, self.client, self.server = relay, client, server
        self.counts = relay.counts
        self.counts.connections += 1
        self.asked_at = self.counts.round_trips + 1
        self.open_at = time.monotonic() + relay.round_trip_s
        for source, sink in (client, server), (server, client):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            chunks: queue.SimpleQueue[tuple[float, bytes, Counts, int]] = queue.SimpleQueue()
            start(self.read, source, chunks)
            start(self.write, sink, chunks)

    def depth_of_chunk(self, source: socket.socket) -> int:
        if self.counts is not self.relay.counts:  # the connection has outlived a measurement
            self.counts, self.asked_at = self.relay.counts, 0
        if source is self.server:
            return self.asked_at + 1
        self.counts.sends += 1
        self.asked_at = max(self.asked_at, self.counts.round_trips)
        return 0

    def read(self, source: socket.socket, chunks: queue.SimpleQueue[tuple[float, bytes, Counts, int]]) -> None:
        data = b"?"
        while data:
            try:
                data = source.recv(1 << 20)
            except OSError:
                data = b""
            depth = self.depth_of_chunk(source) if data else 0
            chunks.put((max(time.monotonic(), self.open_at) + self.relay.round_trip_s / 2, data, self.counts, depth))

    def write(self, sink: socket.socket, chunks: queue.SimpleQueue[tuple[float, bytes, Counts, int]]) -> None:
        with contextlib.suppress(OSError):
            while True:
                due, data, counts, depth = chunks.get()
                time.sleep(max(0, due - time.monotonic()))
                if not data:
                    break
                counts.round_trips = max(counts.round_trips, depth)
                sink.sendall(data)
        self.cut()

    def cut(self) -> None:
        for each in self.client, self.server:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


class Relay:
    """Use it in a `with`. `counts` covers all of its ports since the last `reset()`."""

    def __init__(self, round_trip_ms: float = 10) -> None:
        self.round_trip_s = round_trip_ms / 1000
        self.counts = Counts()
        self.listeners: list[socket.socket] = []
        self.connections: list[Connection] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close all ports and connections. Ports can be added again."""
        while self.listeners:
            listener = self.listeners.pop()
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        self.cut()

    def add(self, listen: Address, target: Address) -> int:
        """Pass the connections to `listen` on to `target`. Return the port, which may be given as 0."""
        self.listeners.append(socket.create_server(listen))
        start(self.accept, self.listeners[-1], target)
        return int(self.listeners[-1].getsockname()[1])

    def add_node(self, url: str) -> str:
        """Return a URL on the same host that leads through the relay to the node at `url`."""
        scheme, address = url.split("://")
        host, port = address.rsplit(":", 1)
        return f"{scheme}://{host}:{self.add((host, 0), (host, int(port)))}"

    def accept(self, listener: socket.socket, target: Address) -> None:
        with contextlib.suppress(OSError):
            while True:
                client = listener.accept()[0]
                try:
                    self.connections.append(Connection(self, client, socket.create_connection(target)))
                except OSError:
                    client.close()

    def reset(self) -> Counts:
        """Begin a measurement, and return its counts, which grow until the next one begins."""
        self.counts = Counts()
        return self.counts

    def cut(self) -> None:
        """Close the connections that exist now."""
        while self.connections:
            self.connections.pop().cut()
