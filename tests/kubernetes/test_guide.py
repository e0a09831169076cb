#!/usr/bin/env python3
"""Goal: docs/guides/kubernetes.md leads from an empty cluster to a revoked Pod in at most ten commands.

Method: the commands run as they are written, in the lab and against a sandbox, with the observer on its real schedule.
"""

import os
import re
import shutil
import time
from pathlib import Path

import kube  # sets the path of the other imports

# isort: split
from runner.http_api import sandbox
from support import SOURCE, check, good

from gate_world import load_images, record

GUIDE = Path(SOURCE, "docs/guides/kubernetes.md")
# A reader needs longer to save the manifest than the API server needs to load the policies. This kubectl waits instead.
KUBECTL = """#!/bin/sh
if [ "$1" = apply ]; then
    timeout 60 sh -c 'until "$0" create --dry-run=server -f scorer.yaml -o yaml | grep -q tally-gate
                      do :; done' {real} 2>/dev/null
fi
exec {real} "$@"
"""


def load_own_images():
    """The reader's images. The server ends on SIGTERM."""
    for name, folders in ("scorer-files", {"adapter": "model", "base": "base"}), ("server", {}):
        root = shutil.copytree(Path(os.environ["LAB_STATE"], "busybox"), f"image-{name}", symlinks=True)
        for source, target in folders.items():
            shutil.copytree(source, f"{root}/files/{target}")
        script = "trap exit TERM; sleep 9999 & wait"
        good("lab-image", name, root, "--config.cmd=sh", "--config.cmd=-c", f"--config.cmd={script}")
        good("ctr", "-n", "k8s.io", "images", "tag", f"localhost/{name}:1", f"registry.example/{name}:1")


def main():
    kube.enter_lab()
    text = GUIDE.read_text(encoding="utf-8")
    check(len(re.findall(r"(?m)^\$ ", text)) <= 10, "the guide has more than ten commands")
    with sandbox():
        record("alice", "register --model=scorer --version=1 --base=base/tiny-llama adapter")
        record("alice", "request --version=scorer/1 --environment=production")
        os.environ["IMAGE"], os.environ["OBSERVER_IMAGE"] = load_images()
        load_own_images()
        Path("scorer.yaml").write_text(re.search(r"(?s)```yaml\n(.*?)```", text)[1], encoding="utf-8")
        Path("cluster").symlink_to(f"{SOURCE}/cluster")
        Path("bin").mkdir()
        Path("bin/kubectl").write_text(KUBECTL.format(real=shutil.which("kubectl")), encoding="utf-8")
        Path("bin/kubectl").chmod(0o755)
        os.environ["PATH"] = f"{Path('bin').resolve()}:{os.environ['PATH']}"
        began = time.monotonic()
        print(good(f"{SOURCE}/tests/process/test_story.py", GUIDE, ".", timeout=720).out)
        print(f"The guide took {time.monotonic() - began:.0f} s.")


if __name__ == "__main__":
    main()
