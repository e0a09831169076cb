#!/usr/bin/env python3
"""Goal: an officer can tell which rules applied at a time, who could approve then, and what was recorded on a day.
Method: a history with replaced, forged, denied and pending policies and with changing roles. The times in force are
compared with the version that each record's decision names, and the roles with `tally report access`."""

import json
import re
import sys
import tempfile
import urllib.error
import urllib.request
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.browser import Browser, has_chromium
from support import SOURCE, check

sys.path.insert(0, SOURCE + "/cluster")
from demo_ledger import Ledger
from demo_ledger.ledger import policy

ROLES = dict.fromkeys(["admin", "admin2", "stolen"], "admin") | dict.fromkeys(["stays", "leaves", "away"], "approver")
ROLES |= {"author": "author", "deployer": "deployer"}
ADMINS = "admin admin2"
INVALID, NOT_FOUND, DENIED = 1, 7, 16
VOTES = "approvals: {role: [approver], count: 1, exclude: [author]}"
ZEBRA = """
  - id: 5000
    require: zebra
    events: [stage.transitioned]
    clauses:
      - licences: {data: [a, b, c, d, e, f, g, h, i, %s]}
"""
RED_TEAM = """
  - id: 5002
    require: red_team
    events: [stage.transitioned]
    clauses:
      - evidence: {kind: safety, at_least: %s, metrics: [{name: auc, at_least: 0.8}]}
      - delay: %s
"""
ONE_VOTE = "      - approvals: {role: [approver], count: 1}\n"
NO_REVOCATION = """
  - id: 5001
    require: revoked_by_many
    events: [version.revoked]
    clauses:
      - approvals: {role: [admin], count: 9, meaning: [author, approve]}
"""


def second(licence="j"):
    """The new role precedes all others, so that every rule's roles get other numbers."""
    text = re.sub(
        r"^roles:( \[|\n  - )", lambda found: found[0] + ("a, " if "[" in found[0] else "a\n  - "), policy(), flags=re.M
    )
    return text.replace(VOTES, VOTES.replace("count: 1", "count: 2"), 1) + ZEBRA % licence


def publish(ledger, text, people=ADMINS, **options):
    ledger.record(people, "policy publish", policy="demo", file=ledger.write("next.yaml", text), **options)


def log(ledger):
    return [json.loads(line) for line in ledger.tally("log", "--json").splitlines()]


def explain(ledger, *options):
    ledger.publish()
    return json.loads(ledger.tally("policy explain", "--json", *options))


def states(ledger):
    return [one["state"] for one in explain(ledger, "--history")["versions"]]


def ms(text):
    return round(datetime.fromisoformat(text).timestamp() * 1000)


def make_history(ledger):
    ledger.start(ROLES)
    ledger.record(ADMINS, "principal register", principal="robot", kind="service")
    publish(ledger, second())
    ledger.record(ADMINS, "role revoke", principal="leaves", role="approver")
    publish(ledger, second("k"), delay="1d")
    since = len(log(ledger))
    publish(ledger, policy().replace(VOTES, VOTES.replace("approver", "deployer"), 1), "admin stolen")
    check(states(ledger) == ["ended", "ended", "never_in_force", "in_force"], "a replaced policy took effect")
    ledger.record(ADMINS, "role grant", principal="author", role="approver", scope="model/scorer", expires="30d")
    key = ledger.keys / "stolen.pub"
    ledger.record(ADMINS, "key revoke", principal="stolen", public_key=key, compromised_since=str(since))
    check(states(ledger) == ["ended", "in_force", "pending", "ended"], "the forged policy was not undone")
    ledger.record(ADMINS, "principal suspend", principal="away", cause="misuse")
    publish(ledger, second() + NO_REVOCATION, delay="2d")
    denied = ledger.write("denied.yaml", policy() + ZEBRA.replace("zebra", "okapi") % "j")
    options = {"policy": "demo", "file": denied, "key": ledger.keys / "author", "ack": "committed"}
    ledger.tally("policy publish", "--record-denial", allowed=(DENIED,), **options)
    ledger.publish()


