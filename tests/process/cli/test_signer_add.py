#!/usr/bin/env python3
"""Goal: `tally signer add` sets up a service with one further signature, is safe to repeat, and prints working rules.

Method: it runs in a sandbox with the policy `pipeline`, which needs two administrators. The programs that read the
printed rules get them as they are.
"""

import re
import shlex
import sys
import textwrap
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from oidc_issuer import AUDIENCE, Fields, Issuer
from runner.http_api import sandbox
from runner.sign_in import OK, UNAUTHORIZED, Server
from support import Result, check, good, run, until

INVALID, MALFORMED, IO, CONFLICT, DENIED, SIGNERS = 1, 2, 11, 13, 16, 25
WORKFLOW = "acme/scorer/.github/workflows/release.yml@refs/heads/main"
CLAIMS = f"repository_id=74,repository_owner_id=65,workflow_ref={WORKFLOW}"
EVENTS = ["principal.registered", "key.enrolled", *["role.granted"] * 2, "principal.updated", "delegation.granted"]


def add(service: str, *flags: str, status: int = 0, **changes: Any) -> Result:
    """Run the command. An option whose value is None is left out."""
    options = {
        "key": "alice",
        "with_": "bob",
        "service": service,
        "service_key": service,
        "roles": "author,evaluator",
        "scope": "model/scorer,dataset",
        "events": "train,evaluate",
        "expires": "90d",
        "platform": "github",
        "claims": CLAIMS,
    } | changes
    words = [f"--{name.strip('_').replace('_', '-')}={value}" for name, value in options.items() if value is not None]
    result = run("tally", "signer", "add", *words, *flags)
    check(result.status == status, f"{words} {flags}: exit {result.status}\n{result.text}")
    return result


def state() -> tuple[str, list[Path]]:
    return good("tally", "log", "--json").out, sorted(Path().iterdir())


def run_next(result: Result, key: str) -> Result:
    line = re.findall(r"[Nn]ext: (?:.* runs?: )?(.*)", result.text)[0]
    return good(*shlex.split(line.replace("--key=FILE", "")), "--key=" + key)


def works_unattended(service: str) -> bool:
    Path(service + ".jsonl").write_text(service)
    words = f"--key={service}", f"--dataset={service}", "--licence=mit", service + ".jsonl"
    return run("tally", "dataset", "register", *words).status == 0


def with_both_keys() -> None:
    before = state()
    planned = add("trainer", "--dry-run", "--json").json()
    check([step["event"] for step in planned["events"]] == EVENTS and not planned["complete"], planned)
    check(state() == before, "the dry run has changed something")
    done = add("trainer", "--json").json()
    check(done["complete"] and done["responsible"] == "principal/alice", done)
    check(all(step["index"] for step in done["events"]), done)
    check(done["signer_rule"] == planned["signer_rule"], "the dry run has printed another rule")
    receipts = list(Path().glob("principal-trainer.*"))
    check(len(receipts) == len(EVENTS), receipts)
    for receipt in receipts:
        good("tally", "verify", receipt)
    check(works_unattended("trainer"), "the service cannot work")

    before = state()
    again = add("trainer", "--json", key="bob", with_="alice").json()
    check(again["complete"] and not again["events"] and state() == before, again)
    wider = add("trainer", "--json", roles="author,deployer", events="train,release", service_key="trainer.pub").json()
    check([step["event"] for step in wider["events"]] == ["role.granted", "delegation.granted"], wider)
    check(wider["signer_rule"]["key"] == "trainer", wider)
    alone = add("trainer", "--json", with_="bob.pub", events="deploy").json()
    check([step["event"] for step in alone["events"]] == ["delegation.granted"], "a delegation needs no cosigner")


def with_an_absent_signer() -> None:
    log = state()[0]
    waiting = add("later", with_="bob.pub", status=SIGNERS)
    pending = Path("later.signer-add.pending")
    check(f"put the signed file back at {pending}" in waiting.err, waiting.err)
    unsigned = pending.read_bytes()
    add("later", with_="bob.pub", status=SIGNERS)
    add("later", with_="bob.pub", roles="author", status=CONFLICT)
    check(run("tally", "sign", "--key=carol", pending).status == SIGNERS, "another key has signed")
    check(run("tally", "append", "--ack=committed", pending).status == SIGNERS, "a part of the batch was taken")
    preview = good("tally", "sign", "--dry-run", "--json", pending).json()
    check([event["event"] for event in preview["events"]] == EVENTS[:-1] and preview["verdict"] == "allow", preview)
    check(pending.read_bytes() == unsigned and state()[0] == log, "something was signed or recorded")

    Path("altered").write_bytes(unsigned.replace(b"evaluator", b"responder"))
    altered = run("tally", "sign", "--key=bob", "altered")
    check(altered.status != 0 and "signature" in altered.err and not altered.out, altered.text)

    shown = run_next(waiting, "bob").out
    check(all(word in shown for word in ["alice adds the service later", "evaluator", "principal/alice"]), shown)
    signed = pending.read_bytes()
    add("later", with_="bob.pub")
    check(works_unattended("later") and not pending.exists(), "the service cannot work")

    # The command is interrupted after it has sent the batch, and before it has saved the last receipt.
    finished = state()
    pending.write_bytes(signed)
    Path("principal-later.principal.updated.tlog-proof").unlink()
    add("later", with_="bob.pub")
    check(state() == finished, "the repeated command has not only completed the receipts")


