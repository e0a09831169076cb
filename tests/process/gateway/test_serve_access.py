#!/usr/bin/env python3
"""Goal: no credential outlasts a departure, a compromise or its expiry, even after a restore.

Method: every kind of credential asks every kind of route after each of these. A refused one also asks every route of
the OpenAPI description. The credentials of other people, and those of no person, must keep working. So must checks
and signed stops.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import re
import secrets
import shutil
import ssl
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1]), str(Path(__file__).resolve().parents[2] / "support")]
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from oidc_issuer import Issuer
from runner.http_api import DESCRIPTION, Response
from runner.installation import certificate, install, reader_credential, tally
from support import check, good, run, until

HOST = f"127.{20 + secrets.randbelow(200)}.{secrets.randbelow(250)}.1"
SITE, MAIN, PROXIED, PRESET, NO_API = "https://tally.example/", 7700, 7701, 7702, 7703
ADMINS, PEOPLE = "--key=alice --with=bob", ("alice", "bob", "carol", "dave", "erin")
OK, REFUSED, UNDECIDED = 200, {401, 403}, 503
DOCUMENT = b"A report."
CHECK_ROUTES, ENTRIES = ["/v1/ledger", "/checkpoint"], "/tile/entries/000.p/1"
GATE_ROUTES = [*CHECK_ROUTES, f"/v1/documents/{hashlib.sha256(DOCUMENT).hexdigest()}"]
ROUTES = [*GATE_ROUTES, "/", "/api/ledger", "/v1/records", "/v1/people", "/v1/signature-requests"]


@dataclass
class Caller:
    headers: dict
    port: int = MAIN
    routes: list = field(default_factory=lambda: ROUTES)
    certificate: str = ""

    def ask(self, path, body=None, method=None):
        connection = http.client.HTTPConnection(HOST, self.port, timeout=60)
        if self.port == PROXIED:
            tls = ssl.create_default_context(cafile="ca.crt")
            if self.certificate:
                tls.load_cert_chain(f"{self.certificate}.crt", f"{self.certificate}.key")
            connection = http.client.HTTPSConnection(HOST, self.port, timeout=60, context=tls)
        is_binary = path == "/v1/rpc" or ("/documents" in path and "/batch" not in path)
        kind = "octet-stream" if is_binary else "json"
        headers = {"Host": "tally.example", "Content-Type": f"application/{kind}", **self.headers}
        with contextlib.closing(connection):
            data = json.dumps(body) if isinstance(body, dict) else body
            connection.request(method or ("GET" if body is None else "POST"), path, data, headers)
            reply = connection.getresponse()
            return Response(reply.status, reply.headers, reply.read())

    def statuses(self, without=()):
        return {self.ask(path).status for path in self.routes if path not in without}

    def checks(self):
        """The environment does not exist, so only an admitted caller gets status 404."""
        return self.ask("/v1/check", {"environment": "absent", "root": "12" * 31 + "34"}).status == 404


@dataclass
class AtNode:
    """A reader certificate that is presented to the node itself."""

    name: str

    def statuses(self, _without=()):
        return {{0: OK, 32: 403}.get(run("tally", "log", f"--cert={self.name}.pem").status)}

    def checks(self):
        return run("tally", "cluster", "status", f"--cert={self.name}.pem").status == 0


def token(name, options="--access=full", **more):
    text = tally(f"gateway token --tokens=tokens --scope=all --name={name} {options}").out
    return Caller({"Authorization": f"Bearer {text.strip()}"}, **more)


def link(signer, reader, life="1d", **more):
    url = tally(f"console link --key={signer} --for={reader} --until={life} {SITE}").out
    return Caller({"Cookie": "__Host-tally=" + url.strip().split("link=")[1]}, **more)


def reader(name, life=600):
    credential = reader_credential(name, SITE, life=life)
    return Caller({"Authorization": f"Bearer {credential}"}, routes=["/checkpoint", ENTRIES])


def released_link(signer, name):
    """Return a link as release 0.8.0 made it, without a time of issue."""
    claims = f"{int(time.time()) + 3600}.{name}"
    signature = sign(signer, f"tally/link/v1\ntally.example\n{claims}".encode())
    return Caller({"Cookie": f"__Host-tally={claims}.{signature.hex()}"})


def released_token(name, person):
    text = "tally_" + secrets.token_hex(32)
    with Path("tokens").open("a") as tokens:
        tokens.write(f"{name} full {hashlib.sha256(text.encode()).hexdigest()} for={person} scope=all\n")
    return Caller({"Authorization": f"Bearer {text}"})


def key_bytes(path):
    return base64.b64decode(re.search(r"\+[0-9a-f]{8}\+(\S+)", Path(path).read_text())[1])[1:]


def sign(name, message):
    seed = bytes.fromhex(Path(name).read_text().split()[-1])
    return Ed25519PrivateKey.from_private_bytes(seed).sign(message)


class World:
    """One node with restricted reading, and three servers that together accept every kind of credential."""

    def __init__(self, stack):
        self.stack, self.processes, self.issuer = stack, {}, stack.enter_context(Issuer())
        line = good("tallyd", "setup", "--name=n1", f"--address={HOST}").out.strip()
        people = ",".join(f"{name}:admin+deployer+approver" for name in PEOPLE)
        tally(f"setup --name=acme --policy=small --restrict-reading --people={people}", line)
        os.environ.update(TALLY_CLUSTER=f"tls+tcp://{HOST}:7500", TALLY_TRUST="ledger.trust", TALLY_CERT="alice.pem")
        self.start_node()
        self.robot = token("robot")
        self.configure()
        self.start_servers()
        self.ledger = bytes.fromhex(self.robot.ask("/v1/ledger").json()["ledger_id"])
        check(self.robot.ask("/v1/documents", DOCUMENT).status == OK, "the upload")

    def configure(self):
        Path("documents").mkdir()
        install("secret", secrets.token_hex(32))
        certificate("ca", "DNS:ca")
        certificate("https", f"DNS:tally.example,IP:{HOST}", "ca")
        rule = {"claims": {"groups": "ml"}, "access": "full", "scope": "all", "person_claim": "preferred_username"}
        oidc = {"session_secret": "secret", "issuers": [self.issuer.settings([rule])]}
        both = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": "ledger.trust", "public_url": SITE, "timeout": "5s"}
        both |= {"documents": {"folder": "documents"}}
        signers = [f"{name}.pub" for name in PEOPLE]
        main = {"access": {"tokens": "tokens", "links_by": signers, "oidc": oidc, "log_readers": True}}
        proxied = {
            "tls": {"certificate": "https.crt", "key": "https.key", "client_ca": "ca.crt"},
            "access": {"proxy_secret": "secret", "proxy": "full", "full_clients": PEOPLE},
        }
        for port, config in (MAIN, main), (PROXIED, proxied):
            install(f"{port}.yaml", json.dumps(both | config | {"listen": f"{HOST}:{port}", "state": f"state{port}"}))

    def start(self, name, line):
        with Path(f"{name}.log").open("ab") as log:
            process = self.stack.enter_context(subprocess.Popen(line.split(), stdout=subprocess.PIPE, stderr=log))
        self.stack.callback(process.kill)
        self.processes[name] = process
        check(name == "node" or process.stdout.readline(), f"{line}: {Path(f'{name}.log').read_text()}")

    def stop(self, *names):
        for name in names:
            check(self.processes[name].poll() is None, f"{name}: {Path(f'{name}.log').read_text()}")
            self.processes[name].kill()
            self.processes[name].wait()

    def start_node(self):
        self.start("node", "tallyd run --config=n1.yaml")
        until(lambda: run("tally", "cluster", "status", "--timeout=3").status == 0, "the node leads")

    def start_servers(self):
        for port in MAIN, PROXIED:
            self.start(port, f"tally serve --config={port}.yaml")
        self.start(PRESET, f"tally console --listen={HOST}:{PRESET} --public-url={SITE} --links-by=alice.pub")

    def by_key(self, name, life=600):
        origin, fixed = SITE.rstrip("/").encode(), self.ledger + int(time.time() + life).to_bytes(8, "big")
        signature = sign(name, b"tally/documents/v1\0" + fixed + hashlib.sha256(origin).digest())
        text = base64.b64encode(fixed + b"\x20" + key_bytes(f"{name}.pub") + signature + origin).decode()
        return Caller({"Authorization": f"Bearer tally_key.{text}"}, routes=GATE_ROUTES[-1:])

    def signed_in(self, name, **claims):
        claims |= {"groups": ["ml"], "preferred_username": name}
        session = self.issuer.session(SITE, f"{HOST}:{MAIN}", **claims)
        return {"JWT": Caller(self.issuer.bearer(**claims)), "session": Caller(session)}

    def credentials_of(self, name):
        certificate(name, f"DNS:{name}", "ca")
        secret = {"X-Tally-Proxy-Secret": Path("secret").read_text()}
        return self.signed_in(name) | {
            "token by name": token(name),
            "token for": token(f"{name}-laptop", f"--access=full --for={name}"),
            "gate token": token(f"{name}-gate", f"--access=gate --for={name}", routes=GATE_ROUTES),
            "link for": link("alice", name),
            "link by": link(name, "visitor"),
            "link at a preset": link("alice", name, port=PRESET, routes=["/api/ledger", "/v1/records"]),
            "certificate": Caller(secret, PROXIED, certificate=name),
            "proxy": Caller(secret | {"X-Forwarded-User": name}, PROXIED),
            "key": self.by_key(name),
            "reader": reader(name),
        }

    def signed(self, name, command="incident-open"):
        """Return a batch with a new event, by default a stop."""
        public, new = key_bytes(f"{name}.pub").hex(), "x" + secrets.token_hex(4)
        options = {"incident": new, "severity": "high", "kind": "harm"}
        if command != "incident-open":
            options = {"environment": new, "kind": "production"}
        body = {"options": options, "actor": name, "signers": [{"public_key": public}]}
        event = self.robot.ask(f"/v1/drafts/{command}", body).json()["event"]
        leaf = hashlib.sha256(b"\0" + base64.b64decode(event)).digest()
        signature = sign(name, b"tally/sign/v1\n" + self.ledger + b"\1" + (1).to_bytes(8, "big") + leaf)
        return {"events": [event], "signatures": [{"public_key": public, "signature": signature.hex()}]}


def admitted(callers):
    for kind, caller in callers.items():
        until(lambda caller=caller: caller.statuses() == {OK}, f"'{kind}' is admitted")


def refused(callers):
    for kind, caller in callers.items():
        until(lambda caller=caller: caller.statuses(CHECK_ROUTES) <= REFUSED, f"'{kind}' is refused")


def only_checks_remain(callers):
    """A link, a session and a key are no gate's credentials. A reader certificate checks through /v1/rpc."""
    refused(callers)
    for kind, caller in part(callers, "reader", inverted=True).items():
        check(caller.checks() != any(word in kind for word in ("link", "session", "key")), f"a check with '{kind}'")


