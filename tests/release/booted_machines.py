"""Debian machines that systemd-nspawn boots from one image, on a bridge with no route to any other network.

Each machine has its own namespaces, /dev, host key and overlay of the image. Its /sys and /proc/sys are read-only,
apart from its own cgroup. The test reaches it only over SSH, as a user who may use sudo.

The caller must be in new network, mount, PID and cgroup namespaces, with which the machines end.
"""

import shlex
import subprocess
from pathlib import Path

from support import Result, check, good, run, until

USER, UID = "admin", 1000
CGROUPS = Path("/sys/fs/cgroup")
SSH_CONFIG = f"""User {USER}
IdentityFile /run/id_ed25519
IdentityAgent none
UserKnownHostsFile /run/known_hosts
StrictHostKeyChecking accept-new
BatchMode yes
LogLevel error
"""


def create_network(image: Path, hosts: dict[str, str]) -> None:
    """Create the bridge, and give the image its user and the hosts' addresses, which are in 10.0.0.0/16."""
    check(not good("ip", "route").out, "the network is not isolated; run tests/release/bootstrap")
    good("mount", "-t", "tmpfs", "none", "/run")
    # A new sysfs hides the cgroups of the real machine.
    good("mount", "-t", "sysfs", "-o", "ro", "none", "/sys")
    good("mount", "-t", "cgroup2", "none", CGROUPS)
    good("ip", "link", "add", "switch", "address", "02:00:00:00:00:01", "type", "bridge")
    good("sh", "-ec", "ip address add 10.0.255.1/16 dev switch; ip link set switch up")
    Path("/run/ssh_config").write_text(SSH_CONFIG)
    good("ssh-keygen", "-t", "ed25519", "-N", "", "-f", "/run/id_ed25519")
    good("install", "-D", "-m", "600", "/run/id_ed25519", image / f"home/{USER}/.ssh/id_ed25519")
    good("install", "-m", "600", "/run/id_ed25519.pub", image / f"home/{USER}/.ssh/authorized_keys")
    good("chroot", image, "sh", "-ec", f"useradd --uid={UID} --shell=/bin/bash {USER}; chown -R {USER}: /home/{USER}")
    (image / "etc/sudoers.d/admin").write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
    names = {"localhost": "127.0.0.1", **hosts}
    (image / "etc/hosts").write_text("".join(f"{address} {name}\n" for name, address in names.items()))
    (image / "etc/resolv.conf").write_text("")


class Machine:
    """A machine whose files are in `root`. Its /srv/share is another file system, which outlasts a reboot."""

    def __init__(self, image: Path, name: str, address: str) -> None:
        self.name, self.address = name, address
        self.folder = image.parent / name
        self.root = self.folder / "root"
        self.home = self.root / "home" / USER
        self.process: subprocess.Popen[bytes] | None = None
        for part in ("root", "upper", "work", "share"):
            (self.folder / part).mkdir(parents=True)
        layers = f"volatile,lowerdir={image},upperdir={self.folder}/upper,workdir={self.folder}/work"
        good("mount", "-t", "overlay", "-o", layers, "disk", self.root)
        good("mount", "-t", "tmpfs", "-o", "mode=755", "share", self.folder / "share")
        good("ssh-keygen", "-t", "ed25519", "-N", "", "-f", self.root / "etc/ssh/ssh_host_ed25519_key")
        (self.root / "etc/hostname").write_text(f"{name}\n")
        (CGROUPS / name).mkdir()
        for command in (
            f"netns add {name}",
            f"link add to{address} type veth peer name eth0 netns {name}",
            f"link set to{address} master switch up",
            f"-netns {name} address add {address}/16 dev eth0",
            f"-netns {name} link set eth0 up",
            f"-netns {name} link set lo up",
        ):
            good("ip", *command.split())

    def boot(self) -> None:
        script = f"""echo 0 >{CGROUPS / self.name}/cgroup.procs
            export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
            exec nsenter --net=/run/netns/{self.name} systemd-nspawn --boot --directory=root --machine={self.name} \
                --bind="$PWD/share:/srv/share" --register=no --keep-unit --console=pipe --link-journal=no \
                --resolv-conf=off --timezone=off --settings=no </dev/null 2>&1"""
        with (self.folder / "console.log").open("wb") as console:
            self.process = subprocess.Popen(["sh", "-ec", script], cwd=self.folder, stdout=console)

    def await_login(self) -> None:
        def answers() -> bool:
            answer = self.try_as_root("true")
            check(self.process and self.process.poll() is None, (self.folder / "console.log").read_text())
            return answer.status == 0

        until(answers, f"{self.name} accepts a login", seconds=180)

    def shut_down(self) -> None:
        assert self.process
        self.process.terminate()  # systemd-nspawn asks the machine's systemd to shut down
        self.process.wait()

    def ssh(self, *options: str) -> list[str]:
        """Return the words that run a command on the machine."""
        return ["ssh", "-F", "/run/ssh_config", *options, self.address]

    def try_as_root(self, script: str) -> Result:
        return run(*self.ssh(), f"sudo sh -ec {shlex.quote(script)}")

    def as_root(self, script: str) -> str:
        result = self.try_as_root(script)
        check(result.status == 0, f"{self.name}: {script}: exit {result.status}\n{result.text}")
        return result.out

    def at_terminal(self, command: str, replies: dict[str, str]) -> Result:
        """Run a command at a terminal, and type a reply whenever the output ends with its key."""
        print(f"{self.name}$ {command}")
        screen = b""
        words = [*self.ssh("-tt"), command]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as session:
            assert session.stdin
            assert session.stdout
            while byte := session.stdout.read(1):
                screen += byte
                for prompt, reply in replies.items():
                    if screen.endswith(prompt.encode()):
                        session.stdin.write(reply.encode())
        text = screen.decode().replace("\r\n", "\n")
        print(text)
        return Result(session.returncode, text, "")