def with_another_responsible_person() -> None:
    good("tally", "keygen", "--name=theirs", "--out=theirs", "--type=p256")
    key = Path("theirs").read_bytes()
    run_next(add("theirs", responsible="bob", scope="model/customer-*,dataset", status=SIGNERS), "bob")
    done = add("theirs", "--json", scope="model/customer-*,dataset").json()
    check(done["complete"] and done["responsible"] == "principal/bob" and not done["events"], done)
    check(done["access_rule"]["scope"] == "dataset,model", done)
    check(Path("theirs").read_bytes() == key and works_unattended("theirs"), "the existing key was not used")


def refusals() -> None:
    good("tally", "key", "revoke", "--key=alice", "--principal=later", "--public-key=later.pub")
    good("tally", "principal", "suspend", "--key=alice", "--principal=theirs", "--cause=investigation")
    before = state()
    rows: list[tuple[str, dict[str, str | None], int, str]] = [
        ("new", {"with_": None}, DENIED, "two_admins"),
        ("new", {"roles": "author,wizard"}, DENIED, "role_unknown"),
        ("new", {"responsible": "nobody"}, DENIED, "responsible_absent"),
        ("new", {"service_key": "carol.pub"}, INVALID, "is named 'carol'"),
        ("new", {"platform": "jenkins"}, INVALID, "--platform"),
        ("new", {"claims": "repository=acme/scorer"}, INVALID, "repository_id"),
        ("new", {"authors": "alice"}, INVALID, "remove 'authors'"),
        ("new", {"platform": "kubernetes", "claims": "namespace=a,service_account=b"}, INVALID, "requires 'authors'"),
        ("new", {"service_key": "absent/new"}, IO, "--service-key"),
        ("new", {"expires": "400d"}, INVALID, "366 days"),
        ("new", {"events": "approval.granted"}, INVALID, "approval.granted"),
        ("new", {"scope": "models"}, INVALID, "models"),
        ("new", {"claims": "repository_id"}, INVALID, "NAME=VALUE"),
        ("new", {"claims": CLAIMS + ",repository_id=75"}, INVALID, "twice"),
        ("carol", {"service_key": "new"}, INVALID, "is a person"),
        ("trainer", {"service_key": "new"}, INVALID, "already has a key"),
        ("later", {}, INVALID, "revoked"),
        ("theirs", {}, INVALID, "suspended"),
    ]
    for service, changes, status, words in rows:
        result = add(service, status=status, **changes)
        check(words in result.err, f"{changes}: {result.text}")
    check(state() == before, "a refused command has changed something")


def printed_rules(
    issuer: Issuer, platform: str, claims: Fields, token: Fields, *refused: Fields, **options: str
) -> None:
    """The rule binds `claims`, which a token has if it has the claims `token`. Each of `refused` changes those."""
    service = "on-" + platform
    printed = add(service, platform=platform, claims=",".join(map("=".join, claims.items())), **options).out
    _, signer_rule, access_rule = (textwrap.indent(part, "    ") for part in printed.split("---\n"))
    head = "listen: 127.0.0.1:7710\naudience: https://signer.test\ntrust: ledger.trust\n"
    entry = f"  issuers:\n  - issuer: {issuer.url}\n    %s\n    rules:\n"
    Path("signer.yaml").write_text(head + textwrap.dedent(entry % f"platform: {platform}" + signer_rule))
    good("tally", "signer", "--config=signer.yaml", "--check")

    server = Server(access=None)
    server.yaml = "access:\n oidc:\n" + entry % f"audience: {AUDIENCE}" + access_rule
    with server.running():
        until(lambda: server.status(issuer.bearer(**token)) == OK, "the rule admits the job")
        check(server.status(issuer.bearer()) != OK, "the rule admits another job")
        for changes in refused:
            check(server.status(issuer.bearer(**token | changes)) == UNAUTHORIZED, f"the rule admits {changes}")
        good("tally", "principal", "suspend", "--key=alice", f"--principal={service}", "--cause=investigation")
        until(lambda: server.status(issuer.bearer(**token)) == UNAUTHORIZED, "the suspension ends the access")


def main() -> None:
    with sandbox():
        good("tally", "policy", "publish", "--key=alice", "--with=bob", "--policy=pipeline")
        with_both_keys()
        with_an_absent_signer()
        with_another_responsible_person()
        refusals()
        with Issuer() as issuer:
            claims = dict(pair.split("=") for pair in CLAIMS.split(","))
            claims |= {"environment": 'null: "a" #b \\n\n- \u0085 \u00e9 \U0001f600', "yes": "0x10"}
            push = claims | {"event_name": "push", "ref": "refs/heads/main"}
            others = [{"event_name": name} for name in ("pull_request_target", "workflow_run", None)]
            printed_rules(issuer, "github", claims, push, *others, {"ref": "refs/pull/1/merge"})
            claims = {"project_id": "20", "namespace_id": "72", "ref_protected": "true"}
            manual = claims | {"pipeline_source": "web", "ref_path": "refs/heads/main"}
            others = [{"pipeline_source": "merge_request_event"}, {"job_project_id": "21"}]
            printed_rules(issuer, "gitlab", claims, manual, *others)
            pod = {"kubernetes.io": {"namespace": "ml", "serviceaccount": {"name": "train", "uid": "7"}}}
            claims = {"namespace": "ml", "service_account": "train", "service_account_uid": "7"}
            printed_rules(issuer, "kubernetes", claims, pod, authors="alice,bob")


main()
