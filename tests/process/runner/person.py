"""A person who uses the console's signing dialogs with real input events, and a count of the clicks and prompts."""

import json
from pathlib import Path

from support import until

# Counts the user's clicks and the passkey prompts, and keeps what the page posts to /v1/batches and offers to save.
OBSERVER = """
window.seen = { clicks: 0, prompts: 0, batches: [], saved: [] };
addEventListener('click', (event) => {
    if (!event.isTrusted) return;
    if (window.aim) aim.hit = aim.target.contains(event.target);
    if (!window.aim || aim.hit) return seen.clicks++;
    event.stopPropagation();
    event.preventDefault();
}, true);
const [credentials, post] = [window.CredentialsContainer?.prototype ?? {}, fetch];  // about:blank has no passkeys
const get = credentials.get;
credentials.get = function (options) { seen.prompts++; return get.call(this, options); };
window.fetch = (url, options) => {
    if (url === 'v1/batches') seen.batches.push(options.body);
    return post(url, options);
};
URL.createObjectURL = (blob) => { seen.saved.push(blob); return 'blob:'; };
HTMLAnchorElement.prototype.click = () => {};
"""


class Person:
    """Uses the page with a mouse and a keyboard."""

    def __init__(self, browser, pictures):
        self.browser, self.pictures = browser, pictures
        browser.look(1200, 900)
        browser.call("Page.addScriptToEvaluateOnNewDocument", source=OBSERVER)

    def load(self, url, selector):
        """Follow a link from elsewhere, which also resets the counts."""
        self.browser.load(url)
        self.wait(selector)

    def visit(self, page, selector):
        """Go to a page of the open console, or build it again."""
        if self.browser.ask("Boolean(document.querySelector('dialog'))"):
            self.close()
        self.browser.ask(f"""history.pushState(null, '', '#/{page}');
            document.querySelector('main').replaceChildren();
            dispatchEvent(new Event('hashchange'));
            Object.assign(seen, {{prompts: 0, batches: []}})""")
        self.wait(selector)

    def review(self, version):
        self.visit(f"review/scorer/{version}/production", "[data-action=reject]")

    def wait(self, selector):
        self.browser.wait(f"document.querySelector({json.dumps(selector)}) && !document.querySelector('[aria-busy]')")

    def click(self, selector, times=1):
        # Parts of a page arrive later and can move the target, so a click that misses is swallowed and repeated.
        find = f"document.querySelector({json.dumps(selector)})"

        def hit():
            place = self.browser.ask(f"""(() => {{
                const target = {find};
                if (!target) return null;
                target.scrollIntoView({{block: 'center'}});
                window.aim = {{target, hit: false}};
                const box = target.getBoundingClientRect();
                return [box.x + box.width / 2, box.y + box.height / 2];
            }})()""")
            if place:
                self.press(*place, 1)
            return place and self.browser.ask("aim.hit") and place

        self.wait(selector)
        place = until(hit, f"a click on {selector}")
        self.browser.ask("window.aim = null")
        if times == 2:
            self.press(*place, 2)

    def press(self, x, y, count):
        for kind in ("mousePressed", "mouseReleased"):
            self.browser.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=count)

    def type(self, selector, text):
        self.wait(selector)
        self.browser.ask(
            f"for (const method of ['focus', 'select']) document.querySelector({json.dumps(selector)})[method]()"
        )
        self.browser.call("Input.insertText", text=text)

    def select(self, selector, text):
        self.browser.ask(f"""(() => {{
            const list = document.querySelector({json.dumps(selector)});
            list.value = [...list.options].find((option) => option.text.includes({json.dumps(text)})).value;
        }})()""")

    def step(self, name, *texts):
        """Wait for a step of the dialog, and check what it says."""
        self.wait(f"dialog[data-step={name}]")
        self.sees("dialog", name, *texts)

    def sees(self, selector, name, *texts):
        self.browser.shows(*texts, within=selector)
        if self.pictures:
            number = len(list(Path(self.pictures).glob("*-wide.png")))
            for look, width, dark in ("phone", 390, True), ("wide", 1200, False):
                self.browser.look(width, 900, dark)
                self.browser.picture(f"{self.pictures}/{number:02}-{name}-{look}.png", whole=False)

    def close(self):
        self.click("#close-dialog")
        self.browser.wait("!document.querySelector('dialog')")

    def count(self, what):
        return self.browser.ask(f"seen.{what}")

    def save(self, selector, path):
        self.click(selector)
        Path(path).write_bytes(bytes(self.browser.ask("seen.saved.at(-1).bytes().then((bytes) => [...bytes])")))

    def open_file(self, path):
        self.visit("cosign", "#pending-file")
        self.browser.choose("pending-file", path)
        self.wait(".statement, .cosign [role=alert] .callout")
