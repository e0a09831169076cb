#!/usr/bin/env python3
"""Goal: a backup that succeeds is current and complete, a failed one changes nothing, and the drill and the restore
work from it. Method: a restricted ledger with a server loses documents, its server, a link between nodes, and a
majority."""

import hashlib
import json
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import SOURCE, check, until

INVALID, CORRUPT, NOT_FOUND, IO, CONFLICT, QUORUM = 1, 6, 7, 11, 13, 14
SERVER = "--server-config=server/server.yaml"
BACKUP = f"{SOURCE}/tools/packaging/debian/tally-backup backup {SERVER}"
METRIC = "\ntally_snapshot_last_success_timestamp_seconds 1"


class Site:
    """All commands run in the folder of n1, which also runs the server."""

    def __init__(self, machines: Machines) -> None:
        self.machines = machines
        self.home = Path(machines.folder("n1"))

    def run(self, command: str, status: int = 0, says: str = "") -> str:
        done = self.machines.ask("n1", command)
        text = done.stdout + done.stderr
        check(done.returncode == status and says in text, f"{command}: exit {done.returncode}\n{text}")
        return done.stdout

    def json(self, command: str, says: str = "") -> dict:
        return dict(json.loads(self.run(command + " --json", says=says)))

    def serve(self) -> None:
        with (self.home / "log").open("ab") as log:
            self.machines.nodes["server"] = subprocess.Popen(
                ["tally", "serve", "--config=server/server.yaml"],
                cwd=self.home,
                env=self.machines.environment,
                stdout=log,
                stderr=log,
            )
        Path(self.machines.folder("server"), "log").touch()
        until(lambda: self.machines.ask("n1", "curl -sf http://10.0.0.1:7790/readyz").returncode == 0, "the server")

    def annotate(self, text: str) -> None:
        self.run(f"echo {text} >note && tally annotate --key=alice --subject=model/scorer --kind=note --file=note")

    def state(self, snapshot: str) -> list[bytes]:
        return [(self.home / snapshot / name).read_bytes() for name in ("checkpoint", "snapshot.json")]


def start(machines: Machines) -> Site:
    site = Site(machines)
    for n in (1, 2, 3):
        machines.type(f"n{n}", f"tallyd setup --name=n{n} --site=s{n} --address=10.0.{n - 1}.1 --restrict-reading")
    machines.environment.update(HOME=str(site.home), XDG_DATA_HOME=str(site.home / "data"))
    machines.type(
        "n1",
        "tally setup --name=acme --policy=small --people=alice:admin+author,bob:admin --restrict-reading "
        "--server=http://10.0.0.1:7700/ LINE1 LINE2 LINE3",
    )
    machines.environment.update(
        TALLY_CLUSTER=machines.here(",".join(f"tls+tcp://10.0.{n}.1:7500" for n in range(3))),
        TALLY_TRUST=str(site.home / "ledger.trust"),
        TALLY_CERT=str(site.home / "alice.pem"),
    )
    for n in (1, 2, 3):
        machines.type(f"n{n}", "cp -n ../n1/ledger.genesis ../n1/readers/readers.c* . ; true")
        machines.type(f"n{n}", f"tallyd run --config=n{n}.yaml")
    machines.type("n1", "tally cluster status")
    deliver = f"test -e {site.home}/open && cat >>{site.home}/delivered"
    (site.home / "server/server.yaml").write_text(
        machines.here(f"""cluster: {json.dumps(machines.environment["TALLY_CLUSTER"].split(","))}
trust: ledger.trust
reader_certificate: reader.pem
state: state
listen: 10.0.0.1:7700
monitoring: 10.0.0.1:7790
access: {{tokens: tokens, log_readers: true, document_readers: true}}
notify: {{targets: [{{name: desk, types: [record], command: [/bin/sh, -c, "{deliver}"]}}]}}
""")
    )
    site.serve()
    until(lambda: (site.home / "server/state/notify/desk/committed").exists(), "the notifier has a position")
    site.run("tally model create --key=alice --model=scorer --owner=alice --risk-tier=low")
    site.annotate("first")
    return site


