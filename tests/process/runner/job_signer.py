"""A `tally signer` in the working folder, and events for it that are encoded without Tally's code."""

import base64
import contextlib
import dataclasses
import hashlib
import json
import re
import secrets
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cryptography.hazmat.primitives.asymmetric import ed25519
from oidc_issuer import Fields, Reply, Visitor, present
from support import SOURCE, check

TRUST = Path(SOURCE, "tests/conformance/verifiers/cases/fork-consistent/ledger.trust")
LEDGER = bytes.fromhex(re.findall(r"# tally ledger (\w+)", TRUST.read_text())[0])
AUDIENCE = "https://signer.acme.example"
AUTHOR, APPROVE, RESPONSIBILITY, EXECUTE = 1, 3, 4, 6  # meanings

# A protobuf message by its field numbers. A list is a repeated field.
Message = dict[int, Any]


def sha256(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def varint(number: int) -> bytes:
    rest, low = divmod(number, 128)
    return bytes([low + 128]) + varint(rest) if rest else bytes([low])


def encode(message: Message) -> bytes:
    encoded = b""
    for number, values in sorted(message.items()):
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                encoded += varint(number << 3) + varint(value)
                continue
            data = encode(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(data)) + data
    return encoded


def tree_root(events: list[bytes]) -> bytes:
    """RFC 9162, 2.1.1."""
    if len(events) == 1:
        return sha256(b"\0" + events[0])
    left = 1 << (len(events) - 1).bit_length() - 1
    return sha256(b"\1" + tree_root(events[:left]) + tree_root(events[left:]))


class Signer:
    """`config` is the content of its file."""

    def __init__(self, *issuers: Fields, **config: Any) -> None:
        self.host = f"127.{secrets.randbelow(250) + 1}.{secrets.randbelow(250)}.2"
        self.log = Path(self.host + ".log")
        self.config = {
            "listen": self.host + ":7710",
            "monitoring": self.host + ":7711",
            "audience": AUDIENCE,
            "trust": str(TRUST),
            "issuers": list(issuers),
        } | config

    def command(self) -> list[str]:
        path = Path(self.host + ".yaml")
        path.write_text(json.dumps(present(self.config), indent=1))
        return ["tally", "signer", f"--config={path}"]

    @contextlib.contextmanager
    def running(self) -> Iterator[Signer]:
        with self.log.open("a") as log, subprocess.Popen(self.command(), stdout=subprocess.PIPE, stderr=log) as process:
            try:
                check(process.stdout and process.stdout.readline(), "the signer did not start")
                yield self
                process.terminate()
                check(process.wait(60) == 0, f"the signer's exit status is {process.returncode}")
            except BaseException:
                process.kill()
                print(*self.log.read_text(errors="replace").splitlines()[-15:], sep="\n")
                raise

    def ask(self, token: str | None, route: str = "v1/job", body: bytes | None = None) -> Reply:
        headers = present({"Authorization": token and "Bearer " + token, "Content-Type": "application/json"})
        visitor = Visitor(AUDIENCE + "/", self.config["listen"])
        return visitor.ask(route, "GET" if body is None else "POST", body, **headers)

    def monitor(self, route: str) -> Reply:
        return Visitor(f"http://{self.config['monitoring']}/").ask(route)


def outcome(reply: Reply) -> str:
    """Return "ok", or the status and the name of the failed check."""
    return "ok" if reply.status == 200 else f"{reply.status} {json.loads(reply.body).get('check')}"


@dataclasses.dataclass
class Job:
    """A client of the signer, for a service with an Ed25519 key."""

    signer: Signer
    token: str

    def __post_init__(self) -> None:
        reply = self.signer.ask(self.token)
        check(outcome(reply) == "ok", f"the signer refused the job: {reply.body!r}")
        self.facts: Fields = json.loads(reply.body)
        self.public_key = base64.b64decode(self.facts["public_key"].split("+", 2)[2])[1:]
        self.key_id = sha256(b"tally/key/v1\0" + self.public_key)
        self.salt = secrets.token_bytes(32)

    def commitment(self, document: str | None = None, kind: str = "job") -> Message:
        content = (document or self.facts["job"]).encode()
        return {1: kind, 2: sha256(b"tally/commitment/v1\0" + self.salt + content)}

    def event(self, subject: str, fields: Message, meaning: int = AUTHOR) -> Message:
        envelope = {
            1: 1,
            2: LEDGER,
            3: secrets.token_bytes(6) + b"\x70\0\x80" + secrets.token_bytes(7),
            4: subject,
            6: "principal/" + self.facts["service"],
            8: [{1: self.key_id, 2: meaning}],
            9: int(time.time() * 1000),
            12: [self.commitment()],
        }
        return envelope | fields

    def body(self, *events: bytes) -> bytes:
        encoded = [base64.b64encode(event).decode() for event in events]
        return json.dumps({"events": encoded, "job_salts": [self.salt.hex()] * len(events)}).encode()

    def sign(self, *events: Message, token: str | None = None) -> str:
        """Return the outcome, after verifying a signature as docs/spec/formats.md describes."""
        encoded = [encode(event) for event in events]
        reply = self.signer.ask(token or self.token, "v1/sign", self.body(*encoded))
        if outcome(reply) == "ok":
            meaning = next(signer[2] for signer in events[0][8] if signer[1] == self.key_id)
            message = b"tally/sign/v1\n" + LEDGER + bytes([meaning]) + len(events).to_bytes(8, "big")
            signature = base64.b64decode(json.loads(reply.body)["signature"])
            ed25519.Ed25519PublicKey.from_public_bytes(self.public_key).verify(signature, message + tree_root(encoded))
        return outcome(reply)
