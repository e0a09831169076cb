#!/usr/bin/env python3
"""Goal: features that work alone also work together. On a ledger that has every kind of artifact, finding and warning,
everything that reads gives the answers of `tally check`, and every stop is recorded and has its effect.

Method: runner/everything.py builds the ledger, everything_reads.py reads it, and everything_stops.py stops what is
left. The commands, routes, event types, reasons and warnings come from the product's own lists, so a new one fails
this test until it is covered or is classified below.
"""

import base64
import json
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import everything
from runner import everything_reads as reads
from runner.everything import AZURE, CASES, PRODUCTION, ask, by, process, subject, tally, write
from runner.everything_stops import ALL_STOPS, stop_artifacts_and_people, stop_readers
from runner.http_api import DESCRIPTION, Client
from support import SOURCE, check, run, until

# Commands that read and are not in the table. The last four are presets, whose parts `tally serve` runs here.
SERVERS = "serve, witness run, cluster watch, help, completion, man, console, gateway, tiles, notify"
# Commands that take no permission away: they give one, record a fact, or work only on local files.
# `cluster remove` needs more nodes, and is in test_members.py. `sign` and `outbox` pass on any event.
OTHER_COMMANDS = """
    register, request, approve, promote, model create, base register, dataset register, code register, change request,
    run start, run complete, run fail, attest, annotate, ask, answer, recipe propose, recipe approve,
    environment register, endpoint register, deploy start, deploy activate, alias set, observe, anchor, release,
    dataset release, override, correct, retract, incident update, incident close, breakglass open, breakglass review,
    documents add, documents upload, documents restore, documents purge, retention set, hold release, erase request,
    erase execute, export record, console link, keygen, key passphrase, principal register, principal update,
    principal name, principal reinstate, organisation register, key invite, key enrol, role grant, delegation grant,
    policy compile, setup, serve init, genesis new, genesis sign, genesis seal, trust require, trust witness,
    trust documents, reader init, reader issue, reader renew, reader open, cluster add, cluster promote, cluster remove,
    cluster move, cluster transfer, snapshot restore, cluster recover, cluster acknowledge, bench, gateway token,
    witness init, witness accept, sign, outbox, sandbox start, sandbox stop, import, principal offboard,
    principal onboard, account bind, account erase, account block,
    signer, signer add, login, enforcement, context, invite, join"""
# Event types that no command of `tally help --signatures` records, and that are not stops.
OTHER_EVENTS = {"ledger.genesis", "ledger.member_changed", "ledger.upgraded", "ledger.recovered"}
HIDDEN_STATES = {"retracted"}  # lists omit these by default; test_retract.py covers them
UNKNOWN = 23


def listed(page, start, end):
    """The code words in the first or second column of the table between two texts of a reference page."""
    text = Path(SOURCE, "docs", page).read_text(encoding="utf-8").partition(start)[2].partition(end)[0]
    return [re.findall("`([^`]+)`", line) for line in text.splitlines() if line.startswith("| `")]


def require(what, wanted, covered):
    check(wanted, f"the product lists no {what}")
    check(wanted <= covered, f"these {what} are not covered or classified here: {sorted(wanted - covered)}")


def the_tables_are_complete():
    commands = set(re.findall(r"^### tally (.+)$", tally("help --markdown").out, re.MULTILINE))
    named = {name.strip() for name in f"{SERVERS},{OTHER_COMMANDS}".split(",")}
    named |= {read.name for read in reads.COMMANDS} | {stop.command for stop in ALL_STOPS}
    require("commands", commands, named)
    check(named == commands, f"these commands do not exist: {named - commands}")
    check("report inventory" in tally("man").out, "the manual page lacks a command")

    table = tally(f"help --signatures={SOURCE}/tools/policies/default.yaml").out
    with_command = set(re.findall(r"^\| `[a-z ]+` \| `(\S+)`", table, re.MULTILINE))
    events = {event["name"] for event in tally("events --json").json()["events"]}
    require("event types", events, with_command | OTHER_EVENTS | {stop.event for stop in ALL_STOPS})

    description = tally("gateway --openapi").json()
    routes = {path for path, methods in description["paths"].items() if "get" in methods}
    parts = listed("reference/server.md", "| Part |", "## Shutdown")
    routes |= {word for row in parts for word in row if word[0] == "/"}
    for source in Path(SOURCE, "tools/server").rglob("*.c"):
        routes |= set(re.findall(r'"(/api/[a-z/-]+)",', source.read_text(encoding="utf-8")))
    check("/api/status" in routes, "the console's table of routes was not found")
    prefixes = {"/api/", "/v1/", "/v1/documents", "/v1/purges/"}
    routes.remove("/api/verifier/file")  # it reads no ledger, and an installation may lack its file
    routes.remove("/join/")  # it reads no ledger either; see test_join.py
    require("routes", routes - prefixes, {read.name for read in reads.ROUTES})


