#!/usr/bin/env python3
"""Goal: the jobs of docs/guides/ci.md release a version without a stored secret, and their starter's vote does not
count.

Method: the ledger, which restricts reading, the server and the signer are set up as docs/operations/signer.md says.
The page's own steps run in a namespace that reaches only an HTTP proxy, with tokens of a small issuer. The GitHub job
installs the static `tally`, and the GitLab job the ordinary one. The Kubernetes job finds its tokens on a
mount of its own. test_job_signer.py tries each check of the signer.
"""

import contextlib
import functools
import hashlib
import http.server
import json
import os
import re
import shlex
import shutil
import socket
import ssl
import sys
import tempfile
import textwrap
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1]), str(Path(__file__).resolve().parents[2] / "support")]
import yaml
from ci_platforms import STARTER_ID, STARTER_LOGIN, GitHubTokens, job_token
from oidc_issuer import Fields, Issuer
from runner.ci_runner import Job
from runner.one_address import ROLES, Served, write_adapter
from support import BIN, SOURCE, check, good, until

GUIDE = Path(SOURCE, "docs/guides/ci.md").read_text()
SET_UP = Path(SOURCE, "docs/operations/signer.md").read_text()
SERVER, SIGNER, FILES, TOKENS = (f"{name}.acme.example" for name in ("tally", "signer", "files", "tokens"))
PROGRAMS = {"github": Path(BIN, "tally-static"), "gitlab": Path(BIN, "tally"), "kubernetes": Path(BIN, "tally")}
OK, REJECTED, NO_ACCESS = 0, 20, 32
SECRET = re.compile(rb"eyJ[\w-]+\.eyJ|PRIVATE KEY|tally-key v|tally_[0-9a-f]{64}")


def blocks(page: str, language: str) -> list[str]:
    return [textwrap.dedent(block) for block in re.findall(rf"```{language}\n(.*?) *```", page, re.DOTALL)]


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


class Site(Served):
    """Alice and Bob are the administrators, and Carol starts the jobs."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.hosts = {f"{SERVER}:443": (self.host, 7700), f"{SIGNER}:443": (f"{self.net}.11", 7710)}

    def found(self) -> None:
        names = ",".join([f"IP:{self.host}", *(f"DNS:{name}" for name in (SERVER, SIGNER, FILES, TOKENS))])
        key = "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "https.key"
        good(
            "openssl",
            "req",
            "-x509",
            *key,
            "-subj",
            "/CN=acme",
            "-addext",
            f"subjectAltName={names}",
            "-out",
            "https.crt",
        )
        self.tls.load_cert_chain("https.crt", "https.key")
        line = good("tallyd", "setup", "--name=n1", "--site=s1", f"--address={self.net}.1").out.strip()
        people = "--people=" + ",".join(f"{name}:{ROLES}" for name in ("alice", "bob", "carol"))
        https = f"--server=https://{SERVER}/", "--tls-cert=https.crt", "--tls-key=https.key"
        good("tally", "setup", "--name=acme", "--policy=small", "--restrict-reading", *https, people, line)
        self.start("node", "tallyd run --config=n1.yaml", {})
        until(lambda: self.run("tally cluster status --timeout=3", self.direct).status == OK, "the node is ready")
        self.direct["TALLY_DOCUMENTS"] = "documents"
        Path("documents").mkdir()
        Path("base").mkdir()
        Path("base/weights").write_text("weights")
        self.do("environment register --key=alice --with=bob --environment=production --kind=production")
        self.do("base register --key=alice --base=tiny base")
        self.do("model create --key=alice --model=scorer --owner=alice --risk-tier=medium")

    def do(self, line: str, status: int = OK, text: str = "") -> str:
        return self.expect("tally " + line, self.direct, status, text).out

    def events(self) -> list[Fields]:
        records = map(json.loads, self.do("log --json --fresh").splitlines())
        return [record["event"] for record in records if "event" in record]

    def add_service(self, issuers: dict[str, Issuer]) -> None:
        """Run the page's command for each platform. It must print the rules that the page shows for GitHub."""
        command = blocks(SET_UP, "sh")[0].replace("\\\n", "").removeprefix("tally ")
        access, signer = map(yaml.safe_load, blocks(SET_UP, "yaml"))
        readers, signers = access["access"]["oidc"]["issuers"], signer["issuers"]
        printed = json.loads(self.do(command + " --json"))
        check([printed["signer_rule"]] == signers[0]["rules"], f"the signer's rule: {printed}")
        check([printed["access_rule"]] == readers[0]["rules"], f"the server's rule: {printed}")
        for name, page in ("gitlab", SET_UP), ("kubernetes", GUIDE):
            options = re.findall(rf"`(--platform={name} .*?)`", page)[0]
            printed = json.loads(self.do(f"{command.partition('--platform')[0]} {options} --json"))
            people = {"people": signers[0]["people"]} if name == "gitlab" else {}
            readers.append(readers[0] | {"issuer": issuers[name].url, "rules": [printed["access_rule"]]})
            signers.append({"issuer": issuers[name].url, "platform": name, "rules": [printed["signer_rule"]]} | people)
        readers[0]["issuer"] = signers[0]["issuer"] = issuers["github"].url
        self.serve(access["access"], signer)

    def serve(self, access: Fields, signer: Fields) -> None:
        server = yaml.safe_load(Path("server/server.yaml").read_text())
        server |= {
            "listen": f"{self.host}:7700",
            "monitoring": f"{self.host}:7701",
            "access": server["access"] | access,
        }
        server |= {"state": "state", "documents": {"folder": "../documents"}}
        Path("server/server.yaml").write_text(json.dumps(server))
        signer |= {"listen": f"{self.net}.11:7710", "monitoring": f"{self.net}.11:7711"}
        Path("signer.yaml").write_text(json.dumps(signer))
        self.start("server", "tally serve --config=server/server.yaml", {})
        self.start("signer", "tally signer --config=signer.yaml", {})
        for address in self.hosts.values():
            until(functools.partial(listens, address), f"{address} listens")


