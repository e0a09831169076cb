#!/usr/bin/env python3
"""Goal: the HTTP server and client keep their limits on connections, time and memory, whatever the other side sends.
Method: http_peer serves and calls without a ledger, and raw sockets play slow, oversized and ambiguous peers."""

import contextlib
import http.client
import json
import os
import pathlib
import random
import re
import select
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import check, good, run, until

MIB = 1024 * 1024
BODY_MAX, CONNECTIONS = 8 * MIB, 48  # as in http_peer.c
HOST = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9"
PORT = 7700
ADDRESS = (HOST, PORT)
LONG_MS = 60000


@contextlib.contextmanager
def server(deadline_ms, *files, stop_ms=LONG_MS):
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=4"
    with subprocess.Popen(
        ["http_peer", "serve", f"{HOST}:{PORT}", str(deadline_ms), *files],
        stdout=subprocess.PIPE,
        env=os.environ | {"ASAN_OPTIONS": sanitizer, "STOP_MS": str(stop_ms), "IDLE_MS": str(LONG_MS)},
    ) as process:
        try:
            check(process.stdout.readline().startswith(b"http"), "the server does not start")
            yield process
            check(process.poll() in (None, 0), "the server has failed")
        finally:
            process.terminate()


def connect():
    return socket.create_connection(ADDRESS, timeout=30)


def head(line, *headers):
    return "\r\n".join([line + " HTTP/1.1", "Host: " + HOST, *headers, "", ""]).encode()


def read_all(connection):
    with connection, connection.makefile("rb") as stream:
        return stream.read()


def say(data):
    connection = connect()
    connection.sendall(data)
    connection.shutdown(socket.SHUT_WR)
    return read_all(connection)


def statuses(data):
    return [int(status) for status in re.findall(rb"HTTP/1.1 (\d+)", say(data))]


def body(reply):
    return reply.partition(b"\r\n\r\n")[2]


def count(name):
    return json.loads(body(say(b"GET /counts HTTP/1.0\r\n\r\n")))[name]  # a probe needs no Host header


def peak_mib(process):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1]) // 1024


def descriptors(process):
    return len(os.listdir(f"/proc/{process.pid}/fd"))


def is_cut_off(connection, data):
    try:
        connection.sendall(data)
    except (BrokenPipeError, ConnectionResetError):
        return True
    return False


def messages(file):
    check(
        body(say(head("GET /a%20b?x=1+%2B&fl%61g&&x=%"))) == b"GET /a b size=0 sum=0 [x=1 +] [flag=] [x=%]",
        "the URL is not decoded",
    )
    check(b"size=2" in say(head("POST /", "Transfer-Encoding: chunked") + b"1\r\na\r\n1\r\nb\r\n0\r\n\r\n"), "chunks")
    check(body(say(head("QUERY /"))).startswith(b"OTHER"), "an unknown method does not reach the handler")
    check(body(say(head("GET /?file=" + file))) == pathlib.Path(file).read_bytes(), "the file differs")
    reply = say(head("HEAD /?file=" + file))
    check(body(reply) == b"" and b"Content-Length: %d" % os.path.getsize(file) in reply, "HEAD")
    check(statuses(head("GET /") * 500) == [200] * 500, "pipelined requests")
    check(statuses(head("POST /", f"Content-Length: {BODY_MAX + 1}")) == [413], "a long body is awaited")
    check(
        statuses(head("POST /", f"Content-Length: {BODY_MAX + 1}") + bytes(BODY_MAX + 1)) == [413],
        "the refusal is lost",
    )
    for size, status in (3000, 414), (20000, 431), (200000, 400):
        check(statuses(head("GET /" + "x" * size)) == [status], f"a URL of {size} bytes")


def endless_chunk():
    """The parser itself does not limit the line that gives the size of a chunk."""
    with connect() as endless:
        endless.sendall(head("POST /", "Transfer-Encoding: chunked"))
        check(is_cut_off(endless, b"0" * 8 * BODY_MAX), "the size of a chunk can have any length")


