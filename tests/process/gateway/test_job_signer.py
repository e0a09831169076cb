#!/usr/bin/env python3
"""Goal: each check of `tally signer` refuses a token, an event or a setting that fails only that check.

Method: on each platform, start from a token and an event that are signed, and change one thing in each row. Every
signature is verified independently. The signer needs no ledger, so the test has none.
"""

import contextlib
import http.client
import json
import os
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest import mock

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from ci_platforms import (
    COMMIT,
    RULE_CLAIMS,
    STARTER_ID,
    STARTER_LOGIN,
    WORKFLOW,
    job_token,
    kubernetes_claims,
    signer_issuer,
)
from key_backends import backends, missing
from oidc_issuer import Fields, Issuer, Key, present
from runner.job_signer import APPROVE, AUDIENCE, EXECUTE, RESPONSIBILITY, Job, Message, Signer, encode, outcome, sha256
from runner.sign_in import Table
from support import good, run, until

RULE: Fields = {
    "service": "trainer",
    "key": "trainer",
    "subjects": ["model/scorer", "endpoint/api"],
    "events": ["train", "evaluate", "deploy", "version.quarantined", "annotation.added"],
}
VERSION, RUN, HASH = "model/scorer/version/7", "model/scorer/run/1", sha256(b"some")
ALICE, BOB = ["principal/alice"], ["principal/bob"]
FAR_MS = int(time.time() + 7200) * 1000
SAME_EVERYWHERE = {"repository": "acme/scorer", "ref": "refs/heads/main", "commit": COMMIT}
DOCUMENTS: dict[str, Fields] = {
    "github": SAME_EVERYWHERE
    | {"workflow": WORKFLOW, "run": "9001", "attempt": "1", "job": "5501"}
    | {"url": "https://github.com/acme/scorer/actions/runs/9001/attempts/1"},
    "gitlab": SAME_EVERYWHERE
    | {"workflow": "gitlab.example.com/acme/scorer//.gitlab-ci.yml@refs/heads/main", "run": "574", "job": "302"}
    | {"url": "https://gitlab.example.com/acme/scorer/-/jobs/302"},
    "kubernetes": {"namespace": "training", "service_account": "trainer"}
    | {"pod": "trainer-69cbfb9798-jv9gn", "pod_uid": "778a530c-b3f4-47c0-9cd5-ab018fb64f33"},
}
GITHUB_TRIGGERS = "pull_request pull_request_target pull_request_review pull_request_review_comment"
GITHUB_TRIGGERS += " workflow_run issue_comment merge_group invented_later"
GITLAB_TRIGGERS = "merge_request_event external_pull_request_event parent_pipeline pipeline invented_later"
WITHOUT_POD = {"kubernetes.io": present(kubernetes_claims()["kubernetes.io"] | {"pod": None})}
CLAIM_ROWS: dict[str, list[tuple[Fields, str]]] = {
    "github": [
        *(({"event_name": name}, "403 trigger") for name in [*GITHUB_TRIGGERS.split(), None]),
        *(({"event_name": name}, "ok") for name in ("release", "schedule", "workflow_dispatch", "repository_dispatch")),
        ({"ref": "refs/pull/1/merge"}, "403 trigger"),
        ({"head_ref": "patch-1"}, "403 trigger"),
        ({"repository_id": "75"}, "403 rule"),
        ({"repository_owner_id": "66"}, "403 rule"),
        ({"workflow_ref": WORKFLOW + "2"}, "403 rule"),
        ({"workflow_ref": WORKFLOW.replace("release", "test")}, "403 rule"),
        ({"run_id": None}, "403 job_claims"),
        ({"run_id": "9002"}, "403 job"),
        ({"run_attempt": "2"}, "403 job"),
    ],
    "gitlab": [
        *(({"pipeline_source": name}, "403 trigger") for name in [*GITLAB_TRIGGERS.split(), None]),
        *(({"pipeline_source": name}, "ok") for name in ("web", "schedule", "api", "trigger")),
        ({"job_project_id": "21"}, "403 trigger"),
        ({"job_namespace_id": "73"}, "403 trigger"),
        ({"job_project_id": None, "job_namespace_id": None}, "ok"),
        ({"ref_path": "refs/merge-requests/1/head"}, "403 trigger"),
        ({"project_id": "21", "job_project_id": "21"}, "403 rule"),
        ({"namespace_id": "73", "job_namespace_id": "73"}, "403 rule"),
        ({"ref_protected": "false"}, "403 rule"),
        ({"job_id": None}, "403 job_claims"),
        ({"job_id": "303"}, "403 job"),
    ],
    "kubernetes": [
        (kubernetes_claims(namespace="other"), "403 rule"),
        (kubernetes_claims(service_account="other"), "403 rule"),
        (kubernetes_claims(uid="other"), "403 rule"),
        ({"kubernetes.io": None} | RULE_CLAIMS["kubernetes"], "403 rule"),
        (WITHOUT_POD, "403 job_claims"),
    ],
}


