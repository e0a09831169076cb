#!/usr/bin/env python3
"""Goal: protections and backups survive every routine operation.

Method: a whole installation (runner/installation.py) goes through the procedures of the manual
(runner/procedures.py). After each one, all of its guarantees are checked again.

test_routine_operations.py [STEP...]: run only these steps
"""

import copy
import hashlib
import json
import os
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import procedures
from runner.installation import ADMINS, Installation, installation, on, read, tally, token_of
from runner.officer import Officer, officer_of
from support import Result, check, fail, good, run, until

QUORUM, REVOKED, ABSENT, ACCESS = 14, 21, 23, 32  # lib/include/tally/err.h
CHECK = "check", "--environment=production"
LASTING = "lasting"  # The gate of this version watches from the start, with the URLs of the first nodes.


def patiently(*words: str) -> Iterator[Result]:
    """Run a command that ends at its timeout, with ever longer ones. Fail if no result is the expected one."""
    for seconds in 1, 3, 10, 30:
        yield (result := run(*words, f"--timeout={seconds}"))
    fail(f"{' '.join(words)}: exit {result.status}\n{result.text}")


class Follower:
    """A program that keeps a copy of the records, as docs/reference/http-api.md says."""

    def __init__(self, system: Installation) -> None:
        self.system, self.position = system, "from=0"
        self.records: list[dict[str, Any]] = []

    def catch_up(self) -> None:
        with self.system.api("follower") as api:
            before = ""
            while self.position != before:
                page = api.ask(f"/v1/records?{self.position}").json()
                self.records = self.records[: page.get("lost_from")] + page["records"]
                before, self.position = self.position, "cursor=" + page["cursor"]

    def has_missed_nothing(self) -> None:
        log = [json.loads(line) for line in tally("log --fresh --json").out.splitlines()]
        self.catch_up()
        check(self.records[: len(log)] == log, f"the follower's records are not the log's {len(log)}")


