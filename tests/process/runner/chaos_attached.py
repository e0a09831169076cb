"""The server and the watchers that a chaos run attaches to its cluster. They run in the clients' namespace."""

import contextlib
import http.client
import json
import os
import select
import subprocess
import threading
import time
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from typing import Any

from runner.chaos_history import WATCH_LIMIT_S, Check, Watch, answer_of, revocations
from runner.chaos_world import Failure, World, checkpoint_in
from runner.watchers import Watchers
from support import BIN

PORT, MONITORING_PORT = 7700, 7790
E_INVALID = 1  # the exit status of `watchers` if its first check is a no


class Server:
    """One `tally serve`, which is never restarted."""

    def __init__(self, world: World) -> None:
        """Start it, and wait until it is ready."""
        self.world = world
        Path(world.path("server.yaml")).write_text(
            f"cluster: [{', '.join(world.urls.values())}]\ntrust: ledger.trust\nca: members.crt\nstate: server.state\n"
            f"listen: 127.0.0.1:{PORT}\nmonitoring: 127.0.0.1:{MONITORING_PORT}\ntimeout: 2s\n"
            "access: {anonymous: full}\n",
            encoding="utf-8",
        )
        with Path(world.path("server.log")).open("wb") as log:
            self.process = world.processes["server"] = subprocess.Popen(
                ["tally", "serve", "--config=" + world.path("server.yaml")],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            )
        world.until(self.ready, "the server is ready")

    def request(self, port: int, path: str, body: str | None = None) -> tuple[int, bytes]:
        """Return the status and the body of a response. The status is 0 if there was none."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
            try:
                connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
                response = connection.getresponse()
                return response.status, response.read()
            except (OSError, http.client.HTTPException):
                return 0, b""

    def ready(self) -> bool:
        """Return whether /readyz succeeds and the server has a checkpoint. Fail if the process has ended."""
        if self.process.poll() is not None:
            raise Failure(f"the server exited with {self.process.returncode}:{self.world.log_end('server', 5)}")
        return self.request(MONITORING_PORT, "/readyz")[0] == HTTPStatus.OK and self.size() > 0

    def size(self) -> int:
        """Add the checkpoint of the server's copy of the log to the history, and return its size or 0."""
        status, body = self.request(PORT, "/checkpoint")
        if status != HTTPStatus.OK:
            return 0
        size, root = checkpoint_in(body.decode())
        self.world.history.root(size, root, "the server")
        return int(size)

    def check(self, root: str) -> Any:
        """Return the answer of /v1/check, or None if the server had none."""
        status, body = self.request(PORT, "/v1/check", json.dumps({"environment": "production", "root": root}))
        if status in (HTTPStatus.OK, HTTPStatus.UNPROCESSABLE_ENTITY):
            reply = json.loads(body)
            if (status == HTTPStatus.OK) == reply["allowed"] == reply["answer"]["approved"]:
                return reply["answer"]
        if status < HTTPStatus.INTERNAL_SERVER_ERROR:  # a fault of the nodes explains only a 5xx
            self.world.history.problem(f"the server answered a check with status {status}: {body!r:.300}")
        return None

    def finish(self) -> None:
        """Require that its copy has every acknowledged event, and that it exits cleanly."""
        last = max(operation.index or 0 for operation in self.world.history.operations)
        self.world.until(lambda: self.ready() and self.size() > last, "the server has copied the whole log")
        self.process.terminate()
        self.world.until(lambda: self.process.poll() is not None, "the server exits after SIGTERM")
        if self.process.returncode != 0:
            self.world.history.problem(f"the server exited with {self.process.returncode} after SIGTERM")


@dataclass
class Running:
    """A watcher whose watch is open."""

    program: Watchers
    client: int
    started: float
    watch: Watch


class Watches:
    """Processes of tests/support/program/watchers.c, with one watch each. Thread-safe."""

    def __init__(self, world: World) -> None:
        """Start none yet."""
        self.world, self.history = world, world.history
        self.lock = threading.Lock()
        self.running: list[Running] = []
        self.variables = os.environ | {
            "TALLY_CLUSTER": ",".join(world.urls.values()),
            "TALLY_CA": world.path("members.crt"),
            "TALLY_TRUST": world.path("ledger.trust"),
        }
        Path(world.path("watchers")).mkdir()

    def answered(self, client: int, subject: str, started: float, time_ms: int, answer: str) -> float:
        """Add a watcher's answer to the history as a check, and return its time, rounded up."""
        ended = (time_ms + 1) / 1000
        self.history.checked(Check(client, subject, "watcher", started, ended, answer))
        return ended

    def open(self, client: int, subject: str, root: str) -> bool:
        """Start a watcher of an approved version. Return False if its first check had no answer."""
        self.collect()
        started = time.monotonic()
        output = Path(self.world.path("watchers", f"{subject.rsplit('/', 1)[1]}-{started:.3f}"))
        with output.open("wb") as file, Path(self.world.path("watchers.log")).open("ab") as log:
            process = subprocess.Popen([Path(BIN, "watchers"), "0", "", root], env=self.variables,
                                       stdin=subprocess.PIPE, stdout=file, stderr=log)
        self.world.commands.append(process)
        program = Watchers(process, output)
        while process.poll() is None and not program.events("open"):
            if time.monotonic() - started > WATCH_LIMIT_S:
                process.kill()
            select.select([], [], [], 0.02)
        if not (opened := program.events("open")):
            process.communicate()
            if process.returncode < 0 or process.returncode == E_INVALID:
                self.history.problem(f"a watcher of {subject} exited with {process.returncode}; see watchers.log")
            return False
        self.answered(client, subject, started, opened[0].time_ms, "yes")
        with self.lock:
            self.running.append(Running(program, client, started, Watch(subject)))
            self.history.watches.append(self.running[-1].watch)
        return True

    def collect(self) -> None:
        """Add the ends of the watchers that have exited to the history."""
        with self.lock:
            for one in [one for one in self.running if one.program.process.poll() is not None]:
                self.running.remove(one)
                one.program.process.communicate()
                ends, subject = one.program.events("no", "error"), one.watch.subject
                if one.program.process.returncode == 0 and [end.kind for end in ends] == ["no"]:
                    answer = answer_of(ends[0].text)
                    one.watch.ended = self.answered(one.client, subject, one.started, ends[0].time_ms, answer)
                else:
                    self.history.problem(f"a watcher of {subject} exited with {one.program.process.returncode}: {ends}")

    def finish(self) -> None:
        """Wait for the watchers of revoked versions. chaos_history.check_watches() reports those that go on."""
        revoked, deadline = revocations(self.history.operations), time.monotonic() + WATCH_LIMIT_S
        while True:
            self.collect()
            if time.monotonic() > deadline or not any(one.watch.subject in revoked for one in self.running):
                return
            select.select([], [], [], 0.1)
