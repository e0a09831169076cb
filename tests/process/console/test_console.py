#!/usr/bin/env python3
"""Goal: people who use a browser see what is so, and their browser proves it. Method: a headless Chromium reads the console of a small
ledger; then answers are changed on their way, and the pages have to notice. Without Chromium nothing is tested, which is said.

test_console.py [FOLDER]: keep pictures of the pages there"""
import base64
import http.client
import json
import os
import pathlib
import pty
import random
import re
import shutil
import socket
import subprocess
import sys
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from runner.browser import CHROMIUM, Browser
from runner.console import console
from support import BIN, SOURCE, Cluster, check, good, model, oversized, run

PEOPLE = "admin:admin admin2:admin author:author evaluator:evaluator approver:approver deployer:deployer auditor:auditor"
PORT = 7700


def make_ledger(cluster: Cluster) -> None:
    """One version that is live, one that waits for an approval, and two denied attempts, of which one is truncated."""
    def tally(who: str, *words: object, status: int = 0) -> None:
        done = run("tally", *words, "--key=" + cluster.key(who), cwd=cluster.dir)
        check(done.status == status, "%s: %d\n%s" % (words, done.status, done.text))

    def version(number: int) -> None:
        good(SOURCE + "/cluster/sample-adapter", cluster.path("v%d" % number))
        pathlib.Path(cluster.path("v%d/README.md" % number)).write_text("<b>version %d</b>\n" % number)
        tally("author", "register", "--model=scorer", "--version=%d" % number, "--base=base/tiny", "v%d" % number)
        tally("evaluator", "evaluate", "--version=scorer/%d" % number, "--category=quality", "--suite=s", "--tests=base", "--result=passed",
              "--metrics=accuracy=0.93,<i>x</i>=1,ROUGE_L=0.0016243636028391095")
        tally("author", "request", "--version=scorer/%d" % number, "--environment=production")

    os.mkdir(cluster.path("base"))
    pathlib.Path(cluster.path("base/weights")).write_text("weights\n")
    tally("admin", "environment", "register", "--with=" + cluster.key("admin2"), "--environment=production", "--kind=production")
    tally("admin", "endpoint", "register", "--endpoint=north", "--environment=production", "--kind=online")
    tally("author", "base", "register", "--base=tiny", "base")
    tally("author", "model", "create", "--model=scorer", "--owner=author", "--risk-tier=low")
    tally("admin", "principal", "name", "--principal=author", "--name=The <b>Author")
    version(1)
    tally("author", "approve", "--version=scorer/1", status=16)
    tally("approver", "approve", "--version=scorer/1")
    tally("deployer", "promote", "--version=scorer/1", "--environment=production")
    tally("deployer", "deploy", "start", "--endpoint=north", "--version=scorer/1")
    tally("deployer", "deploy", "activate", "--endpoint=north", "--root=v1")
    version(2)
    denial = cluster.append("author", oversized(model("scorer")), "--record-denial")
    check(denial.status == 16, denial.text)
    cluster.wait()


def queries_equal_commands(address: str) -> None:
    """A query has the JSON of its command, and the status 200 even if that command's answer is no."""
    connection = http.client.HTTPConnection(address, timeout=60)

    def get(path: str) -> tuple[int, str]:
        connection.request("GET", "/api/" + path)
        response = connection.getresponse()
        return response.status, response.read().decode()

    def values(text: str) -> str:
        """The events that wait for a signature have their own route."""
        text = re.sub(r'"signature_requests": ?\{[^{}]*\},', "", text)
        return re.sub(r'\s|"as_of(_ms)?": ?[^,]+,', "", text)

    for path, command in (
        ("status?environment=production", "status --environment=production"),
        ("strict-status", "status --strict"),
        ("pending?principal=approver", "pending --all --no-documents --principal=approver"),
        ("review?version=scorer/2&environment=", "pending --version=scorer/2"),
        ("log?from=3&to=6", "log --fresh --from=3 --to=6"),
        ("fresh-log?subject=model&type=version.registered", "log --fresh --subject=model --type=version.registered"),
        ("record?index=3", "get --fresh --index=3"),
        ("subject?subject=model/scorer", "get --fresh --subject=model/scorer"),
        ("check?version=scorer/1&environment=production", "check --version=scorer/1 --environment=production"),
        ("check?version=scorer/2&environment=production", "check --version=scorer/2 --environment=production"),
    ):
        status, text = get(path)
        check((status, values(text)) == (200, values(run("tally", *command.split(), "--json").out)), f"{path}: {text}")
    check(json.loads(get("nodes")[1]).keys() == good("tally", "cluster", "status", "--json").json().keys(), "nodes")
    for path in "record", "record?event=1", "log?to=0", "log?type=no", "check?version=scorer/1", "status?environment=%ff":
        check(get(path)[0] == 400, f"{path}: {get(path)}")
    for path in "growth?since=x", "receipt?index=1&cosignatures=x", "record?index=1&index=2", "story", "pack/state":
        check(get(path)[0] == 400 and json.loads(get(path)[1])["error"] == "E_INVALID", f"{path}: {get(path)}")
    for path in "record?index=999", "subject?subject=model/no", "status?environment=no", "explain?index=999":
        check(get(path)[0] == 404, f"{path}: {get(path)}")


