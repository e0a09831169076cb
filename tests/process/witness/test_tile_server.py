#!/usr/bin/env python3
"""Tests `tally tiles` against real nodes: the read API, access control, outages, changes of
members and a recovery. tests/unit/tiles covers crashes and every partial width."""

import base64
import contextlib
import hashlib
import http.client
import os
import re
import resource
import shutil
import signal
import ssl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines, commands
from runner.mock_witness import MockWitness, trust_text
from runner.tile_server import Log, free_address, tile_server
from support import BIN, SOURCE, check, good, until

PAGE = "docs/operations/open-log.md"
TEXT = "text/plain; charset=utf-8"
CONNECTIONS = 512
TOKEN = "0123456789abcdef0123456789abcdef"


def root_of(hashes):
    if len(hashes) == 1:
        return hashes[0]
    half = 1 << (len(hashes) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + root_of(hashes[:half]) + root_of(hashes[half:])).digest()


def read_log(log):
    """Read all records under /checkpoint, check them against its root, and return its size."""
    _, size, root = log.get("checkpoint").body.split(b"\n")[:3]
    hashes = []
    for index in range((int(size) + 255) // 256):
        width = int(size) - 256 * index
        name = f"{index:03}" + (f".p/{width}" if width < 256 else "")
        bundle = log.get("tile/entries/" + name).body
        while bundle:
            end = 2 + int.from_bytes(bundle[:2], "big")
            hashes.append(hashlib.sha256(b"\0" + bundle[2:end]).digest())
            bundle = bundle[end:]
        check(log.get("tile/0/" + name).body == b"".join(hashes[256 * index :]), name)
    check(root_of(hashes) == base64.b64decode(root), f"the root of {size} records")
    return int(size)


def expect(log, path, status, method="GET", cache="no-store", **headers):
    response = log.get(path, method, **headers)
    got = (response.status, response.headers["Content-Type"], response.headers["Cache-Control"])
    kind = TEXT if cache == "no-store" else "application/octet-stream"
    check(got == (status, kind, cache), f"{method} {path}: {got} {response.body!r:.200}")
    check(int(response.headers["Content-Length"]) == len(response.body), path)
    check("Content-Encoding" not in response.headers, path)
    return response


class Ledger:
    """A ledger of one node, whose operator works on the machine n1."""

    def __init__(self, machines, *options):
        self.machines, self.models = machines, 0
        flags = " ".join(options)
        machines.type("n1", f"tallyd setup --name=n1 --site=a --address=10.0.0.1 {flags}")
        reading = flags or "--open-reading"
        machines.type("n1", f"tally setup --name=acme --people=alice:admin+author,bob:admin {reading} LINE1")
        os.chdir(machines.path("n1"))

    def start(self, node="n1"):
        self.machines.type(node, f"tallyd run --config={node}.yaml")
        self.machines.type("n1", "tally cluster status")

    def record(self):
        self.models += 1
        self.machines.type("n1", f"tally model create --key=alice --model=m{self.models} --owner=alice --risk-tier=low")

    def server(self, *options, address=""):
        return tile_server("copy", *options, address=address, env=self.machines.environment)

    def audit(self, log, trust):
        """The chain is completed in a later round if a request for it timed out."""
        command = f"tally audit --from-log={log.url} {trust}"
        until(lambda: self.machines.ask("n1", command).returncode == 0, command)

    def refused(self, options, status, text):
        done = self.machines.ask("n1", f"tally tiles --listen={free_address()} {options}")
        check(done.returncode == status and text in done.stderr, f"{options}: {done}")


def responses(log):
    public = "public, max-age=604800, immutable"
    for path in "checkpoint", "latest", "metrics":
        expect(log, path, 200)
    for name in re.findall(r"\btally_tiles_(?!witness)\w+", Path(SOURCE, "cluster/alerts.yaml").read_text()):
        check(f"\n{name} ".encode() in log.get("metrics").body, f"an alert needs {name}")
    # The workers of the main address would race for the probes, and anyone may ask a public log.
    check(b"tally_recovery_unacknowledged" not in log.get("metrics").body, "the main address starts probes")
    for path in "tile/0/000.p/1", "tile/entries/000.p/2":
        whole, head = expect(log, path, 200, cache=public), log.get(path, "HEAD")
        check(head.headers["Content-Length"] == str(len(whole.body)) and head.status == 200, path)
    for path in ("", "restricted", "tile/0/000", "tile/0/000.p/255", "tile/1/000.p/1", "tile/0/0.p/1",
                 "tile/../latest", "chain/01.tlog-proof", "chain/99.tlog-proof", "chain/../latest"):  # fmt: skip
        expect(log, path, 404)
    check(expect(log, "checkpoint", 405, "POST").headers["Allow"] == "GET, HEAD", "Allow")
    expect(log, "checkpoint", 403, Host="rebound.example")
    expect(log, "checkpoint", 403, Origin="https://other.example")


def many_connections(address):
    """All send a request before any reads, and the server starts with a limit of 1024 files."""
    with contextlib.ExitStack() as stack:
        connections = [http.client.HTTPConnection(address, timeout=60) for _ in range(CONNECTIONS)]
        for connection in connections:
            stack.callback(connection.close)
            connection.request("GET", "/tile/entries/000.p/1")
        check(all(one.getresponse().status == 200 for one in connections), "512 connections")


def readers_while_it_grows(ledger, log):
    def reader():
        seen = 0
        while seen <= 256:
            size = read_log(log)
            check(size >= seen, f"the log went from {seen} to {size} records")
            seen = size

    with ThreadPoolExecutor() as pool:
        readers = [pool.submit(reader) for _ in range(2)]
        try:
            while log.size() <= 256:
                ledger.machines.type("n1", "tally bench --key=alice --size=256 --batch=4 --duration=1")
        except BaseException:
            log.process.kill()
            raise
        for one in readers:
            one.result()


def serving(ledger):
    machines, address = ledger.machines, free_address()
    with ledger.server("--timeout=1", address=address) as log:
        check(expect(log, "checkpoint", 503).headers["Retry-After"], "Retry-After")
        ledger.start()
        ledger.record()
        log.wait()
        responses(log)
        many_connections(address)
        readers_while_it_grows(ledger, log)
        ledger.refused("copy", 9, "another process is using 'copy'")
        ledger.refused("--interval=5 other", 1, "must be a duration")
        ledger.refused("..", 1, "not an export directory")
        check("belongs to a tile server" in machines.ask("n1", "tally export copy").stderr, "export")
        size = log.size()
    machines.end("n1")
    with ledger.server("--timeout=1") as log:
        until(lambda: log.metric("tally_tiles_failed_rounds_total") > 0, "a round fails")
        check(read_log(log) >= size, "it serves what it has")
        size = log.size()
        ledger.start()
        ledger.record()
        log.wait(size + 1)
        until(lambda: "up to date again" in log.said(), "the end of the outage")


def damaged_copy(ledger):
    """Damage is repaired once the nodes can be reached, and is never a conflict."""

    def flip(path, at):
        data = bytearray(Path(path).read_bytes())
        data[at] ^= 1
        Path(path).write_bytes(data)

    ledger.machines.end("n1")
    # The last bundle is partial, unless the log's size is a multiple of 256.
    flip(max(path for path in Path("copy/tile/entries").rglob("*") if path.is_file()), -1)
    flip("copy/tile/0/000", 0)  # the hash of the genesis, which identifies the ledger
    shutil.rmtree("copy/state")
    with ledger.server("--timeout=1") as log:
        until(lambda: log.metric("tally_tiles_failed_rounds_total") > 0, "a round fails")
        ledger.start()
        for number, damage in enumerate(
            (lambda: None, lambda: flip("copy/tile/entries/000", 999), lambda: Path("copy/tile/1").rename("gone")), 1
        ):
            damage()
            until(lambda number=number: log.said().count("repaired damaged files") >= number, "a repair")
            read_log(log)
        until(lambda: log.get("status?environment=production&root=" + "0" * 64).status == 200, "a proof")
        check("CONFLICT" not in log.said(), "damage is reported as a conflict")
    shutil.copytree("copy", "bad-note")
    origin, size, _, *rest = Path("copy/latest").read_text().split("\n")
    Path("bad-note/latest").write_text("\n".join([origin, size, "A" * 43 + "=", *rest]))
    with tile_server("bad-note", env=ledger.machines.environment) as log:
        until(lambda: "latest' is damaged" in log.said(), "the diagnosis")
        check("CONFLICT" not in log.said(), "a damaged note is reported as a conflict")


def server_starts_a_new_copy(machines, old_trust, lost):
    """`tally serve` keeps the lost copy while it has an outside witness, which would refuse a rollback."""
    address = free_address()
    monitoring = Log(f"http://{address.replace(':7900', ':7790')}/")
    shutil.copytree("copy", "served/log")
    Path("server.trust").write_text(trust_text(Path(old_trust).read_text(), [MockWitness(".", "auditor")]))
    Path("server.yaml").write_text(
        f"cluster: [{machines.environment['TALLY_CLUSTER']}]\ntrust: server.trust\nstate: served\n"
        "ca: recovered/ledger.trust\n"
        f"listen: {address}\nmonitoring: {address.replace(':7900', ':7790')}\naccess: {{anonymous: full}}\n"
    )
    words = [Path(BIN, "tally"), "serve", "--config=server.yaml"]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout.readline(), "the server did not start")
            log = Log(f"http://{address}/")
            until(lambda: b"contradicts" in monitoring.get("readyz").body, "/readyz reports the conflict")
            Path(shutil.copy(old_trust, "new.trust")).rename("server.trust")
            log.get("api/explain?index=0")  # it starts a round
            until(lambda: monitoring.get("readyz").status == 200, "a new copy")
            check([path.read_bytes() for path in Path("served/log/lost").glob("*/latest")] == [lost], "the old copy")
            read_log(log)
            until(lambda: log.get("status?environment=production&root=" + "0" * 64).status == 200, "a proof")
        finally:
            process.terminate()


