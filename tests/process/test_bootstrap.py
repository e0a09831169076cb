#!/usr/bin/env python3
"""The commands of docs/operations/setup.md take four empty machines to a restricted ledger with the server, a first
approved model and a backup. The approver reads the author's documents, although no two machines share a file system."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from machines import commands
from runner.debian_machines import ISOLATION, Network
from runner.process_tree import unshare
from support import SOURCE, Result, check, good

PAGE = "docs/operations/setup.md"
SKIPPED, COMMANDS_MAX, NO_ACCESS = 77, 15, 32
NODES = {"n1": "10.0.0.1", "n2": "10.0.1.1", "n3": "10.0.2.1"}
SERVER = "tally.acme.example"
HOSTS = {**NODES, SERVER: "10.0.3.1", "alice.acme.example": "10.0.4.1", "bob.acme.example": "10.0.5.1"}
CARD = "Scores loan applications in German."
REPORT = json.dumps({"suite": "holdout", "tests": "sample", "metrics": {"acc": 0.91}})


def page_commands() -> list[tuple[str, str]]:
    """Return every command of the page, and check that none hides another."""
    text = Path(SOURCE, PAGE).read_text()
    typed = [
        found
        for heading in ("Create the ledger", "Approve a model", "Back up the ledger")
        for found in commands(PAGE, heading)
    ]
    check(len(typed) == len(re.findall(r"^\w*\$ ", text, re.MULTILINE)), "the page has further commands")
    check(len(typed) <= COMMANDS_MAX, f"{len(typed)} commands")
    for _, command in typed:
        check(not re.search(r"[;&|`<>(]", command), f"more than one command: {command}")
    return typed


def prepare(network: Network) -> None:
    """Create what "Before you start" lists. Both people's computers trust the certificate."""
    home = network.disk("alice.acme.example") / "home"
    mounted = network.shell(SERVER, "mkdir /mnt/backup && mount -t tmpfs storage /mnt/backup")
    check(mounted.status == 0, mounted.text)
    network.write_packages(home / "packages")
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout https.key -out https.crt"
    good("openssl", *request.split(), "-subj", f"/CN={SERVER}", "-addext", f"subjectAltName=DNS:{SERVER}", cwd=home)
    digest = good("openssl", "x509", "-hash", "-noout", "-in", home / "https.crt").out.strip()
    for person in ("alice", "bob"):
        trusted = network.disk(f"{person}.acme.example") / "etc/ssl/certs"
        trusted.mkdir(parents=True)
        for name in ("ca-certificates.crt", f"{digest}.0"):
            shutil.copy(home / "https.crt", trusted / name)
    good(Path(SOURCE, "cluster/sample-adapter"), home / "adapter")
    (home / "adapter/README.md").write_text(f"# Scorer\n\n{CARD}\n")
    (home / "base").mkdir()
    (home / "base/model.bin").write_text("sample weights")
    (home / "results.json").write_text(REPORT)


class People:
    """Each person's shell keeps the settings that it has read."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.settings = {"alice": "", "bob": ""}

    def ask(self, person: str, command: str) -> Result:
        return self.network.shell(f"{person}.acme.example", self.settings[person] + command)

    def type(self, person: str, command: str) -> str:
        result = self.ask(person, command)
        print(f"{person}$ {command}\n{result.text}", flush=True)
        check(result.status == 0, f"exit {result.status}\n{self.network.logs()}")
        if command.startswith(". "):
            self.settings[person] = command + "; "
        return str(result.text)


def check_review(people: People, review: str) -> None:
    check(CARD in review, "Bob does not see the model card")
    fetches = re.findall(r"tally documents get \w+", review)
    check(any(REPORT in people.type("bob", fetch) for fetch in fetches), "Bob cannot read the report")


def check_result(people: People) -> None:
    disk = people.network.disk
    check(people.type("alice", "tally check --environment=production adapter").startswith("yes"), "not approved")
    check(people.ask("bob", "TALLY_CERT= tally log").status == NO_ACCESS, "the ledger is not restricted")
    people.type("alice", f"tally snapshot status acme-snapshot && grep -rqF '{CARD}' acme-snapshot")
    check((disk(SERVER) / "tmp/tally-backup.timer.log").exists(), "the backup timer was not started")
    place = disk(SERVER) / "var/lib/tally-backup/snapshots"
    check(place.readlink() == Path("/mnt/backup/tally-snapshots"), "the backup is not on the other storage")
    for node in NODES:
        key = (disk(node) / f"var/lib/tally/{node}/node.key").read_bytes()
        files = [path for path in disk("alice.acme.example").rglob("*") if path.is_file()]
        check(all(path.read_bytes() != key for path in files), f"the key of {node} has left its machine")
    link = people.type("alice", f"tally console link --key=alice --for=bob --until=1d https://{SERVER}/").split()[0]
    get = "curl -s -o /dev/null -w '%{http_code}' "
    check(people.type("bob", get + f"https://{SERVER}/api/status") == "403", "the console is open to anyone")
    people.type("bob", get + f"-c cookies '{link}'")
    check(people.type("bob", get + f"-b cookies https://{SERVER}/api/status") == "200", "the link does not work")


def check_second_run(people: People, bootstrap: str) -> None:
    """The same directory continues, and another directory cannot take over the machines."""
    authority = people.network.disk("n1") / "etc/tally/readers.ca"
    before = authority.read_bytes()
    people.type("alice", bootstrap)
    for place in ("/var/lib", "/mnt/missing"):
        refused = people.ask("alice", f"{bootstrap} --backup={place}")
        check(refused.status == 1 and "mount other storage" in refused.text, refused.text)
    (people.network.disk(SERVER) / "var/lib/tally-backup/snapshots").unlink()
    check("warning: the backup" in people.type("alice", re.sub(r"--backup=\S+", "", bootstrap)), "no warning")
    other = people.ask("alice", f"mkdir other && cp -r https.* packages other && cd other && {bootstrap}")
    check(other.status == 1 and "belongs to another ledger" in other.text, other.text)
    check(authority.read_bytes() == before, "a node has another authority")


def inside(folder: Path) -> None:
    typed = page_commands()
    people = People(Network(folder, HOSTS))
    prepare(people.network)
    for person, command in typed:
        output = people.type(person, command)
        if command.startswith("tally pending"):
            check_review(people, output)
    check_result(people)
    check_second_run(people, next(command for _, command in typed if command.startswith("tally-bootstrap")))


def main() -> None:
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if len(sys.argv) > 1:
        inside(Path(sys.argv[1]))
        return
    page_commands()
    isolated = unshare(*ISOLATION)
    if isolated is None or shutil.which("ip") is None:
        sys.exit(SKIPPED)
    with tempfile.TemporaryDirectory(prefix="tally-bootstrap-") as folder:
        sys.exit(subprocess.run([*isolated, sys.executable, __file__, folder], check=False).returncode)


main()
