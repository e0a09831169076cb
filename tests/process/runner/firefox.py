"""A headless Firefox, driven through its Marionette protocol, with the waits of runner.browser.Browser.

It listens on Marionette's fixed port, so run it in a network namespace of its own.
"""

import contextlib
import json
import select
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from runner.browser import Browser, ProtocolError
from support import check, until

MARIONETTE = "127.0.0.1", 2828
PREFERENCES = {
    # Firefox sends no requests of its own. Marionette turns off further services when it starts.
    "app.normandy.enabled": False,
    "app.update.disabledForTesting": True,
    "datareporting.healthreport.uploadEnabled": False,
    "datareporting.policy.dataSubmissionEnabled": False,
    "datareporting.usage.uploadEnabled": False,
    "extensions.update.enabled": False,
    "media.gmp-manager.updateEnabled": False,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.proxy.type": 0,
    "network.trr.mode": 5,
    "toolkit.telemetry.enabled": False,
    # Firefox refuses passkeys in a page without the focus, which this panel would take.
    "browser.download.alwaysOpenPanel": False,
    # Passkeys come from virtual authenticators, and never from a device of this machine.
    "security.webauth.webauthn_enable_softtoken": True,
    "security.webauth.webauthn_enable_usbtoken": False,
}


class Firefox(Browser):
    """One page of Firefox; use it in a `with`. `call` takes Marionette's commands, so DevTools helpers do not work."""

    def __init__(self, program: str, downloads: str) -> None:
        """Prepare a browser that saves files in the folder `downloads`."""
        self.program, self.number, self.version = program, 0, ""
        self.preferences = PREFERENCES | {"browser.download.folderList": 2, "browser.download.dir": downloads}

    def __enter__(self) -> Firefox:
        """Start the browser with a new profile."""
        with contextlib.ExitStack() as stack:
            self.home = tempfile.mkdtemp(prefix="tally-firefox-")
            stack.callback(shutil.rmtree, self.home, ignore_errors=True)
            lines = (f'user_pref("{name}", {json.dumps(value)});\n' for name, value in self.preferences.items())
            Path(self.home, "user.js").write_text("".join(lines))
            environment = "env", "HOME=" + self.home, "MOZ_CRASHREPORTER_DISABLE=1"
            self.process = subprocess.Popen(
                [*environment, self.program, "--headless", "--marionette", "--no-remote", "--profile", self.home],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )
            stack.callback(self.process.wait)
            stack.callback(self.process.terminate)
            self.socket = stack.enter_context(until(self.connect, "Firefox listens", 120))
            self.stream = stack.enter_context(self.socket.makefile("rb"))
            self.read()  # the greeting
            self.version = self.call("WebDriver:NewSession")["capabilities"]["browserVersion"]
            self.call("WebDriver:SetWindowRect", width=1200, height=900)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        """End the browser, and remove its profile."""
        self.cleanup.close()

    def connect(self) -> socket.socket | None:
        """Return a connection to Marionette, or None if it does not listen yet."""
        check(self.process.poll() is None, "Firefox has ended")
        with contextlib.suppress(ConnectionRefusedError):
            return socket.create_connection(MARIONETTE, timeout=120)
        return None

    def read(self) -> Any:
        """Return the next message, which has the form SIZE:JSON."""
        size = b""
        while (byte := self.stream.read(1)) != b":":
            check(byte, "Firefox has ended")
            size += byte
        return json.loads(self.stream.read(int(size)))

    def receive(self, seconds: float) -> None:
        """Pause between two questions. Marionette sends nothing unasked."""
        select.select([self.socket], [], [], seconds)

    def call(self, method: str, **parameters: Any) -> Any:
        """Return the result of a command."""
        self.number += 1
        text = json.dumps([0, self.number, method, parameters]).encode()
        self.socket.sendall(b"%d:%s" % (len(text), text))
        _, _, error, result = self.read()
        if error:
            raise ProtocolError(f"{method}: {error['error']}: {error['message']}")
        return result

    def ask(self, expression: str) -> Any:
        """Return the value of one JavaScript expression; a promise is waited for."""
        return self.call("WebDriver:ExecuteScript", script=f"return ({expression});", args=[])["value"]

    def load(self, url: str) -> None:
        """Open an address in a new document, even if only its fragment differs."""
        for address in "about:blank", url:
            self.call("WebDriver:Navigate", url=address)
        self.wait("document.hasFocus()")

    def click(self, selector: str) -> None:
        """Click an element with the mouse. It is found again if the page replaces or covers it."""
        find = f"document.querySelector({json.dumps(selector)})"

        def clicked() -> bool:
            self.wait(f"{find} && !{find}.disabled && !document.querySelector('[aria-busy]')")
            with contextlib.suppress(ProtocolError):
                (element,) = self.call("WebDriver:FindElement", using="css selector", value=selector)["value"].values()
                self.call("WebDriver:ElementClick", id=element)
                return True
            return False

        until(clicked, f"a click on {selector}")

    def add_authenticator(self) -> str:
        """Add a security key that verifies its user and answers every prompt at once, and return its id."""
        flags = dict.fromkeys(("hasResidentKey", "hasUserVerification", "isUserConsenting", "isUserVerified"), True)
        return str(self.call("WebAuthn:AddVirtualAuthenticator", protocol="ctap2_1", transport="usb", **flags)["value"])
