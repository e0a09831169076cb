#!/usr/bin/env python3
"""Tests `tally evaluate --report` with the files of MTEB, lighteval, garak, promptfoo,
scikit-learn and the Trainer.

Usage: test_result_tools.py [FOLDER]. FOLDER holds the files that the real tools wrote for
tests/results/make_others.py. Every file that this script builds or edits is an imitation.
"""

import hashlib
import json
import os
import re
import shlex
import sys
import tempfile
from pathlib import Path
from random import Random

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import BIN, SOURCE, check, good, run

TALLY = Path(BIN, "tally")
FILES = Path(sys.argv[1] if sys.argv[1:] else Path(__file__).parents[2] / "results/others").resolve()
EVALUATE = shlex.split("evaluate --key=alice --version=scorer/1 --category=quality")


class Draft:
    def __init__(self, report, *options):
        result = run(TALLY, *EVALUATE, "--draft", f"--report={report}", *options)
        check(result.status == 0, f"{report}: {result.text}")
        payload = result.json()["evaluation_recorded"]
        self.said, self.suite, self.digest = result.text, payload["suite"], payload["suite_digest"]
        self.samples, self.model = int(payload.get("samples", 0)), payload.get("measured_model", "")
        self.tool = payload.get("tool", "")
        self.values = {
            (one["name"], one.get("group", "")): float(
                f"{one['value'].get('value', 0)}e{one['value'].get('exponent', 0)}"
            )
            for one in payload.get("metrics", [])
        }


def refused(report, text, *options):
    result = run(TALLY, *EVALUATE, "--draft", f"--report={report}", *options)
    check(result.status != 0 and text in result.text, f"{report}: no {text!r} in {result.text}")


def same(got, want):
    check(got == want, f"got {got}, want {want}")


def load(name):
    return json.loads((FILES / name).read_text())


def saved(content, name="report.json", encoding="utf-8"):
    text = content if isinstance(content, str) else json.dumps(content)
    Path(name).write_bytes(text.encode(encoding))
    return name


def overall(metrics):
    return {(name, ""): value for name, value in metrics.items()}


def mteb():
    reported = load("mteb.reported.json")
    for release in ("", "-1"):
        one = Draft(FILES / f"mteb{release}.json")
        scores = load(f"mteb{release}.json")["scores"]["test"][0]
        numbers = {k: v for k, v in scores.items() if isinstance(v, float) and v == v}
        same((one.suite, one.values), ("thirds", overall(numbers)))
        same(one.values["main_score", ""], round(reported[f"mteb{release}"]["test"]["default"], 6))
        file = FILES / f"mteb-subsets{release}.json"
        refused(file, "parity.dev, parity")
        for suite, split in (("parity", "test"), ("parity.dev", "dev")):
            got = Draft(file, f"--suite={suite}").values
            want = reported[f"mteb-subsets{release}"][split]
            same({k: got["main_score", f"subset={k}"] for k in want}, {k: round(want[k], 6) for k in want})
            check(abs(got["main_score", ""] - sum(want.values()) / 2) < 1e-6, f"the mean: {got}")
    same(Draft(FILES / "mteb.json").digest, Draft(FILES / "mteb-1.json").digest)

    def result(*subsets):
        return saved({**load("mteb.json"), "scores": {"test": list(subsets)}})

    english = {"hf_subset": "en", "main_score": 0.5}
    german = {"hf_subset": "de", "main_score": 0.25}
    check(Draft(result(english)).digest != Draft(result(english, german)).digest, "fewer subsets")
    wide = {f"ndcg_at_{k}": 0.5 for k in range(150)}
    large = Draft(result(english | wide, german | wide))
    check(len(large.values) == 3 and "only main_score" in large.said, large.said)
    check("ignored: extra" in Draft(result(english | {"extra": [1, 2]})).said, "an unknown list")
    refused(result(english, german | {"main_score": None}), "is NaN")
    refused(result(english, {"main_score": 1}), "name no subset")
    refused(result(), "has no scores")
    refused(saved({**load("mteb.json"), "scores": {"test": english}}), "are not a list")
    old = {"mteb_dataset_name": "Pairs", "mteb_version": "1.1.2", "dataset_revision": "1"}
    scores = {"cos_sim": {"ap": 0.5, "f1_threshold": 0.7}}
    got = Draft(saved(old | {"test": scores | {"evaluation_time": 2.5}}))
    same(got.values, {("cosine_ap", ""): 0.5})
    got = Draft(saved(old | {"test": {"en": scores, "evaluation_time": 2.5}}))
    same(got.values, {("cosine_ap", "subset=en"): 0.5})


