#!/usr/bin/env python3
"""The console's page of reports. Each download equals what its command writes, says when it is not proven to be
complete, and gives no caller more than the caller may read."""

import io
import json
import os
import shutil
import signal
import subprocess
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from runner.downloads import fetch, files_of, finish, start
from runner.http_api import Client, sandbox, serve, token
from runner.tile_server import free_address
from support import check, digest, freeze, good, run, until

TODAY = datetime.now(UTC).date()
FIRST, LAST, END = (str(TODAY + timedelta(days)) for days in (-1, 1, 2))
PERIOD = f"from={FIRST}&to={END}"
COMMANDS = {"approvals": "approvals", "access": "access", "emergencies": "breakglass", "periods": "live --periods"}
REPORTS = [*COMMANDS, "overdue", "totals", "log", "pack&environment=production"]
NAME, REASON, ERASED, MINUTES = b"Roberta", b"ticket-4711", b"erased-minutes", b"kept-minutes"


def tally(line):
    return good("tally", *line.split())


def printed(line):
    return subprocess.run(["tally", *line.split()], capture_output=True, check=True).stdout


def record_history():
    """Record a row for every report, and more records than one bundle of the log holds."""
    tally(f"principal name --key=alice --with=bob --principal=bob --name={NAME.decode()}")
    tally("environment register --key=alice --with=bob --environment=staging --kind=staging")
    tally("register scorer/1 --key=alice --base=tiny-llama adapter")
    tally(f"request scorer/1 --key=alice --environment=production --reason={REASON.decode()}")
    tally("approve scorer/1 --key=bob")
    tally("promote scorer/1 --key=carol")
    tally("incident open --key=alice --incident=i1 --severity=low --kind=outage")
    emergency = "--incident=i1 --environment=production --uses-max=1 --actions=roll-back --expires=1h --review-due=3d"
    tally(f"breakglass open --key=carol {emergency}")
    for kind, text in ("draft", ERASED), ("minutes", MINUTES):
        Path(kind).write_bytes(text)
        tally(f"annotate --key=alice --subject=model/scorer --kind={kind} --file={kind}")
    tally("erase request --key=alice --subject=model/scorer --commitments=draft --ground=no-purpose --due=1d")
    shutil.copytree("documents", "before")
    tally("erase execute --key=alice --with=bob,carol --subject=model/scorer --method=destroyed")
    shutil.copytree("before", "documents", dirs_exist_ok=True)  # as if the store had not deleted it yet
    tally("erase request --key=alice --subject=model/scorer --commitments=minutes --ground=no-purpose --due=-1h")
    note = {"subject": "model/assistant", "annotation_added": {"kind": "note", "digest": digest("absent")}}
    Path("note.json").write_text(json.dumps(note))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(tally, ["append note.json --key=alice --ack=committed"] * 240))


def rows_equal_the_commands(client):
    cases = [(f"{name}&{PERIOD}", f"{command} --from={FIRST} --to={END}") for name, command in COMMANDS.items()]
    for query, command in [*cases, (f"overdue&to={END}", f"overdue --at={END}")]:
        for form in "excel", "csv":
            content = fetch(client, f"{query}&format={form}")[1]
            check(content == printed(f"report {command} --{form}"), f"{query} as {form} differs: {content[:900]}")
        state, content = fetch(client, f"{query}&format=json")
        found, expected = json.loads(content), tally(f"report {command} --json").json()
        check(found["rows"] == expected["rows"] != [], f"{query} has other rows: {found}")
        for key in "to_size", "root", "cosigners", "complete", "reason", "from", "to", "moment", "omits":
            check(state["covers"].get(key) == found["covers"].get(key) == expected["covers"].get(key), (query, key))
        check("before the end of the interval" in state["covers"]["reason"], state)
        check(os.getcwd().encode() not in content, f"{query} names a path of the server")
    for name in "approvals", "emergencies", "periods":
        for query in f"{PERIOD}&environment=staging", "from=2020-01-01&to=2020-04-01":
            state, content = fetch(client, f"{name}&{query}&format=json")
            check(json.loads(content)["rows"] == [], f"{name} ignores {query}")
        check(state["covers"]["complete"], f"a past period is not complete: {state}")
    totals = json.loads(fetch(client, f"totals&{PERIOD}")[1])
    statement = tally(f"report statement --from={FIRST} --to={END} --json").json()
    for key in "totals", "exceptions", "unknowns":
        check(totals[key] == statement[key], f"{key} differ from the statement's: {totals[key]}")
    return statement


