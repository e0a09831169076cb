#!/usr/bin/env python3
"""Goal: commands read a log over HTTP, and never blame the log for a failure of the server.

Method: a web server serves an export, with one kind of unusual or wrong reply at a time.
"""

import gzip
import os
import shutil
import ssl
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.static_log import grow, plainly, static_log
from support import Cluster, check, good, model, run, until

INVALID, SIGNATURE, NOT_FOUND, BUSY, TIMEOUT, IO, ACCESS = 1, 4, 7, 9, 10, 11, 32
BUNDLE = "/tile/entries/001"
TOKEN = "token-" + "7" * 32


def tally(*words, expect=0):
    done = run("tally", *words)
    check(done.status == expect, f"{words}: exit {done.status}, not {expect}\n{done.text}")
    check(TOKEN not in done.text, f"{words} printed the token")
    return done


def audit(url, *options, expect=0):
    return tally("audit", f"--from-log={url}", "--trust=trust", "--json", *options, expect=expect)


def make_logs():
    """Export 'older', and 'log', which has more records and needs the chain to be trusted."""
    with Cluster() as cluster:
        shutil.copy(cluster.env["TALLY_TRUST"], "trust")
        check(cluster.append("author", model("m")).status == 0, "append")
        cluster.wait()
        check(cluster.tally("export", "older").status == 0, "export")
        grow(cluster, 1300, batch=4)
        keys = (f"--key={cluster.key('admin')}", "--ack=committed")
        done = cluster.tally("cluster", "remove", "n3", "--new-log-key", *keys)
        check(done.status == 0, done.text)
        until(lambda: export_needs_chain(cluster), "a checkpoint with the new log key")


def export_needs_chain(cluster):
    """Export 'log', and return whether the first trust file fails on its checkpoint alone."""
    if cluster.tally("export", "log", urls=cluster.urls[0]).status != 0:
        return False
    Path("bare").mkdir(exist_ok=True)
    shutil.copy("log/checkpoint", "bare")
    alone = run("tally", "audit", "--from-log=bare", "--trust=trust").status
    return alone == SIGNATURE and run("tally", "audit", "--from-log=log", "--trust=trust").status == 0


def only(path, answer):
    return lambda handler, body: (answer if handler.path == path else plainly)(handler, body)


def chunked(handler, body):
    parts = [body[at : at + 5000] for at in range(0, len(body), 5000)] + [b""]
    framed = b"".join(b"%x\r\n%b\r\n" % (len(part), part) for part in parts)
    handler.reply(200, framed, Transfer_Encoding="chunked")


def closing(handler, body):
    plainly(handler, body)
    handler.close_connection = True


def compressed(handler, body):
    packed = gzip.compress(body)
    handler.reply(200, packed, Content_Encoding="gzip", Content_Length=str(len(packed)))


