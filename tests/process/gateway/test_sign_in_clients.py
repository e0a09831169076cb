#!/usr/bin/env python3
"""Goal: Tally's clients send a JWT from a file, and the server's other credentials work beside sign-in.

Method: each case has its own server, so that its first unknown key causes a fetch. During that fetch the issuer
replaces the token file, which the client must read again.
"""

import hashlib
import json
import secrets
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import Fields, Issuer, Key
from runner.browser import Browser, has_chromium
from runner.http_api import sandbox
from runner.sign_in import FORBIDDEN, OK, STAFF, STAFF_RULE, UNAUTHORIZED, Server, Table, replace
from support import good, until

TEXT = "minutes of a meeting"
GET = "tally", "documents", "get", hashlib.sha256(TEXT.encode()).hexdigest()


class Renewing(Issuer):
    def jwks(self) -> Fields:
        replace("token", self.keys[0].sign(self.claims(padding="x" * 8000, **STAFF)))
        return super().jwks()


def settle(server: Server) -> None:
    until(lambda: b'acme"} 1\n# HELP tally_oidc_keys' in server.monitor("metrics").body, "the keys")
    until(server.ready, "the server")


def token_files(issuer: Issuer) -> None:
    for command in (
        ("TALLY_TOKEN_FILE=token", *GET, "--documents=URL"),
        ("TALLY_LOG_TOKEN_FILE=token", "tally", "audit", "--trust=ledger.trust", "--from-log=URL"),
    ):
        with Server(issuer.settings([STAFF_RULE])).running() as server:
            settle(server)
            until(lambda: server.status(issuer.bearer(**STAFF), "checkpoint") == OK, "the tiles")
            replace("token", Key().sign(issuer.claims(**STAFF)))
            good("env", *(word.replace("URL", server.url) for word in command))
            until(lambda: "status=401" in server.log.read_text(), "the refusal of the first token")
            good(*GET, "--key=alice", "--documents=" + server.url)


def beside_a_proxy_and_links(table: Table, issuer: Issuer) -> None:
    server, secret = Server(issuer.settings([STAFF_RULE]), public_url="https://acme.example/t/"), secrets.token_hex()
    server.config["access"] |= {"proxy_secret": replace("proxy", secret), "proxy": "gate", "links_by": ["alice.pub"]}
    proxy = {"X-Tally-Proxy-Secret": secret}
    with server.running():
        settle(server)
        issuer.keys = [Key()]
        check = {"version": "assistant/1", "environment": "production"}
        first, second = (server.post(proxy | issuer.bearer(**STAFF), "v1/check", check).status for _ in range(2))
        table.expect("a POST that waits for a new key", (first, second), (OK, OK))
        table.expect("a JWT through the proxy", server.status(proxy | issuer.bearer(**STAFF)), OK)
        table.expect("an expired one", server.status(proxy | issuer.bearer(exp=1, **STAFF)), UNAUTHORIZED)
        table.expect("the proxy's own JWT", server.status(proxy | issuer.bearer(aud="proxy", **STAFF)), FORBIDDEN)
        guest, member = server.visitor(), server.visitor()
        link = good("tally", "console", "link", "--key=alice", "--for=guest", "--until=1d", server.url).out.strip()
        guest.ask(link, **proxy)
        callback = issuer.authorize(member.ask("sign-in", **proxy).headers["Location"], STAFF)
        member.ask(f"{callback}&session_state={'x' * 4000}", **proxy)
        for visitor, name in (guest, None), (member, "bob"):
            table.expect(f"the console for {name}", visitor.ask("api/ledger", **proxy).status, OK)
            table.expect("who is signed in", json.loads(visitor.ask("session", **proxy).body).get("name"), name)


def ended_session(issuer: Issuer) -> None:
    issuer.user = STAFF
    with Server(issuer.settings([STAFF_RULE])).running() as server, Browser("--no-proxy-server") as browser:
        settle(server)
        browser.load(server.url + "#/verifier")
        browser.shows("Signed in as bob")
        replace(server.oidc["session_secret"], secrets.token_hex())
        browser.click("nav a[href='#/policy']")
        browser.shows("Your session has ended")
        browser.click("#session-ended button")
        until(lambda: server.log.read_text().count("bob signed in") > 1, "the second sign-in")
        browser.shows("Signed in as bob")


def main() -> None:
    with sandbox(), Table() as table, Renewing() as issuer:
        Path("note").write_text(TEXT)
        good("tally", "annotate", "--key=alice", "--subject=model/scorer", "--kind=minutes", "--file=note")
        token_files(issuer)
        beside_a_proxy_and_links(table, issuer)
        if has_chromium():
            ended_session(issuer)


main()
