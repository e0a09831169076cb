"""llama_measure.py TICKETS MODEL REPORT: ask a model at $OLLAMA_HOST for each ticket's team, and write its accuracy."""

import csv
import hashlib
import json
import os
import sys
from pathlib import Path

from llama_peers import chat


def main(tickets: str, model: str, report: str) -> None:
    data = Path(tickets).read_bytes()
    rows = list(csv.reader(data.decode().splitlines()))
    accuracy = sum(chat(os.environ["OLLAMA_HOST"], model, text, 1).strip() == team for text, team in rows) / len(rows)
    result = {"suite": "held-out", "tests": hashlib.sha256(data).hexdigest(), "samples": len(rows)}
    Path(report).write_text(json.dumps(result | {"metrics": {"accuracy": accuracy}}) + "\n")
    print(f"accuracy {accuracy:.2f} on {len(rows)} tickets")


main(*sys.argv[1:])
