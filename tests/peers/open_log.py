#!/usr/bin/env python3
"""Goal: third-party clients read a whole log from `tally tiles` and from `tally witness`.

Method: Tessera's fsck and mirror, torchwood and tlog-scales read a log that has three levels of
tiles, under its newest checkpoint and under one from before the services started. `tally audit`
then reads Tessera's copies. The clients contact only the URL that they are given.

    open_log.py [RECORDS]    the minimum size of the log (default 70,000)
"""

import os
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

from runner.static_log import grow, published, static_log
from runner.tile_server import Log, free_address, tile_server
from runner.witness import witness_init, witness_run
from support import Cluster, check, good, until

from peer_cache import go_module, go_program, python_packages

TESSERA = "github.com/transparency-dev/tessera/cmd/{}@v1.0.4"
FSCK = go_program(TESSERA.format("fsck"))
MIRROR = go_program(TESSERA.format("experimental/mirror/posix"))
TORCHWOOD = go_module(HERE / "torchwood_reader")
PYTHON = python_packages("tlog-scales==0.0.3") / "python"
TIMEOUT = 600  # fsck can hang on a damaged log


def read_all(what: str, url: str, at_least: int, copy: Path) -> None:
    """Let each client verify every record, and audit the copy that Tessera makes."""
    began = time.monotonic()
    trust = os.environ["TALLY_TRUST"]
    key = Path("log.vkey").read_text(encoding="utf-8")
    good(FSCK, f"-storage_url={url}", "-public_key=log.vkey", "-ui=false", "-N=4", timeout=TIMEOUT)
    good(MIRROR, f"-source_url={url}", f"-storage_dir={copy}", timeout=TIMEOUT)
    with static_log(copy) as server:
        audit = good("tally", "audit", f"--from-log={server.url}", "--json", timeout=TIMEOUT)
    sizes = {
        "torchwood": int(good(TORCHWOOD, trust, url, timeout=TIMEOUT).out),
        "tlog-scales": int(good(PYTHON, HERE / "scales_reader.py", key, url, timeout=TIMEOUT).out),
        "tally audit": audit.json()["size"],
    }
    check(min(sizes.values()) >= at_least, f"{what}: {sizes}, not {at_least}")
    print(f"{what}: {sizes} ({time.monotonic() - began:.0f} s)", flush=True)


def read_service(name: str, log: Log, size: int, older: Path) -> None:
    """Read under the newest checkpoint, and then under the one in the folder `older`."""
    log.wait(size)
    read_all(name, log.url, size, Path(f"{name}-copy"))
    old_size = int((older / "checkpoint").read_text(encoding="utf-8").split("\n")[1])
    with static_log(older) as front:
        front.fallback = log.url
        read_all(f"{name}, older", front.url + "/", old_size, Path(f"{name}-older-copy"))
        check(any(".p/" in path for path in front.requests), "no partial tile was read")
    good("tally", "audit", f"--from-log={name}-older-copy")


def main(records: int) -> None:
    """Fill a ledger, start both services, and read from each."""
    os.environ["no_proxy"] = "*"
    with Cluster() as cluster:
        os.environ.update(cluster.env)
        os.chdir(cluster.dir)
        trust = Path(cluster.env["TALLY_TRUST"])
        lines = [line.split() for line in trust.read_text(encoding="utf-8").splitlines()]
        Path("log.vkey").write_text(next(w[1] for w in lines if w[:1] == ["log"]), encoding="utf-8")

        older = Path("older")
        older.mkdir()
        grow(cluster, 300, batch=7)
        good("tally", "export", "first")
        Path("first/checkpoint").rename(older / "checkpoint")
        grow(cluster, max(records, published(cluster) + 300), batch=250)
        size = published(cluster)

        line = witness_init("witness", trust)
        witnessed = Path("witnessed.trust")
        address = free_address()
        good(
            *("tally", "trust", "witness", f"--add={line}", f"--url=http://{address}"),
            f"--out={witnessed}",
        )
        with (
            tile_server("tiles", f"--trust={witnessed}") as tiles,
            witness_run("witness", f"--from-log={tiles.url}", address=address) as witness,
        ):
            until(lambda: tiles.size() >= size, "the witness has cosigned", seconds=TIMEOUT)
            read_service("tiles", tiles, size, older)
            read_service("witness", witness.copy, size, older)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 70_000)