def listens(address: tuple[str, int]) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(address) == 0


class Platform:
    """Starts the release job of one of the page's files, with the variables that the platform documents."""

    def __init__(self, site: Site, name: str, issuer: Issuer, github: GitHubTokens) -> None:
        self.site, self.name, self.issuer, self.github = site, name, issuer, github
        self.jobs: list[Job] = []
        text = blocks(GUIDE, "yaml")[list(PROGRAMS).index(name)]
        check("secret" not in text.replace("/var/run/secrets/", ""), f"the job for {name} uses a secret")
        self.text = text.replace("THE-CHECKSUM-OF-YOUR-COPY", hashlib.sha256(PROGRAMS[name].read_bytes()).hexdigest())
        Path("files/tally").unlink(missing_ok=True)
        Path("files/tally").symlink_to(PROGRAMS[name].resolve())

    def for_github(self, number: int, claims: Fields) -> tuple[list[str], Fields]:
        job = yaml.safe_load(self.text.replace("${{ github.run_number }}", str(number)))["jobs"]["release"]
        check(job["permissions"]["id-token"] == "write", "the job gets no tokens")
        self.github.claims = claims
        url = urllib.parse.urlsplit(self.github.url)._replace(netloc=TOKENS).geturl()
        variables = job["env"] | self.github.environment | {"ACTIONS_ID_TOKEN_REQUEST_URL": url}
        return [step["run"] for step in job["steps"] if "run" in step], variables

    def for_gitlab(self, number: int, claims: Fields) -> tuple[list[str], Fields]:
        job = yaml.safe_load(self.text.replace("$CI_PIPELINE_IID", str(number)))["release"]
        tokens = {
            name: job_token(self.issuer, "gitlab", token["aud"], **claims) for name, token in job["id_tokens"].items()
        }
        return job["script"], job["variables"] | tokens

    def for_kubernetes(self, number: int, claims: Fields) -> tuple[list[str], Fields]:
        """The tokens have Kubernetes' default mode, in a mount namespace that ends with the job."""
        pod = yaml.safe_load(self.text.replace("scorer/7", f"scorer/{number}"))["spec"]["template"]["spec"]
        container = pod["containers"][0]
        folder = container["volumeMounts"][1]["mountPath"]
        steps = ["mount -t tmpfs none /var/run/", f"mkdir -p {folder}", "umask 022"]
        for source in pod["volumes"][1]["projected"]["sources"]:
            token = source["serviceAccountToken"]
            steps.append(
                f"echo {job_token(self.issuer, 'kubernetes', token['audience'], **claims)} >{folder}/{token['path']}"
            )
        steps += [
            f"PATH={shlex.quote(str(Path(BIN).resolve()))}:$PATH",
            shlex.join(container["command"] + container["args"]),
        ]
        script = shlex.join(["unshare", "--map-root-user", "--mount", "sh", "-ec", "\n".join(steps)])
        return [script], {variable["name"]: variable["value"] for variable in container["env"]}

    def start(self, number: int, **claims: str) -> Job:
        """The new folder has what the checkout and the training job provide."""
        folder = Path(tempfile.mkdtemp(dir=self.site.folder, prefix="job-"))
        (folder / "out").mkdir()
        write_adapter(folder / "out/adapter", number)
        (folder / "out/results.json").write_text(json.dumps({"metrics": {"accuracy": 0.9 + number / 1000}}))
        (folder / "holdout.jsonl").write_text("questions\n")
        shutil.copy("ledger.trust", folder)
        steps, variables = getattr(self, f"for_{self.name}")(number, claims)
        authority = str(Path("https.crt").resolve())
        variables |= {
            "PATH": os.defpath + ":/usr/sbin",
            "HOME": str(folder),
            "CURL_CA_BUNDLE": authority,
            "TALLY_LOG_CA": authority,
        }
        self.jobs.append(Job("\n".join(steps), folder, variables, self.site.hosts))
        return self.jobs[-1]


def await_request(job: Job) -> None:
    until(lambda: "waiting:" in job.text() or job.process.poll() is not None, "the job waits for a vote")
    check(job.process.poll() is None, f"the job did not wait: {job.text()}")


