#!/usr/bin/env python3
"""Goal: tally-verify.html gives the statement that `tally` writes, byte for byte, and none for a log with a fault.
Method: Chromium gets the logs of a released, an aged and a running ledger, and of members that sign dishonestly.

Run cluster/verifier first. With a folder as its argument, the test saves screenshots there."""

import base64
import contextlib
import datetime
import json
import re
import shutil
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.downloads import fetch
from runner.evidence import read_folder, write
from runner.http_api import Client, serve, token
from runner.rpc_route import server
from runner.signed_logs import Logs, tree_root
from runner.soft_passkey import SoftPasskey, sha256
from runner.verifier_page import Inputs, Page, Shown, built, opened
from support import SOURCE, Cluster, check, good, run, until

sys.path += [SOURCE + "/tests/ageing", SOURCE + "/tests/conformance/verifiers"]
from aged_node import AgedNode, play
from generator import paper

PICTURES = Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else None
DOWNLOADS = Path("downloads")
RELEASED, RELEASED_TRUST = Path("released/log"), Path("released/ledger.trust")
FRAME = "document.querySelector('#statement iframe')"
CHOSEN = "document.forms.period.elements.offer.selectedOptions[0].text"
WHOLE = "The whole log"
NO_MEMORY = 12


def picture(page: Page, name: str) -> None:
    if PICTURES:
        for suffix, *screen in ("", 1100, 900), ("-phone-dark", 390, 800, True):
            page.browser.look(*screen)
            page.browser.picture(str(PICTURES / f"{name}{suffix}.png"))
        page.browser.look(1100, 900)


def zip_of(name: str, files: dict[str, bytes], method: int = zipfile.ZIP_DEFLATED) -> Path:
    with zipfile.ZipFile(name, "w", method) as archive:
        for path, content in files.items():
            archive.writestr(path, content)
    return Path(name)


def below(folder: str, files: dict[str, bytes]) -> dict[str, bytes]:
    return {f"{folder}/{path}": content for path, content in files.items()}


def form(page: Page) -> dict[str, str]:
    """Return the fields that decide the statement. The days do not limit the whole log."""
    names = ["environment"] if page.browser.ask(CHOSEN) == WHOLE else ["first", "last", "environment"]
    return page.browser.ask(f"Object.fromEntries({names}.map((n) => [n, document.forms.period.elements[n].value]))")


def natively(trust: Path, log: Path, period: dict[str, str]) -> dict[str, bytes]:
    """Return the files of `tally report statement` for the fields of the page's form."""
    out = Path(tempfile.mkdtemp(dir="."))
    words = [f"--from-log={log}", f"--trust={trust}", f"--out={out}"]
    if "last" in period:
        end = datetime.date.fromisoformat(period["last"]) + datetime.timedelta(days=1)
        words += [f"--from={period['first']}", f"--to={end}"]
    words += [f"--environment={period['environment']}"] if period["environment"] else []
    good("tally", "report", "statement", *words)
    return read_folder(out)


def downloaded(page: Page) -> dict[str, bytes]:
    files = {}
    for name in page.browser.ask("[...document.querySelectorAll('#downloads button')].map(({ name }) => name)"):
        page.browser.click(f"#downloads [name='{name}']")
        until((DOWNLOADS / name).exists, f"the download of {name}")
        files[name] = (DOWNLOADS / name).read_bytes()
        (DOWNLOADS / name).unlink()
    return files


def check_equal(page: Page, shown: Shown, trust: Path, log: Path) -> dict[str, bytes]:
    """The page has the statement that `tally` writes for the folder `log`."""
    check(shown.status == 0 and shown.statement, f"{log}: {shown}")
    expected = natively(trust, log, form(page))
    files = {name: base64.b64decode(text) for name, text in page.probe("offered").items()}
    check(files.keys() == expected.keys(), f"{log}: the page offers {list(files)}, and tally wrote {list(expected)}")
    for name, content in files.items():
        check(content == expected[name], f"{log}: {name} differs from that of tally")
    check(page.browser.ask(FRAME + ".srcdoc").encode() == expected["statement.html"], "the frame has another text")
    return files


