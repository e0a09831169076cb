"""A real node, and its server, on a ledger that `ageing --folder` wrote."""

import json
import os
import secrets
import shutil
import subprocess
import time
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path

from support import BIN, SOURCE, check, good, run, until

MIB = 1024 * 1024
START_SECONDS = 600
REPLAY_SECONDS = 3600
REFUSALS = (20, 21, 27)  # the exit statuses for retired and revoked versions, and for withdrawn data


def mib_on_disk(*paths: Path) -> float:
    files = (file for path in paths for file in (path, *path.rglob("*")) if file.is_file())
    return sum(file.stat().st_size for file in files) / MIB


def peak_mib(process: subprocess.Popen) -> float:
    """Return the most resident memory that a running process has had."""
    return int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def play(folder: Path, years: int, settings: list[str]) -> bool:
    """Play a history into the folder, unless an earlier run has left it there. Return whether it has no fault."""
    if not folder.exists():
        folder.mkdir(parents=True)
        command = ["ageing", f"--years={years}", f"--folder={folder}", *settings]
        if subprocess.run(command, cwd=SOURCE, check=False).returncode == 0:
            (folder / "passed").touch()
    return (folder / "passed").exists()


class AgedNode:
    """Works on a copy of `history` in `folder`. Its processes end when `stack` is closed."""

    def __init__(self, history: Path, folder: Path, stack: ExitStack, programs: str = BIN) -> None:
        self.folder, self.stack = folder, stack
        self.host = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}.1"
        self.url = f"tls+tcp://{self.host}:7500"
        self.console = f"http://{self.host}:7700/"
        self.trust = str(folder / "ledger.trust")
        self.env = os.environ | {"TALLY_CLUSTER": self.url, "TALLY_TRUST": self.trust, "TALLY_CA": self.trust}
        self.env |= {"XDG_CACHE_HOME": str(folder / "cache"), "XDG_STATE_HOME": str(folder / "cache")}
        self.env["PATH"] = programs + os.pathsep + self.env["PATH"]
        self.processes: list[subprocess.Popen] = []
        shutil.copytree(history, folder)
        self.install()
        self.tallyd = self.start("tallyd", "run", "--config=node.yaml")
        until(self.is_ready, "the node has published its log", START_SECONDS)

    def install(self) -> None:
        """Create a data directory, and replace its empty database with the played one."""
        listen = {"peers": f"tls+tcp://{self.host}:7400", "clients": self.url}
        init = {"genesis": "ledger.genesis", "key": "node.key"}
        settings = {"data": "data", "init": init, "listen": listen, "peers": []}
        (self.folder / "node.yaml").write_text(json.dumps(settings))
        good("tallyd", "init", "--config=node.yaml", cwd=self.folder)
        shutil.rmtree(self.folder / "data/db")
        for path in (*self.folder.glob("db*"), self.folder / "configs"):
            path.replace(self.folder / "data" / path.name)

    def start(self, *command: str) -> subprocess.Popen:
        with (self.folder / f"{command[0]}.log").open("a") as log:
            process = subprocess.Popen(
                command, cwd=self.folder, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        self.stack.enter_context(process)
        self.stack.callback(process.terminate)
        self.processes.append(process)
        return process

    def status(self) -> dict:
        result = run("tally", "cluster", "status", f"--cluster={self.url}", f"--ca={self.trust}", "--json")
        return result.json()["nodes"][0] if result.status == 0 else {}

    def is_ready(self) -> bool:
        check(self.tallyd.poll() is None, "the node has exited:\n" + (self.folder / "tallyd.log").read_text())
        status = self.status()
        return bool(status) and status["records"] == status["published"]

    def serve(self, *, resume: bool = True) -> subprocess.Popen:
        """Start the server, and wait until it has verified the log, which would slow down the timed pages."""
        settings = {"cluster": [self.url], "trust": self.trust, "state": "server", "listen": f"{self.host}:7700"}
        settings |= {"monitoring": f"{self.host}:7701", "access": {"anonymous": "full"}}
        (self.folder / "server.yaml").write_text(json.dumps(settings))
        if resume and (self.folder / "audit").exists():  # the packs have verified the log already
            shutil.copytree(self.folder / "audit", self.folder / "server/log")
        server = self.start("tally", "serve", "--config=server.yaml")
        end = time.monotonic() + REPLAY_SECONDS
        while not self.is_server_ready():
            if server.poll() is not None or time.monotonic() > end:
                raise CommandError("the server is not ready: " + (self.folder / "tally.log").read_text()[-600:])
            time.sleep(1)
        return server

    def is_server_ready(self) -> bool:
        try:
            with closing(HTTPConnection(self.host, 7701, timeout=60)) as connection:
                connection.request("GET", "/readyz")
                return connection.getresponse().status == 200
        except OSError:
            return False

    def tally(self, line: str) -> float:
        """Run a command, which must succeed, and return its duration in milliseconds."""
        began = time.monotonic()
        done = subprocess.run(
            ["tally", *line.split()],
            cwd=self.folder,
            env=self.env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        # The status of everything is a no, because killed replicas seem to serve retired versions.
        if done.returncode != 0 and not (line == "status" and done.returncode in REFUSALS):
            raise CommandError(f"`tally {line}` exits with {done.returncode}: {(done.stdout + done.stderr)[-600:]}")
        return (time.monotonic() - began) * 1000

    def names(self) -> dict[str, str]:
        """Return the live version of each kind of model as KIND, and its manifest root as KIND_root."""
        names = {}
        for line in (self.folder / "live.txt").read_text().splitlines():
            kind, subject, root = line.split()
            names |= {kind: "/".join(subject.split("/")[1::2]), f"{kind}_root": root}
        return names


class CommandError(RuntimeError):
    """A command did not succeed."""
