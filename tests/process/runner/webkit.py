"""WebKitGTK, the engine of Safari, driven through WebDriver, with the waits of runner.browser.Browser.

Its driver listens on a fixed port, so run it in a network namespace of its own.
"""

import contextlib
import http.client
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from runner.browser import Browser, ProtocolError
from support import check, until

HOST, PORT = "127.0.0.1", 4455
SECONDS = 120
# The browser uses no graphics card and no service of the desktop.
ENVIRONMENT = {
    "DBUS_SESSION_BUS_ADDRESS": "disabled:",
    "DBUS_SYSTEM_BUS_ADDRESS": "disabled:",
    "GDK_BACKEND": "x11",
    "GSETTINGS_BACKEND": "memory",
    "LANG": "C.UTF-8",
    "NO_AT_BRIDGE": "1",
    "WEBKIT_DISABLE_COMPOSITING_MODE": "1",
}


def program() -> Path | None:
    """Return the browser, or None if Debian's webkit2gtk-driver or xvfb is missing."""
    if not shutil.which("WebKitWebDriver") or not shutil.which("Xvfb"):
        return None
    return next(Path("/usr/lib").glob("*/webkit*gtk-*/MiniBrowser"), None)


class WebKit(Browser):
    """One page of WebKit; use it in a `with`. `call` takes WebDriver's paths, so DevTools helpers do not work."""

    def __init__(self) -> None:
        self.session = ""

    def __enter__(self) -> WebKit:
        """Start a display, the driver and the browser, with a new home folder."""
        with contextlib.ExitStack() as stack:
            self.home = tempfile.mkdtemp(prefix="tally-webkit-")
            stack.callback(shutil.rmtree, self.home, ignore_errors=True)
            # The display has only an abstract socket, which belongs to the network namespace.
            display = self.start(stack, "Xvfb", "-displayfd", "1", "-nolisten", "tcp", "-nolisten", "unix")
            number = display.stdout.readline().strip() if display.stdout else ""
            check(number, "Xvfb has ended")
            self.start(stack, "env", f"DISPLAY=:{number}", "WebKitWebDriver", f"--host={HOST}", f"--port={PORT}")
            self.session = "/session/" + until(self.new_session, "WebKitWebDriver listens", SECONDS)
            self.call("timeouts", script=1000 * SECONDS)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        """End the programs, and remove their files."""
        self.cleanup.close()

    def start(self, stack: contextlib.ExitStack, *words: str) -> subprocess.Popen[str]:
        """Start a program. The stack ends it and its children."""
        process = subprocess.Popen(
            words,
            env=ENVIRONMENT | {"PATH": os.environ["PATH"], "HOME": self.home, "XDG_RUNTIME_DIR": self.home},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
            start_new_session=True,
        )
        stack.enter_context(process)
        stack.callback(os.killpg, process.pid, signal.SIGKILL)
        return process

    def new_session(self) -> str | None:
        """Start the browser and return the session's id, or None if the driver does not listen yet."""
        # Without --automation, the browser would request its project's home page.
        options = {"webkitgtk:browserOptions": {"binary": str(program()), "args": ["--automation"]}}
        with contextlib.suppress(ConnectionRefusedError):
            return str(self.call("session", capabilities={"alwaysMatch": options})["sessionId"])
        return None

    def receive(self, seconds: float) -> None:
        """Pause between two questions. The driver sends nothing unasked."""
        select.select([], [], [], seconds)

    def call(self, method: str, **parameters: Any) -> Any:
        """Return the result of a command, given by its path below the session."""
        with contextlib.closing(http.client.HTTPConnection(HOST, PORT, timeout=2 * SECONDS)) as connection:
            connection.request("POST", f"{self.session}/{method}", json.dumps(parameters))
            response = connection.getresponse()
            value = json.load(response)["value"]
        if response.status != http.client.OK:
            raise ProtocolError(f"{method}: {value['error']}: {value['message']}")
        return value

    def ask(self, expression: str) -> Any:
        """Return the value of one JavaScript expression; a promise is waited for."""
        return self.call("execute/sync", script=f"return ({expression});", args=[])

    def load(self, url: str) -> None:
        """Open an address in a new document, even if only its fragment differs."""
        for address in "about:blank", url:
            self.call("url", url=address)

    def click_at(self, x: int, y: int) -> None:
        """Click a point of the window with the mouse."""
        move = {"type": "pointerMove", "x": x, "y": y}
        steps = [move, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]
        self.call("actions", actions=[{"type": "pointer", "id": "mouse", "actions": steps}])
