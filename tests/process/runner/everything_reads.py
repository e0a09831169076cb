"""What each reading command and each GET route must say about the ledger of everything.py."""

import json
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from runner import downloads
from runner.everything import CASES, CHAT, MAIL, NOTE, PRODUCTION, records, subject, tally, version
from runner.http_api import Client
from support import SOURCE, check, digest, until

MISMATCH, DENIED, REVOKED, WARNING = 15, 16, 21, 30
SERVING = " ".join(subject(name) for name, case in CASES.items() if case.serving)
ON_MINI = " ".join(subject(name) for name in ("chat", "mail", "help", "silenced", "waiting"))
ALL = " ".join(subject(name) for name in CASES)
HOSTED = f"{PRODUCTION} --hosted={CHAT}"
POLICIES = SOURCE + "/tools/policies"


@dataclass(frozen=True)
class Read:
    """A command or a route, with its arguments and what its output must contain.

    In `arguments` and `words`, {form} is "text" or "json", and other names in braces are those of facts().
    """

    name: str
    arguments: str = ""
    words: str = ""
    answers: int = 0  # the least number of versions whose answer the JSON output states
    status: int = 0
    strict: bool = False  # whether a warning turns each answer into a no


COMMANDS = [
    Read("check", f"{HOSTED} --out={{form}}.status chat", subject("chat") + " {root}"),
    Read("check", f"--endpoint=mail --hosted={MAIL} --any-prompt", subject("mail")),
    Read("check", f"{PRODUCTION} --verbose revoked", "revoked", status=REVOKED),
    Read("exec", f"{HOSTED} --verbose chat -- echo started", "started"),
    Read("status", "--verbose", SERVING + " stray", answers=30, status=REVOKED),
    Read("status", "--strict", "warning", answers=30, status=WARNING, strict=True),
    Read("list", "", "zoo customer-1 archived"),
    Read("list", "zoo", "chat waiting revoked"),
    Read("show", "zoo/chat", f"{CHAT} {{root}}"),
    Read("show", "zoo/revoked", "revoked"),
    Read("pending", "--all", f"{subject('waiting')} movable_identifier no_weight_digests"),
    Read("pending", "--all --version=zoo/waiting", "azure:acme/help-2 system.txt nearer"),
    Read("diff", "zoo/chat zoo/mail", f"{CHAT} {MAIL} system.txt"),
    Read("diff", "zoo/adapter zoo/whole", "config.json chat_template.jinja lm_head.weight dataset/manuals"),
    Read("diff", "zoo/whole zoo/prompts", "system.txt"),
    Read("get", "--index={index}", f"{subject('chat')} version.registered"),
    Read("get", f"--subject={subject('chat')}", "{root}"),
    Read("log", "", ALL + " ledger.recovered recipe/missed"),
    Read("log", f"--complete --subject={subject('revoked')}", "version.revoked"),
    Read("recipe list", "", "automatic missed withdrawn"),
    Read("recipe show", "--recipe=automatic", "customer-* principal/bob principal/carol accuracy"),
    Read("principal list", "", "trainer mallory service admin"),
    Read("base list", "", "mini large"),
    Read("dataset list", "", "manuals"),
    Read("environment list", "", "production"),
    Read("endpoint list", "", "mail refused"),
    Read("incident list", "", "outage"),
    Read("show", "principal/trainer", "service"),
    Read("show", "model/zoo", "active"),
    Read("delegation list", "", "principal/trainer principal/author active"),
    Read("cluster status", "", "n2 demo"),
    Read("cluster upgrade", "--dry-run", "9"),
    Read("documents get", "--out={form}.document {hash}"),
    Read("documents check", "", "intact"),
    Read("export", "{form}.log", "{form}.log"),
    Read("audit", "--from-log={form}.log --verbose", "demo/ n2"),
    Read("prove", "--index={index} --out={form}.tlog-proof", "{index}"),
    Read("policy explain", "--index={denied}", "judged_by_approvers"),
    Read("policy export", "", "judged_by_approvers"),
    Read("policy explain", "--version=2", "judged_by_approvers"),
    Read("trust", "--old=recovered/ledger.trust --out={form}.trust", "{form}.trust"),
    Read("trust update", "--trust={form}.trust"),
    Read("snapshot save", "{form}.snapshot", "documents"),
    Read("snapshot status", "{form}.snapshot", "documents"),
    Read("snapshot drill", "{form}.snapshot"),
    Read("report inventory", "", "model/zoo model/customer-1 model/closed", answers=30),
    Read("report live", "", SERVING + " differs stray", answers=30),
    Read(
        "report approvals", "--verbose", f"{subject('expired')} {subject('doubted')} compromised_key recipe/automatic"
    ),
    Read("report changes", "--verbose", ALL),
    Read("report denied", "", f"{subject('waiting')} principal/deployer"),
    Read("report derived", "--base=mini", ON_MINI),
    Read("report derived", "--version=zoo/whole", subject("prompts")),
    Read("report overdue", "", f"{subject('expired')} {subject('failed')} erasure monitoring"),
    Read("report access", "", "principal/trainer model/other principal/mallory"),
    Read("report breakglass", "", "incident/outage principal/deployer"),
    Read("report compromised", "", f"{subject('doubted')} principal/mallory"),
    Read("report compute", "", "model/customer-1 model/customer-2 2e+15"),
    Read("report statement", "", "recover mallory emergency"),
    Read("report exports", "", "principal/auditor"),
    Read("report times", "--threshold=1ms", "model/zoo"),
    Read("report bundle", "--version=zoo/prompts", f"{subject('whole')} base/large dataset/manuals"),
    Read("report mlbom", "--version=zoo/prompts", f"{subject('whole')} base/large dataset/manuals"),
    Read("report mlbom", "--version=zoo/chat", f"{CHAT} {{root}}"),
    Read("report pack", "--version=zoo/chat --out={form}.version", subject("chat")),
    Read("report pack", f"{PRODUCTION} --out={{form}}.environment", subject("revoked")),
    Read("verify", "{form}.version", subject("chat"), answers=1),
    Read("verify", "{form}.environment", SERVING, answers=30),
    Read("verify", f"{{form}}.status {HOSTED} --verbose chat", subject("chat")),
    Read("verify", "{form}.tlog-proof chat", "{root}"),
    Read("get", "--index={truncated}", "ref_unknown"),
    Read("policy explain", "--index={truncated}", "ref_unknown"),
    Read("prove", "--index={truncated} --out={form}.truncated", "{truncated}"),
    Read("verify", "{form}.truncated", "{truncated}", status=DENIED),
    Read("verify", "{form}.truncated --dir=chat", status=MISMATCH),
    Read("verify", "{form}.truncated --adapter=adapter", status=MISMATCH),
    Read("witness status", "witness", "audit.example/witness"),
    Read("adapter show", "adapter", "LORA"),
    Read("adapter root", "--files whole", "model.safetensors"),
    Read("adapter root", "--describe=version --level=6 --kind=merge --merges=a/1 --quantises=a/2 whole", "tensors"),
    Read("adapter root", "--describe=base --any-files --withhold=* --store-anyway=* whole", "file_list"),
    Read("key show", "keys/bob.pub", "bob"),
    Read("key show", "--key=keys/bob.pub", "principal/bob"),
    Read("reader list", "", "gate"),
    Read("policy check", "policy.yaml", "pipeline"),
    Read("policy test", f"{POLICIES}/pipeline.yaml {POLICIES}/pipeline.cases.yaml"),
    Read("events", "", "version.revoked"),
    Read("events describe", "version.registered", "hosted files_root"),
    Read("schema", "deployment.observed", "replica"),
    Read("version", "", "+"),
]
CHAT_VERSION = subject("chat")
ROUTES = [
    Read("/v1/health", "", "running"),
    Read("/v1/ledger", "", "demo"),
    Read("/v1/openapi.json", "", "/v1/check"),
    Read("/v1/status", "?environment=production", SERVING + " not_deployed", answers=30),
    Read("/v1/live", "?environment=production", f"{CHAT_VERSION} {subject('mail')} not_deployed", answers=8),
    Read("/v1/pending", "?all=true", "azure:acme/help-2 movable_identifier nearer"),
    Read("/v1/decided-review", "?version=zoo/chat", f"{CHAT} promotion"),
    Read("/v1/diff", "?from=zoo/chat&to=zoo/mail", f"{CHAT} {MAIL} system.txt"),
    Read("/v1/subjects", f"?name={CHAT_VERSION}", "{root}"),
    Read("/v1/records", "?type=version.registered&limit=100", f"{ALL} {CHAT}"),
    Read("/v1/records/{index}", "{index}", CHAT),
    Read("/v1/decisions/{index}", "{asked}", "approved"),
    Read("/v1/receipts/{index}", "{index}", "{index}"),
    Read("/v1/documents/{hash}", "", "note."),
    Read("/v1/signature-requests", "", "version.revoked " + subject("quarantined")),
    Read("/v1/impact", "?subject=base/mini", ON_MINI),
    Read("/v1/stops", "?limit=500", subject("revoked")),
    Read("/v1/service-periods", "?model=zoo", CHAT_VERSION),
    Read("/v1/inventory", "", "model/zoo model/closed", answers=30),
    Read("/v1/inventory.csv", "", "model/zoo model/closed"),
    Read("/v1/models", "", "zoo customer-1 archived"),
    Read("/v1/models/{name}", "zoo", "principal/author"),
    Read("/v1/versions", "?limit=100", ALL),
    Read("/v1/versions/{name}", "zoo/chat", "{root} base/mini"),
    Read("/v1/bases", "", "base/mini revoked advisory"),
    Read("/v1/bases/{name}", "poisoned", "revocation"),
    Read("/v1/datasets", "", "withdrawal quarantine"),
    Read("/v1/datasets/{name}", "suspect", "quarantine"),
    Read("/v1/endpoints", "", "endpoint/fleet refused rollout", answers=8),
    Read("/v1/endpoints/{name}", "chat", CHAT_VERSION, answers=1),
    Read("/v1/requests", "?limit=100", "open promoted rejected"),
    Read("/v1/requests/{name}", "{request}", subject("waiting")),
    Read("/v1/people", "", "principal/trainer service"),
    Read("/v1/people/{name}", "bob", "approver"),
    Read("/", "", "<script"),
    Read("/api/adverse", "", "indexes"),
    Read("/api/check", "?environment=production&root={root}", CHAT_VERSION),
    Read("/api/deadlines", "", subject("grace")),
    Read("/api/diff", "?from=zoo/chat&to=zoo/mail", f"{CHAT} {MAIL}"),
    Read("/api/explain", "?index={denied}", "judged_by_approvers"),
    Read("/api/fresh-log", f"?subject={CHAT_VERSION}", CHAT),
    Read("/api/growth", "?since=1"),
    Read("/api/inbox", "?principal=carol", subject("waiting")),
    Read("/api/inherited", "?subject=dataset/suspect", "inherited"),
    Read("/api/input-evidence", "?subject=dataset/suspect", "evidence"),
    Read("/api/inputs", f"?to={CHAT_VERSION}", CHAT),
    Read("/api/ledger", "", "demo"),
    Read("/api/lineage", f"?subject={CHAT_VERSION}", CHAT_VERSION),
    Read("/api/live-then", "?endpoint=endpoint/chat", CHAT_VERSION),
    Read("/api/log", f"?subject={CHAT_VERSION}", CHAT),
    Read("/api/mirror", "", "copied verified"),
    Read("/api/names", "", "Example"),
    Read("/api/nodes", "", "n2"),
    Read("/api/overview", "", "refused", answers=30),
    Read("/api/pending", "?principal=carol", "azure:acme/help-2"),
    Read("/api/policies", "", "in_force"),
    Read("/api/policy", "", "judged_by_approvers"),
    Read("/api/policy-outlook", "", "known"),
    Read("/api/policy-record", "?index=0", "rules"),
    Read("/api/policy-version", "?version=1", "rules"),
    Read("/api/position", "?time_ms=1", "index"),
    Read("/api/receipt", "?index={index}", "{index}"),
    Read("/api/receipts", "?indexes={index}", "{index}"),
    Read("/api/record", "?index={index}", CHAT),
    Read("/api/records", "", "approval.granted"),
    Read("/api/review", "?version=zoo/waiting&environment=production&principal=carol", "azure:acme/help-2 nearer"),
    Read("/api/roles", "", "principal/carol"),
    Read("/api/search", "?text=zoo/chat&type=version.registered", CHAT_VERSION),
    Read("/api/search-names", "?text=zoo/chat", CHAT_VERSION),
    Read("/api/service-change", "?index={activated}", "went live"),
    Read("/api/serving", "?model=model/zoo", CHAT_VERSION),
    Read("/api/states", f"?version={subject('revoked')}&environments=production", "revoked"),
    Read("/api/status", "", SERVING, answers=30),
    Read("/api/story", f"?subject={subject('revoked')}", "c2sp.org/tlog-proof"),
    Read("/api/strict-status", "", SERVING, answers=30, strict=True),
    Read("/api/subject", f"?subject={CHAT_VERSION}", "{root}"),
    Read("/api/trust", "", "n2"),
    Read("/api/undone-releases", "", "indexes"),
    Read("/api/verifier", "", "available"),
    Read("/api/version", f"?version={CHAT_VERSION}", "base/mini " + CHAT),
    Read("/api/version-stops", f"?version={subject('revoked')}&environments=production", "revoked"),
    Read("/api/approval-rule", "?index={promotion}", "voters"),
    Read("/api/pack/start", "?subject=zoo/mail", "id"),
    Read("/api/pack/state", "?id={pack}", "ready"),
    Read("/api/pack/file", "?id={pack}", "evidence.html " + CHAT),
    Read("/api/download/start", "?report=approvals", "id"),
    Read("/api/download/state", "?id={register}", "covers"),
    Read("/api/download/file", "?id={register}", CHAT_VERSION),
    Read("/api/download/cancel", "?id={register}"),
    Read("/api/explain", "?index={truncated}", "ref_unknown"),
    Read("/api/receipt", "?index={truncated}", "{truncated}"),
    Read("/api/record", "?index={truncated}", "ref_unknown"),
    Read("/v1/receipts/{index}", "{truncated}", "{truncated}"),
    Read("/v1/records/{index}", "{truncated}", "ref_unknown"),
    Read("/checkpoint", "", "demo/"),
    Read("/latest", "", "demo/"),
    Read("/status", "?environment=production&root={root}", "demo/"),
    Read("/tile/", "entries/000", CHAT),
    Read("/tile/", "0/000"),
    Read("/chain/", "1.tlog-proof", "index"),
    Read("/livez", "", "running"),
    Read("/readyz", "", "ready"),
    Read("/metrics", "", "tally_server_ready"),
]
MONITORING = ("/livez", "/readyz", "/metrics")


