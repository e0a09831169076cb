#!/usr/bin/env python3
"""Goal: groups keep their attributes, statistics over them are never better than the truth, and the names that release
0.6.0 recorded keep working. Method: tables in the layouts of real reports are drafted and recorded in a sandbox, and
the statistics of seeded tables are compared with exact fractions."""

import json
import os
import random
import shlex
import sys
import tempfile
from decimal import Decimal
from fractions import Fraction
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, SOURCE, check, good, run

TALLY = Path(BIN, "tally")
EVALUATE = "evaluate scorer/1 --key=alice --category=fairness"
MONITOR = "monitor --key=carol --endpoint=eu --from=-1d"
DRIFT = f"{MONITOR} --kind=drift"
RULES = """
  - {id: 2901, require: by_label, events: [stage.transitioned], subjects: [model/scorer], clauses: [
      {evidence: {kind: fairness, suite: old, metrics: [{name: tnr, group: F, at_least: 0.7}]}},
      {evidence: {kind: fairness, suite: fifths, metrics: [{name: rate/ratio, at_least: 0.8}]}},
      {evidence: {kind: fairness, suite: gaps, metrics: [{name: recall, max_gap: 0.5}]}}]}
  - {id: 2902, require: watched, events: [monitoring.reported], clauses: [
      {monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}},
      {monitor: {kind: quality, metrics: [{name: rate, at_least: 0.2, at_most: 0.6}]}},
      {monitor: {kind: fairness, metrics: [{name: rate/ratio, at_least: 0.8}]}},
      {monitor: {kind: safety, metrics: [{name: psi, at_most: 0.9, max_gap: 0.5},
                                         {name: psi, group: feature=f7, at_most: 0.1}]}}]}
  - {id: 2903, require: elsewhere, events: [monitoring.reported], subjects: [endpoint/us], clauses: [
      {monitor: {kind: drift, metrics: [{name: ks, at_most: 0.2}]}}]}
  - {id: 2904, require: second_signer, events: [monitoring.reported], subjects: [endpoint/signed], clauses: [
      {approvals: {count: 1, role: [approver]}}]}
  - {id: 2905, require: accurate, events: [stage.transitioned], subjects: [model/scorer], clauses: [
      {evidence: {kind: quality, suite: bounds, metrics: [{name: r/ratio, at_least: 0.5}, {name: r/gap, at_most: 0.45},
          {name: r/min, at_least: 0.15, at_most: 0.6}, {name: r/max, at_least: 0.4, at_most: 0.85}]}},
      {evidence: {kind: quality, suite: faulty, min_samples: 100, metrics: [{name: acc, at_least: 0.8}]}}]}
"""
ROWS = (("sex", "F", "0.73"), ("sex", "M", "0.74"), ("disabled", "Yes", "0.5"), ("disabled", "No", "0.6"))


def tally(line, table=None):
    if table is None:
        return run(TALLY, *shlex.split(line))
    Path("report").write_text(table, encoding="utf-8", errors="surrogateescape")
    return run(TALLY, *shlex.split(line), "--report=report")


def done(line, table=None):
    result = tally(line, table)
    check(result.status == 0, f"{line}: {result.text}")
    return result


def refused(line, table, text):
    result = tally(f"{line} --draft", table)
    check(result.status != 0 and text in result.text, f"{table}: no {text!r} in {result.text}")


def values(line, table):
    event = done(f"{line} --draft", table).json()
    metrics = (event.get("evaluation_recorded") or event["monitoring_reported"]).get("metrics", [])
    return {
        (one["name"], one.get("group", "")): Decimal(one["value"].get("value", 0)).scaleb(
            one["value"].get("exponent", 0)
        )
        for one in metrics
    }


def csv(header, pattern="{},{},{}", rows=ROWS):
    return "\n".join([header, *(pattern.format(*row) for row in rows)])


def is_breach(line, table):
    return "the ledger counts this report as" in done(f"{line} --dry-run", table).text


