#!/usr/bin/env python3
"""Goal: a gate joins with one command and one further signature, and then records what it runs, and nothing false.

Method: one node and its server for each built-in policy, and a home folder for each person and gate. No gate gets an
option for recording. lib/python/tests/test_gate_context.py has the Python gates, and what the key may append.
"""

import contextlib
import hashlib
import os
import re
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.installation import certificate
from support import SOURCE, Result, check, good, run, until

INVALID, REVOKED, WAITING, NO_ACCESS = 1, 21, 25, 32
ASK = "--environment=production --base=./base"
NOTHING = "does not record what it runs"


def words(who: str, line: str, **variables: object) -> list[str]:
    home = Path("homes", who).resolve()
    places = {"XDG_CONFIG_HOME": home / "config", "XDG_DATA_HOME": home / "data"}
    return ["env", *(f"{name}={value}" for name, value in (places | variables).items()), "tally", *line.split()]


def tally(who: str, line: str, status: int = 0) -> Result:
    result = run(*words(who, line))
    check(result.status == status, f"{who}: {line}: {result.status}\n{result.text}")
    return result


class Process:
    """A program in the background, which ends with its `with` block."""

    def __init__(self, *command: str) -> None:
        self.path = Path(f"{secrets.token_hex(4)}.log")
        with self.path.open("wb") as log:
            self.popen = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def __enter__(self) -> Process:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.popen.terminate()
        self.popen.wait()
        if failure:
            print(self.path.read_text())

    def says(self, text: str) -> None:
        until(lambda: text in self.path.read_text(), f"it says '{text}'")


def gate(line: str, who: str = "gate", **variables: object) -> Process:
    return Process(*words(who, line, **{"TALLY_REPLICA": "one"} | variables))


class World:
    def __init__(self, stack: contextlib.ExitStack, policy: str, roles: str) -> None:
        host = f"127.{20 + secrets.randbelow(200)}.{secrets.randbelow(250)}.1"
        self.stack, self.nodes = stack, f"tls+tcp://{host}:7500"
        certificate("https", f"IP:{host}")
        line = good("tallyd", "setup", "--name=n1", f"--address={host}").out.strip()
        server = f"--server=https://{host}:7700/ --tls-cert=https.crt --tls-key=https.key"
        tally("alice", f"setup --name=acme --policy={policy} --people=alice:{roles},bob:{roles} {line} {server}")
        stack.enter_context(Process("tallyd", "run", "--config=n1.yaml"))
        until(lambda: run(*words("alice", "cluster status --timeout=2s")).status == 0, "the node runs")
        self.server = stack.enter_context(Process("tally", "serve", "--config=server/server.yaml"))
        self.link = until(lambda: run(*words("alice", "invite")).out.strip(), "the server answers")
        tally("bob", f"join {self.link} --key=bob")
        for name in ("production", "staging"):
            tally("alice", f"environment register {name} --kind={name} --with=./bob")
        good(Path(SOURCE, "cluster/sample-adapter"), "adapter", 0)
        Path("base").mkdir()
        Path("base/model.bin").write_text("sample weights")

    def join(self, who: str, endpoint: str = "chat") -> str:
        """Return the administrator's command."""
        printed = tally(who, f"join {self.link} --as={who} --endpoint={endpoint}").out
        return printed.splitlines()[-1].removeprefix("tally ") + " --with=principal/bob"


@contextlib.contextmanager
def world_of(policy: str, roles: str) -> Iterator[World]:
    with contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.chdir(stack.enter_context(tempfile.TemporaryDirectory(prefix="tally-gate-"))))
        yield World(stack, policy, roles)


def sign(waiting: Result) -> None:
    check("Next: bob runs: tally sign" in waiting.text, waiting.text)
    signed = tally("bob", waiting.text.partition(" runs: tally ")[2].splitlines()[0])
    check("deployment.observed" in signed.text, "the signer does not see the delegation")


def replicas() -> list[str]:
    return sorted(row["replica"] for row in run(*words("alice", "status --json")).json()["serving"])


def expect(*names: str) -> None:
    until(lambda: replicas() == list(names), f"the replicas are {names}")


