"""What the tests of docs/examples share: a gateway, a model with its base, and adapters."""

import contextlib
import hashlib
import json
import os
import secrets
import subprocess
import urllib.parse
from pathlib import Path
from typing import Any

from model_folders import LORA, PICKLE, Folder
from support import Cluster, base, check, good, model


@contextlib.contextmanager
def gateway(cluster, *options):
    """The URL of a running gateway. The environment gets the cluster's variables and a token in TALLY_TOKEN."""
    tokens = "--tokens=" + cluster.path("tokens")
    address = urllib.parse.urlsplit(cluster.urls[0]).hostname
    os.environ.update(cluster.env, no_proxy="127.0.0.1," + address)
    os.environ["TALLY_DOCUMENTS"] = cluster.path("documents")
    os.makedirs(cluster.path("documents"), exist_ok=True)
    options = "--documents=" + cluster.path("documents"), *options
    os.environ["TALLY_TOKEN"] = good("tally", "gateway", "token", tokens, "--name=example", "--access=full").out.strip()
    with subprocess.Popen(
        ["tally", "gateway", f"--listen={address}:7800", tokens, *options], stdout=subprocess.PIPE, text=True
    ) as server:
        try:
            url = server.stdout.readline().strip().rstrip("/")
            check(url, "the gateway did not start")
            yield url
        finally:
            server.kill()


def prepare(cluster):
    """Record the base `tiny` and the model `scorer`, whose receipt is model.tlog-proof."""
    for name, event in ("base", base("tiny")), ("model", model("scorer")):
        result = cluster.append("author", event, out=cluster.path(name + ".tlog-proof"))
        check(result.status == 0, result.text)


def adapter(parent):
    """A new folder whose paths sort differently by bytes than by folders or by case."""
    folder = parent / "adapter"
    texts = {name: b"%d\n" % secrets.randbits(64) for name in ("README.md", "Z z.txt", "a/b.txt", "a.txt")}
    Folder(LORA | texts | {"notes.dat": PICKLE}).write(folder)
    return folder


def facts() -> dict[str, Any]:
    """What each registration says, by subject. The digests of the stored documents replace their salted hashes."""
    found = {}
    for line in good("tally", "log", "--fresh", "--json").out.splitlines():
        event = json.loads(line).get("event", {}).get("event", {})
        if "artifacts" not in event:
            continue
        for commitment in event.get("commitments", []):
            stored = Path(os.environ["TALLY_DOCUMENTS"], "salted", commitment["hash"][:2], commitment["hash"])
            commitment["hash"] = hashlib.sha256(stored.read_bytes()).hexdigest() if stored.exists() else "missing"
        keys = "artifacts", "refs", "commitments", "version_registered", "base_model_registered"
        found[event["subject"]] = {key: event.get(key) for key in keys}
    return found


def compare_with_command(cluster: Cluster, version: str, folder: Path) -> None:
    """Check that a version of `scorer` has the facts that `tally register` records about its folder."""
    options = "--key=" + cluster.key("author"), "--model=scorer", f"--version={version}.command", "--base=tiny"
    good("tally", "register", *options, folder, cwd=folder.parent)
    recorded, subject = facts(), "model/scorer/version/" + version
    check(recorded[subject] == recorded[subject + ".command"], f"the command records other facts: {recorded}")


def registrations(cluster, subject):
    """The number of records about a version."""
    return cluster.tally("log", "--fresh", "--subject=model").out.count(f" {subject} by ")
