#!/usr/bin/env python3
"""Goal: the API's lists have every item once, with the state that the commands report.

Method: a gateway serves a sandbox with items in many states. Each filter is tried with each of its values, and compared
with the whole list. Lists are paged while the log grows. Every response is validated against the OpenAPI description.
"""

import itertools
import json
import random
import shutil
import struct
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import quote

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import DESCRIPTION, Client, sandbox, serve
from support import check, good, run, until

PRODUCTION = "--environment=production"
Item = dict[str, Any]
numbers = itertools.count(1)


def by(keys: str, line: str) -> None:
    first, *others = keys.split("+")
    good("tally", *line.split(), f"--key={first}", *(f"--with={key}" for key in others), "--ack=committed")


def register(version: str, options: str = "") -> None:
    """Register the sandbox's adapter with other weights."""
    model, name = version.split("/")
    folder = Path(shutil.copytree("adapter", f"{model}-{name}"))
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-4] + struct.pack("<f", next(numbers)))
    by("alice", f"register --model={model} --version={name} --base=base/tiny-llama {options} {folder}")


def request(version: str, options: str = "") -> None:
    register(version)
    by("alice", f"request --version={version} {PRODUCTION} {options}")


def record_history() -> None:
    by("alice+bob", "role grant --principal=carol --role=admin")
    request("scorer/late", "--expires=15s")
    by("alice+bob", "principal register --principal=dave --kind=human")
    by("alice+bob", "role grant --principal=dave --role=auditor --scope=model/risky --expires=365d")
    by("alice+bob", "role grant --principal=dave --role=approver --expires=15s")
    by("alice+bob", "environment register --environment=staging --kind=staging")
    by("alice", "model create --model=risky --owner=bob --risk-tier=high")
    by("alice", "model create --model=old --owner=alice --risk-tier=low")
    by("alice+bob", "model archive --model=old --cause=replaced")
    for name in "loans", "faces":
        Path(name).mkdir()
        Path(name, "rows.csv").write_text(f"name\n{name}\n", encoding="utf-8")
        by("alice", f"dataset register --dataset={name} --licence=cc-by-4.0 {name}")
    register("risky/1", "--trained-on=faces")
    by("alice", "dataset quarantine --dataset=faces --cause=privacy")
    for name in "open", "rejected", "withdrawn", "revoked", "stopped":
        request(f"scorer/{name}")
    for name in "open", "stopped":
        by("bob", f"approve --version=scorer/{name}")
    by("bob", "reject --version=scorer/rejected --cause=fairness")
    by("alice", "withdraw --version=scorer/withdrawn")
    by("bob+carol", "revoke --version=scorer/revoked --cause=safety")
    by("carol", f"promote --version=scorer/stopped {PRODUCTION}")
    by("alice", f"endpoint register --endpoint=scoring {PRODUCTION} --kind=online")
    by("alice", "endpoint register --endpoint=trial --environment=staging --kind=online")
    by("carol", "deploy start --endpoint=scoring --version=scorer/stopped")
    by("bob", "quarantine --version=scorer/stopped --cause=safety")
    by("alice+bob", "base status --base=tiny-llama --status=advisory")
    by("alice+bob", "principal register --principal=trainer --kind=service")
    by("alice+bob", "principal suspend --principal=dave --cause=investigation")


class Api:
    """Asks on a new connection each time, because the server closes an idle one."""

    def __init__(self, address: str) -> None:
        """Remember the server."""
        self.address = address

    def get(self, path: str, status: int = 200) -> Any:
        """Return the JSON of a route."""
        return Client(self.address).ask(f"/v1/{path}", status=status).json()

    def all(self, path: str) -> list[Item]:
        """Return a list that fits into one page."""
        page = self.get(path)
        check(page["next"] is None, f"{path} has a second page")
        return list(page["items"])

    def states(self, path: str, member: str = "state") -> dict[str, str]:
        """Return one member of each item, by the last segment of its subject."""
        return {item["subject"].split("/")[-1]: item[member] for item in self.all(path)}


