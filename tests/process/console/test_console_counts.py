#!/usr/bin/env python3
"""Goal: the console counts models, versions and places, not rows, and its groups lose no row. Method: its module runs
under Node.js on seeded lists of what serves, and a plain scan of the same lists gives the expected numbers."""

import json
import pathlib
import random
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from runner.console_modules import by_modules, modules
from support import check

SEEDS = 200


def generated(seed):
    """The keys in capitals are the truth for the scan."""
    choose, rows = random.Random(seed), []
    for number in range(choose.choice((1, 5, 300))):
        model, version = choose.choice((None, *range(12))), choose.randrange(3)
        how = "observed" if model is None else choose.choice(("live", "rollout", "observed", "observed", "alias"))
        environment, endpoint = choose.choice(("production", "staging")), choose.randrange(4)
        place = f"{environment} {model if how == 'alias' else ''} {'alias' if how == 'alias' else endpoint}"
        reason = "unknown" if model is None else choose.choice(("", "", "input_revoked", "quarantined"))
        record = {"input_revoked": choose.choice((5, 50)), "quarantined": 100 + (model or 0)}.get(reason)
        rows.append({
            "id": number, "MODEL": model, "ARTIFACT": f"{model} {version}", "PLACE": place, "RECORD": record,
            "how": how, "environment": environment, "manifest_root": f"root-{version}",
            "version": "" if model is None else f"model/m{model}/version/{version}",
            "endpoint": "" if how == "alias" else f"endpoint/{environment}-{endpoint}",
            "alias": "champion" if how == "alias" else "",
            "replica": f"pod-{number}" if how == "observed" else "",
            "may_run": not reason, "reason": reason, "why": f"stopped (record {record})" if record else reason,
            "cause": {"kind": reason, "record": record} if reason else None,
            "warnings": [{"type": "not_deployed", "text": place, "index": number}] if endpoint == 0 else [],
        })  # fmt: skip
    return rows


def distinct(rows, *keys):
    return len({tuple(row[key] for key in keys) for row in rows})


def compare(seed, rows, found):
    stopped = [row for row in rows if not row["may_run"]]
    known = [row for row in stopped if row["MODEL"] is not None]
    extent = {
        "models": distinct(known, "MODEL"),
        "versions": distinct(known, "ARTIFACT"),
        "unregistered": distinct([row for row in stopped if row["MODEL"] is None], "ARTIFACT"),
        "places": distinct(stopped, "PLACE"),
    }
    check(found["extent"] == extent, f"seed {seed}: {found['extent']} is not {extent}")
    serving = distinct([row for row in rows if row["MODEL"] is not None], "MODEL")
    share = f"{extent['models']} of {serving} serving model"
    check(found["share"].startswith(share) == bool(known), f"seed {seed}: {found['share']}")

    for name, whole in ("causes", stopped), ("folded", rows):
        listed = sorted(number for group in found[name] for number in group)
        check(listed == [row["id"] for row in whole], f"seed {seed}: the {name} lose or repeat a row")
    causes = [[rows[number] for number in cause] for cause in found["causes"]]
    check(all(distinct(cause, "reason") == 1 for cause in causes), f"seed {seed}: a cause has two reasons")
    check(sum(cause[0]["reason"] == "quarantined" for cause in causes) <= 1, f"seed {seed}: quarantines are apart")
    for record in 5, 50:
        affected = [row for row in stopped if row["RECORD"] == record]
        check(distinct(affected, "MODEL") < 2 or affected in causes, f"seed {seed}: record {record} is no cause")
    answers = {(row["ARTIFACT"], row["PLACE"], row["why"], bool(row["warnings"])) for row in rows}
    check(len(found["folded"]) == len(answers), f"seed {seed}: replicas are not folded")


def main():
    lists = [generated(seed) for seed in range(SEEDS)]
    with tempfile.TemporaryDirectory() as folder:
        module = modules(pathlib.Path(folder)) / "pages/affected.js"
        answers = by_modules("affected.mjs", module, lines=map(json.dumps, lists))
    for seed, (rows, answer) in enumerate(zip(lists, answers, strict=True)):
        compare(seed, rows, json.loads(answer))


if __name__ == "__main__":
    main()
