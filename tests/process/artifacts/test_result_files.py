#!/usr/bin/env python3
"""Tests `tally evaluate --report` and `tally monitor --report` against a real node.

Usage: test_result_files.py [FOLDER]. FOLDER holds the files of tests/results/make.py.
"""

import hashlib
import itertools
import json
import os
import random
import re
import shlex
import sys
import tempfile
import zipfile
from decimal import Decimal
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, check, good, run

TALLY = Path(BIN, "tally")
FILES = Path(sys.argv[1] if sys.argv[1:] else Path(__file__).parents[2] / "results/files").resolve()
EVALUATE = "evaluate --key=alice --version=scorer/1 --category=quality"
MONITOR = f"monitor --key=carol --endpoint=eu --kind=drift --from=-1d --root={'ab' * 32}"


def tally(line, *more):
    return run(TALLY, *shlex.split(line), *more)


def draft(report, *options, command=EVALUATE):
    result = tally(command, "--draft", f"--report={report}", *options)
    check(result.status == 0, f"{report}: {result.text}")
    event = result.json()
    return event.get("evaluation_recorded") or event["monitoring_reported"]


def refused(report, text, *options, command=EVALUATE):
    result = tally(command, "--draft", f"--report={report}", *options)
    check(result.status != 0 and text in result.text, f"{report}: no {text!r} in {result.text}")


def values(payload):
    return {
        (one["name"], one.get("group", "")): Decimal(one["value"].get("value", 0)).scaleb(
            one["value"].get("exponent", 0)
        )
        for one in payload.get("metrics", [])
    }


def saved(text, name="report.csv", encoding="utf-8"):
    Path(name).write_bytes(text.encode(encoding))
    return name


def digest(name, *options):
    return draft(FILES / name, *options)["suite_digest"]


def harness():
    payload = draft(FILES / "lm-eval.json")
    written = json.loads((FILES / "lm-eval.json").read_text(), parse_float=Decimal)
    want = {(key, ""): value for key, value in written["results"]["sums"].items() if "," in key}
    check(values(payload) == want and len(want) == 4, f"metrics: {payload}")
    check(payload["tool"] == f"lm-eval {written['lm_eval_version']}", f"tool: {payload}")
    check((payload["suite"], payload["result"]) == ("sums", "RESULT_MEASURED"), f"{payload}")
    same = {
        payload["suite_digest"],
        digest("lm-eval-other-model.json"),
        digest("lm-eval-group.json", "--suite=sums"),
        digest("lm-eval-two-tasks.json", "--suite=sums"),
    }
    check(len(same) == 1, "the digest depends on more than the test")
    others = ["other-prompt", "group", "limited"]
    different = {digest(f"lm-eval-{name}.json", "--result=failed") for name in others}
    check(len(different | same) == len(others) + 1, "different tests have the same digest")
    check(draft(FILES / "lm-eval-group.json")["suite"] == "arithmetic", "the group is the default")
    without_errors = values(draft(FILES / "lm-eval-two-tasks.json", "--suite=sums_short"))
    check(len(without_errors) == 2, f"N/A is no value: {without_errors}")
    refused(FILES / "lm-eval-two-tasks.json", "--suite=TASK: sums, sums_short")
    refused(FILES / "lm-eval-two-tasks.json", "does not select", "--suite=other")
    refused(FILES / "lm-eval-limited.json", "only 2 of the 6 samples", "--result=passed")
    refused(FILES / "lm-eval-nan.json", "loss,none is NaN", "--result=passed")
    rest = values(draft(FILES / "lm-eval-nan.json", "--result=failed"))
    check(("exact,none", "") in rest and ("loss,none", "") not in rest, f"{rest}")


