"""Prints new test vectors for passkeys. In tests/process, run:

python3 -m runner.passkey_vectors >../unit/crypto/passkey_vectors.json
"""

import json
import tempfile

from runner.soft_passkey import SoftPasskey, sha256

ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
ED25519_ORDER = 2**252 + 27742317777372353535851937790883648493
ABOUT = (
    "Signatures and origins of passkeys, with the verdict that every verifier must reach. Bytes are in hex. "
    "`message` is the 87-byte message of a batch of `batch_size` events. Unless its name says otherwise, an invalid "
    "assertion is correctly signed. tests/process/runner/passkey_vectors.py writes this file."
)
LONGEST = "https://" + "a" * 63 + "." + "b" * 56
VALID_ORIGINS = [
    *"https://a https://localhost https://tally.example:80 https://1.x-y.example:65535".split(),
    *"https://xn--bcher-kva.example http://localhost:1 http://localhost:443".split(),
    LONGEST,
]
INVALID_ORIGINS = [
    *"https:// https://:1 https://a: https://a:0 https://a:01 https://a:443 https://a:65536 https://a:1:2".split(),
    *"https://a:4294967297 https://a:+1 https://a/ https://a:1/ https://a?b https://a#b https://u@a".split(),
    *"https://A HTTPS://a https://.a https://a. https://a..b https://-a https://a- https://a_b https://*.a".split(),
    *"https://127.0.0.1 https://a.0x1 https://[::1] http://a:1 http://localhost http://localhost:80".split(),
    *"http://localhost.a:1 http://127.0.0.1:1 ftp://a tally.example".split(),
    *["", 'https://a"', "https://a\\", "https://a ", "https://a\n", "https://a\0", "https://\u00fc"],
    "https://" + "a" * 64,
    LONGEST + "b",
]


def message_of(size, event=b"event"):
    return b"tally/sign/v1\n" + sha256(b"ledger") + b"\x03" + size.to_bytes(8, "big") + sha256(event)


def raw_signature(passkey, data):
    signature = passkey.sign(data)
    if not passkey.ecdsa:
        return signature
    r, s = signature[4 : 4 + signature[3]], int.from_bytes(signature[6 + signature[3] :], "big")
    return int.from_bytes(r, "big").to_bytes(32, "big") + min(s, ORDER - s).to_bytes(32, "big")


def high_s(passkey, signature):
    if passkey.ecdsa:
        return signature[:32] + (ORDER - int.from_bytes(signature[32:], "big")).to_bytes(32, "big")
    return signature[:32] + (int.from_bytes(signature[32:], "little") + ED25519_ORDER).to_bytes(32, "little")


def client_cases(passkey, client):
    origin, frame = passkey.origin.encode(), b',"crossOrigin":false'
    yield "no crossOrigin member", True, client.replace(frame, b"")
    yield "a further member", True, client[:-1] + b',"other_keys_can_be_added_here":"x"}'
    yield "512 bytes of client data", True, client.ljust(512)
    yield "513 bytes of client data", False, client.ljust(513)
    yield "no client data", False, b""
    yield "client data that ends after the origin", False, client.split(frame)[0]
    yield "a cross-origin frame", False, client.replace(b"false", b"true")
    yield "another member after the origin", False, client.replace(frame, b',"x":1' + frame)
    yield "a registration", False, client.replace(b".get", b".create")
    yield "a space before the client data", False, b" " + client
    yield "another challenge", False, passkey.client_data(message_of(1, b"other"))
    yield "a padded challenge", False, client.replace(b'","origin', b'=","origin')
    yield "another origin", False, client.replace(origin, b"https://other.example")
    yield "an origin with a suffix", False, client.replace(origin, origin + b"1")


def data_cases(passkey, data):
    yield "a synced passkey", True, passkey.authenticator_data(0x1D)
    yield "a counter", True, data[:33] + b"\xff" * 4
    yield "128 bytes of authenticator data", True, passkey.authenticator_data(0x85).ljust(128, b"\0")
    yield "129 bytes of authenticator data", False, passkey.authenticator_data(0x85).ljust(129, b"\0")
    yield "36 bytes of authenticator data", False, data[:36]
    yield "no user verification", False, passkey.authenticator_data(0x01)
    yield "no user presence", False, passkey.authenticator_data(0x04)
    yield "another relying party", False, sha256(b"example") + data[32:]


def vectors_of(passkey):
    message = message_of(1)
    usual = {
        "public_key": passkey.key,
        "message": message,
        "authenticator_data": passkey.authenticator_data(),
        "client_data": passkey.client_data(message),
    }

    def vector(name, valid, batch_size=1, **changes):
        parts = usual | changes
        if "signature" not in parts:
            parts["signature"] = raw_signature(passkey, parts["authenticator_data"] + sha256(parts["client_data"]))
        head = {"name": ("ES256: " if passkey.ecdsa else "Ed25519: ") + name, "valid": valid, "batch_size": batch_size}
        return head | {key: value.hex() for key, value in parts.items()}

    first = vector("the usual assertion", True)
    signature = bytes.fromhex(first["signature"])
    yield first
    for name, valid, client in client_cases(passkey, usual["client_data"]):
        yield vector(name, valid, client_data=client)
    for name, valid, data in data_cases(passkey, usual["authenticator_data"]):
        yield vector(name, valid, authenticator_data=data)
    yield vector("a batch of two", False, 2, message=message_of(2), client_data=passkey.client_data(message_of(2)))
    yield vector("a high s", False, signature=high_s(passkey, signature))
    yield vector("a changed signature", False, signature=bytes([signature[0] ^ 1]) + signature[1:])
    direct = raw_signature(passkey, message)
    yield vector("a signature of the message itself", False, signature=direct)
    yield vector("no assertion", False, signature=direct, authenticator_data=b"", client_data=b"")
    plain = (b"\x01" if passkey.ecdsa else b"") + passkey.raw
    yield vector("an assertion by a key that is not a passkey", False, public_key=plain)
    yield vector("an assertion beside a plain key's valid signature", False, public_key=plain, signature=direct)


def main():
    with tempfile.TemporaryDirectory() as folder:
        passkeys = SoftPasskey(folder + "/a", "es256"), SoftPasskey(folder + "/b", "ed25519", "http://localhost:7700")
        signatures = [vector for passkey in passkeys for vector in vectors_of(passkey)]
    origins = [{"origin": origin, "valid": origin in VALID_ORIGINS} for origin in VALID_ORIGINS + INVALID_ORIGINS]
    lists = (",\n".join(map(json.dumps, rows)) for rows in (signatures, origins))
    print('{{"about": {},\n"signatures": [\n{}\n],\n"origins": [\n{}\n]}}'.format(json.dumps(ABOUT), *lists))


if __name__ == "__main__":
    main()
