#!/usr/bin/env python3
"""Goal: a service joins with one line and one further signature, and can then work. Both signers see the key's code,
and are warned if a grant restores a revoked role.

Method: everybody works in a folder without key files, and knows only the server's address. The printed commands go to a
shell unchanged.
"""

import json
import os
import re
import secrets
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import SOURCE, Result, check, good, until

INVALID, MALFORMED, NOT_FOUND, DENIED, SIGNERS = 1, 2, 7, 16, 25
ADDRESS = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3)) + ":7800"
DELEGATION = "--scope=model/{0} --events=train,evaluate"


def sh(person: str, line: str, status: int = 0, says: str = "") -> Result:
    folder = Path("homes", person)
    folder.mkdir(parents=True, exist_ok=True)
    variables = os.environ | {"TALLY_KEY": str(Path(person).resolve())}
    done = subprocess.run(
        ["/bin/sh", "-c", line], cwd=folder, env=variables, input="", capture_output=True, text=True, check=False
    )
    result = Result(done.returncode, done.stdout, done.stderr)
    check(result.status == status and says in result.text, f"{person}$ {line}: exit {result.status}\n{result.text}")
    return result


def suggested(result: Result) -> str:
    (command,) = re.findall(r"\b[Nn]ext: (?:.* runs?: )?(tally .*)", result.text)
    return str(command)


def with_bob(line: str) -> tuple[Result, Result]:
    first = sh("alice", line + " --with=bob", SIGNERS, "for bob to sign")
    return first, sh("bob", suggested(first))


def new_key(name: str, *options: str, out: str = "") -> tuple[str, str]:
    """Returns the content of the public file, and the code."""
    good("tally", "keygen", f"--name={name}", f"--out={out or name}", *options)
    file = Path(f"{out or name}.pub")
    return file.read_text(encoding="utf-8").strip(), good("tally", "key", "show", file, "--json").json()["code"]


def service(name: str, key: str = "") -> str:
    key = key or new_key(name)[0]
    return f"tally principal onboard {name} --public-key={key} --kind=service --roles=author,evaluator"


def recorded(result: Result) -> list[str]:
    return [step["event"] for step in result.json()["events"] if "index" in step]


def a_service_joins_and_works(name: str) -> None:
    key, code = new_key(name)
    line = f"{service(name, key)} {DELEGATION.format(name)} --expires=90d"
    first, second = with_bob(line)
    check("repeat your command, which then grants the delegation" in first.err, first.text)
    check(all(code in each.out and "by telephone" in each.out for each in (first, second)), first.text + second.text)
    create = f"tally model create {name} --owner=alice --risk-tier=low"
    sh(name, create, DENIED)
    done = sh("alice", line + " --with=bob --json")
    check(recorded(done) == ["delegation.granted"] and done.json()["complete"], done.text)
    check(not sh("alice", line + " --with=bob --json").json()["events"], "a repetition has had an effect")

    sh(name, create)
    sh(name, f"{SOURCE}/cluster/sample-adapter adapter {len(name)} && echo questions >tests && echo {name} >report")
    sh(name, f"tally register {name}/1 --base=tiny-llama --authors=carol adapter")
    result = "--category=quality --suite=s --tests=tests --report=report --metrics=accuracy=0.9 --result=passed"
    sh(name, f"tally evaluate {name}/1 {result}")
    sh(name, create.replace(name, "elsewhere"), DENIED)


def a_delegation_is_added_or_renewed() -> None:
    line = service("late")
    check("grants no delegation" in with_bob(line)[0].err, "the missing delegation is not mentioned")
    line += f" {DELEGATION.format('late')} --json"
    check(recorded(sh("alice", line + " --expires=2s")) == ["delegation.granted"], "no delegation was granted")
    until(lambda: recorded(sh("alice", line)) == ["delegation.granted"], "an expired delegation is granted again")


def a_revoked_delegation_is_not_granted_again() -> None:
    line = f"{service('stopped')} {DELEGATION.format('a')}"
    with_bob(line)
    sh("alice", line)
    listing = "tally delegation list --principal=stopped --json"
    sh("alice", "tally delegation revoke stopped")
    signer = "tally signer add --service=stopped --service-key=../../stopped.pub --roles=author,evaluator --expires=9d"
    signer += f" {DELEGATION.format('a')} --platform=gitlab --claims=project_id=2,namespace_id=7,ref_protected=true"
    for command in (signer, line.replace("train,evaluate", "train"), line):
        refused = sh("alice", command, SIGNERS, "principal/alice revoked a delegation of stopped at 2")
    check(not sh("alice", listing).json()["delegations"], "a repetition has undone the revocation")
    sh("alice", suggested(refused).replace("90d", "2s"))
    until(lambda: recorded(sh("alice", line + " --json")), "the new delegation is renewed after its expiry")


def another_person_is_responsible() -> None:
    line = f"{service('theirs')} {DELEGATION.format('theirs')} --responsible=carol"
    first, _ = with_bob(line)
    command = suggested(sh("alice", line, SIGNERS, "only carol can grant it"))
    check(command in first.err, first.text)
    sh("carol", command)
    check(sh("alice", line + " --json").json()["complete"], "the service is incomplete")


def the_root_key_stands_in_for_a_second_administrator() -> None:
    line = f"{service('rooted')} {DELEGATION.format('rooted')}"
    sh("alice", line, DENIED, "nothing was recorded")
    sh("alice", line + " --as-root --key=../../root", INVALID, "--responsible")
    sh("alice", suggested(sh("alice", line + " --as-root --key=../../root --responsible=alice", SIGNERS)))
    check(sh("alice", line + " --json").json()["complete"], "the service is incomplete")


