#!/usr/bin/env python3
"""Tests `tally notify` against a sandbox, a local webhook receiver and a local mail server.

With --reference, signatures are also verified by the package standardwebhooks."""

import base64
import contextlib
import email
import email.policy
import hmac
import http.client
import http.server
import json
import os
import random
import re
import shutil
import signal
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from notify_replicas import survive_kills
from support import BIN, SOURCE, check, good, run, until

TALLY = Path(BIN, "tally")
HOST = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.1"
KEYS = [os.urandom(24), os.urandom(64)]
SECRETS = ["whsec_" + base64.b64encode(key).decode() for key in KEYS]
TOKEN = "token-of-the-chat"
DEADLINES = {"approval", "grace_period", "delegation", "recipe", "review", "erasure"}
RULES = """
  - {id: 2901, require: expires, events: [stage.transitioned], subjects: [model/scorer],
     clauses: [{valid_for: 10d}]}
  - {id: 2902, require: drift, events: [monitoring.reported],
     clauses: [{monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}}]}
  - {id: 2903, permit: automatic, events: [stage.transitioned], actors: [service],
     clauses: [{recipe: {role: [approver], count: 2}}]}
  - {id: 2904, permit: recipes, events: [recipe.proposed, recipe.approved],
     clauses: [{actor_role: [author, approver]}]}
keep_withdrawn: 5d
"""
RECIPE = """{models: [scorer], environment: production, service: ci, expires: 9d,
bases: [tiny-llama], code: [trainer], data: [loans],
suites: [{category: quality, suite: s, tests: note, metrics: [{name: a, at_least: 1}]}]}"""


def tally(line, *more, status=0, says=""):
    result = run(TALLY, *line.split(), *more)
    check(
        (status is None or result.status == status) and says in result.text,
        f"{line}: expected status {status} and {says!r}, got {result.status}:\n{result.text}",
    )
    return result


class Hook(http.server.BaseHTTPRequestHandler):
    posts = []

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.posts.append((self.path, dict(self.headers), body))
        if "/refuses/" in self.path:
            self.refuse()
            return
        self.send_response(307 if self.path == "/moved" else 204)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def refuse(self):
        """Repeats the secrets of the request, as error pages do."""
        basic = self.headers["Proxy-Authorization"] or self.headers["Authorization"]
        secrets = f"{self.path} {basic} {base64.b64decode(basic[6:]).decode()} {self.headers['X-Key']}"
        self.send_response(429)
        self.send_header("Retry-After", "1800")
        self.end_headers()
        self.wfile.write(f"too\r\n many\x1b[2J {secrets} {'long ' * 999}".encode())

    def log_message(self, *_):
        pass


class Smtp(socketserver.StreamRequestHandler):
    mails = []

    def handle(self):
        self.wfile.write(b"220 test\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 go on\r\n")
                data = b"".join(iter(self.rfile.readline, b".\r\n"))
                self.mails.append(email.message_from_bytes(data, policy=email.policy.SMTP))
            self.wfile.write(b"221 bye\r\n" if line.startswith(b"QUIT") else b"250 ok\r\n")


def bound(handler):
    """A server that refuses connections until start() is called."""
    server = socketserver.ThreadingTCPServer((HOST, 0), handler, bind_and_activate=False)
    server.daemon_threads = True
    server.server_bind()
    return server, f"{HOST}:{server.server_address[1]}"


def start(server):
    server.server_activate()
    threading.Thread(target=server.serve_forever, daemon=True).start()


def private(name, text):
    Path(name).write_text(text + "\n")
    Path(name).chmod(0o600)


def verified(path):
    messages = []
    for _, headers, body in [post for post in Hook.posts if post[0] == path]:
        content = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
        codes = [base64.b64encode(hmac.digest(key, content, "sha256")).decode() for key in KEYS]
        check(headers["webhook-signature"] == " ".join("v1," + code for code in codes), headers)
        check(abs(int(headers["webhook-timestamp"]) - time.time()) < 300, headers)
        messages.append(json.loads(body))
        check(messages[-1]["id"] == headers["webhook-id"] and "." not in messages[-1]["id"], body)
        if "--reference" in sys.argv:
            from standardwebhooks import Webhook  # noqa: PLC0415

            check(all(Webhook(s).verify(body, headers) == messages[-1] for s in SECRETS), body)
    return messages


