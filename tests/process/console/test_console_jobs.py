#!/usr/bin/env python3
"""Goal: the review page and the version page link to each event's job, as its actor's statement.

Method: a real signer signs a release, an author with a key file states false links, and a headless Chromium reads both.
"""

import json
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from runner.browser import CHROMIUM, Browser
from runner.job_ledger import JOB_URL, job_ledger
from support import check, good

FALSE_LINKS = "javascript:alert(1)", "http://ci.example/1", "https://github.com@ci.example/"


def lines(browser: Browser, page: str) -> list[list[str]]:
    """Return the state, the link and the text of each job on a page."""
    browser.ask(f"location.hash = {json.dumps('#/' + page)}")
    browser.wait("document.body.dataset.page === location.hash && document.querySelector('#jobs .job')")
    line = "[one.dataset.state, one.querySelector('a:not([href^=\"#\"])')?.href ?? '', one.textContent]"
    return list(browser.ask(f"[...document.querySelectorAll('#jobs .job')].map((one) => {line})"))


def main() -> None:
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    with job_ledger() as jobs:
        jobs.release(1)
        for number, url in enumerate(FALSE_LINKS, 2):
            jobs.register_with_job(number, json.dumps({"url": url}))
        _, ended, registration, *_ = good("tally", "show", "scorer/1", "--json").json()["jobs"]
        jobs.erase(registration)
        for file in jobs.documents.rglob(f"*{ended['hash'][2:]}*"):
            file.unlink()
        link = ["text", JOB_URL.format(9001)]
        with jobs.ledger.console() as url, Browser() as browser:
            browser.call("Page.navigate", url=url + "#/model/scorer")
            browser.click("#use-local")
            for page in "review/scorer/1/production", "model/scorer/version/1":
                found = lines(browser, page)
                check([line[:2] for line in found] == [link, ["missing", ""], ["erased", ""], link, link], found)
                check("Result of holdout, as trainer states" in found[3][2] and "Request" in found[4][2], found)
            for number, stated in enumerate(FALSE_LINKS, 2):
                [[_, address, text]] = lines(browser, f"model/scorer/version/{number}")
                check(not address and stated in text and "as owner states" in text, f"{address} {text}")


if __name__ == "__main__":
    main()
