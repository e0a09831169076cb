#!/usr/bin/env python3
"""Goal: a hosted model gets a yes only for its own identifier and prompts, and none once it is revoked.

Method: the commands and the HTTP API of a sandbox, with honest registrations and with inconsistent ones.
"""

import copy
import hashlib
import json
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import check, good, run

INVALID, NOT_APPROVED, REVOKED, BLOCKED, UNKNOWN, WARNING = 1, 20, 21, 22, 23, 30
TUNED = "openai:ft:gpt-4o-mini:acme::abc"
OTHER = "openai:ft:gpt-4o-mini:acme::xyz"
REGISTER = "register --key=alice --base=mini"


def tally(line):
    return good("tally", *line.split())


def expect(status, line, says=""):
    result = run("tally", *line.split())
    check(result.status == status and says in result.text, f"{line}: {result.status}: {result.text}")


def answer(status, arguments, says=""):
    expect(status, f"check --environment=production {arguments}", says)


def approve(version):
    tally(f"request --key=alice --version={version} --environment=production")
    tally(f"approve --key=bob --version={version}")
    tally(f"promote --key=carol --version={version} --environment=production")


def root_of(identifier, files=None):
    files = files or hashlib.sha256().digest()
    digest = hashlib.sha256(b"tally/hosted/v1\0" + identifier.encode()).digest()
    return hashlib.sha256(b"tally/hosted-root/v1\0" + digest + files).hexdigest()


def prompts_are_compared():
    for name in ("never", "always"):
        Path(name).mkdir()
        Path(name, "system.txt").write_text(f"{name} give refunds\n")
    expect(0, "base register --key=alice --base=mini --hosted=openai:gpt-4o-mini", "can change without a record")
    expect(0, "base register --key=alice --base=big --hosted=openai:big", "--base=big --hosted=PROVIDER:ID")
    expect(INVALID, f"{REGISTER} --model=scorer --version=1 --hosted={TUNED} adapter", "has weights")
    tally(f"{REGISTER} --model=scorer --version=1 --hosted={TUNED.removeprefix('openai:')} --out=v1.tlog-proof never")
    tally("verify v1.tlog-proof never")
    answer(NOT_APPROVED, f"--hosted={TUNED} --any-prompt")
    approve("scorer/1")
    answer(0, f"--hosted={TUNED} --base=openai:gpt-4o-mini --strict --copy=copy never", "provider's word")
    answer(UNKNOWN, f"--hosted={TUNED} always", "not with these prompts")
    for more in ("", "--version=scorer/1"):
        answer(UNKNOWN, f"--hosted={TUNED} {more}", "none were given")
    for arguments in ("never", f"--hosted={OTHER} never", f"--hosted={OTHER} --any-prompt --version=scorer/1"):
        answer(UNKNOWN, arguments)
    for spelling in (TUNED.replace("abc", "ABC"), f"{TUNED}:ckpt-step-1"):
        answer(UNKNOWN, f"--hosted={spelling} --any-prompt")
    answer(UNKNOWN, f"--hosted={TUNED} --any-prompt --model=assistant")
    tally("environment register --key=alice --with=bob --environment=staging --kind=staging")
    expect(NOT_APPROVED, f"check --environment=staging --hosted={TUNED} --any-prompt")
    for arguments in (f"--hosted={TUNED} --any-prompt never", "--any-prompt never", "--hosted=gpt-4o"):
        answer(INVALID, arguments)
    tally(f"exec --environment=production --hosted={TUNED} --any-prompt -- true")


def proofs_keep_their_question():
    answer(0, f"--hosted={TUNED} --any-prompt --out=any.status --cache=cache --max-age=1h", "not compared")
    tally(f"verify any.status --environment=production --hosted={TUNED} --any-prompt")
    for arguments in (f"--hosted={TUNED}", f"--hosted={TUNED} always", f"--hosted={OTHER} --any-prompt"):
        result = run("tally", "verify", "any.status", "--environment=production", *arguments.split())
        check(result.status != 0, f"{arguments}: {result.text}")


