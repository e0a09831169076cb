"""Every stop for test_client_model.py: how to give a permission, how to end it, and how to see whether it has ended.

In the command lines, {s} is a name that belongs to one stop, and {n} is a new name for each permission. {t} is one of
the stop's targets. A line without --key is signed by alice. Lines that begin with "!" write a file, as in FILES.
"""

import base64
import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from runner.gate_world import folder
from support import SOURCE, check, good

ENVIRONMENTS = ("production", "staging")


@dataclass(frozen=True)
class Stop:
    """A stop. Either `version` or `probe` shows its effect."""

    command: str
    options: str
    permit: str  # gives the permission, at first and after each stop
    set_up: str = ""
    undo: str = ""  # if given, it replaces `permit` after a stop
    targets: tuple[str, ...] = ("",)  # each has its own permission, under the same subject
    version: str = ""  # its answer becomes a no: in the environment {t}, or else in all
    probe: str = ""  # a command that succeeds only while the permission lasts
    shows: str = ""  # if given, the output of `probe` instead has this text only while the permission lasts
    looks_up: bool = False  # its event names an earlier one, which is another after each permission


def lines(*parts: str) -> str:
    """Join command lines."""
    return "\n".join(parts)


def registered(name: str, inputs: str = "--base=tiny-llama") -> str:
    """Return the lines that register a new artifact as a version."""
    return lines(f"!artifact {name}", f"register scorer/{name} {inputs} --any-files {name}")


def promoted(name: str, environment: str) -> str:
    """Return the lines that approve a version."""
    votes = [] if environment == "staging" else ["approve --key=bob"]
    return lines(*(f"{step} scorer/{name} --environment={environment}" for step in ("request", *votes, "promote")))


def approved(name: str, inputs: str = "--base=tiny-llama") -> str:
    """Return the lines that make a new version run in all environments."""
    return lines(registered(name, inputs), *(promoted(name, one) for one in ENVIRONMENTS))


def deployed(name: str) -> str:
    """Return the lines that make a version live at the stop's endpoint."""
    return lines(f"deploy start scorer/{name} --endpoint={{s}}", f"deploy activate --endpoint={{s}} --root={name}")


def with_key(name: str) -> str:
    """Return the lines that give the stop's principal a new key."""
    enrol = f"key enrol --principal={{s}} --public-key={name}.pub --with=bob"
    return lines(f"keygen --name={{s}} --out={name}", enrol)


def trained(name: str) -> str:
    """Return the lines that approve a version with a data set of its own."""
    data = f"!data {name}.csv", f"dataset register --dataset={name} {name}.csv"
    return lines(*data, approved(name, f"--base=tiny-llama --trained-on={name}"))


AUTHOR = "role grant --principal={s} --role=author --with=bob"
PERSON = "principal register --principal={s} --kind=human --with=bob"
SERVICE = lines(PERSON.replace("human", "service"), "principal update --principal={s} --responsible=alice")
ACTS = "model create --model=new --owner=alice --risk-tier=low --dry-run --key="
REQUEST = "request scorer/{s} --environment={t}"
MAY_APPROVE = "approve scorer/{s} --environment={t} --key=carol --dry-run"
ENDPOINT = "endpoint register --endpoint={s} --environment=production --kind=online"
SERVES = lines(ENDPOINT, registered("{s}"), promoted("{s}", "production"))
RESULT = "scorer/{s} --category=safety --suite=harm --tests=paper --result="
REPORT = "--endpoint={s} --kind=drift --from=-1h --report=paper --outcome="
STRICT = "check --strict --environment=production --version=scorer/"
INCIDENT = "--incident={n} --severity=high --kind=harm"

