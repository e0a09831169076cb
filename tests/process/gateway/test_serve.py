#!/usr/bin/env python3
"""Goal: one server admits the same callers to every part, notices changed files, reports whether
it can work, and stops without failing a request.

Method: `tally serve` and its presets run against a node that restricts its readers.
"""

import contextlib
import http.client
import json
import os
import secrets
import shutil
import ssl
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.http_api import token
from runner.mock_witness import MockWitness, trust_text
from runner.tile_server import Log
from support import check, good, run, until

INVALID, MALFORMED, BUSY = 1, 2, 9
NET = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
HOST, NAME = f"{NET}.9", "tally.example"
NODES = f"tls+tcp://{NET}.1:7500"
LEDGER = f"cluster: [{NODES}]\ntrust: ledger.trust\nreader_certificate: server.pem\nstate: state\n"
LISTENERS = f"listen: {HOST}:7700\nmonitoring: {HOST}:7790\n"
MONITORING = Log(f"http://{HOST}:7790/")
PARTS = {
    "console": "api/ledger",
    "api": "v1/records/0",
    "documents": "v1/documents/" + "0" * 64,
    "tiles": "tile/entries/000.p/1",
}


def tally(line):
    return good("tally", *line.split())


def replace(path, text):
    Path("new").write_text(text)
    Path("new").chmod(0o600)
    Path("new").rename(path)


@contextlib.contextmanager
def running(*words):
    """Yield a server once it has printed its URL. It must exit with 0 after SIGTERM."""
    with (
        Path("server.log").open("w") as log,
        subprocess.Popen(["tally", *words], stdout=subprocess.PIPE, stderr=log) as process,
    ):
        try:
            process.url = process.stdout.readline().decode().strip()
            check(process.url, Path("server.log").read_text())
            yield process
        finally:
            process.terminate()
    check(process.returncode == 0, f"{process.returncode}: {Path('server.log').read_text()}")


def serving(text):
    Path("server.yaml").write_text(LEDGER + LISTENERS + text)
    return running("serve", "--config=server.yaml")


def wait_for_readiness(status, says):
    def reached():
        response = MONITORING.get("readyz")
        return response.status == status and says in response.body.decode()

    until(reached, f"/readyz says {says}")


def faults_are_reported_together():
    for text, faults in (
        ("", ["nobody could use"]),
        ("listen: 192.0.2.1:7700\naccess: {anonymous: full}\n", ["requires HTTPS", "loopback"]),
        ("monitoring: localhost:1\naccess: {proxy: full}\n", ["IP address", "'proxy_secret'"]),
        ("access: {links_by: [alice.pub], full_clients: [a]}\n", ["over HTTPS", "'client_ca'"]),
        ("tiles: {interval: soon}\npublic_url: here\n", ["not a duration", "must have the form"]),
        ("ca: no.pem\ndocuments: {folder: no-mount}\n", ["no.pem': No such", "no-mount': No such"]),
        ("acess: {}\n", ["acess"]),
    ):
        Path("bad.yaml").write_text(LEDGER + text)
        result = run("tally", "serve", "--config=bad.yaml", "--check")
        check(result.status == MALFORMED, f"{text}: {result.text}")
        check(all(fault in result.text for fault in faults), f"{text}: {result.text}")
    Path("bad.yaml").write_text(
        LEDGER + "access: {tokens: tokens}\ntls: {certificate: alice.pub, key: alice.pub}\n"
    )
    check(run("tally", "serve", "--config=bad.yaml", "--check").status == INVALID, "no certificate")
    check(not Path("state").exists(), "--check created the state folder")


