#!/usr/bin/env python3
"""Tests the console in Chromium with a trust file that requires an outside witness.

An approver signs with a passkey while the witness has cosigned nothing. The pages must say "not yet witnessed" and
report no failure, and must show the record as verified once a tile server has the cosignature."""

import io
import json
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import downloads
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.http_api import Client, sandbox
from runner.mock_witness import MockWitness
from runner.passkeys import Authenticator, enrol, localhost
from runner.person import Person
from runner.tile_server import free_address, tile_server
from support import check, good, run, until

HOST = free_address().partition(":")[0]
URL = "http://localhost:7700/"
QUORUM = 14  # lib/include/tally/err.h


def record(line):
    good("tally", *line.split(), "--key=alice", "--ack=committed")


def approve(person):
    """Approve version 1, and return the index of the record."""
    person.load(URL + "#/review/scorer/1/production", "[data-action=approve]")
    person.click("[data-action=approve]")
    person.click("#continue")
    person.step("confirm", "approve scorer 1 for production")
    person.click("#sign")
    person.step("allowed", "Not yet witnessed")
    person.save("[data-action=save-receipt]", "vote")
    check(run("tally", "verify", "vote").status == QUORUM, "the members' receipt is accepted")
    person.close()
    person.sees("main", "review", "signed by members")
    return good("tally", "verify", "--json", "--trust=members", "vote").json()["index"]


def the_notifier_delivers_the_request():
    command = ["/bin/sh", "-c", 'cat >> "$0"', str(Path("messages").resolve())]
    target = {"name": "inbox", "command": command, "types": ["request"], "start": "beginning"}
    Path("notify.yaml").write_text(json.dumps({"state": "notify-state", "targets": [target]}))
    Path("messages").touch()
    with subprocess.Popen(["tally", "notify", "--config=notify.yaml"], stdin=subprocess.DEVNULL) as process:
        try:
            until(lambda: "model/scorer" in Path("messages").read_text(), "the notifier delivers the request")
        finally:
            process.terminate()


def reloaded(person, index):
    person.load(URL + f"#/record/{index}", "main .callout")
    return person.browser.ask("document.querySelector('main').textContent")


def downloads_tell_what_is_witnessed():
    """A report reads the nodes, as its command does. The exported log must satisfy the whole trust file."""
    client = Client(f"{HOST}:7700")
    for report in "approvals", "totals":
        covers = downloads.fetch(client, report)[0]["covers"]
        check(not covers["complete"] and "not yet witnessed" in covers["reason"], covers)
    state, content = downloads.fetch(client, "log")
    check("auditor.example" in state["covers"]["cosigners"], state)
    zipfile.ZipFile(io.BytesIO(content)).extractall("log")
    good("tally", "audit", "--from-log=log")


def main():
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    with sandbox():
        shutil.copy(os.environ["TALLY_TRUST"], "members")
        witness, address = MockWitness(".", "auditor.example"), free_address()
        options = f"--add={witness.vkey}", f"--url={witness.url}", f"--log-url=http://{address}"
        good("tally", "trust", "witness", *options)
        documents = "--documents=" + os.environ["TALLY_DOCUMENTS"]
        with console(f"{HOST}:7700", f"http://{HOST}:7700/", documents), Browser(localhost(HOST)) as browser:
            Authenticator(browser)
            person = Person(browser, None)
            record("principal register --with=bob --principal=officer --kind=human")
            os.environ["TALLY_TRUST"], whole = str(Path("members").resolve()), os.environ["TALLY_TRUST"]
            enrol(browser, URL, "officer", ["alice", "bob"], "officer.pub")
            os.environ["TALLY_TRUST"] = whole
            record("role grant --with=bob --principal=officer --role=approver")
            record("register --model=scorer --version=1 --base=base/tiny-llama adapter")
            record("request --version=scorer/1 --environment=production --expires=1d")
            the_notifier_delivers_the_request()
            index = approve(person)
            person.visit(f"record/{index}", ".callout")
            person.sees("main", "record", "Not yet witnessed.")
            check(not browser.ask("document.querySelector('.mark.proven')"), "a record is marked as verified")

            with tile_server("tiles", address=address) as log:
                log.wait(index + 1)
                until(lambda: "auditor.example" in reloaded(person, index), "the page has the cosignature")
                person.sees("main", "record", "Verified.")
                good("tally", "report", "pack", "--version=scorer/1", "--out=pack")
                downloads_tell_what_is_witnessed()
            good("tally", "verify", "pack")
            check(not browser.ask("document.getElementById('failure').textContent"), "a failure is reported")


main()