def recovery(ledger):
    """The server keeps the trust file from before the recovery."""
    machines, address = ledger.machines, free_address()
    old = ["--trust=" + machines.environment["TALLY_TRUST"], "--timeout=1"]
    machines.type("n1", "tally snapshot save snapshot")
    with ledger.server(*old) as log:
        log.wait()
        kept = int(Path("snapshot/checkpoint").read_text().split("\n")[1])
        for _ in range(3):
            ledger.record()
        log.wait(kept + 3)
        machines.end("n1", signal.SIGKILL)
    lost = Path("copy/latest").read_bytes()
    machines.type("n2", "tallyd setup --name=n2 --site=a --address=10.0.0.1")
    machines.type("n1", "tally cluster recover --snapshot=snapshot --key=root LINE2")
    shutil.copy("recovered/ledger.genesis", machines.path("n2"))
    ledger.start("n2")
    ledger.record()
    with ledger.server(*old, address=address) as log:
        until(lambda: re.search(f"CONFLICT.*recovery that kept only {kept} of", log.said()), "the conflict")
        check(log.metric("tally_tiles_conflict") == 1 and log.get("latest").body == lost, "it stays")
        read_log(log)
    server_starts_a_new_copy(machines, old[0].removeprefix("--trust="), lost)
    for _, command in commands(PAGE, "After a recovery"):
        if not command.startswith("systemctl"):
            machines.type("n1", command.replace("/var/lib/tally-server/log", "copy"))
    with ledger.server(*old, address=address) as log:
        log.wait(kept + 1)
        read_log(log)
        ledger.audit(log, old[0])
        check(log.metric("tally_tiles_conflict") == 0, "no conflict")


