#!/usr/bin/env python3
"""Goal: docs/examples/curl registers a version once, and fails unless the event was allowed.
Method: the script runs against one node and a sidecar, and `tally verify` compares its receipt with the folder."""

import os
import pathlib
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from gateway_examples import adapter, compare_with_command, gateway, prepare, registrations
from support import SOURCE, Cluster, check, good, run

SCRIPT = pathlib.Path(SOURCE, "docs/examples/curl/register.sh")


def main():
    if not shutil.which("curl") or not shutil.which("jq"):
        print("skipped: the example needs curl and jq")
        sys.exit(77)
    with (
        Cluster(nodes=1) as cluster,
        gateway(cluster, "--key=" + cluster.key("author"), "--state=" + cluster.path("state")) as url,
    ):
        os.environ["TALLY_GATEWAY"] = url
        prepare(cluster)
        work = pathlib.Path(cluster.path("work"))
        folder = adapter(work)
        first = good(SCRIPT, "scorer", "1", "tiny", folder, cwd=work)
        good("tally", "verify", "--proof=scorer-1.tlog-proof", f"--adapter={folder}", cwd=work)
        check(good(SCRIPT, "scorer", "1", "tiny", folder, cwd=work).out == first.out, "a retry got another record")
        check(registrations(cluster, "model/scorer/version/1") == 1, "a retry was recorded")
        compare_with_command(cluster, "1", folder)

        (work / "scorer-1.tlog-proof").unlink()
        (folder / "a.txt").write_text("changed")
        for status in "409", "422":  # first with the stored id, and then with a new one
            result = run(SCRIPT, "scorer", "1", "tiny", folder, cwd=work)
            check(
                result.status == 1 and status in result.err and not (work / "scorer-1.tlog-proof").exists(), result.text
            )
            (work / "scorer-1.id").unlink()
    print("the curl example registers a version once, and fails after a conflict or a denial")


main()
