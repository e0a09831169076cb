"""Access to the document store, through tally/documents.h."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

from ._calls import UnreachableError, call, chars, setting, text
from ._receipt import ledger_id
from ._tally import ffi, lib
from .errors import AccessError, DeadlineError, InvalidError, TallyError

if TYPE_CHECKING:
    import os
    from collections.abc import Sequence

    from ._signers import Signers

SERVER_REMEDY = (
    "in Python, the document server gets the first key of connect(key=...), or TALLY_KEY"
)


def _hash(digits: str) -> bytes:
    if not re.fullmatch(r"[0-9a-f]{64}", digits):
        raise InvalidError("the hash of a document must be 64 lower-case hex digits")
    return bytes.fromhex(digits)


def is_store_failure(problem: TallyError) -> bool:
    """Tell whether an error arose while the documents of an event were being stored."""
    return "_from_store" in vars(problem)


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

    def _call(self, function: Any, *arguments: Any, reads_log: bool = False) -> None:
        """The remedy for a server's refusal is a key, and that for a node's is a certificate."""
        try:
            call(function, self._struct, self._user, *arguments)
        except DeadlineError as outage:
            raise UnreachableError(outage.why) from None
        except AccessError as refusal:
            remedy = SERVER_REMEDY
            asks_nodes = reads_log or not self._struct.ledger_id
            if asks_nodes and refusal.remedy:  # a node may have refused instead
                remedy += f"; {refusal.remedy}"
            raise AccessError(refusal.why, remedy) from None

    def read(self, digest: str) -> bytes:
        data, size = ffi.new("uint8_t **"), ffi.new("size_t *")
        self._call(lib.tally_document_read_as, _hash(digest), data, size)
        try:
            return bytes(ffi.buffer(data[0], size[0]))
        finally:
            lib.tally_document_free(data[0])

    def stopped(self, model: str | None) -> dict[str, Any]:
        made = ffi.new("char **")
        self._call(lib.tally_stopped_list, chars(model, self._keep), made)
        try:
            return dict(json.loads(text(made[0])))
        finally:
            lib.tally_event_free(made[0])

    def put(self, staged: Any) -> None:
        try:
            self._call(lib.tally_staged_store_as, staged)
        except TallyError as problem:
            vars(problem)["_from_store"] = True
            raise

    def erase(self, digests: Sequence[str]) -> None:
        hashes = b"".join(map(_hash, digests))
        self._call(lib.tally_documents_erase_as, hashes, len(digests), reads_log=True)