def note(job: Job, subject: str = VERSION) -> Message:
    return job.event(subject, {211: {1: "note", 2: HASH}})


def stop(job: Job) -> Message:
    return job.event(VERSION, {202: {1: HASH, 2: 1}})


def registration(job: Job, authors: list[str]) -> Message:
    artifact = {1: "adapter", 2: HASH, 3: 1, 4: 1}
    return job.event(VERSION, {10: [artifact], 11: [{1: 1, 2: HASH}], 157: {1: 1, 2: "base/tiny", 10: authors}})


def run_start(job: Job, authors: list[str]) -> Message:
    return job.event(RUN, {11: [{1: 1, 2: HASH}], 154: {1: 1, 2: HASH, 7: authors}})


def rollout(job: Job, version: str = VERSION) -> Message:
    return job.event("endpoint/api", {5: HASH, 190: {1: "d1", 2: version, 3: HASH, 4: HASH}}, EXECUTE)


def tokens(table: Table, job: Job, issuer: Issuer, platform: str) -> None:
    now = int(time.time())
    rows: list[tuple[Fields, str]] = [
        ({}, "ok"),
        ({"iss": issuer.url + "/other"}, "401 issuer"),
        ({"aud": "https://tally.acme.example"}, "401 audience"),
        ({"aud": [AUDIENCE, "https://tally.acme.example"]}, "401 audience"),
        ({"aud": None}, "401 audience"),
        ({"exp": now - 1}, "401 expiry"),
        ({"exp": None}, "401 token"),
        ({"nbf": now + 600}, "401 token"),
    ]
    for claims, expected in rows + CLAIM_ROWS[platform]:
        token = job_token(issuer, platform, AUDIENCE, **claims)
        table.expect(f"{platform} {claims}", job.sign(note(job), token=token), expected)
        described = outcome(job.signer.ask(token))
        table.expect(f"{platform} {claims}, described", described, "ok" if expected == "403 job" else expected)
    header, _, signature = job.token.split(".")
    altered = ".".join([header, job_token(issuer, platform, AUDIENCE).split(".")[1], signature])
    table.expect(f"{platform} altered", job.sign(note(job), token=altered), "401 signature")
    table.expect(f"{platform} no JWT", job.sign(note(job), token="secret"), "401 token")


