#!/usr/bin/env python3
"""Tests `tally evaluate --report` and `tally monitor --report` against a real node.

Usage: test_result_files.py [FOLDER]. FOLDER holds the files of tests/results/make.py.
"""

import hashlib
import json
import os
import random
import shlex
import sys
import tempfile
import zipfile
from decimal import Decimal
from pathlib import Path

from support import BIN, check, good, run

TALLY = Path(BIN, "tally")
FILES = Path(sys.argv[1] if sys.argv[1:] else Path(__file__).parents[1] / "results/files").resolve()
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
    others = ["other-prompt", "group", "samples", "samples-other-data", "limited"]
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
        text = choice.choice(["", "\ufeff"]) + choice.choice(["\n", "\r\n", "\r"]).join(lines)
        payload = draft(saved(text, encoding=choice.choice(["utf-8", "utf-16-le", "utf-16-be"])))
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
        (",model,auc\n0,scorer-7,0.93", "auc", "", "0.93"),
        ("metric;value\nloss;1,234\nauc;0,9", "loss", "", "1.234"),
        ("group,auc,n\nall,0.9,\nZürich,,7", "n", "Z%C3%BCrich", "7"),
        ('{"model": "x", "macro avg": {"f1": 1e-05}}', "macro avg/f1", "", "0.00001"),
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
    for text in ("metric;group;value\nauc;Zürich;0,9", "metric;value\nGüte;0,9"):
        refused(saved(text, encoding="cp1252"), "not UTF-8")
    unknown = tally(EVALUATE, "--draft", "--report=" + saved("mesure;valeur\nauc;0,9\nf1;0,8"))
    check("the metric 'valeur' for the group 'mesure=auc'" in unknown.text, unknown.text)
    described = [json.dumps({"auc": auc, "tests": tests}) for auc, tests in ("1a", "0a", "1b")]
    first, second, third = (draft(saved(text))["suite_digest"] for text in described)
    check(first == second != third, "the member 'tests' does not decide the digest")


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
    refused(pdf, "--suite is missing, and report.pdf is not a result file")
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


def main():
    with tempfile.TemporaryDirectory() as home:
        sandbox = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/sandbox").json()
        try:
            os.environ.update(TALLY_CLUSTER=sandbox["cluster"], TALLY_TRUST=sandbox["trust"])
            os.environ.update(TALLY_CA=sandbox["trust"], TALLY_DOCUMENTS=f"{home}/documents")
            os.chdir(sandbox["directory"])
            register = "register --key=alice --model=scorer --version=1 --base=base/tiny-llama"
            good(TALLY, *register.split(), "adapter")
            for test in (harness, inspect, saved_forms, plain_files, options):
                test()
        finally:
            os.chdir("/")
            good(TALLY, "sandbox", "stop", f"--dir={home}/sandbox")


main()