def lines(name):
    text = Path(name).read_text() if Path(name).exists() else ""
    return [json.loads(line) for line in text.split("\n")[:-1]]


def of_type(messages, kind):
    return [message for message in messages if message["type"] == kind]


def to_file(name, more=""):
    return f"  - {{name: {name}, command: [{shutil.which('tee')}, -a, {name}.out], {more}}}\n"


@contextlib.contextmanager
def notifier(config, *options, end=signal.SIGTERM):
    with open("notify.log", "w") as log:
        process = subprocess.Popen([TALLY, "notify", "--config=" + config, *options], stderr=log)
    try:
        until(lambda: "following the log" in Path("notify.log").read_text(), "the start")
        yield
    finally:
        process.send_signal(end)
        process.wait(timeout=60)
        print(log := Path("notify.log").read_text())
    check(process.returncode == (0 if end == signal.SIGTERM else -end), process.returncode)
    check(TOKEN not in log and "whsec_" not in log, "the log has a secret")


def another_target_may_share_the_folder():
    Path("other.yaml").write_text("state: state\ntargets: [{name: other, command: [/bin/true]}]\n")
    with subprocess.Popen([TALLY, "notify", "--config=other.yaml"], stderr=subprocess.PIPE) as other:
        started = any(b"following the log" in line for line in other.stderr)
        other.terminate()
        said = other.stderr.read()
    check(started and other.returncode == 0, f"{other.returncode}: {said}")


def metric(name):
    connection = http.client.HTTPConnection(HOST, 7790, timeout=30)
    connection.request("GET", "/metrics")
    text = connection.getresponse().read().decode()
    return int(re.search(f"^tally_notify_{re.escape(name)} (\\d+)$", text, re.M)[1])


def bad_settings(address):
    hook = f"url: 'http://{address}/{TOKEN}'"
    private("short", "whsec_c2hvcnQ=")
    shutil.copy("secret", "open")
    Path("open").chmod(0o644)
    for target, says in (
        (hook, "needs a 'secret_file'"),
        (f"{hook}, secret_file: short", "24 to 64 random bytes"),
        (f"{hook}, secret_file: open", "chmod"),
        (f"{hook}, secret_file: '{SECRETS[0]}'", "must be the path of a file"),
        (f"url_file: 'http://{address}/{TOKEN}', format: chat", "must be the path of a file"),
        (f"url: 'ftp://{address}/{TOKEN}', format: chat", "must start with https://"),
        (f"{hook}, command: [/bin/true]", "exactly one of"),
        (f"{hook}, format: chat, headers: ['{TOKEN}']", "'Name: value'"),
        (f"{hook}, format: chat, headers: ['Content-Length: 1']", "Tally controls"),
        (f"{hook}, format: chat, headers: ['a b: {TOKEN}']", "invalid name"),
        (f"{hook}, format: chat, headers_file: open", "chmod"),
        (f"{hook}, format: chat, headers_file: 'Key: {TOKEN}'", "must be the path of a file"),
        (f"url: 'http://a:{TOKEN}@{address}', format: chat, headers: ['authorization: b']", "repeats"),
        (f"{hook}, format: chat, proxy: 'ftp://a:{TOKEN}@{address}'", "proxy is not valid"),
        (f"{hook}, format: chat, ca_file: short", "certificate in PEM"),
        ("command: [/bin/true], proxy: none", "only to a webhook"),
        ("command: [mail -s x]", "absolute path"),
        ("command: [/bin/true], types: [requests]", "not a message type"),
        ("command: [/bin/true], events: [version.gone]", "not an event type"),
        ("command: [/bin/true], subjects: [scorer]", "neither a subject"),
        ("command: [/bin/true], format: mail, from: a@b, to: [\"a@b\\nBcc: c@d\"]", "mail address"),
        ("command: [/bin/true]}, {name: a, command: [/bin/true]", "another target"),
        ("command: [/bin/true]}, {name: ../a, command: [/bin/true]", "a name may contain"),
    ):
        Path("bad.yaml").write_text(f"state: s\ntargets: [{{name: a, {target}}}]\n")
        result = tally("notify --config=bad.yaml --check", status=None, says=says)
        check(result.status != 0 and result.err.startswith("bad.yaml:2:"), result.text)
        check(TOKEN not in result.text and SECRETS[0][6:20] not in result.text, result.text)


