"""tally-verify.html in Chromium, Firefox or WebKit, opened from its file and operated through its inputs."""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from runner.browser import Browser
from runner.firefox import Firefox
from runner.webkit import WebKit
from support import SOURCE, check, good

SCRIPTS = Path(SOURCE, "tools/verifier/page")
BROWSERS = ["chromium", "firefox"]
PROBE = Path(__file__).with_name("verifier_probe.mjs")


def built(name: str) -> Path:
    """Return a file that cluster/verifier has built, or skip the test."""
    path = Path(SOURCE, "build/verifier", name)
    if not path.exists():
        print("skipped: run cluster/verifier first")
        sys.exit(77)
    return path


def isolate() -> None:
    """Continue this program in a network namespace that has only a loopback interface, for Firefox and WebKit."""
    if [name for _, name in socket.if_nameindex()] == ["lo"] and "TALLY_ISOLATED" in os.environ:
        good("ip", "link", "set", "lo", "up")
        return
    check("TALLY_ISOLATED" not in os.environ, "the namespace has other interfaces than loopback")
    check(os.geteuid() == 0, "this browser runs in a network namespace, which needs root")
    sys.exit(subprocess.call(["unshare", "--net", sys.executable, *sys.argv], env=os.environ | {"TALLY_ISOLATED": "1"}))


@dataclass(frozen=True)
class Inputs:
    """What a user gives to the page. The question has the options of `tally verify` without their dashes."""

    trust: Path
    evidence: Path
    model: Path | None = None
    question: dict[str, str | bool] = field(default_factory=dict)


@dataclass(frozen=True)
class Shown:
    """The verdict on the page. `status` is None if the module gave none. The flags tell what is shown below it."""

    status: int | None
    tone: str
    text: str
    pack: bool
    statement: bool
    fingerprint: str


class Page:
    """One loaded page."""

    def __init__(self, browser: Browser) -> None:
        self.browser = browser
        self.chosen: dict[str, Path | None] = {}
        self.url = built("tally-verify.html").as_uri()
        browser.load(self.url)
        browser.wait("document.readyState === 'complete'")
        browser.ask(PROBE.read_text().strip().removesuffix(";"))

    def probe(self, method: str, *arguments: object) -> Any:
        """Call a function of verifier_probe.mjs."""
        return self.browser.ask(f"window.probe.{method}(...{json.dumps(arguments)})")

    def fill_spare_input(self, files: list[Path]) -> None:
        (element,) = self.probe("spareInput").values()
        text = "\n".join(map(str, files))
        if isinstance(self.browser, WebKit):
            self.browser.call(f"element/{element}/value", text=text)
        else:
            self.browser.call("WebDriver:ElementSendKeys", id=element, text=text)
        self.probe("filled")

    def choose(self, role: str, path: Path | None) -> None:
        """Replace the trust file, the evidence or the model."""
        self.chosen[role] = path
        if path is None:
            self.browser.ask(f"document.getElementById('{role}-remove').click()")
            return
        path = path.resolve()
        name = f"{role}-folder" if path.is_dir() else f"{role}-file"
        if isinstance(self.browser, Firefox | WebKit):  # WebDriver cannot choose a folder
            files = sorted(each for each in path.rglob("*") if each.is_file()) if path.is_dir() else [path]
            self.fill_spare_input(files)
            self.probe("passOn", name, [str(each.relative_to(path.parent)) for each in files] if path.is_dir() else [])
        else:
            self.browser.choose(name, path)
        self.probe("taken")

    def give(self, inputs: Inputs) -> None:
        """Choose the files, and ask the question."""
        for role, path in ("trust", inputs.trust), ("model", inputs.model):
            if self.chosen.get(role) != path:
                self.choose(role, path)
        self.choose("evidence", inputs.evidence)
        if inputs.question:
            self.probe("ask", inputs.question)

    def shown(self) -> Shown:
        """Wait for the verdict."""
        return Shown(**self.probe("verdict"))

    def verify(self, inputs: Inputs) -> Shown:
        self.give(inputs)
        return self.shown()

    def audit(self, trust: Path, log: Path, **period: str) -> Shown:
        """Choose an exported log, and ask for its statement. `period` changes the form's fields."""
        self.give(Inputs(trust, log))
        if self.probe("asksForPeriod"):
            self.probe("audit", period)
        return self.shown()

    def drop(self, *paths: Path) -> Shown:
        """Drop files, and wait for the verdict."""
        self.let_go(*paths)
        return self.shown()

    def let_go(self, *paths: Path) -> None:
        """Drop files, or in Chromium also folders."""
        self.chosen = dict.fromkeys(("trust", "model"), Path())  # unknown
        files = [path.resolve() for path in paths]
        if isinstance(self.browser, Firefox | WebKit):
            self.fill_spare_input(files)
            self.probe("drop")
        else:
            data = {"items": [], "files": list(map(str, files)), "dragOperationsMask": 1}
            self.browser.ask("scrollTo(0, 0)")
            for step in "dragEnter", "dragOver", "drop":
                self.browser.call("Input.dispatchDragEvent", type=step, x=100, y=100, data=data)
        self.probe("taken")


