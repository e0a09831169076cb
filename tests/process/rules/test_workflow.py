#!/usr/bin/env python3
"""Goal: the commands of governance tell a whole story on a real ledger, and each says what comes next. Method: a version
goes to production with two approvals, the next one is stopped, then an emergency; people type names, words and files."""
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, check, good, run

DENIED, SIGNERS = 16, 25  # include/tally/err.h
POLICY = """
name: story
roles: [admin, approver, author, deployer, evaluator]
environments: [production]
rules:
  - id: 1100
    permit: anybody
  - id: 1101
    require: two_others_approve
    events: [stage.transitioned]
    clauses:
      - approvals: {role: [approver], count: 2, exclude: [author, requester]}
      - evidence: {kind: quality}
"""


class Story:
    def __init__(self, cluster):
        self.cluster = cluster
        self.dir = cluster.path("story")
        os.mkdir(self.dir)
        os.environ.update({name: cluster.env[name] for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST")})

    def write(self, name, text):
        path = os.path.join(self.dir, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def by(self, who, line, status=0, says=""):
        """Run "tally LINE" in the story's folder with somebody's key."""
        key = self.cluster.key(who) if os.path.exists(self.cluster.key(who)) else who
        result = run("tally", *line.split(), "--key=" + key, cwd=self.dir)
        check(result.status == status, "%s: %s: exit %d\n%s" % (who, line, result.status, result.text))
        check(says in result.text, "%s: no '%s' in\n%s" % (line, says, result.text))
        return result


def people(story):
    """A second approver comes, and a policy that wants two."""
    good("tally", "keygen", "--name=bob", "--out=bob", cwd=story.dir)
    story.by("admin", "principal register --principal=bob --kind=human", says="tally key enrol bob")
    story.by("admin", "key enrol --principal=bob --public-key=bob.pub")
    story.by("admin", "role grant --principal=bob --role=approver --expires=365d")
    story.write("story.yaml", POLICY)
    story.by("admin", "policy publish --policy=story --file=story.yaml")


def places(story):
    story.by("admin", "environment register --environment=production --kind=production")
    story.by("deployer", "endpoint register --endpoint=scoring --environment=production --kind=online")


def versions(story):
    """From data to two versions; the second one is worse."""
    story.write("base/weights", "w")
    story.write("loans/rows", "r")
    story.write("suite/tests", "t")
    story.by("author", "base register --base=tiny base")
    story.by("author", "dataset register --dataset=loans loans")
    story.by("author", "model create --model=scorer --owner=author --risk-tier=medium", says="tally register scorer/1")
    for version, result, accuracy in (("1", "passed", "0.91"), ("2", "failed", "0.87")):
        good(os.path.join(SOURCE, "cluster/sample-adapter"), "v" + version, cwd=story.dir)
        with open(os.path.join(story.dir, "v" + version, "adapter_model.safetensors"), "r+b") as weights:
            weights.seek(-1, os.SEEK_END)  # a failed test speaks of the weights, whatever is beside them
            weights.write(version.encode())
        story.by("author", "register --model=scorer --base=base/tiny --trained-on=loans --version=%s --out=v%s.tlog-proof v%s" %
                 (version, version, version))
        story.by("evaluator", "evaluate --version=scorer/%s --category=quality --suite=loans --tests=suite --result=%s "
                 "--metrics=accuracy=%s" % (version, result, accuracy))


def too_early(story):
    """Only said, until somebody wants it on record."""
    early = "promote --version=scorer/1 --environment=production"
    story.by("deployer", early, DENIED, "two_others_approve (1101)")
    log = good("tally", "log", "--fresh", "--type=stage.transitioned").out
    check("denied" not in log, "a slip is on record:\n" + log)
    story.by("deployer", early + " --record-denial", DENIED, "two_others_approve (1101)")
    log = good("tally", "log", "--fresh", "--type=stage.transitioned").out
    check("denied (two_others_approve)" in log, "the log does not name the policy's rule:\n" + log)


def production(story):
    story.by("author", "request --version=scorer/1 --environment=production", says="2 approvals are missing")
    story.by("approver", "pending", says="answer   tally approve scorer/1 --environment=production")
    story.by("approver", "approve --version=scorer/1", says="1 approval is missing")
    too_early(story)
    story.by("bob", "approve --version=scorer/1", says="tally promote scorer/1 --environment=production")
    story.by("deployer", "promote --version=scorer/1 --environment=production", says="tally deploy start")
    story.by("deployer", "deploy start --endpoint=scoring --version=scorer/1")
    story.by("deployer", "deploy activate --endpoint=scoring --root=v2", DENIED)
    story.by("deployer", "deploy activate --endpoint=scoring --root=v1")
    story.by("deployer", "observe --endpoint=scoring --method=files --root=v1")


def end(story):
    """The next version is seen beside the one in use, and its bytes are blocked for ever by two people."""
    story.by("author", "request --version=scorer/2 --environment=production")
    pending = story.by("approver", "pending").out
    for line in ("in use   model/scorer/version/1 at endpoint/scoring", "changes  quality loans: passed -> failed",
                 "changes  accuracy of loans: 0.91 -> 0.87"):
        check(line in pending, "no '%s' in\n%s" % (line, pending))
    story.by("approver", "reject --version=scorer/2 --cause=quality")
    story.by("evaluator", "quarantine --version=scorer/2 --cause=safety")
    revoke = "revoke --version=scorer/2 --cause=safety --with=bob.pub --out=end.tlog-proof"
    story.by("approver", revoke, SIGNERS, "tally sign end.tlog-proof.pending")
    story.by("bob", "sign end.tlog-proof.pending")
    story.by("approver", revoke)
    good("tally", "verify", "--trust=" + story.cluster.env["TALLY_TRUST"], "--proof=end.tlog-proof", cwd=story.dir)


def emergency(story):
    """The version in use does harm: it is stopped at once, others look at it later, and the notes are destroyed."""
    story.write("notes", "who was harmed")
    story.by("deployer", "incident open --incident=1 --severity=high --kind=harm --about=endpoint/scoring --commit=notes")
    story.by("deployer", "breakglass open --incident=1 --environment=production --actions=retire --uses-max=1 --expires=1h "
             "--review-due=1d")
    story.by("deployer", "deploy retire --endpoint=scoring --emergency=1")
    story.by("approver", "pending", says="tally breakglass review --incident=incident/1")
    story.write("review", "the access was needed")
    story.by("approver", "breakglass review --incident=1 --finding=justified --report=review")
    story.by("author", "erase request --subject=incident/1 --commitments=notes --ground=no-purpose --due=30d",
             says="FILE.salt")
    story.by("author", "erase execute --subject=incident/1 --method=destroyed")


def tell(cluster):
    story = Story(cluster)
    for part in (people, places, versions, production, end, emergency):
        part(story)


def main():
    with Cluster(nodes=1) as cluster:
        tell(cluster)
        records = len(cluster.records(cluster.urls[0]))
    print("a version went to production and another one never will: %d records" % records)


if __name__ == "__main__":
    main()
