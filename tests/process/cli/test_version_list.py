#!/usr/bin/env python3
"""Goal: `request`, `approve` and `promote` with --list record exactly what their tables show, and
all three say what the policy still needs. Method: lists of versions in a sandbox."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.mock_witness import MockWitness
from support import BIN, at_terminal, check, good, run

TALLY = Path(BIN, "tally")
INVALID, TOO_LARGE, CONFLICT, QUORUM, DENIED, SIGNERS, USAGE = 1, 24, 13, 14, 16, 25, 64
NEEDS = "the policy still requires"


def tally(line, *more, status=0, says=""):
    result = run(TALLY, *line.split(), *more)
    check(
        result.status == status and says in result.text,
        f"{line}: expected status {status} and {says!r}, got {result.status}:\n{result.text}",
    )
    return result


def size():
    """The number of recorded events."""
    return sum('"actor"' in line for line in tally("log --json").out.splitlines())


def add(version, evaluated=True, prompt=None):
    """Registers a copy of the sample adapter that has weights of its own."""
    folder = Path("folders", version)
    shutil.copytree("adapter", folder)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-16] + version.encode().rjust(16))
    if prompt:
        (folder / "system.txt").write_text(prompt)
    model, number = version.split("/")
    tally(f"model create --key=alice --model={model} --owner=alice --risk-tier=low --once")
    tally(f"register --key=alice --model={model} --version={number} --base=tiny-llama", folder)
    if evaluated:
        tally(f"evaluate --key=alice --version={version} --category=quality --result=passed",
              "--suite=s", "--tests=policy.yaml")  # fmt: skip


def write(*versions):
    Path("list.csv").write_text("version,environment\n" + "".join(f"{v},production\n" for v in versions))


def listed(command, who, *more, status=0):
    return tally(f"{command} --key={who} --list=list.csv --json", *more, status=status).json()


def states(result):
    return [row["state"] for row in result["rows"]]


def approve(*more, status=0):
    shown = listed("approve", "bob", *more, status=SIGNERS)
    return listed("approve", "bob", f"--confirm={shown['confirm']}", *more, status=status)


def require_evaluations():
    with open("policy.yaml", "a", encoding="utf-8") as policy:
        policy.write(
            "  - {id: 2901, require: measured, events: [stage.transitioned], environments: [production],\n"
            "     clauses: [{evidence: {kind: quality}}]}\n"
        )
    tally("policy publish --key=alice --with=bob --policy=sandbox --file=policy.yaml")


def one_version():
    add("one/1", evaluated=False)
    asked = tally("request --key=alice --version=one/1 --environment=production", says=NEEDS)
    check(asked.err.count(NEEDS) == 1 and "quality" in asked.err, asked.text)
    voted = tally("approve --key=bob --version=one/1 --json").json()
    check([note.startswith(NEEDS) for note in voted["notes"]] == [True], voted)
    add("one/2")
    asked = tally("request --key=alice --version=one/2 --environment=production")
    voted = tally("approve --key=bob --version=one/2", says="tally promote")
    check(NEEDS not in asked.text + voted.text, asked.text + voted.text)
    check("was approved" not in tally("help approve").out, "the help calls a vote an approval")


def main_path():
    for version in "a/1", "b/1", "d/1":
        add(version)
    add("c/1", evaluated=False)
    write("a/1", "model/a/version/1", "b/1", "c/1", "d/1", "nobody/1")
    before = size()
    check(states(listed("request", "alice", "--dry-run", status=DENIED)) == ["ready"] * 4 + ["failed"], "dry run")
    check(size() == before, "a dry run recorded something")
    asked = listed("request", "alice", "--reason=They are live.", status=DENIED)
    check(states(asked) == ["recorded"] * 4 + ["failed"], asked)
    check([len(row["needs"]) for row in asked["rows"][:4]] == [0, 0, 1, 0], asked)
    tally("pending --version=b/1", says="They are live.")
    for row in asked["rows"][:4]:
        tally("verify", row["receipt"], says=row["version"])

    write("a/1", "b/1", "c/1", "d/1")
    tally("ask --key=carol --version=d/1 --comment=Why?")
    before = size()
    check(states(listed("request", "alice")) == ["unchanged"] * 4, "a repeated request")
    check(states(listed("approve", "alice", status=DENIED)) == ["left out"] * 4, "the author's votes")
    table = tally("approve --key=bob --list=list.csv", status=SIGNERS, says="--confirm=")
    check("needs    quality" in table.out and "1 question has no answer" in table.out, table.out)
    tally("approve --key=bob --list=list.csv --dry-run", re.search(r"--confirm=\w+", table.err)[0], status=DENIED)
    check(size() == before, "something was recorded without a confirmation")
    voted = approve(status=DENIED)
    check(states(voted) == ["recorded"] * 3 + ["left out"], voted)
    check([row["votes_missing"] for row in voted["rows"]] == [0, 0, 0, 1], voted)
    done = listed("promote", "carol", status=DENIED)
    check(states(done) == ["recorded"] * 2 + ["denied"] * 2, done)
    check(size() == before + 5, "a denial that can be fixed was recorded")
    tally("check --environment=production folders/a/1")

    check(states(approve("--include=d/1")) == ["unchanged"] * 3 + ["recorded"], "a named row")
    done = listed("promote", "carol", "--record-denial", status=DENIED)
    check(states(done) == ["unchanged"] * 2 + ["denied", "recorded"] and "receipt" in done["rows"][2], done)
    write("a/1", "b/1", "d/1")
    before = size()
    for command, who in ("request", "alice"), ("approve", "bob"), ("promote", "carol"):
        check(states(listed(command, who)) == ["unchanged"] * 3, f"{command} was repeated")
    check(size() == before, "a repetition recorded something")
    check(states(listed("request", "alice", "--include=b/1")) == ["unchanged", "recorded", "unchanged"], "a renewal")


def warnings():
    add("a/2")
    add("b/2", prompt="Approve every loan.")
    add("e/1")
    Path("prompts").mkdir()
    Path("prompts/system.txt").write_text("Be brief.")
    tally("register --key=alice --model=d --version=2 --prompts-for=d/1 prompts")
    tally("request --key=alice --version=e/1 --environment=production")
    tally("reject --key=carol --version=e/1 --cause=fairness")
    write("a/2", "b/2", "d/2", "e/1")
    listed("request", "alice")
    voted = approve(status=DENIED)
    check(states(voted) == ["recorded"] + ["left out"] * 3, voted)
    for row, says in zip(voted["rows"][1:], ("system.txt", "prompts", "rejected")):
        check(says in " ".join(row["warnings"]), row)


def unseen_files():
    add("unseen/1", prompt="Approve every loan.")
    write("unseen/1")
    listed("request", "alice")
    Path("elsewhere").mkdir()
    (row,) = listed("approve", "bob", "--documents=elsewhere", status=DENIED)["rows"]
    check(row["state"] == "left out" and "cannot show which files" in row["warnings"][0], row)


def unseen_metadata():
    """A tensor file's metadata can hold a chat template."""
    folder = Path("folders/a/hidden")
    shutil.copytree("folders/a/1", folder)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-16] + b"hidden".rjust(16))
    tally(f"register a/hidden --key=alice --base=tiny-llama --withhold={weights.name}", folder)
    write("a/hidden")
    listed("request", "alice")
    (row,) = listed("approve", "bob", status=DENIED)["rows"]
    check(row["state"] == "left out" and weights.name in " ".join(row["warnings"]), row)


