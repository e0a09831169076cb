#!/usr/bin/env python3
"""`tally enforcement` changes only what it is asked to, never who can read the file, and says what gates will do.

It runs without a ledger and under a strict umask. test_enforcement.py has the gates' side.
"""

import fcntl
import os
import re
import shutil
import struct
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, check, good, run

FILE = Path("enforcement")
LATER = "until 2999-01-01T00:00:00Z"
INVALID, NOT_FOUND, MALFORMED, IO, USAGE = 1, 7, 2, 11, 64
USER, GROUP = 54321, 54322
ACL = "system.posix_acl_access"


def switch(words: str = "", status: int = 0) -> dict[str, Any]:
    result = run("tally", "enforcement", "--json", *words.split())
    check(result.status == status, f"{words}: status {result.status}\n{result.text}")
    return result.json() if result.out else {}


def kinds(result: dict[str, Any]) -> list[str]:
    return [warning["kind"] for warning in result["warnings"]]


def test_modes() -> None:
    check(switch("--end", NOT_FOUND)["state"] == "missing" and not FILE.exists(), "--end creates a file")
    check(kinds(switch("report")) == ["created"], "a new file has no warning")
    check(FILE.stat().st_mode & 0o777 == 0o644, "a new file follows the umask")
    began = time.time()
    result = switch("fail-open --for=4h")
    end = datetime.fromisoformat(result["until"]).timestamp()
    check(began <= end - 4 * 3600 <= time.time() + 1, result)
    check((result["mode"], result["permanent_mode"], kinds(result)) == ("fail-open", "report", ["stricter"]), result)
    check(switch() == result, "showing the file differs from writing it")
    text = good("tally", "enforcement").out
    check(re.search(r"mode +fail-open until .*then +report.*stricter than the permanent", text, re.DOTALL), text)
    check(kinds(switch("enforce")) == ["temporary_remains"], "a permanent mode ends the temporary one")
    check(kinds(switch("fail-open --for=2h")) == ["ends_sooner"], "an earlier end has no warning")
    check(kinds(switch("report --for=1h")) == ["ends_sooner"], "another mode with an earlier end has no warning")
    check(kinds(switch("report --for=2h")) == [], "a later end has a warning")
    check(kinds(switch("fail-open --for=3h")) == ["stricter"], "leaving a temporary report has no warning")
    for _ in range(2):
        check(switch("--end")["mode"] == "enforce" and FILE.read_text() == "enforce\n", FILE.read_text())
    FILE.write_text(f"enforce {LATER}\n")
    result = switch("--end")
    check((result["state"], result["mode"]) == ("valid", None), "gates would take the file for lost")


def test_contents() -> None:
    for before, words, after in (
        (f"# why\nenforce # who\nreport {LATER}", "--end", "# why\nenforce # who\n"),
        ("\ufeffreport\r\nenforce until 2001-01-01\r\n", "enforce", "enforce\n"),
        ("", "report", "report\n"),
        ("reprot\n", "report", "# invalid: reprot\nreport\n"),
        ("\0" * 500, "report", "report\n"),
        (f"report\nenforce\nfail-open {LATER}\n", "--end", "enforce\n"),
        (f"report {LATER}\nenforce until 2001-01-01\nfail-open {LATER}\n", "enforce", f"fail-open {LATER}\nenforce\n"),
    ):
        FILE.write_text(before)
        check(switch(words)["state"] == "valid" and FILE.read_text() == after, f"{before!r}: {FILE.read_text()!r}")
    FILE.write_text("enforce\nfail-open until 4h\n")
    check("line 2" in switch("", MALFORMED)["fault"], "the fault is not named")
    check("repaired" in kinds(switch("fail-open --for=4h")), "the repair is not mentioned")


def test_refusals() -> None:
    FILE.write_text("enforce\n")
    for words in ("off", "--for=4h", "report --for=4", "report --for=0s", "report --for=366d", "report --for=1h --end"):
        switch(words, USAGE)
    check(FILE.read_text() == "enforce\n", "a refused command changed the file")
    os.mkfifo("pipe")
    Path("loop").symlink_to("loop")
    for path in ("pipe", "loop", ".", "absent/file"):
        switch(f"report --enforcement-file={path}", IO)
    good("tally", "keygen", "--name=a", "--out=a")
    Path("large").write_text("enforce\n" + "#\n" * 40000)
    Path("full").write_text("#\n" * 32768)
    for path in map(Path, ("a", "large", "full")):
        before = path.read_bytes()
        switch(f"report --enforcement-file={path}", INVALID)
        check(path.read_bytes() == before, f"{path} was changed")


def access() -> tuple[object, ...]:
    status = FILE.stat()
    return status.st_uid, status.st_gid, status.st_mode, ACL in os.listxattr(FILE) and os.getxattr(FILE, ACL)


