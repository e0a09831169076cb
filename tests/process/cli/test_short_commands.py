#!/usr/bin/env python3
"""Tests the version as an argument, TALLY_KEY and TALLY_RECEIPTS in a sandbox.

None of them may change what a command line did without them, or turn a failed check into a yes.
"""

import base64
import json
import os
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import check, good, run

INVALID, NOT_FOUND, CONFLICT, DENIED, NOT_APPROVED, REVOKED, SIGNERS, USAGE = 1, 7, 13, 16, 20, 21, 25, 64
HERE = "--environment=production"


def expect(status, line, *texts):
    result = run("tally", *line.split())
    said = all(text in result.text for text in texts)
    check(result.status == status and said, f"{line}: {result.status}\n{result.text}")
    return result


def versions():
    expect(0, "register scorer/1 --base=tiny-llama adapter --verbose", "receipts/model-scorer-version-1.")
    expect(0, "register model/scorer/version/1 --base=tiny-llama --once adapter", "nothing was recorded")
    expect(USAGE, "register scorer/2 --base=tiny-llama", "DIR is missing")
    expect(USAGE, "register scorer/2 --model=assistant adapter", "unexpected argument")
    expect(0, "attest scorer/1 --kind=model-card adapter/README.md")
    expect(0, "log scorer/1", "attestation.attached")
    expect(0, f"request scorer/1 {HERE} --verbose", "by principal/alice", "tally pending scorer/1")
    expect(USAGE, "approve scorer/1 --version=assistant/1", "unexpected argument")
    expect(USAGE, "approve scorer", "next: tally approve scorer/VERSION")
    expect(USAGE, "approve unknown", "MODEL/VERSION")
    expect(0, "pending scorer/1 --key=bob", "tally approve scorer/1 ")
    expect(0, "approve scorer/1 --key=bob --verbose", "by principal/bob")
    expect(0, f"promote {HERE} model/scorer/version/1 --key=carol")
    expect(0, f"check scorer/1 adapter {HERE}")
    expect(0, f"check adapter {HERE} --out=receipts/yes.status")
    expect(0, f"verify receipts/yes.status adapter {HERE}")
    expect(0, f"exec scorer/1 adapter {HERE} --base=base -- true")
    expect(NOT_APPROVED, f"check assistant/1 adapter {HERE}")


def a_missing_directory_is_no_version():
    expect(NOT_FOUND, f"check scorer/1 {HERE}", "--version=MODEL/VERSION")
    expect(NOT_FOUND, f"exec scorer/1 {HERE} -- true")
    shutil.copytree("live-adapter", "scorer/1")
    expect(0, f"check scorer/1 {HERE}", "model/assistant/version/1")
    expect(USAGE, "register scorer/1", "--model=M is missing", "--version=V is missing")


def missing_options():
    result = run("env", "-u", "TALLY_KEY", "tally", "assess")
    for option in ("--version", "--tier", "--report", "--key"):
        check(result.status == USAGE and f": {option}=" in result.err, result.text)


def keys():
    expect(USAGE, "bench", "--key=FILE is missing")
    expect(USAGE, "role grant --as-root --principal=bob --role=author", "--key=FILE is missing")
    expect(INVALID, "exec adapter --endpoint=chat --replica=one -- true", "requires --key")
    expect(0, f"request assistant/1 {HERE}")
    check("assistant" in expect(0, "pending").out, "TALLY_KEY hides the requests of its owner")
    Path("model.json").write_text(expect(0, "model create --model=m --owner=alice --risk-tier=low --draft").out)
    expect(0, "append model.json --ack=committed")
    secret = Path("alice").read_text().strip()
    for line in ("append model.json --ack=committed", "approve scorer/1"):
        result = run("env", f"TALLY_KEY={secret}", "tally", *line.split())
        check(result.status != 0 and secret[-20:] not in result.text, f"{line} prints the key")


def pending_files():
    grant = "role grant --with=bob.pub --principal=carol --role=author"
    expect(SIGNERS, grant)
    (pending,) = Path("receipts").glob("*.pending")
    check(run("env", "TALLY_KEY=bob", "tally", "append", pending, "--ack=committed").status == SIGNERS, "append signed")
    for words in [], ["--dry-run"]:
        sign = ("env", "TALLY_KEY=bob", "tally", "sign", pending, *words)
        check("grants carol the role author" in good(*sign).out, "the signer does not see the role")
        check(good(*sign, "--json").json()["details"]["role"] == "author", "the JSON lacks the role")
    expect(0, grant)
    check(not pending.exists() and pending.with_suffix("").exists(), "the event was not resumed")
    check(not list(Path().glob("*.tlog-proof*")), "a receipt is in the working directory")
    create = ("tally", "model", "create", "--model=late", "--owner=alice", "--risk-tier=low")
    result = run("env", "TALLY_RECEIPTS=alice/receipts", *create)
    check(result.status != 0 and "alice/receipts" in result.err, result.text)
    good(*create, "--out=late")  # The failed command recorded nothing.
    check(Path("late").exists(), "--out does not override the folder")


