"""Inventory: it lists all that serves or may run, and agrees with a check and with each model's history."""

from __future__ import annotations

from random import Random

import commands
import events
from history import Question, model_of
from properties_ledger import Trial
from properties_surfaces import Json, complete_answer, is_yes, items_of, report, require_equal, run

TIERS = ("", "low", "medium", "high")


def compare_uses(trial: Trial, rows: list[Json]) -> None:
    """Each use has the answer of a check, and nothing that serves or may run is omitted."""
    roots = {events.digest(each.root): each.root for each in trial.subjects.values()}
    uses = [use for row in rows for use in row["uses"] if use["environment"]]
    for use in uses:
        root, pinned = roots.get(use["manifest_root"], "unregistered"), use["how"] == "approved"
        question = Question(root, use["environment"], "" if use["how"] == "observed" else model_of(use["version"]))
        question = question._replace(model="", version=use["version"]) if pinned else question
        answer = {key: use[key] for key in ("may_run", "reason", "warnings", "valid_until")}
        require_equal(trial, "inventory", question, answer)
    serving = {(use["endpoint"] or model_of(use["version"]), use["environment"], use["manifest_root"]) for use in uses}
    for item in items_of(trial.driver.call("status")):
        if (item.place, item.environment, item.root) not in serving:
            raise trial.violation("the inventory omits something that serves", str(item))
    listed = {(use["version"], use["environment"]) for use in uses}
    for question in trial.at.answers:
        omitted = question.version and (question.version, question.environment) not in listed
        if omitted and is_yes(complete_answer(trial, question)):
            raise trial.violation("the inventory omits a version that may run", str(question))


def compare_filters(trial: Trial, rows: list[Json], random: Random) -> None:
    """The order and the filters follow from what the items state."""
    if rows != sorted(rows, key=lambda row: (not row["refused_count"], not row["model"], row["model"])):
        raise trial.violation("what must not run is not first", str([row["model"] for row in rows]))
    for row in rows:
        serving = [use for use in row["uses"] if use["serving"]]
        troubled = any(use["may_run"] is False or use["warnings"] or use["monitoring_overdue"] for use in serving)
        unowned = "owner_missing" in row and (serving or not row["archived"])
        if (troubled or row["incidents"] or unowned) and not row["attention"]:
            raise trial.violation("a model with a problem needs no attention", row["model"])
        if row["attention"] != bool(row["actions"]):
            raise trial.violation("attention differs from the actions", row["model"])
    tier = random.choice(TIERS[1:])
    highest = {row["model"]: max((each["tier"] for each in (row, *row["uses"])), key=TIERS.index) for row in rows}
    word = random.choice(["personal", *(use["data_class"] for row in rows for use in row["uses"])])
    selections = {
        "--attention": [row for row in rows if row["attention"]],
        "--incidents=open": [row for row in rows if row["incidents"]],
        f"--data-class={word}": [row for row in rows if any(use["data_class"] == word for use in row["uses"])],
        f"--tier={tier}": [row for row in rows if highest[row["model"]] == tier],
    }
    for option, expected in selections.items():
        if report(trial, f"inventory --state=mirror {option}") != expected:
            raise trial.violation("a filter of the inventory differs from its items", option)


def compare_incidents(trial: Trial, row: Json) -> None:
    """An incident about which a check warns is in the inventory, and one in the inventory is in the history."""
    listed = {each["index"] for each in row["incidents"]}
    warned = {each["index"] for use in row["uses"] for each in use["warnings"] if each["type"] == "incident"}
    if omitted := warned - listed:
        raise trial.violation("the inventory omits an incident", f"{row['model']}: records {omitted}")
    if not listed or not row["model"]:
        return
    changes = report(trial, f"changes --state=mirror --model={row['model']}")
    if omitted := listed - {each["index"] for each in changes}:
        raise trial.violation("the changes of a model omit an incident", f"{row['model']}: records {omitted}")
    use = row["uses"][0] if row["uses"] else {}
    if version := use.get("checked_version"):
        about = {each["index"]: each["about"] for each in row["incidents"]}
        own = {each["index"] for each in use["warnings"] if each["type"] == "incident"}
        own = {index for index in own if not about[index].startswith("environment/")}
        bundle = report(trial, "bundle --state=mirror --version=" + commands.short(version))
        if omitted := own - {each["index"] for each in bundle}:
            raise trial.violation("the bundle omits an incident", f"{version}: records {omitted}")
    trial.count("incidents")


def compare_endpoints(trial: Trial, rows: list[Json]) -> None:
    """The inventory and `tally status` agree on the endpoints that serve something which is not deployed."""
    status = run(trial, "tally status --cluster=unused")["serving"]
    differing = {use["endpoint"] for row in rows for use in row["uses"] if use["differs"]}
    if differing != {each["endpoint"] for each in status if each["differs"]}:
        raise trial.violation("the inventory differs about a mismatch", str(differing))


def inventory(trial: Trial) -> bool | None:
    """Read the inventory after one step."""
    trial.open([*trial.before, trial.at], signed=True)
    trial.driver.send("export")
    rows = report(trial, "inventory --state=mirror")
    compare_uses(trial, rows)
    compare_endpoints(trial, rows)
    compare_filters(trial, rows, Random(trial.at.step.id))
    for row in rows:
        compare_incidents(trial, row)
    return any(row["attention"] for row in rows)
