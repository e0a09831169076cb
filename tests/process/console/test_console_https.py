#!/usr/bin/env python3
"""Goal: people on other machines read the console over https, and nobody who reaches its port keeps them from it for long. Method: a
certificate of our own, a client that checks it, and connections that are slow, silent or gone; then a Chromium, if there is one."""
import base64
import contextlib
import hashlib
import http.client
import os
import random
import socket
import ssl
import struct
import sys
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.console import console
from support import Cluster, check, good, run, until

NAME = "console.example"
PLACES = 128  # HTTP_CONNECTIONS
THREADS = 8  # HTTP_WORKERS


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str


class Site:
    """The console's address, and the certificate that it shows now."""

    def __init__(self, cluster: Cluster) -> None:
        self.host = "127.%d.%d.9" % (random.randint(20, 219), random.randint(2, 251))
        self.certificate, self.key = cluster.path("console.crt"), cluster.path("console.key")
        self.url = "https://%s:7700/" % self.host
        self.renew()

    def renew(self, names: str = "") -> None:
        good("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "9", "-subj",
             "/CN=console", "-addext", "subjectAltName=" + (names or "DNS:%s,IP:%s" % (NAME, self.host)), "-keyout", self.key + ".new", "-out",
             self.certificate + ".new")
        for file in self.certificate, self.key:
            os.rename(file + ".new", file)

    def context(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.certificate)

    def connect(self) -> socket.socket:
        return socket.create_connection((self.host, 7700), timeout=60)

    def ask(self, path: str, **headers: str) -> Answer:
        """As a browser that knows the console by its name."""
        connection = http.client.HTTPSConnection(NAME, 7700, timeout=60)
        connection.sock = self.context().wrap_socket(self.connect(), server_hostname=NAME)
        connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        with connection.getresponse() as answer:
            return Answer(answer.status, answer.headers, answer.read().decode())


def names(site: Site) -> None:
    """Those in the certificate are ours, whatever leads to the port."""
    check(site.ask("/api/status").status == 200, "it does not answer")
    check(site.ask("/api/status", Host=site.host).status == 200, "it does not know its address")
    check(site.ask("/api/status", Host="other.example:7700").status == 403, "another name leads to it")
    check(site.ask("/api/status", Origin="https://%s:7700" % NAME).status == 200, "its own page may not ask")
    check(site.ask("/api/status", Origin="http://%s:7700" % NAME).status == 403, "a page without TLS may ask")
    check(site.ask("/api/status?x=" + "x" * 20000).status == 431, "a request of any length")


def renewal(site: Site) -> None:
    """A new certificate is shown without a new start."""
    site.renew()

    def believed() -> bool:
        try:
            return site.ask("/").status == 200
        except ssl.SSLCertVerificationError:
            return False

    until(believed, "the new certificate is shown")


def crowd(site: Site) -> None:
    """Who breaks off, speaks no TLS, says nothing, or a byte now and then, keeps nobody away for long."""
    for words in b"GET / HTTP/1.1\r\n\r\n", b"":
        with site.connect() as plain:
            plain.sendall(words)
            plain.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # ends with a reset
    for _ in range(20):
        gone = site.context().wrap_socket(site.connect(), server_hostname=NAME)
        gone.sendall(b"GET /verifier.js HTTP/1.1\r\nHost: %s\r\n\r\n" % NAME.encode() * 20)
        gone.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        gone.close()
    with contextlib.ExitStack() as stack:
        slow = stack.enter_context(site.context().wrap_socket(site.connect(), server_hostname=NAME))
        for _ in range(PLACES):
            stack.enter_context(site.connect())

        def ended() -> bool:
            try:
                slow.sendall(b"G")
            except OSError:
                return True
            return False

        until(ended, "a request that never ends is ended")
        check(site.ask("/").status == 200, "silent connections keep others away")