def events(table: Table, job: Job, platform: str) -> None:
    person = {1: b"\xff" + HASH[1:], 2: RESPONSIBILITY}
    vote = job.event(VERSION, {5: HASH, 181: {1: "production", 2: HASH, 3: "registered", 4: "production"}}, APPROVE)
    rows: list[tuple[str, Message, str]] = [
        ("a registration", registration(job, ALICE), "ok"),
        ("a further author", registration(job, ALICE + BOB), "ok"),
        ("a run", run_start(job, ALICE), "ok"),
        ("a stop", stop(job), "ok"),
        ("a rollout", rollout(job), "ok"),
        ("a comment too", note(job) | {12: [job.commitment("text", "comment"), job.commitment()]}, "ok"),
        ("a cosigner", note(job) | {8: [*note(job)[8], person]}, "ok"),
        ("no subject", note(job, "nonsense"), "400 encoding"),
        ("an unknown field", note(job) | {99: 1}, "400 encoding"),
        ("another ledger", note(job) | {2: HASH}, "403 ledger"),
        ("another actor", note(job) | {6: "principal/alice"}, "403 actor"),
        ("a longer actor", note(job) | {6: "principal/trainer2"}, "403 actor"),
        ("for a person", note(job) | {7: "principal/alice"}, "403 on_behalf_of"),
        ("a vote", vote, "403 event_type"),
        ("an unlisted type", job.event(VERSION, {5: HASH, 204: {1: HASH, 2: 1}}), "403 event_type"),
        ("another model", note(job, "model/other"), "403 subject"),
        ("a longer model", note(job, "model/scorer2"), "403 subject"),
        ("a rollout of another model", rollout(job, "model/other/version/1"), "403 subject"),
        ("another key", note(job) | {8: [{1: HASH, 2: 1}]}, "403 signers"),
        ("an approval's meaning", note(job) | {8: [{1: job.key_id, 2: APPROVE}]}, "403 meaning"),
        ("a person's meaning", note(job) | {8: [{1: job.key_id, 2: RESPONSIBILITY}]}, "403 meaning"),
        ("for later", note(job) | {9: FAR_MS}, "403 time"),
        ("a stop with a wrong clock", stop(job) | {9: FAR_MS}, "ok"),
        ("no job", note(job) | {12: []}, "403 job"),
        ("another job", note(job) | {12: [job.commitment("{}")]}, "403 job"),
        ("another kind", note(job) | {12: [job.commitment(kind="comment")]}, "403 job"),
        ("a second job", note(job) | {12: [job.commitment("{}"), job.commitment()]}, "403 job"),
        ("a registration by nobody", registration(job, []), "403 authors"),
        ("a registration by another", registration(job, BOB), "403 authors"),
        ("a run by nobody", run_start(job, []), "403 authors"),
        ("a run by another", run_start(job, BOB), "403 authors"),
    ]
    for name, event, expected in rows:
        table.expect(f"{platform} {name}", job.sign(event), expected)
        if expected != "ok":
            table.expect(f"{platform} {name}, in a batch", job.sign(stop(job), event, note(job)), expected)
    table.expect(f"{platform} batch", job.sign(run_start(job, ALICE), registration(job, ALICE), note(job)), "ok")
    table.expect(f"{platform} two meanings", job.sign(note(job), rollout(job)), "403 signers")


def bodies(table: Table, job: Job) -> None:
    event = encode(note(job))
    valid = json.loads(job.body(event))
    rows = [
        (job.body(event), "ok"),
        (b"[]", "400 request"),
        (job.body(), "400 request"),
        (json.dumps(valid | {"job_salts": []}).encode(), "400 request"),
        (json.dumps(valid | {"job_salts": ["00"]}).encode(), "400 request"),
        (json.dumps(valid | {"events": ["*"]}).encode(), "400 request"),
        (json.dumps(valid | {"job_salts": [HASH.hex()]}).encode(), "403 job"),
        (job.body(event[2:] + event[:2]), "400 encoding"),
        (job.body(*[event] * 4097), "400 request"),
    ]
    for body, expected in rows:
        table.expect(f"{body[:60]!r}", outcome(job.signer.ask(job.token, "v1/sign", body)), expected)
    table.expect("no token", outcome(job.signer.ask(None)), "401 token")


def unknown_starters(table: Table, signer: Signer, issuer: Issuer, platform: str, claim: str) -> None:
    for account in ("99", "", None):
        job = Job(signer, job_token(issuer, platform, AUDIENCE, **{claim: account}))
        found = [job.facts["authors"], bool(job.facts["authors_problem"])]
        table.expect(f"{platform} starter {account}", found, [[], True])
        signed = [job.sign(event) for event in (registration(job, ALICE), run_start(job, ALICE), stop(job), note(job))]
        table.expect(f"{platform} starter {account}", signed, ["403 starter", "403 starter", "ok", "ok"])


