"""The steps that a server with a bucket must pass with any S3 service, in a sandbox."""

import contextlib
import hashlib
import io
import os
import secrets
import shutil
import subprocess
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from runner.http_api import Client
from runner.mock_s3 import REGION, ROOT, Key, Service
from support import Result, check, run, until

INVALID, MALFORMED, CORRUPT, NOT_FOUND, IO = 1, 2, 6, 7, 11
HOST = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
SERVER, REPLICA = f"{HOST}:7700", f"{HOST}:7701"
CONFIG = "--server-config=disk/server.yaml"
PROBE = "serve --config=disk/server.yaml --check --probe"
LOCK = (
    b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
    b"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
)
PREFIX = "acme/ledger.1/"
TOKENS: dict[str, str] = {}  # by the model that is their scope


def tally(line: str, status: int = 0, says: str = "") -> Result:
    """Run a command, and require its exit status and a text."""
    result = run("tally", *line.split())
    check(result.status == status and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def give(key: Key, disk: str = "disk") -> None:
    """Replace a server's credentials."""
    lines = ["[other]", "aws_access_key_id = OTHER", "", "[default]", "# aws_access_key_id = OLD"]
    lines += [f"aws_access_key_id={key.name}", f"aws_secret_access_key = {key.secret} "]
    lines += [f"aws_session_token = {key.token}"] * bool(key.token) + ["[last]", "aws_session_token = other"]
    new = Path(disk, "new")
    new.write_text("\r\n".join(lines))
    new.chmod(0o600)
    new.rename(Path(disk, "credentials"))


def install(s3: Service, bucket: str = "docs", disk: str = "disk", listen: str = SERVER, more: str = "") -> None:
    """Write all files of a server into the folder that stands for its disk."""
    Path(disk).mkdir(exist_ok=True)
    for name in "ledger.trust", "tokens":
        shutil.copy(name, disk)
    give(ROOT, disk)
    more += f", ca: {s3.ca}" * bool(s3.ca)
    Path(disk, "server.yaml").write_text(
        f"cluster: [{os.environ['TALLY_CLUSTER']}]\ntrust: ledger.trust\nstate: state\nlisten: {listen}\n"
        f"monitoring: {listen[:-2]}9{listen[-1]}\naccess: {{anonymous: full, tokens: tokens}}\n"
        "documents:\n  upload_quota_mib: 4\n"
        f"  bucket: {{url: '{s3.url(f'{bucket}/{PREFIX}')}', region: {REGION}, credentials: credentials{more}}}\n"
    )


@contextlib.contextmanager
def serving(disk: str = "disk") -> Iterator[None]:
    """Run a server, whose log is DISK.log."""
    words = ["tally", "serve", f"--config={disk}/server.yaml"]
    with Path(f"{disk}.log").open("w") as log, subprocess.Popen(words, stdout=subprocess.PIPE, stderr=log) as process:
        try:
            check(process.stdout and process.stdout.readline(), Path(f"{disk}.log").read_text())
            yield
            check(process.poll() is None, Path(f"{disk}.log").read_text())
        finally:
            process.kill()


def files(folder: str) -> dict[str, bytes]:
    """Return the files below a folder."""
    return {str(path.relative_to(folder)): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


def objects(s3: Service) -> dict[str, bytes]:
    """Return the objects of the store."""
    return {key.removeprefix(PREFIX): s3.ask(f"GET /docs/{key}") for key in s3.keys("docs")}


def upload(content: bytes, address: str = SERVER) -> str:
    """Store a plain document, and return the path for its download."""
    return "/v1/documents/" + str(Client(address).ask("/v1/documents", content).json()["hash"])


def erase(name: str, store: str, says: str = "") -> None:
    """Erase a committed file of the model 'scorer'."""
    tally(f"erase request --key=alice --subject=model/scorer --commitments={name} --ground=no-purpose --due=1d")
    line = f"erase execute --key=alice --with=bob,carol --subject=model/scorer --method=destroyed --documents={store}"
    tally(line, says=says)


def a_folder_moves_to_the_bucket(s3: Service) -> None:
    """Follow the upgrade page, with an erasure between the two copies. Afterwards the commands use the server."""
    s3.ask("PUT /docs")
    tally(f"trust documents http://{SERVER}/")
    for model in "scorer", "assistant":
        line = f"gateway token --tokens=tokens --name={model}-ci --access=full --scope=model/{model}"
        TOKENS[model] = tally(line).out.strip()
    install(s3)
    Path("adapter/README.md").write_text("The card of version 1.\n")
    Path("adapter/system.txt").write_text("Answer briefly.\n")
    tally("register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter")
    private, pending = b"Bob's address\n", b"The report of a pending event\n"
    Path("private").write_bytes(private)
    tally("annotate --key=alice --subject=model/scorer --kind=minutes --file=adapter/system.txt --commit=private")
    for content in private, pending:
        digest = hashlib.sha256(content).hexdigest()
        Path("documents/sha256", digest[:2]).mkdir(parents=True, exist_ok=True)
        Path("documents/sha256", digest[:2], digest).write_bytes(content)
    move = f"documents restore documents --unreferenced {CONFIG}"
    tally(f"{move} --verbose", says="0 missing")
    check(objects(s3) == files("documents"), f"the layouts differ: {sorted(objects(s3))}")
    erase("private", "documents")
    tally(move, says="0 copied, 2 deleted")
    moved = objects(s3)
    check(moved == files("documents") and pending in moved.values() and private not in moved.values(), sorted(moved))
    check(not Path("disk/state").exists(), "a command has created the server's folder")
    shutil.rmtree("documents")
    del os.environ["TALLY_DOCUMENTS"]


def evidence() -> list[object]:
    """Return the review and the evidence pack, from the command and from the server."""
    client = Client(SERVER)
    shutil.rmtree("pack", ignore_errors=True)
    tally("report pack --version=scorer/1 --out=pack")
    tally("verify pack")
    job = client.ask("/api/pack/start?subject=scorer/1").json()["id"]
    until(lambda: client.ask(f"/api/pack/state?id={job}").json()["ready"], "the console's pack")
    with zipfile.ZipFile(io.BytesIO(client.ask(f"/api/pack/file?id={job}").body)) as archive:
        zipped = {name: archive.read(name) for name in archive.namelist()}
    page, review = tally("pending --key=bob").out, client.ask("/v1/pending?all=true").body.decode()
    for text in page, review, str(files("pack")), str(zipped):
        check(all(part in text for part in ("The card of version 1", "Answer briefly", "Because")), text)
    return [page, review, files("pack"), zipped]


def the_disk_is_lost(s3: Service) -> None:
    """A new server on the bucket gives the same review and the same pack."""
    with serving():
        tally("request --key=alice --version=scorer/1 --environment=production --reason=Because")
        before = evidence()
    check(not Path("disk/state/documents").exists(), "the server has a folder for documents")
    shutil.rmtree("disk")
    install(s3)
    with serving():
        for old, new in zip(before, evidence(), strict=True):
            check(old == new, f"before:\n{old}\nafter:\n{new}")
    check("versioning" not in Path("disk.log").read_text(), Path("disk.log").read_text())


def replicas_share_only_the_bucket(s3: Service) -> None:
    """Both store the same documents at once, serve the other's within a scope, and carry out an erasure."""
    install(s3, disk="other", listen=REPLICA)
    contents = [b"", secrets.token_bytes(1_200_000), *(secrets.token_bytes(9) for _ in range(4))]
    with serving(), serving("other"), ThreadPoolExecutor(12) as pool:
        paths = list(pool.map(upload, contents * 2, [SERVER] * len(contents) + [REPLICA] * len(contents)))
        for path, content in zip(paths, contents, strict=False):
            check(Client(REPLICA).ask(path).body == content, f"{path} differs")
        Client(SERVER).ask("/v1/documents", secrets.token_bytes(4_200_000), 429)
        check(files("disk/state/quota") or files("other/state/quota"), "the quota is not in the state folder")
        Client(SERVER).ask("/v1/documents/" + "0" * 64, status=404)

        path = "/v1/documents/" + Client(SERVER, TOKENS["scorer"]).ask("/v1/documents", b"A draft").json()["hash"]
        Client(REPLICA, TOKENS["scorer"]).ask(path)
        Client(REPLICA, TOKENS["assistant"]).ask(path, status=403)

        Path("minutes").write_bytes(contents[-1])
        tally("annotate --key=alice --subject=model/scorer --kind=minutes --file=minutes")  # adds a holder's note
        stored = set(s3.keys("docs"))
        Path("personal").write_text("Carol's address\n")
        tally("annotate --key=alice --subject=model/scorer --kind=minutes --file=minutes --commit=personal")
        check(len(set(s3.keys("docs")) - stored) == len(["content", "salt"]), "the document is not stored")
        upload(Path("personal").read_bytes())
        erase("personal", f"http://{REPLICA}")
        check(set(s3.keys("docs")) == stored, "the erased document, its salt or its uploaded copy remains")


def a_snapshot_fills_another_bucket(s3: Service) -> None:
    """The backup reads the bucket while the server is down."""
    tally(f"snapshot save snapshot --strict {CONFIG}")
    s3.ask("PUT /spare")
    install(s3, "spare", "third")
    tally("snapshot restore snapshot --server-config=third/server.yaml --verbose", says="0 missing")
    tally("documents check --server-config=third/server.yaml")
    check({PREFIX + name for name in files("snapshot/documents")} == set(s3.keys("spare")), s3.keys("spare"))


def the_check_reads_every_page(s3: Service, count: int) -> None:
    """It lists each unreferenced document once, and tells damage from loss."""
    before = tally(f"documents check {CONFIG} --json").json()["unreferenced"]
    digests = [hashlib.sha256(b"%d" % n).hexdigest() for n in range(count)]
    # An event must name the document that is damaged below, and none names a holder's note.
    salted = next(f"{PREFIX}{name}.salt" for name, content in objects(s3).items() if content == b"Because")
    for n, digest in enumerate(digests):
        s3.ask(f"PUT /docs/{PREFIX}sha256/{digest[:2]}/{digest}", b"%d" % n)
    for stray in "sha256/notes.txt", f"sha256/00/{'1' * 64}", f"salted/22/{'2' * 64}.salt":
        s3.ask(f"PUT /docs/{PREFIX}{stray}")
    tally(f"documents purge {digests[0]} {CONFIG}", says="Deleted 1 document ")
    found = tally(f"documents check {CONFIG} --json").json()["unreferenced"]
    check(found == before + count, f"{found} unreferenced documents")  # one less, and a salt alone
    s3.ask(f"DELETE /docs/{salted}")
    tally(f"documents check {CONFIG}", CORRUPT, "1 damaged")
    s3.ask(f"DELETE /docs/{salted.removesuffix('.salt')}")
    tally(f"documents check {CONFIG}", NOT_FOUND, "1 missing")
    tally(f"documents restore snapshot {CONFIG}", says="Copied 1 document ")


def credentials_rotate(temporary: Key) -> None:
    """The running server uses each new file, and discloses none."""
    wrong = Key(temporary.name, "dummy-wrong-secret", temporary.token)
    with serving():
        client, path = Client(SERVER), upload(b"rotation")
        give(wrong)
        problem = client.ask(path, status=503).body.decode()
        check("check the credentials" in problem, problem)
        give(temporary)
        client.ask(path)
        upload(b"with a session token")
    said = problem + Path("disk.log").read_text()
    check("answered 403" in Path("disk.log").read_text(), said)
    check(not any(part in said for part in (wrong.name, wrong.secret, wrong.token, temporary.secret)), said)


def versioning_is_reported(s3: Service) -> None:
    """Suspended versioning keeps old versions too."""
    check("versioning" not in tally("serve --config=third/server.yaml --check").text, "a needless warning")
    for status in b"Enabled", b"Suspended":
        setting = b"<VersioningConfiguration><Status>%b</Status></VersioningConfiguration>" % status
        s3.ask("PUT /spare?versioning=", setting)
        tally("serve --config=third/server.yaml --check", says="erased documents remain")
    with serving("third"):
        until(lambda: "erased documents remain" in Path("third.log").read_text(), "the warning")


def object_lock_is_supported(s3: Service) -> None:
    """A bucket with a default retention takes documents, and the operator is warned."""
    check("the bucket" not in tally(PROBE, says="listed and deleted").text, "a needless warning")
    s3.ask("PUT /locked", more={"x-amz-bucket-object-lock-enabled": "true"})
    s3.ask("PUT /locked?object-lock=", LOCK)
    install(s3, "locked")
    tally(PROBE, says="has Object Lock, so")
    check(not s3.keys("locked"), "the probe remains")
    tally(f"documents restore snapshot {CONFIG} --verbose", says="0 missing")
    tally(f"documents purge {CONFIG}", says="has Object Lock, so")
    install(s3)


def nothing_is_missing(says: str) -> None:
    """The bucket of the server in 'disk' does not work."""
    tally("serve --config=disk/server.yaml --check", says="warning: cannot use the bucket")
    check("missing" not in tally(f"documents check {CONFIG}", IO, says).text, "a document is called missing")


def a_missing_bucket_is_unreadable(s3: Service) -> None:
    """No reader takes it for an empty one, and nothing is recorded that needs it."""
    install(s3, "absent")
    nothing_is_missing("NoSuchBucket")
    tally(f"snapshot save empty --strict {CONFIG}", IO, "NoSuchBucket")
    with serving():
        client = Client(SERVER)
        review = client.ask("/v1/pending?all=true").body.decode()
        check(':"unreadable"' in review and ':"missing"' not in review, review)
        for path, body in ("documents/" + "0" * 64, None), ("documents", b"new"), ("purges/" + "0" * 64, b""):
            check("Tally-Document" not in client.ask(f"/v1/{path}", body, 503).headers, path)
        job = client.ask("/api/pack/start?subject=scorer/1").json()["id"]

        def pack_has_failed() -> bool:
            client.send("GET", f"/api/pack/state?id={job}")
            return b"NoSuchBucket" in client.receive("GET", "/api/pack/state").body

        until(pack_has_failed, "the pack fails")
        metrics = Client(f"{HOST}:7790").ask("/metrics").body.decode()
        check("tally_bucket_failures_total 0" not in metrics and "tally_bucket_failures_total" in metrics, metrics)
    install(s3)


def common_steps(s3: Service, documents: int, temporary: Key) -> None:
    """Run all steps. A listing of so many documents must have several pages."""
    a_folder_moves_to_the_bucket(s3)
    the_disk_is_lost(s3)
    replicas_share_only_the_bucket(s3)
    a_snapshot_fills_another_bucket(s3)
    credentials_rotate(temporary)
    versioning_is_reported(s3)
    object_lock_is_supported(s3)
    a_missing_bucket_is_unreadable(s3)
    the_check_reads_every_page(s3, documents)
