#!/usr/bin/env python3
"""Goal: every output that has a no names its cause in fields, and all of them name the same.

Method: stop versions of a sandbox in different ways, and compare each command's JSON with the record of the stop.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import check, good, run

WHERE = "--environment=production"


def tally(line):
    return good("tally", *line.split())


def answer(line):
    result = run("tally", *line.split(), "--json")
    check(result.out.startswith(("{", "[")), f"{line}: {result.text}")
    return result.json()


def register(name):
    Path(name).mkdir()
    Path(name, "prompt.txt").write_text(f"You are {name}.")
    tally(f"register --key=alice scorer/{name} --prompts-for=smol {name}")


def deploy(name):
    register(name)
    root = answer(f"check --version=scorer/{name} {WHERE}")["manifest_root"]
    tally(f"request --key=alice scorer/{name} {WHERE}")
    tally(f"approve --key=bob scorer/{name}")
    tally(f"promote --key=carol scorer/{name} {WHERE}")
    tally(f"endpoint register --key=alice --endpoint={name} --kind=online {WHERE}")
    tally(f"deploy start --key=carol --endpoint={name} --version=scorer/{name}")
    tally(f"deploy activate --key=carol --endpoint={name} --root={root}")


def causes_in(value):
    """Yield each cause of a no, at any depth."""
    if isinstance(value, dict):
        if isinstance(value.get("cause"), dict):
            yield value["cause"]
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from causes_in(item)


def everywhere(name, kind, record):
    subject = f"model/scorer/version/{name}"
    want = {"kind": kind, "record": record, "subject": subject, "deadline": None, "deadline_ms": None}
    question = f"--version=scorer/{name} {WHERE}"
    root = answer(f"check {question} --out={name}.status")["manifest_root"]
    lines = [f"check {question}", f"verify {name}.status {WHERE} --root={root}", f"show scorer/{name}", "list scorer"]
    if record is not None:
        lines += ["status", f"show endpoint/{name}", "report live", "report inventory"]
    for line in lines:
        found = list(causes_in(answer(line)))
        check(want in found, f"{line} lacks {want}: {found}")


def main():
    with sandbox():
        Path("smol").mkdir()
        Path("smol/model.bin").write_bytes(b"weights")
        tally("base register --key=alice --base=smol --licence=MIT smol")
        for name in ("a", "b"):
            deploy(name)
        register("c")
        check(answer(f"check --version=scorer/a {WHERE}")["cause"] is None, "a yes has a cause")
        everywhere("c", "never_approved", None)
        tally(f"request --key=alice scorer/c {WHERE}")
        stop = answer("quarantine --key=bob --cause=safety scorer/c")["index"]
        concerns = answer("pending --all")["requests"][0]["concerns"]
        check([one["record"] for one in concerns if one["kind"] == "finding"] == [stop], concerns)
        everywhere("a", "revoked", answer("revoke --key=bob --with=carol --cause=safety scorer/a")["index"])
        everywhere("b", "approval_withdrawn", answer(f"withdraw --key=bob --approval {WHERE} scorer/b")["index"])


if __name__ == "__main__":
    main()
