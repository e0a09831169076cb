#!/usr/bin/env python3
"""Goal: the services of a release continue from their state after an upgrade, and keep their routes and metrics.

Method: a release left a small ledger with the state of every service, and events that the services had not seen yet.
Today's programs start on it. Each check asks for something that a service with empty state could not do. On the
last release's state, the running servers must also have every route and metric in its lists.

test_services.py DIR OUT     create that state in DIR with these programs, and the lists in OUT (tests/released/make)"""

import base64
import contextlib
import hashlib
import http
import json
import os
import pathlib
import random
import re
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "process"))
from support import SOURCE, check, good, run, until

import history
import http_names
import promises
import server
from services import PORTS, Services

PEOPLE = "admin:admin admin2:admin author:author steward:steward approver:approver deployer:deployer reviewer:reviewer"
ADMINS = "--key=keys/admin", "--with=keys/admin2"
CACHED = "tally", "check", "--environment=production", "--cache=cache", "--max-age=36500d"
OTHERS = "tiles", "witness", "gateway", "notifier", "console"
DELIVERED = ["by-sidecar", "by-batch"]  # the models about which the release has sent a message
REPORT, NAME = "An evaluation report.\n", "The author's name"
OFFLINE_REPORT = "A report that waits in an outbox.\n"
AUTHORSHIP = 1  # the meaning of a signature
PKCS8_ED25519 = bytes.fromhex("302e020100300506032b657004220420")  # precedes the seed
# The target fails while the file `paused` exists, so that messages stay in its queue.
NOTIFY = """state: notifier
metrics: {host}:{port}
targets:
  - {{name: file, events: [model.created], command: [/bin/sh, -c, "test ! -e paused && cat >>messages"]}}
"""


def no_node():
    """The ledger's URL with a port at which nothing listens."""
    return os.environ["TALLY_CLUSTER"].rpartition(":")[0] + ":7499"


def enter():
    """Move the ledger in this folder to a network of its own, set its variables, and return its address."""
    net = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}."
    released = re.search(r"TALLY_NET=([\d.]+\.)0/24", pathlib.Path("env").read_text())[1]
    for path in pathlib.Path("cache").glob("members-*"):  # it has the URL in the genesis, which is on a third network
        path.write_text(re.sub(r"127\.\d+\.\d+\.", net, path.read_text()))
    for path in map(pathlib.Path, ["env", "n1.yaml", "notify.yaml", "server.yaml", "witnessed.trust"]):
        if path.exists():
            path.write_text(path.read_text().replace(released, net))
    for line in pathlib.Path("env").read_text().splitlines():
        name, _, value = line.removeprefix("export ").partition("=")
        os.environ[name] = value
    os.environ.update(TALLY_DOCUMENTS="documents", TALLY_PASSPHRASE_FILE="passphrase")
    return net + "1"


def create_model(name, key="keys/author"):
    """Record an event, and return the tree size of its receipt."""
    options = f"--key={key} --model={name} --owner=author --risk-tier=low --out={name}.tlog-proof"
    good("tally", "model", "create", *options.split())
    checkpoint = pathlib.Path(name + ".tlog-proof").read_text().split("\n\n")[1]
    return int(checkpoint.splitlines()[1])


def notified(file="messages"):
    """The models about which the notifier or the server has delivered a message, in order."""
    lines = pathlib.Path(file).read_text().splitlines(keepends=True)
    return [json.loads(line)["data"]["record"]["subject"].removeprefix("model/") for line in lines if line[-1] == "\n"]


def wait_for_cosignature(services, size, root):
    until(lambda: (services.tree_size("tiles", "/checkpoint") or 0) >= size, "the witness cosigns the new records")

    def replayed():
        services.request("tiles", f"/status?environment=production&root={root}")  # a request starts the replay
        return services.metric("tiles", "tally_tiles_status_records") >= size

    until(replayed, "the tile server replays the new records")


def wait_for_server(services, size, root):
    def replayed():
        services.request("server", f"/status?environment=production&root={root}")
        metrics = "tally_tiles_status_records", "tally_notify_verified_records"
        return all(services.metric("monitoring", metric) >= size for metric in metrics)

    until(replayed, "the server replays the new records")


