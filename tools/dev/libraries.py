#!/usr/bin/env python3
"""libraries.py BUILD_DIR FILE: print the source packages of the libraries in FILE, for Debian's Static-Built-Using.

This module finds the third-party code in a file that Ninja has linked, such as bin/tally. It repeats the link with the
linker's trace, so it also sees the archives that the compiler adds. It changes nothing in BUILD_DIR. Code of unknown
origin ends the program with an error, because the notices and the SBOM must be complete.
"""

import json
import re
import shlex
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from platform import freedesktop_os_release
from urllib.parse import quote

# The trace of GNU ld has (ARCHIVE)MEMBER, and that of lld has ARCHIVE(MEMBER).
MEMBER = re.compile(r"^\((.+\.a)\).+$|^(.+\.a)\(.+\)$", re.MULTILINE)
SHARE = Path("/usr/share")
LLHTTP_FROM_PYPI = Path("/usr/local/share/llhttp")  # see tools/dev/install


@dataclass(frozen=True, order=True)
class Library:
    name: str
    version: str
    purl: str
    source: str = ""  # Debian's source package, as "NAME (= VERSION)"
    notice: str = ""  # the path of the licence, unless another library's notice or the built file includes it
    licence: str = ""  # the licence that an npm or Python manifest declares
    supplier: str = ""  # the distribution or the registry from which the build took the library


def output(*command: str | Path, cwd: Path | None = None) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{sys.argv[0]}: {command[0]} failed: {done.stderr.strip()}")
    return done.stdout


def distribution() -> tuple[str, str]:
    """The name and the version of this system, such as ("debian", "12")."""
    system = freedesktop_os_release()
    return system["ID"], system.get("VERSION_ID", "sid")


def debian_library(name: str, version: str, machine: str, source: str, source_version: str, notice: Path) -> Library:
    """The qualifier `upstream` has the form that Syft writes and Grype reads."""
    system, release = distribution()
    upstream = source if source_version == version else f"{source}@{source_version}"
    qualifiers = f"arch={machine}&distro={system}-{release}&upstream={quote(upstream, safe=':')}"
    purl = f"pkg:deb/{system}/{quote(name)}@{quote(version, safe=':')}?{qualifiers}"
    return Library(name, version, purl, f"{source} (= {source_version})", str(notice), supplier=system.capitalize())


@cache
def installed(package: str) -> Library:
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    name, version, machine, source, source_version = output("dpkg-query", "-W", "-f", fields, package).split()
    return debian_library(name, version, machine, source, source_version, SHARE / "doc" / name / "copyright")


def rebuilt(folder: Path, notice: str = "copyright") -> Library:
    """A library that is compiled from the Debian source package that the folder's file `origin` names."""
    name, version = (folder / "origin").read_text().split()
    return debian_library(name, version, "source", name, version, folder / notice)


def other_libgcc(archive: Path) -> Library:
    """The runtime library of a GCC that is not the system's. It is in a folder that has the name of its version."""
    version, licence = archive.parent.name, "GPL-3.0-or-later WITH GCC-exception-3.1"
    return Library("libgcc", version, f"pkg:generic/gcc@{version}", licence=licence, supplier="GNU")


def owners(files: set[Path]) -> set[Library]:
    """The installed packages that own the files. dpkg-query fails if a file has no owner."""
    lines = output("dpkg-query", "--search", *files).splitlines() if files else []
    return {installed(line.split(": ")[0]) for line in lines}


def linked_archives(build: Path, file: str) -> set[Path]:
    """The archives from which the linker takes at least one member."""
    steps = output("ninja", "-t", "commands", "-s", file, cwd=build).split(" && ")
    [link] = [words for words in map(shlex.split, steps) if "-o" in words]
    with tempfile.TemporaryDirectory() as folder:
        link[link.index("-o") + 1] = f"{folder}/linked"
        link = [re.sub("(--dependency-file=).*", rf"\1{folder}/inputs", word) for word in link]
        trace = output(*link, "-Wl,--strip-all,--trace,--trace", cwd=build)
    return {(build / (gnu or lld)).resolve() for gnu, lld in set(MEMBER.findall(trace))}


def compiled_libraries(build: Path, file: str) -> set[Library]:
    """The libraries that the build compiles from source."""
    commands = output("ninja", "-t", "commands", file, cwd=build)
    sources = {Path(name).resolve() for name in re.findall(r' -c "?(.+\.c)"?$', commands, re.MULTILINE)}
    found = owners({source for source in sources if source.is_relative_to(SHARE)})
    if any(source.is_relative_to(LLHTTP_FROM_PYPI) for source in sources):
        package, version = (LLHTTP_FROM_PYPI / "origin").read_text().split()[0].split("==")
        purl = f"pkg:pypi/{package}@{version}#vendor/llhttp"
        found.add(Library(f"{package}-llhttp", version, purl, notice=f"{LLHTTP_FROM_PYPI}/LICENSE", supplier="PyPI"))

    fetched = build / "sources"  # see tools/verifier/fetch
    names = {source.relative_to(fetched).parts[0] for source in sources if source.is_relative_to(fetched)}
    return found | {rebuilt(fetched / name, "debian/copyright") for name in names}


def console_libraries(build: Path) -> set[Library]:
    """The JavaScript libraries of tools/console.cmake. esbuild names each file of a bundle in a comment."""
    bundles = "".join(path.read_text(encoding="utf-8") for path in build.glob("console/packaged/*.js"))
    # On Debian 13, esbuild reaches some files through node_modules, which is a link to nodejs.
    names = re.findall(r"^// (?:nodejs|node_modules)/(\S+)$", bundles, re.MULTILINE)
    modules = {SHARE / "nodejs" / name for name in names}
    declared = set(map(Path, (build / "console/libraries.txt").read_text().splitlines()))
    found = owners({path.resolve() for path in modules | declared})

    # One Debian package can contain several npm packages.
    supplier = distribution()[0].capitalize()
    for manifest in {folder / "package.json" for module in modules for folder in module.parents}:
        match json.loads(manifest.read_bytes()) if manifest.exists() else None:
            case {"name": name, "version": version, **rest}:
                purl = f"pkg:npm/{quote(name)}@{quote(version)}"
                licence = declared_licence if isinstance(declared_licence := rest.get("license"), str) else ""
                found.add(Library(name, version, purl, licence=licence, supplier=supplier))
    return found


@cache
def embedded(build: Path, file: str) -> frozenset[Library]:
    """The libraries that have code in `file`, which is relative to `build`, apart from the C start-up code."""
    build = build.resolve()
    archives = linked_archives(build, file)
    foreign = {path for path in archives if not path.name.startswith(("libtally", "libc_nonshared"))}
    local = {path for path in foreign if path.with_name("origin").exists()}
    unpackaged = {path for path in foreign if path.name == "libgcc.a" and not path.is_relative_to("/usr/lib/gcc")}
    found = owners(foreign - local - unpackaged) | {rebuilt(path.parent) for path in local}
    found |= set(map(other_libgcc, unpackaged)) | compiled_libraries(build, file)
    if any(path.name == "libtally_cli.a" for path in archives):
        found |= console_libraries(build)
    return frozenset(found)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(", ".join(sorted({library.source for library in embedded(Path(sys.argv[1]), sys.argv[2])} - {""})))
