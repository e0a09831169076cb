"""Writes the proofs of a ledger that never ran, so that a case can choose who signs what.

It follows docs/spec/formats.md and shares no code with Tally. Every Ed25519 key is derived from its name, and
openssl(1) signs. Files are written to the current directory."""

import base64
import functools
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from runner.signed_logs import split, tree_root
from runner.soft_passkey import openssl, sha256

Field = tuple[int, int | str | bytes]
LEDGER = sha256(b"ledger")
ORIGIN = "paper/" + LEDGER.hex()[:32]
TIME_MS = 1_735_689_600_000  # of record 0; each further record is one second later
AUTHOR = 1  # the meaning of every signature
# Field numbers of Record, of ProofExtra and of the payloads of Event.
EVENT, CONFIG, TICK, VOID = 3, 5, 7, 8
RECORD, PUBLIC_KEYS, BATCH_PATH, SHOWN, MAP_PROOF, CHAIN, ROOT_HISTORY = range(1, 8)
LEDGER_RECOVERED, ROOT_ROTATED, MODEL_CREATED = 103, 110, 150


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def message(*fields: Field) -> bytes:
    """Encode a Protocol Buffers message canonically. A number that is zero is omitted."""
    encoded = b""
    for number, value in sorted(fields, key=lambda each: each[0]):
        if isinstance(value, int):
            encoded += varint(number << 3) + varint(value) if value else b""
        else:
            data = value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(data)) + data
    return encoded


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def flip(data: bytes, at: int = -1) -> bytes:
    """Change one bit."""
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


@functools.cache
def key_file(seed: bytes) -> str:
    path = Path(seed.hex() + ".der")
    path.write_bytes(bytes.fromhex("302e020100300506032b657004220420") + seed)  # RFC 8410
    return str(path)


@functools.cache
def public_of(seed: bytes) -> bytes:
    return openssl("pkey", "-inform", "DER", "-in", key_file(seed), "-pubout", "-outform", "DER")[-32:]


def public(name: str) -> bytes:
    return public_of(sha256(name.encode()))


@functools.cache
def sign(name: str, data: bytes) -> bytes:
    Path("message").write_bytes(data)
    key = key_file(sha256(name.encode()))
    return openssl("pkeyutl", "-sign", "-rawin", "-keyform", "DER", "-inkey", key, "-in", "message")


@dataclass(frozen=True)
class Signer:
    """A public key, and a function from a message to the signature and the assertion, if there is one."""

    key: bytes
    sign: Callable[[bytes], Sequence[bytes]]

    @property
    def id(self) -> bytes:
        return sha256((b"tally/key/v1\0" if len(self.key) == 32 else b"tally/key/v2\0") + self.key)


def person(name: str) -> Signer:
    return Signer(public(name), lambda data: [sign(name, data)])


def leaf_hash(data: bytes) -> bytes:
    return sha256(b"\0" + data)


def inclusion(index: int, hashes: list[bytes]) -> list[bytes]:
    """Return PATH of RFC 6962, section 2.1.1."""
    if len(hashes) == 1:
        return []
    k = split(len(hashes))
    if index < k:
        return [*inclusion(index, hashes[:k]), tree_root(hashes[k:])]
    return [*inclusion(index - k, hashes[k:]), tree_root(hashes[:k])]


# ---- notes and trust files ----


def witness_name(name: str) -> str:
    """A name with a dot is that of an outside witness, and any other that of a member."""
    return name if "." in name else f"{ORIGIN}/{name}"


def vkey_id(name: str, typed: bytes) -> bytes:
    return sha256(name.encode() + b"\n" + typed)[:4]


def vkey(name: str, typed: bytes) -> str:
    return f"{name}+{vkey_id(name, typed).hex()}+{b64(typed)}"


def signature_line(name: str, typed: bytes, signature: bytes) -> str:
    return f"\u2014 {name} {b64(vkey_id(name, typed) + signature)}\n"


def cosignature(name: str, text: str) -> str:
    """Return the line with which a member or an outside witness cosigns a checkpoint's text."""
    time = TIME_MS // 1000 + 3600
    signature = sign(name, f"cosignature/v1\ntime {time}\n{text}".encode())
    return signature_line(witness_name(name), b"\4" + public(name), time.to_bytes(8) + signature)


def witness_line(name: str) -> str:
    return f"witness {name} {vkey(witness_name(name), bytes([4]) + public(name))}\n"


