#!/usr/bin/env python3
"""Goal: a node's own trouble is an outage to its clients, and a node counts the checks that it answers.

Method: three nodes admit the readers of a company's authority. Their revocation lists expire one
after another beneath a running gate. Then twenty gates watch while the quorum is lost.
"""

import contextlib
import os
import secrets
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.tile_server import Log
from support import SOURCE, check, good, run, until

TIMEOUT, ACCESS = 10, 32
NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
NODES = ("n1", "n2", "n3")
CA = "openssl ca -config ca.cnf -keyfile ca.key -cert ca.pem"
CHECK = "check --environment=production adapter"
CREATE = "model create --model=late --key=alice --owner=alice --risk-tier=low --ack=committed"
processes: dict[str, subprocess.Popen[bytes]] = {}


def start(name: str, line: str) -> None:
    with Path(f"{name}.log").open("wb") as out:
        processes[name] = subprocess.Popen(line.split(), stdin=subprocess.DEVNULL, stdout=out, stderr=out)


def log(name: str) -> str:
    return Path(f"{name}.log").read_text()


def tally(line: str) -> None:
    good("tally", *line.split())


def expect(line: str, status: int, text: str) -> None:
    """A slow machine may need a longer timeout to get as far as the cause."""
    for seconds in (1, 4, 16):
        result = run("tally", *line.split(), f"--timeout={seconds}")
        if result.status != TIMEOUT or text in result.text:
            break
    check(result.status == status and text in result.text, f"{line}: exit {result.status}: {result.text}")


def metric(series: str, nodes: tuple[str, ...] = NODES) -> int:
    pages = "".join(Log(f"http://{NET}.{name[1]}:7600/").get("metrics").body.decode() for name in nodes)
    return sum(int(line.split()[-1]) for line in pages.splitlines() if line.startswith("tally_server_" + series))


def install_list(name: str, file: str) -> None:
    before = log(name).count("readers_reloaded")
    Path("next").write_bytes(Path(file).read_bytes())
    Path("next").replace(f"{name}.crl")
    until(lambda: log(name).count("readers_reloaded") > before, f"{name} loads {file}")


def set_up() -> None:
    new = "openssl req -x509 -newkey ed25519 -nodes -days 400"
    good(*f"{new} -subj /CN=company -keyout ca.key -out ca.pem".split())
    for name in ("gate", "stolen"):
        signed = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE"
        good(*f"{new} {signed} -subj /CN={name} -keyout {name}.pem -out {name}.pem".split())
    Path("index").touch()
    Path("ca.cnf").write_text("[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = default\n")
    good(*f"{CA} -revoke stolen.pem".split())
    good(*f"{CA} -gencrl -crldays 400 -out current".split())
    good(*f"{CA} -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z -out expired".split())
    lines = [good("tallyd", "setup", f"--name={name}", f"--address={NET}.{name[1]}").out.strip() for name in NODES]
    roles = "admin+author+approver+deployer+evaluator"
    people = f"--people=alice:{roles},bob:{roles}"
    good("tally", "setup", "--name=acme", "--policy=small", "--restrict-reading", people, *lines)
    for name in NODES:
        Path(f"{name}.crl").write_bytes(Path("current").read_bytes())
        rule = f"{{ca: ca.pem, crl: {name}.crl, access: {'gate' if name == 'n3' else 'full'}}}"
        with Path(f"{name}.yaml").open("a") as config:
            config.write(f"watch: {NET}.{name[1]}:7600\nreaders: [{rule}]\n")
        start(name, f"tallyd run --config={name}.yaml")
    urls = ",".join(f"tls+tcp://{NET}.{name[1]}:7500" for name in NODES)
    os.environ.update(TALLY_CLUSTER=urls, TALLY_TRUST="ledger.trust", TALLY_CERT="alice.pem")
    good(f"{SOURCE}/cluster/sample-adapter", "adapter")
    tally("environment register --environment=production --kind=production --key=alice --with=bob")
    tally("base register --key=alice --base=tinyllama-1.1b " + secrets.token_hex(32))
    tally("model create --model=scorer --key=alice --owner=alice --risk-tier=low")
    tally("register scorer/1 --key=alice --base=tinyllama-1.1b adapter")
    until(lambda: all(" started " in log(name) for name in NODES), "all nodes have started")


def checks_are_counted() -> None:
    refused, approved = 'checks_total{answer="no",reason="not_approved"}', 'checks_total{answer="yes",reason=""}'
    before = metric(refused)
    check(run("tally", "exec", "--environment=production", "adapter", "--", "true").status != 0, "it started")
    check(metric(refused) > before and metric(approved) == 0, "a refused start is not counted as such")
    tally("request --key=alice --version=scorer/1 --environment=production")
    tally("approve --key=bob --version=scorer/1")
    tally("promote --key=alice --version=scorer/1 --environment=production")
    tally(CHECK)
    check(metric(approved) > 0, "a yes is not counted")


def watch(*names: str) -> None:
    for name in names:
        start(name, f"tally {CHECK} --watch --any-base --max-age=24h --cert=gate.pem")
    until(lambda: all("yes" in log(name) for name in names), "the gates have a yes")


def the_lists_expire() -> None:
    watch("gate")
    install_list("n1", "expired")
    tally(f"{CHECK} --cert=gate.pem --cache=cache --max-age=1h")
    install_list("n2", "expired")
    install_list("n3", "expired")
    answered, cause = metric("checks_total"), "its revocation list has expired"
    expect(f"{CHECK} --cert=gate.pem", TIMEOUT, f":7500: this node cannot check the certificate, because {cause}")
    expect(f"{CHECK} --cert=gate.pem --cache=cache --max-age=1h", 0, "cache")
    expect(f"{CHECK} --cert=stolen.pem --cache=cache --max-age=1h", ACCESS, "is revoked")
    expect(f"{CREATE} --cert=gate.pem --cluster=tls+tcp://{NET}.1:7500", TIMEOUT, cause)
    expect(f"{CREATE} --cert=gate.pem --cluster=tls+tcp://{NET}.3:7500", ACCESS, "access level")
    until(lambda: "cannot confirm" in log("gate"), "the running gate notices")
    check(metric("checks_total") == answered, "a node answered without a current list")
    check(metric("access_faults_total") > 0 and cause in log("n1"), "the operator is not told")
    for name in NODES:
        install_list(name, "current")
    tally(f"{CHECK} --cert=gate.pem")
    check(processes["gate"].poll() is None and "refused" not in log("gate"), log("gate"))


def the_quorum_is_lost() -> None:
    gates = [f"gate{n}" for n in range(20)]
    watch(*gates)
    leader = until(lambda: next((name for name in NODES if metric("is_leader", (name,))), None), "a node leads")
    for name in set(NODES) - {leader}:
        processes[name].send_signal(signal.SIGSTOP)
    until(lambda: all("cannot confirm" in log(name) for name in gates), "the gates notice")
    expect(f"{CHECK} --cluster=tls+tcp://{NET}.{leader[1]}:7500", TIMEOUT, "no leader")
    check(metric("requests_in_work", (leader,)) <= 2 * len(gates), "requests pile up at the deposed leader")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="tally-outages-") as home, contextlib.chdir(home):
        try:
            set_up()
            checks_are_counted()
            the_lists_expire()
            the_quorum_is_lost()
        finally:
            for process in processes.values():
                process.kill()
                process.wait()
