"""upgrade_story.py IMAGE: follow docs/operations/upgrade.md on five booted machines, while clients use the ledger.

tests/release/upgrade runs this file. The last release sets up three nodes, the server, and an outside witness on
Alice's computer, which has every package. The clients run outside the machines, so no upgrade replaces their programs.
"""

import hashlib
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.pages import Shell
from support import SOURCE, Result, check, good, run, until

from booted_machines import UID, Machine, create_network

NODES = {"n1": "10.0.0.1", "n2": "10.0.1.1", "n3": "10.0.2.1"}
SERVER, COMPUTER = "tally.acme.example", "alice.acme.example"
HOSTS = {**NODES, SERVER: "10.0.3.1", COMPUTER: "10.0.4.1"}
URLS = {name: f"tls+tcp://{address}:7500" for name, address in NODES.items()}
PAGE = Path(SOURCE, "docs/operations/upgrade.md").read_text()
OLD_LEVEL, NEW_LEVEL = 8, 9  # the newest feature level of each release
YES, REVOKED = 0, 21  # exit statuses
APPROVED, REVOKED_BEFORE, REVOKED_DURING = "1", "2", "3"  # versions of one model, and the names of their folders
NOTE = "The review found no faults.\n"
ROUND_PAUSE_S = 0.5  # limits the load


def documented(start: str) -> str:
    """Return the page's command that begins with these words."""
    commands = set(re.findall(rf"^ {{4,}}({re.escape(start)}.*)", PAGE, re.MULTILINE))
    check(len(commands) == 1, f"the page has {len(commands)} commands that begin with '{start}'")
    return commands.pop()


def expect(status: int, result: Result) -> None:
    check(result.status == status, f"exit status {result.status} instead of {status}: {result.text}")


class Client(threading.Thread):
    """A thread that repeats an action, and ends at its first failure."""

    def __init__(self, name: str, action: Callable[[], None]) -> None:
        super().__init__(name=name, daemon=True)
        self.action, self.ending = action, threading.Event()
        self.rounds, self.longest_s, self.ended_well = 0, 0.0, False

    def run(self) -> None:
        while not self.ending.wait(ROUND_PAUSE_S):
            began = time.monotonic()
            self.action()
            self.longest_s = max(self.longest_s, time.monotonic() - began)
            self.rounds += 1
        self.ended_well = True

    def has_completed(self, rounds: int) -> bool:
        check(self.is_alive(), f"{self.name} has failed")
        return self.rounds >= rounds

    def end(self) -> None:
        self.ending.set()
        self.join()
        check(self.ended_well, f"{self.name} has failed")
        print(f"{self.name}: {self.rounds} rounds, of which the longest took {self.longest_s:.1f} s")