def strangers(address: str) -> None:
    """Pages of elsewhere get nothing, and nobody can change anything."""
    def ask(method: str, path: str, **headers: str) -> int:
        connection = http.client.HTTPConnection(address, timeout=20)
        connection.putrequest(method, path, skip_host=True)
        for name, value in ({"Host": address} | headers).items():
            connection.putheader(name.replace("_", "-"), value)
        connection.endheaders()
        try:
            return connection.getresponse().status
        finally:
            connection.close()

    check(ask("GET", "/api/status") == 200, "it does not answer")
    check(ask("GET", "/api/status", Host="ledger.example:%d" % PORT) == 403, "another name leads to it")
    check(ask("GET", "/api/status?Host:" + address, Host="ledger.example") == 403, "a question counts as a name")
    check(ask("GET", "/api/status", Origin="http://ledger.example") == 403, "another page may ask")
    check(ask("GET", "/api/status", Sec_Fetch_Site="cross-site") == 403, "another site may ask")
    check(ask("GET", "/", Sec_Fetch_Site="cross-site") == 200, "no link leads to it")
    for method in "POST", "PUT", "DELETE":
        check(ask(method, "/api/status") == 405, method)
    for path in "/api/append", "/api/log?from=x", "/api/receipt?event=1", "/../README.md", "/api/record?index=1&key=x%":
        check(ask("GET", path) in (200, 400, 404), path)
    check(ask("GET", "/api/log?type=" + "x" * 4000) in (400, 414), "a question of any length")

    def say(words: bytes) -> list[str]:
        """The statuses that come back."""
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), timeout=20) as connection:
            connection.sendall(words)
            connection.shutdown(socket.SHUT_WR)
            return re.findall(r"^HTTP/1.1 (\d+)", connection.makefile(encoding="utf-8", newline="").read(), re.MULTILINE)

    check(say(b"GET\r\n\r\n") == ["400"], "no path")
    two = "HEAD /icon.svg HTTP/1.1\r\nhost:%s\r\n\r\nGET /x?y=z HTTP/1.1\r\nHost: %s\r\n\r\nGET" % (address, address)
    check(say(two.encode()) == ["200", "404"], "two requests at once")
    for seed in range(300):
        draw, spoilt = random.Random(seed), bytearray(two.encode())
        for _ in range(draw.randint(1, 4)):
            spoilt[draw.randrange(len(spoilt))] = draw.choice(b"\0\r\n :?%/\xff" + bytes([draw.randrange(256)]))
        check(set(say(spoilt)) <= {"200", "400", "403", "404", "405"}, "%d: %r" % (seed, spoilt))


