#!/usr/bin/env python3
"""Goal: people and service accounts of a real Keycloak get the access that docs/operations/sign-in.md describes.

Method: Keycloak, a server with the guide's settings, and Chromium run in a network namespace that has only loopback.
Keycloak and the server are different HTTPS sites, so the browser applies its rules for cookies across sites.

Usage: keycloak.py [SCREENSHOT_FOLDER]
"""

import contextlib
import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.browser import CHROMIUM, Browser
from runner.http_api import sandbox
from runner.process_tree import unshare
from runner.sign_in import FORBIDDEN, FULL_ROUTE, GATE_ROUTE, OK, UNAUTHORIZED, Server, bearer, certificate, guide
from support import check, good, until

from peer_cache import maven_archive, skip

ARTIFACT = "org.keycloak:keycloak-quarkus-dist:26.4.7"
HOST = "127.0.0.2"
KEYCLOAK = f"https://{HOST}:8443"
PASSWORD = "only for this test: +/%&"
PAGE = "#/review/assistant/1/production"
PICTURES = Path(sys.argv[1]).resolve() if sys.argv[1:] else None
# These lines continue the guide's rules and issuer.
MORE_SETTINGS = """\
          - {claims: {azp: pipeline}, access: gate, scope: none}
        audience: tally
        ca: https.crt
"""


def call(url: str, headers: dict[str, str], body: bytes | None = None, method: str | None = None) -> tuple[int, Any]:
    tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile="https.crt"))
    opener = urllib.request.build_opener(tls, urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, body, headers, method=method), timeout=120) as reply:
            return reply.status, json.loads(reply.read() or "null")
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def tokens(client: str, realm: str = "acme", **more: str) -> Any:
    form = {"grant_type": "client_credentials", "client_id": client, "client_secret": PASSWORD} | more
    url = f"{KEYCLOAK}/realms/{realm}/protocol/openid-connect/token"
    status, answer = call(url, {}, urllib.parse.urlencode(form).encode())
    check(status == OK, answer)
    return answer


def administer(method: str, path: str, body: object = None) -> Any:
    headers = bearer(tokens("operator", "master")["access_token"]) | {"Content-Type": "application/json"}
    status, answer = call(f"{KEYCLOAK}/admin/{path}", headers, json.dumps(body).encode() if body else None, method)
    check(status < 300, answer)
    return answer


