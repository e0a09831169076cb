#!/usr/bin/env python3
"""Goal: docs/guides/enforcement.md takes a fleet from `report` to `enforce` and through two outages. No approved model
is interrupted, and the others are named before they are blocked.

Method: the page's own commands run for twenty hosts, each with its own folder and address. The ledger has three sites,
two tile servers and three witnesses. A stand-in for the model server writes down its process id at every start.
"""

import contextlib
import http.client
import os
import re
import shutil
import subprocess
import sys
import textwrap
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.release import record, revoke
from runner.tile_server import free_address
from runner.witnessed_sites import Sites, witnessed_sites
from support import SOURCE, Result, check, good, run, until

PAGE = Path(SOURCE, "docs/guides/enforcement.md").read_text(encoding="utf-8")
REPORT, START, LOG, METRICS, STATUS, ENFORCE, GATES, SWITCH_ON, SWITCH_OFF = (
    textwrap.dedent(block) for block in re.findall(r"^ *```sh\n(.*?)^ *```", PAGE, re.MULTILINE | re.DOTALL)
)
MAX_AGE = 45  # seconds; it must cover a failover on a loaded machine
REASONS = {"unregistered": "unknown", "candidate": "not_approved", "recalled": "revoked"}  # by model


class Host:
    """A host with one gate."""

    def __init__(self, number: int, model: str, sites: Sites) -> None:
        self.name, self.model, self.address = f"gpu-{number:02}", model, free_address()
        self.folder = Path(self.name).resolve()
        shutil.copytree(model, self.folder / model)
        self.values = {
            "/etc/tally/replica.key": sites.cluster.key("replica"),
            "/etc/tally": ".",
            "/var/lib/chat": ".",
            "/var/log": ".",
            "/srv/models/chat": model,
            "serve-model": "sh -c 'echo $$ >>starts; exec sleep 3600'",
            "gpu-1": self.name,
            "10.0.4.1:7610": self.address,
            "https://tally-b.acme.example": sites.servers[1].url,
            "--max-age=1h": f"--max-age={MAX_AGE}s",
        }
        check(all(example in START for example in self.values), "the guide's example values have changed")

    def command(self, block: str) -> list[str]:
        """Return the command that runs a block of the guide with this host's values."""
        examples = "|".join(map(re.escape, self.values))
        return ["bash", "-ec", re.sub(examples, lambda found: self.values[found[0]], block)]

    def follow(self, block: str) -> Result:
        """Run a block that must succeed."""
        return good(*self.command(block), cwd=self.folder)

    def starts(self) -> list[str]:
        """Return the process id of every start of the model server."""
        path = self.folder / "starts"
        return path.read_text(encoding="utf-8").split() if path.exists() else []

    def serves(self) -> bool:
        """Tell whether a model server runs."""
        return any(Path("/proc", pid).exists() for pid in self.starts())

    def shows(self, **labels: str) -> bool:
        """Tell whether each label is on a metric whose value is 1."""
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        return all(re.search(f'{name}="{value}".* 1$', text, re.MULTILINE) for name, value in labels.items())

    def log(self) -> str:
        """Return the gate's log under a heading."""
        return f"---- {self.name}\n" + (self.folder / "chat.log").read_text(encoding="utf-8")