def slow_upload(table: Table, signer: Signer, issuer: Issuer) -> None:
    """The token expires between the request's head and its body."""
    job = Job(signer, job_token(issuer, "github", AUDIENCE))
    expires = time.time() + 0.5
    body = job.body(encode(note(job)))
    with contextlib.closing(http.client.HTTPConnection(signer.config["listen"])) as connection:
        token = job_token(issuer, "github", AUDIENCE, exp=expires)
        connection.request("POST", "/v1/sign", None, {"Authorization": f"Bearer {token}", "Content-Length": len(body)})
        until(lambda: time.time() > expires, "the token expires")
        connection.send(body)
        table.expect("a slow upload", json.load(connection.getresponse()).get("check"), "expiry")


def issuer_keys(table: Table, signer: Signer, issuer: Issuer) -> None:
    job = Job(signer, job_token(issuer, "github", AUDIENCE))
    issuer.keys.insert(0, Key("RS256"))
    table.expect("a new key", job.sign(note(job), token=job_token(issuer, "github", AUDIENCE)), "ok")
    with mock.patch.object(issuer, "keys", [Key()]):
        foreign = job_token(issuer, "github", AUDIENCE)
    table.expect("a key that the issuer lacks", job.sign(note(job), token=foreign), "401 signature")
    with issuer.down():
        table.expect("an unknown key in an outage", job.sign(note(job), token=foreign), "503 issuer_keys")
        table.expect("a known key in an outage", job.sign(stop(job)), "ok")


def checks(table: Table, issuers: dict[str, Issuer]) -> None:
    entries = {platform: signer_issuer(issuer, platform, **RULE) for platform, issuer in issuers.items()}
    with Signer(*entries.values(), access_log=True).running() as signer:
        for platform, issuer in issuers.items():
            job = Job(signer, job_token(issuer, platform, AUDIENCE))
            document = DOCUMENTS[platform] | {"platform": platform}
            document |= {"cluster": issuer.url} if platform == "kubernetes" else {}
            expected = {
                "service": "trainer",
                "public_key": Path("trainer.pub").read_text(),
                "authors": ALICE,
                "authors_problem": "",
                "job": json.dumps(document, sort_keys=True, separators=(",", ":")),
            }
            table.expect(f"{platform} job", job.facts, expected)
            tokens(table, job, issuer, platform)
            events(table, job, platform)
        bodies(table, job)
        unknown_starters(table, signer, issuers["github"], "github", "actor_id")
        unknown_starters(table, signer, issuers["gitlab"], "gitlab", "user_id")
        slow_upload(table, signer, issuers["github"])
        issuer_keys(table, signer, issuers["github"])
        event = note(job)
        table.expect("a last event", job.sign(event), "ok")
        table.expect("ready", signer.monitor("readyz").status, 200)
        metrics = signer.monitor("metrics").body.decode()
    log = signer.log.read_text()
    table.expect("refusals", f"\ntally_signer_refusals_total {log.count('refused check=')}\n" in metrics, True)
    table.expect("logged", f"signed event={sha256(bytes(1) + encode(event)).hex()} type=annotation.added" in log, True)
    for part in (f"'{WORKFLOW}2', but the rule in line", "'repository_id' is '75'", "'ref_protected' is 'false'"):
        table.expect(part, any(part in line for line in log.splitlines() if "check=rule" in line), True)
    table.expect("the audience", "the claim 'aud' is 'https://tally.acme.example'" in log, True)
    table.expect("secrets in the log", [text for text in ("eyJ", job.salt.hex(), STARTER_LOGIN) if text in log], [])


