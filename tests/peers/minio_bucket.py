#!/usr/bin/env python3
"""Keep a server's documents in MinIO, over HTTPS with a private authority.

The first run installs MinIO from conda-forge. It runs with dummy credentials, without its update
check and its console, in a network namespace that has only a loopback interface. The test exits
with status 77 without micromamba or such a namespace.

    TALLY_BIN_DIR=build/release/bin tests/peers/minio_bucket.py
"""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "process"))
from runner.bucket import CONFIG, HOST, IO, MALFORMED, PREFIX, PROBE, common_steps, install, nothing_is_missing, tally
from runner.http_api import sandbox
from runner.mock_s3 import REGION, ROOT, Key, Service
from runner.process_tree import unshare
from support import check, good, until

from peer_cache import MINIO, conda_package

PAGE = 1000


@contextlib.contextmanager
def minio(program: str) -> Iterator[tuple[Service, subprocess.Popen[bytes]]]:
    Path("certs").mkdir()
    words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=minio"
    names = f"IP:{HOST},DNS:s3.localhost,DNS:docs.s3.localhost"
    good(*f"{words} -addext subjectAltName={names} -keyout certs/private.key -out certs/public.crt".split())
    s3 = Service(f"{HOST}:9000", str(Path("certs/public.crt").resolve()))
    settings = {"UPDATE": "off", "BROWSER": "off", "CALLHOME_ENABLE": "off", "SITE_REGION": REGION}
    settings |= {"ROOT_USER": ROOT.name, "ROOT_PASSWORD": ROOT.secret, "CI_CD": "on"}  # allows the root disk
    settings["DOMAIN"] = "s3.localhost"
    env = {"HOME": str(Path.cwd()), **{f"MINIO_{name}": value for name, value in settings.items()}}

    def is_ready() -> bool:
        check(process.poll() is None, "MinIO has exited")
        with contextlib.suppress(ConnectionError):
            return bool(s3.ask("GET /"))
        return False

    command = [program, "server", "--quiet", "--address=:9000", "--certs-dir=certs", "minio-data"]
    with subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL) as process:
        try:
            until(is_ready, "MinIO starts", 300)
            yield s3, process
        finally:
            process.kill()


def temporary_key(s3: Service) -> Key:
    reply = s3.ask("POST /", b"Action=AssumeRole&Version=2011-06-15", "sts").decode()
    names = "AccessKeyId", "SecretAccessKey", "SessionToken"
    return Key(*(re.findall(f"<{name}>(.*?)<", reply)[0] for name in names))


def the_host_names_the_bucket(s3: Service) -> None:
    """These names need no DNS, because libcurl resolves them to loopback."""
    config = Path("disk/server.yaml")
    text, url = config.read_text(), s3.url(f"docs/{PREFIX}")
    expected = tally(f"documents check {CONFIG} --json").json()["unreferenced"]
    for path in "", PREFIX:
        config.write_text(text.replace(url, f"https://docs.s3.localhost:9000/{path}"))
        tally(PROBE)
    check(tally(f"documents check {CONFIG} --json").json()["unreferenced"] == expected, "the listings differ")
    config.write_text(text.replace(url, "https://s3.localhost:9000"))
    tally(PROBE, IO, "cannot list the probe")
    nothing_is_missing("check the URL and its bucket")
    install(s3)


def isolated(program: str) -> None:
    check([name for _, name in socket.if_nameindex()] == ["lo"], "the namespace has other interfaces than loopback")
    good("ip", "link", "set", "lo", "up")
    with sandbox(), minio(program) as (s3, process):
        common_steps(s3, PAGE + 10, temporary_key(s3))
        the_host_names_the_bucket(s3)
        config = Path("disk/server.yaml")
        for old, new, says in (REGION, "us-west-2", "the region"), (f", ca: {s3.ca}", "", "is not trusted"):
            config.write_text(config.read_text().replace(old, new))
            nothing_is_missing(says)
            install(s3)
        config.write_text(config.read_text().replace(f"https://{HOST}", "http://0.0.0.0"))
        tally("serve --config=disk/server.yaml --check", MALFORMED, "use https://")
        install(s3, more=", timeout: 200ms")
        process.send_signal(signal.SIGSTOP)
        nothing_is_missing("did not reply in time")
        process.kill()
        process.wait()
        install(s3)
        nothing_is_missing("cannot connect")


def main() -> None:
    if len(sys.argv) > 1:
        isolated(sys.argv[1])
        return
    words = unshare("--net")
    if words is None:
        sys.exit(77)
    program = conda_package(MINIO) / "minio"
    os.execvp(words[0], [*words, sys.executable, __file__, str(program)])  # noqa: S606


main()
