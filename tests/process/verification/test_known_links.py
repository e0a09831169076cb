#!/usr/bin/env python3
"""Goal: a check gets only the membership links that its trust file lacks, unless it stores its proof.

Method: a member moves twice, and a proxy counts the links in the responses.
"""

import functools
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.gate_world import PRODUCTION, VERIFIED, expect
from runner.mock_node import CHAIN, Message, forward, responder
from support import Cluster, check, good, until

NO_TLS = "env", "-u", "TALLY_CA"  # for a mock node
MOVES = 2


def links_sent(url: str, *words: str) -> int:
    """Count the links of a verified yes."""
    counts = []

    def respond(request: Message) -> Message:
        response = forward(url, request)
        chain = response.get(CHAIN, [])
        counts.append(len(chain) if isinstance(chain, list) else 1)
        return response

    with responder(respond) as proxy:
        expect(VERIFIED, f"--cluster={proxy}", PRODUCTION, *words, "good", before=NO_TLS)
    return max(counts)


def main(cluster: Cluster) -> None:
    """The trust file `after-N` has the first N moves."""
    sent = functools.partial(links_sent, cluster.urls[0])
    shutil.copy("requiring", "after-0")
    for move in range(1, MOVES + 1):
        peer_url = f"{cluster.urls[0].rpartition(':')[0]}:{7400 + move}"
        good("tally", "cluster", "move", "n1", f"--peer-url={peer_url}", "--key=keys/admin", "--with=keys/second")
        good("tally", "trust", "update", "--trust=requiring")
        shutil.copy("requiring", f"after-{move}")
    until(lambda: sent(f"--trust=after-{MOVES}") == 0, "a current trust file gets no link")
    for known in range(MOVES):
        check(sent(f"--trust=after-{known}") == MOVES - known, f"the links for a file with {known} moves")
    for stores in ["--out=proof"], ["--cache=cache", "--max-age=1h"]:
        check(sent("--trust=requiring", *stores) == MOVES, f"{stores} lacks links")
    good("tally", "verify", "--trust=after-0", PRODUCTION, "proof", "good")


with world.ledger() as started:
    main(started)