def credentials(address):
    """The receiver is its own proxy here, and so it sees the whole URL."""
    private("login.url", f"http://bot:p%40ss@{address}/refuses/{TOKEN}")
    private("headers", "X-Key: first-key")
    Path("login.yaml").write_text(
        "state: login\ntargets:\n  - {name: a, format: chat, start: beginning, url_file: login.url,\n"
        f"     headers: ['X-Team: ml', 'content-type: text/json'], headers_file: headers, proxy: '{address}'}}\n"
    )
    said = tally("notify --config=login.yaml --test=a", status=11, says="status 429 (too many?[2J http://").text
    path, headers, _ = Hook.posts.pop()
    check(path == f"http://{address}/refuses/{TOKEN}" and headers["content-type"] == "text/json", path)
    check((headers["Authorization"], headers["X-Team"]) == ("Basic Ym90OnBAc3M=", "ml"), headers)
    check(not re.search(f"{TOKEN}|Ym90|p@|@ss|first-key", said) and "...)" in said, said)
    with notifier("login.yaml"):
        until(lambda: "next attempt in 1800 s" in Path("notify.log").read_text(), "the receiver's pause")
    check(len(Hook.posts) == 1, Hook.posts)
    Path("login.yaml").write_text(Path("login.yaml").read_text().replace("proxy: '", "proxy: 'me:hid%64en@"))
    said = tally("notify --config=login.yaml --test=a", status=11, says="status 429").text
    check(Hook.posts[-1][1]["Proxy-Authorization"][6:].rstrip("=") not in said and "hidden" not in said, said)
    Hook.posts.clear()


def configure(hook, down, smtp):
    """The targets for mail and chat are those of the guide."""
    guide = Path(SOURCE, "docs/guides/notify.md").read_text()
    mail, chat = re.findall(r"```yaml\n(  - name.*?)```", guide, re.S)
    private("secret", "\n".join(SECRETS))
    private("chat.url", f"http://{hook}/{TOKEN}")
    Path("notify.yaml").write_text(
        f"state: state\nconsole: https://tally.example/a\nmetrics: {HOST}:7790\nnotice: [14d, 1d]\ntargets:\n"
        + mail.replace("mail.example.com", smtp)
        + chat
        + f"  - {{name: down, url: 'http://{down}/down', secret_file: secret,\n"
        + "     start: beginning, types: [request, finding, failure, breach, denial, record]}\n"
        + f"  - {{name: moved, url: 'http://{hook}/moved', secret_file: secret}}\n"
        + "  - {name: slow, command: [/bin/sh, -c, 'sleep 9; :'], timeout: 1}\n"
        + to_file("all")
        + to_file("alice", "types: [request], waiting_for: [alice]")
        + to_file("some", "events: [version.registered], subjects: [model/scorer, base]")
    )


def release(version, folder):
    tally(f"register --key=alice --model=scorer --version={version} --base=tiny-llama {folder}",
          "--trained-on=loans" if version == 2 else "--json")  # fmt: skip
    tally(f"request --key=alice --version=scorer/{version} --environment=production")
    tally(f"request --key=alice --version=scorer/{version} --environment=production", says="nothing changes")
    tally(f"approve --key=bob --version=scorer/{version}")
    tally(f"promote --key=carol --version=scorer/{version} --environment=production")


def record_requests():
    Path("note").write_text("a note\n")
    Path("policy.yaml").write_text(Path("policy.yaml").read_text() + RULES)
    tally("policy publish --key=alice --with=bob --policy=sandbox --file=policy.yaml")
    for folder in ("loans", "trainer", "second"):
        Path(folder).mkdir()
        Path(folder, "file").write_text(folder)
    good(Path(SOURCE, "cluster/sample-adapter"), "second/adapter", 2)
    tally("dataset register --key=alice --dataset=loans loans")
    tally("code register --key=alice --code=trainer trainer")
    release(1, "adapter")
    release(2, "second/adapter")
    tally("keygen --name=ci --out=ci")
    tally("principal register --key=alice --with=bob --principal=ci --kind=service")
    tally("principal update --key=alice --with=bob --principal=ci --responsible=alice")
    Path("recipe.yaml").write_text(RECIPE)
    tally("recipe propose --key=alice --recipe=auto --file=recipe.yaml")


