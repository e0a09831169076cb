#!/usr/bin/env python3
"""Goal: a session works at every replica, nowhere else, and no longer than its secret, its rule and its lifetime.

Method: two replicas have the public URL of an imaginary HTTPS proxy, and a visitor alternates between their addresses.
Then Chromium follows links to a server, signs in and signs out.
"""

import http.cookies
import secrets
import sys
import urllib.parse
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import Issuer, Visitor
from runner.browser import Browser, has_chromium
from runner.http_api import sandbox
from runner.sign_in import FORBIDDEN, OK, STAFF, STAFF_RULE, UNAUTHORIZED, Server, Table, bearer, replace
from support import until

ORIGIN = "https://acme.example"
PUBLIC = ORIGIN + "/tally/"


def replica(issuer: Issuer, url: str = PUBLIC, **rule: str) -> Server:
    server = Server(issuer.settings([STAFF_RULE | rule]), public_url=url)
    server.oidc["session_secret"] = "session.secret"
    return server


def await_people(server: Server, issuer: Issuer) -> None:
    until(lambda: server.status(issuer.bearer(**STAFF)) == OK, "a server that admits people")


def across_replicas(table: Table, first: Server, second: Server, issuer: Issuer) -> Visitor:
    visitor = first.visitor()
    begun = visitor.ask("sign-in?page=/ledger")
    table.expect("the cookie of an unfinished sign-in", first.status(visitor.headers), UNAUTHORIZED)
    visitor.address = second.address
    ended = visitor.ask(issuer.authorize(begun.headers["Location"], STAFF))
    table.expect("the page", urllib.parse.urljoin(PUBLIC, ended.headers["Location"]), PUBLIC + "#/ledger")
    table.expect("the session at both replicas", [one.status(visitor.headers) for one in (first, second)], [OK, OK])
    for reply in begun, ended:
        table.expect("caching", "no-store" in reply.headers.get("Cache-Control", ""), True)
        for line in reply.headers.get_all("Set-Cookie", []):
            [cookie] = http.cookies.SimpleCookie(line).values()
            found = [cookie[name] for name in ("secure", "httponly", "samesite", "domain")]
            table.expect("the attributes of " + cookie.key, found, [True, True, "Lax", ""])
    return visitor


def pages_stay_in_the_console(table: Table, server: Server, issuer: Issuer) -> None:
    for page in issuer.url, "//" + issuer.host, "/../..", "/\r\nX-Added: 1", '"><b id="added">', "/" + "x" * 1500:
        query = "?page=" + urllib.parse.quote(page)
        visitor = server.visitor()
        refused, admitted = (visitor.ask(issuer.authorize(visitor.begin(query), claims)) for claims in ({}, STAFF))
        target = urllib.parse.urljoin(PUBLIC, admitted.headers["Location"]).partition("#")[0]
        found = target, "X-Added" in admitted.headers, b"<b id" in refused.body
        table.expect(f"the page {page!r:.40}", found, (PUBLIC, False, False))


def abandoned_sign_ins(table: Table, server: Server, issuer: Issuer) -> None:
    """Their cookies must not exceed the 8 KiB that nginx allows a header."""
    visitor = server.visitor()
    requests = [visitor.begin("?page=/" + "x" * size) for size in [0] * 30 + [450] * 30]
    table.expect("small cookies after 60 abandoned sign-ins", len(visitor.headers["Cookie"]) < 8000, True)
    visitor.ask(issuer.authorize(requests[-1], STAFF))
    table.expect("the last of those sign-ins", server.status(visitor.headers), OK)


def altered_cookies(table: Table, server: Server, visitor: Visitor) -> None:
    [(name, value)] = visitor.cookies.items()
    unfinished = server.visitor()
    unfinished.begin()
    values = [value[:at] + "AB"[value[at] == "A"] + value[at + 1 :] for at in range(len(value))]
    values += [value[:at] for at in range(len(value))] + [value + "A", *unfinished.cookies.values()]
    table.expect("altered cookies", {server.status({"Cookie": f"{name}={one}"}) for one in values}, {UNAUTHORIZED})
    table.expect("the cookie as a token", server.status(bearer(value)), UNAUTHORIZED)
    table.expect("among other cookies", server.status({"Cookie": f"a=b; {name}={value}; c=d"}), OK)