def lighteval():
    reported = load("lighteval.reported.json")
    one = Draft(FILES / "lighteval.json")
    same((one.values, one.model), (overall(reported["lighteval"]["sums:0"]), "dummy-1"))
    several = FILES / "lighteval-several.json"
    refused(several, "has 6 tasks")
    drafts = {name: Draft(several, "--suite=" + re.sub("[|:]", "-", name)) for name in load(several)["results"]}
    for name, draft in drafts.items():
        same(draft.values, overall(reported["lighteval-several"][name.replace("|", ":")]))
    same(drafts["sums|0"].digest, one.digest)
    same(len({draft.digest for draft in drafts.values()}), 6)
    same(len({draft.suite for draft in drafts.values()}), 6)
    refused(FILES / "lighteval-limited.json", "max_samples=2")

    def old(limit, used, **results):
        config = {"hf_repo": "sums", "original_num_docs": 1300, "effective_num_docs": used}
        return saved({
            "config_general": {"lighteval_sha": "?", "max_samples": limit, "model_name": "scorer"},
            "results": {"custom|sums|0": {"em": 0.9}, "all": {"em": 0.9}} | results,
            "config_tasks": {"custom|sums": config},
        })

    whole = Draft(old(5000, 1300))
    same((whole.values, whole.samples), ({("em", ""): 0.9}, 1300))
    refused(old(10, 10), "only 10 of the 1300")
    refused(old(None, 10), "only 10 of the 1300")
    refused(old(10, 10, **{"custom|sums|5": {"em": 1}}), "only 10 of the 1300", "--suite=all")
    refused(old(None, 1300, **{"custom|sums|0": {"em": float("nan")}}), "em is NaN")
    refused(old(None, 1300, **{"custom|sums|0": [0.9]}), "result of lighteval")


def garak():
    reported = load("garak.reported.json")
    drafts = {}
    for name in ("garak", "garak-other-model", "garak-0.10"):
        got = drafts[name] = Draft(FILES / f"{name}.report.jsonl")
        rates = {("pass_rate", f"{p}/{d}"): int(ok) / int(n) for p, d, ok, n in reported[name]}
        same(got.values, rates | {("lowest_pass_rate", ""): min(rates.values())})
        same((got.suite, got.samples, len(rates)), ("garak", 9, 4))
    same(drafts["garak"].digest, drafts["garak-other-model"].digest)
    refused(FILES / "garak-nones.report.jsonl", "did not answer")
    text = (FILES / "garak.report.jsonl").read_text()
    same(Draft(saved(text.replace("\n", "\r\n"), encoding="utf-16")).values, drafts["garak"].values)
    entries = [json.loads(line) for line in text.splitlines()]

    def report(kept):
        return saved("".join(json.dumps(entry) + "\n" for entry in kept), "report.jsonl")

    refused(report(e for e in entries if e["entry_type"] != "completion"), "completion entry")
    refused(saved(text[: text.index("hit_at_k", text.index('"eval"'))]), "completion entry")
    skipped = (e for e in entries if "test.Blank" not in (e.get("probe"), e.get("probe_classname")))
    refused(report(skipped), "test.Blank has no results")
    refused(report(entries + entries), "several runs")
    refused(saved(text.replace('"fails": 14, "nones": 0', '"fails": 14, "nones": 1')), "not scored")
    refused(saved(text.replace('prompt_cap": 256', 'prompt_cap": 8')), "soft_probe_prompt_cap")
    buffed = [e for e in entries[1:] for _ in range(3 if e["entry_type"] == "attempt" else 1)]
    refused(report([entries[0] | {"run.soft_probe_prompt_cap": 8}, *buffed]), "soft_probe_prompt_cap")
    same(Draft(report([entries[0] | {"run.soft_probe_prompt_cap": 12}, *buffed])).samples, 27)
    refused(saved(text.replace('"total_evaluated"', '"count"')), "valid counts")
    many = [
        {"entry_type": "eval", "probe": f"m{n % 2}.P{n}", "detector": "d.D", "passed": 1, "total": 3}
        for n in range(300)
    ]
    large = report([entries[1], *many, {"entry_type": "completion"}])
    same(len(Draft(large, "--suite=garak.m1").values), 151)


