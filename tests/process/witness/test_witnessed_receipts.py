#!/usr/bin/env python3
"""Tests clients whose trust file requires an outside witness.

Everything that talks to the nodes must work while the witness is down, and nothing may be reported as verified that
the whole trust file does not accept. A mock witness is switched off and on behind a real tile server."""

import http
import json
import os
import shutil
import subprocess
import sys
import time
import uuid
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import Client, serve, token
from runner.mock_witness import Answer, MockWitness
from runner.tile_server import free_address, tile_server
from support import Cluster, check, good, model, run, until

INVALID, PROOF, SPLIT_VIEW, NOT_FOUND, QUORUM, DENIED = 1, 3, 5, 7, 14, 16  # lib/include/tally/err.h
WAIT = "--timeout=100"  # for a command that must get the witness's cosignature


def tally(line, *more, status=0):
    done = run("tally", *line.split(), *more)
    check(done.status == status, f"{line} {more}: expected status {status}, got {done.status}:\n{done.text}")
    return done


def append(name, *options, who="author", status=0):
    Path("event.json").write_text(json.dumps(model(name)))
    return tally(f"append --key=keys/{who} event.json", *options, status=status)


def refused(path, *options, status):
    before = Path(path).read_bytes()
    done = tally(f"prove --refresh={path}", *options, status=status)
    check(Path(path).read_bytes() == before, f"{path} was changed: {done.text}")
    return done


def editing(witness, log_url):
    def edit(*options, status=0):
        before = Path("edited").read_text()
        done = tally("trust witness --json --trust=edited", *options, status=status)
        check(status == 0 or Path("edited").read_text() == before, "a refused change was written")
        return status or done.json()

    shutil.copy("members", "edited")
    others = [MockWitness(".", f"w{n}") for n in range(7)]
    needs = [edit(f"--add={one.vkey}", f"--url={one.url}")["witnesses_needed"] for one in others[:6]]
    check(needs == [1, 2, 2, 3, 3, 4], needs)
    edit(f"--add={others[6].vkey}", f"--url={others[6].url}", status=INVALID)
    edit(f"--add={others[6].vkey}", "--name=w0", status=INVALID)
    edit("--need=7", status=INVALID)
    edit("--remove=n1", status=NOT_FOUND)
    edit("--log-url=http://log.example", status=INVALID)
    member = next(line for line in Path("members").read_text().splitlines() if line.startswith("witness "))
    edit(f"--add={member}", status=INVALID)
    check(edit("--need=1")["witnesses_needed"] == edit("--remove=w5")["witnesses_needed"] == 1, "--need was not kept")
    edit("--remove=w4")
    edit("--remove=w3", "--need=3")
    for option, warns in (f"--add={others[3].vkey}", False), ("--remove=w3", True), ("--need=1", False):
        said = tally("trust witness --json --trust=edited", option).err
        check(("lowered" in said) == ("from 3 to 2" in said) == ("--need=3" in said) == warns, said)
    for one in others[:3]:
        edit(f"--remove={one.name}")
    check(Path("edited").read_text() == Path("members").read_text(), "removing all does not restore the file")

    shown = tally("trust witness --json", f"--add=witness auditor {witness.vkey} {witness.url}", f"--log-url={log_url}")
    check((shown.json()["witnesses_needed"], shown.json()["tolerates"]) == (1, 0), shown.out)