def layouts():
    rows = (*ROWS, ("foreign", "Yes", "0.7"), ("foreign", "No", "0.8"), ("veteran", "0", "0.1"), ("veteran", "1", "0"))
    want = {("recall", f"{attribute}={group}"): Decimal(value) for attribute, group, value in rows}
    records = [{"attribute": a, "group": g, "recall": float(v)} for a, g, v in rows]
    for table in (
        csv("attribute,group,recall", rows=rows),
        csv("Sensitive Feature;Group;recall", "{};{};{}", rows),
        csv("recall,group,sensitive_column", "{2},{1},{0}", rows),
        csv("group_feature,group_value,recall", rows=rows),
        csv("attribute,value,recall", rows=rows),
        csv("feature,category,recall", rows=rows),
        csv("group,subgroup,recall", rows=rows),
        csv("attribute,group,recall", "{0},{0}={1},{2}", rows),
        csv("attribute,group,metric,value", "{},{},recall,{}", rows),
        csv("model_id,score_threshold,attribute_name,attribute_value,recall", "0,binary 0/1,{},{},{}", rows),
        json.dumps(records),
        json.dumps({"metrics": records}),
    ):
        got = values(f"{EVALUATE} --select=recall" if "model_id" in table else EVALUATE, table)
        check(got == want, f"{table}: {got}")
    check(values(f"{EVALUATE} --select=audit/rows", json.dumps({"audit": {"rows": records}})) == want, "a nested list")
    nested, numbers = {}, {}
    for attribute, group, value in rows:
        nested.setdefault(attribute, {})[group] = {"recall": float(value), "status": "OK"}
        numbers.setdefault(attribute, {})[group] = float(value)
    for select, document in (("*/*", nested), ("a/b/*/*", {"a": {"b": nested}}), ("recall/*/*", {"recall": numbers})):
        check(values(f"{EVALUATE} --select={select}", json.dumps(document)) == want, f"{document}")
    got = values(f"{EVALUATE} --select=*/*", json.dumps(nested | {"overall": {"recall": 1}, "title": "Audit"}))
    check(got == want | {("recall", ""): 1}, f"{got}")
    for group, text in ({}, "without numbers"), ({"recall": "n/a", "n": 0}, "missing"), ({"n": 0}, "lacks the metric"):
        table = json.dumps({"sex": nested["sex"] | {"X": group}})
        refused(f"{EVALUATE} --select=*/* --derive=recall/min", table, text)
    got = values(EVALUATE, "feature,category,psi\nincome,numeric,0.1\nregion,text,0.2")
    check(("psi", "feature=income,category=numeric") in got, f"a description became a group: {got}")
    merged = "attribute,group,recall\nsex,F,0.7\n,M,0.8"
    check(set(values(EVALUATE, merged)) == {("recall", "F"), ("recall", "M")}, "an attribute was guessed")
    check("merged cells" in done(f"{EVALUATE} --draft", merged).text, "no remark on merged cells")
    refused(EVALUATE, csv("attribute,group,recall") + "\nsex,Total,1.47", "sum of the other rows")
    refused(EVALUATE, "attribute,value,r\nname,Ida Flint,0.1\nname,Bo Stone,0.2", "free text")


