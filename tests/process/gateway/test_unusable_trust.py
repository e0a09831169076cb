#!/usr/bin/env python3
"""Goal: a sidecar whose trust file is unusable records a stop, and verifies it with the last valid content.

Method: one restricted node. The file is damaged or removed, and the sidecar's reader certificate is then replaced and
revoked, so the sidecar must open new connections.
"""

import contextlib
import http.client
import json
import shutil
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from machines import Machines
from support import check, until

PORT = 7801


def set_up(machines: Machines) -> None:
    roles = "admin+author+approver+deployer+evaluator"
    for command in (
        "tallyd setup --name=n1 --address=10.0.0.1 --restrict-reading",
        f"tally setup --name=acme --policy=small --people=alice:{roles},bob:{roles} --restrict-reading LINE1",
        "cp readers/readers.c* .",
        "tallyd run --config=n1.yaml",
        "tally cluster status",
        "tally gateway token --tokens=tokens --name=t --access=full >token",
    ):
        machines.type("n1", command)


@contextlib.contextmanager
def sidecar(machines: Machines, name: str) -> Iterator[str]:
    """Run a sidecar with a new reader certificate and the file own.trust, and yield the certificate's serial."""
    issued = json.loads(machines.type("n1", f"tally reader issue {name} --access=full --valid=9d --json"))
    shutil.copy(machines.path("n1", "ledger.trust"), machines.path("n1", "own.trust"))
    command = f"tally gateway --tokens=tokens --listen={machines.net}.9:{PORT} --key=alice --trust=own.trust"
    words = [*command.split(), f"--cert={name}.pem", f"--state={name}"]
    with subprocess.Popen(words, cwd=machines.path("n1"), env=machines.environment, stdout=subprocess.PIPE) as process:
        try:
            check(process.stdout and process.stdout.readline(), "the sidecar did not start")
            yield issued["certificate"]["serial"]
        finally:
            process.terminate()


def ask(machines: Machines, path: str, body: Any = None) -> Any:
    token = Path(machines.path("n1", "token")).read_text(encoding="utf-8").strip()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection(f"{machines.net}.9", PORT, timeout=60)) as link:
        link.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
        response = link.getresponse()
        answer = json.loads(response.read())
        check(response.status == http.HTTPStatus.OK, f"{path}: {answer}")
        return answer


def stop(machines: Machines) -> Any:
    event_id = uuid.UUID(f"{time.time_ns() // 10**6:012x}7{uuid.uuid4().hex[13:]}")
    options = {"incident": f"i{event_id.hex}", "severity": "high", "kind": "harm"}
    return ask(machines, "/v1/commands/incident-open", {"event_id": str(event_id), "options": options})


def a_new_certificate_applies(machines: Machines, name: str, damage: str) -> None:
    with sidecar(machines, name) as serial:
        stop(machines)
        machines.type("n1", f"{damage} && cp {name}.pem old && tally reader renew --out=.")
        machines.type("n1", f"tally reader revoke {name} --serial={serial} --key=alice")
        until(lambda: "is revoked" in machines.ask("n1", "tally log --cert=old").stderr, "a refusal")
        stop(machines)


def the_last_valid_content_applies(machines: Machines) -> None:
    """Only a read sees the content that requires an outside witness."""
    witness = machines.type("n1", "tally witness init --name=audit.example/witness witness").split()[-1]
    with sidecar(machines, "last"):
        check("unwitnessed" not in stop(machines), "a witness is required from the start")
        machines.type("n1", f"tally trust witness --trust=own.trust --add={witness} --log-url=http://{machines.net}.9/")
        ask(machines, "/v1/ledger")
        machines.type("n1", "rm own.trust")
        check(stop(machines).get("unwitnessed"), "the stop was verified with an older trust file")


def main() -> None:
    with Machines() as machines:
        set_up(machines)
        a_new_certificate_applies(machines, "damaged", "echo damaged >own.trust")
        a_new_certificate_applies(machines, "removed", "rm own.trust")
        the_last_valid_content_applies(machines)


main()