def slow_answers(site: Site) -> None:
    """Who asks what the ledger cannot say keeps no page from others."""
    def waits(visitor: ssl.SSLSocket) -> bool:
        visitor.setblocking(False)
        try:
            visitor.recv(1)
        except ssl.SSLWantReadError:
            return True
        return False

    def page_first() -> bool:
        with contextlib.ExitStack() as stack:
            visitors = [stack.enter_context(site.context().wrap_socket(site.connect(), server_hostname=NAME)) for _ in range(2 * THREADS)]
            for visitor in visitors:
                visitor.sendall(b"GET /api/receipt?index=1&cosignatures=7 HTTP/1.1\r\nHost: %s\r\n\r\n" % NAME.encode())
            return site.ask("/").status == 200 and all(map(waits, visitors))

    until(page_first, "a page comes before answers that take seconds")


def link(site: Site, cluster: Cluster, who: str = "admin", until: str = "1h", host: str = NAME) -> str:
    """A link for carol: the part behind the host."""
    made = good("tally", "console", "link", "--key=" + cluster.key(who), "--for=carol", "--until=" + until, "https://%s:7700/" % host)
    return made.out.strip().removeprefix("https://%s:7700" % host)


def links(site: Site, cluster: Cluster) -> None:
    """One link, from the first visit to its end; and those that are none."""
    def refused(path: str, text: str, **headers: str) -> None:
        answer = site.ask(path, **headers)
        check(answer.status == 403 and text in answer.text and "Ask admin for a link" in answer.text,
              "%s: %d %s" % (path, answer.status, answer.text))

    refused("/", "need an access link")
    refused("/api/status", "need an access link")
    check(site.ask("/", Sec_Fetch_Site="cross-site").status == 200, "who comes from elsewhere cannot show the cookie")
    refused("/api/status", "need an access link", Sec_Fetch_Site="same-origin")
    right = link(site, cluster)
    answer = site.ask(right)
    check(answer.status == 303 and answer.headers["Location"] == "/", "the link stays in the address")
    cookie, *limits = answer.headers["Set-Cookie"].split("; ")
    check({"Path=/", "Secure", "HttpOnly", "SameSite=Strict"} <= set(limits), "others get the cookie: %s" % limits)
    for path in "/", "/api/status", "/v1/inventory?limit=1":
        check(site.ask(path, Cookie="a=b; " + cookie + "; c=d").status == 200, path)
    changed = right.replace("carol", "carla")
    refused(changed, "is not valid for this console")
    refused("/api/status", "is not valid for this console", Cookie=cookie.replace("carol", "carla"))
    refused(right[:-1], "check that you copied all of it")
    refused(link(site, cluster, who="author"), "is not valid for this console")
    refused(link(site, cluster, host="other.example"), "is not valid for this console")
    short = link(site, cluster, until="2s")
    until(lambda: site.ask(short).status == 403, "the link ends")
    refused(short, "It was issued to carol and was valid until 2")


def page(site: Site, cluster: Cluster) -> None:
    """A browser follows the link on a page of elsewhere, and shows and checks the ledger."""
    public = good("openssl", "x509", "-in", site.certificate, "-noout", "-pubkey").out
    key = hashlib.sha256(base64.b64decode("".join(public.splitlines()[1:-1]))).digest()
    with Browser("--ignore-certificate-errors-spki-list=" + base64.b64encode(key).decode()) as browser:
        browser.ask("location.href = '%s'" % (site.url[:-1] + link(site, cluster, host=site.host)))
        browser.wait("document.getElementById('use-local')")
        check(browser.ask("location.href") == site.url, "the link stays in the address")
        browser.ask("document.getElementById('use-local').click()")
        browser.wait("document.getElementById('marks')")
        check(not browser.complaints, "the browser complains: %s" % browser.complaints)


