#!/usr/bin/env python3
"""Goal: clients that are generated from the OpenAPI description are typed, compile, and work.

Method: oapi-codegen and openapi-python-client each generate a client. The script searches its types for `any`, and the
client creates a model through a real gateway and reads a request's facts.
It needs Go, Python 3.12 and their registries.
"""

import os
import re
import secrets
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))

from runner.http_api import sandbox, serve, token
from support import SOURCE, check, good

from peer_cache import go_program, python_packages

DESCRIPTION = Path(SOURCE, "docs/reference/openapi.json")
HISTORY = (
    "register --key=alice --model=scorer --version=1 --base=base/tiny-llama adapter",
    "request --key=alice --version=scorer/1 --environment=production --reason=ready",
)
# Each program takes URL, TOKEN and EVENT_ID, and prints the verdict and the base of the requested version.
GO = """package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	authorise := func(_ context.Context, r *http.Request) error {
		r.Header.Set("Authorization", "Bearer "+os.Args[2])
		return nil
	}
	client := must(NewClientWithResponses(os.Args[1], WithRequestEditorFn(authorise)))
	options := ModelCreateArguments{Model: "go", Owner: "alice", RiskTier: ModelCreateArgumentsRiskTierLow}
	command := ModelCreateCommand{EventId: os.Args[3], Options: options}
	created := must(client.RecordModelCreateWithResponse(context.Background(), command))
	pending := must(client.GetPendingWithResponse(context.Background(), nil))
	fmt.Println(created.JSON200.Verdict, pending.JSON200.Requests[0].Facts.Base.Subject)
}
"""
PYTHON = """
import sys
from tally_api import AuthenticatedClient, models
from tally_api.api.commands import record_model_create
from tally_api.api.default import get_pending

client = AuthenticatedClient(sys.argv[1], sys.argv[2])
options = models.ModelCreateArguments(model="python", owner="alice", risk_tier=models.ModelCreateArgumentsRiskTier.LOW)
created = record_model_create.sync(client=client, body=models.ModelCreateCommand(event_id=sys.argv[3], options=options))
print(created.verdict, get_pending.sync(client=client).requests[0].facts.base.subject)
"""


def go_client() -> list[str | Path]:
    """Generate and build the Go client, and return the command that runs it."""
    generator = go_program("github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0")
    Path("go").mkdir()
    good(generator, "-generate=types,client", "-package=main", "-o=go/api.go", DESCRIPTION, timeout=600)
    Path("go/main.go").write_text(GO, encoding="utf-8")
    for line in ("mod init client", "get github.com/oapi-codegen/runtime@v1.11.1", "mod tidy", "build"):
        good("go", *line.split(), cwd="go", timeout=900)
    code = re.sub(r"//.*|`.*`", "", Path("go/api.go").read_text(encoding="utf-8"))
    types = dict(re.findall(r"^type (\w+) (struct \{\n.*?\n\}|[^\n]*)", code, re.MULTILINE | re.DOTALL))
    untyped = {name for name, text in types.items() if re.search(r"\bany\b|interface\{\}", text)}
    sys.stdout.write(f"Go: {len(types)} types, with any: {sorted(untyped)}\n")
    check(untyped == {"ClockTick"}, "only the record body without members may be an untyped map")
    return ["go/client"]


def python_client() -> list[str | Path]:
    """Generate the Python client, and return the command that runs it."""
    programs = python_packages("openapi-python-client==0.29.1")
    options = (f"--path={DESCRIPTION}", "--meta=none", "--output-path=tally_api", "--fail-on-warning")
    path = f"PATH={programs}{os.pathsep}{os.environ['PATH']}"  # the generator runs ruff
    good("env", path, "openapi-python-client", "generate", *options, timeout=600)
    models = {path.stem: path.read_text(encoding="utf-8") for path in Path("tally_api/models").glob("*.py")}
    calls = "".join(path.read_text(encoding="utf-8") for path in Path("tally_api/api").rglob("*.py"))
    bodies = set(re.findall(r"^    body: (\w+)", calls, re.MULTILINE))
    requests = list({module for module, name in re.findall(r"models\.(\w+) import (\w+)", calls) if name in bodies})
    for name in requests:  # the list grows by the models that these refer to
        requests += set(re.findall(r"models\.(\w+) import", models[name])) - set(requests)
    # A response keeps the members of later releases in `additional_properties`.
    untyped = [
        f"{name}.{member}"
        for name, text in models.items()
        for member in re.findall(r"^    (\w+): .*\bAny\b", text, re.MULTILINE)
        if name in requests or member != "additional_properties"
    ]
    sys.stdout.write(f"Python: {len(models)} models, {len(requests)} of them in requests, with Any: {untyped}\n")
    check(requests and not untyped, "every member must have a type")
    return [programs / "python", "-c", PYTHON]


def main() -> None:
    """Run both clients against one gateway."""
    with sandbox():
        clients = [go_client(), python_client()]
        os.environ.update(NO_PROXY="*", no_proxy="*")
        for line in HISTORY:
            good("tally", *line.split())
        secret = token("generated", "full")
        with serve("--tokens=tokens", "--documents=documents", "--key=alice", "--state=sidecar") as address:
            for client in clients:
                event_id = f"{time.time_ns() // 10**6:012x}70008{secrets.token_hex(8)[:15]}"
                said = good(*client, f"http://{address}", secret, event_id).out
                check(said == "allow base/tiny-llama\n", f"{client[0]}: {said}")


if __name__ == "__main__":
    main()
