"""The part of a released ledger that needs feature level 6, and its evidence packs of edition 4.

It continues level_5.py. It also has each kind of state entry that level 7 stores differently: repeated results, a
cleared failure, editions of a data set with shared files, an exemption, and replaced prompts."""

import pathlib

from support import check, good, run

import history
from level_5 import prompt, write_folder

PUBLIC = "openai:gpt-4o-mini"
HOSTED = f"--environment=production --hosted={PUBLIC}"
# The arguments of `tally check` and `tally verify`, and their exit status, by the name of the status proof.
ANSWERS = {
    "application": (f"{HOSTED} helpdesk-1", history.YES),
    "revoked-application": (f"{HOSTED} helpdesk-2", history.REVOKED),
    "any-prompt": (f"{HOSTED} --any-prompt", history.YES),
    "revoked-generator": ("--environment=production student", history.QUARANTINED),
    "cleared": ("--environment=production nightly", history.YES),
    "endpoint": ("--endpoint=night nightly", history.YES),
    "exempt": ("--environment=production on-cleaned", history.YES),
    "withdrawn": ("--environment=production on-grown", history.WITHDRAWN),
    "reconsidered": ("--environment=production disputed", history.YES),
}
PACKS = "helpdesk", "nightly", "on-cleaned"
NIGHTLY = "evaluate --version=nightly/1 --category=quality --suite=nightly --tests=test-split --tested-on=test-split"


def exists() -> bool:
    """Return whether the release in this folder had level 6."""
    return pathlib.Path("helpdesk-1").exists()


def promote(ledger: history.Recorder, version: str) -> None:
    ledger.by("author", f"request --version={version} --environment=production")
    ledger.by("approver", f"approve --version={version}")
    ledger.by("deployer", f"promote --version={version} --environment=production")


def register_data(ledger: history.Recorder, name: str, shards: list[int], options: str = "") -> None:
    write_folder(name, {f"shard-{shard}.csv": f"a row of shard {shard}\n" * 300 for shard in shards})
    ledger.by("steward", f"dataset register --dataset={name} {options} {name}")


def record_applications(ledger: history.Recorder) -> None:
    """The revocation of one application does not stop another on the same public model."""
    ledger.by("author", "model create --model=helpdesk --owner=author --risk-tier=low")
    for number, word in (1, "Rarely"), (2, "Often"):
        write_folder(f"helpdesk-{number}", {"system.txt": prompt(word)})
        version = f"--model=helpdesk --version={number}"
        ledger.by("author", f"register {version} --base=mini --hosted={PUBLIC} helpdesk-{number}")
        promote(ledger, f"helpdesk/{number}")
    ledger.by("reviewer+reviewer2", "revoke --version=helpdesk/2 --cause=safety")


def record_data(ledger: history.Recorder) -> None:
    """A finding reaches through generated data and through editions, unless the edition is exempt."""
    ledger.base("teacher")
    register_data(ledger, "synthetic", [0], "--derived-from=base/teacher")
    ledger.approve("student", data="synthetic")
    ledger.by("steward+admin", "base status --base=teacher --status=revoked")

    register_data(ledger, "first", [1, 2])
    register_data(ledger, "grown", [1, 2, 3], "--derived-from=first")
    ledger.approve("on-grown", data="grown")
    ledger.by("steward", "dataset withdraw --dataset=first --scope=part --records-count=1")
    register_data(ledger, "cleaned", [2, 3], "--derived-from=grown")
    ledger.by("reviewer+reviewer2", "override --subject=dataset/first --for=dataset/cleaned --file=sound-data/rows.csv")
    ledger.approve("on-cleaned", data="cleaned")


def record_results(ledger: history.Recorder) -> None:
    """A deployed version is tested repeatedly on a split of its data, and fails once."""
    register_data(ledger, "corpus", [4, 5])
    register_data(ledger, "train-split", [4], "--derived-from=corpus")
    register_data(ledger, "test-split", [5], "--derived-from=corpus")
    ledger.approve("nightly", data="train-split")
    ledger.by("admin", "endpoint register --endpoint=night --environment=production --kind=online")
    ledger.deploy("nightly", "night")
    for night, result in enumerate(["passed", "passed", "failed", "passed", "passed"]):
        ledger.by("evaluator", f"{NIGHTLY} --result={result} --metrics=acc=0.9{night} --samples=500")


def record_requests(ledger: history.Recorder) -> None:
    """An approver closes another person's request, and ends a rejection with a later vote."""
    ledger.register("disputed")
    for decision in "withdraw", "reject --cause=safety":
        ledger.by("author", "request --version=disputed/1 --environment=production")
        ledger.by("approver", f"{decision} --version=disputed/1")
    promote(ledger, "disputed/1")


def record(ledger: history.Recorder) -> None:
    """Record the events, and write a status proof of each answer and the packs."""
    record_applications(ledger)
    record_data(ledger)
    record_results(ledger)
    record_requests(ledger)
    check_answers(write=True)
    for model in PACKS:
        good("tally", "report", "pack", f"--version={model}/1", f"--out=evidence-{model}")


def check_answers(changed: dict[str, int] | None = None, *, write: bool = False) -> None:
    """Ask the running ledger. `changed` replaces exit statuses. With `write`, keep each status proof."""
    for name, (arguments, status) in ANSWERS.items():
        result = run("tally", "check", *arguments.split(), *([f"--out=level-6-{name}.status"] if write else []))
        expected = (changed or {}).get(name, status)
        check(result.status == expected, f"tally check {arguments}: exit status {result.status}\n{result.text}")


def go_on(ledger: history.Recorder) -> None:
    """After the upgrade, write to the entries that the release left. Each new stop must take effect."""
    check_answers()
    ledger.by("evaluator", f"{NIGHTLY} --result=failed")
    check_answers({"cleared": history.FAILED, "endpoint": history.FAILED})
    ledger.by("evaluator", f"{NIGHTLY} --result=passed")
    register_data(ledger, "cleaned-and-grown", [2, 3, 6], "--derived-from=cleaned")
    ledger.approve("on-next-edition", data="cleaned-and-grown")
    check_answers()
    ledger.by("steward", "dataset withdraw --dataset=grown --scope=all")
    check_answers({"exempt": history.WITHDRAWN})
    history.check_answers("tally", {"on-next-edition": history.WITHDRAWN})


def questions() -> list[str]:
    """Return commands whose output later builds must repeat."""
    return [
        f"tally verify level-6-{name}.status --max-age=36500d {words} --json" for name, (words, _) in ANSWERS.items()
    ]
