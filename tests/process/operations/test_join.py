#!/usr/bin/env python3
"""Goal: people join a closed ledger without copying a file, and their key opens it no further than it should.

Method: one node and its server, as `tally setup` makes them, and a home folder for each person. No command gets a
variable that names the ledger. A second server relays the first one's replies, as an impostor would.
"""

import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import re
import secrets
import shutil
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from runner.installation import certificate, install
from support import SOURCE, at_terminal, check, good, run, until

HOST = f"127.{20 + secrets.randbelow(200)}.{secrets.randbelow(250)}.1"
PORT, IMPOSTOR_PORT = 7700, 7701
SITE = f"https://{HOST}:{PORT}"
ALL = "admin+author+evaluator+approver+deployer"
INVALID, WAITING, NO_ACCESS, USAGE = 1, 25, 32, 64
OK, UNAUTHORISED, FORBIDDEN, OUTAGE = 200, 401, 403, 504
HOURS = 3600
LEDGER_PATHS = ["/v1/records", "/v1/people", "/tile/entries/000.p/1"]
GATE_PATHS = ["/v1/ledger", "/checkpoint"]


def home(who):
    return Path("homes", who).resolve()


def words(who, line, **variables):
    places = {"XDG_CONFIG_HOME": home(who) / "config", "XDG_DATA_HOME": home(who) / "data"}
    return ["env", *(f"{name}={value}" for name, value in (places | variables).items()), "tally", *line.split()]


def tally(who, line, status=0, **variables):
    """Run a command as a person. With `status` None, it must fail."""
    result = run(*words(who, line, **variables))
    expected = result.status != 0 if status is None else result.status == status
    check(expected, f"{who}: {line}: {result.status}\n{result.text}")
    return result


def context(who, name="acme"):
    return home(who) / "config/tally" / name


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def get(path, credential=None, method="GET", body=None):
    tls = ssl.create_default_context(cafile="https.crt")
    headers = {"Content-Type": "application/octet-stream"}
    if credential:
        headers["Authorization"] = f"Bearer {credential}"
    with contextlib.closing(http.client.HTTPSConnection(HOST, PORT, timeout=60, context=tls)) as connection:
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        return reply.status, reply.read()


def credential(key_file, origin=SITE, ledger=None, life=8 * HOURS, tag=b"tally/read/v1"):
    """Sign as docs/spec/formats.md describes it."""
    key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(Path(key_file).read_text().split()[-1]))
    ledger = ledger or bytes.fromhex(re.search(r"# tally ledger (\w+)", Path("ledger.trust").read_text())[1])
    head = ledger + struct.pack(">Q", int(time.time()) + life)
    signature = key.sign(tag + b"\0" + head + hashlib.sha256(origin.encode()).digest())
    public = key.public_key().public_bytes_raw()
    return "tally_read." + base64.b64encode(head + bytes([len(public)]) + public + signature + origin.encode()).decode()


def statuses(text, paths):
    return {get(path, text)[0] for path in paths}


