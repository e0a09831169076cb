#!/usr/bin/env python3
"""Goal: questions and commands tell the applications on one model apart, or say that they cannot.

Method: two teams in a sandbox put prompts on one provider's model, and one on local weights. Findings must follow
the spellings of an identifier and the external data of a graph.
"""

import secrets
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import check, good, run

INVALID, NOT_APPROVED, REVOKED, BLOCKED, FAILED, WARNING = 1, 20, 21, 22, 28, 30
GPT = "openai:gpt-4o-2024-08-06"
ANY = f"--hosted={GPT} --any-prompt"


def tally(line):
    return good("tally", *line.split())


def expect(status, line, says=""):
    result = run("tally", *line.split())
    check(result.status == status and says in result.text, f"{line}: {result.status}: {result.text}")


def folder(name, **files):
    Path(name).mkdir()
    for file, content in (files or {"system.txt": name.encode()}).items():
        Path(name, file).write_bytes(content)
    return name


def register(version, arguments):
    tally(f"register --key=alice --model={version.replace('/', ' --version=')} {arguments}")


def approved(version, arguments):
    register(version, arguments)
    tally(f"request --key=alice --version={version} --environment=production")
    tally(f"approve --key=bob --version={version}")
    tally(f"promote --key=carol --version={version} --environment=production")


def a_folder_names_its_application():
    tally(f"base register --key=alice --base=gpt --hosted={GPT}")
    tally(f"base register --key=alice --base=local {folder('local', **{'model.bin': b'weights'})}")
    for name, runs_on, activation in (
        ("hr", f"--base=gpt --hosted={GPT}", ""),
        ("help", f"--base=gpt --hosted={GPT}", f"--hosted={GPT}"),
        ("desk", "--prompts-for=base/local", ""),
    ):
        place = f"--key=carol --endpoint={name}"
        tally(f"model create --key=alice --model={name} --owner=alice --risk-tier=low")
        tally(f"endpoint register --key=alice --endpoint={name} --environment=production --kind=online")
        approved(f"{name}/1", f"{runs_on} {folder(name)}")
        tally(f"deploy start {place} --version={name}/1")
        expect(INVALID, f"deploy activate {place}", "--root is missing")
        check(run("tally", *f"deploy activate {place} --root={name} --hosted={GPT}x".split()).status != 0, name)
        tally(f"deploy activate {place} --root={name} {activation}")
        root = tally(f"adapter root {name} --json").json()["manifest_root"]
        for replica, files in (("a", name), ("b", root)):
            tally(f"observe {place} --root={files} --replica={replica} --method=files")
        tally("status --strict")
        expect(0, f"observe {place} --root={name} --replica=a --stopped", "observed at replica a")
    tally("deploy retire --key=carol --endpoint=desk --root=desk")


def new_id():
    return f"{time.time_ns() // 10**6:012x}7{secrets.token_hex(2)[:3]}8{secrets.token_hex(8)[:15]}"


def the_api_names_an_application():
    root = tally("adapter root help --json").json()["manifest_root"]
    place = {"endpoint": "api", "hosted": GPT, "root": root}
    secret = token("ci", "full")
    tally("endpoint register --key=alice --endpoint=api --environment=production --kind=online")
    with serve("--tokens=tokens", "--key=carol", "--state=state") as address:

        def record(command, options, status=200):
            body = {"event_id": new_id(), "options": options}
            return Client(address, secret).ask(f"/v1/commands/{command}", body, status).json()

        record("deploy-start", {"endpoint": "api", "version": "help/1"})
        check("root" in record("deploy-activate", {"endpoint": "api"}, 400)["detail"], "no artifact")
        record("deploy-activate", {**place, "hosted": "gpt-4o"}, 400)
        record("deploy-activate", place)
        record("observe", {**place, "method": "files"})
        expect(0, "status", "api  help/1  production  live, observed")
        period = {"kind": "drift", "from": "2020-01-01T00:00:00Z", "outcome": "within", "report": root}
        record("monitor", {**place, **period})
        tally(f"check --endpoint=api --strict {ANY}")
        record("deploy-retire", place)
        expect(WARNING, f"check --endpoint=api --strict {ANY}", "no deployment")


def any_prompt_cannot_tell_them_apart():
    tally(f"check --environment=production --strict {ANY}")
    expect(0, "withdraw --approval --key=bob --version=hr/1 --environment=production", "any prompt still gets a yes")
    expect(0, f"check --environment=production {ANY}", "may be model/hr/version/1")
    expect(WARNING, f"check --environment=production --strict {ANY}")
    for status, name in ((NOT_APPROVED, "hr"), (0, "help")):
        expect(status, f"check --environment=production --model={name} --strict {ANY}")
        expect(status, f"check --endpoint={name} --out={name}.status {ANY}")
        expect(status, f"verify {name}.status --endpoint={name} --strict {ANY}")
        expect(WARNING, f"verify {name}.status --environment=production --strict {ANY}")
    tally("retire --key=alice --version=hr/1 --cause=age")
    tally(f"check --environment=production --strict {ANY}")


def spellings_share_findings():
    pairs = (("ollama:a", "ollama_chat:a:latest"), ("gemini:models/b", "gemini:b"), ("mistralai:ft:c", "mistral:ft:c"))
    pairs += (("together:together_ai/e", "together_ai:e"), ("mistral:ft:f", "mistralai:mistral/ft:f"))
    for number, pair in enumerate(pairs):
        for name, identifier in zip("ab", pair, strict=True):
            approved(f"scorer/{name}{number}", f"--base=local --hosted={identifier}")
        tally(f"revoke --key=bob --with=carol --version=scorer/a{number} --cause=safety")
        expect(REVOKED, f"check --environment=production --hosted={pair[1]}")
    approved("help/2", "--base=local --hosted=ollama:d help")
    approved("help/20", "--base=local --hosted=ollama_chat:ollama/d help")
    tally("base register --key=alice --base=d --hosted=ollama:d:latest")
    tally("base status --key=alice --with=bob --base=d --status=revoked")
    expect(BLOCKED, "check --environment=production --hosted=ollama:d help")
    expect(BLOCKED, "check --environment=production --hosted=ollama_chat:ollama/d help")


def findings_follow_external_data():
    graph = b"\x0a\x08location\x12\x02w0\x0a\x08location\x12\x02w1"
    for name, exporter, values in (("old", b"1", b"\1"), ("retrained", b"1", b"\2"), ("exported", b"2", b"\1")):
        folder(name, **{"model.onnx": graph + exporter}, w0=values * 2048, w1=bytes(2048))
        approved(f"scorer/{name}", f"--base=local {name}")
    # Without behaviour digests, a failure also stops the same weights under another graph.
    tally("evaluate --key=alice --version=scorer/old --category=quality --suite=s --tests=help --result=failed")
    expect(FAILED, "check --environment=production exported")
    tally("revoke --key=bob --with=carol --version=scorer/old --cause=safety")
    tally("check --environment=production --strict retrained")
    expect(REVOKED, "check --environment=production exported")


def main():
    with sandbox():
        a_folder_names_its_application()
        the_api_names_an_application()
        any_prompt_cannot_tell_them_apart()
        findings_follow_external_data()
        spellings_share_findings()


main()
