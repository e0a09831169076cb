#!/usr/bin/env python3
"""Goal: a recovery keeps every record of every copy that it is given, or refuses. Method: a revocation reaches only the
server's copy, all nodes are lost, and the commands of docs/operations/backup-and-recovery.md are typed to the end. The
copies are also reordered, damaged, and mixed with those of another recovery."""

import itertools
import json
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines, commands
from support import SOURCE, check, until

SPLIT_VIEW, NOT_FOUND, REVOKED, LOST = 5, 7, 21, 31
BOTH = "--key=alice --with=bob"
ROLES = "admin+author+approver+deployer"
CHECK = "tally check --environment=production v1"


def follow(machines: Machines, heading: str) -> str:
    return "".join(machines.type(*line) for line in commands("docs/operations/backup-and-recovery.md", heading))


def size(machines: Machines, note: str) -> int:
    path = Path(machines.path("n9", note))
    return int(path.read_text().split("\n")[1]) if path.exists() else 0


def serve(machines: Machines) -> None:
    home = Path(machines.folder("n9"))
    (home / "server.yaml").write_text(
        machines.here(f"""cluster: {json.dumps(machines.environment["TALLY_CLUSTER"].split(","))}
trust: {machines.environment["TALLY_TRUST"]}
state: state
listen: 10.0.8.1:7700
monitoring: 10.0.8.1:7790
access: {{anonymous: full}}
notify: {{targets: [{{name: desk, format: chat, command: [/bin/sh, -c, "cat >>{home}/messages"]}}]}}
""")
    )
    with Path(machines.folder("server"), "log").open("ab") as log:
        machines.nodes["server"] = subprocess.Popen(
            ["tally", "serve", "--config=server.yaml"], cwd=home, env=machines.environment, stdout=log, stderr=log
        )
    until(lambda: machines.ask("n9", "curl -sf http://10.0.8.1:7790/readyz").returncode == 0, "the server is ready")


def await_message(machines: Machines, word: str) -> None:
    until(lambda: machines.ask("n9", f"grep -qi {word} messages").returncode == 0, f"a message with '{word}'")


def lose_the_nodes_after_a_revocation(machines: Machines) -> None:
    machines.environment.update(HOME=machines.folder("n9"), XDG_DATA_HOME=machines.path("n9", "data"))
    machines.type("n1", "tallyd setup --name=n1 --site=rome --address=10.0.0.1")
    machines.type("n9", "tally setup --open-reading --name=acme --policy=small "
                        f"--people=alice:{ROLES},bob:{ROLES} LINE1")
    machines.type("n9", "scp ledger.genesis 10.0.0.1:")
    machines.type("n1", "tallyd run --config=n1.yaml")
    machines.type("n9", "tally cluster status")
    serve(machines)
    for command in (
        f"tally environment register --environment=production --kind=production {BOTH}",
        "mkdir base && echo weights >base/weights && tally base register --key=alice --base=tinyllama-1.1b base",
        "tally model create --key=alice --model=scorer --owner=alice --risk-tier=low",
        "tally export early",
        f"{SOURCE}/cluster/sample-adapter v1 1",
        "tally register --key=alice --model=scorer --version=1 --base=base/tinyllama-1.1b v1",
        "tally request --key=alice --version=scorer/1 --environment=production",
        "tally approve --key=bob --version=scorer/1",
        "tally promote --key=alice --version=scorer/1 --environment=production",
        CHECK,
    ):
        machines.type("n9", command)
    follow(machines, "Save snapshots")
    machines.type("n9", f"tally revoke --version=scorer/1 --cause=safety {BOTH}")
    await_message(machines, "revoked")
    machines.end("n1", signal.SIGKILL)
    machines.end("server")
    machines.type("n9", "cp -r state/log server-log")
    machines.type("n2", "tallyd setup --name=n2 --site=rome --address=10.0.1.1")


def recover(machines: Machines, copies: str, trust: str = "ledger.trust") -> subprocess.CompletedProcess[str]:
    command = f"tally cluster recover --snapshot={copies} --trust={trust} --key=root --out=trial --json LINE2"
    return machines.ask("n9", "rm -rf trial && " + command)


def takes(machines: Machines, copies: str, expected: str, note: str = "checkpoint") -> subprocess.CompletedProcess[str]:
    done = recover(machines, copies)
    check(done.returncode == 0, f"{copies}: {done.stderr}")
    result = json.loads(done.stdout)
    check([one["directory"] for one in result["copies"] if one["taken"]] == [expected], result)
    longest = max(one["size"] for one in result["copies"])
    check(result["size"] == size(machines, f"{expected}/{note}") == longest, result)
    return done


def refuses(machines: Machines, copies: list[str], status: int | None = None, says: str = "") -> None:
    for order in itertools.permutations(copies):
        done = recover(machines, ",".join(order))
        check(done.returncode != 0 and status in (None, done.returncode), f"{order}: {done.returncode} {done.stderr}")
        check(all(f"'{name}'" in done.stderr for name in copies) and says in done.stderr, done.stderr)
        check(not Path(machines.path("n9", "trial", "ledger.genesis")).exists(), "a refusal left a genesis file")


