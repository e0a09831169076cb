"""Follow docs/guides/conversions.md for two teams, and withdraw the data of one. The caller supplies the tools."""

import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from runner.pages import Shell, Step, steps_of
from support import SOURCE, check

STEPS = steps_of(Path(SOURCE, "docs/guides/conversions.md"))
FORMS = ("--base=./smollm2 triage-lora", "triage-merged", "triage.gguf", "triage-q8.gguf", "ollama:triage")
UNCONFIRMED = 25
WITHDRAWAL = next(index for index, step in enumerate(STEPS) if "dataset withdraw" in step.command)


def of_neighbour(text: str) -> str:
    return text.replace("triage", "sales").replace("tickets", "leads")


def follow_guide(shell: Shell, adapted: Callable[[str], str]) -> None:
    """The shell is in a sandbox that has smollm2, tickets.csv and leads.csv. `adapted` rewrites a command."""

    def follow(step: Step) -> None:
        shell.type(f"TALLY_KEY={step.prompt}")
        command = adapted(step.command)
        if command.startswith("tally approve"):  # without a terminal, an option gives the answer
            command += " " + re.findall(r"--confirm=\w+", shell.type(command, status=UNCONFIRMED))[0]
        printed = shell.follow(replace(step, command=command))
        check("warning" not in printed or step.program != "tally", f"{step.where}: ordinary work gets a warning")

    for step in STEPS[:WITHDRAWAL]:
        follow(step)
    for step in STEPS[1:WITHDRAWAL]:  # the teams share the base
        follow(replace(step, command=of_neighbour(step.command), shown=[of_neighbour(line) for line in step.shown]))
    for form in FORMS:
        shell.type(f"tally check --environment=production --strict {form}")

    for step in STEPS[WITHDRAWAL:]:
        follow(step)
    for form in FORMS:
        shell.type(f"tally check --environment=production {form}", status=STEPS[-1].status)
        shell.type(f"tally check --environment=production --strict {of_neighbour(form)}")