def audit_whole_log(page: Page) -> Shown:
    offer = f"[...document.forms.period.elements.offer].find(({{ text }}) => text === '{WHOLE}')"
    page.probe("audit", {"offer": page.browser.ask(offer + ".value")})
    return page.shown()


def check_none(shown: Shown, tone: str, *texts: str) -> None:
    check(not shown.statement and shown.tone == tone and all(text in shown.text for text in texts), f"{texts}: {shown}")


def folders_and_archives(page: Page) -> None:
    """A history gives the same statement in every form, with and without its documents."""
    page.give(Inputs(RELEASED_TRUST, RELEASED))
    check(page.probe("asksForPeriod"), "the page does not ask for a period")
    page.browser.shows("191 records", "no documents", within="#log")
    picture(page, "period")
    page.probe("audit", {})
    shown = page.shown()
    plain = check_equal(page, shown, RELEASED_TRUST, RELEASED)
    check(shown.tone == "warn" and "ends before the period does" in shown.text, f"a quarter in progress: {shown}")
    check(b"model/scorer/version/3" in plain["approvals.csv"], "the register lacks an approval")

    shutil.copytree("released/documents", RELEASED / "documents")
    files = read_folder(RELEASED)
    full = check_equal(page, page.audit(RELEASED_TRUST, RELEASED), RELEASED_TRUST, RELEASED)
    check(full != plain, "the documents are not used")
    check(downloaded(page) == full, "the saved files differ")
    picture(page, "statement")
    for archive in (
        zip_of("stored.zip", files, zipfile.ZIP_STORED),
        zip_of("deflated.zip", files),
        zip_of("mac.zip", {"é log/": b"", "__MACOSX/é log/tile/0/._000": b"x", **below("é log", files)}),
        zip_of("windows.zip", {path.replace("/", "\\"): content for path, content in below("log", files).items()}),
    ):
        check(check_equal(page, page.audit(RELEASED_TRUST, archive), RELEASED_TRUST, RELEASED) == full, str(archive))
    page.probe("audit", {"environment": "production"})
    check(check_equal(page, page.shown(), RELEASED_TRUST, RELEASED) != full, "the environment is not used")


def inert_and_printable(page: Page) -> None:
    """The frame of the present statement runs no script, and the button prints that frame."""
    browser = page.browser
    browser.wait(f"{FRAME}.contentDocument?.querySelector('h1')")
    check("allow-scripts" not in browser.ask(FRAME + ".sandbox.value"), "the frame may run scripts")
    check("allow-modals" in browser.ask(FRAME + ".sandbox.value"), "the browser would refuse to print the frame")
    browser.ask(f"void ({FRAME}.contentWindow.print = () => {{ window.printed = true; }})")
    browser.click("#print-statement")
    check(browser.ask("window.printed"), "the button does not print the frame")


def a_year(page: Page) -> None:
    """A year has several windows of records and many exceptions. Its audit shows progress, and can be cancelled."""
    browser, log = page.browser, Path("year").resolve()
    check(play(Path("history").resolve(), 1, ["--train-every=30", "--test-every=13"]), "the history has a fault")
    with contextlib.ExitStack() as stack:
        node = AgedNode(Path("history").resolve(), Path("node").resolve(), stack)
        node.tally(f"export {log}")
    trust = Path(node.trust)
    page.give(Inputs(trust, log))
    check(page.probe("asksForPeriod"), "the log of a year is refused")
    state = "['progress', 'result', 'statement'].filter((id) => !document.getElementById(id).hidden)"
    text, during = browser.ask(f"""new Promise((done) => {{
        const doing = document.getElementById('doing');
        window.probe.audit({{}});
        new MutationObserver((_, observer) => {{
            observer.disconnect();
            done([doing.textContent, {state}]);
            document.getElementById('cancel').click();
        }}).observe(doing, {{childList: true}});
    }})""")
    check(re.fullmatch(r"Replayed 256 of [\d,]+ records", text) and during == ["progress"], f"{text}: {during}")
    check(browser.ask(state) == [], "the page shows something after the audit was cancelled")
    files = check_equal(page, audit_whole_log(page), trust, log)
    check(all(files[name].count(b"\r\n") > 20 for name in ("approvals.csv", "exceptions.csv")), "too few rows")


