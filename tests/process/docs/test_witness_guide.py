#!/usr/bin/env python3
"""Goal: docs/guides/witness.md adds a witness to a restricted ledger, and reader certificates then suffice for its log.

Method: the reference's trial runs on a sandbox. Alice and the auditor follow the guide in their own folders, without
the root key. Then each kind of client reads with its certificate, and the server gets credentials that each fail one
check.
"""

import json
import os
import shutil
import ssl
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import DESCRIPTION
from runner.installation import (
    ADMINS,
    PEOPLE,
    Installation,
    certificate,
    install,
    read,
    reader_credential,
    tally,
    token_of,
)
from runner.pages import Shell, local_shell, steps_of
from runner.tile_server import Log
from support import SOURCE, check, good, run, until

STEPS = steps_of(Path(SOURCE, "docs/guides/witness.md"))
TRIAL = steps_of(Path(SOURCE, "docs/reference/witness.md"))
COMMANDS_MAX, NO_ACCESS = 8, 32
QUESTION = "--environment=production --base=./base live-adapter"
RECORDS = "tile/entries/000.p/1"
OPTION = "  log_readers: true\n"


def status(system: Installation, name: str, path: str = "latest") -> int:
    return int(system.visitor(reader_credential(name, system.url)).get(path).status)


def set_up(system: Installation, samples: Path) -> None:
    """Create a ledger with a model in production, and a server that does not admit readers yet."""
    for folder in "logs", "auditor":
        Path(folder).mkdir()
    for folder in "base", "live-adapter":
        shutil.copytree(samples / folder, folder)
    certificate("web-ca", "DNS:web-ca")
    system.issue_https_certificate()
    tally(f"setup --name=acme --policy=small --people={PEOPLE},carol:author --restrict-reading --server={system.url} "
          "--tls-cert=https.crt --tls-key=https.key", system.new_node()[1])  # fmt: skip
    Path("root").unlink()
    shutil.copy("ledger.genesis", "n1")
    system.start_node("n1")
    files = {"TRUST": "ledger.trust", "CERT": "alice.pem", "LOG_CA": "web-ca.crt", "KEY": "alice"}
    os.environ.update({f"TALLY_{name}": str(Path(file).resolve()) for name, file in files.items()})
    more = f"monitoring: {system.host}:7790\ntiles: {{interval: 100ms}}\nlog_ca: ../web-ca.crt\naccess_log: true\n"
    settings = read("server/server.yaml").replace(OPTION, "").replace("  document_readers: true\n", "")
    install("server/server.yaml", settings + more)
    system.start_server()
    tally(f"environment register --environment=production --kind=production {ADMINS}")
    tally("base register --base=tiny-llama --licence=apache-2.0 ./base")
    tally("model create --model=assistant --owner=alice --risk-tier=low --out=early.tlog-proof")
    tally("register assistant/1 --base=tiny-llama live-adapter")
    tally("request assistant/1 --environment=production")
    tally("approve assistant/1 --key=bob")
    tally("promote assistant/1 --environment=production")
    tally("reader issue serving --access=gate")
    tally("reader issue laptop --access=full --for=carol")
    tally("reader issue brief --access=full --valid=1s")


def the_operator_must_choose(system: Installation) -> None:
    refused = run("tally", "audit", f"--from-log={system.url}")
    check(refused.status == NO_ACCESS and "log_readers" in refused.err, refused.err)
    system.stop("server")
    install("server/server.yaml", read("server/server.yaml").replace("\naccess:\n", "\naccess:\n" + OPTION))
    system.start_server()


def follow_the_guide(system: Installation, alice: Shell, auditor: Shell) -> None:
    check(len(STEPS) <= COMMANDS_MAX, f"adding a witness takes {len(STEPS)} commands")
    places = {"scp ": "cp ", "~/.config/tally/acme/": "",
              "//witness.example": f"//{system.net}.101", "witness.example:": "auditor",
              "alice.acme.example:": "..", "root@tally.acme.example:/etc/tally-server/": "server"}  # fmt: skip
    auditor.type("unset TALLY_CERT TALLY_KEY TALLY_TRUST TALLY_CLUSTER")
    for mistake in "--passphrase-file=missing", "--url=ftp://127.0.0.1":  # neither blocks the next attempt
        auditor.type(f"tally witness init --name=a/w --trust=../ledger.trust {mistake} witness", status=1)
    install("auditor/passphrase", "a long passphrase\n")
    for step in STEPS:
        for shown, local in places.items():
            step.command = step.command.replace(shown, local)
        if step.command.startswith("tally witness run"):
            check("--passphrase-file" in auditor.type("tally witness run witness", status=1), "the key is encrypted")
        (alice if step.prompt == "alice" else auditor).follow(step)
    check(json.loads(auditor.type("tally witness status --json witness"))["cosigned"] > 0, "it cosigns")
    stranger = ssl.create_default_context()
    stranger.check_hostname, stranger.verify_mode = False, ssl.CERT_NONE
    check(Log(f"https://{system.net}.101:7901/", tls=stranger).get("metrics").status == 401, "its port is private")


