#!/usr/bin/env python3
"""Goal: a fairness table gives its true gap or is refused, however it labels its columns, and the advice of a refusal
leads to the true gap. Method: seeded tables are written in many layouts, as CSV and as JSON, and drafted."""

import itertools
import json
import random
import sys
from decimal import Decimal
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, sandbox, serve, token
from support import SOURCE, check, good, run

EVALUATE = "evaluate scorer/1 --key=alice --category=fairness --tests=p.yaml"
RULE = """
  - {id: 2901, require: fair, events: [stage.transitioned], subjects: [model/scorer], clauses: [
      {evidence: {kind: fairness, suite: limited, metrics: [{name: recall, max_gap: 0.2},
                                                            {name: recall/min, at_least: 0.3}]}}]}
"""
KNOWN = {
    "disabled": ("no", "yes"),
    "veteran": ("yes", "no"),
    "foreign": ("0", "1"),
    "sex": ("F", "M"),
    "age": ("<25", "25-45", ">=46"),
    "race": ("White", "Black", "Other"),
}
UNKNOWN = {"plan": ("basic", "gold"), "channel": ("web", "branch", "phone"), "tenure": ("short", "long")}
TITLES = (
    *("attribute", "attribute_name", "sensitive_feature", "feature", "category", "dimension", "group", "subgroup"),
    *("slice", "group_value", "attribute_value", "level", "segment", "value", "trait", "kind", ""),
)
SWAPPED = "disabled,no,0.90\ndisabled,yes,0.50\nveteran,yes,0.52\nveteran,no,0.88"


def evaluate(table, options):
    Path("report").write_text(table, encoding="utf-8")
    return run("tally", *f"{EVALUATE} --report=report --draft {options}".split())


def gap_of(table, options=""):
    """Return the derived gap, or the text of the refusal."""
    result = evaluate(table, f"--suite=groups --derive=recall/gap {options}")
    if result.status != 0:
        check(result.status == 1, f"{table}: {result.text}")
        return result.err
    metrics = result.json()["evaluation_recorded"]["metrics"]
    [gap] = [one["value"] for one in metrics if one["name"] == "recall/gap" and "group" not in one]
    return Decimal(gap.get("value", 0)).scaleb(gap.get("exponent", 0))


def draw(chance, attributes):
    """Return rows and their true gap, which is below the gap across attributes."""
    rows, gaps = [], []
    for offset, name in enumerate(chance.sample(sorted(attributes), chance.randint(2, 3))):
        values = [Decimal(30 * offset + value) / 100 for value in chance.sample(range(1, 30), len(attributes[name]))]
        rows += [(name, label, value) for label, value in zip(attributes[name], values, strict=True)]
        gaps.append(max(values) - min(values))
    if chance.random() < 0.5:
        chance.shuffle(rows)
    return rows, max(gaps)


def write(chance, titles, rows):
    order = chance.sample(range(len(titles)), len(titles))
    form = chance.choice(("wide", "wide", "long", "json"))
    if form == "json":
        return json.dumps([dict(zip(titles, (*row[:-1], float(row[-1])), strict=True)) for row in rows])
    lines = [[str(line[column]) for column in order] for line in (titles, *rows)]
    if form == "long" and "value" not in titles:
        lines = [[*line, "recall"] for line in lines]
        lines[0] = [*("value" if title == "recall" else title for title in lines[0][:-1]), "metric"]
    return "\n".join(",".join(line) for line in lines)


