#!/usr/bin/env python3
"""Goal: a stop that exits with 0 has stopped what it names, and a gate's yes is within the documented bounds.

Method: each stop of the command table gets a random history of permissions, stops and checks, with lost requests, lost
replies, kills and outages. The histories run at the same time, with one ledger, one folder and one cache, and nothing
is ever cleaned up. A model of the permissions and of the cache judges each result:

- After a stop with status 0, the permission that it names has ended. No stop changes another permission.
- Without a fault, a stop ends a permission, whatever earlier attempts have left in the folder.
- A check gives a yes for a stopped version only from a cached yes that is young enough and that no check has
  contradicted, and only if no node that responds knows of the stop.
- A cached yes for a version that may run answers in an outage, even if a node lags.

A history's choices depend only on the seed and its name, so --seed and --only repeat it.
"""

import argparse
import contextlib
import functools
import itertools
import os
import random
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.client_stops import ENVIRONMENTS, FILES, STOPS, require_every_stop
from runner.gate_world import together
from runner.http_api import sandbox
from runner.lossy_relay import Fault, Node, finish, run_through, start, without_quorum
from runner.mock_node import CHECK, CHECKED, FRESH, Answer, Message, Question, decode, encode, responder
from support import Result, check, good

TIMED_OUT, NOES = 10, {20, 21, 22, 27, 28}
REFUSALS = {7, 16, 30, 32}  # of a probe: not found, denied, warning, no access
UNRECORDED, RECORDED = (Fault.REQUEST_LOST, Fault.KILLED_BEFORE), (Fault.REPLY_LOST, Fault.KILLED_AFTER)
TIMEOUTS = {Fault.SLOW: "5s", Fault.OUTAGE: "1s", Fault.REQUEST_LOST: "1s", Fault.REPLY_LOST: "1s"}
NETWORKS = ("online", "killed", "no quorum", "one node lags", "all nodes lag", "outage", "long outage")


