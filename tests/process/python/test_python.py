#!/usr/bin/env python3
"""Goal: `pip install` of lib/python gives a package that records and gates on real nodes. Method: it is installed with the libtally.a
of the build, and the tests of its main parts run, with tools of an environment that is made once for all trees of this user. Without a package
registry nothing is tested, which is said.

`test_python.py rest` runs the tests of the other parts, and `test_python.py lint` checks the types and the style.
`test_python.py sdist` installs an sdist instead, which compiles libtally, and runs the tests of both groups of parts.
`test_python.py mlflow` starts a server of MLflow, whose packages take minutes to install.
`test_python.py scrambled` repeats the tests of typed fields with programs and a library that scramble their sentences. It needs MLflow too.
`test_python.py litellm` starts a LiteLLM proxy, in a network namespace that has only loopback.
A second argument to either, such as 3.19.0, selects another release than the pinned one.
`test_python.py locations` starts MinIO and a Docker registry in such a namespace, and `test_python.py hub` reads the Hugging Face Hub.
`test_python.py import` also saves a plan with LibreOffice, which the other forms never start.
`test_python.py pipeline` runs only the test of recipes; TALLY_ADAPTERS sets its size."""
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from python_environments import BUILD, PACKAGE, TESTS, install, isolation, tools
from support import SOURCE, check, good

MAIN_PARTS = ["test_%s.py" % name for name in (
    "contexts", "fields", "files", "gate", "gate_context", "import_plan", "import_registry", "ledger", "litellm", "loaded", "modes", "offline", "once", "transformers", "truth", "vllm", "watch")]
WITH_OWN_PACKAGES = ["test_mlflow.py", "test_mlflow_fields.py", "test_mlflow_modes.py", "test_reports.py", "test_trainer.py"]
FILES = {"package": MAIN_PARTS, "litellm": ["real_litellm/check_proxy.py"]}
FILES["rest"] = sorted({path.name for path in TESTS.glob("test_*.py")} - {*MAIN_PARTS, *WITH_OWN_PACKAGES})
FILES["sdist"] = MAIN_PARTS + FILES["rest"]
FILES["mlflow"] = ["test_modes.py", "test_mlflow_modes.py", "test_mlflow_fields.py", "test_mlflow.py", "test_reports.py",
                   "real_mlflow/check_registries.py"]
FILES["scrambled"] = ["test_fields.py", "test_mlflow_fields.py"]
LOCATIONS = {"locations": ["real_locations/check_servers.py"], "hub": ["real_locations/check_hub.py"]}


def install_servers() -> None:
    """Put the programs that hold and fill locations on the PATH."""
    sys.path.append(os.path.join(SOURCE, "tests/peers"))
    from peer_cache import MINIO, conda_package, debian_package
    folders = conda_package(MINIO), conda_package("oras=1.2.3"), debian_package("docker-registry")
    os.environ["PATH"] = os.pathsep.join([os.environ["PATH"], *map(str, folders)])


def make_sdist(programs, folder):
    """Return the unpacked sdist. It is always in the same place, so that only what changed is compiled."""
    shutil.rmtree(folder, ignore_errors=True)
    good(programs / "python", "-m", "build", "--sdist", "--no-isolation", "--outdir", folder, PACKAGE)
    [archive] = folder.glob("*.tar.gz")
    shutil.unpack_archive(archive, folder)
    return str(archive).removesuffix(".tar.gz")


def lint() -> None:
    programs = tools(TESTS / "requirements-sdist.txt")
    good(programs / "ruff", "check", "--no-cache", PACKAGE)
    good(programs / "ruff", "format", "--no-cache", "--check", PACKAGE)
    good(programs / "mypy", "--cache-dir", BUILD / "python/mypy", "src", "declare.py", "tests/typed_calls.py",
         cwd=PACKAGE, timeout=600)


def main():
    part = sys.argv[1] if len(sys.argv) > 1 else "package"
    if part == "lint":
        lint()
        return
    isolated = isolation() if part in ("litellm", "locations") else []
    if part == "locations":
        install_servers()
    is_plain = part in ("import", "contexts", "one_address", "package", "pipeline", "rest")
    requirements = "requirements.txt" if is_plain else "requirements-%s.txt" % part
    if part == "scrambled":
        requirements = "requirements-mlflow.txt"
        os.environ.update(TALLY_BIN_DIR=str(BUILD / "scrambled/bin"), TALLY_ARCHIVE=str(BUILD / "scrambled/lib/libtally.a"))
    programs = tools(TESTS / ("real_locations/requirements.txt" if part in LOCATIONS else requirements), *sys.argv[2:])
    folder = BUILD / "python" / part
    if part == "sdist":
        install(programs, make_sdist(programs, folder / "source"), folder)
    else:
        install(programs, PACKAGE, folder, "cmake.define.TALLY_ARCHIVE=" + os.environ.get("TALLY_ARCHIVE", ""))
    os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"
    files = (FILES | LOCATIONS).get(part, ["test_%s.py" % part])
    pytest = [*isolated, programs / "python", "-m", "pytest", "-q", "-p", "no:cacheprovider"]
    if part != "import":
        pytest += ["-k", "not libreoffice"]
    tests = subprocess.run([*pytest, *(TESTS / name for name in files)], check=False)
    check(tests.returncode == 0, "the tests of lib/python")


main()
