"""A recovered ledger of one node that has every kind of artifact, finding and warning at once.

Most cases are versions of the model `zoo`. The folder of a case has the name of its version, and is in the current
directory. CASES states what `tally check` must answer for each.
"""

import contextlib
import hashlib
import json
import os
import shlex
import struct
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support import SOURCE, Cluster, Result, check, digest, good, oversized, run, until

PEOPLE = (
    "admin:admin admin2:admin author:author evaluator:evaluator bob:approver carol:approver mallory:approver "
    "trudy:approver deployer:deployer auditor:auditor outsider:author"
)
PRODUCTION = "--environment=production"
CHAT, MAIL, AZURE = "openai:ft:gpt-4o-mini:acme::chat", "openai:ft:gpt-4o-mini:acme::mail", "azure:acme/help"
NOTE = "A note.\n"
QUALITY = "--category=quality --suite=holdout"
RECIPE = """models: [customer-*]
environment: production
service: trainer
expires: 90d
bases: [sound]
code: [trainer]
data: [sound]
suites:
  - {category: quality, suite: holdout, tests: holdout, min_samples: 9, metrics: [{name: accuracy, at_least: 0.8}]}
"""


@dataclass(frozen=True)
class Case:
    """A version, and the answer for it in production."""

    reason: str = ""  # of a no
    warnings: str = ""  # of a yes, apart from that of the recovery
    model: str = "zoo"
    serving: str = ""  # an endpoint at which it is live, or "alias"
    question: str = ""  # the arguments of `tally check`, if they are not the folder


CASES = {
    "adapter": Case(serving="fleet"),
    "whole": Case(serving="fleet"),
    "prompts": Case(serving="fleet", question="--base=whole prompts"),
    "chat": Case(serving="chat", question=f"--hosted={CHAT} chat"),
    "mail": Case(serving="mail", question=f"--hosted={MAIL} mail"),
    "help": Case(serving="fleet", question=f"--hosted={AZURE} help"),
    "automatic": Case(model="customer-1", serving="alias"),
    "tested": Case(model="tested", serving="alias"),
    "attested": Case(model="attested", serving="alias"),
    "voted": Case(serving="alias"),
    "misstated": Case(),
    "undigested": Case(),
    # warnings
    "outside": Case("", "outside_finding", serving="alias"),
    "grace": Case("", "data_withdrawal", serving="alias"),
    "incident": Case("", "incident", serving="alias"),
    "breach": Case("", "monitoring_breach", serving="fleet"),
    "leaked": Case("", "tested_on_training_data", serving="alias"),
    "ill-tested": Case("", "tested_on_stopped_data"),
    "reused": Case("", "reused_report", serving="alias"),
    "missed": Case("", "missed_other_tests missed_small_run recipe_withdrawn", model="customer-2", serving="alias"),
    "returned": Case("", "rolled_back", serving="alias"),
    "rejected": Case("", "rejected", serving="alias"),
    "stale": Case("", "stale_evaluation", model="stale", serving="alias"),
    "tightened": Case("", "stricter_policy", model="tightened", serving="alias"),
    "riskier": Case("", "stricter_tier", serving="alias"),
    "deprecated": Case("", "deprecated", serving="alias"),
    "untraced": Case("", "untraced"),
    "archived": Case("", "model_archived", model="closed", serving="alias"),
    # reasons
    "revoked": Case("revoked", serving="fleet"),
    "quarantined": Case("quarantined", serving="alias"),
    "silenced": Case("quarantined", question=f"--hosted={AZURE} silenced"),
    "on-revoked": Case("input_revoked", serving="alias"),
    "merge": Case("input_quarantined", serving="alias"),
    "on-suspect": Case("data_quarantined", serving="alias"),
    "on-withdrawn": Case("data_withdrawn"),
    "failed": Case("evaluation_failed", serving="alias"),
    "recalled": Case("rolled_back", serving="alias"),
    "retired": Case("retired"),
    "orphan": Case("", "approval_withdrawn weights_retired", question="--base=retired orphan"),
    "expired": Case("approval_expired", model="brief"),
    "doubted": Case("key_compromised", serving="alias"),
    "retracted": Case("evidence_retracted", model="tested", serving="alias"),
    "unused": Case("model_archived", model="closed"),
    "forged": Case("wrong_behaviour"),
    "waiting": Case("not_approved", question=f"--hosted={AZURE}-2 waiting"),
    "bare": Case("not_approved"),
}
ON_SOUND = "--base=sound --trained-on=sound"
# The options of `tally register`, where they are not ON_SOUND.
INPUTS = {
    "whole": "--base=large --trained-on=manuals --kind=full",
    "prompts": "--prompts-for=zoo/whole",
    "orphan": "--prompts-for=zoo/retired",
    "chat": f"--base=mini --hosted={CHAT}",
    "mail": f"--base=mini --hosted={MAIL}",
    "help": f"--base=mini --hosted={AZURE}",
    "silenced": f"--base=mini --hosted={AZURE}",
    "waiting": f"--base=mini --hosted={AZURE}-2",
    "automatic": "--base=sound --run=automatic",
    "missed": "--base=sound --run=missed",
    "grace": "--base=sound --trained-on=withdrawn",
    "on-withdrawn": "--base=sound --trained-on=withdrawn",
    "on-suspect": "--base=sound --trained-on=suspect",
    "on-revoked": "--base=poisoned",
    "deprecated": "--base=advised",
    "leaked": "--base=sound --trained-on=forum",
    "riskier": "--base=sound --trained-on=tickets",
    "merge": "--base=sound --merges=zoo/quarantined,zoo/adapter",
    "untraced": "--base=sound --kind=quantised",
}


