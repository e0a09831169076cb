#!/usr/bin/env python3
"""Goal: a rolling restart of two replicas behind nginx fails no request.

Method: clients read, wait for records, check and upload through a real nginx with the manual's
settings, while each replica gets SIGTERM and starts again. An argument sets the number of rounds.
"""

import collections
import contextlib
import hashlib
import http.client
import json
import os
import secrets
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox, token
from runner.tile_server import Log
from support import check, until

NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
PROXY, REPLICAS = f"{NET}.10", (f"{NET}.11", f"{NET}.12")
NGINX = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
BALANCER = f"""
upstream tally {{
    hash $remote_addr;
    server {REPLICAS[0]}:7700 max_fails=0;
    server {REPLICAS[1]}:7700 max_fails=0;
    keepalive 16;
    keepalive_timeout 500ms;
}}
server {{
    listen {PROXY}:8080;
    client_max_body_size 17m;
    location / {{
        proxy_pass http://tally;
        proxy_http_version 1.1;
        proxy_set_header Connection "";
        proxy_set_header Host $host;
        proxy_next_upstream error timeout http_503;
    }}
}}
"""
KINDS = ("ledger", "checkpoint", "wait", "check", "upload")


@contextlib.contextmanager
def nginx() -> Iterator[None]:
    """Run nginx as one process that uses only the present folder."""
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    paths = "".join(f"{kind}_temp_path nginx-{kind};" for kind in kinds)
    Path("nginx.conf").write_text(
        "daemon off; master_process off; pid nginx.pid; events {}\n"
        f"http {{ log_format replica $upstream_addr; access_log replicas.log replica; {paths} {BALANCER} }}"
    )
    words = [str(NGINX), "-p", f"{Path.cwd()}/", "-e", "nginx.log", "-c", "nginx.conf"]
    with subprocess.Popen(words) as process:
        try:
            until(Path("nginx.pid").exists, "nginx listens")
            yield
        finally:
            process.terminate()


class Replica:
    """One `tally serve`, with its own state and the shared documents."""

    def __init__(self, host: str) -> None:
        """Write its configuration."""
        self.host = host
        self.process: subprocess.Popen[bytes] | None = None
        Path(f"{host}.yaml").write_text(
            f"cluster: [{os.environ['TALLY_CLUSTER']}]\ntrust: {os.environ['TALLY_TRUST']}\n"
            f"state: state-{host}\nlisten: {host}:7700\nmonitoring: {host}:7790\n"
            f"public_url: http://{PROXY}:8080/\naccess: {{tokens: tokens}}\n"
            "documents: {folder: documents}\n"
        )

    def start(self) -> None:
        """Start it, and wait for /readyz."""
        words = ["tally", "serve", f"--config={self.host}.yaml"]
        self.process = subprocess.Popen(words, stdout=subprocess.PIPE)
        check(self.process.stdout and self.process.stdout.readline(), "a replica does not start")
        monitoring = Log(f"http://{self.host}:7790/")
        until(lambda: monitoring.get("readyz").status == http.HTTPStatus.OK, "a replica is ready")

    def stop(self) -> None:
        """Send SIGTERM, and require a clean exit."""
        process, self.process = self.process, None
        if process:
            process.terminate()
            process.communicate(timeout=60)
            check(process.returncode == 0, f"a replica exited with {process.returncode}")


class Load:
    """Clients that send requests without a pause, and never repeat one."""

    def __init__(self) -> None:
        """Create the clients' token."""
        self.bearer = token("load", "full")
        self.done: collections.Counter[str] = collections.Counter()
        self.lock = threading.Lock()
        self.failures: list[str] = []
        self.ended = threading.Event()

    def send(self, kind: str) -> None:
        """Send one request. Its source address varies, so that both replicas get some."""
        document = secrets.token_bytes(8) + bytes(300_000)
        path, body = {
            "ledger": ("/v1/ledger", None),
            "checkpoint": ("/checkpoint", None),
            "wait": ("/v1/records?from=9999&wait=1", None),
            "check": ("/v1/check", b'{"environment": "production", "version": "assistant/1"}'),
            "upload": ("/v1/documents", document),
        }[kind]
        form = "application/octet-stream" if kind == "upload" else "application/json"
        headers = {"Authorization": f"Bearer {self.bearer}", "Content-Type": form}
        source = (f"{NET}.{20 + secrets.randbelow(200)}", 0)
        with contextlib.closing(http.client.HTTPConnection(PROXY, 8080, 90, source)) as connection:
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
            reply = response.read()
        if response.status != http.HTTPStatus.OK or (
            kind == "upload" and json.loads(reply)["hash"] != hashlib.sha256(document).hexdigest()
        ):
            self.failures.append(f"{kind}: {response.status} {reply!r:.300}")

    def run(self, kind: str) -> None:
        """Send requests of one kind until the end."""
        while not self.ended.is_set():
            try:
                self.send(kind)
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(f"{kind}: {error!r}")
            with self.lock:
                self.done[kind] += 1

    def advance(self) -> None:
        """Wait until a further request of each kind has ended, and require that none failed."""
        before = {kind: self.done[kind] for kind in KINDS}
        until(lambda: all(self.done[kind] > before[kind] for kind in KINDS), "the clients advance")
        check(not self.failures, f"{self.failures[:5]}\n{Path('nginx.log').read_text()[-2000:]}")


def main() -> None:
    """Restart each replica in turn."""
    if not NGINX:
        print("skipped: nginx is not installed")
        sys.exit(77)
    with sandbox(), contextlib.ExitStack() as stack:
        load = Load()
        replicas = [Replica(host) for host in REPLICAS]
        for replica in replicas:
            stack.callback(replica.stop)
            replica.start()
        stack.enter_context(nginx())
        for kind in KINDS * 2:
            thread = threading.Thread(target=load.run, args=(kind,))
            thread.start()
            stack.callback(thread.join)
        stack.callback(load.ended.set)
        load.advance()
        for replica in replicas * int(sys.argv[1] if sys.argv[1:] else 1):
            replica.stop()
            replica.start()
        load.advance()
        passed_on = [line for line in Path("replicas.log").read_text().splitlines() if "," in line]
        print(f"{load.done.total()} requests, {len(passed_on)} of them passed on to the other replica")


main()
