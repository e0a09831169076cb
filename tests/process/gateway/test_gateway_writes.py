#!/usr/bin/env python3
"""Goal: drafts, batches and the sidecar record what the command line would, exactly once.

Method: a real gateway signs for a service with a delegation, on three nodes. The gateway and the
leader are killed while eight writers retry. Responses are validated against the description.
"""

import base64
import hashlib
import http.client
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import DESCRIPTION, Client, plain, token
from schema_check import faults
from support import SOURCE, Cluster, check, digest, good, run, until

POLICY = """
name: writes
roles: [admin, approver, auditor, author, deployer, evaluator]
rules:
  - {id: 1100, permit: anybody}
  - id: 1101
    require: approvers_deprecate
    events: [version.deprecated]
    clauses:
      - actor_role: [approver]
"""
SIDECAR = ("--tokens=tokens", "--key=keys/ci", "--state=state")


def tally(line):
    return good("tally", *line.split())


def new_id():
    return f"{time.time_ns() // 10**6:012x}7{secrets.token_hex(2)[:3]}8{secrets.token_hex(8)[:15]}"


def creation(name):
    return {"model": name, "owner": "author", "risk-tier": "low"}


def files_of(folder):
    paths = (path for path in Path(folder).rglob("*") if path.is_file())
    return [
        {
            "path": str(path.relative_to(folder)),
            "size": path.stat().st_size,
            "sha256": hashlib.sha256(path.read_bytes()).hexdigest(),
        }
        for path in paths
    ]


class Gateway:
    def __init__(self, cluster):
        self.address = f"{urllib.parse.urlsplit(cluster.urls[0]).hostname}:7800"
        self.secret, self.process = token("ci", "full"), None

    def start(self):
        words = ["tally", "gateway", f"--listen={self.address}", *SIDECAR]
        words += ["--documents=store", "--upload-quota=10", "--trust=gateway.trust"]
        self.process = subprocess.Popen(words, stdout=subprocess.PIPE)
        check(self.process.stdout.readline(), "the gateway did not start")

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def ask(self, path, body, status=200):
        return Client(self.address, self.secret).ask(path, body, status).json()

    def command(self, name, options, status=200, **more):
        body = {"event_id": new_id(), "options": options, **more}
        return self.ask(f"/v1/commands/{name}", body, status)

    def upload(self, content):
        return self.ask("/v1/documents", content)["hash"]


def event_at(index):
    return tally(f"get --fresh --index={index} --json").json()["event"]["event"]


def set_up(key):
    good(Path(SOURCE, "cluster/sample-adapter"), "adapter")
    Path("store").mkdir()
    shutil.copy(os.environ["TALLY_TRUST"], "gateway.trust")
    tally("keygen --name=ci --out=keys/ci")
    events = "train,evaluate,release,retire,annotation.added"
    for who, line in (
        ("admin", "principal register --principal=ci --kind=service"),
        ("admin", "principal update --principal=ci --responsible=approver"),
        ("admin", "principal register --principal=own --kind=human"),
        ("admin", "key enrol --principal=ci --public-key=keys/ci.pub"),
        ("admin", "environment register --environment=production --kind=production"),
        ("approver", f"delegation grant --principal=ci --scope=model,base,dataset --events={events} --expires=1d"),
    ):
        tally(f"{line} --key=keys/{who} --ack=committed")
    enrolment = {"subject": "principal/own", "key_enrolled": {"public_key": public(key)}}
    Path("enrol.json").write_text(json.dumps(enrolment))
    tally("append enrol.json --key=keys/admin --ack=committed")


def public(key):
    return base64.b64decode(good("openssl", "pkey", "-in", key, "-pubout").out.split("\n")[1])[-32:].hex()


def new_key(path):
    good("openssl", "genpkey", "-algorithm", "ed25519", "-out", path)
    return path


def sign(key, message):
    Path("message").write_bytes(message)
    good("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", key, "-in", "message", "-out", "signature")
    return Path("signature").read_bytes().hex()


def unsafe_sidecars_are_refused(address):
    # The key does not exist, so nothing could listen even if a check were missing.
    usual = f"--listen={address} --tokens=tokens --key=absent --state=other"
    for options, says in (
        (usual.replace("--tokens=tokens", "--anonymous=gate"), "requires --tokens"),
        (usual.replace(" --state=other", ""), "requires --state"),
        (usual + " --anonymous=full", "--anonymous=full"),
        (usual + " --public-url=https://acme.example/", "--public-url"),
        (usual.replace(address, "0.0.0.0:0") + " --tls-cert=x --tls-key=x", "loopback"),
        (f"--listen={address} " + " ".join(SIDECAR), "another process"),
    ):
        result = run("tally", "gateway", *options.split(), timeout=30)
        check(result.status != 0 and says in result.text, f"{options}: {result.text}")


