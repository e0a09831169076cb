"""Prints new test vectors for passkeys. In tests/process, run:

python3 -m runner.passkey_vectors >../unit/crypto/passkey_vectors.json
"""

import json
import tempfile
from pathlib import Path

from runner.soft_passkey import SoftPasskey, openssl, sha256

ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
ED25519_ORDER = 2**252 + 27742317777372353535851937790883648493
ABOUT = (
    "Signatures and origins of passkeys, with the verdict that every verifier must reach. Bytes are in hex. "
    "`message` is the 87-byte message of a batch of `batch_size` events. Unless its name says otherwise, an invalid "
    "assertion is correctly signed. A valid one is valid at feature level 4, at level 5 or at both. "
    "tests/process/runner/passkey_vectors.py writes this file."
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
    if passkey.kind == "rs256":
        return passkey.raw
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
    yield "another member after the origin", True, client.replace(frame, b',"x":1' + frame)
    yield "a registration", False, client.replace(b".get", b".create")
    yield "a space before the client data", True, b" " + client
    yield "another challenge", False, passkey.client_data(message_of(1, b"other"))
    yield "a padded challenge", False, client.replace(b'","origin', b'=","origin')
    yield "another origin", False, client.replace(origin, b"https://other.example")
    yield "an origin with a suffix", False, client.replace(origin, origin + b"1")
    if passkey.ecdsa:
        yield from json_cases(client, frame)


def json_cases(client, frame):
    """Only the first case has the prefix of feature level 4."""
    yield "a duplicate after the prefix, for level 4 only", True, client[:-1] + b',"crossOrigin":true}'
    start = client.split(frame)[0].replace(b"/", b"\\/")
    yield "Google Play Services", True, start + b',"androidPackageName":"org.mozilla.firefox"}'
    yield "sorted members", True, json.dumps(json.loads(client), sort_keys=True, indent=1).encode()
    yield "an escaped name", True, start.replace(b"type", b"\\u0074ype") + b"}"
    yield "a byte order mark", True, b"\xef\xbb\xbf" + client
    yield "two byte order marks", False, b"\xef\xbb\xbf" * 2 + client
    yield "an array", False, b"[" + client + b"]"
    yield "the members in an inner object", False, b'{"x":' + client + b"}"
    yield "a challenge in an array", False, start.replace(b'ge":', b'ge":[').replace(b',"origin', b'],"origin') + b"}"
    for name, valid, end in (
        ("an inner member named origin", True, b',"x":{"origin":1,"topOrigin":1},"y":{"origin":1}}'),
        ("a depth of 64", True, b',"x":' + b"[" * 63 + b"]" * 63 + b"}"),
        ("a depth of 65", False, b',"x":' + b"[" * 64 + b"]" * 64 + b"}"),
        ("a duplicate", False, b',"type":"webauthn.get"}'),
        ("an escaped duplicate", False, b',"x":1,"\\u0078":1}'),
        ("a duplicate after an inner object", False, b',"x":{"y":1},"x":1}'),
        ("an inner duplicate", False, b',"x":[{"":1,"":1}]}'),
        ("a top origin", False, frame + b',"topOrigin":"https://other.example"}'),
        ("a top origin of null", False, b',"topOrigin":null}'),
        ("a crossOrigin of null", False, b',"crossOrigin":null}'),
        ("a crossOrigin that is a string", False, b',"crossOrigin":"false"}'),
        ("invalid UTF-8", False, b',"x":"\xc0\xaf"}'),
        ("an unpaired surrogate", False, b',"x":"\\ud800"}'),
        ("an escaped NUL", False, b',"x":"\\u0000"}'),
        ("trailing bytes", False, b"}{}"),
    ):
        yield name, valid, start + end


def rs256_cases(passkey, signed, signature):
    """Yields invalid signatures of `signed`. The first ones have a valid RSA operation around another encoding."""
    info = bytes.fromhex("3031300d060960864801650304020105000420") + sha256(signed)
    bare = bytes.fromhex("302f300b06096086480165030402010420") + sha256(signed)
    for name, encoded in (
        ("no NULL in the DigestInfo", b"\0\1".ljust(255 - len(bare), b"\xff") + b"\0" + bare),
        ("bytes after the digest", (b"\0\1" + b"\xff" * 8 + b"\0" + info).ljust(256, b"\1")),
        ("the padding of an encryption", b"\0\2".ljust(255 - len(info), b"\xff") + b"\0" + info),
    ):
        Path(passkey.path + ".raw").write_bytes(encoded)
        raw = "-pkeyopt", "rsa_padding_mode:none", "-in", passkey.path + ".raw"
        yield name, openssl("pkeyutl", "-decrypt", "-inkey", passkey.path, *raw)
    yield "a signature of zero", bytes(256)
    yield "a signature with a leading zero", b"\0" + signature
    yield "a signature of 64 bytes", signature[:64]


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
        head = {"name": f"{passkey.kind}: {name}", "valid": valid, "batch_size": batch_size}
        return head | {key: value.hex() for key, value in parts.items()}

    first = vector("the usual assertion", True)
    signature = bytes.fromhex(first["signature"])
    yield first
    if passkey.kind != "rs256":  # these checks do not depend on the algorithm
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
    if passkey.kind == "rs256":
        for name, other in rs256_cases(passkey, usual["authenticator_data"] + sha256(usual["client_data"]), signature):
            yield vector(name, False, signature=other)
        return
    yield vector("a signature padded to 256 bytes", False, signature=signature.ljust(256, b"\0"))
    plain = (b"\x01" if passkey.ecdsa else b"") + passkey.raw
    yield vector("an assertion by a key that is not a passkey", False, public_key=plain)
    yield vector("an assertion beside a plain key's valid signature", False, public_key=plain, signature=direct)


def main():
    with tempfile.TemporaryDirectory() as folder:
        passkeys = SoftPasskey(folder + "/a", "es256"), SoftPasskey(folder + "/b", "ed25519", "http://localhost:7700")
        passkeys += (SoftPasskey(folder + "/c", "rs256"),)
        signatures = [vector for passkey in passkeys for vector in vectors_of(passkey)]
    origins = [{"origin": origin, "valid": origin in VALID_ORIGINS} for origin in VALID_ORIGINS + INVALID_ORIGINS]
    lists = (",\n".join(map(json.dumps, rows)) for rows in (signatures, origins))
    print('{{"about": {},\n"signatures": [\n{}\n],\n"origins": [\n{}\n]}}'.format(json.dumps(ABOUT), *lists))


if __name__ == "__main__":
    main()