def version(name: str) -> str:
    """Return MODEL/VERSION of a case."""
    return f"{CASES[name].model}/{name}"


def subject(name: str) -> str:
    """Return the subject of a case."""
    return f"model/{CASES[name].model}/version/{name}"


def tally(line: str, status: int = 0) -> Result:
    """Run a command, which must exit with this status."""
    result = run("tally", *shlex.split(line))
    check(result.status == status, f"tally {line}: exit status {result.status}, not {status}\n{result.text}")
    return result


def signed(people: str) -> str:
    """Return the options with which these people sign, as in "bob+carol"."""
    first, *others = people.split("+")
    return f"--key=keys/{first}" + (" --with=" + ",".join(f"keys/{name}" for name in others) if others else "")


def by(people: str, line: str, status: int = 0) -> Any:
    """Record an event, and return the command's JSON output."""
    return tally(f"{line} {signed(people)} --ack=committed --json", status).json()


def append(people: str, event: dict[str, Any]) -> Any:
    """Record an event that no command writes."""
    write("event.json", json.dumps(event))
    return by(people, "append event.json")


def records(options: str) -> list[Any]:
    """Return the records that `tally log` lists."""
    return [json.loads(line) for line in tally(f"log --fresh --json {options}").out.splitlines()]


def ask(name: str, options: str = "") -> Any:
    """Return the JSON answer of `tally check` for a case."""
    result = run("tally", "check", PRODUCTION, "--json", *f"{options} {CASES[name].question or name}".split())
    check(result.out and result.json()["status"] == result.status, f"check of {name}: {result.text}")
    return result.json()


def write(path: str, text: str) -> None:
    """Write a file, and create its folder."""
    Path(path).parent.mkdir(exist_ok=True)
    Path(path).write_text(text, encoding="utf-8")


def write_weights(folder: str, *, whole: bool = False) -> None:
    """Write an adapter or a whole model whose values and prompt depend on the folder's name."""
    prefix, config = ("", {"model_type": "llama"}) if whole else ("adapter_", {"peft_type": "LORA", "r": 2})
    names = ["model.embed_tokens.weight", "lm_head.weight"] if whole else ["q.lora_A.weight", "q.lora_B.weight"]
    if folder == "untraced":
        config["quantization_config"] = {"quant_method": "gptq", "bits": 4}
    tensor = {"dtype": "F32", "shape": [2, 2]}
    header = json.dumps({name: tensor | {"data_offsets": [16 * i, 16 * i + 16]} for i, name in enumerate(names)})
    values = struct.pack("<8f", *(byte / 256 for byte in hashlib.shake_128(folder.encode()).digest(8)))
    write(f"{folder}/{prefix}config.json", json.dumps(config))
    write(f"{folder}/chat_template.jinja", f"You are {folder}.\n")
    Path(folder, prefix + "model.safetensors").write_bytes(struct.pack("<Q", len(header)) + header.encode() + values)


