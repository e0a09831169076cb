"""A client for S3 services, and a mock of one that verifies signatures and can fail on request."""

import base64
import contextlib
import hashlib
import hmac
import http.client
import http.server
import re
import ssl
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

REGION = "eu-test-1"
PAGE = 3
Reply = tuple[int, dict[str, str], bytes]


@dataclass(frozen=True)
class Key:
    """Credentials, which only the tests' own services accept."""

    name: str
    secret: str
    token: str = ""


ROOT = Key("DUMMYKEYID", "dummy/secret+of=the-tests")


def authorization(key: Key, request: str, headers: dict[str, str], service: str = "s3") -> str:
    """Sign "METHOD TARGET" and lower-case headers with AWS Signature Version 4."""
    method, target = request.split()
    path, _, query = target.partition("?")
    pairs = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
    query = urllib.parse.urlencode(pairs, quote_via=urllib.parse.quote)
    names = ";".join(sorted(headers))
    lines = "".join(f"{name}:{headers[name]}\n" for name in sorted(headers))
    canonical = "\n".join([method, path, query, lines, names, headers["x-amz-content-sha256"]])
    scope = f"{headers['x-amz-date'][:8]}/{REGION}/{service}/aws4_request"
    digest = hashlib.sha256(canonical.encode()).hexdigest()
    mac = f"AWS4{key.secret}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{headers['x-amz-date']}\n{scope}\n{digest}"]:
        mac = hmac.digest(mac, part.encode(), "sha256")
    return f"AWS4-HMAC-SHA256 Credential={key.name}/{scope}, SignedHeaders={names}, Signature={mac.hex()}"


def checksum(body: bytes) -> str:
    """Return the value of Content-MD5."""
    return base64.b64encode(hashlib.md5(body, usedforsecurity=False).digest()).decode()


