"""Real nodes for tests: clusters by cluster/local, commands by their binaries.

TALLY_BIN_DIR holds tally and tallyd, TALLY_SOURCE_DIR the project. Nothing here sleeps to wait for
something: `until` asks again until a condition holds, for at most a minute.
"""
import contextlib
import fcntl
import json
import os
import pathlib
import pty
import secrets
import select
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time
from collections.abc import Iterator

SOURCE = os.environ.get("TALLY_SOURCE_DIR") or os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BIN = os.path.abspath(os.environ.get("TALLY_BIN_DIR") or os.path.join(SOURCE, "build", "release", "bin"))
# Where the nodes are sanitized and commands are not what is tested, TALLY_COMMANDS has a `tally` that starts faster.
os.environ["PATH"] = os.pathsep.join([*filter(None, [os.environ.get("TALLY_COMMANDS")]), BIN, os.environ["PATH"]])
# The default document store must not be in the home folder.
DATA = tempfile.TemporaryDirectory(prefix="tally-data-")
os.environ["XDG_DATA_HOME"] = DATA.name
os.environ.update(XDG_CONFIG_HOME=DATA.name + "/config", TALLY_CONTEXT="none")
os.environ.pop("TALLY_DOCUMENTS", None)
os.environ.pop("TALLY_DIGESTS", None)
os.environ.pop("TALLY_VERBOSE", None)
os.environ["NO_COLOR"] = "1"


def fail(text):
    print("FAILED:", text)
    sys.exit(1)


def check(condition, text):
    if not condition:
        fail(text)


def until(condition, what, seconds=60):
    """Ask `condition` until it is true; its value."""
    began = time.monotonic()
    while True:
        value = condition()
        if value:
            return value
        waited = time.monotonic() - began
        if waited > seconds:
            fail("not within %d s: %s" % (seconds, what))
        select.select([], [], [], max(0.02, waited / 10))  # to ask costs more than most that is waited for


def freeze(pid):
    """Suspend a process with SIGSTOP, and wait for that: kill() returns while its threads still run."""

    def is_stopped(task):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return (task / "stat").read_text().rpartition(") ")[2][0] in "TZ"
        return True

    os.kill(pid, signal.SIGSTOP)
    until(lambda: all(map(is_stopped, pathlib.Path(f"/proc/{pid}/task").iterdir())), "the process is suspended")


class Result:
    def __init__(self, status, out, err):
        self.status, self.out, self.err = status, out, err
        self.text = out + err

    def json(self):
        return json.loads(self.out)


def run(*arguments, timeout=120, cwd=None):
    done = subprocess.run([str(a) for a in arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, timeout=timeout, cwd=cwd, check=False)
    return Result(done.returncode, done.stdout.decode(), done.stderr.decode())


def good(*arguments, **options):
    result = run(*arguments, **options)
    check(result.status == 0, "%s: exit %d\n%s" % (" ".join(map(str, arguments)), result.status, result.text))
    return result


def at_terminal(*arguments, answer="no", meanwhile=lambda: None, size=(0, 0), **options):
    """Run a program at a terminal of `size` (rows, columns), and return a Result whose `out` is all that it showed.

    For each "Type yes" that it shows, call `meanwhile`, and then type `answer`. `options` are those of Popen.
    """
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("4H", *size, 0, 0))
    streams = {"stdin": theirs, "stdout": theirs, "stderr": theirs}
    shown, answered = b"", 0
    with subprocess.Popen([str(a) for a in arguments], **streams | options) as process:
        os.close(theirs)
        with open(ours, "r+b", buffering=0, closefd=False) as terminal:
            while more := read_terminal(terminal):
                shown += more
                if shown.count(b"Type yes") > answered:
                    answered += 1
                    meanwhile()
                    terminal.write(answer.encode() + b"\n")
    os.close(ours)
    return Result(process.returncode, shown.decode().replace("\r", ""), "")


def read_terminal(terminal):
    try:
        return terminal.read(65536)
    except OSError:  # the program has closed the terminal
        return b""