class History:
    """The commands about the subjects of one stop, and their model."""

    def __init__(self, name: str, seed: int, node: Node, url: str) -> None:
        self.url = url  # of a relay without faults
        self.name, self.seed, self.node, self.stop = name, seed, node, STOPS[name]
        self.random = random.Random(f"{seed} {name}")
        self.steps: list[str] = []
        self.permissions = 0
        self.outages_left = 0  # a check in an outage takes a second, so a short run has few
        self.permitted: set[str] = set()  # targets
        # These have the keys (version, environment).
        self.cached: set[tuple[str, str]] = set()
        self.first_state: dict[tuple[str, str], Message] = {}

    def require(self, condition: object, text: str) -> None:
        """Fail with the history so far."""
        check(condition, "\n".join([f"--seed={self.seed} --only={self.name}: {text}", *self.steps]))

    def fill(self, text: str, target: str = "") -> str:
        """Replace the placeholders of client_stops.py."""
        own, node, trust = f"{self.name}-{self.seed}", os.environ["TALLY_CLUSTER"], os.environ["TALLY_TRUST"]
        return text.format(s=own, n=f"{own}-{self.permissions}", t=target, node=node, trust=trust)

    def note(self, step: str, result: Result) -> Result:
        """Add a command to the history."""
        self.steps.append(f"  {step}: status {result.status}")
        self.steps += [f"      {line}" for line in result.err.splitlines()]
        return result

    def tally(self, line: str, fault: Fault = Fault.NONE) -> Result:
        """Run a command."""
        if fault is Fault.NONE:
            return self.note(line, finish(start([self.url], line)))
        return self.note(f"{line} ({fault.value})", run_through([self.node.ask], line, fault))

    def prepare(self, text: str, target: str) -> None:
        """Run lines that must succeed, and that leave no receipts."""
        for line in self.fill(text, target).splitlines():
            if line.startswith("!"):
                kind, name = line.split()
                FILES[kind](name)
            else:
                ack = "" if line.startswith(("keygen", "reader issue")) else " --ack=committed"
                self.require(self.tally(line + ack).status == 0, "a preparation failed")

    # ---- the ledger

    def state(self, environment: str) -> Message:
        """Return the node's Response about the version, without using the client under test."""
        version = self.fill("model/scorer/version/" + self.stop.version)
        question = {Question.VERSION: version.encode(), Question.ENVIRONMENT: environment.encode()}
        return self.node.ask({CHECK: encode(question), FRESH: 1})

    def is_permitted(self, target: str) -> bool:
        """Ask the ledger whether a permission lasts."""
        if self.stop.version:
            return Answer.STATUS not in decode(self.state(target or "production")[CHECKED])
        result = self.tally(self.fill(self.stop.probe, target))
        self.require(result.status == 0 or result.status in REFUSALS, "the probe failed")
        return self.fill(self.stop.shows) in result.out if self.stop.shows else result.status == 0

    def permit(self) -> None:
        """Give the permissions that have ended."""
        for target in self.stop.targets:
            if target not in self.permitted:
                self.permissions += 1
                self.prepare(self.stop.undo if self.stop.undo and self.permissions > 1 else self.stop.permit, target)
                self.require(self.is_permitted(target), "the permission was not given")
                self.permitted.add(target)
                for environment in [target] if target else ENVIRONMENTS:
                    self.check(environment, "online")

    # ---- stops

    def try_stop(self, target: str, fault: Fault, options: str = "") -> None:
        """Run the stop, and judge its effect."""
        line = self.fill(f"{self.stop.command} {self.stop.options} {options}", target)
        status = self.tally(f"{line} --timeout={TIMEOUTS.get(fault, '100s')}", fault).status
        before, self.permitted = self.permitted, set(filter(self.is_permitted, self.stop.targets))
        self.require(status != 0 or target not in self.permitted, "a stop succeeded, and stopped nothing")
        self.require(self.permitted in (before, before - {target}), "a stop changed what it did not name")
        if target in before and (fault is Fault.NONE or (fault is Fault.SLOW and status != TIMED_OUT)):
            self.require(status == 0, "a stop was refused")
        if self.permitted != before and self.outages_left > 0:
            self.outages_left -= 1
            # The gate may learn of the stop in one environment, and then loses the nodes.
            self.check(self.random.choice(ENVIRONMENTS), self.random.choice(("online", "no quorum", "one node lags")))
            for environment in ENVIRONMENTS:
                self.check(environment, "outage")
        elif self.outages_left > 0:
            self.check(self.random.choice(ENVIRONMENTS), self.random.choice(NETWORKS))

    def run_round(self, faults: tuple[Fault, ...], sequel: str) -> None:
        """Interrupt a stop, and run another after the ledger may have changed."""
        target, *others = self.random.sample(self.stop.targets, len(self.stop.targets))
        self.permit()
        if self.outages_left > 0:
            self.check(self.random.choice(ENVIRONMENTS), self.random.choice(NETWORKS))
        if self.random.random() < 0.1:
            self.try_stop(target, Fault.OUTAGE)
        self.try_stop(target, self.random.choice(faults))
        if sequel == "another target":
            self.try_stop(others[0], Fault.SLOW)
            return
        if sequel == "a new permission":
            if target in self.permitted:  # as from another machine, because this uses no files
                self.try_stop(target, Fault.NONE, "--ack=committed")
            self.permit()
        self.try_stop(target, self.random.choices((Fault.NONE, Fault.SLOW), (5, 1))[0])

    def run(self, rounds: int) -> None:
        """Run rounds of all kinds in a random order. A stop with lookups gets every kind, even in a short run."""
        sequels = ["a retry", "a new permission", *(["another target"] if self.stop.targets[1:] else [])]
        kinds = list(itertools.product((UNRECORDED, RECORDED), sequels))
        self.outages_left = 2 * rounds - 1
        rounds = max(rounds, len(kinds)) if self.stop.looks_up else rounds
        self.prepare(self.stop.set_up, self.stop.targets[0])
        for number in range(rounds):
            if number % len(kinds) == 0:
                self.random.shuffle(kinds)
            self.run_round(*kinds[number % len(kinds)])

    # ---- checks

    def run_check(self, key: tuple[str, str], network: str) -> int:
        """Run a check with the cache, and return its status."""
        state = self.state(key[1])
        current, lagging = without_quorum(state), without_quorum(self.first_state.setdefault(key, state))
        nodes = {"no quorum": [current], "one node lags": [lagging, current], "all nodes lag": [lagging, lagging]}
        fault = Fault.OUTAGE if "outage" in network else Fault.KILLED_AFTER if network == "killed" else Fault.NONE
        line = f"check {key[0]} --environment={key[1]} --cache=cache"
        line += " --max-age=1ms" if network == "long outage" else " --max-age=1d"
        line += " --timeout=100s" if network in ("online", "killed") else " --timeout=1s"
        return self.note(f"{line} ({network})", run_through(nodes.get(network, [self.node.ask]), line, fault)).status

    def check(self, environment: str, network: str) -> None:
        """Judge a check, if the stop concerns a version's answer."""
        if not self.stop.version:
            return
        key, everywhere = (self.fill(self.stop.version), environment), self.stop.targets != ENVIRONMENTS
        may_run = bool(self.permitted) if everywhere else environment in self.permitted
        node_knows = not may_run and network in ("no quorum", "one node lags")
        status = self.run_check(key, network)
        for _ in range(3):  # a check waits a second for a node's own state, which an overloaded machine can exceed
            if node_knows and status == 0:
                status = self.run_check(key, network)
        if network == "online":
            self.require(status == 0 if may_run else status in NOES, "a check contradicts the ledger")
        elif status == 0:
            self.require(network != "long outage", "a cached yes is older than its maximum age")
            self.require(key in self.cached, "the cache kept a yes that a check had contradicted")
            self.require(not node_knows, "the cache gave a yes, although a node knew of the stop")
        elif network not in ("killed", "long outage"):
            self.require(status in NOES or status == TIMED_OUT, "a check failed")
            self.require(not may_run or key not in self.cached, "the cache lost a yes")

        if status == 0 and network == "online":
            self.cached.add(key)
        if status in NOES:
            self.cached -= {(key[0], one) for one in ENVIRONMENTS} if everywhere else {key}


