#!/usr/bin/env python3
"""A service works with its own key alone while a delegation covers its events, and not otherwise."""

import json
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, check, good, until

POLICY = """
name: delegating
roles: [admin, approver, auditor, author, deployer, evaluator]
environments: [production]
rules:
  - {id: 1100, permit: anybody}
  - id: 1101
    require: another_approves
    events: [stage.transitioned]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author]}
  - id: 1102
    require: quarantined_by_an_approver
    events: [version.quarantined]
    clauses:
      - approvals: {role: [approver], count: 1, meaning: [author, responsibility, approve]}
  - id: 1103
    require: deprecated_by_an_approver
    events: [version.deprecated]
    clauses:
      - actor_role: [approver]
"""


class Story:
    def __init__(self, cluster):
        self.cluster, self.models = cluster, 0

    def tried(self, who, line):
        words = [*line.split(), "--key=" + self.cluster.key(who), "--ack=committed"]
        return self.cluster.tally(*words, cwd=self.cluster.dir)

    def does(self, who, line):
        result = self.tried(who, line + " --json")
        check(result.status == 0, f"{who}: {line}\n{result.text}")
        return result.json()

    def fails(self, who, line, *texts):
        result = self.tried(who, line)
        check(result.status != 0, f"{who}: {line} was allowed")
        check(all(text in result.text for text in texts), f"{line}: {texts}\n{result.text}")

    def asks(self, line):
        result = self.cluster.tally(*line.split(), "--json")
        check(result.status == 0, f"{line}\n{result.text}")
        return result.json()

    def audits(self, line):
        env = self.cluster.env
        log = ("--from-log=" + self.cluster.urls[0], "--trust=" + env["TALLY_TRUST"])
        return good("tally", *line.split(), *log, "--ca=" + env["TALLY_CA"]).out

    def creation(self):
        self.models += 1
        return f"model create --model=team-{self.models} --owner=author --risk-tier=low"

    def works(self):
        return self.does("ci", self.creation())

    def is_stopped(self, *texts):
        self.fails("ci", self.creation() + " --record-denial", "responsibility", *texts)

    def grant(self, who="approver", terms="--scope=model/team-* --events=train --expires=90d"):
        return self.does(who, "delegation grant --principal=ci " + terms)

    def statuses(self):
        return [one["status"] for one in self.asks("delegation list --all")["delegations"]]


def set_up(story):
    folder = Path(story.cluster.dir)
    good(Path(SOURCE, "cluster/sample-adapter"), folder / "adapter")
    (folder / "base").mkdir()
    (folder / "base/weights").write_text("w")
    for name, kind in (("ci", "service"), ("second", "human")):
        good("tally", "keygen", "--name=" + name, "--out=" + story.cluster.key(name))
        story.does("admin", f"principal register --principal={name} --kind={kind}")
        story.does("admin", f"key enrol --principal={name} --public-key=keys/{name}.pub")
    story.does("admin", "role grant --principal=second --role=approver")
    story.does("admin", "environment register --environment=production --kind=production")
    story.does("author", "base register --base=tiny-llama base")


def granting(story):
    grant = "delegation grant --principal=ci --scope=model --events=train --expires=90d"
    story.is_stopped("nobody is responsible", "principal update --principal=ci")
    story.fails("approver", grant, "delegation_not_yours")
    story.does("admin", "principal update --principal=ci --responsible=approver")
    story.is_stopped("no current delegation", "principal/approver can run: tally delegation grant")
    for who in ("admin", "ci"):
        story.fails(who, grant, "delegation_not_yours")
    story.fails("approver", grant.replace("90d", "367d"), "delegation_expiry")
    story.fails("approver", grant.replace("90d", "-1h"), "delegation_expiry")
    story.fails("approver", grant.replace("=model", "=*"), "--scope")
    for name in ("approval.granted", "role.granted", "version.released", "evaluation.retracted"):
        story.fails("approver", grant.replace("train", name), "cannot be delegated")
        terms = {"scopes": ["model"], "types": [name], "expires_ms": 1}
        event = {"subject": "principal/ci", "delegation_granted": terms}
        check("delegation_type" in story.cluster.append("approver", event).text, name)


def working(story):
    events = "train,release,version.quarantined,version.deprecated"
    grant = story.grant(terms=f"--scope=model/scorer --events={events} --expires=90d")
    story.does("ci", "model create --model=scorer --owner=author --risk-tier=low")
    made = story.does("ci", "register --model=scorer --version=1 --base=base/tiny-llama adapter")
    story.cluster.wait()
    explained = json.loads(story.audits(f"policy explain --index={made['index']} --json"))
    check(explained["delegation_index"] == grant["index"], explained)
    creation = "model create --model=scorer-2 --owner=author --risk-tier=low"
    story.fails("ci", creation, "does not cover model/scorer-2", "--scope='model/scorer-2'")
    story.fails("ci", "model archive --model=scorer --cause=unused", "does not cover the event type")
    story.fails("ci", "role grant --principal=ci --role=admin", "cannot be delegated")

    # The giver is an author, but lends neither a signature nor a role.
    story.fails("ci", "quarantine --version=scorer/1 --cause=safety", "quarantined_by_an_approver")
    story.fails("ci", "deprecate --version=scorer/1 --cause=age", "deprecated_by_an_approver")
    where = " --version=scorer/1 --environment=production"
    story.does("ci", "request" + where)
    story.fails("approver", "approve" + where, "vote_void")
    story.fails("ci", "promote" + where, "another_approves")
    story.does("second", "approve" + where)
    story.does("ci", "promote" + where)

    # A deployment needs both its endpoint and its version in the scope.
    endpoint = "--endpoint=api --environment=production --kind=online"
    story.does("deployer", "endpoint register " + endpoint)
    story.fails("author", "delegation revoke --principal=ci", "delegation_not_yours")
    story.does("approver", "delegation revoke --principal=ci")
    story.grant(terms="--scope=endpoint --events=deploy --expires=90d")
    story.fails("ci", "deploy start --endpoint=api --version=scorer/1", "not cover model/scorer")
    story.does("admin", "delegation revoke --principal=ci")
    return grant


