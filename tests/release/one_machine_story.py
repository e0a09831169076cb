"""one_machine_story.py RELEASE_DIR IMAGE: follow docs/operations/one-machine.md on booted machines.

tests/release/bootstrap runs this file. The ledger's machine reboots before the growth. Afterwards, the ledger loses its
first node, and then that whole machine.
"""

import itertools
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.growth import CONTEXT, GROWTH, NEW_NODES, SIGN, SIGNATURE, URLS, check_three_nodes, sign_meanwhile
from runner.pages import Shell, Step, fits, steps_of
from support import SOURCE, check, good, until

from booted_machines import UID, Machine, create_network

FIRST, LAPTOP = "tally.acme.example", "laptop.acme.example"
COMPUTERS = {"alice": FIRST} | {name: f"{name}.acme.example" for name in ("bob", "carol", "registry", "spare")}
PEOPLE = ("alice", "bob", "spare")  # at the end, Carol uses the spare laptop
HOSTS = {FIRST: "10.0.0.1", COMPUTERS["bob"]: "10.0.5.1", COMPUTERS["carol"]: "10.0.6.1", LAPTOP: "10.0.4.1"}
HOSTS |= NEW_NODES | {COMPUTERS["registry"]: "10.0.7.1", COMPUTERS["spare"]: "10.0.8.1"}
RESTORE = "Restore a lost machine"  # test_one_machine.py runs it
STEPS = [step for step in steps_of(Path(SOURCE, "docs/operations/one-machine.md")) if step.heading != RESTORE]
QUESTION = next(step for step in STEPS if step.command.startswith("tally check"))
SET_UP, GROW = [step for step in STEPS if step.program == "tally-bootstrap"]
PASSPHRASE = "remembered"
PROMPTS = ("for root: ", "for alice: ", "/alice: ", "/key: ", "new passphrase: ")
REPLIES = {"[fingerprint])? ": "yes\n", "[Y/n] ": "y\n", **dict.fromkeys(PROMPTS, f"{PASSPHRASE}\n")}
CONTROL_C = "\x03"
CARD = "Answers questions in German."
SNAPSHOT = "/srv/share/tally-snapshots/current"