def clients_need_no_token(system: Installation) -> None:
    tally("model create --model=second --owner=alice --risk-tier=low --out=second.tlog-proof")
    check("1 outside witness" in tally("verify --proof=second.tlog-proof").out, "the receipt is witnessed")
    tally("prove --refresh=early.tlog-proof")
    tally(f"audit --from-log={system.url}")
    tally("report pack --version=assistant/1 --out=pack")
    tally(f"check --cert=serving.pem {QUESTION}")
    tally(f"exec --cert=serving.pem {QUESTION} -- true")
    check("reader serving" in read("logs/server"), "the access log names the reader")

    system.issue_token("auditor")
    good("env", "TALLY_CERT=", "TALLY_LOG_TOKEN_FILE=auditor/token", "tally", "audit", f"--from-log={system.url}")
    receipt = system.visitor(token_of("auditor")).get("v1/receipts/1?witnessed=true")
    check(b"audit.example/witness" in receipt.body, f"the server reads with its own certificate: {receipt.body!r}")
    DESCRIPTION.update(system.visitor().get("v1/openapi.json").json())
    with system.api("auditor") as api:  # the server passes its certificate to the library, and has no TALLY_CERT
        api.ask("/v1/check", {"environment": "production", "version": "assistant/1"})


def nothing_else_opens(system: Installation) -> None:
    check([status(system, name, RECORDS) for name in ("alice", "serving")] == [200, 403], "a gate reads no records")
    for path in "v1/records/1", "v1/documents/" + "0" * 64, "":
        check(status(system, "alice", path) in (401, 403), f"a certificate does not open /{path}")
    tally("reader init --authority=other")
    tally("reader issue stranger --access=full --authority=other")
    valid = reader_credential("alice", system.url)
    for token, cause in (
        ("", "requires"),
        (reader_credential("alice", system.url, key="serving"), "signature"),
        (reader_credential("alice", system.url, version=2), "malformed"),
        (reader_credential("alice", system.url, life=-1), "clocks"),
        (reader_credential("alice", system.url, life=1500), "clocks"),
        (reader_credential("alice", system.url.replace(":7700", ":7701")), "origin"),
        (reader_credential("alice", system.url.replace(".100:", ".102:")), "origin"),
        (reader_credential("alice", system.url.replace("https", "http")), "origin"),
        (reader_credential("stranger", system.url), "does not admit"),
        (reader_credential("brief", system.url), "certificate has expired"),
        *((valid[:size], "malformed") for size in range(13, len(valid) - 4, 44)),
        ("tally_reader." + "A" * 8000, "malformed"),
    ):
        response = system.visitor(token).get("checkpoint")
        check(response.status == 401 and cause.encode() in response.body, f"{cause}: {response.body!r}")


def another_key_does_not_pass_for_the_witness(system: Installation) -> None:
    line = tally(f"witness init --name=other/witness --url=https://{system.net}.101:7901 unused").out
    tally("trust witness --trust=server/ledger.trust --need=1", f"--add={line}")
    until(lambda: "tiles.witness_ca" in read("logs/server"), "the server distrusts the certificate")
    system.distribute_trust("server")


def access_ends(system: Installation) -> None:
    check(all(status(system, name) == 200 for name in ("serving", "carol", "laptop")), "they read")
    check("log_readers" in tally(f"reader open --dry-run {ADMINS}").err, "opening warns that they would not")
    tally("reader renew witness")
    issued = tally("reader list --json").json()["certificates"]
    serial = next(one["serial"] for one in issued if one["name"] == "witness")
    Path("renewed/witness.pem").rename("auditor/witness.pem")
    tally(f"reader revoke witness --serial={serial} --key=alice")
    tally("reader revoke serving --key=alice")
    until(lambda: status(system, "serving") == status(system, "witness") == 401, "a revocation ends access")
    tally(f"principal suspend --principal=carol --cause=departure {ADMINS}")  # the witness has its new certificate
    for name in "carol", "laptop":
        until(lambda name=name: status(system, name, "tile/entries/000.p/1") == 401, "a suspension ends access")

    rule = "readers: [{ca: ../readers/readers.ca, names: ['tally:reader:tally-server'], access: full}]\n"
    system.stop("n1")
    install("n1/n1.yaml", read("n1/n1.yaml") + rule)
    system.start_node("n1")
    until(lambda: "admits nobody" in read("logs/server"), "the server sees the node's own rules")
    until(lambda: status(system, "alice") == 503, "it does not admit a reader whom the node refuses")


def main() -> None:
    system, failed = Installation(), True
    with tempfile.TemporaryDirectory(prefix="tally-witness-") as folder:
        os.chdir(folder)
        with local_shell() as shell:
            for step in TRIAL:
                if step.command == "tally sandbox stop":
                    shell.type(f"mkdir {folder}/samples; cp -r base live-adapter {folder}/samples")
                step.command = step.command.replace("127.0.0.1", f"{system.net}.200")
                shell.follow(step)
        try:
            set_up(system, Path("samples"))
            the_operator_must_choose(system)
            with local_shell(folder) as alice, local_shell(f"{folder}/auditor") as auditor:
                follow_the_guide(system, alice, auditor)
                clients_need_no_token(system)
                nothing_else_opens(system)
                another_key_does_not_pass_for_the_witness(system)
                access_ends(system)
            failed = False
        finally:
            system.close(failed=failed)


main()
