"""A part of test_notify.py: servers that are killed at any moment send what one uninterrupted notifier sends.

It runs in that test's sandbox. SEED=N in the environment chooses other records and other moments."""

import itertools
import json
import os
import random
import shutil
import signal
import subprocess
import time
import urllib.request
from pathlib import Path
from typing import Any

from support import BIN, SOURCE, check, good, run, until

TALLY = Path(BIN, "tally")
CONSOLE = "https://tally.example/"
# The messages about deadlines depend on when the notifier looks.
TYPES = ["request", "finding", "failure", "breach", "mismatch", "denial", "ineligible", "record"]


def tally(line: str) -> None:
    good(TALLY, *line.split())


def section(name: str) -> dict[str, Any]:
    target = {"name": name, "start": "beginning", "types": TYPES, "command": [shutil.which("tee"), "-a", name + ".out"]}
    return {"targets": [target]}


def received(name: str) -> list[dict[str, Any]]:
    """The messages without their repeats, which must be identical."""
    path, first = Path(name + ".out"), dict[str, dict[str, Any]]()
    for line in (path.read_text() if path.exists() else "").split("\n")[:-1]:
        message = json.loads(line)
        check(first.setdefault(message["id"], message) == message, f"another message has the id of {message}")
    # The order of the answers that one record ends depends on where the notifier last started.
    groups = itertools.groupby(first.values(), lambda m: m["timestamp"] if "eligible" in m["type"] else m["id"])
    return [one for _, group in groups for one in sorted(group, key=lambda one: one["id"])]


class Replica:
    """A server with its own state, and the notify folder that all replicas share."""

    def __init__(self, name: str, host: str, port: int) -> None:
        self.name, self.monitoring = name, f"{host}:{port}"
        config = {
            "cluster": os.environ["TALLY_CLUSTER"].split(","),
            "trust": os.environ["TALLY_TRUST"],
            "state": "replica-" + name,
            "listen": f"{host}:{port + 1}",
            "public_url": CONSOLE,
            "monitoring": self.monitoring,
            "access": {"anonymous": "gate"},
            "notify": section("killed") | {"folder": "shared"},
        }
        Path(name + ".yaml").write_text(json.dumps(config))
        self.start()

    def start(self) -> None:
        with Path(self.name + ".log").open("a") as log:
            self.process = subprocess.Popen([TALLY, "serve", f"--config={self.name}.yaml"], stdout=log, stderr=log)

    def end(self, number: int) -> None:
        self.process.send_signal(number)
        status = self.process.wait(timeout=60)
        check(status == (0 if number == signal.SIGTERM else -number), Path(self.name + ".log").read_text())

    def sends(self) -> bool | None:
        """None until it answers."""
        check(self.process.poll() is None, Path(self.name + ".log").read_text())
        try:
            with urllib.request.urlopen(f"http://{self.monitoring}/metrics", timeout=30) as response:
                return b"\ntally_notify_sending 1\n" in response.read()
        except OSError:
            return None


def prepare() -> None:
    """Three versions serve at two endpoints and behind aliases."""
    for name in "zulu", "alfa":
        tally(f"endpoint register --key=alice --endpoint={name} --environment=production --kind=online")
    for number in 11, 12, 13:
        version = f"--version=scorer/{number}"
        good(Path(SOURCE, "cluster/sample-adapter"), f"v{number}", number)
        tally(f"register --key=alice --model=scorer --version={number} --base=tiny-llama v{number}")
        tally(f"request --key=alice {version} --environment=production")
        tally(f"approve --key=bob {version}")
        tally(f"promote --key=carol {version} --environment=production")
        tally(f"alias set --key=carol --model=scorer --alias=z{number} --environment=production {version}")
    for name in "zulu", "alfa":
        tally(f"deploy start --key=carol --endpoint={name} --version=scorer/11")
        tally(f"deploy activate --key=carol --endpoint={name} --root=v11")
    tally("alias set --key=carol --model=scorer --alias=a11 --environment=production --version=scorer/11")


def record_something(chance: random.Random) -> None:
    """The ledger may deny it."""
    number = chance.choice([11, 12, 13])
    endpoint = "--key=carol --endpoint=" + chance.choice(["zulu", "alfa"])
    observe = f"observe {endpoint} --replica={chance.choice('xy')}"
    line = chance.choice(
        [f"{observe} --method=files --root=v{number}"] * 4
        + [
            f"{observe} --stopped",
            f"deploy start {endpoint} --version=scorer/{number}",
            f"deploy activate {endpoint} --root=v{number}",
            f"request --key=alice --version=scorer/{number} --environment=production",
            "model create --key=carol --model=x --owner=carol --risk-tier=low",
        ]
    )
    run(TALLY, *line.split())


def kill(replica: Replica, chance: random.Random) -> None:
    for _ in range(3):
        record_something(chance)
    time.sleep(chance.random() * 0.6)  # chooses the moment, and waits for nothing
    replica.end(signal.SIGKILL)
    record_something(chance)


def survive_kills(host: str) -> None:
    chance = random.Random(int(os.environ.get("SEED", "1")))
    prepare()
    replicas = [Replica("one", host, 7792)]
    try:
        for _ in range(4):
            kill(replicas[0], chance)
            replicas[0].start()
        until(replicas[0].sends, "the only server sends")
        replicas.append(Replica("two", host, 7794))
        for _ in range(4):
            sender, other = replicas
            until(lambda: replicas[1].sends() is False, "the other replica waits")
            kill(sender, chance)
            until(other.sends, "the other replica takes over")
            sender.start()
            replicas.reverse()
        until(lambda: replicas[1].sends() is False, "the other replica waits")
        check("sends no notifications until it is free" in Path("two.log").read_text(), "the role is not logged")
        tally("revoke --key=bob --with=carol --version=scorer/11 --cause=safety")
        tally("retire --key=alice --version=scorer/13 --cause=safety")
        replicas[0].end(signal.SIGTERM)
        tally("model create --key=alice --model=last --owner=alice --risk-tier=low")
        Path("whole.yaml").write_text(json.dumps(section("whole") | {"state": "whole", "console": CONSOLE}))
        with subprocess.Popen([TALLY, "notify", "--config=whole.yaml"], stdout=subprocess.DEVNULL) as whole:
            try:
                for name in "whole", "killed":
                    until(lambda name=name: any("model/last" in one["text"] for one in received(name)), name)
            finally:
                whole.terminate()
    finally:
        for replica in replicas:
            replica.process.kill()
            replica.process.wait()
    for one, other in zip(received("killed"), received("whole"), strict=True):
        check(one == other, f"the servers sent {one}, and the uninterrupted notifier {other}")