class Story:
    def __init__(self, image: Path) -> None:
        create_network(image, HOSTS)
        self.machines = {name: Machine(image, name, address) for name, address in HOSTS.items()}
        for machine in self.machines.values():
            machine.boot()
        for machine in self.machines.values():
            machine.await_login()
        self.first = self.machines[FIRST]
        self.shells: dict[str, Shell] = {}

    def log_in(self, name: str) -> Shell:
        shell = self.shells[name] = Shell(*self.machines[COMPUTERS[name]].ssh(), "exec bash 2>&1")
        shell.type(f"(umask 077; echo {PASSPHRASE} >typed); export TALLY_PASSPHRASE_FILE=$PWD/typed")
        return shell

    def prepare(self, release: Path) -> None:
        """Provide what the section "Before you start" lists, and give everyone Alice's model."""
        for name, host in COMPUTERS.items():
            home = self.machines[host].home
            shutil.copytree(release, home / "packages")
            good(Path(SOURCE, "cluster/sample-adapter"), home / "live-adapter", 0)
            (home / "live-adapter/README.md").write_text(f"# Assistant\n\n{CARD}\n")
            good(Path(SOURCE, "cluster/sample-adapter"), home / "adapter", 1)
            (home / "base").mkdir()
            (home / "base/model.bin").write_text("sample weights")
            good("chown", "-R", f"{UID}:{UID}", home)
            self.log_in(name).type("sudo apt-get -qq update")
        # Debian's installer maps a machine's own name to this address.
        self.first.as_root(f"""sed -i 's/.* {FIRST}$/127.0.1.1 {FIRST}/' /etc/hosts
            echo '/srv/share /mnt/backup none bind' >>/etc/fstab
            systemctl daemon-reload; systemctl start mnt-backup.mount""")

    def at_terminal(self, step: Step) -> str:
        result = self.machines[COMPUTERS[step.prompt]].at_terminal(step.command, REPLIES)
        check(result.status == step.status, f"{step.where}: exit status {result.status}")
        check(not step.shown or fits(step.shown, result.out), f"{step.where}: the page shows other output")
        return result.out

    def follow(self, steps: list[Step]) -> None:
        printed = ""
        for step in steps:
            if step.program in ("sudo", "scp", "tally-bootstrap"):  # these ask questions
                self.at_terminal(step)
            elif step.command == SIGNATURE:
                self.shells[step.prompt].type(re.findall(SIGN, printed)[0])
            else:
                if "--restore" in step.command:
                    self.restore_copy()
                printed = self.shells[step.prompt].follow(step)

    def restore_copy(self) -> None:
        """Stand in for Carol's password manager."""
        key = self.shells["carol"].type(f"cat {CONTEXT}/key")
        self.shells["spare"].type(f"(umask 077; printf %s '{key}' >copy)")

    def everyone_works(self, note: str) -> None:
        """Everyone gets a yes, and records a document, which the next backup saves."""
        for name in PEOPLE:
            shell = self.shells[name]
            shell.follow(QUESTION)
            shell.type(f"echo {note}-{name} >note; tally annotate --subject=model/assistant --kind=note --file=note")
        self.first.as_root("systemctl is-active tally-backup.timer; systemctl start tally-backup")
        for text in (CARD, *(f"{note}-{name}" for name in PEOPLE)):
            self.first.as_root(f"grep -rF '{text}' {SNAPSHOT}/documents")

    def the_ledger_survives_a_reboot(self) -> None:
        self.first.shut_down()
        self.first.boot()
        self.first.await_login()
        self.log_in("alice")
        self.await_the_server()
        self.everyone_works("rebooted")

    def await_the_server(self) -> None:
        ask = f"{QUESTION.command} || true"
        until(lambda: self.shells["bob"].type(ask).startswith("yes"), "the server answers", seconds=120)

    def the_ledger_grows(self) -> None:
        """Alice interrupts the first run while it waits for Bob."""
        steps = [step for step in STEPS if step.heading == GROWTH]
        result = self.first.at_terminal(GROW.command, {**REPLIES, "if you interrupt this": CONTROL_C})
        check("interrupted; run" in result.out, "the script does not say how to continue")
        sign_meanwhile(lambda: self.at_terminal(GROW), self.shells["bob"])
        self.follow([step for step in steps if step is not GROW and step.command != SIGNATURE])
        files = [self.first.as_root(f"cat /etc/tally-server/{name}") for name in ("server.yaml", "ledger.trust")]
        check_three_nodes([self.shells[name] for name in (*PEOPLE, "registry")], *files)
        receipts = f"{CONTEXT}/receipts/model-*.tlog-proof"
        self.shells["alice"].type(f"for receipt in {receipts}; do tally verify --proof=$receipt; done")

    def the_first_node_fails(self) -> None:
        self.first.as_root("systemctl stop tallyd@n1")
        self.await_the_server()
        self.everyone_works("without-n1")

    def the_first_machine_fails(self) -> None:
        """The other two nodes have the history, and record a stop from people with reader certificates."""
        alice, bob, carol = (self.shells[name] for name in PEOPLE)
        for name, shell in (("bob", bob), ("carol", carol)):
            certificate = alice.type(f"tally reader issue {name} --access=full >/dev/null 2>&1; cat {name}.pem")
            shell.type(f"(umask 077; printf %s '{certificate}' >reader.pem)")
            shell.type(f"export TALLY_CONTEXT=acme TALLY_CERT=reader.pem TALLY_CLUSTER={','.join(URLS)}")
        self.first.shut_down()
        carol.follow(QUESTION)
        bob.type("tally audit")
        bob.type("tally quarantine assistant/1 --cause=safety")
        check("quarantine" in carol.type(f"! {QUESTION.command}"), "the stop has no effect")


def main() -> None:
    release, image = map(Path, sys.argv[1:])
    story = Story(image)
    try:
        story.prepare(release)
        story.follow([step for step in STEPS if step.heading != GROWTH])
        story.the_ledger_survives_a_reboot()
        story.the_ledger_grows()
        story.the_first_node_fails()
        story.the_first_machine_fails()
    except SystemExit:
        for name in (FIRST, *NEW_NODES):
            print(f"---- {name}\n{story.machines[name].try_as_root('journalctl --unit=tally* --lines=25').text}")
        raise
    for heading, steps in itertools.groupby(STEPS, lambda step: step.heading):
        print(f"{heading}: {sum(step.program != 'sudo' for step in steps)} commands, apart from installing")
    print(f"the first yes takes {STEPS.index(QUESTION) + 1} commands")


if __name__ == "__main__":
    main()
