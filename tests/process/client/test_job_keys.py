#!/usr/bin/env python3
"""Goal: with a signer's URL as its key, a job stores no secret, and every event names the job.

Method: a real ledger and a real `tally signer`, with local stand-ins for the platforms' token services.
"""

import json
import os
import shutil
import socket
import sys
import time
from http import HTTPStatus
from pathlib import Path
from typing import Any
from unittest import mock

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from ci_platforms import STARTER_LOGIN, job_token
from runner.job_ledger import BOB_ID, JOB_URL, JobLedger, job_ledger
from support import Result, check, good, run

INVALID, BUSY, TIMEOUT, IO, SIGNERS, ACCESS = 1, 9, 10, 11, 25, 32
NOTE = "annotate --subject=model/scorer --kind=note --file=tests --ack=committed"


def says(result: Result, *parts: str) -> None:
    for part in parts:
        check(part in result.text, f"no {part!r} in\n{result.text}")


def last_event(jobs: JobLedger) -> dict[str, Any]:
    return jobs.records()[-1]["event"]["event"]


def job_hash(event: dict[str, Any]) -> str:
    [found] = [item["hash"] for item in event["commitments"] if item["kind"] == "job"]
    return str(found)


def job_of(event: dict[str, Any]) -> dict[str, str]:
    return dict(good("tally", "documents", "get", job_hash(event)).json())


def review_jobs(number: int, *options: str) -> list[dict[str, str]]:
    [request] = good("tally", "pending", f"--version=scorer/{number}", "--json", *options).json()["requests"]
    return list(request["jobs"])


def names_job_and_starter(jobs: JobLedger) -> None:
    before = len(jobs.records())
    jobs.release(1)
    events = [record["event"]["event"] for record in jobs.records()[before:]]
    check([job_of(event)["url"] for event in events] == [JOB_URL.format(9001)] * 5, events)
    check(
        events[0]["run_started"]["authors"] == events[2]["version_registered"]["authors"] == ["principal/alice"], events
    )
    check(STARTER_LOGIN not in json.dumps(jobs.records()), "an account's name is in a record")
    check(jobs.github.audiences == [jobs.url] * 5, f"a command must ask for one token: {jobs.github.audiences}")
    jobs.tally(f"register scorer/2 --base=tiny --authors=owner,admin --key={jobs.url}/", jobs.adapter())
    named = last_event(jobs)["version_registered"]["authors"]
    check(named == ["principal/admin", "principal/alice", "principal/owner"], named)


def events_as_json(jobs: JobLedger) -> None:
    draft = jobs.draft(3)
    Path("draft.json").write_text(json.dumps(draft))
    Path("other.json").write_text(json.dumps(draft | {"commitments": [{"kind": "job", "hash": "11" * 32}]}))
    says(jobs.tally("append --ack=committed other.json", status=INVALID), "already has a commitment of the kind 'job'")
    jobs.tally(f"append --ack=committed --key={jobs.url} draft.json")
    event = last_event(jobs)
    check(event["version_registered"]["authors"] == ["principal/alice"] and job_of(event)["run"] == "9001", event)


def repeated_by_another(jobs: JobLedger) -> None:
    line = f"register scorer/4 --base=tiny --once {jobs.adapter()}"
    jobs.tally(line)
    before = jobs.records()
    for starter in BOB_ID, "999":  # the second is no principal
        with mock.patch.dict(jobs.github.claims, actor_id=starter, run_id="9002"):
            says(jobs.tally(line), "has the same version.registered event")
    with mock.patch.dict(jobs.github.claims, actor_id="999"):
        says(
            jobs.tally("register scorer/5 --base=tiny", jobs.adapter(), status=ACCESS),
            "register: the signer cannot name",
        )
        check(jobs.records() == before, "a repeated or refused job left a record")
        jobs.tally(NOTE)


def further_signers(jobs: JobLedger) -> None:
    """A later job sends the event of an earlier one as it is. The signer signs nobody else's event."""
    keys = jobs.ledger.keys
    line = f"register scorer/5 --base=tiny --with={keys}/owner.pub:responsibility --out=five {jobs.adapter()}"
    jobs.tally(line, status=SIGNERS)
    good("tally", "sign", f"--key={keys}/owner", "five.pending")
    with mock.patch.dict(jobs.github.claims, actor_id=BOB_ID, run_id="9003"):
        jobs.tally(line)
    event = last_event(jobs)
    check(event["version_registered"]["authors"] == ["principal/alice"] and job_of(event)["run"] == "9001", event)
    by_owner = f"annotate --subject=model/scorer --kind=note --file=tests --key={keys}/owner --out=note"
    says(jobs.tally(f"{by_owner} --with={jobs.url}", status=INVALID), "signs only as the actor")
    jobs.tally(f"{by_owner} --with={keys}/trainer.pub", status=SIGNERS)
    says(jobs.tally("sign note.pending", status=INVALID), "only an event that the same command creates")


