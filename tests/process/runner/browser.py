"""A headless Chromium, driven through a pair of pipes by its DevTools protocol. It keeps what pages complained about and where
they sent requests."""
import base64
import contextlib
import json
import os
import select
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

Message = dict[str, Any]
# The headless shell is the same engine without the browser's windows, and needs a third of the processor time.
CHROMIUM = shutil.which("chromium-headless-shell") or shutil.which("chromium")
# No sandbox: tests may run as root. No requests of its own.
OPTIONS = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
           "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-extensions",
           "--hide-scrollbars", "--remote-debugging-pipe"]
# In each page, loaded('ui/dom.js') resolves to the exports of that module, once the console has started.
LOADED = """globalThis.loaded = async (name) => {
  while (!globalThis.tallyModules) await new Promise((resume) => setTimeout(resume, 10));
  return tallyModules[name];
};"""


def has_chromium() -> bool:
    """Return whether a test can run its part in the browser. If not, report that part as skipped."""
    if CHROMIUM is None:
        print("skipped: the part in the browser, because there is no Chromium")
    return CHROMIUM is not None


class ProtocolError(RuntimeError):
    """The browser refused a call, for example because the page was being replaced."""


class Browser:
    """One page of a browser; use it in a `with`."""

    def __init__(self, *options: str) -> None:
        self.home = tempfile.mkdtemp(prefix="tally-browser-")
        to_read, self.to = os.pipe()
        self.source, to_write = os.pipe()
        # It reads from the descriptor 3, and writes to 4.
        script = 'exec "$0" "$@" 3<&%d 4>&%d' % (to_read, to_write)
        program = CHROMIUM or "chromium"
        self.process = subprocess.Popen(["bash", "-c", script, program, *OPTIONS, *options, "--user-data-dir=" + self.home, "about:blank"],
                                        pass_fds=(to_read, to_write), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL, start_new_session=True)
        os.close(to_read)
        os.close(to_write)
        self.rest = b""
        self.number = 0
        self.replies: dict[int, Message] = {}
        self.session = ""
        self.complaints: list[str] = []
        self.requests: list[str] = []
        self.spoil: Callable[[bytes], bytes] | None = None  # what becomes of answers on their way

    def __enter__(self) -> "Browser":
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in "Page", "Runtime", "Network", "Log":
            self.call(domain + ".enable")
        self.call("Page.addScriptToEvaluateOnNewDocument", source=LOADED)
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(OSError):
            os.close(self.to)  # then it ends
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        os.close(self.source)
        shutil.rmtree(self.home, ignore_errors=True)

    def send(self, method: str, parameters: Message) -> int:
        self.number += 1
        message = {"id": self.number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.to, json.dumps(message).encode() + b"\0")
        return self.number

    def receive(self, seconds: float) -> None:
        """Take the next message, if one comes in time."""
        while b"\0" not in self.rest:
            if not select.select([self.source], [], [], seconds)[0]:
                return
            part = os.read(self.source, 1 << 20)
            if not part:
                raise RuntimeError("the browser has ended")
            self.rest += part
        text, _, self.rest = self.rest.partition(b"\0")
        message: Message = json.loads(text)
        if "id" in message:
            self.replies[message["id"]] = message
        else:
            self.notice(message["method"], message["params"])

    def notice(self, event: str, parameters: Message) -> None:
        if event == "Network.requestWillBeSent":
            url = parameters["request"]["url"]
            if not url.startswith("data:image/svg+xml;base64,"):  # Chromium's own icon in a field for a date
                self.requests.append(url)
        elif event == "Runtime.exceptionThrown":
            self.complaints.append(json.dumps(parameters["exceptionDetails"])[:500])
        elif event == "Runtime.consoleAPICalled" and parameters["type"] in ("error", "warning", "assert"):
            self.complaints.append(json.dumps(parameters["args"])[:500])
        elif event == "Log.entryAdded" and parameters["entry"]["level"] in ("error", "warning"):
            self.complaints.append("%s %s" % (parameters["entry"]["text"], parameters["entry"].get("url", "")))
        elif event == "Fetch.requestPaused":
            self.answer_paused(parameters)

    def answer_paused(self, parameters: Message) -> None:
        request = parameters["requestId"]
        if self.spoil is None:
            self.send("Fetch.continueRequest", {"requestId": request})
            return
        try:
            found = self.call("Fetch.getResponseBody", requestId=request)
        except ProtocolError:  # the page has cancelled the request, or was left
            self.send("Fetch.continueRequest", {"requestId": request})
            return
        body = self.spoil(base64.b64decode(found["body"]) if found["base64Encoded"] else found["body"].encode())
        self.send("Fetch.fulfillRequest", {"requestId": request, "responseCode": 200, "body": base64.b64encode(body).decode()})

    def call(self, method: str, **parameters: Any) -> Message:
        number = self.send(method, parameters)
        end = time.monotonic() + 60
        while number not in self.replies:
            if time.monotonic() > end:
                raise RuntimeError("%s: no answer" % method)
            self.receive(1)
        reply = self.replies.pop(number)
        if "error" in reply:
            raise ProtocolError("%s: %s" % (method, reply["error"]))
        result: Message = reply["result"]
        return result

    def ask(self, expression: str) -> Any:
        """The value of a JavaScript expression; a promise is waited for."""
        found = self.call("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in found:
            raise RuntimeError("%s: %s" % (expression, json.dumps(found["exceptionDetails"])[:800]))
        return found["result"].get("value")

    def wait(self, expression: str, seconds: float = 60) -> None:
        """Ask again until it is true. While a page is being replaced or has no body yet, nothing is true."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            with contextlib.suppress(ProtocolError):
                if self.ask("Boolean(document.body && (%s))" % expression):
                    return
            self.receive(0.05)
        raise RuntimeError("not within %d s: %s\n%s" % (seconds, expression, self.ask("document.body.innerText")[:3000]))

    def load(self, url: str) -> None:
        """Open an address in a new document, even if only its fragment differs."""
        self.call("Page.navigate", url="about:blank")
        self.wait("location.href === 'about:blank'")
        self.call("Page.navigate", url=url)
        self.wait("location.href !== 'about:blank'")

    def click(self, selector: str) -> None:
        """Click an element once it is enabled. One script finds and clicks it, so the page cannot replace it in between."""
        self.wait("[document.querySelector(%s)].some((one) => one && !one.disabled && (one.click(), true))" % json.dumps(selector))

    def choose(self, element: str, *paths: str | os.PathLike[str]) -> None:
        """Give files or a folder to the file input with this id, once it exists."""
        find = "document.getElementById(%s)" % json.dumps(element)
        self.wait(find)
        node = self.call("Runtime.evaluate", expression=find)["result"]["objectId"]
        self.call("DOM.setFileInputFiles", files=[os.path.abspath(path) for path in paths], objectId=node)

    def shows(self, *texts: str, within: str = "body") -> None:
        """Wait until an element shows these texts."""
        for text in texts:
            self.wait("document.querySelector(%s)?.innerText.includes(%s)" % (json.dumps(within), json.dumps(text)))

    @contextlib.contextmanager
    def spoilt(self, part: str, change: Callable[[bytes], bytes]) -> Iterator[None]:
        """Change the answers of addresses with this part."""
        self.spoil = change
        self.call("Fetch.enable", patterns=[{"urlPattern": "*" + part + "*", "requestStage": "Response"}])
        yield
        self.spoil = None
        self.call("Fetch.disable")

    def look(self, width: int, height: int, dark: bool = False) -> None:
        """As on a screen of this size."""
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 500)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def picture(self, path: str, whole: bool = True) -> None:
        found = self.call("Page.captureScreenshot", format="png", captureBeyondViewport=whole)
        with open(path, "wb") as file:
            file.write(base64.b64decode(found["data"]))