def resigned(log: Path, trust: Path, name: str, old: bytes = b"", new: bytes = b"", size: int = 0) -> tuple[Path, Path]:
    """Let other keys sign a log of one bundle, with changed bytes or another size. Return their trust file and log."""
    origin, count, *_ = (log / "checkpoint").read_text().split("\n")
    last = f"000.p/{count}"
    data, leaves = (log / "tile/entries" / last).read_bytes(), []
    check(not old or data.count(old) == 1, "the log lacks the bytes to change")
    rest = data = data.replace(old, new)
    while rest:
        end = 2 + int.from_bytes(rest[:2])
        leaves.append(paper.leaf_hash(rest[2:end]))
        rest = rest[end:]
    text = f"{origin}\n{size or count}\n{paper.b64(tree_root(leaves))}\n"
    log_key = b"\1" + paper.public("log")
    note = f"{text}\n{paper.cosignature('member.example', text)}"
    note += paper.signature_line(origin, log_key, paper.sign("log", text.encode()))
    write(Path(name), {"checkpoint": note.encode(), f"tile/entries/{last}": data, f"tile/0/{last}": b"".join(leaves)})
    kept = "".join(re.findall(r"(?m)^# tally (?:ledger|config|root) .*\n", trust.read_text()))
    keys = f"log {paper.vkey(origin, log_key)}\n{paper.witness_line('member.example')}"
    Path(name + ".trust").write_text(f"{kept}{keys}group members 1 member.example\nquorum members\n")
    return Path(name + ".trust"), Path(name)


def foreign_trust(page: Page) -> None:
    """A log that only its own trust file accepts gives no statement, wherever that file lies."""
    its_trust, forged = resigned(RELEASED, RELEASED_TRUST, "forged")
    check(page.audit(its_trust, forged).statement, "the forged log does not even satisfy its own trust file")
    files = read_folder(forged) | dict.fromkeys(["ledger.trust", "trust", "tile/ledger.trust"], its_trust.read_bytes())
    write(Path("delivery"), below("log", files) | {"ledger.trust": its_trust.read_bytes()})
    for delivery in Path("delivery"), Path("delivery/log"), zip_of("delivery.zip", files):
        check_none(page.audit(RELEASED_TRUST, delivery), "bad", "no checkpoint that satisfies your trust file")
    check_none(page.drop(Path("delivery")), "bad", "no checkpoint that satisfies your trust file")
    page.choose("trust", None)
    check_none(page.drop(Path("delivery")), "warn", "Add the ledger’s trust file")

    write(Path("honest"), below("log", read_folder(RELEASED)) | {"ledger.trust": its_trust.read_bytes()})
    page.let_go(Path("honest"), RELEASED_TRUST)
    check(page.probe("asksForPeriod"), "the dropped folder is refused")
    page.browser.shows("Your own trust file is used, not honest/ledger.trust", within="#log")
    page.probe("audit", {})
    shown = page.shown()
    check_equal(page, shown, RELEASED_TRUST, RELEASED)
    check("does not cover 1 file that you chosehonest/ledger.trust" in shown.text, f"the other file: {shown}")


