#!/usr/bin/env python3
"""Goal: members come and go while clients append, and leadership is handed on; nothing is lost. Method: a
cluster of three gets a fourth node as a learner, then as a voter; leadership goes to it; an old member is
removed; two more come and go, to whom genesis does not say who leads; one of the three left is killed, and the
ledger goes on. Every command may be run again."""
import base64
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from runner import console_modules
from support import Cluster, check, good, model, run, until

ADMIN = ["--ack=committed"]


def change(cluster, *words, expect=0):
    result = cluster.tally("cluster", *words, "--key=" + cluster.key("admin"), "--json",
                           *(ADMIN if words[0] != "transfer" else []), timeout=120)
    check(result.status == expect, "cluster %s: exit %d\n%s" % (" ".join(words), result.status, result.text))
    return result.json() if expect == 0 else result


def add_node(cluster):
    """Keys, configuration and process of n4, a learner by then."""
    net = re.search(r"//([0-9.]+)\.1:", cluster.urls[0]).group(1)
    peer, client = "tls+tcp://%s.4:7400" % net, "tls+tcp://%s.4:7500" % net
    good("tallyd", "keygen", "--name=n4", "--out=" + cluster.path("n4.key"))
    words = ["add", "--node=" + cluster.path("n4.key.pub"), "--site=site-4", "--peer-url=" + peer,
             "--client-url=" + client]
    added = change(cluster, *words)
    check(added["is"] == "a learner" and added["id"] == 4 and not added["already"], "add: %s" % added)
    again = change(cluster, *words)
    check(again["already"] and again["id"] == 4, "add again: %s" % again)
    with open(cluster.path("n1.yaml"), encoding="utf-8") as file:
        text = file.read()
    with open(cluster.path("n4.yaml"), "w", encoding="utf-8") as file:
        file.write(text.replace(net + ".1:", net + ".4:").replace("n1.data", "n4.data"))
    good("tallyd", "init", "--genesis=" + cluster.path("ledger.genesis"), "--key=" + cluster.path("n4.key"),
         "--data=" + cluster.path("n4.data"), "--member=4")
    with open(cluster.path("n4.log"), "ab") as log:
        node = subprocess.Popen(["tallyd", "run", "--config=" + cluster.path("n4.yaml")], stdin=subprocess.DEVNULL,
                                stdout=log, stderr=log)
    return node, client


def becomes_voter(cluster, name):
    """It hears n4 alone, and on a busy machine another one may lead by now."""
    change(cluster, "transfer", "n4")
    return cluster.tally("cluster", "promote", name, "--key=" + cluster.key("admin"), *ADMIN, "--timeout=20").status == 0


