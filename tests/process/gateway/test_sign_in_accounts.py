#!/usr/bin/env python3
"""Goal: a suspension ends all access of a bound account, and nothing but a new decision gives that access back.

Method: two replicas share an accounts file. People sign in with a small provider, under names that are no principal's.
The test then erases, damages, deletes and restores the file, and restarts a replica.
"""

import base64
import hmac
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from oidc_issuer import CLIENT, Fields, Issuer
from runner.http_api import sandbox
from runner.sign_in import (
    FORBIDDEN,
    FULL_ROUTE,
    OK,
    STAFF,
    STAFF_RULE,
    UNAUTHORIZED,
    UNAVAILABLE,
    Server,
    Table,
    bearer,
    replace,
)
from support import Result, good, run, until

DANA = STAFF | {"sub": "sub-of-dana", "preferred_username": "dana"}
GUEST = STAFF | {"sub": "auth0|guest 1", "preferred_username": "guest"}
ACCOUNTS, ADMINS = Path("accounts"), ("--key=alice", "--with=bob")
Headers = dict[str, str]


def tally(*words: str, typed: str = "") -> Result:
    done = subprocess.run(["tally", *words], input=typed, text=True, capture_output=True, check=False)
    return Result(done.returncode, done.stdout, done.stderr)


class Site:
    def __init__(self, table: Table, issuer: Issuer) -> None:
        self.table, self.issuer = table, issuer
        self.first = Server(issuer.settings([STAFF_RULE]))
        self.second = Server(issuer.settings([STAFF_RULE]), public_url=self.first.url)
        self.second.oidc["session_secret"] = self.first.oidc["session_secret"]
        self.config = f"--server-config={self.first.host}.yaml"
        self.live = [self.first, self.second]

    def account(self, *words: str) -> Result:
        return tally("account", *words, self.config)

    def change(self, *words: str) -> None:
        good("tally", "account", *words, self.config)

    def login(self, claims: Fields) -> tuple[int, str]:
        visitor = self.first.visitor()
        page = visitor.ask(self.issuer.authorize(visitor.ask("sign-in/token").headers["Location"], claims))
        return page.status, "".join(re.findall(r"tally_login\.[\w.-]+", page.body.decode()))

    def sign_in(self, claims: Fields) -> list[Headers]:
        """Return a session, a token of `tally login`, and a JWT."""
        session = self.issuer.session(self.first.url, **claims)
        return [session, bearer(self.login(claims)[1]), self.issuer.bearer(**claims)]

    def statuses(self, credentials: list[Headers]) -> set[int]:
        return {server.status(one) for server in self.live for one in credentials}

    def expect(self, name: str, credentials: list[Headers], status: int) -> None:
        self.table.expect(name, self.statuses(credentials), {status})

    def wait(self, name: str, credentials: list[Headers], status: int) -> None:
        until(lambda: self.statuses(credentials) == {status}, name)

    def ready(self) -> None:
        self.wait("servers that admit people", [self.issuer.bearer(**STAFF)], OK)

    def released_token(self) -> Headers:
        """Return a token as release 0.7.0 made it, which has no sub."""
        encoded = self.login(STAFF)[1].split(".")[1]
        content = json.loads(base64.urlsafe_b64decode(encoded + "=="))
        del content["sub"]
        pair = "tally_login." + base64.urlsafe_b64encode(json.dumps(content).encode()).decode().rstrip("=")
        message = "\n".join(["tally/cookie/v1", self.first.url.rstrip("/"), self.issuer.url, CLIENT, pair])
        code = hmac.digest(Path(self.first.oidc["session_secret"]).read_bytes().strip(), message.encode(), "sha256")
        return bearer(pair + "." + base64.urlsafe_b64encode(code).decode().rstrip("="))


def offboard(name: str, *more: str) -> Fields:
    options = f"--principal={name}", f"--accounts={ACCOUNTS}", "--json"
    return dict(tally("principal", "offboard", *options, *ADMINS, *more).json())