def write_policy(path: str, limit: str) -> None:
    """Write the built-in policy `pipeline` with rules for single models. `limit` is the duration in two of them."""
    clauses = {
        "brief": "valid_for: 1s",
        "tested": "evidence: {kind: quality}",
        "attested": "evidence: {kind: model_card}",
        "stale": f"evidence: {{kind: quality, max_age: {limit}}}",
        "tightened": f"valid_for: {limit}",
    }
    text = Path(SOURCE, "tools/policies/pipeline.yaml").read_text(encoding="utf-8")
    for number, (model, clause) in enumerate(clauses.items(), 3900):
        text += f"  - {{id: {number}, require: for_{model}, events: [stage.transitioned], subjects: [model/{model}],\n"
        text += f"     clauses: [{{{clause}}}]}}\n"
    write(path, text)


@contextlib.contextmanager
def recovered_ledger() -> Iterator[str]:
    """Start a ledger, continue it from a snapshot on a new node, and enter its folder. Yield a free address."""
    with Cluster(nodes=1, options=[f"--policy={SOURCE}/tools/policies/pipeline.yaml", "--people=" + PEOPLE]) as old:
        os.environ.update(old.env, TALLY_DOCUMENTS="documents")
        os.environ["PATH"] = os.pathsep.join(os.path.abspath(folder) for folder in os.get_exec_path())
        net = old.env["TALLY_NET"].removesuffix("0/24")
        with contextlib.chdir(old.dir):
            tally("export first")
            old.local("stop")
            Path("recovered").mkdir()
            line = good("tallyd", "setup", "--name=n2", "--site=b", f"--address={net}2", cwd="recovered").out.strip()
            tally(f"cluster recover --snapshot=first --key=keys/root {line}")
            trust = old.path("recovered/ledger.trust")
            os.environ.update(TALLY_CLUSTER=f"tls+tcp://{net}2:7500", TALLY_TRUST=trust, TALLY_CA=trust)
            with process("n1.log", "tallyd", "run", "--config=recovered/n2.yaml"):  # Cluster prints n1.log on failure
                until(lambda: run("tally", "status", "--timeout=2").status == 0, "the recovered node answers")
                yield f"{net}9"


@contextlib.contextmanager
def process(log: str, *words: str) -> Iterator[None]:
    """Run a server, which must still be running at the end and then stop without an error."""
    with Path(log).open("w") as out, subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=out) as one:
        try:
            yield
        finally:
            ended = one.poll()
            one.terminate()
            if ended is not None or one.wait() != 0:
                check(False, f"{words} exited with status {one.returncode}:\n{Path(log).read_text()[-4000:]}")


def set_up() -> None:
    """Record the policy, the places, the inputs, the models, and a service with two recipes."""
    admins = "admin+admin2"
    write("note.txt", NOTE)
    write("holdout/questions.jsonl", "questions\n")
    write("recipe.yaml", RECIPE)
    write_policy("policy.yaml", "90d")
    by(admins, "policy publish --policy=pipeline --file=policy.yaml")
    by(admins, f"environment register {PRODUCTION} --kind=production")
    for name in "fleet", "chat", "mail", "spare":
        by("admin", f"endpoint register --endpoint={name} {PRODUCTION} --kind=online")
    for name in "sound", "large", "poisoned", "advised":
        write_weights(f"base-{name}", whole=True)
        by("author", f"base register --base={name} base-{name}")
    by("author", "base register --base=mini --hosted=openai:gpt-4o-mini")
    for name in "sound", "manuals", "withdrawn", "suspect", "forum", "tickets":
        write(f"data-{name}/rows.csv", f"name\n{name}\n")
        by("author", f"dataset register --dataset={name} data-{name}")
    by("author", "code register --code=trainer holdout")
    for model in sorted({case.model for case in CASES.values()} | {"other"}):
        by("author", f"model create --model={model} --owner=author --risk-tier=low")

    tally("keygen --name=trainer --out=keys/trainer")
    by(admins, "principal register --principal=trainer --kind=service")
    by(admins, "key enrol --principal=trainer --public-key=keys/trainer.pub")
    for role in "author", "deployer":
        by(admins, f"role grant --principal=trainer --role={role}")
    by(admins, "role grant --principal=outsider --role=approver --scope=model/other")
    by("admin", "principal update --principal=trainer --responsible=author")
    by(admins, "principal name --principal=bob --name='Bob Example'")
    by("author", "delegation grant --principal=trainer --scope=model --events=train,evaluate,release --expires=90d")
    for recipe in "automatic", "missed":
        by("author", f"recipe propose --recipe={recipe} --file=recipe.yaml")
        for approver in "bob", "carol":
            by(approver, f"recipe approve --recipe={recipe}")


