#!/usr/bin/env python3
"""Goal: docs/operations/one-machine.md works as written, and `tally-bootstrap --local` is safe to repeat.

Method: the page runs on machines that share no files, with stand-ins for apt and systemd. The colleagues' commands must
be those that the set-up printed. The machine is then emptied, and restored from its hourly backup. The restored
ledger grows to three sites. tests/release follows the page on booted machines.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.debian_machines import DEBIAN, ISOLATION, Network
from runner.growth import CONTEXT, GROWTH, NEW_NODES, SIGN, SIGNATURE, check_three_nodes, sign_meanwhile
from runner.pages import Shell, Step, steps_of
from runner.process_tree import unshare
from support import SOURCE, check, good

PAGE = Path(SOURCE, "docs/operations/one-machine.md")
SET_UP, SECOND = "Set up the ledger", "Add a second person"
RESTORE = "Restore a lost machine"
SKIPPED, NO_ACCESS, USAGE = 77, 32, 64
MACHINE, LAPTOP = "tally.acme.example", "laptop.acme.example"
HOSTS = {MACHINE: "10.0.0.1", "bob.acme.example": "10.0.5.1", "carol.acme.example": "10.0.6.1", LAPTOP: "10.0.4.1"}
HOSTS |= NEW_NODES | {"registry.acme.example": "10.0.7.1", "spare.acme.example": "10.0.8.1"}
COMPUTERS = {"alice": MACHINE, "new": MACHINE}
COMPUTERS |= {name: f"{name}.acme.example" for name in ("bob", "carol", "registry", "spare")}
TYPED = Path("/mnt/typed")  # stands for a passphrase that people type
CARD = "Answers questions in German."
BACKUP = "bash /mnt/tally-backup /var/lib/tally-backup --server-config=/etc/tally-server/server.yaml"


def prepare(network: Network) -> dict[str, Shell]:
    """Create what the page says that people need, and return their shells."""
    home = network.disk(MACHINE) / "home"
    check(network.shell(MACHINE, "mkdir /mnt/backup && mount -t tmpfs storage /mnt/backup").status == 0, "no storage")
    shutil.copy(DEBIAN / "tally-backup", "/mnt")
    network.write_packages(home / "packages")
    for host in set(HOSTS) - {MACHINE}:
        shutil.copytree(home / "packages", network.disk(host) / "home/packages")
    good(Path(SOURCE, "cluster/sample-adapter"), home / "live-adapter", 0)
    (home / "live-adapter/README.md").write_text(f"# assistant\n\n{CARD}\n")
    good(Path(SOURCE, "cluster/sample-adapter"), network.disk(COMPUTERS["registry"]) / "home/adapter", 1)
    (home / "base").mkdir()
    (home / "base/model.bin").write_text("sample weights")
    TYPED.touch(0o600)
    TYPED.write_text("a passphrase that its owner remembers\n")
    shells = {name: Shell("/mnt/bin/ssh", host, "exec bash") for name, host in COMPUTERS.items()}
    for shell in shells.values():
        shell.type(f"export TALLY_PASSPHRASE_FILE={TYPED}")
    return shells


def check_failed_runs(network: Network, alice: Shell, bootstrap: str) -> None:
    """Each mistake is named before a ledger exists. The last run fails half-way, and the page's run continues it."""
    for option, status, cause in (
        ("--nodes=main=127.0.0.1", USAGE, "further nodes could not reach"),
        ("--nodes=a=10.0.0.1,b=10.0.1.1", USAGE, "only this machine"),
        ("--nodes=main=10.0.0.9", 1, "its addresses are: 10.0.0.1"),
        ("--server=https://localhost/", USAGE, "colleagues could not reach"),
        ("--name=", USAGE, "--name, --people and --server"),
    ):
        check(cause in alice.type(f"{bootstrap} {option}", status), f"{option}: no cause")
    holder = Path("/mnt/hosts", MACHINE).read_text()
    listen = "import socket, sys; port = socket.create_server(('', 443)); print(flush=True); sys.stdin.read()"
    words = ["nsenter", "--target", holder, "--net", sys.executable, "-c", listen]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        assert other.stdout
        other.stdout.readline()
        check("another program listens on 10.0.0.1:443" in alice.type(bootstrap, 1), "a taken port is not named")
    check("not both installed" in alice.type(re.sub(r"--packages=\S+", "", bootstrap), 1), "no packages")
    check("needs a passphrase" in alice.type(f"TALLY_PASSPHRASE_FILE= setsid -w {bootstrap}", 1), "no terminal")
    check(not (network.disk(MACHINE) / "home/ledger.genesis").exists(), "a failed run has created a ledger")
    alice.type("mkdir broken; printf '#!/bin/sh\\nexit 1\\n' >broken/systemctl; chmod +x broken/systemctl")
    check("does not start" in alice.type(f"PATH=$PWD/broken:$PATH {bootstrap}", 1), "a failed start is not named")


