"""A whole installation, set up as docs/operations says, with one folder for each machine.

The current directory is the administrators' machine, and os.environ has their settings.
"""

import base64
import contextlib
import itertools
import json
import os
import secrets
import shlex
import shutil
import ssl
import struct
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from runner.http_api import DESCRIPTION, Client
from runner.tile_server import Log
from runner.witness import Witness, witness_init, witness_run
from support import Result, check, good, run, until

ADMINS = "--key=alice --with=bob"
PEOPLE = "alice:admin+author+deployer+approver,bob:admin+approver"


def tally(line: str, *more: str) -> Result:
    """Run a command of the administrators, which must succeed."""
    return good("tally", *line.split(), *more)


def install(path: str | Path, text: str) -> None:
    """Replace a private file in one step, because a running program may be reading it."""
    new = Path(f"{path}.new")
    new.touch(0o600)
    new.write_text(text, encoding="utf-8")
    new.rename(path)


def read(path: str | Path) -> str:
    """Return the text of a file."""
    return Path(path).read_text(encoding="utf-8")


def token_of(machine: str) -> str:
    """Return a machine's token for the server."""
    return read(f"{machine}/token").split()[1]


def certificate(name: str, names: str, authority: str = "") -> None:
    """Write NAME.crt and NAME.key for these subject alternative names. Without an authority, it is one."""
    issued = f"-CA {authority}.crt -CAkey {authority}.key -addext basicConstraints=CA:FALSE"
    # Since version 3.13, Python refuses an authority whose certificate does not state its key usage.
    options = issued.split() if authority else ["-addext", "keyUsage=critical,keyCertSign,digitalSignature"]
    good(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90".split(),
         "-subj", f"/CN={name}", "-addext", f"subjectAltName={names}", *options,
         "-keyout", f"{name}.key", "-out", f"{name}.crt")  # fmt: skip
    Path(f"{name}.key").chmod(0o600)


def reader_credential(name: str, origin: str, *, key: str = "", life: int = 600, version: int = 1) -> str:
    """Sign a credential as docs/reference/witness.md describes it."""
    der = base64.b64decode(read(f"{name}.pem").split("-----")[2])
    signed = b"tally reader credential v%d\0" % version + struct.pack(">Q", int(time.time()) + life)
    signed += b"".join(struct.pack(">H", len(part)) + part for part in (origin.rstrip("/").encode(), der))
    signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", f"{key or name}.pem"], input=signed)
    return "tally_reader." + base64.b64encode(signed + signature).decode()


def on(machine: str) -> list[str]:
    """Return the words that run `tally` with a machine's own trust file and credentials."""
    folder = Path(machine).resolve()
    token = folder / "token"
    files = {"TRUST": folder / "ledger.trust", "CERT": folder / "reader.pem", "LOG_TOKEN_FILE": token,
             "TOKEN_FILE": token}  # fmt: skip
    return ["env", f"--chdir={folder}", *(f"TALLY_{name}={path}" for name, path in files.items()), "tally"]


@dataclass
class Retired:
    """Credentials that must no longer admit anybody."""

    certificates: list[str] = field(default_factory=list)
    tokens: list[str] = field(default_factory=list)
    cookies: list[str] = field(default_factory=list)


