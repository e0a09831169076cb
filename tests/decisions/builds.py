"""Builds the test programs of the checkout and of release 0.6.0."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

from transcripts import Build

ROOT = Path(__file__).resolve().parents[2]
COMMIT = "0e242226f1004e2bb371e7c855b6765cc8d03960"
PATCH = ROOT / "tests/decisions/0.6.0.patch"
FOLDER = "build/decisions/0.6.0"
PROGRAMS = ("eligibility_driver", "eligibility_driver_small", "ageing")


def build(source: Path, targets: tuple[str, ...] = PROGRAMS) -> Build:
    settings = ("-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DTALLY_TESTS=ON")
    if subprocess.call(["tools/dev/build", "build/release", *settings, "--", *targets], cwd=source, stdout=sys.stderr):
        sys.exit(f"decisions: the build in {source} failed")
    return Build(source / "build/release/bin")


def checkout() -> Build:
    """Return the programs in TALLY_BIN_DIR if that is set, and otherwise update build/release."""
    if not (folder := os.environ.get("TALLY_BIN_DIR")):
        return build(ROOT)
    for name in PROGRAMS:
        if not Path(folder, name).exists():
            sys.exit(f"decisions: {folder} has no program {name}; build that target, or unset TALLY_BIN_DIR")
    return Build(Path(folder).resolve())


def extract_release() -> None:
    archive = subprocess.run(["git", "archive", COMMIT], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode != 0:
        sys.exit(f"decisions: cannot read commit {COMMIT} (0.6.0); use a clone with the full history, or --sample")
    shutil.rmtree(ROOT / FOLDER, ignore_errors=True)
    (ROOT / FOLDER).mkdir(parents=True)
    subprocess.run(["tar", "-x", "-C", ROOT / FOLDER], input=archive.stdout, check=True)
    only_tests = f"--include={FOLDER}/tests/*"
    subprocess.run(["git", "apply", f"--directory={FOLDER}", only_tests, PATCH], cwd=ROOT, check=True)


def release(targets: tuple[str, ...] = PROGRAMS) -> Build:
    """Build 0.6.0 from its own sources. The patch adds the transcript to its test programs."""
    stamp, wanted = ROOT / FOLDER / "extracted", COMMIT.encode() + PATCH.read_bytes()
    if not stamp.exists() or stamp.read_bytes() != wanted:
        extract_release()
        stamp.write_bytes(wanted)
    return build(ROOT / FOLDER, targets)
