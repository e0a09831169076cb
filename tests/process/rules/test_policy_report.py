#!/usr/bin/env python3
"""Goal: `tally policy check --report` judges a result as the ledger does, and names what is misspelt. Method: a rule is
added to the policy `small`; then the same files are recorded and promoted in a sandbox with that policy."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import SOURCE, check

SMALL = pathlib.Path(SOURCE, "tools/policies/small.yaml").read_text(encoding="utf-8")
TABLE = "metric,group,value\nacc,,{}\nacc,lang=de,0.89\nacc,lang=en,0.92\nf1_score,,0.7\n"


def write_policy(*clauses: str) -> None:
    rules = "".join(
        f"  - {{id: {2900 + n}, require: r{n}, events: [stage.transitioned], subjects: [model/assistant],\n"
        f"     clauses: [{{evidence: {{{clause}}}}}]}}\n"
        for n, clause in enumerate(clauses)
    )
    pathlib.Path("p.yaml").write_text(SMALL.replace("name: small", "name: p") + rules, encoding="utf-8")


def tally(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["tally", *words], check=False, capture_output=True, text=True)


def judged(status: int, *options: str, report: str = "new.csv") -> tuple[dict[str, Any], str]:
    """Return the JSON of the judgement, and its text."""
    words = ["policy", "check", "p.yaml", f"--report={report}", *options]
    text, as_json = tally(*words), tally(*words, "--json")
    check(text.returncode == as_json.returncode == status, f"{words}: {text}")
    result = json.loads(as_json.stdout or "{}").get("result", {})
    check(result.get("passes", False) == (status == 0), result)
    return result, text.stdout + text.stderr


def limits(metrics: str, more: str = "") -> str:
    return f"kind: quality, suite: holdout, metrics: [{metrics}]{more}"


def test_outcomes() -> None:
    write_policy(limits("{name: acc, at_least: 0.91, max_gap: 0.03, max_drop: 0.01}", ", min_samples: 50"))
    options = "--suite=holdout", "--samples=50"
    result, text = judged(0, *options)
    rows = [(row["value"], row["outcome"]) for row in result["thresholds"]]
    check(rows == [("0.91", "met"), ("0.03", "met"), ("0.91", "not_judged"), ("50", "met")], rows)
    check("not judged" in text and "--baseline" in text, text)
    check(judged(16, "--suite=holdout")[0]["thresholds"][3]["outcome"] == "too_few", "no number of samples")
    check("the baseline is 0.91" in judged(0, *options, "--baseline=new.csv")[1], "an equal baseline")
    row = judged(16, *options, "--baseline=better.csv")[0]["thresholds"][2]
    check((row["baseline"], row["outcome"]) == ("0.95", "missed"), row)
    check("--tests" not in judged(0, *options, "--baseline=new.csv")[1], "equal digests need no --tests")
    pathlib.Path("fewer.json").write_text('{"acc": 0.91}', encoding="utf-8")
    check("the same --tests" in judged(0, *options, "--baseline=fewer.json")[1], "other metrics give another digest")
    pathlib.Path("other.json").write_text('{"tests": "others", "metrics": {"acc": 0.1}}', encoding="utf-8")
    check(judged(16, *options, "--baseline=other.json")[0]["thresholds"][2]["outcome"] == "no_baseline", "other tests")


def test_misspelt_names() -> None:
    write_policy(limits("{name: f1_scor, at_least: 0.1}, {name: acc, group: lang=DE, at_least: 0.1}"))
    result, text = judged(16, "--suite=holdout")
    nearest = [row["nearest"] for row in result["thresholds"]]
    check(nearest == [{"name": "acc", "group": "lang=de"}, {"name": "f1_score", "group": ""}], nearest)
    check("the nearest in the file is 'f1_score'" in text, text)
    text = judged(16, "--suite=hold-out")[1]
    check("suite, 'holdout'; the nearest in the file is 'hold-out'" in text and "no threshold" in text, text)
    check("recorded:" not in text, f"a trial claims a record: {text}")


def test_the_folder_of_the_harness() -> None:
    os.makedirs("out/model")
    shutil.copy(f"{SOURCE}/tests/results/files/lm-eval-two-tasks.json", "out/model/results_2026-01-01T00-00-00.1.json")
    sums = "kind: quality, suite: sums, min_samples: 6, metrics: [{name: %s, at_least: 0}]"
    write_policy(sums % "acc", sums.replace("sums", "sum_short") % "acc")
    text = judged(0, "--suite=sums", report="out")[1]
    check("'sum_short'; the nearest in the file is 'sums_short'" in text, text)
    write_policy(sums % "acc_nrom")
    check("'acc_norm,none'" in judged(16, "--suite=sums", report="out")[1], "a metric with a filter")
    for least, status, outcome in (6, 0, "met"), (7, 16, "no_baseline"):  # the file states 6 samples
        write_policy(f"kind: quality, suite: sums, min_samples: {least}, metrics: [{{name: acc, max_drop: 0}}]")
        rows = judged(status, "--suite=sums", "--baseline=out", report="out")[0]["thresholds"]
        check(rows[0]["outcome"] == outcome, rows)


def test_selection_and_bad_input() -> None:
    write_policy(limits("{name: acc, at_least: 0.9}"), "kind: safety, metrics: [{name: toxicity, at_most: 0.1}]")
    judged(16, "--suite=holdout")
    judged(0, "--suite=holdout", "--category=quality", "--model=assistant")
    judged(16, "--suite=holdout", "--category=quality", "--model=assistant-2")
    for option in "--category=dpia", "--suite=Hold Out", "--model=a/b":
        judged(1, option)
    judged(7, report="absent.json")
    pathlib.Path("nan.csv").write_text(TABLE.format("nan"), encoding="utf-8")
    check("finite" in judged(1, "--suite=holdout", report="nan.csv")[1], "a NaN")
    check(tally("policy", "check", "p.yaml", "--suite=holdout").returncode == 1, "--suite without --report")


def test_the_ledger_agrees() -> None:
    enter = tally("sandbox", "start", f"--dir={os.getcwd()}/sandbox").stdout
    here = os.getcwd()

    def shell(*lines: str) -> subprocess.CompletedProcess[str]:
        script = "\n".join(["set -e", enter, *lines])
        return subprocess.run(["bash", "-c", script], check=False, capture_output=True, text=True)

    version = "--version=assistant/2 --environment=production"
    try:
        done = shell(
            "tally register --key=alice --model=assistant --version=2 --base=tiny-llama adapter",
            "tally evaluate --key=alice --version=assistant/2 --category=quality --suite=holdout"
            f" --report={here}/new.csv",
        )
        check(done.returncode == 0, done)
        for metric, status in (
            ("{name: ac, at_least: 0.91}", 16),
            ("{name: acc, at_least: 0.911}", 16),
            ("{name: acc, max_gap: 0.029}", 16),
            ("{name: acc, at_least: 0.91, max_gap: 0.03}", 0),
        ):
            write_policy(limits(metric))
            judged(status, "--suite=holdout")
            done = shell(
                f"tally policy publish --key=alice --with=bob --policy=p --file={here}/p.yaml",
                f"tally request --key=alice {version}",
                f"tally approve --key=bob {version}",
                f"tally promote --key=carol {version}",
            )
            check(done.returncode == status, f"{metric}: {done}")
    finally:
        shell("tally sandbox stop")


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        pathlib.Path("new.csv").write_text(TABLE.format("0.91"), encoding="utf-8")
        pathlib.Path("better.csv").write_text(TABLE.format("0.95"), encoding="utf-8")
        test_outcomes()
        test_misspelt_names()
        test_the_folder_of_the_harness()
        test_selection_and_bad_input()
        test_the_ledger_agrees()


main()
