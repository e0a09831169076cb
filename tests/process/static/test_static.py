#!/usr/bin/env python3
"""Goal: the static `tally` does all that a gate needs in an otherwise empty root.

Method: it runs under chroot against a node and a tile server. The root then gains the files that name resolution needs,
and configuration that would make glibc and OpenSSL load modules. An argument names another static program to test.
"""

import contextlib
import os
import select
import shutil
import socket
import socketserver
import struct
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger
from runner.rpc_route import server as tally_server
from runner.status_world import Cosigner
from runner.tile_server import free_address, tile_server
from support import BIN, check, good, run, until

SKIPPED, REVOKED = 77, 21
PROGRAM = Path(sys.argv[1] if len(sys.argv) > 1 else f"{BIN}/tally-static").absolute()
AS_ROOT = [] if os.geteuid() == 0 else ["unshare", "--map-root-user"]
CHROOT = shutil.which("chroot", path=os.defpath + ":/usr/sbin:/sbin") or "chroot"
ASK = ["--environment=live", "--timeout=100"]
MODULES = {
    "etc/nsswitch.conf": "hosts: absent [UNAVAIL=return] files dns\n",
    "usr/lib/ssl/openssl.cnf": "config_diagnostics = 1\nopenssl_conf = init\n[init]\nproviders = providers\n"
    "[providers]\nabsent = absent\n[absent]\nactivate = 1\n",
}


def inside(url: str, *words: str, trust: str = "ledger.trust", proxy: str = "") -> list[str]:
    """Return the command that runs `tally` in the root, with no other environment."""
    variables = [f"TALLY_CLUSTER={url}", f"TALLY_TRUST=/{trust}", "TALLY_LOG_CA=/log.crt", f"HTTPS_PROXY={proxy}"]
    return [*AS_ROOT, "env", "--ignore-environment", *variables, CHROOT, "root", "/tally", *words]


def put(path: str, text: str) -> None:
    """Write a file in the root."""
    Path("root", path).parent.mkdir(parents=True, exist_ok=True)
    Path("root", path).write_text(text, encoding="ascii")


@contextlib.contextmanager
def started(command: list[str], answers: int) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command until the block ends. Yield once it has printed this many answers."""
    log = Path(f"{answers}.log")
    with log.open("w") as out, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out) as process:
        try:
            until(lambda: log.read_text().count('"approved"') >= answers or process.poll() is not None, "it starts")
            check(process.poll() is None, log.read_text())
            yield process
        finally:
            process.kill()


def in_an_empty_root(url: str) -> None:
    """A revocation that is signed in the root ends a watch and a server there. The server is another watch."""
    check(good(*inside(url, "check", "--json", *ASK, "kept")).json()["verified"], "the yes is not verified")
    server = ["/tally", "check", "--watch", "--json", *ASK, "kept"]
    with (
        started(inside(url, "check", "--watch", "--json", *ASK, "revoked"), 1) as watcher,
        started(inside(url, "exec", "--json", *ASK, "revoked", "--", *server), 2) as supervisor,
    ):
        for name in ("approver", "peer"):
            shutil.copy(f"keys/{name}", "root")
        revoke = ["revoke", "--version=assistant/revoked", "--cause=safety", "--key=approver", "--with=peer"]
        good(*inside(url, *revoke, "--out=receipt"))
        for process in (watcher, supervisor):
            check(process.wait(timeout=100) == REVOKED, f"{process.args}: exit {process.returncode}")


def answer_queries(server: socket.socket, addresses: dict[str, str]) -> None:
    """Be a DNS server that has the A records of these names, until the socket is shut down."""
    with contextlib.suppress(OSError):
        while (received := server.recvfrom(512))[0]:
            query, sender = received
            end = query.index(b"\0", 12)
            name = query[13 : 13 + query[12]].decode()
            found = name in addresses and query[end + 1 : end + 3] == b"\0\1"
            record = struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(addresses[name]) if found else b""
            server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, found, 0, 0) + query[12 : end + 5] + record, sender)


def through_a_proxy(url: str, log_host: str, trust: str) -> None:
    """Only the proxy can resolve the log's name. One tunnel serves all requests of a command to a server."""
    heads: list[bytes] = []

    class Tunnel(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            heads.append(b"".join(iter(lambda: self.rfile.readline().rstrip(b"\r\n"), b"")))
            port = 7700 if b":7700 " in heads[-1] else 7900
            with contextlib.suppress(OSError), socket.create_connection((log_host, port)) as log:
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                peers = {log: self.connection, self.connection: log}
                while data := (ready := select.select(list(peers), [], [])[0][0]).recv(65536):
                    peers[ready].sendall(data)

    token = good("tally", "gateway", "token", "--tokens=tokens", "--name=job", "--access=full").out.strip()
    options = f"--listen={log_host}:7700", "--tls-cert=root/log.crt", "--tls-key=log.key", "--tokens=tokens"
    with (
        tally_server("gateway", *options, "--public-url=https://log.test:7700"),
        socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel) as server,
    ):
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        proxy = f"http://bot:s3cret@127.0.0.1:{server.server_address[1]}"
        incident = "incident", "open", "--key=approver", "--incident=one", "--severity=low", "--kind=harm"
        command = inside("https://log.test:7700", *incident, proxy=proxy)
        command.insert(command.index(CHROOT), f"TALLY_TOKEN={token}")
        good(*command)  # it makes a dry run and an append
        check(len(heads) == 1 and heads[0].startswith(b"CONNECT log.test:7700 "), heads)
        check(b"Basic Ym90OnMzY3JldA==" in heads[0], heads)
        answer = good(*inside(url, "check", "--json", *ASK, "kept", trust=trust, proxy=proxy))
        check(answer.json()["verified"] and len(heads) > 1, "the witnessed yes is not verified")
        server.shutdown()


