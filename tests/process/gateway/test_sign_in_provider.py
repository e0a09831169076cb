#!/usr/bin/env python3
"""Goal: the server takes keys only from a valid discovery, follows their rotation, and outlasts the provider.

Method: providers with one fault each; then one provider that rotates its keys, refuses connections and hangs, while
callers check artifacts and submit signed stops, also after a restart of the server.
"""

import base64
import concurrent.futures
import contextlib
import hashlib
import json
import shutil
import ssl
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import DISCOVERY, Fields, Issuer, Key
from runner import rpc_route as rpc
from runner.http_api import sandbox, token
from runner.mock_node import encode
from runner.process_tree import unshare
from runner.sign_in import OK, STAFF, STAFF_RULE, UNAUTHORIZED, UNAVAILABLE, Server, Table, bearer, certificate
from support import check, good, run, until

PROGRAM_RULE = {"claims": {"sub": "job"}, "access": "full", "scope": "none"}
WORKS, UNUSABLE, NO_SIGN_IN = (OK, True), (UNAVAILABLE, False), (OK, False)
CHECK = {"environment": "production", "version": "assistant/1"}


def metric(server: Server, issuer: Issuer, name: str) -> int:
    series = f'tally_oidc_{name}{{issuer="{issuer.url}"}} '
    return int(server.monitor("metrics").body.decode().split(series)[1].split()[0])


def first_fetch(server: Server, issuer: Issuer) -> None:
    until(lambda: any(metric(server, issuer, name) for name in ("issuer_up", "fetch_failures_total")), "a fetch")


def outcome(issuer: Issuer, **settings: str) -> tuple[int, bool]:
    """Return the status of a bearer token at a new server, and whether the server sends a browser to the provider."""
    with Server(issuer.settings([STAFF_RULE, PROGRAM_RULE], **settings)).running() as server:
        first_fetch(server, issuer)
        return server.status(issuer.bearer(sub="job")), "Location" in server.visitor().ask("sign-in").headers


def discovery(table: Table, issuer: Issuer, elsewhere: Issuer) -> None:
    keys = json.dumps(issuer.jwks()).encode()
    Path("keys.json").write_bytes(keys)
    documents: list[tuple[str, Fields, tuple[int, bool]]] = [
        ("valid: keys on another host", {"jwks_uri": elsewhere.url + "/keys"}, WORKS),
        ("valid: no list of PKCE methods", {"code_challenge_methods_supported": None}, WORKS),
        ("Discovery 4.3: another issuer", {"issuer": elsewhere.url}, UNUSABLE),
        ("Discovery 4.3: the issuer with a slash", {"issuer": issuer.url + "/"}, UNUSABLE),
        ("Discovery 3: no issuer", {"issuer": None}, UNUSABLE),
        ("Discovery 3: no jwks_uri", {"jwks_uri": None}, UNUSABLE),
        ("Discovery 3: keys in a file", {"jwks_uri": Path("keys.json").resolve().as_uri()}, UNUSABLE),
        ("Discovery 3: no authorization_endpoint, as at GitHub", {"authorization_endpoint": None}, NO_SIGN_IN),
        ("Discovery 3: a line break in it", {"authorization_endpoint": issuer.url + "/a\r\nX: y"}, NO_SIGN_IN),
        ("Discovery 3: no token_endpoint", {"token_endpoint": None}, NO_SIGN_IN),
        ("Discovery 3: no code flow", {"response_types_supported": ["id_token"]}, NO_SIGN_IN),
        ("RFC 7636 7.2: no S256", {"code_challenge_methods_supported": ["plain"]}, NO_SIGN_IN),
    ]
    for name, metadata, expected in documents:
        issuer.metadata = metadata
        table.expect(name, outcome(issuer), expected)
    issuer.metadata = {}
    document = json.dumps(issuer.discovery()).encode()
    for name, endpoint, status, body in (
        ("Discovery 4.2: an error's status", DISCOVERY, 500, document),
        ("Discovery 4.2: not an object", DISCOVERY, OK, b"[%s]" % document),
        ("RFC 7517 5: a key without a set", "/keys", OK, json.dumps(issuer.keys[0].jwk).encode()),
        ("a key set of 4 MiB", "/keys", OK, keys.ljust(4 << 20)),
        ("a redirect to the keys", "/keys", 302, keys),
    ):
        issuer.replies = {endpoint: (status, {"Location": elsewhere.url + "/keys"}, body)}
        table.expect(name, outcome(issuer), UNUSABLE)
    issuer.replies = {}