def promptfoo():
    reported = load("promptfoo.reported.json")
    one, repeated = Draft(FILES / "promptfoo.json"), Draft(FILES / "promptfoo-repeated.json")
    rate = reported["promptfoo"]["passed"] / 6
    same(one.values, overall({"pass_rate": rate, "mean_score": 5.25 / 6, "Digit": 0.5, "Sign": 1}))
    same((one.samples, one.model), (6, "echo"))
    same((repeated.values, repeated.samples, repeated.digest), (one.values, 6, one.digest))
    several = FILES / "promptfoo-several.json"
    refused(several, "several providers or prompts")
    names = [f"{provider}.prompt-{n}" for provider in ("first", "second") for n in (1, 2)]
    rates = [Draft(several, f"--suite={name}").values["pass_rate", ""] for name in names]
    same(rates, [1 / 3, 0, 1 / 3, 0])
    same(3 * sum(rates), reported["promptfoo-several"]["passed"])
    refused(FILES / "promptfoo-error.json", "1 of 6 tests ended in an error")
    refused(FILES / "promptfoo-limited.json", "only 2 of 6 tests")

    def edited(**members):
        file = load("promptfoo.json")
        file["results"]["results"][0].update(members)
        return saved(file)

    refused(edited(gradingResult={"pass": True, "reason": "No assertions"}), "no assertion")
    refused(edited(gradingResult={"componentResults": [{"metadata": {"graderError": True}}]}), "error")
    partly = {"pass": True, "metadata": {"gradingIncomplete": True}}  # of a red-team attack
    refused(edited(gradingResult={"pass": True, "componentResults": [partly]}), "error")
    given = Draft(edited(testCase={"vars": {"a": 1}, "providerOutput": "2"}))
    check(given.model == "" and "providerOutput" in given.said, given.said)
    refused(edited(gradingResult=None, response={}), "1 of 6 tests ended in an error")  # as 0.110 writes it
    same(Draft(edited(gradingResult=None)).samples, 6)  # PROMPTFOO_STRIP_GRADING_RESULT
    refused(edited(promptIdx=1), "promptIdx")
    same(Draft(edited(provider={"id": "https://example.com/?key=secret"})).model, "")
    file = load("promptfoo.json")
    file["config"]["derivedMetrics"] = [{"name": "Twice", "value": "2 * Digit"}]
    file["results"]["prompts"][0]["metrics"]["namedScores"]["Twice"] = 6
    same(Draft(saved(file)).values["Twice", ""], 6)
    file["results"]["version"] = 2
    refused(saved(file), "version 3")


def scikit_learn():
    for name, report in load("scikit_learn.reported.json").items():
        want = {("accuracy", ""): report.pop("accuracy")} if "accuracy" in report else {}
        samples = report["macro avg"]["support"] if want else 0
        for label, row in report.items():
            for field in ("precision", "recall", "f1-score"):
                average = label.endswith(" avg")
                want[(f"{label}/{field}", "") if average else (field, f"class={label}")] = row[field]
        for form in (".json", "-rows.csv", "-columns.csv", ".txt"):
            got = Draft(FILES / f"{name}{form}")
            rounded = {key: round(value, 4) for key, value in want.items()}
            same((got.values, got.samples), (rounded if form == ".txt" else want, samples))
    rows, whole = (FILES / "sklearn-rows.csv").read_text(), Draft(FILES / "sklearn.json").values
    german = rows.replace(",", ";").replace(".", ",").replace("\n", "\r\n")
    same(Draft(saved(german, "report.csv", "utf-8-sig")).values, whole)
    thousands = ";precision;recall;f1-score;support\na;1;1;1;5.000\nmacro avg;0,9;0,9;0,9;5.000\n"
    refused(saved(thousands, "report.csv"), "thousands separator")
    lines = rows.splitlines(keepends=True)
    refused(saved("".join(lines[:1] + lines[2:]), "report.csv"), "does not add up")
    refused(saved("".join(lines[:-2]), "report.csv"), "lacks its averages")
    refused(saved("".join(line.split(",", 1)[1] for line in lines), "report.csv"), "no labels")
    report = load("sklearn.json")
    refused(saved(report | {"seconds": 3}), "'seconds' is not part of one")
    same(Draft(saved(report | {"auc": 0.5}), "--select=auc", "--tool=t").values, {("auc", ""): 0.5})
    ones = {"precision": 1, "recall": 1, "f1-score": 1}
    empty = Draft(saved(report | {"bird": ones | {"support": 0}}))
    check(empty.values == whole and "without samples" in empty.said, empty.said)
    many = {str(n): ones | {"support": 1} for n in range(100)} | {"macro avg": ones | {"support": 100}}
    same(len(Draft(saved(many), "--suite=recall").values), 103)


