#!/usr/bin/env python3
"""Goal: the console's search finds a ticket in the reason of a request, and says what it did not search.
Method: requests whose reasons are readable, erased, missing and damaged. test_serve_scopes.py tries scopes."""

import json
import shutil
import sys
import urllib.parse
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.http_api import sandbox
from runner.tile_server import free_address
from support import check, good

ADDRESS = free_address()
URL = f"http://{ADDRESS}/"


def tally(line, *more):
    return good("tally", *line.split(), *more)


def request(version, reason):
    """Register a version and request its approval. Return the file of the reason."""
    Path("weights").mkdir(exist_ok=True)
    Path("weights/model.onnx").write_text(version)
    tally(f"register {version} --key=alice --base=tiny-llama --kind=full --any-files weights")
    tally(f"request {version} --key=alice --environment=production", f"--reason={reason}")
    stored = [path for path in Path("documents").glob("salted/??/*") if not path.suffix]
    return next(path for path in stored if path.read_text() == reason)


def search(text):
    """Return the subjects that match, and the counts."""
    with urllib.request.urlopen(f"{URL}api/search?reasons=true&text={urllib.parse.quote(text)}") as response:
        page = json.load(response)
    check(page["next"] == 0, page)
    return [one["record"]["event"]["event"]["subject"] for one in page["records"]], page["reasons"]


def make_requests():
    request("scorer/11", "Ticket CHG0040012: Änderung of <b>small</b> loans.")
    request("assistant/11", "Ticket CHG0040012 again.")
    request("scorer/12", "Ticket CHG0040013.").unlink()
    damaged = request("scorer/13", "Ticket CHG0040014.")
    damaged.unlink()
    damaged.write_text("Ticket CHG0040012, but altered.")
    erased = request("scorer/14", "Ticket CHG0040012, with a name.")
    shutil.copytree(erased.parent, "backup")
    subject = "--key=alice --subject=model/scorer/version/14"
    tally(f"erase request {subject} --commitments={erased.name} --ground=no-purpose --due=1d")
    tally(f"erase execute {subject} --with=bob,carol --method=destroyed")
    shutil.copytree("backup", erased.parent, dirs_exist_ok=True)  # as after a restore


def test_route():
    found, counts = search("chg0040012")
    check(found == ["model/assistant/version/11", "model/scorer/version/11"], found)
    check((counts["missing"], counts["damaged"], counts["out_of_scope"]) == (2, 1, 0), counts)
    check(search("äNDERUNG")[0] == ["model/scorer/version/11"], "case matters")
    check(search("approval.requested")[0] == [], "the record is searched in place of its reason")


def test_page(browser):
    browser.load(f"{URL}#/search/CHG0040012")
    browser.shows("No record matches.", "The reasons of requests were not searched.")
    browser.click("#reasons button")
    browser.shows("scorer 11", "Änderung of <b>small</b>", "2 erased or not in the document store, 1 damaged")


def main():
    with sandbox():
        make_requests()
        with console(ADDRESS, URL, "--documents=documents"):
            test_route()
            if has_chromium():
                with Browser() as browser:
                    test_page(browser)


main()