def check_printed(printed: str, steps: list[Step]) -> None:
    """The page adds the second person with the set-up's commands. Only the root key's backup is copied."""
    for step in steps:
        words = step.command.replace("\\\n", " ").split()
        check(step.program != "scp" or step.heading == "Put the root key away", f"{step.where}: a file is copied")
        if step.heading == SECOND and step.program != "sudo":
            check(f" {' '.join(words)}\n" in printed, f"{step.where}: the set-up prints another command")


def check_installation(network: Network, shells: dict[str, Shell], bootstrap: str) -> None:
    alice, bob, home = shells["alice"], shells["bob"], network.disk(MACHINE) / "home"
    check(f"https://{MACHINE}" in bob.type("tally context"), "Bob does not connect through the server")
    alice.type("tally log --cluster=tls+tcp://10.0.0.1:7500 --ca=ledger.trust", NO_ACCESS)
    alice.type("TALLY_TRUST=ledger.trust TALLY_LOG_CA=server-ca.crt tally log", NO_ACCESS)
    check("revoked" in shells["carol"].type("tally log", NO_ACCESS), "the lost laptop still reads")
    check("bbo.pem is missing" in alice.type(". ./team.env bbo", 1), "a wrong id is accepted")
    check((network.disk(MACHINE) / "tmp/tally-backup.timer.log").exists(), "the backup timer was not started")
    check(not (home / "self-signed.key").exists(), "a copy of the HTTPS key is left")
    before = alice.type("tally log; cat alice.env team.env server-ca.crt")
    check("--key=root" not in alice.type(bootstrap), "a second run suggests a key that is gone")
    check(alice.type("tally log; cat alice.env team.env server-ca.crt") == before, "a second run changes the ledger")
    check("another server" in alice.type(f"{bootstrap} --server=https://{MACHINE}:8443/", USAGE), "another address")
    check("same person" in alice.type(f"{bootstrap} --people=dave", USAGE), "another founder")
    check("another ledger" in alice.type(f"mkdir other; env --chdir=other {bootstrap}", 1), "a second ledger")
    check(not any((home / "other").iterdir()), "a refused run has written files")


def check_gate(shells: dict[str, Shell]) -> None:
    """A gate joins as docs/guides/check.md says, or has a reader certificate."""
    alice, bob = shells["alice"], shells["bob"]
    ask = "tally check --environment=production live-adapter"
    alice.type("tally reader issue gate --access=gate")
    alice.type("scp -r gate.pem team.env ledger.trust server-ca.crt live-adapter bob.acme.example:")
    bob.type("tally join LINK --as=serving --service --context=$HOME/serving")
    waiting = alice.type("tally principal onboard serving --public-key=LINE --kind=service --with=bob", 25)
    bob.type(re.findall(SIGN, waiting)[0])
    for settings in ("export TALLY_CONTEXT=$HOME/serving", ". ./team.env gate"):
        bob.type(f"({settings} && {ask})")
        bob.type(f"({settings} && tally log)", NO_ACCESS)


def check_options(carol: Shell) -> None:
    """Set up another ledger on Carol's computer, with her existing key, a private authority, a port and no storage."""
    host = COMPUTERS["carol"]
    carol.type(f"mkdir own; cp {CONTEXT}/key own/carol; cp {CONTEXT}/key.pub own/carol.pub")
    carol.type("cd own; tally keygen dave --out=dave")
    carol.type(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout https.key -out https.crt"
        f" -subj /CN={host} -addext subjectAltName=DNS:{host}"
    )
    printed = carol.type(
        "TALLY_LOG_CA=https.crt tally-bootstrap --local --packages=../packages --name=own --people=carol.pub,dave.pub"
        f" --server=https://{host}:8443/ --tls-cert=https.crt --tls-key=https.key"
    )
    check("warning: the backup is on the server's own disk" in printed, "no warning")
    carol.type(re.findall("tally context own", printed)[-1] + "; tally invite")
    carol.type("cmp https.crt server-ca.crt; . ./team.env dave; tally model create m --owner=dave --risk-tier=low")


def lose_machine(network: Network) -> None:
    """Leave only the backup, and the files that Alice has saved on her laptop."""
    saved = network.shell(MACHINE, BACKUP)
    check(saved.status == 0, saved.text)
    script = """for pid in $(cat /tmp/*.pid); do kill -9 $pid; tail --pid=$pid -s 0.05 -f /dev/null; done
        rm -rf /tmp/*.pid /etc/tally* /var/lib/tally* /usr/local/bin/* /home/* /home/.cache
        rm -rf /home/.config /home/.local"""
    check(network.shell(MACHINE, script).status == 0, "the machine was not emptied")
    shutil.copytree(network.disk(LAPTOP) / "home", network.disk(MACHINE) / "home", dirs_exist_ok=True)


