"""Receipts, which prove offline that an event was recorded."""

from __future__ import annotations

import json
import os
import re
import time
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any

from ._calls import UnreachableError, call, chars, context_for, digest, saved, setting, text, waits
from ._effects import Effects
from ._files import read, replace_file, rereadable, save_receipt
from ._folder import data_manifests
from ._numbers import seconds
from ._tally import ffi, lib
from .errors import DeadlineError, DeniedError, InvalidError, MismatchError, StaleError, TallyError


@dataclass(frozen=True)
class Receipt:
    """A verified proof that the ledger contains a record. Strings that do not apply are "".

    In a condition, it is `allowed`.

    Attributes:
        data: The contents of the .tlog-proof file, for `tally verify`.
        index: The index of the record.
        time: The ledger time of the record.
        allowed: True if the rules allowed the event. A denied event also has a receipt.
        type: The event type, such as "version.registered".
        subject: The subject of the event, such as "model/scorer/version/1".
        actor: The principal that acted.
        on_behalf_of: The principal for which the actor acted.
        event_hash: The hash of the event, in hexadecimal.
        manifest_root: The manifest root of the event's adapter, in hexadecimal.
        failed_rules: The numbers of the rules that denied the event.
        cosigners: The names of the checkpoint's cosigners.
        record: The whole record, as `tally log --json` prints it.
        witnessed: False if the outside witnesses that the trust file requires have not cosigned
            yet. The event is recorded, but `verify()` rejects the receipt until `refresh()` has
            completed it.
        effects: What the event changes for the artifacts that are serving, according to a dry run
            just before it was sent. The receipt does not prove them. They are unknown unless a
            method has just recorded the event and waited for it.
    """

    data: bytes = field(repr=False)
    index: int
    time: datetime
    allowed: bool
    type: str
    subject: str
    actor: str
    on_behalf_of: str
    event_hash: str
    manifest_root: str
    failed_rules: tuple[int, ...]
    cosigners: tuple[str, ...]
    record: dict[str, Any] = field(repr=False)
    witnessed: bool = True
    effects: Effects = field(default=Effects(), compare=False, repr=False)

    def __bool__(self) -> bool:
        return self.allowed

    def save(self, path: str | os.PathLike[str]) -> None:
        """Write the receipt to a file, which is usually named `*.tlog-proof`.

        An existing receipt of the same record is kept, so several processes may save at once.

        Raises:
            ConflictError: The file holds a key, a trust file or the receipt of another record.
        """
        save_receipt(path, self.data)


def moment(time_ms: int) -> datetime:
    # A conversion by the C library would count leap seconds under a zone such as right/UTC.
    return datetime(1970, 1, 1, tzinfo=timezone.utc) + timedelta(milliseconds=time_ms)


def record_of(data: Any) -> dict[str, Any]:
    """A record as `tally log --json` shows it; `data` is a struct tally_bytes or the like."""
    line = ffi.new("char **")
    call(lib.tally_record_json, data.data, data.size, line)
    try:
        found: dict[str, Any] = json.loads(text(line[0]))
    finally:
        lib.tally_record_json_free(line[0])
    return found


def failed(count: int, numbers: Any) -> tuple[int, ...]:
    return tuple(numbers[i] for i in range(count))


_SUBJECT_STATES = {
    "subject_exists": "is already registered",
    "subject_absent": "is not registered",
    "subject_ended": "has ended (it is archived, closed, completed, failed, retired or revoked, "
    "or is a released hold or a withdrawn recipe)",
}


def _rule_text(info: Any, subject: str) -> str:
    """Describe a failed rule. A rule about the state of the event's subject names it."""
    name, description = text(info.name), text(info.text)
    if subject and name in _SUBJECT_STATES:
        description = f"{subject} {_SUBJECT_STATES[name]}"
    return f"{description} ({name})"


