#!/usr/bin/env python3
"""examples.py [java] [typescript]: test the examples in docs/examples that sign for themselves.

Goal: each registers a version without libtally, and a gateway that tampers can neither get it to sign something else
nor make it report a false success.
Method: each is built and linted in a copy of its folder, and runs against three nodes and a real gateway, behind a
proxy on loopback that changes one thing at a time. It needs a JDK with Maven, Node.js, and their registries.
"""

import base64
import concurrent.futures
import http.client
import http.server
import json
import os
import pathlib
import secrets
import shutil
import sys
import tempfile
import threading
import time
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))
from gateway_examples import adapter, compare_with_command, gateway, prepare, registrations
from support import SOURCE, Cluster, check, good, run

# For each language: the programs that it needs, the commands that build and lint it, and the command that runs it.
LANGUAGES = {
    "java": (
        ["java", "mvn"],
        ["mvn -q -B package"],
        ["java", "-XX:TieredStopAtLevel=1", "-jar", "{}/target/register.jar"],
    ),
    "typescript": (["node", "npm"], ["npm ci --ignore-scripts", "npm run build"], ["node", "{}/dist/register.js"]),
}
DIFFERS = "the draft differs from the intent"


class Proxy(http.server.BaseHTTPRequestHandler):
    """Forwards a POST to the gateway. The server's `hooks` may replace a route's status and body."""

    def do_POST(self):
        request = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.seen.append(
            (self.path, json.loads(request), [path.read_bytes() for path in self.server.work.glob("*.event")])
        )
        connection = http.client.HTTPConnection(self.server.gateway, timeout=60)
        connection.request(
            "POST", self.path, request, {name: self.headers[name] for name in ("Authorization", "Content-Type")}
        )
        response = connection.getresponse()
        status, body = response.status, json.load(response)
        connection.close()
        if self.path in self.server.hooks:
            status, body = self.server.hooks[self.path](body)
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


def encode(data):
    return base64.b64encode(data).decode()


def flip(data, at=-1):
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


def read_varint(data, at):
    end = next(i for i in range(at, len(data)) if data[i] < 0x80) + 1
    return sum((byte & 0x7F) << 7 * n for n, byte in enumerate(data[at:end])), end


def varint(value):
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)


def edit(message, number, change):
    """An encoded message in which `change` has replaced the value of a field."""
    at = 0
    while True:
        tag, start = read_varint(message, at)
        value, at = read_varint(message, start)
        if tag & 7 == 2:
            value, at = message[at : at + value], at + value
        if tag >> 3 == number:
            new = change(value)
            return message[:start] + (varint(len(new)) + new if tag & 7 == 2 else varint(new)) + message[at:]


def draft_with(change):
    return {"/v1/drafts": lambda body: (200, {**body, "event": encode(change(base64.b64decode(body["event"])))})}


def receipt_with(change):
    return {
        "/v1/batches": lambda body: (
            200,
            {"outcomes": [{**body["outcomes"][0], "receipt": change(body["outcomes"][0]["receipt"])}]},
        )
    }


def flip_in_line(receipt, wanted):
    """The receipt with one bit changed in the base64 that ends each wanted line."""
    lines = receipt.split("\n")
    for number, line in enumerate(lines):
        if wanted(number, line):
            *words, value = line.split(" ")
            lines[number] = " ".join([*words, encode(flip(base64.b64decode(value), -20))])
    return "\n".join(lines)


def is_cosignature(line):
    return line.startswith("— ") and len(base64.b64decode(line.split(" ")[2])) == 76


def one_cosignature_repeated(receipt):
    lines = receipt.split("\n")
    first = next(filter(is_cosignature, lines))
    return "\n".join(first if is_cosignature(line) else line for line in lines)


UNKNOWN = varint(99 << 3) + b"\x01"
BAD_DRAFTS = {
    "another root": (lambda event: edit(event, 10, lambda artifact: edit(artifact, 2, flip)), DIFFERS),
    "another subject": (lambda event: edit(event, 4, flip), DIFFERS),
    "another ledger": (lambda event: edit(event, 2, flip), DIFFERS),
    "another base": (lambda event: edit(event, 157, lambda payload: edit(payload, 2, flip)), DIFFERS),
    "a hidden pickle": (lambda event: edit(event, 157, lambda payload: edit(payload, 4, lambda _: 0)), DIFFERS),
    "another document": (lambda event: edit(event, 12, lambda commitment: edit(commitment, 2, flip)), DIFFERS),
    "an unknown field": (lambda event: event + UNKNOWN, DIFFERS),
    "an unknown field in a reference": (lambda event: edit(event, 11, lambda ref: ref + UNKNOWN), DIFFERS),
    "a second subject": (lambda event: b"\x22\x07model/x" + event, DIFFERS),
    "yesterday's time": (lambda event: edit(event, 9, lambda ms: ms - 86_400_000), "clock"),
}
BAD_RECEIPTS = {
    "a changed inclusion proof": lambda receipt: flip_in_line(receipt, lambda number, _: number == 3),
    "invalid cosignatures": lambda receipt: flip_in_line(receipt, lambda _, line: is_cosignature(line)),
    "one cosignature repeated": one_cosignature_repeated,
    "no log signature": lambda receipt: "\n".join(
        line for line in receipt.split("\n") if is_cosignature(line) or not line.startswith("— ")
    ),
}


