#!/usr/bin/env python3
"""Goal: no command or route signs or stores a credential unasked, and none refuses a stop for one.

Method: a generated token is planted in fields, comments and files. Afterwards, the log and the store are searched.
"""

import base64
import bz2
import gzip
import hashlib
import io
import json
import lzma
import pickle
import resource
import secrets
import struct
import sys
import zipfile
import zlib
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import SOURCE, Result, check, good, run

INVALID, MISMATCH = 1, 15
SECRET = "hf_" + secrets.token_hex(17)
ROOT = hashlib.sha256(b"code").hexdigest()


def tally(line: str, status: int = 0, says: str = "") -> Result:
    result = run("tally", *line.split())
    check(result.status == status and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    check(SECRET not in result.text, f"{line} shows the credential")
    return result


def is_stored(folder: str = "documents") -> bool:
    return any(SECRET.encode() in path.read_bytes() for path in Path(folder).glob("s*/??/*"))


def records_are_refused() -> None:
    line = f"code register --key=alice --code=c {ROOT} --source=https://ci:{SECRET}@git.example/c"
    for more in ("", "--dry-run", "--store-credentials"):
        tally(f"{line} {more}", INVALID, "'source' appears to contain a password in a URL")
    draft = tally(line.replace(SECRET, "PASSWORD") + " --draft").out
    Path("event.json").write_text(draft.replace("PASSWORD", SECRET))
    tally("append event.json --key=alice --ack=committed", INVALID, "'source'")


def metadata_are_withheld() -> None:
    good(Path(SOURCE, "cluster/sample-adapter"), "leaky")
    tensor = {"dtype": "F32", "shape": [1], "data_offsets": [0, 4]}
    header = json.dumps({"__metadata__": {"arguments": json.dumps({"hub": SECRET})}, "w": tensor}).encode()
    Path("leaky/adapter_model.safetensors").write_bytes(struct.pack("<Q", len(header)) + header + b"1234")
    Path("leaky/train.yaml").write_text(f"epochs: 1\nhub: {SECRET}\n")
    said = tally("register --key=alice --model=scorer --version=9 --base=tiny-llama leaky", says="its metadata").text
    check("train.yaml is withheld from the review, because line 2" in said, said)
    check(tally("diff scorer/9 --json").out.count('"credential"') == 2, "the review gives no reason")
    tally(f"request --key=alice --version=scorer/9 --environment=production --reason={SECRET}", INVALID, "line 1 of")


def stops_are_masked() -> None:
    tally("role grant --key=alice --with=bob --principal=carol --role=evaluator")
    Path("report.txt").write_text(f"failed\n{SECRET}\n")
    line = "evaluate --key=carol --version=scorer/9 --category=safety --suite=s --result=failed --tests=event.json"
    line += f" --report=report.txt --tool={SECRET} --once"
    said = tally(line, says="'tool' was replaced").text
    check("'report.txt' is withheld from the document store, because line 2" in said, said)
    tally(line, says="nothing was recorded")
    tally("documents add report.txt", INVALID, "line 2")
    tally(f"quarantine --key=bob --version=scorer/9 --cause=safety --comment=({SECRET})", says="was replaced")
    check(b"(redacted)" in [path.read_bytes() for path in Path("documents").glob("s*/??/*")], "the comment is lost")


def withheld_files_stop_no_backup() -> None:
    Path("minutes.txt").write_text(f"key: {SECRET}")
    tally("annotate --key=alice --subject=model/scorer --kind=minutes --file=minutes.txt --commit=minutes.txt")
    tally("documents check", says="3 withheld")
    tally("snapshot save backup --strict")
    tally("report bundle --version=scorer/9", says="document      withheld-")
    Path("bom.json").write_text(json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.6", "hub": SECRET}))
    tally("attest bom.json --key=carol --subject=model/scorer/version/9", INVALID, "line 1 of 'bom.json'")


def folders_bring_nothing_back() -> None:
    Path("rows").mkdir()
    for n in range(70):  # the list of a smaller data set is not stored
        Path("rows", f"{SECRET}.{n}.csv").write_text(f"row {n}\n" * 20)
    tally("dataset register --key=alice --dataset=rows --licence=MIT rows", says="withheld")
    tally("documents add rows --documents=again", INVALID, "line 1")
    tally("documents add leaky --documents=again --verbose", says="the texts")
    tally("documents add leaky --documents=again --store-credentials")
    check(not is_stored("again"), "a withheld text came back")
    weights = Path("leaky/adapter_model.safetensors")  # those of version 9 are in quarantine
    weights.write_bytes(weights.read_bytes()[:-4] + b"5678")
    line = "register --key=alice --model=scorer --version=10 --base=tiny-llama leaky --documents=lost"
    tally(f"{line} --store-credentials")
    tally("documents add leaky --documents=again", MISMATCH, "--store-credentials")
    tally("documents add leaky --documents=again --store-credentials")
    check(is_stored("again"), "the option supplied nothing")


def one_file_is_exempt() -> None:
    good(Path(SOURCE, "cluster/sample-adapter"), "mixed")
    Path("mixed/README.md").write_text("password: opensesame1\n")
    Path("mixed/token.txt").write_text("opensesame2\n")
    Path("mixed/train.yaml").write_text(f"hub: {SECRET}\n")
    line = "register --key=alice --model=scorer --version=12 --base=tiny-llama mixed --documents=one"
    exempt = "--store-anyway=README.md,token.*"
    tally(f"{line} --store-anyway=READ.md", INVALID, "--store-anyway: 'READ.md' matches no file")
    said = tally(f"{line} {exempt}", says="train.yaml is withheld").text
    check(said.count("withheld") == 1, said)
    tally("documents add mixed --documents=two", MISMATCH, "--store-anyway")
    tally(f"documents add mixed --documents=two {exempt}")
    for store in ("one", "two"):
        stored = b"".join(path.read_bytes() for path in Path(store).glob("s*/??/*"))
        check(stored.count(b"opensesame") == 2 and not is_stored(store), f"{store} has other texts")
    # A later release may find no credential in files that the registration withheld.
    Path("mixed/notes.txt").write_text("another artifact")
    tally(line.replace("=12", "=13"), says="README.md is withheld")
    tally("documents add mixed --documents=three --store-credentials --verbose", says="the texts")
    check(not is_stored("three"), "a withheld text came back")


def urls_and_names_are_checked() -> None:
    line = f"code register --key=alice --code=c {ROOT} --dry-run --source="
    for password in "pa/ssw0rd", "correct/horse", "/Xk3vQ9zR2mB7tL", "$ecr3tPass", "$uper!pass":
        tally(f"{line}https://ci:{password}@git.example/c", INVALID, "a password in a URL")
    for url in "h:8443/a@v1", "h:$PORT/a@v1", "git.example:team/a@v1", "C:/Users/a@b", "a:$DB_PASS@h", "a:$pass1@h":
        tally(f"{line}https://{url}")
    name = "sk-" + "k3v9z2m7t4q8x1b6n5c0r7w2"
    tally(f"model create --key=alice --model={name} --name=m --owner=alice --risk-tier=low", INVALID, "subject's name")
    stop = f"incident open --key=bob --incident={name} --severity=low --kind=harm"
    tally(stop, says="revoke that credential")


def compressed_documents_are_checked() -> None:
    text = f"failed\n{SECRET}\n".encode() + b"filler " * 100
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as log:
        log.writestr("header.json", "{}")
        log.writestr("samples/1.json", text)
    packed = archive.getvalue(), gzip.compress(b"first ") + gzip.compress(text), gzip.compress(archive.getvalue())
    line = "evaluate --key=carol --version=scorer/9 --category=safety --suite=z --result=failed --tests=event.json"
    for content in packed:
        Path("log.eval").write_bytes(content)
        tally(f"{line} --report=log.eval --attach", says="line 2 of a compressed part")
        check(not any(Path("documents").rglob("*" + hashlib.sha256(content).hexdigest()[2:])), "the log is stored")
        tally("documents add log.eval", INVALID, "of a compressed part")


def failed_unpacking_is_bounded() -> None:
    """Each entry has 65 MiB of zeros in Zstandard's run-length blocks, which is more than is ever unpacked."""
    frame = b"\x28\xb5\x2f\xfd\x00\x38" + b"\x02\x00\x10\x00" * 519 + b"\x03\x00\x10\x00"
    with zipfile.ZipFile("zeros.eval", "w", zipfile.ZIP_DEFLATED) as log:
        for number in range(1000):
            log.writestr(f"{number}.zst", frame)
    line = "evaluate --key=carol --version=scorer/9 --category=safety --suite=y --result=failed --tests=event.json"
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    tally(f"{line} --report=zeros.eval --attach")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    check(seconds < 5, f"the check took {seconds} seconds of processor time")


def weights_are_not_stored() -> None:
    good(Path(SOURCE, "cluster/sample-adapter"), "trees")
    weights = Path("leaky/adapter_model.safetensors").read_bytes()
    Path("trees/adapter_model.safetensors").write_bytes(weights[:-1] + b"w")
    Path("trees/model.json").write_text('{"learner": {"attributes": {}, "trees": "WEIGHTS"}}')
    Path("trees/model.txt").write_text("tree\nversion=v4\nWEIGHTS\n")
    Path("trees/model.xml").write_text("<PMML>WEIGHTS</PMML>")
    Path("trees/model.sav").write_bytes(pickle.dumps(Exception("WEIGHTS"), protocol=0))
    Path("trees/tutor.json").write_text('{"system": "Adapt to the attributes of the learner."}')
    Path("trees/persona.json").write_text('{"learner": "child", "system": "Praise good attributes."}')
    Path("trees/chat_template.jinja").write_text('{% if role == "learner" %}Greet {{ x["attributes"] }}{% endif %}')
    tally("register --key=alice scorer/14 --base=tiny-llama trees --documents=texts --store-credentials")
    stored = b"".join(path.read_bytes() for path in Path("texts").glob("s*/??/*"))
    check(b"WEIGHTS" not in stored and all(text in stored for text in (b"Adapt to", b"Praise", b"Greet")), stored)
    tally("documents add trees --documents=texts2 --store-credentials --verbose", says="the texts")


def compressed_pickles_are_found() -> None:
    def is_flagged(name: str, content: bytes) -> bool:
        Path("packed", name).write_bytes(content)
        flagged = tally("adapter root --json packed").json()["pickle"]
        Path("packed", name).unlink()
        return bool(flagged)

    good(Path(SOURCE, "cluster/sample-adapter"), "packed")
    for compress in gzip.compress, zlib.compress, bz2.compress, lzma.compress, lambda b: lzma.compress(b, format=2):
        for protocol in 0, 4:
            check(is_flagged("model", compress(pickle.dumps(Exception(), protocol))), f"{compress} {protocol}")
        check(not is_flagged("words.txt.gz", compress(b"cat\ndog\n")), compress)
    check(is_flagged("model.dat", b"\x04\x22\x4d\x18" + bytes(20)) and is_flagged("a.pkl.gz", b"?"), "a name or magic")
    check(not is_flagged("model.gz", gzip.compress(b"{}")), "a compressed text")


def the_api_refuses_too(client: Client) -> None:
    good("openssl", "genpkey", "-algorithm", "ed25519", "-out", "own.pem")
    key = base64.b64decode(good("openssl", "pkey", "-in", "own.pem", "-pubout").out.split("\n")[1])[-32:].hex()
    Path("enrol.json").write_text(json.dumps({"subject": "principal/alice", "key_enrolled": {"public_key": key}}))
    tally("append enrol.json --key=bob --with=alice --ack=committed")

    def draft(command: str, options: dict[str, str], status: int = 200):
        body = {"command": command, "options": options, "actor": "alice", "signers": [{"public_key": key}]}
        return client.ask("/v1/drafts", body, status).json()

    model = {"model": "other", "owner": "alice", "risk-tier": "low"}
    check("'name'" in draft("model-create", {**model, "name": SECRET}, 400)["detail"], "the draft")
    harmless = b"-" * len(SECRET)
    event = base64.b64decode(draft("model-create", {**model, "name": harmless.decode()})["event"])
    batch = {
        "events": [base64.b64encode(event.replace(harmless, SECRET.encode())).decode()],
        "signatures": [{"public_key": key, "signature": "00" * 64}],
    }
    check("Hugging Face" in client.ask("/v1/batches", batch, 400).json()["detail"], "the batch")
    stop = draft("quarantine", {"version": "scorer/9", "cause": "safety", "comment": f"see {SECRET}"})
    check(stop["salts"][0]["text"] == "see redacted" and "replaced" in str(stop["notes"]), stop)
    failed = {"version": "scorer/9", "category": "safety", "suite": "s", "result": "failed", "tests": ROOT}
    masked = draft("evaluate", {**failed, "tool": SECRET})
    check(b"redacted" in base64.b64decode(masked["event"]) and "replaced" in str(masked["notes"]), masked)
    files = [{"path": "model.safetensors", "size": 1, "sha256": ROOT}]
    listed = {"command": "register", "actor": "alice", "signers": [{"public_key": key}], "artifact": {"files": files}}
    listed["options"] = {"model": "scorer", "version": "20", "base": "tiny-llama"}
    for more in {}, {"accept": ["uninspected"]}:  # a released client expects no mark
        event = base64.b64decode(client.ask("/v1/drafts", listed | more).json()["event"])
        check((b"uninspected" in event) == bool(more), more)
    check("line 1" in client.ask("/v1/documents", SECRET.encode(), 400).json()["detail"], "the upload")
    client.ask("/v1/dry-runs/documents?store_credentials=true", SECRET.encode())


def a_scoped_key_supplies_its_folder(address: str) -> None:
    good("tally", "keygen", "--name=dora", "--out=dora")
    tally("principal register --key=alice --with=bob --principal=dora --kind=human")
    tally("key enrol --key=alice --with=bob --principal=dora --public-key=dora.pub")
    tally("role grant --key=alice --with=bob --principal=dora --role=author --scope=model/scorer")
    good(Path(SOURCE, "cluster/sample-adapter"), "hers")
    Path("hers/run.sh").write_text(f"export HF_TOKEN={SECRET}\r\n", encoding="utf-16")
    tally("register --key=dora --model=scorer --version=11 --base=tiny-llama hers --documents=lost")
    tally(f"documents add hers --key=dora --documents=http://{address}/ --verbose", says="the texts")
    tally(f"diff scorer/11 --key=dora --documents=http://{address}/", says="credential")


def an_author_can_insist(address: str, bearer: str) -> None:
    tally("documents add report.txt --store-credentials --documents=own")
    check(is_stored("own"), "the option stored nothing")
    restore = f"documents restore own --documents=http://{address}/"
    good("env", f"TALLY_TOKEN={bearer}", "tally", *restore.split())
    check(is_stored(), "the restore lost a document")


def main() -> None:
    with sandbox():
        bearer = token("ci", "full")
        records_are_refused()
        metadata_are_withheld()
        stops_are_masked()
        withheld_files_stop_no_backup()
        folders_bring_nothing_back()
        one_file_is_exempt()
        urls_and_names_are_checked()
        compressed_documents_are_checked()
        failed_unpacking_is_bounded()
        weights_are_not_stored()
        compressed_pickles_are_found()
        with serve("--tokens=tokens", "--documents=documents", "--upload-quota=1", "--enrolled-keys") as address:
            the_api_refuses_too(Client(address, bearer))
            a_scoped_key_supplies_its_folder(address)
            tally("log --fresh --json", says="redacted")
            check(not is_stored(), "the store has the credential")
            an_author_can_insist(address, bearer)


main()