@contextlib.contextmanager
def keycloak(distribution: Path) -> Iterator[None]:
    """Keycloak writes to its folder. By default, it would listen on all addresses."""
    shutil.copytree(distribution, "keycloak")
    options = [f"--http-host={HOST}", "--cache=local", "--db=dev-mem", f"--hostname={KEYCLOAK}"]
    options += [
        f"--https-certificate-file={Path.cwd()}/https.crt",
        f"--https-certificate-key-file={Path.cwd()}/https.key",
    ]
    Path("hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
    environment = {
        "PATH": os.environ["PATH"],
        "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1 -Djdk.net.hosts.file=hosts",
        "KC_BOOTSTRAP_ADMIN_CLIENT_ID": "operator",
        "KC_BOOTSTRAP_ADMIN_CLIENT_SECRET": PASSWORD,
    }
    log, words = Path("keycloak.log"), ["keycloak/bin/kc.sh", "start-dev", *options]
    with log.open("w") as file, subprocess.Popen(words, env=environment, stdout=file, stderr=file) as process:
        try:
            until(lambda: "Listening on" in log.read_text() or process.poll() is not None, "Keycloak", 900)
            check(process.poll() is None, log.read_text())
            yield
        finally:
            process.terminate()


def create_realm(url: str) -> None:
    def mapper(kind: str, config: dict[str, str]) -> dict[str, Any]:
        fields = {"name": kind, "protocol": "openid-connect", "protocolMapper": f"oidc-{kind}-mapper"}
        return {"protocolMappers": [fields | {"config": config}]}

    console = mapper("group-membership", {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"})
    console |= {"redirectUris": [url + "sign-in/callback"], "attributes": {"pkce.code.challenge.method": "S256"}}
    console["directAccessGrantsEnabled"] = True  # so that the test can get one of the console's ID tokens
    service = mapper("audience", {"included.custom.audience": "tally", "access.token.claim": "true"})
    service["serviceAccountsEnabled"] = True
    clients = {"tally-console": console, "pipeline": service, "wiki": service}
    groups = {"bob": "scoring", "carol": "ml-auditors", "eve": "sales"}
    user = {"enabled": True, "lastName": "Example", "credentials": [{"type": "password", "value": PASSWORD}]}
    realm = {
        "realm": "acme",
        "enabled": True,
        "accessTokenLifespan": 1800,
        "clients": [client | {"clientId": name, "secret": PASSWORD} for name, client in clients.items()],
        "groups": [{"name": group} for group in groups.values()],
        "users": [
            user | {"username": name, "firstName": name.title(), "email": f"{name}@acme.example", "groups": [group]}
            for name, group in groups.items()
        ],
    }
    administer("POST", "realms", realm)


def picture(browser: Browser, name: str) -> None:
    if PICTURES:
        PICTURES.mkdir(exist_ok=True)
        for look, width, dark in ("phone", 390, True), ("wide", 1200, False):
            browser.look(width, 600, dark)
            browser.picture(f"{PICTURES}/{name}-{look}.png", whole=False)


def enter_password(browser: Browser, user: str) -> None:
    browser.wait("document.getElementById('kc-login')", 180)
    for field, text in ("username", user), ("password", PASSWORD):
        browser.ask(f"document.getElementById('{field}').value = {json.dumps(text)}")
    browser.click("#kc-login")


@contextlib.contextmanager
def visit(url: str, user: str) -> Iterator[Browser]:
    with Browser("--ignore-certificate-errors", "--no-proxy-server") as browser:
        browser.load(url)
        enter_password(browser, user)
        yield browser


def reads(browser: Browser) -> bool:
    return bool(browser.ask("fetch('/api/ledger').then((reply) => reply.ok)"))


def has_session(browser: Browser) -> bool:
    return any("tally-session" in cookie["name"] for cookie in browser.call("Network.getCookies")["cookies"])


def arrive(browser: Browser, url: str) -> None:
    browser.click("#use-local")
    browser.wait("document.getElementById('marks') && !document.querySelector('[aria-busy]')")
    check(browser.ask("location.href") == url, "the sign-in has led to " + browser.ask("location.href"))
    check(
        reads(browser) and has_session(browser) and not browser.ask("document.cookie"),
        "no session, or one that scripts can read",
    )


def sign_in_and_out(url: str) -> None:
    with visit(url + PAGE, "carol") as browser:
        arrive(browser, url + PAGE)
        picture(browser, "signed-in")
        browser.click("#session button")
        browser.shows("signed out")
        picture(browser, "signed-out")
        check(not has_session(browser), "the session outlasts the sign-out")
        browser.click("main a")  # Keycloak still knows the user
        browser.shows("Signed in as carol")


def long_link(url: str) -> None:
    """A co-signing link contains a whole event."""
    link = url + "#/cosign/" + "AQID" * 1500
    with visit(link, "bob") as browser:
        browser.wait("document.body.dataset.page")
        check(browser.ask("location.href") == link, "the sign-in has lost a long link")


def user_without_a_rule(url: str) -> None:
    with visit(url, "eve") as browser:
        browser.shows("rule")
        picture(browser, "no-rule")
        check(not has_session(browser), "a user without a rule has a session")


def service_accounts(url: str) -> None:
    token = bearer(tokens("pipeline")["access_token"])
    check([call(url + route, token)[0] for route in (GATE_ROUTE, FULL_ROUTE)] == [OK, FORBIDDEN], "the level gate")
    check(call(url + GATE_ROUTE, bearer(tokens("wiki")["access_token"]))[0] == UNAUTHORIZED, "a client without a rule")
    carol = tokens("tally-console", grant_type="password", username="carol", password=PASSWORD, scope="openid")
    for kind in "id_token", "access_token", "refresh_token":
        check(call(url + GATE_ROUTE, bearer(carol[kind]))[0] == UNAUTHORIZED, f"the API takes the console's {kind}")


def key_rotation(url: str) -> None:
    old = tokens("pipeline")["access_token"]
    keys = administer("GET", "realms/acme/keys")["keys"]
    [provider] = [key["providerId"] for key in keys if key["kid"] == jwt.get_unverified_header(old)["kid"]]
    component = {"name": "next", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider"}
    administer("POST", "realms/acme/components", component | {"config": {"priority": ["200"]}})
    administer("DELETE", "realms/acme/components/" + provider)
    new = tokens("pipeline")["access_token"]
    until(lambda: call(url + GATE_ROUTE, bearer(new))[0] == OK, "the new key")
    check(call(url + GATE_ROUTE, bearer(old))[0] == UNAUTHORIZED, "the deleted key still counts")


def suspension(url: str) -> None:
    with visit(url + PAGE, "carol") as browser:
        arrive(browser, url + PAGE)
        good("tally", "principal", "suspend", "--principal=carol", "--cause=departure", "--key=alice", "--with=bob")
        until(lambda: not reads(browser), "the end of the session", 20)
        browser.ask("location.hash = '#/inventory'")
        browser.shows("suspended")
        picture(browser, "suspended")
        browser.load(url)
        browser.shows("suspended")
        picture(browser, "suspended-reloaded")


def configure() -> Server:
    server = Server(access=None, public_url=None, tls={"certificate": "https.crt", "key": "https.key"})
    server.url = f"https://{server.address}/"
    certificate("https", HOST, server.host)
    urls = {"https://tally.acme.example/": server.url, "https://login.acme.example": KEYCLOAK}
    server.yaml = guide("yaml", urls)[0] + MORE_SETTINGS
    Path("client.secret").write_text(PASSWORD + "\n")
    good("sh", "-ec", guide("sh", urls)[0])
    return server


def main() -> None:
    if not (CHROMIUM and shutil.which("java")):
        skip("this test needs Chromium and Java")
    distribution = maven_archive(ARTIFACT)
    if "TALLY_ISOLATED" not in os.environ:
        os.environ["TALLY_ISOLATED"] = "1"
        words = unshare("--net")
        sys.exit(subprocess.call([*words, sys.executable, *sys.argv]) if words else 77)
    good("ip", "link", "set", "lo", "up")
    with sandbox():
        server = configure()
        with keycloak(distribution):
            create_realm(server.url)
            with server.running():
                until(server.ready, "the server")
                for step in sign_in_and_out, long_link, user_without_a_rule, service_accounts, key_rotation, suspension:
                    step(server.url)
                    print("passed:", step.__name__, flush=True)


if __name__ == "__main__":
    main()