def add_late(cluster, number, peers):
    """A node that begins when the leader is n4, which genesis does not name; then it goes again."""
    name = "n%d" % number
    net = re.search(r"//([0-9.]+)\.1:", cluster.urls[0]).group(1)
    good("tallyd", "keygen", "--name=" + name, "--out=" + cluster.path(name + ".key"))
    change(cluster, "add", "--node=" + cluster.path(name + ".key.pub"), "--site=site-%d" % number,
           "--peer-url=tls+tcp://%s.%d:7400" % (net, number), "--client-url=tls+tcp://%s.%d:7500" % (net, number))
    with open(cluster.path("n4.yaml"), encoding="utf-8") as file:
        text = file.read().replace(net + ".4:", "%s.%d:" % (net, number)).replace("n4.data", name + ".data")
    with open(cluster.path(name + ".yaml"), "w", encoding="utf-8") as file:
        file.write(text.replace("peers: []", "peers: [%s]" % peers))
    good("tallyd", "init", "--genesis=" + cluster.path("ledger.genesis"), "--key=" + cluster.path(name + ".key"),
         "--data=" + cluster.path(name + ".data"), "--member=%d" % number)
    with open(cluster.path(name + ".log"), "ab") as log:
        node = subprocess.Popen(["tallyd", "run", "--config=" + cluster.path(name + ".yaml")],
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        until(lambda: becomes_voter(cluster, name), name + " is a voter")
        change(cluster, "remove", name)
    finally:
        node.send_signal(signal.SIGTERM)
        node.wait(timeout=30)


def only_n4(url):
    """As if no member of genesis were left: nobody is at their addresses. The configuration says who n4 is."""
    def row(who, client):
        return "{%s, peer: %s, client: %s}" % (who, client.replace(":7500", ":7400"), client)
    nobody = url.replace(".4:", ".99:")
    return ", ".join([row("name: n2", nobody), row("name: n3", nobody), row("name: n4, id: 4, key: n4.key.pub", url)])


def renew_trust(cluster):
    """The old trust file knows no n4, so it depends on who signs whether it believes a checkpoint; the new one does."""
    log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"], "--json"]
    new = cluster.path("new.trust")
    made = run("tally", "trust", "--old=" + cluster.env["TALLY_TRUST"], "--out=" + new, *log)
    check(made.status == 0 and made.json()["voters"] == 3, "trust: exit %d: %s" % (made.status, made.text))
    checked = run("tally", "audit", "--trust=" + new, *log)
    check(checked.status == 0, "the new trust file: exit %d: %s" % (checked.status, checked.text))


def receipt_of_n4(cluster, url):
    """A receipt that n4 published."""
    path = cluster.path("n4.tlog-proof")
    good("tally", "prove", "--index=0", "--out=" + path, "--cluster=" + url, "--ca=" + cluster.env["TALLY_CA"])
    return path


def update_trust(cluster, url):
    """Goal: a trust file with lines of somebody's own follows the members, from nodes and offline, and
    believes no log that is shorter, older than the file allows, or signed by nobody whom it knows."""
    log = ["--from-log=" + cluster.env["TALLY_CLUSTER"], "--ca=" + cluster.env["TALLY_CA"]]
    mine, copy, short = cluster.path("mine.trust"), cluster.path("log"), cluster.path("short")
    proof = receipt_of_n4(cluster, url)
    good("tally", "export", "--cluster=" + url, "--ca=" + cluster.env["TALLY_CA"], short)
    exported = len(cluster.records(url))
    until(lambda: all(node.get("published", exported + 1) > exported for node in (cluster.status() or {"nodes": [{"published": 0}]})["nodes"]),
          "newer checkpoints of all who are up")

    def write(change):
        with open(cluster.env["TALLY_TRUST"], encoding="utf-8") as file:
            text = change(file.read())
        with open(mine, "w", encoding="utf-8") as file:
            file.write("# from the safe\n" + text)

    def update(*options, expect=0, source=log):
        done = run("tally", "trust", "update", "--trust=" + mine, *options, *source)
        check(done.status == expect, "trust update %s: exit %d: %s" % (options, done.status, done.text))
        return done.text

    def verify(trust, expect):
        done = run("tally", "verify", "--trust=" + trust, "--proof=" + proof)
        check(done.status == expect, "verify with %s: exit %d: %s" % (trust, done.status, done.text))
        return done.text

    write(str)
    verify(mine, 0)
    update()
    verify(mine, 0)
    verify(mine + ".1", 0)
    with open(mine, encoding="utf-8") as file:
        text = file.read()
    check(text.startswith("# from the safe\n# tally-require") and "\nwitness n4 " in text and "\nwitness n1 " not in text,
          "the new file:\n" + text)
    size = int(re.search(r"# tally checkpoint (\d+)", text).group(1))
    until(lambda: len(cluster.records(url)) > size, "more records")
    update(expect=17, source=["--from-log=" + short])  # it ends before what the file has seen
    good("tally", "export", "--cluster=" + url, "--ca=" + cluster.env["TALLY_CA"], copy)
    update("--expires=400d", source=["--from-log=" + copy])
    write(lambda text: text + "# tally expires 1700000000\n")
    update(expect=17)
    # Without its version, the file cannot follow the chain, and it requires the removed member's cosignature.
    write(lambda text: text.replace("group members 2", "group members 3").replace("# tally config", "# config"))
    check("--trust-admins" in update("--timeout=3", expect=14), "who else can be believed is not named")
    update("--trust-admins", "--stolen-keys=0")


def browser_follows(cluster, url, early, index):
    """Goal: the console's verifier follows the members as `tally` does. Only n3 and n4 cosigned record `index`, so the
    first trust file accepts its receipt only by the chain. `early` is a receipt by the first members."""
    if shutil.which("node") is None:
        print("skipped: the console's modules, because there is no Node.js")
        return
    folder = pathlib.Path(cluster.dir)
    late, forged, trust = folder / "late.tlog-proof", folder / "forged.tlog-proof", folder / "browser.trust"
    good("tally", "prove", "--index=%d" % index, "--out=%s" % late, "--cluster=" + url, "--ca=" + cluster.env["TALLY_CA"])
    extra = re.search(r"(?m)^extra (.*)", late.read_text()).group(1)
    unsigned = re.sub(rb"/n[12] ", b"/n9 ", base64.b64decode(extra))  # the links lose the old members' cosignatures
    forged.write_text(late.read_text().replace(extra, base64.b64encode(unsigned).decode()))
    receipts = [late, early, forged, folder / "n4.tlog-proof"]
    for name in "n1", "n4":
        receipts.append(folder / ("without-" + name))
        receipts[-1].write_text(re.sub(r"(?m)^\u2014 \S+/%s .*\n" % name, "", receipts[3].read_text()))
    first, new = pathlib.Path(cluster.env["TALLY_TRUST"]).read_text(), (folder / "new.trust").read_text()
    by_n4 = re.sub(r"(?m)^quorum members", "quorum n4", new)  # which leaves `early` to the former members
    modules = console_modules.modules(folder)
    for text, accepted in [
        (first, [True, True, False]),
        (first.replace("# tally config", "# config"), [False, True, False]),
        (first.replace("quorum members", "quorum n1"), [False]),
        (by_n4, [True, True, True]),
        (re.sub(r"until \d+", "until 0", by_n4), [True, False]),
        (by_n4 + "# tally-recovery until 0 1\n", [True, False]),
    ]:
        trust.write_text(text)
        found = [console_modules.by_tally(trust, receipt) for receipt in receipts[:len(accepted)]]
        check([verdict == "OK" for verdict in found] == accepted, "tally says %s by:\n%s" % (found, text))
        console_modules.compare(folder, modules, trust, receipts, 0)


def ask_who_was_away(cluster, node):
    """n3 was down when n4 came, and hears nobody: it must not say that there is no n4 to remove."""
    node.send_signal(signal.SIGSTOP)
    for name in ("n1", "n2"):
        cluster.local("pause", "--node=" + name)
    try:
        cluster.local("restart", "--node=n3")
        removed = cluster.tally("cluster", "remove", "n4", "--key=" + cluster.key("admin"), "--timeout=3", *ADMIN,
                                urls=cluster.urls[2])
        check(removed.status == 10, "remove, asked without a leader: exit %d: %s" % (removed.status, removed.text))
    finally:
        for name in ("n1", "n2"):
            cluster.local("resume", "--node=" + name)
        node.send_signal(signal.SIGCONT)


def client(cluster, stop, acknowledged, problems):
    count = 0
    while not stop.is_set():
        name = "c%d" % count
        count += 1
        result = cluster.append("author", model(name), "--json", "--timeout=30")
        if result.status == 0:
            acknowledged.append((result.json()["index"], "model/" + name))
        elif result.status != 10:
            problems.append("append: exit %d: %s" % (result.status, result.text))


def leader(cluster):
    status = cluster.status()
    return status and status.get("leader")


def main():
    with Cluster(options=["--certificates"]) as cluster:
        stop, acknowledged, problems = threading.Event(), [], []
        thread = threading.Thread(target=client, args=(cluster, stop, acknowledged, problems))
        thread.start()
        node = None
        try:
            until(lambda: len(acknowledged) >= 5, "appends")
            follower = "n1" if leader(cluster) != "n1" else "n2"
            refused = cluster.tally("cluster", "transfer", follower, "--key=" + cluster.key("author"), "--timeout=5")
            check(refused.status not in (0, 10), "an author hands leadership on: %s" % refused.text)
            good("tally", "keygen", "--name=admin", "--type=p256", "--out=" + cluster.path("p256"))
            refused = cluster.tally("cluster", "transfer", follower, "--key=" + cluster.path("p256"))
            check(refused.status != 0 and "a P-256 key or a passkey" in refused.text, refused.text)
            early = pathlib.Path(cluster.path("early.tlog-proof"))
            check(cluster.tally("prove", "--index=0", "--out=%s" % early).status == 0, "an early receipt")
            cluster.local("kill", "--node=n3")
            node, url = add_node(cluster)
            late = cluster.tally("cluster", "transfer", "n4", "--key=" + cluster.key("admin"), "--timeout=4")
            check(late.status == 10 and "30 s" not in late.text, "a transfer to a learner: %s" % late.text)
            urls = cluster.env["TALLY_CLUSTER"]
            cluster.env["TALLY_CLUSTER"] = cluster.urls[int(follower[1]) - 1]  # any one node is enough
            promoted = change(cluster, "promote", "n4")
            cluster.env["TALLY_CLUSTER"] = urls
            check(promoted["is"] == "a voter", "promote: %s" % promoted)
            check(change(cluster, "promote", "n4")["already"], "promote again")
            ask_who_was_away(cluster, node)
            cluster.env["TALLY_CLUSTER"] += "," + url
            handed = change(cluster, "transfer", "n4")
            check(handed["is"] == "the leader", "transfer: %s" % handed)
            removed = change(cluster, "remove", "n1")
            check(removed["is"] == "no member", "remove: %s" % removed)
            check(change(cluster, "remove", "n1")["already"], "remove again")
            cluster.local("kill", "--node=n1")
            renew_trust(cluster)
            update_trust(cluster, url)
            add_late(cluster, 5, "")
            add_late(cluster, 6, only_n4(url))
            cluster.local("kill", "--node=n2")  # n3 and n4 are two of the three voters
            before = len(acknowledged)
            until(lambda: len(acknowledged) >= before + 10, "appends with n3 and n4")
            stop.set()
            thread.join()
            check(not problems, "\n".join(problems))
            until(lambda: cluster.records(url) == cluster.records(cluster.urls[2]), "n3 and n4 tell one ledger")
            records = [json.loads(line) for line in cluster.records(url)]
            for index, subject in acknowledged:
                check(records[index]["event"]["event"]["subject"] == subject,
                      "acknowledged record %d is lost" % index)
            configs = [r for r in records if "config" in r]
            check(len(configs) == 9, "%d Configs are recorded" % len(configs))
            browser_follows(cluster, url, early, acknowledged[-1][0])
            print("%d appends acknowledged while a member was added, promoted, made leader, and another removed"
                  % len(acknowledged))
        finally:
            stop.set()
            thread.join()
            if node is not None:
                node.send_signal(signal.SIGTERM)
                node.wait(timeout=30)
            if node is not None and os.environ.get("TALLY_SHOW_LOGS"):
                print(good("tail", "-n", 40, cluster.path("n4.log")).out)


main()