def one_list_of_tokens_serves_every_part(visitor):
    def statuses(bearer):
        client = Log(visitor.url, bearer, visitor.tls)
        return [client.get(path, Host=NAME).status for path in (*PARTS.values(), "checkpoint")]

    old, new, gate = token("old", "full"), token("new", "full"), token("gate", "gate")
    check(statuses(old) == statuses(new) == [200, 200, 404, 200, 200], statuses(old))
    check(statuses(gate) == [403, 403, 404, 403, 200], statuses(gate))
    tally("gateway token --tokens=tokens --name=old --revoke")
    check(statuses(old) == statuses("") == [403, 401, 401, 401, 401], statuses(old))
    check(statuses(new)[0] == http.HTTPStatus.OK, "the new token ended with the old one")


def links_end_with_their_key(visitor):
    link = tally(f"console link --key=alice --for=carol --until=1h https://{NAME}/").out.strip()
    entered = visitor.get(link.rsplit("/", 1)[1], Host=NAME)
    cookie = entered.headers["Set-Cookie"].split(";")[0]
    for path in ("", PARTS["console"], PARTS["api"]):
        check(visitor.get(path, Host=NAME, Cookie=cookie).status == http.HTTPStatus.OK, path)
    replace("linker.pub", Path("bob.pub").read_text())
    refused = visitor.get("", Host=NAME, Cookie=cookie)
    check(refused.status == http.HTTPStatus.FORBIDDEN and b"Ask bob" in refused.body, refused)
    log = Path("server.log").read_text()
    check('caller="link carol" method=GET path="/v1/records/0" status=200' in log, log)
    check(link.rsplit("=", 1)[1] not in log, "the access log has the link")


def readiness_follows_the_reader_certificate():
    tally("reader revoke server")
    replace("readers.crl", Path("readers/readers.crl").read_text())
    wait_for_readiness(503, "the nodes refuse this server")
    check(MONITORING.metric("tally_server_ready") == 0, "the metric disagrees with /readyz")
    check(MONITORING.get("livez").status == http.HTTPStatus.OK, "the server is not live")
    tally("reader issue server2 --access=full")
    Path("server2.pem").rename("server.pem")
    wait_for_readiness(200, "ready")


def no_check_is_answered_without_the_trust_file(visitor):
    client = Log(visitor.url, token("checker", "full"), visitor.tls)
    path = f"api/check?environment=production&root={'0' * 64}"
    before = client.get(path, Host=NAME)
    Path("ledger.trust").rename("elsewhere")
    after = client.get(path, Host=NAME)
    Path("elsewhere").rename("ledger.trust")
    check(b"ledger.trust" in after.body and after.status != before.status, f"{before} {after}")


def a_stop_answers_open_requests(process, tls):
    connection = http.client.HTTPSConnection(HOST, 7700, timeout=60, context=tls)
    headers = {"Host": NAME, "Authorization": f"Bearer {token('follower', 'full')}"}
    connection.request("GET", "/v1/ledger", headers=headers)
    size = json.load(connection.getresponse())["records"]
    connection.request("GET", f"/v1/records?from={size + 99}&wait=25", headers=headers)
    process.terminate()
    check(connection.getresponse().status == http.HTTPStatus.OK, "the open request failed")
    connection.close()
    process.wait(60)


def all_parts_share_one_port():
    good(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1".split(),
         "-subj", "/CN=server", "-addext", f"subjectAltName=DNS:{NAME}",
         "-keyout", "https.key", "-out", "https.crt")  # fmt: skip
    shutil.copy("alice.pub", "linker.pub")
    tls = ssl.create_default_context(cafile="https.crt")
    tls.check_hostname = False
    visitor = Log(f"https://{HOST}:7700/", tls=tls)
    with serving(
        "tls: {certificate: https.crt, key: https.key}\naccess_log: true\n"
        "access: {tokens: tokens, links_by: [linker.pub]}\n"
    ) as process:
        wait_for_readiness(200, "ready")
        check(visitor.get("v1/health").status == http.HTTPStatus.OK, "a probe by address failed")
        check(visitor.get("v1/ledger").status == http.HTTPStatus.FORBIDDEN, "any Host is served")
        check(all(tally("serve --config=server.yaml --check --json").json()["parts"][part]
                  for part in PARTS), "--check omits a part")  # fmt: skip
        second = run("tally", "serve", "--config=server.yaml")
        check(second.status == BUSY, second.text)
        one_list_of_tokens_serves_every_part(visitor)
        links_end_with_their_key(visitor)
        no_check_is_answered_without_the_trust_file(visitor)
        readiness_follows_the_reader_certificate()
        a_stop_answers_open_requests(process, tls)


