#!/usr/bin/env python3
"""Goal: `tally setup --production` makes a closed ledger, whose root keys never meet on one machine.

Method: the holders keep their keys in other folders, and sign the genesis, a root event, a rotation and a recovery.
Their keys are plain, to save time. test_path.py runs the same set-up through tally-bootstrap, with encrypted keys.
"""

import contextlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.tile_server import Log
from support import check, good, run, until

INVALID, MALFORMED, NOT_FOUND, CONFLICT, UNSIGNED, NO_ACCESS = 1, 2, 7, 13, 25, 32
NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
URL = f"http://{NET}.9:7700/"
DRAFT = Path("ledger.draft")
OPTIONS = {
    "name": "acme",
    "people": "../alice.pub:admin,../bob.pub:admin",
    "root_keys": "../r1.pub,../r2.pub,../r3.pub",
    "root_threshold": "2",
    "server": URL,
}


def tally(line: str, status: int = 0) -> str:
    result = run("tally", *line.split())
    check(result.status == status, f"tally {line}: exit {result.status}\n{result.text}")
    return result.text


def setup(status: int, flags: str = "--production", **changes: str) -> str:
    options = [f"--{name.replace('_', '-')}={value}" for name, value in (OPTIONS | changes).items() if value]
    return tally(f"setup {flags} {' '.join(options)} {Path('../line').read_text()}", status)


def files() -> dict[Path, bytes]:
    return {path: path.read_bytes() if path.is_file() else b"" for path in Path().rglob("*")}


def refused(status: int, message: str, **changes: str) -> None:
    before = files()
    said = setup(status, **changes)
    check(message in said, f"{changes}: {said}")
    check(files() == before, f"{changes}: the directory has changed")


def enter(name: str) -> None:
    Path("..", name).mkdir()
    os.chdir(Path("..", name))


def sign_draft(*holders: str) -> None:
    for holder in holders:
        check("role admin" in tally(f"genesis sign --key=../held/{holder} {DRAFT}"), "a holder sees no roles")


@contextlib.contextmanager
def running(line: str, log: str) -> Iterator[None]:
    with Path(log).open("wb") as output, subprocess.Popen(line.split(), stdout=output, stderr=output) as process:
        try:
            yield
        except BaseException:
            print(f"---- {log}\n{Path(log).read_text()}")
            raise
        finally:
            process.kill()


def refusals_leave_nothing() -> None:
    refused(INVALID, "several root keys", root_keys="", root_threshold="")
    refused(INVALID, "several root keys", root_keys="../r1.pub")
    refused(INVALID, "several root keys", root_threshold="1")
    refused(INVALID, "exceeds the number", root_threshold="4")
    refused(INVALID, "given together", flags="", root_threshold="")
    refused(INVALID, "the same key", root_keys="../r1.pub,../held/r1.pub")
    refused(INVALID, "is not encrypted", root_keys="../held/r1,../r2.pub")
    refused(INVALID, "also a root key", root_keys="../r1.pub,../alice.pub")
    refused(NOT_FOUND, "r9.pub", root_keys="../r1.pub,../r9.pub")
    refused(INVALID, "feature level 5", feature_level="4")
    refused(INVALID, "cannot be used with --production", flags="--production --open-reading")
    refused(INVALID, "not the URL", server="nonsense")
    refused(INVALID, "'boss'", people="../alice.pub:boss")
    words = "setup --production --name=a --people=carol:admin --root-keys=../r1.pub,../r2.pub --root-threshold=2 LINE"
    said = run("setsid", "--wait", "tally", *words.split()).text
    check("there is no terminal" in said and "if one is lost" in said and not files(), said)


def plain_setup_names_its_defaults() -> None:
    said = setup(0, "", root_keys="", root_threshold="")
    for text in "--production", "not encrypted", "one root key", "no access log":
        check(text in said, said)
    check("access_log" not in Path("server/server.yaml").read_text(), "a default has changed")


