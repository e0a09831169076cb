"""What tests/bench/run measures. Whatever is compared takes turns, since a shared machine is not equally fast for a minute."""
import dataclasses
import os
import pathlib
import shutil
import signal
import sys
import time
from collections.abc import Callable
from functools import partial
from statistics import median

from loads import Figures, Mode, etcd_cluster, load_etcd, load_tally
from support import Cluster, good, model, until

SINGLES, BATCHES = (64, 1), (8, 64)
MODES = [(1, 1), (8, 1), SINGLES, (400, 1), BATCHES, (32, 64)]
NAMES = ("n1", "n2", "n3")
AUDIT, READ_TURNS = "tally audit", 3
SMALL = 50_000  # records
FILLER_SIZE = 300  # bytes of the events that make a ledger large
LAST_WORDS_S = 0.1  # answers of a dead leader may still be on their way; nobody campaigns so soon

Pick = Callable[[Figures], float]


@dataclasses.dataclass
class Turns:
    """One load on two clusters, round by round."""
    rounds: list[tuple[Figures, Figures]] = dataclasses.field(default_factory=list)

    def take(self, *sides: Callable[[], Figures]) -> None:
        """Each side begins every other round, and waits for what the other one left to write."""
        found = {}
        for side in (1, 0) if len(self.rounds) % 2 else (0, 1):
            os.sync()
            found[side] = sides[side]()
        self.rounds.append((found[0], found[1]))

    def median(self, side: int, pick: Pick) -> float:
        return median(pick(pair[side]) for pair in self.rounds)

    def ratios(self, pick: Pick) -> list[float]:
        """The second side by the first."""
        return [pick(second) / pick(first) for first, second in self.rounds]


@dataclasses.dataclass
class Afterwards:
    """Of the ledger of one round."""
    audited: float  # records a second
    read: dict[str, float]  # the same, by the command
    disk: float  # bytes of a stopped node's database for each byte of events
    syncs: float  # of the disk alone, in a second


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def timed(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def records(cluster: Cluster) -> int:
    return int(cluster.status()["nodes"][0]["records"])


def read_all(cluster: Cluster) -> dict[str, float]:
    """Seconds that each command takes for all records: the median of its turns."""
    log, node = cluster.path("log"), ["--cluster=" + cluster.urls[0], "--ca=" + cluster.env["TALLY_CA"]]
    commands = {"tally export": [*node, log], "tally log": node, AUDIT: ["--from-log=" + log], "tally report access": ["--from-log=" + log]}
    took: dict[str, list[float]] = {command: [] for command in commands}
    for _ in range(READ_TURNS):
        shutil.rmtree(log, ignore_errors=True)
        for command, options in commands.items():
            os.sync()
            took[command].append(timed(partial(good, *command.split(), *options, timeout=3600)))
    return {command: median(seconds) for command, seconds in took.items()}


def afterwards(cluster: Cluster, loads: list[Figures]) -> Afterwards:
    last = load_tally(cluster, (1, 1), 1, "--disk=" + cluster.dir)
    cluster.wait()
    count, took = records(cluster), read_all(cluster)
    audited = took.pop(AUDIT)
    cluster.local("stop")
    took["tallyd check"] = timed(lambda: good("tallyd", "check", "--data=" + cluster.path("n1.data"), timeout=3600))
    stored = sum(file.stat().st_size for file in pathlib.Path(cluster.path("n1.data", "db")).iterdir())
    given = sum(load["events"] * load["event_bytes"] for load in [*loads, last])
    return Afterwards(count / audited, {command: count / seconds for command, seconds in took.items()}, stored / given,
                      last["disk"]["fdatasync_per_second"])


def beside_etcd(rounds: int, seconds: int, tls: bool) -> tuple[dict[Mode, Turns], list[Afterwards]]:
    """etcd is the first side. Each round has new nodes. Only the rounds without `tls` examine their ledger afterwards."""
    turns, ledgers = {mode: Turns() for mode in MODES}, []
    for number in range(1, rounds + 1):
        say(f"comparing with etcd{' over TLS' if tls else ''}: round {number} of {rounds}")
        with etcd_cluster(tls, peer_tls=tls) as urls, Cluster() as cluster:
            etcd = [url for url in urls if url.startswith("https:") == tls]
            for mode in MODES:
                turns[mode].take(partial(load_etcd, etcd, mode, seconds), partial(load_tally, cluster, mode, seconds))
            if not tls:
                ledgers.append(afterwards(cluster, [turns[mode].rounds[-1][1] for mode in MODES]))
    return turns, ledgers


def fill(cluster: Cluster, count: int) -> None:
    while (there := records(cluster)) < count:
        if count > SMALL:
            say(f"filling the large ledger: {there:,} of {count:,} records")
        load_tally(cluster, (32, 64), min(60, 1 + (count - there) // 50_000), size=FILLER_SIZE)


def beside_a_small_one(large: Cluster, rounds: int, seconds: int) -> dict[Mode, Turns]:
    """The small ledger is the first side, and a new one in each round."""
    turns = {SINGLES: Turns(), BATCHES: Turns()}
    for _ in range(rounds):
        with Cluster() as small:
            fill(small, SMALL)
            for mode, of_mode in turns.items():
                of_mode.take(partial(load_tally, small, mode, seconds), partial(load_tally, large, mode, seconds))
    return turns


def start_again(cluster: Cluster, subject: str) -> None:
    """All nodes, until an event is recorded."""
    for name in NAMES:
        cluster.local("restart", "--node=" + name)
    until(lambda: cluster.append("author", model(subject), "--timeout=5").status == 0, "an event is taken", seconds=600)


def growing(sizes: list[int], rounds: int, seconds: int) -> tuple[dict[int, dict[Mode, Turns]], dict[str, float]]:
    """By the records of the ledger; and the seconds of a start of the largest, by how it ended."""
    turns, starts = {}, {}
    with Cluster() as cluster:
        for size in sizes:
            fill(cluster, size)
            turns[size] = beside_a_small_one(cluster, rounds, seconds)
        for name in NAMES:
            cluster.local("kill", "--node=" + name)
        starts["killed"] = timed(lambda: start_again(cluster, "killed"))
        load_tally(cluster, BATCHES, seconds)
        cluster.local("stop")
        starts["stopped"] = timed(lambda: start_again(cluster, "stopped"))
    return turns, starts


def lose_leader(cluster: Cluster, answers: pathlib.Path) -> float:
    def answer_after(moment: float, place: int) -> float | None:
        lines = answers.read_bytes()[place:].split(b"\n")[1:-1]
        return min((at for line in lines if (at := int(line.split()[1]) / 1000) > moment), default=None)

    count = max(node.get("records", 0) for node in cluster.status()["nodes"]) + 200
    until(lambda: all(node.get("records", 0) > count for node in cluster.status()["nodes"]), "all nodes take events")
    leader = until(lambda: cluster.status()["leader"], "a leader")
    os.kill(int(pathlib.Path(cluster.path(leader + ".pid")).read_text(encoding="ascii")), signal.SIGKILL)
    killed = time.monotonic()
    answered: float = until(partial(answer_after, killed + LAST_WORDS_S, answers.stat().st_size - 1), "the next answer")
    cluster.local("kill", "--node=" + leader)  # waits for its end
    cluster.local("restart", "--node=" + leader)
    return answered - killed


def lost_leaders(kills: int) -> list[float]:
    """Seconds from each kill until four clients that append all the time have the next answer."""
    say(f"killing the leader {kills} times")
    with Cluster() as cluster, cluster.steady(4) as answers:
        return [lose_leader(cluster, answers) for _ in range(kills)]
