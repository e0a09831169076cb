"""operator_story.py RELEASE_DIR IMAGE: follow docs/operations/setup.md on seven booted machines.

tests/release/bootstrap runs this file. Before the page's `tally-bootstrap` succeeds, the same command meets the usual
obstacles, and each run continues from the one before. Afterwards, the four machines of the ledger reboot.
"""

import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.pages import Shell, steps_of
from support import SOURCE, check, good, until

from booted_machines import UID, USER, Machine, create_network

NODES = {"n1": "10.0.0.1", "n2": "10.0.1.1", "n3": "10.0.2.1"}
PEOPLE = {"alice": "10.0.4.1", "bob": "10.0.5.1", "carol": "10.0.6.1"}
SERVER = "tally.acme.example"
HOSTS = {**NODES, SERVER: "10.0.3.1", **{f"{name}.acme.example": address for name, address in PEOPLE.items()}}
OMITTED = ("Add a witness", "Add a gate")  # they need two more machines; test_path.py runs them
PAGE = steps_of(Path(SOURCE, "docs/operations/setup.md"))
STEPS = [step for step in PAGE if step.prompt in PEOPLE and step.heading not in OMITTED]
[BOOTSTRAP] = {step.command for step in STEPS if step.program == "tally-bootstrap"}
CONFIRMATIONS = {"[fingerprint])? ": "yes\n", "[Y/n] ": "y\n"}
CONTROL_C = "\x03"
CARD = "Answers questions in German."


