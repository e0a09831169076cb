"""Chromium's virtual WebAuthn authenticator, and enrolment of a passkey through the console's enrolment page.

Chromium refuses WebAuthn at an IP address, so open the console as http://localhost:PORT/. `localhost()` keeps the
random loopback address of a test cluster. The commands need the cluster's variables in os.environ.

    with console(host + ":7700", ...), Browser(localhost(host)) as browser:
        Authenticator(browser)
        enrol(browser, "http://localhost:7700/", "officer", [admin_key, admin2_key], cluster.path("officer.pub"))
"""
import json
import pathlib

from runner.browser import Browser, Message
from support import good

ES256, EDDSA, RS256 = -7, -8, -257


def localhost(address: str) -> str:
    """The browser option with which the name localhost leads to this loopback address."""
    return "--host-resolver-rules=MAP localhost " + address


class Authenticator:
    """A device that verifies its user and answers every prompt at once. Only one per page can be "internal"."""

    def __init__(self, browser: Browser, transport: str = "internal", synced: bool = False) -> None:
        self.browser = browser
        browser.call("WebAuthn.enable")
        options = {"protocol": "ctap2", "transport": transport, "hasResidentKey": True, "hasUserVerification": True,
                   "isUserVerified": True, "defaultBackupEligibility": synced, "defaultBackupState": synced}
        self.id: str = browser.call("WebAuthn.addVirtualAuthenticator", options=options)["authenticatorId"]

    def call(self, method: str, **parameters: object) -> Message:
        """Call a DevTools method of the domain WebAuthn, such as setResponseOverrideBits."""
        return self.browser.call("WebAuthn." + method, authenticatorId=self.id, **parameters)

    def prompts(self) -> int:
        """A number that grows by one with each prompt that the device answers."""
        return sum(credential["signCount"] for credential in self.call("getCredentials")["credentials"])

    def remove(self) -> None:
        self.call("removeVirtualAuthenticator")


def create(browser: Browser, url: str, principal: str, path: str, algorithm: int = ES256) -> None:
    """Follow an invitation to the console at `url`, and write the public key file that the page offers to `path`."""
    browser.call("Page.navigate", url=good("tally", "key", "invite", "--principal=" + principal, url).out.strip())
    browser.wait("document.querySelector('#create')?.dataset.principal === " + json.dumps(principal))
    # The virtual authenticator takes the first algorithm that a page offers.
    browser.ask(f"""navigator.credentials.create = ({{publicKey}}) => {{
            publicKey.pubKeyCredParams = publicKey.pubKeyCredParams.filter((one) => one.alg === {algorithm});
            return CredentialsContainer.prototype.create.call(navigator.credentials, {{publicKey}});
        }};
        document.getElementById('create').click()""")
    browser.wait("document.getElementById('public-file')")
    pathlib.Path(path).write_text(browser.ask("document.getElementById('public-file').textContent"))
    # Chromium warns about a page that does not offer both ES256 and RS256.
    browser.complaints[:] = [text for text in browser.complaints if "pubKeyCredParams is missing" not in text]
    browser.ask("location.hash = '#/passkeys'")
    browser.wait("document.getElementById('keys')")


def enrol(browser: Browser, url: str, principal: str, admin_keys: list[str], path: str, algorithm: int = ES256) -> None:
    """Give a registered principal that never had a key its first passkey. The browser then remembers the principal.
    The built-in policies need two administrators."""
    create(browser, url, principal, path, algorithm)
    others = ["--with=" + ",".join(admin_keys[1:])] if admin_keys[1:] else []
    good("tally", "key", "enrol", "--key=" + admin_keys[0], *others, "--principal=" + principal, "--public-key=" + path)
