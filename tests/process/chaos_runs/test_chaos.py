#!/usr/bin/env python3
"""Goal: every kind of fault of tests/process/chaos, once, with a violation of nothing. Method: the chaos runner
with no time for combined faults; the seed is fixed, so a failure is looked for with the same draws."""
import subprocess
import sys
from pathlib import Path

RUNNER = Path(__file__).resolve().parents[1] / "chaos"
sys.exit(subprocess.run([RUNNER, "--minutes=0", "--clients=2", "--seed=20", "--appends-only"], check=False).returncode)
