"""A server with OpenID Connect sign-in, in the folder of a sandbox."""

import contextlib
import json
import os
import re
import secrets
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from oidc_issuer import Fields, Reply, Visitor, present
from support import SOURCE, check, good

OK, UNAUTHORIZED, FORBIDDEN, UNAVAILABLE = 200, 401, 403, 503
GATE_ROUTE, FULL_ROUTE, CONSOLE_ROUTE = "v1/ledger", "v1/records?limit=1", "api/ledger"
STAFF = {"groups": ["staff"], "preferred_username": "bob"}
STAFF_RULE = {"claims": {"groups": "staff"}, "access": "full", "scope": "all", "person_claim": "preferred_username"}


def replace(name: str, text: str) -> str:
    """Replace a private file atomically, and return its name."""
    partial = Path(name + ".partial")
    partial.touch(0o600)
    partial.write_text(text)
    partial.rename(name)
    return name


def bearer(token: str) -> dict[str, str]:
    return {"Authorization": "Bearer " + token}


def guide(language: str, urls: dict[str, str], folder: str = "operations") -> list[str]:
    """Return the guide's code blocks in this language. Blocks with a URL that `urls` does not replace are left out."""
    text = Path(SOURCE, "docs", folder, "sign-in.md").read_text()
    blocks = []
    for block in re.findall(rf"```{language}\n(.*?) *```", text, re.DOTALL):
        if all(url.startswith(tuple(urls)) for url in re.findall(r"https://\S+", block)):
            blocks.append(re.sub("|".join(map(re.escape, urls)), lambda url: urls[url[0]], textwrap.dedent(block)))
    return blocks


def certificate(name: str, *hosts: str) -> None:
    """Write NAME.key and the self-signed NAME.crt for these IP addresses."""
    key = "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", name + ".key"
    names = "subjectAltName=" + ",".join("IP:" + host for host in hosts)
    good("openssl", "req", "-x509", *key, "-subj", "/CN=" + name, "-addext", names, "-out", name + ".crt")


class Table:
    """Collects the failed rows of a test, so that one run shows them all."""

    def __init__(self) -> None:
        self.rows = 0
        self.failures: list[str] = []

    def expect(self, name: str, found: object, expected: object) -> None:
        self.rows += 1
        if found != expected:
            self.failures.append(f"{name}: {found!r} instead of {expected!r}")

    def __enter__(self) -> Table:
        return self

    def __exit__(self, error: object, *_: object) -> None:
        print(*self.failures, f"{len(self.failures)} of {self.rows} rows failed", sep="\n")
        check(error or not self.failures, "see the rows above")


class Server:
    """`config` is the content of server.yaml, and `oidc` is its section access.oidc. `yaml` is appended to it."""

    def __init__(self, *issuers: Fields, **config: Any) -> None:
        self.host = f"127.{secrets.randbelow(250) + 1}.{secrets.randbelow(250)}.1"
        self.address, self.log = self.host + ":7700", Path(self.host + ".log")
        self.url = config.get("public_url") or f"http://{self.address}/"
        self.oidc: Fields = {"issuers": list(issuers)}
        if any("client_id" in issuer for issuer in issuers):
            self.oidc["session_secret"] = replace(self.host + ".secret", secrets.token_hex(32) + "\n")
        self.config = {
            "cluster": [os.environ["TALLY_CLUSTER"]],
            "trust": "ledger.trust",
            "state": self.host,
            "listen": self.address,
            "public_url": self.url,
            "monitoring": self.host + ":7701",
            "documents": {"folder": "documents"},
            "access": {"oidc": self.oidc},
            "access_log": True,
        } | config
        self.yaml = ""

    def command(self) -> list[str]:
        text = "".join(f"{name}: {json.dumps(value)}\n" for name, value in present(self.config).items())
        return ["tally", "serve", "--config=" + replace(self.host + ".yaml", text + self.yaml)]

    @contextlib.contextmanager
    def running(self) -> Iterator[Server]:
        with self.log.open("a") as log, subprocess.Popen(self.command(), stdout=subprocess.PIPE, stderr=log) as process:
            try:
                check(process.stdout and process.stdout.readline(), "the server did not start")
                yield self
                process.terminate()
                check(process.wait(60) == 0, f"the server's exit status is {process.returncode}")
            except BaseException:
                process.kill()
                print(*self.log.read_text(errors="replace").splitlines()[-15:], sep="\n")
                raise

    def visitor(self) -> Visitor:
        return Visitor(self.url, self.address)

    def status(self, headers: dict[str, str], route: str = FULL_ROUTE) -> int:
        return self.visitor().ask(route, **headers).status

    def post(self, headers: dict[str, str], route: str, body: Fields) -> Reply:
        headers = {"Content-Type": "application/json"} | headers
        return self.visitor().ask(route, "POST", json.dumps(body).encode(), **headers)

    def monitor(self, route: str) -> Reply:
        return Visitor(f"http://{self.config['monitoring']}/").ask(route)

    def ready(self) -> bool:
        return self.monitor("readyz").status == OK