@dataclass
class Service:
    """An S3 service, as its administrator sees it."""

    address: str
    ca: str = ""

    def url(self, path: str) -> str:
        """Return the URL of a bucket or a prefix."""
        return f"{'https' if self.ca else 'http'}://{self.address}/{path}"

    def ask(self, request: str, body: bytes = b"", service: str = "s3", more: dict[str, str] | None = None) -> bytes:
        """Send "METHOD TARGET", which must succeed, and return the reply's body."""
        headers = {"host": self.address, "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())}
        headers["x-amz-content-sha256"] = hashlib.sha256(body).hexdigest()
        headers |= {"content-md5": checksum(body), **(more or {})}
        if service == "sts":
            headers["content-type"] = "application/x-www-form-urlencoded"
        headers["authorization"] = authorization(ROOT, request, headers, service)
        connection = (
            http.client.HTTPSConnection(self.address, context=ssl.create_default_context(cafile=self.ca))
            if self.ca
            else http.client.HTTPConnection(self.address)
        )
        with contextlib.closing(connection):
            method, target = request.split()
            connection.request(method, target, body, headers)
            reply = connection.getresponse()
            data = reply.read()
        if reply.status >= http.HTTPStatus.MULTIPLE_CHOICES:
            message = f"{request}: {reply.status} {data!r}"
            raise ConnectionError(message)
        return data

    def keys(self, bucket: str) -> list[str]:
        """Return the first page of a bucket's keys."""
        return re.findall("<Key>(.*?)</Key>", self.ask(f"GET /{bucket}?list-type=2&max-keys=1000").decode())


def error(status: int, code: str, message: str = "") -> Reply:
    """Return a refusal."""
    return status, {}, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()


UNSET: dict[str, Reply] = {
    "versioning": (200, {}, b"<VersioningConfiguration/>"),
    "object-lock": error(404, "ObjectLockConfigurationNotFoundError"),
    "replication": error(404, "ReplicationConfigurationNotFoundError"),
}


@dataclass
class Mock(Service):
    """Buckets in memory. A listing has short pages, and the first one is empty if more follow."""

    buckets: dict[str, dict[str, bytes]] = field(default_factory=dict)
    settings: dict[tuple[str, str], bytes] = field(default_factory=dict)  # by bucket and subresource
    hosted: str = ""  # the bucket that the host names, if any
    only_prefix: str = ""  # the credentials are limited to it, and a missing key is refused as by Ceph
    headers: dict[str, str] = field(default_factory=dict)  # of every reply
    accepted: set[Key] = field(default_factory=lambda: {ROOT})
    seen: list[str] = field(default_factory=list)
    script: Callable[[str], Reply | None] = lambda _: None  # sees each request, and may answer it

    def listing(self, bucket: str, query: dict[str, str]) -> Reply:
        """Answer ListObjectsV2."""
        after, size = query.get("start-after", ""), int(query.get("max-keys", PAGE))
        keys = [key for key in sorted(self.buckets[bucket]) if key.startswith(query.get("prefix", "")) and key > after]
        more = len(keys) > size
        shown = keys[:size] if after or not more or query.get("continuation-token") == "a/b=&" else []
        text = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in shown)
        text += "<NextContinuationToken>a/b=&amp;</NextContinuationToken>" * more
        text += f"<IsTruncated>{str(more).lower()}</IsTruncated>"
        return 200, {}, f"<ListBucketResult>{text}</ListBucketResult>".encode()

    def admits(self, request: str, headers: dict[str, str], body: bytes) -> bool:
        """Return whether a request is signed as S3 requires."""
        given = headers.get("authorization", "")
        names = given.partition("SignedHeaders=")[2].split(",")[0].split(";")
        required = {"host", "x-amz-content-sha256", *(name for name in headers if name.startswith("x-amz-"))}
        digest = hashlib.sha256(body).hexdigest()
        if not required <= set(names) <= set(headers) or headers["x-amz-content-sha256"] != digest:
            return False
        signed = {name: headers[name] for name in names}
        token = headers.get("x-amz-security-token", "")
        return any(given == authorization(key, request, signed) and key.token == token for key in self.accepted)

    def about_bucket(self, method: str, bucket: str, query: dict[str, str], body: bytes) -> Reply:
        """Answer a request that names no object."""
        if not query.get("prefix", "").startswith(self.only_prefix):
            return error(403, "AccessDenied")
        setting = next((name for name in query if name in UNSET), None)
        if setting is None:
            return self.listing(bucket, query) if method == "GET" else (200, {}, b"")
        if method == "PUT":
            self.settings[bucket, setting] = body
        return (200, {}, self.settings[bucket, setting]) if (bucket, setting) in self.settings else UNSET[setting]

    def answer(self, request: str, body: bytes, md5: str | None) -> Reply:
        """Answer an admitted request."""
        method, target = request.split()
        path, _, query = target.partition("?")
        bucket, _, key = (self.hosted + path).removeprefix("/").partition("/")
        if not bucket:
            return 200, {}, b"<ListAllMyBucketsResult/>"
        if (method, key, query) == ("PUT", "", ""):
            self.buckets[bucket] = {}
        if bucket not in self.buckets:
            return error(404, "NoSuchBucket")
        if not key:
            return self.about_bucket(method, bucket, dict(urllib.parse.parse_qsl(query, keep_blank_values=True)), body)
        return self.about_object(method, bucket, key, body, md5)

    def about_object(self, method: str, bucket: str, key: str, body: bytes, md5: str | None) -> Reply:
        """Answer a request that names an object."""
        objects = self.buckets[bucket]
        if method == "DELETE":
            objects.pop(key, None)
            return 204, {"x-amz-delete-marker": "true"} if (bucket, "versioning") in self.settings else {}, b""
        if method == "PUT":
            if md5 != checksum(body) and (md5 or (bucket, "object-lock") in self.settings):
                return error(400, "BadDigest" if md5 else "InvalidRequest")
            objects[key] = body
        if key not in objects:
            return error(403, "AccessDenied") if self.only_prefix else error(404, "NoSuchKey")
        return 200, {"ETag": '"1"'}, objects[key] if method == "GET" else b""


@contextlib.contextmanager
def mock_s3(host: str, port: int) -> Iterator[Mock]:
    """Run a mock on a loopback address."""
    mock = Mock(f"{host}:{port}")

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def answer(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
            request = f"{self.command} {self.path}"
            admitted = mock.admits(request, {name.lower(): value for name, value in self.headers.items()}, body)
            mock.seen.append(request)
            # As with S3, a refusal repeats the credentials.
            refusal = None if admitted else error(403, "SignatureDoesNotMatch", str(self.headers))
            md5 = self.headers.get("Content-MD5")
            status, headers, data = mock.script(request) or refusal or mock.answer(request, body, md5)
            with contextlib.suppress(ConnectionError):
                self.send_response_only(status)
                for name, value in {"Content-Length": str(len(data)), **mock.headers, **headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(data)

        do_GET = do_PUT = do_DELETE = answer  # noqa: N815

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 128

        def handle_error(self, *_: object) -> None:
            """Ignore a client that leaves."""

    with Server((host, port), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield mock
        finally:
            server.shutdown()
