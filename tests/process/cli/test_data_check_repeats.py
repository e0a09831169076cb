#!/usr/bin/env python3
"""Goal: a pass ends a failed data check only if it has run the failed tests on the same data.

Method: each case records its files for a new data set. The real tools wrote them, in tests/results/make_data_checks.py.
Those of `imitation()` are made from a real one.
"""

import itertools
import json
import random
import shutil
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import SOURCE, check, run

NUMBERS = itertools.count()
# The failure, the pass, and whether that ends it.
PAIRS = [
    *(
        (f"{release}-{failure}", f"{release}-{later}", ends)
        for release in ("dbt", "dbt2")
        for failure, later, ends in (
            ("failed", "passed", True),
            ("failed", "added-test", True),
            ("missing-column", "passed", True),
            ("build-failed", "build", True),
            ("failed", "selected", False),
            ("build-failed", "other-target", False),
            ("build-failed", "empty", False),
        )
    ),
    ("dbt-failed", "dbt-build", True),
    ("dbt-failed-twice", "dbt-selected", False),
    ("dbt-failed", "dbt-weakened", False),
    ("dbt-failed", "dbt-warned", False),
    ("dbt-failed", "gx-passed", False),
    ("gx-failed", "gx-added-test", True),
    ("gx-failed", "gx-row-dropped", True),
    ("gx-failed", "gx-stored", True),
    ("gx-missing-column", "gx-passed", True),
    ("gx-failed-described", "gx-checkpoint", True),
    ("gx-train-failed", "gx-train-passed", True),
    ("gx-train-failed", "gx-test-passed", False),
    ("gx-failed", "gx-other-table", False),
]


def tally(line: str) -> Any:
    result = run("tally", *line.split(), "--json")
    check(result.status == 0, f"{line}: exit {result.status}\n{result.text}")
    return result.json()


class Data:
    def __init__(self) -> None:
        self.name = f"d{next(NUMBERS)}"
        Path(f"{self.name}.csv").write_text(f"id\n{self.name}\n")
        tally(f"dataset register --key=alice --dataset={self.name} {self.name}.csv")

    def attest(self, file: str, options: str = "", *, is_lost: bool = False) -> Any:
        """With `is_lost`, the file goes into a store that no later command reads."""
        store = "--documents=lost" if is_lost else f"--documents=store-{self.name}"
        return tally(f"attest --key=alice --subject=dataset/{self.name} {store} {options} {file}.json")["attestation"]

    def failures(self) -> set[str]:
        return {one["check"] for one in tally(f"show dataset/{self.name}")["evidence"] if one["result"] == "failed"}


def imitation(statuses: dict[str, str], schema: str = "main", rows: int = 5) -> str:
    """Writes a file as dbt 2.0.8 does, with the SQL of each test and without the arguments."""
    document = json.loads(Path("dbt2-passed.json").read_text())
    document["results"] = [
        {
            "unique_id": f"test.shop.{test}",
            "status": status,
            "failures": 0 if status == "pass" else rows,
            "compiled_code": f"select * from shop.{schema}.customers where {test} is null",
        }
        for test, status in statuses.items()
    ]
    name = f"imitation-{next(NUMBERS)}"
    Path(f"{name}.json").write_text(json.dumps(document))
    return name


def real_files_decide_with_and_without_a_store() -> None:
    for (failure, later, ends), is_lost in itertools.product(PAIRS, (False, True)):
        data = Data()
        data.attest(failure, is_lost=is_lost)
        data.attest(later)
        check(bool(data.failures()) != ends, f"{failure}, then {later}; lost: {is_lost}")


def failures_of_an_earlier_release_are_compared_by_their_files() -> None:
    for failure, later, ends in PAIRS:
        data = Data()
        data.attest(failure, "--check=dbt" if failure.startswith("dbt") else "--check=customers")
        data.attest(later)
        check(bool(data.failures()) != ends, f"{failure}, then {later}")