def each_part_can_be_switched_off():
    client = Log(f"http://{HOST}:7700/", token("parts", "full"))
    for only in PARTS:
        off = "".join(f"{part}: {{enabled: false}}\n" for part in PARTS if part != only)
        with serving("access: {tokens: tokens}\n" + off):
            wait_for_readiness(200, "ready")
            found = {
                part
                for part, path in PARTS.items()
                if part != "documents" and client.get(path).status == http.HTTPStatus.OK
            }
            expected = {"console": {"console", "api"}, "documents": set()}.get(only, {only})
            check(found == expected, f"with only {only}, the server answers for {found}")


def secrets_can_overlap():
    old, new = secrets.token_hex(16), secrets.token_hex(16)
    common = [f"--listen={HOST}:7700", f"--monitoring={HOST}:7790"]
    for words, path, header, form in (
        (["tiles", "--token-file=secret", "log"], "latest", "Authorization", "Bearer {}"),
        (["console", "--proxy-secret-file=secret"], "api/ledger", "X-Tally-Proxy-Secret", "{}"),
    ):
        replace("secret", old + "\n")
        with running(*words, *common):
            wait_for_readiness(200, "ready")
            for lines in ([old], [old, new], [new], ["short"], [old]):
                replace("secret", "\r\n".join(lines))
                for secret in (old, new):
                    response = Log(f"http://{HOST}:7700/").get(path, **{header: form.format(secret)})
                    refused = response.status in {401, 403}
                    check(refused != (secret in lines), f"{words} {lines}: {response}")


def record(model):
    words = f"--key=alice --trust=members.trust --model={model} --owner=alice --risk-tier=low --json"
    return tally("model create " + words).json()["index"]


def explain_at_once(client, index):
    """Return the temporary copies of the log that exist after concurrent explanations."""

    def explained(_):
        return until(lambda: (got := client.get(f"api/explain?index={index}")).status != 503 and got, "an answer")

    with ThreadPoolExecutor(6) as pool:
        check({got.status for got in pool.map(explained, range(6))} == {200}, "an explanation failed")
    return list(Path("tmp").glob("tally-mirror.*"))


def the_parts_share_one_copy():
    shutil.copy("ledger.trust", "members.trust")
    index, client = record("first"), Log(f"http://{HOST}:7700/", token("copy", "full"))
    Path("tmp").mkdir()
    os.environ["TMPDIR"] = str(Path("tmp").resolve())
    with running("console", f"--listen={HOST}:7700") as console:
        check(len(explain_at_once(Log(console.url), index)) == 1, "the console does not have one temporary copy")
    check(not list(Path("tmp").glob("tally-mirror.*")), "the temporary copy outlives the console")
    shutil.rmtree("state")
    with serving("access: {tokens: tokens}\ntiles: {enabled: false}\n"):
        wait_for_readiness(200, "ready")
        check(Path("state/log/latest").exists(), "the server is ready without a copy")
        check(not explain_at_once(client, index), "the server has a second copy")
    Path("server.yaml").write_text(LEDGER + LISTENERS + "access: {tokens: tokens}\ntiles: {public: true}\n")
    refused = run("tally", "serve", "--config=server.yaml")
    check(refused.status == INVALID and not refused.out, f"a restricted copy was served: {refused.text}")


