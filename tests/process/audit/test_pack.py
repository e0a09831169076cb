#!/usr/bin/env python3
"""Goal: who has a folder of evidence and a trust file needs nothing else. Method: a small story on a running ledger; packs of it
from its nodes and from an export; then the nodes are stopped, and each kind of file is changed, removed and put back."""
import os
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, Result, base, check, digest, good, model, run

EVIL = "</p><script src=http://evil/x.js></script>\u202e\"'&amp;" + "long " * 150
VERSION = "model/m/version/1"


def tell(cluster: Cluster) -> None:
    """A version, trained on data with a bad name; its author may not approve it, somebody else may."""
    def append(who: str, event: dict, status: int = 0) -> str:
        result = cluster.append(who, event, "--json")
        check(result.status == status, result.text)
        return result.json()["event_hash"]

    weights = append("author", base("b"))
    data = append("author", {"subject": "dataset/d", "dataset_registered": {"name": EVIL[:1024]},
                             "artifacts": [{"role": "data", "manifest_root": digest("d"), "size": 1, "file_count": 1}]})
    append("author", model("m"))
    append("author", {"subject": VERSION,
                      "refs": [{"rel": "REL_BASE", "event_hash": weights}, {"rel": "REL_TRAINED_ON", "event_hash": data}],
                      "artifacts": [{"role": "adapter", "manifest_root": digest("a"), "size": 1, "file_count": 1}],
                      "version_registered": {"kind": "VERSION_KIND_ADAPTER", "base_model": "base/b"}})
    approval = {"subject": VERSION, "approval_granted": {"environment": "production", "manifest_root": digest("a"),
                                                         "from_stage": "registered", "to_stage": "approved"}}
    append("author", approval, 16)
    append("approver", approval)


def verify(pack: str, trust: str, *options: str) -> Result:
    return run("tally", "verify", "--trust=" + trust, *options, pack)


def check_page(pack: str) -> None:
    """It stands alone, runs nothing, and its links lead to itself or to a receipt."""
    with open(os.path.join(pack, "evidence.html"), encoding="utf-8") as file:
        page = file.read()
    check("<script" not in page and "&lt;script src=http://evil" in page and "[U+202E]" in page, "text did not stay text")
    links = re.findall(r'(?:href|src|url)[=(]"?([^">)]*)', page.replace("src=http://evil", ""))
    check(links and all(re.fullmatch(r"#\w+|(receipts/\d+|status/[\w@.-]+)\.tlog-proof", link) for link in links), links)
    check("Denied by" in page and "approver</bdi> voted to approve <b><bdi>" + VERSION in page, "the story is not told")


def check_changes(pack: str, trust: str) -> int:
    """One changed byte, at the beginning, in the middle and at the end of each kind of file."""
    count = 0
    receipts = sorted(os.listdir(os.path.join(pack, "receipts")), key=lambda name: int(name.split(".")[0]))
    for name in "evidence.html", "receipts/" + receipts[0], "receipts/" + receipts[3], "receipts/" + receipts[-1]:
        path = os.path.join(pack, name)
        with open(path, "rb") as file:
            data = file.read()
        for place in 0, len(data) // 2, len(data) - 1:
            with open(path, "wb") as file:
                file.write(data[:place] + bytes([data[place] ^ 1]) + data[place + 1:])
            answer = verify(pack, trust, "--json")
            faults = answer.json()["faults"]
            check(answer.status != 0 and [fault["file"] for fault in faults] == [name], "%s, byte %d: %s" % (name, place, answer.text))
            count += 1
        os.remove(path)
        check(name in verify(pack, trust).err, "%s is missed by nobody" % name)
        with open(path, "wb") as file:
            file.write(data)
    return count


def main() -> None:
    with Cluster(nodes=1) as cluster:
        tell(cluster)
        cluster.wait()
        trust, log = cluster.env["TALLY_TRUST"], cluster.path("log")
        check(cluster.tally("export", log, "--trust=" + trust).status == 0, "export")
        packs = []
        for source in ["--from-log=" + log], ["--from-log=" + cluster.urls[0], "--ca=" + cluster.env["TALLY_CA"]]:
            packs.append(cluster.path("pack-%d" % len(packs)))
            rows = good("tally", "report", "pack", "--version=" + VERSION, *source, "--trust=" + trust, "--out=" + packs[-1],
                        "--json").json()["rows"]
            check({"subject": VERSION, "records": 3, "proven": "complete"} in rows, rows)
        cluster.local("stop")
        shutil.rmtree(log)
        for pack in packs:
            answer = verify(pack, trust, "--json")
            check(answer.status == 0 and VERSION in answer.json()["complete"], answer.text)
            check_page(pack)
        print("%d changed bytes were found and named" % check_changes(packs[0], trust))
        check(verify(packs[0], trust).status == 0, "as it was before")


main()
