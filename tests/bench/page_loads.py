"""Times the loading of the console's pages in a browser."""

from runner.browser import Browser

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
FAILURES = ("could not be loaded", "could not be read", "is incomplete", "not available:", "cannot load this list")


def load(browser: Browser, address: str) -> dict:
    """Return the page's probe. Raise RuntimeError if the page, or a part of it, does not load."""
    browser.call("Page.navigate", url="about:blank")
    browser.wait("location.href === 'about:blank'")
    browser.call("Page.navigate", url=address)
    browser.wait(SETTLED, 300)
    text = browser.ask("document.body.innerText")
    lacks_status = browser.ask("document.getElementById('bad').textContent") == "unknown"
    if lacks_status or any(each in text.lower() for each in FAILURES):
        raise RuntimeError(f"{address} failed:\n{text[:3000]}")
    probe = browser.ask("probe")
    if not probe["requests"]:
        raise RuntimeError(f"no query of {address} was observed")
    return probe


def prepare(browser: Browser, url: str) -> None:
    """Install the probe, and let the console verify records with the server's trust file."""
    browser.look(1280, 900)
    browser.call("Page.addScriptToEvaluateOnNewDocument", source=PROBE)
    browser.load(url + "#/no-page")
    browser.wait(SETTLED, 300)
    browser.ask("localStorage.setItem('tally.trust', 'local')")  # the last release's console reads this too
