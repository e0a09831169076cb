"""A small OpenID Connect provider on loopback, and a visitor who signs in with it. PyJWT makes the signatures.

    with Issuer() as issuer:
        oidc = {"session_secret": FILE, "issuers": [issuer.settings(rules)]}  # access.oidc in server.yaml
        headers = issuer.bearer(sub="ci")
        headers = issuer.session("http://127.0.0.1:7700/", preferred_username="carol")

Wherever claims, header parameters or fields are overridden, None removes one.
"""

import base64
import contextlib
import dataclasses
import hashlib
import http.client
import http.cookies
import http.server
import json
import secrets
import socketserver
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from http import HTTPStatus
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec, rsa
from jwt.algorithms import get_default_algorithms

Fields = dict[str, Any]
AUDIENCE, CLIENT = "tally", "tally-console"
ALGORITHMS = get_default_algorithms()
DISCOVERY = "/.well-known/openid-configuration"


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def present(fields: Fields) -> Fields:
    return {name: value for name, value in fields.items() if value is not None}


def query_of(url: str) -> Fields:
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


class Key:
    """A signing key. `published` overrides members of its JWK."""

    def __init__(self, algorithm: str = "ES256", bits: int = 2048, **published: Any) -> None:
        self.algorithm, self.id = algorithm, secrets.token_hex(8)
        if algorithm.startswith("ES"):
            curve = {"ES256": ec.SECP256R1, "ES384": ec.SECP384R1, "ES512": ec.SECP521R1}[algorithm]()
            self.private: Any = ec.generate_private_key(curve)
            # PyJWT 2.6 would drop a coordinate's leading zeros.
            point, size = self.private.public_key().public_numbers(), (curve.key_size + 7) // 8
            x, y = (encode(number.to_bytes(size, "big")) for number in (point.x, point.y))
            public = {"kty": "EC", "crv": f"P-{curve.key_size}", "x": x, "y": y}
        else:
            self.private = rsa.generate_private_key(65537, bits)
            public = json.loads(ALGORITHMS[algorithm].to_jwk(self.private.public_key()))
        self.jwk = present(public | {"kid": self.id, "alg": algorithm, "use": "sig", "key_ops": None} | published)

    def sign_bytes(self, header: bytes, payload: bytes, algorithm: str | None = None) -> str:
        signed = f"{encode(header)}.{encode(payload)}"
        return f"{signed}.{encode(ALGORITHMS[algorithm or self.algorithm].sign(signed.encode(), self.private))}"

    def sign(self, claims: Fields | bytes, algorithm: str | None = None, **header: Any) -> str:
        header = present({"alg": algorithm or self.algorithm, "kid": self.id, "typ": "JWT"} | header)
        payload = claims if isinstance(claims, bytes) else json.dumps(present(claims)).encode()
        return self.sign_bytes(json.dumps(header).encode(), payload, algorithm)


@dataclasses.dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes


class Visitor:
    """A client that keeps the cookies of one server, and follows no redirect.

    `address` is the HOST:PORT that receives the requests, if it differs from the public URL's.
    """

    def __init__(self, url: str, address: str | None = None) -> None:
        self.url, self.address = url, address or urllib.parse.urlsplit(url).netloc
        self.cookies: dict[str, str] = {}

    @property
    def headers(self) -> dict[str, str]:
        return {"Cookie": "; ".join(map("=".join, self.cookies.items()))} if self.cookies else {}

    def ask(self, target: str, method: str = "GET", body: bytes | None = None, **headers: str) -> Reply:
        url = urllib.parse.urlsplit(urllib.parse.urljoin(self.url, target))
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            path = url._replace(scheme="", netloc="", fragment="").geturl()
            connection.request(method, path, body, {"Host": url.netloc} | self.headers | headers)
            response = connection.getresponse()
            reply = Reply(response.status, response.headers, response.read())
        for line in reply.headers.get_all("Set-Cookie", []):
            for name, cookie in http.cookies.SimpleCookie(line).items():
                self.cookies[name] = cookie.value
                if cookie["max-age"] == "0":
                    del self.cookies[name]
        return reply

    def begin(self, query: str = "") -> str:
        """Return the URL of the authentication request."""
        reply = self.ask("sign-in" + query)
        assert "Location" in reply.headers, reply
        return reply.headers["Location"]


