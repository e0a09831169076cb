#!/usr/bin/env python3
"""Goal: the server answers a request after one linearizable read, and that read is the request's own.

Method: a proxy before the node counts the reads with `fresh`, and can hide a suspension from the others, as a lagging
follower would. The server's background work also reads, so the fewest reads of several tries count.
"""

import http.server
import os
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve
from runner.mock_node import FRESH, encode, forward, responder
from support import check, good, run

TRIES = 5
BATCH = 256
POLL = {5: b"", FRESH: 1}  # the linearizable `status` that the server sends twice a second
FROM_MIRROR = ("models", "inventory")
requests, earlier = [], {}
lagging = threading.Event()


def tally(line):
    return good("tally", *line.split())


def respond(request):
    """A lagging node repeats its earlier responses until a linearizable read makes it catch up."""
    requests.append(request)
    key = encode({number: value for number, value in request.items() if number != FRESH})
    if FRESH in request or not lagging.is_set() or key not in earlier:
        earlier[key] = forward(os.environ["TALLY_CLUSTER"], request | {FRESH: 1})
    return earlier[key]


def cost(client, path, body=None, ignored=None):
    """Return the linearizable reads and all reads of one request."""
    costs = []
    for _ in range(TRIES):
        requests.clear()
        client.ask(path, body)
        own = [request for request in requests if request != ignored]
        costs.append((sum(FRESH in request for request in own), len(own)))
    return min(costs)


def batch_cost(client, path, body=None):
    """Likewise without the polls, because a batch can take longer than their interval."""
    found = cost(client, path, body, ignored=POLL)
    check(len(requests) < BATCH, "each document costs a read")
    return found


def credential(name, address):
    """Take a key's credential from a command. The server must not be running yet."""
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.headers["Authorization"].split()[1])
            self.send_response_only(404)
            self.end_headers()

    host, port = address.split(":")
    with http.server.HTTPServer((host, int(port)), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        run("tally", "documents", "get", "0" * 64, f"--key={name}", f"--documents=http://{address}")
        server.shutdown()
    return seen[0]


def main():
    with sandbox(), responder(respond) as node:
        tally("register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter")
        tally("request --key=alice --version=scorer/1 --environment=production --reason=Because")
        hashes = [path.name for path in Path("documents").glob("s*/??/*") if not path.suffix]
        bearer = tally("gateway token --tokens=tokens --name=team --access=full --scope=model,base").out.strip()
        with serve("--tokens=tokens") as address:
            pass
        key = credential("carol", address)
        del os.environ["TALLY_CA"]  # the proxy has no TLS
        options = f"--cluster={node}", "--tokens=tokens", "--documents=documents", "--enrolled-keys"
        with serve(*options, address=address):
            for caller in bearer, key:
                client = Client(address, caller)
                single = cost(client, f"/v1/documents/{hashes[0]}")
                batch = batch_cost(client, "/v1/documents/batch", {"hashes": (hashes * BATCH)[:BATCH]})
                check(single[0] == 1 and batch == single, f"a download costs {single}, and a batch {batch}")
            for path in "status", "pending", "live?environment=production", "models", "inventory", "diff?to=scorer/1":
                # Many reads can outlast the interval of the polls, but the mirror's only read looks like a poll.
                found = cost(Client(address, bearer), f"/v1/{path}", ignored=None if path in FROM_MIRROR else POLL)
                check(found[0] == 1, f"/v1/{path} costs {found}")
            lagging.set()
            tally("principal suspend --key=alice --with=bob --principal=carol --cause=investigation")
            client.ask(f"/v1/documents/{hashes[0]}", status=401)


main()
