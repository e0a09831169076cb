"""Time the everyday commands of a distant client, on a production ledger at three sites.

The round trips between the sites take 30, 80 and 90 ms. The server is at the first site, and the client is 80 ms from
every site. Each has a network namespace, and every packet is delayed, including those of TCP's handshake. The ledger
has a deployed version, 15 stopped versions, and notes that fill it up to --records. It is built without delays.

Each site leads in turn. Each run takes a new version from its registration to a quarantine, which is then released so
that 15 versions stay stopped. A time covers the whole process, and the table has the medians in seconds.

Use a quiet machine, as root. The programs come from $TALLY_BIN_DIR, which may hold an older release, or are built in
build/chaos. With --parts, this script measures five members instead; see --parts=help."""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, chdir
from pathlib import Path
from statistics import median

from model_formats import adapter, whole
from runner.chaos_world import NOT_ABLE, NotAble, Weather
from support import BIN, SOURCE, Result, check, good, run, until

# The namespaces. Packets from NEAR are never delayed, so it serves for all that is not timed.
SITES = {"berlin": 1, "dublin": 2, "virginia": 3}
SERVER, FAR, NEAR = SITES["berlin"], 4, 5
ROUND_TRIP_MS = {(1, 2): 30, (1, 3): 80, (2, 3): 90} | {(site, FAR): 80 for site in SITES.values()}
STOPPED = 15
COMMAND_S = 900  # the longest wait for one command
ROLES = "admin+author+evaluator+approver+deployer"

Times = dict[str, list[float]]  # seconds, by command


def address(place: int) -> str:
    return f"198.18.0.{place}"


def find_network() -> Path:
    """The program that delays packets is no part of a release, so it may come from a build of this source."""
    for folder in BIN, f"{SOURCE}/build/chaos/bin", f"{SOURCE}/build/release/bin":
        if (path := Path(folder, "network_faults")).exists():
            return path
    sys.exit("the program network_faults is missing; run 'tools/dev/build build/chaos -- network_faults'")


class Sites:
    """The nodes and the server, with their files in the current directory. They end with `stack`."""

    def __init__(self, stack: ExitStack) -> None:
        self.stack = stack
        self.network = Weather(NEAR, 1, find_network())
        stack.callback(self.network.close)

    def inside(self, place: int) -> list[str]:
        return ["nsenter", f"--target={self.network.holders[place - 1]}", "--net", "setpriv", "--pdeathsig=KILL"]

    def start(self, place: int, log: str, line: str) -> None:
        words = [*self.inside(place), *line.split()]
        with Path(log).open("wb") as file:
            process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self.stack.enter_context(process)
        self.stack.callback(process.kill)

    def attempt(self, who: str, line: str, place: int = NEAR) -> Result:
        """Run `tally` as one person, who has separate caches in each namespace."""
        home = [f"XDG_{kind}_HOME={Path.cwd()}/home/{who}-{place}" for kind in ("CACHE", "STATE", "DATA", "CONFIG")]
        script = f'. ./{who}.env && exec tally "$@"'
        return run(*self.inside(place), "env", *home, "sh", "-c", script, "sh", *line.split(), timeout=COMMAND_S)

    def tally(self, who: str, line: str, place: int = NEAR) -> Result:
        result = self.attempt(who, line, place)
        check(result.status == 0, f"tally {line}: exit {result.status}\n{result.text}")
        return result

    def leader(self) -> dict | None:
        """What the leading node says about itself."""
        status = json.loads(self.attempt("ada", "cluster status --json").out or "{}")
        return next((node for node in status.get("nodes", []) if node.get("role") == "leader"), None)

    def create(self) -> None:
        Path("passphrase").touch(0o600)
        Path("passphrase").write_text("a passphrase for the root keys\n", encoding="ascii")
        os.environ.update(TALLY_PASSPHRASE_FILE="passphrase", TALLY_LOG_CA="https.crt")
        certificate = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout https.key -out https.crt"
        good("openssl", *certificate.split(), "-subj", "/CN=tally", "-addext", f"subjectAltName=IP:{address(SERVER)}")
        lines = [
            good("tallyd", "setup", f"--name={site}", f"--site={site}", f"--address={address(place)}").out.strip()
            for site, place in SITES.items()
        ]
        for name in "root1", "root2", "ada", "bo":
            good("tally", "keygen", f"--name={name}", f"--out={name}", *["--passphrase"] * name.startswith("root"))
        options = (
            "--production --name=far --policy=small --root-keys=root1,root2 --root-threshold=2 "
            f"--people=ada.pub:{ROLES},bo.pub:{ROLES} --server=https://{address(SERVER)}:7700/ "
            "--tls-cert=https.crt --tls-key=https.key"
        )
        good("tally", "setup", *options.split(), *lines)
        settings = Path("server/server.yaml")
        rows = settings.read_text(encoding="utf-8").splitlines(keepends=True)
        settings.write_text("".join("state: state\n" if row.startswith("state:") else row for row in rows), "utf-8")
        for site, place in SITES.items():
            self.start(place, f"{site}.log", f"tallyd run --config={site}.yaml")
        until(self.leader, "a node leads")
        self.start(SERVER, "server.log", "tally serve --config=server/server.yaml")
        probe = ["bash", "-c", f": </dev/tcp/{address(SERVER)}/7700"]
        until(lambda: run(*self.inside(NEAR), *probe).status == 0, "the server listens")

    def spread(self) -> None:
        for (one, other), milliseconds in ROUND_TRIP_MS.items():
            self.network.link(one, other, delay=milliseconds / 2)

    def lead(self, site: str) -> dict:
        def leads() -> dict | None:
            if (leader := self.leader()) and leader["name"] == site:
                return leader
            self.attempt("ada", f"cluster transfer {site}")
            return None

        return until(leads, f"{site} leads")


