#!/usr/bin/env python3
"""Goal: the token of `tally login` works like a session, only at its server, and for no longer.

Method: a visitor signs in with a small provider, and the token on the last page is piped to `tally login`. Commands
then know only the server's address.
"""

import hashlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import Fields, Issuer, Reply
from runner.http_api import sandbox
from runner.sign_in import FORBIDDEN, OK, STAFF, STAFF_RULE, UNAUTHORIZED, Server, Table, bearer
from support import Result, check, good, until

INVALID, ACCESS, REDIRECT = 1, 32, 303
LOGINS = Path(os.environ["XDG_DATA_HOME"], "tally/logins")
CAROL = STAFF | {"preferred_username": "carol"}


def tally(server: Server, *words: str, typed: str = "", **variables: str) -> Result:
    settings = os.environ | {"TALLY_CLUSTER": server.url} | variables
    settings = {name: value for name, value in settings.items() if value and name != "TALLY_DOCUMENTS"}
    done = subprocess.run(["tally", *words], input=typed, env=settings, text=True, capture_output=True, check=False)
    return Result(done.returncode, done.stdout, done.stderr)


def last_page(server: Server, issuer: Issuer, claims: Fields) -> tuple[Reply, dict[str, str]]:
    visitor = server.visitor()
    page = visitor.ask(issuer.authorize(visitor.ask("sign-in/token").headers["Location"], claims))
    return page, visitor.headers


def new_token(server: Server, issuer: Issuer, claims: Fields = STAFF) -> str:
    return str(re.findall(r"tally_login\.[\w.-]+", last_page(server, issuer, claims)[0].body.decode())[0])


def ready(server: Server, issuer: Issuer) -> None:
    until(lambda: server.status(issuer.bearer(**STAFF)) == OK, "a server that admits people")


def the_page(table: Table, server: Server, issuer: Issuer) -> None:
    page, cookies = last_page(server, issuer, STAFF)
    table.expect("a session after the page", server.status(cookies), UNAUTHORIZED)
    table.expect("caching", page.headers["Cache-Control"], "no-store")
    table.expect("other sites", page.headers["Cross-Origin-Resource-Policy"], "same-origin")
    table.expect("frames", "frame-ancestors 'none'" in page.headers["Content-Security-Policy"], True)
    refused, _ = last_page(server, issuer, {"groups": ["guests"]})
    table.expect("an account without a rule", (refused.status, b"tally_login" in refused.body), (FORBIDDEN, False))

    token, session = new_token(server, issuer), issuer.session(server.url, **STAFF)
    for name, headers in ("token", bearer(token)), ("session", session):
        reply = server.visitor().ask("sign-in/token", **headers)
        table.expect(f"a {name} in place of the provider", (reply.status, reply.body), (REDIRECT, b""))
    name, _, value = session["Cookie"].partition("=")
    table.expect("a cookie as a token", server.status(bearer("tally_login." + value)), UNAUTHORIZED)
    as_cookie = {"Cookie": f"{name}={token.partition('.')[2]}"}
    table.expect("a token as a cookie", server.status(as_cookie), UNAUTHORIZED)