def inspect():
    payload = draft(FILES / "inspect.eval")
    check(values(payload)["accuracy", ""] == Decimal("0.16666666666666666"), f"{payload}")
    check(payload["suite"] == "sums" and payload["tool"].startswith("inspect-ai 0."), f"{payload}")
    check(digest("inspect-other-model.json") == payload["suite_digest"], "model or format matters")
    check(digest("inspect-other-data.eval") != payload["suite_digest"], "the data is not covered")
    check(("includes/accuracy", "") in values(draft(FILES / "inspect-two-scorers.eval")), "scorers")
    groups = {group for _, group in values(draft(FILES / "inspect-grouped.eval"))}
    check(groups == {"", "size=large", "size=small"}, f"groups: {groups}")
    refused(FILES / "inspect-limited.eval", "only 2 of 6 samples")
    refused(FILES / "inspect-sample-failed.eval", "only 5 of 6 samples")
    refused(FILES / "inspect-failed.eval", "status 'error'", "--result=passed")
    check(draft(FILES / "inspect-failed.eval", "--result=inconclusive")["suite"] == "sums", "failed")

    log = json.loads((FILES / "inspect-other-model.json").read_text())
    samples = {f"samples/{one['id']}.json": one for one in log.pop("samples")}
    older = archive({**samples, "header.json": log})
    check(draft(older)["suite_digest"] == payload["suite_digest"], "DEFLATE differs")
    refused(archive({"header.json": {**log, "status": "cancelled"}}), "status 'cancelled'")
    start = {"eval": log["eval"], "plan": log["plan"]}
    refused(archive({"_journal/start.json": start}), "status 'started'")
    stored = Path(archive({"header.json": log}, zipfile.ZIP_STORED))
    whole = stored.read_bytes()
    stored.write_bytes(whole.replace(b'"value": 0.0', b'"value": 1.0'))
    refused(stored, "header.json is damaged")
    stored.write_bytes(whole[:-30])
    refused(stored, "not a complete Inspect log")
    size_at = whole.rindex(b"PK\1\2") + 24
    stored.write_bytes(whole[:size_at] + (1 << 30).to_bytes(4, "little") + whole[size_at + 4 :])
    refused(stored, "unpacks to more than")


def archive(entries, method=zipfile.ZIP_DEFLATED):
    with zipfile.ZipFile("log.eval", "w", method) as file:
        for name, content in entries.items():
            file.writestr(name, json.dumps(content))
    return "log.eval"


def saved_forms():
    """However a table is saved, it has the same values and the same test digest."""
    choice = random.Random(1)
    names, groups = ["F1", "acc,none", "eval/loss", "pass@1"], ["", "sex=female", "sex=male"]
    want = {(n, g): Decimal(repr(choice.uniform(-1, 1))) for n in names for g in groups}
    digests = set()
    for _ in range(40):
        separator, point = choice.choice(",;\t"), choice.choice(".,")
        form = choice.choice([str, "{:E}".format, lambda v: f"{v * 100}\u00a0%"])
        cells = {key: form(value).replace(".", point) for key, value in want.items()}
        header, rows = choice.choice(
            [
                (["Metric", "Group", "Value"], [[n, g, cells[n, g]] for n, g in want]),
                (["sex", *names], [[g[4:] or "all", *(cells[n, g] for n in names)] for g in groups]),
            ]
        )
        choice.shuffle(rows)
        lines = choice.choice([[], [f"sep={separator}"], ["Results of March", ""]]) + [
            separator.join(f'"{cell}"' if separator in cell else cell for cell in row)
            for row in [header, *rows]
        ]
        mark = choice.choice(["", "\ufeff"])
        text = mark + choice.choice(["\n", "\r\n", "\r"]).join(lines)
        encoding = choice.choice(["utf-8", "utf-16-le", "utf-16-be"])
        payload = draft(saved(text, encoding=encoding if mark else "utf-8"))
        check(values(payload) == want, f"{text!r} gave {values(payload)}")
        digests.add(payload["suite_digest"])
    records = [{"metric": n, "group": g, "value": float(v)} for (n, g), v in want.items()]
    by_group = {g: {n: float(want[n, g]) for n in names} for g in groups}
    for document in (records, {"metrics": by_group.pop(""), "groups": by_group}):
        payload = draft(saved(json.dumps(document), "report.json", "utf-16"))
        check(values(payload) == want, f"{document} gave {values(payload)}")
        digests.add(payload["suite_digest"])
    check(len(digests) == 1, "the test digest depends on how the table was saved")


