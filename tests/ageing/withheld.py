"""Sends the events that `ageing --withhold` has signed to real nodes, with one client for each team."""

import ctypes
import itertools
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support import BIN, check

ACK_COMMITTED = 1


class Options(ctypes.Structure):
    _fields_ = (
        ("urls", ctypes.c_char_p),
        ("ca_file", ctypes.c_char_p),
        ("timeout_ms", ctypes.c_uint32),
        ("fresh", ctypes.c_bool),
    )


class Outcome(ctypes.Structure):
    """The first members of struct tally_outcome."""

    _fields_ = (("index", ctypes.c_uint64), ("time_ms", ctypes.c_uint64), ("allowed", ctypes.c_bool))


class Team:
    def __init__(self, urls: str, trust: str) -> None:
        self.library = ctypes.CDLL(str(Path(BIN).parent / "lib/libtally.so"))
        self.client, self.denied = ctypes.c_void_p(), 0
        options = Options(urls.encode(), trust.encode())
        status = self.library.tally_client_open(ctypes.byref(options), ctypes.byref(self.client), None)
        check(status == 0, f"cannot open a client: error {status}")

    def send(self, batches: list[bytes]) -> None:
        for batch in batches:
            result = ctypes.POINTER(ctypes.POINTER(Outcome))()  # its first member points to the outcomes
            size = ctypes.c_size_t(len(batch))
            status = self.library.tally_client_append(
                self.client, batch, size, ACK_COMMITTED, ctypes.byref(result), None
            )
            check(status == 0, f"an append failed: error {status}")
            self.denied += not result.contents.contents.allowed
            self.library.tally_client_result_free(result)


def send(file: Path, urls: str, trust: str) -> tuple[int, int, float]:
    """Return the number of events, the number of denials, and the elapsed seconds."""
    events = [(int(team), bytes.fromhex(batch)) for team, batch in map(str.split, file.read_text().splitlines())]
    teams = {number: Team(urls, trust) for number in dict(events)}
    began = time.monotonic()
    with ThreadPoolExecutor(len(teams)) as pool:
        for _, phase in itertools.groupby(events, lambda event: event[0] == 0):
            work: dict[Team, list[bytes]] = {}
            for number, batch in phase:
                work.setdefault(teams[number], []).append(batch)
            list(pool.map(Team.send, work, work.values()))
    seconds = time.monotonic() - began
    for team in teams.values():
        team.library.tally_client_close(team.client)
    return len(events), sum(team.denied for team in teams.values()), seconds
