#!/usr/bin/env python3
"""usage: run python3 adapters/package.py

The adapter for the Python package, which must be installed. The package verifies neither packs nor fork proofs, and
takes an artifact as a folder and not as a manifest root."""

import json
import sys
from datetime import timedelta
from pathlib import Path
from typing import Any

import tally_ledger
from tally_ledger.errors import DeniedError, TallyError


def answer(folder: Path) -> dict[str, Any]:
    case = json.loads((folder / "case.json").read_text(encoding="utf-8"))
    question = {name.replace("-", "_"): value for name, value in case.get("question", {}).items()}
    if case["kind"] not in ("receipt", "status") or "root" in question:
        return {"verdict": "unsupported"}
    if "max_age" in question:
        question["max_age"] = timedelta(days=int(question["max_age"].removesuffix("d")))
    files = [folder / case[member] for member in ("proof", "model") if member in case]
    try:
        if case["kind"] == "receipt":
            tally_ledger.verify(*files, trust=folder / case["trust"])
            return {"verdict": "yes", "status": 0}
        found = tally_ledger.check_proof(*files, trust=folder / case["trust"], **question)
    except TallyError as error:
        verdict = "no" if isinstance(error, DeniedError) else "rejected"
        return {"verdict": verdict, "status": error.code, "message": str(error)}
    return {
        "verdict": "yes" if found.approved else "no",
        "status": found.code,
        "answer": {"reason": found.reason, "warnings": sorted({each.type for each in found.warnings})},
    }


for line in sys.stdin:
    print(json.dumps(answer(Path(line.rstrip("\n")))))
