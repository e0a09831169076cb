#!/usr/bin/env python3
"""Goal: a second signer reads the decision and its reason in a few lines, and signs only what was shown.

Method: Alice leaves events on a sandbox's server, and Bob reads them with `pending` and `sign`, in a pipe and at a
terminal. A small server of the test lists two events whose hashes begin alike.
"""

import http.server
import json
import os
import re
import secrets
import shlex
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import sandbox
from support import Result, at_terminal, check, good, run

INVALID, NOT_FOUND, DENIED, SIGNERS, USAGE = 1, 7, 16, 25, 64
HOST = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))


def tally(person: str, line: str, status: int = 0, says: str = "") -> Result:
    result = run("tally", *shlex.split(line), "--key=" + person)
    check(
        result.status == status and says in result.text,
        f"{person}$ {line}: exit {result.status}\n{result.text}",
    )
    return result


def begin(line: str, person: str = "alice", signer: str = "bob") -> str:
    """Leaves an event on the server, and returns its hash."""
    return str(
        tally(person, f"{line} --with={signer}.pub --json", SIGNERS).json()[
            "event_hash"
        ]
    )


def both_say(digest: str, *texts: str, person: str = "bob") -> str:
    pages = [
        tally(person, line).text for line in ("pending", f"sign {digest} --dry-run")
    ]
    for page in pages:
        check(
            all(page.count(text) == 1 for text in texts),
            f"not once each of {texts}:\n{page}",
        )
    return pages[1]


def waiting() -> list[str]:
    return [
        item["event_hash"]
        for item in tally("bob", "pending --json").json()["signature_requests"]["items"]
    ]


def a_newcomer_takes_a_few_lines() -> None:
    good("tally", "keygen", "--name=erin", "--out=erin")
    code = good("tally", "key", "show", "erin.pub", "--json").json()["code"]
    line = "principal onboard erin --public-key=erin.pub --roles=author,approver --name='Erin Example' --with=bob.pub"
    first = tally(
        "alice",
        line,
        SIGNERS,
        "Adding the person erin is not in force yet: it waits on the server for bob",
    )
    check(len(first.text.splitlines()) == 3 and code in first.out, first.text)
    (digest,) = re.findall(
        r"^Next: bob runs: tally sign ([0-9a-f]{64})$", first.out, re.MULTILINE
    )
    both_say(
        digest,
        "alice adds the person erin.",
        code,
        "Erin Example",
        "roles, unlimited: approver, author",
    )
    tally("bob", f"sign {digest} --dry-run --verbose", says="claimed_time_ms")
    lines = tally("bob", f"sign {digest}").text.splitlines()
    check(len(lines) == 5 and lines[-1] == "Added the person erin.", lines)


def a_gates_delegation_is_listed() -> None:
    good("tally", "keygen", "--name=gate", "--out=gate")
    digest = begin(
        "principal onboard gate --public-key=gate.pub --endpoint=edge --environment=production"
    )
    both_say(
        digest,
        "alice adds the service gate.",
        "alice grants gate a delegation",
        "only within a delegation",
        "types: deployment.observed",
    )
    good("tally", "keygen", "--name=ci", "--out=ci")
    tally(
        "alice",
        "principal onboard ci --public-key=ci.pub --scope=model/scorrer --roles=author --with=bob --dry-run",
        says="did you mean model/scorer?",
    )
    tally("bob", f"sign {digest[:6]} --decline", says="declined")


