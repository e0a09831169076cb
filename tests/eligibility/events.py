"""Translates policies and steps into the JSON that the driver takes."""

from __future__ import annotations

import json
import re
from decimal import Decimal
from typing import Any

from history import (
    ASSESSMENT,
    CHECKS,
    CLASSES,
    DAY,
    ENDPOINTS,
    ENVIRONMENTS,
    PERMITS,
    RETEST,
    SERVICE,
    SERVICE_PERMITS,
    START,
    TIERS,
    Clause,
    Limit,
    Policy,
    Recipe,
    Step,
)
from identities import contents_of, digest, is_older_form
from state import State

Json = dict[str, Any]

TYPES = {
    "role grant": "role.granted", "role revoke": "role.revoked", "key revoke": "key.revoked",
    "key rotate": "key.rotated", "correct": "correction.recorded", "retract": "correction.recorded",
    "classify": "correction.recorded",
    "policy publish": "policy.published", "cluster upgrade": "ledger.upgraded",
    "environment register": "environment.registered", "endpoint register": "endpoint.registered",
    "base register": "base_model.registered", "base status": "base_model.status",
    "base quarantine": "base_model.status", "base release": "base_model.status",
    "dataset register": "dataset.registered", "dataset quarantine": "dataset.quarantined",
    "dataset release": "dataset.released", "dataset withdraw": "dataset.consent_withdrawn",
    "model create": "model.created", "model update": "model.updated",
    "model archive": "model.archived", "run start": "run.started", "run complete": "run.completed",
    "register": "version.registered", "evaluate": "evaluation.recorded",
    "evaluate retract": "evaluation.retracted", "attest": "attestation.attached",
    "attest retract": "attestation.retracted", "assess": "risk.assessed",
    "check": "attestation.attached", "check retract": "attestation.retracted",
    "request": "approval.requested", "approve": "approval.granted", "reject": "approval.rejected",
    "close": "approval.withdrawn",
    "withdraw": "approval.withdrawn", "promote": "stage.transitioned", "alias set": "alias.set",
    "alias remove": "alias.removed", "deprecate": "version.deprecated", "retire": "version.retired",
    "quarantine": "version.quarantined", "release": "version.released", "revoke": "version.revoked",
    "set aside": "correction.recorded", "deploy start": "deployment.started",
    "deploy activate": "deployment.activated", "deploy fail": "deployment.failed",
    "deploy rollback": "deployment.rolled_back", "deploy retire": "deployment.retired",
    "observe": "deployment.observed", "monitor": "monitoring.reported",
    "incident open": "incident.opened", "incident close": "incident.closed",
    "breakglass open": "breakglass.opened", "code register": "code.registered",
    "principal update": "principal.updated", "principal suspend": "principal.suspended",
    "principal reinstate": "principal.reinstated", "delegation grant": "delegation.granted",
    "delegation revoke": "delegation.revoked", "recipe propose": "recipe.proposed",
    "recipe approve": "recipe.approved", "recipe withdraw": "recipe.withdrawn",
}  # fmt: skip
CLAIM_THE_HEAD = ("promote", "alias", "deploy", "revoke", "retire")
ARTIFACT_ROLES = {
    "base register": "weights", "dataset register": "data", "code register": "code", "register": "adapter",
}  # fmt: skip
LIMIT_KINDS = ("at_least", "at_most", "max_gap", "max_drop", "max_rise", "min_samples")
OVERRIDES = {"plain": "set_aside", "for": "set_aside_for_version", "entirely": "set_aside_entirely"}


def stated(**fields: object) -> Json:
    return {key: value for key, value in fields.items() if value}


def number(text: str) -> Json:
    """Return a decimal number as an event holds it."""
    value = Decimal(text).normalize()
    exponent = min(int(value.as_tuple().exponent), 0)
    return {"value": int(value.scaleb(-exponent)), "exponent": exponent}


def class_field(step: Step) -> Json:
    return stated(data_class=step.data_class and "DATA_CLASS_" + CLASSES[step.data_class].upper())


def metrics_key(limits: tuple[Limit, ...]) -> list[Json]:
    return [stated(name=each.name, group=each.group) | {each.kind: "=" + each.value} for each in limits]


