"""A ledger with the service `trainer`, whose key a real `tally signer` holds, and the means to run a job against it."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

from support import SOURCE, Result, check, digest, good, run

sys.path[:0] = [SOURCE + "/cluster", SOURCE + "/tests/support"]
from ci_platforms import RULE_CLAIMS, STARTER_ID, GitHubTokens, signer_issuer
from demo_ledger import Ledger
from oidc_issuer import Issuer
from runner.job_signer import Signer, sha256

ROLES = {"admin": "admin", "admin2": "admin", "owner": "author", "alice": "approver", "bob": "approver"}
BOB_ID = "583232"
EVENTS = ["train", "evaluate", "release", "version.quarantined", "annotation.added"]
JOB_URL = "https://github.com/acme/scorer/actions/runs/{}/attempts/1"
POLICY = """
name: jobs
roles: [admin, approver, author, evaluator]
environments: [production]
rules:
  - {id: 1100, permit: anybody}
  - id: 1101
    require: another_approves
    events: [stage.transitioned]
    clauses:
      - approvals: {role: [approver], count: 1, exclude: [author, requester]}
"""
# A test that itself runs in CI must not use that platform's tokens.
AMBIENT = ("ACTIONS_ID_TOKEN_", "GITHUB_ACTIONS", "GITLAB_CI", "KUBERNETES_", "TALLY_SIGNER_", "TALLY_TOKEN")


class JobLedger:
    """`url` is the signer's. The process's environment has the ledger's settings, and no token."""

    def __init__(self, ledger: Ledger, issuers: dict[str, Issuer], github: GitHubTokens) -> None:
        self.ledger, self.issuers, self.github = ledger, issuers, github
        self.documents = Path(ledger.env["TALLY_DOCUMENTS"])
        rule = {
            "service": "trainer",
            "key": str(ledger.keys / "trainer"),
            "subjects": ["model/scorer"],
            "events": EVENTS,
        }
        entries = [signer_issuer(issuer, platform, **rule) for platform, issuer in issuers.items()]
        entries[0]["people"] = {STARTER_ID: "alice", BOB_ID: "bob"}
        self.signer = Signer(*entries, trust=str(ledger.trust))
        self.url = self.signer.config["audience"] = "http://" + self.signer.config["listen"]
        self._running = contextlib.ExitStack()
        self._adapters = 0

    def start_signer(self) -> None:
        self._running.enter_context(self.signer.running())

    def stop_signer(self) -> None:
        self._running.close()

    @contextlib.contextmanager
    def server(self) -> Iterator[str]:
        """Run a server that admits only the GitHub job, and yield its URL."""
        address = self.signer.host + ":7700"
        rules = [{"claims": RULE_CLAIMS["github"], "access": "full"}]
        issuer = self.issuers["github"].settings(rules, audience="http://" + address, client_id=None)
        settings = {
            "cluster": self.ledger.env["TALLY_CLUSTER"].split(","),
            "trust": str(self.ledger.trust),
            "state": "server",
            "listen": address,
            "access": {"oidc": {"issuers": [issuer]}},
            "documents": {"folder": str(self.documents)},
        }
        command = ["tally", "serve", f"--config={self.ledger.write('server.yaml', json.dumps(settings))}"]
        with (
            Path("server.log").open("w") as log,
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log) as server,
        ):
            try:
                check(server.stdout and server.stdout.readline(), Path("server.log").read_text())
                yield "http://" + address
            finally:
                server.terminate()

    def tally(self, line: str, *more: Any, status: int = 0, env: dict[str, str] | None = None) -> Result:
        """Run a step of a job. Without `env`, it is one of GitHub Actions."""
        with mock.patch.dict(os.environ, {"TALLY_KEY": self.url} | (self.github.environment if env is None else env)):
            result = run("tally", *line.split(), *more)
        check(result.status == status, f"{line}: exit {result.status}, and not {status}\n{result.text}")
        check(not any(token in result.text for token in self.github.tokens), f"{line} printed a token")
        return result

    def adapter(self) -> Path:
        """Return a folder with new weights."""
        self._adapters += 1
        folder = Path(shutil.copytree("sample", f"adapter-{self._adapters}"))
        weights = folder / "adapter_model.safetensors"
        weights.write_bytes(weights.read_bytes()[:-4] + bytes([self._adapters, 0, 0, 0]))
        return folder

    def release(self, number: int) -> None:
        """Record a run, a version, a result and a request."""
        self.tally(f"run start scorer/r{number} --base=tiny --method=lora --hyper-parameters=tests")
        folder = self.adapter()
        self.tally(f"run complete scorer/r{number} --flop=1e9 --output-root={folder}")
        self.tally(f"register scorer/{number} --base=tiny --run=r{number}", folder)
        self.tally(
            f"evaluate --version=scorer/{number} --category=quality --suite=holdout --tests=tests --result=passed"
        )
        self.tally(f"request scorer/{number} --environment=production")

    def draft(self, number: int) -> dict[str, Any]:
        """Return a registration as JSON, with the base of an earlier one."""
        events = (record["event"]["event"] for record in self.records())
        earlier = next(event for event in events if "version_registered" in event)
        return {
            "subject": f"model/scorer/version/{number}",
            "artifacts": [{"role": "adapter", "manifest_root": digest(str(number)), "size": 1, "file_count": 1}],
            "refs": [ref for ref in earlier["refs"] if ref["rel"] == "REL_BASE"],
            "version_registered": {name: earlier["version_registered"][name] for name in ("base_model", "kind")},
        }

    def register_with_job(self, number: int, content: str) -> None:
        """Register a version with the owner's key file, and a job document that no signer has checked."""
        salt, document = os.urandom(32), self.ledger.write(f"job-{number}", content)
        self.ledger.write(f"job-{number}.salt", salt.hex() + "\n").chmod(0o600)
        commitment = {"kind": "job", "hash": sha256(b"tally/commitment/v1\0" + salt + content.encode()).hex()}
        event = self.ledger.write("event.json", json.dumps(self.draft(number) | {"commitments": [commitment]}))
        self.ledger.record("owner", "append", event)
        good("tally", "documents", "add", document)

    def erase(self, job: dict[str, str]) -> None:
        """Erase the document of an element of a review's `jobs`, which must be about version 1."""
        subject = "model/scorer/version/1"
        self.ledger.record(
            "admin", "erase request", subject=subject, target=job["event"], ground="consent-withdrawn", due="30d"
        )
        self.ledger.record("admin", "erase execute", subject=subject, commitments=job["hash"], method="destroyed")

    def node(self, command: str) -> None:
        """Kill or restart the ledger's node."""
        good(Path(SOURCE, "cluster/local"), command, f"--dir={self.ledger.cluster}", "--node=n1")

    def records(self) -> list[dict[str, Any]]:
        """Return the records of events. A node adds the others at any time."""
        records = map(json.loads, good("tally", "log", "--json").out.splitlines())
        return [record for record in records if "event" in record]


