#!/usr/bin/env python3
"""Goal: a wrong, dead or slow signer leaves no record; prompts hide their input; root keys work from a token.

Method: one node, a real ssh-agent, SoftHSM2 and faulty signer scripts. lib/python/tests/test_key_backends.py tests the
backends that work.
"""

import base64
import os
import pathlib
import pty
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import termios
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from key_backends import PIN, backends, missing, private
from runner.process_tree import has_ended
from support import Cluster, check, good, model, run, until

INVALID, IO, MALFORMED, SIGNATURE = 1, 11, 2, 4  # include/tally/err.h
FAULTS = [
    (r"printf 'no \033[2Jaccess\n\nat all\n' >&2; exit 3", IO, "exited with 3: no ?[2Jaccess at all"),
    ("head -c 64 /dev/zero", SIGNATURE, "does not verify"),
    ("echo nonsense", IO, "returned no signature"),
    ("kill -KILL $$", IO, "ended by signal 9"),
    ("exec yes", IO, "printed more than 4096 bytes"),
    ("echo first >&2; seq 300 >&2; echo last >&2; exit 1", IO, "299 300 last"),
    ("yes | head -c 1000000 >&2; exit 1", IO, "exited with 1: y y"),
]


def refused(result, status, text):
    check(
        result.status == status and text in result.err,
        f"wanted {status} and {text!r}: exit {result.status}\n{result.text}",
    )


def refer(cluster, signer):
    """A file for the key of author that names another signer."""
    key = base64.b64decode(pathlib.Path(cluster.key("author.pub")).read_text().split("+", 2)[2])[1:]
    text = f"tally-key v2\nkind user\nname author\nkey {key.hex()}\nsigner {signer}\n"
    return private(pathlib.Path(cluster.key("referring")), text)


def script(held, body):
    path = held.folder / "bin/tally-signer-test"
    path.write_text("#!/bin/sh\n" + body + "\n")
    path.chmod(0o700)
    return path


def faulty(cluster, held):
    before, receipt = cluster.records(cluster.urls[0]), cluster.path("never")

    def attempt(status, text):
        refused(cluster.append("referring", model("never"), out=receipt), status, text)

    refer(cluster, "test key")
    attempt(IO, "tally-signer-test, which is not in PATH")
    for body, status, text in FAULTS:
        script(held, body)
        attempt(status, text)
    path = script(held, "trap '' TERM; tail -f /dev/null & echo $! >\"$0.child\"; echo waiting >&2; wait")
    # A signer gets its own process group only when there is no terminal.
    slow = run(
        "setsid",
        "-w",
        "env",
        "TALLY_SIGNER_TIMEOUT=2",
        "tally",
        "model",
        "create",
        "--model=never",
        "--owner=author",
        "--risk-tier=low",
        "--ack=committed",
        "--key=" + cluster.key("referring"),
        "--cluster=" + cluster.urls[0],
        "--ca=" + cluster.env["TALLY_CA"],
    )
    refused(slow, IO, "did not finish in time: waiting")
    until(lambda: has_ended(int(path.with_suffix(".child").read_text())), "the signer's child ends")
    for signer in (
        "../bin/tally-signer-test key",
        "/bin/true key",
        "test -key",
        "test two words",
        "pkcs11 pkcs11:?pin-value=1",
    ):
        refer(cluster, signer)
        attempt(MALFORMED, "a signer's")
    refer(cluster, "ssh-agent")
    attempt(IO, "ssh-agent refused to sign")
    for socket, text in (("", "SSH_AUTH_SOCK is not set"), (cluster.path("no-agent"), "names a running agent")):
        with mock.patch.dict(os.environ, SSH_AUTH_SOCK=socket):
            attempt(IO, text)
    check(cluster.records(cluster.urls[0]) == before, "a failed signature left a record")
    check(not list(pathlib.Path(cluster.dir).glob("never*")), "a failed signature left a file")


def isolated(held):
    """A signer gets its URI verbatim, and no descriptor or signal setting of its caller."""
    path = held.folder / "bin/tally-signer-test"
    path.write_text(
        '#!/usr/bin/env -S bash --norc\necho "$2" $(grep -E "^Sig(Blk|Ign)" /proc/self/status) >&2\n'
        "[ -e /proc/$$/fd/77 ] && echo inherited >&2\nexit 1\n"
    )

    def prepare():
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
        signal.signal(signal.SIGUSR2, signal.SIG_IGN)
        os.dup2(2, 77)

    words = ["tally", "keygen", "--name=a", f"--out={held.folder}/a", "--signer=test", "--uri=$(id);*"]
    text = subprocess.run(
        words, preexec_fn=prepare, close_fds=False, capture_output=True, text=True, check=False
    ).stderr
    masks = [int(word, 16) for word in text.split() if len(word) == 16]
    user_signals = 1 << signal.SIGUSR1 - 1 | 1 << signal.SIGUSR2 - 1
    check("$(id);* SigBlk" in text and "inherited" not in text and [m & user_signals for m in masks] == [0, 0], text)
    with mock.patch.dict(os.environ, PATH="bin:" + os.path.dirname(shutil.which("tally"))):
        refused(run(*words, cwd=held.folder), IO, "not in PATH")