def periods(page: Page, logs: Logs) -> None:
    """The page suggests the last quarter that has ended, and the list and the days follow each other."""
    log = logs.folder / "4"  # it ends on 20 November 2286
    shown = page.audit(logs.trust, log)
    check(form(page) == {"first": "2286-07-01", "last": "2286-09-30", "environment": ""}, form(page))
    check(shown.tone == "plain" and "ends before" not in shown.text, f"a quarter that has ended: {shown}")
    check_equal(page, shown, logs.trust, log)
    shown = audit_whole_log(page)
    check(shown.tone == "plain" and "ends before" not in shown.text, f"the whole log: {shown}")
    check_equal(page, shown, logs.trust, log)
    page.probe("audit", {"last": "2286-11-20"})
    shown = page.shown()
    check(shown.tone == "warn" and "ends before" in shown.text, f"the whole of the log's last day: {shown}")
    for fields, label, last in (
        ({"offer": "2284-01-01 2284-03-31"}, "January to March 2284", "2284-03-31"),
        ({"last": "2284-12-31"}, "2284", "2284-12-31"),
        ({"last": "2284-02-29"}, "The days given here", "2284-02-29"),
    ):
        page.probe("audit", fields)
        check_equal(page, page.shown(), logs.trust, log)
        check((page.browser.ask(CHOSEN), form(page)["last"]) == (label, last), f"{fields}: {form(page)}")
    page.probe("audit", {"first": "2001-01-01", "last": "2001-03-31"})
    shown = page.shown()
    check(shown.tone == "warn" and "does not cover this period" in shown.text, f"before the ledger began: {shown}")


def bad_logs(page: Page, logs: Logs) -> None:
    """An altered, a missing, a wrongly decided and a wrongly signed record each prevent the statement."""
    valid = logs.folder / "3"
    check_equal(page, page.audit(logs.trust, valid), logs.trust, valid)
    files, first = read_folder(valid), "tile/entries/000"
    write(Path("altered"), files | {first: paper.flip(files[first], len(files[first]) - 3)})
    write(Path("no-bundle"), {path: content for path, content in files.items() if path != first})
    write(Path("no-record"), files | {first: files[first][2 + int.from_bytes(files[first][:2]) :]})
    for log, text in (
        (Path("altered"), "at record 255"),
        (Path("no-bundle"), first),
        (Path("no-record"), first),
        (logs.folder / "signature", f"at record {logs.size('2')}"),
        (logs.folder / "decision", f"at record {logs.size('2')}"),
    ):
        status = run("tally", "report", "statement", f"--from-log={log}", f"--trust={logs.trust}").status
        for given in log, zip_of("bad.zip", read_folder(log)):
            shown = page.audit(logs.trust, given)
            check_none(shown, "bad", "failed the audit", text)
            check(shown.status == status, f"{log}: tally has the status {status}, and the page {shown}")
    picture(page, "fault")
    check_none(page.audit(logs.trust, logs.folder / "level"), "warn", "newer")


def unusable_files(page: Page) -> None:
    """What is too large, ambiguous or unreadable is refused, without blaming the log."""
    trust, log = resigned(RELEASED, RELEASED_TRUST, "large", size=1_000_001)
    page.give(Inputs(trust, log))
    check(not page.probe("asksForPeriod"), "the page offers to audit a log that is too large")
    check_none(page.shown(), "warn", "too large for a browser", "1,000,001 records", "tally report statement")
    files = read_folder(RELEASED)
    two = zip_of("two.zip", below("a", files) | below("b", files))
    check_none(page.audit(RELEASED_TRUST, two), "warn", "more than one exported log")
    check_none(page.audit(RELEASED_TRUST, zip_of("lzma.zip", files, zipfile.ZIP_LZMA)), "warn", "choose the folder")
    with zipfile.ZipFile("huge.zip", "w") as archive:
        archive.writestr("tile/entries/000", b"")
        archive.filelist[0].file_size = (1 << 30) + 1
    check_none(page.audit(RELEASED_TRUST, Path("huge.zip")), "warn", "too large for a browser", "1,025 MiB")
    check_none(page.audit(RELEASED / "checkpoint", RELEASED), "warn", "not a valid trust file")

    shutil.copytree(RELEASED, "removed")
    page.give(Inputs(RELEASED_TRUST, Path("removed")))
    check(page.probe("asksForPeriod"), "the copy is refused")
    shutil.rmtree("removed/tile/entries")
    page.probe("audit", {})
    check_none(page.shown(), "warn", "could not read a file")