def the_log_is_an_export(client):
    tally("export plain")
    tally("export whole --with-documents")
    check(files_of(fetch(client, "log")[1]) == files_of(Path("plain")), "the log differs from its export")
    state, content = fetch(client, "log&documents=all")
    check(files_of(content) == files_of(Path("whole")) and state["missing"] == 1, f"other documents: {state}")
    check(MINUTES in content and ERASED not in content, "an erasure is not honoured")
    content = fetch(client, "log&documents=texts")[1]
    check(NAME in content and REASON in content and MINUTES not in content, "not only names and reasons")
    check("tile/entries/000" in files_of(content), "the log has no full bundle")
    zipfile.ZipFile(io.BytesIO(content)).extractall("extracted")
    tally("audit --from-log=extracted")


def the_pack_verifies(client):
    Path("pack.zip").write_bytes(fetch(client, f"pack&{PERIOD}&environment=production")[1])
    tally("verify pack.zip")
    tally(f"report pack --environment=production --from={FIRST} --to={END} --out=pack")
    check(files_of(Path("pack.zip").read_bytes()).keys() == files_of(Path("pack")).keys(), "the pack has other files")


def bad_orders_are_refused(client):
    for query, says in (
        ("changes", "use one of"),
        ("access&environment=production", "does not apply"),
        ("log&from=2026-01-01", "does not apply"),
        ("access&format=pdf", "excel, csv or json"),
        ("log&documents=some", "none, texts or all"),
        ("periods&from=2026-02-30", "not a valid date"),
        ("periods&from=2026-02-01&to=2026-02-01", "must be later"),
        ("periods&environment=a%20b", "environment"),
        ("pack", "needs 'environment'"),
    ):
        response = client.ask(f"/api/download/start?report={query}", status=400)
        check(says in response.json()["detail"], f"{query}: {response!r}")
    for report in "periods", "totals", "pack":
        state = finish(client, start(client, f"{report}&environment=nowhere"))
        check(state.status == 404 and b"environment/nowhere" in state.body, state)


def less_access_gets_less(address, client, bearers):
    gate, narrow = (Client(address, bearer) for bearer in bearers)
    for report in REPORTS:
        job = start(client, report)
        check(finish(client, job).status == 200, report)
        for route in f"start?report={report}", f"state?id={job}", f"file?id={job}", f"cancel?id={job}":
            for stranger in gate, Client(address):
                stranger.send("GET", f"/api/download/{route}")
                check(stranger.connection.getresponse().status in (401, 403), f"{route} needs no full access")
                stranger.connection.close()
            if "id=" in route:
                narrow.ask(f"/api/download/{route}", status=410)
        narrow.ask(f"/api/pack/file?id={job}", status=410)
    for query, secrets in (
        ("approvals&format=json", [NAME, REASON]),
        ("access&format=csv", [NAME]),
        ("log&documents=all", [NAME, REASON, MINUTES]),
        ("pack&environment=production", [NAME, REASON]),
    ):
        (whole, theirs), (partial, ours) = fetch(client, query), fetch(narrow, query)
        check(all(text in theirs and text not in ours for text in secrets), f"{query} ignores the scope")
        check(whole["out_of_scope"] == 0 < partial["out_of_scope"], f"{query} does not say what it lacks: {partial}")


def without_trust_or_documents():
    trust = os.environ.pop("TALLY_TRUST")
    with serve(command="console") as address:  # although $TALLY_DOCUMENTS is set
        os.environ["TALLY_TRUST"] = trust
        client = Client(address)
        for query in "access&to=2020-01-01", "approvals&format=csv", "log&documents=all":
            state, content = fetch(client, query)
            check("no trust file" in state["covers"]["reason"] and NAME not in content, f"{query}: {state}")
        client.ask("/api/download/start?report=totals", status=404)