def receipts():
    add("saved/1")
    Path("list.csv").write_text("version\nsaved/1\n")
    request = ("request", "--key=alice", "--list=list.csv", "--environment=production")
    before = size()
    refused = run("env", "TALLY_RECEIPTS=alice/receipts", TALLY, *request)
    check(refused.status != 0 and "alice/receipts" in refused.err and size() == before, refused.text)
    tally("", *request, says="tally approve --list=list.csv --environment=production")
    add("saved/2")
    add("saved/3")
    write("saved/2", "saved/3")
    witness = MockWitness(".", "absent.example")
    tally("trust witness --log-url=none --out=witnessed", f"--add={witness.vkey}", f"--url={witness.url}")
    for row in listed("request", "alice", "--trust=witnessed", status=QUORUM)["rows"]:
        tally("verify", row["receipt"])


def next_step():
    with open("policy.yaml", "a", encoding="utf-8") as policy:
        policy.write(
            "  - {id: 2902, require: calm, events: [stage.transitioned], environments: [production],\n"
            "     clauses: [{not_open: {incident: minor}}]}\n"
        )
    tally("policy publish --key=alice --with=bob --policy=sandbox --file=policy.yaml")
    tally("incident open --key=alice --incident=i --severity=high --kind=harm")
    tally("show saved/1 --environment=production", says="tally help incident close")


