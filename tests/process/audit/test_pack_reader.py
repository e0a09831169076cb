#!/usr/bin/env python3
"""Goal: an auditor can confirm her trust file, learn how to verify a pack, compare a model with it, and find the
question of a status proof. Method: `tally verify` on the evidence of a sandbox that has stopped."""

import contextlib
import hashlib
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.evidence import TRUST, archive, write_evidence
from support import SOURCE, check, run

CASES = Path(SOURCE, "tests/conformance/verifiers/cases")
NOT_AN_EVENT, NOT_FOUND, MISMATCH = 1, 7, 15


def verify(*words, status=0, trust=TRUST):
    result = run("tally", "verify", f"--trust={trust}", *words)
    check(result.status == status, f"verify {words}: status {result.status} instead of {status}\n{result.text}")
    return result


def fingerprints():
    def expected(trust):
        digits = hashlib.sha256(Path(trust).read_bytes()).hexdigest()
        return " ".join(digits[at : at + 4] for at in range(0, 32, 4))

    def found(trust, *words):
        fingerprint = verify("--json", *words, trust=trust).json()["trust_fingerprint"]
        lines = [line.split() for line in verify(*words, trust=trust).out.splitlines()]
        check(["trust", *fingerprint.split()] in lines, f"{words}: the text lacks the fingerprint")
        return fingerprint

    status = "--environment=production", "yes.status", "v2"
    for words in ["pack-2"], ["pack-2.zip"], ["revocation.tlog-proof"], status:
        check(found(TRUST, *words) == expected(TRUST), f"{words}: the fingerprint is not the start of the SHA-256")
    Path("windows.trust").write_bytes(b"\xef\xbb\xbf" + Path(TRUST).read_bytes().replace(b"\n", b"\r\n"))
    check(found("windows.trust", "pack-2") == expected(TRUST), "a Windows editor changes the fingerprint")
    case = CASES / "receipt-allowed"
    (receipt,) = case.glob("*.tlog-proof")
    check(found(case / TRUST, receipt) == expected(case / TRUST) != expected(TRUST), "other keys have the fingerprint")


def instructions():
    guide = Path("pack-2/how-to-verify.txt")
    text = guide.read_bytes()
    check(b"tally-verify.html" in text and b"tally verify" in text, "the instructions do not name the verifiers")
    check(text in Path("pack-2.zip").read_bytes(), "the zip file that verifies lacks the instructions")
    for changed, status in (text.replace(b"tally", b"telly"), MISMATCH), (text + b"\n", MISMATCH), (None, NOT_FOUND):
        guide.unlink()
        if changed:
            guide.write_bytes(changed)
        archive("pack-2")
        for pack in "pack-2", "pack-2.zip":
            faults = verify("--json", pack, status=status).json()["faults"]
            check([fault["file"] for fault in faults] == [guide.name], f"{pack}: {faults}")
    guide.write_bytes(text)
    archive("pack-2")


def models():
    page = Path("pack-2/evidence.html").read_text()
    check("model/m/version/1" in page, "the pack of version 2 lacks the version that it replaced")
    for pack, folder, version in (
        ("pack-2", "v2", "2"),
        ("pack-2.zip", "v2", "2"),
        ("pack-2", "v1", None),
        ("pack-2.zip", "other", None),
        ("pack-production", "v1", "1"),
        ("pack-production", "v2", "2"),
        ("pack-production", "other", None),
        ("pack-app", "prompts", "app"),
        ("pack-app", "v2", None),
    ):
        found = verify("--json", pack, folder, status=0 if version else MISMATCH).json()
        matches = [f"model/m/version/{version}"] if version else []
        check(found["matches"] == matches and found["ok"] == bool(version), f"{pack} with {folder}: {found}")


def questions():
    def of(proof):
        return verify("--json", proof, status=NOT_AN_EVENT).json()["questions"]

    def ask(question, proof):
        return verify("--json", proof, *(f"--{name}={value}" for name, value in question.items())).json()

    answer = verify("--json", "--environment=production", "yes.status", "v2").json()
    general = {"environment": "production", "root": answer["manifest_root"]}
    check(of("yes.status")[0] == general, f"the questions: {of('yes.status')}")
    check(ask(general, "yes.status")["version"] == "model/m/version/2", "the question has another answer")
    narrower = general | {"version": "model/m/version/twin"}
    check(narrower in of("twin.status"), f"the questions for one version: {of('twin.status')}")
    check(ask(narrower, "twin.status")["version"] == narrower["version"], "the answer is for another version")
    check("questions" not in verify("--json", "revocation.tlog-proof").json(), "a receipt has questions")


with tempfile.TemporaryDirectory(prefix="tally-test-") as home, contextlib.chdir(home):
    write_evidence()
    for step in fingerprints, instructions, models, questions:
        step()
