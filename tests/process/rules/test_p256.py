#!/usr/bin/env python3
"""Goal: a P-256 key works wherever a principal's key does, from feature level 4 on. Method: a cluster starts at
level 3 and refuses the key. After the upgrade the key is enrolled, signs alone and with others, and is rotated. Its
receipts must verify with tally and with the console's modules, and the audit, the reports and an evidence pack must
accept the log."""

import contextlib
import pathlib
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from runner import console_modules
from support import Cluster, base, check, digest, good, model, run, until

MALFORMED, DENIED = 2, 16  # lib/include/tally/err.h


def keygen(cluster, file, kind="p256"):
    return good("tally", "keygen", "--name=author", "--type=" + kind, "--out=" + cluster.key(file), "--json").json()


def command(cluster, who, *words):
    return cluster.tally(*words, "--key=" + cluster.key(who), "--trust=" + cluster.env["TALLY_TRUST"])


def done(result):
    check(result.status == 0, f"exit {result.status}: {result.text}")
    return result


def enrol(cluster, *options):
    return command(
        cluster, "admin", "key", "enrol", "--principal=author", "--public-key=" + cluster.key("first.pub"), *options
    )


def below_level_4(cluster):
    for result in enrol(cluster), cluster.append("first", model("early")):
        check(result.status == MALFORMED and "tally cluster upgrade" in result.text, f"at level 3: {result.text}")
    until(lambda: all(node.get("feature_level") == 3 for node in cluster.status()["nodes"]), "all are at level 3")
    done(command(cluster, "admin", "cluster", "upgrade", "--out=upgrade.tlog-proof"))


def signers_of(cluster, receipt):
    shown = run("tally", "verify", "--json", "--trust=" + cluster.env["TALLY_TRUST"], "--proof=" + receipt).json()
    return {signer["key_id"]: (signer["key_type"], signer["public_key"]) for signer in shown["signers"]}


def sign(cluster, first):
    done(enrol(cluster, "--out=enrolled.tlog-proof"))
    done(cluster.append("first", model("alone"), out="alone.tlog-proof"))
    check(
        signers_of(cluster, "alone.tlog-proof") == {first["key_id"]: ("p256", first["public_key"])},
        "the receipt's signer",
    )
    # The P-256 key signs a .pending file that an Ed25519 key began, and the other way round.
    for actor, other in ("auditor", "first"), ("first", "auditor"):
        receipt = actor + ".tlog-proof"
        event = {"subject": "model/alone", "annotation_added": {"kind": "note", "digest": digest(actor)}}
        cluster.append(actor, event, "--with=" + cluster.key(other + ".pub"), out=receipt)
        good("tally", "sign", "--key=" + cluster.key(other), receipt + ".pending")
        done(cluster.tally("append", "--trust=" + cluster.env["TALLY_TRUST"], "--out=" + receipt, receipt + ".pending"))
        check(
            sorted(kind for kind, _ in signers_of(cluster, receipt).values()) == ["ed25519", "p256"],
            "two types of signers",
        )


def rotate(cluster):
    keygen(cluster, "second", "ed25519")
    done(
        command(
            cluster,
            "first",
            "key",
            "rotate",
            "--principal=author",
            "--public-key=" + cluster.key("second.pub"),
            "--out=rotated.tlog-proof",
        )
    )
    late = cluster.append("first", base("late"))
    check(late.status == DENIED and "key_revoked" in late.text, f"the old key: {late.text}")
    third = keygen(cluster, "third")
    done(
        command(
            cluster,
            "second",
            "key",
            "rotate",
            "--principal=author",
            "--public-key=" + cluster.key("third.pub"),
            "--out=back.tlog-proof",
        )
    )
    done(command(cluster, "admin", "role", "grant", "--principal=author", "--role=admin", "--out=granted.tlog-proof"))
    done(
        command(
            cluster,
            "third",
            "environment",
            "register",
            "--environment=lab",
            "--kind=production",
            "--out=lab.tlog-proof",
        )
    )
    return third


def audit(cluster, keys):
    cluster.wait()
    log = [
        "--from-log=" + cluster.env["TALLY_CLUSTER"],
        "--ca=" + cluster.env["TALLY_CA"],
        "--trust=" + cluster.env["TALLY_TRUST"],
    ]
    good("tally", "audit", *log)
    access = good("tally", "report", "access", "--json", *log).out
    check(all(key["key_id"] in access for key in keys), "the access report lacks a P-256 key")
    good("tally", "report", "pack", "--environment=lab", "--out=pack", *log)
    good("tally", "verify", "--trust=" + cluster.env["TALLY_TRUST"], "pack")
    packed = [signers_of(cluster, str(receipt)) for receipt in pathlib.Path("pack").rglob("*.tlog-proof")]
    check(any(keys[1]["key_id"] in signers for signers in packed), "the pack has no receipt that a P-256 key signed")


def console(cluster):
    folder, trust = pathlib.Path(cluster.dir), pathlib.Path(cluster.env["TALLY_TRUST"])
    receipts = [folder / (name + ".tlog-proof") for name in ("enrolled", "alone", "first", "rotated")]
    console_modules.compare(folder, console_modules.modules(folder), trust, receipts, 8)


def main():
    with Cluster(options=["--feature-level=3"]) as cluster, contextlib.chdir(cluster.dir):
        first = keygen(cluster, "first")
        below_level_4(cluster)
        sign(cluster, first)
        audit(cluster, [first, rotate(cluster)])
        if shutil.which("node"):
            console(cluster)
        else:
            print("skipped: the console's modules, because there is no Node.js")


main()