def trainer():
    reported = load("trainer.reported.json")
    best, last = (
        overall({key: reported[name][key] for key in ("eval_loss", "eval_mae")})
        for name in ("best", "last")
    )
    check(best != last, "the best checkpoint must not be the last")
    same(Draft(FILES / "trainer-last.json").values, last)
    refused(FILES / "trainer-best.json", "does not say whether the saved weights")
    same(Draft(FILES / "trainer-best.json", "--suite=best").values, best)
    same(Draft(FILES / "trainer-best.json", "--suite=last").values, last)
    for name in ("best-evaluated", "eval_results", "all_results"):
        same(Draft(FILES / f"trainer-{name}.json").values, best)
    refused(FILES / "trainer-checkpoint.json", "only step 4 of 6")
    refused(FILES / "trainer-train_results.json", "no evaluation")
    state = load("trainer-last.json")
    earlier = [e for e in state["log_history"] if e["step"] < 6 or "eval_loss" not in e]
    refused(saved(state | {"log_history": earlier}), "step 6 were not evaluated")
    twice = [{"step": 6, "eval_loss": loss} for loss in (1, 2)]
    refused(saved(state | {"log_history": state["log_history"] + twice}), "different values")
    stopped = state | {"max_steps": 60}  # by EarlyStoppingCallback, so it has the summary
    same(Draft(saved(stopped)).values, last)
    more = {"eval_samples": 6, "eval_runtime_mm": 1.5, "seed": 1}
    script = Draft(saved(load("trainer-all_results.json") | more))
    check((script.values, script.samples) == (best, 6) and "ignored: seed" in script.said, script.said)
    own = load("trainer-eval_results.json") | {"auc": 0.5, "eval_PER": {"f1": 0.25}}
    same(Draft(saved(own)).values, best | overall({"auc": 0.5, "eval_PER/f1": 0.25}))
    refused(saved(own | {"auc": float("nan")}), "auc is NaN")
    refused(saved(own | {"max_eval_samples": 10}), "'max_eval_samples' is set")
    refused(saved(own | {"status": "error"}), "'status' is 'error'")
    refused(saved(own | {"eval_samples": 0}), "no samples")


def trainer_selected():
    """A further member does not change the number of samples."""
    file = load("trainer-eval_results.json") | {"eval_samples": 900, "test_f1": 0.5, "test_runtime": 1}
    for extra in ({}, {"seed": 1}, {"suite": "s"}):
        for count, want in (({"test_samples": 7}, 7), ({}, 0)):
            same(Draft(saved(file | extra | count), "--select=test_f1", "--tool=t").samples, want)


def promptfoo_filters():
    """A test is planned for the columns that its filters name."""
    file = load("promptfoo-several.json")
    config, label = file["config"], file["results"]["prompts"][0]["label"]
    for own, default, other in (
        ({"providers": ["first"]}, {}, "second.prompt-1"),
        ({"providers": ["none", "fi*"]}, {"providers": ["second"]}, "second.prompt-1"),
        ({"providers": ["echo"], "prompts": [label]}, {}, "first.prompt-2"),
        ({}, {"providers": ["first"]}, "second.prompt-1"),
    ):
        tests = [test | {"providers": ["echo"]} for test in config["tests"]] + [own]
        report = saved(file | {"config": config | {"tests": tests, "defaultTest": default}})
        refused(report, "only 3 of 4 tests", "--suite=first.prompt-1")
        same(Draft(report, f"--suite={other}").samples, 3)