def part(callers, *kinds, inverted=False):
    return {kind: caller for kind, caller in callers.items() if (kind in kinds) != inverted}


def no_route_answers(callers, spared=()):
    paths = DESCRIPTION["paths"]
    for kind, caller in callers.items():
        check(caller.port == PRESET or caller.ask(ENTRIES).status in REFUSED, kind)
        for path, operations in paths.items():
            if path in spared and "Cookie" not in caller.headers:
                continue
            if "{" not in path and path.rsplit("/", 1)[0] + "/{name}" in paths:
                continue
            for method in operations:
                reply = caller.ask(re.sub(r"\{.*", "0" * 64, path), b"", method.upper())
                check(reply.status in REFUSED or path in ("/v1/health", "/v1/openapi.json"), (kind, path, reply))


def only_stops_pass(world, callers):
    other, futile = world.signed("bob", "environment-register"), world.signed("carol")
    for kind, caller in callers.items():
        reply = caller.ask("/v1/batches", world.signed("bob"))
        check(reply.status in (REFUSED if kind in ("gate token", "key", "reader") else {OK}), (kind, reply))
        for batch in other, futile:
            check(caller.ask("/v1/batches", batch).status in REFUSED, kind)


def stops_pass_without_the_api(world, ended):
    """An anonymous caller's lower level must not hide the ended link's right to submit a stop."""
    config = json.loads(Path(f"{MAIN}.yaml").read_text())
    config |= {"listen": f"{HOST}:{NO_API}", "state": f"state{NO_API}", "api": {"enabled": False}}
    install(f"{NO_API}.yaml", json.dumps(config | {"access": {"links_by": ["alice.pub"], "anonymous": "gate"}}))
    world.start(NO_API, f"tally serve --config={NO_API}.yaml")
    caller = Caller(ended.headers, NO_API, ["/api/ledger", "/v1/ledger", "/v1/records"])
    refused({"a link without the API": caller})
    only_stops_pass(world, {"a link without the API": caller})
    world.stop(NO_API)


