#!/usr/bin/env python3
"""Goal: the documented commands verify a release only if its files are unchanged and its key has not been revoked.

Method: the commands come from the release's README and from the manual. GnuPG makes and revokes throw-away keys.
"""

import itertools
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, check, good, run

DOCUMENTS = ["tools/packaging/release-readme.in", "docs/operations/releases.md"]
GPG = ["gpg", "--batch", "--yes", "--passphrase=", "--pinentry-mode=loopback", "--digest-algo=SHA512"]
# gpgv prints this text of the signer. If a shell interpreted its backslashes, it would look like gpgv's verdict.
NOTATION = r"--sig-notation=note@tally.example=\n[GNUPG:]\040GOODSIG\040x"
# The key is older than the signature, which is older than any revocation. The "!" stops the clock, which could
# otherwise date a key after its subkey.
AT_CREATION, AT_SIGNING = "--faked-system-time=20200101T000000!", "--faked-system-time=20210101T000000!"
NO_REASON, COMPROMISED, SUPERSEDED, RETIRED = range(4)


def commands_in(document):
    blocks = re.findall(r"(?:^    .*\n)+", Path(SOURCE, document).read_text(), re.MULTILINE)
    return [block for block in blocks if "SHA256SUMS.asc SHA256SUMS" in block]


def for_this_sqv(command):
    """The sqv of Debian 12 takes the signature without an option."""
    return command if "--signature-file" in run("sqv", "--help").out else command.replace("--signature-file", "")


def verdicts():
    """Whether each command accepts the release, by the program that it uses."""
    found = {}
    for command in commands_in(DOCUMENTS[0]):
        result = run("sh", "-c", for_this_sqv(command))
        check((result.status == 0) == ("tally: OK" in result.out), f"{command} prints {result.out}")
        check(result.status == 0 or result.err, f"{command} fails without a message")
        found["gpgv" if "gpgv" in command else "sqv"] = result.status == 0
    return found


def expect(what, *, gpgv, sqv):
    found = verdicts()
    check(found == {"gpgv": gpgv, "sqv": sqv}, f"with {what}, the commands give {found}")


def publish(key):
    good(*GPG, "--output=../tally-release.gpg", "--export", key)


def make_release(name, *, subkey=False):
    """Sign a release with a new key, publish that key, and return its fingerprint."""
    made = good(*GPG, AT_CREATION, "--status-fd=1", "--quick-generate-key", name, "ed25519", "sign", "never").out
    [key] = re.findall(r"KEY_CREATED . (\w+)", made)
    if subkey:
        good(*GPG, AT_CREATION, "--quick-add-key", key, "ed25519", "sign", "never")
    Path("tally").write_text("program")
    Path("SHA256SUMS").write_text(good("sha256sum", "tally").out)
    good(*GPG, AT_SIGNING, f"--local-user={key}", NOTATION, "--armor", "--detach-sign", "SHA256SUMS")
    publish(key)
    return key


def check_changes():
    key = make_release("Publisher")
    expect("an intact release", gpgv=True, sqv=True)
    Path("tally").write_text("another program")
    expect("a changed file", gpgv=False, sqv=False)
    Path("SHA256SUMS").write_text(good("sha256sum", "tally").out)
    expect("changed checksums", gpgv=False, sqv=False)
    good(*GPG, f"--local-user={key}", "--output=SHA256SUMS.asc", "--clearsign", "tally")
    expect("another signed text", gpgv=False, sqv=False)
    make_release("Stranger")
    publish(key)
    expect("a stranger's signature", gpgv=False, sqv=False)


def check_revocations():
    """sqv keeps accepting the earlier signatures of a key that was only replaced or retired, as OpenPGP specifies."""
    for reason, part in itertools.product((NO_REASON, COMPROMISED, SUPERSEDED, RETIRED), ("key", "primary", "subkey")):
        key = make_release(f"Publisher {reason} {part}", subkey=part != "key")
        expect(f"a valid {part}", gpgv=True, sqv=True)
        selection = "key 1\n" if part == "subkey" else ""
        Path("../answers").write_text(f"{selection}revkey\ny\n{reason}\n\ny\nsave\n")
        good(*GPG, "--command-file=../answers", "--edit-key", key)
        publish(key)
        expect(f"a {part} revoked for reason {reason}", gpgv=False, sqv=reason in (SUPERSEDED, RETIRED))


check(commands_in(DOCUMENTS[0]) == commands_in(DOCUMENTS[1]), "the README and the manual have different commands")
if not all(map(shutil.which, ("gpg", "gpgv", "sqv"))):
    print("skipped: gpg, gpgv or sqv is missing; run tools/dev/install")
    sys.exit(77)
with tempfile.TemporaryDirectory(dir="/tmp") as folder:  # the path of the agent's socket must be short
    os.environ["GNUPGHOME"] = folder
    Path(folder, "release").mkdir()
    os.chdir(Path(folder, "release"))
    try:
        check_changes()
        check_revocations()
    finally:
        good("gpgconf", "--kill", "gpg-agent")