def sign_by_passkey(cluster: Cluster, client: Client, passkey: SoftPasskey, model: str) -> bytes:
    """Create a model, and return the signature as the authenticator gave it."""
    options = {"model": model, "owner": "author", "risk-tier": "low"}
    body = {"command": "model-create", "options": options, "actor": "author"}
    event = client.ask("/v1/drafts", body | {"signers": [{"public_key": passkey.key.hex()}]}).json()["event"]
    start = b"tally/sign/v1\n" + bytes.fromhex(cluster.status()["ledger_id"]) + bytes([paper.AUTHOR]) + (1).to_bytes(8)
    signature = passkey.signature(start + sha256(b"\0" + base64.b64decode(event)))
    client.ask("/v1/batches", {"events": [event], "signatures": [signature]})
    return bytes.fromhex(signature["signature"])


def passkeys_and_readers(page: Page) -> None:
    """Web Crypto's answers come after the replay, and still decide. The module cannot parse X.509."""
    trust, log = Path("live.trust").resolve(), Path("live").resolve()
    with Cluster(nodes=1) as cluster, contextlib.chdir(cluster.dir):
        shutil.copy(cluster.env["TALLY_TRUST"], trust)
        nodes = "--cluster=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"], f"--trust={trust}"
        passkeys = SoftPasskey("a.pem", "es256"), SoftPasskey("b.pem", "ed25519"), SoftPasskey("c.pem", "rs256")
        for passkey in passkeys:
            check(cluster.append("admin", passkey.enrolment("author")).status == 0, "the enrolment")
        secret = token("browser", "full")
        with serve("--tokens=tokens", *nodes) as address:
            der, *_ = [sign_by_passkey(cluster, Client(address, secret), each, each.kind) for each in passkeys]
        good("tally", "reader", "init")
        good("tally", "reader", "issue", "auditor", "--access=full")
        good("tally", "reader", "restrict", "--key=keys/admin", "--cert=auditor.pem", *nodes)
        good("tally", "export", "--cert=auditor.pem", *nodes, log)
        config = {"cluster": cluster.urls, "trust": str(trust), "reader_certificate": "auditor.pem"}
        config |= {"state": "state", "listen": address, "access": {"tokens": "tokens"}}
        Path("server.yaml").write_text(json.dumps(config))
        with server("serve", "--config=server.yaml"):
            log.with_suffix(".zip").write_bytes(fetch(Client(address, secret), "log")[1])
    files = check_equal(page, page.audit(trust, log), trust, log)
    check(check_equal(page, page.audit(trust, log.with_suffix(".zip")), trust, log) == files, "the console's zip")
    check(page.audit(*resigned(log, trust, "unchanged")).statement, "signing again is enough to spoil the log")
    end_of_r = der[4 + der[3] - 16 : 4 + der[3]]
    shown = page.audit(*resigned(log, trust, "bad-passkey", end_of_r, paper.flip(end_of_r)))
    check_none(shown, "bad", "failed the audit", "is invalid")


def without_memory() -> None:
    """Whichever allocation is the first to fail, the page does not blame the log."""
    seen = set()
    for pages in 176, 208, 256, 400:  # of 64 KiB; the stack takes 128
        with opened("chromium", Path(f"downloads-{pages}"), f"--js-flags=--wasm-max-mem-pages={pages}") as page:
            shown = page.audit(RELEASED_TRUST, RELEASED)
            if not shown.statement:
                check_none(shown, "warn", "ran out of memory, which says nothing about the log")
            seen.add(shown.status)
    check(NO_MEMORY in seen, f"the module never lacked memory: {seen}")


def main() -> None:
    built("tally-verify.html")
    with tempfile.TemporaryDirectory(prefix="tally-verifier-") as home, contextlib.chdir(home):
        with tarfile.open(Path(SOURCE, "tests/released/fb83f7a/ledger.tar.xz")) as archive:
            archive.extractall("released")
        Path("signed").mkdir()
        logs = Logs(Path("signed"))
        with opened("chromium", DOWNLOADS) as page:
            folders_and_archives(page)
            inert_and_printable(page)
            a_year(page)
            foreign_trust(page)
            periods(page, logs)
            bad_logs(page, logs)
            unusable_files(page)
            passkeys_and_readers(page)
        without_memory()


main()
