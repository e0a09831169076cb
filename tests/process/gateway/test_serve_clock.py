#!/usr/bin/env python3
"""Goal: a service is not ready while its clock makes checks fail, and is ready again after the repair.

Method: the clock of each running service is moved in both directions. The server's checks must agree with its probe.
"""

import contextlib
import os
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.gate_world import fake_clock, ledger
from runner.http_api import Client
from runner.tile_server import Log, free_address, tile_server
from runner.witness import witness_init
from support import check, until


def set_clock(minutes: int) -> None:
    """Move the clock of the services. They have mapped the file, so it must not be truncated."""
    with Path("faults").open("r+b") as file:
        file.write(struct.pack("=3q", 0, minutes * 60_000, 0))


@contextlib.contextmanager
def running(line: str, variables: dict[str, str]) -> Iterator[Log]:
    """Run a service, and yield its monitoring listener."""
    with subprocess.Popen(["tally", *line.split()], stdout=subprocess.PIPE, env=os.environ | variables) as process:
        try:
            check(process.stdout and process.stdout.readline(), f"{line} did not start")
            yield Log(f"http://{line.partition('--monitoring=')[2]}/")
        finally:
            process.kill()


def expect(probes: Log, text: str) -> None:
    """Wait until the readiness probe gives this text."""
    until(lambda: text in probes.get("readyz").body.decode(), f"{probes.url}readyz says: {text}")
    check(probes.metric("tally_server_ready") == (text == "ready"), "the metric contradicts the probe")


def gives_yes(address: str) -> bool:
    """Ask the gateway about the approved version."""
    client = Client(address)
    client.send("POST", "/v1/check", {"environment": "production", "version": "assistant/good"})
    return client.receive("POST", "/v1/check").status == 200


def main() -> None:
    with ledger(), fake_clock() as ahead, tile_server("log") as log, contextlib.ExitStack() as stack:
        Path("faults").write_bytes(bytes(24))
        witness_init("witness", os.environ["TALLY_TRUST"])
        address, variables = free_address(), ahead(0) | {"TALLY_FAULT_FILE": "faults"}
        gateway, tiles, witness = (
            stack.enter_context(running(f"{line} --monitoring={free_address()}", variables))
            for line in (
                f"gateway --anonymous=gate --listen={address}",
                f"tiles copy --listen={free_address()}",
                f"witness run witness --json --from-log={log.url} --interval=100ms --listen={free_address()}",
            )
        )
        for minutes, text in (11, "minutes ahead"), (4, "ready"), (-7, "minutes behind"), (-4, "ready"):
            set_clock(minutes)
            expect(gateway, text)
            expect(tiles, text)
            expect(witness, text if text == "ready" else "clock differs")
            check(witness.metric("tally_witness_stopped") == 0, "a wrong clock counts as a stopped witness")
            check(gives_yes(address) == (text == "ready"), f"at {minutes} minutes, a check contradicts the probe")


main()
