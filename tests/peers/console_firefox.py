#!/usr/bin/env python3
"""Goal: a person enrols a passkey and approves a request in Firefox, and Firefox verifies passkeys as the nodes do.
Method: Firefox with its virtual authenticator follows an invitation and a review link, in a network namespace that has
only a loopback interface.

It needs root, and installs Debian's firefox-esr if there is no Firefox. TALLY_BIN_DIR has tally and tallyd."""

import json
import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner import ed25519_vectors
from runner.console import console
from runner.firefox import Firefox
from support import SOURCE, Cluster, check, good, run, until

URL = "http://localhost:7700/"
PEOPLE = "admin:admin admin2:admin author:author evaluator:evaluator deployer:deployer"
ADMINS = "--key=keys/admin --with=keys/admin2"
TARGET = "--version=scorer/1 --environment=production"


def tally(words):
    return good("tally", *words.split())


def make_request():
    os.mkdir("base")
    Path("base/weights").write_text("weights\n")
    good(SOURCE + "/cluster/sample-adapter", "adapter")
    tally(f"environment register {ADMINS} --environment=production --kind=production")
    tally(f"principal register {ADMINS} --principal=officer --kind=human")
    tally(f"role grant {ADMINS} --principal=officer --role=approver")
    tally("base register --key=keys/author --base=tiny base")
    tally("model create --key=keys/author --model=scorer --owner=author --risk-tier=low")
    tally("register --key=keys/author --model=scorer --version=1 --base=base/tiny adapter")
    tally("evaluate --key=keys/evaluator --version=scorer/1 --category=quality --suite=s --tests=base --result=passed")
    tally(f"request --key=keys/author {TARGET}")


def download(browser, selector):
    """Click a button, and return the file that Firefox saves."""
    before = set(Path("saved").iterdir())
    browser.click(selector)

    def complete():
        new = set(Path("saved").iterdir()) - before
        return len(new) == 1 and next((path for path in new if path.suffix != ".part" and path.stat().st_size), None)

    return until(complete, f"{selector} saves a file")


def enrol(browser):
    browser.load(tally(f"key invite --principal=officer {URL}").out.strip())
    browser.click("#use-local")
    browser.wait("document.getElementById('marks')")
    browser.click("#create")
    browser.shows("Your passkey is created")
    path = download(browser, ".enrol-steps button")
    browser.shows(tally(f"key show --json {path}").json()["code"], within="#code")
    tally(f"key enrol {ADMINS} --principal=officer --public-key={path}")


def approve(browser):
    promote = f"promote --key=keys/deployer {TARGET}"
    check(run("tally", *promote.split()).status != 0, "the version needs no approval")
    browser.load(URL + "#/review/scorer/1/production")
    browser.click("[data-action=approve]")
    browser.shows("approve scorer 1 for production", within="dialog[data-step=confirm]")
    browser.click("#sign")
    browser.wait("document.querySelector('dialog[data-step=allowed]')")
    receipt = download(browser, "[data-action=save-receipt]")
    failure = browser.ask("document.getElementById('failure').textContent")
    check(not failure, f"the console reports a failure: {failure}")
    (signer,) = tally(f"verify --json --proof={receipt}").json()["signers"]
    check(signer["key_type"] == "passkey-es256" and signer["passkey"]["origin"] + "/" == URL, f"the signer: {signer}")
    tally(promote)


def verify_vectors(browser):
    """Firefox has its own implementation of ECDSA and RSA, on which the console's verifier depends."""
    rows = json.loads(Path(SOURCE, "tests/unit/crypto/passkey_vectors.json").read_text())["signatures"]
    browser.wait("globalThis.tallyModules")
    verdicts = browser.ask(f"""Promise.resolve(tallyModules['verify/pubkey.js']).then(({{keyType, verifySigner}}) => {{
        const bytes = (text) => text ? Uint8Array.fromHex(text) : undefined;
        return Promise.all({json.dumps(rows)}.map((row) => {{
            const key = bytes(row.public_key), signer = {{batch_size: row.batch_size}};
            for (const name of ['signature', 'authenticator_data', 'client_data']) signer[name] = bytes(row[name]);
            return keyType(key) !== null && verifySigner(key, bytes(row.message), signer);
        }}));
    }})""")
    wrong = [row["name"] for row, verdict in zip(rows, verdicts, strict=True) if verdict is not row["valid"]]
    check(not wrong, f"Firefox reaches another verdict on: {wrong}")
    return len(rows)


def installed():
    return shutil.which("firefox-esr") or shutil.which("firefox")


def main():
    if sys.argv[1:] != ["--isolated"]:
        if os.geteuid() != 0:
            print("skipped: this test needs root")
            sys.exit(77)
        if not installed():
            good(SOURCE + "/tools/dev/install", "firefox-esr", timeout=900)
        sys.exit(subprocess.call(["unshare", "--net", sys.executable, __file__, "--isolated"]))
    check([name for _, name in socket.if_nameindex()] == ["lo"], "the namespace has other interfaces than loopback")
    good("ip", "link", "set", "lo", "up")
    with Cluster(nodes=1, options=["--policy=small", "--people=" + PEOPLE]) as cluster:
        os.environ.update(cluster.env)
        os.chdir(cluster.dir)
        os.mkdir("saved")
        make_request()
        with console("127.0.0.1:7700", URL), Firefox(installed(), cluster.path("saved")) as browser:
            browser.add_authenticator()
            enrol(browser)
            approve(browser)
            count = verify_vectors(browser) + ed25519_vectors.check_in(browser)
        tally("audit --from-log=" + cluster.env["TALLY_CLUSTER"])
    print(f"Firefox {browser.version} enrolled a passkey, approved a request, and agrees on {count} signatures")


main()