def items_have_their_state(api: Api) -> None:
    until(lambda: api.get("people/dave")["roles"][1]["state"] == "expired", "the role expires")
    for path, member, expected in (
        ("models", "state", "assistant:active scorer:active risky:active old:archived"),
        ("bases", "state", "tiny-llama:advisory"),
        ("datasets", "state", "loans:clear faces:quarantined"),
        ("endpoints", "state", "chat:serving scoring:refused trial:idle"),
        ("people", "state", "alice:active bob:active carol:active dave:suspended trainer:active"),
        ("versions?model=risky", "state", "1:data_quarantined"),
        (
            "versions?model=scorer",
            "state",
            "late:clear open:clear rejected:clear withdrawn:clear revoked:revoked stopped:quarantined",
        ),
        (
            "versions?model=scorer",
            "stage",
            "open:requested stopped:refused late:registered rejected:registered withdrawn:registered "
            "revoked:registered",
        ),
        (
            "requests?model=scorer",
            "state",
            "late:expired open:open rejected:rejected withdrawn:withdrawn revoked:stuck stopped:promoted",
        ),
    ):
        found = api.states(path, member)
        check(found == dict(pair.split(":") for pair in expected.split()), f"{path}: {found}")
    findings = {one["kind"]: one["subject"] for one in api.get("versions/risky%2F1")["findings"]}
    check(findings == {"advisory": "base/tiny-llama", "quarantine": "dataset/faces"}, findings)
    check(api.get("datasets/loans")["licences"] == ["cc-by-4.0"], "the licence")
    dave, alice = api.get("people/dave"), api.get("people/alice")
    check(dave["roles"][0]["scope"] == "model/risky" and dave["roles"][0]["expires"] and dave["suspension"], dave)
    check([key["type"] for key in alice["keys"]] == ["ed25519"] and not dave["keys"], alice)
    [open_request] = api.all("requests?state=open")
    check([(one["by"], one["counts"]) for one in open_request["approvals"]] == [("principal/bob", True)], open_request)
    check(open_request["event"] in json.dumps(api.get("pending")), "`pending` lacks the open request")
    [promoted] = api.all("requests?model=scorer&state=promoted")
    check([one["counts"] for one in promoted["approvals"]] == [True], promoted)


def answers_agree_with_check(api: Api) -> None:
    def compare(answer: Item, *question: str) -> None:
        found = run("tally", "check", *question, "--json").json()
        check(answer.pop("may_run") == found["approved"] and answer.items() <= found.items(), f"{answer} {found}")

    for version in api.all("versions"):
        question = PRODUCTION, f"--version={version['name']}"
        check((version["stage"] == "approved") == (run("tally", "check", *question).status == 0), version)
        for stage in version["environments"]:
            compare(stage["answer"], *question)
    for endpoint in api.all("endpoints"):
        for served in endpoint["serving"]:
            compare(served["answer"], f"--endpoint={endpoint['name']}", f"--root={served['manifest_root']}")


def values_of(api: Api, resource: str, name: str) -> Callable[[Item], list[str]]:
    """Return the function that gives the values of a filter that match an item."""
    models = {model["subject"]: model for model in api.all("models")}
    special: dict[str, Callable[[Item], list[str]]] = {
        "root": lambda item: [item["manifest_root"]],
        "versions owner": lambda item: [models[item["model"]]["owner"]],
        "versions tier": lambda item: [models[item["model"]]["tier"]],
        "versions author": lambda item: [item["by"]],
        "versions environment": lambda item: [stage["environment"] for stage in item["environments"]],
        "requests model": lambda item: [item["subject"].split("/")[1]],
        "requests version": lambda item: [item["subject"]],
        "requests requester": lambda item: [item["by"]],
        "endpoints model": lambda item: [served["version"].split("/")[1] for served in item["serving"]],
        "endpoints version": lambda item: [served["version"] for served in item["serving"]],
        "people role": lambda item: [role["role"] for role in item["roles"] if role["state"] == "held"],
    }
    return special.get(f"{resource} {name}", special.get(name, lambda item: [item[name]]))


def filters_select(api: Api, resource: str) -> None:
    items = api.all(resource)
    indexes = [item["index"] for item in items]
    check(indexes == sorted(indexes, reverse=True), f"{resource} is not newest first")
    for item in items:
        check(api.get(f"{resource}/{quote(item['name'], safe='')}") == item, f"{resource}: {item['name']} differs")
    api.get(f"{resource}/" + {"requests": "1" * 64, "versions": "scorer%2Fnone"}.get(resource, "none"), 404)
    api.get(f"{resource}/NONE", 400)
    for parameter in DESCRIPTION["paths"][f"/v1/{resource}"]["get"]["parameters"]:
        name = parameter["name"]
        check(name in api.get(f"{resource}?{name}=NONE", 400)["detail"], f"{resource}: the error does not name {name}")
        if name == "name":
            check(api.all(f"{resource}?name=o") == [item for item in items if "o" in item["name"]], resource)
        elif name not in {"limit", "cursor"}:
            values = values_of(api, resource, name)
            others = {"environment": ["staging"], "author": ["principal/bob"], "requester": ["principal/bob"]}
            known = parameter["schema"].get("enum", others.get(name, []))
            for value in {*known, *itertools.chain(*map(values, items))}:
                path = f"{resource}?{name}={value}"
                check(api.all(path) == [item for item in items if value in values(item)], path)


