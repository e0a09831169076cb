#!/usr/bin/env python3
"""Goal: users of a release go on with what they have: data directory, keys, configuration, policy, trust file, receipts, exported
log. Method: each release left a ledger of one node in a folder here, as docs/story.md ends. Today's programs open it, answer the
same questions with all that the release answered, record what users type, and audit it. Then they upgrade the ledger to
the newest feature level, check its artifacts again and audit all of it.

test_ledger.py DIR     write the answers of these programs about the ledger in DIR there (tests/released/make)"""
import contextlib
import glob
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "process"))
import history
import level_5
import level_6
import level_7
import level_8
from runner.soft_passkey import SoftPasskey
from support import check, good, run, until

ADMINS = ["--key=keys/bank-admin", "--with=keys/authority-admin"]
PEOPLE = {"admin": "bank-admin", "admin2": "authority-admin", "approver": "risk-officer", "reviewer": "validator",
          "reviewer2": "loan-officer"}
RECORDER = history.Recorder(lambda line: good("tally", *line), lambda role: "keys/" + PEOPLE.get(role, role))
GRACE_OVER = {"in-grace": history.WITHDRAWN}  # the ledgers were written more than a grace period ago
VERSION = "--subject=model/scorer/version/2"
# JSON keys and identifiers are frozen, but the wording of explanations is not: a released pattern, and its replacement.
REWORDED = {
    "rests on a stolen key": "depends on a compromised key",
    r"was measured on (\S+), on which the version was trained":
        r"used test data that overlap or derive from the training data \1",
    "granted anew": "granted again",
    r": all (\d+) lead to the root that was signed": r" is covered: all \1 records hash to the signed root",
    r"until ([\d-]+) only: data that they learned from are": r"the artifact may run only until \1: its training data are",
    "the newest one is too old": "the newest evaluation is too old",
    "no report is about these bytes": "this artifact has no monitoring report",
    "this person's approval would not count: the role is missing, or the policy excludes who trained, registered or asked":
        "the vote would not count, because the approver lacks the required role or is excluded by the policy, "
        "for example as an author or a requester",
    '"a rule of the policy in force"': '"a rule of the policy in force denies the event"',
    "these bytes are (revoked|in quarantine)": r"this artifact is \1",
    "built on bytes that are revoked": "this artifact is built from a revoked input",
    "tally report bundle --subject=": "tally report bundle --version=",  # a question with an option's former spelling
}
QUESTIONS = [
    "tallyd config --config=every_key.yaml",
    "tally policy test policies/default.yaml policies/default.cases.yaml --json",
    "tally get --index=77 --json",
    "tally get %s --json" % VERSION,
    "tally log %s --json" % VERSION,
] + ["tally report %s --from-log=log --json" % report for report in (
    "access", "breakglass", "bundle --version=scorer/2", "changes", "compromised", "compute", "denied", "derived --base=base/tiny-llama-1.1b",
    "exports", "live", "overdue --at=2100-01-01", "times --threshold=1")]
TYPED = {
    "tally model create --key=keys/author --model=later --owner=author --risk-tier=low --out=later.tlog-proof": 0,
    "tally verify --proof=later.tlog-proof": 0,
    "tally verify --proof=model-scorer-version-2.version.registered.tlog-proof --adapter=v2": 0,
    "tally evaluate --key=keys/evaluator --version=scorer/2 --category=safety --suite=later --tests=tests --result=passed": 0,
    "tally request --key=keys/author --version={version} --environment=production": 0,
    "tally approve --key=keys/author --version={version}": 16,
    "tally deploy retire --key=keys/deployer --endpoint={endpoint}": 0,
    "tally export log": 0,
    "tally audit --from-log=log": 0,
}
RECIPE = """models: [customer-*]
environment: production
service: pipeline
expires: 90d
bases: [sound-base]
code: [trainer]
data: [sound-data]
suites: [{category: safety, suite: refusal, tests: sound-data, metrics: [{name: refused, at_least: 0.9}]}]
"""
LEVEL_4 = [
    "principal register {admins} --principal=pipeline --kind=service",
    "key enrol {admins} --principal=pipeline --public-key=keys/pipeline.pub",
    "role grant {admins} --principal=pipeline --role=author",
    "principal update {admins} --principal=pipeline --responsible=author",
    "code register --key=keys/steward --code=trainer sound-data",
    "principal name {admins} --principal=author --name=Author",
    "delegation grant --key=keys/author --principal=pipeline --scope=model --events=train --expires=90d",
    "model create --key=keys/pipeline --model=customer-1 --owner=author --risk-tier=low",
    "policy publish {admins} --policy=default --file=with-recipes.yaml",
    "recipe propose --key=keys/author --recipe=customers --file=recipe.yaml",
    "recipe approve --key=keys/risk-officer --recipe=customers",
    "policy publish {admins} --policy=default --file=policy.yaml",
    "evaluate --key=keys/evaluator --version=fine/1 --category=quality --suite=accuracy --tests=sound-data --result=measured "
    "--metrics=exact_match=0.9",
    "append --key=keys/bank-admin --with=keys/authority-admin,keys/risk-officer passkey.json",
]