class Reader:
    """Opens pages, and keeps pictures of them when there is a folder for that."""

    def __init__(self, browser: Browser, address: str, pictures: str | None) -> None:
        self.browser, self.address, self.pictures = browser, address, pictures

    def open(self, page: str, *texts: str) -> None:
        self.browser.ask("delete document.body.dataset.page; location.hash === '#/%s' ? dispatchEvent(new Event('hashchange')) "
                         ": location.hash = '#/%s'" % (page, page))
        self.browser.wait("document.body.dataset.page === '#/%s' && !document.querySelector('[aria-busy]')" % page)
        self.browser.shows(*texts)
        if self.pictures:
            self.browser.wait("!document.querySelector('main').innerText.includes('\\u2026\\n')")
            for name, width, dark in ("wide", 1200, False), ("dark", 1200, True), ("phone", 390, False):
                self.browser.look(width, 900, dark)
                self.browser.picture("%s/%s-%s.png" % (self.pictures, page.replace("/", "-") or "overview", name))
            self.browser.look(1200, 900)

    def reload(self) -> None:
        self.browser.ask("document.body.dataset.old = 'true'")
        self.browser.call("Page.reload")
        self.browser.wait("document.body?.dataset.page !== undefined && !document.body.dataset.old")

    def texts(self, selector: str) -> list[str]:
        found: list[str] = self.browser.ask("[...document.querySelectorAll(%s)].map((one) => one.textContent)" % json.dumps(selector))
        return found

    def marks(self, kind: str) -> int:
        found: int = self.browser.ask("document.querySelectorAll('main .mark.%s').length" % kind)
        return found


def read_pages(reader: Reader) -> None:
    browser = reader.browser
    browser.wait("document.querySelector('main .mark.said') && document.getElementById('use-local')")
    check(reader.marks("proven") == 0, "a record is verified without a trust file")
    browser.click("#use-local")
    browser.wait("document.querySelectorAll('#requests .mark.proven').length === 1 && !document.querySelector('.mark.checking')")
    check(reader.marks("bad") + reader.marks("said") == 0, "the request is not verified")
    browser.wait("[...document.getElementById('who').options].some((option) => option.value === 'approver')")
    browser.ask("const who = document.getElementById('who'); who.value = 'approver'; who.dispatchEvent(new Event('change'))")
    browser.wait("document.querySelector('#mine a[href=\"#/review/scorer/2/production\"]')")
    reader.open("", "The <b>Author (author) requested approval", "It needs 1 more vote.")
    reader.open("live", "Live at north", "scorer 1")
    check(reader.texts("main .badge.success") == ["Approved"], "a version without warnings is not green")
    browser.wait("document.querySelectorAll('main .mark.proven').length === 2")
    reader.open("review/scorer/2/production", "0.93", "<i>x</i>", "ROUGE_L", "0.0016243636028391095")
    found = good("tally", "log", "--json", "--type=evaluation.recorded").text.splitlines()[0]
    reader.open("event/" + json.loads(found)["event"]["event_hash"], "<i>x</i>", "ROUGE_L", "0.0016243636028391095")
    reader.open("subject/principal%2Fauthor", "The <b>Author (author)", "Name of a person or service recorded")
    reader.open("constructor", "Page not found")
    reader.open("subject/%", "This page could not be loaded")
    reader.open("inventory", "scorer", "Live at north")
    reader.open("model/scorer", "at north", "tiny")
    reader.open("ledger/denied", "n1", "Cosigned by", "Vote to approve", "Truncated", "denied: ")
    found = good("tally", "log", "--json", "--type=model.created").out.splitlines()[-1]
    reader.open("record/%d" % json.loads(found)["index"], "Verified: this attempt was denied.")
    reader.open("search/evaluator", "Evaluation recorded")
    check(reader.marks("bad") == 0, "a mark is red for no reason")


def drop_folder(reader: Reader, folder: str) -> None:
    """The folder of a version, hashed by the browser, with a file that other programs left there."""
    pathlib.Path(folder, ".DS_Store").write_text("left")
    reader.open("search")
    reader.browser.choose("folder", folder)
    reader.browser.wait("/May run\\s+approved as scorer 1/.test(document.body?.innerText)")


def other_byte(answer: bytes) -> bytes:
    place = len(answer) // 2
    return answer[:place] + (b"A" if answer[place:place + 1] != b"A" else b"B") + answer[place + 1:]


def without_record(answer: bytes) -> bytes:
    lines = answer.splitlines(keepends=True)
    return b"".join(lines[:1] + lines[2:])