class Guarantees:
    """What must hold after every step. Each round approves one version, and revokes the one before it."""

    def __init__(self, system: Installation, officer: Officer) -> None:
        self.system, self.officer, self.follower = system, officer, Follower(system)
        self.rounds, self.serving, self.document = 0, "", ""
        Path("base").mkdir()
        Path("base/weights").write_text("base", encoding="ascii")
        tally(f"environment register {ADMINS} --environment=production --kind=production --ack=committed")
        tally("base register --key=alice --base=tiny --ack=committed base")
        tally("model create --key=alice --model=scorer --owner=alice --risk-tier=low --ack=committed")
        tally("reader init --authority=foreign")
        tally("reader issue alice --access=full --authority=foreign --out=retired/foreign.pem")
        system.retired.certificates.append("retired/foreign.pem")

    def strangers_read_nothing(self) -> None:
        system = self.system
        status = tally("cluster status --json").json()
        check(status["reading"] == "restricted", f"reading is {status['reading']}")
        members = {member["name"] for node in status["nodes"] for member in node["members"]}
        check(members == set(system.nodes), f"the members are {members}")
        # With an older file, a stranger could not learn a new member's key, and would not even ask.
        shutil.copy("ledger.trust", "current.trust")
        tally("trust update --trust=current.trust")
        for url in system.urls():
            good("tally", "get", "--index=0", f"--cluster={url}")
            for certificate in "", "gate/reader.pem", *system.retired.certificates:
                result = run("env", f"TALLY_CERT={certificate}", "TALLY_TRUST=current.trust",
                             "tally", "log", f"--cluster={url}")  # fmt: skip
                check(result.status == ACCESS and not result.out, f"{url} answers '{certificate}': {result.text}")

        reader = system.visitor(token_of("follower"))
        records = ["api/ledger", "v1/records", "v1/records/0", "v1/receipts/1", "tile/entries/000.p/1"]
        for path in *records, "checkpoint", f"v1/documents/{self.document}":
            check(reader.get(path).status == 200, f"a reader cannot read {path}")
            tokens = ["", *system.retired.tokens, *([token_of("gate")] if path in records else [])]
            answers = [system.visitor(token).get(path).status for token in tokens]
            answers += [system.visitor().get(path, Cookie=cookie).status for cookie in system.retired.cookies]
            check(set(answers) <= {401, 403}, f"the server answers strangers for {path}: {answers}")
        check(system.witness().copy.get("tile/entries/000.p/1").status == 401, "the witness serves its copy")

    def request(self, version: str) -> str:
        """Register a version with a report, ask for its approval, and return the reason."""
        folder, reason = Path("gate", version), f"The reason for {version}."
        folder.mkdir()
        (folder / "weights").write_text(version, encoding="ascii")
        Path("report").write_text(f"The report about {version}.", encoding="ascii")
        self.document = hashlib.sha256(Path("report").read_bytes()).hexdigest()
        as_alice = "--key=alice --ack=committed"
        tally(f"register {as_alice} --model=scorer --version={version} --base=base/tiny --any-files {folder}")
        tally(f"evaluate {as_alice} --version=scorer/{version} --category=quality --suite=basic "
              "--tests=base --result=passed --report=report --attach")  # fmt: skip
        tally(f"request {as_alice} --version=scorer/{version} --environment=production", f"--reason={reason}")
        return reason

    def promote_without_the_witness(self, version: str) -> None:
        """While the witness is paused, no machine accepts the promotion."""
        witness = self.system.witness().process
        witness.send_signal(signal.SIGSTOP)
        tally(f"promote --key=alice --version=scorer/{version} --environment=production "
              f"--trust=members.trust --out={version}.receipt")  # fmt: skip
        for machine in ".", *self.system.CLIENTS:
            result = run("tally", "verify", f"--trust={machine}/ledger.trust", f"{version}.receipt")
            check(result.status == QUORUM, f"{machine} does not require the witness: {result.text}")
        for result in patiently(*on("gate"), *CHECK, version):
            check(result.status != 0, f"a gate says yes without the witness: {result.text}")
            if result.status == QUORUM:
                break
        witness.send_signal(signal.SIGCONT)

    def start_gate(self, version: str) -> None:
        """Start a watching gate, which must say yes, as must the server."""
        gate = self.system.start(version, *on("gate"), *CHECK, "--watch", "--any-base", "--timeout=60", version)
        until(lambda: gate.poll() is not None or read(f"logs/{version}").startswith("yes"), "the gate says yes", 90)
        check(gate.poll() is None, f"the gate has exited with status {gate.returncode}")
        with self.system.api("gate") as api:
            api.ask("/v1/check", {"environment": "production", "version": f"scorer/{version}"})

    def revoke(self, version: str) -> None:
        """A gate that has been watching stops, and the notifier reports the cause."""
        gate = self.system.processes[version]
        check(gate.poll() is None, f"the gate of {version} has exited with status {gate.returncode}")
        tally(f"revoke {ADMINS} --version=scorer/{version} --cause=safety")
        until(lambda: gate.poll() is not None, f"the gate of {version} stops")
        check(gate.returncode == REVOKED, f"the gate of {version} has exited with status {gate.returncode}")
        del self.system.processes[version]
        self.notified("finding", version)

    def is_confirmed(self, version: str) -> None:
        """A gate that has reported an outage finds the members again, and does not run until its maximum age."""

        def confirmed() -> bool:
            log = read(f"logs/{version}")
            return log.rfind("cannot confirm") <= log.rfind("confirmed again")

        until(confirmed, f"the gate of {version} confirms its yes again")

    def notified(self, kind: str, version: str) -> None:
        def arrived() -> bool:
            lines = [line for line in read("inbox").split("\n")[:-1] if f'model/scorer/version/{version}"' in line]
            return any(json.loads(line)["type"] == kind for line in lines)

        until(arrived, f"the notifier sends the {kind} about {version}")

    def approve(self, version: str) -> None:
        self.officer.approve(version, self.request(version))
        self.notified("request", version)
        self.promote_without_the_witness(version)
        self.start_gate(version)

    def the_backup_recovers(self) -> None:
        size = len(tally("log --fresh --json").out.splitlines())
        save = "snapshot save snapshot --strict --server-config=../server/server.yaml --json"
        saved = good(*on("backup"), *save.split()).json()
        check(saved["size"] >= size, f"the snapshot lacks some of the {size} records: {saved}")
        check(list(Path("backup/snapshot").rglob(f"*{self.document[8:]}*")), "the snapshot lacks the newest document")
        good(*on("backup"), "snapshot", "drill", "snapshot", "--strict", "--trust=ledger.trust")

    def hold(self) -> None:
        self.rounds += 1
        previous, self.serving = self.serving, f"v{self.rounds}"
        self.approve(self.serving)
        if previous:
            self.revoke(previous)
        with ThreadPoolExecutor() as pool:
            parts = self.the_backup_recovers, self.strangers_read_nothing, self.follower.has_missed_nothing
            for part in [pool.submit(part) for part in parts]:
                part.result()
        ended = [name for name, process in self.system.processes.items() if process.poll() is not None]
        check(not ended, f"these have exited: {ended}")


