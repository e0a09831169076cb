#!/usr/bin/env python3
"""Goal: offboarding ends all of a person's access and nobody else's, and says truthfully what is left.

Method: the commands of docs/operations/end-access.md run on a production ledger with one node, a server and a root
threshold of 2. Afterwards each credential is tried. The keys are plain where possible, to save time.
"""

import contextlib
import os
import re
import secrets
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import commands
from support import Result, check, run, until

INVALID, MALFORMED, NOT_FOUND, TIMEOUT, DENIED, SIGNERS, ACCESS = 1, 2, 7, 10, 16, 25, 32
NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
SITE = f"https://{NET}.9:7700/"
CURL = "curl -sSf --retry 4 --noproxy '*' --cacert https.crt -o /dev/null"
TOKEN = "tally gateway token --tokens=server/tokens --access=full --scope=all"
PEOPLE = "alice:admin+author,bob:admin,carol:admin+author+approver,dan:admin+author,erin:admin,"
PEOPLE += "fay:author,gus:author,hal:author"


def attempt(line: str) -> Result:
    return run("bash", "-c", f"if [ -f alice.env ]; then . ./alice.env; fi; {line}")


def sh(line: str, status: int = 0) -> Result:
    result = attempt(line)
    check(result.status == status, f"{line}: exit {result.status}\n{result.text}")
    return result


def page(heading: str, person: str) -> list[str]:
    return [
        line.replace("carol", person).replace("https://tally.acme.example/", SITE)
        for _, line in commands("docs/operations/end-access.md", heading)
    ]


def offboard(options: str, status: int = 0) -> Any:
    return sh(f"tally principal offboard --json --principal={options}", status).json()


def kinds(findings: list[dict[str, Any]]) -> list[str]:
    return [finding["what"] for finding in findings]


def state() -> str:
    return sh("tally log --json; cat server/tokens readers/*; find . -name '*.tlog-proof*'").out