def check_inputs_wait(browser: Browser, url: str) -> None:
    """No file can be chosen in Chromium before the page's script runs, because the page would ignore it."""
    states = "[...document.querySelectorAll('input[type=file]')].map(({ disabled }) => disabled)"
    for is_early in True, False:
        browser.call("Emulation.setScriptExecutionDisabled", value=is_early)
        browser.load(url)
        browser.wait("document.readyState === 'complete'")
        disabled = browser.ask(states)
        check(set(disabled) == {is_early}, f"{url}, {'before' if is_early else 'after'} its script: {disabled}")


def check_drops_wait(browser: Browser, url: str) -> None:
    """Chromium does not open a file that is dropped before the page's script runs, and accepts drops afterwards."""
    source = """{
      globalThis.drag = (type) => {
        const event = new DragEvent(type, { bubbles: true, cancelable: true });
        const dataTransfer = { dropEffect: 'copy' }; // a real one ignores changes outside a real drag
        Object.defineProperty(event, 'dataTransfer', { value: dataTransfer });
        document.body.dispatchEvent(event);
        return event.defaultPrevented ? dataTransfer.dropEffect : 'opened';
      };
      new MutationObserver(() => {
        if (document.querySelector('input[type=file]:disabled')) globalThis.early ??= [drag('dragover'), drag('drop')];
      }).observe(document, { childList: true, subtree: true });
    }"""
    added = browser.call("Page.addScriptToEvaluateOnNewDocument", source=source)
    browser.load(url)
    browser.wait("document.readyState === 'complete'")
    effects = browser.ask("[globalThis.early, drag('dragover')]")
    browser.call("Page.removeScriptToEvaluateOnNewDocument", identifier=added["identifier"])
    check(effects == [["none", "none"], "copy"], f"{url}, before and after its script: {effects}")


@contextlib.contextmanager
def opened(name: str, downloads: Path, *chromium_options: str) -> Iterator[Page]:
    """Open the page in one of BROWSERS. At the end, it must have made no request and reported no error."""
    downloads.mkdir()
    firefox = shutil.which("firefox-esr") or "firefox"
    with Firefox(firefox, str(downloads.resolve())) if name == "firefox" else Browser(*chromium_options) as browser:
        if name == "chromium":
            browser.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(downloads.resolve()))
        page = Page(browser)
        yield page
        faults = page.probe("faults")
        if name == "chromium":
            faults += [url for url in browser.requests if url != page.url and not url.startswith(("blob:", "data:"))]
            faults += browser.complaints
        check(not faults, f"{name}: {faults[:10]}")