def statistics():
    seeded = random.Random(111)
    for _ in range(12):
        rows = [
            (attribute, label, f"{seeded.randrange(1, 10 ** seeded.choice((1, 3, 18)))}e-{seeded.randrange(25)}")
            for attribute in ("sex", "age", "region")[: seeded.randint(1, 3)]
            for label in ("<=25", "a", ">=65", "b")[: seeded.randint(2, 4)]
        ]
        got = values(f"{EVALUATE} --derive=r/min,r/max,r/gap,r/ratio", csv("attribute,group,r", rows=rows))
        got = {key: Fraction(value) for key, value in got.items()}
        every = [Fraction(value) for _, _, value in rows]
        check((got["r/min", ""], got["r/max", ""]) == (min(every), max(every)), f"{rows}: {got}")
        attributes = {row[0] for row in rows}
        for attribute in attributes:
            own = [Fraction(value) for name, _, value in rows if name == attribute]
            gap, ratio = max(own) - min(own), min(own) / max(own)
            check(gap <= got["r/gap", attribute] <= gap + max(own) / 10**15, f"{rows}: {got}")
            check(ratio * Fraction("0.99999") <= got["r/ratio", attribute] <= ratio, f"{rows}: {got}")
        check(got["r/gap", ""] == max(got["r/gap", one] for one in attributes), f"{rows}: {got}")
        check(got["r/ratio", ""] == min(got["r/ratio", one] for one in attributes), f"{rows}: {got}")
    ratio = f"{EVALUATE} --derive=r/ratio"
    check(values(ratio, "group,r\nage<=25,0.4\nage>=65,0.5")["r/ratio", ""] == Decimal("0.8"), "bare labels")
    named = json.dumps({"groups": {"sex=f": {"acc,none": 0.4}, "sex=m": {"acc,none": 0.5}}})
    check(("acc,none/gap", "sex") in values(f"{EVALUATE} --derive=acc,none/gap,acc/min", named), "a comma in a name")
    for table, text in (
        ("sex,r\nf,0\nm,0", "only zeros"),
        ("sex,r\nf,-1\nm,1", "negative"),
        ("sex,r\nf,\nm,1\nx,1", "missing"),
        ("sex,r\nf,nan\nm,1\nx,1", "finite"),
        ("attribute,group,r\nsex,f,1\nsex,m,1\nage,old,1", "no other"),
        ("group,metric,value\na,r,1\nb,r,1\nc,n,5", "'c' lacks"),
        ("metric,value\nr,1", "no metric with values for groups"),
    ):
        refused(ratio, table, text)
        check(("r/ratio", "") not in values(f"{ratio} --result=failed", table), f"a failure: {table}")
    refused(f"{EVALUATE} --derive=r", "sex,r\nf,1\nm,1", "/min, /max")
    refused(f"{ratio} --attach", "sex,r\nf,1\nm,1", "cannot be combined")


def monitoring():
    for value, breach in (("0.2", False), ("0.21", True)):
        rows = (("income", "0.03"), ("loan_total", value), ("age", "0.01"))
        for table in (
            csv("feature,psi,status", "{},{},OK", rows),
            csv("column_name,column_type,psi", "{},num,{}", rows),
            csv("feature,metric,value", "{},psi,{}", rows),
            json.dumps([{"feature": name, "psi": float(psi)} for name, psi in rows]),
            csv("feature,psi", "{},{}", [*((f"f{n}", "0.01") for n in range(400)), *rows]),
        ):
            check(is_breach(DRIFT, table) == breach, f"{value}: {table[:200]}")
        by_feature = json.dumps({"drift": {"psi": {name: float(psi) for name, psi in rows}}})
        check(is_breach(f"{DRIFT} --select=drift/psi/*", by_feature) == breach, by_feature)
    for low, high, breach in (("0.2", "0.6", False), ("0.1", "0.6", True), ("0.2", "0.7", True)):
        check(is_breach(f"{MONITOR} --kind=quality", f"sex,rate\nf,{low}\nm,{high}") == breach, f"{low}, {high}")
    for low, breach in (("0.4", False), ("0.39", True)):
        check(is_breach(f"{MONITOR} --kind=fairness", f"sex,rate\nf,{low}\nm,0.5") == breach, f"ratio of {low}")
    for special, breach in (({}, False), ({7: "0.2", 8: "0.3"}, True), ({300: "0.6"}, True)):
        table = csv("feature,psi", "f{},{}", [(n, special.get(n, "0.01")) for n in range(400)])
        check(is_breach(f"{MONITOR} --kind=safety", table) == breach, f"a long table with {special}")
    for cell in ("", "NaN", "inf"):
        refused(DRIFT, f"feature,psi\nincome,0.01\ntenure,{cell}", "finite")
    omitted = "feature,metric,value\nincome,psi,0.01\nage,psi,{}\ntenure,ks,0.1"
    refused(DRIFT, omitted.format("0.02"), "worst psi is unknown")
    check(is_breach(DRIFT, omitted.format("0.5")), "a breach was not recorded")
    check(not is_breach(f"{DRIFT} --select=psi,ks", omitted.format("0.02")), "the remedy does not work")
    listed = [{"feature": name, "metric": metric, "value": 0.1} for name, metric in ("ax", "bx", ("a", "psi"))]
    refused(f"{DRIFT} --select=rows", json.dumps({"rows": listed}), "worst psi is unknown")
    check(values(DRIFT, "feature,psi\noverall,0.1\na,0.05\nb,0.15")["psi", ""] == Decimal("0.1"), "overall was lost")
    check(("js", "") not in values(DRIFT, "feature,psi,js\na,0.1,0.1\nb,0.1,0.2"), "no limit asks for js")
    partly = "feature,metric,value\na,psi,0.01\nb,psi,0.02\na,ks,0.1"
    check(not is_breach(DRIFT, partly), "the limit of another endpoint caused a breach")

    # An incomplete table is refused only if the rest of it proves no breach.
    for kind, table, healthy, breach in (
        ("fairness", "attribute,group,rate\nsex,f,{}\nsex,m,0.5\nage,old,0.5", "0.45", "0.1"),
        ("fairness", "group,metric,value\nf,rate,{}\nm,rate,0.5\nx,auc,0.9", "0.45", "0.1"),
        ("safety", "feature,metric,value\nf7,psi,0\nb,psi,{}\nc,ks,0.1", "0.1", "0.6"),
    ):
        check(tally(f"{MONITOR} --kind={kind} --draft", table.format(healthy)).status == 1, f"not refused: {table}")
        check(is_breach(f"{MONITOR} --kind={kind}", table.format(breach)), f"no breach: {table}")