def plain_files():
    for text, name, group, value in [
        ("auc,9.300000000000000488e-01\nf1,0.5", "auc", "", "0.93"),
        ("Metrik;Gruppe;Wert\r\nauc;;0,9\r\nauc;Frauen;0,8", "auc", "Frauen", "0.8"),
        (",0\nauc,0.93\nf1,0.5", "auc", "", "0.93"),
        ("Results\n\n,auc\nf,0.93\nm,0.5", "auc", "f", "0.93"),
        (",model,auc\n0,scorer-7,0.93", "auc", "", "0.93"),
        ("metric;value\nloss;1,234\nauc;0,9", "loss", "", "1.234"),
        ("group,auc,n\nall,0.9,\nZürich,,7", "n", "Z%C3%BCrich", "7"),
        ('{"metrics": {"macro avg": {"f1": 1e-05}}}', "macro avg/f1", "", "0.00001"),
    ]:
        got = values(draft(saved(text)))
        check(got.get((name, group)) == Decimal(value), f"{text!r} gave {got}")
    for text, message in [
        ("metric,value\nauc,0,93", "line 2 has 3 cells"),
        ("metric;value\nrows;1,234", "decimals or thousands"),
        ("metric;value\nrows;1.234\nauc;0,9", "decimals or thousands"),
        ("auc;rows\n0,9;1.234,5", "not a number"),
        ("metric,value\nauc,0.9\nauc,0.5", "several values of auc"),
        ("sex,auc\nfemale,0.5\nmale,0.5\nTotal,1", "line 4 is labelled 'Total'"),
        ("group,auc\nfemale,0.5\nsum,0.5", "line 3 is labelled 'sum'"),
        ("Gruppe;auc\nFrauen;0,5\nSumme;0,5", "line 3 is labelled 'Summe'"),
        ("metric,value\nauc,-inf", "auc is -inf"),
        ("sex,auc\nfemale,\nmale,0.9\nother,0.9", "auc for sex=female is missing"),
        ('metric,value\n"auc,0.9', "quotation mark"),
        ("metric,value\nauc,\x1b[2J", "'?[2J'"),
        ('{"auc": 0.5, "auc": 0.9}', "'auc' twice"),
        ('{"auc": 0.9, "loss": Infinity}', "loss is Infinity"),
        ('{"auc": 0.9,\n"loss": 0,5}', "line 2"),
        ('{"auc": 0.9, "incomplete": true}', "not a complete result"),
        ('{"auc": 0.12345678901234567891}', "18 significant digits"),
        (json.dumps({f"m{n}": n for n in range(257)}), "at most 256"),
        ("a,b\n" + "1,2\n" * 300_000, "larger than 1 MiB"),
        ("", "no metrics"),
    ]:
        refused(saved(text), message)
    for encoding in "cp1252", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be":
        for text in "metric;group;value\nauc;Zürich;0,9", "Güte\n\nmetric;value\nauc;0,9":
            table = saved(text, encoding=encoding)
            refused(table, "not UTF-8")
            for typed in "--result=passed", "--metrics=auc=0.99":  # the table may show a failure
                refused(table, "not UTF-8", "--suite=s", "--tests=adapter", typed)
        report = saved('{"Güte": 0.9}', encoding=encoding)
        refused(report, "not UTF-8")
        refused(report, "not UTF-8", "--suite=s", "--tests=adapter", "--result=passed")
    unknown = tally(EVALUATE, "--draft", "--report=" + saved("mesure;valeur\nauc;0,9\nf1;0,8"))
    check("the metric 'valeur' for the group 'mesure=auc'" in unknown.text, unknown.text)
    described = [json.dumps({"auc": auc, "tests": tests}) for auc, tests in ("1a", "0a", "1b")]
    first, second, third = (draft(saved(text))["suite_digest"] for text in described)
    check(first == second != third, "the member 'tests' does not decide the digest")


def read(text, *options, note=None, name="report.csv", command=EVALUATE):
    """Returns the payload of a draft, whose remarks must contain `note`, or be absent."""
    tests = [f"--tests={'cd' * 32}"] if command == EVALUATE else []
    result = tally(command, "--draft", f"--report={saved(text, name)}", *tests, *options)
    check(result.status == 0, f"{text!r}: {result.text}")
    remarks = [line for line in result.text.splitlines() if line.startswith("tally")]
    remarks = "".join(line for line in remarks if "no overall value" not in line)
    check(note in remarks if note else name not in remarks, f"{text!r}: {remarks}")
    event = result.json()
    return event.get("evaluation_recorded") or event["monitoring_reported"]


