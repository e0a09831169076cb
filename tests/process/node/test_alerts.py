#!/usr/bin/env python3
"""Goal: a healthy system raises no alert, and whatever will stop it raises one first.

Method: three restricted nodes, a server with a notifier, and a witness are broken in one way
after another. promtool evaluates cluster/alerts.yaml as if their metrics had been healthy for a
while, and had then stayed as they are for half an hour.
"""

import contextlib
import fcntl
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.tile_server import Log
from runner.witness import witness_init
from support import SOURCE, check, good, run, until

SKIPPED = 77
RULES = Path(SOURCE, "cluster/alerts.yaml")
NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
NODES = ("n1", "n2", "n3")
URLS = ",".join(f"tls+tcp://{NET}.{name[1]}:7500" for name in NODES)
TARGETS = {
    **{name: ("tally", f"{NET}.{name[1]}:7600") for name in NODES},
    "server": ("server", f"{NET}.8:7790"),
    "witness": ("witness", f"{NET}.9:7790"),
}
SERVER = f"""cluster: [{URLS}]
trust: ledger.trust
reader_certificate: server.pem
state: state
listen: {NET}.8:7700
tls: {{certificate: https.crt, key: https.key}}
monitoring: {NET}.8:7790
access: {{tokens: tokens}}
tiles: {{interval: 100ms, resubmit: 1s}}
notify: {{targets: [{{name: chat, command: [/bin/true]}}]}}
"""
HEALTHY_MINUTES, BROKEN_MINUTES = 15, 30
Samples = dict[tuple[str, str], float]  # by name and labels


def tally(line: str) -> str:
    return str(good("tally", *line.split()).text)


def record(model: str) -> None:
    tally(f"model create --key=alice --model={model} --owner=alice --risk-tier=low --ack=committed")


def https_certificate(days: int) -> None:
    good(*f"openssl req -x509 -key https.key -days {days} -subj /CN=server -out https.crt".split(),
         f"-addext=subjectAltName=IP:{NET}.8")  # fmt: skip


def outside_authority(days: int) -> None:
    Path("index").touch()
    Path("ca.cnf").write_text("[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = default\n")
    good(*f"openssl req -x509 -key https.key -days {days} -subj /CN=outside -out outside.ca".split())
    good(*f"openssl ca -gencrl -config ca.cnf -keyfile https.key -cert outside.ca -crldays {days}".split(),
         "-out", "outside.crl")  # fmt: skip


def scrape(name: str) -> Samples:
    """Return the samples of a target, with times that are relative to now."""
    job, address = TARGETS[name]
    target = f'job="{job}",instance="{name}"'
    try:
        text = Log(f"http://{address}/").get("metrics").body.decode()
    except OSError:
        return {("up", target): 0}
    return {("up", target): 1, **parse(text, target)}


def parse(text: str, target: str) -> Samples:
    samples, now = {}, time.time()
    for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text, re.MULTILINE):
        number = float(value) - (now if name.endswith("_timestamp_seconds") else 0)
        # The test machine's disk may really be nearly full.
        samples[name, f"{labels},{target}".lstrip(",")] = 1e12 if name == "tally_disk_free_bytes" else number
    return samples


def scrape_all(without: str = "") -> Samples:
    return {key: number for name in TARGETS if name != without for key, number in scrape(name).items()}


def value(target: str, metric: str) -> float:
    return sum(number for (name, _), number in scrape(target).items() if name == metric)


class System:
    """The processes, and the samples from when they were healthy."""

    def __init__(self) -> None:
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.healthy: Samples = {}
        self.ignored: set[str] = set()

    def start(self, name: str, line: str, **env: str) -> None:
        with Path(f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                line.split(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**os.environ, **env}
            )

    def kill(self, *names: str) -> None:
        for name in names or list(self.processes):
            self.processes[name].kill()
            self.processes.pop(name).wait()

    def firing(self, samples: Samples, *, lags_grow: bool = False) -> set[str]:
        series = []
        for key in {*self.healthy, *samples}:
            grows = "+60" if lags_grow and key[0].endswith("_lag_seconds") else "+0"
            before = f"{self.healthy[key]:f}+0x{HEALTHY_MINUTES}" if key in self.healthy else f"_x{HEALTHY_MINUTES + 1}"
            after = f"{samples[key]:f}{grows}x{BROKEN_MINUTES}" if key in samples else "stale"
            series.append({"series": f"{key[0]}{{{key[1]}}}", "values": f"{before} {after}"})
        query = {"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{HEALTHY_MINUTES + BROKEN_MINUTES}m"}
        test = {"interval": "1m", "input_series": series, "promql_expr_test": [query]}
        Path("case.json").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [test]}))
        result = run("promtool", "test", "rules", "case.json")
        found = {
            ":".join(re.findall(r'\b(?:alertname|kind)="(\w+)"', labels))
            for labels in re.findall(r"\{[^}]*alertname=[^}]*\}", result.text)
        }
        check(found or result.status == 0, result.text)
        return found - self.ignored

    def expect(self, why: str, alerts: str, *, without: str = "") -> Samples:
        """Wait until exactly these alerts fire. `without` is a target that Prometheus has lost."""
        seen: list[set[str]] = []

        def reached() -> Samples | None:
            samples = scrape_all(without)
            found = self.firing(samples)
            if seen[-1:] != [found]:
                seen.append(found)
                print(f"{why}: {' '.join(sorted(found)) or 'no alert'}", flush=True)
            return samples if found == {"Tally" + alert for alert in alerts.split()} else None

        return dict(until(reached, f"{why}: exactly these fire: {alerts}"))