def faults_beside_a_bad_value():
    """A fault of a file refuses it only if its other values prove no failure and no breach."""
    weights = Path("adapter/adapter_model.safetensors")
    original = weights.read_bytes()
    weights.write_bytes(original[:-4] + b"next")
    done("register scorer/2 --key=alice --base=tiny-llama adapter")
    weights.write_bytes(original)
    quality = "evaluate scorer/2 --key=alice --category=quality --suite=faulty --samples=100"
    signed = DRIFT.replace("=eu", "=signed") + " --root=adapter --with=bob"
    people = "".join(f"\nIda Flint {n},0.9" for n in range(300))
    cases = [
        (f"{quality} {options}", table, "0.9", "0.1")
        for options, table in (
            ("--derive=acc/gap", "sex,acc\noverall,{}\nf,0.9"),
            ("--derive=acc/min,auc/ratio", "sex,acc\noverall,{}\nf,0.9\nm,0.9"),
            ("--derive=acc", "acc\n{}"),
            ("", "acc,auc\n{},nan"),
            ("", "sex,acc\noverall,{}\nf,0.9\nm,"),
            ("", "metric,value,note\nacc,{},gepr\udcfcft"),  # Windows-1252
            ("", '{{"acc": {}, "note": "gepr\udcfcft"}}'),
            ("--derive=acc/min", "x,acc\noverall,{}\nIda Flint,0.9\nb,nan"),
            ("", "x,acc\noverall,{}" + people),  # no dry run is possible with so many values
        )
    ]
    cases += [(DRIFT, "feature,psi\nincome,{}\ntenure," + cell, "0.1", "0.5") for cell in ("", "NaN", "inf")]
    cases += [
        (line, table, "0.1", "0.5")
        for line, table in (
            (DRIFT, '{{"psi": {}, "partial": true}}'),
            (DRIFT, "psi,ks\n{},nan"),
            (DRIFT, "metric,value,note\npsi,{},gepr\udcfcft"),
            (f"{DRIFT} --derive=psi/gap", "feature,psi\nincome,{}"),
            (f"{DRIFT} --outcome=within --select=psi", "feature,psi\nincome,{}\ntenure,nan"),
            (signed, "x,psi\nIda Flint,{}\nb,0.1"),
            (signed, "feature,psi\nincome,{}\ntenure,nan"),
        )
    ]
    for line, table, healthy, bad in cases:
        check(tally(f"{line} --draft", table.format(healthy)).status == 1, f"{line}: not refused: {table[:80]}")
        event = done(f"{line} --draft", table.format(bad)).out
        check(("_FAILED" in event or "_BREACH" in event) and "Flint" not in event, f"{line}: {event}")
    done(f"{quality} --draft --result=failed", "metric,value,note\nacc,0.9,gepr\udcfcft")
    refused(quality.replace("=100", "=99"), "x,acc\noverall,0.1" + people, "free text")
    refused(quality, '{"acc": 0.1, "partial": true}', "not a complete result")
    done(signed, "x,psi\nIda Flint,0.5\nb,0.1")