def lists(services, facts):
    return {"routes.txt": set(http_names.routes(services, facts)), "metrics.txt": set(http_names.metrics(services))}


# ---- what the release does ----


def record_artifacts():
    """Record two approved artifacts, cache a yes and a no, and store a plain and a salted document."""
    ledger = history.Recorder(lambda line: good("tally", *line), lambda role: "keys/" + role)
    ledger.by("admin+admin2", "environment register --environment=production --kind=production")
    ledger.base("sound-base")
    ledger.dataset("sound-data")
    for name in "fine", "quarantined":
        ledger.approve(name)
    ledger.by("reviewer", "quarantine --version=quarantined/1 --cause=security")
    pathlib.Path("report.txt").write_text(REPORT)
    ledger.by("admin+admin2", "role grant --principal=approver --role=evaluator")
    evaluation = "--category=safety --suite=refusal --tests=sound-data --result=passed --report=report.txt"
    ledger.by("approver", "evaluate --version=fine/1 " + evaluation)
    pathlib.Path("report.txt").unlink()
    good("tally", "principal", "name", *ADMINS, "--principal=author", "--name=" + NAME, "--ack=committed")
    check(run(*CACHED, "quarantined").status == history.QUARANTINED, "the quarantined artifact may run")
    return good(*CACHED, "fine", "--json").json()["manifest_root"]


def configure(host):
    pathlib.Path("passphrase").write_text("the passphrase of a test key\n")
    pathlib.Path("passphrase").chmod(0o600)
    good("tally", "keygen", "--name=author", "--out=encrypted", "--passphrase")
    signers = "--key=keys/admin", "--with=keys/admin2,keys/author"
    good("tally", "key", "enrol", *signers, "--principal=author", "--public-key=encrypted.pub")
    token = good("tally", "gateway", "token", "--tokens=gateway.tokens", "--name=service", "--access=full").out
    pathlib.Path("full.token").write_text(token)
    pathlib.Path("notify.yaml").write_text(NOTIFY.format(host=host, port=PORTS["notifier"]))
    pathlib.Path("messages").touch()
    good("tally", "witness", "init", "--name=audit.example/witness", "witness")
    witness = "--add=" + pathlib.Path("witness/vkey").read_text().strip(), f"--url=http://{host}:{PORTS['witness']}"
    good("tally", "trust", "witness", *witness, "--out=witnessed.trust")


def sign(ledger_id, event):
    """The author's signature of a batch of one event, as docs/reference/http-api.md specifies it."""
    seed = bytes.fromhex(pathlib.Path("keys/author").read_text().split()[-1])
    message = b"tally/sign/v1\n" + ledger_id + bytes([AUTHORSHIP]) + (1).to_bytes(8, "big")
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        pathlib.Path("key").write_bytes(PKCS8_ED25519 + seed)
        pathlib.Path("message").write_bytes(message + hashlib.sha256(b"\0" + event).digest())
        good(*"openssl pkeyutl -sign -rawin -keyform DER -inkey key -in message -out signature".split())
        return pathlib.Path("signature").read_bytes().hex()


def record_over_http(services):
    """Record one event through the sidecar and one as a batch. Returns the requests, which can be sent again."""
    options = {"owner": "author", "risk-tier": "low"}
    event_id = f"{int(time.time() * 1000):012x}70008000000000000001"
    command = {"event_id": event_id, "options": options | {"model": "by-sidecar"}}
    response = services.request("gateway", "/v1/commands/model-create", command)
    check(response.status == http.HTTPStatus.OK, "the sidecar: " + response.text)
    public_key = base64.b64decode(pathlib.Path("keys/author.pub").read_text().split("+", 2)[2])[1:].hex()
    draft = {"command": "model-create", "actor": "author", "signers": [{"public_key": public_key}]}
    drafted = services.request("gateway", "/v1/drafts", draft | {"options": options | {"model": "by-batch"}})
    event = drafted.json()["event"]
    ledger_id = bytes.fromhex(services.request("gateway", "/v1/ledger").json()["ledger_id"])
    signature = sign(ledger_id, base64.b64decode(event))
    return {
        "command": command,
        "index": response.json()["index"],
        "draft": draft | {"options": options | {"model": "never-recorded"}},
        "batch": {"events": [event], "signatures": [{"public_key": public_key, "signature": signature}]},
    }


