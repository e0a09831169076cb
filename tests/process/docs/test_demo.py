#!/usr/bin/env python3
"""Goal: cluster/demo prints what README.md shows, and leaves nothing behind. Its commands work after --keep.

The kept ledger then goes through what the demo omits: a missed threshold, a deployment, a witness, forged receipts and
the revocation of the base model. test_path.py runs the README's other commands.
"""

import os
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.pages import Shell, fits, local_shell, steps_of
from support import SOURCE, check, until

DEMO = f"{SOURCE}/cluster/demo"
BAD_HASH, BAD_SIGNATURE, NO_QUORUM, DENIED, TOO_OLD, INPUT_BLOCKED = 3, 4, 14, 16, 17, 22


def check_nothing_is_left(shell: Shell) -> None:
    shell.type('compgen -G "$TMPDIR/tally-demo.*"', 1)
    search = 'find /proc/[0-9]*/cwd -lname "$TMPDIR/tally-demo.*" 2>/dev/null || true'
    until(lambda: not shell.type(search), "the demo's processes end")


def as_in_the_readme(shell: Shell) -> None:
    for wrong in "/missing", DEMO:
        check(f"'{wrong}' is not a directory;" in shell.type(f"{DEMO} {wrong}", 1), "no cause")
    # The demo rebuilds build/release. If other tests are running its programs, a new commit must not link them again.
    if Path(os.environ["TALLY_BIN_DIR"]).resolve() == Path(SOURCE, "build/release/bin").resolve():
        shell.type("export TALLY_KEEP_BUILD_ID=1")
    [step] = [step for step in steps_of(Path(SOURCE, "README.md")) if step.program == "cluster/demo"]
    check(fits(step.shown, shell.type(f"TALLY_BIN_DIR= {DEMO}")), "README.md shows other output")
    check_nothing_is_left(shell)


def await_answer(shell: Shell, model: str, answer: str) -> None:
    ask = f"curl -s ${{TALLY_NET%.*}}.1:7902/{model} -d 'Where is my parcel?' || true"
    until(lambda: shell.type(ask).strip() == answer, f"{model} answers '{answer}'")


def train_again(shell: Shell, printed: str) -> None:
    """The printed commands give the same weights again, and with another seed a new model for the running server."""
    commands = re.findall(r"^  \$ (.*bank.*)", printed.partition("\n3. ")[0], re.MULTILINE)
    shell.type(commands[0].replace("models/bank", "same") + " && diff -r same models/bank")
    commands[0] += " 1"
    for command in commands:
        if "dataset register" not in command:
            shell.type(re.sub(r"bank(?!-)", "branch", command))
    await_answer(shell, "branch", "delivery")


def miss_the_threshold(shell: Shell) -> None:
    shell.type("cluster/sample-model tune data/general-train.csv base weak")
    shell.type("cluster/sample-model measure data/shop-test.csv base weak weak.json")
    shell.type("tally register shop/2 --base=router --trained-on=shop-train weak")
    shell.type("tally evaluate shop/2 --category=quality --tested-on=shop-test --report=weak.json")
    shell.type("tally request shop/2 --environment=production")
    shell.type("tally approve shop/2", DENIED)
    shell.type("tally approve shop/2 --key=bob")
    check("accuracy" in shell.type("tally promote shop/2 --key=carol --environment=production", DENIED), "no cause")


def add_a_witness(shell: Shell) -> None:
    trust = "--trust=witnessed.trust"
    shell.type("log=${TALLY_NET%.*}.1:7900 witness=${TALLY_NET%.*}.1:7901")
    shell.type("line=$(tally witness init --name=auditor.example/witness witness)")
    shell.type('tally trust witness --add="$line" --url=http://$witness --log-url=http://$log --out=witnessed.trust')
    shell.type("tally witness run --from-log=http://$log --listen=$witness --interval=200ms witness &>witness.log &")
    shell.type(f"tally tiles {trust} --listen=$log --interval=200ms tiles &>tiles.log &")
    shell.type(f"tally verify {trust} --proof=bank.tlog-proof", NO_QUORUM)
    shell.type(f"tally prove {trust} --refresh=bank.tlog-proof --timeout=120s")
    check("auditor.example/witness at" in shell.type(f"tally verify {trust} --proof=bank.tlog-proof"), "no witness")
    shell.type("kill $(jobs -p); wait")


def revoke_the_base(shell: Shell) -> None:
    """The revocation ends the demo's server, and a server of one deployed adapter. Status proofs show it offline."""
    verify = "env -u TALLY_CLUSTER tally verify --environment=production"
    shell.type("tally endpoint register --endpoint=desk --environment=production --kind=online")
    shell.type("tally deploy start --key=carol --endpoint=desk --version=branch/1")
    shell.type("tally deploy activate --key=carol --endpoint=desk --root=models/branch")
    shell.type(f"tally check --endpoint=desk --out=yes.status models/branch; {verify} yes.status models/branch")
    gate = "tally exec --endpoint=desk --base=./base --copy=one models/branch"
    shell.type(f"{gate} -- sh -c 'echo up; exec sleep inf' &>one.log &")
    until(lambda: shell.type("grep -sx up one.log || true"), "the server starts")
    shell.type("tally base status --base=router --status=revoked --with=bob")
    shell.type("wait $!", INPUT_BLOCKED)
    await_answer(shell, "branch", "")
    shell.type("tally check --endpoint=desk --out=no.status models/branch", INPUT_BLOCKED)
    shell.type(f"{verify} no.status models/branch", INPUT_BLOCKED)
    shell.type(f"{verify} --max-age=0s yes.status models/branch", TOO_OLD)
    shell.type("tally register branch/2 --base=router models/branch", DENIED)
    shell.type("tally deploy retire --key=carol --endpoint=desk")


def verify_offline(shell: Shell) -> None:
    shell.type("tally export whole-log; cluster/local stop --dir=ledger; tally audit --from-log=whole-log")
    shell.type("for receipt in receipts/{base,dataset,model-bank}*.tlog-proof; do tally verify --proof=$receipt; done")
    shell.type("tally verify --proof=shop.tlog-proof --adapter=models/shop")
    for part, status in ("hash", BAD_HASH), ("signature", BAD_SIGNATURE):
        shell.type(f"python3 cluster/flip-proof {part} shop.tlog-proof flipped")
        shell.type("tally verify --proof=flipped", status)


def kept(shell: Shell) -> None:
    shell.type(f'{SOURCE}/cluster/sample-adapter "Eve\'s adapter"')
    printed = shell.type(f'TALLY_CERT=/missing {DEMO} --keep "Eve\'s adapter"')
    check("approved as model/yours/version/1" in printed, "ADAPTER_DIR is not approved")
    *suggestions, removal = re.findall(r"^  (.+)", printed.partition("still running")[2], re.MULTILINE)
    for command in suggestions:
        shell.type(command)
        await_answer(shell, "shop", "" if "quarantine" in command else "delivery")
    train_again(shell, printed)
    miss_the_threshold(shell)
    add_a_witness(shell)
    revoke_the_base(shell)
    verify_offline(shell)
    shell.type(removal)
    check_nothing_is_left(shell)


for case in as_in_the_readme, kept:
    with local_shell() as opened:
        case(opened)