def promptfoo_repeats():
    """Repetitions do not replace missing tests in a file without runtimeOptions, as 0.110 writes it."""
    file = load("promptfoo-repeated.json")
    del file["runtimeOptions"]
    tests, rows = file["config"]["tests"], file["results"]["results"]
    tests.append(tests[0] | {"description": "the same test again"})
    same(Draft(saved(file)).samples, 6)
    for n, row in enumerate(rows):
        row["testCase"] = rows[n % 4]["testCase"]
    refused(saved(file), "only 2 of 6 tests")
    for row in rows:
        row["testCase"].pop("vars", None)  # PROMPTFOO_STRIP_TEST_VARS
    Draft(saved(file))


def flags():
    """A flag in a row applies to the suite of that row."""
    for flag in ("partial", "dry_run"):
        refused(saved({"metrics": {"auc": 0.5, flag: True}}), f"'{flag}' is 'true'", "--tool=t")
        for row in ({"auc": 0.5}, {"metric": "auc", "value": 0.5, "limit": 0.4}):
            rows = [row | {"suite": "a", flag: True}, row | {"suite": "b", flag: False}]
            for file in (rows, {"metrics": rows}):
                refused(saved(file), f"'{flag}' is 'true'", "--suite=a", "--tool=t")
                same(Draft(saved(file), "--suite=b", "--tool=t").values, overall({"auc": 0.5}))
    for name, value in ("partial", True), ("completed", False):
        rows = [{"metric": "auc", "value": 0.5}, {"metric": name, "value": value}]
        refused(saved(rows), f"'{name}' is '{str(value).lower()}'", "--tool=t")
        rows[1]["value"] = not value
        same(Draft(saved(rows), "--tool=t").values, overall({"auc": 0.5}))


def selected_paths():
    """A sign in an object on a selected path applies to the selection, and one in another run does not."""
    fine = {"status": "ok", "auc": 0.5}
    for sign in ({"partial": True}, {"status": "running"}, {"max_samples": 5}, {"config": {"limit": 5}}):
        rows = [fine, fine | sign]
        deep = {"a": {"b": {"c": dict(enumerate(rows))}}}
        for at, file in (("", rows), ("metrics/", {"metrics": rows}), ("runs/", {"runs": rows}), ("a/b/c/", deep)):
            for select in (f"{at}1/auc", f"{at}1", f"{at}0/auc,x={at}1/auc"):
                refused(saved(file), "not a complete", f"--select={select}", "--tool=t")
            same(Draft(saved(file), f"--select=auc={at}0/auc", "--tool=t").values, overall({"auc": 0.5}))
        Draft(saved(rows), "--select=1/auc", "--tool=t", "--result=failed")
        Draft(saved({"runs": rows, "incomplete": False}), "--select=runs/1/auc", "--tool=t")
    groups = [{"status": status, "auc": 0.5, "limit": 0.6} for status in ("active", "cancelled")]
    same(Draft(saved(groups), "--select=auc=1/auc", "--tool=t").values, overall({"auc": 0.5}))


def nested_status():
    """A status of the data is not one of the run."""
    groups = {status: {"status": status, "auc": 0.5} for status in ("active", "cancelled")}
    for select in ("groups", "groups/cancelled/auc"):
        Draft(saved({"metrics": {"auc": 0.5}, "groups": groups}), f"--select={select}", "--tool=t")
    Draft(saved({"runs": [{"auc": 0.5, "upload": {"status": "started"}}]}), "--select=runs/0", "--tool=t")
    runs = [{"status": status, "auc": 0.5} for status in ("running", "crashed")]
    refused(saved(runs), "'status' is 'running'", "--select=0/auc", "--tool=t")


def unselected_errors():
    """An error in a part that is not selected neither blocks a failure nor hides a sign."""
    twice = '{"seed": 1, "seed": 1}'
    for rest in (f', "config": {twice}}}', f"}}, {twice}"):
        report = saved(f'[{{"auc": 0.5, "status": "running"{rest}]')
        same(Draft(report, "--select=auc=0/auc", "--tool=t", "--result=failed").values, overall({"auc": 0.5}))
        refused(report, "'status' is 'running'", "--select=0/auc", "--tool=t")


def trainer_prefixes():
    """The count does not depend on --select, whatever the prefix is."""
    file = {"test_f1": 0.5, "test_runtime": 1, "test_samples_per_second": 7, "own": 1}
    for options in ((), ("--select=test_f1", "--tool=t")):
        same(Draft(saved(file | {"test_samples": 7}), *options).samples, 7)
        refused(saved(file | {"test_samples": 0}), "no samples", *options)
    same(Draft(saved(file | {"n_samples": 9}), "--select=test_f1", "--tool=t").samples, 9)