def refusals() -> None:
    key, _ = new_key("new")
    line = service("new", key) + " --with=bob "
    before = good("tally", "log", "--json").out
    for command, words in [
        (line + "--scope=model/a", "both --scope and --events"),
        (line + "--events=train", "both --scope and --events"),
        (line + "--expires=9d", "both --scope and --events"),
        (line + DELEGATION.format("a") + " --expires=400d", "366 days"),
        (line.replace("--kind=service", DELEGATION.format("a")), "add --kind=service"),
        (line.replace("=service", "=gate"), "human or service"),
        (service("carol", key), "is a person"),
        (service("late", new_key("late", out="late-2")[0]), "has another key"),
        (service("late", key).replace("--kind=service", ""), "add --kind=service"),
    ]:
        sh("alice", command, INVALID, words)
    changed = key[:-9] + ("B" if key[-9] == "A" else "A") + key[-8:]
    for damaged in (key[:-1], key[:8], key[1:], changed, key + "."):
        sh("alice", line.replace(key, damaged), MALFORMED, "cut or changed")
        sh("alice", f"tally key revoke new --public-key={damaged}", MALFORMED, "cut or changed")
    sh("alice", line.replace(key, "a+b.pub"), NOT_FOUND)
    sh("alice", line.replace("=bob", "=nobody"), NOT_FOUND, "principal/nobody: it is not registered")
    check(good("tally", "log", "--json").out == before, "a refused command has had an effect")


def a_key_is_given_as_text() -> None:
    key, code = new_key("erin", "--type=p256")
    with_bob(f"tally principal onboard erin --public-key='{key}' --roles=author")
    key, code = new_key("erin", out="erin-2")
    waiting = sh("erin", f"tally key rotate erin --public-key=' {key} ' --with=bob", SIGNERS)
    check(sh("bob", suggested(waiting) + " --json").json()["key_codes"] == [code], "the rotation has no code")
    sh("alice", f"tally key revoke erin --public-key={key}")


def a_file_keeps_its_meaning() -> None:
    grant = "tally role grant carol --role=auditor --with=bob"
    sh("alice", f"mkdir bob && {grant} --dry-run && rmdir bob")
    sh("alice", f"cp ../../bob . && {grant} && rm bob")
    sh("alice", "cp ../../carol.pub c+1 && tally key show c+1", says="carol")


def a_restored_role_gives_a_warning() -> None:
    def warned(result: Result) -> list[str]:
        return re.findall(r"warning: .* role (.*) of principal/undone, which principal/alice revoked at 2", result.err)

    line = service("undone")
    check(not any(map(warned, with_bob(line))), "a first grant has a warning")
    for role in ("author", "evaluator"):
        sh("alice", f"tally role revoke undone --role={role}")
    signer = "tally signer add --service=undone --service-key=../../undone.pub --roles=author,evaluator --expires=9d"
    signer += f" {DELEGATION.format('a')} --platform=gitlab --claims=project_id=2,namespace_id=7,ref_protected=true"
    for command in (line, signer):
        planned = sh("alice", command + " --with=bob --dry-run --json")
        check(warned(planned) == ["author", "evaluator"] and len(planned.json()["warnings"]) == 2, planned.text)
    for each in with_bob(line):
        check(warned(each) == ["author", "evaluator"], each.text)

    grant = "tally role grant undone --role=author"
    check(not warned(sh("alice", grant + " --with=bob --dry-run")), "a current role has a warning")
    sh("alice", "tally role revoke undone --role=author")
    narrow = grant + " --scope=model/a"
    check(warned(sh("alice", narrow + " --with=bob --dry-run")) == ["author"], "the dry run has no warning")
    for each in with_bob(narrow):
        check(warned(each) == ["author"], each.text)
    sh("alice", "tally role revoke undone --role=author --scope=model/a")
    wide = sh("alice", grant + " --with=bob --dry-run")
    check(warned(wide) == ["author", "author for model/a"], wide.text)
    # Alice still has the pending file of the revoked grant.
    for again in (sh("alice", narrow + " --with=bob --dry-run"), *with_bob(narrow)):
        check(warned(again)[-1:] == ["author for model/a"], again.text)


def main() -> None:
    with sandbox():
        config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": os.environ["TALLY_TRUST"], "listen": ADDRESS}
        config |= {"documents": {"folder": "documents"}, "state": "state", "access": {"anonymous": "full"}}
        Path("server.yaml").write_text(json.dumps(config), encoding="utf-8")
        with subprocess.Popen(["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE) as server:
            try:
                check(server.stdout and server.stdout.readline(), "the server did not start")
                os.environ["TALLY_CLUSTER"] = f"http://{ADDRESS}"
                del os.environ["TALLY_DOCUMENTS"]
                with_bob("tally policy publish --policy=small")
                a_service_joins_and_works("registry")
                a_delegation_is_added_or_renewed()
                a_revoked_delegation_is_not_granted_again()
                another_person_is_responsible()
                the_root_key_stands_in_for_a_second_administrator()
                refusals()
                a_key_is_given_as_text()
                a_file_keeps_its_meaning()
                a_restored_role_gives_a_warning()
                with_bob("tally policy publish --policy=default")
                a_service_joins_and_works("catalogue")
            finally:
                server.terminate()


if __name__ == "__main__":
    main()