class Cluster:
    """A running cluster in a temporary folder; use it in a `with`."""

    def __init__(self, nodes=3, stolen_keys=0, profile="lan", options=()):
        self.dir = tempfile.mkdtemp(prefix="tally-test-")
        self.nodes, self.stolen, self.profile, self.options = nodes, stolen_keys, profile, options

    def __enter__(self):
        try:
            self.local("start", "--nodes=%d" % self.nodes, "--stolen-keys=%d" % self.stolen, "--profile=" + self.profile,
                       *self.options)
        except BaseException:
            self.__exit__(None, None, None)
            raise
        self.env = {}
        with open(self.path("env"), encoding="utf-8") as lines:
            for line in lines:
                key, value = line.removeprefix("export ").strip().split("=", 1)
                self.env[key] = value
        self.urls = self.env["TALLY_CLUSTER"].split(",")
        return self

    def logs(self, lines=20):
        """The ends of the nodes' logs, for who looks at a failure."""
        for n in range(1, self.nodes + 1):
            if os.path.exists(self.path("n%d.log" % n)):
                print("---- n%d" % n)
                print(good("tail", "-n", lines, self.path("n%d.log" % n)).out, end="")

    def __exit__(self, kind=None, *_):
        if kind is not None:
            self.logs()
        run(os.path.join(SOURCE, "cluster/local"), "stop", "--dir=" + self.dir)
        shutil.rmtree(self.dir, ignore_errors=True)

    def path(self, *names):
        return os.path.join(self.dir, *names)

    def local(self, command, *options):
        return good(os.path.join(SOURCE, "cluster/local"), command, "--dir=" + self.dir, *options)

    def key(self, who):
        return self.path("keys", who)

    def tally(self, *arguments, urls=None, **options):
        words = ["tally", *arguments, "--cluster=" + (urls or self.env["TALLY_CLUSTER"]), "--ca=" + self.env["TALLY_CA"]]
        return run(*words, **options)

    def append(self, who, event, *options, out=None, **more):
        """Append a dict (or a file) as `who`; with `out` a receipt, else until it is committed."""
        path = event
        if isinstance(event, dict):
            path = self.path("event-%s.json" % secrets.token_hex(6))
            with open(path, "w", encoding="utf-8") as file:
                json.dump(event, file)
        words = ["--out=" + out, "--trust=" + self.env["TALLY_TRUST"]] if out else ["--ack=committed"]
        return self.tally("append", "--key=" + self.key(who), *words, *options, path, **more)

    @contextlib.contextmanager
    def steady(self, clients: int) -> Iterator[pathlib.Path]:
        """Clients that append all the time, and the file with a line for each answer (tests/support/program/steady.c)."""
        answers = pathlib.Path(self.path("answers"))
        words = [os.path.join(BIN, "steady"), self.key("author"), self.status()["ledger_id"], self.env["TALLY_CA"], str(clients),
                 self.env["TALLY_CLUSTER"]]
        with answers.open("wb") as file, subprocess.Popen(words, stdout=file) as load:
            try:
                yield answers
                check(load.poll() is None, "the clients ended with status %s" % load.returncode)
            finally:
                load.kill()

    def status(self):
        result = self.tally("cluster", "status", "--json", "--timeout=2")
        return result.json() if result.out else None  # also without a leader

    def records(self, url):
        """Every record that one node has, as JSON lines."""
        return good("tally", "log", "--json", "--timeout=100", "--cluster=" + url, "--ca=" + self.env["TALLY_CA"]).out.splitlines()

    def ledger(self):
        """The records that all nodes tell alike. Between two answers an election may add one."""
        found = []

        def same():
            found[:] = [self.records(url) for url in self.urls]
            return all(records == found[0] for records in found)

        until(same, "all nodes tell the same ledger")
        return found[0]

    def wait(self):
        """All nodes up, with the same records, all of them published."""
        self.local("wait")


def model(name):
    return {"subject": "model/" + name,
            "model_created": {"name": name, "owner": "principal/author", "risk_tier": "RISK_TIER_LOW"}}


def oversized(event: dict) -> dict:
    """Add so many references to unknown events that the ledger denies the event and truncates its record."""
    unknown = [{"rel": "REL_MERGES", "event_hash": digest(str(number))} for number in range(128)]
    return event | {"refs": event.get("refs", []) + unknown}


def digest(text):
    import hashlib
    return hashlib.sha256(text.encode()).hexdigest()


def base(name):
    return {"subject": "base/" + name,
            "artifacts": [{"role": "weights", "manifest_root": digest(name), "size": 1, "file_count": 1}],
            "base_model_registered": {"name": name}}
