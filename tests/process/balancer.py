"""A round-robin TCP load balancer on loopback. Like haproxy, it skips a server that refuses the connection."""
import contextlib
import itertools
import socket
import threading


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Balancer:
    """Listens on `host`, and forwards to the same port of `servers`, which may change at any time."""

    def __init__(self, host: str, port: int, servers: list[str]) -> None:
        self.port, self.servers, self.turns = port, servers, itertools.count()
        self.listener = socket.create_server((host, port))
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=(self.listener.accept()[0],), daemon=True).start()

    def forward(self, client: socket.socket) -> None:
        servers, turn = list(self.servers), next(self.turns)
        with client:
            for step in range(len(servers)):
                address = servers[(turn + step) % len(servers)], self.port
                with contextlib.suppress(OSError), socket.create_connection(address) as server:
                    back = threading.Thread(target=copy, args=(server, client), daemon=True)
                    back.start()
                    copy(client, server)
                    back.join()
                    return