def the_command(table: Table, server: Server, other: Server, issuer: Issuer) -> None:
    token = new_token(server, issuer)
    table.expect("the advice without a token", "tally login" in tally(server, "log").err, True)
    rows = ("", INVALID), ("a password\n", INVALID), (token[:-2], ACCESS), (new_token(other, issuer), ACCESS)
    for typed, status in rows:
        table.expect(f"the input {typed:.20}", tally(server, "login", typed=typed).status, status)
    table.expect("files after refusals", LOGINS.exists(), False)
    nodes = tally(server, "login", typed=token, TALLY_CLUSTER=os.environ["TALLY_CLUSTER"])
    table.expect("the nodes' addresses", nodes.status, INVALID)

    done = tally(server, "login", "--json", typed=f" {token}\r\n")
    check(done.status == 0, done.text)
    table.expect("the printed address", server.url + "sign-in/token " in done.err, True)
    table.expect("the person", done.json()["name"], "bob")
    table.expect("the hours", round((done.json()["expires_ms"] / 1000 - time.time()) / 3600), 8)
    table.expect("the modes", [path.stat().st_mode & 0o777 for path in (LOGINS, *LOGINS.iterdir())], [0o700, 0o600])
    table.expect("the status", tally(server, "status").status, 0)
    until(lambda: "login bob" in server.log.read_text(), "the access log names the person")
    table.expect("another origin", "it needs a credential" in tally(other, "log").err, True)
    table.expect("a configured token first", tally(server, "log", TALLY_TOKEN="tally_wrong").status, ACCESS)
    Path("named.trust").write_bytes(Path("ledger.trust").read_bytes())
    good("tally", "trust", "documents", "--trust=named.trust", server.url)
    table.expect("a trust file's address", tally(server, "log", TALLY_CLUSTER="", TALLY_TRUST="named.trust").status, 0)

    next(LOGINS.iterdir()).chmod(0o644)
    exposed = tally(server, "log")
    table.expect("a file that others can read", (exposed.status != 0, "tally login" in exposed.err), (True, True))
    removed = [tally(server, "login", "--forget", "--json").json()["removed"] for _ in range(2)]
    table.expect("forgetting twice", (removed, tally(server, "log").status), ([True, False], ACCESS))


def the_scope(table: Table, server: Server, issuer: Issuer) -> None:
    """The rule for the group `outside` gives no documents."""
    Path("note").write_text("minutes")
    good("tally", "annotate", "--key=alice", "--subject=model/scorer", "--kind=minutes", "--file=note")
    document = "v1/documents/" + hashlib.sha256(b"minutes").hexdigest()
    for group, status in ("staff", OK), ("outside", FORBIDDEN):
        token = new_token(server, issuer, STAFF | {"groups": [group]})
        table.expect(f"a document for {group}", server.status(bearer(token), document), status)


def suspension(table: Table, server: Server, issuer: Issuer) -> None:
    token = new_token(server, issuer, CAROL)
    table.expect("before the suspension", tally(server, "login", typed=token).status, 0)
    good("tally", "principal", "suspend", "--key=alice", "--principal=carol", "--cause=departure")
    until(lambda: tally(server, "log").status == ACCESS, "the suspension ends the access")
    table.expect("a new sign-in", tally(server, "login", typed=new_token(server, issuer, CAROL)).status, ACCESS)


def other_settings(table: Table, server: Server, issuer: Issuer, token: str) -> None:
    rules = server.oidc["issuers"][0]["rules"]
    server.oidc["session_lifetime"] = "1s"
    with server.running():
        ready(server, issuer)
        until(lambda: server.status(bearer(token)) == UNAUTHORIZED, "the token expires")
        expired = tally(server, "log")
        table.expect("an expired token", (expired.status, "expired; run 'tally login'" in expired.err), (ACCESS, True))
    del server.oidc["session_lifetime"]
    for scope, status in ("all", OK), ("none", UNAUTHORIZED):
        rules[0] = STAFF_RULE | {"scope": scope}
        with server.running():
            ready(server, issuer)
            table.expect(f"a rule with the scope {scope}", server.status(bearer(token)), status)
    with Server(issuer.settings([STAFF_RULE], client_id=None)).running() as plain:
        table.expect("a server without sign-in", "offers no sign-in" in tally(plain, "login", typed=token).err, True)


def main() -> None:
    with sandbox(), Table() as table, Issuer() as issuer:
        outside = STAFF_RULE | {"claims": {"groups": "outside"}, "scope": "none"}
        server, other = (Server(issuer.settings([STAFF_RULE, outside])) for _ in range(2))
        other.oidc["session_secret"] = server.oidc["session_secret"]
        with server.running(), other.running():
            ready(server, issuer)
            ready(other, issuer)
            the_page(table, server, issuer)
            the_command(table, server, other, issuer)
            the_scope(table, server, issuer)
            suspension(table, server, issuer)
            token = new_token(server, issuer)
            table.expect("a later sign-in", tally(server, "login", typed=token).status, 0)
        other_settings(table, server, issuer, token)


main()
