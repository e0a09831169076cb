"""A sandbox ledger, servers of the HTTP API, and a client that validates every response."""

import contextlib
import http.client
import json
import os
import re
import secrets
import select
import ssl
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from schema_check import faults
from support import SOURCE, check, good

DESCRIPTION = json.loads(Path(SOURCE, "docs/reference/openapi.json").read_text(encoding="utf-8"))

# Flags are right in a suggested command, and in advice about the server's own options.
RIGHT_FLAGS = re.compile(
    r"'tally [^']*'|run: tally .*|(start (it|the server) with|or raise|access to its) --.*|which --commit records"
)


@contextlib.contextmanager
def sandbox() -> Iterator[int]:
    """Start a sandbox, make it the default ledger and directory, and yield its node's id."""
    with tempfile.TemporaryDirectory(prefix="tally-api-") as home:
        facts = good("tally", "sandbox", "start", f"--dir={home}/s", "--json").json()
        try:
            os.environ.update(TALLY_CLUSTER=facts["cluster"], TALLY_TRUST=facts["trust"])
            os.environ.update(TALLY_CA=facts["trust"], TALLY_DOCUMENTS=f"{home}/s/documents")
            os.chdir(facts["directory"])
            yield facts["pid"]
        finally:
            good("tally", "sandbox", "stop", f"--dir={home}/s")


def token(name: str, access: str) -> str:
    """Create a token in the file 'tokens'."""
    options = ("--tokens=tokens", f"--name={name}", f"--access={access}")
    return str(good("tally", "gateway", "token", *options).out).strip()


@contextlib.contextmanager
def serve(*options: str, command: str = "gateway", address: str = "") -> Iterator[str]:
    """Run a server on this or a random loopback address, and yield that address."""
    address = address or "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
    words = ["tally", command, f"--listen={address}", *options]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout and process.stdout.readline(), f"{words} did not start")
            yield address
            check(process.poll() is None, f"{words} has exited")
        finally:
            process.terminate()


def plain(schema: Any) -> Any:
    """Resolve the references of a schema, drop the keywords that do not validate, and forbid undescribed members."""
    if isinstance(schema, list):
        return [plain(item) for item in schema]
    if "$ref" in schema:
        return plain(DESCRIPTION["components"]["schemas"][schema["$ref"].split("/")[-1]])
    ignored = ("format", "examples", "contentEncoding", "x-tally-command")
    result = {key: value for key, value in schema.items() if key not in ignored}
    if schema.get("type") == "null":
        return {"const": None}
    result.update({key: plain(schema[key]) for key in ("items", "anyOf") if key in schema})
    if "properties" in schema:
        result["properties"] = {key: plain(one) for key, one in schema["properties"].items()}
        result.setdefault("additionalProperties", False)
    return result


@dataclass
class Response:
    """A complete HTTP response."""

    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self) -> Any:
        """Return the body as JSON."""
        return json.loads(self.body)


def check_described(method: str, path: str, response: Response) -> None:
    """Fail if a response contradicts the OpenAPI description."""
    kind = response.headers.get_content_type()
    if response.status >= http.HTTPStatus.BAD_REQUEST and method != "HEAD":
        check(kind == "application/problem+json", f"{path}: {response}")
        check(response.json()["status"] == response.status, f"{path}: {response}")
    path = path.split("?", maxsplit=1)[0]
    parent = path.rsplit("/", 1)[0]
    for pattern, operations in DESCRIPTION["paths"].items():
        if method.lower() in operations and (pattern == path or pattern.startswith(parent + "/{")):
            responses = operations[method.lower()]["responses"]
            described = responses.get(str(response.status)) or responses["default"]
            if "$ref" in described:
                described = DESCRIPTION["components"]["responses"][described["$ref"].split("/")[-1]]
            schema = described["content"][kind].get("schema", {"allOf": []})
            parts = plain(schema.get("allOf", [schema]))
            members = {name: {} for part in parts for name in part.get("properties", {})}
            for part in parts:
                found = faults(part | {"properties": members | part.get("properties", {})}, response.json(), path)
                check(not found, f"the response contradicts the description: {found}")


def advice(value: Any, name: str = "") -> Iterator[str]:
    """Yield the texts of a response that explain an error or give advice."""
    if isinstance(value, str) and name in ("detail", "details", "remedy", "why", "notes", "remarks"):
        yield value
    for key, part in value.items() if isinstance(value, dict) else ():
        yield from advice(part, key)
    for part in value if isinstance(value, list) else ():
        yield from advice(part, name)


def check_names_no_flag(path: str, sent: bytes, response: Response) -> None:
    """Fail if a response names a command-line flag that the request does not contain."""
    for text in advice(response.json()):
        for flag in re.findall(r"(?<![\w-])--[a-z][a-z-]*", RIGHT_FLAGS.sub("", text)):
            check(flag in path or flag.encode() in sent, f"{path} names a flag: {text}")


class Client:
    """One connection of one caller."""

    def __init__(self, address: str, bearer: str = "", tls: ssl.SSLContext | None = None) -> None:
        """Prepare the connection, which is opened by the first request."""
        self.headers = {"Authorization": f"Bearer {bearer}"} if bearer else {}
        self.sent = b""
        self.connection = (
            http.client.HTTPSConnection(address, timeout=60, context=tls)
            if tls
            else http.client.HTTPConnection(address, timeout=60)
        )

    def send(self, method: str, path: str, body: Any = None, **headers: str) -> None:
        """Send a request. A body that is not bytes is encoded as JSON."""
        kind = "octet-stream" if "/documents" in path and "/batch" not in path else "json"
        given = {name.replace("_", "-"): value for name, value in headers.items()}
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        usual = {"Content-Type": f"application/{kind}", **self.headers}
        self.sent = data or b""
        if self.connection.sock is not None:
            idle = select.poll()
            idle.register(self.connection.sock, select.POLLRDHUP)
            if idle.poll(0):  # the server has closed an idle connection
                self.connection.close()
        self.connection.request(method, path, data, {**usual, **given})

    def receive(self, method: str, path: str) -> Response:
        """Read the response to the request that was sent last."""
        reply = self.connection.getresponse()
        response = Response(reply.status, reply.headers, reply.read())
        check_described(method, path, response)
        kind = response.headers.get_content_type()
        if response.body and (kind == "application/problem+json" or (method, kind) == ("POST", "application/json")):
            check_names_no_flag(path, self.sent, response)
        return response

    def ask(self, path: str, body: Any = None, status: int = 200, **headers: str) -> Response:
        """GET a path, or POST a body to it, and require a status."""
        method = "GET" if body is None else "POST"
        self.send(method, path, body, **headers)
        response = self.receive(method, path)
        check(response.status == status, f"{path} {body!r:.200}: {response!r:.900}")
        return response
