#!/usr/bin/env python3
"""Goal: `tally attest` records what dbt and Great Expectations found, never a pass without an executed test, and
approvers see the result.

Method: the real tools wrote the files, in tests/results/make_data_checks.py. Those of `edited()` are imitations.
"""

import hashlib
import json
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import SOURCE, Result, check, run

FILES = Path(SOURCE, "tests/results/data_checks")
EXPECTED = {
    **{
        f"{release}-{name}": result
        for release in ("dbt", "dbt2")
        for result, names in {
            "passed": ("build", "passed", "selected", "added-test", "other-target"),
            "failed": ("failed", "build-failed", "missing-column"),
            "inconclusive": ("empty",),
        }.items()
        for name in names
    },
    "dbt-weakened": "passed",
    "dbt-warned": "passed",
    "dbt-failed-twice": "failed",
    "dbt-compile": "inconclusive",
    "dbt-error": "inconclusive",
    "dbt-model-error": "inconclusive",
    "dbt-nothing-selected": "inconclusive",
    "dbt-run": "inconclusive",
    "dbt-unit-test": "inconclusive",
    "gx-passed": "passed",
    "gx-stored": "passed",
    "gx-checkpoint": "passed",
    "gx-failed": "failed",
    "gx-warned": "failed",
    "gx-failed-described": "failed",
    "gx-error-described": "failed",
    "gx-error": "failed",
    "gx-missing-column": "failed",
    "gx-train-failed": "failed",
    "gx-train-passed": "passed",
    "gx-test-passed": "passed",
    "gx-added-test": "passed",
    "gx-row-dropped": "passed",
    "gx-other-split": "passed",
    "gx-other-table": "passed",
    "gx-exception": "inconclusive",
    "gx-no-expectations": "inconclusive",
    "gx-no-rows": "inconclusive",
}


def tally(line: str, *says: str, fails: bool = False) -> Result:
    result = run("tally", *line.split())
    as_expected = (result.status != 0) == fails and all(text in result.text for text in says)
    check(as_expected, f"{line}: exit {result.status}, expected {says}\n{result.text}")
    return result


def attest(name: str, data: str = "scratch", options: str = "", key: str = "alice") -> Any:
    return tally(f"attest --subject=dataset/{data} --key={key} --json --ran-again {options} {name}.json").json()


def edited(name: str, edit: Callable[[Any], object]) -> str:
    document = json.loads(Path(f"{name}.json").read_text())
    edit(document)
    Path("edited.json").write_text(json.dumps(document))
    return "edited"


def register_data(name: str, options: str = "") -> None:
    Path(f"{name}.csv").write_text(f"id\n{name}\n")
    tally(f"dataset register --key=alice --dataset={name} {options} {name}.csv")


def register(number: int, options: str) -> None:
    weights = Path(shutil.copytree("adapter", f"v{number}"), "adapter_model.safetensors")
    weights.write_bytes(weights.read_bytes()[:-4] + bytes([number, 0, 0, 0]))
    tally(f"register scorer/{number} --key=alice --base=tiny-llama {options} v{number}")


def evidence(data: str) -> list[tuple[str, str, str]]:
    listed = tally(f"show dataset/{data} --json").json()["evidence"]
    return [(one.get("check", one["kind"]), one["result"], one["by"].removeprefix("principal/")) for one in listed]


def retract_newest(data: str) -> None:
    newest = tally(f"show dataset/{data} --json").json()["evidence"][0]["event"]
    retraction = {
        "subject": f"dataset/{data}",
        "refs": [{"rel": "REL_CORRECTS", "event_hash": newest}],
        "attestation_retracted": {"cause": "RETRACTION_CAUSE_MISTAKE"},
    }
    Path("retraction.json").write_text(json.dumps(retraction))
    tally("append --key=alice --out=retraction.receipt retraction.json")