def test_access() -> None:
    switch("enforce")
    if os.geteuid() == 0:
        os.chown(FILE, USER, GROUP)
    for mode in (0o644, 0o444, 0o640):
        FILE.chmod(mode)
        before, inode = access(), FILE.stat().st_ino
        check(kinds(switch("report --for=1h")) == (["restricted"] if mode == 0o640 else []), "the wrong warnings")
        check(access() == before and FILE.stat().st_ino != inode, f"{before} became {access()}, or in place")
    entries = (0x01, 6, -1), (0x02, 4, USER + 7), (0x04, 0, -1), (0x10, 4, -1), (0x20, 0, -1)  # one more reader
    try:
        os.setxattr(FILE, ACL, struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries))
    except OSError as problem:
        print(f"skipped the access control list: {problem}")
    before = access()
    switch("--end")
    check(access() == before, f"{before} became {access()}")


def test_other_user() -> None:
    """A member of the file's group may write it, but can neither replace it nor give it away."""
    if os.geteuid() != 0 or shutil.which("setpriv") is None:
        print("skipped another user: that needs root and setpriv")
        return
    switch("enforce")
    os.chown(FILE, 0, GROUP)
    Path(shutil.copy(str(shutil.which("tally")), "tally")).chmod(0o755)
    Path().chmod(0o755)
    command = "setpriv", f"--reuid={USER}", f"--regid={GROUP}", "--clear-groups", "./tally", "enforcement", "report"
    check(run(*command).status == IO and FILE.read_text() == "enforce\n", "a reader changed the file")
    FILE.chmod(0o664)
    before = access()
    good(*command)
    check(access() == before and FILE.read_text() == "report\n", FILE.read_text())


def test_links() -> None:
    Path("folder").mkdir()
    Path("folder/link").symlink_to("target")
    FILE.symlink_to("folder/link")
    for mode in ("enforce", "report"):
        switch(mode)
        check(FILE.is_symlink() and Path("folder/target").read_text() == f"{mode}\n", "the target is unchanged")
    os.link("folder/target", "hard")
    switch("fail-open")
    check(Path("hard").read_text() == "fail-open\n", "a hard link has the old mode")


def test_mount_point() -> None:
    namespace = "unshare", "--map-root-user", "--mount", "sh", "-ec"
    Path("source").write_text(f"enforce\nreport {LATER}\n")
    FILE.touch()
    mount = f"mount --bind source {FILE}"
    if run(*namespace, mount).status != 0:
        print("skipped the mount point: that needs user namespaces")
        return
    good(*namespace, f"{mount}; tally enforcement --end")
    check(Path("source").read_text() == "enforce\n", Path("source").read_text())
    result = run(*namespace, f"{mount} -o ro; tally enforcement report")
    check(result.status == IO and "read-only" in result.err, result.text)
    check(sorted(os.listdir()) == [FILE.name, "source"], "a temporary file remains")


def test_full_disk() -> None:
    namespace = "unshare", "--map-root-user", "--mount", "sh", "-ec"
    Path("disk").mkdir()
    mount = "mount -t tmpfs -o size=64k none disk; cd disk"
    if run(*namespace, mount).status != 0:
        print("skipped the full disk: that needs user namespaces")
        return
    fill = f"{mount}; tally enforcement enforce >/dev/null; ! cat /dev/zero >filler 2>/dev/null"
    out = good(*namespace, f"{fill}; tally enforcement fail-open --for=4h >/dev/null; cat {FILE}; ls -A").out
    check(re.fullmatch(r"enforce\nfail-open until \S+\nenforcement\nfiller\n", out), out)


def test_two_runs() -> None:
    """Neither loses the other's line, whether or not the file exists."""
    with ThreadPoolExecutor() as pool:
        for attempt in range(30):
            FILE.write_text("report\n")
            if attempt % 2:
                FILE.unlink()
            list(pool.map(switch, ("enforce", "fail-open --for=1h")))
            result = switch()
            check((result["mode"], result["permanent_mode"]) == ("fail-open", "enforce"), FILE.read_text())
    with FILE.open() as reader:
        fcntl.flock(reader, fcntl.LOCK_SH)
        check(switch("--end")["mode"] == "enforce", "a reader's lock prevents a change")


def test_examples() -> None:
    """Every unit and image of the manual that starts a gate can use the switch."""
    pages = "".join(page.read_text() for page in Path(SOURCE, "docs").rglob("*.md"))
    blocks = re.findall(r"^```(?:ini|dockerfile)\n(.*?)^```", pages, re.MULTILINE | re.DOTALL)
    gates = [block for block in blocks if re.search(r"tally\W+exec", block)]
    check(gates, "the manual has no examples")
    for block in gates:
        check("TALLY_ENFORCEMENT_FILE=" in block and "--cache=" in block, block)


os.umask(0o077)
os.environ["TALLY_ENFORCEMENT_FILE"] = str(FILE)
for test in [value for name, value in globals().items() if name.startswith("test_")]:
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        test()
        os.chdir("/")