class Story:
    def __init__(self, image: Path) -> None:
        create_network(image, HOSTS)
        machines = {name: Machine(image, name, address) for name, address in HOSTS.items()}
        for machine in machines.values():
            machine.boot()
        for machine in machines.values():
            machine.await_login()
        self.nodes, self.server = [machines[name] for name in NODES], machines[SERVER]
        self.computers = {name: machines[f"{name}.acme.example"] for name in PEOPLE}
        self.shells = {name: Shell(*computer.ssh(), "exec bash 2>&1") for name, computer in self.computers.items()}
        self.alice = self.shells["alice"]

    def prepare(self, release: Path) -> None:
        """Provide what the section "Before you start" lists, and Alice's model."""
        home = self.computers["alice"].home
        for computer in self.computers.values():
            shutil.copytree(release, computer.home / "packages")
        request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout https.key -out https.crt"
        good("openssl", *request.split(), "-subj", "/CN=tally", "-addext", f"subjectAltName=DNS:{SERVER}", cwd=home)
        good(Path(SOURCE, "cluster/sample-adapter"), home / "live-adapter", 0)
        (home / "live-adapter/README.md").write_text(f"# Assistant\n\n{CARD}\n")
        (home / "base").mkdir()
        (home / "base/model.bin").write_text("sample weights")
        good("chown", "-R", f"{UID}:{UID}", home)
        for name, computer in self.computers.items():
            shutil.copy(home / "https.crt", computer.root / "etc/acme.crt")
            self.shells[name].type("export TALLY_LOG_CA=/etc/acme.crt; sudo apt-get -qq update")
            self.shells[name].type("(umask 077; echo remembered >typed); export TALLY_PASSPHRASE_FILE=$PWD/typed")
        self.server.as_root("""echo '/srv/share /mnt/backup none bind' >>/etc/fstab
            systemctl daemon-reload; systemctl start mnt-backup.mount""")

    def fails(self, message: str, command: str = BOOTSTRAP, *, interrupt: bool = False) -> None:
        """Run a command that must print the message and fail. With `interrupt`, Alice then presses Ctrl-C."""
        replies = {**CONFIRMATIONS, message: CONTROL_C} if interrupt else CONFIRMATIONS
        result = self.computers["alice"].at_terminal(command, replies)
        check(result.status != 0 and message in result.out, f"the command does not fail with '{message}'")
        check(not interrupt or "interrupted; run" in result.out, "the script does not say how to continue")

    def unsuitable_machines_are_refused(self) -> None:
        check("the host key" in self.alice.type(BOOTSTRAP, 1), "without a terminal, an unknown host key has no remedy")
        self.nodes[0].as_root(f"""useradd -m guest; cp -r ~{USER}/.ssh ~guest; chown -R guest: ~guest
            sed -i 's/.* n1$/127.0.1.1 n1/' /etc/hosts""")
        self.fails("sudo without a password", f"{BOOTSTRAP} --ssh-user=guest")
        self.fails("n1 is 127.0.1.1", BOOTSTRAP.replace(NODES["n1"], "n1"))
        self.nodes[0].as_root("test ! -e /usr/bin/tally")

    def the_installation_is_interrupted(self) -> None:
        """Another apt holds the lock, and is then killed while dpkg configures a package."""
        node = self.nodes[0]
        node.as_root(r"""mkdir -p slow/DEBIAN
            printf 'Package: slow\nVersion: 1\nArchitecture: all\n' >slow/DEBIAN/control
            printf '#!/bin/sh\nif mkdir /srv/begun; then sleep infinity; fi\n' >slow/DEBIAN/postinst
            chmod -R 755 slow; dpkg-deb --build slow /tmp/slow.deb
            systemd-run --unit=other-apt apt-get --yes install /tmp/slow.deb""")
        until((node.root / "srv/begun").exists, "dpkg configures the other package")
        self.fails("waiting for another run of apt", interrupt=True)
        node.as_root("systemctl kill --signal=KILL other-apt")

    def the_servers_port_is_taken(self) -> None:
        self.server.as_root("systemd-run --unit=other-server /usr/sbin/sshd -D -p 443 -o PidFile=none")
        self.fails("Address already in use", BOOTSTRAP.replace("--packages=packages", ""))
        until(lambda: self.server.try_as_root("systemctl is-failed tally-server").status == 0, "the restarts end")
        self.server.as_root("systemctl stop other-server")

    def follow_the_page(self) -> None:
        for step in STEPS:
            if step.command == BOOTSTRAP and step.status != 0:
                self.unsuitable_machines_are_refused()
                self.the_installation_is_interrupted()
            elif step.command == BOOTSTRAP:
                self.fails("starting tallyd@n2", interrupt=True)
                self.the_servers_port_is_taken()
            if step.program in ("sudo", "scp"):  # these ask questions
                result = self.computers[step.prompt].at_terminal(step.command, CONFIRMATIONS)
                check(result.status == 0, f"{step.where}: exit status {result.status}")
            else:
                self.shells[step.prompt].follow(step)
        self.server.as_root("ldconfig -p | grep -F libgit2.so")

    def another_run_restarts_nothing(self) -> None:
        """This run logs in as root, once on each machine."""
        machines = [*self.nodes, self.server]
        processes = "systemctl show --property=MainPID 'tallyd@*' tally-server"
        before = [machine.as_root(f"cp -r ~{USER}/.ssh /root; {processes}") for machine in machines]
        self.alice.type(f"{BOOTSTRAP} --ssh-user=root")
        check([machine.as_root(processes) for machine in machines] == before, "a service has restarted")
        for machine in machines:
            logins = machine.as_root("journalctl --unit=ssh").count("Accepted publickey for root")
            check(logins == 1, f"the script has logged in to {machine.name} {logins} times")
            check("tmp." not in machine.as_root("ls /tmp"), f"temporary files remain on {machine.name}")
        remaining = self.alice.type("ls /tmp; grep -a /tmp/ /proc/net/unix || true")
        check("tally-ssh" not in remaining, "a connection remains open")

    def the_ledger_survives_a_reboot(self) -> None:
        """The server starts before the nodes."""
        machines = [self.server, *self.nodes]
        for machine in machines:
            machine.shut_down()
        for machine in machines:
            machine.boot()
            machine.await_login()
        until(lambda: "3 of 3 voters" in self.alice.type("tally cluster status || true"), "the nodes run")
        [question] = [step for step in STEPS if step.command.startswith("tally check")]
        self.alice.follow(question)
        self.alice.type("echo Rebooted. >note; tally annotate --subject=model/assistant --kind=note --file=note")
        self.server.as_root(f"""systemctl is-active tally-backup.timer; systemctl start tally-backup
            cd /srv/share/tally-snapshots/current/documents; grep -rF '{CARD}'; grep -rF Rebooted.""")


def main() -> None:
    release, image = map(Path, sys.argv[1:])
    story = Story(image)
    try:
        story.prepare(release)
        story.follow_the_page()
        story.another_run_restarts_nothing()
        story.the_ledger_survives_a_reboot()
    except SystemExit:
        for machine in (*story.nodes, story.server):
            print(f"---- {machine.name}\n{machine.try_as_root('journalctl --unit=tally* --lines=15').text}")
        raise


if __name__ == "__main__":
    main()
