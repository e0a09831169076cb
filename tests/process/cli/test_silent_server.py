#!/usr/bin/env python3
"""Goal: a command uses one connection to the server, learns once that the server is silent, and waits for a slow one.

Method: a proxy before a real server misbehaves in one way for each case, and counts connections and requests. The
cases run at the same time.
"""

import concurrent.futures
import contextlib
import hashlib
import http.client
import http.server
import itertools
import os
import secrets
import socket
import ssl
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox, serve, token
from runner.mock_witness import MockWitness
from support import check, good, run

IO, QUORUM, HEALTH, SILENT = 11, 14, "/v1/health", "does not respond"
PORTS = itertools.count(7810)
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        self.server.connections += 1
        with contextlib.suppress(OSError):
            if not self.server.shakes_hands:
                self.server.ended.wait()
                return
            self.request = TLS.wrap_socket(self.request, server_side=True)
            self.setup()
            super().handle()

    def answer(self):
        proxy = self.server
        sent = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        if self.path == HEALTH:
            check("Authorization" not in self.headers, "a probe has credentials")
        else:
            proxy.requests.append(self.command)
        if not proxy.admits(self):
            proxy.ended.wait()
            return
        with contextlib.closing(http.client.HTTPConnection(proxy.target, timeout=60)) as connection:
            connection.request(self.command, self.path, sent or None, dict(self.headers) | {"Host": proxy.target})
            reply = connection.getresponse()
            body = reply.read()
        self.send_response_only(reply.status)
        for name, value in reply.getheaders():
            self.send_header(name, value)
        self.end_headers()
        size = proxy.piece
        for at in range(0, len(body), size):
            proxy.ended.wait(0.5 if at else 0)
            self.wfile.write(body[at : at + size])
        self.close_connection = proxy.closes

    do_GET = do_HEAD = do_POST = do_PUT = answer  # noqa: N815


class Proxy(http.server.ThreadingHTTPServer):
    """It never answers a request that `admits` refuses. With `closes`, it ends each connection without notice."""

    target = ""

    def __init__(self, admits=lambda _: True, *, shakes_hands=True, closes=False, piece=1 << 30):
        super().__init__((self.target.split(":")[0], next(PORTS)), Handler)
        self.admits, self.shakes_hands = admits, shakes_hands
        self.closes, self.piece = closes, piece
        self.connections, self.requests, self.ended = 0, [], threading.Event()
        self.name, self.url = f"v{self.server_port}", f"https://{self.server_address[0]}:{self.server_port}/"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.ended.set()
        self.shutdown()
        self.server_close()

    def tally(self, line, status=0, says=""):
        return tally(self.url, line, status, says)

    def register(self):
        """Upload four documents."""
        Path(self.name).mkdir()
        for path in Path("adapter").iterdir():
            Path(self.name, path.name).write_bytes(path.read_bytes())
        Path(self.name, "notes.txt").write_text(f"{self.name} is a version\n" * 2000)
        self.tally(f"register --key=alice --model=scorer --version={self.name} --base=base/tiny-llama {self.name}")


