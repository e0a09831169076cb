"""The pinned model servers, their model and an HTTP client, for the tests in this folder and cluster/llm-demo."""

import contextlib
import http.client
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))
from runner.process_tree import unshare
from support import check, good, until

from peer_cache import HTTPX, conda_package, generated_file, python_packages

LLAMA_CPP = "llama.cpp=9222=cpu*"
OLLAMA = "ollama=0.24.0=cpu*"
CONVERTER = ("gguf==0.19.0", HTTPX, "huggingface_hub==2.10.0", "numpy==2.6.0")
PYTORCH = "pytorch=2.13.0=cpu*"  # the build on PyPI requires CUDA's libraries
TRAINER = ("gguf==0.19.0", HTTPX, "peft==0.22.0", "transformers==5.27.1")
CHAT = "/v1/chat/completions"


def base_model() -> Path:
    """Return SmolLM2-135M-Instruct as a GGUF file."""
    return generated_file(HERE / "llama_model.py", *CONVERTER)


def trainer(*more: str) -> Path:
    """Return the bin folder of a Python with PyTorch for the CPU, PEFT and `more` packages from PyPI."""
    return conda_package(PYTORCH, "python=3.12", "pip", from_pypi=(*TRAINER, *more))


def random_adapters(*files: str) -> None:
    """Write a different LoRA adapter for that model to each file."""
    good(python_packages(*CONVERTER) / "python", HERE / "llama_adapter.py", *files)


def is_isolated() -> bool:
    """Return whether `isolate` has restarted this script."""
    return sys.argv[-1] == "--isolated"


def isolate() -> None:
    """Restart this script in a network namespace that has only loopback, or skip it. Download everything first."""
    if not is_isolated():
        words = unshare("--net")
        sys.exit(subprocess.call([*words, sys.executable, *sys.argv, "--isolated"]) if words else 77)
    good("ip", "link", "set", "lo", "up")


def use(programs: Path, home: Path) -> None:
    """Put a server on PATH, keep it away from the user's settings and models, and turn Ollama's cloud off."""
    for name in [name for name in os.environ if name.startswith(("LLAMA_", "OLLAMA_", "HF_", "XDG_CACHE_"))]:
        del os.environ[name]
    os.environ.update(PATH=f"{programs}{os.pathsep}{os.environ['PATH']}", HOME=str(home), OLLAMA_NO_CLOUD="1")


def request(address: str, path: str, body: dict[str, Any] | None = None) -> tuple[int, Any]:
    """Return the status and JSON of the response. The status is 0 if the connection fails."""
    connection = http.client.HTTPConnection(address, timeout=600)
    try:
        connection.request("POST" if body else "GET", path, body and json.dumps(body))
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "null")
    except (ConnectionError, http.client.IncompleteRead):
        return 0, None
    finally:
        connection.close()


def question(model: str, text: str, tokens: int = 1) -> dict[str, Any]:
    """Return the body of a chat request."""
    return {"model": model, "messages": [{"role": "user", "content": text}], "temperature": 0, "max_tokens": tokens}


def chat(address: str, model: str, text: str, tokens: int = 12) -> str:
    """Return the model's response, or fail."""
    status, response = request(address, CHAT, question(model, text, tokens))
    check(status == 200, f"{model} did not respond to '{text}': {status} {response}")
    return str(response["choices"][0]["message"]["content"])


def models(address: str) -> set[str]:
    """Return the names of the models that the server lists, or none if it is down."""
    status, response = request(address, "/v1/models")
    return {model["id"].removesuffix(":latest") for model in response["data"] or []} if status == 200 else set()


@contextlib.contextmanager
def serving(words: list[str], address: str, log: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run a server from its first response to the end of the block. After a failure, print the end of its log."""
    with open(log, "wb") as out, subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=out) as server:
        try:
            until(lambda: server.poll() is not None or request(address, "/v1/models")[0] == 200, "it starts", 600)
            check(server.poll() is None, f"{' '.join(words)} ended with status {server.returncode}")
            yield server
        except (Exception, SystemExit):
            lines = Path(log).read_text(errors="replace").splitlines()
            earlier = [line for line in lines[:-10] if line.startswith("tally")]
            print(f"---- {log}", *earlier[-30:], *lines[-10:], sep="\n")
            raise
        finally:
            server.terminate()
