"""Measures the throughput of checks beside etcd's reads, and their latency under a flood."""
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import struct
from collections.abc import Callable, Iterator
from functools import partial

from support import BIN, Cluster, check, digest, good

from loads import ETCD, Figures, etcd_cluster
from measures import say

CLIENTS = 64
ARTIFACTS = 1000
APPEND_PAUSE_MS = 10  # of the one client that appends beside verified checks
ETCD_PLAIN, ETCD_TLS = "etcd: linearizable read without TLS", "etcd: linearizable read"
UNVERIFIED, VERIFIED = "Tally: unverified check", "Tally: verified check"
CHANGING = "Tally: verified check, during appends"
ANNOTATED = "Tally: verified check, during notes on the checked versions"
FLOODER, OTHER = "127.0.0.2", "127.0.0.3"  # source addresses
PROBE_CLIENTS, PROBE_PAUSE_MS = 2, 5
HEAD_START_S = 2  # in which a flood connects
PROBES = {"Check": ("check", OTHER), "Check from the flood's address": ("check", FLOODER),
          "Verified check": ("proof", OTHER)}
FLOODS = {"append": "Single events", "denied": "Denied events", "forged": "Bad signatures", "check": "Checks",
          "proof": "Verified checks", "log": "Log pages of 1,000 records", "prove": "256 receipts a request",
          "medium": "Batches of 64 events", "batch": "Batches of 900 events"}


@dataclasses.dataclass
class Gate:
    """A ledger with approved adapters. The cluster's file `roots` has their manifest roots."""
    cluster: Cluster
    root: str  # of the first
    ledger_id: str

    def urls(self) -> str:
        """The leader is first, as in etcd's load."""
        nodes = sorted(self.cluster.status()["nodes"], key=lambda node: node["role"] != "leader")
        return ",".join(node["url"] for node in nodes)

    def load(self, urls: str, what: str, source: str, clients: int, seconds: int, pause_ms: int = 0) -> Figures:
        variables = {**self.cluster.env, "TALLY_CLUSTER": urls}
        key = self.cluster.key("former" if what == "denied" else "author")
        pid_files = pathlib.Path(self.cluster.dir).glob("n*.pid")
        nodes = " ".join(path.read_text(encoding="ascii").strip() for path in pid_files)
        return dict(good("env", *(f"{name}={value}" for name, value in variables.items() if name.startswith("TALLY_")),
                         "BENCH_NODES=" + nodes,
                         os.path.join(BIN, "bench_check"), what, clients, seconds, pause_ms, source,
                         self.cluster.path("roots"), key, self.ledger_id, timeout=seconds + 120).json())

    def checks(self, what: str, seconds: int) -> Figures:
        figures = self.load(self.urls(), what, OTHER, CLIENTS, seconds)
        check(figures["failed"] == 0, f"{figures['failed']} checks failed")
        return figures

    def checks_beside_appends(self, what: str, seconds: int) -> Figures:
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            appends = pool.submit(self.load, self.urls(), what, FLOODER, 1, seconds + HEAD_START_S, APPEND_PAUSE_MS)
            return {**self.checks("proof", seconds), "appends_per_second": appends.result()["requests_per_second"]}


def write_adapter(folder: pathlib.Path, number: int) -> None:
    header = json.dumps({f"model.q_proj.lora_{side}.weight":
                         {"dtype": "F32", "shape": [1, 1], "data_offsets": [4 * i, 4 * i + 4]}
                         for i, side in enumerate("AB")}).encode()
    folder.mkdir()
    weights = struct.pack("<Q", len(header)) + header + struct.pack("<2f", 1, 2 + number)
    (folder / "adapter_model.safetensors").write_bytes(weights)
    (folder / "adapter_config.json").write_text(json.dumps(
        {"peft_type": "LORA", "base_model_name_or_path": "tiny", "r": 1, "lora_alpha": 1,
         "target_modules": ["q_proj"]}),
        encoding="utf-8")