def fill_outbox():
    """Queue a registration and its failure during an outage. The first draft teaches the outbox the model's facts."""
    def queue(*words, outage=()):
        good("env", *outage, "offline_draft", "keys/author", "outbox", *words)

    good("tally", "role", "grant", *ADMINS, "--principal=author", "--role=evaluator")
    outage = "OUTAGE=1", "TALLY_CLUSTER=" + no_node()
    for name, settings in ("online", ()), ("offline", outage):
        history.write_weights(name, "adapter_", {"peft_type": "LORA", "r": 2}, ["q.lora_A.weight", "q.lora_B.weight"])
        queue("register", name, "model=quarantined", "version=" + name, "base=sound-base", outage=settings)
    pathlib.Path("offline.txt").write_text(OFFLINE_REPORT)
    failure = "version=quarantined/offline category=safety suite=refusal tests=fine result=failed report=offline.txt"
    pathlib.Path("uploads").touch()  # while this is a file, the report stays in the outbox
    queue("evaluate", "", *failure.split(), "documents=uploads/store", outage=outage)
    for name in "offline.txt", "uploads":
        pathlib.Path(name).unlink()
    for path in pathlib.Path("outbox.documents").glob("*/destination.json"):
        path.write_text(path.read_text().replace(os.getcwd(), "."))


def make(out):
    options = f"--dir={os.getcwd()}", "--nodes=1", "--policy=default", "--people=" + PEOPLE
    good(SOURCE + "/cluster/local", "make", *options)
    env = pathlib.Path("env")
    env.write_text(env.read_text().replace(os.getcwd(), "."))
    with Services(enter()) as services:
        services.start("node")
        configure(services.host)
        facts = {"root": record_artifacts(), "hash": hashlib.sha256(REPORT.encode()).hexdigest()}
        salted = pathlib.Path("documents/salted").glob("*/" + "?" * 64)
        facts["salted"] = next(path.name for path in salted if NAME.encode() in path.read_bytes())
        # The tile server and the witness serve the proof of a membership change.
        good("tally", "cluster", "move", "n1", f"--peer-url=tls+tcp://{services.host}:7401", *ADMINS)
        fill_outbox()
        server.configure(services)
        server.request_signature(services)
        services.start(*OTHERS, "server")
        server.fill(services)
        until(lambda: services.metric("monitoring", "tally_notify_verified_records"), "the server follows the log")
        until(lambda: services.metric("notifier", "tally_notify_verified_records"), "the notifier follows the log")
        facts |= record_over_http(services)
        services.request("gateway", "/v1/batches", facts["batch"])
        until(lambda: notified() == notified("server-messages") == DELIVERED, "the first messages")
        pathlib.Path("paused").touch()
        facts["size"] = create_model("queued")
        until(lambda: services.metric("notifier", "tally_notify_verified_records") == facts["size"], "a queued message")
        wait_for_cosignature(services, facts["size"], facts["root"])
        wait_for_server(services, facts["size"], facts["root"])
        for name, lines in lists(services, facts).items():
            promises.write(out / name, lines)
        services.stop(*OTHERS, "server")
        create_model("missed")
    pathlib.Path("paused").unlink()
    pathlib.Path("facts.json").write_text(json.dumps(facts, indent=1))


# ---- what today's programs must do ----


def without_a_node(services, facts):
    """These answers can come only from the released state."""
    for folder, status in ("fine", history.YES), ("quarantined", history.QUARANTINED):
        result = run(*CACHED, "--timeout=1", folder)
        check(result.status == status, f"the status cache, about {folder}: exit status {result.status}\n{result.text}")
    for name, text in (facts["hash"], REPORT), (facts["salted"], NAME):
        check(text in good("tally", "documents", "get", name).out, f"the document {name} is not {text!r}")

    if server.exists():
        services.start("server")
        until(lambda: services.tree_size("server", "/checkpoint") == facts["size"], "the server has its checkpoint")
    services.start("tiles", "witness")
    check(services.tree_size("tiles", "/checkpoint") == facts["size"], "the tile server lost its checkpoint")
    note = services.request("tiles", "/latest").text
    conflict = services.request("witness", "/add-checkpoint", f"old 0\n\n{note}".encode())
    check(
        (conflict.status, conflict.text) == (http.HTTPStatus.CONFLICT, f"{facts['size']}\n"),
        f"the witness forgot what it cosigned: {conflict.status} {conflict.text}",
    )