def signing_out(table: Table, server: Server, visitor: Visitor) -> None:
    foreign = visitor.headers | {"Origin": "https://wiki.acme.example"}
    for route in "sign-out", "v1/drafts":
        table.expect(route + " from another origin", server.post(foreign, route, {}).status, FORBIDDEN)
    visitor.ask("sign-out")
    table.expect("the session after GET sign-out", server.status(visitor.headers), OK)
    visitor.ask("sign-out", "POST", b"{}", Origin=ORIGIN, **{"Content-Type": "application/json"})
    table.expect("cookies after POST sign-out", visitor.cookies, {})


def secret_rotation(table: Table, server: Server, issuer: Issuer) -> None:
    old, new = Path("session.secret").read_text(), secrets.token_hex(32) + "\n"
    sessions = [issuer.session(PUBLIC, server.address, **STAFF)]
    replace("session.secret", new + old)
    sessions.append(issuer.session(PUBLIC, server.address, **STAFF))
    for name, text, expected in (
        ("both secrets", new + old, [OK, OK]),
        ("no secret", "\n", [UNAUTHORIZED, UNAUTHORIZED]),
        ("the new secret", new, [UNAUTHORIZED, OK]),
    ):
        replace("session.secret", text)
        table.expect("sessions with " + name, [server.status(session) for session in sessions], expected)


def other_settings(table: Table, issuer: Issuer, session: dict[str, str]) -> None:
    for name, server, expected in (
        ("a new replica", replica(issuer), OK),
        ("another console with the same secret", replica(issuer, ORIGIN + "/other/"), UNAUTHORIZED),
        ("a narrower rule", replica(issuer, scope="none"), UNAUTHORIZED),
    ):
        with server.running():
            await_people(server, issuer)
            table.expect(name, server.status(session), expected)
    server = replica(issuer)
    server.oidc["session_lifetime"] = "1s"
    with server.running():
        await_people(server, issuer)
        short = issuer.session(PUBLIC, server.address, **STAFF)
        until(lambda: b"expired" in server.visitor().ask("v1/ledger", **short).body, "the end of a session")
        table.expect("both sessions", {server.status(short), server.status(session)}, {UNAUTHORIZED})


def in_the_browser(table: Table, issuer: Issuer) -> None:
    issuer.user = STAFF
    with Server(issuer.settings([STAFF_RULE])).running() as server, Browser("--no-proxy-server") as browser:
        await_people(server, issuer)
        for page in "#/ledger?subject=model%2Fscorer", "#/cosign/" + "AQID" * 1500:
            browser.load(server.url + page)
            browser.shows("Signed in as bob")
            browser.click("#session button + button")
            browser.shows("Your account is bound to no principal.")
            browser.shows("Sub: someone")
            table.expect(f"the browser returns to {page:.40}", browser.ask("location.hash") == page, True)
            browser.click("#session button")
            browser.shows("signed out")
            table.expect("the browser's cookies after signing out", browser.call("Network.getCookies")["cookies"], [])


def main() -> None:
    with sandbox(), Table() as table, Issuer() as issuer:
        replace("session.secret", secrets.token_hex(32) + "\n")
        with replica(issuer).running() as first, replica(issuer).running() as second:
            for server in first, second:
                await_people(server, issuer)
            visitor = across_replicas(table, first, second, issuer)
            pages_stay_in_the_console(table, first, issuer)
            abandoned_sign_ins(table, first, issuer)
            altered_cookies(table, first, visitor)
            other_settings(table, issuer, visitor.headers)
            signing_out(table, second, visitor)
            secret_rotation(table, first, issuer)
        if has_chromium():
            in_the_browser(table, issuer)


main()
