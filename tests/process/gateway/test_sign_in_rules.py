#!/usr/bin/env python3
"""Goal: rules give a caller exactly the level, scope and person that they name, and a wrong setting is refused.

Method: tables of claims, each as a bearer token and as a session; the guide's own settings and commands with tokens
shaped like those of GitHub Actions and Kubernetes; and a table of settings with one mistake each.
"""

import hashlib
import json
import os
import sys
import textwrap
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import CLIENT, Fields, Issuer, Key, present
from runner.http_api import sandbox
from runner.sign_in import (
    CONSOLE_ROUTE,
    FULL_ROUTE,
    GATE_ROUTE,
    OK,
    STAFF,
    STAFF_RULE,
    Server,
    Table,
    bearer,
    guide,
    replace,
)
from support import check, good, run, until

DOCUMENTS = {model: "v1/documents/" + hashlib.sha256(model.encode()).hexdigest() for model in ("scorer", "assistant")}
ROUTES = {"gate": GATE_ROUTE, "full": FULL_ROUTE, "console": CONSOLE_ROUTE} | DOCUMENTS
NOTHING, GATE, RECORDS, SCORER, ALL = (list(ROUTES)[:count] for count in (0, 1, 3, 4, 5))
GUIDE_AUDIENCE = "https://tally.acme.example"


def rule(claims: Fields, **more: str | None) -> Fields:
    return present(STAFF_RULE | {"claims": claims} | more)


RULES = [
    rule({"groups": "interns"}, access="gate", scope="none"),
    STAFF_RULE,
    rule({"team": "scoring", "site": "north"}, scope="model/scorer"),
    rule({"team": "default"}, scope=None),
    rule({"sub": "repo:acme/*"}),
    rule({"sub": "a*z"}),
    rule({"badge": "*"}),
    rule({"/realm_access/roles": "auditor"}),
    rule({"/a~1b/c": "d"}),
    rule({"acme.example/role": "auditor"}),
    rule({"email": "guest@acme.example"}),
    rule({"by": "name"}),
    rule({"by": "email"}, person_claim="email", person_suffix="@acme.example"),
    rule({"by": "rule"}, person_claim=None, person="carol"),
]
BY_EMAIL = {"by": "email", "email": "carol@acme.example", "email_verified": True}
CAROL: list[Fields] = [{"by": "name", "preferred_username": "carol"}, BY_EMAIL, {"by": "rule"}]
CLAIMS: list[tuple[Fields, list[str]]] = [
    ({}, NOTHING),
    ({"groups": "staff"}, ALL),
    ({"groups": [1, None, "guests", "staff"]}, ALL),
    ({"groups": ["staff", "interns"]}, GATE),
    *(({"groups": near}, NOTHING) for near in ("Staff", "staf", "staff2", "x staff", "staff\0x", "*", "", [], True)),
    ({"groups": [["staff"]]}, NOTHING),
    ({"groups": {"staff": "staff"}}, NOTHING),
    ({"groups\0x": "staff"}, NOTHING),
    ({"team": "scoring", "site": "north", "scope": "all"}, SCORER),
    ({"team": "scoring", "site": "south"}, NOTHING),
    ({"team": "scoring"}, NOTHING),
    ({"team": "default"}, RECORDS),
    ({"sub": "repo:acme/models"}, ALL),
    *(({"sub": near}, NOTHING) for near in ("repo:acme-2/models", "repo:acme", "x:repo:acme/models", "abz")),
    ({"badge": "any"}, ALL),
    ({"badge": []}, NOTHING),
    ({"realm_access": {"roles": ["auditor"]}}, ALL),
    ({"realm_access": "auditor"}, NOTHING),
    ({"/realm_access/roles": "auditor"}, NOTHING),
    ({"a/b": {"c": "d"}}, ALL),
    ({"acme.example/role": "auditor"}, ALL),
    ({"email": "guest@acme.example", "email_verified": True}, ALL),
    ({"email": "guest@acme.example"}, NOTHING),
    *((claims, ALL) for claims in CAROL),
    ({"by": "name", "preferred_username": "not-in-the-ledger"}, ALL),
    *(({"by": "name", "preferred_username": name}, NOTHING) for name in (None, "", ["carol"], "bob\0x", "x" * 300)),
    *((BY_EMAIL | {"email_verified": value}, NOTHING) for value in (None, False, "false")),
    *((BY_EMAIL | {"email": email}, NOTHING) for email in ("carol", "carol@acme.example.test", "@acme.example")),
]


def reach(server: Server, headers: dict[str, str]) -> list[str]:
    statuses = {name: server.status(headers, route) for name, route in ROUTES.items()}
    check(set(statuses.values()) <= {OK, 401, 403}, statuses)
    return [name for name, status in statuses.items() if status == OK]


def credentials(server: Server, issuer: Issuer, claims: Fields) -> dict[str, dict[str, str]]:
    claims = {"preferred_username": "bob"} | claims
    return {"token": issuer.bearer(**claims), "session": issuer.session(server.url, **claims)}


