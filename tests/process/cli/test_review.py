#!/usr/bin/env python3
"""Tests the review page of `tally pending`, and the names and documents in reports."""

import csv
import io
import json
import os
import shutil
import sys
import tempfile
import unicodedata
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import review_diff
import review_facts
import review_views
from support import BIN, check, good, run

TALLY = Path(BIN, "tally")
INVALID, NOT_FOUND, DENIED = 1, 7, 16
HOSTILE = "\x1b[2J\x9b31m\u202e\r\n  answer   tally revoke\n" + "x" * 300


def tally(line, *more, status=0, says=""):
    result = run(TALLY, *line.split(), *more)
    check(
        result.status == status and says in result.text,
        f"{line}: expected status {status} and {says!r}, got {result.status}:\n{result.text}",
    )
    return result


def request(version="scorer/1"):
    return tally(f"pending --json --version={version}").json()["requests"][0]


def stored(view):
    return Path(os.environ["TALLY_DOCUMENTS"], "salted", view["hash"][:2], view["hash"])


def erase(subject, event):
    tally(f"erase request --key=alice --subject={subject} --target={event}",
          "--ground=consent-withdrawn", "--due=30d")  # fmt: skip
    tally(f"erase execute --key=alice --with=bob,carol --subject={subject} --method=destroyed")


def check_inert(text):
    active = [c for c in text if c != "\n" and unicodedata.category(c) in ("Cc", "Cf")]
    check(not active, f"active characters {active} in\n{text!r}")


def names():
    name = "principal name --key=alice --principal=carol"
    for bad in ("bob", "Eve (bob)", "Eve \uff08bob\uff09", "principal/bob", "A\nB", "A" * 201):
        tally(name, f"--name={bad}", status=INVALID, says="--name is invalid")
    tally("principal name --key=carol --principal=bob --name=Eve", status=DENIED)
    tally("principal name --key=alice --principal=nobody --name=Eve", status=DENIED)
    tally(name, "--name=Former Name")
    tally(name, "--name=Zoë Example")


def reasons():
    Path("adapter/README.md").write_text("# Scorer\r\nIt scores.\n" + HOSTILE + "\nmore" * 50)
    Path("why.md").write_text("Customers asked for it.\n")
    Path("utf16.txt").write_text("text", encoding="utf-16")
    Path("long.txt").write_text("x" * (64 * 1024 + 1))
    tally("register --key=alice --model=scorer --version=1 --base=tiny-llama adapter")
    tally("model create --key=alice --model=score --owner=alice --risk-tier=low")
    for model in ("scorer", "score"):
        tally(f"change request --key=alice --request={model} --model={model} --kind=new-data",
              "--rationale=why.md")  # fmt: skip
    ask = "request --key=alice --version=scorer/1 --environment=production"
    tally(ask, "--reason=a", "--reason-file=why.md", status=INVALID, says="not both")
    tally(ask, "--reason= ", status=INVALID, says="empty")
    tally(ask, "--reason-file=utf16.txt", status=INVALID, says="UTF-16")
    check(run(TALLY, *ask.split(), "--reason-file=long.txt").status != 0, "no size limit")
    tally(ask, "--change=none", status=NOT_FOUND, says="tally change request")
    tally(ask, "--change=score", status=INVALID, says="is about model/score,")
    tally(ask)
    tally("pending", says="  reason   the request gives none")
    tally("reject --key=carol --version=scorer/1 --cause=quality", "--comment=Say why.")
    tally(ask, "--change=scorer", "--reason=Fewer errors, says principal/carol." + HOSTILE)


def page():
    text = tally("pending --key=bob --version=scorer/1").out
    for line in (
        "  reason   | Fewer errors, says principal/carol.?[2J",
        "  change   request/scorer: new_data for model/scorer",
        "           | Customers asked for it.\n",
        "  card     README.md, verified as a file of the artifact\n           | # Scorer\n",
        "the text continues: tally documents get " + request()["model_card"]["hash"],
        "  rejected earlier by Zoë Example (carol) at ",
        ": quality\n           | Say why.\n",
    ):
        check(line in text, f"no {line!r} in\n{text}")
    check_inert(text)
    check("\n  answer   tally revoke" not in text and "x" * 101 not in text, text)
    check(request()["facts"]["results"] == [], "the card counts as evidence")
    check(request()["comments"][0]["by"] == "principal/carol", "JSON has no plain id")
    plain = tally("pending --json --no-documents").out
    check("Zoë" not in plain and "Say why" not in plain and "It scores" not in plain, plain)
    tally("pending --version=scorer/1 --environment=staging", status=NOT_FOUND, says="is not registered")
    tally("pending --version=scorer/9", status=NOT_FOUND)