@contextlib.contextmanager
def running(line: str) -> Iterator[None]:
    with subprocess.Popen(line.split(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def opening(link: str) -> str:
    return f"rm -f jar; {CURL} -c jar '{link.strip()}'; {CURL} -b jar {SITE}v1/records"


def credentials(person: str) -> list[str]:
    """Issue a person's credentials, and return a command that reads with each."""
    lines = page("End access: a leaver or a lost laptop", person)
    _, token = (sh(line.replace("notebook", f"notebook-{person}")).out.strip() for line in lines)
    sh(f"tally reader renew {person}-laptop && cp {person}.pem {person}-old.pem")
    probes = [
        *(f"tally log --cert={name}.pem" for name in (f"{person}-old", f"{person}-laptop", f"renewed/{person}-laptop")),
        f"{CURL} -H 'Authorization: Bearer {token}' {SITE}v1/records",
        opening(sh(f"tally console link --for={person} --until=1d {SITE}").out),
    ]
    for probe in probes:
        sh(probe)
    return probes


def have_ended(probes: list[str]) -> None:
    refusals = (ACCESS, 22)  # of tally and of curl
    until(lambda: all(attempt(probe).status in refusals for probe in probes), "the credentials are refused", 20)


def give_carol_work() -> None:
    sh("""set -e; mkdir base one two; echo 0 >base/w; echo 1 >one/w; echo 2 >two/w
        tally environment register --with=bob --environment=production --kind=production
        tally base register --base=tiny base
        tally model create --model=scorer --owner=carol --risk-tier=low
        tally register scorer/1 --base=tiny --any-files one; tally request scorer/1 --environment=production
        tally register scorer/2 --base=tiny --any-files two
        tally request scorer/2 --environment=production --key=carol; tally approve scorer/1 --key=carol
        tally role grant --with=bob --principal=carol --role=evaluator --scope=model/scorer
        tally principal register --with=bob --principal=ci --kind=service
        tally principal update --principal=ci --responsible=carol
        tally delegation grant --key=carol --principal=ci --expires=9d --scope='model/s*' --events=train""")


def a_leaver() -> None:
    probes = credentials("carol")
    sh(f"{TOKEN} --name=carol && {TOKEN} --name=caroline && tally reader issue caroline --access=full")
    give_carol_work()
    before = state()
    plan = offboard("carol --with=bob.pub --dry-run")
    check(set(kinds(plan["depends"])) == {"quorum", "model", "service", "delegation", "request", "vote", "links"}, plan)
    check(not plan["done"] and not plan["complete"] and state() == before, "the dry run changed something")
    for refused in ("carol --key=fay", "carol", "caroline --with=bob"):
        check(not offboard(refused, DENIED)["done"], f"{refused}: a revocation without a suspension")
    _, removal, _ = (sh(line).out for line in page("Remove a leaver", "carol"))
    check(removal.startswith("Offboarded carol.") and "needs another owner" in removal and "links" in removal, removal)
    check("tally account bind" not in removal, "a server without sign-in gets a warning about accounts")
    repeated = sh("tally principal offboard carol").out
    check("already offboarded" in repeated and "links" not in repeated and "unchecked" not in repeated, repeated)
    have_ended(probes)
    sh("tally log --cert=caroline.pem")

    rows = sh("tally report access --json").json()["rows"]
    held = kinds([row for row in rows if row["principal"] == "principal/carol" and not row["until"]])
    check(held == ["principal", "suspension"], held)
    check([row["name"] for row in rows if row["what"] == "token"] == ["caroline"], rows)
    check(kinds(rows).count("reader revocation") == 3 and "reader authority" in kinds(rows), rows)
    before = state()
    again = offboard("carol")
    check(again["complete"] and not again["done"] and state() == before, again)
    check("quorum" in kinds(again["depends"]), "a repetition omits that too few approvers remain")
    for kind in ("model", "service", "delegation"):
        sh(next(one for one in again["depends"] if one["what"] == kind)["command"].replace("NAME", "alice"))
    check(kinds(offboard("ci")["done"]) == ["suspension", "delegation"], "a service keeps its delegation")


def on_new_laptop(person: str, line: str, status: int = 0) -> Result:
    link = sh("tally invite").out.strip()
    home = f"XDG_CONFIG_HOME=$PWD/{person}.home XDG_DATA_HOME=$PWD/{person}.home"
    settings = f"unset ${{!TALLY_@}}; export {home} TALLY_PASSPHRASE_FILE=passphrase"
    return sh(f"{settings}; {line.replace('LINK', link)}", status)


def follow(heading: str, person: str, **words: str) -> list[str]:
    """Run a section, and return what each command printed. `words` replace the page's placeholders."""
    said = []
    for line in page(heading, person):
        filled = re.sub("|".join(words) or "$^", lambda found: words[found[0]], line)
        said.append(on_new_laptop(person, filled).out if line.startswith("tally join") else sh(filled).out)
        if line.startswith("tally join"):
            words["LINE"] = said[-1].splitlines()[-1]
    return said


def forge(person: str) -> dict[str, str]:
    create = f"tally model create --key={person} --model=by-{person} --owner={person} --risk-tier=low --json"
    index = sh(create).json()["index"]
    key_id = sh(f"tally whoami --key={person} --json").json()["key_id"]
    check(key_id in sh("tally report access").out, "the report lacks the key's id")
    return {"SINCE": str(index), "OLD": key_id}


def a_lost_laptop_with_a_copy() -> None:
    probes, words = credentials("hal"), forge("hal")
    sh("cp hal copy")
    [joined] = follow("Replace a lost laptop", "hal")
    create = "tally model create --owner=hal --risk-tier=low --model="
    on_new_laptop("hal", create + "rotated")
    said = follow("If the key may have been used", "hal", LINE=joined.splitlines()[-1], **words)
    check("by-hal" in said[-1], said[-1])
    on_new_laptop("hal", create + "confirmed")
    follow("If the laptop had other credentials", "hal")
    have_ended(probes)
    on_new_laptop("hal", create + "reinstated")


def a_lost_laptop_without_one() -> None:
    probes, words = credentials("dan"), forge("dan")
    suspension = sh("tally principal suspend --principal=gus --cause=misuse --json").json()["event_hash"]
    sh("tally principal reinstate --principal=gus --key=dan --with=bob")
    revoke = "tally key revoke dan --public-key=dan.pub --with=bob --compromised-since="
    check("use -12h" in sh(revoke + "12h", NOT_FOUND).err, "no remedy")
    sh("tally keygen dan --out=spare")
    enrol = "tally key enrol dan --as-root --key=root-a --public-key=spare.pub"
    alone = sh(enrol, SIGNERS).err
    check("--with" in alone and "principal/root-a" not in alone and not list(Path().rglob("*.pending")), alone)
    said = follow("Without a copy of the key", "dan", **words)
    check("read no more records" in said[0] and "Add --with" in said[1], said)
    sh("tally reader renew gus", DENIED)  # the reinstatement was forged
    sh(f"tally principal reinstate --principal=gus --with=bob --suspension={suspension}")
    on_new_laptop("dan", "tally model create --model=new --owner=dan --risk-tier=low")
    have_ended(probes)
    link = sh(f"tally console link --for=dan --until=30d --scope=all {SITE}").out
    until(lambda: attempt(opening(link)).status == 0, "a new link works")
    sh(f"{enrol} --with=root-b.pub", SIGNERS)
    sh(f"tally sign --key=root-b {next(Path().rglob('*.pending'))} && {enrol} --with=root-b.pub")


def the_second_admin_is_elsewhere() -> None:
    first, _, _, last = page("If the second admin is elsewhere", "erin")
    sh(first, SIGNERS)
    waiting = sh(f"{first} --json", SIGNERS).json()
    check(kinds(waiting["left"]) == ["suspension", "key", "role"] and not waiting["done"], waiting)
    have_ended(["tally log --cert=erin.pem"])
    for step in waiting["left"]:  # the server is down, so each command names a file
        sh(step["command"] + " --key=bob")
    check(kinds(sh(f"{last} --json").json()["done"]) == ["suspension", "key", "role"], "a signed step is missing")
    check(not list(Path().rglob("*.pending")), "a pending file is left")


def the_files_are_elsewhere() -> None:
    sh(f"{TOKEN} --name=job --for=principal/fay --expires=9d && tally reader issue pad --access=gate --for=fay")
    check("exactly the principal's" in sh(f"{TOKEN} --name=typo --for=fa").err, "no warning")
    sh(f"{TOKEN} --name=bad --for='a b'", INVALID)
    sh("cp -a readers stale; mkdir away")
    line = "cd away; cat ../alice | tally principal offboard --principal=fay --key=/dev/stdin --with=../bob.pub --json"
    result = sh(line, NOT_FOUND).json()
    check(kinds(result["done"]) == ["suspension", "key", "role"] and kinds(result["left"]) == ["authority"], result)
    check("tokens" in kinds(result["unchecked"]), result)
    check("pass --authority" in sh("cd away; tally report access --csv").err, "the report hides what it cannot see")
    for words in ("issue fay --access=full --out=new.pem", "issue new --access=full --for=fay", "renew pad"):
        sh(f"tally reader {words}", DENIED)
    renewal = sh("tally reader renew --within=400d --json").json()
    check(renewal["suspended"] == ["fay", "pad"] and not Path("renewed/fay.pem").exists(), renewal)
    check("not suspended" in sh("TALLY_CLUSTER= tally reader renew pad").err, "no warning without the ledger")
    result = offboard("fay --tokens=alice.env,server/tokens", MALFORMED)
    check(kinds(result["done"]) == ["token", "certificates", "revocation list"], result)
    sh("tally reader renew fay --authority=stale", NOT_FOUND)


def a_revocation_counts_once_the_ledger_has_it() -> None:
    sh("TALLY_KEY= tally reader revoke caroline", INVALID)
    sh("tally log --cert=caroline.pem")
    for prefix in ("", "TALLY_CLUSTER="):
        check(re.search("^revoking +caroline", sh(f"{prefix} tally reader list").out, re.M), "it counts as revoked")
    sh("tally reader revoke caroline")
    check(re.search("^revoked +caroline", sh("tally reader list").out, re.M), "it does not count as revoked")
    have_ended(["tally log --cert=caroline.pem"])


def too_few_admins_would_remain() -> None:
    sh("tally role revoke --principal=dan --role=admin --with=bob")
    locked = offboard("bob --with=bob", DENIED)
    check(not locked["done"] and "role grant" in locked["left"][0]["command"], locked)
    for name in "bob", "nobody":
        check("--record-denial" not in sh(f"tally principal offboard --principal={name} --with=bob", DENIED).err, name)


def reading_is_open() -> None:
    sh("tally reader open --with=bob")
    check("not restricted" in sh("tally principal suspend --principal=gus --cause=misuse").out, "no warning")
    result = offboard("gus --as-root --key=root-a --with=root-b")
    check("reading" in kinds(result["unchecked"]), "no warning")
    check("suspension" in kinds(result["done"]), "the suspension by another person stands for this one")
    check(sh("tally report access --json").json()["covers"]["reading"].startswith("open"), "not reported as open")


def no_node_responds() -> None:
    sh(f"{TOKEN} --name=dan")
    result = offboard("dan --timeout=1", TIMEOUT)
    check(set(kinds(result["done"])) == {"token"} and kinds(result["left"])[0] == "suspension", result)


def commands_honour_the_key_variable() -> None:
    """The exceptions take root keys, read the variable only for documents, or are named in `tally help`."""
    sections = re.split(r"^### tally ", sh("tally help --markdown").out, flags=re.M)[1:]
    ignoring = {text.partition("\n")[0] for text in sections if "--key=FILE" in text and "TALLY_KEY" not in text}
    ignoring = {name for name in ignoring if "TALLY_KEY" not in sh(f"tally help {name}").out}
    exceptions = {"genesis sign", "genesis seal", "cluster recover", "console", "diff"}
    exceptions |= {"gateway", "bench", "pending", "status", "policy explain", "join"}
    check(ignoring and ignoring <= exceptions, f"these commands ignore TALLY_KEY: {ignoring - exceptions}")


def main() -> None:
    sh(f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=tally \
            -addext subjectAltName=IP:{NET}.9 -keyout https.key -out https.crt""")
    sh("umask 077; openssl rand -hex -out passphrase 16")
    for name in "root-a", "root-b", *re.findall(r"(\w+):", PEOPLE):
        sh(f"tally keygen --name={name} --out={name}")
    member = sh(f"tallyd setup --name=n1 --address={NET}.1").out.strip()
    people = PEOPLE.replace(":", ".pub:")
    setup = f"""tally setup --name=acme --policy=small --production --server={SITE} --tls-cert=https.crt \
            --tls-key=https.key --people={people} --root-keys=root-a.pub,root-b.pub --root-threshold=2 '{member}'"""
    sh(setup, SIGNERS)
    sh(f"tally genesis sign --key=root-a ledger.draft && tally genesis sign --key=root-b ledger.draft && {setup}")
    with running("tallyd run --config=n1.yaml"):
        until(lambda: attempt("tally cluster status").status == 0, "the node is ready")
        with running(f"tally serve --config=server/server.yaml --monitoring={NET}.9:7790"):
            until(lambda: attempt(f"{CURL} {SITE}v1/health").status == 0, "the server is ready", 20)
            a_leaver()
            a_lost_laptop_with_a_copy()
            a_lost_laptop_without_one()
        os.environ["TALLY_DOCUMENTS"] = str(Path("documents").absolute())
        the_second_admin_is_elsewhere()
        the_files_are_elsewhere()
        a_revocation_counts_once_the_ledger_has_it()
        too_few_admins_would_remain()
        reading_is_open()
    no_node_responds()
    commands_honour_the_key_variable()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="tally-leaver-") as home:
        os.chdir(home)
        os.environ.update(XDG_DATA_HOME=f"{home}/data", TALLY_LOG_CA=f"{home}/https.crt", no_proxy="*")
        os.environ["TALLY_PASSPHRASE_FILE"] = f"{home}/passphrase"
        main()