def denied(
    rules: tuple[int, ...],
    receipt: Receipt | None = None,
    advice: list[str] | None = None,
    subject: str = "",
) -> DeniedError:
    """Return a DeniedError that describes the failed rules and their remedies."""
    infos = [lib.tally_rule(number) for number in rules]
    remedies = [text(info.remedy) for info in infos if info.remedy[0] != b"\0"]
    subject = subject if receipt is None else receipt.subject
    return DeniedError(
        "; ".join(_rule_text(info, subject) for info in infos),
        "; ".join([*remedies, *(advice or [])]),
        [text(info.name) for info in infos],
        receipt,
    )


def prove(data: bytes, trust: bytes, *, members_suffice: bool = False) -> Receipt:
    """Verify a receipt against a trust file, whether its event was allowed or denied."""
    verdict, found = ffi.new("enum tally_verdict *"), ffi.new("struct tally_receipt **")
    files = trust, len(trust), data, len(data)
    if members_suffice:
        call(lib.tally_receipt_verify_members, *files, verdict, found)
    else:
        call(lib.tally_receipt_verify, *files, ffi.NULL, verdict, found)
    receipt = ffi.gc(found[0], lib.tally_receipt_free)
    if receipt.expires_s and receipt.expires_s <= time.time():
        raise StaleError(f"the trust file expired at {moment(receipt.expires_s * 1000)}")
    record = ffi.new("struct tally_bytes *", {"data": receipt.record, "size": receipt.record_size})
    return Receipt(
        data=data,
        index=receipt.index,
        time=moment(receipt.time_ms),
        allowed=verdict[0] == lib.TALLY_VERDICT_ALLOWED,
        type=text(receipt.type),
        subject=text(receipt.subject),
        actor=text(receipt.actor),
        on_behalf_of=text(receipt.on_behalf_of),
        event_hash=digest(receipt.event_hash),
        manifest_root=digest(receipt.manifest_root) if receipt.has_manifest_root else "",
        failed_rules=failed(receipt.failed_rules_count, receipt.failed_rules),
        cosigners=tuple(text(receipt.cosigners[i].name) for i in range(receipt.cosigners_count)),
        record=record_of(record),
        witnessed=not receipt.unwitnessed,
    )


def trusted(trust: str | os.PathLike[str] | None) -> bytes:
    """Read the given trust file, or else the one that TALLY_TRUST names."""
    path = trust or setting("TALLY_TRUST")
    if not path:
        raise InvalidError("no trust file was given", "pass trust=FILE, or set TALLY_TRUST")
    try:
        return read(path)
    except FileNotFoundError as error:
        raise FileNotFoundError(
            error.errno, "the trust file does not exist", error.filename
        ) from None


def last_trusted(trust: str | os.PathLike[str] | None) -> bytes:
    """Like trusted(), but give the last valid content while the file is unusable."""
    keep: list[Any] = []
    path, found = rereadable(trust or setting("TALLY_TRUST") or None), ffi.new("char **")
    if path is None or lib.tally_trust_read(chars(path, keep), found, ffi.NULL) != lib.TALLY_OK:
        return trusted(trust)  # it, or the user of its content, names the fault
    try:
        return bytes(ffi.string(found[0]))
    finally:
        lib.tally_trust_free(found[0])


def ledger_id(trust: str | os.PathLike[str] | None) -> str | None:
    """Return the id of a trust file's ledger, or None if there is no readable file."""
    try:
        found = re.search(rb"(?m)^# tally ledger ([0-9a-f]{64})", trusted(trust))
    except (TallyError, OSError):
        return None
    return found[1].decode() if found else None