def replaced_member(ledger):
    """n3 replaces the only member, with a new log key. The trust file is never updated."""
    machines = ledger.machines
    trust = "--trust=" + machines.environment["TALLY_TRUST"]
    urls = machines.here("tls+tcp://10.0.0.1:7500,tls+tcp://10.0.2.1:7500")
    both = f"--key=alice --with=bob --cluster={urls} --ack=committed --timeout=60"
    with ledger.server("--cluster=" + urls, "--timeout=2") as log:
        machines.type("n3", "tallyd setup --name=n3 --site=b --address=10.0.2.1")
        shutil.copy(machines.path("n2", "ledger.genesis"), machines.path("n3"))
        member = re.search(r"--member=\d+", machines.type("n1", f"tally cluster add LINE3 {both}"))
        machines.type("n3", f"tallyd run --config=n3.yaml {member[0]}")
        machines.type("n1", f"tally cluster promote n3 {both}")
        machines.type("n1", f"tally cluster remove n2 --new-log-key {both}")
        machines.end("n2", signal.SIGKILL)
        until(lambda: b"/n3 " in (note := log.get("checkpoint").body) and b"/n2 " not in note, "n3 alone")
        ledger.audit(log, trust)


def restricted(machines):
    ledger = Ledger(machines, "--restrict-reading")
    machines.type("n1", "cp readers/readers.ca readers/readers.crl .")
    machines.environment["TALLY_CERT"] = machines.path("n1", "alice.pem")
    ledger.start()
    ledger.refused("open", 1, "add --token-file")
    check(not Path("open/latest").exists(), "it copied records without a token")
    Path("token").write_text("short\n")
    ledger.refused("--token-file=token copy", 1, "16 to 256")
    Path("token").write_text(TOKEN + "\n")
    address = free_address()
    good("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
         "-subj", "/CN=log", "-addext", "subjectAltName=IP:" + address.split(":")[0],
         "-keyout", "log.key", "-out", "log.crt")  # fmt: skip
    options = ("--token-file=token", "--tls-cert=log.crt", "--tls-key=log.key")
    with ledger.server(*options, address=address) as log:
        log.tls = ssl.create_default_context(cafile="log.crt")
        for log.token in "", TOKEN[:-1], TOKEN + "0":
            for path in "checkpoint", "tile/0/000.p/1", "metrics":
                check(expect(log, path, 401).headers["WWW-Authenticate"] == "Bearer", path)
        log.token = TOKEN
        log.wait()
        expect(log, "tile/0/000.p/1", 200, cache="private, max-age=604800, immutable")
        read_log(log)
    del machines.environment["TALLY_CERT"]
    ledger.refused("refused", 1, "add --token-file")
    machines.end("n1", signal.SIGKILL)
    ledger.refused("copy", 1, "add --token-file")


def main():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(1024, hard), hard))
    with Machines() as machines:
        ledger = Ledger(machines)
        serving(ledger)
        damaged_copy(ledger)
        recovery(ledger)
        replaced_member(ledger)
    with Machines() as machines:
        restricted(machines)


main()