def set_up(ledger: Ledger) -> None:
    good("tally", "keygen", "--name=trainer", f"--out={ledger.keys / 'trainer'}")
    ledger.record("admin admin2", "environment register", environment="production", kind="production")
    ledger.record("admin admin2", "principal register", principal="trainer", kind="service")
    ledger.record("admin admin2", "key enrol", principal="trainer", public_key=ledger.keys / "trainer.pub")
    for role in "author", "evaluator":
        ledger.record("admin admin2", "role grant", principal="trainer", role=role)
    ledger.record("admin", "principal update", principal="trainer", responsible="owner")
    ledger.record("owner", "base register", ledger.write("tiny/weights", "w").parent, base="tiny", licence="mit")
    ledger.record("owner", "model create", model="scorer", owner="owner", risk_tier="low")
    scope = {"scope": "model/scorer", "events": ",".join(EVENTS), "expires": "30d"}
    ledger.record("owner", "delegation grant", principal="trainer", **scope)
    ledger.write("tests", "Is it good?")
    good(Path(SOURCE, "cluster/sample-adapter"), ledger.folder / "sample")


@contextlib.contextmanager
def job_ledger() -> Iterator[JobLedger]:
    """Start everything in a new working folder."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tally-jobs.")))
        stack.enter_context(contextlib.chdir(folder))
        ledger = Ledger(folder)
        stack.callback(ledger.stop)
        with mock.patch("demo_ledger.ledger.policy", return_value=POLICY):
            ledger.start(ROLES)
        settings = {name: value for name, value in (os.environ | ledger.env).items() if not name.startswith(AMBIENT)}
        stack.enter_context(mock.patch.dict(os.environ, settings, clear=True))
        set_up(ledger)
        issuers = {platform: stack.enter_context(Issuer()) for platform in ("github", "gitlab", "kubernetes")}
        jobs = JobLedger(ledger, issuers, stack.enter_context(GitHubTokens(issuers["github"])))
        stack.callback(jobs.stop_signer)
        jobs.start_signer()
        yield jobs