class Example:
    def __init__(self, language, command, cluster, proxy):
        self.language, self.command, self.cluster, self.proxy = language, command, cluster, proxy
        self.subject = None

    def new_version(self, version=None):
        """Begin with an empty working folder and a new adapter."""
        self.version = version or self.language + secrets.token_hex(4)
        self.subject = "model/scorer/version/" + self.version
        self.proxy.work = pathlib.Path(tempfile.mkdtemp(dir=self.cluster.dir))
        self.receipt = self.proxy.work / f"scorer-{self.version}.tlog-proof"
        self.folder = adapter(self.proxy.work)

    def register(self, hooks):
        self.proxy.hooks, self.proxy.seen = hooks, []
        result = run(
            *self.command,
            self.cluster.key("author"),
            "author",
            "scorer",
            self.version,
            "tiny",
            self.folder,
            cwd=self.proxy.work,
        )
        for path, request, stored in self.proxy.seen:
            check(
                path != "/v1/batches" or request["events"] == list(map(encode, stored)),
                "the event was not stored before it was sent",
            )
        return result

    def refuses(self, what, hooks, message, *, signs):
        result = self.register(hooks)
        check(
            result.status != 0 and message in result.err and not self.receipt.exists(),
            f"{self.language}, {what}: {result.text}",
        )
        check(
            signs == any(path == "/v1/batches" for path, _, _ in self.proxy.seen),
            f"{self.language}, {what}: {self.proxy.seen}",
        )
        print(f"{self.language}: refuses {what}")

    def test(self):
        self.new_version()
        text = pathlib.Path(self.cluster.env["TALLY_TRUST"]).read_text()
        trust = self.proxy.work / "own.trust"  # the gateway would refuse these lines in its own file
        os.environ["TALLY_TRUST"] = str(trust)
        for line in "# tally expires 1", " #tally\texpires  1 # why", "#  tally expires 1\r":
            trust.write_text(f"{text}{line}\n")
            self.refuses(f"a trust file with {line!r}", {}, "has expired", signs=False)
        for value in "0", "01", "2030-01-01", "1 day":
            trust.write_text(f"{text}# tally expires {value}\n")
            self.refuses(f"the malformed expiry {value!r}", {}, "", signs=False)
        trust.write_text(text + "#  tally expires 30 days after a rotation\n")
        for what, (change, message) in BAD_DRAFTS.items():
            self.refuses("a draft with " + what, draft_with(change), message, signs=False)
            check(not list(self.proxy.work.glob("*.event")), "a refused draft was stored")

        # The first of these attempts records the event, and the others send the stored bytes again.
        self.refuses("a lost response", {"/v1/batches": lambda _: (504, {})}, "504", signs=True)
        for what, change in BAD_RECEIPTS.items():
            self.refuses("a receipt with " + what, receipt_with(change), "the receipt", signs=True)
        other = pathlib.Path(self.cluster.path("model.tlog-proof")).read_text()
        self.refuses("another event's receipt", receipt_with(lambda _: other), "another event", signs=True)
        result = self.register({})
        check(result.status == 0, result.text)
        good("tally", "verify", f"--proof={self.receipt}", f"--adapter={self.folder}")
        check(registrations(self.cluster, self.subject) == 1, "the retries did not leave one record")

        self.new_version(self.version)  # the name is taken, so the ledger denies this one
        self.refuses("a draft that would be denied", {}, "would deny", signs=False)
        lies = {
            "/v1/drafts": lambda body: (200, {**body, "expected": {"verdict": "allow"}}),
            "/v1/batches": lambda body: (200, {"outcomes": [{**body["outcomes"][0], "verdict": "allow"}]}),
        }
        self.refuses("a denial that the gateway calls allowed", lies, "was denied", signs=True)

        self.new_version()
        result = self.register({})
        check(result.status == 0, result.text)
        good("tally", "verify", f"--proof={self.receipt}", f"--adapter={self.folder}")
        compare_with_command(self.cluster, self.version, self.folder)
        print(f"{self.language}: registers a version")


def build(language, root):
    _, steps, command = LANGUAGES[language]
    folder = root / "docs/examples" / language
    for step in steps:
        good(*step.split(), cwd=folder, timeout=900)
    return [word.format(folder) for word in command]


def main():
    began = time.monotonic()
    languages = sys.argv[1:] or list(LANGUAGES)
    check(set(languages) <= set(LANGUAGES), __doc__)
    absent = [language for language in languages if not all(map(shutil.which, LANGUAGES[language][0]))]
    languages = [language for language in languages if language not in absent]
    if languages and not shutil.which("protoc"):
        good(pathlib.Path(SOURCE, "tools/dev/install"), "protobuf-compiler", timeout=900)
    with (
        Cluster() as cluster,
        gateway(cluster) as url,
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy,
    ):
        root = pathlib.Path(cluster.path("source"))
        for folder in "proto", "docs/examples":
            shutil.copytree(
                pathlib.Path(SOURCE, folder),
                root / folder,
                ignore=shutil.ignore_patterns("node_modules", "target", "dist", "gen", "pb"),
            )
        with concurrent.futures.ThreadPoolExecutor() as pool:
            commands = list(pool.map(lambda language: build(language, root), languages))
        prepare(cluster)
        proxy.gateway = urllib.parse.urlsplit(url).netloc
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        os.environ["TALLY_GATEWAY"] = f"http://127.0.0.1:{proxy.server_port}"
        for language, command in zip(languages, commands, strict=True):
            Example(language, command, cluster, proxy).test()
        proxy.shutdown()
    print(f"tested in {time.monotonic() - began:.0f} s: {', '.join(languages) or 'nothing'}")
    if absent:
        print("skipped: the toolchains of these languages are not installed:", ", ".join(absent))
        sys.exit(77)


main()
