#!/usr/bin/env python3
"""Goal: an erasure deletes every copy that no unerased event names, and nothing else.

Method: seeded rounds register a version over HTTP, add copies in random ways, and erase the version in each way that
deletes. The store must then have exactly its earlier documents, those of other events, and unrelated uploads.
"""

import base64
import hashlib
import os
import random
import re
import secrets
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import Result, check, good, run

INVALID, NOT_FOUND, IO, SEED = 1, 7, 11, 7
ADDRESS = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7700"
GROUND = "--ground=no-purpose --due=1d"
WAYS = ("folder", "server", "purge folder", "purge server", "purge hash", "access", "interrupted")


def tally(line: str, status: int = 0, says: str = "") -> Result:
    result = run("tally", *line.split(), "--key=alice")
    check(result.status == status and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def stored(folder: str = "documents") -> dict[str, Path]:
    return {path.name: path for path in Path(folder).glob("**/s*/??/*") if path.suffix != ".salt"}


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def upload(client: Client, content: bytes, salted: bool = False) -> str:
    return str(client.ask("/v1/documents" + "?salted=true" * salted, content).json()["hash"])


def request_for(version: str, files: dict[str, bytes]) -> dict[str, object]:
    listed = [{"path": path, "size": len(content), "sha256": sha256(content)} for path, content in files.items()]
    options = {"model": "scorer", "version": version, "base": "tiny-llama", "withhold": "withheld.txt"}
    return {"artifact": {"files": listed}, "options": options}


def register(client: Client, version: str, files: dict[str, bytes]) -> set[str]:
    """Return the documents that the registration names."""
    before = set(stored())
    event_id = f"019b7a3e-5c00-7d41-8a55-{secrets.token_hex(6)}"
    client.ask("/v1/commands/register", {**request_for(version, files), "event_id": event_id})
    return set(stored()) - before


def abandon(client: Client, files: dict[str, bytes]) -> set[str]:
    """Return the documents that a draft stores."""
    before = set(stored())
    key = base64.b64decode(Path("alice.pub").read_text().strip().split("+", 2)[2])[1:].hex()
    signer = {"command": "register", "actor": "alice", "signers": [{"public_key": key}]}
    client.ask("/v1/drafts", {**request_for("abandoned", files), **signer})
    return set(stored()) - before


def execute(subject: str, store: str, status: int = 0, says: str = "") -> None:
    tally(f"erase execute --subject={subject} --with=bob,carol --method=destroyed --documents={store}", status, says)


def erase(client: Client, url: str, way: str, subject: str, named: set[str], uploaded: str) -> None:
    store = url if "server" in way else "documents"
    tally(f"erase request --subject={subject} {GROUND}")
    if way in ("folder", "server"):
        execute(subject, store)
    elif way == "interrupted":
        path = stored()[uploaded]
        path.rename("aside")
        path.mkdir()
        execute(subject, store, IO)
        path.rmdir()
        Path("aside").rename(path)
        tally("documents purge")
    else:
        execute(subject, "elsewhere")
        if way == "access":
            for digest in sorted(named):
                client.ask(f"/v1/documents/{digest}", status=410)
        else:
            tally(f"documents purge --documents={store} {' '.join(sorted(named)) * (way == 'purge hash')}")


def one_round(client: Client, url: str, number: int, way: str, chance: random.Random) -> None:
    texts = ("prompt.txt", "README.md", "withheld.txt")
    encoding = ("utf-8", "utf-16", "cp1252")[number % 3]
    files = {path: f'"é"\n{path} of round {number}\n'.encode(encoding) for path in texts} | {"empty.py": b""}
    kept = set(stored()) | {upload(client, b"")}
    kept |= {upload(client, f"unrelated {number}".encode(), salted) for salted in (False, True)}
    uploads = [upload(client, files[path]) for path in texts]
    named = register(client, str(number), files)
    twin = register(client, f"{number}-twin", files) if number % 2 else set()
    for path in chance.sample(texts, 2):
        upload(client, files[path], salted=True)
    upload(client, stored()[chance.choice(sorted(named))].read_bytes(), salted=chance.choice((False, True)))
    other = {"withheld.txt": b"other", "empty.py": b""}
    abandon(client, files)
    kept |= abandon(client, other) | twin

    erase(client, url, way, f"model/scorer/version/{number}", named, uploads[2])
    check(set(stored()) == kept, f"{way}: left {set(stored()) - kept}, lost {kept - set(stored())}")


def a_plain_document_and_its_salted_copies(client: Client, url: str) -> None:
    """The ledger has the SHA-256, so a later copy is recognised too. An older log cannot tell that it is unnamed."""
    Path("minutes").write_bytes(b"The minutes.")
    before = set(stored())
    line = "env TALLY_DOCUMENTS= tally annotate --key=alice --subject=principal/bob --kind=minutes --file=minutes"
    good(*line.split())
    check(stored("home"), "there is no private copy")
    tally("documents upload")
    upload(client, b"The minutes.", salted=True)
    shutil.copytree("home", "home-before")
    old, new = (stored()[sha256(b"The minutes.")].with_name(f".tally-{name}~") for name in "ab")
    for path in (old, new):
        path.write_bytes(b"The min")
    os.utime(old, (0, 0))
    tally(f"erase request --subject=principal/bob --commitments=minutes {GROUND}")
    execute("principal/bob", "documents", says="2 ")
    check(set(stored()) - before == {new.name} and not stored("home"), f"left {set(stored()) - before}")

    later = upload(client, b"The minutes.", salted=True)
    shutil.copytree("home-before", "home", dirs_exist_ok=True)
    good("tally", "export", "log")
    tally("documents purge --from-log=log", says="Deleted 0 documents")
    check(not stored("home"), "a purge left the private copy")
    tally("documents purge", says="Deleted 1 document ")
    check(later not in stored(), "the later copy")

    digest = sha256(b"The minutes.")
    for store in ("documents", url):
        for shared_too in (False, True):
            shutil.copytree("home-before", "home", dirs_exist_ok=True)
            if shared_too:
                new.with_name(digest).write_bytes(b"The minutes.")
            tally(f"documents purge --documents={store} {'0' * 64}", says="Deleted 0 documents")
            check(digest in stored("home"), "a purge of another hash deleted the private copy")
            tally(f"documents purge --documents={store} {digest}")
            check(digest not in stored("home") | stored(), f"a purge by hash in {store} left a copy")


def a_named_copy_stays(client: Client) -> None:
    card = b"A card that is also attached."
    Path("card").write_bytes(card)
    tally("annotate --subject=principal/carol --kind=minutes --file=card")
    register(client, "card", {"README.md": card, "withheld.txt": b"none"})
    tally(f"erase request --subject=model/scorer/version/card {GROUND}")
    execute("model/scorer/version/card", "documents", says="--subject=principal/carol")
    check(sha256(card) in stored(), "a document that an event names")


def offered(line: str, option: str) -> list[str]:
    """Return the choices of a command that must be refused."""
    return re.findall(f"--{option}=[0-9a-f]{{64}}", tally(line, INVALID).err)


def is_stored(text: str) -> bool:
    return any(text.encode() in path.read_bytes() for path in stored().values())


def a_request_does_not_guess_the_event(client: Client) -> None:
    subject = "model/scorer/version/both"
    register(client, "both", {"prompt.txt": b"Answer as Erika.", "withheld.txt": b"neither"})
    Path("review").write_text("Minutes of the review")
    tally(f"annotate --subject={subject} --kind=minutes --file=review --commit=review")
    line = f"erase request --subject={subject} {GROUND}"
    registration, _ = offered(line, "target")
    options = {"subject": subject, "ground": "no-purpose", "due": "1d"}
    body = {"options": options, "event_id": "019b7a3e-5c00-7d41-8a55-000000000145"}
    client.ask("/v1/commands/erase-request", body, status=400)
    tally(f"{line} {registration}")
    execute(subject, "documents")
    check(not is_stored("Erika") and is_stored("Minutes of the review"), "another event was erased")
    tally(f"{line} {registration}", NOT_FOUND)
    tally(f"{line} --commitments=review")  # the file has a salted and a plain hash
    execute(subject, "documents")
    check(not is_stored("Minutes of the review"), "a copy of the listed file remains")

    Path("twice").write_text("Attached, and committed later")
    tally("annotate --subject=base/tiny-llama --kind=minutes --file=twice")
    tally("annotate --subject=base/tiny-llama --kind=minutes --file=card --commit=twice")
    line = f"erase request --subject=base/tiny-llama {GROUND} --commitments=twice"
    for target in offered(line, "target"):
        tally(f"{line} {target}")
        execute("base/tiny-llama", "documents")
    check(not is_stored("committed later"), "the file remains for another event")

    tally("annotate --subject=model/scorer --kind=minutes --file=card")
    tally(f"erase request --subject=model/scorer {GROUND}", INVALID, "subjects below it")


def an_erasure_does_not_guess_the_documents() -> None:
    tally("model create --model=other --owner=alice --risk-tier=low")
    Path("findings").write_text("A report about Ida")
    Path("objection").write_text("Ida objects")
    tally("annotate --subject=model/other --kind=minutes --file=findings --commit=objection")
    line = f"erase request --subject=model/other {GROUND}"
    report, comment = offered(line, "commitments")
    tally(f"{line} {report}")
    erases = "erase execute --subject=model/other --with=bob,carol --method=destroyed --documents=documents"
    tally(f"{erases} {comment}", NOT_FOUND)
    tally(f"{line} {report},{comment[-64:]}")
    _, both = offered(erases, "request")
    tally(f"{erases} {both} {report}", says="stays open")
    tally(erases)
    check(not is_stored("Ida"), "the rest of a request was not executed")
    tally(erases, NOT_FOUND)


def only_a_verified_log_decides() -> None:
    """With another log key in the trust file, the node's records cannot be verified."""
    Path("held").write_bytes(b"Perhaps another event needs this.")
    tally("annotate --subject=principal/alice --kind=minutes --file=held")
    tally(f"erase request --subject=principal/alice --commitments=held {GROUND}")
    trust = Path("ledger.trust").read_text()
    [vkey] = re.findall(r"^log (\S+)", trust, re.MULTILINE)
    name, key = vkey.split("+")[0], base64.b64decode(Path("alice.pub").read_text().strip().split("+", 2)[2])
    other = f"{name}+{sha256(name.encode() + bytes([10]) + key)[:8]}+{base64.b64encode(key).decode()}"
    Path("other.trust").write_text(trust.replace(vkey, other))
    line = "erase execute --subject=principal/alice --key=alice --with=bob,carol --method=destroyed --ack=committed"
    result = run("tally", *line.split(), "--trust=other.trust", "--timeout=5")
    check(result.status != 0 and "documents purge" in result.err, result.text)
    check(sha256(Path("held").read_bytes()) in stored(), "an unverified list of events has deleted a document")
    tally("documents purge", says="Deleted 1 document ")


def a_waiting_registration_keeps_its_documents(client: Client, url: str) -> None:
    """Its card and its texts equal the erased ones, but it has other weights. A partial erasure still finds copies."""
    for name, store in (("here", "documents"), ("there", url)):
        files = {path: f"{path} {name}".encode() for path in ("README.md", "adapter_config.txt", "withheld.txt")}
        kept = set(stored())
        for content in files.values():
            upload(client, content)
        register(client, name, files)
        waiting = abandon(client, files | {"weights.bin": b"other weights"})
        tally(f"erase request --subject=model/scorer/version/{name} {GROUND}")
        execute(f"model/scorer/version/{name}", store, says="unrecorded registration" * (store != url))
        check(set(stored()) == kept | waiting, f"{name}: lost {waiting - set(stored())}")

    files = {"prompt.txt": b"only the texts", "withheld.txt": b"kept out"}
    upload(client, files["prompt.txt"])
    [texts] = [name for name in register(client, "part", files) if b"only the" in stored()[name].read_bytes()]
    abandon(client, files)
    tally(f"erase request --subject=model/scorer/version/part --commitments={texts} {GROUND}")
    execute("model/scorer/version/part", url)
    check(not any(b"only the" in path.read_bytes() for path in stored().values()), "a draft of the same files")


def a_note_goes_with_its_upload(address: str, url: str) -> None:
    """A note proves that a caller with a scope has uploaded a file, so it would confirm a guess."""
    made = good("tally", "gateway", "token", "--tokens=tokens", "--name=team", "--access=full", "--scope=model/scorer")
    team = Client(address, made.out.strip())
    for name, store in (("noted", "documents"), ("noted-too", url)):
        files = {"prompt.txt": f"prompt {name}".encode(), "withheld.txt": f"attached {name}".encode()}
        Path(name).write_bytes(files["withheld.txt"])
        upload(team, files["withheld.txt"])
        tally(f"annotate --subject=model/scorer --kind=minutes --file={name}")
        kept, unreferenced = set(stored()), run("tally", "documents", "check", "--json").json()["unreferenced"]
        upload(team, files["prompt.txt"])
        check(len(stored()) == len(kept) + 2, "there is no note")
        check(run("tally", "documents", "check", "--json").json()["unreferenced"] == unreferenced + 1, "a listed note")
        register(team, name, files)
        tally(f"erase request --subject=model/scorer/version/{name} {GROUND}")
        execute(f"model/scorer/version/{name}", store)
        check(set(stored()) == kept, f"{name}: left {set(stored()) - kept}, lost {kept - set(stored())}")
        tally(f"erase request --subject=model/scorer --commitments={name} {GROUND}")
        execute("model/scorer", store)
        check(len(stored()) == len(kept) - 2, f"{name}: the note of a plain document")


def a_signature_request_loses_its_comment(bearer: str) -> None:
    before = set(stored())
    line = "quarantine --version=scorer/card --cause=safety --comment=Confidential --out=stop"
    run("tally", *line.split(), "--key=bob", "--with=carol.pub")
    (path,) = (stored()[name] for name in set(stored()) - before)
    salt = path.with_suffix(".salt").read_text().strip()
    comment = {"content": base64.b64encode(path.read_bytes()).decode(), "salt": salt}
    pending = base64.b64encode(Path("stop.pending").read_bytes()).decode()
    Path("server.yaml").write_text(
        f"cluster: [{os.environ['TALLY_CLUSTER']}]\ntrust: ledger.trust\nstate: served\nlisten: {ADDRESS}\n"
        "access: {tokens: tokens}\ndocuments: {folder: documents}\n"
    )
    with subprocess.Popen(["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE) as server:
        try:
            check(server.stdout and server.stdout.readline(), "the server did not start")
            Client(ADDRESS, bearer).ask("/v1/signature-requests", {"pending": pending, "comment": comment})
            (request,) = Path("served/signature-requests").glob("*.json")
            good("tally", *line.split(), "--key=bob", "--with=carol")
            tally(f"erase request --subject=model/scorer/version/card --commitments={path.name} {GROUND}")
            execute("model/scorer/version/card", f"http://{ADDRESS}")
            check(not request.exists() and not path.exists(), "the comment remains")
        finally:
            server.terminate()


def main() -> None:
    with sandbox():
        os.environ["XDG_DATA_HOME"] = str(Path("home").resolve())
        bearer = token("ci", "full")
        options = ("--tokens=tokens", "--documents=documents", "--upload-quota=10", "--enrolled-keys")
        with serve(*options, "--key=alice", "--state=state") as address:
            client, url, chance = Client(address, bearer), f"http://{address}", random.Random(SEED)
            for number, way in enumerate(WAYS):
                one_round(client, url, number, way, chance)
            a_plain_document_and_its_salted_copies(client, url)
            a_named_copy_stays(client)
            a_waiting_registration_keeps_its_documents(client, url)
            a_note_goes_with_its_upload(address, url)
            a_request_does_not_guess_the_event(client)
            an_erasure_does_not_guess_the_documents()
            only_a_verified_log_decides()
        a_signature_request_loses_its_comment(bearer)


main()