# fmt: off
STOPS = {
    # ---- approvals
    "approval": Stop("withdraw", "scorer/{s} --approval --environment={t}", promoted("{s}", "{t}"), registered("{s}"),
                     targets=ENVIRONMENTS, version="{s}", looks_up=True),
    "vote": Stop("withdraw", "scorer/{s} --key=bob", "approve scorer/{s} --key=bob", lines(registered("{s}"), REQUEST),
                 targets=("production",), probe="promote scorer/{s} --environment={t} --dry-run", looks_up=True),
    "request": Stop("withdraw", "scorer/{s} --environment={t}", REQUEST, registered("{s}"),
                    targets=ENVIRONMENTS, probe=MAY_APPROVE, looks_up=True),
    "rejection": Stop("reject", "scorer/{s} --environment={t} --cause=safety --key=bob", REQUEST, registered("{s}"),
                      targets=ENVIRONMENTS, probe=MAY_APPROVE, looks_up=True),
    "recipe": Stop("recipe withdraw", "--recipe={n}", "recipe propose --recipe={n} --file={s}.yaml",
                   lines(SERVICE, "!recipe {s}", "!artifact {s}", "code register --code={s} {s}", "!data {s}.csv",
                         "dataset register --dataset={s} {s}.csv"),
                   probe="recipe approve --recipe={n} --key=bob --dry-run"),
    # ---- versions and their inputs
    "revocation": Stop("revoke", "scorer/{n} --cause=safety --with=bob", approved("{n}"), version="{n}"),
    "retirement": Stop("retire", "scorer/{n} --cause=age", approved("{n}"), version="{n}"),
    "quarantine": Stop("quarantine", "scorer/{s} --cause=safety", approved("{s}"),
                       undo="release scorer/{s} --report=paper --with=bob", version="{s}"),
    "deprecation": Stop("deprecate", "scorer/{n} --cause=age", lines(registered("{n}"), promoted("{n}", "production")),
                        probe=STRICT + "{n}"),
    "archive": Stop("model archive", "--model={n} --cause=risk",
                    "model create --model={n} --owner=alice --risk-tier=low", "!artifact {s}",
                    probe="register {n}/1 --base=tiny-llama --any-files --dry-run {s}"),
    "base": Stop("base status", "--base={n} --status=revoked --with=bob",
                 lines("!artifact {n}-base", "base register --base={n} {n}-base", approved("{n}", "--base={n}")),
                 version="{n}"),
    "data": Stop("dataset quarantine", "--dataset={s} --cause=privacy", trained("{s}"),
                 undo="dataset release --dataset={s} --report=paper --with=bob", version="{s}"),
    "consent": Stop("dataset withdraw", "--dataset={n} --scope=all --commit=paper", trained("{n}"), version="{n}"),
    # ---- results
    "failure": Stop("evaluate", RESULT + "failed", approved("{s}"), undo=f"evaluate {RESULT}passed", version="{s}"),
    "result": Stop("evaluate retract", "scorer/{s} --suite=harm --cause=mistake", f"evaluate {RESULT}passed",
                   registered("{s}"), looks_up=True,
                   probe="evaluate retract scorer/{s} --suite=harm --cause=mistake --dry-run --ack=committed"),
    "attestation": Stop("attest", "scorer/{n} {s}.json --public-key={s}.pem --record-failed", approved("{n}"),
                        "!forgery {s}", version="{n}"),
    # ---- deployments
    "rollout": Stop("deploy fail", "--endpoint={s} --cause=health", "deploy start scorer/{s} --endpoint={s}", SERVES,
                    probe="deploy activate --endpoint={s} --root={s} --dry-run", looks_up=True),
    "service": Stop("deploy retire", "--endpoint={s}", deployed("{s}"), SERVES,
                    probe="status --json", shows='version/{s}"', looks_up=True),
    "rollback": Stop("deploy rollback", "--endpoint={s} --cause=health", deployed("{s}-bad"),
                     lines(SERVES, deployed("{s}"), registered("{s}-bad"), promoted("{s}-bad", "production")),
                     probe="status --json", shows='version/{s}-bad"', looks_up=True),
    "breach": Stop("monitor", REPORT + "breach", f"monitor {REPORT}within", lines(SERVES, deployed("{s}")),
                   probe=STRICT + "{s}"),
    # ---- people and services
    "key": Stop("key revoke", "--principal={s} --public-key={n}.pub", with_key("{n}") + ",{s}",
                lines(PERSON, with_key("{s}"), AUTHOR), probe=ACTS + "{n}"),
    "role": Stop("role revoke", "--principal={s} --role=author", AUTHOR, lines(PERSON, with_key("{s}")),
                 probe=ACTS + "{s}"),
    "suspension": Stop("principal suspend", "--principal={s} --cause=misuse", lines(PERSON, with_key("{s}"), AUTHOR),
                       undo="principal reinstate --principal={s} --with=bob", probe=ACTS + "{s}"),
    "delegation": Stop("delegation revoke", "--principal={s}",
                       "delegation grant --principal={s} --scope=model --events=train --expires=9d",
                       lines(SERVICE, with_key("{s}"), AUTHOR, "!artifact {s}-files"),
                       probe="register scorer/{s} --base=tiny-llama --any-files --dry-run --key={s} "
                             "--authors=alice {s}-files",
                       looks_up=True),
    "reader": Stop("reader revoke", "{s} --key=alice", "reader issue {s} --access=full --out={n}.pem",
                   probe="get --subject=model/scorer --cert={n}.pem --cluster={node} --ca={trust}"),
    # ---- incidents
    "incident": Stop("incident open", INCIDENT + " --about=model/scorer/version/{n}",
                     lines(registered("{n}"), promoted("{n}", "production")), probe=STRICT + "{n}"),
    "emergency": Stop("breakglass close", "--incident={n}",
                      lines(f"incident open {INCIDENT}",
                            "environment register --environment={n} --kind=staging --with=bob",
                            "breakglass open --incident={n} --environment={n} --actions=quarantine --expires=1h "
                            "--uses-max=1 --review-due=1d"),
                      probe="breakglass close --incident={n} --dry-run --ack=committed"),
    "hold": Stop("hold place", "--hold={n} --scope=model/{n} --authority=court --order=paper",
                 lines("model create --model={n} --owner=alice --risk-tier=low --commit=paper",
                       "erase request --subject=model/{n} --ground=unlawful --due=9d"),
                 probe="erase execute --subject=model/{n} --method=destroyed --with=bob,carol --dry-run"),
}
# fmt: on


