"""A history on a sandbox that produces the sentences which code has ever read back, and the means to play it.

Each line of HISTORY is a step: the expected exit or HTTP status, and a command of `tally` or a
request to the HTTP API. Commands sign as alice unless they name a key. These words can precede a command:

  unverified   run it without the trust file
  offline      run it while no node can be reached
  eventually   repeat it until it has the status
"""

import contextlib
import hashlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from support import Result, check, until

RULES = """
  - {id: 2901, require: short_lived, events: [stage.transitioned], subjects: [model/brief], clauses: [{valid_for: 1s}]}
  - {id: 2902, require: drift, events: [monitoring.reported],
     clauses: [{monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}}]}
  - {id: 2903, require: waits, events: [stage.transitioned], subjects: [model/slow],
     clauses: [{delay: 1d}, {valid_for: 12m}, {approvals: {role: [approver], count: 2}}]}
  - {id: 2904, require: no_personal_data, events: [stage.transitioned], subjects: [model/slow],
     data_classes: [personal], clauses: [{evidence: {kind: privacy}}]}
keep_withdrawn: 5d
"""
VERSIONS_COUNT = 19
ADMINS, APPROVERS, PRODUCTION = "--with=bob", "--key=bob --with=carol", "--environment=production"
TESTED = "--category=quality --suite=sample-questions --tests=paper"
TESTS_DIGEST, EVENT_ID = hashlib.sha256(b"tests").hexdigest(), "01900000000070008000000000000001"


def approved(version: str, number: int, inputs: str = "--base=tiny-llama", approver: str = "bob") -> str:
    """Return the steps that register the folder vNUMBER and approve it."""
    return f"""\
0 register {version} {inputs} v{number}
0 request {version} {PRODUCTION}
0 approve {version} --key={approver}
0 promote {version} --key=carol"""


def answered(status: int, number: int, options: str = "") -> str:
    """Return the steps that check the folder vNUMBER in every way."""
    return f"""\
{status} check v{number} {PRODUCTION} {options}
{status} unverified check --unverified v{number} {PRODUCTION} {options}"""