def approvers_are_warned():
    tally(f"{REGISTER} --model=scorer --version=azure --hosted=azure:acme/chat")
    tally("request --key=alice --version=scorer/azure --environment=production")
    for says in ("azure:acme/chat", "provider's word", "movable_identifier"):
        expect(0, "pending", says)
    tally("approve --key=bob --version=scorer/azure")
    tally("promote --key=carol --version=scorer/azure --environment=production")
    answer(0, "--hosted=azure:ACME/Chat", root_of("azure:acme/chat"))


def registrations_cannot_pose():
    index = tally(f"{REGISTER} --model=scorer --version=honest --hosted=azure:acme/chat --json").json()["index"]
    honest = tally(f"get --fresh --index={index} --json").json()["event"]["event"]
    honest = {name: honest[name] for name in ("artifacts", "refs", "version_registered")}

    def append(version, change):
        event = {**copy.deepcopy(honest), "subject": f"model/scorer/version/{version}"}
        change(event["version_registered"], event["artifacts"][0])
        Path("event.json").write_text(json.dumps(event))
        return run("tally", "append", "--key=alice", f"--out={version}.tlog-proof", "event.json")

    for number, change in enumerate((
        lambda payload, _: payload.update(hosted=OTHER),
        lambda payload, _: payload.update(hosted="azure:ACME/chat"),
        lambda payload, _: payload.update(files_root=hashlib.sha256(b"other").hexdigest()),
        lambda payload, artifact: (payload.update(hosted=OTHER), artifact.update(manifest_root=root_of(OTHER))),
        lambda _, artifact: artifact["aliases"].pop(0),
    )):
        result = append(f"wrong{number}", change)
        check(result.status != 0 and "hosted" in result.text, f"{number}: {result.text}")
    result = append("poser", lambda payload, artifact: (
        payload.pop("hosted"), artifact.update(manifest_root=root_of(OTHER), aliases=[])))
    check(result.status == 0, result.text)
    approve("scorer/poser")
    answer(0, f"--root={root_of(OTHER)}")
    answer(NOT_APPROVED, f"--hosted={OTHER}", "not registered as this hosted model")
    answer(UNKNOWN, f"--hosted={OTHER} --any-prompt")


def the_api_agrees():
    secret = token("gate", "gate")
    question = {"environment": "production", "hosted": TUNED}
    with serve("--tokens=tokens") as address:
        gate = Client(address, secret)
        result = gate.ask("/v1/check", {**question, "any_prompt": True}).json()
        check(result["verified"] and result["answer"]["hosted"] == TUNED and result["answer"]["any_prompt"], result)
        gate.ask("/v1/check", {**question, "root": tally("adapter root never --json").json()["manifest_root"]})
        gate.ask("/v1/check", question, 422)
        gate.ask("/v1/check", {**question, "hosted": "gpt-4o"}, 400)


def an_endpoint_knows_what_is_deployed():
    place, plain = "--endpoint=support", "openai:ft:gpt-4o-mini:acme::plain"
    tally(f"endpoint register --key=alice {place} --environment=production --kind=online")
    tally(f"{REGISTER} --model=scorer --version=plain --hosted={plain}")
    approve("scorer/plain")
    tally(f"deploy start --key=carol {place} --version=scorer/1")
    for status, identifier, files in ((0, TUNED, "never"), (WARNING, plain, "")):
        for prompts in (files, "--any-prompt"):
            expect(status, f"check {place} --strict --hosted={identifier} {prompts}")
    secret = token("strict", "gate")
    with serve("--tokens=tokens") as address:
        question = {"endpoint": "support", "hosted": plain}
        for strict, status in ((False, 200), (True, 422)):
            result = Client(address, secret).ask("/v1/check", {**question, "strict": strict}, status).json()
            check([one["type"] for one in result["answer"]["warnings"]] == ["not_deployed"], result)