class Load:
    """Gates without a cache, and writers. They use Alice's files in the working directory.

    `gate` is the `tally` of the gates and of one writer. `answers` has the exit status that each version must get.
    """

    def __init__(self, gate: Path, new: Path, answers: dict[str, int], watched: tuple[str, ...]) -> None:
        self.gate, self.answers = gate, answers
        self.acknowledged: list[str] = []
        self.server_restarts = False
        self.unanswered = 0
        self.watches = {version: self.watch(version) for version in watched}
        self.clients = [
            Client("the gate", partial(self.ask, "--trust=nodes.trust")),
            Client("the gate that needs the server and the witness", partial(self.ask, "--trust=ledger.trust")),
            Client("the gate that uses HTTP", self.ask_over_http),
            Client("the writer with the gates' release", partial(self.append, gate)),
            Client("the new writer", partial(self.append, new)),
        ]
        for client in self.clients:
            client.start()

    def question(self, version: str, *options: str) -> list[str]:
        return [str(self.gate), "check", "--environment=production", "--base=./base", *options, version]

    def watch(self, version: str) -> subprocess.Popen[str]:
        watch = subprocess.Popen(self.question(version, "--watch", "--max-age=1m"), stdout=subprocess.PIPE, text=True)
        check(watch.stdout and watch.stdout.readline().startswith("yes"), "a watch does not begin with a yes")
        return watch

    def ask(self, *options: str) -> None:
        for version, status in self.answers.copy().items():
            answer = run(*self.question(version, *options))
            expect(status, answer)
            check(status != YES or "\nverified" in answer.out, f"a yes is not verified: {answer.text}")

    def ask_over_http(self) -> None:
        """While the only server restarts, a request may get no answer. It must never get a wrong one."""
        token = Path("log.token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        context = ssl.create_default_context(cafile="https.crt")
        for version, status in self.answers.copy().items():
            excused = self.server_restarts
            connection = http.client.HTTPSConnection(SERVER, context=context, timeout=60)
            try:
                question = {"environment": "production", "version": f"assistant/{version}"}
                connection.request("POST", "/v1/check", json.dumps(question), headers)
                response = connection.getresponse()
                code, text = response.status, response.read().decode()
            except (OSError, http.client.HTTPException) as error:
                code, text = None, str(error)
            finally:
                connection.close()
            if code in (None, 503, 504) and (excused or self.server_restarts):
                self.unanswered += 1
            else:
                check(code == (200 if status == YES else 422), f"version {version} over HTTP: {code} {text}")

    def append(self, program: Path) -> None:
        name = f"load-{time.monotonic_ns()}-{threading.get_native_id()}"
        good(program, "model", "create", f"--model={name}", "--owner=alice", "--risk-tier=low", f"--out={name}.proof")
        self.acknowledged.append(name)

    def continues(self, phase: str) -> None:
        """Wait until each client has completed a round that began in this phase."""
        for client, rounds in [(client, client.rounds + 2) for client in self.clients]:
            until(partial(client.has_completed, rounds), f"{client.name} continues", seconds=120)
        for version, watch in self.watches.items():
            check(watch.poll() is None, f"the watch of version {version} has ended with {watch.returncode}")
        print(f"ok  {phase}: the answers are right, and {len(self.acknowledged)} events are acknowledged")

    def sees_the_revocation(self) -> None:
        self.answers[REVOKED_DURING] = REVOKED
        status = self.watches.pop(REVOKED_DURING).wait(timeout=60)
        check(status == REVOKED, f"the watch of the revoked version has ended with {status}")

    def end(self) -> None:
        for client in self.clients:
            client.end()
        for watch in self.watches.values():
            watch.terminate()
            watch.wait()
        print(f"{self.unanswered} HTTP requests got no answer while the server restarted")


class Story:
    def __init__(self, image: Path) -> None:
        self.image = image
        create_network(image, HOSTS)
        good("mount", "--bind", image / "etc/hosts", "/etc/hosts")  # only in the story's mount namespace
        self.create_certificate()
        self.old, self.new = self.unpack("old"), self.unpack("new")
        self.machines = [Machine(image, name, address) for name, address in HOSTS.items()]
        *self.nodes, self.server, self.computer = self.machines
        for machine in self.machines:
            machine.boot()
        for machine in self.machines:
            machine.await_login()
        self.alice = Shell(*self.computer.ssh(), "exec bash 2>&1")

    def create_certificate(self) -> None:
        """The server and the witness share a certificate, which every machine trusts."""
        request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout https.key -out https.crt"
        names = f"subjectAltName=DNS:{SERVER},DNS:{COMPUTER}"
        folder = self.image / "srv"
        good("openssl", *request.split(), "-subj", "/CN=tally", "-addext", names, cwd=folder)
        shutil.copy(folder / "https.crt", self.image / "usr/local/share/ca-certificates")
        good("chroot", self.image, "update-ca-certificates")

    def unpack(self, release: str) -> Path:
        """Return a release's `tally`, for the clients."""
        [package] = (self.image / "srv" / release).glob("tally_*.deb")
        good("dpkg-deb", "--extract", package, self.image.parent / release)
        return self.image.parent / release / "usr/bin/tally"

    def upgrade_the_wheel(self) -> None:
        shutil.copy(Path(SOURCE, "tests/release/upgrade-wheel"), self.computer.root / "srv")
        self.alice.type("PIP_NO_INDEX=1 PIP_FIND_LINKS=/srv/pypi /srv/upgrade-wheel /srv/old /srv/new")

    def set_up_the_ledger(self) -> None:
        os.chdir(self.computer.home)
        for name in ("https.crt", "https.key"):
            shutil.copy(self.image / "srv" / name, name)
        for version in (APPROVED, REVOKED_BEFORE, REVOKED_DURING):
            good(Path(SOURCE, "cluster/sample-adapter"), version, version)
        Path("note").write_text(NOTE)
        Path("base").mkdir()
        Path("base/model.bin").write_text("sample weights")
        good("chown", "-R", f"{UID}:{UID}", ".")
        self.computer.as_root("apt-get -qq update; apt-get --yes --no-install-recommends install /srv/old/*.deb")
        self.alice.type("echo StrictHostKeyChecking accept-new >.ssh/config")
        sites = ",".join(f"site-{name}={address}" for name, address in NODES.items())
        self.alice.type(f"""tally-bootstrap --packages=/srv/old --nodes={sites} --server=https://{SERVER}/ \\
            --tls-cert=https.crt --tls-key=https.key --name=acme --restrict-reading --policy=small \\
            --environment=production --people=alice:admin+author,bob:admin+approver,carol:admin+approver+deployer""")
        self.alice.type(""". ./alice.env
            tally base register --base=tiny-llama --licence=apache-2.0 ./base
            tally model create --model=assistant --owner=alice --risk-tier=low
            tally annotate --subject=model/assistant --kind=note --file=note""")
        for version in (APPROVED, REVOKED_BEFORE, REVOKED_DURING):
            self.alice.type(f"""tally register assistant/{version} --base=tiny-llama {version}
                tally request assistant/{version} --environment=production
                tally approve assistant/{version} --key=bob
                tally promote assistant/{version} --key=carol --environment=production""")
        self.revoke(REVOKED_BEFORE)

    def revoke(self, version: str) -> None:
        self.alice.type(f"tally revoke assistant/{version} --key=bob --with=carol --cause=safety")

    def add_a_witness(self) -> None:
        """Afterwards, ledger.trust requires the witness, and nodes.trust does not."""
        token = self.server.as_root("""cd /etc/tally-server
            tally gateway token --tokens=tokens --name=log --access=full >log.token
            chown tally-server log.token; chmod 600 log.token
            echo 'log_token: /etc/tally-server/log.token' >>server.yaml; cat log.token""")
        self.alice.type(f"""(umask 077; echo {token.strip()} >log.token); export TALLY_LOG_TOKEN_FILE=$PWD/log.token
            cp ledger.trust nodes.trust""")
        line = self.computer.as_root(f"""etc=/etc/tally-witness
            install -m 600 -o tally-witness log.token https.crt https.key ledger.trust $etc
            echo TALLY_LOG_TOKEN_FILE=$etc/log.token >>$etc/witness.conf
            echo OPTIONS=--interval=1s --from-log=https://{SERVER} --listen=0.0.0.0:7901 \\
                --tls-cert=$etc/https.crt --tls-key=$etc/https.key >>$etc/witness.conf
            runuser -u tally-witness -- tally witness init --name=audit.example/witness --trust=$etc/ledger.trust \\
                /var/lib/tally-witness/witness
            systemctl --quiet enable --now tally-witness""")
        self.alice.type(f"""tally trust witness --add='{line.strip()}' --url=https://{COMPUTER}:7901 \\
                --log-url=https://{SERVER}
            ssh {SERVER} 'sudo tee /etc/tally-server/ledger.trust; sudo systemctl restart tally-server' <ledger.trust
            tally check --environment=production --timeout=2m {APPROVED}""")

    def configure_the_clients(self) -> None:
        os.environ.update(
            TALLY_CLUSTER=",".join(URLS.values()),
            TALLY_TRUST="nodes.trust",
            TALLY_KEY="alice",
            TALLY_CERT="alice.pem",
            TALLY_LOG_CA="https.crt",
            TALLY_LOG_TOKEN_FILE="log.token",
        )

    def install(self, machine: Machine) -> None:
        """Edit every configuration file of the packages, and upgrade them. A question from dpkg is a failure."""
        packages = r"dpkg-query -W -f '${Package} ${Version} ${db:Status-Status}\n' '*tally*' | grep -v not-installed"
        edited = " ".join(machine.as_root(r"dpkg-query -W -f '${Conffiles}\n' '*tally*'").split()[::2])
        machine.as_root(f"for file in {edited}; do echo '# Edited.' >>$file; done")
        settings = f"find /etc/tally* {edited} -type f | sort | xargs sha256sum"
        settings_before, packages_before = machine.as_root(settings), machine.as_root(packages)

        print(f"{machine.name}$ {documented('apt install')}")
        machine.as_root(f"cd /srv/new; {documented('apt install')} --yes")

        check(machine.as_root(settings) == settings_before, f"the configuration of {machine.name} has changed")
        version = machine.as_root("dpkg-deb --field /srv/new/tally_*.deb Version").strip()
        expected = [f"{line.split()[0]} {version} installed" for line in packages_before.splitlines()]
        found = machine.as_root(packages).splitlines()
        check(found == expected, f"{machine.name} has the packages {found} instead of {expected}")

    def runs_the_installed_program(self, machine: Machine, unit: str) -> bool:
        program = machine.as_root(f"readlink /proc/$(systemctl show --value --property=MainPID {unit})/exe")
        return "(deleted)" not in program

    def status(self) -> dict:
        result = run(self.new, "cluster", "status", "--json")
        return result.json() if result.out else {"nodes": []}

    def lead(self, node: Machine) -> None:
        def leads() -> bool:
            run(self.old, "cluster", "transfer", node.name)
            return self.status().get("leader") == node.name

        until(leads, f"{node.name} leads")

    def upgrade_a_node(self, node: Machine, load: Load) -> None:
        """The node leads before and after its restart, so each release leads the other."""
        self.lead(node)
        self.install(node)
        check(not self.runs_the_installed_program(node, f"tallyd@{node.name}"), f"apt has restarted {node.name}")
        load.continues(f"{node.name} leads with the old release")
        records = max(other.get("records", 0) for other in self.status()["nodes"])
        node.as_root(documented("systemctl restart").replace("n1", node.name))
        version = node.as_root("tallyd version").split()[-1]

        def has_caught_up() -> bool:
            found = [other for other in self.status()["nodes"] if other.get("name") == node.name]
            return any(other.get("version") == version and other.get("records", 0) >= records for other in found)

        until(has_caught_up, f"{node.name} has the new version and the leader's records")
        self.lead(node)
        load.continues(f"{node.name} leads with the new release")

    def upgrade_under_load(self) -> list[str]:
        """Return the models whose creation was acknowledged."""
        load = Load(self.old, self.new, {APPROVED: YES, REVOKED_BEFORE: REVOKED}, (APPROVED, REVOKED_DURING))
        load.continues("before the upgrade")
        self.alice.type(documented("tally snapshot save acme-before"))

        for node in self.nodes:
            self.upgrade_a_node(node, load)
            if node is self.nodes[0]:
                self.revoke(REVOKED_DURING)
                load.sees_the_revocation()
            for url in URLS.values():
                load.ask(f"--cluster={url}")

        load.server_restarts = True
        self.install(self.server)
        check(self.runs_the_installed_program(self.server, "tally-server"), "apt has not restarted the server")
        load.continues("the server has restarted")
        load.server_restarts = False
        self.install(self.computer)
        check(self.runs_the_installed_program(self.computer, "tally-witness"), "apt has not restarted the witness")
        load.continues("everything is upgraded")
        load.end()
        return load.acknowledged

    def nothing_is_lost(self, acknowledged: list[str]) -> None:
        log = good(self.new, "log", "--json", "--fresh", "--type=model.created").out
        recorded = Counter(re.findall(r'"subject": ?"model/(load-[^"]+)"', log))
        check(recorded == Counter(acknowledged), "the log does not have each acknowledged event exactly once")
        for program in (self.old, self.new):
            for name in acknowledged:
                check(name in good(program, "verify", f"{name}.proof").out, f"{name} has another event's receipt")
            good(program, "audit")
            good(program, "audit", f"--from-log=https://{SERVER}", "--trust=ledger.trust")
            note = good(program, "documents", "get", hashlib.sha256(NOTE.encode()).hexdigest()).out
            check(note == NOTE, "the server has lost the note")
        print(f"ok  both releases audit the log, read the document, and verify {len(acknowledged)} receipts")

    def has_level(self, level: int) -> bool:
        return [node.get("feature_level") for node in self.status()["nodes"]] == [level] * len(NODES)

    def raise_the_level(self) -> None:
        """The preview lists no version, so the upgraded gates must keep every answer."""
        answers = {APPROVED: YES, REVOKED_BEFORE: REVOKED, REVOKED_DURING: REVOKED}
        load = Load(self.new, self.new, answers, (APPROVED,))
        load.continues("the gates are upgraded")
        preview = self.alice.type(documented("tally cluster upgrade --dry-run"))
        check("none; the result stays the same" in preview, f"the preview lists a change: {preview}")
        self.alice.type(documented("tally cluster upgrade --key"))
        until(partial(self.has_level, NEW_LEVEL), "all nodes have the new feature level")
        load.continues("the feature level is raised")
        load.end()
        good(self.new, "audit", f"--from-log=https://{SERVER}", "--trust=ledger.trust")

    def finish(self) -> None:
        check(self.has_level(OLD_LEVEL), "installing the programs has changed the feature level")
        self.server.as_root("systemctl is-active tally-backup.timer; systemctl start tally-backup")
        self.alice.type("tally cluster status")
        self.alice.type(documented("tally snapshot save acme-snapshot"))
        self.alice.type(documented("tally snapshot drill"))


def main() -> None:
    story = Story(Path(sys.argv[1]))
    try:
        story.upgrade_the_wheel()
        story.set_up_the_ledger()
        story.add_a_witness()
        story.configure_the_clients()
        story.nothing_is_lost(story.upgrade_under_load())
        story.finish()
        story.raise_the_level()
    except SystemExit:
        for machine in story.machines:
            print(f"---- {machine.name}\n{machine.try_as_root('journalctl --unit=tally* --lines=15').text}")
        raise


if __name__ == "__main__":
    main()