def policy(members: str) -> str:
    return f"group members {len(members.split()) // 2 + 1} {members}\nquorum members\n"


def trust(members: str = "n1 n2 n3", roots: str = "root", threshold: int = 1) -> str:
    """Return a trust file that requires a majority of the members."""
    ids = " ".join(sorted(person(name).id.hex() for name in roots.split()))
    return (
        f"# tally ledger {LEDGER.hex()}\n# tally config 1\n# tally root {threshold} {ids}\n"
        f"log {vkey(ORIGIN, bytes([1]) + public('log'))}\n"
        + "".join(map(witness_line, members.split()))
        + policy(members)
    )


def with_witnesses(file: str, threshold: int, names: str) -> str:
    """Return a trust file that also requires outside witnesses."""
    groups = f"group outside {threshold} {names}\ngroup both all members outside\nquorum both\n"
    return file.replace("quorum members\n", "".join(map(witness_line, names.split())) + groups)


# ---- records ----


@dataclass(frozen=True)
class Entry:
    """The body of a record, and the other fields of its ProofExtra."""

    body: Field
    extra: Sequence[Field] = ()
    event_hash: bytes = b""

    def record(self, index: int) -> bytes:
        return message((1, index), (2, TIME_MS + 1000 * index), self.body)


def event(subject: str, payload: Field, signers: Iterable[Signer], actor: str = "", ledger: bytes = LEDGER) -> bytes:
    identifier = TIME_MS.to_bytes(6) + b"\x70\0\x80" + sha256(message(payload))[:7]
    required = [(8, message((1, key_id), (2, AUTHOR))) for key_id in sorted(signer.id for signer in signers)]
    by = [(6, actor)] if actor else []
    return message((1, 1), (2, ledger), (3, identifier), (4, subject), *by, *required, payload)


def model_created(name: str, signers: Iterable[Signer], ledger: bytes = LEDGER) -> bytes:
    payload = message((1, name), (2, "principal/author"), (3, 1))
    return event("model/" + name, (MODEL_CREATED, payload), signers, "principal/author", ledger)


def signed(
    batch: list[bytes], signers: Iterable[Signer], at: int = 0, *, allowed: bool = True, ledger: bytes = LEDGER
) -> Entry:
    """Sign a batch, and return the entry of the event at this position."""
    hashes = [leaf_hash(each) for each in batch]
    data = b"tally/sign/v1\n" + ledger + bytes([AUTHOR]) + len(batch).to_bytes(8) + tree_root(hashes)
    fields: list[Field] = [(1, batch[at]), (3, message((1, 1)) if allowed else message((1, 2), (2, varint(1100))))]
    extra: list[Field] = [(BATCH_PATH, sibling) for sibling in inclusion(at, hashes)]
    for signer in sorted(signers, key=lambda each: each.id):
        parts = zip((3, 6, 7), signer.sign(data))
        fields.append((2, message((1, signer.id), (2, AUTHOR), (4, len(batch)), (5, at), *parts)))
        extra.append((PUBLIC_KEYS, signer.key))
    return Entry((EVENT, message(*fields)), extra, hashes[at])


def created_by(*signers: Signer, name: str = "scorer", allowed: bool = True) -> Entry:
    """Return the entry of a model.created event, which is signed as a batch of one."""
    return signed([model_created(name, signers)], signers, allowed=allowed)


def config(version: int, members: str) -> bytes:
    """Return a Config. A member's name is `n` and its id."""
    encoded = []
    for name in members.split():
        keys = (4, public(name + " log")), (5, public(name)), (6, public(name + " peer"))
        incarnation = varint(7 << 3 | 1) + sha256(name.encode())[:8]
        urls = (9, f"tls+tcp://{name}.example:7400"), (10, f"tls+tcp://{name}.example:7500")
        encoded.append(message((1, int(name[1:])), (2, name), (3, name), *keys) + incarnation + message((8, 1), *urls))
    previous = (2, sha256(b"config %d" % (version - 1))), (3, 1)
    return message((1, version), *previous, *((4, member) for member in encoded), (5, policy(members)))


def root_keys(number: int, roots: str) -> list[Field]:
    return [(number, key) for key in sorted(map(public, roots.split()))]


def by_roots(payload: Field, names: str) -> Entry:
    signers = [person(name) for name in names.split()]
    return signed([event("ledger/paper", payload, signers)], signers)