def framing():
    """No request is ever found inside the body of another one."""
    inner = head("GET /inner")
    length = f"Content-Length: {len(inner)}"
    for headers in [
        ("Content-Length: 0", length),
        ("Content-Length: +0",),
        (length.replace(":", " :"),),
        ("Transfer-Encoding: gzip, chunked",),
        ("Transfer-Encoding:\tchunked",),
        ("Transfer-Encoding: identity", "Transfer-Encoding: chunked"),
        ("Host: localhost",),
    ]:
        found = statuses(head("POST /", *headers) + inner)
        check(found == [400], f"{headers}: {found}")
    check(statuses(head("POST /", length, "Transfer-Encoding: chunked") + b"0\r\n\r\n" + inner) == [400], "two lengths")
    chunked = head("POST /", "Transfer-Encoding: chunked")
    for malformed in [
        head("POST /", "A: b\r" + length),
        head("POST /", "A: b\n" + length),
        head("POST /", "A:\r" + length),
        head("POST /", "A: b", " " + length),
        head("POST /", "A:", "\t" + length),
        head("POST /", " " + length),
        head("POST /", "Transfer-Encoding: chunked", " x"),
        head("POST /")[:-1] + b"X",
        chunked.replace(b"1.1", b"1.0", 1) + b"0\r\n\r\n",
        chunked + b"1\rXa\r\n0\r\n\r\n",
        chunked + b"1;a\nb\r\na\r\n0\r\n\r\n",
        chunked + b'1;a="\r\n"\r\na\r\n0\r\n\r\n',
        chunked + b"1\r\naXX0\r\n\r\n",
        chunked + b"1\r\na0\r\n\r\n",
        chunked + b"10000000000000000\r\n\r\n",
    ]:
        check(statuses(malformed + inner) == [400], malformed)
    check(statuses(chunked + b"0\r\nHost: other\r\n\r\n" + inner) == [200, 200], "a trailer counts as a header")
    upgrade = head("POST /", "Connection: Upgrade", "Upgrade: h2c", "A:", length)
    check(statuses(upgrade + inner + inner) == [200, 200], "an offer of another protocol is not ignored")
    for line in "HEAD /", "TRACE /", "QUERY /", "GET /", "CONNECT localhost:1", "HEAD http://localhost/":
        check(len(statuses(head(line, length) + inner)) == 1, f"the body of '{line}' is read as a request")
    for target in "/a%00", "/?a=%00", "//localhost/a", "*":
        check(statuses(head("GET " + target)) == [400], target)


def refusals():
    """A client sees a refusal of its head, whether or not it waits for one before it sends the body."""
    for path, status in ("/private", 401), ("/small", 413):
        check(statuses(head("POST " + path, f"Content-Length: {MIB}", "Expect: 100-continue")) == [status], path)
        for data in bytes(BODY_MAX), [bytes(MIB)] * 8:  # a list is sent in chunks
            with contextlib.closing(http.client.HTTPConnection(*ADDRESS, timeout=30)) as connection:
                connection.request("POST", path, data)
                check(connection.getresponse().status == status, path)
    with connect() as patient:
        patient.sendall(head("POST /small", "Content-Length: 1", "Expect: 100-continue", "Connection: close"))
        check(patient.recv(MIB) == b"HTTP/1.1 100 Continue\r\n\r\n", "the client is not asked for its body")
        patient.sendall(b"a")
        check(b"size=1" in read_all(patient), "the body is lost")


def leaving():
    def leave(target):
        before = count("left")
        with connect() as connection:
            connection.sendall(head("GET " + target))
        until(lambda: count("left") == before + 1, f"the request for {target} ends with its client")

    with connect() as first, connect() as second:
        for connection in first, second:
            connection.sendall(head("GET /busy"))
        until(lambda: count("busy") == 2, "both workers are busy")
        leave("/busy")
    until(lambda: count("left") == 3, "the handlers notice that their clients have left")
    check(count("busy") == 2, "a queued request is handled after its client has left")
    leave(f"/?wait={LONG_MS}")
    check(say(head("GET /?wait=100")).startswith(b"HTTP/1.1 200 OK"), "a client that only stops sending is dropped")