@contextlib.contextmanager
def node():
    """The ledger in this folder runs, on a network of its own and with a certificate of today."""
    net = "127.%d.%d." % (random.randint(20, 219), random.randint(2, 251))
    released = re.search(r"TALLY_NET=([\d.]+\.)0/24", pathlib.Path("env").read_text())[1]
    for path in pathlib.Path("env"), pathlib.Path("n1.yaml"):
        path.write_text(path.read_text().replace(released, net))
    os.environ.update(line.removeprefix("export ").split("=", 1) for line in pathlib.Path("env").read_text().splitlines())
    good("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=tally",
         "-addext", "subjectAltName=DNS:tally", "-keyout", "n1.tls.key", "-out", "n1.tls.crt")
    shutil.copy("n1.tls.crt", "members.crt")
    with open("n1.log", "w", encoding="utf-8") as log:
        process = subprocess.Popen(["tallyd", "run", "--config=n1.yaml"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        until(lambda: '"leader": "n1"' in run("tally", "cluster", "status", "--timeout=2", "--json").out, "the node leads")
        yield
    except SystemExit:
        print(pathlib.Path("n1.log").read_text())
        raise
    finally:
        process.terminate()
        process.wait()


def reworded(text):
    """The answers of a release, with its prose replaced by the equivalent sentences in REWORDED."""
    for old, new in REWORDED.items():
        text = re.sub(old, new, text)
    return text


def answer(question):
    """Exit status and what was said: JSON values, or a set of lines."""
    result = run(*question.split())
    if "--json" in question:
        return [result.status, json.loads("[%s]" % result.out.replace("\n{", ",{"))]
    return [result.status, dict.fromkeys(result.out.splitlines(), "")]


def changed(old, new, at=""):
    """Where `new` does not say what `old` said. It may say more: objects may have got members."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key, value in old.items():
            yield from changed(value, new.get(key), "%s.%s" % (at, key))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for number, value in enumerate(old):
            yield from changed(value, new[number], "%s[%d]" % (at, number))
    elif old != new:
        yield "%s was %s, is %s" % (at, json.dumps(old), json.dumps(new))


def differences(question, old):
    """Where today's answer does not say what the release said. Some answers differ in other ways."""
    # The release listed only the newest of the suites that are too old, and no data set whose files another contains.
    if " report overdue " in question or " report bundle " in question:
        rows = answer(question)[1][0]["rows"]
        by_policy = {row["event_hash"] for row in rows if row.get("limit") == "policy"}
        for row in old[1][0]["rows"]:
            if row["event_hash"] in by_policy:  # the release took the due date from --max-age
                del row["due"], row["late_by"]
        return ["no row %s" % row for row in old[1][0]["rows"] if all(any(changed(row, new)) for new in rows)]
    if " report live " in question and "moment" in old[1][0]["covers"]:  # its moment is the clock now, and it has more warnings
        rows = answer("%s --on=%s" % (question, old[1][0]["covers"]["moment"][:10]))[1][0]["rows"]
        for before, row in zip(old[1][0]["rows"], rows, strict=True):
            row["warning"] = row["warning"][:len(before["warning"])]
            for key in "observations", "observed_running_ms", "not_observed_ms":  # they run until that moment
                before.pop(key, None)
        return list(changed(old[1][0]["rows"], rows))
    if " report derived " in question and "answers" in old[1][0]["rows"][0]:  # they depend on the clock
        then = answer("%s --at=%s" % (question, old[1][0]["covers"]["newest_record"]))
        return list(changed(old[1][0]["rows"], then[1][0]["rows"]))
    if question == "tally verify evidence --json":  # the release still said yes after the grace period had ended
        for verdict in old[1][0].get("verdicts", []):
            if "data_withdrawal" in verdict["warnings"]:
                verdict.update(may_run=False, reason="verdict_expired")
    return list(changed(old, answer(question)))


def variants():
    """A policy that was released, and is not the one of today, is known as an earlier variant: explain/builtin_policies.c."""
    for file in glob.glob("policies/*.yaml"):
        name = pathlib.Path(file).stem
        if "." in name:
            continue
        publish = ["tally", "policy", "publish", *ADMINS, "--policy=" + name]
        good(*publish, "--file=" + file)
        told = "policy/%s is an earlier variant" % name in run("tally", "status").err
        same = "unchanged" in good(*publish).out
        check(told != same, "nobody is told that policy/%s has a newer variant" % name)


def feature_level():
    return good("tally", "cluster", "status", "--json").json()["nodes"][0]["feature_level"]


def upgrade():
    """Raise the feature level until it is the newest."""
    while not good("tally", "cluster", "upgrade", *ADMINS, "--json").json()["already"]:
        pass


def notify():
    """The notifier has a message for each event of the release."""
    events = sum("event" in json.loads(line) for line in good("tally", "log", "--json").out.splitlines())
    target = {"name": "all", "start": "beginning", "command": [shutil.which("tee"), "-a", "messages"],
              "types": ["request", "finding", "failure", "breach", "denial", "question", "answer", "record"]}
    pathlib.Path("notify.yaml").write_text(json.dumps({"state": "notified", "targets": [target]}))
    messages = pathlib.Path("messages")
    messages.touch()
    with subprocess.Popen(["tally", "notify", "--config=notify.yaml"]) as process:
        try:
            until(lambda: process.poll() is not None or messages.read_text().count("\n") == events, "every message")
        finally:
            process.terminate()
    check(process.returncode == 0, "tally notify: exit status %d" % process.returncode)


def go_on(archive):
    """Use the ledger of one release."""
    with tempfile.TemporaryDirectory(prefix="tally-released-") as folder:
        os.chdir(folder)
        good("tar", "-xJf", archive)
        good("tallyd", "check", "--data=n1.data")
        with node():
            for question, old in json.loads(reworded(pathlib.Path("answers.json").read_text())).items():
                faults = differences(question, old)
                check(not faults, "another answer than that of %s: %s\n%s" % (archive.parent.name, question, "\n".join(faults[:9])))
            has_history = os.path.isdir("fine")  # a release with status proofs
            if has_history:
                history.check_answers("tally", history.answers_at(feature_level()) | GRACE_OVER)
            if os.path.isdir("assistant-1"):  # a release with level 5
                level_5.check_answers()
            if level_6.exists():
                level_6.check_answers()
            if level_7.exists():
                level_7.check_answers()
            if level_8.exists():
                level_8.check_answers()
            names = {"version": "unapproved/1", "endpoint": "east"} if has_history else {"version": "scorer/1", "endpoint": "north"}
            for command, status in TYPED.items():
                result = run(*command.format(**names).split())
                check(result.status == status, "%s: exit status %d, not %d\n%s" % (command, result.status, status, result.text))
            notify()
            variants()
            upgrade()
            if has_history:
                history.check_answers("tally", history.LEVEL_4_ANSWERS | GRACE_OVER)
                history.check_proofs("tally", "tally", history.LEVEL_4_ANSWERS | GRACE_OVER)
                history.check_endpoint_proofs("tally")
            if os.path.isdir("assistant-1"):
                level_5.check_answers()
            if level_6.exists():
                good("tally", "policy", "publish", *ADMINS, "--policy=default")
                level_6.go_on(RECORDER)
            if level_7.exists():
                level_7.go_on(RECORDER)
            if level_8.exists():
                level_8.go_on(RECORDER)
            variants()
            good("tally", "export", "upgraded-log")
            good("tally", "audit", "--from-log=upgraded-log")
            good("parity", "upgraded-log", os.environ["TALLY_TRUST"], 8, timeout=1200)  # slow with sanitizers
        good("tallyd", "check", "--data=n1.data")
        os.chdir(HERE)


def record_level_4():
    """Add the kinds of keys and the events that level 4 introduced, so that later releases must decide them again."""
    good("tally", "keygen", "--name=pipeline", "--type=p256", "--out=keys/pipeline")
    policy = pathlib.Path("policies/pipeline.yaml").read_text()
    pathlib.Path("with-recipes.yaml").write_text(re.sub(r"(?m)^(\w+): pipeline$", r"\1: default", policy))
    pathlib.Path("recipe.yaml").write_text(RECIPE)
    pathlib.Path("passkey.json").write_text(json.dumps(SoftPasskey("keys/passkey.pem", "es256").enrolment("risk-officer")))
    for line in LEVEL_4:
        good("tally", *line.format(admins=" ".join(ADMINS)).split(), "--ack=committed")


def record_history():
    """Add findings, overrides and deployments to the ledger of the story, and keep a status proof of each artifact."""
    for who in "validator", "loan-officer":
        good("tally", "role", "grant", *ADMINS, "--principal=" + who, "--role=reviewer")
    history.record(RECORDER.tally, RECORDER.key)
    record_level_4()
    level_5.record(RECORDER)
    level_6.record(RECORDER)
    level_7.record(RECORDER)
    level_8.record(RECORDER)
    history.check_proofs("tally", "tally", history.answers_at(feature_level()))


def main():
    if len(sys.argv) > 1:
        os.chdir(sys.argv[1])
        receipts = ["tally verify --proof=%s --json" % receipt for receipt in sorted(glob.glob("*.tlog-proof"))]
        receipts += ["tally verify --environment=production --max-age=36500d %s.status %s --json" % (folder, folder)
                     for folder in history.RELEASED_ANSWERS if folder not in GRACE_OVER]
        with node():
            record_history()
            receipts += ["tally verify %s --json" % os.path.dirname(page) for page in sorted(glob.glob("*/evidence.html"))]
            of_levels = level_5.questions() + level_6.questions() + level_7.questions() + level_8.questions()
            answers = {question: answer(question) for question in QUESTIONS + receipts + of_levels}
        pathlib.Path("answers.json").write_text(json.dumps(answers, indent=1))
        return
    archives = sorted(HERE.glob("*/ledger.tar.xz"))
    check(archives, "no release left a ledger")
    for archive in archives:
        go_on(archive)
        print("the ledger of %s works as it did" % archive.parent.name)


main()