def only_the_same_draft_continues() -> None:
    setup(UNSIGNED)
    sign_draft("r1", "r2", "r3")
    other = DRAFT.read_bytes()
    enter("ledger")
    check(len(json.loads(setup(UNSIGNED, "--production --json"))["missing"]) == 3, "three keys must sign")
    DRAFT.write_bytes(other)
    refused(CONFLICT, "is not the genesis")
    DRAFT.unlink()
    setup(UNSIGNED)
    sign_draft("r1", "r3")
    refused(UNSIGNED, "signature of ../r2.pub")
    sign_draft("r2")
    refused(CONFLICT, "other options", root_threshold="3")
    refused(CONFLICT, "other options", people="../alice.pub:admin+author,../bob.pub:admin")
    refused(CONFLICT, "other options", flags="--open-reading")
    Path("readers").rename("moved")
    refused(NOT_FOUND, "put it back")
    Path("moved").rename("readers")
    setup(0)
    check(not list(Path().glob("ledger.draft*")) and not Path("root").exists(), "needless files remain")


def server_is_closed() -> None:
    def ready() -> bool:
        with contextlib.suppress(ConnectionError):
            return Log(f"http://{NET}.9:7790/").get("readyz").status == 200
        return False

    token = good(*"tally gateway token --tokens=server/tokens --name=ci --access=full".split()).out.strip()
    with running("tally serve --config=server/server.yaml", "server.log"):
        until(ready, "the server is ready")
        check(Log(URL).get("v1/status").status == 401, "anyone may read")
        until(lambda: Log(URL, token).get("v1/status").status == 200, "the token is admitted")
        until(lambda: 'caller="token ci"' in Path("server.log").read_text(), "the request is logged")
    check("every team" not in Path("server.log").read_text(), "a token without a scope reads all documents")


def later_tokens_expire() -> None:
    tally(f"serve init --server={URL} --out=replica")
    for path in Path("server/tokens"), Path("replica/tokens"):
        issue = f"gateway token --tokens={path} --access=gate"
        for options, days in ("--name=usual", 365), ("--name=brief --expires=2d", 2):
            tally(f"{issue} {options}")
            left = datetime.fromisoformat(path.read_text().split()[-1]) - datetime.now(UTC)
            check(left.days == days - 1, f"{options}: the token lasts {left}")
        path.write_text(path.read_text().replace(" 365d", " a year"))
        tally(f"{issue} --name=endless", MALFORMED)


def with_two_holders(line: str, pending: str) -> None:
    line += " --key=../held/r1 --with=../r2.pub"
    tally(line, UNSIGNED)
    tally(f"sign --key=../held/r2 {pending}")
    tally(line)


def accepts_events() -> bool:
    result = run("tally", "cluster", "status")
    print(result.text)  # it explains a failure of the wait
    return result.status == 0


def ledger_works() -> None:
    shutil.copy("ledger.genesis", "../held")
    os.environ.update(TALLY_CLUSTER=f"tls+tcp://{NET}.1:7500", TALLY_TRUST="ledger.trust", TALLY_CERT="alice.pem")
    with running("tallyd run --config=../held/n1.yaml", "node.log"):
        until(accepts_events, "the node runs")
        check(run("env", "--unset=TALLY_CERT", "tally", "log").status == NO_ACCESS, "anyone may read")
        server_is_closed()
        with_two_holders("role grant --as-root --principal=bob --role=auditor --out=grant", "grant.pending")
        with_two_holders("root rotate --ledger=acme --keys=../r1.pub,../r2.pub --threshold=2 --out=new", "new.pending")
        tally("snapshot save snapshot")
    line = good("tallyd", "setup", "--name=n2", f"--address={NET}.2").out
    with_two_holders(f"cluster recover --snapshot=snapshot --authority=readers {line}", "recovered/recovery.pending")


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="tally-production-") as folder:
        Path(folder, "held").mkdir()
        os.chdir(Path(folder, "held"))
        for name in "alice", "bob", "r1", "r2", "r3":
            tally(f"keygen --name={name} --out={name}")
            shutil.copy(f"{name}.pub", "..")
        Path("../line").write_text(good("tallyd", "setup", "--name=n1", f"--address={NET}.1").out)
        for test in refusals_leave_nothing, plain_setup_names_its_defaults, only_the_same_draft_continues:
            enter(test.__name__)
            test()
        ledger_works()
        later_tokens_expire()


main()