def registrations_equal_those_of_the_command(gateway):
    gateway.command("base-register", {"base": "b"}, artifact={"manifest_root": digest("b")})
    gateway.command("model-create", creation("m"))
    Path("adapter/__pycache__").mkdir()
    Path("adapter/__pycache__/x.pyc").write_text("ignored")
    Path("adapter/README.md").write_text("A card.")
    line = "register --model=m --version=0 --base=b adapter --key=keys/author --json"
    native = event_at(tally(line).json()["index"])
    aliases = native["artifacts"][0]["aliases"]
    weights = {"primary": [one["digest"] for one in aliases if one["kind"] == "weights-primary"]}
    gateway.upload(Path("adapter/adapter_config.json").read_bytes())
    gateway.upload(b"A card.")
    behaviour = tally("adapter root adapter --json").json()["behaviour"]
    check({"kind": "behaviour", "digest": behaviour} in aliases, aliases)
    artifact = {"files": files_of("adapter"), "weights": weights, "behaviour": behaviour}
    options = {"model": "m", "version": 1, "base": "b"}
    result = gateway.command("register", options, artifact=artifact)
    remote = event_at(result["index"])
    check(remote["artifacts"][0]["aliases"].pop()["kind"] == "uninspected", remote)
    for part in ("artifacts", "refs", "version_registered"):
        check(remote[part] == native[part], f"{remote[part]} is not {native[part]}")
    kinds = [one["kind"] for one in remote["commitments"]]
    check(kinds == ["model_card", "file_list", "texts"], kinds)
    texts = json.loads(tally(f"documents get {remote['commitments'][2]['hash']} --documents=store").out)["files"]
    check(texts["adapter_config.json"]["text"] == Path("adapter/adapter_config.json").read_text(), texts)
    Path("receipt").write_text(result["receipt"])
    tally("verify receipt --adapter=adapter")

    files = [{"path": "model.pt", "size": 1, "sha256": digest("p")}]
    bare = gateway.command("register", {**options, "version": 2}, artifact={"files": files})
    check("no weight digests" in str(bare["notes"]), bare)
    check(event_at(bare["index"])["version_registered"]["pickle"], "the pickle is not marked")
    for paths in (["/a"], ["a/../b"], ["a//b"], ["a", "A"], ["a", "a/b"], [".git/x"]):
        listed = [{**files[0], "path": path} for path in paths]
        gateway.command("register", options, 400, artifact={"files": listed})
    gateway.command("register", options, 400, artifact={**artifact, "manifest_root": digest("x")})
    gateway.command("register", options, 400)

    gateway.command("base-register", {"base": "hosted", "hosted": "openai/gpt-4o"})
    hosted = {**options, "version": "h1", "hosted": "ft:gpt-4o:acme::abc"}
    gateway.command("register", hosted, 400, artifact=artifact)
    recorded = event_at(gateway.command("register", hosted)["index"])["version_registered"]
    check(recorded["hosted"] == "openai:ft:gpt-4o:acme::abc", recorded)
    prompts = {"files": [{"path": "system.txt", "size": 1, "sha256": digest("p")}]}
    result = gateway.command("register", {**hosted, "version": "h2"}, artifact=prompts)
    check("files_root" in event_at(result["index"])["version_registered"], result)
    check(not event_at(result["index"])["version_registered"].get("pickle"), result)
    prompts["files"].append({"path": "x.pkl", "size": 1, "sha256": digest("x")})
    result = gateway.command("register", {**hosted, "version": "h3"}, artifact=prompts)
    check(event_at(result["index"])["version_registered"].get("pickle"), "the pickle is not flagged")


def data_sets_overlap(gateway):
    files = [{"path": f"{n}.csv", "size": 1, "sha256": digest(f"row {n}")} for n in range(199)]
    gateway.command("dataset-register", {"dataset": "old"}, artifact={"files": files[:100]})
    new = gateway.command("dataset-register", {"dataset": "new"}, artifact={"files": files[99:]})
    check("files in common with dataset/old" in str(new["notes"]), new)
    options = {"subject": "dataset/new", "licence": "mit", "file": digest("reasons")}
    body = {"event_id": new_id(), "options": options}
    check("correction_by_two" in str(gateway.ask("/v1/commands/correct", body, 422)), "one signer")