def facts() -> dict[str, Any]:
    """Return the values that the tables name in braces."""
    log = records("")
    events = [record for record in log if "event" in record]
    [chat] = [one for one in events if one["event"]["event"].get("version_registered", {}).get("hosted") == CHAT]
    return {
        "size": len(log),
        "index": chat["index"],
        "root": chat["event"]["event"]["artifacts"][0]["manifest_root"],
        "denied": next(one["index"] for one in events if one["event"]["decision"]["verdict"] == "VERDICT_DENY"),
        "activated": next(one["index"] for one in events if one["event"].get("type") == "deployment.activated"),
        "asked": next(one["index"] for one in events if one["event"].get("type") == "approval.requested"),
        "promotion": next(one["index"] for one in events if one["event"].get("type") == "stage.transitioned"),
        "truncated": next(one["index"] for one in events if "type" not in one["event"]),
        "request": tally("pending --all --version=zoo/waiting --json").json()["requests"][0]["request"],
        "hash": digest(NOTE),
    }


def parse(text: str) -> list[Any]:
    """Return the JSON values of a text, each of which starts on a new line."""
    return [json.loads(part) for part in re.split(r"\n(?={)", text) if part.strip()]


def objects(value: Any) -> Iterator[dict[str, Any]]:
    """Yield every object in a JSON value."""
    if isinstance(value, dict):
        yield value
    for part in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from objects(part)