def real_files_give_their_results() -> None:
    reported = json.loads(Path("reported.json").read_text())
    check({file.stem for file in FILES.iterdir()} == {*EXPECTED, "reported"}, "a file has no expected result")
    for name, expected in EXPECTED.items():
        shown = attest(name)
        check(shown["attestation"]["result"] == expected == evidence("scratch")[0][1], f"{name}: {shown}")
        check(("used_by" in shown) == (expected == "failed"), f"{name}: {shown}")
        check(expected != "passed" or reported.get(name, True), f"{name} passed, although its tool reported otherwise")
    shown = attest("dbt-failed")["attestation"]
    check(shown["tests"] == {"passed": 2, "warned": 0, "failed": 1, "not_run": 0}, shown)
    check(shown["failures"] == ["test.shop.plausible_income"] and shown["tool"] == "dbt-1.11.17", shown)


def doubtful_files_never_pass() -> None:
    def newer_schema(document: Any) -> None:
        document["metadata"]["dbt_schema_version"] = "https://schemas.getdbt.com/dbt/run-results/v99.json"

    cases: list[tuple[str, Callable[[Any], object], str]] = [
        ("dbt-passed", newer_schema, "inconclusive"),
        ("dbt-empty", lambda file: file.update(args={"which": "build"}), "inconclusive"),  # as dbt 2.0.8 writes it
        ("dbt-build", lambda file: file["results"][0].update(status="reused"), "passed"),
        ("dbt-passed", lambda file: file["results"][0].update(status="reused"), "inconclusive"),
        ("dbt-failed", newer_schema, "failed"),
        ("dbt-passed", lambda file: file["results"][0].update(status="novel"), "inconclusive"),
        ("dbt-passed", lambda file: file["results"].append(None), "inconclusive"),
        ("dbt-passed", lambda file: file.pop("results"), "inconclusive"),
        ("dbt-failed", lambda file: file["results"][0].update(status="error"), "failed"),
        ("gx-passed", lambda file: file.update(success=False), "inconclusive"),
        ("gx-passed", lambda file: file["results"].pop(), "inconclusive"),
        ("gx-passed", lambda file: file["results"][0].update(success="true"), "inconclusive"),
        ("gx-failed", lambda file: file.update(success=True), "failed"),
        ("gx-failed", lambda file: file["results"][0]["result"].update(observed_value=float("nan")), "failed"),
        ("gx-checkpoint", lambda file: file["validation_results"].clear(), "inconclusive"),
    ]
    for number, (name, edit, expected) in enumerate(cases):
        check(attest(edited(name, edit))["attestation"]["result"] == expected, f"case {number} is not {expected}")


def other_files_and_subjects_are_refused() -> None:
    before = evidence("scratch")
    line = "attest --key=alice --subject=dataset/scratch"
    for text in '{"success": true}', "[]", "", Path("dbt-passed.json").read_text()[:-9]:
        Path("other.json").write_text(text)
        tally(f"{line} other.json", fails=True)
        tally(f"{line} --kind=data-quality other.json", "nothing was recorded", fails=True)
    tally(f"{line} other.json", "cannot be read as a data quality check", "ends too early", fails=True)
    tally(f"{line} --check=Nightly! dbt-passed.json", "is not a name", fails=True)
    tally(f"{line} --check=nightly --kind=data-sheet other.json", "applies only to", fails=True)
    tally("attest --key=alice --subject=base/tiny-llama dbt-passed.json", "must be a data set", fails=True)
    check(evidence("scratch") == before, "a refused file was recorded")


def other_tests_have_another_name() -> None:
    def name_of(name: str, options: str = "") -> str:
        return str(attest(name, "names", options)["attestation"]["check"])

    register_data("names")
    check(name_of("dbt-passed") == name_of("dbt-build") == "dbt" != name_of("dbt-selected"), "dbt's names")
    check(name_of("dbt-selected", "--check=nightly") == "nightly", "--check is ignored")
    check(name_of("gx-stored") == "customers", "the suite's name is not used")
    check(name_of("gx-checkpoint").startswith("expectations-"), "described")
    names = set()
    for suite in "My suite", "my suite", "..", "é" * 80:
        names.add(name_of(edited("gx-passed", lambda file, suite=suite: file.update(suite_name=suite))))  # type: ignore[misc]
    check(len(names) == 4, names)


