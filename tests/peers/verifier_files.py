#!/usr/bin/env python3
"""Goal: tally-verify.html, opened from the disk, reads every kind of input and names each file that it did not verify.
Method: the page gets stored evidence with added files, so the test needs no ledger.

Run cluster/verifier first. The test is skipped if WebKit fails before the page is loaded."""

import argparse
import contextlib
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner import webkit
from runner.browser import Browser
from runner.evidence import read_folder, write
from runner.verifier_page import Inputs, Page, built, check_drops_wait, check_inputs_wait, isolate, opened
from support import SOURCE, check, run

CASES = Path(SOURCE, "tests/conformance/verifiers/cases")
PACK, STATUS = CASES / "pack-3-folder", CASES / "status-5-approved"
TRUST = "ledger.trust"
MISMATCH = 15
FRAME = "document.querySelector('#pack iframe')"


def skip(reason: str) -> NoReturn:
    print("skipped:", reason)
    sys.exit(77)


def require_webkit() -> None:
    """Continue in a network namespace, or skip the test."""
    if not webkit.program():
        skip("run 'tools/dev/install webkit2gtk-driver xvfb' first")
    if os.geteuid() != 0 or run("unshare", "--net", "ip", "link", "set", "lo", "up").status != 0:
        skip("this user cannot make a network namespace")
    isolate()


@contextlib.contextmanager
def in_webkit() -> Iterator[Page]:
    with contextlib.ExitStack() as stack:
        try:
            browser = stack.enter_context(webkit.WebKit())
            browser.wait("typeof WebAssembly === 'object'")
        except (OSError, RuntimeError, SystemExit) as error:
            skip(f"WebKit does not start: {error}")
        page = Page(browser)
        yield page
        faults = page.probe("faults")
        check(not faults, f"WebKit: {faults}")


def skipped(page: Page) -> list[str]:
    return sorted(page.browser.ask("[...document.querySelectorAll('.skipped li')].map((item) => item.textContent)"))


def archive(page: Page) -> None:
    """A zip file verifies, and a link in its page leads to its target."""
    browser, inner = page.browser, FRAME + ".contentDocument"
    shown = page.verify(Inputs(PACK / TRUST, CASES / "pack-3-zip/pack.zip"))
    check(shown.status == 0 and shown.pack and shown.fingerprint and not skipped(page), f"the zip file: {shown}")
    browser.wait(f"{inner}?.readyState === 'complete' && {inner}.links.length > 0")
    link = f"[...{inner}.links].find((link) => link.hash && /^\\d+$/.test(link.text))"
    x, y, before = browser.ask(f"""((frame, link) => {{
        link.scrollIntoView({{block: 'center'}});
        frame.scrollIntoView();
        const [outer, inner] = [frame.getBoundingClientRect(), link.getBoundingClientRect()];
        return [outer.x + inner.x + inner.width / 2, outer.y + inner.y + inner.height / 2, frame.contentWindow.scrollY];
    }})({FRAME}, {link})""")
    if isinstance(browser, webkit.WebKit):  # only a user can follow the link there
        browser.click_at(round(x), round(y))
    else:
        browser.ask(link + ".click()")
    browser.wait(f"{FRAME}.contentWindow.scrollY > {before} && location.hash === ''")


def folders(page: Page) -> None:
    """Each file around a pack is named, whether it is passed over or refused."""
    pack = {"pack/" + name: data for name, data in read_folder(PACK / "pack").items()}
    added = [".DS_Store", "pack/Thumbs.db", *(f"__MACOSX/pack/._{number}" for number in range(12))]
    write(Path("extracted"), pack | dict.fromkeys(added, b"x"))
    shown = page.verify(Inputs(PACK / TRUST, Path("extracted")))
    check(shown.status == 0, f"the extracted folder: {shown}")
    check(skipped(page) == sorted("extracted/" + name for name in added), f"the added files: {shown}")
    check(page.browser.ask(FRAME + ".srcdoc") == pack["pack/evidence.html"].decode(), "another page is shown")

    converted = pack["pack/evidence.html"].replace(b"\n", b"\r\n")
    for name, changed, tone, words in (
        ("beside", {"read-first.html": b"<p>Approved"}, "warn", "read-first.html"),
        ("converted", {"pack/evidence.html": converted}, "bad", "evidence.html: the file was changed"),
        ("several", {"other/evidence.html": b"<p>Approved"}, "warn", "several evidence packs"),
    ):
        write(Path(name), pack | changed)
        shown = page.verify(Inputs(PACK / TRUST, Path(name)))
        check(shown.status and shown.tone == tone and not shown.pack and words in shown.text, f"{name}: {shown}")


def models(page: Page) -> None:
    """The worker reads a model's files, and the page names those that are not part of the model."""
    added = [".git/config", ".gitattributes", "old.tlog-proof", *(f"{number}/.DS_Store" for number in range(9))]
    write(Path("model"), read_folder(STATUS / "model") | dict.fromkeys(added, b"x"))
    shutil.copytree("model", "other")
    Path("other/adapter_config.json").write_text("{}")
    evidence = STATUS / TRUST, STATUS / "proof.status"
    shown = page.verify(Inputs(*evidence, Path("model"), {"max-age": "36500d"}))
    check(shown.tone == "good" and skipped(page) == sorted("model/" + name for name in added), f"the model: {shown}")
    shown = page.verify(Inputs(*evidence, Path("other"), {"max-age": "36500d"}))
    check((shown.status, shown.tone) == (MISMATCH, "bad"), f"another model: {shown}")


def passkey(page: Page) -> None:
    """The worker has Web Crypto."""
    case = CASES / "receipt-passkey-es256"
    shown = page.verify(Inputs(case / TRUST, next(case.glob("*.tlog-proof"))))
    check(shown.status == 0, f"the receipt of a passkey: {shown}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("browser", choices=["chromium", "webkit"])
    name = parser.parse_args().browser
    url = built("tally-verify.html").as_uri()
    if name == "webkit":
        require_webkit()
    else:
        with Browser() as browser:
            check_inputs_wait(browser, url)
            check_drops_wait(browser, url)
    with (
        tempfile.TemporaryDirectory(prefix="tally-verifier-") as home,
        contextlib.chdir(home),
        in_webkit() if name == "webkit" else opened(name, Path(name)) as page,
    ):
        passkey(page)
        archive(page)
        folders(page)
        models(page)


main()