def warning_types(answer: dict[str, Any]) -> set[str]:
    """Return the types of the warnings of an answer."""
    return {one if isinstance(one, str) else one["type"] for one in answer["warnings"]}


def strictly(answers: dict[str, Any]) -> dict[str, Any]:
    """Return the strict answers that correspond to these ordinary ones."""
    no = {"approved": False, "reason": "warning"}
    return {name: one | no if one["approved"] and one["warnings"] else one for name, one in answers.items()}


def check_answers(what: str, output: Any, answers: dict[str, Any], least: int) -> None:
    """Every answer in a JSON output must be that of `tally check`. `answers` has these by subject."""
    merged = [one | one["answer"] if isinstance(one.get("answer"), dict) else one for one in objects(output)]
    stated = [one for one in merged if "may_run" in one and str(one.get("version")) in answers]
    for one in stated:
        expected = answers[one["version"]]
        if one.get("state") == "differs" or expected["reason"] == "wrong_behaviour":
            # The first is about another artifact than its version, and only a check of files finds the second.
            continue
        warnings = warning_types(one) - {"not_deployed"} if "warnings" in one else warning_types(expected)
        same = (one["reason"], warnings) == (expected["reason"], warning_types(expected))
        check(same and (one["may_run"] in (True, "yes")) == expected["approved"], f"{what}: {one}\nbut: {expected}")
    count = len({one["version"] for one in stated})
    check(count >= least, f"{what} has answers for {count} versions, not {least}")