def a_reason_is_shown() -> None:
    Path("orders.csv").write_text("order,refund\n", encoding="utf-8")
    tally("alice", "role grant alice --role=approver --with=bob")
    tally("alice", "dataset register --dataset=complaints orders.csv")
    tally(
        "erin",
        "retract dataset/complaints --comment=Wrong.",
        DENIED,
        "bob (approver)",
    )
    retract = "retract --subject=dataset/complaints --file=reason --out="
    for number, (reason, *texts) in enumerate(
        [
            (
                b"These are orders.\n",
                '"These are orders."',
                "alice retracts the registration of dataset/complaints.",
                "in which alice registered the data set complaints",
            ),
            (
                b"First\n  digest: \x1b[2J\n" + b"more\n" * 50,
                "| First\n",
                "|   digest: ?[2J",
                "continues",
            ),
            (b"%PDF\0\xff", "6 bytes without text"),
        ]
    ):
        Path("reason").write_bytes(reason)
        digest = begin(f"{retract}retraction{number}")
        for command in re.findall(
            r"'tally (documents get .*)'", both_say(digest, *texts)
        ):
            tally("bob", command + " --out=whole")
            check(
                Path("whole").read_bytes() == reason,
                "the command does not read the document",
            )
            Path("whole").unlink()
        tally("alice", f"sign {digest[:8]} --withdraw")

    signing = (
        f"sign retraction0.pending --dry-run --documents={Path('documents').resolve()}"
    )
    (stored,) = (
        path
        for path in Path("documents/sha256").glob("*/*")
        if path.read_bytes() == b"These are orders.\n"
    )
    stored.chmod(0o600)
    stored.write_bytes(b"These are forged.\n")
    check(
        "forged" not in tally("bob", signing, says="not shown").text,
        "a forged reason is shown",
    )
    stored.unlink()
    tally("bob", signing, says="does not have it")


def a_long_comment_can_be_read_in_full() -> None:
    Path("comment").write_text("It leaks.\n" * 20 + "The end.", encoding="utf-8")
    digest = begin(
        "revoke assistant/1 --cause=safety --comment-file=comment", "bob", "carol"
    )
    page = both_say(
        digest, "bob revokes assistant/1.", "cause: safety", "continues", person="carol"
    )
    tally("carol", re.findall(r"'tally (sign .*)'", page)[0], says="| The end.")
    Path("report").write_text("It is safe.", encoding="utf-8")
    release = begin("release assistant/1 --report=report", "bob", "carol")
    tally(
        "carol",
        f"sign {release} --dry-run",
        says="a stop also waits for a signature: revoking assistant/1",
    )
    sentence = begin("release assistant/1 --comment=Harmless. --out=s", "bob", "carol")
    both_say(sentence, '  reason: "Harmless."\n', person="carol")
    shown = tally("carol", f"sign {sentence} --dry-run --json").json()
    check(shown["comment"] == "Harmless.", "the reason is not sent with the request")
    for each in (digest, release, sentence):
        tally("bob", f"sign {each} --withdraw")


def a_policy_shows_its_difference() -> None:
    def publish(limit: str) -> str:
        clause = {
            "evidence": {
                "kind": "quality",
                "suite": "holdout",
                "metrics": [{"name": "acc", "at_least": limit}],
            }
        }
        rule = {
            "id": 2910,
            "require": "accurate",
            "events": ["stage.transitioned"],
            "clauses": [clause],
        }
        text = (
            Path("policy.yaml").read_text(encoding="utf-8")
            + f"  - {json.dumps(rule)}\n"
        )
        Path("next.yaml").write_text(
            text.replace(f'"{limit}"', limit), encoding="utf-8"
        )
        return begin("policy publish sandbox --file=next.yaml")

    tally("bob", "sign " + publish("0.92"))
    tally("alice", "policy publish next.yaml", USAGE, "publish --file=next.yaml'")
    alone = tally("alice", "policy publish --file=policy.yaml", DENIED, "2 signatures")
    check("could not publish" not in alone.text, alone.text)
    check(alone.text.count("nobody can satisfy") <= 1, alone.text)
    tally("alice", "register scorer/9 --base=tiny-llama adapter")
    tally("alice", "request scorer/9 --environment=production")
    digest = publish("0.52")
    check(
        "ends the open request of scorer/9" in tally("bob", "pending").out,
        "the request is not named",
    )
    page = both_say(digest, "publishes the policy sandbox", "in force:", "0.92 -> 0.52")
    check(len(page.partition("dry run")[0].splitlines()) <= 6, page)
    notes = tally("bob", f"sign {digest}").err.splitlines()
    check(
        any("scorer" in note for note in notes) and len(notes) == len(set(notes)), notes
    )