def write_recipe(name: str) -> None:
    """Write a recipe whose service, code and data have this name."""
    suite = {"category": "quality", "suite": "s", "tests": "paper", "metrics": [{"name": "f1", "at_least": 1}]}
    recipe = {"models": ["scorer"], "environment": "production", "service": name, "expires": "9d"}
    recipe |= {"bases": ["tiny-llama"], "code": [name], "data": [name], "suites": [suite]}
    Path(f"{name}.yaml").write_text(json.dumps(recipe))


def write_forgery(name: str) -> None:
    """Write a statement, and a public key that did not sign it."""
    statement = {"_type": "https://in-toto.io/Statement/v1", "predicateType": "https://slsa.dev/provenance/v1"}
    statement |= {"subject": [{"name": "f", "digest": {"sha256": "ab" * 32}}], "predicate": {}}
    envelope = {"payloadType": "application/vnd.in-toto+json", "signatures": [{"sig": "AAAA"}]}
    envelope["payload"] = base64.b64encode(json.dumps(statement).encode()).decode()
    Path(f"{name}.json").write_text(json.dumps(envelope))
    good("sh", "-c", f"openssl genpkey -algorithm ed25519 | openssl pkey -pubout -out {name}.pem")


FILES: dict[str, Callable[[str], object]] = {
    "!artifact": folder,
    "!data": lambda name: Path(name).write_text(name),
    "!recipe": write_recipe,
    "!forgery": write_forgery,
}


def require_every_stop() -> None:
    """Fail unless STOPS has exactly the commands whose event can be a stop, according to event_is_stop()."""
    source = Path(SOURCE, "lib/formats/event/event.c").read_text(encoding="utf-8")
    events = set(re.findall(r"case EVENT_(\w+):", source.partition("\nbool event_is_stop(")[2].partition("\n}")[0]))
    table = good("tally", "help", f"--signatures={SOURCE}/tools/policies/default.yaml").out
    rows = [*re.findall(r"^\| `([a-z ]+)` \| `(\S+)`", table, re.MULTILINE), ("reader revoke", "reader.revoked")]
    event_of = {command: event.upper().replace(".", "_") for command, event in rows}
    wanted = {command for command, event in event_of.items() if event in events}
    covered = {stop.command for stop in STOPS.values()}
    check(wanted == covered, f"STOPS and the command table differ in {sorted(wanted ^ covered)}")
    # Only `tally append` records this one, and it sends the user's event unchanged.
    without_command = events - set(event_of.values())
    check(without_command == {"ATTESTATION_RETRACTED"}, f"these stops are not in the table: {sorted(without_command)}")
