"""The state of `tally serve`, for test_services.py: what a release leaves, and what later builds must do with it."""

import base64
import hashlib
import http
import json
import os
import pathlib
from unittest import mock

from support import check, good, run, until

from services import PORTS, Services

CONFIGURATION = """cluster: [{cluster}]
trust: ledger.trust
state: server
listen: {host}:{port}
monitoring: {host}:{monitoring}
access: {{tokens: gateway.tokens}}
tiles: {{interval: 100ms}}
notify:
  targets:
    - name: file
      types: [record]
      events: [model.created]
      command: [/bin/sh, -c, "test ! -e paused && cat >>server-messages"]
    - {{name: signers, types: [signature], command: [/bin/sh, -c, "cat >>server-signatures"]}}
"""
UPLOAD = b"A document that only the server has.\n"
FIFTY_YEARS = 50 * 365 * 86400


def exists() -> bool:
    """Return whether the release in this folder had the server."""
    return pathlib.Path("server.yaml").exists()


def configure(services: Services) -> None:
    ports = {"port": PORTS["server"], "monitoring": PORTS["monitoring"]}
    text = CONFIGURATION.format(cluster=os.environ["TALLY_CLUSTER"], host=services.host, **ports)
    pathlib.Path("server.yaml").write_text(text)
    for name in "server-messages", "server-signatures":
        pathlib.Path(name).touch()


def request_signature(services: Services) -> None:
    """Leave an event that waits for a signature.

    The server drops such an event 14 days after its claimed time, so its author and a server that only accepts it
    get a clock that is far ahead. That needs the library that tests/released/make preloads.
    """
    file = pathlib.Path("server.yaml")
    whole = file.read_text()
    file.write_text(whole.partition("tiles:")[0] + "tiles: {enabled: false}\nconsole: {enabled: false}\n")
    with mock.patch.dict(os.environ, TALLY_FAULT_CLOCK=str(FIFTY_YEARS)):
        create = "model create --key=keys/author --with=keys/steward.pub --model=waiting --owner=author --risk-tier=low"
        run("tally", *create.split(), "--out=waiting")
        services.start("server")
    pending = base64.b64encode(pathlib.Path("waiting.pending").read_bytes()).decode()
    response = services.request("server", "/v1/signature-requests", {"pending": pending})
    check(response.status == http.HTTPStatus.OK, "the signature request: " + response.text)
    services.stop("server")
    file.write_text(whole)


def signature_messages() -> list[str]:
    lines = pathlib.Path("server-signatures").read_text().splitlines(keepends=True)
    return [line for line in lines if line.endswith("\n")]


def fill(services: Services) -> None:
    """Store documents in the running server."""
    store = f"--documents=http://{services.host}:{PORTS['server']}/"
    good("tally", "documents", "restore", "--key=keys/author", store, "documents")
    check(services.request("server", "/v1/documents", UPLOAD).status == http.HTTPStatus.OK, "the upload failed")
    until(signature_messages, "the server announces the signature request")


def check_state(services: Services, documents: dict[str, str]) -> None:
    """The running server has the documents with these hashes, and the signature request."""
    for name, text in (documents | {hashlib.sha256(UPLOAD).hexdigest(): UPLOAD.decode()}).items():
        response = services.request("server", "/v1/documents/" + name)
        check(text in response.text, f"the server lost the document {name}: {response.status} {response.text}")
    waiting = services.request("server", "/v1/signature-requests").json()["items"]
    check(sum("model/waiting" in json.dumps(item) for item in waiting) == 1, f"the server's requests are {waiting}")
    told = [line for line in signature_messages() if "model/waiting" in line]
    check(len(told) == 1, f"the server announced the signature request {len(told)} times")
