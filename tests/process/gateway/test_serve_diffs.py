#!/usr/bin/env python3
"""Goal: the server computes two diffs at a time, waiting diffs hold no worker, and a shared response is never
stale or of another scope.

Method: a paused node keeps the first diffs from ending. Half of the connections may wait, so the number of requests
that are refused shows how many are running.
"""

import itertools
import json
import os
import secrets
import signal
import subprocess
import sys
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox, serve
from support import check, freeze, good, until

OK, BUSY = 200, 503
RUNNING, SURPLUS = 2, 3
DIFF = "diff?from=scorer/1&to=scorer/2"
PATHS = (f"/v1/{DIFF}", f"/api/{DIFF}", "/v1/pending?all=true", "/api/review?version=scorer/2")


def prompt(version):
    return "".join(f"Rule {line}.\nIt is from edition-{version}.\n" for line in range(5))


def get(address, path, bearer=None):
    request = urllib.request.Request(f"http://{address}{path}")
    if bearer:
        request.add_header("Authorization", f"Bearer {bearer}")
    try:
        with urllib.request.urlopen(request, timeout=60) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def together(address, node, waiting, bearers):
    """Let as many requests wait as can, and return the bearer and the text of each one that is served."""
    total = RUNNING + waiting + SURPLUS
    questions = itertools.islice(itertools.cycle(itertools.product(PATHS, bearers)), total)
    with ThreadPoolExecutor(total) as pool:
        freeze(node)
        try:
            asked = {pool.submit(get, address, path, bearer): (path, bearer) for path, bearer in questions}
            answers = as_completed(asked)
            for _ in range(SURPLUS):
                status, text = next(answers).result()
                check(status == BUSY and "too many diffs" in text, f"a surplus request gets {status}: {text}")
            check(get(address, "/api/trust", bearers[0])[0] == OK, "no worker is free")
        finally:
            os.kill(node, signal.SIGCONT)
        served = [(*asked[answer], *answer.result()) for answer in answers]
    for path, _, status, text in served:
        check(status == OK and ("requests" in json.loads(text)) == (DIFF not in path), f"{path}: {status} {text}")
    return [(bearer, text) for _, bearer, _, text in served]


def never_stale(address, node):
    """Each change of the store follows requests whose responses were kept. A console has eight workers."""
    [stored] = [one for one in Path("documents").rglob("*") if one.is_file() and b"edition-2" in one.read_bytes()]
    for shown, source, target in ((True, stored, Path("aside")), (False, Path("aside"), stored)):
        texts = [text for _, text in together(address, node, 64, [None])]
        check(all(("edition-2" in text) == shown for text in texts), "a response that waited is wrong")
        source.rename(target)
        check(all(("edition-2" in get(address, path)[1]) != shown for path in PATHS), "a response is stale")


def never_of_another_scope(node):
    make = ("tally", "gateway", "token", "--tokens=tokens", "--access=full")
    ours, theirs = (good(*make, f"--name={name}", f"--scope=model/{name}").out.strip() for name in ("scorer", "other"))
    address = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
    config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": "ledger.trust", "state": "state", "listen": address}
    config |= {"access": {"tokens": "tokens"}, "documents": {"folder": "documents"}, "connections": 64}
    Path("serve.yaml").write_text(json.dumps(config))
    with subprocess.Popen(["tally", "serve", "--config=serve.yaml"], stdout=subprocess.PIPE) as server:
        try:
            check(server.stdout.readline(), "the server did not start")
            until(lambda: "edition-2" in get(address, PATHS[0], ours)[1], "the server can check scopes")
            for bearer, text in together(address, node, 32, [ours, theirs]):
                check(("edition-2" in text) == (bearer == ours), f"a response has another scope: {text}")
        finally:
            server.terminate()


def main():
    with sandbox() as node:
        for version in (1, 2):
            Path("adapter/system_prompt.txt").write_text(prompt(version))
            good(*f"tally register --key=alice --model=scorer --version={version} --base=tiny-llama adapter".split())
        good(*"tally request --key=alice --version=scorer/2 --environment=production".split())
        with serve("--documents=documents", command="console") as address:
            until(lambda: get(address, "/api/trust")[0] == OK, "the console knows that the ledger is open")
            never_stale(address, node)
        never_of_another_scope(node)


main()