def check_output(read: Read, what: str, text: str, values: dict[str, Any]) -> None:
    """The output must contain each of the words."""
    missing = [word for word in read.words.format(**values).split() if word not in text]
    check(not missing, f"{what} does not show {missing}:\n{text[:3000]}")


def run_commands(values: dict[str, Any], answers: dict[str, Any]) -> None:
    """Run the commands in order, once with text output and, at the same time, once with JSON output."""

    def run_all(form: str) -> None:
        known = values | {"form": form}
        for read in COMMANDS:
            line = f"{read.name} {'--json' if form == 'json' else ''} {read.arguments.format(**known)}"
            out = tally(line, read.status).out
            check_output(read, "tally " + line, out, known)
            if form == "json" and read.name != "exec":  # its output is that of the command that it runs
                check_answers("tally " + line, parse(out), strictly(answers) if read.strict else answers, read.answers)
        check(Path(form + ".document").read_text(encoding="utf-8") == NOTE, "`tally documents get` wrote another text")

    with ThreadPoolExecutor() as pool:
        list(pool.map(run_all, ("text", "json")))


def watch_cluster() -> None:
    """`tally cluster watch` does not end, so only its first line is read."""
    for option in [], ["--json"]:
        with subprocess.Popen(["tally", "cluster", "watch", *option], stdout=subprocess.PIPE, text=True) as watch:
            line = watch.stdout.readline() if watch.stdout else ""
            watch.terminate()
        check("n2" in line, f"tally cluster watch {option} does not name the leader: {line}")