def test_times(ledger):
    versions = explain(ledger, "--history")["versions"]
    check([one["state"] for one in versions] == ["ended", "in_force", "never_in_force", "ended", "pending"], versions)
    check([one["version"] for one in versions if one["compromised"]] == [4], "the forged version is not marked")
    check([len(one["periods"]) for one in versions] == [1, 2, 0, 1, 0], versions)
    spans = [
        (one["version"], each["from"], each["until"] or "9999-01-01T00:00Z")
        for one in versions
        for each in one["periods"]
    ]
    decided = [
        (one["time_ms"], one["event"]["decision"].get("policy_version")) for one in log(ledger)[1:] if "event" in one
    ]
    check({version for _, version in decided} == {1, 2, 4}, decided)
    for time, version in decided:  # the record that ends a period is decided within it
        check(
            version in [number for number, start, end in spans if ms(start) <= time <= ms(end)], (time, version, spans)
        )
    for number, start, _ in spans:
        check(explain(ledger, f"--at={start}")["version"] == number, f"version {number} is not in force at {start}")
    later = explain(ledger, "--at=+3d")
    check(later["version"] == 5 and "log ends before" in later["unproven"], "the future is stated as a fact")


def test_statement_agrees(ledger):
    """The statement derives the times in force in another way. It notes a compromise at the next record."""
    versions = explain(ledger, "--history")["versions"]
    periods = [(each["from"], one["version"]) for one in versions for each in one["periods"]]
    stated = json.loads(ledger.tally("report statement", "--json", "--from=2020-01-01", "--to=2999-01-01"))
    times = [one for one in stated["policy"]["in_force"] if one["version"]]
    check([one["version"] for one in times] == [version for _, version in sorted(periods)], (times, periods))
    for one, (start, _) in zip(times, sorted(periods), strict=True):
        check(ms(one["from"]) >= ms(start) if one["after_compromise"] else one["from"] == start, (one, start))


def test_changes(ledger):
    def changes(*options):
        found = explain(ledger, *options)["changes"]
        names = [[rule["name"] for rule in found[kind]] for kind in ("added", "removed")]
        changed = [pair["after"]["name"] for pair in found["changed"]]
        return found["against"], *names, changed, [one["setting"] for one in found["settings"]]

    check(explain(ledger, "--version=1")["changes"] is None, "the genesis policy has a predecessor")
    check(changes("--version=2") == (1, ["zebra"], [], ["approved_by_another"], ["roles"]), changes("--version=2"))
    check(changes("--version=4")[:3] == (2, [], ["zebra"]), "version 4 is not compared with the one in force")
    check(changes("--version=4", "--against=1") == (1, [], [], ["approved_by_another"], []), "a role is not compared")
    text = ledger.tally("policy explain", version="3")
    check(
        re.search(r"changed +5000 require: zebra\n +- clause.*\n +- +j, for a data set\n +\+ clause.*\n +\+ +k,", text),
        f"an abbreviated list hides a change: {text}",
    )
    check("in force   never" in text and "permit: stages" in text, text)


def test_sources(ledger, url):
    def versions(*options):
        return explain(ledger, "--history", *options)["versions"]

    ledger.tally("export", "log")
    expected = versions()
    check(versions("--from-log=log", "--state=state") == expected, "an exported log has other versions")
    check(versions(f"--from-log={url}") == expected, "the server has other versions")
    check(ask(url, "policies")["versions"] == expected, "the console has other versions")
    for status, options in (
        (NOT_FOUND, "--version=6"),
        (NOT_FOUND, "--version=2 --against=6"),
        (NOT_FOUND, "--on=2020-01-01"),
        (INVALID, "--on=yesterday"),
        (INVALID, "--history --version=1"),
        (INVALID, "--history --against=1"),
    ):
        check(ledger.tally("policy explain", *options.split(), allowed=(status,)) == "", f"{options} prints a result")
    bundle = next(path for path in (ledger.folder / "log/tile/entries").rglob("*") if path.is_file())
    bundle.write_bytes(bundle.read_bytes().replace(b"zebra", b"zebrb"))
    failures = tuple(range(2, 40))
    check(
        ledger.tally("policy explain", "--history", "--from-log=log", allowed=failures) == "", "an altered log is shown"
    )


def test_lists(ledger):
    check(
        "'tally policy explain --version=2'" in ledger.tally("log", type="policy.published"), "the log has no pointer"
    )
    check(
        re.search(r"policy=demo \(rules: .* zebra; see .*--version=2", ledger.tally("report changes", "--verbose")),
        "no rule is named",
    )
    check("okapi)" in ledger.tally("report denied"), "the rules of a denied policy are not named")
    check(
        re.search("policy=[0-9a-f]{500}", ledger.tally("report changes", "--csv")), "the CSV lacks the policy's bytes"
    )


def ask(url, query):
    try:
        with urllib.request.urlopen(f"{url}api/{query}") as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return error.code


