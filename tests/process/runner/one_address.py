"""A ledger that restricts reading, its Tally server, and stand-ins for what lies between that server and a client."""

import contextlib
import http.client
import http.server
import json
import os
import secrets
import select
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from support import Result, check, good, until

NAME = "tally.test"  # only the proxy knows this host
APPEND_TAG = b"\x0a"  # begins an encoded Request with an append
ROLES = "admin+author+approver+deployer+evaluator"


def write_adapter(folder: Path, fill: int) -> Path:
    tensors = {
        "q.lora_A.weight": {"dtype": "F32", "shape": [8, 16], "data_offsets": [0, 512]},
        "q.lora_B.weight": {"dtype": "F32", "shape": [16, 8], "data_offsets": [512, 1024]},
    }
    config = {
        "peft_type": "LORA",
        "task_type": "CAUSAL_LM",
        "r": 8,
        "lora_alpha": 16,
        "target_modules": ["q_proj"],
        "base_model_name_or_path": "tiny",
    }
    header = json.dumps(tensors).encode().ljust(256)
    folder.mkdir()
    (folder / "adapter_config.json").write_text(json.dumps(config))
    values = bytes([fill + 1]) * 1024  # an adapter of zeros would cause a warning
    (folder / "adapter_model.safetensors").write_bytes(struct.pack("<Q", len(header)) + header + values)
    return folder


class Served:
    """One node and the server. The folder `adapter` is scorer/1, which is approved for production."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.net = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
        self.host = f"{self.net}.10"
        self.url = f"https://{self.host}:7700"
        self.node = f"tls+tcp://{self.net}.1:7500"
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.plain = {
            name: value
            for name, value in os.environ.items()
            if not name.upper().endswith("_PROXY") and not name.startswith(("TALLY_", "ACTIONS_"))
        }
        self.client = {"TALLY_TRUST": str(folder / "ledger.trust"), "TALLY_LOG_CA": str(folder / "https.crt")}
        self.direct = {"TALLY_CLUSTER": self.node, "TALLY_CERT": str(folder / "alice.pem")}

    def run(self, line: str, settings: Mapping[str, str]) -> Result:
        """Run a command that has the trust file, the server's authority and these variables."""
        done = subprocess.run(
            line.split(),
            env={**self.plain, **self.client, **settings},
            cwd=self.folder,
            text=True,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=120,
            check=False,
        )
        return Result(done.returncode, done.stdout, done.stderr)

    def expect(self, line: str, settings: Mapping[str, str], status: int = 0, text: str = "") -> Result:
        result = self.run(line, settings)
        check(result.status == status and text in result.text, f"{line}: exit {result.status}\n{result.text}")
        return result

    def start(self, name: str, line: str, settings: Mapping[str, str]) -> None:
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                line.split(),
                env={**self.plain, **self.client, **settings},
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def stop(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def token(self, access: str) -> str:
        scope = " --scope=all" if access == "full" else ""
        return self.expect(
            f"tally gateway token --tokens=server/tokens --name={access} --access={access}{scope}", {}
        ).out.strip()

    def set_up(self) -> None:
        good(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-days",
            "90",
            "-subj",
            "/CN=tally",
            "-addext",
            f"subjectAltName=IP:{self.host},DNS:{NAME}",
            "-keyout",
            "https.key",
            "-out",
            "https.crt",
            cwd=self.folder,
        )
        line = good("tallyd", "setup", "--name=n1", "--site=s1", f"--address={self.net}.1", cwd=self.folder).out.strip()
        good(
            "tally",
            "setup",
            "--name=acme",
            "--policy=small",
            "--restrict-reading",
            f"--server={self.url}/",
            "--tls-cert=https.crt",
            "--tls-key=https.key",
            f"--people=alice:{ROLES},bob:{ROLES}",
            line,
            cwd=self.folder,
        )
        self.start("node", "tallyd run --config=n1.yaml", {})
        until(lambda: self.run("tally cluster status --timeout=3", self.direct).status == 0, "the node is ready")
        self.job = {"TALLY_CLUSTER": self.url, "TALLY_TOKEN": self.token("full")}
        self.gate = {"TALLY_CLUSTER": self.url, "TALLY_TOKEN": self.token("gate")}
        self.start("server", "tally serve --config=server/server.yaml", {})
        until(lambda: self.run("tally log --timeout=3", self.job).status == 0, "the server is ready")
        (self.folder / "base").mkdir()
        (self.folder / "base/weights").write_text("weights")
        write_adapter(self.folder / "adapter", 0)
        for line in (
            "environment register --key=alice --with=bob --environment=production --kind=production",
            "base register --key=alice --base=tiny base",
            "model create --key=alice --model=scorer --owner=alice --risk-tier=low",
            "register scorer/1 --key=alice --base=tiny --out=v1.tlog-proof adapter",
            "request scorer/1 --key=alice --environment=production",
            "approve scorer/1 --key=bob",
            "promote scorer/1 --key=alice --environment=production",
        ):
            self.expect("tally " + line, self.job)


@contextlib.contextmanager
def served() -> Iterator[Served]:
    with tempfile.TemporaryDirectory(prefix="tally-test-") as folder:
        ledger = Served(Path(folder))
        try:
            ledger.set_up()
            yield ledger
        finally:
            for name in list(ledger.processes):
                ledger.stop(name)


class Front(http.server.ThreadingHTTPServer):
    """Passes plain HTTP on to the server, and may change the replies to /v1/rpc. It is also a proxy for NAME."""

    def __init__(self, ledger: Served) -> None:
        super().__init__(("127.0.0.1", 0), FrontHandler)
        self.ledger = ledger
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.statuses: list[int] = []  # replace the next replies; the last one stays unless it is 200
        self.refusal_headers: list[tuple[str, str]] = []  # of those replies
        self.alter: Callable[[bytes], bytes] = lambda body: body
        self.posts: list[bytes] = []
        self.credentials: list[str] = []
        self.tunnels = 0
        self.wants_password = False  # as a proxy
        self.refuses_appends = False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: object, client_address: object) -> None:
        """Clients may leave at any time."""


class FrontHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Front

    def log_message(self, *_: object) -> None:
        """The tests look at the server's members instead."""

    def do_CONNECT(self) -> None:
        if self.path != f"{NAME}:7700" or self.server.wants_password:
            self.send_error(407 if self.server.wants_password else 403)
            return
        self.server.tunnels += 1
        self.close_connection = True
        with socket.create_connection((self.server.ledger.host, 7700)) as upstream:
            self.send_response(200)
            self.end_headers()
            other = {self.connection: upstream, upstream: self.connection}
            while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                other[source].sendall(data)

    def reply(self, status: int, headers: list[tuple[str, str]], body: bytes) -> None:
        self.send_response(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        front, is_rpc = self.server, self.path == "/v1/rpc"
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        front.credentials.append(self.headers.get("Authorization", ""))
        if is_rpc:
            front.posts.append(body)
            status = front.statuses.pop(0) if len(front.statuses) > 1 else next(iter(front.statuses), 200)
            if front.refuses_appends and body[4:5] == APPEND_TAG:
                status = 503
            if status != 200:
                self.reply(status, self.server.refusal_headers, b"")
                return
        headers = {
            name: value for name, value in self.headers.items() if name.lower() not in ("host", "accept-encoding")
        }
        context = ssl.create_default_context(cafile=front.ledger.folder / "https.crt")
        with contextlib.closing(http.client.HTTPSConnection(front.ledger.host, 7700, context=context)) as upstream:
            upstream.request(self.command, self.path, body or None, headers)
            response = upstream.getresponse()
            content = response.read()
        self.reply(response.status, response.getheaders(), front.alter(content) if is_rpc else content)

    do_GET = do_HEAD = do_PUT = do_POST
