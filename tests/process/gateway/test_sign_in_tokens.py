#!/usr/bin/env python3
"""Goal: the server makes each check that OpenID Connect Core and RFC 8725 require of a token or a response.

Method: each row changes one thing in a valid token or response, and names the clause that it violates. Further rows
are unusual but valid. The common rows run both as bearer tokens and as ID tokens.

These clauses have no row: Core 3.1.3.7 (12) and (13), because the server requests neither acr nor max_age, and
RFC 8725 3.6, because it encrypts no JWT.
"""

import base64
import hmac
import json
import sys
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from jwt.utils import raw_to_der_signature

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import AUDIENCE, CLIENT, Fields, Issuer, Key, Reply, Visitor, encode, present, query_of
from runner.http_api import sandbox
from runner.sign_in import OK, STAFF, STAFF_RULE, UNAUTHORIZED, UNAVAILABLE, Server, Table, bearer, replace
from support import check, until

Sign = Callable[[Fields], str]
SECRET = "a secret: +/%&= " + "0123456789abcdef" * 2
EC, RSA, UNPUBLISHED = Key(), Key("RS256"), Key()
ANY_RSA, WEAK, P384 = Key("RS256", alg=None, use=None), Key("RS256", bits=1024), Key("ES384", alg=None)
ENCRYPTS, DERIVES, OFF_CURVE = Key(use="enc"), Key(use=None, key_ops=["deriveKey"]), Key(y=encode(b"\1" * 32))
SYMMETRIC = Key(kty="oct", alg=None, k=encode(SECRET.encode()), crv=None, x=None, y=None)
PUBLISHED = [EC, Key(kty="unknown"), WEAK, P384, ENCRYPTS, DERIVES, OFF_CURVE, SYMMETRIC, RSA, ANY_RSA]


def claims(**changes: Any) -> Sign:
    """A change may be a function of the valid claims."""
    return lambda valid: EC.sign(valid | {name: new(valid) if callable(new) else new for name, new in changes.items()})


def after(seconds: float) -> Callable[[Fields], float]:
    return lambda _: int(time.time()) + seconds


def signed(key: Key = EC, algorithm: str | None = None, **header: Any) -> Sign:
    return lambda valid: key.sign(valid, algorithm, **header)


def payload(change: Callable[[str], bytes]) -> Sign:
    return lambda valid: EC.sign(change(json.dumps(valid)))


def part(number: int, change: Callable[[bytes], bytes], sign: Sign = EC.sign) -> Sign:
    """Change the header (0), the payload (1) or the signature (2) after signing."""

    def altered(valid: Fields) -> str:
        parts = sign(valid).split(".")
        parts[number] = encode(change(base64.urlsafe_b64decode(parts[number] + "==")))
        return ".".join(parts)

    return altered


def mac(key: Key, secret: bytes) -> Sign:
    def sign(valid: Fields) -> str:
        text = key.sign(valid, alg="HS256").rpartition(".")[0]
        return f"{text}.{encode(hmac.digest(secret, text.encode(), 'sha256'))}"

    return sign


def flip(data: bytes) -> bytes:
    return data[:-1] + bytes([data[-1] ^ 1])


