"""Times the loading of the console's pages in a browser."""

from runner.browser import Browser
from support import check

# Runs before the page's own scripts. Times are in milliseconds since the navigation began.
PROBE = """
const probe = (window.probe = { shown: 0, open: 0, last: 0, requests: [] });
const unobserved = window.fetch;
window.fetch = async (url, ...rest) => {
  const began = performance.now();
  probe.open++;
  try {
    return await unobserved(url, ...rest);
  } finally {
    probe.open--;
    probe.last = performance.now();
    probe.requests.push([probe.last - began, String(url)]);
  }
};
new MutationObserver(() => (probe.shown ||= performance.now()))
  .observe(document, { subtree: true, attributeFilter: ['data-page'] });
"""
SETTLED = "window.probe?.shown && !probe.open && performance.now() - Math.max(probe.last, probe.shown) > 700"


def load(browser: Browser, address: str) -> dict:
    browser.call("Page.navigate", url="about:blank")
    browser.wait("location.href === 'about:blank'")
    browser.call("Page.navigate", url=address)
    browser.wait(SETTLED, 300)
    text = browser.ask("document.body.innerText")
    check("could not be loaded" not in text and "is incomplete" not in text, f"{address} failed:\n{text}")
    probe = browser.ask("probe")
    check(probe["requests"], f"no query of {address} was observed")
    return probe


def prepare(browser: Browser, url: str) -> None:
    """Install the probe, and let the console verify records with the server's trust file."""
    browser.look(1280, 900)
    browser.call("Page.addScriptToEvaluateOnNewDocument", source=PROBE)
    load(browser, url)
    browser.ask("import('./receipts.js').then(({ useTrust, LOCAL }) => useTrust(LOCAL))")