class Installation:
    """Three restricted nodes, the server, an auditor's witness, and the machines of the clients."""

    # The machines that have a trust file and a reader certificate: the reader's name and level.
    CLIENTS = {"server": ("tally-server", "full"), "gate": ("gate", "gate"), "backup": ("backup", "full")}
    TOKENS = {"server": "full", "gate": "gate", "backup": "full", "auditor": "full", "follower": "full", ".": "gate"}

    def __init__(self) -> None:
        """Choose the addresses."""
        self.net = f"127.{20 + secrets.randbelow(200)}.{2 + secrets.randbelow(250)}"
        self.host = f"{self.net}.100"
        self.url = f"https://{self.host}:7700/"
        self.nodes: dict[str, str] = {}  # the address of each member, oldest first
        self.numbers = itertools.count(1)
        self.root = "--key=root"  # the options that sign with the root keys
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.witnesses: dict[str, tuple[Witness, contextlib.ExitStack]] = {}
        self.tokens: dict[str, str] = {}  # the name of each machine's token
        self.retired = Retired()

    # ---- processes

    def start(self, name: str, *words: str) -> subprocess.Popen[bytes]:
        """Start a process, whose output goes to logs/NAME."""
        with Path("logs", name).open("ab") as log:
            self.processes[name] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self.processes[name]

    def stop(self, name: str, *, kill: bool = False) -> None:
        """End a process, which must have been running."""
        process = self.processes[name]
        check(process.poll() is None, f"{name} has exited with status {process.returncode}")
        (process.kill if kill else process.terminate)()
        process.wait(60)
        del self.processes[name]

    def close(self, *, failed: bool) -> None:
        """End all processes."""
        for name, process in self.processes.items():
            process.kill()
            process.wait()
            if failed:
                lines = [line for line in read(f"logs/{name}").splitlines() if " reader_" not in line]
                print(f"---- {name}", *lines[-12:], sep="\n")
        for name, (witness, stack) in self.witnesses.items():
            if failed:
                print(f"---- {name}", *witness.said().splitlines()[-12:], sep="\n")
            stack.close()

    # ---- nodes

    def new_node(self, address: str = "") -> tuple[str, str]:
        """Create a node in its own folder, and return its name and its member line."""
        number = next(self.numbers)
        name = f"n{number}"
        Path(name).mkdir()
        self.nodes[name] = address or f"{self.net}.{number}"
        words = f"--name={name}", f"--site=site{number}", f"--address={self.nodes[name]}"
        return name, str(good("tallyd", "setup", *words, cwd=name).out).strip()

    def start_node(self, name: str, *options: str) -> None:
        """Start a node."""
        self.start(name, "tallyd", "run", f"--config={name}/{name}.yaml", *options)

    def urls(self) -> list[str]:
        """Return the client URLs of the members."""
        return [f"tls+tcp://{address}:7500" for address in self.nodes.values()]

    def wait_for_voters(self) -> None:
        """Wait until all voters are available."""
        everyone = f"{len(self.nodes)} of {len(self.nodes)} voters are available"
        until(lambda: everyone in run("tally", "cluster", "status", "--timeout=5").out, everyone)

    # ---- the server

    def start_server(self) -> None:
        """Give the server and all later commands the members' URLs, and start the server."""
        os.environ["TALLY_CLUSTER"] = ",".join(self.urls())
        rest = read("server/server.yaml").partition("\ntrust:")[2]
        install("server/server.yaml", f"cluster: {json.dumps(self.urls())}\ntrust:{rest}")
        self.start("server", "env", *(f"--unset={name}" for name in os.environ if name.startswith("TALLY_")),
                   "tally", "serve", "--config=server/server.yaml")  # fmt: skip

        def ready() -> bool:
            check(self.processes["server"].poll() is None, "the server has exited")
            with contextlib.suppress(ConnectionError):
                return bool(Log(f"http://{self.host}:7790/").get("readyz").status == 200)
            return False

        until(ready, "the server is ready")

    def issue_https_certificate(self) -> None:
        """Write https.crt, with its chain, and https.key."""
        certificate("https", f"DNS:localhost,IP:{self.host}", authority="web-ca")
        install("https.crt", read("https.crt") + read("web-ca.crt"))

    def issue_token(self, machine: str) -> None:
        """Give a machine a new token."""
        self.tokens[machine] = "token-" + secrets.token_hex(4)
        options = f"--name={self.tokens[machine]} --access={self.TOKENS[machine]} --scope=all"
        install(f"{machine}/token", f"{self.url} " + tally(f"gateway token --tokens=server/tokens {options}").out)

    def visitor(self, token: str = "") -> Log:
        """Return a client of any of the server's paths."""
        return Log(self.url, token, ssl.create_default_context(cafile="web-ca.crt"))

    @contextlib.contextmanager
    def api(self, machine: str) -> Iterator[Client]:
        """Yield a client of the API with a machine's token."""
        client = Client(f"{self.host}:7700", token_of(machine), self.visitor().tls)
        with contextlib.closing(client.connection):
            yield client

    # ---- the witness

    def start_witness(self, name: str, address: str) -> None:
        """Run the witness in the folder auditor/NAME."""
        stack = contextlib.ExitStack()
        env = {"PATH": os.environ["PATH"], "TALLY_LOG_CA": os.environ["TALLY_LOG_CA"],
               "TALLY_LOG_TOKEN_FILE": "auditor/token"}  # fmt: skip
        options = f"--from-log={self.url}", "--token-file=auditor/copy.token", "--interval=1s"
        witness = stack.enter_context(witness_run(f"auditor/{name}", *options, address=address, env=env))
        self.witnesses[name] = witness, stack

    def stop_witness(self, name: str) -> None:
        """End a witness."""
        self.witnesses.pop(name)[1].close()

    def add_witness(self, name: str, address: str) -> None:
        """Create a witness, require it in the administrators' trust file, and wait for its cosignature."""
        line = witness_init(f"auditor/{name}", "ledger.trust", f"audit.example/{name}")
        self.start_witness(name, address)
        tally(f"trust witness --url=http://{address} --log-url={self.url}", f"--add={line}")
        self.distribute_trust("server")
        log = self.visitor(token_of("auditor"))
        until(lambda: f" audit.example/{name} ".encode() in log.get("checkpoint").body, f"{name} cosigns")

    def witness(self) -> Witness:
        """Return the only witness."""
        [(witness, _)] = self.witnesses.values()
        return witness

    def distribute_trust(self, *machines: str) -> None:
        """Copy the administrators' trust file to some machines, by default to all."""
        for machine in machines or self.CLIENTS:
            install(f"{machine}/ledger.trust", read("ledger.trust"))

    # ---- setting up

    def set_up(self) -> None:
        """Follow setup.md, read-access.md and open-log.md."""
        for folder in "logs", "gate", "backup", "auditor", "follower", "retired":
            Path(folder).mkdir()
        certificate("web-ca", "DNS:web-ca")
        self.issue_https_certificate()
        lines = [self.new_node()[1] for _ in range(3)]
        tally(f"setup --name=acme --policy=small --people={PEOPLE} --restrict-reading --server={self.url} "
              "--tls-cert=https.crt --tls-key=https.key", *lines)  # fmt: skip
        for name in self.nodes:
            shutil.copy("ledger.genesis", name)
            self.start_node(name)
        files = {"TRUST": "ledger.trust", "CERT": "alice.pem", "LOG_CA": "web-ca.crt", "LOG_TOKEN_FILE": "token"}
        os.environ.update({f"TALLY_{name}": str(Path(file).resolve()) for name, file in files.items()})
        os.environ["TALLY_CLUSTER"] = ",".join(self.urls())
        self.wait_for_voters()

        for machine in "gate", "backup":
            name, level = self.CLIENTS[machine]
            tally(f"reader issue {name} --access={level} --out={machine}/reader.pem")
        for machine in self.TOKENS:
            self.issue_token(machine)
        inbox = f"cat >>{shlex.quote(str(Path('inbox').resolve()))}"
        target = {"name": "inbox", "command": ["/bin/sh", "-c", inbox], "start": "beginning"}
        Path("inbox").touch()
        settings = {"monitoring": f"{self.host}:7790", "tiles": {"interval": "100ms"}, "notify": {"targets": [target]},
                    "log_token": "token", "log_ca": "../web-ca.crt"}  # fmt: skip
        install("server/server.yaml", read("server/server.yaml") + "".join(
            f"{key}: {json.dumps(value)}\n" for key, value in settings.items()))  # fmt: skip
        self.start_server()
        DESCRIPTION.update(self.visitor().get("v1/openapi.json").json())

        shutil.copy("ledger.trust", "members.trust")
        install("auditor/copy.token", secrets.token_hex(16) + "\n")
        self.add_witness("first", f"{self.net}.101:7901")
        self.distribute_trust()


@contextlib.contextmanager
def installation() -> Iterator[Installation]:
    """Set up an installation in the current directory, and end its processes afterwards."""
    system, failed = Installation(), True
    try:
        system.set_up()
        yield system
        failed = False
    finally:
        system.close(failed=failed)
