#!/usr/bin/env python3
"""Goal: a node pushes a no, and a watch of libtally ends with it whatever happens to a minority of the nodes.

Method: three nodes. Checks that a node may hold for a minute are sent on bare connections, so a response before the
connection's shorter timeout was pushed. The program `watchers` runs the watches.
"""

import os
import shutil
import signal
import socket
import ssl
import struct
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.status_world import Cosigner
from runner.tile_server import free_address, tile_server
from runner.watchers import Ledger, Watchers, open_ledger
from support import check, until

NODES = ("n1", "n2", "n3")


class Held:
    """A check with wait_ms = 60000."""

    def __init__(self, url: str, root: str) -> None:
        """Send the check."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        host, port = url.partition("//")[2].split(":")
        self.tls = context.wrap_socket(socket.create_connection((host, int(port)), timeout=45))
        self.file = self.tls.makefile("rb")
        body = b"\x0a\x20" + bytes.fromhex(root) + b"\x12\x0aproduction\x50\xe0\xd4\x03"
        request = bytes([0x52, len(body)]) + body
        self.tls.sendall(b"\0SP\0\0\x30\0\0" + struct.pack(">QI", len(request) + 4, 1 << 31) + request)
        self.file.read(8)

    def expect(self, *texts: bytes) -> None:
        """Read the response. On a slow machine, an election may send the client to another node instead."""
        with self.tls, self.file:
            response = self.file.read(struct.unpack(">Q", self.file.read(8))[0])[4:]
        check(any(text in response for text in (*texts, b"leader")), f"{texts} is not in {response!r}")


def ends_with(watchers: Watchers, *beginnings: str) -> None:
    """All watches end in one of these ways."""
    ends = [f"{one.kind} {one.text}" for one in watchers.ends()]
    check(ends and all(end.startswith(beginnings) for end in ends), f"expected {beginnings}, but got {ends}")


def test_push(ledger: Ledger) -> None:
    """Only the revoked artifact's watchers end, and the no leaves no cached yes, even without the trust file."""
    root, other = ledger.approve("low/push"), ledger.approve("low/other")
    cache, trust = Path(ledger.cluster.path("cache")), ledger.cluster.path("copy.trust")
    shutil.copy(ledger.cluster.env["TALLY_TRUST"], trust)
    held = [Held(url, root) for url in ledger.cluster.urls]
    with ledger.watch([root] * 3, cache=str(cache), TALLY_TRUST=trust, TALLY_CA=trust) as revoked, \
            ledger.watch([other]) as untouched:
        check(revoked.opened(3) and untouched.opened() and list(cache.glob("*/yes-*")), "no yes is cached")
        Path(trust).write_text("damaged", encoding="ascii")
        ledger.revoke("low/push")
        for one in [*held, Held(ledger.cluster.urls[0], root)]:
            one.expect(b"revoked")
        ends_with(revoked, "no revoked")
        until(lambda: not list(cache.glob("*/yes-*")), "the cached yes is removed")
        check(untouched.process.stdin is not None and not untouched.process.stdin.close(), "cannot close the watch")
        check(untouched.ends() == [], "another artifact's watch ended")


def test_expiry(ledger: Ledger) -> None:
    """An approval ends without a record. A slow machine may miss the start of the yes, or the grace after its end."""
    root = ledger.approve("high/brief")
    held = Held(ledger.cluster.urls[0], root)
    with ledger.watch([root]) as watchers:
        held.expect(b"approval_expired")
        if watchers.opened():
            ends_with(watchers, "no approval_expired", "error E_STALE")


def test_faulty_leader(ledger: Ledger, fault: str, remedy: str) -> None:
    """The watches are spread over all nodes when the leader fails."""
    root, leader = ledger.approve("low/" + fault), ledger.leader()
    with ledger.watch([root] * 6) as watchers:
        check(watchers.opened(6), "the watches did not open")
        ledger.cluster.local(fault, "--node=" + leader)
        ledger.revoke("low/" + fault)
        ends_with(watchers, "no revoked")
    ledger.cluster.local(remedy, "--node=" + leader)


def test_outage(ledger: Ledger) -> None:
    """Without a majority, the last node releases its clients, and only the maximum age ends a watch."""
    root = ledger.approve("low/outage")
    held = Held(ledger.cluster.urls[0], root)
    with ledger.watch([root]) as patient, ledger.watch([root], 3000, ledger.cluster.path("cache")) as brief:
        check(patient.opened() and brief.opened(), "the watches did not open")
        for node in NODES[1:]:
            ledger.cluster.local("kill", "--node=" + node)
        held.expect()
        ends_with(brief, "error E_TIMEOUT")
        patient.noted("cannot confirm")
        for node in NODES[1:]:
            ledger.cluster.local("restart", "--node=" + node)
        patient.noted("confirmed again")
        ledger.revoke("low/outage")
        ends_with(patient, "no revoked")


def test_stalled_tile_server(ledger: Ledger) -> None:
    """One watch starts with a trust file that requires a witness, and the other adopts it."""
    root, home, address = ledger.approve("low/stalled"), Path(ledger.cluster.dir), free_address()
    members, witness = ledger.cluster.env["TALLY_TRUST"], Cosigner(home)
    whole, changing = witness.require(members, home / "whole.trust", f"http://{address}"), home / "changing.trust"
    witness.up = True
    shutil.copy(members, changing)
    os.environ.update(ledger.cluster.env, TALLY_TRUST=str(whole))
    with tile_server(str(home / "log"), address=address) as log, \
            ledger.watch([root], TALLY_TRUST=str(whole)) as first, \
            ledger.watch([root], TALLY_TRUST=str(changing)) as second:
        check(first.opened() and second.opened(), "the watches did not open")
        log.process.send_signal(signal.SIGSTOP)
        try:
            shutil.copy(whole, changing)
            second.noted("cannot confirm")
            ledger.revoke("low/stalled")
            ends_with(first, "no revoked")
            ends_with(second, "no revoked")
        finally:
            log.process.send_signal(signal.SIGCONT)


def test_shutdown(ledger: Ledger) -> None:
    """A node does not wait for the checks that it holds."""
    root = ledger.approve("low/shutdown")
    held = [Held(url, root) for url in ledger.cluster.urls]
    ledger.cluster.wait()
    ledger.cluster.local("stop")
    for node, one in zip(NODES, held, strict=True):
        log = Path(ledger.cluster.path(node + ".log")).read_text(encoding="utf-8")
        check(" stopped " in log or "stop_cut_short" in log, f"{node} did not stop by itself")
        one.tls.close()


with open_ledger() as world:
    test_push(world)
    test_expiry(world)
    test_faulty_leader(world, "kill", "restart")
    test_faulty_leader(world, "pause", "resume")
    test_outage(world)
    test_stalled_tile_server(world)
    test_shutdown(world)