def transport(table: Table, plain: Issuer) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with Issuer(tls=tls) as issuer:
        issuer.keys = plain.keys
        certificate("right", issuer.host)
        certificate("wrong", plain.host)
        tls.load_cert_chain("wrong.crt", "wrong.key")
        table.expect("Discovery 7.1: another host's certificate", outcome(issuer, ca="wrong.crt"), UNUSABLE)
        tls.load_cert_chain("right.crt", "right.key")
        table.expect("Discovery 7.1: an unknown CA", outcome(issuer), UNUSABLE)
        table.expect("valid: a private CA", outcome(issuer, ca="right.crt"), WORKS)
        for name in "jwks_uri", "authorization_endpoint", "token_endpoint":
            issuer.metadata = {name: plain.discovery()[name]}
            expected = UNUSABLE if name == "jwks_uri" else NO_SIGN_IN
            table.expect(f"Discovery 3: {name} without TLS", outcome(issuer, ca="right.crt"), expected)


def plain_http_beyond_loopback() -> None:
    """This part has its own network namespace, in which a provider can have such an address."""
    good("ip", "link", "set", "lo", "up")
    good("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
    with sandbox(), Issuer(host="192.0.2.1") as remote, Issuer() as local:
        result = run(*Server(remote.settings([STAFF_RULE])).command(), "--check")
        check(result.status > 0 and "https" in result.err, result.text)
        remote.keys, local.metadata = local.keys, {"jwks_uri": remote.url + "/keys"}
        check(outcome(local) == UNUSABLE and not remote.requests, "the server has fetched keys without TLS")


def rotation(table: Table, server: Server, issuer: Issuer) -> None:
    old, session = issuer.bearer(**STAFF), issuer.session(server.url, **STAFF)
    issuer.keys = [Key(), *issuer.keys]
    table.expect("Core 10.1.1: the first token with a new key", server.status(issuer.bearer(**STAFF)), OK)
    table.expect("Core 10.1.1: an old key that is still published", server.status(old), OK)
    issuer.keys = [Key()]
    table.expect("the first sign-in with a new key", server.status(issuer.session(server.url, **STAFF)), OK)
    table.expect("a withdrawn key", server.status(old), UNAUTHORIZED)
    table.expect("a session from before the rotation", server.status(session), OK)
    issuer.requests.clear()
    statuses = {server.status(bearer(Key().sign(issuer.claims(**STAFF)))) for _ in range(50)}
    table.expect("50 unknown keys", (statuses, issuer.requests.count("/keys") < 10), ({UNAUTHORIZED}, True))


def batch(server: Server, headers: dict[str, str], command: str, **options: str) -> Fields:
    """Draft an event, and sign it as Bob."""
    key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(Path("bob").read_text().split("seed ")[1][:64]))
    signer = {"public_key": base64.b64decode(Path("bob.pub").read_text().split("+", 2)[2])[1:].hex()}
    draft = server.post(
        headers, "v1/drafts", {"command": command, "options": options, "actor": "bob", "signers": [signer]}
    )
    check(draft.status == OK, draft)
    event = json.loads(draft.body)["event"]
    ledger = bytes.fromhex(json.loads(server.visitor().ask("v1/ledger", **headers).body)["ledger_id"])
    root = hashlib.sha256(b"\0" + base64.b64decode(event)).digest()
    signature = key.sign(b"tally/sign/v1\n" + ledger + b"\1" + (1).to_bytes(8, "big") + root)
    return {"events": [event], "signatures": [signer | {"signature": signature.hex()}]}


