#!/usr/bin/env python3
"""`tally exec` waits and starts again, exports metrics, and tolerates nothing but an outage under fail-open.

lib/python/tests/test_modes.py has the table of all gates, modes and situations.
"""

import contextlib
import http.client
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger, record
from support import SOURCE, Cluster, check, good, run, until

LIVE = "--environment=live"
INVALID, TIMEOUT, IO, STALE, BLOCKED, ABSENT = 1, 10, 11, 17, 22, 23
PORT = 7780
EXPIRY = "  - {id: 9900, require: expiry, events: [stage.transitioned], clauses: [{valid_for: %s}]}\n"


@contextlib.contextmanager
def gate(*words: str) -> Iterator[subprocess.Popen]:
    """Run a gate whose command adds its process id to the file `starts`."""
    Path("starts").write_text("")
    command = ["tally", "exec", *words, "--", "sh", "-c", "echo $$ >>starts; exec tail -f /dev/null"]
    with Path("log").open("w") as log, subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=log) as process:
        try:
            yield process
        finally:
            process.kill()
            print(Path("log").read_text())


def logs(text: str, times: int = 1) -> None:
    until(lambda: Path("log").read_text().count(text) >= times, f"the gate logs '{text}' {times} times")


def servers(*running: bool) -> None:
    """Wait until the command has started so many times, and these of its processes run."""
    until(
        lambda: tuple(Path("/proc", pid).exists() for pid in Path("starts").read_text().split()) == running,
        f"the servers that run are {running}",
    )


