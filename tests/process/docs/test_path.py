#!/usr/bin/env python3
"""Goal: the operators' path in docs/README.md works as one story, in which a revocation ends a model server.

Method: the pages before setup.md run on their own sandboxes. setup.md and the guides after it run on seven machines
that share no files, in one shell for each person. The guides also run on one sandbox, which needs no namespaces.

Other tests run the steps that build or install something (test_demo.py and lib/python/tests/test_pages.py), and the
set-up by hand (test_setup.py).
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.debian_machines import ISOLATION, Network
from runner.pages import Shell, Step, local_shell, steps_of
from runner.process_tree import unshare
from support import SOURCE, check, good, until

INDEX = Path(SOURCE, "docs/README.md").resolve()
SETUP = INDEX.parent / "operations/setup.md"
SKIPPED, REVOKED, NO_ACCESS = 77, 21, 32
SETUP_COMMANDS_MAX, FIRST_MODEL_COMMANDS_MAX = 17, 7
NODES = {"n1": "10.0.0.1", "n2": "10.0.1.1", "n3": "10.0.2.1"}
PEOPLE = {"alice": "10.0.4.1", "bob": "10.0.5.1", "carol": "10.0.6.1"}
SERVER = "tally.acme.example"
HOSTS = {**NODES, SERVER: "10.0.3.1", **{f"{name}.acme.example": address for name, address in PEOPLE.items()}}
CARD = "Answers questions in German."


def reading_path(readers: str) -> list[Path]:
    """Return the pages that the index lists for one kind of reader."""
    section = INDEX.read_text().partition(f"### For {readers}\n")[2].partition("\n#")[0]
    links = re.findall(r"^\d+\. \[.*?\]\(([^)#]*)", section, re.MULTILINE)
    return [(INDEX.parent / link).resolve() for link in links]


def listed_pages() -> list[Path]:
    """Return the operators' pages. Check that each links to the next, and that every path has the guarantees."""
    for readers in ("operators", "developers", "auditors and approvers"):
        check(INDEX.parent / "guarantees.md" in reading_path(readers), f"the path for {readers} lacks the guarantees")
    pages = [INDEX.parents[1] / "README.md", *reading_path("operators")]
    for page, following in zip(pages, [*pages[1:], INDEX], strict=True):
        link = os.path.relpath(following, page.parent)
        check(f"]({link})" in page.read_text().rpartition("\nNext: ")[2], f"{page} does not lead to {link}")
    return pages


def setup_steps() -> list[Step]:
    """Return the people's commands on the setup page, and check that they are few and that none hides another."""
    steps = [step for step in steps_of(SETUP) if step.prompt not in NODES]
    check(len(steps) <= SETUP_COMMANDS_MAX, f"the set-up takes {len(steps)} commands")
    for step in steps:
        check(not re.search(r"[;&|`<>(]", step.command), f"{step.where}: more than one command")
    first = [step for step in steps if step.heading == "Approve your first model"]
    check(len(first) <= FIRST_MODEL_COMMANDS_MAX, f"the first model takes {len(first)} commands")
    check(first[-1].shown[0].startswith("yes"), "the first model gets no yes")
    return steps


def on_sandboxes(introduction: list[Path], guides: list[Step]) -> None:
    with local_shell() as shell:
        for page in introduction:
            for step in steps_of(page):
                if step.program not in ("cluster/demo", "python3"):
                    shell.follow(step)
        shell.type('eval "$(tally sandbox start)"')
        for step in guides:
            if step.program != "scp":
                shell.follow(step)


def prepare(network: Network) -> None:
    """Create what the pages say that Alice needs. Everyone's computer trusts the certificate."""
    home = network.disk("alice.acme.example") / "home"
    mounted = network.shell(SERVER, "mkdir /mnt/backup && mount -t tmpfs storage /mnt/backup")
    check(mounted.status == 0, mounted.text)
    network.write_packages(home / "packages")
    shutil.copytree(Path(SOURCE, "tools/policies"), "/mnt/share/policies")
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout https.key -out https.crt"
    good("openssl", *request.split(), "-subj", f"/CN={SERVER}", "-addext", f"subjectAltName=DNS:{SERVER}", cwd=home)
    digest = good("openssl", "x509", "-hash", "-noout", "-in", home / "https.crt").out.strip()
    for person in PEOPLE:
        trusted = network.disk(f"{person}.acme.example") / "etc/ssl/certs"
        trusted.mkdir(parents=True)
        for name in ("ca-certificates.crt", f"{digest}.0"):
            shutil.copy(home / "https.crt", trusted / name)
    for seed, name in enumerate(("live-adapter", "adapter")):
        good(Path(SOURCE, "cluster/sample-adapter"), home / name, seed)
        (home / name / "README.md").write_text(f"# {name}\n\n{CARD}\n")
    (home / "base").mkdir()
    (home / "base/model.bin").write_text("sample weights")