def bad_answers(reader: Reader) -> None:
    """A byte of a receipt is another one, or all of it; a node says something else than the record, or leaves one out: the page says so."""
    browser, reader.pictures = reader.browser, None
    reader.open("record/1", "Verified.")
    with browser.spoilt("/api/receipt", other_byte):
        reader.reload()
        browser.wait("document.querySelector('main .callout.danger')")
        reader.open("live")
        browser.wait("document.querySelector('main .mark.bad')")
    reader.reload()  # the answers are correct again
    reader.open("record/1", "Verified.", "Verification failed in this browser.", "The receipt of record 1 was refused")
    dismiss_failure(reader)
    with urllib.request.urlopen("http://%s/api/receipt?index=0" % reader.address) as answer:
        other = answer.read()
    with browser.spoilt("/api/receipt", lambda _: other):
        reader.reload()
        browser.wait("document.querySelector('main').innerText.includes('the receipt of another record')")
    dismiss_failure(reader)
    with browser.spoilt("/api/inbox", lambda answer: answer.replace(b"principal/author", b"principal/admin")):
        reader.open("", "admin requested approval", "Verification failed in this browser.")
        check(reader.marks("bad") == 1, "another requester is not noticed")
    dismiss_failure(reader)
    endpoint = "subject/endpoint%2Fnorth"
    reader.open(endpoint, "complete", "all of them are listed here")
    for shift, said in (600_000, "minutes ago"), (-600_000, "minutes ahead"):
        browser.ask(f"window.now ??= Date.now; Date.now = () => now() + {shift}")
        browser.ask("dispatchEvent(new Event('hashchange'))")
        browser.shows("Could not verify that this history is complete", said, within="main")
    browser.ask("Date.now = now")
    with browser.spoilt("/api/log", without_record):
        reader.open(endpoint, "This history is incomplete.", "The history of endpoint/north was refused")
    dismiss_failure(reader)


def dismiss_failure(reader: Reader) -> None:
    left = reader.browser.ask("document.querySelector('#failure button').click(); document.getElementById('failure').textContent")
    check(left == "", "a dismissed failure stays")


def all_clear(reader: Reader) -> None:
    """The overview is all clear only if each of its queries has succeeded."""
    browser = reader.browser
    reader.open("", "All clear")
    browser.wait("!document.body.innerText.includes('does not cover owners')")
    with browser.spoilt("/v1/inventory", lambda answer: json.dumps(json.loads(answer) | {"total": 24}).encode()):
        reader.open("", "24 models need attention")
    check(not reader.texts("main .success"), "all clear although the inventory needs attention")
    for query in "overview", "deadlines", "inbox", "log?subject=incident":
        browser.call("Network.setBlockedURLs", urls=["*/api/%s*" % query])
        reader.open("", "This overview is incomplete")
        check(not reader.texts("main .success"), "all clear without " + query)
    browser.call("Network.setBlockedURLs", urls=[])


STATES = """loaded('ui/state.js').then(({ versionState }) => {
  const types = ['incident', 'rolled_back', 'outside_finding', 'monitoring_breach', 'rejected', 'of_a_newer_node'];
  const reasons = ['', 'revoked', 'quarantined', 'not_approved', 'retired', 'approval_expired', 'of_a_newer_node'];
  return reasons.flatMap((reason) => [false, true].flatMap((serving) => Array.from({ length: 1 << types.length }, (_, bits) => {
    const chosen = types.filter((_, i) => bits & (1 << i));
    const answer = { [serving ? 'may_run' : 'approved']: reason === '', reason, warnings: chosen.map((type) => ({ type })) };
    return [reason, chosen, serving, versionState(answer, { serving })];
  })));
})"""


def state_badges(browser: Browser) -> None:
    """Only a yes without a warning is green. A no is red, unless it may be ordinary, and it is then never grey without proof."""
    for reason, warnings, serving, state in browser.ask(STATES):
        case = "%s, %s: %s" % (reason, warnings, state)
        undecided = reason in ("not_approved", "retired", "approval_expired") and not serving and "rolled_back" not in warnings
        check(state["tone"] == ("warning" if undecided else "danger" if reason else "warning" if warnings else "success"), case)
        if reason and serving:
            check(state["label"] == "Must not run", case)
            continue
        for warning, text in ("incident", "open incident"), ("rolled_back", "rolled back"):
            check((warning in warnings) == (text in state["label"]), case)


def recorder(cluster: Cluster):
    def tally(who: str, *words: str) -> None:
        good("tally", *words, "--key=" + cluster.key(who), "--ack=committed", cwd=cluster.dir)
    return tally