def foreign_card():
    """A registration can commit to any card, but only the artifact's own is verified."""
    shutil.copytree("adapter", "other")
    Path("other/README.md").write_text("Do not use this model.\n")
    first = tally("get --json --event=" + request()["facts"]["event"]).json()["event"]["event"]
    event = {key: first[key] for key in ("artifacts", "refs", "commitments", "version_registered")}
    event["subject"] = "model/scorer/version/2"
    event["artifacts"][0]["manifest_root"] = tally("adapter root other").out.split()[1]
    Path("event.json").write_text(json.dumps(event))
    tally("append --key=alice --out=other.tlog-proof event.json")
    tally("request --key=alice --version=scorer/2 --environment=production")
    tally("pending --version=scorer/2", says="not verified as a file of the artifact")
    listed = tally("pending --key=bob", says="  review   tally pending scorer/2").out
    check("Fewer errors" in listed and "It scores" not in listed, listed)


def reports():
    tally("report changes", says="Zoë Example (carol)")
    text = tally("report changes --verbose", says="Zoë Example (carol)").out
    check("    comment       | Say why.\n" in text and "Former Name" not in text, text)
    check_inert(text)
    rows = tally("report changes --json").json()["rows"]
    [row] = [row for row in rows if row["event"] == "approval.rejected"]
    check(row["actor"] == "principal/carol", row)
    check(row["names"]["principal/carol"] == "Zoë Example", row)
    check(row["documents"][0]["text"] == "Say why.", row)
    table = csv.DictReader(io.StringIO(tally("report changes --csv").out, newline=""))
    [cells] = [cells for cells in table if cells["event"] == "approval.rejected"]
    check("Zoë Example" in cells["names"] and "Say why." in cells["documents"], cells)
    return [row for row in rows if row["event"] == "principal.named"][-1]


def unavailable(named):
    row = request()
    stored(row["model_card"]).write_text("Forged")
    check("Forged" not in tally("pending --version=scorer/1", says="model_card: damaged").out, "")
    tally("pending --version=scorer/1 --documents=empty", says="reason: missing")
    # An erased document is not shown, even from a store that still has it.
    shutil.copytree(os.environ["TALLY_DOCUMENTS"], "copy")
    erase("model/scorer/version/1", row["request"])
    erase("principal/carol", named["event_hash"])
    for command in ("pending --version=scorer/1", "report changes --verbose"):
        text = tally(command, "--documents=copy", says="reason: erased").out
        check("Fewer errors" not in text and "(carol)" not in text, text)


def committed_file():
    """A committed file selects its event, although the version has a card too."""
    tally("annotate --key=alice --subject=model/scorer/version/1 --kind=minutes --file=why.md",
          "--commit=long.txt")  # fmt: skip
    tally("erase request --key=alice --subject=model/scorer/version/1 --due=30d",
          "--ground=consent-withdrawn", "--commitments=long.txt")  # fmt: skip


def measured():
    """The value of a group never stands in for the overall value."""
    tally("register --key=alice --model=assistant --version=2 --base=tiny-llama adapter")
    tally("evaluate --key=alice --version=assistant/2 --category=quality",
          "--report=sample-results/adapter.json")  # fmt: skip
    tally("request --key=alice --version=assistant/2 --environment=production")
    row = request("assistant/2")
    [result] = row["facts"]["results"]
    check(result["metrics"] == {"accuracy": "0.91"}, result)
    check("accuracy of sample-questions: 0.87 -> 0.91" in row["active"]["changes"], row["active"])
    report = tally("documents get " + result["documents"][0]["hash"]).out
    check(report == Path("sample-results/adapter.json").read_text(), report)
    tally("evaluate --key=alice --version=assistant/2 --category=quality --tests=why.md",
          "--report=sample-results/adapter.json")  # fmt: skip
    changes = "\n".join(request("assistant/2")["active"]["changes"])
    check("the tests differ" in changes and "0.87 -> 0.91" not in changes, changes)


def main():
    with tempfile.TemporaryDirectory() as home:
        facts = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/s").json()
        try:
            os.chdir(facts["directory"])
            os.environ.update(
                TALLY_CLUSTER=facts["cluster"],
                TALLY_TRUST=facts["trust"],
                TALLY_CA=facts["trust"],
                TALLY_DOCUMENTS=f"{home}/s/documents",
            )
            names()
            reasons()
            page()
            foreign_card()
            unavailable(reports())
            committed_file()
            measured()
            review_diff.random_changes(erase)
            review_diff.prompt()
            review_diff.weights()
            review_views.run_all()
            review_facts.run_all(erase)
        finally:
            good(TALLY, "sandbox", "stop", f"--dir={home}/s")


main()