def test_routes(ledger, url):
    rows = [row for row in json.loads(ledger.tally("report access", "--json"))["rows"] if row["principal"]]
    listed = ask(url, "roles")["rows"]
    check([{key: row[key] for key in rows[0]} for row in listed] == rows, "the console's roles differ from the report")
    check(ask(url, "policy-version?version=0") == ask(url, "policy-record?index=1") == 404, "a policy is invented")
    records = log(ledger)
    for time in {0} | {one["time_ms"] + offset for one in records for offset in (0, 1)}:
        first = next((one["index"] for one in records if one["time_ms"] >= time), None)
        found = ask(url, f"position?time_ms={time}")["index"]
        check(found == first or (first is None and found >= len(records)), f"the first record at {time} is not {found}")
    page = ask(url, "search?from=3&to=7")
    check([one["record"]["index"] for one in page["records"]] == [6, 5, 4, 3] and page["next"] == 3, page)


class Pages:
    def __init__(self, browser, url):
        self.browser, self.url = browser, url

    def open(self, page, *texts):
        self.browser.load(f"{self.url}#/{page}")
        self.browser.shows(*texts, within="main")

    def rows(self, selector):
        found = f"[...document.querySelectorAll('{selector} tbody tr')]"
        return self.browser.ask(found + ".map((row) => [...row.cells].map((cell) => cell.textContent))")


def day_of(record, offset=0):
    return (datetime(1970, 1, 1) + timedelta(days=offset, milliseconds=record["time_ms"])).date().isoformat()


def test_policy_pages(pages, records):
    pages.open("", "Version 5 of the policy is pending", "Under the pending policy", "Nobody can revoke a version")
    pages.open("policy", "Version 5 is published, but not in force", "Nobody can revoke a version")
    pages.open("policy/versions", "Never took effect", "Depends on a compromised key", "in the genesis")
    check(
        [row[1].split()[0] for row in pages.rows("#policy-versions")] == ["Pending", "No", "Never", "In", "No"],
        "states",
    )
    pages.open(f"policy/versions/on={day_of(records[0], -1)}", "No policy was in force on")
    pages.open("policy/version/2", "Changes from version 1", "Added rules", "Zebra")
    marked = pages.browser.ask("[...document.querySelectorAll('del, ins')].map((one) => one.textContent.slice(0, 10))")
    check(marked == ["1 vote by ", "2 votes by"], marked)
    pages.open("policy/version/3", "Only on this side:", "k, for a data set")
    pages.open("policy/version/9", "the policy has no version 9".capitalize())
    published = [one["index"] for one in records if one.get("event", {}).get("type") == "policy.published"]
    for is_trusting in False, True:
        for index, *texts in (0, "This is version 1"), (published[0], "Zebra"), (published[-1], "Okapi", "was denied"):
            pages.open(
                f"record/{index}", "Approved by another", "Signed record" if is_trusting else "Not verified", *texts
            )
            check(
                not re.search("[0-9a-f]{500}", pages.browser.ask("document.body.innerText")), "a policy is hexadecimal"
            )
        if not is_trusting:
            pages.browser.click("#use-local")
            pages.browser.wait("localStorage.getItem('tally.trust')")


def test_people_pages(pages, records):
    pages.open("people", "robot", "Service", "No role")
    pages.open("people/roles/role=approver", "By admin: revoked")
    found = [(row[0], row[1], row[2], row[5]) for row in pages.rows("#people")]
    expected = [
        ("author", "approver Held now", "model/scorer", "admin"),
        ("away", "Suspended", "All subjects", "Suspended by admin"),
        ("away", "approver Held, but not usable", "All subjects", "the genesis"),
        ("leaves", "approver Ended", "All subjects", "the genesis"),
        ("stays", "approver Held now", "All subjects", "the genesis"),
    ]
    check(found == expected, found)
    pages.open("people/roles/person=stolen", "Held, without a valid key")
    pages.open(f"people/roles/role=approver/on={day_of(records[-1], 1)}", "stays")
    check("leaves" not in [row[0] for row in pages.rows("#people")], "a revoked role is held on a later day")

    pages.open(f"people/approvers/on={day_of(records[-1], 2)}", "is in the future")
    pages.open(f"people/approvers/on={day_of(records[0], -3)}/last={day_of(records[-1], 1)}", "Version 4 of the policy")
    spans = [row[3] for row in pages.rows("#approvers .voters") if row[0] == "stays"]
    check(spans[0].startswith(f"From {day_of(records[0])} ") and spans[-1].endswith("until now"), spans)
    pages.open(f"people/approvers/on={day_of(records[0])}/last=2020-01-01", "The first day is after the last day")
    if day_of(records[0]) != day_of(records[-1]):
        return  # the history spans midnight
    pages.open(f"people/approvers/on={day_of(records[0])}", "Version 4 of the policy")
    cards = [f"#approvers .card:nth-of-type({number}) .voters" for number in range(1, 5)]
    voters = [{row[0]: row[3] for row in pages.rows(card)} for card in cards]
    check(set(voters[0]) == set(voters[1]) == {"away", "leaves", "stays"} and "deployer" in voters[2], voters)
    check(set(voters[3]) == {"author", "away", "stays"}, voters)
    check([name for name, when in voters[3].items() if "until now" not in when] == ["away"], voters)