def rate(table: Table, issuer: Issuer) -> None:
    with Signer(signer_issuer(issuer, "github", **RULE), signatures_per_minute=2).running() as signer:
        job, other = (Job(signer, job_token(issuer, "github", AUDIENCE, run_id=number)) for number in "12")
        table.expect("rate", [job.sign(note(job)) for _ in range(3)], ["ok", "ok", "429 rate"])
        renewed = job_token(issuer, "github", AUDIENCE, run_id="1")
        reply = signer.ask(renewed, "v1/sign", job.body(encode(note(job))))
        table.expect("a new token", (outcome(reply), 0 < int(reply.headers["Retry-After"]) <= 31), ("429 rate", True))
        table.expect("stops", {job.sign(stop(job)) for _ in range(5)}, {"ok"})
        table.expect("another job", other.sign(note(other)), "ok")


def links(table: Table, issuer: Issuer) -> None:
    """The issuers have a key file, so the signer contacts none of them."""
    rows = [
        ("github", "https://token.actions.github.example", "https://github.com/acme/"),
        ("github", "https://git.acme.example/_services/token", "https://git.acme.example/acme/"),
        ("gitlab", "https://gitlab.acme.example/", "https://gitlab.acme.example/acme/"),
    ]
    Path("keys.jwks").write_text(json.dumps(issuer.jwks()))
    entries = [
        present(signer_issuer(issuer, platform, **RULE) | {"issuer": name, "keys": "keys.jwks", "web_url": None})
        for platform, name, _ in rows
    ]
    with Signer(*entries).running() as signer:
        for platform, name, start in rows:
            url = json.loads(Job(signer, job_token(issuer, platform, AUDIENCE, iss=name)).facts["job"])["url"]
            table.expect(f"the link of {name}", url[: len(start)], start)


def held_keys(table: Table, issuer: Issuer) -> None:
    """Several threads use keys that are encrypted, or that other programs hold."""
    for backend in ("passphrase", "aws", "pkcs11"):
        if missing(backend):
            print(f"skipped {backend}: {missing(backend)} are not installed")
            continue
        folder = Path(backend).absolute()
        folder.mkdir()
        with backends(folder) as held:
            rule = RULE | {"key": str(held.key(backend, "ed25519", "trainer"))}
            with Signer(signer_issuer(issuer, "gitlab", **rule)).running() as signer, ThreadPoolExecutor(4) as pool:
                job = Job(signer, job_token(issuer, "gitlab", AUDIENCE))
                table.expect(backend, list(pool.map(job.sign, [note(job) for _ in range(4)])), ["ok"] * 4)
                if backend == "aws":
                    (folder / "trainer.held").unlink()
                    table.expect("a lost key", job.sign(note(job)), "503 key")


def slow_key(table: Table, issuer: Issuer) -> None:
    """While a key service hangs, other events are refused, but a stop waits and is signed."""
    folder = Path("slow").absolute()
    folder.mkdir()
    with backends(folder) as held:
        rule = RULE | {"key": str(held.key("aws", "ed25519", "trainer"))}
        gate, tool = folder / "gate", folder / "bin/tally-signer-aws"
        real = good("sh", "-c", "command -v tally-signer-aws").out.strip()
        os.mkfifo(gate)
        tool.write_text(f'#!/bin/sh\nif [ -p {gate} ]; then cat {gate}; rm {gate}; fi\nexec {real} "$@"\n')
        tool.chmod(0o755)
        with Signer(signer_issuer(issuer, "gitlab", **rule)).running() as signer, ThreadPoolExecutor(10) as pool:
            job = Job(signer, job_token(issuer, "gitlab", AUDIENCE))
            others = [pool.submit(job.sign, note(job)) for _ in range(9)]
            until(lambda: any(other.done() for other in others), "the ninth request is refused")
            stopped = pool.submit(job.sign, stop(job))
            table.expect("described meanwhile", outcome(signer.ask(job.token)), "ok")
            gate.write_text("")
            table.expect("a slow key", sorted(other.result() for other in others), ["503 busy"] + ["ok"] * 8)
            table.expect("a stop with a slow key", stopped.result(), "ok")