def record_findings():
    tally("recipe approve --key=bob --recipe=auto")
    tally("delegation grant --key=alice --principal=ci --scope=model --events=train --expires=3d")
    tally("deploy start --key=carol --endpoint=chat --version=scorer/2 --deployment=d2")
    for psi in (0.1, 0.3):
        tally("monitor --key=carol --endpoint=chat --kind=drift --outcome=within --from=-1d",
              "--report=note", f"--metrics=psi={psi}")  # fmt: skip
    tally("deploy activate --key=carol --endpoint=chat --root=second/adapter")
    tally("dataset withdraw --key=alice --dataset=loans --scope=part --records-count=3 --commit=note")
    tally("erase request --key=alice --subject=dataset/loans --due=2d --ground=consent-withdrawn")
    tally("incident open --key=alice --incident=i1 --severity=high --kind=harm --report=note")
    tally("breakglass open --key=carol --incident=i1 --environment=production --uses-max=1",
          "--actions=roll-back", "--expires=1h", "--review-due=3d")  # fmt: skip
    for accuracy in (0.9, 0.5):
        tally("evaluate --key=alice --version=assistant/1 --category=quality --result=passed",
              "--suite=sample-questions", "--tests=note", "--report=note",
              f"--metrics=accuracy={accuracy},accuracy@a=0.9,accuracy@b=0.9")  # fmt: skip
    for name in "dbt-failed", "dbt-error":
        tally("attest --key=alice --subject=dataset/loans", f"{SOURCE}/tests/results/data_checks/{name}.json")
    tally("model create --key=carol --model=x --owner=carol --risk-tier=low", status=16)


def check_types(messages):
    requests = of_type(messages, "request")
    check([m["data"]["record"]["subject"] for m in requests]
          == ["model/scorer/version/1", "model/scorer/version/2", "recipe/auto"], requests)  # fmt: skip
    for message in requests:
        check(message["data"]["waiting_for"] == ["principal/bob", "principal/carol"], message)
    check(requests[0]["link"] == "https://tally.example/a/#/review/scorer/1/production", requests[0])
    check(requests[2]["link"] == "https://tally.example/a/#/", requests[2])
    links = {m["link"] for m in of_type(messages, "deadline")}
    check("https://tally.example/a/#/subject/recipe%2Fauto" in links, links)
    [breach], [failure, of_data], [denial] = (of_type(messages, t) for t in ("breach", "failure", "denial"))
    check("`dataset/loans` failed the check `dbt." in of_data["text"], of_data)
    check("psi is 0.3, but must be at most 0.2" in breach["text"], breach)
    check("accuracy is 0.5" in failure["data"]["missed_threshold"], failure)
    check("`model/x`" in denial["text"] and "principal/carol" in denial["text"], denial)
    findings = [m["data"]["record"]["event"] for m in of_type(messages, "finding")]
    check(findings == ["dataset.consent_withdrawn", "incident.opened", "breakglass.opened",
                       "version.revoked"], findings)  # fmt: skip
    check(not of_type(messages, "record"), "a target gets every record by default")
    check(len({m["id"] for m in messages}) == len(messages), "a message was repeated")


def check_mail_and_chat():
    """Targets are delivered independently, so each attempt reads both of them again."""

    def chat_agrees():
        wanted = [m for m in lines("all.out") if m["type"] not in ("denial", "governance")]
        expected = [{"text": f"{m['text']} {m['link']}"} for m in wanted]
        return [json.loads(p[2]) for p in Hook.posts if TOKEN in p[0]] == expected

    until(lambda: len(Smtp.mails) == 4, "a test mail and three requests")
    for mail, message in zip(Smtp.mails[1:], of_type(lines("all.out"), "request"), strict=True):
        check(mail["Subject"] == message["text"] and mail["To"] == "bob@example.com", mail)
        check(message["link"] in mail.get_content() and message["id"] in mail["Message-ID"], mail)
    until(chat_agrees, "the chat")