HISTORY = f"""\
0 policy publish sandbox --file=longer.yaml {ADMINS}
0 model create brief --owner=alice --risk-tier=low
0 model create slow --owner=alice --risk-tier=low
0 model create old --owner=alice --risk-tier=low
0 dataset register d1 d1
0 dataset register d2 d2
0 dataset register d3 d3 --data-class=personal
0 dataset register d4 d4
0 base register b1 b1

{approved("brief/1", 1)}
{answered(23, 2)}
7 check --version=scorer/99 {PRODUCTION}
7 check v2 --environment=nowhere

{approved("scorer/2", 2)}
{answered(0, 2)}
0 check v2 {PRODUCTION} --cache=cache --max-age=1h
{answered(20, 2, "--base=b1")}
0 offline check v2 {PRODUCTION} --cache=cache --max-age=1h
0 exec v2 {PRODUCTION} --any-base -- true
0 endpoint register e2 {PRODUCTION} --kind=online
0 deploy start e2 --version=scorer/2 --key=carol
0 deploy activate e2 --root=v2 --key=carol
0 monitor e2 --key=carol --kind=drift --from=-1h --report=paper --outcome=within --metrics=psi=0.9
0 incident open i1 --severity=high --kind=harm --about=model/scorer/version/2
{answered(0, 2)}
{answered(30, 2, "--strict")}
0 show scorer/2
0 withdraw scorer/2 {PRODUCTION} --approval {APPROVERS}
{answered(20, 2)}
20 check v2 {PRODUCTION} --cache=cache --max-age=1h
20 offline check v2 {PRODUCTION} --cache=cache --max-age=1h
20 exec v2 {PRODUCTION} --any-base -- true
0 exec v2 {PRODUCTION} --any-base --enforcement=report -- true
16 promote scorer/2 {PRODUCTION} --key=carol --once
0 show scorer/2

0 register scorer/3 --base=tiny-llama v3
{answered(20, 3)}
0 exec v3 {PRODUCTION} --any-base --enforcement=report -- true
0 request scorer/3 {PRODUCTION}
16 approve scorer/3
16 promote scorer/3 --key=carol
0 approve scorer/3 --key=bob
16 promote scorer/3 --key=bob
0 quarantine scorer/3 --key=bob --cause=safety
{answered(22, 3)}
0 pending scorer/3 --key=carol
16 promote scorer/3 --key=carol
0 revoke scorer/3 {APPROVERS} --cause=safety
{answered(21, 3)}

{approved("scorer/4", 4, "--base=b1")}
0 base status b1 --status=deprecated
{answered(0, 4)}
0 base status b1 --status=revoked {ADMINS}
{answered(22, 4)}

{approved("scorer/5", 5, "--base=tiny-llama --trained-on=d1")}
0 dataset quarantine d1 --cause=privacy
{answered(27, 5)}

{approved("scorer/6", 6, "--base=tiny-llama --trained-on=d2")}
0 dataset withdraw d2 --scope=part --effective=2d {ADMINS}
{answered(0, 6)}
0 register scorer/7 --base=tiny-llama --trained-on=d4 v7
0 dataset withdraw d4 --scope=all {ADMINS}
{answered(27, 7)}

{approved("scorer/8", 8)}
0 retire scorer/8 --cause=age
{answered(20, 8)}

{approved("old/9", 9)}
0 register scorer/app --prompts-for=old/9 prompts
0 request scorer/app {PRODUCTION}
0 approve scorer/app --key=bob
0 promote scorer/app --key=carol
0 model archive old --cause=replaced
{answered(20, 9)}
0 show scorer/app

0 register scorer/10 --base=tiny-llama v10
{approved("scorer/11", 11, "--base=tiny-llama --merges=scorer/10")}
0 quarantine scorer/10 --key=bob --cause=safety
{answered(22, 11)}

0 register assistant/12 --base=tiny-llama v12
0 request assistant/12 {PRODUCTION}
0 evaluate assistant/12 {TESTED} --metrics=accuracy=0.5 --once
0 approve assistant/12 --key=bob
16 promote assistant/12 --key=carol
0 evaluate retract assistant/12 --suite=sample-questions --cause=mistake {ADMINS}
0 evaluate assistant/12 --category=quality --report=passing.json --once
0 evaluate assistant/12 --category=quality --report=passing.json --once
0 pending assistant/12 --key=carol
0 approve assistant/12 --key=bob
0 promote assistant/12 --key=carol
{answered(0, 12)}
0 evaluate assistant/12 --category=quality --report=failing.json --once
0 evaluate assistant/12 --category=quality --report=failing.json --once
{answered(28, 12)}
0 evaluate retract assistant/12 --event={{last_evaluation}} --cause=mistake {ADMINS}
0 evaluate assistant/12 --category=quality --report=failing.json --once
0 evaluate retract assistant/12 --event={{last_evaluation}} --cause=mistake {ADMINS}
16 evaluate assistant/12 --category=quality --report=failing.json --key=carol
0 evaluate assistant/12 --category=quality --report=lower.json --once

0 register assistant/13 --base=tiny-llama v13
0 evaluate assistant/13 --category=quality --report=best.json
0 request assistant/13 {PRODUCTION}
0 approve assistant/13 --key=bob
0 promote assistant/13 --key=carol
0 evaluate retract assistant/13 --suite=sample-questions --cause=mistake {ADMINS}
{answered(28, 13)}
0 evaluate assistant/13 --category=quality --report=best.json --once

0 register slow/14 --base=tiny-llama --trained-on=d3 v14
0 show slow/14
0 request slow/14 {PRODUCTION}
0 approve slow/14 --key=bob
0 incident open i3 --severity=low --kind=harm --about=model/slow/version/14
0 pending slow/14 --key=carol
16 promote slow/14 --key=carol
0 register slow/15 --base=tiny-llama v15
0 request --list=list.csv {PRODUCTION} --dry-run

{approved("scorer/16", 16)}
0 register scorer/17 --base=tiny-llama --trained-on=d3 v16 --dry-run
0 register scorer/17 --base=tiny-llama --trained-on=d1 v16 --dry-run
0 run start scorer/r1 --base=tiny-llama --trained-on=d3 --method=lora --hyper-parameters=paper
0 run complete scorer/r1 --output-root=v16 --flop=1e9
0 register scorer/17 --base=tiny-llama v16
0 run start scorer/r2 --base=tiny-llama --trained-on=d3 --method=lora --hyper-parameters=paper
0 run complete scorer/r2 --output-root=v19 --flop=1e9
0 register scorer/19 --base=tiny-llama v19

0 incident open i2 --key=carol --severity=low --kind=outage
0 breakglass open i2 --key=carol {PRODUCTION} --actions=roll-back --expires=1h --uses-max=1 --review-due=1d
0 quarantine scorer/16 --key=carol --cause=safety --emergency=i2 --dry-run
0 quarantine scorer/17 --key=bob --cause=safety
{answered(22, 16)}

0 keygen --name=dora --out=dora
18 model create m1 --key=dora --owner=alice --risk-tier=low --record-denial
18 model create m2 --with=dora --owner=alice --risk-tier=low --record-denial
0 principal register dora --kind=human {ADMINS}
0 key enrol dora --public-key=dora.pub {ADMINS}
0 role grant dora --role=approver {ADMINS}
{approved("scorer/18", 18, approver="dora")}
0 key revoke dora --public-key=dora.pub --compromised-since={{last_role}} {ADMINS}
{answered(29, 18)}

20 eventually check v1 {PRODUCTION}
{answered(20, 1)}
20 status
0 list
0 list scorer
0 pending --key=bob
0 pending --key=carol

422 POST /v1/check {{"version": "scorer/2", "environment": "production"}}
422 POST /v1/check {{"version": "scorer/6", "environment": "production", "strict": true}}
404 POST /v1/check {{"version": "scorer/99", "environment": "production"}}
200 GET /v1/status
200 GET /v1/live
200 GET /v1/pending?principal=carol
200 GET /v1/requests
200 GET /v1/versions
200 GET /v1/inventory
200 POST /v1/dry-runs/commands/evaluate {{"event_id": "{EVENT_ID}", "options": {{\
"version": "assistant/1", "category": "quality", "suite": "sample-questions", \
"tests": "{TESTS_DIGEST}", "metrics": "accuracy=0.1"}}}}
200 POST /v1/dry-runs/commands/retire {{"event_id": "{EVENT_ID}", \
"options": {{"version": "assistant/1", "cause": "age"}}}}
200 POST /v1/dry-runs/commands/request {{"event_id": "{EVENT_ID}", \
"options": {{"version": "slow/15", "environment": "production"}}}}
422 POST /v1/commands/quarantine {{"event_id": "{EVENT_ID}", "options": {{"version": "scorer/16", "cause": "safety"}}}}
0 incident open last --severity=low --kind=outage
"""


