#!/usr/bin/env python3
"""Goal: a person joins with one command and one further signature, any event can wait on the server, and every
suggested next command works as it is printed.

Method: each person has a folder and variables of their own, and only an enrolled key for the server. The printed
commands go to a shell unchanged. Only the steps without a server copy a file.
"""

import json
import os
import re
import secrets
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from runner.soft_passkey import SoftPasskey
from support import Result, check, good

INVALID, NOT_FOUND, CONFLICT, DENIED, SIGNERS = 1, 7, 13, 16, 25
ADDRESS = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
ONBOARD = "tally principal onboard --principal={0} --public-key=../{0}.pub --roles=approver,deployer"


def sh(person: str, line: str, status: int = 0, says: str = "") -> Result:
    folder = Path(person + " workspace")
    folder.mkdir(exist_ok=True)
    variables = os.environ | {"TALLY_KEY": str(Path(person).resolve())}
    done = subprocess.run(
        ["/bin/sh", "-c", line], cwd=folder, env=variables, input="", capture_output=True, text=True, check=False
    )
    result = Result(done.returncode, done.stdout, done.stderr)
    check(result.status == status and says in result.text, f"{person}$ {line}: exit {result.status}\n{result.text}")
    return result


def suggested(result: Result) -> list[str]:
    return re.findall(r"\b[Nn]ext:? +(?:.* runs?: )?(tally .*)", result.text)


def records() -> str:
    return str(good("tally", "log", "--json").out)


def waiting(person: str) -> list[dict[str, Any]]:
    return list(sh(person, "tally pending --json").json()["signature_requests"]["items"])


def newcomer(name: str) -> str:
    good("tally", "keygen", f"--name={name}", f"--out={name}")
    return ONBOARD.format(name)


def a_person_joins() -> None:
    line = newcomer("p1") + " --scope=model/scorer,endpoint --expires=30d --name='Ada Example' --with=../bob.pub"
    before = records()
    planned = sh("alice", line + " --dry-run --json").json()
    types = [step["event"] for step in planned["events"]]
    check(types == ["principal.registered", "key.enrolled", *["role.granted"] * 4, "principal.named"], planned)
    check(not waiting("bob") and not list(Path("alice workspace").glob("*p1*")), "the dry run has left something")
    (command,) = suggested(sh("alice", line, SIGNERS, "Adding the person p1"))
    again = sh("alice", line + " --json", SIGNERS).json()
    check(again["on_server"] and again["next"] == command and not again["complete"], again)
    sh("alice", line.replace("approver,", ""), CONFLICT)
    (item,) = waiting("bob")
    check([event["type"] for event in item["events"]] == types and item["command"] == command, item)
    sh("bob", "tally pending", says="alice adds the person p1")
    sh("bob", command + " --dry-run --verbose", says="role.granted")
    sh("alice", command, says="This key had already signed")
    check(records() == before, "something was recorded without the second signature")

    shown = sh("bob", command, says="Ada Example").out
    check(all(word in shown for word in ["approver, deployer", "roles for model/scorer until 2"]), shown)
    sh("p1", "tally whoami", says="deployer")
    sh("bob", "tally report access", says="Ada Example")
    after = records()
    sh("bob", command, says="no signature is needed")
    for _ in range(2):
        repeated = sh("alice", line + " --json").json()
        check(repeated["complete"] and not repeated["events"], repeated)
    check(records() == after and not waiting("bob"), "a repetition has had an effect")


def a_partial_result_is_completed() -> None:
    line = newcomer("p2") + " --with=../bob --json"
    sh("alice", "tally principal register p2 --kind=human --with=../bob")
    done = sh("alice", line).json()
    check([step["event"] for step in done["events"]] == ["key.enrolled", "role.granted", "role.granted"], done)


