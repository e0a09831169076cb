"""Prints a history as `tally` commands."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from events import TYPES
from history import CLASSES, DAY, ENDPOINTS, ENVIRONMENTS, START, TIERS, History, Question, Step

# The option that takes a step's `word`, and the one that takes its `other` subject.
WORD = {
    "role": "role", "base": "status", "register": "kind", "evaluate": "result", "attest": "verdict",
    "deploy": "cause", "monitor": "outcome", "correct": "kind", "check": "result",
}  # fmt: skip
OTHER = {
    "role": "scope", "register": "run", "alias": "version", "deploy": "version", "set": "for",
    "monitor": "kind", "incident": "about", "promote": "recipe", "principal": "responsible", "check": "check",
}  # fmt: skip
TIME = {"dataset": "effective", "monitor": "to", "policy": "in-force", "incident": "occurred", "observe": "observed"}


def short(subject: str) -> str:
    """Return a subject as options take it: a/v1 for model/a/version/v1."""
    return "/".join(subject.split("/")[1::2])


def moment(time: int) -> str:
    days, rest = divmod(time - START + DAY // 2, DAY)
    return f"day{days}" + (f"{rest - DAY // 2:+}ms" if rest != DAY // 2 else "")


def settings(value: Any) -> str:
    """Return a policy or a recipe without the fields that have their default values."""
    if not isinstance(value, tuple):
        return repr(value)
    if not (defaults := getattr(value, "_field_defaults", None)):
        return f"({', '.join(map(settings, value))})"
    fields = (each for each in zip(value._fields, value) if each not in defaults.items())
    return f"{type(value).__name__}({', '.join(f'{name}={settings(each)}' for name, each in fields)})"


def subject_options(step: Step) -> Iterator[tuple[str, str]]:
    parts = step.subject.split("/")
    if step.command == "register":
        yield from (("model", parts[1]), ("version", parts[3]))
    elif step.command in ("set aside", "correct", "classify", "retract", "attest", "attest retract"):
        yield "subject", step.subject
    elif parts[0] not in ("policy", "ledger"):
        yield parts[-2], short(step.subject)


def options(step: Step) -> Iterator[tuple[str, str]]:
    group = step.command.split()[0]
    yield from (("key", step.by[0]), ("with", ",".join(step.by[1:])))
    yield from subject_options(step)
    if step.word in ("add", "entirely", "stopped"):
        yield step.word, "true"
    elif group in WORD:
        yield WORD[group], step.word
    if group in OTHER:
        whole = OTHER[group] in ("scope", "kind", "about", "responsible", "check")
        yield OTHER[group], step.other if whole else short(step.other)
    if group == "dataset":
        yield "derived-from", ",".join(each if each.startswith("base/") else short(each) for each in step.names)
        yield "shares-files-with", ",".join(map(short, step.shares))
    elif step.names:
        yield "base", step.names[0]
        for option, prefix in (("trained-on", "dataset/"), ("merges", "model/")):
            yield option, ",".join(short(each) for each in step.names[1:] if each.startswith(prefix))
    if step.test and group == "evaluate":
        yield from zip(("category", "suite", "tests"), step.test)
    if step.command in ("model create", "model update", "assess"):
        yield "tier" if group == "assess" else "risk-tier", TIERS[step.tier]
    if group == "environment":
        yield "kind", ENVIRONMENTS[step.environment]
    else:
        yield "environment", ENDPOINTS[step.subject] if group == "endpoint" else step.environment
    if group != "alias":
        yield from (("output-root" if group == "run" else "root", step.root), ("to", step.to_root))
    yield "metrics", ",".join(f"{name}{group and f'[{group}]'}={value}" for name, group, value in step.metrics)
    yield from (("tested-on", ",".join(map(short, step.tested_on))), ("licence", step.licence))
    yield "data-class", CLASSES[step.data_class] if step.data_class else ""
    yield "cause", step.cause if step.command.endswith("quarantine") else ""
    yield "authors", ",".join(step.authors)
    yield "samples", str(step.samples or "")
    yield "scope", ",".join(step.scopes)
    yield "events", ",".join(TYPES[each] for each in step.commands)
    yield from (("report", step.report), ("replica", step.replica), ("level", str(step.level or "")))
    if step.code:
        yield "code", f"$step{step.code}"
    if step.since:
        yield "from", moment(step.since)
    if step.time:
        yield TIME.get(group, "expires"), moment(step.time)
    if group == "withdraw":
        yield "approval", "true"
    elif step.target and step.command not in ("deploy start", "retract"):
        names = {"key": "compromised-since", "quarantine": "emergency", "deploy": "emergency"}
        names |= dict.fromkeys(("approve", "reject", "promote"), "request")
        yield "quarantine" if "release" in step.command else names.get(group, "event"), f"$step{step.target}"


def line(command: str, pairs: Iterator[tuple[str, str]]) -> str:
    words = (f"--{name}" if value == "true" else f"--{name}={value}" for name, value in pairs if value)
    return " ".join(("tally", command, *words))


def command(step: Step, denied: bool) -> str:
    if step.command == "wait":
        return f"# step {step.id}: the clock reaches {moment(step.time)}"
    name = {"close": "withdraw", "classify": "correct", "set aside": "override"}.get(step.command, step.command)
    text, notes = line(name, options(step)), [f"step {step.id}"]
    if step.artifact:
        text += " " + step.artifact.root
        kinds = [(kind, getattr(step.artifact, kind)) for kind in ("primary", "secondary", "files")]
        notes += [f"{kind} {' '.join(sorted(digests))}" for kind, digests in kinds if digests]
        notes += [kind for kind in ("hosted", "prompts") if getattr(step.artifact, kind)]
        notes += [f"behaviour {step.artifact.behaviour}"] if step.artifact.behaviour else []
    if step.listed:
        notes.append("lists steps " + " ".join(map(str, step.listed)))
    if step.overtaken:
        notes.append(f"drafted after step {step.overtaken}")
    if step.uninspected:
        notes.append("uninspected")
    if step.policy or step.recipe:
        notes.append(settings(step.policy or step.recipe))
    return f"{text}  # {', '.join(notes + ['denied'] * denied)}"


def check(question: Question) -> str:
    names = ("environment", "model", "version", "base", "strict")
    values = (question.environment, short(question.model), short(question.version), question.base_root)
    text = line("check", zip(names, (*values, "true" * question.strict)))
    return f"{text} {'--hosted=' * question.hosted}{question.root}"


def script(history: History, denied: set[int], question: Question | None) -> str:
    """Return the commands. Environments and endpoints are the same in every history."""
    steps = [each for each in history.steps if not each.command.startswith(("environment", "endpoint"))]
    lines = [f"# feature level {history.level}, {settings(history.policy)}"]
    lines += [command(each, each.id in denied) for each in steps]
    return "\n".join(lines + ([check(question)] if question else []))
