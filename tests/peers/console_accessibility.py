#!/usr/bin/env python3
"""Checks the console's pages on the demo ledger with axe-core: WCAG 2.2 level AA and axe's best practices, in both
colour schemes, at the widths of a desktop and a phone. No page may be wider than the screen.

The script installs axe-core with npm in build/peers. TALLY_BIN_DIR has tally and tallyd."""

import argparse
import itertools
import json
import pathlib
import re
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))
from runner.browser import CHROMIUM, Browser
from support import SOURCE, check, good

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import demo_ledger

AXE_VERSION = "4.14.2"
TAGS = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
LOOKS = list(itertools.product((1280, 390), (False, True)))  # the width, and whether the scheme is dark
HEIGHT = 6000  # tall enough that the parts of a page that load on scrolling are in view
PAGES = [
    "",
    "live",
    "review/credit-scorer/5/production",
    "review/fraud-detector/2/production",
    "incidents",
    "inventory",
    "inventory/name=credit",
    "inventory/show=attention/tier=medium",
    "inventory/show=unknown",
    "model/credit-scorer",
    "subject/model%2Fcredit-scorer%2Fversion%2F3",
    "compare/credit-scorer/2/5",
    "subject/base%2Ffinance-lm-1b",
    "subject/dataset%2Fcomplaints-2024",
    "subject/incident%2Fage-discrimination",
    "subject/endpoint%2Fsupport-chat",
    "subject/principal%2Frisk-officer",
    "search",
    "search/credit",
    "policy",
    "model/fraud-detector/monitoring",
    "ledger",
    "record/0",
    "passkeys",
    "enrol",
    "cosign",
]


def axe_source():
    folder = pathlib.Path(SOURCE, "build", "peers", f"axe-core-{AXE_VERSION}")
    script = folder / "node_modules/axe-core/axe.min.js"
    if not script.exists():
        options = ["--ignore-scripts", "--no-audit", "--no-fund", f"--prefix={folder}"]
        good("npm", "install", *options, f"axe-core@{AXE_VERSION}", timeout=300)
    return script.read_text()


def settle(browser):
    """Wait until the page has made no request for half a second."""
    while True:
        count = len(browser.requests)
        browser.ask("new Promise((resolve) => setTimeout(resolve, 500))")
        if len(browser.requests) == count:
            return


def examine(browser, name, pictures):
    """Print the violations of the page that is open, and return their number."""
    found = []
    for width, dark in LOOKS:
        look = f"{width}-{'dark' if dark else 'light'}"
        browser.look(width, HEIGHT, dark)
        if not dark:
            settle(browser)
        for rule in browser.ask(f"axe.run({{runOnly: {json.dumps(TAGS)}}}).then((result) => result.violations)"):
            nodes = rule["nodes"]
            found.append(f"{look}: {rule['id']}, {len(nodes)} times: {nodes[0]['html'][:160]}")
        if browser.ask("document.documentElement.scrollWidth") > width:
            found.append(f"{look}: the page is wider than the screen")
        if pictures:
            browser.look(width, 800, dark)
            browser.picture(f"{pictures}/{re.sub(r'(%2F|[/ ])', '-', name)}-{look}.png")
    print(f"{name}: {len(found)} violations", *found, sep="\n  ", flush=True)
    return len(found)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pictures", metavar="FOLDER", help="write a screenshot of each page to this folder")
    parser.add_argument("pages", nargs="*", metavar="PAGE", help="an address without '#/' (default: every page)")
    arguments = parser.parse_args()
    if not (CHROMIUM and shutil.which("npm")):
        print("skipped: this test needs Chromium and npm")
        sys.exit(77)
    pictures = arguments.pictures
    axe = axe_source()
    with demo_ledger() as ledger, ledger.console() as url, Browser() as browser:
        browser.call("Page.addScriptToEvaluateOnNewDocument", source=axe)
        browser.call("Page.navigate", url=url)
        browser.wait("document.body?.dataset.page !== undefined && document.getElementById('use-local')")
        violations = examine(browser, "first visit", pictures)
        browser.ask("localStorage['tally.me'] = 'risk-officer'; document.getElementById('use-local').click()")
        browser.wait("document.getElementById('marks')")
        approval = json.loads(ledger.tally("log", "--json", type="stage.transitioned").splitlines()[0])["index"]
        for page in arguments.pages or [*PAGES, f"record/{approval}"]:
            browser.ask(f"location.hash = '#/{page}'")
            browser.wait(f"document.body.dataset.page === '#/{page}'")
            title = browser.ask("document.querySelector('h1').textContent")
            if title in ("Page not found", "This page could not be loaded"):
                print(f"{page}: {title}")
                violations += 1
            violations += examine(browser, page or "overview", pictures)
        browser.call("Page.navigate", url=url + "verify.html")
        browser.wait("document.body?.dataset.ready")
        violations += examine(browser, "verifier", pictures)
    check(violations == 0, f"{violations} violations")


main()