def documents_are_complete(site: Site) -> None:
    """The trust file names the server, so no option is needed."""
    saved = site.json("tally snapshot save snapshot --key=alice --metrics=metrics")
    check(saved["confirmed"] and saved["documents"]["copied"] == 1, saved)
    check(METRIC in (site.home / "metrics").read_text(), "no metric")
    site.run("grep -v 'http://' ledger.trust >plain.trust")
    site.run("tally snapshot save plain --trust=plain.trust", says="lacks 1 of the documents")
    site.run("tally snapshot drill plain --strict", NOT_FOUND, "lacks 1 of the documents")

    before = site.state("snapshot")
    site.annotate("second")
    site.run("mv server/state/documents/sha256 away && rm metrics")
    site.run("tally snapshot save snapshot --key=alice --metrics=metrics", NOT_FOUND, "was not changed")
    check(site.state("snapshot") == before and not (site.home / "metrics").exists(), "a failed save left a result")
    site.run("tally snapshot status snapshot")
    site.run("tally snapshot save snapshot --key=alice --allow-missing-documents", says="warning")
    site.run("mv away server/state/documents/sha256")
    check(site.json("tally snapshot save snapshot --key=alice")["documents"]["missing"] == 0, "it stays incomplete")
    site.run("rm -r snapshot/documents/sha256")
    for command in ("status", "drill"):
        site.run(f"tally snapshot {command} snapshot", NOT_FOUND, "lacks")


def one_loss_is_acknowledged(site: Site) -> None:
    first, second = (hashlib.sha256(text).hexdigest() for text in (b"first\n", b"second\n"))
    folder = "server/state/documents/sha256"
    save = f"tally snapshot save partial --strict {SERVER}"
    site.run(f"cp -a {folder} away && rm {folder}/*/{first} {folder}/*/{second}")
    site.run(save, NOT_FOUND, "--lost-documents=HASH")
    site.run(f"{save} --lost-documents={first}", NOT_FOUND, f"missing {second}")
    site.run(f"{save} --lost-documents=first", INVALID, "hex digits")
    site.run(f"cp -a away/{second[:2]}/{second} {folder}/{second[:2]}/")
    site.run(f"{save} --lost-documents={first},{second}", says=f"names {second}, which is not missing")
    check(site.json(save)["documents_lost"] == [first], "the acknowledgement is forgotten")
    site.run("sed 's/^state: .*/state: other/' server/server.yaml >server/other.yaml")
    restore = "restore partial --server-config=server/other.yaml"
    for command in ("status partial", "drill partial --strict", restore):
        site.run("tally snapshot " + command, says=f"document {first}")

    # The number of missing documents stays the same, but another one is missing.
    site.run(f"cp -a partial swapped && cp -a away/. swapped/documents/sha256 && rm swapped/documents/*/*/{second}")
    site.run("rm -r server/other")
    for command in ("status swapped", restore.replace("partial", "swapped")):
        site.run("tally snapshot " + command, NOT_FOUND)
    site.run(f"cp -a away/. {folder} && rm -r away")
    check(site.json(save)["documents_lost"] == [], "a document that was found counts as lost")