def register(name: str) -> None:
    """Write the folder of a case, and register it. Four registrations state wrong digests or none."""
    model, inputs = CASES[name].model, INPUTS.get(name, ON_SOUND)
    if "--hosted" in inputs or "--prompts-for" in inputs:
        write(f"{name}/system.txt", f"You are {name}.\n")
    else:
        write_weights(name, whole=name in ("whole", "untraced"))
    line = f"register --model={model} --version={name} {inputs} {name}"
    if "--run" in inputs:
        run_ = f"--run={model}/{name}"
        settings = "--method=lora --hyper-parameters=note.txt --authors=author"
        by("trainer", f"run start {run_} {ON_SOUND} --code=trainer {settings}")
        by("trainer", f"run complete {run_} --output-root={name} --flop=2e15")
        by("trainer", line)
    elif name in ("forged", "misstated", "undigested", "bare"):
        files = tally(f"adapter root {name} --json").json()
        digests = {"weights-primary": files["weights"]["primary"][0], "behaviour": files["behaviour"]}
        digests["behaviour" if name == "forged" else "weights-secondary"] = digest(name)
        artifact = {key: files[key] for key in ("manifest_root", "size", "file_count")} | {"role": "adapter"}
        if name in ("forged", "misstated"):
            artifact["aliases"] = [{"kind": kind, "digest": value} for kind, value in digests.items()]
        honest = records(f"--subject={subject('adapter')}")[0]["event"]["event"]
        event = {key: honest[key] for key in ("refs", "version_registered")}
        append("author", event | {"subject": subject(name), "artifacts": [artifact]})
    else:
        by("author", line)


def approve(name: str) -> None:
    """Record the evidence that the policy needs for a case, and approve it unless it stays requested."""
    this, model = f"--version={version(name)}", CASES[name].model
    if model.startswith("customer-"):
        by("trainer", f"evaluate {this} {QUALITY} --tests=holdout --metrics=accuracy=0.91 --samples=9")
        by("trainer", f"promote {this} {PRODUCTION} --recipe={name}")
        return
    if model in ("tested", "stale"):
        by("evaluator", f"evaluate {this} {QUALITY} --tests=holdout --result=passed")
    if model == "attested":
        card = {"kind": "ATTESTATION_KIND_MODEL_CARD", "verdict": "ATTESTATION_VERDICT_VERIFIED", "verifier": "test"}
        card |= {"digest": digest(NOTE), "trust_digest": digest("key"), "manifest_root": ask(name)["manifest_root"]}
        append("evaluator", {"subject": subject(name), "attestation_attached": card})
    by("author", f"request {this} {PRODUCTION} --reason='Please review {name}.'")
    if CASES[name].reason != "not_approved":
        by({"doubted": "mallory", "voted": "trudy"}.get(name, "bob"), f"approve {this}")
        by("deployer", f"promote {this} {PRODUCTION}")


def deploy(name: str, endpoint: str, options: str = "--add") -> None:
    """Make a case live at an endpoint."""
    by("deployer", f"deploy start --endpoint={endpoint} --version={version(name)}")
    by("deployer", f"deploy activate --endpoint={endpoint} --root={ask(name)['manifest_root']} {options}")


def record_operations() -> None:
    """Record replicas, a mismatch, a rollback, a rollout, a discussion, an emergency, an erasure and a denial."""
    for name, endpoint, replica in ("chat", "chat", "one"), ("chat", "chat", "two"), ("mail", "fleet", "stray"):
        root = ask(name)["manifest_root"]
        by("deployer", f"observe --endpoint={endpoint} --root={root} --method=files --replica={replica}")
    deploy("adapter", "spare", "")
    for name, cause in ("recalled", "safety"), ("returned", "quality"):
        deploy(name, "spare", "")
        by("deployer", f"deploy rollback --endpoint=spare --cause={cause}")
    by("deployer", "deploy start --endpoint=mail --version=zoo/chat")
    by("bob", "ask --version=zoo/waiting --comment='Why this provider?'")
    by("author", "answer --version=zoo/waiting --comment='It is nearer.'")
    by("deployer", "incident open --incident=outage --severity=low --kind=outage --about=" + subject("incident"))
    emergency = "--actions=quarantine --expires=1h --uses-max=1 --review-due=1d"
    by("deployer", f"breakglass open --incident=outage {PRODUCTION} {emergency}")
    request = records(f"--subject={subject('bare')}")[-1]["event"]["event_hash"]
    by("author", f"erase request --subject={subject('bare')} --ground=no-purpose --due=-1h --target={request}")
    by("auditor", "export record --ledger=demo --log=first --purpose=archive")
    by("deployer", "approve --version=zoo/waiting --record-denial", 16)