def a_lost_file_of_an_earlier_release_needs_a_statement() -> None:
    data = Data()
    data.attest("dbt-failed", "--check=dbt", is_lost=True)
    said = run("tally", "attest", "--key=alice", f"--subject=dataset/{data.name}", "dbt-added-test.json").text
    check(data.failures() == {"dbt"} and "--check=dbt" in said, said)
    data.attest("dbt-added-test", "--check=dbt")
    check(not data.failures() and not data.attest("dbt-passed")["leaves_failed"], "the statement ends nothing")


def every_failure_of_one_name_must_be_repeated() -> None:
    data = Data()
    for test in "ab":
        data.attest(imitation({test: "fail"}), "--check=dbt")
    check(data.attest(imitation({"b": "pass"}))["leaves_failed"] == ["dbt"], "the older failure is overlooked")
    data.attest(imitation({"a": "pass", "b": "pass"}))
    check(not data.failures(), "both were repeated")


def a_frame_of_another_size_is_another_split() -> None:
    data = Data()
    data.attest("gx-failed")
    data.attest("gx-other-split")
    check(len(data.failures()) == 1, "another split has ended the failure")


def a_warning_must_find_fewer_rows() -> None:
    data = Data()
    data.attest(imitation({"a": "fail"}))
    check(not data.attest(imitation({"a": "warn"}))["repeats"], "another severity has ended the failure")
    data.attest(imitation({"a": "warn"}, rows=1))
    check(not data.failures(), "a repair below the limit ends nothing")


def many_failed_tests_need_no_file_if_the_tests_are_the_same() -> None:
    data = Data()
    data.attest(imitation(dict.fromkeys("abcdefg", "fail")), is_lost=True)
    check(not data.attest(imitation(dict.fromkeys("abcdef", "pass")))["repeats"], "a test is missing")
    data.attest(imitation(dict.fromkeys("gfedcba", "pass")))
    check(not data.failures(), "the same tests end nothing")


def one_pass_ends_several_failures() -> None:
    data = Data()
    names = {data.attest(file)["check"] for file in ("dbt-failed", "dbt-failed-twice")}
    tally(f"attest --key=alice --subject=dataset/{data.name} --documents=store-{data.name} --dry-run dbt-passed.json")
    check(len(names) == 2 and data.failures() == names, "the dry run has recorded something")
    check(set(data.attest("dbt-passed", "--out=several.receipt")["repeats"]) == names, "a failure is not named")
    check(not data.failures(), "a failure stands")
    check(data.attest("dbt-added-test")["check"] == "dbt", "a later pass is recorded for an ended failure")


def random_runs_agree_with_a_model() -> None:
    chance = random.Random(1)
    data = Data()
    failures: dict[str, set[tuple[str, str]]] = {}
    for _ in range(60):
        schema = chance.choice(("main", "ci"))
        tests = chance.sample("abcdefgh", chance.choice((2, 6, 8)))
        failed = chance.sample(tests, chance.choice((0, 0, 1, len(tests))))
        shown = data.attest(imitation({test: "fail" if test in failed else "pass" for test in tests}, schema))
        if failed:
            failures.setdefault(shown["check"], set()).update((schema, test) for test in failed)
        else:
            passed = {(schema, test) for test in tests}
            failures = {name: needed for name, needed in failures.items() if not needed <= passed}
        check(data.failures() == set(failures), f"{shown}: expected {failures}")


def main() -> None:
    with sandbox():
        shutil.copytree(Path(SOURCE, "tests/results/data_checks"), ".", dirs_exist_ok=True)
        real_files_decide_with_and_without_a_store()
        failures_of_an_earlier_release_are_compared_by_their_files()
        a_lost_file_of_an_earlier_release_needs_a_statement()
        every_failure_of_one_name_must_be_repeated()
        a_frame_of_another_size_is_another_split()
        a_warning_must_find_fewer_rows()
        many_failed_tests_need_no_file_if_the_tests_are_the_same()
        one_pass_ends_several_failures()
        random_runs_agree_with_a_model()


main()
