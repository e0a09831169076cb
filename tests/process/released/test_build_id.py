#!/usr/bin/env python3
"""Goal: the programs identify their build, and never name a commit that they were not built from.

Method: lib/build_id.cmake runs alone in small source trees: a checkout, an archive and a plain copy, also inside an
unrelated repository. Then a cluster runs, and every place that shows a node's build must agree with `tallyd`."""

import os
import pathlib
import re
import shutil
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import SOURCE, Cluster, check, good

FILES = ".gitattributes", "lib/build_id.cmake"
CMAKE = shutil.which("cmake")


def git(tree, *arguments):
    settings = "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"
    return good("git", *settings, *arguments, cwd=tree).out.strip()


def commit(tree):
    """Commit all files, and return the first 12 digits of the commit."""
    git(tree, "add", ".")
    git(tree, "commit", "--allow-empty", "--message=change")
    return git(tree, "rev-parse", "HEAD")[:12]


def copy_source(tree):
    (tree / "lib").mkdir(parents=True)
    for name in FILES:
        shutil.copy(pathlib.Path(SOURCE, name), tree / name)
    (tree / "source.c").write_text("1")
    return tree


def expect(out, tree, build, *variables):
    good("env", *variables, CMAKE, "-DVERSION=1.2.3", f"-DOUT={out}", "-P", tree / "lib/build_id.cmake")
    check(f'"1.2.3+{build}"' in out.read_text(), f"{tree} {variables}: expected {build}, but got\n{out.read_text()}")


def checkout(out, tree):
    git(tree, "init")
    expect(out, tree, "unknown")
    first = commit(tree)
    expect(out, tree, first)

    os.utime(out, (1, 1))
    os.utime(tree / "source.c", (2, 2))
    (tree / "untracked").touch()
    expect(out, tree, first)
    check(out.stat().st_mtime == 1, "the file was written again, although the identifier is the same")

    (tree / "source.c").write_text("2")
    expect(out, tree, first + ".dirty")
    git(tree, "add", "source.c")
    expect(out, tree, first + ".dirty")
    second = commit(tree)
    expect(out, tree, first + ".dirty", "TALLY_KEEP_BUILD_ID=1")
    expect(out, tree, second)
    expect(out, tree, "unknown", "PATH=/nonexistent")

    link, worktree = tree.with_name("link"), tree.with_name("worktree")
    link.symlink_to(tree)
    expect(out, link, second)
    git(tree, "worktree", "add", "--detach", worktree, first)
    expect(out, worktree, first)
    return second


def unpack(tree, revision, target):
    target.mkdir()
    git(tree, "archive", "--output=../source.tar", revision)
    good("tar", "-xf", tree.parent / "source.tar", "-C", target)
    return target


def source_trees(folder):
    out, tree, other = folder / "build_id.c", copy_source(folder / "a checkout"), folder / "unrelated"
    head = checkout(out, tree)
    other.mkdir()
    git(other, "init")
    commit(other)
    hook = f"GIT_DIR={other}/.git"
    for parent in folder, other:
        archive, copy = unpack(tree, "HEAD", parent / "archive"), copy_source(parent / "copy")
        expect(out, archive, head)
        expect(out, copy, "unknown")
        expect(out, archive, head, "PATH=/nonexistent")
        expect(out, copy, "unknown", hook)
        expect(out, unpack(tree, "HEAD^{tree}", parent / "no-commit"), "unknown")
    expect(out, tree, head, hook)


def programs():
    """tally and tallyd may come from different build trees, so each is compared only with itself."""
    builds = {}
    for program in "tally", "tallyd":
        line = good(program, "version").out
        found = re.fullmatch(program + r" (\d+\.\d+\.\d+\+([0-9a-f]{12}(\.dirty)?|unknown))\n", line)
        check(found and good(program, "--version").out == line, f"{program} version: {line}")
        builds[program] = found[1]
    generated = pathlib.Path(shutil.which("tallyd")).resolve().parent.parent / "lib/build_id.c"
    check(f'"{builds["tallyd"]}"' in generated.read_text(), f"tallyd does not have the identifier in {generated}")
    check(builds["tally"].endswith("unknown") == builds["tallyd"].endswith("unknown"), f"the builds are {builds}")
    check(good("tally", "version", "--json").json()["version"] == builds["tally"], "tally version --json differs")

    build = builds["tallyd"]
    with Cluster() as cluster:
        cluster.wait()
        nodes = cluster.status()["nodes"]
        check([node["version"] for node in nodes] == [build] * 3, f"cluster status --json: {nodes}")
        text = cluster.tally("cluster", "status").out
        check(text.count(f" version {build}\n") == 3, f"cluster status:\n{text}")
        log = pathlib.Path(cluster.path("n1.log")).read_text()
        check(re.search(f"started .* version={re.escape(build)}\n", log), f"the log of n1:\n{log}")


def one_version():
    """Every program and chart shows the version that CMakeLists.txt defines."""
    source = pathlib.Path(SOURCE)
    version = re.search(r"project\(tally VERSION (\S+)", (source / "CMakeLists.txt").read_text())[1]
    scripts = [*source.glob("tools/signers/tally-signer-*"), source / "cluster/bootstrap", source / "cluster/observer"]
    for program in "tally", "tallyd", "tally-signer-pkcs11", *scripts:
        line = good(program, "--version").out
        check(line.split()[1].partition("+")[0] == version, f"{program} --version: {line}")
    for chart in "tally", "tally-gate":
        path = source / "cluster/charts" / chart / "Chart.yaml"
        found = re.findall(r"^(?:version|appVersion): (.*)", path.read_text(), re.MULTILINE)
        check(found == [version, version], f"set version and appVersion in {path} to {version}")


def main():
    for name in [name for name in os.environ if name.startswith("GIT_")]:
        del os.environ[name]
    with tempfile.TemporaryDirectory(prefix="tally-build-id-") as folder:
        source_trees(pathlib.Path(folder))
    programs()
    one_version()


main()
