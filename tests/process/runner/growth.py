"""The last section of docs/operations/one-machine.md, in which Bob signs while Alice's command waits for him."""

import re
import threading
from collections.abc import Callable

from runner.pages import Shell
from support import check, until

GROWTH = "Grow to three sites"
CONTEXT = "~/.config/tally/acme"
SIGNATURE = "tally sign HASH"
SIGN = r"tally sign [0-9a-f]+\b"
QUORUM = "group members 2 n1 n[0-9] n[0-9]"
NEW_NODES = {"n2": "10.0.1.1", "n3": "10.0.2.1"}
URLS = [f"tls+tcp://{address}:7500" for address in ("10.0.0.1", *NEW_NODES.values())]


def sign_meanwhile(grow: Callable[[], str], bob: Shell) -> None:
    """Run Alice's command, which returns its output. Bob signs whatever `tally pending` shows him."""
    printed: list[str] = []
    signed: list[str] = []
    alice = threading.Thread(target=lambda: printed.append(grow()), daemon=True)
    alice.start()

    def sign_next() -> bool:
        for command in set(re.findall(SIGN, bob.type("tally pending"))):
            bob.type(command)
            signed.append(command)
        return not alice.is_alive()

    until(sign_next, "Alice's command ends", seconds=300)
    check(printed, "the growth has failed")
    check(len(signed) == 2 * len(NEW_NODES), f"Bob has signed {len(signed)} times")
    check(signed[-1] in printed[0], "Alice's command does not print Bob's")


def check_three_nodes(shells: list[Shell], server_config: str, server_trust: str) -> None:
    """Every client needs two cosignatures, and the first names all nodes."""
    saved = shells[0].type(f"grep CLUSTER {CONTEXT}/settings").strip()
    check(saved == "TALLY_CLUSTER=" + ",".join(URLS), "a node is missing")
    for shell in shells:
        shell.type(f"grep -x '{QUORUM}' {CONTEXT}/ledger.trust")
    check(all(server_config.count(url) == 1 for url in URLS), f"the server lacks a node:\n{server_config}")
    check(re.search(f"^{QUORUM}$", server_trust, re.MULTILINE), "the server accepts a single cosignature")
