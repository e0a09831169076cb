#!/usr/bin/env python3
"""Tests the subject as an argument, the environment of the only open request, and a sandbox's keys after `cd`.

A short form records what the long one does, and no path is taken for a name.
"""

import json
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import check, good, run

INVALID, NOT_FOUND, SIGNERS, USAGE = 1, 7, 25, 64
SUBJECT = re.compile(r"(--[a-z]+)=(\S+) is missing; give the option, or (?!MODEL/VERSION)\S+ as the first argument")


def expect(status, line, *texts):
    result = run("tally", *line.split())
    said = all(text in result.text for text in texts)
    check(result.status == status and said, f"{line}: {result.status}\n{result.text}")
    return result


def every_command():
    """A name replaces the option and nothing else, and a path never does. Without a ledger, nothing is recorded."""
    count = 0
    for section in good("tally", "help", "--markdown").out.split("\n### tally ")[1:]:
        command = section.partition("\n")[0]
        if not re.search(rf"usage: tally {command} (?!MODEL/VERSION)[A-Z]", section):
            continue

        def said(*words, command=command):
            result = run("env", "-u", "TALLY_CLUSTER", "tally", *command.split(), *words)
            check(result.status == USAGE, f"{command} {words}: {result.text}")
            return result.err

        option, form = SUBJECT.search(said()).groups()
        name = "m/r1" if form == "MODEL/RUN" else "n1"
        check(said(name) == said(f"{option}={name}"), f"{command}: {said(name)}")
        check("unexpected argument" in said("./base", "./base"), f"{command} takes a path for a name")
        check("unexpected argument" in said(f"{option}={name}", name, name), f"{command} takes two names")
        count += 1
    check(count > 55, f"only {count} commands take a name")


def drafts():
    varying = {"claimed_time_ms": 0, "commitments": []}
    for short, long in (
        ("model create base --owner=alice --risk-tier=low", "model create --model=base --owner=alice --risk-tier=low"),
        ("base register b2 adapter", "base register --base=b2 adapter"),
        ("base register gpt --hosted=openai:gpt-4o", "base register --base=gpt --hosted=openai:gpt-4o"),
        ("code register base ./base", "code register --code=base base"),
        ("principal suspend bob --cause=investigation", "principal suspend --principal=bob --cause=investigation"),
        ("alias set assistant/1 --alias=a", "alias set --model=assistant --version=assistant/1 --alias=a"),
        ("alias set --version=model/assistant/version/1 --alias=a", "alias set assistant assistant/1 --alias=a"),
        ("deploy retire endpoint/chat", "deploy retire --endpoint=chat"),
        ("deploy retire assistant/1 chat", "deploy retire --endpoint=chat --version=assistant/1"),
        ("deploy retire chat assistant/1", "deploy retire --endpoint=chat --version=assistant/1"),
    ):
        one, other = (expect(0, f"{line} --draft").json() | varying for line in (short, long))
        check(one == other, f"{short}: {one} differs from {other}")


def paths():
    expect(USAGE, "dataset register adapter", "--dataset=NAME is missing")
    expect(USAGE, f"dataset register {'ab' * 32}", "--dataset=NAME is missing")
    expect(USAGE, "dataset register adapter base", "can be a name or an artifact")
    expect(USAGE, "dataset register loans", "DIR|ROOT is missing")
    expect(USAGE, "policy publish policy.yaml", "--file")
    expect(USAGE, "model create Scorer", "a-z")


def missing_options():
    expect(USAGE, "model create m", "--owner=NAME is missing", "--risk-tier=WORD is missing", "low, medium, high")
    expect(USAGE, "register scorer/1", "--base=NAME|DIR is missing", "DIR is missing")
    expect(USAGE, "base register", "--base=NAME is missing", "DIR|ROOT is missing")
    expect(USAGE, "deploy activate", "--endpoint=NAME is missing", "--root=DIR|ROOT is missing")
    expect(INVALID, "check", "--environment", "DIR")
    expect(INVALID, "gateway --key=alice", "requires --state", "requires --tokens")


def environments():
    only = "the only open request, which is for"
    promote = "promote scorer/1 --key=carol"
    expect(0, "environment register eu --kind=production --with=bob")
    expect(0, "register scorer/1 --base=tiny-llama adapter")
    expect(USAGE, promote, "no request is open")
    expect(USAGE, f"{promote} --once", "no request is open")
    expect(0, "request scorer/1 --environment=production")
    expect(USAGE, f"{promote} --recipe=r", "--environment=NAME is missing", "production, eu")
    for line in "ask scorer/1 --comment=Why?", "reject scorer/1 --cause=safety":
        expect(0, f"{line} --key=bob --dry-run", f"{only} production")
    expect(0, "approve scorer/1 --key=bob --json --verbose", f"{only} production")
    request = expect(0, "request scorer/1 --environment=eu --json").json()["event_hash"]
    expect(USAGE, promote, "2 open requests", "production", "eu")
    expect(INVALID, "approve scorer/1 --key=bob", "--environment")
    check(only not in expect(0, "approve scorer/1 --key=bob --environment=eu --verbose").text, "a needless note")
    expect(0, f"{promote} --request={request} --dry-run", "scorer/1 for eu")
    expect(0, "withdraw scorer/1 --environment=eu")

    # A retry completes the promotion that was signed, although another request is open by then.
    pending = expect(SIGNERS, f"{promote} --with=bob.pub --json --verbose", f"{only} production").json()["pending"]
    expect(0, "request scorer/1 --environment=eu")
    expect(0, f"sign --key=bob {pending}")
    expect(0, f"{promote} --with=bob.pub", "scorer/1 for production")
    expect(USAGE, f"{promote} --once", "an earlier promotion in another environment")
    expect(0, "withdraw scorer/1 --environment=eu")
    expect(0, "check adapter --environment=production")
    check(run("tally", "check", "adapter", "--environment=eu").status != 0, "another environment is approved")
    expect(0, f"{promote} --once", "production", "nothing was recorded")
    expect(0, "withdraw scorer/1 --approval --environment=production --key=bob")
    expect(USAGE, f"{promote} --once", "no request is open")


def keys_elsewhere(home):
    sandbox = os.environ["TALLY_SANDBOX"]
    os.chdir(home)
    Path("bob").mkdir()
    expect(0, "whoami --key=bob", "principal/bob")
    expect(0, "revoke scorer/1 --cause=safety --key=bob --with=carol:approve,alice.pub --dry-run")
    expect(NOT_FOUND, "whoami --key=./carol")
    shutil.copy(f"{sandbox}/alice", "carol")
    expect(0, "whoami --key=carol", "principal/alice")
    shutil.copy(os.environ["TALLY_TRUST"], "other.trust")
    expect(NOT_FOUND, "model update scorer --owner=bob --key=alice --trust=other.trust", "secret key")


def main():
    with tempfile.TemporaryDirectory() as home:
        dump = "import json, os; print(json.dumps(dict(os.environ)))"
        script = f'eval "$(tally sandbox start --dir="$0/box")" && python3 -c "{dump}"'
        os.environ.update(json.loads(good("sh", "-c", script, home).out))
        try:
            os.chdir(os.environ["TALLY_SANDBOX"])
            every_command()
            drafts()
            paths()
            missing_options()
            environments()
            keys_elsewhere(home)
        finally:
            os.chdir(home)
            good("tally", "sandbox", "stop")


main()
