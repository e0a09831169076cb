#!/usr/bin/env python3
"""Goal: the operators' path in docs/README.md works as one story, in which a revocation ends a model server.

Method: the pages before setup.md run on their own sandboxes. setup.md and the guides after it run on nine machines
that share no files, in one shell for each person. The guides also run on one sandbox, which needs no namespaces.
The test counts the commands of setup.md, and the unencrypted secrets that they leave on all the machines.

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
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.debian_machines import ISOLATION, Network
from runner.pages import Shell, Step, for_sandbox, local_shell, steps_of
from runner.process_tree import unshare
from support import SOURCE, check, good, until

INDEX = Path(SOURCE, "docs/README.md").resolve()
SETUP = INDEX.parent / "operations/setup.md"
SKIPPED, QUARANTINED, NO_ACCESS, USAGE = 77, 22, 32, 64
SETUP_COMMANDS_MAX, FIRST_MODEL_COMMANDS_MAX, SECRETS_MAX = 42, 7, 12
FIRST_MODEL, SNAPSHOT = "Approve your first model", "Back up the ledger"
NODES = {"n1": "10.0.0.1", "n2": "10.0.1.1", "n3": "10.0.2.1"}
PEOPLE = {"alice": "10.0.4.1", "bob": "10.0.5.1", "carol": "10.0.6.1"}
SERVER = "tally.acme.example"
HOSTS = {**NODES, SERVER: "10.0.3.1", **{f"{name}.acme.example": address for name, address in PEOPLE.items()}}
HOSTS |= {"audit.example": "10.0.7.1", "gate.acme.example": "10.0.8.1"}
COMPUTERS = {"auditor": "audit.example", **{name: f"{name}.acme.example" for name in (*PEOPLE, "gate")}}
TYPED = Path("/mnt/typed")  # stands for a passphrase that people type, and is on no machine's disk
PLAIN_SECRET = re.compile(rb"BEGIN (EC |RSA )?PRIVATE KEY|^(seed|secret) [0-9a-f]{64}$|tally_[0-9a-f]{64}", re.M)
CARD = "Answers questions in German."


def reading_path(readers: str) -> list[Path]:
    """Return the pages that the index lists for one kind of reader. Of alternatives, take the last."""
    section = INDEX.read_text().partition(f"### For {readers}\n")[2].partition("\n#")[0]
    links = re.findall(r"^\d+\. .*\]\(([^)#]*)", section, re.MULTILINE)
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
    programs = [step.program for step in steps if step.heading not in (FIRST_MODEL, SNAPSHOT)]
    print(f"the set-up takes {len(programs)} commands: {dict(Counter(programs))}")
    check(len(programs) <= SETUP_COMMANDS_MAX, "the set-up takes too many commands")
    for step in steps:
        check(not re.search(r"[;&|`]|\((?!cat \S+\))", step.command), f"{step.where}: more than one command")
    first = [step for step in steps if step.heading == FIRST_MODEL]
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
        for step in for_sandbox(guides):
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
    TYPED.touch(0o600)
    TYPED.write_text("a passphrase that its owner remembers\n")
    for host in set(COMPUTERS.values()) - {COMPUTERS["alice"]}:
        shutil.copytree(home / "packages", network.disk(host) / "home/packages")
    for host in COMPUTERS.values():
        trusted = network.disk(host) / "etc/ssl/certs"
        trusted.mkdir(parents=True)
        for name in ("ca-certificates.crt", f"{digest}.0"):
            shutil.copy(home / "https.crt", trusted / name)
    for seed, name in enumerate(("live-adapter", "adapter")):
        good(Path(SOURCE, "cluster/sample-adapter"), home / name, seed)
        (home / name / "README.md").write_text(f"# {name}\n\n{CARD}\n")
    (home / "base").mkdir()
    (home / "base/model.bin").write_text("sample weights")


def check_secrets(network: Network) -> None:
    """Count every file that has an unencrypted key, a token or a passphrase, including copies."""
    found = [
        f"{host}:/{path.relative_to(network.disk(host))}"
        for host in HOSTS
        for path in sorted(network.disk(host).rglob("*"))
        if path.is_file() and not path.is_symlink() and is_plain_secret(path)
    ]
    print(f"the set-up leaves {len(found)} unencrypted secrets:", *found, sep="\n    ")
    check(len(found) <= SECRETS_MAX, "the set-up leaves too many unencrypted secrets")


def is_plain_secret(path: Path) -> bool:
    with contextlib.suppress(FileNotFoundError), path.open("rb") as file:  # the services are running
        text = file.read(1 << 16)
        unknown_key = path.name.split(".")[-1] == "key" and b"argon2id" not in text
        return unknown_key or path.name.endswith(("passphrase", "secret")) or bool(PLAIN_SECRET.search(text))
    return False


def check_installation(network: Network, alice: Shell, bob: Shell) -> None:
    disk = network.disk
    bob.type("TALLY_TRUST=~/.config/tally/acme/ledger.trust tally log", NO_ACCESS)
    alice.type(f"tally snapshot status acme-snapshot; grep -rqF '{CARD}' acme-snapshot")
    alice.type("test -f ~/.config/tally/acme/receipts/model-assistant-version-1.version.registered.tlog-proof")
    check(".tlog-proof" not in alice.type("ls"), "a receipt is in the working directory")
    check((disk(SERVER) / "tmp/tally-backup.timer.log").exists(), "the backup timer was not started")
    saved = network.shell(SERVER, "tally snapshot save --server-config=/etc/tally-server/server.yaml hourly")
    check(saved.status == 0, saved.text)
    place = disk(SERVER) / "var/lib/tally-backup/snapshots"
    check(place.readlink() == Path("/mnt/backup/tally-snapshots"), "the backup is not on the other storage")
    for node in NODES:
        key = (disk(node) / f"var/lib/tally/{node}/node.key").read_bytes()
        files = [path for path in disk("alice.acme.example").rglob("*") if path.is_file()]
        check(all(path.read_bytes() != key for path in files), f"the key of {node} has left its machine")
    for host, port in {SERVER: 7790, **dict.fromkeys(NODES, 7600)}.items():
        check("tally_" in network.shell(host, f"curl -s http://127.0.0.1:{port}/metrics").out, f"{host} has no metrics")
    check("audit.example/witness" in bob.type("tally verify --proof=environment.tlog-proof"), "the witness is missing")
    link = alice.type(f"tally console link --for=bob --until=1d https://{SERVER}/ 2>/dev/null").split()[0]
    get = "curl -s -o /dev/null -w '%{http_code}' "
    check(bob.type(get + f"https://{SERVER}/api/status") == "403", "the console is open to anyone")
    bob.type(get + f"-c cookies '{link}'")
    check(bob.type(get + f"-b cookies https://{SERVER}/api/status") == "200", "the link does not work")


def check_second_run(network: Network, alice: Shell, bootstrap: str) -> None:
    """The same directory continues, and another directory cannot take over the machines."""
    passphrase = network.disk("n1") / "etc/tally/n1.passphrase"
    before = passphrase.read_bytes()
    alice.type(bootstrap)
    check("was created without" in alice.type(f"{bootstrap} --leader-site=berlin", USAGE), "another leader site")
    until(lambda: re.search(r"\bn2\b.*\bleader\b", alice.type("tally cluster status")), "the node in Paris leads")
    for place in ("/var/lib", "/mnt/missing"):
        check("mount other storage" in alice.type(f"{bootstrap} --backup={place}", 1), "no remedy")
    (network.disk(SERVER) / "var/lib/tally-backup/snapshots").unlink()
    check("warning: the backup" in alice.type(re.sub(r"--backup=\S+", "", bootstrap)), "no warning")
    other = alice.type(f"mkdir other; cp -r https.* packages other; env --chdir=other {bootstrap}", 1)
    check("belongs to another ledger" in other, other)
    check(passphrase.read_bytes() == before, "a node has another passphrase")


def check_failed_runs(network: Network, alice: Shell, bootstrap: str) -> None:
    """The script names what keeps a node from listening. The page's command then continues."""
    (network.disk("n1") / "etc/hosts").write_text("127.0.1.1 n1\n")
    check("n1 is 127.0.1.1" in alice.type(bootstrap.replace(NODES["n1"], "n1"), 1), "a node may listen on loopback")
    check("cannot log in" in alice.type(bootstrap.replace(NODES["n1"], "n9"), 1), "no cause")
    check("requires several" in alice.type(re.sub(r"--root-keys=\S+", "", bootstrap), USAGE), "no root keys")
    check("no node is at the site 'pari'" in alice.type(f"{bootstrap} --leader-site=pari", USAGE), "an unknown site")