class Fleet:
    """Seventeen hosts with an approved model, and three without."""

    def __init__(self, sites: Sites) -> None:
        self.hosts = [Host(number, model, sites) for number, model in enumerate(["good"] * 17 + list(REASONS))]
        self.approved, self.unapproved = self.hosts[:17], self.hosts[17:]

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Start the gates one at a time, and end them afterwards."""
        gates = []
        try:
            for host in self.hosts:
                gates.append(subprocess.Popen(host.command("exec " + START), cwd=host.folder, stdin=subprocess.DEVNULL))
                until(lambda new=host: new.serves() or gates[-1].poll() is not None, f"{host.name} starts")
                check(host.serves(), host.log())
            yield
        except BaseException:
            print(*(host.log() for host in self.hosts[: len(gates)]), sep="")
            raise
        finally:
            for gate in gates:
                gate.terminate()
            for gate in gates:
                gate.wait(60)

    def follow(self, block: str) -> None:
        """Run a block on every host."""
        for host in self.hosts:
            host.follow(block)

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        """Wait for a condition. Meanwhile no approved model may stop, and no model may start again."""

        def holds() -> bool:
            result = condition()
            for host in self.hosts:
                check(len(host.starts()) == 1, f"{host.name} started again before {what}")
                check(host in self.unapproved or host.serves(), f"{host.name} was interrupted before {what}")
            return result

        began = time.monotonic()
        until(holds, what, MAX_AGE + 60)
        print(f"{time.monotonic() - began:5.1f} s until {what}", flush=True)

    def expect(self, hosts: list[Host], **labels: str) -> None:
        """Wait until the metrics of these hosts have the labels."""
        self.wait(f"{len(hosts)} gates show {labels}", lambda: all(host.shows(**labels) for host in hosts))


def prepare_ledger() -> None:
    """Add the unapproved models, and the service that records observations."""
    world.folder("unregistered")
    world.folder("candidate")
    record("author", "register --model=assistant --version=candidate --base=tiny --any-files candidate")
    world.approve("recalled")
    revoke("recalled")
    good("tally", "keygen", "--name=replica", "--out=keys/replica")
    record("admin", "principal register --principal=replica --kind=service --with=keys/second")
    record("admin", "key enrol --principal=replica --public-key=keys/replica.pub --with=keys/second")
    record("admin", "role grant --principal=replica --role=deployer --with=keys/second")
    record("admin", "principal update --principal=replica --responsible=deployer")
    terms = "--scope=endpoint/chat --events=deployment.observed --expires=90d"
    record("deployer", f"delegation grant --principal=replica {terms}")


def gates_are(state: str) -> bool:
    """Tell whether the status gives the endpoint this state."""
    lines = re.findall(r"^gate .*", run("env", "TALLY_VERBOSE=1", "bash", "-ec", GATES).out, re.MULTILINE)
    return any(re.findall("enforcing|fail-open|reporting|overdue", line)[:1] == [state] for line in lines)


def test_report(fleet: Fleet) -> None:
    fleet.expect(fleet.approved, mode="report", answer="yes", action="run")
    fleet.expect(fleet.unapproved, mode="report", answer="no", action="tolerate")
    fleet.wait("all starts are recorded", lambda: all("recorded the start" in host.log() for host in fleet.hosts))
    fleet.wait("the status shows reporting gates", lambda: gates_are("reporting"))
    status = run("bash", "-ec", STATUS).out
    named = re.findall(r"^no .* observed at replica (\S+)$", status, re.MULTILINE)
    check(sorted(named) == [host.name for host in fleet.unapproved], status)
    for host in fleet.approved:
        check("tolerated" not in host.log(), host.log())
    for host in fleet.unapproved:
        root, metrics = world.root(host.model), host.follow(METRICS).out
        labels = f'root="{root}"', f'reason="{REASONS[host.model]}"', 'mode="report"', 'action="tolerate"'
        check(all(label in metrics for label in labels), metrics)
        check("tolerated under report, without a yes" in host.follow(LOG).out, host.log())
        check(host.serves(), f"{host.name} is blocked under report")


def test_enforce(fleet: Fleet) -> None:
    fleet.follow(ENFORCE)
    fleet.expect(fleet.approved, mode="enforce", action="run")
    fleet.expect(fleet.unapproved, mode="enforce", action="block")
    fleet.wait("the unapproved models have stopped", lambda: not any(host.serves() for host in fleet.unapproved))
    fleet.wait("their observations have ended", lambda: run("bash", "-ec", STATUS).status == 0)
    fleet.wait("the status shows only enforcing gates", lambda: gates_are("enforcing"))


def test_lost_site(fleet: Fleet) -> None:
    end = time.monotonic() + MAX_AGE
    world.approve("later")  # the remaining tile server needs a new checkpoint
    fleet.wait("every yes from before the loss is too old", lambda: time.monotonic() > end)
    fleet.expect(fleet.approved, mode="enforce", answer="yes", action="run")


def test_lost_quorum(fleet: Fleet) -> None:
    fleet.follow(SWITCH_ON)
    fleet.approved[0].follow("umask 027\n" + SWITCH_ON)  # extends the time
    check((fleet.approved[0].folder / "enforcement").stat().st_mode & 0o777 == 0o644, "the permissions changed")
    fleet.expect(fleet.hosts, mode="fail-open")
    fleet.expect(fleet.approved, answer="outage", action="tolerate")
    end = time.monotonic() + 15
    fleet.wait("the gates have asked again", lambda: time.monotonic() > end)
    fleet.expect(fleet.unapproved, answer="no", action="block")
    for host in fleet.approved:
        check("tolerated under fail-open, without a yes" in host.follow(LOG).out, host.log())


def test_recovery(fleet: Fleet) -> None:
    fleet.wait("the nodes are back", lambda: "3 of 3 voters" in run("tally", "cluster", "status").out)
    fleet.expect(fleet.approved, mode="fail-open", answer="yes", action="run")
    for host in fleet.hosts[::2]:
        host.follow(SWITCH_OFF)
        text = (host.folder / "enforcement").read_text(encoding="utf-8")
        check(text.split() == ["enforce"], f"only the permanent line must remain: {text}")
    for host in fleet.hosts[1::2]:
        host.follow(SWITCH_ON.replace("--for=4h", "--for=3s"))
    fleet.expect(fleet.approved, mode="enforce", answer="yes", action="run")
    fleet.expect(fleet.unapproved, mode="enforce", answer="no", action="block")


def main() -> None:
    if shutil.which("curl") is None:
        print("skipped: the guide needs curl")
        sys.exit(77)
    with world.ledger(3) as cluster:
        prepare_ledger()
        with witnessed_sites(cluster, interval="1s") as sites:
            sites.settle()
            os.environ.update(TALLY_TRUST=sites.trust, no_proxy="*")
            fleet = Fleet(sites)
            fleet.follow(REPORT)
            with fleet.running():
                test_report(fleet)
                test_enforce(fleet)
                with sites.lost(0):
                    test_lost_site(fleet)
                    with sites.lost(2):
                        test_lost_quorum(fleet)
                test_recovery(fleet)


main()
