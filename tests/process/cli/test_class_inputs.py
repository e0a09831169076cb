#!/usr/bin/env python3
"""Tests that a stated data class is recorded or refused, but never dropped, and that the upgrade and each denial name
the rules and the data that matter. One node is upgraded from feature level 6."""

import base64
import contextlib
import http.client
import json
import os
import random
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from runner.console import console
from support import SOURCE, Cluster, Result, check, digest, good, run

ROLES = "admin+approver+author+deployer+evaluator"
SMALL = Path(SOURCE, "tools/policies/small.yaml")
RULES = """
  - {id: 2901, require: assessed, events: [stage.transitioned], data_classes: [personal],
     clauses: [{evidence: {kind: dpia, at_least: inconclusive}}]}
  - {id: 2902, forbid: idle, events: [run.started], data_classes: [personal]}
  - {id: 2903, permit: open_to_all, events: [approval.requested], data_classes: [public]}
  - {id: 2905, forbid: idle_stop, events: [approval.rejected], data_classes: [personal]}
"""
CORRECT = "correct --file=why.txt --with=keys/cem --subject="
PROMOTE = "promote m/1 --environment=production"


def by(person: str, line: str, says: str = "", fails: bool = False) -> Result:
    result = run("tally", *line.split(), f"--key=keys/{person}", "--ack=committed")
    check((result.status != 0) == fails and says in result.text, f"{line}: exit {result.status}\n{result.text}")
    return result


def publish(rules: str, options: str = "") -> None:
    Path("own.yaml").write_text(SMALL.read_text().replace("name: small", "name: own") + rules)
    by("ada", f"policy publish --with=keys/bo --policy=own --file=own.yaml {options}")


