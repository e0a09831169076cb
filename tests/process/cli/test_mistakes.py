#!/usr/bin/env python3
"""Goal: a pending policy and an owner can be corrected, "~" in a path makes no folder, and the reference says how to
undo every event type. Method: commands in a sandbox."""

import os
import re
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, check, good, run

TALLY = Path(BIN, "tally")
REFERENCE = Path(__file__).resolve().parents[3] / "docs/reference"
DENIED, USAGE = 16, 64
PUBLISH = "policy publish --key=alice --with=bob --policy=sandbox"


def tally(line: str, status: int = 0, says: str = "") -> str:
    result = run(TALLY, *line.split())
    check(result.status == status and says in result.text, f"{line}: status {result.status}:\n{result.text}")
    return str(result.text)


def undo_reference() -> None:
    page = (REFERENCE / "undo.md").read_text()
    types = re.findall(r"^\| \d+ \| `(.*?)`", tally("events --markdown"), re.MULTILINE)
    listed = re.findall("`(.*?)`", "".join(re.findall(r"^\| (`.*?) \| \S", page, re.MULTILINE)))
    check(types and sorted(listed) == sorted(types), f"undo.md needs each type once: {set(listed) ^ set(types)}")
    for command in set(re.findall("`tally ([a-z ]+)", page)):
        tally(f"help {command}")


def pending_policy() -> None:
    text = Path("policy.yaml").read_text()
    for name in "current", "mistyped", "meant":
        Path(f"{name}.yaml").write_text(
            text + f"  - {{id: 2901, require: {name}_limit, events: [stage.transitioned], environments: [production],\n"
            "     clauses: [{evidence: {kind: quality, suite: s, metrics: [{name: auc, at_least: 0.5}]}}]}\n"
        )
    tally("model create --key=alice --model=m --owner=alice --risk-tier=low")
    tally("register --key=alice m/1 --base=tiny-llama adapter")
    tally("evaluate m/1 --key=alice --category=quality --result=passed --suite=s --tests=policy.yaml --metrics=auc=0.9")
    tally(f"{PUBLISH} --file=current.yaml")
    mistyped = good(TALLY, *PUBLISH.split(), "--file=mistyped.yaml", "--delay=30d", "--json").json()["event_hash"]
    tally(f"annotate m/1 --key=alice --kind=policy --file={mistyped}")  # which adds that record to the pack
    tally("policy publish --key=alice --policy=sandbox --file=meant.yaml", DENIED)
    tally(f"{PUBLISH} --file=meant.yaml --delay=2d", says="takes effect 2d after this event")
    tally("report pack m/1 --out=pack")
    tally("verify pack")
    page = Path("pack/evidence.html").read_text()
    replaced = set(re.findall(r"version (\d) of the policy, which was replaced", page))
    check(replaced == {"3"}, replaced)
    rules = set(re.findall(r"\(rule <bdi>(\w+_limit)", page))
    check(rules == {"current_limit"}, rules)
    tally("request m/1 --key=alice --environment=production")
    tally("approve m/1 --key=bob")
    said = tally(f"{PUBLISH} --file=current.yaml", says="cancels the pending version 4")
    check("ends the open request" not in said, said)
    tally(f"{PUBLISH} --file=current.yaml", says="already in force")
    tally("promote m/1 --key=carol --environment=production")
    tally(f"{PUBLISH} --file=mistyped.yaml --delay=1d")
    tally(f"{PUBLISH} --file=meant.yaml --delay=1d")
    tally("check adapter --environment=production --out=proof")
    tally("verify proof adapter --environment=production --json", says='"policy_in_force": 5')


def owner() -> None:
    tally("model create --key=alice --model=risky --owner=alice --risk-tier=high")
    tally("model update --key=alice --model=risky --owner=bob")
    tally("model update --key=alice --model=risky --owner=carol --risk-tier=high")
    tally("model update --key=alice --model=risky --owner=bob --risk-tier=low", DENIED, "tier_changed")


def home_folder(home: Path) -> None:
    os.environ["HOME"] = str(home)
    for name in "a", "b", "c,~":
        (home / name).write_text(name)
    note = "annotate --key=~/s/alice --subject=model/m --kind=minutes --file=~/c,~"
    tally(f"{note} --documents=~/papers --commit=~/a,~/b --out=~/receipt")
    os.environ["TALLY_DOCUMENTS"] = "~/more"
    tally(f"{note} --out=~receipt")
    good(Path(BIN, "tallyd"), "keygen", "--name=n", "--out=~/node")
    for name in "papers", "a.salt", "b.salt", "receipt", "more", "s/~receipt", "node.pub":
        check((home / name).exists(), f"{name} is not in the home folder")
    tally(f"{PUBLISH} --file=~/s/meant.yaml --dry-run")
    tally("check adapter --environment=production --any-base --copy=~/copy")
    tally("model create --key=alice --model=t --owner=alice --risk-tier=low --name=~/t --draft", says='"~/t"')
    tally(f"{note} --documents=~nobody/papers", USAGE, "not expanded")
    os.environ["HOME"] = ""
    tally(note, USAGE, "$HOME is not set")
    check(not Path("~").exists(), "there is a folder named ~")


def main() -> None:
    with tempfile.TemporaryDirectory() as home:
        facts = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/s").json()
        try:
            os.chdir(facts["directory"])
            os.environ.update(
                TALLY_CLUSTER=facts["cluster"],
                TALLY_TRUST=facts["trust"],
                TALLY_CA=facts["trust"],
                TALLY_DOCUMENTS=f"{home}/s/documents",
            )
            pending_policy()
            owner()
            home_folder(Path(home))
        finally:
            good(TALLY, "sandbox", "stop", f"--dir={home}/s")
    undo_reference()


main()