@dataclass(frozen=True)
class Step:
    """One line of the history."""

    status: int
    line: str


def steps() -> Iterator[Step]:
    """Parse the history."""
    for line in filter(None, HISTORY.splitlines()):
        status, _, command = line.partition(" ")
        yield Step(int(status), command.strip())


class Sandbox(contextlib.ExitStack):
    """A sandbox and a server of the programs in one folder. Several can run at once, each in a thread."""

    def __init__(self, programs: Path) -> None:
        """Prepare it; entering the `with` block starts it."""
        super().__init__()
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="tally-wording-")))
        self.folder = self.home / "s"
        path = f"{programs}{os.pathsep}{os.environ['PATH']}"
        self.variables = os.environ | {"PATH": path, "XDG_STATE_HOME": str(self.home)}
        self.address = self.token = ""

    def start(self) -> None:
        """Start the node and the server, and write the files that the history names."""
        facts = self.tally("sandbox start --json", f"--dir={self.folder}", cwd=self.home).json()
        self.callback(self.tally, "sandbox stop", f"--dir={self.folder}", cwd=self.home)
        self.variables |= {"TALLY_CLUSTER": facts["cluster"], "TALLY_TRUST": facts["trust"], "TALLY_CA": facts["trust"]}
        self.variables |= {"TALLY_KEY": "alice", "TALLY_DOCUMENTS": "documents", "TALLY_RECEIPTS": "receipts"}
        self.write_files()
        self.token = self.tally("gateway token full --tokens=tokens --access=full").out.strip()
        self.address = facts["cluster"].partition("//")[2].partition(":")[0] + ":7800"
        options = "--tokens=tokens --key=alice --state=sidecar --documents=documents"
        server = self.spawn(f"gateway --listen={self.address} {options}")
        check(server.stdout and server.stdout.readline(), "the server did not start")

    def write_files(self) -> None:
        """Give every version, base and data set content of its own."""
        copies = [("adapter", f"v{number}") for number in range(1, VERSIONS_COUNT + 1)] + [("base", "b1")]
        for number, (source, name) in enumerate(copies, 1):
            weights = next(Path(shutil.copytree(self.folder / source, self.folder / name)).glob("*.safetensors"))
            weights.write_bytes(weights.read_bytes()[:-4] + bytes([0, number, 0, 60]))
        files = {f"{name}/rows.csv": f"id\n{name}\n" for name in ("d1", "d2", "d3", "d4")}
        files |= {"paper": "A report.\n", "prompts/system.txt": "Be brief.\n", "list.csv": "version\nslow/15\n"}
        files["longer.yaml"] = (self.folder / "policy.yaml").read_text() + RULES
        sample = json.loads((self.folder / "sample-results/adapter.json").read_text())
        for name, accuracy in ("best", 0.97), ("passing", 0.95), ("lower", 0.855), ("failing", 0.6):
            files[f"{name}.json"] = json.dumps(sample | {"metrics": {"accuracy": accuracy}})
        for name, text in files.items():
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(text)

    def spawn(self, line: str) -> subprocess.Popen[bytes]:
        """Start a command that runs until the sandbox ends."""
        words = ["tally", *line.split()]
        process = subprocess.Popen(words, cwd=self.folder, env=self.variables, stdout=subprocess.PIPE)
        self.enter_context(process)
        self.callback(process.terminate)
        return process

    def tally(self, line: str, *more: str, cwd: Path | None = None, **variables: str | None) -> Result:
        """Run a command. A variable that is None is unset."""
        given = {name: value for name, value in (self.variables | variables).items() if value is not None}
        done = subprocess.run(
            ["tally", *line.split(), *more],
            cwd=cwd or self.folder,
            env=given,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        return Result(done.returncode, done.stdout, done.stderr)

    def events(self, *options: str) -> list[dict]:
        """Return the records of the log that are events."""
        lines = self.tally("log --json --fresh", *options).out.splitlines()
        return [record for record in map(json.loads, lines) if "event" in record]

    def request(self, method: str, path: str, body: str = "", token: str = "") -> Result:
        """Call the HTTP API."""
        headers = {"Authorization": f"Bearer {token or self.token}", "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request(method, path, body or None, headers)
            response = connection.getresponse()
            return Result(response.status, response.read().decode(), "")

    def filled(self, line: str) -> str:
        """Replace the names in braces with facts of this ledger."""
        for name, kind in ("{last_evaluation}", "evaluation.recorded"), ("{last_role}", "role.granted"):
            if name in line:
                line = line.replace(name, str(self.events(f"--type={kind}")[-1]["index"]))
        return line

    def play(self, step: Step, **variables: str | None) -> Result:
        """Run a step, whose status the caller checks. Commands print JSON."""
        first, _, rest = self.filled(step.line).partition(" ")
        if first in {"GET", "POST"}:
            return self.request(first, *rest.split(" ", 1))
        if first == "unverified":
            return self.play(Step(step.status, rest), TALLY_TRUST=None, **variables)
        if first == "eventually":
            until(lambda: self.tally(rest).status == step.status, step.line)
            return self.play(Step(step.status, rest))
        if first == "offline":
            with socket.socket() as closed:
                closed.bind(("127.0.0.1", 0))
                url = f"tls+tcp://127.0.0.1:{closed.getsockname()[1]}"
                return self.play(Step(step.status, f"{rest} --timeout=1s"), TALLY_CLUSTER=url)
        return self.tally(f"{first} {rest}" if first == "exec" else f"{first} {rest} --json", **variables)