@contextlib.contextmanager
def open_gate(artifacts: int = 1) -> Iterator[Gate]:
    people = "author:author admin:admin second:admin approver:approver deployer:deployer former:author"
    with Cluster(options=["--policy=small", "--people=" + people]) as cluster:

        def record(who: str, words: str) -> None:
            good("tally", *words.split(), "--key=" + cluster.key(who), "--ack=committed",
                 "--cluster=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"], cwd=cluster.dir)

        def ship(number: int) -> str:
            folder, name = f"adapter{number}", f"scorer{number}"
            write_adapter(pathlib.Path(cluster.path(folder)), number)
            record("author", f"model create --model={name} --owner=author --risk-tier=low")
            record("author", f"register --model={name} --version=1 --base=tiny {folder}")
            record("author", f"request --version={name}/1 --environment=production")
            record("approver", f"approve --version={name}/1")
            record("deployer", f"promote --version={name}/1 --environment=production")
            return str(good("tally", "adapter", "root", cluster.path(folder)).out.split()[1])

        record("admin", "environment register --environment=production --kind=production --with=keys/second")
        record("admin", "role revoke --principal=former --role=author --with=keys/second")
        record("author", "base register --base=tiny " + digest("tiny"))
        record("author", "model create --model=flood --owner=author --risk-tier=low")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            roots = list(pool.map(ship, range(artifacts)))
        pathlib.Path(cluster.path("roots")).write_bytes(bytes.fromhex("".join(roots)))
        cluster.wait()
        yield Gate(cluster, roots[0], cluster.status()["ledger_id"])


def read_etcd(urls: list[str], seconds: int) -> Figures:
    return dict(good(ETCD / "etcdload", seconds, CLIENTS, "get", *urls, timeout=seconds + 120).json())


def beside_etcd(rounds: int, seconds: int, artifacts: int) -> dict[str, list[Figures]]:
    """The figures of each load in each round. Every other round has the reverse order."""
    say(f"approving {artifacts} artifacts")
    with open_gate(artifacts) as gate, etcd_cluster(tls=True) as etcd:
        loads: dict[str, Callable[[int], Figures]] = {
            ETCD_PLAIN: partial(read_etcd, [url for url in etcd if url.startswith("http:")]),
            VERIFIED: partial(gate.checks, "proof"),
            ETCD_TLS: partial(read_etcd, [url for url in etcd if url.startswith("https:")]),
            UNVERIFIED: partial(gate.checks, "check"),
            CHANGING: partial(gate.checks_beside_appends, "append"),
            ANNOTATED: partial(gate.checks_beside_appends, "note"),
        }
        found: dict[str, list[Figures]] = {title: [] for title in loads}
        for number in range(1, rounds + 1):
            say(f"comparing checks with etcd's reads: round {number} of {rounds}")
            for title in list(loads)[::1 if number % 2 else -1]:
                os.sync()
                found[title].append(loads[title](seconds))
    return found


def probe(gate: Gate, flood: str | None, seconds: int, at_follower: bool = False) -> dict[str, Figures]:
    """The figures of each of PROBES, and under "flood" those of the flood that ran at the same time."""
    urls = gate.urls()
    probed = urls.partition(",")[2] if at_follower else urls
    with concurrent.futures.ThreadPoolExecutor(len(PROBES) + 1) as pool:
        running = {}
        if flood is not None:
            running["flood"] = pool.submit(gate.load, urls, flood, FLOODER, CLIENTS, seconds + HEAD_START_S)
            concurrent.futures.wait(running.values(), timeout=HEAD_START_S)
        for name, (what, source) in PROBES.items():
            running[name] = pool.submit(gate.load, probed, what, source, PROBE_CLIENTS, seconds, PROBE_PAUSE_MS)
        return {name: future.result() for name, future in running.items()}


def under_floods(seconds: int) -> tuple[dict[str, Figures], dict[str, dict[str, Figures]]]:
    """The probes on an idle ledger, and under each flood. The first flood writes the records that others read."""
    with open_gate() as gate:
        idle, flooded = probe(gate, None, seconds), {}
        for flood, title in FLOODS.items():
            say("flooding: " + title)
            flooded[title] = probe(gate, flood, seconds)
            gate.cluster.wait()
        flooded[FLOODS["batch"] + ", checks at a follower"] = probe(gate, "batch", seconds, at_follower=True)
    return idle, flooded