def labels():
    """No label changes the meaning of a table silently."""
    two = "f,0.45\nm,0.47\n"
    for text, groups, note in [
        (f"sex,r\n{two}nan,0.02", "sex=f sex=m sex=nan", "'nan' is read as a group"),
        (f"sex,r\n{two}NA,0.02", "sex=f sex=m sex=NA", "'NA' is read as a group"),
        (f"sex,r\n{two}all,0.46", "sex=f sex=m -", None),
        (f"sex,r\n{two}all,0.02", "sex=f sex=m -", "outside the range"),
        (f"group,r\n{two},0.46", "f m -", "line 4 has an empty group"),
        ("metric,group,value\nr,f,0.45\nr,m,0.47\nr,,0.02", "f m -", "outside the range"),
        ("metric,group,value\nr,f,45\nr,m,47\nr,,92", "f m -", None),
        ("metric,group,value\nr,f,45\nr,m,47\nr,,80", "f m -", "outside the range"),
        ("group,n,tp\nf,45,4\nm,47,6\nold,30,7\nyoung,60,3\nall,92,10", "f m old young -", None),
        ("group,metric,value\nf,r,0.4\n,s,0.5", "f -", "merged cell"),
        (f"rating,r\n{two}average,0.4", "rating=f rating=m rating=average", "summarises"),
        ("sex,r\n0,0.45\n1,0.47\noverall,0.46", "sex=0 sex=1 -", None),
        ("year,site,r\n2025,a,0.4\n2026,b,0.5", "year=2025,site=a year=2026,site=b", None),
        ("age,r\n18-64,0.4\n65,0.5", "age=18-64 age=65", None),
        (",r\n0,0.4\n1,0.5\nother,0.6", "0 1 other", None),
        ("sex,r\nf,0.45", "sex=f", None),
        ("level,r\nerror,0.4\ninfo,0.5", "level=error level=info", None),
        ("sex,t,r\nf,9ms,0.4\nm,8ms,0.5", "sex=f,t=9ms sex=m,t=8ms", "'t' is read as a part"),
        ("r,n/a\ns,0.5", "-", None),
        ("sex,age,r\nf,,0.4\nm,,0.5\n,old,0.6", "sex=f sex=m age=old", None),
        ("metric,sex,value\nr,overall,0.4\nr,f,0.4\ns,m,0.5", "- sex=f sex=m", None),
    ]:
        got = {group or "-" for _, group in values(read(text, note=note))}
        check(got == set(groups.split()), f"{text!r} gave {got}")
    for text, message in [
        (f"sex,r\n{two},0.02", "line 4 has an empty label"),
        (f"sex,r\n{two},0.46", "line 4 has an empty label"),
        (f"group,r\n{two},0.02", "line 4 has an empty label"),
        ("metric,sex,value\nr,f,0.45\nr,m,0.47\nr,,0.02", "line 4 has an empty label"),
        ("metric,sex,age,value\nr,f,,0.45\nr,,old,0.47\nr,,,0.02", "line 4 has an empty label"),
        ('[{"sex": "f", "r": 0.4}, {"sex": null, "r": 0}]', "record 2 has an empty label"),
        ("disease,r\nAML,0.45\nCLL,0.47\nALL,0.02", "the label 'ALL'"),
        ("sex,age,r\nf,young,0.4\n,old,0.5", "merged cell"),
        ("task,metric,value\na,r,0.4\n,s,0.5", "name the suite in every row"),
        (f"sex,r\nMean,0.46\n{two}", "line 2 is labelled 'Mean'"),
        (f",r\n{two}weighted avg,0.46", "labelled 'weighted avg'"),
        (f"sex,r\n{two}Grand Total:,0.92", "labelled 'Grand Total:'"),
        ("sex,r\n0,0.4\n1,0.5\nTotal,0.9", "labelled 'Total'"),
        ("metric,value\nr,0.4\ns,0.5\nTotal,0.9", "line 4 is labelled 'Total'"),
        ("r,0.4\ns,0.5\nTOTAL,0.9", "line 3 is labelled 'TOTAL'"),
        ("ward,r\n1,0.4\n2,0.5", "numbers in 'ward' are labels"),
        ("sex;n;r\nf;1 100;0,4\nm;1 300;0,5", "thousands separators"),
        (",0\n0,0.4\n1,0.5", "in place of a metric name"),
        (f"sex,0\n{two}", "has the title '0'"),
        ("r,s\n0.4,error\n0.5,timeout", "failed measurement"),
        ("metric,group,value\nr,\u00fc,0.4\nr,%C3%BC,0.5", "both recorded as r for %C3%BC"),
    ]:
        refused(saved(text), message)