def replace_the_last_node(system: Installation) -> None:
    """A stranger with the first trust file then knows no member, but still learns what is missing."""
    procedures.replace_log_key(system)
    words = "env", "TALLY_CERT=", "TALLY_TRUST=members.trust", "tally", "get", "--index=0"
    next(result for result in patiently(*words) if "set TALLY_CERT" in result.err)


def lose_records_and_recover(system: Installation, guarantees: Guarantees) -> None:
    """The follower, the browser, the notifier and the witness have all seen the records that are lost."""
    guarantees.is_confirmed(LASTING)
    tally("reader issue attacker --access=full --out=retired/attacker.pem")
    tally("reader revoke attacker --key=alice")
    system.retired.certificates.append("retired/attacker.pem")
    guarantees.officer.approve("lost", guarantees.request("lost"))
    tally("promote --key=alice --version=scorer/lost --environment=production --out=lost.receipt")
    guarantees.notified("request", "lost")
    guarantees.follower.has_missed_nothing()
    early = copy.copy(guarantees.follower)  # The other one returns when the log has grown past its position.
    procedures.recover(system)
    procedures.reopen_the_log(system)
    early.has_missed_nothing()
    tally("cluster acknowledge --ledger=acme --key=alice")
    check(run(*on("gate"), *CHECK, "lost").status == ABSENT, "the recovery has lost nothing")


def use_own_node_certificates(system: Installation, guarantees: Guarantees) -> None:
    """Gates need TALLY_CA from now on, so those that are watching end here."""
    guarantees.is_confirmed(LASTING)
    guarantees.revoke(LASTING)
    system.stop(guarantees.serving)
    procedures.use_own_node_certificates(system)
    guarantees.start_gate(guarantees.serving)
    procedures.renew_node_certificates(system)


def operate(system: Installation, officer: Officer, chosen: list[str]) -> None:
    guarantees = Guarantees(system, officer)
    steps: dict[str, Callable[[], object]] = {
        "setup": lambda: guarantees.approve(LASTING),
        "lost-node": lambda: procedures.replace_lost_node(system),
        "running-node": lambda: procedures.replace_running_node(system),
        "last-node-and-log-key": lambda: replace_the_last_node(system),
        "reader-certificates": lambda: procedures.renew_reader_certificates(system),
        "readers-authority": lambda: procedures.replace_readers_authority(system),
        "keys-of-people": lambda: procedures.rotate_keys_of_people(system, officer),
        "root-keys": lambda: procedures.rotate_root_keys(system),
        "tokens": lambda: procedures.rotate_tokens(system),
        "https-certificate": lambda: procedures.renew_https_certificate(system),
        "witness-key": lambda: procedures.replace_witness_key(system, officer),
        "passkey": officer.replace_passkey,
        "recovery": lambda: lose_records_and_recover(system, guarantees),
        "recovered-node": lambda: procedures.replace_lost_node(system),
        "node-certificates": lambda: use_own_node_certificates(system, guarantees),
    }
    for name in ["setup", *chosen] if chosen else steps:
        print(f"{name} ...", end=" ", flush=True)
        began = time.monotonic()
        steps[name]()
        done = time.monotonic()
        guarantees.hold()
        print(f"{done - began:.1f} s, and {time.monotonic() - done:.1f} s for the checks", flush=True)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="tally-routine-") as home:
        os.chdir(home)
        os.environ["HOME"] = home
        with installation() as system, officer_of(system) as officer:
            operate(system, officer, sys.argv[1:])


if __name__ == "__main__":
    main()