def kinds(findings: list[Fields]) -> set[str]:
    return {one["what"] for one in findings} & {"account", "accounts"}


def binding(site: Site, dana: list[Headers]) -> None:
    table, released = site.table, [site.released_token()]
    site.expect("a token of 0.7.0 without bindings", released, OK)
    table.expect("a leaver without a binding", kinds(offboard("p7f3", "--dry-run")["unchecked"]), {"accounts"})
    for words in (
        ["--principal=p7f4", "--sub=1"],
        ["--principal=p7f3", "--sub=1", "--issuer=" + site.issuer.url + "/"],
        *(["--principal=p7f3", "--sub=" + sub] for sub in ("1 ", "1\n2", "1" * 1025)),
    ):
        refused = site.account("bind", *words).status != 0
        table.expect(f"bind {words!s:.60}", (refused, ACCOUNTS.exists()), (True, False))
    changes = [site.account("bind", "--principal=p7f3", "--sub=" + DANA["sub"], "--json").json() for _ in range(2)]
    table.expect("binding twice", [one["changed"] for one in changes], [1, 0])
    moved = site.account("bind", "--principal=p9", "--sub=" + DANA["sub"])
    table.expect("binding to a second principal", "is bound to p7f3" in moved.err, True)
    site.expect("a bound account", dana, OK)
    site.expect("a token of 0.7.0 with bindings", released, UNAUTHORIZED)
    shown = json.loads(site.first.visitor().ask("session", **dana[0]).body)
    account = {"issuer": site.issuer.url, "sub": DANA["sub"], "bound": True}
    table.expect("the console's person", (shown["name"], shown["account"]), ("p7f3", account))
    said = tally("login", "--cluster=" + site.first.url, typed=site.login(DANA)[1]).out
    table.expect("tally login", [text in said for text in ("as p7f3", site.issuer.url, DANA["sub"])], [True] * 3)
    rows = tally("report", "access", f"--accounts={ACCOUNTS}", "--json").json()["rows"]
    listed = [(row["principal"], row["name"], row["scope"]) for row in rows if row["what"] == "account"]
    table.expect("the report", listed, [("principal/p7f3", DANA["sub"], site.issuer.url)])


def other_issuer(site: Site) -> None:
    """A binding has no effect once the configuration names another issuer."""
    moved = Server(site.issuer.settings([STAFF_RULE], issuer=site.issuer.url + "2"))
    command = moved.command()
    config = f"--server-config={moved.host}.yaml"
    site.table.expect("serve --check", f"old bindings: {site.issuer.url}\n" in good(*command, "--check").err, True)
    shutil.copy(moved.host + ".yaml", "server.yaml")
    result = offboard("p7f3", "--dry-run")
    site.table.expect("its findings", (kinds(result["planned"]), kinds(result["unchecked"])), (set(), {"accounts"}))
    Path("server.yaml").unlink()
    site.change("bind", "--principal=p9", "--sub=old")
    erased = tally("account", "erase", "--sub=old", "--issuer=" + site.issuer.url, config, "--json")
    site.table.expect("erasing a binding of the old issuer", erased.status or erased.json()["changed"], 1)


def ownership(site: Site) -> None:
    """Root changes the file, and the service reads it through its group."""
    config = Path(site.first.host + ".yaml")
    group = 4711 if os.geteuid() == 0 else os.getegid()
    os.chown(config, -1, group)
    config.chmod(0o640)
    for sub in "first", "second":
        subprocess.run(["tally", "account", "block", "--sub=" + sub, site.config], umask=0o077, check=True)
        status = ACCOUNTS.stat()
        site.table.expect("the group and mode", (status.st_gid, status.st_mode & 0o777), (group, 0o640))
    ACCOUNTS.unlink()


def leaving(site: Site, dana: list[Headers]) -> None:
    result = offboard("p7f3")
    site.table.expect("the findings", (kinds(result["done"]), kinds(result["unchecked"])), ({"account"}, set()))
    site.wait("the end of the leaver's access", dana, UNAUTHORIZED)
    site.expect("under a new name", site.sign_in(DANA | {"preferred_username": "dana2"}), UNAUTHORIZED)
    site.expect("another account with her name", site.sign_in(DANA | {"sub": "another"}), OK)