def gaps():
    """A table with a gap is a failure exactly if the other values prove one, and it has no statistic."""
    seeded = random.Random(132)
    line = "evaluate scorer/2 --key=alice --category=quality --suite=bounds"
    for gap in ("", "n/a", "-", "*", "<10", "NaN", "suppressed") * 3:
        low, high = sorted(Decimal(seeded.randint(1, 9)) / 10 for _ in range(2))
        table = f"attribute,group,n,r\nsex,F,900,{low}\nsex,M,800,{high}\nsex,X,{seeded.choice((7, gap))},{gap}"
        table += seeded.choice(("", "\n* Fewer than 10 people"))
        derive = seeded.choice(("", "--derive=r/ratio,r/gap,r/min,r/max"))
        result = tally(f"{line} {derive} --draft", table)
        if low / high < 0.5 or high - low > 0.45 or low < 0.15 or high > 0.85:
            check("_FAILED" in result.out and '"r/' not in result.out, f"{table}: {result.text}")
        else:
            check(result.status == 1, f"{table}: {result.text}")
    for gap in "*", "<0.01":
        check(is_breach(DRIFT, f"feature,psi\nincome,0.5\nage,{gap}"), gap)
        refused(DRIFT, f"feature,psi\nincome,0.1\nage,{gap}", "not a number")
        nested = json.dumps({"psi": {"income": 0.5, "age": gap}})
        check(is_breach(f"{DRIFT} --select=psi/*", nested), nested)
    for table in "sex,r\nf,0.1\nx\nm,0.8", "sex,n,r,note\nf,9,0.1\nm,9,0.8\nx,7,,small":
        check("_FAILED" in done(f"{line} --draft", table).out, f"a short row hid the failure: {table}")
    for table in "sex,n,r\nf,9,0.5\nx,7\nm,9,0.5", "sex,r,n\nf,0.5,9\nm,0.5,9\nx,0.":
        refused(line, table, "cells")
    typed = f"{line} --tests=p.yaml --result=passed --draft"
    check("_FAILED" in done(typed, "sex,r\nf,0.1\nm,0.8\nx,*").out, "a typed pass hid the failure")
    check(not values(typed.removesuffix(" --draft"), "sex,r\nf,0.5\nm,0.5\nx,*"), "the table was not attached")


def spellings():
    quality = "evaluate scorer/2 --key=alice --category=quality --suite=faulty --samples=100 --tests=p.yaml"
    for value, breach in ("0.1", False), ("0.3", True):
        for table in f"feature,PSI\nincome,{value}\nage,0", f"metric,value\nPsi,{value}":
            check(("psi", "") in values(DRIFT, table) and is_breach(DRIFT, table) == breach, table)
        check(is_breach(f"{DRIFT} --select=psi", f"feature,PSI,ks\nincome,{value},0\nage,0,0") == breach, value)
        check(is_breach(f"{DRIFT} --metrics=PSI={value}", "notes") == breach, value)
    check(set(values(DRIFT, "psi,PSI\n0.1,0.5")) == {("psi", ""), ("PSI", "")}, "an exact name lost")
    check(list(values(f"{quality} --metrics=ACC=0.9", None)) == [("acc", "")], "a typed name")
    for derive in "rate/ratio", "RATE/ratio":
        got = values(f"{EVALUATE} --suite=fifths --derive={derive}", "sex,Rate\nf,1\nm,1")
        check(("rate/ratio", "") in got, f"{derive}: {got}")
    for name in "psi_score", "PSI (30d)", "P.S.I.":
        refused(DRIFT, f"feature,{name}\nincome,0.1\nage,0", f"'{name}', but the policy limits 'psi'")
        refused(f"{DRIFT} '--metrics={name}=0.1'", "notes", f"'{name}'")
    refused(f"{DRIFT} --select=psi", "PSI,Psi\n0.1,0.1", "but the metrics are")
    refused(DRIFT, "PSI,Psi\n0.1,0.1", "exactly one")
    refused(f"{DRIFT} --outcome=within", "metric,value\npsi_score,0.1", "psi_score")
    check(("acc_norm", "") in values(quality, "acc_norm\n0.9"), "another metric was refused")
    bounds = quality.replace("faulty", "bounds")
    refused(f"{bounds} --metrics=r_min=0.5,r/max=0.5", None, "'r_min'")
    done(f"{bounds} --metrics=r_min=0.5,r/max=0.9 --draft")
    check("_FAILED" in done(f"{bounds} --draft", "r_min,r/max\n0.5,0.9").out, "a near miss hid a failure")


