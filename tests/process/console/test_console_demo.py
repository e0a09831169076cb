#!/usr/bin/env python3
"""cluster/console-demo serves the history that it describes and leaves nothing behind. Its console prepares evidence
packs that `tally verify` accepts, and its pages hash files as `tally adapter root` does."""
import io
import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
import zipfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import passkeys
from runner.browser import Browser, has_chromium
from support import BIN, SOURCE, check, freeze, good, run, until

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger

VERSION = "credit-scorer/2"


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def start_pack(url, subject):
    status, body = get(f"{url}api/pack/start?subject={subject}")
    check(status == 200, f"the pack of {subject} does not start: {status} {body}")
    return json.loads(body)["id"]


def finish_pack(url, job):
    """The status and the body of the download, or of the error that ended the job."""
    until(lambda: b'"ready": false' not in get(f"{url}api/pack/state?id={job}")[1], "the pack is finished")
    return get(f"{url}api/pack/file?id={job}")


def verify(ledger, content):
    (ledger.folder / "pack.zip").write_bytes(content)
    return run("tally", "verify", f"--trust={ledger.trust}", ledger.folder / "pack.zip")


def history(ledger):
    status = ledger.tally("status", allowed=tuple(range(64)))
    for fact in ("in quarantine", "drift breach", "may run only until", " credit-scorer/2 "):
        check(fact in status, f"the status lacks '{fact}':\n{status}")
    told = status + ledger.tally("pending", "--all", "--json")
    for number in range(1, 6):
        told += ledger.tally("check", "--json", version=f"credit-scorer/{number}", environment="production",
                             allowed=tuple(range(64)))
    check(told.count('"warnings"') > 5 and "reused_report" not in told, f"the demo reuses a report:\n{told}")
    ledger.record("risk-officer", "approve", version="credit-scorer/5")
    ledger.record("release-manager", "promote", version="credit-scorer/5", environment="production")
    ledger.publish()
    ledger.tally("export", "log")
    ledger.run(BIN + "/parity", "log", ledger.trust, "6")


def one_pack_at_a_time(ledger, url):
    """The paused node keeps the first job from finishing."""
    node = int((ledger.cluster / "n1.pid").read_text())
    freeze(node)
    try:
        job = start_pack(url, VERSION)
        check(start_pack(url, VERSION) == job, "a second request for the same pack starts another job")
        others = [get(f"{url}api/pack/start?subject=none/{n}")[0] for n in range(16)]
        check(others == [200] * 15 + [409], f"the queue of packs is not bounded: {others}")
        check(get(f"{url}api/pack/file?id={job}")[0] == 409, "an unfinished pack is served")
        check(get(url + "api/trust")[0] == 200, "the pack blocks other requests")
    finally:
        os.kill(node, signal.SIGCONT)
    status, content = finish_pack(url, job)
    check(status == 200, f"no pack: {content[:500]}")
    progress = json.loads(get(f"{url}api/pack/state?id={job}")[1])
    check(progress["done"] == progress["total"] > 100 and progress["size"] == len(content), f"progress: {progress}")
    done = verify(ledger, content)
    check(done.status == 0, done.text)
    zipfile.ZipFile(io.BytesIO(content)).extractall(ledger.folder / "extracted")
    good("tally", "verify", f"--trust={ledger.trust}", ledger.folder / "extracted")
    check(b"Model risk officer" in content, "the pack lacks the documents")
    return content


def altered_packs(ledger, content):
    seeded = random.Random(36)
    for at in [12, len(content) - 1, *seeded.sample(range(len(content)), 2), *seeded.sample(range(-2000, 0), 4)]:
        changed = bytearray(content)
        changed[at] ^= 1
        check(verify(ledger, changed).status == 2, f"a pack with a changed bit at {at} is not refused")
    for name in ("../escaped", "receipts/../../escaped", "receipts/..", "other"):
        extended = io.BytesIO(content)
        with zipfile.ZipFile(extended, "a") as archive:
            archive.writestr(name, "text")
        done = verify(ledger, extended.getvalue())
        check(done.status == 2 and "extract it" in done.err, f"{name}: {done.text}")