def edited_text():
    """A complete report with further text is a document that can be attached."""
    text = (FILES / "sklearn.txt").read_text()
    typed = ("--suite=s", f"--tests={'ab' * 32}")
    ruled = text.replace("support\n", "support\n-------\n")
    for document in (ruled, text + "Confusion matrix\n[[4 1]]\n", re.sub("(?m)^(?=.)", "INFO ", text)):
        same(Draft(saved(document, "report.txt"), *typed, "--result=passed").values, {})


def status_column():
    rows = ",auc\nok,0.5\nerror,0.25\n"
    refused(saved("status" + rows, "report.csv"), "'status' is 'error'", "--tool=t")
    same(len(Draft(saved("group" + rows, "report.csv"), "--tool=t").values), 2)
    for first, second in (("finished", "running"), ("cancelled", "running"), ("fine", "crashed")):
        refused(saved(f"state,auc\n{first},0.5\n{second},0.25\n", "report.csv"), "'state' is", "--tool=t")
    for first, second in (("active", "cancelled"), ("walking", "running")):
        report = saved(f"state,auc\n{first},0.5\n{second},0.25\n", "report.csv")
        same(Draft(report, "--tool=t").values["auc", f"state={second}"], 0.25)


def status_row():
    """A value that cannot be read does not hide the sign of an incomplete run."""
    typed = ("--suite=s", f"--tests={'ab' * 32}")
    long = "metric,value\nauc,0.5\nauthor,me\n"
    records = [{"metric": "status", "value": "error"}]
    tables = [f"{long}{row}\n" for row in ("status,error", "completed,false", "limit,10")]
    for table in (*tables, "auc,status\n0.5 s,error\n", records, {"metrics": records}):
        for name in ("report.csv", "report.txt"):
            refused(saved(table, name), "not a complete result", *typed, "--result=passed")
            Draft(name, *typed, "--result=failed")
            Draft(name, *typed, "--result=passed", "--attach")
    Draft(saved(long + "status,ok\n", "report.csv"), *typed, "--result=passed")
    Draft(saved({"metrics": records, "incomplete": False}), *typed, "--result=passed")


def malformed_status():
    """A malformed table still shows the sign of an incomplete run."""
    typed = ("--suite=s", f"--tests={'ab' * 32}")
    tables = (
        "status,{}\n",
        "status,{}\nauc,0.5\nf1,0.25\n",
        "status,{}\nauc,0.5\nauthor,me\n",
        "status,{},see the log\nauc,0.5\n",
        "author,me\nauc,0.5\nstatus,{}\n",
        "metric,value\nauc,0,5\nstatus,{}\n",
        "metric,value\nstatus,{},see the log\n",
        'metric;value\nnote;"cut\nstatus;{}\n',
        "metric,group,value\nauc\nstatus,overall,{}\n",
        "metric,value,wert\nstatus,{},\n",
        "auc,status\n0.5,{0}\n0.25,{0}\n",
        "Results\nid,status,error\n1,{},one, two\n",
    )
    for table in tables:
        for name in ("report.csv", "report.txt"):
            refused(saved(table.format("error"), name), "not a complete result", *typed, "--result=passed")
            Draft(name, *typed, "--result=failed")
            Draft(name, *typed, "--result=passed", "--attach")
            Draft(saved(table.format("ok"), name), *typed, "--result=passed")
    for status, cause in ("error", "not a complete result"), ("ok", "not UTF-8 text"):
        refused(saved(f"metric,value\nstatus,{status}\n\0\0", "report.csv"), cause, *typed, "--result=passed")
    same(Draft(saved("status,error\nok,0.25\n", "report.csv"), "--tool=t").values, {("error", ""): 0.25})
    limited = [f"{title},value\nauc,0,5\nlimit,10\n" for title in ("metric", "metric_name", "Metrik")]
    limited.append(",metric,value\n0,auc,0,5\n1,max_samples,10\n")
    for table in ("state,crashed\nauc,0.5\n", *limited):
        refused(saved(table, "report.csv"), "not a complete result", *typed, "--result=passed")
    for limit in ("100,0", "1 000", "1,0E+02"):
        report = saved(f"metric;value;max_samples\nauc;0,9;{limit}\n", "report.csv")
        refused(report, "'max_samples' is set", "--tool=t")
    refused(saved("metric;value;max_samples\nauc;0,9;1,0E-01\n", "report.csv"), "'max_samples' is set", "--tool=t")
    Draft(saved("metric;value;max_samples\nauc;0,9;0,0\n", "report.csv"), "--tool=t")
    refused(saved("PK\3\4", "truncated.eval"), "not a complete", *typed, "--result=passed")
    Draft(saved("PK\3\4", "report.zip"), *typed, "--result=passed")
    for complete in (
        "state,auc\nactive,0,5\ncancelled,0.25\n",
        "state,error\nCA,0.12\nNY,0.08\n",
        "status,error,test\npassed,,a\npassed,,b\n",
        "question,match,correct\na,exact,True\nb,partial,True\n",
        "order_type,score\nlimit,0.9\nmarket,0.8\nlimit,0.7\n",
    ):
        Draft(saved(complete, "report.csv"), *typed, "--result=passed")


