#!/usr/bin/env python3
"""analyze.py BUILD_DIR [COMMIT]: run clang-format on each C file and header of the project, clang-tidy and cppcheck on those that the
compilation database names, and the compiler on each header alone.

A file that passed is not looked at again, in no tree of this user, until it, a header of ours that it includes, the
compiler's command, or a tool or its settings change. Prints what the tools say about files that fail; exit status 1 if one does.

COMMIT is a commit that has passed, such as a release. A file is then also left out if neither it, nor a header that it includes,
nor one of SHARED_INPUTS has changed since that commit. Leave COMMIT out after a change to the tools or their options."""
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PASSED = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "tally" / "analysis"
KEPT_S = 30 * 24 * 3600
INCLUDE = re.compile(rb'^\s*#\s*include\s*[<"]([^>"]+)[>"]', re.M)
FOLDERS = [ROOT / name for name in ("lib", "lib/include", "node", "tools", "tools/tally", "tests")]
PUBLIC = ROOT / "lib/include/tally"
SETTINGS = (".clang-format", ".clang-tidy", "tests/.clang-tidy")
SHARED_INPUTS = (*SETTINGS, "proto/")
# Versions of clang-format disagree about layout. Every supported release has this one.
FORMAT = "clang-format-19"
# Left to the compilers and clang-tidy.
CPPCHECK_LEAVES = [
    "missingIncludeSystem",
    "unknownMacro",
    "uninitvar",  # takes writing through a pointer for reading
    "nullPointer",  # knows neither ASSERT nor Check
    "nullPointerOutOfMemory",  # cppcheck 2.17 reports the same under these names
    "nullPointerOutOfResources",
    "nullPointerArithmeticOutOfMemory",
    "ctunullpointerOutOfMemory",
    f"deallocuse:{ROOT}/tests/*",  # takes ck_assert_int_eq(fclose(file), 0) for a use after fclose
    "internalAstError",  # cannot parse `c ? (struct s){0} : x`
    "readdirCalled",  # readdir is safe on a directory stream of one's own
    "normalCheckLevelMaxBranches",  # a notice about the depth of analysis, which cppcheck 2.17 counts as a failure
]
CPPCHECK = ["cppcheck", "--quiet", "--std=c11", "--language=c", "--library=posix",
            "--enable=warning,performance,portability", "--inline-suppr", "--error-exitcode=1",
            "--template={file}:{line}: {severity}: {message} [{id}]",
            "-Dconstexpr=const", "-Dnullptr=NULL",  # cppcheck does not know C23
            "-D_GNU_SOURCE", "-D__x86_64__", '-DTALLY_VERSION=""']
CPPCHECK += [f"--suppress={name}" for name in CPPCHECK_LEAVES] + [f"-I{folder}" for folder in FOLDERS]

# The analyzer's budget per function. Of missing free()s and NULL checks at random places it finds 4 with it where ten times as
# much finds 5: ANALYZER_NODES=28000 looks deeper, by hand and without COMMIT.
TIDY = ["clang-tidy-22", "--quiet"] + [f"--extra-arg={word}" for word in (
    "-std=gnu23",  # CMake omits it for GCC, whose default it is
    "-D__builtin_c23_va_start(list,...)=__builtin_va_start(list,0)",  # the analyzer knows only the latter
    "-Xclang", "-analyzer-config", "-Xclang", "max-nodes=" + os.environ.get("ANALYZER_NODES", "3000"))]

# A header alone must be enough; a public one for C11 and C++11 as well.
ALONE = [word for folder in FOLDERS for word in ("-I", str(folder))]
ALONE += ["-fsyntax-only", "-Wall", "-Wextra", "-Werror", "-Wno-unused-function", "-D_GNU_SOURCE", '-DTALLY_VERSION=""']
GNU, STRICT = ["clang-22", "-std=gnu23", "-xc"], [["gcc", "-std=c11", "-pedantic", "-xc"], ["g++", "-std=c++11", "-xc++"]]


@functools.cache
def read(path):
    """Its digest, and the headers of ours that it includes."""
    text = path.read_bytes()
    found = []
    for name in INCLUDE.findall(text):
        candidates = (folder / os.fsdecode(name) for folder in [path.parent] + FOLDERS)
        found += [next((header for header in candidates if header.is_file()), None)]
    return hashlib.sha256(text).digest(), [header for header in found if header]


def inputs_of(path: pathlib.Path) -> set[pathlib.Path]:
    """The file, and the headers of ours that it includes directly or indirectly."""
    seen, todo = {path}, [path]
    while todo:
        new = set(read(todo.pop())[1]) - seen
        seen |= new
        todo += new
    return seen


