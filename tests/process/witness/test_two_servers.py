#!/usr/bin/env python3
"""Goal: with two tile servers and three witnesses, both servers prove answers, and the loss of a site stops no gate.

Method: the servers race at the witnesses under continuous writes. Then each server's site is suspended in turn under a
running `tally exec`. Stand-ins play servers that lag, lie or drop packets.
"""

import os
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.status_world import stand_in
from runner.watchers import Ledger, open_ledger
from runner.witnessed_sites import Sites, witnessed_sites
from support import check, good, until


def test_race(sites: Sites) -> None:
    with sites.cluster.steady(1):
        for _ in range(5):
            size = max(server.size("latest") for server in sites.servers)
            for server in sites.servers:
                server.wait(size + 1)
    sites.settle()
    for server in sites.servers:
        check("alert" not in server.said(), server.said())


def test_cluster_status(sites: Sites) -> None:
    text = good("tally", "cluster", "status").out
    check("proofs continue" not in text and "proofs may stop" in text and "tile server" in text, text)
    members = "TALLY_TRUST=" + sites.cluster.env["TALLY_TRUST"]
    until(lambda: "proofs continue" in good("env", members, "tally", "cluster", "status").out, "unwitnessed proofs")


def test_further_server(ledger: Ledger, sites: Sites) -> None:
    """A server that is cut off keeps sending the last proof that it had."""
    root = ledger.approve("low/further")
    sites.settle()
    old = sites.servers[0].get(f"status?environment=production&root={root}").body
    ledger.add_base("later")
    sites.settle()

    def ask(url: str, *words: str) -> world.Reply:
        return world.tally_check(world.PRODUCTION, f"--root={root}", f"--tile-servers={url}", *words)

    with stand_in(lambda: (200, old)) as url:
        check(ask(url, "--out=newest").outcome == world.VERIFIED, "a server that lags prevents a yes")
        until(lambda: ask(url, "--out=newest") and Path("newest").read_bytes() != old, "the newest proof counts", 10)
    with stand_in(lambda: (200, old.replace(b"\nindex ", b"\nindex 1"))) as url:
        until(lambda: (reply := ask(url)).outcome == world.PROOF and url in reply.text, "the forger is named", 10)
    # The queue of this socket is full, so it drops further connections.
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        url = f"http://127.0.0.1:{full.getsockname()[1]}"
        until(lambda: ask(url, "--timeout=1").outcome == world.VERIFIED, "a yes within a short timeout")


def cached_size() -> int:
    """Return the size of the newest checkpoint in the cache of the running gate."""
    proofs = (path.read_bytes() for path in Path("cache").glob("*/*.status"))
    return max((int(proof.split(b"\n\n")[1].split(b"\n")[1]) for proof in proofs), default=0)


def test_lost_sites(ledger: Ledger, sites: Sites) -> None:
    ledger.approve("low/served")
    words = ["tally", "exec", world.PRODUCTION, "--cache=cache", "--max-age=1m", "files/low/served", "--", "cat"]
    with subprocess.Popen(words, stdin=subprocess.PIPE) as gate:
        try:
            until(lambda: gate.poll() is not None or cached_size(), "the gate starts")
            for site in 0, 1:
                sites.settle()
                with sites.lost(site):
                    began = time.monotonic()
                    root = ledger.approve(f"low/without{site}")
                    world.expect(world.VERIFIED, world.PRODUCTION, f"--root={root}")
                    size = sites.servers[1 - site].size()
                    until(lambda n=size: gate.poll() is not None or cached_size() >= n, "the gate confirms its yes")
                    check(gate.poll() is None, f"the loss of site {site} stopped the gate")
                    print(f"without site {site}, a new checkpoint reached the gate in {time.monotonic() - began:.1f} s")
                    if site == 1:
                        ledger.revoke("low/served")
                        check(gate.wait(60) == world.REVOKED, f"exit {gate.returncode} after a revocation")
        finally:
            gate.terminate()


def main() -> None:
    with open_ledger() as ledger, witnessed_sites(ledger.cluster) as sites:
        os.chdir(ledger.cluster.dir)
        os.environ.update(sites.env)
        test_race(sites)
        test_cluster_status(sites)
        test_further_server(ledger, sites)
        test_lost_sites(ledger, sites)


main()