def record_findings() -> None:
    """Give each case its finding or its warning."""
    by("outsider", "register --model=other --version=copy --base=sound outside")
    by("outsider", "quarantine --version=other/copy --cause=security")
    passed = f"{QUALITY} --tests=holdout --result=passed"
    by("evaluator", f"evaluate --version=zoo/ill-tested {passed} --tested-on=suspect")
    by("author", "dataset withdraw --dataset=withdrawn --scope=part --records-count=1")
    by("author", "dataset quarantine --dataset=suspect --cause=security")
    by("author+admin", "base status --base=poisoned --status=revoked")
    by("author", "base status --base=advised --status=advisory --advisory=note.txt")
    by("author", "deprecate --version=zoo/deprecated --cause=replaced")
    breach = "--kind=drift --outcome=breach --from=2020-01-01 --report=note.txt"
    by("deployer", f"monitor --endpoint=fleet --version=zoo/breach {breach}")
    by("evaluator", f"evaluate --version=zoo/leaked {passed} --tested-on=forum")
    write("report.txt", "One report for two versions.\n")
    for name in "whole", "reused":
        by("evaluator", f"evaluate --version=zoo/{name} {passed} --report=report.txt")
    for tests in "holdout --samples=2", "note.txt":
        by("trainer", f"evaluate --version=customer-2/missed {QUALITY} --tests={tests} --metrics=accuracy=0.5")
    by("bob", "recipe withdraw --recipe=missed")
    by("author", f"request --version=zoo/rejected {PRODUCTION}")
    by("carol", "reject --version=zoo/rejected --cause=quality")
    by("evaluator", "assess --version=zoo/riskier --tier=high --substantial-modification=no --report=note.txt")
    by("author", "model archive --model=closed --cause=replaced")
    by("bob+carol", "revoke --version=zoo/revoked --cause=safety --comment='It leaks data.'")
    for name in "quarantined", "silenced":
        by("bob", f"quarantine --version=zoo/{name} --cause=security")
    by("evaluator", "evaluate --version=zoo/failed --category=safety --suite=refusal --tests=holdout --result=failed")
    by("bob", f"withdraw --version=zoo/retired {PRODUCTION} --approval")
    by("author", "retire --version=zoo/retired --cause=safety")
    by("admin+admin2", "key revoke --principal=mallory --public-key=keys/mallory.pub --compromised-since=1")
    by("evaluator", "evaluate retract --version=tested/retracted --suite=holdout --cause=mistake")
    write_policy("policy.yaml", "1s")
    by("admin+admin2", "policy publish --policy=pipeline --file=policy.yaml")
    for name in "waiting", "bare":  # a new policy ends the open requests
        by("author", f"request --version=zoo/{name} {PRODUCTION} --reason='Please review {name}.'")


def record_truncated_denials() -> None:
    """Repeat the newest event of each type as a denial whose record is truncated, and therefore has no type."""
    newest = {one["event"]["type"]: one["event"]["event"] for one in records("") if "event" in one}
    for name, event in newest.items():
        if not name.startswith("ledger."):
            kept = "subject", "expected_head", "artifacts", "refs", "commitments", name.replace(".", "_")
            write("event.json", json.dumps(oversized({key: event[key] for key in kept if key in event})))
            by("deployer", "append event.json --record-denial", 16)


def build() -> None:
    """Record the whole history on a ledger from recovered_ledger()."""
    set_up()
    for name, case in CASES.items():
        register(name)
        approve(name)
        if case.serving == "alias":
            by("deployer", f"alias set --model={case.model} --alias={name} --version={version(name)} {PRODUCTION}")
        elif case.serving:
            deploy(name, case.serving)
    record_findings()
    record_operations()
    record_truncated_denials()
    until(lambda: ask("expired")["reason"] and len(ask("stale")["warnings"]) > 1, "the limits of one second pass")