def the_timer_keeps_good_snapshots(site: Site) -> None:
    queue = site.home / "server/state/notify/desk/committed"
    until(lambda: json.loads(queue.read_text())["count"] >= 3, "the messages are queued")
    site.run("mkdir -p backup/snapshots/2020-01-0{1,2,3} server/state/log/evidence")
    site.run("echo conflict >server/state/log/evidence/answer")
    site.run(f"KEEP_DAYS=2 {BACKUP} --documents=nowhere", NOT_FOUND)
    check(len(list(site.home.glob("backup/snapshots/2*"))) == 3, "a failed run deleted a snapshot")
    site.run("test -e backup/snapshots/current/checkpoint && test ! -e backup/tally-backup.prom")
    site.run(f"env -u TALLY_CLUSTER -u TALLY_TRUST -u TALLY_CERT KEEP_DAYS=2 {BACKUP}")
    days = sorted(path.name for path in site.home.glob("backup/snapshots/2*"))
    check(len(days) == 2 and days[0] == "2020-01-03", days)
    site.run(f"{BACKUP} && tally snapshot status backup/snapshots/{days[1]} && ! grep -r 'PRIVATE KEY' backup")
    site.run("grep -x 'tally_snapshot_on_server_disk 1' backup/tally-backup.prom")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as other:
        shared = int(Path(other).stat().st_dev == site.home.stat().st_dev)
        site.run(f"mkdir far && ln -s {other} far/snapshots && {BACKUP.replace(' backup ', ' far ')}")
        site.run(f"grep -x 'tally_snapshot_on_server_disk {shared}' far/tally-backup.prom")
    site.run("cp -r backup/snapshots/current damaged && rm damaged/server-state/*/notify/desk/messages")
    for command in ("status damaged", "drill damaged", f"restore damaged {SERVER}"):
        site.run("tally snapshot " + command, CORRUPT, "server's state")


def the_server_is_restored(site: Site) -> None:
    restore = f"tally snapshot restore backup/snapshots/current {SERVER}"
    site.run(restore, CONFLICT, "not empty")
    site.machines.end("server", signal.SIGKILL)
    shutil.rmtree(site.home / "server/state")
    check(site.json(restore)["documents"]["copied"] == 2, "the documents were not restored")
    site.run("touch open delivered && grep conflict server/state/log/evidence/answer")
    site.serve()
    until(lambda: "model.created" in (site.home / "delivered").read_text(), "a queued message is delivered")
    site.run("tally documents check --key=alice", says="2 intact")
    site.machines.end("server")
    # No short --timeout: a quorum gets a sixth of it, and a save that is unconfirmed tolerates an unreachable store.
    site.run("cp -r snapshot twin")
    saves = ("snapshot", "twin --strict --allow-missing-documents")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda save: site.run(f"tally snapshot save {save} --key=alice", IO, "was not changed"), saves))
    site.machines.environment["TALLY_DOCUMENTS"] = str(site.home / "server/state/documents")


def a_stale_node_is_not_believed(site: Site) -> None:
    machines = site.machines
    machines.end("n1")
    site.run("sed -i -e 's#^  peers: .*#  peers: tls+tcp://10.0.0.1:7401#' -e '/^peers: \\[\\]/d' n1.yaml")
    hosts = {"n2": "tls+tcp://10.0.1.1", "n3": "tls+tcp://10.0.2.1"}
    peers = [f"{{name: {name}, peer: '{host}:7402', client: '{host}:7502'}}" for name, host in hosts.items()]
    site.run(f'echo "peers: [{", ".join(peers)}]" >>n1.yaml')
    machines.type("n1", "tallyd run --config=n1.yaml")
    site.annotate("third")
    stale = "--cluster=tls+tcp://10.0.0.1:7500"
    until(lambda: machines.ask("n1", f"tally snapshot save old {stale} --timeout=2").returncode == 0, "n1 answers")
    before = site.state("old")
    site.run(f"tally snapshot save old {stale} --timeout=6 --strict", QUORUM, "save: no quorum")
    check(site.state("old") == before, "a failed save changed the snapshot")
    old = site.json("tally snapshot status old", says="unconfirmed")
    check(not old["confirmed"], old)
    site.run("tally snapshot drill old --strict", QUORUM, "drill: the snapshot is unconfirmed")
    bare = f"env -u TALLY_DOCUMENTS tally snapshot save bare {stale} --key=alice --timeout=2"
    site.run(bare, says="--server-config=")
    for _ in range(3):
        saved = site.json("tally snapshot save snapshot --strict")
        check(saved["confirmed"] and saved["size"] > old["size"], saved)

    machines.end("n3")  # no quorum is left, and n2 has more records than n1
    both = [f"tls+tcp://10.0.{n}.1:7500" for n in (0, 1)]
    for n, urls in enumerate((both, both[::-1])):
        left = site.json(f"tally snapshot save left{n} --cluster={','.join(urls)} --timeout=2", says="unconfirmed")
        check(left["size"] >= saved["size"], left)
    machines.type("n3", "tallyd run --config=n3.yaml")