def evidence_keys(clause: Clause) -> Json:
    return stated(
        kind=clause.category,
        suite=clause.suite,
        metrics=metrics_key(clause.limits),
        min_samples=clause.min_samples,
        test_data=clause.test_data,
        max_age=clause.max_age and f"{clause.max_age // DAY}d",
        by=clause.by and [clause.by],
        exclude_author=clause.exclude_author,
        count=clause.suites,
    )


def recipe_fields(recipe: Recipe) -> Json:
    minimum = (Limit("samples", "", "min_samples", str(recipe.min_samples)),) * bool(recipe.min_samples)
    limits = sorted(recipe.limits + minimum, key=lambda each: (each.name, each.group, LIMIT_KINDS.index(each.kind)))
    thresholds = [
        {"name": name, "group": group, "kind": "THRESHOLD_KIND_" + kind.upper(), "limit": number(value)}
        for name, group, kind, value in limits
    ]
    test = {"category": "CATEGORY_QUALITY", "suite": recipe.test.suite, "suite_digest": digest(recipe.test.digest)}
    return stated(
        models=[recipe.models],
        environment=recipe.environment,
        risk_tier="RISK_TIER_" + TIERS[recipe.tier].upper(),
        service="principal/" + SERVICE,
        base_roots=sorted(map(digest, recipe.bases)),
        code_roots=[digest(recipe.code)],
        data_roots=sorted(map(digest, recipe.data)),
        datasets=recipe.names,
        registrars=recipe.names and ["principal/" + SERVICE],
        suites=[test | {"thresholds": thresholds}],
    )


def policy_text(policy: Policy) -> str:
    """Return the text of the policy file. Limits keep their digits, which a float would change."""
    return re.sub(r'"=([^"]*)"', r"\1", json.dumps(policy_file(policy)))


def policy_file(policy: Policy) -> Json:
    """Return the policy in the form of a policy file."""
    rules: list[Json] = []

    def rule(effect: str, commands: tuple[str, ...], clause: Json, **match: list[str]) -> None:
        number = 1100 + len(rules)
        events = list(dict.fromkeys(TYPES[command] for command in commands))
        clauses = {"clauses": [clause]} if clause else {}
        rules.append({"id": number, effect: f"r{number}", "events": events} | clauses | match)

    def two(role: str) -> Json:
        return {"approvals": {"role": [role], "count": 2, "meaning": ["author", "approve"]}}

    def gate(clause: Json, environment: str = "production", **match: Any) -> None:
        rule("require", ("promote",), clause, environments=[environment], **match)

    for roles, commands in (*PERMITS.items(), *(SERVICE_PERMITS.items() if policy.services else ())):
        rule("permit", commands, {"actor_role": roles})
    rule("require", ("revoke", "release") if policy.releasers > 1 else ("revoke",), two("reviewer"))
    rule("require", ("dataset release",), two("steward"))
    if policy.tested_releases:
        rule("require", ("release",), {"evidence": evidence_keys(RETEST)})
    if policy.guarded:
        rule("require", ("quarantine",), two("reviewer"), subjects=[policy.guarded])
    if policy.traced_merges:
        gate({"not_state": ["untraced"]}, kinds=["merge"])
    for each in policy.quality:
        gate({"evidence": evidence_keys(each)}, each.environment, **stated(subjects=each.subject and [each.subject]))
    if policy.current_bases:
        deployments = ("deploy start", "deploy activate", "alias set")
        rule("require", deployments, {"base_ok": "if_any"}, environments=["production"])
    if policy.serves_by_tier:
        uses = ("deploy start", "deploy activate", "deploy rollback", "alias set", "monitor")
        rule("forbid", uses, {"actor_role": ["deployer", "owner"]}, environments=["production"], tiers=["high"])
    if policy.drift:
        tiers = {"tiers": ["medium", "high"]} if policy.serves_by_tier else {}
        rule("require", ("monitor",), {"monitor": {"kind": "drift", "metrics": metrics_key(policy.drift)}}, **tiers)
    if licences := stated(base=policy.base_licences, data=policy.data_licences):
        gate({"licences": licences})
        rule("require", ("run start",), {"licences": licences})
    approvers = stated(role=["approver"], exclude=["author"] * policy.independent)
    people = {"actors": ["human"]} if policy.recipe_votes else {}
    if policy.recipe_votes:
        gate({"recipe": approvers | {"count": policy.recipe_votes}}, actors=["service"])
    for tier, votes, max_age, valid_for in zip(TIERS, policy.votes, policy.max_age, policy.valid_for):
        gate({"approvals": approvers | {"count": votes}}, tiers=[tier], **people)
        if max_age:
            gate({"evidence": {"kind": "safety", "max_age": f"{max_age // DAY}d"}}, tiers=[tier])
        if valid_for:
            gate({"valid_for": f"{valid_for // DAY}d"}, tiers=[tier])
    if classes := [CLASSES[each] for each in policy.assessed_classes]:
        gate({"evidence": evidence_keys(ASSESSMENT)}, data_classes=classes)
    if classes := [CLASSES[each] for each in policy.forbidden_classes]:
        rule("forbid", ("promote",), {}, environments=["production"], data_classes=classes)
    if policy.checks_data:
        gate({"input_evidence": {"of": "data", "kind": "data_quality", "by": ["steward"]}})
    keep = {"keep_withdrawn": f"{policy.keep_withdrawn // DAY}d"} if policy.keep_withdrawn else {}
    declared = sorted({role for roles in PERMITS for role in roles})
    environments = sorted({"production", *(each.environment for each in policy.quality)})
    return {"name": "generated", "roles": declared, "environments": environments, "rules": rules} | keep


