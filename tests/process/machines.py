"""Machines of a page: docs show commands as "n1$ tallyd run ...", and here each one is typed on its machine.

A machine is a folder with an address of a random loopback network, on which its nodes run. What a page says of other
places is put right: 10.0.N.1 becomes the N-th address, LINE1 what the first machine printed at its `tallyd setup`."""
import os
import random
import re
import shutil
import signal
import subprocess
import tempfile

from support import SOURCE, check, until


def commands(page: str, heading: str) -> list[tuple[str, str]]:
    """(machine, command) of the console blocks below a heading, up to the next one."""
    with open(os.path.join(SOURCE, page), encoding="utf-8") as file:
        section = file.read().partition("# %s\n" % heading)[2]
    section = re.split(r"^#+ ", section, maxsplit=1, flags=re.M)[0]
    blocks = re.findall(r"^```console\n(.*?)^```", section, re.M | re.S)
    found = re.findall(r"^(\w+)\$ (.*)$", re.sub(r"\\\n +", "", "".join(blocks)), re.M)
    check(found, "%s has no commands below '%s'" % (page, heading))
    return found


class Machines:
    """Use it in a `with`: what was started ends with it."""

    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp(prefix="tally-test-")
        self.net = "127.%d.%d" % (random.randint(20, 219), random.randint(2, 251))
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        self.lines: dict[str, str] = {}
        os.mkdir(self.path("bin"))
        with open(self.path("bin", "scp"), "w", encoding="utf-8") as file:  # "10.0.1.1:" is the folder of that name
            file.write('#!/bin/sh\nexec cp "$1" "%s/${2%%:}/"\n' % self.dir)
        os.chmod(self.path("bin", "scp"), 0o755)
        self.environment = {key: value for key, value in os.environ.items() if not key.startswith("TALLY_")}
        self.environment["TALLY_CONTEXT"] = "none"  # the machines share one home folder
        self.environment["PATH"] = self.path("bin") + os.pathsep + os.environ["PATH"]

    def __enter__(self) -> "Machines":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        for name in list(self.nodes):
            self.end(name, signal.SIGKILL)
            if kind is not None:
                with open(self.path(name, "log"), encoding="utf-8") as file:
                    print("---- %s\n%s" % (name, file.read()[-2000:]))
        shutil.rmtree(self.dir, ignore_errors=True)

    def path(self, *names: str) -> str:
        return os.path.join(self.dir, *names)

    def end(self, name: str, how: int = signal.SIGTERM) -> None:
        node = self.nodes.pop(name)
        node.send_signal(how)
        node.wait(timeout=60)

    def here(self, command: str) -> str:
        """As it is on this network, with the lines of the nodes."""
        command = re.sub(r"\b10\.0\.(\d)\.1\b", lambda found: "%s.%d" % (self.net, int(found[1]) + 1), command)
        return re.sub(r"\bLINE(\d)\b", lambda found: self.lines["n" + found[1]], command)

    def folder(self, name: str) -> str:
        """Its address leads there, too."""
        if not os.path.isdir(self.path(name)):
            os.mkdir(self.path(name))
            os.symlink(name, self.path("%s.%s" % (self.net, name.removeprefix("n"))))
        return self.path(name)

    def ask(self, name: str, command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["bash", "-c", self.here(command)], cwd=self.folder(name), env=self.environment, check=False,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=120)

    def type(self, name: str, command: str) -> str:
        """What it prints; it must succeed. `tallyd run` goes on, and a question is asked until the answer is good."""
        print("%s$ %s" % (name, command), flush=True)
        if command.startswith("tallyd run"):
            with open(os.path.join(self.folder(name), "log"), "ab") as log:
                self.nodes[name] = subprocess.Popen(self.here(command).split(), cwd=self.path(name), env=self.environment,
                                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            return ""
        done = self.ask(name, command)
        if command.startswith("tally cluster status"):
            until(lambda: self.ask(name, command).returncode == 0, command)
            done = self.ask(name, command)
        check(done.returncode == 0, "exit %d\n%s%s" % (done.returncode, done.stdout, done.stderr))
        if command.startswith("tallyd setup"):
            self.lines[name] = done.stdout.strip()
        prints_export = command.startswith(("tally setup", "tally cluster recover"))
        for key, value in re.findall(r" (TALLY_\w+)=(\S+)", done.stdout) if prints_export else []:
            self.environment[key] = value.replace("$PWD", self.path(name))  # the `export` that it prints
        return done.stdout