def refused_packs(ledger, url):
    status, body = finish_pack(url, start_pack(url, "credit-scorer/99"))
    check(status == 404 and b"credit-scorer/version/99" in body, f"an unknown version: {status} {body}")
    check(get(url + "api/pack/start")[0] == 400, "a pack without a subject starts")
    check(get(url + "api/pack/file?id=0")[0] == 410, "an unknown job is served")
    with ledger.console(documents=False) as private:  # although $TALLY_DOCUMENTS is set
        status, content = finish_pack(private, start_pack(private, VERSION))
    check(status == 200 and verify(ledger, content).status == 0, "the pack without documents does not verify")
    check(b"Model risk officer" not in content and b"manual scorecard" not in content, "the pack discloses documents")
    check(not [name for name in zipfile.ZipFile(io.BytesIO(content)).namelist() if "documents" in name], "documents")


def press(browser, text):
    buttons = "[...document.querySelectorAll('button')]"
    browser.wait(f"{buttons}.some((one) => one.textContent === {json.dumps(text)} && (one.click(), true))")


def hash_in_parts(browser):
    """Treat every file of more than 100 bytes as large."""
    browser.ask("loaded('verify/filehash.js').then(({ sizes }) => Object.assign(sizes, { whole: 100, part: 4099 }))")


def cancel_hashing(browser, ledger):
    """The sparse file is far too large to be finished in such small parts."""
    with ledger.write("huge/weights.bin", "").open("r+b") as file:
        file.truncate(50 * 10**9)
    browser.choose("folder", ledger.folder / "huge")
    browser.shows(" of 50.0 GB")
    press(browser, "Cancel")
    browser.shows("Hashing was cancelled")


def search_page(browser, ledger, url):
    browser.call("Page.navigate", url=url + "#/search")
    browser.wait("document.getElementById('folder')")
    hash_in_parts(browser)
    cancel_hashing(browser, ledger)
    (ledger.folder / "sizes").mkdir()
    for size in (0, 100, 101, 119, 120, 128, 4098, 4099, 4100, 2 * 4099, 30000):
        (ledger.folder / f"sizes/{size}.txt").write_bytes(random.Random(size).randbytes(size))
    browser.choose("folder", ledger.folder / "sizes")
    browser.shows("Not registered")
    root = ledger.tally("adapter root", "sizes").split()[1]
    check(browser.ask("location.hash") == "#/search/" + root, "the page finds another root than tally")
    browser.choose("file", ledger.folder / "artifacts/support-assistant-2/adapter_model.safetensors")
    browser.shows("These weights are part of a registered version")
    browser.choose("folder", ledger.folder / "artifacts/support-assistant-2")
    browser.shows("this artifact is in quarantine")
    browser.ask("location.hash = '#/search/model risk'")
    browser.shows("Person or service")


def pack_button(browser, ledger):
    browser.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(ledger.folder))
    browser.ask("location.hash = '#/review/credit-scorer/5/production'")
    browser.shows("Download evidence pack")
    press(browser, "Download evidence pack")
    browser.shows("The download has started")
    saved = ledger.folder / "evidence-credit-scorer-5.zip"
    until(saved.exists, "the pack is saved")
    good("tally", "verify", f"--trust={ledger.trust}", saved)


def changes_without_weights(browser):
    for page, texts in (
        ("dispute-assistant/2", ("Same weights", "Promise a refund", "chat_template", "run again after a miss")),
        ("reply-drafter/1", ("azure:sample/reply-drafter", "the provider's word", "names a deployment", "liability")),
    ):
        browser.ask(f"location.hash = '#/review/{page}/production'")
        browser.shows(*texts)


def read_page(browser, page, awaited):
    """The text of a page with all its parts unfolded, once every mark has its outcome."""
    browser.ask(f"location.hash = '#/{page}'")
    browser.wait(f"document.body.dataset.page === '#/{page}' && document.querySelector('main {awaited}')")
    browser.wait("""(document.querySelectorAll('main details').forEach((one) => { one.open = true; }),
        !document.querySelector('[aria-busy], main .loading, main .mark.checking'))""")
    return browser.ask("document.body.innerText")