def columns():
    """Every column and member is recorded or named."""
    for text, names, samples, note in [
        ("sex,r,s\nf,0.4,slow\nm,0.5,", "r", 0, "ignored: s"),
        ("split,r\ntrain,0.4", "r", 0, "split (always 'train')"),
        ("metric,value,std,n\nr,0.4,0.1,90\ns,0.5,0.1,80", "r s", 80, "ignored: std"),
        ("sex,n,r\nf,4,0.4\nm,5,0.5\noverall,9,0.45", "n r", 9, None),
        ("code,town,r\n1,a,0.4\n2,b,0.5", "code r", 0, "column 'code' are read as a metric"),
        ("Unnamed: 0,seed,r\n0,42,0.4", "r", 0, "settings are ignored: Unnamed: 0, seed"),
        ('{"r": 0.4, "epoch": 3, "eval_samples": 7}', "r eval_samples", 7, "ignored: epoch"),
        ('[{"name": "r", "score": 0.4, "ci": {"low": 0.3}}]', "r", 0, "ignored: ci"),
        ('{"r": 0.4, "groups": {"ALL": {"s": 1}}}', "r s", 0, "'ALL' is read as the overall"),
        ('{"r": 0.4, "by": "ann", "curve": [1, 2]}', "r", 0, "ignored: by, curve"),
        ('{"metrics": {"r": 0.4}, "samples": 12, "model": "m"}', "r", 12, None),
        ('{"metrics": {"r": 0.4}, "limit": 9, "incomplete": false}', "r", 0, "ignored: limit"),
    ]:
        payload = read(text, note=note)
        got = {name for name, _ in values(payload)}, int(payload.get("samples", 0))
        check(got == (set(names.split()), samples), f"{text!r} gave {got}")
    for text in (
        '{"r": 0.4, "limit": 10}',
        '{"metrics": {"r": 0.4}, "config": {"max_samples": 10}}',
        '{"r": 0.4, "status": "cancelled"}',
        '{"metrics": {"r": 0.4}, "samples": 0}',
        "r,max_samples\n0.4,10",
    ):
        refused(saved(text), "not a complete result")


def random_tables():
    """A table gives exactly its values, or the command says what is unclear."""
    choice = random.Random(2)
    pools = {"sex": ["f", "m", "0", "1"], "site": ["a", "b", "nan"], "age": ["7", "65+"]}
    for _ in range(40):
        titles = choice.sample(sorted(pools), choice.randint(1, 2))
        picked = [choice.sample(pools[title], 2) for title in titles]
        rows = [[*key, f"0.{choice.randint(401, 499)}"] for key in itertools.product(*picked)]
        want = {("r", ",".join(map("=".join, zip(titles, r)))): Decimal(r[-1]) for r in rows}
        odd = choice.choice([None, None, "", "Total", "mean", "Average", "all", "ALL"])
        if odd is not None:
            rows.insert(choice.randint(0, len(rows)), [*[odd] * len(titles), "0.02"])
        header, index = [*titles, "r"], choice.random() < 0.3
        if index:
            header, rows = ["", *header], [[str(n), *row] for n, row in enumerate(rows)]
        text = "\n".join(",".join(row) for row in [header, *rows])
        result = tally(EVALUATE, "--draft", f"--report={saved(text)}")
        if odd is not None:
            check(f"'{odd}'" in result.text or "empty label" in result.text, text + result.text)
        else:
            check(result.status == 0, text + result.text)
            check(values(result.json()["evaluation_recorded"]) == want, text + result.text)


def selections():
    nested = {"config": {"seed": 1}, "scores": {"a/b": {"acc,none": 0.5, "f1": 0.25}}}
    text = json.dumps({**nested, "runs": [{"f1": 0.75}], "time": 7})
    error = tally(EVALUATE, "--draft", f"--report={saved(text, 'report.json')}")
    check(error.status != 0 and "scores/a/b/f1, time" in error.text, error.text)
    check(values(read(text, re.search("--select='(.*?)'", error.text).expand(r"--select=\1"))), "")
    for select, names in [
        ("scores", "scores/a/b/acc,none scores/a/b/f1"),
        ("scores/a/b/acc,none,f1=runs/0/f1", "scores/a/b/acc,none f1"),
        ("x=scores/a/b,time", "x/acc,none x/f1 time"),
    ]:
        for command in (EVALUATE, f"{MONITOR} --outcome=within"):
            got = {name for name, _ in values(read(text, f"--select={select}", command=command))}
            check(got == set(names.split()), f"{select} gave {got}")
    whole = draft(saved(json.dumps(nested)), "--select=.")
    flat = draft(saved(json.dumps({"metrics": nested})))
    check((values(whole), whole["suite_digest"]) == (values(flat), flat["suite_digest"]), "all")
    for select in ("score", "scores,", "runs,time", "runs/1/f1", "f1=", "time/x"):
        refused(saved(text), "--select names", f"--select={select}")
    refused(saved(text), "cannot be combined", "--select=time", "--metrics=a=1")
    refused(saved('{"a": {"r": 1}, "args": {"limit": 5}}'), "not a complete", "--select=a")

    table = "\n".join(["metric,group,value", *(f"m{n // 2},{'fm'[n % 2]},1" for n in range(300))])
    refused(saved(table), "--select='m0'")
    got = set(values(read(table, "--select=m1,r=m20")))
    check(got == {(name, group) for name in ("m1", "r") for group in "fm"}, f"{got}")
    refused(saved(table), "--select names 'm'", "--select=m1,m")
    narrowed = draft(FILES / "lm-eval.json", "--select=acc,none")
    check(list(values(narrowed)) == [("acc,none", "")], f"{narrowed}")
    check(narrowed["suite_digest"] == digest("lm-eval.json"), "--select changed the test")