def the_drill_is_isolated(site: Site) -> None:
    """Listeners take the places of the members and of the server."""
    machines = site.machines
    for name in ("n1", "n2", "n3"):
        machines.end(name, signal.SIGKILL)
    places = [(n, port) for n in (1, 2, 3) for port in (7400, 7500)] + [(1, 7700)]
    listeners = [socket.create_server((f"{machines.net}.{n}", port)) for n, port in places]
    result = site.json("tally snapshot drill backup/snapshots/current --strict --dir=drill")
    check(result["ok"] and result["documents"]["intact"] == 2 and result["server_state_at"], result)
    check(not (site.home / "drill").exists(), "the drill left its directory")
    for listener in listeners:
        with listener:
            listener.setblocking(False)
            try:
                listener.accept()
                check(False, f"the drill contacted {listener.getsockname()}")
            except BlockingIOError:
                pass


def the_drills_result_is_rejected(site: Site) -> None:
    """A wrapper of tallyd keeps the drill's files and the log of its node."""
    tools = site.home / "tools"
    tools.mkdir()
    tally, tallyd = shutil.which("tally"), shutil.which("tallyd")
    shutil.copy(str(tally), tools)
    (tools / "tallyd").write_text(f'#!/bin/sh\n[ "$1" != drill ] || cp -r . ../kept\nexec {tallyd} "$@"\n')
    (tools / "tallyd").chmod(0o755)
    site.run("tools/tally snapshot drill old --dir=drill", says="unconfirmed")
    site.run("cp -r kept again && cd again && ! tallyd run --config=node/n1.yaml", says="not enrolled")
    with (site.home / "log").open("ab") as log:
        site.machines.nodes["n1"] = subprocess.Popen(
            ["tallyd", "drill", "--config=node/n1.yaml", "--key=drill.pub"], cwd=site.home / "kept", stderr=log
        )
    url = (site.home / "kept/node/n1.yaml").read_text().split("clients: '")[1].split("'")[0]
    own = f"--cluster={url} --ca=kept/ledger.trust --cert=kept/reader.pem"
    own += " --trust=kept/ledger.trust"
    site.run(f"tally cluster acknowledge --ledger=acme --as-root --key=kept/drill {own} --out=r")
    site.run(f"tally export drilled {own} && ! tally verify r")
    site.run("! env -u TALLY_TRUST tally audit --from-log=drilled")
    site.run(f"! tally log --cluster={url} --ca=kept/ledger.trust --timeout=2")
    site.run(f"cp ledger.trust before && ! tally trust update --from-log={url} --cert=kept/reader.pem --timeout=2")
    site.run("cmp ledger.trust before")


def a_recovery_names_the_doubt(site: Site) -> None:
    site.machines.type("n5", "tallyd setup --name=n5 --site=s5 --address=10.0.4.1 --restrict-reading")
    check(not site.json("tally cluster recover --snapshot=old --key=root LINE5", "unconfirmed")["confirmed"], "JSON")


def main() -> None:
    with Machines() as machines:
        site = start(machines)
        documents_are_complete(site)
        one_loss_is_acknowledged(site)
        the_timer_keeps_good_snapshots(site)
        the_server_is_restored(site)
        a_stale_node_is_not_believed(site)
        the_drill_is_isolated(site)
        the_drills_result_is_rejected(site)
        a_recovery_names_the_doubt(site)


main()
