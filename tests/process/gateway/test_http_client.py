#!/usr/bin/env python3
"""Goal: the HTTP client reaches what curl reaches, keeps its limits, and discloses no secret.
Method: http_peer calls raw sockets that play servers and proxies."""

import contextlib
import gzip
import os
import random
import select
import socket
import ssl
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import check, good, run

NET = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}"
HOST, PORT, PROXY_PORT = f"{NET}.9", 7700, 3128
URL, PROXY = f"http://{HOST}:{PORT}/s3cret", f"http://bot:s3cret@{HOST}:{PROXY_PORT}"
OK, LONG_MS = b"HTTP/1.1 200 OK\r\n", 60000
Handler = Callable[[socket.socket], None]
requests: list[bytes] = []


def call(url: str = URL, *more: str, ms: int = LONG_MS, inside: tuple[str, ...] = (), **variables: str) -> str:
    """Return the status, the pause and the body, or the error. `more` has the CA file, the method and the proxy."""
    settings = (f"{name}={value}" for name, value in variables.items())
    done = run(*inside, "env", *settings, "http_peer", "call", url, ms, *more)
    check("s3cret" not in done.text and done.err == "", done.text)
    return done.out


def expect(part: str, text: str) -> None:
    """Check that a result contains a text."""
    check(part in text, f"expected {part!r} in {text!r}")


@contextlib.contextmanager
def serving(handler: Handler, address: tuple[str, int] = (HOST, PORT)) -> Iterator[None]:
    """Pass each connection to the handler until the block ends."""

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as connection, contextlib.suppress(OSError):
                    handler(connection)

    with socket.create_server(address) as listener:
        thread = threading.Thread(target=accept, daemon=True)
        thread.start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def answering(first: bytes, repeated: bytes = b"") -> Handler:
    """Return a handler that sends `first`, and then `repeated` until the client leaves."""

    def handler(connection: socket.socket) -> None:
        request = connection.recv(65536)
        while request.startswith(b"P") and not request.endswith(b"hello"):
            request += connection.recv(65536) or b"hello"
        requests.append(request)
        connection.sendall(first)
        while repeated and not select.select([connection], [], [], 0.02 if len(repeated) == 1 else 0)[0]:
            connection.sendall(repeated)

    return handler


def against(first: bytes, repeated: bytes = b"", method: str = "POST", ms: int = LONG_MS) -> str:
    """Call a server that sends this."""
    with serving(answering(first, repeated)):
        return call(URL, "", method, ms=ms)


def reply(body: bytes, *headers: str) -> bytes:
    """Return a complete reply."""
    return OK + "\r\n".join([*headers, f"Content-Length: {len(body)}", "", ""]).encode() + body


def messages() -> None:
    """Methods, headers and framing."""
    expect("cannot connect", call())
    expect("307 7 x", against(b"HTTP/1.1 307 X\r\nLocation: /a\r\nRetry-After: 7\r\nContent-Length: 1\r\n\r\nx"))
    check(b"\r\nUser-Agent: tally/" in requests[-1] and b"Content-Type" not in requests[-1], requests[-1])
    expect("200 0 all", against(b"HTTP/1.0 200 OK\r\n\r\nall", method="PUT"))
    check(requests[-1].startswith(b"PUT /s3cret HTTP/1.1\r\n"), requests[-1])
    expect("200 0 salt", against(OK + b"X-Note:  salt \r\nContent-Length: 99999\r\n\r\n", method="HEAD"))
    for early in (b"HTTP/1.1 100 Continue\r\n\r\n", b"HTTP/1.1 103 Early Hints\r\nX-Note: early\r\n\r\n"):
        expect("200 0 x", against(early + reply(b"x")))
    for value, seconds in (
        ("Sun, 06 Nov 1994 08:49:37 GMT", 37),
        ("Sunday, 06-Nov-94 08:50:00 GMT", 60),
        ("Sun Nov  6 08:49:05 1994", 5),
        ("Sun, 06 Nov 1994 08:00:00 GMT", 0),
        ("1.5", 2),
        ("9" * 30, 2**32 - 1),
        ("-5", 0),
    ):
        expect(f"200 {seconds} x", against(reply(b"x", "Date: Sun, 06 Nov 1994 08:49:00 GMT", "Retry-After: " + value)))


def limits() -> None:
    """Replies that are damaged, slow or endless."""
    expect("before the reply was complete", against(OK + b"Content-Length: 9\r\n\r\nx"))
    expect("not valid HTTP", against(b"220 mail\r\n"))
    expect("in time", against(OK + b"A: ", b"x", ms=200))
    expect("too large", against(reply(b"x" * 1001)))
    expect("too large", against(OK + b"\r\n", b"x" * 999))
    expect("failed", against(OK + b"Transfer-Encoding: chunked\r\n\r\n", b"0" * 999))
    expect("failed", against(OK, b"A: b\r\n" * 99))
    expect("failed", against(b"", b"HTTP/1.1 100 Continue\r\n\r\n" * 99))


