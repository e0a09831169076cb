"""A passkey in software, for tests without a browser. It signs with openssl(1) and shares no code with Tally."""

import base64
import hashlib
import json
import subprocess
from pathlib import Path

USER_PRESENT, USER_VERIFIED, BACKUP_ELIGIBLE = 0x01, 0x04, 0x08
# The key type, the algorithm in openssl(1), and the key's position in its SubjectPublicKeyInfo.
KINDS = {
    "es256": (2, "EC -pkeyopt ec_paramgen_curve:P-256", slice(-65, None)),
    "ed25519": (3, "ED25519", slice(-32, None)),
    "rs256": (4, "RSA -pkeyopt rsa_keygen_bits:2048", slice(-261, -5)),
}


def sha256(data):
    return hashlib.sha256(data).digest()


def openssl(*words):
    return subprocess.run(["openssl", *words], check=True, capture_output=True).stdout


def field(number, value):
    """Encodes a Protocol Buffers field of fewer than 16,384 bytes."""
    size = [len(value)] if len(value) < 128 else [len(value) % 128 + 128, len(value) // 128]
    return bytes([number << 3 | 2, *size]) + value


class SoftPasskey:
    """`path` is a new file for the secret key. `kind` is "es256", "ed25519" or "rs256"."""

    def __init__(self, path, kind, origin="https://tally.example"):
        self.path, self.ecdsa, self.origin = str(Path(path).resolve()), kind == "es256", origin
        self.host = origin.split("//")[1].split(":")[0]
        self.kind, self.play_services = kind, False
        self.type, algorithm, part = KINDS[kind]
        openssl("genpkey", "-algorithm", *algorithm.split(), "-out", self.path)
        self.raw = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[part]
        self.key = bytes([self.type]) + self.raw + origin.encode()
        self.key_id = sha256(b"tally/key/v2\0" + self.key)

    def enrolment(self, principal):
        payload = {"public_key": self.key.hex(), "credential_id": self.key_id[:16].hex()}
        return {"subject": "principal/" + principal, "key_enrolled": payload}

    def public_file(self, principal, ledger_id):
        """Returns the file that the enrolment page saves, with the longest credential id. Not for ES256."""
        credential = self.key_id.ljust(1023, b"\1")
        message = b"tally/enrol/v1\n" + ledger_id + self.key_id + sha256(credential) + principal.encode()
        data, client = self.authenticator_data(), self.client_data(message)
        lines = {"key": self.key, "ledger": ledger_id, "credential": credential, "authenticator-data": data}
        lines |= {"client-data": client, "signature": self.sign(data + sha256(client))}
        text = "".join(f"{name} {part.hex()}\n" for name, part in lines.items())
        return f"tally-public v2\nname {principal}\n{text}"

    def batch_signer(self, message):
        """Returns the field of a Batch that signs this message. Not for ES256."""
        data, client = self.authenticator_data(), self.client_data(message)
        start = field(1, self.key) + bytes([2 << 3, message[46]]) + field(3, self.sign(data + sha256(client)))
        return field(2, start + field(4, data) + field(5, client))

    def cosign(self, path, ledger_id):
        """Adds a signature with the meaning `approve` to a .pending file whose event has at least 128 bytes."""
        file = path.read_bytes()
        batch = file.partition(b"\n")[2]
        event = batch[3 : 3 + batch[1] - 128 + batch[2] * 128]
        message = b"tally/sign/v1\n" + ledger_id + b"\3" + (1).to_bytes(8, "big") + sha256(b"\0" + event)
        path.write_bytes(file + self.batch_signer(message))

    def sign(self, data):
        """An ECDSA signature is in DER and may have a high s, as an authenticator returns it."""
        Path(self.path + ".message").write_bytes(data)
        return openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.path, "-in", self.path + ".message")

    def client_data(self, message):
        challenge = base64.urlsafe_b64encode(sha256(message)).decode().rstrip("=")
        members = {"type": "webauthn.get", "challenge": challenge, "origin": self.origin, "crossOrigin": False}
        if self.play_services:  # it escapes slashes, and names the browser in place of crossOrigin
            text = json.dumps(members, separators=(",", ":")).replace("/", "\\/")
            return text.replace('"crossOrigin":false', '"androidPackageName":"org.mozilla.firefox"').encode()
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