def any_titles():
    chance = random.Random(145)
    for titles in itertools.permutations(TITLES, 2):
        rows, gap = draw(chance, chance.choice((KNOWN, KNOWN, UNKNOWN, KNOWN | UNKNOWN)))
        table = write(chance, (*titles, "recall"), rows)
        found = gap_of(table)
        check(isinstance(found, str) or found == gap, f"{table}: {found} is not {gap}")
        if titles[0] in TITLES[:3] and titles[1] == "group":
            check(found == gap, f"{table}: {found}")
    for _ in range(30):  # the layout that the advice names
        rows, gap = draw(chance, KNOWN | UNKNOWN)
        table = write(chance, ("attribute", "group", "recall"), rows)
        check(gap_of(table) == gap, f"{table}: {gap_of(table)}")
    for header in "subgroup,group", "subgroup,group_value", "group,subgroup":
        check(gap_of(f"{header},recall\n{SWAPPED}") == Decimal("0.4"), header)
    for header in "group,attribute", "trait,group", "group,slice_name":
        check("'attribute'" in str(gap_of(f"{header},recall\n{SWAPPED}")), header)
    degrees = "feature,group,recall\nlow,plan,0.9\nhigh,plan,0.5\nlow,tenure,0.88\nhigh,tenure,0.52"
    check("'attribute'" in str(gap_of(degrees)), degrees)


def one_column():
    chance = random.Random(3)
    attributes = {name: KNOWN[name] for name in ("disabled", "sex", "age", "race")}
    for title, pattern in itertools.product(("group", "segment", "", "sex"), ("{1}", "{0}_{1}", "{0}: {1}", "{0}={1}")):
        rows, gap = draw(chance, attributes)
        table = write(chance, (title, "recall"), [(pattern.format(*row), row[2]) for row in rows])
        found = gap_of(table)
        may_refuse = (title, pattern) != ("group", "{0}={1}")
        check(found == gap or (isinstance(found, str) and may_refuse), f"{table}: {found}")
    for table in (
        "group,n,recall\noverall,10,0.5\nbasic,4,0.1\ngold,6,0.2\nweb,3,0.8\nbranch,7,0.9",
        ",recall,count\nbasic,0.1,40.0\ngold,0.2,60.0\nweb,0.8,30.0\nbranch,0.9,70.0",
        "group,recall\nfemale,0.1\nmale,0.2\nbasic,0.8\ngold,0.9",
        "group,recall\ndisabled,0.1\nnot disabled,0.2\nveteran,0.8\nnon-veteran,0.9",
        "group,recall\nfemale,0.4\nmale,0.5\nwhite female,0.1\nblack female,0.9",
        json.dumps({"groups": {label: {"recall": 0.5} for label in ("female", "male", "young", "old")}}),
    ):
        check("several attributes" in str(gap_of(table)), f"{table}: {gap_of(table)}")
        check(evaluate(table, "--suite=groups --derive=recall/min").status == 0, f"no minimum of {table}")
    nested = {answer: {"disabled": {"recall": 0.5}, "veteran": {"recall": 0.5}} for answer in ("yes", "no")}
    check("not an attribute" in str(gap_of(json.dumps(nested), "--select=*/*")), nested)


def clear_tables():
    """Each has the gap 0.3."""
    for header, *labels in (
        ("group", "a", "b", "c", "d"),
        ("group", "female", "male", "non-binary", "prefer not to say"),
        ("group", "White: Irish", "White: British", "Asian: Indian", "Mixed: Other"),
        ("group", "white_female", "white_male", "other_female", "other_male"),
        ("group,n", "a,100", "b,200", "c,100", "d,200"),
        ("class", "man", "woman", "car", "dog"),
        ("hispanic", "Hispanic", "Non-Hispanic", "unknown", "declined"),
        ("sex,race", "F,White", "F,Black", "M,White", "M,Black"),
        ("bracket,sex", "low-income,F", "low-income,M", "high-income,F", "high-income,M"),
        ("plan,smoker", "basic,yes", "basic,no", "gold,yes", "gold,no"),
        ("sensitive_feature_0,sensitive_feature_1", "a,c", "a,d", "b,c", "b,d"),
        ("region,group", "eu,de", "eu,fr", "na,us", "na,ca"),
        ("group,status", "a,low", "b,low", "c,fine", "d,fine"),
        ("attribute,group", "sex,F", "age_over_40,Y", "age_over_40,N", "sex,M"),
        ("attribute,group", "female,yes", "black,yes", "black,no", "female,no"),
        ("attribute,group", "hispanic,Hispanic", "sex,F", "sex,M", "hispanic,Not Hispanic"),
        ("attribute,group", "age_40_plus,under 40", "sex,F", "sex,M", "age_40_plus,40+"),
        ("attribute,group", "disability,Disabled person", "sex,F", "sex,M", "disability,No disability"),
        ("attribute,group", "migration,foreign-born", "sex,F", "sex,M", "migration,non-migrant"),
        ("attribute,group", "low_income,eligible", "sex,F", "sex,M", "low_income,not eligible"),
        ("attribute,group", "Race,a", "Race,b", "race,c", "race,d"),
        ("attribute,group", "age>=65,yes", "income>=50,yes", "income>=50,no", "age>=65,no"),
    ):
        rows = (f"{label},{value}" for label, value in zip(labels, (0.5, 0.6, 0.7, 0.8), strict=True))
        table = "\n".join((f"{header},recall", *rows))
        check(gap_of(table) == Decimal("0.3"), f"{table}: {gap_of(table)}")


