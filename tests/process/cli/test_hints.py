#!/usr/bin/env python3
"""Goal: what a command suggests works as it is printed, and a report takes the subjects that `tally log` takes.
Method: one sandbox, which has a built-in policy."""

import re
import shlex
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.pages import Shell, local_shell
from support import check

REGISTER = "--key=alice --base=tiny-llama adapter"
REFUSED = [  # a command, and the name in it
    (f"register scorer/NAME {REGISTER}", "1-Q4_K_M"),
    (f"register --model=scorer --version=NAME {REGISTER}", "1.2.0+build.5"),
    ("model create NAME --key=alice --owner=alice --risk-tier=low", "Credit Scorer"),
    ("model create --model=NAME --key=alice --owner=alice --risk-tier=low", "model/Triage"),
    ("dataset register NAME --key=alice adapter/adapter_config.json", "Loans_2025"),
    ("request scorer/1-q4_k_m --key=alice --environment=NAME", "Production"),
    ("show NAME", "Scorer/1-Q4_K_M"),
    ("list NAME", "Scorer"),
    ("keygen --name=NAME --out=new-key", "Zoë"),
    ("report derived NAME", "base/Tiny-Llama"),
]


def spellings(shell: Shell) -> None:
    for command, name in REFUSED:
        refusal = shell.type("! tally " + command.replace("NAME", shlex.quote(name)))
        proposed = re.search(r"; write '(.*)' instead", refusal)
        check(proposed, f"{name} gets no valid spelling")
        shell.type("tally " + command.replace("NAME", proposed[1]))


def subjects(shell: Shell) -> None:
    version = "model/scorer/version/1-q4_k_m"
    for option, subject in ("base", "base/tiny-llama"), ("dataset", "dataset/loans_2025"), ("version", version):
        forms = f"--{option}={subject}", subject, f"--subject={subject}"
        reports = {shell.type(f"tally report derived --csv {form} 2>/dev/null") for form in forms}
        check(len(reports) == 1, f"the forms of {subject} differ")
    for report in "derived", "bundle", "mlbom":
        for form in "scorer/1-q4_k_m", version, f"--version={version}":
            shell.type(f"tally report {report} {form} >/dev/null")
    check("exactly one" in shell.type("! tally report derived base/tiny-llama --dataset=loans_2025"), "two subjects")
    check("'tally list scorer'" in shell.type("! tally report derived model/scorer"), "a model has no remedy")
    check("--environment=" in shell.type("! tally report pack environment/production --out=pack"), "no option is named")


def releases(shell: Shell) -> None:
    for stop in "quarantine scorer/1-q4_k_m --key=bob", "dataset quarantine loans_2025 --key=alice":
        [command] = re.findall(r"to end the quarantine, run: (.*)", shell.type(f"tally {stop} --cause=privacy"))
        actor = stop.split()[-1]
        second = "carol" if "bob" in actor else "bob,carol"
        shell.type(f"{command.replace('TEXT', 'Resolved.').replace('PERSON', second)} {actor}")


with local_shell() as sandbox:
    sandbox.type('eval "$(tally sandbox start)"')
    spellings(sandbox)
    subjects(sandbox)
    releases(sandbox)