class Outages:
    """The credentials and the signed events that callers have when an outage begins."""

    def __init__(self, table: Table, server: Server, issuer: Issuer, own: dict[str, str]) -> None:
        self.table, self.server, self.issuer, self.own = table, server, issuer, own
        self.jwt, self.session = issuer.bearer(**STAFF), issuer.session(server.url, **STAFF)
        self.expired = issuer.bearer(exp=issuer.claims()["iat"] - 600, iat=None, **STAFF)
        self.stop = batch(server, own, "quarantine", version="scorer/1", cause="safety")
        self.other = batch(server, own, "model-create", model="new", owner="alice", **{"risk-tier": "low"})

    def expect(self, name: str, headers: dict[str, str], status: int) -> None:
        """A check gets `status`. A stop passes in any case, and its repetition gets the same record."""
        self.table.expect(name + ": a check", self.server.post(headers, "v1/check", CHECK).status, status)
        self.table.expect(name + ": a stop", self.server.post(headers, "v1/batches", self.stop).status, OK)
        if status != OK:
            self.table.expect(
                name + ": another event", self.server.post(headers, "v1/batches", self.other).status, status
            )

    def try_all(self, when: str, has_keys: bool = True) -> None:
        until(self.server.ready, "a ready server, " + when)
        until(lambda: self.server.status(self.session) == OK, "the session, " + when)
        self.expect(when + ", a Tally token", self.own, OK)
        self.expect(when + ", a session", self.session | {"Origin": self.server.url[:-1]}, OK)
        self.expect(when + ", a JWT", self.jwt, OK if has_keys else UNAVAILABLE)
        until(lambda: self.server.status(bearer(Key().sign(self.issuer.claims()))) == UNAVAILABLE, "an undecided key")
        self.expect(when + ", an expired JWT", self.expired, UNAUTHORIZED if has_keys else UNAVAILABLE)

    def post_stop(self, headers: dict[str, str]) -> int:
        return self.server.post(headers, "v1/batches", self.stop).status

    def relay_stop(self, headers: dict[str, str]) -> int:
        signed = self.stop["signatures"][0]
        signer = encode({1: bytes.fromhex(signed["public_key"]), 2: 1, 3: bytes.fromhex(signed["signature"])})
        encoded = encode({1: base64.b64decode(self.stop["events"][0]), 2: signer})
        body = rpc.frames({rpc.APPEND: encode({1: encoded, 2: 2, 3: 30000})})
        headers = headers | {"Content-Type": "application/octet-stream"}
        return self.server.visitor().ask("v1/rpc", "POST", body, **headers).status

    def stop_just_after_a_fetch(self, stop: Callable[[dict[str, str]], int]) -> None:
        """The first request starts the pause between two fetches, and each further one starts it again."""
        stranger = bearer(Key().sign(self.issuer.claims(**STAFF)))
        self.table.expect(f"{stop.__name__} with a stranger's key", stop(stranger), UNAUTHORIZED)
        self.issuer.keys = [Key(), *self.issuer.keys]
        self.table.expect(f"{stop.__name__} with a new key", stop(self.issuer.bearer(**STAFF)), OK)
        with self.issuer.down():
            self.table.expect(f"{stop.__name__} with an expired JWT as an outage begins", stop(self.expired), OK)
        until(lambda: metric(self.server, self.issuer, "issuer_up"), "the provider's return")

    def hang_during_sign_ins(self) -> None:
        """More browsers wait for the provider than the server has workers."""
        visitors = [self.server.visitor() for _ in range(24)]
        callbacks = [self.issuer.authorize(visitor.begin(), STAFF) for visitor in visitors]
        self.issuer.requests.clear()
        with concurrent.futures.ThreadPoolExecutor(len(visitors)) as pool, self.issuer.hung():
            waiting = [pool.submit(visitor.ask, url) for visitor, url in zip(visitors, callbacks, strict=True)]
            until(lambda: self.issuer.requests.count("/token") == len(visitors), "the token requests")
            status = self.server.post(self.jwt, "v1/check", CHECK).status
            self.table.expect("a check overtakes sign-ins", (status, any(one.done() for one in waiting)), (OK, False))
            self.try_all("hung")
            self.table.expect("sign-ins at a hung provider", {one.result().status for one in waiting}, {502})


def lifetime(table: Table, issuer: Issuer) -> None:
    good("tally", "register", "--key=alice", "--model=scorer", "--version=1", "--base=base/tiny-llama", "adapter")
    own, withdrawn = bearer(token("own", "full")), issuer.bearer(**STAFF)
    server = Server(issuer.settings([STAFF_RULE]))
    server.config["access"]["tokens"] = "tokens"
    with server.running():
        first_fetch(server, issuer)
        until(lambda: server.status(withdrawn) == OK, "the first key")
        rotation(table, server, issuer)
        outages = Outages(table, server, issuer, own)
        outages.stop_just_after_a_fetch(outages.post_stop)
        outages.stop_just_after_a_fetch(outages.relay_stop)
        outages.hang_during_sign_ins()
        with issuer.down():
            outages.try_all("down")
    for name, outage in ("hung", issuer.hung), ("down", issuer.down):
        with outage(), server.running():
            outages.try_all(name + " and restarted")
            table.expect(name + ": a withdrawn key after a restart", server.status(withdrawn), UNAVAILABLE)
            table.expect(name + ": a new sign-in", server.visitor().ask("sign-in").status, UNAVAILABLE)
    shutil.rmtree(server.config["state"])
    with contextlib.ExitStack() as stack:
        with issuer.down():
            stack.enter_context(server.running())
            outages.try_all("down and without state", has_keys=False)
            table.expect("the metric", metric(server, issuer, "issuer_up"), 0)
        until(lambda: metric(server, issuer, "issuer_up"), "the provider's return")
        table.expect("a JWT after the outage", server.status(outages.jwt), OK)
        table.expect("a sign-in after the outage", server.status(issuer.session(server.url, **STAFF)), OK)
    check("cannot get the keys of the issuer " + issuer.url in server.log.read_text(), "the log lacks the outage")


def main() -> None:
    if sys.argv[1:] == ["--isolated"]:
        plain_http_beyond_loopback()
        return
    if words := unshare("--net"):
        subprocess.run([*words, sys.executable, __file__, "--isolated"], check=True)
    with sandbox(), Table() as table, Issuer() as issuer, Issuer() as elsewhere:
        elsewhere.keys = issuer.keys
        discovery(table, issuer, elsewhere)
        transport(table, elsewhere)
        lifetime(table, issuer)


main()