def release_router(cluster: Cluster, number: int, *options: str) -> None:
    tally, version, folder = recorder(cluster), "--version=router/%d" % number, "router%d" % number
    good(SOURCE + "/cluster/sample-adapter", cluster.path(folder), 100 + number)
    tally("author", "register", "--model=router", "--version=%d" % number, "--base=base/tiny", *options, folder)
    tally("author", "request", version, "--environment=production")
    tally("approver", "approve", version)
    tally("deployer", "promote", version, "--environment=production")
    tally("deployer", "deploy", "start", "--endpoint=south", version)
    tally("deployer", "deploy", "activate", "--endpoint=south", "--root=" + folder)


def deadlines(reader: Reader, cluster: Cluster) -> None:
    """Everything may run, but one version for only 30 more days. An overdue task comes before that deadline."""
    tally = recorder(cluster)
    os.mkdir(cluster.path("chats"))
    pathlib.Path(cluster.path("chats/rows.csv")).write_text("rows\n")
    tally("admin", "endpoint", "register", "--endpoint=south", "--environment=production", "--kind=online")
    tally("author", "dataset", "register", "--dataset=chats", "chats")
    tally("author", "model", "create", "--model=router", "--owner=author", "--risk-tier=low")
    release_router(cluster, 1, "--trained-on=chats")
    tally("author", "dataset", "withdraw", "--dataset=chats", "--scope=all", "--effective=-1m")
    reader.open("", "Grace period for withdrawn data ends: router 1 in production", "in 30 days")
    check(not reader.texts("main .success, #stopped"), "a deadline of 30 days is all clear, or already stops the version")
    reader.open("live", "1 deadline needs attention", "Approved \u00b7 data withdrawn")
    late = b'[{"what": "review", "subject": "incident/night", "environment": "", "due_ms": 1577836800000}, '
    with reader.browser.spoilt("/api/deadlines", lambda answer: answer.replace(b"[", late, 1)):
        reader.open("", "Emergency review is due: night")
    first, second = reader.texts("#deadlines .badge")
    check(first.startswith("Overdue") and second == "in 30 days", "the deadlines are not in order: %s, %s" % (first, second))


def mismatch(reader: Reader, cluster: Cluster) -> None:
    """A replica serves a version that may run, but that is deployed at another endpoint."""
    tally = recorder(cluster)
    tally("deployer", "observe", "--endpoint=south", "--method=files", "--replica=gpu-1", "--root=v1")
    reader.open("", "other than what was deployed", "Observed at south (replica gpu-1)", "not deployed here")
    check(not reader.texts("main .success, #stopped"), "a mismatch is all clear, or stops the version")
    reader.open("live", "1 endpoint serves something other than what was deployed")
    tally("deployer", "observe", "--endpoint=south", "--replica=gpu-1", "--stopped")
    reader.open("subject/endpoint%2Fsouth", "replica gpu-1, stopped serving")


def rolled_back(reader: Reader, cluster: Cluster) -> None:
    """A version that was rolled back for its quality is still approved, and must not look like it."""
    tally = recorder(cluster)
    release_router(cluster, 2)
    roots = {name: re.search("[0-9a-f]{64}", good("tally", "adapter", "root", cluster.path(name)).out)[0].encode() for name in ("router2", "v1")}
    tally("approver", "incident", "open", "--incident=bias", "--severity=serious", "--kind=discrimination", "--about=model/router/version/2")
    tally("deployer", "deploy", "rollback", "--endpoint=south", "--cause=quality")
    tally("approver", "incident", "open", "--incident=outage", "--severity=low", "--kind=outage")
    tally("approver", "incident", "close", "--incident=outage", "--resolution=fixed", "--report=base/weights")
    reader.open("")
    reader.browser.ask("document.getElementById('incidents').scrollIntoView()")
    reader.browser.wait("document.getElementById('incidents').innerText.includes('Not serving in production')")
    check(reader.texts("#incidents h3") == ["bias"], "the open incidents are %s" % reader.texts("#incidents h3"))
    check("Discrimination incident about router 2" in reader.texts("#incidents")[0], "the incident is not described")
    check(reader.texts("#incidents .badge.warning") == ["Approved \u00b7 rolled back \u00b7 open incident"], "the badge hides the rollback")
    check(not reader.texts("main .success"), "something is green")
    reader.open("subject/dataset%2Fchats", "Withdrawal of consent recorded", "router 1", "Live at south")
    reader.open("subject/incident%2Foutage", "Closed")
    with reader.browser.spoilt("/api/log?type=deployment.rolled_back", lambda answer: answer.replace(roots["router2"], roots["v1"])):
        reader.open("live", "Approved \u00b7 rolled back")  # scorer 1, for which the ledger has no warning