@waits
def refresh(
    receipt: Receipt | bytes | str | os.PathLike[str],
    *,
    trust: str | os.PathLike[str] | None = None,
    log: str | None = None,
    wait: float = 0,
    cert: str | os.PathLike[str] | None = None,
    cert_key: str | os.PathLike[str] | None = None,
) -> Receipt:
    """Return a receipt of the same record with the cosignatures of the outside witnesses.

    Args:
        receipt: A `Receipt`, the contents of a .tlog-proof file, or the path of such a file. A
            file is replaced atomically, and only by a better receipt.
        trust: The trust file. The default is TALLY_TRUST, or that of your context.
        log: The URL of any copy of the log. The default is the URL in the trust file.
        wait: How long to wait for a witnessed checkpoint, in seconds.
        cert: A reader certificate for the log, as for `connect()`. The default is TALLY_CERT.
        cert_key: The key of that certificate, as for `connect()`.

    Raises:
        DeadlineError: The server is unreachable.
        QuorumError: No witnessed checkpoint covers the record yet.
        SplitViewError: The log contradicts the receipt; keep the receipt as evidence.
    """
    given = receipt.data if isinstance(receipt, Receipt) else receipt
    old = given if isinstance(given, bytes) else read(given)
    policy, found = trusted(trust or saved("TALLY_TRUST")), ffi.new("char **")
    files = policy, len(policy), old, len(old)
    url = log.encode() if log else ffi.NULL
    keep: list[Any] = []
    reader = ffi.new("struct tally_certificate *")
    if not cert:
        context = context_for(trust)
        cert = saved("TALLY_CERT", context)
        cert_key = saved("TALLY_CERT_KEY" if cert else "TALLY_KEY", context)
    reader.cert_file = chars(rereadable(cert), keep)
    reader.key_file = chars(rereadable(cert_key) if cert else cert_key, keep)
    wait_ms = round(seconds(wait) * 1000)
    try:
        call(lib.tally_receipt_refresh_as, *files, url, reader, wait_ms, found)
    except DeadlineError as outage:
        raise UnreachableError(outage.why) from None
    new = bytes(ffi.string(ffi.gc(found[0], lib.tally_receipt_refresh_free)))
    if new != old and not isinstance(given, bytes):
        replace_file(given, new)
    return prove(new, policy)


@waits
def verify(
    receipt: Receipt | bytes | str | os.PathLike[str],
    folder: str | os.PathLike[str] | None = None,
    *,
    trust: str | os.PathLike[str] | None = None,
) -> Receipt:
    """Verify a receipt offline, check that its event was allowed, and return its details.

    A receipt shows that an event was recorded. To learn whether an artifact may run now, use
    `Ledger.approved()` or `check_proof()`.

    Args:
        receipt: A `Receipt`, the contents of a .tlog-proof file, or the path of such a file.
        folder: If given, the folder must contain the artifact that the event is about.
        trust: The trust file. The default is TALLY_TRUST, or that of your context.

    Raises:
        DeniedError: The receipt is valid, but the event was denied or the record is void.
        MismatchError: The folder contains a different artifact.
        InvalidError: The record is one of the ledger's own and not an event.
        StaleError: The trust file has expired.
    """
    if isinstance(receipt, Receipt):
        receipt = receipt.data
    data = receipt if isinstance(receipt, bytes) else read(receipt)
    proven = prove(data, trusted(trust or saved("TALLY_TRUST")))
    if folder is not None and not any(
        one.root in _recorded(proven) for one in data_manifests(folder)
    ):
        about = proven.subject or f"record {proven.index}"
        raise MismatchError(f"{os.fspath(folder)} is not the artifact recorded for {about}")
    if "void" in proven.record:
        raise DeniedError(
            "the receipt is valid, but the record is void and had no effect", receipt=proven
        )
    if not proven.type:
        raise InvalidError(
            "the receipt is valid, but it is for an internal record and not an event"
        )
    if not proven.allowed:
        raise denied(proven.failed_rules, proven)
    return proven


def _recorded(receipt: Receipt) -> list[str]:
    """Return the manifest roots of the artifacts that a record is about."""
    event = receipt.record.get("event", {}).get("event", {})
    registered = event.get("version_registered") or event.get("base_model_registered") or {}
    if files_root := registered.get("files_root"):
        return [files_root]
    if receipt.manifest_root:
        return [receipt.manifest_root]
    artifacts = event.get("artifacts", [])
    return [artifact["manifest_root"] for artifact in artifacts]