def get_routes(host: str, values: dict[str, Any], answers: dict[str, Any]) -> None:
    """Request every GET route, and check each case. The client compares responses with the OpenAPI description."""
    main, monitoring = Client(f"{host}:7700"), Client(f"{host}:7790")
    until(lambda: int(main.ask("/checkpoint").body.split()[1]) >= values["size"], "the server has the whole log")
    values = values | {"pack": main.ask("/api/pack/start?subject=zoo/chat").json()["id"]}
    until(lambda: main.ask("/api/pack/state?id=" + values["pack"]).json()["ready"], "the server writes a pack")
    values["register"] = downloads.start(main, "approvals&format=csv")
    downloads.finish(main, values["register"])
    for read in ROUTES:
        path = (read.name.removesuffix("{name}").removesuffix("{index}") + read.arguments).format(**values)
        client = monitoring if read.name in MONITORING else main

        def available(path: str = path, client: Client = client) -> Any:
            client.send("GET", path)
            response = client.receive("GET", path)
            return response if response.status != 503 else None  # the server is still replaying the log

        response = until(available, f"GET {path} is available")
        check(response.status == 200, f"GET {path}: {response!r:.900}")
        check_output(read, "GET " + path, response.body.decode(errors="replace"), values)
        is_json = response.headers.get_content_type() == "application/json"
        expected = strictly(answers) if read.strict else answers
        check_answers("GET " + path, parse(response.body.decode()) if is_json else None, expected, read.answers)
    for name in CASES:
        question = {"environment": "production", "root": answers[subject(name)]["manifest_root"]}
        main.send("POST", "/v1/check", question)
        body = main.receive("POST", "/v1/check").json()
        reason = "" if name == "forged" else answers[subject(name)]["reason"]  # a root does not show false digests
        check(body["answer"]["reason"] == reason, f"POST /v1/check of {version(name)}: {body}")
