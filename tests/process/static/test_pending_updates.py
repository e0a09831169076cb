#!/usr/bin/env python3
"""Goal: a release is refused while a library has a pending update, even if old lists, a hold or a pin hide the update.

Method: the real apt gets a configuration of its own, with made-up installed packages and a mirror in a folder.
"""

import hashlib
import os
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, check, good, run

PENDING = f"{SOURCE}/tools/dev/pending-updates"


def stanza(name, version, more):
    return f"Package: {name}\nVersion: {version}\nArchitecture: all\n{more}\n\n"


def publish(suite, packages):
    folder = Path("mirror/dists", suite)
    text = "".join(stanza(name, version, f"Filename: {name}.deb\nSize: 1") for name, version in packages.items())
    (folder / "main/binary-all").mkdir(parents=True, exist_ok=True)
    (folder / "main/binary-all/Packages").write_text(text)
    digest = hashlib.sha256(text.encode()).hexdigest()
    (folder / "Release").write_text(
        f"Codename: {suite}\nDate: Wed, 01 Jan 2020 00:00:00 UTC\nArchitectures: all\nComponents: main\n"
        f"SHA256:\n {digest} {len(text)} main/binary-all/Packages\n"
    )
    return f"deb [trusted=yes arch=all] file:{Path('mirror').resolve()} {suite} main\n"


def offer(packages, suites=("x", "x-security")):
    """Make `suites` the sources of apt. The last one has the packages."""
    lines = [publish(suite, packages if suite == suites[-1] else {"editor": "1"}) for suite in suites]
    Path("etc/sources.list").write_text("".join(lines))


def configure_apt():
    here = Path.cwd()
    for name in ("apt.conf.d", "preferences.d", "sources.list.d"):
        Path("etc", name).mkdir(parents=True)
    Path("etc/preferences.d/pin").write_text("Package: libssl-dev\nPin: version 3.0.1\nPin-Priority: 1001\n")
    installed = stanza("libssl-dev", "3.0.1", "Status: hold ok installed")
    installed += stanza("zlib1g-dev", "1:1.2", "Status: install ok installed")
    Path("status").write_text(installed + stanza("editor", "1", "Status: install ok installed"))
    Path("apt.conf").write_text(f'Dir::Etc "{here}/etc";\nDir::State::Status "{here}/status";\n')
    os.environ["APT_CONFIG"] = f"{here}/apt.conf"


def check_verdicts():
    libraries = ["libssl-dev", "zlib1g-dev", "libabsent-dev"]
    offer({"libssl-dev": "3.0.1", "zlib1g-dev": "9", "libabsent-dev": "2", "editor": "2"})
    good(PENDING, *libraries)

    offer({"libssl-dev": "3.0.10", "zlib1g-dev": "1:1.2"})
    result = run(PENDING, *libraries)
    check(result.status == 1 and "libssl-dev 3.0.1 -> 3.0.10" in result.err, result.err)
    check(result.err.endswith("--only-upgrade libssl-dev\n"), result.err)

    for suite, absent in {"x": "security updates", "x-security": "the updates in point releases"}.items():
        offer({"libssl-dev": "3.0.1"}, [suite])
        result = run(PENDING, *libraries)
        check(result.status == 1 and f"no source of {absent}" in result.err, result.err)

    offer({"libssl-dev": "3.0.1"})
    shutil.rmtree("mirror")
    result = run(PENDING, *libraries)
    check(result.status == 1 and "cannot look for updates" in result.err, result.err)


def check_release():
    """cluster/release refuses before it builds. Its clone has only the files that it needs until then."""
    names = ["CMakeLists.txt", "tools/packaging/release", "tools/packaging/debian/control", "tools/dev/pending-updates"]
    names.append("tools/dev/toolchain.sh")
    for name in names:
        Path("clone", name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(Path(SOURCE, name), Path("clone", name))
    Path("clone/tools/dev/install").symlink_to(shutil.which("true"))
    git = ["git", "-C", "clone", "-c", "user.name=Test", "-c", "user.email=test@tally.example"]
    good(*git, "init")
    good(*git, "commit", "--allow-empty", "--no-gpg-sign", "--message=test")

    offer({"zlib1g-dev": "1:1.3"})
    result = run("clone/tools/packaging/release", "--unsigned", "release")
    check(result.status == 1 and "zlib1g-dev 1:1.2 -> 1:1.3" in result.err, result.err)
    result = run("clone/tools/packaging/release", "--reproduce=clone", "release")
    check(result.status == 1 and "not a release of this commit" in result.err, result.err)
    check(not Path("release").exists(), "a refused release left a folder")


if not shutil.which("apt-get"):
    print("skipped: this system has no apt")
    sys.exit(77)
with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    configure_apt()
    check_verdicts()
    check_release()