class Issuer:
    """Use it in a `with`. A test may change its public attributes at any time."""

    def __init__(self, path: str = "/realms/acme", tls: ssl.SSLContext | None = None, host: str = "") -> None:
        self.keys = [Key()]  # all are published, and the first signs
        self.metadata: Fields = {}  # overrides in the discovery document
        self.replies: dict[str, tuple[int, dict[str, str], bytes]] = {}  # replacements, by endpoint
        self.client_secret: str | None = None
        self.user: Fields = {}  # the claims of whoever visits the authorization endpoint
        self.user_info: dict[str, Fields] = {}  # by access token; `metadata` must name the endpoint /userinfo
        self.requests: list[str] = []  # the endpoints that were called
        self._grants: dict[str, tuple[Fields, Fields]] = {}
        self._responsive = threading.Event()
        self._responsive.set()
        self._tls, self._path = tls, path.rstrip("/")
        self.host = host or f"127.{secrets.randbelow(250) + 1}.{secrets.randbelow(250)}.9"
        self._address = self.host, 0
        self._start()
        self.url = f"{'https' if tls else 'http'}://{self.host}:{self._address[1]}{path}"

    def __enter__(self) -> Issuer:
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()

    def settings(self, rules: list[Fields], **more: Any) -> Fields:
        """Return an entry of access.oidc.issuers."""
        return present({"issuer": self.url, "audience": AUDIENCE, "client_id": CLIENT, "rules": rules} | more)

    def jwks(self) -> Fields:
        return {"keys": [key.jwk for key in self.keys]}

    def claims(self, **more: Any) -> Fields:
        """Return the claims of a valid bearer token."""
        now = int(time.time())
        return present({"iss": self.url, "sub": "someone", "aud": AUDIENCE, "iat": now, "exp": now + 3600} | more)

    def bearer(self, **claims: Any) -> dict[str, str]:
        """Return the header of a request with a bearer token."""
        return {"Authorization": "Bearer " + self.keys[0].sign(self.claims(**claims))}

    def session(self, url: str, address: str | None = None, **claims: Any) -> dict[str, str]:
        """Sign in to a server, and return the header with the cookies that it has set."""
        visitor = Visitor(url, address)
        visitor.ask(self.authorize(visitor.begin(), claims))
        return visitor.headers

    def authorize(
        self, request: str, claims: Fields, sign: Callable[[Fields], str] | None = None, **response: Any
    ) -> str:
        """Grant an authentication request, and return the callback's URL. `response` overrides the token response."""
        asked, code = query_of(request), secrets.token_urlsafe()
        claims = self.claims(**{"aud": asked["client_id"], "nonce": asked["nonce"]} | claims)
        tokens = {"token_type": "Bearer", "access_token": "opaque", "id_token": (sign or self.keys[0].sign)(claims)}
        self._grants[code] = asked, present(tokens | response)
        answer = {"code": code, "state": asked["state"], "iss": self.url}
        return f"{asked['redirect_uri']}?{urllib.parse.urlencode(answer)}"

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        """Refuse connections."""
        self.__exit__()
        try:
            yield
        finally:
            self._start()

    @contextlib.contextmanager
    def hung(self) -> Iterator[None]:
        """Accept requests, and answer none."""
        self._responsive.clear()
        try:
            yield
        finally:
            self._responsive.set()

    def discovery(self) -> Fields:
        base = self.url.rstrip("/")
        document = {
            "issuer": self.url,
            "authorization_endpoint": base + "/authorize",
            "token_endpoint": base + "/token",
            "jwks_uri": base + "/keys",
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["RS256", "ES256"],
            "code_challenge_methods_supported": ["S256"],
            "authorization_response_iss_parameter_supported": True,
        }
        return present(document | self.metadata)

    def _redeem(self, form: Fields, authorization: str) -> tuple[int, Fields]:
        """Check a token request as RFC 6749 (2.3.1 and 4.1.3) and RFC 7636 (4.6) require."""
        client = [form.get("client_id"), None]
        if authorization.startswith("Basic "):
            pair = base64.b64decode(authorization.removeprefix("Basic ")).decode()
            client = [urllib.parse.unquote_plus(part) for part in pair.split(":")]
        if client != [CLIENT, self.client_secret]:
            return HTTPStatus.UNAUTHORIZED, {"error": "invalid_client"}
        asked, tokens = self._grants.pop(form.get("code", ""), ({}, {}))
        challenge = encode(hashlib.sha256(form.get("code_verifier", "").encode()).digest())
        expected = "authorization_code", asked.get("redirect_uri"), asked.get("code_challenge")
        if (form.get("grant_type"), form.get("redirect_uri"), challenge) != expected:
            return HTTPStatus.BAD_REQUEST, {"error": "invalid_grant"}
        return HTTPStatus.OK, tokens

    def _answer(self, request: http.server.BaseHTTPRequestHandler) -> tuple[int, dict[str, str], bytes]:
        endpoint = urllib.parse.urlsplit(request.path).path.removeprefix(self._path)
        form = query_of("?" + request.rfile.read(int(request.headers.get("Content-Length", 0))).decode())
        self.requests.append(endpoint)
        self._responsive.wait()
        if endpoint in self.replies:
            return self.replies[endpoint]
        if endpoint == "/authorize":
            return HTTPStatus.FOUND, {"Location": self.authorize(request.path, self.user)}, b""
        if (request.command, endpoint) == ("POST", "/token"):
            status, document = self._redeem(form, request.headers.get("Authorization", ""))
        elif endpoint == "/userinfo":
            document = self.user_info.get(request.headers.get("Authorization", "").removeprefix("Bearer "), {})
            status = HTTPStatus.OK if document else HTTPStatus.UNAUTHORIZED
        else:
            document = {DISCOVERY: self.discovery(), "/keys": self.jwks()}.get(endpoint, {})
            status = HTTPStatus.OK if document else HTTPStatus.NOT_FOUND
        return status, {"Content-Type": "application/json"}, json.dumps(document).encode()

    def _start(self) -> None:
        answer = self._answer

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                status, headers, body = answer(self)
                self.send_response_only(status)
                for name, value in (headers | {"Content-Length": str(len(body))}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_GET

            def handle(self) -> None:
                with contextlib.suppress(OSError):  # the client has given up
                    super().handle()

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True
            request_queue_size = 128

        self._server = Server(self._address, Handler)
        self._address = self._server.socket.getsockname()
        if self._tls:
            self._server.socket = self._tls.wrap_socket(self._server.socket, server_side=True)
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