def deliveries():
    (hook, at), (down, down_at), (smtp, smtp_at) = bound(Hook), bound(Hook), bound(Smtp)
    start(hook)
    start(smtp)
    configure(at, down_at, smtp_at)
    bad_settings(at)
    credentials(at)
    targets = tally("notify --config=notify.yaml --check --json").json()["targets"]
    check(len(targets) == 8, "--check")
    listed = tally("notify --config=notify.yaml --check").out
    check(all(f" for {', '.join(target['types'])}\n" in listed for target in targets), listed)
    tally("notify --config=notify.yaml --test=bob")
    tally("notify --config=notify.yaml --test=moved", status=None, says="redirects are not followed")

    def announced(field="what"):
        return {m["data"][field] for m in of_type(lines("all.out"), "deadline")}

    with notifier("notify.yaml", end=signal.SIGKILL):
        tally("notify --config=notify.yaml", status=9, says="another process")
        another_target_may_share_the_folder()
        record_requests()
        until(lambda: len(of_type(lines("all.out"), "request")) == 3, "requests")
        # A kill may repeat a message that is being delivered, or find it queued for only some targets.
        # Deadlines come from a later scan, so the last one must have arrived too.
        until(lambda: announced("subject") >= {"model/scorer/version/1", "model/scorer/version/2"}, "deadlines")
        until(lambda: metric('lag_seconds{target="down"}') > 0, "the lag")
        until(lambda: "was killed" in Path("notify.log").read_text(), "the time limit")
        check(metric('failures_total{target="down"}') > 0, "no failure is counted")
        check(metric('waiting_messages{target="down"}') > 20, "the messages do not wait")
        for name in ("all", "bob", "chat", "some"):
            until(lambda name=name: metric(f'waiting_messages{{target="{name}"}}') == 0, name)
    record_findings()
    with notifier("notify.yaml"):
        until(lambda: announced() == DEADLINES, "every kind of deadline")
    tally("revoke --key=bob --with=carol --version=scorer/1 --cause=safety")
    start(down)
    log = [json.loads(line) for line in tally("log --fresh --json").out.splitlines()]
    events = [int(record.get("index", 0)) for record in log if "event" in record]
    with notifier("notify.yaml"):
        until(lambda: len(verified("/down")) >= len(events), "all records")
        until(lambda: any("was revoked" in m["text"] for m in lines("all.out")), "the revocation")
        check_mail_and_chat()
    check([m["data"]["record"]["index"] for m in verified("/down")] == events, "the order")
    check_types(lines("all.out"))
    check(not lines("alice.out") and len(lines("some.out")) == 2, "the filters")
    check(len({m["id"] for m in verified("/moved")}) == 2, "a message was skipped")
    check(not any(post[0] == "/elsewhere" for post in Hook.posts), "a redirect was followed")


def passing_deadline():
    """A new target gets each notice once, and nothing about a delegation that was renewed."""
    Path("soon.yaml").write_text(
        "state: state\nnotice: [2d12h, 1h]\ntargets:\n"
        + to_file("soon", "subjects: [principal], types: [deadline]")
    )
    grant = "delegation grant --key=alice --principal=ci --events=train"
    tally(grant, "--scope=base", "--expires=30m")
    tally(grant, "--scope=base", "--expires=90d")
    tally(grant, "--scope=incident", "--expires=45m")
    with notifier("soon.yaml"):
        # A new target gets no deadline that has passed, so the short one begins after its first notice.
        [early] = until(lambda: lines("soon.out"), "the first notice")
        tally(grant, "--scope=dataset", "--expires=2s")
        until(lambda: any(m["data"]["passed"] for m in lines("soon.out")), "the deadline passes")
    # On a busy machine, the short delegation can expire before the notifier reads it.
    later = [m["data"]["notice"] for m in lines("soon.out")[1:]]
    check(early["data"]["notice"] == "1h" and later in (["1h", "0s"], ["0s"]), lines("soon.out"))

    # The default reminders wait for the last quarter of a lifetime.
    target = to_file("usual", "subjects: [principal], types: [deadline]")
    Path("usual.yaml").write_text("state: usual\ntargets:\n" + target)
    tally(grant, "--scope=code", "--expires=12h")
    with notifier("usual.yaml"):
        tally(grant, "--scope=endpoint", "--expires=2s")
        newest = json.loads(tally("log --fresh --json --type=delegation.granted").out.splitlines()[-1])["index"]
        until(lambda: any(m["data"]["index"] == int(newest) for m in lines("usual.out")), "the short delegation")
    reminded = {m["data"]["index"] for m in lines("usual.out") if not m["data"]["passed"]}
    check(reminded <= {int(newest)}, f"a fresh delegation causes a reminder: {reminded}")