def suspension(table: Table, server: Server, issuer: Issuer) -> None:
    hers = [pair for claims in CAROL for pair in credentials(server, issuer, claims).items()]
    good("tally", "principal", "suspend", "--principal=carol", "--cause=departure", "--key=alice", "--with=bob")
    left = {"token": GATE, "session": NOTHING}
    until(lambda: all(reach(server, headers) == left[kind] for kind, headers in hers), "the suspension")
    for name in "carol", "Carol", "carol2", "bob":
        for kind, headers in credentials(server, issuer, {"by": "name", "preferred_username": name}).items():
            expected = left[kind] if name.lower() == "carol" else ALL
            table.expect(f"a new {kind} of {name} after the suspension", reach(server, headers), expected)


def rules(table: Table, issuer: Issuer, other: Issuer) -> None:
    server = Server(
        issuer.settings(RULES),
        other.settings([rule({"sub": "job"}, person_claim=None)], client_id=None, audience="second"),
    )
    server.config["access"]["default_scope"] = "none"
    with server.running():
        until(lambda: server.status(issuer.bearer(by="rule")) == OK, "the first issuer")
        until(lambda: server.status(other.bearer(sub="job", aud="second")) == OK, "the second issuer")
        for claims, expected in CLAIMS:
            for kind, headers in credentials(server, issuer, claims).items():
                routes = NOTHING if (kind, expected) == ("session", GATE) else expected  # the console needs more
                table.expect(f"a {kind} with {claims}", reach(server, headers), routes)
        for name, headers in {
            "the first issuer's rule": other.bearer(aud="second", **STAFF),
            "the first issuer's audience": other.bearer(sub="job"),
            "the second issuer's rule": issuer.bearer(sub="job", preferred_username="bob"),
            "the second issuer's audience": issuer.bearer(aud="second", **STAFF),
        }.items():
            table.expect(name + " with the other issuer", reach(server, headers), NOTHING)
        for claims in STAFF, {}:
            for headers in credentials(server, issuer, claims | {"sub": 'x" status=1\nforged\x1b[2J'}).values():
                server.status(headers)
        suspension(table, server, issuer)
    log = server.log.read_text()
    table.expect("callers that the log lacks", [name for name in ("repo:acme/models", "carol") if name not in log], [])
    raw = "\nforged", "\x1b", '"jwt bob (x" status'
    table.expect("raw claims in the log", [text for text in raw if text in log], [])


def ci_job(table: Table, server: Server, github: Issuer, script: str) -> None:
    job = github.claims(aud=GUIDE_AUDIENCE, sub="repo:acme/models:ref:refs/heads/main", ref="refs/heads/main")
    job |= {"repository": "acme/models", "repository_id": "123456789", "head_ref": "", "nbf": job["iat"] - 300}
    token = github.keys[0].sign(job, x5t="AAAA")
    until(lambda: server.status(bearer(token), GATE_ROUTE) == OK, "the job's token")
    github.replies["/job"] = OK, {}, json.dumps({"value": token}).encode()
    os.environ.update(ACTIONS_ID_TOKEN_REQUEST_URL=github.url + "/job?v=2", ACTIONS_ID_TOKEN_REQUEST_TOKEN="t")
    check(good("env", "no_proxy=*", "sh", "-ec", script).json()["allowed"], "the job's check")
    for change in {}, {"repository_id": "1234567890"}, {"ref": "refs/pull/7/merge"}, {"aud": "acme"}:
        table.expect(f"a job with {change}", reach(server, github.bearer(**job | change)), NOTHING if change else GATE)
    until(lambda: f"request one for {GUIDE_AUDIENCE}" in server.log.read_text(), "the log names the expected audience")


def service_account(table: Table, server: Server, cluster: Issuer) -> None:
    def pod(namespace: str = "serving", audience: str = GUIDE_AUDIENCE) -> dict[str, str]:
        claims = cluster.claims(aud=[audience], sub=f"system:serviceaccount:{namespace}:router")
        claims["kubernetes.io"] = {"namespace": namespace, "serviceaccount": {"name": "router", "uid": "1"}}
        return bearer(cluster.keys[0].sign(claims | {"nbf": claims["iat"]}, typ=None))

    old = pod()
    table.expect("a pod", reach(server, old), GATE)
    table.expect("a pod in another namespace", reach(server, pod("test")), NOTHING)
    table.expect("a pod's token for the cluster itself", reach(server, pod(audience=cluster.url)), NOTHING)
    cluster.keys = [Key()]
    replace("cluster.jwks", json.dumps(cluster.jwks()))
    until(lambda: reach(server, pod()) == GATE, "the new key file")
    table.expect("a key that has left the file", reach(server, old), NOTHING)
    Path("cluster.jwks").unlink()
    until(lambda: server.status(pod(), GATE_ROUTE) != OK, "a refusal without the key file")
    table.expect("requests to an issuer with a key file", cluster.requests, [])


