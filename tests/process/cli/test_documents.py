#!/usr/bin/env python3
"""Goal: commands store the documents that they record, and only an allowed erasure deletes them.

Method: the commands run against a real node, and the test inspects and damages the store.
"""

import hashlib
import os
import shutil
import stat
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, run

CORRUPT, NOT_FOUND, IO, CONFLICT, DENIED, SIGNERS = 6, 7, 11, 13, 16, 25
STORE = Path("store")


def tally(line, status=0, says=""):
    result = run("tally", *line.split())
    check(result.status == status, f"{line}: exit {result.status}\n{result.text}")
    check(says in result.text, f"{line}: no '{says}' in\n{result.text}")
    return result


def write(name):
    Path(name).write_text(f"the text of {name}\n")
    return hashlib.sha256(Path(name).read_bytes()).hexdigest()


def files(folder=STORE):
    return {path.name: path for path in Path(folder).rglob("*") if path.is_file()}


def annotate(subject, options, **expected):
    line = f"annotate --key=keys/author --subject=model/{subject} --kind=minutes {options}"
    return tally(line, **expected)


def request(subject, options=""):
    ground = "--ground=no-purpose --due=1d"
    tally(f"erase request --key=keys/author --subject=model/{subject} {ground} {options}")


def execute(subject, options="", **expected):
    line = f"erase execute --key=keys/author --subject=model/{subject} --method=destroyed"
    return tally(f"{line} {options}", **expected)


def nothing_is_left_behind():
    digest = write("unsent")
    annotate("a", "--file=unsent --commit=unsent --draft")
    release = "hold release --key=keys/author --hold=none --order=unsent"
    tally(release, DENIED)
    tally(f"{release} --record-denial", DENIED)
    check(not files(), f"a draft or a denial left {files()}")
    tally("documents add unsent", NOT_FOUND, "no allowed event")
    annotate("a", "--file=unsent --with=keys/admin.pub --out=two", status=SIGNERS)
    check(digest in files(), "a pending event has no document")
    tally("documents check", says="1 unreferenced")
    tally(f"documents purge {digest}", says="Deleted 1 document ")
    tally("sign --key=keys/admin two.pending")
    annotate("a", "--file=unsent --with=keys/admin.pub --out=two")
    tally(f"documents purge {digest}", CONFLICT, "erase request")


def stores_and_verifies():
    command = ["tally", "annotate", "--key=keys/author", "--subject=model/a", "--kind=minutes"]
    piped = bytes(range(256)) * 1024
    subprocess.run([*command, "--file=/dev/stdin"], input=piped, check=True, capture_output=True)
    digest = hashlib.sha256(piped).hexdigest()
    tally(f"documents get {digest} --out=piped")
    check(Path("piped").read_bytes() == piped, "the pipe was not stored as it was hashed")
    files()[digest].write_bytes(b"other")
    check(not tally(f"documents get {digest}", CORRUPT).out, "damaged content was printed")
    tally("documents check", CORRUPT, digest)
    files()[digest].unlink()
    tally("documents check", NOT_FOUND, "annotation.added of model/a")
    tally("documents add piped")
    card = write("card")
    tally("attest --key=keys/author --subject=model/a --kind=model-card card")
    check(tally(f"documents get {card} --json").json()["text"] == "the text of card\n", "attest")
    check(tally("documents check --json").json()["intact"] == 3, "three documents are intact")


def modes_follow_the_folder():
    for mode, wanted in ((0o700, 0o600), (0o755, 0o640), (0o2770, 0o660)):
        folder = Path(f"shared-{mode:o}")
        folder.mkdir()
        folder.chmod(mode)
        annotate("a", f"--file=card --commit=card --documents={folder}")
        modes = [stat.S_IMODE(path.stat().st_mode) for path in files(folder).values()]
        check(modes == [wanted] * 3, f"{folder}: {modes}")
        check((folder / "salted").stat().st_mode & 0o777 == mode & 0o770, "a subfolder's mode")
    tally(f"documents restore {folder}", says="Copied 1 document ")