def a_revocation_follows_the_identifier():
    tally(f"{REGISTER} --model=scorer --version=2 --hosted={TUNED} always")
    approve("scorer/2")
    tally("withdraw --approval --key=bob --version=scorer/2 --environment=production")
    answer(0, f"--hosted={TUNED} --any-prompt", "scorer/version/1")
    command = ["tally", "check", "--environment=production", f"--hosted={TUNED}", "--any-prompt", "--watch"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
        try:
            check(watch.stdout.readline().startswith("yes"), "the watch did not begin")
            tally("revoke --key=bob --with=carol --version=scorer/2 --cause=safety")
            check(watch.wait(60) == REVOKED, "the watch did not end with the revocation")
        finally:
            watch.kill()
    spellings = (TUNED, TUNED.upper(), TUNED.replace("mini", "mini-2024-07-18"), TUNED.replace(":", "/", 1))
    for spelling in spellings:
        for arguments in ("never", "always", "", "--any-prompt"):
            answer(REVOKED, f"--hosted={spelling} {arguments}")
    tally("model create --key=alice --model=renamed --owner=alice --risk-tier=low")
    for number, spelling in enumerate((*spellings, f"{TUNED}:ckpt-step-1")):
        tally(f"{REGISTER} --model=renamed --version={number} --hosted={spelling}")
        result = run("tally", "request", "--key=alice", f"--version=renamed/{number}", "--environment=production")
        check(result.status != 0 and "revoked" in result.text, f"{spelling}: {result.text}")
    answer(0, "--hosted=azure:acme/chat")


def a_revocation_reaches_each_narrower_name():
    job = "gpt-4o-mini.ft-7"
    names = (f"{job}:ckpt-step-2", f"acme/{job}", f"acme/{job}:ckpt-step-2")
    for number, name in enumerate((job, *names)):
        tally(f"model create --key=alice --model=job{number} --owner=alice --risk-tier=low")
        tally(f"{REGISTER} --model=job{number} --version=1 --hosted=azure:{name}")
        approve(f"job{number}/1")
        answer(0, f"--hosted=azure:{name}")
    tally(f"base register --key=alice --base=step --hosted=azure:other/{job}:ckpt-step-3")
    tally("register --key=alice --base=step --model=job1 --version=2 --hosted=azure:other/on-step")
    approve("job1/2")
    answer(0, "--hosted=azure:other/on-step")
    tally("revoke --key=bob --with=carol --version=job0/1 --cause=safety")
    answer(BLOCKED, "--hosted=azure:other/on-step")
    for name in names:
        answer(REVOKED, f"--hosted=azure:{name}")


def folders_are_inspected():
    pickle = b"\x80\x04K\x01."
    pointer = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"a" * 64 + b"\nsize 9\n"
    version = f"{REGISTER} --model=scorer --hosted={OTHER}-files"
    for name, data in ("model.pkl", pickle), ("model.joblib", pickle), ("lfs.txt", pointer), ("cache", pickle):
        Path(name).mkdir()
        Path(name, name).write_bytes(data)
    for name in "lfs.txt", "cache":
        Path(name, "adapter_config.json").write_text("{'r': 8,}")
        Path(name, "model.safetensors.index.json").write_text('{"weight_map": {"a": "absent.safetensors"}}')
    for command in f"{version} --version=files", "base register --key=alice --base=files --hosted=azure:files":
        expect(0, f"{command} lfs.txt", "LFS")
    for folder in "model.pkl", "model.joblib", "cache", "never":
        said = tally(f"{version} --version={folder} {folder}").err
        check((f"{folder} can run code" in said) == (folder != "never"), said)
        record = tally(f"log --json --subject=model/scorer/version/{folder}").out
        check(('"pickle":true' in record) == (folder != "never"), record)


def main():
    with sandbox():
        prompts_are_compared()
        folders_are_inspected()
        proofs_keep_their_question()
        approvers_are_warned()
        registrations_cannot_pose()
        the_api_agrees()
        an_endpoint_knows_what_is_deployed()
        a_revocation_follows_the_identifier()
        a_revocation_reaches_each_narrower_name()


main()
