#!/usr/bin/env python3
"""Tests clients right after the ledger's log key is replaced, and against a node that lacks the new key.

A folder in the place of the node's `log.key` prevents it from storing the key for as long as the test wants."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, model, run, until

WAIT = "--timeout=100"
SIGNATURE = 4  # lib/include/tally/err.h


def log_keys(trust):
    return re.findall(r"^log (\S+)$", Path(trust).read_text(), re.MULTILINE)


def right_after_the_change(cluster):
    """The update starts before a Config names the new key, and its first URL is that of the removed member."""
    retired = log_keys("ledger.trust")
    good("tally", "cluster", "remove", "n3", "--new-log-key", "--key=keys/admin", "--ack=committed", "--no-wait", WAIT)
    until(lambda: any(Path(f"n{n}.data/configs/2.tlog-proof").exists() for n in (1, 2)), "the member is removed")
    good("tally", "trust", "update", "--from-log=" + ",".join(reversed(cluster.urls)), WAIT)
    keys = log_keys("ledger.trust")
    check(len(keys) == 1 and keys != retired, f"the file does not have the new log key alone: {keys}")
    check("\nwitness n3 " not in Path("ledger.trust").read_text(), "the file still lists the removed member")
    cluster.local("kill", "--node=n3")


def without_the_key(cluster):
    node = cluster.urls[0]
    cluster.local("kill", "--node=n1")
    Path("n1.data/log.key").unlink(missing_ok=True)
    Path("n1.data/log.key").mkdir()
    cluster.local("restart", "--node=n1")
    appended = cluster.append("author", model("m"), "--json", WAIT, urls=cluster.urls[1])
    check(appended.status == 0, appended.text)
    index = appended.json()["index"]

    def publishes():
        result = run("tally", "prove", f"--index={index}", "--out=unsigned", "--trust=first", "--cluster=" + node)
        return result.status == 0

    until(publishes, "n1 publishes without the log key")
    before = Path("ledger.trust").read_text()

    def refused(*command):
        """On a busy machine the short timeout may end before the node responds."""
        result = run("tally", *command, "--timeout=2")
        check(result.status != 0 and "trust update'" not in result.text, f"{command}: {result.text}")
        return result.status == SIGNATURE and "log key" in result.text

    commands = [
        ("trust", "update", "--from-log=" + node),
        ("trust", "--out=made", "--from-log=" + node),
        ("export", "copy", "--cluster=" + node),
    ]
    for command in commands:
        until(lambda command=command: refused(*command), f"{command} names the missing signature")
    check(Path("ledger.trust").read_text() == before, "the trust file changed")

    waiting = [subprocess.Popen(["tally", *command, WAIT], stdout=subprocess.DEVNULL) for command in commands]
    try:
        until(lambda: refused(*commands[0]), "one more command gives up, while the others wait")
        Path("n1.data/log.key").rmdir()
        statuses = [process.wait() for process in waiting]
    finally:
        for process in waiting:
            process.kill()
    check(statuses == [0, 0, 0], f"the commands did not wait for the signature: {statuses}")
    check(log_keys("made") == log_keys("ledger.trust"), "the two files have different log keys")


def removal_waits_for_the_key(cluster):
    """The only remaining member cannot store a new key at first, so no Config names one."""
    retired, stored = log_keys("ledger.trust"), Path("n1.data/log.key")
    stored.unlink()
    stored.mkdir()
    words = ["tally", "cluster", "remove", "n2", "--new-log-key", "--key=keys/admin", "--ack=committed", WAIT]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL) as removal:
        try:
            until(Path("n1.data/configs/4.tlog-proof").exists, "the member is removed")
            early = ["tally", "trust", "update", "--out=early", "--timeout=2", "--from-log=" + cluster.urls[0]]
            result = until(lambda: (result := run(*early)).status == 0 and result, "an update gives up waiting")
            check("may predate" in result.err, f"the update does not warn: {result.text}")
            check(removal.poll() is None, "the removal did not wait for the new log key")
            stored.rmdir()
            check(removal.wait() == 0, "the removal failed")
        finally:
            removal.kill()
    good("tally", "trust", "update", WAIT)
    keys = log_keys("ledger.trust")
    check(len(keys) == 1 and keys != retired, f"the file does not have the new log key alone: {keys}")


def main():
    with Cluster(nodes=3) as cluster:
        os.environ.update(cluster.env)
        os.chdir(cluster.dir)
        shutil.copy("ledger.trust", "first")
        right_after_the_change(cluster)
        without_the_key(cluster)
        removal_waits_for_the_key(cluster)


main()