def the_longest_is_taken(machines: Machines) -> None:
    for order in itertools.permutations(["early", "acme-snapshot", "server-log"]):
        takes(machines, ",".join(order), "server-log", "latest")
    # The server's checkpoint may wait for outside witnesses, and an export may have extended its folder.
    machines.type("n9", "for to in waits new extended a,b; do cp -r server-log $to; done; rm new/checkpoint")
    machines.type("n9", "cp early/checkpoint waits && cp extended/latest extended/checkpoint")
    machines.type("n9", "cp early/checkpoint extended/latest")
    for name, note in (("waits", "latest"), ("new", "latest"), ("extended", "checkpoint")):
        takes(machines, "acme-snapshot," + name, name, note)
    check("only one copy" in takes(machines, "a,b", "a,b", "latest").stderr, "nothing asks for further copies")


def the_new_sites_are_judged(machines: Machines) -> None:
    for number, site in (4, "rome"), (8, "oslo"):
        machines.type(f"n{number}", f"tallyd setup --name=n{number} --site={site} --address=10.0.{number - 1}.1")
    command = "rm -rf trial && tally cluster recover --snapshot=early --key=root --out=trial LINE2 LINE4 LINE8"
    text = machines.type("n9", command)
    check("if rome is lost (2 voters): events stop, proofs stop" in text, text)
    check("if oslo is lost (1 voter): events continue, proofs continue" in text, text)
    sites = json.loads(machines.type("n9", command + " --json"))["sites"]
    found = [(loss["site"], loss["voters"], loss["events"], loss["proofs"]) for loss in sites["losses"]]
    check(found == [("rome", 2, "stop", "stop"), ("oslo", 1, "continue", "continue")], sites)


def damage_is_never_silent(machines: Machines) -> None:
    longer = f"states {size(machines, 'server-log/latest')} records"
    for damage in ("rm -r tile/entries", "rm -r tile/0", "sed -i s/scorer/scorex/ tile/entries/*/*"):
        machines.type("n9", f"rm -rf bad && cp -r server-log bad && cd bad && {damage}")
        refuses(machines, ["acme-snapshot", "bad"], says=longer)
        done = takes(machines, "bad,server-log", "server-log", "latest")
        check("'bad' fails" in done.stderr and not json.loads(done.stdout)["copies"][0]["verified"], done.stderr)
    for damage in (": >latest", "sed -i 2s/.*/3/ latest", "rm latest checkpoint"):
        machines.type("n9", f"rm -rf bad && cp -r server-log bad && cd bad && {damage}")
        refuses(machines, ["acme-snapshot", "bad"])
    refuses(machines, ["acme-snapshot", "misspelt"], NOT_FOUND)


def the_guide_keeps_the_revocation(machines: Machines) -> None:
    printed = follow(machines, "Recover the ledger")
    for name, note in (("acme-snapshot", "checkpoint"), ("server-log", "latest")):
        check(f"{name}: {size(machines, f'{name}/{note}')} records" in printed, printed)
    check(machines.ask("n9", CHECK).returncode == REVOKED, "the revoked model may run")
    machines.type("n9", "cp ledger.trust first.trust && tally trust update")
    serve(machines)
    follow(machines, "Acknowledge the loss")
    check(machines.ask("n9", CHECK).returncode == REVOKED, "the revoked model may run after the acknowledgement")
    machines.type("n9", "tally export after && tally snapshot save acme-snapshot --strict")
    until(lambda: size(machines, "state/log/checkpoint") >= size(machines, "after/checkpoint"), "the server follows")
    await_message(machines, "recover")
    machines.type("n9", "test ! -e state/log/lost && mv ledger.trust updated.trust && cp first.trust ledger.trust")
    takes(machines, "server-log,after,early", "after")
    check(recover(machines, "early,server-log,after", "updated.trust").returncode == 0, "older copies are refused")
    for name in ("server", "n5", "n6", "n7"):
        machines.end(name, signal.SIGKILL)


def another_history_is_refused(machines: Machines) -> None:
    """A recovery from the early export is shorter than the copies whose records it dropped."""
    machines.type("n3", "tallyd setup --name=n3 --site=rome --address=10.0.2.1")
    machines.type("n9", "tally cluster recover --snapshot=early --key=root --out=other LINE3")
    machines.type("n9", "scp other/ledger.genesis 10.0.2.1:")
    machines.type("n3", "tallyd run --config=n3.yaml")
    machines.type("n9", "tally cluster status")
    machines.type("n9", "tally export branch")
    check(size(machines, "branch/checkpoint") < size(machines, "server-log/latest"), "the branch is not shorter")
    for name in ("server-log", "after"):
        refuses(machines, ["branch", name], SPLIT_VIEW, "not a prefix")
    takes(machines, "early,branch", "branch")
    check(recover(machines, "branch,server-log", "other/ledger.trust").returncode == LOST, "dropped records are taken")


def main() -> None:
    with Machines() as machines:
        lose_the_nodes_after_a_revocation(machines)
        the_longest_is_taken(machines)
        the_new_sites_are_judged(machines)
        damage_is_never_silent(machines)
        the_guide_keeps_the_revocation(machines)
        another_history_is_refused(machines)


main()