def stop_without_store(jobs: JobLedger) -> None:
    """The listener accepts connections and never responds, so the stop must be recorded while the upload hangs."""
    before = jobs.records()
    unwritable = "--documents=tests/store"
    says(
        jobs.tally(f"request scorer/2 --environment=production {unwritable}", status=IO),
        "job document cannot be stored",
    )
    check(jobs.records() == before, "an event was recorded without its job document")
    says(jobs.tally(f"quarantine scorer/2 --cause=safety {unwritable}"), "warning: the job document is missing")
    good("tally", "documents", "upload")
    check(job_of(last_event(jobs))["run"] == "9001", "the stop's job document was not kept")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        began_ms = time.time() * 1000
        url = f"--documents=http://127.0.0.1:{silent.getsockname()[1]}"
        says(jobs.tally(f"quarantine scorer/3 --cause=safety {url}"), "warning: the job document is missing")
        ended_ms = time.time() * 1000
    recorded_ms = int(jobs.records()[-1]["time_ms"])
    check(ended_ms - recorded_ms > 2000, f"the stop waited: {began_ms} {recorded_ms} {ended_ms}")


def one_address(jobs: JobLedger) -> None:
    """The server that the job reaches the ledger through is its document store too."""
    with jobs.server() as url, mock.patch.dict(os.environ, TALLY_CLUSTER=url):
        del os.environ["TALLY_DOCUMENTS"]
        with mock.patch.dict(jobs.github.claims, run_id="9004"):
            jobs.tally("register scorer/7 --base=tiny", jobs.adapter())
            jobs.tally("quarantine scorer/7 --cause=safety")
    events = [record["event"]["event"] for record in jobs.records()]
    check([job_of(event)["run"] for event in events[-2:]] == ["9004"] * 2, events[-2:])


def tokens(jobs: JobLedger) -> None:
    before = jobs.records()
    for platform, remedy in (
        ({"GITHUB_ACTIONS": "true"}, "permissions: id-token: write"),
        ({"GITLAB_CI": "true"}, "TALLY_SIGNER_TOKEN to the job's id_tokens"),
        ({"KUBERNETES_SERVICE_HOST": "127.0.0.1"}, "projected volume"),
        ({}, "set TALLY_SIGNER_TOKEN"),
    ):
        says(jobs.tally(NOTE, env=platform, status=ACCESS), "the job has no token", remedy)
    expired = job_token(jobs.issuers["gitlab"], "gitlab", jobs.url, lifetime_s=-1)
    result = jobs.tally(NOTE, env={"GITLAB_CI": "true", "TALLY_SIGNER_TOKEN": expired}, status=ACCESS)
    says(result, "has expired", "timeout")
    check(expired[-20:] not in result.text, "the token was printed")
    says(
        jobs.tally(NOTE, env={"TALLY_SIGNER_TOKEN_FILE": expired}, status=INVALID), "cannot use TALLY_SIGNER_TOKEN_FILE"
    )
    for status, code in (HTTPStatus.FORBIDDEN, ACCESS), (HTTPStatus.SERVICE_UNAVAILABLE, BUSY):
        with mock.patch.object(jobs.github, "status", status):
            says(jobs.tally(NOTE, status=code), "GitHub", str(status.value))
    check(jobs.records() == before, "a job without a token left a record")

    gitlab = job_token(jobs.issuers["gitlab"], "gitlab", jobs.url)
    jobs.tally(NOTE, env={"GITLAB_CI": "true", "TALLY_SIGNER_TOKEN": gitlab})
    check(job_of(last_event(jobs))["platform"] == "gitlab", "the event names another job")


