#!/usr/bin/env python3
"""Goal: `tally exec` states the mode that applies, renews it, and records the changes of an outage afterwards.

Method: real gates follow an enforcement file, and the node is paused for an outage.
"""

import contextlib
import datetime
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger, record, revoke
from support import Cluster, check, good, run, until

CACHE = ("--cache=cache", "--max-age=1h")
INVALID, REVOKED, DAY_MS = 1, 21, 86400000
STACK = contextlib.ExitStack()


def now_ms() -> int:
    return time.time_ns() // 1000000


def observations(replica: str) -> list[dict[str, Any]]:
    """Return the payloads, each with the claimed time of its event."""
    lines = good("tally", "log", "--json", "--subject=endpoint/chat").out.splitlines()
    events = (json.loads(line)["event"]["event"] for line in lines)
    return [
        {**event["deployment_observed"], "claimed_time_ms": int(event["claimed_time_ms"])}
        for event in events
        if event.get("deployment_observed", {}).get("replica") == replica
    ]


def story(replica: str) -> list[str]:
    """Return a word for each observation, such as "report", "stop" or "stop:report"."""

    def word(one: dict[str, Any]) -> str:
        mode = one.get("gate_mode", "").removeprefix("GATE_MODE_").lower()
        return ":".join(filter(None, ["stop" * one.get("stopped", False), mode])) or "start"

    return [word(one) for one in observations(replica)]


def expect(replica: str, words: str) -> None:
    until(lambda: len(story(replica)) >= len(words.split()), f"{replica} records '{words}'")
    check(story(replica) == words.split(), f"{replica} recorded {story(replica)}, not '{words}'")


def is_observed(replica: str) -> bool:
    return any(row.get("replica") == replica for row in run("tally", "status", "--json").json()["serving"])


class Gate:
    """A `tally exec` with its own enforcement file."""

    def __init__(self, replica: str, mode: str, *words: str, renew: str = "") -> None:
        self.file, self.log = Path(f"{replica}.mode"), Path(f"{replica}.log")
        self.file.write_text(mode + "\n")
        options = f"--endpoint=chat --key=keys/deployer --timeout=2 --replica={replica} --enforcement-file={self.file}"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                ["tally", "exec", *options.split(), *words, "--", "sh", "-c", "echo serving; exec sleep 600"],
                env={**os.environ, "TALLY_RENEW_WITHIN": renew},
                stdout=log,
                stderr=log,
            )
        STACK.enter_context(self.process)
        STACK.callback(self.process.kill)

    def switch(self, mode: str) -> None:
        """Change the mode, and wait until the gate has noticed."""
        note = f"the enforcement mode is {mode.splitlines()[-1].split()[0]}"
        before = self.log.read_text().count(note)
        Path("next.mode").write_text(mode + "\n")
        Path("next.mode").replace(self.file)
        until(lambda: self.log.read_text().count(note) > before, note)

    def prints(self, text: str) -> None:
        until(lambda: text in self.log.read_text() or self.process.poll() is not None, f"'{text}' is printed")
        check(text in self.log.read_text(), self.log.read_text())

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()


@contextlib.contextmanager
def outage(cluster: Cluster) -> Iterator[None]:
    cluster.local("pause", "--node=n1")
    try:
        yield
    finally:
        cluster.local("resume", "--node=n1")


def changes() -> None:
    """Each change is one observation, also the end of a temporary mode."""
    gate = Gate("changing", "enforce", *CACHE, "kept")
    expect("changing", "enforce")
    gate.switch("report")
    expect("changing", "enforce report")
    end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=5)
    gate.switch(f"enforce\nfail-open until {end:%Y-%m-%dT%H:%M:%SZ}")
    expect("changing", "enforce report fail_open enforce")
    gate.stop()
    expect("changing", "enforce report fail_open enforce stop")
    check([int(one.get("renew_within_ms", 0)) for one in observations("changing")] == [DAY_MS] * 4 + [0], "intervals")
    check(gate.log.read_text().count("recorded the start") == 1, gate.log.read_text())


def without_cache() -> None:
    """Such a gate blocks in an outage, whatever the file says."""
    gate = Gate("bare", "fail-open", "kept")
    expect("bare", "enforce")
    gate.switch("report")
    expect("bare", "enforce report")
    gate.stop()


def renewals() -> None:
    """Every model of a store is renewed, and the gate still ends all that it has renewed."""
    Path("store").mkdir()
    for name in ("kept", "other"):
        good("cp", "-r", name, "store/")
    gate = Gate("renewing", "report", "--store=store", "--copy=copy", renew="1s")
    until(lambda: len(story("renewing")) >= 8, "the observations are renewed")
    gate.stop()
    found = observations("renewing")
    check(story("renewing") == ["report"] * (len(found) - 2) + ["stop"] * 2, str(story("renewing")))
    check(len({one["manifest_root"] for one in found[-4:-2]}) == 2, "a model was not renewed")
    check({int(one["renew_within_ms"]) for one in found[:-2]} == {1000} and not is_observed("renewing"), str(found))
    wrong = Gate("wrong", "enforce", "kept", renew="367d")
    check(wrong.process.wait() == INVALID and "TALLY_RENEW_WITHIN" in wrong.log.read_text(), wrong.log.read_text())


