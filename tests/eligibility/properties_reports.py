"""Reports and Past: no report claims more or less than the ledger decided, now or at a past date."""

from __future__ import annotations

from collections import Counter
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from random import Random

import commands
import events
from history import Step
from properties_inventory import compare_uses
from properties_ledger import Trial
from properties_surfaces import Json, compare_lists, compare_overdue, milliseconds, report
from session import Played

ENDS_APPROVAL = ("signed in the window", "rests on what a stolen key signed", "allowed only by a forged policy")
LOST_RESULT = "relies on a result that depends on a compromised key"


def mirrored(trial: Trial, arguments: str) -> list[Json]:
    """Read a report from a mirror, which verifies each signature only once."""
    return report(trial, arguments + " --state=mirror")


def open_signed(trial: Trial, history: list[Played]) -> None:
    trial.open(history, signed=True)
    trial.driver.send("export")


def warned(answer: Json, kind: str) -> set[int]:
    """Return the records about which an answer has a warning of this type."""
    return {each["index"] for each in answer["warnings"] if each["type"] == kind}


def compare_events(trial: Trial, history: list[Played]) -> dict[int, tuple[Step, Json]]:
    """`changes` and `denied` have each event with its decision. Return the allowed steps and their rows by record."""
    steps = [each.step for each in history if each.request]
    allowed = [each for each in steps if each.id not in trial.session.denied]
    rows = mirrored(trial, "changes")[-len(allowed) :]  # the driver's own records come first
    if [(row["event"], row["subject"]) for row in rows] != [(events.TYPES[s.command], s.subject) for s in allowed]:
        raise trial.violation("the changes differ from the allowed events", f"{len(rows)} rows")
    denied = [each.subject for each in steps if each.id in trial.session.denied]
    if [row["subject"] for row in mirrored(trial, "denied")] != denied:
        raise trial.violation("the denied report differs from the denials", str(denied))
    return {row["index"]: (step, row) for step, row in zip(allowed, rows)}


def compare_duties(trial: Trial, uses: list[Json], records: dict[str, int]) -> None:
    """The overdue report has the stale results and the breaches of a check, and no others."""
    rows = mirrored(trial, "overdue")
    for use in uses:
        place = (use["environment"], use["manifest_root"], use["endpoint"])
        here = [row for row in rows if (row["environment"], row["manifest_root"], row["endpoint"]) == place]
        results = [row for row in here if row["what"] == "evaluation" and row["subject"] == use["checked_version"]]
        text = f"{use}\n  {here}"
        if use["serving"] and use["reason"] == "evidence_retracted" and not here:
            raise trial.violation("the overdue report omits a lost pass", text)
        if not use["may_run"] or use["version"] not in ("", use["checked_version"]):
            continue
        stale = {records[row["event_hash"]] for row in results if row["limit"] == "policy"}
        if (stale or use["serving"]) and stale != warned(use, "stale_evaluation"):
            raise trial.violation("the overdue report differs about a stale result", text)
        breaches = {records[row["event_hash"]] for row in here if "breach" in row["note"]}
        expected = warned(use, "monitoring_breach")  # the report has only the newest one of each kind
        if use["serving"] and (breaches - expected or bool(breaches) != bool(expected)):
            raise trial.violation("the overdue report differs about a breach", text)
        trial.count("stale uses" if stale else "fresh uses")
    for row in rows:
        if not 0 < milliseconds(row["due"]) <= trial.at.time:
            raise trial.violation("the overdue report has a wrong date", str(row))


def compare_compromised(trial: Trial, steps: dict[int, Step]) -> None:
    """An approval is listed as affected exactly if a compromise has ended it."""
    causes = {row["index"]: row["why"] for row in mirrored(trial, "compromised")}
    newest = {(each.subject, each.environment): index for index, each in steps.items() if each.command == "promote"}
    has_retraction = any(each.command in ("evaluate retract", "attest retract") for each in steps.values())
    for question, answer in trial.at.answers.items():
        cause = causes.get(newest[question.version, question.environment])
        text = f"{commands.check(question)}\n  check: {answer.reason or 'yes'}\n  report: {cause}"
        if not answer.reason and cause in (*ENDS_APPROVAL, LOST_RESULT):
            raise trial.violation("an approval that stands is listed as affected", text)
        if answer.reason == "key_compromised" and cause not in ENDS_APPROVAL:
            raise trial.violation("a compromised approval is not listed as affected", text)
        if answer.reason == "evidence_retracted" and not has_retraction and not cause:
            raise trial.violation("an approval with a compromised result is not listed as affected", text)
        trial.count("affected approvals" if cause else "sound approvals")