def a_passkey_joins() -> None:
    sh("alice", "tally key invite p3 https://tally.example/", says="#/enrol/p3")
    ledger = re.findall(r"tally ledger ([0-9a-f]{64})", Path("ledger.trust").read_text(encoding="utf-8"))[0]
    file = SoftPasskey("p3", "ed25519").public_file("p3", bytes.fromhex(ledger))
    Path("p3.pub").write_text(file, encoding="utf-8")
    (command,) = suggested(sh("alice", ONBOARD.format("p3") + " --with=../bob.pub", SIGNERS, "has the code"))
    check(sh("bob", command + " --json").json()["sent"], "the batch was not sent")
    sh("alice", ONBOARD.format("p3"), says="p3 opens https://tally.example")


def refusals() -> None:
    line = newcomer("p4")
    good("tally", "keygen", "--name=carol", "--out=other")
    sh("alice", "tally principal offboard p2 --with=../bob")
    before = records()
    for options, reason in [
        ("p4 --public-key=../carol.pub", "belongs to principal/carol"),
        ("p4 --public-key=../root.pub", "belongs to root"),
        ("carol --public-key=../other.pub", "already registered"),
        ("p1 --public-key=../p4.pub", "already registered"),
        ("p2 --public-key=../p2.pub", "offboarded"),
        ("p5 --public-key=../p4.pub", "is named 'p4'"),
        ("p4 --public-key=../p4.pub --scope=" + ",".join(f"model/m{n}" for n in range(30)), "30 grants"),
    ]:
        sh("alice", f"tally principal onboard {options} --roles=author --with=../bob", INVALID, reason)
    sh("carol", line + " --with=../bob.pub", DENIED, "nothing was recorded")
    check(records() == before and not waiting("bob"), "a refused command has had an effect")


def commands(tag: str) -> list[str]:
    """Returns commands of Alice that need Bob, and that work in this order."""
    join = newcomer(tag)
    good("tally", "keygen", f"--name={tag}-ci", f"--out={tag}-ci")
    return [
        join,
        f"tally role grant {tag} --role=admin",
        f"tally role grant {tag} --role=author --out=\"it's a receipt of {tag}\"",
        f"tally environment register {tag} --kind=production",
        f"tally principal register {tag}-ci --kind=service",
        f"tally key enrol {tag}-ci --public-key=../{tag}-ci.pub",
    ]


def any_event_waits_on_the_server() -> None:
    for line in commands("q1"):
        (command,) = suggested(sh("alice", line + " --with=../bob.pub", SIGNERS, "waits on the server"))
        check([item["command"] for item in waiting("bob")] == [command], line)
        before = records()
        sh("bob", command)
        after = records()
        sh("alice", line + " --with=../bob.pub")
        check(before != after == records() and not waiting("bob"), line)

    line = "tally principal offboard q1 --with=../bob.pub --json"
    for step in sh("alice", line, SIGNERS).json()["left"]:
        sh("bob", step["command"])
    check(not sh("alice", line).json()["left"], "the offboarding is incomplete")


def the_actor_repeats_nothing() -> None:
    """The file of an event that Bob has recorded must not block Alice's next one with the same default name."""
    grant = "tally role grant carol --with=../bob.pub --role="
    for line in [grant + "auditor", grant + "admin", "tally policy publish --policy=small --with=../bob.pub"]:
        (command,) = suggested(sh("alice", line, SIGNERS, "waits on the server"))
        sh("bob", command + " --verbose", says=": allowed")
    sh("alice", grant + "admin", says="only saves its receipt")
    sh("alice", grant + "author", SIGNERS)
    sh("alice", grant + "auditor", CONFLICT)  # that file still waits


def events_that_cannot_wait() -> None:
    line = "tally environment register r1 --kind=production --with=../bob.pub"
    sh("alice", line + " --as-root --key=../root --out=by-root", SIGNERS, "admits no root key")
    draft = sh("alice", line + " --draft").json() | {"actor": "principal/alice"}
    Path("unsigned.json").write_text(json.dumps(draft), encoding="utf-8")
    sh("alice", "env -u TALLY_KEY tally append ../unsigned.json --ack=committed", SIGNERS, "first signer")


