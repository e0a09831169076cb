#!/usr/bin/env python3
"""Goal: the wheel of cluster/wheel installs without a compiler, and gives the programs, the package and their licences.

Method: the script builds and packages Tally. The wheel is installed in a new virtual environment, whose folder is
then the whole PATH, and a sandbox runs from it. readelf checks the tag, independently of auditwheel.
"""

import platform
import re
import sys
import tempfile
import venv
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner.release import approve, ledger
from support import SOURCE, check, good, run

SKIPPED = 77
GLIBC = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
LIBRARIES = "curl cjose event expat jansson llhttp markdown-it nng popt protobuf-c sodium sqlite3 ssl utf8proc yaml"
LIBRARIES += " zlib zstd"
NODE_LIBRARIES = "bz2 lz4 rocksdb snappy stdc++"
ASK = "import tally_ledger; print(tally_ledger.connect().check('kept', environment='live').approved)"


def check_tag(wheel: Path, files: list[Path]) -> None:
    """The files need only glibc, and the tag names the newest version that one of them needs."""
    text = good("readelf", "--wide", "--dynamic", "--version-info", *files).out
    needed = set(re.findall(r"\(NEEDED\).*\[(.*)\]", text))
    check(needed <= GLIBC, f"the wheel needs {needed - GLIBC}")
    newest = max(map(int, re.findall(r"GLIBC_2\.(\d+)", text)))
    check(f"-cp310-abi3-manylinux_2_{newest}_" in wheel.name, f"{wheel.name} needs glibc 2.{newest}")
    if platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm":
        check(newest <= 34, f"the wheel needs glibc 2.{newest}, which RHEL 9 lacks")


def check_licences(folder: Path) -> None:
    """Each library has a notice, and the texts to which the notices refer are there."""
    names = [path.name for path in folder.glob("*.copyright")]
    for library in LIBRARIES.split() + NODE_LIBRARIES.split():
        check(any(library in name for name in names), f"{library} has no notice among {names}")
    check(not any("mbedtls" in name for name in names), "the wheel contains Mbed TLS")
    check((folder / "common-licenses/Apache-2.0").is_file(), "OpenSSL's licence is missing")


def check_use(programs: Path) -> None:
    """Both parts answer, and `tally import` finds the importer of its environment without PATH."""
    with ledger(nodes=1):
        approve("kept")
        alone = ["env", "--unset=PYTHONPATH", f"PATH={programs}"]
        answer = good(*alone, "tally", "check", "--json", "--environment=live", "--timeout=100", "kept").json()
        check(answer["approved"] and answer["verified"], f"the command answers {answer}")
        check(good(*alone, "python", "-c", ASK).out == "True\n", "the package does not answer yes")
        Path("models/scorer/1").mkdir(parents=True)
        Path("models/scorer/1/model.onnx").write_text("weights")
        good("env", "--unset=PYTHONPATH", "PATH=/absent", programs / "tally", "import", "--from=models", "plan.csv")
        check("scorer/1" in Path("plan.csv").read_text(), "the plan lacks the version")


def check_sandbox(programs: Path, folder: str) -> None:
    """`tally` finds the wheel's node without PATH, and that node records a version."""
    script = """set -e
        eval "$("$0" sandbox start)"
        trap '"$0" sandbox stop' EXIT
        "$0" register scorer/1 --base=tiny-llama adapter"""
    good("env", "-i", "PATH=/absent", f"TMPDIR={folder}", "/bin/sh", "-c", script, programs / "tally")


def main() -> None:
    """Skip the test where pip reaches no package registry."""
    with tempfile.TemporaryDirectory() as folder:
        environment = Path(folder, "an environment")
        programs = environment / "bin"
        venv.create(environment, with_pip=True)
        install = ["env", f"PATH={programs}", "python", "-m", "pip", "install", "--no-compile", "--only-binary=:all:"]
        if run(*install, "cffi").status != 0:
            print("skipped: pip cannot install cffi; it may reach no package registry")
            sys.exit(SKIPPED)
        built = good(f"{SOURCE}/cluster/wheel", Path(folder, "the wheel"), timeout=900)
        wheel = Path(built.out.removesuffix("\n"))
        good(*install, "--no-index", wheel)
        [packages] = environment.glob("lib/*/site-packages")
        check_tag(wheel, [programs / "tally", programs / "tallyd", packages / "tally_ledger/_tally.abi3.so"])
        [licences] = packages.glob("tally_ledger-*.dist-info/licenses")
        check_licences(licences)
        check_sandbox(programs, folder)
        check_use(programs)


main()
