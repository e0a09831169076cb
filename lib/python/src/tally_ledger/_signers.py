"""Signing keys, in key files or behind a callback."""

from __future__ import annotations

import atexit
import contextlib
import logging
import os
import threading
import weakref
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ._calls import call, chars, setting, text
from ._seeds import hides_seeds
from ._tally import ffi, lib
from .errors import InvalidError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

SIGNATURE_SIZE = 64


@dataclass(frozen=True)
class Signer:
    """A signing key that is held in a key service or in hardware.

    Attributes:
        name: The key signs for `principal/<name>`.
        public_key: An Ed25519 key (32 bytes), an uncompressed P-256 point (65 bytes), or a
            SubjectPublicKeyInfo of either type in DER or PEM.
        sign: A function that returns the signature of a message. For Ed25519, it has 64 bytes.
            For P-256, it is ECDSA with SHA-256, in DER or as the 64 bytes of r and s.
    """

    name: str
    public_key: bytes
    sign: Callable[[bytes], bytes]


@dataclass(frozen=True)
class EncryptedKey:
    """A key file from `tally keygen --passphrase`, with its passphrase.

    If a key is given only as a path, its passphrase is read from the file that the environment
    variable TALLY_PASSPHRASE_FILE names.

    Attributes:
        path: The key file.
        passphrase: The passphrase. A string is encoded as UTF-8.
    """

    path: str | os.PathLike[str]
    passphrase: str | bytes = field(repr=False)


#: A signing key: the path of a file from `tally keygen`, the https:// URL of a signer for jobs
#: as a string, an `EncryptedKey` or a `Signer`.
Key = str | os.PathLike[str] | EncryptedKey | Signer
#: A key and the meaning of its signature, such as "responsibility".
Meant = tuple[Key, str]


class SharedKey(str):
    """The path of a key file that the process opens once, and again when the file changes.

    An open key remembers that its PIN was rejected, so further connections cannot lock the token.
    """

    __slots__ = ()


_shared: dict[str, tuple[tuple[int, int], Signers]] = {}  # with the file's inode and change time
_shared_lock = threading.Lock()


def _open_shared(path: str) -> Signers:
    with _shared_lock:
        state = (0, 0)
        with contextlib.suppress(OSError):  # opening the key reports the error
            info = Path(path).stat()
            state = (info.st_ino, info.st_ctime_ns)
        if path not in _shared or _shared[path][0] != state:
            _shared[path] = (state, Signers([path]))
        return _shared[path][1]


def is_job_key(key: object) -> bool:
    """Tell whether a key is the URL of a signer for jobs."""
    return isinstance(key, str) and key.startswith(("https://", "http://"))


def _open_encrypted(key: EncryptedKey, signer: Any) -> None:
    secret = key.passphrase.encode() if isinstance(key.passphrase, str) else key.passphrase
    call(lib.tally_signer_open_passphrase, chars(key.path, []), secret, len(secret), signer)


def _anchored(path: str | None) -> str | None:
    """The program may change its working directory before it signs."""
    return os.path.abspath(path) if path and os.path.lexists(path) else path  # noqa: PTH100


def _file_of(given: Key | Meant) -> str | None:
    key = given[0] if isinstance(given, tuple) else given
    if isinstance(key, Signer):
        return None
    return os.fspath(key.path if isinstance(key, EncryptedKey) else key)


