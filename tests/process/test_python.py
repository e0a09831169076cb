#!/usr/bin/env python3
"""Goal: `pip install` of lib/python gives a package that records and gates on real nodes. Method: an sdist is made of it and installed;
then its own tests, types and style, with tools of an environment that is made once for all trees of this user. Without a package
registry nothing is tested, which is said.

`test_python.py mlflow` is for .ci/run: it starts a server of MLflow, whose packages take minutes to install.
`test_python.py litellm` is for .ci/run too: it starts a LiteLLM proxy, in a network namespace that has only loopback.
`test_python.py pipeline` runs only the test of recipes; TALLY_ADAPTERS sets its size."""
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import venv

from support import SOURCE, check, good

PACKAGE = pathlib.Path(SOURCE, "lib/python")
BUILD = pathlib.Path(os.environ.get("TALLY_BUILD_DIR") or os.path.join(SOURCE, "build"), "python")
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "tally")
PIP = ["-m", "pip", "--disable-pip-version-check", "install", "--quiet", "--no-compile"]
ISOLATED = ["unshare", "--net", "--map-root-user", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


def tools(requirements):
    """bin/ of an environment with these packages."""
    texts = [path.read_bytes() for path in sorted(requirements.parent.glob("requirements*.txt"))]
    key = hashlib.sha256(b"".join([requirements.name.encode(), sys.version.encode(), *texts])).hexdigest()
    folder = CACHE / ("python-" + key[:16])
    complete = folder / "complete"
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete.exists():
            venv.create(folder, with_pip=True)
            if subprocess.run([folder / "bin/python", *PIP, "--requirement", requirements], check=False).returncode != 0:
                print("skipped: pip cannot install %s; it may reach no package registry" % requirements.name)
                sys.exit(77)
            complete.touch()
    return folder / "bin"


def isolation() -> list[str]:
    """The words that run a command with only loopback. LiteLLM is never run without them."""
    if not shutil.which("unshare") or subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
        print("skipped: no network namespace can be created with unshare and ip")
        sys.exit(77)
    return ISOLATED


def main():
    with_server = sys.argv[1:]  # "litellm", "mlflow", "pipeline", "trainer", or none
    isolated = isolation() if with_server == ["litellm"] else []
    extra = [name for name in with_server if name != "pipeline"]
    programs = tools(PACKAGE / "tests" / ("-".join(["requirements", *extra]) + ".txt"))
    installed = BUILD / "installed"
    shutil.rmtree(installed, ignore_errors=True)
    sdist = BUILD / "sdist"  # unpacked in one place, so that only what changed is compiled
    shutil.rmtree(sdist, ignore_errors=True)
    good(programs / "python", "-m", "build", "--sdist", "--no-isolation", "--outdir", sdist, PACKAGE)
    [archive] = sdist.glob("*.tar.gz")
    shutil.unpack_archive(archive, sdist)
    settings = ("build-dir=%s" % (BUILD / "build"), "cmake.build-type=Debug")  # in half the time
    good(programs / "python", *PIP, "--no-build-isolation", *("--config-settings=" + setting for setting in settings),
         "--target", installed, str(archive).removesuffix(".tar.gz"), timeout=500)
    os.environ["PYTHONPATH"] = str(installed)
    good(programs / "ruff", "check", "--no-cache", PACKAGE)
    good(programs / "ruff", "format", "--no-cache", "--check", PACKAGE)
    good(programs / "mypy", "--cache-dir", BUILD / "mypy", "src", "declare.py", cwd=PACKAGE)
    files = [PACKAGE / "tests" / ("test_%s.py" % name) for name in with_server] or [PACKAGE / "tests"]
    if isolated:
        files = [PACKAGE / "tests/real_litellm/check_proxy.py"]
    tests = subprocess.run([*isolated, programs / "python", "-m", "pytest", "-q", "-p", "no:cacheprovider", *files], check=False)
    check(tests.returncode == 0, "the tests of lib/python")


main()