def mismatches() -> None:
    """Each target gets one message when a mismatch begins and one when it ends, across restarts and renewals."""

    def story(name: str) -> list[tuple[str, bool]]:
        return [(m["data"]["version"], m["data"]["ended"]) for m in lines(name + ".out")]

    config = "state: state\ntargets:\n" + to_file("early", "types: [mismatch], subjects: [endpoint/chat]")
    Path("mismatch.yaml").write_text(config)
    observe = "observe --key=carol --endpoint=chat --method=files"
    one, two = "model/scorer/version/1", "model/scorer/version/2"
    with notifier("mismatch.yaml"):
        tally(observe, "--replica=x", "--root=second/adapter")
        tally(observe, "--replica=y", "--root=adapter")
        tally(observe, "--replica=z", "--root=adapter")
        until(lambda: story("early"), "the mismatch")
        tally(observe, "--replica=z", "--root=adapter", "--gate-mode=enforce")
    tally(observe, "--replica=z", "--root=adapter", "--gate-mode=enforce")
    tally(observe, "--replica=y", "--stopped")
    Path("mismatch.yaml").write_text(config + to_file("late", "types: [mismatch]"))
    with notifier("mismatch.yaml"):
        until(lambda: story("late"), "the open mismatch for a new target")
        tally(observe, "--replica=z", "--root=adapter", "--gate-mode=enforce")
        tally(observe, "--replica=z", "--stopped")
        until(lambda: len(story("late")) == len(story("early")) == 2, "its end")
    tally("deploy retire --key=carol --endpoint=chat --version=scorer/2")
    tally(observe, "--replica=x", "--stopped")
    with notifier("mismatch.yaml"):
        until(lambda: len(story("late")) >= 4 and len(story("early")) >= 4, "a mismatch during the stop")
    check([ended for _, ended in story("early")] == [False, True, False, True], story("early"))
    check(story("early")[0][0] in (one, "model/assistant/version/1") and story("early")[3][0] == two, story("early"))
    check(lines("early.out") == lines("late.out"), lines("late.out"))


def answers() -> None:
    """A target with the default types hears once of each no, whether a record or time causes it."""

    def story(name: str) -> list[tuple[str, str, bool]]:
        found = [m["data"] for m in of_type(lines(name + ".out"), "ineligible")]
        return [(data["version"], data["reason"], data["index"] is None) for data in found]

    def serve(version: int, *inputs: str) -> None:
        good(Path(SOURCE, "cluster/sample-adapter"), f"v{version}", version)
        tally(f"register --key=alice --model=scorer --version={version} --base=tiny-llama v{version}", *inputs)
        tally(f"request --key=alice --version=scorer/{version} --environment=production")
        tally(f"approve --key=bob --version=scorer/{version}")
        tally(f"promote --key=carol --version=scorer/{version} --environment=production")
        tally(f"alias set --key=carol --model=scorer --alias=a{version} --environment=production",
              f"--version=scorer/{version}")  # fmt: skip

    config = "state: state\ntargets:\n" + to_file("plain")
    Path("answers.yaml").write_text(config + to_file("other", "subjects: [model/asistant], waiting_for: [alice, bbo]"))
    Path("rates").mkdir()
    Path("rates/file").write_text("rates")
    tally("dataset register --key=alice --dataset=rates rates")
    serve(3, "--trained-on=rates")
    serve(4)
    with notifier("answers.yaml"):
        until(lambda: "target plain is new" in Path("notify.log").read_text(), "the new target")
        until(lambda: "lists bbo in" in Path("notify.log").read_text(), "the warning about a misspelt principal")
        log = Path("notify.log").read_text()
        check("lists model/asistant in" in log and "lists alice in" not in log, log)
        effective = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 2 - 5 * 86400))
        tally("dataset withdraw --key=alice --dataset=rates --scope=all --effective=" + effective)
        until(lambda: story("plain"), "the end of the grace period")
    tally("retire --key=alice --version=scorer/4 --cause=safety")
    with notifier("answers.yaml"):
        until(lambda: len(story("plain")) >= 2, "the retirement during the stop")
    first, second = story("plain")
    check(first[:2] == ("model/scorer/version/3", "data_withdrawn"), first)
    check(second == ("model/scorer/version/4", "retired", False) and not story("other"), second)