class Signers:
    """An array of struct tally_signer, and what it points to.

    If `keys` is None, the array is empty until `opened()` puts the key of TALLY_KEY into it. A
    program that only reads therefore never touches that file.
    """

    def __init__(
        self,
        keys: Sequence[Key | Meant] | None,
        documents: str | os.PathLike[str] | None = None,
        cluster: str | None = None,
        trust: str | os.PathLike[str] | None = None,
        default: str | None = None,
    ) -> None:
        self._store = (documents, cluster, trust)
        self._uses_variable, self._lock = keys is None, threading.Lock()
        self._path = _anchored(default) if keys is None else None
        self.reading_key = _anchored(_file_of(keys[0]) if keys else default)
        keys = keys or ()
        self.count = len(keys)
        self.keep: list[Any] = []
        self._borrowed: dict[int, Signers] = {}  # the owners of shared keys, by position
        self.array = ffi.new("struct tally_signer[]", max(self.count, 1))
        for at, (to, given) in enumerate(zip(self.array, keys, strict=False)):
            key, meaning = given if isinstance(given, tuple) else (given, None)
            if isinstance(key, Signer):
                public = ffi.new("struct tally_public_key *")
                given_key = ffi.from_buffer(key.public_key)
                call(lib.tally_public_key_parse, given_key, len(given_key), public)
                self.keep += [public, ffi.new_handle(key)]
                to.context, to.public_key = self.keep[-1], public.bytes
                to.name, to.sign = chars(key.name, self.keep), lib.on_sign
            elif isinstance(key, SharedKey):
                self._borrowed[at] = _open_shared(str(key))
                self.array[at] = self._borrowed[at].array[0]
            elif isinstance(key, EncryptedKey):
                _open_encrypted(key, ffi.addressof(to))
            else:
                call(lib.tally_signer_open, chars(key, []), ffi.addressof(to))
            to.meaning = chars(meaning, self.keep)
        self.names = tuple(text(signer.name) for signer in self.array[0 : self.count])
        if keys:
            self._prepare_job(keys[0][0] if isinstance(keys[0], tuple) else keys[0])

    def _prepare_job(self, actor: Key) -> None:
        """Tell a signer for jobs where its job document belongs."""
        if not is_job_key(actor):
            return
        _unflushed.add(self)
        keep: list[Any] = []
        lib.tally_signer_use_documents(self.array, *(chars(part, keep) for part in self._store))

    def flush(self) -> None:
        """Complete the upload of a job document that an event did not wait for."""
        try:
            call(lib.tally_signer_flush, self.array)
        except TallyError as problem:
            logging.getLogger("tally_ledger").warning("%s", problem.why)

    def __del__(self) -> None:
        for at, signer in enumerate(self.array):
            if at not in self._borrowed:
                lib.tally_signer_close(ffi.addressof(signer))

    @hides_seeds
    def opened(self) -> Signers:
        """Open the key of TALLY_KEY if that is due. After a failure, the next call tries again."""
        with self._lock:
            path = self._path or setting("TALLY_KEY")
            if self._uses_variable and self.count == 0 and path:
                try:
                    call(lib.tally_signer_open, chars(path, []), self.array)
                except TallyError as problem:
                    raise type(problem)(
                        f"cannot open the key in TALLY_KEY: {problem.why}",
                        "correct that, or pass key=FILE to connect()",
                    ) from None
                self.names, self.count = (text(self.array[0].name),), 1
                self._prepare_job(path)
        return self

    def demand(self) -> None:
        if self.opened().count == 0:
            raise InvalidError(
                "no signing key was given",
                "pass key=FILE to connect(), or set TALLY_KEY; `tally keygen` creates a key file",
            )


_unflushed: weakref.WeakSet[Signers] = weakref.WeakSet()


@atexit.register
def _flush_at_exit() -> None:
    """Python does not promise to finalise objects at its exit, and a script need not close."""
    for signers in list(_unflushed):
        signers.flush()


def put_signature(signature: bytes, to: Any) -> None:
    if len(signature) == SIGNATURE_SIZE:
        ffi.memmove(to, signature, SIGNATURE_SIZE)
    elif lib.tally_signature_from_der(signature, len(signature), to) != lib.TALLY_OK:
        raise ValueError("its signature has neither 64 bytes nor the DER form of ECDSA P-256")


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_sign(context: Any, message: Any, size: int, ret_signature: Any, diag: Any) -> int:
    try:
        signature = ffi.from_handle(context).sign(bytes(ffi.buffer(message, size)))
        put_signature(bytes(signature), ret_signature)
    except Exception as problem:
        lib.tally_diag_set(diag, b"%s", ffi.new("char[]", f"the signer failed: {problem}".encode()))
        return int(lib.TALLY_E_IO)
    return int(lib.TALLY_OK)
