"""What the tests of docs/examples share: a gateway, a model with its base, and adapters."""

import contextlib
import os
import secrets
import subprocess
import urllib.parse

from support import base, check, good, model


@contextlib.contextmanager
def gateway(cluster, *options):
    """The URL of a running gateway. The environment gets the cluster's variables and a token in TALLY_TOKEN."""
    tokens = "--tokens=" + cluster.path("tokens")
    address = urllib.parse.urlsplit(cluster.urls[0]).hostname
    os.environ.update(cluster.env, no_proxy="127.0.0.1," + address)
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
    (folder / "a").mkdir(parents=True)
    for name in "adapter_model.safetensors", "training_args.bin", "Z z.txt", "a/b.txt", "a.txt":
        (folder / name).write_bytes(secrets.token_bytes(100))
    return folder


def registrations(cluster, subject):
    """The number of records about a version."""
    return len(cluster.tally("log", "--fresh", "--json", "--subject=" + subject).out.splitlines())
