#!/usr/bin/env python3
"""Goal: a registry learns every version that a stop reaches, from /v1/stops and from the notifier.

Method: each kind of stop is recorded in turn. After each, the list must agree with a check of every version, and the
message about the record must name exactly the versions whose stops are new. A base of a thousand versions follows.
"""

import contextlib
import hashlib
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import check, digest, good, run, until

Stops = dict[tuple[str, str | None], dict[str, Any]]  # by version and environment
TWO = "--key=bob --with=carol"
TARGETS = {
    "all": "",
    "own": "subjects: [model/own], types: [finding, failure, reversal],",
    "bases": "subjects: [base],",
}
RESULT = "--key=alice --category=quality --suite=holdout --tests=note --result"
MANY = 1000


def tally(line: str) -> Any:
    return good("tally", *line.split(), "--ack=committed", "--json").json()


def folder(name: str) -> str:
    Path(name).mkdir()
    Path(name, "content.txt").write_text(name)
    return name


def register(version: str, options: str = "", weights: str = "") -> None:
    """Register an adapter with weights of its own, or with those that another name gives."""
    path = Path(version.replace("/", "-"))
    path.mkdir()
    tensors = bytearray(Path("adapter/adapter_model.safetensors").read_bytes())
    tensors[-8::4] = hashlib.sha256((weights or version).encode()).digest()[:2]
    (path / "adapter_model.safetensors").write_bytes(tensors)
    (path / "adapter_config.json").write_bytes(Path("adapter/adapter_config.json").read_bytes())
    (path / "README.md").write_text(version)
    tally(f"register {version} --key=alice --base=tiny-llama {options} {path}")


def approve(version: str) -> None:
    tally(f"evaluate {version} {RESULT}=passed")
    tally(f"request {version} --key=alice --environment=production")
    tally(f"approve {version} --key=bob")
    tally(f"promote {version} --key=carol --environment=production")


def pages(client: Client, query: str) -> list[Any]:
    found = [client.ask(f"/v1/stops?{query}").json()]
    while found[-1]["next"] is not None:
        found.append(client.ask(f"/v1/stops?{query}&cursor={found[-1]['next']}").json())
    return found


def stops_of(items: list[Any]) -> Stops:
    return {(item["version"], stop["environment"]): stop for item in items for stop in item["stops"]}


def listed(client: Client, query: str = "limit=3") -> Stops:
    return stops_of([item for page in pages(client, query) for item in page["items"]])


def agrees_with_checks(client: Client, stops: Stops) -> None:
    retracted = client.ask("/v1/versions?state=retracted").json()["items"]
    for item in client.ask("/v1/versions?base=tiny-llama").json()["items"] + retracted:
        version = item["subject"]
        words = "--environment=production", f"--version={item['name']}", f"--root={item['manifest_root']}", "--json"
        answer = run("tally", "check", *words).json()
        stop = stops.get((version, "production"))
        if answer["approved"]:
            check(stop is None or stop["from"], (answer, stop))
            continue
        stop = stop or stops.get((version, None))
        if answer["cause"]["kind"] == "never_approved":
            check(stop is None or stop["from"], (answer, stop))
        else:
            check(stop and (stop["cause"], stop["from"]) == (answer["cause"], None), (answer, stop))


def messages_of(target: str) -> dict[int, Any]:
    messages = map(json.loads, Path(target).read_text().split("\n")[:-1])
    return {each["data"]["record"]["index"]: each for each in messages if "record" in each["data"]}


def message_about(target: str, index: int) -> Any:
    until(lambda: index in messages_of(target), f"the message of {target} about record {index}")
    return messages_of(target)[index]