def expect(job: Job, status: int, text: str = "") -> None:
    check(job.wait() == status and text in job.text(), f"status {job.process.returncode}: {job.text()}")


def test_release(platform: Platform, number: int) -> None:
    """Four runs overlap, and leave one record for each step."""
    site, version = platform.site, f"scorer/{number}"
    before = len(site.events())
    jobs = [platform.start(number) for _ in range(4)]
    for job in jobs:
        await_request(job)
    review = site.do(f"pending {version}")
    link = re.search(r"https?://\S+/acme/scorer/(actions/runs/9001|-/jobs/302)", review)
    check(link or platform.name == "kubernetes", f"no link to the job: {review}")
    site.run(f"tally approve {version} --key=carol", site.direct)
    site.do(f"promote {version} --key=bob --environment=production --dry-run", 16, "approved_by_another")
    check(all(job.process.poll() is None for job in jobs), "the starter's vote ended the wait")
    site.do(f"approve {version} --key=bob")
    for job in jobs:
        expect(job, OK, "verified")
        check(job.asked <= set(site.hosts), f"the job asked the proxy for {job.asked}")
    own = [each for each in site.events()[before:] if each["event"]["actor"] == "principal/trainer"]
    types = [each["type"] for each in own]
    check(types == ["version.registered", "evaluation.recorded", "approval.requested", "stage.transitioned"], types)
    check(own[0]["event"]["version_registered"]["authors"] == ["principal/carol"], own[0])
    check(all("job" in [one["kind"] for one in each["event"]["commitments"]] for each in own), "an event names no job")


def test_repeat(platform: Platform, number: int) -> None:
    before = len(platform.site.events())
    expect(platform.start(number, run_attempt="2", job_id="303"), OK, "verified")
    check(len(platform.site.events()) == before, "a repeated job left a record")


def test_rejection(platform: Platform, number: int) -> None:
    job = platform.start(number)
    await_request(job)
    platform.site.do(f"reject scorer/{number} --key=bob --cause=safety")
    expect(job, REJECTED)
    before = len(platform.site.events())
    expect(platform.start(number), REJECTED)
    check(len(platform.site.events()) == before, "a repeated job asked again")


def test_refusals(platform: Platform, number: int) -> None:
    before = len(platform.site.events())
    pull_request = {"event_name": "pull_request_target", "pipeline_source": "merge_request_event"}
    for claims in pull_request, {"repository_id": "75", "project_id": "21"}, {"actor_id": "7", "user_id": "7"}:
        expect(platform.start(number, **claims), NO_ACCESS)
    check(len(platform.site.events()) == before, "a refused job left a record")


def test_nothing_is_kept(platform: Platform) -> None:
    """No token or key is in a job's folder or log, and the starter's account is in no record or document."""
    for job in platform.jobs:
        for path in job.log, *job.log.with_suffix("").rglob("*"):
            if path.is_file() and path.name != "tally":
                check(not SECRET.search(path.read_bytes()), f"{path} has a secret")
    stored = json.dumps(platform.site.events()).encode()
    stored += b"".join(path.read_bytes() for path in Path("documents").rglob("*") if path.is_file())
    check(STARTER_LOGIN.encode() not in stored and f'"{STARTER_ID}"'.encode() not in stored, "the account is stored")


@contextlib.contextmanager
def file_server(site: Site) -> Iterator[None]:
    Path("files").mkdir()
    with http.server.ThreadingHTTPServer((f"{site.net}.12", 0), functools.partial(Files, directory="files")) as server:
        server.socket = site.tls.wrap_socket(server.socket, server_side=True)
        site.hosts[f"{FILES}:443"] = f"{site.net}.12", server.server_port
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield
        server.shutdown()


def test_platforms(site: Site, stack: contextlib.ExitStack) -> None:
    issuers = {name: stack.enter_context(Issuer()) for name in PROGRAMS}
    site.found()
    site.add_service(issuers)
    stack.enter_context(file_server(site))
    github = stack.enter_context(GitHubTokens(issuers["github"], site.tls, f"{site.net}.13"))
    site.hosts[f"{TOKENS}:443"] = f"{site.net}.13", urllib.parse.urlsplit(github.url).port
    for number, name in zip((10, 20, 30), PROGRAMS, strict=True):
        platform = Platform(site, name, issuers[name], github)
        stack.callback(lambda jobs=platform.jobs: [job.kill() for job in jobs])
        test_release(platform, number)
        test_repeat(platform, number)
        test_rejection(platform, number + 1)
        if name != "kubernetes":  # its tokens have none of these claims
            test_refusals(platform, number + 2)
        test_nothing_is_kept(platform)
    check(set(github.audiences) == {f"https://{SERVER}", f"https://{SIGNER}"}, github.audiences)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="tally-test-") as folder, contextlib.ExitStack() as stack:
        os.chdir(folder)
        site = Site(Path(folder))
        stack.callback(lambda: [site.stop(name) for name in list(site.processes)])
        try:
            test_platforms(site, stack)
        except BaseException:
            for log in Path("server.log"), Path("signer.log"):
                print(*(log.read_text().splitlines()[-10:] if log.exists() else ()), sep="\n")
            raise


main()