def encodings() -> None:
    """The limit of 1000 bytes applies to the decoded body."""
    packed = "Content-Encoding: gzip"
    expect("200 0 " + "x" * 1000, against(reply(gzip.compress(b"x" * 1000, 0), packed)))
    expect("200 0 ab", against(reply(gzip.compress(b"a") + gzip.compress(b"b"), packed)))
    expect("too large", against(reply(gzip.compress(bytes(1000000)), packed)))
    expect("gzip', but is damaged", against(reply(gzip.compress(b"abc")[:-1], packed)))
    expect("compressed with br", against(reply(b"x", "Content-Encoding: br")))
    expect("200 0 x", against(reply(b"x", "Content-Encoding: UTF-8")))


def secured(handler: Handler) -> Handler:
    """Return the handler behind TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("own.crt", "own.key")

    def wrapped(connection: socket.socket) -> None:
        with context.wrap_socket(connection, server_side=True) as stream:
            handler(stream)

    return wrapped


def authorities() -> None:
    """A CA file replaces the system's authorities, which OpenSSL's variables can name."""
    url = URL.replace("http", "https")
    with serving(secured(answering(reply(b"x")))):
        expect("200 0 x", call(url, "own.crt"))
        expect("is not trusted", call(url))
        expect("200 0 x", call(url, SSL_CERT_FILE="own.crt"))
        expect("200 0 x", call(url, SSL_CERT_FILE="absent", SSL_CERT_DIR="hashed"))
        expect("is not trusted", call(url, "other.crt", SSL_CERT_FILE="own.crt", SSL_CERT_DIR="hashed"))
        expect("cannot read a PEM certificate", call(url, "own.key"))
    with serving(secured(answering(reply(b"x"))), (f"{NET}.8", PORT)):
        expect("mismatch", call(url.replace(HOST, f"{NET}.8"), "own.crt"))


def tunnel(connection: socket.socket) -> None:
    """Accept a CONNECT request, and then play the server."""
    answering(b"HTTP/1.0 200 Connection established\r\nX-Note: proxy\r\n\r\n")(connection)
    secured(answering(reply(b"x")))(connection)


def socks(connection: socket.socket) -> None:
    """Accept a SOCKS 5 request without a password, and then play the server."""
    for answer in b"\5\0", b"\5\0\0\1" + bytes(6):
        connection.recv(512)
        connection.sendall(answer)
    secured(answering(reply(b"x")))(connection)


def proxies() -> None:
    """Only the proxy is ever given the name hooks.test."""
    url = "https://hooks.test/s3cret"
    with serving(answering(reply(b"direct"))):
        expect("200 0 direct", call(http_proxy=PROXY, ALL_PROXY=PROXY))
        expect("200 0 direct", call(URL, "", "POST", "none", http_proxy=PROXY))
    expect("http_proxy is not used for loopback", call(http_proxy=PROXY))
    expect("proxy in HTTPS_PROXY is not valid", call(url, HTTPS_PROXY="http://bot:1/s3cret@proxy"))
    expect(f"(all_proxy names the proxy {HOST}:{PROXY_PORT};", call(url, all_proxy=PROXY))
    expect(f"through the proxy {HOST}:{PROXY_PORT} failed", call(url, "", "POST", PROXY))
    with serving(socks, (HOST, PROXY_PORT)):
        expect("200 0 x", call(url, "own.crt", HTTPS_PROXY=f"socks5h://{HOST}:{PROXY_PORT}"))
    with serving(secured(answering(reply(b"x"))), (HOST, PROXY_PORT)):
        secure = PROXY.replace("http", "https")
        expect("is not trusted", call("http://hooks.test/", http_proxy=secure))
        expect("200 0 x", call("http://hooks.test/", http_proxy=secure, SSL_CERT_FILE="own.crt"))
    with serving(tunnel, (HOST, PROXY_PORT)):
        expect("200 0 x", call(url, "own.crt", HTTPS_PROXY=PROXY, NO_PROXY="ooks.test,hooks.test:80"))
        check(requests[-2].startswith(b"CONNECT hooks.test:443 "), requests[-2])
        check(b"Basic Ym90OnMzY3JldA==" in requests[-2], requests[-2])
        check(b"Proxy-Authorization" not in requests[-1], requests[-1])
        expect("is not trusted", call(url, "other.crt", HTTPS_PROXY=PROXY))
        expect("mismatch", call("https://other.test/s3cret", "own.crt", HTTPS_PROXY=PROXY))
        expect("200 0 x", call(url, "own.crt", HTTPS_PROXY=f"b%6ft:s3cr%65t@{HOST}:{PROXY_PORT}/"))
        check(b"Basic Ym90OnMzY3JldA==" in requests[-2], requests[-2])
        expect("200 0 x", call(url, "own.crt", HTTPS_PROXY=f"{HOST}:{PROXY_PORT}"))
        check(b"Proxy-Authorization" not in requests[-2], requests[-2])
    with serving(answering(reply(b"plain")), (HOST, PROXY_PORT)):
        expect("200 0 plain", call("http://hooks.test:81/s3cret", http_proxy=PROXY))
        check(requests[-1].startswith(b"POST http://hooks.test:81/s3cret HTTP/1.1\r\n"), requests[-1])
        check(b"Basic Ym90OnMzY3JldA==" in requests[-1], requests[-1])
    for handler, result in (answering(b"220 mail\r\n"), "failed"), (answering(OK + b"A: ", b"x"), "in time"):
        with serving(handler, (HOST, PROXY_PORT)):
            expect(result, call(url, "own.crt", ms=500, HTTPS_PROXY=PROXY))
    with serving(answering(b"HTTP/1.1 407 No\r\nContent-Length: 0\r\n\r\n"), (HOST, PROXY_PORT)):
        expect("the proxy answered with status 407", call(url, https_proxy=PROXY))
        expect("the proxy answered with status 407", call(URL, "", "POST", PROXY, no_proxy="*"))


def outages() -> None:
    """A server that refuses the client, or sends something unusable, is not unreachable."""
    url = URL.replace("http", "https")

    def reset(connection: socket.socket) -> None:
        select.select([connection], [], [])  # closing with unread data sends a reset

    def wants_certificate(connection: socket.socket) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain("own.crt", "own.key")
        context.verify_mode = ssl.CERT_REQUIRED
        with contextlib.suppress(ssl.SSLError):
            context.wrap_socket(connection.dup(), server_side=True)
        while connection.recv(65536):
            pass

    for target in URL, url:
        expect("unreachable: ", call(target, "own.crt"))
        for handler in answering(b""), reset:
            with serving(handler):
                expect("unreachable: ", call(target, "own.crt", "GET"))
    with serving(secured(answering(b""))):
        expect("unreachable: ", call(url, "own.crt", "GET"))
    for handler, target, authority in (
        (secured(answering(reply(b"x"))), url, "other.crt"),
        (wants_certificate, url, "own.crt"),
        (answering(reply(b"x")), url, "own.crt"),
        (answering(b"220 mail\r\n"), URL, ""),
        (answering(reply(b"xx")[:-1]), URL, ""),
    ):
        with serving(handler):
            text = call(target, authority, "GET")
            check(text.startswith("the "), text)
    for status in (403, 407, 502, 504):
        with serving(answering(b"HTTP/1.1 %d No\r\nContent-Length: 0\r\n\r\n" % status), (HOST, PROXY_PORT)):
            text = call(url, "own.crt", "GET", PROXY)
            check(text.startswith("unreachable: ") == (status > 500), text)


def exclusions() -> None:
    """libcurl resolves the names below `localhost` itself, but they are not exempt from the proxy variables."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        port = unused.getsockname()[1]
    url = f"http://x.a.localhost:{port}/"
    with (
        serving(answering(reply(b"direct")), ("127.0.0.1", port)),
        serving(answering(reply(b"proxied")), (HOST, PROXY_PORT)),
    ):
        for excluded in "*", "b.test, A.Localhost", ".a.localhost", "x.a.localhost":
            expect("200 0 direct", call(url, http_proxy=PROXY, NO_PROXY=excluded))
        for other in "", "xa.localhost", "x.a":
            expect("200 0 proxied", call(url, http_proxy=PROXY, no_proxy=other))
        expect("200 0 proxied", call(url, "", "POST", PROXY, no_proxy="*"))