def invalid(other: Issuer, stranger: Issuer) -> dict[str, Sign]:
    """The server trusts `other` too, but does not know `stranger`."""
    pem = RSA.private.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    utf16 = json.dumps({"alg": "ES256", "kid": EC.id}).encode("utf-16-le")
    return {
        "Core 3.1.3.7 (1): the five parts of a JWE": lambda valid: EC.sign(valid, enc="A256GCM") + ".AAAA.AAAA",
        "Core 3.1.3.7 (2): no iss": claims(iss=None),
        "Core 3.1.3.7 (2): an unknown iss": claims(iss=stranger.url),
        "Core 3.1.3.7 (2): iss with a slash": claims(iss=lambda valid: valid["iss"] + "/"),
        "Core 3.1.3.7 (2): a prefix of iss": claims(iss=lambda valid: valid["iss"][:-1]),
        "Core 3.1.3.7 (2): iss in upper case": claims(iss=lambda valid: valid["iss"].upper()),
        "Core 3.1.3.7 (2): iss with a NUL": claims(iss=lambda valid: valid["iss"] + "\0x"),
        "Core 3.1.3.7 (2): iss in a list": claims(iss=lambda valid: [valid["iss"]]),
        "Core 3.1.3.7 (3), RFC 8725 3.9: no aud": claims(aud=None),
        "Core 3.1.3.7 (3), RFC 8725 3.9: an empty list": claims(aud=[]),
        "Core 3.1.3.7 (3), RFC 8725 3.9: another aud": claims(aud=["wiki"]),
        "Core 3.1.3.7 (3), RFC 8725 3.9: a longer aud": claims(aud=lambda valid: valid["aud"] + "2"),
        "Core 3.1.3.7 (3), RFC 8725 3.9: aud with a NUL": claims(aud=lambda valid: valid["aud"] + "\0x"),
        "Core 3.1.3.7 (6): a wrong ECDSA signature": part(2, flip),
        "Core 3.1.3.7 (6): a wrong RSA signature": part(2, flip, RSA.sign),
        "Core 3.1.3.7 (6): an altered header": part(0, lambda text: text + b" "),
        "Core 3.1.3.7 (6): an altered payload": part(1, lambda text: text + b" "),
        "Core 3.1.3.7 (6): an unpublished key": signed(UNPUBLISHED),
        "Core 3.1.3.7 (6): an unpublished key with a published kid": signed(UNPUBLISHED, kid=EC.id),
        "Core 3.1.3.7 (7), RFC 8725 3.1: an algorithm that is not configured": signed(ANY_RSA, "RS512"),
        "Core 3.1.3.7 (8): a MAC with the client's secret": mac(EC, SECRET.encode()),
        "Core 3.1.3.7 (9): expired": claims(exp=after(-62)),
        "Core 3.1.3.7 (9): no exp": claims(exp=None),
        "Core 3.1.3.7 (9): exp as text": claims(exp=lambda valid: str(valid["exp"])),
        "Core 3.1.3.7 (9): exp is zero": claims(exp=0),
        "Core 3.1.3.7 (9): exp is negative": claims(exp=-1),
        "Core 3.1.3.7 (9): exp is NaN": claims(exp=float("nan")),
        "Core 3.1.3.7 (9): exp is Infinity": claims(exp=float("inf")),
        "Core 3.1.3.7 (10): issued in the future": claims(iat=after(120)),
        "RFC 7519 4.1.5: not valid yet": claims(nbf=after(120)),
        "RFC 7519 4.1.5: nbf beyond 64 bits": claims(nbf=1e30),
        "RFC 7519 4.1.5: nbf as text": claims(nbf="tomorrow"),
        "RFC 7519 4: the last of two aud is wrong": payload(lambda text: text[:-1].encode() + b', "aud": "wiki"}'),
        "RFC 7519 7.2: the claims in a list": payload(lambda text: f"[{text}]".encode()),
        "RFC 7519 7.2: text after the claims": payload(lambda text: text.encode() + b"{}"),
        "RFC 7519 7.2: a NUL in a claim's name": claims(aud=None, **{"aud\0x": lambda valid: valid["aud"]}),
        "RFC 7515 7.1: two parts": lambda valid: EC.sign(valid).rpartition(".")[0],
        "RFC 7515 7.1: four parts": lambda valid: EC.sign(valid) + ".",
        "RFC 7515 4.1.4: kid is a number": signed(kid=1),
        "RFC 7515 4.1.11: an unknown critical parameter": signed(crit=["unknown"], unknown=True),
        "RFC 7517 4.2: a key for encryption": signed(ENCRYPTS),
        "RFC 7517 4.3: a key for other operations": signed(DERIVES),
        "RFC 7518 3.4: a signature in DER": part(2, lambda raw: raw_to_der_signature(raw, EC.private.curve)),
        "RFC 7518 3.4: a padded signature": part(2, lambda raw: b"\0" + raw[:32] + b"\0" + raw[32:]),
        "RFC 7518 3.4: a byte after the signature": part(2, lambda raw: raw + b"\0"),
        "RFC 8725 3.1: no alg": signed(alg=None),
        "RFC 8725 3.1: alg in lower case": signed(alg="es256"),
        "RFC 8725 3.1: RS256 with an EC key": signed(alg="RS256"),
        "RFC 8725 3.1: ES256 with an RSA key": signed(ANY_RSA, alg="ES256"),
        "RFC 8725 3.1: ES256 with another curve": signed(P384, "ES256"),
        "RFC 8725 3.1: not the key's algorithm": signed(RSA, "PS256"),
        "RFC 8725 3.1: a MAC with the public key": mac(RSA, pem),
        "RFC 8725 3.2: a MAC with a published secret": mac(SYMMETRIC, SECRET.encode()),
        "RFC 8725 3.2: alg none": part(2, lambda _: b"", signed(alg="none")),
        "RFC 8725 3.2: alg none with a signature": signed(alg="none"),
        "RFC 8725 3.3: an empty signature": part(2, lambda _: b""),
        "RFC 8725 3.3: a nested token": lambda valid: EC.sign(UNPUBLISHED.sign(valid).encode(), cty="JWT"),
        "RFC 8725 3.4: a signature of zeros": part(2, lambda raw: bytes(len(raw))),
        "RFC 8725 3.4: a point that is not on the curve": signed(OFF_CURVE),
        "RFC 8725 3.5, RFC 7518 3.3: RSA with 1,024 bits": signed(WEAK),
        "RFC 8725 3.7: claims in UTF-16": payload(lambda text: text.encode("utf-16-le")),
        "RFC 8725 3.7: a header in UTF-16": lambda valid: EC.sign_bytes(utf16, json.dumps(valid).encode()),
        "RFC 8725 3.7: invalid UTF-8": payload(lambda text: text[:-1].encode() + b', "name": "\xff"}'),
        "RFC 8725 3.8: the key of another trusted issuer": signed(other.keys[0]),
        "RFC 8725 3.8: the name of another trusted issuer": claims(iss=other.url),
        "RFC 8725 3.8: no sub": claims(sub=None),
        "RFC 8725 3.8: an empty sub": claims(sub=""),
        "RFC 8725 3.8: sub is a number": claims(sub=7),
        "RFC 8725 3.10: a key in jwk": signed(UNPUBLISHED, jwk=UNPUBLISHED.jwk),
        "RFC 8725 3.10: a key at jku": signed(stranger.keys[0], jku=stranger.url + "/keys"),
        "RFC 8725 3.10: a key at x5u": signed(stranger.keys[0], x5u=stranger.url + "/keys"),
        "RFC 8725 3.10: kid names a file": signed(UNPUBLISHED, kid=replace("key.json", json.dumps(UNPUBLISHED.jwk))),
        "RFC 8725 3.11: a logout token": signed(typ="logout+jwt"),
        "RFC 8725 3.11: a security event": signed(typ="secevent+jwt"),
    }