def cancelling(client, other, node):
    """The paused node keeps the jobs from finishing."""
    freeze(node)
    try:
        shared, alone = start(client, "log"), start(client, "access")
        check(start(client, "log") == shared != start(other, "log&documents=all"), "equal orders do not share a job")
        for job in shared, alone:
            client.ask(f"/api/download/cancel?id={job}")
        again = start(client, "access")
        refusal = client.ask("/api/download/start?report=log&to=2020-01-01", status=409)
        check(b"3 of your downloads" in refusal.body, refusal)
        start(other, "log&to=2020-01-01")
        check(not client.ask(f"/api/download/state?id={shared}").json()["ready"], "ready without a node")
        client.ask(f"/api/download/file?id={shared}", status=409)
    finally:
        os.kill(node, signal.SIGCONT)
    check(b"was stopped" in finish(client, alone).body, "a cancelled job goes on")
    check(finish(client, shared).status == finish(client, again).status == 200, "another request's job was stopped")


def an_erasure_reaches_prepared_files(client):
    Path("late").write_text("erased-later")
    tally("annotate --key=alice --subject=model/assistant --kind=late --file=late")
    tally("erase request --key=alice --subject=model/assistant --commitments=late --ground=no-purpose --due=1d")
    affected, unaffected = start(client, "log&documents=all"), start(client, "log&documents=texts")
    check(finish(client, affected).status == finish(client, unaffected).status == 200, "no downloads")
    check(b"erased-later" in client.ask(f"/api/download/file?id={affected}").body, "the log lacks a document")
    tally("erase execute --key=alice --with=bob,carol --subject=model/assistant --method=destroyed")
    check(b"since erased" in client.ask(f"/api/download/file?id={affected}", status=410).body, "no cause is given")
    client.ask(f"/api/pack/file?id={affected}", status=410)
    check(REASON in client.ask(f"/api/download/file?id={unaffected}").body, "an erasure discards other files")
    check(b"erased-later" not in fetch(client, "log&documents=all")[1], "a new download has an erased document")


def save(browser, report, text, name):
    buttons = f"[...document.querySelectorAll('[data-report={report}] button')]"
    browser.wait(f"{buttons}.some((one) => one.textContent === '{text}' && (one.click(), true))")
    browser.shows("The download has started", name, within="dialog")
    until(Path("saved", name).exists, f"{name} is saved")
    said = browser.ask("document.querySelector('dialog').innerText")
    browser.click("dialog footer button")
    browser.wait("!document.querySelector('dialog')")
    return said, Path("saved", name).read_bytes()


def choose(browser, selector, assignment):
    browser.wait(f"[document.querySelector('{selector}')].some((one) => one && (one.{assignment}, one.value))")
    browser.ask(f"document.querySelector('{selector}').dispatchEvent(new Event('input', {{ bubbles: true }}))")


