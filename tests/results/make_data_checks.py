#!/usr/bin/env python3
"""Runs dbt and Great Expectations on a table of three rows.

Usage: unshare -n make_data_checks.py FOLDER. FOLDER receives the result files, and reported.json
with whether each tool called its run a success. Usage statistics are off, and it needs no network.

The tools must be installed. These releases wrote tests/results/data_checks: dbt-core 1.11.17
with dbt-duckdb 1.12.0, and great_expectations 1.25.0.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

OUT = Path(sys.argv[1]).resolve()
QUIET = {
    "DO_NOT_TRACK": "1",
    "DBT_SEND_ANONYMOUS_USAGE_STATS": "false",
    "DBT_VERSION_CHECK": "false",
    "GX_ANALYTICS_ENABLED": "false",
}
PROJECT = {
    "dbt_project.yml": "name: shop\nprofile: shop\n",
    "profiles.yml": "shop: {target: dev, outputs: {dev: {type: duckdb, path: shop.duckdb}}}\n",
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
DBT_RUNS = {
    "build": ["build"],
    "passed": ["test"],
    "failed": ["test", "--vars", "{least: 40000}"],
    "warned": ["test", "--vars", "{least: 40000, severity: warn}"],
    "error": ["test", "--vars", "{least: no_such_column}"],
    "selected": ["test", "--select", "unique_customers_id"],
    "unit-test": ["test", "--select", "test_type:unit"],
    "nothing-selected": ["test", "--select", "no_such_model"],
    "run": ["run"],
    "compile": ["compile"],
    "model-error": ["build", "--vars", "{income: no_such_column}"],
    "empty": ["build", "--empty"],
}

Reported = dict[str, bool]


def keep(name: str, text: str) -> None:
    """Writes a result file without the paths of this machine."""
    for path, neutral in (os.getcwd(), "."), (sys.prefix, "/opt/tools"), (sys.base_prefix, "/opt/python"):
        text = text.replace(path, neutral)
    (OUT / f"{name}.json").write_text(text + "\n")


def dbt() -> Reported:
    for name, text in PROJECT.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    results = Path("target/run_results.json")
    reported = {}
    for name, arguments in DBT_RUNS.items():
        results.unlink(missing_ok=True)
        status = subprocess.run([Path(sys.executable).with_name("dbt"), *arguments], check=False).returncode
        keep(f"dbt-{name}", results.read_text())
        reported[f"dbt-{name}"] = status == 0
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
        result = batch.get_batch({"dataframe": rows}).validate(tests)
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
        reported = great_expectations() | dbt()
    (OUT / "reported.json").write_text(json.dumps(reported, indent=1) + "\n")


if __name__ == "__main__":
    main()