VALID = {
    "ES256": signed(),
    "RS256": signed(RSA),
    "PS256 with a key that names no algorithm": signed(ANY_RSA, "PS256"),
    "no typ": signed(typ=None),
    "typ in lower case": signed(typ="jwt"),
    "a further header parameter": signed(x5t="AAAA"),
    "aud in a list": claims(aud=lambda valid: [valid["aud"]]),
    "a provider's clock that is ahead": claims(iat=after(55), nbf=after(55)),
    "a provider's clock that is behind": claims(iat=after(-10), exp=after(-5)),
    "times with fractions": claims(iat=after(-0.5), exp=after(600.5)),
    "escaped slashes": payload(lambda text: text.replace("/", "\\/").encode()),
    "a name outside ASCII": claims(name="Zoë 🙂", sub="zoë"),
    "a subject of 255 characters": claims(sub="s" * 255),
    "200 groups": claims(groups=[*(f"{number:036}" for number in range(199)), "staff"]),
}


def judged(server: Server, token: str) -> Reply:
    """An unknown key causes a fetch. If a busy issuer delays that, the server answers 503, and a client asks again."""

    def ask() -> Reply | None:
        reply = server.visitor().ask("v1/ledger", **bearer(token))
        return None if reply.status == UNAVAILABLE else reply

    return until(ask, "the server has the issuer's keys")