def erasure(site: Site, dana: list[Headers]) -> None:
    site.change("erase", "--principal=p7f3")
    site.expect("after the erasure", dana, UNAUTHORIZED)
    files = [ACCOUNTS, *(Path(server.host, "sign-in/accounts-seen") for server in site.live)]
    kept = [file for file in files if re.search(f"p7f3|{DANA['sub']}", file.read_text())]
    site.table.expect("files with the binding", kept, [])
    good("tally", "principal", "reinstate", "--principal=p7f3", *ADMINS)
    site.wait("the reinstatement", [site.issuer.bearer(**STAFF | {"preferred_username": "p7f3"})], OK)
    site.expect("after a reinstatement", dana, UNAUTHORIZED)
    site.table.expect("a new sign-in", site.login(DANA | {"preferred_username": "dana2"}), (FORBIDDEN, ""))
    site.table.expect("lifting", site.account("block", "--lift", "--sub=" + DANA["sub"]).status != 0, True)


def blocking(site: Site, others: list[Headers]) -> None:
    guest = site.sign_in(GUEST)
    site.expect("a reader", guest, OK)
    site.change("block", "--sub=" + GUEST["sub"])
    site.expect("a blocked reader", guest, UNAUTHORIZED)
    site.table.expect("the blocked reader's sign-in", site.login(GUEST), (FORBIDDEN, ""))
    site.expect("everybody else", others, OK)
    site.change("block", "--lift", "--sub=" + GUEST["sub"])
    site.expect("old credentials after the block", guest, UNAUTHORIZED)
    site.expect("new ones", site.sign_in(GUEST)[:2], OK)


def concurrent_changes(site: Site) -> None:
    commands = [["tally", "account", "block", f"--sub=many-{n}", site.config] for n in range(6)]
    processes = [subprocess.Popen(command, stdout=subprocess.DEVNULL) for command in commands]
    site.table.expect("concurrent commands", {one.wait() for one in processes}, {0})
    site.expect("their accounts", [site.issuer.bearer(**STAFF, sub=f"many-{n}") for n in range(6)], UNAUTHORIZED)