def order_of_sections(reader: Reader, cluster: Cluster) -> None:
    """What must not run comes first, with its place, its cause and the time since when."""
    tally = recorder(cluster)
    tally("author", "request", "--version=router/2", "--environment=production")
    tally("approver", "approve", "--version=router/2")
    tally("approver", "quarantine", "--version=scorer/1", "--cause=safety")
    tally("author", "request", "--version=router/1", "--environment=production")
    cluster.wait()
    reader.open("", "1 of 2 serving models and 1 unregistered artifact must not run", "Live at north in production", "Quarantined:", "version quarantined by approver")
    order = reader.browser.ask("[...document.querySelectorAll('main > section')].map((section) => section.id)")
    check(order[:6] == ["stopped", "deadlines", "mine", "requests", "incidents", "warned"], "the sections are %s" % order)
    check(reader.texts("#stopped .badge.danger.solid") == ["Must not run"] * 2, "what must not run is not red")


def folded_replicas(reader: Reader, cluster: Cluster) -> None:
    """Replicas change no count and add no line, on the pages and in `tally status` at a terminal."""
    tally = recorder(cluster)
    for number in range(4):
        tally("deployer", "observe", "--endpoint=north", "--method=files", "--root=v1", "--replica=pod-%d" % number)
    extent = "scorer 1 and 1 unregistered artifact at north and behind the alias champion"
    reader.open("", "1 of 2 serving models and 1 unregistered artifact must not run", extent, "4 replicas")
    check(len(reader.texts("#stopped .affected-version")) == 2, "the overview repeats a version")
    reader.browser.wait("document.getElementById('bad').textContent === '2 must not run'")
    reader.browser.click("#stopped .affected-version > details > summary")
    reader.browser.shows("tally deploy retire --endpoint=north --version=scorer/1", "tally alias remove --model=scorer")
    reader.open("live", extent, "4 replicas")
    check(len(reader.texts("table.serving tbody tr")) == 4, "the page of what runs repeats a place")

    ours, theirs = pty.openpty()
    done = subprocess.run([BIN + "/tally", "status"], stdout=theirs, stderr=subprocess.DEVNULL, check=False)
    os.close(theirs)
    with open(ours, errors="replace") as terminal:
        head = [terminal.readline().strip() for _ in range(2)]
    piped = run("tally", "status")
    counts = "scorer 1 and 1 unregistered artifact at north and behind the alias champion"
    check(head[1] == "must stop  " + counts and done.returncode == piped.status != 0, f"at a terminal: {head}")
    check("pod-0, pod-1, pod-2, pod-3" in piped.out, "a pipe lacks rows: " + piped.out)


def erased_name(reader: Reader, cluster: Cluster) -> None:
    """An erasure is a deadline until it is carried out. The name then disappears, even if the store is restored."""
    tally, subject = recorder(cluster), "--subject=principal/author"
    tally("author", "erase", "request", subject, "--ground=no-purpose", "--due=30d")
    reader.open("", "Erasure is due: The <b>Author (author)", "tally erase execute " + subject)
    shutil.copytree(cluster.path("documents"), cluster.path("backup"))
    tally("author", "erase", "execute", subject, "--method=destroyed", "--with=%s,%s" % (cluster.key("approver"), cluster.key("auditor")))
    shutil.rmtree(cluster.path("documents"))
    os.rename(cluster.path("backup"), cluster.path("documents"))
    reader.reload()
    text = reader.texts("main")[0]
    check("author requested" in text and "Erasure" not in text and "<b>Author" not in text, "after the erasure: " + text)


def later_visit(reader: Reader, cluster: Cluster) -> None:
    """The ledger has grown. Then the browser remembers another tree than the ledger had."""
    check(cluster.append("author", model("later")).status == 0, "append")
    cluster.wait()
    browser = reader.browser
    reader.reload()
    browser.click("#marks")
    browser.wait("document.body?.innerText.includes('No record that existed at the start of a visit')")
    browser.ask("const seen = JSON.parse(localStorage['tally.seen']); seen.root = [...seen.root].reverse().join(''); "
                "localStorage['tally.seen'] = JSON.stringify(seen)")
    reader.reload()
    browser.wait("document.body?.innerText.includes('The history of this ledger was changed')")