def bearer_tokens(table: Table, server: Server, issuer: Issuer, common: dict[str, Sign]) -> None:
    refused = common | {
        "RFC 8725 3.12: the console's ID token": claims(aud=CLIENT, nonce="n"),
        "RFC 8725 3.12: the console's ID token with both audiences": claims(aud=[CLIENT, AUDIENCE], azp=CLIENT),
    }
    accepted = VALID | {
        "the type of RFC 9068": signed(typ="at+jwt"),
        "the same as a media type": signed(typ="application/at+jwt"),
        "further audiences": claims(aud=["account", AUDIENCE], azp="ci"),
        "issued long ago": claims(iat=after(-30 * 86400)),
    }
    for rows, expected in (refused, (UNAUTHORIZED, "Bearer")), (accepted, (OK, "")):
        for name, sign in rows.items():
            reply = judged(server, sign(issuer.claims(**STAFF)))
            found = reply.status, reply.headers.get("WWW-Authenticate", "").partition(" ")[0]
            table.expect("bearer token, " + name, found, expected)


def admitted(server: Server, visitor: Visitor, callback: str) -> bool:
    reply = visitor.ask(callback)
    status = server.status(visitor.headers)
    check((reply.status < 400) == (status == OK), f"the session gets {status} after {reply}")
    check(b"<script>alert" not in reply.body, f"the page has the provider's markup: {reply}")
    return status == OK


def id_tokens(table: Table, server: Server, issuer: Issuer, other: Issuer, common: dict[str, Sign]) -> None:
    refused = common | {
        "Core 3.1.3.7 (2): another issuer's token": lambda valid: other.keys[0].sign(valid | {"iss": other.url}),
        "Core 3.1.3.7 (3): a further, untrusted audience": claims(aud=[CLIENT, "wiki"], azp=CLIENT),
        "Core 3.1.3.7 (4): two audiences and no azp": claims(aud=[CLIENT, AUDIENCE]),
        "Core 3.1.3.7 (5): another azp": claims(azp="wiki"),
        "Core 3.1.3.7 (10): no iat": claims(iat=None),
        "Core 3.1.3.7 (10): issued a day ago": claims(iat=after(-86400)),
        "Core 3.1.3.7 (11): no nonce": claims(nonce=None),
        "Core 3.1.3.7 (11): an empty nonce": claims(nonce=""),
        "Core 3.1.3.7 (11): another sign-in's nonce": claims(nonce=query_of(server.visitor().begin())["nonce"]),
        "RFC 8725 3.11: an access token": signed(typ="at+jwt"),
        "RFC 8725 3.12: the API's audience": claims(aud=AUDIENCE),
    }
    for rows, expected in (refused, False), (VALID | {"azp": claims(azp=CLIENT)}, True):
        for name, sign in rows.items():
            visitor = server.visitor()
            issuer.requests.clear()
            callback = issuer.authorize(visitor.begin(), STAFF, sign)
            table.expect("ID token, " + name, admitted(server, visitor, callback), expected)
            check("/token" in issuer.requests, f"{name}: the server has not fetched the token")


def authentication_request(server: Server) -> None:
    """Core 3.1.2.1 and RFC 7636 4.3. The issuer checks the verifier and the client's secret in every sign-in."""
    first, second = (query_of(server.visitor().begin()) for _ in range(2))
    fixed = {"response_type": "code", "client_id": CLIENT, "code_challenge_method": "S256"}
    fixed["redirect_uri"] = server.url + "sign-in/callback"
    check(fixed.items() <= first.items() and "openid" in first["scope"].split(), first)
    random = [request[name] for request in (first, second) for name in ("state", "nonce", "code_challenge")]
    check(len(set(random)) == len(random) and all(len(value) >= len(encode(bytes(16))) for value in random), random)