def test_days(pages, records):
    first, last = day_of(records[0]), day_of(records[-1])
    pages.open(f"ledger/denied/person=author/first={first}/last={last}", "denied:")
    for bounds in f"last={day_of(records[0], -1)}", f"first={day_of(records[-1], 2)}", f"person=stays/first={first}":
        pages.open(f"ledger/all/{bounds}", "No record matches the filter")
    pages.open(f"ledger/all/first={day_of(records[-1], 1)}/last={first}", "The first day is after the last day")
    pages.browser.ask(
        f"const day = document.querySelector('[name=first]'); day.value = '{first}'; day.form.requestSubmit()"
    )
    pages.browser.shows("Ledger created", within="main")
    check(
        pages.browser.ask("location.hash") == f"#/ledger/all/first={first}/last={first}", "the address lacks the days"
    )


def test_impossible_stop(ledger, pages):
    publish(ledger, second() + NO_REVOCATION)
    pages.open("", "Nobody can record some stops", "Nobody can revoke a version")
    text = pages.browser.ask("document.body.innerText")
    check("All clear" not in text and "is pending" not in text, text)


def test_weakening(ledger, pages):
    """A stricter delay hides neither a tolerated failure nor the removal of a repeated clause."""
    publish(ledger, policy() + RED_TEAM % ("passed", "2h") + 2 * ONE_VOTE)
    publish(ledger, policy() + RED_TEAM % ("failed", "3h") + ONE_VOTE)
    number = len(states(ledger))
    text = ledger.tally("policy explain", version=str(number))
    check(re.search(r"\+ clause: safety .* even if its verdict is failed", text), f"a weakening is hidden: {text}")
    check(len(re.findall("- clause: 1 approval", text)) == 1 and "+ clause: 1 approval" not in text, text)
    if pages:
        pages.open(f"policy/version/{number}", "even if its verdict is failed")
        removed = pages.browser.ask("[...document.querySelectorAll('del')].map((one) => one.textContent.slice(0, 6))")
        check(removed == ["Safety", "A wait", "1 vote"], removed)


def test_receipts(ledger, pages, records):
    published = next(one["index"] for one in records if one.get("event", {}).get("type") == "policy.published")
    for index in 0, published:
        receipt = ledger.folder / f"{index}.tlog-proof"
        ledger.tally("prove", index=str(index), out=receipt)
        pages.browser.load(pages.url + "verify.html")
        pages.browser.wait("document.body.dataset.ready")
        pages.browser.choose("files", ledger.trust, receipt)
        pages.browser.shows("Verified.", "This page does not show the rules", f"page of record {index}.")
        check(not re.search("[0-9a-f]{500}", pages.browser.ask("document.body.innerText")), "a policy is hexadecimal")


def main():
    with tempfile.TemporaryDirectory(prefix="tally-people.") as folder:
        ledger = Ledger(Path(folder))
        try:
            make_history(ledger)
            test_times(ledger)
            test_statement_agrees(ledger)
            test_changes(ledger)
            test_lists(ledger)
            with ledger.console() as url:
                test_sources(ledger, url)
                test_routes(ledger, url)
                if has_chromium():
                    with Browser() as browser:
                        pages, records = Pages(browser, url), log(ledger)
                        for test in test_policy_pages, test_people_pages, test_days:
                            test(pages, records)
                        test_impossible_stop(ledger, pages)
                        test_weakening(ledger, pages)
                        test_receipts(ledger, pages, records)
                else:
                    test_weakening(ledger, None)
        finally:
            ledger.stop()


if __name__ == "__main__":
    main()
