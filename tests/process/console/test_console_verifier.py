#!/usr/bin/env python3
"""Goal: the console leads to tally-verify.html, offers the installed copy, and says from where its hash must come.
Method: a copy of `tally` in a new prefix serves the console, first without the file and then with it.

test_console_verifier.py [FOLDER]: also save screenshots"""

import os
import random
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from runner.verifier_page import check_drops_wait, check_inputs_wait
from support import BIN, Cluster, check

ADVICE = "convenience", "your own build or from a signed release", "Never take it from the audited server"
CONTENT = "<title>Tally verifier</title>"


def fetch(browser: Browser, address: str) -> list[object]:
    """Return the status, the disposition and the text of a response."""
    parts = "[answer.status, answer.headers.get('Content-Disposition'), await answer.text()]"
    return list(browser.ask(f"fetch('{address}').then(async (answer) => {parts})"))


def without_copy(browser: Browser, url: str) -> None:
    browser.load(url)
    browser.click("footer a[href='#/verifier']")
    browser.shows("This server has no copy", *ADVICE, within="main")
    check(browser.ask("!document.querySelector('a[download], a[href=\"verify.html\"]')"), "a wrong link is offered")
    check(fetch(browser, "api/verifier/file")[0] == 404, "a missing file is served")
    check(fetch(browser, "verify.html")[0] == 200, "the verifier for receipts has lost its route")
    check_inputs_wait(browser, url + "verify.html")
    check_drops_wait(browser, url + "verify.html")


def with_copy(browser: Browser, url: str) -> None:
    browser.load(url + "#/verifier")
    browser.shows("Download tally-verify.html", *ADVICE, within="main")
    found = fetch(browser, browser.ask("document.querySelector('main a[download]').href"))
    check(found == [200, "attachment; filename=tally-verify.html", CONTENT], f"the download is {found}")
    for width in (1200, 390) if len(sys.argv) > 1 else ():
        browser.look(width, 900)
        browser.picture(f"{sys.argv[1]}/verifier-{width}.png")


def main() -> None:
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9:7700"
    url = f"http://{address}/"
    with Cluster(nodes=1) as cluster:
        programs, data = Path(cluster.path("prefix/bin")), Path(cluster.path("prefix/share/tally"))
        programs.mkdir(parents=True)
        data.mkdir(parents=True)
        shutil.copy(Path(BIN, "tally"), programs)
        os.environ.update(cluster.env, PATH=f"{programs}:{os.environ['PATH']}")
        with console(address, url), Browser() as browser:
            without_copy(browser, url)
            (data / "tally-verify.html").write_text(CONTENT)
            with_copy(browser, url)


main()