def compare_incidents(trial: Trial, model: Json) -> None:
    """An incident about an input is in the inventory only if a check warns of it, or the input is attributed."""
    if not all(use["may_run"] and use["version"] == use["checked_version"] for use in model["uses"]):
        return  # a no has no warnings
    if any(each["link"] == "by_maker" for use in model["uses"] for each in use["inputs"]):
        return
    expected = {index for use in model["uses"] for index in warned(use, "incident")}
    for each in model["incidents"]:
        if each["about"].startswith(("base/", "dataset/")) and each["index"] not in expected:
            raise trial.violation("the inventory has an incident of which no check warns", f"{model['model']}: {each}")


def compare_access(trial: Trial) -> None:
    """A suspension is shown as in force exactly if the rules accept a reinstatement."""
    rows = [row for row in mirrored(trial, "access") if row["what"] == "suspension"]
    for principal, newest in {each.subject: each.id for each in trial.earlier("principal suspend")}.items():
        step = trial.new_step("principal reinstate", ("root1", "root2"), principal, target=newest)
        is_suspended = "suspension_absent" not in trial.decide("dry", step, trial.at)
        if is_suspended != any(row["principal"] == principal and not row["until"] for row in rows):
            raise trial.violation("the access report differs about a suspension", f"{principal}\n  {rows}")
        trial.count("suspensions")


def compare_emergencies(trial: Trial, rows: list[Json]) -> None:
    """Each emergency in these changes is listed, and both reports agree on the reviews that are overdue."""
    listed = mirrored(trial, "breakglass")
    if [row["index"] for row in listed] != [row["index"] for row in rows if row["event"] == "breakglass.opened"]:
        raise trial.violation("the breakglass report has other emergencies", str(listed))
    late = {row["event_hash"] for row in mirrored(trial, "overdue") if row["what"] == "review"}
    if late != {row["event_hash"] for row in listed if row["review"] == "review overdue"}:
        raise trial.violation("the reports differ about an overdue review", str(listed))


def compare_counts(trial: Trial, steps: list[Step]) -> None:
    """The remaining reports invent nothing. No history has an export or a wrong clock."""
    runs = Counter(each.subject.partition("/run/")[0] for each in steps if each.command == "run complete")
    for row in mirrored(trial, "compute"):
        if row["runs_completed"] > runs[row["model"]]:
            raise trial.violation("the compute report counts too many runs", str(row))
    for kind in ("exports", "times"):
        if rows := mirrored(trial, kind):
            raise trial.violation(f"the {kind} report invents a row", str(rows[0]))


def compare_derived(trial: Trial, steps: list[Step]) -> None:
    """Every version that named a data set, or was tested on it, has a row, even if it was retracted."""
    retracted = {each.subject for each in steps if each.command == "retract"}
    for data in (each.subject for each in steps if each.command == "dataset register"):
        trained = {each.subject for each in steps if each.command == "register" and data in each.names}
        tested = {each.subject for each in steps if each.command == "evaluate" and data in each.tested_on}
        if not tested and not trained & retracted:
            continue
        rows = mirrored(trial, f"derived --dataset={data}")
        relations = {row["subject"]: row["relation"] for row in rows}
        if len(relations) != len(rows) or (trained | tested) - relations.keys():
            raise trial.violation("the derived report omits or repeats a version", f"{data}: {relations}")
        for version, relation in relations.items():
            is_weaker = relation in ("tested", "retracted_weights")
            if (is_weaker and version in trained) or (relation == "retracted" and version not in retracted):
                raise trial.violation("the derived report has a wrong relation", f"{data}: {version}, {relation}")
            trial.count("relation " + (relation or "input"))


def reports(trial: Trial) -> bool | None:
    """Compare the reports with the decisions and the answers after one step."""
    history = trial.session.trace[: len(trial.session.trace) - len(trial.after)]
    open_signed(trial, history)
    allowed = compare_events(trial, history)
    steps = {index: step for index, (step, _) in allowed.items()}
    models = mirrored(trial, "inventory")
    compare_uses(trial, models)
    uses = [use for model in models for use in model["uses"]]
    compare_duties(trial, uses, {row["event_hash"]: index for index, (_, row) in allowed.items()})
    compare_compromised(trial, steps)
    for model in models:
        compare_incidents(trial, model)
    compare_access(trial)
    compare_emergencies(trial, [row for _, row in allowed.values()])
    compare_counts(trial, list(steps.values()))
    compare_derived(trial, list(steps.values()))
    return any(each.reason or each.warnings for each in trial.at.answers.values())