def follow_the_guide(table: Table, company: Issuer, github: Issuer, cluster: Issuer) -> None:
    server = Server(access=None, public_url=None)
    urls = {
        "https://tally.acme.example/": server.url,
        GUIDE_AUDIENCE: GUIDE_AUDIENCE,
        "https://login.acme.example/realms/acme": company.url,
        "https://token.actions.githubusercontent.com": github.url,
        "https://kubernetes.default.svc.cluster.local": cluster.url,
    }
    console, *programs, _volume = guide("yaml", urls)
    [make_secret], [job] = guide("sh", urls), guide("sh", urls, "reference")
    server.yaml = console + textwrap.indent("".join(programs), " " * 6)
    company.client_secret, github.keys, cluster.keys = "secret", [Key("RS256")], [Key("RS256")]
    Path("client.secret").write_text("secret")
    Path("cluster.jwks").write_text(json.dumps(cluster.jwks()))
    good("sh", "-ec", make_secret)
    table.expect("warnings about the guide's settings", good(*server.command(), "--check").err, "")
    with server.running():
        until(server.ready, "the server")
        ci_job(table, server, github, job)
        service_account(table, server, cluster)
        for group, expected in ("ml-auditors", ALL), ("scoring", SCORER), ("sales", NOTHING):
            user = {"groups": [group], "preferred_username": "bob"}
            table.expect("a member of " + group, reach(server, company.session(server.url, **user)), expected)
            for audience in CLIENT, "", None:
                headers = company.bearer(aud=audience, **user)
                table.expect("a token of an issuer without an audience", reach(server, headers), NOTHING)


def mistakes(table: Table, issuer: Issuer, other: Issuer) -> None:
    """Each row has a change, and a text that the error must contain."""
    Path(replace("public.secret", "0123456789abcdef" * 4)).chmod(0o666)
    in_rule: list[tuple[Fields, str]] = [
        *(({"claims": claims}, "claims") for claims in (None, {}, "staff", {"groups": {"a": "b"}})),
        *(({"access": access}, "access") for access in (None, "admin")),
        ({"scope": "scorer"}, "scope"),
        ({"scopes": "none"}, "scopes"),
        ({"person": "carol", "person_claim": "sub"}, "person"),
        ({"person_claim": None, "person": "not a name"}, "not a name"),
        ({"person_claim": None, "person_suffix": "@acme.example"}, "person_suffix"),
    ]
    urls = None, "acme", issuer.url + "?a=b", issuer.url + "#a", issuer.url.replace("//", "//user@")
    in_issuer: list[tuple[Fields, str]] = [
        *(({"rules": [present(STAFF_RULE | change)]}, text) for change, text in in_rule),
        *(({"issuer": url}, "issuer") for url in urls),
        *(({"algorithms": names}, "algorithm") for names in (["none"], ["RS256", "HS256"], [])),
        ({"audience": None, "client_id": None}, "audience"),
        *(({"audience": audience}, "audience") for audience in ("", CLIENT)),
        ({"audiences": ["tally"]}, "audiences"),
        ({"audience": None, "rules": [rule({"sub": "a"}, person_claim=None)]}, "person"),
        ({"rules": [rule({"sub": "a"}, person_claim=None)]}, "requires a rule with"),
        ({"scopes": ["email"]}, "openid"),
        *(({name: "missing.file"}, "missing.file") for name in ("ca", "client_secret")),
        *(({"client_id": None, "keys": name}, name) for name in ("missing.file", replace("empty.jwks", "{}"))),
    ]
    valid = issuer.settings([STAFF_RULE])
    files = "missing.file", "public.secret", replace("short.secret", "password\n"), replace("empty.secret", "\n")
    rows: list[tuple[Fields, str]] = [
        *(({"issuers": [present(valid | change)]}, text) for change, text in in_issuer),
        ({"issuers": []}, "issuers"),
        ({"issuers": [valid, other.settings([STAFF_RULE])]}, "client_id"),
        ({"issuers": [valid, issuer.settings([STAFF_RULE], client_id=None)]}, "twice"),
        ({"session_secret": None}, "session_secret"),
        *(({"session_secret": name}, name) for name in files),
        *(({"session_lifetime": lifetime}, "session_lifetime") for lifetime in ("0s", "long")),
    ]
    server = Server(valid)
    good(*server.command(), "--check")
    server.config["access"] = {"oidc": server.oidc | {"issuers": [valid | {"audience": GUIDE_AUDIENCE + "/"}]}}
    table.expect("a warning about a final slash", "ends with a slash" in good(*server.command(), "--check").err, True)
    for change, text in rows:
        server.config["access"] = {"oidc": present(server.oidc | change)}
        result = run(*server.command(), "--check")
        table.expect(f"{change} gives {result.err!r}", result.status > 0 and text in result.err, True)


def main() -> None:
    with sandbox(), Table() as table, Issuer() as issuer, Issuer("") as other, Issuer("") as cluster:
        for model in DOCUMENTS:
            Path("note").write_text(model)
            good("tally", "annotate", "--key=alice", f"--subject=model/{model}", "--kind=minutes", "--file=note")
        mistakes(table, issuer, other)
        rules(table, issuer, other)
        follow_the_guide(table, issuer, other, cluster)


main()
