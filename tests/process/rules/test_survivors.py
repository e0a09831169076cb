#!/usr/bin/env python3
"""The declaration, the report and the review show what survives a compromise, and each printed repair works."""

import itertools
import os
import re
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from runner.http_api import Client, serve
from support import SOURCE, Cluster, check, good, run

ROLES = "admin+approver+auditor+author+deployer+evaluator+operator+owner+responder+reviewer+steward+validator"
PEOPLE = f"ada:{ROLES} bo:{ROLES} eve:{ROLES} cem:author dee:auditor fay:auditor gus:auditor hal:auditor"
PRODUCTION = "--environment=production"
BLANKS = {
    "FILE": "why.txt",
    "KIND": "test",
    "LICENCE": "mit",
    "RISK_TIER": "high",
    "OWNER": "ada",
    "NAME": "Gus",
    "START": "-1h",
    "OUTCOME": "within",
    "RETENTION": "ten-years",
    "SCOPE": "model",
    "TYPES": "version.registered",
    "TIME": "9d",
    "ENVIRONMENT": "production",
    "POLICY": f"{SOURCE}/tools/policies/default.yaml",
}
BEFORE = f"""
ada+bo environment register {PRODUCTION} --kind=production
ada endpoint register --endpoint=one {PRODUCTION} --kind=online
ada endpoint register --endpoint=two {PRODUCTION} --kind=online
ada base register --base=llama @
ada base register --base=other @
ada dataset register --dataset=loans @
ada dataset register --dataset=faces @
cem model create --model=credit --owner=cem --risk-tier=high
cem model create --model=m --owner=cem --risk-tier=low
cem model create --model=sound --owner=cem --risk-tier=low
cem register credit/1 --base=llama --trained-on=loans --kind=full @
cem register sound/1 --base=llama --kind=full @
cem register m/1 --base=llama --kind=full @
cem register m/2 --base=llama --kind=full @
cem register m/live --base=llama --kind=full live
cem request sound/1 {PRODUCTION}
cem request m/live {PRODUCTION}
bo approve m/live
ada promote m/live {PRODUCTION}
cem register m/3 --base=llama --kind=full @
cem request m/3 {PRODUCTION}
bo approve m/3
ada promote m/3 {PRODUCTION}
ada alias set m/live --model=m --alias=old {PRODUCTION}
ada deploy start m/live --endpoint=two
ada deploy activate --endpoint=two --root=live
ada base register --base=held @
ada endpoint register --endpoint=four {PRODUCTION} --kind=online
cem register m/harmful --base=llama --kind=full harmful
cem request m/harmful {PRODUCTION}
bo approve m/harmful
ada promote m/harmful {PRODUCTION}
ada deploy start m/live --endpoint=four
ada deploy activate --endpoint=four --root=live
ada deploy start m/harmful --endpoint=four
ada deploy activate --endpoint=four --root=harmful
ada incident open --incident=bias --severity=high --kind=harm --about=model/credit
ada incident open --incident=slow --severity=high --kind=outage
ada hold place --hold=court --scope=model/m --authority=court --order=why.txt
ada+bo role grant --principal=gus --role=author --scope=model/m --expires=30d
ada+bo principal register --principal=ci --kind=service
ada+bo key enrol --principal=ci --public-key=keys/ci.pub
ada+bo role grant --principal=ci --role=author
ada+bo principal update --principal=ci --responsible=eve
ada+bo principal register --principal=bot --kind=service
ada+bo principal update --principal=bot --responsible=ada
ada delegation grant --principal=bot --scope=model --events=version.registered --expires=9d
"""
# The records with "!" survive, and the review of credit/2 warns of those with "!!".
ATTACK = f"""
!! cem+eve model update --model=credit --risk-tier=low --owner=eve
cem model update --model=credit --risk-tier=low
!! eve incident close --incident=bias --resolution=unfounded --report=why.txt
cem request credit/1 {PRODUCTION}
bo approve credit/1
! ada promote credit/1 {PRODUCTION}
eve model update --model=sound --owner=eve
ada model update --model=sound --owner=bo
ada+eve role grant --principal=dee --role=author
! dee model create --model=by-role --owner=dee --risk-tier=low
dee hold place --hold=own-role --scope=model/sound --authority=audit --order=why.txt
eve role revoke --principal=dee --role=author
ada+eve role grant --principal=dee --role=auditor --expires=9d
! eve role revoke --principal=dee --role=auditor
ada principal suspend --principal=hal --cause=departure
eve+ada principal reinstate --principal=hal
eve principal suspend --principal=hal --cause=departure
eve delegation grant --principal=ci --scope=model --events=version.registered --expires=9d
! ci register m/delegated --base=llama --kind=full --authors=eve @
!! eve base register --base=planted @
!! eve dataset register --dataset=planted @
!! eve dataset register --dataset=exam @
! eve dataset register --dataset=unused @
!! eve code register --code=trainer @
cem run start --run=credit/r --base=planted --trained-on=planted --code=trainer --method=lora --hyper-parameters=why.txt
cem run complete --run=credit/r --flop=1 --output-root=trained
cem register credit/2 --base=planted --trained-on=planted --run=r --kind=full trained
bo evaluate credit/2 --tested-on=exam RESULT=passed
!! eve+ada environment register --environment=staging --kind=test
cem request credit/2 --environment=staging
! eve endpoint register --endpoint=three {PRODUCTION} --kind=online
! eve principal suspend --principal=fay --cause=misuse
! eve role revoke --principal=gus --role=author --scope=model/m
! ada+eve principal name --principal=gus --name=Mallory
! eve delegation revoke --principal=bot
! eve+ada principal update --principal=bot --responsible=eve
! eve incident update --incident=slow --severity=low --status=mitigated
! eve incident open --incident=noise --severity=low --kind=outage
! eve breakglass open --incident=slow {PRODUCTION} --actions=retire --expires=1h --uses-max=1 --review-due=2d
! eve+ada hold release --hold=court --order=why.txt
! eve hold place --hold=block --scope=model/m --authority=court --order=why.txt
! eve retention set --subject=model/m --retention=standard
! eve alias set m/live --model=m --alias=new {PRODUCTION}
! eve alias remove --model=m --alias=old {PRODUCTION}
eve deploy start m/live --endpoint=one
! eve deploy activate --endpoint=one --root=live
! eve deploy start m/live --endpoint=three
! eve deploy retire --endpoint=two
! eve observe --endpoint=one --root=live --replica=a --method=files
! eve observe --endpoint=three --root=live --method=files
! eve monitor --endpoint=one --kind=drift --outcome=within --from=-1h --report=why.txt
! eve request m/1 {PRODUCTION}
cem request m/2 {PRODUCTION}
! eve reject m/2 --cause=safety
eve evaluate m/1 RESULT=passed
! eve evaluate retract m/1 --cause=mistake
! eve evaluate m/2 RESULT=failed
eve evaluate retract m/2 --cause=mistake
bo evaluate m/2 RESULT=passed
! eve withdraw m/3 --approval {PRODUCTION}
! eve assess m/1 --tier=high --substantial-modification=no --report=why.txt
! eve quarantine m/1 --cause=safety
eve+bo release m/1 --report=why.txt
! eve deprecate m/1 --cause=age
! eve+bo revoke m/2 --cause=safety
! eve base status --base=other --status=deprecated
eve base status --base=held --status=quarantined --cause=safety
! eve base status --base=held --status=quarantined --cause=safety --comment=again
! eve deploy rollback --endpoint=four --cause=safety
! eve+bo correct --subject=base/other --licence=gpl-3.0 --file=why.txt
! eve dataset quarantine --dataset=faces --cause=safety
eve key rotate --principal=eve --public-key=keys/eve2.pub
! eve2 dataset withdraw --dataset=faces --scope=all
"""
AT_LEVEL_3 = """
ada dataset register --dataset=loans @
ada dataset quarantine --dataset=loans --cause=safety
! eve dataset release --dataset=loans --report=why.txt
! eve dataset register --dataset=planted @
! eve+ada environment register --environment=staging --kind=test
ada model create --model=m --owner=ada --risk-tier=high
! eve model update --model=m --risk-tier=low
ada model update --model=m --risk-tier=medium
"""
FIRST_POLICY = f"""
ada dataset register --dataset=loans @
! eve+ada policy publish --policy=default --file={BLANKS["POLICY"]}
"""
DECLARATION = "key revoke --principal=eve --public-key=keys/eve.pub --compromised-since="
numbers = itertools.count()