def two_gates_join(world: World) -> None:
    """Both wait for Bob at once, although their endpoint is new."""
    commands = [world.join("gate"), world.join("second")]
    check("--environment" in tally("alice", commands[0], INVALID).err, "an environment is guessed")
    for extra in ("--roles=author", "--events=deploy", "--kind=human"):
        tally("alice", f"{commands[0]} --environment=production {extra}", INVALID)
    waiting = [tally("alice", f"{command} --environment=production", WAITING) for command in [*commands, commands[0]]]
    check("repeat your command" not in waiting[0].text, waiting[0].text)
    for one in waiting[:2]:
        sign(one)
    given = tally("alice", "delegation list gate").out
    check(re.search(r"scope +endpoint/chat\n +events +deployment.observed\n", given), given)
    before = tally("alice", "log").out
    check(world.join("gate") == commands[0], "a second run has another key")
    tally("alice", f"{commands[0]} --environment=production")
    check("is in production" in tally("alice", f"{commands[0]} --environment=staging", INVALID).err, "no cause")
    check(tally("alice", "log").out == before, "a second run has recorded something")


def a_tolerated_artifact_is_recorded_on_request(_: World) -> None:
    with gate(f"exec {ASK} --enforcement=report --observe-tolerated adapter -- sleep inf"):
        expect("one")
    expect()


def approve(_: World) -> None:
    tally("alice", "base register tiny ./base")
    tally("alice", "model create scorer --owner=alice --risk-tier=low")
    tally("alice", "register scorer/1 --base=tiny adapter")
    for environment in ("staging", "production"):
        tally("alice", f"request scorer/1 --environment={environment}")
        tally("bob", "approve scorer/1")
        tally("bob", "promote scorer/1")


def a_person_becomes_no_gate(world: World) -> None:
    for who, options in (("bob", ""), ("bobs-copy", "--key=bob")):
        check("a person" in tally(who, f"join {world.link} --endpoint=chat {options}", INVALID).err, "no cause")
        check("ENDPOINT" not in Path("homes", who, "config/tally/acme/settings").read_text(), "Bob is a gate")


def the_key_reads_nothing_else(_: World) -> None:
    Path("note").write_text("A note.")
    tally("bob", "annotate --subject=endpoint/chat --kind=note --file=note")
    fetch = f"documents get {hashlib.sha256(b'A note.').hexdigest()}"
    for line in ("log", "status", "show scorer/1", "list", "audit", "delegation list", fetch):
        tally("bob", line)
        tally("gate", line, NO_ACCESS)


def a_gate_learns_who_it_is(world: World) -> None:
    check("reads as a gate of endpoint/chat" in tally("gate", "whoami").out, "the gate is not described")
    check(tally("gate", "whoami --json").json()["access"] == "gate", "the JSON lacks the level")
    world.join("stranger")
    tally("stranger", "whoami", NO_ACCESS)


def gates_record_their_start_and_end(_: World) -> None:
    for line, number in (
        (f"exec {ASK} adapter -- sleep inf", signal.SIGTERM),
        (f"check --watch {ASK} adapter", signal.SIGTERM),
        ("check --watch --endpoint=chat --base=./base adapter", signal.SIGHUP),
    ):
        with gate(line) as running:
            expect("one")
            running.popen.send_signal(number)
            check(running.popen.wait() in (-number, 128 + number), f"{line} exits with {running.popen.returncode}")
            check(not replicas(), f"{line} has not recorded its end")
            check(NOTHING not in running.path.read_text(), running.path.read_text())


def a_gate_inside_exec_counts_once(_: World) -> None:
    with gate(f"exec {ASK} adapter -- tally check --watch {ASK} adapter") as running:
        expect("one")
        until(lambda: running.path.read_text().count("approved as") > 1, "both have a yes")
    check(running.path.read_text().count("recorded the start") == 1, running.path.read_text())


def a_store_is_recorded_through_the_server(world: World) -> None:
    shutil.copytree("adapter", "store/scorer")
    tally("alice", "reader issue gate --access=gate")
    nodes = {"TALLY_CONTEXT": "acme", "TALLY_CLUSTER": world.nodes, "TALLY_CERT": "gate.pem"}
    with gate(f"exec {ASK} --store=store --copy=checked -- sleep inf", **nodes):
        expect("one")
    expect()