def rotation(previous: bytes, root: str, signers: str) -> Entry:
    """Return the entry that makes `root` the only root key. `previous` is the hash of the rotation before it."""
    return by_roots((ROOT_ROTATED, message(*root_keys(1, root), (2, 1), (3, previous))), signers)


# ---- logs and proofs ----


@dataclass
class Proof:
    """A proof file, whose parts a case may change."""

    extra: list[Field]
    index: int
    path: list[bytes]
    note: str

    def __str__(self) -> str:
        path = "".join(b64(sibling) + "\n" for sibling in self.path)
        return f"c2sp.org/tlog-proof@v1\nextra {b64(message(*self.extra))}\nindex {self.index}\n{path}\n{self.note}"

    @classmethod
    def read(cls, file: Path) -> Proof:
        head, note = file.read_text(encoding="utf-8").split("\n\n", 1)
        _, extra, index, *path = (line.split()[-1] for line in head.splitlines())
        data, fields = base64.b64decode(extra), []
        while data:  # every field of ProofExtra has a tag of one byte and a length
            end = next(at for at in range(1, len(data)) if data[at] < 128) + 1
            size = sum(byte % 128 << 7 * place for place, byte in enumerate(data[1:end]))
            fields.append((data[0] >> 3, data[end : end + size]))
            data = data[end + size :]
        return cls(fields, int(index), [base64.b64decode(sibling) for sibling in path], note)

    def changed(self, number: int, change: Callable[[bytes], bytes | None], at: int = 0) -> Proof:
        """Return a copy in which one element of a field of the extra data is changed, or removed for None."""
        place, value = [(i, value) for i, (found, value) in enumerate(self.extra) if found == number][at]
        new = change(value)
        extra = [*self.extra[:place], *([] if new is None else [(number, new)]), *self.extra[place + 1 :]]
        return Proof(extra, self.index, self.path, self.note)


@dataclass
class Log:
    """A log of `size` records, which are clock ticks except at the indexes of `entries`."""

    size: int
    entries: dict[int, Entry] = field(default_factory=dict)

    def entry(self, index: int) -> Entry:
        return self.entries.get(index, Entry((TICK, b"")))

    def hashes(self) -> list[bytes]:
        return [leaf_hash(self.entry(index).record(index)) for index in range(self.size)]

    def note(self, cosigners: str, log_key: str | None = "log") -> str:
        text = f"{ORIGIN}\n{self.size}\n{b64(tree_root(self.hashes()))}\n"
        lines = [cosignature(name, text) for name in cosigners.split()]
        if log_key:
            lines.append(signature_line(ORIGIN, b"\1" + public(log_key), sign(log_key, text.encode())))
        return text + "\n" + "".join(lines)

    def proof(self, index: int, cosigners: str, chain: Iterable[Proof] = (), log_key: str | None = "log") -> Proof:
        entry = self.entry(index)
        extra = [(RECORD, entry.record(index)), *entry.extra, *((CHAIN, str(link).encode()) for link in chain)]
        return Proof(extra, index, inclusion(index, self.hashes()), self.note(cosigners, log_key))

    def change_members(self, version: int, members: str, cosigners: str) -> Proof:
        """Append a Config and a tick, and return the link."""
        self.entries[self.size] = Entry((CONFIG, config(version, members)))
        self.size += 2
        return self.proof(self.size - 2, cosigners)

    def recover(self, members: str, signers: str, roots: str = "root", history: Iterable[Entry] = ()) -> Proof:
        """Append a recovery that keeps every record, and return its proof. More than half of `roots` must sign."""
        size, new = self.size, config(2, members)
        tree = (1, size), (2, tree_root(self.hashes())), (3, TIME_MS + 1000 * size)
        keys = *root_keys(6, roots), (7, len(roots.split()) // 2 + 1)
        self.entries[size] = by_roots((LEDGER_RECOVERED, message(*tree, (4, new), (5, 5), *keys)), signers)
        self.entries[size + 1] = Entry((CONFIG, new))
        self.size += 3
        proof = self.proof(size, "", log_key=None)
        proof.extra += [(ROOT_HISTORY, message((RECORD, each.record(1)), *each.extra)) for each in history]
        return proof


def receipt(entry: Entry, cosigners: str = "n1 n2", log_key: str | None = "log") -> Proof:
    """Return the receipt of an entry that is record 5 of 7."""
    return Log(7, {5: entry}).proof(5, cosigners, log_key=log_key)