def folder(name: str = "") -> str:
    number = next(numbers)
    path = Path(name or f"files{number}")
    path.mkdir()
    (path / "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], number)}))
    return str(path)


def command(people: str, line: str) -> list[str]:
    actor, *others = people.split("+")
    line = line.replace("RESULT", "--category=quality --suite=s --tests=why.txt --report=why.txt --result")
    words = [folder() if word == "@" else word for word in line.split()]
    return ["tally", *words, f"--key=keys/{actor}", *(f"--with=keys/{each}" for each in others)]


def by(people: str, line: str) -> Any:
    return good(*command(people, line), "--ack=committed", "--json").json()


def record(script: str) -> dict[int, int]:
    """Return the number of "!" of each record."""
    lines = script.strip().splitlines()
    return {by(*line.lstrip("! ").split(" ", 1))["index"]: line.count("!") for line in lines}


def reported(*options: str) -> dict[int, Any]:
    rows = good("tally", "report", "compromised", "--json", *options).json()["rows"]
    keys = ("index", "event", "subject", "in_force", "repair", "confirm")
    return {row["index"]: {key: row[key] for key in keys} for row in rows if row["repair"]}


def warned(version: str) -> set[int]:
    text = good("tally", "pending", version).text
    return {int(index) for index in re.findall(r"record\s+(\d+)\s+rests\s+on\s+a\s+compromised", text)}


def published() -> None:
    good(*command("ada", "annotate --subject=model/m --kind=note --file=why.txt"))


def declare(marks: dict[int, int]) -> dict[int, Any]:
    line = DECLARATION + str(min(marks))
    foreseen = good(*command("ada+bo", line), "--dry-run").out
    run(*command("ada+bo.pub", line), "--out=stop")
    signer = good("tally", "sign", "--key=keys/bo", "--dry-run", "--json", "stop.pending").json()
    good("tally", "sign", "--key=keys/bo", "stop.pending")
    told = good("tally", "append", "--json", "--out=declared", "stop.pending").json()["compromise"]
    listed = {each["index"]: each for each in told["records"]}
    wrong = set(listed) ^ {index for index, mark in marks.items() if mark}
    check(not wrong, f"{wrong}\n{foreseen}")
    check(signer["compromise"] == told, "the cosigner's dry run differs")
    check(all(each["repair"] in foreseen for each in listed.values()) and "tokens" in foreseen, foreseen)
    check(listed == reported() == reported("--state=mirror"), "the report differs")
    return listed


def repair(listed: dict[int, Any]) -> None:
    for each in reversed(listed.values()):
        by("ada+bo", re.sub(r"(?<==)[A-Z_]+\b", lambda blank: BLANKS[blank[0]], each["repair"].removeprefix("tally ")))
    published()
    left = reported()
    check(not left, str(left))


def newest_level() -> None:
    for name in "ci", "eve2":
        good("tally", "keygen", "--name=" + name.rstrip("2"), f"--out=keys/{name}")
    folder("live")
    folder("trained")
    folder("harmful")
    record(BEFORE)
    marks = record(ATTACK)
    check(not warned("credit/2"), "a warning before the declaration")
    listed = declare(marks)
    expected = {index for index, mark in marks.items() if mark == 2}
    tier = listed[min(marks)]
    check(tier["repair"] == "tally model update --model=credit --risk-tier=high --owner=principal/cem", str(tier))
    check(not warned("sound/1"), "a warning about a version that rests on nothing")
    with serve("--anonymous=full") as address:
        pending = str(Client(address).ask("/v1/pending?version=model/credit/version/2").json())
        check("compromised_record" in pending, pending)
    vote = by("bo", "approve credit/2 --dry-run")
    check(any("low (before: high)" in each for each in vote["warnings"]), str(vote))

    # The author cannot silence the warning, even with a cosigner who has no say.
    by("cem+gus", "model update --model=credit --risk-tier=low --owner=cem")
    by("cem+gus", tier["confirm"].removeprefix("tally ").replace("FILE", "why.txt"))
    check(warned("credit/2") == expected, f"{warned('credit/2')} instead of {expected}")
    repair(listed)
    check(not warned("credit/2"), "a warning after the repairs")


def main() -> None:
    few = " ".join(f"{name}:admin+author" for name in ("ada", "bo", "eve"))
    for options, story in (
        ([f"--policy={SOURCE}/tools/policies/default.yaml", "--people=" + PEOPLE], newest_level),
        (["--feature-level=3", "--people=" + few], lambda: repair(declare(record(AT_LEVEL_3)))),
        (["--people=" + few], lambda: repair(declare(record(FIRST_POLICY)))),
    ):
        with Cluster(nodes=1, options=options) as cluster:
            os.chdir(cluster.dir)
            os.environ.update(cluster.env)
            Path("why.txt").write_text("reason: checked\n")
            story()
            os.chdir(SOURCE)


if __name__ == "__main__":
    main()