def a_prefix_needs_a_person() -> None:
    digest = begin("role grant erin --role=auditor")
    tally(
        "bob",
        f"sign {digest[:4]} --dry-run",
        says="alice grants erin the role auditor.",
    )
    tally("bob", f"sign {digest[:63]}", INVALID, f"tally sign {digest}")
    tally("bob", f"sign {digest[:3]}", INVALID, "at least 4 digits")
    tally("bob", "sign 0123456789ab", NOT_FOUND, "begins with 0123456789ab")
    Path(digest[:8]).write_text("no event", encoding="utf-8")
    check(
        "erin" not in run("tally", "sign", digest[:8], "--key=bob").text,
        "a file has lost its meaning",
    )
    check(
        at_terminal("tally", "sign", digest[:12], "--key=bob").status == SIGNERS,
        "it has signed after a no",
    )
    check(waiting() == [digest], "something was signed")
    check(
        at_terminal("tally", "sign", digest[:12], "--key=bob", answer="yes").status == 0
        and not waiting(),
        "a yes",
    )


def an_ambiguous_prefix_is_refused() -> None:
    hashes = ["abcd" + digit * 60 for digit in "01"]

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(
                json.dumps(
                    {"items": [{"event_hash": each} for each in hashes]}
                ).encode()
            )

        def log_message(self, *_: object) -> None:
            pass

    with http.server.HTTPServer((HOST, 0), Handler) as mock:
        threading.Thread(target=mock.serve_forever, args=(0.01,), daemon=True).start()
        refused = tally(
            "bob",
            f"sign abcd --documents=http://{HOST}:{mock.server_port}/",
            INVALID,
            "more digits",
        )
        mock.shutdown()
    check(all(each in refused.err for each in hashes), refused.text)


def without_an_argument_it_offers_what_waits() -> None:
    tally("bob", "sign", NOT_FOUND, "no event waits")
    digests = [
        begin(f"role grant erin --role={role} --out={role}")
        for role in ("deployer", "evaluator")
    ]
    listed = tally("bob", "sign", SIGNERS, "nothing was signed")
    check(all(f"tally sign {each}" in listed.out for each in digests), listed.text)
    first, _ = waiting()
    for typed, status in ((b"3\n", SIGNERS), (b"2\nyes\n", 0)):
        ours, theirs = os.openpty()
        os.write(ours, typed)
        done = subprocess.run(
            ["tally", "sign", "--key=bob"],
            stdin=theirs,
            stderr=theirs,
            stdout=subprocess.DEVNULL,
            check=False,
        )
        os.close(ours)
        os.close(theirs)
        check(done.returncode == status, typed)
    check(waiting() == [first], "it has not signed exactly the second event")
    shown = at_terminal("tally", "sign", "--key=bob", answer="yes")
    check(
        "alice grants erin" in shown.out.partition("Type yes")[0] and not waiting(),
        shown.out,
    )


def a_file_is_signed_while_the_nodes_are_down() -> None:
    begin("role grant erin --role=admin --out=offline")
    signed = tally(
        "bob",
        f"sign offline.pending --cluster=tcp://{HOST}:7801",
        says="effects    unknown",
    )
    check(
        "alice grants erin the role admin." in signed.out and "Signed." in signed.out,
        signed.text,
    )


def main() -> None:
    with sandbox():
        config = {
            "cluster": [os.environ["TALLY_CLUSTER"]],
            "trust": os.environ["TALLY_TRUST"],
        }
        config |= {"listen": f"{HOST}:7800", "state": "state"}
        config |= {"documents": {"folder": "documents"}, "access": {"tokens": "tokens"}}
        Path("server.yaml").write_text(json.dumps(config), encoding="utf-8")
        good("tally", "gateway", "token", "unused", "--tokens=tokens", "--access=full")
        os.environ["TALLY_DOCUMENTS"] = f"http://{HOST}:7800/"
        with subprocess.Popen(
            ["tally", "serve", "--config=server.yaml"], stdout=subprocess.PIPE
        ) as server:
            try:
                check(
                    server.stdout and server.stdout.readline(),
                    "the server did not start",
                )
                a_newcomer_takes_a_few_lines()
                a_gates_delegation_is_listed()
                a_reason_is_shown()
                a_long_comment_can_be_read_in_full()
                a_policy_shows_its_difference()
                a_prefix_needs_a_person()
                an_ambiguous_prefix_is_refused()
                without_an_argument_it_offers_what_waits()
                a_file_is_signed_while_the_nodes_are_down()
            finally:
                server.terminate()


if __name__ == "__main__":
    main()
