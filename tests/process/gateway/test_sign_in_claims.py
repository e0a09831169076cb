#!/usr/bin/env python3
"""Goal: the usual providers work with the guide's settings, UserInfo adds claims but never access by failing, the log
names the claim that caused a refusal, and `serve --check` warns of exactly the rules that can admit nobody.

Method: the guide's own YAML against a mock that sends the claims which each provider documents; tables of ID tokens and
UserInfo responses, each also with every failure of UserInfo; and a table of rules with the warning that each must get.
"""

import hashlib
import json
import secrets
import socket
import sys
import textwrap
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import CLIENT, Fields, Issuer, Key, present
from runner.http_api import sandbox
from runner.sign_in import FULL_ROUTE, OK, STAFF_RULE, UNAUTHORIZED, Server, Table, guide, replace
from support import good, until

DOCUMENTS = {model: "v1/documents/" + hashlib.sha256(model.encode()).hexdigest() for model in ("scorer", "assistant")}
ROUTES = {"records": FULL_ROUTE} | DOCUMENTS
NOTHING, RECORDS, SCORER, ALL = (list(ROUTES)[:count] for count in range(4))
ENTRA, OKTA = "https://login.microsoftonline.com/TENANT_ID/v2.0", "https://acme.okta.com"
GOOGLE, DEX = "https://accounts.google.com", "https://login.acme.example/dex"
ACCESS_TOKEN = "Access-" + secrets.token_urlsafe(2000)  # as long as one of Entra ID
BAD_GATEWAY = 502
CAROL, ERIN = "carol@acme.example", "erin@audit-firm.example"
VERIFIED = {"email": CAROL, "email_verified": True}

# A row has the claims of the ID token, the further claims of UserInfo, what the account reads, and a text for the log.
Row = tuple[Fields, Fields, list[str], str]


def entra(name: str, **more: object) -> Fields:
    return {"ver": "2.0", "tid": "TENANT_ID", "oid": "1", "preferred_username": name, "email": name} | more