def saved_replay():
    return {path.name: path.read_bytes() for path in pathlib.Path("tiles/state").glob("*")}


def with_the_node(services, facts, released_replay):
    services.start("node")
    if any(pathlib.Path("cache").glob("members-*")):
        ask_known_members()  # first, because an answer replaces the cache's URL with that in the ledger
    services.start("gateway", "notifier", "console")
    retry = services.request("gateway", "/v1/commands/model-create", facts["command"])
    check(retry.json().get("index") == facts["index"], f"the sidecar forgot its event: {retry.status} {retry.text}")
    size = create_model("later", key="encrypted")
    good("tally", "documents", "check")
    good(*CACHED, "fine")

    until(lambda: "later" in notified(), "the notifier delivers the new event")
    check(notified() == [*DELIVERED, "queued", "missed", "later"], f"the notifier did not continue: {notified()}")

    wait_for_cosignature(services, size, facts["root"])
    check(f"auditing from record {facts['size']}\n" in services.log("witness"), "the witness audits from the start")
    check(released_replay and "from genesis" not in services.log("tiles"), "the tile server replays from the start")
    until(lambda: saved_replay() != released_replay, "the tile server saves its replay where the release did")

    def alerts():
        return re.findall(r'"subject": ?"model/([^"]+)"', services.log("witness"))

    until(lambda: "later" in alerts(), "the witness reports the new event")
    check(alerts()[-2:] == ["missed", "later"] and "fine" not in alerts(), f"the witness alerted about {alerts()}")
    check(services.metric("witness", "tally_witness_alerts_total") > len(alerts()), "the witness lost its alert queue")

    if server.exists():
        wait_for_server(services, size, facts["root"])
        check("from genesis" not in services.log("server"), "the server replays from the start")
        until(lambda: "later" in notified("server-messages"), "the server delivers the new event")
        check(notified("server-messages") == notified(), f"the server did not continue: {notified('server-messages')}")
        server.check_state(services, {facts["hash"]: REPORT, facts["salted"]: NAME})


def ask_known_members():
    """A gate finds the node that only its cache knows. The cache has no answer about this artifact."""
    answer = run(*CACHED, "--gate", "--cluster=" + no_node(), "offline")
    check(answer.status == history.UNKNOWN, f"the gate did not ask its known members:\n{answer.text}")


def send_outbox():
    good("tally", "outbox", "--send", "outbox")
    answer = run("tally", "check", "--environment=production", "offline")
    check(answer.status == history.FAILED, f"the outbox lost the failure:\n{answer.text}")
    name = hashlib.sha256(OFFLINE_REPORT.encode()).hexdigest()
    report = good("tally", "documents", "get", "--documents=uploads/store", name).out
    check(report == OFFLINE_REPORT, "the outbox lost the report")


def go_on(release):
    # The sidecar drops events after a day, by the time of their file, so the files get today's time.
    good("tar", "--touch", "-xJf", release / "services.tar.xz")
    facts = json.loads(pathlib.Path("facts.json").read_text())
    with Services(enter()) as services:
        replay = saved_replay()
        without_a_node(services, facts)
        with_the_node(services, facts, replay)
        if release == promises.last_release():
            for name, today in lists(services, facts).items():
                promises.compare(name, today)
        if os.path.exists("outbox"):
            send_outbox()
        services.stop(*(name for name in services.processes if name != "node"), "node")


def main():
    if sys.argv[1:]:
        folder, out = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
        os.chdir(folder)
        make(out)
        return
    archives = sorted(HERE.glob("*/services.tar.xz"))
    check(archives, "no release left the state of its services")
    for archive in archives:
        with tempfile.TemporaryDirectory(prefix="tally-released-") as folder, contextlib.chdir(folder):
            go_on(archive.parent)
        print(f"the services of {archive.parent.name} continue from their state")


if __name__ == "__main__":
    main()