def second_address() -> None:
    """In a mount namespace, a name has two addresses. The queue of one is full, so it answers no SYN."""
    Path("hosts").write_text(f"{NET}.1 two.test\n{NET}.2 two.test\n", encoding="ascii")
    Path("nsswitch.conf").write_text("hosts: files\n", encoding="ascii")
    mounts = 'for f in hosts nsswitch.conf; do mount --bind $f /etc/$f || exit; done; RESOLV_MULTI=on exec "$@"'
    inside = ("unshare", "--map-root-user", "--mount", "sh", "-c", mounts, "sh")
    order = run(*inside, "getent", "ahostsv4", "two.test")
    if order.status != 0:
        print("skipped: a second address, because that needs user namespaces")
        return
    first, second = (line.split()[0] for line in order.out.splitlines() if "STREAM" in line)
    with (
        socket.create_server((first, PORT), backlog=0),
        socket.create_connection((first, PORT)),
        serving(answering(reply(b"x")), (second, PORT)),
    ):
        results = (call(f"http://two.test:{PORT}/", ms=ms, inside=inside) for ms in (1000, 4000, 30000))
        check("200 0 x" in results, "the second address is not used")


def main() -> None:
    """Run everything without this machine's proxies and authorities."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith("SSL_CERT_")]:
        del os.environ[name]
    for name in ("own", "other"):
        good(
            *("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=" + name),
            *("-addext", f"subjectAltName=IP:{HOST},DNS:hooks.test", "-out", name + ".crt", "-keyout", name + ".key"),
        )
    Path("hashed").mkdir()
    Path("hashed/own.crt").symlink_to("../own.crt")
    good("openssl", "rehash", "hashed")
    messages()
    limits()
    encodings()
    authorities()
    proxies()
    exclusions()
    outages()
    second_address()


with tempfile.TemporaryDirectory(prefix="tally-http-") as folder:
    os.chdir(folder)
    main()
