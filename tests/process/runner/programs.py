"""The programs of the runners that make namespaces. To be built before `support` is imported, which looks for them."""
import os
import pathlib
import subprocess
import sys

SOURCE = pathlib.Path(__file__).resolve().parent.parent.parent.parent


def build(*more: str) -> None:
    """In build/chaos, unless $TALLY_BIN_DIR names them. `more` are further targets."""
    if "TALLY_BIN_DIR" in os.environ:
        return
    folder = SOURCE / "build/chaos"
    subprocess.run([SOURCE / "tools/dev/build", folder, "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "--", "tally", "tallyd",
                    "tallyd_faults", "network_faults", "steady", "watchers", *more], check=True, stdout=sys.stderr)
    os.environ["TALLY_BIN_DIR"] = str(folder / "bin")
