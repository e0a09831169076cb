"""Places that hold keys, for tests: a real ssh-agent, SoftHSM2, and stand-ins for the vendors' command-line tools."""

import contextlib
import ctypes
import ctypes.util
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator
from unittest import mock

from support import BIN, SOURCE, good, until

PIN, PASSPHRASE = "739184", "correct horse \u00e4"
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
STAND_INS = pathlib.Path(SOURCE, "tests/process/stand_ins")
CLOUD_URIS = {
    "vault": "team/transit/{}/2",
    "aws": "arn:aws:kms:eu-west-1:111122223333:key/{}",
    "gcp": "projects/p/locations/global/keyRings/r/cryptoKeys/{}/cryptoKeyVersions/2",
    "azure": "https://vault.invalid/keys/{}/2",
}
NEEDS = {
    "ssh-agent": ["ssh-agent", "ssh-add", "ssh-keygen"],
    "vault": ["jq"],
    "pkcs11": ["softhsm2-util", "pkcs11-tool", os.path.join(BIN, "tally-signer-pkcs11")],
}


def missing(backend: str) -> list[str]:
    """The programs that a backend needs and that are not installed."""
    return [program for program in NEEDS.get(backend, []) if not shutil.which(program)]


def private(path: pathlib.Path, text: str) -> pathlib.Path:
    """Write a file that only its owner can read."""
    path.write_text(text, encoding="utf-8")
    path.chmod(0o600)
    return path


def encrypt_cheaply(path: pathlib.Path, name: str, public_key: str) -> None:
    """Encrypt a key file at the lowest Argon2id cost. At the cost that tally chooses, each use takes a second."""
    sodium, number = ctypes.CDLL(ctypes.util.find_library("sodium")), ctypes.c_ulonglong
    seed, secret, zeros = bytes.fromhex(path.read_text().split()[-1]), PASSPHRASE.encode(), bytes(24)
    key, box = ctypes.create_string_buffer(32), ctypes.create_string_buffer(48)
    text = (
        f"tally-key v2\nkind user\nname {name}\nkey {public_key}\nargon2id-passes 1\nargon2id-kib 8\n"
        f"salt {zeros[:16].hex()}\nnonce {zeros.hex()}\n"
    )
    sodium.sodium_init()
    sodium.crypto_pwhash(key, number(32), secret, number(len(secret)), zeros, number(1), ctypes.c_size_t(8192), 2)
    sodium.crypto_aead_xchacha20poly1305_ietf_encrypt(
        box, None, seed, number(32), text.encode(), number(len(text)), None, zeros, key
    )
    private(path, f"{text}encrypted-seed {box.raw.hex()}\n")


class Backends:
    """Creates keys in the backends, whose state is in `folder`."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder

    def token(self, label: str) -> None:
        """Create a SoftHSM2 token."""
        good("softhsm2-util", "--init-token", "--free", "--label", label, "--pin", PIN, "--so-pin", "12345678")

    def options(self, backend: str, kind: str, name: str) -> list[str]:
        """Create a key of the type `kind` in a backend, and return the options of `tally keygen` for it."""
        ed25519, path = kind == "ed25519", self.folder / (name + ".held")
        if backend in {"file", "passphrase"}:
            return ["--type=" + kind]
        if backend == "ssh-agent":
            good("ssh-keygen", "-q", "-N", "", "-t", "ed25519" if ed25519 else "ecdsa", "-f", path)
            good("ssh-add", path)
            path.unlink()
            return [f"--ssh-agent={path}.pub"]
        if backend == "pkcs11":
            good(
                "pkcs11-tool",
                "--module",
                SOFTHSM,
                "--token-label",
                "keys",
                "--pin",
                PIN,
                "--keypairgen",
                "--label",
                name,
                "--key-type",
                "EC:edwards25519" if ed25519 else "EC:prime256v1",
            )
            return ["--signer=pkcs11", f"--uri=pkcs11:token=keys;object={name}?module-name=softhsm2"]
        algorithm = ["ED25519"] if ed25519 else ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]
        good("openssl", "genpkey", "-out", path, "-algorithm", *algorithm)
        return ["--signer=" + backend, "--uri=" + CLOUD_URIS[backend].format(name)]

    def key(self, backend: str, kind: str, name: str) -> pathlib.Path:
        """Create a key in a backend, and return its key file."""
        path = self.folder / name
        made = good("tally", "keygen", "--json", "--name=" + name, f"--out={path}", *self.options(backend, kind, name))
        if backend == "passphrase":
            encrypt_cheaply(path, name, made.json()["public_key"])
        return path


@contextlib.contextmanager
def backends(folder: pathlib.Path) -> Iterator[Backends]:
    """Point the environment at backends in `folder`. The stand-ins come first in PATH, so no vendor's tool can run."""
    (folder / "tokens").mkdir()
    (folder / "bin").mkdir()
    for tool in ("vault", "bao", "aws", "gcloud", "az"):
        (folder / "bin" / tool).symlink_to(STAND_INS / "key_service")
    environment = {
        "PATH": os.pathsep.join([str(folder / "bin"), os.path.join(SOURCE, "tools/signers"), os.environ["PATH"]]),
        "TALLY_VAULT_COMMAND": "",
        "VAULT_FORMAT": "json",
        "VAULT_WRAP_TTL": "60",
        "AWS_PAGER": "less",
        "AWS_CLI_AUTO_PROMPT": "on",
        "CLOUDSDK_CORE_FORMAT": "json",
        "STAND_IN_KEYS": str(folder),
        "SSH_AUTH_SOCK": str(folder / "agent"),
        "SOFTHSM2_CONF": str(private(folder / "softhsm2.conf", f"directories.tokendir = {folder}/tokens\n")),
        # SoftHSM2 leaks the name of the curve, which libcrypto has parsed, with each Ed25519 signature.
        "LSAN_OPTIONS": "print_suppressions=0:suppressions=" + str(private(folder / "leaks", "leak:libcrypto.so\n")),
        "TALLY_PKCS11_PIN_FILE": str(private(folder / "pin", PIN + "\n")),
        "TALLY_PASSPHRASE_FILE": str(private(folder / "passphrase", PASSPHRASE + "\n")),
    }
    with mock.patch.dict(os.environ, environment), contextlib.ExitStack() as stack:
        if not missing("ssh-agent"):
            agent = stack.enter_context(
                subprocess.Popen(["ssh-agent", "-D", "-a", folder / "agent"], stdout=subprocess.DEVNULL)
            )
            stack.callback(agent.terminate)
            until((folder / "agent").exists, "ssh-agent listens")
        made = Backends(folder)
        if not missing("pkcs11"):
            made.token("keys")
        yield made
