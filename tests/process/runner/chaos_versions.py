"""Chaos clients that register, approve, revoke and check versions, between their plain appends."""

import collections
import hashlib
import random
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from runner.chaos_attached import Server, Watches
from runner.chaos_history import ACKNOWLEDGED, Check, Operation, answer_of
from runner.chaos_world import Clients, Failure, World

LASTING_WATCHES = 4
NO_STATUSES = (20, 21, 22, 23, 27, 28, 29, 30)


@dataclass
class Version:
    """A version of the model `low`. `head` is the hash of the last event that changed it."""

    subject: str
    head: str = ""

    @property
    def root(self) -> str:
        """Return its manifest root, which no other version has."""
        return hashlib.sha256(self.subject.encode()).hexdigest()


class VersionClients(Clients):
    """Each client takes one version after another through its life, and checks everyone's versions."""

    def __init__(self, world: World, count: int, seed: int, attach: bool) -> None:
        """Record what all versions need. With `attach`, also start the server and the lasting watchers."""
        super().__init__(world, count, seed)
        self.draw, self.number = random.Random(seed), count  # of the main thread, which is a client too
        self.recent: collections.deque[Version] = collections.deque(maxlen=2 * count)
        self.leader: str | None = None
        self.add_thread(self.follow_leader)
        Path(world.path("base")).mkdir()
        Path(world.path("base", "weights")).write_bytes(b"\0")
        self.prepare("admin", "environment register --environment=production --kind=production")
        self.prepare("author", "model create --model=low --owner=author --risk-tier=low")
        self.base = self.prepare("author", "base register --base=tiny", world.path("base"))["event_hash"]
        self.lasting = Version("model/low/version/lasting")
        if not self.register(self.number, self.draw, self.lasting):
            raise Failure(f"the first version was not registered: {self.history.problems}")
        world.until(world.quiet, "all nodes have the first version")
        words = ("request", "--version=low/lasting", "--environment=production", "--draft")
        self.request = self.prepare("author", *words)["approval_requested"]
        if not self.approve(self.number, self.draw, self.lasting, insist=True):
            raise Failure(f"the first version was not approved: {self.history.problems}")
        self.server = Server(world) if attach else None
        self.watches = Watches(world) if attach else None
        self.ways = ["any", "follower", "verified", "verified follower", "list", "list follower"] + ["server"] * attach
        for _ in range(LASTING_WATCHES if self.watches else 0):
            world.until(lambda: self.watch(self.number, self.lasting), "a watch opens")

    def prepare(self, who: str, command: str, *more: str) -> Any:
        """Run a command before the faults begin, and return its JSON."""
        key = "--key=" + self.world.path("keys", who)
        result = self.world.tally(*command.split(), *more, key, "--ack=committed", "--json")
        if result.status != 0:
            raise Failure(f"tally {command}: exit {result.status}: {result.text}")
        return result.json()

    def follow_leader(self) -> None:
        """Keep `leader` roughly current, so that checks can avoid it."""
        while not self.ended.wait(1):
            self.leader = self.world.leader()

    def moved(self, version: Version, operation: Operation) -> bool:
        """Return whether the event was acknowledged, which makes it the version's head."""
        if operation.outcome == ACKNOWLEDGED:
            version.head = operation.event_hash
        return bool(operation.outcome == ACKNOWLEDGED)

    def register(self, number: int, draw: random.Random, version: Version) -> bool:
        """Register the version, and return whether that was acknowledged."""
        event = {
            "artifacts": [{"role": "adapter", "manifest_root": version.root, "size": 1, "file_count": 1}],
            "refs": [{"rel": "REL_BASE", "event_hash": self.base}],
            "version_registered": {"kind": "VERSION_KIND_ADAPTER", "base_model": "base/tiny"},
        }
        return self.moved(version, self.record(number, draw, version.subject, event, insist=True))

    def approve(self, number: int, draw: random.Random, version: Version, insist: bool = False) -> bool:
        """Request and promote the version, and return whether that was acknowledged."""
        fields = self.request | {"manifest_root": version.root}
        request = self.record(number, draw, version.subject, {"approval_requested": fields}, insist=True)
        if request.outcome != ACKNOWLEDGED:
            return False
        event = {"stage_transitioned": fields | {"request": request.event_hash}, "expected_head": version.head}
        return self.moved(version, self.record(number, draw, version.subject, event, "approve", ["deployer"], insist))

    def revoke(self, number: int, draw: random.Random, version: Version, insist: bool) -> None:
        """Revoke the version."""
        event = {
            "version_revoked": {"cause": "END_CAUSE_SAFETY", "manifest_root": version.root},
            "expected_head": version.head,
        }
        self.record(number, draw, version.subject, event, "revoke", ["approver", "admin"], insist)

    def watch(self, number: int, version: Version) -> bool:
        """Start a watcher, and return whether its watch opened."""
        return self.watches is not None and self.watches.open(number, version.subject, version.root)

    def urls_for(self, way: str, draw: random.Random) -> str:
        """Return the URLs of all nodes in a random order, or that of one follower."""
        names = draw.sample(self.world.names, len(self.world.names))
        if "follower" in way:
            names = [name for name in names if name != self.leader][:1]
        return ",".join(self.world.urls[name] for name in names)

    def ask_list(self, way: str, draw: random.Random, version: Version) -> Any:
        """Return the version's reason in `tally list`, which is read behind a barrier, or None without a list."""
        result = self.world.tally("list", "low", "--json", "--timeout=2", urls=self.urls_for(way, draw))
        if result.status < 0 or result.status == 64:
            self.history.problem(f"a list with {version.subject}: exit {result.status}: {result.text}")
        if result.status != 0:
            return None
        states = {row["version"]: row["environments"]["production"].get("state") for row in result.json()["versions"]}
        state = states.get(version.subject) or "unknown"
        return {"reason": {"approved": "", "requested": "not_approved"}.get(state, state)}

    def ask_nodes(self, way: str, draw: random.Random, version: Version) -> Any:
        """Return the JSON of `tally check`, or None if it had no answer."""
        trust = ["--trust=" + self.world.path("ledger.trust")] if "verified" in way else ["--unverified"]
        result = self.world.tally("check", "--environment=production", "--root=" + version.root, "--json",
                                  "--timeout=2", *trust, urls=self.urls_for(way, draw))
        if result.status < 0 or result.status == 64:
            self.history.problem(f"a check of {version.subject}: exit {result.status}: {result.text}")
        if result.status not in (0, *NO_STATUSES):
            return None
        if (result.status == 0) != result.json()["approved"]:
            self.history.problem(f"a check of {version.subject} exited with {result.status}: {result.out}")
        return result.json()

    def check(self, number: int, draw: random.Random, version: Version, way: str = "") -> str | None:
        """Check the version, add that to the history, and return the answer."""
        way = way or draw.choice(self.ways)
        started = time.monotonic()
        if self.server and way == "server":
            reply = self.server.check(version.root)
        elif "list" in way:
            reply = self.ask_list(way, draw, version)
        else:
            reply = self.ask_nodes(way, draw, version)
        answer = answer_of(reply["reason"]) if reply else None
        self.history.checked(Check(number, version.subject, way, started, time.monotonic(), answer))
        if answer == "yes" and (way == "server" or "verified" in way) and not reply["verified"]:
            self.history.problem(f"a check of {version.subject} ({way}) gave a yes that it had not verified")
        return answer

    def checks(self, number: int, draw: random.Random, version: Version) -> None:
        """Check a version right after its change, and then versions that others may be changing."""
        for one in (version, self.recent[-1], draw.choice(self.recent)):
            if not self.ended.is_set():
                self.check(number, draw, one)

    def turn(self, number: int, draw: random.Random) -> None:
        """Append a plain event, and take a new version from its registration to its revocation."""
        super().turn(number, draw)
        version = Version(f"model/low/version/c{number}-{self.sequences[number]}")
        if not self.register(number, draw, version):
            return
        self.recent.append(version)
        approved = self.approve(number, draw, version)
        self.checks(number, draw, version)
        if approved:
            watched = draw.random() < 0.5 and self.watch(number, version)
            self.revoke(number, draw, version, insist=watched)
            self.checks(number, draw, version)

    def recovered(self) -> None:
        """After a round of faults, wait until the server is ready and gives the yes that it owes."""
        if server := self.server:
            self.world.until(
                lambda: server.ready() and self.check(self.number, self.draw, self.lasting, "server") == "yes",
                "the server is ready and gives a yes",
            )

    def finish(self) -> None:
        """Revoke the lasting version, stop, and wait for the watchers and for the server's copy of the log."""
        self.revoke(self.number, self.draw, self.lasting, insist=True)
        self.stop()
        for way in self.ways:
            self.world.until(lambda way=way: self.check(self.number, self.draw, self.lasting, way),
                             f"a last check ({way}) is answered")
        if self.watches and self.server:
            self.watches.finish()
            self.server.finish()