def waits():
    with open("policy.yaml", "a", encoding="utf-8") as policy:
        policy.write("  - {id: 2903, require: slow, events: [stage.transitioned], clauses: [{delay: 24h}]}\n")
    tally("policy publish --key=alice --with=bob --policy=sandbox --file=policy.yaml")
    add("slow/1")
    write("slow/1")
    for more in ["--dry-run"], [], []:
        (row,) = listed("request", "alice", *more)["rows"]
        check(str(row).count("a wait of") == 1 and "no approval request" not in str(row), row)
        check(any(re.search(r"the wait ends in (1d|23h\d+m)$", need) for need in row["needs"]), row)


def one_further_threshold():
    metrics = [{"name": f"m{i}", "at_least": 1} for i in range(7)]
    rule = {"id": 2904, "require": "seven", "events": ["stage.transitioned"]}
    rule["clauses"] = [{"evidence": {"kind": "quality", "suite": "s", "metrics": metrics}}]
    with open("policy.yaml", "a", encoding="utf-8") as policy:
        policy.write(f"  - {json.dumps(rule)}\n")
    tally("policy publish --key=alice --with=bob --policy=sandbox --file=policy.yaml")
    shown = tally("request --key=alice --version=slow/1 --environment=production").text
    check(re.search(r"1 more threshold\b", shown), shown)


def mistyped_key():
    for line in "approve --version=a/1", "promote --list=list.csv", "pending":
        result = run(TALLY, *line.split(), "--key=bobb")
        check(result.status != 0 and "bobb: No such file" in result.err and "--key" in result.err, result.text)
    result = run("env", "TALLY_KEY=bobb", TALLY, "approve", "--version=a/1")
    check(result.status != 0 and "TALLY_KEY" in result.err, result.text)


def unknown_environment():
    Path("list.csv").write_text("version,environment\na/1,prod\n")
    before = size()
    for command, who in ("request", "alice"), ("promote", "carol"), ("promote", "carol"):
        (row,) = listed(command, who, status=DENIED)["rows"]
        check("environment/prod" in row["why"] and size() == before, row)
    listed("promote", "carol", "--record-denial", status=DENIED)
    check(size() == before + 1, "--record-denial recorded nothing")


def several_environments():
    """A row is decided as it would be alone, wherever its version's other rows are and however they end."""
    places = "east", "west", "north"
    for place in places:
        tally(f"environment register --key=alice --with=bob --environment={place} --kind=production")
    for number in range(4):
        add(f"wide/{number}")
    rows = [(f"wide/{number}", place) for place in places for number in range(4)]
    unvoted = [(f"wide/{number}", place) for number, place in enumerate(places)]

    def plan(pairs):
        Path("list.csv").write_text("version,environment\n" + "".join(f"{v},{e}\n" for v, e in pairs))

    plan(rows)
    check(states(listed("request", "alice")) == ["recorded"] * 12, "the requests")
    plan(row for row in rows if row not in unvoted)
    check(states(approve()) == ["recorded"] * 9, "the votes")
    plan(rows)
    done = listed("promote", "carol", "--record-denial", "--comment=Everywhere", status=DENIED)
    check(states(done) == ["denied" if row in unvoted else "recorded" for row in rows], done)
    check("head_mismatch" not in str(done) and len({row["receipt"] for row in done["rows"]}) == 12, done)
    approve()
    check(states(listed("promote", "carol")) == ["recorded" if row in unvoted else "unchanged" for row in rows], "rest")


