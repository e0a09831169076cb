#!/usr/bin/env python3
"""Replicas record only their changes and keep each other's observations, under each built-in policy."""

import os
import pathlib
import re
import secrets
import socket
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, Result, check, digest, good, run

INVALID, NOT_FOUND, DENIED, WARNING = 1, 7, 16, 30  # include/tally/err.h
A, B, C = digest("a"), digest("b"), digest("c")
PEOPLE = "--people=admin:admin admin2:admin admin3:admin deployer:deployer author:author approver:approver"
POLICY = """
name: open
roles: [admin, approver, author, deployer]
environments: [production]
rules:
  - {id: 1100, permit: anybody}
  - {id: 1101, require: approval, events: [stage.transitioned], clauses: [{approvals: {role: [approver], count: 1}}]}
"""


class Ledger:
    def __init__(self, cluster: Cluster, signer: str) -> None:
        self.cluster, self.signer = cluster, signer
        os.environ.update({name: cluster.env[name] for name in ("TALLY_CLUSTER", "TALLY_CA", "TALLY_TRUST")})
        if run("tally", "get", "--subject=environment/production").status != 0:
            self.by("admin+admin2", "environment register --environment=production --kind=production")
        registrar = "deployer" if signer == "deployer" else "admin"  # without a policy, and with one
        self.by(registrar, "endpoint register --endpoint=e --environment=production --kind=online")

    def by(self, people: str, line: str) -> Result:
        signers = zip(("key", "with"), people.split("+"), strict=False)
        keys = [f"--{option}={self.cluster.key(who)}" for option, who in signers]
        return good("tally", *line.split(), *keys, "--ack=committed", cwd=self.cluster.dir)

    def tries(self, name: str, *roots: str, endpoint: str = "e") -> Result:
        return run("replica", self.cluster.key(self.signer), endpoint, name, *roots)

    def serves(self, name: str, roots: list[str], started: int, stopped: int) -> str:
        """Records a set, checks the number of new records, and returns the note."""
        before = self.events()
        result = self.tries(name, *roots)
        check(result.out.startswith(f"{started} {stopped} "), f"{name} {roots[:3]}: {result.text}")
        check(self.events() == before + started + stopped, f"{name}: other records were appended")
        return result.out.split(" ", 2)[2].strip()

    def tolerates(self, name: str, *roots: str, how: str = "always") -> str:
        return str(good("env", "TOLERATED=" + how, "replica", self.cluster.key(self.signer), "e", name, *roots).out)

    def events(self) -> int:
        return len(good("tally", "log", "--json", "--type=deployment.observed").out.splitlines())

    def expect(self, *pairs: tuple[str, str]) -> None:
        rows = run("tally", "status", "--json").json()["serving"]
        found = sorted((row["replica"], row["manifest_root"]) for row in rows)
        check(found == sorted(pairs), f"observed: {found}")


def add_service(ledger: Ledger) -> None:
    key = ledger.cluster.key("server")
    good("tally", "keygen", "--name=server", "--out=" + key)
    ledger.by("admin+admin2", "principal register --principal=server --kind=service")
    ledger.by("admin+admin2", f"key enrol --principal=server --public-key={key}.pub")
    ledger.by("admin+admin2", "principal update --principal=server --responsible=deployer")
    ledger.by("admin+admin2", "role grant --principal=server --role=deployer")
    result = ledger.tries("one", A)
    check(result.status == DENIED and "denied in record" in result.err, f"without a delegation: {result.text}")
    terms = "--scope=endpoint/e --events=deployment.observed --expires=30d"
    ledger.by("deployer", "delegation grant --principal=server " + terms)


def changes(ledger: Ledger) -> None:
    check(ledger.serves("one", [A], 1, 0) == "", "a note at the newest level")
    ledger.serves("two", [A, B, A], 2, 0)
    ledger.serves("two", [B, A], 0, 0)  # a restart
    unstarted = good("env", "UNSTARTED=1", "replica", ledger.cluster.key(ledger.signer), "e", "two", A)
    check(unstarted.out.startswith("0 0 "), f"a server that never started ended its successor: {unstarted.out}")
    ledger.serves("one", [], 0, 1)
    ledger.expect(("two", A), ("two", B))
    ledger.serves("one", [], 0, 0)
    ledger.serves("two", [B, C], 1, 1)  # a restart after a crash
    ledger.expect(("two", B), ("two", C))
    ledger.by("deployer", "observe --endpoint=e --replica=two --stopped")
    ledger.expect()