def parking():
    check(body(say(head("GET /?wait=20"))) == b"expired", "a wait does not end")
    waiting = [connect() for _ in range(CONNECTIONS // 2)]
    for connection in waiting:
        connection.sendall(head(f"GET /?wait={LONG_MS}", "Connection: close"))
    until(lambda: count("parks") == 1 + len(waiting), "more requests than workers are parked")
    check(body(say(head(f"GET /?wait={LONG_MS}"))) == b"expired", "more than half of the connections wait")
    with waiting.pop() as gone:
        gone.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    say(head("GET /wake"))
    check(all(body(read_all(connection)) == b"woken" for connection in waiting), "a parked request is not woken")


def connection_limit():
    """Connections with an accepted request keep their places, however long a further client waits."""
    with contextlib.ExitStack() as stack:
        served = [stack.enter_context(connect()) for _ in range(CONNECTIONS)]
        for connection in served:
            connection.sendall(head("POST /", "Content-Length: 1", "Expect: 100-continue", "Connection: close"))
            check(connection.recv(MIB).startswith(b"HTTP/1.1 100"), "the request is not accepted")
        late = connect()
        late.sendall(head("GET /", "Connection: close"))
        check(select.select([late], [], [], 0.4)[0] == [], "one connection too many is served")
        for connection in served:
            connection.sendall(b"x")
            check(b"size=1" in read_all(connection), "a request was closed for another client")
        check(read_all(late).startswith(b"HTTP/1.1 200"), "a free connection is not used")


def idle_connections(starts, wrap=lambda connection: connection):
    """No deadline passes before the client's time-out, so only closing an idle connection lets it in."""
    for start in starts:
        with contextlib.ExitStack() as stack:
            served = stack.enter_context(wrap(connect()))
            served.sendall(head("POST /", "Content-Length: 1", "Expect: 100-continue", "Connection: close"))
            check(served.recv(MIB).startswith(b"HTTP/1.1 100"), "the request is not accepted")
            for _ in range(CONNECTIONS + 8):
                stack.enter_context(connect()).sendall(start)
            late = wrap(connect())
            late.sendall(head("GET /", "Connection: close"))
            check(read_all(late).startswith(b"HTTP/1.1 200"), f"connections that sent {start} keep others away")
            served.sendall(b"x")
            check(b"size=1" in read_all(served), "the oldest connection was closed during its request")


def idle_time():
    """A connection outlasts the deadline of a request while it is idle, but not once it has begun one."""
    with contextlib.closing(http.client.HTTPConnection(HOST, PORT, timeout=30)) as kept:
        for _ in range(2):
            kept.request("GET", "/")
            check(kept.getresponse().read().startswith(b"GET /"), "a kept connection is not served")
            check(read_all(connect()) == b"", "a new connection stays without a request")
        kept.sock.sendall(b"GET /")
        check(kept.sock.recv(1) == b"", "half a request stays")


def fill(pending):
    """Send to each connection until its data is sent or the server stops reading. Returns what is left."""
    while ready := select.select([], [connection for connection in pending if pending[connection]], [], 0.3)[1]:
        for connection in ready:
            pending[connection] = pending[connection][connection.send(pending[connection][:MIB]) :]
    return pending


def memory(process, file):
    before = peak_mib(process)
    with contextlib.ExitStack() as stack:
        requests = memoryview(head("GET /?file=" + file) * 400000)
        left = fill({stack.enter_context(connect()): requests for _ in range(2)})
        check(all(left.values()) and peak_mib(process) < before + 24, "pipelined requests are buffered without a limit")
    upload = memoryview(head("POST /", f"Content-Length: {BODY_MAX}", "Connection: close") + b"\1" * BODY_MAX)

    def complete(item):
        item[0].sendall(bytes(item[1]) + b"\1")
        return body(read_all(item[0]))

    left = fill({connect(): upload[:-1] for _ in range(CONNECTIONS)})
    check(peak_mib(process) < before + 256, f"{CONNECTIONS * 8} MiB of incomplete bodies take {peak_mib(process)} MiB")
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        check(
            set(pool.map(complete, left.items())) == {b"POST / size=%d sum=%d" % (BODY_MAX, BODY_MAX // 4096)},
            "an upload is lost",
        )
    print(f"peak memory with {CONNECTIONS} bodies of 8 MiB: {peak_mib(process)} MiB")


def deadlines(process):
    idle = descriptors(process)
    for start in b"GET /", head("POST /", "Content-Length: 100000"):
        with connect() as slow:
            slow.sendall(start)
            until(lambda slow=slow: is_cut_off(slow, b"x"), "a request that arrives byte by byte is ended")
    with socket.socket() as deaf:
        deaf.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
        deaf.connect(ADDRESS)
        deaf.settimeout(30)
        check(
            any(is_cut_off(deaf, head("GET /" + "x" * 1000) * 100) for _ in range(1000)),
            "a client that never reads stays",
        )
    until(lambda: descriptors(process) == idle, "all sockets are closed")


def stop(process):
    before = count("parks")
    idle, parked, partial = connect(), connect(), connect()
    parked.sendall(head(f"GET /?wait={LONG_MS}"))
    partial.sendall(head("POST /", "Content-Length: 2") + b"a")
    until(lambda: count("parks") > before, "the request is parked")
    say(head("GET /stop"))
    check(body(read_all(parked)) == b"expired", "a parked request is not answered")
    check(read_all(idle) == b"", "an idle connection stays")
    partial.sendall(b"b")
    reply = read_all(partial)
    check(b"size=2" in reply and b"Connection: close" in reply, "an open request is not finished")
    check(process.wait() == 0, "the server does not end")


def certificate(folder, name, names):
    files = [f"{folder}/{name}.{ending}" for ending in ("crt", "key")]
    good(
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-days",
        "9",
        "-subj",
        "/CN=" + name,
        "-addext",
        "subjectAltName=" + names,
        "-out",
        files[0],
        "-keyout",
        files[1],
    )
    return files


def call(url, *ca, ms=LONG_MS):
    done = run("http_peer", "call", url, ms, *ca)
    check("s3cret" not in done.text or done.status == 0, "a message shows the URL's path")
    check(done.err == "", done.err)
    return done.out


def tls(folder, file):
    own, other = certificate(folder, "server", "IP:" + HOST), certificate(folder, "other", "DNS:other.example")
    client = certificate(folder, "client", "DNS:ci.example,URI:spiffe://acme/ci")
    url = f"https://{HOST}:{PORT}/s3cret"

    def open_as(files):
        context = ssl.create_default_context(cafile=own[0])
        if files:
            context.load_cert_chain(*files)
        return context.wrap_socket(connect(), server_hostname=HOST)

    def ask(files, request):
        connection = open_as(files)
        try:
            connection.sendall(request)
            return body(read_all(connection))
        except (ssl.SSLError, ConnectionError):
            return None

    def has_names(connection):
        connection.sendall(head("GET /"))
        reply = b""
        while b"sum=0" not in reply:
            reply += connection.recv(MIB) or b"closed sum=0"
        check(reply.startswith(b"HTTP/1.1 200"), "the connection has closed")
        return b"<ci.example> <spiffe://acme/ci>" in reply

    with server(LONG_MS, *own, client[0]):
        last = "Connection: close"
        check(ask(None, head("GET /", last)) == b"GET / size=0 sum=0", "a client without a certificate")
        check(ask(other, head("GET /", last)) is None, "a certificate of another authority is accepted")
        check(ask(None, head("GET /?file=" + file, last)) == pathlib.Path(file).read_bytes(), "the file differs")
        check(
            b"size=%d" % BODY_MAX in ask(None, head("PUT /", last, f"Content-Length: {BODY_MAX}") + bytes(BODY_MAX)),
            "an upload",
        )
        check(call(url, own[0]).startswith("200 0 POST /s3cret size=5"), "the client cannot call")
        check(
            "is not trusted" in call(url, other[0]) and "is not trusted" in call(url), "the client trusts any authority"
        )
        check("failed" in call(url.replace("https", "http")), "the server answers without TLS")
        context = ssl.create_default_context(cafile=own[0])
        half_hello = b"\x16\x03\x01\x02\x00\x01"
        idle_connections([half_hello], lambda connection: context.wrap_socket(connection, server_hostname=HOST))
        with open_as(client) as kept:
            check(has_names(kept), "the client's names are missing")
            certificate(folder, "client", "DNS:ci.example")
            until(lambda: not has_names(kept), "an open connection loses its names with their authority")
    with server(LONG_MS, *other, client[0]):
        check("mismatch" in call(url, other[0]), "the client accepts a certificate for another host")


def main():
    with tempfile.TemporaryDirectory() as folder:
        file = folder + "/file"
        pathlib.Path(file).write_bytes(random.Random(1).randbytes(MIB))
        with server(LONG_MS) as process:
            memory(process, file)
            messages(file)
            endless_chunk()
            framing()
            refusals()
            parking()
            connection_limit()
            refused_upload = head("POST /private", "Content-Length: 9")
            idle_connections([b"", b"GET / HT", head("GET /private"), refused_upload])
        with server(LONG_MS) as process:
            leaving()
            stop(process)
        with server(200) as process:
            deadlines(process)
            idle_time()
        with server(LONG_MS, stop_ms=100) as process, connect() as stuck, connect() as stopping:
            stuck.sendall(head("GET /busy"))
            until(lambda: count("busy") == 1, "a worker is busy")
            stopping.sendall(head("GET /stop"))
            check(process.wait(30) == 0, "an open request delays a stop beyond its deadline")
        tls(folder, file)
    print("the HTTP server and client keep their limits")


main()
