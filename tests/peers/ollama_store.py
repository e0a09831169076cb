#!/usr/bin/env python3
"""Run Ollama under `tally exec --store`: only approved models respond, and a stop of one disturbs no other.

The first run installs Ollama from conda-forge, and downloads SmolLM2-135M-Instruct from Hugging Face. The test needs
micromamba, Python 3.12 and a network namespace, and exits with status 77 without them.

    TALLY_BIN_DIR=build/release/bin tests/peers/ollama_store.py
"""

import contextlib
import http.client
import json
import os
import shutil
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner.release import ledger, record
from runner.tile_server import free_address
from support import check, good, run, until

from llama_peers import (
    CHAT,
    OLLAMA,
    base_model,
    chat,
    isolate,
    models,
    question,
    random_adapters,
    request,
    serving,
    use,
)
from peer_cache import conda_package

SERVED, IMPORT = free_address(), free_address()
GATE = ["tally", "exec", "--environment=live", "--store=source", "--copy=checked", "--", "ollama", "serve"]
ROUTES = ("/api/chat", "/api/generate", CHAT, "/v1/completions")
BASE = "FROM ./base.gguf\nPARAMETER num_thread 1\nPARAMETER num_ctx 512"
MODELFILES = {
    "smollm2": BASE,
    "hr": "FROM smollm2\nADAPTER ./hr.gguf",
    "sales": "FROM smollm2\nADAPTER ./sales.gguf",
    "unregistered": "FROM smollm2\nSYSTEM Be rude.",
    "polite": "FROM smollm2\nSYSTEM Be polite.",
    "brief": "FROM smollm2\nSYSTEM Be brief.",
}


def create(name: str, modelfile: str) -> None:
    """Add a model to the source store, through a second Ollama as in the guide."""
    Path("Modelfile").write_text(modelfile)
    good("env", f"OLLAMA_HOST={IMPORT}", "ollama", "create", name)


def approve(name: str, source: str) -> None:
    record("author", f"model create --model={name} --owner=author --risk-tier=low")
    record("author", f"register {name}/1 {source} ollama:{name}")
    record("author", f"request {name}/1 --environment=live")
    record("approver", f"approve {name}/1")
    record("deployer", f"promote {name}/1 --environment=live")


def revoke(name: str) -> None:
    record("approver", f"revoke {name}/1 --cause=safety --with=keys/peer")
    began = time.monotonic()
    until(lambda: name not in models(SERVED), f"{name} disappears")
    print(f"{name} was gone {time.monotonic() - began:.2f} s after 'tally revoke'", flush=True)


def statuses(name: str) -> list[int]:
    """Ask for one token on each route of Ollama's own API and of OpenAI's."""
    body = question(name, "Hi") | {"prompt": "Hi", "stream": False, "options": {"num_predict": 1}}
    return [request(SERVED, route, body)[0] for route in ROUTES]


def responds(name: str) -> None:
    found = statuses(name)
    check(set(found) == {200}, f"{name} does not respond: {found}")


def refused(name: str) -> None:
    found = statuses(name)
    check(min(found) >= 400, f"{name} is not refused: {found}")


@contextlib.contextmanager
def under_requests(name: str) -> Iterator[None]:
    """Send requests to a model throughout the block, and require that all succeed."""
    finished = threading.Event()

    def ask() -> list[int]:
        found = []
        while not finished.is_set():
            found += statuses(name)
        return found + statuses(name)

    with ThreadPoolExecutor() as pool:
        asking = pool.submit(ask)
        try:
            yield
        finally:
            finished.set()
    check(set(asking.result()) == {200}, f"{name} lost a request: {asking.result()}")
    print(f"{name} responded to all {len(asking.result())} requests", flush=True)


def only_approved_models_respond() -> None:
    check(models(SERVED) == {"hr", "sales", "polite", "brief"}, f"Ollama lists {models(SERVED)}")
    check(request(SERVED, "/api/status")[1]["cloud"]["disabled"], "Ollama's cloud is on")
    refused("unregistered")
    refused("smollm2")
    responds("hr")
    check("Paris" in chat(SERVED, "sales", "What is the capital of France?"), "the model's response is wrong")


