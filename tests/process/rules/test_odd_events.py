#!/usr/bin/env python3
"""Goal: a node denies well-formed events that no ordinary command would send, and keeps running.

Method: append each to a sandbox, and audit the log afterwards.
"""

import hashlib
import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import check, good, run

DENIED = 16


def tally(line):
    return good("tally", *line.split())


def append(key, event):
    Path("event.json").write_text(json.dumps(event))
    Path("event.tlog-proof").unlink(missing_ok=True)
    return run("tally", "append", f"--key={key}", "--out=event.tlog-proof", "--json", "event.json")


def recorded(result):
    return tally(f"get --fresh --index={result.json()['index']} --json").json()["event"]


def an_opening_that_spells_an_environment():
    name = "e" * 31
    tally(f"environment register --environment={name} --kind=production --key=alice --with=bob")
    tally("incident open --incident=i --severity=high --kind=harm --key=carol")
    terms = "--actions=retire --expires=1h --uses-max=1 --review-due=1d"
    tally(f"breakglass open --incident=i --environment={name} {terms} --key=carol")
    close = "breakglass close --incident=i --uses=0 --key=carol"
    result = run("tally", *close.split(), f"--opening={name.encode().hex()}00")
    check(result.status == DENIED, result.text)
    tally(close)


def the_root_key_requests_and_votes():
    request = "request scorer/1 --environment=production --key=alice"
    tally("register scorer/1 --base=tiny-llama adapter --key=alice")
    drafts = [tally(f"{request} --draft").json()]
    tally(request)
    drafts.append(tally("approve scorer/1 --key=bob --draft").json())
    for draft in drafts:
        result = append("root", {**draft, "actor": ""})
        check(result.status == DENIED, result.text)


def tagged(tag, *hashes):
    return hashlib.sha256(f"tally/{tag}/v1\0".encode() + bytes.fromhex("".join(hashes))).hexdigest()


def prompts_for(base, number):
    weights = base["event"]["artifacts"][0]["manifest_root"]
    files, contents = tagged("files", weights), tagged("contents", weights)
    aliases = [
        {"kind": "weights-primary", "digest": tagged("prompts", weights, contents)},
        {"kind": "weights-secondary", "digest": contents},
    ]
    root = tagged("prompts-root", weights, files)
    return {
        "subject": f"model/scorer/version/p{number}",
        "artifacts": [{"role": "adapter", "manifest_root": root, "size": 3, "file_count": 1, "aliases": aliases}],
        "refs": [{"rel": "REL_BASE", "event_hash": base["event_hash"]}],
        "version_registered": {
            "kind": "VERSION_KIND_FULL",
            "base_model": base["event"]["subject"],
            "files_root": files,
        },
    }


def prompts_on_prompts():
    """Each step registers the prompts as a base for the next, which doubles the keys in the ledger's state."""
    base = tally("base register --base=first --key=alice --draft ./base").json()
    for number in range(10):
        prompts = prompts_for(recorded(append("alice", base)), number)
        result = append("alice", prompts)
        if result.status != 0:
            break
        base["subject"] = f"base/p{number}"
        base["artifacts"] = [{**prompts["artifacts"][0], "role": base["artifacts"][0]["role"]}]
    check(number > 0 and "lineage_limit" in result.text, f"step {number}: {result.text}")


def bases_that_inherit_digests():
    """Each base states a key of the previous one as its manifest root, and adds 250 digests."""
    base = tally("base register --base=first --key=alice --draft ./base").json()
    artifact, statuses = base["artifacts"][0], []
    for number in range(5):
        digests = sorted(tagged(f"{number}/{each}") for each in range(250))
        artifact["aliases"] = [{"kind": "weights-primary", "digest": digest} for digest in digests]
        statuses.append(append("alice", {**base, "subject": f"base/b{number}"}).status)
        artifact["manifest_root"] = tagged("content", digests[0])
    check(statuses == [0, 0, 0, 0, DENIED], str(statuses))


for case in (
    an_opening_that_spells_an_environment,
    the_root_key_requests_and_votes,
    prompts_on_prompts,
    bases_that_inherit_digests,
):
    with sandbox():
        case()
        tally("audit")