def attachments():
    typed = ("--suite=s", "--metrics=r=0.9")
    for text in ('{"a": 1}\n{"a": 2}', '[{"name": {"split": "test"}, "a": {"b": 1}}]', "{", '{"r": 0.}'):
        check(values(read(text, *typed, name="x.json")) == {("r", ""): Decimal("0.9")}, text)
        passed = read(text, "--suite=s", "--result=passed", name="x.json", note="no metrics")
        check(not values(passed), text)
        refused(saved(text, "x.json"), "cannot read results")
    refused(saved('// note\n{"r": 1}', "x.json"), "not valid JSON")
    limited = (FILES / "lm-eval-limited.json").read_text()
    for text, note in [
        ('{"r": 0.5}', "another value of r"),
        ('{"r": 0.90}', None),
        ('{"a": {"r": 1}, "limit": 5}', "not a complete result"),
        (limited, "not a complete result"),
    ]:
        refused(saved(text), "--attach", *typed)
        attached = read(text, *typed, "--attach", note=note)
        check(values(attached) == {("r", ""): Decimal("0.9")} and "tool" not in attached, text)
        read(text, "--metrics=r=0.9", note=note, command=MONITOR)
    refused(saved('{"a": {"r": 1}, "limit": 5}'), "not a complete", "--suite=s", "--result=passed")


def suite_names():
    def named(suite):
        return json.dumps({"suite": suite, "metrics": {"r": 1}})

    check(read(named("inspect_evals/GPQA Diamond"))["suite"] == "gpqa-diamond", "the usual suite")
    unsafe = ["\u6bd2\u6027", "\u95ee\u7b54", "a+b", "x/test", "y/test", "n" * 65, "n" * 66, ".."]
    offered = set()
    for name in unsafe:
        error = tally(EVALUATE, "--draft", f"--report={saved(named(name))}")
        check(error.status != 0, f"{name}: {error.text}")
        offered.add(re.search(r"--suite=(\S+)", error.text)[1])
    check(len(offered) == len(unsafe), f"{offered}")
    names = [*unsafe, "a-b", "qa", "QA"]
    table = "\n".join(["suite,r", *(f"{name},{n}.5" for n, name in enumerate(names))])
    upper = "qa-" + hashlib.sha256(b"QA").hexdigest()[:8]
    payloads = [read(table, f"--suite={suite}") for suite in (*offered, "a-b", "qa", upper)]
    check(len({values(one)["r", ""] for one in payloads}) == len(names), "a task is unreachable")
    refused(saved(table), "(for 'x/test'), y-test-", "--suite=test")


def options():
    report = saved('{"suite": "Hold Out", "tool": "mine 1", "auc": 0.9}', "report.json")
    own = hashlib.sha256(Path(report).read_bytes()).hexdigest()
    payload = draft(report)
    check((payload["suite"], payload["report_digest"]) == ("hold-out", own), f"{payload}")
    payload = draft(report, "--suite=s", f"--tests={report}", "--tool=t", "--result=failed")
    got = [payload[key] for key in ("suite", "suite_digest", "tool", "result")]
    check(got == ["s", own, "t", "RESULT_FAILED"], f"options have priority: {payload}")
    refused(report, "cannot be combined", "--metrics=auc=1")
    for line in (f"--suite=s --tests={report}", "--result=passed", "--suite=s --metrics=a=1"):
        check(tally(f"{EVALUATE} {line}").status == 64, f"{line} is a usage error")
    pdf = saved("%PDF-1.7\n\0", "report.pdf")
    refused(pdf, "--suite, --tests and --result (or --metrics) are missing; give them to attach report.pdf")
    refused(pdf, "--suite and --tests are missing, because --attach", "--attach", "--metrics=a=1")
    nested = saved('{"n_samples": 300, "results": {"acc": 0.9}}', "nested.json")
    refused(nested, "--select='results/acc'")
    check(int(draft(nested, "--select=results")["samples"]) == 300, "the samples beside a selection")
    typed = draft(pdf, "--suite=s", f"--tests={pdf}", "--metrics=F1=0.5,acc,none=1e-05")
    check(values(typed) == {("F1", ""): 0.5, ("acc,none", ""): Decimal("1e-5")}, f"{typed}")
    for file in (report, FILES / "inspect-grouped.eval", FILES / "lm-eval.json"):
        good(TALLY, *shlex.split(EVALUATE), f"--report={file}")

    payload = draft(report, command=MONITOR)
    check(payload["outcome"].endswith("MEASURED") and len(values(payload)) == 1, f"{payload}")
    for text, count in (("metric,value\npsi,0.1", 1), ("customer,debt\nann,5\nbo,7", 0)):
        got = values(draft(saved(text), "--outcome=within", command=MONITOR))
        check(len(got) == count, f"with a typed outcome, {text!r} gave {got}")
    for file in (pdf, saved("{", "broken.json"), saved('{"psi": NaN}', "nan.json"), own, "adapter"):
        check(not values(draft(file, "--outcome=within", command=MONITOR)), f"{file}")
        refused(file, file[:8], command=MONITOR)
    typed = values(draft(report, "--outcome=within", "--metrics=psi=1", command=MONITOR))
    check(typed == {("psi", ""): 1}, f"{typed}")