def in_terminal(words, answers):
    """Run a command in a terminal and answer its prompts. Returns its exit status and output."""
    pid, terminal = pty.fork()
    if pid == 0:
        environment = {name: value for name, value in os.environ.items() if not name.endswith("_FILE")}
        os.execvpe(words[0], [str(word) for word in words], environment)
    shown, left = b"", list(answers)
    while select.select([terminal], [], [], 60)[0]:
        try:
            shown += os.read(terminal, 4096)
        except OSError:
            break
        if shown.endswith(b": ") and not termios.tcgetattr(terminal)[3] & termios.ECHO:
            check(left, "one prompt too many: " + shown.decode())
            os.write(terminal, left.pop(0).encode() + b"\n")
    check(termios.tcgetattr(terminal)[3] & termios.ECHO, "the terminal no longer echoes")
    os.close(terminal)
    check(not left and not any(answer in shown.decode() for answer in answers), shown.decode())
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), shown.decode()


def passphrases(cluster):
    key, link = pathlib.Path(cluster.key("author")), pathlib.Path(cluster.key("link"))
    plain, change = key.read_text(), ["tally", "key", "passphrase", link]
    link.symlink_to(key)
    check(
        in_terminal(change, ["one secret", "another"])[0] == INVALID and key.read_text() == plain,
        "different passphrases",
    )
    check(in_terminal(change, ["\x03"])[0] == -signal.SIGINT, "an interrupted prompt")
    check(
        in_terminal(change, ["one secret"] * 2)[0] == 0 and plain.split()[-1] not in key.read_text(),
        "the seed is in the file",
    )
    where = ["--cluster=" + cluster.urls[0], "--ca=" + cluster.env["TALLY_CA"], f"--key={key}"]
    check(in_terminal(["tally", "pending", *where], [])[0] == 0, "a command that signs nothing")
    status, shown = in_terminal(["tally", "bench", *where, "--duration=1", "--clients=3"], ["one secret"])
    check(status == 0, shown)
    new = pathlib.Path(cluster.key("new"))
    good("tally", "keygen", "--name=new", f"--out={new}", "--passphrase")
    check("\nargon2id-passes 3\nargon2id-kib 262144\n" in new.read_text(), "the cost of a new key")
    check(
        in_terminal([*change, "--remove"], ["one secret"])[0] == 0 and key.read_text() == plain,
        "the key is not as before",
    )


def pins(cluster, held):
    key = held.key("pkcs11", "ed25519", "pin-user")
    link = ["tally", "console", "link", f"--key={key}", "--for=a", "--until=1d", "https://console.example/"]
    status, shown = in_terminal(link, [PIN])
    check(status == 0 and "PIN for token 'keys'" in shown and PIN not in key.read_text(), shown)
    # Several threads of a program that would retry must together try a wrong PIN once.
    script(held, 'echo run >>"$0.runs"; exec tally-signer-pkcs11 "$@"')
    private(key, key.read_text().replace("signer pkcs11", "signer test"))
    with mock.patch.dict(os.environ, TALLY_PKCS11_PIN_FILE=str(private(held.folder / "wrong", "515151\n"))):
        result = cluster.tally("bench", f"--key={key}", "--duration=1", "--clients=4")
    check(result.status != 0 and "rejected the PIN" in result.text and "515151" not in result.text, result.text)
    check((held.folder / "bin/tally-signer-test.runs").read_text() == "run\n", "the PIN was tried again")
    held.token("other")
    for uri, text in (
        ("pkcs11:object=pin-user?module-name=softhsm2", "2 tokens match"),
        ("pkcs11:token=absent?module-name=softhsm2", "no token matches"),
        ("pkcs11:token=keys;object=absent?module-name=softhsm2", "no public key in the token"),
        (f"pkcs11:token=keys?module-path={held.folder}/module.so", "module-path is not accepted"),
    ):
        refused(
            run("tally", "keygen", "--name=a", f"--out={held.folder}/a", "--signer=pkcs11", "--uri=" + uri), IO, text
        )


def roots(cluster, held):
    first, second = (held.key("pkcs11", "ed25519", name) for name in ("root-1", "root-2"))
    good("tallyd", "keygen", "--name=n1", f"--out={held.folder}/n1")
    config = private(
        held.folder / "genesis.yaml",
        "name: acme\nmembers:\n  - {name: n1, site: a, key: n1.pub}\nroot: {threshold: 1, keys: [root-1.pub]}\n"
        "principals:\n  - {id: a, kind: human, keys: [pin-user.pub], roles: [admin]}\n",
    )
    good("tally", "genesis", "new", f"--config={config}", "--stolen-keys=0", "--out=genesis", cwd=held.folder)
    good("tally", "genesis", "sign", f"--key={first}", "genesis", cwd=held.folder)
    good("tally", "genesis", "seal", "--out=sealed", "--trust=trust", "genesis", cwd=held.folder)
    for old, new in ((cluster.key("root"), first), (first, second)):
        result = cluster.tally(
            "root",
            "rotate",
            "--ledger=demo",
            f"--keys={new}.pub",
            "--threshold=1",
            f"--key={old}",
            f"--with={new}",
            "--ack=committed",
        )
        check(result.status == 0, result.text)


def main():
    if absent := missing("ssh-agent") + missing("pkcs11"):
        print("skipped: not installed:", *absent)
        sys.exit(77)
    with (
        tempfile.TemporaryDirectory(prefix="tally-keys-") as folder,
        backends(pathlib.Path(folder)) as held,
        Cluster(nodes=1) as cluster,
    ):
        faulty(cluster, held)
        isolated(held)
        pins(cluster, held)
        roots(cluster, held)
        passphrases(cluster)
    print("failed signers left no record; prompts and root keys in a token work")


main()