def one_change_of_a_member_follows_another() -> None:
    """Both events have the same default receipt."""
    line = good("tallyd", "setup", "--name=n9", f"--address={ADDRESS.partition(':')[0]}").out.splitlines()[-1]
    for change in (f"add {line}", "remove n9"):
        sh("bob", suggested(sh("alice", f"tally cluster {change} --with=../bob.pub", SIGNERS))[0])


def a_stop_waits_with_its_comment() -> None:
    line = "tally revoke assistant/1 --cause=safety --comment='It leaks prompts.' --with=../carol.pub"
    sh("carol", suggested(sh("bob", line, SIGNERS))[0], says="It leaks prompts.")
    after = records()
    sh("bob", line)
    check(records() == after and "version.revoked" in after, "the revocation is not recorded exactly once")


def signatures_from_a_file_and_the_server_are_combined() -> None:
    line = "tally role grant p1 --role=author --with=../bob.pub,../carol.pub --out=three"
    (command,) = suggested(sh("alice", line, SIGNERS))
    sh("bob", command, says="not in force")
    sh("carol", "tally sign '../alice workspace/three.pending'")
    sh("alice", line + " && tally verify three")


def files_work_without_the_server(tag: str) -> None:
    for line in commands(tag):
        (command,) = suggested(sh("alice", line + " --with=../bob.pub", SIGNERS, "leaves only a file"))
        for file in Path("alice workspace").glob("*.pending"):
            shutil.copy(file, "bob workspace")
        (append,) = suggested(sh("bob", command))
        before = records()
        sh("bob", append)
        after = records()
        sh("bob", append)
        sh("alice", line + " --with=../bob.pub")
        check(before != after == records(), line)


def a_signer_is_named_without_a_file() -> None:
    line = newcomer("n1") + " --with="
    sh("alice", line + "bob.pub", NOT_FOUND, "name the signer as principal/NAME")
    sh("alice", line + "principal/nobody", NOT_FOUND, "it is not registered")
    (command,) = suggested(sh("alice", line + "principal/bob", SIGNERS, "for bob to sign"))
    sh("bob", command + " --verbose", says=good("tally", "key", "show", "n1.pub", "--json").json()["key_id"])
    grant = "tally role grant --principal=n1 --role=author --with="
    (command,) = suggested(sh("alice", grant + "principal/bob", SIGNERS, "for bob to sign"))
    sh("bob", command)
    sh("alice", "tally key revoke --principal=n1 --public-key=../n1.pub --with=../bob")
    sh("alice", grant.replace("author", "evaluator") + "principal/n1", SIGNERS, "it has no valid key")
    sh("alice", grant.replace("author", "evaluator") + "../n1.pub", SIGNERS, "revoked")


def main() -> None:
    with sandbox():
        config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": os.environ["TALLY_TRUST"], "listen": ADDRESS}
        config |= {"documents": {"folder": "documents"}, "state": "state", "access": {"tokens": "tokens"}}
        Path("server.yaml").write_text(json.dumps(config), encoding="utf-8")
        good("tally", "gateway", "token", "unused", "--tokens=tokens", "--access=full")
        Path("bob workspace").mkdir()
        files_work_without_the_server("f1")
        os.environ["TALLY_DOCUMENTS"] = f"http://{ADDRESS}/"
        with subprocess.Popen(["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE) as server:
            try:
                check(server.stdout and server.stdout.readline(), "the server did not start")
                a_person_joins()
                a_partial_result_is_completed()
                a_passkey_joins()
                refusals()
                any_event_waits_on_the_server()
                one_change_of_a_member_follows_another()
                a_stop_waits_with_its_comment()
                signatures_from_a_file_and_the_server_are_combined()
                events_that_cannot_wait()
                the_actor_repeats_nothing()
                a_signer_is_named_without_a_file()
            finally:
                server.terminate()
        down = sh("alice", ONBOARD.format("p4") + " --with=../bob.pub --timeout=1", SIGNERS, "has not taken")
        check(suggested(down) == ["tally sign p4.onboard.pending"], down.text)


if __name__ == "__main__":
    main()
