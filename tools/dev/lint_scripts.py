#!/usr/bin/env python3
"""lint_scripts.py [FILE...]: lint the project's Python, shell and JavaScript files.

Python gets ruff, and mypy --strict unless it is a test. Shell scripts get shellcheck. Modules of
the console get ESLint and tsc --checkJs. Without arguments it checks every such file except those
in linters/older-files.txt and lib/python, which tests/process/python/test_python.py checks.

The pinned tools are installed on first use, under ~/.cache/tally. The exit status is 1 if a tool
has a finding.
"""

import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SETTINGS = ROOT / "tools/dev/linters"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "tally")
Command = Sequence[str | Path]


def language_of(path: Path) -> str | None:
    if path.suffix:
        return {".py": "python", ".sh": "shell", ".js": "javascript"}.get(path.suffix)
    with path.open("rb") as file:
        found = re.match(rb"#!.*\b(python3|bash|sh)\b", file.readline(200))
    return None if not found else "python" if found[1] == b"python3" else "shell"


def project_files() -> list[Path]:
    older = set((SETTINGS / "older-files.txt").read_text().splitlines())
    listed = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, text=True)
    names = set(listed.splitlines()) - older
    skipped = ("lib/python/", "tests/fuzz/corpus/", "tools/dev/linters/")
    paths = [ROOT / name for name in sorted(names) if not name.startswith(skipped)]
    return [path for path in paths if path.is_file() and not path.is_symlink()]  # a link's target is listed itself


def installed(settings: list[str], install: Callable[[Path], list[Command]]) -> Path:
    """A directory with copies of the settings files, in which the install commands have run."""
    digest = hashlib.sha256(b"".join((SETTINGS / name).read_bytes() for name in settings) + sys.version.encode())
    folder = CACHE / f"linters-{digest.hexdigest()[:16]}"
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "complete").exists():
            for name in settings:
                shutil.copy(SETTINGS / name, folder)
            for command in install(folder):
                if subprocess.run(command, cwd=folder, check=False).returncode != 0:
                    sys.exit(f"cannot install the tools of {SETTINGS / settings[0]}; see the error above")
            (folder / "complete").touch()
    return folder


def findings_of(command: Command, cwd: Path = ROOT) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else done.stdout + done.stderr or f"{command[0]} failed\n"


def lint_python(files: list[Path]) -> str:
    def install(folder: Path) -> list[Command]:
        pip = [str(folder / "bin/pip"), "--disable-pip-version-check", "install", "--quiet"]
        pip.append("--force-reinstall")  # an interrupted run can leave a package without its programs
        return [[sys.executable, "-m", "venv", folder], [*pip, "--requirement", "requirements.txt"]]

    folder = installed(["requirements.txt"], install)
    ruff: Command = [folder / "bin/ruff", "check", "--no-cache", "--config", SETTINGS / "ruff.toml"]
    mypy: Command = [folder / "bin/mypy", "--strict", "--scripts-are-modules", "--cache-dir", folder / "mypy"]
    os.environ["MYPYPATH"] = str(ROOT / "tools/dev")  # the verifier's build imports libraries.py
    findings = ""
    for parent in sorted({path.parent for path in files}):  # a script imports its neighbours
        neighbours = [path for path in files if path.parent == parent]
        findings += findings_of([*ruff, *neighbours], parent)
        if not parent.is_relative_to(ROOT / "tests"):
            findings += findings_of([*mypy, *neighbours])
    return findings


def lint_shell(files: list[Path]) -> str:
    return findings_of(["shellcheck", *files])


def lint_javascript(files: list[Path]) -> str:
    def install(_: Path) -> list[Command]:
        if not shutil.which("npm"):
            sys.exit("the JavaScript linters need npm; install Node.js 26 or newer")
        options = ["--engine-strict", "--loglevel=error", "--ignore-scripts", "--no-audit", "--no-fund"]
        return [["npm", "install", *options]]

    folder = installed(["package.json", "eslint.config.js"], install)
    programs = folder / "node_modules/.bin"
    top = Path(os.path.commonpath([path.parent for path in files]))
    names = [str(path.relative_to(top)) for path in files]
    options = "--allowJs --checkJs --noEmit --strict --target es2022 --module es2022".split()
    findings = findings_of([programs / "eslint", "--config", folder / "eslint.config.js", *names], top)
    types = findings_of([programs / "tsc", *options, *names], top)
    # tsc also reports on the older modules that these import.
    checked = "|".join(map(re.escape, names))
    return findings + re.sub(rf"(?m)^(?!(?:{checked})\()\S+\.js\(\d+,\d+\): .*\n(?: .*\n)*", "", types)


def main(arguments: list[str]) -> int:
    if any(argument.startswith("-") for argument in arguments):
        sys.exit(__doc__)
    paths = [Path(argument).resolve() for argument in arguments] or project_files()
    findings, count = "", 0
    for language, lint in ("python", lint_python), ("shell", lint_shell), ("javascript", lint_javascript):
        files = [path for path in paths if language_of(path) == language]
        count += len(files)
        findings += lint(files) if files else ""
    print(f"{findings}{count} scripts checked")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
