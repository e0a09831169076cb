"""A passkey in software, for tests without a browser. It signs with openssl(1) and shares no code with Tally."""

import base64
import hashlib
import json
import subprocess
from pathlib import Path

USER_PRESENT, USER_VERIFIED, BACKUP_ELIGIBLE = 0x01, 0x04, 0x08


def sha256(data):
    return hashlib.sha256(data).digest()


def openssl(*words):
    return subprocess.run(["openssl", *words], check=True, capture_output=True).stdout


class SoftPasskey:
    """`path` is a new file for the secret key. `kind` is "es256" or "ed25519"."""

    def __init__(self, path, kind, origin="https://tally.example"):
        self.path, self.ecdsa, self.origin = str(Path(path).resolve()), kind == "es256", origin
        self.host = origin.split("//")[1].split(":")[0]
        algorithm = ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"] if self.ecdsa else ["ED25519"]
        openssl("genpkey", "-algorithm", *algorithm, "-out", self.path)
        self.raw = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-65 if self.ecdsa else -32 :]
        self.key = bytes([2 if self.ecdsa else 3]) + self.raw + origin.encode()
        self.key_id = sha256(b"tally/key/v2\0" + self.key)

    def enrolment(self, principal):
        payload = {"public_key": self.key.hex(), "credential_id": self.key_id[:16].hex()}
        return {"subject": "principal/" + principal, "key_enrolled": payload}

    def sign(self, data):
        """An ECDSA signature is in DER and may have a high s, as an authenticator returns it."""
        Path(self.path + ".message").write_bytes(data)
        return openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.path, "-in", self.path + ".message")

    def client_data(self, message):
        challenge = base64.urlsafe_b64encode(sha256(message)).decode().rstrip("=")
        members = {"type": "webauthn.get", "challenge": challenge, "origin": self.origin, "crossOrigin": False}
        return json.dumps(members, separators=(",", ":")).encode()

    def authenticator_data(self, flags=USER_PRESENT | USER_VERIFIED):
        return sha256(self.host.encode()) + bytes([flags, 0, 0, 0, 0])

    def signature(self, message, flags=USER_PRESENT | USER_VERIFIED):
        """Returns an element of `signatures` for POST /v1/batches."""
        data, client = self.authenticator_data(flags), self.client_data(message)
        return {
            "public_key": self.key.hex(),
            "signature": self.sign(data + sha256(client)).hex(),
            "authenticator_data": base64.b64encode(data).decode(),
            "client_data": base64.b64encode(client).decode(),
        }
