#!/usr/bin/env python3
"""Tests the question at a terminal, a retraction by two separate signers, and what the server then shows.
If Chromium is installed, it also opens the console."""

import json
import os
import random
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from runner.browser import Browser, has_chromium
from runner.console import console
from support import SOURCE, Cluster, at_terminal, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"
REASON = "The job took the <b>wrong</b> folder."


def by(person: str, line: str) -> None:
    good("tally", *line.split(), f"--key=keys/{person}", "--ack=committed")


def answered(line: str, answer: str, change: str) -> int:
    """Runs a command that must name the change and then ask. Returns its status."""
    result = at_terminal("tally", *line.split(), answer=answer, stdout=subprocess.DEVNULL)
    before, question, _ = result.out.partition("Type yes")
    named = f"model/m/version/1, which is approved: it {change} the input dataset/q2" in before
    check(named and question, result.out)
    return result.status


def set_up() -> None:
    for number, name in enumerate(("llama", "old")):
        Path(name).mkdir()
        Path(name, "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], number)}))
    Path("q2.csv").write_text("1,2\n")
    Path("why.txt").write_text(REASON)
    by("ada", "environment register --environment=production --kind=production --with=keys/bo")
    by("ada", "endpoint register --endpoint=one --environment=production --kind=online")
    by("ada", "base register --base=llama llama")
    by("ada", "dataset register --dataset=q2 q2.csv")
    by("ada", "model create --model=m --owner=ada --risk-tier=low")
    by("ada", "register m/1 --base=base/llama --kind=full old")
    by("ada", "request m/1 --environment=production")
    by("bo", "approve m/1")
    by("ada", "promote m/1 --environment=production")
    by("ada", "deploy start --endpoint=one --version=m/1")
    by("ada", "deploy activate --endpoint=one --root=old")


def a_registration_asks() -> None:
    line = "register m/2 --key=keys/ada --base=base/llama --kind=full --trained-on=q2 --out=second old"
    check(answered(line, "", "gains") != 0 and not list(Path().glob("second*")), "it signed without a yes")
    check(answered(line, "yes", "gains") == 0, "it did not register after a yes")


def both_signers_see_the_loss() -> None:
    line = "retract --subject=model/m/version/2 --file=why.txt --key=keys/bo --with=keys/cem.pub --out=undo"
    check(answered(line, "yes", "loses") != 0, "one signature sufficed")
    sign = "sign --key=keys/cem undo.pending"
    check(answered(sign, "no", "loses") != 0 and run("tally", *line.split()).status != 0, "it signed after a no")
    check(answered(sign, "yes", "loses") == 0, "it did not sign after a yes")
    good("tally", *line.split())
    check("retracted" in good("tally", "get", "--subject=model/m/version/2").out, "the state of the subject")


def lists(url: str) -> None:
    def get(path: str) -> Any:
        with urllib.request.urlopen(url + path) as response:
            return json.load(response)

    records = get("api/records?subject=model/m&related=1&type=deployment.activated")["records"]
    check([row["concerns"] for row in records] == ["model/m/version/1"], str(records))
    for query, name in (("", "m/1"), ("?state=retracted", "m/2")):
        check([item["name"] for item in get("v1/versions" + query)["items"]] == [name], query)
    check(get("v1/versions/m/2")["state"] == "retracted", "the state of the item")


def pages(url: str) -> None:
    by("ada", "request m/1 --environment=production")
    by("bo", "retract --subject=dataset/q2 --file=why.txt --with=keys/cem")
    with Browser() as browser:
        browser.load(url + "#/model/m")
        browser.click("#use-local")
        browser.shows("Version 1", within="main")
        check("Version 2" not in browser.ask("document.querySelector('main').innerText"), "the list has version 2")
        places = {"review/m/1/production": ".review-concerns", "model/m/version/1": "main:has(#artifact)"}
        for page, within in places.items():
            browser.ask(f"location.hash = '#/{page}'")
            browser.shows("the same content was retracted", "q2", "cem", REASON, within=within)
        browser.ask("location.hash = '#/subject/dataset%2Fq2'")
        browser.shows("retraction of the registration", "Retracted", REASON, within="main")


def main() -> None:
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/small.yaml", "--people=" + people]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        set_up()
        a_registration_asks()
        both_signers_see_the_loss()
        cluster.wait()
        address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9:7700"
        url = f"http://{address}/"
        with console(address, url, "--documents=documents"):
            lists(url)
            if has_chromium():
                pages(url)


main()