def the_copy_follows_clients_and_the_trust_file():
    """With this interval, only requests start rounds."""
    client, members = Log(f"http://{HOST}:7700/", token("tiles", "full")), Path("ledger.trust").read_text()
    witness = MockWitness(".", "auditor")

    def grow(model):
        """Ask for the tile of a checkpoint that the server does not have."""
        path = f"tile/entries/000.p/{record(model) + 1}"
        until(lambda: client.get(path).status == http.HTTPStatus.OK, path)

    def proof():
        path = "status?environment=production&root=" + "0" * 64
        return until(lambda: (got := client.get(path)).status == http.HTTPStatus.OK and got.body, path)

    with serving("access: {tokens: tokens}\ntiles: {interval: 1h}\n"):
        wait_for_readiness(200, "ready")
        grow("second")
        check(client.get("tile/0/000").status == http.HTTPStatus.NOT_FOUND, "a tile that nobody has")
        proof()
        states = sorted(path.name for path in Path("state/log/state").iterdir())
        check(all(name.startswith("history") for name in states), f"/status has its own state: {states}")
        replace("ledger.trust", trust_text(members, [witness]))
        grow("third")
        until(lambda: b" auditor " in proof(), "the new witness cosigns")
        replace("ledger.trust", members)
        grow("fourth")
        until(lambda: b" auditor " not in proof(), "the witness is no longer asked")


def readiness_follows_the_authority():
    right = Path("ledger.trust").read_text()
    replace("nodes.ca", right)
    with running("gateway", f"--listen={HOST}:7700", f"--monitoring={HOST}:7790", "--tokens=tokens", "--ca=nodes.ca"):
        wait_for_readiness(200, "ready")
        replace("nodes.ca", Path("readers.ca").read_text())
        wait_for_readiness(503, "cannot reach")
        replace("nodes.ca", right)
        wait_for_readiness(200, "ready")


def an_option_sets_the_monitoring_address() -> None:
    for line in ("", f"monitoring: {HOST}:7791\n"):
        Path("server.yaml").write_text(f"{LEDGER}listen: {HOST}:7700\n{line}access: {{tokens: tokens}}\n")
        with running("serve", "--config=server.yaml", f"--monitoring={HOST}:7790"):
            wait_for_readiness(200, "ready")
    for options, says in ((["--monitoring=nowhere"], "nowhere"), ([f"--monitoring={HOST}:7790", "--check"], "--check")):
        result = run("tally", "serve", "--config=server.yaml", *options)
        check(result.status == INVALID and says in result.err, result.text)


def readiness_needs_a_node(node):
    with running("gateway", f"--listen={HOST}:7700", f"--monitoring={HOST}:7790", "--tokens=tokens"):
        wait_for_readiness(200, "ready")
        node.terminate()
        wait_for_readiness(503, "cannot reach")


def main():
    line = good("tallyd", "setup", "--name=n1", f"--address={NET}.1", "--restrict-reading").out
    good("tally", "setup", "--name=acme", "--people=alice:admin+author,bob:admin", "--restrict-reading",
         next(word for word in line.split() if word.startswith("n1")))  # fmt: skip
    for name in ("readers.ca", "readers.crl"):
        shutil.copy(Path("readers", name), name)
    tally("reader issue server --access=full")
    Path("tokens").touch(0o600)
    faults_are_reported_together()
    with subprocess.Popen(["tallyd", "run", "--config=n1.yaml"], stderr=subprocess.DEVNULL) as node:
        try:
            all_parts_share_one_port()
            each_part_can_be_switched_off()
            an_option_sets_the_monitoring_address()
            os.environ.update(TALLY_CLUSTER=NODES, TALLY_TRUST="ledger.trust", TALLY_CERT="bob.pem")
            secrets_can_overlap()
            the_parts_share_one_copy()
            the_copy_follows_clients_and_the_trust_file()
            readiness_follows_the_authority()
            readiness_needs_a_node(node)
        finally:
            node.terminate()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="tally-serve-") as home:
        os.chdir(home)
        main()