def totals_and_counts():
    rows = 'attribute,group,n,r\nsex,F,"1,187",0.4\nsex,M,813,0.5\n'
    want = {("n", "sex=F"): 1187, ("n", "sex=M"): 813, ("n", ""): 2000}
    want |= {("r", group): Decimal(value) for group, value in (("sex=F", "0.4"), ("sex=M", "0.5"), ("", "0.44"))}
    for label in "sex,Total", "Total,", ",TOTAL", "Total,Total", "all,Grand Total:", "sex,Total (n=2000)":
        got = values(EVALUATE, f'{rows}{label},"2,000",0.44')
        check(got == want, f"{label}: {got}")
        refused(EVALUATE, f'{rows}{label},"2,000",0.9', "overall")
    twice = f"{rows}sex,Total,2000,0.44\nage,old,1000,0.44\nage,young,1000,0.44\nage,Total,2000,0.44"
    check(values(EVALUATE, twice)["r", ""] == Decimal("0.44"), "a total for each attribute")
    refused(EVALUATE, f"{rows}sex,Total (women),1187,0.4", "sum of the other rows")
    refused(DRIFT, "feature,psi\nincome,0.1\ntotal,0.01", "sum of the other rows")
    check(is_breach(DRIFT, "feature,psi\nincome,0.5\ntotal,0.01"), "a feature named 'total' hid a breach")
    check(values(EVALUATE, 'metric,value\nr,0.5\nn,"1,234,567"')["n", ""] == 1234567, "a long table")
    for table in "sex;n\nf;1,187\nm;813", 'sex,r\nf,"1,187"\nm,0.5', 'sex,loss\nf,"1,187"\nm,2':
        refused(EVALUATE, table, "decimals or thousands")
    typed = f"{EVALUATE} --suite=typed --tests=p.yaml --metrics=x=1"
    check(list(values(typed, f"{rows}sex,Total,2000,0.44")) == [("x", "")], "typed metrics were refused")


def former_names():
    old = f"{EVALUATE} --suite=old"
    got = values(old, csv("attribute,group,tnr"))
    check(got["tnr", "F"] == got["tnr", "sex=F"] and ("tnr", "M") not in got, f"{got}")
    check(set(values(old, "attribute,group,tnr\nsex,F,0.9")) == {("tnr", "F")}, "one group became two")
    full = csv("attribute,group,tnr", rows=[*ROWS, *(("zip", f"z{n}", "0.9") for n in range(252))])
    check(("tnr", "F") in values(old, full), "a full event lost the name")
    table = "attribute,group,tnr\nsex,F,0.69\nsex,M,0.8"
    check("for F is 0.69" in tally("policy check p.yaml --suite=old", table).text, "no miss")
    done("policy check p.yaml --suite=old", csv("attribute,group,tnr"))

    # Release 0.6.0 recorded the same event with bare labels.
    line, table = f"{EVALUATE} --suite=earlier", csv("attribute,group,recall")
    event = done(f"{line} --draft", table).json()
    for metric in event["evaluation_recorded"]["metrics"]:
        metric["group"] = metric["group"].partition("=")[2]
    Path("event.json").write_text(json.dumps(event), encoding="utf-8")
    done("append --ack=committed --key=alice event.json")
    check("has the same" in done(f"{line} --once", table).text, "--once recorded the result again")
    check("has the same" not in done(f"{line} --once", table.replace("0.73", "0.72")).text, "another result")
    check({("recall", "M"), ("recall", "sex=M")} <= set(values(line, table)), "the baseline's names were lost")

    # It could not read a table whose labels repeat, and attached it to a typed result.
    line = f"{EVALUATE} --suite=typed --tests=p.yaml --result=passed"
    table = csv("attribute,group,r", rows=[*ROWS, ("foreign", "Yes", "0.1"), ("foreign", "No", "0.2")])
    check(("r", "foreign=No") in values(f"{line} --once", table), "a new result lacks its groups")
    done(f"{line} --attach", table)
    check("has the same" in done(f"{line} --once", table).text, "--once recorded the attached table again")
    check(list(values(f"{line} --metrics=x=1", table)) == [("x", "")], "typed metrics were refused")
    check(not values(line, table + "\nforeign,Unknown,nan"), "a typed result was refused")