def with_system_authorities(command: list[str]) -> None:
    """Without TALLY_LOG_CA, the authority is found where each distribution keeps it."""
    command = [word for word in command if not word.startswith("TALLY_LOG_CA=")]
    refused = run(*command[: command.index("check")], "audit", "--from-log=https://log.test:7900")
    check("is not trusted" in refused.text, refused.text)
    indexed = good("openssl", "x509", "-in", "root/log.crt", "-noout", "-subject_hash").out.strip() + ".0"
    folders = "etc/ssl/certs", "usr/lib/ssl/certs", "etc/pki/ca-trust/extracted/pem/directory-hash"
    for path in "etc/ssl/certs/ca-certificates.crt", *(f"{folder}/{indexed}" for folder in folders):
        put(path, Path("root/log.crt").read_text(encoding="ascii"))
        check(good(*command).json()["verified"], f"the yes is not verified with {path}")
        Path("root", path).unlink()


def with_names(url: str) -> None:
    """A witnessed yes needs the node and the tile server, and both are reached by name."""
    node, address = url.removeprefix("tls+tcp://").split(":")[0], free_address()
    addresses = {"node": node, "log": address.split(":")[0]}
    certificate = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=log -keyout log.key"
    good("openssl", *certificate.split(), "-addext", "subjectAltName=DNS:log.test", "-out", "root/log.crt")
    witness = Cosigner(Path.cwd())
    witness.up = True
    trust = witness.require("ledger.trust", Path("root/witnessed.trust"), "https://log.test:7900")
    command = inside(url.replace(node, "node.test"), "check", "--json", *ASK, "kept", trust=trust.name)
    for path, text in MODULES.items():
        put(path, text)
    put("etc/resolv.conf", f"nameserver {addresses['log']}\n")
    with tile_server("log", f"--trust={trust}", "--tls-cert=root/log.crt", "--tls-key=log.key", address=address):
        put("etc/hosts", "".join(f"{host} {name}.test\n" for name, host in addresses.items()))
        check(good(*command).json()["verified"], "the yes is not verified")
        with_system_authorities(command)
        put("etc/hosts", "")
        through_a_proxy(url, addresses["log"], trust.name)
        if AS_ROOT:
            print("skipped: DNS, because only root can listen on port 53")
            return
        Path("root/etc/hosts").unlink()
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            server.bind((addresses["log"], 53))
            threading.Thread(target=answer_queries, args=(server, addresses), daemon=True).start()
            check(good(*command).json()["verified"], "the yes is not verified")


def main() -> None:
    """Skip the test in a sanitized build, and where chroot is not permitted."""
    if (len(sys.argv) == 1 and not PROGRAM.exists()) or run(*AS_ROOT, CHROOT, "/", "true").status != 0:
        print(f"skipped: this needs {PROGRAM}, and root or user namespaces")
        sys.exit(SKIPPED)
    with ledger(nodes=1) as cluster:
        for version in ("kept", "revoked"):
            approve(version)
            shutil.copytree(version, f"root/{version}")
        shutil.copy(PROGRAM, "root/tally")
        shutil.copy("ledger.trust", "root")
        in_an_empty_root(cluster.urls[0])
        with_names(cluster.urls[0])


main()
