"""Builds the test programs of the checkout and of the last release."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

from transcripts import Build

ROOT = Path(__file__).resolve().parents[2]
RELEASE, COMMIT = "0.8.0", "2e90fe5e7636d9dbd8cd489f4118d434b9b49755"
LEVEL = 8  # the release's newest feature level
AT_RELEASED_LEVEL = (f"--level={LEVEL}",)  # the options with which `ageing` ends there
FOLDER = ROOT / "build/decisions" / RELEASE
PROGRAMS = ("eligibility_driver", "eligibility_driver_small", "ageing")


def build(source: Path, targets: tuple[str, ...] = PROGRAMS) -> Build:
    settings = ["-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DTALLY_TESTS=ON"]
    if source != ROOT:  # a release cannot be corrected for the warnings of a later compiler
        settings.append("-DCMAKE_C_FLAGS=-w")
    if subprocess.call(["tools/dev/build", "build/release", *settings, "--", *targets], cwd=source, stdout=sys.stderr):
        sys.exit(f"decisions: the build in {source} failed")
    return Build(source / "build/release/bin", source)


def checkout() -> Build:
    """Return the programs in TALLY_BIN_DIR if that is set, and otherwise update build/release."""
    if not (folder := os.environ.get("TALLY_BIN_DIR")):
        return build(ROOT)
    for name in PROGRAMS:
        if not Path(folder, name).exists():
            sys.exit(f"decisions: {folder} has no program {name}; build that target, or unset TALLY_BIN_DIR")
    return Build(Path(folder).resolve(), ROOT)


def extract_release() -> None:
    archive = subprocess.run(["git", "archive", COMMIT], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode != 0:
        sys.exit(f"decisions: cannot read commit {COMMIT} ({RELEASE}); use a clone with the full history, or --sample")
    shutil.rmtree(FOLDER, ignore_errors=True)
    FOLDER.mkdir(parents=True)
    subprocess.run(["tar", "-x", "-C", FOLDER], input=archive.stdout, check=True)


def release(targets: tuple[str, ...] = PROGRAMS) -> Build:
    """Build the last release from its own sources."""
    stamp = FOLDER / "extracted"
    if not stamp.exists() or stamp.read_text() != COMMIT:
        extract_release()
        stamp.write_text(COMMIT)
    return build(FOLDER, targets)