def has_past(trace: list[Played], position: int) -> bool:
    """Does the clock advance at this step, so that its time separates the earlier records from the later ones?"""
    return bool(trace[position].answers) and trace[position].time > trace[position - 1].time


def time_text(time: int) -> str:
    return (datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=time)).isoformat(timespec="milliseconds")


def contains(interval: Json, time: int) -> bool:
    return milliseconds(interval["from"]) <= time and (not interval["until"] or time < milliseconds(interval["until"]))


def compare_undeployed(trial: Trial, time: int, periods: list[Json], rows: list[Json]) -> None:
    """Each alias, and each artifact that is observed where it is not live, has exactly one period at this time."""
    live = {(row["endpoint"], row["checked_root"]) for row in rows if row["serving"] == "live"}
    expected = {
        (row["endpoint"], row["alias"], row["environment"], row["checked_root"], row["reason"])
        for row in rows
        if row["alias"] or (row["observed_root"] and (row["endpoint"], row["checked_root"]) not in live)
    }
    found = []
    for period in periods:
        reason = next((each["reason"] for each in period["not_allowed"] if contains(each, time)), "")
        found.append((period["endpoint"], period["alias"], period["environment"], period["manifest_root"], reason))
        trial.count(period["undeployed"] + " periods")
    if sorted(found) != sorted(expected):
        text = f"{time_text(time)}: {found}\n  {expected}"
        raise trial.violation("the periods of aliases and observations differ from the live report", text)


def compare_periods(trial: Trial) -> None:
    """Just after and just before each step of the clock, the service periods agree with the live report."""
    periods = mirrored(trial, "live --periods")
    undeployed = report(trial, "live --periods", "undeployed_periods")
    if undeployed != report(trial, "live --periods --state=mirror", "undeployed_periods"):
        raise trial.violation("a mirror has other periods of aliases and observations", str(undeployed))
    times = sorted({each.time for each in trial.session.trace})
    between = {time for start, end in pairwise(times) for time in (start + 1, end - 1) if start < time < end}
    for time in sorted(between):
        rows = mirrored(trial, f"live --at={time_text(time)}")
        live = {(row["endpoint"], row["checked_root"], row["reason"]) for row in rows if row["serving"] == "live"}
        found = set()
        for period in (each for each in periods if contains(each, time)):
            reason = next((each["reason"] for each in period["not_allowed"] if contains(each, time)), "")
            found.add((period["endpoint"], period["manifest_root"], reason))
            trial.count("refused periods" if reason else "allowed periods")
        if found != live:
            raise trial.violation("the periods differ from the live report", f"{time_text(time)}: {found}\n  {live}")
        compare_undeployed(trial, time, [each for each in undeployed if contains(each, time)], rows)


def lasting(rows: list[Json]) -> list[Json]:
    """Observed durations include the newest record's millisecond, and are worded as open, only in the present."""
    durations = "observed_running_ms", "observed_stopped_ms", "not_observed_ms", "observation_overdue_ms"
    return [
        row | {"observations": ""} | {name: round(row[name], -3) for name in durations if row.get(name)} for row in rows
    ]


def past(trial: Trial) -> bool | None:
    """A report about a past date has the rows that it had on that date, when they agreed with the checks."""
    random = Random(trial.at.step.id)
    base = random.choice(trial.earlier("base register")).subject
    options = dict.fromkeys(("live", "overdue", "inventory", f"derived --base={base}"), "--at")
    options |= dict.fromkeys(("changes", "denied", "compute"), "--to")
    reports(trial)
    compare_lists(trial)
    compare_overdue(trial)
    then = {kind: lasting(mirrored(trial, kind)) for kind in options}
    open_signed(trial, trial.session.trace)
    audited = random.choice(list(options))
    for kind, option in options.items():
        arguments = f"{kind} {option}={time_text(trial.at.time)}"
        rows = lasting(report(trial, arguments) if kind == audited else mirrored(trial, arguments))
        if rows != then[kind]:
            old, new = [row for row in then[kind] if row not in rows], [row for row in rows if row not in then[kind]]
            raise trial.violation(f"later records change {kind.split()[0]}", f"then: {old[:1]}\n  now: {new[:1]}")
    compare_periods(trial)
    return lasting(mirrored(trial, "live")) != then["live"]