def set_up() -> None:
    for number, name in enumerate(("llama", "first", "second")):
        Path(name).mkdir()
        Path(name, "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], number)}))
    for name in "old.csv", "new.csv", "part.csv", "why.txt":
        Path(name).write_text(name)
    by("ada", "environment register --environment=production --kind=production --with=keys/bo")
    by("ada", "base register --base=llama llama")
    by("ada", "dataset register --dataset=old old.csv")
    by("ada", "model create --model=m --owner=ada --risk-tier=low")
    by("ada", "register m/1 --base=base/llama --kind=full --trained-on=old first")
    by("ada", "register m/2 --base=base/llama --kind=full second")


def level_6_refuses_a_class() -> None:
    refusal = "--data-class needs feature level 7"
    by("ada", "dataset register --dataset=new --data-class=personal new.csv", refusal, fails=True)
    by("ada", "dataset register --once --dataset=old --data-class=personal old.csv", refusal, fails=True)
    by("bo", CORRECT + "dataset/old --data-class=personal", refusal, fails=True)


def upgrade_with_an_absent_signer() -> str:
    """Return the first attempt's output. Anybody's next run saves the receipt, and begins no further upgrade."""
    first = run("tally", "cluster", "upgrade", "--key=keys/ada", "--with=keys/bo.pub")
    [file] = Path().glob("*upgraded*.pending")
    Path("copy.pending").write_bytes(file.read_bytes())
    good("tally", "append", "copy.pending", "--key=keys/bo", "--ack=committed")
    by_another = good("tally", "cluster", "upgrade", "--key=keys/cem", "--json")
    check(by_another.json()["feature_level"] == 7, "the level is wrong")
    check(file.with_suffix("").exists() and not file.exists(), "the receipt is not saved")
    return first.text


def the_upgrade_lists_rules() -> None:
    def listed() -> list[tuple[str, bool]]:
        rules = good("tally", "cluster", "upgrade", "--dry-run", "--json").json()["rules_to_apply"]
        return [(rule["name"], rule["in_force"]) for rule in rules]

    check(listed() == [], "a built-in policy has no such rule")
    publish(RULES)
    publish("  - {id: 2904, forbid: later, data_classes: [confidential]}\n", "--delay=1d")
    check(listed() == [("assessed", True), ("open_to_all", True), ("later", False)], str(listed()))
    check("require 2901 assessed begins to apply" in upgrade_with_an_absent_signer(), "the rule is not listed")
    check(listed() == [], "the rules apply already")


def a_class_is_never_dropped() -> None:
    again = "dataset register --once --dataset=new new.csv --data-class="
    by("ada", again + "confidential")
    by("ada", again + "confidential", "has the same")
    by("ada", again + "personal", "only 'tally correct'", fails=True)
    by("ada", again + "secret", "confidential", fails=True)
    by("ada", "dataset register --dataset=copy --data-class=public new.csv", "counts as confidential")
    by("bo", CORRECT + "dataset/copy --data-class=internal", "dataset/new states that class; if that class is wrong")
    retention = "retention set --subject=dataset/old --retention=standard --with=keys/bo"
    by("ada", retention + " --data-class=public", "no effect on approvals")
    by("ada", "dataset register --dataset=part --derived-from=old --data-class=public part.csv", "stays unknown")
    by("bo", CORRECT + "base/llama --data-class=public", "only dataset/NAME", fails=True)
    by("bo", CORRECT + "dataset/new --data-class=public --licence=mit", "one fact", fails=True)
    by("bo", CORRECT + "dataset/new", "--licence or --data-class", fails=True)
    for line in "dataset register --dataset=waits why.txt", "correct --file=why.txt --subject=dataset/new":
        words = ["tally", *line.split(), "--key=keys/bo", "--with=keys/cem.pub", "--out=" + line.split()[0]]
        run(*words, "--data-class=public")
        good("tally", "sign", "--key=keys/cem", line.split()[0] + ".pending")
        check(run(*words, "--data-class=personal").status != 0, "a pending event with another class was sent")


def denials_name_the_data() -> None:
    remedy = "tally correct --subject=dataset/old --data-class=CLASS --file=REASONS --with=KEY"
    by("ada", "request m/2 --environment=production", "declares its data")
    by("dan", "request m/1 --environment=production", "open_to_all does not apply because", fails=True)
    by("ada", "request m/1 --environment=production", remedy)
    by("bo", "approve m/1")
    by("ada", PROMOTE, remedy, fails=True)
    by("bo", CORRECT + "dataset/old --data-class=personal")
    cause = "dataset/old has the data class personal"
    check(cause in good("tally", "pending", "m/1", "--json").out, "the review does not name the data")
    by("bo", "approve m/1")
    denial = by("ada", PROMOTE + " --json --record-denial", cause, fails=True).json()
    check(cause in good("tally", "policy", "explain", f"--index={denial['index']}").out, "the explanation")
    by("bo", CORRECT + "dataset/old --data-class=internal")
    by("ada", PROMOTE)


def a_list_is_compared() -> None:
    for cell, says in ("public", "the data_class differs"), ("Unknown", ""):
        Path("list.csv").write_text(f"version,Data Class\nm/2,{cell}\n")
        by("ada", "request --list=list.csv --environment=production --dry-run", says, fails=bool(says))


def the_api_takes_a_class() -> None:
    address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9:7700"
    keys = [base64.b64decode(Path(f"keys/{name}.pub").read_text().split("+", 2)[2])[1:] for name in ("bo", "cem")]
    files = {"artifact": {"files": [{"path": "a.csv", "size": 3, "sha256": digest("a,b")}]}}
    with console(address, f"http://{address}/"):
        for command, options, more in (
            ("dataset-register", {"dataset": "posted", "derived-from": "new"}, files),
            ("correct", {"subject": "dataset/copy", "file": digest("why")}, {}),
        ):
            signers = [{"public_key": key.hex()} for key in keys]
            body = {"options": options | {"data-class": "public"}, "actor": "bo", "signers": signers} | more
            with contextlib.closing(http.client.HTTPConnection(address)) as server:
                server.request("POST", f"/v1/drafts/{command}", json.dumps(body), {"Content-Type": "application/json"})
                text = server.getresponse().read().decode()
            check("counts as confidential, and not as public" in text, text)


def main() -> None:
    people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem")) + " dan:auditor"
    with Cluster(nodes=1, options=[f"--policy={SMALL}", "--people=" + people, "--feature-level=6"]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        set_up()
        level_6_refuses_a_class()
        the_upgrade_lists_rules()
        a_class_is_never_dropped()
        denials_name_the_data()
        the_api_takes_a_class()
        a_list_is_compared()


main()