def removed_member(reader: Reader, cluster: Cluster) -> None:
    """The browser follows a membership change with its unchanged trust file, and still proves that a list is complete."""
    good("tally", "cluster", "remove", "n3", "--key=" + cluster.key("admin"), "--with=" + cluster.key("admin2"), cwd=cluster.dir)
    reader.open("subject/endpoint%2Fnorth")
    reader.browser.wait("[...document.querySelectorAll('main .mark.proven')].some((mark) => mark.textContent === 'complete')")


def everything_serving(reader: Reader, cluster: Cluster) -> None:
    """The pages list what `tally status` lists, with the warnings, and an event with the field `mode` is proven."""
    tally = recorder(cluster)
    tally("approver", "reject", "--version=scorer/2", "--cause=fairness")
    tally("author", "request", "--version=scorer/1", "--environment=production")
    tally("deployer", "alias", "set", "--model=scorer", "--alias=champion", "--environment=production", "--version=scorer/1")
    tally("deployer", "observe", "--endpoint=north", "--method=files", "--root=base", "--add")
    tally("deployer", "monitor", "--endpoint=north", "--kind=drift", "--outcome=breach", "--from=-1d", "--report=base")
    cluster.wait()
    reader.open("live", "1 unregistered artifact must not run", "alias champion", "never registered", "Monitoring breach:")
    reader.browser.wait("document.querySelectorAll('main .mark.proven').length === 7")
    reader.open("", "requested a renewal", "Monitoring breach", "Rejected", "Low risk")
    reader.open("model/scorer", "at north", "alias champion", "onitoring breach")
    reader.open("subject/endpoint%2Fnorth", "in addition to existing deployments")


def keep_verifier(browser: Browser, cluster: Cluster) -> None:
    """The saved page checks a receipt from the disk, and asks nobody for anything."""
    page, receipt = cluster.path("verifier.html"), cluster.path("model-scorer-version-1.version.registered.tlog-proof")
    good("tally", "console", "--save-verifier=" + page)
    spoilt = pathlib.Path(cluster.path("spoilt.tlog-proof"))
    spoilt.write_text(pathlib.Path(receipt).read_text(encoding="utf-8").replace("index ", "index 1"), encoding="utf-8")
    for file, verdict in (receipt, "good"), (str(spoilt), "bad"):
        browser.call("Page.navigate", url="about:blank")
        browser.wait("location.href === 'about:blank'")
        browser.requests.clear()
        browser.complaints.clear()
        browser.call("Page.navigate", url="file://" + page)
        browser.wait("document.body?.dataset.ready")
        for name, files in ("files", [file, cluster.env["TALLY_TRUST"]]), ("folder", [cluster.path("v1")]):
            browser.choose(name, *files)
        browser.wait("document.querySelector('.verdict.%s')" % verdict)
        if verdict == "good":
            browser.wait("document.body?.innerText.includes('The folder matches the record')")
        asked = [url for url in browser.requests if not url.startswith(("file:", "blob:", "data:"))]
        check(not asked, "the saved page asks for %s" % asked)
        check(not browser.complaints, "the saved page complains: %s" % browser.complaints)


