#!/usr/bin/env python3
"""Goal: a node that cannot apply a block stays up, gives no yes, and loses no acknowledged event.

Method: three nodes get faults that pass the leader's trial. First all are stuck, and a corrected program frees them.
Then they become stuck one after another, and the ledger is recovered with a revocation that no checkpoint covers.
"""

import itertools
import json
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from runner import mock_node
from runner.mock_node import Answer, Question
from support import SOURCE, check, until

MALFORMED, SPLIT_VIEW, NOT_LEADER, TIMEOUT, STALE, REVOKED = 2, 5, 8, 10, 17, 21
ROOT_SIZE = 32
NODES = ("n1", "n2", "n3")
BOTH = "--key=alice --with=bob"
ROLES = "admin+author+approver+deployer"
CHECK = "tally check --environment=production v1"
CREATE = "tally model create --key=alice --owner=alice --risk-tier=low --model="
RECOVER = "rm -rf recovered && tally cluster recover --key=root LINE5 --snapshot="


def address(name: str) -> str:
    return f"10.0.{int(name[1]) - 1}.1"


def only(name: str) -> str:
    return f" --cluster=tls+tcp://{address(name)}:7500"


def log(machines: Machines, name: str) -> str:
    return Path(machines.path(name, "log")).read_text()


def monitor(machines: Machines, name: str, page: str) -> str:
    return machines.ask("n9", f"curl -s http://{address(name)}:7600/{page}").stdout


def status(machines: Machines) -> dict[str, Any]:
    return dict(json.loads(machines.ask("n9", "tally cluster status --json --timeout=1").stdout or "{}"))


def start(machines: Machines, name: str, faults: str = "") -> None:
    """Start or restart a node. Without faults, it runs the real program."""
    if name in machines.nodes:
        machines.end(name, signal.SIGKILL)
    with Path(machines.path(name, "log")).open("wb") as file:
        machines.nodes[name] = subprocess.Popen(
            ["tallyd_faults" if faults else "tallyd", "run", f"--config={name}.yaml"],
            cwd=machines.path(name),
            env={**machines.environment, "TALLY_FAULT_RULES": faults},
            stdout=file,
            stderr=file,
        )


def await_stuck(machines: Machines, name: str, model: str) -> None:
    until(lambda: 'trouble{reason="apply_failed"} 1' in monitor(machines, name, "metrics"), f"{name} is stuck")
    check(f"type=model.created subject=model/{model} " in log(machines, name), "the log does not name the event")
    check("cannot apply block" in monitor(machines, name, "readyz"), f"{name} is ready")
    check("is alive" in monitor(machines, name, "livez"), f"{name} is not alive")
    check(machines.nodes[name].poll() is None, f"{name} has exited")
    check(not list(Path(machines.path(name)).glob("*/db.damaged-*")), f"{name} has rebuilt its database")


def send_fatal(machines: Machines, model: str, name: str) -> None:
    """Send an event that nobody can acknowledge, until it has reached the node."""

    def failed() -> bool:
        check(machines.ask("n9", f"{CREATE}{model} --timeout=1").returncode != 0, "the event was acknowledged")
        return "apply_failed" in log(machines, name)

    until(failed, f"apply fails on {name}")


def set_up(machines: Machines) -> None:
    machines.environment.update(HOME=machines.folder("n9"), XDG_DATA_HOME=machines.path("n9", "data"))
    for name in (*NODES, "n5"):
        machines.type(name, f"tallyd setup --name={name} --site={name} --address={address(name)}")
        machines.type(name, f"echo watch: {address(name)}:7600 >>{name}.yaml")
    machines.type("n9", "tally setup --open-reading --name=acme --policy=small "
                        f"--people=alice:{ROLES},bob:{ROLES} LINE1 LINE2 LINE3")
    for name, kind in zip(NODES, ("error", "assert", "unreadable"), strict=True):
        machines.type("n9", f"scp ledger.genesis {address(name)}:")
        start(machines, name, f"{kind}:apply:fatal")
    for command in (
        "tally cluster status",
        f"tally environment register --environment=production --kind=production {BOTH}",
        "mkdir base && echo weights >base/weights && tally base register --key=alice --base=tinyllama-1.1b base",
        CREATE + "scorer",
        f"{SOURCE}/cluster/sample-adapter v1 1",
        "tally register --key=alice --model=scorer --version=1 --base=base/tinyllama-1.1b v1",
        "tally request --key=alice --version=scorer/1 --environment=production",
        "tally approve --key=bob --version=scorer/1",
        "tally promote --key=alice --version=scorer/1 --environment=production",
        CHECK + " --cache=cache --max-age=1h --json >yes.json",
        CREATE + "acknowledged --ack=committed",
    ):
        machines.type("n9", command)