def set_up(system: System) -> None:
    lines = [
        good("tallyd", "setup", f"--name={name}", f"--address={NET}.{name[1]}", "--restrict-reading").out.strip()
        for name in NODES
    ]
    good("tally", "setup", "--name=acme", "--people=alice:admin+author,bob:admin", "--restrict-reading", *lines)
    for name in ("readers.ca", "readers.crl"):
        shutil.copy(Path("readers", name), name)
    good("openssl", "genpkey", "-algorithm", "ed25519", "-out", "https.key")
    outside_authority(days=365)
    rule = "readers:\n  - {ca: outside.ca, crl: outside.crl, access: gate}\n"
    own = Path("n1.yaml").read_text()
    Path("n1.yaml").write_text(own.replace("readers:\n", rule) if "readers:\n" in own else own + rule)
    for name in NODES:
        with Path(f"{name}.yaml").open("a") as config:
            config.write(f"watch: {TARGETS[name][1]}\n")
        system.start(name, f"tallyd run --config={name}.yaml")
    shutil.copy("ledger.trust", "members.trust")
    os.environ.update(TALLY_CLUSTER=URLS, TALLY_TRUST="members.trust", TALLY_CERT="alice.pem")
    line = witness_init("witness", "members.trust")
    good("tally", "trust", "witness", "--trust=ledger.trust", f"--add={line}", f"--url=http://{NET}.9:7901",
         f"--log-url=https://{NET}.8:7700")  # fmt: skip
    tally("reader issue server --access=full")
    tally("gateway token --tokens=tokens --name=lasting --access=gate --expires=400d")
    Path("log.token").touch(0o600)
    Path("log.token").write_text(good(*"tally gateway token --tokens=tokens --name=witness --access=full".split()).out)
    https_certificate(365)
    Path("server.yaml").write_text(SERVER)
    record("first")
    system.start("server", "tally serve --config=server.yaml")
    until(lambda: value("server", "tally_server_ready"), "the server is ready")
    shutil.copy("https.crt", "https.ca")
    system.start(
        "witness",
        f"tally witness run --from-log=https://{NET}.8:7700 --listen={NET}.9:7901 "
        f"--monitoring={NET}.9:7790 --interval=100ms witness",
        SSL_CERT_FILE="https.ca",
        TALLY_LOG_TOKEN_FILE="log.token",
    )


def every_metric_exists(system: System) -> None:
    """The nodes have no certificate files here, so test_watch looks for the expiry of those."""
    there = {name for name, _ in system.healthy} | {"tally_network_certificate_expiry_timestamp_seconds"}
    there |= {"tally_snapshot_last_success_timestamp_seconds", "tally_bucket_failures_total"}
    there |= {"tally_snapshot_on_server_disk"}  # test_snapshot looks for it
    there |= {"tally_oidc_issuer_up"}  # test_sign_in_provider looks for it
    # No gate runs here; test_enforcement compares this page with a gate's metrics.
    there |= set(re.findall(r"tally_gate_\w+", Path(SOURCE, "docs/reference/metrics.md").read_text()))
    for file in (RULES, RULES.with_name("dashboard.json")):
        missing = set(re.findall(r"\b(?:tally|process)_\w+", file.read_text())) - there
        check(not missing, f"{file.name} names metrics that no process has: {missing}")
    documented = Path(SOURCE, "docs/reference/metrics.md").read_text()
    for alert in re.findall(r"- alert: (\w+)", RULES.read_text()):
        check(f"`{alert}`" in documented, f"metrics.md lacks {alert}")


def a_reader_certificate_ends(system: System) -> None:
    tally("reader issue brief --access=full --valid=12h")
    tally("reader issue ending --access=full --valid=2d")

    def status(certificate: str) -> str:
        return str(good("env", f"TALLY_CERT={certificate}", "tally", "cluster", "status").text)

    check("expires" not in status("brief.pem"), "a short-lived certificate is announced at once")
    system.expect("a short-lived certificate is in use, and an ending one is not", "")
    said = status("ending.pem")
    check("'ending.pem' expires at" in said and "tally reader renew" in said, said)
    system.expect("a gate's certificate ends", "ReaderCertificateEnds")
    check("reader_expires" in status("alice.pem"), "the status does not mention another reader's certificate")
    until(lambda: any("reader_expires reader=ending" in Path(f"{n}.log").read_text() for n in NODES), "a node logs it")
    tally("reader issue ending --access=full --out=renewed.pem")
    check("expires" not in status("renewed.pem"), "the renewed certificate is announced")
    system.expect("it is renewed", "")


