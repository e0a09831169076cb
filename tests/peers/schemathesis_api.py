#!/usr/bin/env python3
"""Run Schemathesis against a gateway, and fail on a 5xx or a response that is not described.

Arguments are passed on to `schemathesis run`. The script installs Schemathesis in a temporary
folder, unless $SCHEMATHESIS names the program. Version 4 has no reporting to a service.
"""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))

from runner.http_api import sandbox, serve, token
from support import good

CHECKS = (
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
    "negative_data_rejection",
    "ignored_auth",
    "unsupported_method",
)
# Each idle wait would take up to 25 seconds. test_gateway.py covers long polling.
CONFIGURATION = """
[parameters]
"query.wait" = 0
"""
HOOKS = Path(__file__).resolve().with_name("schemathesis_hooks.py")
OPTIONS = ("--documents=documents", "--upload-quota=64", "--key=alice", "--state=sidecar")
HISTORY = (
    "register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter",
    "request --key=alice --version=scorer/1 --environment=production --reason=ready",
)


def install(folder: str) -> str:
    """Install Schemathesis, and return the path of its program."""
    good(sys.executable, "-m", "venv", folder)
    good(f"{folder}/bin/pip", "install", "--quiet", "schemathesis==4.32.5", timeout=900)
    return f"{folder}/bin/schemathesis"


def main() -> int:
    """Return the exit status of Schemathesis."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the sandbox is stopped
    with tempfile.TemporaryDirectory() as folder, sandbox():
        program = os.environ.get("SCHEMATHESIS") or install(folder)
        for line in HISTORY:
            good("tally", *line.split())
        Path("schemathesis.toml").write_text(CONFIGURATION, encoding="utf-8")
        header = f"--header=Authorization: Bearer {token('schemathesis', 'full')}"
        with serve("--tokens=tokens", *OPTIONS) as address:
            words = [program, "run", f"http://{address}/v1/openapi.json", header]
            words += [f"--checks={','.join(CHECKS)}", "--max-redirects=0"]
            words += ["--exclude-tag=commands", *sys.argv[1:]]  # the paths with {name} reach the same code
            environment = {**os.environ, "NO_PROXY": "*", "SCHEMATHESIS_HOOKS": str(HOOKS)}
            return subprocess.run(words, env=environment, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
