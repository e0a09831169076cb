"""Cached Python environments, and the installation of lib/python for them.

The environments are shared by all checkouts of a user. A function exits with status 77 (skipped) if the machine lacks
what it needs.
"""

import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from support import BIN, SOURCE, good

PACKAGE = Path(SOURCE, "lib/python")
TESTS = PACKAGE / "tests"
BUILD = Path(BIN).resolve().parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "tally")
PIP = ["-m", "pip", "--disable-pip-version-check", "install", "--quiet", "--no-compile"]
ISOLATED = ["unshare", "--net", "--map-root-user", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
PIN = re.compile(r"^(litellm\[proxy\]|mlflow-skinny)==.*", re.MULTILINE)
LITELLM_PYTHON = "python" + Path(SOURCE, ".python-version").read_text().strip()  # LiteLLM has no build for 3.15


def tools(requirements: Path, release: str = "") -> Path:
    """Return the bin folder of an environment. `release` replaces the pinned one of LiteLLM or MLflow."""
    python = LITELLM_PYTHON if requirements.name == "requirements-litellm.txt" else sys.executable
    version = good(python, "-VV").out
    texts = [path.read_bytes() for path in sorted(requirements.parent.glob("requirements*.txt"))]
    key = hashlib.sha256(b"".join([requirements.name.encode(), version.encode(), *texts, release.encode()]))
    folder = CACHE / f"python-{key.hexdigest()[:16]}"
    complete = folder / "complete"
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete.exists():
            good(python, "-m", "venv", folder)
            text = PIN.sub(rf"\1=={release}", requirements.read_text()) if release else requirements.read_text()
            words = [folder / "bin/python", *PIP, *re.sub("#.*", "", text).split()]
            if subprocess.run(words, cwd=requirements.parent, check=False).returncode != 0:
                sys.stdout.write(f"skipped: pip cannot install {requirements.name}; it may reach no package registry\n")
                sys.exit(77)
            complete.touch()
    return folder / "bin"


def isolation() -> list[str]:
    """Return the words that run a command with only loopback. LiteLLM is never run without them."""
    if not shutil.which("unshare") or subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
        sys.stdout.write("skipped: no network namespace can be created with unshare and ip\n")
        sys.exit(77)
    return ISOLATED


def install(programs: Path, source: Path | str, folder: Path, *settings: str) -> None:
    """Install the package below this folder, and let later commands import it."""
    target = folder / "installed"
    shutil.rmtree(target, ignore_errors=True)
    settings = (f"build-dir={folder / 'build'}", "cmake.build-type=Debug", *settings)  # in half the time
    options = [f"--config-settings={each}" for each in settings]
    good(programs / "python", *PIP, "--no-build-isolation", *options, "--target", target, source, timeout=900)
    os.environ["PYTHONPATH"] = str(target)
    os.environ["PATH"] = f"{target / 'bin'}:{os.environ['PATH']}"
