"""The administrators' part in enrolling a visitor's passkey for the principal risk-officer."""

import shlex
import sys
import time
from pathlib import Path

from .ledger import DemoError, Ledger

OFFICER = "risk-officer"


def saved_file(answer: str, since: float) -> Path:
    """The file that the visitor named or, for an empty answer, the newest one that the browser has saved."""
    if answer:
        try:  # a terminal quotes the path of a dropped file
            path = Path(answer if Path(answer).is_file() else " ".join(shlex.split(answer))).expanduser()
        except (ValueError, RuntimeError):
            path = Path(answer)
        if not path.is_file():
            raise DemoError(f"'{path}' is not a file; check the path")
        return path.resolve()
    downloads = Path.home() / "Downloads"
    found = [path for path in downloads.glob(f"{OFFICER}*.pub") if path.stat().st_mtime >= since]
    if not found:
        raise DemoError(f"{downloads} has no new {OFFICER}.pub; type the path of the saved file")
    return max(found, key=lambda path: path.stat().st_mtime)


def instructions(ledger: Ledger, url: str) -> str:
    link = ledger.tally("key invite", url, principal=OFFICER).strip()
    return (
        "To approve as the model risk officer, with your own passkey:\n"
        f"  1. Open {link}\n"
        f"  2. Create a passkey, and save {OFFICER}.pub.\n"
        "  3. Press Enter here. If the file is not in ~/Downloads, type its path first."
    )


def enrol_on_request(ledger: Ledger, url: str) -> None:
    """Enrol a file for each line of standard input, until that ends."""
    since = time.time()
    for line in sys.stdin:
        try:
            path = saved_file(line.strip(), since)
            # The officer's file key consents to the additional key.
            ledger.record(f"admin second-admin {OFFICER}", "key enrol", principal=OFFICER, public_key=path)
            ledger.publish()
            said = f"The passkey in {path} is enrolled. A request is waiting for your vote:\n"
            said += f"  {url}#/review/credit-scorer/5/production"
        except (DemoError, OSError) as error:
            said = f"No passkey was enrolled: {error}"
        print(said, flush=True)