def mistakes_are_errors(api: Api) -> None:
    for path in "versions?model=none", "models?owner=none", "requests?environment=none", "endpoints?version=scorer/0":
        check(path.split("?")[1].split("=")[0] in api.get(path, 404)["detail"], path)
    check(not api.all("versions?environment=staging&stage=approved"), "an approval of another environment counts")
    check(len(api.all("versions?environment=staging&stage=registered")) == len(api.all("versions")), "no stage")
    cursor = api.get("versions?limit=1")["next"]
    for path in "models?", "versions?model=scorer&":
        api.get(f"{path}cursor={cursor}", 400)


def pages_have_each_item_once(api: Api) -> None:
    """New items appear between the pages, and listed ones change their state."""
    generator = random.Random(1)
    changes: list[Callable[[int], None]] = [
        lambda n: by("alice+bob", f"principal register --principal=p{n} --kind=human"),
        lambda n: by("alice", f"model create --model=m{n} --owner=alice --risk-tier=low"),
        lambda n: request(f"scorer/{n}"),
        lambda _: by("bob", f"reject --version={api.all('requests?state=open')[-1]['subject']} --cause=fairness"),
    ]
    paths = "people?", "models?", "versions?", "requests?", "versions?model=scorer&", "people?kind=human&", "endpoints?"
    expected = {path: [item["name"] for item in api.all(path)] for path in paths}
    pages = {path: [api.get(f"{path}limit=1")] for path in paths}
    for change in itertools.cycle(changes):
        unfinished = [path for path in paths if pages[path][-1]["next"]]
        if not unfinished:
            break
        change(next(numbers))
        for path in unfinished:
            pages[path].append(api.get(f"{path}limit={generator.randint(1, 2)}&cursor={pages[path][-1]['next']}"))
    for path in paths:
        check([item["name"] for page in pages[path] for item in page["items"]] == expected[path], path)
        check(len({page["size"] for page in pages[path]}) == 1 and pages[path][-1]["items"], path)


def the_inventory_begins_with_what_must_not_run(api: Api) -> None:
    page = api.get("inventory?limit=1")
    models = [page["items"][0]["model"]]
    while page["next"]:
        page = api.get(f"inventory?limit=1&cursor={page['next']}")
        models += [each["model"] for each in page["items"]]
    check(models == ["model/scorer", "model/assistant", "model/old", "model/risky"], f"the pages have {models}")


def committed_records_are_seen(api: Api) -> None:
    """A record is committed before a checkpoint covers it, and a list must not miss a revocation meanwhile."""
    for path in ("models?limit=1", "inventory?limit=1", "impact?subject=dataset/loans") * 4:
        name = f"m{next(numbers)}"
        options = f"--key=alice --model={name} --owner=alice --risk-tier=low --ack=committed --json"
        index = good("tally", "model", "create", *options.split()).json()["index"]
        check(api.get(path)["size"] > index, f"{path} lacks a committed record")


def mismatches_are_shown(api: Api) -> None:
    """An observed artifact that is not deployed gets the warning of `tally status`."""
    root = api.get("versions/scorer/open")["manifest_root"]
    for endpoint in "scoring", "trial":  # nothing was ever deployed at the second
        by("carol", f"observe --endpoint={endpoint} --method=files --root={root}")
        served = api.get(f"endpoints/{endpoint}")["serving"]
        warned = [one["how"] for one in served if "not_deployed" in str(one["answer"]["warnings"])]
        check(warned == (["observed"] if endpoint == "scoring" else []), served)


def compromises_are_shown(api: Api) -> None:
    since = api.get("people/dave")["index"] + 1
    by("bob+alice", f"key revoke --principal=alice --public-key=alice.pub --compromised-since={since}")
    check(api.get("people/trainer")["state"] == "compromised" and not api.get("people/alice")["keys"], "a principal")
    check({role["state"] for role in api.get("people/dave")["roles"]} == {"compromised"}, "a role")
    check(not api.all("people?role=auditor"), "a compromised grant counts")


def main() -> None:
    with sandbox(), serve("--anonymous=full") as address:
        api = Api(address)
        record_history()
        items_have_their_state(api)
        the_inventory_begins_with_what_must_not_run(api)
        answers_agree_with_check(api)
        for resource in "models", "versions", "bases", "datasets", "endpoints", "requests", "people":
            filters_select(api, resource)
        mistakes_are_errors(api)
        pages_have_each_item_once(api)
        committed_records_are_seen(api)
        mismatches_are_shown(api)
        compromises_are_shown(api)


main()