def all_are_stuck(machines: Machines) -> None:
    send_fatal(machines, "fatal", "n1")
    for name in NODES:
        await_stuck(machines, name, "fatal")
    check("error=E_FAULT" in log(machines, "n2") and "error=E_CORRUPT" in log(machines, "n3"), "the causes are wrong")
    start(machines, "n3", "unreadable:apply:fatal")
    await_stuck(machines, "n3", "fatal")
    why = "not accepted: n1, n2, n3 cannot apply a committed block"
    until(lambda: status(machines).get("why") == why, "the status")
    for name in NODES:
        records = machines.type("n9", "tally log --timeout=2" + only(name))
        check("model/acknowledged" in records, f"{name} lacks a record")
    refused = machines.ask("n9", CHECK + " --timeout=1")
    check(refused.returncode == TIMEOUT, refused)
    machines.type("n9", CHECK + " --timeout=1 --cache=cache --max-age=1h")
    expired = machines.ask("n9", CHECK + " --timeout=1 --cache=cache --max-age=1s")
    check(expired.returncode in (TIMEOUT, STALE), expired)


def ask_n1(machines: Machines, form: mock_node.Message, *, fresh: bool = False) -> mock_node.Message:
    """Send a check of the approved version, with the fields of `form`, and return the Response."""
    root = bytes.fromhex(json.loads(Path(machines.path("n9", "yes.json")).read_text())["manifest_root"])
    question = mock_node.encode({Question.ROOT: root, Question.ENVIRONMENT: b"production", **form})
    request = {mock_node.CHECK: question, **({mock_node.FRESH: 1} if fresh else {})}
    return mock_node.forward(machines.here(f"tls+tcp://{address('n1')}:7500"), request)


def only_a_no_is_served(machines: Machines) -> None:
    for form, fresh in itertools.product(({}, {Question.PROOF: 1}, {Question.WAIT_MS: 50}), (False, True)):
        response = ask_n1(machines, form, fresh=fresh)
        check(response.get(mock_node.CODE) == NOT_LEADER, (form, fresh, response))
    response = ask_n1(machines, {Question.ROOT: b"x" * ROOT_SIZE})
    check(Answer.STATUS in mock_node.decode(response[mock_node.CHECKED]), response)


def a_corrected_program_continues(machines: Machines) -> None:
    for name in NODES:
        start(machines, name)
    for name in NODES:
        until(lambda name=name: "is ready" in monitor(machines, name, "readyz"), f"{name} is ready")
        check("apply_resumed" in log(machines, name), f"{name} does not report that it continues")
    machines.type("n9", CHECK)
    check(Answer.STATUS not in mock_node.decode(ask_n1(machines, {})[mock_node.CHECKED]), "the answer is not yes")
    records = machines.type("n9", "tally log")
    check("model/acknowledged" in records and "model/fatal" in records, records)


def healthy_nodes_continue(machines: Machines) -> None:
    for name, model in zip(NODES, ("first", "second", "third"), strict=True):
        start(machines, name, f"error:apply:{model}")
    until(lambda: machines.ask("n9", "tally cluster transfer n1 --key=alice").returncode == 0, "n1 leads")
    machines.type("n9", CREATE + "first")
    await_stuck(machines, "n1", "first")
    machines.type("n9", CREATE + "later" + only("n1"))
    printed = machines.type("n9", "tally cluster status")
    check("cannot apply the model.created event" in printed and "corrected tallyd on n1" in printed, printed)
    machines.type("n9", CREATE + "second --ack=committed")
    await_stuck(machines, "n2", "second")
    machines.type("n9", f"tally revoke --version=scorer/1 --cause=safety --ack=committed {BOTH}")
    refused = machines.ask("n9", CHECK + " --timeout=3" + only("n1"))
    check(refused.returncode == REVOKED, refused)
    send_fatal(machines, "third", "n3")
    await_stuck(machines, "n3", "third")