def without_the_witness(cluster):
    """The tile server does not run yet."""
    append("unasked", "--ack=committed", WAIT)
    tally("trust witness --log-url=none --out=no-url")
    done = append("first", "--out=first", "--trust=no-url", "--json", WAIT, status=QUORUM)
    check("recorded, not yet witnessed" in done.err and "tally prove --refresh=first" in done.err, done.err)
    check(done.json()["unwitnessed"] and not done.json()["checked"] and not Path("first.pending").exists(), done.out)
    tally("verify --trust=members first")
    check("not yet witnessed" in tally("verify first", status=QUORUM).text, "verify does not name the cause")
    append("denied", "--out=denied", "--trust=no-url", WAIT, who="deployer", status=DENIED)
    tally(f"prove --index={done.json()['index']} --out=proved --trust=no-url", status=QUORUM)
    tally("verify --trust=members proved")

    nodes = "--from-log=" + cluster.env["TALLY_CLUSTER"]
    for command in "export --json early", f"audit --json {nodes}":
        result = tally(command).json()
        check(result["unwitnessed"] and not result["checkpoint_checked"], result)
    check("unproven   not yet witnessed" in tally(f"report access {nodes}").out, "a report is called complete")
    for command in "audit --from-log=early", "report access --from-log=early":
        check("not yet witnessed" in tally(command, status=QUORUM).err, f"{command} does not name the cause")
    tally("audit --trust=members --from-log=early")
    check(tally("snapshot status --json early").json()["unwitnessed"], "a snapshot is called witnessed")
    refused("first", "--from-log=early", status=QUORUM)
    before = tally("trust witness --json").json()
    shutil.copy(os.environ["TALLY_TRUST"], "updated")
    check(tally(f"trust update --json --trust=updated {nodes}").json()["outside_witnesses"] == 1, "the count is wrong")
    check(tally("trust witness --json --trust=updated").json() == before | {"trust": "updated"}, "lines were lost")