def authentication_responses(table: Table, server: Server, issuer: Issuer, other: Issuer) -> None:
    foreign = query_of(issuer.authorize(server.visitor().begin(), STAFF))
    rows: dict[str, Fields] = {
        "Core 3.1.2.7, RFC 6749 10.12: no state": {"state": None},
        "Core 3.1.2.7, RFC 6749 10.12: an empty state": {"state": ""},
        "Core 3.1.2.7, RFC 6749 10.12: another browser's state": {"state": foreign["state"]},
        "Core 3.1.2.7, RFC 6749 10.12: another browser's response": foreign,
        "Core 3.1.2.7, RFC 6749 4.1.2: no code": {"code": None},
        "Core 3.1.2.6: an error": {"error": "<script>alert(1)", "error_description": "<script>alert(2)"},
        "RFC 7636 4.6: another browser's code": {"code": foreign["code"]},
        "RFC 9207 2.4: another iss": {"iss": other.url},
        "RFC 9207 2.4: no iss, although the provider announces it": {"iss": None},
        "valid: unknown parameters": {"session_state": "x", "authuser": "0"},
    }
    for name, changes in rows.items():
        visitor = server.visitor()
        query = urllib.parse.urlencode(present(query_of(issuer.authorize(visitor.begin(), STAFF)) | changes))
        table.expect(name, admitted(server, visitor, "sign-in/callback?" + query), name.startswith("valid"))

    visitor, copy = server.visitor(), server.visitor()
    callback = issuer.authorize(visitor.begin(), STAFF)
    table.expect("RFC 6749 10.12: no cookie", admitted(server, server.visitor(), callback), False)
    copy.cookies = dict(visitor.cookies)
    table.expect("valid: the same response with the cookie", admitted(server, visitor, callback), True)
    table.expect("RFC 6749 4.1.2: a used code", admitted(server, copy, callback), False)

    visitor = server.visitor()
    for tab, request in enumerate([visitor.begin(), visitor.begin()]):
        table.expect(f"valid: tab {tab} of two", visitor.ask(issuer.authorize(request, STAFF)).status < 400, True)


def token_responses(table: Table, server: Server, issuer: Issuer, stranger: Issuer) -> None:
    rows: dict[str, tuple[int, Fields]] = {
        "Core 3.1.3.3: no ID token": (OK, {"id_token": None}),
        "Core 3.1.3.3: the ID token is a number": (OK, {"id_token": 1}),
        "Core 3.1.3.4: an error's status": (400, {}),
        "Core 3.1.3.4: an error": (400, {"id_token": None, "error": "<script>alert(1)"}),
        "a redirect, which would pass the code on": (307, {}),
        "valid: further members": (OK, {"token_type": "bearer", "refresh_token": "r" * 20000}),
    }
    for name, (status, changes) in rows.items():
        visitor = server.visitor()
        request = visitor.begin()
        token = EC.sign(issuer.claims(aud=CLIENT, nonce=query_of(request)["nonce"], **STAFF))
        body = json.dumps(present({"token_type": "Bearer", "access_token": "a", "id_token": token} | changes))
        headers = {"Content-Type": "application/json", "Location": stranger.url + "/token"}
        issuer.replies["/token"] = status, headers, body.encode()
        table.expect(name, admitted(server, visitor, issuer.authorize(request, STAFF)), name.startswith("valid"))
    issuer.replies.clear()


def main() -> None:
    with sandbox(), Table() as table, Issuer() as issuer, Issuer("/") as other, Issuer() as stranger:
        issuer.keys, issuer.client_secret = PUBLISHED, SECRET
        options = {"algorithms": ["RS256", "PS256", "ES256"], "client_secret": replace("client.secret", SECRET + "\n")}
        server = Server(other.settings([STAFF_RULE], client_id=None), issuer.settings([STAFF_RULE], **options))
        with server.running():
            until(lambda: all(server.status(one.bearer(**STAFF)) == OK for one in (issuer, other)), "both issuers")
            only_key = bearer(other.keys[0].sign(other.claims(**STAFF), kid=None))
            table.expect("valid, Core 10.1: no kid for an issuer's only key", server.status(only_key), OK)
            common = invalid(other, stranger)
            bearer_tokens(table, server, issuer, common)
            id_tokens(table, server, issuer, other, common)
            authentication_request(server)
            authentication_responses(table, server, issuer, other)
            token_responses(table, server, issuer, stranger)
        table.expect("RFC 8725 3.10: requests to an address from a token", stranger.requests, [])
        log = server.log.read_text()
        table.expect("secrets in the log", [text for text in (SECRET, "eyJhbGci", "code=") if text in log], [])


main()