def end_of_revocation(tail: bytes) -> int:
    at = ROOT_SIZE
    while b"scorer/version/1" not in tail[:at]:
        check(at < len(tail), "the tail lacks the revocation")
        at += 2 + int.from_bytes(tail[at : at + 2], "big")
    return at


def split_records(bundle: bytes) -> list[bytes]:
    records = []
    while bundle:
        size = 2 + int.from_bytes(bundle[:2], "big")
        records.append(bundle[:size])
        bundle = bundle[size:]
    return records


def with_older_checkpoint(snapshot: Path, count: int) -> bytes:
    """Return the tail of `count` records as it would be if it had been saved for a checkpoint two records earlier."""
    bundle = max((path.read_bytes() for path in snapshot.glob("**/entries/000.p/*")), key=len)
    tail = (snapshot / "tail").read_bytes()[ROOT_SIZE:]
    return bytes(ROOT_SIZE) + b"".join(split_records(bundle)[-2:] + split_records(tail)[-count:])


def a_recovery_keeps_the_revocation(machines: Machines) -> None:
    save = "tally snapshot save saved --timeout=4" + only("n2")  # n1 has an older checkpoint, which cannot update it
    machines.type("n9", save)
    machines.end("n3")
    again = machines.ask("n9", save)
    check(again.returncode == 0 and "may have acknowledged events" in again.stderr, again)
    for name in ("n1", "n2"):
        machines.end(name)
    machines.type("n9", "cp -r saved plain && rm plain/tail && cp -r saved changed")
    tail = Path(machines.path("n9", "saved", "tail")).read_bytes()
    changed = Path(machines.path("n9", "changed", "tail"))
    short = tail[: end_of_revocation(tail)]
    results = [json.loads(machines.type("n9", f"{RECOVER}{copies} --json")) for copies in ("plain", "plain,saved")]
    check(results[0]["tail"] == 0 < results[1]["tail"] <= results[1]["size"] - results[0]["size"], results)
    changed.write_bytes(with_older_checkpoint(Path(machines.path("n9", "saved")), results[1]["tail"]))
    kept = json.loads(machines.type("n9", RECOVER + "changed --json"))
    check(kept["tail"] == results[1]["tail"], f"a newer checkpoint makes the recovery drop the tail: {kept}")
    changed.write_bytes(tail[:-1])
    check(machines.ask("n9", RECOVER + "changed").returncode == MALFORMED, "a truncated record is accepted")
    changed.write_bytes(short.replace(b"second", b"forged"))
    forged = machines.ask("n9", RECOVER + "changed")
    check(forged.returncode != 0 and "`tail` fails verification" in forged.stderr, forged)
    check(machines.ask("n9", RECOVER + "saved,changed").returncode == SPLIT_VIEW, "different tails are accepted")
    # This tail ends without a state record, as it does when the failing block follows at once.
    changed.write_bytes(short)
    machines.type("n9", "rm -rf recovered")
    machines.type("n9", "tally cluster recover --key=root --snapshot=changed LINE5")
    machines.type("n9", f"scp recovered/ledger.genesis {address('n5')}:")
    start(machines, "n5", "error:apply:third")
    machines.type("n9", "tally cluster status")
    check(machines.ask("n9", CHECK).returncode == REVOKED, "the recovery has lost the revocation")
    records = machines.type("n9", "tally log")
    check("model/second" in records and "model/third" not in records, records)
    machines.type("n9", "tally snapshot save saved --strict && test ! -e saved/tail")


def main() -> None:
    with Machines() as machines:
        set_up(machines)
        all_are_stuck(machines)
        only_a_no_is_served(machines)
        a_corrected_program_continues(machines)
        healthy_nodes_continue(machines)
        a_recovery_keeps_the_revocation(machines)


if __name__ == "__main__":
    main()