def affected_since(commit: str, paths: list[pathlib.Path]) -> list[pathlib.Path]:
    """Those of the paths whose inputs differ from the commit's. All of them if this clone lacks the commit."""
    git = functools.partial(subprocess.run, cwd=ROOT, capture_output=True, text=True)
    differing = git(["git", "diff", "--name-only", "--no-renames", commit, "--"], check=False)
    untracked = git(["git", "ls-files", "--others", "--exclude-standard"], check=True)
    names = (differing.stdout + untracked.stdout).splitlines()
    if differing.returncode != 0 or any(name.startswith(SHARED_INPUTS) for name in names):
        return paths
    changed = {ROOT / name for name in names}
    return [path for path in paths if inputs_of(path) & changed]


def key_of(path, command, settings):
    """A hash of all that the tools' answer depends on."""
    digest = hashlib.sha256(settings + command.encode())
    for part in sorted(inputs_of(path)):
        digest.update(str(part.relative_to(ROOT)).encode() + b"\0" + read(part)[0])
    return digest.hexdigest()


def findings(text):
    """Each finding with the line it is about; not the path to it, which may be hundreds of lines."""
    kept, keep = [], False
    for line in text.splitlines():
        if re.match(r"\S+:\d+:.* note: ", line):
            keep = False
        elif re.match(r"\S+:\d+:.*(error|warning|performance|portability): ", line):
            keep = True
        if keep and not re.match(r"\d+ (warnings?|errors?)\b.*generated|Suppressed |Error while processing", line):
            kept.append(line)
    return kept


def badly_formatted(paths):
    """These paths if the layout of one of them is wrong, else none. To start clang-format takes longer than to check a file."""
    done = subprocess.run([FORMAT, "--dry-run", "-Werror", *paths], capture_output=True, check=False)
    return paths if done.returncode != 0 else []


def analyze(path, build, in_database, with_layout):
    """What the tools say about one file; empty when nothing."""
    commands = [[FORMAT, "--dry-run", "-Werror", str(path)]] if with_layout else []
    if path.suffix == ".h":
        compilers = [GNU] + (STRICT if path.parent == PUBLIC else [])
        commands += [words + ALONE + ["-isystem", f"{build}/proto", "-include", str(path), os.devnull] for words in compilers]
    elif in_database:
        commands += [TIDY + ["-p", str(build), str(path)], CPPCHECK + [str(path)]]
    said = []
    for command in commands:
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            text = (done.stdout + done.stderr).replace(f"{ROOT}/", "")
            said += findings(text) or [f"{command[0]} failed on {path}:\n{text}"]
    return "\n".join(said)


def main():
    build = pathlib.Path(sys.argv[1]).resolve()
    database = json.loads((build / "compile_commands.json").read_text())
    commands = {pathlib.Path(entry["file"]): entry["command"].replace(str(build), "").replace(str(ROOT), "")
                for entry in database}
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "*.c", "*.h"], cwd=ROOT, capture_output=True,
                            text=True, check=True).stdout.splitlines()
    paths = sorted({ROOT / name for name in listed if (ROOT / name).is_file()})
    settings = "\0".join(TIDY + CPPCHECK + ALONE).replace(str(ROOT), "").encode()
    settings += b"".join(subprocess.run([tool, "--version"], capture_output=True, check=True).stdout
                         for tool in (FORMAT, TIDY[0], "cppcheck", GNU[0], "gcc"))
    settings += b"".join((ROOT / path).read_bytes() for path in SETTINGS)
    PASSED.mkdir(parents=True, exist_ok=True)
    for old in PASSED.iterdir():
        if old.stat().st_mtime < time.time() - KEPT_S:
            old.unlink(missing_ok=True)
    affected = affected_since(sys.argv[2], paths) if sys.argv[2:] else paths
    todo = [(path, key) for path in affected for key in [key_of(path, commands.get(path, ""), settings)]
            if not (PASSED / key).exists()]
    todo.sort(key=lambda item: -item[0].stat().st_size)  # the longest first, so that the end is even

    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        batches = [[path for path, _ in todo[start:start + 50]] for start in range(0, len(todo), 50)]
        suspects = {path for batch in pool.map(badly_formatted, batches) for path in batch}
        results = pool.map(lambda item: analyze(item[0], build, item[0] in commands, item[0] in suspects), todo)
        for (path, key), said in zip(todo, results):
            if said:
                print(said, flush=True)
                failed += 1
            else:
                (PASSED / key).touch()
    print(f"{len(todo)} of {len(paths)} files looked at, {failed} with findings")
    return 1 if failed or not paths else 0


if __name__ == "__main__":
    sys.exit(main())
