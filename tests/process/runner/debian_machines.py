"""Empty machines on one network, each in its own network and mount namespace.

A machine has its own /etc, /var/lib, /home, /tmp and /usr/local/bin, and sees no other's. Short scripts stand in
for ssh, scp, sudo, runuser, apt, systemctl and journalctl; tests/release/bootstrap uses the real programs. A package is
a tar file with the programs of this build, and with the unit and the folders that tools/packaging/debian gives it.
The caller must be root in namespaces of its own: see ISOLATION.
"""

import shutil
import subprocess
from pathlib import Path

from support import BIN, SOURCE, Result, good, run

ISOLATION = ("--net", "--pid", "--fork", "--kill-child", "--mount-proc")
DEBIAN = Path(SOURCE, "tools/packaging/debian")
PRIVATE = ("etc", "var/lib", "home", "usr/local/bin", "tmp")
PACKAGES = {"tally": ("tally", "tally-bootstrap"), "tallyd": ("tallyd",), "tally-server": ()}
INSTALL = 'for word; do case $word in *.deb) tar -xf "$word" -C / --no-overwrite-dir || exit;; esac; done'
STAND_INS = {
    "ssh": """while [ "${1#-o}" != "$1" ]; do shift; done
        [ -e "/mnt/hosts/$1" ] || { echo "ssh: no route to $1" >&2; exit 255; }
        exec nsenter --target "$(cat "/mnt/hosts/$1")" --net --mount env -i HOME=/home \\
            PATH=/usr/local/bin:/mnt/bin:/usr/bin:/bin bash -c "cd; $2" """,
    "scp": """for target; do :; done
        [ "$1" != -r ] || shift
        for file; do
            [ "$file" = "$target" ] || tar -cC "$(dirname "$file")" "${file##*/}" | ssh "${target%:}" 'tar -x'
        done""",
    "sudo": '[ "$1" != -u ] || shift 2; exec "$@"',
    "runuser": 'shift 3; exec "$@"',
    "apt": INSTALL,
    "apt-get": INSTALL,
    "systemctl": """for unit; do :; done
        case $1 in reset-failed) exit ;; show) exec cat "/tmp/$unit.pid" ;; esac
        [ "$1" != stop ] || { pid=$(cat "/tmp/$unit.pid"); kill "$pid"; exec tail --pid="$pid" -s 0.05 -f /dev/null; }
        case $unit in *.timer | *.service | daemon-reload) exec touch "/tmp/$unit.log" ;; esac
        ! grep -qs tally "/proc/$(cat "/tmp/$unit.pid" 2>/dev/null || echo 0)/cmdline" || exit 0
        start=$(sed -n "s/%i/${unit#*@}/; s|^ExecStart=/usr/s*bin/||p" "/etc/$(echo "$unit" | sed 's/@.*/@/').service")
        options=$(sed -n 's/^OPTIONS=//p' "/etc/$unit/${unit#tally-}.conf" 2>/dev/null)
        start=$(echo "$start" | sed "s|[$]OPTIONS|$options|")
        # The shell reports the service's process, and collects it when it exits.
        cd / && setsid --fork sh -c '$0 >"$1" 2>&1 & echo $!; wait' "$start" "/tmp/$unit.log" </dev/null 2>&1 |
            head -n 1 >"/tmp/$unit.pid" """,
    "journalctl": 'case $1 in --unit=*) cat "/tmp/${1#*=}.log" ;; esac',
}


class Network:
    """`hosts` maps each machine's name to its address. The machines end with the caller's namespace."""

    def __init__(self, folder: Path, hosts: dict[str, str]) -> None:
        self.folder, self.hosts = folder, hosts
        self.holders: list[subprocess.Popen[bytes]] = []
        good("mount", "-t", "tmpfs", "none", "/mnt")
        for name in ("bin", "hosts", "programs", "disk"):
            Path("/mnt", name).mkdir()
        good("mount", "--bind", BIN, "/mnt/programs")
        for name, script in STAND_INS.items():
            Path("/mnt/bin", name).write_text(f"#!/bin/sh\n{script}\n")
            Path("/mnt/bin", name).chmod(0o755)
        good("sh", "-ec", "ip link add name switch type bridge; ip link set switch up")
        for number, (name, address) in enumerate(hosts.items()):
            self.boot(number, name, address)

    def disk(self, name: str) -> Path:
        return self.folder / "disks" / name

    def boot(self, number: int, name: str, address: str) -> None:
        disk = self.disk(name)
        for path in PRIVATE:
            (disk / path).mkdir(parents=True)
        for file in ("passwd", "group", "ld.so.cache"):
            shutil.copy(Path("/etc", file), disk / "etc")
        (disk / "etc/hosts").write_text("".join(f"{at} {host}\n" for host, at in self.hosts.items()))
        mounts = "".join(f"mount --bind /mnt/disk/{path} /{path}; " for path in PRIVATE)
        script = f'mount --bind "$0" /mnt/disk; mount -t tmpfs none "$1"; {mounts} echo; exec sleep infinity'
        holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", script, disk, self.folder], stdout=subprocess.PIPE, cwd="/"
        )
        self.holders.append(holder)
        assert holder.stdout
        holder.stdout.readline()
        for word in (name, address):
            Path("/mnt/hosts", word).write_text(str(holder.pid))
        good(
            "sh",
            "-ec",
            f"""ip link add name port{number} type veth peer name eth0 netns {holder.pid}
            ip link set port{number} master switch up
            nsenter --target {holder.pid} --net sh -ec 'ip address add {address}/16 dev eth0
                ip link set eth0 up; ip link set lo up'""",
        )

    def write_packages(self, folder: Path) -> None:
        folder.mkdir()
        for package, programs in PACKAGES.items():
            root = self.folder / package
            (root / "usr/local/bin").mkdir(parents=True)
            for line in (DEBIAN / f"{package}.tmpfiles").read_text().splitlines():
                if line.startswith("d /"):
                    (root / line.split()[1][1:]).mkdir(parents=True)
            for unit in (DEBIAN / f"{package}.service", DEBIAN / f"{package}@.service"):
                if unit.exists():
                    shutil.copy(unit, root / "etc")
            for unit in DEBIAN.glob(f"{package}.*.service"):
                shutil.copy(unit, root / "etc" / unit.name.partition(".")[2])
            for program in programs:
                if program == "tally-bootstrap":
                    shutil.copy(Path(SOURCE, "cluster/bootstrap"), root / "usr/local/bin" / program)
                else:
                    (root / "usr/local/bin" / program).symlink_to(f"/mnt/programs/{program}")
            members = [path for path in PRIVATE if (root / path).exists()]
            good("tar", "-cf", folder / f"{package}_1_all.deb", "-C", root, *members)

    def shell(self, name: str, script: str) -> Result:
        """Run a script in the machine's home directory."""
        return run("/mnt/bin/ssh", name, script, timeout=300)

    def logs(self) -> str:
        return "".join(f"---- {log}\n{log.read_text()[-1500:]}" for log in self.folder.glob("disks/*/tmp/*.log"))