def an_outside_authority_ends(system: System) -> None:
    """n1 also admits the readers of another authority, whose files change while it runs."""
    outside_authority(days=2)
    system.expect("an authority and its list end", "CredentialEnds:readers_authority CredentialEnds:revocation_list")
    outside_authority(days=365)
    system.expect("both are replaced", "")


def the_servers_credentials_end(system: System) -> None:
    files = {name: Path(name).read_bytes() for name in ("server.pem", "ledger.trust", "https.crt", "tokens")}
    tally("trust update --trust=ledger.trust --expires=20d")
    tally("gateway token --tokens=tokens --name=ending --access=gate --expires=20d")
    https_certificate(2)
    Path("server.pem").write_bytes(Path("ending.pem").read_bytes())
    system.kill("server")
    system.start("server", "tally serve --config=server.yaml")
    kinds = ("trust_file", "token", "https_certificate", "reader_certificate")
    system.expect(
        "the server's credentials end", "ReaderCertificateEnds " + " ".join(f"CredentialEnds:{kind}" for kind in kinds)
    )
    for what in ("the trust file", "the token 'ending'", "the HTTPS certificate", "the reader certificate"):
        until(lambda what=what: f"warning: {what}" in Path("server.log").read_text(), f"the server warns of {what}")
    check("warning: the trust file" in tally("log --trust=ledger.trust --limit=1"), "a command does not warn")
    for name, data in files.items():
        Path(name).write_bytes(data)
    # The nodes remember the certificate for an hour, which no later step can wait for.
    system.ignored = {"TallyReaderCertificateEnds"}


def the_notifier_stops(system: System) -> None:
    system.kill("server")
    system.expect("the server is dead", "ServerNotReady NotifierStopped")
    system.expect("the server has gone", "MetricsAbsent NotifierStopped", without="server")
    with Path("state/notify/notify.lock").open("r+b") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        system.start("server", "tally serve --config=server.yaml")
        system.expect("no replica holds the lock", "NotifierStopped")
    system.expect("the lock is free", "")


def a_follower_rejects_blocks(system: System) -> None:
    name = next(name for name in NODES if not value(name, "tally_server_is_leader"))
    system.kill(name)
    system.start(name, f"tallyd_faults run --config={name}.yaml", TALLY_FAULT_CLOCK="-3600")
    until(lambda: value(name, "tally_server_has_leader"), "the follower is back")
    check("TallyClockWrong" in system.firing(scrape_all()), "a slow clock raises no alert on a quiet ledger")
    system.kill("witness")
    record("second")
    system.expect(
        "a follower rejects blocks, and the witness is dead",
        "ClockWrong NodeInTrouble NodeNotReady NoFailureTolerated WitnessBehind TilesWitnessSilent TilesNotWitnessed",
    )


def all_nodes_are_stuck(system: System) -> None:
    """The advice of the alerts about leaders and readiness would be wrong."""
    samples = dict(system.healthy)
    for name, labels in samples:
        if name in ("tally_server_has_leader", "tally_node_ready"):
            samples[name, labels] = 0
        elif 'reason="apply_failed"' in labels:
            samples[name, labels] = 1
    found = system.firing(samples)
    check(found == {"TallyNodeStuck"}, f"with stuck nodes, these fire: {found}")


def the_server_loses_the_nodes(system: System) -> None:
    system.kill(*NODES)
    lags = ("tally_mirror_lag_seconds", "tally_notify_ledger_lag_seconds", "tally_tiles_ledger_lag_seconds")
    until(lambda: all(value("server", lag) > 1 for lag in lags), "the server's lags grow")
    found = system.firing(scrape_all(), lags_grow=True)
    wanted = {"TallyNoLeader", "TallyServerNotReady", "TallyMirrorBehind", "TallyNotifierStuck", "TallyTilesBehind"}
    check(wanted <= found, f"without nodes, only these fire: {found}")


def main() -> None:
    good("promtool", "test", "rules", *Path(SOURCE, "tests/process").glob("alerts.*.yaml"))
    system = System()
    try:
        set_up(system)
        until(lambda: value("server", "tally_tiles_checkpoint_records"), "the witness cosigns")
        system.healthy = system.expect("all is well", "")
        every_metric_exists(system)
        a_reader_certificate_ends(system)
        an_outside_authority_ends(system)
        the_servers_credentials_end(system)
        the_notifier_stops(system)
        a_follower_rejects_blocks(system)
        all_nodes_are_stuck(system)
        the_server_loses_the_nodes(system)
    except BaseException:
        for log in sorted(Path().glob("*.log")):
            print(f"---- {log}", *log.read_text().splitlines()[-8:], sep="\n")
        raise
    finally:
        system.kill()


if __name__ == "__main__":
    if shutil.which("promtool") is None:
        print("skipped: promtool is missing; install it with 'tools/dev/install promtool'")
        sys.exit(SKIPPED)
    with tempfile.TemporaryDirectory(prefix="tally-alerts-") as home, contextlib.chdir(home):
        main()