def settings(table: Table, issuer: Issuer) -> None:
    def entry(platform: str, claims: Fields | None = None, **rule: Any) -> Fields:
        return signer_issuer(issuer, platform, **RULE | rule, claims=present(RULE_CLAIMS[platform] | (claims or {})))

    any_tag = {"workflow_ref": WORKFLOW.replace("heads/main", "tags/*")}
    in_production = {"ref_protected": None, "environment": "production"}
    github = entry("github")
    rows: list[tuple[Signer, str]] = [
        *((Signer(entry(platform)), "") for platform in RULE_CLAIMS),
        (Signer(entry("github", {"repository_id": None})), "'repository_id'"),
        (Signer(entry("github", {"repository_id": "7*"})), "'repository_id'"),
        (Signer(entry("github", {"repository_owner_id": None})), "'repository_owner_id'"),
        (Signer(entry("github", {"workflow_ref": None})), "requires 'workflow_ref'"),
        (Signer(entry("github", {"workflow_ref": "acme/*", "environment": "a"})), "requires 'workflow_ref'"),
        (Signer(entry("github", any_tag)), "whoever can push"),
        (Signer(entry("github", any_tag | {"environment": "*"})), "whoever can push"),
        (Signer(entry("github", any_tag | {"environment": "production"})), ""),
        (Signer(entry("github", any_tag | {"ref_protected": "true"})), ""),
        (Signer(entry("gitlab", {"project_id": None})), "'project_id'"),
        (Signer(entry("gitlab", {"namespace_id": None})), "'namespace_id'"),
        (Signer(entry("gitlab", {"ref_protected": "false"})), "whoever can push"),
        (Signer(entry("gitlab", in_production)), "whoever can push"),
        (Signer(entry("gitlab", in_production | {"environment_protected": "true"})), ""),
        (Signer(entry("kubernetes", {"namespace": None})), "requires 'namespace'"),
        (Signer(entry("kubernetes", {"service_account": "*"})), "without a '*'"),
        (Signer(entry("kubernetes", {"service_account_uid": None})), ""),
        (Signer(entry("kubernetes", authors=None)), "requires 'authors'"),
        (Signer(entry("kubernetes") | {"people": {STARTER_ID: "alice"}}), "remove 'people'"),
        (Signer(entry("github", authors=["alice"])), "remove 'authors'"),
        (Signer(github | {"people": {STARTER_LOGIN: "alice"}}), "the account's number"),
        (Signer(github | {"rules": github["rules"] * 2}), "never applies"),
        (Signer(github | {"issuer": "http://issuer.example"}), "https URL"),
        (Signer(github, github), "appears twice"),
        (Signer(entry("github", events=["approval.granted"])), "cannot be delegated"),
        (Signer(entry("github", events=["training"])), "neither an event type"),
        (Signer(entry("github", subjects=["scorer"])), "not the start of a subject"),
        (Signer(entry("github", service="alice")), "its key belongs to trainer"),
        (Signer(entry("github", key="absent")), "absent"),
        (Signer(github, audience="signer"), "'audience' must be"),
        (Signer(github, audience=AUDIENCE + "/"), "'audience' must be"),
        (Signer(github, listen="0.0.0.0:7710"), "requires HTTPS"),
    ]
    for number, (signer, fault) in enumerate(rows):
        result = run(*signer.command(), "--check")
        found = result.status != 0, fault in result.err, len(result.err.splitlines())
        table.expect(f"setting {number} ({result.err})", found, (bool(fault), True, int(bool(fault))))


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), Table() as table:
        good("tally", "keygen", "--name=trainer", "--out=trainer")
        with Issuer() as github, Issuer() as gitlab, Issuer() as kubernetes:
            settings(table, github)
            rate(table, github)
            links(table, github)
            held_keys(table, gitlab)
            slow_key(table, gitlab)
            checks(table, {"github": github, "gitlab": gitlab, "kubernetes": kubernetes})


main()