def run_history(name: str, seed: int, rounds: int) -> None:
    """Run one history."""
    with contextlib.closing(Node("relay.pem")) as node, responder(node.ask) as url:
        History(name, seed, node, url).run(rounds)


def set_up() -> None:
    """Prepare the sandbox. Reading is restricted, because only then is the revocation of a reader recorded."""
    os.environ["TALLY_KEY"] = "alice"
    Path("paper").write_text("A report.\n")
    Path("paper.salt").write_text(random.Random(0).randbytes(32).hex() + "\n")
    for line in (
        "policy publish --policy=pipeline --with=bob",
        "environment register --environment=staging --kind=staging --with=bob",
        "role grant --principal=alice --role=deployer --key=bob --with=alice",
        "role grant --principal=alice --role=approver --key=bob --with=alice",
        "reader init",
        "reader issue relay --access=full",
        "reader restrict --with=bob --cert=relay.pem",
    ):
        good("tally", *line.split())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds to run")
    parser.add_argument("--rounds", type=int, default=1, help="the least number of interrupted stops in a history")
    parser.add_argument("--only", action="append", choices=STOPS, help="run this history; may be repeated")
    parser.add_argument("--jobs", type=int, default=len(STOPS), help="how many histories run at the same time")
    options = parser.parse_args()
    require_every_stop()
    names = options.only or sorted(STOPS, key=lambda name: not STOPS[name].looks_up)  # the longest ones first
    with sandbox():
        set_up()
        for seed in range(options.seed, options.seed + options.seeds):
            together((functools.partial(run_history, name, seed, options.rounds) for name in names), options.jobs)


main()