def cut(handler, body):
    handler.reply(200, body[: len(body) // 2], Content_Length=str(len(body)))
    handler.close_connection = True


def flipped(handler, body):
    plainly(handler, body[:-1] + bytes([body[-1] ^ 1]))


def status(code):
    return lambda handler, _: handler.reply(code)


def check_reading(server):
    root = audit("log").json()["root"]
    for answer in (chunked, closing, compressed, lambda h, body: h.reply(200, body, Connection="close")):
        server.reset(answer)
        check(audit(server.url).json()["root"] == root, "the audit has another root")
    server.reset()
    shutil.copytree("older", "copy")  # the export resumes in the middle of a bundle
    exported = tally("export", f"--cluster={server.url}", "--trust=trust", "--json", "copy")
    check(exported.json()["root"] == audit("copy").json()["root"] == root, exported.text)
    check(len(server.peers) <= 1 + 4 < len(server.requests), "connections were not kept")
    check(server.tokens == {None}, "a token was sent")

    failures = [503]
    server.reset(only(BUNDLE, lambda h, body: h.reply(failures.pop() if failures else 200, body)))
    tally("report", "denied", f"--from-log={server.url}", "--trust=trust")
    check(not failures, "the bundle was not requested")

    times = []

    def limited(handler, _):
        times.append(time.monotonic())
        handler.reply(429, b"over quota", Retry_After="1" if len(times) == 1 else "3600", Content_Length="10")

    server.reset(only(BUNDLE, limited))
    check("over quota" in audit(server.url, expect=BUSY).err, "the server's reason is missing")
    check(len(times) == 2 and times[1] - times[0] >= 1, f"Retry-After was ignored: {times}")


def check_full_tiles(server):
    """Serve an older checkpoint, whose partial tiles are gone, and no /latest or chain."""
    shutil.copytree("log", "static", ignore=shutil.ignore_patterns("*.p", "chain"))
    shutil.copy("older/checkpoint", "static")
    server.folder = Path("static")
    server.reset()
    check(audit(server.url).json()["root"] == audit("older").json()["root"], "another root")
    check("/tile/entries/000" in server.requests, server.requests)
    tally("trust", "update", f"--from-log={server.url}", "--trust=trust", "--out=updated")
    check("/latest" in server.requests, server.requests)
    shutil.copy("log/checkpoint", "static")
    audit(server.url, expect=SIGNATURE)  # the new log key cannot be trusted without the chain
    server.folder = Path("log")


def check_failures(server):
    def redirect(handler, _):
        handler.reply(302, Location=server.url + "/elsewhere", Content_Length="0")

    for path, answer, expect in (
        (BUNDLE, cut, IO),
        (BUNDLE, lambda h, body: h.reply(200, body[:-9], Connection="close"), IO),
        (BUNDLE, lambda h, _: h.reply(200, Content_Length=str(1 << 30)), IO),
        (BUNDLE, flipped, IO),
        (BUNDLE, status(404), NOT_FOUND),
        (BUNDLE, status(503), BUSY),
        ("/checkpoint", lambda h, _: plainly(h, b"<html>Please log in</html>"), IO),
        ("/checkpoint", redirect, IO),
        ("/checkpoint", status(401), ACCESS),
        ("/chain/1.tlog-proof", cut, IO),
    ):
        server.reset(only(path, answer))
        done = audit(server.url, expect=expect)
        check('"index"' not in done.out and "record " not in done.err, f"a fault: {done.text}")
        check("/elsewhere" not in server.requests, "a redirect was followed")
    server.reset(only(BUNDLE, flipped))
    done = tally("report", "denied", f"--from-log={server.url}", expect=IO)
    check("failed the audit" not in done.text, done.text)
    tally("export", f"--cluster={server.url}", "damaged", expect=IO)
    server.reset(only("/chain/1.tlog-proof", status(500)))
    tally("export", f"--cluster={server.url}", "damaged", expect=BUSY)
    check(not Path("damaged/checkpoint").exists(), "an incomplete export has a checkpoint")
    server.reset(lambda handler, _: handler.rfile.read())  # no reply until the client leaves
    audit(server.url, "--timeout=1", expect=TIMEOUT)


def check_token(server):
    file = Path("token")
    file.touch(0o600)
    os.environ["TALLY_LOG_TOKEN_FILE"] = str(file)
    other = server.url.replace("https:", "http:")
    for text, sent in (
        (f"{TOKEN}\n", f"Bearer {TOKEN}"),
        (f"{other} wrong\n{server.url}/ {TOKEN}\n", f"Bearer {TOKEN}"),
        (f"{other} {TOKEN}\n", None),
    ):
        file.write_text(text, encoding="ascii")
        server.reset(status(401))
        audit(server.url, expect=ACCESS)
        check(server.tokens == {sent}, f"{text}: {server.tokens}")
    file.write_text(f"{TOKEN} {TOKEN}\n", encoding="ascii")
    audit(server.url, expect=INVALID)
    os.environ["TALLY_LOG_TOKEN_FILE"] = TOKEN
    audit(server.url, expect=INVALID)
    del os.environ["TALLY_LOG_TOKEN_FILE"]


def main():
    make_logs()
    host = "127.0.0.1"
    good(
        *("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=log"),
        *("-addext", f"subjectAltName=IP:{host}", "-out", "log.crt", "-keyout", "log.key"),
    )
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("log.crt", "log.key")
    with static_log(Path("log"), host, tls) as server:
        check("not trusted" in audit(server.url, expect=IO).err, "an unknown authority")
        os.environ["TALLY_LOG_CA"] = "log.crt"
        check_reading(server)
        check_token(server)
    with static_log(Path("log"), "127.0.0.2", tls) as server:
        check("mismatch" in audit(server.url, expect=IO).err, "a certificate for another name")
    with static_log(Path("log"), host) as server:
        check_full_tiles(server)
        check_failures(server)
        # This spelling of the server's address is not recognised as loopback.
        server.reset()
        done = audit(server.url.replace(host, "[::ffff:127.0.0.1]"), expect=INVALID)
        check("https://" in done.err and not server.requests, done.text)


with tempfile.TemporaryDirectory(prefix="tally-remote-") as folder:
    os.chdir(folder)
    main()