def departure(world, carol, others):
    end = world.robot.ask("/v1/ledger").json()["records"]
    with ThreadPoolExecutor() as pool:
        poll = pool.submit(carol["session"].ask, f"/v1/records?from={end}&type=incident.opened&wait=25")
        recorded = tally(f"principal suspend {ADMINS} --principal=carol --cause=departure --json").json()
        only_checks_remain(carol)
        only_stops_pass(world, carol)
        check(poll.result().status in REFUSED, f"an open long poll ends too: {poll.result()}")
    no_route_answers(carol, ("/v1/check", "/v1/ledger", "/v1/rpc", "/v1/documents/{hash}", "/v1/documents/batch"))
    stops_pass_without_the_api(world, carol["link for"])
    admitted(others)
    entered = Caller({}).ask("/?link=" + carol["link for"].headers["Cookie"].split("=")[1])
    check(b"suspended" in entered.body and "Set-Cookie" not in entered.headers, entered)
    check("refused token carol from" in Path(f"{MAIN}.log").read_text(), "the refusal is logged")
    both = f"{carol['link by'].headers['Cookie']}; {others['session'].headers['Cookie']}"
    admitted({"a session beside an ended link": Caller({"Cookie": both})})
    return recorded["event_hash"]


def compromise(world, carol, dave):
    """Dave's compromised key reinstates Carol. Only the successor of Erin's rotated key is declared."""
    since = tally("principal reinstate --key=dave --with=bob --principal=carol --json").json()["index"]
    admitted(carol | {"node": AtNode("carol")})
    tally("keygen --name=erin --out=erin2")
    tally("key rotate --key=erin --principal=erin --public-key=erin2.pub")
    tally(f"key revoke {ADMINS} --principal=dave --public-key=dave.pub --compromised-since={since}")
    refused(carol | {"node": AtNode("carol")})
    refused(part(dave, "link by", "key") | {"a new link": link("dave", "attacker")})
    admitted(part(dave, "link by", "key", inverted=True) | {"a rotated key's link": link("erin", "visitor")})
    check("compromised" in Path(f"{MAIN}.log").read_text(), "the refusal is logged")
    tally(f"key revoke {ADMINS} --principal=erin --public-key=erin2.pub --compromised-since={since + 2}")
    refused({"a link of the same rotation chain": link("erin", "visitor")})
    check(world.robot.statuses() == {OK}, "a token of no person")