def approval(number: int) -> list[tuple[str, str]]:
    """Write a new adapter, and return the commands that take it to production, with the person for each."""
    version, folder = f"scorer/{number}", f"adapter-{number}"
    adapter(folder)
    Path(folder, "README.md").write_text(f"# Scorer\n\nThis is version {number}.\n", encoding="ascii")
    report = {"suite": "holdout", "tests": "sample", "metrics": {"accuracy": 0.9, "round": number}}
    Path(f"{folder}.json").write_text(json.dumps(report), encoding="ascii")
    return [
        ("ada", f"register {version} --base=llama --trained-on=loans {folder}"),
        ("ada", f"evaluate {version} --category=quality --report={folder}.json --result=passed"),
        ("ada", f"request {version} --environment=production"),
        ("bo", "pending"),
        ("bo", f"approve {version}"),
        ("ada", f"promote {version}"),
    ]


def record_history(sites: Sites, records: int) -> None:
    whole("llama")
    Path("loans").mkdir()
    Path("loans/loans.csv").write_text("amount,income,paid\n", encoding="ascii")
    for line in (
        "environment register --with=bo --environment=production --kind=production",
        "endpoint register --endpoint=one --environment=production --kind=online",
        "dataset register loans ./loans",
        "base register llama ./llama",
        "model create scorer --owner=ada --risk-tier=low",
        "model create notes --owner=ada --risk-tier=low",
    ):
        sites.tally("ada", line)
    for number in range(STOPPED + 1):
        for who, line in approval(number):
            if line != "pending":
                sites.tally(who, line)
        if number < STOPPED:
            sites.tally("ada", f"revoke scorer/{number} --cause=safety --with=bo")
    sites.tally("ada", f"deploy start --endpoint=one --version=scorer/{STOPPED}")
    sites.tally("ada", f"deploy activate --endpoint=one --root=adapter-{STOPPED}")
    while (missing := records - until(sites.leader, "a node leads")["records"]) > 0:
        sites.tally("ada", f"bench --key=ada --subject=model/notes --size=400 --batch=8 --duration=1 --rate={missing}")


def time_commands(sites: Sites, number: int, times: Times) -> None:
    version = f"scorer/{number}"
    for who, line in (
        *approval(number),
        ("ada", f"check --environment=production adapter-{number}"),
        ("bo", f"show {version}"),
        ("bo", "status"),
        ("bo", "list"),
        ("bo", f"quarantine {version} --cause=safety"),
    ):
        began = time.monotonic()
        sites.tally(who, line, FAR)
        times.setdefault(line.split()[0], []).append(round(time.monotonic() - began, 3))
    sites.tally("ada", f"release {version} --report=adapter-{number}.json --with=bo")


def measure(sites: Sites, options: argparse.Namespace) -> dict:
    sites.create()
    record_history(sites, options.records)
    records = until(sites.leader, "a node leads")["records"]
    sites.spread()
    leaders = {}
    for turn, site in enumerate(options.leaders):
        print(f"{site} leads", file=sys.stderr, flush=True)
        term = sites.lead(site)["term"]
        times: Times = {}
        for each in range(options.runs):
            time_commands(sites, STOPPED + 1 + turn * options.runs + each, times)
        leaders[site] = {
            "elections": until(sites.leader, "a node leads")["term"] - term,
            "load": round(os.getloadavg()[0], 1),
            "commands": {name: {"median_s": round(median(runs), 3), "runs_s": runs} for name, runs in times.items()},
        }
    version = good("tally", "version").out.splitlines()[0]
    return {"version": version, "records": records, "stopped": STOPPED, "runs": options.runs, "leaders": leaders}


def print_table(result: dict) -> None:
    leaders = result["leaders"]
    print("{version}; {records:,} records; {stopped} stopped versions; runs: {runs}\n".format(**result))
    titles = [f"{site} leads" + " (server's site)" * (SITES[site] == SERVER) for site in leaders]
    print("| Command | " + " | ".join(titles) + " |\n" + "|---" * (len(titles) + 1) + "|")
    for name in next(iter(leaders.values()))["commands"]:
        cells = (f"{turn['commands'][name]['median_s']:.2f} s" for turn in leaders.values())
        print(f"| `{name}` | " + " | ".join(cells) + " |")
    print("\nLoad average: " + ", ".join(str(turn["load"]) for turn in leaders.values()))
    for site, turn in leaders.items():
        if turn["elections"]:
            print(f"Warning: an election interrupted the turn of {site}, so another site may have led.")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=3, help="runs of each command for each leader (default: 3)")
    parser.add_argument("--records", type=int, default=2800, help="the least size of the ledger (default: 2800)")
    parser.add_argument("--leaders", nargs="+", choices=SITES, default=list(SITES), help="(default: each in turn)")
    parser.add_argument("--json", action="store_true", help="print JSON, which also has the time of each run")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    os.environ["PATH"] = os.pathsep.join([str(Path(BIN).resolve()), os.environ["PATH"]])
    for name in [name for name in os.environ if name.startswith("TALLY_") or name.lower().endswith("_proxy")]:
        del os.environ[name]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    with tempfile.TemporaryDirectory(prefix="tally-far-") as folder, ExitStack() as stack:
        try:
            sites = Sites(stack)
        except NotAble as error:
            print(f"skipped: {error}")
            return NOT_ABLE
        stack.enter_context(chdir(folder))
        result = measure(sites, options)
    if options.json:
        print(json.dumps(result, indent=1))
    else:
        print_table(result)
    return 0
