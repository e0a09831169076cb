#!/usr/bin/env python3
"""Goal: `tally log` takes short names and times, and never answers an unknown name with an empty list.

Method: commands against a sandbox.
"""

import datetime as dt
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import check, good, run

NOT_FOUND, DENIED, USAGE = 7, 16, 64


def log(*words: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in good("tally", "log", "--json", *words).out.splitlines()]


def open_incident(name: str) -> None:
    good("tally", "incident", "open", "--key=bob", "--severity=high", "--kind=harm", f"--incident={name}")


def short_forms_mean_the_subject() -> None:
    good("tally", "model", "create", "m", "--key=alice", "--owner=alice", "--risk-tier=low")
    good("tally", "register", "m/1", "--key=alice", "--base=b", "tuned")
    whole = log("--subject=model/m/version/1")
    check(whole and whole == log("--subject=m/1") == log("m/1") == log("model/m/version"), "a form differs")
    check(log("m") == log("--subject=model/m"), "a bare name differs")


def an_unknown_name_is_an_error() -> None:
    for word, advice in ("mm/1", "is not registered"), ("m/2", "'tally list m'"), ("--actor=alic", "principal/alice?"):
        result = run("tally", "log", word)
        check(result.status == NOT_FOUND and advice in result.err, result.text)
    denied = run("tally", "model", "archive", "ghost", "--cause=unused", "--key=alice", "--record-denial")
    check(denied.status == DENIED and len(log("ghost")) == 1, f"a denied subject is unknown: {denied.text}")


def a_follower_waits_for_its_subject() -> None:
    words = ["tally", "log", "incident/later", "--follow", "--limit=1"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as follower:
        try:
            check(follower.stderr and "is not registered yet" in follower.stderr.readline(), "there is no note")
            open_incident("later")
            check("incident.opened" in follower.communicate(timeout=60)[0], "the record is missing")
        finally:
            follower.kill()


def a_time_divides_the_log() -> None:
    records = log("--subject=model")
    for time_ms in {int(record["time_ms"]) // 1000 * 1000 + step for record in records for step in (0, 1000)}:
        time = dt.datetime.fromtimestamp(time_ms / 1000, dt.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        earlier = [record for record in records if int(record["time_ms"]) < time_ms]
        check(log("model", f"--to={time}") == earlier, f"--to={time} is wrong")
        check(log("model", f"--from={time}") == records[len(earlier) :], f"--from={time} is wrong")
    check(log("model", "--from=-30d") == log("model", "--from=30d") == records, "an offset is wrong")
    check(log("--to=2001-01-01") == [], "a time before the genesis selects records")
    check(run("tally", "log", "--from=yesterday").status == USAGE, "a word is taken as a time")


def main() -> None:
    with sandbox():
        for name in "given", "tuned":
            Path(name).mkdir()
            Path(name, "weights.bin").write_text(name * 100)
        good("tally", "base", "register", "b", "given", "--key=alice")
        short_forms_mean_the_subject()
        an_unknown_name_is_an_error()
        a_follower_waits_for_its_subject()
        a_time_divides_the_log()


main()
