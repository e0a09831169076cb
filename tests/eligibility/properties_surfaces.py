"""Disclosure and Agreement: every interface tells the same story."""

from __future__ import annotations

import json
import os
from datetime import datetime
from random import Random
from typing import Any, NamedTuple

import commands
import events
from history import ENVIRONMENTS, EXIT_STATUS, Answer, Question, Step, model_of
from identities import is_movable
from properties_ledger import Trial, line_of
from session import describe, parse_answer, words_of

Json = dict[str, Any]
# The share of the trials that compare reports with and without --state, and how few of the questions they ask.
MIRRORED, STRIDE = (1, 1) if os.environ.get("TALLY_ALL_REPORTS") else (0.25, 12)


class Item(NamedTuple):
    """Something that is serving."""

    place: str
    how: str
    environment: str
    version: str
    root: str
    replica: str = ""


def items_of(reply: str) -> dict[Item, Answer | None]:
    pairs = (each.split("|") for each in reply.split(";")[:-1])
    return {Item(*item.split(" ")): parse_answer(answer) if answer else None for item, answer in pairs}


def is_yes(answer: Answer | None) -> bool:
    return answer is not None and not answer.reason


def require_named(trial: Trial, step: Step, before: dict[Item, Any], after: dict[Item, Any], reply: str) -> None:
    """The dry run must name every change, and predict the new answer."""
    effects = items_of(reply)
    for item in before | after | effects:
        old, new = before.get(item), after.get(item)
        if old and new:
            # An effect concerns the verdict, and not the version or the inputs that a yes names.
            changed = (old.reason, old.valid_until, old.warnings) != (new.reason, new.valid_until, new.warnings)
        elif new:
            changed = bool(new.reason or new.warnings)
        else:  # a rollout or an observation does not stop if its artifact becomes live
            live = (each for each in after if each.how == "live" and item.how != "live")
            changed = not any((each.place, each.root) == (item.place, item.root) for each in live)
        named = effects.get(item, new)
        if named:  # only `tally status` adds this warning
            named = named._replace(warnings=named.warnings - {"not_deployed"})
        if (changed and item not in effects) or named != new:
            texts = [describe(each) if each else "not serving" for each in (old, new, named)]
            said = texts[2] if item in effects else "nothing"
            text = f"step {step.id}, {item}\n  before: {texts[0]}\n  after: {texts[1]}\n  the dry run: {said}"
            raise trial.violation(f"the dry run of {step.command} misses a change", text)
        if changed:
            trial.count("effects")


def require_reported(trial: Trial, step: Step, before: dict[Item, Any], after: dict[Item, Any], reply: str) -> bool:
    """The notifier must report every yes that becomes a no and the reverse. Return whether there was a no."""
    told = [((place.partition("@")[0], *rest[:2]), rest[2]) for place, *rest in map(str.split, reply.split(";")[:-1])]
    notices = {each for each, reason in told if reason != "yes"}
    cleared = [item for item in before if before[item].reason and is_yes(after.get(item))]
    ended = {(item.place, item.root) for item in before if item not in after and item.how != "observed"}
    # The no of an observation was that of its deployment. What is still observed after that has ended is a new item.
    cleared = [item for item in cleared if item.how != "observed" or (item.place, item.root) not in ended]
    again = {(item.place, item.environment, item.root) for item in cleared}
    if missed := again - {each for each, reason in told if reason == "yes"}:
        raise trial.violation(f"the notifier misses a yes after {step.command}", f"step {step.id}, {min(missed)}")
    refused = {item: (item.place, item.environment, item.root) for item in after if after[item].reason}
    new = {refused[item] for item in refused if is_yes(before.get(item))}
    if missed := new - notices:
        raise trial.violation(f"the notifier misses a no after {step.command}", f"step {step.id}, {min(missed)}")
    if step.command != "wait" and (false := notices - set(refused.values())):  # a no can end during a wait
        raise trial.violation(f"the notifier invents a no after {step.command}", f"step {step.id}, {min(false)}")
    return bool(new)


def disclosure(trial: Trial) -> bool | None:
    """Compare what serves before and after every later step with the dry run and the notifier."""
    driver, replies, steps = trial.driver, list[str](), [trial.at, *trial.after]
    trial.open(trial.before)
    driver.send("notices")
    driver.send("status", replies.append)
    for each in steps:
        driver.send("effects " + each.request if each.request else line_of(each), replies.append)
        driver.send(line_of(each))
        driver.send("status", replies.append)
        driver.send("notices", replies.append)
    driver.flush()
    reported = False
    for position, each in enumerate(steps):
        before, effects, after, notices = (
            replies[max(3 * position - 1, 0)],
            *replies[3 * position + 1 : 3 * position + 4],
        )
        if before == after and not effects and not notices:
            continue
        old, new = items_of(before), items_of(after)
        if each.request:
            require_named(trial, each.step, old, new, effects)
        reported |= require_reported(trial, each.step, old, new, notices)
    return reported