def guessed_places(text: str) -> list[str]:
    """Returns files in which only a guess makes `text` a name."""
    return [
        f"x,r\n{text},0.4\nb,0.5",
        f",r\n{text},0.4\nb,0.5",
        f"r\tx\n0.4\t{text}\n0.5\tb",
        f"name,score\n{text},0.4\nb,0.5",
        f"b,0.5\n{text},0.4",
        f"b,c,{text}\n0.3,0.4,0.5",
        json.dumps([{"sex": "f", "x": text, "r": 0.4}, {"sex": "m", "x": "b", "r": 0.5}]),
        json.dumps({text: 0.4}),
    ]


def declared_places(text: str) -> list[str]:
    """Returns files whose format says that `text` names a metric or a group."""
    scores = {"precision": 1, "recall": 1, "f1-score": 1, "support": 1}
    others = Path(__file__).parents[2] / "results/others"
    mteb = json.loads((others / "mteb.json").read_text())
    return [
        f"group,r\n{text},0.4",
        f"race,sex,r\n{text},f,0.4",
        f"metric,value\n{text},0.4",
        json.dumps({"metrics": {"r": 1}, "groups": {f"x={text}": {"r": 1}}}),
        json.dumps({text: scores, "macro avg": scores}),
        json.dumps({**mteb, "scores": {"test": [{"hf_subset": text, "main_score": 1}]}}),
        (FILES / "lm-eval.json").read_text().replace("acc,none", f"{text},none"),
    ]


def free_text() -> None:
    """A sample's text is recorded only on request, and never holds up a failure."""
    sentences = ["Ist Flint im Verzug?", "please call Ida Flint", "Flint@mail.example", "Flint\u5462\uff1f"]
    files = [file for text in sentences for file in declared_places(text)]
    files += [file for text in (sentences[0], "Ida Flint", "Flint-4915550123") for file in guessed_places(text)]
    files += [f"{title},r\nFlint,0.4\nb,0.5" for title in ("customer_id", "lastName", "inputs.answer")]
    for file in files:
        refused(saved(file), "may hold free text")
        check("Flint" not in str(draft(saved(file), "--result=failed")), file)
        check("Flint" in str(draft(saved(file), "--record-names")), file)
    table = saved("question,r\nWho is Flint?,0.4\noverall,0.5")
    refused(table, "the column 'question'", "--select=r", "--result=passed")
    refused(table, "the column 'question'", command=MONITOR)
    breach = draft(table, "--outcome=breach", "--select=.", command=MONITOR)
    check(list(values(breach)) == [("r", "")], f"{breach}")
    nested = saved('{"by": {"Ida Flint": {"score": 1}}}')
    refused(nested, "may hold free text", "--select=by")
    check(values(draft(nested, "--select=by/Ida Flint")), "a typed name was left out")
    for file in ("task,r\nRefund Ida Flint,1", json.dumps({"suite": sentences[1], "r": 1})):
        refused(saved(file), "name the suite")
        check(draft(saved(file), "--result=failed")["suite"] == "quality", file)
    for member in ("tool", "model"):
        check("Flint" not in str(read(json.dumps({member: sentences[0], "r": 1}), note="left out")), member)
    for file in (
        *declared_places("Native Hawaiian or Other Pacific Islander"),
        "customer_segment,country name,r\nSmall Business,St. Lucia,0.4\n?,New Zealand,0.5",
        "attribute_name,attribute_value,tpr\nrace,Native American,0.9\nage_cat,Greater than 45,0.8",
        "age_cat,r\nLess than 25,0.4\nGreater than 45,0.5",
        "Exact Match,Type I error,mAP@0.5,F1 (macro),Avg. latency in ms\n1,1,1,1,1",
    ):
        check(values(draft(saved(file))), file)


