#!/usr/bin/env python3
"""Goal: the console consists of a few files that a browser keeps until an upgrade replaces them, and its first screen
needs few round trips. Method: Chromium loads a console below a path prefix, and counts what it transfers."""

import hashlib
import os
import random
import re
import sys
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from runner.console_modules import BUILD
from support import Cluster, check, good

# The names of the files that were transferred, or revalidated. Browsers differ in whether they list the icon.
TRANSFERRED = """[...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')]
  .filter((one) => one.transferSize > 0 && one.initiatorType !== 'fetch' && !one.name.endsWith('.svg'))
  .map((one) => new URL(one.name).pathname)"""
# Holds the responses to the page's queries until release(), which is therefore one round trip for all of them.
HOLD = """{
  const [unheld, held] = [fetch, []];
  globalThis.queries = [];
  globalThis.fetch = (address, ...rest) => {
    queries.push(address);
    const whole = unheld(address, ...rest).then(async (response) => {
      const text = await response.text();
      return Object.assign(response, { text: async () => text, json: async () => JSON.parse(text) });
    });
    return new Promise((resolve) => held.push({ whole, resolve }));
  };
  globalThis.isHolding = () => held.length > 0;
  globalThis.release = async () => {
    const round = held.splice(0);
    await Promise.all(round.map(({ whole }) => whole));
    for (const { whole, resolve } of round) resolve(whole);
    await new Promise((resume) => setTimeout(resume));
  };
}"""
SHOWN = "document.body.dataset.page !== undefined"
QUERY_ROUNDS_MAX = 3  # the session; the names and the ledger's size; the overview


def get(url, etag='"other"'):
    request = urllib.request.Request(url, headers={"If-None-Match": etag})
    try:
        response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=20)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, response.headers, response.read()


def caching(url):
    """A name with a hash has only one content. No shared cache may store a file, and no cache the ledger's data."""
    for name in "", "verify.html", "early-drop.js", "verifier.js", "style/style.css", "icon.svg":
        status, headers, _ = get(url + name)
        check(status == 200 and headers.get_all("Cache-Control") == ["private, no-cache"], f"/{name}: {headers}")
        check(get(url + name, headers["ETag"])[::2] == (304, b""), f"/{name} is sent again")
    names = re.findall(r'<(?:link|script) [^>]*(?:href|src)="([^"]+)"', get(url)[2].decode())
    check(len(names) == 3, f"the start page loads {len(names)} files")
    for name in names:
        status, headers, body = get(url + name)
        digest = hashlib.sha256(body).hexdigest()[:16]
        check(status == 200 and digest in name, f"{name} is not named after its contents")
        check(headers.get_all("Cache-Control") == ["private, max-age=31536000, immutable"], f"{name}: {headers}")
        status, headers, _ = get(url + name.replace(digest, "0" * 16))
        check((status, headers["Cache-Control"]) == (404, "no-store"), f"another release's {name}: {status}, {headers}")
    check(get(url + "api/ledger")[1].get_all("Cache-Control") == ["no-store"], "a browser may store the ledger's data")


def notices(url, saved):
    """Each script has the whole notice of each library in it."""
    script = re.findall(r'<script [^>]*src="([^"]+)"', get(url)[2].decode())[0]
    good("tally", "console", f"--save-verifier={saved}")
    for text, libraries in (
        (get(url + script)[2].decode(), ("markdown-it", "tweetnacl", "sha256")),
        (saved.read_text(encoding="utf-8"), ("tweetnacl", "sha256")),
    ):
        for library in libraries:
            source = (BUILD / f"console/packaged/{library}.js").read_text(encoding="utf-8")
            notice = [line.rstrip() for line in source.splitlines() if line.startswith("//!")]
            check(notice and all(line in text for line in notice), f"the notice of {library} is incomplete")


def loads(browser, url):
    browser.load(url)
    browser.wait(SHOWN)
    first = browser.ask(TRANSFERRED)
    check(len(first) == 3, f"the first load transfers {len(first)} files: {first[:5]}")
    for again in lambda: browser.load(url), lambda: browser.call("Page.reload"):
        browser.ask("delete document.body.dataset.page")
        again()
        browser.wait(SHOWN)
        check(browser.ask(TRANSFERRED) == ["/tally/"], f"a later load transfers {browser.ask(TRANSFERRED)}")
    check(not browser.ask("document.getElementById('not-started')"), "the console says that it has not started")


def open_tab(browser):
    """An open tab needs no further file, so an upgrade cannot take one away from it."""
    browser.requests.clear()
    for page in browser.ask("[...document.querySelectorAll('body > :is(header, footer) a')].map((a) => a.hash)")[::-1]:
        browser.ask(f"location.hash = '{page}'")
        browser.wait(f"document.body.dataset.page === '{page}'")
    files = [one for one in browser.requests if not re.search(r"/(api|v1)/|\.svg$", one)]
    check(browser.requests and not files, f"an open tab requests {files}")
    check(not browser.complaints, str(browser.complaints))


def other_release(browser, url):
    """During an upgrade, one replica can send the start page, and another lack its script."""
    with browser.spoilt("/tally/?mixed", lambda page: re.sub(rb"console-\w+\.js", b"console-0.js", page)):
        browser.load(url + "?mixed")
        browser.shows("reload the page", within="main")


def first_screen(browser, url):
    browser.call("Page.addScriptToEvaluateOnNewDocument", source=HOLD)
    browser.load(url)
    rounds = 0
    while not browser.ask(SHOWN):
        browser.wait(f"isHolding() || {SHOWN}")
        browser.ask("release()")
        rounds += 1
    queries = browser.ask("queries")
    check(0 < rounds <= QUERY_ROUNDS_MAX, f"the overview needs {rounds} rounds of queries: {queries}")
    check(all(re.match("session$|api/|v1/", one) for one in queries), f"the script fetches files: {queries}")


def main():
    address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9:7700"
    url = f"http://{address}/tally/"
    with Cluster(nodes=1) as cluster:
        os.environ.update(cluster.env)
        with console(address, url, f"--public-url={url}"):
            caching(url)
            notices(url, Path(cluster.path("verifier.html")))
            if has_chromium():
                with Browser() as browser:
                    loads(browser, url)
                    open_tab(browser)
                    other_release(browser, url)
                    first_screen(browser, url)


main()