def run(trial: Trial, line: str, *expected: int) -> Json:
    """Run a command or an HTTP request. Return its JSON."""
    status, _, output = trial.driver.call(line + " --json" * line.startswith("tally")).partition(" ")
    if not output.startswith("{") or (expected and int(status) not in expected):
        raise trial.violation(" ".join(line.split()[:3]) + " fails", f"{line}\n  {status} {output[:600]}")
    found: Json = json.loads(output)
    return found


def milliseconds(time: str | None) -> int:
    return round(datetime.fromisoformat(time).timestamp() * 1000) if time else 0


def complete_answer(trial: Trial, question: Question, surface: str = "check") -> Answer:
    """Return an answer that has its inputs even if it is a no."""
    reply = trial.driver.call(f"{surface} {words_of(question)}")
    return parse_answer(reply)._replace(inputs=frozenset(filter(None, reply.split(" ")[5].split(","))))


def require_equal(trial: Trial, surface: str, question: Question, found: Json) -> None:
    """Compare an answer in JSON with the node's, in every part that the JSON has."""
    expected = complete_answer(trial, question)
    if surface == "live report":  # it shows a mismatch as a state
        expected = expected._replace(warnings=expected.warnings - {"not_deployed"})
    yes = found.get("approved", found.get("may_run")) in (True, "yes")
    answer = expected._replace(reason=found["reason"])
    if yes:
        warnings = frozenset(each if isinstance(each, str) else each["type"] for each in found["warnings"])
        answer = answer._replace(warnings=warnings, valid_until=milliseconds(found["valid_until"]))
    if "inputs" in found:
        answer = answer._replace(inputs=frozenset(each["subject"] for each in found["inputs"]))
    if "approved" in found:
        answer = answer._replace(version=found["version"])
    trial.count(surface)
    if answer != expected or yes != is_yes(expected):
        text = f"{commands.check(question)}\n  check: {expected}\n  {surface}: {found}"
        raise trial.violation(f"{surface} differs", text)


def compare_checks(trial: Trial, question: Question) -> None:
    expected = complete_answer(trial, question)
    for surface in ("answer", "proof", "replay"):
        if (answer := complete_answer(trial, question, surface)) != expected:
            text = f"{commands.check(question)}\n  check: {expected}\n  {surface}: {answer}"
            raise trial.violation(f"{surface} differs", text)
    fields = {"root": events.digest(question.root), "environment": question.environment}
    fields |= {"version": commands.short(question.version)} if question.version else {}
    options = " ".join(f"--{name}={value}" for name, value in fields.items())
    found = run(trial, f"tally check --cluster=unused {options}", EXIT_STATUS[expected.reason])
    require_equal(trial, "command", question, found)
    found = run(trial, f"http POST /v1/check {json.dumps(fields)}", 200 if is_yes(expected) else 422)
    require_equal(trial, "API", question, found["answer"])


def report(trial: Trial, arguments: str, key: str = "rows") -> list[Json]:
    rows: list[Json] = run(trial, f"tally report {arguments} --from-log=log --trust=trust", 0)[key]
    return rows


def compare_lists(trial: Trial) -> None:
    """Compare each list of what serves with the node's list, and each of its rows with a check."""
    roots = {events.digest(each.root): each.root for each in trial.subjects.values()}
    questions = {}
    for item in items_of(trial.driver.call("status")):
        root, aliased = roots.get(item.root, "unregistered"), item.how == "alias"
        position = item.environment if aliased else item.place  # an endpoint implies the deployed model
        questions[item._replace(replica="")] = Question(root, position, model_of(item.version))
    lists = {
        "status": run(trial, "tally status --cluster=unused")["serving"],
        "API status": run(trial, "http GET /v1/status", 200)["serving"],
        "live report": [each for each in report(trial, "live") if each["serving"]],
    }
    for surface, rows in lists.items():
        listed = set()
        for row in rows:
            place = row["endpoint"] or model_of(row["version"])
            how, root = row.get("how") or row["serving"], row.get("checked_root") or row["manifest_root"]
            item = Item(place, how, row["environment"], "" if how == "observed" else row["version"], root)
            if item not in questions:
                raise trial.violation(f"{surface} lists more", str(row))
            require_equal(trial, surface, questions[item], row)
            listed.add((place, item.environment, root))
        if omitted := [each for each in questions if (each.place, each.environment, each.root) not in listed]:
            raise trial.violation(f"{surface} lists less", str(omitted[0]))