def check_installation(network: Network, alice: Shell, bob: Shell) -> None:
    disk = network.disk
    bob.type("TALLY_CERT= tally log", NO_ACCESS)
    alice.type(f"tally snapshot status acme-snapshot; grep -rqF '{CARD}' acme-snapshot")
    alice.type("test -f receipts/model-assistant-version-1.version.registered.tlog-proof")
    check(".tlog-proof" not in alice.type("ls"), "a receipt is in the working directory")
    check((disk(SERVER) / "tmp/tally-backup.timer.log").exists(), "the backup timer was not started")
    place = disk(SERVER) / "var/lib/tally-backup/snapshots"
    check(place.readlink() == Path("/mnt/backup/tally-snapshots"), "the backup is not on the other storage")
    for node in NODES:
        key = (disk(node) / f"var/lib/tally/{node}/node.key").read_bytes()
        files = [path for path in disk("alice.acme.example").rglob("*") if path.is_file()]
        check(all(path.read_bytes() != key for path in files), f"the key of {node} has left its machine")
    link = alice.type(f"tally console link --for=bob --until=1d https://{SERVER}/ 2>/dev/null").split()[0]
    get = "curl -s -o /dev/null -w '%{http_code}' "
    check(bob.type(get + f"https://{SERVER}/api/status") == "403", "the console is open to anyone")
    bob.type(get + f"-c cookies '{link}'")
    check(bob.type(get + f"-b cookies https://{SERVER}/api/status") == "200", "the link does not work")


def check_second_run(network: Network, alice: Shell, bootstrap: str) -> None:
    """The same directory continues, and another directory cannot take over the machines."""
    authority = network.disk("n1") / "etc/tally/readers.ca"
    before = authority.read_bytes()
    alice.type(bootstrap)
    for place in ("/var/lib", "/mnt/missing"):
        check("mount other storage" in alice.type(f"{bootstrap} --backup={place}", 1), "no remedy")
    (network.disk(SERVER) / "var/lib/tally-backup/snapshots").unlink()
    check("warning: the backup" in alice.type(re.sub(r"--backup=\S+", "", bootstrap)), "no warning")
    other = alice.type(f"mkdir other; cp -r https.* packages other; env --chdir=other {bootstrap}", 1)
    check("belongs to another ledger" in other, other)
    check(authority.read_bytes() == before, "a node has another authority")


def check_failed_runs(network: Network, alice: Shell, bootstrap: str) -> None:
    """The script names what keeps a node or the server from listening. The page's command then continues."""
    (network.disk("n1") / "etc/hosts").write_text("127.0.1.1 n1\n")
    check("n1 is 127.0.1.1" in alice.type(bootstrap.replace(NODES["n1"], "n1"), 1), "a node may listen on loopback")
    check("cannot log in" in alice.type(bootstrap.replace(NODES["n1"], "n9"), 1), "no cause")
    holder = Path("/mnt/hosts", SERVER).read_text()
    listen = "import socket, sys; port = socket.create_server(('', 443)); print(flush=True); sys.stdin.read()"
    words = ["nsenter", "--target", holder, "--net", sys.executable, "-c", listen]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        check("Address already in use" in alice.type(bootstrap, 1), "the server's error is not shown")


def check_review(bob: Shell, review: str) -> None:
    check(CARD in review, "Bob does not see the model card")
    fetches = re.findall(r"tally documents get \w+", review)
    check(any('"suite": "holdout"' in bob.type(fetch) for fetch in fetches), "Bob cannot read the report")


def is_running(command: str) -> bool:
    """Tell whether a process on one of the machines has this command line."""
    wanted = command.replace(" ", "\0").encode() + b"\0"
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # the process has ended
            if path.read_bytes() == wanted:
                return True
    return False


def follow_guides(shells: dict[str, Shell], guides: list[Step]) -> None:
    [server] = [re.search(r" -- (.*) 2>", step.command)[1] for step in guides if step.command.startswith("tally exec")]
    [review] = [step for step in guides if step.command.startswith("tally pending")]
    [revocation] = [step for step in guides if step.command.startswith("tally revoke") and step.status == 0]
    check(any(step.program == "wait" and step.status == REVOKED for step in guides), "no guide shows the stop")
    for step in guides:
        if step is revocation:
            check(is_running(server), "the model server is not running before the revocation")
        step.command = step.command.replace("/usr/share/tally/", "/mnt/share/")
        output = shells[step.prompt].follow(step)
        if step is review:
            check_review(shells[step.prompt], output)
        if step is revocation:
            until(lambda: not is_running(server), "the revocation stops the model server")


def on_machines(network: Network, setup: list[Step], guides: list[Step]) -> None:
    prepare(network)
    shells = {name: Shell("/mnt/bin/ssh", f"{name}.acme.example", "exec bash") for name in PEOPLE}
    for step in setup:
        if step.program == "tally-bootstrap":
            check_failed_runs(network, shells["alice"], step.command)
        shells[step.prompt].follow(step)
    check_installation(network, shells["alice"], shells["bob"])
    [bootstrap] = [step.command for step in setup if step.program == "tally-bootstrap"]
    check_second_run(network, shells["alice"], bootstrap)
    shells["alice"].type("rm -r bob bob.pem carol carol.pem root server https.key")  # "Look after the files"
    follow_guides(shells, [step for step in guides if step.prompt != "sandbox"])


def main() -> None:
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    pages, setup = listed_pages(), setup_steps()
    guides = [step for page in pages[pages.index(SETUP) + 1 :] for step in steps_of(page)]
    if len(sys.argv) > 1:  # inside the namespaces, with which all processes end
        network = Network(Path(sys.argv[1]), HOSTS)
        try:
            on_machines(network, setup, guides)
        except SystemExit:
            print(network.logs())
            raise
        return
    on_sandboxes(pages[: pages.index(SETUP)], guides)
    isolated = unshare(*ISOLATION)
    if isolated is None or shutil.which("ip") is None:
        print("skipped: the pages work on sandboxes, but the machines need namespaces and the program ip")
        sys.exit(SKIPPED)
    with tempfile.TemporaryDirectory(prefix="tally-path-") as folder:
        sys.exit(subprocess.run([*isolated, sys.executable, __file__, folder], check=False).returncode)


main()