def an_outbox_without_the_witness(cluster):
    """The command stops waiting before the library does, and the event is recorded by then."""
    cluster.local("kill", "--node=n1")
    words = ["recorder", cluster.env["TALLY_CLUSTER"], cluster.env["TALLY_CA"], cluster.key("author"), "members"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([*words, "outbox", "1", "-", "queued", "post"], **pipes) as process:
        print(json.dumps(model("queued")), file=process.stdin, flush=True)
        taken = process.stdout.readline()
        process.kill()
    check(taken.startswith("taken"), taken)
    cluster.local("restart", "--node=n1")

    def send():
        done = run("tally", "outbox", "--send", "--timeout=1", "outbox")
        return tally("outbox --json outbox").json()["events"] == 0 and done

    done = until(send, "the outbox is empty")
    check(done.status == QUORUM and "1 events were recorded and 0 were refused" in done.out, done.text)
    check("not yet witnessed" in done.err and "refused" not in done.err, done.err)


def gives_up():
    """On a busy machine the short timeout may end before the node answers; the same command then resumes."""
    Path("event.json").write_text(json.dumps(model("late")))
    done = run("tally", "append", "--key=keys/author", "event.json", "--out=late", "--timeout=1")
    check(done.status != 0, done.text)
    return done.status == QUORUM and "recorded, not yet witnessed" in done.err


def with_the_witness(witness, log):
    index = append("second", "--out=second", "--json", WAIT).json()["index"]
    check(tally("verify --json second").json()["outside_witnesses"] == 1, "the witness is not counted")
    for name in "first", "denied":
        check(tally(f"prove --json --refresh={name}", WAIT).json()["changed"], name)
    tally("verify first")
    tally("verify denied", status=DENIED)

    witness.answer = lambda *_: Answer(503, headers={"Retry-After": "1"})
    secret, event_id = token("ci", "full"), str(uuid.UUID(f"{time.time_ns() // 10**6:012x}70008{0:015}"))
    with serve("--key=keys/author", "--state=sidecar", "--tokens=tokens") as address:
        sidecar = Client(address, secret)
        options = {"model": "third", "owner": "author", "risk-tier": "low"}
        result = sidecar.ask("/v1/commands/model-create", {"options": options, "event_id": event_id}).json()
        check(result["verdict"] == "allow" and result["unwitnessed"], result)
        Path("third").write_text(result["receipt"])
        log.wait(result["index"] + 1, "latest")
        tally("export stopped", f"--cluster={log.url}")
        check("does not cover" in refused("third", "--from-log=stopped", status=QUORUM).err, "the cause is missing")
        until(gives_up, "a command gives up waiting for the witness")
        tally("verify --trust=members late")
        route = f"/v1/receipts/{result['index']}?witnessed=true"
        sidecar.ask(route, status=503)

        witness.answer = MockWitness.honest
        log.wait(result["index"] + 1)
        tally("prove --refresh=late", WAIT)
        tally("verify late")

        def fetch():
            sidecar.send("GET", route)
            response = sidecar.receive("GET", route)
            return response.status == http.HTTPStatus.OK and response.body

        Path("fetched").write_bytes(until(fetch, "the gateway has the witnessed receipt"))
    tally("verify fetched")
    tally("export copy", f"--cluster={log.url}")
    shutil.copytree("copy", "damaged")
    for tile in Path("damaged/tile/0").glob("*/*"):
        tile.write_bytes(bytes(tile.stat().st_size))
    refused("third", "--from-log=damaged", status=PROOF)
    tally("prove --refresh=third --from-log=copy")
    tally("verify third")
    tally(f"prove --index={index} --out=newest", WAIT)
    for name in "newest", "third":
        refused(name, "--from-log=stopped", status=0)


def across_a_membership_change():
    """The trust file and the receipt both predate a change of the members and of the log key."""
    with Cluster(nodes=3) as cluster:
        os.environ.update(cluster.env)
        os.chdir(cluster.dir)
        append("old", "--out=old")
        shutil.copy(cluster.env["TALLY_TRUST"], "members")
        witness, address = MockWitness(".", "auditor.example"), free_address()
        tally(f"trust witness --add={witness.vkey} --url={witness.url} --log-url=http://{address}")
        with tile_server("tiles", address=address):
            tally("cluster remove n3 --new-log-key --key=keys/admin", WAIT)
            append("new", "--out=new", WAIT)
            shutil.copy(cluster.env["TALLY_TRUST"], "updated")
            tally("trust update --trust=updated")
            shown = tally("trust witness --json --trust=updated").json()
            check((shown["log_url"], shown["witnesses_needed"]) == (f"http://{address}", 1), shown)
            tally("verify --trust=updated old", status=QUORUM)  # former members need the witness, too
            tally("prove --refresh=old --trust=updated", WAIT)
        for trust in "members", cluster.env["TALLY_TRUST"], "updated":
            for name in "old", "new":
                tally(f"verify --trust={trust} {name}")


def a_saved_state(cluster):
    """A second audit reads only the new records, and explanations use the same copy."""
    log = (f"--from-log={cluster.urls[0]}", "--trust=members", "--json")
    first = tally("audit --state=audited", *log).json()
    index = append("saved", "--out=saved", "--trust=members", "--json", WAIT).json()["index"]
    second = tally("audit --state=audited", *log).json()
    check("resumed" not in first and (second["resumed"] > 0, second["events"]) == (True, 1), second)
    check(second["root"] == tally("audit", *log).json()["root"], second)
    Path("event.json").write_text(json.dumps(model("unsent")))
    for asked in f"--index={index}", "--dry-run=event.json --key=keys/author":
        whole, saved = (tally(f"policy explain {asked} {state}", *log).json() for state in ("", "--state=audited"))
        check(saved["covers"]["root_checked"], saved)
        check(all(saved[key] == whole[key] for key in whole.keys() - {"covers", "time", "effects"}), saved)
    tally("policy explain --index=0 --state=audited", *log, status=NOT_FOUND)


def a_fork(cluster):
    """The node starts again from the genesis, and records another history."""
    cluster.local("kill", "--node=n1")
    shutil.move("n1.data", "before")
    good("tallyd", "init", "--genesis=ledger.genesis", "--key=before/node.key", "--data=n1.data")
    cluster.local("restart", "--node=n1")
    append("other", "--out=forked", "--trust=members", WAIT)
    refused("forked", "--from-log=copy", status=SPLIT_VIEW)
    for number in range(8):  # a shorter log would only be stale
        append(f"other-{number}", f"--out=longer-{number}", "--trust=members", WAIT)
    for command in "audit", "policy explain --index=1":
        tally(f"{command} --state=audited --trust=members --from-log={cluster.urls[0]}", status=SPLIT_VIEW)


def main():
    with Cluster(nodes=1) as cluster:
        os.environ.update(cluster.env)
        os.chdir(cluster.dir)
        shutil.copy(cluster.env["TALLY_TRUST"], "members")
        check(Path("members").read_text().count("\nlog ") == 1, "a new trust file must have the ledger's one log key")
        witness, address = MockWitness(".", "auditor.example"), free_address()
        editing(witness, f"http://{address}")
        without_the_witness(cluster)
        an_outbox_without_the_witness(cluster)
        with tile_server("tiles", address=address) as log:
            with_the_witness(witness, log)
        a_saved_state(cluster)
        a_fork(cluster)
    across_a_membership_change()


main()