def a_failure_names_the_users_and_reaches_the_review() -> None:
    register_data("loans")
    register_data("sample", "--derived-from=loans")
    register(11, "--trained-on=loans")
    register(12, "--trained-on=sample")
    register(13, "--trained-on=scratch")
    register(14, "--merges=scorer/11")
    tally("request scorer/11 --key=alice --environment=production")
    users = [f"model/scorer/version/{number}" for number in (14, 12, 11)]
    failure = attest("dbt-failed", "loans")
    name = failure["attestation"]["check"]
    check(failure["used_by"] == {"versions": users, "cut": False}, "other users")
    said = tally("attest --key=alice --subject=dataset/loans dbt-failed.json", f"failed the check '{name}'", *users).out
    check("version/13" not in said, said)

    Path("sheet.md").write_text("Loans of 2025\n")
    for kind in "data-sheet", "dpia", "fria":
        tally(f"attest --key=alice --subject=dataset/loans --kind={kind} sheet.md")
    attest("dbt-selected", "loans")
    attest("dbt-run", "loans")
    attest("dbt-passed", "loans", key="carol")
    for command in "pending scorer/11", "show scorer/11", "show dataset/loans":
        tally(command, f"data_quality {name}: failed, by ", "data_sheet: unsigned", "dpia: unsigned")
    tally("pending scorer/11", f"recorded that the data set loans failed the check {name}")
    request = tally("pending scorer/11 --json").json()["requests"][0]
    concerned = [one["subject"] for one in request["concerns"] if one["kind"] == "failed_data_check"]
    check(concerned == ["dataset/loans"], request["concerns"])
    digest = hashlib.sha256(Path("dbt-passed.json").read_bytes()).hexdigest()
    check(request["facts"]["data"][0]["evidence"][0]["digest"] == digest, request["facts"])

    attest("dbt-passed", "loans")
    listed = [one for one in evidence("loans") if one[0] == name]
    check(listed == [(name, "passed", "alice"), (name, "passed", "carol")], listed)
    check("failed_data_check" not in tally("pending scorer/11 --json").out, "the concern outlasts the failure")
    tally(said[said.index("dataset quarantine") :].splitlines()[0] + " --key=alice")
    tally("show dataset/loans", "quarantined")


def a_retracted_failure_is_not_listed() -> None:
    register_data("rates")
    tally("attest --key=alice --subject=dataset/rates gx-failed.json", "no version names these data")
    attest("dbt-failed", "rates")
    retract_newest("rates")
    listed = [(name.split(".")[0], result) for name, result, _ in evidence("rates")]
    check(listed == [("customers", "failed")], "the retracted failure is listed")
    tally("show dataset/nothing", "not registered", fails=True)


def a_distant_failure_is_listed() -> None:
    register_data("day0")
    for day in range(1, 70):
        register_data(f"day{day}", f"--derived-from=day{day - 1}")
    register(15, "--trained-on=day69")
    check(attest("dbt-failed", "day1")["used_by"]["versions"] == ["model/scorer/version/15"], "the user is missing")
    tally("show scorer/15", "dataset/day1, not stopped", "data_quality dbt.", ": failed")


def a_credential_does_not_prevent_a_failure() -> None:
    token = "hf_" + hashlib.sha256(b"token").hexdigest()[:34]
    edited("dbt-failed", lambda file: file["args"].update(vars={"token": token}))
    tally("attest --key=alice --subject=dataset/scratch edited.json", "withheld from the document store")


def main() -> None:
    with sandbox():
        shutil.copytree(FILES, ".", dirs_exist_ok=True)
        tally("role grant --key=alice --with=bob --principal=carol --role=evaluator")
        register_data("scratch")
        real_files_give_their_results()
        doubtful_files_never_pass()
        other_files_and_subjects_are_refused()
        other_tests_have_another_name()
        a_failure_names_the_users_and_reaches_the_review()
        a_retracted_failure_is_not_listed()
        a_distant_failure_is_listed()
        a_credential_does_not_prevent_a_failure()


main()
