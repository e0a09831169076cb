#!/usr/bin/env python3
"""Goal: whoever signs is told of a fraction that meets per cent, and of minutes that may be months, and ordinary work
gives no such warning. Method: tables of cases for `tally policy check`, and then each signer's commands in a ledger."""

import json
import os
import pathlib
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, check, good, run

SMALL = pathlib.Path(SOURCE, "tools/policies/small.yaml").read_text(encoding="utf-8")
SCALE = "Tally converts no scales"


def write_policy(*clauses, top="", monitor=""):
    rule = "  - {{id: {}, require: r{}, events: [{}], clauses: [{{{}}}]}}\n"
    rules = [rule.format(2900 + n, n, "stage.transitioned", clause) for n, clause in enumerate(clauses)]
    if monitor:
        rules.append(rule.format(2999, "m", "monitoring.reported", f"monitor: {{{monitor}}}"))
    pathlib.Path("p.yaml").write_text(top + SMALL.replace("name: small", "name: p") + "".join(rules), encoding="utf-8")


def limits(metrics):
    return f"evidence: {{kind: quality, suite: holdout, metrics: [{metrics}]}}"


def write_table(path, name, values):
    """`values` is the overall value, or a list with the values of groups."""
    rows = [(f"g={n}", value) for n, value in enumerate(values)] if isinstance(values, list) else [("", values)]
    lines = "".join(f"{name},{group},{value}\n" for group, value in rows)
    pathlib.Path(path).write_text("metric,group,value\n" + lines, encoding="utf-8")


def test_scales():
    for warns, name, limit, value, baseline in (
        (True, "f1", "at_least: 0.85", 40.2, None),
        (True, "exactMatch", "at_least: 1", 1.5, None),
        (True, "gsm8k", "at_least: 0.5", 31, None),
        (True, "correct_pct", "at_least: 0.5", 3, None),
        (True, "recall", "group: g=1, at_least: 0.8", [0.9, 40], None),
        (True, "error_rate", "at_most: 5", 0.4, None),
        (True, "selection_rate", "max_gap: 5", [0.2, 0.6], None),
        (True, "acc", "max_drop: 1", 0.5, 0.9),
        (True, "acc", "max_drop: 0.01", 40.2, 0.9),
        (True, "wer", "max_rise: 0.5", 0.4, 7.5),
        (False, "f1", "at_least: 0.85", 0.902, None),
        (False, "f1", "at_least: 0.85", 1.0000001, None),
        (False, "f1", "at_least: 85", 90.2, None),
        (False, "f1", "at_most: 1", 0.9, None),
        (False, "error_rate", "at_most: 5", 0.03, None),
        (False, "error_rate_pct", "at_most: 5", 0.4, None),
        (False, "selection_rate", "max_gap: 5", [20.1, 20.6], None),
        (False, "acc", "max_drop: 1", 1.2, 0.9),
        (False, "eval_loss", "at_most: 2", 0.4, None),
        (False, "mean_absolute_error", "at_most: 5", 0.4, None),
        (False, "perplexity", "max_rise: 1", 1, 12),
        (False, "latency_p95", "at_most: 2", 0.4, None),
        (False, "tokens_per_second", "at_least: 0.5", 40, None),
        (False, "disparate_impact", "at_least: 0.8", 1.2, None),
        (False, "suites_run", "at_least: 1", 40, None),
    ):
        write_policy(limits(f"{{name: {name}, {limit}}}"))
        write_table("new.csv", name, value)
        write_table("old.csv", name, baseline)
        more = [] if baseline is None else ["--baseline=old.csv"]
        text = good("tally", "policy", "check", "p.yaml", "--suite=holdout", "--report=new.csv", *more).text
        check((SCALE in text) == warns, f"{name}, {limit}, {value}: {text}")


def test_durations():
    def warnings():
        findings = good("tally", "policy", "check", "p.yaml", "--json").json()["findings"]
        return [finding["text"] for finding in findings if "month" in finding["text"]]

    clauses = "valid_for: %s", "delay: %s", "evidence: {kind: quality, max_age: %s}"
    clauses += tuple(name + ": {role: [approver], count: 1, max_age: %s}" for name in ("approvals", "recipe"))
    for duration, count in ("12m", 6), ("6m", 6), ("1m", 5), ("5m", 0), ("30m", 0), ("90m", 0), ("1h12m", 0), ("9d", 0):
        write_policy(*(clause % duration for clause in clauses), top=f"keep_withdrawn: {duration}\n")
        check(len(warnings()) == count, f"{duration}: {warnings()}")
    write_policy("valid_for: 18m")
    expected = "warning: in rule 'r0', valid_for: 18m means 18 minutes; for 18 months, write 545d"
    check(warnings() == [expected], warnings())