def gaps_across_attributes():
    for line in (f"{EVALUATE} --draft", "policy check p.yaml"):
        for suite, rows, warns in (("gaps", ROWS, True), ("gaps", ROWS[:2], False), ("other", ROWS, False)):
            text = tally(f"{line} --suite={suite}", csv("attribute,group,recall", rows=rows)).text
            check(("different attributes" in text) == warns, f"{line}, {suite}: {text}")
    done("request scorer/1 --key=alice --environment=production")
    for rows, warns in ((ROWS[:2], False), (ROWS, True)):
        done(f"{EVALUATE} --suite=gaps", csv("attribute,group,recall", rows=rows))
        [review] = done("pending scorer/1 --key=bob --json").json()["requests"]
        check(any(one["type"] == "gap_across_attributes" for one in review["warnings"]) == warns, review["warnings"])
    check("different attributes" in done("approve scorer/1 --key=bob --dry-run").err, "the approver is not told")


def unjudged_values():
    line = f"{EVALUATE} --suite=fifths"
    for how in "--dry-run", "":
        said = done(f"{line} {how}", "sex,rate\nf,0.2\nm,0.5").err
        check("--derive=rate/ratio, which misses the limit with the value 0.4" in said, said)
    said = done(f"{line} --dry-run", "sex,rate\nf,0.4\nm,0.5").err
    check("--derive=rate/ratio" in said and "misses the limit" not in said, said)
    for other in f"{line} --derive=rate/ratio", f"{EVALUATE} --suite=other":
        check("this result lacks" not in done(f"{other} --dry-run", "sex,rate\nf,0.4\nm,0.5").text, other)
    for income, overall, warns in ("0.33", "0.1", True), ("0.2", "0.1", False), ("0.33", "0.3", False):
        said = done(f"{DRIFT} --dry-run", f"feature,psi\nincome,{income}\noverall,{overall}").err
        check(("psi for feature=income is" in said) == warns, f"{income}, {overall}: {said}")


def main():
    with tempfile.TemporaryDirectory() as home:
        sandbox = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/sandbox").json()
        try:
            os.environ.update(TALLY_CLUSTER=sandbox["cluster"], TALLY_TRUST=sandbox["trust"])
            os.environ.update(TALLY_CA=sandbox["trust"], TALLY_DOCUMENTS=f"{home}/documents")
            os.chdir(sandbox["directory"])
            small = Path(SOURCE, "tools/policies/small.yaml").read_text(encoding="utf-8")
            Path("p.yaml").write_text(small.replace("name: small", "name: p") + RULES, encoding="utf-8")
            for line in (
                "register scorer/1 --key=alice --base=tiny-llama adapter",
                "request scorer/1 --key=alice --environment=production",
                "approve scorer/1 --key=bob",
                "promote scorer/1 --key=carol --environment=production",
                "endpoint register --key=alice --endpoint=eu --environment=production --kind=online",
                "endpoint register --key=alice --endpoint=signed --environment=production --kind=online",
                "deploy start --key=carol --endpoint=eu --version=scorer/1",
                "deploy activate --key=carol --endpoint=eu --root=adapter",
                "policy publish --key=alice --with=bob --policy=p --file=p.yaml",
            ):
                done(line)
            for test in (layouts, statistics, monitoring, former_names, gaps_across_attributes, unjudged_values):
                test()
            for test in (faults_beside_a_bad_value, gaps, spellings, totals_and_counts):
                test()
        finally:
            os.chdir("/")
            good(TALLY, "sandbox", "stop", f"--dir={home}/sandbox")


main()