def limits(ledger: Ledger) -> None:
    wrong = (("One", "e", INVALID), ('a"', "e", INVALID), ("one", 'e"', INVALID), ("one", "f", NOT_FOUND))
    for name, endpoint, status in wrong:
        result = ledger.tries(name, A, endpoint=endpoint)
        check(result.status == status, f"{name} at {endpoint}: exit {result.status}: {result.text}")
    many = [digest(str(n)) for n in range(1025)]
    check(ledger.tries("full", *many).status == INVALID, "too many roots")
    ledger.serves("full", many[:1024], 1024, 0)
    ledger.serves("full", many[1:], 1, 1)
    ledger.serves("one", [A], 1, 0)
    ledger.expect(("displaced-replicas", many[1]), *(("full", root) for root in many[2:]), ("one", A))
    before = ledger.events()
    good("env", "RUNNING=1", "replica", ledger.cluster.key(ledger.signer), "e", "full", *many[1:])
    check(ledger.events() == before, "a running server displaced another observation with its displaced one")


def old_observations(ledger: Ledger) -> None:
    """One command ends what `limits` left."""
    line = "observe --endpoint=e --stopped --json --older-than="
    before = ledger.events()
    check(ledger.by("deployer", line + "1d").json()["observations"] == [], "a new observation counts as old")
    check(len(ledger.by("deployer", line + "0s --dry-run").json()["observations"]) == 1025, "the dry run omits some")
    result = ledger.cluster.tally(*(line + "0s").split(), "--key=" + ledger.cluster.key("author"))
    check(result.status == DENIED and ledger.events() == before + 1 and "role" in result.err, result.text)
    result = ledger.cluster.tally(*(line + "30").split(), "--key=" + ledger.cluster.key("deployer"))
    check(result.status != 0 and "with a unit" in result.err, result.text)
    result = ledger.cluster.tally(*(line + "0s --ack=proof").split(), "--key=" + ledger.cluster.key("deployer"))
    check("writes no receipts" in result.text and ledger.events() == before + 1, "--ack=proof was ignored")
    ledger.by("deployer", line + "0s")
    ledger.expect()


def mismatch(ledger: Ledger) -> None:
    """The alarm needs no feature level."""
    policy = ledger.cluster.path("open.yaml")
    pathlib.Path(policy).write_text(POLICY)
    ledger.by("admin+admin2", "policy publish --policy=open --file=" + policy)
    ledger.by("author", "base register --base=b " + digest("base"))
    ledger.by("author", "model create --model=m --owner=author --risk-tier=low")
    for n in (1, 2):
        good(SOURCE + "/cluster/sample-adapter", ledger.cluster.path(f"v{n}"), n)
        ledger.by("author", f"register --model=m --version={n} --base=base/b v{n}")
        ledger.by("author", f"request --version=m/{n} --environment=production")
        ledger.by("approver", f"approve --version=m/{n}")
        ledger.by("deployer", f"promote --version=m/{n} --environment=production")
    ledger.by("deployer", "deploy start --endpoint=e --version=m/1")
    ledger.by("deployer", "deploy activate --endpoint=e --root=v1")
    good("tally", "status", "--strict")
    ledger.by("deployer", "observe --endpoint=e --method=files --root=v2")
    lenient = pathlib.Path(ledger.cluster.path("lenient"))  # no proof covers an endpoint at this level
    trust = pathlib.Path(os.environ["TALLY_TRUST"]).read_text()
    lenient.write_text(trust.replace("# tally-require verified-answers\n", ""))
    for version, strict, status in (("1", ["--strict"], 0), ("2", [], 0), ("2", ["--strict"], WARNING)):
        result = run("tally", "check", "--endpoint=e", f"--trust={lenient}", "--version=m/" + version, *strict)
        check(result.status == status and ("no deployment" in result.out) == (version == "2"), result.text)
    result = run("tally", "status", "--strict")
    check(result.status == WARNING and "not deployed there" in result.out, result.text)


