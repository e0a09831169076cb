#!/usr/bin/env python3
"""go_module.py test|examples|lint|get: check the Go module in lib/go.

test      runs its tests, without cgo, against the built programs.
examples  runs the examples, which register, approve, check and revoke a version.
lint      runs gofmt, `go mod tidy`, `go vet` and staticcheck, and checks that `go generate` changes nothing.
get       follows docs/guides/go.md in an empty module: it fetches lib/go from a local Git repository, builds the page's
          first program without cgo, and runs it before and after a revocation.

The first use needs the Go module proxy.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import peer_cache

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.http_api import sandbox, serve, token
from support import SOURCE, check, good, run, until

MODULE = Path(SOURCE, "lib", "go")
STATICCHECK = "honnef.co/go/tools/cmd/staticcheck@v0.8.2"


def go_test(*selection: str) -> None:
    good("tally", "--version")  # without it, the Go tests would be skipped
    subprocess.run(["go", "test", "-count=1", "-vet=off", "-timeout=25m", *selection], cwd=MODULE, check=True)


def test() -> None:
    go_test("-skip=^Example", "./...")


def examples() -> None:
    go_test("-run=^Example", ".")
    go_test("./examples/...")


def generated(module: Path) -> dict[str, str]:
    """Return the generated files, without the line that names the version of protoc."""
    return {path.name: re.sub(r"// \tprotoc .*", "", path.read_text()) for path in module.glob("tallypb/*.pb.go")}


def check_generated() -> None:
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(Path(SOURCE, "proto"), Path(folder, "proto"))
        copy = shutil.copytree(MODULE, Path(folder, "lib", "go"))
        subprocess.run(["go", "generate", "./tallypb"], cwd=copy, check=True)
        check(generated(copy) == generated(MODULE), "run 'go generate ./tallypb' in lib/go")


def lint() -> None:
    unformatted = good("gofmt", "-l", str(MODULE)).out
    check(not unformatted, f"run gofmt -w on {unformatted}")
    subprocess.run(["go", "mod", "tidy", "-diff"], cwd=MODULE, check=True)
    subprocess.run(["go", "vet", "./..."], cwd=MODULE, check=True)
    subprocess.run([peer_cache.go_program(STATICCHECK), "./..."], cwd=MODULE, check=True)
    if shutil.which("protoc"):
        check_generated()


def isolate_downloads() -> None:
    """Let Go and Git read only local files, and keep the fetched module out of the user's cache."""
    downloads = Path(good("go", "env", "GOMODCACHE").out.strip(), "cache", "download")
    os.environ.update(GOPROXY=downloads.as_uri(), GOSUMDB="off", GOMODCACHE=str(Path("modules").resolve()))
    os.environ.update(GIT_CONFIG_GLOBAL=str(Path("gitconfig").resolve()), GIT_CONFIG_NOSYSTEM="1")
    os.environ["GOFLAGS"] += " -modcacherw"
    for setting in ("protocol.allow never", "protocol.file.allow always", "user.name t", "user.email t@tally.example"):
        good("git", "config", "--global", *setting.split())


def get() -> None:
    blocks = re.findall(r"```(\w+)\n(.*?)```", Path(SOURCE, "docs/guides/go.md").read_text(), re.DOTALL)
    first = dict(reversed(blocks))
    with sandbox():
        isolate_downloads()
        shutil.copytree(MODULE, "clone/lib/go")
        for line in ("init --initial-branch=main", "add .", "commit --message=copy"):
            good("git", *line.split(), cwd="clone")
        Path("empty").mkdir()
        Path("empty/main.go").write_text(first["go"])
        install = first["sh"].replace("file:///src/tally", Path("clone").resolve().as_uri())
        subprocess.run(["sh", "-ec", f"go mod init gate\n{install}go build"], cwd="empty", check=True)

        os.environ["TALLY_TOKEN"] = token("go", "gate")
        with serve("--tokens=tokens") as address:
            os.environ["TALLY_GATEWAY"] = f"http://{address}"
            check("model/assistant/version/1" in good("empty/gate", "live-adapter", "base").text, "no yes")
            good("tally", "revoke", "assistant/1", "--key=bob", "--with=carol", "--cause=safety")
            no = run("empty/gate", "live-adapter", "base")
            check(no.status == 1 and "revoked" in no.text, no.text)
        follow(first["go"], next(text for _, text in blocks if "client.Stopped(" in text))


def follow(program: str, loop: str) -> None:
    """The page's loop must report a version that was never approved, when only its base is revoked."""
    start = program[: program.index("\tanswer, err :=")]
    Path("empty/main.go").write_text(f"{start}log.Fatal(func() error {{\n{loop}return nil\n}}())\n}}\n")
    subprocess.run(["go", "build"], cwd="empty", check=True)
    good("tally", "register", "scorer/1", "--key=alice", "--base=tiny-llama", "adapter")
    os.environ["TALLY_TOKEN"] = token("registry", "full")
    with serve("--tokens=tokens") as address, Path("followed").open("w") as output:
        os.environ["TALLY_GATEWAY"] = f"http://{address}"
        with subprocess.Popen(["empty/gate"], stderr=output) as process:
            try:
                good("tally", "base", "status", "tiny-llama", "--status=revoked", "--key=alice", "--with=bob")
                until(lambda: "model/scorer/version/1 input_revoked" in Path("followed").read_text(), "the stop")
            finally:
                process.terminate()


if __name__ == "__main__":
    step = {"test": test, "examples": examples, "lint": lint, "get": get}.get(" ".join(sys.argv[1:]))
    if step is None:
        sys.exit(__doc__)
    peer_cache.use_go_module(MODULE)
    step()
