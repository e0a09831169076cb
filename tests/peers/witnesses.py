#!/usr/bin/env python3
"""A ledger whose trust file requires litewitness, omniwitness, aics-witness and `tally witness`.

While other clients keep appending, receipts verify in `tally` and in torchwood, and status proofs
verify. Neither verifier accepts a receipt that lacks one of the four cosignatures. Needs Go,
OpenSSH and Python 3.12; exits with status 77 without them.

    TALLY_BIN_DIR=build/release/bin tests/peers/witnesses.py
"""

import os
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))
from runner.tile_server import tile_server  # noqa: E402
from support import Cluster, check, digest, good, run, until  # noqa: E402

import stock_witnesses  # noqa: E402
from peer_cache import go_module, skip  # noqa: E402
from witnessed_log import WitnessedLog, witnessed_log  # noqa: E402

PEOPLE = "author:author admin:admin second:admin approver:approver peer:approver deployer:deployer"
PATIENT = "--timeout=100"
QUORUM, REVOKED = 14, 21


def record(who: str, words: str) -> Path:
    """Record an event, and return its witnessed receipt."""
    receipt = Path(digest(words)[:8] + ".tlog-proof")
    good("tally", *words.split(), f"--key=keys/{who}", f"--out={receipt}", PATIENT)
    return receipt


def approve() -> list[Path]:
    """Put the files in the folder `adapter` into production."""
    Path("adapter").mkdir()
    Path("adapter/weights").write_text("weights")
    steps = [
        ("admin", "environment register --environment=live --kind=production --with=keys/second"),
        ("author", "base register --base=tiny " + digest("tiny")),
        ("author", "model create --model=scorer --owner=author --risk-tier=low"),
        ("author", "register --model=scorer --version=1 --base=tiny --any-files adapter"),
        ("author", "request --version=scorer/1 --environment=live"),
        ("approver", "approve --version=scorer/1"),
        ("deployer", "promote --version=scorer/1 --environment=live"),
    ]
    return [record(*step) for step in steps]


def check_receipts(log: WitnessedLog, torchwood: Path, receipts: list[Path]) -> None:
    """Both verifiers accept each receipt, but not without the line of any one witness."""
    for receipt in receipts:
        good("tally", "verify", f"--proof={receipt}")
        good(torchwood, log.trust, receipt)
    lines, lacking = receipts[-1].read_text().splitlines(keepends=True), Path("lacking.tlog-proof")
    for witness in log.witnesses:
        name = witness.vkey.split("+")[0]
        lacking.write_text("".join(line for line in lines if f" {name} " not in line))
        result = run("tally", "verify", f"--proof={lacking}")
        check(result.status == QUORUM, f"tally, without {witness.name}: {result.text}")
        check(run(torchwood, log.trust, lacking).status != 0, f"torchwood, without {witness.name}")


def check_status(log: WitnessedLog, torchwood: Path) -> None:
    """Status proofs verify at three sizes of the growing log, and a revocation takes effect."""
    where = "--environment=live"
    for turn in range(3):
        log.server.wait(log.server.size() + 1)
        good("tally", "check", where, f"--out=status{turn}", PATIENT, "adapter")
        good("tally", "verify", where, "--max-age=10m", f"status{turn}", "adapter")
        good(torchwood, log.trust, f"status{turn}")
    record("approver", "revoke --version=scorer/1 --cause=safety --with=keys/peer")
    result = run("tally", "check", where, PATIENT, "adapter")
    check(result.status == REVOKED, result.text)


def check_restart(log: WitnessedLog) -> None:
    """A new server starts with `old 0`, and learns each witness's size from its 409 answer."""
    log.server.process.kill()
    log.server.process.wait()
    with tile_server("log", address=log.server.url.split("/")[2]) as server:
        server.wait(server.size("latest") + 1)
        check("alert" not in server.said(), server.said())


def main() -> None:
    """Install the peers, and run the story."""
    if shutil.which("ssh-agent") is None:
        skip("ssh-agent is not installed")
    stock_witnesses.install()
    torchwood = go_module(HERE / "torchwood_verifier")
    stock_witnesses.isolate()
    with (
        Cluster(options=["--policy=small", "--people=" + PEOPLE]) as cluster,
        witnessed_log(cluster, stock_witnesses.STOCK, auditor=True) as log,
        cluster.steady(2) as answers,
    ):
        os.environ.update(cluster.env, TALLY_TRUST=str(log.trust))
        os.chdir(cluster.dir)
        until(lambda: answers.stat().st_size, "the load has begun")
        check_receipts(log, torchwood, approve())
        check_status(log, torchwood)
        check("alert" not in log.server.said(), log.server.said())
        check_restart(log)
    print("receipts and status proofs verify with", ", ".join(one.name for one in log.witnesses))


if __name__ == "__main__":
    main()