def stores_that_fail():
    annotate("a", "--file=card --documents=card/store --out=failed", status=IO, says="--documents")
    check(not list(Path().glob("failed*")), "an event was signed without its document")
    words = ["tally", "annotate", "--key=keys/author", "--subject=model/a", "--kind=minutes"]
    for home, warns in ((Path("card").resolve(), True), (Path("data").resolve(), False)):
        result = good("env", "TALLY_DOCUMENTS=", f"XDG_DATA_HOME={home}", *words, "--file=card")
        check(("warning" in result.err) == warns, result.text)
    check(len(files("data/tally/documents")) == 1, "the default store is empty")
    with Path("large").open("wb") as large:
        large.truncate(64 * 1024 * 1024 + 1)
    annotate("e", "--file=large", says="over the limit")
    request("e")
    execute("e")


def erasure_and_snapshots():
    before = set(files())
    write("people")
    annotate("b", "--file=people --commit=people --out=people.proof")
    annotate("b", "--file=card")  # it is not erased
    check(Path("people.salt").exists() and len(files()) == len(before) + 3, "--commit")
    tally("snapshot save snapshot --with-documents --verbose", says="0 missing")
    shutil.copytree("snapshot", "old")
    request("b", "--commitments=people")
    tally("hold place --key=keys/auditor --hold=1 --scope=model/b --authority=court --order=card")
    execute("b", status=DENIED, says="held")
    check(len(files()) == len(before) + 3, "a denied erasure deleted something")
    tally("hold release --key=keys/auditor --hold=1 --order=card")

    salt = next(path for name, path in files().items() if name not in before and "." in name)
    salt.unlink()
    salt.mkdir()  # the deletion fails half way
    execute("b", "--out=erased", status=IO, says="same command again")
    salt.rmdir()
    execute("b", "--out=erased", says="already recorded")
    check(set(files()) == before, f"the erasure left {set(files()) - before}")
    tally("verify people.proof")
    tally("documents check", says="3 erased")
    tally("documents add people", CONFLICT, "was erased")

    tally("documents check --documents=old/documents", CONFLICT, "2 not deleted")
    tally("documents check --documents=old/documents", CONFLICT, "\nnot_deleted ")
    tally("documents restore old --documents=restored")
    check(set(files("restored")) == before, "the restored store differs")
    tally("documents purge --documents=old/documents", says="Deleted 2 documents")
    tally("snapshot save snapshot", says="2 deleted")
    tally("snapshot status snapshot", says="3 erased")
    next(iter(files("snapshot/documents").values())).write_text("other")
    check(not tally("snapshot status snapshot --json", CORRUPT).json()["ok"], "damage is ok")
    page = tally("help snapshot status", says="a document or the server's state is damaged").out
    check("--state" not in page, "the help explains an exit status by an option of another command")


def a_shared_document_stays():
    digest = write("twice")
    annotate("c", "--file=twice")
    annotate("d", "--file=twice")
    request("c")
    execute("c", says="--subject=model/d")
    tally("documents purge", says="Deleted 0 documents")
    check(digest in files(), "a document was deleted although another event names it")
    request("d", "--commitments=twice")
    check(execute("d", "--json").json()["documents_deleted"] == 1, "it was not deleted")


def main():
    with Cluster(nodes=1) as cluster:
        os.environ.update({key: cluster.env[key] for key in ("TALLY_CLUSTER", "TALLY_TRUST")})
        os.environ.update(TALLY_CA=cluster.env["TALLY_CA"], TALLY_DOCUMENTS=str(STORE))
        os.chdir(cluster.dir)
        os.umask(0o077)
        for name in "abcde":
            tally(f"model create --key=keys/author --model={name} --owner=author --risk-tier=low")
        nothing_is_left_behind()
        stores_and_verifies()
        modes_follow_the_folder()
        stores_that_fail()
        erasure_and_snapshots()
        a_shared_document_stays()


main()
