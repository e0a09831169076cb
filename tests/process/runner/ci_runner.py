"""A CI runner whose network namespace reaches nothing but an HTTP proxy.

The namespace has only loopback. Its first process listens there and hands the socket to the proxy, whose threads run in
the test's own namespace and open tunnels only to the hosts in their table.
"""

import contextlib
import os
import select
import signal
import socket
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler
from pathlib import Path

from python_environments import isolation

PORT = 3128
PROXY = f"http://127.0.0.1:{PORT}"
Address = tuple[str, int]
FIRST_PROCESS = f"""
import os, socket, sys
with socket.socket(fileno=int(sys.argv[1])) as channel, socket.create_server(("127.0.0.1", {PORT})) as listener:
    socket.send_fds(channel, [b"."], [listener.fileno()])
os.execvp(sys.argv[2], sys.argv[2:])
"""


class Tunnel(BaseHTTPRequestHandler):
    """Handles one connection to the proxy."""

    server: Job

    def do_CONNECT(self) -> None:
        self.close_connection = True
        self.server.asked.add(self.path)
        try:
            target = socket.create_connection(self.server.hosts[self.path])
        except (KeyError, OSError):
            self.send_error(502)
            return
        self.send_response(200)
        self.end_headers()
        other = {self.connection: target, target: self.connection}
        with target, contextlib.suppress(OSError):
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)

    def log_message(self, *_: object) -> None:
        pass


class Job:
    """Starts a shell script with only these variables. `hosts` maps each HOST:PORT that it may reach to an address."""

    def __init__(self, script: str, folder: Path, variables: dict[str, str], hosts: dict[str, Address]) -> None:
        self.hosts = hosts
        self.asked: set[str] = set()
        self.log = folder.with_suffix(".log")
        ours, theirs = socket.socketpair()
        first = [sys.executable, "-c", FIRST_PROCESS, str(theirs.fileno())]
        with ours, self.log.open("w") as log:
            with theirs:
                self.process = subprocess.Popen(
                    [*isolation(), *first, "bash", "-eo", "pipefail", "-c", script],
                    cwd=folder,
                    env=variables | {"HTTPS_PROXY": PROXY},
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    pass_fds=[theirs.fileno()],
                    start_new_session=True,
                )
            self.listener = socket.socket(fileno=socket.recv_fds(ours, 1, 1)[1][0])
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with self.listener, contextlib.suppress(OSError):
            while True:
                threading.Thread(target=Tunnel, args=(*self.listener.accept(), self), daemon=True).start()

    def text(self) -> str:
        return self.log.read_text(errors="replace")

    def wait(self) -> int:
        """Return the script's exit status, and stop the proxy."""
        status = self.process.wait(120)
        self.listener.shutdown(socket.SHUT_RDWR)
        return status

    def kill(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
