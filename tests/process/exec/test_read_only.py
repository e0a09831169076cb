#!/usr/bin/env python3
"""A supervised command cannot change its read-only folders, and is otherwise unrestricted.

It runs without a ledger, in tests/support/program/supervise.c. Seccomp filters imitate systems
that lack one method or both.
"""

import contextlib
import ctypes
import errno
import os
import platform
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.process_tree import children, has_ended
from support import check, until

LIBC = ctypes.CDLL(None)
MOUNT, UNSHARE = (165, 272) if platform.machine() == "x86_64" else (40, 97)
LANDLOCK = 444
USER, GROUP = 54321, 54322
SHELL = 'while read -r line; do (eval "$line") >/dev/null 2>&1; echo $?; done'
REFUSED = (
    "echo x >> model",  # the working directory is the copy
    "echo x > $COPY/model",
    "echo x > $COPY/new",
    "echo x > $TOP/base/new",
    "echo x > $TOP/link/new",
    "echo x > /proc/$PPID/cwd/new",
    "echo x > /proc/$PPID/root$COPY/new",
    "perl -e 'truncate(q(model), 0) or die'",
    "mkdir new",
    "rm model",
    "ln -s model new",
    "ln model $FREE/hard",
    "mv $FREE/file $COPY/new",
    "mv $COPY $COPY.old",
    "mv $TOP/parent $TOP/old",
    "umount -l $COPY",
    "mount -o remount,bind,rw $COPY",
)
ALLOWED = (
    "grep -qx checked model",
    "echo x > $FREE/file",
    "perl -e 'truncate(qq($ENV{FREE}/file), 0) or die'",
    "mkdir $FREE/sub && ln $FREE/file $FREE/sub/file && rm -r $FREE/sub",
    "echo x > $TOP/shared",  # another user has access only through a supplementary group
)
MOUNTS_ONLY = ("! chmod 777 model", "! touch model", "mkdir $TOP/new")


@dataclass
class System:
    """The conditions under which the supervisor starts."""

    other_user: bool
    denied: tuple[int, ...] = ()

    def enter(self) -> None:
        """Apply them to a child process."""
        if self.other_user:
            os.setgroups([GROUP])
            os.setgid(USER)
            os.setuid(USER)
        if not self.denied:
            return
        steps = [(0x20, 0, 0, 0)]  # load the number of the system call
        for number in self.denied:
            steps += [(0x15, 0, 1, number), (0x06, 0, 0, 0x50000 | errno.EPERM)]
        steps.append((0x06, 0, 0, 0x7FFF0000))  # allow
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *s) for s in steps))
        program = struct.pack("HP", len(steps), ctypes.addressof(code))
        check(LIBC.prctl(38, 1, 0, 0, 0) == 0, "PR_SET_NO_NEW_PRIVS")
        check(LIBC.prctl(22, 2, program, 0, 0) == 0, "PR_SET_SECCOMP")

    def has_mounts(self) -> bool:
        """Ask util-linux whether a mount namespace works."""
        words = ["unshare", "-Urm" if self.other_user or os.geteuid() else "-m", "true"]
        done = subprocess.run(words, preexec_fn=self.enter, capture_output=True, check=False)
        return done.returncode == 0

    def has_landlock(self) -> bool:
        """Tell whether Landlock can forbid truncation."""
        return LANDLOCK not in self.denied and bool(LIBC.syscall(LANDLOCK, None, 0, 1) >= 3)


@contextlib.contextmanager
def shell(system: System) -> Iterator[tuple[subprocess.Popen[str], Path]]:
    """Yield a supervised shell, which answers each line with a status, and its copy."""
    with tempfile.TemporaryDirectory(prefix="tally-read-only-", dir="/tmp") as name:
        top = Path(name).resolve()
        copy, free, base = top / "parent/copy", top / "parent/copy2", top / "base"
        for folder in (copy, free, base):
            folder.mkdir(parents=True)
        for file in (copy / "model", free / "file", top / "shared"):
            file.write_text("checked\n")
        (top / "link").symlink_to(copy)
        program = shutil.copy(str(shutil.which("supervise")), top)
        if system.other_user:
            for path in (top, *top.rglob("*")):
                os.chown(path, USER, USER)
            os.chown(top / "shared", 0, GROUP)
            (top / "shared").chmod(0o660)
        words = [program, "--read-only", copy, "--read-only", base, "0", "600000", top / "stop"]
        with subprocess.Popen(
            [*words, "sh", "-c", SHELL],
            cwd=copy,
            env={**os.environ, "TOP": str(top), "COPY": str(copy), "FREE": str(free)},
            preexec_fn=system.enter,
            start_new_session=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as process:
            yield process, copy


def succeeds(process: subprocess.Popen[str], line: str) -> bool:
    """Run one line in the shell."""
    assert process.stdin and process.stdout and process.stderr
    process.stdin.write(line + "\n")
    process.stdin.flush()
    status = process.stdout.readline() or process.stderr.read()
    check(status.strip().isdigit() and int(status) != 127, f"{line}: {status}")
    return int(status) == 0


def confines(system: System) -> None:
    """Only others can change the copy, and the command still ends with its keeper."""
    with shell(system) as (process, copy):
        for line in REFUSED:
            check(not succeeds(process, line), f"{system} allows: {line}")
        for line in ALLOWED + (MOUNTS_ONLY if system.has_mounts() else ()):
            check(succeeds(process, line), f"{system} fails: {line}")
        check(str(copy) not in Path("/proc/self/mounts").read_text(), "a mount has propagated")
        (copy / "model").rename(copy / "later")
        check(succeeds(process, "test ! -e model && cat later && ! rm later"), "a later change")

        keeper = children(process.pid)[0]
        command = children(keeper)[0]
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        os.kill(keeper, signal.SIGKILL)
        process.kill()
        until(lambda: has_ended(command), "the command ends with its keeper", 60)


def refuses(system: System) -> None:
    """Without a method, the command does not start."""
    with shell(system) as (process, copy):
        output, errors = process.communicate("true\n", timeout=60)
        check(process.returncode == 1 and not output, f"{system} started the command")
        check(f"{copy} read-only" in errors and "user namespaces" in errors, errors)


for other in (False, True) if os.geteuid() == 0 else (False,):
    # No limit, an old kernel, a container, Ubuntu 24.04, and a container on an old kernel.
    for calls in ((), (LANDLOCK,), (UNSHARE, MOUNT), (MOUNT,), (UNSHARE, LANDLOCK)):
        it = System(other, calls)
        case = confines if it.has_mounts() or it.has_landlock() else refuses
        case(it)
        sys.stdout.write(f"ok: {case.__name__}: {it}\n")
