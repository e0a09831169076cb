#!/usr/bin/env python3
"""Runs dbt and Great Expectations on a table of three rows.

Usage: unshare -n make_data_checks.py FOLDER DBT2. FOLDER receives the result files, and
reported.json with whether each tool called its run a success. DBT2 is the program of dbt 2, which
must find libduckdb.so. Usage statistics are off, and it needs no network.

The tools must be installed. These releases wrote tests/results/data_checks: dbt-core 1.11.17
with dbt-duckdb 1.12.0, dbt 2.0.0-preview.196, and great_expectations 1.25.0.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

OUT = Path(sys.argv[1]).resolve()
DBT_2 = Path(sys.argv[2]).resolve()
QUIET = {
    "DO_NOT_TRACK": "1",
    "DBT_SEND_ANONYMOUS_USAGE_STATS": "false",
    "DBT_VERSION_CHECK": "false",
    "DBT_DISABLE_VERSION_CHECK": "true",
    "GX_ANALYTICS_ENABLED": "false",
}
PROJECT = {
    "dbt_project.yml": "name: shop\nprofile: shop\n",
    "profiles.yml": """
shop:
  target: dev
  outputs:
    dev: {type: duckdb, path: shop.duckdb}
    ci: {type: duckdb, path: shop.duckdb, schema: ci}
""",
    "seeds/raw.csv": "id,income\n1,52000\n2,31000\n3,47000\n",
    "models/customers.sql": "select id, {{ var('income', 'income') }} as income from {{ ref('raw') }}\n",
    "models/customers.yml": """
models:
  - name: customers
    config: {materialized: table}
    columns:
      - {name: id, data_tests: [unique, not_null]}
unit_tests:
  - name: keeps_rows
    model: customers
    given: [{input: ref('raw'), rows: [{id: 1, income: 2}]}]
    expect: {rows: [{id: 1}]}
""",
    "tests/plausible_income.sql": """{{ config(severity=var('severity', 'error')) }}