def test_each_signer(cluster):
    os.environ.update(cluster.env)

    def by(who, words, command=good):
        return command("tally", *words.split(), f"--key={cluster.key(who)}")

    write_policy(
        limits("{name: f1, at_least: 0.85}, {name: acc, max_drop: 0.01}, {name: fpr, max_gap: 5}"),
        "valid_for: 12m",
        monitor="kind: quality, metrics: [{name: error_rate, at_most: 5}]",
    )
    publish = f"policy publish --policy=p --file=p.yaml --with={cluster.key('bo')}.pub --out=p"
    check("12 minutes" in by("ada", publish, run).err, "the first signer")
    check("12 minutes" in by("bo", "sign p.pending --json").json()["warnings"][0], "the second signer")
    by("ada", publish)

    by("ada", f"environment register --environment=live --kind=production --with={cluster.key('bo')}")
    by("ada", "endpoint register --endpoint=one --environment=live --kind=online")
    by("ada", "model create --model=m --owner=ada --risk-tier=low")
    pathlib.Path("base").mkdir()
    pathlib.Path("base/weights").write_text("w", encoding="utf-8")
    by("ada", "base register --base=tiny-llama base")
    for version, score, gap, count in (1, 0.9, 0.01, 0), (2, 40.2, 0.4, 3):
        good(f"{SOURCE}/cluster/sample-adapter", f"a{version}", version)
        by("ada", f"register --model=m --version={version} --base=tiny-llama a{version}")
        report = {"metrics": {"f1": score, "acc": score}, "groups": {"g=0": {"fpr": 0}, "g=1": {"fpr": gap}}}
        pathlib.Path("r.json").write_text(json.dumps(report), encoding="utf-8")
        evaluate = f"evaluate --version=m/{version} --category=quality --suite=holdout --tests=base --report=r.json"
        check(len(by("ada", evaluate + " --dry-run --json").json().get("warnings", [])) == count, "a dry run")
        check(by("ada", evaluate).err.count(SCALE) == count, "the author")
        request = f"--version=m/{version} --environment=live"
        said = by("ada", f"request {request} --expires={'6m' if count else '30m'}").err
        advises = "--expires=6m means 6 minutes; for 6 months, write 180d" in said
        check(advises == ("month" in said) == bool(count), said)
        [review] = by("bo", f"pending {request} --json").json()["requests"]
        types = [warning["type"] for warning in review["warnings"]]
        check((types.count("other_scale"), types.count("short_approval")) == (count, 1), review["warnings"])
        said = by("bo", f"approve {request}").err
        check(said.count(SCALE) == count and "12 minutes" in said, said)
        by("ada", f"promote {request}")

    typed = "evaluate m/2 --category=quality --suite=holdout --tests=base --metrics="
    for value, warns in ("91", True), ("91%", False):
        check((SCALE in by("ada", f"{typed}f1={value} --dry-run").err) == warns, f"a typed {value}")
    [metric] = by("ada", f"{typed}f1=41.5% --draft").json()["evaluation_recorded"]["metrics"]
    check((int(metric["value"]["value"]), metric["value"]["exponent"]) == (415, -3), metric)
    for value in "%", "41%%":
        check("must be a number" in by("ada", f"{typed}f1={value}", run).err, value)
    said = by("ada", typed.replace("m/2", "base/tiny-llama") + "f1=0.4", run).err
    check("is a base" in said and "register it" not in said, said)

    by("ada", "deploy start --endpoint=one --version=m/2")
    by("ada", "deploy activate --endpoint=one --root=a2")
    for value, warns in (0.4, True), (3.2, False):
        write_table("m.csv", "error_rate", value)
        said = by("ada", "monitor --endpoint=one --kind=quality --from=-1d --report=m.csv").err
        check((SCALE in said) == warns, said)


def main():
    people = " ".join(f"{name}:admin+approver+author+deployer+evaluator" for name in ("ada", "bo"))
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["TALLY_DOCUMENTS"] = folder
        test_scales()
        test_durations()
        options = [f"--people={people}", f"--policy={SOURCE}/tools/policies/small.yaml"]
        with Cluster(nodes=1, options=options) as cluster:
            test_each_signer(cluster)


main()