def late_changes(cluster: Cluster) -> None:
    """The changes of an outage arrive in order, and reopen nothing, whatever has become of the replica."""
    served = {"running": "kept", "killed": "kept", "cleared": "kept", "refused": "doomed"}
    gates = {name: Gate(name, "enforce", *CACHE, folder) for name, folder in served.items()}
    for name in gates:
        expect(name, "enforce")
    with outage(cluster):
        began_ms = now_ms()
        for mode in ("report", "fail-open"):
            for gate in gates.values():
                gate.switch(mode)
        until(lambda: sum(len(one.read_text().splitlines()) for one in Path("cache").glob("modes-*")) == 8, "stored")
        for name in ("killed", "cleared", "refused"):
            gates[name].process.kill()
            gates[name].process.wait()
        ended_ms = now_ms()
    expect("running", "enforce report fail_open")
    for name in ("cleared", "refused"):
        record("deployer", f"observe --endpoint=chat --replica={name} --stopped")
    revoke("doomed")
    for name in ("killed", "cleared", "refused"):
        gates[name] = Gate(name, "enforce", *CACHE, served[name])
    expect("killed", "enforce report fail_open enforce")
    expect("cleared", "enforce stop stop:report stop:fail_open enforce")
    expect("refused", "enforce stop stop:report stop:fail_open")
    check(gates["refused"].process.wait() == REVOKED and not is_observed("refused"), "an observation was reopened")
    for name, gate in gates.items():
        late = [one for one in observations(name) if one.get("gate_mode", "ENFORCE")[-7:] != "ENFORCE"]
        times = [began_ms, *(one["claimed_time_ms"] for one in late), ended_ms, int(late[0]["observed_ms"])]
        check(times == sorted(times), f"{name}: {times}")
        gate.stop()
    check(not list(Path("cache").glob("modes-*")), "recorded changes are left in the cache")


def stop_in_outage(cluster: Cluster) -> None:
    """A gate that waits records its changes before the stop that the last one caused."""
    gate = Gate("waiting", "enforce", "--wait", "--max-age=5s", "kept")
    expect("waiting", "enforce")
    gate.switch("report")
    expect("waiting", "enforce report")
    with outage(cluster):
        gate.prints("tolerated")
        gate.switch("enforce")
        gate.prints("waiting until")
    until(lambda: story("waiting")[:3] == ["enforce", "report", "enforce"], "the change is recorded")
    gate.stop()
    check(not is_observed("waiting"), f"{story('waiting')}\n{gate.log.read_text()}")


def ended_while_waiting(cluster: Cluster) -> None:
    """A gate whose stop is not recorded yet does not end silently."""
    gate = Gate("impatient", "enforce", "--wait", "--max-age=5s", "kept")
    expect("impatient", "enforce")
    with outage(cluster):
        gate.prints("waiting until")
        gate.stop()
    check("the stop may not have been recorded" in gate.log.read_text(), gate.log.read_text())
    check(gate.process.returncode == -signal.SIGTERM, f"the status {gate.process.returncode} hides the signal")


def started_in_outage(cluster: Cluster) -> None:
    """The switch comes after the outage has stopped the model, which then runs without being observed."""
    good("mkdir", "single")
    good("cp", "-r", "kept", "single/")
    brief = "--wait", "--cache=brief", "--max-age=5s"
    words = {"resumed": ["kept"], "ended": ["kept"], "stored": ["--store=single", "--copy=single-copy"]}
    gates = {name: Gate(name, "enforce", *brief, *words[name]) for name in words}
    for name in gates:
        expect(name, "enforce")
    with outage(cluster):
        gates["resumed"].prints("waiting until")
        gates["ended"].prints("waiting until")
        until(lambda: not Path("single-copy/kept").exists(), "the model leaves the copy")
        for gate in gates.values():
            gate.switch("fail-open")
        for name in ("resumed", "ended"):
            until(lambda name=name: gates[name].log.read_text().count("serving\n") == 2, "the command starts again")
        until(Path("single-copy/kept").exists, "the model returns to the copy")
        gates["ended"].switch("enforce")
        until(lambda: gates["ended"].log.read_text().count("waiting until") == 2, "the command stops again")
        ended_ms = now_ms()
    for name, gate in gates.items():
        until(lambda name=name: len(story(name)) > 1 and "stop" not in story(name)[-1], f"{name} is observed again")
        times = [one["claimed_time_ms"] for one in observations(name) if "FAIL_OPEN" in one.get("gate_mode", "")]
        check(bool(times) and times[0] < ended_ms, f"{name} does not state the mode of the outage: {story(name)}")
        gate.stop()


def upgrades() -> None:
    """A running gate follows the feature level, and states nothing about the time before level 8."""
    approve("kept")
    del os.environ["TALLY_TRUST"]  # at level 4, no proof covers an endpoint
    gate = Gate("old", "report", "--unverified", "kept", renew="1s")
    gate.prints("feature level 4")
    for _ in range(3):
        record("admin", "cluster upgrade --with=keys/second")
    until(lambda: is_observed("old"), "the replica is observed")
    gate.switch("enforce")
    record("admin", "cluster upgrade --with=keys/second")
    until(lambda: len(story("old")) >= 3, "the mode is stated and renewed")
    check(story("old")[:3] == ["start", "enforce", "enforce"], str(story("old")))
    check(gate.log.read_text().count("feature level 4") == 1, gate.log.read_text())
    gate.stop()


with ledger(1, "--feature-level=4"), STACK:
    upgrades()
with ledger(nodes=1) as running, STACK:
    for version in ("kept", "other", "doomed"):
        approve(version)
    changes()
    without_cache()
    renewals()
    late_changes(running)
    stop_in_outage(running)
    ended_while_waiting(running)
    started_in_outage(running)