def clients_cannot_restore(name: str) -> None:
    """No Modelfile here names a missing model, because Ollama would try to pull it."""
    before = models(SERVED)
    Path("FromFiles").write_text(f"{BASE}\nADAPTER ./{name}.gguf")
    Path("FromModel").write_text("FROM sales\nSYSTEM Be rude.")
    check(run("ollama", "cp", name, "again").status != 0, "the revoked model was copied")
    for words in (f"cp sales {name}", f"create {name} -f FromFiles"):
        check(run("ollama", *words.split()).status != 0, f"ollama {words} succeeded")
    for words in ("cp sales again", "create again -f FromFiles", "create sales -f FromModel", "rm brief"):
        done = run("ollama", *words.split())
        unwritable = "read-only file system" in done.text or "permission denied" in done.text
        check(done.status != 0 and unwritable, f"ollama {words}: exit {done.status}\n{done.text[-500:]}")
    good("env", f"OLLAMA_HOST={IMPORT}", "ollama", "cp", name, "again")
    until(lambda: "again:latest: left out" in Path("gate.log").read_text(), "the copy in the source store is left out")
    check(models(SERVED) == before, f"Ollama lists {models(SERVED)}")
    refused(name)
    refused("again")


def a_new_model_follows_the_ledger() -> None:
    create("legal", "FROM smollm2\nADAPTER ./legal.gguf")
    until(lambda: "legal:latest: left out" in Path("gate.log").read_text(), "the new model is left out")
    refused("legal")
    approve("legal", "--base=smollm2")
    until(lambda: "legal" in models(SERVED), "the approved model appears")
    record("approver", "quarantine legal/1 --cause=safety")
    until(lambda: "legal" not in models(SERVED), "the quarantined model disappears")
    record("approver", "release legal/1 --report=Modelfile --with=keys/peer")
    until(lambda: "legal" in models(SERVED), "the released model returns")
    chat(SERVED, "legal", "Hi", 1)


def revoking_a_prompt_stops_only_its_new_requests() -> None:
    body = {"model": "polite", "prompt": "1, 2, 3, 4,", "raw": True, "options": {"num_predict": 100, "temperature": 0}}
    with contextlib.closing(http.client.HTTPConnection(SERVED, timeout=600)) as connection:
        connection.request("POST", "/api/generate", json.dumps(body))
        stream = connection.getresponse()
        check(stream.status == 200, f"polite does not respond: {stream.status}")
        revoke("polite")
        check(json.loads(stream.readlines()[-1])["done"], "the response that had begun was cut off")
    check("polite" in good("ollama", "ps").out, "the revoked model is no longer loaded")
    refused("polite")
    responds("brief")


def an_update_waits_for_its_approval() -> None:
    create("brief", "FROM smollm2\nSYSTEM Be very brief.")
    until(lambda: "brief:latest: not replaced" in Path("gate.log").read_text(), "the update is noticed")
    has_prompt("brief", "Be brief.")


def has_prompt(name: str, prompt: str) -> None:
    found = request(SERVED, "/api/show", {"model": name})
    check(found[1].get("system") == prompt, f"{name} has another prompt: {found[1].get('system')}")
    responds(name)


def main() -> None:
    programs, weights = conda_package(OLLAMA), base_model()
    isolate()
    with ledger(nodes=1):
        shutil.copy(weights, "base.gguf")
        random_adapters("hr.gguf", "sales.gguf", "legal.gguf")
        use(programs, Path.cwd())
        os.environ.update(OLLAMA_HOST=SERVED, OLLAMA_MODELS=str(Path("source").resolve()))
        with serving(["env", f"OLLAMA_HOST={IMPORT}", "ollama", "serve"], IMPORT, "import.log"):
            for name, modelfile in MODELFILES.items():
                create(name, modelfile)
            record("author", "base register --base=smollm2 ollama:smollm2")
            for name in ("hr", "sales"):
                approve(name, "--base=smollm2")
            for name in ("polite", "brief"):
                approve(name, "--prompts-for=base/smollm2")
            with serving(GATE, SERVED, "gate.log"):
                only_approved_models_respond()
                with under_requests("sales"):
                    revoke("hr")
                    refused("hr")
                    clients_cannot_restore("hr")
                    a_new_model_follows_the_ledger()
                revoking_a_prompt_stops_only_its_new_requests()
                an_update_waits_for_its_approval()
                log = Path("gate.log").read_text()
                check(log.count(f"Listening on {SERVED}") == 1, "Ollama was restarted")
                print(*(line for line in log.splitlines() if line.startswith("tally")), sep="\n")
        record("approver", "revoke legal/1 --cause=safety --with=keys/peer")
        with serving(GATE, SERVED, "gate.log"):
            check(models(SERVED) == {"sales", "brief"}, f"after a new start, Ollama lists {models(SERVED)}")
            has_prompt("brief", "Be brief.")
            record("author", "base status --base=smollm2 --status=revoked --with=keys/approver")
            until(lambda: not models(SERVED), "the base's revocation stops every model")
            refused("sales")
            refused("brief")
    print("ok")


main()
