"""What the tests in the lab share: kubectl, Helm, and images of the programs under test."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))
from support import BIN, Result, check, fail, good

CHARTS = HERE.parents[1] / "cluster/charts"


def enter_lab():
    """Run this script again in a lab, unless it already runs in one. Then change into an empty folder."""
    if "LAB_STATE" not in os.environ:
        os.environ["TALLY_BIN_DIR"] = str(Path(BIN).resolve())
        os.execv(HERE / "lab", ["lab", sys.executable, "-u", *sys.argv])
    os.chdir(tempfile.mkdtemp(dir=os.environ["LAB_STATE"]))


def try_kubectl(*words, document=None):
    text = None if document is None else json.dumps(document)
    done = subprocess.run(["kubectl", *words], input=text, capture_output=True, text=True, timeout=180, check=False)
    return Result(done.returncode, done.stdout, done.stderr)


def kubectl(*words, document=None):
    result = try_kubectl(*words, document=document)
    check(result.status == 0, f"kubectl {' '.join(words)}: {result.text}")
    return result


def get(path):
    """An object of the API, or None. A raw request needs no discovery, and is therefore much cheaper."""
    result = try_kubectl("get", "--raw", path)
    return result.json() if result.status == 0 else None


def eventually(condition, what, seconds=120):
    """Like support.until(), for conditions that each cost a process. A failure lists the cluster's Pods and events."""
    deadline = time.monotonic() + seconds
    while not (found := condition()):
        if time.monotonic() > deadline:
            print(try_kubectl("get", "pods,events", "--all-namespaces").text[-6000:])
            fail(f"not within {seconds} s: {what}")
        time.sleep(0.25)
    return found


def add_program(root, program, name):
    """Copy a program, its loader and its shared libraries. The image has no ld.so.conf, so those go to /usr/lib."""
    found = re.findall(r"(?:(\S+) => )?(/\S+) \(0x", good("ldd", program).out)
    libraries = [(path, f"/usr/lib/{soname}" if soname else path) for soname, path in found]
    for source, target in [(program, f"/usr/bin/{name}"), *libraries]:
        (root / target[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, root / target[1:])


def load_image(name, *, programs=("tally",), shell=False, fill=None):
    """Load an image with the programs under test, and return its reference by digest. `fill` adds further files."""
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        root.chmod(0o755)
        if shell:
            shutil.copytree(Path(os.environ["LAB_STATE"], "busybox"), root, symlinks=True, dirs_exist_ok=True)
        for program in programs:
            add_program(root, Path(BIN, program), program)
            good("strip", root / "usr/bin" / program)
        if fill:
            fill(root)
        good("lab-image", name, root, "--config.user=7400", "--config.entrypoint=tallyd")
    listing = good("ctr", "-n", "k8s.io", "images", "list", f"name==localhost/{name}:1").out
    reference = f"localhost/{name}@" + re.search("sha256:[0-9a-f]{64}", listing)[0]
    good("ctr", "-n", "k8s.io", "images", "tag", f"localhost/{name}:1", reference)
    return reference


def require_restricted(rendered):
    """The API server must accept every Pod template of a rendered chart at the Pod Security level `restricted`."""
    labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "restricted", "labels": labels}}
    kubectl("apply", "--filename=-", document=namespace)
    workloads = [part for part in rendered.split("\n---") if re.search(r"(?m)^ +containers:", part)]
    check(workloads, "the chart has no workload")
    Path("workloads.yaml").write_text("\n---".join(workloads), encoding="utf-8")
    result = kubectl("create", "--dry-run=server", "--namespace=restricted", "--filename=workloads.yaml")
    check("Warning" not in result.err, result.err)