def nothing_false_is_recorded(world: World) -> None:
    by_variables = {"TALLY_CLUSTER": world.nodes, "TALLY_CERT": "gate.pem", "TALLY_TRUST": "ledger.trust"}
    tally("alice", "endpoint register other --environment=production --kind=online")
    before = tally("alice", "log").out
    tally("gate", f"check {ASK} adapter")
    for who, options, variables, cause in (
        ("bob", f"{ASK} adapter", {"TALLY_ENDPOINT": "chat"}, "tally join"),
        ("gate", f"{ASK} adapter", {"TALLY_KEY": "bob"}, "another key"),
        ("gate", f"{ASK} adapter", by_variables, "TALLY_CONTEXT=acme"),
        ("gate", "--environment=staging --base=./base adapter", {}, "endpoint/chat is in production"),
        ("gate", "--endpoint=other --base=./base adapter", {}, "its context is for chat"),
        ("gate", "--environment=production --version=scorer/1", {}, "files or root"),
        ("gate", f"{ASK} adapter", {"TALLY_REPLICA": "No name"}, "TALLY_REPLICA"),
        ("gate", f"{ASK} adapter", {"TALLY_RENEW_WITHIN": "soon"}, "TALLY_RENEW_WITHIN"),
    ):
        for line in (f"check --watch {options}", f"exec {options} -- sleep inf"):
            with gate(line, who, **variables) as running:
                running.says(cause)
                check(running.popen.poll() is None, f"{line} has ended")
            check(running.path.read_text().count(NOTHING) == 1, running.path.read_text())
    check(tally("alice", "log").out == before, "something was recorded")


def a_failure_stops_no_model(world: World) -> None:
    """The gate adds no denial, and records as soon as the cause has gone."""
    tally("alice", "delegation revoke second")
    before = tally("alice", "log").out
    observe = f"observe --endpoint=chat --replica=one --method=files --root={secrets.token_hex(32)}"
    tally("second", f"{observe} --record-denial", NO_ACCESS)
    with gate(f"exec {ASK} adapter -- sleep inf", "second") as running:
        running.says("would be denied")
        check(running.popen.poll() is None and tally("alice", "log").out == before, "the refusal has had an effect")
        tally("alice", "delegation grant second --scope=endpoint/chat --events=deployment.observed --expires=1d")
        expect("one")
    check(running.path.read_text().count("warning: cannot") == 1, running.path.read_text())
    command = world.join("gate", "moved")
    with gate(f"exec {ASK} adapter -- sleep inf") as running:
        running.says("warning: cannot record the start")
        waiting = tally("alice", f"{command} --environment=production", WAITING)
        check("is not registered" not in waiting.text, waiting.text)
        tally("bob", waiting.text.partition(" runs: tally ")[2].splitlines()[0])
        tally("alice", f"{command} --environment=production")
        expect("one")
    world.join("gate")


def a_no_ends_the_observation(_: World) -> None:
    with gate(f"check --watch {ASK} adapter") as running:
        expect("one")
        tally("alice", "revoke scorer/1 --cause=safety --with=./bob")
        check(running.popen.wait() == REVOKED, "the watch has another status")
        gave_up = "may not have been recorded" in running.path.read_text()  # it waits only half a second
        check(gave_up or not replicas(), "the watch has not recorded its end")


def an_outage_delays_no_start(world: World) -> None:
    """The gate checks at the nodes, and records once the server is back."""
    world.server.popen.terminate()
    world.server.popen.wait()
    nodes = {"TALLY_CONTEXT": "acme", "TALLY_CLUSTER": world.nodes, "TALLY_CERT": "gate.pem"}
    with gate(f"exec {ASK} adapter -- tail -f base/model.bin", **nodes) as running:
        running.says("sample weights")
        world.server = world.stack.enter_context(Process("tally", "serve", "--config=server/server.yaml"))
        expect("one")
    expect()


def main() -> None:
    for name in [name for name in os.environ if re.match("TALLY_(CONTEXT|CLUSTER|TRUST|KEY|CERT|LOG_CA)", name)]:
        del os.environ[name]
    os.environ["no_proxy"] = "*"
    with world_of("default", "admin") as world:
        two_gates_join(world)
        a_tolerated_artifact_is_recorded_on_request(world)
    with world_of("small", "admin+author+approver+deployer") as world:
        for step in (
            two_gates_join,
            approve,
            a_person_becomes_no_gate,
            the_key_reads_nothing_else,
            a_gate_learns_who_it_is,
            gates_record_their_start_and_end,
            a_gate_inside_exec_counts_once,
            a_store_is_recorded_through_the_server,
            nothing_false_is_recorded,
            a_failure_stops_no_model,
            an_outage_delays_no_start,
            a_no_ends_the_observation,
        ):
            step(world)
            print("ok ", step.__name__, flush=True)


main()