def no_authority(story):
    """A giver is not a maker, so the inputs that the giver names end no approval."""
    Path(story.cluster.path("data")).mkdir()
    Path(story.cluster.path("data/rows")).write_text("rows")
    story.does("approver", "dataset register --dataset=other --licence=mit data")
    for model, inputs in (("copy", "--trained-on=other"), ("later", "")):
        story.does("approver", f"model create --model={model} --owner=author --risk-tier=low")
        version = f"--model={model} --version=1 --base=base/tiny-llama {inputs}"
        story.does("approver", f"register {version} adapter")
    where = " --version=later/1 --environment=production"
    for who, command in (("author", "request"), ("second", "approve"), ("author", "promote")):
        story.does(who, command + where)
    story.does("author", "dataset quarantine --dataset=other --cause=privacy")
    question = f"check --unverified {where} --json adapter".split()
    answer = story.cluster.tally(*question, cwd=story.cluster.dir)
    check(answer.status == 0 and "outside_finding" in answer.text, answer.text)


def ending(story):
    revoked = story.grant()["event_hash"]
    story.works()
    story.does("approver", "delegation revoke --principal=ci")
    story.is_stopped("was revoked on", "--scope='model/team-*'")
    again = "delegation revoke --principal=ci --delegation=" + revoked
    story.fails("approver", again, "delegation_absent")

    story.grant()
    story.does("admin", "principal suspend --principal=approver --cause=investigation")
    story.is_stopped("its giver was suspended")
    check(story.asks("status")["delegations_at_risk"][0]["status"] == "giver_suspended", "status")
    story.does("admin", "principal reinstate --principal=approver")
    story.is_stopped("has lapsed, because its giver was suspended")
    story.cluster.wait()
    for report in ("overdue", "access"):
        check("lapsed, because" in story.audits("report " + report), f"report {report} shows it")
    story.does("approver", "delegation revoke --principal=ci")
    story.grant()
    story.does("admin", "principal suspend --principal=ci --cause=investigation")
    story.fails("ci", story.creation(), "suspended")
    story.does("admin", "principal reinstate --principal=ci")
    story.does("admin", "principal update --principal=ci --responsible=approver")
    story.works()

    story.does("admin", "principal update --principal=ci --responsible=author")
    story.does("admin", "principal update --principal=ci --responsible=approver")
    story.is_stopped("the responsible person was changed")
    check(story.statuses() == ["revoked"] * 4 + ["giver_replaced"], story.statuses())


def expiring(story):
    for number in range(15):
        story.grant(terms=f"--scope=dataset/d{number} --events=train --expires=90d")
    story.grant(terms="--scope=model/team-* --events=train --expires=3s")
    story.works()
    grant = "delegation grant --principal=ci --scope=code --events=train --expires=90d"
    story.fails("approver", grant, "delegation_limit")
    check(len(story.asks("status").get("delegations_at_risk", [])) <= 1, "a fresh delegation is at risk")
    until(lambda: story.statuses()[-1] == "expired", "the delegation expires")
    story.is_stopped("expired on")
    story.cluster.wait()
    check("has not been renewed" in story.audits("report overdue"), "the report lists it")
    story.grant()
    story.works()


def compromised(story, first):
    question = "check --unverified --version=scorer/1 --environment=production adapter".split()
    check(story.cluster.tally(*question, cwd=story.cluster.dir).status == 0, "it may run")
    key = f"--public-key=keys/approver.pub --compromised-since={first['index']}"
    story.does("admin", "key revoke --principal=approver " + key)
    story.is_stopped("reported as compromised")
    answer = story.cluster.tally(*question, cwd=story.cluster.dir)
    check(answer.status != 0 and "compromised" in answer.text, answer.text)


def main(policy):
    with Cluster(nodes=1, options=[f"--policy={policy}"]) as cluster:
        story = Story(cluster)
        set_up(story)
        granting(story)
        first = working(story)
        no_authority(story)
        ending(story)
        expiring(story)
        compromised(story, first)
        cluster.wait()
        check("audit passed" in story.audits("audit"), "the audit replays every decision")
        access = story.audits("report access")
        for text in ("delegation", "the responsible person changed", "compromised key"):
            check(text in access, access)


with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
    file.write(POLICY)
    file.flush()
    main(file.name)