def documents_replace_files(gateway):
    content = b'{"accuracy": 0.93}'
    Path("report.json").write_bytes(content)
    options = {"version": "m/1", "category": "quality", "suite": "s"}
    for name in ("report", "tests", "commit", "documents"):
        gateway.command("evaluate", {**options, name: "report.json"}, 400)
    result = gateway.command("evaluate", {**options, "report": gateway.upload(content)})
    recorded = event_at(result["index"])["evaluation_recorded"]
    check(recorded["metrics"][0]["name"] == "accuracy", recorded)
    check(recorded["report_digest"] == hashlib.sha256(content).hexdigest(), recorded)
    check("store/" not in str(result["notes"]), f"a path of the server is shown: {result}")
    retried = {**options, "suite": "retried", "result": "passed", "report": gateway.upload(content)}
    gateway.command("evaluate", {**retried, "result": "failed"})
    check("'ran-again'" in gateway.command("evaluate", retried, 400)["detail"], "an old report is refused wrongly")
    gateway.command("evaluate", {**retried, "ran-again": True})
    nested = {**options, "report": gateway.upload(b'{"scores": {"auc": 0.5}, "time": 7}')}
    check("as in 'select' = 'scores/auc'" in str(gateway.command("evaluate", nested, 400)["detail"]), "no hint")
    problem = gateway.command("evaluate", {**nested, "select": "--select"}, 400)
    check("'select' names '--select'" in problem["detail"], problem)
    result = gateway.command("evaluate", {**nested, "select": "auc=scores/auc"})
    recorded = event_at(result["index"])["evaluation_recorded"]
    check([metric["name"] for metric in recorded["metrics"]] == ["auc"], recorded)
    table = gateway.upload(b"attribute,group,recall\nsex,F,0.7\nsex,M,0.8\n")
    recorded = event_at(gateway.command("evaluate", {**options, "report": table})["index"])["evaluation_recorded"]
    check([metric["group"] for metric in recorded["metrics"]] == ["F", "M"], f"not as in 0.6.0: {recorded}")
    request = {"version": "m/1", "environment": "production"}
    gateway.command("request", {**request, "reason-file": digest("absent")}, 404)
    note = gateway.upload(b"private")
    gateway.command("annotate", {"subject": "base/b", "kind": "note", "file": note})
    for line in ("request --ground=consent-withdrawn --due=1d", "execute --method=destroyed"):
        tally(f"erase {line} --subject=base/b --key=keys/admin --ack=committed")
    check(list(Path("store").rglob(note)), "the gateway's store should still have the document")
    gateway.command("request", {**request, "reason-file": note}, 404)
    gateway.command("export-record", {"log": "."}, 404)


def denials_and_retries(gateway):
    first = gateway.command("model-create", creation("once"), event_id=(used := new_id()))
    reordered = dict(reversed(creation("once").items()))
    retry = gateway.command("model-create", reordered, event_id=used)
    varying = {"receipt": "", "effects": ""}
    check(retry | varying == first | varying, f"{retry} is not {first}")
    gateway.command("model-create", creation("other"), 409, event_id=used)
    gateway.command("model-create", creation("x"), 400, event_id=used[:12] + "4" + used[13:])
    problem = gateway.command("model-create", creation("once"), 422, event_id=(free := new_id()))
    check(not problem["recorded"] and "receipt" not in problem, problem)
    problem = gateway.command("model-create", creation("once"), 422, event_id=free, record_denial=True)
    check(problem["recorded"] and problem["receipt"], problem)
    problem = gateway.command("deprecate", {"version": "m/2", "cause": "age"}, 422)
    check(problem["recorded"] and problem["failed_rules"][0]["name"] == "approvers_deprecate", problem)
    with ThreadPoolExecutor(8) as pool:
        same = new_id()
        twins = pool.map(lambda _: gateway.command("model-create", creation("twin"), event_id=same), range(8))
        check(len({result["index"] for result in twins}) == 1, "concurrent retries differ")
    return used


