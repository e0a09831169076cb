"""Put a tile server and outside witnesses, all of them required, in front of a test cluster."""

import contextlib
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from runner.tile_server import TileServer, free_address, tile_server
from runner.witness import witness_init, witness_run
from support import Cluster, good

from stock_witnesses import Running

Start = Callable[[Path, str], contextlib.AbstractContextManager[Running]]


@dataclass
class WitnessedLog:
    """The running services, and the trust file that requires them."""

    server: TileServer
    witnesses: list[Running]
    trust: Path


@contextlib.contextmanager
def witnessed_log(
    cluster: Cluster, stock: Iterable[Start], *, auditor: bool, interval: str = "100ms"
) -> Iterator[WitnessedLog]:
    """Start the `stock` witnesses, `tally witness` if `auditor`, and the tile server."""
    folder, address = Path(cluster.dir), free_address()
    trust, nodes = folder / "witnessed.trust", cluster.env["TALLY_CLUSTER"]
    ca, every = "--ca=" + cluster.env["TALLY_CA"], f"--interval={interval}"
    members = "--trust=" + cluster.env["TALLY_TRUST"]
    good("tally", "trust", "update", members, f"--from-log={nodes}", ca, f"--out={trust}")
    [log_key] = [line.split()[1] for line in trust.read_text().splitlines() if line[:4] == "log "]
    with contextlib.ExitStack() as stack:
        witnesses = [stack.enter_context(start(folder, log_key)) for start in stock]
        if auditor:
            key = witness_init(folder / "auditor", trust).split()[2]
            source = f"--from-log=http://{address}"
            ours = stack.enter_context(witness_run(folder / "auditor", source, every))
            witnesses.append(Running("tally-witness", key, ours.url, ours.process.pid))
        for need, one in enumerate(witnesses, 1):
            words = [f"--add={one.vkey}", f"--name={one.name}", f"--url={one.url}"]
            words += [f"--need={need}", f"--log-url=http://{address}"]
            good("tally", "trust", "witness", f"--trust={trust}", *words)
        options = [f"--cluster={nodes}", ca, f"--trust={trust}", every]
        server = stack.enter_context(tile_server(folder / "log", *options, address=address))
        server.wait()
        yield WitnessedLog(server, witnesses, trust)