def on_kubernetes(jobs: JobLedger) -> None:
    token = Path("signer-token")
    token.write_text(job_token(jobs.issuers["kubernetes"], "kubernetes", jobs.url))
    token.chmod(0o644)
    env = {"TALLY_SIGNER_TOKEN_FILE": str(token)}
    jobs.tally("register scorer/6 --base=tiny", jobs.adapter(), env=env)
    check(last_event(jobs)["version_registered"]["authors"] == ["principal/alice"], "the rule's author is not named")
    jobs.tally("request scorer/6 --environment=production", env=env)
    check(all("url" not in job and "service_account trainer" in job["text"] for job in review_jobs(6)), review_jobs(6))
    volume = (
        "mount -t tmpfs none /var/run/ && mkdir -p /var/run/secrets/tally && cp signer-token /var/run/secrets/tally"
    )
    if not shutil.which("unshare") or run("unshare", "-rm", "sh", "-c", volume).status != 0:
        print("skipped: the projected volume needs a mount namespace")
        return
    good("unshare", "-rm", "sh", "-c", f"{volume} && tally {NOTE} --key={jobs.url}")
    check(job_of(last_event(jobs))["platform"] == "kubernetes", "the event names another job")


def refusals(jobs: JobLedger) -> None:
    before, stored = jobs.records(), set(jobs.documents.rglob("*"))
    with mock.patch.dict(jobs.github.claims, event_name="pull_request"):
        says(jobs.tally(NOTE, status=ACCESS), "tally annotate: the signer refused (check 'trigger')")
    retire = "retire scorer/4 --cause=age --record-denial --out=refused"
    says(jobs.tally(retire, status=ACCESS), "tally retire: the signer refused (check 'event_type')", "version.retired")
    check(not list(Path().glob("refused*")), "a refused event left a file")
    asked = len(jobs.github.tokens)
    says(jobs.tally(f"{NOTE} --key=http://signer.invalid", status=INVALID), "plain HTTP")
    check(len(jobs.github.tokens) == asked, "a token was fetched for plain HTTP")
    says(jobs.tally(f"{NOTE} --key={jobs.url}/other", status=INVALID), "does not reply like 'tally signer'")
    jobs.stop_signer()
    says(jobs.tally(NOTE, status=TIMEOUT), "the signer cannot be reached")
    jobs.start_signer()
    check(jobs.records() == before, f"a refusal left a record: {jobs.records()[len(before) :]}")
    check(set(jobs.documents.rglob("*")) == stored, f"left: {set(jobs.documents.rglob('*')) ^ stored}")


def review(jobs: JobLedger) -> None:
    found, url = review_jobs(1), JOB_URL.format(9001)
    check([job["step"] for job in found] == ["run", "run", "registration", "result", "request"], found)
    check({(job["by"], job["state"], job["url"]) for job in found} == {("principal/trainer", "present", url)}, found)
    steps = "of the run, the registration, the result of holdout"
    says(good("tally", "pending", "--version=scorer/1"), f"{steps}, the request, as principal/trainer states:", url)
    says(good("tally", "show", "scorer/1"), f"{steps}, as principal/trainer states:", url)
    check(good("tally", "show", "scorer/1", "--json").json()["jobs"] == found[:-1], "show differs from the review")

    Path("empty").mkdir()
    check({job["state"] for job in review_jobs(1, "--documents=empty")} == {"missing"}, "a job is not missing")
    copies = shutil.copytree(jobs.documents, "copies")
    jobs.erase(found[2])
    erased = review_jobs(1, f"--documents={copies}")
    check(erased[2]["state"] == "erased" and "text" not in erased[2] and erased[3] == found[3], erased)
    says(good("tally", "pending", "--version=scorer/1"), "of the registration, as", "the job document is erased")


def false_links(jobs: JobLedger) -> None:
    """An author with a key file can commit to any job document."""
    urls = "javascript:alert(1)", "http://ci.example/1", "https://github.com@ci.example/", "https://ci.example/\x1b[2J"
    for number, content in enumerate([*(json.dumps({"url": url}) for url in urls), "[1"], 10):
        jobs.register_with_job(number, content)
        shown = good("tally", "show", f"scorer/{number}", "--json")
        [job] = shown.json()["jobs"]
        check("url" not in job and job["by"] == "principal/owner" and "\x1b" not in job["text"], job)


def main() -> None:
    with job_ledger() as jobs:
        for part in (
            names_job_and_starter,
            events_as_json,
            repeated_by_another,
            further_signers,
            stop_without_store,
            one_address,
            tokens,
            on_kubernetes,
            refusals,
            review,
            false_links,
        ):
            part(jobs)


if __name__ == "__main__":
    main()