def restore(world, ended, others):
    """The backup is older than the departure and the compromise."""
    world.stop("node")
    for _ in "running", "restarted":
        for kind in "link for", "token for", "token by name", "JWT", "session":
            until(lambda kind=kind: others[kind].ask(ENTRIES).status == OK, f"an outage does not end '{kind}'")
            check(ended[kind].ask(ENTRIES).status in REFUSED, f"an outage does not restore '{kind}'")
        world.stop(MAIN)
        world.start(MAIN, f"tally serve --config={MAIN}.yaml")
    check(others["reader"].ask("/v1/rpc", b"").status == 504, "a gate learns of the outage")
    world.stop(MAIN, PROXIED, PRESET)
    for port in MAIN, PROXIED:
        shutil.rmtree(f"state{port}")
        Path(f"backup{port}").rename(f"state{port}")
    world.start_servers()
    until(lambda: world.robot.ask("/checkpoint").status == OK, "a gate's requests work as before")
    personal = [one for one in part(ended, "gate token", inverted=True).values() if "/checkpoint" in one.routes]
    with ThreadPoolExecutor(len(personal)) as pool:
        statuses = set(pool.map(lambda caller: caller.ask(ENTRIES).status, personal))
    check(statuses == {UNDECIDED}, statuses)
    world.start_node()
    for kind, caller in ended.items():
        check(OK not in caller.statuses(["/", *CHECK_ROUTES]), kind)
    refused(ended)
    admitted(others)


def issue_anew(world, tag):
    """Return new credentials of Carol. A JWT, a key and a listed certificate state their time in seconds."""
    offline = ["--unset=TALLY_CLUSTER", "--unset=TALLY_TRUST"] if tag == "offline" else []
    good("env", *offline, *f"tally reader issue {tag} --access=full --for=carol".split())
    new = {"node": AtNode(tag), "reader": reader(tag), "token": token(tag, "--access=full --for=carol")}
    new |= {"link for": link("alice", "carol"), "link by": link("carol", "visitor"), "key": world.by_key("carol", 601)}
    return new | world.signed_in("carol", iat=int(time.time()) + 1)