select * from {{ ref('customers') }} where income < {{ var('least', 0) }}
""",
}
BAD_ROWS = {"seeds/raw.csv": "id,income\n1,52000\n2,-1\n3,47000\n"}
WORSE_ROWS = {"seeds/raw.csv": "id,income\n1,52000\n2,-1\n2,-1\n"}
NEW_TEST = {"tests/positive_id.sql": "select * from {{ ref('customers') }} where id < 1\n"}
NO_INCOME = {"models/customers.sql": "select id from {{ ref('raw') }}\n"}
EPHEMERAL = {"models/ids.sql": "{{ config(materialized='ephemeral') }} select id from {{ ref('raw') }}\n"}
# Each run has its arguments, and the files that differ from PROJECT. Its tables are built first.
Runs = dict[str, tuple[list[str], dict[str, str]]]
RUNS_OF_BOTH: Runs = {
    "build": (["build"], EPHEMERAL),
    "passed": (["test"], {}),
    "failed": (["test"], BAD_ROWS),
    "build-failed": (["build"], BAD_ROWS),
    "added-test": (["test"], NEW_TEST),
    "selected": (["test", "--select", "unique_customers_id"], {}),
    "other-target": (["build", "--target", "ci"], {}),
    "missing-column": (["test"], NO_INCOME),
    "empty": (["build", "--empty", "--exclude", "test_type:unit"], {}),
}
RUNS_OF_DBT_1: Runs = {
    "failed-twice": (["test"], WORSE_ROWS),
    "warned": (["test", "--vars", "{severity: warn}"], BAD_ROWS),
    "weakened": (["test", "--vars", "{least: -5}"], BAD_ROWS),
    "error": (["test", "--vars", "{least: no_such_function()}"], {}),
    "unit-test": (["test", "--select", "test_type:unit"], {}),
    "nothing-selected": (["test", "--select", "no_such_model"], {}),
    "run": (["run"], {}),
    "compile": (["compile"], {}),
    "model-error": (["build", "--vars", "{income: no_such_column}"], {}),
}

Reported = dict[str, bool]


def keep(name: str, text: str) -> None:
    """Writes a result file without the paths of this machine, and without linter comments in tracebacks."""
    text = re.sub(r"  # noqa: \w+ # \w+ CoP", "", text)
    for path, neutral in (os.getcwd(), "."), (sys.prefix, "/opt/tools"), (sys.base_prefix, "/opt/python"):
        text = text.replace(path, neutral)
    (OUT / f"{name}.json").write_text(text + "\n")


def dbt(prefix: str, program: Path, runs: Runs) -> Reported:
    reported = {}
    for name, (arguments, changes) in runs.items():
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            for path, text in (PROJECT | changes).items():
                Path(path).parent.mkdir(exist_ok=True)
                Path(path).write_text(text)
            if arguments[0] != "build":
                subprocess.run([program, "build", "--exclude", "test_type:data", "test_type:unit"], check=True)
            results = Path("target/run_results.json")
            results.unlink(missing_ok=True)
            reported[f"{prefix}-{name}"] = subprocess.run([program, *arguments], check=False).returncode == 0
            keep(f"{prefix}-{name}", results.read_text())
    return reported


def great_expectations() -> Reported:
    import great_expectations as gx
    import pandas

    expect = gx.expectations
    context = gx.get_context(mode="ephemeral")
    asset = context.data_sources.add_pandas("memory").add_dataframe_asset("customers")
    batch = asset.add_batch_definition_whole_dataframe("all")
    table = pandas.DataFrame({"id": [1, 2, 3], "income": [52000, 31000, 47000]})
    reported = {}

    def suite(column: str = "income", **more: Any) -> Any:
        plausible = expect.ExpectColumnValuesToBeBetween(column=column, min_value=0, **more)
        return gx.ExpectationSuite("customers", [expect.ExpectColumnValuesToBeUnique(column="id"), plausible])

    def validate(name: str, tests: Any, rows: Any) -> None:
        record(name, batch.get_batch({"dataframe": rows}).validate(tests))

    def record(name: str, result: Any) -> None:
        keep(f"gx-{name}", json.dumps(result.to_json_dict(), indent=1))
        reported[f"gx-{name}"] = bool(result.success)
        if name in ("failed", "error"):
            keep(f"gx-{name}-described", result.describe())

    negative = table.assign(income=[52000, -1, 47000])
    validate("passed", suite(), table)
    validate("failed", suite(), negative)
    validate("warned", suite(severity="warning"), negative)
    validate("error", suite("no_such_column"), table)
    validate("no-rows", suite(), table.head(0))
    validate("no-expectations", gx.ExpectationSuite("customers"), table)
    validate("missing-column", suite(), table.drop(columns="income"))
    validate("exception", suite(), table.assign(income=["a", "b", "c"]))
    validate("row-dropped", suite(), table.drop(index=1))
    validate("other-split", suite(), pandas.DataFrame({"id": range(12), "income": 40000}))
    larger = suite()
    larger.add_expectation(expect.ExpectColumnValuesToNotBeNull(column="id"))
    validate("added-test", larger, table)
    other_asset = asset.datasource.add_dataframe_asset("suppliers").add_batch_definition_whole_dataframe("all")
    record("other-table", other_asset.get_batch({"dataframe": table}).validate(suite()))
    Path("train.csv").touch()
    files = context.data_sources.add_pandas_filesystem("files", base_directory=".").add_csv_asset("customers")
    for name, split, rows in ("failed", "train", negative), ("passed", "test", table), ("passed", "train", table):
        rows.to_csv(f"{split}.csv", index=False)
        one_file = files.add_batch_definition_path(f"{split}-{name}", path=f"{split}.csv")
        record(f"{split}-{name}", one_file.get_batch().validate(suite()))
    definition = gx.ValidationDefinition(name="nightly", data=batch, suite=context.suites.add(suite()))
    checkpoint = gx.Checkpoint(name="nightly", validation_definitions=[context.validation_definitions.add(definition)])
    keep("gx-checkpoint", context.checkpoints.add(checkpoint).run({"dataframe": table}).describe())
    store = context.validation_results_store
    keep("gx-stored", store.serialize(store.get(store.list_keys()[0])))
    return reported


def main() -> None:
    os.environ.update(QUIET)
    OUT.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        reported = great_expectations()
        reported |= dbt("dbt", Path(sys.executable).with_name("dbt"), RUNS_OF_BOTH | RUNS_OF_DBT_1)
        reported |= dbt("dbt2", DBT_2, RUNS_OF_BOTH)
    (OUT / "reported.json").write_text(json.dumps(reported, indent=1) + "\n")


if __name__ == "__main__":
    main()