def a_signer_reads_the_policy():
    rule = """
  - {id: 2901, require: expires, events: [stage.transitioned], subjects: [model/a, model/b], actors: [service],
     environments: [production], tiers: [medium, high], kinds: [merge], clauses: [{valid_for: 10d}]}
keep_withdrawn: 5d
"""
    Path("next.yaml").write_text(Path("policy.yaml").read_text() + rule)
    digest = expect(0, "policy compile next.yaml --out=next.policy --json").json()["digest"]
    encoded = Path("next.policy").read_bytes().hex()
    expect(SIGNERS, "policy publish --with=bob.pub --policy=sandbox --file=next.yaml --out=receipts/next")
    sign = "sign --key=bob receipts/next.pending"
    said = " ".join(expect(0, sign, digest, "keep_withdrawn: 30d -> 5d").out.split())
    match = "events stage.transitioned; subjects model/a, model/b; environments production; tiers medium, high"
    check(f"New rule expires (2901): require, for {match}; kinds merge; actors service" in said, said)
    check("10d" in said and encoded not in said, said)
    check(expect(0, sign + " --json").json()["details"]["policy"] == encoded, "the JSON has changed")
    Path("receipts/next.pending").unlink()


def stops_and_the_folder():
    # A file that cannot be read, as that of another user cannot, only takes its name.
    Path("receipts/model-scorer-version-1.version.deprecated.tlog-proof.pending").symlink_to("unreadable")
    expect(0, "deprecate scorer/1 --cause=replaced --verbose", "version.deprecated.2.tlog-proof")
    revoke = "env TALLY_RECEIPTS=gone/receipts tally revoke scorer/1 --cause=safety --key=carol --with=bob.pub".split()
    result = run(*revoke)
    check(result.status == SIGNERS and "gone/receipts" in result.err, result.text)
    (pending,) = Path().glob("*.pending")
    good("tally", "sign", "--key=bob", pending)
    good(*revoke)
    expect(REVOKED, f"check adapter {HERE}")


def a_forgotten_attempt_is_no_stop():
    Path("report").write_text("No harm was found.")
    stop = "quarantine assistant/1 --cause=safety --key=bob --json --with=carol"
    pending = expect(SIGNERS, stop + ".pub").json()["pending"]
    good("tally", "sign", "--key=carol", pending)
    first = expect(0, f"append {pending} --ack=committed --json").json()["index"]
    shutil.copy(pending, "kept")
    check(expect(0, stop).json()["index"] == first, "a retry is recorded twice")
    shutil.move("kept", pending)
    expect(0, "release assistant/1 --report=report --key=bob --with=carol")
    expect(0, f"check live-adapter {HERE}")
    expect(0, stop, "may have been undone")
    check(run("tally", "check", "live-adapter", HERE).status != 0, "the new stop is not recorded")


def a_resumed_stop_succeeds_only_if_it_holds():
    stop = "quarantine assistant/1 --cause=safety --key=bob --with=carol"
    release = "release assistant/1 --report=report --key=bob --with=carol"
    override = "override --subject=model/assistant/version/1 --file=report --key=bob --with=carol"
    expect(0, release)
    for out, undo in (("released", release), ("overridden", override)):
        named = f"{stop} --out={out}"
        expect(SIGNERS, f"{stop}.pub --out={out}")
        good("tally", "sign", "--key=carol", f"{out}.pending")
        shutil.copy(f"{out}.pending", "kept")
        expect(0, "append kept --ack=committed")
        expect(0, named)
        expect(0, undo)
        expect(0, f"check live-adapter {HERE}")
        expect(INVALID, named, "already exists")
        shutil.copy("kept", f"{out}.pending")
        expect(INVALID, named, "may have been undone", "already exists")
        Path(out).unlink()
        expect(CONFLICT, f"append kept --out={out}", "may have been undone")
        expect(CONFLICT, "append kept --ack=committed", "may have been undone")
    expect(0, named, f"{out}.2.pending")
    check(run("tally", "check", "live-adapter", HERE).status != 0, "the new stop is not recorded")


def a_resumed_finding_succeeds_only_if_it_holds():
    def interrupt(line, out):
        line += f" --key=carol --with=bob.pub --out={out}"
        expect(SIGNERS, line)
        good("tally", "sign", "--key=bob", f"{out}.pending")
        shutil.copy(f"{out}.pending", "kept")
        expect(0, "append kept --ack=committed")
        return line

    expect(0, "register scorer/copy --base=tiny-llama live-adapter")
    test = "evaluate assistant/1 --category=quality --tests=report --suite"
    of_copy = test.replace("assistant/1", "scorer/copy")
    report = "monitor --endpoint=chat --from=2020-01-01 --report=report --attach --outcome"
    incident = "incident open --severity=serious --kind=harm --about=endpoint/chat --incident"
    close = "incident close --incident=1 --resolution=fixed --report=report"
    for out, stop, unrelated, undo in (
        ("failure", f"{test}=a --result=failed", f"{test}=b --result=passed", f"{test}=a --result=passed"),
        ("copy", f"{test}=d --result=failed", f"{of_copy}=b --result=passed", f"{of_copy}=d --result=passed"),
        ("breach", f"{report}=breach --kind=drift", f"{report}=within --kind=safety", f"{report}=within --kind=drift"),
        ("incident", f"{incident}=1", f"{incident}=2", close),
    ):
        line = interrupt(stop, out)
        expect(0, f"{unrelated} --key=carol")
        expect(0, line)
        Path(out).unlink()
        shutil.copy("kept", f"{out}.pending")
        expect(0, f"{undo} --key=carol")
        expect(DENIED if out == "incident" else SIGNERS, line, "may have been undone")
    # Metrics may be a pass, and a second record of it would clear a later failure.
    line = interrupt(f"{test}=c --metrics=auc=0.9", "measured")
    expect(0, f"{test}=c --metrics=auc=0.1 --key=carol")
    expect(0, line, "may have been undone")