def the_page(browser, url, statement):
    browser.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(Path("saved").resolve()))
    browser.load(url + "#/reports")
    browser.shows("server’s claim", "Choose an environment above", within="main")
    quarter = browser.ask("location.hash")
    check(quarter.split("/")[2][-5:] in ("01-01", "04-01", "07-01", "10-01"), f"no quarter in the address {quarter}")

    browser.load(url + f"#/reports/from={FIRST}/until={LAST}")
    browser.shows(f"From {FIRST} to {LAST}", "not proven to be complete", "server’s claim", within="#report-totals")
    rows = "[...document.querySelectorAll('#report-totals dl > div')]"
    shown = dict(browser.ask(rows + ".map((row) => [row.firstChild.innerText, Number(row.lastChild.innerText)])"))
    expected = {kind["title"]: kind["count"] for kind in statement["exceptions"] + statement["unknowns"]}
    totals = statement["totals"]
    expected |= {"Approvals": totals["approvals"], "Author and approver differed": totals["separation"]["yes"]}
    check(shown.items() >= expected.items() and None not in shown.values(), f"the page shows {shown}")
    check(shown["Emergency"] == 1 < shown["Approvals"], f"the history is not counted: {shown}")
    red = browser.ask("[...document.querySelectorAll('#report-totals .no dt')].map((one) => one.innerText)")
    check(red == [kind["title"] for kind in statement["exceptions"] if kind["count"]], f"these are red: {red}")
    said, content = save(browser, "approvals", "Excel", f"approvals-{FIRST}-to-{LAST}-unproven-excel.csv")
    check(content == printed(f"report approvals --from={FIRST} --to={END} --excel"), "the page saves other rows")
    check("before the end of the interval" in said, said)
    content = save(browser, "log", "Zip file", f"log-{datetime.now(UTC).date()}-unproven.zip")[1]
    check(NAME in content and MINUTES not in content, "the log does not have names by default")

    choose(browser, "[name=environment]", "value = 'production'")
    browser.shows("in production", within="#report-totals")
    check(browser.ask("location.hash").endswith("/environment=production"), "the address lacks the environment")
    said = save(browser, "pack", "Zip file", name := f"evidence-production-{FIRST}-to-{LAST}-unproven.zip")[0]
    check(said.index("the verifier") < said.index("evidence.html"), f"verification comes second: {said}")
    tally(f"verify saved/{name}")
    choose(browser, "#quarter", "selectedIndex = 0")
    browser.wait(f"!location.hash.includes('from={FIRST}/until={LAST}') && location.hash.includes('-01/until=')")
    choose(browser, "[name=until]", "value = '2020-01-01'")
    browser.shows("must not be before the first day", within="main")

    browser.load(url + "#/reports/from=2020-01-01/until=2020-03-31")
    browser.shows("there are no totals", within="#report-totals")
    said = save(browser, "access", "CSV", "access-2020-01-01-to-2020-03-31.csv")[0]
    check("not proven" not in said, said)
    check(not browser.complaints, f"the page complains: {browser.complaints}")
    ahead = "const realNow = Date.now; Date.now = () => realNow() + 10 * 86400000"
    script = browser.call("Page.addScriptToEvaluateOnNewDocument", source=ahead)
    browser.load(url + f"#/reports/from={FIRST}/until={LAST}")
    browser.shows("What is overdue now", within="[data-report=overdue]")
    browser.call("Page.removeScriptToEvaluateOnNewDocument", **script)
    browser.load(url + "#/reports/from=2026-02-30/until=2026-03-31")
    browser.shows("is not a date")


def nodes_down(client, node, browser, url):
    prepared = start(client, "totals")
    finish(client, prepared)
    if browser:
        browser.load(url + f"#/reports/from={FIRST}/until={LAST}")
        browser.shows("server’s claim")
    os.kill(node, signal.SIGTERM)
    until(lambda: run("tally", "log", "--timeout=1s", "--limit=1").status != 0, "the node has stopped")
    job = start(client, "log")
    if browser:
        choose(browser, "[name=from]", "value = '2020-01-01'")
        browser.shows("From 2020-01-01", within="#report-totals")
        browser.click("[data-report=access] button")
    for failed in prepared, job:  # their timeouts overlap in this order
        state = finish(client, failed)
        check(state.status > 501 and b"node" in state.body, state)
    if browser:
        browser.shows("Nothing was downloaded", "could not read the ledger", within="dialog")
        browser.shows("The totals are not known", "could not read the ledger", within="#report-totals")


def main():
    with sandbox() as node:
        record_history()
        full, second, gate = token("officer", "full"), token("auditor", "full"), token("gate", "gate")
        narrow = tally("gateway token --tokens=tokens --name=team --access=full --scope=model/assistant").out.strip()
        address = free_address()
        config = {"cluster": [os.environ["TALLY_CLUSTER"]], "trust": "ledger.trust", "state": "state"}
        config |= {"listen": address, "access": {"tokens": "tokens"}, "documents": {"folder": "documents"}}
        Path("server.yaml").write_text(json.dumps(config))
        with subprocess.Popen(["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE) as server:
            try:
                check(server.stdout.readline(), "the server did not start")
                client = Client(address, full)
                statement = rows_equal_the_commands(client)
                the_log_is_an_export(client)
                the_pack_verifies(client)
                bad_orders_are_refused(client)
                less_access_gets_less(address, client, (gate, narrow))
                an_erasure_reaches_prepared_files(client)
                cancelling(client, Client(address, second), node)
            finally:
                server.terminate()
        without_trust_or_documents()
        with serve("--documents=documents", command="console") as address:
            if not has_chromium():
                return nodes_down(Client(address), node, None, "")
            with Browser() as browser:
                the_page(browser, f"http://{address}/", statement)
                return nodes_down(Client(address), node, browser, f"http://{address}/")


main()
