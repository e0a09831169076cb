"""The state of `tally serve`, for test_services.py: what a release leaves, and what later builds must do with it."""

import base64
import hashlib
import http
import json
import os
import pathlib
import sys
import time
from unittest import mock

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from oidc_issuer import Key
from support import check, good, run, until

from services import PORTS, Services

CONFIGURATION = """cluster: [{cluster}]
trust: ledger.trust
state: server
listen: {host}:{port}
monitoring: {host}:{monitoring}
access:
  tokens: gateway.tokens
  oidc:
    issuers:
      - issuer: {issuer}
        audience: tally
        keys: issuer.jwks
        rules: [{{claims: {{groups: staff}}, access: full, scope: all}}]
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
BATCH = "newcomer.onboard.pending"
ISSUER = "https://login.example"  # only a name, because its keys are in a file
# The status of a request by each account. The principal of `leaver` is suspended.
ACCOUNTS = {"staff": http.HTTPStatus.OK} | dict.fromkeys(["leaver", "blocked", "erased"], http.HTTPStatus.UNAUTHORIZED)


def exists() -> bool:
    """Return whether the release in this folder had the server."""
    return pathlib.Path("server.yaml").exists()


def configure(services: Services) -> None:
    ports = {"port": PORTS["server"], "monitoring": PORTS["monitoring"]}
    text = CONFIGURATION.format(cluster=os.environ["TALLY_CLUSTER"], host=services.host, issuer=ISSUER, **ports)
    pathlib.Path("server.yaml").write_text(text)
    for name in "server-messages", "server-signatures":
        pathlib.Path(name).touch()
    record_accounts()


def record_accounts() -> None:
    """Leave a bearer token of each account, and a binding, a block and an erased binding."""
    key, now = Key(), int(time.time())
    pathlib.Path("issuer.jwks").write_text(json.dumps({"keys": [key.jwk]}))
    claims = {"iss": ISSUER, "aud": "tally", "groups": ["staff"], "iat": now, "exp": now + 2 * FIFTY_YEARS}
    for sub in ACCOUNTS:
        pathlib.Path(sub + ".jwt").write_text(key.sign(claims | {"sub": sub}))
    admins = "--key=keys/admin --with=keys/admin2 --ack=committed"
    for line in (
        f"principal register --principal=p7f3 --kind=human {admins}",
        "account bind --principal=p7f3 --sub=leaver --server-config=server.yaml",
        f"principal suspend --principal=p7f3 --cause=departure {admins}",
        "account block --sub=blocked --server-config=server.yaml",
        "account bind --principal=steward --sub=erased --server-config=server.yaml",
        "account erase --sub=erased --server-config=server.yaml",
    ):
        good("tally", *line.split())


def check_accounts(services: Services) -> None:
    def statuses() -> dict[str, int]:
        return {sub: services.request("server", "/v1/records", token=sub + ".jwt").status for sub in ACCOUNTS}

    until(lambda: statuses()["staff"] == http.HTTPStatus.OK, "the server admits an account")
    check(statuses() == ACCOUNTS, f"the accounts get the statuses {statuses()}")


def request_signature(services: Services) -> None:
    """Leave an event and a batch that wait for a signature.

    The server drops such an event 14 days after its claimed time, so its author and a server that only accepts it
    get a clock that is far ahead. That needs the library that tests/released/make preloads.
    """
    file = pathlib.Path("server.yaml")
    whole = file.read_text()
    file.write_text(whole.partition("tiles:")[0] + "tiles: {enabled: false}\nconsole: {enabled: false}\n")
    with mock.patch.dict(os.environ, TALLY_FAULT_CLOCK=str(FIFTY_YEARS)):
        create = "model create --key=keys/author --with=keys/steward.pub --model=waiting --owner=author --risk-tier=low"
        run("tally", *create.split(), "--out=waiting")
        good("tally", "keygen", "--name=newcomer", "--out=keys/newcomer")
        onboard = "principal onboard newcomer --public-key=keys/newcomer.pub --roles=approver --key=keys/admin"
        run("tally", *onboard.split(), "--with=keys/admin2.pub")
        services.start("server")
    for name in "waiting.pending", BATCH:
        pending = base64.b64encode(pathlib.Path(name).read_bytes()).decode()
        response = services.request("server", "/v1/signature-requests", {"pending": pending})
        check(response.status == http.HTTPStatus.OK, f"the signature request {name}: {response.text}")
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
    until(lambda: len(signature_messages()) == 2, "the server announces the signature requests")
    check_accounts(services)


def check_state(services: Services, documents: dict[str, str]) -> None:
    """The running server has the documents with these hashes, the signature requests and the accounts."""
    for name, text in (documents | {hashlib.sha256(UPLOAD).hexdigest(): UPLOAD.decode()}).items():
        response = services.request("server", "/v1/documents/" + name)
        check(text in response.text, f"the server lost the document {name}: {response.status} {response.text}")
    waiting = services.request("server", "/v1/signature-requests").json()["items"]
    check(sum("model/waiting" in json.dumps(item) for item in waiting) == 1, f"the server's requests are {waiting}")
    told = [line for line in signature_messages() if "model/waiting" in line]
    check(len(told) == 1, f"the server announced the signature request {len(told)} times")
    if pathlib.Path(BATCH).exists():
        sizes = [len(item["events"]) for item in waiting if "principal/newcomer" in json.dumps(item)]
        check(sizes == [3], f"the server lost the batch that registers, enrols and grants: {waiting}")
    if pathlib.Path("accounts").exists():
        check_accounts(services)
        pathlib.Path("accounts").unlink()  # the server then applies the copy in its state folder
        check_accounts(services)
