#!/usr/bin/env python3
"""Goal: the library signs through a signer for jobs, and its outbox needs neither that signer nor the job afterwards.

Method: each part runs a script with the installed package as one job, against a real ledger and a real `tally signer`.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from unittest import mock

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("process", "support")]
from python_environments import BUILD, PACKAGE, TESTS, install, tools
from runner.job_ledger import BOB_ID, JobLedger, job_ledger
from support import check, good

PYTHON = tools(TESTS / "requirements.txt") / "python"
PRELUDE = """
import json, os, pytest, tally_ledger
from concurrent.futures import ThreadPoolExecutor
from tally_ledger.errors import AccessError, DeadlineError

def note(subject="model/scorer"):
    return {"subject": subject, "annotation_added": {"kind": "note", "digest": os.urandom(32).hex()}}

def pause():
    print("paused", flush=True)
    input()
"""


def run_job(jobs: JobLedger, script: str, at_pause: Callable[[], None] = lambda: None) -> None:
    env = os.environ | jobs.github.environment | {"TALLY_KEY": jobs.url}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([PYTHON, "-c", PRELUDE + script], env=env, text=True, **pipes) as job:
        if job.stdout.readline():
            at_pause()
        job.communicate("\n", timeout=120)
    check(job.returncode == 0, f"this job has failed:\n{script}")


def new_events(jobs: JobLedger, before: int) -> list[dict]:
    return [record["event"]["event"] for record in jobs.records()[before:]]


def run_of(event: dict, *options: str) -> str:
    [found] = [item["hash"] for item in event["commitments"] if item["kind"] == "job"]
    return str(good("tally", "documents", "get", found, *options).json()["run"])


def records(jobs: JobLedger) -> None:
    """The store is an argument, and the process ends after a stop without closing anything."""
    before, folder = len(jobs.records()), jobs.adapter()
    Path("own").mkdir()
    script = f"""
ledger = tally_ledger.connect(key=os.environ["TALLY_KEY"], documents="own")
ledger.register("{folder}", model="scorer", version="1", base="base/tiny", once=True)
"""
    run_job(jobs, script)
    with mock.patch.dict(jobs.github.claims, actor_id=BOB_ID, run_id="2"):
        run_job(jobs, script)
        run_job(jobs, 'tally_ledger.connect(documents="own").command("quarantine", version="scorer/1", cause="safety")')
        run_job(jobs, f'tally_ledger.connect(documents="own").record(json.loads({json.dumps(jobs.draft(2))!r}))')
    events = new_events(jobs, before)
    check([run_of(event, "--documents=own") for event in events] == ["9001", "2", "2"], events)
    authors = [events[at]["version_registered"]["authors"] for at in (0, 2)]
    check(authors == [["principal/alice"], ["principal/bob"]], authors)


def refusal_is_alone(jobs: JobLedger) -> None:
    """Threads share the signer and its token. A refused event takes no other event with it."""
    before, asked = len(jobs.records()), len(jobs.github.tokens)
    script = """
with tally_ledger.connect() as ledger, ThreadPoolExecutor(4) as pool:
    posted = list(pool.map(ledger.post, [note(), note(), note("model/other"), note(), note()]))
    with pytest.raises(AccessError, match="check 'subject'") as raised:
        posted.pop(2).result()
    assert "TALLY_CERT" not in str(raised.value)
    assert all(future.result() for future in posted)
"""
    run_job(jobs, script)
    check(len(new_events(jobs, before)) == 4 and len(jobs.github.tokens) == asked + 1, jobs.github.audiences)


def renews(jobs: JobLedger) -> None:
    """The job works for longer than a token lasts."""
    asked = len(jobs.github.tokens)
    script = """
with tally_ledger.connect() as ledger:
    first = ledger.record(note())
    while (ledger.record(note()).time - first.time).total_seconds() < 4.5:
        pass
"""
    with mock.patch.object(jobs.github, "lifetime_s", 4):
        run_job(jobs, script)
    check(len(jobs.github.tokens) > asked + 1, "the token was not renewed")


def outbox(jobs: JobLedger) -> None:
    """The first job reaches neither the ledger nor the store, and then loses the signer too."""
    before = len(jobs.records())
    first = """
ledger = tally_ledger.connect(outbox="outbox", documents="tests/store", timeout=1)
for _ in range(3):
    ledger.post(note())
with pytest.raises(AccessError, match="check 'subject'"):
    ledger.post(note("model/other"))
pause()
with pytest.raises(DeadlineError, match="the signer cannot be reached") as raised:
    ledger.post(note())
assert raised.value.retry
ledger.close()
"""
    jobs.node("kill")
    run_job(jobs, first, jobs.stop_signer)
    jobs.node("restart")
    jobs.start_signer()
    second = """
import queue
done = queue.Queue()
with tally_ledger.connect(outbox="outbox", left_over=done.put) as ledger:
    assert ledger.record(note())
    assert all(done.get(timeout=60).result() for _ in range(3))
"""
    with mock.patch.dict(jobs.github.claims, run_id="3"):
        run_job(jobs, second)
    good("tally", "documents", "upload")
    check([run_of(event) for event in new_events(jobs, before)] == ["9001"] * 3 + ["3"], new_events(jobs, before))


def offline(jobs: JobLedger) -> None:
    """A registration that was drafted during an outage keeps its starter when another person's job sends it."""
    before, folder = len(jobs.records()), jobs.adapter()
    first = f"""
with tally_ledger.connect(outbox="offline", timeout=1) as ledger:
    options = dict(model="scorer", version="3", base="base/tiny")
    ledger.draft("register", "{folder}", **options)
    pause()
    draft = ledger.draft("register", "{folder}", **options)
    assert draft["drafted_offline"]
    ledger.post(draft)
"""
    run_job(jobs, first, lambda: jobs.node("kill"))
    jobs.node("restart")
    second = """
import queue
done = queue.Queue()
with tally_ledger.connect(outbox="offline", left_over=done.put):
    assert done.get(timeout=60).result()
"""
    with mock.patch.dict(jobs.github.claims, actor_id=BOB_ID, run_id="4"):
        run_job(jobs, second)
    [event] = new_events(jobs, before)
    check(run_of(event) == "9001" and event["version_registered"]["authors"] == ["principal/alice"], event)


def main() -> None:
    archive = "cmake.define.TALLY_ARCHIVE=" + os.environ.get("TALLY_ARCHIVE", "")
    install(PYTHON.parent, PACKAGE, BUILD / "python/job", archive)
    with job_ledger() as jobs:
        for part in records, refusal_is_alone, renews, outbox, offline:
            part(jobs)


if __name__ == "__main__":
    main()