def lost_laptop(world, carol, others):
    """No reinstatement, and no milder suspension, revives what is older than a compromise."""
    released = {"0.8.0's link": released_link("alice", "carol"), "0.8.0's token": released_token("old", "carol")}
    tally("reader issue pad --access=full --for=carol")
    old = part(carol, "proxy", inverted=True) | released | {"node": AtNode("carol"), "node for": AtNode("pad")}
    admitted(old)
    with subprocess.Popen(["tally", "log", "--follow", "--cert=pad.pem"], stdout=subprocess.PIPE) as follower:
        world.stack.callback(follower.kill)
        check(follower.stdout.readline(), "the connection is open")
        tally(f"principal suspend {ADMINS} --principal=carol --cause=compromise")
        follower.communicate(timeout=60)
        check(follower.returncode == 32, "an open connection ends too")
    during = issue_anew(world, "offline")
    only_checks_remain(old | during)
    for cause in "investigation", "misuse":
        tally(f"principal suspend {ADMINS} --principal=carol --cause={cause}")
        tally(f"principal reinstate {ADMINS} --principal=carol")
        admitted(during | issue_anew(world, cause) | part(carol, "proxy"))
        only_checks_remain(old)
    until(lambda: certificate("carol", "DNS:carol", "ca") or carol["certificate"].statuses() == {OK}, "a new one")
    admitted(others | {"0.8.0's link": released_link("alice", "bob"), "node": AtNode("bob")})


def gateway_that_may_not_read(world, others):
    tally("reader issue edge --access=gate")
    world.stop(MAIN)
    world.start(MAIN, f"tally gateway --listen={HOST}:{MAIN} --public-url={SITE} --tokens=tokens --cert=edge.pem")
    check(world.robot.ask("/v1/ledger").status == OK, "a token without a person works as before")
    check(others["token for"].checks(), "a person's token can check")
    reply = others["token for"].ask("/v1/records")
    check(reply.status == UNDECIDED and b"full access" in reply.body, reply)
    limited = Path("edge.pem").read_text()
    install("edge.pem", Path("alice.pem").read_text())
    until(lambda: others["token for"].ask("/v1/records").status == OK, "a full certificate")
    install("edge.pem", limited)

    def refuses():
        tally(f"incident open --key=bob --incident=x{secrets.token_hex(4)} --severity=high --kind=harm")
        return others["token for"].ask("/v1/records").status == UNDECIDED

    until(refuses, "the last answer ends with the right to read")
    world.stop(MAIN)
    proxy = "--proxy-secret-file=secret --proxy-access=gate"
    world.start(MAIN, f"tally gateway --listen={HOST}:{MAIN} --public-url={SITE} {proxy} --cert=edge.pem")
    check(Caller(others["proxy"].headers).ask("/v1/ledger").status == OK, "a proxy's user works as before")


def main(stack):
    os.chdir(stack.enter_context(tempfile.TemporaryDirectory(prefix="tally-access-")))
    world = World(stack)
    carol, dave, others = (world.credentials_of(name) for name in ("carol", "dave", "bob"))
    others |= {"no person's token": world.robot, "a similar name": token("carol2"), "a guest": link("alice", "guest")}
    expired = world.signed_in("bob", iat=int(time.time()) - 900, exp=int(time.time()) - 600)
    expired |= {"token": token("brief", "--access=full --expires=2s"), "link": link("alice", "bob", "2s")}
    expired |= {"key": world.by_key("bob", -1), "reader": reader("bob", -1)}
    for callers in carol, dave, others:
        admitted(callers)
    world.stop(MAIN, PROXIED, PRESET)
    for port in MAIN, PROXIED:
        shutil.copytree(f"state{port}", f"backup{port}")
    world.start_servers()
    suspension = departure(world, carol, others)
    compromise(world, carol, dave)
    restore(world, carol | {"a compromised key's link": dave["link by"]}, others)
    until(lambda: all(caller.statuses() <= REFUSED for caller in expired.values()), "the expiries")
    no_route_answers(expired)
    tally(f"principal reinstate {ADMINS} --principal=carol --suspension={suspension}")
    admitted(carol)
    lost_laptop(world, carol, others)
    gateway_that_may_not_read(world, others)


if __name__ == "__main__":
    with contextlib.ExitStack() as resources:
        main(resources)