OKTA_THIN = {"ver": 1, "amr": ["pwd"], "idp": "00o1", "preferred_username": CAROL, "email": CAROL}
OVERAGE = {"_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {}}}
PROVIDERS: dict[str, list[Row]] = {
    ENTRA: [
        (entra("Carol@ACME.example", roles=["ml-auditors"]), {}, ALL, "carol signed in"),
        (entra(ERIN, roles=["ml-auditors"], **OVERAGE), {}, ALL, "erin signed in"),
        (entra("x@other.example", roles=["ml-auditors"]), {}, NOTHING, "'preferred_username' is 'x@other.example'"),
        (entra(CAROL), {}, NOTHING, "the claim 'roles' is missing"),
    ],
    OKTA: [
        (OKTA_THIN, VERIFIED | {"groups": ["Everyone", "ml-auditors"]}, ALL, "carol signed in"),
        (OKTA_THIN, VERIFIED | {"groups": ["Everyone"]}, NOTHING, "the claim 'groups' has 'Everyone'"),
    ],
    GOOGLE: [
        (VERIFIED | {"azp": CLIENT, "hd": "acme.example"}, {}, ALL, "carol signed in"),
        ({"hd": "acme.example", "email": "dana@acme.example", "email_verified": "true"}, {}, RECORDS, "dana signed in"),
        (VERIFIED | {"azp": CLIENT}, {}, NOTHING, "the claim 'hd' is missing"),
    ],
    DEX: [
        (VERIFIED | {"name": "Carol", "groups": ["ml-auditors"]}, {}, ALL, "carol signed in"),
        ({"email": CAROL, "email_verified": False, "groups": ["ml-auditors"]}, {}, NOTHING, "'email_verified' is not"),
    ],
}


def rule(claims: Fields, **more: str | None) -> Fields:
    return present(STAFF_RULE | {"claims": claims} | more)


def reach(server: Server, headers: dict[str, str]) -> list[str]:
    return [name for name, route in ROUTES.items() if server.status(headers, route) == OK]


def sign_in(server: Server, issuer: Issuer, token: Fields, info: Fields) -> tuple[list[str], str, str]:
    """Return what the account reads, the log of its sign-in, and the callback's page."""
    visitor, before = server.visitor(), server.log.stat().st_size
    issuer.user_info = {ACCESS_TOKEN: present({"sub": "someone"} | info)}
    page = visitor.ask(issuer.authorize(visitor.begin(), token, access_token=ACCESS_TOKEN)).body.decode()
    log = server.log.read_bytes()[before:].decode()
    return reach(server, visitor.headers), log, page


def try_rows(table: Table, server: Server, issuer: Issuer, rows: list[Row]) -> None:
    for token, info, expected, logged in rows:
        found, log, page = sign_in(server, issuer, token, info)
        table.expect(f"{token} with {info}", found, expected)
        table.expect(f"{logged!r} in {log!r}", logged in log, True)
        table.expect("a rule on the page", "in line" in page, False)


def follow_the_guide(table: Table, issuer: Issuer) -> None:
    issuer.client_secret = "secret"
    replace("client.secret", "secret")
    for url, rows in PROVIDERS.items():
        server = Server(access=None)
        head = f"access:\n  oidc:\n    session_secret: {replace('session.secret', 'ab' * 32)}\n    issuers:\n"
        (block,) = (block for block in guide("yaml", {url: url}) if url in block)
        server.yaml = head + textwrap.indent(block.replace("CLIENT_ID", CLIENT), " " * 6)
        table.expect("warnings for " + url, good(*server.command(), "--check").err, "")  # it contacts no provider
        server.yaml = server.yaml.replace(url, issuer.url)
        with server.running():
            until(server.ready, "the server")
            # Okta and Dex send groups only for that scope.
            table.expect("the scope groups at " + url, "groups" in server.visitor().begin(), url in (OKTA, DEX))
            try_rows(table, server, issuer, rows)
    issuer.client_secret = None


RULES = [
    rule({"client_id": "pipeline"}, access="gate", person_claim=None),
    rule({"site": "lab", "status": "intern"}, access="gate"),
    rule({"site": "desk", "status": "temp"}, person_claim=None, person="temp"),
    rule({"site": "north", "/org/team": "scoring"}, scope="model/scorer"),
    rule({"groups": "staff"}),
    rule({"by": "email"}, person_claim="email", person_suffix="@acme.example"),
    rule({"by": "email"}, person_claim="email", person_suffix="@audit-firm.example", scope="model/scorer"),
    rule({"site": "*"}),
]
BOB: Fields = {"preferred_username": "bob", "by": "name"}
BY_EMAIL = {"by": "email"}
ACCOUNTS: list[Row] = [
    (BOB, {"groups": ["staff"]}, ALL, "bob signed in"),
    ({}, {"groups": ["staff"], "preferred_username": "carol"}, ALL, "carol signed in"),
    (BOB, {"groups": ["staff"], "preferred_username": "carol"}, ALL, "bob signed in"),
    (BOB | {"groups": []}, {"groups": ["staff"]}, NOTHING, "the claim 'groups' is empty"),
    (BOB, {"groups": ["staff"], "client_id": "pipeline"}, ALL, "bob signed in"),
    (BOB, {"groups": ["staff"], "sub": "another"}, NOTHING, "'sub' is missing or differs"),
    (BOB, {"groups": ["staff"], "sub": None}, NOTHING, "'sub' is missing or differs"),
    (BOB | {"site": "north"}, {"org": {"team": "scoring"}}, SCORER, "bob signed in"),
    (BOB | {"site": "lab"}, {"status": "intern"}, NOTHING, "needs full access"),
    (BY_EMAIL | {"email": CAROL}, VERIFIED, ALL, "carol signed in"),
    (BY_EMAIL | {"email": "bob@acme.example"}, VERIFIED, NOTHING, "'email_verified' is missing"),
    (BY_EMAIL | {"email_verified": True}, {"email": CAROL}, NOTHING, "the claim 'email' is missing"),
    (BY_EMAIL, VERIFIED | {"email": ERIN}, SCORER, "erin signed in"),
    (BOB | BY_EMAIL | {"site": "south"}, VERIFIED | {"email": "x@other.example"}, NOTHING, "'x@other.example'"),
    (BOB | OVERAGE, {}, NOTHING, "above 200 groups"),
    (BOB | {"groups": ["a\nforged", "x" * 5000, "eyJhbGci.e30.x", "d"]}, {}, NOTHING, "'a%0Aforged', 'xxx"),
    ({"groups": "staff", "preferred_username": CAROL}, {}, NOTHING, "add 'person_suffix'"),
]
# What an ID token reads while UserInfo fails. It is never more than with any response.
WITHOUT_USER_INFO: list[Row] = [
    (BOB | {"site": "south"}, {}, ALL, "UserInfo failed"),
    (BOB | {"site": "north"}, {}, RECORDS, "reads no documents"),
    (BOB | {"site": "lab"}, {}, NOTHING, "an earlier rule may give less"),
    (BOB | {"site": "desk"}, {}, NOTHING, "an earlier rule may give less"),
    (BOB, {}, NOTHING, "UserInfo failed"),
]


def user_info(table: Table, issuer: Issuer) -> None:
    with Server(issuer.settings(RULES)).running() as server:
        until(server.ready, "the server")
        try_rows(table, server, issuer, ACCOUNTS)
        issuer.requests.clear()
        try_rows(table, server, issuer, [(BOB | {"site": "south", "groups": "staff"}, {}, ALL, "bob signed in")])
        table.expect("a needless request for UserInfo", "/userinfo" in issuer.requests, False)
        staff = json.dumps({"sub": "someone", "groups": "staff"})
        for failure in (
            (500, {}, staff.encode()),
            (401, {}, json.dumps({"error": ACCESS_TOKEN}).encode()),
            (302, {"Location": issuer.url + "/moved"}, b""),
            (OK, {"Content-Type": "application/jwt"}, issuer.keys[0].sign({"sub": "someone"}).encode()),
            (OK, {}, (staff + " " * 256 * 1024).encode()),
        ):
            issuer.replies["/userinfo"] = failure
            try_rows(table, server, issuer, WITHOUT_USER_INFO)
        table.expect("a redirect was followed", "/moved" in issuer.requests, False)
        for token in None, ACCESS_TOKEN + "\r\nX: y":
            visitor = server.visitor()
            reply = visitor.ask(issuer.authorize(visitor.begin(), BOB, access_token=token))
            table.expect("an unusable access token", reply.status, BAD_GATEWAY)
        for claims, logged in (
            ({"sub": "job", "groups": ["guests"]}, "the claim 'groups' has 'guests', but the rule in line"),
            ({"iss": "https://other.example"}, "the claim 'iss' is 'https://other.example'"),
        ):
            reply = server.visitor().ask(FULL_ROUTE, **issuer.bearer(**claims))
            table.expect(f"a token with {claims}", (reply.status, b"the claim" in reply.body), (UNAUTHORIZED, False))
            table.expect(f"{logged!r} in the log", logged in server.log.read_text(), True)
    log = server.log.read_text()
    table.expect("in the log", [text for text in (ACCESS_TOKEN[:20], "eyJ", "\nforged", "x" * 200) if text in log], [])
    with Server(issuer.settings(RULES, user_info=False)).running() as server:
        try_rows(table, server, issuer, [(BOB | {"site": "lab"}, {}, ALL, "bob signed in")])
    issuer.replies.clear()
    issuer.metadata["userinfo_endpoint"] = f"ftp://{issuer.host}/userinfo"
    with Server(issuer.settings(RULES)).running() as server:
        try_rows(table, server, issuer, [(BOB, {"groups": "staff"}, NOTHING, "no https URL in 'userinfo_endpoint'")])
    with socket.create_server((issuer.host, 0)) as silent:
        issuer.metadata["userinfo_endpoint"] = f"http://{issuer.host}:{silent.getsockname()[1]}/userinfo"
        with Server(issuer.settings(RULES)).running() as server:
            try_rows(table, server, issuer, [(BOB | {"site": "lab"}, {}, NOTHING, "set 'user_info: false'")])


def overage(table: Table, issuer: Issuer) -> None:
    """An account whose groups the provider has left out gets no more than a rule on groups might give it."""
    rules = [
        rule({"site": "lab", "groups": "interns"}, access="gate"),
        rule({"site": "north", "/groups/0": "scoring"}, scope="model/scorer"),
        rule({"groups": "staff"}),
        rule({"site": "*"}),
    ]
    rows: list[Row] = []
    for sign in OVERAGE, {"hasgroups": True}:
        rows += [
            (BOB | sign | {"site": "lab"}, {}, NOTHING, "left out"),
            (BOB | sign | {"site": "north"}, {}, RECORDS, "reads no documents"),
            (BOB | sign | {"site": "south"}, {}, ALL, "bob signed in"),
        ]
    rows.append((BOB | {"site": "lab"}, {}, ALL, "bob signed in"))
    with Server(issuer.settings(rules)).running() as server:
        until(server.ready, "the server")
        try_rows(table, server, issuer, [*rows, (rows[0][0], {"groups": ["staff"]}, ALL, "bob signed in")])
        for claims, _, expected, _ in rows:
            table.expect(f"a bearer token with {claims}", reach(server, issuer.bearer(**claims)), expected)


def warnings(table: Table, issuer: Issuer) -> None:
    """Each row has settings of the issuer, its rules, and a text of the warning, which is empty if there is none."""
    team, console = {"groups": "a"}, {"audience": None}
    acme, firm = (rule(team, person_claim="email", person_suffix=end) for end in ("@acme.example", "@firm.example"))
    job = rule({"sub": "job"}, access="gate", person_claim=None)
    rows: list[tuple[Fields, list[Fields], str]] = [
        ({}, [rule(team), rule(team | {"site": "north"})], "comes first"),
        ({}, [rule(team | {"site": "north"}), rule(team)], ""),
        ({}, [rule({"groups": "a*"}), rule({"groups": "ab*"})], "comes first"),
        ({}, [rule({"groups": "ab*"}), rule({"groups": "a*"}), rule({"n": "*"}), rule({"n": "7"})], ""),
        ({}, [rule(team, platform="github"), rule(team)], ""),
        ({}, [acme, firm], ""),
        ({}, [rule(team, person_claim="upn")], ""),  # Keycloak's is not an address
        ({}, [acme, acme | {"person_suffix": "@ACME.example"}], "comes first"),
        ({}, [acme, rule(team)], "its own 'person_suffix'"),
        ({}, [rule({"email": "*@acme.example"})], "only at the end"),
        ({}, [acme | {"person_suffix": "acme.example"}], "cannot contain '@'"),
        ({}, [acme | {"person_suffix": "@*.example"}], "no wildcards"),
        ({}, [acme | {"claims": {"email": ERIN}}], "no valid name"),
        ({}, [rule({"sub": "repo:acme/*"}, person_claim="sub")], "no valid name"),
        ({}, [rule({"sub": "*"}, person_claim="sub"), rule({"iss": issuer.url, "aud": "further"})], ""),
        ({}, [rule({"event_name": "pull_request"}, platform="github")], "'platform' refuses"),
        ({}, [rule({"ref": "refs/tags/*", "event_name": "release"}, platform="github")], ""),
        ({}, [rule({"iss": "https://other.example"})], "differs from 'issuer'"),
        (console, [rule({"aud": "tally"})], "differs from 'client_id'"),
        (console, [rule(team), job], "add 'audience'"),
        (console, [job, rule(team)], ""),
        (console | {"issuer": DEX, "scopes": ["openid", "groups"]}, [acme], "the scope email"),
        (console | {"scopes": ["openid"]}, [acme], ""),  # Keycloak
        (console | {"issuer": OKTA}, [acme], "the scope groups"),
        (console | {"issuer": OKTA + "/oauth2/default"}, [acme], ""),
        ({"issuer": GOOGLE}, [acme], "no claim 'groups'"),
        ({"issuer": ENTRA}, [acme], "'email_verified'"),
        ({"issuer": ENTRA}, [rule(team)], "is an address"),
        ({"issuer": ENTRA.replace("TENANT_ID", "common")}, [rule(team, person_claim="oid")], "no token has"),
    ]
    for settings, rules, text in rows:
        err = good(*Server(issuer.settings(rules, **settings)).command(), "--check").err
        table.expect(f"{settings} and {rules} give {err!r}", text in err if text else not err, True)


def main() -> None:
    with sandbox(), Table() as table, Issuer() as issuer:
        for model in DOCUMENTS:
            Path("note").write_text(model)
            good("tally", "annotate", "--key=alice", f"--subject=model/{model}", "--kind=minutes", "--file=note")
        issuer.keys = [Key("RS256", alg=None)]  # Entra ID's keys name no algorithm
        issuer.metadata = {"userinfo_endpoint": issuer.url + "/userinfo", "code_challenge_methods_supported": None}
        warnings(table, issuer)
        follow_the_guide(table, issuer)
        overage(table, issuer)
        user_info(table, issuer)


main()
