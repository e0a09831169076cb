"""Measures the throughput of checks beside etcd's reads, and their latency under a flood."""
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import struct
from collections.abc import Iterator
from functools import partial

from support import BIN, Cluster, digest, good

from loads import ETCD, Figures, etcd_cluster
from measures import Turns, say

CLIENTS = 64
FLOODER, OTHER = "127.0.0.2", "127.0.0.3"  # source addresses
PROBE_CLIENTS, PROBE_PAUSE_MS = 2, 5
HEAD_START_S = 2  # in which a flood connects
PROBES = {"Check": ("check", OTHER), "Check from the flood's address": ("check", FLOODER),
          "Check with a proof": ("proof", OTHER)}
FLOODS = {"append": "Single events", "denied": "Denied events", "forged": "Bad signatures", "check": "Checks",
          "proof": "Checks with a proof", "log": "Log pages of 1,000 records", "prove": "256 receipts a request",
          "batch": "Batches of 900 events"}


@dataclasses.dataclass
class Gate:
    """A ledger with an approved adapter."""
    cluster: Cluster
    root: str
    ledger_id: str

    def urls(self) -> str:
        """The leader is first, as in etcd's load."""
        nodes = sorted(self.cluster.status()["nodes"], key=lambda node: node["role"] != "leader")
        return ",".join(node["url"] for node in nodes)

    def load(self, urls: str, what: str, source: str, clients: int, seconds: int, pause_ms: int = 0) -> Figures:
        variables = {**self.cluster.env, "TALLY_CLUSTER": urls}
        key = self.cluster.key("former" if what == "denied" else "author")
        return dict(good("env", *(f"{name}={value}" for name, value in variables.items() if name.startswith("TALLY_")),
                         os.path.join(BIN, "bench_check"), what, clients, seconds, pause_ms, source, self.root,
                         key, self.ledger_id, timeout=seconds + 120).json())


def write_adapter(folder: pathlib.Path) -> None:
    header = json.dumps({f"model.q_proj.lora_{side}.weight":
                         {"dtype": "F32", "shape": [1, 1], "data_offsets": [4 * i, 4 * i + 4]}
                         for i, side in enumerate("AB")}).encode()
    folder.mkdir()
    weights = struct.pack("<Q", len(header)) + header + struct.pack("<2f", 1, 2)
    (folder / "adapter_model.safetensors").write_bytes(weights)
    (folder / "adapter_config.json").write_text(json.dumps(
        {"peft_type": "LORA", "base_model_name_or_path": "tiny", "r": 1, "lora_alpha": 1,
         "target_modules": ["q_proj"]}),
        encoding="utf-8")


@contextlib.contextmanager
def open_gate() -> Iterator[Gate]:
    people = "author:author admin:admin second:admin approver:approver deployer:deployer former:author"
    with Cluster(options=["--policy=small", "--people=" + people]) as cluster:

        def record(who: str, words: str) -> None:
            good("tally", *words.split(), "--key=" + cluster.key(who), "--ack=committed",
                 "--cluster=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"], cwd=cluster.dir)

        write_adapter(pathlib.Path(cluster.path("adapter")))
        record("admin", "environment register --environment=production --kind=production --with=keys/second")
        record("admin", "role revoke --principal=former --role=author --with=keys/second")
        record("author", "base register --base=tiny " + digest("tiny"))
        for name in "scorer", "flood":
            record("author", f"model create --model={name} --owner=author --risk-tier=low")
        record("author", "register --model=scorer --version=1 --base=tiny adapter")
        record("author", "request --version=scorer/1 --environment=production")
        record("approver", "approve --version=scorer/1")
        record("deployer", "promote --version=scorer/1 --environment=production")
        cluster.wait()
        root = good("tally", "adapter", "root", cluster.path("adapter")).out.split()[1]
        yield Gate(cluster, root, cluster.status()["ledger_id"])


def read_etcd(urls: list[str], seconds: int) -> Figures:
    return dict(good(ETCD / "etcdload", seconds, CLIENTS, "get", *urls, timeout=seconds + 120).json())


def beside_etcd(rounds: int, seconds: int) -> tuple[Turns, list[Figures]]:
    """Default checks with etcd as the first side, and checks with a verified proof."""
    turns, proven = Turns(), []
    with etcd_cluster() as etcd, open_gate() as gate:
        for number in range(1, rounds + 1):
            say(f"comparing checks with etcd's reads: round {number} of {rounds}")
            turns.take(partial(read_etcd, etcd, seconds),
                       partial(gate.load, gate.urls(), "check", OTHER, CLIENTS, seconds))
            proven.append(gate.load(gate.urls(), "proof", OTHER, CLIENTS, seconds))
    return turns, proven


def probe(gate: Gate, flood: str | None, seconds: int) -> dict[str, Figures]:
    """The figures of each of PROBES, and under "flood" those of the flood that ran at the same time."""
    urls = gate.urls()
    with concurrent.futures.ThreadPoolExecutor(len(PROBES) + 1) as pool:
        running = {}
        if flood is not None:
            running["flood"] = pool.submit(gate.load, urls, flood, FLOODER, CLIENTS, seconds + HEAD_START_S)
            concurrent.futures.wait(running.values(), timeout=HEAD_START_S)
        for name, (what, source) in PROBES.items():
            running[name] = pool.submit(gate.load, urls, what, source, PROBE_CLIENTS, seconds, PROBE_PAUSE_MS)
        return {name: future.result() for name, future in running.items()}


def under_floods(seconds: int) -> tuple[dict[str, Figures], dict[str, dict[str, Figures]]]:
    """The probes on an idle ledger, and under each flood. The first flood writes the records that others read."""
    with open_gate() as gate:
        idle, flooded = probe(gate, None, seconds), {}
        for flood, title in FLOODS.items():
            say("flooding: " + title)
            flooded[title] = probe(gate, flood, seconds)
            gate.cluster.wait()
    return idle, flooded