def payload(step: Step, state: State, policy_digest: str) -> Json:
    """Return the fields of a step's event, except those that only the driver knows."""
    subjects, word = state.lineage.subjects, step.word.upper()
    subject = subjects.get(step.subject)
    root = {"manifest_root": digest(subject.root if subject else step.root)}
    target, report = f"@{step.target}", {"report_digest": digest("report")}
    listed = [f"@{each}" for each in step.listed]
    stage = root | {"environment": step.environment, "policy_digest": policy_digest}
    stage |= {"from_stage": "registered", "to_stage": "approved"}
    mode = {"mode": "SERVING_MODE_ADD"} if step.word == "add" else {}
    deployment, fault = {"deployment": "d"}, {"cause": "DEPLOYMENT_FAULT_" + word}
    tier, cause = "RISK_TIER_" + TIERS[step.tier].upper(), {"cause": "QUARANTINE_CAUSE_" + step.cause.upper()}
    metrics = {"metrics": [each._asdict() | {"value": number(each.value)} for each in step.metrics]}
    identity = stated(hosted=step.artifact.hosted, files_root=digest(step.artifact.prompts)) if step.artifact else {}
    metrics |= stated(samples=step.samples)
    authors = stated(authors=sorted("principal/" + each for each in step.authors))
    match step.command:
        case "principal update":
            return {"responsible": step.other and "principal/" + step.other}
        case "principal suspend":
            return {"cause": "SUSPENSION_CAUSE_INVESTIGATION"}
        case "principal reinstate":
            return {"suspension": target}
        case "delegation grant":
            types = sorted(TYPES[each] for each in step.commands)
            return {"scopes": sorted(step.scopes), "types": types, "expires_ms": step.time}
        case "delegation revoke":
            return {"delegation": target}
        case "recipe propose" if step.recipe:
            return recipe_fields(step.recipe) | {"expires_ms": step.time}
        case "recipe approve" | "recipe withdraw":
            return {"proposal": target}
        case "role grant" | "role revoke":
            return {"role": step.word, "scope": step.other} | stated(expires_ms=step.time)
        case "policy publish":
            return {"delay_ms": max(step.time - state.now, 0)}
        case "key revoke":
            return {"compromised_since": {"index": f"#{step.target}"}}
        case "environment register":
            return {"kind": "ENVIRONMENT_KIND_" + ENVIRONMENTS[step.environment].upper()}
        case "endpoint register":
            return {"environment": ENDPOINTS[step.subject], "kind": "ENDPOINT_KIND_ONLINE"}
        case "base register" | "dataset register" | "code register":
            related = stated(derived_from=sorted(step.names), shares_files_with=sorted(step.shares))
            return {"name": step.subject, "licence": step.licence} | related | identity | class_field(step)
        case "classify":
            return class_field(step) | {"field": "data_class", "digest": digest("report")}
        case "correct":
            value = {"licence": step.licence} if subject else {"kind": "ENVIRONMENT_KIND_" + word}
            return value | {"field": next(iter(value)), "digest": digest("report")}
        case "retract":
            return {"field": "registration", "retracts": True, "digest": digest("report")}
        case "base status":
            return root | {"status": "BASE_STATUS_" + word}
        case "base quarantine":
            return root | cause | {"status": "BASE_STATUS_QUARANTINED"}
        case "base release":
            return root | {"status": "BASE_STATUS_RELEASED", "quarantine": target}
        case "quarantine" | "dataset quarantine":
            return root | cause
        case "release" | "dataset release":
            return root | report | {"quarantine": target}
        case "dataset withdraw":
            return root | {"scope": "CONSENT_SCOPE_ALL", "effective_ms": step.time}
        case "model create":
            return {"name": step.subject, "owner": "principal/" + step.by[0], "risk_tier": tier}
        case "model update":
            return {"risk_tier": tier}
        case "model archive":
            return {"cause": "ARCHIVE_CAUSE_UNUSED"}
        case "run start":
            return {"method": "METHOD_LORA", "hyper_parameters_digest": digest("report")} | authors
        case "run complete":
            return {"output_root": digest(step.root), "effort": {"compute_flop": {"value": 1}}}
        case "register":
            run = step.other.rpartition("/")[2]
            return {"kind": "VERSION_KIND_" + word, "base_model": step.names[0], "run": run} | identity | authors
        case "evaluate" if step.test:
            test = {"category": "CATEGORY_" + step.test.category.upper(), "suite": step.test.suite}
            test |= stated(report_digest=digest(step.report))
            return root | test | metrics | {"suite_digest": digest(step.test.digest), "result": "RESULT_" + word}
        case "attest":
            verdict = "ATTESTATION_VERDICT_" + ("VERIFIED" if step.word == "passed" else "FAILED")
            hashes = {"digest": digest(f"bundle{step.id}"), "trust_digest": digest("signer")}
            return root | hashes | {"kind": "ATTESTATION_KIND_OMS", "verdict": verdict, "verifier": "v"}
        case "check":
            check = {"check": step.other, "result": "RESULT_" + CHECKS[step.word].upper()}
            check |= {"kind": "ATTESTATION_KIND_DATA_QUALITY", "verdict": "ATTESTATION_VERDICT_UNSIGNED"}
            return root | check | {"digest": digest(f"results{step.id}"), "verifier": "v"}
        case "evaluate retract" | "attest retract" | "check retract":
            return {"cause": "RETRACTION_CAUSE_MISTAKE"}
        case "assess":
            return root | report | {"tier": tier, "substantial_modification": "ANSWER_NO"}
        case "request":
            return stage | {"evidence": listed}
        case "approve":
            return stage | {"request": target}
        case "reject":
            return root | {"request": target, "cause": "REJECTION_CAUSE_SAFETY"}
        case "withdraw" | "close":
            return {"withdrawn": target}
        case "promote":
            stage |= stated(recipe=step.other.removeprefix("recipe/"))
            return stage | ({"request": target, "approvals": listed} if step.target else {})
        case "alias set" | "alias remove":
            alias = {"alias": "champion", "environment": step.environment, "old_root": digest(step.root)}
            new = {"version": step.other, "new_root": digest(subjects[step.other].root)} if step.other else {}
            return alias | new
        case "deprecate" | "retire" | "revoke":
            return root | {"cause": "END_CAUSE_" + (word or "SAFETY")}
        case "set aside":
            return {"field": OVERRIDES[step.word], "digest": digest("report")}
        case "deploy start":
            version = {"version": step.other, "manifest_root": digest(subjects[step.other].root)}
            return deployment | version | {"transition": target}
        case "deploy activate" | "deploy retire":
            return deployment | root | mode
        case "deploy fail":
            return deployment | root | fault
        case "deploy rollback":
            return deployment | fault | {"from_root": digest(step.root), "to_root": digest(step.to_root)}
        case "observe":
            mode |= stated(replica=step.replica, stopped=step.word == "stopped")
            return root | mode | {"method": "OBSERVATION_METHOD_FILES", "observed_ms": step.time or state.now}
        case "monitor":
            kind, outcome = "MONITORING_KIND_" + step.other.upper(), "MONITORING_OUTCOME_" + word
            period = {"from_ms": step.since or START - 1, "to_ms": step.time or state.now}
            return root | report | metrics | period | {"kind": kind, "outcome": outcome}
        case "incident open":
            about = {"about": step.other, "occurred_ms": step.time}
            return about | {"severity": "SEVERITY_HIGH", "kind": "INCIDENT_KIND_HARM"}
        case "incident close":
            return report | {"resolution": "INCIDENT_RESOLUTION_FIXED"}
        case "breakglass open":
            times = {"expires_ms": state.now + DAY, "review_due_ms": state.now + 2 * DAY, "uses_max": 2}
            action = "BREAKGLASS_ACTION_" + (word or "QUARANTINE")
            return times | {"environment": step.environment, "actions": [action]}
    return {}


