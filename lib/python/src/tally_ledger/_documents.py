"""Access to the document store, through tally/documents.h."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from ._calls import call, chars, setting
from ._receipt import ledger_id
from ._tally import ffi, lib
from .errors import AccessError, InvalidError

if TYPE_CHECKING:
    import os
    from collections.abc import Sequence

    from ._signers import Signers


def _hash(digits: str) -> bytes:
    if not re.fullmatch(r"[0-9a-f]{64}", digits):
        raise InvalidError("the hash of a document must be 64 lower-case hex digits")
    return bytes.fromhex(digits)


def _call(function: Any, *arguments: Any) -> None:
    """A server's refusal does not have the remedy of a node's, which is a reader certificate."""
    try:
        call(function, *arguments)
    except AccessError as refusal:
        if not re.search(r" answered 40[13]: ", refusal.why):
            raise
        remedy = (
            "in Python, the document server gets the first key of connect(key=...), or TALLY_KEY"
        )
        raise AccessError(refusal.why, remedy) from None


class Store:
    """A document store. Without a folder or a trust file, `client` asks for the ledger's id."""

    def __init__(
        self,
        folder: str | os.PathLike[str] | None,
        trust: str | os.PathLike[str] | None,
        client: Any,
        signers: Signers,
    ) -> None:
        self._keep: list[Any] = [client, signers]
        self._user = ffi.new("struct tally_documents_user *")
        self._user.trust_file = chars(trust or setting("TALLY_TRUST"), self._keep)
        self._user.signer = signers.array if signers.count else ffi.NULL
        self._struct = ffi.new("struct tally_documents *")
        self._struct.folder = chars(folder or setting("TALLY_DOCUMENTS"), self._keep)
        self._struct.client, self._struct.note = client, lib.on_note
        if found := ledger_id(trust):
            self._keep.append(ffi.new("uint8_t[]", _hash(found)))
            self._struct.ledger_id = self._keep[-1]

    def read(self, digest: str) -> bytes:
        data, size = ffi.new("uint8_t **"), ffi.new("size_t *")
        _call(lib.tally_document_read_as, self._struct, self._user, _hash(digest), data, size)
        try:
            return bytes(ffi.buffer(data[0], size[0]))
        finally:
            lib.tally_document_free(data[0])

    def put(self, staged: Any) -> None:
        _call(lib.tally_staged_store_as, self._struct, self._user, staged)

    def erase(self, digests: Sequence[str]) -> None:
        hashes = b"".join(map(_hash, digests))
        _call(lib.tally_documents_erase_as, self._struct, self._user, hashes, len(digests))