@contextlib.contextmanager
def notifier() -> Iterator[None]:
    with subprocess.Popen(["tally", "notify", "--config=notify.yaml"], stdout=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def prepare() -> None:
    Path("note").write_text("note")
    targets = (
        f"  - {{name: {name}, {filters} start: beginning, command: [/bin/sh, -c, 'cat >> {name}']}}\n"
        for name, filters in TARGETS.items()
    )
    Path("notify.yaml").write_text("state: notify-state\ntargets:\n" + "".join(targets))
    for name in TARGETS:
        Path(name).touch()
    for model in "own", "other":
        tally(f"model create {model} --key=alice --owner=alice --risk-tier=low")
    for name in "poisoned", "consented":
        tally(f"dataset register {name} --key=alice --licence=mit --data-class=internal {folder(name)}")
    for name in "revoked", "failed", "source", "mistake", "withdrawn", "retracted", "forged", "candidate":
        register(f"own/{name}")
    register("other/copy", weights="own/revoked")
    register("own/derived", "--converts=own/source")
    register("own/poisoned", "--trained-on=poisoned")
    register("own/consented", "--trained-on=consented")
    for name in "revoked", "withdrawn", "consented", "retracted":
        approve(f"own/{name}")


def stop_reaches(client: Client, line: str, expected: str) -> None:
    """Record a stop, which must newly reach exactly these versions."""
    before = listed(client, "limit=500")
    index = tally(line)["index"]
    after = listed(client, "limit=3" if len(before) < MANY else "limit=500")
    new = {key: stop for key, stop in after.items() if before.get(key) != stop}
    names = {version.removeprefix("model/").replace("/version", "") for version, _ in new}
    check(names == set(expected.split()), (line, new))
    agrees_with_checks(client, after)
    for target, prefix in ("all", ""), ("own", "model/own/"):
        wanted = {key: stop for key, stop in new.items() if key[0].startswith(prefix)}
        stopped = message_about(target, index)["data"]["stopped"]
        check(stops_of(stopped["items"]) == wanted, (line, target, stopped, wanted))
        check(stopped["complete"] and stopped["total"] == len(stopped["items"]), stopped)


def findings_are_reported(client: Client) -> None:
    for line, expected in {
        f"revoke other/copy --cause=safety {TWO}": "own/revoked other/copy",
        f"evaluate own/failed {RESULT}=failed": "own/failed",
        "quarantine own/source --cause=safety --key=bob": "own/source own/derived",
        "dataset quarantine poisoned --cause=privacy --key=alice": "own/poisoned",
        "dataset withdraw consented --scope=all --effective=2099-01-01 --key=alice": "own/consented",
    }.items():
        stop_reaches(client, line, expected)
    later = listed(client)["model/own/version/consented", "production"]
    check((later["reason"], later["from"]) == ("data_withdrawn", "2099-01-01T00:00:00.000Z"), later)


def lost_approvals_are_reported(client: Client) -> None:
    for line, expected in {
        "withdraw own/withdrawn --approval --environment=production --key=bob": "own/withdrawn",
        f"retract --subject=model/own/version/mistake --file=note {TWO}": "own/mistake",
        "evaluate retract own/retracted --suite=holdout --cause=contamination --key=alice": "own/retracted",
    }.items():
        stop_reaches(client, line, expected)


def a_key_compromise_is_reported(client: Client) -> None:
    since = client.ask("/v1/stops").json()["size"]
    approve("own/forged")
    line = f"key revoke carol --public-key=carol.pub --compromised-since={since} --key=alice --with=bob"
    stop_reaches(client, line, "own/forged")


def register_many(client: Client) -> None:
    """The program `grow` replaces the sevens with numbers."""
    base = tally(f"base register large --key=alice --licence=mit {folder('large')}")["event_hash"]
    event = {
        "subject": "model/own/version/" + "7" * 12,
        "artifacts": [
            {"role": "adapter", "manifest_root": "37" * 12 + digest("many")[:40], "size": 1, "file_count": 1}
        ],
        "refs": [{"rel": "REL_BASE", "event_hash": base}],
        "version_registered": {"kind": "VERSION_KIND_ADAPTER", "base_model": "base/large"},
    }
    ledger = client.ask("/v1/ledger").json()["ledger_id"]
    good("grow", "alice", ledger, os.environ["TALLY_CA"], os.environ["TALLY_CLUSTER"], 0, MANY, json.dumps(event))


def a_large_base_is_reported(client: Client) -> None:
    register_many(client)
    index = tally("base status large --status=revoked --key=alice --with=bob")["index"]
    found = pages(client, "model=own&limit=500")
    stops = stops_of([item for page in found for item in page["items"]])
    reached = {version for (version, _), stop in stops.items() if stop["cause"]["record"] == index}
    check((len(reached), len(found)) == (MANY, 3), (len(reached), len(found)))
    check({version for version, _ in listed(client, "model=other")} == {"model/other/version/copy"}, "other models")
    for target in TARGETS:
        message = message_about(target, index)
        stopped = message["data"]["stopped"]
        check((stopped["total"], stopped["complete"], len(stopped["items"])) == (MANY, False, 256), target)
        check({item["version"] for item in stopped["items"]} < reached, target)
        check(f"{MANY} versions" in message["text"], message["text"])
    tally("model create unrelated --key=alice --owner=alice --risk-tier=low")
    register("unrelated/1")
    hidden = tally("quarantine unrelated/1 --cause=safety --key=bob")["index"]
    later = tally("quarantine own/candidate --cause=safety --key=bob")["index"]
    message_about("own", later)
    check(hidden not in messages_of("own"), "a target learns of another model")


def main() -> None:
    with sandbox():
        prepare()
        tokens = token("registry", "full"), token("gate", "gate")
        with serve("--tokens=tokens") as address:
            client = Client(address, tokens[0])
            Client(address, tokens[1]).ask("/v1/stops", status=403)
            client.ask("/v1/stops?model=owm", status=404)
            check(listed(client) == {}, "something is stopped at the start")
            with notifier():
                findings_are_reported(client)
            with notifier():  # it must not report the earlier stops again
                lost_approvals_are_reported(client)
                a_large_base_is_reported(client)
                a_key_compromise_is_reported(client)


if __name__ == "__main__":
    main()