def behind_proxy(site: Site, cluster: Cluster) -> None:
    """The test sends what a tunnel or a proxy would; tests/peers/console_proxy.py runs real ones."""
    address, public, secret = site.host + ":7700", "https://acme.example/tally/", "0123456789abcdef"

    def ask(path: str, **headers: str) -> Answer:
        with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
            connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read().decode())

    with open(cluster.path("console.log"), "a+", encoding="utf-8") as log:
        with console(address, public, "--public-url=https://ACME.example:443/tally", log=log):
            for host in "localhost:8800", "127.0.0.1:8800", "[::1]:8800", "acme.example":
                for path in "/api/ledger", "/tally/api/ledger":
                    check(ask(path, Host=host, X_Forwarded_User="mallory").status == 200, host + path)
            for host in "other.example", "localhost.other.example", "127.0.0.1.other.example", "acme.example.other.example", "":
                check(ask("/api/ledger", Host=host).status == 403, "'%s' can be rebound to the console" % host)
            for host, origin, status in [("localhost:8800", "http://localhost:8800", 200), ("localhost:8800", "http://localhost:8801", 403),
                                         (address, "https://acme.example", 200), ("acme.example", "http://acme.example", 403),
                                         ("acme.example", "https://acme.example:8443", 403), ("acme.example", "null", 403)]:
                check(ask("/tally/api/ledger", Host=host, Origin=origin).status == status, "%s from %s" % (host, origin))
            check(ask("/tally").headers["Location"] == "/tally/" and ask("/tallyapi/ledger").status == 404, "the end of the path")
        with open(cluster.path("secret"), "w", encoding="utf-8") as file:
            print(secret, file=file)
        with console(address, public, "--public-url=" + public, "--proxy-secret-file=" + file.name, log=log):
            for path in "/tally/", "/tally/style/style.css", "/api/ledger":
                check(ask(path, X_Forwarded_User="mallory").status == 403, "a request bypasses the proxy")
                for wrong in "", secret[:-1], secret + "0":
                    check(ask(path, X_Tally_Proxy_Secret=wrong, X_Forwarded_User="mallory").status == 403, "a wrong secret")
            check(ask("/tally/api/ledger?a=b", X_Tally_Proxy_Secret=secret, X_Forwarded_User="carol\x9b").status == 200, "the proxy is refused")
        log.seek(0)
        check(log.read() == "tally console: user carol?: GET /api/ledger\n", "the log does not have exactly the proxy's user")
    for text in "", "short\n", secret + "\nmore\n":
        with open(cluster.path("secret"), "w", encoding="utf-8") as file:
            file.write(text)
        refusal = run("tally", "console", "--listen=" + address, "--proxy-secret-file=" + file.name)
        check("must be one line" in refusal.err and secret not in refusal.err, "the secret %r is accepted" % text)
    with console(address, public, "--public-url=" + public, "--links-by=%s.pub" % cluster.key("admin")):
        made = good("tally", "console", "link", "--key=" + cluster.key("admin"), "--for=carol", "--until=1h", public).out.strip()
        entered = ask(made.removeprefix("https://acme.example"), Host="acme.example")
        check(entered.status == 303 and entered.headers["Location"] == "/tally/", "a link leaves the console's path")
        cookie = entered.headers["Set-Cookie"].split(";")[0]
        for path in "/tally/api/ledger", "/tally/%61pi/ledger", "/api/ledger", "/tally/v1/inventory.csv":
            check([ask(path, Host="acme.example", Cookie=given).status for given in (cookie, "")] == [200, 403], path)


def main() -> None:
    with Cluster(nodes=1) as cluster:
        os.environ.update(cluster.env)
        site = Site(cluster)
        where = site.host + ":7700", "https://%s:7700/" % NAME
        options = ["--tls-cert=" + site.certificate, "--tls-key=" + site.key]
        with console(*where, *options):
            names(site)
            renewal(site)
            crowd(site)
            slow_answers(site)
        with console(*where, *options, "--links-by=%s.pub" % cluster.key("admin")):
            links(site, cluster)
            if has_chromium():
                page(site, cluster)
        behind_proxy(site, cluster)
        site.renew(names="DNS:*.acme.example")
        machine = socket.gethostname().split(".")[0]
        with console(where[0], "https://%s.acme.example:7700/" % machine, *options):
            pass  # it said so
    print("the console serves other machines, lets in who has a link, and outlives bad visitors")


main()