def compare_catalog(trial: Trial, version: str) -> None:
    """`tally show` and both forms of `tally list` must agree with a check, in every environment."""
    models = {each["model"]: each for each in run(trial, "tally list --cluster=unused", 0)["models"]}
    shown = run(trial, f"tally show {commands.short(version)} --cluster=unused", 0)["environments"]
    rows = run(trial, f"tally list {model_of(version)} --cluster=unused", 0)["versions"]
    if version not in [row["version"] for row in rows] or set(shown) != set(ENVIRONMENTS):
        raise trial.violation("the catalog is incomplete", version)
    for row in rows:
        for environment, state in row["environments"].items():
            question = Question(trial.subjects[row["version"]].root, environment, version=row["version"])
            reason = complete_answer(trial, question).reason
            words = ("not_approved", "requested", "rejected") if reason == "not_approved" else (reason or "approved",)
            listed = row["version"] in models[model_of(version)]["environments"][environment]["approved"]
            if state["state"] not in words or not state["may_run"] == listed == (not reason):
                raise trial.violation("list differs", f"{commands.check(question)}\n  check: {reason}\n  list: {state}")
            if row["version"] == version:
                require_equal(trial, "show", question, shown[environment]["answer"])
                causes = {reason or "", *(each["type"] for each in shown[environment]["answer"]["warnings"])} - {""}
                if not causes <= {step["cause"] for step in shown[environment].get("steps", [])}:
                    raise trial.violation("show lacks a next step", str(shown[environment]))
                if not state.items() <= shown[environment].items() or (reason and "next" not in shown[environment]):
                    raise trial.violation("show differs from list", f"{shown[environment]}\n  list: {state}")


def compare_lineage(trial: Trial, question: Question, random: Random) -> None:
    """The reports about lineage must know the inputs of an answer, and its failure."""
    answer, version = complete_answer(trial, question), question.version
    text = f"{commands.check(question)}\n  {answer}"
    rows = report(trial, "bundle --version=" + commands.short(version))
    if omitted := answer.inputs - {each["subject"] for each in rows}:
        raise trial.violation("the bundle omits an input", f"{text}\n  omitted: {sorted(omitted)}")
    origin = random.choice(sorted(each for each in answer.inputs if not each.startswith("model/")))
    kind = origin.partition("/")[0]
    rows = [each for each in report(trial, f"derived --{kind}={origin}") if each["subject"] == version]
    if not rows and kind == "base" and is_movable(trial.subjects[version].hosted):
        if trial.subjects[origin] not in trial.subjects[version].named:
            return  # the base of the newest approval of its identifier is not a use
    if not rows:
        raise trial.violation("the derived report omits a version", f"{text}\n  origin: {origin}")
    if answer.reason == "evaluation_failed" and rows[0]["tests"] != "failed":
        raise trial.violation("the derived report omits a failure", text)
    trial.count("lineage reports")


def compare_overdue(trial: Trial) -> None:
    """The overdue report must list an expired approval, and a failure or a breach of something that serves."""
    rows = report(trial, "overdue")
    expired = {(each["subject"], each["environment"]) for each in rows if each["what"] == "approval"}
    for question, answer in trial.at.answers.items():
        listed = (question.version, question.environment) in expired
        if answer.reason in ("", "approval_expired") and listed != bool(answer.reason):
            raise trial.violation("the overdue report differs about an approval", commands.check(question))
    failed = {(each["environment"], each["manifest_root"]) for each in rows if each["what"] == "evaluation"}
    for item, found in items_of(trial.driver.call("status")).items():
        if found and found.reason == "evaluation_failed" and (item.environment, item.root) not in failed:
            raise trial.violation("the overdue report omits a failure", str(item))
    trial.count("overdue report")


def compare_pack(trial: Trial, question: Question, random: Random) -> None:
    """Write and verify a pack. Each yes in it must expire at the time that it states."""
    about = random.choice(("--version=" + commands.short(question.version), "--environment=" + question.environment))
    run(trial, f"tally report pack --from-log=log --trust=trust {about} --without=documents --out=pack", 0)
    verdicts = run(trial, "tally verify --trust=trust pack", 0)["verdicts"]
    if not any((each["version"], each["environment"]) == (question.version, question.environment) for each in verdicts):
        raise trial.violation("the pack lacks a verdict", f"{about}\n  {commands.check(question)}")
    for each in verdicts:
        root = trial.subjects[each["version"]].root
        require_equal(trial, "pack", Question(root, each["environment"], version=each["version"]), each)
    if ends := [milliseconds(each["valid_until"]) for each in verdicts if each["may_run"] and each["valid_until"]]:
        trial.driver.send(f"clock {min(ends)}")
        for each in run(trial, "tally verify --trust=trust pack")["verdicts"]:
            if each["may_run"] and milliseconds(each["valid_until"]) == min(ends):
                raise trial.violation("the yes of a pack outlasts its end", str(each))
        trial.count("expired pack")


def agreement(trial: Trial) -> bool | None:
    """Ask every interface after one step."""
    random, answers = Random(trial.at.step.id), trial.at.answers
    questions = random.sample(list(answers), min(len(answers), 3))
    trial.open([*trial.before, trial.at], signed=True)
    trial.driver.send("export")
    for question in questions:
        compare_checks(trial, question if random.random() < 0.7 else question._replace(version=""))
    compare_lists(trial)
    compare_catalog(trial, questions[0].version)
    compare_overdue(trial)
    compare_lineage(trial, questions[0], random)
    if random.random() < MIRRORED and (fault := trial.driver.call(f"parity {STRIDE}")):
        raise trial.violation("a report from a mirror differs", fault)
    compare_pack(trial, questions[0], random)
    return any(answers[each].reason or answers[each].warnings for each in questions)