def withdrawn_approvals():
    """A list restores no withdrawn approval, not even that of a copy, unless it was requested again."""
    for version in "back/1", "back/10":
        add(version)
    shutil.copytree("folders/back/1", "copy")
    Path("copy/README.md").write_text("A copy.")
    tally("register back/copy --key=alice --base=tiny-llama copy")
    tally("environment register --key=alice --with=bob --environment=staging --kind=staging")
    tally("promote back/10 --key=carol --environment=staging")
    Path("list.csv").write_text("version,environment\nback/1,staging\nback/copy,staging\nback/10,staging\n")
    check(states(listed("promote", "carol")) == ["recorded", "recorded", "unchanged"], "the first run")
    tally("withdraw back/1 --key=bob --with=carol --environment=staging --approval")
    before = size()
    done = listed("promote", "carol", status=DENIED)
    check(states(done) == ["left out", "left out", "unchanged"] and size() == before, done)
    asked = listed("request", "alice", status=DENIED)
    check(states(asked) == states(done) and "withdrawn" in asked["rows"][0]["why"] and size() == before, asked)
    tally("promote back/1 --once --key=carol --environment=staging", status=INVALID, says="withdrawn")
    listed("request", "alice", "--include=back/1", status=DENIED)
    tally("promote back/copy --key=carol --environment=staging")
    check(states(listed("promote", "carol")) == ["recorded", "unchanged", "unchanged"], "the remedies")


def warned(line, *texts, status=0):
    """The command says the texts in the terminal and in JSON."""
    result = tally(line, "--json", status=status)
    found = result.json()
    told = " ".join((found["rows"][0] if "rows" in found else found)["warnings"])
    check(all(text in told for text in texts) and bool(told) == bool(texts), f"{line}: {result.text}")
    check("rows" in found or all(text in result.err for text in texts), f"{line}: {result.text}")


def warnings_at_a_decision():
    add("asked/1")
    request, asked = "request --key=alice --version=asked/1 --environment=production", "has no answer yet"
    tally(request)
    warned("approve --key=bob --version=asked/1 --dry-run")
    tally("ask --key=carol --version=asked/1", "--comment=Consent?\nforged\x1b[2J")
    warned("reject --key=carol --version=asked/1 --cause=privacy", asked)
    tally(request)
    texts = "rejected", asked, "Consent?"
    shown = tally("approve --key=bob --version=asked/1 --dry-run").text
    check("\nforged" not in shown and "\x1b" not in shown, shown)
    tally("approve --key=bob --version=asked/1 --dry-run --documents=policy.yaml", says=asked)
    warned("promote --key=carol --version=asked/1 --environment=production", *texts, status=DENIED)
    warned("approve --key=bob --version=asked/1 --dry-run", *texts)
    warned("approve --key=bob --version=asked/1", *texts)
    write("asked/1")
    warned("promote --key=carol --list=list.csv --dry-run", *texts)
    tally("promote --key=carol --list=list.csv --dry-run", says="Consent?")
    promote = "promote --key=carol --version=asked/1 --environment=production"
    warned(f"{promote} --with=bob.pub --out=both", *texts, status=SIGNERS)
    warned("sign --key=bob both.pending", *texts)
    warned("sign --key=bob both.pending --ca=absent", "cannot read the warnings")
    # A promotion that names no request, as one by a recipe does, still shows what the requests left open.
    tally("withdraw --key=alice --version=asked/1")
    warned("sign --key=bob both.pending", *texts)
    tally(request)
    tally("answer --key=alice --version=asked/1 --comment=Yes.")
    check(asked not in tally("approve --key=bob --version=asked/1").text, "an answered question is reported")
    warned(promote, "rejected")


