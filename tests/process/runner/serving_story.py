"""Puts versions into service on a sandbox ledger, for the tests of effects."""

import shutil
from pathlib import Path

from support import good


def record(line: str) -> None:
    """Run a command of `tally` that records an event."""
    good("tally", *line.split(), "--ack=committed")


def serve_version(number: int, *endpoints: str, inputs: str = "") -> None:
    """Approve scorer/NUMBER, with weights of its own, and make it live at new endpoints."""
    folder, version = f"v{number}", f"--version=scorer/{number}"
    shutil.copytree("adapter", folder)
    weights = next(Path(folder).glob("*.safetensors"))
    weights.write_bytes(weights.read_bytes()[:-4] + bytes([0, number, 0, 60]))
    record(f"register --key=alice --model=scorer --version={number} --base=base/tiny-llama {inputs} {folder}")
    for command in "request --key=alice", "approve --key=bob", "promote --key=carol":
        record(f"{command} {version} --environment=production")
    for name in endpoints:
        record(f"endpoint register --kind=online --key=alice --endpoint={name} --environment=production")
        record(f"deploy start --key=carol --endpoint={name} {version}")
        record(f"deploy activate --key=carol --endpoint={name} --root={folder}")