def callers_sign_for_themselves(gateway, key, ledger_id):
    def draft(name, options):
        body = {"command": name, "options": options, "actor": "own"}
        return gateway.ask("/v1/drafts", {**body, "signers": [{"public_key": public(key)}]})

    def batch(drafted, signer=key):
        leaf = hashlib.sha256(b"\0" + base64.b64decode(drafted["event"])).digest()
        check(leaf.hex() not in json.dumps(drafted), "the draft has a hash to sign")
        message = b"tally/sign/v1\n" + bytes.fromhex(ledger_id) + b"\1" + (1).to_bytes(8, "big") + leaf
        signature = {"public_key": public(key), "signature": sign(signer, message)}
        return {"events": [drafted["event"]], "signatures": [signature]}

    drafted = draft("model-create", creation("own"))
    check(drafted["expected"]["verdict"] == "allow", drafted)
    gateway.ask("/v1/batches", batch(drafted, new_key("other.pem")), 400)
    twice = batch(drafted)
    gateway.ask("/v1/batches", {**twice, "signatures": 2 * twice["signatures"]}, 400)
    first = gateway.ask("/v1/batches", batch(drafted))["outcomes"][0]
    check(gateway.ask("/v1/batches", batch(drafted))["outcomes"][0]["index"] == first["index"], first)
    again = draft("model-create", creation("own"))
    check(again["expected"]["precondition"], again)
    check(gateway.ask("/v1/dry-runs", {"event": again["event"]}) == again["expected"], "the dry run differs")
    gateway.ask("/v1/dry-runs", {"event": "CAE="}, 400)
    problem = gateway.ask("/v1/batches", batch(again), 422)
    check(problem["recorded"] and problem["outcomes"][0]["verdict"] == "deny", problem)
    reasoned = draft("request", {"version": "m/1", "environment": "production", "reason": "ready"})
    salted = b"tally/commitment/v1\0" + bytes.fromhex(reasoned["salts"][0]["salt"]) + b"ready"
    check(hashlib.sha256(salted).digest() in base64.b64decode(reasoned["event"]), reasoned)


def each_command_has_its_own_request(gateway, key):
    def request(path):
        return plain(DESCRIPTION["paths"][path]["post"]["requestBody"]["content"]["application/json"]["schema"])

    schemas = DESCRIPTION["components"]["schemas"]
    for choice in schemas["Options"]["anyOf"]:
        general = schemas[choice["$ref"].split("/")[-1]]
        for route in "commands", "drafts", "dry-runs/commands", "dry-runs/drafts":
            options = request(f"/v1/{route}/{general['x-tally-command']}")["properties"]["options"]["properties"]
            check(list(options) == list(general["properties"]), choice)
            check(all(isinstance(one.get("type"), str) for one in options.values()), options)
    check(not {"oneOf", "anyOf"} & set(request("/v1/check")), "generators give the body of a check no type")
    body = {"options": creation("typed"), "actor": "own", "signers": [{"public_key": public(key)}]}
    for path in "/v1/drafts/model-create", "/v1/dry-runs/drafts/model-create":
        check(not faults(request(path), body), path)
        check(gateway.ask(path, body)["expected"]["verdict"] == "allow", path)
        for wrong in {"risk-tier": "lo"}, {"onwer": "author"}:
            misspelt = {**body, "options": creation("typed") | wrong}
            check(faults(request(path), misspelt), wrong)
            gateway.ask(path, misspelt, 400)
        gateway.ask(path, {**body, "command": "model-update"}, 400)
    gateway.ask("/v1/drafts/none", body, 404)


def errors_name_members(gateway, key):
    client = Client(gateway.address, gateway.secret)  # it fails if a response names a flag

    def said(command, options):
        body = {"options": options, "actor": "own", "signers": [{"public_key": public_key}]}
        if "artifact" in schemas[command.title().replace("-", "") + "Draft"]["properties"]:
            body["artifact"] = {"manifest_root": digest("members")}
        client.send("POST", path := f"/v1/dry-runs/drafts/{command}", body)
        answer = client.receive("POST", path).json()
        return " ".join([answer.get("detail", ""), *answer.get("notes", [])])

    schemas, public_key = DESCRIPTION["components"]["schemas"], public(key)
    known = {"version": "m/1", "subject": "model/m", "expires": "1d", "due": "1d", "review-due": "1d"}
    for schema in (one for name, one in schemas.items() if name.endswith("Arguments")):
        command, members = schema["x-tally-command"], schema["properties"]
        valid = {
            name: known.get(name) or one.get("enum", [digest("x") if "pattern" in one else one.get("minimum", "m")])[0]
            for name, one in members.items()
            if name in schema["required"]
        }
        for options in {}, valid, *({**valid, name: value} for name in members for value in ("?", True)):
            text = said(command, options)
            if not options and valid:
                check(" missing" in text and all(f"'{name}'" in text for name in valid), f"{command}: {text}")
    evaluation = {"version": "m/1", "category": "quality"}
    for command, options, says in (
        ("model-create", creation("x") | {"risk-tier": "--low %s"}, "'risk-tier' = --low %s: the value must be"),
        ("model-create", creation("x") | {"--owner": "x"}, "'--owner': no such option"),
        ("evaluate", evaluation, "'suite', 'tests' and 'result' (or 'metrics') are missing"),
        ("evaluate", evaluation | {"attach": "yes"}, "'attach' must be true or false"),
    ):
        check(says in (text := said(command, options)), text)
    text = run("tally", "model", "create", "--model=x", "--owner=author", "--risk-tier=lo", "--key=keys/author").text
    check("--risk-tier=lo: the value must be" in text, text)


