#!/usr/bin/env python3
"""Goal: a new trust file requires verified answers if its ledger has status proofs, and no command that derives a file
from it drops that or any other requirement. Method: every such command runs on a ledger at level 2, and again at
level 3."""
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import Cluster, check, good, run

LINE = "# tally-require verified-answers\n"
KEY = "requires_verified_answers"


def derive(cluster: Cluster, trust: pathlib.Path, name: str) -> dict[str, bool]:
    """Run each command on `trust`, and return whether its result has the requirement."""
    folder = pathlib.Path(cluster.path(name))
    folder.mkdir()
    ca = "--ca=" + cluster.env["TALLY_CA"]
    log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], ca]
    good("tally", "snapshot", "save", "--cluster=" + cluster.env["TALLY_CLUSTER"], ca, f"--trust={trust}",
         str(folder / "snapshot"))
    node = good("tallyd", "setup", "--name=n9", "--site=paris", "--address=127.0.0.1", cwd=folder).out.strip()
    commands = {
        "update": ["trust", "update", f"--trust={trust}", *log],
        "witness": ["trust", "witness", f"--trust={trust}", "--log-url=https://log.example"],
        "new": ["trust", f"--old={trust}", *log],
        "recover": ["cluster", "recover", f"--trust={trust}", f"--snapshot={folder}/snapshot",
                    "--key=" + cluster.key("root"), node],
    }
    found = {}
    for what, command in commands.items():
        shown = good("tally", *command, f"--out={folder / what}", "--json").json()
        found[what] = shown[KEY]
        check(pathlib.Path(shown["trust"]).read_text().count(LINE) == shown[KEY], f"{what} misreports its file")
    return found


def other_requirements(cluster: Cluster, plain: pathlib.Path) -> None:
    """Nothing contacts the URLs."""
    trust = pathlib.Path(cluster.path("demanding"))
    log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"]]
    good("tally", "trust", "update", f"--trust={plain}", "--expires=400d", f"--out={trust}", *log)
    line = good("tally", "witness", "init", "--name=audit.example/w", f"--trust={trust}", cluster.path("w")).out
    good("tally", "trust", "witness", f"--trust={trust}", "--add=" + line.strip(), "--url=https://w.example",
         "--log-url=https://log.example")
    good("tally", "trust", "documents", f"--trust={trust}", "https://tally.example/")
    trust.write_text("# tally-future setting\n" + trust.read_text())
    kept = r"^(?:# tally-future|# tally-documents|# tally expires|witness \S+ audit|group outside|group both|quorum).*"
    wanted = sorted(re.findall(kept, trust.read_text(), re.MULTILINE))
    check(len(wanted) == 7, str(wanted))
    derive(cluster, trust, "d")
    for name in "update", "witness", "new", "recover/ledger.trust":
        text = pathlib.Path(cluster.path("d", name)).read_text()
        check(sorted(re.findall(kept, text, re.MULTILINE)) == wanted, f"{name} lacks a requirement:\n{text}")
        check(re.search(r"^log \S+ https://log.example", text, re.MULTILINE), f"{name} lacks the log's URL")
        check("# tally checkpoint" in text, f"{name} lacks a saved checkpoint")
    node = good("tallyd", "setup", "--name=n8", "--address=127.0.0.1", cwd=cluster.path("d")).out.strip()
    said = good("tally", "cluster", "recover", f"--trust={trust}", "--snapshot=snapshot",
                "--key=" + cluster.key("root"), node, cwd=cluster.path("d")).out
    for words in "at https://w.example", "tally witness accept --recovery=", "`rate_limits`", "anyone can read":
        check(words in said, f"the operator is not told '{words}':\n{said}")

    trust.write_text(re.sub(r"expires \d+", "expires 1", trust.read_text()))
    done = good("tally", "trust", f"--old={trust}", f"--out={trust}.endless", *log)
    check("has no expiry" in done.text, "the expiry is dropped silently")
    good("tally", "trust", f"--old={trust}", f"--out={trust}.renewed", "--expires=400d", *log)
    good("tally", "trust", "update", f"--trust={trust}.renewed", *log)
    check("# tally expires" in pathlib.Path(f"{trust}.renewed").read_text(), "the renewed file has no expiry")
    soon = pathlib.Path(f"{trust}.soon")
    good("tally", "trust", f"--old={trust}", f"--out={soon}", "--expires=1d", *log)
    for ending in "\n", "\r\n":
        soon.write_text(soon.read_text(), newline=ending)
        said = good("tally", "trust", "update", f"--trust={soon}", *log).text
        check("expires at" in said, f"no warning for lines that end with {ending!r}:\n{said}")


def main() -> None:
    with Cluster(nodes=1) as cluster:
        check(pathlib.Path(cluster.env["TALLY_TRUST"]).read_text().startswith(LINE), "a new file lacks the line")
    with Cluster(nodes=1, options=["--feature-level=2"]) as cluster:
        plain, strict = pathlib.Path(cluster.env["TALLY_TRUST"]), pathlib.Path(cluster.path("strict"))
        before = plain.read_text()
        check(LINE not in before, "a ledger without status proofs requires them")
        shown = good("tally", "trust", "require", f"--trust={plain}", f"--out={strict}", "--json").json()
        check(shown["added"], "the command did not report the addition")
        check(plain.read_text() == before and strict.read_text() == LINE + before, "other lines changed")
        for text in (before, LINE + before, before + LINE, before.rstrip()):
            strict.write_text(text)
            good("tally", "trust", "require", f"--trust={strict}")
            check(strict.read_text() == LINE + before, "the line is not first, or appears twice")
        typo = pathlib.Path(cluster.path("typo"))
        typo.write_text("# tally-require verified-answer\n" + before)
        done = run("tally", "trust", "require", f"--trust={typo}")
        check(done.status == 2 and "line 1: unknown requirement" in done.text, done.text)

        found = derive(cluster, plain, "a")
        check(found.pop("recover"), "a recovery raises the level, but its file lacks the requirement")
        check(not any(found.values()), "a requirement that level 2 cannot meet")
        check(all(derive(cluster, strict, "b").values()), "the log's level removed the requirement")
        done = cluster.tally("cluster", "upgrade", "--key=" + cluster.key("admin"),
                             "--out=" + cluster.path("receipt"))
        check(done.status == 0, done.text)
        found = derive(cluster, plain, "c")
        check(found == {"update": False, "witness": False, "new": True, "recover": True}, str(found))
        other_requirements(cluster, plain)


main()