AMBIGUOUS = (
    "subgroup,group,recall\nplan,hi,{}\nplan,lo,0.5\ntenure,hi,0.9\ntenure,lo,0.9",
    "subgroup,attribute,recall\nplan,hi,{}\nplan,lo,0.5\ntenure,hi,0.9\ntenure,lo,0.9",
    "attribute,group,recall\nyoung,18-25,{}\nyoung,26-35,0.5\nold,56-65,0.9\nold,66+,0.9",
    "attribute,group,recall\nyes,disabled,{}\nno,disabled,0.5\nyes,veteran,0.9\nno,veteran,0.9",
    "group,subgroup,recall\nF,young,{}\nF,old,0.5\nM,young,0.9\nM,old,0.9",
    "attribute,group,recall\nsex,F,{}\n,M,0.5\nage,old,0.9\n,young,0.9",
)


def ambiguous_tables():
    """Nothing is recorded, unless a value is a failure in every reading. A gap between attributes is none."""
    for table in AMBIGUOUS:
        result = evaluate(table.format(0.5), "--suite=limited")
        check(result.status == 1 and "attribute" in result.err, f"{table}: {result.text}")
        result = evaluate(table.format(0.1), "--suite=limited --derive=recall/gap")
        check("_FAILED" in result.out and "recall/gap" not in result.out, f"{table}: {result.text}")


def over_http(client):
    def post(table, **expected):
        report = client.ask("/v1/documents", table.encode()).json()["hash"]
        options = {"version": "scorer/1", "category": "fairness", "suite": "http", "report": report}
        event_id = f"019b7a3e-5c00-7d41-8a55-{report[:12]}"
        return client.ask("/v1/commands/evaluate", {"options": options, "event_id": event_id}, **expected)

    for table in AMBIGUOUS:
        post(table.format(0.5), status=400)
    post(f"subgroup,group,recall\n{SWAPPED}")
    check("disabled=yes" in good("tally", "log", "--type=evaluation.recorded", "--json").out, "the groups' names")


def main():
    with sandbox():
        small = Path(SOURCE, "tools/policies/small.yaml").read_text(encoding="utf-8")
        Path("p.yaml").write_text(small.replace("name: small", "name: p") + RULE, encoding="utf-8")
        good(*"tally register scorer/1 --key=alice --base=tiny-llama adapter".split())
        good(*"tally policy publish --key=alice --with=bob --policy=p --file=p.yaml".split())
        for test in any_titles, one_column, clear_tables, ambiguous_tables:
            test()
        bearer = token("ci", "full")
        options = ("--tokens=tokens", "--documents=documents", "--upload-quota=10", "--key=alice", "--state=state")
        with serve(*options) as address:
            over_http(Client(address, bearer))


main()