def verifier_takes_all(browser: Browser, cluster: Cluster) -> None:
    """The page shows nothing green unless it has verified all that it was given."""
    at, trust = pathlib.Path(cluster.dir), cluster.env["TALLY_TRUST"]
    receipt, status = at / "model-scorer-version-1.version.registered.tlog-proof", at / "status.tlog-proof"

    def written(name: str, text: str) -> pathlib.Path:
        (at / name).write_text(text, encoding="utf-8")
        return at / name

    def with_extra(name: str, proof: pathlib.Path, change) -> pathlib.Path:
        first, extra, rest = proof.read_text(encoding="utf-8").split("\n", 2)
        extra = base64.b64encode(change(base64.b64decode(extra.removeprefix("extra ")))).decode()
        return written(name + ".tlog-proof", "\n".join((first, "extra " + extra, rest)))

    def model_with(name: str, source: os.PathLike | str) -> pathlib.Path:
        folder = shutil.copytree(at / "v1", at / ("with-" + name))
        shutil.copy(source, folder / name)
        return folder

    altered = with_extra("altered", status, lambda extra: extra.replace(b"version/1", b"version/7"))
    damaged = written("damaged.tlog-proof", "damaged\n")
    beside = model_with("own.tlog-proof", receipt)
    cases = (  # the files, the folder, a part of the result, and whether it is green
        ([receipt, trust], at / "v1", "were not verified: .DS_Store", True),
        ([trust], beside, "The folder matches the record", True),
        ([status, trust], None, "tally verify --trust=FILE --environment", False),
        ([altered, trust], None, "this is a status proof", False),
        ([with_extra("field", receipt, lambda extra: extra + b"\x3a\x01x"), trust], None, "root_history", False),
        ([with_extra("link", receipt, lambda extra: extra + b"\x32\x01x"), trust], None, "Partly verified", False),
        ([trust], at / "pack", "this is an evidence pack", False),
        ([receipt, at / "pack/evidence.html", trust], None, "tally verify --trust=FILE PACK", False),
        ([receipt, written("evidence-scorer-1.zip", "PK"), trust], None, "this is an evidence pack", False),
        ([damaged, receipt, trust], None, "there are 2 receipts", False),
        ([receipt, written("other.trust", "log x\n"), trust], None, "several trust files", False),
        ([receipt, written("notes.txt", "approved\n"), trust], None, "does not match", False),
        ([receipt, trust], at / "v2", "does not match", False),
        ([receipt, trust], model_with("added.trust", trust), "does not match", False),
        ([receipt, trust], model_with("more.tlog-proof", damaged), "Some files were not verified", False),
        ([damaged, trust], beside, "Verification failed", False),
    )
    browser.load("file://" + cluster.path("verifier.html"))
    browser.wait("document.body?.dataset.ready")
    for chosen, folder, text, green in cases:
        browser.click("#clear")
        browser.choose("files", *chosen)
        browser.shows("trust:", within="#chosen")
        if folder:
            browser.choose("folder", folder)
            browser.shows("folder:", within="#chosen")
        browser.shows(text, within="#result")
        result = browser.ask("document.getElementById('result').innerText")
        signs = browser.ask("document.querySelector('.verdict.good') !== null"), bool(re.search("(?m)^Verified", result))
        check(signs == (green, green), "%s and %s: %s" % (chosen, folder, result))


def main() -> None:
    if CHROMIUM is None:
        print("skipped: there is no Chromium")
        sys.exit(77)
    pictures = sys.argv[1] if len(sys.argv) > 1 else None
    address = "127.%d.%d.9:%d" % (random.randint(20, 219), random.randint(2, 251), PORT)
    options = ["--policy=small", "--people=" + PEOPLE]
    with Cluster(options=options) as cluster:
        documents = cluster.env["TALLY_DOCUMENTS"] = cluster.path("documents")
        os.makedirs(documents, exist_ok=True)
        os.environ.update(cluster.env)
        make_ledger(cluster)
        good("tally", "check", "--environment=production", "--out=status.tlog-proof", "v1", cwd=cluster.dir)
        good("tally", "report", "pack", "--version=scorer/1", "--out=pack", cwd=cluster.dir)
        with console(address, "http://%s/" % address, "--documents=" + documents), Browser() as browser:
            strangers(address)
            queries_equal_commands(address)
            browser.look(1200, 900)
            browser.call("Page.navigate", url="http://%s/" % address)
            reader = Reader(browser, address, pictures)
            read_pages(reader)
            drop_folder(reader, cluster.path("v1"))
            check(not browser.complaints, "the browser complains: %s" % browser.complaints)
            state_badges(browser)
            bad_answers(reader)
            all_clear(reader)
            reader.pictures = pictures
            deadlines(reader, cluster)
            mismatch(reader, cluster)
            rolled_back(reader, cluster)
            everything_serving(reader, cluster)
            order_of_sections(reader, cluster)
            folded_replicas(reader, cluster)
            erased_name(reader, cluster)
            later_visit(reader, cluster)
            removed_member(reader, cluster)
            local = "http://%s/" % address, "blob:", "data:image/"  # the last is the icon of a date control
            asked = {url for url in browser.requests if not url.startswith(local)}
            check(not asked, "the pages ask elsewhere: %s" % asked)
            keep_verifier(browser, cluster)
            verifier_takes_all(browser, cluster)
    print("each page shows what is so, proves it, and notices a changed byte")


main()