def lightning() -> None:
    """The rows are those of Lightning's CSVLogger, which sorts its columns and writes CRLF."""

    def log(*rows: dict[str, object]) -> str:
        names = sorted({name for row in rows for name in row})
        return "".join(",".join(str(row.get(n, "")) for n in names) + "\r\n" for row in ({n: n for n in names}, *rows))

    def epoch(number: int, accuracy: object, loss: object = 0.2) -> list[dict[str, object]]:
        end = {"epoch": number, "step": 100 * number + 99}
        return [
            {"step": 100 * number, "lr-Adam": 0.001},
            {**end, "loss_step": 0.3},
            {"step": number, "val_acc_step": 0.99},
            {**end, "val_acc_epoch": accuracy},
            {**end, "loss_epoch": loss},
        ]

    def recorded(*rows: dict[str, object], options: tuple[str, ...] = ()) -> dict[str, float]:
        payload = read(log(*rows), *options, note="last value")
        return {name: float(value) for (name, _), value in values(payload).items()}

    fit, test = [*epoch(0, 0.9), *epoch(1, 0.7)], {"epoch": 2, "step": 200, "test_acc": 0.6}
    unfinished = [*fit, {"epoch": 2, "step": 249, "loss_step": 0.1}]
    check(recorded(*fit) == {"val_acc_epoch": 0.7}, "the last validation")
    check(recorded(*fit, test, test) == {"val_acc_epoch": 0.7, "test_acc": 0.6}, "a test")
    check(recorded(*unfinished, {**test, "step": 250}) == {"test_acc": 0.6}, "a validation of earlier weights")
    check(recorded(*fit, test, options=("--select=acc=test_acc",)) == {"acc": 0.6}, "a renamed column")
    training = [{"epoch": 0, "step": 49, "loss": 0.5}, {"epoch": 0, "step": 99, "loss": 0.4}]
    check(recorded(*training, options=("--select=loss",)) == {"loss": 0.4}, "a selected column")
    batches = [{"step": 0, "test_acc": 0.1}, {"step": 1, "test_acc": 0.9}]
    for rows, text in (
        (training, "--select"),
        (unfinished, "no test or validation"),
        ([*training, *batches], "no test or validation"),
        ([*fit, test, {**test, "test_acc": 0.9}], "different values of test_acc"),
        ([*fit, *epoch(2, "nan")], "only finite"),
        ([*fit, *epoch(2, 0.9, "nan")], "only finite"),
    ):
        refused(saved(log(*rows)), text)
    for label in ("fold", "sex", "Class"):
        rows = [{label: 0, **test}, {label: 1, **test, "test_acc": 0.9}]
        groups = values(draft(saved(log(*rows)), "--suite=s"))
        check(groups.get(("test_acc", f"{label}=0")) == Decimal("0.6"), f"numbered groups are no log: {groups}")
    folds = [{"fold": n // 2, "epoch": n % 2, "step": n % 2, "val_acc": n / 4} for n in range(4)]
    refused(saved(log(*folds)), "same label", "--suite=s")
    typed = draft(saved(log(*fit)), "--suite=s", f"--tests={'cd' * 32}", "--metrics=acc=1")
    check(list(values(typed)) == [("acc", "")], "the log can no longer be attached to typed metrics")


def main():
    with tempfile.TemporaryDirectory() as home:
        sandbox = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/sandbox").json()
        try:
            os.environ.update(TALLY_CLUSTER=sandbox["cluster"], TALLY_TRUST=sandbox["trust"])
            os.environ.update(TALLY_CA=sandbox["trust"], TALLY_DOCUMENTS=f"{home}/documents")
            os.chdir(sandbox["directory"])
            register = "register --key=alice --model=scorer --version=1 --base=base/tiny-llama"
            good(TALLY, *register.split(), "adapter")
            for test in (harness, inspect, saved_forms, plain_files, options, free_text, lightning):
                test()
            for test in (labels, columns, random_tables, selections, attachments, suite_names):
                test()
        finally:
            os.chdir("/")
            good(TALLY, "sandbox", "stop", f"--dir={home}/sandbox")


main()
