#!/usr/bin/env python3
"""Goal: the steps "Move to one server" of the page on older releases keep what the separate services had.

Method: the page's own commands run on the state that each release's services left, with other values for its
variables. The server must then do what only the old services could."""

import base64
import contextlib
import hashlib
import http
import json
import os
import pathlib
import re
import secrets
import shutil
import sys
import tempfile
import textwrap
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "process"))
from support import SOURCE, check, good, run, until

from services import PORTS, Services
from test_services import DELIVERED, NAME, REPORT, create_model, enter, notified

UPLOAD = b"A document that no event names yet.\n"


def steps():
    """Return the page's blocks of commands. The first sets the variables."""
    page = pathlib.Path(SOURCE, "docs/operations/move-to-one-server.md").read_text()
    return [textwrap.dedent(block) for block in re.findall(r"```sh\n(.*?) *```", page, re.DOTALL)]


def leave_work(services):
    """Give the gateway an upload and a signature request."""
    create = "model create --key=keys/author --with=keys/steward.pub --model=unsigned --owner=author --risk-tier=low"
    run("tally", *create.split(), "--out=unsigned")
    pending = base64.b64encode(pathlib.Path("unsigned.pending").read_bytes()).decode()
    for path, body in ("/v1/signature-requests", {"pending": pending}), ("/v1/documents", UPLOAD):
        response = services.request("gateway", path, body)
        check(response.status == http.HTTPStatus.OK, response.text)


def write_folder(url):
    """Steps 1 and 2, in place of any server that the release had. The new one admits only tokens."""
    shutil.rmtree("server", ignore_errors=True)
    told = good("tally", "serve", "init", f"--server={url}/", "--out=etc").err
    check("restore documents --unreferenced" in told and "upgrade.md" in told, told)
    file = pathlib.Path("etc/server.yaml")
    targets = pathlib.Path("notify.yaml").read_text().partition("targets:")[2]
    targets = targets.replace("events:", "types: [record], events:")
    file.write_text(file.read_text().replace("scope: none", "scope: all") + "notify:\n  targets:" + targets)
    pathlib.Path("etc/state").mkdir()


class Moving(Services):
    def command(self, name):
        return ["tally", "serve", "--config=etc/server.yaml"] if name == "server" else super().command(name)


def move(services, facts):
    url, tile_token = f"http://{services.host}:{PORTS['server']}", secrets.token_hex(16)
    pathlib.Path("tile.token").write_text(tile_token)
    names, save, copy, finish = steps()
    values = f"""etc=etc state=etc/state owner={os.getuid()} server={url} documents=documents notifier=notifier
        tiles=tiles tokens=gateway.tokens tile_tokens=tile.token gateway=http://{services.host}:{PORTS["gateway"]}
        export no_proxy={services.host}\n"""

    def follow(step):
        good("bash", "-euo", "pipefail", "-c", names + values + step)

    services.start("node")
    services.start("gateway")
    leave_work(services)
    write_folder(url)
    follow(save)
    services.stop("gateway")
    follow(copy)
    shutil.rmtree("documents")
    del os.environ["TALLY_DOCUMENTS"]
    services.start("server")
    follow(finish)

    good("tally", "documents", "check", "--key=keys/author")
    texts = {facts["hash"]: REPORT, facts["salted"]: NAME, hashlib.sha256(UPLOAD).hexdigest(): UPLOAD.decode()}
    for name, text in texts.items():
        check(text in services.request("server", "/v1/documents/" + name).text, f"the document {text!r} is lost")
    check("model/unsigned" in services.request("server", "/v1/signature-requests").text, "the request is lost")
    request = urllib.request.Request(url + "/checkpoint", headers={"Authorization": "Bearer " + tile_token})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        check(int(response.read().splitlines()[1]) >= facts["size"], "the checkpoint is older")
    create_model("later")
    until(lambda: "later" in notified(), "the server delivers the new event")
    check(notified() == [*DELIVERED, "queued", "missed", "later"], f"the server did not continue: {notified()}")
    check("warning: the store" not in services.log("server"), services.log("server"))


def main():
    archives = sorted(HERE.glob("*/services.tar.xz"))
    check(archives, "no release left the state of its services")
    for archive in archives:
        with tempfile.TemporaryDirectory(prefix="tally-released-") as folder, contextlib.chdir(folder):
            good("tar", "--touch", "-xJf", archive)
            with Moving(enter()) as services:
                move(services, json.loads(pathlib.Path("facts.json").read_text()))
        print(f"one server continues from the services of {archive.parent.name}")


if __name__ == "__main__":
    main()
