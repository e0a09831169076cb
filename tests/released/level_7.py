"""The part of a released ledger that needs feature level 7, and its evidence packs of edition 5.

It continues level_6.py, whose results and findings the ledger also stores in the entries of level 7. It has no long
lineage, because every replay would pay for it; the conformance case status-7-large has one."""

import pathlib
import re

from support import check, good, run

import history
from level_6 import HOSTED, register_data

REVIEWERS, STATEMENT = "reviewer+reviewer2", "--file=sound-data/rows.csv"
# The arguments of `tally check` and `tally verify`, and their exit status, by the name of the status proof.
ANSWERS = {
    "classified": ("--endpoint=desk classified", history.YES),
    "retracted": ("--environment=production --version=classified/2 classified", history.WITHDRAWN),  # its own input
    "inherited-exemption": ("--environment=production on-extended", history.YES),
    "named-application": (f"{HOSTED} --any-prompt --model=helpdesk", history.YES),
}
# The version of each pack, and what its page must show.
PACKS = {"classified": ("classified/1", ["internal", "desk"]), "retracted": ("classified/2", ["retracted"])}


def exists() -> bool:
    """Return whether the release in this folder had level 7."""
    return pathlib.Path("classified").exists()


def record_classes(ledger: history.Recorder) -> None:
    """A correction lowers the class that an edition inherits."""
    register_data(ledger, "calls", [10], "--data-class=personal")
    register_data(ledger, "anonymised", [11], "--derived-from=calls --data-class=internal")
    ledger.by(REVIEWERS, f"correct --subject=dataset/anonymised --data-class=internal {STATEMENT}")
    ledger.approve("classified", data="anonymised")


def record_retraction(ledger: history.Recorder) -> None:
    """A quarantine does not reach weights through a retracted registration."""
    ledger.dataset("mistaken")
    ledger.by("author", "register --model=classified --version=2 --base=sound-base --trained-on=mistaken classified")
    ledger.by(REVIEWERS, f"retract --subject=model/classified/version/2 {STATEMENT}")
    ledger.by("steward", "dataset quarantine --dataset=mistaken --cause=privacy")


def record_service(ledger: history.Recorder) -> None:
    """A version has two service periods. The version that serves between them inherits an exemption."""
    register_data(ledger, "extended", [2, 3, 12], "--derived-from=cleaned")
    ledger.approve("on-extended", data="extended")
    ledger.by("admin", "endpoint register --endpoint=desk --environment=production --kind=online")
    for model in "classified", "on-extended":
        ledger.deploy(model, "desk")
    ledger.by("deployer", "deploy rollback --endpoint=desk --cause=safety")
    ledger.by("deployer", "observe --endpoint=desk --method=files --root=classified")


def record(ledger: history.Recorder) -> None:
    """Record the events, and write a status proof of each answer and the packs."""
    record_classes(ledger)
    record_retraction(ledger)
    record_service(ledger)
    check_answers(write=True)
    for name, (version, texts) in PACKS.items():
        good("tally", "report", "pack", f"--version={version}", f"--out=evidence-{name}")
        text = re.sub("<[^>]*>", "", pathlib.Path(f"evidence-{name}/evidence.html").read_text(encoding="utf-8"))
        check(all(part in text for part in texts), f"the pack of {version} does not show all of {texts}")


def check_answers(changed: dict[str, int] | None = None, *, write: bool = False) -> None:
    """Ask the running ledger. `changed` replaces exit statuses. With `write`, keep each status proof."""
    for name, (arguments, status) in ANSWERS.items():
        result = run("tally", "check", *arguments.split(), *([f"--out=level-7-{name}.status"] if write else []))
        expected = (changed or {}).get(name, status)
        check(result.status == expected, f"tally check {arguments}: exit status {result.status}\n{result.text}")


def check_class(expected: str) -> None:
    found = good("tally", "report", "inventory", f"--data-class={expected}", "--json").out
    check("model/classified/version/1" in found, f"classified/1 does not have the data class {expected}:\n{found}")


def go_on(ledger: history.Recorder) -> None:
    """Write to the entries that the release left. A new class and a new stop must reach its versions."""
    check_class("internal")
    ledger.by(REVIEWERS, f"correct --subject=dataset/anonymised --data-class=confidential {STATEMENT}")
    check_class("confidential")
    ledger.by("steward", "dataset quarantine --dataset=cleaned --cause=privacy")
    check_answers({"inherited-exemption": history.WITHDRAWN})


def questions() -> list[str]:
    """Return commands whose output later builds must repeat."""
    return [
        f"tally verify level-7-{name}.status --max-age=36500d {words} --json" for name, (words, _) in ANSWERS.items()
    ]