def check_taken_port(alice: Shell, bootstrap: str) -> None:
    """The script shows why the server cannot listen."""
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
    [review] = [step for step in guides if step.command.startswith("tally pending helpdesk/")]
    [revocation] = [step for step in guides if step.command.startswith("tally revoke")]
    check(any(step.program == "wait" and step.status == QUARANTINED for step in guides), "no guide shows the stop")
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
    shells = {name: Shell("/mnt/bin/ssh", host, "exec bash") for name, host in COMPUTERS.items()}
    for name in PEOPLE:
        shells[name].type(f"export TALLY_PASSPHRASE_FILE={TYPED}")
    shells["alice"].type("export TALLY_LOG_CA=$PWD/https.crt")  # the server's machine does not trust it
    [bootstrap] = {step.command for step in setup if step.program == "tally-bootstrap"}
    for step in setup:
        if step.command == bootstrap and step.status != 0:
            check_failed_runs(network, shells["alice"], bootstrap)
        elif step.command == bootstrap:
            check_taken_port(shells["alice"], bootstrap)
        shells[step.prompt].follow(step)
    check_secrets(network)
    for name in PEOPLE:  # each signature with an encrypted key takes a second
        shells[name].type(f"tally key passphrase {name} --remove")
        shells[name].type("tally key passphrase ~/.config/tally/acme/key --remove")
        check(is_plain_secret(network.disk(COMPUTERS[name]) / "home" / name), "the count would miss a plain key")
    check_installation(network, shells["alice"], shells["bob"])
    check_second_run(network, shells["alice"], bootstrap)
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
