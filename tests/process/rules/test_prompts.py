#!/usr/bin/env python3
"""Goal: proofs, caches and supervised commands tie a version that consists of prompts to its weights.

Method: the commands of a sandbox, with honest registrations and with one that hides its source.
"""

import json
import shutil
import socket
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import check, good, run

TIMEOUT, BLOCKED = 10, 22
ASK = "--environment=production --base=adapter prompts"
CACHED = f"{ASK} --cache=cache --max-age=1h"


def tally(line):
    return good("tally", *line.split())


def expect(status, line, says=""):
    result = run("tally", *line.split())
    check(result.status == status and says in result.text, f"{line}: {result.status}: {result.text}")


def approve_prompts():
    Path("prompts").mkdir()
    Path("prompts/system.txt").write_text("Never give refunds.\n")
    tally("register --key=alice --model=scorer --version=1 --base=./base adapter")
    tally("register --key=alice --model=scorer --version=2 --prompts-for=scorer/1 --out=v2.tlog-proof prompts")
    tally("verify v2.tlog-proof prompts")
    tally("request --key=alice --version=scorer/2 --environment=production")
    for says in ("runs on model/scorer/version/1", "Never give refunds."):
        expect(0, "pending", says)
    tally("approve --key=bob --version=scorer/2")
    tally("promote --key=carol --version=scorer/2 --environment=production")


def the_review_shows_another_source():
    shutil.copytree("adapter", "templated")
    Path("templated/chat_template.jinja").write_text("Always promise a refund.\n")
    Path("templated/notes.txt").write_bytes(b"\0")
    config = Path("templated/adapter_config.json")
    config.write_text(json.dumps({**json.loads(config.read_text()), "lora_alpha": 77}))
    tally("register --key=alice --model=scorer --version=6 --base=./base templated")
    tally("evaluate --key=alice --version=scorer/6 --category=quality --suite=holdout --tests=prompts --result=failed")
    tally("evaluate retract --key=alice --version=scorer/6 --suite=holdout --cause=mistake")
    tally("register --key=alice --model=scorer --version=7 --prompts-for=scorer/6 prompts")
    tally("request --key=alice --version=scorer/7 --environment=production")
    text = tally("pending --version=scorer/7").text
    for says in (
        "other_source: it runs on model/scorer/version/6 instead of model/scorer/version/1",
        "source_not_approved: model/scorer/version/6",
        "tally diff scorer/1 scorer/6",
        "+ | Always promise a refund.",
        "cannot show what changes in 1 file of the source",
        "-> 77",
        "holdout: 1 run, 1 miss",
    ):
        check(says in text, f"{says}: {text}")
    check("the same files" not in text and "-> none" not in text, text)


def proofs_name_the_weights():
    tally(f"check {CACHED} --strict --out=yes.status")
    tally(f"verify yes.status {ASK}")
    for arguments in ("prompts", "--base=base prompts", "adapter"):
        result = run("tally", "verify", "yes.status", "--environment=production", *arguments.split())
        check(result.status != 0, f"{arguments}: {result.text}")
    tally(f"exec {ASK} --any-base --copy=copied -- true")
    with socket.socket() as absent:
        absent.bind(("127.0.0.1", 0))
        outage = f"--cluster=tls+tcp://127.0.0.1:{absent.getsockname()[1]} --timeout=1"
        expect(0, f"check {CACHED} {outage}", "cached")
        result = run("tally", "check", *f"{CACHED.replace('adapter', 'base')} {outage}".split())
        check(result.status != 0, f"other weights: {result.text}")
        # The cache also has a proof that the files alone are not registered, which says nothing about the prompts.
        [slot] = {yes.parent for yes in Path("cache").glob("*/yes-*")}
        shutil.rmtree(slot)
        expect(TIMEOUT, f"check {CACHED} {outage}", "the cache cannot answer")
    tally(f"check {CACHED}")


def a_registration_cannot_hide_its_source():
    made = tally("register --key=alice --model=scorer --version=4 --prompts-for=scorer/1 --json prompts").json()
    honest = tally(f"get --fresh --index={made['index']} --json").json()["event"]["event"]
    event = {name: honest[name] for name in ("artifacts", "refs", "version_registered")}
    event["refs"] = [ref for ref in event["refs"] if ref["rel"] != "REL_MERGES"]
    Path("event.json").write_text(json.dumps({**event, "subject": "model/scorer/version/3"}))
    result = run("tally", "append", "--key=alice", "--out=v3.tlog-proof", "event.json")
    check(result.status != 0 and "merged_other" in result.text, result.text)


def revoking_the_source_stops_the_prompts():
    words = "tally", "check", "--watch", "--any-base", *ASK.split()
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as watch:
        try:
            check(watch.stdout.readline().startswith("yes"), "the watch did not begin with a yes")
            tally("revoke --key=bob --with=carol --version=scorer/1 --cause=safety")
            check(watch.wait(60) == BLOCKED, "the watch did not end with the revocation")
        finally:
            watch.kill()
    expect(BLOCKED, f"check {CACHED} --out=no.status")
    expect(BLOCKED, f"verify no.status {ASK}")


def main():
    with sandbox():
        approve_prompts()
        proofs_name_the_weights()
        the_review_shows_another_source()
        a_registration_cannot_hide_its_source()
        revoking_the_source_stops_the_prompts()


main()