def get(host: str, path: str) -> str:
    with contextlib.closing(http.client.HTTPConnection(host, PORT, timeout=60)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def approvals_last(duration: str) -> None:
    Path("policy.yaml").write_text(Path(SOURCE, "tools/policies/small.yaml").read_text() + EXPIRY % duration)
    record("admin", "policy publish --policy=small --file=policy.yaml --with=keys/second")


def quarantine(version: str) -> None:
    record("approver", f"quarantine assistant/{version} --cause=safety")


def waits(host: str) -> None:
    """Each start checks the files again, and is observed."""
    approve("again")
    observed = "--endpoint=chat", "--key=keys/server", "--replica=a"
    with gate(*observed, "--wait", "--enforcement-file=mode", f"--monitoring={host}:{PORT}", "again") as process:
        logs("recorded the start")
        Path("mode").write_text("enforce until 2999-01-01T00:00Z\n")
        documented = set(re.findall(r"tally_gate_\w+", Path(SOURCE, "docs/reference/metrics.md").read_text()))
        until(lambda: "end_timestamp" in get(host, "/metrics"), "the temporary mode shows")
        exported = set(re.findall(r"tally_gate_\w+", get(host, "/metrics")))
        check(exported == documented, f"the metrics differ from their reference: {exported ^ documented}")

        quarantine("again")
        logs("recorded the stop")
        servers(False)
        check('answer="no",reason="quarantined"} 1' in get(host, "/metrics"), "the metrics lack the no")
        check("blocks" in get(host, "/readyz"), "a gate that blocks is ready")
        record("approver", "release assistant/again --with=keys/peer --report=kept/weights")
        logs("recorded the start", 2)
        servers(False, True)

        quarantine("again")
        logs("waiting until", 2)
        Path("again/weights").write_text("replaced")
        record("approver", "release assistant/again --with=keys/peer --report=kept/weights")
        logs("waiting until", 3)
        servers(False, False)

        Path("mode").write_text("report\n")
        servers(False, False, True)
        Path("mode").write_text("reprot\n")
        logs("waiting until", 4)
        logs("is unusable: line 1")
        servers(False, False, False)
        check(Path("log").read_text().count("recorded the start") == 2, "a tolerated artifact was observed")
        process.terminate()
        check(process.wait(60) == -signal.SIGTERM, "a waiting gate outlives SIGTERM")


def reports() -> None:
    """A gate that started without its trust file takes the yes once the file is there."""
    with gate(LIVE, "--enforcement=report", "--trust=late.trust", "--copy=copy", "kept"):
        logs("tolerated under report")
        servers(True)
        shutil.copy(os.environ["TALLY_TRUST"], "late.trust")
        logs("approved as")
        servers(True)
    answer = run("env", "TALLY_ENFORCEMENT=report", "tally", "check", LIVE, "again")
    check(answer.status == ABSENT, answer.text)
    good("tally", "check", "--gate", "--enforcement=report", LIVE, "--save-roots=roots", "again")
    check("\nweights " in Path("roots").read_text(), "tolerated roots lack their digests")
    check(run("tally", "check", LIVE, "--roots=roots").status == ABSENT, "tolerated roots are unusable")


def with_variables(status: int, says: str, *words: str, **variables: str) -> None:
    settings = (f"TALLY_{name}={value}" for name, value in variables.items())
    result = run("env", *settings, "tally", "exec", LIVE, "--timeout=1", *words, "--", "true")
    check(result.status == status and says in result.err, f"{variables}: status {result.status}\n{result.text}")


def cache_variables() -> None:
    """They take the values that the Python gates take. An option overrides its variable."""
    for age in "1h", "3600", "1.5h", "1h30m":
        with_variables(0, "", "kept", ENFORCEMENT="fail-open", CACHE=f"cache-{age}", MAX_AGE=age)
        check(any(Path(f"cache-{age}").iterdir()), f"TALLY_MAX_AGE={age} leaves the cache empty")
    shutil.copytree("kept", "store/kept")
    with_variables(0, "1 of 1", "--store=store", "--copy=served", ENFORCEMENT="fail-open", CACHE="all", MAX_AGE="1h")
    for age in "soon", "0", "-1h", "nan", "1e99", "1hh":
        with_variables(INVALID, f"TALLY_MAX_AGE is '{age}'", "kept", CACHE="unused", MAX_AGE=age)
    with_variables(0, "", "--cache=option", "--max-age=1h", "kept", CACHE="unused", MAX_AGE="soon")
    with_variables(0, "TALLY_CACHE is ignored", "kept", CACHE="unused")
    with_variables(0, "TALLY_CACHE is ignored", "--unverified", "kept", CACHE="unused", MAX_AGE="1h", TRUST="")
    good("env", "TALLY_CACHE=unused", "TALLY_MAX_AGE=1h", "tally", "check", LIVE, "kept")
    check(not Path("unused").exists(), "a command has used a variable that does not apply to it")


def fail_open(status: int, *words: str) -> None:
    result = run("tally", "exec", LIVE, "--enforcement=fail-open", "--max-age=1s", "--timeout=1", *words, "--", "true")
    check(result.status == status, f"{words}: status {result.status}\n{result.text}")


def mistakes(host: str) -> None:
    """In an outage, a temporary fail-open outlasts an invalid or unreadable file, but not a deleted one."""
    file = Path("switch")
    switch_on = "tally", "enforcement", "fail-open", "--for=4h", f"--enforcement-file={file}"
    options = f"--enforcement-file={file}", "--cache=new", "--max-age=1s", "--timeout=1", f"--monitoring={host}:{PORT}"

    def tolerates(*, unusable: int) -> None:
        until(lambda: re.search(f"_file_unusable\\S* {unusable}$", get(host, "/metrics"), re.MULTILINE), "the metric")
        check('mode="fail-open"} 1' in get(host, "/metrics"), "the gate has left fail-open")
        servers(True)

    good(*switch_on)
    with gate(LIVE, *options, "kept") as process:
        logs("tolerated under fail-open")
        with file.open("a") as text:
            text.write("fail-open until 2999-01-01\n")
        logs("is unusable: line 2")
        tolerates(unusable=1)
        good(*switch_on)
        tolerates(unusable=0)
        Path("loop").symlink_to(file)
        Path("loop").replace(file)  # not even root can read it
        logs("symbolic links")
        tolerates(unusable=1)
        file.unlink()
        check(process.wait(60) == TIMEOUT, "fail-open outlasts a deleted file")
    good(*switch_on)
    sidecar = "tally", "check", "--gate", "--watch", LIVE, *options, "kept"  # as in the Kubernetes chart
    with Path("log").open("w") as log, subprocess.Popen(sidecar, stdout=log, stderr=log) as process:
        try:
            logs("tolerated under fail-open")
            Path("slip").write_text("fail-open until tomorrow\n")
            Path("slip").replace(file)
            logs("and then enforce; the enforcement file")
            until(lambda: re.search(r"_file_unusable\S* 1$", get(host, "/metrics"), re.MULTILINE), "the metric")
            check('mode="fail-open"} 1' in get(host, "/metrics"), "the watch has left fail-open")
            file.unlink()
            check(process.wait(60) == TIMEOUT, "the watch outlasts a deleted file")
        finally:
            process.kill()


def outage(cluster: Cluster) -> None:
    fail_open(INVALID, "kept")
    fail_open(IO, "--cache=/proc/cache", "kept")
    approve("stopped")
    quarantine("stopped")
    approvals_last("20s")
    approve("brief")
    brief = LIVE, "--enforcement=fail-open", "--cache=new", "--max-age=1s", "--timeout=1", "brief"
    good("tally", "check", LIVE, "--cache=new", "--max-age=1s", "brief")
    cluster.wait()
    for name in ("n2", "n3"):
        cluster.local("kill", f"--node={name}")
    fail_open(0, "--cache=new", "kept")
    fail_open(BLOCKED, "--cache=new", "stopped")  # only the remaining node knows
    with Cluster(nodes=1) as other:
        foreign = other.env["TALLY_TRUST"]
        fail_open(TIMEOUT, "--cache=wrong", f"--trust={foreign}", f"--ca={foreign}", "kept")
    cluster.local("kill", "--node=n1")
    fail_open(BLOCKED, "--cache=new", "--model=assistant", "stopped")
    fail_open(BLOCKED, "--cache=new", "--base=stopped", "kept")
    fail_open(0, "--cache=newer", "stopped")
    with_variables(0, "approved as", "kept", CACHE="cache-1h", MAX_AGE="1h")
    with_variables(TIMEOUT, "", "kept", CACHE="cache-1h", MAX_AGE="1")
    with_variables(0, "tolerated", "kept", ENFORCEMENT="fail-open", CACHE="cache-1h", MAX_AGE="1")
    with gate(*brief) as process:
        check(process.wait(60) == STALE, "a running gate outlasts a known expiry")
    fail_open(STALE, "--cache=new", "brief")


with ledger(3) as nodes:
    good("tally", "keygen", "--name=server", "--out=keys/server")
    for words in ("principal register --kind=service", "key enrol --public-key=keys/server.pub"):
        record("admin", words + " --principal=server --with=keys/second")
    record("admin", "role grant --principal=server --role=deployer --with=keys/second")
    record("admin", "principal update --principal=server --responsible=deployer")
    record("deployer", "delegation grant --principal=server --scope=endpoint --events=monitor --expires=1d")
    approvals_last("100d")
    approve("kept")
    waits(str(urlsplit(nodes.urls[0]).hostname))
    reports()
    cache_variables()
    outage(nodes)
    mistakes(str(urlsplit(nodes.urls[0]).hostname))