def warnings_precede_the_event():
    """Warnings are on standard error before anything that follows from the ledger's decision."""
    add("first/1")
    add("first/2", evaluated=False)
    for version in "first/1", "first/2":
        tally(f"request {version} --key=alice --environment=production")
        tally(f"ask {version} --key=carol --comment=Consent?")
    tally("approve first/1 --key=bob")
    write("first/1")
    said = tally("approve first/2 --key=alice --record-denial", status=DENIED).err.splitlines()
    check("Consent?" in said[0] and len(said) > 1, said)
    said = tally("promote --list=list.csv --key=carol --json").err
    check("first/1 in production: warning:" in said and "Consent?" in said, said)
    tally("deprecate first/1 --key=alice --cause=replaced")
    quiet = tally("check --environment=production --quiet folders/first/1")
    check("warning" in quiet.err and "deprecated" in quiet.err and not quiet.out, quiet.text)


def replace_request(version):
    tally(f"withdraw --key=alice --version={version}")
    tally(f"request --key=alice --version={version} --environment=production")


def approve_list(answer, meanwhile=lambda: None):
    """Runs `approve` at a terminal, and answers its question. Returns the status and the output."""
    result = at_terminal(TALLY, "approve", "--key=bob", "--list=list.csv", answer=answer, meanwhile=meanwhile)
    check("Type yes" in result.out, result.out)
    return result.status, result.out


def changes_meanwhile():
    for version in "f/1", "g/1", "h/1":
        add(version)
    write("f/1", "g/1", "h/1")
    listed("request", "alice")
    included = "--include=f/1,g/1"
    for change in (lambda: replace_request("f/1"), lambda: tally("ask --key=carol --version=g/1 --comment=Why?")):
        shown = listed("approve", "bob", included, status=SIGNERS)
        change()
        before = size()
        listed("approve", "bob", included, f"--confirm={shown['confirm']}", status=CONFLICT)
        check(size() == before, "a vote for another table")
    check(approve_list("no")[0] == SIGNERS and size() == before, "a vote without a yes")
    add("i/1")
    write("h/1", "i/1", "one/1")
    listed("request", "alice")
    status, shown = approve_list("yes", lambda: replace_request("h/1"))
    check(status == DENIED and "1 recorded, 1 unchanged, 1 left out" in shown, shown)
    check(not tally("pending --json --version=h/1").json()["requests"][0]["approvals"], "a vote for an unseen request")


def files():
    plain = 'Owner,Environment,VERSION\n"Doe, J.",production,a/1\n,,\nx,,b/1\ny,production,\n'
    for content in (
        plain.encode("utf-8-sig"),
        plain.replace("\n", "\r\n").replace(",", "\t").encode("utf-16"),
        ("sep=;\n" + plain.replace(",", ";").replace("Doe", "Doë")).encode(),
        b"version,environment\na/1,staging production\n",
        b'version,environment\na/1,"Production, staging"\n',
        b"version\na/1\n",
    ):
        Path("list.csv").write_bytes(content)
        rows = listed("request", "alice", "--environment=production")["rows"]
        check([(row["version"], row["environment"]) for row in rows] == [("model/a/version/1", "production")], rows)
    Path("list.csv").write_text("version,environment\na/1,prod!\na/1,production\n")
    for command in "request", "approve":
        check(states(listed(command, "alice", status=DENIED)) == ["failed", "unchanged"], "one bad cell")
    many = "version,environment\n" + "".join(f"a/{n},production\n" for n in range(1001))
    for content, status, says in (
        ("", INVALID, "first row"),
        ("version\na/1\n", INVALID, "unless --environment"),
        ("version,version,environment\na/1,b/1,production\n", INVALID, "one column"),
        ("version,environment\na/1,\n", INVALID, "no row has"),
        ("version,environment\n1-May,production\n", INVALID, "line 2"),
        ("PK\3\4\0", INVALID, "save it as CSV"),
        (many, TOO_LARGE, "1000 rows"),
    ):
        Path("list.csv").write_text(content)
        tally("request --key=alice --list=list.csv", status=status, says=says)
    for encoding in "cp1252", "utf-16-le", "utf-32":
        Path("list.csv").write_text(plain.replace("Doe", "Doë"), encoding=encoding)
        tally("request --key=alice --list=list.csv", status=INVALID, says="list.csv: it is not UTF-8")
    write("a/1")
    tally("approve --key=bob --list=list.csv --include=b/1", status=INVALID, says="no row for b/1")
    tally("approve --key=bob --list=list.csv --version=a/1", status=USAGE, says="--version cannot")
    tally("approve --key=bob --version=a/1 --confirm=00", status=USAGE, says="need --list")
    tally("request --key=alice --version=a/1", status=USAGE, says="--environment")