def references(step: Step, state: State) -> list[tuple[str, int]]:
    """Return the relation and the step of each reference of a step's event."""
    subjects = state.lineage.subjects
    if step.names and step.command != "dataset register":
        base, *others = (subjects[name] for name in step.names)
        rest = [("MERGES" if each.is_version else "TRAINED_ON", each.index) for each in others]
        return [("BASE", base.index), *rest] + [("PRODUCED_BY", step.code)] * bool(step.code)
    if step.tested_on:
        return [("TESTED_ON", subjects[name].index) for name in step.tested_on]
    if step.command == "set aside" and step.other:
        return [("CORRECTS", step.target), ("APPROVES", subjects[step.other].index)]
    if step.command.endswith(("set aside", "retract", "correct", "classify")):
        return [("CORRECTS", step.target)]
    if step.command in ("quarantine", "deploy rollback") and step.target:
        return [("CAUSED_BY", step.target)]
    return []


def event(step: Step, state: State, fields: Json) -> Json:
    """Wrap the fields of a step in an envelope."""
    envelope: Json = {
        "event_id": f"018bcfe5680070008000{step.id:012x}",
        "subject": step.subject,
        TYPES[step.command].replace(".", "_"): fields,
    }
    if refs := references(step, state):
        envelope["refs"] = [{"rel": "REL_" + rel, "event_hash": f"@{to}"} for rel, to in refs]
    envelope |= stated(claimed_time_ms=step.drafted)
    if step.command == "promote":
        envelope |= class_field(step)
    if step.command.startswith(CLAIM_THE_HEAD):
        envelope["expected_head"] = f"@{step.overtaken}" if step.overtaken else ""
    if artifact := step.artifact:
        kinds = {"weights-primary": artifact.primary, "weights-secondary": artifact.secondary}
        aliases = [{"kind": kind, "digest": digest(name)} for kind in kinds for name in sorted(kinds[kind])]
        if len(artifact.primary) == 1 and not (artifact.hosted or artifact.prompts):  # the alias of level 3
            aliases = [aliases[0] | {"kind": "weights"}] + ([] if is_older_form(step.id, artifact) else aliases)
        if artifact.behaviour:
            aliases.append({"kind": "behaviour", "digest": digest(artifact.behaviour)})
        if artifact.hosted and artifact.prompts:
            aliases.append({"kind": "contents", "digest": digest(contents_of(artifact.prompts))})
        aliases += [{"kind": "data-file", "digest": digest(name)} for name in sorted(artifact.files)]
        if step.uninspected:
            aliases.append({"kind": "uninspected", "digest": digest(artifact.root)})
        files = {"role": ARTIFACT_ROLES[step.command], "size": 1, "file_count": 1}
        envelope["artifacts"] = [files | {"manifest_root": digest(artifact.root), "aliases": aliases}]
    return envelope