def damage(site: Site, dana: list[Headers], others: list[Headers]) -> None:
    intact = ACCOUNTS.read_text()
    for text in "", "{}", intact[: len(intact) // 2], intact.replace("erased", "open"):
        replace(str(ACCOUNTS), text)
        site.expect(f"the file {text!r:.20}", dana + others, UNAVAILABLE)
        refused = site.account("block", "--sub=1").status != 0
        site.table.expect("a change of it", (refused, ACCOUNTS.read_text()), (True, text))
    site.table.expect("serve --check", "is damaged" in tally(*site.first.command()[1:], "--check").err, True)
    site.table.expect("offboard", kinds(offboard("p7f3", "--dry-run")["unchecked"]), {"accounts"})
    ACCOUNTS.unlink()
    site.expect("without the file", dana, UNAUTHORIZED)
    site.expect("everybody else without the file", others, OK)
    replace(str(ACCOUNTS), intact)


def binding_again(site: Site, dana: list[Headers]) -> None:
    site.change("bind", "--principal=p9", "--sub=" + DANA["sub"])
    site.expect("old credentials after a new binding", dana, UNAUTHORIZED)
    new = site.sign_in(DANA)[:2]
    site.expect("new ones", new, OK)
    good("tally", "principal", "suspend", "--principal=p9", "--cause=departure", *ADMINS)
    site.wait("the suspension of the new principal", new, UNAUTHORIZED)

    # The name p9 is now suspended. A binding admits its account, but not with what it held before.
    namesake = STAFF | {"sub": "namesake", "preferred_username": "p9"}
    before = site.sign_in(namesake)
    site.change("bind", "--principal=p7f3", "--sub=namesake")
    site.expect("credentials from before a first binding", before, UNAUTHORIZED)
    site.expect("credentials from after it", site.sign_in(namesake)[:2], OK)


def save(site: Site, folder: str) -> None:
    good("tally", "snapshot", "save", folder, site.config)


def restore(site: Site, folder: str) -> None:
    shutil.rmtree(site.first.host)
    good("tally", "snapshot", "restore", folder, site.config)


def waiting(site: Site, server: Server, credentials: list[Headers]) -> None:
    """The accounts can check, but read nothing until the operator has confirmed the file."""
    site.wait("accounts that wait", credentials, UNAVAILABLE)
    site.table.expect("a gate's request", server.status(credentials[-1], "v1/ledger"), OK)
    told = server.visitor().ask(FULL_ROUTE, **credentials[-1]).body.decode(), server.log.read_text()
    site.table.expect("the remedy", ["tally account block --confirm" in text for text in told], [True, True])
    site.change("block", "--sub=repeated")
    site.expect("after another change", credentials, UNAVAILABLE)
    good("tally", "account", "block", "--confirm", f"--server-config={server.host}.yaml")
    site.wait("the confirmation", credentials, OK)


def lost_block(site: Site) -> None:
    """The machine is lost with a block that is newer than the snapshot, which has no accounts at all."""
    ACCOUNTS.unlink()
    shutil.rmtree(site.first.host)
    with site.first.running():
        site.ready()
        guest = site.sign_in(GUEST)
        save(site, "empty")
        refused = run("tally", "snapshot", "restore", "empty", site.config)
        site.table.expect("a restore under a running server", "not empty" in refused.err, True)
    with site.first.running():
        site.ready()
        site.expect("after a refused restore", guest, OK)
        site.change("block", "--sub=" + GUEST["sub"])
    ACCOUNTS.unlink()
    restore(site, "empty")
    with site.first.running():
        site.table.expect("a sign-in after the restore", site.login(GUEST), (UNAVAILABLE, ""))
        waiting(site, site.first, guest)


def new_issuer(site: Site) -> None:
    """A block of the former issuer does not name the same person's new account."""
    with Issuer() as successor:
        site.first.oidc["issuers"] = [successor.settings([STAFF_RULE])]
        site.first.log.unlink()
        shutil.rmtree(site.first.host)
        with site.first.running():
            waiting(site, site.first, [successor.bearer(**STAFF)])


def main() -> None:
    with sandbox(), Table() as table, Issuer() as issuer:
        site = Site(table, issuer)
        for name in "p7f3", "p9":
            good("tally", "principal", "register", f"--principal={name}", "--kind=human", *ADMINS)
        site.first.command()
        ownership(site)
        with site.first.running(), site.second.running():
            site.ready()
            dana, others = site.sign_in(DANA), site.sign_in(STAFF)
            binding(site, dana)
            other_issuer(site)
            leaving(site, dana)
            save(site, "before-erasure")
            old = ACCOUNTS.read_text()
            erasure(site, dana)
            blocking(site, others)
            concurrent_changes(site)
            damage(site, dana, others)
            save(site, "after-erasure")

        # The principal is active again, so only the erasure refuses the account.
        site.live = [site.first]
        current = ACCOUNTS.read_text()
        replace(str(ACCOUNTS), old)
        with site.first.running():
            site.ready()
            site.expect("an older file after a restart", dana, UNAUTHORIZED)
        replace(str(ACCOUNTS), current)
        restore(site, "before-erasure")
        table.expect("the file after the restore of an older snapshot", ACCOUNTS.read_text(), current)
        ACCOUNTS.unlink()
        restore(site, "after-erasure")
        table.expect("the file on a new machine", ACCOUNTS.read_text(), current)
        with site.first.running():
            waiting(site, site.first, others)
            site.expect("after a restore", dana, UNAUTHORIZED)
            binding_again(site, dana)
        lost_block(site)
        new_issuer(site)


main()