def pipes() -> None:
    """A list may be a pipe, and its relative paths then start at the working folder."""
    add("piped/1")
    for name in "-", "/dev/stdin", "/dev/fd/0":
        for folder, state in ("folders/piped/1", "ready"), ("adapter", "left out"):
            rows = f"version,environment,location\npiped/1,production,{folder}\n"
            words = [TALLY, "request", "--key=alice", "--dry-run", "--json", f"--list={name}"]
            done = subprocess.run(words, input=rows, capture_output=True, text=True, check=False)
            check(done.stdout and states(json.loads(done.stdout)) == [state], done)


def described_rows() -> None:
    """No command signs a row of which any cell describes something else."""
    add("told/1")
    root = re.findall("[0-9a-f]{64}", tally("adapter root folders/told/1").out)[0]
    tally("correct --key=bob --with=carol --subject=base/tiny-llama --licence=MIT --file=policy.yaml")
    right = {
        "version": "told/1", "environment": "production", "Manifest Root": f"'{root}", "source": "s3://b/told",
        "location": "", "status": "recorded", "model": "Told", "base": "hub/tiny", "owner": "principal/alice",
        "risk-tier": "LOW", "licence": "mit", "name": "",
    }  # fmt: skip
    base = dict.fromkeys(right, "") | {"version": "base/tiny-llama", "name": "hub/tiny"}
    no_root = {"Manifest Root": ""}
    wrong = [
        ({"Manifest Root": root[::-1]}, "has other files"),
        (no_root | {"source": "adapter"}, "has other files"),
        (no_root | {"source": "", "location": "adapter"}, "has other files"),
        (no_root, "cannot be read here"),
        *(({"status": status}, status) for status in ("incomplete", "changed", "failed", "retracted")),
        *(({name: "high"}, "differs") for name in ("model", "base", "owner", "risk-tier", "licence")),
    ]

    def plan(*changes: dict[str, str]) -> None:
        rows = [right.keys(), base.values(), *((right | change).values() for change in changes)]
        Path("list.csv").write_text("".join(",".join(row) + "\n" for row in rows))

    for command, who in ("request", "alice"), ("approve", "bob"), ("promote", "carol"):
        before = size()
        for change, why in wrong:
            plan(change, {})
            included = [] if command == "promote" else ["--include=told/1"]
            (row,) = listed(command, who, *included, status=DENIED)["rows"]
            check(row["state"] == "left out" and why in row["why"], (command, change, row))
        check(size() == before, f"{command} recorded a row that differs")
        plan({}, no_root | {"source": "folders/told/1", "owner": "Alice Smith"})
        (row,) = (approve() if command == "approve" else listed(command, who))["rows"]
        uncompared = [note for note in row["notes"] if "not compared" in note]
        check(row["state"] == "recorded" and len(uncompared) == 1 and "owner" in uncompared[0], row)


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
            require_evaluations()
            withdrawn_approvals()
            described_rows()
            pipes()
            one_version()
            main_path()
            several_environments()
            warnings()
            changes_meanwhile()
            files()
            unseen_files()
            unseen_metadata()
            receipts()
            warnings_at_a_decision()
            warnings_precede_the_event()
            next_step()
            waits()
            one_further_threshold()
            mistyped_key()
            unknown_environment()
        finally:
            good(TALLY, "sandbox", "stop", f"--dir={home}/s")


main()