def all_answers():
    return {subject(name): ask(name) for name in CASES}


def each_case_has_its_answer(answers):
    for name, case in CASES.items():
        answer = answers[subject(name)]
        check((answer["reason"], answer["version"]) == (case.reason, subject(name)), f"{name}: {answer}")
        warnings = {"unacknowledged_recovery", *case.warnings.split()}
        check(case.reason or (answer["verified"] and reads.warning_types(answer) == warnings), f"{name}: {answer}")


def every_kind_occurs(answers, api):
    """A strict check examines the files only if the ledger has no warning, so this acknowledges the recovery."""
    by("admin", "cluster acknowledge --ledger=demo")
    check(ask("adapter", "--strict")["approved"], "a strict check refuses a version without warnings")
    write("adapter/__pycache__/loader.pyc", "code")
    seen = [*answers.values(), tally(f"check {PRODUCTION} --json holdout", UNKNOWN).json()]
    seen += [ask("adapter", "--base=base-large"), ask("adapter", "--strict"), ask("misstated", "--strict")]
    seen += [tally("check --endpoint=chat --json adapter").json()]  # it is not deployed there
    seen += [tally(f"check {PRODUCTION} --json --hosted={AZURE} --any-prompt").json()]  # `silenced` is stopped
    reasons = {row[0] for row in listed("spec/eligibility.md", "| Reason |", "\n\n")}
    require("reasons", reasons, {answer["reason"] for answer in seen})
    warnings = {row[0] for row in listed("spec/eligibility.md", "### Warnings", "\n## ")}
    require("warnings", warnings, set().union(*map(reads.warning_types, seen)))

    items = list(reads.objects([api.ask(f"/v1/{name}?limit=100").json() for name in ("versions", "bases", "datasets")]))
    for schema, member in ("ItemFinding", "kind"), ("VersionItem", "state"):
        values = DESCRIPTION["components"]["schemas"][schema]["properties"][member]["enum"]
        require(f"values of {schema}.{member}", set(values) - HIDDEN_STATES, {item.get(member) for item in items})


def request_a_signature(api):
    line = "revoke --version=zoo/quarantined --cause=security --key=keys/bob --with=keys/carol.pub --out=half"
    run("tally", *line.split())  # Bob's own quarantine stands, so no answer changes
    api.ask("/v1/signature-requests", {"pending": base64.b64encode(Path("half.pending").read_bytes()).decode()})


def notified(*words):
    def has_all():
        messages = Path("messages").read_text(encoding="utf-8").splitlines()
        return any(all(word in message for word in words) for message in messages)

    until(has_all, f"a notification with {words}")


def witnessed():
    size = len(everything.records(""))
    until(lambda: tally("witness status --json witness").json()["audited"] >= size, "the witness audits the log")


def main():
    the_tables_are_complete()
    with everything.recovered_ledger() as host:
        everything.build()
        tally("reader init")
        for name, access in ("admin", "full"), ("gate", "gate"):
            tally(f"reader issue {name} --access={access} --out={name}.pem")
        tally("witness init --name=audit.example/witness witness")
        write("messages", "")
        target = {"name": "all", "start": "beginning", "command": ["/bin/sh", "-c", "cat >>messages"]}
        settings = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": os.environ["TALLY_TRUST"], "state": "server"}
        settings |= {"listen": f"{host}:7700", "monitoring": f"{host}:7790", "access": {"anonymous": "full"}}
        settings |= {"documents": {"folder": "documents"}, "tiles": {"interval": "100ms"}}
        write("server.yaml", json.dumps(settings | {"notify": {"targets": [target]}}))
        witness = f"witness run --from-log=http://{host}:7700/ --listen={host}:7901 --interval=100ms witness"
        with process("server.log", "tally", "serve", "--config=server.yaml"):
            until(lambda: "http://" in Path("server.log").read_text(encoding="utf-8"), "the server listens")
            with process("witness.log", "tally", *witness.split()):
                read_and_stop(host)
        stop_readers()


def read_and_stop(host):
    answers, values = all_answers(), reads.facts()
    each_case_has_its_answer(answers)
    request_a_signature(Client(f"{host}:7700"))
    witnessed()
    reads.run_commands(values, answers)
    reads.watch_cluster()
    reads.get_routes(host, values, answers)
    notified('"finding"', subject("revoked"))
    notified('"mismatch"', "endpoint/fleet")
    every_kind_occurs(answers, Client(f"{host}:7700"))

    stop_artifacts_and_people()
    answers = all_answers()
    notified('"finding"', "base/mini")
    witnessed()
    tally(f"report pack {PRODUCTION} --out=last")
    for line in "report live", "report inventory", "verify last":
        reads.check_answers(f"tally {line} after the stops", tally(line + " --json").json(), answers, 25)
    reads.check_answers("/v1/status after the stops", Client(f"{host}:7700").ask("/v1/status").json(), answers, 25)


if __name__ == "__main__":
    main()
