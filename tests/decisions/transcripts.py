"""Runs the test programs of one build, and collects their transcripts.

A transcript is a sequence of steps, and a step is a list of lines. A line that begins with "request" is input; all
others are output. The input of a step depends only on the output of earlier steps.
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, NamedTuple

from session import Driver

Step = list[str]
Transcript = Iterator[Step]

REQUEST = "request "
FAILURE = "failure "  # the last line of a history that could not be played to its end
# A release may add caps, and fields to the output of commands and of the HTTP API.
UNCOMPARED_VERBS = ("caps", "types", "tally", "http", "parity")


class Build(NamedTuple):
    programs: Path
    source: Path


class TranscribingDriver(Driver):
    """Sends one request at a time, so that each line of the transcript follows the request that caused it."""

    def __init__(self, path: Path, file: IO[str]) -> None:
        self.file = file
        self.steps: list[Step] = [[]]
        super().__init__(str(path), dict(os.environ, TALLY_TRANSCRIPT=file.name))

    def exchange(self, requests: list[str]) -> list[str]:
        replies = []
        for request in requests:
            verb = request.partition(" ")[0]
            lines = [] if verb in UNCOMPARED_VERBS else self.steps[-1]
            lines.append(REQUEST + request)
            replies += super().exchange([request])
            lines += ["reply " + replies[-1], *self.file.read().splitlines()]
            if verb == "event":
                self.steps.append([])
        self.steps.append([])
        return replies


def of_driver(build: Build, has_small_caps: bool, play: Callable[[Driver], None]) -> Transcript:
    with tempfile.NamedTemporaryFile("r", encoding="utf-8", errors="backslashreplace") as file:
        driver = TranscribingDriver(build.programs / ("eligibility_driver" + "_small" * has_small_caps), file)
        try:
            play(driver)
        except Exception as error:  # a changed decision can break any assumption of a generator
            driver.steps[-1].append(f"{FAILURE}{error!r}")
        if status := driver.close():
            driver.steps.append([f"{FAILURE}the driver ended with status {status}"])
    yield from filter(None, driver.steps)


def of_ageing(build: Build, options: list[str], last_day: str | None) -> Transcript:
    """Play the organisation, to its end or to `last_day`. The transcript is streamed, because it is long."""
    reading, writing = os.pipe()
    process = subprocess.Popen(
        [build.programs / "ageing", *options],
        cwd=build.source,  # the path of the released policy differs between the builds
        env=dict(os.environ, TALLY_TRANSCRIPT=f"/dev/fd/{writing}"),
        pass_fds=[writing],
        stdout=subprocess.DEVNULL,
    )
    os.close(writing)
    with process, open(reading, encoding="utf-8", errors="backslashreplace") as pipe:
        try:
            step: Step = []
            for line in pipe:
                if step and line.startswith(REQUEST):
                    yield step
                    if step[0] == f"{REQUEST}end of day {last_day}":
                        return
                    step = []
                step.append(line.rstrip("\n"))
            if status := process.wait():
                step.append(f"{FAILURE}'ageing {' '.join(options)}' ended with status {status}")
            yield step
        finally:
            process.kill()