def a_failed_attestation_is_a_stop():
    statement = {"_type": "https://in-toto.io/Statement/v1", "predicateType": "https://slsa.dev/provenance/v1"}
    statement |= {"subject": [{"name": "f", "digest": {"sha256": "ab" * 32}}], "predicate": {}}
    envelope = {"payloadType": "application/vnd.in-toto+json", "signatures": [{"sig": "AAAA"}]}
    envelope["payload"] = base64.b64encode(json.dumps(statement).encode()).decode()
    Path("envelope").write_text(json.dumps(envelope))
    good("sh", "-c", "openssl genpkey -algorithm ed25519 | openssl pkey -pubout -out signer.pem")
    Path("receipts/model-assistant-version-1.attestation.attached.tlog-proof.pending").write_text("damaged")
    stop = "attest assistant/1 envelope --public-key=signer.pem --record-failed --json --with=bob"
    pending = expect(SIGNERS, stop + ".pub").json()["pending"]
    good("tally", "sign", "--key=bob", pending)
    shutil.copy(pending, "kept")
    first = expect(0, "append kept --ack=committed --json").json()
    expect(0, "attest assistant/1 --kind=model-card report --ack=committed")
    check(expect(0, stop).json()["index"] == first["index"], "a retry is recorded twice")
    shutil.copy("kept", pending)
    retraction = {"subject": "model/assistant/version/1"}
    retraction["attestation_retracted"] = {"cause": "RETRACTION_CAUSE_MISTAKE"}
    retraction["refs"] = [{"rel": "REL_CORRECTS", "event_hash": first["event_hash"]}]
    Path("retraction").write_text(json.dumps(retraction))
    expect(0, "append retraction --ack=committed")
    check(expect(0, stop).json()["index"] > first["index"], "the new failure is not recorded")


def no_output_replaces_a_key():
    Path("passphrase").touch(0o600)
    Path("passphrase").write_text("a long passphrase for the test")
    good("env", "TALLY_PASSPHRASE_FILE=passphrase", "tally", "keygen", "--name=x", "--out=encrypted", "--passphrase")
    expect(0, "prove --index=2 --out=receipt")
    wrong = []
    for line in (
        "prove --index=1 --out",
        f"check live-adapter {HERE} --out",
        f"check live-adapter {HERE} --base=base --save-roots",
        "console --save-verifier",
        "snapshot save snapshot --metrics",
        "report pack assistant/1 --out=pack --progress-file",
    ):
        for kept in ("alice", "encrypted", "ledger.trust", "receipt"):
            shutil.copy(kept, "output")
            status = run("tally", *f"{line}=output".split()).status
            replaced = Path("output").read_bytes() != Path(kept).read_bytes()
            if (status, replaced) != ((0, True) if "prove" in line and kept == "receipt" else (CONFLICT, False)):
                wrong.append((line, kept, status, replaced))
            shutil.rmtree("pack", ignore_errors=True)
        Path("output").unlink()
        for _ in range(2):  # A command replaces its own output.
            expect(0, f"{line}=output")
            shutil.rmtree("pack", ignore_errors=True)
    check(not wrong, wrong)
    expect(0, "report pack assistant/1 --out=pack --progress-file=/dev/stderr")


def main():
    with tempfile.TemporaryDirectory() as home:
        dump = "import json, os; print(json.dumps(dict(os.environ)))"
        script = f'eval "$(tally sandbox start --dir="$0/box")" && python3 -c "{dump}"'
        os.environ.update(json.loads(good("sh", "-c", script, home).out))
        try:
            os.chdir(os.environ["TALLY_SANDBOX"])
            versions()
            a_missing_directory_is_no_version()
            missing_options()
            keys()
            pending_files()
            a_signer_reads_the_policy()
            stops_and_the_folder()
            no_output_replaces_a_key()
            a_forgotten_attempt_is_no_stop()
            a_resumed_stop_succeeds_only_if_it_holds()
            a_resumed_finding_succeeds_only_if_it_holds()
            a_failed_attestation_is_a_stop()
        finally:
            os.chdir(home)
            good("tally", "sandbox", "stop")


main()