def verified_once(browser):
    """A page says the word once, with or without a trust file, and each record keeps the link to its proof."""
    review = "review/credit-scorer/5/production"
    browser.look(1200, 12000)  # a record is verified when it comes into view
    text = read_page(browser, review, "#diff-status .said")
    check("Not verified yet" in text and text.count("unverified") <= 5, f"without a trust file:\n{text}")
    browser.click("#use-local")
    browser.wait("document.querySelector('#review-status .proven')")
    for page in (review, "review/dispute-assistant/2/production", "", "model/credit-scorer/version/2",
                 "model/credit-scorer/history", "ledger"):
        text = read_page(browser, page, "#diff-status:empty" if "review" in page else "a.mark.proven")
        check(len(re.findall(r"(?i)\bverified\b", text)) == 1, f"#/{page} does not say 'verified' once:\n{text}")
        links = browser.ask("[...document.querySelectorAll('main a.mark.proven')].map((one) => one.hash)")
        check(links and all(re.match("#/(record|event)/", link) for link in links), f"#/{page} has the proofs {links}")
        check(not re.search(r"\bmodel/[\w-]+/version/|\b1 (record|time|run|file|day|version)s\b", text), text)
    browser.look(1200, 900)


def one_name(browser):
    for page, selector in (("model/credit-scorer", "h1"), ("inventory", "[data-model=credit-scorer] th"),
                           ("model/credit-scorer/version/2", "h1"), ("review/credit-scorer/5/production", "h1")):
        browser.ask(f"location.hash = '#/{page}'")
        browser.wait(f"document.body.dataset.page === '#/{page}'")
        browser.shows("credit-scorer", within=selector)


def offline_verifier(browser, ledger):
    ledger.tally("console", save_verifier="verifier.html")
    registered = ledger.tally("log", "--json", subject="model/credit-scorer/version/2", type="version.registered")
    browser.call("Page.navigate", url=(ledger.folder / "verifier.html").as_uri())
    browser.wait("document.body?.dataset.ready")
    hash_in_parts(browser)
    receipt = ledger.folder / f"extracted/receipts/{json.loads(registered)['index']}.tlog-proof"
    browser.choose("files", receipt, ledger.trust)
    cancel_hashing(browser, ledger)
    for number, verdict in (2, "matches"), (3, "does not match"):
        browser.choose("folder", ledger.folder / f"artifacts/credit-scorer-{number}")
        browser.shows(f"The folder {verdict} the record")


def own_passkey(browser, ledger, url, demo):
    passkeys.Authenticator(browser)
    passkeys.create(browser, url, "risk-officer", str(ledger.folder / "my key.pub"))
    for typed, answer in ("it's missing", "No passkey was enrolled"), (f"'{ledger.folder}/my key.pub' ", "is enrolled"):
        print(typed, file=demo.stdin, flush=True)
        said = demo.stdout.readline()
        check(answer in said, f"{typed}: {said}")
    enrolled = ledger.tally("log", "--json", subject="principal/risk-officer", type="key.enrolled")
    check("VERDICT_ALLOW" in enrolled, "the passkey is not enrolled")


def pages(ledger, url, demo):
    if not has_chromium():
        return
    with Browser() as browser:
        search_page(browser, ledger, url)
        pack_button(browser, ledger)
        changes_without_weights(browser)
        verified_once(browser)
        one_name(browser)
        own_passkey(browser, ledger, url, demo)
        offline_verifier(browser, ledger)
        check(not browser.complaints, f"the pages complain: {browser.complaints}")


def main():
    with tempfile.TemporaryDirectory(prefix="tally-test-") as temporary:
        os.environ["TMPDIR"] = temporary
        command = [SOURCE + "/cluster/console-demo", "--no-browser"]
        with subprocess.Popen(command, env=os.environ | {"TALLY_BIN_DIR": BIN}, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as demo:
            try:
                said = ""
                while "Ctrl-C" not in said:
                    line = demo.stdout.readline()
                    check(line, "the demo has ended:\n" + said)
                    said += line
                url = re.search(r"http://localhost:\d+/", said)[0]
                ledger = Ledger(next(Path(temporary).iterdir()))
                ledger.read_env()
                node = Path("/proc", (ledger.cluster / "n1.pid").read_text().strip(), "cmdline")
                history(ledger)
                altered_packs(ledger, one_pack_at_a_time(ledger, url))
                refused_packs(ledger, url)
                pages(ledger, url, demo)
            finally:
                demo.send_signal(signal.SIGINT)
                demo.communicate()
        check(demo.returncode == 0, f"the demo exited with status {demo.returncode}")
        left = list(Path(temporary).glob("tally*"))
        check(not left, f"temporary files remain: {left}")
        check(not node.exists() or not node.read_bytes(), "the node still runs")
    print("ok")


main()