def tally(url, line, status=0, says=""):
    result = run("tally", *line.split(), f"--documents={url}")
    check(result.status == status and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def uploads_share_a_connection():
    with Proxy() as proxy:
        proxy.register()
        check((proxy.connections, proxy.requests) == (1, ["PUT"] * 4), (proxy.connections, proxy.requests))


def a_review_shares_a_connection():
    with Proxy() as proxy:
        proxy.tally("pending --key=bob", says="| Because")
        check(proxy.connections == 1 < len(proxy.requests), (proxy.connections, proxy.requests))


def a_closed_connection_is_replaced():
    with Proxy(closes=True) as proxy:
        proxy.register()
        check(proxy.requests == ["PUT"] * 4, proxy.requests)


def a_dead_connection_is_replaced():
    """A firewall has dropped the first connection, and the server is well."""
    with Proxy(lambda handler: handler.path == HEALTH or len(handler.server.requests) != 2) as proxy:
        proxy.register()
        check(proxy.requests == ["PUT"] * 5, proxy.requests)


def review_without_server(proxy):
    result = proxy.tally("pending --key=bob", says=SILENT)
    check("unreadable in" in result.out and "missing in" not in result.out, result.text)
    check(proxy.connections == 2, f"{proxy.connections} connections, and not one and its probe")


def a_voter_is_told_before_signing():
    with Proxy(shakes_hands=False) as proxy:
        proxy.tally("approve scorer/1 --key=bob --dry-run", says="the warnings about this version may therefore be")


def no_handshake():
    with Proxy(shakes_hands=False) as proxy:
        review_without_server(proxy)


def no_reply():
    with Proxy(lambda _: False) as proxy:
        review_without_server(proxy)


def no_second_reply():
    answers = iter([True])
    with Proxy(lambda _: next(answers, False)) as proxy:
        review_without_server(proxy)


def no_connection():
    """The listener's queue is full, so it answers no SYN."""
    address = Proxy.target.split(":")[0], next(PORTS)
    with socket.create_server(address, backlog=0), socket.create_connection(address):
        url = f"https://{address[0]}:{address[1]}/"
        tally(url, "annotate --key=alice --subject=model/scorer --kind=minutes --file=note", IO, SILENT)


def a_stop_is_recorded():
    with Proxy(lambda _: False) as proxy:
        line = f"incident open --key=bob --incident={proxy.name} --severity=high --kind=harm --comment=Leak"
        said = proxy.tally(line, says=SILENT).text
        check("tally documents upload" in said and proxy.requests == ["PUT"], f"{proxy.requests}\n{said}")


def no_witness_is_awaited():
    """The store has found the server silent, so the command does not ask it for the cosignature."""
    with Proxy(lambda _: False) as proxy:
        trust = f"{proxy.name}.trust"
        good("tally", "trust", "witness", f"--add={MockWitness('.', proxy.name).vkey}", f"--out={trust}")
        good("tally", "trust", "witness", f"--log-url={proxy.url}", f"--trust={trust}")
        line = f"incident open --key=bob --incident={proxy.name} --severity=high --kind=harm --comment=Leak"
        proxy.tally(f"{line} --trust={trust} --timeout=10m", QUORUM, "recorded, not yet witnessed")
        check(proxy.requests == ["PUT"], proxy.requests)


def the_log_is_silent():
    with Proxy(lambda _: False) as proxy:
        result = run("tally", "audit", f"--from-log={proxy.url}")
        check(result.status != 0 and SILENT in result.text and proxy.requests == ["GET"], result.text)


def a_slow_reply_is_awaited():
    """The reply waits until the client has probed the server three times."""
    probes = threading.Semaphore(0)

    def admits(handler):
        if handler.path == HEALTH:
            probes.release()
            return True
        return all(probes.acquire(timeout=60) for _ in range(3))

    with Proxy(admits) as proxy:
        proxy.tally(f"documents get {NOTE.hexdigest()}")
        check(proxy.requests == ["GET"], proxy.requests)


def a_slow_transfer_goes_on():
    """It lasts longer than the timeout, and no probe would be answered."""
    with Proxy(lambda handler: handler.server.connections == 1, piece=64 * 1024) as proxy:
        said = proxy.tally("pending --key=bob --timeout=5s", says="| A long card").text
        check("unreadable" not in said, said)


NOTE = hashlib.sha256()
COUNTED = uploads_share_a_connection, a_review_shares_a_connection, a_closed_connection_is_replaced
WAITING = a_dead_connection_is_replaced, no_handshake, no_reply, no_second_reply, no_connection, a_stop_is_recorded
WAITING += no_witness_is_awaited, the_log_is_silent, a_slow_reply_is_awaited, a_slow_transfer_goes_on
WAITING += (a_voter_is_told_before_signing,)


def main():
    with sandbox():
        os.environ.update(TALLY_TOKEN=token("ci", "full"), TALLY_LOG_CA="https.crt", XDG_DATA_HOME=str(Path.cwd()))
        Path("note").write_text(secrets.token_hex())
        NOTE.update(Path("note").read_bytes())
        Path("adapter/README.md").write_text("A long card\n" + "of the first version.\n" * 36_000)
        for line in (
            "annotate --subject=model/assistant --kind=minutes --file=note",
            "register --model=scorer --version=1 --base=base/tiny-llama adapter",
            "request --version=scorer/1 --environment=production --reason=Because",
        ):
            good("tally", *line.split(), "--key=alice")
        Path("adapter/README.md").write_text("A short card\n")
        with serve("--tokens=tokens", "--documents=documents", "--upload-quota=16") as Proxy.target:
            good(
                *("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=tally", "-out", "https.crt"),
                *("-keyout", "https.key", "-addext", f"subjectAltName=IP:{Proxy.target.split(':')[0]}"),
            )
            TLS.load_cert_chain("https.crt", "https.key")
            for case in COUNTED:
                case()
            with concurrent.futures.ThreadPoolExecutor(len(WAITING)) as pool:
                for future in [pool.submit(case) for case in WAITING]:
                    future.result()


main()