def a_changed_trust_file_applies(gateway):
    trust = Path("gateway.trust")
    original = trust.read_text()
    witness = tally("witness init --name=audit.example/witness witness").out.strip()
    good("tally", "trust", "witness", f"--trust={trust}", f"--add={witness}", f"--log-url=http://{gateway.address}/")
    check(gateway.command("model-create", creation("witnessed")).get("unwitnessed"), "the new witness is ignored")
    trust.write_text("damaged\n")
    gateway.command("model-create", creation("repaired"), 500)
    trust.write_text(original)
    check("unwitnessed" not in gateway.command("model-create", creation("repaired")), "the removed witness counts")

    def write(number):
        return gateway.command("model-create", creation(f"meanwhile-{number}"))["index"]

    with ThreadPoolExecutor(4) as pool:
        indexes = set()
        for number, index in enumerate(pool.map(write, range(16))):
            indexes.add(index)
            Path("next.trust").write_text(f"{original}# {number}\n")
            Path("next.trust").replace(trust)
    check(len(indexes) == 16, "a change of the file has disturbed a write")


def kills_leave_one_record(gateway, cluster):
    indexes, stop, deadline = {}, [], time.monotonic() + 120

    def attempt(body):
        client = Client(gateway.address, gateway.secret)
        try:
            client.send("POST", "/v1/commands/annotate", body)
            response = client.receive("POST", "/v1/commands/annotate")
        except (OSError, http.client.HTTPException):
            return None
        check(response.status in (200, 503, 504), f"{response}")
        return response.status == 200 and response.json()["index"]

    def write():
        while not stop and time.monotonic() < deadline:
            options = {"subject": "model/m", "kind": "kill", "file": digest("note")}
            body = {"event_id": new_id(), "options": options}
            indexes[body["event_id"]] = until(lambda body=body: attempt(body), "a receipt")

    def progress():
        goal = len(indexes) + 16
        until(lambda: len(indexes) >= goal, "further receipts")

    with ThreadPoolExecutor(8) as pool:
        writers = [pool.submit(write) for _ in range(8)]
        try:
            for _ in range(3):
                progress()
                gateway.kill()
                gateway.start()
            progress()
            leader = next(node for node in cluster.status()["nodes"] if node["role"] == "leader")
            cluster.local("kill", "--node=" + leader["name"])
            progress()
        finally:
            stop.append(True)
        for writer in writers:
            writer.result()
    lines = tally("log --fresh --json --type=annotation.added --subject=model/m").out.splitlines()
    found = [(one["event"]["event"]["event_id"], one["index"]) for one in map(json.loads, lines)]
    check(sorted(found) == sorted(indexes.items()), "the records are not exactly the requests")


def main(cluster):
    os.chdir(cluster.dir)
    os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("native"))
    key = new_key("own.pem")
    set_up(key)
    gateway = Gateway(cluster)
    gateway.start()
    try:
        unsafe_sidecars_are_refused(gateway.address)
        registrations_equal_those_of_the_command(gateway)
        data_sets_overlap(gateway)
        documents_replace_files(gateway)
        used = denials_and_retries(gateway)
        callers_sign_for_themselves(gateway, key, cluster.status()["ledger_id"])
        each_command_has_its_own_request(gateway, key)
        errors_name_members(gateway, key)
        a_changed_trust_file_applies(gateway)
        kills_leave_one_record(gateway, cluster)
        gateway.command("model-create", creation("other"), 409, event_id=used)
        gateway.kill()
        Path("state").rename("lost")
        gateway.start()
        gateway.command("model-create", creation("once"), 409, event_id=used)
    finally:
        gateway.kill()


if __name__ == "__main__":
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(POLICY)
        policy.flush()
        with Cluster(options=["--policy=" + policy.name]) as running:
            main(running)
