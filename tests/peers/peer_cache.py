"""Install pinned third-party programs into a cache that the scripts in this folder share.

The cache is $TALLY_PEERS, or tally-peers in the user's cache folder. Each function exits with
status 77 (skipped) if a toolchain is missing or a registry cannot deliver a package. With CI=true, a
failed download of `go` fails the test instead, because lib/go is part of the product.
With TALLY_PEERS_PROGRESS=1, the downloads from PyPI, conda-forge and the Hub show their progress on standard error.
"""

import contextlib
import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

CACHE = Path(
    os.environ.get("TALLY_PEERS")
    or Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tally-peers"
)
GO = (1, 27, 5)
HTTPX = "httpx2==2.18.5"  # 2.19.0 fails with the long HF_HUB_ETAG_TIMEOUT that some proxies of the Hub need
MINIO = "minio-server=2025.01.20.14.49.07"


def skip(reason: str) -> NoReturn:
    """End the test as skipped."""
    sys.stdout.write(f"skipped: {reason}\n")
    sys.exit(77)


def _install(*words: str | Path, cwd: Path | None = None, **env: str) -> str:
    if shutil.which(words[0]) is None:
        skip(f"{words[0]} is not installed")
    done = subprocess.run(
        words, cwd=cwd, env=os.environ | env, capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        give_up = sys.exit if words[0] == "go" and os.environ.get("CI") == "true" else skip
        give_up(f"{' '.join(map(str, words))} failed:\n{done.stderr[-2000:]}")
    return done.stdout


def _download(*words: str | Path, **env: str) -> None:
    """Run an installer whose output only a person needs."""
    if not os.environ.get("TALLY_PEERS_PROGRESS") or shutil.which(words[0]) is None:
        _install(*words, cwd=None, **env)
    elif subprocess.run(words, env=os.environ | env, stdout=sys.stderr, check=False).returncode != 0:
        skip(f"{' '.join(map(str, words))} failed")


@contextlib.contextmanager
def _entry(*key: str) -> Iterator[Path]:
    """Lock the cache's folder for `key`."""
    folder = CACHE / hashlib.sha256("\n".join(key).encode()).hexdigest()[:16]
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield folder


def _unpack(folder: Path) -> None:
    """Replace the entry's tar.gz archive with the folder `files`, and mark the entry as complete."""
    archive = max(folder.glob("*.tar.gz"))
    (folder / "files").mkdir(exist_ok=True)
    _install("tar", "-xf", archive, "--strip-components=1", cwd=folder / "files")
    archive.unlink()
    (folder / "complete").touch()


def use_go() -> None:
    """Put a recent Go without cgo on PATH.

    Debian 12 has Go 1.19, which cannot switch toolchains, but can download one as a module.
    """
    version, system, machine = _install("go", "env", "GOVERSION", "GOHOSTOS", "GOHOSTARCH").splitlines()
    if tuple(map(int, re.findall(r"\d+", version)[:2])) < GO[:2]:
        toolchain = f"golang.org/toolchain@v0.0.1-go{'.'.join(map(str, GO))}.{system}-{machine}"
        with _entry(toolchain) as folder:
            root = folder / "go"
            if not (folder / "complete").exists():
                download = json.loads(_install("go", "mod", "download", "-json", toolchain, cwd=folder))
                _install("cp", "-rT", "--no-preserve=mode", download["Dir"], root)
                _install("chmod", "-R", "+x", root / "bin", root / "pkg" / "tool")
                for hidden in list(root.rglob("_go.mod")):  # a module cannot contain further go.mod files
                    hidden.rename(hidden.with_name("go.mod"))
                (folder / "complete").touch()
        os.environ.update(GOROOT=str(root), PATH=f"{root / 'bin'}:{os.environ['PATH']}")
    # The first use compiles the standard library, which is faster without debugging data and with rarer collections.
    flags = "-trimpath -buildvcs=false -gcflags=all=-dwarf=false"
    os.environ.update(CGO_ENABLED="0", GOFLAGS=flags, GOGC="400", GOTOOLCHAIN="local")


def use_go_module(source: Path) -> None:
    """Put a recent Go on PATH, and download what a module of this repository needs."""
    use_go()
    _install("go", "mod", "download", cwd=source)


def go_program(package: str) -> Path:
    """Return the program that `go install PATH@VERSION` builds."""
    with _entry(package) as folder:
        program = folder / package.split("@", maxsplit=1)[0].rsplit("/", 1)[1]
        if not program.exists():
            _install("go", "install", package, GOBIN=str(folder))
        return program


def go_module(source: Path) -> Path:
    """Return the program of a Go module in this repository. A compile error is a failure."""
    use_go_module(source)
    with _entry(*(path.read_text() for path in sorted(source.iterdir()))) as folder:
        program = folder / source.name
        if not program.exists():
            subprocess.run(["go", "build", "-o", program, "."], cwd=source, check=True)
        return program


def python_packages(*requirements: str) -> Path:
    """Return the bin folder of an environment of the running Python with these `NAME==VERSION` packages."""
    with _entry(*requirements) as folder:
        programs = folder / "venv" / "bin"
        if not (folder / "complete").exists():
            _install(sys.executable, "-m", "venv", "--clear", programs.parent)
            _download(programs / "pip", "install", *requirements)
            (folder / "complete").touch()
        return programs


def python_source(name: str, version: str) -> Path:
    """Return the unpacked source package of a project on PyPI. pip prepares its metadata, but compiles nothing."""
    pip = python_packages("pip==26.3.1") / "pip"
    with _entry("source", name, version) as folder:
        if not (folder / "complete").exists():
            _download(pip, "download", "--no-deps", f"--no-binary={name}", f"--dest={folder}", f"{name}=={version}")
            _unpack(folder)
        return folder / "files"


def npm_package(requirement: str) -> Path:
    """Return the folder with the programs of the package `NAME@VERSION`. Skip if Node.js is too old for it."""
    with _entry("npm", requirement) as folder:
        if not (folder / "complete").exists():
            options = ("--engine-strict", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier")
            _install("npm", "install", f"--prefix={folder}", *options, requirement)
            (folder / "complete").touch()
        return folder / "node_modules" / ".bin"


def conda_package(*requirements: str, from_pypi: tuple[str, ...] = ()) -> Path:
    """Return the bin folder of an environment with these packages of conda-forge, to which pip adds `from_pypi`."""
    with _entry(*requirements, *from_pypi) as folder:
        if not (folder / "complete").exists():
            channel = ("--override-channels", "--channel=conda-forge")
            _download("micromamba", "create", "--yes", f"--prefix={folder / 'env'}", *channel, *requirements)
            if from_pypi:
                _download(folder / "env/bin/python", "-m", "pip", "install", *from_pypi, PYTHONNOUSERSITE="1")
            (folder / "complete").touch()
        return folder / "env" / "bin"


def debian_package(name: str) -> Path:
    """Return the bin folder of a Debian package, which is only unpacked so that no service starts."""
    with _entry("debian", name) as folder:
        if not (folder / "complete").exists():
            _install("apt-get", "download", name, cwd=folder)
            _install("dpkg", "--extract", max(folder.glob("*.deb")), folder)
            (folder / "complete").touch()
        return folder / "usr" / "bin"


def generated_file(script: Path, *requirements: str) -> Path:
    """Return the file that `python SCRIPT FILE` writes, with these packages."""
    python = python_packages(*requirements) / "python"
    with _entry(script.read_text(), *requirements) as folder:
        if not (folder / "file").exists():
            _download(python, script, folder / "partial", HF_HUB_DISABLE_TELEMETRY="1")
            (folder / "partial").rename(folder / "file")
        return folder / "file"


def maven_archive(artifact: str) -> Path:
    """Return the unpacked tar.gz archive `GROUP:NAME:VERSION` from Maven Central."""
    with _entry("maven", artifact) as folder:
        if not (folder / "complete").exists():
            goal = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy"
            _install("mvn", "-B", goal, f"-Dartifact={artifact}:tar.gz", f"-DoutputDirectory={folder}", cwd=folder)
            _unpack(folder)
        return folder / "files"