class World:
    def __init__(self, stack):
        self.stack, self.processes = stack, {}
        certificate("https", f"IP:{HOST}")
        install("typed", "a passphrase that its owner remembers\n")
        self.typed = {"TALLY_PASSPHRASE_FILE": Path("typed").resolve()}
        line = good("tallyd", "setup", "--name=n1", f"--address={HOST}").out.strip()
        self.setup = f"setup --name=acme --policy=small --people=alice:{ALL},bob:{ALL} {line}"
        tally("alice", f"{self.setup} --server={SITE}/ --tls-cert=https.crt --tls-key=https.key")
        self.start("node", "tallyd", "run", "--config=n1.yaml")
        until(lambda: run(*words("alice", "cluster status --timeout=2s")).status == 0, "the node runs")
        self.serve()
        self.link = tally("alice", "invite").out.strip()
        tally("bob", f"join {self.link} --key=bob")

    def start(self, name, *command):
        with Path(f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.stack.callback(self.stop, name)

    def stop(self, name):
        self.processes[name].kill()
        self.processes[name].wait()

    def serve(self):
        def answers():
            with contextlib.suppress(OSError):
                return get("/v1/health")[0] == OK
            return False

        self.start("server", "tally", "serve", "--config=server/server.yaml")
        until(answers, "the server answers")

    def admit(self, who, options, join="--service"):
        """Join, and have both administrators sign. Each of the three sees the same code."""
        joined = tally(who, f"join {self.link} --as={who} {join} --json", **self.typed).json()
        onboard = f"principal onboard {who} --public-key={joined['public_key']} {options} --with=principal/bob"
        waiting = tally("alice", onboard, WAITING)
        signed = tally("bob", re.search(r"tally (sign [0-9a-f]+)", waiting.text)[1])
        check(joined["key_code"] in waiting.text and joined["key_code"] in signed.text, "a signer sees no code")


def a_person_joins(world):
    check("no terminal" in tally("carol", f"join {world.link} --as=carol", INVALID).text, "a key without a passphrase")
    check(not context("carol").exists(), "a refused run has left a folder")
    first = tally("carol", f"join {world.link} --as=carol", **world.typed).out
    check(re.search(r"(\w{4} ){5}\w{4}", first)[0] in tally("alice", "invite").err, "the link's codes differ")
    check("Keep a copy" in first and first.splitlines()[-1].startswith("carol+"), first)
    check(len(first.splitlines()) == len(["joined", "codes", "send", "the line"]), first)
    check("not enrolled" in tally("carol", "log", NO_ACCESS, **world.typed).text, "a stranger reads")
    before = files(context("carol"))
    check(tally("carol", f"join {world.link}").out.splitlines()[-1] == first.splitlines()[-1], "a second key")
    check(files(context("carol")) == before, "a second run changes the context")
    world.admit("carol", "--roles=author,approver", join="")
    Path("notes").write_text("The minutes.")
    tally("carol", "model create scorer --owner=carol --risk-tier=low", **world.typed)
    tally("carol", "annotate --subject=model/scorer --kind=note --file=notes", **world.typed)
    digest = hashlib.sha256(b"The minutes.").hexdigest()
    for line in ("log", "status", "list", "pending", "whoami", "audit", "report access", f"documents get {digest}"):
        check("passphrase" not in tally("carol", line).text, f"{line} wants the passphrase")
    shutil.rmtree(home("carol") / "data/tally/logins")
    check("needs a passphrase" in tally("carol", "log", NO_ACCESS).text, "a saved credential is not what reads")


def the_founders_context_stays(world):
    before = files(home("alice") / "config")
    Path("second").mkdir()
    second = good(*words("alice", world.setup), cwd="second")
    check("tally context acme-2" in second.out, second.out)
    check(before.items() <= files(home("alice") / "config").items(), "a second set-up changes a context")
    listed = tally("alice", "context --json").json()["contexts"]
    check([(one["name"], one["current"]) for one in listed] == [("acme", True), ("acme-2", False)], f"{listed}")
    tally("alice", "context acme-2")
    tally("alice", "log --timeout=1s", None)
    tally("alice", "log --context=acme")
    tally("alice", "log", TALLY_CONTEXT=context("alice"))
    tally("alice", "context missing", INVALID)
    tally("alice", "context none")
    tally("alice", "log", USAGE)
    tally("alice", "context acme")
    Path("third").mkdir()
    good(*words("nobody", world.setup, TALLY_CONTEXT="none"), cwd="third")
    check(not home("nobody").exists(), "TALLY_CONTEXT=none has saved a context")


def a_script_borrows_nothing(_):
    """Bob's key is not encrypted, so any use of it would succeed."""
    own = {"TALLY_LOG_CA": "https.crt"}
    create = "model create borrowed --owner=bob --risk-tier=low"
    for options, variables in (
        ("--trust=ledger.trust", {}),
        ("", {"TALLY_TRUST": "ledger.trust"}),
        (f"--cluster={SITE}", {"TALLY_TRUST": "ledger.trust"}),
        ("", {"TALLY_GATEWAY": SITE, "TALLY_TRUST": "ledger.trust"}),
    ):
        check("--key=FILE is missing" in tally("bob", f"{create} {options}", USAGE, **own, **variables).text, options)
        tally("bob", "audit " + options.replace("--cluster", "--from-log"), NO_ACCESS, **own, **variables)
    tally("bob", "audit --trust=ledger.trust", TALLY_KEY="bob", **own)
    tally("bob", "whoami --key=root", NO_ACCESS)


def only_what_matches_the_link_is_saved(world):
    path = world.link.removeprefix(SITE)
    genuine = get(path)[1]
    replies = {}

    class Impostor(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            check("Authorization" not in self.headers, "the download has a credential")
            self.send_response(OK)
            self.end_headers()
            self.wfile.write(replies[self.path])

        def log_message(self, *_):
            pass

    def refused(link, cause):
        check(cause in tally("mallory", f"join {link} --as=mallory --service", None).text, f"{link}: not '{cause}'")
        check(not home("mallory").exists(), f"{link}: something was saved")

    refused(world.link[:-1], "64 digits")
    refused(world.link[:-1] + ("1" if world.link.endswith("0") else "0"), "outdated or was changed")
    certificate("other", f"IP:{HOST}")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("other.crt", "other.key")
    with http.server.ThreadingHTTPServer((HOST, IMPOSTOR_PORT), Impostor) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        site = f"https://{HOST}:{IMPOSTOR_PORT}"
        own_certificate = genuine.split(b"-----BEGIN")[0] + Path("other.crt").read_bytes()
        for reply, cause in (
            (genuine, "does not name the server"),
            (re.sub(rb"(?m)^quorum .*$", b"quorum none", genuine), "does not match the link"),
            (own_certificate, "does not match the link"),
        ):
            replies[path] = reply
            refused(site + path, cause)

        def link_of(text):
            moved = text.replace(SITE.encode(), site.encode())
            replies[new := f"/join/{hashlib.sha256(moved).hexdigest()}"] = moved
            return site + new

        refused(link_of(genuine), "not verified by the one that the link names")
        refused(link_of(genuine.split(b"-----BEGIN")[0]), "this system's authorities")
        before = files(context("bob"))
        check("--replace" in tally("bob", f"join {link_of(own_certificate)}", None).text, "a forged link is taken")
        check("Type yes" in at_terminal(*words("bob", f"join {link_of(own_certificate)}")).out, "no question")
        check(files(context("bob")) == before, "a forged link has changed a context")
        server.shutdown()


def a_credential_opens_one_server_for_a_time(world):
    world.admit("dave", "--roles=author")
    key, everything = context("dave") / "key", LEDGER_PATHS + GATE_PATHS
    check(statuses(credential(key), everything) == {OK}, "an author cannot read")
    for wrong in (
        None,
        credential(key, origin=f"https://{HOST}:{IMPOSTOR_PORT}"),
        credential(key, origin="https://other.example"),
        credential(key, ledger=bytes(range(32))),
        credential(key, life=-1),
        credential(key, life=9 * HOURS),
        credential(key, tag=b"tally/documents/v1"),
        credential(key, life=60, tag=b"tally/documents/v1").replace("tally_read.", "tally_key."),
    ):
        check(statuses(wrong, everything) == {UNAUTHORISED}, f"{wrong} reads")
    check(get("/v1/documents", credential(key), "POST", b"A report.")[0] == UNAUTHORISED, "it uploads")
    check(get("/api/download/start?report=log", credential(key))[0] == FORBIDDEN, "it opens the console")
    held = credential(key)
    tally("alice", "role revoke dave --role=author --with=./bob")
    check(statuses(held, LEDGER_PATHS) == {FORBIDDEN} and statuses(held, GATE_PATHS) == {OK}, "no role")
    check("no current role" in tally("dave", "log", NO_ACCESS).text, "the relay ignores the roles")
    check(not tally("dave", f"join {world.link}").err, "a valid key without a role gets a warning")
    tally("alice", "role grant dave --role=evaluator --with=./bob")
    check(statuses(held, everything) == {OK}, "a new role does not apply at once")
    for cause, revived in (("investigation", {OK}), ("compromise", {UNAUTHORISED})):
        tally("alice", f"principal suspend dave --cause={cause} --with=./bob")
        check(statuses(held, LEDGER_PATHS) == {UNAUTHORISED}, "a suspended person reads")
        check(statuses(held, GATE_PATHS) == {OK}, "a person's suspension stops checks")
        tally("alice", "principal reinstate dave --with=./bob")
        check(statuses(held, LEDGER_PATHS) == revived, f"after a suspension for {cause}")
        check(statuses(held, GATE_PATHS) == {OK}, "a reinstatement stops checks")
    until(lambda: run(*words("dave", "log")).status == 0, "a new credential reads")
    held = credential(key)
    tally("alice", f"key revoke dave --public-key={key}.pub --with=./bob")
    check(statuses(held, everything) == {UNAUTHORISED}, "a revoked key reads")


def a_lost_key_is_replaced_alone(world):
    world.admit("erin", "--roles=author")
    shutil.copy(context("erin") / "key", "copy")
    tally("erin", "log")
    restore = f"join {world.link} --restore=copy --service"
    check("Keep a copy" in tally("new-laptop", restore, TALLY_TOKEN="of another ledger").out, "no advice")
    check("revoked" in tally("erin", "log", NO_ACCESS).text, "the lost laptop still reads")
    tally("new-laptop", "model create second --owner=erin --risk-tier=low")
    before = tally("alice", "log").out
    check("already replaced" in tally("new-laptop", restore).out, "a second run hides the rotation")
    check("revoked" in tally("erin", f"join {world.link}").err, "the lost laptop joins as if its key were valid")
    again = tally("new-laptop", f"join {world.link}")
    check("is enrolled" in again.out and "erin+" not in again.out and not again.err, again.text)
    check("revoked" in tally("attacker", restore, NO_ACCESS).text, "the old key rotates again")
    check(not context("attacker").exists(), "a refused run has left a context")
    check(tally("alice", "log").out == before, "a second run has recorded something")
    old = (context("new-laptop") / "key").read_text()
    tally("new-laptop", f"join {world.link} --restore={context('new-laptop')}/key --service")
    check((context("new-laptop") / "key").read_text() != old, "the key was not replaced in place")
    tally("new-laptop", "model create third --owner=erin --risk-tier=low")


def no_key_is_enrolled_that_nobody_can_open(world):
    shutil.copy(context("carol") / "key", "carols-copy")
    install("mistyped", "something else\n")
    restore = f"join {world.link} --restore=carols-copy"
    tally("spare", restore, INVALID, TALLY_PASSPHRASE_FILE="mistyped")
    check(not home("spare").exists(), "a key was made before the copy was opened")
    tally("spare", f"join {world.link} --as=carol", TALLY_PASSPHRASE_FILE="mistyped")
    tally("spare", restore, INVALID, **world.typed)
    tally("carol", "log", **world.typed)


def a_service_replaces_its_key(world):
    joined = tally("ci", f"join {world.link} --as=ci --service --json").json()
    line = joined["public_key"]
    tally("alice", f"principal onboard ci --public-key={line} --kind=service --roles=author --with=./bob")
    restore = f"join {world.link} --restore={joined['key']} --service --with=principal/alice:responsibility"
    waiting = tally("ci-2", restore, WAITING)
    tally("alice", re.search(r"tally (sign [0-9a-f]+)", waiting.text)[1])
    tally("ci-2", restore)
    tally("ci-2", "log")
    tally("ci", "log", NO_ACCESS)


def a_forged_role_opens_nothing(world):
    world.admit("forger", "--roles=admin")
    for who in ("frank", "gina"):
        world.admit(who, "--roles=author")
    tally("alice", "role revoke frank --role=author --with=./bob")
    since = tally("forger", "role grant frank --role=approver --with=./bob --json").json()["index"]
    tally("alice", "role revoke gina --role=author --with=./bob")
    tally("alice", "role grant gina --role=approver --with=./bob")
    tally("frank", "log")
    stolen = f"{context('forger')}/key.pub"
    tally("alice", f"key revoke forger --public-key={stolen} --compromised-since={since} --with=./bob")
    tally("frank", "log", NO_ACCESS)
    tally("gina", "log")


def every_command_finds_the_key(_):
    tally("alice", "reader issue guest --access=full")
    tally("alice", "reader revoke guest")
    note = {"kind": "note", "digest": hashlib.sha256(b"A note.").hexdigest()}
    Path("event.json").write_text(json.dumps({"subject": "model/scorer", "annotation_added": note}))
    tally("alice", "append event.json --out=event.tlog-proof")


def a_gate_outlasts_an_outage(world):
    good(Path(SOURCE, "cluster/sample-adapter"), "adapter", 0)
    Path("base").mkdir()
    Path("base/model.bin").write_text("sample weights")
    tally("alice", "environment register production --kind=production --with=./bob")
    tally("alice", "base register tiny ./base")
    tally("alice", "register scorer/1 --base=tiny adapter")
    tally("alice", "request scorer/1 --environment=production")
    tally("bob", "approve scorer/1")
    tally("bob", "promote scorer/1")
    ask = f"check --environment=production --cache={Path('cache').resolve()} --max-age=1h --timeout=4s adapter"
    check(tally("dave-gate", ask, TALLY_CONTEXT=context("new-laptop")).out.startswith("yes"), "no yes")
    ended, current = credential(context("gina") / "key"), credential(context("new-laptop") / "key")
    check(get(LEDGER_PATHS[-1], ended)[0] == OK, "no records")
    size = tally("alice", "principal suspend gina --cause=misuse --with=./bob --json").json()["index"] + 1
    until(lambda: int(get("/checkpoint", current)[1].split()[1]) >= size, "the server has the suspension")
    tally("new-laptop", ask)
    world.stop("node")
    check(get(LEDGER_PATHS[-1], ended)[0] == OUTAGE and get(LEDGER_PATHS[-1], current)[0] == OK, "the last result")
    for restarts in (False, True):
        if restarts:
            world.stop("server")
            world.serve()
        check(tally("new-laptop", ask).out.startswith("yes"), "the cache does not bridge the outage")


def an_upgrade_widens_nothing(world):
    world.start("node", "tallyd", "run", "--config=n1.yaml")
    world.stop("server")
    config = Path("server/server.yaml")
    config.write_text(config.read_text().replace("  enrolled_keys: true\n", ""))
    world.serve()
    check(statuses(credential("bob"), LEDGER_PATHS + GATE_PATHS) == {UNAUTHORISED}, "a key reads")
    tally("bob", "log", NO_ACCESS)
    check("enrolled_keys" in tally("alice", "invite").err, "no warning")


def main():
    for name in [name for name in os.environ if re.match("TALLY_(CONTEXT|CLUSTER|TRUST|KEY|CERT|LOG_CA)", name)]:
        del os.environ[name]
    os.environ["no_proxy"] = "*"
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="tally-join-"))
        stack.enter_context(contextlib.chdir(folder))
        world = World(stack)
        for step in (
            a_person_joins,
            the_founders_context_stays,
            a_script_borrows_nothing,
            only_what_matches_the_link_is_saved,
            a_credential_opens_one_server_for_a_time,
            a_lost_key_is_replaced_alone,
            no_key_is_enrolled_that_nobody_can_open,
            a_service_replaces_its_key,
            a_forged_role_opens_nothing,
            every_command_finds_the_key,
            a_gate_outlasts_an_outage,
            an_upgrade_widens_nothing,
        ):
            step(world)
            print("ok ", step.__name__, flush=True)


main()