def tolerated(ledger: Ledger) -> None:
    """Tolerated artifacts are shown, but only an observation with a yes earns a grace period."""
    pathlib.Path(ledger.cluster.path("open.yaml")).write_text(POLICY)
    ledger.by("admin+admin2", "policy publish --policy=open --file=open.yaml")
    ledger.by("author", "base register --base=b " + digest("base"))
    ledger.by("author", "dataset register --dataset=d open.yaml")
    ledger.by("author", "model create --model=m --owner=author --risk-tier=low")

    def answer(n: int) -> Result:
        return run("tally", "check", "--json", "--environment=production", f"--version=m/{n}")

    for n in (1, 2, 3):
        good(SOURCE + "/cluster/sample-adapter", ledger.cluster.path(f"v{n}"), n)
        ledger.by("author", f"register m/{n} --base=base/b --trained-on=d v{n}")
    roots = [answer(n).json()["manifest_root"] for n in (1, 2, 3)]
    ledger.by("admin+admin2", "revoke m/3 --cause=safety")
    began_ms = int(time.time() * 1000)
    ledger.tolerates("one", A, *roots)
    ledger.expect(*(("one", root) for root in (A, *roots)))
    shown = run("tally", "status", "--json").out
    check(all(f'"{reason}"' in shown for reason in ("unknown", "not_approved", "revoked")), shown)
    log = good("tally", "log", "--json", "--type=deployment.observed").out
    times = [int(ms) for ms in re.findall(r'"observed_ms": ?"?(\d+)', log)]
    check(len(times) == 4 and min(times) >= began_ms, f"an observation is back-dated: {log}")
    for n in (1, 2):
        ledger.by("author", f"request m/{n} --environment=production")
        ledger.by("approver", f"approve m/{n}")
        ledger.by("deployer", f"promote m/{n} --environment=production")
    ledger.tolerates("two", roots[1], how="first")
    check(ledger.events() == 6, "the yes is not observed exactly once")
    ledger.by("admin+admin2", "dataset withdraw --dataset=d --scope=all")
    ledger.tolerates("three", roots[0])
    check("there is no grace period" in answer(1).out and answer(2).status == 0, answer(1).text + answer(2).text)


def older_level(level: int) -> None:
    with Cluster(nodes=1, options=[PEOPLE, f"--feature-level={level}"]) as cluster:
        ledger = Ledger(cluster, "deployer")
        check("tolerated" in ledger.tolerates("one", A) and ledger.events() == 0, "it is observed without a replica")
        check(f"feature level {level}" in ledger.serves("one", [A], 1, 0), "no note about the level")
        ledger.serves("two", [A, B], 1 if level == 4 else 0, 0)
        ledger.serves("one", [], 0, 0)
        ledger.expect(*[("", root) for root in ([A, B] if level == 4 else [A])])
        for more in ({"replica": "one"}, {"stopped": True}):
            payload = {"manifest_root": A, "method": "OBSERVATION_METHOD_FILES", "observed_ms": 1, **more}
            result = cluster.append("deployer", {"subject": "endpoint/e", "deployment_observed": payload})
            check(result.status != 0 and "requires feature level 5" in result.text, result.text)
        if level == 4:
            ledger.by("admin+admin2", "cluster upgrade")
            ledger.serves("two", [A], 1, 0)
            ledger.by("deployer", "observe --endpoint=e --stopped --root=" + A)
            ledger.expect(("", B), ("two", A))
        else:
            mismatch(ledger)


def default_names() -> None:
    """Replicas on one host get different names, and the successor of a crashed one gets its name."""
    words = ["replica", "e-" + secrets.token_hex(8)]

    def start() -> tuple[subprocess.Popen[bytes], bytes]:
        process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        return process, process.stdout.readline().strip() if process.stdout else b""

    if socket.gethostname().split(".")[0] == "localhost":
        check(run(*words).status == INVALID, "localhost is accepted as a name")
        return
    (first, one), (second, two) = start(), start()
    first.kill()
    first.communicate()
    third, three = start()
    for process in (second, third):
        process.communicate()
    check(one != b"" and two == one + b"_2" and three == one, f"the names are {one!r}, {two!r} and {three!r}")


def main() -> None:
    default_names()
    with Cluster(nodes=1, options=[PEOPLE]) as cluster:
        tolerated(Ledger(cluster, "deployer"))
    for policy in ("default", "small", "pipeline"):
        with Cluster(nodes=1, options=[PEOPLE, f"--policy={SOURCE}/tools/policies/{policy}.yaml"]) as cluster:
            ledger = Ledger(cluster, "server")
            add_service(ledger)
            changes(ledger)
            if policy == "small":
                limits(ledger)
                old_observations(ledger)
                good("tally", "audit", "--from-log=" + cluster.urls[0])
    older_level(4)
    older_level(3)


main()