def forked_log():
    position = json.loads(Path("state/soon/committed").read_text())
    position["position"]["root"] = "ab" * 32
    Path("state/soon/committed").write_text(json.dumps(position))
    result = tally("notify --config=soon.yaml", status=None, says="no recovery explains it")
    check(result.status != 0, result.text)


def recovery(machines):
    """One notifier runs through the recovery, and another is stopped during it."""

    def create(name):
        machines.type("n9", f"tally model create --key=alice --model={name} --owner=alice --risk-tier=low")

    def story(name):
        return [m["data"]["record"]["subject"].split("/")[1] for m in lines(name + ".out")]

    machines.type("n1", "tallyd setup --name=n1 --site=a --address=10.0.0.1")
    machines.type("n9", "tally setup --open-reading --name=acme --people=alice:admin+author+deployer,bob:admin LINE1")
    machines.type("n9", "scp ledger.genesis 10.0.0.1:")
    machines.type("n1", "tallyd run --config=n1.yaml")
    machines.type("n9", "tally cluster status")
    shutil.copy(machines.path("n9", "ledger.trust"), "acme.trust")
    ledger = ["--trust=acme.trust", "--ca=acme.trust", "--timeout=2",
              "--cluster=" + machines.environment["TALLY_CLUSTER"]]  # fmt: skip
    result = tally("notify --config=soon.yaml", *ledger, status=None, says="its own 'state' folder")
    check(result.status != 0, result.text)
    for name in ("runs", "stops"):
        targets = to_file(name, "events: [model.created], start: beginning")
        targets += to_file(name + "-no", "types: [ineligible], start: beginning")
        Path(name + ".yaml").write_text("state: acme\ntargets:\n" + targets)
    create("kept")
    for line in (
        "environment register --environment=live --kind=production --with=bob",
        "endpoint register --endpoint=e --environment=live --kind=online",
        "observe --endpoint=e --method=files --root=" + os.urandom(32).hex(),
    ):
        machines.type("n9", f"tally {line} --key=alice")
    machines.type("n9", "tally snapshot save snapshot")
    for name in ("lost1", "lost2", "lost3"):
        create(name)
    before = ["kept", "lost1", "lost2", "lost3"]
    with notifier("stops.yaml", *ledger):
        until(lambda: story("stops") == before, "the records before the loss")
    with notifier("runs.yaml", *ledger):
        until(lambda: story("runs") == before, "the records before the loss")
        machines.end("n1", signal.SIGKILL)
        machines.type("n2", "tallyd setup --name=n2 --site=a --address=10.0.0.1")
        machines.type("n9", "tally cluster recover --snapshot=snapshot --key=root LINE2")
        machines.type("n9", "scp recovered/ledger.genesis 10.0.1.1:")
        machines.type("n2", "tallyd run --config=n2.yaml")
        shutil.copy(machines.path("n9", "recovered", "ledger.trust"), "acme.trust")
        machines.type("n9", "tally cluster status")
        create("new")
        until(lambda: story("runs") == [*before, "acme", "new"], "the recovery")
    with notifier("stops.yaml", *ledger):
        until(lambda: lines("stops.out") == lines("runs.out"), "the recovery after a restart")
    with notifier("stops.yaml", *ledger):
        create("last")
        until(lambda: story("stops") == [*before, "acme", "new", "last"], "only one recovery")
        until(lambda: len(lines("stops-no.out")) >= 2, "the no before and after the recovery")
    check([m["data"]["reason"] for m in lines("stops-no.out")] == ["unknown"] * 2, lines("stops-no.out"))
    check(lines("runs.out")[4]["type"] == "recovery", lines("runs.out"))


def main():
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    with tempfile.TemporaryDirectory() as home:
        facts = good(TALLY, "sandbox", "start", "--json", f"--dir={home}/s").json()
        try:
            os.chdir(facts["directory"])
            os.environ.update(
                TALLY_CLUSTER=facts["cluster"],
                TALLY_TRUST=facts["trust"],
                TALLY_CA=facts["trust"],
                TALLY_DOCUMENTS=f"{home}/s/documents",
            )
            deliveries()
            passing_deadline()
            mismatches()
            answers()
            survive_kills(HOST)
            forked_log()
            with Machines() as machines:
                recovery(machines)
        finally:
            good(TALLY, "sandbox", "stop", f"--dir={home}/s")


main()