def lookalikes():
    """A member that a tool also writes does not make a file that tool's."""
    for members in (
        {"auc": 0.5, "evalId": "e1"},
        {"auc": 0.5, "scores": [1, 0], "dataset_revision": "main"},
        {"metrics": {"auc": 0.5}, "global_step": 3, "log_history": []},
        {"metrics": {"auc": 0.5}, "results": {"sums": {"acc": 1}}, "versions": {"sums": 0}},
    ):
        same(Draft(saved(members)).values, {("auc", ""): 0.5})


def truncated():
    """No part of a tool's JSON file is a pass, wherever the file ends."""
    random = Random(1)
    typed = ("--suite=s", "--tests=adapter")
    own = Path(SOURCE, "tests/results/files")
    others = [FILES / f"{name}.json" for name in ("promptfoo", "mteb", "lighteval", "trainer-last", "sklearn")]
    for file in (*others, own / "lm-eval.json", own / "inspect-other-model.json"):
        text = file.read_text().rstrip()
        for size in (len(text) - 1, *random.sample(range(10, len(text)), 5)):
            part = saved(text[:size] + random.choice(("", "\n", "\0" * 9)), encoding=random.choice(("utf-8", "utf-16")))
            refused(part, "truncated", *typed, random.choice(("--result=passed", "--metrics=a=1")))
    same(Draft(part, *typed, "--result=failed").values, {})
    check("truncated" in Draft(part, *typed, "--result=passed", "--attach").said, "no note")
    for text in (r'{"a": "{\"\\",}', '{"a": 1}\n{"a": 2}', "{'a': '5\"'}", r"{\rtf1 5\"}", "[INFO] {"):
        same(Draft(saved(text), *typed, "--result=passed").values, {})


def changed_digest():
    failed = ("--suite=earlier", f"--tests={hashlib.sha256(b'earlier').hexdigest()}", "--result=failed")
    report = FILES / "trainer-eval_results.json"
    good(TALLY, *EVALUATE, f"--report={report}", *failed)
    said = Draft(report, "--suite=earlier").said
    check(failed[1] in said, f"the digest of the failure is not named: {said}")


def main():
    with tempfile.TemporaryDirectory() as home:
        sandbox = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/sandbox").json()
        try:
            os.environ.update(TALLY_CLUSTER=sandbox["cluster"], TALLY_TRUST=sandbox["trust"])
            os.environ.update(TALLY_CA=sandbox["trust"], TALLY_DOCUMENTS=f"{home}/documents")
            os.chdir(sandbox["directory"])
            register = "register --key=alice --model=scorer --version=1 --base=base/tiny-llama"
            good(TALLY, *register.split(), "adapter")
            promptfoo_repeats()
            malformed_status()
            for test in (trainer_selected, promptfoo_filters, flags, status_column, status_row, truncated):
                test()
            for test in (selected_paths, nested_status, unselected_errors, trainer_prefixes, edited_text):
                test()
            for test in (scikit_learn, trainer, promptfoo, garak, mteb, lighteval, lookalikes, changed_digest):
                test()
            good(TALLY, *EVALUATE, f"--report={FILES}/garak.report.jsonl")
        finally:
            os.chdir("/")
            good(TALLY, "sandbox", "stop", f"--dir={home}/sandbox")


main()