def check_growth(network: Network, shells: dict[str, Shell], bootstrap: str) -> None:
    """Mistakes change nothing. Afterwards, both commands can be repeated, and the first node can fail."""
    alice, bob = shells["alice"], shells["bob"]
    grow, *steps = [step for step in steps_of(PAGE) if step.heading == GROWTH and step.command != SIGNATURE]
    for command, status, cause in (
        (f"TALLY_TRUST=other {grow.command}", USAGE, "unset the TALLY_ variables"),
        (f"{grow.command} --name=acme", USAGE, "takes only"),
        (f"{grow.command} --with=bbo", USAGE, "no key file"),
        (f"{grow.command} --nodes=main=10.0.0.1,paris=10.0.1.1", USAGE, "list only the new ones"),
        (f"{grow.command} --nodes=paris=10.0.1.1,madrid=10.0.9.1", 1, "cannot log in to 10.0.9.1"),
    ):
        check(cause in alice.type(command, status), f"{command}: no cause")
    check(not (network.disk("n2") / "etc/tally").exists(), "a refused run has changed a machine")
    sign_meanwhile(lambda: alice.follow(grow), bob)
    for step in steps:
        shells[step.prompt].follow(step)
    check("tally sign" not in alice.follow(grow), "a second run changes the members")
    alice.type(bootstrap)
    folder = network.disk(MACHINE) / "etc/tally-server"
    files = [(folder / name).read_text() for name in ("server.yaml", "ledger.trust")]
    check_three_nodes([alice, bob, shells["spare"], shells["registry"]], *files)
    alice.type(f"systemctl stop tallyd@n1; tally model create third --owner=alice --risk-tier=low; {BACKUP}")
    bob.type("tally check --environment=production live-adapter")


def on_machines(network: Network) -> None:
    shells, steps = prepare(network), [step for step in steps_of(PAGE) if step.heading != GROWTH]
    [bootstrap] = [step for step in steps if step.program == "tally-bootstrap" and step.heading == SET_UP]
    printed = ""
    for step in steps:
        if step.heading == RESTORE:
            continue
        if step is bootstrap:
            check_failed_runs(network, shells["alice"], step.command)
        if step.command == SIGNATURE:
            [step.command] = set(re.findall(r"tally sign [0-9a-f]{64}.*", printed))
        if "--restore" in step.command:  # from her password manager
            key = network.disk(COMPUTERS["carol"]) / "home/.config/tally/acme/key"
            shutil.copy(key, network.disk(COMPUTERS["spare"]) / "home/copy")
        printed = shells[step.prompt].follow(step)
        if step is bootstrap:
            check_printed(printed, steps)
            shells["alice"].type("tally status; " + re.findall("tally console link.*", printed)[0])
            check("argon2id" in shells["alice"].type("cat root"), "the root key is not encrypted")
            shells["alice"].type("tally key passphrase root --remove; tally key passphrase alice --remove")
        if step is bootstrap or (step.command.startswith("tally join") and step.prompt != "registry"):
            shells[step.prompt].type(f"tally key passphrase {CONTEXT}/key --remove")  # it takes a second to open
    check_installation(network, shells, bootstrap.command)
    check_gate(shells)
    lose_machine(network)
    for step in steps:
        if step.heading == RESTORE:
            shells[step.prompt].follow(step)
    check(shells["bob"].type("tally check --environment=production live-adapter").startswith("yes"), "no yes")
    shells["new"].type("tally documents check")
    shells["spare"].type("tally model create second --owner=carol --risk-tier=low")
    saved = network.shell(MACHINE, f"{BACKUP} && grep -rqF '{CARD}' /var/lib/tally-server")
    check(saved.status == 0, f"the restored machine lacks backups or documents: {saved.text}")
    check_growth(network, {**shells, "alice": shells["new"]}, bootstrap.command)
    check_options(shells["carol"])


def main() -> None:
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if len(sys.argv) > 1:  # inside the namespaces, with which all processes end
        network = Network(Path(sys.argv[1]), HOSTS)
        try:
            on_machines(network)
        except SystemExit:
            print(network.logs())
            raise
        return
    isolated = unshare(*ISOLATION)
    if isolated is None or shutil.which("ip") is None:
        print("skipped: the machines need namespaces and the program ip")
        sys.exit(SKIPPED)
    with tempfile.TemporaryDirectory(prefix="tally-one-machine-") as folder:
        sys.exit(subprocess.run([*isolated, sys.executable, __file__, folder], check=False).returncode)


main()
